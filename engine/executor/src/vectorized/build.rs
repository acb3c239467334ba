//! Fills the hash tables of a pipeline's joins, innermost first, and decides for each join whether index lookups are faster.

use sextant_catalog::RowBatch;
use sextant_session::session::debug_switches::ExecutionPathSwitch;
use sextant_session::session::fast_paths::FastPath;
use sextant_values::{SqlError, SqlResult};
use sextant_volume_interface::BoxFuture;

use super::gather::{gather, outputs};
use super::parallel::Parallelism;
use super::stages::Stages;
use super::tree::LoadedBuildRows;
use super::{Pipeline, streamed_join, tree};
use crate::ExecCx;
use crate::join::lookup_threshold;
use crate::node::Node;
use crate::spill::hash_budget;

/// A hash table that workers share may use the budget of each, as in PostgreSQL, whose default is three processes.
const SHARED_BUDGETS_MAX: usize = 3;

/// Builds the hash tables for the pipeline of `node`. Returns `None` if the row executor must run `node`, which then holds the rows
/// that have been read.
pub(super) async fn build_hash_tables(
    mut pipeline: Pipeline,
    node: &mut Node,
    cx: &mut ExecCx<'_>,
) -> SqlResult<Option<Pipeline>> {
    for above in (0..pipeline.join_count()).rev() {
        let (left, right) = tree::sides_of(node, above).ok_or_else(lost_inputs)?;
        pipeline = match choose_method(pipeline, left, cx).await? {
            Method::Hash(pipeline) => pipeline,
            Method::Lookups(unused) => {
                unused.into_iter().for_each(|pipeline| tree::restore(pipeline, node));
                return Ok(None);
            }
        };
        let budgets = match Parallelism::of(pipeline.scan.table.store.max_stored_rows().await?, cx) {
            Parallelism::UpTo(workers) => SHARED_BUDGETS_MAX.min(workers + 1),
            Parallelism::Forced => 1,
        };
        // The row executor reads neither the left rows of a join that can match nothing, nor the right rows of the joins above.
        if !build_next_table(&mut pipeline.stages, right, budgets, cx).await?
            || pipeline.stages.has_empty_join()
        {
            tree::restore(pipeline, node);
            return Ok(None);
        }
    }
    Ok(Some(pipeline))
}

/// Like [`build_hash_tables`], for stages above a source that is not a sequential scan. Their joins are known to hash.
pub(super) async fn build_stream_tables(
    mut stages: Stages,
    node: &mut Node,
    cx: &mut ExecCx<'_>,
) -> SqlResult<Option<Stages>> {
    for above in (0..stages.join_count()).rev() {
        let (_, right) = tree::sides_of(node, above).ok_or_else(lost_inputs)?;
        // The row executor does not read the left rows of a join that can match nothing.
        if !build_next_table(&mut stages, right, 1, cx).await? || stages.has_empty_join() {
            tree::restore_stages(stages, node);
            return Ok(None);
        }
    }
    Ok(Some(stages))
}

fn lost_inputs() -> SqlError {
    SqlError::internal("could not find the inputs of a vectorized join")
}

/// Builds the next hash table from `right`, within `budgets` times the memory budget. Returns false if that fails. `right` then
/// returns all its rows again.
async fn build_next_table(
    stages: &mut Stages,
    right: &mut Node,
    budgets: usize,
    cx: &mut ExecCx<'_>,
) -> SqlResult<bool> {
    let mut input = right.detach();
    run_ahead(&mut input, cx).await?;
    let limit = hash_budget(cx).limit().saturating_mul(budgets).min(sextant_resources::operator_limit());
    if let (false, first) = read(stages, &mut input, limit, cx).await? {
        let held = stages.next_unbuilt_join().map(|joining| joining.take_table()).unwrap_or_default();
        *right = LoadedBuildRows::node(held, first, Some(input));
        return Ok(false);
    }
    stages.finish_build(cx.ctx.allows_fast_path(FastPath::JoinFilters));
    Ok(true)
}

/// How a join finds its right rows.
enum Method {
    Hash(Pipeline),
    /// The row executor runs the join. The pipeline is gone if it has already produced the left rows.
    Lookups(Option<Pipeline>),
}

