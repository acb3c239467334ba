//! Summarizes the choices in a statement's plans, so that a plan for particular parameter values can be compared with the generic
//! plan.

use std::collections::HashSet;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::mem::discriminant;
use std::sync::Arc;

use sextant_expr::Expr;

use super::{AccessPath, Bounds, CtePlan, IndexAccess, Plan, Scan, SubqueryPlans};

/// The operators and access paths of the plans that have been added.
#[derive(Default)]
pub struct PlanShape {
    hasher: DefaultHasher,
    may_depend_on_parameters: bool,
    /// The addresses of the CTEs and correlated subqueries that have been added.
    visited: HashSet<usize>,
}

fn has_parameter(expr: &Expr) -> bool {
    expr.any_subexpr(&mut |part| matches!(part, Expr::Param(_)))
}

impl PlanShape {
    /// Returns a number that is equal for equal shapes.
    pub fn signature(&self) -> u64 {
        self.hasher.finish()
    }

    /// Whether parameter values could lead to a better plan. They cannot if they only supply unique keys and new values.
    pub fn may_depend_on_parameters(&self) -> bool {
        self.may_depend_on_parameters
    }

    pub fn add(&mut self, plan: &Plan) {
        sextant_resources::checkpoint();
        match plan {
            Plan::Scan(scan) => self.add_scan(scan),
            Plan::Filter(_, filter) => self.add_subplans(filter),
            Plan::Project(_, exprs) => exprs.iter().for_each(|expr| self.add_subplans(expr)),
            Plan::CteScan(query, _) if self.visited.insert(Arc::as_ptr(query).addr()) => {
                self.add(query.plan())
            }
            Plan::Limit(input, Some(limit), _)
                if matches!(**input, Plan::Sort(..) | Plan::Incremental(..)) =>
            {
                self.may_depend_on_parameters |= has_parameter(limit);
            }
            _ => discriminant(plan).hash(&mut self.hasher),
        }
        plan.for_each_input(&mut |input| self.add(input));
    }

    pub fn add_scan(&mut self, scan: &Scan) {
        self.may_depend_on_parameters |=
            !scan.access.is_point() && scan.filter.as_ref().is_some_and(has_parameter);
        (scan.table.oid, discriminant(&scan.access)).hash(&mut self.hasher);
        match &scan.access {
            AccessPath::Union { scans, .. } => scans.iter().for_each(|access| self.add_index_scan(access)),
            path => path.index().into_iter().for_each(|access| self.add_index_scan(access)),
        }
    }

    fn add_index_scan(&mut self, access: &IndexAccess) {
        let ends: u32 = access.next_column_ranges.iter().map(Bounds::ends).sum();
        (access.index.oid, access.equality_prefix.len(), ends, access.alternatives.len())
            .hash(&mut self.hasher);
    }

    fn add_subplans(&mut self, expr: &Expr) {
        expr.any_subexpr(&mut |part| {
            if let Expr::SubPlan(plan) = part
                && self.visited.insert(Arc::as_ptr(&plan.query).addr())
            {
                self.add(plan.query.planned().plan());
            }
            false
        });
    }
}
