//! Converts a tree of executor nodes to a vectorized pipeline. The pipeline follows each node's left input (the left spine) down
//! to a scan, and loads each join's right side into memory. If a right side is unsupported or too large, its rows are put back and
//! the row executor runs the tree.

use std::sync::Arc;

use sextant_catalog::{RowBatch, TableInfo};
use sextant_expr::{EvalCx, Expr};
use sextant_planner::{NodeCounter, NodeStatistics, Scan, Work};
use sextant_session::session::debug_switches::ExecutionPathSwitch;
use sextant_values::{Datum, SqlError, SqlResult, SqlType};

use super::stages::Stages;
use super::vector::int_of;
use super::{ColumnarJoinTable, Pipeline, PipelineColumn};
use crate::ExecCx;
use crate::node::{BATCH, Node};
use crate::spill::hash_budget;

/// The minimum table size for vectorization, in rows. The row executor reads smaller tables as fast.
pub(super) const ROWS_MIN: u64 = 500;
/// The smallest memory budget of a worker, in bytes. With less, the groups of a single chunk may not fit.
pub(super) const MEMORY_MIN: usize = 1 << 20;
/// Under a tighter limit on an operator, in bytes, the vectors of a chunk of long texts could exceed the limit of the statement.
const OPERATOR_LIMIT_MIN: usize = 4 << 20;

/// The executor node that replays the right rows loaded for a pipeline, followed by the unread rest of that input.
pub struct LoadedBuildRows {
    held: ColumnarJoinTable,
    done: usize,
    /// Rows that were read but could not be added to the hash table.
    first: Option<RowBatch>,
    rest: Option<Box<Node>>,
}

impl LoadedBuildRows {
    pub(super) fn node(held: ColumnarJoinTable, first: Option<RowBatch>, rest: Option<Node>) -> Node {
        Node::LoadedBuildRows(Box::new(LoadedBuildRows { held, done: 0, first, rest: rest.map(Box::new) }))
    }

