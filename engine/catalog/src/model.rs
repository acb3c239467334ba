//! What the catalog says about relations, as statements use it: immutable, shared, built from the catalog's tables.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use sextant_tables::table::{Index, Table};
use sextant_values::row::RowLayout;
use sextant_values::types::{ARRAY_OF, ROW_OF};
use sextant_values::{Collation, Datum, SqlType, UserTypes};

use super::broken::LoadFailures;
use super::partition::{PartitionOf, Partitioning};
use super::query_layer::QueryLayer;
use crate::objects::access_method::Entries;
use crate::objects::activity::Activity;
use crate::objects::comment::{Comments, Place};
use crate::objects::database::{DatabaseChange, Databases};
use crate::objects::domain::DomainInfo;
use crate::objects::index::IndexInfo;
use crate::objects::policy::{PolicyInfo, RowSecurity};
use crate::objects::routine::RoutineInfo;
use crate::objects::table_statistics::KeptStatistics;
use crate::objects::trigger::TriggerInfo;
use crate::objects::types::TypeInfo;
use crate::objects::view::{Materialized, ViewDefinition, ViewInfo};
use crate::privileges::ownership::{Ownership, OwnershipChange};
use crate::privileges::role::{RoleChange, Roles};

/// The schema of the system's own tables.
pub const PG_CATALOG: u32 = 11;
/// The schema that everybody has.
pub const PUBLIC: u32 = 2200;
/// The OIDs below are the system's.
pub use sextant_tables::txn::FIRST_USER_OID;

/// A column of a table.
#[derive(Debug, Clone)]
pub struct ColumnInfo {
    /// Its name.
    pub name: String,
    /// Its type; of a domain, the type below.
    pub ty: SqlType,
    /// The type that it was declared with, or of whose values it holds arrays, if a user made that.
    pub declared: Option<Arc<TypeInfo>>,
    /// NULL is refused.
    pub not_null: bool,
    /// DEFAULT, as SQL text; of a generated column, its value over the others.
    pub default: Option<String>,
    /// GENERATED ALWAYS AS (...) STORED.
    pub generated: bool,
    /// GENERATED ALWAYS ('a') or BY DEFAULT ('d') AS IDENTITY.
    pub identity: Option<char>,
    /// Its value in rows that are older than it.
    pub missing: Datum,
    /// Dropped: its place stays.
    pub dropped: bool,
    /// An heir has defined it itself: it stays when that of a parent goes.
    pub merged: bool,
}

/// A CHECK constraint.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CheckInfo {
    /// Its OID.
    pub oid: u32,
    /// Its name, the only one among the table's constraints.
    pub name: String,
    /// Its condition, as SQL text.
    pub condition: String,
    /// False while rows that are older than it may break it (NOT VALID).
    pub valid: bool,
    /// NO INHERIT: tables below do not have it.
    pub alone: bool,
    /// As [`ColumnInfo::merged`].
    pub merged: bool,
}

/// What a foreign key does to the rows that refer to a key which goes or changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ForeignAction {
    /// 23503 unless the key is there again at the end of the statement.
    NoAction,
    /// 23503.
    Restrict,
    /// They are deleted, or follow the key.
    Cascade,
    /// They refer to nothing.
    SetNull,
    /// They refer to what their columns' DEFAULTs say.
    SetDefault,
}

impl ForeignAction {
    /// As pg_constraint spells it.
    #[must_use]
    pub fn letter(self) -> &'static str {
        match self {
            ForeignAction::NoAction => "a",
            ForeignAction::Restrict => "r",
            ForeignAction::Cascade => "c",
            ForeignAction::SetNull => "n",
            ForeignAction::SetDefault => "d",
        }
    }

    /// What pg_constraint spells so.
    #[must_use]
    pub fn of_letter(letter: &str) -> Option<ForeignAction> {
        use ForeignAction as A;
        [A::NoAction, A::Restrict, A::Cascade, A::SetNull, A::SetDefault]
            .into_iter()
            .find(|action| action.letter() == letter)
    }

    /// Whether it changes rows.
    #[must_use]
    pub fn changes(self) -> bool {
        !matches!(self, ForeignAction::NoAction | ForeignAction::Restrict)
    }
}

