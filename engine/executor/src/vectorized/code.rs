//! The compiled form of expressions for vectorized evaluation.

use sextant_values::{Comparison, SqlType};

use super::functions::Function;
use super::pattern::Pattern;
use super::scalar::Scalar;
use super::vector::{Vector, VectorKind};

/// The cost of running scalar code for a row, in vectorized operations.
const SCALAR_COST: u64 = 32;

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
    /// IN with a list of texts, which is sorted by length and then by bytes. The flag is true for NOT IN.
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
    Function(Function, Box<VectorExpr>),
    /// An expression that the row executor's code evaluates.
    Scalar(Box<Scalar>),
}

impl VectorExpr {
    /// Calls `f` for each column that the expression reads.
    pub(super) fn columns(&self, f: &mut dyn FnMut(usize, VectorKind)) {
        self.visit(&mut |part| {
            if let VectorExpr::Column(n, kind) = part {
                f(*n, *kind);
            }
        });
    }

    /// Whether the expression runs scalar code, which may take any time for a row.
    pub(super) fn has_scalar(&self) -> bool {
        let mut found = false;
        self.visit(&mut |part| found |= matches!(part, VectorExpr::Scalar(_)));
        found
    }

    /// Estimates the work for one row, in vectorized operations. Loading a column counts as one.
    pub(super) fn cost(&self) -> u64 {
        let mut cost = 0;
        self.visit(&mut |part| {
            cost += match part {
                VectorExpr::Constant(_) | VectorExpr::Text(_) | VectorExpr::Null(_) => 0,
                VectorExpr::Scalar(_) => SCALAR_COST,
                _ => 1,
            }
        });
        cost
    }

    /// Calls `f` for the expression and all its parts.
    fn visit(&self, f: &mut dyn FnMut(&VectorExpr)) {
        f(self);
        match self {
            VectorExpr::Column(..) | VectorExpr::Constant(_) | VectorExpr::Text(_) | VectorExpr::Null(_) => {}
            VectorExpr::Calculate(_, _, pair)
            | VectorExpr::Compare(_, pair)
            | VectorExpr::IsText(_, pair) => {
                pair.0.visit(f);
                pair.1.visit(f);
            }
            VectorExpr::All(parts) | VectorExpr::Any(parts) => parts.iter().for_each(|part| part.visit(f)),
            VectorExpr::Case(whens, otherwise) => {
                for (when, then) in whens {
                    when.visit(f);
                    then.visit(f);
                }
                otherwise.visit(f);
            }
            VectorExpr::Like(_, of, _)
            | VectorExpr::InTexts(_, of, _)
            | VectorExpr::InInts(_, of, _)
            | VectorExpr::Not(of)
            | VectorExpr::IsNull(_, of)
            | VectorExpr::Function(_, of) => of.visit(f),
            VectorExpr::Scalar(scalar) => scalar.inputs.iter().for_each(|input| input.code.visit(f)),
        }
    }
}

/// A compiled expression, with the type and the representation of its results.
pub(super) struct Typed {
    pub(super) code: VectorExpr,
    pub(super) ty: SqlType,
    pub(super) kind: VectorKind,
}
