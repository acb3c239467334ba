//! Snapshots, each of which is an LSN. A snapshot is registered here while it is in use, so that nothing it may see is reclaimed.
//!
//! A snapshot is registered in the stripe of the thread that takes it, and stays in that stripe.
//!
//! Invariant: no snapshot is ever taken below a horizon that was already returned. A new snapshot reads the VDL and
//! registers under its stripe's mutex. A horizon reads the VDL **first**, then locks each stripe in turn, and is the
//! minimum of that VDL and of what it finds. For any snapshot, one of the two held that stripe's mutex earlier:
//! - If the snapshot did, the horizon finds it, unless it has ended.
//! - If the horizon did, the snapshot read the VDL after the horizon had, and the VDL never decreases.
//!
//! A copy of a snapshot is registered in the original's stripe while the original is in use, so a horizon finds one of them.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use sextant_redo::Lsn;
use sextant_resources::sync::Mutex;
use sextant_volume_interface::LogStore;
use tokio::sync::watch;

use super::holders::HolderKind;
use super::horizons::SnapshotHolder;
use super::lock::Release;
use super::{DatabaseNumber, LockOwner, OwnTxIds, Readers, SsiHandle};
use crate::stripes::{STRIPES, own_stripe};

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

    /// Sets whether reads may jump over the row versions that earlier reads have walked along. Tests turn that off. It applies
    /// to all snapshots with the same registration.
    #[inline]
    pub fn allow_version_shortcuts(&self, is_allowed: bool) {
        if self.takes_shortcuts() != is_allowed {
            self._pin.takes_shortcuts.store(is_allowed, Ordering::Relaxed);
        }
    }

    #[inline]
    pub(crate) fn takes_shortcuts(&self) -> bool {
        self._pin.takes_shortcuts.load(Ordering::Relaxed)
    }

    /// Lists the cursor `name` as a holder of this snapshot, until the result is dropped.
    #[must_use]
    pub fn label_as_cursor(&self, name: &str) -> CursorLabel {
        let pin = &self._pin;
        pin.owner
            .change(pin.key(), |one| *one.labels.entry((HolderKind::Cursor, name.into())).or_default() += 1);
        CursorLabel { stripe: pin.owner.clone(), key: pin.key(), name: name.into() }
    }
}

/// A guard that names a cursor in the registry of what holds purge back. It does not keep the snapshot.
#[derive(Debug)]
pub struct CursorLabel {
    stripe: Arc<Stripe>,
    key: Key,
    name: Arc<str>,
}

impl Drop for CursorLabel {
    fn drop(&mut self) {
        self.stripe.change(self.key, |one| {
            let label = (HolderKind::Cursor, self.name.clone());
            match one.labels.get_mut(&label) {
                Some(count) if *count > 1 => *count -= 1,
                _ => _ = one.labels.remove(&label),
            }
        });
    }
}

/// A snapshot's LSN, and a number that is unique in its stripe.
type Key = (Lsn, u64);
/// A cursor or an export that uses a snapshot, with its name.
type Label = (HolderKind, Arc<str>);

/// What the registry says about a snapshot in use.
pub(super) struct SnapshotInUse {
    pub(super) lsn: Lsn,
    pub(super) database: DatabaseNumber,
    pub(super) session: Option<LockOwner>,
    pub(super) since: Instant,
    pub(super) labels: Vec<Label>,
}

#[derive(Debug)]
struct Registration {
    lsn: Lsn,
    /// When the snapshot was first listed. Taking a snapshot does not read the clock.
    first_seen: Option<Instant>,
    /// The number of uses of each label.
    labels: BTreeMap<Label, u32>,
    database: DatabaseNumber,
    holder: SnapshotHolder,
    /// A channel that closes with the registration, once another session has waited for that.
    watched: Option<watch::Sender<()>>,
}

#[derive(Debug, Default)]
struct Registered {
    next: u64,
    in_use: BTreeMap<Key, Registration>,
}

/// The snapshots of some threads. The alignment also gives the counts of its `Arc` a cache line of their own.
#[derive(Debug, Default)]
#[repr(align(128))]
struct Stripe {
    registered: Mutex<Registered>,
}

