//! The page store's files, and reads of its slots. New data is always written to unused space before the page
//! map is pointed at it, so a torn write never damages data in use and no double write is needed.
//!
//! The files form one address space. Each but the first has its offset in its name.

use std::cell::RefCell;
use std::io::{self, ErrorKind};
use std::ops::Range;

use bytes::Bytes;
use sextant_redo::PAGE_SIZE;

use crate::core::Slot;
use crate::disk::{AlignedBuf, Disk, FileId, LocalFuture, align_down, join_all};
use crate::recovery::RecoveryError;

use super::allocator::{Allocator, RUN_BYTES, RUNS_PER_GROUP, SLACK_SHARE, run_of};
use super::codec::StoredBytes;
use super::packing::{HEADROOM_RUNS, OpenRun};

/// The name of the page store's first file.
pub(crate) const PAGE_FILE: &str = "pages.sxp";
/// The size at which a packed store begins another file, well below the 16 TiB that ext4 allows.
const FILE_BYTES_MAX: u64 = 1 << 40;
/// The size of a store whose slot numbers have 32 bits.
const UNPACKED_BYTES_MAX: u64 = (PAGE_SIZE as u64) << 32;
/// The most that one read transfers, which is small enough not to delay a log write for long.
const TRANSFER_BYTES_MAX: u64 = 128 << 10;
/// Slots share a read if fewer bytes than this lie between them.
const GAP_BYTES: u64 = PAGE_SIZE as u64;

/// One file of the page store.
#[derive(Debug, Clone, Copy)]
pub(super) struct PageFile {
    pub(super) id: FileId,
    /// The offset of the file's first byte in the store.
    pub(super) start: u64,
    pub(super) len: u64,
}

pub(super) fn file_name(start: u64) -> String {
    if start == 0 { PAGE_FILE.into() } else { format!("pages-{:09}.sxp", start / RUN_BYTES) }
}

fn file_start(name: &str) -> Option<u64> {
    if name == PAGE_FILE {
        return Some(0);
    }
    let run: u64 = name.strip_prefix("pages-")?.strip_suffix(".sxp")?.parse().ok()?;
    let start = run.checked_mul(RUN_BYTES)?;
    (start < Slot::OFFSET_END && run.is_multiple_of(RUNS_PER_GROUP) && file_name(start) == name)
        .then_some(start)
}

/// The files of the page store, the use of their space, and the slots that are not written yet.
#[derive(Debug, Default)]
pub(crate) struct PageStore {
    pub(super) files: Vec<PageFile>,
    pub(super) file_bytes_max: u64,
    pub(super) space: Allocator,
    /// Whether new data goes to packed slots, which builds below feature level 34 cannot read.
    pub(crate) is_packed: bool,
    /// The run that is being filled for each [`super::packing::Lifetime`].
    pub(super) open_runs: [Option<OpenRun>; 2],
}

impl PageStore {
    /// Opens the store with all space free. The caller then reports the slots in use to
    /// [`PageStore::mark_used`], and calls [`PageStore::finish_recovery`].
    pub(crate) fn open(disk: &dyn Disk) -> Result<PageStore, RecoveryError> {
        let names = disk.list().map_err(|source| RecoveryError::Io { file: PAGE_FILE.into(), source })?;
        let mut starts: Vec<u64> = names.iter().filter_map(|name| file_start(name)).collect();
        starts.sort_unstable();
        let mut store = PageStore { file_bytes_max: FILE_BYTES_MAX, ..PageStore::default() };
        for (n, start) in starts.iter().copied().enumerate() {
            let io = |source| RecoveryError::Io { file: file_name(start), source };
            let id = disk.open(&file_name(start)).map_err(io)?;
            let end = starts.get(n + 1).copied().unwrap_or(Slot::OFFSET_END);
            store.record_growth(PageFile { id, start, len: disk.len(id).map_err(io)?.min(end - start) });
            store.is_packed |= start > 0;
        }
        Ok(store)
    }

    /// Marks slots that the checkpoint refers to as used.
    pub(crate) fn mark_used(&mut self, slots: impl IntoIterator<Item = Slot>) -> Result<(), RecoveryError> {
        for slot in slots {
            self.space.recover(slot).map_err(|what| self.damaged_slot(slot, what.into()))?;
        }
        Ok(())
    }

