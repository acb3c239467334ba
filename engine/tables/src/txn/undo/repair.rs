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
use super::backlog::Task;
use super::record::UndoRecord;
use crate::table::{SortedPrefetch, row_key};
use crate::txn::version::Header;
use crate::txn::visibility::split;
use crate::txn::{Outcome, TransactionSystem};
use crate::yielding;

/// The number of rows that are read before their repairs are written.
const ROWS_AT_ONCE: usize = 256;

struct Repair {
    key: [u8; 8],
    head: Vec<u8>,
    restored: Vec<u8>,
}

impl TransactionSystem {
    /// Does the oldest repairs of a table. Returns the number of restored rows, or `None` if there was nothing to do.
    pub(super) async fn repair_some(&self, queue: &Queue) -> Result<Option<usize>, StorageError> {
        let (tree, tasks) = (Tree { root: queue.root }, queue.oldest_repairs());
        if tasks.is_empty() {
            return Ok(None);
        }
        let _visit = self.visitors.enter().await;
        let Some(owner) = self.tree_owner(tree.root) else { return Ok(None) };
        let mut keys = Vec::new();
        let collect = |record: &UndoRecord<'_>, _: &Task| {
            keys.extend(record.note().is_none().then(|| row_key(record.row)));
            Ok(())
        };
        self.visit_tasks(tree.root, &tasks, collect).await?;
        keys.sort_unstable();
        keys.dedup();
        let repaired = self.repair_rows(tree, &keys).await?;
        // Any existing snapshot may have read a rolled-back head. The repair of a local tree has no LSN that sets those apart.
        let until = Lsn(self.pool().store().last().0 + u64::from(tree.is_local()));
        tasks.iter().for_each(|task| self.backlog.retained.lock().add(owner.readers(), until, &task.page));
        queue.remove_repairs(tasks.len());
        Ok(Some(repaired))
    }

    async fn repair_rows(&self, tree: Tree, keys: &[[u8; 8]]) -> Result<usize, StorageError> {
        let (mut prefetch, mut near) = (SortedPrefetch::new(self, tree), PositionHint::default());
        let (mut repairs, mut count) = (Vec::new(), 0);
        for (at, key) in keys.iter().enumerate() {
            let step = || prefetch.on_miss(self.plan_repair(tree, *key, &mut near), &keys[at..]);
            repairs.extend(self.pool().run(step).await?);
            if repairs.len() == ROWS_AT_ONCE || at + 1 == keys.len() {
                self.write_repairs(tree, &repairs).await?;
                count += repairs.len();
                repairs.clear();
            }
            yielding::yield_if_due_amortized().await;
        }
        Ok(count)
    }

    fn plan_repair(&self, tree: Tree, key: [u8; 8], near: &mut PositionHint) -> Step<Option<Repair>> {
        let Some(head) = tree.lookup_near(self.pool(), &key, near, |found| found.map(<[u8]>::to_vec))? else {
            return Ok(None);
        };
        let (header, bytes) = split(&tree, &head)?;
        // A rolled-back insert has no older version to restore. Purge removes such rows.
        if header.undo.is_none() || self.outcome(header.txid)? != Outcome::Aborted {
            return Ok(None);
        }
        let mut row = bytes.to_vec();
        let header = self.unhide(&tree, u64::from_be_bytes(key), header, &mut row)?;
        Ok(Some(Repair { key, head, restored: header.encode_with_row(&row) }))
    }

    /// Writes repairs leaf by leaf, except to rows that have changed meanwhile.
    async fn write_repairs(&self, tree: Tree, mut rest: &[Repair]) -> Result<(), StorageError> {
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
        Ok(())
    }

    /// Follows the undo chain to the first version that is not rolled back, or else to the oldest version.
    pub(crate) fn unhide(&self, tree: &Tree, row: u64, head: Header, bytes: &mut Vec<u8>) -> Step<Header> {
        let mut header = head;
        while self.outcome(header.txid)? == Outcome::Aborted {
            match self.previous_version(tree, row, &header, bytes)? {
                Some(older) => header = older,
                None => break,
            }
        }
        Ok(header)
    }
}
