//! The key that encrypts a volume's archive objects. It is random, and is stored in the volume's folder, wrapped by the operator's
//! key (RFC 3394). Rotating the operator's key rewrites only that one small object.

use std::rc::Rc;

use aws_lc_rs::key_wrap::{AES_256, AesKek, KeyWrap};
use zeroize::Zeroizing;

use super::Volume;
use crate::archive::{Archive, ArchiveError};
use crate::list::{DocumentError, NewestVersion, WrappedKey, publish, read_newest};
use crate::name::{ObjectName, volume_folder};

const BYTES: usize = 32;
/// The size of a wrapped key. Wrapping adds an 8-byte integrity check, which detects a wrong operator key.
const WRAPPED: usize = BYTES + 8;

/// An operator's key-encryption key, which wraps the volume keys in an archive.
pub struct ArchiveKey(Zeroizing<[u8; BYTES]>);

impl std::fmt::Debug for ArchiveKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("ArchiveKey")
    }
}

impl ArchiveKey {
    #[must_use]
    pub fn new(bytes: &[u8; BYTES]) -> ArchiveKey {
        ArchiveKey(Zeroizing::new(*bytes))
    }

    fn wrap(&self, key: &VolumeKey) -> WrappedKey {
        let mut wrapped = [0; WRAPPED];
        let done =
            AesKek::new(&AES_256, &self.0[..]).and_then(|kek| kek.wrap(&key.0[..], &mut wrapped).map(drop));
        done.expect("32 bytes can be wrapped");
        WrappedKey::new(hex::encode(wrapped))
    }

    /// Unwraps a volume key. Returns `None` if it was wrapped by a different operator key.
    fn unwrap(&self, wrapped: &[u8; WRAPPED]) -> Option<VolumeKey> {
        let mut key = Zeroizing::new([0; BYTES]);
        let done =
            AesKek::new(&AES_256, &self.0[..]).and_then(|kek| kek.unwrap(wrapped, &mut *key).map(drop));
        done.ok().map(|()| VolumeKey(Rc::new(key)))
    }
}

/// The unwrapped key that encrypts one volume's archive objects.
#[derive(Clone)]
pub(super) struct VolumeKey(Rc<Zeroizing<[u8; BYTES]>>);

impl VolumeKey {
    pub(super) fn bytes(&self) -> &[u8] {
        &self.0[..]
    }

    /// Reads the volume's key and unwraps it with one of `keys`. Returns `None` if the volume is not encrypted.
    pub(super) async fn find(
        archive: &dyn Archive,
        volume: Volume,
        keys: &[ArchiveKey],
    ) -> Result<Option<VolumeKey>, ArchiveError> {
        let found = newest_key(archive, volume).await?;
        found.map(|found| open(&found.document, volume, keys)).transpose()
    }

    /// Generates and stores a key for a volume that has none.
    pub(super) async fn make(
        archive: &dyn Archive,
        volume: Volume,
        keys: &[ArchiveKey],
    ) -> Result<VolumeKey, ArchiveError> {
        let Some(first) = keys.first() else {
            return Err(ArchiveError::NoKey { folder: volume_folder(volume.0, volume.1) });
        };
        let mut bytes = Zeroizing::new([0; BYTES]);
        aws_lc_rs::rand::fill(&mut *bytes).expect("the system random number generator failed");
        let key = VolumeKey(Rc::new(bytes));
        if publish(archive, &volume, 1, &first.wrap(&key)).await.map_err(DocumentError::into_archive_error)? {
            return Ok(key);
        }
        // Another node stored a key first, so use that key.
        let found = VolumeKey::find(archive, volume, keys).await?;
        found.ok_or_else(|| ArchiveError::KeyGone { folder: volume_folder(volume.0, volume.1) })
    }
}

async fn newest_key(
    archive: &dyn Archive,
    volume: Volume,
) -> Result<Option<NewestVersion<WrappedKey>>, ArchiveError> {
    let found = match read_newest::<WrappedKey>(archive, &volume).await {
        // The key was rotated after the folder was listed, so list it again.
        Err(DocumentError::Archive(ArchiveError::Missing { .. })) => {
            read_newest::<WrappedKey>(archive, &volume).await
        }
        found => found,
    };
    found.map_err(DocumentError::into_archive_error)
}

fn open(wrapped: &WrappedKey, volume: Volume, keys: &[ArchiveKey]) -> Result<VolumeKey, ArchiveError> {
    let folder = volume_folder(volume.0, volume.1);
    let mut bytes = [0; WRAPPED];
    if let Err(error) = hex::decode_to_slice(&wrapped.key, &mut bytes) {
        return Err(ArchiveError::Damaged { object: folder, why: format!("its key is malformed: {error}") });
    }
    match keys.iter().find_map(|key| key.unwrap(&bytes)) {
        Some(key) => Ok(key),
        None if keys.is_empty() => Err(ArchiveError::NoKey { folder }),
        None => Err(ArchiveError::WrongKey { folder }),
    }
}

/// Rotates the operator's key: unwraps the volume's key with one of `old` and rewraps it with `new`. `archive` must be the
/// underlying store, without the encryption layer. Returns false if the volume is not encrypted.
pub async fn rotate_key(
    archive: &dyn Archive,
    volume: Volume,
    old: &[ArchiveKey],
    new: &ArchiveKey,
) -> Result<bool, ArchiveError> {
    loop {
        let Some(NewestVersion { number, document }) = newest_key(archive, volume).await? else {
            return Ok(false);
        };
        let wrapped = new.wrap(&open(&document, volume, old)?);
        if publish(archive, &volume, number + 1, &wrapped).await.map_err(DocumentError::into_archive_error)? {
            let folder = volume_folder(volume.0, volume.1);
            archive.delete(&format!("{folder}/{}", ObjectName::Key { number })).await?;
            return Ok(true);
        }
    }
}
