//! Authenticated encryption for data that is written once and whole. A nonce precedes the ciphertext and a tag follows it, so
//! corruption and swapped files are detected.

use std::io;

use aws_lc_rs::aead::{AES_256_GCM, Aad, NONCE_LEN, Nonce, RandomizedNonceKey};

const MAGIC: [u8; 4] = *b"SXE1";

/// An AES-256-GCM cipher with one key. Nonces are random, so a key is safe for up to four billion encryptions.
pub struct Sealer(RandomizedNonceKey);

impl std::fmt::Debug for Sealer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Sealer")
    }
}

impl Sealer {
    pub(super) fn new(key: &[u8]) -> io::Result<Sealer> {
        let key = RandomizedNonceKey::new(&AES_256_GCM, key);
        key.map(Sealer).map_err(|_| io::Error::other("AES-256-GCM is not available"))
    }

    /// Encrypts `plain`, binding it to `name` as associated data.
    pub fn seal(&self, name: &str, mut plain: Vec<u8>) -> io::Result<Vec<u8>> {
        let nonce = self.0.seal_in_place_append_tag(Aad::from(name), &mut plain);
        let nonce = nonce.map_err(|_| io::Error::other("encryption failed"))?;
        Ok([&MAGIC[..], &nonce.as_ref()[..], &plain].concat())
    }

    /// Decrypts the output of [`Sealer::seal`]. Fails if any bit or the name differs.
    pub fn open(&self, name: &str, sealed: &[u8]) -> io::Result<Vec<u8>> {
        let damaged = || {
            let what = "the data is damaged, or was encrypted with another key";
            io::Error::new(io::ErrorKind::InvalidData, what)
        };
        let rest = sealed.strip_prefix(&MAGIC).ok_or_else(damaged)?;
        let (nonce, rest) = rest.split_first_chunk::<NONCE_LEN>().ok_or_else(damaged)?;
        let mut bytes = rest.to_vec();
        let opened = self.0.open_in_place(Nonce::assume_unique_for_key(*nonce), Aad::from(name), &mut bytes);
        let len = opened.map_err(|_| damaged())?.len();
        bytes.truncate(len);
        Ok(bytes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_flipped_bit_and_another_name_are_found() {
        let sealer = Sealer::new(&[7; 32]).expect("a key");
        let sealed = sealer.seal("checkpoint", b"where the log is read from".to_vec()).expect("sealed");
        assert_eq!(sealer.open("checkpoint", &sealed).expect("whole"), b"where the log is read from");
        assert!(!sealed.windows(3).any(|part| part == b"log"));
        assert!(sealer.open("another", &sealed).is_err());
        for at in 0..sealed.len() {
            let mut bad = sealed.clone();
            bad[at] ^= 1;
            assert!(sealer.open("checkpoint", &bad).is_err(), "byte {at}");
            assert!(sealer.open("checkpoint", &sealed[..at]).is_err(), "cut to {at}");
        }
        assert_ne!(
            sealer.seal("a", vec![0; 64]).expect("sealed"),
            sealer.seal("a", vec![0; 64]).expect("sealed")
        );
    }
}
