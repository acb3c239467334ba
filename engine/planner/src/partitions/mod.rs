//! Plans scans of partitioned tables. Partitions are pruned three times:
//!
//! 1. by constants, when the statement is planned;
//! 2. by parameters, before the snapshot is taken. The statement locks the partitions that remain (`locks`);
//! 3. by all other values, such as `now()` and the rows of a join, when the scan starts.
//!
//! Invariant: each step keeps a subset of the previous one. If the later steps can prune, a partition is planned only when an
//! execution first reads it.

mod allowed;
mod condition;
pub(crate) mod fixed_keys;
mod locks;
mod positions;
mod prune;
mod reachable;
mod template;

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use condition::KeyCondition;
pub use locks::{PartitionLocks, PartitionRecorder};
use positions::Positions;
pub use reachable::ReachableScans;
use sextant_catalog::{PartitionEntry, Partitions, TableInfo};
use sextant_expr::rel::Rel;
use sextant_expr::{Expr, KeyCx, SortKey, WaitingKeys, immutable};
use sextant_resources::sync::Mutex;
use sextant_session::session::planner_switches::Method;
use sextant_values::{Datum, SqlResult};
pub(crate) use template::{is_template, sample_scans};

use crate::deferral::{self, Uses};
use crate::{Plan, PlannerContext, Request, build_restricted, ordering};

/// The most partitions of one level that are planned only for estimates.
const SAMPLE_MAX: usize = 16;

/// What all levels of one scan share.
#[derive(Debug)]
struct PartitionedScan {
    root: Arc<TableInfo>,
    /// The template, followed by the scans of foreign partitions.
    inputs: Vec<Rel>,
    foreign: template::ForeignInputs,
    request: Request,
    /// The conditions to prune by.
    filters: Vec<Expr>,
    cx: PlannerContext,
}

/// One level of a scan of a partitioned table.
#[derive(Debug)]
pub struct PartitionPruning {
    scan: Arc<PartitionedScan>,
    of: Arc<Partitions>,
    condition: KeyCondition,
    /// The partitions that remain after pruning by constants.
    planned: Positions,
    /// The lower levels for which locks have been computed.
    levels_below: Mutex<BTreeMap<usize, Arc<PartitionPruning>>>,
    plans: Mutex<BTreeMap<usize, Arc<Plan>>>,
    /// The rows of the planned partitions, divided by those of the sample in the plan.
    sample_weight: OnceLock<f64>,
    merge_keys: OnceLock<Arc<Vec<SortKey>>>,
    /// How the rest of the plan uses the columns.
    pub(crate) uses: OnceLock<Uses>,
}

/// Plans [`Rel::Partitions`].
pub(crate) fn build(
    cx: &PlannerContext,
    of: &Arc<Partitions>,
    inputs: Vec<Rel>,
    mut request: Request,
) -> Plan {
    if !is_template(&inputs) {
        return build_restricted(cx, Rel::Append(inputs), request).restored();
    }
    request.order = ordering::below_append(&request.order);
    let root = of.parent_table.clone();
    let filters = match cx.allows(Method::PartitionPruning) {
        true => [&request.filters[..], &request.later[..]].concat(),
        false => Vec::new(),
    };
    let foreign = template::ForeignInputs::of(&inputs);
    let scan = Arc::new(PartitionedScan { root, inputs, foreign, request, filters, cx: *cx });
    PartitionPruning::new(&scan, of, &scan.filters).plan_level()
}

impl PartitionPruning {
    fn new(scan: &Arc<PartitionedScan>, of: &Arc<Partitions>, filters: &[Expr]) -> Arc<PartitionPruning> {
        let condition = KeyCondition::new(&of.partitioning.keys, filters);
        let constant = |expr: &Expr| match expr {
            Expr::Const(value) => Some(value.clone()),
            _ => None,
        };
        Arc::new(PartitionPruning {
            scan: scan.clone(),
            of: of.clone(),
            planned: prune::matching(of, &condition, &constant),
            condition,
            levels_below: Mutex::default(),
            plans: Mutex::default(),
            sample_weight: OnceLock::new(),
            merge_keys: OnceLock::new(),
            uses: OnceLock::new(),
        })
    }

    fn level_below(&self, below: &Arc<Partitions>) -> Arc<PartitionPruning> {
        let (places, width) =
            (self.scan.root.column_map_to(&below.parent_table), below.parent_table.columns.len());
        let place = |column: usize| places.get(column).copied().flatten().unwrap_or(width + column);
        let mut filters = self.scan.filters.clone();
        filters.iter_mut().for_each(|filter| filter.shift_columns(&place));
        PartitionPruning::new(&self.scan, below, &filters)
    }

    fn plan_level(self: &Arc<Self>) -> Plan {
        let is_final = self.condition.all_values(|value| matches!(value, Expr::Const(_)));
        let positions = if is_final { self.planned.iter().collect() } else { self.sample() };
        let mut plans: Vec<Plan> = positions.into_iter().map(|n| self.plan_partition(n)).collect();
        match plans.len() {
            0 => Plan::nothing(self.scan.inputs[0].width()),
            1 if is_final => plans.remove(0),
            _ => {
                let plan =
                    ordering::append(plans, (!is_final).then(|| self.clone()), &self.scan.request.order);
                if let Plan::MergeAppend(.., keys) = &plan {
                    self.merge_keys.get_or_init(|| keys.clone());
                }
                plan
            }
        }
    }

    fn plan_partition(&self, n: usize) -> Plan {
        match &self.of.children[n].subpartitions {
            Some(below) => self.level_below(below).plan_level(),
            None => {
                let scan =
                    template::scan_of(&self.scan.inputs, &self.scan.foreign, &self.of.children[n].table);
                build_restricted(&self.scan.cx, scan, self.scan.request.clone()).restored()
            }
        }
    }

