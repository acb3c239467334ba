//! The tree of executor nodes, and simple nodes such as VALUES and append.

use std::collections::VecDeque;
use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_expr::{Expr, SortKey};
use sextant_planner::{Instrumentation, PartitionPruning, Plan, SystemScan};
use sextant_tables::yielding;
use sextant_tables::yielding::YieldCheck;
use sextant_values::key::KeyOrder;
use sextant_values::{Comparison, Datum, SqlError, SqlResult, SqlType, key};
use sextant_volume_interface::BoxFuture;

use super::ExecCx;
use super::aggregate::AggregateNode;
use super::apply::ApplyNode;
use super::distinct::DistinctNode;
use super::functions::{FunctionScanNode, ProjectSetNode};
use super::join::JoinNode;
use super::lock::LockRowsNode;
use super::recursive::{RecursiveNode, WorkTableScanNode};
use super::scan::Scanner;
use super::set::SetOpNode;
use super::sort::SortNode;
use super::ties::LimitWithTiesNode;
use super::window::WindowNode;
use crate::choice::ChoiceNode;
use crate::cte::CteScanNode;
use crate::filter::{distinct_on, filtered, filtered_once, singly};
use crate::incremental::{GroupReader, IncrementalNode};
use crate::instrument::InstrumentedNode;
use crate::limit::{Limit, RowLimit};
use crate::merge_append::MergeAppendNode;
use crate::modify::returned::ReturnedRows;
use crate::modify::stepped::SteppedChange;
use crate::projection::{Projection, needs_row_at_a_time, start_row};
use crate::pruned_append::PrunedAppendNode;
use crate::row_mark_copy::RowMarkCopyNode;
use crate::vectorized::tree::LoadedBuildRows;
use crate::vectorized::{Cutoff, PausedPipeline};

/// The target number of rows in a batch that a node produces.
pub(super) const BATCH: usize = 256;
/// A batch ends early once the string values in it total this many bytes.
pub(super) const BATCH_BYTES: usize = 1 << 20;

/// The execution state of a plan node.
pub enum Node {
    One(bool),
    /// Raises an error that has been postponed.
    Failed(SqlError),
    Scan(Box<Scanner>),
    Values {
        rows: Arc<Vec<Vec<Expr>>>,
        width: usize,
        at: usize,
        /// Whether a row with side effects is computed only after the earlier ones have been consumed.
        is_on_demand: bool,
    },
    Functions(Box<FunctionScanNode>),
    ProjectSet(Box<ProjectSetNode>),
    System {
        scan: Arc<SystemScan>,
        rows: Option<std::vec::IntoIter<Vec<Datum>>>,
    },
    Filter(Box<Node>, Arc<Expr>),
    /// A condition that reads no column, until it has been evaluated. The input runs only if it is true.
    OneTimeFilter(Box<Node>, Option<Arc<Expr>>),
    Project(Box<Projection>),
    Join(Box<JoinNode>),
    Apply(Box<ApplyNode>),
    CteScan(Box<CteScanNode>),
    Recursive(Box<RecursiveNode>),
    WorkTableScan(Box<WorkTableScanNode>),
    /// Batches that were read ahead, and the node that produces the remaining rows.
    ReadAhead(VecDeque<RowBatch>, Option<Box<Node>>),
    /// Returns the rows of a node in batches of one. The vector holds the pending rows in reverse order.
    RowAtATime(Box<Node>, Vec<Vec<Datum>>),
    /// The rows of a join's right side that the vectorized path loaded and the row executor now needs.
    LoadedBuildRows(Box<LoadedBuildRows>),
    /// The rest of a `ReadAhead` whose batches come from a vectorized pipeline.
    PausedPipeline(Box<PausedPipeline>),
    /// A tree whose rows a pipeline has computed. It returns no rows, and is kept for a rescan.
    Spent(Box<Node>),
    /// The RETURNING rows of a data-modifying statement that has already run.
    Returned(Box<ReturnedRows>),
    /// The RETURNING rows of a data-modifying CTE that runs as they are read.
    Stepped(Arc<SteppedChange>),
    Aggregate(Box<AggregateNode>),
    Window(Box<WindowNode>),
    Sort(Box<SortNode>),
    Lock(Box<LockRowsNode>),
    RowMarkCopy(Box<RowMarkCopyNode>),
    Limit(Box<Limit>),
    Ties(Box<LimitWithTiesNode>),
    Distinct(Box<DistinctNode>),
    DistinctOn(Box<Node>, Arc<Vec<(Expr, SqlType)>>, Option<Vec<u8>>),
    /// The remaining inputs in reverse order, and the run-time partition pruning to apply before the first one.
    Append(Vec<Node>, Option<Arc<PartitionPruning>>),
    MergeAppend(Box<MergeAppendNode>),
    PrunedAppend(Box<PrunedAppendNode>),
    Incremental(Box<IncrementalNode>),
    Choice(Box<ChoiceNode>),
    Group(Box<GroupReader>),
    Set(Box<SetOpNode>),
    Instrumented(Box<InstrumentedNode>),
}

