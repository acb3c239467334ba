//! One part of the lock table. This code never blocks. All locks on the rows of a [`Block`] are in the same shard.
//!
//! Invariants:
//! - If a row's queue has a waiter, it also has all holders that were in bitmaps. Waking and deadlock detection read only queues.
//! - A request in a block where another owner's versions serve as locks is granted only after the requester has read the row.
//! - From before that read until the request is decided, the requester holds the row's [`LockKey::Turn`]. No lock on the row is left
//!   to a version during that time, so the requester finds each lock either in the row or here.

use std::collections::hash_map::Entry;

use foldhash::HashMap;
use roaring::RoaringBitmap;
use sextant_redo::PageId;
use tokio::sync::oneshot;

use super::queue::{Acquired, Queue, QueuePolicy};
use super::{Block, BlockLocks, BlockRow, LockKey, LockWait, Mode};
use crate::txn::LockOwner;

/// The mode of a [`LockKey::Turn`] with which a requester reads the row. It conflicts with nothing.
const READING: u8 = 1 << 4;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Request {
    pub(crate) owner: LockOwner,
    pub(crate) key: LockKey,
    pub(crate) mode: Mode,
    pub(crate) wait: LockWait,
    /// Whether a free row is locked in a bitmap instead of a queue.
    pub(crate) is_compact: bool,
}

#[derive(Debug)]
pub(crate) enum Answer {
    /// The queue has granted the lock. Holds the owner's previous modes, or `None` if those covered the request.
    Granted(Option<u8>),
    GrantedInBitmap(BlockRow),
    Refused,
    /// The owner waits in the queue.
    Queued {
        woken: oneshot::Receiver<()>,
        /// The modes that it holds so far.
        held: u8,
        /// Whether it and another holder each wait for the other to release the lock.
        is_deadlock: bool,
    },
}

/// The owners whose versions may lock a row, each with the root of the table's tree.
pub(crate) type VersionOwners = Vec<(LockOwner, PageId)>;

struct BlockHolder {
    owner: LockOwner,
    locks: BlockLocks,
    /// The rows whose locks have moved from `locks` to their queues.
    queued: RoaringBitmap,
}

#[derive(Default)]
pub(crate) struct Shard {
    pub(super) queues: HashMap<LockKey, Queue>,
    blocks: HashMap<Block, Vec<BlockHolder>>,
}

impl Shard {
    /// Calls `f` on a lock's queue, which exists only while it is not empty.
    pub(super) fn with_queue<R>(&mut self, key: LockKey, f: impl FnOnce(&mut Queue) -> R) -> R {
        let mut queue = match self.queues.entry(key) {
            Entry::Occupied(queue) => queue,
            Entry::Vacant(place) => place.insert_entry(Queue::default()),
        };
        let result = f(queue.get_mut());
        if queue.get().is_empty() {
            queue.remove();
        }
        result
    }

    fn holders(&self, block: Block) -> &[BlockHolder] {
        self.blocks.get(&block).map_or(&[], Vec::as_slice)
    }

    fn holder(&mut self, owner: LockOwner, block: Block) -> &mut BlockHolder {
        let holders = self.blocks.entry(block).or_insert_with(|| Vec::with_capacity(1));
        let at = holders.iter().position(|holder| holder.owner == owner).unwrap_or(holders.len());
        if at == holders.len() {
            holders.push(BlockHolder { owner, locks: BlockLocks::default(), queued: RoaringBitmap::new() });
        }
        &mut holders[at]
    }

    /// Returns the modes that `owner` has in bitmaps, and those of all other owners.
    fn bitmap_modes(&self, owner: LockOwner, row: BlockRow) -> (u8, u8) {
        self.holders(row.block).iter().fold((0, 0), |(own, others), holder| {
            let modes = holder.locks.modes(row.offset);
            if holder.owner == owner { (modes, others) } else { (own, others | modes) }
        })
    }

    /// Returns the modes that `owner` holds, except through a row version.
    pub(crate) fn modes_of(&self, owner: LockOwner, key: LockKey) -> u8 {
        let in_bitmaps = BlockRow::of(key).map_or(0, |row| self.bitmap_modes(owner, row).0);
        in_bitmaps | self.queues.get(&key).map_or(0, |queue| queue.held(owner))
    }

    pub(crate) fn version_owners(&self, asker: LockOwner, block: Block) -> VersionOwners {
        let others = self.holders(block).iter().filter(|holder| holder.owner != asker);
        others.filter_map(|holder| Some((holder.owner, holder.locks.versions?))).collect()
    }

    /// Answers a request for a row. Returns `None` if the owner must read the row first, and then call
    /// [`Shard::request_after_reading`] or release the row's turn.
    pub(crate) fn request_row(&mut self, request: Request, row: BlockRow) -> Option<Answer> {
        let has_versions =
            |holder: &BlockHolder| holder.owner != request.owner && holder.locks.versions.is_some();
        if self.holders(row.block).iter().any(has_versions) {
            self.with_queue(row.turn(), |queue| queue.add_modes(request.owner, READING));
            return None;
        }
        Some(self.request(request))
    }

