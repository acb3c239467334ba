//! Index lookups for adaptive joins. If the right side is a table with a suitable index and there are few left rows, each left row
//! looks up its matches. The row count is known only at run time, so both strategies are planned.
//!
//! If the join has no equality but an index covers its ranges, as in `at >= day AND at < day + '1 day'`, lookups are used for any
//! number of rows, because the only alternative is to compare every pair.

use std::sync::Arc;

use sextant_catalog::TableInfo;

use super::access::AccessPath;
use super::apply::parameterize_condition;
use super::{Apply, Plan, Request, access, remapped};
use crate::bind::{JoinKind, Rel};
use crate::expr::{Comparison, Expr};

/// The index nested-loop strategy of a join: the right side, planned for one left row at a time.
#[derive(Debug)]
pub struct IndexLookupJoin {
    pub right_plan: Arc<Plan>,
    pub apply: Arc<Apply>,
    pub target: LookupTarget,
    /// Whether to use lookups for any number of left rows, because there is no hash key.
    pub always_uses_lookup: bool,
}

/// The relation that a join looks up, which determines for how many left rows lookups are cheaper than a hash join.
#[derive(Debug)]
pub enum LookupTarget {
    Table(Arc<TableInfo>),
    /// A query over system relations, with the estimated rows and cost of one lookup.
    Catalog {
        rows: f64,
        cost: f64,
        max_rows: usize,
    },
}

/// Plans the index lookup for a join's right side, if an index fits. `conditions` refer to the columns of both sides. The plan
/// returns the same columns as the hash strategy ([`remapped::kept`]).
pub(super) fn build(
    kind: JoinKind,
    right: &Rel,
    conditions: &[Expr],
    (left_width, needed): (usize, &[bool]),
    has_keys: bool,
) -> Option<IndexLookupJoin> {
    let rows = match right {
        Rel::SecurityBarrier(rows, _) => rows.as_ref(),
        rows => rows,
    };
    let Rel::Table { table, locking: None, .. } = rows else { return None };
    let (mut args, mut filters) = (Vec::new(), Vec::new());
    let (mut equal, mut ranges) = (Vec::new(), Vec::new());
    for condition in conditions {
        let mut condition = condition.clone();
        parameterize_condition(&mut condition, left_width, &mut args);
        if condition.any_subexpr(&mut |part| matches!(part, Expr::Outer(_))) {
            match condition {
                Expr::Compare(Comparison::Eq, ..) => equal.push(condition.clone()),
                Expr::Compare(..) => ranges.push(condition.clone()),
                _ => {}
            }
        }
        filters.push(condition);
    }
    let is_equal = matches!(access::choose(table, &equal, &[]), AccessPath::Index(found) if !found.equality_prefix.is_empty());
    if !is_equal && (has_keys || !has_both_ends(&access::choose(table, &ranges, &[]))) {
        return None;
    }
    let request = Request { filters, needed: Some(needed.to_vec()), order: Vec::new() };
    let plan = super::build(right.clone(), request);
    let (plan, right_width) = match remapped::narrowed_columns(needed) {
        Some(kept) => (remapped::with_columns(plan, &kept), kept.len()),
        None => (plan, right.width()),
    };
    Some(IndexLookupJoin {
        right_plan: Arc::new(plan),
        apply: Arc::new(Apply { kind, outer_refs: args, locks_rows: false, left_width, right_width }),
        target: LookupTarget::Table(table.clone()),
        always_uses_lookup: !is_equal,
    })
}

/// Whether every range of the index scan is bounded on both sides. An open range returns too many rows for lookups to pay off.
fn has_both_ends(access: &AccessPath) -> bool {
    let AccessPath::Index(found) = access else { return false };
    found.equality_prefix.is_empty()
        && !found.next_column_ranges.is_empty()
        && found.next_column_ranges.iter().all(|bounds| bounds.ends() == 2)
}
