//! Runs uncorrelated subqueries before a pipeline is compiled, because a pipeline treats their results as
//! constants and cannot wait. If the first rows of the table do not need a subquery, it does not run here, and
//! the row executor takes over.

use sextant_expr::{CallHost, Expr};
use sextant_planner::Aggregation;
use sextant_values::SqlResult;

use super::tree::spine;
use crate::scan::test_first_rows;
use crate::subquery::can_defer_error;
use crate::{ExecCx, Node};

/// Runs the subqueries that the pipeline of `node` needs, and those of the `aggregation` that reads it.
pub(crate) async fn run_needed_subqueries(
    node: &mut Node,
    aggregation: Option<&Aggregation>,
    cx: &mut ExecCx<'_>,
) -> SqlResult<()> {
    let results = cx.subquery_results;
    if results.iter().all(|slot| slot.get().is_some()) {
        return Ok(());
    }
    // A join may discard every row, so only the scan's own rows may start a subquery that could have effects.
    let has_effects = cx.subplan_cache()?.uncorrelated().iter().any(|subquery| subquery.is_volatile);
    let mut needed = if has_effects { Vec::new() } else { above_scan(node, aggregation) };
    needed.retain(|n| results.get(*n).is_some_and(|slot| slot.get().is_none()));
    let Some(scan) = node.scanner().and_then(|scanner| scanner.vectorizable_scan(cx)) else { return Ok(()) };
    let filter = scan.filter.as_ref();
    if filter.is_some_and(|filter| filter.is_volatile() || filter.is_costly())
        || needed.is_empty() && !filter.is_some_and(|filter| filter.has_pending_subquery(results))
    {
        return Ok(());
    }
    let has_rows = match Box::pin(test_first_rows(&scan, cx)).await {
        Err(error) if !has_effects && can_defer_error(&error, cx) => false,
        result => result?,
    };
    if has_rows {
        for n in needed {
            cx.run_subquery(n).await?;
        }
    }
    Ok(())
}

/// Returns the subqueries that the nodes above the scan evaluate for each of their rows.
fn above_scan(node: &Node, aggregation: Option<&Aggregation>) -> Vec<usize> {
    let mut found = Vec::new();
    let mut add = |expr: &Expr| collect_unconditional(expr, &mut found);
    for node in spine(node) {
        match node {
            Node::Project(projection) if let Some((_, exprs)) = projection.fresh() => {
                exprs.iter().for_each(&mut add)
            }
            Node::Filter(_, condition) => add(condition),
            Node::Join(join) if let Some((join, ..)) = join.unstarted_inputs() => {
                join.hash_keys.iter().flat_map(|key| [&key.0, &key.1]).chain(&join.filter).for_each(&mut add);
            }
            _ => {}
        }
    }
    if let Some(of) = aggregation {
        of.group_keys.iter().for_each(|(key, _)| add(key));
        for call in &of.calls {
            call.filter.as_ref().map_or(&call.args[..], std::slice::from_ref).iter().for_each(&mut add);
        }
    }
    found
}

/// Adds the scalar subqueries that every evaluation of `expr` reaches.
fn collect_unconditional(expr: &Expr, found: &mut Vec<usize>) {
    let first = match expr {
        Expr::Subquery(n) => return found.push(*n),
        Expr::And(parts) | Expr::Or(parts) | Expr::Coalesce(parts) => parts.first(),
        Expr::Case(whens, _) => whens.first().map(|(when, _)| when),
        Expr::Switch(switch) => Some(&switch.operand),
        Expr::In(needle, ..) => Some(&**needle),
        _ => return expr.for_each_child(&mut |part| collect_unconditional(part, found)),
    };
    if let Some(first) = first {
        collect_unconditional(first, found);
    }
}
