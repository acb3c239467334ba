//! Row count and cost estimates. The unit of cost is PostgreSQL's: one sequential page read. The constants model this executor,
//! where pages are in memory and a lookup by row ID costs as much as reading sixteen rows sequentially.

use sextant_catalog::{IndexEntryKind, TableInfo};
use sextant_expr::foreign::ForeignScan;
use sextant_expr::immutable::index_expr_tree;
use sextant_expr::rel::{JoinKind, SetOperation};
use sextant_expr::{Expr, SpilledRows, immutable};

use super::access::range_share;
use super::cte::estimate_cte;
use super::selectivity::TableColumn;
use super::{AccessPath, Aggregation, IndexAccess, Join, LookupTarget, Plan, Scan, correlated, selectivity};

/// The cost of reading one row sequentially and evaluating its filter.
pub(super) const ROW: f64 = 0.02;
/// The cost of looking up one row by index or by row ID.
pub(super) const LOOKUP: f64 = 16.0 * ROW;
/// The cost of fetching one row when the table is in index order, so that the rows are adjacent.
const NEIGHBOUR: f64 = 2.0 * ROW;
/// The cost of producing one row from an index entry.
const ENTRY: f64 = 3.0 * ROW;
/// The cost of inserting one row into a hash table.
pub(super) const BUILD: f64 = 0.03;
/// The cost of one hash table lookup.
pub(super) const PROBE: f64 = 0.015;
/// The cost of producing one output row.
pub(super) const EMIT: f64 = 0.01;
/// The cost of comparing two rows.
pub(super) const COMPARE: f64 = 0.0025;
/// The cost of finding the next value of the first column in a skip scan.
const SKIP: f64 = 8.0 * LOOKUP;
/// The cost of starting an incremental operator for one group.
const GROUP_START: f64 = 2.0 * LOOKUP;
/// The assumed number of rows in an iteration of a recursive CTE. A join adapts if there are many more.
const WORKING_ROWS: f64 = 10.0;
/// The cost of starting the scan of a system relation.
const SYSTEM_SCAN: f64 = 10.0 * ROW;
/// The cost of computing one row of a system relation.
const SYSTEM_ROW: f64 = 5.0 * ROW;
/// The assumed number of elements in an array of a system relation.
const KEY_COLUMNS: f64 = 2.0;
/// The cost of decoding a row and storing it in the hash table of a join.
const LOAD: f64 = 4.0 * ROW;
/// A table with at most this many rows is assumed to be cached, and to be read by one worker. In a larger one, each row that a lookup
/// finds may need a page of its own.
pub(super) const SERIAL_SCAN_ROWS: f64 = 160_000.0;
/// The factor by which parallel workers are assumed to speed up a scan.
const PARALLEL_GAIN: f64 = 2.0;
/// The cost of a row that a vector search finds and fetches, and that its filter rejects. A sequential scan computes no distance for it.
const REJECTED_VECTOR: f64 = LOOKUP;
/// The cost of a query on a foreign server, and of fetching one of its rows.
const REMOTE_QUERY: f64 = 20.0;
const REMOTE_ROW: f64 = 1.0;
/// The default row count when nothing is known.
const UNKNOWN: f64 = 1000.0;
/// The assumed width of a computed column, in bytes.
const COMPUTED: f64 = 8.0;

/// The estimated row count and cost of a plan.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Estimate {
    pub(crate) rows: f64,
    /// The cost until the first row is produced.
    pub(crate) startup: f64,
    /// The cost of producing all rows.
    pub(crate) total: f64,
}

impl Estimate {
    fn new(rows: f64, startup: f64, total: f64) -> Estimate {
        Estimate { rows: rows.max(1.0), startup, total: total.max(startup) }
    }

    /// Adds `cost` for each row.
    fn plus_per_row(self, cost: f64) -> Estimate {
        Estimate { total: self.total + self.rows * cost, ..self }
    }

    /// Models a blocking operator, which consumes all input at `cost` per row before it produces `rows` rows.
    fn blocking(self, rows: f64, cost: f64) -> Estimate {
        let startup = self.total + self.rows * cost;
        Estimate::new(rows, startup, startup + rows * EMIT)
    }
}

