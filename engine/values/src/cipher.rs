//! AES for pgcrypto, which accepts keys of any length.

use aes::cipher::{BlockCipherDecrypt, BlockCipherEncrypt, KeyInit};
use aes::{Aes128, Aes192, Aes256};

use crate::SqlError;

pub(crate) const BLOCK_BYTES: usize = 16;
pub(crate) type Block = [u8; BLOCK_BYTES];

/// Returns an error with the SQLSTATE that pgcrypto uses for failures.
pub(crate) fn pgcrypto_error(message: impl Into<String>) -> SqlError {
    SqlError::new("39000", message)
}

/// Truncates or zero-pads `given` to `N` bytes.
pub(crate) fn pad_or_truncate<const N: usize>(given: &[u8]) -> [u8; N] {
    std::array::from_fn(|n| given.get(n).copied().unwrap_or(0))
}

/// XORs `bytes` with a block, in place.
pub(crate) fn xor_block(bytes: &mut [u8], with: &Block) {
    bytes.iter_mut().zip(with).for_each(|(byte, other)| *byte ^= other);
}

/// An AES cipher with a 128-, 192- or 256-bit key.
pub(crate) enum Aes {
    Key128(Box<Aes128>),
    Key192(Box<Aes192>),
    Key256(Box<Aes256>),
}

impl Aes {
    /// Creates a cipher with the smallest key size that fits `key`. The key is zero-padded, or truncated to 256 bits.
    pub(crate) fn new(key: &[u8]) -> Aes {
        match key.len() {
            ..=16 => Aes::Key128(Aes128::new(&pad_or_truncate::<16>(key).into()).into()),
            17..=24 => Aes::Key192(Aes192::new(&pad_or_truncate::<24>(key).into()).into()),
            _ => Aes::Key256(Aes256::new(&pad_or_truncate::<32>(key).into()).into()),
        }
    }

    pub(crate) fn encrypt(&self, block: &mut Block) {
        match self {
            Aes::Key128(cipher) => cipher.encrypt_block(block.into()),
            Aes::Key192(cipher) => cipher.encrypt_block(block.into()),
            Aes::Key256(cipher) => cipher.encrypt_block(block.into()),
        }
    }

    pub(crate) fn decrypt(&self, block: &mut Block) {
        match self {
            Aes::Key128(cipher) => cipher.decrypt_block(block.into()),
            Aes::Key192(cipher) => cipher.decrypt_block(block.into()),
            Aes::Key256(cipher) => cipher.decrypt_block(block.into()),
        }
    }

    /// Encrypts or decrypts in place in cipher feedback (CFB) mode, with an all-zero initialization vector.
    pub(crate) fn apply_cfb(&self, data: &mut [u8], encrypts: bool) {
        let mut stream = Block::default();
        for chunk in data.chunks_mut(BLOCK_BYTES) {
            self.encrypt(&mut stream);
            let given = pad_or_truncate(chunk);
            xor_block(chunk, &stream);
            stream = if encrypts { pad_or_truncate(chunk) } else { given };
        }
    }
}
