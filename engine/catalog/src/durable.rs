//! The catalog as of the VDL, for transactions that only read.
//!
//! A catalog change is published when its commit is logged, but a client must not see it until it is durable.
//! Instead of waiting, a reader uses the catalog from before the change, like a statement that began just before
//! the commit. Only a reader of a relation that the change had locked exclusively waits; see
//! [`Transaction::reads_durable_catalog`].

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use sextant_redo::Lsn;
use sextant_tables::txn::Transaction;
use sextant_values::SqlResult;

use crate::model::Change;
use crate::{Catalog, CatalogSnapshot, State, fresh_version};

/// The catalogs that preceded the commits that may not be durable yet.
#[derive(Default)]
pub(crate) struct EarlierCatalogs {
    /// Each commit's LSN, ascending, and the catalog with all published commits below it.
    before: VecDeque<(Lsn, Arc<CatalogSnapshot>)>,
    /// The newest commit that has been removed from `before`.
    forgotten: Lsn,
}

impl EarlierCatalogs {
    /// Records a commit whose `changes` are about to be applied to the catalog `latest`.
    pub(crate) fn record(&mut self, commit: Lsn, changes: &[Change], latest: Arc<CatalogSnapshot>, vdl: Lsn) {
        let at = self.before.partition_point(|(lsn, _)| *lsn < commit);
        let own = self.before.get(at).map_or(latest, |(_, view)| view.clone());
        // Concurrent commits can be published in another order than they were logged.
        for (_, view) in self.before.range_mut(at..) {
            let view = Arc::make_mut(view);
            changes.iter().for_each(|change| view.apply_written(change));
            view.version = fresh_version();
        }
        self.before.insert(at, (commit, own));
        while let Some((lsn, _)) = self.before.pop_front_if(|(lsn, _)| *lsn <= vdl) {
            self.forgotten = self.forgotten.max(lsn);
        }
    }
}

impl State {
    /// Returns the catalog with exactly the commits up to `lsn`, if it is still known.
    pub(crate) fn as_of(&self, lsn: Lsn) -> Option<Arc<CatalogSnapshot>> {
        let earlier = self.earlier.lock();
        (earlier.forgotten <= lsn).then(|| self.first_above(&earlier, lsn))
    }

    /// Returns the catalog with exactly the durable commits.
    pub(crate) fn durable(&self) -> Arc<CatalogSnapshot> {
        // The LSN is published before the catalog, so it covers what is read before it.
        let latest = self.committed.read().clone();
        if self.is_durable() { latest } else { self.first_above(&self.earlier.lock(), self.store.vdl()) }
    }

    /// Whether every published commit is durable.
    pub(crate) fn is_durable(&self) -> bool {
        Lsn(self.lsn.load(Ordering::Acquire)) <= self.store.vdl()
    }

    fn first_above(&self, earlier: &EarlierCatalogs, lsn: Lsn) -> Arc<CatalogSnapshot> {
        let next = earlier.before.iter().find(|(commit, _)| *commit > lsn);
        next.map_or_else(|| self.committed.read().clone(), |(_, view)| view.clone())
    }
}

impl Catalog {
    /// Waits until the catalog that `txn` sees is durable. A transaction that only reads does not wait.
    pub async fn wait_until_durable_for(&self, txn: &mut Transaction) -> SqlResult<()> {
        if txn.reads_durable_catalog() { Ok(()) } else { self.wait_until_durable().await }
    }
}
