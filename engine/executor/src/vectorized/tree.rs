//! Converts a tree of executor nodes to a vectorized pipeline. The pipeline follows each node's left input (the left spine) down
//! to a scan, and loads each join's right side into memory. If a right side is unsupported or too large, its rows are put back and
//! the row executor runs the tree.

use std::collections::VecDeque;
use std::sync::Arc;

use sextant_catalog::{RowBatch, TableInfo};
use sextant_query::expr::Expr;
use sextant_query::plan::{NodeStatistics, Scan, Work};
use sextant_query::session::debug_switches::ExecutionPathSwitch;
use sextant_tables::table;
use sextant_tables::table::TableScan;
use sextant_values::{Datum, SqlError, SqlResult, SqlType};

use super::{ColumnarJoinTable, Pipeline, PipelineColumn, ROWS};
use crate::ExecCx;
use crate::node::{BATCH, Node};
use crate::spill::hash_budget;

/// The minimum table size for vectorization, in rows. The row executor reads smaller tables as fast.
const ROWS_MIN: u64 = if cfg!(test) { 1 } else { 500 };

/// The executor node that replays the right rows loaded for a pipeline, followed by the unread rest of that input.
pub struct LoadedBuildRows {
    held: ColumnarJoinTable,
    done: usize,
    /// Rows that were read but could not be added to the hash table.
    first: VecDeque<RowBatch>,
    rest: Option<Box<Node>>,
}

