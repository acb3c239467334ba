//! The stored form of B-tree keys that are too long for an index entry.
//!
//! Such a key is shortened to its first [`PREFIX_BYTES`] bytes and its SHA-256 digest. Stored keys are therefore equal only if the
//! keys are, so unique checks and purge compare them alone. Their order is exact except among keys with the same prefix, which
//! `long_key_scan` sorts.

use std::borrow::Cow;

use aws_lc_rs::digest::{SHA256, SHA256_OUTPUT_LEN, digest};
use sextant_pages::btree::MAX_KEY;
use sextant_pages::buffer::StorageError;

use super::Table;

/// The size of the row id that ends an entry.
pub(super) const ROW_ID_BYTES: usize = 8;
/// The length of the longest key that is stored whole, and of every shortened key.
pub(super) const STORED_BYTES_MAX: usize = MAX_KEY - ROW_ID_BYTES;
pub(super) const PREFIX_BYTES: usize = STORED_BYTES_MAX - SHA256_OUTPUT_LEN;

/// Returns the stored form of a key. A stored key is its own stored form.
#[inline]
pub(super) fn stored_key(key: &[u8]) -> Cow<'_, [u8]> {
    if key.len() <= STORED_BYTES_MAX { Cow::Borrowed(key) } else { Cow::Owned(shortened(key)) }
}

/// Converts the key in `bytes[start..]` to its stored form.
#[inline]
pub(super) fn shorten_in_place(bytes: &mut Vec<u8>, start: usize) {
    if let Cow::Owned(stored) = stored_key(&bytes[start..]) {
        bytes.truncate(start);
        bytes.extend(stored);
    }
}

#[cold]
fn shortened(key: &[u8]) -> Vec<u8> {
    [&key[..PREFIX_BYTES], digest(&SHA256, key).as_ref()].concat()
}

impl Table {
    /// Fails if a B-tree key of `len` bytes must be shortened, and the volume's format does not allow that yet.
    #[inline]
    pub fn check_key_length(&self, len: usize) -> Result<(), StorageError> {
        match len <= STORED_BYTES_MAX || self.system.pool().has_aging_format() {
            true => Ok(()),
            false => Err(StorageError::KeyTooLarge { len: len + ROW_ID_BYTES, limit: MAX_KEY }),
        }
    }

    /// Returns the stored form of a key that is about to be written.
    #[inline]
    pub(super) fn key_to_write<'k>(&self, key: &'k [u8]) -> Result<Cow<'k, [u8]>, StorageError> {
        self.check_key_length(key.len()).map(|()| stored_key(key))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_keys_that_earlier_formats_refused_are_shortened() {
        assert_eq!(*stored_key(&[7; 1992]), [7; 1992]);
        let (one, other) = (stored_key(&[7; 1993]), stored_key(&[7; 1994]));
        assert_eq!((one.len(), &one[..1960]), (1992, &[7; 1960][..]));
        assert_ne!(one, other);
        assert_eq!(stored_key(&one), one);
    }
}
