//! The logical query tree, which describes a query's result independently of how it is executed.

mod aggregate;
mod cte;
mod plan_slot;
mod subquery;
mod system;
mod window;

use std::collections::BTreeMap;
use std::sync::Arc;

pub use aggregate::{AggregateCall, AggregateSupportCall, UserAggregate, UserAggregateFunctions};
pub use cte::Cte;
pub use plan_slot::PlanSlot;
use sextant_catalog::{Partitions, TableInfo};
use sextant_tables::txn::{LockWait, RowLock};
use sextant_values::{Datum, SqlType};
pub use subquery::{CorrelatedSubquery, SubPlan, Subquery, SubqueryKind};
pub use system::{KeyValue, NamePattern, SystemHeading, SystemKey, SystemRelationSize, SystemSource};
pub use window::{Frame, FrameEdge, FrameOffset, RangeOffsetExprs, WindowCall, WindowGroup};

use crate::{Expr, FunctionScanItem, SortKey};

/// A join type. A RIGHT join is represented as a left join with its inputs swapped.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum JoinKind {
    Inner,
    Left,
    Full,
    /// Returns the left rows that have a match, without the right columns.
    Semi,
    /// Returns the left rows that have no match, without the right columns.
    Anti,
}

impl JoinKind {
    /// Whether the join outputs only the columns of its left input.
    pub fn outputs_left_only(self) -> bool {
        matches!(self, JoinKind::Semi | JoinKind::Anti)
    }
}

/// The kind of a set operation, regardless of ALL.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SetOperation {
    Union,
    Intersect,
    Except,
}

/// The lock mode and wait policy of a locking clause such as FOR UPDATE.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RowLocking {
    pub lock: RowLock,
    pub wait_policy: LockWait,
    pub skip_locked: bool,
    /// Whether a concurrently updated row is skipped instead of rechecked, because the query selects it by `ctid`.
    pub skip_updated: bool,
}

/// Identifies the row that a FROM item contributed to a joined row, for locking it or for rechecking the join after a concurrent
/// update (like PostgreSQL's row marks).
#[derive(Debug, Clone)]
pub struct LockMark {
    /// The item's alias in the recheck plan, which is unique across views and subqueries.
    pub alias: String,
    /// The column of the mark row that holds the row ID, or at which the copy starts.
    pub row_identity_column: usize,
    pub kind: LockMarkKind,
}

/// How a marked row is fetched again.
#[derive(Debug, Clone)]
pub enum LockMarkKind {
    /// By row ID. Column `table` holds the OID of the row's table; if it is `None`, `tables` has a single entry under key 0.
    Rows {
        tables: BTreeMap<u32, Arc<TableInfo>>,
        table: Option<usize>,
        /// `None` for rows that are not locked.
        locking: Option<RowLocking>,
    },
    /// From a copy of `width` columns. The first one is NULL if the item contributed no row.
    Copy { width: usize },
}

/// The working table of a recursive CTE, which holds the rows of the previous iteration.
#[derive(Debug)]
pub struct WorkingTable {
    pub column_count: usize,
}