impl Node {
    /// Builds the executor nodes for a plan.
    pub fn new(plan: &Plan) -> Node {
        Node::instrumented(plan, None)
    }

    /// Builds the executor nodes for a plan, instrumented for EXPLAIN ANALYZE if `watch` is set.
    pub fn instrumented(plan: &Plan, watch: Option<&Instrumentation>) -> Node {
        let new = |plan: &Plan| Node::instrumented(plan, watch);
        let boxed = |plan: &Plan| Box::new(new(plan));
        // An operator that uses the session's state must see the effects of its input row by row.
        let observed = |input: &Plan, uses_state: bool| {
            let mut node = new(input);
            if uses_state && input.has_ordered_effects() {
                node.hint_early_stop(false);
            }
            node
        };
        let node = match plan {
            Plan::One => Node::One(false),
            Plan::Scan(scan) => Node::Scan(Box::new(Scanner::new(scan.clone()))),
            Plan::Values(rows, width) => {
                Node::Values { rows: rows.clone(), width: *width, at: 0, is_on_demand: false }
            }
            Plan::System(scan) => Node::System { scan: scan.clone(), rows: None },
            Plan::Functions(items, ordinality) => {
                Node::Functions(Box::new(FunctionScanNode::new(items.clone(), *ordinality)))
            }
            Plan::ProjectSet(input, sets) => {
                Node::ProjectSet(Box::new(ProjectSetNode::new(new(input), sets.clone())))
            }
            Plan::Filter(input, filter) if filter.is_one_time_condition() => {
                Node::OneTimeFilter(boxed(input), Some(filter.clone()))
            }
            Plan::Filter(input, filter) if filter.can_see_earlier_row_changes() => Node::Filter(
                Box::new(Node::RowAtATime(Box::new(observed(input, true)), Vec::new())),
                filter.clone(),
            ),
            Plan::Filter(input, filter) => {
                Node::Filter(Box::new(observed(input, filter.uses_session_state())), filter.clone())
            }
            Plan::Project(input, exprs) if repeats_select_list(input, exprs) => return new(input),
            Plan::Project(input, exprs) => {
                let mut input = observed(input, exprs.iter().any(Expr::uses_session_state));
                input.hint_readers(exprs.iter());
                if let Node::ProjectSet(sets) = input.bare_mut() {
                    sets.set_select_list(exprs);
                }
                let seen = watch.map(|watch| watch.node_statistics(shown_node(plan).node_id()));
                return Node::Project(Box::new(Projection::new(input, exprs.clone(), seen)));
            }
            Plan::Join(left, right, join) => {
                Node::Join(Box::new(JoinNode::new(new(left), new(right), join.clone(), watch)))
            }
            Plan::Apply(left, right, apply) => {
                let left = observed(left, right.has_ordered_effects());
                Node::Apply(Box::new(ApplyNode::new(left, right.clone(), apply.clone(), watch)))
            }
            Plan::CteScan(query, args) => {
                Node::CteScan(Box::new(CteScanNode::new(query.clone(), args.clone())))
            }
            Plan::Recursive(base, step, recursion) => {
                let node = RecursiveNode::new(new(base), step.clone(), recursion.clone(), watch);
                Node::Recursive(Box::new(node))
            }
            Plan::WorkTableScan(table) => {
                Node::WorkTableScan(Box::new(WorkTableScanNode::new(table.clone())))
            }
            Plan::Aggregate(input, aggregation) => {
                let uses_state =
                    aggregation.calls.iter().any(|call| call.exprs().any(Expr::uses_session_state));
                let mut input = observed(input, uses_state);
                let keys = aggregation.group_keys.iter().map(|(key, _)| key);
                input.hint_readers(keys.chain(aggregation.calls.iter().flat_map(|call| call.exprs())));
                Node::Aggregate(Box::new(AggregateNode::new(input, aggregation.clone())))
            }
            Plan::Window(input, windowing) => {
                let uses_state =
                    windowing.calls.iter().flat_map(|(call, _)| call.exprs()).any(Expr::uses_session_state);
                Node::Window(Box::new(WindowNode::new(observed(input, uses_state), windowing.clone())))
            }
            Plan::Sort(input, keys) => Node::Sort(Box::new(SortNode::new(new(input), keys.clone()))),
            Plan::Lock(input, marks) => Node::Lock(Box::new(LockRowsNode::new(new(input), marks.clone()))),
            Plan::Copied(input, alias) => {
                Node::RowMarkCopy(Box::new(RowMarkCopyNode::new(new(input), alias.clone())))
            }
            Plan::Limit(input, limit, offset) => {
                Node::Limit(Box::new(Limit::new(new(input), limit.clone(), offset.clone())))
            }
            Plan::Ties(input, ties) => Node::Ties(Box::new(LimitWithTiesNode::new(new(input), ties.clone()))),
            Plan::Distinct(input, types) => {
                Node::Distinct(Box::new(DistinctNode::new(new(input), types.clone())))
            }
            Plan::DistinctOn(input, keys) => {
                let mut input = boxed(input);
                if let Node::Sort(sort) = input.bare_mut() {
                    sort.hint_distinct_on(keys);
                }
                Node::DistinctOn(input, keys.clone(), None)
            }
            // The inputs are reversed because they are popped from the end.
            Plan::Append(inputs, None) => Node::Append(inputs.iter().rev().map(new).collect(), None),
            Plan::MergeAppend(inputs, None, keys) => Node::MergeAppend(Box::new(MergeAppendNode::new(
                inputs.iter().map(new).collect(),
                keys.clone(),
            ))),
            Plan::Append(_, Some(pruning)) => {
                Node::PrunedAppend(Box::new(PrunedAppendNode::new(pruning, None, watch)))
            }
            Plan::MergeAppend(_, Some(pruning), keys) => {
                Node::PrunedAppend(Box::new(PrunedAppendNode::new(pruning, Some(keys.clone()), watch)))
            }
            Plan::Incremental(operator, keys) => match IncrementalNode::new(operator, keys.clone(), watch) {
                Some(node) => Node::Incremental(Box::new(node)),
                None => new(operator),
            },
            Plan::Choice(frequent, other, test) => {
                Node::Choice(Box::new(ChoiceNode::new(new(frequent), new(other), test.clone())))
            }
            Plan::SetOp(left, right, operation, all, types) => {
                Node::Set(Box::new(SetOpNode::new(new(left), new(right), (*operation, *all), types.clone())))
            }
        };
        match watch {
            Some(watch) => Node::Instrumented(Box::new(InstrumentedNode::new(
                node,
                watch.node_statistics(plan.node_id()),
            ))),
            None => node,
        }
    }

