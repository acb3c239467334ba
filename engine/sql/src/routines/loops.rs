//! PL/pgSQL loops: LOOP, WHILE, FOR and FOREACH.

use std::sync::Arc;

use sextant_parser::ast::{ColumnTarget, FetchDirection};
use sextant_parser::plpgsql::{SqlFragment, Statement, StatementKind as K};
use sextant_session::CursorOptions;
use sextant_tables::yielding;
use sextant_values::{Array, Datum, RowShape, SqlError, SqlResult, SqlType, sqlstate};

use super::frame::{Slot, SlotType};
use super::queries::{shape_of, within_statement};
use super::runner::Runner;
use super::statement::Flow;
use crate::PreparedPlan;
use crate::cursors::{self, RoutineCursor, take_cursor, undefined_cursor};

/// The number of rows that a FOR loop reads before its first iteration, as in PostgreSQL. With FOR UPDATE,
/// prefetching decides whether a row is read before or after the loop's body changes it.
const FIRST_PREFETCH: usize = 10;
/// The number of rows that a FOR loop reads in each later fetch.
const PREFETCH: usize = 50;

/// What a FOR loop takes from its cursor besides the row of the next iteration.
#[derive(Clone, Copy)]
pub(super) enum Prefetch {
    /// The cursor stays on the loop's row, because the body can use it.
    Nothing,
    /// The loop takes only rows that the query has already computed.
    Computed,
    /// The loop reads [`FIRST_PREFETCH`] rows, and then [`PREFETCH`] at a time.
    Batches,
}

/// What a loop does after one iteration.
enum LoopControl {
    /// Run the next iteration.
    Again,
    /// Leave the loop and continue after it.
    Break,
    /// Leave the loop and pass the control flow to an enclosing statement.
    Propagate(Flow),
}

fn loop_control(flow: Flow, label: Option<&String>) -> LoopControl {
    match flow {
        Flow::Next | Flow::Continue(None) => LoopControl::Again,
        Flow::Exit(None) => LoopControl::Break,
        Flow::Continue(Some(to)) if Some(&to) == label => LoopControl::Again,
        Flow::Exit(Some(to)) if Some(&to) == label => LoopControl::Break,
        other => LoopControl::Propagate(other),
    }
}