/// A node of the logical query tree. Its expressions refer to the columns of its inputs, numbered from left to right.
#[derive(Debug, Clone)]
pub enum Rel {
    /// One row without columns.
    SingleRow,
    /// A scan of all columns of a table.
    Table {
        table: Arc<TableInfo>,
        alias: String,
        locking: Option<RowLocking>,
        /// Whether the row ID is appended as an extra column.
        with_id: bool,
    },
    /// Locks the table rows that make up each input row, and re-evaluates the input row if one was updated concurrently.
    Lock(Box<Rel>),
    /// A relation that a recheck replaces by the copied row of the mark with this alias.
    RowCopy(Box<Rel>, String),
    /// A VALUES list.
    Values {
        rows: Vec<Vec<Expr>>,
        width: usize,
    },
    /// Functions in FROM, evaluated in lockstep, with shorter results padded with NULL. The flag means WITH ORDINALITY.
    Functions(Vec<FunctionScanItem>, bool),
    /// Evaluates set-returning functions for each input row, and appends their values as columns.
    ProjectSet(Box<Rel>, Vec<FunctionScanItem>),
    /// A system catalog or system view, with its size when the query was bound.
    System(&'static dyn SystemSource, SystemRelationSize),
    Filter(Box<Rel>, Expr),
    /// The end of a security level: only leakproof operations from above may see a row before this condition and those in the input
    /// have passed it. The barrier of a view has the condition TRUE.
    SecurityBarrier(Box<Rel>, Expr),
    Project(Box<Rel>, Vec<Expr>),
    Join {
        kind: JoinKind,
        left: Box<Rel>,
        right: Box<Rel>,
        on: Option<Expr>,
    },
    /// A lateral join: evaluates `right` for each left row, with `args` computed from that row as its outer references.
    Apply {
        kind: JoinKind,
        left: Box<Rel>,
        right: Box<Rel>,
        args: Vec<Expr>,
        on: Option<Expr>,
    },
    /// A scan of a CTE, with the values of its outer references.
    CteScan(Arc<Cte>, Vec<Expr>),
    /// A recursive UNION: returns the rows of `base`, then repeatedly evaluates `step` over the previous iteration's rows in
    /// `working`. `distinct` holds the column types if duplicates are removed.
    Recursive {
        base: Box<Rel>,
        step: Box<Rel>,
        working: Arc<WorkingTable>,
        distinct: Option<Vec<SqlType>>,
    },
    WorkTableScan(Arc<WorkingTable>),
    /// Groups by keys; the output is the keys, then the aggregates.
    Aggregate {
        input: Box<Rel>,
        keys: Vec<(Expr, SqlType)>,
        calls: Vec<AggregateCall>,
        /// The keys of the groups that are returned even if the input is empty, such as the single group of an aggregate without
        /// GROUP BY.
        always: Vec<Vec<Datum>>,
    },
    /// Computes window functions and appends one column for each. The input must already be sorted as the window requires.
    Window {
        input: Box<Rel>,
        windowing: WindowGroup,
    },
    Sort(Box<Rel>, Vec<SortKey>),
    Limit {
        input: Box<Rel>,
        limit: Option<Expr>,
        offset: Option<Expr>,
    },
    /// FETCH ... WITH TIES: a limit that also returns the rows that tie with the last one on `keys`.
    LimitWithTies {
        input: Box<Rel>,
        keys: Vec<SortKey>,
        limit: Expr,
        offset: Option<Expr>,
    },
    /// Removes duplicate rows, comparing the columns in the given types.
    Distinct(Box<Rel>, Vec<SqlType>),
    /// DISTINCT ON: returns the first row for each value of the keys. The input must be sorted by them.
    DistinctOn(Box<Rel>, Vec<(Expr, SqlType)>),
    /// UNION ALL: concatenates the rows of all inputs.
    Append(Vec<Rel>),
    /// A scan of a table with partitions or child tables. The inputs have the parent's column order, and each child table has one.
    /// A partitioned table has a single input, which scans that table itself and may project its OID as a `bigint` constant. The
    /// planner replaces both for each partition that it keeps.
    Partitions {
        of: Arc<Partitions>,
        inputs: Vec<Rel>,
        width: usize,
    },
    /// INTERSECT or EXCEPT, with or without ALL.
    SetOp {
        operation: SetOperation,
        all: bool,
        left: Box<Rel>,
        right: Box<Rel>,
        types: Vec<SqlType>,
    },
}

impl Rel {
    /// Returns the number of output columns.
    pub fn width(&self) -> usize {
        match self {
            Rel::SingleRow => 0,
            Rel::Table { table, with_id, .. } => table.columns.len() + usize::from(*with_id),
            Rel::Values { width, .. } | Rel::Partitions { width, .. } => *width,
            Rel::Functions(items, ordinality) => {
                items.iter().map(FunctionScanItem::width).sum::<usize>() + usize::from(*ordinality)
            }
            Rel::ProjectSet(input, sets) => input.width() + sets.len(),
            Rel::System(relation, _) => relation.columns.len(),
            Rel::Filter(input, _)
            | Rel::SecurityBarrier(input, _)
            | Rel::Sort(input, _)
            | Rel::Lock(input)
            | Rel::RowCopy(input, _)
            | Rel::Limit { input, .. }
            | Rel::LimitWithTies { input, .. }
            | Rel::Distinct(input, _)
            | Rel::DistinctOn(input, _) => input.width(),
            Rel::Project(_, exprs) => exprs.len(),
            Rel::Join { kind, left, .. } if kind.outputs_left_only() => left.width(),
            Rel::Join { left, right, .. } | Rel::Apply { left, right, .. } => left.width() + right.width(),
            Rel::CteScan(query, _) => query.column_count,
            Rel::Recursive { working, .. } | Rel::WorkTableScan(working) => working.column_count,
            Rel::Aggregate { keys, calls, .. } => keys.len() + calls.len(),
            Rel::Window { input, windowing } => input.width() + windowing.calls.len(),
            Rel::Append(inputs) => inputs.first().map_or(0, Rel::width),
            Rel::SetOp { left, .. } => left.width(),
        }
    }

