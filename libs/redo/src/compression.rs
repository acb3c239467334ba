//! Compresses log for the network. The form is the original length as a `u32`, followed by one LZ4 block.
//!
//! LZ4 is fast enough for the threads that send and receive log. Nothing is stored in this form.

use bytes::Bytes;

use crate::codec::{DecodeError, Reader};

/// The size from which a batch is worth compressing. Smaller batches belong to commits that are waiting.
pub const COMPRESS_BYTES_MIN: usize = 16 * 1024;

/// Compresses `bytes`. Returns `None` if that saves less than an eighth.
#[must_use]
pub fn compress(bytes: &[u8]) -> Option<Bytes> {
    let packed = lz4_flex::block::compress_prepend_size(bytes);
    (packed.len() <= bytes.len() - bytes.len() / 8).then(|| Bytes::from(packed.into_boxed_slice()))
}

/// Reverses [`compress`]. Fails before it allocates if the result would exceed `bytes_max`.
pub fn decompress(packed: &[u8], bytes_max: usize) -> Result<Bytes, DecodeError> {
    let mut reader = Reader::new(packed);
    let len = reader.u32()? as usize;
    if len > bytes_max {
        return Err(DecodeError::OutOfRange { what: "length of compressed log" });
    }
    let mut bytes = vec![0; len];
    match lz4_flex::block::decompress_into(reader.bytes(reader.remaining())?, &mut bytes) {
        Ok(written) if written == len => Ok(bytes.into()),
        _ => Err(DecodeError::OutOfRange { what: "content of compressed log" }),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn the_declared_length_is_bounded_and_checked() {
        let bytes = b"a row of a table ".repeat(100);
        let mut packed = compress(&bytes).expect("it repeats").to_vec();
        assert_eq!(decompress(&packed, bytes.len()), Ok(Bytes::from(bytes.clone())));
        assert!(decompress(&packed, bytes.len() - 1).is_err());
        for len in [bytes.len() - 1, bytes.len() + 1] {
            packed[..4].copy_from_slice(&(len as u32).to_le_bytes());
            assert!(decompress(&packed, usize::MAX).is_err(), "{len}");
        }
    }

    #[test]
    fn bytes_that_do_not_shrink_are_left_alone() {
        assert_eq!(compress(&(0..=255).collect::<Vec<u8>>()), None);
        assert_eq!(compress(&[]), None);
    }

    proptest! {
        #[test]
        fn any_block_decompresses_without_panic(
            len in 0u32..300,
            block in proptest::collection::vec(any::<u8>(), 0..80),
        ) {
            let _ = decompress(&[&len.to_le_bytes()[..], &block[..]].concat(), 300);
        }
    }
}
