//! The state shared by the open catalogs of a volume's databases: the OID counter, and the propagation of changes to shared
//! objects.
//!
//! Invariant: a catalog is registered before it can be used, and copies the shared objects from an already registered one, so it
//! misses no commit.

use std::collections::HashMap;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};

use sextant_redo::{Lsn, PageId};
use sextant_resources::sync::{Mutex, RwLock};

use super::State;
use super::load::StoredCatalog;
use super::model::{CatalogSnapshot, Change};
use super::oids::Oids;

/// The state shared by all open catalogs of a volume.
pub(super) struct SharedCatalog {
    pub(super) oids: Oids,
    /// The open catalogs. The lock also serializes the commits that change them.
    open: Mutex<Vec<Weak<State>>>,
    /// On a replica, the lock held while the visible LSN and the catalogs advance together.
    pub(super) visibility_lock: Option<RwLock<()>>,
    /// On a replica, the loaded state of each database's stored catalog, by the root page of its pg_class.
    pub(super) followed: Mutex<HashMap<PageId, StoredCatalog>>,
}

impl SharedCatalog {
    pub(super) fn new(pairing: Option<RwLock<()>>) -> Arc<SharedCatalog> {
        Arc::new(SharedCatalog {
            oids: Oids::default(),
            open: Mutex::default(),
            visibility_lock: pairing,
            followed: Mutex::default(),
        })
    }

    /// Registers a newly loaded catalog, whose OIDs are all below `next_oid`.
    pub(super) fn register(&self, state: &Arc<State>, next_oid: u32) {
        let mut open = self.open.lock();
        open.retain(|other| other.strong_count() > 0);
        if let Some(other) = open.iter().find_map(Weak::upgrade) {
            let mut committed = state.committed.write();
            let view = Arc::make_mut(&mut committed);
            view.copy_shared_from(&other.committed.read());
            view.version = super::fresh_version();
            state.version.store(view.version, Ordering::Release);
        }
        open.push(Arc::downgrade(state));
        drop(open);
        self.oids.avoid_below(next_oid);
    }

    /// Returns the committed snapshot of every open catalog.
    pub(super) fn views(&self) -> Vec<Arc<CatalogSnapshot>> {
        self.open
            .lock()
            .iter()
            .filter_map(Weak::upgrade)
            .map(|state| state.committed.read().clone())
            .collect()
    }

    /// Applies the changes of a transaction committed at `lsn` to its own database's catalog, and its changes of shared objects to
    /// all others.
    pub(super) fn publish(&self, own: &Arc<State>, changes: &[Change], lsn: Lsn) {
        self.oids.note_committed(changes);
        let open = self.open.lock();
        own.publish(changes.iter(), lsn);
        if !changes.iter().any(Change::is_shared) {
            return;
        }
        let others = open.iter().filter_map(Weak::upgrade).filter(|other| !Arc::ptr_eq(other, own));
        others.for_each(|other| other.publish(changes.iter().filter(|change| change.is_shared()), lsn));
    }
}

impl State {
    fn publish<'a>(&self, changes: impl Iterator<Item = &'a Change>, lsn: Lsn) {
        let mut view = CatalogSnapshot::clone(&self.committed.read());
        let changes: Vec<Change> = changes.map(Change::as_committed).collect();
        changes.iter().for_each(|change| view.apply_written(change));
        let version = super::fresh_version();
        let (mut earlier, latest) = (self.earlier.lock(), self.committed.read().clone());
        earlier.record(lsn, &changes, latest, self.store.vdl());
        self.recent.lock().push(std::mem::replace(&mut view.version, version), version, changes);
        self.lsn.fetch_max(lsn.0, Ordering::AcqRel);
        *self.committed.write() = Arc::new(view);
        self.version.store(version, Ordering::Release);
    }
}
