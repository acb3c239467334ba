//! Syntax trees of queries: SELECT, VALUES, TABLE, set operations and WITH.

use super::{Expr, FunctionCall, ObjectName, Persistence, SourcePosition, Statement, TypeName, Window};

/// A query body with the clauses that apply to its whole result.
#[derive(Debug, Clone, PartialEq)]
pub struct Query {
    /// The WITH clause.
    pub with: Option<With>,
    pub body: QueryBody,
    /// The ORDER BY clause.
    pub order_by: Vec<SortBy>,
    /// The LIMIT or FETCH FIRST clause.
    pub limit: Option<Box<Limit>>,
    /// The OFFSET clause.
    pub offset: Option<Box<Expr>>,
    /// Row-locking clauses such as FOR UPDATE.
    pub locking: Vec<LockingClause>,
    /// The source position of the first token.
    pub at: SourcePosition,
}

/// The part of a query that produces rows.
#[derive(Debug, Clone, PartialEq)]
pub enum QueryBody {
    /// A SELECT. `TABLE t` is parsed as `SELECT * FROM t`.
    Select(Box<Select>),
    Values(Vec<Vec<Expr>>),
    /// A chain of UNION, INTERSECT and EXCEPT, applied from left to right. The tree stays flat however long the chain is. An
    /// operand with its own clauses, such as ORDER BY, was written in parentheses.
    SetOperations {
        /// The leftmost operand. It is itself a set operation only if it has its own clauses, such as ORDER BY.
        first: Box<Query>,
        /// Each operation with its right operand. There is at least one.
        rest: Vec<SetOperation>,
    },
}

/// A set operation and its right operand.
#[derive(Debug, Clone, PartialEq)]
pub struct SetOperation {
    pub op: SetOperator,
    /// Whether ALL is specified.
    pub all: bool,
    pub right: Box<Query>,
}

/// A set operator.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "each variant is its own SQL spelling")]
pub enum SetOperator {
    Union,
    Intersect,
    Except,
}

/// The syntax tree of SELECT.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Select {
    /// The DISTINCT clause.
    pub distinct: Option<Distinct>,
    /// The select list, which may be empty as in PostgreSQL.
    pub targets: Vec<Target>,
    /// The target table of SELECT INTO.
    pub into: Option<IntoTable>,
    /// The comma-separated items of the FROM clause. An explicit JOIN is a single item.
    pub from: Vec<FromItem>,
    /// The WHERE clause.
    pub filter: Option<Expr>,
    /// The GROUP BY clause.
    pub group_by: Option<GroupBy>,
    /// The HAVING clause.
    pub having: Option<Expr>,
    /// The WINDOW clause.
    pub windows: Vec<(String, Box<Window>)>,
}

/// The syntax tree of DISTINCT.
#[derive(Debug, Clone, PartialEq)]
pub enum Distinct {
    /// Plain DISTINCT, which compares whole rows.
    Rows,
    /// DISTINCT ON.
    On(Vec<Expr>),
}

/// An item of a select list, or of RETURNING.
#[derive(Debug, Clone, PartialEq)]
pub struct Target {
    /// The expression, or [`super::ExprKind::Star`] for `*`.
    pub value: Expr,
    pub alias: Option<String>,
}

/// The table that SELECT INTO creates.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IntoTable {
    pub name: ObjectName,
    pub persistence: Persistence,
}

/// The syntax tree of GROUP BY.
#[derive(Debug, Clone, PartialEq)]
pub struct GroupBy {
    /// Whether GROUP BY DISTINCT is specified.
    pub distinct: bool,
    pub items: Vec<GroupingItem>,
}

/// One item of GROUP BY, or of GROUPING SETS.
#[derive(Debug, Clone, PartialEq)]
pub enum GroupingItem {
    /// One expression. A parenthesized list (a [`super::ExprKind::Row`] without the keyword ROW) groups by all its fields.
    Expr(Expr),
    /// The empty grouping set, `()`.
    Empty,
    Rollup(Vec<Expr>),
    Cube(Vec<Expr>),
    /// GROUPING SETS.
    Sets(Vec<GroupingItem>),
}

/// An item of ORDER BY.
#[derive(Debug, Clone, PartialEq)]
pub struct SortBy {
    /// The sort key.
    pub value: Expr,
    /// Whether DESC is specified.
    pub descending: bool,
    /// The ordering operator of `USING op`, an alternative to ASC and DESC.
    pub using: Option<super::Operator>,
    /// NULLS FIRST (true) or NULLS LAST (false). By default, nulls sort last with ASC and first with DESC.
    pub nulls_first: Option<bool>,
}

/// The syntax tree of LIMIT.
#[derive(Debug, Clone, PartialEq)]
pub struct Limit {
    /// The maximum number of rows, or `None` for LIMIT ALL.
    pub count: Option<Expr>,
    /// FETCH FIRST ... WITH TIES.
    pub with_ties: bool,
}

/// A row-locking clause such as FOR UPDATE.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LockingClause {
    pub strength: LockStrength,
    /// The tables listed after OF. An empty list means all tables.
    pub of: Vec<ObjectName>,
    /// The behaviour when a row is locked by another transaction.
    pub wait: LockWait,
    /// The source position of the first token.
    pub at: SourcePosition,
}

/// Row lock modes, weakest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[expect(missing_docs, reason = "each variant is its own SQL spelling")]
pub enum LockStrength {
    KeyShare,
    Share,
    NoKeyUpdate,
    Update,
}

