//! Cursors opened by routines. They belong to the transaction, not to the call, so a client or another routine that knows a
//! cursor's name can continue fetching where the routine stopped.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use sextant_executor::{CursorRetention, CursorRows};
use sextant_parser::ast::FetchDirection as To;
use sextant_query::{CursorInfo, CursorOptions, OpenDatabase, RowLocation, SessionContext};
use sextant_redo::Lsn;
use sextant_tables::txn::{Transaction, TransactionAttachment};
use sextant_values::{Datum, SqlError, SqlResult, now_micros, sqlstate};

use crate::PreparedPlan;
use crate::prepare::Execution;

/// A cursor opened by a routine.
pub struct RoutineCursor {
    /// The running query, or `None` once it has returned all rows.
    pub execution: Option<Execution>,
    /// The cursor's query.
    pub prepared: Arc<PreparedPlan>,
    /// The cursor options. Only `scroll` is ever set.
    pub options: CursorOptions,
    /// The time the cursor was opened, in microseconds since 2000-01-01 UTC.
    pub created: i64,
    /// The rows fetched so far.
    pub rows: CursorRows,
    /// The 1-based number of the current row, or 0 before the first row.
    pub at: u64,
    /// The table rows that the current row came from, for WHERE CURRENT OF.
    pub places: Option<Vec<RowLocation>>,
    /// The variable through which the cursor was opened. WHERE CURRENT OF may use this name.
    variable: Box<str>,
    /// The number of cursors that the transaction had opened before this one.
    serial: usize,
}

/// A transaction's open routine cursors, by name.
#[derive(Default)]
struct OpenCursors {
    // The mutex only makes the contents `Sync`. Code that modifies them has exclusive access to the transaction.
    all: Mutex<BTreeMap<Box<str>, RoutineCursor>>,
    opened: usize,
}

impl TransactionAttachment for OpenCursors {
    fn committed(&mut self, _: Lsn) {}

    fn mark(&self) -> usize {
        self.opened
    }

    fn rollback_to(&mut self, mark: usize) {
        self.all.get_mut().retain(|_, cursor| cursor.serial < mark);
    }
}

/// Returns the error for a backward fetch on a cursor that cannot scroll.
#[must_use]
pub fn forward_only_error() -> SqlError {
    SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, "cursor can only scan forward")
        .hint("Declare it with SCROLL option to enable backward scan.")
}

impl RoutineCursor {
    /// Creates a cursor positioned before its first row.
    pub(crate) fn new(
        (db, ctx): (&Arc<OpenDatabase>, &SessionContext),
        (prepared, execution): (Arc<PreparedPlan>, Execution),
        scroll: Option<bool>,
        variable: &str,
    ) -> RoutineCursor {
        let keeping = match scroll {
            Some(true) => CursorRetention::All,
            Some(false) => CursorRetention::Last,
            None => CursorRetention::InMemory,
        };
        RoutineCursor {
            execution: Some(execution),
            prepared,
            options: CursorOptions { scroll, ..CursorOptions::default() },
            created: now_micros(),
            rows: CursorRows::new(db, ctx, keeping),
            at: 0,
            places: None,
            variable: variable.into(),
            serial: 0,
        }
    }

    /// Fetches until `count` rows have been read. Returns false if the query has fewer.
    async fn reach(&mut self, count: u64, txn: &mut Transaction) -> SqlResult<bool> {
        while self.rows.count() < count {
            let Some(execution) = &mut self.execution else { return Ok(false) };
            match execution.next_batch(txn).await? {
                Some(batch) => self.rows.push(batch).await?,
                None => self.execution = None,
            }
        }
        Ok(true)
    }

