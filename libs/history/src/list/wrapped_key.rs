//! The stored form of an encrypted volume's key.

use serde::{Deserialize, Serialize};

use super::document::{self, DocumentFault};

/// The format version of [`WrappedKey`] that this build writes, and the only one that it reads.
const KEY_FORMAT: u32 = 1;
const CIPHER: &str = "AES-256-GCM";

/// A 32-byte volume key, wrapped by the operator's key with AES-256 Key Wrap (RFC 3394).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct WrappedKey {
    /// The format version, [`KEY_FORMAT`].
    pub format: u32,
    /// The name of the cipher that encrypts the volume's objects.
    pub cipher: String,
    /// The wrapped key in hexadecimal.
    pub key: String,
}

impl WrappedKey {
    pub(crate) fn new(key: String) -> WrappedKey {
        WrappedKey { format: KEY_FORMAT, cipher: CIPHER.to_owned(), key }
    }

    pub(super) fn encode(&self) -> Result<Vec<u8>, DocumentFault> {
        document::encode(self)
    }

    pub(super) fn decode(bytes: &[u8]) -> Result<WrappedKey, DocumentFault> {
        let key: WrappedKey = document::decode(bytes, KEY_FORMAT)?;
        match key.cipher == CIPHER {
            true => Ok(key),
            false => {
                let why =
                    format!("objects are encrypted with {}, which this build does not support", key.cipher);
                Err(DocumentFault::Wrong { why })
            }
        }
    }
}
