//! Archive encryption, as a layer over any other archive. The formats above this layer are unaffected.
//!
//! | module | contents |
//! | --- | --- |
//! | `volume_key` | the random per-volume key, stored in the volume's folder and wrapped by the operator's key |
//! | `cipher` | the object format: pieces that can be decrypted independently |
//! | `upload` | multipart uploads |
//!
//! A volume is encrypted if its folder contains a key. Invariants:
//!
//! - Once a volume is known to have a key, none of its objects is written unencrypted. Older unencrypted objects stay readable.
//! - Keys are held in memory that is zeroed when freed, and never appear in messages.
//! - Random numbers are used only as keys and salts, never for control flow, so simulations stay
//!   deterministic.

mod cipher;
mod upload;
mod volume_key;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ops::Range;
use std::rc::Rc;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::join;
use sextant_redo::{ClusterId, VolumeId};

use super::{Archive, ArchiveError, ArchiveFuture, Listing, Upload};
use crate::name::{volume_folder, volume_of};
use cipher::{HEADER, ObjectCipher, ObjectEncryptor, piece_ranges};
use upload::EncryptedUpload;
use volume_key::VolumeKey;
pub use volume_key::{ArchiveKey, rotate_key};

/// The maximum number of objects whose cipher is cached.
const OBJECTS_MAX: usize = 8192;

type Volume = (ClusterId, VolumeId);

/// An [`Archive`] that encrypts objects before storing them in another archive, and decrypts them when they are read.
pub struct EncryptedArchive {
    inner: Rc<dyn Archive>,
    keys: Arc<[ArchiveKey]>,
    /// Cached volume keys; `None` for an unencrypted volume.
    volumes: RefCell<BTreeMap<Volume, Option<VolumeKey>>>,
    /// Cached ciphers for range reads of encrypted volumes; `None` for an unencrypted object that predates the volume's key.
    objects: RefCell<BTreeMap<String, Option<Rc<ObjectCipher>>>>,
}

impl std::fmt::Debug for EncryptedArchive {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("EncryptedArchive")
    }
}

impl EncryptedArchive {
    /// Wraps `inner`, using the operator's keys. The first key wraps the keys of new volumes; every key is tried for unwrapping.
    /// With no keys, only unencrypted volumes can be read and written.
    #[must_use]
    pub fn new(inner: Rc<dyn Archive>, keys: Arc<[ArchiveKey]>) -> EncryptedArchive {
        EncryptedArchive { inner, keys, volumes: RefCell::default(), objects: RefCell::default() }
    }

    /// Whether a volume is encrypted in this archive.
    pub async fn is_encrypted(&self, volume: Volume) -> Result<bool, ArchiveError> {
        Ok(self.look_up(volume).await?.is_some())
    }

    async fn look_up(&self, volume: Volume) -> Result<Option<VolumeKey>, ArchiveError> {
        let key = VolumeKey::find(&*self.inner, volume, &self.keys).await?;
        // A lookup that began before the key was made must not make later writes forget it.
        let mut volumes = self.volumes.borrow_mut();
        let known = volumes.entry(volume).or_default();
        if key.is_some() {
            known.clone_from(&key);
        }
        Ok(key)
    }

    /// Returns the key of the volume that `object` belongs to, or `None` if the volume has no key.
    async fn key_of(&self, object: &str) -> Result<Option<VolumeKey>, ArchiveError> {
        let Some(volume) = volume_of(object).filter(|_| !self.keys.is_empty()) else { return Ok(None) };
        let known = self.volumes.borrow().get(&volume).cloned();
        match known {
            Some(key) => Ok(key),
            None => self.look_up(volume).await,
        }
    }

    async fn read_part(&self, object: &str, range: Range<u64>) -> Result<Bytes, ArchiveError> {
        let Some(key) = self.key_of(object).await? else { return self.inner.read(object, range).await };
        let (pieces, stored) = piece_ranges(&range);
        let known = self.objects.borrow().get(object).cloned();
        let (cipher, read) = match known {
            Some(None) => (None, None),
            Some(cipher) => (cipher, Some(self.inner.read(object, stored).await)),
            None => {
                // Read the header and the pieces concurrently, because each request to a cloud object store is slow.
                let header = self.inner.read(object, 0..HEADER as u64);
                let (header, read) = join(header, self.inner.read(object, stored)).await;
                (self.note(object, ObjectCipher::from_header(&header?, &key, object)), Some(read))
            }
        };
        let (Some(cipher), Some(read)) = (cipher, read) else { return self.inner.read(object, range).await };
        let plain = cipher.open(pieces.start, &read?).ok_or_else(|| damaged(object))?;
        let start = (range.start - pieces.start * cipher::PIECE as u64) as usize;
        let end = start + (range.end - range.start) as usize;
        if end > plain.len() {
            return Err(ArchiveError::Short { object: object.to_owned(), end: range.end });
        }
        Ok(Bytes::from(plain).slice(start..end))
    }