impl LoadedBuildRows {
    pub async fn next_batch(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<Option<RowBatch>> {
        if self.done < self.held.len() {
            let rows = self.held.rows(self.done, BATCH);
            let rows = rows.map_err(|_| {
                SqlError::internal("could not convert a row of a vectorized join for the row executor")
            })?;
            self.done += rows.len();
            return Ok(Some(rows));
        }
        match (self.first.pop_front(), &mut self.rest) {
            (Some(batch), _) => Ok(Some(batch)),
            (None, Some(rest)) => rest.next_boxed(cx).await,
            (None, None) => Ok(None),
        }
    }
}

/// Builds a pipeline for an unstarted node tree. Also returns the tree's output as expressions over the pipeline's columns. No
/// right rows are read yet.
pub(crate) fn pipeline(node: &Node, cx: &ExecCx<'_>) -> Option<(Pipeline, Vec<Expr>)> {
    match node.bare() {
        Node::Scan(scanner) => {
            let scan = scanner.vectorizable_scan(cx)?;
            let pipeline = Pipeline::new(&scan, &cx.eval_context())?;
            Some((pipeline, (0..scan.table.columns.len()).map(Expr::Column).collect()))
        }
        Node::Project(projection) => {
            let (input, exprs) = projection.fresh()?;
            // Do not vectorize volatile expressions: a pipeline skips unread columns and would lose their
            // side effects.
            if exprs.iter().any(Expr::is_volatile) {
                return None;
            }
            let (pipeline, given) = pipeline(input, cx)?;
            let mut exprs = exprs.as_ref().clone();
            exprs.iter_mut().for_each(|expr| expr.substitute_columns(&given));
            Some((pipeline, exprs))
        }
        Node::Join(join) => {
            let (join, left, right) = join.unstarted_inputs()?;
            let right = types(right)?;
            let (mut pipeline, given) = pipeline(left, cx)?;
            let given = pipeline.join(join, given, &right, &cx.eval_context())?;
            Some((pipeline, given))
        }
        _ => None,
    }
}

/// Returns the output column types of a node, or `None` if they are unknown.
fn types(node: &Node) -> Option<Vec<PipelineColumn>> {
    match node.bare() {
        Node::Scan(scanner) => Some(scan_types(scanner.scan())),
        Node::Project(projection) => {
            let (input, exprs) = projection.fresh()?;
            let below = types(input)?;
            let typed = |expr: &Expr| match expr {
                Expr::Column(n) => below.get(*n).copied(),
                Expr::Const(Datum::Null) => Some(PipelineColumn::Unused),
                _ => None,
            };
            exprs.iter().map(typed).collect()
        }
        Node::Join(join) => {
            let (join, left, right) = join.unstarted_inputs()?;
            let mut both = types(left)?;
            if !join.kind.outputs_left_only() {
                both.extend(types(right)?);
            }
            Some(both)
        }
        Node::Filter(input, _) => types(input),
        Node::Aggregate(aggregate) => {
            let plan = aggregate.plan();
            let calls = plan.calls.iter().map(|call| call.result_type);
            Some(plan.group_keys.iter().map(|(_, ty)| *ty).chain(calls).map(PipelineColumn::Used).collect())
        }
        _ => None,
    }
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

/// Whether the tree's leftmost table is large enough for vectorization to pay off.
pub(crate) async fn is_large(node: &mut Node) -> SqlResult<bool> {
    match table_of(node) {
        Some(table) => Ok(table.store.row_count_upper_bound().await? >= ROWS_MIN),
        None => Ok(false),
    }
}

/// Iterates over a node and its leftmost descendants.
fn spine(node: &Node) -> impl Iterator<Item = &Node> {
    std::iter::successors(Some(node.bare()), |node| below(node).map(Node::bare))
}

fn below(node: &Node) -> Option<&Node> {
    match node {
        Node::Project(projection) => projection.fresh().map(|(input, _)| input),
        Node::Join(join) => join.unstarted_inputs().map(|(_, left, _)| left),
        _ => None,
    }
}

/// Builds the hash tables of all joins. Returns false if the joins should not be vectorized; the caller must then `restore` the
/// tables already built.
pub(crate) async fn build_hash_tables(
    pipeline: &mut Pipeline,
    node: &mut Node,
    cx: &mut ExecCx<'_>,
) -> SqlResult<bool> {
    let count = spine(node).filter(|node| matches!(node, Node::Join(_))).count();
    for n in (0..count).rev() {
        if !has_many(pipeline, node, n, cx).await? {
            return Ok(false);
        }
        let Some(right) = right_of(node, n) else { return Ok(false) };
        let mut input = std::mem::replace(right, Node::One(true));
        let (done, first) = read(pipeline, &mut input, cx).await?;
        if !done {
            let held = pipeline.next_unbuilt_join().map(|joining| joining.take_table()).unwrap_or_default();
            let rows = LoadedBuildRows {
                held,
                done: 0,
                first: first.into_iter().collect(),
                rest: Some(Box::new(input)),
            };
            if let Some(right) = right_of(node, n) {
                *right = Node::LoadedBuildRows(Box::new(rows));
            }
            return Ok(false);
        }
        pipeline.finish_build();
    }
    Ok(true)
}

/// Returns the right input of the join that has `above` joins above it on the left spine.
fn right_of(node: &mut Node, above: usize) -> Option<&mut Node> {
    match node.bare_mut() {
        Node::Project(projection) => right_of(projection.input_mut(), above),
        Node::Join(join) => {
            let (left, right) = join.sides_mut()?;
            if above == 0 { Some(right) } else { right_of(left, above - 1) }
        }
        _ => None,
    }
}

/// Loads a right input into its hash table. Returns false if the rows do not fit or are unsupported, together with any rows that
/// were read but not stored.
async fn read(
    pipeline: &mut Pipeline,
    input: &mut Node,
    cx: &mut ExecCx<'_>,
) -> SqlResult<(bool, Option<RowBatch>)> {
    let limit = hash_budget(cx).limit();
    while let Some(mut batch) = input.next_boxed(cx).await? {
        let Some(joining) = pipeline.next_unbuilt_join() else { return Ok((false, Some(batch))) };
        let eval = cx.eval_context();
        let held = batch.rows().take_while(|row| joining.push(row, &eval).is_ok()).count();
        if held < batch.len() {
            batch.skip(held);
            return Ok((false, Some(batch)));
        }
        if joining.bytes() > limit {
            return Ok((false, None));
        }
    }
    Ok((true, None))
}

/// Whether a join has so many left rows that a hash join beats index lookups.
async fn has_many(
    pipeline: &Pipeline,
    node: &mut Node,
    above: usize,
    cx: &mut ExecCx<'_>,
) -> SqlResult<bool> {
    let join = spine(node)
        .filter_map(|node| if let Node::Join(join) = node { join.unstarted_inputs() } else { None })
        .nth(above)
        .map(|(join, _, _)| join.clone());
    let Some(join) = join else { return Ok(false) };
    let Some(lookup) = &join.index_lookup else { return Ok(true) };
    if lookup.always_uses_lookup {
        return Ok(false);
    }
    if cx.ctx.execution_paths().vectorized == ExecutionPathSwitch::Force {
        return Ok(true);
    }
    let few = crate::join::lookup_threshold(lookup).await?;
    let Some(table) = table_of(node) else { return Ok(false) };
    if table.store.row_count_upper_bound().await? <= few as u64 {
        return Ok(false);
    }
    // Count left rows with a separate scan, which stops as soon as the threshold is exceeded.
    let (mut scan, mut batch) = (TableScan::new(cx.snapshot.clone()), table::RowBatch::new());
    let mut count = 0;
    while count <= few {
        if !scan.next_rows(&table.store, &mut batch, ROWS).await? {
            return Ok(false);
        }
        let Some(some) = pipeline.count(&batch) else { return Ok(false) };
        count += some;
    }
    Ok(true)
}

/// Puts the loaded right rows back into the node tree, so that the row executor can continue.
pub(crate) fn restore(pipeline: Pipeline, node: &mut Node) {
    let (joins, held) = pipeline.into_join_tables();
    for (n, held) in held.into_iter().enumerate() {
        if let Some(right) = right_of(node, joins - 1 - n) {
            let rows = LoadedBuildRows { held, done: 0, first: VecDeque::new(), rest: None };
            *right = Node::LoadedBuildRows(Box::new(rows));
        }
    }
}

/// Returns the statistics of an instrumented tree's scan and joins in pipeline order, each with its work so far.
pub(crate) fn statistics(node: &mut Node) -> Vec<(Arc<NodeStatistics>, Work)> {
    let own = match node {
        Node::Instrumented(watched) => Some(watched.begin().clone()),
        _ => None,
    };
    let mut all = match node.bare_mut() {
        Node::Project(projection) => statistics(projection.input_mut()),
        Node::Join(join) => join.sides_mut().map(|(left, _)| statistics(left)).unwrap_or_default(),
        _ => Vec::new(),
    };
    all.extend(own.map(|seen| (seen.clone(), seen.work())));
    all
}
