//! The catalog that matches the snapshot of a transaction at REPEATABLE READ or SERIALIZABLE.
//!
//! As in PostgreSQL, a writer binds statements with the latest catalog, but a query on `pg_class` or another
//! system relation sees the definitions as of the transaction's snapshot. `pg_dump` relies on that. A replica
//! uses those older definitions for binding too. A privilege that has been revoked since no longer applies.

use std::sync::{Arc, Weak};

use sextant_redo::Lsn;
use sextant_resources::sync::Mutex;
use sextant_tables::txn::{Transaction, TransactionAttachment};
use sextant_values::SqlResult;

use crate::snapshot::Overlay;
use crate::{Catalog, CatalogSnapshot};

/// The committed catalog at the time of a transaction's snapshot.
pub(crate) struct CatalogAtSnapshot(Mutex<Pinned>);

struct Pinned {
    view: Arc<CatalogSnapshot>,
    /// The version of the committed catalog whose privileges `view` applies.
    privileges_version: u64,
    /// The version of the last catalog that a statement used, and its replacement if that hides partitions which `view` has.
    replaced: (u64, Option<Arc<CatalogSnapshot>>),
}

impl CatalogAtSnapshot {
    pub(crate) fn new(view: Arc<CatalogSnapshot>) -> CatalogAtSnapshot {
        CatalogAtSnapshot(Mutex::new(Pinned {
            privileges_version: view.version,
            replaced: (view.version, None),
            view,
        }))
    }

    /// Returns the catalog to use instead of `latest`, which has this version, if a detach has begun since the snapshot.
    pub(crate) fn replacement(
        txn: Option<&Transaction>,
        version: u64,
        latest: impl FnOnce() -> Arc<CatalogSnapshot>,
    ) -> Option<Arc<CatalogSnapshot>> {
        let txn = txn.filter(|txn| txn.isolation().uses_transaction_snapshot())?;
        let mut pinned = txn.attached::<CatalogAtSnapshot>()?.0.lock();
        if pinned.replaced.0 != version {
            let latest = latest();
            pinned.replaced = (latest.version, latest.with_partitions_as_of(&pinned.view));
        }
        pinned.replaced.1.clone()
    }

    /// Returns the definitions as of the snapshot, restricted by the latest privileges of `catalog`.
    fn view(&self, catalog: &Catalog) -> Arc<CatalogSnapshot> {
        let mut pinned = self.0.lock();
        if pinned.privileges_version != catalog.version(None) {
            let latest = catalog.view(None);
            pinned.privileges_version = latest.version;
            // A past version of the database has no newer definitions, only newer privileges.
            pinned.view = if latest.is_past() { latest } else { Arc::new(pinned.view.restricted_by(latest)) };
        }
        pinned.view.clone()
    }
}

impl TransactionAttachment for CatalogAtSnapshot {
    fn committed(&mut self, _: Lsn) {}

    fn mark(&self) -> usize {
        0
    }

    fn rollback_to(&mut self, _: usize) {}
}

impl Catalog {
    /// Takes the snapshot of a REPEATABLE READ or SERIALIZABLE transaction if it has none yet, and attaches
    /// the matching catalog snapshot.
    pub async fn ensure_transaction_snapshot(&self, txn: &mut Transaction) -> SqlResult<()> {
        if !txn.isolation().uses_transaction_snapshot() || txn.current_snapshot_lsn().is_some() {
            return Ok(());
        }
        txn.accept_durable_catalog(true);
        self.wait_until_durable_for(txn).await?;
        let before = self.state.durable();
        txn.ensure_transaction_snapshot().await?;
        // DDL may have become durable meanwhile.
        let exact = txn.current_snapshot_lsn().and_then(|lsn| self.state.as_of(lsn));
        txn.attach(Box::new(CatalogAtSnapshot::new(exact.unwrap_or(before))));
        Ok(())
    }

    /// Exports the transaction's snapshot together with the catalog that matches it, and returns its identifier.
    pub fn export_snapshot(&self, txn: &mut Transaction) -> String {
        let name = txn.export_snapshot();
        if let Some(kept) = txn.attached::<CatalogAtSnapshot>() {
            let view = kept.0.lock().view.clone();
            let mut exported = self.state.exported.lock();
            exported.retain(|_, view| view.strong_count() > 0);
            exported.insert(name.clone(), Arc::downgrade(view.pinned.as_ref().unwrap_or(&view)));
        }
        name
    }

    /// Imports an exported snapshot and its catalog. Returns false if the snapshot no longer exists.
    pub fn import_snapshot(&self, txn: &mut Transaction, name: &str) -> bool {
        let view = self.state.exported.lock().get(name).and_then(Weak::upgrade);
        let is_imported = txn.import_snapshot(name);
        if let Some(view) = view.filter(|_| is_imported) {
            txn.attach(Box::new(CatalogAtSnapshot::new(view)));
        }
        is_imported
    }

    /// On a replica, returns the catalog snapshot that is pinned for all statements of the transaction, if
    /// there is one.
    pub(crate) fn pinned_on_replica(&self, txn: Option<&Transaction>) -> Option<Arc<CatalogSnapshot>> {
        txn.filter(|_| self.is_replica())?.attached::<CatalogAtSnapshot>().map(|kept| kept.view(self))
    }

    /// Returns the catalog as of the transaction's snapshot, for queries on system relations. Returns `None`
    /// if they should use the statement's catalog, as on a replica or after the transaction has run DDL.
    pub fn snapshot_for_system_relations(&self, txn: &Transaction) -> Option<Arc<CatalogSnapshot>> {
        let has_changes = txn.attached::<Overlay>().is_some_and(|overlay| !overlay.changes.is_empty());
        txn.attached::<CatalogAtSnapshot>()
            .filter(|_| !has_changes && !self.is_replica())
            .map(|kept| kept.view(self))
    }
}
