//! Multi-page reads of full or filtered pages. Pages are fetched in as few requests as possible and verified on the caller's
//! thread, because a lane's thread is shared.

use std::sync::Arc;

use sextant_node::statement;
use sextant_redo::excerpt::{FilteredPage, Selection};
use sextant_redo::wire::{PageResult, Reply};
use sextant_redo::{NodeId, PageId};
pub(crate) use sextant_volume_interface::images::{all, requests};
use sextant_volume_interface::{FilteredPagesFuture, PageImage};
use tokio::sync::oneshot;

use crate::metrics::METRICS;
use crate::reads::{PagesRead, PagesReply, ReadPoint, Reads};

/// Immediately sends one multi-page read to a lane. The future yields an image per page, or `None` for a page that must be
/// read individually.
pub(crate) fn request_pages(
    reads: &Reads,
    pages: &[PageId],
    at: Option<ReadPoint>,
) -> impl Future<Output = Vec<Option<PageImage>>> + Send + use<> {
    let (answer, pages) = (send(reads, pages, at, None), pages.to_vec());
    async move {
        match answer.await {
            Ok(Some(PagesReply { from, reply: Reply::PageResults(results) })) => check(&pages, from, results),
            _ => vec![None; pages.len()],
        }
    }
}

/// Immediately sends a lane one read of filtered pages.
pub(crate) fn request_filtered_pages(
    reads: &Reads,
    pages: &[PageId],
    at: Option<ReadPoint>,
    selection: &Arc<Selection>,
) -> FilteredPagesFuture {
    let (answer, count) = (send(reads, pages, at, Some(selection.clone())), pages.len());
    Box::pin(async move {
        let Ok(Some(PagesReply { from, reply: Reply::Excerpts(all) })) = answer.await else {
            return vec![None; count];
        };
        let all: Vec<_> = all.into_iter().map(|bytes| FilteredPage::decode(&bytes?).ok()).collect();
        let came = all.iter().flatten().count() as u64;
        METRICS.page_reads.with_label_values(&[from.to_string().as_str(), "excerpt"]).inc_by(came);
        all
    })
}

fn send(
    reads: &Reads,
    pages: &[PageId],
    at: Option<ReadPoint>,
    selection: Option<Arc<Selection>>,
) -> oneshot::Receiver<Option<PagesReply>> {
    // If the lane has stopped there is no reply, and the single-page fallback reports the reason.
    reads.pages(PagesRead { pages: pages.to_vec(), at, statement: statement::current_id(), selection })
}

fn check(pages: &[PageId], from: NodeId, results: Vec<PageResult>) -> Vec<Option<PageImage>> {
    let label = from.to_string();
    let count = |result, pages| METRICS.page_reads.with_label_values(&[label.as_str(), result]).inc_by(pages);
    let image = |(page, result): (&PageId, PageResult)| match result {
        PageResult::Image(image) => match PageImage::checked(image, *page) {
            Ok(image) => Some(image),
            Err(error) => {
                count("damaged", 1);
                tracing::error!(node = %from, %page, error, "a storage node sent a damaged page; reading it again");
                None
            }
        },
        PageResult::Zero => Some(PageImage::zero()),
        PageResult::Failed => {
            count("refused", 1);
            None
        }
    };
    let images: Vec<_> = pages.iter().zip(results).map(image).collect();
    count("ok", images.iter().flatten().count() as u64);
    images
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use sextant_redo::{Lsn, Page, page};

    use super::*;

    #[test]
    fn one_bad_page_leaves_the_others_good() {
        let sealed = |id: u64| {
            let mut made = Page::zero();
            page::set_lsn_and_id(&mut made.0, PageId(id), Lsn(9));
            page::set_checksum(&mut made.0);
            made.0.to_vec()
        };
        let mut damaged = sealed(2);
        damaged[5000] ^= 1;
        let image = |bytes: Vec<u8>| PageResult::Image(Bytes::from(bytes));
        let results =
            vec![image(sealed(1)), image(damaged), image(sealed(7)), PageResult::Failed, PageResult::Zero];
        let pages = [1, 2, 3, 4, 5].map(PageId);
        let came = check(&pages, NodeId(1), results);
        let ids: Vec<Option<PageId>> = came.iter().map(|image| Some(page::id(image.as_ref()?))).collect();
        assert_eq!(ids, [Some(PageId(1)), None, None, None, Some(PageId(0))], "the third is another page's");
    }
}