    /// Whether the node is known to have no more rows.
    pub fn is_exhausted(&self) -> bool {
        match self {
            Node::One(is_done) => *is_done,
            Node::Values { rows, at, .. } => *at == rows.len(),
            Node::Scan(scanner) => scanner.is_exhausted(),
            Node::Aggregate(aggregate) => aggregate.is_exhausted(),
            Node::Functions(functions) => functions.is_exhausted(),
            Node::ProjectSet(sets) => sets.is_exhausted(),
            Node::Limit(limit) => limit.is_exhausted(),
            Node::Filter(input, _) => input.is_exhausted(),
            Node::WorkTableScan(scan) => scan.is_exhausted(),
            Node::Sort(sort) => sort.is_exhausted(),
            Node::ReadAhead(batches, rest) => {
                batches.is_empty() && rest.as_ref().is_none_or(|rest| rest.is_exhausted())
            }
            Node::Spent(_) => true,
            Node::Project(projection) => {
                projection.done == projection.batch.len() && projection.input.is_exhausted()
            }
            _ => false,
        }
    }

    /// Returns the node without its instrumentation.
    pub(super) fn bare(&self) -> &Node {
        match self {
            Node::Instrumented(watched) => &watched.node,
            other => other,
        }
    }

    pub(super) fn bare_mut(&mut self) -> &mut Node {
        match self {
            Node::Instrumented(watched) => &mut watched.node,
            other => other,
        }
    }

