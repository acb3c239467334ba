//! The syntax tree of a PL/pgSQL function body.

use crate::ast::{ColumnTarget, ObjectName, TypeName};

/// A parsed PL/pgSQL function body.
#[derive(Debug, Clone, PartialEq)]
pub struct Function {
    /// The outermost block.
    pub block: Block,
    /// How a name that is both a variable and a column is resolved (`#variable_conflict`).
    pub conflict: VariableConflict,
    /// Whether the body has `#variable_conflict`, which overrides the setting.
    pub states_conflict: bool,
    /// The option `#print_strict_params`, if the body has it.
    pub prints_strict_params: Option<bool>,
    /// The number of IDs assigned to SQL fragments and declarations. Every such ID is below this number.
    pub fragments: u32,
}

/// The `#variable_conflict` option: how to resolve a name that is both a variable and a column.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum VariableConflict {
    /// An ambiguous name is an error.
    #[default]
    Error,
    /// The name refers to the variable (`use_variable`).
    Variable,
    /// The name refers to the column (`use_column`).
    Column,
}

/// An SQL expression or statement embedded in PL/pgSQL, kept as text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SqlFragment {
    /// The source text.
    pub text: String,
    /// An ID that is unique within the function.
    pub id: u32,
}

/// A block: DECLARE ... BEGIN ... EXCEPTION ... END.
#[derive(Debug, Clone, PartialEq)]
pub struct Block {
    /// The label written as `<<label>>`.
    pub label: Option<String>,
    pub declarations: Vec<Declaration>,
    pub body: Vec<Statement>,
    /// The handlers of the EXCEPTION section.
    pub handlers: Vec<Handler>,
}

/// One declaration in a block's DECLARE section.
#[derive(Debug, Clone, PartialEq)]
pub struct Declaration {
    pub name: String,
    /// The 1-based line number of the declaration.
    pub line: u32,
    /// The byte offset of the name in the body.
    pub at: usize,
    /// A unique ID, from the same sequence as the fragment IDs.
    pub id: u32,
    /// The variable, alias or cursor being declared.
    pub what: DeclarationKind,
}

/// The kind of a declaration: a variable, an alias or a cursor.
#[derive(Debug, Clone, PartialEq)]
pub enum DeclarationKind {
    Variable {
        /// Whether the variable is declared CONSTANT.
        constant: bool,
        ty: DataType,
        /// Whether the variable is declared NOT NULL.
        not_null: bool,
        /// The initial value, given after DEFAULT or `:=`.
        default: Option<SqlFragment>,
    },
    /// ALIAS FOR another variable, or for a parameter such as `$1`.
    Alias(String),
    /// A cursor that is bound to a query.
    Cursor {
        /// SCROLL (true) or NO SCROLL (false), if specified.
        scroll: Option<bool>,
        /// The cursor's parameters with their types.
        parameters: Vec<(String, DataType)>,
        query: SqlFragment,
    },
}

/// The type of a PL/pgSQL variable.
#[derive(Debug, Clone, PartialEq)]
pub enum DataType {
    /// An ordinary SQL type, or an array of a `%TYPE`.
    Named(TypeName),
    /// The type of a column or variable: `t.a%TYPE` or `v%TYPE`.
    Of(Vec<String>),
    /// The row type of a table: `t%ROWTYPE`.
    RowOf(Vec<String>),
    /// The `record` type, which can hold a row of any structure.
    Record,
    /// A variable's type with COLLATE.
    Collated(Box<DataType>, ObjectName),
}

/// An exception handler: `WHEN a OR b THEN statements`.
#[derive(Debug, Clone, PartialEq)]
pub struct Handler {
    /// The error conditions that the handler catches.
    pub conditions: Vec<Condition>,
    pub body: Vec<Statement>,
}

/// An error condition in an exception handler or in RAISE.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Condition {
    /// A condition name such as `division_by_zero`.
    Name(String),
    /// SQLSTATE 'xxxxx'.
    Code(String),
}

/// A PL/pgSQL statement with its line number.
#[derive(Debug, Clone, PartialEq)]
pub struct Statement {
    /// The 1-based line number on which the statement starts.
    pub line: u32,
    /// The byte range of the statement in the body, without its label and semicolon.
    pub span: std::ops::Range<usize>,
    pub kind: StatementKind,
}

/// The INTO clause, which stores a statement's result in variables.
#[derive(Debug, Clone, PartialEq)]
pub struct Into {
    /// Whether STRICT is specified, which requires exactly one row.
    pub strict: bool,
    /// A list of scalar variables, or a single row variable.
    pub targets: Vec<ColumnTarget>,
}

