//! The SQL statements with which a routine uses the session's prepared statements and cursors: PREPARE, EXECUTE, DEALLOCATE,
//! DECLARE, FETCH, MOVE and CLOSE.

use std::sync::Arc;

use sextant_parser::ast::TypeName;
use sextant_session::{CursorOptions, NestedExecute, ParsedStatement, PreparedInfo, StatementKind, parse};
use sextant_values::{Datum, SqlError, SqlResult, SqlType, now_micros, sqlstate};

use super::runner::Runner;
use crate::cursors::{self, RoutineCursor, undefined_cursor};
use crate::prepare::{prepare, prepare_again};
use crate::{PreparedPlan, type_oids};

/// A plan with the values of its parameters.
pub(super) type Runnable = (Arc<PreparedPlan>, Vec<Datum>);

fn undefined_statement(name: &str) -> SqlError {
    SqlError::new("26000", format!("prepared statement \"{name}\" does not exist"))
        .routine("FetchPreparedStatement")
}

fn refuse_parameters(plan: &PreparedPlan, given: usize) -> SqlResult<()> {
    match plan.parameters.len() > given {
        true => {
            Err(SqlError::new(sqlstate::UNDEFINED_PARAMETER, format!("there is no parameter ${}", given + 1)))
        }
        false => Ok(()),
    }
}

