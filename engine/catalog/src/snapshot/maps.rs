//! The copy-on-write lookup maps of a catalog snapshot.

use std::borrow::Borrow;
use std::cmp::Ordering;
use std::sync::Arc;

use imbl::{HashMap, OrdMap, OrdSet};

/// Returns the FNV-1a hash of a name. Hashes can collide, so the caller must compare the names that a hash finds.
pub(crate) fn name_hash(name: &str) -> u32 {
    name.bytes().fold(0x811c_9dc5, |hash, byte| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193))
}

/// The kind of a secondary index entry, which links an OID or a name hash to an OID.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum LinkKind {
    /// From a table to a table whose foreign key references it.
    Referrer,
    /// Like `Referrer`, without the partitions that only inherit their keys.
    DeclaredReferrer,
    /// From a partitioned table to a partition.
    Partition,
    /// From a table to a child table that inherits from it.
    Child,
    /// From a routine, type or relation to a table whose keys were bound with its definition.
    BoundWith,
    /// From the hash of a name to a table whose index expressions or partition key call a routine that has or uses that name.
    BoundName,
    /// From a type, or a relation with a row type, to a relation or type that holds a copy of its definition.
    HeldBy,
    RelationInSchema,
    TypeInSchema,
    RoutineInSchema,
    /// From the hash of a name to a type.
    TypeNamed,
    /// From the hash of a name to a trigger.
    TriggerNamed,
    /// From the hash of a constraint's name to its table or domain.
    ConstraintNamed,
    /// From a constraint to its table or domain.
    ConstraintOwner,
    /// From a table to a trigger or foreign key that has its own enabled state on that table.
    EnabledState,
    /// From an extended statistics object to its table.
    StatisticsTable,
    /// From a domain with nested arrays to itself. Keys are bound with the links, but without properties.
    NestedArrays,
    /// From a partition whose detach is pending to itself.
    DetachPending,
    /// From such a partition to itself, in the catalog of a transaction whose snapshot is older than the detach.
    StillAttached,
    /// From a partitioned table to its default partition.
    DefaultPartition,
    /// From a partitioned table to a partition that is itself partitioned.
    PartitionedPartition,
}

pub(crate) type Link = (LinkKind, u32, u32);

/// The secondary indexes of a snapshot, as one sorted set of links.
#[derive(Debug, Clone, Default)]
pub(crate) struct Links(OrdSet<Link>);

impl Links {
    /// Returns the targets of the links of one kind from `from`, ascending.
    pub(crate) fn targets(&self, kind: LinkKind, from: u32) -> impl Iterator<Item = u32> {
        self.0.range((kind, from, 0)..=(kind, from, u32::MAX)).map(|(.., to)| *to)
    }

    /// Returns all links of one kind, ascending.
    pub(crate) fn all(&self, kind: LinkKind) -> impl Iterator<Item = (u32, u32)> {
        self.0.range((kind, 0, 0)..=(kind, u32::MAX, u32::MAX)).map(|(_, from, to)| (*from, *to))
    }

    pub(crate) fn set(&mut self, link: Link, is_present: bool) {
        match is_present {
            true => self.0.insert(link),
            false => self.0.remove(&link),
        };
    }

    /// Replaces the links of an object's old definition with those of its new one. Links that both have are not touched.
    pub(crate) fn replace(&mut self, mut old: Vec<Link>, mut new: Vec<Link>) {
        old.sort_unstable();
        new.sort_unstable();
        old.iter().filter(|link| new.binary_search(link).is_err()).for_each(|link| self.set(*link, false));
        new.iter().filter(|link| old.binary_search(link).is_err()).for_each(|link| self.set(*link, true));
    }
}

/// Maps a schema OID and a name to an object's OID.
#[derive(Debug, Clone, Default)]
pub(crate) struct Names(OrdMap<u32, HashMap<Arc<str>, u32>>);

