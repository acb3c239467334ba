//! The in-memory definitions of relations that statements use. They are immutable, shared, and built from the system tables.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use sextant_tables::table::{Index, Table};
use sextant_values::row::RowLayout;
use sextant_values::types::{ARRAY_TYPE_OID_OFFSET, ROW_TYPE_OID_OFFSET};
use sextant_values::{Collation, Datum, SqlType, UserTypes};

use super::broken::LoadFailures;
use super::partition::{PartitionOf, Partitioning};
use super::query_layer::QueryLayer;
use crate::objects::access_method::IndexEntryKind;
use crate::objects::activity::TableActivity;
use crate::objects::comment::{Comments, ObjectKey};
use crate::objects::database::{DatabaseChange, Databases};
use crate::objects::domain::DomainInfo;
use crate::objects::index::IndexInfo;
use crate::objects::policy::{PolicyInfo, RowSecurity};
use crate::objects::routine::RoutineInfo;
use crate::objects::table_statistics::StoredStatistics;
use crate::objects::trigger::TriggerInfo;
use crate::objects::types::TypeInfo;
use crate::objects::view::{MaterializedViewState, ViewDefinition, ViewInfo};
use crate::privileges::ownership::{Ownership, OwnershipChange};
use crate::privileges::role::{RoleChange, Roles};

/// The OID of the pg_catalog schema.
pub const PG_CATALOG: u32 = 11;
/// The OID of the public schema.
pub const PUBLIC_NAMESPACE: u32 = 2200;
/// OIDs below this value are reserved for system objects.
pub use sextant_tables::txn::FIRST_USER_OID;

/// A column of a table.
#[derive(Debug, Clone)]
pub struct ColumnInfo {
    pub name: String,
    /// The column's type, or the base type if it was declared with a domain.
    pub ty: SqlType,
    /// The user-defined type that the column was declared with, if any. For an array, this is the element type.
    pub declared: Option<Arc<TypeInfo>>,
    pub not_null: bool,
    /// The DEFAULT expression as SQL text, or the generation expression of a generated column.
    pub default: Option<String>,
    /// Whether the column is GENERATED ALWAYS AS (...) STORED.
    pub generated: bool,
    /// The kind of identity column: 'a' for GENERATED ALWAYS, 'd' for BY DEFAULT.
    pub identity: Option<char>,
    /// The value in rows that were written before the column was added (`attmissingval`).
    pub missing: Datum,
    /// Whether the column was dropped. A dropped column keeps its position.
    pub dropped: bool,
    /// Whether a child table also defines the column locally, so that it remains when the parent's column is dropped.
    pub merged: bool,
}

/// A CHECK constraint.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CheckInfo {
    pub oid: u32,
    /// The name, which is unique among the table's constraints.
    pub name: String,
    /// The condition as SQL text.
    pub condition: String,
    /// False if the constraint is NOT VALID, so that older rows may violate it.
    pub valid: bool,
    /// Whether the constraint is NO INHERIT, so that child tables do not have it.
    pub alone: bool,
    /// Whether a child table also defines the constraint locally. See [`ColumnInfo::merged`].
    pub merged: bool,
}

/// The action that a foreign key takes on referencing rows when the referenced key is deleted or updated.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ForeignAction {
    /// Fails with 23503 unless the referenced key exists again at the end of the statement.
    NoAction,
    /// Fails with 23503 if referencing rows exist.
    Restrict,
    /// Deletes the referencing rows, or updates them to the new key.
    Cascade,
    /// Sets the referencing columns to NULL.
    SetNull,
    /// Sets the referencing columns to their defaults.
    SetDefault,
}

impl ForeignAction {
    /// Returns the letter that pg_constraint stores for the action.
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

    /// Returns the action for a letter stored in pg_constraint.
    #[must_use]
    pub fn from_letter(letter: &str) -> Option<ForeignAction> {
        use ForeignAction as A;
        [A::NoAction, A::Restrict, A::Cascade, A::SetNull, A::SetDefault]
            .into_iter()
            .find(|action| action.letter() == letter)
    }

    /// Whether the action modifies the referencing rows.
    #[must_use]
    pub fn modifies_referencing_rows(self) -> bool {
        !matches!(self, ForeignAction::NoAction | ForeignAction::Restrict)
    }
}

