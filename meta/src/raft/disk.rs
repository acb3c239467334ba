//! Durable storage for Raft: one redb file, written by one thread.
//!
//! Every value is `CRC32C(key bytes ++ payload), u32 LE` followed by the payload in JSON:
//!
//! | table | key | payload |
//! | --- | --- | --- |
//! | `log` | index, u64 | Raft log entry |
//! | `facts` | `format` | 1; 2 once anything in the file needs a feature level above 0 |
//! | `facts` | `level` | the required feature level, with format 2 |
//! | `facts` | `member` | this member's id |
//! | `facts` | `vote`, `committed`, `purged` | Raft's persistent state |
//! | `facts` | `snapshot` | `{meta, state}` of the newest snapshot |
//!
//! Invariants:
//! - Writes become durable in submission order, several per commit. Each callback runs after its commit, in the same order.
//! - redb commits are atomic: after a crash, a batch is either fully present or absent.
//! - A failed fsync is never retried. Every later write fails too, and [`Disk::failed`] reports the failure so that the process
//!   stops.

use std::io;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError, mpsc};

use redb::{Database, ReadableDatabase, ReadableTable, TableDefinition, WriteTransaction};
use serde::Serialize;
use serde::de::DeserializeOwned;
use sextant_redo::FeatureLevel;
use tokio::sync::{oneshot, watch};

use super::disk_health::{DiskHealth, IDLE_CHECK};

const LOG: TableDefinition<u64, &[u8]> = TableDefinition::new("log");
const FACTS: TableDefinition<&str, &[u8]> = TableDefinition::new("facts");

/// The size of redb's page cache in bytes, enough for all metadata.
const CACHE_BYTES: usize = 16 << 20;
/// The maximum number of writes per commit.
const BATCH_MAX: usize = 256;

/// The file format version that every build can open.
pub(super) const FORMAT: u32 = 1;
/// The format version of a file that records its required feature level. Builds that predate feature levels reject it.
pub(super) const FORMAT_WITH_LEVEL: u32 = 2;

/// The keys of table `facts`.
pub(super) mod fact {
    pub(in crate::raft) const FORMAT: &str = "format";
    pub(in crate::raft) const LEVEL: &str = "level";
    pub(in crate::raft) const MEMBER: &str = "member";
    pub(in crate::raft) const VOTE: &str = "vote";
    pub(in crate::raft) const COMMITTED: &str = "committed";
    pub(in crate::raft) const PURGED: &str = "purged";
    pub(in crate::raft) const SNAPSHOT: &str = "snapshot";
}

/// A write operation for the disk thread.
pub(super) enum Write {
    /// Adds or replaces log entries.
    Append(Vec<(u64, Vec<u8>)>),
    /// Removes the entries from this index on.
    TruncateFrom(u64),
    /// Removes the entries up to this index, and stores the last purged log id.
    Purge(u64, Vec<u8>),
    /// Stores a value in the `facts` table.
    Put(&'static str, Vec<u8>),
}

type Done = Box<dyn FnOnce(io::Result<()>) + Send>;

/// A handle to the open Raft storage file. Clones share the file, which is closed when the last clone is dropped.
#[derive(Clone)]
pub(super) struct Disk {
    db: Arc<Database>,
    jobs: mpsc::Sender<(Write, Done)>,
    /// The feature level that the file requires.
    level: Arc<Mutex<FeatureLevel>>,
    failed: watch::Receiver<Option<String>>,
    pub(super) health: DiskHealth,
}

impl Disk {
    /// Opens or creates the file at `path`.
    pub(super) fn open(path: &Path) -> io::Result<Disk> {
        let health = DiskHealth::watch(path)?;
        let db = builder().create(path).map_err(|error| {
            let kind = match error {
                redb::DatabaseError::DatabaseAlreadyOpen => io::ErrorKind::WouldBlock,
                _ => io::ErrorKind::Other,
            };
            io::Error::new(kind, format!("{}: {error}", path.display()))
        })?;
        Disk::start(db, health.with_watched_file()?)
    }

