//! The locks that one transaction holds, kept so that those after a mark can be released.
//!
//! A mark is a number of acquisitions. Locks in queues are listed one by one. Locks in bitmaps are grouped in layers, and no layer
//! spans a savepoint or a mark that [`HeldLocks::mark`] has returned.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};

use foldhash::HashMap;
use sextant_redo::PageId;

use super::{AcquiredLock, Block, BlockLocks, BlockRow, LockKey, LockManager};
use crate::txn::LockOwner;

/// The modes of this many tables are kept without an allocation.
const FIRST_TABLES: usize = 8;

/// The modes that a transaction holds on each table. Entries are never removed.
#[derive(Default)]
struct TableModes {
    first: [Option<(LockKey, u8)>; FIRST_TABLES],
    others: Option<HashMap<LockKey, u8>>,
}

impl TableModes {
    fn get(&self, key: LockKey) -> u8 {
        for slot in &self.first {
            match slot {
                Some((known, modes)) if *known == key => return *modes,
                Some(_) => {}
                None => return 0,
            }
        }
        self.others.as_ref().and_then(|others| others.get(&key)).copied().unwrap_or(0)
    }

    fn entry(&mut self, key: LockKey) -> &mut u8 {
        match self.first.iter().position(|slot| slot.is_none_or(|(known, _)| known == key)) {
            Some(at) => &mut self.first[at].get_or_insert((key, 0)).1,
            None => self.others.get_or_insert_default().entry(key).or_default(),
        }
    }
}

struct Layer {
    /// The number of acquisitions before the layer's first.
    start: usize,
    blocks: HashMap<Block, BlockLocks>,
}

#[derive(Default)]
pub(crate) struct HeldLocks {
    count: usize,
    /// The locks in queues, each with the number of acquisitions before it.
    listed: Vec<(usize, AcquiredLock)>,
    layers: Vec<Layer>,
    /// The latest acquisition in a bitmap, which can be released without a mark.
    latest: Option<(usize, BlockRow, u8)>,
    /// The mark of the innermost savepoint.
    savepoint: usize,
    highest_mark: AtomicUsize,
    /// The modes held on each table, so that a repeated request touches no shared state.
    tables: TableModes,
}

impl HeldLocks {
    /// Returns the number of acquisitions. It serves as a mark for releasing the next acquisition alone.
    pub(crate) fn count(&self) -> usize {
        self.count
    }

    pub(crate) fn mark(&self) -> usize {
        self.highest_mark.store(self.count, Ordering::Relaxed);
        self.count
    }

    fn floor(&self) -> usize {
        self.savepoint.max(self.highest_mark.load(Ordering::Relaxed))
    }

    /// Notes the mark of the innermost savepoint, and merges the layers of released ones.
    pub(crate) fn set_savepoint(&mut self, mark: usize) {
        self.savepoint = mark;
        let floor = self.floor();
        while let [.., outer, inner] = &mut self.layers[..]
            && outer.start >= floor
        {
            inner
                .blocks
                .iter()
                .for_each(|(block, locks)| outer.blocks.entry(*block).or_default().add_all(locks));
            self.layers.pop();
        }
    }

    /// Returns the keys of the locks in queues, once for each mode.
    pub(crate) fn keys(&self) -> impl ExactSizeIterator<Item = LockKey> {
        self.listed.iter().map(|(_, lock)| lock.key)
    }

    pub(crate) fn blocks(&self) -> BTreeMap<Block, BlockLocks> {
        let mut all = BTreeMap::<Block, BlockLocks>::new();
        for (block, locks) in self.layers.iter().flat_map(|layer| &layer.blocks) {
            all.entry(*block).or_default().add_all(locks);
        }
        all
    }

    pub(crate) fn push(&mut self, lock: AcquiredLock) {
        self.listed.push((self.count, lock));
        self.count += 1;
    }

    pub(crate) fn table_modes(&self, key: LockKey) -> u8 {
        self.tables.get(key)
    }

    pub(crate) fn push_table(&mut self, key: LockKey, modes: u8) {
        let held = self.tables.entry(key);
        let before = *held;
        *held |= modes;
        self.push(AcquiredLock { key, before });
    }

    pub(crate) fn push_row(&mut self, row: BlockRow, bit: u8) {
        self.latest = Some((self.count, row, bit));
        self.push_block(row.block).insert(row.offset, bit);
    }

