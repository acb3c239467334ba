//! The planner, which turns the logical tree into a physical plan. Plans are immutable and shared by all executions.
//!
//! Conditions are pushed down to the relations they refer to. A table's conditions determine its access path (`access`), and a
//! sort is omitted if the plan below it provides the order (`ordering`). Joins are simplified (`rewrites`), and their order is chosen
//! from the statistics of ANALYZE (`order`, `estimate`, `selectivity`).
//!
//! Subqueries and CTEs are planned on first use (`subquery`, `cte`), and `explain` prints plans. The logical
//! tree is defined in [`sextant_expr::rel`], so this crate does not depend on the binder.

mod access;
mod aggregate;
mod apply;
mod correlated;
mod cte;
mod decorrelate_aggregate;
mod deferral;
mod deprecated;
mod effects;
mod element_selectivity;
mod estimate;
pub mod explain;
mod fallibility;
mod guards;
mod hashed_exists;
mod index_method;
mod instrumentation;
mod join;
mod lookup;
mod method_join;
mod min_max;
mod nullable_side;
mod order;
mod ordering;
mod partitions;
mod placement;
mod postpone;
mod pushdown;
mod remapped;
mod replanning;
mod rewrites;
mod row_marks;
mod selectivity;
mod semi_join_recheck;
mod shape;
mod skew;
mod subplan;
mod subquery;
mod switches;
mod system_join;
mod system_scan;
mod table_scan;
mod term;
mod time_bounds;
mod unoptimized;
mod waiting_keys;
mod window;

use std::sync::Arc;

pub use access::{AccessPath, Bounds, IndexAccess, KeyValues};
pub use cte::CtePlan;
pub(crate) use estimate::{Estimate, estimate};
pub use explain::{ExplainOutput, Value};
pub use hashed_exists::HashedExists;
pub use index_method::MethodAccess;
pub use instrumentation::{Instrumentation, NodeCounter, NodeStatistics, Work, format_millis};
pub use lookup::{IndexLookupJoin, LookupTarget};
pub use partitions::fixed_keys::share_fixed_keys;
pub use partitions::{PartitionLocks, PartitionPruning, PartitionRecorder, ReachableScans};
pub use row_marks::{RowMarks, can_lock_in_scan};
pub use semi_join_recheck::SemiJoinRecheck;
use sextant_catalog::{EntryDecoder, TableInfo};
use sextant_expr::rel::{
    AggregateCall, Cte, JoinKind, Rel, RowLocking, SetOperation, WindowGroup, WorkingTable,
};
use sextant_expr::{Expr, FunctionScanItem, SortKey, immutable};
pub use sextant_session::parse::explain::Format;
use sextant_session::session::debug_switches::RewriteMode;
pub use sextant_session::session::planner_switches::{PlannerSwitches, Rewrite};
use sextant_values::{Datum, SqlType};
pub use shape::PlanShape;
pub use skew::FrequentValues;
pub use subplan::is_worth_looking_up;
pub use subquery::{PlannedSubquery, SubqueryPlans};
pub use system_scan::SystemScan;

use self::apply::Lateral;
use self::ordering::WantedOrder;
use self::remapped::RemappedPlan;
use self::rewrites::Rewritten;
use self::subplan::AsJoin;
use self::switches::{Switch, with_switches};

/// The most subqueries of one condition that become joins. Each makes the plan one level deeper.
const SUBQUERY_JOINS_MAX: usize = 100;
/// The assumed number of rows in each group of DISTINCT ON.
const DISTINCT_ON_GROUP_ROWS: f64 = 10.0;

/// A table scan.
#[derive(Debug)]
pub struct Scan {
    pub table: Arc<TableInfo>,
    pub alias: String,
    pub access: AccessPath,
    /// All conditions on the table, including those that the access path enforces, because a concurrently updated row is rechecked
    /// against them.
    pub filter: Option<Expr>,
    /// For a B-tree scan, the part of `filter` that does not hold for every row with a key in its ranges.
    pub remaining_filter: Option<Expr>,
    /// For an index-only scan, the decoder of the columns that are needed.
    pub entry_decoder: Option<EntryDecoder>,
    /// The columns that the query uses. The others are not decoded.
    pub needed_columns: Vec<bool>,
    /// The wanted columns whose out-of-line values are fetched.
    pub detoasted_columns: Vec<bool>,
    pub locking: Option<RowLocking>,
    /// Whether the row ID is appended as the last column.
    pub outputs_row_id: bool,
    /// Whether the scan finds the rows that the statement modifies.
    pub is_dml_target: bool,
    /// Whether rows may be fetched in table order, for locality, because the index order is not needed.
    pub may_fetch_in_table_order: bool,
}

