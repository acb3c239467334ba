//! Reads the dependency graph around an object. Each definition's edges are derived once, when a search first needs them.

use std::cmp::Reverse;
use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use sextant_parser::{TokenClass, tokens};
use sextant_values::types::{ARRAY_TYPE_OID_OFFSET, ROW_TYPE_OID_OFFSET};

use super::edges::Detail;
use super::index::BY_NAME;
use super::object::defining_oid;
use super::{Dependency, DependencyKind, ObjectId};
use crate::{CatalogSnapshot, ColumnInfo, Relation, SequenceInfo, TableInfo};

/// The part of a snapshot's dependency graph that has been read so far.
pub(super) struct Graph<'a> {
    catalog: &'a CatalogSnapshot,
    /// The definitions whose edges have been read.
    loaded: HashSet<ObjectId>,
    /// The OIDs for which all definitions that mention them have been read.
    searched: HashSet<u32>,
    /// The OIDs that [`Graph::search_field_users`] has already visited.
    followed: HashSet<u32>,
    outgoing: HashMap<ObjectId, Vec<Dependency>>,
    /// The edges by referenced object. Those to a column are listed under its relation.
    incoming: HashMap<ObjectId, Vec<Dependency>>,
}

/// Returns a key that orders objects as PostgreSQL's OIDs would, including those that have no OID of their own here.
fn creation_order(object: ObjectId) -> (u32, u8, Reverse<usize>) {
    let (oid, step, position) = match object {
        ObjectId::Column(relation, n) => (relation, 0, n + 1),
        ObjectId::Type(oid) if oid >= ARRAY_TYPE_OID_OFFSET => (object.base_oid(), 1, 0),
        ObjectId::Type(oid) if oid >= ROW_TYPE_OID_OFFSET => (object.base_oid(), 2, 0),
        ObjectId::Default(relation, n) => (relation, 3, usize::MAX - n),
        ObjectId::Rule(_, oid) | ObjectId::Constraint(_, oid) => (oid, 4, 0),
        other => (other.object_key().1, 0, 0),
    };
    (oid, step, Reverse(position))
}

impl<'a> Graph<'a> {
    pub(super) fn new(catalog: &'a CatalogSnapshot) -> Graph<'a> {
        Graph {
            catalog,
            loaded: HashSet::new(),
            searched: HashSet::new(),
            followed: HashSet::new(),
            outgoing: HashMap::new(),
            incoming: HashMap::new(),
        }
    }

    fn load(&mut self, definition: ObjectId) {
        if !self.loaded.insert(definition) {
            return;
        }
        for edge in self.catalog.edges_of(definition, Detail::Exact).unwrap_or_default() {
            self.outgoing.entry(edge.dependent).or_default().push(edge);
            self.incoming.entry(edge.referenced.whole()).or_default().push(edge);
        }
    }

    fn search(&mut self, oid: u32) {
        if !self.searched.insert(oid) {
            return;
        }
        let catalog = self.catalog;
        catalog.dependencies.mentioning(oid).for_each(|definition| self.load(definition));
        match catalog.relation(oid) {
            // The indexes of partitions mention only the parent table.
            Some(Relation::Index(index)) => self.search(index.table),
            Some(Relation::Sequence(_)) => self.search(BY_NAME),
            // A foreign key mentions only the root of the partitions that it refers to.
            Some(Relation::Table(table)) if table.partition_of.is_some() => {
                for (referencing, _) in catalog.declared_foreign_keys_to(oid) {
                    self.load(ObjectId::Relation(referencing.oid));
                }
            }
            _ => {}
        }
    }

    /// Loads the edges of the definitions that may select a field of the relation or composite type `owner`.
    /// Such a definition need not mention `owner`: it can get a value of that row type from another column,
    /// routine or type.
    fn search_field_users(&mut self, owner: u32) {
        let mut pending = vec![owner];
        while let Some(oid) = pending.pop() {
            if !self.followed.insert(oid) {
                continue;
            }
            self.search(oid);
            let types =
                [oid, oid | ROW_TYPE_OID_OFFSET].into_iter().flat_map(|ty| [ty, ty | ARRAY_TYPE_OID_OFFSET]);
            let users = types.filter_map(|ty| self.incoming.get(&ObjectId::Type(ty))).flatten();
            pending.extend(users.map(|edge| edge.dependent.base_oid()));
        }
    }

    /// Returns the edges from an object, without those from its columns.
    pub(super) fn dependencies(&mut self, object: ObjectId) -> Vec<Dependency> {
        self.load(self.catalog.containing_definition(object));
        self.outgoing.get(&object).cloned().unwrap_or_default()
    }

    /// Returns the edges to an object and its columns from other objects, oldest dependent first.
    pub(super) fn dependents(&mut self, object: ObjectId) -> Vec<Dependency> {
        self.load(self.catalog.containing_definition(object));
        match object {
            ObjectId::Column(owner, _) => self.search_field_users(owner),
            _ => self.search(object.base_oid()),
        }
        let is_wanted = |edge: &&Dependency| match object {
            ObjectId::Column(..) => edge.referenced == object,
            _ => edge.dependent.whole() != object,
        };
        let mut edges: Vec<Dependency> =
            self.incoming.get(&object.whole()).into_iter().flatten().filter(is_wanted).copied().collect();
        edges.sort_by_key(|edge| creation_order(edge.dependent));
        edges
    }
}

impl SequenceInfo {
    /// Whether the sequence supplies the identity of `owner`, the column that owns it. A column that was `serial` before it became an
    /// identity column also owns its old sequence.
    pub fn is_identity_of(&self, owner: &crate::ColumnInfo) -> bool {
        // Early releases stored the sequence's name instead of its OID.
        let named = || {
            let mut strings =
                tokens(owner.default.as_deref()?, false).filter(|token| token.class == TokenClass::String);
            strings.next()?.value.parse::<u32>().ok()
        };
        owner.identity.is_some() && named().is_none_or(|oid| oid == self.oid)
    }
}

impl CatalogSnapshot {
    /// Returns the sequence of the identity column `n` of a table.
    pub fn identity_sequence(&self, table: u32, n: usize) -> Option<&Arc<SequenceInfo>> {
        let column = self.table(table)?.columns.get(n)?;
        self.owned_sequences(table)
            .find(|sequence| sequence.owner == Some((table, n as i16 + 1)) && sequence.is_identity_of(column))
    }