/// When a constraint is asked.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum ConstraintTiming {
    /// NOT DEFERRABLE: a unique key row by row, a foreign key at the end of each statement.
    #[default]
    Fixed,
    /// DEFERRABLE INITIALLY IMMEDIATE: at the end of each statement, unless SET CONSTRAINTS says at COMMIT.
    Immediate,
    /// DEFERRABLE INITIALLY DEFERRED: at COMMIT, unless SET CONSTRAINTS says otherwise.
    Deferred,
}

impl ConstraintTiming {
    /// Of pg_constraint's condeferrable and condeferred.
    #[must_use]
    pub fn of_flags(deferrable: bool, deferred: bool) -> ConstraintTiming {
        match (deferrable, deferred) {
            (false, _) => ConstraintTiming::Fixed,
            (true, false) => ConstraintTiming::Immediate,
            (true, true) => ConstraintTiming::Deferred,
        }
    }

    /// DEFERRABLE.
    #[must_use]
    pub fn is_deferrable(self) -> bool {
        self != ConstraintTiming::Fixed
    }

    /// INITIALLY DEFERRED.
    #[must_use]
    pub fn is_deferred(self) -> bool {
        self == ConstraintTiming::Deferred
    }
}

/// A FOREIGN KEY constraint, listed with the table that refers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ForeignKeyInfo {
    /// Its OID.
    pub oid: u32,
    /// Its name, the only one among the table's constraints.
    pub name: String,
    /// The columns that refer, from 0.
    pub columns: Vec<usize>,
    /// The table that they refer to.
    pub parent: u32,
    /// Its columns, in the order of `columns`.
    pub parent_columns: Vec<usize>,
    /// Its unique index over these.
    pub index: u32,
    /// When a key that is referred to goes.
    pub on_delete: ForeignAction,
    /// The columns that this sets, where these are not all.
    pub set_on_delete: Vec<usize>,
    /// When it changes.
    pub on_update: ForeignAction,
    /// MATCH FULL: NULL in all columns or in none.
    pub full: bool,
    /// When it is asked.
    pub timing: ConstraintTiming,
    /// False while rows that are older than it may break it (NOT VALID).
    pub valid: bool,
}

/// A table.
#[derive(Debug, Clone)]
pub struct TableInfo {
    /// Its OID.
    pub oid: u32,
    /// Its schema.
    pub namespace: u32,
    /// Its schema's name.
    pub schema: String,
    /// Its name.
    pub name: String,
    /// Its columns; column n has attnum n + 1.
    pub columns: Vec<ColumnInfo>,
    /// Its rows.
    pub store: Table,
    /// How its rows are stored.
    pub layout: RowLayout,
    /// Its indexes, the primary key's first.
    pub indexes: Vec<Arc<IndexInfo>>,
    /// Its CHECK constraints by name, the order in which they are asked.
    pub checks: Vec<CheckInfo>,
    /// Its FOREIGN KEY constraints, the oldest first.
    pub foreign_keys: Vec<Arc<ForeignKeyInfo>>,
    /// Its storage parameters: `fillfactor=70`.
    pub options: Vec<String>,
    /// How it is divided: then all of its rows are in its partitions.
    pub partitioning: Option<Arc<Partitioning>>,
    /// What it is of a partitioned table.
    pub partition_of: Option<Arc<PartitionOf>>,
    /// The tables that it inherits, by OID.
    pub inherits: Vec<u32>,
    /// What it shows, if it is a materialized view.
    pub materialized: Option<Materialized>,
    /// The type whose columns it has (CREATE TABLE OF), or 0.
    pub of_type: u32,
    /// Whether policies choose its rows.
    pub security: RowSecurity,
    /// What ANALYZE learned of it; see [`TableInfo::analyzed`].
    pub statistics: Option<Arc<KeptStatistics>>,
    /// What happens to its rows.
    pub activity: Arc<Activity>,
}