/// The kind, conditions and strategies of a join.
#[derive(Debug)]
pub struct Join {
    pub kind: JoinKind,
    /// The hash keys: an expression over the left row, one over the right row, and the comparison type.
    pub hash_keys: Vec<(Expr, Expr, SqlType)>,
    /// The remaining join condition, over the columns of both rows.
    pub filter: Option<Expr>,
    pub left_width: usize,
    pub right_width: usize,
    /// The index lookup strategy, used when there are few left rows.
    pub index_lookup: Option<IndexLookupJoin>,
}

impl Join {
    /// Whether the join looks up the matches of every left row, which keeps the left rows in order.
    fn is_nested_loop_of_lookups(&self) -> bool {
        self.index_lookup.as_ref().is_some_and(|lookup| lookup.always_uses_lookup)
    }
}

/// A nested-loop join whose right side is run once for each left row.
#[derive(Debug)]
pub struct Apply {
    pub kind: JoinKind,
    /// The outer references of the right side, as expressions over the left row.
    pub outer_refs: Vec<Expr>,
    /// Whether the right side locks rows, and so must not run ahead of the consumer.
    pub locks_rows: bool,
    pub left_width: usize,
    pub right_width: usize,
}

/// The parameters of `FETCH FIRST ... WITH TIES`.
#[derive(Debug)]
pub struct WithTiesParams {
    pub keys: Vec<SortKey>,
    pub limit: Expr,
    pub offset: Option<Expr>,
}

/// The parameters of a recursive CTE.
#[derive(Debug)]
pub struct RecursiveUnion {
    pub working_table: Arc<WorkingTable>,
    /// The column types for removing duplicates under UNION, or `None` for UNION ALL.
    pub distinct_types: Option<Vec<SqlType>>,
}

#[derive(Debug)]
pub struct Aggregation {
    pub group_keys: Vec<(Expr, SqlType)>,
    pub calls: Vec<AggregateCall>,
    /// The keys of groups that exist even without input rows.
    pub empty_input_groups: Vec<Vec<Datum>>,
}

