//! Syntax trees of expressions.

use super::{FunctionCall, JsonCall, ObjectName, Operator, Query, SourcePosition, TypeName, XmlFunction};

/// An expression with its source position.
#[derive(Debug, Clone, PartialEq)]
pub struct Expr {
    pub kind: ExprKind,
    /// The position that errors point at: the operator, the function name, or the start of the literal.
    pub at: SourcePosition,
}

impl Expr {
    /// Returns the position of the expression's first token, ignoring opening parentheses. PostgreSQL uses this position for
    /// errors about the whole expression.
    #[must_use]
    pub fn start_position(&self) -> SourcePosition {
        let mut expr = self;
        let mut at = self.at;
        loop {
            at.0 = at.0.min(expr.at.0);
            expr = match &expr.kind {
                ExprKind::Infix { first, .. } => first,
                ExprKind::And(conditions) | ExprKind::Or(conditions) => &conditions[0],
                ExprKind::Cast { arg, .. }
                | ExprKind::IsNull { arg, .. }
                | ExprKind::IsBool { arg, .. }
                | ExprKind::IsDistinct { left: arg, .. }
                | ExprKind::InList { arg, .. }
                | ExprKind::InQuery { arg, .. }
                | ExprKind::Between { arg, .. }
                | ExprKind::Like { arg, .. }
                | ExprKind::Subscript { arg, .. }
                | ExprKind::Field { arg, .. }
                | ExprKind::AllFields(arg)
                | ExprKind::Collate { arg, .. } => arg,
                ExprKind::Quantified(comparison) => &comparison.left,
                // `x AT TIME ZONE z` is parsed as `timezone(z, x)`, so the last argument comes first in the text.
                ExprKind::Call(call) if call.spelled.is_some() => match call.args.last() {
                    Some(last) => &last.value,
                    None => return at,
                },
                _ => return at,
            };
        }
    }
}

/// The kinds of expressions.
#[derive(Debug, Clone, PartialEq)]
pub enum ExprKind {
    /// A column reference without subscripts: `column`, `table.column` or `schema.table.column`. The list is never empty.
    Column(Vec<String>),
    /// `*` (an empty list) or `table.*` in a select list. `count(*)` does not use this node.
    Star(Vec<String>),
    /// A constant.
    Literal(Literal),
    /// A parameter reference, numbered from 1 as in `$1`.
    Parameter(u32),
    /// `CAST(x AS t)`, `x::t`, `t 'x'`.
    Cast {
        arg: Box<Expr>,
        /// The target type.
        ty: Box<TypeName>,
    },
    /// A prefix operator.
    Unary {
        op: Operator,
        arg: Box<Expr>,
    },
    /// A chain of infix operators other than AND and OR, applied from left to right: `a + b * c - d` is `a`, `+ (b * c)`, `- d`.
    /// The tree stays flat however long the chain is.
    Infix {
        /// The leftmost operand, which is never itself an `Infix` node.
        first: Box<Expr>,
        /// Each operator with its right operand. There is at least one.
        rest: Vec<InfixOperation>,
    },
    /// AND of two or more conditions: `a AND b AND c` is one node.
    And(Vec<Expr>),
    /// OR of two or more conditions: `a OR b OR c` is one node.
    Or(Vec<Expr>),
    Not(Box<Expr>),
    /// IS [NOT] NULL, ISNULL, NOTNULL.
    IsNull {
        arg: Box<Expr>,
        /// True for IS NOT NULL and NOTNULL.
        negated: bool,
    },
    /// IS [NOT] TRUE, FALSE or UNKNOWN (`None`).
    IsBool {
        arg: Box<Expr>,
        /// The truth value tested for; `None` for UNKNOWN.
        value: Option<bool>,
        /// True for IS NOT.
        negated: bool,
    },
    /// IS [NOT] DISTINCT FROM.
    IsDistinct {
        left: Box<Expr>,
        right: Box<Expr>,
        /// True for IS NOT DISTINCT FROM.
        negated: bool,
    },
    /// `x [NOT] IN (a, b)`.
    InList {
        arg: Box<Expr>,
        list: Vec<Expr>,
        /// True for NOT IN.
        negated: bool,
    },
    /// `x [NOT] IN (SELECT ...)`.
    InQuery {
        /// The left operand. It is an [`ExprKind::Row`] if several columns are compared.
        arg: Box<Expr>,
        query: Box<Query>,
        /// True for NOT IN.
        negated: bool,
    },
    /// `x op ANY (...)` or `x op ALL (...)`. SOME is parsed as ANY.
    Quantified(Box<QuantifiedComparison>),
    /// `x [NOT] BETWEEN [SYMMETRIC] a AND b`.
    Between {
        arg: Box<Expr>,
        /// The inclusive lower bound.
        low: Box<Expr>,
        /// The inclusive upper bound.
        high: Box<Expr>,
        /// SYMMETRIC: the bounds may be in either order.
        symmetric: bool,
        /// True for NOT BETWEEN.
        negated: bool,
    },
    /// LIKE, ILIKE and SIMILAR TO.
    Like {
        /// The pattern-matching operator.
        matching: PatternOperator,
        arg: Box<Expr>,
        pattern: Box<Expr>,
        /// The ESCAPE character.
        escape: Option<Box<Expr>>,
        /// True if NOT precedes the operator.
        negated: bool,
    },
    /// A CASE expression.
    Case {
        /// The `x` of `CASE x WHEN ...`, which is compared with each WHEN value.
        operand: Option<Box<Expr>>,
        /// The WHEN and THEN expressions of each branch.
        whens: Vec<(Expr, Expr)>,
        /// The ELSE result.
        otherwise: Option<Box<Expr>>,
    },
    /// A function call, aggregates and window functions included.
    Call(Box<FunctionCall>),
    /// An SQL value function without parentheses, such as CURRENT_DATE.
    Keyword(SqlValueFunction),
    /// An SQL/XML function such as XMLELEMENT.
    Xml(Box<XmlFunction>),
    /// An SQL/JSON construct such as JSON_OBJECT.
    Json(Box<JsonCall>),
    Coalesce(Vec<Expr>),
    NullIf(Box<Expr>, Box<Expr>),
    Greatest(Vec<Expr>),
    Least(Vec<Expr>),
    /// GROUPING(a, b).
    Grouping(Vec<Expr>),
    /// `(a, b)`, `ROW(a, b)`.
    Row {
        fields: Vec<Expr>,
        /// Whether the keyword ROW was written.
        explicit: bool,
    },
    /// `ARRAY[a, b]`. Nested elements written as a bare `[c, d]` are also `Array` nodes.
    Array(Vec<Expr>),
    /// `ARRAY(SELECT ...)`.
    ArrayQuery(Box<Query>),
    /// `EXISTS (SELECT ...)`.
    Exists(Box<Query>),
    /// A scalar subquery.
    Subquery(Box<Query>),
    /// `a[1]`, `a[2:3]` or `a[1][2]`. Consecutive subscripts form one node.
    Subscript {
        /// The subscripted value.
        arg: Box<Expr>,
        subscripts: Vec<Subscript>,
    },
    /// Field selection, `(x).field`. A dotted name without parentheses is an [`ExprKind::Column`].
    Field {
        /// The composite value.
        arg: Box<Expr>,
        field: String,
    },
    /// `(x).*`.
    AllFields(Box<Expr>),
    /// `x COLLATE name`.
    Collate {
        arg: Box<Expr>,
        collation: ObjectName,
    },
    /// DEFAULT, as a value of INSERT or UPDATE.
    Default,
    /// WHERE CURRENT OF.
    CurrentOf(String),
}

