//! Carries `column = value` into and out of subqueries, so that partitions on the other side are pruned before they are locked.

use std::sync::Arc;

use sextant_expr::rel::{CorrelatedSubquery, JoinKind, Rel, SubPlan, Subquery, SubqueryKind};
use sextant_expr::{Expr, immutable};
use sextant_values::{Comparison, SqlType};

use super::{PartitionRecorder, is_known_before_snapshot};
use crate::fallibility::may_fail;
use crate::join::equated_columns;
use crate::pushdown::{constant_column, implied, implied_by_constant};

pub(crate) fn has_partitioned_table(rel: &Rel) -> bool {
    sextant_resources::checkpoint();
    let mut is_found = match rel {
        Rel::Partitions { of, .. } => return !of.is_inheritance,
        Rel::CteScan(cte, _) => cte.inlined().is_some_and(has_partitioned_table),
        _ => false,
    };
    rel.each_input(&mut |input| is_found = is_found || has_partitioned_table(input));
    is_found
}

/// Whether the value of an implied equality can prune locks. It then means the same at every query level.
fn has_known_value(equality: &Expr) -> bool {
    matches!(equality, Expr::Compare(_, _, sides) if is_known_before_snapshot(&sides.1))
}

/// Like [`implied`], for any conjunct of `condition`.
pub(crate) fn implied_by_conjunct(condition: &Expr, key: (usize, usize), ty: SqlType) -> Option<Expr> {
    sextant_resources::checkpoint();
    match condition {
        Expr::And(parts) => parts.iter().find_map(|part| implied_by_conjunct(part, key, ty)),
        _ => implied(condition, key, ty).filter(has_known_value),
    }
}

/// If column `from` has one value in all rows of `rel` and equals column `to` as type `ty`, returns the implied condition on `to`.
pub(crate) fn implied_by_rows(rel: &Rel, (from, to): (usize, usize), ty: SqlType) -> Option<Expr> {
    let below = |input: &Rel, column: usize| implied_by_rows(input, (column, to), ty);
    match rel {
        Rel::Filter(input, condition) => {
            implied_by_conjunct(condition, (from, to), ty).or_else(|| below(input, from))
        }
        Rel::Project(input, exprs) if let Expr::Column(n) = &exprs[from] => below(input, *n),
        Rel::Sort(input, _) | Rel::Distinct(input, _) => below(input, from),
        Rel::CteScan(cte, _) => below(cte.inlined()?, from),
        Rel::Join { kind, left, right, on } => {
            let is_inner = *kind == JoinKind::Inner;
            let own = on.as_ref().filter(|_| is_inner).and_then(|on| implied_by_conjunct(on, (from, to), ty));
            own.or_else(|| match from.checked_sub(left.width()) {
                None if *kind != JoinKind::Full => below(left, from),
                Some(n) if is_inner => below(right, n),
                _ => None,
            })
        }
        _ => implied_by_constant(rel, (from, to), ty).filter(has_known_value),
    }
}

/// Like [`implied_by_rows`] for the rows that pass `filters`, and also along a chain of joins. Column `from` may be NULL instead,
/// and then equals nothing.
pub(crate) fn implied_by_join_input(
    rel: &Rel,
    filters: &[Expr],
    (from, to): (usize, usize),
    ty: SqlType,
) -> Option<Expr> {
    std::iter::successors(Some(from), |column| joined_to(rel, *column, ty)).find_map(|column| {
        let by_filter = filters.iter().find_map(|filter| implied_by_conjunct(filter, (column, to), ty));
        by_filter.or_else(|| implied_by_rows(rel, (column, to), ty))
    })
}

/// Returns a column of an earlier join input that `column` equals, unless it is NULL.
fn joined_to(rel: &Rel, column: usize, ty: SqlType) -> Option<usize> {
    sextant_resources::checkpoint();
    match rel {
        Rel::Filter(input, _) => joined_to(input, column, ty),
        Rel::Project(input, exprs) if let Expr::Column(n) = &exprs[column] => {
            let other = Expr::Column(joined_to(input, *n, ty)?);
            exprs.iter().position(|expr| *expr == other)
        }
        Rel::Join { left, .. } if column < left.width() => joined_to(left, column, ty),
        Rel::Join { kind: JoinKind::Inner | JoinKind::Left, left, on: Some(on), .. } => {
            let mut conjuncts = Vec::new();
            on.clone().collect_conjuncts(&mut conjuncts);
            conjuncts.iter().find_map(|conjunct| {
                let ((other, own), compared) = equated_columns(conjunct, left.width())?;
                (own == column && compared == ty).then_some(other)
            })
        }
        _ => None,
    }
}

