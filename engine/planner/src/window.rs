//! Plans window functions and decides which conditions can be pushed below them.

use std::sync::Arc;

use sextant_expr::aggregates::WindowFunction;
use sextant_expr::rel::{FrameEdge, Rel, WindowCall, WindowGroup};
use sextant_expr::{Expr, SortKey};
use sextant_values::Datum;

use super::ordering::{keys_below, shared_prefix};
use super::pushdown::keeps_groups_whole;
use super::{Plan, Request, filtered};

/// Computes the costly arguments once for each row that passes their FILTER, because a row can be in many
/// frames. As in PostgreSQL, volatile ones are computed at each use.
pub(super) fn precompute_arguments(mut input: Rel, windowing: &mut WindowGroup) -> Rel {
    for (call, _) in windowing.calls.iter_mut().filter(|(call, _)| !call.is_volatile()) {
        let WindowCall::Aggregate(call) = call else { continue };
        input = super::precompute_in_projection(input, call.filter.iter_mut());
        let Some(filter) = call.filter.clone() else { continue };
        for arg in call.args.iter_mut().filter(|arg| arg.is_costly()) {
            *arg = Expr::Case(vec![(filter.clone(), arg.clone())], Box::new(Expr::Const(Datum::Null)));
        }
    }
    let calls = windowing.calls.iter_mut().filter(|(call, _)| !call.is_volatile());
    super::precompute_in_projection(input, calls.flat_map(|(call, _)| call.exprs_mut()))
}

pub(super) fn build(input: Rel, mut windowing: WindowGroup, request: Request) -> Plan {
    let width = input.width();
    if is_unused(&windowing, width, &request) {
        let nulls = std::iter::repeat_n(Expr::Const(Datum::Null), windowing.calls.len());
        return super::project(input, (0..width).map(Expr::Column).chain(nulls).collect(), request);
    }
    let input = precompute_arguments(input, &mut windowing);
    if input.width() > width {
        // The precomputed columns follow the input's, so project them away to put the window results in their expected positions.
        let columns = (0..width).chain((0..windowing.calls.len()).map(|n| input.width() + n));
        let columns = columns.map(Expr::Column).collect();
        return super::project(Rel::Window { input: Box::new(input), windowing }, columns, request);
    }
    // A condition on the partition keys removes whole partitions and can be pushed down. Any other would change the windows.
    let key_type =
        |n: usize| windowing.partition_by.iter().find(|(column, _)| *column == n).map(|(_, ty)| *ty);
    let is_of_partitions = |filter: &Expr| keeps_groups_whole(filter, &key_type);
    let needed = request.needed_flags(width);
    let (below, above): (Vec<Expr>, Vec<Expr>) = request.filters.into_iter().partition(is_of_partitions);
    let mut inner = Request::new(below, &needed);
    if is_streaming(&windowing) {
        inner.order = request.order.of_first_columns(width);
        inner.row_goal = request.row_goal.filter(|_| above.is_empty());
    } else if !request.order.is_required {
        inner.order = request.order.of_first_columns(width);
    }
    let keys =
        windowing.partition_by.iter().map(|(n, _)| *n).chain(windowing.order_by.iter().map(|(n, _)| *n));
    keys.for_each(|n| inner.mark(width, &Expr::Column(n)));
    windowing.calls.iter().flat_map(|(call, _)| call.exprs()).for_each(|expr| inner.mark(width, expr));
    for filter in &above {
        let mut columns = Vec::new();
        filter.collect_columns(&mut columns);
        columns.into_iter().filter(|n| *n < width).for_each(|n| inner.mark(width, &Expr::Column(n)));
    }
    filtered(Plan::Window(Box::new(super::build(input, inner)), Arc::new(windowing)), above)
}

/// Whether the first rows can be returned before the end of their partition has been read.
fn is_streaming(windowing: &WindowGroup) -> bool {
    windowing.calls.iter().all(|(call, frame)| {
        let frame = &windowing.frames[*frame];
        match call {
            _ if call.uses_frame() => {
                // Without ORDER BY, all rows are peers.
                frame.end != FrameEdge::Unbounded && (!windowing.order_by.is_empty() || frame.counts_rows())
            }
            WindowCall::Function(function, _) => !matches!(
                function,
                WindowFunction::PercentRank | WindowFunction::CumeDist | WindowFunction::Ntile
            ),
            WindowCall::Aggregate(_) => false,
        }
    })
}

/// Whether `rel` is a window whose rows are sorted by `keys`, because its input is or because they are a rank.
pub(super) fn provides_order(rel: &Rel, keys: &[SortKey]) -> bool {
    match rel {
        Rel::Project(input, exprs) => {
            keys_below(keys, exprs).is_some_and(|keys| provides_order(input, &keys))
        }
        Rel::Filter(input, _) => provides_order(input, keys),
        Rel::Window { input, windowing } => match keys {
            [SortKey { expr: Expr::Column(n), order, .. }] if *n >= input.width() => {
                let is_rank = matches!(
                    windowing.calls[n - input.width()].0,
                    WindowCall::Function(
                        WindowFunction::RowNumber | WindowFunction::Rank | WindowFunction::DenseRank,
                        _
                    )
                );
                is_rank && !order.descending && windowing.partition_by.is_empty()
            }
            _ => match &**input {
                Rel::Sort(rows, sorted) => shared_prefix(rows, sorted, keys) == keys.len(),
                _ => false,
            },
        },
        _ => false,
    }
}

/// Whether nothing reads the results of the window functions, whose columns follow the first `width`. They are then not computed, so that
/// they cannot fail the query.
fn is_unused(windowing: &WindowGroup, width: usize, request: &Request) -> bool {
    let mut filtered_by = Vec::new();
    request.filters.iter().for_each(|filter| filter.collect_columns(&mut filtered_by));
    (width..width + windowing.calls.len()).all(|n| !request.needs(n) && !filtered_by.contains(&n))
        && !windowing.calls.iter().flat_map(|(call, _)| call.exprs()).any(Expr::is_volatile)
}