/// Returns the estimated row count of a table. A table that was never analyzed gets a default minimum, because most tables grow.
pub(super) fn rows_of(table: &TableInfo) -> f64 {
    let least = if table.table_statistics().is_some() { 1.0 } else { UNKNOWN };
    table.estimated_row_count().max(least)
}

pub(crate) fn estimate(plan: &Plan) -> Estimate {
    match plan {
        Plan::One => Estimate::new(1.0, 0.0, 0.01),
        Plan::Scan(scan) => of_scan(scan),
        Plan::Values(rows, _) => Estimate::new(rows.len() as f64, 0.0, rows.len() as f64 * EMIT),
        Plan::Functions(items, _) if let Some(scan) = ForeignScan::of(items) => {
            let rows = matching_rows(&scan.relation.table, scan.conditions());
            Estimate::new(rows, REMOTE_QUERY, REMOTE_QUERY + rows * REMOTE_ROW)
        }
        Plan::Functions(items, _) => {
            let is_array = items.iter().all(|item| item.source.name() == "unnest");
            let rows = match items.first().and_then(SpilledRows::of_scan) {
                Some(spilled) => spilled.row_count() as f64,
                None if is_array => selectivity::LISTED_VALUES,
                None => UNKNOWN,
            };
            Estimate::new(rows, 0.0, rows * EMIT)
        }
        Plan::ProjectSet(input, _) => {
            let input = estimate(input);
            Estimate { rows: input.rows * 10.0, ..input.plus_per_row(10.0 * EMIT) }
        }
        Plan::System(scan) => Estimate::new(scan.rows, SYSTEM_SCAN, SYSTEM_SCAN + scan.rows * SYSTEM_ROW),
        Plan::WorkTableScan(_) => Estimate::new(WORKING_ROWS, 0.0, WORKING_ROWS * ROW),
        Plan::Filter(input, filter) => {
            let share = match &**input {
                Plan::System(scan) => scan.share,
                _ => selectivity::combined_selectivity(std::slice::from_ref(filter), &|n| origin(input, n)),
            };
            let input = estimate(input);
            let each = if filter.is_costly() { input.rows * LOOKUP } else { input.rows * COMPARE };
            Estimate::new(input.rows * share, input.startup, input.total + each)
        }
        Plan::Project(input, _) => estimate(input).plus_per_row(COMPARE),
        Plan::Join(left, right, join) => of_join(left, right, join),
        Plan::Apply(left, right, apply) => {
            let (left, right) = (estimate(left), estimate_beside(left, right));
            let rows = if apply.kind.outputs_left_only() { left.rows / 2.0 } else { left.rows * right.rows };
            Estimate::new(rows, left.startup + right.startup, left.total + left.rows * right.total)
        }
        Plan::CteScan(query, _) => {
            let rows = estimate_cte(query).rows;
            Estimate::new(rows, 0.0, rows * EMIT)
        }
        Plan::Recursive(base, step, _) => {
            let (base, step) = (estimate(base), estimate(step));
            let rows = base.rows + 10.0 * step.rows;
            Estimate::new(rows, base.startup, base.total + 10.0 * step.total)
        }
        Plan::Aggregate(input, of) => {
            let below = estimate(input);
            below.blocking(groups(input, of, below.rows), BUILD)
        }
        Plan::Window(input, _) => estimate(input).plus_per_row(BUILD),
        Plan::Sort(input, _) => {
            let input = estimate(input);
            input.blocking(input.rows, COMPARE * input.rows.max(2.0).log2())
        }
        Plan::Copied(input, _) | Plan::Choice(_, input, _) => estimate(input),
        Plan::Lock(input, _) => estimate(input).plus_per_row(LOOKUP),
        Plan::Limit(input, limit, offset) => {
            let count = |expr: &Option<std::sync::Arc<Expr>>| {
                let value = immutable::constant(expr.as_ref()?)?;
                value.as_i64().map(|count| count as f64)
            };
            let input = estimate(input);
            let wanted = if limit.is_none() { input.rows } else { count(limit).unwrap_or(input.rows / 10.0) };
            let part = |rows: f64| {
                input.startup + (input.total - input.startup) * (rows / input.rows).clamp(0.0, 1.0)
            };
            let skipped = count(offset).unwrap_or(0.0).clamp(0.0, input.rows);
            let rows = wanted.min(input.rows - skipped);
            Estimate::new(rows, part(skipped), part(skipped + rows))
        }
        Plan::Ties(input, _) => {
            let input = estimate(input);
            Estimate { rows: (input.rows / 10.0).max(1.0), ..input }
        }
        Plan::Distinct(input, types) => {
            let below = estimate(input);
            let columns: Vec<Expr> = (0..types.len()).map(Expr::Column).collect();
            below.blocking(distinct(input, columns.iter(), below.rows), BUILD)
        }
        Plan::DistinctOn(input, keys) => {
            let below = estimate(input);
            let rows = distinct(input, keys.iter().map(|(key, _)| key), below.rows);
            Estimate { rows, ..below.plus_per_row(COMPARE) }
        }
        Plan::Append(inputs, pruning) => {
            let all: Vec<Estimate> = inputs.iter().map(estimate).collect();
            let weight = pruning.as_ref().map_or(1.0, |pruning| pruning.sample_weight());
            let sum = |of: fn(&Estimate) -> f64| all.iter().map(of).sum::<f64>() * weight;
            Estimate::new(
                sum(|one| one.rows),
                all.first().map_or(0.0, |one| one.startup),
                sum(|one| one.total),
            )
        }
        Plan::MergeAppend(inputs, pruning, _) => {
            let all: Vec<Estimate> = inputs.iter().map(estimate).collect();
            let weight = pruning.as_ref().map_or(1.0, |pruning| pruning.sample_weight());
            let sum = |of: fn(&Estimate) -> f64| all.iter().map(of).sum::<f64>() * weight;
            let startup = sum(|one| one.startup + (one.total - one.startup) / one.rows);
            Estimate::new(sum(|one| one.rows), startup, sum(|one| one.total)).plus_per_row(BUILD)
        }
        Plan::Incremental(operator, keys) => {
            let whole = estimate(operator);
            let Some(input) = operator.grouped_input() else { return whole };
            let below = estimate(input);
            let groups = distinct(input, keys.iter().map(|key| &key.expr), below.rows);
            let total = whole.total + groups * GROUP_START;
            Estimate::new(whole.rows, below.startup + (total - below.startup) / groups, total)
        }
        Plan::SetOp(left, right, operation, ..) => {
            let (left, right) = (estimate(left), estimate(right));
            let rows = match operation {
                SetOperation::Intersect => left.rows.min(right.rows) / 2.0,
                SetOperation::Except | SetOperation::Union => left.rows / 2.0,
            };
            let total = left.total + right.total + (left.rows + right.rows) * BUILD;
            Estimate::new(rows, total, total + rows * EMIT)
        }
    }
}