    pub async fn next_batch(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<Option<RowBatch>> {
        if self.done < self.held.len() {
            let rows = self.held.rows(self.done, BATCH);
            let rows = rows.map_err(|_| {
                SqlError::internal("could not convert a row of a vectorized join for the row executor")
            })?;
            self.done += rows.len();
            return Ok(Some(rows));
        }
        match (self.first.take(), &mut self.rest) {
            (Some(batch), _) => Ok(Some(batch)),
            (None, Some(rest)) => rest.next_boxed(cx).await,
            (None, None) => Ok(None),
        }
    }
}

/// Builds a pipeline for an unstarted node tree. Also returns the tree's output as expressions over the pipeline's columns. No
/// right rows are read yet.
pub(crate) fn pipeline(node: &Node, cx: &ExecCx<'_>) -> Option<(Pipeline, Vec<Expr>)> {
    let Some(Node::Scan(scanner)) = spine(node).last() else { return None };
    let eval = cx.eval_context();
    let mut pipeline = Pipeline::new(&scanner.vectorizable_scan(cx)?, &eval)?;
    let given = add_stages(node, &mut pipeline.stages, &eval)?;
    Some((pipeline, given))
}

/// Adds the nodes of a tree's left spine to `stages`, which has the columns of the spine's last node. Returns the tree's output as
/// expressions over the columns of the stages.
pub(super) fn add_stages(node: &Node, stages: &mut Stages, eval: &EvalCx<'_>) -> Option<Vec<Expr>> {
    match node.bare() {
        Node::Project(projection) => {
            let (input, exprs) = projection.fresh()?;
            // Do not vectorize volatile expressions: a pipeline skips unread columns and would lose their
            // side effects.
            if exprs.iter().any(Expr::is_volatile) {
                return None;
            }
            let given = add_stages(input, stages, eval)?;
            let mut exprs = exprs.as_ref().clone();
            exprs.iter_mut().for_each(|expr| expr.substitute_columns(&given));
            Some(exprs)
        }
        Node::Filter(input, condition) => {
            let given = add_stages(input, stages, eval)?;
            stages.filter(condition, &given, eval).map(|()| given)
        }
        Node::Join(join) => {
            let (join, left, right) = join.unstarted_inputs()?;
            let right = types(right, join.right_width);
            let given = add_stages(left, stages, eval)?;
            stages.join(join, given, &right, eval)
        }
        _ => Some((0..stages.columns.len()).map(Expr::Column).collect()),
    }
}

/// Returns the types of the first `width` output columns of a node.
fn types(node: &Node, width: usize) -> Vec<PipelineColumn> {
    let mut types = known_types(node).unwrap_or_default();
    types.resize(width, PipelineColumn::OPAQUE);
    types
}

/// Returns the types of a node's leading output columns, as far as they are known.
pub(super) fn known_types(node: &Node) -> Option<Vec<PipelineColumn>> {
    match node.bare() {
        Node::Scan(scanner) => Some(scan_types(scanner.scan())),
        Node::Project(projection) => {
            let (input, exprs) = projection.fresh()?;
            let below = known_types(input).unwrap_or_default();
            let typed = |expr: &Expr| match expr {
                Expr::Column(n) if *n < below.len() => below[*n],
                Expr::Const(Datum::Null) => PipelineColumn::Unused,
                _ => PipelineColumn::OPAQUE,
            };
            Some(exprs.iter().map(typed).collect())
        }
        Node::Join(join) => {
            let (join, left, right) = join.unstarted_inputs()?;
            let mut both = types(left, join.left_width);
            if !join.kind.outputs_left_only() {
                both.extend(types(right, join.right_width));
            }
            Some(both)
        }
        Node::Filter(input, _) => known_types(input),
        Node::Values { rows, width, .. } => Some((0..*width).map(|n| constant_type(rows, n)).collect()),
        Node::Aggregate(aggregate) => {
            let plan = aggregate.plan();
            let calls = plan.calls.iter().map(|call| call.result_type);
            Some(plan.group_keys.iter().map(|(_, ty)| *ty).chain(calls).map(PipelineColumn::Used).collect())
        }
        _ => None,
    }
}

/// Returns the type of column `n` of a VALUES list, if all its values are constants that vectors hold as integers.
fn constant_type(rows: &[Vec<Expr>], n: usize) -> PipelineColumn {
    let mut types = rows.iter().map(|row| match &row[n] {
        Expr::Const(value) => int_of(value).map(|(_, ty)| ty),
        _ => None,
    });
    let first = types.next().flatten();
    first.filter(|_| types.all(|ty| ty == first)).map_or(PipelineColumn::OPAQUE, PipelineColumn::Used)
}

fn scan_types(scan: &Scan) -> Vec<PipelineColumn> {
    let is_wanted = |n: usize| scan.needed_columns.get(n).copied().unwrap_or(false);
    let columns = scan.table.columns.iter().enumerate();
    let columns =
        columns.map(
            |(n, column)| if is_wanted(n) { PipelineColumn::Used(column.ty) } else { PipelineColumn::Unused },
        );
    columns.chain(scan.outputs_row_id.then_some(PipelineColumn::Used(SqlType::INT8))).collect()
}

/// Returns the table at the bottom of a tree's left spine.
fn table_of(node: &Node) -> Option<Arc<TableInfo>> {
    match spine(node).last() {
        Some(Node::Scan(scanner)) => Some(scanner.scan().table.clone()),
        _ => None,
    }
}

/// Whether a tree's left spine ends in a scan that can feed a pipeline.
pub(crate) fn is_sequential(node: &Node, cx: &ExecCx<'_>) -> bool {
    matches!(spine(node).last(), Some(Node::Scan(scanner)) if scanner.vectorizable_scan(cx).is_some())
}

/// Whether the session's settings and the size of the tree's leftmost table call for vectorization.
pub(crate) async fn is_worthwhile(node: &mut Node, cx: &ExecCx<'_>) -> SqlResult<bool> {
    let Some(table) = is_sequential(node, cx).then(|| table_of(node)).flatten() else { return Ok(false) };
    Ok(match cx.ctx.execution_paths().vectorized {
        ExecutionPathSwitch::Auto => {
            table.store.max_stored_rows().await? >= ROWS_MIN && has_enough_memory(cx)
        }
        ExecutionPathSwitch::Force => true,
        ExecutionPathSwitch::Off => false,
    })
}

/// Whether an operator may hold the rows of a whole chunk.
pub(super) fn has_enough_memory(cx: &ExecCx<'_>) -> bool {
    cx.ctx.execution_paths().spill != ExecutionPathSwitch::Force
        && hash_budget(cx).limit() >= MEMORY_MIN
        && sextant_resources::operator_limit() >= OPERATOR_LIMIT_MIN
}

/// Iterates over a node and its leftmost descendants.
pub(super) fn spine(node: &Node) -> impl Iterator<Item = &Node> {
    std::iter::successors(Some(node.bare()), |node| below(node).map(Node::bare))
}

pub(crate) fn has_join(node: &Node) -> bool {
    spine(node).any(|node| matches!(node, Node::Join(_)))
}

fn below(node: &Node) -> Option<&Node> {
    match node {
        Node::Project(projection) => projection.fresh().map(|(input, _)| input),
        Node::Filter(input, _) => Some(input),
        Node::Join(join) => join.unstarted_inputs().map(|(_, left, _)| left),
        _ => None,
    }
}

/// Returns the next node on the left spine.
pub(super) fn below_mut(node: &mut Node) -> Option<&mut Node> {
    below(node.bare())?;
    match node.bare_mut() {
        Node::Project(projection) => Some(projection.input_mut()),
        Node::Filter(input, _) => Some(input),
        Node::Join(join) => join.sides_mut().map(|(left, _)| left),
        _ => None,
    }
}

/// Returns the last node on a tree's left spine.
pub(super) fn end_of_spine(node: &mut Node) -> Option<&mut Node> {
    let depth = spine(node).count();
    (1..depth).try_fold(node, |node, _| below_mut(node))
}

/// Returns the inputs of the join that has `above` joins above it on the left spine.
pub(super) fn sides_of(node: &mut Node, above: usize) -> Option<(&mut Node, &mut Node)> {
    match node.bare_mut() {
        Node::Project(projection) => sides_of(projection.input_mut(), above),
        Node::Filter(input, _) => sides_of(input, above),
        Node::Join(join) => {
            let (left, right) = join.sides_mut()?;
            if above == 0 { Some((left, right)) } else { sides_of(left, above - 1) }
        }
        _ => None,
    }
}

/// Puts the loaded right rows back into the node tree, so that the row executor can continue.
pub(crate) fn restore(pipeline: Pipeline, node: &mut Node) {
    restore_stages(pipeline.stages, node);
}

pub(super) fn restore_stages(stages: Stages, node: &mut Node) {
    let (joins, held) = stages.into_join_tables();
    for (n, held) in held.into_iter().enumerate() {
        if let Some((_, right)) = sides_of(node, joins - 1 - n) {
            *right = LoadedBuildRows::node(held, None, None);
        }
    }
}

/// Returns the statistics of an instrumented tree's scan, filters and joins in pipeline order, each with its work so far.
pub(crate) fn statistics(node: &mut Node) -> Vec<(Arc<NodeStatistics>, Work)> {
    let own = match node {
        Node::Instrumented(watched) => Some(watched.begin().clone()),
        _ => None,
    };
    let mut all = match node.bare_mut() {
        Node::Project(projection) => statistics(projection.input_mut()),
        Node::Filter(input, _) => statistics(input),
        Node::Join(join) => join.sides_mut().map(|(left, _)| statistics(left)).unwrap_or_default(),
        _ => Vec::new(),
    };
    all.extend(own.map(|seen| (seen.clone(), seen.work())));
    all
}

/// Records a pipeline's run in the result of [`statistics`]. The stages run interleaved, so each is charged with the work of all.
pub(super) fn record(
    nodes: Vec<(Arc<NodeStatistics>, Work)>,
    work: Work,
    stage_rows: &[u64],
    workers: usize,
) {
    for (stage, (seen, before)) in nodes.into_iter().enumerate() {
        let count = |n: usize| stage_rows.get(2 * stage + n).copied().unwrap_or(0);
        seen.add(NodeCounter::RemovedByFilter, count(0));
        seen.add(NodeCounter::HashBuilds, 1);
        seen.record_pipeline((before, work), count(1), workers - 1);
    }
}