/// A sequence.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SequenceInfo {
    /// Its OID.
    pub oid: u32,
    /// Its schema.
    pub namespace: u32,
    /// Its name.
    pub name: String,
    /// What its values are kept under: RESTART IDENTITY gives it a new one, which a rollback takes back.
    pub file: u32,
    /// The type that bounds it.
    pub ty: SqlType,
    /// The first value.
    pub start: i64,
    /// Added for the next.
    pub increment: i64,
    /// The least value.
    pub min: i64,
    /// The greatest value.
    pub max: i64,
    /// Starts over at the end.
    pub cycle: bool,
    /// CACHE. It is kept and shown; values are reserved in blocks anyway.
    pub cache: i64,
    /// The column that it goes with: dropped together.
    pub owner: Option<(u32, i16)>,
}

/// Anything that pg_class lists.
#[derive(Debug, Clone)]
pub enum Relation {
    /// A table.
    Table(Arc<TableInfo>),
    /// An index, listed with its table too.
    Index(Arc<IndexInfo>),
    /// A sequence.
    Sequence(Arc<SequenceInfo>),
    /// A view.
    View(Arc<ViewInfo>),
}

impl Relation {
    /// Its schema and name.
    #[must_use]
    pub fn name(&self) -> (u32, &str) {
        match self {
            Relation::Table(t) => (t.namespace, &t.name),
            Relation::Index(i) => (i.namespace, &i.name),
            Relation::Sequence(s) => (s.namespace, &s.name),
            Relation::View(v) => (v.namespace, &v.name),
        }
    }

    /// Its columns, the dropped ones too; none where it has no rows.
    #[must_use]
    pub fn columns(&self) -> &[ColumnInfo] {
        match self {
            Relation::Table(table) => &table.columns,
            Relation::View(view) => &view.columns,
            Relation::Index(_) | Relation::Sequence(_) => &[],
        }
    }

    /// Whether it has rows, and so a type for them.
    #[must_use]
    pub fn has_rows(&self) -> bool {
        matches!(self, Relation::Table(_) | Relation::View(_))
    }

    /// Its OID.
    #[must_use]
    pub fn oid(&self) -> u32 {
        match self {
            Relation::Table(t) => t.oid,
            Relation::Index(i) => i.oid,
            Relation::Sequence(s) => s.oid,
            Relation::View(v) => v.oid,
        }
    }

    /// What it is, as messages call it.
    #[must_use]
    pub fn word(&self) -> &'static str {
        match self {
            Relation::Table(table) => table.word(),
            Relation::Index(_) => "index",
            Relation::Sequence(_) => "sequence",
            Relation::View(_) => "view",
        }
    }

    /// The query of a view, materialized or not.
    #[must_use]
    pub fn definition(&self) -> Option<&Arc<ViewDefinition>> {
        match self {
            Relation::View(view) => Some(&view.definition),
            Relation::Table(table) => table.materialized.as_ref().map(|of| &of.definition),
            Relation::Index(_) | Relation::Sequence(_) => None,
        }
    }

    /// Whether it is a view that looks at a relation or at a column of it (from 0), or uses a type.
    fn looks_at(&self, oid: u32, column: Option<usize>) -> bool {
        match self {
            Relation::View(view) => view.depends_on(oid, column),
            _ => self.definition().is_some_and(|definition| definition.looks_at(oid, column)),
        }
    }
}

impl ColumnInfo {
    /// A column of a type, and nothing else about it.
    #[must_use]
    pub fn of_type(name: &str, ty: SqlType) -> ColumnInfo {
        ColumnInfo {
            name: name.to_owned(),
            ty,
            declared: None,
            not_null: false,
            default: None,
            generated: false,
            identity: None,
            missing: Datum::Null,
            dropped: false,
            merged: false,
        }
    }

    /// What it is of, if that is a domain.
    #[must_use]
    pub fn domain(&self) -> Option<&Arc<DomainInfo>> {
        self.declared.as_ref().filter(|declared| !declared.is_element_of(self.ty))?.domain()
    }

    /// Its type as errors spell it.
    #[must_use]
    pub fn type_name(&self) -> String {
        match &self.declared {
            Some(info) if info.is_element_of(self.ty) => TypeInfo::spelled(&info.schema, &info.name) + "[]",
            Some(info) => TypeInfo::spelled(&info.schema, &info.name),
            None => self.ty.name().to_owned(),
        }
    }
}