impl Names {
    pub(crate) fn find(&self, namespace: u32, name: &str) -> Option<u32> {
        self.0.get(&namespace)?.get(name).copied()
    }

    /// Changes, adds or removes the name of the object `oid`. The old name is not removed if another object
    /// has already taken it, so objects that swap their names can be renamed in any order.
    pub(crate) fn rename(&mut self, oid: u32, old: Option<(u32, &str)>, new: Option<(u32, &str)>) {
        let old = old.filter(|(namespace, name)| self.find(*namespace, name) == Some(oid));
        if old == new {
            return;
        }
        if let Some((namespace, name)) = old
            && let Some(names) = self.0.get_mut(&namespace)
        {
            names.remove(name);
            if names.is_empty() {
                self.0.remove(&namespace);
            }
        }
        if let Some((namespace, name)) = new {
            self.0.entry(namespace).or_default().insert(name.into(), oid);
        }
    }
}

/// Maps a key to a short sorted list of objects.
#[derive(Debug)]
pub(crate) struct Groups<K: Ord, T>(OrdMap<K, Arc<Vec<Arc<T>>>>);

impl<K: Ord, T> Default for Groups<K, T> {
    fn default() -> Groups<K, T> {
        Groups(OrdMap::new())
    }
}

impl<K: Ord, T> Clone for Groups<K, T> {
    fn clone(&self) -> Groups<K, T> {
        Groups(self.0.clone())
    }
}

impl<K: Ord + Clone, T> Groups<K, T> {
    pub(crate) fn get<Q: Ord + ?Sized>(&self, key: &Q) -> &[Arc<T>]
    where
        K: Borrow<Q>,
    {
        self.0.get(key).map_or(&[], |group| group.as_slice())
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns all objects, in the order of their keys.
    pub(crate) fn all(&self) -> impl Iterator<Item = &Arc<T>> {
        self.0.values().flat_map(|group| group.iter())
    }

    pub(crate) fn insert(&mut self, key: K, object: &Arc<T>, order: impl Fn(&T, &T) -> Ordering) {
        let group = Arc::make_mut(self.0.entry(key).or_default());
        group.insert(group.partition_point(|other| order(other, object).is_le()), object.clone());
    }

    pub(crate) fn remove<Q: Ord + ?Sized>(&mut self, key: &Q, object: &Arc<T>)
    where
        K: Borrow<Q>,
    {
        let Some(group) = self.0.get_mut(key).map(Arc::make_mut) else { return };
        group.retain(|other| !Arc::ptr_eq(other, object));
        if group.is_empty() {
            self.0.remove(key);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn links_agree_with_a_plain_set_and_copies_do_not_change() {
        let (mut links, mut model, mut copies) = (Links::default(), BTreeSet::new(), Vec::new());
        for step in 0..40_000_u32 {
            let random = name_hash(&step.to_string());
            // The set's tree grows to three levels, and then shrinks again.
            let is_present = !(random >> 24).is_multiple_of(4) && step < 25_000;
            let link = (random % 300, (random >> 12) % 40);
            links.set((LinkKind::Child, link.0, link.1), is_present);
            _ = if is_present { model.insert(link) } else { model.remove(&link) };
            if step % 4000 == 0 {
                copies.push((links.clone(), model.clone()));
            }
        }
        for (links, model) in copies {
            for from in 0..=300 {
                let expected = model.range((from, 0)..=(from, u32::MAX)).map(|(_, to)| *to);
                assert!(links.targets(LinkKind::Child, from).eq(expected), "links from {from}");
            }
        }
    }

    #[test]
    fn objects_can_swap_their_names() {
        let mut names = Names::default();
        names.rename(1, None, Some((7, "a")));
        names.rename(2, None, Some((7, "b")));
        names.rename(1, Some((7, "a")), Some((7, "b")));
        names.rename(2, Some((7, "b")), Some((7, "a")));
        assert_eq!((names.find(7, "a"), names.find(7, "b")), (Some(2), Some(1)));
    }
}
