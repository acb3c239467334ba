//! Cursors opened by routines. They belong to the transaction, not to the call, so a client or another routine that knows a
//! cursor's name can continue fetching where the routine stopped.
//!
//! While a statement runs, the session lends its own cursors to the transaction, so that routines find all cursors in one place.
//!
//! Every FOR loop over rows reads from a *pinned* cursor, which only the loop can close. As in PostgreSQL, a
//! COMMIT or ROLLBACK at any depth of calls materializes the pinned cursors, so that their loops continue.

use std::collections::BTreeMap;
use std::sync::Arc;

use sextant_executor::{CursorRetention, CursorRows};
use sextant_parser::ast::FetchDirection as To;
use sextant_redo::Lsn;
use sextant_resources::sync::Mutex;
use sextant_session::{CursorInfo, CursorOptions, OpenDatabase, RowLocation, SessionContext, StatementKind};
use sextant_tables::txn::{Transaction, TransactionAttachment};
use sextant_values::{Datum, RowShape, SqlError, SqlResult, now_micros, sqlstate};

use crate::PreparedPlan;
use crate::prepare::Execution;

/// An open cursor that routines can use: one of their own, or one of the session.
pub struct RoutineCursor {
    /// The running query, or `None` once it has returned all rows.
    pub execution: Option<Execution>,
    /// The cursor's query.
    pub prepared: Arc<PreparedPlan>,
    /// The text that `pg_cursors` shows.
    statement: Arc<str>,
    pub options: CursorOptions,
    /// Whether the cursor is materialized and has outlived its transaction.
    pub is_held: bool,
    /// Whether a FOR loop is reading the cursor.
    pub(crate) is_pinned: bool,
    /// The record type of the rows, once a routine has needed it.
    pub(crate) shape: Option<Arc<RowShape>>,
    /// Whether the session has lent the cursor to the transaction.
    is_lent: bool,
    /// The time the cursor was opened, in microseconds since 2000-01-01 UTC.
    pub created: i64,
    /// The rows fetched so far.
    pub rows: CursorRows,
    /// The 1-based number of the current row, or 0 before the first row.
    pub at: u64,
    /// The table rows that the current row came from, for WHERE CURRENT OF.
    pub places: Option<Vec<RowLocation>>,
    /// The variable through which the cursor was opened or last updated. WHERE CURRENT OF may use this name.
    pub(crate) variable: Box<str>,
    /// The number of cursors that the transaction had opened before this one.
    serial: usize,
}

/// A transaction's open routine cursors, by name.
#[derive(Default)]
struct OpenCursors {
    // The mutex only makes the contents `Sync`. Code that modifies them has exclusive access to the transaction.
    all: Mutex<BTreeMap<Box<str>, Box<RoutineCursor>>>,
    opened: usize,
}

impl TransactionAttachment for OpenCursors {
    fn committed(&mut self, _: Lsn) {}

    fn mark(&self) -> usize {
        self.opened
    }

    fn rollback_to(&mut self, mark: usize) {
        self.all.get_mut().retain(|_, cursor| cursor.serial < mark || cursor.is_lent || cursor.is_held);
    }
}

/// Returns the error for a backward fetch on a cursor that cannot scroll.
#[must_use]
pub fn forward_only_error() -> SqlError {
    SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, "cursor can only scan forward")
        .hint("Declare it with SCROLL option to enable backward scan.")
}

/// Returns the error for a cursor name that is not in use.
#[must_use]
pub fn undefined_cursor(name: &str) -> SqlError {
    SqlError::new(sqlstate::UNDEFINED_CURSOR, format!("cursor \"{name}\" does not exist"))
}

impl RoutineCursor {
    /// Creates a cursor positioned before its first row.
    #[must_use]
    pub fn new(
        (db, ctx): (&Arc<OpenDatabase>, &SessionContext),
        (prepared, execution): (Arc<PreparedPlan>, Execution),
        options: CursorOptions,
        statement: Arc<str>,
    ) -> RoutineCursor {
        let keeping = match options.scroll {
            Some(true) => CursorRetention::All,
            Some(false) => CursorRetention::Last,
            None => CursorRetention::InMemory,
        };
        RoutineCursor {
            execution: Some(execution),
            prepared,
            statement,
            options,
            is_held: false,
            is_pinned: false,
            shape: None,
            is_lent: false,
            created: now_micros(),
            rows: CursorRows::new(db, ctx, keeping),
            at: 0,
            places: None,
            variable: Box::default(),
            serial: 0,
        }
    }