    /// Returns the leftmost scan below this node, which feeds a vectorized pipeline.
    pub(super) fn scanner(&mut self) -> Option<&mut Scanner> {
        match self.bare_mut() {
            Node::Scan(scanner) => Some(scanner),
            Node::Project(projection) => projection.input.scanner(),
            Node::Filter(input, _) => input.scanner(),
            Node::Join(join) => join.sides_mut().and_then(|(left, _)| left.scanner()),
            _ => None,
        }
    }

    /// Hints that the consumer probably needs only one row.
    pub(crate) fn hint_one_row(&mut self) {
        self.hint_early_stop(true);
    }

    /// Hints that the consumer reads at most `count` rows, as a LIMIT would.
    pub fn expect_rows(&mut self, count: usize) {
        self.hint_early_stop(false);
        self.hint_row_count(count.clamp(1, BATCH));
    }

    /// Hints that the consumer will stop early, after one row if `is_one`. Expressions with side effects are then not evaluated
    /// beyond the last row consumed, also inside CTEs, so that `WHERE pg_try_advisory_lock(id) LIMIT 1` takes only one lock.
    pub fn hint_early_stop(&mut self, is_one: bool) {
        match self {
            Node::Scan(scanner) if is_one => scanner.hint_row_count(1),
            Node::Project(projection) => {
                projection.is_on_demand = true;
                projection.input.hint_early_stop(is_one);
            }
            Node::Values { is_on_demand, .. } => *is_on_demand = true,
            Node::CteScan(scan) => scan.hint_early_stop(),
            Node::Functions(functions) => functions.hint_early_stop(),
            Node::ProjectSet(sets) => sets.hint_early_stop(),
            Node::Recursive(recursive) => recursive.hint_early_stop(),
            Node::Join(join) => join.hint_early_stop(),
            Node::Distinct(distinct) => distinct.hint_early_stop(),
            Node::Apply(apply) => apply.hint_early_stop(),
            Node::Window(window) => window.hint_early_stop(),
            Node::Lock(lock) => lock.hint_early_stop(),
            Node::DistinctOn(input, ..) => input.hint_early_stop(false),
            Node::Filter(input, filter) => {
                input.hint_early_stop(is_one);
                if (filter.has_side_effects() || filter.is_costly())
                    && !matches!(**input, Node::RowAtATime(..))
                {
                    let rows = std::mem::replace(&mut **input, Node::One(true));
                    **input = Node::RowAtATime(Box::new(rows), Vec::new());
                }
            }
            Node::RowAtATime(input, _) | Node::OneTimeFilter(input, _) => input.hint_early_stop(is_one),
            Node::Instrumented(watched) => watched.node.hint_early_stop(is_one),
            Node::Choice(choice) => choice.inputs.iter_mut().for_each(|input| input.hint_early_stop(is_one)),
            Node::PrunedAppend(append) => append.early_stop = append.early_stop.max(Some(is_one)),
            Node::Append(inputs, _) => inputs.iter_mut().for_each(|input| input.hint_early_stop(is_one)),
            _ => {}
        }
    }