impl TableInfo {
    /// The layout of rows with these columns.
    #[must_use]
    pub fn layout_of(columns: &[ColumnInfo]) -> RowLayout {
        let (mut enums, mut rows) = (Vec::new(), Vec::new());
        let declared = columns.iter().filter_map(|column| column.declared.as_ref());
        declared.for_each(|declared| declared.collect(&mut enums, &mut rows));
        let layout = RowLayout::new(columns.iter().map(|c| (c.ty, c.missing.clone())));
        layout.with_user_types(UserTypes::new(enums, rows))
    }

    /// A column by its name.
    #[must_use]
    pub fn column(&self, name: &str) -> Option<usize> {
        self.columns.iter().position(|c| c.name == name && !c.dropped)
    }

    /// What it is, as messages call it.
    #[must_use]
    pub fn word(&self) -> &'static str {
        if self.materialized.is_some() { "materialized view" } else { "table" }
    }

    /// The columns that are there, by number from 0.
    pub fn live_columns(&self) -> impl Iterator<Item = (usize, &ColumnInfo)> {
        self.columns.iter().enumerate().filter(|(_, c)| !c.dropped)
    }

    /// Whether one of its constraints has the name.
    #[must_use]
    pub fn has_constraint(&self, name: &str) -> bool {
        self.checks.iter().any(|check| check.name == name)
            || self.indexes.iter().any(|index| index.constraint && index.name == name)
            || self.foreign_keys.iter().any(|key| key.name == name)
    }

    /// The expressions that it keeps as text.
    pub fn texts(&self) -> impl Iterator<Item = &str> {
        let defaults = self.columns.iter().filter_map(|column| column.default.as_deref());
        let checks = self.checks.iter().map(|check| check.condition.as_str());
        let indexes = self.indexes.iter().flat_map(|index| index.texts());
        defaults.chain(checks).chain(indexes).chain(self.partition_key_texts())
    }

    /// The expressions of its partition key, as text.
    pub fn partition_key_texts(&self) -> impl Iterator<Item = &str> {
        self.partitioning.iter().flat_map(|by| &by.keys).filter_map(|key| Some(key.formula()?.text()))
    }

    /// The index trees that vacuum removes entries from. It must not judge the entries of an index whose keys cannot be computed.
    pub fn indexes_to_vacuum(&self) -> Vec<Index> {
        let with_entries = self.indexes.iter().filter(|index| index.entries != Entries::None);
        with_entries.map(|index| index.store.clone()).collect()
    }

    /// The primary key's index.
    #[must_use]
    pub fn primary_key(&self) -> Option<&Arc<IndexInfo>> {
        self.indexes.iter().find(|i| i.primary)
    }

    /// True for the system's own tables.
    #[must_use]
    pub fn is_system(&self) -> bool {
        self.oid < FIRST_USER_OID
    }
}

/// A state of the catalog.
#[derive(Debug, Clone, Default)]
pub struct CatalogView {
    /// Different for every different state that a plan can have been made for.
    pub version: u64,
    relations: HashMap<u32, Relation>,
    names: HashMap<u32, HashMap<String, u32>>,
    namespaces: HashMap<String, u32>,
    /// By table, the tables whose foreign keys refer to it.
    referrers: HashMap<u32, BTreeSet<u32>>,
    /// By partitioned table, its partitions.
    parts: HashMap<u32, BTreeSet<u32>>,
    /// By table, those that inherit it.
    pub(super) heirs: HashMap<u32, BTreeSet<u32>>,
    types: HashMap<u32, Arc<TypeInfo>>,
    pub(super) routines: HashMap<u32, Arc<RoutineInfo>>,
    pub(super) routines_by_name: HashMap<String, Vec<Arc<RoutineInfo>>>,
    /// Those routines that are rules, by their relations.
    pub(super) rules: HashMap<u32, Vec<Arc<RoutineInfo>>>,
    /// By the relation that they are of.
    pub(super) triggers: HashMap<u32, Vec<Arc<TriggerInfo>>>,
    /// By the table that they are on.
    pub(super) policies: HashMap<u32, Vec<Arc<PolicyInfo>>>,
    pub(super) comments: Comments,
    pub(super) roles: Arc<Roles>,
    pub(super) ownership: Arc<Ownership>,
    /// The OID of the database that it is the catalog of.
    pub(super) database: u32,
    pub(super) databases: Arc<Databases>,
    /// What the database orders text by, which never changes.
    pub(super) default_collation: Collation,
    /// The definitions that could not be loaded.
    pub(super) load_failures: Arc<LoadFailures>,
    pub(super) query_layer: Option<&'static dyn QueryLayer>,
}

