//! The page store as shared by a node's tasks: slot allocation, and reclaiming of slots and log files once no checkpoint refers to
//! them and no reader uses them.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use sextant_redo::wire::SegmentError;
use sextant_redo::{PAGE_SIZE, PageId};
use tokio::sync::Mutex;

use crate::NodeError;
use crate::context::Context;
use crate::core::{PageBase, Slot};
use crate::disk::FileId;
use crate::log::{self, NodeLog};
use crate::metrics::METRICS;
use crate::node::Segments;
use crate::outage::Outage;

use super::PageStoreEvent;
use super::allocator::{RUN_BYTES, RUNS_PER_GROUP};
use super::codec::{self, StoredBytes};
use super::packing::HEADROOM_RUNS;
use super::page_buf::PageBuf;
use super::pins::Pins;
use super::store::{self, PageFile, PageStore, Priority};

/// The maximum number of holes that one call punches.
const RETURNED_AT_ONCE: usize = 16;
/// A store that is being written keeps at least this many free runs.
const KEPT_RUNS_MIN: u64 = HEADROOM_RUNS + 1;
/// The delay before retrying an allocation on a full disk.
const FULL_RETRY: Duration = Duration::from_secs(5);

/// Slots and log files that the newest checkpoint no longer refers to.
#[derive(Debug)]
pub(crate) struct RetiredSpace {
    pub(super) slots: Vec<Slot>,
    pub(super) log_files: Vec<(u32, FileId)>,
}

/// A node's page store with its reader pins and disk-full state.
pub(crate) struct NodePages {
    pub(crate) context: Rc<Context>,
    pub(crate) segments: Segments,
    pub(crate) log: Rc<NodeLog>,
    pub(crate) store: RefCell<PageStore>,
    /// Readers take a pin before they look up slots or log addresses.
    pub(crate) pins: Pins<RetiredSpace>,
    /// Ensures that only one task at a time grows the files, punches holes or appends to a run.
    pub(super) allocating: Mutex<()>,
    /// Whether the cluster's feature level allows packed slots. The materializer then switches to them.
    pub(crate) may_pack: Cell<bool>,
    /// Whether clients write, so that images are staged.
    pub(super) stages: Cell<bool>,
    pub(crate) events: RefCell<BTreeMap<PageStoreEvent, u64>>,
    /// The error of a failed write, after which nothing more is written.
    pub(super) write_error: RefCell<Option<String>>,
    /// When a page copy from a peer last advanced.
    pub(crate) copied_at: Cell<Option<Duration>>,
    full_until: Cell<Option<Duration>>,
    no_space_for_images: Outage,
    pub(super) no_space_for_checkpoint: Outage,
}

impl NodePages {
    pub(crate) fn new(
        context: Rc<Context>,
        segments: Segments,
        log: Rc<NodeLog>,
        store: PageStore,
    ) -> Rc<NodePages> {
        Rc::new(NodePages {
            context,
            segments,
            log,
            store: RefCell::new(store),
            pins: Pins::new(),
            allocating: Mutex::new(()),
            may_pack: Cell::new(false),
            stages: Cell::new(true),
            events: RefCell::default(),
            write_error: RefCell::default(),
            copied_at: Cell::new(None),
            full_until: Cell::new(None),
            no_space_for_images: Outage::default(),
            no_space_for_checkpoint: Outage::default(),
        })
    }

    pub(super) fn is_packed(&self) -> bool {
        self.store.borrow().is_packed
    }

    /// Switches to packed slots if that is allowed. It must not happen during a checkpoint.
    pub(super) fn start_packing(&self) {
        if self.may_pack.get() && !self.is_packed() {
            let mut store = self.store.borrow_mut();
            store.is_packed = true;
            tracing::info!(
                bytes_to_convert = store.space.live_bytes(),
                "the page store now compresses pages"
            );
        }
    }

    /// See [`store::read_slots`].
    pub(super) async fn read_slots(&self, pairs: &[[Slot; 2]], priority: Priority) -> Vec<StoredBytes> {
        store::read_slots(&*self.context.disk, &self.store, pairs, priority).await
    }

    /// Reads a slot and its delta without verifying them.
    pub(super) async fn read_pair(&self, pair: [Slot; 2]) -> StoredBytes {
        self.read_slots(&[pair], Priority::Foreground).await.swap_remove(0)
    }

    /// Reads an image and verifies it against the page index.
    pub(crate) async fn read_image(&self, number: PageId, base: PageBase) -> Result<PageBuf, SegmentError> {
        codec::decode(self.read_pair(base.slots()).await, number, base)
    }

