//! The file that holds the evicted pages of all temporary tables. It is created with the first one.
//!
//! Eviction only queues a page. One thread writes the queue and returns unused space, so these operations never
//! overlap. If it falls behind, the sessions that read or extend temporary tables wait for it.
//!
//! A stored page has the number of its write in place of the LSN. That is the nonce with which the rest is encrypted.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::sync::{Arc, LazyLock, OnceLock};

use prometheus::{IntCounter, IntGauge, register_int_counter, register_int_gauge};
use sextant_pages::buffer::{LocalPageFile, StorageError};
use sextant_redo::{Lsn, PAGE_SIZE, Page, PageId, page};
use sextant_resources::sync::{Condvar, Mutex, MutexGuard};
use sextant_volume_interface::BoxFuture;
use tokio::sync::Notify;

use super::cipher::Cipher;
use super::file::read_cached;
use super::{Spill, disk_space};

const SLOT_BYTES: u64 = PAGE_SIZE as u64;
/// The number of slots that get disk space at a time (1 MiB).
const GROWTH_SLOTS: u32 = 128;
/// The number of unused slots that keep their disk space (4 MiB). A file of this size may use the disk's margin.
const SPARE_SLOTS_MAX: usize = 512;
/// The number of queued pages at which the users of temporary tables wait.
const BACKLOG_PAGES: usize = 256;
/// The number of queued pages at which eviction must find other victims.
const QUEUED_PAGES_MAX: usize = 1024;
const NONCE_BYTES: usize = 8;

static BYTES_NOW: LazyLock<IntGauge> = LazyLock::new(|| {
    let help = "Bytes of the local disk that are reserved for temporary tables";
    register_int_gauge!("sextant_sql_temp_table_bytes", help).expect("registered once")
});

static BYTES_WRITTEN: LazyLock<IntCounter> = LazyLock::new(|| {
    let help = "Bytes of temporary tables that left the page cache and were written to the local disk";
    register_int_counter!("sextant_sql_temp_table_written_bytes_total", help).expect("registered once")
});

/// The file of local pages. It disappears when this is dropped.
pub(crate) struct PageFile(Arc<Shared>);

struct Shared {
    spill: Arc<Spill>,
    disk: OnceLock<Arc<Disk>>,
    /// Serializes creating and growing the file.
    growing: Mutex<()>,
    state: Mutex<State>,
    has_work: Condvar,
    caught_up: Notify,
}

#[derive(Default)]
struct State {
    /// The unused slots that have disk space.
    spare: BTreeSet<u32>,
    /// The unused slots that have none, apart from those from `end` on.
    holes: BTreeSet<u32>,
    end: u32,
    /// The bytes of all slots that have disk space.
    reserved_bytes: i64,
    /// The pages to write, by position. A page stays here until it is written.
    queued: BTreeMap<u64, Arc<Page>>,
    /// The positions whose last write failed.
    lost: BTreeMap<u64, io::ErrorKind>,
    is_closed: bool,
}

impl State {
    fn count_reserved(&mut self, bytes: i64) {
        self.reserved_bytes += bytes;
        BYTES_NOW.add(bytes);
    }

    /// Takes consecutive slots that have no disk space.
    fn take_holes(&mut self) -> Option<Range<u32>> {
        let Some(first) = self.holes.pop_first() else {
            self.end = self.end.checked_add(GROWTH_SLOTS)?;
            return Some(self.end - GROWTH_SLOTS..self.end);
        };
        let mut end = first + 1;
        while end - first < GROWTH_SLOTS && self.holes.remove(&end) {
            end += 1;
        }
        Some(first..end)
    }

    /// Takes consecutive spare slots, if there are too many.
    fn take_surplus(&mut self) -> Option<Range<u32>> {
        let end = self.spare.last()? + 1;
        let mut first = end;
        while self.spare.len() > SPARE_SLOTS_MAX && self.spare.remove(&(first - 1)) {
            first -= 1;
        }
        (first < end).then_some(first..end)
    }
}

impl Drop for State {
    fn drop(&mut self) {
        BYTES_NOW.sub(self.reserved_bytes);
    }
}

fn bytes_of(slots: &Range<u32>) -> Range<u64> {
    u64::from(slots.start) * SLOT_BYTES..u64::from(slots.end) * SLOT_BYTES
}

fn failed(error: impl ToString) -> StorageError {
    StorageError::LocalDisk { reason: error.to_string() }
}

struct Disk {
    file: File,
    cipher: Cipher,
}

impl Disk {
    fn write(&self, position: u64, image: &Page, nonce: u64) -> io::Result<()> {
        let mut bytes = *image.0;
        page::set_lsn_and_id(&mut bytes, page::id(&image.0), Lsn(nonce));
        page::set_checksum(&mut bytes);
        self.cipher.apply(nonce, &mut bytes[NONCE_BYTES..])?;
        self.file.write_all_at(&bytes, position * PAGE_SIZE as u64)?;
        BYTES_WRITTEN.inc_by(PAGE_SIZE as u64);
        Ok(())
    }