    pub(crate) fn finish_recovery(&mut self) {
        self.space.finish_recovery();
    }

    /// Returns the allocated bytes, and how many of them hold nothing that is needed.
    pub(crate) fn bytes(&self) -> (u64, u64) {
        let held = self.space.held_bytes();
        (held, held - self.space.live_bytes())
    }

    /// Returns the unused bytes that compaction needs or may leave behind, which are no room for new pages.
    pub(crate) fn slack_bytes(&self) -> u64 {
        let slack = (HEADROOM_RUNS + 1) * RUN_BYTES + self.space.live_bytes() / (SLACK_SHARE - 1);
        if self.is_packed { slack } else { 0 }
    }

    /// Returns an upper bound on the size of the stored pages without compression.
    pub(crate) fn uncompressed_bytes(&self) -> u64 {
        self.space.live_slots() * PAGE_SIZE as u64
    }

    /// Returns the file to extend, or `None` to create one, and the range of the store that it should then
    /// cover in order to gain up to `runs`. Returns `None` at the end of the address space.
    pub(super) fn plan_growth(&self, runs: u64) -> Option<(Option<FileId>, Range<u64>)> {
        let Some(last) = self.files.last() else { return Some((None, 0..RUN_BYTES)) };
        let len_max = if self.is_packed { self.file_bytes_max } else { UNPACKED_BYTES_MAX };
        let (file, start, len) = if last.len < len_max {
            (Some(last.id), last.start, ((last.len / RUN_BYTES + runs) * RUN_BYTES).min(len_max))
        } else if self.is_packed {
            (None, (last.start + last.len).next_multiple_of(RUNS_PER_GROUP * RUN_BYTES), RUN_BYTES)
        } else {
            return None;
        };
        (start + len <= Slot::OFFSET_END).then_some((file, start..start + len))
    }

    /// Records a new last file, or the new length of the last file.
    pub(super) fn record_growth(&mut self, file: PageFile) {
        let before = self.files.pop_if(|last| last.start == file.start).map_or(0, |last| last.len);
        self.space.add_space(file.start + before..file.start + file.len);
        self.files.push(file);
    }

    fn file_at(&self, offset: u64) -> Option<&PageFile> {
        self.files.iter().rfind(|file| file.start <= offset)
    }

    /// Translates an offset in the store to a file and an offset in it.
    pub(super) fn locate(&self, offset: u64) -> io::Result<(FileId, u64)> {
        let found = self.file_at(offset).map(|file| (file.id, offset - file.start));
        found.ok_or_else(|| io::Error::new(ErrorKind::NotFound, "there is no page store"))
    }

    fn name_and_offset(&self, slot: Slot) -> (String, u64) {
        let start = self.file_at(slot.offset()).map_or(0, |file| file.start);
        (file_name(start), slot.offset() - start)
    }

    /// Builds the recovery error for a corrupt slot.
    pub(crate) fn damaged_slot(&self, slot: Slot, what: String) -> RecoveryError {
        let (file, offset) = self.name_and_offset(slot);
        RecoveryError::Damaged { file, offset, what }
    }

    /// Builds the recovery error for a failed slot read. A slot missing from the file is corruption, while other
    /// I/O errors imply nothing about the data.
    pub(super) fn unreadable_slot(&self, slot: Slot, source: io::Error) -> RecoveryError {
        if matches!(source.kind(), ErrorKind::NotFound | ErrorKind::UnexpectedEof) {
            return self.damaged_slot(slot, source.to_string());
        }
        let (file, offset) = self.name_and_offset(slot);
        RecoveryError::Io { file: format!("{file} at offset {offset}"), source }
    }
}

/// Whether a read may compete with those of clients.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Priority {
    Foreground,
    Background,
}

/// One disk read: its range of the store, and the slots in it with their positions in the request.
type Transfer = (Range<u64>, Vec<(Slot, usize)>);