/// Estimates the right side of a join. If that is a set-returning function and the left side starts with a system relation, the
/// function is assumed to expand a short array, such as the columns of a key.
fn estimate_beside(left: &Plan, right: &Plan) -> Estimate {
    fn leftmost(plan: &Plan) -> &Plan {
        match plan {
            Plan::Filter(input, _)
            | Plan::Project(input, _)
            | Plan::Join(input, ..)
            | Plan::Apply(input, ..) => leftmost(input),
            _ => plan,
        }
    }
    match right {
        Plan::Filter(input, _) | Plan::Project(input, _) if matches!(**input, Plan::Functions(..)) => {
            estimate_beside(left, input)
        }
        Plan::Functions(..) if matches!(leftmost(left), Plan::System(_)) => {
            Estimate::new(KEY_COLUMNS, 0.0, ROW)
        }
        _ => estimate(right),
    }
}

/// Traces an output column of a plan back to the table column that it comes from.
pub(super) fn origin(plan: &Plan, column: usize) -> Option<TableColumn<'_>> {
    match plan {
        Plan::Scan(scan) => {
            (column < scan.table.columns.len()).then_some(TableColumn { table: &scan.table, column })
        }
        Plan::Filter(input, _)
        | Plan::Sort(input, _)
        | Plan::Limit(input, ..)
        | Plan::Ties(input, _)
        | Plan::Distinct(input, _)
        | Plan::DistinctOn(input, _)
        | Plan::ProjectSet(input, _)
        | Plan::Copied(input, _)
        | Plan::Choice(_, input, _)
        | Plan::Window(input, _) => origin(input, column),
        Plan::Lock(input, _) | Plan::Incremental(input, _) => origin(input, column),
        Plan::Project(input, exprs) => match exprs.get(column)? {
            Expr::Column(n) => origin(input, *n),
            _ => None,
        },
        Plan::Join(left, _, join) if column < join.left_width => origin(left, column),
        Plan::Join(_, right, join) => origin(right, column - join.left_width),
        Plan::Apply(left, _, apply) if column < apply.left_width => origin(left, column),
        Plan::Aggregate(input, of) => match &of.group_keys.get(column)?.0 {
            Expr::Column(n) => origin(input, *n),
            _ => None,
        },
        Plan::Append(inputs, _) | Plan::MergeAppend(inputs, ..) => origin(inputs.first()?, column),
        _ => None,
    }
}

