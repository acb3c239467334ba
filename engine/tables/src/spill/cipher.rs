//! Encrypts temporary files, because they contain rows and a disk retains deleted data. Each file has its own key, which exists
//! only in memory. The cipher is AES-256 in counter mode. A block of a run is written once, so its file offset serves as the nonce.

use std::io;

use aws_lc_rs::cipher::{AES_256, AES_256_KEY_LEN, EncryptingKey, EncryptionContext, UnboundCipherKey};
use aws_lc_rs::iv::FixedLength;

/// The cipher of one temporary file.
#[derive(Debug)]
pub(super) struct Cipher(EncryptingKey);

fn failed<E>(_: E) -> io::Error {
    io::Error::other("the encryption library reported a failure")
}

impl Cipher {
    pub(super) fn new() -> io::Result<Cipher> {
        let mut key = [0; AES_256_KEY_LEN];
        // The cipher library's own generator spends tens of milliseconds on its first use.
        getrandom::fill(&mut key).map_err(failed)?;
        let key = UnboundCipherKey::new(&AES_256, &key).and_then(EncryptingKey::ctr);
        key.map(Cipher).map_err(failed)
    }

    /// Encrypts or decrypts a block with a nonce that no other write uses. In counter mode, these are the same operation.
    pub(super) fn apply(&self, nonce: u64, block: &mut [u8]) -> io::Result<()> {
        let mut counter = [0; 16];
        counter[..8].copy_from_slice(&nonce.to_be_bytes());
        let context = EncryptionContext::Iv128(FixedLength::from(counter));
        self.0.less_safe_encrypt(block, context).map(drop).map_err(failed)
    }
}