/// A node of a physical query plan.
#[derive(Debug)]
pub enum Plan {
    One,
    Scan(Arc<Scan>),
    Values(Arc<Vec<Vec<Expr>>>, usize),
    /// A function scan over one or more functions. The flag is true for WITH ORDINALITY.
    Functions(Arc<Vec<FunctionScanItem>>, bool),
    /// Evaluates set-returning functions for each input row.
    ProjectSet(Box<Plan>, Arc<Vec<FunctionScanItem>>),
    System(Arc<SystemScan>),
    Filter(Box<Plan>, Arc<Expr>),
    Project(Box<Plan>, Arc<Vec<Expr>>),
    /// A join of a left and a right input. The right input is materialized, and hashed if there are keys.
    Join(Box<Plan>, Box<Plan>, Arc<Join>),
    /// A nested loop that runs the right input once for each left row.
    Apply(Box<Plan>, Arc<Plan>, Arc<Apply>),
    /// A scan of a materialized CTE, with its outer references.
    CteScan(Arc<Cte>, Arc<Vec<Expr>>),
    /// A recursive union of a non-recursive term and a recursive term.
    Recursive(Box<Plan>, Arc<Plan>, Arc<RecursiveUnion>),
    WorkTableScan(Arc<WorkingTable>),
    Aggregate(Box<Plan>, Arc<Aggregation>),
    Window(Box<Plan>, Arc<WindowGroup>),
    Sort(Box<Plan>, Arc<Vec<SortKey>>),
    /// Locks the source rows of each input row.
    Lock(Box<Plan>, Arc<RowMarks>),
    /// See [`Rel::RowCopy`].
    Copied(Box<Plan>, String),
    /// The input, the LIMIT count and the OFFSET count.
    Limit(Box<Plan>, Option<Arc<Expr>>, Option<Arc<Expr>>),
    /// A limit that also returns the rows that tie with the last one.
    Ties(Box<Plan>, Arc<WithTiesParams>),
    /// INTERSECT or EXCEPT. The flag is true for ALL.
    SetOp(Box<Plan>, Box<Plan>, SetOperation, bool, Arc<Vec<SqlType>>),
    Distinct(Box<Plan>, Arc<Vec<SqlType>>),
    DistinctOn(Box<Plan>, Arc<Vec<(Expr, SqlType)>>),
    /// The concatenation of several inputs. With run-time partition pruning, they are only a sample for estimates, and
    /// [`PartitionPruning::inputs_for_keys`] returns the plans that run.
    Append(Vec<Plan>, Option<Arc<PartitionPruning>>),
    /// Like `Append`, but merges inputs that are sorted by the keys.
    MergeAppend(Vec<Plan>, Option<Arc<PartitionPruning>>, Arc<Vec<SortKey>>),
    /// A `Sort`, `Aggregate` or `Distinct` whose input is sorted by the keys. It runs once for each group of rows with equal keys.
    Incremental(Box<Plan>, Arc<Vec<SortKey>>),
    /// Two plans with the same rows. The first runs if a value is frequent, and the second otherwise.
    Choice(Box<Plan>, Box<Plan>, Arc<FrequentValues>),
}

impl Plan {
    /// Returns a plan with `width` columns and no rows.
    fn nothing(width: usize) -> Plan {
        Plan::Values(Arc::new(Vec::new()), width)
    }

    /// Returns the input of an operator that [`Plan::Incremental`] can run.
    fn grouped_input(&self) -> Option<&Plan> {
        match self {
            Plan::Sort(input, _) | Plan::Aggregate(input, _) | Plan::Distinct(input, _) => Some(input),
            _ => None,
        }
    }

    /// Calls `f` on each direct input.
    fn for_each_input(&self, f: &mut dyn FnMut(&Plan)) {
        match self {
            Plan::One | Plan::Scan(_) | Plan::Values(..) | Plan::Functions(..) | Plan::System(_) => {}
            Plan::CteScan(..) | Plan::WorkTableScan(_) => {}
            Plan::Filter(input, _)
            | Plan::Project(input, _)
            | Plan::ProjectSet(input, _)
            | Plan::Sort(input, _)
            | Plan::Limit(input, ..)
            | Plan::Ties(input, _)
            | Plan::Distinct(input, _)
            | Plan::DistinctOn(input, _)
            | Plan::Aggregate(input, _)
            | Plan::Window(input, _)
            | Plan::Lock(input, _)
            | Plan::Copied(input, _)
            | Plan::Incremental(input, _) => f(input),
            Plan::Join(left, right, _) | Plan::SetOp(left, right, ..) | Plan::Choice(left, right, _) => {
                [&**left, right].into_iter().for_each(f)
            }
            Plan::Apply(left, right, _) | Plan::Recursive(left, right, _) => {
                [&**left, right].into_iter().for_each(f);
            }
            Plan::Append(inputs, _) | Plan::MergeAppend(inputs, ..) => inputs.iter().for_each(f),
        }
    }

    /// Returns the node's identity for instrumentation. This is its address, which is stable because plans do not move.
    pub fn node_id(&self) -> usize {
        match self {
            Plan::Scan(scan) => Arc::as_ptr(scan).addr(),
            other => std::ptr::from_ref(other).addr(),
        }
    }
}

/// What a parent node requires of the plan below it.
#[derive(Debug, Clone, Default)]
struct Request {
    /// The conditions that the rows must satisfy. Their columns need not be in `needed`, because the node that applies a condition
    /// marks its columns as needed.
    filters: Vec<Expr>,
    /// The columns that the parent uses, or `None` for all.
    needed: Option<Vec<bool>>,
    order: WantedOrder,
    /// The number of rows after which the parent stops reading, if it has a LIMIT. Only a sort uses it.
    row_goal: Option<f64>,
}

