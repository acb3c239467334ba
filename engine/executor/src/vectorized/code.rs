//! Expressions over vectors.

use sextant_values::{Comparison, SqlType};

use super::pattern::Pattern;
use super::vector::{Kind, Vector};

/// What is done with two numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Operator {
    Add,
    Subtract,
    Multiply,
    Divide,
    Remainder,
}

/// An expression whose parts have the kinds that it works on.
#[derive(Debug)]
pub(super) enum Code {
    /// A column of the table, and what it is read as.
    Column(usize, Kind),
    Constant(Vector<'static>),
    Text(Vec<u8>),
    /// Numbers of the same type, which the result has to fit.
    Calculate(Operator, SqlType, Box<(Code, Code)>),
    Compare(Comparison, Box<(Code, Code)>),
    /// Texts alone: true for `<>`.
    IsText(bool, Box<(Code, Code)>),
    /// True for NOT.
    Like(bool, Box<Code>, Pattern),
    /// The same bytes as one of these; true for NOT.
    InTexts(bool, Box<Code>, Vec<Vec<u8>>),
    InInts(bool, Box<Code>, Vec<i64>),
    /// All must be true, or one.
    All(Vec<Code>),
    Any(Vec<Code>),
    Not(Box<Code>),
    /// True for NOT.
    IsNull(bool, Box<Code>),
    /// Conditions with what is given for the first that is true; the last is given otherwise.
    Case(Vec<(Code, Code)>, Box<Code>),
    /// NULL, as a value of some kind.
    Null(Kind),
    ToDecimal(Box<Code>),
    ToFloat(Box<Code>),
    /// Dates as timestamps.
    ToTimestamp(Box<Code>),
    /// The year, as a numeric.
    Year(Box<Code>),
}

impl Code {
    /// Calls `f` with each column that it reads.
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
