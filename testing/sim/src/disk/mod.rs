//! A simulated disk that implements the storage server's `Disk` trait. Every operation takes virtual time and stays in flight
//! until its event fires, so a node can die in between.
//!
//! Fault model: a write is pending until it completes, and is then in the drive's cache. It becomes durable with a later flush, or
//! immediately if it is a log write. A **killed process** leaves the cache intact, plus any subset of the sectors of a pending
//! write. A **power loss** preserves any subset of both. An interrupted create, rename, delete or replace leaves either the old or
//! the new state, and a file that was being created may be shorter than requested. Sectors have 512 or 4096 bytes.
//!
//! Other faults are reads that fail or flip a bit, a failed write or flush, and a full device. At most one disk per run also has
//! bit rot, lost writes and misdirected writes.

mod files;
mod operation;
pub(crate) mod rot;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io;
use std::rc::Rc;

use sextant_segment_store::disk::{AlignedBuf, Disk, FileId, FlushMethod, LocalFuture, TransferResult};
use tokio::sync::oneshot;

use crate::mutant::Mutant;
use crate::node::agenda::Agenda;
use crate::rng::Rng;
use crate::schedule::Time;
use files::{Files, Inode};
use operation::Operation;
pub(crate) use operation::PAGES;

/// The way in which a node crashes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CrashKind {
    /// The process is killed, and the kernel keeps running.
    Kill,
    /// Power is lost, so unflushed data may be lost.
    PowerLoss,
}

/// A disk's fault rates, in parts per million operations.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct DiskFaultRates {
    /// The rate of failed reads.
    pub read_errors_ppm: u64,
    /// The rate of reads that return a flipped bit.
    pub read_flips_ppm: u64,
    /// The rate of writes that report success but are not applied.
    pub lost_writes_ppm: u64,
    /// The rate of writes that land at a wrong offset in their file, up to [`MISDIRECTED_MAX`] per disk.
    pub misdirected_ppm: u64,
}

/// The maximum number of misdirected writes per disk.
const MISDIRECTED_MAX: u64 = 2;

/// Counters of a disk's operations and injected faults.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct DiskCounters {
    /// Reads that failed.
    pub read_errors: u64,
    /// Reads with a flipped bit.
    pub read_flips: u64,
    /// Writes that reported success but were not applied.
    pub lost_writes: u64,
    /// Writes that landed at a wrong offset.
    pub misdirected: u64,
    /// Writes that a crash left partly applied.
    pub torn_writes: u64,
    /// Writes and flushes that failed.
    pub write_errors: u64,
    /// Operations refused for lack of space.
    pub refused_full: u64,
    /// File creations, renames, deletions and replacements that a crash interrupted.
    pub interrupted: u64,
    /// Page images written.
    pub images: u64,
    /// Checkpoints written.
    pub checkpoints: u64,
    /// Log files recycled or deleted.
    pub log_files_freed: u64,
}

struct Inner {
    files: Files,
    open: BTreeMap<FileId, Inode>,
    next_id: u32,
    flights: BTreeMap<u64, Operation>,
    sector: usize,
    /// The mean latency of a write.
    write_time: Time,
    rng: Rng,
    full: bool,
    /// Whether the next write or flush fails.
    failing: bool,
    reliability: DiskFaultRates,
    failed: bool,
    failed_append: Option<Vec<u8>>,
    /// Whether the node is recovering. No read faults are injected during recovery, because a failed startup
    /// would test nothing that a crash does not.
    recovering: bool,
    mutant: Option<Mutant>,
    /// The name and previous inode of the last replaced file. An injected bug reverts to that inode after a power loss.
    replaced: Option<(String, Option<Inode>)>,
    counts: DiskCounters,
}

/// A disk's files at one moment, without the operations that were in flight.
pub(crate) struct DiskSnapshot(Files);

/// A simulated disk with fault injection.
pub struct SimDisk {
    inner: RefCell<Inner>,
    agenda: Rc<Agenda>,
}

impl SimDisk {
    /// Creates an empty disk that schedules the completion of its operations in the event list `agenda`.
    pub(crate) fn new(
        sector: usize,
        write_time: Time,
        rng: Rng,
        mutant: Option<Mutant>,
        agenda: Rc<Agenda>,
    ) -> SimDisk {
        let inner = Inner {
            files: Files::default(),
            open: BTreeMap::new(),
            next_id: 0,
            flights: BTreeMap::new(),
            sector,
            write_time,
            rng,
            full: false,
            failing: false,
            reliability: DiskFaultRates::default(),
            failed: false,
            failed_append: None,
            recovering: false,
            mutant,
            replaced: None,
            counts: DiskCounters::default(),
        };
        SimDisk { inner: RefCell::new(inner), agenda }
    }

    /// Sets the fault rates for subsequent reads and writes.
    pub fn set_fault_rates(&self, reliability: DiskFaultRates) {
        self.inner.borrow_mut().reliability = reliability;
    }

    /// Marks the start or end of the node's recovery.
    pub fn set_recovering(&self, recovering: bool) {
        self.inner.borrow_mut().recovering = recovering;
    }

