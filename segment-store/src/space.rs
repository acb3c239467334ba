//! Keeps a storage node working while its disk fills up.
//!
//! | the disk has | the node |
//! | --- | --- |
//! | less room than eight log budgets | retains less log |
//! | less room than [`TIGHT_FILES`] log files | allocates the pages of its log in advance, and frees space promptly |
//! | less room than two log files | creates no more of them, and delays appends until one is recycled |
//! | no room | tells the writers, which stop adding pages; goes on with its reserve |
//!
//! *Room* is the space that remains for new pages after the reserve, the pages that the log will become, and
//! the slack that compaction needs. A node whose page store cannot grow has none, however much space the file
//! system reports, as under a quota.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use sextant_node::conditions::{self, Kind};
use sextant_node::disk_reserve::{DiskReserve, ReservedSpace};
use sextant_redo::{PAGE_SIZE, PageId};
use tokio::sync::{Notify, watch};

use crate::node::{Node, NodeOptions};
use crate::outage::Outage;

/// The size of the reserve, in log files.
pub(crate) const RESERVE_FILES: u64 = 2;
const TIGHT_FILES: u64 = 16;
/// Writers are not told about room of this size or more, because they cannot have that much log in flight.
const AMPLE_BYTES: u64 = 1 << 30;
/// The longest time between two measurements.
const INTERVAL: Duration = Duration::from_millis(250);
/// The least that the node writes between two measurements that come sooner.
const STEP_BYTES_MIN: u64 = 256 << 10;

/// The latest measurement. A node that is never measured, as in the simulator, has ample space.
pub(crate) struct Space {
    options: NodeOptions,
    /// The part of the room that is free in the file system, and not in the page store.
    spare: Cell<u64>,
    /// The bytes of page images that the log will become, at most.
    owed: Cell<u64>,
    /// The room that the file system's figures give.
    measured_room: Cell<u64>,
    /// The room, rounded down to a power of two so that it rarely changes, or `u64::MAX` if it is ample.
    pub(crate) room: watch::Sender<u64>,
    pub(crate) no_room: Outage,
    /// Whether the next log file has to wait until an old one is freed.
    pub(crate) lacks_log_file: Cell<bool>,
    unmeasured: Cell<u64>,
    due: Notify,
}

impl Space {
    pub(crate) fn new(options: NodeOptions) -> Space {
        Space {
            options,
            spare: Cell::new(u64::MAX),
            owed: Cell::new(0),
            measured_room: Cell::new(u64::MAX),
            room: watch::Sender::new(u64::MAX),
            no_room: Outage::default(),
            lacks_log_file: Cell::new(false),
            unmeasured: Cell::new(0),
            due: Notify::new(),
        }
    }

    fn record(&self, disk: ReservedSpace, free_slot_bytes: u64, owed: u64) {
        let free = disk.free_bytes.saturating_sub(disk.reserve_bytes / 2);
        let room = if disk.is_in_use { 0 } else { free.saturating_add(free_slot_bytes).saturating_sub(owed) };
        self.spare.set(room.min(free));
        self.owed.set(owed);
        self.measured_room.set(room);
    }

    /// Tells the writers of a change in the room.
    fn publish(&self, is_store_refused: bool) {
        let room = if is_store_refused { 0 } else { self.measured_room.get() };
        let rounded = match room {
            0..STEP_BYTES_MIN => 0,
            AMPLE_BYTES.. => u64::MAX,
            _ => 1 << room.ilog2(),
        };
        self.room.send_if_modified(|told| std::mem::replace(told, rounded) != rounded);
    }

    /// Counts bytes that the node has written or allocated. It measures again before they can use up its room.
    pub(crate) fn count_written(&self, bytes: u64) {
        self.unmeasured.set(self.unmeasured.get().saturating_add(bytes));
        if self.unmeasured.get() >= (self.spare.get() / 32).max(STEP_BYTES_MIN) {
            self.measure_soon();
        }
    }

    /// Has the room measured and published at once.
    pub(crate) fn measure_soon(&self) {
        self.due.notify_one();
    }

    /// Returns how many more log files would fit.
    pub(crate) fn spare_files(&self) -> u64 {
        self.spare.get() / self.options.log_file_bytes
    }

    pub(crate) fn is_tight(&self) -> bool {
        self.spare_files() < TIGHT_FILES
    }

    pub(crate) fn is_full(&self) -> bool {
        *self.room.borrow() == 0
    }

