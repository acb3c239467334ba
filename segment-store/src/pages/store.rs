//! The page store: one file of 8 KiB slots. A new image is always written to a free slot before the page index is pointed at it,
//! so a torn write never damages an image in use and no double write is needed.
//!
//! When many slots are free, whole runs of them are returned to the file system by punching holes. The file keeps its length.
//!
//! Invariants: a slot is not free while the last durable checkpoint refers to it or a reader may still read it. A free slot has
//! its disk space allocated, so writing to it never fails for lack of space.

use std::collections::BTreeSet;
use std::io::ErrorKind;

use sextant_redo::wire::SegmentError;
use sextant_redo::{PAGE_SIZE, Page, PageId, page};

use crate::NodeError;
use crate::core::{PageBase, Slot};
use crate::disk::{AlignedBuf, Disk, FileId};
use crate::metrics::METRICS;
use crate::recovery::RecoveryError;

use super::free_slots::{FreeSlots, RUN, Run};
use super::node_pages::NodePages;
use super::page_buf::PageBuf;

/// The page store's file name.
pub(crate) const PAGE_FILE: &str = "pages.sxp";
/// The minimum number of slots by which the file grows.
const GROW_MIN: u32 = RUN;
/// The maximum number of superseded slots that wait for a checkpoint: 512 MiB of pages, and 256 KiB of memory to list them.
const SUPERSEDED_MAX: usize = 1 << 16;
/// The maximum number of slots by which the file grows: 64 MiB.
const GROW_MAX: u32 = 8192;
/// The size of a run of slots in bytes.
const RUN_BYTES: u64 = RUN as u64 * PAGE_SIZE as u64;
/// The page store keeps at least this many free slots instead of returning their space to the file system.
const KEEP_MIN: usize = 2 * GROW_MIN as usize;

/// The allocation state of the page store's slots.
#[derive(Debug, Default)]
pub(crate) struct PageStore {
    file: Option<FileId>,
    slots: u32,
    free: FreeSlots,
    /// The slot ranges whose disk space was returned to the file system and must be reserved again before
    /// use.
    given_back: BTreeSet<Run>,
    /// Slots that were superseded since the last checkpoint, which still refers to them.
    superseded: Vec<Slot>,
}

impl PageStore {
    /// Opens the store with every slot free. The caller then marks the used ones with [`PageStore::mark_used`].
    pub(crate) fn open(disk: &dyn Disk) -> Result<PageStore, RecoveryError> {
        let io = |source| RecoveryError::Io { file: PAGE_FILE.into(), source };
        let mut store = PageStore::default();
        if disk.list().map_err(io)?.iter().any(|name| name == PAGE_FILE) {
            let file = disk.open(PAGE_FILE).map_err(io)?;
            let len = disk.len(file).map_err(io)?;
            store.set_slots(file, u32::try_from(len / PAGE_SIZE as u64).unwrap_or(u32::MAX));
        }
        Ok(store)
    }

    /// Marks a slot that the checkpoint refers to as used.
    pub(crate) fn mark_used(&mut self, slot: Slot) -> Result<(), RecoveryError> {
        if self.free.remove(slot) {
            return Ok(());
        }
        let what = if slot.0 < self.slots {
            format!("slot {} is in use twice", slot.0)
        } else {
            format!("slot {} is in use, but the file has {} slots", slot.0, self.slots)
        };
        Err(damaged_slot(slot, what))
    }

    pub(crate) fn file(&self) -> Option<FileId> {
        self.file
    }

    /// Returns the file's allocated bytes, and the bytes in its free slots.
    pub(crate) fn bytes(&self) -> (u64, u64) {
        let of = |slots: usize| slots as u64 * PAGE_SIZE as u64;
        (of(self.held()), of(self.free.count()))
    }

    fn held(&self) -> usize {
        self.slots as usize - self.given_back.len() * RUN as usize
    }

    /// Finishes recovery after all used slots are marked. Completely free runs may have been hole-punched before the restart, so
    /// they must be reserved before use.
    pub(crate) fn finish_recovery(&mut self) {
        while let Some(run) = self.free.take_run() {
            self.given_back.insert(run);
        }
    }

