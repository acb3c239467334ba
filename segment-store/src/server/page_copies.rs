//! Serves page images to a peer that is copying a segment or repairing a page.

use std::rc::Rc;

use bytes::Bytes;
use sextant_redo::wire::{PageResult, PagesReply, Reply, SegmentError};
use sextant_redo::{Lsn, PAGE_SIZE, PageId, SegmentId, page};

use crate::core::{CopyPlan, CopyRequest, PAGES_PER_BLOCK, PagePlan, ReplyAddress};

use super::ReadServer;

/// The number of pages built at a time for a copy: enough for large reads, but few enough not to starve client reads.
const PAGES_AT_ONCE: usize = 32;
/// The maximum number of plans, each from one page map block, behind one reply with changed pages.
const PLANS_MAX: usize = 32;

impl ReadServer {
    /// Serves one part of a page copy in a separate task, because the images are read from disk. With
    /// `since`, only the pages that have a later record are sent.
    pub(crate) fn serve_copy(self: &Rc<Self>, ticket: ReplyAddress, wanted: CopyRequest, since: Option<Lsn>) {
        let task = self.clone();
        self.host.spawn(Box::pin(async move {
            let reply = task.copy_of(wanted, since).await.unwrap_or_else(|error| {
                tracing::warn!(%error, "cannot send pages to a peer");
                Reply::Error(error)
            });
            task.replies.push(ticket, &reply);
            task.replies.flush(ticket.connection);
        }));
    }

    /// Builds the reply with all images of the part, or fails. The peer would treat an omitted page as never written.
    async fn copy_of(&self, mut wanted: CopyRequest, since: Option<Lsn>) -> Result<Reply, SegmentError> {
        let stopping = |_| SegmentError::Stopping { what: "the node is shutting down".into() };
        let _turn = self.copies.acquire().await.map_err(stopping)?;
        let bytes_max = CopyPlan::images_in(wanted.max_bytes) * PAGE_SIZE;
        let (mut images, mut deallocated, mut plans) = (Vec::new(), Vec::new(), 0);
        let part = loop {
            let _pin = self.pages.pins.pin();
            let CopyPlan { point, vdl, pgmrpl, pages, next } =
                self.plan_copy(wanted, since.unwrap_or(Lsn::ZERO)).await?;
            let add = |image: &[u8]| match image.first_chunk::<PAGE_SIZE>() {
                Some(image) if since.is_some() && page::is_deallocated(image) => {
                    deallocated.push((page::id(image), page::lsn(image)))
                }
                _ => images.extend_from_slice(image),
            };
            self.build_for_copy(wanted.segment, &pages, add).await?;
            plans += 1;
            let has_room = since.is_some() && images.len() < bytes_max && plans < PLANS_MAX;
            let Some(from) = next.filter(|_| has_room) else {
                break PagesReply { point, vdl, pgmrpl, next, images: Bytes::from(images) };
            };
            wanted = CopyRequest { at: point, from, max_bytes: (bytes_max - images.len()) as u32, ..wanted };
            tokio::task::yield_now().await;
        };
        Ok(if since.is_some() { Reply::Changes { part, deallocated } } else { Reply::Pages(part) })
    }

    /// Builds the pages in order, and passes each image to `add`.
    async fn build_for_copy(
        &self,
        segment: SegmentId,
        pages: &[PagePlan],
        mut add: impl FnMut(&[u8]),
    ) -> Result<(), SegmentError> {
        for plans in pages.chunks(PAGES_AT_ONCE) {
            let built = self.reader.build_pages(segment, plans.to_vec()).await;
            for (plan, (page, _)) in plans.iter().zip(built) {
                if let Err(SegmentError::Damaged { .. }) = page {
                    // Start a repair without waiting for it. The peer tries another copy meanwhile.
                    let _ = self.reader.repairs.request(segment, plan.page);
                }
                match page? {
                    PageResult::Image(image) => add(&image[..]),
                    PageResult::Zero => {}
                    PageResult::Failed => {
                        let what = format!("page {} cannot be built now", plan.page);
                        return Err(SegmentError::Damaged { what });
                    }
                }
            }
        }
        Ok(())
    }

    /// Plans one part of a page copy, loading the page map block that it needs.
    async fn plan_copy(&self, wanted: CopyRequest, since: Lsn) -> Result<CopyPlan, SegmentError> {
        loop {
            let planned = self.segments.borrow().plan_changes(wanted, since)?;
            match planned {
                Ok(plan) => return Ok(plan),
                Err(block) => {
                    let first = PageId(block.number * PAGES_PER_BLOCK);
                    self.pages.load_block_of(wanted.segment, first).await?;
                }
            }
        }
    }
}
