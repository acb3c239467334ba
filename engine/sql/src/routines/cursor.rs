//! The cursors of PL/pgSQL statements and FOR loops. A cursor variable holds only a name; the open cursor
//! belongs to the transaction (`crate::cursors`).

use sextant_parser::ast::{self, FetchDirection};
use sextant_plpgsql::code::{Command, Op, Query, Slot};
use sextant_plpgsql::{RowLoop, checked_row};
use sextant_session::CursorOptions;
use sextant_values::{Datum, SqlError, SqlResult, SqlType, Text, sqlstate};

use super::plans::PlannedQuery;
use super::queries::within_statement;
use super::runner::Runner;
use crate::cursors::{RoutineCursor, undefined_cursor};
use crate::{PreparedPlan, cursors, has_cursor};

/// The number of rows that a FOR loop reads before its first iteration, as in PostgreSQL. With FOR UPDATE,
/// prefetching decides whether a row is read before or after the loop's body changes it.
const FIRST_PREFETCH: usize = 10;
/// The number of rows that a FOR loop reads in each later fetch.
const PREFETCH: usize = 50;

/// Returns the name in a statement's WHERE CURRENT OF.
pub(super) fn current_of(prepared: &PreparedPlan) -> Option<&str> {
    let filter = match prepared.statement().tree.as_deref()? {
        ast::Statement::Update(update) => update.filter.as_ref()?,
        ast::Statement::Delete(delete) => delete.filter.as_ref()?,
        _ => return None,
    };
    match &filter.kind {
        ast::ExprKind::CurrentOf(name) => Some(name),
        _ => None,
    }
}

