//! Boolean expressions over operands, with `&`, `|`, `!` and parentheses, as in `ltxtquery` and `query_int`.

use std::fmt::{Display, Write};

use crate::inverted::KeyCondition;
use crate::{SqlError, SqlResult, sqlstate};

/// The maximum nesting of parentheses and negations.
const DEPTH_MAX: usize = 200;

#[derive(Debug, PartialEq)]
pub(super) enum BooleanQuery<T> {
    Operand(T),
    Not(Box<BooleanQuery<T>>),
    And(Vec<BooleanQuery<T>>),
    Or(Vec<BooleanQuery<T>>),
}

/// Parses an operand at the start of a text, and returns it with the rest of the text.
pub(super) type OperandParser<T> = fn(&str) -> Option<(T, &str)>;

struct Parser<'t, T> {
    rest: &'t str,
    operand: OperandParser<T>,
}

impl<T> Parser<'_, T> {
    fn accept(&mut self, symbol: char) -> bool {
        self.rest = self.rest.trim_start();
        self.rest.strip_prefix(symbol).map(|rest| self.rest = rest).is_some()
    }

    fn disjunction(&mut self, depth: usize) -> SqlResult<BooleanQuery<T>> {
        let mut alternatives = Vec::new();
        while alternatives.is_empty() || self.accept('|') {
            let mut factors = vec![self.factor(depth)?];
            while self.accept('&') {
                factors.push(self.factor(depth)?);
            }
            alternatives.push(if factors.len() == 1 {
                factors.remove(0)
            } else {
                BooleanQuery::And(factors)
            });
        }
        Ok(if alternatives.len() == 1 { alternatives.remove(0) } else { BooleanQuery::Or(alternatives) })
    }

    fn factor(&mut self, depth: usize) -> SqlResult<BooleanQuery<T>> {
        sextant_resources::checkpoint();
        if depth > DEPTH_MAX {
            return Err(SqlError::new(sqlstate::STATEMENT_TOO_COMPLEX, "statement too complex")
                .hint(format!("A query may be nested {DEPTH_MAX} levels deep.")));
        }
        if self.accept('!') {
            return Ok(BooleanQuery::Not(Box::new(self.factor(depth + 1)?)));
        }
        if self.accept('(') {
            let inner = self.disjunction(depth + 1)?;
            return if self.accept(')') { Ok(inner) } else { Err(syntax_error()) };
        }
        let (operand, rest) = (self.operand)(self.rest).ok_or_else(syntax_error)?;
        self.rest = rest;
        Ok(BooleanQuery::Operand(operand))
    }
}

fn syntax_error() -> SqlError {
    SqlError::syntax("syntax error")
}

impl<T: Display> BooleanQuery<T> {
    pub(super) fn parse(text: &str, operand: OperandParser<T>) -> SqlResult<BooleanQuery<T>> {
        let mut parser = Parser { rest: text, operand };
        let query = parser.disjunction(0)?;
        if parser.rest.trim_start().is_empty() { Ok(query) } else { Err(syntax_error()) }
    }

    pub(super) fn matches(&self, has: &impl Fn(&T) -> bool) -> bool {
        sextant_resources::checkpoint();
        match self {
            BooleanQuery::Operand(operand) => has(operand),
            BooleanQuery::Not(inner) => !inner.matches(has),
            BooleanQuery::And(parts) => parts.iter().all(|part| part.matches(has)),
            BooleanQuery::Or(parts) => parts.iter().any(|part| part.matches(has)),
        }
    }

    /// Returns the index keys that a matching value must have.
    pub(super) fn key_condition(&self, key: &impl Fn(&T) -> u64) -> KeyCondition {
        match self {
            BooleanQuery::Operand(operand) => KeyCondition::Key(key(operand)),
            BooleanQuery::Not(_) => KeyCondition::Everything,
            BooleanQuery::And(parts) => KeyCondition::all(parts.iter().map(|part| part.key_condition(key))),
            BooleanQuery::Or(parts) => KeyCondition::any(parts.iter().map(|part| part.key_condition(key))),
        }
    }

    /// Returns the text. As in PostgreSQL, it has parentheses around every `|` but the outermost, unless the query is `flat`.
    pub(super) fn to_text(&self, is_flat: bool) -> String {
        let mut out = String::new();
        self.write(true, is_flat, &mut out);
        out
    }

    fn write(&self, is_outermost: bool, is_flat: bool, out: &mut String) {
        match self {
            BooleanQuery::Operand(operand) => _ = write!(out, "{operand}"),
            BooleanQuery::Not(inner) => {
                let is_bare = matches!(**inner, BooleanQuery::Operand(_))
                    || is_flat && matches!(**inner, BooleanQuery::Not(_));
                out.push_str(if is_bare { "!" } else { "!( " });
                inner.write(true, is_flat, out);
                out.push_str(if is_bare { "" } else { " )" });
            }
            BooleanQuery::And(parts) => {
                for (n, part) in parts.iter().enumerate() {
                    out.push_str(if n == 0 { "" } else { " & " });
                    part.write(false, is_flat, out);
                }
            }
            BooleanQuery::Or(parts) => {
                let inner = if is_flat { 0 } else { parts.len() - 2 };
                out.push_str(&"( ".repeat(inner + usize::from(!is_outermost)));
                for (n, part) in parts.iter().enumerate() {
                    out.push_str(if n == 0 { "" } else { " | " });
                    part.write(false, is_flat, out);
                    out.push_str(if (1..=inner).contains(&n) { " )" } else { "" });
                }
                out.push_str(if is_outermost { "" } else { " )" });
            }
        }
    }
}

/// Implements [`crate::DataType`] for a type that has no order, and whose formats consist of its text. The type needs the methods
/// `parse(&str)`, `to_text()` for output, and `to_stored_text()`, which `parse` accepts.
macro_rules! query_type {
    ($value:ident, $ty:ident) => {
        impl $crate::DataType for $value {
            fn input(text: &str, _: SqlType) -> SqlResult<Self> {
                $value::parse(text)
            }

            fn output(&self, _: &$crate::FormatContext<'_>, out: &mut String) {
                out.push_str(&self.to_text());
            }

            fn receive(bytes: &[u8], ty: SqlType) -> SqlResult<Self> {
                $value::parse($crate::binary::versioned_text(bytes, ty)?)
            }

            fn send(&self, out: &mut bytes::BytesMut) {
                out.extend_from_slice(&[$crate::binary::TEXT_FORMAT_VERSION]);
                out.extend_from_slice(self.to_stored_text().as_bytes());
            }

            fn encode_key(&self, out: &mut Vec<u8>) {
                $crate::key_bytes::encode_bytes(self.to_stored_text().as_bytes(), out);
            }

            fn sql_type(&self) -> SqlType {
                SqlType::$ty
            }

            fn heap_bytes(&self) -> usize {
                1 + self.to_stored_text().len()
            }
        }
    };
}
pub(super) use query_type;