impl CatalogView {
    /// A relation by its OID.
    #[must_use]
    pub fn relation(&self, oid: u32) -> Option<&Relation> {
        self.relations.get(&oid)
    }

    pub(super) fn relation_mut(&mut self, oid: u32) -> Option<&mut Relation> {
        self.relations.get_mut(&oid)
    }

    /// A table by its OID.
    #[must_use]
    pub fn table(&self, oid: u32) -> Option<&Arc<TableInfo>> {
        match self.relations.get(&oid) {
            Some(Relation::Table(t)) => Some(t),
            _ => None,
        }
    }

    /// A relation by schema and name.
    #[must_use]
    pub fn find(&self, namespace: u32, name: &str) -> Option<&Relation> {
        self.relations.get(self.names.get(&namespace)?.get(name)?)
    }

    /// A type that a user made, by its OID.
    #[must_use]
    pub fn type_info(&self, oid: u32) -> Option<&Arc<TypeInfo>> {
        self.types.get(&oid)
    }

    /// The type that a user made whose values are of this type; domains have none of their own.
    #[must_use]
    pub fn type_of_values(&self, ty: SqlType) -> Option<&Arc<TypeInfo>> {
        self.types.get(&if ty.is_composite() { ty.oid - ROW_OF } else { ty.oid })
    }

    /// The OID that a type has in `pg_type`. Values of a composite type are numbered as rows of its relation would be.
    #[must_use]
    pub fn type_oid(&self, ty: SqlType) -> u32 {
        let of = ty.element().unwrap_or(ty);
        match self.type_of_values(of).filter(|_| of.is_composite()) {
            Some(info) if of == ty => info.oid,
            Some(info) => info.oid + ARRAY_OF,
            None => ty.oid,
        }
    }

    /// A type that a user made, by schema and name.
    #[must_use]
    pub fn find_type(&self, namespace: u32, name: &str) -> Option<&Arc<TypeInfo>> {
        self.types.values().find(|info| info.namespace == namespace && info.name == name)
    }

    /// Every type that a user made, in no order.
    pub fn types(&self) -> impl Iterator<Item = &Arc<TypeInfo>> {
        self.types.values()
    }

    /// The schemas, the types and the routines, without anything that is in the schemas.
    #[must_use]
    pub fn types_alone(&self) -> CatalogView {
        CatalogView {
            namespaces: self.namespaces.clone(),
            types: self.types.clone(),
            routines: self.routines.clone(),
            routines_by_name: self.routines_by_name.clone(),
            rules: self.rules.clone(),
            comments: self.kept_collations(),
            default_collation: self.default_collation,
            query_layer: self.query_layer,
            ..CatalogView::default()
        }
    }

    /// The same with a type as it is described.
    #[must_use]
    pub fn with_type(&self, info: TypeInfo) -> CatalogView {
        let mut view = self.clone();
        view.put_type(&Arc::new(info));
        view
    }

    /// A schema by its name.
    #[must_use]
    pub fn namespace(&self, name: &str) -> Option<u32> {
        self.namespaces.get(name).copied()
    }

    /// Every schema's name and OID, in no order.
    pub fn namespaces(&self) -> impl Iterator<Item = (&str, u32)> {
        self.namespaces.iter().map(|(name, oid)| (name.as_str(), *oid))
    }

    /// A schema's name.
    #[must_use]
    pub fn namespace_name(&self, oid: u32) -> Option<&str> {
        self.namespaces.iter().find(|(_, o)| **o == oid).map(|(n, _)| n.as_str())
    }

