//! Runs the SQL statements of a routine, and reads the row for INTO.

use std::sync::Arc;

use sextant_executor::FirstRow;
use sextant_parser::quote_literal;
use sextant_plpgsql::code::{Command, IntoRow, Op, Query};
use sextant_plpgsql::{ExtraCheck, checked_row};
use sextant_query::bind::is_record_error;
use sextant_session::{Column, StatementKind, VariableType};
use sextant_values::{Datum, RowField, RowShape, SqlError, SqlResult, SqlType, sqlstate, to_text};

use super::cursor::current_of;
use super::plans::{PlannedQuery, Work};
use super::runner::Runner;
use crate::prepare::{Execution, RowUse, execute};
use crate::{PreparedPlan, cursors};

/// Returns the record type of a statement's rows.
pub(crate) fn shape_of(prepared: &PreparedPlan) -> Arc<RowShape> {
    let field = |column: &Column| RowField { name: column.name.clone(), ty: column.ty };
    let shape = RowShape { ty: SqlType::RECORD, fields: prepared.columns.iter().map(field).collect() };
    Arc::new(shape.with_domains(prepared.column_domains.iter().map(|domain| domain.oid())))
}

pub(super) fn returns_rows(prepared: &PreparedPlan) -> bool {
    !prepared.columns.is_empty() || matches!(prepared.kind, StatementKind::Query)
}

pub(super) fn into_without_rows() -> SqlError {
    SqlError::syntax("INTO used with a command that cannot return data")
}

/// Adds a statement that the client did not send to an error: as its QUERY if the error has a position, and
/// otherwise to its CONTEXT.
pub(super) fn within_statement(error: SqlError, text: &str) -> SqlError {
    match error.position.is_some() && !is_record_error(&error) {
        true => error.in_internal_query(text),
        false => error.without_position().with_context_line(format!("SQL statement \"{}\"", text.trim())),
    }
}

