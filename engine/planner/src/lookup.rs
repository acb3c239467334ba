//! Index lookups for adaptive joins. If an index finds the right side's matches and there are few left rows, each left row looks up
//! its matches. The row count is known only at run time, so both strategies are planned. The right side may be a table or a query
//! over tables, such as a partitioned table, a UNION ALL, a grouping or another join.
//!
//! If the join has no equality but an index covers its condition, as in `at >= day AND at < day + '1 day'`, lookups are used for any
//! number of rows, because the only alternative is to compare every pair.

use std::sync::Arc;

use sextant_catalog::TableInfo;
use sextant_expr::Expr;
use sextant_expr::foreign::ForeignScan;
use sextant_expr::rel::{JoinKind, Rel};
use sextant_session::session::planner_switches::Method;

use super::access::{AccessPath, IndexAccess, KeyValues};
use super::apply::parameterize_condition;
use super::estimate::{
    BUILD, COMPARE, Estimate, SERIAL_SCAN_ROWS, estimate, lookups_per_load, max_lookup_rows,
    max_query_lookups, rows_of,
};
use super::fallibility::may_fail;
use super::join::{Side, hash_key, side};
use super::order::table_of;
use super::replanning::can_plan_join_input_again;
use super::selectivity::{TableColumn, combined_selectivity};
use super::{
    Apply, Plan, Request, access, build_restricted, filtered, foreign_scan, partitions, remapped, security,
    system_join,
};
use crate::PlannerContext;

/// The most nodes in a condition that is traced through a projection.
const TRACED_NODES_MAX: usize = 100;

/// The index nested-loop strategy of a join: the right side, planned for one left row at a time.
#[derive(Debug)]
pub struct IndexLookupJoin {
    pub right_plan: Arc<Plan>,
    pub apply: Arc<Apply>,
    pub target: LookupTarget,
    /// Whether to use lookups for any number of left rows, because there is no hash key or the left rows must stay in order.
    pub always_uses_lookup: bool,
    /// The estimated number of lookups that cost as much as hashing the right side.
    pub break_even_rows: usize,
    /// The estimated number of rows that one lookup finds.
    pub(crate) matches: f64,
    /// What is known if the lookups can run in batches.
    batched: Option<BatchedCosts>,
}

/// The estimates that compare lookups in batches with loading a hash table.
#[derive(Debug, Clone, Copy)]
struct BatchedCosts {
    /// The fraction of the table's rows that a hash join loads.
    loaded_share: f64,
    /// The number of rows that one lookup fetches.
    fetched: f64,
}

impl IndexLookupJoin {
    /// Returns the most left rows for which lookups are cheaper than a hash join. For a table, `row_ids` is the number of row IDs
    /// that it has now.
    pub fn max_left_rows(&self, row_ids: u64) -> usize {
        match &self.target {
            LookupTarget::Table(table) => {
                // Most IDs of a queue belong to rows that were deleted long ago.
                let rows = (row_ids as f64).min(table.estimated_row_count().max(SERIAL_SCAN_ROWS));
                self.max_table_lookups(rows) as usize
            }
            LookupTarget::Query => max_query_lookups(self.break_even_rows) as usize,
            LookupTarget::Catalog { max_rows, .. } => *max_rows,
        }
    }

    /// Returns the number of lookups that cost as much as a hash join with a table of `rows` rows.
    pub(super) fn max_table_lookups(&self, rows: f64) -> f64 {
        let of_load = |costs: BatchedCosts| lookups_per_load(rows * costs.loaded_share, costs.fetched);
        max_lookup_rows(rows, self.matches, self.batched.is_some()) + self.batched.map_or(0.0, of_load)
    }

    /// Applies the session's switches, and makes all left rows use lookups if they must stay in order.
    pub(super) fn adapted(mut self, cx: &PlannerContext, keeps_order: bool) -> Option<IndexLookupJoin> {
        if !cx.allows(Method::NestedLoop) && cx.allows(Method::HashJoin) && !self.always_uses_lookup {
            return None;
        }
        self.always_uses_lookup |= keeps_order || !cx.allows(Method::HashJoin);
        Some(self)
    }
}

