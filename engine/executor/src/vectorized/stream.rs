//! Feeds vectorized operators with the rows of any executor node, such as an index scan, a join by index lookups or a CTE. That node
//! is the source, and the filters and hash joins above it become the stages of a pipeline that runs [in rounds](super::rounds).
//!
//! The first rows of the source are read ahead. They show whether there are enough rows, and which types their columns have.

use std::collections::VecDeque;

use sextant_catalog::RowBatch;
use sextant_expr::Expr;
use sextant_planner::{AccessPath, IndexAccess, Join, KeyValues};
use sextant_session::session::debug_switches::ExecutionPathSwitch;
use sextant_values::{Datum, SqlError, SqlResult, SqlType};
use sextant_volume_interface::BoxFuture;

use super::stages::{Stages, is_supported};
use super::vector::int_of;
use super::{PipelineColumn, tree};
use crate::ExecCx;
use crate::join::lookup_threshold;
use crate::node::Node;
use crate::spill::{hash_budget, row_size};
use crate::subquery::can_defer_error;

/// An adaptive join above stages that may remove rows is hashed if the source has this many times the rows that lookups allow. The
/// hash table then costs less than the source, however few rows reach it.
const FILTERED_ROWS_FACTOR: usize = 4;

/// The rows that a source needs below a join without keys, which multiplies the work.
const NESTED_LOOP_ROWS_MIN: usize = 32;

/// What is known about a source whose first rows have been read ahead.
struct Source {
    /// The types of the leading columns, as far as the plan tells them.
    known: Vec<PipelineColumn>,
    rows: usize,
    bytes: usize,
    /// Whether the stages above it so far may remove rows.
    is_filtered: bool,
    /// The number of rows that pay for compiling the stages.
    rows_min: usize,
}

/// Whether a tree may return many rows that no sequential scan feeds to a pipeline. This is a cheap test.
pub(crate) fn may_stream(node: &Node, cx: &ExecCx<'_>) -> bool {
    let is_allowed = match cx.ctx.execution_paths().vectorized {
        ExecutionPathSwitch::Auto => tree::has_enough_memory(cx),
        ExecutionPathSwitch::Force => true,
        ExecutionPathSwitch::Off => false,
    };
    let mut is_sequential = true;
    for node in tree::spine(node).take_while(|_| is_allowed) {
        match node {
            Node::Project(_) | Node::Filter(..) => is_sequential &= own_exprs(node).iter().all(is_plain),
            Node::Scan(scanner) => {
                return match &scanner.scan().access {
                    AccessPath::Table => !is_sequential || !scanner.scan().filter.iter().all(is_plain),
                    AccessPath::Index(access) => !is_one_key(access),
                    _ => true,
                };
            }
            Node::One(_) | Node::Group(_) => return false,
            _ => return true,
        }
    }
    false
}

/// Whether a scan looks up a single key of a unique index.
fn is_one_key(access: &IndexAccess) -> bool {
    access.index.unique
        && access.equality_prefix.len() == access.index.columns.len()
        && access
            .equality_prefix
            .iter()
            .all(|values| matches!(values, KeyValues::Values(one) if one.len() == 1))
}

/// Returns the expressions of a projection or a filter.
pub(super) fn own_exprs(node: &Node) -> &[Expr] {
    match node {
        Node::Project(projection) => projection.fresh().map(|(_, exprs)| &exprs[..]).unwrap_or_default(),
        Node::Filter(_, condition) => std::slice::from_ref(&**condition),
        _ => &[],
    }
}

/// Whether an expression can be evaluated later than the row executor would, and for a whole chunk.
pub(super) fn is_plain(expr: &Expr) -> bool {
    !(expr.is_volatile() || expr.can_wait() || expr.is_costly() || expr.uses_session_state())
}

fn is_plain_join(join: &Join) -> bool {
    is_supported(join)
        && join.hash_keys.iter().map(|(left, ..)| left).chain(&join.filter).all(is_plain)
        && join.index_lookup.as_ref().is_none_or(|lookup| !lookup.always_uses_lookup)
}

/// Chooses the source of an unstarted tree and reads its first rows. Returns stages for its columns if it has enough rows. In any
/// case, the tree still returns all its rows.
pub(super) async fn open(node: &mut Node, cx: &mut ExecCx<'_>) -> SqlResult<Option<Stages>> {
    let mut source = find_source(node, cx).await?;
    let is_forced = cx.ctx.execution_paths().vectorized == ExecutionPathSwitch::Force;
    let (end, least) = (source_of(node)?, if is_forced { 1 } else { source.rows_min });
    let has_enough = read_ahead(end, &mut source, least, cx).await?;
    Ok(match end {
        Node::ReadAhead(batches, Some(rest)) if has_enough && !matches!(**rest, Node::Failed(_)) => {
            Some(Stages::new(columns_of(batches, &source.known)))
        }
        _ => None,
    })
}

