//! Turns an upper bound on `row_number()` or `rank()` into a LIMIT on the window's input, so that an index scan can stop early. The
//! condition itself stays above the window.

use sextant_expr::aggregates::WindowFunction;
use sextant_expr::rel::{Rel, WindowCall, WindowGroup};
use sextant_expr::{Expr, SortKey, immutable};
use sextant_values::{Comparison, Datum};

use super::tree::{conjuncts, is_fence, map_inputs};
use super::{PassContext, postpone};

pub(super) fn apply(rel: Rel, _: &PassContext<'_>) -> Rel {
    limit_windows(rel)
}

fn limit_windows(mut rel: Rel) -> Rel {
    if let Rel::Filter(window, condition) = &mut rel
        && let Rel::Window { input, windowing } = &mut **window
    {
        let rows = std::mem::replace(&mut **input, Rel::SingleRow);
        **input = limit_window_input(rows, windowing, &conjuncts(condition.clone()));
    }
    map_inputs(rel, &mut limit_windows)
}

/// Returns the input of a window whose output must satisfy `filters`.
fn limit_window_input(input: Rel, windowing: &WindowGroup, filters: &[Expr]) -> Rel {
    let function = |(call, _): &(WindowCall, usize)| match call {
        WindowCall::Function(
            function @ (WindowFunction::RowNumber | WindowFunction::Rank | WindowFunction::DenseRank),
            _,
        ) => Some(*function),
        _ => None,
    };
    // Every other window function may depend on later rows.
    let functions: Option<Vec<_>> = windowing.calls.iter().map(function).collect();
    let is_possible = windowing.partition_by.is_empty() && !is_fence(&input);
    let Some(functions) = functions.filter(|_| is_possible && !input.is_volatile() && !input.locks_rows())
    else {
        return input;
    };
    let width = input.width();
    let bound = |wanted: WindowFunction| {
        let bounds = filters.iter().filter_map(upper_bound);
        let own = bounds
            .filter(|(column, _)| column.checked_sub(width).and_then(|n| functions.get(n)) == Some(&wanted));
        let least = own.map(|(_, bound)| bound.max(0)).min().filter(|bound| !is_limited_to(&input, *bound));
        least.map(|bound| Expr::Const(Datum::Int8(bound)))
    };
    match (bound(WindowFunction::RowNumber), bound(WindowFunction::Rank)) {
        (Some(limit), _) => {
            postpone::apply(Rel::Limit { input: Box::new(input), limit: Some(limit), offset: None })
        }
        (None, Some(limit)) if !windowing.order_by.is_empty() => {
            let key = |(n, key): &(usize, SortKey)| SortKey {
                expr: Expr::Column(*n),
                ty: key.ty,
                order: key.order,
            };
            let keys = windowing.order_by.iter().map(key).collect();
            postpone::apply(Rel::LimitWithTies { input: Box::new(input), keys, limit, offset: None })
        }
        _ => input,
    }
}

/// Whether `rel` has a limit of at most `bound` rows, as it does after an earlier run of this pass.
fn is_limited_to(rel: &Rel, bound: i64) -> bool {
    match rel {
        Rel::Limit { limit: Some(Expr::Const(Datum::Int8(count))), .. }
        | Rel::LimitWithTies { limit: Expr::Const(Datum::Int8(count)), .. } => *count <= bound,
        _ => false,
    }
}

/// Returns the column and an integer that a condition does not allow it to exceed.
fn upper_bound(filter: &Expr) -> Option<(usize, i64)> {
    let Expr::Compare(op, _, pair) = filter else { return None };
    let (column, op, value) = match &**pair {
        (Expr::Column(n), value) => (*n, *op, value),
        (value, Expr::Column(n)) => (*n, op.commutator(), value),
        _ => return None,
    };
    let is_upper = matches!(op, Comparison::Lt | Comparison::Le | Comparison::Eq);
    Some((column, immutable::constant(value).filter(|_| is_upper)?.as_i64()?))
}