    /// Chooses planned partitions of all sizes, including the largest.
    fn sample(&self) -> Vec<usize> {
        let mut all: Vec<(usize, f64)> =
            self.planned.iter().map(|n| (n, 1.0 + row_count(&self.of.children[n]))).collect();
        if all.len() > SAMPLE_MAX {
            let rows = |of: &[(usize, f64)]| of.iter().map(|(_, rows)| rows).sum::<f64>();
            let (total, step) = (rows(&all), all.len().div_ceil(SAMPLE_MAX));
            all.sort_by(|a, b| b.1.total_cmp(&a.1));
            all = all.into_iter().step_by(step).collect();
            self.sample_weight.get_or_init(|| total / rows(&all));
        }
        all.into_iter().map(|(n, _)| n).collect()
    }

    /// Returns the factor by which the estimates for the plan's inputs must be multiplied.
    pub(crate) fn sample_weight(&self) -> f64 {
        self.sample_weight.get().copied().unwrap_or(1.0)
    }

    /// Returns the plan that runs for partition `n`.
    fn input(&self, n: usize) -> Arc<Plan> {
        if let Some(plan) = self.plans.lock().get(&n) {
            return plan.clone();
        }
        let mut plan = self.plan_partition(n);
        if let Some(keys) = self.merge_keys.get() {
            plan = ordering::sorted_by(plan, keys);
        }
        if let Some(uses) = self.uses.get() {
            deferral::visit(&mut plan, uses.clone());
        }
        self.plans.lock().entry(n).or_insert_with(|| Arc::new(plan)).clone()
    }

    /// Returns the plans of all partitions that constants have not pruned.
    pub(crate) fn all_inputs(&self) -> impl Iterator<Item = Arc<Plan>> {
        self.planned.iter().map(|n| self.input(n))
    }

    fn kept_by_parameters(&self, params: &[Datum]) -> Positions {
        let known = |expr: &Expr| value_before_snapshot(expr, params);
        prune::matching(&self.of, &self.condition, &known).intersection(&self.planned)
    }

    fn for_each_locked(&self, params: &[Datum], f: &mut dyn FnMut(u32)) {
        for n in self.kept_by_parameters(params).iter() {
            f(self.of.children[n].table.oid);
            if let Some(below) = &self.of.children[n].subpartitions {
                let level =
                    self.levels_below.lock().entry(n).or_insert_with(|| self.level_below(below)).clone();
                level.for_each_locked(params, f);
            }
        }
    }

    fn kept_by_keys(&self, cx: &KeyCx<'_>) -> Positions {
        if self.condition.all_values(|value| matches!(value, Expr::Const(_) | Expr::Param(_))) {
            return self.kept_by_parameters(cx.eval.params);
        }
        // An evaluation error is ignored here. It is raised later, if the expression is evaluated for a row.
        let known = |expr: &Expr| cx.value(expr).ok().map(Cow::into_owned);
        let kept = prune::matching(&self.of, &self.condition, &known);
        match self.condition.all_values(|value| matches!(value, Expr::Const(_) | Expr::Outer(_))) {
            true => kept.intersection(&self.planned),
            false => kept.intersection(&self.kept_by_parameters(cx.eval.params)),
        }
    }

    /// Returns the values that the executor must compute for [`PartitionPruning::inputs_for_keys`].
    pub fn waiting_keys(&self) -> WaitingKeys<'_> {
        let mut keys = WaitingKeys::default();
        self.condition.for_each_value(&mut |value| keys.add(value));
        keys
    }

    /// Prunes at run time, and returns the plans of the remaining partitions.
    pub fn inputs_for_keys(&self, cx: &KeyCx<'_>) -> SqlResult<Vec<Arc<Plan>>> {
        let kept = self.kept_by_keys(cx);
        Ok(sextant_resources::interruptible(|| kept.iter().map(|n| self.input(n)).collect::<Vec<_>>())?)
    }

    /// Prunes at run time. Returns whether each partition that constants have not pruned may contain matching rows.
    pub fn prune_by_keys(&self, cx: &KeyCx<'_>) -> SqlResult<Vec<bool>> {
        let kept = self.kept_by_keys(cx);
        Ok(self.planned.iter().map(|n| kept.contains(n)).collect())
    }
}

fn row_count(part: &PartitionEntry) -> f64 {
    match &part.subpartitions {
        Some(below) => below.children.iter().map(row_count).sum(),
        None => part.table.estimated_row_count(),
    }
}

fn with_parameters(expr: &Expr, value: &dyn Fn(usize) -> Option<Datum>) -> Expr {
    fn substitute(expr: &mut Expr, value: &dyn Fn(usize) -> Option<Datum>) {
        match expr {
            Expr::Param(n) => *expr = value(*n).map_or(Expr::Param(*n), Expr::Const),
            _ => expr.for_each_child_mut(&mut |part| substitute(part, value)),
        }
    }
    let mut expr = expr.clone();
    substitute(&mut expr, value);
    expr
}

/// Whether an expression depends only on parameters.
fn is_known_before_snapshot(expr: &Expr) -> bool {
    expr.is_runtime_constant()
        && !expr.can_wait()
        && with_parameters(expr, &|_| Some(Datum::Null)).is_immutable()
}

/// Evaluates an expression that depends only on parameters.
fn value_before_snapshot(expr: &Expr, params: &[Datum]) -> Option<Datum> {
    immutable::constant(&with_parameters(expr, &|n| params.get(n).cloned()))
}
