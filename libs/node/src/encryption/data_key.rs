//! The data encryption keys: one random set per data folder, stored there wrapped by the master key (RFC 3394). Rotating the
//! master key rewrites only this small file.
//!
//! `docs/formats/encryption.md` describes `encryption.json`.

use std::io;
use std::path::Path;

use aws_lc_rs::key_wrap::{AES_256, AesKek, KeyWrap};
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use super::{BlockCipher, KeyError, MasterKey, Sealer};
use crate::identity::write_atomically;

/// Name of the file with the wrapped keys.
pub const KEY_FILE: &str = "encryption.json";
/// The size of the two AES-256-XTS keys, in bytes.
const BLOCKS: usize = 64;
/// The size of all keys: the XTS keys followed by the AES-256-GCM key.
const BYTES: usize = BLOCKS + 32;
/// The size of the wrapped keys. The 8 extra bytes are an integrity check that detects a wrong master key.
const WRAPPED: usize = BYTES + 8;
const VERSION: u32 = 1;
const CIPHER: &str = "AES-256-XTS";

/// The encryption keys of one data folder.
pub struct DataKey(Zeroizing<[u8; BYTES]>);

impl std::fmt::Debug for DataKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("DataKey")
    }
}

#[derive(Serialize, Deserialize)]
struct Stored {
    version: u32,
    cipher: String,
    /// The wrapped keys in hexadecimal digits.
    key: String,
}

impl DataKey {
    /// Generates new random keys.
    #[must_use]
    pub fn random() -> DataKey {
        let mut bytes = Zeroizing::new([0; BYTES]);
        aws_lc_rs::rand::fill(&mut *bytes).expect("the system random number generator failed");
        DataKey(bytes)
    }

    /// Whether the folder has a key file, and so is encrypted.
    #[must_use]
    pub fn exists_in(dir: &Path) -> bool {
        dir.join(KEY_FILE).exists()
    }

    /// Reads a folder's keys.
    pub fn load(dir: &Path, master: &MasterKey) -> Result<DataKey, KeyError> {
        let path = dir.join(KEY_FILE);
        let stored = std::fs::read(&path).map_err(|source| KeyError::Io { path: path.clone(), source })?;
        let damaged = |what: String| KeyError::Damaged { path: path.clone(), what };
        let stored: Stored = serde_json::from_slice(&stored).map_err(|error| damaged(error.to_string()))?;
        if stored.version != VERSION || stored.cipher != CIPHER {
            let what = format!(
                "key file version {} with cipher {} is not supported by this build",
                stored.version, stored.cipher
            );
            return Err(damaged(what));
        }
        let mut wrapped = [0; WRAPPED];
        hex::decode_to_slice(&stored.key, &mut wrapped).map_err(|error| damaged(error.to_string()))?;
        let mut bytes = Zeroizing::new([0; BYTES]);
        let opened =
            AesKek::new(&AES_256, master.bytes()).and_then(|kek| kek.unwrap(&wrapped, &mut *bytes).map(drop));
        opened.map_err(|_| KeyError::Wrong { dir: dir.to_owned() })?;
        Ok(DataKey(bytes))
    }

    /// Durably writes the keys into a folder, wrapped by `master`, replacing any existing key file.
    pub fn save(&self, dir: &Path, master: &MasterKey) -> Result<(), KeyError> {
        let path = dir.join(KEY_FILE);
        let io = |source| KeyError::Io { path: path.clone(), source };
        let mut wrapped = [0; WRAPPED];
        let done =
            AesKek::new(&AES_256, master.bytes()).and_then(|kek| kek.wrap(&*self.0, &mut wrapped).map(drop));
        done.map_err(|_| io(io::Error::other("cannot encrypt the data keys")))?;
        let stored = Stored { version: VERSION, cipher: CIPHER.to_owned(), key: hex::encode(wrapped) };
        serde_json::to_vec_pretty(&stored)
            .map_err(io::Error::from)
            .and_then(|bytes| write_atomically(&path, &bytes))
            .map_err(io)
    }

    /// Returns the cipher for blocks that are written in place.
    pub fn block_cipher(&self) -> io::Result<BlockCipher> {
        let keys = self.0.first_chunk::<BLOCKS>();
        BlockCipher::new(keys.ok_or(io::ErrorKind::InvalidInput)?)
    }

    /// Returns the cipher for files that are written whole.
    pub fn sealer(&self) -> io::Result<Sealer> {
        Sealer::new(&self.0[BLOCKS..])
    }

    /// Whether the keys equal `other`, compared in constant time.
    #[must_use]
    pub fn is_same(&self, other: &DataKey) -> bool {
        aws_lc_rs::constant_time::verify_slices_are_equal(&*self.0, &*other.0).is_ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::encryption::KeySource;

    #[tokio::test]
    async fn a_damaged_file_of_keys_is_told_from_a_wrong_key() {
        let root = tempfile::tempdir().expect("a folder");
        let path = root.path().join("master");
        std::fs::write(&path, "7".repeat(64)).expect("written");
        let master = KeySource::File(path).read().await.expect("a key");
        let key = DataKey::random();
        key.save(root.path(), &master).expect("saved");
        assert!(DataKey::load(root.path(), &master).expect("loaded").is_same(&key));
        let file = root.path().join(KEY_FILE);
        let good = std::fs::read_to_string(&file).expect("there");
        for bad in
            ["", "{}", &good.replace("XTS", "ABC"), &good.replace(": 1", ": 2"), &good[..good.len() / 2]]
        {
            std::fs::write(&file, bad).expect("written");
            let error = DataKey::load(root.path(), &master).map(|_| ()).expect_err("damaged");
            assert!(matches!(error, KeyError::Damaged { .. }), "{error}");
        }
    }
}
