//! Multi-page reads of full or filtered pages. Pages are fetched in as few requests as possible and verified on the caller's
//! thread, because the driver's thread is shared.

use std::ops::Deref;
use std::pin::Pin;
use std::sync::Arc;

use bytes::Bytes;
use sextant_node::statement;
use sextant_redo::excerpt::{FilteredPage, Selection};
use sextant_redo::wire::{PageResult, Reply, Request};
use sextant_redo::{Geometry, NodeId, PAGE_SIZE, PageId, page};
use tokio::sync::{mpsc, oneshot};

use crate::driver::{Command, PagesRead, PagesReply, ReadPoint};
use crate::metrics::METRICS;

static ZERO: [u8; PAGE_SIZE] = [0; PAGE_SIZE];

/// A page image from a multi-page read. It shares the reply's buffer, which is freed when all of its images are dropped.
#[derive(Clone)]
pub struct PageImage(Bytes);

impl PageImage {
    /// Returns the all-zero page.
    #[must_use]
    pub fn zero() -> PageImage {
        PageImage(Bytes::from_static(&ZERO))
    }

    /// Wraps `bytes` after verifying their size, checksum and page ID.
    fn checked(bytes: Bytes, page: PageId) -> Result<PageImage, String> {
        let image = bytes
            .first_chunk()
            .filter(|_| bytes.len() == PAGE_SIZE)
            .ok_or("the page image has the wrong size")?;
        page::verify(image, page).map_err(|error| error.to_string())?;
        Ok(PageImage(bytes))
    }
}

impl From<sextant_redo::Page> for PageImage {
    fn from(page: sextant_redo::Page) -> PageImage {
        PageImage(Bytes::from(page.0 as Box<[u8]>))
    }
}

impl Deref for PageImage {
    type Target = [u8; PAGE_SIZE];

    fn deref(&self) -> &[u8; PAGE_SIZE] {
        self.0.first_chunk().expect("made of as many bytes as a page has")
    }
}

impl std::fmt::Debug for PageImage {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "PageImage({:?} at {:?})", page::id(self), page::lsn(self))
    }
}

/// A read of filtered pages that proceeds whether or not it is awaited. It yields one entry per page, which is `None` if the page
/// must be read in full.
pub type FilteredPagesFuture = Pin<Box<dyn Future<Output = Vec<Option<FilteredPage>>> + Send + Sync>>;

/// Returns the result for a store that cannot filter pages.
pub(crate) fn no_excerpts(pages: &[PageId]) -> FilteredPagesFuture {
    Box::pin(std::future::ready(vec![None; pages.len()]))
}

/// Splits `pages`, in order, into slices that each fit one request and belong to one protection group.
pub(crate) fn requests(geometry: Geometry, pages: &[PageId]) -> impl Iterator<Item = &[PageId]> {
    let in_one_group =
        move |page: &PageId, next: &PageId| geometry.pg_for_page(*page) == geometry.pg_for_page(*next);
    pages.chunk_by(in_one_group).flat_map(|some| some.chunks(Request::READ_PAGES_MAX))
}

/// Immediately sends one multi-page read to the driver. The future yields an image per page, or `None` for a page that must be
/// read individually.
pub(crate) fn request_pages(
    commands: &mpsc::UnboundedSender<Command>,
    pages: &[PageId],
    at: Option<ReadPoint>,
) -> impl Future<Output = Vec<Option<PageImage>>> + Send + use<> {
    let (answer, pages) = (send(commands, pages, at, None), pages.to_vec());
    async move {
        match answer.await {
            Ok(Some(PagesReply { from, reply: Reply::PageResults(results) })) => check(&pages, from, results),
            _ => vec![None; pages.len()],
        }
    }
}

/// Immediately sends the driver one read of filtered pages.
pub(crate) fn request_filtered_pages(
    commands: &mpsc::UnboundedSender<Command>,
    pages: &[PageId],
    at: Option<ReadPoint>,
    selection: &Arc<Selection>,
) -> FilteredPagesFuture {
    let (answer, count) = (send(commands, pages, at, Some(selection.clone())), pages.len());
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
    commands: &mpsc::UnboundedSender<Command>,
    pages: &[PageId],
    at: Option<ReadPoint>,
    selection: Option<Arc<Selection>>,
) -> oneshot::Receiver<Option<PagesReply>> {
    let (reply, answer) = oneshot::channel();
    let wanted = PagesRead { pages: pages.to_vec(), at, statement: statement::current_id(), selection };
    // If the driver has stopped there is no reply, and the single-page fallback reports the reason.
    let _ = commands.send(Command::ReadPages { wanted, reply });
    answer
}

/// Awaits several requests that are already in flight and concatenates their results.
pub(crate) async fn all<T>(asked: Vec<impl Future<Output = Vec<T>>>) -> Vec<T> {
    let mut images = Vec::new();
    for answer in asked {
        images.extend(answer.await);
    }
    images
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
    use sextant_redo::{Lsn, Page};

    use super::*;

    #[test]
    fn a_request_has_pages_of_one_group_and_no_more_than_fit() {
        let geometry = Geometry { pages_per_pg: 100 };
        let pages: Vec<PageId> = [5, 7, 120, 99].into_iter().chain(200..270).map(PageId).collect();
        let lengths: Vec<usize> = requests(geometry, &pages).map(<[PageId]>::len).collect();
        assert_eq!(lengths, [2, 1, 1, 64, 6]);
        assert_eq!(requests(geometry, &pages).flatten().copied().collect::<Vec<_>>(), pages);
    }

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
