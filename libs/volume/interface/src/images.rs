//! The results of multi-page reads, and the division of such a read into requests.

use std::ops::Deref;
use std::pin::Pin;

use bytes::Bytes;
use sextant_redo::excerpt::FilteredPage;
use sextant_redo::wire::Request;
use sextant_redo::{Geometry, PAGE_SIZE, PageId, page};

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
    pub fn checked(bytes: Bytes, page: PageId) -> Result<PageImage, String> {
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
pub fn requests(geometry: Geometry, pages: &[PageId]) -> impl Iterator<Item = &[PageId]> {
    let in_one_group =
        move |page: &PageId, next: &PageId| geometry.pg_for_page(*page) == geometry.pg_for_page(*next);
    pages.chunk_by(in_one_group).flat_map(|some| some.chunks(Request::READ_PAGES_MAX))
}

/// Awaits several requests that are already in flight and concatenates their results.
pub async fn all<T>(asked: Vec<impl Future<Output = Vec<T>>>) -> Vec<T> {
    let mut images = Vec::new();
    for answer in asked {
        images.extend(answer.await);
    }
    images
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_has_pages_of_one_group_and_no_more_than_fit() {
        let geometry = Geometry { pages_per_pg: 100 };
        let pages: Vec<PageId> = [5, 7, 120, 99].into_iter().chain(200..270).map(PageId).collect();
        let lengths: Vec<usize> = requests(geometry, &pages).map(<[PageId]>::len).collect();
        assert_eq!(lengths, [2, 1, 1, 64, 6]);
        assert_eq!(requests(geometry, &pages).flatten().copied().collect::<Vec<_>>(), pages);
    }
}
