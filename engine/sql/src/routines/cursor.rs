//! PL/pgSQL cursor statements. A cursor variable holds only a name; the open cursor belongs to the transaction (`crate::cursors`).

use std::sync::Arc;

use sextant_parser::ast::{self, ColumnTarget, FetchDirection, SourcePosition};
use sextant_parser::plpgsql::{CursorSource, Direction, SqlFragment, Statement};
use sextant_session::CursorOptions;
use sextant_values::{Datum, SqlError, SqlResult, SqlType, sqlstate};

use super::frame::{BoundCursor, Slot, SlotType};
use super::loops::Prefetch;
use super::plans::FragmentPlan;
use super::queries::{shape_of, within_statement};
use super::runner::Runner;
use super::statement::Flow;
use crate::cursors::{RoutineCursor, undefined_cursor};
use crate::{PreparedPlan, cursors, has_cursor, take_cursor};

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
    /// Returns the slot and the declaration of a bound cursor's variable.
    fn bound_cursor(&self, variable: &str) -> Option<(usize, Arc<BoundCursor>)> {
        let place = self.frame.find(variable)?;
        Some((place, self.frame.slots[place].cursor.clone()?))
    }

    /// Plans the query of a bound cursor. Returns the plan, its parameter values and its text.
    pub(super) async fn bound_query(
        &mut self,
        name: &str,
        args: &[SqlFragment],
    ) -> SqlResult<(Arc<PreparedPlan>, Vec<Datum>, String)> {
        let unbound = || SqlError::syntax("cursor FOR loop must use a bound cursor variable");
        let (place, bound) = self.bound_cursor(name).ok_or_else(unbound)?;
        if args.len() != bound.parameters.len() {
            let which = if args.len() < bound.parameters.len() { "not enough" } else { "too many" };
            return Err(SqlError::syntax(format!("{which} arguments for cursor \"{name}\"")));
        }
        let mut given = Vec::with_capacity(args.len());
        for (arg, (own, ty)) in args.iter().zip(&bound.parameters) {
            // Set the high bit so that this cache key cannot collide with a fragment ID.
            let holds = self.variable_type(arg.id | 1 << 31, ty)?;
            let (value, from) = self.value(arg).await?;
            let value = match &holds {
                SlotType::Value(ty, _) => self.coerce(value, from, *ty).await?,
                _ => value,
            };
            given.push(Slot::new(own, holds, value));
        }
        let inner_scopes = self.frame.scopes.split_off(bound.scopes);
        let before = self.frame.open(Some(name));
        for (slot, place) in given.into_iter().zip(place + 1..) {
            self.frame.name(&slot.name, place);
            self.frame.slots[place] = slot;
        }
        let planned = self.cursor_planned(&bound.query).await;
        self.frame.close(before);
        self.frame.scopes.extend(inner_scopes);
        let planned = planned.map_err(|error| within_statement(error, &bound.query.text))?;
        let Ok(planned) = planned else { return Err(unbound()) };
        let FragmentPlan::Query(prepared) = &planned.what else { return Err(unbound()) };
        Ok((prepared.clone(), self.frame.values(&planned.used), bound.query.text.clone()))
    }

    pub(super) async fn open_cursor(
        &mut self,
        variable: &str,
        scroll: Option<bool>,
        query: &CursorSource,
    ) -> SqlResult<()> {
        let name = self.free_name(variable)?;
        let (prepared, params) = match query {
            CursorSource::Bound(args) => {
                let (prepared, params, _) = self.bound_query(variable, args).await?;
                (prepared, params)
            }
            CursorSource::Query(query) => {
                let planned = self.cursor_planned(query).await;
                let planned = planned.map_err(|error| within_statement(error, &query.text))?;
                let Ok(planned) = planned else { return Err(SqlError::syntax("OPEN without a query")) };
                let FragmentPlan::Query(prepared) = &planned.what else {
                    return Err(SqlError::internal("expected a query, but found an expression"));
                };
                (prepared.clone(), self.frame.values(&planned.used))
            }
            CursorSource::Dynamic(query, using) => {
                let text = self.dynamic_text(query).await?;
                let (values, types) = self.arguments(using).await?;
                let prepared = self.prepared_text(&text, (&values, &types)).await;
                prepared.map_err(|error| within_statement(error, &text))?
            }
        };
        self.start_cursor((variable, &name), scroll, prepared, params).await
    }

    async fn start_cursor(
        &mut self,
        (variable, name): (&str, &str),
        scroll: Option<bool>,
        prepared: Arc<PreparedPlan>,
        params: Vec<Datum>,
    ) -> SqlResult<()> {
        let scroll = scroll.or_else(|| self.bound_cursor(variable)?.1.scroll);
        let mut execution = self.execution(&prepared, params)?;
        execution.open(self.txn).await?;
        let (options, text) = (CursorOptions { scroll, ..CursorOptions::default() }, prepared.text().clone());
        let cursor = RoutineCursor::new((self.db, &self.ctx), (prepared, execution), options, text);
        cursors::open(self.txn, name, cursor.opened_through(variable));
        if let Some(place) = self.frame.find(variable) {
            self.frame.slots[place].value = Datum::text(name);
        }
        Ok(())
    }

    /// Returns the name for a cursor being opened: the variable's value, or a generated name if that is NULL. Fails with 42P03 if
    /// the name is in use.
    fn free_name(&self, variable: &str) -> SqlResult<String> {
        let place = self.frame.find(variable).ok_or_else(|| undefined_cursor(variable))?;
        let Some(name) = self.frame.slots[place].value.as_str() else {
            return Ok(self.generated_cursor_name());
        };
        if has_cursor(self.txn, name) {
            return Err(SqlError::new("42P03", format!("cursor \"{name}\" already in use")));
        }
        Ok(name.to_owned())
    }

    /// Returns a name such as `<unnamed portal 1>` that no open cursor has.
    pub(super) fn generated_cursor_name(&self) -> String {
        loop {
            let name = self.ctx.next_cursor_name();
            if !has_cursor(self.txn, &name) {
                return name;
            }
        }
    }

    /// Returns the cursor name that a variable holds.
    fn cursor_of(&self, variable: &str) -> SqlResult<String> {
        let place = self.frame.find(variable).ok_or_else(|| undefined_cursor(variable))?;
        let name = self.frame.slots[place].value.as_str();
        name.map(str::to_owned).ok_or_else(|| {
            let message = format!("cursor variable \"{variable}\" is null");
            SqlError::new(sqlstate::NULL_NOT_ALLOWED, message)
        })
    }

    /// Makes the variable in a statement's WHERE CURRENT OF refer to the cursor whose name it holds.
    pub(super) fn resolve_current_of(&mut self, prepared: &PreparedPlan) {
        if let Some(variable) = current_of(prepared)
            && let Ok(name) = self.cursor_of(variable)
        {
            cursors::assign_variable(self.txn, variable, &name);
        }
    }

    pub(super) fn close_cursor(&mut self, variable: &str) -> SqlResult<()> {
        let name = self.cursor_of(variable)?;
        cursors::close(self.txn, Some(&name))
    }

    pub(super) async fn fetch(
        &mut self,
        variable: &str,
        direction: &Direction,
        is_move: bool,
        targets: &[ColumnTarget],
    ) -> SqlResult<()> {
        let name = self.cursor_of(variable)?;
        let to = match direction {
            Direction::Next => FetchDirection::Forward(Some(1)),
            Direction::Prior => FetchDirection::Backward(Some(1)),
            Direction::First => FetchDirection::Absolute(1),
            Direction::Last => FetchDirection::Absolute(-1),
            Direction::Absolute(row) => FetchDirection::Absolute(self.row_count(row).await?),
            Direction::Relative(count) => FetchDirection::Relative(self.row_count(count).await?),
            Direction::Forward(None) => FetchDirection::Forward(None),
            Direction::Forward(Some(count)) => FetchDirection::Forward(Some(self.row_count(count).await?)),
            Direction::Backward(None) => FetchDirection::Backward(None),
            Direction::Backward(Some(count)) => FetchDirection::Backward(Some(self.row_count(count).await?)),
        };
        let mut cursor = take_cursor(self.txn, &name).ok_or_else(|| undefined_cursor(&name))?;
        let (count, row) = cursor.move_to(to, &self.ctx, self.txn).await?;
        let shape = shape_of(&cursor.prepared.columns);
        cursors::put_back(self.txn, &name, cursor);
        self.count = if is_move { count } else { u64::from(row.is_some()) };
        if !is_move {
            self.assign_targets(targets, &shape, row).await?;
        }
        self.set_found(self.count > 0);
        Ok(())
    }

    async fn row_count(&mut self, count: &SqlFragment) -> SqlResult<i64> {
        self.value_as(count, SqlType::INT8).await?.as_i64().ok_or_else(|| {
            SqlError::new(sqlstate::NULL_NOT_ALLOWED, "relative or absolute cursor position is null")
        })
    }

    /// Runs a FOR loop over a bound cursor. The cursor is open during the loop, so WHERE CURRENT OF refers to the loop's current
    /// row.
    pub(super) async fn over_cursor(
        &mut self,
        label: Option<&String>,
        (variable, cursor, args): (&str, &str, &[SqlFragment]),
        body: &[Statement],
    ) -> SqlResult<Flow> {
        let name = self.free_name(cursor)?;
        let (prepared, params, text) = self.bound_query(cursor, args).await?;
        let unnamed = self.frame.find(cursor).filter(|place| self.frame.slots[*place].value.is_null());
        let shape = shape_of(&prepared.columns);
        self.start_cursor((cursor, &name), None, prepared, params).await?;
        let before = self.frame.open(label.map(String::as_str));
        self.frame.declare(Slot::new(variable, SlotType::Record, Datum::Null));
        let target = ColumnTarget { name: variable.to_owned(), path: Vec::new(), at: SourcePosition(0) };
        let flow = self.iterate(label, (&[target], &shape), (&name, &text), Prefetch::Nothing, body).await?;
        self.frame.close(before);
        if let Some(place) = unnamed {
            self.frame.slots[place].value = Datum::Null;
        }
        Ok(flow)
    }
}
