//! The logical tree: what a query means, not how it is run.

use std::collections::BTreeMap;
use std::sync::Arc;

use sextant_catalog::{Partitions, TableInfo};
use sextant_tables::txn::{LockWait, RowLock};
use sextant_values::key::KeyOrder;
use sextant_values::{Datum, SqlType};

use super::common::CommonQuery;
use super::{AggregateCall, Frame, Windowing};
use crate::expr::{Expr, RowsItem};
use crate::system::SystemRelation;

/// One key of a sort.
#[derive(Debug, Clone, PartialEq)]
pub struct SortKey {
    pub expr: Expr,
    pub ty: SqlType,
    pub order: KeyOrder,
}

/// The kinds of joins. RIGHT joins are left joins with their sides exchanged.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum JoinKind {
    Inner,
    Left,
    Full,
    /// Left rows that find something, and those that find nothing: no columns of the right side.
    Semi,
    Anti,
}

impl JoinKind {
    /// True when it gives left rows alone.
    pub fn gives_left(self) -> bool {
        matches!(self, JoinKind::Semi | JoinKind::Anti)
    }
}

/// UNION, INTERSECT, EXCEPT without their ALL variants' difference.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SetOperation {
    Union,
    Intersect,
    Except,
}

/// FOR UPDATE and FOR SHARE.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RowLocking {
    pub lock: RowLock,
    pub wait: LockWait,
    pub skip_locked: bool,
}

/// A part of FROM whose rows are found again, when a row that they are in is judged again.
#[derive(Debug, Clone)]
pub struct LockMark {
    /// Its name in FROM.
    pub alias: String,
    /// The column that says which row it is.
    pub column: usize,
    pub of: Marked,
}

/// How they are found.
#[derive(Debug, Clone)]
pub enum Marked {
    /// By their ids, in the table whose OID a column has; without that column there is one table, under 0.
    Rows {
        tables: BTreeMap<u32, Arc<TableInfo>>,
        table: Option<usize>,
        /// `None` for rows that are not locked.
        locking: Option<RowLocking>,
    },
    /// The column has all of the row.
    Copy,
}

/// The rows that a recursive query made last.
#[derive(Debug)]
pub struct WorkingTable {
    pub width: usize,
}

