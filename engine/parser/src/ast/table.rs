//! Syntax trees of CREATE TABLE: columns, constraints and partitions.

use super::{
    Execute, Expr, IndexColumn, ObjectName, Operator, Query, SequenceOption, SourcePosition, SourceText,
    TypeName,
};

/// The persistence of a relation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Persistence {
    #[default]
    Permanent,
    Unlogged,
    Temporary,
}

/// A `name = value` option, as in `WITH (fillfactor = 70)`. The name may have a namespace (`toast.autovacuum_enabled`).
#[derive(Debug, Clone, PartialEq)]
pub struct DefinitionOption {
    /// The option name, including any namespace and dot.
    pub name: String,
    pub value: Option<OptionValue>,
    /// The source position of the name.
    pub at: SourcePosition,
}

/// The value of an option.
#[derive(Debug, Clone, PartialEq)]
pub enum OptionValue {
    /// A quoted string.
    String(String),
    /// A number, with its sign.
    Number(String),
    /// A single word such as `true`, `on` or `myfunction`. Keywords are in lower case.
    Word(String),
    /// A qualified name, a type with modifiers, or a type spelled with keywords: `public.f`, `numeric(10, 2)`, `int`.
    Type(TypeName),
    Operator(Operator),
    /// `(a, 'b', *)`, as in FORCE_QUOTE.
    List(Vec<OptionValue>),
    /// `*`.
    Star,
}

impl OptionValue {
    /// Returns the value's text if it is a string, a number or a single word.
    #[must_use]
    pub fn text(&self) -> Option<&str> {
        match self {
            OptionValue::String(text) | OptionValue::Number(text) | OptionValue::Word(text) => Some(text),
            _ => None,
        }
    }
}

/// The syntax tree of CREATE TABLE.
#[derive(Debug, Clone, PartialEq)]
pub struct CreateTable {
    pub persistence: Persistence,
    /// Whether IF NOT EXISTS is specified.
    pub if_not_exists: bool,
    pub name: ObjectName,
    /// The columns, table constraints and LIKE clauses.
    pub elements: Vec<TableElement>,
    /// The INHERITS clause.
    pub inherits: Vec<ObjectName>,
    /// The parent table and partition bound of PARTITION OF.
    pub partition_of: Option<(ObjectName, PartitionBound)>,
    /// The composite type of a typed table: `CREATE TABLE ... OF type`.
    pub of_type: Option<ObjectName>,
    /// The PARTITION BY clause.
    pub partition_by: Option<PartitionBy>,
    /// The USING clause.
    pub access_method: Option<String>,
    /// The storage parameters of the WITH clause.
    pub options: Vec<DefinitionOption>,
    /// The ON COMMIT clause.
    pub on_commit: Option<OnCommit>,
    /// The TABLESPACE clause.
    pub tablespace: Option<String>,
}

/// The ON COMMIT action of a temporary table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "each variant is its own SQL spelling")]
pub enum OnCommit {
    PreserveRows,
    DeleteRows,
    Drop,
}

/// An element of CREATE TABLE.
#[derive(Debug, Clone, PartialEq)]
pub enum TableElement {
    Column(ColumnDefinition),
    Constraint(TableConstraint),
    Like(LikeClause),
    /// `NOT NULL column`, written as a table constraint.
    NotNull(String),
}

/// The clause `LIKE table [INCLUDING | EXCLUDING ...]` of CREATE TABLE.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LikeClause {
    pub table: ObjectName,
    /// The INCLUDING (true) and EXCLUDING (false) options in the order written, in lower case, such as `all` or `indexes`.
    pub options: Vec<(bool, String)>,
}

/// A column definition in CREATE TABLE or ADD COLUMN.
#[derive(Debug, Clone, PartialEq)]
pub struct ColumnDefinition {
    pub name: String,
    /// The column type, or `None` in a typed table or a partition, where it is inherited.
    pub ty: Option<TypeName>,
    /// The COMPRESSION clause.
    pub compression: Option<String>,
    /// The OPTIONS of a foreign table's column.
    pub foreign_options: Vec<(String, String)>,
    /// The COLLATE clause.
    pub collation: Option<ObjectName>,
    pub constraints: Vec<ColumnConstraint>,
    /// The source position of the name.
    pub at: SourcePosition,
}

/// A constraint of one column.
#[derive(Debug, Clone, PartialEq)]
pub struct ColumnConstraint {
    /// The name given after CONSTRAINT, if any.
    pub name: Option<String>,
    pub kind: ColumnConstraintKind,
    /// The DEFERRABLE, INITIALLY and NOT VALID attributes.
    pub timing: ConstraintTiming,
    /// The source position of the first token.
    pub at: SourcePosition,
}

/// The kind of a column constraint.
#[derive(Debug, Clone, PartialEq)]
pub enum ColumnConstraintKind {
    Null,
    NotNull,
    Default(Expr),
    Check {
        condition: Expr,
        /// Whether NO INHERIT is specified.
        no_inherit: bool,
    },
    /// GENERATED ALWAYS AS (x) STORED.
    Generated(Expr),
    /// GENERATED ALWAYS AS (value) [VIRTUAL].
    VirtualGenerated(Expr),
    /// GENERATED ... AS IDENTITY.
    Identity {
        /// True for ALWAYS, false for BY DEFAULT.
        always: bool,
        /// The options of the identity sequence.
        options: Vec<SequenceOption>,
    },
    PrimaryKey(IndexParameters),
    Unique {
        /// Whether NULLS NOT DISTINCT is specified.
        nulls_not_distinct: bool,
        /// The options of the constraint's index.
        parameters: IndexParameters,
    },
    References(References),
}