impl Stripe {
    /// Registers a snapshot at the LSN that `at` returns under the mutex.
    fn register(
        self: &Arc<Self>,
        at: impl FnOnce() -> Lsn,
        database: DatabaseNumber,
        holder: SnapshotHolder,
    ) -> Arc<Pin> {
        let mut registered = self.registered.lock();
        let (lsn, number) = (at(), registered.next);
        registered.next += 1;
        let new =
            Registration { lsn, first_seen: None, labels: BTreeMap::new(), database, holder, watched: None };
        registered.in_use.insert((lsn, number), new);
        drop(registered);
        Arc::new(Pin { lsn, number, owner: self.clone(), takes_shortcuts: AtomicBool::new(true) })
    }

    fn change(&self, key: Key, change: impl FnOnce(&mut Registration)) {
        self.registered.lock().in_use.get_mut(&key).map(change);
    }
}

/// The registry of snapshots in use.
#[derive(Debug)]
pub(crate) struct Snapshots {
    /// All stripes exist from the start, because the invariant needs a horizon to lock each of them.
    stripes: Vec<Arc<Stripe>>,
}

impl Default for Snapshots {
    fn default() -> Snapshots {
        // A small machine gets fewer stripes, so that its horizons cost less.
        let processors = std::thread::available_parallelism().map_or(1, usize::from);
        let stripes = (0..STRIPES.min(4 * processors)).map(|_| Arc::default()).collect();
        Snapshots { stripes }
    }
}

/// A snapshot's registration, which ends when it is dropped.
#[derive(Debug)]
pub(crate) struct Pin {
    pub(crate) lsn: Lsn,
    number: u64,
    owner: Arc<Stripe>,
    takes_shortcuts: AtomicBool,
}

impl Pin {
    fn key(&self) -> Key {
        (self.lsn, self.number)
    }

    /// Records that the snapshot is exported as `name`, which makes it count for the temporary tables of all sessions.
    pub(super) fn share(&self, name: &str) {
        self.owner.change(self.key(), |one| {
            one.holder.session = None;
            one.labels.insert((HolderKind::ExportedSnapshot, name.into()), 1);
        });
    }

    /// Registers the same snapshot for another holder.
    pub(super) fn copy_for(&self, database: DatabaseNumber, holder: SnapshotHolder) -> Arc<Pin> {
        self.owner.register(|| self.lsn, database, holder)
    }
}

impl Drop for Pin {
    fn drop(&mut self) {
        self.owner.registered.lock().in_use.remove(&self.key());
    }
}

impl Snapshots {
    /// Registers a snapshot at the current VDL.
    pub(crate) fn take(
        &self,
        store: &dyn LogStore,
        database: DatabaseNumber,
        holder: SnapshotHolder,
    ) -> Arc<Pin> {
        self.stripes[own_stripe() % self.stripes.len()].register(|| store.vdl(), database, holder)
    }

    /// Returns the least value that `of` gives for a registration. The values must ascend within a stripe.
    fn least<T: Ord>(&self, of: impl Fn(&Registration) -> Option<T>) -> Option<T> {
        self.stripes.iter().filter_map(|stripe| stripe.registered.lock().in_use.values().find_map(&of)).min()
    }

    /// Returns the LSN at or below which all commits are visible to every current and future snapshot of `readers`.
    pub(crate) fn horizon(&self, store: &dyn LogStore, readers: Readers) -> Lsn {
        // The VDL must be read before the stripes.
        let vdl = store.vdl();
        let oldest = self.least(|one| readers.include(one.database, one.holder.session).then_some(one.lsn));
        oldest.map_or(vdl, |oldest| oldest.min(vdl))
    }

    /// Returns a signal for each snapshot below `lsn` that another session of the database holds. The VDL must have
    /// reached `lsn`, so that no such snapshot can appear in a stripe that was already visited.
    pub(super) fn watch_older(&self, lsn: Lsn, database: DatabaseNumber, asker: LockOwner) -> Vec<Release> {
        let mut releases = Vec::new();
        for stripe in &self.stripes {
            for one in stripe.registered.lock().in_use.values_mut().take_while(|one| one.lsn < lsn) {
                if let Some(session) =
                    one.holder.awaited_as().filter(|session| *session != asker && one.database == database)
                {
                    let channel = one.watched.get_or_insert_with(|| watch::Sender::new(())).subscribe();
                    releases.push(Release { session, channel });
                }
            }
        }
        releases
    }