impl Runner<'_> {
    pub(super) async fn looping(&mut self, kind: &K) -> SqlResult<Flow> {
        match kind {
            K::Loop { label, body } => self.forever(label.as_ref(), None, body).await,
            K::While { label, condition, body } => self.forever(label.as_ref(), Some(condition), body).await,
            K::ForRange { label, variable, reverse, from, to, by, body } => {
                let range = (from, to, by.as_ref(), *reverse);
                self.over_numbers(label.as_ref(), variable, range, body).await
            }
            K::ForQuery { label, targets, query, body } => {
                let planned = self.query_planned(query).await;
                let Some((prepared, params)) =
                    planned.map_err(|error| within_statement(error, &query.text))?
                else {
                    return Err(SqlError::syntax("FOR loop cannot iterate over this utility statement"));
                };
                self.over_rows(label.as_ref(), targets, (&prepared, params, &query.text), body).await
            }
            K::ForDynamic { label, targets, query, using, body } => {
                let text = self.dynamic_text(query).await?;
                let (values, types) = self.arguments(using).await?;
                let prepared = self.prepared_text(&text, (&values, &types)).await;
                let (prepared, values) = prepared.map_err(|error| within_statement(error, &text))?;
                self.over_rows(label.as_ref(), targets, (&prepared, values, &text), body).await
            }
            K::ForCursor { label, variable, cursor, args, body } => {
                self.over_cursor(label.as_ref(), (variable, cursor, args), body).await
            }
            K::ForEach { label, targets, slice, array, body } => {
                self.over_elements(label.as_ref(), targets, (*slice, array), body).await
            }
            _ => Err(SqlError::internal("expected a loop statement")),
        }
    }

    async fn forever(
        &mut self,
        label: Option<&String>,
        condition: Option<&SqlFragment>,
        body: &[Statement],
    ) -> SqlResult<Flow> {
        loop {
            // Yield explicitly, because an empty loop body never would.
            yielding::yield_if_due().await;
            if let Some(condition) = condition
                && !self.condition(condition).await?
            {
                return Ok(Flow::Next);
            }
            match loop_control(self.inner(body).await?, label) {
                LoopControl::Again => {}
                LoopControl::Break => return Ok(Flow::Next),
                LoopControl::Propagate(flow) => return Ok(flow),
            }
        }
    }

    async fn bound(&mut self, fragment: &SqlFragment, what: &str) -> SqlResult<i32> {
        match self.value_as(fragment, SqlType::INT4).await? {
            Datum::Int4(number) => Ok(number),
            _ => {
                let message = format!("{what} of FOR loop cannot be null");
                Err(SqlError::new(sqlstate::NULL_NOT_ALLOWED, message))
            }
        }
    }

    async fn over_numbers(
        &mut self,
        label: Option<&String>,
        variable: &str,
        (from, to, by, reverse): (&SqlFragment, &SqlFragment, Option<&SqlFragment>, bool),
        body: &[Statement],
    ) -> SqlResult<Flow> {
        let mut number = self.bound(from, "lower bound").await?;
        let last = self.bound(to, "upper bound").await?;
        let step = match by {
            Some(by) => self.bound(by, "BY value").await?,
            None => 1,
        };
        if step <= 0 {
            let message = "BY value of FOR loop must be greater than zero";
            return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
        }
        let (mut any, before) = (false, self.frame.open(label.map(String::as_str)));
        let holds = SlotType::Value(SqlType::INT4, None);
        let place = self.frame.declare(Slot::new(variable, holds, Datum::Null));
        let mut leads = Flow::Next;
        while if reverse { number >= last } else { number <= last } {
            yielding::yield_if_due_amortized().await;
            any = true;
            self.frame.slots[place].value = Datum::Int4(number);
            match loop_control(self.inner(body).await?, label) {
                LoopControl::Again => {}
                LoopControl::Break => break,
                LoopControl::Propagate(flow) => {
                    leads = flow;
                    break;
                }
            }
            let next = if reverse { number.checked_sub(step) } else { number.checked_add(step) };
            let Some(next) = next else { break };
            number = next;
        }
        self.frame.close(before);
        self.set_found(any);
        Ok(leads)
    }

    async fn over_rows(
        &mut self,
        label: Option<&String>,
        targets: &[ColumnTarget],
        (prepared, params, text): (&Arc<PreparedPlan>, Vec<Datum>, &str),
        body: &[Statement],
    ) -> SqlResult<Flow> {
        if prepared.columns.is_empty() {
            return Err(SqlError::syntax("cannot open a cursor for a statement that does not return rows"));
        }
        let (name, shape) = (self.open_unnamed(prepared, params)?, shape_of(&prepared.columns));
        // PostgreSQL does not prefetch where a procedure could commit.
        let prefetch = if self.ctx.may_end_transaction() { Prefetch::Computed } else { Prefetch::Batches };
        let before = self.frame.open(label.map(String::as_str));
        let flow = self.iterate(label, (targets, &shape), (&name, text), prefetch, body).await?;
        self.frame.close(before);
        Ok(flow)
    }

    /// Opens a cursor for the query of a FOR loop, and returns its name.
    fn open_unnamed(&mut self, prepared: &Arc<PreparedPlan>, params: Vec<Datum>) -> SqlResult<String> {
        let (name, query) =
            (self.generated_cursor_name(), (prepared.clone(), self.execution(prepared, params)?));
        let options = CursorOptions { scroll: Some(false), ..CursorOptions::default() };
        let cursor = RoutineCursor::new((self.db, &self.ctx), query, options, prepared.text().clone());
        cursors::open(self.txn, &name, cursor);
        Ok(name)
    }

    /// Runs `body` for each row of the open cursor `name`, whose query is `text`, and closes the cursor.
    /// After an error, the rollback closes it.
    pub(super) async fn iterate(
        &mut self,
        label: Option<&String>,
        (targets, shape): (&[ColumnTarget], &Arc<RowShape>),
        (name, text): (&str, &str),
        prefetch: Prefetch,
        body: &[Statement],
    ) -> SqlResult<Flow> {
        let mut any = false;
        let flow = 'rows: loop {
            let rows =
                self.fetch_and_pin(name, prefetch).await.map_err(|error| within_statement(error, text))?;
            if rows.is_empty() {
                break Flow::Next;
            }
            for row in rows {
                yielding::yield_if_due_amortized().await;
                any = true;
                self.assign_targets(targets, shape, Some(row)).await?;
                match loop_control(self.inner(body).await?, label) {
                    LoopControl::Again => {}
                    LoopControl::Break => break 'rows Flow::Next,
                    LoopControl::Propagate(flow) => break 'rows flow,
                }
            }
        };
        take_cursor(self.txn, name);
        if !any {
            self.assign_targets(targets, shape, None).await?;
        }
        self.set_found(any);
        Ok(flow)
    }

    /// Returns the next rows of a loop's cursor, or none at its end, and leaves the cursor pinned.
    async fn fetch_and_pin(&mut self, name: &str, prefetch: Prefetch) -> SqlResult<Vec<Vec<Datum>>> {
        let mut cursor = take_cursor(self.txn, name).ok_or_else(|| undefined_cursor(name))?;
        let count = match prefetch {
            Prefetch::Nothing => 1,
            Prefetch::Computed => (cursor.rows.count().saturating_sub(cursor.at) as usize).clamp(1, PREFETCH),
            Prefetch::Batches if cursor.at == 0 => FIRST_PREFETCH,
            Prefetch::Batches => PREFETCH,
        };
        let mut rows = Vec::new();
        while rows.len() < count
            && let (_, Some(row)) =
                cursor.move_to(FetchDirection::Forward(Some(1)), &self.ctx, self.txn).await?
        {
            rows.push(row);
        }
        cursor.is_pinned = true;
        cursors::put_back(self.txn, name, cursor);
        Ok(rows)
    }

    async fn over_elements(
        &mut self,
        label: Option<&String>,
        targets: &[ColumnTarget],
        (slice, array): (u32, &SqlFragment),
        body: &[Statement],
    ) -> SqlResult<Flow> {
        let (value, ty) = self.value(array).await?;
        let array = match value {
            Datum::Array(array) => array,
            Datum::Null => {
                let message = "FOREACH expression must not be null";
                return Err(SqlError::new(sqlstate::NULL_NOT_ALLOWED, message));
            }
            _ => {
                let message = format!("FOREACH expression must yield an array, not type {}", ty.name());
                return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message));
            }
        };
        let slice = slice as usize;
        if slice > array.dims.len() {
            let message =
                format!("slice dimension ({slice}) is out of the valid range 0..{}", array.dims.len());
            return Err(SqlError::new(sqlstate::ARRAY_SUBSCRIPT_ERROR, message));
        }
        let (inner, element) = (array.dims[array.dims.len() - slice..].to_vec(), array.element);
        let size: usize = inner.iter().map(|dim| dim.len as usize).product();
        let of = if slice == 0 { element } else { ty };
        let (mut any, mut leads) = (false, Flow::Next);
        for part in array.items.chunks(size.max(1)) {
            yielding::yield_if_due_amortized().await;
            any = true;
            let value = match (slice, part) {
                (0, [one]) => one.clone(),
                _ => Datum::array(Array::with_dims(element, inner.clone(), part.to_vec())?),
            };
            match (targets, value) {
                ([target], value) => self.put(target, value, of).await?,
                (_, Datum::Record(row)) => {
                    self.assign_targets(targets, &row.shape, Some(row.values.clone())).await?;
                }
                _ => {
                    let message = "FOREACH with several variables requires an array of a composite type";
                    return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message));
                }
            }
            match loop_control(self.inner(body).await?, label) {
                LoopControl::Again => {}
                LoopControl::Break => break,
                LoopControl::Propagate(flow) => {
                    leads = flow;
                    break;
                }
            }
        }
        self.set_found(any);
        Ok(leads)
    }
}
