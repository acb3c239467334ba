//! The registry of what holds purge back. It lists the very entries from which the horizon is computed, the snapshots of this engine
//! (`snapshot`) and of its replicas (`followers`), and the transactions whose undo waits for their outcome. The engine adds
//! what only it knows: sessions, replication slots and past versions of the database.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use sextant_redo::Lsn;

use super::{DatabaseNumber, LockOwner, METRICS, TransactionSystem, TxId};

/// What kind of thing a [`PurgeHolder`] is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum HolderKind {
    /// A transaction or statement that has a snapshot or has written.
    Transaction,
    Cursor,
    ExportedSnapshot,
    PreparedTransaction,
    /// Work of the engine itself, which belongs to no session.
    Maintenance,
    Replica,
    /// A follower in another region, on behalf of the replicas there.
    Region,
    /// A replica that has not reported to this writer yet.
    AwaitedReplica,
    /// A replication slot. It keeps the change log and the commit table, but no row versions.
    Slot,
    /// A session that has set `sextant.as_of`. It keeps a cache, but reads its row versions from the archive.
    AsOf,
}

impl HolderKind {
    pub const ALL: &[HolderKind] = &[
        HolderKind::Transaction,
        HolderKind::Cursor,
        HolderKind::ExportedSnapshot,
        HolderKind::PreparedTransaction,
        HolderKind::Maintenance,
        HolderKind::Replica,
        HolderKind::Region,
        HolderKind::AwaitedReplica,
        HolderKind::Slot,
        HolderKind::AsOf,
    ];

    /// Returns the name in the view, the metrics and `/health`.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            HolderKind::Transaction => "transaction",
            HolderKind::Cursor => "cursor",
            HolderKind::ExportedSnapshot => "exported_snapshot",
            HolderKind::PreparedTransaction => "prepared_transaction",
            HolderKind::Maintenance => "maintenance",
            HolderKind::Replica => "replica",
            HolderKind::Region => "region",
            HolderKind::AwaitedReplica => "awaited_replica",
            HolderKind::Slot => "slot",
            HolderKind::AsOf => "as_of",
        }
    }
}

/// One thing that keeps old data from being removed.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct PurgeHolder {
    pub kind: HolderKind,
    /// The name of the cursor, snapshot, prepared transaction, engine or slot, or the time of `sextant.as_of`.
    pub name: Option<Arc<str>>,
    /// How long it has held. This may be short by the interval between two listings.
    pub age: Duration,
    /// The LSN of its snapshot. The horizon is the least of these.
    pub snapshot: Option<Lsn>,
    /// The ID of its transaction, if that has written.
    pub transaction: Option<TxId>,
    /// The OID of its database.
    pub database: Option<u32>,
    /// The OID of the session's login role, or of the role that prepared the transaction.
    pub role: Option<u32>,
    pub session: Option<LockOwner>,
    pub pid: Option<i32>,
    pub state: Option<&'static str>,
    /// The bytes of change log that a slot retains, and their limit.
    pub slot_bytes: Option<(u64, u64)>,
    /// The SQL that ends it.
    pub command: Option<String>,
}

impl PurgeHolder {
    #[must_use]
    pub fn new(kind: HolderKind, name: Option<Arc<str>>, age: Duration) -> PurgeHolder {
        PurgeHolder {
            kind,
            name,
            age,
            snapshot: None,
            transaction: None,
            database: None,
            role: None,
            session: None,
            pid: None,
            state: None,
            slot_bytes: None,
            command: None,
        }
    }
}

impl TransactionSystem {
    /// Lists the snapshots, replicas and transactions that hold purge back in any database of the volume. A session has one entry
    /// for each cursor and exported snapshot, and one for the rest of its transaction.
    #[must_use]
    pub fn purge_holders(&self) -> Vec<PurgeHolder> {
        let (now, prepared) = (Instant::now(), self.prepared_transactions());
        let prepared_ids: HashSet<TxId> = prepared.iter().map(|info| info.id).collect();
        let mut all = self.snapshot_holders(now);
        for (session, id) in self.writing_sessions().into_iter().filter(|(_, id)| !prepared_ids.contains(id))
        {
            let Some(active) = self.commits.active.get(id) else { continue };
            let age = now.saturating_duration_since(*active.first_seen.get_or_init(|| now));
            all.push(PurgeHolder {
                transaction: Some(id),
                database: active.database.get().and_then(|number| self.oid_of(*number)),
                session: Some(session),
                ..PurgeHolder::new(HolderKind::Transaction, None, age)
            });
        }
        let (mut all, micros) = (merge_transactions(all), sextant_values::now_micros());
        all.extend(prepared.into_iter().map(|info| {
            let age = Duration::from_micros(micros.saturating_sub(info.time).try_into().unwrap_or(0));
            PurgeHolder {
                transaction: Some(info.id),
                database: Some(info.database),
                role: Some(info.owner),
                ..PurgeHolder::new(HolderKind::PreparedTransaction, Some(info.gid.into()), age)
            }
        }));
        all
    }

    /// Updates the age of the oldest snapshot in the metrics. A writer does this by itself.
    pub fn measure_snapshots(&self) {
        let all = self.snapshot_holders(Instant::now());
        let oldest = all.iter().filter(|one| one.snapshot.is_some()).map(|one| one.age).max();
        METRICS.oldest_snapshot_age.set(oldest.unwrap_or_default().as_secs_f64());
    }

    fn snapshot_holders(&self, now: Instant) -> Vec<PurgeHolder> {
        let mut all = self.replica_registry().holders(now, self.pool().store().vdl());
        // The writer keeps nothing for a replica's snapshot that it has invalidated.
        for one in self.snapshots.list(now).into_iter().filter(|one| !self.is_snapshot_invalidated(one.lsn)) {
            let kind = if one.session.is_some() { HolderKind::Transaction } else { HolderKind::Maintenance };
            let plain = PurgeHolder {
                snapshot: Some(one.lsn),
                database: self.oid_of(one.database),
                session: one.session,
                ..PurgeHolder::new(kind, None, now.saturating_duration_since(one.since))
            };
            if one.labels.is_empty() {
                all.push(plain);
            } else {
                let labels = one.labels.into_iter();
                all.extend(labels.map(|(kind, name)| PurgeHolder {
                    kind,
                    name: Some(name),
                    ..plain.clone()
                }));
            }
        }
        all
    }

    fn oid_of(&self, database: DatabaseNumber) -> Option<u32> {
        self.databases.lock().get(&database).copied()
    }
}

/// Combines the transaction entries of each session into one, with its oldest snapshot.
fn merge_transactions(all: Vec<PurgeHolder>) -> Vec<PurgeHolder> {
    let (mut merged, mut places) = (Vec::<PurgeHolder>::new(), HashMap::new());
    for one in all {
        let session = one.session.filter(|_| one.kind == HolderKind::Transaction);
        let place = session.map(|session| *places.entry(session).or_insert(merged.len()));
        match place.and_then(|place| merged.get_mut(place)) {
            Some(first) => {
                first.age = first.age.max(one.age);
                first.snapshot = first.snapshot.into_iter().chain(one.snapshot).min();
                first.transaction = first.transaction.or(one.transaction);
            }
            None => merged.push(one),
        }
    }
    merged
}
