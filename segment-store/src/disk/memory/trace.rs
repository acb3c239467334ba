//! The trace of a disk's operations, and the states that a crash can leave: everything that was flushed, any part of what was not,
//! and any sectors of the write in progress. Operations that are durable on return (create, rename, delete, replace) are atomic
//! under a crash.

use super::Image;

/// One recorded write.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Write {
    pub(crate) name: String,
    pub(crate) offset: u64,
    pub(crate) bytes: Vec<u8>,
    /// Whether the write was durable when it returned.
    pub(crate) is_flushed: bool,
}

/// An operation that changed a disk, or flushed it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Operation {
    Create { name: String, len: u64 },
    Extend { name: String, len: u64 },
    Wipe { name: String, offset: u64, len: u64 },
    Rename { from: String, to: String },
    Delete { name: String },
    Replace { name: String, bytes: Vec<u8> },
    Write(Write),
    Sync { name: String },
}

/// Decides which unflushed data survives a simulated crash.
pub(crate) trait CrashModel {
    /// Whether the next unflushed write survives completely.
    fn keeps(&mut self) -> bool;
    /// Whether the atomic operation in progress took effect.
    fn begun(&mut self) -> bool;
    /// Returns the sector size in bytes.
    fn sector(&self) -> usize;
    /// Whether the next sector of a torn write reached the disk.
    fn keeps_sector(&mut self) -> bool;
}

/// A crash that loses everything that was not flushed.
pub(crate) struct LoseUnflushed;

impl CrashModel for LoseUnflushed {
    fn keeps(&mut self) -> bool {
        false
    }

    fn begun(&mut self) -> bool {
        false
    }

    fn sector(&self) -> usize {
        512
    }

    fn keeps_sector(&mut self) -> bool {
        false
    }
}

/// The durable and volatile contents of a disk at one point of its trace.
#[derive(Debug, Clone)]
pub(crate) struct DiskState {
    durable: Image,
    /// Unflushed writes, oldest first.
    volatile: Vec<Write>,
}

impl DiskState {
    pub(crate) fn new(durable: Image) -> DiskState {
        DiskState { durable, volatile: Vec::new() }
    }

    /// Applies a completed operation.
    pub(crate) fn done(&mut self, operation: &Operation) {
        match operation {
            Operation::Write(write) if !write.is_flushed => self.volatile.push(write.clone()),
            Operation::Write(write) => put(&mut self.durable, write),
            Operation::Sync { name } => self.flush(name),
            Operation::Rename { from, to } => {
                self.volatile
                    .iter_mut()
                    .filter(|write| write.name == *from)
                    .for_each(|w| w.name.clone_from(to));
                change(&mut self.durable, operation);
            }
            Operation::Delete { name } => {
                self.volatile.retain(|write| write.name != *name);
                change(&mut self.durable, operation);
            }
            other => change(&mut self.durable, other),
        }
    }

    fn flush(&mut self, name: &str) {
        let (flushed, volatile) =
            std::mem::take(&mut self.volatile).into_iter().partition(|w| w.name == name);
        self.volatile = volatile;
        let flushed: Vec<Write> = flushed;
        flushed.iter().for_each(|write| put(&mut self.durable, write));
    }

    /// Returns the contents that reads see before a crash, including unflushed writes.
    pub(crate) fn image(&self) -> Image {
        let mut image = self.durable.clone();
        self.volatile.iter().for_each(|write| put(&mut image, write));
        image
    }

    /// Returns the state after the process is killed during `under_way`. The kernel completes the operation, but does not flush
    /// it.
    pub(crate) fn killed(&self, under_way: Option<&Operation>) -> DiskState {
        let mut left = self.clone();
        match under_way {
            Some(Operation::Write(write)) => {
                left.done(&Operation::Write(Write { is_flushed: false, ..write.clone() }))
            }
            Some(Operation::Sync { .. }) | None => {}
            Some(other) => left.done(other),
        }
        left
    }

    /// Returns the contents that survive a machine crash during `under_way`.
    pub(crate) fn crash(&self, under_way: Option<&Operation>, fate: &mut dyn CrashModel) -> Image {
        let mut image = self.durable.clone();
        for write in &self.volatile {
            if fate.keeps() {
                put(&mut image, write);
            } else {
                tear(&mut image, write, fate);
            }
        }
        match under_way {
            Some(Operation::Write(write)) => tear(&mut image, write, fate),
            Some(other) if fate.begun() => change(&mut image, other),
            _ => {}
        }
        image
    }
}

fn put(image: &mut Image, write: &Write) {
    let file = image.get_mut(&write.name).expect("made before it was written");
    file[write.offset as usize..][..write.bytes.len()].copy_from_slice(&write.bytes);
}

fn tear(image: &mut Image, write: &Write, fate: &mut dyn CrashModel) {
    let sector = fate.sector();
    for (n, bytes) in write.bytes.chunks(sector).enumerate() {
        if fate.keeps_sector() {
            let (name, offset) = (write.name.clone(), write.offset + (n * sector) as u64);
            put(image, &Write { name, offset, bytes: bytes.to_vec(), is_flushed: false });
        }
    }
}

/// Applies an operation to `image` atomically.
pub(super) fn change(image: &mut Image, operation: &Operation) {
    match operation {
        Operation::Create { name, len } => drop(image.insert(name.clone(), vec![0; *len as usize])),
        Operation::Extend { name, len } => {
            image.get_mut(name).expect("made before it grew").resize(*len as usize, 0);
        }
        Operation::Wipe { name, offset, len } => {
            image.get_mut(name).expect("made before it was wiped")[*offset as usize..][..*len as usize]
                .fill(0);
        }
        Operation::Rename { from, to } => {
            let content = image.remove(from).expect("made before it was renamed");
            image.insert(to.clone(), content);
        }
        Operation::Delete { name } => drop(image.remove(name)),
        Operation::Replace { name, bytes } => drop(image.insert(name.clone(), bytes.clone())),
        Operation::Write(write) => put(image, write),
        Operation::Sync { .. } => {}
    }
}
