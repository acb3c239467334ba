//! Finds the columns of which a finished plan reads only parts, and tells their scans to
//! [defer](sextant_values::large::Deferral) them.
//!
//! The uses of each column are passed from the root to the scans. A plan's own output counts as used whole, and so does every
//! input of a node that this module does not look into. No deferred value can therefore leave the plan.
//!
//! `pg_column_size` and `pg_column_compression` need the deferred form even if the value is also used whole. The scan then returns
//! both together, and each other use unwraps the value.

use std::sync::Arc;

use sextant_expr::{ColumnUse, Expr, SortKey};
use sextant_values::SqlType;
use sextant_values::large::Deferral;

use crate::{AccessPath, Aggregation, Apply, Join, PartitionPruning, Plan, Scan};

/// The uses of a node's columns.
#[derive(Debug, Clone, Default)]
pub(crate) struct Uses {
    columns: Vec<ColumnUse>,
    /// The use of all later columns.
    rest: ColumnUse,
}

impl Uses {
    const WHOLE: Uses = Uses { columns: Vec::new(), rest: ColumnUse::WHOLE };

    fn get(&self, column: usize) -> ColumnUse {
        self.columns.get(column).copied().unwrap_or(self.rest)
    }

    fn include(&mut self, column: usize, used: ColumnUse) {
        if column >= self.columns.len() {
            self.columns.resize(column + 1, self.rest);
        }
        self.columns[column].include(used);
    }

    fn note(&mut self, expr: &Expr) {
        expr.for_each_column_use(&mut |column, used| self.include(column, used));
    }

    /// Notes an expression of a node that passes its rows on. The node's parent does not expect more columns to be wrapped.
    fn note_in_passing(&mut self, expr: &mut Expr) {
        expr.for_each_column_use(&mut |column, used| {
            let storage = used.storage.filter(|_| !self.get(column).whole);
            self.include(column, ColumnUse { storage, ..used });
        });
        self.unwrap_in(expr);
    }

    /// Notes that a node needs a column's value and cannot unwrap it.
    fn require_plain(&mut self, column: usize) {
        self.include(column, ColumnUse::WHOLE);
        self.columns[column].storage = None;
    }

    /// Returns the type of a column that is scanned with [`Deferral::WithValue`] if it is used whole.
    fn wrapped(&self, column: usize) -> Option<SqlType> {
        self.get(column).storage
    }

    fn unwrap_in(&self, expr: &mut Expr) {
        if self.columns.iter().any(|used| used.storage.is_some()) {
            expr.unwrap_whole_values(&|column| self.wrapped(column));
        }
    }

    /// Splits off the uses of the columns from `first` on.
    fn split_off(&mut self, first: usize) -> Uses {
        Uses { columns: self.columns.split_off(first.min(self.columns.len())), rest: self.rest }
    }

    /// Returns the uses of a join's two inputs, given those of its output.
    fn of_join_inputs(mut self, left_width: usize, outputs_left_only: bool) -> Uses {
        if outputs_left_only {
            self.columns.resize(left_width, self.rest);
            self.rest = ColumnUse::default();
        }
        self
    }
}

pub(super) fn defer_partial_reads(mut plan: Plan) -> Plan {
    visit(&mut plan, Uses::WHOLE);
    plan
}

