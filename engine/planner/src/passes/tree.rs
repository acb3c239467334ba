//! Traverses and builds logical trees.

use sextant_expr::Expr;
use sextant_expr::rel::Rel;
use sextant_values::Datum;

/// Replaces each input of a node by `f` of it, from left to right. The inputs of a lock node and of a partitioned table stay.
pub(super) fn map_inputs(mut rel: Rel, f: &mut dyn FnMut(Rel) -> Rel) -> Rel {
    sextant_resources::checkpoint();
    let mut map = |input: &mut Rel| *input = f(std::mem::replace(input, Rel::SingleRow));
    match &mut rel {
        Rel::SingleRow | Rel::Table { .. } | Rel::System(..) | Rel::Values { .. } | Rel::Functions(..) => {}
        Rel::WorkTableScan(_) | Rel::CteScan(..) | Rel::Lock(_) | Rel::Partitions { .. } => {}
        Rel::Filter(input, _)
        | Rel::SecurityBarrier(input, _)
        | Rel::Project(input, _)
        | Rel::ProjectSet(input, _)
        | Rel::Sort(input, _)
        | Rel::RowCopy(input, _)
        | Rel::Limit { input, .. }
        | Rel::LimitWithTies { input, .. }
        | Rel::Aggregate { input, .. }
        | Rel::Window { input, .. }
        | Rel::Distinct(input, _)
        | Rel::DistinctOn(input, _) => map(input),
        Rel::Join { left, right, .. }
        | Rel::Apply { left, right, .. }
        | Rel::SetOp { left, right, .. }
        | Rel::Recursive { base: left, step: right, .. } => {
            map(left);
            map(right);
        }
        Rel::Append(inputs) => inputs.iter_mut().for_each(map),
    }
    rel
}

/// Whether a relation has no part that a pass rewrites.
pub(crate) fn is_leaf(rel: &Rel) -> bool {
    match rel {
        Rel::SingleRow | Rel::Table { .. } | Rel::System(..) | Rel::Values { .. } | Rel::Functions(..) => {
            true
        }
        Rel::WorkTableScan(_) | Rel::Partitions { .. } => true,
        Rel::CteScan(cte, _) => cte.inlined().is_none(),
        _ => false,
    }
}

pub(crate) fn conjuncts(condition: Expr) -> Vec<Expr> {
    let mut all = Vec::new();
    condition.collect_conjuncts(&mut all);
    all
}

/// Returns the rows of `rel` that satisfy all `conditions`.
pub(crate) fn with_filter(rel: Rel, conditions: Vec<Expr>) -> Rel {
    match Expr::from_conjuncts(conditions) {
        Some(condition) => Rel::Filter(Box::new(rel), condition),
        None => rel,
    }
}

/// Appends NULL columns to a relation until it has `width` columns.
pub(super) fn padded(rel: Rel, width: usize) -> Rel {
    let own = rel.width();
    let column = |n| if n < own { Expr::Column(n) } else { Expr::Const(Datum::Null) };
    Rel::Project(Box::new(rel), (0..width).map(column).collect())
}

/// Whether an output column is an input column or NULL.
pub(crate) fn is_column_or_null(expr: &Expr) -> bool {
    matches!(expr, Expr::Column(_) | Expr::Const(Datum::Null))
}

/// Returns `rel` below a node through which no condition is pushed, like `OFFSET 0`. The node has no operator.
pub(super) fn fenced(rel: Rel) -> Rel {
    Rel::Limit { input: Box::new(rel), limit: None, offset: None }
}

pub(crate) fn is_fence(rel: &Rel) -> bool {
    matches!(rel, Rel::Limit { limit: None, offset: None, .. })
}