    /// The foreign keys that refer to a table, or to one that it is a partition of, each with its own table, the oldest first.
    #[must_use]
    pub fn referring(&self, parent: u32) -> Vec<(Arc<TableInfo>, Arc<ForeignKeyInfo>)> {
        let (mut keys, mut level) = (Vec::new(), Some(parent));
        while let Some(parent) = level {
            let tables = self.referrers.get(&parent).into_iter().flatten().filter_map(|oid| self.table(*oid));
            let all = tables.flat_map(|table| table.foreign_keys.iter().map(move |key| (table, key)));
            let own = all.filter(|(_, key)| key.parent == parent);
            keys.extend(own.map(|(table, key)| (table.clone(), key.clone())));
            level = self.table(parent).and_then(|table| table.partition_of.as_ref()).map(|of| of.parent);
        }
        keys.sort_by_key(|(_, key)| key.oid);
        keys
    }

    /// The partitions of a table, the oldest first.
    #[must_use]
    pub fn parts_of(&self, table: u32) -> Vec<Arc<TableInfo>> {
        self.parts.get(&table).into_iter().flatten().filter_map(|oid| self.table(*oid)).cloned().collect()
    }

    /// The views that look at a relation or use a type, or look at a column (from 0), the oldest first.
    #[must_use]
    pub fn views_on(&self, oid: u32, column: Option<usize>) -> Vec<Relation> {
        let looking = self.relations().filter(|relation| relation.looks_at(oid, column));
        let mut views: Vec<Relation> = looking.cloned().collect();
        views.sort_by_key(Relation::oid);
        views
    }

    /// Every relation, in no order.
    pub fn relations(&self) -> impl Iterator<Item = &Relation> {
        self.relations.values()
    }

    pub(super) fn apply(&mut self, change: &Change) {
        match change {
            Change::Put(relation) => {
                let relation = &self.with_schema_name(self.current(relation));
                self.remove(relation.oid());
                let (namespace, name) = relation.name();
                self.names.entry(namespace).or_default().insert(name.to_owned(), relation.oid());
                self.relations.insert(relation.oid(), relation.clone());
                if let Relation::Table(table) = relation {
                    for key in &table.foreign_keys {
                        self.referrers.entry(key.parent).or_default().insert(table.oid);
                    }
                    if let Some(of) = &table.partition_of {
                        self.parts.entry(of.parent).or_default().insert(table.oid);
                    }
                    for parent in &table.inherits {
                        self.heirs.entry(*parent).or_default().insert(table.oid);
                    }
                }
            }
            Change::Remove(oid) => self.remove(*oid),
            Change::PutNamespace(name, oid) => {
                self.namespaces.insert(name.clone(), *oid);
            }
            Change::RemoveNamespace(name) => {
                self.namespaces.remove(name);
            }
            Change::RenameNamespace(from, to) => self.rename_namespace(from, to),
            Change::Comment(place, text) => {
                self.put_statistics(*place, text.as_ref());
                match text {
                    Some(text) => _ = self.comments.insert(*place, text.clone()),
                    None => _ = self.comments.remove(place),
                }
            }
            Change::PutType(info) => match self.new_schema_name(info.namespace, &info.schema) {
                Some(schema) => self.put_type(&Arc::new(info.moved((info.namespace, &schema), &info.name))),
                None => self.put_type(info),
            },
            Change::PutRoutine(routine) => self.put_routine(routine),
            Change::RemoveRoutine(oid) => self.remove_routine(*oid),
            Change::PutTrigger(trigger) => self.put_trigger(trigger),
            Change::RemoveTrigger(oid) => self.remove_trigger(*oid),
            Change::PutPolicy(policy) => self.put_policy(policy),
            Change::RemovePolicy(oid) => self.remove_policy(*oid),
            Change::Role(change) => Arc::make_mut(&mut self.roles).apply(change),
            Change::Ownership(change) => Arc::make_mut(&mut self.ownership).apply(change),
            Change::Database(change) => self.apply_to_databases(change),
            Change::RemoveType(oid) => {
                self.types.remove(oid);
            }
        }
        self.forget_repaired(change);
    }

    /// Whatever is in a schema knows its name.
    fn rename_namespace(&mut self, from: &str, to: &str) {
        let Some(oid) = self.namespaces.remove(from) else { return };
        self.namespaces.insert(to.to_owned(), oid);
        for relation in self.relations.values_mut().filter(|relation| relation.name().0 == oid) {
            match relation {
                Relation::Table(table) => to.clone_into(&mut Arc::make_mut(table).schema),
                Relation::View(view) => to.clone_into(&mut Arc::make_mut(view).schema),
                Relation::Index(_) | Relation::Sequence(_) => {}
            }
        }
        let inside = self.types.values().filter(|info| info.namespace == oid);
        let moved: Vec<TypeInfo> = inside.map(|info| info.moved((oid, to), &info.name)).collect();
        moved.into_iter().for_each(|info| self.put_type(&Arc::new(info)));
    }

