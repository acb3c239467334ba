//! jsonpath: SQL/JSON's language for places in jsonb.
//!
//! | module | idea |
//! | --- | --- |
//! | `lexer`, `parse` | from text to a tree |
//! | `write` | back, as PostgreSQL writes it |
//! | `eval` | what a path finds in a value |
//! | `predicate`, `arithmetic`, `method` | conditions, operators and methods in it |
//! | `narrow` | what an index must have for it |
//!
//! What must hold: a tree is no deeper than `parse` allows, so functions may call themselves for what is inside.

mod arithmetic;
mod eval;
mod lexer;
mod method;
mod narrow;
mod parse;
mod predicate;
mod write;

use std::sync::Arc;

use crate::regular::Regex;
use crate::{Comparison, Jsonb};

pub(crate) use eval::{Run, Wanted};

/// A path.
#[derive(Debug, Clone, PartialEq)]
pub struct JsonPath {
    /// What does not fit the path is an error, and arrays are not opened by themselves.
    pub(crate) strict: bool,
    root: Expr,
}

/// An expression, or a condition.
#[derive(Debug, Clone, PartialEq)]
enum Expr {
    /// `$`
    Root,
    /// `@`
    Current,
    /// `last`
    Last,
    /// `$name`
    Variable(String),
    /// null, a boolean, a number or a string.
    Literal(Jsonb),
    /// `-x`, or `+x`.
    Sign(bool, Box<Expr>),
    Arithmetic(Operator, Box<(Expr, Expr)>),
    /// What accessors find, one after the other.
    Path(Box<Expr>, Vec<Accessor>),
    Compare(Comparison, Box<(Expr, Expr)>),
    /// Two or more; those behind the first two were added to what is in front.
    And(Vec<Expr>),
    Or(Vec<Expr>),
    Not(Box<Expr>),
    IsUnknown(Box<Expr>),
    Exists(Box<Expr>),
    StartsWith(Box<(Expr, Expr)>),
    LikeRegex(Box<Expr>, Pattern),
}

impl Expr {
    /// Whether it is a condition: true, false or unknown.
    fn is_condition(&self) -> bool {
        use Expr as E;
        matches!(
            self,
            E::Compare(..)
                | E::And(_)
                | E::Or(_)
                | E::Not(_)
                | E::IsUnknown(_)
                | E::Exists(_)
                | E::StartsWith(_)
        ) || matches!(self, E::LikeRegex(..))
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Operator {
    Add,
    Subtract,
    Multiply,
    Divide,
    Remainder,
}

impl Operator {
    fn symbol(self) -> &'static str {
        match self {
            Operator::Add => "+",
            Operator::Subtract => "-",
            Operator::Multiply => "*",
            Operator::Divide => "/",
            Operator::Remainder => "%",
        }
    }
}

#[derive(Debug, Clone, PartialEq)]
enum Accessor {
    /// `.name`
    Key(String),
    /// `.*`
    AnyKey,
    /// `.**`, with the levels that count; `None` is the last one.
    Any(Option<u32>, Option<u32>),
    /// `[*]`
    AnyElement,
    /// `[1, 2 to last]`
    Elements(Vec<(Expr, Option<Expr>)>),
    /// `?(condition)`
    Filter(Expr),
    /// `.size()`
    Method(Method),
    /// `.datetime("template")`
    Datetime(Option<String>),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Method {
    Abs,
    Ceiling,
    Double,
    Floor,
    KeyValue,
    Size,
    Type,
}

impl Method {
    const ALL: [Method; 7] = [
        Method::Abs,
        Method::Ceiling,
        Method::Double,
        Method::Floor,
        Method::KeyValue,
        Method::Size,
        Method::Type,
    ];

    fn name(self) -> &'static str {
        match self {
            Method::Abs => "abs",
            Method::Ceiling => "ceiling",
            Method::Double => "double",
            Method::Floor => "floor",
            Method::KeyValue => "keyvalue",
            Method::Size => "size",
            Method::Type => "type",
        }
    }
}

/// A regular expression with its flags.
#[derive(Debug, Clone)]
struct Pattern {
    text: String,
    /// In the order `ismq`.
    flags: String,
    regex: Arc<Regex>,
}

impl PartialEq for Pattern {
    fn eq(&self, other: &Pattern) -> bool {
        (&self.text, &self.flags) == (&other.text, &other.flags)
    }
}
