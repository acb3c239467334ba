//! Encryption at rest.
//!
//! | module | purpose |
//! | --- | --- |
//! | [`master`] | the operator's key, from a file or a command; never stored with the data |
//! | [`data_key`] | a folder's random keys, wrapped by the master key in `encryption.json` |
//! | [`blocks`] | length-preserving AES-256-XTS for 4 KiB blocks that are written in place |
//! | [`sealed`] | AES-256-GCM for data that is written once and whole |
//!
//! All cryptography comes from AWS-LC, which also provides TLS. Invariants: key memory is zeroed when it is freed, and keys never
//! appear in logs or messages.

pub mod blocks;
pub mod data_key;
pub mod master;
pub mod sealed;

pub use blocks::{BlockCipher, FileTweak};
pub use data_key::{DataKey, KEY_FILE};
pub use master::{KeySource, MasterKey};
pub use sealed::Sealer;

use std::io;
use std::path::{Path, PathBuf};

/// The reason why a folder's keys could not be obtained. The folder is unchanged.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum KeyError {
    /// The file with the master key cannot be read.
    #[error(
        "cannot read the encryption key in {path}: {source}. Data that it protects stays unreadable until the key is restored"
    )]
    File { path: PathBuf, source: io::Error },
    /// The master key command failed.
    #[error(
        "the command for the encryption key {what}. Its output is not shown, because it may contain the key: run it by hand to see what \
         is wrong. Data that the key protects stays unreadable until then"
    )]
    Command {
        /// A description of the failure.
        what: String,
    },
    /// The source's content is not a valid key.
    #[error(
        "{origin} holds no key: it must be 32 bytes, written as 64 hexadecimal digits or in base64 (openssl rand -hex 32 makes one)"
    )]
    Malformed {
        /// A description of the key source.
        origin: String,
    },
    /// The master key is not the one that protects the folder.
    #[error(
        "the encryption key given is not the one that protects the data in {dir}. The data is intact, but only the right key makes it \
         readable: configure that key. If it is lost for good, give this process an empty folder; the other copies have the data"
    )]
    Wrong { dir: PathBuf },
    /// The folder is encrypted, but no key was configured.
    #[error(
        "the data in {dir} is encrypted, and no key was given. The data is intact: specify its key with encryption_key_file or \
         encryption_key_command"
    )]
    Missing { dir: PathBuf },
    /// A key was configured, but the folder holds unencrypted data.
    #[error(
        "an encryption key was given, but the data in {dir} was written without one, and was not changed. A folder can be encrypted only \
         when it is created: start with no key, or give this process an empty folder, which is filled from the other copies"
    )]
    Plain { dir: PathBuf },
    /// The file with the wrapped keys is unusable.
    #[error(
        "{path} is damaged: {what}. The data in its folder cannot be read without this file: restore it from a backup"
    )]
    Damaged {
        path: PathBuf,
        /// A description of the damage.
        what: String,
    },
    #[error("cannot use {path}: {source}")]
    Io { path: PathBuf, source: io::Error },
}

/// Returns a data folder's keys, or `None` if it is unencrypted. Generates keys if the folder has no data yet (`is_new`) and a
/// master key is configured. Fails if the folder does not match the configuration.
pub async fn open_folder(
    dir: &Path,
    source: Option<&KeySource>,
    is_new: bool,
) -> Result<Option<DataKey>, KeyError> {
    let Some(source) = source else {
        return match DataKey::exists_in(dir) {
            true => Err(KeyError::Missing { dir: dir.to_owned() }),
            false => Ok(None),
        };
    };
    if !is_new && !DataKey::exists_in(dir) {
        return Err(KeyError::Plain { dir: dir.to_owned() });
    }
    let master = source.read().await?;
    match DataKey::exists_in(dir) {
        true => DataKey::load(dir, &master).map(Some),
        false => {
            let key = DataKey::random();
            key.save(dir, &master)?;
            Ok(Some(key))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key_file(dir: &Path, name: &str, digit: char) -> KeySource {
        let path = dir.join(name);
        std::fs::write(&path, digit.to_string().repeat(64)).expect("written");
        KeySource::File(path)
    }

    #[tokio::test]
    async fn a_folder_is_encrypted_from_its_beginning_or_not_at_all() {
        let root = tempfile::tempdir().expect("a folder");
        let (key, other) = (key_file(root.path(), "key", '1'), key_file(root.path(), "other", '2'));
        let folder = |name: &str| {
            let dir = root.path().join(name);
            std::fs::create_dir(&dir).expect("made");
            dir
        };
        let hidden = folder("hidden");
        let made = open_folder(&hidden, Some(&key), true).await.expect("new").expect("encrypted");
        let again = open_folder(&hidden, Some(&key), false).await.expect("opens").expect("encrypted");
        assert!(made.is_same(&again));
        let wrong = open_folder(&hidden, Some(&other), false).await.expect_err("another key");
        assert!(matches!(wrong, KeyError::Wrong { .. }), "{wrong}");
        // Even a folder without data is not reinitialized under another key.
        assert!(matches!(open_folder(&hidden, Some(&other), true).await, Err(KeyError::Wrong { .. })));
        assert!(matches!(open_folder(&hidden, None, false).await, Err(KeyError::Missing { .. })));
        let plain = folder("plain");
        assert!(open_folder(&plain, None, true).await.expect("new").is_none());
        assert!(matches!(open_folder(&plain, Some(&key), false).await, Err(KeyError::Plain { .. })));
        assert_eq!(std::fs::read_dir(&plain).expect("there").count(), 0, "left alone");
    }

    #[tokio::test]
    async fn the_master_key_is_changed_by_one_small_file() {
        let root = tempfile::tempdir().expect("a folder");
        let (old, new) = (key_file(root.path(), "old", '1'), key_file(root.path(), "new", '2'));
        let dir = root.path().join("data");
        std::fs::create_dir(&dir).expect("made");
        let key = open_folder(&dir, Some(&old), true).await.expect("new").expect("encrypted");
        let read = async |source: &KeySource| source.read().await.expect("a key");
        DataKey::load(&dir, &read(&old).await)
            .expect("its key")
            .save(&dir, &read(&new).await)
            .expect("saved");
        assert!(matches!(open_folder(&dir, Some(&old), false).await, Err(KeyError::Wrong { .. })));
        let now = open_folder(&dir, Some(&new), false).await.expect("opens").expect("encrypted");
        assert!(now.is_same(&key), "the data is not written anew");
    }
}
