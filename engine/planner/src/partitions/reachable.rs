//! Finds the scans of partitions that a statement can run, through its plans, subqueries and CTEs.
//!
//! Invariant: the walk covers every expression that an execution may evaluate. A scan that it misses would run without a lock.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use sextant_expr::rel::{CorrelatedSubquery, Cte, Frame, Rel};
use sextant_expr::{Expr, WaitingKeys, immutable};
use sextant_values::Datum;

use super::PartitionPruning;
use crate::{CtePlan, Plan, PlannedSubquery, Scan, SemiJoinRecheck, SubqueryPlans};

pub(super) enum PartitionScan {
    Leaf(Arc<Scan>),
    Pruned(Arc<PartitionPruning>),
}

/// A query with a plan of its own.
#[derive(Clone)]
enum Nested {
    Uncorrelated(usize),
    Correlated(Arc<CorrelatedSubquery>),
    Cte(Arc<Cte>),
}

/// A walk over the parts of one statement.
pub struct ReachableScans<'p> {
    uncorrelated: &'p [PlannedSubquery],
    seen_uncorrelated: BTreeSet<usize>,
    /// The other queries by address. Holding them keeps their addresses unique.
    seen_shared: BTreeMap<usize, Nested>,
    pending: VecDeque<Nested>,
    found: Vec<PartitionScan>,
}

impl<'p> ReachableScans<'p> {
    pub fn new(uncorrelated: &'p [PlannedSubquery]) -> ReachableScans<'p> {
        ReachableScans {
            uncorrelated,
            seen_uncorrelated: BTreeSet::new(),
            seen_shared: BTreeMap::new(),
            pending: VecDeque::new(),
            found: Vec::new(),
        }
    }

    pub fn add_plan(&mut self, plan: &Plan) {
        sextant_resources::checkpoint();
        if let Plan::Sort(_, keys) | Plan::MergeAppend(.., keys) | Plan::Incremental(_, keys) = plan {
            self.add_exprs(keys.iter().map(|key| &key.expr));
        }
        match plan {
            // The inputs are only a sample.
            Plan::Append(_, Some(pruning)) | Plan::MergeAppend(_, Some(pruning), _) => {
                return self.add_pruned(pruning);
            }
            Plan::Scan(scan) => {
                self.add_conditions_of(scan);
                if scan.table.partition_of.is_some() {
                    self.found.push(PartitionScan::Leaf(scan.clone()));
                }
            }
            Plan::Values(rows, _) => self.add_exprs(rows.iter().flatten()),
            Plan::Functions(items, _) | Plan::ProjectSet(_, items) => {
                self.add_exprs(items.iter().flat_map(|item| item.source.exprs()));
            }
            Plan::System(scan) => self.add_keys(scan.waiting_keys()),
            Plan::Filter(_, condition) => self.add_expr(condition),
            Plan::Project(_, exprs) => self.add_exprs(exprs.iter()),
            Plan::Join(_, _, join) => {
                self.add_exprs(join.hash_keys.iter().flat_map(|key| [&key.0, &key.1]).chain(&join.filter));
                if let Some(lookup) = &join.index_lookup {
                    self.add_exprs(&lookup.apply.outer_refs);
                    self.add_plan(&lookup.right_plan);
                }
            }
            Plan::Apply(_, _, apply) => self.add_exprs(&apply.outer_refs),
            Plan::CteScan(cte, args) => {
                self.add_exprs(args.iter());
                self.add_nested(Nested::Cte(cte.clone()));
            }
            Plan::Aggregate(_, of) => {
                self.add_exprs(of.group_keys.iter().map(|(key, _)| key));
                self.add_exprs(of.calls.iter().flat_map(|call| call.exprs().chain(&call.direct_args)));
            }
            Plan::Window(_, of) => {
                self.add_exprs(of.calls.iter().flat_map(|(call, _)| call.exprs()));
                self.add_exprs(of.frames.iter().flat_map(Frame::offsets));
            }
            Plan::Lock(_, marks) => {
                // A recheck reads the marked rows instead of its tables.
                self.add_exprs_of(&marks.recheck);
                self.add_recheck(&marks.semi_joins);
            }
            Plan::Limit(_, limit, offset) => {
                self.add_exprs(limit.as_deref().into_iter().chain(offset.as_deref()))
            }
            Plan::Ties(_, of) => {
                self.add_exprs(of.keys.iter().map(|key| &key.expr).chain([&of.limit]).chain(&of.offset))
            }
            Plan::DistinctOn(_, keys) => self.add_exprs(keys.iter().map(|(key, _)| key)),
            Plan::Choice(_, _, frequent) => self.add_expr(&frequent.value),
            Plan::One | Plan::Recursive(..) | Plan::WorkTableScan(_) | Plan::Copied(..) | Plan::SetOp(..) => {
            }
            Plan::Sort(..)
            | Plan::Incremental(..)
            | Plan::Distinct(..)
            | Plan::Append(..)
            | Plan::MergeAppend(..) => {}
        }
        plan.for_each_input(&mut |input| self.add_plan(input));
    }

    pub fn add_conditions_of(&mut self, scan: &Scan) {
        self.add_exprs(scan.filter.iter().chain(&scan.remaining_filter));
        self.add_keys(scan.access.waiting_keys());
    }

    pub fn add_recheck(&mut self, semi_joins: &SemiJoinRecheck) {
        self.add_exprs(&semi_joins.conditions);
    }

    pub fn add_exprs<'e>(&mut self, exprs: impl IntoIterator<Item = &'e Expr>) {
        exprs.into_iter().for_each(|expr| self.add_expr(expr));
    }