impl Request {
    fn new(filters: Vec<Expr>, needed: &[bool]) -> Request {
        Request { filters, needed: Some(needed.to_vec()), ..Request::default() }
    }

    fn needs(&self, column: usize) -> bool {
        self.needed.as_ref().is_none_or(|needed| needed.get(column).copied().unwrap_or(false))
    }

    /// Returns for each of `width` columns whether the parent uses it.
    fn needed_flags(&self, width: usize) -> Vec<bool> {
        (0..width).map(|column| self.needs(column)).collect()
    }

    /// Takes the filters for a node that applies them to its own rows of `width` columns, and marks their columns as needed.
    fn keep_filters(&mut self, width: usize) -> Vec<Expr> {
        let filters = std::mem::take(&mut self.filters);
        filters.iter().for_each(|filter| self.mark(width, filter));
        filters
    }

    fn mark(&mut self, width: usize, expr: &Expr) {
        let Some(needed) = &mut self.needed else { return };
        needed.resize(width, false);
        let mut columns = Vec::new();
        expr.collect_columns(&mut columns);
        for n in columns {
            needed[n] = true;
        }
    }
}

/// Plans a query.
pub fn plan(rel: Rel, rewrites: RewriteMode) -> Plan {
    deferral::defer_partial_reads(match rewrites {
        RewriteMode::On(switches) => with_switches(switches, || whole(rel)),
        RewriteMode::Off => unoptimized::build(rel),
    })
}

/// Plans a relation with all of its rows and columns.
fn whole(rel: Rel) -> Plan {
    build(rel, Request::default())
}

/// Plans a query of which only the `needed` columns are used.
pub fn plan_for_needed_columns(rel: Rel, needed: Vec<bool>, rewrites: RewriteMode) -> Plan {
    deferral::defer_partial_reads(match rewrites {
        RewriteMode::On(switches) => {
            with_switches(switches, || build(rel, Request::new(Vec::new(), &needed)))
        }
        RewriteMode::Off => unoptimized::build(rel),
    })
}

/// Plans the hashed form of a correlated EXISTS subquery, if it has one.
pub(crate) fn plan_hashed_exists(
    subquery: Rel,
    separate: &Plan,
    rewrites: RewriteMode,
) -> Option<HashedExists> {
    match rewrites {
        RewriteMode::On(switches) => with_switches(switches, || hashed_exists::build(subquery, separate)),
        RewriteMode::Off => None,
    }
}

/// Plans the scan of a table whose rows will be modified. It reads all columns, but fetches out-of-line values only for those in
/// `looked_at`.
pub fn plan_target_scan(
    table: Arc<TableInfo>,
    alias: String,
    filter: Option<Expr>,
    looked_at: &[usize],
    rewrites: RewriteMode,
) -> Arc<Scan> {
    let mut filters = Vec::new();
    if let Some(filter) = filter {
        filter.collect_conjuncts(&mut filters);
    }
    let access = match rewrites {
        RewriteMode::On(switches) => {
            with_switches(switches, || access::choose(&table, &filters, access::Output::default()))
        }
        RewriteMode::Off => AccessPath::Table,
    };
    Arc::new(Scan {
        needed_columns: vec![true; table.columns.len()],
        detoasted_columns: (0..table.columns.len()).map(|n| looked_at.contains(&n)).collect(),
        table,
        alias,
        remaining_filter: access.remaining_filter(&filters),
        entry_decoder: None,
        access,
        filter: Expr::from_conjuncts(filters),
        locking: None,
        outputs_row_id: false,
        is_dml_target: true,
        may_fetch_in_table_order: true,
    })
}

fn filtered(plan: Plan, mut filters: Vec<Expr>) -> Plan {
    placement::order_by_cost(&mut filters);
    match Expr::from_conjuncts(filters) {
        Some(filter) => Plan::Filter(Box::new(plan), Arc::new(filter)),
        None => plan,
    }
}

