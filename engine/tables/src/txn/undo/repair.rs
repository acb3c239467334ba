//! Repairs rows whose newest version (the *head* of their version chain) was rolled back, by restoring the version that it hides.
//!
//! Invariant: a rolled-back version is reachable only through a rolled-back head, because writers link past such versions.
//! That head may have another id, such as a subtransaction's version on top of its transaction's. A transaction ends after its
//! subtransactions, so once a version's writer has ended, no head above it is still in progress.

use sextant_pages::btree::{Edit, PositionHint, Tree};
use sextant_pages::buffer::{Step, StorageError};
use sextant_pages::mtr::MiniTxn;
use sextant_redo::{Lsn, PAGE_SIZE};

use super::Queue;
use super::backlog::{DamagedRows, Task};
use super::record::UndoRecord;
use crate::table::{SortedPrefetch, row_key};
use crate::txn::visibility::split;
use crate::txn::{Outcome, SavedWalk, TransactionSystem, VersionWalk};
use crate::yielding;

/// The number of rows that are read before their repairs are written.
const ROWS_AT_ONCE: usize = 256;
/// The number of attempts after which the walk along one row's versions lets the other tables have their turn.
const ATTEMPTS_PER_TURN: usize = 256;

/// The result of a table's turn.
pub(super) enum RepairTurn {
    Idle,
    Finished,
    /// The turn ended within a long history, and the next one continues there.
    Unfinished,
}

struct Repair {
    key: [u8; 8],
    head: Vec<u8>,
    restored: Vec<u8>,
}

