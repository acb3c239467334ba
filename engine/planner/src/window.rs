//! Plans window functions.

use std::sync::Arc;

use sextant_expr::aggregates::WindowFunction;
use sextant_expr::rel::{FrameEdge, Rel, WindowCall, WindowGroup};
use sextant_expr::{Expr, SortKey};
use sextant_values::Datum;

use super::operators::{precompute_in_projection, project};
use super::ordering::{keys_below, shared_prefix};
use super::{Plan, PlannerContext, Request};

/// Computes the costly arguments once for each row that passes their FILTER, because a row can be in many
/// frames. As in PostgreSQL, volatile ones are computed at each use.
pub(super) fn precompute_arguments(mut input: Rel, windowing: &mut WindowGroup) -> Rel {
    for (call, _) in windowing.calls.iter_mut().filter(|(call, _)| !call.is_volatile()) {
        let WindowCall::Aggregate(call) = call else { continue };
        input = precompute_in_projection(input, call.filter.iter_mut());
        let Some(filter) = call.filter.clone() else { continue };
        for arg in call.args.iter_mut().filter(|arg| arg.is_costly()) {
            *arg = Expr::Case(vec![(filter.clone(), arg.clone())], Box::new(Expr::Const(Datum::Null)));
        }
    }
    let calls = windowing.calls.iter_mut().filter(|(call, _)| !call.is_volatile());
    precompute_in_projection(input, calls.flat_map(|(call, _)| call.exprs_mut()))
}

pub(super) fn build(cx: &PlannerContext, input: Rel, mut windowing: WindowGroup, request: &Request) -> Plan {
    let width = input.width();
    let input = precompute_arguments(input, &mut windowing);
    if input.width() > width {
        // The precomputed columns follow the input's, so project them away to put the window results in their expected positions.
        let columns = (0..width).chain((0..windowing.calls.len()).map(|n| input.width() + n));
        let columns = columns.map(Expr::Column).collect();
        return project(cx, Rel::Window { input: Box::new(input), windowing }, columns, request);
    }
    let mut inner = Request::new(Vec::new(), &request.needed_flags(width));
    if is_streaming(&windowing) {
        (inner.order, inner.row_goal) = (request.order.of_first_columns(width), request.row_goal);
    } else if !request.order.is_required {
        inner.order = request.order.of_first_columns(width);
    }
    let keys =
        windowing.partition_by.iter().map(|(n, _)| *n).chain(windowing.order_by.iter().map(|(n, _)| *n));
    keys.for_each(|n| inner.mark(width, &Expr::Column(n)));
    windowing.calls.iter().flat_map(|(call, _)| call.exprs()).for_each(|expr| inner.mark(width, expr));
    Plan::Window(Box::new(super::build(cx, input, inner)), Arc::new(windowing))
}

/// Makes the windows and sorts at the top of `plan` carry only the columns that they or the expressions `above` read.
pub(super) fn drop_unread_columns(plan: &mut Plan, above: &mut [Expr]) {
    let (mut read, mut has_window, mut source) = (Vec::new(), false, &*plan);
    while let Plan::Filter(input, _) | Plan::Sort(input, _) | Plan::Window(input, _) = source {
        has_window |= matches!(source, Plan::Window(..));
        source = input;
    }
    let width = match source {
        _ if !has_window => return,
        Plan::Scan(scan) => scan.width(),
        Plan::Project(_, exprs) => exprs.len(),
        Plan::Join(_, _, join) if !join.kind.outputs_left_only() => join.left_width + join.right_width,
        _ => return,
    };
    above.iter().for_each(|expr| expr.collect_columns(&mut read));
    visit_expressions(plan, &mut |expr| expr.collect_columns(&mut read));
    read.retain(|n| *n < width);
    read.sort_unstable();
    read.dedup();
    // A projection costs about as much as carrying one more column.
    if read.len() + 1 >= width {
        return;
    }
    let place =
        |n: usize| if n < width { read.partition_point(|kept| *kept < n) } else { n - width + read.len() };
    above.iter_mut().for_each(|expr| expr.shift_columns(&place));
    let source = visit_expressions(plan, &mut |expr| expr.shift_columns(&place));
    *source = match std::mem::replace(source, Plan::One) {
        Plan::Project(input, exprs)
            if (0..width)
                .all(|n| matches!(exprs[n], Expr::Column(_) | Expr::Const(_)) || read.contains(&n)) =>
        {
            Plan::Project(input, Arc::new(read.iter().map(|n| exprs[*n].clone()).collect()))
        }
        other => Plan::Project(Box::new(other), Arc::new(read.iter().map(|n| Expr::Column(*n)).collect())),
    };
}

/// Visits all that the filters, sorts and windows at the top of `plan` read from their input, and returns the plan below them.
fn visit_expressions<'p>(plan: &'p mut Plan, visit: &mut dyn FnMut(&mut Expr)) -> &'p mut Plan {
    match plan {
        Plan::Filter(input, condition) => {
            visit(Arc::make_mut(condition));
            visit_expressions(input, visit)
        }
        Plan::Sort(input, keys) => {
            Arc::make_mut(keys).iter_mut().for_each(|key| visit(&mut key.expr));
            visit_expressions(input, visit)
        }
        Plan::Window(input, group) => {
            let WindowGroup { partition_by, order_by, calls, .. } = Arc::make_mut(group);
            let partition = partition_by.iter_mut().map(|(n, _)| n);
            for n in partition.chain(order_by.iter_mut().map(|(n, _)| n)) {
                let mut column = Expr::Column(*n);
                visit(&mut column);
                if let Expr::Column(moved) = column {
                    *n = moved;
                }
            }
            order_by.iter_mut().for_each(|(n, key)| key.expr = Expr::Column(*n));
            calls.iter_mut().flat_map(|(call, _)| call.exprs_mut()).for_each(&mut *visit);
            visit_expressions(input, visit)
        }
        other => other,
    }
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