fn build(rel: Rel, mut request: Request) -> Plan {
    sextant_resources::checkpoint();
    if matches!(rel, Rel::Table { locking: None, with_id: false, .. })
        && let Some(rel) = rewrites::with_precomputed_key(&rel, &request.filters)
    {
        return build(rel, Request { filters: Vec::new(), ..request });
    }
    match rel {
        Rel::SingleRow => filtered(Plan::One, request.filters),
        Rel::Table { table, alias, locking, with_id } => {
            table_scan::build(table, alias, (locking, with_id), request)
        }
        Rel::Lock(input) => {
            // As in PostgreSQL, the parent's plain conditions decide which rows are locked.
            let (above, below): (Vec<Expr>, _) =
                request.filters.into_iter().partition(|filter| filter.is_volatile() || filter.has_subquery());
            let input = match Expr::from_conjuncts(below) {
                Some(condition) => Rel::Filter(input, condition),
                None => *input,
            };
            let row_goal = request.row_goal;
            let plan = |rel, order| build(rel, Request { order, row_goal, ..Request::default() });
            filtered(row_marks::build(input, request.order, plan), above)
        }
        Rel::RowCopy(input, alias) => Plan::Copied(Box::new(build(*input, request)), alias),
        Rel::Values { rows, width } => filtered(Plan::Values(Arc::new(rows), width), request.filters),
        Rel::System(relation, size) => system_scan::build(relation, size, request),
        Rel::Functions(items, ordinality) => {
            filtered(Plan::Functions(Arc::new(items), ordinality), request.filters)
        }
        Rel::ProjectSet(input, sets) => project_set(*input, sets, request),
        Rel::SecurityBarrier(input, condition) => secured(*input, condition, request),
        Rel::Project(input, exprs) => project(*input, exprs, request),
        rel @ (Rel::Join { .. } | Rel::Filter(..)) => build_remapped(rel, request).restored(),
        Rel::Aggregate { input, keys, calls, always } => aggregate::build(
            *input,
            Aggregation { group_keys: keys, calls, empty_input_groups: always },
            request,
        ),
        Rel::Window { input, windowing } => {
            let input = rewrites::limit_window_input(*input, &windowing, &request.filters);
            window::build(input, windowing, request)
        }
        Rel::Apply { kind, left, right, args, on } => {
            apply::build(Lateral { kind, left: *left, right: *right, args, on }, request)
        }
        Rel::CteScan(query, args) => common(query, args, request),
        Rel::Recursive { base, step, working, distinct } => {
            let recursion = Arc::new(RecursiveUnion { working_table: working, distinct_types: distinct });
            let plan = Plan::Recursive(Box::new(whole(*base)), Arc::new(whole(*step)), recursion);
            filtered(plan, request.filters)
        }
        Rel::WorkTableScan(table) => filtered(Plan::WorkTableScan(table), request.filters),
        Rel::Sort(input, keys) => match postpone::above_sort(*input, keys) {
            Rel::Sort(input, keys) => ordering::sort(*input, keys, request),
            rel => build(rel, request),
        },
        Rel::Limit { input, limit, offset } => match postpone::above_limit(*input, limit, offset) {
            Rel::Limit { input, limit, offset } => {
                if limit.is_some() {
                    Cte::mark_limited(&input);
                }
                let filters = request.keep_filters(input.width());
                request.order.is_required = false;
                request.row_goal = ordering::row_goal(limit.as_ref(), offset.as_ref());
                let (limit, offset) = (limit.map(Arc::new), offset.map(Arc::new));
                let plan = |input| {
                    Plan::Limit(Box::new(build(input, request.clone())), limit.clone(), offset.clone())
                };
                filtered(
                    rewrites::with_limited_lookups(*input, (limit.as_deref(), offset.as_deref()), plan),
                    filters,
                )
            }
            // The projection that was moved above the limit still runs for every row that the limit returns.
            rel => {
                let filters = request.keep_filters(rel.width());
                filtered(build(rel, request), filters)
            }
        },
        Rel::LimitWithTies { input, keys, limit, offset } => {
            let filters = request.keep_filters(input.width());
            keys.iter().for_each(|key| request.mark(input.width(), &key.expr));
            request.row_goal = ordering::row_goal(Some(&limit), offset.as_ref());
            let plan = Plan::Ties(
                Box::new(build(postpone::below_ties(*input), request)),
                Arc::new(WithTiesParams { keys, limit, offset }),
            );
            filtered(plan, filters)
        }
        Rel::Distinct(input, types) => {
            // Keep volatile conditions above DISTINCT, because below it they would be evaluated once for each
            // duplicate.
            let (above, filters) = request.filters.into_iter().partition(Expr::is_volatile);
            let columns: Vec<_> = (0..).map(Expr::Column).zip(types.iter().copied()).collect();
            let order = request.order.below_grouping(&columns);
            let keys = order.keys.clone();
            let input = build(*input, Request { filters, order, ..Request::default() });
            let distinct = Plan::Distinct(Box::new(input), Arc::new(types));
            filtered(ordering::incremental_grouping(distinct, keys), above)
        }
        Rel::DistinctOn(input, keys) => {
            let (input, keys) = match postpone::above_distinct_on(*input, keys) {
                Rel::DistinctOn(input, keys) => (input, keys),
                rel => return build(rel, request),
            };
            let key_type = |n| keys.iter().find(|(key, _)| *key == Expr::Column(n)).map(|(_, ty)| *ty);
            let (filters, above) = request
                .filters
                .into_iter()
                .partition(|filter| pushdown::keeps_groups_whole(filter, &key_type));
            let row_goal = request.row_goal.map(|groups| groups * DISTINCT_ON_GROUP_ROWS);
            let inner = Request { filters, row_goal, ..Request::default() };
            filtered(Plan::DistinctOn(Box::new(build(*input, inner)), Arc::new(keys)), above)
        }
        Rel::Append(inputs) => {
            request.order = ordering::below_append(&request.order);
            let plans = inputs.into_iter().map(|input| build(input, request.clone())).collect();
            ordering::append(plans, None, &request.order)
        }
        Rel::Partitions { of, inputs, .. } => partitions::build(&of, inputs, request),
        Rel::SetOp { operation, all, left, right, types } => {
            let is_for_inputs = |filter: &Expr| {
                !filter.is_costly() && pushdown::keeps_groups_whole(filter, &|n| types.get(n).copied())
            };
            let (below, above): (Vec<Expr>, _) = request.filters.into_iter().partition(is_for_inputs);
            let [left, right] = [left, right].map(|input| {
                Box::new(build(*input, Request { filters: below.clone(), ..Request::default() }))
            });
            filtered(Plan::SetOp(left, right, operation, all, Arc::new(types)), above)
        }
    }
}

