//! Frees the trees on the pending drop list in the background.

use std::ops::Bound;

use sextant_pages::btree::Tree;
use sextant_pages::buffer::{StepInterruption, StorageError};
use sextant_pages::mtr::MiniTxn;
use sextant_pages::space::is_local;
use sextant_redo::{Lsn, PageId};

use super::list::{DropAction, Entry};
use super::pace::Pace;
use crate::txn::{METRICS, Outcome, TransactionSystem, TxId};

impl TransactionSystem {
    /// Runs one pass over the pending drop list. Its duration depends on the size of the trees, but no statement waits for it.
    pub async fn free_dropped_trees(&self) -> Result<(), StorageError> {
        let _one = self.drops.freeing.lock().await;
        let horizon = self.horizon();
        let mut waiting = 0;
        let mut from = Some(Bound::Unbounded);
        while let Some(start) = from {
            let (entries, next) = self.drops.list.read(self.pool(), start).await?;
            let mut fates = Vec::with_capacity(entries.len());
            for entry in &entries {
                fates.push(self.decide_drop(entry, horizon).await?);
            }
            if fates.contains(&DropAction::Free) {
                self.visitors.wait().await;
            }
            for (entry, fate) in entries.iter().zip(fates) {
                waiting += i64::from(self.settle_drop(entry, fate).await?);
            }
            from = next;
        }
        METRICS.trees_to_free.set(waiting);
        Ok(())
    }

    /// Returns the lowest id of an aborted transaction in the list, or `limit` if that is lower.
    pub(in crate::txn) async fn first_aborted_in_drop_list(
        &self,
        mut limit: TxId,
    ) -> Result<TxId, StorageError> {
        let mut from = Some(Bound::Unbounded);
        while let Some(start) = from {
            let (entries, next) = self.drops.list.read(self.pool(), start).await?;
            for Entry { by, .. } in entries {
                if by < limit && self.pool().run(|| self.outcome(by)).await? == Outcome::Aborted {
                    limit = by;
                }
            }
            from = next;
        }
        Ok(limit)
    }

    pub(in crate::txn) async fn is_on_drop_list(&self, root: PageId) -> Result<bool, StorageError> {
        let mut from = Some(Bound::Included(root.0.to_be_bytes().to_vec()));
        while let Some(start) = from {
            let (entries, next) = self.drops.list.read(self.pool(), start).await?;
            if let Some(first) = entries.first() {
                return Ok(first.root == root);
            }
            from = next;
        }
        Ok(false)
    }

    /// Decides what to do with an entry. From then on, background work cannot find a tree that is to be freed.
    async fn decide_drop(&self, entry: &Entry, horizon: Lsn) -> Result<DropAction, StorageError> {
        // The catalog lists a dropped tree until the transaction has ended, although its commit may be durable.
        if self.commits.active.get(entry.by).is_some() {
            return Ok(DropAction::Undecided);
        }
        // Only the session that dropped a temporary table could read it, so no snapshot keeps it.
        let horizon = if is_local(entry.root) { self.pool().store().vdl() } else { horizon };
        let fate = self.pool().run(|| Ok(entry.fate(self.outcome(entry.by)?, horizon))).await?;
        if fate == DropAction::Free {
            let tree = Tree { root: entry.root };
            self.remove_visibility_maps(tree).await?;
            self.forget_table(tree);
        }
        Ok(fate)
    }

    /// Processes one entry of the list. Returns true if its tree is due to be freed but has not been freed yet.
    async fn settle_drop(&self, entry: &Entry, fate: DropAction) -> Result<bool, StorageError> {
        match fate {
            DropAction::Undecided => Ok(false),
            DropAction::InUse => Ok(true),
            DropAction::Forget => {
                self.pool().write(|mtr| self.drops.list.remove(mtr, entry)).await?;
                Ok(false)
            }
            DropAction::Free if self.drops.given_up.lock().contains(&entry.root) => Ok(true),
            DropAction::Free => match self.free_tree(entry).await {
                Ok(()) => Ok(false),
                Err(error @ StorageError::Volume(_)) => Err(error),
                Err(error) if error.is_retryable() => Err(error),
                Err(error) => {
                    tracing::error!(%error, root = entry.root.0, "could not free the pages of a dropped table or index; will retry when the engine restarts");
                    METRICS.tree_free_failures.inc();
                    self.drops.given_up.lock().insert(entry.root);
                    Ok(true)
                }
            },
        }
    }

    /// Frees a tree in small steps, and removes its list entry together with the root. After a crash or an error, a later pass
    /// frees the rest.
    async fn free_tree(&self, entry: &Entry) -> Result<(), StorageError> {
        let tree = Tree { root: entry.root };
        if tree.is_local() {
            self.pool().drop_local_tree(tree.root).await;
            return self.pool().write(|mtr| self.drops.list.remove(mtr, entry)).await.map(drop);
        }
        let mut pace = Pace::new(self.commits.next_id());
        let step = |mtr: &mut MiniTxn<'_>| {
            let freed = tree.free_page_batch(mtr)?;
            if freed.root {
                self.drops.list.remove(mtr, entry)?;
            }
            Ok::<_, StepInterruption>(freed)
        };
        loop {
            let (freed, _) = self.pool().write(step).await?;
            METRICS.freed_pages.inc_by(freed.pages as u64);
            if freed.root {
                return Ok(());
            }
            if let Some(pause) = pace.after(self.commits.next_id()) {
                tokio::time::sleep(pause).await;
            }
        }
    }
}