impl TransactionSystem {
    /// Does the oldest repairs of a table, and counts the restored rows in `repaired`. A damaged row is reported after the others
    /// have been repaired.
    pub(super) async fn repair_some(
        &self,
        queue: &Queue,
        repaired: &mut usize,
    ) -> Result<RepairTurn, StorageError> {
        let (tree, tasks) = (Tree { root: queue.root }, queue.oldest_repairs());
        if tasks.is_empty() {
            return Ok(RepairTurn::Idle);
        }
        let _visit = self.visitors.enter().await;
        let Some(owner) = self.tree_owner(tree.root) else { return Ok(RepairTurn::Idle) };
        let mut damaged = DamagedRows::default();
        // The tasks are read again only when their long walk has ended.
        if let Some(walk) = queue.replace_unfinished_repair(None) {
            let keys = [row_key(walk.row())];
            if let RepairTurn::Unfinished =
                self.repair_rows(queue, (&keys, Some(walk)), &mut damaged, repaired).await?
            {
                return Ok(RepairTurn::Unfinished);
            }
        }
        let mut keys = Vec::new();
        let collect = |record: &UndoRecord<'_>, _: &Task| {
            keys.extend(record.note().is_none().then(|| row_key(record.row)));
            Ok(())
        };
        self.visit_tasks(tree.root, &tasks, collect).await?;
        keys.sort_unstable();
        keys.dedup();
        keys.retain(|key| !damaged.rows.contains(&u64::from_be_bytes(*key)));
        if let RepairTurn::Unfinished = self.repair_rows(queue, (&keys, None), &mut damaged, repaired).await?
        {
            return Ok(RepairTurn::Unfinished);
        }
        // Any existing snapshot may have read a rolled-back head. The repair of a local tree has no LSN that sets those apart.
        let until = Lsn(self.pool().store().last().0 + u64::from(tree.is_local()));
        tasks.iter().for_each(|task| self.backlog.retained.lock().add(owner.readers(), until, &task.page));
        queue.remove_repairs(&self.tasks_with_rows(tree.root, &tasks, &damaged.rows).await?);
        damaged.error.map_or(Ok(RepairTurn::Finished), Err)
    }

    /// Repairs the rows with these ascending keys. `walk` is what an earlier turn has left of the first one.
    async fn repair_rows(
        &self,
        queue: &Queue,
        (keys, mut walk): (&[[u8; 8]], SavedWalk),
        damaged: &mut DamagedRows,
        repaired: &mut usize,
    ) -> Result<RepairTurn, StorageError> {
        let tree = Tree { root: queue.root };
        let (mut prefetch, mut near) = (SortedPrefetch::new(self, tree), PositionHint::default());
        let mut repairs = Vec::new();
        for (at, key) in keys.iter().enumerate() {
            let (mut walk, mut attempts) = (walk.take(), 0);
            let step = || {
                attempts += 1;
                if attempts > ATTEMPTS_PER_TURN && walk.is_some() {
                    return Ok(None);
                }
                prefetch.on_miss(self.plan_repair(tree, *key, &mut near, &mut walk), &keys[at..]).map(Some)
            };
            match self.pool().run(step).await {
                Ok(Some(repair)) => repairs.extend(repair),
                Ok(None) => {
                    queue.replace_unfinished_repair(walk);
                    *repaired += self.write_repairs(tree, &repairs).await?;
                    return Ok(RepairTurn::Unfinished);
                }
                Err(error @ StorageError::Corrupt { .. }) => damaged.add(u64::from_be_bytes(*key), error),
                Err(error) => return Err(error),
            }
            if repairs.len() == ROWS_AT_ONCE || at + 1 == keys.len() {
                *repaired += self.write_repairs(tree, &std::mem::take(&mut repairs)).await?;
            }
            yielding::yield_if_due_amortized().await;
        }
        Ok(RepairTurn::Finished)
    }

    /// While a row's head stays, the queued tasks retain the undo records below it, so the walk needs no snapshot.
    fn plan_repair(
        &self,
        tree: Tree,
        key: [u8; 8],
        near: &mut PositionHint,
        saved: &mut SavedWalk,
    ) -> Step<Option<Repair>> {
        let Some(head) = tree.lookup_near(self.pool(), &key, near, |found| found.map(<[u8]>::to_vec))? else {
            return Ok(None);
        };
        let (header, _) = split(&tree, &head)?;
        // A rolled-back insert has no older version to restore. Purge removes such rows.
        if header.undo.is_none() || self.outcome(header.txid)? != Outcome::Aborted {
            return Ok(None);
        }
        let walk = VersionWalk::resume(saved, &tree, u64::from_be_bytes(key), &head)?;
        walk.skip_aborted(self)?;
        Ok(Some(Repair { key, head, restored: walk.header.encode_with_row(&walk.bytes) }))
    }

    /// Writes repairs leaf by leaf, except to rows that have changed meanwhile. Returns their number.
    async fn write_repairs(&self, tree: Tree, repairs: &[Repair]) -> Result<usize, StorageError> {
        let mut rest = repairs;
        self.exclude_from_map_builds(tree.root, rest.iter().map(|repair| u64::from_be_bytes(repair.key)));
        while let Some(first) = rest.first() {
            let in_place = |mtr: &mut MiniTxn<'_>| {
                let entries = rest.iter().map(|repair| (repair.key, Some(repair.restored.len())));
                tree.replace_in_leaf(mtr, entries, |n, value, new, _| {
                    new.extend_from_slice(&rest[n].restored);
                    Ok(value == rest[n].head)
                })
            };
            let (done, _) = self.pool().write_with_reservation(PAGE_SIZE as u64, in_place).await?;
            if done == 0 {
                let alone = |mtr: &mut MiniTxn<'_>| {
                    tree.edit(mtr, &first.key, |value, _| {
                        let is_unchanged = value == Some(&first.head[..]);
                        Ok((if is_unchanged { Edit::Put(first.restored.clone()) } else { Edit::Keep }, ()))
                    })
                };
                self.pool().write(alone).await?;
            }
            if first.restored.len() < first.head.len() {
                tree.merge_sparse(self.pool(), &first.key, &first.key).await?;
            }
            rest = &rest[done.max(1)..];
        }
        Ok(repairs.len())
    }
}