    /// Verifies images with background reads, and returns the damaged ones.
    pub(crate) async fn find_damage(&self, images: &[(PageId, PageBase)]) -> Vec<(PageId, SegmentError)> {
        let slots: Vec<[Slot; 2]> = images.iter().map(|(_, base)| base.slots()).collect();
        let mut damaged = Vec::new();
        for (&(page, base), mut read) in
            images.iter().zip(self.read_slots(&slots, Priority::Background).await)
        {
            if read.is_err() {
                // The failed transfer may have covered other pages too.
                read = self.read_pair(base.slots()).await;
            }
            damaged.extend(codec::decode(read, page, base).err().map(|error| (page, error)));
            tokio::task::yield_now().await;
        }
        damaged
    }

    /// Whether the device was recently found to have no space for page images.
    pub(crate) fn is_device_full(&self) -> bool {
        self.full_until.get().is_some_and(|at| self.context.host.now() < at)
    }

    /// Returns how long the device has had no space for images or checkpoints.
    pub(crate) fn device_full_for(&self) -> Option<Duration> {
        let now = self.context.host.now();
        self.no_space_for_images.duration(now).max(self.no_space_for_checkpoint.duration(now))
    }

    /// Records that the disk had no space for `what`, and suspends work that needs space for a while.
    pub(super) fn on_device_full(&self, outage: &Outage, what: &str) {
        METRICS.error("disk_full");
        if outage.begin(self.context.host.now()) {
            tracing::warn!("no space for {what}; the log is retained until space is freed");
            self.context.space.measure_soon();
        }
        self.full_until.set(Some(self.context.host.now() + FULL_RETRY));
    }

    /// Allocates a whole slot. Returns `None` if the device is full.
    pub(super) async fn allocate_slot(&self) -> Result<Option<Slot>, NodeError> {
        let _turn = self.allocating.lock().await;
        loop {
            let free = self.store.borrow_mut().space.take_whole_slot();
            if free.is_some() {
                self.no_space_for_images.end();
                return Ok(free);
            }
            if !self.provide_runs(1).await? {
                return Ok(None);
            }
        }
    }

    /// Grows the store until `count` runs are free. Returns false if the device is full. The caller holds
    /// `allocating`.
    pub(super) async fn provide_runs(&self, count: u64) -> Result<bool, NodeError> {
        while self.store.borrow().space.free_runs() < count {
            let step = if self.context.space.is_tight() { 1 } else { self.growth_runs() };
            // A quota can refuse a large step although the file system reports ample space.
            let has_grown = self.grow(step).await? || step > 1 && self.grow(1).await?;
            if !has_grown {
                self.on_device_full(&self.no_space_for_images, "page images");
                return Ok(false);
            }
        }
        self.no_space_for_images.end();
        Ok(true)
    }

    /// Returns the number of runs by which the store grows while the disk has ample space.
    fn growth_runs(&self) -> u64 {
        (self.store.borrow().space.held_bytes() / RUN_BYTES / 16).clamp(1, RUNS_PER_GROUP)
    }

    /// Grows the store until about `slots` uncompressed pages would fit, but by no more than `bytes_max`.
    pub(crate) async fn allocate_ahead(&self, slots: usize, bytes_max: u64) -> Result<(), NodeError> {
        let _turn = self.allocating.lock().await;
        let free = || self.store.borrow().bytes().1;
        let goal = (slots as u64 * PAGE_SIZE as u64).min(free().saturating_add(bytes_max));
        let missing = || (goal.saturating_sub(free()) / RUN_BYTES).min(RUNS_PER_GROUP);
        while missing() > 0 && self.grow(missing()).await? {}
        Ok(())
    }

    /// Fills a hole, or else adds up to `runs` to the files. Returns false if the device is full. The caller
    /// holds `allocating`.
    async fn grow(&self, runs: u64) -> Result<bool, NodeError> {
        let held = || self.store.borrow().space.held_bytes();
        let (before, hole) = (held(), self.store.borrow().space.first_hole());
        let grown = match hole {
            Some(run) => self.fill_hole(run).await,
            None => self.extend(runs).await,
        };
        self.context.space.count_written(held() - before);
        match grown {
            Ok(()) => Ok(true),
            Err(error) if crate::disk::is_out_of_space(&error) => Ok(false),
            Err(error) => Err(NodeError::disk("extending the page store")(error)),
        }
    }

    async fn fill_hole(&self, run: u64) -> io::Result<()> {
        let (file, at) = self.store.borrow().locate(run * RUN_BYTES)?;
        self.context.disk.reserve(file, at, RUN_BYTES).await?;
        self.store.borrow_mut().space.fill_hole(run);
        Ok(())
    }

    async fn extend(&self, runs: u64) -> io::Result<()> {
        let (file, range) = self.store.borrow().plan_growth(runs).ok_or(io::ErrorKind::StorageFull)?;
        let (disk, start, len) = (&self.context.disk, range.start, range.end - range.start);
        let id = match file {
            Some(id) => disk.extend(id, len).await.map(|()| id)?,
            None => disk.create(&store::file_name(start), len).await?,
        };
        self.store.borrow_mut().record_growth(PageFile { id, start, len });
        Ok(())
    }

