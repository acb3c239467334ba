//! The jsonpath type: the SQL/JSON path language for querying jsonb.
//!
//! | module | purpose |
//! | --- | --- |
//! | `lexer`, `parse` | parsing text into a syntax tree |
//! | `write` | output in PostgreSQL's format |
//! | `eval` | evaluation against a jsonb value |
//! | `predicate`, `arithmetic`, `method` | predicates, arithmetic operators and item methods |
//! | `conversion` | the methods of PostgreSQL 17 that convert an item to another type |
//!
//! Invariants: `parse` limits the depth of the tree, so functions may safely recurse into it.

mod arithmetic;
mod conversion;
mod data_type;
mod eval;
mod lexer;
mod method;
mod parse;
mod predicate;
mod write;

use std::sync::Arc;

pub(crate) use eval::{PathEvaluation, ResultMode};

use crate::regular::Regex;
use crate::{Comparison, Jsonb};

/// A parsed jsonpath value.
#[derive(Debug, Clone, PartialEq)]
pub struct JsonPath {
    /// Whether the path is in strict mode: structural mismatches are errors, and arrays are not unwrapped automatically.
    pub(crate) strict: bool,
    pub(crate) root: Expr,
}

impl JsonPath {
    /// Returns the key under which a variable's string stands for a date or time, for which JSON has no type.
    #[must_use]
    pub fn datetime_variable(name: &str) -> String {
        format!("\u{1}{name}")
    }

    /// Whether the path calls `.datetime()` or a related method, whose results may depend on the time zone.
    pub fn uses_datetime(&self) -> bool {
        let is_datetime = |accessor: &Accessor| match accessor {
            Accessor::Convert(conversion, _) => conversion.datetime_type().is_some(),
            other => matches!(other, Accessor::Datetime(_)),
        };
        self.any(|expr| matches!(expr, Expr::Path(_, accessors) if accessors.iter().any(is_datetime)))
    }

    /// Whether the path uses `like_regex`.
    pub(crate) fn has_regex(&self) -> bool {
        self.any(|expr| matches!(expr, Expr::LikeRegex(..)))
    }

    fn any(&self, test: impl Fn(&Expr) -> bool) -> bool {
        let mut pending = vec![&self.root];
        while let Some(expr) = pending.pop() {
            if test(expr) {
                return true;
            }
            match expr {
                Expr::Root | Expr::Current | Expr::Last | Expr::Variable(_) | Expr::Literal(_) => {}
                Expr::Sign(_, one)
                | Expr::Not(one)
                | Expr::IsUnknown(one)
                | Expr::Exists(one)
                | Expr::LikeRegex(one, _) => pending.push(one),
                Expr::Arithmetic(_, two) | Expr::Compare(_, two) | Expr::StartsWith(two) => {
                    pending.extend([&two.0, &two.1])
                }
                Expr::And(all) | Expr::Or(all) => pending.extend(all),
                Expr::Path(start, accessors) => {
                    pending.push(start);
                    for accessor in accessors {
                        match accessor {
                            Accessor::Filter(condition) => pending.push(condition),
                            Accessor::Elements(ranges) => {
                                pending.extend(ranges.iter().flat_map(|(from, to)| to.iter().chain([from])))
                            }
                            _ => {}
                        }
                    }
                }
            }
        }
        false
    }
}

/// A jsonpath expression or predicate.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Expr {
    /// The root item, `$`.
    Root,
    /// The current item in a filter, `@`.
    Current,
    /// The last array index, `last`.
    Last,
    /// A variable reference, `$name`.
    Variable(String),
    /// A null, boolean, number or string literal.
    Literal(Jsonb),
    /// Unary minus if the flag is true, otherwise unary plus.
    Sign(bool, Box<Expr>),
    Arithmetic(Operator, Box<(Expr, Expr)>),
    /// An expression followed by a chain of accessors.
    Path(Box<Expr>, Vec<Accessor>),
    Compare(Comparison, Box<(Expr, Expr)>),
    /// A left-associative conjunction of two or more predicates.
    And(Vec<Expr>),
    Or(Vec<Expr>),
    Not(Box<Expr>),
    IsUnknown(Box<Expr>),
    Exists(Box<Expr>),
    StartsWith(Box<(Expr, Expr)>),
    LikeRegex(Box<Expr>, Pattern),
}

impl Expr {
    /// Whether the expression is a predicate, which evaluates to true, false or unknown.
    pub(crate) fn is_condition(&self) -> bool {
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
pub(crate) enum Operator {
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
pub(crate) enum Accessor {
    /// The member accessor `.name`.
    Key(String),
    /// The wildcard member accessor `.*`.
    AnyKey,
    /// The recursive wildcard `.**`, with its first and last level. `None` means `last`.
    Any(Option<u32>, Option<u32>),
    /// The wildcard array accessor `[*]`.
    AnyElement,
    /// An array accessor, such as `[1, 2 to last]`.
    Elements(Vec<(Expr, Option<Expr>)>),
    /// A filter expression, `?(condition)`.
    Filter(Expr),
    /// An item method, such as `.size()`.
    Method(Method),
    /// The `.datetime("template")` method, whose template is optional.
    Datetime(Option<String>),
    /// A conversion such as `.decimal(5, 2)`, with its arguments.
    Convert(conversion::Conversion, Vec<i32>),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Method {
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
pub(crate) struct Pattern {
    text: String,
    /// The flag letters, in the order `ismq`.
    flags: String,
    regex: Arc<Regex>,
}

impl PartialEq for Pattern {
    fn eq(&self, other: &Pattern) -> bool {
        (&self.text, &self.flags) == (&other.text, &other.flags)
    }
}