/// Specifies when a constraint is checked.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum ConstraintTiming {
    /// NOT DEFERRABLE: a unique key is checked for each row, and a foreign key at the end of each statement.
    #[default]
    Fixed,
    /// DEFERRABLE INITIALLY IMMEDIATE: checked at the end of each statement, unless SET CONSTRAINTS defers it.
    Immediate,
    /// DEFERRABLE INITIALLY DEFERRED: checked at COMMIT, unless SET CONSTRAINTS makes it immediate.
    Deferred,
}

impl ConstraintTiming {
    /// Converts pg_constraint's `condeferrable` and `condeferred` flags.
    #[must_use]
    pub fn from_flags(deferrable: bool, deferred: bool) -> ConstraintTiming {
        match (deferrable, deferred) {
            (false, _) => ConstraintTiming::Fixed,
            (true, false) => ConstraintTiming::Immediate,
            (true, true) => ConstraintTiming::Deferred,
        }
    }

    #[must_use]
    pub fn is_deferrable(self) -> bool {
        self != ConstraintTiming::Fixed
    }

    /// Whether the constraint is INITIALLY DEFERRED.
    #[must_use]
    pub fn is_deferred(self) -> bool {
        self == ConstraintTiming::Deferred
    }
}

/// A FOREIGN KEY constraint, stored with the referencing table.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ForeignKeyInfo {
    pub oid: u32,
    /// The name, which is unique among the table's constraints.
    pub name: String,
    /// The zero-based referencing columns.
    pub columns: Vec<usize>,
    /// The OID of the referenced table.
    pub parent: u32,
    /// The referenced columns, in the order of `columns`.
    pub parent_columns: Vec<usize>,
    /// The OID of the unique index on the referenced columns.
    pub index: u32,
    pub on_delete: ForeignAction,
    /// The columns that ON DELETE SET NULL or SET DEFAULT changes, if only some of the key's columns.
    pub set_on_delete: Vec<usize>,
    pub on_update: ForeignAction,
    /// Whether the key is MATCH FULL, which requires all of its columns or none to be NULL.
    pub full: bool,
    /// Whether the constraint is deferrable, and when it is checked.
    pub timing: ConstraintTiming,
    /// False if the constraint is NOT VALID, so that older rows may violate it.
    pub valid: bool,
}

/// The definition of a table or materialized view.
#[derive(Debug, Clone)]
pub struct TableInfo {
    pub oid: u32,
    /// The OID of the schema.
    pub namespace: u32,
    /// The name of the schema.
    pub schema: String,
    pub name: String,
    /// The columns, where column `n` has attnum `n + 1`.
    pub columns: Vec<ColumnInfo>,
    /// The storage that holds the table's rows.
    pub store: Table,
    /// The binary layout of the table's rows.
    pub layout: RowLayout,
    /// The indexes, with the primary key first.
    pub indexes: Vec<Arc<IndexInfo>>,
    /// The CHECK constraints sorted by name, which is the order in which they are evaluated.
    pub checks: Vec<CheckInfo>,
    /// The table's foreign keys, oldest first.
    pub foreign_keys: Vec<Arc<ForeignKeyInfo>>,
    /// The storage parameters, such as `fillfactor=70`.
    pub options: Vec<String>,
    /// The partitioning scheme, if the table is partitioned. All rows are then stored in its partitions.
    pub partitioning: Option<Arc<Partitioning>>,
    /// The parent table and partition bound, if the table is a partition.
    pub partition_of: Option<Arc<PartitionOf>>,
    /// The OIDs of the parent tables in the INHERITS clause.
    pub inherits: Vec<u32>,
    /// The query and population state, if the table is a materialized view.
    pub materialized: Option<MaterializedViewState>,
    /// The OID of the composite type of a typed table (CREATE TABLE OF), or 0.
    pub of_type: u32,
    /// Whether row-level security is enabled and forced.
    pub security: RowSecurity,
    /// The statistics collected by ANALYZE. See [`TableInfo::table_statistics`].
    pub statistics: Option<Arc<StoredStatistics>>,
    /// The counter of updated and deleted rows, which triggers automatic ANALYZE.
    pub activity: Arc<TableActivity>,
}

