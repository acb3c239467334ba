//! Finds what the rows of a plan depend on, which decides whether state that was built from them is still valid in a later run.

use sextant_expr::rel::{AggregateCall, Frame, WindowCall, WindowGroup};
use sextant_expr::{Expr, FunctionScanItem};
use sextant_planner::{AccessPath, Plan};

/// What may make two runs of a plan within one statement return different rows. Each level includes the earlier ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Dependence {
    Nothing,
    OuterValues,
    WorkingTable,
    /// The plan is volatile, reads the session's state, or has a node that is not analyzed.
    Anything,
}

impl Dependence {
    pub(crate) fn of(plan: &Plan) -> Dependence {
        use Dependence as D;
        match plan {
            Plan::One => D::Nothing,
            Plan::Scan(scan) => {
                let is_ordered = matches!(&scan.access, AccessPath::Method(access) if access.order.is_some());
                if is_ordered || scan.locking.is_some() { D::Anything } else { of_exprs(&scan.filter) }
            }
            Plan::Values(rows, _) => of_exprs(rows.iter().flatten()),
            Plan::Functions(items, _) => of_functions(items),
            Plan::ProjectSet(input, items) => D::of(input).max(of_functions(items)),
            Plan::Filter(input, condition) => D::of(input).max(of_expr(condition)),
            Plan::Project(input, exprs) => D::of(input).max(of_exprs(exprs.iter())),
            Plan::Join(left, right, join) => {
                let keys = join.hash_keys.iter().flat_map(|(left, right, _)| [left, right]);
                D::of(left).max(D::of(right)).max(of_exprs(keys.chain(&join.filter)))
            }
            Plan::Apply(left, right, apply) => {
                // The right side's outer values are the apply's own.
                let right = Some(D::of(right)).filter(|right| *right != D::OuterValues);
                D::of(left).max(of_exprs(&apply.outer_refs)).max(right.unwrap_or(D::Nothing))
            }
            Plan::CteScan(cte, _) if cte.changes_rows || cte.rel.is_volatile() => D::Anything,
            Plan::CteScan(cte, args) if cte.outer_working_tables.is_empty() => of_exprs(args.iter()),
            Plan::CteScan(_, args) => D::WorkingTable.max(of_exprs(args.iter())),
            Plan::WorkTableScan(_) => D::WorkingTable,
            Plan::Aggregate(input, of) => {
                let keys = of_exprs(of.group_keys.iter().map(|(key, _)| key));
                of.calls.iter().map(of_call).fold(D::of(input).max(keys), Ord::max)
            }
            Plan::Window(input, group) => D::of(input).max(of_window(group)),
            Plan::Sort(input, keys) => D::of(input).max(of_exprs(keys.iter().map(|key| &key.expr))),
            Plan::Limit(input, limit, offset) => {
                D::of(input).max(of_exprs(limit.as_deref().into_iter().chain(offset.as_deref())))
            }
            Plan::DistinctOn(input, keys) => D::of(input).max(of_exprs(keys.iter().map(|(key, _)| key))),
            Plan::Distinct(input, _) | Plan::Incremental(input, _) => D::of(input),
            Plan::SetOp(left, right, ..) => D::of(left).max(D::of(right)),
            Plan::Append(inputs, None) => inputs.iter().map(D::of).fold(D::Nothing, Ord::max),
            _ => D::Anything,
        }
    }

    /// Adds the dependence of expressions that are evaluated over the rows.
    pub(crate) fn and<'e>(self, exprs: impl IntoIterator<Item = &'e Expr>) -> Dependence {
        self.max(of_exprs(exprs))
    }
}

fn of_expr(expr: &Expr) -> Dependence {
    if expr.is_volatile() || expr.uses_session_state() {
        return Dependence::Anything;
    }
    let mut found = Dependence::Nothing;
    expr.any_subexpr(&mut |part| {
        found = found.max(match part {
            Expr::Outer(_) => Dependence::OuterValues,
            Expr::SubPlan(plan) if !plan.query.outer_working_tables.is_empty() => Dependence::WorkingTable,
            _ => Dependence::Nothing,
        });
        false
    });
    found
}

fn of_exprs<'e>(exprs: impl IntoIterator<Item = &'e Expr>) -> Dependence {
    exprs.into_iter().map(of_expr).fold(Dependence::Nothing, Ord::max)
}

fn of_functions(items: &[FunctionScanItem]) -> Dependence {
    match items.iter().any(|item| item.source.is_volatile()) {
        true => Dependence::Anything,
        false => of_exprs(items.iter().flat_map(|item| item.source.exprs())),
    }
}

fn of_call(call: &AggregateCall) -> Dependence {
    match call.user_defined {
        Some(_) => Dependence::Anything,
        None => of_exprs(call.exprs().chain(&call.direct_args)),
    }
}

fn of_window(group: &WindowGroup) -> Dependence {
    let calls = group.calls.iter().map(|(call, _)| match call {
        WindowCall::Aggregate(call) => of_call(call),
        WindowCall::Function(_, args) => of_exprs(args),
    });
    calls.fold(of_exprs(group.frames.iter().flat_map(Frame::offsets)), Ord::max)
}