fn of_scan(scan: &Scan) -> Estimate {
    let table = &*scan.table;
    let mut filters = Vec::new();
    scan.filter.iter().for_each(|filter| filter.clone().collect_conjuncts(&mut filters));
    let total = access_cost(table, &filters, &scan.access);
    let rows = matching_rows(table, &filters);
    match &scan.access {
        AccessPath::Table => Estimate::new(rows, 0.0, total),
        AccessPath::RowIdRange(range) => Estimate::new(rows * range_share(table, range), LOOKUP, total),
        AccessPath::RowIds(_) => Estimate::new(rows.min(total / LOOKUP), LOOKUP, total),
        AccessPath::Method(access) => {
            let startup = access.index.store.method().map_or(1.0, |method| method.cost().startup) * LOOKUP;
            let rejected =
                if access.index.entries == IndexEntryKind::Vectors { rows_of(table) - rows } else { 0.0 };
            Estimate::new(rows, startup, total + rejected * REJECTED_VECTOR)
        }
        _ => Estimate::new(rows, LOOKUP, total),
    }
}

fn matching_rows(table: &TableInfo, filters: &[Expr]) -> f64 {
    rows_of(table) * selectivity::combined_selectivity(filters, &|column| Some(TableColumn { table, column }))
}

/// Returns the cost of reading all rows of an access path.
pub(super) fn access_cost(table: &TableInfo, filters: &[Expr], path: &AccessPath) -> f64 {
    let sequential = rows_of(table) * ROW;
    match path {
        AccessPath::Table => sequential,
        AccessPath::Method(access) => {
            let answered: Vec<Expr> =
                access.conditions.iter().map(|(condition, _)| condition.clone()).collect();
            let found = matching_rows(table, &answered);
            access
                .index
                .store
                .method()
                .map_or(sequential, |method| (method.cost().startup + found * method.cost().per_row) * LOOKUP)
        }
        AccessPath::Index(access) => index_scan_cost(table, filters, access),
        AccessPath::Adaptive(access, _) => index_scan_cost(table, filters, access).min(sequential),
        AccessPath::Union { cost, .. } => *cost,
        AccessPath::RowIdRange(range) => sequential * range_share(table, range),
        AccessPath::RowIds(ids) => {
            LOOKUP * ids.count().map_or(selectivity::LISTED_VALUES, |count| count as f64)
        }
    }
}

/// Returns the cost of an index scan.
pub(super) fn index_scan_cost(table: &TableInfo, filters: &[Expr], access: &IndexAccess) -> f64 {
    let first = access.index.columns.first().and_then(|part| part.column());
    let keys: f64 = access.equality_prefix.iter().map(|values| values.count().unwrap_or(1) as f64).product();
    let mut descents =
        LOOKUP * keys * access.next_column_ranges.len().max(access.alternatives.len()).max(1) as f64;
    if let Some(column) = first.filter(|_| access.is_skip_scan()) {
        descents = (descents + SKIP) * TableColumn { table, column }.distinct();
    }
    let found = (rows_of(table) * index_selectivity(table, filters, access)).max(1.0);
    // The more the table's order correlates with the index, the more of the fetched rows are adjacent.
    let known = first.and_then(|column| table.column_statistics(column));
    let order = known.map_or(0.0, |known| known.correlation * known.correlation);
    let fetched = NEIGHBOUR * order + LOOKUP * (1.0 - order);
    // A writer builds the visibility map of an index soon after scans begin to need it.
    let is_index_only = access.is_index_only && table.store.supports_visibility_maps();
    descents + found * if is_index_only { ENTRY.min(0.75 * fetched) } else { fetched }
}

