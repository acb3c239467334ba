//! Plans a join without an equality as a nested loop, if an index method finds the matches of each row, as in
//! `visit JOIN network ON network.addresses @> visit.address`.

use sextant_catalog::TableInfo;
use sextant_expr::Expr;
use sextant_expr::rel::{JoinKind, Rel};
use sextant_session::session::planner_switches::Method;
use sextant_values::Comparison;

use super::apply::parameterize_condition;
use super::box_search::asserted_call;
use super::join::{Side, side};
use super::lookup::below_projection;
use super::physical::build_replacement;
use super::remapped::RemappedPlan;
use super::selectivity::{TableColumn, combined_selectivity};
use super::{Request, estimate, index_method, order, partitions, security};
use crate::PlannerContext;

/// Whether an index of the table `inner` answers one of the join's conditions, in which the columns of `inner` come last.
fn has_index(inner: &Rel, conditions: &[Expr], outer_width: usize) -> bool {
    let mut conditions = conditions.to_vec();
    conditions
        .iter_mut()
        .for_each(|condition| parameterize_condition(condition, outer_width, &mut Vec::new()));
    is_searched(inner, conditions)
}

/// Whether an index of the table, or of one of its partitions, answers one of the conditions.
fn is_searched(rel: &Rel, mut conditions: Vec<Expr>) -> bool {
    security::retain_for_access(rel, &mut conditions);
    let any = |inputs: &[Rel]| inputs.iter().any(|input| is_searched(input, conditions.clone()));
    match rel {
        Rel::Partitions { of, inputs, .. } if partitions::is_template(inputs) => {
            any(&partitions::sample_scans(of, inputs))
        }
        Rel::Partitions { inputs, .. } | Rel::Append(inputs) => any(inputs),
        Rel::Project(input, exprs) => is_searched(input, below_projection(&conditions, exprs)),
        _ => {
            let access = order::table_of(rel).and_then(|table| index_method::choose(table, &conditions));
            access.is_some_and(|access| !access.has_only_comparisons())
        }
    }
}

/// Estimates the rows of a table that pass `filters`, in which its columns start at `offset`.
fn filtered_rows(rel: &Rel, filters: &[Expr], offset: usize) -> Option<f64> {
    let table = match rel {
        Rel::Partitions { of, .. } => &of.parent_table,
        _ => order::table_of(rel)?,
    };
    let columns = |n: usize| {
        Some(TableColumn { table, column: n.checked_sub(offset).filter(|n| *n < table.columns.len())? })
    };
    Some(estimate::rows_of(table) * combined_selectivity(filters, &columns))
}

/// Returns the plan, or `None` if no such index exists or the join can be hashed.
pub(super) fn build(
    cx: &PlannerContext,
    kind: JoinKind,
    (left, right): (&Rel, &Rel),
    on: Option<&Expr>,
    request: &Request,
) -> Option<RemappedPlan> {
    let is_indexed =
        |table: &TableInfo| table.indexes.iter().any(|index| index.method.entry_kind().has_method());
    let has_method = |rel: &Rel| match rel {
        Rel::Partitions { of, .. } => {
            is_indexed(&of.parent_table) || of.children.last().is_some_and(|child| is_indexed(&child.table))
        }
        _ => order::table_of(rel).is_some_and(|table| is_indexed(table)),
    };
    if kind == JoinKind::Full || !(has_method(left) || has_method(right)) || !cx.allows(Method::BitmapScan) {
        return None;
    }
    let (left_width, right_width) = (left.width(), right.width());
    let mut conditions = if kind == JoinKind::Inner { request.filters.clone() } else { Vec::new() };
    on.into_iter().for_each(|on| on.clone().collect_conjuncts(&mut conditions));
    let rows = |rel, own, offset| {
        let filters = conditions.iter().filter(|condition| side(condition, left_width) == own);
        filtered_rows(rel, &filters.cloned().collect::<Vec<_>>(), offset)
    };
    let is_right_smaller = rows(right, Side::Right, left_width)
        .zip(rows(left, Side::Left, 0))
        .is_some_and(|(right, left)| right < left);
    conditions.retain(|condition| side(condition, left_width) == Side::Both);
    if conditions.iter().any(|condition| {
        matches!(condition, Expr::Compare(Comparison::Eq, ..)) && asserted_call(condition).is_none()
    }) {
        return None;
    }
    let nested_loop = |outer: &Rel, inner: &Rel, columns: Vec<Expr>, on| {
        let (left, right) = (Box::new(outer.clone()), Box::new(inner.clone()));
        build_replacement(
            cx,
            Rel::Apply { kind, left, args: right.outer_arguments(), right, on },
            columns,
            request.clone(),
        )
    };
    let exchanged: Vec<Expr> =
        (right_width..right_width + left_width).chain(0..right_width).map(Expr::Column).collect();
    let can_search_right = has_index(right, &conditions, left_width);
    conditions.iter_mut().for_each(|condition| condition.substitute_columns(&exchanged));
    // If both tables have an index, fewer searches in the larger one cost less.
    if kind == JoinKind::Inner
        && (is_right_smaller || !can_search_right)
        && has_index(left, &conditions, right_width)
    {
        let mut on = on.cloned();
        on.iter_mut().for_each(|on| on.substitute_columns(&exchanged));
        return Some(nested_loop(right, left, exchanged, on));
    }
    let width = if kind.outputs_left_only() { left_width } else { left_width + right_width };
    can_search_right.then(|| nested_loop(left, right, (0..width).map(Expr::Column).collect(), on.cloned()))
}
