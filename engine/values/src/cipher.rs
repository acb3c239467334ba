//! AES with a key of any length, as pgcrypto takes it.

use aes::cipher::{BlockCipherDecrypt, BlockCipherEncrypt, KeyInit};
use aes::{Aes128, Aes192, Aes256};

use crate::SqlError;

pub(crate) const BLOCK_BYTES: usize = 16;
pub(crate) type Block = [u8; BLOCK_BYTES];

/// What pgcrypto says when it fails.
pub(crate) fn failed(message: impl Into<String>) -> SqlError {
    SqlError::new("39000", message)
}

/// So many bytes: cut, or filled with zeros.
pub(crate) fn fitted<const N: usize>(given: &[u8]) -> [u8; N] {
    std::array::from_fn(|n| given.get(n).copied().unwrap_or(0))
}

/// Exclusive or.
pub(crate) fn mix(bytes: &mut [u8], with: &Block) {
    bytes.iter_mut().zip(with).for_each(|(byte, other)| *byte ^= other);
}

/// By the bits of its key.
pub(crate) enum Aes {
    Of128(Box<Aes128>),
    Of192(Box<Aes192>),
    Of256(Box<Aes256>),
}

impl Aes {
    /// The smallest that holds the key.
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

    /// Encrypts or decrypts in place, with cipher feedback from a block of zeros on.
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
