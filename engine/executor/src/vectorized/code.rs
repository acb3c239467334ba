//! The compiled form of expressions for vectorized evaluation.

use sextant_values::{Comparison, SqlType};

use super::pattern::Pattern;
use super::vector::{Kind, Vector};

/// An arithmetic operator.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Operator {
    Add,
    Subtract,
    Multiply,
    Divide,
    Remainder,
}

/// A compiled vectorized expression, whose operands have the representations that each operation expects.
#[derive(Debug)]
pub(super) enum Code {
    /// An input column, and the representation in which it is loaded.
    Column(usize, Kind),
    Constant(Vector<'static>),
    Text(Vec<u8>),
    /// Arithmetic on two operands of the given type, whose range the result must fit.
    Calculate(Operator, SqlType, Box<(Code, Code)>),
    Compare(Comparison, Box<(Code, Code)>),
    /// Bytewise text equality. The flag is true for `<>`.
    IsText(bool, Box<(Code, Code)>),
    /// LIKE. The flag is true for NOT LIKE.
    Like(bool, Box<Code>, Pattern),
    /// IN with a list of texts, compared bytewise. The flag is true for NOT IN.
    InTexts(bool, Box<Code>, Vec<Vec<u8>>),
    InInts(bool, Box<Code>, Vec<i64>),
    /// AND (`All`) and OR (`Any`).
    All(Vec<Code>),
    Any(Vec<Code>),
    Not(Box<Code>),
    /// IS NULL. The flag is true for IS NOT NULL.
    IsNull(bool, Box<Code>),
    /// CASE: the WHEN and THEN pairs, and the ELSE expression.
    Case(Vec<(Code, Code)>, Box<Code>),
    /// A NULL constant in the given representation.
    Null(Kind),
    ToDecimal(Box<Code>),
    ToFloat(Box<Code>),
    /// Converts dates to timestamps.
    ToTimestamp(Box<Code>),
    /// Extracts the year as a numeric.
    Year(Box<Code>),
}

impl Code {
    /// Calls `f` for each column that the expression reads.
    pub(super) fn columns(&self, f: &mut dyn FnMut(usize, Kind)) {
        match self {
            Code::Column(n, kind) => f(*n, *kind),
            Code::Constant(_) | Code::Text(_) | Code::Null(_) => {}
            Code::Calculate(_, _, pair) | Code::Compare(_, pair) | Code::IsText(_, pair) => {
                pair.0.columns(f);
                pair.1.columns(f);
            }
            Code::All(parts) | Code::Any(parts) => parts.iter().for_each(|part| part.columns(f)),
            Code::Case(whens, otherwise) => {
                for (when, then) in whens {
                    when.columns(f);
                    then.columns(f);
                }
                otherwise.columns(f);
            }
            Code::Like(_, of, _)
            | Code::InTexts(_, of, _)
            | Code::InInts(_, of, _)
            | Code::Not(of)
            | Code::IsNull(_, of)
            | Code::ToDecimal(of)
            | Code::ToFloat(of)
            | Code::ToTimestamp(of)
            | Code::Year(of) => of.columns(f),
        }
    }
}