impl Runner<'_> {
    /// Opens the cursor of a variable, of a FOR loop, or of both.
    pub(super) async fn open_cursor(
        &mut self,
        variable: Option<Slot>,
        scroll: Option<bool>,
        query: &Query,
        row_loop: Option<usize>,
    ) -> SqlResult<()> {
        let code = self.code;
        let given = variable.and_then(|slot| self.frame().slots[slot].as_str().map(str::to_owned));
        match (&given, variable) {
            (Some(name), _) if has_cursor(self.txn, name) => {
                return Err(SqlError::new("42P03", format!("cursor \"{name}\" already in use")));
            }
            (None, Some(slot)) => code.variables[slot].require_assignable()?,
            _ => {}
        }
        let (query, values) = self.rows_query(query, variable.is_some()).await?;
        let (prepared, text) = (query.prepared.clone(), query.prepared.text());
        let mut execution =
            self.execution(&prepared, values).map_err(|error| within_statement(error, text))?;
        execution.open_nested(self.txn).await.map_err(|error| within_statement(error, text))?;
        if variable.is_some_and(|cursor| self.fetches_once(cursor)) {
            execution.expect_rows(1);
        }
        let options = CursorOptions { scroll, ..CursorOptions::default() };
        let mut cursor =
            Box::new(RoutineCursor::new((self.db, &self.ctx), (prepared, execution), options, text.clone()));
        (cursor.is_pinned, cursor.shape) = (row_loop.is_some(), Some(query.shape.clone()));
        let (was_unnamed, name) = (given.is_none(), given.unwrap_or_else(|| self.generated_cursor_name()));
        if let Some(slot) = variable {
            cursor.variable = code.variables[slot].name.as_str().into();
            self.frame().slots[slot] = Datum::text(name.as_str());
        }
        cursors::open(self.txn, &name, cursor);
        if let Some(number) = row_loop {
            let shape = Some(query.shape.clone());
            self.frame().row_loops[number] =
                RowLoop { cursor: name, variable, was_unnamed, shape, ..RowLoop::default() };
        }
        Ok(())
    }

    /// Whether the current OPEN is followed by one FETCH and by CLOSE, with no loop or statement between them.
    fn fetches_once(&self, variable: Slot) -> bool {
        let mut rest = (self.address() + 1..).zip(&self.code.instructions[self.address() + 1..]);
        let mut next_command = || loop {
            let (address, instruction) = rest.next()?;
            match &instruction.op {
                Op::Command(command) => return Some(&**command),
                Op::Jump(to) | Op::NextInRange(_, to) if *to <= address => return None,
                _ => {}
            }
        };
        matches!(next_command(), Some(Command::Fetch { cursor, count: None, .. }) if *cursor == variable)
            && matches!(next_command(), Some(Command::Close(cursor)) if *cursor == variable)
    }

    /// Returns a name such as `<unnamed portal 1>` that no open cursor has.
    fn generated_cursor_name(&self) -> String {
        loop {
            let name = self.ctx.next_cursor_name();
            if !has_cursor(self.txn, &name) {
                return name;
            }
        }
    }

    fn cursor_name(&self, variable: Slot) -> SqlResult<Text> {
        if let Datum::Text(name) = &self.call.machine.frame.slots[variable] {
            return Ok(name.clone());
        }
        let message = format!("cursor variable \"{}\" is null", self.code.variables[variable].name);
        Err(SqlError::new(sqlstate::NULL_NOT_ALLOWED, message))
    }

    /// Makes the variable in a statement's WHERE CURRENT OF refer to the cursor whose name it holds.
    pub(super) fn resolve_current_of(&mut self, query: &PlannedQuery) {
        if let Some(Ok(name)) = query.cursor_variable.map(|slot| self.cursor_name(slot))
            && let Some(variable) = current_of(&query.prepared)
        {
            cursors::assign_variable(self.txn, variable, &name);
        }
    }

    pub(super) fn close_cursor(&mut self, variable: Slot) -> SqlResult<()> {
        let name = self.cursor_name(variable)?;
        cursors::close(self.txn, Some(&name))
    }

    /// Runs FETCH, or MOVE if there is no slot for the row.
    pub(super) async fn fetch(
        &mut self,
        variable: Slot,
        to: FetchDirection,
        into: Option<Slot>,
    ) -> SqlResult<()> {
        let name = self.cursor_name(variable)?;
        let cursor = cursors::find(self.txn, &name).ok_or_else(|| undefined_cursor(&name))?;
        let (shape, query) = (cursor.row_shape().clone(), cursor.prepared.clone());
        let (count, row) = match to {
            FetchDirection::Forward(Some(1)) if cursor.has_computed_row() => {
                (1, cursor.next_computed_row(true).await?)
            }
            _ => Box::pin(cursors::move_cursor(self.txn, &name, to, &self.ctx)).await?,
        };
        let count = if into.is_some() { u64::from(row.is_some()) } else { count };
        self.frame().row_count = count;
        if let Some(slot) = into {
            let mut values = row.unwrap_or_else(|| vec![Datum::Null; shape.fields.len()]);
            self.row_catalogs.convert_fetched(&mut values, &query)?;
            self.frame().set_temporary(slot, checked_row(shape, values)?, SqlType::RECORD);
        }
        Ok(())
    }

    /// Reads the next rows of a FOR loop.
    pub(super) async fn fetch_for_loop(&mut self, number: usize) -> SqlResult<()> {
        let state = &mut self.call.machine.frame.row_loops[number];
        let (least, most) = match state {
            RowLoop { variable: Some(_), .. } => (1, 1),
            // PostgreSQL computes no row in advance where a procedure could commit.
            _ if self.ctx.may_end_transaction() => (1, PREFETCH),
            RowLoop { has_had_rows: false, .. } => (FIRST_PREFETCH, FIRST_PREFETCH),
            _ => (PREFETCH, PREFETCH),
        };
        loop {
            let cursor =
                cursors::find(self.txn, &state.cursor).ok_or_else(|| undefined_cursor(&state.cursor))?;
            let shape = cursor.row_shape().clone();
            while state.rows.len() + 1 < most
                && let Some(row) = cursor.take_computed_row()
            {
                state.rows.push_back(checked_row(shape.clone(), row)?);
            }
            while state.rows.len() < most
                && let Some(row) = cursor.next_computed_row(state.variable.is_some()).await?
            {
                state.rows.push_back(checked_row(shape.clone(), row)?);
            }
            if state.rows.len() >= least {
                return Ok(());
            }
            if cursor.is_at_end()
                || !Box::pin(cursors::compute_row(self.txn, &state.cursor, &self.ctx)).await?
            {
                state.is_exhausted = true;
                return Ok(());
            }
        }
    }

    /// Ends a FOR loop. After an error, the rollback closes the loop's cursor instead.
    pub(super) fn close_loop(&mut self, number: usize) {
        let state = std::mem::take(&mut self.frame().row_loops[number]);
        cursors::take_entry(self.txn, &state.cursor);
        if let Some(variable) = state.variable.filter(|_| state.was_unnamed) {
            self.frame().slots[variable] = Datum::Null;
        }
        self.set_found(state.has_had_rows);
    }
}