    /// Removes a range of free slots so that its space can be returned to the file system. Returns `None` if
    /// the free slots will soon be needed. `needed` is the number of those, if it is known.
    pub(super) fn run_to_give_back(&mut self, needed: Option<usize>) -> Option<Run> {
        let (free, held) = (self.free.count(), self.held());
        if free <= 2 * KEEP_MIN || free <= needed.map_or(held / 2, |needed| needed + 2 * KEEP_MIN) {
            return None;
        }
        let run = self.free.take_run()?;
        self.given_back.insert(run);
        Some(run)
    }

    /// Returns a hole-punched run to reserve again. Call [`PageStore::reserved`] on success.
    pub(super) fn run_to_reserve(&self) -> Option<Run> {
        self.given_back.first().copied()
    }

    /// Frees the slots of a run whose disk space was reserved again.
    pub(super) fn reserved(&mut self, run: Run) {
        if self.given_back.remove(&run) {
            self.release(run.slots());
        }
    }

    /// Whether enough superseded slots are waiting for a checkpoint to free them: more than a quarter of the file, within fixed
    /// lower and upper bounds. While disk space is tight, the lower bound applies.
    pub(crate) fn wants_checkpoint(&self, is_tight: bool) -> bool {
        let share = if is_tight { 0 } else { self.slots as usize / 4 };
        self.superseded.len() > share.clamp(2 * GROW_MIN as usize, SUPERSEDED_MAX)
    }

    pub(crate) fn take_free(&mut self) -> Option<Slot> {
        self.free.pop()
    }

    /// Marks slots as superseded. They become free after the next checkpoint.
    pub(crate) fn supersede(&mut self, slots: impl IntoIterator<Item = Slot>) {
        self.superseded.extend(slots);
    }

    /// Takes the superseded slots, which the checkpoint being written no longer refers to.
    pub(crate) fn take_superseded(&mut self) -> Vec<Slot> {
        std::mem::take(&mut self.superseded)
    }

    /// Makes slots available for allocation.
    pub(crate) fn release(&mut self, slots: impl IntoIterator<Item = Slot>) {
        slots.into_iter().for_each(|slot| self.free.insert(slot));
    }

    /// Returns the number of slots that the file should grow to, in order to gain about `wanted`, or else an eighth.
    pub(crate) fn grown(&self, wanted: Option<u32>) -> u32 {
        self.slots.saturating_add(wanted.unwrap_or(self.slots / 8).clamp(GROW_MIN, GROW_MAX))
    }

    /// Records that the file now has `slots` slots, and frees the new ones.
    pub(crate) fn set_slots(&mut self, file: FileId, slots: u32) {
        self.file = Some(file);
        self.release((self.slots..slots).map(Slot));
        self.slots = slots;
    }
}

/// Extends or creates the file. Returns `Ok(None)` if the disk is full.
pub(crate) async fn grow(
    disk: &dyn Disk,
    file: Option<FileId>,
    slots: u32,
) -> Result<Option<FileId>, NodeError> {
    let bytes = u64::from(slots) * PAGE_SIZE as u64;
    let result = match file {
        Some(file) => disk.extend(file, bytes).await.map(|()| file),
        None => disk.create(PAGE_FILE, bytes).await,
    };
    match result {
        Ok(file) => Ok(Some(file)),
        Err(error) if crate::disk::is_out_of_space(&error) => Ok(None),
        Err(error) => Err(NodeError::disk("extending the page store")(error)),
    }
}

/// Reserves the disk space of a run again. Returns false if the disk is full.
pub(super) async fn reserve(disk: &dyn Disk, file: FileId, run: Run) -> Result<bool, NodeError> {
    match disk.reserve(file, offset_of(run.first()), RUN_BYTES).await {
        Ok(()) => Ok(true),
        Err(error) if crate::disk::is_out_of_space(&error) => Ok(false),
        Err(error) => Err(NodeError::disk("allocating space for the page store")(error)),
    }
}

/// Returns the disk space of a run to the file system.
pub(super) async fn give_back(disk: &dyn Disk, file: FileId, run: Run) -> Result<(), NodeError> {
    let released = disk.release(file, offset_of(run.first()), RUN_BYTES).await;
    released.map_err(NodeError::disk("releasing page store space"))
}

/// Builds the recovery error for a corrupt slot.
pub(crate) fn damaged_slot(slot: Slot, what: String) -> RecoveryError {
    RecoveryError::Damaged { file: PAGE_FILE.into(), offset: offset_of(slot), what }
}