    /// Whether the node is recovering.
    #[must_use]
    pub fn is_recovering(&self) -> bool {
        self.inner.borrow().recovering
    }

    /// Whether a write or flush has failed since the process started.
    #[must_use]
    pub fn has_failed(&self) -> bool {
        self.inner.borrow().failed
    }

    pub(crate) fn snapshot(&self) -> DiskSnapshot {
        DiskSnapshot(self.inner.borrow().files.clone())
    }

    /// Replaces all files. The node must be down.
    pub(crate) fn restore(&self, snapshot: DiskSnapshot) {
        self.inner.borrow_mut().files = snapshot.0;
    }

    /// Sets whether operations that allocate space fail.
    pub fn set_full(&self, full: bool) {
        self.inner.borrow_mut().full = full;
    }

    /// Sets whether the next write or flush fails.
    pub fn set_failing(&self, failing: bool) {
        self.inner.borrow_mut().failing = failing;
    }

    /// Whether the next write or flush will fail.
    #[must_use]
    pub fn is_failing(&self) -> bool {
        self.inner.borrow().failing
    }

    /// Returns the disk's counters.
    #[must_use]
    pub fn counters(&self) -> DiskCounters {
        self.inner.borrow().counts
    }

    /// Whether bit rot, a lost write or a misdirected write has ever corrupted this disk.
    #[must_use]
    pub fn is_damaged(&self) -> bool {
        self.inner.borrow().files.was_damaged
    }

    /// Simulates a crash: closes all files, interrupts in-flight operations, and discards the data that this kind of crash loses.
    pub fn crash(&self, crash: CrashKind) {
        let mut inner = self.inner.borrow_mut();
        let inner = &mut *inner;
        inner.open.clear();
        for (_, operation) in std::mem::take(&mut inner.flights) {
            inner.interrupt(operation);
        }
        if crash == CrashKind::PowerLoss {
            inner.files.lose_power(inner.sector, &mut inner.rng);
            if let (Some(Mutant::CheckpointNotDurable), Some((name, before))) =
                (inner.mutant, inner.replaced.take())
            {
                inner.files.name(&name, before);
            }
        }
        inner.replaced = None;
        inner.files.forget_nameless();
        (inner.failing, inner.failed, inner.recovering) = (false, false, false);
        inner.failed_append = None;
    }

    /// Returns the bytes of log writes that were not reported durable, because they are in flight or failed.
    pub(crate) fn unacknowledged_appends(&self) -> Vec<Vec<u8>> {
        let inner = self.inner.borrow();
        let bytes = |operation: &Operation| match operation {
            Operation::Write { durable: true, bytes, .. } => Some(bytes.to_vec()),
            _ => None,
        };
        inner.flights.values().filter_map(bytes).chain(inner.failed_append.clone()).collect()
    }

    /// Completes the in-flight operation `number`, unless the node has crashed since.
    pub(crate) fn complete(&self, number: u64) {
        let mut inner = self.inner.borrow_mut();
        if let Some(operation) = inner.flights.remove(&number) {
            inner.complete(operation);
        }
    }

    /// Completes the oldest in-flight operation immediately. Returns false if there is none.
    pub(crate) fn complete_one(&self) -> bool {
        let first = self.inner.borrow().flights.keys().next().copied();
        first.map(|number| self.complete(number)).is_some()
    }

    /// Flips one durable bit; see [`Files::rot`].
    pub fn inject_bit_rot(&self) -> bool {
        let inner = &mut *self.inner.borrow_mut();
        inner.files.rot(&mut inner.rng)
    }

    /// Undoes bit rot, lost writes and misdirected writes, as an operator would restore the files of a node that cannot start.
    pub fn repair_damage(&self) {
        self.inner.borrow_mut().files.restore_damage();
    }

    /// Modifies a file's current bytes directly, in order to inject a deliberate bug.
    pub fn edit_file(&self, name: &str, edit: impl FnOnce(&mut [u8])) {
        self.inner.borrow_mut().files.edit(name, edit);
    }

    /// Starts an operation. `cost` is its mean latency as a percentage of a write's.
    fn begin<T: 'static>(
        &self,
        cost: Time,
        operation: impl FnOnce(&mut Inner, oneshot::Sender<T>) -> Operation,
    ) -> LocalFuture<'_, T> {
        let mut inner = self.inner.borrow_mut();
        let (tell, done) = oneshot::channel();
        let operation = operation(&mut inner, tell);
        let mean = inner.write_time * cost / 100;
        let time = 20 + inner.rng.exponential(mean);
        let number = self.agenda.disk_event(time);
        inner.flights.insert(number, operation);
        Box::pin(async move {
            match done.await {
                Ok(result) => result,
                // A crash dropped the operation. Wait forever, because the crash also drops this task.
                Err(_) => std::future::pending().await,
            }
        })
    }

    fn wipe(
        &self,
        file: FileId,
        offset: u64,
        len: u64,
        takes_space: bool,
    ) -> LocalFuture<'_, io::Result<()>> {
        let (offset, len) = (offset as usize, len as usize);
        self.begin(200, |inner, tell| {
            let file = inner.inode(file);
            Operation::Wipe { file, offset, len, takes_space, tell }
        })
    }
}