/// The behaviour when another transaction holds a conflicting lock.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum LockWait {
    /// Wait for the lock (the default).
    Block,
    /// SKIP LOCKED.
    Skip,
    /// NOWAIT.
    Error,
}

/// The syntax tree of WITH.
#[derive(Debug, Clone, PartialEq)]
pub struct With {
    /// Whether RECURSIVE is specified.
    pub recursive: bool,
    pub queries: Vec<CommonTableExpr>,
    /// The source position of the first token.
    pub at: SourcePosition,
}

/// A common table expression (CTE): one query of a WITH clause.
#[derive(Debug, Clone, PartialEq)]
pub struct CommonTableExpr {
    pub name: String,
    /// The explicit column names, if any.
    pub columns: Vec<String>,
    /// MATERIALIZED (true), NOT MATERIALIZED (false).
    pub materialized: Option<bool>,
    /// A query, INSERT, UPDATE or DELETE.
    pub statement: Box<Statement>,
    /// The SEARCH clause.
    pub search: Option<CteSearchClause>,
    /// The CYCLE clause.
    pub cycle: Option<CteCycleClause>,
    /// The source position of the name.
    pub at: SourcePosition,
}

/// The clause `SEARCH {BREADTH | DEPTH} FIRST BY columns SET column` of a recursive CTE.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CteSearchClause {
    /// True for BREADTH FIRST, false for DEPTH FIRST.
    pub breadth: bool,
    /// The columns listed after BY.
    pub columns: Vec<String>,
    /// The name of the sequence column, given after SET.
    pub sequence: String,
    /// The source position of the first token.
    pub at: SourcePosition,
}

/// CYCLE columns SET mark [TO value DEFAULT value] USING path.
#[derive(Debug, Clone, PartialEq)]
pub struct CteCycleClause {
    /// The columns compared to detect a cycle.
    pub columns: Vec<String>,
    /// The name of the cycle mark column, given after SET.
    pub mark: String,
    /// The mark values given after TO and DEFAULT. If they are omitted, true and false apply.
    pub values: Option<Box<(Expr, Expr)>>,
    /// The name of the path column, given after USING.
    pub path: String,
    /// The source position of the first token.
    pub at: SourcePosition,
}

/// An item of FROM.
#[derive(Debug, Clone, PartialEq)]
pub enum FromItem {
    /// A table, view or CTE.
    Table {
        relation: RelationName,
        alias: Option<Alias>,
        /// The TABLESAMPLE clause.
        sample: Option<Box<TableSample>>,
    },
    /// A function in FROM, or the functions of ROWS FROM.
    Function {
        /// Whether LATERAL is specified.
        lateral: bool,
        /// Each function with its column definition list. The expression is a call or a function-like node such as
        /// [`super::ExprKind::Keyword`] or [`super::ExprKind::Coalesce`].
        functions: Vec<(Expr, Vec<ColumnDeclaration>)>,
        /// Whether ROWS FROM was written.
        rows_from: bool,
        /// Whether WITH ORDINALITY is specified.
        ordinality: bool,
        alias: Option<Alias>,
        /// The column definition list, as in `AS t(a int, b text)`.
        columns: Vec<ColumnDeclaration>,
    },
    XmlTable(Box<super::XmlTable>),
    /// A subquery.
    Query {
        /// Whether LATERAL is specified.
        lateral: bool,
        query: Box<Query>,
        /// The subquery's alias, which PostgreSQL 15 requires.
        alias: Option<Alias>,
        /// The source position of the first token.
        at: SourcePosition,
    },
    Join {
        kind: JoinKind,
        /// The left input. Chains of joins are left-deep.
        left: Box<FromItem>,
        right: Box<FromItem>,
        condition: JoinCondition,
        /// `(a JOIN b) AS x`.
        alias: Option<Alias>,
        /// The source position of the JOIN.
        at: SourcePosition,
    },
}

/// The join type. CROSS JOIN is an inner join without a condition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "each variant is its own SQL spelling")]
pub enum JoinKind {
    Inner,
    Left,
    Right,
    Full,
}

/// The condition of a join.
#[derive(Debug, Clone, PartialEq)]
pub enum JoinCondition {
    /// CROSS JOIN.
    None,
    On(Expr),
    /// The columns of USING, with the optional alias for the merged columns.
    Using(Vec<String>, Option<String>),
    Natural,
}

/// A table reference in FROM, UPDATE, DELETE, TRUNCATE and similar commands.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RelationName {
    pub name: ObjectName,
    /// ONLY: exclude child tables.
    pub only: bool,
}

/// A table alias: `AS name (columns)`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Alias {
    pub name: String,
    /// The column aliases, if any.
    pub columns: Vec<String>,
}

/// A column name and type, as in the column definition list of a function that returns `record`.
#[derive(Debug, Clone, PartialEq)]
pub struct ColumnDeclaration {
    pub name: String,
    pub ty: TypeName,
    /// The COLLATE clause.
    pub collation: Option<ObjectName>,
}

/// TABLESAMPLE method (arguments) REPEATABLE (seed).
#[derive(Debug, Clone, PartialEq)]
pub struct TableSample {
    /// The sampling method with its arguments.
    pub method: Box<FunctionCall>,
    /// The REPEATABLE clause.
    pub seed: Option<Expr>,
}