    /// Returns the LSN of the oldest snapshot in use. Like a horizon, it is not above any snapshot that is taken
    /// meanwhile. `None` means that all snapshots from before the call have ended.
    pub(crate) fn oldest(&self, store: &dyn LogStore) -> Option<Lsn> {
        let vdl = store.vdl();
        self.least(|one| Some(one.lsn)).map(|oldest| oldest.min(vdl))
    }

    /// Returns the LSN and the session of each snapshot that a session holds, oldest first.
    pub(super) fn of_sessions(&self) -> Vec<(Lsn, LockOwner)> {
        let mut held = Vec::new();
        for stripe in &self.stripes {
            let registered = stripe.registered.lock();
            held.extend(
                registered.in_use.values().filter_map(|one| Some((one.lsn, one.holder.awaited_as()?))),
            );
        }
        held.sort_unstable_by_key(|(lsn, _)| *lsn);
        held
    }

    /// Lists the snapshots in use. The age of each counts from the first call that has found it.
    pub(super) fn list(&self, now: Instant) -> Vec<SnapshotInUse> {
        let mut all = Vec::new();
        for stripe in &self.stripes {
            all.extend(stripe.registered.lock().in_use.values_mut().map(|one| SnapshotInUse {
                lsn: one.lsn,
                database: one.database,
                session: one.holder.owner,
                since: *one.first_seen.get_or_insert(now),
                labels: one.labels.keys().cloned().collect(),
            }));
        }
        all
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::AtomicU64;

    use sextant_redo::PageId;
    use sextant_volume_interface::memory::MemoryStore;

    use super::*;

    fn append(store: &MemoryStore) -> Lsn {
        let mut mtr = sextant_redo::Mtr::new();
        let page = mtr.add_page(PageId(1), store.last());
        mtr.patch(page, sextant_redo::patch::Patch::Fill { offset: 100, len: 1, byte: 1 });
        let space = store.try_reserve(mtr.max_log_bytes() as u64).expect("it has no limit");
        store.append(space, &mut mtr, &mut |_| {})
    }

    #[test]
    fn no_snapshot_in_use_is_below_a_returned_horizon() {
        let (store, snapshots, returned) = (MemoryStore::new(), Snapshots::default(), AtomicU64::new(0));
        let publish = || {
            let horizon = snapshots.horizon(&*store, Readers::Volume);
            let oldest = snapshots.oldest(&*store).unwrap_or(horizon);
            returned.fetch_max(horizon.max(oldest).0, Ordering::SeqCst);
        };
        let read = || {
            for _ in 0..2000 {
                let pin = snapshots.take(&*store, DatabaseNumber::FIRST, SnapshotHolder::default());
                publish();
                assert!(returned.load(Ordering::SeqCst) <= pin.lsn.0);
            }
        };
        std::thread::scope(|scope| {
            for _ in 0..4 {
                scope.spawn(read);
            }
            for _ in 0..2000 {
                append(&store);
                publish();
            }
        });
        assert_eq!(snapshots.horizon(&*store, Readers::Volume), store.vdl());
    }

    #[test]
    fn the_snapshots_of_other_threads_are_found() {
        let (store, snapshots) = (MemoryStore::new(), Snapshots::default());
        let holder = SnapshotHolder { session: None, owner: Some(LockOwner(1)), is_awaited: true };
        let take = || snapshots.take(&*store, DatabaseNumber::FIRST, holder);
        let before = append(&store);
        let own = take();
        let other = std::thread::scope(|scope| scope.spawn(take).join().expect("it does not panic"));
        let (first, later) = (Instant::now(), Instant::now() + std::time::Duration::from_secs(9));
        let oldest = |now| snapshots.list(now).into_iter().map(|one| (one.lsn, one.since)).min();
        assert_eq!(oldest(first), Some((before, first)));
        let after = append(&store);
        let newer = take();
        assert_eq!(snapshots.watch_older(after, DatabaseNumber::FIRST, LockOwner(2)).len(), 2);
        drop(own);
        assert_eq!((snapshots.oldest(&*store), oldest(later)), (Some(before), Some((before, first))));
        drop(other);
        assert_eq!((snapshots.oldest(&*store), oldest(later)), (Some(after), Some((after, later))));
        drop(newer);
        assert_eq!((snapshots.oldest(&*store), oldest(later)), (None, None));
    }

    #[test]
    fn the_horizon_is_the_oldest_in_use() {
        let store = MemoryStore::new();
        let log = || append(&store);
        let snapshots = Snapshots::default();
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