    /// Counts an acquisition in a block, and returns the place for it.
    pub(crate) fn push_block(&mut self, block: Block) -> &mut BlockLocks {
        if self.layers.last().is_none_or(|layer| layer.start < self.floor()) {
            self.layers.push(Layer { start: self.count, blocks: HashMap::default() });
        }
        self.count += 1;
        let top = self.layers.len() - 1;
        self.layers[top].blocks.entry(block).or_default()
    }

    /// Forgets those of a row's `modes` for which a version just written can stand. A lock from before the innermost savepoint stays,
    /// because it would outlive the version.
    pub(crate) fn leave_to_version(
        &mut self,
        (table, owner): (&LockManager, LockOwner),
        (root, row): (PageId, BlockRow),
        modes: u8,
    ) {
        let floor = self.floor();
        let layer = self.layers.last_mut().filter(|layer| layer.start >= floor);
        let Some(locks) = layer.and_then(|layer| layer.blocks.get_mut(&row.block)) else { return };
        let modes = modes & locks.modes(row.offset);
        if modes == 0 {
            return;
        }
        let mut shard = table.shard_of_block(row.block).lock();
        let Some(is_new) = shard.declare_versions(owner, row.block, root) else { return };
        if is_new {
            locks.versions = Some(root);
        }
        if shard.leave_to_version(owner, row, modes) {
            locks.remove(row.offset, modes);
        }
    }

    /// Releases the acquisitions from `mark` on. Table locks belong to the `session`.
    pub(crate) fn release_since(
        &mut self,
        table: &LockManager,
        (owner, session): (LockOwner, LockOwner),
        mark: usize,
    ) {
        let highest = self.highest_mark.get_mut();
        *highest = mark.min(*highest);
        if mark >= self.count {
            return;
        }
        self.count = mark;
        let first = self.listed.partition_point(|(before, _)| *before < mark);
        let is_table = |lock: &AcquiredLock| matches!(lock.key, LockKey::Table(..));
        for (_, lock) in self.listed[first..].iter().rev().filter(|(_, lock)| !is_table(lock)) {
            table.retract(owner, &[*lock]);
        }
        while let Some(layer) = self.layers.pop_if(|layer| layer.start >= mark) {
            self.latest = None;
            for (block, locks) in &layer.blocks {
                table.shard_of_block(*block).lock().release_block(owner, *block, locks);
            }
        }
        if let Some((_, row, bit)) = self.latest.take_if(|(before, ..)| *before >= mark)
            && let Some(locks) = self.layers.last_mut().and_then(|layer| layer.blocks.get_mut(&row.block))
        {
            locks.remove(row.offset, bit);
            let mut one = BlockLocks::default();
            one.insert(row.offset, bit);
            table.shard_of_block(row.block).lock().release_block(owner, row.block, &one);
        }
        // The tables come last, so that no block names a tree that its next owner may drop.
        for (_, lock) in self.listed[first..].iter().rev().filter(|(_, lock)| is_table(lock)) {
            let held = std::mem::replace(self.tables.entry(lock.key), lock.before);
            table.release_table(session, lock.key, held & !lock.before);
        }
        self.listed.truncate(first);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::txn::lock::Mode;
    use crate::txn::{DatabaseNumber, TableLock};

    #[test]
    fn the_modes_of_any_number_of_tables_are_kept_and_released() {
        let (manager, owner, mut held) = (LockManager::new(), LockOwner(1), HeldLocks::default());
        let count = 3 * FIRST_TABLES;
        let keys = || (0..count).map(|n| LockKey::Table(DatabaseNumber::FIRST, 20_000 + n as u32));
        let [reads, writes] = [TableLock::AccessShare, TableLock::RowExclusive].map(Mode::from);
        for (mode, before) in [(reads, 0), (writes, reads.bit)] {
            for key in keys() {
                assert_eq!(held.table_modes(key), before);
                assert!(manager.try_fast_path(owner, key, mode));
                held.push_table(key, mode.bit);
            }
        }
        for (mark, modes) in [(2 * count, reads.bit | writes.bit), (count, reads.bit), (0, 0), (0, 0)] {
            held.release_since(&manager, (owner, owner), mark);
            assert_eq!((held.count(), held.keys().len()), (mark, mark));
            assert!(keys().all(|key| held.table_modes(key) == modes));
            let shared: Vec<u8> = manager.fast_path_locks().into_iter().map(|(.., modes)| modes).collect();
            assert_eq!(shared, vec![modes; mark.min(count)]);
        }
    }
}