/// Ends the left spine of a tree with a [`Node::ReadAhead`] around the highest node that cannot be a stage.
fn find_source<'a>(node: &'a mut Node, cx: &'a mut ExecCx<'_>) -> BoxFuture<'a, SqlResult<Source>> {
    Box::pin(async move {
        sextant_resources::check_stack()?;
        let (is_filter, is_stage) =
            (matches!(node.bare(), Node::Filter(..)), own_exprs(node.bare()).iter().all(is_plain));
        let inputs = if let Node::Join(join) = node.bare() { join.unstarted_inputs() } else { None };
        // Right rows that a pipeline has given back are not loaded a second time.
        let is_stage = is_stage
            && inputs.is_none_or(|(join, _, right)| {
                is_plain_join(join) && !matches!(right, Node::LoadedBuildRows(_))
            });
        let join = inputs.map(|(join, ..)| join.clone());
        let lookup = join.as_ref().and_then(|join| join.index_lookup.as_ref());
        let known = if lookup.is_some() || !is_stage { tree::known_types(node) } else { None };
        let Some(input) = tree::below_mut(node).filter(|_| is_stage) else {
            let known = known.or_else(|| tree::known_types(node));
            return Ok(make_source(node, known));
        };
        let mut source = find_source(input, cx).await?;
        if let Some(lookup) = lookup {
            let factor = if source.is_filtered { FILTERED_ROWS_FACTOR } else { 1 };
            let least = lookup_threshold(lookup).await?.saturating_mul(factor).saturating_add(1);
            if !read_ahead(source_of(input)?, &mut source, least, cx).await? {
                return Ok(make_source(node, known));
            }
        }
        source.is_filtered |= is_filter || join.is_some();
        if join.as_ref().is_some_and(|join| join.hash_keys.is_empty()) {
            source.rows_min = NESTED_LOOP_ROWS_MIN;
        }
        Ok(source)
    })
}

pub(super) fn source_of(node: &mut Node) -> SqlResult<&mut Node> {
    tree::end_of_spine(node).ok_or_else(lost_source)
}

pub(super) fn lost_source() -> SqlError {
    SqlError::internal("could not find the source of a vectorized pipeline")
}

fn make_source(node: &mut Node, known: Option<Vec<PipelineColumn>>) -> Source {
    let (known, rows_min) = (known.unwrap_or_default(), tree::ROWS_MIN as usize);
    let mut source = Source { known, rows: 0, bytes: 0, is_filtered: false, rows_min };
    match node {
        Node::ReadAhead(batches, Some(_)) => source.rows = batches.iter().map(RowBatch::len).sum(),
        _ => *node = Node::ReadAhead(VecDeque::new(), Some(Box::new(node.detach()))),
    }
    source
}

/// Reads rows of the source until it holds `least` rows, and returns whether it does. It stops when memory is full. An error in the
/// data follows the rows that were read, because the row executor may never reach it.
async fn read_ahead(
    end: &mut Node,
    source: &mut Source,
    least: usize,
    cx: &mut ExecCx<'_>,
) -> SqlResult<bool> {
    let Node::ReadAhead(batches, Some(rest)) = end else { return Ok(false) };
    let limit = hash_budget(cx).limit().min(sextant_resources::operator_limit());
    while source.rows < least
        && source.bytes < limit
        && !rest.is_exhausted()
        && !matches!(**rest, Node::Failed(_) | Node::PausedPipeline(_))
    {
        let command = cx.txn.command_id();
        match rest.next_boxed(cx).await {
            Ok(Some(batch)) => {
                source.rows += batch.len();
                source.bytes += batch.rows().map(row_size).sum::<usize>();
                batches.push_back(batch);
            }
            Ok(None) => **rest = Node::Spent(Box::new(rest.detach())),
            Err(error) if can_defer_error(&error, cx) && cx.txn.command_id() == command => {
                **rest = Node::Failed(error);
            }
            Err(error) => return Err(error),
        }
    }
    Ok(source.rows >= least)
}

/// Returns the columns of a source. One whose type is not `known` gets a type that holds its first value exactly.
fn columns_of(batches: &VecDeque<RowBatch>, known: &[PipelineColumn]) -> Vec<PipelineColumn> {
    let column = |n: usize| match known.get(n) {
        Some(known @ PipelineColumn::Used(_)) if *known != PipelineColumn::OPAQUE => *known,
        _ => {
            let mut values = batches.iter().flat_map(RowBatch::rows).filter_map(|row| row.get(n));
            values
                .find(|value| !value.is_null())
                .and_then(type_of)
                .map_or(PipelineColumn::OPAQUE, PipelineColumn::Used)
        }
    };
    (0..batches.front().map_or(0, RowBatch::width)).map(column).collect()
}

/// Returns the type whose vectors hold a value without changing it. Operations that depend on the declared type, such as those of
/// `char(n)`, do not match this one, and so run the row executor's code.
fn type_of(value: &Datum) -> Option<SqlType> {
    Some(match value {
        Datum::Bool(_) => SqlType::BOOL,
        Datum::Float4(_) => SqlType::FLOAT4,
        Datum::Float8(_) => SqlType::FLOAT8,
        Datum::Numeric(_) => SqlType::NUMERIC,
        Datum::Text(_) => SqlType::TEXT,
        other => int_of(other)?.1,
    })
}
