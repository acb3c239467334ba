//! AES for pgcrypto, which accepts keys of any length.

use aes::cipher::{BlockCipherDecrypt, BlockCipherEncrypt, KeyInit};
use aes::{Aes128, Aes192, Aes256};

use crate::SqlError;

pub(crate) const BLOCK_BYTES: usize = 16;
pub(crate) type Block = [u8; BLOCK_BYTES];

/// Returns an error with the SQLSTATE that pgcrypto uses for failures.
pub(crate) fn failed(message: impl Into<String>) -> SqlError {
    SqlError::new("39000", message)
}

/// Truncates or zero-pads `given` to `N` bytes.
pub(crate) fn fitted<const N: usize>(given: &[u8]) -> [u8; N] {
    std::array::from_fn(|n| given.get(n).copied().unwrap_or(0))
}

/// XORs `bytes` with a block, in place.
pub(crate) fn mix(bytes: &mut [u8], with: &Block) {
    bytes.iter_mut().zip(with).for_each(|(byte, other)| *byte ^= other);
}

/// An AES cipher with a 128-, 192- or 256-bit key.
pub(crate) enum Aes {
    Of128(Box<Aes128>),
    Of192(Box<Aes192>),
    Of256(Box<Aes256>),
}

impl Aes {
    /// Creates a cipher with the smallest key size that fits `key`. The key is zero-padded, or truncated to 256 bits.
    pub(crate) fn new(key: &[u8]) -> Aes {
        match key.len() {
            ..=16 => Aes::Of128(Aes128::new(&fitted::<16>(key).into()).into()),
            17..=24 => Aes::Of192(Aes192::new(&fitted::<24>(key).into()).into()),
            _ => Aes::Of256(Aes256::new(&fitted::<32>(key).into()).into()),
        }
    }

    pub(crate) fn encrypt(&self, block: &mut Block) {
        match self {
            Aes::Of128(cipher) => cipher.encrypt_block(block.into()),
            Aes::Of192(cipher) => cipher.encrypt_block(block.into()),
            Aes::Of256(cipher) => cipher.encrypt_block(block.into()),
        }
    }

    pub(crate) fn decrypt(&self, block: &mut Block) {
        match self {
            Aes::Of128(cipher) => cipher.decrypt_block(block.into()),
            Aes::Of192(cipher) => cipher.decrypt_block(block.into()),
            Aes::Of256(cipher) => cipher.decrypt_block(block.into()),
        }
    }

    /// Encrypts or decrypts in place in cipher feedback (CFB) mode, with an all-zero initialization vector.
    pub(crate) fn feed_back(&self, data: &mut [u8], encrypts: bool) {
        let mut stream = Block::default();
        for chunk in data.chunks_mut(BLOCK_BYTES) {
            self.encrypt(&mut stream);
            let given = fitted(chunk);
            mix(chunk, &stream);
            stream = if encrypts { fitted(chunk) } else { given };
        }
    }
}
