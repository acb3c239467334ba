//! Crash recovery. The log is replayed from the position in the checkpoint up to the first invalid or out-of-sequence group, and
//! every entry is applied exactly as it was when it became durable.
//!
//! With a checkpoint, only the log after its list of pending records is read. Corruption in earlier log is found when that log is
//! used, or by scrubbing.
//!
//! A torn tail is normal: that group was never acknowledged, so it is reported and overwritten. An invalid group followed by valid
//! ones is corruption, and means that acknowledged log is missing. The node then refuses to start rather than serve a segment with
//! an undetected hole. The other copies have the missing log.

mod data_folder;
mod scan;

use std::collections::BTreeMap;

use bytes::Bytes;

use crate::core::{Entry, LogAddress, Store};
use crate::disk::{AlignedBuf, Disk, FileId, align_up};
use crate::log::{self, LogIdentity, LogPosition};
use crate::pages::checkpoint::{self, CheckpointHead};

pub(crate) use data_folder::DataFolder;
pub use scan::{LogScan, ScanEnd};

/// Why a node cannot start from its disk. Nothing was changed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum RecoveryError {
    /// The file cannot be read.
    #[error("cannot read {file}: {source}")]
    Io {
        /// The file's name.
        file: String,
        source: std::io::Error,
    },
    /// Acknowledged data is missing or damaged.
    #[error(
        "{file} is damaged at offset {offset}: {what}. Acknowledged log may be missing on this node, so it does not \
         start; nothing was changed. The other copies have the data: replace this node (new folder, new node id), or \
         restore the original file"
    )]
    Damaged {
        /// The file's name.
        file: String,
        /// The byte offset of the damage in the file.
        offset: u64,
        /// A description of the damage.
        what: String,
    },
    /// The file has a format version that this program does not support.
    #[error(
        "{file} has format version {found}, and this program reads version {known}; nothing was changed. Start the \
         program that wrote it, or give this node an empty folder: the other copies have its data"
    )]
    Version {
        /// The file's name.
        file: String,
        /// The format version in the file.
        found: u64,
        /// The newest format version that this program supports.
        known: u32,
    },
    /// The folder holds another node's or cluster's log.
    #[error("{file} belongs to {what}; nothing was changed")]
    Foreign {
        /// The file's name.
        file: String,
        /// The node and cluster that the file belongs to.
        what: String,
    },
}

/// Where recovery starts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LogStart {
    /// The number of the oldest retained log file.
    pub file: u32,
    /// The write group sequence number that the log must reach, because it was durable when the checkpoint was written.
    pub reached: u64,
    /// Control entries below this address are already reflected in the checkpoint. They are not replayed, because later entries
    /// may have undone them.
    pub applied: LogAddress,
    /// The position at which replay starts. The checkpoint describes the log before it.
    pub scan: LogPosition,
}

impl LogStart {
    /// The start of a log that has no checkpoint.
    pub const BEGINNING: LogStart = LogStart {
        file: 1,
        reached: 0,
        applied: LogAddress(0),
        scan: LogPosition { file: 1, offset: 0, sequence: 1 },
    };
}

/// The result of log recovery.
#[derive(Debug)]
pub struct RecoveryOutcome {
    /// The position of the next write.
    pub next: LogPosition,
    /// The open log files, from the oldest retained one on, including empty preallocated files.
    pub files: BTreeMap<u32, FileId>,
    /// The sequence number of the first write group in each non-empty log file.
    pub first_sequences: BTreeMap<u32, u64>,
    /// The number of write groups read.
    pub groups: u64,
    /// The number of entries applied.
    pub entries: u64,
    /// The address of a torn, unacknowledged group that was discarded, if any.
    pub torn: Option<LogAddress>,
}

fn open_file(disk: &dyn Disk, name: &str) -> Result<(FileId, usize), RecoveryError> {
    let io = |source| RecoveryError::Io { file: name.to_owned(), source };
    let file = disk.open(name).map_err(io)?;
    let len = disk.len(file).map_err(io)? as usize;
    if len == 0 || len != align_up(len) || len > u32::MAX as usize {
        let what = format!("{len} bytes is not a valid log file size");
        return Err(RecoveryError::Damaged { file: name.to_owned(), offset: 0, what });
    }
    Ok((file, len))
}

async fn read_file(disk: &dyn Disk, name: &str) -> Result<(FileId, Bytes), RecoveryError> {
    let (file, len) = open_file(disk, name)?;
    let (result, buffer) = disk.read(file, 0, AlignedBuf::zeroed(len)).await;
    result.map_err(|source| RecoveryError::Io { file: name.to_owned(), source })?;
    Ok((file, Bytes::from_owner(buffer)))
}

/// Deletes the last log file if its length is zero, as happens when the process dies while creating it. It never held log, because
/// log is written only to fully created files.
async fn drop_lengthless(disk: &dyn Disk, numbers: &mut Vec<u32>) -> Result<(), RecoveryError> {
    let Some(last) = numbers.last() else {
        return Ok(());
    };
    let name = log::file_name(*last);
    let io = |source| RecoveryError::Io { file: name.clone(), source };
    let file = disk.open(&name).map_err(io)?;
    let len = disk.len(file).map_err(io)?;
    disk.close(file);
    if len == 0 {
        disk.delete(&name).await.map_err(io)?;
        numbers.pop();
    }
    Ok(())
}

