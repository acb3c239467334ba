//! Syntax trees for indexes, views, sequences, schemas and statistics, and for TRUNCATE, LOCK and CLUSTER.

use super::{
    DefinitionOption, Expr, FromItem, LockWait, ObjectName, Persistence, Query, RelationName, RoleName,
    SourceText, Statement, TypeName,
};

/// The syntax tree of CREATE INDEX.
#[derive(Debug, Clone, PartialEq)]
pub struct CreateIndex {
    /// Whether UNIQUE is specified.
    pub unique: bool,
    /// Whether CONCURRENTLY is specified.
    pub concurrently: bool,
    /// Whether IF NOT EXISTS is specified.
    pub if_not_exists: bool,
    /// The index name, if one was given.
    pub name: Option<String>,
    pub table: RelationName,
    /// The USING clause.
    pub access_method: Option<String>,
    /// The key columns.
    pub columns: Vec<IndexColumn>,
    /// The INCLUDE clause.
    pub include: Vec<IndexColumn>,
    /// Whether NULLS NOT DISTINCT is specified.
    pub nulls_not_distinct: bool,
    /// The storage parameters of the WITH clause.
    pub options: Vec<DefinitionOption>,
    /// The TABLESPACE clause.
    pub tablespace: Option<String>,
    /// The WHERE predicate of a partial index.
    pub filter: Option<Expr>,
}

/// A key column or expression of an index.
#[derive(Debug, Clone, PartialEq)]
pub struct IndexColumn {
    /// A column reference or an expression.
    pub value: Expr,
    /// The COLLATE clause.
    pub collation: Option<ObjectName>,
    /// The operator class.
    pub operator_class: Option<ObjectName>,
    /// The parameters of the operator class.
    pub class_options: Vec<DefinitionOption>,
    /// Whether DESC is specified.
    pub descending: bool,
    /// NULLS FIRST (true), NULLS LAST (false).
    pub nulls_first: Option<bool>,
}

/// The syntax tree of CREATE VIEW.
#[derive(Debug, Clone, PartialEq)]
pub struct CreateView {
    /// Whether OR REPLACE is specified.
    pub or_replace: bool,
    /// Whether the view is temporary. The grammar also accepts UNLOGGED.
    pub persistence: Persistence,
    /// RECURSIVE: the query can refer to the view itself.
    pub recursive: bool,
    pub name: ObjectName,
    /// The explicit column names, if any.
    pub columns: Vec<String>,
    /// The WITH clause.
    pub options: Vec<DefinitionOption>,
    /// The view's defining query.
    pub query: Box<Query>,
    /// The source text of the query.
    pub text: SourceText,
    /// The WITH CHECK OPTION clause.
    pub check: Option<CheckOption>,
}

/// The scope of WITH CHECK OPTION: which views' conditions a written row must satisfy.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CheckOption {
    /// Check only this view's condition.
    Local,
    /// Also check the conditions of the underlying views.
    Cascaded,
}

/// The syntax tree of REFRESH MATERIALIZED VIEW.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RefreshMaterializedView {
    /// Whether CONCURRENTLY is specified.
    pub concurrently: bool,
    pub name: ObjectName,
    /// False for WITH NO DATA.
    pub with_data: bool,
}

/// The syntax tree of CREATE SEQUENCE.
#[derive(Debug, Clone, PartialEq)]
pub struct CreateSequence {
    pub persistence: Persistence,
    /// Whether IF NOT EXISTS is specified.
    pub if_not_exists: bool,
    pub name: ObjectName,
    pub options: Vec<SequenceOption>,
}

/// The syntax tree of ALTER SEQUENCE.
#[derive(Debug, Clone, PartialEq)]
pub struct AlterSequence {
    /// Whether IF EXISTS is specified.
    pub if_exists: bool,
    pub name: ObjectName,
    pub options: Vec<SequenceOption>,
}

/// An option of a sequence.
#[derive(Debug, Clone, PartialEq)]
#[expect(missing_docs, reason = "each variant is its own SQL spelling")]
pub enum SequenceOption {
    As(TypeName),
    Increment(i64),
    /// `None` for NO MINVALUE.
    MinValue(Option<i64>),
    /// `None` for NO MAXVALUE.
    MaxValue(Option<i64>),
    Start(i64),
    /// RESTART. `None` restarts at the sequence's start value.
    Restart(Option<i64>),
    Cache(i64),
    Cycle(bool),
    /// OWNED BY, or `None` for OWNED BY NONE. The last part of the name is the column.
    OwnedBy(Option<ObjectName>),
    /// SEQUENCE NAME, which pg_dump writes.
    SequenceName(ObjectName),
    Logged(bool),
}

/// The syntax tree of TRUNCATE.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Truncate {
    pub tables: Vec<RelationName>,
    /// Whether RESTART IDENTITY is specified.
    pub restart_identity: bool,
    /// Whether CASCADE is specified.
    pub cascade: bool,
}

/// The syntax tree of LOCK TABLE.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LockTable {
    pub tables: Vec<RelationName>,
    /// The lock mode, which defaults to ACCESS EXCLUSIVE.
    pub mode: TableLockMode,
    /// Whether to wait for the lock. NOWAIT is represented as [`LockWait::Error`].
    pub wait: LockWait,
}

/// PostgreSQL's table locks, weakest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[expect(missing_docs, reason = "each variant is its own SQL spelling")]
pub enum TableLockMode {
    AccessShare,
    RowShare,
    RowExclusive,
    ShareUpdateExclusive,
    Share,
    ShareRowExclusive,
    Exclusive,
    AccessExclusive,
}

/// The syntax tree of CREATE SCHEMA.
#[derive(Debug, Clone, PartialEq)]
pub struct CreateSchema {
    /// Whether IF NOT EXISTS is specified.
    pub if_not_exists: bool,
    /// The schema name. If omitted, the schema is named after its owner.
    pub name: Option<String>,
    /// The AUTHORIZATION clause.
    pub owner: Option<RoleName>,
    /// The embedded CREATE and GRANT statements.
    pub elements: Vec<Statement>,
}

/// The syntax tree of CREATE STATISTICS.
#[derive(Debug, Clone, PartialEq)]
pub struct CreateStatistics {
    /// Whether IF NOT EXISTS is specified.
    pub if_not_exists: bool,
    /// The name, which has no parts if the statement gives none.
    pub name: ObjectName,
    /// The statistics kinds: `ndistinct`, `dependencies` or `mcv`. An empty list means all.
    pub kinds: Vec<String>,
    /// The ON clause.
    pub columns: Vec<Expr>,
    /// The FROM clause.
    pub from: Vec<FromItem>,
}

/// ALTER STATISTICS ... SET STATISTICS.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AlterStatistics {
    /// Whether IF EXISTS is specified.
    pub if_exists: bool,
    pub name: ObjectName,
    /// The new statistics target.
    pub target: i32,
}

/// The syntax tree of CLUSTER.
#[derive(Debug, Clone, PartialEq)]
pub struct Cluster {
    /// The parenthesized options, or a bare VERBOSE.
    pub options: Vec<DefinitionOption>,
    /// The table to cluster. `None` means all previously clustered tables.
    pub table: Option<ObjectName>,
    /// The USING clause.
    pub index: Option<String>,
}