/// Like `build`, but the plan may reorder or drop columns.
fn build_remapped(rel: Rel, mut request: Request) -> RemappedPlan {
    match rel {
        Rel::Join { .. } => match rewrites::rewrite_join(rel, &mut request) {
            Rewritten::Join(Rel::Join { kind, left, right, on }) => {
                join::build(kind, *left, *right, on, request)
            }
            Rewritten::Join(other) => build_remapped(other, request),
            Rewritten::Replaced(other, columns) => build_replacement(other, columns, request),
            Rewritten::Filtered(join, mut above) => {
                above.iter().for_each(|filter| request.mark(join.width(), filter));
                let joined = build_remapped(join, request);
                above.iter_mut().for_each(|filter| joined.remap(filter));
                RemappedPlan { plan: filtered(joined.plan, above), ..joined }
            }
        },
        Rel::Filter(input, condition) => filter(*input, condition, request),
        other => {
            let width = other.width();
            RemappedPlan::whole(build(other, request), width)
        }
    }
}

/// Plans `rel` in place of a relation whose columns are `columns`, each a column of `rel` or NULL.
fn build_replacement(rel: Rel, mut columns: Vec<Expr>, mut request: Request) -> RemappedPlan {
    let width = rel.width();
    let mut below = Request::new(std::mem::take(&mut request.filters), &vec![false; width]);
    below.filters.iter_mut().for_each(|filter| filter.substitute_columns(&columns));
    below.order = request.order.below_projection(&columns);
    for (_, column) in columns.iter().enumerate().filter(|(n, _)| request.needs(*n)) {
        below.mark(width, column);
    }
    let planned = build_remapped(rel, below);
    columns.iter_mut().for_each(|column| planned.remap(column));
    RemappedPlan { columns: Some(columns), ..planned }
}