    /// Hints that the consumer needs only `count` rows, so that index scans and lookups do not work ahead.
    pub(super) fn hint_row_count(&mut self, count: usize) {
        match self {
            Node::Scan(scanner) => scanner.hint_row_count(count),
            Node::Project(projection) => projection.input.hint_row_count(count),
            Node::Filter(input, _) | Node::OneTimeFilter(input, _) | Node::RowAtATime(input, _) => {
                input.hint_row_count(count)
            }
            Node::Join(join) => join.hint_row_count(count),
            Node::Apply(apply) => apply.hint_row_count(count),
            Node::Choice(choice) => choice.inputs.iter_mut().for_each(|input| input.hint_row_count(count)),
            Node::Instrumented(watched) => watched.node.hint_row_count(count),
            _ => {}
        }
    }

    /// Hints, before the first batch, that the consumer reads only the columns `used` of the first `count` rows. Their other
    /// columns may be NULL. Expressions are still evaluated for those rows, as in PostgreSQL.
    pub(super) fn hint_discarded_rows(&mut self, count: usize, mut used: Vec<usize>) {
        match self.bare_mut() {
            Node::Scan(scanner) => scanner.hint_discarded_rows(count, used),
            Node::Project(projection) => {
                let used = projection.input_columns_for(&used);
                projection.input.hint_discarded_rows(count, used);
            }
            // Each of the first `count` input rows is removed or becomes one of the first `count` output rows.
            Node::Filter(input, filter) => {
                filter.collect_columns(&mut used);
                input.hint_discarded_rows(count, used);
            }
            Node::OneTimeFilter(input, _) | Node::RowAtATime(input, _) => {
                input.hint_discarded_rows(count, used)
            }
            Node::Choice(choice) => {
                choice.inputs.iter_mut().for_each(|input| input.hint_discarded_rows(count, used.clone()))
            }
            _ => {}
        }
    }

    /// Tells the scans whose order reaches a LIMIT how many rows it reads. Only such a scan may be approximate. It leaves out the
    /// rows that it finds too late for their order, which a filter or join above might need to fill the LIMIT. The hint therefore
    /// passes those only if late rows can be sorted in.
    pub(super) fn hint_row_limit(&mut self, limit: RowLimit) {
        match self {
            Node::Scan(scanner) => scanner.row_limit = Some(limit),
            Node::Project(projection) => projection.input.hint_row_limit(limit),
            Node::OneTimeFilter(input, _) | Node::RowAtATime(input, _) => input.hint_row_limit(limit),
            Node::Filter(input, _) if limit.is_sorted_again => input.hint_row_limit(limit),
            Node::Apply(apply) if limit.is_sorted_again => apply.hint_row_limit(limit),
            Node::Join(join) if limit.is_sorted_again => {
                if let Some((left, _)) = join.sides_mut() {
                    left.hint_row_limit(limit);
                }
            }
            Node::Choice(choice) => choice.inputs.iter_mut().for_each(|input| input.hint_row_limit(limit)),
            Node::MergeAppend(merge) => merge.hint_row_limit(limit),
            Node::Window(window) => window.hint_row_limit(RowLimit { is_sorted_again: false, ..limit }),
            Node::PrunedAppend(append) => append.row_limit = Some(limit),
            Node::Incremental(incremental) => incremental.hint_row_limit(limit),
            Node::Instrumented(watched) => watched.node.hint_row_limit(limit),
            _ => {}
        }
    }