    fn add_pruned(&mut self, pruning: &Arc<PartitionPruning>) {
        let request = &pruning.scan.request;
        // A partition that is planned later may compute an index key from any part of a condition.
        for expr in request.filters.iter().chain(request.order.keys.iter().map(|key| &key.expr)) {
            expr.any_subexpr(&mut |part| {
                self.add_if_subquery(part);
                false
            });
        }
        pruning.scan.inputs.iter().for_each(|input| self.add_exprs_of(input));
        self.found.push(PartitionScan::Pruned(pruning.clone()));
    }

    fn add_keys(&mut self, keys: WaitingKeys<'_>) {
        self.add_exprs(keys.exprs);
        keys.lists.into_iter().for_each(|n| self.add_nested(Nested::Uncorrelated(n)));
    }

    fn add_exprs_of(&mut self, rel: &Rel) {
        rel.each_expr(&mut |expr| self.add_expr(expr));
        rel.each_input(&mut |input| self.add_exprs_of(input));
    }

    /// Adds the subqueries of an expression, except those that a constant keeps from running.
    fn add_expr(&mut self, expr: &Expr) {
        self.add_if_subquery(expr);
        match expr {
            Expr::And(parts) => self.add_until(parts, |value| matches!(value, Datum::Bool(false))),
            Expr::Or(parts) => self.add_until(parts, Datum::is_true),
            Expr::Coalesce(parts) => self.add_until(parts, |value| !value.is_null()),
            Expr::Case(arms, otherwise) => {
                for (when, then) in arms {
                    match immutable::constant(when) {
                        Some(value) if value.is_true() => return self.add_expr(then),
                        Some(_) => {}
                        None => self.add_exprs([when, then]),
                    }
                }
                self.add_expr(otherwise);
            }
            _ => expr.for_each_child(&mut |part| self.add_expr(part)),
        }
    }

    fn add_until(&mut self, operands: &[Expr], decides: fn(&Datum) -> bool) {
        self.add_exprs(
            operands.iter().take_while(|operand| !immutable::constant(operand).as_ref().is_some_and(decides)),
        );
    }

    fn add_if_subquery(&mut self, expr: &Expr) {
        match expr {
            Expr::Subquery(n) | Expr::InSubquery(_, n, ..) => self.add_nested(Nested::Uncorrelated(*n)),
            Expr::SubPlan(plan) => self.add_nested(Nested::Correlated(plan.query.clone())),
            _ => {}
        }
    }

    fn add_nested(&mut self, query: Nested) {
        let is_new = match &query {
            Nested::Uncorrelated(n) => self.seen_uncorrelated.insert(*n),
            Nested::Correlated(of) => {
                self.seen_shared.insert(Arc::as_ptr(of).addr(), query.clone()).is_none()
            }
            Nested::Cte(of) => self.seen_shared.insert(Arc::as_ptr(of).addr(), query.clone()).is_none(),
        };
        self.pending.extend(is_new.then_some(query));
    }

    /// Plans and walks the subqueries and CTEs that were reached.
    pub(super) fn finish(mut self) -> Vec<PartitionScan> {
        let uncorrelated = self.uncorrelated;
        while let Some(query) = self.pending.pop_front() {
            match query {
                Nested::Uncorrelated(n) => {
                    uncorrelated.get(n).into_iter().for_each(|query| self.add_plan(&query.plan))
                }
                Nested::Cte(cte) if cte.changes_rows => {}
                Nested::Cte(cte) => self.add_plan(cte.plan()),
                Nested::Correlated(query) => {
                    self.add_plan(query.planned().plan());
                    if let Some(hashed) = crate::subquery::plan_hashed(&query) {
                        self.add_plan(&hashed.plan);
                        self.add_exprs(hashed.outer_keys.iter().map(|(key, _)| key));
                    }
                }
            }
        }
        self.found
    }
}
