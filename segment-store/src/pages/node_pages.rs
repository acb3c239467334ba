//! The page store as shared by a node's tasks: slot allocation, and reclaiming of slots and log files once no checkpoint refers to
//! them and no reader uses them.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use sextant_redo::PAGE_SIZE;
use tokio::sync::Mutex;

use crate::NodeError;
use crate::context::Context;
use crate::core::Slot;
use crate::disk::FileId;
use crate::log::{self, NodeLog};
use crate::metrics::METRICS;
use crate::node::Segments;
use crate::outage::Outage;

use super::free_slots::RUN;
use super::pins::Pins;
use super::store::{self, PageStore};

/// The maximum number of 1 MiB ranges of free slots that one call returns to the file system.
const RETURNED_AT_ONCE: usize = 64;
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
    /// Ensures that only one task at a time grows the file.
    growing: Mutex<()>,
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
            growing: Mutex::new(()),
            full_until: Cell::new(None),
            no_space_for_images: Outage::default(),
            no_space_for_checkpoint: Outage::default(),
        })
    }

    /// Returns the page store's file, if it has been created.
    pub(super) fn file(&self) -> Option<FileId> {
        self.store.borrow().file()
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
        }
        self.full_until.set(Some(self.context.host.now() + FULL_RETRY));
    }

    /// Allocates a free slot. Returns `None` if the device is full.
    pub(super) async fn allocate_slot(&self) -> Result<Option<(FileId, Slot)>, NodeError> {
        let _turn = self.growing.lock().await;
        loop {
            let free = self.store.borrow_mut().take_free();
            if let Some(found) = self.file().zip(free) {
                self.no_space_for_images.end();
                return Ok(Some(found));
            }
            if !self.grow(self.context.space.is_tight().then_some(1)).await? {
                self.on_device_full(&self.no_space_for_images, "page images");
                return Ok(None);
            }
        }
    }

    /// Grows the store until about `slots` are free, but by no more than `bytes_max`.
    pub(crate) async fn allocate_ahead(&self, slots: usize, bytes_max: u64) -> Result<(), NodeError> {
        let _turn = self.growing.lock().await;
        let free = || self.store.borrow().bytes().1 / PAGE_SIZE as u64;
        let goal = (slots as u64).min(free() + bytes_max / PAGE_SIZE as u64);
        while free() + u64::from(RUN) <= goal && self.grow(u32::try_from(goal - free()).ok()).await? {}
        Ok(())
    }

    /// Adds free slots; see [`PageStore::grown`]. Returns false if the device is full. The caller holds `growing`.
    async fn grow(&self, wanted: Option<u32>) -> Result<bool, NodeError> {
        let disk = &*self.context.disk;
        let (file, run, slots, before) = {
            let store = self.store.borrow();
            (store.file(), store.run_to_reserve(), store.grown(wanted), store.bytes().0)
        };
        if let Some((file, run)) = file.zip(run) {
            if store::reserve(disk, file, run).await? {
                self.store.borrow_mut().reserved(run);
            }
        } else if let Some(file) = store::grow(disk, file, slots).await? {
            self.store.borrow_mut().set_slots(file, slots);
        }
        let gained = self.store.borrow().bytes().0 - before;
        self.context.space.count_written(gained);
        Ok(gained > 0)
    }

    /// Probes for free space, so that a disk-full outage ends even if no image needs to be written.
    pub(super) async fn look_for_space(&self) -> Result<(), NodeError> {
        if self.no_space_for_images.is_on()
            && !self.is_device_full()
            && let Some((_, slot)) = self.allocate_slot().await?
        {
            self.release([slot]);
        }
        Ok(())
    }

    /// Frees slots immediately. Neither the page map nor a checkpoint may still refer to them.
    pub(crate) fn release(&self, slots: impl IntoIterator<Item = Slot>) {
        self.store.borrow_mut().release(slots);
    }

    /// Returns surplus free space of the page store to the file system.
    pub(super) async fn return_free_space(&self) -> Result<(), NodeError> {
        // Hold this lock so that the file does not grow meanwhile. The work below is bounded, so an
        // allocation does not wait long for the lock.
        let _turn = self.growing.lock().await;
        let space = &self.context.space;
        for _ in 0..RETURNED_AT_ONCE {
            let (file, run) = {
                let mut store = self.store.borrow_mut();
                (store.file(), store.run_to_give_back(space.is_tight().then(|| space.owed_slots())))
            };
            let Some((file, run)) = file.zip(run) else { break };
            store::give_back(&*self.context.disk, file, run).await?;
        }
        Ok(())
    }

    /// Makes freed slots and log files reusable once no reader has them pinned.
    pub(super) async fn reclaim_freed_space(&self) -> Result<(), NodeError> {
        for freed in self.pins.collect() {
            self.release(freed.slots);
            for (number, file) in freed.log_files {
                self.log.hot.borrow_mut().remove_file(number);
                self.log.empty_files.borrow_mut().push((number, file));
            }
        }
        self.delete_excess_log_files().await
    }

    /// Deletes empty log files in excess of the log budget. One is kept for when the active file fills, because a recycled file
    /// needs no zero-filling. On a full disk, only two files are kept in all.
    async fn delete_excess_log_files(&self) -> Result<(), NodeError> {
        let Context { disk, space, .. } = &*self.context;
        loop {
            let excess = {
                let mut empty = self.log.empty_files.borrow_mut();
                let all = self.log.hot.borrow().file_count() + empty.len();
                let is_excess = all > space.options().log_files_max() && empty.len() > 1;
                if is_excess || all > 2 && space.spare_files() == 0 { empty.pop() } else { None }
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
