//! Page materialization: builds a page from its newest image and pending records, writes it to a free slot, and points the page
//! map at it.
//!
//! Invariants: a page's newest image has been written completely, and the previous image's slot is not reused until a checkpoint
//! refers to the new one. If a page cannot be materialized, its log is retained.

use std::collections::VecDeque;
use std::rc::Rc;

use sextant_redo::wire::SegmentError;
use sextant_redo::{Page, PageId, SegmentId};
use tokio::sync::oneshot;

use crate::NodeError;
use crate::core::{PageBase, PagePlan, Slot};
use crate::disk::FileId;
use crate::metrics::METRICS;

use super::materialize_batch::{PageFilter, PageKey};
use super::materializer::Materializer;
use super::node_pages::NodePages;
use super::store;

/// The number of pages materialized concurrently.
pub(super) const PAGES_AT_ONCE: usize = 16;
/// The number of pages materialized concurrently while appends are being throttled.
pub(super) const PAGES_AT_ONCE_URGENT: usize = 64;

type Running = VecDeque<oneshot::Receiver<Result<(), NodeError>>>;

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
                let oldest = self.log.hot.borrow().first_file();
                self.checkpointer.write_keeping_list(oldest).await?;
                self.pages.reclaim_freed_space().await?;
            }
            self.finish_images(&mut running, at_once - 1).await?;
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
            let Some(last) = plan.records.last().map(|record| record.lsn) else {
                continue;
            };
            if !filter(&plan.records) {
                continue;
            }
            let Some((file, slot)) = self.pages.allocate_slot().await? else {
                break;
            };
            let (sender, done) = oneshot::channel();
            let task = self.clone();
            self.context.host.spawn(Box::pin(async move {
                let base = PageBase { lsn: last, slot };
                // The send fails only if another image has failed, which stops the node.
                let _ = sender.send(task.make_image(segment, plan, file, base).await);
            }));
            running.push_back(done);
        }
        self.finish_images(&mut running, 0).await
    }

    /// Waits for the oldest images until at most `left` are in progress, and admits the delayed appends that now fit.
    async fn finish_images(&self, running: &mut Running, left: usize) -> Result<(), NodeError> {
        while running.len() > left
            && let Some(first) = running.pop_front()
        {
            first.await.map_err(|error| NodeError::Runtime(std::io::Error::other(error)))??;
            self.admission.admit_held();
        }
        Ok(())
    }

    /// Builds one image, writes it to its slot and points the page map at it.
    async fn make_image(
        &self,
        segment: SegmentId,
        plan: PagePlan,
        file: FileId,
        base: PageBase,
    ) -> Result<(), NodeError> {
        let page = plan.page;
        let pin = self.pages.pins.pin();
        let made = self.reader.build_image(segment, plan).await;
        drop(pin);
        let written = match made {
            Ok(image) => {
                store::write_slot(&*self.context.disk, file, base.slot, image.into_buffer()).await?;
                self.pages.switch_to_image(segment, page, base).await
            }
            Err(error) => Err(error),
        };
        match written {
            Ok(()) => {
                METRICS.materialized.inc();
                self.images_made.set(self.images_made.get() + 1);
            }
            Err(error) => {
                self.failed_pages.add((segment, page), &error);
                self.pages.release([base.slot]);
            }
        }
        Ok(())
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
        let switched = self.switch_to_image(segment, page, PageBase { lsn: image.lsn(), slot }).await;
        if switched.is_err() {
            self.release([slot]);
        }
        Ok(switched)
    }

    /// Writes an image to a free slot without adding it to the page map. Returns `None` if the disk is full.
    pub(crate) async fn write_peer_image(&self, image: &Page) -> Result<Option<Slot>, NodeError> {
        let Some((file, slot)) = self.allocate_slot().await? else {
            return Ok(None);
        };
        store::write(&*self.context.disk, file, slot, image).await?;
        Ok(Some(slot))
    }
}
