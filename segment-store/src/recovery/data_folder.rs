//! Opens a node's data folder: loads the checkpoint, replays the log after it, loads the page maps, and determines which files and
//! slots are free.

use std::cell::RefCell;
use std::collections::btree_map::Entry;

use super::{LogStart, RecoveryError, RecoveryOutcome, drop_unfinished, recover};
use crate::NodeError;
use crate::core::{LogAddress, PendingListReader, Store};
use crate::disk::{Disk, FileId};
use crate::log::{self, HotLog, LogIdentity};
use crate::metrics::METRICS;
use crate::node::NodeOptions;
use crate::pages::blocks;
use crate::pages::checkpoint::{self, CHECKPOINT_FILE, CheckpointHead};
use crate::pages::checkpointer::SavedList;
use crate::pages::store::PageStore;

/// The state recovered from a data folder.
pub(crate) struct DataFolder {
    pub(crate) segments: Store,
    pub(crate) log: HotLog,
    /// Log files that were freed and not used again before the last stop.
    pub(crate) empty_files: Vec<(u32, FileId)>,
    pub(crate) pages: PageStore,
    pub(crate) list: Option<SavedList>,
    /// The number of write groups that were replayed.
    pub(crate) groups: u64,
    /// The number of log entries that were replayed.
    pub(crate) entries: u64,
}

impl DataFolder {
    /// Recovers the folder's state, and creates the first log file if there is none.
    pub(crate) async fn open(
        disk: &dyn Disk,
        identity: LogIdentity,
        options: &NodeOptions,
    ) -> Result<DataFolder, NodeError> {
        let mut segments = Store::default();
        let pages = RefCell::new(PageStore::open(disk)?);
        let saved = load_checkpoint(disk, &pages, identity, &mut segments).await?;
        let start = saved.as_ref().map_or(LogStart::BEGINNING, |head| head.start);
        let mut recovered = recover(disk, identity, start, &mut segments).await?;
        drop_unfinished(disk, &mut recovered, options.log_file_bytes).await?;
        // The slots of dropped segments were never marked as used, so there is nothing to free.
        segments.take_dropped();
        blocks::load_page_maps(disk, &pages, &mut segments, options.map_blocks_max).await?;
        let (mut pages, mut list) = (pages.into_inner(), None);
        if let Some(head) = saved {
            pages.is_packed |= head.is_packed;
            pages.mark_used(head.list.pieces.iter().map(|piece| piece.slot))?;
            for (number, sequence) in (start.file..).zip(head.sequences) {
                recovered.first_sequences.entry(number).or_insert(sequence);
            }
            let fresh = !head.list.pieces.is_empty();
            list = fresh.then_some(SavedList { list: head.list, cuts: 0 });
        }
        pages.finish_recovery();
        let looking = NodeError::disk("scanning the data folder");
        let empty_files =
            open_empty_files(disk, start.file, options.log_file_bytes).await.map_err(looking)?;
        if let Some(at) = recovered.torn {
            tracing::warn!(
                file = %log::file_name(at.file()), offset = at.offset(),
                "discarded an incomplete write at the end of the hot log; the write was never acknowledged"
            );
        }
        let (groups, entries) = (recovered.groups, recovered.entries);
        let log = continue_log(disk, identity, options, recovered).await?;
        Ok(DataFolder { segments, log, empty_files, pages, list, groups, entries })
    }
}

/// Loads the checkpoint, if there is one, and its list of pending records. It does not load the page map blocks.
async fn load_checkpoint(
    disk: &dyn Disk,
    pages: &RefCell<PageStore>,
    identity: LogIdentity,
    segments: &mut Store,
) -> Result<Option<CheckpointHead>, RecoveryError> {
    let io = |source| RecoveryError::Io { file: CHECKPOINT_FILE.into(), source };
    let Some(bytes) = disk.load(CHECKPOINT_FILE).map_err(io)? else {
        return Ok(None);
    };
    let head = checkpoint::decode(&bytes, identity, segments)?;
    if let Some(first) = head.list.pieces.first() {
        let list = blocks::read_list(disk, pages, &head.list.pieces, head.list.bytes).await?;
        let floor = LogAddress::new(head.start.file, 0);
        let read = PendingListReader::new(&list, floor).read(segments);
        read.map_err(|error| pages.borrow().damaged_slot(first.slot, error.to_string()))?;
    }
    Ok(Some(head))
}

/// Opens the freed log files below `first` for recycling. A file whose size differs from the current setting is deleted, because
/// log written to it would end early or extend it.
async fn open_empty_files(
    disk: &dyn Disk,
    first: u32,
    file_bytes: u64,
) -> std::io::Result<Vec<(u32, FileId)>> {
    let names = disk.list()?;
    let mut empty = Vec::new();
    for number in names.iter().filter_map(|name| log::file_number(name)).filter(|number| *number < first) {
        let name = log::file_name(number);
        let file = disk.open(&name)?;
        if disk.len(file)? == file_bytes {
            empty.push((number, file));
        } else {
            disk.close(file);
            disk.delete(&name).await?;
        }
    }
    Ok(empty)
}

/// Prepares the log for appending at its recovered end, creating the active file if it is missing.
async fn continue_log(
    disk: &dyn Disk,
    identity: LogIdentity,
    options: &NodeOptions,
    recovered: RecoveryOutcome,
) -> Result<HotLog, NodeError> {
    let RecoveryOutcome { next, mut files, first_sequences, .. } = recovered;
    let active = log::file_name(next.file);
    if let Entry::Vacant(first) = files.entry(next.file) {
        let made = disk.create(&active, options.log_file_bytes).await;
        first.insert(made.map_err(NodeError::disk(format!("making {active}")))?);
        METRICS.log_files.with_label_values(&["made"]).inc();
    }
    let active_bytes = disk.len(files[&next.file]);
    let active_bytes = active_bytes.map_err(NodeError::disk(format!("reading the size of {active}")))?;
    Ok(HotLog::new(identity, options.log_file_bytes, files, first_sequences, next, active_bytes))
}