/// The options of the index that implements a constraint.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct IndexParameters {
    /// The INCLUDE clause.
    pub include: Vec<String>,
    /// The WITH clause.
    pub options: Vec<DefinitionOption>,
    /// The USING INDEX TABLESPACE clause.
    pub tablespace: Option<String>,
}

/// A constraint's deferrability, and whether existing rows are validated.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct ConstraintTiming {
    /// DEFERRABLE, which INITIALLY DEFERRED implies.
    pub deferrable: bool,
    /// Whether INITIALLY DEFERRED is specified.
    pub initially_deferred: bool,
    /// Whether NOT VALID is specified.
    pub not_valid: bool,
}

/// A constraint of a table.
#[derive(Debug, Clone, PartialEq)]
pub struct TableConstraint {
    /// The name given after CONSTRAINT, if any.
    pub name: Option<String>,
    pub kind: TableConstraintKind,
    /// The DEFERRABLE, INITIALLY and NOT VALID attributes.
    pub timing: ConstraintTiming,
    /// The source position of the first token.
    pub at: SourcePosition,
}

/// The kind of a table constraint.
#[derive(Debug, Clone, PartialEq)]
pub enum TableConstraintKind {
    Check {
        condition: Expr,
        /// Whether NO INHERIT is specified.
        no_inherit: bool,
    },
    /// PRIMARY KEY, UNIQUE.
    Key {
        /// True for PRIMARY KEY, false for UNIQUE.
        primary: bool,
        /// Whether NULLS NOT DISTINCT is specified.
        nulls_not_distinct: bool,
        columns: Vec<String>,
        /// The options of the constraint's index.
        parameters: IndexParameters,
    },
    /// PRIMARY KEY USING INDEX or UNIQUE USING INDEX, which adopts an existing index.
    KeyUsingIndex {
        /// True for PRIMARY KEY, false for UNIQUE.
        primary: bool,
        index: String,
    },
    ForeignKey {
        columns: Vec<String>,
        references: References,
    },
    Exclude {
        /// The USING clause.
        access_method: Option<String>,
        /// Each index element with its exclusion operator.
        elements: Vec<(IndexColumn, Operator)>,
        /// The options of the constraint's index.
        parameters: IndexParameters,
        /// The WHERE clause.
        filter: Option<Expr>,
    },
}

/// The REFERENCES clause of a foreign key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct References {
    pub table: ObjectName,
    /// The referenced columns. An empty list means the primary key.
    pub columns: Vec<String>,
    /// The MATCH clause.
    pub matching: ForeignKeyMatch,
    /// The ON DELETE clause.
    pub on_delete: ForeignKeyAction,
    /// The ON UPDATE clause.
    pub on_update: ForeignKeyAction,
}

/// The MATCH type of a foreign key, which determines how nulls are treated.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[expect(missing_docs, reason = "each variant is its own SQL spelling")]
pub enum ForeignKeyMatch {
    #[default]
    Simple,
    Full,
}

/// The ON DELETE or ON UPDATE action of a foreign key.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub enum ForeignKeyAction {
    #[default]
    NoAction,
    Restrict,
    Cascade,
    /// SET NULL on the listed columns, or on all key columns if the list is empty.
    SetNull(Vec<String>),
    /// SET DEFAULT on the listed columns, or on all key columns if the list is empty.
    SetDefault(Vec<String>),
}

/// The syntax tree of PARTITION BY.
#[derive(Debug, Clone, PartialEq)]
pub struct PartitionBy {
    /// The partitioning strategy: `range`, `list` or `hash`.
    pub strategy: String,
    /// The partition key: columns or expressions, each with its collation and operator class.
    pub columns: Vec<IndexColumn>,
    /// The source position of the first token.
    pub at: SourcePosition,
}

/// A partition bound: FOR VALUES or DEFAULT.
#[derive(Debug, Clone, PartialEq)]
pub enum PartitionBound {
    In(Vec<Expr>),
    /// The FROM and TO bounds. MINVALUE and MAXVALUE are represented as column references with those names.
    Range(Vec<Expr>, Vec<Expr>),
    /// WITH (MODULUS, REMAINDER).
    Hash {
        modulus: i32,
        remainder: i32,
    },
    Default,
}

/// CREATE TABLE ... AS, CREATE MATERIALIZED VIEW.
#[derive(Debug, Clone, PartialEq)]
pub struct CreateTableAs {
    /// Whether MATERIALIZED VIEW is specified.
    pub materialized_view: bool,
    pub persistence: Persistence,
    /// Whether IF NOT EXISTS is specified.
    pub if_not_exists: bool,
    pub name: ObjectName,
    /// The explicit column names, if any.
    pub columns: Vec<String>,
    /// The USING clause.
    pub access_method: Option<String>,
    /// The WITH clause.
    pub options: Vec<DefinitionOption>,
    /// The ON COMMIT clause.
    pub on_commit: Option<OnCommit>,
    /// The TABLESPACE clause.
    pub tablespace: Option<String>,
    pub source: CreateTableSource,
    /// False for WITH NO DATA.
    pub with_data: bool,
}

/// The source of the rows of CREATE TABLE AS.
#[derive(Debug, Clone, PartialEq)]
pub enum CreateTableSource {
    /// A query and its source text.
    Query(Box<Query>, SourceText),
    Execute(Execute),
}
