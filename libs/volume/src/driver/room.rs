//! Follows how much room the storage nodes have for new pages.
//!
//! The log is written in order, so a batch that no quorum has space for would block every later commit, including
//! the one that drops a table. The writer therefore stops adding pages while the nodes still have their reserves,
//! and has less log in flight the closer they get to that.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use parking_lot::Mutex;
use sextant_redo::PgId;

use super::Driver;
use super::state::{Core, Group};

/// The log that may be in flight even when there is no room.
const BACKLOG_BYTES_MIN: u64 = 512 << 10;
/// The log in flight is limited to the room divided by this. Several nodes may share a disk, and log can become
/// twice its size in pages.
const BACKLOG_SHARE: u64 = 16;

/// The room of a volume's protection groups.
pub(crate) struct Room {
    /// The smallest room of any group, in bytes, or `u64::MAX` if it is ample.
    least: AtomicU64,
    /// The groups without room, in ascending order.
    full: Mutex<Vec<PgId>>,
}

impl Room {
    pub(super) fn ample() -> Room {
        Room { least: AtomicU64::new(u64::MAX), full: Mutex::default() }
    }

    pub(crate) fn is_full(&self, pg: PgId) -> bool {
        self.least.load(Relaxed) == 0 && self.full.lock().binary_search(&pg).is_ok()
    }

    /// Returns the limit on the bytes of log that are not durable yet, if room is short.
    pub(crate) fn backlog_bytes_max(&self) -> Option<u64> {
        let least = self.least.load(Relaxed);
        (least != u64::MAX).then(|| (least / BACKLOG_SHARE).max(BACKLOG_BYTES_MIN))
    }
}

impl Core {
    /// Returns the most room that a write quorum of connected members has. Without such a quorum, writes wait anyway.
    fn room_of(&self, group: &Group) -> u64 {
        let room = |member: usize| self.nodes[group.members[member].node].link.as_ref().map(|link| link.room);
        let is_met = |bytes: &u64| {
            let members = group.membership.members().filter(|member| room(*member) >= Some(*bytes));
            group.membership.quorums().write.is_met_by(members.collect())
        };
        group.membership.members().filter_map(room).filter(is_met).max().unwrap_or(u64::MAX)
    }
}

impl Driver {
    /// Records a node's report of its room.
    pub(super) fn on_room(&self, node: usize, bytes: u64) {
        if let Some(link) = &mut self.core.borrow_mut().nodes[node].link {
            link.room = bytes;
        }
        self.publish_room();
    }

    /// Computes the room of each group from the reports of the nodes.
    pub(super) fn publish_room(&self) {
        let (Some(shared), core) = (self.shared.get(), self.core.borrow()) else { return };
        let (mut least, mut full) = (u64::MAX, Vec::new());
        if core.nodes.iter().any(|node| node.link.as_ref().is_some_and(|link| link.room != u64::MAX)) {
            for group in &core.groups {
                let room = core.room_of(group);
                least = least.min(room);
                full.extend((room == 0).then_some(group.segment.pg));
            }
        }
        *shared.room.full.lock() = full;
        shared.room.least.store(least, Relaxed);
    }
}