/// Returns the number of runs of `each` that cost as much as hashing the rows of `whole`.
fn break_even_rows(each: Estimate, whole: Estimate) -> usize {
    ((whole.total + whole.rows * BUILD) / each.total) as usize
}

/// The relation that a join looks up, which determines for how many left rows lookups are cheaper than a hash join.
#[derive(Debug)]
pub enum LookupTarget {
    Table(Arc<TableInfo>),
    /// A query over tables.
    Query,
    /// A query over system relations, with the estimated rows and cost of one lookup.
    Catalog {
        rows: f64,
        cost: f64,
        max_rows: usize,
    },
}

/// Plans the index lookup for a join whose right side is a table, if an index fits. `conditions` refer to the columns of both sides.
/// The plan returns the same columns as the hash strategy ([`remapped::narrowed_columns`]).
pub(super) fn of_table(
    cx: &PlannerContext,
    kind: JoinKind,
    (right, whole): (&Rel, &Plan),
    conditions: &[Expr],
    (left_width, needed): (usize, &[bool]),
) -> Option<IndexLookupJoin> {
    let table = table_of(right)?;
    let (mut args, mut filters) = (right.outer_arguments(), conditions.to_vec());
    filters.iter_mut().for_each(|filter| parameterize_condition(filter, left_width, &mut args));
    let has_keys = has_hash_key(conditions, left_width);
    let plan = build_restricted(cx, right.clone(), Request::new(filters.clone(), needed)).restored();
    let is_keyed = |expr: &Expr| {
        expr.any_subexpr(&mut |part| matches!(part, Expr::Outer(n) if matches!(args[*n], Expr::Column(_))))
    };
    let access = scan_access(&plan)?;
    match key_use(access, &is_keyed) {
        KeyUse::Equality => {}
        KeyUse::ClosedRange if !has_keys => {}
        _ => return None,
    }
    filters.retain(is_keyed);
    let matches = match access.is_point() {
        true => 1.0,
        false => {
            rows_of(table) * combined_selectivity(&filters, &|column| Some(TableColumn { table, column }))
        }
    };
    let whole = estimate(whole);
    let batched = match &plan {
        Plan::Scan(scan) if scan.batched_key_access().is_some() => {
            let needs_one_row = kind.outputs_left_only() && scan.remaining_filter.is_none();
            let fetched = if needs_one_row { 1.0 } else { matches };
            Some(BatchedCosts { loaded_share: whole.rows / rows_of(table), fetched })
        }
        _ => None,
    };
    let (plan, right_width) = match remapped::narrowed_columns(needed) {
        Some(kept) => (remapped::with_columns(plan, &kept), kept.len()),
        None => (plan, right.width()),
    };
    Some(IndexLookupJoin {
        break_even_rows: break_even_rows(estimate(&plan), whole),
        matches,
        batched,
        right_plan: Arc::new(plan),
        apply: Arc::new(Apply { kind, outer_refs: args, locks_rows: false, left_width, right_width }),
        target: LookupTarget::Table(table.clone()),
        always_uses_lookup: !has_keys,
    })
}

/// Whether a join can use [`of_query`] for this right side.
pub(super) fn is_query(rel: &Rel) -> bool {
    match system_join::is_catalog(rel) {
        true => system_join::can_look_up(rel),
        false => table_of(rel).is_none() && can_plan_join_input_again(rel) && reads_only_tables(rel),
    }
}