/// Returns the fraction of the table's rows that an index scan finds.
fn index_selectivity(table: &TableInfo, filters: &[Expr], access: &IndexAccess) -> f64 {
    if access.is_point() && access.key_subquery_index().is_none() {
        return 0.0;
    }
    let mut led: Vec<Expr> =
        filters.iter().filter(|filter| access.constrains_key_columns(filter)).cloned().collect();
    let predicate = access.index.predicate.as_deref().map(index_expr_tree);
    led.extend(predicate.filter(|predicate| !access.constrains_key_columns(predicate)).cloned());
    selectivity::combined_selectivity(&led, &|column| Some(TableColumn { table, column }))
}

fn of_join(left: &Plan, right: &Plan, join: &Join) -> Estimate {
    let (first, second) = (estimate(left), estimate_beside(left, right));
    if let Some(LookupTarget::Catalog { rows, cost, .. }) =
        join.index_lookup.as_ref().map(|lookup| &lookup.target)
    {
        let rows = first.rows * if join.kind.outputs_left_only() { 0.5 } else { *rows };
        let cost = (first.rows * cost).min(second.total + second.rows * BUILD + first.rows * PROBE);
        return Estimate::new(rows, first.startup, first.total + cost + rows * EMIT);
    }
    let distinct = |plan: &Plan, expr: &Expr, rows: f64| {
        let known = selectivity::column_of(expr).and_then(|n| origin(plan, n));
        known.map_or(rows / 10.0, TableColumn::distinct).clamp(1.0, rows.max(1.0))
    };
    let mut share = 1.0;
    for (a, b, _) in &join.hash_keys {
        share /= distinct(left, a, first.rows).max(distinct(right, b, second.rows));
    }
    // Several join columns are usually parts of one key and not independent, so put a lower limit on their
    // combined selectivity.
    share = share
        .max(1.0 / first.rows.max(second.rows).max(1.0) * f64::from(u8::from(!join.hash_keys.is_empty())));
    if let Some(filter) = &join.filter {
        let columns = |n: usize| match n.checked_sub(join.left_width) {
            None => origin(left, n),
            Some(n) => origin(right, n),
        };
        share *= selectivity::combined_selectivity(std::slice::from_ref(filter), &columns);
    }
    let pairs = first.rows * second.rows * share;
    let found = (second.rows * share).min(1.0);
    let rows = match join.kind {
        JoinKind::Inner => pairs,
        JoinKind::Left => pairs.max(first.rows),
        JoinKind::Full => pairs.max(first.rows).max(second.rows),
        JoinKind::Semi => first.rows * found,
        JoinKind::Anti => first.rows * (1.0 - found).max(0.01),
    };
    let looked_up = join.index_lookup.as_ref().and_then(|lookup| {
        let most = match &lookup.target {
            LookupTarget::Table(table) => lookup.max_table_lookups(rows_of(table)),
            LookupTarget::Query | LookupTarget::Catalog { .. } => max_query_lookups(lookup.break_even_rows),
        };
        let is_used = lookup.always_uses_lookup || first.rows <= most;
        is_used.then(|| first.total + first.rows * estimate(&lookup.right_plan).total)
    });
    let met = if join.hash_keys.is_empty() { first.rows * second.rows * COMPARE } else { first.rows * PROBE };
    let startup = first.startup + second.total + second.rows * BUILD;
    let hashed = startup + first.total - first.startup + met + rows * EMIT;
    match looked_up {
        Some(cost) => Estimate::new(rows, first.startup + LOOKUP, cost + rows * EMIT),
        None => Estimate::new(rows, startup, hashed),
    }
}

/// Returns the number of lookups that cost as much as scanning a table of `rows` rows, if each finds `matches` rows. Workers share
/// lookups in batches as they share the scan.
pub(super) fn max_lookup_rows(rows: f64, matches: f64, is_batched: bool) -> f64 {
    let (shared, gain) = ((rows - SERIAL_SCAN_ROWS).max(0.0), if is_batched { 1.0 } else { PARALLEL_GAIN });
    (rows - shared + shared / (gain * matches.max(1.0))) * ROW / LOOKUP
}