/// Deletes the last log file if it holds no log and has the wrong size, because it was created partially or under another setting.
/// Writes must never extend a log file. The next new file reuses its number.
pub(crate) async fn drop_unfinished(
    disk: &dyn Disk,
    recovered: &mut RecoveryOutcome,
    file_bytes: u64,
) -> Result<(), RecoveryError> {
    let Some((number, file)) = recovered.files.last_key_value().map(|(number, file)| (*number, *file)) else {
        return Ok(());
    };
    let holds_log =
        number < recovered.next.file || (number == recovered.next.file && recovered.next.offset > 0);
    let name = log::file_name(number);
    let io = |source| RecoveryError::Io { file: name.clone(), source };
    let len = disk.len(file).map_err(io)?;
    if !holds_log && len != file_bytes {
        tracing::info!(file = %name, len, "recreating an empty log file that has the wrong size");
        disk.close(file);
        disk.delete(&name).await.map_err(io)?;
        recovered.files.remove(&number);
    }
    Ok(())
}

/// Opens the retained log files before the replay position. The checkpoint describes their contents, which are verified on use.
fn open_known(
    disk: &dyn Disk,
    start: LogStart,
    numbers: &[u32],
) -> Result<BTreeMap<u32, FileId>, RecoveryError> {
    let mut files = BTreeMap::new();
    for number in start.file..start.scan.file {
        let name = log::file_name(number);
        if !numbers.contains(&number) {
            let what = "the file is missing, but the checkpoint needs it".to_owned();
            return Err(RecoveryError::Damaged { file: name, offset: 0, what });
        }
        files.insert(number, open_file(disk, &name)?.0);
    }
    Ok(files)
}

/// Reads the log from `start` on and applies it to `store`.
pub async fn recover(
    disk: &dyn Disk,
    identity: LogIdentity,
    start: LogStart,
    store: &mut Store,
) -> Result<RecoveryOutcome, RecoveryError> {
    let names = disk.list().map_err(|source| RecoveryError::Io { file: "the data folder".into(), source })?;
    let mut numbers: Vec<u32> = names.iter().filter_map(|name| log::file_number(name)).collect();
    numbers.sort_unstable();
    numbers.retain(|number| *number >= start.file);
    drop_lengthless(disk, &mut numbers).await?;
    let mut scan = LogScan::new(identity, start);
    let mut files = open_known(disk, start, &numbers)?;
    for number in numbers.into_iter().filter(|number| *number >= start.scan.file) {
        let (file, bytes) = read_file(disk, &log::file_name(number)).await?;
        let mut apply = |entry: &Entry, at: LogAddress| apply_entry(store, entry, at, start.applied);
        scan.scan_file(number, &bytes, &mut apply)?;
        files.insert(number, file);
    }
    let end = scan.finish()?;
    // If only the process was killed, the replayed log may never have been flushed. It is treated as durable from now on, so flush
    // it.
    for (number, file) in files.range(start.scan.file..) {
        let io = |source| RecoveryError::Io { file: log::file_name(*number), source };
        disk.sync(*file).await.map_err(io)?;
    }
    Ok(RecoveryOutcome {
        next: end.next,
        files,
        first_sequences: end.first_sequences,
        groups: end.groups,
        entries: end.entries,
        torn: end.torn,
    })
}

/// Replays the log entry at `at` exactly as it was applied when it became durable. Control entries below `applied` are skipped,
/// because the checkpoint includes them.
pub fn apply_entry(
    store: &mut Store,
    entry: &Entry,
    at: LogAddress,
    applied: LogAddress,
) -> Result<(), RecoveryError> {
    use sextant_redo::wire::SegmentError;
    if at < applied && !matches!(entry, Entry::Batch(_)) {
        return Ok(());
    }
    match store.on_durable(entry, at, &mut |_, _, _| {}) {
        // An entry that was rejected originally is rejected again and has no effect. An unknown segment is one that was dropped.
        Ok(()) | Err(SegmentError::BadRequest { .. } | SegmentError::UnknownSegment { .. }) => Ok(()),
        Err(error) => Err(RecoveryError::Damaged {
            file: log::file_name(at.file()),
            offset: u64::from(at.offset()),
            what: error.to_string(),
        }),
    }
}

/// Decodes a checkpoint into an empty store, and returns where log replay starts.
pub fn read_checkpoint(
    bytes: &[u8],
    identity: LogIdentity,
    store: &mut Store,
) -> Result<LogStart, RecoveryError> {
    checkpoint::decode(bytes, identity, store).map(|head| head.start)
}

/// Encodes a checkpoint of `store` from which recovery replays the log at `start`.
#[must_use]
pub fn write_checkpoint(identity: LogIdentity, start: LogStart, store: &Store) -> Vec<u8> {
    checkpoint::encode(&CheckpointHead::without_list(identity, start), store)
}

#[cfg(test)]
mod tests;

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `RecoveryOutcome`")]
pub use self::RecoveryOutcome as Recovered;
