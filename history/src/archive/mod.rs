//! The seam to the object store that keeps the history: what its owner may ask of it.
//!
//! | module | idea |
//! | --- | --- |
//! | `store` | a folder, S3, Google Cloud Storage or Azure, by the crate `object_store` |
//! | `encrypted` | encrypted volumes, over any of these |
//! | `memory` | objects in memory, with faults: for tests and the simulator |
//! | `multipart` | uploads to a cloud that can be aborted after their process died |
//! | `probe` | whether a store keeps what the history relies on |
//!
//! What must hold: an object that was created is there for every later read and listing, whole, and creating it again is
//! refused. Objects are never changed.

mod encrypted;
mod error;
mod memory;
mod multipart;
mod probe;
mod store;

use std::future::Future;
use std::ops::Range;
use std::pin::Pin;
use std::rc::Rc;
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use sextant_redo::{ClusterId, VolumeId};

use crate::name::volume_folder;

pub use encrypted::{ArchiveKey, EncryptedArchive, change_key};
pub use error::ArchiveError;
pub use memory::{Fault, MemoryArchive, Operation};
pub use probe::probe;
pub use store::StoredArchive;

/// A future that stays on the thread that made it.
pub type LocalFuture<'a, T> = Pin<Box<dyn Future<Output = T> + 'a>>;
/// What the archive answers, some time.
pub type Answer<'a, T> = LocalFuture<'a, Result<T, ArchiveError>>;

/// An object in a folder.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ObjectInfo {
    /// The last part of its name.
    pub name: String,
    /// Its length.
    pub bytes: u64,
    /// When it was made, in seconds of Unix time by the store's clock.
    pub modified: u64,
}

/// What is in a folder.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Listing {
    /// Its objects, by name.
    pub objects: Vec<ObjectInfo>,
    /// The last parts of the names of the folders in it, sorted.
    pub folders: Vec<String>,
}

/// The seam. Names of objects are paths with `/` between their parts.
pub trait Archive {
    /// Makes a whole object; [`ArchiveError::Exists`] if there is one of this name.
    fn create<'a>(&'a self, object: &'a str, bytes: Bytes) -> Answer<'a, ()>;

    /// Begins an object that comes in parts. Only for names that nobody else can have, for it replaces what is there.
    fn upload<'a>(&'a self, object: &'a str) -> Answer<'a, Box<dyn Upload + 'a>>;

    /// Reads exactly these bytes of an object.
    fn read<'a>(&'a self, object: &'a str, range: Range<u64>) -> Answer<'a, Bytes>;

    /// Reads a whole object, which takes `bytes` as its folder lists it.
    fn whole<'a>(&'a self, object: &'a str, bytes: u64) -> Answer<'a, Bytes> {
        self.read(object, 0..bytes)
    }

    /// Lists a folder, but not those in it. One that does not exist is empty.
    fn list<'a>(&'a self, folder: &'a str) -> Answer<'a, Listing>;

    /// Deletes an object; it is no error if it is gone already.
    fn delete<'a>(&'a self, object: &'a str) -> Answer<'a, ()>;

    /// Discards the parts of unfinished uploads into a folder that were begun before a time (Unix time in seconds), and says how many
    /// uploads these were. A process that dies leaves them behind, and no listing shows them.
    fn discard_uploads<'a>(&'a self, _folder: &'a str, _before: u64) -> Answer<'a, usize> {
        Box::pin(std::future::ready(Ok(0)))
    }

    /// Has everything that is made of a volume from now on encrypted, by whoever makes it. An archive without keys refuses.
    fn protect(&self, (cluster, volume): (ClusterId, VolumeId)) -> Answer<'_, ()> {
        let folder = volume_folder(cluster, volume);
        Box::pin(std::future::ready(Err(ArchiveError::NoKey { folder })))
    }
}

/// An object that comes in parts, and exists once it is finished.
pub trait Upload {
    /// Adds a part. All but the last one have the same length, of [`PART`] bytes.
    fn part(&mut self, bytes: Bytes) -> Answer<'_, ()>;

    /// Makes the object of the parts.
    fn finish(&mut self) -> Answer<'_, ()>;

    /// Gives the parts up, which some stores would keep and bill.
    fn abandon(&mut self) -> Answer<'_, ()>;
}

/// The keys of this process.
static KEYS: OnceLock<Arc<[ArchiveKey]>> = OnceLock::new();

/// Has this process use these keys for encrypted volumes in archives: the first one protects new volumes, and each opens what it protects.
/// A process belongs to one cluster, so this is decided once for all of it; the first call counts.
pub fn use_keys(keys: Vec<ArchiveKey>) {
    let _ = KEYS.set(keys.into());
}

/// Opens an archive as [`StoredArchive::open`] does, with the settings of this process's environment and its keys.
pub fn open(address: &str) -> Result<EncryptedArchive, ArchiveError> {
    let stored = Rc::new(StoredArchive::from_environment(address)?);
    Ok(EncryptedArchive::new(stored, KEYS.get().cloned().unwrap_or_default()))
}

/// Makes an object whose name nobody else can have, as a run's. That it exists already means that an earlier try got
/// through: clients of object stores try again by themselves when an answer is lost.
pub async fn create_own(archive: &dyn Archive, object: &str, bytes: Bytes) -> Result<(), ArchiveError> {
    match archive.create(object, bytes).await {
        Err(ArchiveError::Exists { .. }) => Ok(()),
        answer => answer,
    }
}

/// Requests for small objects that one reader has under way at a time.
pub(crate) const CONCURRENT: usize = 32;

/// Bytes of each part of an upload but the last.
pub const PART: usize = 8 * 1024 * 1024;
