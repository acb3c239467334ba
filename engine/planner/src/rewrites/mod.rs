//! Rewrites, each from a relation to an equivalent relation. They run when that relation is planned, because they depend on the
//! conditions and the columns that its parent asks for. [`Rewrite`] has a switch for each.
//!
//! | module | rewrite |
//! | --- | --- |
//! | `reduce_outer_joins` | an outer join becomes an inner join if a condition rejects its unmatched rows |
//! | `remove_left_join` | a left join is removed if it adds neither rows nor used columns |
//! | `hoist_inner_joins` | inner joins move before the left joins that they do not depend on |
//! | `drive_semi_join` | a semi join becomes an inner join if its subquery has few rows |
//! | `precompute_join_key` | a join key with a subquery becomes a column of its input (switch `join_subquery`) |
//! | `precompute_scan_key` | an index key with a subquery is computed before the scan (switch `join_subquery`) |
//! | `limit_lookups` | ORDER BY with LIMIT is also applied to each lookup of a join |
//! | `limit_window` | an upper bound on `row_number()` becomes a LIMIT |

mod drive_semi_join;
mod hoist_inner_joins;
mod limit_lookups;
mod limit_window;
mod precompute_join_key;
mod precompute_scan_key;
mod reduce_outer_joins;
mod remove_left_join;

use sextant_expr::Expr;
use sextant_expr::rel::{JoinKind, Rel};
use sextant_session::session::planner_switches::Rewrite;

pub(super) use self::limit_lookups::with_limited_lookups;
pub(super) use self::limit_window::limit_window_input;
pub(super) use self::precompute_scan_key::with_precomputed_key;
use super::{Request, system_join};
use crate::switches::Switch;

/// The result of [`rewrite_join`].
pub(super) enum Rewritten {
    /// A join with the original columns, or a projection of a join to them.
    Join(Rel),
    /// Another relation, with the column or NULL that replaces each original column.
    Replaced(Rel, Vec<Expr>),
    /// A join with the original columns, and the filters that were taken from the request because they must stay above it.
    Filtered(Rel, Vec<Expr>),
}

/// Applies the rewrites to the top of a join tree.
pub(super) fn rewrite_join(mut join: Rel, request: &mut Request) -> Rewritten {
    // Clients rely on the row order of catalog queries, which have their own join order.
    if system_join::is_catalog(&join) {
        return Rewritten::Join(join);
    }
    if Rewrite::ReduceOuterJoins.is_enabled() {
        let above = reduce_outer_joins::rewrite(&mut join, &mut request.filters);
        if !above.is_empty() {
            return Rewritten::Filtered(join, above);
        }
    }
    if Rewrite::JoinSubquery.is_enabled() {
        precompute_join_key::rewrite(&mut join, &mut request.filters);
    }
    match join {
        Rel::Join { kind: JoinKind::Left, .. } if Rewrite::RemoveLeftJoin.is_enabled() => {
            remove_left_join::rewrite(join, request)
        }
        Rel::Join { kind: JoinKind::Inner, .. } if Rewrite::HoistInnerJoins.is_enabled() => {
            hoist_inner_joins::rewrite(join)
        }
        Rel::Join { kind: JoinKind::Semi, .. } if Rewrite::DriveSemiJoin.is_enabled() => {
            drive_semi_join::rewrite(join, request)
        }
        Rel::Join { kind: JoinKind::Full, .. } if Rewrite::ReduceOuterJoins.is_enabled() => {
            reduce_outer_joins::rewrite_full_join(join, &request.filters)
        }
        _ => Rewritten::Join(join),
    }
}