/// A part of the plan that is shared with another stays as it is, and returns whole values.
pub(crate) fn visit(plan: &mut Plan, mut uses: Uses) {
    match plan {
        Plan::One | Plan::Values(..) | Plan::Functions(..) | Plan::System(_) => {}
        Plan::CteScan(..) | Plan::WorkTableScan(_) => {}
        Plan::Scan(scan) => {
            if let Some(scan) = Arc::get_mut(scan) {
                defer_in_scan(scan, uses);
            }
        }
        Plan::Project(input, exprs) => {
            let below = below_projection(Arc::make_mut(exprs).as_mut_slice(), &uses, input);
            visit(input, below);
        }
        Plan::Filter(input, condition) => {
            uses.note_in_passing(Arc::make_mut(condition));
            visit(input, uses);
        }
        Plan::Sort(input, keys) => visit(input, below_sort(keys, uses)),
        Plan::Limit(input, ..) => visit(input, uses),
        Plan::Aggregate(input, aggregation) => visit(input, below_aggregation(aggregation)),
        Plan::Join(left, right, join) => {
            if let Some(join) = Arc::get_mut(join) {
                visit_join(left, right, join, uses);
            }
        }
        Plan::Apply(left, right, apply) => {
            let Some(apply) = Arc::get_mut(apply) else { return };
            let mut uses = uses.of_join_inputs(apply.left_width, apply.kind.outputs_left_only());
            let of_right = uses.split_off(apply.left_width);
            visit_lateral(right, apply, (&mut uses, of_right));
            visit(left, uses);
        }
        Plan::Append(inputs, pruning) => visit_append(inputs, pruning.as_deref(), uses),
        Plan::MergeAppend(inputs, pruning, keys) => {
            visit_append(inputs, pruning.as_deref(), below_sort(keys, uses))
        }
        Plan::Choice(first, second, _) => {
            visit(first, uses.clone());
            visit(second, uses);
        }
        // The keys refer to the input of the node that runs for each group.
        Plan::Incremental(grouped, keys) => {
            let (input, mut below) = match &mut **grouped {
                Plan::Sort(input, own) => (input, below_sort(own, uses)),
                Plan::Aggregate(input, aggregation) => (input, below_aggregation(aggregation)),
                other => return visit(other, Uses::WHOLE),
            };
            below = below_sort(keys, below);
            visit(input, below);
        }
        Plan::SetOp(left, right, ..) => {
            visit(left, Uses::WHOLE);
            visit(right, Uses::WHOLE);
        }
        Plan::Recursive(base, step, _) => {
            visit(base, Uses::WHOLE);
            if let Some(step) = Arc::get_mut(step) {
                visit(step, Uses::WHOLE);
            }
        }
        Plan::Window(input, window) => {
            let keys =
                window.partition_by.iter().map(|(n, _)| *n).chain(window.order_by.iter().map(|(n, _)| *n));
            let mut read: Vec<usize> = keys.collect();
            window
                .calls
                .iter()
                .flat_map(|(call, _)| call.exprs())
                .for_each(|expr| expr.collect_columns(&mut read));
            read.into_iter().for_each(|column| uses.require_plain(column));
            visit(input, uses);
        }
        Plan::ProjectSet(input, sets) => {
            let mut read = Vec::new();
            sets.iter().flat_map(|set| set.source.exprs()).for_each(|expr| expr.collect_columns(&mut read));
            read.into_iter().for_each(|column| uses.require_plain(column));
            visit(input, uses);
        }
        Plan::Lock(input, _)
        | Plan::Copied(input, _)
        | Plan::Ties(input, _)
        | Plan::Distinct(input, _)
        | Plan::DistinctOn(input, _) => visit(input, Uses::WHOLE),
    }
}

fn below_sort(keys: &mut Arc<Vec<SortKey>>, mut uses: Uses) -> Uses {
    for key in Arc::make_mut(keys) {
        uses.note_in_passing(&mut key.expr);
    }
    uses
}

fn below_aggregation(aggregation: &mut Arc<Aggregation>) -> Uses {
    let Some(aggregation) = Arc::get_mut(aggregation) else { return Uses::WHOLE };
    let keys = aggregation.group_keys.iter_mut().map(|(key, _)| key);
    let exprs: Vec<&mut Expr> =
        keys.chain(aggregation.calls.iter_mut().flat_map(|call| call.exprs_mut())).collect();
    let mut below = Uses::default();
    exprs.iter().for_each(|expr| below.note(expr));
    exprs.into_iter().for_each(|expr| below.unwrap_in(expr));
    below
}