impl Runner<'_> {
    /// Whether the routine is a trigger function, which may write whatever its volatility.
    pub(super) fn is_trigger(&self) -> bool {
        self.instance
            .routine
            .as_ref()
            .is_some_and(|routine| routine.is_trigger_function() || routine.is_event_trigger_function())
    }

    /// Rejects writes in a non-volatile function or a read-only transaction, and outdated rows.
    pub(super) fn check_statement(&mut self, prepared: &PreparedPlan, params: &mut [Datum]) -> SqlResult<()> {
        self.unused_transaction_at = None;
        self.row_catalogs.refuse_stale(params)?;
        if prepared.used.is_empty() && !params.is_empty() {
            self.row_catalogs.convert_arguments(params, prepared)?;
        }
        if self.caller_snapshot.is_some()
            && let Some(what) = prepared.write_command_name()
        {
            if !self.is_trigger() {
                let message = format!("{what} is not allowed in a non-volatile function");
                return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
            }
            self.caller_snapshot = None;
        }
        if self.ctx.session().read_only && !prepared.modifies_only_temporary_tables() {
            prepared.write_command_name().map_or(Ok(()), |what| self.ctx.refuse_if_read_only(&what))?;
        }
        if let Some(name) = current_of(prepared) {
            cursors::refuse_held(self.txn, name)?;
        }
        Ok(())
    }

    /// Whether a procedure that is called now cannot end the transaction. As in PostgreSQL, that is so under
    /// a handler and in EXECUTE.
    fn is_atomic(&self) -> bool {
        self.txn.has_savepoint()
            || matches!(&self.code.instructions[self.address()].op,
            Op::Command(command) if matches!(**command, Command::Execute { .. }))
    }

    /// Starts a planned statement.
    pub(super) fn execution(
        &mut self,
        prepared: &Arc<PreparedPlan>,
        mut params: Vec<Datum>,
    ) -> SqlResult<Execution> {
        self.check_statement(prepared, &mut params)?;
        let (may_end, is_atomic) = (self.ctx.may_end_transaction(), self.is_atomic());
        self.ctx.set_may_end_transaction(may_end && !is_atomic);
        let mut execution = execute(self.db, &self.ctx, self.txn, prepared, params);
        self.ctx.set_may_end_transaction(may_end);
        execution.set_snapshot(self.caller_snapshot.clone());
        Ok(execution)
    }

    /// Runs a statement. A query stops after `limit` rows, and any other statement runs to its end.
    pub(super) async fn run_query(
        &mut self,
        prepared: &Arc<PreparedPlan>,
        mut params: Vec<Datum>,
        limit: Option<usize>,
    ) -> SqlResult<FirstRow> {
        let limit = limit.filter(|_| matches!(prepared.kind, StatementKind::Query));
        if matches!(prepared.kind, StatementKind::Call) && self.is_atomic()
            || !prepared.can_run_nested(self.db, &self.ctx, self.txn)
        {
            return Box::pin(self.run_execution(prepared, params, limit)).await;
        }
        self.check_statement(prepared, &mut params)?;
        prepared
            .run_nested(
                (self.db, &self.ctx, &mut *self.txn),
                self.caller_snapshot.as_ref(),
                &params,
                RowUse::First(limit),
            )
            .await
    }

    async fn run_execution(
        &mut self,
        prepared: &Arc<PreparedPlan>,
        params: Vec<Datum>,
        limit: Option<usize>,
    ) -> SqlResult<FirstRow> {
        let mut execution = self.execution(prepared, params)?;
        if let Some(limit) = limit {
            execution.expect_rows(limit);
        }
        let (mut first, mut count, limit) = (None, 0, limit.unwrap_or(usize::MAX));
        while count < limit
            && !execution.is_exhausted()
            && let Some(batch) = execution.next_batch(self.txn).await?
        {
            count += batch.len();
            first = first.or_else(|| batch.into_first_row());
        }
        execution.forward_notices();
        Ok(FirstRow {
            first,
            count: if returns_rows(prepared) { count.min(limit) as u64 } else { execution.count() },
        })
    }

    /// Plans the query of a cursor, a loop or RETURN QUERY, and returns it with its parameters.
    pub(super) async fn rows_query(
        &mut self,
        query: &Query,
        for_cursor: bool,
    ) -> SqlResult<(Arc<PlannedQuery>, Vec<Datum>)> {
        let not_a_query =
            |command: String| SqlError::new("42P11", format!("cannot open {command} query as cursor"));
        let planned = match query {
            Query::Dynamic(query) => Box::pin(self.dynamic_rows_query(query, for_cursor)).await?,
            Query::Static(_) => match &self.plan().await?.work {
                Work::Query(query) => Ok((query.clone(), self.values(&query.prepared.used))),
                Work::Utility(statement) => Box::pin(self.plan_utility_query(statement)).await?,
                Work::None => Err(String::new()),
            },
        };
        let (query, values) = planned.map_err(not_a_query)?;
        match returns_rows(&query.prepared) {
            true => Ok((query, values)),
            false => Err(not_a_query(query.prepared.statement().first_keyword())),
        }
    }

    /// Runs a static SQL statement.
    pub(super) async fn sql(&mut self, text: &str, into: Option<IntoRow>) -> SqlResult<()> {
        let (plan, within) = (self.plan().await?, |error| within_statement(error, text));
        let query = match &plan.work {
            Work::Query(query) => query,
            Work::Utility(statement) => {
                Box::pin(self.run_utility(statement)).await.map_err(within)?;
                self.frame().row_count = 0;
                return into.map_or(Ok(()), |_| Err(into_without_rows()));
            }
            Work::None => return Ok(()),
        };
        let (prepared, kind) = (&query.prepared, &query.prepared.kind);
        self.resolve_current_of(query);
        let second_row = match into {
            Some(into)
                if into.is_strict || !matches!(kind, StatementKind::Query | StatementKind::Explain(_)) =>
            {
                ExtraCheck::Error
            }
            Some(_) => self.call.machine.frame.options(&self.ctx).too_many_rows,
            None => ExtraCheck::Off,
        };
        let limit = into.map(|_| if second_row == ExtraCheck::Off { 1 } else { 2 });
        let values = self.values(&prepared.used);
        let ran = self.run_query(prepared, values, limit).await.map_err(within)?;
        self.frame().row_count = ran.count;
        if !prepared.is_utility() {
            self.set_found(ran.count > 0);
        }
        let Some(into) = into else {
            let error = || SqlError::syntax("query has no destination for result data");
            let is_update = |one: &sextant_parser::SpannedStatement| {
                matches!(one.statement, sextant_parser::ast::Statement::Update(_))
            };
            return match kind {
                // An UPDATE of `pg_settings` runs as a query.
                StatementKind::Query if sextant_parser::parse(text).iter().flatten().any(is_update) => Ok(()),
                StatementKind::Query => {
                    Err(error().hint("If you want to discard the results of a SELECT, use PERFORM instead."))
                }
                _ if returns_rows(prepared) => Err(error()),
                _ => Ok(()),
            };
        };
        if ran.count > 1 {
            let error = too_many_rows().hint("Make sure the query returns a single row, or use LIMIT 1.");
            if let Some(warning) = second_row.report(self.with_parameters(error, prepared, None))? {
                Box::pin(self.report(warning)).await?;
            }
        }
        self.store_row(query, ran.first, into, None)
    }

    /// Leaves the row for INTO in the frame. `using` holds the parameters of a dynamic statement.
    pub(super) fn store_row(
        &mut self,
        query: &PlannedQuery,
        row: Option<Vec<Datum>>,
        into: IntoRow,
        using: Option<&[Datum]>,
    ) -> SqlResult<()> {
        if !returns_rows(&query.prepared) {
            return Err(into_without_rows());
        }
        if into.is_strict && row.is_none() {
            let error = SqlError::new(sqlstate::NO_DATA_FOUND, "query returned no rows");
            return Err(self.with_parameters(error, &query.prepared, using));
        }
        let values = row.unwrap_or_else(|| vec![Datum::Null; query.shape.fields.len()]);
        self.frame().set_temporary(into.slot, checked_row(query.shape.clone(), values)?, SqlType::RECORD);
        Ok(())
    }

    /// Adds the DETAIL of `print_strict_params` to an error about the number of rows.
    pub(super) fn with_parameters(
        &mut self,
        error: SqlError,
        prepared: &PreparedPlan,
        using: Option<&[Datum]>,
    ) -> SqlError {
        let by_setting = self.call.machine.frame.options(&self.ctx).prints_strict_params;
        if prepared.parameters.is_empty() || !self.code.prints_strict_params.unwrap_or(by_setting) {
            return error;
        }
        let name = |n: usize| {
            let Some(used) = prepared.used.get(n) else { return (n, format!("${}", n + 1)) };
            let ty = prepared.statement().variables.as_ref().map(|all| &all.types[used.variable_index]);
            match (ty, used.field_index) {
                (Some(VariableType::Row(shape)), Some(field)) => {
                    (used.variable_index, shape.fields[field].name.clone())
                }
                _ => (used.variable_index, self.code.variables[used.variable_index].name.clone()),
            }
        };
        let values = using.map_or_else(|| self.values(&prepared.used), <[Datum]>::to_vec);
        let mut parts = Vec::new();
        for (n, (value, ty)) in values.iter().zip(&prepared.parameters).enumerate() {
            if prepared
                .used
                .get(n)
                .is_some_and(|used| self.code.transition_rows.contains(&used.variable_index))
            {
                continue;
            }
            let text = || quote_literal(&to_text(value, *ty, &self.ctx.formatting(&self.ctx)));
            let (order, name) = name(n);
            parts.push((
                order,
                if value.is_null() { format!("{name} = NULL") } else { format!("{name} = {}", text()) },
            ));
        }
        parts.sort();
        let parts: Vec<String> = parts.into_iter().map(|(_, part)| part).collect();
        if parts.is_empty() { error } else { error.detail(format!("parameters: {}", parts.join(", "))) }
    }
}

pub(super) fn too_many_rows() -> SqlError {
    SqlError::new(sqlstate::TOO_MANY_ROWS, "query returned more than one row")
}