/// Chooses the method for the next join by the number of its `left` rows.
async fn choose_method(mut pipeline: Pipeline, left: &mut Node, cx: &ExecCx<'_>) -> SqlResult<Method> {
    let next = pipeline.stages.next_unbuilt_join().map(|next| (next.join.clone(), next.left.clone()));
    let Some((join, given)) = next else { return Ok(Method::Hash(pipeline)) };
    let few = match &join.index_lookup {
        Some(lookup) if lookup.always_uses_lookup => return Ok(Method::Lookups(Some(pipeline))),
        Some(lookup) if cx.ctx.execution_paths().vectorized != ExecutionPathSwitch::Force => {
            lookup_threshold(lookup).await?
        }
        _ => return Ok(Method::Hash(pipeline)),
    };
    // All rows of an unfiltered table are probably too many, so they are only counted.
    let is_filtered = pipeline.is_filtered();
    let outputs = outputs(&pipeline, &given, &cx.eval_context()).filter(|_| is_filtered);
    if outputs.is_none() && pipeline.scan.table.store.max_stored_rows().await? <= few as u64 {
        return Ok(Method::Lookups(Some(pipeline)));
    }
    let rows = gather(pipeline, outputs.clone().unwrap_or_default(), Some(few), cx).await?;
    Ok(if rows.found > few {
        Method::Hash(rows.pipeline)
    } else if outputs.is_some() && rows.rest.is_none() {
        rows.replace(left, cx);
        Method::Lookups(None)
    } else {
        Method::Lookups(Some(rows.pipeline))
    })
}

/// Computes the rows of `node`, all of which its consumer reads, with vectorized stages where that pays.
pub(crate) fn run_ahead<'a>(node: &'a mut Node, cx: &'a mut ExecCx<'_>) -> BoxFuture<'a, SqlResult<()>> {
    Box::pin(async move {
        run_scan_ahead(node, cx).await?;
        match streamed_join::find(node, cx) {
            Some(join) => Box::pin(streamed_join::start(join, cx)).await,
            None => Ok(()),
        }
    })
}

/// Runs a pipeline over the sequential scan of `node`, if it has joins or a filter that workers can share.
/// Projections and filters that the pipeline cannot compute stay in the row executor.
fn run_scan_ahead<'a>(node: &'a mut Node, cx: &'a mut ExecCx<'_>) -> BoxFuture<'a, SqlResult<()>> {
    Box::pin(async move {
        sextant_resources::check_stack()?;
        if !tree::is_worthwhile(node, cx).await?
            || !(tree::has_join(node) || can_share_filter(node, cx).await?)
        {
            return Ok(());
        }
        super::run_needed_subqueries(node, None, cx).await?;
        let compiled = tree::pipeline(node, cx).and_then(|(pipeline, given)| {
            outputs(&pipeline, &given, &cx.eval_context()).map(|outputs| (pipeline, outputs))
        });
        let Some((pipeline, outputs)) = compiled else {
            return match node.bare_mut() {
                Node::Project(projection) => run_scan_ahead(projection.input_mut(), cx).await,
                Node::Filter(input, _) => run_scan_ahead(input, cx).await,
                _ => Ok(()),
            };
        };
        if let Some(pipeline) = build_hash_tables(pipeline, node, cx).await? {
            gather(pipeline, outputs, None, cx).await?.replace(node, cx);
        }
        Ok(())
    })
}

/// Whether the scan below `node` has a filter, and enough rows for several workers.
async fn can_share_filter(node: &mut Node, cx: &ExecCx<'_>) -> SqlResult<bool> {
    let filtered = node.scanner().map(|scanner| scanner.scan()).filter(|scan| scan.filter.is_some());
    let Some(table) = filtered.map(|scan| scan.table.clone()) else { return Ok(false) };
    Ok(Parallelism::of(table.store.max_stored_rows().await?, cx) != Parallelism::NONE)
}

/// Loads a right input into its hash table. Returns false if the rows do not fit or are unsupported, together with any rows that
/// were read but not stored.
async fn read(
    stages: &mut Stages,
    input: &mut Node,
    limit: usize,
    cx: &mut ExecCx<'_>,
) -> SqlResult<(bool, Option<RowBatch>)> {
    while let Some(mut batch) = input.next_boxed(cx).await? {
        let Some(joining) = stages.next_unbuilt_join() else { return Ok((false, Some(batch))) };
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
