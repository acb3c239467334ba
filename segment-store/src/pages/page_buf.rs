//! A page in a direct I/O buffer, so that an image can be verified, modified, served and rewritten without copying. Copying data
//! that is not in the CPU cache costs more than checksumming it.

use std::ops::{Deref, DerefMut};

use bytes::Bytes;
use sextant_redo::{PAGE_SIZE, Page};

use crate::disk::AlignedBuf;

/// One page in an aligned buffer.
#[derive(Debug)]
pub(crate) struct PageBuf(AlignedBuf);

impl PageBuf {
    /// Returns the all-zero page.
    pub(crate) fn zero() -> PageBuf {
        PageBuf(AlignedBuf::zeroed(PAGE_SIZE))
    }

    /// Returns a page with arbitrary contents, for the caller to overwrite.
    pub(super) fn for_overwrite() -> PageBuf {
        PageBuf(AlignedBuf::for_overwrite(PAGE_SIZE))
    }

    /// Copies a page into an I/O buffer.
    pub(super) fn copy_of(image: &Page) -> PageBuf {
        let mut buffer = AlignedBuf::for_overwrite(PAGE_SIZE);
        buffer.copy_from_slice(&image.0[..]);
        PageBuf(buffer)
    }

    /// Copies the page out of its I/O buffer.
    pub(crate) fn to_page(&self) -> Page {
        Page::from_bytes(self)
    }

    pub(super) fn into_buffer(self) -> AlignedBuf {
        self.0
    }

    pub(crate) fn into_bytes(self) -> Bytes {
        Bytes::from_owner(self.0)
    }
}

impl Deref for PageBuf {
    type Target = [u8; PAGE_SIZE];

    fn deref(&self) -> &[u8; PAGE_SIZE] {
        self.0.first_chunk().expect("a buffer of a page's length")
    }
}

impl DerefMut for PageBuf {
    fn deref_mut(&mut self) -> &mut [u8; PAGE_SIZE] {
        self.0.first_chunk_mut().expect("a buffer of a page's length")
    }
}
