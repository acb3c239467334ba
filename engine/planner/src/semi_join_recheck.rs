//! Rechecks IN, ANY and EXISTS for a row that was updated concurrently at READ COMMITTED.
//!
//! PostgreSQL plans such a condition as a semi join if it is a conjunct of WHERE, and rechecks a join only against the row that
//! matched before. The new row version must therefore match a subquery row that the old version matched too. NOT EXISTS is an anti
//! join, which matched no row and so still holds.

use std::sync::Arc;

use sextant_expr::rel::{CorrelatedSubquery, Rel, SubPlan, Subquery, SubqueryKind};
use sextant_expr::{Expr, InListId, Quantified};
use sextant_values::{Comparison, Datum, RowShape, SqlType};

/// The conditions under which two versions of a row match the same rows of its subqueries.
#[derive(Debug, Default)]
pub struct SemiJoinRecheck {
    /// Column `2n` is column `n` of the new version, and `2n + 1` is that of the old version.
    pub(crate) conditions: Vec<Expr>,
}

impl SemiJoinRecheck {
    /// Adds the semi joins among the conjuncts of `condition`. Returns what the new version must satisfy by itself. `position` maps
    /// a column of the condition to its position in the rows given to [`Self::conditions_for`].
    pub fn add(&mut self, condition: Option<Expr>, position: &mut dyn FnMut(usize) -> usize) -> Option<Expr> {
        let mut conjuncts = Vec::new();
        condition?.collect_conjuncts(&mut conjuncts);
        conjuncts.retain(|conjunct| !is_anti_join(conjunct));
        for mut condition in conjuncts.iter().filter_map(same_match) {
            move_columns(&mut condition, position);
            self.conditions.push(condition);
        }
        Expr::from_conjuncts(conjuncts)
    }

    /// Returns the columns that the recheck reads.
    pub fn columns(&self) -> impl Iterator<Item = usize> {
        let mut columns = Vec::new();
        self.conditions.iter().for_each(|condition| condition.collect_columns(&mut columns));
        columns.into_iter().map(|n| n / 2)
    }

    /// Returns the conditions under which each subquery has a row that both versions match, and the row over
    /// which to evaluate them.
    pub fn conditions_for(&self, new: &[Datum], old: &[Datum]) -> (&[Expr], Vec<Datum>) {
        let pairs = new.iter().zip(old).filter(|_| !self.conditions.is_empty());
        (&self.conditions, pairs.flat_map(|(new, old)| [new.clone(), old.clone()]).collect())
    }
}

fn move_columns(expr: &mut Expr, position: &mut dyn FnMut(usize) -> usize) {
    match expr {
        Expr::Column(n) => *n = 2 * position(*n / 2) + *n % 2,
        _ => expr.for_each_child_mut(&mut |part| move_columns(part, position)),
    }
}

/// Whether a condition has a conjunct that PostgreSQL plans as a semi join.
pub(super) fn has_semi_join(condition: &Expr) -> bool {
    match condition {
        Expr::And(parts) => parts.iter().any(has_semi_join),
        _ => same_match(condition).is_some(),
    }
}

fn is_anti_join(conjunct: &Expr) -> bool {
    matches!(conjunct, Expr::Not(inner) if matches!(&**inner, Expr::SubPlan(plan) if joined_exists(plan).is_some()))
}

fn reads_row(expr: &Expr) -> bool {
    expr.any_subexpr(&mut |part| matches!(part, Expr::Column(_)))
}

/// Returns an expression over the new version and over the old version.
fn versions(expr: &Expr) -> [Expr; 2] {
    [0, 1].map(|version| {
        let mut expr = expr.clone();
        expr.shift_columns(&|n| 2 * n + version);
        expr
    })
}

/// Returns the condition that both versions match one row of the subquery, or `None` if `conjunct` is not a semi join.
fn same_match(conjunct: &Expr) -> Option<Expr> {
    let is_join_key = |operand: &Expr| reads_row(operand) && !operand.is_volatile();
    match conjunct {
        Expr::InSubquery(operand, _, ty, false) if is_join_key(operand) => {
            Some(Expr::Compare(Comparison::Eq, *ty, Box::new(versions(operand).into())))
        }
        Expr::Quantified(any)
            if any.is_subquery
                && !any.requires_all
                && is_join_key(&any.left_operand)
                && !reads_row(&any.array) =>
        {
            let comparison = |version| {
                let mut comparison = any.comparison.clone();
                comparison
                    .substitute_columns(&[Expr::Field(Box::new(Expr::Column(0)), version), Expr::Column(1)]);
                comparison
            };
            let pair = Arc::new(RowShape::anonymous(&[SqlType::UNKNOWN; 2]));
            Some(Expr::Quantified(Box::new(Quantified {
                in_list_id: InListId::generate(),
                left_operand: Expr::Row(pair, versions(&any.left_operand).into()),
                comparison: Expr::And(vec![comparison(0), comparison(1)]),
                ..(**any).clone()
            })))
        }
        Expr::SubPlan(plan) => {
            let (rows, filter) = joined_exists(plan)?;
            let filter = |version| {
                let refs: Vec<Expr> =
                    (0..plan.outer_refs.len()).map(|n| Expr::Outer(2 * n + version)).collect();
                let mut filter = filter.clone();
                filter.substitute_outer_refs(&refs);
                filter
            };
            let rel = Rel::Filter(Box::new(rows.clone()), Expr::And(vec![filter(0), filter(1)]));
            let exists = Subquery { rel, kind: SubqueryKind::Exists, ty: SqlType::BOOL };
            Some(Expr::SubPlan(Box::new(SubPlan {
                query: Arc::new(CorrelatedSubquery::new(exists, plan.query.rewrites)),
                outer_refs: plan.outer_refs.iter().flat_map(versions).collect(),
            })))
        }
        _ => None,
    }
}

/// Returns the FROM and WHERE clauses of an EXISTS that PostgreSQL plans as a join: a plain query that is correlated only in WHERE.
fn joined_exists(plan: &SubPlan) -> Option<(&Rel, &Expr)> {
    let Subquery { kind: SubqueryKind::Exists, rel, .. } = &plan.query.bound_subquery else { return None };
    if rel.locks_rows() || !plan.outer_refs.iter().any(reads_row) {
        return None;
    }
    let (mut rel, mut is_from_clause) = (rel, false);
    loop {
        let input = match rel {
            Rel::Filter(rows, filter) => {
                let is_having = matches!(**rows, Rel::Aggregate { .. });
                return (!is_having && !filter.is_volatile() && rows.outer_arguments().is_empty())
                    .then_some((rows, filter));
            }
            // A projection directly below the select list belongs to a subquery in FROM.
            Rel::Project(..) if is_from_clause => return None,
            Rel::Project(input, _)
            | Rel::Sort(input, _)
            | Rel::Distinct(input, _)
            | Rel::DistinctOn(input, _)
            | Rel::Limit { input, limit: Some(Expr::Const(Datum::Int8(1..))), offset: None } => input,
            Rel::Aggregate { input, calls, always, .. } if calls.is_empty() && always.is_empty() => input,
            _ => return None,
        };
        is_from_clause = matches!(rel, Rel::Project(..));
        rel = input;
    }
}