/// A relation. Expressions are over the columns of its inputs, left to right.
#[derive(Debug, Clone)]
pub enum Rel {
    /// One row without columns.
    One,
    /// A table's rows, all columns.
    Table {
        table: Arc<TableInfo>,
        alias: String,
        locking: Option<RowLocking>,
        /// One more column: the row's id.
        with_id: bool,
    },
    /// Locks the rows that its input is made of, and makes it again where somebody changed them.
    Lock(Box<Rel>, Vec<LockMark>),
    /// What cannot be locked, under its name, beside what is: its last column has the whole row.
    Copied(Box<Rel>, String),
    /// Rows of expressions.
    Values {
        rows: Vec<Vec<Expr>>,
        width: usize,
    },
    /// Functions side by side; what ends sooner gives NULL. True: rows end with their number.
    Functions(Vec<RowsItem>, bool),
    /// For each row what functions give for it, in columns behind its own.
    ProjectSet(Box<Rel>, Vec<RowsItem>),
    /// A relation of the system's.
    System(&'static SystemRelation),
    Filter(Box<Rel>, Expr),
    /// The rows that policies let be seen: nothing else is asked of others.
    Secured(Box<Rel>, Expr),
    Project(Box<Rel>, Vec<Expr>),
    Join {
        kind: JoinKind,
        left: Box<Rel>,
        right: Box<Rel>,
        on: Option<Expr>,
    },
    /// For each left row the right side, which looks at these expressions over it.
    Apply {
        kind: JoinKind,
        left: Box<Rel>,
        right: Box<Rel>,
        args: Vec<Expr>,
        on: Option<Expr>,
    },
    /// A query of WITH, which looks at these expressions.
    Common(Arc<CommonQuery>, Vec<Expr>),
    /// The rows of `base`, then again and again those that `step` makes of the last ones, which it finds in `working`. Without
    /// duplicates if there are types.
    Recursive {
        base: Box<Rel>,
        step: Box<Rel>,
        working: Arc<WorkingTable>,
        distinct: Option<Vec<SqlType>>,
    },
    Working(Arc<WorkingTable>),
    /// Groups by keys; the output is the keys, then the aggregates.
    Aggregate {
        input: Box<Rel>,
        keys: Vec<(Expr, SqlType)>,
        calls: Vec<AggregateCall>,
        /// Keys of groups that are there even without rows.
        always: Vec<Vec<Datum>>,
    },
    /// Computes functions over windows of its rows, which come sorted as the windows need it; each is a column more.
    Window {
        input: Box<Rel>,
        windowing: Windowing,
    },
    Sort(Box<Rel>, Vec<SortKey>),
    Limit {
        input: Box<Rel>,
        limit: Option<Expr>,
        offset: Option<Expr>,
    },
    /// The same with the rows that are equal to the last one by these keys.
    Ties {
        input: Box<Rel>,
        keys: Vec<SortKey>,
        limit: Expr,
        offset: Option<Expr>,
    },
    /// Rows without duplicates; the columns' types.
    Distinct(Box<Rel>, Vec<SqlType>),
    /// DISTINCT ON: the first row for each value of the leading columns' keys, of sorted input.
    DistinctOn(Box<Rel>, Vec<(Expr, SqlType)>),
    /// All rows of all.
    Append(Vec<Rel>),
    /// All rows of a partitioned table: one input for each of its partitions, in the table's columns.
    Partitions {
        of: Arc<Partitions>,
        inputs: Vec<Rel>,
        width: usize,
    },
    /// INTERSECT and EXCEPT; true for ALL.
    SetOp {
        operation: SetOperation,
        all: bool,
        left: Box<Rel>,
        right: Box<Rel>,
        types: Vec<SqlType>,
    },
}

impl Rel {
    /// The number of columns.
    pub fn width(&self) -> usize {
        match self {
            Rel::One => 0,
            Rel::Table { table, with_id, .. } => table.columns.len() + usize::from(*with_id),
            Rel::Values { width, .. } | Rel::Partitions { width, .. } => *width,
            Rel::Functions(items, ordinality) => {
                items.iter().map(RowsItem::width).sum::<usize>() + usize::from(*ordinality)
            }
            Rel::ProjectSet(input, sets) => input.width() + sets.len(),
            Rel::System(relation) => relation.columns.len(),
            Rel::Filter(input, _)
            | Rel::Secured(input, _)
            | Rel::Sort(input, _)
            | Rel::Lock(input, _)
            | Rel::Copied(input, _)
            | Rel::Limit { input, .. }
            | Rel::Ties { input, .. }
            | Rel::Distinct(input, _)
            | Rel::DistinctOn(input, _) => input.width(),
            Rel::Project(_, exprs) => exprs.len(),
            Rel::Join { kind, left, .. } if kind.gives_left() => left.width(),
            Rel::Join { left, right, .. } | Rel::Apply { left, right, .. } => left.width() + right.width(),
            Rel::Common(query, _) => query.width,
            Rel::Recursive { working, .. } | Rel::Working(working) => working.width,
            Rel::Aggregate { keys, calls, .. } => keys.len() + calls.len(),
            Rel::Window { input, windowing } => input.width() + windowing.calls.len(),
            Rel::Append(inputs) => inputs.first().map_or(0, Rel::width),
            Rel::SetOp { left, .. } => left.width(),
        }
    }