    /// Returns the number of free slots that the page store should have while space is tight.
    pub(crate) fn owed_slots(&self) -> usize {
        self.owed.get() as usize / PAGE_SIZE
    }

    /// Returns the node's options with the log budget that the disk allows.
    pub(crate) fn options(&self) -> NodeOptions {
        let allowed = (self.spare.get() / 8).max(self.options.log_file_bytes);
        NodeOptions { log_budget_bytes: self.options.log_budget_bytes.min(allowed), ..self.options }
    }
}

/// Estimates the size of the images that the log will become. A new page is at least half full, on average.
fn owed_bytes(node: &Node, disk: ReservedSpace) -> u64 {
    let by_log = 2 * node.log.bytes_needed();
    if disk.free_bytes.saturating_sub(by_log) > 2 * TIGHT_FILES * node.context.options.log_file_bytes {
        return by_log;
    }
    let store = node.store();
    let pages = store.segments().values().flat_map(|slot| slot.pages.pending_from(PageId(0)));
    (pages.take(by_log as usize / PAGE_SIZE).count() * PAGE_SIZE) as u64
}

/// Computes the room from a measurement, if the file system has given one, and from the state of the page store.
pub(crate) fn update_room(node: &Node, measured: Option<ReservedSpace>) {
    let space = &node.context.space;
    if let Some(disk) = measured {
        let slack = node.pages.store.borrow().slack_bytes();
        space.record(disk, node.page_store_bytes().1, owed_bytes(node, disk) + slack);
    }
    space.publish(node.pages.device_full_for().is_some());
    if !space.is_full() {
        space.no_room.end();
    } else if space.no_room.begin(node.context.host.now()) {
        tracing::warn!("the device is full: this node has no room for new pages. Enlarge the disk");
    }
}

/// Measures the disk and manages the reserve until the node fails.
pub(crate) async fn watch(node: Rc<Node>, reserve: DiskReserve) {
    let (space, mut was_in_use) = (&node.context.space, false);
    while !node.context.has_failed() {
        space.unmeasured.set(0);
        let reserve = reserve.clone();
        let measured = tokio::task::spawn_blocking(move || reserve.adjust()).await.ok().and_then(Result::ok);
        update_room(&node, measured);
        if let Some(disk) = measured {
            if std::mem::replace(&mut was_in_use, disk.is_in_use) != disk.is_in_use {
                report_reserve(disk);
            }
            if space.is_tight() && !disk.is_in_use {
                // Nothing else on the file system can then take the space that is needed to free the log.
                let bytes_max = disk.free_bytes.saturating_sub(disk.reserve_bytes / 2);
                if let Err(error) = node.pages.allocate_ahead(space.owed_slots(), bytes_max).await {
                    node.context.fail(error);
                }
            }
        }
        tokio::select! {
            () = space.due.notified() => {}
            () = node.context.idle.sleep(&*node.context.host, INTERVAL), if !space.is_tight() => {}
            () = tokio::time::sleep(INTERVAL), if space.is_tight() => {}
        }
    }
}

fn report_reserve(disk: ReservedSpace) {
    let what =
        format!("its disk is full, and it has released its reserve of {} MiB", disk.reserve_bytes >> 20);
    match disk.is_in_use {
        true => tracing::warn!(bytes = disk.reserve_bytes, "released the reserve of disk space"),
        false => tracing::info!("the reserve of disk space is restored"),
    }
    conditions::set(Kind::ReserveInUse, "", disk.is_in_use.then_some(what));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_log_shrinks_before_the_room_ends() {
        let sizes =
            NodeOptions { log_file_bytes: 64 << 20, log_budget_bytes: 1 << 30, ..crate::testing::options() };
        let space = Space::new(sizes);
        let at = |free_mib: u64, owed_mib: u64, is_in_use| {
            let disk = ReservedSpace { free_bytes: free_mib << 20, reserve_bytes: 128 << 20, is_in_use };
            space.record(disk, 0, owed_mib << 20);
            space.publish(false);
            (space.options().log_budget_bytes >> 20, space.is_tight(), *space.room.borrow())
        };
        assert_eq!(at(100_000, 2000, false), (1024, false, u64::MAX));
        assert_eq!(at(5064, 1000, false), (500, false, u64::MAX));
        assert_eq!(at(264, 100, false), (64, true, 64 << 20));
        assert_eq!(at(264, 200, false), (64, true, 0));
        assert_eq!(at(200, 0, true), (64, true, 0), "a released reserve is not room");
    }
}