impl Runner<'_> {
    fn require_volatile(&self, command: &str) -> SqlResult<()> {
        if self.caller_snapshot.is_none() || self.is_trigger() {
            return Ok(());
        }
        let message = format!("{command} is not allowed in a non-volatile function");
        Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message))
    }

    /// Plans EXECUTE, FETCH or MOVE, whose plans last for one execution. Returns `None` for any other statement.
    pub(super) async fn plan_session_query(
        &mut self,
        statement: &ParsedStatement,
    ) -> SqlResult<Option<Runnable>> {
        match &statement.kind {
            StatementKind::Execute { name, parameters, within } => {
                self.require_volatile("EXECUTE")?;
                Box::pin(self.plan_execute(name, parameters.as_deref(), within.as_ref())).await.map(Some)
            }
            StatementKind::Fetch { name, is_move, .. } => {
                self.require_volatile(if *is_move { "MOVE" } else { "FETCH" })?;
                let query = cursors::cursor_query(self.txn, name).ok_or_else(|| undefined_cursor(name))?;
                let columns = if *is_move { Vec::new() } else { query.columns.clone() };
                let mut plan =
                    PreparedPlan::for_fetch(&self.ctx, query.catalog_snapshot(), statement, columns);
                plan.column_domains.clone_from(&query.column_domains);
                Ok(Some((Arc::new(plan), Vec::new())))
            }
            _ => Ok(None),
        }
    }

    async fn plan_execute(
        &mut self,
        name: &str,
        arguments: Option<&ParsedStatement>,
        within: Option<&NestedExecute>,
    ) -> SqlResult<Runnable> {
        let statements = self.ctx.prepared_statements();
        let known = statements.plan::<PreparedPlan>(name);
        let (statement, types) = match &known {
            Some(plan) => (Some(plan.statement().clone()), plan.parameter_types_for_replanning()),
            None => {
                let (text, types) = statements.definition(name).ok_or_else(|| undefined_statement(name))?;
                (parse(&text)?.pop(), types)
            }
        };
        let statement = statement.filter(|statement| statement.kind.needs_executor());
        let statement =
            statement.ok_or_else(|| SqlError::unsupported("EXECUTE of this kind of statement"))?;
        let plan = match (within, known) {
            (Some(within), _) => {
                let outer = within.substitute_prepared(&statement)?;
                prepare(self.db, &self.ctx, Some(self.txn), &outer, &types).await?
            }
            (None, known) => {
                let first = known.as_deref().map(PreparedPlan::first_catalog);
                let plan =
                    prepare_again(self.db, &self.ctx, Some(self.txn), &statement, &types, first).await?;
                known.map_or(Ok(()), |known| known.check_same_result_columns(&plan))?;
                plan
            }
        };
        let given = match arguments {
            Some(select) => self.argument_values(select).await?,
            None => Vec::new(),
        };
        if given.len() != plan.parameters.len() {
            let message = format!("wrong number of parameters for prepared statement \"{name}\"");
            return Err(SqlError::syntax(message).detail(format!(
                "Expected {} parameters but got {}.",
                plan.parameters.len(),
                given.len()
            )));
        }
        let mut values = Vec::with_capacity(given.len());
        for ((value, from), to) in given.into_iter().zip(&plan.parameters) {
            values.push(self.coerce(value, from, *to).await?);
        }
        Ok((plan, values))
    }

    /// Evaluates the arguments of EXECUTE, which are given as a SELECT without FROM.
    async fn argument_values(&mut self, select: &ParsedStatement) -> SqlResult<Vec<(Datum, SqlType)>> {
        let plan = prepare(self.db, &self.ctx, Some(self.txn), select, &[]).await?;
        refuse_parameters(&plan, 0)?;
        let (mut execution, mut row) = (self.execution(&plan, Vec::new())?, Vec::new());
        while let Some(batch) = execution.next_batch(self.txn).await? {
            row = batch.into_rows().next().unwrap_or(row);
        }
        execution.forward_notices();
        Ok(row.into_iter().zip(plan.columns.iter().map(|column| column.ty)).collect())
    }

    /// Executes PREPARE. `text` is the query string that contains it.
    pub(super) async fn prepare_named(
        &mut self,
        (name, types): (&str, &[TypeName]),
        statement: &ParsedStatement,
        text: Arc<str>,
    ) -> SqlResult<()> {
        self.require_volatile("PREPARE")?;
        self.ctx.refuse_if_restricted("execute PREPARE")?;
        let statements = self.ctx.prepared_statements().clone();
        if statements.get(name).is_some() {
            return Err(SqlError::new("42P05", format!("prepared statement \"{name}\" already exists")));
        }
        sextant_resources::check_memory(0)?;
        let types = type_oids(self.db, &self.ctx, Some(self.txn), types)?;
        let plan = prepare(self.db, &self.ctx, Some(self.txn), statement, &types).await?;
        let types = plan.parameter_oids().collect();
        statements.put(name, PreparedInfo { statement: text, created: now_micros(), types, from_sql: true });
        statements.set_result_columns(name, &plan.columns);
        statements.set_plan(name, plan);
        statements.record_routine_change(name);
        Ok(())
    }

    /// Executes DEALLOCATE, of all statements if there is no name.
    pub(super) fn deallocate(&self, name: Option<&str>) -> SqlResult<()> {
        self.require_volatile("DEALLOCATE")?;
        self.ctx.refuse_if_restricted("execute DEALLOCATE")?;
        let statements = self.ctx.prepared_statements();
        let names = match name {
            Some(name) => {
                vec![statements.get(name).map(|_| name.into()).ok_or_else(|| undefined_statement(name))?]
            }
            None => statements.all().into_iter().map(|(name, _)| name).collect(),
        };
        for name in names {
            statements.remove(&name);
            statements.record_routine_change(&name);
        }
        Ok(())
    }

    /// Executes the DECLARE statement `text`, whose query has been planned.
    pub(super) async fn declare_cursor(
        &mut self,
        (name, options): (&str, CursorOptions),
        text: Arc<str>,
        (plan, values): Runnable,
    ) -> SqlResult<()> {
        self.require_volatile("DECLARE CURSOR")?;
        if options.hold {
            self.ctx.refuse_if_restricted("create a cursor WITH HOLD")?;
        }
        if cursors::has_cursor(self.txn, name) {
            return Err(SqlError::new("42P03", format!("cursor \"{name}\" already exists")));
        }
        plan.check_cursor_query()?;
        refuse_parameters(&plan, values.len())?;
        let mut execution = self.execution(&plan, values)?;
        execution.open(self.txn).await?;
        cursors::open(
            self.txn,
            name,
            Box::new(RoutineCursor::new((self.db, &self.ctx), (plan, execution), options, text)),
        );
        Ok(())
    }

    /// Executes CLOSE, of all cursors if there is no name.
    pub(super) fn close_named(&mut self, name: Option<&str>) -> SqlResult<()> {
        self.require_volatile("CLOSE CURSOR")?;
        self.ctx.refuse_if_restricted("execute CLOSE")?;
        cursors::close(self.txn, name)
    }
}