/// Adds the equalities that follow between the conjuncts of a WHERE or ON clause and its IN and EXISTS subqueries, if the statement
/// scans a partitioned table. The clause's own uncorrelated subqueries are those from number `first` on.
pub fn share_fixed_keys(condition: Expr, subqueries: &mut [Subquery], first: usize) -> Expr {
    if !PartitionRecorder::has_partitioned_table() || !condition.can_wait() || condition.is_volatile() {
        return condition;
    }
    let (mut conjuncts, mut added) = (Vec::new(), Vec::new());
    condition.clone().collect_conjuncts(&mut conjuncts);
    for conjunct in &mut conjuncts {
        match conjunct {
            Expr::InSubquery(needle, n, ty, false) if *n >= first => {
                let rel = &mut subqueries[*n].rel;
                if rel.is_volatile() || rel.locks_rows() || needle.can_wait() {
                    continue;
                }
                if let Some(mut equality) = implied_by_rows(rel, (0, 0), *ty) {
                    equality.substitute_columns(std::slice::from_ref(&**needle));
                    added.push(equality);
                } else if let Expr::Column(column) = **needle
                    && let Some(equality) = implied_by_conjunct(&condition, (column, 0), *ty)
                    && has_partitioned_table(rel)
                {
                    *rel = Rel::Filter(Box::new(std::mem::replace(rel, Rel::SingleRow)), equality);
                }
            }
            Expr::SubPlan(plan) => restrict_exists(plan, &condition),
            Expr::Not(inner) => {
                if let Expr::SubPlan(plan) = &mut **inner {
                    restrict_exists(plan, &condition);
                }
            }
            _ => {}
        }
    }
    conjuncts.append(&mut added);
    Expr::from_conjuncts(conjuncts).unwrap_or(condition)
}

/// Fixes the columns that an EXISTS subquery equates with fixed columns of the `outer` condition. A semi join would do so too,
/// but not the recheck of a concurrently updated row.
fn restrict_exists(plan: &mut SubPlan, outer: &Expr) {
    let bound = &plan.query.bound_subquery;
    if bound.kind != SubqueryKind::Exists || !has_partitioned_table(&bound.rel) {
        return;
    }
    let mut bound = bound.clone();
    if fix_correlated_columns(&mut bound.rel, &plan.outer_refs, |key, ty| implied_by_conjunct(outer, key, ty))
    {
        plan.query = Arc::new(CorrelatedSubquery::new(bound, plan.query.rewrites));
    }
}

/// Fixes the columns that a LATERAL subquery equates with fixed columns of `left`, whose rows pass `filters`.
pub(crate) fn restrict_lateral(right: &mut Rel, args: &[Expr], left: &Rel, filters: &[Expr]) {
    if has_partitioned_table(right) {
        fix_correlated_columns(right, args, |key, ty| implied_by_join_input(left, filters, key, ty));
    }
}

/// Adds what `imply` derives from each equality of an outer column and a subquery's own. Returns whether there was anything.
fn fix_correlated_columns(
    rel: &mut Rel,
    outer_refs: &[Expr],
    imply: impl Fn((usize, usize), SqlType) -> Option<Expr>,
) -> bool {
    let Some(condition) = where_clause(rel) else { return false };
    let mut conjuncts = Vec::new();
    condition.clone().collect_conjuncts(&mut conjuncts);
    let fixed = |conjunct: &Expr| {
        let Expr::Compare(Comparison::Eq, ty, sides) = conjunct else { return None };
        let ((Expr::Column(own), Expr::Outer(n)) | (Expr::Outer(n), Expr::Column(own))) = &**sides else {
            return None;
        };
        let Expr::Column(column) = outer_refs.get(*n)? else { return None };
        imply((*column, *own), *ty)
    };
    let added: Vec<Expr> = conjuncts.iter().filter_map(fixed).collect();
    if added.is_empty() {
        return false;
    }
    conjuncts.extend(added);
    *condition = Expr::And(conjuncts);
    true
}

fn where_clause(rel: &mut Rel) -> Option<&mut Expr> {
    match rel {
        Rel::Project(input, _)
        | Rel::Sort(input, _)
        | Rel::Limit { input, .. }
        | Rel::Aggregate { input, .. } => where_clause(input),
        Rel::Filter(_, condition) => Some(condition),
        _ => None,
    }
}

/// Turns a condition of an inner join into one on a partitioned table alone, if its other columns are constants, as with a CTE
/// of settings. `leaves` has the joined relations, each with its first column. Returns the table's position and the condition.
pub(crate) fn with_constant_columns(condition: &Expr, leaves: &[(usize, Rel)]) -> Option<(usize, Expr)> {
    fn substitute(expr: &mut Expr, leaves: &[(usize, Rel)], others: &mut Vec<usize>) {
        if let Expr::Column(column) = *expr {
            let leaf = leaves.partition_point(|(first, _)| *first <= column) - 1;
            match constant_column(&leaves[leaf].1, column - leaves[leaf].0) {
                Some(value) if is_known_before_snapshot(value) => *expr = value.clone(),
                _ => return others.push(leaf),
            }
        }
        let before = others.len();
        expr.for_each_child_mut(&mut |part| substitute(part, leaves, others));
        if others.len() == before
            && !matches!(expr, Expr::Row(..))
            && let Some(value) = immutable::constant(expr)
        {
            *expr = Expr::Const(value);
        }
    }
    if condition.is_volatile()
        || condition.can_wait()
        || !leaves.iter().any(|(_, rel)| has_partitioned_table(rel))
    {
        return None;
    }
    let (mut condition, mut others) = (condition.clone(), Vec::new());
    substitute(&mut condition, leaves, &mut others);
    others.dedup();
    let [leaf] = others[..] else { return None };
    (has_partitioned_table(&leaves[leaf].1) && !may_fail(&condition)).then_some((leaf, condition))
}