/// The kinds of PL/pgSQL statements.
#[derive(Debug, Clone, PartialEq)]
#[expect(missing_docs, reason = "each variant is its own spelling in PL/pgSQL")]
pub enum StatementKind {
    Block(Box<Block>),
    Assign {
        target: ColumnTarget,
        value: SqlFragment,
    },
    If {
        branches: Vec<(SqlFragment, Vec<Statement>)>,
        otherwise: Vec<Statement>,
    },
    Case {
        operand: Option<SqlFragment>,
        whens: Vec<(SqlFragment, Vec<Statement>)>,
        otherwise: Option<Vec<Statement>>,
    },
    Loop {
        label: Option<String>,
        body: Vec<Statement>,
    },
    While {
        label: Option<String>,
        condition: SqlFragment,
        body: Vec<Statement>,
    },
    ForRange {
        label: Option<String>,
        variable: String,
        reverse: bool,
        from: SqlFragment,
        to: SqlFragment,
        by: Option<SqlFragment>,
        body: Vec<Statement>,
    },
    ForQuery {
        label: Option<String>,
        targets: Vec<ColumnTarget>,
        query: SqlFragment,
        body: Vec<Statement>,
    },
    ForDynamic {
        label: Option<String>,
        targets: Vec<ColumnTarget>,
        query: SqlFragment,
        using: Vec<SqlFragment>,
        body: Vec<Statement>,
    },
    /// `FOR r IN cursor(arguments)` over a bound cursor.
    ForCursor {
        label: Option<String>,
        variable: String,
        cursor: String,
        args: Vec<SqlFragment>,
        body: Vec<Statement>,
    },
    ForEach {
        label: Option<String>,
        targets: Vec<ColumnTarget>,
        slice: u32,
        array: SqlFragment,
        body: Vec<Statement>,
    },
    Exit {
        label: Option<String>,
        condition: Option<SqlFragment>,
    },
    Continue {
        label: Option<String>,
        condition: Option<SqlFragment>,
    },
    Return(Option<SqlFragment>),
    ReturnNext(Option<SqlFragment>),
    ReturnQuery(SqlFragment),
    ReturnDynamic {
        query: SqlFragment,
        using: Vec<SqlFragment>,
    },
    Raise(Box<Raise>),
    Assert {
        condition: SqlFragment,
        message: Option<SqlFragment>,
    },
    Sql {
        text: SqlFragment,
        into: Option<Into>,
    },
    Perform(SqlFragment),
    Execute {
        query: SqlFragment,
        into: Option<Into>,
        using: Vec<SqlFragment>,
    },
    Diagnostics {
        stacked: bool,
        items: Vec<(ColumnTarget, String)>,
    },
    Open {
        cursor: String,
        /// SCROLL (true) or NO SCROLL (false), if specified.
        scroll: Option<bool>,
        query: CursorSource,
    },
    Fetch {
        cursor: String,
        direction: Direction,
        is_move: bool,
        targets: Vec<ColumnTarget>,
    },
    Close(String),
    Null,
    Commit {
        chain: bool,
    },
    Rollback {
        chain: bool,
    },
}

/// The source of the query in an OPEN statement.
#[derive(Debug, Clone, PartialEq)]
pub enum CursorSource {
    /// A bound cursor, with its arguments.
    Bound(Vec<SqlFragment>),
    /// `OPEN ... FOR query`.
    Query(SqlFragment),
    /// `OPEN ... FOR EXECUTE`, with the command string and the USING arguments.
    Dynamic(SqlFragment, Vec<SqlFragment>),
}

/// The direction of FETCH or MOVE.
#[derive(Debug, Clone, PartialEq)]
pub enum Direction {
    Next,
    Prior,
    First,
    Last,
    /// An absolute row number.
    Absolute(SqlFragment),
    /// A row offset from the current position.
    Relative(SqlFragment),
    /// Forward by this many rows, or `None` for ALL. Only MOVE allows this.
    Forward(Option<SqlFragment>),
    /// Backward by this many rows, or `None` for ALL. Only MOVE allows this.
    Backward(Option<SqlFragment>),
}

/// A RAISE statement.
#[derive(Debug, Clone, PartialEq)]
pub struct Raise {
    pub level: Level,
    /// The condition name or SQLSTATE to raise, if specified.
    pub condition: Option<Condition>,
    /// The message format, with a `%` placeholder for each argument.
    pub format: Option<String>,
    pub args: Vec<SqlFragment>,
    /// The options of the USING clause.
    pub options: Vec<(RaiseOption, SqlFragment)>,
}

/// The severity level of RAISE.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "each variant is its own spelling in PL/pgSQL")]
pub enum Level {
    Debug,
    Log,
    Info,
    Notice,
    Warning,
    Exception,
}

/// An option of RAISE ... USING.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "each variant is its own spelling in PL/pgSQL")]
pub enum RaiseOption {
    ErrCode,
    Message,
    Detail,
    Hint,
    Column,
    Constraint,
    DataType,
    Table,
    Schema,
}

impl StatementKind {
    /// Returns the statement type as PostgreSQL names it in the CONTEXT of an error.
    #[must_use]
    pub fn name(&self) -> &'static str {
        use StatementKind as K;
        match self {
            K::Block(_) => "statement block",
            K::Assign { .. } => "assignment",
            K::If { .. } => "IF",
            K::Case { .. } => "CASE",
            K::Loop { .. } => "LOOP",
            K::While { .. } => "WHILE",
            K::ForRange { .. } => "FOR with integer loop variable",
            K::ForQuery { .. } => "FOR over SELECT rows",
            K::ForDynamic { .. } => "FOR over EXECUTE statement",
            K::ForCursor { .. } => "FOR over cursor",
            K::ForEach { .. } => "FOREACH over array",
            K::Exit { .. } => "EXIT",
            K::Continue { .. } => "CONTINUE",
            K::Return(_) => "RETURN",
            K::ReturnNext(_) => "RETURN NEXT",
            K::ReturnQuery(_) | K::ReturnDynamic { .. } => "RETURN QUERY",
            K::Raise(_) => "RAISE",
            K::Assert { .. } => "ASSERT",
            K::Sql { .. } => "SQL statement",
            K::Perform(_) => "PERFORM",
            K::Execute { .. } => "EXECUTE",
            K::Diagnostics { stacked: true, .. } => "GET STACKED DIAGNOSTICS",
            K::Diagnostics { .. } => "GET DIAGNOSTICS",
            K::Open { .. } => "OPEN",
            K::Fetch { is_move: true, .. } => "MOVE",
            K::Fetch { .. } => "FETCH",
            K::Close(_) => "CLOSE",
            K::Null => "NULL",
            K::Commit { .. } => "COMMIT",
            K::Rollback { .. } => "ROLLBACK",
        }
    }
}