/// The definition of a sequence.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SequenceInfo {
    pub oid: u32,
    /// The OID of the schema.
    pub namespace: u32,
    pub name: String,
    /// The key under which the current value is stored (`relfilenode`). RESTART IDENTITY assigns a new key, which a rollback
    /// discards.
    pub file: u32,
    /// The integer type that limits the range of values.
    pub ty: SqlType,
    pub start: i64,
    pub increment: i64,
    pub min: i64,
    pub max: i64,
    /// Whether the sequence wraps around at its limit.
    pub cycle: bool,
    /// The CACHE option. It is only stored and displayed, because values are always reserved in blocks.
    pub cache: i64,
    /// The table OID and attribute number of the OWNED BY column. The sequence is dropped with that column.
    pub owner: Option<(u32, i16)>,
}

/// Any object listed in pg_class.
#[derive(Debug, Clone)]
pub enum Relation {
    Table(Arc<TableInfo>),
    /// An index. It also appears in its table's list of indexes.
    Index(Arc<IndexInfo>),
    Sequence(Arc<SequenceInfo>),
    View(Arc<ViewInfo>),
}

impl Relation {
    /// Returns the schema OID and the relation name.
    #[must_use]
    pub fn name(&self) -> (u32, &str) {
        match self {
            Relation::Table(t) => (t.namespace, &t.name),
            Relation::Index(i) => (i.namespace, &i.name),
            Relation::Sequence(s) => (s.namespace, &s.name),
            Relation::View(v) => (v.namespace, &v.name),
        }
    }

    /// Returns the columns, including dropped ones. Indexes and sequences have none.
    #[must_use]
    pub fn columns(&self) -> &[ColumnInfo] {
        match self {
            Relation::Table(table) => &table.columns,
            Relation::View(view) => &view.columns,
            Relation::Index(_) | Relation::Sequence(_) => &[],
        }
    }

    /// Whether the relation is a table or view, and so has a row type.
    #[must_use]
    pub fn has_row_type(&self) -> bool {
        matches!(self, Relation::Table(_) | Relation::View(_))
    }

    #[must_use]
    pub fn oid(&self) -> u32 {
        match self {
            Relation::Table(t) => t.oid,
            Relation::Index(i) => i.oid,
            Relation::Sequence(s) => s.oid,
            Relation::View(v) => v.oid,
        }
    }

    /// Returns the relation kind as messages name it, such as "table".
    #[must_use]
    pub fn kind_name(&self) -> &'static str {
        match self {
            Relation::Table(table) => table.kind_name(),
            Relation::Index(_) => "index",
            Relation::Sequence(_) => "sequence",
            Relation::View(_) => "view",
        }
    }

    /// Returns the query of a view or materialized view.
    #[must_use]
    pub fn view_definition(&self) -> Option<&Arc<ViewDefinition>> {
        match self {
            Relation::View(view) => Some(&view.definition),
            Relation::Table(table) => table.materialized.as_ref().map(|of| &of.definition),
            Relation::Index(_) | Relation::Sequence(_) => None,
        }
    }

    /// Whether this is a view that depends on the relation or type `oid`, or on the given zero-based column of that relation.
    fn view_depends_on(&self, oid: u32, column: Option<usize>) -> bool {
        match self {
            Relation::View(view) => view.depends_on(oid, column),
            _ => self.view_definition().is_some_and(|definition| definition.depends_on(oid, column)),
        }
    }
}

impl ColumnInfo {
    /// Creates a column with the given name and type, and no default or constraints.
    #[must_use]
    pub fn new(name: &str, ty: SqlType) -> ColumnInfo {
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

    /// Returns the column's domain, if it was declared with one.
    #[must_use]
    pub fn domain(&self) -> Option<&Arc<DomainInfo>> {
        self.declared.as_ref().filter(|declared| !declared.is_element_of(self.ty))?.domain()
    }

    /// Returns the name of the column's type for error messages.
    #[must_use]
    pub fn type_name(&self) -> String {
        match &self.declared {
            Some(info) if info.is_element_of(self.ty) => {
                TypeInfo::format_name(&info.schema, &info.name) + "[]"
            }
            Some(info) => TypeInfo::format_name(&info.schema, &info.name),
            None => self.ty.name().to_owned(),
        }
    }
}

impl TableInfo {
    /// Returns the row layout for these columns.
    #[must_use]
    pub fn row_layout_for(columns: &[ColumnInfo]) -> RowLayout {
        let (mut enums, mut rows) = (Vec::new(), Vec::new());
        let declared = columns.iter().filter_map(|column| column.declared.as_ref());
        declared.for_each(|declared| declared.collect_decoding_types(&mut enums, &mut rows));
        let layout = RowLayout::new(columns.iter().map(|c| (c.ty, c.missing.clone())));
        layout.with_user_types(UserTypes::new(enums, rows))
    }