    /// Calls `f` with the relations that it is made of.
    pub(crate) fn each_input(&self, f: &mut dyn FnMut(&Rel)) {
        match self {
            Rel::One | Rel::Table { .. } | Rel::System(_) | Rel::Values { .. } | Rel::Functions(..) => {}
            Rel::Working(_) | Rel::Common(..) => {}
            Rel::Filter(input, _)
            | Rel::Secured(input, _)
            | Rel::Project(input, _)
            | Rel::ProjectSet(input, _)
            | Rel::Sort(input, _)
            | Rel::Lock(input, _)
            | Rel::Copied(input, _)
            | Rel::Limit { input, .. }
            | Rel::Ties { input, .. }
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

    /// Calls `f` with each of its own expressions.
    pub(crate) fn each_expr(&self, f: &mut dyn FnMut(&Expr)) {
        match self {
            Rel::Values { rows, .. } => rows.iter().flatten().for_each(f),
            Rel::Functions(items, _) | Rel::ProjectSet(_, items) => {
                items.iter().flat_map(|item| item.source.exprs()).for_each(f);
            }
            Rel::Filter(_, condition) | Rel::Secured(_, condition) => f(condition),
            Rel::Project(_, exprs) | Rel::Common(_, exprs) => exprs.iter().for_each(f),
            Rel::Join { on, .. } => on.iter().for_each(f),
            Rel::Apply { args, on, .. } => args.iter().chain(on).for_each(f),
            Rel::Aggregate { keys, calls, .. } => {
                let of_calls = calls.iter().flat_map(|call| call.exprs().chain(&call.direct));
                keys.iter().map(|(key, _)| key).chain(of_calls).for_each(f);
            }
            Rel::Window { windowing, .. } => {
                let offsets = windowing.frames.iter().flat_map(Frame::offsets);
                windowing.calls.iter().flat_map(|(call, _)| call.exprs()).chain(offsets).for_each(f);
            }
            Rel::Sort(_, keys) => keys.iter().for_each(|key| f(&key.expr)),
            Rel::Limit { limit, offset, .. } => limit.iter().chain(offset).for_each(f),
            Rel::Ties { limit, offset, .. } => std::iter::once(limit).chain(offset).for_each(f),
            Rel::DistinctOn(_, keys) => keys.iter().for_each(|(key, _)| f(key)),
            _ => {}
        }
    }

    /// True if an expression anywhere in it passes the test. Those of the right side of an Apply have other arguments.
    pub fn any(&self, test: &mut dyn FnMut(&Expr) -> bool) -> bool {
        let mut found = false;
        self.each_expr(&mut |expr| found = found || test(expr));
        self.each_input(&mut |input| found = found || input.any(test));
        found
    }

    /// The arguments under which it can run as the right side of an Apply and still see the row around it: each
    /// [`Expr::Outer`] keeps its number.
    pub(crate) fn outer_arguments(&self) -> Vec<Expr> {
        (0..self.outer_count()).map(Expr::Outer).collect()
    }

    /// One more than the highest number of an argument that it reads.
    fn outer_count(&self) -> usize {
        let mut count = 0;
        self.each_expr(&mut |expr| {
            expr.any(&mut |part| {
                if let Expr::Outer(n) = part {
                    count = count.max(n + 1);
                }
                false
            });
        });
        match self {
            // The right side has arguments of its own.
            Rel::Apply { left, .. } => count = count.max(left.outer_count()),
            _ => self.each_input(&mut |input| count = count.max(input.outer_count())),
        }
        count
    }

    /// True when it may give something else each time that it is run.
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

    /// The working tables around it that it reads, and those that the sub-queries and queries of WITH in it read.
    pub(crate) fn working_tables(&self) -> Vec<Arc<WorkingTable>> {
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
            Rel::Working(table) => add(std::slice::from_ref(table)),
            Rel::Common(query, _) => add(&query.working),
            _ => {}
        }
        self.each_expr(&mut |expr| {
            expr.any(&mut |part| {
                if let Expr::SubPlan(plan) = part {
                    add(&plan.query.working);
                }
                false
            });
        });
        self.each_input(&mut |input| input.find_working(found));
        if let Rel::Recursive { working, .. } = self {
            found.retain(|table| !Arc::ptr_eq(table, working));
        }
    }

    /// True when it locks rows that it gives.
    pub fn locks_rows(&self) -> bool {
        let mut found = matches!(self, Rel::Lock(..) | Rel::Table { locking: Some(_), .. });
        self.each_input(&mut |input| found = found || input.locks_rows());
        found
    }
}
