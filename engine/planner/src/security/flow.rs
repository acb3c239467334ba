//! Follows the rows of each scan through a logical tree or a plan, and records what each node does with their values.
//!
//! An expression is identified by its shape: a hash of its operations over the columns of one scan. Constants and the values of other
//! scans do not count. A shape therefore survives the renumbering of columns, constant folding, and the change from a join condition
//! to a lookup key.

use std::hash::{DefaultHasher, Hash, Hasher};

use sextant_catalog::TableInfo;
use sextant_expr::foreign::ForeignScan;
use sextant_expr::rel::{JoinKind, Rel};
use sextant_expr::{Expr, FunctionScanItem, has_leakproof_comparisons};
use sextant_values::Datum;

use crate::{Join, Plan};

pub(super) type Shape = u64;

/// The shape of a value that does not depend on the scan.
const UNRELATED: Shape = 0;
/// The shape of every condition that reads no column.
pub(super) const WITHOUT_COLUMNS: Shape = 1;

/// What one node does with the rows of a scan.
#[derive(Default)]
pub(super) struct Step {
    /// The conditions by which it removes rows.
    pub(super) conditions: Vec<Shape>,
    /// Its operations that are not leakproof.
    pub(super) operations: Vec<Shape>,
    pub(super) is_barrier: bool,
}

/// The way of one scan's rows.
pub(super) struct Flow {
    pub(super) alias: String,
    pub(super) steps: Vec<Step>,
    /// The shapes of the current row's columns from `first_column` on.
    columns: Vec<Shape>,
    first_column: usize,
}

fn hashed(value: impl Hash) -> Shape {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

/// Returns the shape of any comparison of these operands. The planner exchanges and merges comparisons.
fn comparison(operands: Shape) -> Shape {
    hashed(("comparison", operands))
}

fn operation(expr: &Expr, operands: Shape) -> Shape {
    let (name, identity) = match expr {
        Expr::Compare(..) => return comparison(operands),
        Expr::Call(call) => (call.function.name, 0),
        Expr::Unary(operator, _) => (operator.name, 0),
        Expr::Binary(operator, _) => (operator.name, 0),
        Expr::Routine(call) => ("", call.callee.routine.oid as usize),
        Expr::Cast(cast) => ("", cast.target_type.oid as usize),
        Expr::SubPlan(plan) => ("", std::sync::Arc::as_ptr(&plan.query).addr()),
        _ => ("", 0),
    };
    hashed((std::mem::discriminant(expr), name, identity, operands))
}

impl Flow {
    fn new(alias: &str, columns: Vec<Shape>) -> Flow {
        Flow { alias: alias.to_owned(), steps: Vec::new(), columns, first_column: 0 }
    }

    /// Columns are identified by name, because partitions may order them differently.
    fn of_table(alias: &str, table: &TableInfo) -> Flow {
        Flow::new(alias, table.columns.iter().map(|column| hashed(&column.name)).collect())
    }

    fn of_columns(alias: &str, width: usize) -> Flow {
        Flow::new(alias, (0..width).map(hashed).collect())
    }

    fn of_functions(items: &[FunctionScanItem]) -> Flow {
        let Some(scan) = ForeignScan::of(items) else {
            return Flow::of_columns("", items.iter().map(FunctionScanItem::width).sum());
        };
        let mut flow = Flow::of_table(&scan.alias, &scan.relation.table);
        flow.add_step(|flow, step| scan.conditions().iter().for_each(|one| flow.test(one, step)));
        flow
    }

    /// Returns the shape of an expression, and notes its operations.
    fn value(&self, expr: &Expr, step: &mut Step) -> Shape {
        if let Expr::Column(n) = expr {
            let shape = n.checked_sub(self.first_column).and_then(|n| self.columns.get(n));
            return shape.copied().unwrap_or(UNRELATED);
        }
        let mut operands = UNRELATED;
        expr.for_each_child(&mut |part| operands = operands.wrapping_add(self.value(part, step)));
        if operands == UNRELATED {
            return UNRELATED;
        }
        let shape = operation(expr, operands);
        step.operations.extend((!expr.is_leakproof_operation()).then_some(shape));
        // Folding may remove a cast that only serves a comparison.
        if matches!(expr, Expr::Cast(cast) if cast.is_compared) { operands } else { shape }
    }

    /// Notes a condition with its operations. A comparison counts once for each operand, because the planner may pair the members of
    /// an equivalence class differently.
    fn test(&self, condition: &Expr, step: &mut Step) {
        match condition {
            Expr::And(parts) => parts.iter().for_each(|part| self.test(part, step)),
            Expr::Const(Datum::Bool(true)) => {}
            _ if !condition.any_subexpr(&mut |part| matches!(part, Expr::Column(_))) => {
                step.conditions.push(WITHOUT_COLUMNS);
            }
            Expr::Compare(_, ty, pair) => {
                let operands = [self.value(&pair.0, step), self.value(&pair.1, step)];
                step.add_comparison(operands, has_leakproof_comparisons(*ty));
            }
            _ => {
                let shape = self.value(condition, step);
                step.conditions.extend((shape != UNRELATED).then_some(shape));
            }
        }
    }

    fn add_step(&mut self, note: impl FnOnce(&Flow, &mut Step)) {
        let mut step = Step::default();
        note(self, &mut step);
        if step.is_barrier || !step.conditions.is_empty() || !step.operations.is_empty() {
            self.steps.push(step);
        }
    }

    fn compute<'e>(&mut self, exprs: impl Iterator<Item = &'e Expr>) {
        self.add_step(|flow, step| exprs.for_each(|expr| _ = flow.value(expr, step)));
    }

    fn project<'e>(&mut self, exprs: impl Iterator<Item = &'e Expr>) {
        let mut columns = Vec::new();
        self.add_step(|flow, step| columns.extend(exprs.map(|expr| flow.value(expr, step))));
        (self.columns, self.first_column) = (columns, 0);
    }

    /// Passes through the keys and the filter of a join. A right flow then has its place in the joined row.
    fn join(&mut self, join: &Join, is_right: bool) {
        let mut step = Step::default();
        for (left, right, ty) in &join.hash_keys {
            let key = self.value(if is_right { right } else { left }, &mut step);
            step.add_comparison([key, UNRELATED], has_leakproof_comparisons(*ty));
        }
        self.first_column += if is_right { join.left_width } else { 0 };
        join.filter.iter().for_each(|filter| self.test(filter, &mut step));
        self.steps.push(step);
    }
}