    async fn read(self: &Arc<Self>, position: u64, id: PageId) -> io::Result<Page> {
        let (mut image, at) = (Page::zero(), position * PAGE_SIZE as u64);
        if !read_cached(&self.file, &mut image.0[..], at) {
            let disk = self.clone();
            let read = move || disk.file.read_exact_at(&mut image.0[..], at).map(|()| image);
            image = tokio::task::spawn_blocking(read).await??;
        }
        self.cipher.apply(image.lsn().0, &mut image.0[NONCE_BYTES..])?;
        page::verify(&image.0, id).map_err(io::Error::other)?;
        Ok(image)
    }
}

impl Shared {
    /// Creates the file and starts its thread, unless they exist. The caller holds `growing`.
    fn open(self: &Arc<Self>) -> io::Result<&Arc<Disk>> {
        if let Some(disk) = self.disk.get() {
            return Ok(disk);
        }
        let disk = Arc::new(Disk { file: tempfile::tempfile_in(&self.spill.dir)?, cipher: Cipher::new()? });
        let (shared, written) = (self.clone(), disk.clone());
        std::thread::Builder::new().name("temp-tables".to_owned()).spawn(move || shared.run(&written))?;
        Ok(self.disk.get_or_init(|| disk))
    }

    /// Gives more slots their disk space, unless another task has just done that.
    fn grow(self: &Arc<Self>, uses_reserve: bool) -> io::Result<()> {
        let _one = self.growing.lock();
        let file = &self.open()?.file;
        let mut state = self.state.lock();
        if !state.spare.is_empty() {
            return Ok(());
        }
        let reserved_bytes = state.reserved_bytes.cast_unsigned();
        if !uses_reserve && reserved_bytes >= SPARE_SLOTS_MAX as u64 * SLOT_BYTES {
            #[cfg(any(test, feature = "testing"))]
            self.spill.has_room(reserved_bytes)?;
            MutexGuard::unlocked(&mut state, || disk_space::check_margin(file))?;
        }
        let slots = state.take_holes().ok_or(io::ErrorKind::FileTooLarge)?;
        let bytes = bytes_of(&slots);
        let reserve = || disk_space::reserve(file, &bytes).inspect_err(|_| disk_space::release(file, &bytes));
        if let Err(error) = MutexGuard::unlocked(&mut state, reserve) {
            state.holes.extend(slots);
            return Err(error);
        }
        state.count_reserved((bytes.end - bytes.start).cast_signed());
        state.spare.extend(slots);
        self.has_work.notify_one();
        Ok(())
    }

    fn run(&self, disk: &Disk) {
        let (mut state, mut nonce) = (self.state.lock(), 0);
        while !state.is_closed {
            if let Some(slots) = state.take_surplus() {
                let bytes = bytes_of(&slots);
                MutexGuard::unlocked(&mut state, || disk_space::release(&disk.file, &bytes));
                state.count_reserved(-(bytes.end - bytes.start).cast_signed());
                state.holes.extend(slots);
            } else if let Some((&position, image)) = state.queued.first_key_value() {
                let image = image.clone();
                nonce += 1;
                let written = MutexGuard::unlocked(&mut state, || disk.write(position, &image, nonce));
                if state.queued.get(&position).is_some_and(|newest| Arc::ptr_eq(newest, &image)) {
                    self.dequeue(&mut state, position);
                    state.lost.extend(written.err().map(|error| (position, error.kind())));
                }
            } else {
                self.has_work.wait(&mut state);
            }
        }
    }

    fn dequeue(&self, state: &mut State, position: u64) {
        if state.queued.remove(&position).is_some() && state.queued.len() == BACKLOG_PAGES - 1 {
            self.caught_up.notify_waiters();
        }
    }

    async fn wait_for_backlog(&self) {
        let caught_up = self.caught_up.notified();
        let is_behind = self.state.lock().queued.len() >= BACKLOG_PAGES;
        if is_behind {
            caught_up.await;
        }
    }
}

impl PageFile {
    pub(crate) fn new(spill: &Arc<Spill>) -> PageFile {
        LazyLock::force(&BYTES_NOW);
        LazyLock::force(&BYTES_WRITTEN);
        PageFile(Arc::new(Shared {
            spill: spill.clone(),
            disk: OnceLock::new(),
            growing: Mutex::default(),
            state: Mutex::default(),
            has_work: Condvar::new(),
            caught_up: Notify::new(),
        }))
    }
}

impl Drop for PageFile {
    fn drop(&mut self) {
        self.0.state.lock().is_closed = true;
        self.0.has_work.notify_one();
    }
}

impl LocalPageFile for PageFile {
    fn take_slot(&self) -> Option<u32> {
        let mut state = self.0.state.lock();
        if state.queued.len() < BACKLOG_PAGES { state.spare.pop_first() } else { None }
    }

