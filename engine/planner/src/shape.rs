//! Summarizes the choices in a statement's plans, so that a plan for particular parameter values can be compared with the generic
//! plan.

use std::collections::HashSet;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::mem::discriminant;
use std::sync::Arc;

use sextant_catalog::KeySource;
use sextant_expr::Expr;
use sextant_expr::foreign::ForeignScan;

use super::{AccessPath, Bounds, CtePlan, IndexAccess, KeyValues, Plan, Scan, SubqueryPlans};

/// A key is rare if at most this fraction of the rows have it.
const RARE_KEY_FRACTION: f64 = 0.01;

/// The operators and access paths of the plans that have been added.
#[derive(Default)]
pub struct PlanShape {
    hasher: DefaultHasher,
    may_depend_on_parameters: bool,
    has_decisive_parameters: bool,
    /// The addresses of the CTEs and correlated subqueries that have been added.
    visited: HashSet<usize>,
}

fn has_parameter(expr: &Expr) -> bool {
    expr.any_subexpr(&mut |part| matches!(part, Expr::Param(_)))
}

/// Whether a scan uses parameters only to look up keys in an index whose first column has no frequent value.
fn finds_rare_keys(scan: &Scan) -> bool {
    let AccessPath::Index(access) = &scan.access else { return false };
    let KeySource::Column(first) = access.index.columns[0].source else { return false };
    let Some(statistics) = scan.table.table_statistics() else { return false };
    matches!(access.equality_prefix.first(), Some(KeyValues::Values(_)))
        && !scan.remaining_filter.as_ref().is_some_and(has_parameter)
        && statistics.columns.iter().any(|of| {
            of.column == first && of.common.first().is_none_or(|(_, fraction)| *fraction <= RARE_KEY_FRACTION)
        })
}

impl PlanShape {
    /// Like [`PlanShape::may_depend_on_parameters`], but false for keys that the statistics show to be rare.
    pub fn has_decisive_parameters(&self) -> bool {
        self.has_decisive_parameters
    }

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
                self.has_decisive_parameters |= has_parameter(limit);
            }
            Plan::Functions(items, _) if let Some(scan) = ForeignScan::of(items) => {
                // The server gets arithmetic on a constant, but not on a parameter. Planning costs little beside a round trip.
                (self.may_depend_on_parameters, self.has_decisive_parameters) = (true, true);
                scan.conditions().len().hash(&mut self.hasher);
            }
            _ => discriminant(plan).hash(&mut self.hasher),
        }
        plan.for_each_input(&mut |input| self.add(input));
    }

    pub fn add_scan(&mut self, scan: &Scan) {
        if !scan.access.is_point() && scan.filter.as_ref().is_some_and(has_parameter) {
            self.may_depend_on_parameters = true;
            self.has_decisive_parameters |= !finds_rare_keys(scan);
        }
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
