//! PREPARE TRANSACTION, COMMIT PREPARED and ROLLBACK PREPARED.
//!
//! A database owns its prepared transactions. Each operation runs in a task of its own, so that a session that is cancelled or
//! terminated cannot leave it half done.

use std::collections::HashMap;
use std::sync::Arc;

use sextant_logical::SubscriptionHold;
use sextant_redo::Lsn;
use sextant_resources::sync::Mutex;
use sextant_tables::txn::{PreparedState, PreparedTransaction, Transaction, TxnError};
use sextant_values::{SqlError, SqlResult, sqlstate};

use crate::OpenDatabase;

/// The length in bytes from which an identifier is too long, as in PostgreSQL.
const GID_BYTES: usize = 200;

/// The prepared transactions of a database, by identifier, except those that are being finished.
#[derive(Default)]
pub(super) struct PreparedTransactions(Mutex<HashMap<String, PreparedTransaction>>);

impl PreparedTransactions {
    fn insert(&self, prepared: PreparedTransaction) {
        self.0.lock().insert(prepared.info.gid.clone(), prepared);
    }
}

/// Starts `work` at once, and returns a future for its result that can be dropped without stopping it.
fn detached(
    work: impl Future<Output = SqlResult<Lsn>> + Send + 'static,
) -> impl Future<Output = SqlResult<Lsn>> {
    let task = tokio::spawn(work);
    async {
        task.await.unwrap_or_else(|error| {
            Err(SqlError::internal(format!("two-phase commit was interrupted: {error}")))
        })
    }
}

impl OpenDatabase {
    /// Takes over the prepared transactions that an earlier writer left in this database.
    pub(super) fn recover_prepared(&self) -> SqlResult<()> {
        for mut prepared in self.txns.recover_prepared() {
            tracing::info!(gid = prepared.info.gid, "recovered a prepared transaction");
            self.catalog.reserve_oids_of_prepared(&prepared.state.catalog)?;
            self.changes.restore_prepared(&mut prepared)?;
            self.prepared.insert(prepared);
        }
        Ok(())
    }

    /// Prepares a transaction for the role `owner`, and waits until that is durable.
    pub fn prepare_transaction(
        self: &Arc<Self>,
        mut txn: Transaction,
        gid: String,
        owner: u32,
    ) -> impl Future<Output = SqlResult<Lsn>> + use<> {
        let db = self.clone();
        detached(async move {
            if gid.len() >= GID_BYTES {
                let message = format!("transaction identifier \"{gid}\" is too long");
                return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
            }
            if txn.attached::<SubscriptionHold>().is_some() {
                return Err(SqlError::new(
                    sqlstate::FEATURE_NOT_SUPPORTED,
                    "cannot PREPARE a transaction that holds a subscription",
                ));
            }
            let catalog = db.catalog.state_for_prepare(&txn)?;
            db.catalog.require_two_phase_format("prepare transactions").await?;
            let change_log = db.changes.state_for_prepare(&mut txn).await?;
            let (prepared, lsn) = txn.prepare(&gid, owner, PreparedState { catalog, change_log }).await?;
            db.prepared.insert(prepared);
            db.txns
                .pool()
                .store()
                .durable(lsn)
                .await
                .map_err(|error| TxnError::CommitUnknown(error.into()))?;
            Ok(lsn)
        })
    }

    /// Commits or rolls back a prepared transaction as `role`, and waits until that is durable.
    pub fn finish_prepared(
        self: &Arc<Self>,
        gid: &str,
        commits: bool,
        role: u32,
    ) -> SqlResult<impl Future<Output = SqlResult<Lsn>> + use<>> {
        let (db, mut prepared) = (self.clone(), self.take_prepared(gid, role)?);
        Ok(detached(async move {
            let finished = async {
                if !commits {
                    return Ok(prepared.rollback().await?);
                }
                db.catalog.restore_prepared_changes(&mut prepared).await?;
                Ok(prepared.commit().await?)
            };
            let finished = finished.await;
            if !prepared.is_finished() {
                db.prepared.insert(prepared);
            }
            finished
        }))
    }

    fn take_prepared(&self, gid: &str, role: u32) -> SqlResult<PreparedTransaction> {
        let about = |code, what: &str| {
            SqlError::new(code, format!("prepared transaction with identifier \"{gid}\" {what}"))
        };
        let info = self
            .txns
            .prepared_transaction(gid)
            .ok_or_else(|| about(sqlstate::UNDEFINED_OBJECT, "does not exist"))?;
        if info.owner != role && !self.catalog.view(None).is_superuser(role) {
            return Err(SqlError::new(
                sqlstate::INSUFFICIENT_PRIVILEGE,
                "permission denied to finish prepared transaction",
            )
            .hint("Must be superuser or the user that prepared the transaction."));
        }
        if info.database != self.txns.database_oid() {
            return Err(SqlError::new(
                sqlstate::FEATURE_NOT_SUPPORTED,
                "prepared transaction belongs to another database",
            )
            .hint("Connect to the database where the transaction was prepared to finish it."));
        }
        self.prepared.0.lock().remove(gid).ok_or_else(|| about(sqlstate::OBJECT_NOT_IN_STATE, "is busy"))
    }

    /// Returns the number of prepared transactions in this database.
    pub(super) fn prepared_count(&self) -> usize {
        let own = self.txns.database_oid();
        self.txns.prepared_transactions().iter().filter(|info| info.database == own).count()
    }
}