    /// Returns the direct dependencies on an object or its columns, oldest dependent first.
    pub fn dependents(&self, object: ObjectId) -> Vec<Dependency> {
        Graph::new(self).dependents(object)
    }

    /// Returns the direct dependencies of an object, including those of a relation's columns.
    #[deprecated(since = "0.5.0", note = "Sextant no longer uses it")]
    pub fn dependencies_of(&self, object: ObjectId) -> Vec<Dependency> {
        let mut edges = self.edges_of(self.containing_definition(object), Detail::Exact).unwrap_or_default();
        edges.retain(|edge| edge.dependent == object || edge.dependent.whole() == object);
        edges
    }

    /// Returns the tables with a column whose values contain the type `oid`, or the row type of the relation `oid`, oldest first.
    pub fn tables_storing_type(&self, oid: u32) -> Vec<Arc<TableInfo>> {
        let (mut types, mut pending, mut tables) = (HashSet::from([oid]), vec![oid], Vec::new());
        while let Some(used) = pending.pop() {
            let stores = |column: &ColumnInfo| {
                !column.dropped
                    && defining_oid(column.declared.as_ref().map_or(column.ty.oid, |info| info.oid)) == used
            };
            for definition in self.dependencies.mentioning(used) {
                let user = definition.base_oid();
                let has_column = definition == ObjectId::Relation(user)
                    && self.relation(user).is_some_and(|relation| relation.columns().iter().any(stores));
                if (has_column || matches!(definition, ObjectId::Type(_))) && types.insert(user) {
                    pending.push(user);
                    tables.extend(self.table(user).filter(|_| has_column).cloned());
                }
            }
        }
        tables.sort_by_key(|table| table.oid);
        tables
    }

    /// Returns every edge of the dependency graph.
    pub fn all_dependencies(&self) -> Vec<Dependency> {
        self.edges_of_all(self.dependencies.definitions())
    }

    /// Returns the edges that the stored definitions with these OIDs create.
    pub fn dependencies_of_definitions(&self, oids: &[u32]) -> Vec<Dependency> {
        let keys = oids.iter().flat_map(|oid| ObjectId::CLASSES.map(|class| (class, *oid)));
        self.edges_of_all(keys.filter_map(|key| self.dependencies.definition(key)))
    }

    /// Returns the OIDs of the stored definitions that may create an edge from or to one of these objects.
    pub fn definitions_linked_to(&self, objects: impl Iterator<Item = ObjectId>) -> Vec<u32> {
        let mut graph = Graph::new(self);
        for object in objects {
            graph.load(self.containing_definition(object));
            graph.search_field_users(object.base_oid());
        }
        graph.loaded.into_iter().map(|definition| definition.object_key().1).collect()
    }

    fn edges_of_all(&self, definitions: impl Iterator<Item = ObjectId>) -> Vec<Dependency> {
        let mut edges = Vec::new();
        for definition in definitions {
            edges.extend(self.edges_of(definition, Detail::Exact).unwrap_or_default());
            edges.extend(self.edges_of_trigger_clones(definition));
        }
        // An extension membership edge is repeated by every definition that calls the member function, so
        // remove duplicates.
        edges.sort_unstable();
        edges.dedup();
        edges
    }

    /// Returns the edges from the clones of a trigger to their parents. They order a dump. DROP needs none, because clones are not stored.
    fn edges_of_trigger_clones(&self, definition: ObjectId) -> Vec<Dependency> {
        let ObjectId::Trigger(_, oid) = definition else { return Vec::new() };
        let clones = self.trigger(oid).into_iter().flat_map(|stored| self.clones_of_trigger(stored));
        let edges = clones.filter_map(|clone| {
            let (table, parent) = self.parent_trigger(clone.oid)?;
            Some(Dependency {
                dependent: ObjectId::Trigger(clone.relation, clone.oid),
                referenced: ObjectId::Trigger(table, parent),
                kind: DependencyKind::PartitionPrimary,
            })
        });
        edges.collect()
    }

    /// Whether a definition uses a member of an extension, which need not be installed.
    pub fn uses_extension(&self, extension: &crate::Extension) -> bool {
        self.users_of_extension(extension).next().is_some()
    }

    /// Returns the definitions that use a member of an extension.
    pub fn users_of_extension(&self, extension: &crate::Extension) -> impl Iterator<Item = ObjectId> {
        self.dependencies.mentioning(extension.oid)
    }

    /// Returns the sequences that the columns of a table own, oldest first.
    pub fn owned_sequences(&self, table: u32) -> impl Iterator<Item = &Arc<SequenceInfo>> {
        self.dependencies.mentioning(table).filter_map(move |definition| match definition {
            ObjectId::Relation(oid) => match self.relation(oid)? {
                Relation::Sequence(sequence) => Some(sequence),
                _ => None,
            },
            _ => None,
        })
    }
}