/// A constant.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Literal {
    /// An integer that fits into 32 bits.
    Integer(i32),
    /// Any other number, as written in the source.
    Number(String),
    /// A string constant in any quoting style, with escapes resolved.
    String(String),
    /// `B'01'`.
    Bits(String),
    /// `X'1F'`.
    HexBits(String),
    Bool(bool),
    Null,
}

/// An infix operator and its right operand.
#[derive(Debug, Clone, PartialEq)]
pub struct InfixOperation {
    pub op: Operator,
    /// The operator's source position.
    pub at: SourcePosition,
    pub right: Expr,
}

/// A comparison with ANY or ALL.
#[derive(Debug, Clone, PartialEq)]
pub struct QuantifiedComparison {
    pub left: Expr,
    /// The operator applied to each element. LIKE is `~~`, NOT LIKE `!~~`, ILIKE `~~*`, and NOT ILIKE `!~~*`.
    pub op: Operator,
    /// True for ALL, false for ANY.
    pub all: bool,
    pub right: QuantifiedOperand,
}

/// The right side of ANY and ALL.
#[derive(Debug, Clone, PartialEq)]
pub enum QuantifiedOperand {
    Array(Box<Expr>),
    /// The rows of a query.
    Query(Box<Query>),
}

/// A pattern-matching operator.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PatternOperator {
    Like,
    ILike,
    /// SIMILAR TO.
    Similar,
}

/// One array subscript or slice.
#[derive(Debug, Clone, PartialEq)]
pub enum Subscript {
    /// `[1]`
    Index(Expr),
    /// `[1:2]`, both ends optional.
    Slice(Option<Expr>, Option<Expr>),
}

/// An SQL value function, which is called by a keyword alone. The time variants carry their optional precision.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "each variant is its own SQL spelling")]
pub enum SqlValueFunction {
    CurrentDate,
    CurrentTime(Option<i32>),
    CurrentTimestamp(Option<i32>),
    LocalTime(Option<i32>),
    LocalTimestamp(Option<i32>),
    CurrentRole,
    CurrentUser,
    SessionUser,
    User,
    CurrentCatalog,
    CurrentSchema,
}