/// Plans a filter by pushing its conditions down. Conditions with subqueries are converted to joins where that is better.
fn filter(input: Rel, condition: Expr, mut request: Request) -> RemappedPlan {
    let width = input.width();
    if is_never_true(&condition) && !matches!(input, Rel::SingleRow) {
        return RemappedPlan::whole(Plan::nothing(width), width);
    }
    // A scan marks the columns of its conditions itself, unless its index enforces them.
    if !matches!(input, Rel::Table { .. }) || condition.has_subquery() {
        request.mark(width, &condition);
    }
    let mut conditions = Vec::new();
    condition.collect_conjuncts(&mut conditions);
    let guard = guards::take_one_time(&input, &mut conditions);
    let mut rel = guards::move_left_of_lateral(input, &mut conditions);
    // The filter's own conditions come first, because they may guard the outer ones against errors.
    let (outer, mut plain) = (std::mem::take(&mut request.filters), Vec::new());
    for (n, condition) in conditions.into_iter().enumerate() {
        if n - plain.len() == SUBQUERY_JOINS_MAX {
            plain.push(condition);
            continue;
        }
        match Rewrite::JoinSubquery.is_enabled().then(|| subplan::as_join(&condition, width)).flatten() {
            None if !condition.has_subquery() => plain.push(condition),
            Some(AsJoin { kind, right, on }) => {
                rel = Rel::Join { kind, left: Box::new(rel), right: Box::new(right), on: Some(on) };
            }
            None if !Rewrite::DecorrelateAggregate.is_enabled() => plain.push(condition),
            None => match decorrelate_aggregate::as_grouped_join(&condition, width) {
                Some(grouped) => rel = grouped.join(rel, width),
                None => plain.push(condition),
            },
        }
    }
    request.filters.extend(plain.into_iter().chain(outer));
    let planned = build_remapped(rel, request);
    RemappedPlan { plan: filtered(planned.plan, guard.into_iter().collect()), ..planned }
}

/// Whether a condition is constantly false or NULL. Client tools use `WHERE 1 = 0` to get a query's columns and expect it not to
/// run.
fn is_never_true(condition: &Expr) -> bool {
    match condition {
        Expr::And(parts) => parts.iter().any(is_never_true),
        _ => {
            condition.is_runtime_constant()
                && immutable::constant(condition).is_some_and(|value| !value.is_true())
        }
    }
}

/// Plans a row security or security barrier condition. It is evaluated first, because any other condition could leak the row's
/// contents.
fn secured(input: Rel, condition: Expr, mut request: Request) -> Plan {
    let width = input.width();
    let asked = std::mem::take(&mut request.filters);
    asked.iter().chain([&condition]).for_each(|filter| request.mark(width, filter));
    // For a security barrier view, `condition` is just TRUE, because the view's filters may be anywhere inside its own query.
    let is_table = matches!(input, Rel::Table { .. } | Rel::Partitions { .. });
    let is_barrier = !is_table && condition == Expr::Const(Datum::Bool(true));
    if !is_barrier {
        condition.collect_conjuncts(&mut request.filters);
    }
    // A policy that is costly or has side effects follows the other conditions of the scan, so only leakproof
    // ones may join those.
    let is_late = is_barrier || request.filters.iter().any(|one| one.is_costly() || one.has_side_effects());
    let (below, above): (Vec<Expr>, Vec<Expr>) = asked
        .into_iter()
        .partition(|filter| placement::is_leakproof(filter) || !is_late && (is_table || !filter.is_costly()));
    request.filters.extend(below);
    filtered(build(input, request), above)
}

/// Plans a CTE reference, either inlined or as a scan of the materialized result.
fn common(query: Arc<Cte>, args: Vec<Expr>, request: Request) -> Plan {
    match query.inlined().cloned() {
        Some(rel) if args.is_empty() => build(rel, request),
        Some(right) => apply::build(
            Lateral { kind: JoinKind::Inner, left: Rel::SingleRow, right, args, on: None },
            request,
        ),
        None => filtered(Plan::CteScan(query, Arc::new(args)), request.filters),
    }
}

