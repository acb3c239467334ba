//! The catalog of a replica: read again whenever the writer has changed it.
//!
//! What must hold: a statement sees a snapshot and the catalog of that same moment. No lock keeps the writer's changes out between the
//! two as it does on the writer, so both move together, behind `pairing`; a transaction that keeps its snapshot keeps the catalog, too.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use parking_lot::RwLock;
use sextant_redo::{Lsn, PageId};
use sextant_tables::txn::{Attached, Transaction, TransactionSystem};
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::query_layer::QueryLayer;
use super::{Catalog, CatalogView, bootstrap, builtin, load};
use crate::shared::Joint;

/// The catalog of a transaction that keeps its snapshot.
pub(super) struct Kept(pub(super) Arc<CatalogView>);

impl Attached for Kept {
    fn committed(&mut self, _: Lsn) {}

    fn mark(&self) -> usize {
        0
    }

    fn rollback_to(&mut self, _: usize) {}
}

impl Catalog {
    /// Opens the catalog of a replica as of `at`.
    pub async fn follow(
        system: Arc<TransactionSystem>,
        at: Lsn,
        query_layer: &'static dyn QueryLayer,
    ) -> SqlResult<Catalog> {
        let root = bootstrap::ensure(&system).await?;
        let (view, next_oid) = load::load(&system, root, Some(at), query_layer).await?;
        Catalog::with(system, view, next_oid, Joint::new(Some(RwLock::default()))).await
    }

    /// Reads the catalog as of `at`, and those of the other databases that are open. `show` runs when statements are given them: what is
    /// visible moves then.
    pub async fn read_again(
        &self,
        others: &[&Catalog],
        at: Lsn,
        show: impl FnOnce() + Send,
    ) -> SqlResult<()> {
        let root = bootstrap::ensure(&self.system).await?;
        let (newest, _) = load::load(&self.system, root, Some(at), self.view(None).query_layer()?).await?;
        let mut read = Vec::with_capacity(others.len() + 1);
        for catalog in others.iter().chain([&self]) {
            read.push((*catalog, catalog.as_of(at, root, &newest).await?));
        }
        let _both = self.joint.pairing.as_ref().map(RwLock::write);
        // Hints lead to pages of trees that are gone; whoever uses such a tree has an older snapshot, for which it was kept.
        self.system.pool().forget_hints();
        for (catalog, mut view) in read {
            view.version = super::fresh_version();
            let version = view.version;
            *catalog.state.committed.write() = Arc::new(view);
            catalog.state.version.store(version, Ordering::Release);
        }
        show();
        Ok(())
    }

    /// Its state as of `at`, when the catalog at `root` was `newest`. A database that is gone stays as it was, but for what all share.
    async fn as_of(&self, at: Lsn, root: PageId, newest: &CatalogView) -> SqlResult<CatalogView> {
        let own = self.view(None).own_database();
        match newest.database(own) {
            None if newest.has_several_databases() => {
                let mut view = CatalogView::clone(&self.view(None));
                view.share(newest);
                Ok(view)
            }
            Some(database) if database.catalog != root => builtin::add(
                load::load(&self.system, database.catalog, Some(at), newest.query_layer()?).await?.0,
            ),
            _ => builtin::add(newest.clone()),
        }
    }

    /// Whether this is a replica's.
    pub fn follows(&self) -> bool {
        self.joint.pairing.is_some()
    }

    /// On a replica: takes the snapshot of a statement if the catalog that goes with it is of `version`.
    pub fn begin_statement(&self, txn: &mut Transaction, version: u64) -> SqlResult<bool> {
        if txn.isolation() == sextant_tables::txn::Isolation::Serializable {
            let message = "cannot use serializable mode in a hot standby";
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
                .hint("You can use REPEATABLE READ instead."));
        }
        let _both = self.joint.pairing.as_ref().map(RwLock::read);
        if self.version(Some(txn)) != version {
            return Ok(false);
        }
        if txn.isolation().keeps_snapshot() && txn.attached::<Kept>().is_none() {
            txn.attach(Box::new(Kept(self.state.committed.read().clone())));
        }
        txn.begin_statement();
        // Values that were read of sequences are the writer's of that time.
        self.sequences.forget();
        Ok(true)
    }
}

/// The answer where a statement saw what the writer no longer keeps.
pub fn conflict() -> SqlError {
    let message = "canceling statement due to conflict with recovery";
    SqlError::new(sqlstate::SERIALIZATION_FAILURE, message)
        .detail("User query might have needed to see row versions that must be removed.")
}