    /// Lets a scan or an aggregation discard rows that sort after `last` by `keys`. This applies only to plain column keys: computed keys may raise
    /// errors, so they must be evaluated for all rows. Of the inputs of an append, only the one that is running learns of it.
    pub(super) fn discard_rows_after(&mut self, last: &[Datum], keys: &[SortKey]) {
        let column = |key: &SortKey| if let Expr::Column(n) = key.expr { Some(n) } else { None };
        let Some(columns) = keys.iter().map(column).collect::<Option<Vec<usize>>>() else { return };
        let (Some(key), Some(first)) = (keys.first(), columns.first()) else { return };
        let mut places = columns.clone();
        let Some(source) = self.running_source(&mut places) else { return };
        if let Node::Aggregate(aggregate) = source {
            let values = columns.iter().map(|n| last[*n].clone());
            return aggregate.hint_cutoff(Cutoff::new(keys, places.into_iter().zip(values)));
        }
        let (Node::Scan(scanner), column) = (source, places[0]) else { return };
        let value = last[*first].clone();
        if value.is_null() {
            return;
        }
        let comparison = if key.order.descending { Comparison::Ge } else { Comparison::Le };
        let pair = Box::new((Expr::Column(column), Expr::Const(value)));
        let mut wanted = vec![Expr::Compare(comparison, key.ty, pair)];
        if key.order.nulls_first {
            wanted.push(Expr::IsNull(false, Box::new(Expr::Column(column))));
        }
        scanner.hint_filter(Expr::Or(wanted));
    }

    /// Returns the node whose rows currently pass through appends and plain projections, and renumbers `columns` for it.
    fn running_source(&mut self, columns: &mut [usize]) -> Option<&mut Node> {
        match self.bare_mut() {
            Node::Project(projection) => {
                let given = projection.columns.as_ref()?;
                columns.iter_mut().for_each(|n| *n = given[*n]);
                projection.input.running_source(columns)
            }
            Node::Append(inputs, _) => inputs.last_mut()?.running_source(columns),
            Node::PrunedAppend(pruned) => pruned.append.as_mut()?.running_source(columns),
            other => Some(other),
        }
    }

