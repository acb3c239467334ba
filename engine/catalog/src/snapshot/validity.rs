//! Decides whether a plan that was made with one catalog snapshot is still valid in another.
//!
//! While a statement is bound and planned, the snapshot's accessors record each relation, relation name and
//! schema name that is looked up, whether it is found or not. Each possible lookup has a version number, its
//! stamp. A change to a relation renews the stamps of its OID, of its old and new name, and of the relations
//! through which it can be reached. Every other change renews the stamp of the whole snapshot. A plan is
//! valid as long as that stamp and the stamps of its lookups are unchanged.
//!
//! Invariant: every accessor that reads relations or schema names records a [`Lookup`]. They record into a
//! thread-local list, so that no caller can forget to pass a recorder on.

use std::cell::{Cell, RefCell};
use std::marker::PhantomData;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use imbl::OrdMap;
use sextant_resources::sync::{LocalArc, Mutex};
use sextant_tables::txn::Transaction;

use super::{CatalogSnapshot, name_hash};
use crate::{Catalog, fresh_version};

/// A catalog lookup on which a plan can depend.
#[derive(Clone, Copy)]
pub(crate) enum Lookup<'a> {
    /// A relation's definition, statistics, privileges and comments, and the list of its partitions, child
    /// tables and referencing tables.
    Relation(u32),
    /// A lookup of a relation by schema OID and name.
    RelationName(u32, &'a str),
    SchemaName(&'a str),
    /// A list of objects, which any change can affect.
    Everything,
}

/// Lookups are hashed to a fixed number of slots, so that the stamps of dropped objects need no cleanup. A
/// collision only causes unnecessary replanning.
type Slot = u16;

thread_local! {
    /// The number of running recorders.
    static DEPTH: Cell<usize> = const { Cell::new(0) };
    /// The lookups since the outermost recorder started. `None` stands for [`Lookup::Everything`].
    static RECORDED: RefCell<Vec<Option<Slot>>> = const { RefCell::new(Vec::new()) };
}

impl Lookup<'_> {
    fn slot(self) -> Option<Slot> {
        let hash = match self {
            Lookup::Relation(oid) => oid,
            Lookup::RelationName(namespace, name) => name_hash(name) ^ namespace,
            Lookup::SchemaName(name) => name_hash(name),
            Lookup::Everything => return None,
        };
        Some((hash.wrapping_mul(0x9e37_79b9) >> 16) as Slot)
    }

    #[inline]
    pub(crate) fn record(self) {
        if DEPTH.get() > 0 {
            RECORDED.with_borrow_mut(|recorded| recorded.push(self.slot()));
        }
    }
}

/// Runs `f` without recording its lookups, because an earlier lookup covers them.
pub(super) fn without_recording<T>(f: impl FnOnce() -> T) -> T {
    let count = RECORDED.with_borrow(Vec::len);
    let result = f();
    RECORDED.with_borrow_mut(|recorded| recorded.truncate(count));
    result
}

/// For each lookup, a number (stamp) that identifies the last change to affect it. Stamps are never reused,
/// even after a rollback.
#[derive(Debug, Clone, Default)]
pub(crate) struct Stamps {
    pub(super) whole: u64,
    slots: OrdMap<Slot, u64>,
}

impl Stamps {
    pub(crate) fn touch(&mut self, lookup: Lookup<'_>) {
        match lookup.slot() {
            Some(slot) => _ = self.slots.insert(slot, fresh_version()),
            // This invalidates every plan, so the per-slot stamps can be discarded.
            None => *self = Stamps { whole: fresh_version(), slots: OrdMap::new() },
        }
    }
}

/// Records the catalog lookups of the current thread. Recorders can be nested. A recorder cannot be sent to another thread, so the
/// compiler rejects a task that holds one across an `await`.
pub struct LookupRecorder {
    first: usize,
    thread: PhantomData<*const ()>,
}

impl LookupRecorder {
    #[must_use]
    pub fn start() -> LookupRecorder {
        DEPTH.set(DEPTH.get() + 1);
        LookupRecorder { first: RECORDED.with_borrow(Vec::len), thread: PhantomData }
    }

    /// Stops recording. The result tells whether a plan that was built from `view` meanwhile is still valid
    /// later.
    #[must_use]
    pub fn finish(self, view: Arc<CatalogSnapshot>) -> PlanValidity {
        let mut slots: Option<Vec<Slot>> =
            RECORDED.with_borrow(|recorded| recorded[self.first..].iter().copied().collect());
        if let Some(slots) = &mut slots {
            slots.sort_unstable();
            slots.dedup();
        }
        PlanValidity { slots, ..PlanValidity::until_any_change(view) }
    }
}

impl Drop for LookupRecorder {
    fn drop(&mut self) {
        DEPTH.set(DEPTH.get() - 1);
        if DEPTH.get() == 0 {
            RECORDED.with_borrow_mut(Vec::clear);
        }
    }
}

/// Tracks whether a plan is still valid in later catalog snapshots.
pub struct PlanValidity {
    /// The plan's lookups, or `None` if any change invalidates it.
    slots: Option<Vec<Slot>>,
    /// The latest snapshot in which the plan was found to be valid.
    view: Mutex<LocalArc<CatalogSnapshot>>,
    /// The version of `view`, readable without taking its lock.
    version: AtomicU64,
}

impl PlanValidity {
    /// Creates the tracker for a plan whose lookups were not recorded. Any catalog change invalidates such a
    /// plan.
    #[must_use]
    pub fn until_any_change(view: Arc<CatalogSnapshot>) -> PlanValidity {
        PlanValidity { slots: None, version: AtomicU64::new(view.version), view: Mutex::new(view.into()) }
    }

    /// Whether the plan is valid in the snapshot that `txn` sees. If the catalog is unchanged, this only
    /// compares two version numbers.
    pub fn is_current(&self, catalog: &Catalog, txn: Option<&Transaction>) -> bool {
        self.catalog_version() == catalog.version(txn) || self.revalidate(&catalog.snapshot_for(txn))
    }

    /// Whether the plan is valid in the snapshot `now`. If it is, that snapshot becomes
    /// [`PlanValidity::catalog_snapshot`].
    pub fn revalidate(&self, now: &Arc<CatalogSnapshot>) -> bool {
        if self.catalog_version() == now.version {
            return true;
        }
        let mut view = self.view.lock();
        let is_same = |slot: &Slot| view.stamps.slots.get(slot) == now.stamps.slots.get(slot);
        let holds = view.stamps.whole == now.stamps.whole
            && self.slots.as_ref().is_some_and(|slots| slots.iter().all(is_same));
        if holds {
            *view = LocalArc::of(now);
            self.version.store(now.version, Ordering::Release);
        }
        holds
    }

    /// Returns the latest snapshot in which the plan was found to be valid. The plan must run with this
    /// snapshot, because functions and system relations read objects that were not looked up during planning.
    pub fn catalog_snapshot(&self) -> Arc<CatalogSnapshot> {
        Arc::clone(&self.view.lock())
    }

    /// Like [`PlanValidity::catalog_snapshot`], but writes no count that the plans of other sessions share.
    pub fn local_catalog_snapshot(&self) -> LocalArc<CatalogSnapshot> {
        self.view.lock().clone()
    }

    /// Returns the version of [`PlanValidity::catalog_snapshot`].
    pub fn catalog_version(&self) -> u64 {
        self.version.load(Ordering::Acquire)
    }
}

impl std::fmt::Debug for PlanValidity {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("PlanValidity").finish_non_exhaustive()
    }
}
