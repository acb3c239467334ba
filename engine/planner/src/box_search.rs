//! The conditions on boxes that follow from spatial predicates, and their selectivity.

use sextant_catalog::{AccessMethod, OperatorClass};
use sextant_expr::{Call, Expr, extension_call, immutable};
use sextant_values::extensions::{ClassSupport, search_for};
use sextant_values::gist::{BoundsRef, Operation};
use sextant_values::{Comparison, Datum, SqlType};

use super::selectivity::Columns;

/// The selectivity of a search whose operand or statistics are unknown.
const UNKNOWN: f64 = 0.001;

/// A condition `indexed operator operand`, whose operand does not depend on the row.
pub(super) struct BoxSearch<'a> {
    pub(super) indexed: &'a Expr,
    pub(super) operator: &'static str,
    pub(super) operand: Expr,
}

/// Returns the symmetric operator that must hold for a call to be true, and the function that widens its operand first.
fn implied_operator(call: &Call) -> Option<(&'static str, Option<&'static str>)> {
    let is_shape = |ty: &SqlType| [SqlType::GEOMETRY.oid, SqlType::GEOGRAPHY.oid].contains(&ty.oid);
    match call.function.name {
        _ if !call.arg_types.first().is_some_and(is_shape) => None,
        // A box overlaps those that it contains.
        "~" | "@" => Some(("&&", None)),
        symmetric @ ("&&" | "&&&" | "~=") => Some((symmetric, None)),
        name => search_for(name).map(|search| (search.operator, search.widening)),
    }
}

/// Returns the call that must be true in `f(x) = true` or `f(x) IS TRUE`, as ORMs write predicates.
pub(super) fn asserted_call(filter: &Expr) -> Option<&Expr> {
    let asserted = match filter {
        Expr::IsBool(true, false, asserted) => asserted,
        Expr::Compare(Comparison::Eq, _, pair) if pair.1 == Expr::Const(Datum::Bool(true)) => &pair.0,
        _ => return None,
    };
    matches!(asserted, Expr::Call(_)).then_some(asserted)
}

impl BoxSearch<'_> {
    /// Returns the search that a call implies, such as `&&` for `ST_Intersects`.
    pub(super) fn of(call: &Call) -> Option<BoxSearch<'_>> {
        let (operator, widening) = implied_operator(call)?;
        let (indexed, operand) = match &call.args[..] {
            [left, right, ..] if right.is_runtime_constant() && !left.is_runtime_constant() => {
                (left, right.clone())
            }
            [left, right, ..] if left.is_runtime_constant() && !right.is_runtime_constant() => {
                (right, left.clone())
            }
            _ => return None,
        };
        let Some(widening) = widening else { return Some(BoxSearch { indexed, operator, operand }) };
        let distance = call.args.get(2).filter(|distance| distance.is_runtime_constant())?;
        let operand = extension_call(
            widening,
            vec![operand, distance.clone()],
            vec![call.arg_types[0], call.arg_types[2]],
        )?;
        Some(BoxSearch { indexed, operator, operand })
    }

    /// Returns the share of the sampled boxes that an index would find.
    fn sampled_selectivity(&self, columns: Columns<'_, '_>) -> Option<f64> {
        let Expr::Column(n) = self.indexed else { return None };
        let column = columns(*n).filter(|column| !column.table.has_hidden_rows())?;
        let known =
            column.table.column_statistics(column.column).filter(|known| !known.histogram.is_empty())?;
        let ClassSupport::Gist(class) = OperatorClass::default_for(AccessMethod::Gist, known.ty)?.support
        else {
            return None;
        };
        let operand = immutable::constant(&self.operand).filter(|operand| !operand.is_null())?;
        let test = (class.test)(&Operation {
            operator: self.operator,
            operand: &operand,
            ty: known.ty,
            threshold: 0.0,
        });
        let mut encoded = Vec::new();
        let passes = |outline: &&Datum| {
            encoded.clear();
            (class.bounds)(outline, known.ty).encode(&mut encoded);
            test.passes(BoundsRef::split_first(&encoded).0)
        };
        let share = known.histogram.iter().filter(passes).count() as f64 / known.histogram.len() as f64;
        Some((1.0 - known.nulls) * share.max(UNKNOWN))
    }
}

/// Estimates a spatial predicate. Returns `None` for any other condition.
pub(super) fn selectivity(filter: &Expr, columns: Columns<'_, '_>) -> Option<f64> {
    let Expr::Call(call) = filter else { return None };
    implied_operator(call)?;
    Some(BoxSearch::of(call).and_then(|search| search.sampled_selectivity(columns)).unwrap_or(UNKNOWN))
}
