//! Pages that cannot be materialized on this node. Their log is retained, and they are skipped until a peer has repaired them or
//! there is no other work.

use std::cell::{Cell, Ref, RefCell};
use std::collections::BTreeSet;
use std::time::Duration;

use sextant_redo::SegmentId;
use sextant_redo::wire::SegmentError;

use crate::core::PAGES_PER_BLOCK;
use crate::metrics::METRICS;

use super::materialize_batch::PageKey;

/// The minimum interval between retries of the failed pages.
const RETRY: Duration = Duration::from_secs(5);

/// The set of pages whose materialization failed.
#[derive(Debug, Default)]
pub(crate) struct FailedPages {
    pages: RefCell<BTreeSet<PageKey>>,
    retry_at: Cell<Duration>,
}

impl FailedPages {
    /// Records and logs that a page could not be materialized.
    pub(super) fn add(&self, key: PageKey, error: &SegmentError) {
        METRICS.error("materialise");
        tracing::error!(%error, page = %key.1, "cannot materialize a page on this node; its log is retained");
        self.pages.borrow_mut().insert(key);
    }

    pub(super) fn contains(&self, key: PageKey) -> bool {
        self.pages.borrow().contains(&key)
    }

    pub(super) fn pages(&self) -> Ref<'_, BTreeSet<PageKey>> {
        self.pages.borrow()
    }

    /// Removes a page that was repaired.
    pub(crate) fn repaired(&self, key: PageKey) {
        self.pages.borrow_mut().remove(&key);
    }

    /// Removes all pages covered by a map block that was rebuilt.
    pub(crate) fn block_repaired(&self, segment: SegmentId, number: u64) {
        self.pages.borrow_mut().retain(|(of, page)| *of != segment || page.0 / PAGES_PER_BLOCK != number);
    }

    /// Removes the pages of a dropped segment.
    pub(super) fn forget_segment(&self, segment: SegmentId) {
        self.pages.borrow_mut().retain(|(of, _)| *of != segment);
    }

    /// Takes all failed pages for a retry, or none if the last retry was too recent.
    pub(super) fn take_for_retry(&self, now: Duration) -> BTreeSet<PageKey> {
        if now < self.retry_at.get() {
            return BTreeSet::new();
        }
        self.retry_at.set(now + RETRY);
        self.pages.take()
    }
}
