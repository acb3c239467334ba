//! Page materialization: builds a page from its newest image and pending records, stores it, and points the page
//! map at it. A page that has changed little gets a delta instead.
//!
//! Invariants: a page's newest image has been stored completely, and the previous image's slot is not reused until a checkpoint
//! refers to the new one. If a page cannot be materialized, its log is retained.

use std::collections::VecDeque;
use std::rc::Rc;

use sextant_redo::wire::SegmentError;
use sextant_redo::{Page, PageId, SegmentId};
use tokio::sync::oneshot;

use crate::NodeError;
use crate::core::{PageBase, PagePlan, Slot};
use crate::metrics::METRICS;

use super::PageStoreEvent;
use super::materialize_batch::{PageFilter, PageKey};
use super::materializer::Materializer;
use super::node_pages::NodePages;
use super::packing::Lifetime;
use super::page_buf::PageBuf;
use super::read::NextVersion;

/// The number of pages materialized concurrently.
pub(super) const PAGES_AT_ONCE: usize = 16;
/// The number of pages materialized concurrently while appends are being throttled.
pub(super) const PAGES_AT_ONCE_URGENT: usize = 64;

type Running = VecDeque<oneshot::Receiver<Result<bool, NodeError>>>;

impl Materializer {
    /// Like [`Materializer::materialize`], with low concurrency. If appends arrived meanwhile, it then sleeps for as long as it
    /// worked.
    pub(super) async fn materialize_with_pauses(
        self: &Rc<Self>,
        pages: &[PageKey],
        filter: PageFilter<'_>,
    ) -> Result<(), NodeError> {
        let host = &self.context.host;
        let started = host.now();
        let group_before = self.log.hot.borrow().position().sequence;
        self.materialize(pages, PAGES_AT_ONCE, filter).await?;
        let busy = self.log.hot.borrow().position().sequence > group_before;
        if busy && !self.pressure.is_urgent() {
            host.sleep(host.now() - started).await;
        }
        Ok(())
    }

    /// Materializes `pages`, `at_once` at a time, skipping those whose pending records `filter` no longer accepts.
    pub(super) async fn materialize(
        self: &Rc<Self>,
        pages: &[PageKey],
        at_once: usize,
        filter: PageFilter<'_>,
    ) -> Result<(), NodeError> {
        let mut running = VecDeque::with_capacity(at_once);
        for (n, (segment, page)) in pages.iter().copied().enumerate() {
            // Check only once per round, so that a checkpoint that cannot be written is not retried after every page.
            if n.is_multiple_of(at_once) && self.checkpointer.is_wanted() {
                // Without a checkpoint, each new image would grow the page store and each dirty map block would stay in memory.
                self.finish_images(&mut running, 0).await?;
                self.free_superseded().await?;
            } else if n.is_multiple_of(at_once) && self.pages.has_many_dirty_blocks() {
                self.finish_images(&mut running, 0).await?;
                self.pages.limit_dirty_blocks().await?;
            }
            if !self.finish_images(&mut running, at_once - 1).await? {
                break;
            }
            if self.failed_pages.contains((segment, page)) {
                continue;
            }
            if let Err(error) = self.pages.load_block_of(segment, page).await {
                self.failed_pages.add((segment, page), &error);
                continue;
            }
            let plan = {
                let segments = self.segments.borrow();
                let Some(slot) = segments.segments().get(&segment) else {
                    continue;
                };
                slot.pages.plan(page, slot.segment.materialize_limit())
            };
            if plan.records.is_empty() || !filter(&plan.records) {
                continue;
            }
            let pin = self.pages.pins.pin();
            let (sender, done) = oneshot::channel();
            let task = self.clone();
            self.context.host.spawn(Box::pin(async move {
                let made = task.make_image(segment, plan).await;
                drop(pin);
                // The send fails only if another image has failed, which stops the node.
                let _ = sender.send(made);
            }));
            running.push_back(done);
        }
        self.finish_images(&mut running, 0).await.map(drop)
    }

    /// Writes a checkpoint in order to free the superseded slots. Returns false if it could not be written.
    pub(super) async fn free_superseded(&self) -> Result<bool, NodeError> {
        let oldest = self.log.hot.borrow().first_file();
        let is_written = self.checkpointer.write_keeping_list(oldest).await?;
        self.pages.reclaim_freed_space().await?;
        Ok(is_written)
    }

    /// Waits for the oldest images until at most `left` are in progress, and admits the delayed appends that now fit.
    /// Returns false if one of them found the disk full.
    async fn finish_images(&self, running: &mut Running, left: usize) -> Result<bool, NodeError> {
        let mut has_space = true;
        while running.len() > left
            && let Some(first) = running.pop_front()
        {
            has_space &= first.await.map_err(|error| NodeError::Runtime(std::io::Error::other(error)))??;
            self.admission.admit_held();
        }
        Ok(has_space)
    }

    /// Stores the next version of one page and points the page map at it. Returns false if the disk is full.
    async fn make_image(&self, segment: SegmentId, plan: PagePlan) -> Result<bool, NodeError> {
        let page = plan.page;
        let is_first = plan.base.is_none_or(|base| base.slot.is_empty());
        let lifetime = if is_first { Lifetime::Long } else { Lifetime::Short };
        let may_change_soon = is_first || super::hot::is_long(&plan.records);
        let switched = match self.reader.next_version(segment, plan).await {
            Ok(NextVersion::Image(image)) => {
                let lsn = sextant_redo::page::lsn(&image);
                let slot = match may_change_soon {
                    true => self.pages.stage_image(image, lifetime).await?,
                    false => self.pages.write_image(image, lifetime).await?,
                };
                let Some(slot) = slot else { return Ok(false) };
                self.pages.switch_to_image(segment, page, PageBase::new(lsn, slot), None).await
            }
            Ok(NextVersion::Delta { base, lsn, bytes }) => {
                let Some(delta) = self.pages.append(&bytes, lifetime).await? else { return Ok(false) };
                self.pages.count(PageStoreEvent::PageDelta);
                self.pages.switch_to_image(segment, page, PageBase { lsn, delta, ..base }, Some(base)).await
            }
            Err(error) => Err(error),
        };
        match switched {
            Ok(()) => {
                METRICS.materialized.inc();
                self.images_made.set(self.images_made.get() + 1);
            }
            Err(error) => {
                if matches!(error, SegmentError::Damaged { .. }) {
                    self.log.damage.add_page(segment, page);
                }
                self.failed_pages.add((segment, page), &error);
            }
        }
        Ok(true)
    }
}

impl NodePages {
    /// Installs a peer's image as the page's newest, unless the page already has a newer one.
    pub(crate) async fn install_peer_image(
        &self,
        segment: SegmentId,
        page: PageId,
        image: &Page,
    ) -> Result<Result<(), SegmentError>, NodeError> {
        let Some(slot) = self.write_peer_image(image).await? else {
            return Ok(Err(SegmentError::DeviceFull));
        };
        Ok(self.switch_to_image(segment, page, PageBase::new(image.lsn(), slot), None).await)
    }

    /// Writes an image to a free slot without adding it to the page map. Returns `None` if the disk is full.
    pub(crate) async fn write_peer_image(&self, image: &Page) -> Result<Option<Slot>, NodeError> {
        self.write_image(PageBuf::copy_of(image), Lifetime::Long).await
    }
}
