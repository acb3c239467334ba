//! Compiles the right side of a nested loop for lookups in batches. It must be a B-tree scan for one value of each leading column,
//! possibly below a selection of its columns. The compiled expressions read nothing but the two rows, so any worker can run them.

use std::sync::Arc;

use sextant_expr::rel::JoinKind;
use sextant_expr::{EvalCx, Expr};
use sextant_planner::{Apply, KeyValues, Plan, Scan};
use sextant_session::SessionContext;
use sextant_tables::txn::Snapshot;
use sextant_values::Datum;

use super::compile::Compiler;
use crate::{ExecCx, SubplanCache};

/// A lookup join as workers run it. In its expressions, outer references are the columns of the left row.
pub(super) struct LookupPlan {
    pub(super) kind: JoinKind,
    pub(super) scan: Arc<Scan>,
    /// The values of the index's leading columns.
    pub(super) keys: Vec<Expr>,
    /// The conditions that the key does not enforce, over the columns of the scan.
    pub(super) filter: Option<Expr>,
    /// The columns of the scan that follow those of the left row in the output, with `None` for NULL. None occurs twice.
    pub(super) outputs: Vec<Option<usize>>,
    pub(super) snapshot: Snapshot,
    session: SessionContext,
    /// The cache of hashed IN lists.
    cache: SubplanCache,
}

impl LookupPlan {
    /// Returns `None` if `right` must run once for each left row.
    pub(super) fn new(right: &Plan, apply: &Apply, cx: &ExecCx<'_>) -> Option<LookupPlan> {
        let (scan, mut outputs) = scan_and_columns(right)?;
        let access = scan.batched_key_access()?;
        let is_populated = scan.table.materialized.as_ref().is_none_or(|view| view.populated);
        if !is_populated || apply.kind == JoinKind::Full || outputs.len() != apply.right_width {
            return None;
        }
        if apply.kind.outputs_left_only() {
            outputs.clear();
        }
        if (1..outputs.len()).any(|n| outputs[n].is_some() && outputs[..n].contains(&outputs[n])) {
            return None;
        }
        let eval = cx.eval_context();
        let compiler = Compiler { columns: &[], eval: &eval, is_exhaustive: true };
        // A row without a match must still raise the error of an outer reference that fails.
        let outer_refs = apply.outer_refs.iter().map(|expr| match expr {
            Expr::Column(n) => Some(Expr::Outer(*n)),
            other => compiler.fixed(other).map(Expr::Const),
        });
        let outer_refs = outer_refs.collect::<Option<Vec<Expr>>>()?;
        let keys = access.equality_prefix.iter().map(|values| match values {
            KeyValues::Values(one) => detached(one.first()?, &outer_refs, &compiler),
            _ => None,
        });
        let filter = match &scan.remaining_filter {
            Some(filter) => Some(detached(filter, &outer_refs, &compiler)?),
            None => None,
        };
        Some(LookupPlan {
            kind: apply.kind,
            scan: scan.clone(),
            keys: keys.collect::<Option<_>>()?,
            filter,
            outputs,
            snapshot: cx.snapshot.clone(),
            session: cx.ctx.clone(),
            cache: SubplanCache::default(),
        })
    }

    /// Returns the context in which the expressions are evaluated for a left row.
    pub(super) fn eval_context<'a>(&'a self, left: &'a [Datum]) -> EvalCx<'a> {
        EvalCx { outer_values: left, subplan_cache: Some(&self.cache), ..EvalCx::detached(&self.session) }
    }
}

/// Returns the scan whose columns a plan passes on, and for each output the number of its column.
fn scan_and_columns(plan: &Plan) -> Option<(&Arc<Scan>, Vec<Option<usize>>)> {
    match plan {
        Plan::Scan(scan) => Some((scan, (0..scan.width()).map(Some).collect())),
        Plan::Project(input, exprs) => {
            let (scan, below) = scan_and_columns(input)?;
            let columns = exprs.iter().map(|expr| match expr {
                Expr::Column(n) => below.get(*n).copied(),
                Expr::Const(Datum::Null) => Some(None),
                _ => None,
            });
            Some((scan, columns.collect::<Option<_>>()?))
        }
        _ => None,
    }
}

/// Rewrites an expression of the right side so that it needs nothing of the running statement.
fn detached(expr: &Expr, outer_refs: &[Expr], compiler: &Compiler<'_>) -> Option<Expr> {
    if expr.is_volatile() || expr.is_costly() {
        return None;
    }
    let mut expr = expr.clone();
    expr.substitute_outer_refs(outer_refs);
    fold_constants(&mut expr, compiler)?;
    let mut closed = expr.clone();
    close_outer_refs(&mut closed);
    (!closed.uses_session_state() && !compiler.needs_statement(&closed)).then_some(expr)
}

/// Replaces the parts that read neither row by their values.
fn fold_constants(expr: &mut Expr, compiler: &Compiler<'_>) -> Option<()> {
    if expr.is_runtime_constant() && !expr.any_subexpr(&mut |part| matches!(part, Expr::Outer(_))) {
        *expr = Expr::Const(compiler.fixed(expr)?);
        return Some(());
    }
    let mut result = Some(());
    expr.for_each_child_mut(&mut |child| result = result.and_then(|()| fold_constants(child, compiler)));
    result
}

/// Turns outer references into columns, which a worker has just as well.
fn close_outer_refs(expr: &mut Expr) {
    match expr {
        Expr::Outer(n) => *expr = Expr::Column(*n),
        _ => expr.for_each_child_mut(&mut close_outer_refs),
    }
}
