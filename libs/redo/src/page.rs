//! The 8 KiB page. A page that was never written is all zeros and has page LSN 0. This is the "zero page", to
//! which a page's first record is applied.
//!
//! ```text
//! 0..8    page LSN, u64 LE: LSN of the last record applied
//! 8..16   page id, u64 LE (0 on a zero page)
//! 16..20  CRC32C of bytes 0..16 and 20..8192, u32 LE; kept up to date only on disk and on the wire
//! 20..24  reserved, zero
//! 24..    body: what redo patches may change
//! ```

use crate::{Lsn, PageId};

/// The page size, in bytes.
pub const PAGE_SIZE: usize = 8192;
/// The size of the page header, which patches cannot modify.
pub const PAGE_HEADER_SIZE: usize = 24;
/// The size of the page body, which patches can modify.
pub const PAGE_BODY_SIZE: usize = PAGE_SIZE - PAGE_HEADER_SIZE;

const CRC_AT: usize = 16;
const CRC_END: usize = 20;

/// An error in verifying a page image.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum PageError {
    /// The stored checksum does not match the bytes.
    #[error("page checksum is {stored:#010x} but the computed checksum is {computed:#010x}")]
    Checksum { stored: u32, computed: u32 },
    /// The image belongs to another page: a misdirected read or write.
    #[error("wrong page image: expected page {wanted}, found page {found}")]
    WrongPage {
        /// The requested page.
        wanted: PageId,
        /// The page ID in the image.
        found: PageId,
    },
}

/// An owned page image of [`PAGE_SIZE`] bytes.
#[derive(Clone, PartialEq, Eq)]
pub struct Page(pub Box<[u8; PAGE_SIZE]>);

impl Page {
    /// Returns the all-zero page.
    #[must_use]
    pub fn zero() -> Page {
        Page::of(vec![0; PAGE_SIZE])
    }

    fn of(bytes: Vec<u8>) -> Page {
        match bytes.into_boxed_slice().try_into() {
            Ok(array) => Page(array),
            Err(_) => unreachable!("a vector of PAGE_SIZE bytes is an array of PAGE_SIZE bytes"),
        }
    }

    /// Creates a page from a copy of `bytes`.
    #[must_use]
    pub fn from_bytes(bytes: &[u8; PAGE_SIZE]) -> Page {
        Page::of(bytes.to_vec())
    }

    /// Returns the LSN of the last record applied.
    #[must_use]
    pub fn lsn(&self) -> Lsn {
        lsn(&self.0)
    }

    /// Returns the image, with its checksum, of a page that the record at `lsn` deallocated.
    #[must_use]
    pub fn deallocated(id: PageId, lsn: Lsn) -> Page {
        let mut page = Page::zero();
        set_lsn_and_id(&mut page.0, id, lsn);
        set_checksum(&mut page.0);
        page
    }

    /// See [`is_deallocated`].
    #[must_use]
    pub fn is_deallocated(&self) -> bool {
        is_deallocated(&self.0)
    }
}

impl std::fmt::Debug for Page {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Page({:?} at {:?})", id(&self.0), self.lsn())
    }
}

fn u64_at(page: &[u8; PAGE_SIZE], at: usize) -> u64 {
    let mut raw = [0; 8];
    raw.copy_from_slice(&page[at..at + 8]);
    u64::from_le_bytes(raw)
}

/// Returns the page LSN from the header.
#[must_use]
pub fn lsn(page: &[u8; PAGE_SIZE]) -> Lsn {
    Lsn(u64_at(page, 0))
}

/// Returns the page ID from the header, which is 0 on a zero page.
#[must_use]
pub fn id(page: &[u8; PAGE_SIZE]) -> PageId {
    PageId(u64_at(page, 8))
}