    /// Calls `f` on each direct input.
    pub fn each_input(&self, f: &mut dyn FnMut(&Rel)) {
        match self {
            Rel::SingleRow
            | Rel::Table { .. }
            | Rel::System(..)
            | Rel::Values { .. }
            | Rel::Functions(..) => {}
            Rel::WorkTableScan(_) | Rel::CteScan(..) => {}
            Rel::Filter(input, _)
            | Rel::SecurityBarrier(input, _)
            | Rel::Project(input, _)
            | Rel::ProjectSet(input, _)
            | Rel::Sort(input, _)
            | Rel::Lock(input)
            | Rel::RowCopy(input, _)
            | Rel::Limit { input, .. }
            | Rel::LimitWithTies { input, .. }
            | Rel::Aggregate { input, .. }
            | Rel::Window { input, .. }
            | Rel::Distinct(input, _)
            | Rel::DistinctOn(input, _) => f(input),
            Rel::Join { left, right, .. }
            | Rel::Apply { left, right, .. }
            | Rel::SetOp { left, right, .. } => {
                f(left);
                f(right);
            }
            Rel::Recursive { base, step, .. } => {
                f(base);
                f(step);
            }
            Rel::Append(inputs) | Rel::Partitions { inputs, .. } => inputs.iter().for_each(f),
        }
    }

    /// Calls `f` with the table, alias and lock mode of each scan that is below only filters, projections and joins.
    pub fn each_table_mut(
        &mut self,
        f: &mut impl FnMut(&mut Arc<TableInfo>, &mut String, &mut Option<RowLocking>),
    ) {
        match self {
            Rel::Table { table, alias, locking, .. } => f(table, alias, locking),
            Rel::Filter(input, _) | Rel::Project(input, _) | Rel::SecurityBarrier(input, _) => {
                input.each_table_mut(f)
            }
            Rel::Join { left, right, .. } | Rel::Apply { left, right, .. } => {
                left.each_table_mut(f);
                right.each_table_mut(f);
            }
            Rel::Partitions { inputs, .. } => inputs.iter_mut().for_each(|input| input.each_table_mut(f)),
            _ => {}
        }
    }

    /// Marks the tables of a scan as having rows that the role may not see.
    pub fn mark_hidden_rows(&mut self) {
        self.each_table_mut(&mut |table, _, _| *table = table.with_hidden_rows());
    }