/// Plans the lookup into a query, if it is cheaper than `whole`, the plan that computes the query once. `conditions` refer to the
/// columns of both sides. The plan returns exactly the `needed` columns.
pub(super) fn of_query(
    cx: &PlannerContext,
    kind: JoinKind,
    (right, whole): (&Rel, &Plan),
    conditions: Vec<Expr>,
    (left_width, needed): (usize, &[bool]),
) -> Option<IndexLookupJoin> {
    if conditions.iter().any(Expr::is_volatile) {
        return None;
    }
    let (is_catalog, has_keys) = (system_join::is_catalog(right), has_hash_key(&conditions, left_width));
    let mut args = right.outer_arguments();
    let (mut filters, mut tests, mut above) = (Vec::new(), Vec::new(), Vec::new());
    for mut condition in conditions {
        let side = side(&condition, left_width);
        parameterize_condition(&mut condition, left_width, &mut args);
        // Any other condition stays above `right`. If it were pushed down, it could fail for rows that the joins inside `right` remove.
        let is_pushed = match is_catalog {
            true => system_join::condition_share(right, &condition).is_some(),
            false => !may_fail(&condition),
        };
        match side {
            Side::Right => filters.push(condition),
            _ if is_pushed => tests.push(condition),
            _ => above.push(condition),
        }
    }
    let is_catalog_key =
        |test: &Expr| system_join::condition_share(right, test).is_some_and(|share| share < 1.0);
    if is_catalog && !tests.iter().any(is_catalog_key) {
        return None;
    }
    filters.extend(tests);
    if !is_catalog {
        indexed_share(cx, right, &filters)?;
    }
    let rows = build_restricted(cx, right.clone(), Request::new(filters, needed)).only(needed);
    above.iter_mut().for_each(|condition| rows.remap(condition));
    let apply = Apply { kind, outer_refs: args, locks_rows: false, left_width, right_width: rows.width };
    let (each, whole) = (estimate(&rows.plan), estimate(whole));
    let max_rows = (whole.total / each.total) as usize;
    (max_rows > 0).then(|| IndexLookupJoin {
        right_plan: Arc::new(filtered(rows.plan, above)),
        apply: Arc::new(apply),
        target: match is_catalog {
            true => LookupTarget::Catalog { rows: each.rows, cost: each.total, max_rows },
            false => LookupTarget::Query,
        },
        break_even_rows: break_even_rows(each, whole),
        matches: each.rows,
        batched: None,
        always_uses_lookup: !has_keys && each.total < whole.rows * COMPARE,
    })
}

fn has_hash_key(conditions: &[Expr], left_width: usize) -> bool {
    conditions.iter().any(|condition| hash_key(condition, left_width).is_some())
}

fn reads_only_tables(rel: &Rel) -> bool {
    let mut all = match rel {
        Rel::CteScan(query, args) => args.is_empty() && query.inlined().is_some_and(reads_only_tables),
        Rel::Functions(items, _) => ForeignScan::of(items).is_some_and(|scan| scan.locking.is_none()),
        Rel::System(..) | Rel::WorkTableScan(_) | Rel::RowCopy(..) => false,
        Rel::Values { .. } | Rel::SingleRow => false,
        _ => true,
    };
    rel.each_input(&mut |input| all = all && reads_only_tables(input));
    all
}

/// Estimates the fraction of a relation's rows that satisfy `conditions`, if indexes find them by the values of outer references.
pub(super) fn indexed_share(cx: &PlannerContext, rel: &Rel, conditions: &[Expr]) -> Option<f64> {
    let is_outer = |expr: &Expr| expr.any_subexpr(&mut |part| matches!(part, Expr::Outer(_)));
    if !conditions.iter().any(is_outer) {
        return None;
    }
    let of_side = |wanted: Side, width: usize| {
        conditions
            .iter()
            .filter(move |condition| side(condition, width) == wanted)
            .cloned()
            .collect::<Vec<_>>()
    };
    match rel {
        Rel::Table { table, locking: None, .. } => {
            let path = access::choose(cx, table, conditions, access::Output::default());
            let keyed: Vec<Expr> =
                conditions.iter().filter(|condition| is_outer(condition)).cloned().collect();
            (key_use(&path, &is_outer) != KeyUse::None)
                .then(|| combined_selectivity(&keyed, &|column| Some(TableColumn { table, column })))
        }
        Rel::Filter(input, condition) | Rel::SecurityBarrier(input, condition) => {
            let mut conditions = conditions.to_vec();
            security::retain_for_access(rel, &mut conditions);
            condition.clone().collect_conjuncts(&mut conditions);
            indexed_share(cx, input, &conditions)
        }
        // The server is assumed to have an index. Few rows are looked up, so little is lost if it has none.
        Rel::Functions(items, _) => {
            let has_key = foreign_scan::has_lookup_key(ForeignScan::of(items)?, conditions);
            has_key.then(|| combined_selectivity(conditions, &|_| None))
        }
        Rel::Sort(input, _) | Rel::Distinct(input, _) => indexed_share(cx, input, conditions),
        Rel::Project(input, exprs) => indexed_share(cx, input, &below_projection(conditions, exprs)),
        Rel::Aggregate { input, keys, always, .. } if always.is_empty() => {
            let keys: Vec<Expr> = keys.iter().map(|(key, _)| key.clone()).collect();
            indexed_share(cx, input, &below_projection(conditions, &keys))
        }
        Rel::Join { kind, left, right, .. } if *kind != JoinKind::Full => {
            let width = left.width();
            indexed_share(cx, left, &of_side(Side::Left, width)).or_else(|| {
                let mut of_right = of_side(Side::Right, width);
                of_right.iter_mut().for_each(|condition| condition.shift_columns(&|n| n - width));
                indexed_share(cx, right, &of_right)
            })
        }
        Rel::Partitions { of, inputs, .. } if partitions::is_template(inputs) => {
            indexed_share(cx, &Rel::Append(partitions::sample_scans(of, inputs)), conditions)
        }
        Rel::Append(inputs) | Rel::Partitions { inputs, .. } => {
            inputs.iter().filter_map(|input| indexed_share(cx, input, conditions)).reduce(f64::min)
        }
        Rel::CteScan(query, args) if args.is_empty() => indexed_share(cx, query.inlined()?, conditions),
        _ => None,
    }
}

