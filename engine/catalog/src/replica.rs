//! The catalog of a read replica, which loads the objects that the writer has changed.
//!
//! Invariant: a statement's data snapshot and catalog snapshot are from the same moment. A replica has no relation locks that hold
//! back the writer's changes, so both advance together under the `visibility_lock` lock. A transaction that keeps its data snapshot also
//! keeps its catalog snapshot.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use sextant_redo::{Lsn, PageId};
use sextant_resources::sync::RwLock;
use sextant_tables::txn::{Transaction, TransactionSystem};
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::query_layer::QueryLayer;
use super::{Catalog, CatalogSnapshot, bootstrap};
use crate::load::StoredCatalog;
use crate::shared::SharedCatalog;
use crate::transaction_snapshot::CatalogAtSnapshot;

impl Catalog {
    /// Opens the catalog of a replica as of `at`.
    pub async fn open_replica(
        system: Arc<TransactionSystem>,
        at: Lsn,
        query_layer: &'static dyn QueryLayer,
    ) -> SqlResult<Catalog> {
        let root = bootstrap::ensure(&system).await?;
        let stored = StoredCatalog::load(&system, root, Some(at), query_layer).await?;
        Catalog::with(system, stored, SharedCatalog::new(Some(RwLock::default()))).await
    }

    /// Advances this catalog and those of the other open databases to LSN `at`, loading only the objects whose rows have changed.
    /// The callback `show` runs while the new catalogs are being published, and must advance the replica's visible LSN.
    pub async fn reload_at(&self, others: &[&Catalog], at: Lsn, show: impl FnOnce() + Send) -> SqlResult<()> {
        // Cache only the successfully reloaded catalogs for the next reload. This discards those of dropped
        // databases.
        let mut advanced = HashMap::new();
        let root = bootstrap::ensure(&self.system).await?;
        let newest = self.advance_stored(root, at, &mut advanced).await?;
        let mut views = Vec::with_capacity(others.len() + 1);
        for catalog in others.iter().chain([&self]) {
            let view = match newest.database(catalog.view(None).current_database_oid()) {
                // A dropped database keeps its last catalog, with only the shared objects updated.
                None if newest.has_database_list() => {
                    let mut view = CatalogSnapshot::clone(&catalog.view(None));
                    view.copy_shared_from(&newest);
                    view.version = super::fresh_version();
                    Arc::new(view)
                }
                Some(database) if database.catalog != root => {
                    catalog.advance_stored(database.catalog, at, &mut advanced).await?
                }
                _ => newest.clone(),
            };
            let current = catalog.view(None);
            if current.version != view.version {
                let writer_change = self.state.restructured.lock().writer_change;
                catalog.state.restructured.lock().record(&current, &view, at, writer_change);
            }
            views.push((*catalog, view));
        }
        let _gone = std::mem::replace(&mut *self.shared.followed.lock(), advanced);
        let _both = self.shared.visibility_lock.as_ref().map(RwLock::write);
        // Clear the page cache's B+tree leaf hints, because they may point into dropped trees. A statement that still reads such a
        // tree has an older snapshot, for which the tree was retained.
        self.system.pool().clear_leaf_hints();
        for (catalog, view) in views {
            let version = view.version;
            *catalog.state.committed.write() = view;
            catalog.state.version.store(version, Ordering::Release);
        }
        show();
        Ok(())
    }

    /// Records that another writer has taken over at or before `at`. Call this before applying its log.
    pub fn note_writer_change(&self, at: Lsn) {
        self.state.restructured.lock().writer_change = at;
    }

    /// Fails with 40001 if a statement on a replica would read a table that was created or restructured after its snapshot.
    pub fn check_not_restructured_since(
        &self,
        snapshot: Lsn,
        view: &CatalogSnapshot,
        tables: impl Iterator<Item = u32>,
    ) -> SqlResult<()> {
        let restructured = self.state.restructured.lock();
        let newer =
            tables.filter(|oid| restructured.is_newer(*oid, view, snapshot)).find_map(|oid| view.table(oid));
        let Some(table) = newer else { return Ok(()) };
        let detail =
            format!("Table \"{}\" was created or restructured after the snapshot was taken.", table.name);
        Err(recovery_conflict().detail(detail))
    }

    /// Reloads the stored catalog whose pg_class has the root page `root`, adds it to the map `advanced`, and
    /// returns its snapshot.
    async fn advance_stored(
        &self,
        root: PageId,
        at: Lsn,
        advanced: &mut HashMap<PageId, StoredCatalog>,
    ) -> SqlResult<Arc<CatalogSnapshot>> {
        let known = self.shared.followed.lock().remove(&root);
        let stored = match known {
            Some(stored) => stored.advance(&self.system, at).await?,
            None => StoredCatalog::load(&self.system, root, Some(at), self.view(None).query_layer()?).await?,
        };
        let view = stored.view.clone();
        advanced.insert(root, stored);
        Ok(view)
    }

    /// Whether this catalog belongs to a replica.
    pub fn is_replica(&self) -> bool {
        self.shared.visibility_lock.is_some()
    }

    /// Takes a statement's snapshot on a replica. Returns false instead if the catalog no longer has the given `version`.
    pub fn begin_statement(&self, txn: &mut Transaction, version: u64) -> SqlResult<bool> {
        if txn.isolation() == sextant_tables::txn::Isolation::Serializable {
            let message = "cannot use serializable mode in a hot standby";
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
                .hint("You can use REPEATABLE READ instead."));
        }
        let _both = self.shared.visibility_lock.as_ref().map(RwLock::read);
        if self.version(Some(txn)) != version {
            return Ok(false);
        }
        if txn.isolation().uses_transaction_snapshot() && txn.attached::<CatalogAtSnapshot>().is_none() {
            txn.attach(Box::new(CatalogAtSnapshot::new(self.state.committed.read().clone())));
        }
        txn.begin_statement();
        // The writer may have advanced the sequences since their values were cached.
        self.sequences.clear_cache();
        Ok(true)
    }
}

/// Returns the recovery conflict error for a statement that needs row versions that the writer has removed.
pub fn recovery_conflict() -> SqlError {
    let message = "canceling statement due to conflict with recovery";
    SqlError::new(sqlstate::SERIALIZATION_FAILURE, message)
        .detail("User query might have needed to see row versions that must be removed.")
}
