//! The other engines of a volume, as SQL shows them and as statements ask them.

use std::net::SocketAddr;

use sextant_redo::Lsn;
use sextant_values::SqlResult;
use sextant_volume::BoxFuture;

/// What an engine knows of the others.
pub trait Replication: std::fmt::Debug + Send + Sync {
    /// On the engine that writes: those that follow it, for `pg_stat_replication`.
    fn followers(&self) -> Vec<FollowerState>;

    /// On a replica: how far it is, for `pg_stat_wal_receiver`; `None` on the engine that writes.
    fn receiver(&self) -> Option<ReceiverState>;

    /// The end of the log here: durable on the engine that writes, applied on a replica.
    fn end(&self) -> Lsn;

    /// Everything that was acknowledged before the call is at or below this, by the word of the engine that writes.
    fn newest(&self) -> BoxFuture<'_, SqlResult<Lsn>>;

    /// On the engine that writes: makes sure that every process of the cluster knows volumes with several databases, now and later.
    ///
    /// # Errors
    /// 55000 while one does not.
    fn adopt_databases(&self) -> BoxFuture<'_, SqlResult<()>>;

    /// The same of text that is ordered by the rules of a language.
    ///
    /// # Errors
    /// 55000 while one does not.
    fn adopt_collations(&self) -> BoxFuture<'_, SqlResult<()>>;

    /// The same of large objects.
    ///
    /// # Errors
    /// 55000 while one does not.
    fn adopt_large_objects(&self) -> BoxFuture<'_, SqlResult<()>>;
}

/// A replica, as the engine that writes knows it.
#[derive(Debug, Clone)]
pub struct FollowerState {
    /// Its name.
    pub instance: String,
    /// Where it comes from.
    pub peer: SocketAddr,
    /// Log that it has applied.
    pub applied: Lsn,
    /// What new snapshots see there.
    pub visible: Lsn,
    /// How long after it was durable that became visible, in milliseconds.
    pub lag_ms: f64,
    /// For how long it has followed, in seconds.
    pub since_s: f64,
}

/// A replica, as it knows itself.
#[derive(Debug, Clone)]
pub struct ReceiverState {
    /// `host:port` of the engine that it follows.
    pub from: String,
    /// Log that it has applied.
    pub applied: Lsn,
    /// What new snapshots see.
    pub visible: Lsn,
    /// When the engine that writes was as far, in microseconds since 1970 of its clock.
    pub said_at: i64,
}