    /// Returns the zero-based position of the named column, ignoring dropped columns.
    #[must_use]
    pub fn column_position(&self, name: &str) -> Option<usize> {
        self.columns.iter().position(|c| c.name == name && !c.dropped)
    }

    /// Returns "table" or "materialized view", for use in messages.
    #[must_use]
    pub fn kind_name(&self) -> &'static str {
        if self.materialized.is_some() { "materialized view" } else { "table" }
    }

    /// Returns the columns that are not dropped, with their zero-based positions.
    pub fn live_columns(&self) -> impl Iterator<Item = (usize, &ColumnInfo)> {
        self.columns.iter().enumerate().filter(|(_, c)| !c.dropped)
    }

    /// Whether the table has a constraint with this name.
    #[must_use]
    pub fn has_constraint(&self, name: &str) -> bool {
        self.checks.iter().any(|check| check.name == name)
            || self.indexes.iter().any(|index| index.constraint && index.name == name)
            || self.foreign_keys.iter().any(|key| key.name == name)
    }

    /// Returns the SQL text of all the table's stored expressions: defaults, checks, index expressions and partition keys.
    pub fn expression_texts(&self) -> impl Iterator<Item = &str> {
        let defaults = self.columns.iter().filter_map(|column| column.default.as_deref());
        let checks = self.checks.iter().map(|check| check.condition.as_str());
        let indexes = self.indexes.iter().flat_map(|index| index.expression_texts());
        defaults.chain(checks).chain(indexes).chain(self.partition_key_texts())
    }

    /// Returns the SQL text of the expressions in the partition key.
    pub fn partition_key_texts(&self) -> impl Iterator<Item = &str> {
        self.partitioning.iter().flat_map(|by| &by.keys).filter_map(|key| Some(key.expression()?.text()))
    }

    /// Returns the index trees that vacuum removes entries from. Vacuum must skip an index whose keys cannot be computed.
    pub fn indexes_to_vacuum(&self) -> Vec<Index> {
        let with_entries = self.indexes.iter().filter(|index| index.entries != IndexEntryKind::None);
        with_entries.map(|index| index.store.clone()).collect()
    }

    /// Returns the primary key's index.
    #[must_use]
    pub fn primary_key(&self) -> Option<&Arc<IndexInfo>> {
        self.indexes.iter().find(|i| i.primary)
    }

    /// Whether this is a system table.
    #[must_use]
    pub fn is_system(&self) -> bool {
        self.oid < FIRST_USER_OID
    }
}

/// An immutable in-memory snapshot of a database's catalog.
#[derive(Debug, Clone, Default)]
pub struct CatalogSnapshot {
    /// A number that differs between any two snapshots, used to invalidate cached plans.
    pub version: u64,
    relations: HashMap<u32, Relation>,
    names: HashMap<u32, HashMap<String, u32>>,
    namespaces: HashMap<String, u32>,
    /// Maps each table to the tables whose foreign keys reference it.
    referrers: HashMap<u32, BTreeSet<u32>>,
    /// Maps each partitioned table to its partitions.
    parts: HashMap<u32, BTreeSet<u32>>,
    /// Maps each table to the child tables that inherit from it.
    pub(super) child_tables: HashMap<u32, BTreeSet<u32>>,
    types: HashMap<u32, Arc<TypeInfo>>,
    pub(super) routines: HashMap<u32, Arc<RoutineInfo>>,
    pub(super) routines_by_name: HashMap<String, Vec<Arc<RoutineInfo>>>,
    /// The rewrite rules, which are stored as routines, by relation OID.
    pub(super) rules: HashMap<u32, Vec<Arc<RoutineInfo>>>,
    /// The triggers by relation OID.
    pub(super) triggers: HashMap<u32, Vec<Arc<TriggerInfo>>>,
    /// The row-level security policies by table OID.
    pub(super) policies: HashMap<u32, Vec<Arc<PolicyInfo>>>,
    pub(super) comments: Comments,
    pub(super) roles: Arc<Roles>,
    pub(super) ownership: Arc<Ownership>,
    /// The OID of the database that this catalog describes.
    pub(super) database: u32,
    pub(super) databases: Arc<Databases>,
    /// The database's default collation, which never changes.
    pub(super) default_collation: Collation,
    /// The definitions that could not be loaded.
    pub(super) load_failures: Arc<LoadFailures>,
    pub(super) query_layer: Option<&'static dyn QueryLayer>,
}

