//! Syntax trees of utility statements: transaction control, settings, cursors, COPY and maintenance commands.

use super::{DefinitionOption, Expr, ObjectName, Query, SourceText, Statement, TypeName};

/// The transaction modes of BEGIN or SET TRANSACTION. Modes that were not specified are `None`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct TransactionModes {
    /// The ISOLATION LEVEL clause.
    pub isolation: Option<IsolationLevel>,
    /// READ ONLY (true), READ WRITE (false).
    pub read_only: Option<bool>,
    /// DEFERRABLE (true), NOT DEFERRABLE (false).
    pub deferrable: Option<bool>,
}

/// An SQL isolation level, as written in the statement.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "each variant is its own SQL spelling")]
pub enum IsolationLevel {
    ReadUncommitted,
    ReadCommitted,
    RepeatableRead,
    Serializable,
}

/// COMMIT, ROLLBACK.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct TransactionEnd {
    /// Whether AND CHAIN is specified.
    pub chain: bool,
}

/// SET TRANSACTION, SET SESSION CHARACTERISTICS.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SetTransaction {
    /// True for SET SESSION CHARACTERISTICS, which affects later transactions rather than the current one.
    pub session: bool,
    pub modes: TransactionModes,
    /// The SET TRANSACTION SNAPSHOT clause.
    pub snapshot: Option<String>,
}

/// The syntax tree of SET CONSTRAINTS.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SetConstraints {
    /// The constraints. An empty list means ALL.
    pub names: Vec<ObjectName>,
    /// True for DEFERRED, false for IMMEDIATE.
    pub deferred: bool,
}

/// `SET name = value`. Special forms map to settings: `SET TIME ZONE` to `timezone`, `SET NAMES` to `client_encoding`, `SET ROLE`
/// to `role`, and `SET SESSION AUTHORIZATION` to `session_authorization`.
#[derive(Debug, Clone, PartialEq)]
pub struct SetVariable {
    /// The setting's full dotted name, in lower case.
    pub name: String,
    pub value: SetValue,
    /// SET LOCAL: until the transaction ends.
    pub local: bool,
}

/// The new value in a SET statement.
#[derive(Debug, Clone, PartialEq)]
pub enum SetValue {
    /// The default value, from DEFAULT, TIME ZONE LOCAL or RESET.
    Default,
    /// FROM CURRENT.
    Current,
    /// One or more values, each the text of a string, number or word.
    Values(Vec<String>),
    /// SET TIME ZONE INTERVAL. The expression is a string literal cast to the interval type.
    Interval(Box<Expr>),
}

/// The session state that DISCARD releases.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "each variant is its own SQL spelling")]
pub enum DiscardTarget {
    All,
    Plans,
    Sequences,
    Temporary,
}

/// The syntax tree of PREPARE.
#[derive(Debug, Clone, PartialEq)]
pub struct Prepare {
    pub name: String,
    /// Declared types of parameters.
    pub types: Vec<TypeName>,
    pub statement: Statement,
    /// The source text of the nested statement.
    pub text: SourceText,
}

/// The syntax tree of EXECUTE.
#[derive(Debug, Clone, PartialEq)]
pub struct Execute {
    pub name: String,
    /// The values for the prepared statement's parameters.
    pub args: Vec<Expr>,
}

/// The syntax tree of DECLARE CURSOR.
#[derive(Debug, Clone, PartialEq)]
pub struct DeclareCursor {
    pub name: String,
    /// Whether BINARY is specified.
    pub binary: bool,
    /// INSENSITIVE (true), ASENSITIVE (false).
    pub insensitive: Option<bool>,
    /// SCROLL (true), NO SCROLL (false).
    pub scroll: Option<bool>,
    /// Whether WITH HOLD is specified.
    pub hold: bool,
    pub query: Box<Query>,
    /// The source text of the nested statement.
    pub text: SourceText,
}

/// FETCH, MOVE.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Fetch {
    /// True for MOVE, which repositions the cursor without returning rows.
    pub is_move: bool,
    pub cursor: String,
    pub direction: FetchDirection,
}

/// The direction and distance of FETCH or MOVE.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FetchDirection {
    /// Forward by this many rows (backward if negative), or `None` for ALL.
    Forward(Option<i64>),
    /// Backward by this many rows, or `None` for ALL.
    Backward(Option<i64>),
    /// An absolute row number, counted from the end if negative. FIRST is 1 and LAST is -1.
    Absolute(i64),
    /// A row offset from the current position.
    Relative(i64),
}

/// The syntax tree of NOTIFY.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Notify {
    pub channel: String,
    pub payload: Option<String>,
}

/// The syntax tree of COPY.
#[derive(Debug, Clone, PartialEq)]
pub struct Copy {
    pub source: CopySource,
    /// True for COPY FROM, false for COPY TO.
    pub from: bool,
    /// Whether PROGRAM is specified.
    pub program: bool,
    /// The file name or shell command, or `None` for STDIN and STDOUT.
    pub file: Option<String>,
    /// The options. Legacy syntax is normalized, so `CSV HEADER` becomes `format csv, header`.
    pub options: Vec<DefinitionOption>,
    /// The WHERE clause.
    pub filter: Option<Expr>,
}

/// The table or query of a COPY statement.
#[derive(Debug, Clone, PartialEq)]
pub enum CopySource {
    /// A table and its column list. An empty list means all columns.
    Table(ObjectName, Vec<String>),
    /// A statement whose result is copied, and its source text.
    Statement(Statement, SourceText),
}

/// The syntax tree of EXPLAIN.
#[derive(Debug, Clone, PartialEq)]
pub struct Explain {
    /// The options. The legacy form `ANALYZE VERBOSE` is normalized to `analyze, verbose`.
    pub options: Vec<DefinitionOption>,
    pub statement: Statement,
    /// The source text of the nested statement.
    pub text: SourceText,
}

impl Explain {
    /// Whether ANALYZE is among the options.
    #[must_use]
    pub fn has_analyze(&self) -> bool {
        self.options.iter().any(|option| option.name == "analyze")
    }
}

/// VACUUM, ANALYZE.
#[derive(Debug, Clone, PartialEq)]
pub struct Vacuum {
    /// The options. The legacy form `VACUUM FULL` is normalized to the option `full`.
    pub options: Vec<DefinitionOption>,
    /// The tables, each with its column list. An empty list of tables or columns means all of them.
    pub tables: Vec<(ObjectName, Vec<String>)>,
}

/// The syntax tree of REINDEX.
#[derive(Debug, Clone, PartialEq)]
pub struct Reindex {
    /// The parenthesized options.
    pub options: Vec<DefinitionOption>,
    /// The kind of object to reindex: INDEX, TABLE, SCHEMA or DATABASE. `None` stands for SYSTEM.
    pub kind: Option<super::ObjectKind>,
    /// Whether CONCURRENTLY is specified.
    pub concurrently: bool,
    pub name: Option<ObjectName>,
}

/// The syntax tree of DO.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Do {
    /// The LANGUAGE clause.
    pub language: Option<String>,
    /// The source code of the block.
    pub body: String,
}