fn project(mut input: Rel, mut exprs: Vec<Expr>, mut request: Request) -> Plan {
    postpone::into_conditionals(&mut input, &mut exprs);
    // Conditions are pushed below the projection unless that would evaluate a volatile function twice.
    let movable =
        exprs.iter().all(|e| e.is_runtime_constant() || matches!(e, Expr::Column(_)) || has_only_columns(e));
    let (pushed, kept) = match movable {
        true => (std::mem::take(&mut request.filters), Vec::new()),
        false => (take_stable_filters(&exprs, &mut request), request.keep_filters(exprs.len())),
    };
    let width = input.width();
    let mut below = Request { row_goal: request.row_goal, ..Request::new(Vec::new(), &vec![false; width]) };
    for mut filter in pushed {
        filter.substitute_columns(&exprs);
        below.filters.push(filter);
    }
    for (n, expr) in exprs.iter_mut().enumerate() {
        if request.needs(n) || (!movable && expr.is_volatile()) {
            below.mark(width, expr);
        } else if !matches!(expr, Expr::Column(_)) {
            // Replace an unused expression with NULL. Its input columns are not read and appear as NULL, which could make it fail.
            *expr = Expr::Const(Datum::Null);
        }
    }
    below.order = request.order.below_projection(&exprs);
    let input = build_remapped(input, below);
    exprs.iter_mut().for_each(|expr| input.remap(expr));
    filtered(Plan::Project(Box::new(input.plan), Arc::new(exprs)), kept)
}

/// Removes from `request` and returns the conditions that can be pushed below a projection with volatile columns, because they read
/// none of those. As in PostgreSQL, the volatile functions then run only for the rows that pass.
fn take_stable_filters(exprs: &[Expr], request: &mut Request) -> Vec<Expr> {
    let is_stable = |filter: &mut Expr| {
        !filter.any_subexpr(&mut |part| match part {
            Expr::Column(n) => !has_only_columns(&exprs[*n]),
            Expr::SubPlan(_) => true,
            _ => false,
        })
    };
    request.filters.extract_if(.., is_stable).collect()
}

/// Plans set-returning functions in a select list. Conditions on the input's columns are applied before the rows are expanded.
fn project_set(input: Rel, sets: Vec<FunctionScanItem>, request: Request) -> Plan {
    let width = input.width();
    let is_below = |filter: &Expr| {
        let mut columns = Vec::new();
        filter.collect_columns(&mut columns);
        !filter.is_volatile() && columns.iter().all(|n| *n < width)
    };
    let (filters, above): (Vec<Expr>, Vec<Expr>) = request.filters.into_iter().partition(is_below);
    let mut below = Request { filters, needed: request.needed, ..Request::default() };
    let of_sets = sets.iter().flat_map(|set| set.source.exprs());
    for expr in of_sets.chain(&above) {
        below.mark(width + sets.len(), expr);
    }
    if let Some(needed) = &mut below.needed {
        needed.resize(width, false);
    }
    filtered(Plan::ProjectSet(Box::new(build(input, below)), Arc::new(sets)), above)
}

fn has_only_columns(expr: &Expr) -> bool {
    !expr.is_volatile() && !expr.any_subexpr(&mut |part| matches!(part, Expr::Aggregate(_)))
}

/// Moves the expressions that are volatile or costly into a projection over `input`, and replaces them with
/// column references, for an operator that may evaluate them more than once for a row.
fn precompute_in_projection<'e>(input: Rel, exprs: impl Iterator<Item = &'e mut Expr>) -> Rel {
    let width = input.width();
    let mut columns: Vec<Expr> = (0..width).map(Expr::Column).collect();
    for expr in exprs.filter(|expr| expr.is_costly() || expr.is_volatile()) {
        let n = columns.len();
        columns.push(std::mem::replace(expr, Expr::Column(n)));
    }
    if columns.len() == width { input } else { Rel::Project(Box::new(input), columns) }
}

impl Scan {
    /// Returns the number of output columns.
    pub fn width(&self) -> usize {
        self.table.columns.len() + usize::from(self.outputs_row_id)
    }
}
