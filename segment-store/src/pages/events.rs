//! Counts what a packed page store does, for metrics and for the simulator.

use crate::metrics::METRICS;

use super::node_pages::NodePages;

/// Something that a packed page store does with a page or a map block.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum PageStoreEvent {
    /// An image was written uncompressed, because it may soon be replaced.
    Staged,
    /// An image was compressed.
    Compressed,
    /// A page got a delta instead of a new image.
    PageDelta,
    /// A map block got a delta instead of being rewritten.
    MapDelta,
    /// A deallocated page was stored without space.
    Deallocated,
    /// Compaction moved a page.
    Moved,
    /// Compaction compressed an image that was staged or had the earlier format.
    Converted,
}

impl PageStoreEvent {
    /// Every kind of event.
    pub const ALL: &[Self] = &[
        Self::Staged,
        Self::Compressed,
        Self::PageDelta,
        Self::MapDelta,
        Self::Deallocated,
        Self::Moved,
        Self::Converted,
    ];
}

impl NodePages {
    pub(super) fn count(&self, event: PageStoreEvent) {
        let label = match event {
            PageStoreEvent::Staged => "staged",
            PageStoreEvent::Compressed => "compressed",
            PageStoreEvent::PageDelta => "page_delta",
            PageStoreEvent::MapDelta => "map_delta",
            PageStoreEvent::Deallocated => "deallocated",
            PageStoreEvent::Moved => "moved",
            PageStoreEvent::Converted => "converted",
        };
        METRICS.page_store_events.with_label_values(&[label]).inc();
        *self.events.borrow_mut().entry(event).or_default() += 1;
    }
}
