//! Joins with a table that an index leads into: where there are few left rows, each looks up its right rows. How many there are is known
//! when the join runs, so both ways are planned.
//!
//! Where nothing is equal, but an index has the ranges that the left rows ask for, as in `at >= day AND at < day + '1 day'`, they are looked up
//! however many there are: all that is left otherwise is to compare each row with each.

use std::sync::Arc;

use sextant_catalog::TableInfo;

use super::access::Access;
use super::apply::enter;
use super::{Apply, Plan, Request, access, moved};
use crate::bind::{JoinKind, Rel};
use crate::expr::{Comparison, Expr};

/// The right side for one left row at a time.
#[derive(Debug)]
pub struct Lookup {
    pub right: Arc<Plan>,
    pub apply: Arc<Apply>,
    /// What it reads.
    pub table: Arc<TableInfo>,
    /// There is no better way for many.
    pub always: bool,
}

/// The way for a right side and all conditions on its rows, which are over both sides. It gives the columns that the other way gives
/// ([`moved::kept`]).
pub(super) fn build(
    kind: JoinKind,
    right: &Rel,
    conditions: &[Expr],
    (left_width, needed): (usize, &[bool]),
    has_keys: bool,
) -> Option<Lookup> {
    let rows = match right {
        Rel::Secured(rows, _) => rows.as_ref(),
        rows => rows,
    };
    let Rel::Table { table, locking: None, .. } = rows else { return None };
    let (mut args, mut filters) = (Vec::new(), Vec::new());
    let (mut equal, mut ranges) = (Vec::new(), Vec::new());
    for condition in conditions {
        let mut condition = condition.clone();
        enter(&mut condition, left_width, &mut args);
        if condition.any(&mut |part| matches!(part, Expr::Outer(_))) {
            match condition {
                Expr::Compare(Comparison::Eq, ..) => equal.push(condition.clone()),
                Expr::Compare(..) => ranges.push(condition.clone()),
                _ => {}
            }
        }
        filters.push(condition);
    }
    let is_equal =
        matches!(access::choose(table, &equal, &[]), Access::Index(found) if !found.fixed.is_empty());
    if !is_equal && (has_keys || !has_both_ends(&access::choose(table, &ranges, &[]))) {
        return None;
    }
    let request = Request { filters, needed: Some(needed.to_vec()), order: Vec::new() };
    let plan = super::build(right.clone(), request);
    let (plan, right_width) = match moved::kept(needed) {
        Some(kept) => (moved::with_columns(plan, &kept), kept.len()),
        None => (plan, right.width()),
    };
    Some(Lookup {
        right: Arc::new(plan),
        apply: Arc::new(Apply { kind, args, left_width, right_width }),
        table: table.clone(),
        always: !is_equal,
    })
}

/// Whether an index is read from one value to another: less than that leaves too many rows to be worth it.
fn has_both_ends(access: &Access) -> bool {
    let Access::Index(found) = access else { return false };
    found.fixed.is_empty() && !found.bounds.is_empty() && found.bounds.iter().all(|bounds| bounds.ends() == 2)
}
