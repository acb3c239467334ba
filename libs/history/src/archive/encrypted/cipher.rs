//! The format of an encrypted archive object.
//!
//! ```text
//! 0..4    magic "SXA1"
//! 4..8    version 1, u32
//! 8..40   salt: random
//! 40..    pieces: 4,096 encrypted bytes, each followed by a 16-byte tag
//! ```
//!
//! The last piece is padded with one 0x80 byte and zeros. The object's key is derived from the volume key by HKDF-SHA256, with the
//! salt and the object's name. Each piece is encrypted with AES-256-GCM, with the piece number as the nonce. Decryption therefore
//! detects a piece that was modified, moved, or copied from another object.

use std::ops::Range;

use aws_lc_rs::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use aws_lc_rs::hkdf::{HKDF_SHA256, Salt};
use zeroize::Zeroizing;

use super::VolumeKey;

/// The magic and version at the start of every encrypted object.
const MAGIC_AND_VERSION: [u8; 8] = *b"SXA1\x01\0\0\0";
const SALT: usize = 32;
/// The size in bytes of the header that precedes the first piece.
pub(super) const HEADER: usize = MAGIC_AND_VERSION.len() + SALT;
/// The number of plaintext bytes that are encrypted as one unit.
pub(super) const PIECE: usize = 4096;
const TAG: usize = 16;
/// The byte that marks the end of the plaintext and the start of the padding.
const END: u8 = 0x80;

/// Whether `stored` starts with the magic of an encrypted object. No unencrypted document or text object starts with these bytes.
pub(super) fn is_encrypted(stored: &[u8]) -> bool {
    stored.starts_with(&MAGIC_AND_VERSION)
}

/// Returns the encrypted size of an object with `plain` bytes of plaintext.
pub(super) fn stored_bytes(plain: usize) -> usize {
    HEADER + (plain / PIECE + 1) * (PIECE + TAG)
}

/// Returns the numbers of the pieces that cover a plaintext byte range, and their byte range in the stored object.
pub(super) fn piece_ranges(range: &Range<u64>) -> (Range<u64>, Range<u64>) {
    let pieces = range.start / PIECE as u64..range.end.div_ceil(PIECE as u64);
    let at = |piece: u64| piece.saturating_mul((PIECE + TAG) as u64).saturating_add(HEADER as u64);
    (pieces.clone(), at(pieces.start)..at(pieces.end))
}

/// Encrypts and decrypts one object.
pub(super) struct ObjectCipher(LessSafeKey);

impl ObjectCipher {
    /// Returns the cipher for the object with this header, or `None` if the object is not encrypted.
    pub(super) fn from_header(header: &[u8], key: &VolumeKey, object: &str) -> Option<ObjectCipher> {
        let salt = header.strip_prefix(&MAGIC_AND_VERSION)?.first_chunk::<SALT>()?;
        Some(ObjectCipher::new(key, salt, object))
    }

    fn new(key: &VolumeKey, salt: &[u8; SALT], object: &str) -> ObjectCipher {
        let (mut bytes, info) = (Zeroizing::new([0; 32]), [object.as_bytes()]);
        let extracted = Salt::new(HKDF_SHA256, salt).extract(key.bytes());
        let expanded = extracted.expand(&info, HKDF_SHA256).and_then(|key| key.fill(&mut *bytes));
        let key = expanded.and_then(|()| UnboundKey::new(&AES_256_GCM, &*bytes));
        ObjectCipher(LessSafeKey::new(key.expect("a key of 32 bytes is one of AES-256")))
    }

    /// Decrypts whole pieces, starting with piece number `first`. Returns `None` if authentication fails.
    pub(super) fn open(&self, first: u64, pieces: &[u8]) -> Option<Vec<u8>> {
        let mut plain = Vec::with_capacity(pieces.len());
        for (number, piece) in (first..).zip(pieces.chunks(PIECE + TAG)) {
            let start = plain.len();
            plain.extend_from_slice(piece);
            let opened = self.0.open_in_place(nonce(number), Aad::empty(), &mut plain[start..]);
            let len = opened.ok()?.len();
            plain.truncate(start + len);
        }
        Some(plain)
    }

    /// Decrypts a whole object.
    pub(super) fn decrypt_object(&self, stored: &[u8]) -> Option<Vec<u8>> {
        let mut plain = self.open(0, stored.get(HEADER..)?)?;
        let end = plain.iter().rposition(|byte| *byte != 0).filter(|end| plain[*end] == END)?;
        plain.truncate(end);
        Some(plain)
    }
}

fn nonce(piece: u64) -> Nonce {
    let mut nonce = [0; NONCE_LEN];
    nonce[..8].copy_from_slice(&piece.to_le_bytes());
    Nonce::assume_unique_for_key(nonce)
}

/// The state of an object's incremental encryption.
pub(super) struct ObjectEncryptor {
    cipher: ObjectCipher,
    /// The number of the next piece.
    next: u64,
    /// Buffered plaintext that does not yet fill a piece.
    rest: Vec<u8>,
}

impl ObjectEncryptor {
    /// Starts an object: derives a unique key from a random salt and appends the header to `out`.
    pub(super) fn begin(key: &VolumeKey, object: &str, out: &mut Vec<u8>) -> ObjectEncryptor {
        let mut salt = [0; SALT];
        aws_lc_rs::rand::fill(&mut salt).expect("the system random number generator failed");
        out.extend_from_slice(&MAGIC_AND_VERSION);
        out.extend_from_slice(&salt);
        ObjectEncryptor {
            cipher: ObjectCipher::new(key, &salt, object),
            next: 0,
            rest: Vec::with_capacity(PIECE),
        }
    }

    /// Adds plaintext, and appends each completed piece to `out` in encrypted form.
    pub(super) fn push(&mut self, mut bytes: &[u8], out: &mut Vec<u8>) {
        while self.rest.len() + bytes.len() >= PIECE {
            let (now, later) = bytes.split_at(PIECE - self.rest.len());
            self.rest.extend_from_slice(now);
            self.seal(out);
            bytes = later;
        }
        self.rest.extend_from_slice(bytes);
    }

    /// Pads and encrypts the last piece. Nothing may be added afterwards.
    pub(super) fn end(&mut self, out: &mut Vec<u8>) {
        self.rest.push(END);
        self.rest.resize(PIECE, 0);
        self.seal(out);
    }

    fn seal(&mut self, out: &mut Vec<u8>) {
        let start = out.len();
        out.extend_from_slice(&self.rest);
        let sealed =
            self.cipher.0.seal_in_place_separate_tag(nonce(self.next), Aad::empty(), &mut out[start..]);
        out.extend_from_slice(sealed.expect("a piece is far shorter than the longest message").as_ref());
        self.next += 1;
        self.rest.clear();
    }
}