/// Rewrites conditions on the output of a projection into conditions on its input, and drops those that are large or read other
/// columns than `exprs`.
pub(super) fn below_projection(conditions: &[Expr], exprs: &[Expr]) -> Vec<Expr> {
    let is_small = |expr: &Expr| !expr.has_more_nodes_than(TRACED_NODES_MAX);
    let is_traced = |condition: &&Expr| {
        is_small(condition)
            && !condition.any_subexpr(
                &mut |part| matches!(part, Expr::Column(n) if !exprs.get(*n).is_some_and(is_small)),
            )
    };
    let mut traced: Vec<Expr> = conditions.iter().filter(is_traced).cloned().collect();
    traced.iter_mut().for_each(|condition| condition.substitute_columns(exprs));
    traced
}

fn scan_access(plan: &Plan) -> Option<&AccessPath> {
    match plan {
        Plan::Scan(scan) => Some(&scan.access),
        Plan::Filter(input, _) => scan_access(input),
        _ => None,
    }
}

/// How an access path uses the left row's values. An open range counts as no use, because it returns too many rows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum KeyUse {
    None,
    ClosedRange,
    Equality,
}

fn key_use(path: &AccessPath, is_keyed: &dyn Fn(&Expr) -> bool) -> KeyUse {
    match path {
        AccessPath::Index(access) | AccessPath::Adaptive(access, _) => index_key_use(access, is_keyed),
        AccessPath::Union { scans, .. } => least_key_use(scans, is_keyed),
        AccessPath::RowIds(ids) if ids.exprs().iter().any(is_keyed) => KeyUse::Equality,
        _ => KeyUse::None,
    }
}

fn least_key_use(scans: &[IndexAccess], is_keyed: &dyn Fn(&Expr) -> bool) -> KeyUse {
    scans.iter().map(|scan| index_key_use(scan, is_keyed)).min().unwrap_or(KeyUse::None)
}

fn index_key_use(access: &IndexAccess, is_keyed: &dyn Fn(&Expr) -> bool) -> KeyUse {
    if !access.is_skip_scan() && access.equality_prefix.iter().flat_map(KeyValues::exprs).any(is_keyed) {
        return KeyUse::Equality;
    }
    let ranges = &access.next_column_ranges;
    let is_closed = |range: &access::Bounds| {
        range.lower.as_ref().zip(range.upper.as_ref()).is_some_and(|(a, b)| is_keyed(&a.0) || is_keyed(&b.0))
    };
    let own =
        if !ranges.is_empty() && ranges.iter().all(is_closed) { KeyUse::ClosedRange } else { KeyUse::None };
    own.max(least_key_use(&access.alternatives, is_keyed))
}