    /// Returns the next non-empty batch, or `None` at the end. The most common nodes run without boxing a future.
    pub async fn next_batch(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<Option<RowBatch>> {
        match self {
            Node::Scan(scanner) => scanner.next_batch(cx).await,
            Node::Project(projection) => projection.next(cx, None).await,
            other => other.next_boxed(cx).await,
        }
    }

    /// Like [`Node::next_batch`], for a caller in another crate, which would otherwise compile the nodes' code again.
    #[inline(never)]
    pub fn fetch<'a>(&'a mut self, cx: &'a mut ExecCx<'_>) -> BoxFuture<'a, SqlResult<Option<RowBatch>>> {
        match self {
            Node::Scan(scanner) => Box::pin(scanner.next_batch(cx)),
            Node::Project(projection) => Box::pin(projection.next(cx, None)),
            other => other.next_boxed(cx),
        }
    }

    /// Like [`Node::next_boxed`], for a consumer that needs at most `keep` more rows. A sort then discards the others.
    pub(super) fn next_of_at_most<'a>(
        &'a mut self,
        cx: &'a mut ExecCx<'_>,
        keep: Option<usize>,
    ) -> BoxFuture<'a, SqlResult<Option<RowBatch>>> {
        match self {
            Node::Sort(sort) => Box::pin(sort.next(cx, keep)),
            Node::Project(projection) => Box::pin(async move {
                sextant_resources::check_stack()?;
                yielding::yield_if_due_between_batches().await;
                projection.next(cx, keep).await
            }),
            Node::Incremental(incremental) => Box::pin(incremental.next(cx, keep)),
            Node::Choice(choice) => Box::pin(choice.next(cx, keep)),
            Node::Instrumented(node) => Box::pin(node.next(cx, keep)),
            other => other.next_boxed(cx),
        }
    }

    /// Like [`Node::next_batch`], but returns a boxed future, which allows recursion.
    pub(crate) fn next_boxed<'a>(
        &'a mut self,
        cx: &'a mut ExecCx<'_>,
    ) -> BoxFuture<'a, SqlResult<Option<RowBatch>>> {
        // Each kind of node has a future of its own, because one for all kinds would be as large as the largest.
        macro_rules! step {
            ($next:expr) => {
                Box::pin(async move {
                    sextant_resources::check_stack()?;
                    yielding::yield_if_due_between_batches().await;
                    $next
                })
            };
        }
        match self {
            Node::One(done) => step!(Ok((!std::mem::replace(done, true)).then(|| {
                let mut batch = RowBatch::new(0);
                batch.push([]);
                batch
            }))),
            Node::Spent(_) => Box::pin(std::future::ready(Ok(None))),
            Node::Failed(error) => Box::pin(std::future::ready(Err(error.clone()))),
            Node::Scan(scanner) => step!(scanner.next_batch(cx).await),
            Node::Project(projection) => step!(projection.next(cx, None).await),
            Node::Values { rows, width, at, is_on_demand } => {
                step!(values(rows, *width, at, *is_on_demand, cx).await)
            }
            Node::Functions(functions) => step!(functions.next(cx).await),
            Node::ProjectSet(sets) => step!(sets.next(cx).await),
            Node::System { scan, rows } => step!(system_rows(scan, rows, cx).await),
            Node::Filter(input, filter) => step!(filtered(input, filter, cx).await),
            Node::OneTimeFilter(input, filter) => step!(filtered_once(input, filter.take(), cx).await),
            Node::Join(join) => step!(join.next(cx).await),
            Node::Apply(apply) => step!(apply.next(cx).await),
            Node::CteScan(common) => step!(common.next(cx).await),
            Node::Recursive(recursive) => step!(recursive.next(cx).await),
            Node::WorkTableScan(working) => step!(working.next(cx).await),
            Node::LoadedBuildRows(rows) => step!(rows.next_batch(cx).await),
            Node::Stepped(change) => step!(change.next(cx).await),
            Node::Returned(rows) => step!(rows.next_batch().await),
            Node::ReadAhead(batches, rest) => step!(read_ahead(batches, rest, cx).await),
            Node::PausedPipeline(_) => {
                Box::pin(std::future::ready(Err(SqlError::internal("a paused pipeline has no reader"))))
            }
            Node::RowAtATime(input, rows) => step!(singly(input, rows, None, cx).await),
            Node::Aggregate(aggregate) => step!(aggregate.next(cx).await),
            Node::Window(window) => step!(window.next(cx).await),
            Node::Sort(sort) => step!(sort.next(cx, None).await),
            Node::Lock(lock) => step!(lock.next(cx).await),
            Node::RowMarkCopy(copied) => step!(copied.next(cx).await),
            Node::Limit(limit) => step!(limit.next(cx).await),
            Node::Ties(ties) => step!(ties.next(cx).await),
            Node::Distinct(distinct) => step!(distinct.next(cx).await),
            Node::DistinctOn(input, keys, last) => step!(distinct_on(input, keys, last, cx).await),
            Node::Append(inputs, pruning) => step!(appended(inputs, pruning.take(), cx).await),
            Node::MergeAppend(merge) => step!(merge.next(cx).await),
            Node::PrunedAppend(append) => step!(append.next(cx).await),
            Node::Incremental(incremental) => step!(incremental.next(cx, None).await),
            Node::Choice(choice) => step!(choice.next(cx, None).await),
            Node::Group(group) => step!(group.next(cx).await),
            Node::Set(set) => step!(set.next(cx).await),
            Node::Instrumented(node) => step!(node.next(cx, None).await),
        }
    }
}

/// Whether `exprs` just pass on all columns of a select list.
pub(super) fn repeats_select_list(input: &Plan, exprs: &[Expr]) -> bool {
    matches!(input, Plan::Project(_, list) if list.len() == exprs.len())
        && exprs.iter().enumerate().all(|(n, expr)| matches!(expr, Expr::Column(column) if *column == n))
}