impl CatalogSnapshot {
    #[must_use]
    pub fn relation(&self, oid: u32) -> Option<&Relation> {
        self.relations.get(&oid)
    }

    pub(super) fn relation_mut(&mut self, oid: u32) -> Option<&mut Relation> {
        self.relations.get_mut(&oid)
    }

    #[must_use]
    pub fn table(&self, oid: u32) -> Option<&Arc<TableInfo>> {
        match self.relations.get(&oid) {
            Some(Relation::Table(t)) => Some(t),
            _ => None,
        }
    }

    /// Looks up a relation by schema OID and name.
    #[must_use]
    pub fn find_relation(&self, namespace: u32, name: &str) -> Option<&Relation> {
        self.relations.get(self.names.get(&namespace)?.get(name)?)
    }

    /// Looks up a user-defined type by OID.
    #[must_use]
    pub fn type_info(&self, oid: u32) -> Option<&Arc<TypeInfo>> {
        self.types.get(&oid)
    }

    /// Returns the user-defined type for values of type `ty`. Domains are never found, because their values have the base type.
    #[must_use]
    pub fn user_type_info(&self, ty: SqlType) -> Option<&Arc<TypeInfo>> {
        self.types.get(&if ty.is_composite() { ty.oid - ROW_TYPE_OID_OFFSET } else { ty.oid })
    }

    /// Returns the `pg_type` OID of a type. It differs from `ty.oid` for a composite type, whose values are numbered like a
    /// relation's row type.
    #[must_use]
    pub fn type_oid(&self, ty: SqlType) -> u32 {
        let of = ty.element().unwrap_or(ty);
        match self.user_type_info(of).filter(|_| of.is_composite()) {
            Some(info) if of == ty => info.oid,
            Some(info) => info.oid + ARRAY_TYPE_OID_OFFSET,
            None => ty.oid,
        }
    }

    /// Looks up a user-defined type by schema OID and name.
    #[must_use]
    pub fn find_type(&self, namespace: u32, name: &str) -> Option<&Arc<TypeInfo>> {
        self.types.values().find(|info| info.namespace == namespace && info.name == name)
    }

    /// Returns all user-defined types, in no particular order.
    pub fn types(&self) -> impl Iterator<Item = &Arc<TypeInfo>> {
        self.types.values()
    }

    /// Returns a copy of the snapshot with only its schemas, types, routines and collations, and no relations.
    #[must_use]
    pub fn without_relations(&self) -> CatalogSnapshot {
        CatalogSnapshot {
            namespaces: self.namespaces.clone(),
            types: self.types.clone(),
            routines: self.routines.clone(),
            routines_by_name: self.routines_by_name.clone(),
            rules: self.rules.clone(),
            comments: self.stored_collation_entries(),
            default_collation: self.default_collation,
            query_layer: self.query_layer,
            ..CatalogSnapshot::default()
        }
    }

    /// Returns a copy of the snapshot with the type `info` added or replaced.
    #[must_use]
    pub fn with_type(&self, info: TypeInfo) -> CatalogSnapshot {
        let mut view = self.clone();
        view.put_type(&Arc::new(info));
        view
    }

    /// Returns the OID of the named schema.
    #[must_use]
    pub fn namespace(&self, name: &str) -> Option<u32> {
        self.namespaces.get(name).copied()
    }

    /// Returns the name and OID of every schema, in no particular order.
    pub fn namespaces(&self) -> impl Iterator<Item = (&str, u32)> {
        self.namespaces.iter().map(|(name, oid)| (name.as_str(), *oid))
    }

