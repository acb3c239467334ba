//! The interface to the object store that holds the archive.
//!
//! | module | contents |
//! | --- | --- |
//! | `store` | a folder, S3, Google Cloud Storage or Azure, through the `object_store` crate |
//! | `cloud`, `s3_settings` | the configuration of the cloud stores |
//! | `encrypted` | an encryption layer over any other archive |
//! | `memory` | an in-memory archive with fault injection, for tests and the simulator |
//! | `multipart` | cloud uploads that can be aborted after their process has died |
//! | `probe` | a check that a store provides the guarantees below |
//!
//! Invariants: once an object is created, every later read and listing sees all of it, and creating it again fails. Objects are
//! never modified.

#[cfg(feature = "clouds")]
mod cloud;
mod encrypted;
mod error;
mod memory;
mod multipart;
mod probe;
#[cfg(any(test, feature = "clouds"))]
mod s3_settings;
mod store;

use std::future::Future;
use std::ops::Range;
use std::pin::Pin;
use std::rc::Rc;
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use sextant_redo::{ClusterId, VolumeId};

use crate::name::volume_folder;

pub use encrypted::{ArchiveKey, EncryptedArchive, rotate_key};
pub use error::ArchiveError;
pub use memory::{Fault, MemoryArchive, Operation};
pub use probe::probe;
pub use store::StoredArchive;

/// A boxed future that is not `Send`.
pub type LocalFuture<'a, T> = Pin<Box<dyn Future<Output = T> + 'a>>;
/// The future that an archive operation returns.
pub type ArchiveFuture<'a, T> = LocalFuture<'a, Result<T, ArchiveError>>;

/// The metadata of one object in a folder listing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ObjectInfo {
    /// The last component of the object's name.
    pub name: String,
    /// The object's size.
    pub bytes: u64,
    /// The creation time, as Unix time in seconds by the store's clock.
    pub modified: u64,
}

/// The contents of an archive folder.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Listing {
    /// The objects in the folder, sorted by name.
    pub objects: Vec<ObjectInfo>,
    /// The names of the subfolders (last component only), sorted.
    pub folders: Vec<String>,
}

/// An object store that holds archived data. Object names are `/`-separated paths.
pub trait Archive {
    /// Creates an object in one request. Fails with [`ArchiveError::Exists`] if the name is taken.
    fn create<'a>(&'a self, object: &'a str, bytes: Bytes) -> ArchiveFuture<'a, ()>;

    /// Starts a multipart upload. It overwrites any existing object, so use it only for names that no other writer can choose.
    fn upload<'a>(&'a self, object: &'a str) -> ArchiveFuture<'a, Box<dyn Upload + 'a>>;

    /// Reads exactly the given byte range of an object.
    fn read<'a>(&'a self, object: &'a str, range: Range<u64>) -> ArchiveFuture<'a, Bytes>;

    /// Reads a whole object. `bytes` is the object's size in the folder listing.
    fn whole<'a>(&'a self, object: &'a str, bytes: u64) -> ArchiveFuture<'a, Bytes> {
        self.read(object, 0..bytes)
    }

    /// Lists a folder, non-recursively. A folder that does not exist is reported as empty.
    fn list<'a>(&'a self, folder: &'a str) -> ArchiveFuture<'a, Listing>;

    /// Deletes an object. Deleting a missing object is not an error.
    fn delete<'a>(&'a self, object: &'a str) -> ArchiveFuture<'a, ()>;

    /// Discards unfinished uploads into a folder that started before the given time (Unix time in seconds), and returns their
    /// number. A process that dies leaves such uploads behind, and listings do not show them.
    fn discard_uploads<'a>(&'a self, _folder: &'a str, _before: u64) -> ArchiveFuture<'a, usize> {
        Box::pin(std::future::ready(Ok(0)))
    }

    /// Removes an empty folder from a store that has real directories, where it would still be listed.
    fn remove_empty_folder(&self, _folder: &str) {}

    /// Whether the last write has shown that the store keeps the data of deleted objects, as a bucket with versioning does.
    fn keeps_deleted_objects(&self) -> bool {
        false
    }

