//! PL/pgSQL loops: LOOP, WHILE, FOR and FOREACH.

use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_executor::{ReturnedRows, ReturnedRowsBuilder};
use sextant_parser::ast::ColumnTarget;
use sextant_parser::plpgsql::{SqlFragment, Statement, StatementKind as K};
use sextant_tables::yielding;
use sextant_values::{Array, Datum, SqlError, SqlResult, SqlType, sqlstate};

use super::frame::{Slot, SlotType};
use super::queries::{shape_of, within_statement};
use super::runner::Runner;
use super::statement::Flow;
use crate::PreparedPlan;
use crate::prepare::Execution;
use crate::routines::plain_cx;

/// The number of rows that a FOR loop reads before its first iteration, as in PostgreSQL. With FOR UPDATE,
/// prefetching decides whether a row is read before or after the loop's body changes it.
const FIRST_PREFETCH: usize = 10;
/// The number of rows that a FOR loop reads in each later fetch.
const PREFETCH: usize = 50;

/// What a loop does after one iteration.
pub(super) enum LoopControl {
    /// Run the next iteration.
    Again,
    /// Leave the loop and continue after it.
    Break,
    /// Leave the loop and pass the control flow to an enclosing statement.
    Propagate(Flow),
}

pub(super) fn loop_control(flow: Flow, label: Option<&String>) -> LoopControl {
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

    pub(super) async fn over_rows(
        &mut self,
        label: Option<&String>,
        targets: &[ColumnTarget],
        (prepared, params, text): (&Arc<PreparedPlan>, Vec<Datum>, &str),
        body: &[Statement],
    ) -> SqlResult<Flow> {
        if prepared.columns.is_empty() {
            return Err(SqlError::syntax("cannot open a cursor for a statement that does not return rows"));
        }
        let (shape, mut any) = (shape_of(&prepared.columns), false);
        let mut execution = self.execution(prepared, params)?;
        let mut kept = match self.ctx.may_end_transaction() && self.code.may_end_transaction {
            true => {
                let kept = self.read_all(&mut execution, shape.fields.len()).await;
                Some(kept.map_err(|error| within_statement(error, text))?)
            }
            false => None,
        };
        let before = self.frame.open(label.map(String::as_str));
        let (mut leads, mut prefetch) = (Flow::Next, FIRST_PREFETCH);
        'rows: loop {
            let batch = match &mut kept {
                Some(rows) => rows.next_batch().await,
                // PostgreSQL does not prefetch where a procedure could commit.
                None if self.ctx.may_end_transaction() => execution.next_batch(self.txn).await,
                None => self.fetch_at_least(&mut execution, std::mem::replace(&mut prefetch, PREFETCH)).await,
            };
            let Some(batch) = batch.map_err(|error| within_statement(error, text))? else { break };
            for row in batch.into_rows() {
                any = true;
                self.assign_targets(targets, &shape, Some(row)).await?;
                match loop_control(self.inner(body).await?, label) {
                    LoopControl::Again => {}
                    LoopControl::Break => break 'rows,
                    LoopControl::Propagate(flow) => {
                        leads = flow;
                        break 'rows;
                    }
                }
            }
        }
        execution.forward_notices();
        self.frame.close(before);
        if !any {
            self.assign_targets(targets, &shape, None).await?;
        }
        self.set_found(any);
        Ok(leads)
    }

    /// Returns at least `count` more rows, or all remaining rows if there are fewer.
    async fn fetch_at_least(
        &mut self,
        execution: &mut Execution,
        count: usize,
    ) -> SqlResult<Option<RowBatch>> {
        let Some(mut rows) = execution.next_batch(self.txn).await? else { return Ok(None) };
        while rows.len() < count
            && let Some(more) = execution.next_batch(self.txn).await?
        {
            more.into_rows().for_each(|row| rows.push(row));
        }
        Ok(Some(rows))
    }

    /// Materializes all rows of a query, because the loop body may end the transaction.
    async fn read_all(&mut self, execution: &mut Execution, width: usize) -> SqlResult<ReturnedRows> {
        let mut all = ReturnedRowsBuilder::new(width);
        while let Some(batch) = execution.next_batch(self.txn).await? {
            let snapshot = self.txn.snapshot();
            all.push_batch(batch, &plain_cx(self.db, &self.ctx, self.txn, &snapshot)).await?;
        }
        all.finish().await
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