    fn prepare_slots(&self, uses_reserve: bool) -> BoxFuture<'_, Result<(), StorageError>> {
        use io::ErrorKind::{FileTooLarge, QuotaExceeded, StorageFull};
        Box::pin(async move {
            self.0.wait_for_backlog().await;
            let shared = self.0.clone();
            let grown =
                tokio::task::spawn_blocking(move || shared.grow(uses_reserve)).await.map_err(failed)?;
            grown.map_err(|error| match error.kind() {
                StorageFull | QuotaExceeded | FileTooLarge => StorageError::LocalDiskFull,
                _ => failed(error),
            })
        })
    }

    fn release_slot(&self, slot: u32) {
        let (mut state, position) = (self.0.state.lock(), u64::from(slot));
        self.0.dequeue(&mut state, position);
        state.lost.remove(&position);
        state.spare.insert(slot);
        if state.spare.len() > SPARE_SLOTS_MAX {
            self.0.has_work.notify_one();
        }
    }

    fn write(&self, position: u64, image: &[u8; PAGE_SIZE]) -> bool {
        let mut state = self.0.state.lock();
        if state.queued.len() >= QUEUED_PAGES_MAX {
            return false;
        }
        state.lost.remove(&position);
        state.queued.insert(position, Arc::new(Page::from_bytes(image)));
        self.0.has_work.notify_one();
        true
    }

    fn read(&self, position: u64, page: PageId) -> BoxFuture<'_, Result<Page, StorageError>> {
        Box::pin(async move {
            self.0.wait_for_backlog().await;
            {
                let state = self.0.state.lock();
                if let Some(image) = state.queued.get(&position) {
                    return Ok(Page::from_bytes(&image.0));
                }
                if let Some(kind) = state.lost.get(&position) {
                    return Err(failed(format!("rows were lost, because a write failed ({kind})")));
                }
            }
            let disk = self.0.disk.get().ok_or(StorageError::LocalTreeGone)?;
            disk.read(position, page).await.map_err(failed)
        })
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::MetadataExt;

    use super::*;

    const ID: PageId = PageId(7);

    fn image() -> [u8; PAGE_SIZE] {
        let mut image = [b'x'; PAGE_SIZE];
        page::set_lsn_and_id(&mut image, ID, Lsn(1));
        image
    }

    async fn until(file: &PageFile, holds: impl Fn(&State) -> bool) {
        let is_reached = || holds(&file.0.state.lock());
        while !is_reached() {
            tokio::time::sleep(std::time::Duration::from_millis(1)).await;
        }
    }

    #[tokio::test]
    async fn each_write_is_encrypted_differently_and_damage_is_found() {
        let file = PageFile::new(&Spill::new(std::env::temp_dir()));
        file.prepare_slots(false).await.unwrap();
        let (disk, mut stored) = (&file.0.disk.get().unwrap().file, [[0; 64]; 2]);
        for bytes in &mut stored {
            assert!(file.write(0, &image()));
            until(&file, |state| state.queued.is_empty()).await;
            disk.read_exact_at(bytes, 100).unwrap();
            assert_ne!(*bytes, [b'x'; 64]);
            assert_eq!(file.read(0, ID).await.unwrap().0[24..], image()[24..]);
        }
        assert_ne!(stored[0], stored[1]);
        disk.write_all_at(&stored[0], 100).unwrap();
        assert!(matches!(file.read(0, ID).await, Err(StorageError::LocalDisk { .. })));
    }

    #[tokio::test]
    async fn a_failed_write_is_reported_to_the_reader() {
        let file = PageFile::new(&Spill::new(std::env::temp_dir()));
        file.prepare_slots(false).await.unwrap();
        let beyond_any_file = u64::MAX / PAGE_SIZE as u64;
        assert!(file.write(beyond_any_file, &image()));
        until(&file, |state| state.queued.is_empty()).await;
        assert!(file.read(beyond_any_file, ID).await.unwrap_err().to_string().contains("rows were lost"));
    }

    #[tokio::test]
    async fn released_slots_return_their_disk_space_and_are_reused() {
        let file = PageFile::new(&Spill::new(std::env::temp_dir()));
        let spare_bytes = SPARE_SLOTS_MAX as u64 * SLOT_BYTES;
        for _ in 0..2 {
            let mut slots = BTreeSet::new();
            while slots.len() < 4 * SPARE_SLOTS_MAX {
                match file.take_slot() {
                    Some(slot) => assert!(slots.insert(slot)),
                    None => file.prepare_slots(true).await.unwrap(),
                }
            }
            slots.into_iter().for_each(|slot| file.release_slot(slot));
            until(&file, |state| state.reserved_bytes.cast_unsigned() == spare_bytes).await;
            let found = file.0.disk.get().unwrap().file.metadata().unwrap();
            assert!(found.blocks() * 512 < 2 * spare_bytes && found.len() <= 4 * spare_bytes, "{found:?}");
        }
    }
}