    #[must_use]
    pub fn namespace_name(&self, oid: u32) -> Option<&str> {
        self.namespaces.iter().find(|(_, o)| **o == oid).map(|(n, _)| n.as_str())
    }

    /// Returns the foreign keys that reference a table or one of its partition ancestors, oldest first, each with its referencing
    /// table.
    #[must_use]
    pub fn referencing_foreign_keys(&self, parent: u32) -> Vec<(Arc<TableInfo>, Arc<ForeignKeyInfo>)> {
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

    /// Returns the direct partitions of a table, oldest first.
    #[must_use]
    pub fn direct_partitions(&self, table: u32) -> Vec<Arc<TableInfo>> {
        self.parts.get(&table).into_iter().flatten().filter_map(|oid| self.table(*oid)).cloned().collect()
    }

    /// Returns the views that depend on the relation or type `oid`, or on the given zero-based column, oldest first.
    #[must_use]
    pub fn dependent_views(&self, oid: u32, column: Option<usize>) -> Vec<Relation> {
        let looking = self.relations().filter(|relation| relation.view_depends_on(oid, column));
        let mut views: Vec<Relation> = looking.cloned().collect();
        views.sort_by_key(Relation::oid);
        views
    }

    /// Returns all relations, in no particular order.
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
                        self.child_tables.entry(*parent).or_default().insert(table.oid);
                    }
                    // Another transaction may have altered a routine after this definition was bound.
                    self.rebind_routines(table.oid);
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
                Some(schema) => {
                    self.put_type(&Arc::new(info.with_qualified_name((info.namespace, &schema), &info.name)))
                }
                None => self.put_type(info),
            },
            Change::PutRoutine(routine) => {
                let is_altered = self.routines.contains_key(&routine.oid);
                self.put_routine(routine);
                if is_altered {
                    let tables: Vec<u32> = self.relations.keys().copied().collect();
                    tables.into_iter().for_each(|oid| self.rebind_routines(oid));
                }
            }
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

    /// Binds a table's index expressions and partition key again if a routine that they call has been altered. If that fails, they
    /// stay as they are, and [`crate::Catalog::alter_routine`] rejects the change.
    fn rebind_routines(&mut self, oid: u32) {
        let Some(Ok(Some(table))) = self.table(oid).map(|table| table.with_current_routines(self)) else {
            return;
        };
        for index in &table.indexes {
            self.relations.insert(index.oid, Relation::Index(index.clone()));
        }
        self.relations.insert(oid, Relation::Table(Arc::new(table)));
    }

    /// Renames a schema, and updates the schema name cached in its tables, views and types.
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
        let moved: Vec<TypeInfo> =
            inside.map(|info| info.with_qualified_name((oid, to), &info.name)).collect();
        moved.into_iter().for_each(|info| self.put_type(&Arc::new(info)));
    }

    /// Adds or replaces a type, and updates the domains and tables that use it.
    fn put_type(&mut self, info: &Arc<TypeInfo>) {
        let info = &Arc::new(info.with_current_base(&|oid| self.types.get(&oid).cloned()));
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

    /// Returns the relation with its column types updated to their definitions in this snapshot.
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
                // The enum label may have been renamed.
                if let (Datum::Enum(label), Some(of)) = (&column.missing, new.enum_type())
                    && let Some(label) = of.label_by_oid(label.oid)
                {
                    column.missing = Datum::Enum(label);
                }
                column.declared = Some(new);
            }
        }
        table.layout = TableInfo::row_layout_for(&table.columns);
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
                    if let Some(heirs) = self.child_tables.get_mut(parent) {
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

/// A single change to a catalog snapshot.
#[derive(Debug, Clone)]
pub(crate) enum Change {
    Put(Relation),
    Remove(u32),
    PutNamespace(String, u32),
    RemoveNamespace(String),
    RenameNamespace(String, String),
    Comment(ObjectKey, Option<Arc<str>>),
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
    /// Returns the change as other transactions see it after the commit.
    pub(super) fn as_committed(&self) -> Change {
        match self {
            Change::PutType(info) => Change::PutType(Arc::new(info.to_committed())),
            other => other.clone(),
        }
    }
}