/// Builds the recovery error for a failed slot read. A slot missing from the file is corruption, while other I/O errors imply
/// nothing about the data.
pub(super) fn unreadable_slot(slot: Slot, source: std::io::Error) -> RecoveryError {
    match source.kind() {
        ErrorKind::NotFound | ErrorKind::UnexpectedEof => damaged_slot(slot, source.to_string()),
        _ => RecoveryError::Io { file: format!("{PAGE_FILE} at offset {}", offset_of(slot)), source },
    }
}

fn offset_of(slot: Slot) -> u64 {
    u64::from(slot.0) * PAGE_SIZE as u64
}

/// Writes a copy of an image whose checksum is set. It is durable only after the file is flushed.
pub(super) async fn write(disk: &dyn Disk, file: FileId, slot: Slot, image: &Page) -> Result<(), NodeError> {
    write_slot(disk, file, slot, PageBuf::copy_of(image).into_buffer()).await
}

/// Writes a buffer to a slot. It is durable only after the file is flushed.
pub(super) async fn write_slot(
    disk: &dyn Disk,
    file: FileId,
    slot: Slot,
    buffer: AlignedBuf,
) -> Result<(), NodeError> {
    METRICS.page_store_written.inc_by(PAGE_SIZE as u64);
    let (result, _) = disk.write(file, offset_of(slot), buffer).await;
    result.map_err(NodeError::disk(format!("writing slot {} of the page store", slot.0)))
}

fn no_store() -> std::io::Error {
    std::io::Error::new(ErrorKind::NotFound, "there is no page store")
}

/// Reads a slot without verifying it.
pub(super) async fn read_slot(
    disk: &dyn Disk,
    file: Option<FileId>,
    slot: Slot,
) -> std::io::Result<AlignedBuf> {
    read_slots(disk, file, slot, 1).await
}

/// Reads `count` consecutive slots starting at `first`, in one transfer.
pub(super) async fn read_slots(
    disk: &dyn Disk,
    file: Option<FileId>,
    first: Slot,
    count: usize,
) -> std::io::Result<AlignedBuf> {
    let file = file.ok_or_else(no_store)?;
    let buffer = AlignedBuf::for_overwrite(count * PAGE_SIZE);
    let (result, buffer) = disk.read(file, offset_of(first), buffer).await;
    result.map(|()| buffer)
}

impl NodePages {
    /// Reads an image and verifies it against the page index.
    pub(crate) async fn read_image(&self, number: PageId, base: PageBase) -> Result<PageBuf, SegmentError> {
        verify_image(read_slot(&*self.context.disk, self.file(), base.slot).await, number, base)
    }

    /// Like `read_image`, but as a background read that does not delay client reads.
    pub(crate) async fn read_image_in_background(
        &self,
        number: PageId,
        base: PageBase,
    ) -> Result<PageBuf, SegmentError> {
        let read = match self.file() {
            Some(file) => {
                let buffer = AlignedBuf::for_overwrite(PAGE_SIZE);
                let at = offset_of(base.slot);
                let (result, buffer) = self.context.disk.read_background(file, at, buffer).await;
                result.map(|()| buffer)
            }
            None => Err(no_store()),
        };
        verify_image(read, number, base)
    }
}

/// Returns the image that was read, after verifying it against the page index.
pub(super) fn verify_image(
    read: std::io::Result<AlignedBuf>,
    number: PageId,
    base: PageBase,
) -> Result<PageBuf, SegmentError> {
    let buffer = read.map_err(|error| damaged_image(number, base, &error.to_string()))?;
    let image =
        PageBuf::of(buffer).ok_or_else(|| damaged_image(number, base, "the data is not a page image"))?;
    check_image(&image, number, base)?;
    Ok(image)
}

/// Verifies an image's checksum, page ID and page LSN against the page index.
pub(super) fn check_image(
    image: &[u8; PAGE_SIZE],
    number: PageId,
    base: PageBase,
) -> Result<(), SegmentError> {
    page::verify(image, number).map_err(|error| damaged_image(number, base, &error.to_string()))?;
    let lsn = page::lsn(image);
    if lsn != base.lsn {
        return Err(damaged_image(number, base, &format!("the image has LSN {lsn}, expected {}", base.lsn)));
    }
    Ok(())
}

fn damaged_image(number: PageId, base: PageBase, what: &str) -> SegmentError {
    SegmentError::Damaged { what: format!("page {number} in slot {} of the page store: {what}", base.slot.0) }
}