    /// Turns on encryption for all objects that any process writes for the volume from now on. Fails if this archive has no keys.
    fn protect(&self, (cluster, volume): (ClusterId, VolumeId)) -> ArchiveFuture<'_, ()> {
        let folder = volume_folder(cluster, volume);
        Box::pin(std::future::ready(Err(ArchiveError::NoKey { folder })))
    }
}

/// A multipart upload. The object exists only after the upload is finished.
pub trait Upload {
    /// Adds a part. Every part except the last must be [`UPLOAD_PART_BYTES`] bytes long.
    fn part(&mut self, bytes: Bytes) -> ArchiveFuture<'_, ()>;

    /// Completes the upload, which creates the object.
    fn finish(&mut self) -> ArchiveFuture<'_, ()>;

    /// Aborts the upload and discards its parts, which some stores would otherwise retain and charge for.
    fn abandon(&mut self) -> ArchiveFuture<'_, ()>;
}

/// The archive keys of this process.
static KEYS: OnceLock<Arc<[ArchiveKey]>> = OnceLock::new();

/// Sets the archive keys for this process. The first key wraps the keys of new volumes; every key is tried for unwrapping. A
/// process belongs to one cluster, so the keys are global, and only the first call has an effect.
pub fn set_keys(keys: Vec<ArchiveKey>) {
    let _ = KEYS.set(keys.into());
}

/// Opens an archive as [`StoredArchive::open`] does, using this process's environment variables and archive keys.
pub fn open(address: &str) -> Result<EncryptedArchive, ArchiveError> {
    let stored = Rc::new(StoredArchive::from_environment(address)?);
    Ok(EncryptedArchive::new(stored, KEYS.get().cloned().unwrap_or_default()))
}

/// Deletes a folder with its contents, but at most `budget` objects. Returns whether nothing is left.
pub async fn remove_folder(
    archive: &dyn Archive,
    folder: &str,
    budget: &mut usize,
) -> Result<bool, ArchiveError> {
    let listing = archive.list(folder).await?;
    for inner in listing.folders {
        if !Box::pin(remove_folder(archive, &format!("{folder}/{inner}"), budget)).await? {
            return Ok(false);
        }
    }
    for object in listing.objects {
        let Some(left) = budget.checked_sub(1) else { return Ok(false) };
        *budget = left;
        archive.delete(&format!("{folder}/{}", object.name)).await?;
    }
    archive.remove_empty_folder(folder);
    Ok(true)
}

/// Creates an object whose name no other writer can choose, such as a run. "Already exists" counts as success: it means that an
/// earlier attempt succeeded, because object store clients retry automatically when a response is lost.
pub async fn create_uniquely_named(
    archive: &dyn Archive,
    object: &str,
    bytes: Bytes,
) -> Result<(), ArchiveError> {
    match archive.create(object, bytes).await {
        Err(ArchiveError::Exists { .. }) => Ok(()),
        answer => answer,
    }
}

/// The maximum number of concurrent requests for small objects per reader.
pub(crate) const MAX_CONCURRENT_REQUESTS: usize = 32;

/// The size in bytes of every part of a multipart upload except the last.
pub const UPLOAD_PART_BYTES: usize = 8 * 1024 * 1024;

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `ArchiveFuture`")]
pub use self::ArchiveFuture as Answer;
#[deprecated(since = "0.3.0", note = "renamed to `UPLOAD_PART_BYTES`")]
pub use self::UPLOAD_PART_BYTES as PART;
#[deprecated(since = "0.3.0", note = "renamed to `create_uniquely_named`")]
pub use self::create_uniquely_named as create_own;
#[deprecated(since = "0.3.0", note = "renamed to `probe`")]
pub use self::probe as ask;
#[deprecated(since = "0.3.0", note = "renamed to `rotate_key`")]
pub use self::rotate_key as change_key;
#[deprecated(since = "0.3.0", note = "renamed to `set_keys`")]
pub use self::set_keys as use_keys;
