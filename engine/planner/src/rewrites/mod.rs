//! The rewrites that depend on costs or on the choice of an index, and therefore belong to physical planning. All others are
//! [passes](crate::passes).
//!
//! | module | rewrite |
//! | --- | --- |
//! | `drive_semi_join` | a semi join becomes an inner join if its subquery has few rows |
//! | `precompute_scan_key` | an index key with a subquery is computed before the scan (switch `join_subquery`) |
//! | `limit_lookups` | ORDER BY with LIMIT is also applied to each lookup of a join |
//! | `order_semi_joins` | of two consecutive semi or anti joins, the one that saves more work runs first |

mod drive_semi_join;
mod limit_lookups;
mod order_semi_joins;
mod precompute_scan_key;

pub(super) use self::drive_semi_join::as_driven_join;
pub(super) use self::limit_lookups::with_limited_lookups;
pub(super) use self::order_semi_joins::with_cheaper_semi_join_order;
pub(super) use self::precompute_scan_key::with_precomputed_key;
