//! Syntax trees of function calls and window specifications.

use super::{Expr, ObjectName, SortBy, SourcePosition};

/// A function call. Special SQL syntax is parsed into the function call that PostgreSQL uses for it, with `spelled` set:
/// `EXTRACT(f FROM x)` is `pg_catalog.extract('f', x)`, and `x AT TIME ZONE z` is `pg_catalog.timezone(z, x)`.
#[derive(Debug, Clone, PartialEq)]
pub struct FunctionCall {
    pub name: ObjectName,
    pub args: Vec<Argument>,
    /// Whether the argument is `*`, as in `count(*)`.
    pub star: bool,
    /// VARIADIC before the last argument.
    pub variadic: bool,
    /// `f(DISTINCT x)`.
    pub distinct: bool,
    /// `f(x ORDER BY y)`.
    pub order_by: Vec<SortBy>,
    /// `WITHIN GROUP (ORDER BY x)`.
    pub within_group: Vec<SortBy>,
    /// `FILTER (WHERE x)`.
    pub filter: Option<Expr>,
    /// The OVER clause of a window function.
    pub over: Option<OverClause>,
    /// The special SQL syntax that the call was written in, or `None` for plain `f(x)`.
    pub spelled: Option<SpecialCallSyntax>,
}

/// An argument of a function call.
#[derive(Debug, Clone, PartialEq)]
pub struct Argument {
    /// The parameter name in named notation, `name => value`.
    pub name: Option<String>,
    pub value: Expr,
    /// The source position of the argument's start.
    pub at: SourcePosition,
}

/// The special SQL syntax in which a function call was written (PostgreSQL's COERCE_SQL_SYNTAX).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "each variant is named after its keyword")]
pub enum SpecialCallSyntax {
    AtTimeZone,
    CollationFor,
    Extract,
    IsDocument,
    IsNotDocument,
    IsNormalized,
    IsNotNormalized,
    Normalize,
    Overlaps,
    Overlay,
    Position,
    Substring,
    TrimBoth,
    TrimLeading,
    TrimTrailing,
    XmlExists,
}

/// The OVER clause of a window function call.
#[derive(Debug, Clone, PartialEq)]
pub enum OverClause {
    /// `OVER w`.
    Name(String),
    /// `OVER (...)`.
    Window(Box<Window>),
}

/// A window specification.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Window {
    /// The name of an existing window that this one extends.
    pub base: Option<String>,
    /// PARTITION BY.
    pub partition_by: Vec<Expr>,
    /// ORDER BY.
    pub order_by: Vec<SortBy>,
    /// The frame clause, if one was written.
    pub frame: Option<Frame>,
    /// The source position of the specification's start.
    pub at: SourcePosition,
}

/// A window frame clause.
#[derive(Debug, Clone, PartialEq)]
pub struct Frame {
    pub units: FrameUnits,
    pub start: FrameBound,
    /// The frame end. It is CURRENT ROW if BETWEEN was not written.
    pub end: FrameBound,
    pub exclude: FrameExclusion,
}

/// The mode of a window frame.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "each variant is its own SQL spelling")]
pub enum FrameUnits {
    Rows,
    Range,
    Groups,
}

/// The start or end of a window frame.
#[derive(Debug, Clone, PartialEq)]
#[expect(missing_docs, reason = "each variant is its own SQL spelling")]
pub enum FrameBound {
    UnboundedPreceding,
    Preceding(Box<Expr>),
    CurrentRow,
    Following(Box<Expr>),
    UnboundedFollowing,
}

/// The EXCLUDE option of a window frame.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[expect(missing_docs, reason = "each variant is its own SQL spelling")]
pub enum FrameExclusion {
    #[default]
    NoOthers,
    CurrentRow,
    Group,
    Ties,
}
