//! Keeps readers correct while REINDEX replaces the tree of an index without locking them out.
//!
//! The new tree serves every snapshot. The old one serves only the snapshots that do not see the commit of REINDEX, and those
//! also keep it from being freed. A reader that has planned before taking its snapshot must therefore call
//! [`Catalog::has_rebuilt_index`] afterwards, unless it has locked the table against SHARE.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use sextant_resources::sync::Mutex;
use sextant_tables::txn::Transaction;
use tokio::sync::Notify;

use crate::snapshot::Change;
use crate::{Catalog, CatalogSnapshot, IndexInfo, PlanValidity, Relation, State};

/// The rebuilds whose commit a snapshot may see before the catalog shows it.
#[derive(Default)]
pub(crate) struct CommittingRebuilds {
    has_any: AtomicBool,
    /// The number of rebuilds of each table.
    tables: Mutex<BTreeMap<u32, usize>>,
    published: Notify,
}

impl CommittingRebuilds {
    async fn wait(&self, txn: &Transaction) {
        loop {
            let published = self.published.notified();
            if !txn.locked_relations().any(|oid| self.tables.lock().contains_key(&oid)) {
                return;
            }
            published.await;
        }
    }
}

/// A guard that lasts from before a commit record is appended until its changes are published.
pub(crate) struct RebuildCommit {
    state: Arc<State>,
    tables: Vec<u32>,
}

impl RebuildCommit {
    /// Returns `None` if the changes replace the tree of no index.
    pub(crate) fn begin(state: &Arc<State>, changes: &[Change]) -> Option<RebuildCommit> {
        let committed = state.committed.read().clone();
        let table_of = |change: &Change| match change {
            Change::Put(Relation::Index(index)) if has_other_tree(&committed, index) => Some(index.table),
            _ => None,
        };
        let mut tables: Vec<u32> = changes.iter().filter_map(table_of).collect();
        if tables.is_empty() {
            return None;
        }
        tables.dedup();
        let mut all = state.rebuilds.tables.lock();
        tables.iter().for_each(|table| *all.entry(*table).or_default() += 1);
        state.rebuilds.has_any.store(true, Ordering::Release);
        Some(RebuildCommit { state: state.clone(), tables })
    }
}

impl Drop for RebuildCommit {
    fn drop(&mut self) {
        let rebuilds = &self.state.rebuilds;
        let mut all = rebuilds.tables.lock();
        self.tables.iter().for_each(|table| *all.entry(*table).or_default() -= 1);
        all.retain(|_, count| *count > 0);
        rebuilds.has_any.store(!all.is_empty(), Ordering::Release);
        rebuilds.published.notify_waiters();
    }
}

fn has_other_tree(view: &CatalogSnapshot, index: &IndexInfo) -> bool {
    view.stored_index(index.oid).is_some_and(|other| other.store.tree != index.store.tree)
}

impl Catalog {
    /// Waits until the catalog shows each rebuild that the transaction's snapshots may see on the tables that it has locked. This
    /// takes as long as appending a commit record.
    #[inline]
    pub async fn wait_for_rebuilt_indexes(&self, txn: &Transaction) {
        if self.state.rebuilds.has_any.load(Ordering::Acquire) {
            Box::pin(self.state.rebuilds.wait(txn)).await;
        }
    }

    /// Whether a plan may use a replaced tree, and must be made again. The new plan can use the same snapshot.
    #[inline]
    pub async fn has_rebuilt_index(&self, txn: &Transaction, plan: &PlanValidity) -> bool {
        self.wait_for_rebuilt_indexes(txn).await;
        if plan.is_current(self, Some(txn)) {
            return false;
        }
        let (then, now) = (plan.catalog_snapshot(), self.snapshot_for(Some(txn)));
        let tables = txn.locked_relations().filter_map(|oid| then.table(oid));
        tables.flat_map(|table| &table.indexes).any(|index| has_other_tree(&now, index))
    }
}
