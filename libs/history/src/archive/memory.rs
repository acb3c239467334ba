//! An in-memory archive with fault injection, for tests and the simulator. It is deterministic: the caller controls the faults and
//! the clock.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::ops::Range;

use bytes::Bytes;

use super::{Archive, ArchiveError, ArchiveFuture, Listing, LocalFuture, ObjectInfo, Upload};

/// An archive operation, with the name of the object or folder that it targets.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Operation<'a> {
    /// Creates an object, either directly or by finishing an upload.
    Create(&'a str),
    /// Reads a byte range of an object.
    Read(&'a str),
    /// Lists a folder.
    List(&'a str),
    /// Deletes an object.
    Delete(&'a str),
}

/// A fault to inject into an archive operation.
pub enum Fault {
    /// The archive is unreachable or full: the operation fails and has no effect.
    Away,
    /// The operation takes effect, but the response is lost.
    LostAnswer,
    /// The operation is delayed until this future completes.
    Slow(LocalFuture<'static, ()>),
    /// A create-if-absent request overwrites an existing object.
    IgnoredCondition,
}

type Faults = Box<dyn FnMut(&Operation<'_>) -> Option<Fault>>;

struct Object {
    bytes: Bytes,
    modified: u64,
}

/// An in-memory [`Archive`] with fault injection.
pub struct MemoryArchive {
    objects: RefCell<BTreeMap<String, Object>>,
    faults: RefCell<Faults>,
    now: Cell<u64>,
}

impl std::fmt::Debug for MemoryArchive {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "MemoryArchive({} objects)", self.objects.borrow().len())
    }
}

impl Default for MemoryArchive {
    fn default() -> Self {
        MemoryArchive::new()
    }
}

impl MemoryArchive {
    /// Creates an empty archive that injects no faults.
    #[must_use]
    pub fn new() -> MemoryArchive {
        let (objects, faults): (_, Faults) = (RefCell::default(), Box::new(|_| None));
        MemoryArchive { objects, faults: RefCell::new(faults), now: Cell::new(0) }
    }

    /// Sets the callback that chooses the fault, if any, for each later operation.
    pub fn set_faults(&self, faults: impl FnMut(&Operation<'_>) -> Option<Fault> + 'static) {
        *self.faults.borrow_mut() = Box::new(faults);
    }

    /// Sets the modification time given to new objects, as Unix time in seconds.
    pub fn set_now(&self, seconds: u64) {
        self.now.set(seconds);
    }

    /// Returns the names of all objects.
    #[must_use]
    pub fn names(&self) -> Vec<String> {
        self.objects.borrow().keys().cloned().collect()
    }

    /// Modifies a stored object in place, to simulate corruption, truncation or replacement.
    pub fn corrupt(&self, object: &str, how: impl FnOnce(&mut Vec<u8>)) {
        if let Some(object) = self.objects.borrow_mut().get_mut(object) {
            let mut bytes = object.bytes.to_vec();
            how(&mut bytes);
            object.bytes = Bytes::from(bytes);
        }
    }

    /// Runs an operation, applying the fault that the callback chooses for it.
    async fn carry_out<T>(
        &self,
        operation: Operation<'_>,
        work: impl FnOnce(bool) -> Result<T, ArchiveError>,
    ) -> Result<T, ArchiveError> {
        let (Operation::Create(name)
        | Operation::Read(name)
        | Operation::List(name)
        | Operation::Delete(name)) = operation;
        let unclear = |why: &str| Err(ArchiveError::Unclear { object: name.to_owned(), why: why.to_owned() });
        let fault = (self.faults.borrow_mut())(&operation);
        match fault {
            None => work(false),
            Some(Fault::IgnoredCondition) => work(true),
            Some(Fault::Away) => unclear("it cannot be reached"),
            Some(Fault::LostAnswer) => work(false).and_then(|_| unclear("the answer was lost")),
            Some(Fault::Slow(time)) => {
                time.await;
                work(false)
            }
        }
    }

    fn put(&self, object: &str, bytes: Bytes, replace: bool) -> Result<(), ArchiveError> {
        let mut objects = self.objects.borrow_mut();
        if objects.contains_key(object) && !replace {
            return Err(ArchiveError::Exists { object: object.to_owned() });
        }
        objects.insert(object.to_owned(), Object { bytes, modified: self.now.get() });
        Ok(())
    }

    fn get(&self, object: &str, range: Range<u64>) -> Result<Bytes, ArchiveError> {
        let objects = self.objects.borrow();
        let object = object.to_owned();
        let Some(found) = objects.get(&object) else { return Err(ArchiveError::Missing { object }) };
        if range.end > found.bytes.len() as u64 || range.start > range.end {
            return Err(ArchiveError::Short { object, end: range.end });
        }
        Ok(found.bytes.slice(range.start as usize..range.end as usize))
    }

    fn listing(&self, folder: &str) -> Listing {
        let prefix = if folder.is_empty() { String::new() } else { format!("{folder}/") };
        let mut listing = Listing::default();
        for (name, object) in self.objects.borrow().range(prefix.clone()..) {
            let Some(rest) = name.strip_prefix(&prefix) else { break };
            match rest.split_once('/') {
                None => listing.objects.push(ObjectInfo {
                    name: rest.to_owned(),
                    bytes: object.bytes.len() as u64,
                    modified: object.modified,
                }),
                Some((inner, _)) if listing.folders.last().is_none_or(|last| last != inner) => {
                    listing.folders.push(inner.to_owned());
                }
                Some(_) => {}
            }
        }
        listing
    }
}

impl Archive for MemoryArchive {
    fn create<'a>(&'a self, object: &'a str, bytes: Bytes) -> ArchiveFuture<'a, ()> {
        let operation = Operation::Create(object);
        Box::pin(self.carry_out(operation, move |replace| self.put(object, bytes, replace)))
    }

    fn upload<'a>(&'a self, object: &'a str) -> ArchiveFuture<'a, Box<dyn Upload + 'a>> {
        let upload: Box<dyn Upload + 'a> = Box::new(Parts { archive: self, object, bytes: Vec::new() });
        Box::pin(std::future::ready(Ok(upload)))
    }

    fn read<'a>(&'a self, object: &'a str, range: Range<u64>) -> ArchiveFuture<'a, Bytes> {
        Box::pin(self.carry_out(Operation::Read(object), move |_| self.get(object, range)))
    }

    fn list<'a>(&'a self, folder: &'a str) -> ArchiveFuture<'a, Listing> {
        Box::pin(self.carry_out(Operation::List(folder), move |_| Ok(self.listing(folder))))
    }

    fn delete<'a>(&'a self, object: &'a str) -> ArchiveFuture<'a, ()> {
        Box::pin(self.carry_out(Operation::Delete(object), move |_| {
            self.objects.borrow_mut().remove(object);
            Ok(())
        }))
    }
}

struct Parts<'a> {
    archive: &'a MemoryArchive,
    object: &'a str,
    bytes: Vec<u8>,
}

impl Upload for Parts<'_> {
    fn part(&mut self, bytes: Bytes) -> ArchiveFuture<'_, ()> {
        self.bytes.extend_from_slice(&bytes);
        Box::pin(std::future::ready(Ok(())))
    }

    fn finish(&mut self) -> ArchiveFuture<'_, ()> {
        let bytes = Bytes::from(std::mem::take(&mut self.bytes));
        let (archive, object) = (self.archive, self.object);
        Box::pin(archive.carry_out(Operation::Create(object), move |_| archive.put(object, bytes, true)))
    }

    fn abandon(&mut self) -> ArchiveFuture<'_, ()> {
        self.bytes.clear();
        Box::pin(std::future::ready(Ok(())))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::archive::create_uniquely_named;
    use crate::testing::block_on;

    #[test]
    fn an_object_of_ones_own_is_made_by_trying_again() {
        let archive = MemoryArchive::new();
        let faults = [Fault::Away, Fault::LostAnswer];
        let mut faults = faults.into_iter();
        archive.set_faults(move |_| faults.next());
        block_on(async {
            for names in [0, 1] {
                assert!(create_uniquely_named(&archive, "run", Bytes::from_static(b"1")).await.is_err());
                assert_eq!(archive.names().len(), names);
            }
            assert_eq!(create_uniquely_named(&archive, "run", Bytes::from_static(b"1")).await, Ok(()));
        });
    }
}