/// Groups slots that lie close together in one run, and therefore in one file.
fn transfers(mut slots: Vec<(Slot, usize)>) -> Vec<Transfer> {
    slots.sort_unstable_by_key(|(slot, n)| (slot.offset(), *n));
    let mut all: Vec<Transfer> = Vec::new();
    for (slot, n) in slots {
        match all.last_mut() {
            Some((range, members))
                if slot.offset() < range.end + GAP_BYTES
                    && slot.end() - range.start <= TRANSFER_BYTES_MAX
                    && run_of(slot) == range.start / RUN_BYTES =>
            {
                range.end = range.end.max(slot.end());
                members.push((slot, n));
            }
            _ => all.push((align_down(slot.offset())..slot.end(), vec![(slot, n)])),
        }
    }
    all
}

/// Reads pairs of a slot and its delta concurrently, without verifying them. Neighbours share a transfer, so
/// an error need not be the fault of each slot that it is reported for.
pub(super) async fn read_slots(
    disk: &dyn Disk,
    store: &RefCell<PageStore>,
    pairs: &[[Slot; 2]],
    priority: Priority,
) -> Vec<StoredBytes> {
    let mut found: Vec<StoredBytes> = pairs.iter().map(|_| Ok(Default::default())).collect();
    let mut deliver = |n: usize, read: io::Result<Bytes>| match read {
        Ok(bytes) => {
            if let Ok(pair) = &mut found[n / 2] {
                pair[n % 2] = bytes;
            }
        }
        Err(error) => found[n / 2] = Err(error),
    };
    let mut on_disk = Vec::new();
    for (n, slot) in pairs.iter().flatten().copied().enumerate().filter(|(_, slot)| !slot.is_empty()) {
        match store.borrow().open_runs.iter().flatten().find_map(|run| run.unwritten(slot)) {
            Some(bytes) => deliver(n, Ok(bytes)),
            None => on_disk.push((slot, n)),
        }
    }
    let transfers = transfers(on_disk);
    let reads = transfers.iter().map(|(range, _)| -> LocalFuture<'_, io::Result<Bytes>> {
        Box::pin(read_range(disk, store, range.clone(), priority))
    });
    for ((range, members), read) in transfers.iter().zip(join_all(reads.collect()).await) {
        for (slot, n) in members {
            let from = (slot.offset() - range.start) as usize;
            let part = read.as_ref().map(|bytes| bytes.slice(from..from + slot.len()));
            deliver(*n, part.map_err(|error| io::Error::new(error.kind(), error.to_string())));
        }
    }
    found
}

async fn read_range(
    disk: &dyn Disk,
    store: &RefCell<PageStore>,
    range: Range<u64>,
    priority: Priority,
) -> io::Result<Bytes> {
    let (file, at) = store.borrow().locate(range.start)?;
    let buffer = AlignedBuf::for_overwrite((range.end - range.start) as usize);
    let (result, buffer) = match priority {
        Priority::Foreground => disk.read(file, at, buffer).await,
        Priority::Background => disk.read_background(file, at, buffer).await,
    };
    result.map(|()| Bytes::from_owner(buffer))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn grouped(slots: impl IntoIterator<Item = Slot>) -> Vec<Vec<usize>> {
        let all = transfers(slots.into_iter().zip(0..).collect());
        all.iter().map(|(_, members)| members.iter().map(|(_, n)| *n).collect()).collect()
    }

    #[test]
    fn slots_side_by_side_come_by_one_transfer_of_bounded_size() {
        assert_eq!(grouped([7, 5, 90, 6, 9, 9].map(Slot)), [vec![1, 3, 0], vec![4, 5], vec![2]]);
        assert_eq!(grouped((0..17).map(Slot)).iter().map(Vec::len).collect::<Vec<_>>(), [16, 1]);
        assert_eq!(grouped([127, 128].map(Slot)).len(), 2, "the next run may be in another file");
        assert_eq!(grouped((0..100).flat_map(|n| Slot::packed(n * 1000, 300))).len(), 1);
    }

    #[test]
    fn a_packed_store_grows_beyond_32_tib_in_further_files() {
        let files = vec![PageFile { id: FileId(1), start: 0, len: 32 << 40 }];
        let mut store = PageStore { files, file_bytes_max: FILE_BYTES_MAX, ..PageStore::default() };
        assert_eq!(store.plan_growth(8), None);
        store.is_packed = true;
        assert_eq!(store.plan_growth(8), Some((None, 32 << 40..(32 << 40) + RUN_BYTES)));
        assert_eq!(file_start(&file_name(32 << 40)), Some(32 << 40));
    }
}
