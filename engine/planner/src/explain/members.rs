//! Shows the members of an Append as PostgreSQL does: the partitions of all levels in one list, and list partitions by their least value.

use std::cmp::Ordering;

use sextant_catalog::{PartitionBound, PartitionOf};
use sextant_expr::Expr;
use sextant_values::{Datum, compare};

use super::{ExplainOutput, show};
use crate::{PartitionPruning, Plan};

pub(super) fn show_members(
    inputs: &[Plan],
    pruning: Option<&PartitionPruning>,
    depth: usize,
    shown: &mut ExplainOutput<'_>,
) {
    let planned: Vec<_> = pruning.iter().flat_map(|pruning| pruning.all_inputs()).collect();
    let mut members: Vec<&Plan> = if pruning.is_some() {
        planned.iter().map(|plan| &**plan).collect()
    } else {
        inputs.iter().collect()
    };
    let bounds: Option<Vec<&PartitionOf>> = members.iter().map(|member| partition_of(member)).collect();
    if bounds.is_some_and(|all| all.iter().all(|one| one.parent == all[0].parent)) {
        members.sort_by(|a, b| partition_of(a).zip(partition_of(b)).map_or(Ordering::Equal, by_least_value));
    }
    for member in members {
        match without_projections(member) {
            Plan::Append(inputs, below)
                if below.is_some() || inputs.iter().all(|one| partition_of(one).is_some()) =>
            {
                show_members(inputs, below.as_deref(), depth, shown);
            }
            _ => show(member, depth, shown),
        }
    }
}

/// Skips the projections that EXPLAIN does not show.
fn without_projections(mut plan: &Plan) -> &Plan {
    while let Plan::Project(input, exprs) = plan
        && !exprs.iter().any(Expr::has_subquery)
    {
        plan = input;
    }
    plan
}

fn partition_of(plan: &Plan) -> Option<&PartitionOf> {
    let Plan::Scan(scan) = without_projections(plan) else { return None };
    scan.table.partition_of.as_deref()
}

/// Orders list partitions, with that of NULL and the default one last. All other partitions count as equal.
fn by_least_value((a, b): (&PartitionOf, &PartitionOf)) -> Ordering {
    let order =
        |x: &&Datum, y: &&Datum| a.types.first().and_then(|ty| compare(x, y, *ty)).unwrap_or(Ordering::Equal);
    let [first, second] = [a, b].map(|of| match &of.bound {
        PartitionBound::In(values) => values.iter().filter(|value| !value.is_null()).min_by(order),
        _ => None,
    });
    match (first, second) {
        (Some(first), Some(second)) => order(&first, &second),
        _ => first.is_none().cmp(&second.is_none()),
    }
}
