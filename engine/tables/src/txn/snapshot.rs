//! Snapshots, each of which is an LSN. A snapshot is registered here while it is in use, so that nothing it may see is reclaimed.
//!
//! Invariant: snapshots are registered in LSN order, and the horizon is computed under the same mutex that is held while a new
//! snapshot reads the VDL. No snapshot is therefore ever taken below a horizon that was already returned.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use sextant_redo::Lsn;
use sextant_volume_interface::LogStore;
use tokio::sync::watch;

use super::horizons::SnapshotHolder;
use super::lock::Release;
use super::{DatabaseNumber, LockOwner, OwnTxIds, Readers, SsiHandle};

/// An MVCC snapshot, which determines the rows that a statement sees. It is cheap to clone; keep a clone for as long as anything
/// reads with it.
#[derive(Clone, Debug)]
pub struct Snapshot {
    /// The snapshot sees commits at or below this LSN.
    pub lsn: Lsn,
    /// The ids of the snapshot's own transaction, whose writes it also sees.
    pub(crate) own: OwnTxIds,
    /// The snapshot sees its own transaction's writes only from commands below this one.
    pub command: u32,
    /// The SERIALIZABLE transaction whose reads are tracked, if any.
    pub(crate) tracked: Option<Arc<SsiHandle>>,
    /// Keeps the snapshot registered.
    pub(super) _pin: Arc<Pin>,
}

impl Snapshot {
    /// Whether reads with this snapshot are tracked for SERIALIZABLE.
    #[must_use]
    pub fn is_tracked(&self) -> bool {
        self.tracked.is_some()
    }
}

#[derive(Debug)]
struct Registration {
    lsn: Lsn,
    database: DatabaseNumber,
    holder: SnapshotHolder,
    /// A channel that closes with the registration, once another session has waited for that.
    watched: Option<watch::Sender<()>>,
}

#[derive(Debug, Default)]
struct Registered {
    next: u64,
    /// Maps registration numbers to LSNs. Both only increase, so the first entry is the oldest by either measure.
    in_use: BTreeMap<u64, Registration>,
}

/// The registry of snapshots in use.
#[derive(Debug, Default)]
pub(crate) struct Snapshots {
    registered: Mutex<Registered>,
}

/// A snapshot's registration, which ends when it is dropped.
#[derive(Debug)]
pub(crate) struct Pin {
    pub(crate) lsn: Lsn,
    number: u64,
    owner: Arc<Snapshots>,
}

impl Pin {
    /// Makes the snapshot count for the temporary tables of all sessions.
    pub(super) fn share(&self) {
        if let Some(registration) = self.owner.registered.lock().in_use.get_mut(&self.number) {
            registration.holder.session = None;
        }
    }
}

impl Drop for Pin {
    fn drop(&mut self) {
        self.owner.registered.lock().in_use.remove(&self.number);
    }
}

impl Snapshots {
    /// Registers a snapshot at the current VDL.
    pub(crate) fn take(
        self: &Arc<Self>,
        store: &dyn LogStore,
        database: DatabaseNumber,
        holder: SnapshotHolder,
    ) -> Arc<Pin> {
        let mut registered = self.registered.lock();
        let lsn = store.vdl();
        let number = registered.next;
        registered.next += 1;
        registered.in_use.insert(number, Registration { lsn, database, holder, watched: None });
        Arc::new(Pin { lsn, number, owner: self.clone() })
    }

    /// Returns the LSN at or below which all commits are visible to every current and future snapshot of `readers`.
    pub(crate) fn horizon(&self, store: &dyn LogStore, readers: Readers) -> Lsn {
        let registered = self.registered.lock();
        let oldest = registered.in_use.values().find(|one| readers.include(one.database, one.holder.session));
        oldest.map_or_else(|| store.vdl(), |one| one.lsn)
    }

    /// Returns a signal for each snapshot below `lsn` that another session of the database holds.
    pub(super) fn watch_older(&self, lsn: Lsn, database: DatabaseNumber, asker: LockOwner) -> Vec<Release> {
        let mut releases = Vec::new();
        for one in self.registered.lock().in_use.values_mut().take_while(|one| one.lsn < lsn) {
            if let Some(session) =
                one.holder.awaited_as.filter(|session| *session != asker && one.database == database)
            {
                let channel = one.watched.get_or_insert_with(|| watch::Sender::new(())).subscribe();
                releases.push(Release { session, channel });
            }
        }
        releases
    }

    /// Returns the LSN of the oldest snapshot in use.
    pub(crate) fn oldest(&self) -> Option<Lsn> {
        self.registered.lock().in_use.first_key_value().map(|(_, one)| one.lsn)
    }

    /// Returns the number of the oldest registration in use, and the next number to be assigned.
    pub(crate) fn numbers(&self) -> (Option<u64>, u64) {
        let registered = self.registered.lock();
        (registered.in_use.first_key_value().map(|(number, _)| *number), registered.next)
    }
}

#[cfg(test)]
mod tests {
    use sextant_redo::PageId;
    use sextant_volume_interface::memory::MemoryStore;

    use super::*;

    #[test]
    fn the_horizon_is_the_oldest_in_use() {
        let store = MemoryStore::new();
        let log = || {
            let mut mtr = sextant_redo::Mtr::new();
            let page = mtr.add_page(PageId(1), store.last());
            mtr.patch(page, sextant_redo::patch::Patch::Fill { offset: 100, len: 1, byte: 1 });
            let space = store.try_reserve(mtr.max_log_bytes() as u64).expect("it has no limit");
            store.append(space, &mut mtr, &mut |_| {})
        };
        let snapshots = Arc::new(Snapshots::default());
        let take = || snapshots.take(&*store, DatabaseNumber::FIRST, SnapshotHolder::default());
        let before = log();
        let (first, second) = (take(), take());
        let after = log();
        let third = take();
        drop(first);
        assert_eq!(snapshots.horizon(&*store, Readers::Volume), before);
        drop(second);
        assert_eq!(snapshots.horizon(&*store, Readers::Volume), after);
        log();
        assert_eq!(snapshots.horizon(&*store, Readers::Volume), after);
        drop(third);
        assert_eq!(snapshots.horizon(&*store, Readers::Volume), store.vdl());
    }
}
