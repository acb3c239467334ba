//! The planner, which turns the logical tree into a physical plan. Plans are immutable and shared by all executions.
//!
//! Planning has two stages. The logical `passes` rewrite the tree without regard to costs. Then `physical` walks it from the root
//! and chooses operators. A table's conditions determine its access path (`access`), a sort is omitted if the plan below it provides
//! the order (`ordering`), and joins are ordered by the statistics of ANALYZE (`order`, `estimate`, `selectivity`). The session's
//! settings reach both stages in a `PlannerContext`, and `security` limits where both may put a condition.
//!
//! Subqueries and CTEs are planned on first use (`subquery`, `cte`), and `explain` prints plans. The logical
//! tree is defined in [`sextant_expr::rel`], so this crate does not depend on the binder.

mod access;
mod aggregate;
mod apply;
mod box_search;
mod context;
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
mod folding;
mod foreign_scan;
mod guards;
mod hashed_exists;
mod index_method;
mod instrumentation;
mod join;
mod lookup;
mod method_join;
mod min_max;
mod operators;
mod or_expansion;
mod order;
mod ordering;
mod partitions;
mod passes;
mod physical;
mod placement;
mod plan_time;
mod pushdown;
mod remapped;
mod replanning;
mod rewrites;
mod row_marks;
mod security;
mod selectivity;
mod semi_join_recheck;
mod shape;
mod skew;
mod subplan;
mod subquery;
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
use sextant_expr::{Expr, FunctionScanItem, SortKey};
pub use sextant_session::parse::explain::Format;
use sextant_session::session::debug_switches::RewriteMode;
pub use sextant_session::session::planner_switches::{PlannerSwitches, Rewrite};
use sextant_values::{Datum, SqlType};
pub use shape::PlanShape;
pub use skew::FrequentValues;
pub use subplan::is_worth_looking_up;
pub use subquery::{PlannedSubquery, SubqueryPlans};
pub use system_scan::SystemScan;

use self::context::PlannerContext;
use self::physical::{Request, build, build_query, build_remapped, build_restricted, filtered};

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

/// Plans a query.
pub fn plan(rel: Rel, rewrites: RewriteMode) -> Plan {
    plan_request(rel, Request::default(), rewrites)
}

/// Plans a query of which only the `needed` columns are used.
pub fn plan_for_needed_columns(rel: Rel, needed: Vec<bool>, rewrites: RewriteMode) -> Plan {
    plan_request(rel, Request { needed: Some(needed), ..Request::default() }, rewrites)
}

fn plan_request(rel: Rel, request: Request, rewrites: RewriteMode) -> Plan {
    deferral::defer_partial_reads(match PlannerContext::of(rewrites) {
        Some(cx) => build_query(&cx, rel, request),
        None => unoptimized::plan(rel),
    })
}

/// Plans the scan of a table whose rows will be modified. It reads all columns, but fetches out-of-line values only for those in
/// `looked_at` and in the keys of the indexes that it reads.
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
    let access = match PlannerContext::of(rewrites) {
        Some(cx) => access::choose(&cx, &table, &filters, access::Output::default()),
        None => AccessPath::Table,
    };
    placement::guards_first(&mut filters);
    // An index entry is checked against the key of its row.
    let mut fetched: Vec<usize> = access.indexes().iter().flat_map(|of| &of.index.inputs).copied().collect();
    fetched.extend(looked_at);
    Arc::new(Scan {
        needed_columns: vec![true; table.columns.len()],
        detoasted_columns: (0..table.columns.len()).map(|n| fetched.contains(&n)).collect(),
        table,
        alias,
        remaining_filter: access.remaining_filter(&filters),
        entry_decoder: None,
        access,
        filter: Expr::from_conjuncts(filters).map(folding::with_folded_operands),
        locking: None,
        outputs_row_id: false,
        is_dml_target: true,
        may_fetch_in_table_order: true,
    })
}

impl Scan {
    /// Returns the access path if many runs of the scan can be done in one batch: it looks up one value for each of the leading
    /// columns of a B-tree, locks nothing and promises no order.
    pub fn batched_key_access(&self) -> Option<&IndexAccess> {
        let AccessPath::Index(access) = &self.access else { return None };
        let is_single = |values: &KeyValues| matches!(values, KeyValues::Values(one) if one.len() == 1);
        let is_plain = self.locking.is_none()
            && !self.outputs_ctid()
            && self.may_fetch_in_table_order
            && !access.equality_prefix.is_empty()
            && access.equality_prefix.iter().all(is_single)
            && access.next_column_ranges.is_empty()
            && access.alternatives.is_empty()
            && !access.is_backward;
        is_plain.then_some(access)
    }

    /// Whether the last column is the `ctid` of the row's version, and not only the row's ID.
    pub fn outputs_ctid(&self) -> bool {
        self.outputs_row_id && self.table.store.reports_ctids()
    }

    /// Returns the number of output columns.
    pub fn width(&self) -> usize {
        self.table.columns.len() + usize::from(self.outputs_row_id)
    }
}