    /// Calls `f` on each expression of this node, excluding those of its inputs.
    pub fn each_expr(&self, f: &mut dyn FnMut(&Expr)) {
        match self {
            Rel::Values { rows, .. } => rows.iter().flatten().for_each(f),
            Rel::Functions(items, _) | Rel::ProjectSet(_, items) => {
                items.iter().flat_map(|item| item.source.exprs()).for_each(f);
            }
            Rel::Filter(_, condition) | Rel::SecurityBarrier(_, condition) => f(condition),
            Rel::Project(_, exprs) | Rel::CteScan(_, exprs) => exprs.iter().for_each(f),
            Rel::Join { on, .. } => on.iter().for_each(f),
            Rel::Apply { args, on, .. } => args.iter().chain(on).for_each(f),
            Rel::Aggregate { keys, calls, .. } => {
                let of_calls = calls.iter().flat_map(|call| call.exprs().chain(&call.direct_args));
                keys.iter().map(|(key, _)| key).chain(of_calls).for_each(f);
            }
            Rel::Window { windowing, .. } => {
                let offsets = windowing.frames.iter().flat_map(Frame::offsets);
                windowing.calls.iter().flat_map(|(call, _)| call.exprs()).chain(offsets).for_each(f);
            }
            Rel::Sort(_, keys) => keys.iter().for_each(|key| f(&key.expr)),
            Rel::Limit { limit, offset, .. } => limit.iter().chain(offset).for_each(f),
            Rel::LimitWithTies { limit, offset, .. } => std::iter::once(limit).chain(offset).for_each(f),
            Rel::DistinctOn(_, keys) => keys.iter().for_each(|(key, _)| f(key)),
            _ => {}
        }
    }

    /// Whether any expression in the tree passes `test`. Outer references on the right side of an `Apply` refer to that node's own
    /// arguments.
    pub fn any_expr(&self, test: &mut dyn FnMut(&Expr) -> bool) -> bool {
        let mut found = false;
        self.each_expr(&mut |expr| found = found || test(expr));
        self.each_input(&mut |input| found = found || input.any_expr(test));
        found
    }

    /// Returns the arguments for an `Apply` that has this relation as its right side. They pass each outer reference
    /// ([`Expr::Outer`]) through under its existing number.
    pub fn outer_arguments(&self) -> Vec<Expr> {
        (0..self.outer_count()).map(Expr::Outer).collect()
    }

    /// Returns one more than the highest outer reference number in the tree.
    fn outer_count(&self) -> usize {
        let mut count = 0;
        self.each_expr(&mut |expr| {
            expr.any_subexpr(&mut |part| {
                if let Expr::Outer(n) = part {
                    count = count.max(n + 1);
                }
                false
            });
        });
        match self {
            // The outer references of the right side refer to this node's `args`.
            Rel::Apply { left, .. } => count = count.max(left.outer_count()),
            _ => self.each_input(&mut |input| count = count.max(input.outer_count())),
        }
        count
    }

    /// Whether the relation contains a volatile expression or function.
    pub fn is_volatile(&self) -> bool {
        let is_volatile = match self {
            Rel::Functions(items, _) | Rel::ProjectSet(_, items) => {
                items.iter().any(|item| item.source.is_volatile())
            }
            _ => false,
        };
        let mut found = is_volatile;
        self.each_expr(&mut |expr| found = found || expr.is_volatile());
        self.each_input(&mut |input| found = found || input.is_volatile());
        found
    }

    /// Returns the working tables of enclosing recursive CTEs that this relation reads, including through subqueries and CTEs.
    pub fn working_tables(&self) -> Vec<Arc<WorkingTable>> {
        let mut found = Vec::new();
        self.find_working(&mut found);
        found
    }

    fn find_working(&self, found: &mut Vec<Arc<WorkingTable>>) {
        let mut add = |tables: &[Arc<WorkingTable>]| {
            for table in tables {
                if !found.iter().any(|other| Arc::ptr_eq(other, table)) {
                    found.push(table.clone());
                }
            }
        };
        match self {
            Rel::WorkTableScan(table) => add(std::slice::from_ref(table)),
            Rel::CteScan(query, _) => add(&query.outer_working_tables),
            _ => {}
        }
        self.each_expr(&mut |expr| {
            expr.any_subexpr(&mut |part| {
                if let Expr::SubPlan(plan) = part {
                    add(&plan.query.outer_working_tables);
                }
                false
            });
        });
        self.each_input(&mut |input| input.find_working(found));
        if let Rel::Recursive { working, .. } = self {
            found.retain(|table| !Arc::ptr_eq(table, working));
        }
    }

    /// Whether the relation or any of its inputs locks rows.
    pub fn locks_rows(&self) -> bool {
        let mut found = matches!(self, Rel::Lock(..) | Rel::Table { locking: Some(_), .. })
            || matches!(self, Rel::System(source, _) if source.locking().is_some());
        self.each_input(&mut |input| found = found || input.locks_rows());
        found
    }
}