    /// What is there of a type describes it as it is now.
    fn put_type(&mut self, info: &Arc<TypeInfo>) {
        let info = &Arc::new(info.current(&|oid| self.types.get(&oid).cloned()));
        self.types.insert(info.oid, info.clone());
        let over = |other: &&Arc<TypeInfo>| {
            let below = other.domain().and_then(|domain| domain.below.as_ref());
            below.is_some_and(|below| below.oid == info.oid)
        };
        let domains: Vec<Arc<TypeInfo>> = self.types.values().filter(over).cloned().collect();
        domains.iter().for_each(|domain| self.put_type(domain));
        let uses = |column: &ColumnInfo| column.declared.as_ref().is_some_and(|of| of.oid == info.oid);
        let users: Vec<Relation> = self
            .relations()
            .filter(|relation| matches!(relation, Relation::Table(table) if table.columns.iter().any(uses)))
            .map(|relation| self.current(relation))
            .collect();
        for relation in users {
            self.relations.insert(relation.oid(), relation);
        }
    }

    /// A relation with the types of its columns as they are in this state.
    fn current(&self, relation: &Relation) -> Relation {
        let Relation::Table(table) = relation else { return relation.clone() };
        let of = |column: &ColumnInfo| self.types.get(&column.declared.as_ref()?.oid).cloned();
        let older = |column: &ColumnInfo| match (&column.declared, of(column)) {
            (Some(old), Some(new)) => !Arc::ptr_eq(old, &new),
            _ => false,
        };
        if !table.columns.iter().any(older) {
            return relation.clone();
        }
        let mut table = TableInfo::clone(table);
        for column in &mut table.columns {
            if let Some(new) = of(column) {
                // The name of a label may be another one.
                if let (Datum::Enum(label), Some(of)) = (&column.missing, new.enum_type())
                    && let Some(label) = of.label(label.oid)
                {
                    column.missing = Datum::Enum(label);
                }
                column.declared = Some(new);
            }
        }
        table.layout = TableInfo::layout_of(&table.columns);
        Relation::Table(Arc::new(table))
    }

    fn remove(&mut self, oid: u32) {
        if let Some(old) = self.relations.remove(&oid) {
            let (namespace, name) = old.name();
            if let Some(names) = self.names.get_mut(&namespace) {
                names.remove(name);
            }
            if let Relation::Table(table) = &old {
                let of = table.partition_of.as_ref();
                if let Some(parts) = of.and_then(|of| self.parts.get_mut(&of.parent)) {
                    parts.remove(&oid);
                }
                for parent in &table.inherits {
                    if let Some(heirs) = self.heirs.get_mut(parent) {
                        heirs.remove(&oid);
                    }
                }
                for key in &table.foreign_keys {
                    if let Some(tables) = self.referrers.get_mut(&key.parent) {
                        tables.remove(&oid);
                    }
                }
            }
        }
    }
}

/// A change of the catalog's state.
#[derive(Debug, Clone)]
pub(crate) enum Change {
    Put(Relation),
    Remove(u32),
    PutNamespace(String, u32),
    RemoveNamespace(String),
    RenameNamespace(String, String),
    Comment(Place, Option<Arc<str>>),
    PutType(Arc<TypeInfo>),
    RemoveType(u32),
    PutRoutine(Arc<RoutineInfo>),
    RemoveRoutine(u32),
    PutTrigger(Arc<TriggerInfo>),
    RemoveTrigger(u32),
    PutPolicy(Arc<PolicyInfo>),
    RemovePolicy(u32),
    Role(RoleChange),
    Ownership(OwnershipChange),
    Database(DatabaseChange),
}

impl Change {
    /// The change as others see it once it is committed.
    pub(super) fn settled(&self) -> Change {
        match self {
            Change::PutType(info) => Change::PutType(Arc::new(info.settled())),
            other => other.clone(),
        }
    }
}
