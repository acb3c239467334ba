//! Determines which index keys or large values the possibly visible versions of a row refer to.
//!
//! A row with a long history has as many stale entries, and purge asks about them in many batches. The answer for such a row is
//! therefore kept, and brought up to date by reading only the versions that are new.

use std::collections::VecDeque;
use std::fmt;
use std::sync::Arc;

use foldhash::{HashMap, HashSet};
use sextant_pages::buffer::{Step, StorageError};
use sextant_redo::Lsn;
use sextant_resources::sync::Mutex;

use super::Sweep;
use crate::table::{Index, KeyExtractor, RowId};
use crate::txn::Outcome;
use crate::txn::version::Header;

/// The number of versions from which on the references of a row are kept.
const KEPT_VERSIONS_MIN: usize = 32;
/// The most references that a table keeps, which take about 100 MB. One row may have more.
const KEPT_ITEMS_MAX: usize = 1 << 20;

/// The hash of a key, or the name of a large value.
pub(super) type Item = u128;

/// A committed version.
struct Committed {
    header: Header,
    commit: Lsn,
    /// Its items, sorted.
    items: Vec<Item>,
}

/// The items of one row's versions.
#[derive(Default)]
pub(super) struct References {
    /// The newest version in progress, and the items of all such versions.
    pending: Option<(Header, HashSet<Item>)>,
    current: Option<Committed>,
    /// For an item of older versions, the commit that replaced the last of them.
    replaced: HashMap<Item, Lsn>,
    /// The entries of `replaced`, oldest first, including those that have been overwritten there.
    expiry: VecDeque<(Lsn, Item)>,
    versions: usize,
}

/// The versions that one walk has found above those that were known.
#[derive(Default)]
struct NewVersions {
    pending: Option<(Header, HashSet<Item>)>,
    current: Option<Committed>,
    /// The other items, newest first, with the commits that replaced them.
    replaced: Vec<(Lsn, Item)>,
    seen: HashSet<Item>,
    oldest_commit: Lsn,
    count: usize,
    /// The outcome of the known version at which the walk ended.
    reached: Option<Outcome>,
}

impl NewVersions {
    fn add(&mut self, header: &Header, outcome: Outcome, mut items: Vec<Item>) {
        self.count += 1;
        let Outcome::Committed(commit) = outcome else {
            return self.pending.get_or_insert_with(|| (*header, HashSet::default())).1.extend(items);
        };
        if self.current.is_some() {
            self.add_replaced(items);
        } else {
            items.sort_unstable();
            self.current = Some(Committed { header: *header, commit, items });
        }
        self.oldest_commit = commit;
    }

    /// Adds the items of the version that the oldest commit so far has replaced.
    fn add_replaced(&mut self, items: Vec<Item>) {
        let current = self.current.as_ref().map_or(&[][..], |current| &current.items);
        let new =
            items.into_iter().filter(|item| current.binary_search(item).is_err() && self.seen.insert(*item));
        self.replaced.extend(new.map(|item| (self.oldest_commit, item)));
    }
}

impl References {
    pub(super) fn contains(&self, item: Item) -> bool {
        self.current.as_ref().is_some_and(|current| current.items.binary_search(&item).is_ok())
            || self.pending.as_ref().is_some_and(|(_, items)| items.contains(&item))
            || self.replaced.contains_key(&item)
    }

    /// Whether the row has a version that is not rolled back.
    pub(super) fn has_versions(&self) -> bool {
        self.current.is_some() || self.pending.is_some()
    }

    /// Whether an earlier walk has seen this version with the same outcome, and so all older ones.
    fn knows(&self, header: &Header, outcome: Outcome) -> bool {
        match outcome {
            Outcome::Committed(_) => self.current.as_ref().is_some_and(|current| current.header == *header),
            _ => self.pending.as_ref().is_some_and(|(newest, _)| newest == header),
        }
    }

    fn extend(&mut self, mut new: NewVersions) {
        match (new.reached, &mut self.pending) {
            (None, _) => *self = References { pending: new.pending.take(), ..References::default() },
            (Some(Outcome::InProgress), Some((newest, items))) => {
                if let Some((newer, more)) = new.pending.take() {
                    *newest = newer;
                    items.extend(more);
                }
            }
            (Some(_), pending) => *pending = new.pending.take(),
        }
        self.versions += new.count;
        if new.current.is_none() {
            return;
        }
        if let Some(before) = self.current.take() {
            new.add_replaced(before.items);
        }
        self.replaced.extend(new.replaced.iter().map(|(commit, item)| (*item, *commit)));
        self.expiry.extend(new.replaced.into_iter().rev());
        self.current = new.current;
    }

