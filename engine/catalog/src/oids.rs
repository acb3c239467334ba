//! Allocates OIDs. The counter wraps around below the OIDs of range types, and from then on skips those in use.
//!
//! Invariant: an OID that a catalog row has is held by its transaction until a committed snapshot has it. A session that
//! collects the OIDs in use therefore reads the held ones first.

use std::collections::{HashSet, VecDeque};
use std::ops::Range;
use std::sync::{Arc, Weak};

use sextant_resources::sync::Mutex;
use sextant_values::Datum;
use sextant_values::types::FIRST_USER_RANGE_OID;

use crate::model::Change;
use crate::{CatalogSnapshot, FIRST_USER_OID, Relation, TypeInfo};

/// After a wraparound, one scan of the catalogs finds the free OIDs in a window of this size.
const WINDOW: u32 = 1 << 16;
/// The number of recent changes whose OIDs are not reused. A replica must not load a drop together with a new
/// object of the same OID.
const RECENT_MAX: usize = 1 << 14;

/// The OIDs of one transaction's uncommitted objects.
pub(crate) type HeldOids = Mutex<HashSet<u32>>;

#[derive(Default)]
struct Counter {
    next: u32,
    /// The end of the window and the OIDs in use in it, or `None` while `next` is above all OIDs in use.
    window: Option<(u32, HashSet<u32>)>,
}

/// The OID counter of a volume.
#[derive(Default)]
pub(crate) struct Oids {
    counter: Mutex<Counter>,
    holders: Mutex<Vec<Weak<HeldOids>>>,
    /// The OIDs of the prepared transactions of earlier writers.
    pub(crate) inherited: HeldOids,
    recent: Mutex<VecDeque<u32>>,
}

impl Oids {
    /// Returns an unused OID. `views` returns the committed snapshots of all open databases.
    pub(crate) fn allocate(&self, views: impl Fn() -> Vec<Arc<CatalogSnapshot>>) -> u32 {
        let Counter { next, window } = &mut *self.counter.lock();
        loop {
            if *next >= FIRST_USER_RANGE_OID {
                (*next, *window) = (FIRST_USER_OID, Some(Default::default()));
            }
            let oid = *next;
            *next += 1;
            let Some((end, used)) = window.as_mut() else { return oid };
            if oid >= *end {
                *end = oid + WINDOW;
                *used = self.in_use(oid..*end, &views);
            }
            if !used.contains(&oid) {
                return oid;
            }
        }
    }

    fn in_use(&self, range: Range<u32>, views: &dyn Fn() -> Vec<Arc<CatalogSnapshot>>) -> HashSet<u32> {
        let mut used = self.held();
        views().iter().for_each(|view| view.collect_oids(&mut used));
        used.extend(self.recent.lock().iter());
        used.into_iter().filter(|oid| range.contains(oid)).collect()
    }

    pub(crate) fn next(&self) -> u32 {
        self.counter.lock().next
    }

    /// Takes notice of a database or prepared transaction that has just become known. Its OIDs are below `end`.
    pub(crate) fn avoid_below(&self, end: u32) {
        let Counter { next, window } = &mut *self.counter.lock();
        match window {
            Some(window) => *window = Default::default(),
            None => *next = end.max(*next),
        }
    }

    /// Returns a set whose OIDs count as in use until it is dropped.
    pub(crate) fn new_holder(&self) -> Arc<HeldOids> {
        let (held, mut holders) = (Arc::<HeldOids>::default(), self.holders.lock());
        holders.retain(|other| other.strong_count() > 0);
        holders.push(Arc::downgrade(&held));
        held
    }

    /// Returns the OIDs of all uncommitted objects.
    pub(crate) fn held(&self) -> HashSet<u32> {
        let mut all = self.inherited.lock().clone();
        for held in self.holders.lock().iter().filter_map(Weak::upgrade) {
            all.extend(held.lock().iter());
        }
        all
    }

    pub(crate) fn note_committed(&self, changes: &[Change]) {
        let mut recent = self.recent.lock();
        recent.extend(changes.iter().map(Change::subject));
        let excess = recent.len().saturating_sub(RECENT_MAX);
        recent.drain(..excess);
    }
}

fn collect_of_relation(relation: &Relation, out: &mut HashSet<u32>) {
    out.insert(relation.oid());
    match relation {
        Relation::Table(table) => {
            out.extend(table.checks.iter().map(|check| check.oid));
            out.extend(table.foreign_keys.iter().map(|key| key.oid));
        }
        Relation::Sequence(sequence) => _ = out.insert(sequence.file),
        Relation::Index(_) | Relation::View(_) => {}
    }
}

fn collect_of_type(info: &TypeInfo, out: &mut HashSet<u32>) {
    out.insert(info.oid);
    out.extend(info.enum_type().into_iter().flat_map(|of| of.labels()).map(|label| label.oid));
    out.extend(info.domain().into_iter().flat_map(|domain| &domain.checks).map(|check| check.oid));
}

fn collect_of_row(ids: [u32; 3], row: &[Datum], out: &mut HashSet<u32>) {
    out.extend(ids);
    for value in row {
        if let Datum::Oid(oid) = value {
            out.insert(*oid);
        }
    }
}

impl Change {
    /// Adds the OIDs of the changed object and of its parts to `out`.
    pub(crate) fn collect_oids(&self, out: &mut HashSet<u32>) {
        match self {
            Change::Put(relation) => collect_of_relation(relation, out),
            Change::PutType(info) => collect_of_type(info, out),
            Change::ObjectRow(key, Some(row)) => collect_of_row(key.ids, row, out),
            Change::PutNamespace(_, oid) => _ = out.insert(*oid),
            Change::RemoveNamespace(_) => {}
            _ => _ = out.insert(self.subject()),
        }
    }
}

impl CatalogSnapshot {
    /// Adds the OIDs of all objects to `out`, and those of orphaned rows, which a new object must not inherit.
    pub(crate) fn collect_oids(&self, out: &mut HashSet<u32>) {
        self.relations().for_each(|relation| collect_of_relation(relation, out));
        self.types().for_each(|info| collect_of_type(info, out));
        self.object_rows.iter().for_each(|(key, row)| collect_of_row(key.ids, row, out));
        out.extend(self.stored_filenodes());
        out.extend(self.namespaces().map(|(_, oid)| oid));
        out.extend(self.roles().map(|role| role.oid));
        out.extend(self.routines.keys().chain(self.triggers.keys()).chain(self.policies.keys()));
        out.extend(self.databases.keys());
        out.extend(self.comments.keys().chain(self.ownership.objects()).map(|(_, oid, _)| *oid));
    }
}
