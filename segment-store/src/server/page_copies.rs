//! Serves page images to a peer that is copying a segment or repairing a page.

use std::rc::Rc;

use bytes::Bytes;
use sextant_redo::wire::{PageResult, PagesReply, Reply, SegmentError};
use sextant_redo::{PAGE_SIZE, PageId};

use crate::core::{CopyPlan, CopyRequest, PAGES_PER_BLOCK, ReplyAddress};

use super::ReadServer;

/// The number of pages built at a time for a copy: enough for large reads, but few enough not to starve client reads.
const PAGES_AT_ONCE: usize = 32;

impl ReadServer {
    /// Serves one part of a page copy in a separate task, because the images are read from disk.
    pub(crate) fn serve_copy(self: &Rc<Self>, ticket: ReplyAddress, wanted: CopyRequest) {
        let task = self.clone();
        self.host.spawn(Box::pin(async move {
            let reply = task.copy_of(wanted).await.unwrap_or_else(|error| {
                tracing::warn!(%error, "cannot send pages to a peer");
                Reply::Error(error)
            });
            task.replies.push(ticket, &reply);
            task.replies.flush(ticket.connection);
        }));
    }

    /// Builds the reply with all images of the part, or fails. The peer would treat an omitted page as never written.
    async fn copy_of(&self, wanted: CopyRequest) -> Result<Reply, SegmentError> {
        let stopping = |_| SegmentError::Stopping { what: "the node is shutting down".into() };
        let _turn = self.copies.acquire().await.map_err(stopping)?;
        let _pin = self.pages.pins.pin();
        let CopyPlan { point, vdl, pgmrpl, pages, next } = self.plan_copy(wanted).await?;
        let mut images = Vec::with_capacity(pages.len() * PAGE_SIZE);
        for plans in pages.chunks(PAGES_AT_ONCE) {
            let built = self.reader.build_pages(wanted.segment, plans.to_vec()).await;
            for (plan, (page, _)) in plans.iter().zip(built) {
                if let Err(SegmentError::Damaged { .. }) = page {
                    // Start a repair without waiting for it. The peer tries another copy meanwhile.
                    let _ = self.reader.repairs.request(wanted.segment, plan.page);
                }
                match page? {
                    PageResult::Image(image) => images.extend_from_slice(&image),
                    PageResult::Zero => {}
                    PageResult::Failed => {
                        let what = format!("page {} cannot be built now", plan.page);
                        return Err(SegmentError::Damaged { what });
                    }
                }
            }
        }
        Ok(Reply::Pages(PagesReply { point, vdl, pgmrpl, next, images: Bytes::from(images) }))
    }

    /// Plans one part of a page copy, loading the page map block that it needs.
    async fn plan_copy(&self, wanted: CopyRequest) -> Result<CopyPlan, SegmentError> {
        loop {
            let planned = self.segments.borrow().plan_copy(wanted)?;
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
