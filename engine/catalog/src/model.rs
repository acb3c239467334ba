//! The in-memory definitions of relations that statements use. They are immutable, shared, and built from the system tables.

use std::sync::Arc;

use sextant_tables::table::{Index, Table};
use sextant_values::row::RowLayout;
use sextant_values::{Datum, SqlType, UserTypes};

use super::partition::{PartitionOf, Partitioning};
use crate::objects::access_method::IndexEntryKind;
use crate::objects::activity::TableActivity;
use crate::objects::domain::DomainInfo;
use crate::objects::index::IndexInfo;
use crate::objects::policy::RowSecurity;
use crate::objects::table_statistics::StoredStatistics;
use crate::objects::types::TypeInfo;
use crate::objects::view::{MaterializedViewState, ViewDefinition, ViewInfo};
pub use crate::snapshot::CatalogSnapshot;
pub(crate) use crate::snapshot::Change;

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
    /// The column list of ON DELETE SET NULL or SET DEFAULT. An empty list means all referencing columns.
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
    /// Whether this is a foreign table, whose rows are on a server. See [`CatalogSnapshot::foreign_table`].
    pub is_foreign: bool,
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
    pub(crate) fn view_depends_on(&self, oid: u32, column: Option<usize>) -> bool {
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

    /// Returns the OID of the user-defined type that the column was declared with, or of an array of a domain. `ty` does not show
    /// domains.
    pub fn declared_type_oid(&self) -> Option<u32> {
        let declared = self.declared.as_ref()?;
        match declared.is_element_of(self.ty) {
            true => declared.domain().map(|_| declared.oid + sextant_values::types::ARRAY_TYPE_OID_OFFSET),
            false => Some(declared.oid),
        }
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
    /// Returns the table for a statement that may read `ctid`. Its scans output that in place of the row ID.
    #[must_use]
    pub fn with_ctids(&self) -> Arc<TableInfo> {
        Arc::new(TableInfo { store: self.store.with_ctids(), ..self.clone() })
    }

    /// Returns the row layout for these columns.
    #[must_use]
    pub fn row_layout_for(columns: &[ColumnInfo]) -> RowLayout {
        let (mut enums, mut rows, mut slots) = (Vec::new(), Vec::new(), Vec::new());
        // The first definition of a type counts, and that of a dropped column may be outdated.
        let live_first = columns.iter().filter(|c| !c.dropped).chain(columns.iter().filter(|c| c.dropped));
        for declared in live_first.filter_map(|column| column.declared.as_ref()) {
            declared.collect_decoding_types(&mut enums, &mut rows);
            declared.collect_dropped_slots(&mut slots);
        }
        let layout = RowLayout::new(columns.iter().map(|c| (c.ty, c.missing.clone())));
        layout.with_user_types(UserTypes::new(enums, rows).with_dropped_slots(slots))
    }

    /// Returns the zero-based position of the named column, ignoring dropped columns.
    #[must_use]
    pub fn column_position(&self, name: &str) -> Option<usize> {
        self.columns.iter().position(|c| c.name == name && !c.dropped)
    }

    /// Returns "table", "foreign table" or "materialized view", for use in messages.
    #[must_use]
    pub fn kind_name(&self) -> &'static str {
        match self.materialized {
            Some(_) => "materialized view",
            None if self.is_foreign => "foreign table",
            None => "table",
        }
    }

    /// Returns the columns that are not dropped, with their zero-based positions.
    pub fn live_columns(&self) -> impl Iterator<Item = (usize, &ColumnInfo)> {
        self.columns.iter().enumerate().filter(|(_, c)| !c.dropped)
    }

    /// Whether the table has a constraint with this name.
    #[must_use]
    pub fn has_constraint(&self, name: &str) -> bool {
        self.constraints().any(|(_, own)| own == name)
    }

    /// Returns the OID and name of each CHECK constraint, foreign key and constraint with an index.
    pub(crate) fn constraints(&self) -> impl Iterator<Item = (u32, &str)> {
        let checks = self.checks.iter().map(|check| (check.oid, check.name.as_str()));
        let keys = self.foreign_keys.iter().map(|key| (key.oid, key.name.as_str()));
        let indexes = self.indexes.iter().filter(|index| index.constraint);
        checks.chain(keys).chain(indexes.map(|index| (index.oid, index.name.as_str())))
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