/// Returns the number of lookups that cost as much as hashing `rows` rows, if each fetches `fetched` rows.
pub(super) fn lookups_per_load(rows: f64, fetched: f64) -> f64 {
    rows.min(SERIAL_SCAN_ROWS) * LOAD / (LOOKUP * fetched.max(1.0))
}

/// Like [`max_lookup_rows`], for a query that costs as much as `lookups` lookups if it runs serially.
pub(super) fn max_query_lookups(lookups: usize) -> f64 {
    max_lookup_rows(lookups as f64 * LOOKUP / ROW, PARALLEL_GAIN, false).round()
}

fn groups(input: &Plan, of: &Aggregation, rows: f64) -> f64 {
    if of.group_keys.is_empty() {
        1.0
    } else {
        distinct(input, of.group_keys.iter().map(|(key, _)| key), rows)
    }
}

/// Estimates the number of distinct values of `keys` among `rows` rows.
fn distinct<'e>(input: &Plan, keys: impl Iterator<Item = &'e Expr>, rows: f64) -> f64 {
    let mut columns: Vec<_> =
        keys.map(|key| selectivity::column_of(key).and_then(|n| origin(input, n))).collect();
    let joint = correlated::take_distinct_count(&mut columns);
    let others: f64 = columns.into_iter().map(|known| known.map_or(200.0, TableColumn::distinct)).product();
    (joint * others).clamp(1.0, rows)
}

/// Estimates the width of a plan's output row in bytes.
pub(crate) fn width(plan: &Plan) -> f64 {
    let column = |known: Option<TableColumn<'_>>| match known {
        Some(TableColumn { table, column }) => {
            let ty = table.columns[column].ty;
            let known = table.column_statistics(column).map(|known| known.width);
            known.unwrap_or(if ty.is_fixed_length() { f64::from(ty.len()) } else { 32.0 })
        }
        None => COMPUTED,
    };
    match plan {
        Plan::One => 0.0,
        Plan::Scan(scan) => {
            let wanted = (0..scan.table.columns.len()).filter(|n| scan.needed_columns[*n]);
            wanted.map(|n| column(origin(plan, n))).sum()
        }
        Plan::Project(input, exprs) => {
            let of = |expr: &Expr| match expr {
                Expr::Column(n) => column(origin(input, *n)),
                _ => COMPUTED,
            };
            exprs.iter().map(of).sum()
        }
        Plan::Aggregate(input, of) => {
            let keys = of.group_keys.iter().map(|(key, _)| selectivity::column_of(key));
            let keys = keys.map(|n| column(n.and_then(|n| origin(input, n)))).sum::<f64>();
            keys + of.calls.len() as f64 * COMPUTED
        }
        Plan::Join(left, _, join) if join.kind.outputs_left_only() => width(left),
        Plan::Join(left, right, _) => width(left) + width(right),
        Plan::Apply(left, right, _) => width(left) + width(right),
        Plan::Filter(input, _)
        | Plan::Sort(input, _)
        | Plan::Limit(input, ..)
        | Plan::Ties(input, _)
        | Plan::Distinct(input, _)
        | Plan::DistinctOn(input, _)
        | Plan::Copied(input, _)
        | Plan::Choice(_, input, _)
        | Plan::SetOp(input, ..) => width(input),
        Plan::Lock(input, _) | Plan::Incremental(input, _) => width(input),
        Plan::Window(input, of) => width(input) + of.calls.len() as f64 * COMPUTED,
        Plan::ProjectSet(input, sets) => width(input) + sets.len() as f64 * COMPUTED,
        Plan::Append(inputs, _) | Plan::MergeAppend(inputs, ..) => inputs.first().map_or(0.0, width),
        Plan::Values(_, columns) => *columns as f64 * COMPUTED,
        Plan::CteScan(query, _) => query.column_count as f64 * COMPUTED,
        Plan::Recursive(base, ..) => width(base),
        Plan::WorkTableScan(working) => working.column_count as f64 * COMPUTED,
        Plan::Functions(items, _) => items.len() as f64 * COMPUTED,
        Plan::System(scan) => scan.relation.columns.len() as f64 * COMPUTED,
    }
}