    /// Opens the store on a custom backend, for fault injection.
    #[cfg(test)]
    pub(super) fn with_backend(backend: impl redb::StorageBackend) -> io::Result<Disk> {
        Disk::start(builder().create_with_backend(backend).map_err(io::Error::other)?, DiskHealth::default())
    }

    fn start(db: Database, health: DiskHealth) -> io::Result<Disk> {
        let setup = db.begin_write().map_err(io::Error::other)?;
        setup.open_table(LOG).map_err(io::Error::other)?;
        setup.open_table(FACTS).map_err(io::Error::other)?;
        setup.commit().map_err(io::Error::other)?;
        let db = Arc::new(db);
        let (jobs, queue) = mpsc::channel();
        let (report, failed) = watch::channel(None);
        let (writer, watched) = (Arc::clone(&db), health.clone());
        std::thread::Builder::new()
            .name("meta-disk".to_owned())
            .spawn(move || write_loop(&writer, &queue, &report, &watched))?;
        let disk = Disk { db, jobs, level: Arc::default(), failed, health };
        let level = disk.fact(fact::LEVEL)?.unwrap_or_default();
        *disk.level.lock().unwrap_or_else(PoisonError::into_inner) = level;
        Ok(disk)
    }

    /// Returns the feature level that a build needs to open this file.
    pub(super) fn level(&self) -> FeatureLevel {
        *self.level.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Marks the file as requiring feature `level`, before any write that is queued later.
    pub(super) fn require_level(&self, level: FeatureLevel) -> io::Result<()> {
        let mut known = self.level.lock().unwrap_or_else(PoisonError::into_inner);
        if level > *known {
            *known = level;
            self.submit(
                Write::Put(fact::LEVEL, encode_with_checksum(fact::LEVEL.as_bytes(), &level)?),
                |_| (),
            );
            self.submit(
                Write::Put(fact::FORMAT, encode_with_checksum(fact::FORMAT.as_bytes(), &FORMAT_WITH_LEVEL)?),
                |_| (),
            );
        }
        Ok(())
    }

    /// Queues a write; `done` runs once it is durable or has failed.
    pub(super) fn submit(&self, write: Write, done: impl FnOnce(io::Result<()>) + Send + 'static) {
        if let Err(mpsc::SendError((_, done))) = self.jobs.send((write, Box::new(done))) {
            done(Err(io::Error::other("the disk I/O thread has exited")));
        }
    }

    /// Queues a write immediately, and returns a future that resolves when it is durable.
    pub(super) fn write(&self, write: Write) -> impl Future<Output = io::Result<()>> + Send + use<> {
        let (done, durable) = oneshot::channel();
        // Ignore a send error, which only means that the caller was cancelled. The write is still performed
        // in order.
        self.submit(write, move |result| drop(done.send(result)));
        async { durable.await.map_err(|_| io::Error::other("the disk I/O thread has exited"))? }
    }

    /// Returns a watch channel that receives the error once a write has failed.
    pub(super) fn failed(&self) -> watch::Receiver<Option<String>> {
        self.failed.clone()
    }

    /// Reads a value from the `facts` table and verifies its checksum.
    pub(super) fn fact<T: DeserializeOwned>(&self, key: &str) -> io::Result<Option<T>> {
        let read = self.db.begin_read().map_err(io::Error::other)?;
        let table = read.open_table(FACTS).map_err(io::Error::other)?;
        let Some(value) = table.get(key).map_err(io::Error::other)? else { return Ok(None) };
        open(key.as_bytes(), key, value.value()).map(Some)
    }

    /// Reads the whole Raft log in index order, verifying each entry's checksum.
    pub(super) fn log<T: DeserializeOwned>(&self) -> io::Result<Vec<(u64, T)>> {
        let read = self.db.begin_read().map_err(io::Error::other)?;
        let table = read.open_table(LOG).map_err(io::Error::other)?;
        let mut entries = Vec::new();
        for row in table.iter().map_err(io::Error::other)? {
            let (key, value) = row.map_err(io::Error::other)?;
            let index = key.value();
            let what = format!("log entry {index}");
            entries.push((index, open(&index.to_be_bytes(), &what, value.value())?));
        }
        Ok(entries)
    }
}

fn builder() -> redb::Builder {
    let mut builder = Database::builder();
    builder.set_cache_size(CACHE_BYTES);
    builder
}

/// Encodes a value for storage under `key`: a checksum followed by JSON.
pub(super) fn encode_with_checksum(key: &[u8], value: &impl Serialize) -> io::Result<Vec<u8>> {
    let mut out = vec![0; 4];
    serde_json::to_writer(&mut out, value)?;
    let crc = crc32c::crc32c_append(crc32c::crc32c(key), &out[4..]);
    out[..4].copy_from_slice(&crc.to_le_bytes());
    Ok(out)
}

fn open<T: DeserializeOwned>(key: &[u8], what: &str, stored: &[u8]) -> io::Result<T> {
    let damaged = |how: String| {
        io::Error::new(
            io::ErrorKind::InvalidData,
            format!(
                "{what} on disk is damaged ({how}). The group continues without this member; replace it by a new member \
                 with a new id and an empty folder. Never reuse this id with an empty folder"
            ),
        )
    };
    let Some((crc, payload)) = stored.split_first_chunk::<4>() else {
        return Err(damaged(format!("{} bytes", stored.len())));
    };
    let computed = crc32c::crc32c_append(crc32c::crc32c(key), payload);
    if u32::from_le_bytes(*crc) != computed {
        return Err(damaged("wrong checksum".to_owned()));
    }
    serde_json::from_slice(payload).map_err(|error| damaged(error.to_string()))
}

fn write_loop(
    db: &Database,
    queue: &mpsc::Receiver<(Write, Done)>,
    report: &watch::Sender<Option<String>>,
    health: &DiskHealth,
) {
    let mut failed: Option<String> = None;
    loop {
        let next = queue.recv_timeout(IDLE_CHECK);
        if matches!(next, Err(mpsc::RecvTimeoutError::Disconnected)) {
            return;
        }
        let is_full = health.adjust_reserve();
        let Ok(first) = next else { continue };
        health.commits.begin();
        let mut batch = vec![first];
        batch.extend(queue.try_iter().take(BATCH_MAX - 1));
        if failed.is_none()
            && let Err(error) = commit(db, batch.iter().map(|(write, _)| write))
        {
            failed = Some(error.to_string());
            report.send_replace(failed.clone());
        }
        health.commits.end();
        for (_, done) in batch {
            done(match &failed {
                None => Ok(()),
                Some(reason) => Err(io::Error::other(reason.clone())),
            });
        }
        // A commit that shrinks the file also frees the space that was held beyond its end.
        if is_full {
            health.adjust_reserve();
        }
    }
}

fn commit<'a>(db: &Database, writes: impl Iterator<Item = &'a Write>) -> Result<(), redb::Error> {
    let transaction = db.begin_write()?;
    for write in writes {
        apply(&transaction, write)?;
    }
    transaction.commit()?;
    Ok(())
}

fn apply(transaction: &WriteTransaction, write: &Write) -> Result<(), redb::Error> {
    match write {
        Write::Append(entries) => {
            let mut log = transaction.open_table(LOG)?;
            for (index, value) in entries {
                log.insert(index, value.as_slice())?;
            }
        }
        Write::TruncateFrom(index) => {
            transaction.open_table(LOG)?.retain_in(*index.., |_, _| false)?;
        }
        Write::Purge(index, value) => {
            transaction.open_table(LOG)?.retain_in(..=*index, |_, _| false)?;
            transaction.open_table(FACTS)?.insert(fact::PURGED, value.as_slice())?;
        }
        Write::Put(key, value) => {
            transaction.open_table(FACTS)?.insert(key, value.as_slice())?;
        }
    }
    Ok(())
}
