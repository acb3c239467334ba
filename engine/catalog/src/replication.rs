//! The interface through which SQL views and statements access a volume's other engines.

use std::net::SocketAddr;

use sextant_pages::space;
use sextant_redo::{FeatureLevel, Lsn};
use sextant_tables::txn::{RunningTransactions, TxnError};
use sextant_values::{SqlError, SqlResult};
use sextant_volume_interface::BoxFuture;

use crate::Catalog;

/// An engine's view of replication to or from the volume's other engines.
pub trait Replication: std::fmt::Debug + Send + Sync {
    /// Returns the writer's connected replicas, for `pg_stat_replication`.
    fn followers(&self) -> Vec<FollowerState>;

    /// Returns a replica's progress, for `pg_stat_wal_receiver`, or `None` on the writer.
    fn receiver(&self) -> Option<ReceiverState>;

    /// Returns this engine's latest log position: the durable LSN on the writer, or the applied LSN on a replica.
    fn end(&self) -> Lsn;

    /// Returns an LSN, confirmed by the writer, that covers every commit acknowledged before the call.
    fn newest(&self) -> BoxFuture<'_, SqlResult<Lsn>>;

    /// On the writer, ensures that every current and future process of the cluster supports volumes with several databases.
    ///
    /// # Errors
    /// 55000 while some process does not.
    fn adopt_databases(&self) -> BoxFuture<'_, SqlResult<()>>;

    /// On the writer, ensures that every current and future process of the cluster supports ICU collations.
    ///
    /// # Errors
    /// 55000 while some process does not.
    fn adopt_collations(&self) -> BoxFuture<'_, SqlResult<()>>;

    /// On the writer, ensures that every current and future process of the cluster supports large objects.
    ///
    /// # Errors
    /// 55000 while some process does not.
    fn adopt_large_objects(&self) -> BoxFuture<'_, SqlResult<()>>;

    /// On the writer, ensures that every current and future process of the cluster supports logical replication.
    ///
    /// # Errors
    /// 55000 while some process does not.
    fn adopt_logical_replication(&self) -> BoxFuture<'_, SqlResult<()>> {
        self.adopt_level(FeatureLevel::LOGICAL_REPLICATION, "use logical replication")
    }

    /// On the writer, raises the cluster's feature level, so that it can `what`.
    ///
    /// # Errors
    /// 55000 while some process does not support the level.
    fn adopt_level(&self, _level: FeatureLevel, _what: &'static str) -> BoxFuture<'_, SqlResult<()>> {
        Box::pin(async { Ok(()) })
    }

    /// On a replica, asks the writer which transactions a snapshot at this LSN sees as running. Aborts are not logged, so only the
    /// writer knows.
    fn running_transactions(&self, _snapshot: Lsn) -> BoxFuture<'_, SqlResult<RunningTransactions>> {
        Box::pin(async { Err(SqlError::unsupported("pg_current_snapshot() on this engine")) })
    }
}

impl Catalog {
    /// Raises the volume's format for a feature of [`FeatureLevel::PREPARED_TRANSACTIONS`]. `what` completes "this cluster cannot".
    pub async fn require_two_phase_format(&self, what: &'static str) -> SqlResult<()> {
        self.raise_format(space::FORMAT_WITH_PREPARED_TRANSACTIONS, FeatureLevel::PREPARED_TRANSACTIONS, what)
            .await
    }

    /// Raises the volume's format for a feature of [`FeatureLevel::EXTENSIONS`]. `what` completes "this cluster cannot".
    pub async fn require_extensions_format(&self, what: &'static str) -> SqlResult<()> {
        self.raise_format(space::FORMAT_WITH_EXTENSIONS, FeatureLevel::EXTENSIONS, what).await
    }

    /// Raises the volume's format for a feature of [`FeatureLevel::FOREIGN_DATA`]. `what` completes "this cluster cannot".
    pub async fn require_foreign_data_format(&self, what: &'static str) -> SqlResult<()> {
        self.raise_format(space::FORMAT_WITH_FOREIGN_DATA, FeatureLevel::FOREIGN_DATA, what).await
    }

    /// Raises the volume's format before its first foreign partition.
    pub async fn require_foreign_partitions_format(&self) -> SqlResult<()> {
        let what = "use a foreign table as a partition";
        self.raise_format(space::FORMAT_WITH_FOREIGN_PARTITIONS, FeatureLevel::REGISTRIES, what).await
    }

    /// Raises the volume's format before it gets a version or a constraint that earlier builds would misread.
    pub async fn require_later_versions_format(&self, what: &'static str) -> SqlResult<()> {
        if !self.view(None).has_object_tables() {
            return Err(SqlError::unsupported("this feature in a catalog of release 0.2.0")
                .hint("Finish the upgrade, and restart the writer, which migrates the catalog."));
        }
        self.raise_format(space::FORMAT_WITH_LATER_VERSIONS, FeatureLevel::REGISTRIES, what).await
    }

    /// Raises the cluster to `level` and then the volume to `format`, so that older builds refuse it.
    pub(crate) async fn raise_format(
        &self,
        format: u32,
        level: FeatureLevel,
        what: &'static str,
    ) -> SqlResult<()> {
        let pool = self.system.pool();
        if pool.run(|| space::format_version(pool)).await.map_err(TxnError::from)? >= format {
            return Ok(());
        }
        if let Some(others) = self.replication.get() {
            others.adopt_level(level, what).await?;
        }
        Ok(space::raise_format(pool, format).await.map_err(TxnError::from)?)
    }
}

/// The state of a replica as seen by the writer.
#[derive(Debug, Clone)]
pub struct FollowerState {
    /// The replica's instance name.
    pub instance: String,
    /// The address from which the replica connected.
    pub peer: SocketAddr,
    /// The LSN up to which the replica has applied the log.
    pub applied: Lsn,
    /// The LSN that new snapshots on the replica see.
    pub visible: Lsn,
    /// The delay between a commit becoming durable and becoming visible on the replica, in milliseconds.
    pub lag_ms: f64,
    /// The time since the replica connected, in seconds.
    pub since_s: f64,
}

/// A replica's own view of its replication progress.
#[derive(Debug, Clone)]
pub struct ReceiverState {
    /// The `host:port` of the engine that the replica follows.
    pub from: String,
    /// The LSN up to which the replica has applied the log.
    pub applied: Lsn,
    /// The LSN that new snapshots see.
    pub visible: Lsn,
    /// The time at which the writer reached this position, in microseconds since 1970 by the writer's clock.
    pub said_at: i64,
}
