//! The catalog that matches the snapshot of a transaction at REPEATABLE READ or SERIALIZABLE.
//!
//! As in PostgreSQL, a writer binds statements with the latest catalog, but a query on `pg_class` or another
//! system relation sees the definitions as of the transaction's snapshot. `pg_dump` relies on that. A replica
//! uses those older definitions for binding too.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use sextant_redo::Lsn;
use sextant_tables::txn::{Transaction, TransactionAttachment};
use sextant_values::SqlResult;

use crate::snapshot::Overlay;
use crate::{Catalog, CatalogSnapshot};

/// The committed catalog at the time of a transaction's snapshot.
pub(crate) struct CatalogAtSnapshot(pub(crate) Arc<CatalogSnapshot>);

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
        let before = self.view(None);
        self.wait_until_durable().await?;
        txn.ensure_transaction_snapshot().await?;
        // DDL may have committed meanwhile, so use the newer catalog if the snapshot sees that commit. The
        // commit LSN is published before the catalog, so the LSN read here is at least as new as `after`.
        let after = self.view(None);
        let is_visible = Some(Lsn(self.state.lsn.load(Ordering::Acquire))) <= txn.current_snapshot_lsn();
        txn.attach(Box::new(CatalogAtSnapshot(if is_visible { after } else { before })));
        Ok(())
    }

    /// On a replica, returns the catalog snapshot that is pinned for all statements of the transaction, if
    /// there is one.
    pub(crate) fn pinned_on_replica<'t>(
        &self,
        txn: Option<&'t Transaction>,
    ) -> Option<&'t Arc<CatalogSnapshot>> {
        txn.filter(|_| self.is_replica())?.attached::<CatalogAtSnapshot>().map(|kept| &kept.0)
    }

    /// Returns the catalog as of the transaction's snapshot, for queries on system relations. Returns `None`
    /// if they should use the statement's catalog, as on a replica or after the transaction has run DDL.
    pub fn snapshot_for_system_relations(&self, txn: &Transaction) -> Option<Arc<CatalogSnapshot>> {
        let has_changes = txn.attached::<Overlay>().is_some_and(|overlay| !overlay.changes.is_empty());
        txn.attached::<CatalogAtSnapshot>()
            .filter(|_| !has_changes && !self.is_replica())
            .map(|kept| kept.0.clone())
    }
}