impl Step {
    fn add_comparison(&mut self, operands: [Shape; 2], is_leakproof: bool) {
        for shape in operands.into_iter().filter(|operand| *operand != UNRELATED).map(comparison) {
            self.conditions.push(shape);
            self.operations.extend((!is_leakproof).then_some(shape));
        }
    }
}

/// The flows that have ended below the node that is being visited.
#[derive(Default)]
struct Flows {
    ended: Vec<Flow>,
}

/// Returns the flows of all scans of a tree. The input of a lock node is left out, because it is planned as a query of its own.
pub(super) fn of_rel(rel: &Rel) -> Vec<Flow> {
    let mut flows = Flows::default();
    let open = flows.through_rel(rel);
    flows.ended.into_iter().chain(open).collect()
}

/// Like [`of_rel`], for a plan.
pub(super) fn of_plan(plan: &Plan) -> Vec<Flow> {
    let mut flows = Flows::default();
    let open = flows.through_plan(plan);
    flows.ended.into_iter().chain(open).collect()
}

fn each(mut flows: Vec<Flow>, change: impl FnMut(&mut Flow)) -> Vec<Flow> {
    flows.iter_mut().for_each(change);
    flows
}

impl Flows {
    /// Returns the flows that a join passes on.
    fn joined(&mut self, kind: JoinKind, mut left: Vec<Flow>, right: Vec<Flow>) -> Vec<Flow> {
        if kind.outputs_left_only() { &mut self.ended } else { &mut left }.extend(right);
        left
    }