/// Notes the uses by the nodes that pass a projection its rows, so that it unwraps the columns whose stored form they need.
fn note_ahead(plan: &Plan, uses: &mut Uses) {
    match plan {
        Plan::Filter(_, condition) => uses.note(condition),
        Plan::Sort(_, keys) => keys.iter().for_each(|key| uses.note(&key.expr)),
        Plan::Join(_, _, join) => return join.filter.iter().for_each(|filter| uses.note(filter)),
        Plan::Limit(..) => {}
        _ => return,
    }
    plan.for_each_input(&mut |input| note_ahead(input, uses));
}

fn below_projection(exprs: &mut [Expr], uses: &Uses, input: &Plan) -> Uses {
    let mut below = Uses::default();
    note_ahead(input, &mut below);
    for (n, expr) in exprs.iter().enumerate() {
        match expr {
            Expr::Column(column) => below.include(*column, uses.get(n)),
            _ => below.note(expr),
        }
    }
    for (n, expr) in exprs.iter_mut().enumerate() {
        if uses.wrapped(n).is_none() || !matches!(expr, Expr::Column(_)) {
            below.unwrap_in(expr);
        }
    }
    below
}

fn visit_append(inputs: &mut [Plan], pruning: Option<&PartitionPruning>, uses: Uses) {
    match pruning {
        Some(pruning) => _ = pruning.uses.set(uses),
        None => inputs.iter_mut().for_each(|input| visit(input, uses.clone())),
    }
}

fn visit_join(left: &mut Plan, right: &mut Plan, join: &mut Join, uses: Uses) {
    if join.index_lookup.as_mut().is_some_and(|lookup| Arc::get_mut(&mut lookup.apply).is_none()) {
        return;
    }
    let mut uses = uses.of_join_inputs(join.left_width, join.kind.outputs_left_only());
    if let Some(filter) = &mut join.filter {
        uses.note_in_passing(filter);
    }
    let mut of_right = uses.split_off(join.left_width);
    for (left_key, right_key, _) in &mut join.hash_keys {
        uses.note_in_passing(left_key);
        of_right.note_in_passing(right_key);
    }
    if let Some(lookup) = &mut join.index_lookup
        && let Some(apply) = Arc::get_mut(&mut lookup.apply)
    {
        visit_lateral(&mut lookup.right_plan, apply, (&mut uses, of_right.clone()));
    }
    visit(left, uses);
    visit(right, of_right);
}

fn visit_lateral(right: &mut Arc<Plan>, apply: &mut Apply, (of_left, of_right): (&mut Uses, Uses)) {
    for argument in &mut apply.outer_refs {
        of_left.note_in_passing(argument);
    }
    if let Some(right) = Arc::get_mut(right) {
        visit(right, of_right);
    }
}

/// The executor evaluates the filter of a row with large values on a copy of its own, so the filter needs no unwrapping.
fn defer_in_scan(scan: &mut Scan, mut uses: Uses) {
    if let Some(filter) = &scan.filter {
        filter.for_each_column_use(&mut |column, used| {
            uses.include(column, ColumnUse { storage: None, ..used })
        });
    }
    if !uses.columns.iter().any(|used| used.parts) {
        return;
    }
    for access in scan.access.indexes() {
        access.index.inputs.iter().for_each(|column| uses.include(*column, ColumnUse::WHOLE));
    }
    if let AccessPath::Method(access) = &mut scan.access
        && let Some((distance, _)) = &mut access.order
    {
        uses.note_in_passing(&mut distance.expr);
    }
    let columns = scan.table.columns.iter().enumerate();
    let deferrals: Vec<Deferral> = columns.map(|(n, column)| uses.get(n).deferral(column.ty)).collect();
    if deferrals.iter().any(|deferral| *deferral != Deferral::None) {
        Arc::make_mut(&mut scan.table).layout.set_deferrals(deferrals);
    }
}