    pub(crate) fn request_after_reading(&mut self, request: Request, row: BlockRow) -> Answer {
        self.release(request.owner, row.turn());
        self.request(request)
    }

    /// Answers a request that no row version stands against.
    pub(super) fn request(&mut self, request: Request) -> Answer {
        let Request { owner, key, mode, wait, is_compact } = request;
        let Some(row) = BlockRow::of(key) else { return self.request_in_queue(request, 0) };
        let (own, others) = self.bitmap_modes(owner, row);
        if own & mode.implied_by != 0 {
            return Answer::Granted(None);
        }
        if others & mode.conflicts != 0 {
            if wait == LockWait::NoWait {
                return Answer::Refused;
            }
            self.move_to_queue(row);
        } else if is_compact && !self.queues.contains_key(&key) {
            self.holder(owner, row.block).locks.insert(row.offset, mode.bit);
            return Answer::GrantedInBitmap(row);
        }
        let answer = self.request_in_queue(request, own);
        if matches!(answer, Answer::Queued { .. }) {
            self.move_to_queue(row);
        }
        answer
    }

    fn request_in_queue(
        &mut self,
        Request { owner, key, mode, wait, .. }: Request,
        in_bitmaps: u8,
    ) -> Answer {
        let policy = match (key, wait) {
            (LockKey::Row(..), _) => QueuePolicy::BypassWaiters,
            (_, LockWait::Block) => QueuePolicy::Fair,
            (_, LockWait::NoWait) => QueuePolicy::Strict,
        };
        self.with_queue(key, |queue| match queue.acquire(owner, mode, policy) {
            Acquired::Granted(before) => Answer::Granted(before.map(|modes| modes | in_bitmaps)),
            Acquired::Blocked if wait == LockWait::NoWait => Answer::Refused,
            Acquired::Blocked => {
                let (wake, woken) = oneshot::channel();
                let is_deadlock = queue.is_upgrade_deadlock(owner, mode);
                queue.wait(owner, mode, wake);
                Answer::Queued { woken, held: queue.held(owner) | in_bitmaps, is_deadlock }
            }
        })
    }

    fn move_to_queue(&mut self, row: BlockRow) {
        for holder in self.blocks.get_mut(&row.block).into_iter().flatten() {
            let modes = holder.locks.modes(row.offset);
            if modes != 0 {
                holder.locks.remove(row.offset, modes);
                holder.queued.insert(row.offset);
                self.queues.entry(row.key()).or_default().add_modes(holder.owner, modes);
            }
        }
    }

    /// Declares that the versions of `owner` in this block of the tree at `root` serve as locks. Returns whether that is new, or
    /// `None` if it has declared another tree, as before a TRUNCATE.
    pub(crate) fn declare_versions(&mut self, owner: LockOwner, block: Block, root: PageId) -> Option<bool> {
        let versions = &mut self.holder(owner, block).locks.versions;
        let is_new = versions.is_none();
        (*versions.get_or_insert(root) == root).then_some(is_new)
    }

    fn is_contended(&self, row: BlockRow) -> bool {
        self.queues.contains_key(&row.key()) || self.queues.contains_key(&row.turn())
    }

    /// Drops modes for which a declared version of `owner` stands, unless another owner wants the row. Returns whether it did.
    pub(crate) fn leave_to_version(&mut self, owner: LockOwner, row: BlockRow, modes: u8) -> bool {
        if self.is_contended(row) {
            return false;
        }
        self.holder(owner, row.block).locks.remove(row.offset, modes);
        true
    }

    /// Whether `owner` may lock a row just by writing a declared version. It must hold the leaf's latch until it has done so.
    pub(crate) fn is_free_for(&self, owner: LockOwner, row: BlockRow) -> bool {
        !self.is_contended(row) && self.bitmap_modes(owner, row).1 == 0
    }

    /// Gives `owner` locks that are known to be free.
    pub(crate) fn restore_block(&mut self, owner: LockOwner, block: Block, locks: &BlockLocks) {
        self.holder(owner, block).locks.add_all(locks);
    }

    /// Releases locks that were granted in bitmaps, wherever they are now.
    pub(crate) fn release_block(&mut self, owner: LockOwner, block: Block, locks: &BlockLocks) {
        let holder = self.holder(owner, block);
        holder.locks.remove_all(locks);
        let mut queued = std::mem::take(&mut holder.queued);
        for offset in &queued & locks.offsets() {
            self.with_queue(BlockRow { block, offset }.key(), |queue| {
                queue.reduce(owner, !locks.modes(offset));
                if queue.held(owner) == 0 {
                    queued.remove(offset);
                }
            });
        }
        self.holder(owner, block).queued = queued;
        if let Entry::Occupied(mut holders) = self.blocks.entry(block) {
            holders.get_mut().retain(|holder| !(holder.locks.is_empty() && holder.queued.is_empty()));
            if holders.get().is_empty() {
                holders.remove();
            }
        }
    }

    /// Removes `owner` from a lock's queue.
    pub(crate) fn release(&mut self, owner: LockOwner, key: LockKey) {
        self.with_queue(key, |queue| queue.remove(owner));
    }
}
