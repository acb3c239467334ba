//! OpenPGP string-to-key (S2K) derivation of a key from a password (RFC 4880, section 3.7).

use md5::Md5;
use sha1::Sha1;
use sha2::{Digest, Sha256, Sha384, Sha512};

pub(super) const SALT_BYTES: usize = 8;

/// The OpenPGP hash algorithm IDs.
pub(super) const MD5: u8 = 1;
pub(super) const SHA1: u8 = 2;

/// Decodes the S2K count byte into the number of bytes to hash.
pub(super) fn bytes_hashed(count: u8) -> usize {
    (16 + usize::from(count & 15)) << ((count >> 4) + 6)
}

/// Consumes an S2K specifier from `rest` and derives the key with it. Returns `None` for an unknown mode or hash.
pub(super) fn derive(rest: &mut &[u8], password: &str, key_bytes: usize) -> Option<Vec<u8>> {
    let (mode, hash) = (*rest.split_off_first()?, *rest.split_off_first()?);
    let (salt, count) = match mode {
        0 => (&[][..], 0),
        1 => (rest.split_off(..SALT_BYTES)?, 0),
        3 => (rest.split_off(..SALT_BYTES)?, bytes_hashed(*rest.split_off_first()?)),
        _ => return None,
    };
    let input = [salt, password.as_bytes()].concat();
    let stretched = match hash {
        MD5 => stretched::<Md5>,
        SHA1 => stretched::<Sha1>,
        8 => stretched::<Sha256>,
        9 => stretched::<Sha384>,
        10 => stretched::<Sha512>,
        _ => return None,
    };
    Some(stretched(&input, count.max(input.len()), key_bytes))
}

/// Hashes `count` bytes of the repeated input. If the key needs more bytes, hashes again with one more leading zero byte each
/// time.
fn stretched<H: Digest>(input: &[u8], count: usize, key_bytes: usize) -> Vec<u8> {
    let many = input.repeat(4096 / input.len().max(1) + 1);
    let hash = |zeros: usize| {
        let (mut hash, mut left) = (H::new_with_prefix(vec![0; zeros]), count);
        while left > 0 {
            let part = &many[..left.min(many.len())];
            sextant_resources::checkpoint_after(part.len());
            hash.update(part);
            left -= part.len();
        }
        hash.finalize().to_vec()
    };
    (0..).flat_map(hash).take(key_bytes).collect()
}