/// Whether the page was written and now has an empty body, so that [`Page::deallocated`] rebuilds it from its
/// ID and LSN. Unlike the zero page, it hides the page of a branch's origin.
#[must_use]
pub fn is_deallocated(page: &[u8; PAGE_SIZE]) -> bool {
    static EMPTY: [u8; PAGE_SIZE - CRC_END] = [0; PAGE_SIZE - CRC_END];
    lsn(page) != Lsn::ZERO && page[CRC_END..] == EMPTY
}

/// Sets page LSN and page id, as every applied record does.
pub fn set_lsn_and_id(page: &mut [u8; PAGE_SIZE], id: PageId, lsn: Lsn) {
    page[0..8].copy_from_slice(&lsn.0.to_le_bytes());
    page[8..16].copy_from_slice(&id.0.to_le_bytes());
}

/// Computes the CRC32C of everything but the checksum field.
#[must_use]
pub fn checksum(page: &[u8; PAGE_SIZE]) -> u32 {
    crc32c::crc32c_append(crc32c::crc32c(&page[..CRC_AT]), &page[CRC_END..])
}

/// Stores the checksum, before a page is written to disk or sent.
pub fn set_checksum(page: &mut [u8; PAGE_SIZE]) {
    let crc = checksum(page);
    page[CRC_AT..CRC_END].copy_from_slice(&crc.to_le_bytes());
}

/// Verifies the checksum and the page ID of a page read from disk or the network. The zero page (LSN 0) has no ID and matches any
/// `wanted`.
pub fn verify(page: &[u8; PAGE_SIZE], wanted: PageId) -> Result<(), PageError> {
    let mut raw = [0; 4];
    raw.copy_from_slice(&page[CRC_AT..CRC_END]);
    let stored = u32::from_le_bytes(raw);
    let computed = checksum(page);
    if stored != computed {
        return Err(PageError::Checksum { stored, computed });
    }
    let found = id(page);
    if found != wanted && lsn(page) != Lsn::ZERO {
        return Err(PageError::WrongPage { wanted, found });
    }
    Ok(())
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `PAGE_BODY_SIZE`")]
pub use self::PAGE_BODY_SIZE as PAGE_BODY;
#[deprecated(since = "0.3.0", note = "renamed to `PAGE_HEADER_SIZE`")]
pub use self::PAGE_HEADER_SIZE as PAGE_HEADER;
#[deprecated(since = "0.3.0", note = "renamed to `set_checksum`")]
pub use self::set_checksum as seal;
#[deprecated(since = "0.3.0", note = "renamed to `set_lsn_and_id`")]
pub use self::set_lsn_and_id as stamp;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sealed_page_verifies_and_a_flipped_bit_does_not() {
        let mut page = Page::zero();
        set_lsn_and_id(&mut page.0, PageId(7), Lsn(99));
        page.0[5000] = 1;
        set_checksum(&mut page.0);
        assert_eq!(verify(&page.0, PageId(7)), Ok(()));
        assert_eq!(
            verify(&page.0, PageId(8)),
            Err(PageError::WrongPage { wanted: PageId(8), found: PageId(7) })
        );
        for at in [0, 9, 17, 22, 8191] {
            let mut bad = page.clone();
            bad.0[at] ^= 0x10;
            assert!(matches!(verify(&bad.0, PageId(7)), Err(PageError::Checksum { .. })), "byte {at}");
        }
    }

    #[test]
    fn only_a_written_page_with_an_empty_body_is_deallocated() {
        let mut page = Page::deallocated(PageId(7), Lsn(99));
        assert!(page.is_deallocated() && !Page::zero().is_deallocated());
        assert_eq!((verify(&page.0, PageId(7)), page.lsn()), (Ok(()), Lsn(99)));
        page.0[PAGE_SIZE - 1] = 1;
        assert!(!page.is_deallocated());
    }

    #[test]
    fn the_zero_page_needs_its_checksum_too() {
        let mut page = Page::zero();
        assert!(verify(&page.0, PageId(3)).is_err());
        set_checksum(&mut page.0);
        assert_eq!(verify(&page.0, PageId(3)), Ok(()));
    }
}