    /// Moves the cursor. Returns the number of rows moved over and the new current row.
    pub(crate) async fn move_to(
        &mut self,
        to: To,
        fetcher: &SessionContext,
        txn: &mut Transaction,
    ) -> SqlResult<(u64, Option<Vec<Datum>>)> {
        if let Some(execution) = &mut self.execution {
            execution.continue_as(fetcher);
        }
        let (before, steps) = (self.at, |count: Option<i64>| count.unwrap_or(i64::MAX));
        let target = match to {
            To::Forward(count) => before.saturating_add_signed(steps(count)),
            To::Backward(count) => before.saturating_add_signed(steps(count).saturating_neg()),
            To::Relative(count) => before.saturating_add_signed(count),
            To::Absolute(row) if row >= 0 => row.unsigned_abs(),
            To::Absolute(row) => {
                self.reach(u64::MAX, txn).await?;
                (self.rows.count() + 1).saturating_sub(row.unsigned_abs())
            }
        };
        if target < before && self.options.scroll == Some(false) {
            return Err(forward_only_error());
        }
        let is_there = self.reach(target, txn).await? && target > 0;
        let (first, last) = (self.rows.discarded_count(), self.rows.count());
        self.at = target.min(last + 1);
        let passed = match to {
            To::Forward(_) | To::Backward(_) if target >= before => target.min(last).saturating_sub(before),
            To::Forward(_) | To::Backward(_) => before - target.max(1),
            _ => u64::from(is_there),
        };
        self.places = None;
        if !is_there {
            return Ok((passed, None));
        }
        if target <= first {
            return Err(forward_only_error());
        }
        let Some(row) = self.rows.get(target - 1).await? else { return Ok((passed, None)) };
        self.places = Some(self.prepared.source_row_locations(row));
        Ok((passed, Some(row[..self.prepared.columns.len()].to_vec())))
    }

    /// Returns the cursor's row for `pg_cursors`.
    fn info(&self, name: &str) -> CursorInfo {
        CursorInfo {
            name: name.to_owned(),
            statement: self.prepared.text().clone(),
            options: self.options,
            tables: self.prepared.cursor_source_tables().to_vec(),
            created: self.created,
            at: self.places.clone(),
            of_routine: true,
        }
    }
}

/// Registers a new cursor with the transaction.
pub(crate) fn open(txn: &mut Transaction, name: &str, cursor: RoutineCursor) {
    if txn.attached::<OpenCursors>().is_none() {
        txn.attach(Box::new(OpenCursors::default()));
    }
    if let Some(open) = txn.attached_mut::<OpenCursors>() {
        let serial = open.opened;
        open.opened += 1;
        open.all.get_mut().insert(name.into(), RoutineCursor { serial, ..cursor });
    }
}

/// Gives a cursor back to the transaction after [`take_cursor`].
pub(crate) fn put_back(txn: &mut Transaction, name: &str, cursor: RoutineCursor) {
    if let Some(open) = txn.attached_mut::<OpenCursors>() {
        open.all.get_mut().insert(name.into(), cursor);
    }
}

/// Whether a routine cursor with this name is open.
#[must_use]
pub fn has_cursor(txn: &Transaction, name: &str) -> bool {
    txn.attached::<OpenCursors>().is_some_and(|open| open.all.lock().contains_key(name))
}

/// Returns the query of the routine cursor with this name, if there is one.
#[must_use]
pub fn cursor_query(txn: &Transaction, name: &str) -> Option<Arc<PreparedPlan>> {
    txn.attached::<OpenCursors>()?.all.lock().get(name).map(|cursor| cursor.prepared.clone())
}

/// Removes a routine cursor from the transaction and returns it.
pub fn take_cursor(txn: &mut Transaction, name: &str) -> Option<RoutineCursor> {
    txn.attached_mut::<OpenCursors>()?.all.get_mut().remove(name)
}

/// Closes all cursors that routines have opened.
pub fn close_cursors(txn: &mut Transaction) {
    if let Some(open) = txn.attached_mut::<OpenCursors>() {
        open.all.get_mut().clear();
    }
}

/// Returns the `pg_cursors` rows of all routine cursors.
#[must_use]
pub fn routine_cursors(txn: &Transaction) -> Vec<CursorInfo> {
    let Some(open) = txn.attached::<OpenCursors>() else { return Vec::new() };
    open.all.lock().iter().map(|(name, cursor)| cursor.info(name)).collect()
}

/// Resolves a name in WHERE CURRENT OF: the cursor with that name, or else the newest cursor opened through a variable with that
/// name.
pub(crate) fn find_for_current_of(txn: &Transaction, name: &str) -> Option<CursorInfo> {
    let all = txn.attached::<OpenCursors>()?.all.lock();
    let of_variable = || {
        let own = all.iter().filter(|(_, cursor)| &*cursor.variable == name);
        own.max_by_key(|(_, cursor)| cursor.serial).map(|(_, cursor)| cursor)
    };
    all.get(name).or_else(of_variable).map(|cursor| cursor.info(name))
}