    /// Forgets the versions that were replaced at or below `horizon`, and returns the items that no other version has.
    fn expire(&mut self, horizon: Lsn) -> Vec<Item> {
        let mut expired = Vec::new();
        while let Some((commit, item)) = self.expiry.pop_front_if(|(commit, _)| *commit <= horizon) {
            if self.replaced.get(&item) == Some(&commit) {
                self.replaced.remove(&item);
                expired.extend((!self.contains(item)).then_some(item));
            }
        }
        expired
    }

    fn is_worth_keeping(&self, horizon: Lsn) -> bool {
        self.versions >= KEPT_VERSIONS_MIN
            && (self.pending.is_some()
                || self.current.as_ref().is_some_and(|current| current.commit > horizon))
    }

    fn len(&self) -> usize {
        let current = self.current.as_ref().map_or(0, |current| current.items.len());
        KEPT_VERSIONS_MIN
            + current
            + self.expiry.len()
            + self.pending.as_ref().map_or(0, |(_, items)| items.len())
    }
}

/// A row, and the address of an index's key function or `None` for the row's large values. An index that is redefined may keep
/// its OID and get its root back, but it has another function.
type Subject = (RowId, Option<usize>);

fn subject(row: RowId, index: Option<&Index>) -> Subject {
    let address = index.map(|index| match &index.key_of {
        KeyExtractor::One(key_of) => Arc::as_ptr(key_of).addr(),
        KeyExtractor::Several(keys_of) | KeyExtractor::Method(keys_of, _) => Arc::as_ptr(keys_of).addr(),
    });
    (row, address)
}

#[derive(Default)]
struct Kept {
    /// The clone of the key function keeps its address from being reused.
    rows: HashMap<Subject, (References, Option<KeyExtractor>)>,
    items: usize,
}

/// The references of a table's rows with long histories.
#[derive(Default)]
pub(in crate::table) struct KeptReferences(Mutex<Kept>);

impl fmt::Debug for KeptReferences {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("KeptReferences").finish_non_exhaustive()
    }
}

impl KeptReferences {
    /// Takes a row's references to the keys of `index`, or to large values. They are empty if none were kept.
    pub(super) fn take(&self, row: RowId, index: Option<&Index>) -> References {
        let mut kept = self.0.lock();
        let Some((references, _)) = kept.rows.remove(&subject(row, index)) else {
            return References::default();
        };
        kept.items -= references.len();
        references
    }

    /// Keeps references if the row's history is long.
    pub(super) fn put(&self, row: RowId, index: Option<&Index>, references: References, horizon: Lsn) {
        if !references.is_worth_keeping(horizon) {
            return;
        }
        let (mut kept, len) = (self.0.lock(), references.len());
        let Kept { rows, items } = &mut *kept;
        if *items + len > KEPT_ITEMS_MAX {
            // Long histories are the costly ones to read again, so they displace only much shorter ones.
            rows.retain(|_, (other, _)| other.len() * 2 > len);
            *items = rows.values().map(|(other, _)| other.len()).sum();
            if *items > 0 && *items + len > KEPT_ITEMS_MAX {
                return;
            }
        }
        let displaced =
            rows.insert(subject(row, index), (references, index.map(|index| index.key_of.clone())));
        *items = *items + len - displaced.map_or(0, |(other, _)| other.len());
    }

    /// Discards the references of the rows whose older versions no snapshot sees any more.
    pub(super) fn release(&self, horizon: Lsn) {
        let mut kept = self.0.lock();
        kept.rows.retain(|_, (references, _)| references.is_worth_keeping(horizon));
        kept.items = kept.rows.values().map(|(references, _)| references.len()).sum();
    }
}

impl Sweep<'_> {
    /// Brings `references` up to date with the row's stored `value`. Returns the items that are no longer referenced, or `None`
    /// if it cannot tell because it has not seen all versions since the last update.
    pub(super) async fn update_references(
        &self,
        references: &mut References,
        (row, value): (RowId, Option<&[u8]>),
        mut items_of: impl FnMut(&Header, &[u8]) -> Step<Vec<Item>> + Send,
    ) -> Result<Option<Vec<Item>>, StorageError> {
        let mut new = NewVersions::default();
        if let Some(value) = value {
            let visit = |header: &Header, outcome: Outcome, bytes: &[u8]| {
                if references.knows(header, outcome) {
                    new.reached = Some(outcome);
                    return Ok(false);
                }
                new.add(header, outcome, items_of(header, bytes)?);
                Ok(!matches!(outcome, Outcome::Committed(lsn) if lsn <= self.horizon))
            };
            self.table.system.each_version(&self.table.tree, row.0, value, visit).await?;
        }
        let is_continuous = new.reached.is_some();
        references.extend(new);
        let expired = references.expire(self.horizon);
        Ok(is_continuous.then_some(expired))
    }
}
