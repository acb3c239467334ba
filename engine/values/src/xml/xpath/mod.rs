//! XPath 1.0: `parse` builds the tree of an expression, `evaluate` runs it, and `functions` is the core function library.

mod evaluate;
mod functions;
mod parse;

pub(crate) use evaluate::{Item, Value};

use crate::{SqlError, SqlResult};

/// A compiled expression, whose namespace prefixes are resolved.
pub(crate) struct XPath(Expr);

impl XPath {
    /// Compiles `text`. `namespaces` holds the prefixes that it may use, each with its URI.
    pub(crate) fn parse(text: &str, namespaces: &[(&str, &str)]) -> SqlResult<XPath> {
        if text.is_empty() {
            return Err(SqlError::new("2200S", "empty XPath expression"));
        }
        parse::expression(text, namespaces).map(XPath)
    }

    pub(crate) fn evaluate<'a>(&self, item: Item<'a>) -> SqlResult<Value<'a>> {
        evaluate::Context { item, position: 1, size: 1 }.evaluate(&self.0)
    }
}

fn invalid(detail: impl Into<String>) -> SqlError {
    SqlError::new(crate::sqlstate::DATA_EXCEPTION, "invalid XPath expression").detail(detail.into())
}

enum Expr {
    Literal(String),
    Number(f64),
    Negated(Box<Expr>),
    /// Operators of one precedence, applied from left to right.
    Chain(Box<Expr>, Vec<(Operator, Expr)>),
    Call(String, Vec<Expr>),
    /// A node set with predicates.
    Filtered(Box<Expr>, Vec<Expr>),
    /// Steps from the nodes of an expression.
    Path(Box<Expr>, Vec<Step>),
    Root,
    ContextNode,
}

#[derive(Clone, Copy, PartialEq)]
enum Operator {
    Or,
    And,
    Equal,
    NotEqual,
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
    Add,
    Subtract,
    Multiply,
    Divide,
    Modulo,
    Union,
}

struct Step {
    axis: Axis,
    test: NodeTest,
    predicates: Vec<Expr>,
}

#[derive(Clone, Copy, PartialEq)]
enum Axis {
    Ancestor,
    AncestorOrSelf,
    Attribute,
    Child,
    Descendant,
    DescendantOrSelf,
    Following,
    FollowingSibling,
    Parent,
    Preceding,
    PrecedingSibling,
    Itself,
}

enum NodeTest {
    /// `node()`.
    Any,
    Text,
    Comment,
    Instruction(Option<String>),
    /// `*`.
    AnyName,
    /// A namespace URI and a local name, which is `None` for `prefix:*`.
    Name(Option<String>, Option<String>),
}
