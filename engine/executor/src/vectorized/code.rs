//! The compiled form of expressions for vectorized evaluation.

use sextant_values::{Comparison, SqlType};

use super::pattern::Pattern;
use super::vector::{Vector, VectorKind};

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
pub(super) enum VectorExpr {
    /// An input column, and the representation in which it is loaded.
    Column(usize, VectorKind),
    Constant(Vector<'static>),
    Text(Vec<u8>),
    /// Arithmetic on two operands of the given type, whose range the result must fit.
    Calculate(Operator, SqlType, Box<(VectorExpr, VectorExpr)>),
    Compare(Comparison, Box<(VectorExpr, VectorExpr)>),
    /// Bytewise text equality. The flag is true for `<>`.
    IsText(bool, Box<(VectorExpr, VectorExpr)>),
    /// LIKE. The flag is true for NOT LIKE.
    Like(bool, Box<VectorExpr>, Pattern),
    /// IN with a list of texts, compared bytewise. The flag is true for NOT IN.
    InTexts(bool, Box<VectorExpr>, Vec<Vec<u8>>),
    InInts(bool, Box<VectorExpr>, Vec<i64>),
    /// AND of all operands.
    All(Vec<VectorExpr>),
    /// OR of all operands.
    Any(Vec<VectorExpr>),
    Not(Box<VectorExpr>),
    /// IS NULL. The flag is true for IS NOT NULL.
    IsNull(bool, Box<VectorExpr>),
    /// CASE: the WHEN and THEN pairs, and the ELSE expression.
    Case(Vec<(VectorExpr, VectorExpr)>, Box<VectorExpr>),
    /// A NULL constant in the given representation.
    Null(VectorKind),
    ToDecimal(Box<VectorExpr>),
    ToFloat(Box<VectorExpr>),
    /// Converts dates to timestamps.
    ToTimestamp(Box<VectorExpr>),
    /// Extracts the year as a numeric.
    Year(Box<VectorExpr>),
}

impl VectorExpr {
    /// Calls `f` for each column that the expression reads.
    pub(super) fn columns(&self, f: &mut dyn FnMut(usize, VectorKind)) {
        match self {
            VectorExpr::Column(n, kind) => f(*n, *kind),
            VectorExpr::Constant(_) | VectorExpr::Text(_) | VectorExpr::Null(_) => {}
            VectorExpr::Calculate(_, _, pair)
            | VectorExpr::Compare(_, pair)
            | VectorExpr::IsText(_, pair) => {
                pair.0.columns(f);
                pair.1.columns(f);
            }
            VectorExpr::All(parts) | VectorExpr::Any(parts) => parts.iter().for_each(|part| part.columns(f)),
            VectorExpr::Case(whens, otherwise) => {
                for (when, then) in whens {
                    when.columns(f);
                    then.columns(f);
                }
                otherwise.columns(f);
            }
            VectorExpr::Like(_, of, _)
            | VectorExpr::InTexts(_, of, _)
            | VectorExpr::InInts(_, of, _)
            | VectorExpr::Not(of)
            | VectorExpr::IsNull(_, of)
            | VectorExpr::ToDecimal(of)
            | VectorExpr::ToFloat(of)
            | VectorExpr::ToTimestamp(of)
            | VectorExpr::Year(of) => of.columns(f),
        }
    }
}