impl Inner {
    fn add(&mut self, inode: Inode) -> FileId {
        let id = FileId(self.next_id);
        self.next_id += 1;
        self.open.insert(id, inode);
        id
    }

    /// Returns the inode of an open file. A closed handle maps to an inode that does not exist.
    fn inode(&self, file: FileId) -> Inode {
        self.open.get(&file).copied().unwrap_or(Inode::MAX)
    }
}

impl Disk for SimDisk {
    fn name(&self) -> &'static str {
        "simulated"
    }

    fn list(&self) -> io::Result<Vec<String>> {
        Ok(self.inner.borrow().files.names())
    }

    fn open(&self, name: &str) -> io::Result<FileId> {
        let mut inner = self.inner.borrow_mut();
        let inode = inner.files.find(name).ok_or(io::ErrorKind::NotFound)?;
        Ok(inner.add(inode))
    }

    fn len(&self, file: FileId) -> io::Result<u64> {
        let inner = self.inner.borrow();
        Ok(inner.files.len(inner.inode(file)).ok_or(io::ErrorKind::NotFound)? as u64)
    }

    fn close(&self, file: FileId) {
        self.inner.borrow_mut().open.remove(&file);
    }

    fn create<'a>(&'a self, name: &'a str, len: u64) -> LocalFuture<'a, io::Result<FileId>> {
        self.begin(400, |_, tell| Operation::Create { name: name.to_owned(), len: len as usize, tell })
    }

    fn extend<'a>(&'a self, file: FileId, len: u64) -> LocalFuture<'a, io::Result<()>> {
        self.begin(200, |inner, tell| Operation::Extend { file: inner.inode(file), len: len as usize, tell })
    }

    fn release(&self, file: FileId, offset: u64, len: u64) -> LocalFuture<'_, io::Result<()>> {
        self.wipe(file, offset, len, false)
    }

    fn reserve(&self, file: FileId, offset: u64, len: u64) -> LocalFuture<'_, io::Result<()>> {
        self.wipe(file, offset, len, true)
    }

    fn rename<'a>(&'a self, from: &'a str, to: &'a str) -> LocalFuture<'a, io::Result<()>> {
        self.begin(100, |_, tell| Operation::Rename { from: from.to_owned(), to: to.to_owned(), tell })
    }

    fn delete<'a>(&'a self, name: &'a str) -> LocalFuture<'a, io::Result<()>> {
        self.begin(100, |_, tell| Operation::Delete { name: name.to_owned(), tell })
    }

    fn replace<'a>(&'a self, name: &'a str, bytes: Vec<u8>) -> LocalFuture<'a, io::Result<()>> {
        self.begin(200, |_, tell| Operation::Replace { name: name.to_owned(), bytes, tell })
    }

    fn load(&self, name: &str) -> io::Result<Option<Vec<u8>>> {
        Ok(self.inner.borrow().files.load(name))
    }

    fn append(
        &self,
        file: FileId,
        offset: u64,
        bytes: AlignedBuf,
        _: FlushMethod,
    ) -> LocalFuture<'_, TransferResult> {
        let offset = offset as usize;
        self.begin(100, |inner, tell| Operation::Write {
            file: inner.inode(file),
            offset,
            bytes,
            durable: true,
            tell,
        })
    }

    fn write(&self, file: FileId, offset: u64, bytes: AlignedBuf) -> LocalFuture<'_, TransferResult> {
        let offset = offset as usize;
        self.begin(50, |inner, tell| Operation::Write {
            file: inner.inode(file),
            offset,
            bytes,
            durable: false,
            tell,
        })
    }

    fn read(&self, file: FileId, offset: u64, into: AlignedBuf) -> LocalFuture<'_, TransferResult> {
        let offset = offset as usize;
        self.begin(25, |inner, tell| Operation::Read { file: inner.inode(file), offset, into, tell })
    }

    fn read_background(
        &self,
        file: FileId,
        offset: u64,
        into: AlignedBuf,
    ) -> LocalFuture<'_, TransferResult> {
        let blind = self.inner.borrow().mutant == Some(Mutant::ScrubBlind);
        let read = self.read(file, offset, into);
        Box::pin(async move {
            let (result, mut buffer) = read.await;
            if blind {
                rot::hide(&mut buffer);
            }
            (result, buffer)
        })
    }

    fn sync(&self, file: FileId) -> LocalFuture<'_, io::Result<()>> {
        self.begin(100, |inner, tell| Operation::Sync {
            file: inner.inode(file),
            writes: inner.files.writes_done(),
            tell,
        })
    }
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `CrashKind`")]
pub use self::CrashKind as Crash;
#[deprecated(since = "0.3.0", note = "renamed to `DiskCounters`")]
pub use self::DiskCounters as DiskCounts;
#[deprecated(since = "0.3.0", note = "renamed to `DiskFaultRates`")]
pub use self::DiskFaultRates as Reliability;
