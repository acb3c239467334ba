//! What a function's body is made of.

use crate::ast::{ColumnTarget, ObjectName, TypeName};

/// A function.
#[derive(Debug, Clone, PartialEq)]
pub struct Function {
    /// What it does.
    pub block: Block,
    /// What a name means that is a variable and a column: `#variable_conflict`.
    pub conflict: Conflict,
    /// The numbers of its fragments are below this one.
    pub fragments: u32,
}

/// `#variable_conflict`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Conflict {
    /// Neither: it is refused.
    #[default]
    Error,
    /// The variable.
    Variable,
    /// The column.
    Column,
}

/// A piece of SQL: an expression, or a statement.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Fragment {
    /// As it was written.
    pub text: String,
    /// Its number in the function.
    pub id: u32,
}

/// DECLARE ... BEGIN ... EXCEPTION ... END.
#[derive(Debug, Clone, PartialEq)]
pub struct Block {
    /// `<<label>>`
    pub label: Option<String>,
    /// In order.
    pub declarations: Vec<Declaration>,
    /// Its statements.
    pub body: Vec<Statement>,
    /// EXCEPTION.
    pub handlers: Vec<Handler>,
}

/// A name that a block declares.
#[derive(Debug, Clone, PartialEq)]
pub struct Declaration {
    /// The name.
    pub name: String,
    /// Where it stands.
    pub line: u32,
    /// Its number, of those that fragments have.
    pub id: u32,
    /// What it names.
    pub what: Declared,
}

/// What a declared name stands for.
#[derive(Debug, Clone, PartialEq)]
pub enum Declared {
    /// A value.
    Variable {
        /// CONSTANT.
        constant: bool,
        /// Its type.
        ty: DataType,
        /// NOT NULL.
        not_null: bool,
        /// DEFAULT, `:=`.
        default: Option<Fragment>,
    },
    /// ALIAS FOR another name, or for an argument: `$1`.
    Alias(String),
    /// A cursor that is bound to a query.
    Cursor {
        /// SCROLL, NO SCROLL.
        scroll: Option<bool>,
        /// Its arguments.
        parameters: Vec<(String, DataType)>,
        /// The query.
        query: Fragment,
    },
}

/// A type of PL/pgSQL.
#[derive(Debug, Clone, PartialEq)]
pub enum DataType {
    /// One that SQL knows.
    Named(TypeName),
    /// `t.a%TYPE`, `v%TYPE`
    Of(Vec<String>),
    /// `t%ROWTYPE`
    RowOf(Vec<String>),
    /// A row of any shape.
    Record,
    /// A variable's type with COLLATE.
    Collated(Box<DataType>, ObjectName),
}

/// WHEN a OR b THEN.
#[derive(Debug, Clone, PartialEq)]
pub struct Handler {
    /// Names of conditions; a SQLSTATE has five characters and stands in the second place.
    pub conditions: Vec<Condition>,
    /// What is done then.
    pub body: Vec<Statement>,
}

/// An error that is caught, or raised.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Condition {
    /// By name.
    Name(String),
    /// SQLSTATE 'xxxxx'.
    Code(String),
}

/// A statement.
#[derive(Debug, Clone, PartialEq)]
pub struct Statement {
    /// Where it starts, from 1.
    pub line: u32,
    /// What it is.
    pub kind: StatementKind,
}

/// INTO.
#[derive(Debug, Clone, PartialEq)]
pub struct Into {
    /// STRICT.
    pub strict: bool,
    /// Variables, or one row.
    pub targets: Vec<ColumnTarget>,
}

/// The statements.
#[derive(Debug, Clone, PartialEq)]
#[expect(missing_docs, reason = "each variant is its own spelling in PL/pgSQL")]
pub enum StatementKind {
    Block(Box<Block>),
    Assign {
        target: ColumnTarget,
        value: Fragment,
    },
    If {
        branches: Vec<(Fragment, Vec<Statement>)>,
        otherwise: Vec<Statement>,
    },
    Case {
        operand: Option<Fragment>,
        whens: Vec<(Fragment, Vec<Statement>)>,
        otherwise: Option<Vec<Statement>>,
    },
    Loop {
        label: Option<String>,
        body: Vec<Statement>,
    },
    While {
        label: Option<String>,
        condition: Fragment,
        body: Vec<Statement>,
    },
    ForRange {
        label: Option<String>,
        variable: String,
        reverse: bool,
        from: Fragment,
        to: Fragment,
        by: Option<Fragment>,
        body: Vec<Statement>,
    },
    ForQuery {
        label: Option<String>,
        targets: Vec<ColumnTarget>,
        query: Fragment,
        body: Vec<Statement>,
    },
    ForDynamic {
        label: Option<String>,
        targets: Vec<ColumnTarget>,
        query: Fragment,
        using: Vec<Fragment>,
        body: Vec<Statement>,
    },
    /// FOR r IN cursor(arguments), of a cursor that is bound to a query.
    ForCursor {
        label: Option<String>,
        variable: String,
        cursor: String,
        args: Vec<Fragment>,
        body: Vec<Statement>,
    },
    ForEach {
        label: Option<String>,
        targets: Vec<ColumnTarget>,
        slice: u32,
        array: Fragment,
        body: Vec<Statement>,
    },
    Exit {
        label: Option<String>,
        condition: Option<Fragment>,
    },
    Continue {
        label: Option<String>,
        condition: Option<Fragment>,
    },
    Return(Option<Fragment>),
    ReturnNext(Option<Fragment>),
    ReturnQuery(Fragment),
    ReturnDynamic {
        query: Fragment,
        using: Vec<Fragment>,
    },
    Raise(Box<Raise>),
    Assert {
        condition: Fragment,
        message: Option<Fragment>,
    },
    Sql {
        text: Fragment,
        into: Option<Into>,
    },
    Perform(Fragment),
    Execute {
        query: Fragment,
        into: Option<Into>,
        using: Vec<Fragment>,
    },
    Diagnostics {
        stacked: bool,
        items: Vec<(ColumnTarget, String)>,
    },
    Open {
        cursor: String,
        /// SCROLL, NO SCROLL.
        scroll: Option<bool>,
        query: Opened,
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

/// What OPEN opens.
#[derive(Debug, Clone, PartialEq)]
pub enum Opened {
    /// A bound cursor, with its arguments.
    Bound(Vec<Fragment>),
    /// FOR a query.
    Query(Fragment),
    /// FOR EXECUTE a text.
    Dynamic(Fragment, Vec<Fragment>),
}

/// Where FETCH and MOVE go.
#[derive(Debug, Clone, PartialEq)]
pub enum Direction {
    /// To the next row.
    Next,
    /// To the one before.
    Prior,
    /// To the first.
    First,
    /// To the last.
    Last,
    /// To the row of this number.
    Absolute(Fragment),
    /// To the row so many further on.
    Relative(Fragment),
    /// So many rows on, all without a number: only for MOVE.
    Forward(Option<Fragment>),
    /// So many rows back, all without a number: only for MOVE.
    Backward(Option<Fragment>),
}

/// RAISE.
#[derive(Debug, Clone, PartialEq)]
pub struct Raise {
    /// `exception`, `notice` ...
    pub level: Level,
    /// By its name or code.
    pub condition: Option<Condition>,
    /// The message, with `%` for each argument.
    pub format: Option<String>,
    /// The arguments.
    pub args: Vec<Fragment>,
    /// USING.
    pub options: Vec<(RaiseOption, Fragment)>,
}

/// How bad it is.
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

/// What RAISE ... USING says.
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
    /// What PostgreSQL calls it where it says in which statement an error happened.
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