    fn through_rel(&mut self, rel: &Rel) -> Vec<Flow> {
        sextant_resources::checkpoint();
        match rel {
            Rel::Table { table, alias, .. } => return vec![Flow::of_table(alias, table)],
            Rel::Functions(items, _) => return vec![Flow::of_functions(items)],
            Rel::CteScan(cte, _) => return vec![Flow::of_columns(&cte.name, cte.column_count)],
            Rel::Lock(_) => return Vec::new(),
            Rel::Join { kind, left, right, on } | Rel::Apply { kind, left, right, on, .. } => {
                let join = |flow: &mut Flow, is_filtered: bool| match is_filtered {
                    true => flow.add_step(|flow, step| on.iter().for_each(|on| flow.test(on, step))),
                    false => flow.compute(on.iter()),
                };
                let (width, is_outer) = (left.width(), matches!(kind, JoinKind::Left | JoinKind::Full));
                let left = each(self.through_rel(left), |flow| join(flow, !is_outer));
                let right = each(self.through_rel(right), |flow| {
                    flow.first_column += width;
                    join(flow, *kind != JoinKind::Full);
                });
                return self.joined(*kind, left, right);
            }
            _ => {}
        }
        let mut flows = Vec::new();
        rel.each_input(&mut |input| flows.extend(self.through_rel(input)));
        each(flows, |flow| match rel {
            Rel::Filter(_, condition) | Rel::SecurityBarrier(_, condition) => flow.add_step(|flow, step| {
                flow.test(condition, step);
                step.is_barrier = matches!(rel, Rel::SecurityBarrier(..));
            }),
            Rel::Project(_, exprs) => flow.project(exprs.iter()),
            Rel::Aggregate { keys, calls, .. } => {
                flow.compute(calls.iter().flat_map(|call| call.exprs()));
                flow.project(keys.iter().map(|(key, _)| key));
            }
            Rel::Sort(_, keys) => flow.compute(keys.iter().map(|key| &key.expr)),
            _ => {}
        })
    }

    fn through_plan(&mut self, plan: &Plan) -> Vec<Flow> {
        sextant_resources::checkpoint();
        match plan {
            // The filter includes the conditions of the access path.
            Plan::Scan(scan) => {
                let mut flow = Flow::of_table(&scan.alias, &scan.table);
                flow.add_step(|flow, step| scan.filter.iter().for_each(|filter| flow.test(filter, step)));
                return vec![flow];
            }
            Plan::Functions(items, _) => return vec![Flow::of_functions(items)],
            Plan::CteScan(cte, _) => return vec![Flow::of_columns(&cte.name, cte.column_count)],
            Plan::Lock(..) => return Vec::new(),
            Plan::Join(left, right, join) => {
                let left = each(self.through_plan(left), |flow| flow.join(join, false));
                let mut right = each(self.through_plan(right), |flow| flow.join(join, true));
                if let Some(lookup) = &join.index_lookup {
                    let found = self.through_plan(&lookup.right_plan);
                    right.extend(each(found, |flow| flow.first_column += join.left_width));
                }
                return self.joined(join.kind, left, right);
            }
            // The right side tests the left values as outer references, which have no shape. So the left flows end here.
            Plan::Apply(left, right, apply) => {
                let left = self.through_plan(left);
                self.ended.extend(left);
                let right = each(self.through_plan(right), |flow| flow.first_column += apply.left_width);
                return self.joined(apply.kind, Vec::new(), right);
            }
            _ => {}
        }
        let mut flows = Vec::new();
        plan.for_each_input(&mut |input| flows.extend(self.through_plan(input)));
        each(flows, |flow| match plan {
            Plan::Filter(_, condition) => flow.add_step(|flow, step| flow.test(condition, step)),
            Plan::Project(_, exprs) => flow.project(exprs.iter()),
            Plan::Aggregate(_, of) => {
                flow.compute(of.calls.iter().flat_map(|call| call.exprs()));
                flow.project(of.group_keys.iter().map(|(key, _)| key));
            }
            Plan::Sort(_, keys) | Plan::MergeAppend(_, _, keys) => {
                flow.compute(keys.iter().map(|key| &key.expr));
            }
            _ => {}
        })
    }
}