async fn read_ahead(
    batches: &mut VecDeque<RowBatch>,
    rest: &mut Option<Box<Node>>,
    cx: &mut ExecCx<'_>,
) -> SqlResult<Option<RowBatch>> {
    loop {
        if let Some(batch) = batches.pop_front() {
            return Ok(Some(batch));
        }
        let resumed = match rest.as_deref_mut() {
            Some(Node::PausedPipeline(paused)) => Box::pin(paused.resume(cx)).await?,
            Some(node) => return node.next_boxed(cx).await,
            None => return Ok(None),
        };
        // Take the new batches over, so that the tree does not grow with each pause.
        (*batches, *rest) = match resumed {
            Node::ReadAhead(batches, rest) => (batches, rest),
            other => (VecDeque::new(), Some(Box::new(other))),
        };
    }
}

async fn appended(
    inputs: &mut Vec<Node>,
    pruning: Option<Arc<PartitionPruning>>,
    cx: &mut ExecCx<'_>,
) -> SqlResult<Option<RowBatch>> {
    if let Some(pruning) = pruning {
        let keys = cx.scan_keys(pruning.waiting_keys()).await?;
        let mut kept = pruning.prune_by_keys(&keys)?.into_iter().rev();
        inputs.retain(|_| kept.next().unwrap_or(true));
    }
    while let Some(input) = inputs.last_mut() {
        if let Some(batch) = input.next_boxed(cx).await? {
            return Ok(Some(batch));
        }
        inputs.pop();
    }
    Ok(None)
}

/// Encodes a row as a key for finding duplicates, replacing the contents of `key`.
#[inline]
pub(super) fn put_row_key(row: &[Datum], types: &[SqlType], key: &mut Vec<u8>) {
    key.clear();
    for (datum, ty) in row.iter().zip(types) {
        key::encode(datum, *ty, KeyOrder::default(), key);
    }
}

async fn system_rows(
    scan: &SystemScan,
    rows: &mut Option<std::vec::IntoIter<Vec<Datum>>>,
    cx: &mut ExecCx<'_>,
) -> SqlResult<Option<RowBatch>> {
    let rows = match rows {
        Some(rows) => rows,
        None => {
            // Routines may have opened and closed cursors since the client's statement began.
            let mut current = None;
            if cx.ctx.is_in_routine()
                && scan.relation.reads_cursors()
                && let Some(cursors) = cx.routines.open_cursors(cx.txn)
            {
                current.insert(Box::new(cx.ctx.clone())).set_cursors(cursors);
            }
            let mut cx = ExecCx { ctx: current.as_deref().unwrap_or(cx.ctx), ..cx.reborrow() };
            let keys = cx.scan_keys(scan.waiting_keys()).await?;
            rows.insert(scan.rows_for_keys(&keys)?.into_iter())
        }
    };
    let mut out = RowBatch::new(scan.relation.columns.len());
    rows.by_ref().take(BATCH).for_each(|row| out.push(row));
    Ok((!out.is_empty()).then_some(out))
}

async fn values(
    rows: &[Vec<Expr>],
    width: usize,
    at: &mut usize,
    is_on_demand: bool,
    cx: &mut ExecCx<'_>,
) -> SqlResult<Option<RowBatch>> {
    let part = &rows[*at..];
    let (mut out, mut bytes) = (RowBatch::new(width), 0);
    let (eval, mut pace) = (cx.eval_context(), YieldCheck::default());
    while out.len() < part.len().min(BATCH) && bytes < BATCH_BYTES && !pace.should_yield() {
        let exprs = &part[out.len()];
        if !out.is_empty()
            && (needs_row_at_a_time(exprs) || is_on_demand && exprs.iter().any(Expr::has_side_effects))
        {
            break;
        }
        if let Err(partial) = start_row(exprs, &[], &eval, &mut out, &mut bytes) {
            out.push(partial.finish(exprs, &[], cx, &mut bytes).await?);
        }
    }
    *at += out.len();
    Ok((!out.is_empty()).then_some(out))
}

/// Returns the node whose line in EXPLAIN stands for `plan`.
fn shown_node(plan: &Plan) -> &Plan {
    match plan {
        Plan::Project(input, _) | Plan::Copied(input, _) => shown_node(input),
        other => other,
    }
}