    fn note(&self, object: &str, cipher: Option<ObjectCipher>) -> Option<Rc<ObjectCipher>> {
        let (cipher, mut objects) = (cipher.map(Rc::new), self.objects.borrow_mut());
        if objects.len() >= OBJECTS_MAX {
            objects.clear();
        }
        objects.insert(object.to_owned(), cipher.clone());
        cipher
    }

    async fn read_whole(&self, object: &str, bytes: u64) -> Result<Bytes, ArchiveError> {
        let stored = self.inner.read(object, 0..bytes).await?;
        let Some(volume) = volume_of(object).filter(|_| cipher::is_encrypted(&stored)) else {
            return Ok(stored);
        };
        let key = match self.key_of(object).await? {
            // The cache says that the volume has no key, but it may have been given one since. Look it up
            // again.
            None => self.look_up(volume).await?,
            key => key,
        };
        let key = key.ok_or_else(|| ArchiveError::KeyGone { folder: volume_folder(volume.0, volume.1) })?;
        let plain = ObjectCipher::from_header(&stored, &key, object)
            .and_then(|cipher| cipher.decrypt_object(&stored));
        plain.map(Bytes::from).ok_or_else(|| damaged(object))
    }

    async fn make(&self, object: &str, bytes: Bytes) -> Result<(), ArchiveError> {
        // Empty objects are not encrypted, since they have no contents to protect.
        let key = if bytes.is_empty() { None } else { self.key_of(object).await? };
        let Some(key) = key else { return self.inner.create(object, bytes).await };
        let mut stored = Vec::with_capacity(cipher::stored_bytes(bytes.len()));
        let mut sealing = ObjectEncryptor::begin(&key, object, &mut stored);
        sealing.push(&bytes, &mut stored);
        sealing.end(&mut stored);
        self.inner.create(object, Bytes::from(stored)).await
    }

    async fn begin_upload<'a>(&'a self, object: &'a str) -> Result<Box<dyn Upload + 'a>, ArchiveError> {
        let (key, upload) = (self.key_of(object).await?, self.inner.upload(object).await?);
        Ok(match key {
            Some(key) => Box::new(EncryptedUpload::new(upload, &key, object)),
            None => upload,
        })
    }

    async fn begin(&self, volume: Volume) -> Result<(), ArchiveError> {
        let is_known = self.volumes.borrow().get(&volume).is_some_and(Option::is_some);
        if !is_known && self.look_up(volume).await?.is_none() {
            let key = VolumeKey::make(&*self.inner, volume, &self.keys).await?;
            self.volumes.borrow_mut().insert(volume, Some(key));
        }
        Ok(())
    }
}

fn damaged(object: &str) -> ArchiveError {
    let why = "decryption failed: the object was modified or renamed".to_owned();
    ArchiveError::Damaged { object: object.to_owned(), why }
}

impl Archive for EncryptedArchive {
    fn create<'a>(&'a self, object: &'a str, bytes: Bytes) -> ArchiveFuture<'a, ()> {
        Box::pin(self.make(object, bytes))
    }

    fn upload<'a>(&'a self, object: &'a str) -> ArchiveFuture<'a, Box<dyn Upload + 'a>> {
        Box::pin(self.begin_upload(object))
    }

    fn read<'a>(&'a self, object: &'a str, range: Range<u64>) -> ArchiveFuture<'a, Bytes> {
        Box::pin(self.read_part(object, range))
    }

    fn whole<'a>(&'a self, object: &'a str, bytes: u64) -> ArchiveFuture<'a, Bytes> {
        Box::pin(self.read_whole(object, bytes))
    }

    fn list<'a>(&'a self, folder: &'a str) -> ArchiveFuture<'a, Listing> {
        self.inner.list(folder)
    }

    fn delete<'a>(&'a self, object: &'a str) -> ArchiveFuture<'a, ()> {
        self.inner.delete(object)
    }

    fn remove_empty_folder(&self, folder: &str) {
        self.inner.remove_empty_folder(folder);
    }

    fn discard_uploads<'a>(&'a self, folder: &'a str, before: u64) -> ArchiveFuture<'a, usize> {
        self.inner.discard_uploads(folder, before)
    }

    fn keeps_deleted_objects(&self) -> bool {
        self.inner.keeps_deleted_objects()
    }

    fn protect(&self, volume: Volume) -> ArchiveFuture<'_, ()> {
        Box::pin(self.begin(volume))
    }
}

#[cfg(test)]
mod tests;