    /// Probes for free space, so that a disk-full outage ends even if no image needs to be written.
    pub(super) async fn look_for_space(&self) -> Result<(), NodeError> {
        if !self.no_space_for_images.is_on() || self.is_device_full() {
            return Ok(());
        }
        if self.is_packed() {
            let _turn = self.allocating.lock().await;
            self.provide_runs(if self.context.space.is_tight() { KEPT_RUNS_MIN } else { 1 }).await?;
        } else {
            self.release(self.allocate_slot().await?);
        }
        Ok(())
    }

    /// Frees new slots immediately. The page map must never have referred to them.
    pub(crate) fn release(&self, slots: impl IntoIterator<Item = Slot>) {
        self.store.borrow_mut().space.release(slots);
    }

    /// Returns the number of free runs that will not be needed soon.
    fn surplus_runs(&self, is_at_rest: bool) -> u64 {
        let (store, disk) = (self.store.borrow(), &self.context.space);
        let (held, unused) = store.bytes();
        let beyond = |kept: u64| unused.saturating_sub(kept).div_ceil(RUN_BYTES);
        let free = store.space.free_runs();
        if disk.is_tight() {
            let owed = (disk.owed_slots() * PAGE_SIZE) as u64;
            beyond(owed + KEPT_RUNS_MIN * RUN_BYTES).min(free.saturating_sub(KEPT_RUNS_MIN))
        } else if !store.is_packed {
            beyond((held - unused).max(KEPT_RUNS_MIN * RUN_BYTES))
        } else if is_at_rest {
            free
        } else {
            free.saturating_sub(self.growth_runs().max(KEPT_RUNS_MIN))
        }
    }

    /// Returns surplus free space to the file system. `is_at_rest` says that no writes are expected. Returns
    /// true if there may be more.
    pub(super) async fn return_free_space(&self, is_at_rest: bool) -> Result<bool, NodeError> {
        for _ in 0..RETURNED_AT_ONCE {
            // The lock keeps a hole from being filled before it is punched.
            let _turn = self.allocating.lock().await;
            let surplus = self.surplus_runs(is_at_rest);
            let runs = {
                let space = &mut self.store.borrow_mut().space;
                space.make_holes(surplus).or_else(|| space.next_unswept())
            };
            let Some(runs) = runs else { return Ok(false) };
            self.punch(runs).await.map_err(NodeError::disk("releasing page store space"))?;
        }
        Ok(true)
    }

    /// Gives the space of new holes to the file system. The caller holds `allocating`.
    pub(super) async fn punch(&self, runs: Range<u64>) -> io::Result<()> {
        let (file, at) = self.store.borrow().locate(runs.start * RUN_BYTES)?;
        self.context.disk.release(file, at, (runs.end - runs.start) * RUN_BYTES).await
    }

    /// Makes freed slots and log files reusable once no reader has them pinned.
    pub(super) async fn reclaim_freed_space(&self) -> Result<(), NodeError> {
        for freed in self.pins.collect() {
            self.store.borrow_mut().space.reclaim(freed.slots);
            for (number, file) in freed.log_files {
                self.log.hot.borrow_mut().remove_file(number);
                self.log.empty_files.borrow_mut().push((number, file));
            }
        }
        self.delete_excess_log_files().await
    }

    /// Deletes the empty log files with which the log would have more than `files_max`, unless the log waits for one.
    pub(super) async fn delete_empty_log_files(&self, files_max: usize) -> Result<(), NodeError> {
        self.delete_log_files_while(|all, _| {
            // The next file may still be being zero-filled, and is then not counted yet.
            let coming = usize::from(self.log.hot.borrow().spare_file_count() == 0);
            all + coming > files_max && !self.context.space.lacks_log_file.get()
        })
        .await
    }

    /// Deletes empty log files in excess of the log budget. One is kept for when the active file fills, because a recycled file
    /// needs no zero-filling. On a full disk, only two files are kept in all.
    async fn delete_excess_log_files(&self) -> Result<(), NodeError> {
        let space = &self.context.space;
        self.delete_log_files_while(|all, empty| {
            all > space.options().log_files_max() && empty > 1 || all > 2 && space.spare_files() == 0
        })
        .await
    }

    /// Deletes empty log files for as long as `is_excess` holds for the numbers of all files and of empty ones.
    async fn delete_log_files_while(
        &self,
        is_excess: impl Fn(usize, usize) -> bool,
    ) -> Result<(), NodeError> {
        let disk = &self.context.disk;
        loop {
            let excess = {
                let mut empty = self.log.empty_files.borrow_mut();
                let all = self.log.hot.borrow().file_count() + empty.len();
                if is_excess(all, empty.len()) { empty.pop() } else { None }
            };
            let Some((number, file)) = excess else {
                return Ok(());
            };
            disk.close(file);
            let name = log::file_name(number);
            disk.delete(&name).await.map_err(NodeError::disk(format!("deleting {name}")))?;
        }
    }
}