    pub(crate) fn row_shape(&mut self) -> &Arc<RowShape> {
        self.shape.get_or_insert_with(|| crate::routines::shape_of(&self.prepared))
    }

    /// Whether the cursor holds the row after its current one.
    pub(crate) fn has_computed_row(&self) -> bool {
        (self.rows.discarded_count()..self.rows.count()).contains(&self.at)
    }

    /// Whether the query is known to have no row after the current one.
    pub(crate) fn is_at_end(&self) -> bool {
        self.at >= self.rows.count() && self.execution.as_ref().is_none_or(Execution::is_exhausted)
    }

    /// Like [`RoutineCursor::next_computed_row`] without a copy, for a cursor that only a loop reads. It
    /// never returns the last computed row.
    pub(crate) fn take_computed_row(&mut self) -> Option<Vec<Datum>> {
        let mut row = self.rows.take_passed(self.at)?;
        self.at += 1;
        row.truncate(self.prepared.columns.len());
        Some(row)
    }

    /// Moves to the next row if the query has already computed it. WHERE CURRENT OF needs `tracks_source`.
    pub(crate) async fn next_computed_row(&mut self, tracks_source: bool) -> SqlResult<Option<Vec<Datum>>> {
        let Some(row) = self.rows.get(self.at).await? else { return Ok(None) };
        self.at += 1;
        self.places = (tracks_source && !self.is_held).then(|| self.prepared.source_row_locations(row));
        Ok(Some(row[..self.prepared.columns.len()].to_vec()))
    }

    /// Fetches until `count` rows have been read. Returns false if the query has fewer.
    async fn reach(&mut self, count: u64, txn: &mut Transaction) -> SqlResult<bool> {
        while self.rows.count() < count {
            let Some(execution) = &mut self.execution else { return Ok(false) };
            let batch = execution.next_batch(txn).await?;
            execution.forward_notices();
            match batch {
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
        self.places = (!self.is_held).then(|| self.prepared.source_row_locations(row));
        Ok((passed, Some(row[..self.prepared.columns.len()].to_vec())))
    }

    /// Returns the single move that a FETCH repeats, and how often. It returns the row that each move reaches.
    pub(crate) fn steps_of(to: To) -> (To, u64) {
        let (forward, backward) = (To::Forward(Some(1)), To::Backward(Some(1)));
        match to {
            To::Forward(None) => (forward, u64::MAX),
            To::Backward(None) => (backward, u64::MAX),
            To::Forward(Some(count)) if count != 0 => {
                (if count > 0 { forward } else { backward }, count.unsigned_abs())
            }
            To::Backward(Some(count)) if count != 0 => {
                (if count > 0 { backward } else { forward }, count.unsigned_abs())
            }
            once => (once, 1),
        }
    }

    /// Returns the cursor's row for `pg_cursors`.
    #[must_use]
    pub fn info(&self, name: &str) -> CursorInfo {
        CursorInfo {
            name: name.to_owned(),
            statement: self.statement.clone(),
            options: self.options,
            tables: self.prepared.cursor_source_tables().to_vec(),
            created: self.created,
            at: self.places.clone(),
            of_routine: !self.variable.is_empty(),
        }
    }
}

fn attached(txn: &mut Transaction) -> Option<&mut OpenCursors> {
    if txn.attached::<OpenCursors>().is_none() {
        txn.attach(Box::new(OpenCursors::default()));
    }
    txn.attached_mut()
}

/// Registers a new cursor with the transaction.
pub(crate) fn open(txn: &mut Transaction, name: &str, mut cursor: Box<RoutineCursor>) {
    // The cursor of a FOR loop ends with its statement.
    if let Some(execution) = cursor.execution.as_mut().filter(|_| !cursor.is_pinned) {
        execution.label_as_cursor(name);
    }
    if let Some(open) = attached(txn) {
        cursor.serial = open.opened;
        open.opened += 1;
        open.all.get_mut().insert(name.into(), cursor);
    }
}

/// Removes the cursors for which `is_meant` holds.
fn take_all(
    txn: &mut Transaction,
    is_meant: impl Fn(&RoutineCursor) -> bool,
) -> Vec<(Box<str>, RoutineCursor)> {
    let Some(open) = txn.attached_mut::<OpenCursors>() else { return Vec::new() };
    open.all
        .get_mut()
        .extract_if(.., |_, cursor| is_meant(cursor))
        .map(|(name, cursor)| (name, *cursor))
        .collect()
}

/// Whether a cursor has ever been opened in the transaction by a routine, or lent to it.
#[must_use]
pub fn may_have_cursors(txn: &Transaction) -> bool {
    txn.attached::<OpenCursors>().is_some()
}

/// Lets routines use a cursor of the session until [`reclaim_cursors`].
pub fn lend_cursor(txn: &mut Transaction, name: &str, cursor: RoutineCursor) {
    if let Some(open) = attached(txn) {
        open.all.get_mut().insert(name.into(), Box::new(RoutineCursor { is_lent: true, ..cursor }));
    }
}

/// Removes the cursors that belong to the session: the lent ones that are still open, and those that routines have declared WITH
/// HOLD. Each comes with its name and whether it was lent.
pub fn reclaim_cursors(
    txn: &mut Transaction,
) -> impl Iterator<Item = (Box<str>, RoutineCursor, bool)> + use<> {
    take_all(txn, |cursor| cursor.is_lent || cursor.options.hold).into_iter().map(|(name, mut cursor)| {
        cursor.variable = Box::default();
        let was_lent = std::mem::take(&mut cursor.is_lent);
        (name, cursor, was_lent)
    })
}

/// Reads the remaining rows of the cursors for which `is_meant` holds, before a procedure ends its
/// transaction. Returns whether there were such cursors.
pub(crate) async fn materialize(
    ctx: &SessionContext,
    txn: &mut Transaction,
    is_meant: fn(&RoutineCursor) -> bool,
) -> SqlResult<bool> {
    let holdable = take_all(txn, |cursor| is_meant(cursor) && !cursor.is_held);
    let has_any = !holdable.is_empty();
    for (name, mut cursor) in holdable {
        cursor.execution.iter_mut().for_each(|execution| execution.continue_as(ctx));
        cursor.rows.keep_all();
        cursor.reach(u64::MAX, txn).await?;
        cursor.places = None;
        put_back(txn, &name, cursor);
    }
    Ok(has_any)
}

/// Moves the cursors that outlive a procedure's transaction to its next one.
pub(crate) fn carry_over(
    from: &mut Transaction,
    to: &mut Transaction,
    survives: impl Fn(&RoutineCursor) -> bool,
) {
    take_all(from, survives).into_iter().for_each(|(name, cursor)| open(to, &name, Box::new(cursor)));
}

/// Records that the transaction from which the cursors were carried over has ended.
pub(crate) fn mark_held(txn: &mut Transaction) {
    if let Some(open) = txn.attached_mut::<OpenCursors>() {
        open.all.get_mut().values_mut().for_each(|cursor| cursor.is_held = true);
    }
}

/// Gives a cursor back to the transaction after [`take_cursor`].
pub(crate) fn put_back(txn: &mut Transaction, name: &str, cursor: RoutineCursor) {
    put_entry(txn, name.into(), Box::new(cursor));
}

fn put_entry(txn: &mut Transaction, name: Box<str>, cursor: Box<RoutineCursor>) {
    if let Some(open) = attached(txn) {
        // The transaction is a new one if the cursor's statement is a CALL that has committed.
        open.opened = open.opened.max(cursor.serial + 1);
        open.all.get_mut().insert(name, cursor);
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

pub(crate) fn find<'t>(txn: &'t mut Transaction, name: &str) -> Option<&'t mut RoutineCursor> {
    txn.attached_mut::<OpenCursors>()?.all.get_mut().get_mut(name).map(Box::as_mut)
}

/// Applies [`RoutineCursor::move_to`] to a cursor of the transaction. A cursor that fails is closed.
pub(crate) async fn move_cursor(
    txn: &mut Transaction,
    name: &str,
    to: To,
    fetcher: &SessionContext,
) -> SqlResult<(u64, Option<Vec<Datum>>)> {
    let (name, mut cursor) = take_entry(txn, name).ok_or_else(|| undefined_cursor(name))?;
    let moved = cursor.move_to(to, fetcher, txn).await?;
    put_entry(txn, name, cursor);
    Ok(moved)
}

/// Runs a cursor's query up to the row after the current one. Returns false if there is none.
pub(crate) async fn compute_row(
    txn: &mut Transaction,
    name: &str,
    fetcher: &SessionContext,
) -> SqlResult<bool> {
    let (name, mut cursor) = take_entry(txn, name).ok_or_else(|| undefined_cursor(name))?;
    cursor.execution.iter_mut().for_each(|execution| execution.continue_as(fetcher));
    let exists = cursor.reach(cursor.at + 1, txn).await?;
    if exists && !cursor.has_computed_row() {
        return Err(forward_only_error());
    }
    put_entry(txn, name, cursor);
    Ok(exists)
}

/// Whether a FOR loop reads the RETURNING rows of changes that are not committed yet.
pub(crate) fn has_loop_over_changes(txn: &Transaction) -> bool {
    let changes = |cursor: &RoutineCursor| {
        let is_change = matches!(
            cursor.prepared.kind,
            StatementKind::Insert | StatementKind::Update | StatementKind::Delete | StatementKind::Merge
        );
        cursor.is_pinned && !cursor.is_held && (is_change || cursor.prepared.has_modifying_cte())
    };
    txn.attached::<OpenCursors>().is_some_and(|open| open.all.lock().values().map(Box::as_ref).any(changes))
}

/// Removes a routine cursor from the transaction and returns it.
pub fn take_cursor(txn: &mut Transaction, name: &str) -> Option<RoutineCursor> {
    take_entry(txn, name).map(|(_, cursor)| *cursor)
}

/// Like [`take_cursor`], without a copy of the cursor or its name.
pub(crate) fn take_entry(txn: &mut Transaction, name: &str) -> Option<(Box<str>, Box<RoutineCursor>)> {
    txn.attached_mut::<OpenCursors>()?.all.get_mut().remove_entry(name)
}

/// Closes a cursor for a routine, or all cursors if there is no name. Fails with 24000 for a pinned cursor.
pub(crate) fn close(txn: &mut Transaction, name: Option<&str>) -> SqlResult<()> {
    if let Some(open) = txn.attached_mut::<OpenCursors>() {
        let all = &*open.all.get_mut();
        let pinned = match name {
            Some(name) => all.get_key_value(name).filter(|(_, cursor)| cursor.is_pinned),
            None => all.iter().find(|(_, cursor)| cursor.is_pinned),
        };
        if let Some((name, _)) = pinned {
            let message = format!("cannot drop pinned portal \"{name}\"");
            return Err(SqlError::new(sqlstate::INVALID_CURSOR_STATE, message));
        }
    }
    let Some(name) = name else {
        close_cursors(txn);
        return Ok(());
    };
    take_entry(txn, name).map(drop).ok_or_else(|| undefined_cursor(name))
}

/// Returns the number of cursors that routines have opened in the transaction so far.
pub(crate) fn opened_count(txn: &Transaction) -> usize {
    txn.attached::<OpenCursors>().map_or(0, |open| open.opened)
}

/// Closes the cursors that can read transition tables, among those after the `first` of [`opened_count`]. They end with the call of
/// their trigger function.
pub(crate) fn close_over_transition_tables(txn: &mut Transaction, first: usize) {
    take_all(txn, |cursor| {
        let variables = cursor.prepared.statement().variables.as_ref();
        cursor.serial >= first && variables.is_some_and(|all| !all.transition_tables.is_empty())
    });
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

/// Records that a variable now holds the name of this cursor and of no other.
pub(crate) fn assign_variable(txn: &mut Transaction, variable: &str, name: &str) {
    let Some(open) = txn.attached_mut::<OpenCursors>() else { return };
    for (own, cursor) in open.all.get_mut() {
        if **own == *name {
            cursor.variable = variable.into();
        } else if *cursor.variable == *variable {
            cursor.variable = Box::default();
        }
    }
}

/// Resolves a name in WHERE CURRENT OF: the cursor with that name, or else the newest cursor opened through a variable with that
/// name.
fn resolve<'a>(all: &'a BTreeMap<Box<str>, Box<RoutineCursor>>, name: &str) -> Option<&'a RoutineCursor> {
    let of_variable = all.values().filter(|cursor| &*cursor.variable == name);
    all.get(name).or_else(|| of_variable.max_by_key(|cursor| cursor.serial)).map(Box::as_ref)
}

/// Describes the cursor that a name in WHERE CURRENT OF refers to.
pub(crate) fn find_for_current_of(txn: &Transaction, name: &str) -> Option<CursorInfo> {
    resolve(&txn.attached::<OpenCursors>()?.all.lock(), name).map(|cursor| cursor.info(name))
}

/// Fails with 24000 if a name in WHERE CURRENT OF refers to a held cursor, whose rows are only copies.
pub(crate) fn refuse_held(txn: &Transaction, name: &str) -> SqlResult<()> {
    let is_held = |open: &OpenCursors| resolve(&open.all.lock(), name).is_some_and(|cursor| cursor.is_held);
    if txn.attached::<OpenCursors>().is_some_and(is_held) {
        let message = format!("cursor \"{name}\" is held from a previous transaction");
        return Err(SqlError::new(sqlstate::INVALID_CURSOR_STATE, message));
    }
    Ok(())
}
