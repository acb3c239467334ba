//! SQL statements inside PL/pgSQL.

use std::sync::Arc;

use sextant_parser::plpgsql::{Into, SqlFragment};
use sextant_session::{
    Column, ParsedStatement, ReindexObjectKind, StatementKind, VariableUse, checkpoint, parse,
};
use sextant_values::{Datum, RowField, RowShape, SqlError, SqlResult, sqlstate};

use super::cursor::current_of;
use super::plans::{CachedFragment, FragmentPlan};
use super::runner::Runner;
use super::session_objects::Runnable;
use super::{procedure, refused};
use crate::prepare::{Execution, execute, prepare};
use crate::{PreparedPlan, cursors, reindex, set_constraints, vacuum};

/// Returns the record type of a result with these columns.
pub(super) fn shape_of(columns: &[Column]) -> Arc<RowShape> {
    let field = |column: &Column| RowField { name: column.name.clone(), ty: column.ty };
    Arc::new(RowShape { ty: sextant_values::SqlType::RECORD, fields: columns.iter().map(field).collect() })
}

/// Rewrites SHOW as an equivalent query. Returns other statements unchanged.
fn as_query(statement: ParsedStatement) -> SqlResult<ParsedStatement> {
    match &statement.kind {
        StatementKind::Show(name) if name == "all" => Ok(parse(
            "SELECT name, pg_catalog.current_setting(name) AS setting, short_desc AS description \
             FROM pg_catalog.pg_settings",
        )?
        .remove(0)),
        StatementKind::Show(name) => {
            let (literal, alias) = (name.replace('\'', "''"), name.replace('"', "\"\""));
            Ok(parse(&format!("SELECT pg_catalog.current_setting('{literal}') AS \"{alias}\""))?.remove(0))
        }
        _ => Ok(statement),
    }
}

/// Returns the error for a statement that is not allowed in PL/pgSQL, or `None` if it is allowed.
pub(super) fn disallowed_statement_error(kind: &StatementKind) -> Option<SqlError> {
    use StatementKind as K;
    let message = match kind {
        K::Commit { .. }
        | K::Rollback { .. }
        | K::PrepareTransaction(_)
        | K::FinishPrepared { .. }
        | K::Begin(..)
        | K::Savepoint(_)
        | K::Release(_)
        | K::RollbackTo(_) => "unsupported transaction command in PL/pgSQL",
        K::CopyFrom(_) | K::CopyTo(_) => "cannot COPY to/from client in PL/pgSQL",
        _ => return None,
    };
    Some(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message))
}

impl Runner<'_> {
    /// Starts a planned statement. Rejects writes in a non-volatile function or a read-only transaction.
    pub(super) fn execution(
        &mut self,
        prepared: &Arc<PreparedPlan>,
        mut params: Vec<Datum>,
    ) -> SqlResult<Execution> {
        self.has_just_begun = false;
        self.row_catalogs.refuse_stale(&params)?;
        if prepared.used.is_empty() && !params.is_empty() {
            self.convert_arguments(&mut params, prepared)?;
        }
        if self.caller_snapshot.is_some()
            && let Some(what) = prepared.write_command_name()
        {
            let message = format!("{what} is not allowed in a non-volatile function");
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
        }
        if self.ctx.session().read_only && !prepared.modifies_only_temporary_tables() {
            prepared.write_command_name().map_or(Ok(()), |what| self.ctx.refuse_if_read_only(&what))?;
        }
        if let Some(name) = current_of(prepared) {
            cursors::refuse_held(self.txn, name)?;
        }
        let execution = execute(self.db, &self.ctx, self.txn, prepared, params);
        Ok(execution.with_snapshot(self.caller_snapshot.clone()))
    }

    /// Plans a statement. A utility statement, which has no plan, is returned parsed in the inner `Err`.
    pub(super) async fn statement_planned(
        &mut self,
        fragment: &SqlFragment,
    ) -> SqlResult<Result<Arc<CachedFragment>, ParsedStatement>> {
        self.planned_with(fragment, false).await
    }

    /// Plans a cursor's query, whose rows also carry their row IDs for WHERE CURRENT OF.
    pub(super) async fn cursor_planned(
        &mut self,
        fragment: &SqlFragment,
    ) -> SqlResult<Result<Arc<CachedFragment>, ParsedStatement>> {
        self.planned_with(fragment, true).await
    }

    /// Plans the query of a FOR loop or of RETURN QUERY. Returns `None` for a utility statement that has no rows.
    pub(super) async fn query_planned(&mut self, query: &SqlFragment) -> SqlResult<Option<Runnable>> {
        let planned = match self.statement_planned(query).await? {
            Ok(planned) => planned,
            Err(statement) => return self.plan_session_query(&statement).await,
        };
        let FragmentPlan::Query(prepared) = &planned.what else {
            return Err(SqlError::internal("expected a query, but found an expression"));
        };
        Ok(Some((prepared.clone(), self.frame.values(&planned.used))))
    }

    /// Plans dynamic SQL with its USING arguments. Returns `None` for a utility statement that has no plan.
    pub(super) async fn dynamic_planned(
        &mut self,
        statement: &mut ParsedStatement,
        (values, types): (&[Datum], &[u32]),
    ) -> SqlResult<Option<Runnable>> {
        if !statement.kind.needs_executor() {
            return self.plan_session_query(statement).await;
        }
        statement.variables = self.frame.only_tables();
        Ok(Some((prepare(self.db, &self.ctx, Some(self.txn), statement, types).await?, values.to_vec())))
    }

    /// Plans dynamic SQL that must be a single statement with a plan.
    pub(super) async fn prepared_text(
        &mut self,
        text: &str,
        using: (&[Datum], &[u32]),
    ) -> SqlResult<Runnable> {
        let planned = match <[ParsedStatement; 1]>::try_from(parse(text)?) {
            Ok([statement]) => self.dynamic_planned(&mut as_query(statement)?, using).await?,
            Err(_) => None,
        };
        let message = "cannot open multi-query plan as cursor";
        planned.ok_or_else(|| SqlError::new(sqlstate::INVALID_CURSOR_STATE, message))
    }

    async fn planned_with(
        &mut self,
        fragment: &SqlFragment,
        with_places: bool,
    ) -> SqlResult<Result<Arc<CachedFragment>, ParsedStatement>> {
        if let Some(kept) = self.locked_cached_plan(fragment.id).await? {
            return Ok(Ok(kept));
        }
        let mut statement = as_query(parse(&fragment.text)?.remove(0))?;
        if let Some(error) = disallowed_statement_error(&statement.kind) {
            return Err(error);
        }
        if !statement.kind.needs_executor() {
            return Ok(Err(statement));
        }
        statement.returns_row_ids = with_places;
        let first = self.first_catalog(fragment.id);
        let prepared = self.prepare_with_variables(statement, self.frame.variables(), first).await?;
        Ok(Ok(self.cache_query(fragment.id, prepared)))
    }

    /// Runs a static SQL statement.
    pub(super) async fn sql(&mut self, fragment: &SqlFragment, into: Option<&Into>) -> SqlResult<()> {
        let result = self.run_sql(fragment, into).await;
        result.map_err(|error| within_statement(error, &fragment.text))
    }

    async fn run_sql(&mut self, fragment: &SqlFragment, into: Option<&Into>) -> SqlResult<()> {
        match self.statement_planned(fragment).await? {
            Ok(planned) => {
                let FragmentPlan::Query(prepared) = &planned.what else {
                    return Err(SqlError::internal("expected a statement, but found an expression"));
                };
                self.run_prepared(prepared, &planned.used, into).await
            }
            Err(statement) => self.run_utility(&statement).await,
        }
    }

    async fn run_prepared(
        &mut self,
        prepared: &Arc<PreparedPlan>,
        used: &[VariableUse],
        into: Option<&Into>,
    ) -> SqlResult<()> {
        let params = self.frame.values(used);
        self.resolve_current_of(prepared);
        let Some((procedure, call)) = prepared.procedure() else {
            return self.run_with(prepared, params, into, false).await;
        };
        let (into, found) = (procedure::outputs(procedure, call)?, self.save_found());
        self.run_with(prepared, params, into.as_ref(), false).await?;
        self.restore_found(found);
        Ok(())
    }

    /// Runs a statement and assigns its first row to `into`. Without INTO, result rows are an error unless `discards` is set.
    pub(super) async fn run_with(
        &mut self,
        prepared: &Arc<PreparedPlan>,
        params: Vec<Datum>,
        into: Option<&Into>,
        discards: bool,
    ) -> SqlResult<()> {
        let gives_rows = !prepared.columns.is_empty() || matches!(prepared.kind, StatementKind::Query);
        if gives_rows && into.is_none() && !discards {
            let error = SqlError::syntax("query has no destination for result data");
            return Err(match prepared.kind {
                StatementKind::Query => {
                    error.hint("If you want to discard the results of a SELECT, use PERFORM instead.")
                }
                _ => error,
            });
        }
        let is_query = matches!(prepared.kind, StatementKind::Query | StatementKind::Explain(_));
        // A static data-modifying statement with INTO may return at most one row. With EXECUTE, the first row is used.
        let is_strict = into.is_some_and(|into| into.strict || !is_query && !discards);
        let mut execution = self.execution(prepared, params)?;
        let (mut first, mut count) = (None, 0_u64);
        while let Some(batch) = execution.next_batch(self.txn).await? {
            count += batch.len() as u64;
            if into.is_some() && first.is_none() {
                first = batch.into_rows().next();
            }
            // Only STRICT needs to know whether there is a second row.
            if is_query && into.is_some() && (!is_strict || count > 1) {
                break;
            }
        }
        execution.forward_notices();
        self.count = if is_query { count } else { execution.count() };
        let Some(into) = into else {
            if !prepared.is_utility() {
                self.set_found(self.count > 0);
            }
            return Ok(());
        };
        if into.strict && count == 0 {
            return Err(SqlError::new(sqlstate::NO_DATA_FOUND, "query returned no rows"));
        }
        if is_strict && count > 1 {
            let message = "query returned more than one row";
            return Err(SqlError::new(sqlstate::TOO_MANY_ROWS, message)
                .hint("Make sure the query returns a single row, or use LIMIT 1."));
        }
        self.count = u64::from(first.is_some());
        self.set_found(first.is_some());
        self.assign_targets(&into.targets, &shape_of(&prepared.columns), first).await
    }

    /// Returns the slot and value of FOUND, to restore after statements that must not change it.
    fn save_found(&self) -> Option<(usize, Datum)> {
        self.frame.find("found").map(|place| (place, self.frame.slots[place].value.clone()))
    }

    fn restore_found(&mut self, saved: Option<(usize, Datum)>) {
        if let Some((place, value)) = saved {
            self.frame.slots[place].value = value;
        }
    }

    /// Sets FOUND.
    pub(super) fn set_found(&mut self, found: bool) {
        if let Some(place) = self.frame.find("found") {
            self.frame.slots[place].value = Datum::Bool(found);
        }
    }

    /// Executes PERFORM.
    pub(super) async fn perform(&mut self, fragment: &SqlFragment) -> SqlResult<()> {
        let text = format!("SELECT {}", fragment.text.trim());
        let planned = match self.locked_cached_plan(fragment.id).await? {
            Some(kept) => kept,
            None => {
                let query = SqlFragment { text: text.clone(), id: fragment.id };
                match self.statement_planned(&query).await.map_err(|error| within_statement(error, &text))? {
                    Ok(planned) => planned,
                    Err(_) => return Err(SqlError::internal("the argument of PERFORM is not a query")),
                }
            }
        };
        let FragmentPlan::Query(prepared) = &planned.what else {
            return Err(SqlError::internal("expected a statement, but found an expression"));
        };
        let params = self.frame.values(&planned.used);
        let result = self.run_with(prepared, params, None, true).await;
        result.map_err(|error| within_statement(error, &text))
    }

    /// Evaluates the USING arguments and returns their values and type OIDs.
    pub(super) async fn arguments(&mut self, using: &[SqlFragment]) -> SqlResult<(Vec<Datum>, Vec<u32>)> {
        let (mut values, mut types) = (Vec::new(), Vec::new());
        for one in using {
            let (value, ty) = self.value(one).await?;
            values.push(value);
            types.push(ty.oid);
        }
        Ok((values, types))
    }

    /// Evaluates the command string of EXECUTE.
    pub(super) async fn dynamic_text(&mut self, query: &SqlFragment) -> SqlResult<String> {
        self.text(query).await?.ok_or_else(|| {
            let message = "query string argument of EXECUTE is null";
            SqlError::new(sqlstate::NULL_NOT_ALLOWED, message)
        })
    }

    /// Runs the dynamic SQL of an EXECUTE statement.
    pub(super) async fn dynamic(
        &mut self,
        query: &SqlFragment,
        into: Option<&Into>,
        using: &[SqlFragment],
    ) -> SqlResult<()> {
        let text = self.dynamic_text(query).await?;
        let (values, types) = self.arguments(using).await?;
        let result = self.run_text(&text, into, (values, &types)).await;
        result.map_err(|error| within_statement(error, &text))
    }

    async fn run_text(
        &mut self,
        text: &str,
        into: Option<&Into>,
        (values, types): (Vec<Datum>, &[u32]),
    ) -> SqlResult<()> {
        let found = self.save_found();
        for statement in parse(text)? {
            let mut statement = as_query(statement)?;
            self.follow_settings()?;
            if let Some(error) = disallowed_statement_error(&statement.kind) {
                return Err(error);
            }
            if let StatementKind::Declare { name, options, query } = &statement.kind {
                if let Some(query) =
                    self.dynamic_planned(&mut ParsedStatement::clone(query), (&values, types)).await?
                {
                    self.declare_cursor((name, *options), statement.text.clone(), query).await?;
                }
                continue;
            }
            match self.dynamic_planned(&mut statement, (&values, types)).await? {
                Some((prepared, values)) => {
                    self.run_with(&prepared, values, into, true).await?;
                    // As in PostgreSQL, EXECUTE and MOVE have a row count only if they return rows.
                    let is_utility = matches!(
                        statement.kind,
                        StatementKind::Execute { within: None, .. } | StatementKind::Fetch { .. }
                    );
                    if is_utility && prepared.columns.is_empty() {
                        self.count = 0;
                    }
                }
                None => self.run_utility(&statement).await?,
            }
        }
        self.restore_found(found);
        Ok(())
    }

    /// Runs a utility statement such as SET or NOTIFY, if it is allowed in a function.
    pub(super) async fn run_utility(&mut self, statement: &ParsedStatement) -> SqlResult<()> {
        self.has_just_begun &=
            matches!(statement.kind, StatementKind::SetTransaction { .. } | StatementKind::Set { .. });
        match &statement.kind {
            StatementKind::Empty => Ok(()),
            StatementKind::SetTransaction { session, modes } => self.set_transaction(*session, *modes),
            StatementKind::Set { name, value, local } => {
                let view = self.db.catalog.view(Some(self.txn));
                self.ctx.apply_set(&view, name, value.as_deref(), *local).map(|_| ())
            }
            StatementKind::Reset(Some(name)) => {
                let view = self.db.catalog.view(Some(self.txn));
                self.ctx.apply_set(&view, name, None, false).map(|_| ())
            }
            StatementKind::Reset(None) => self.reset_all(),
            StatementKind::Prepare { name, types, statement: inner } => {
                Box::pin(self.prepare_named((name, types), inner, statement.source.clone())).await
            }
            StatementKind::Deallocate(name) => self.deallocate(name.as_deref()),
            StatementKind::Close(name) => self.close_named(name.as_deref()),
            StatementKind::Discard(what) if what == "ALL" => Err(SqlError::new(
                sqlstate::ACTIVE_TRANSACTION,
                "DISCARD ALL cannot be executed from a function",
            )),
            // DISCARD PLANS has nothing to do, because a plan is validated whenever it is used.
            StatementKind::Discard(what) => {
                self.ctx.refuse_if_restricted("execute DISCARD")?;
                if what == "SEQUENCES" {
                    self.ctx.discard_sequence_values();
                }
                Ok(())
            }
            StatementKind::SetConstraints(settings) => {
                set_constraints(self.db, &self.ctx, self.txn, settings).await
            }
            StatementKind::Notify { channel, payload } => {
                self.ctx.channels().map_or(Ok(()), |channels| channels.notify(channel, payload))
            }
            StatementKind::Listen(channel) => {
                self.ctx.refuse_if_restricted("execute LISTEN")?;
                self.ctx.channels().inspect(|channels| channels.listen(channel));
                Ok(())
            }
            StatementKind::Unlisten(channel) => {
                self.ctx.refuse_if_restricted("execute UNLISTEN")?;
                self.ctx
                    .channels()
                    .inspect(|channels| channels.unlisten((channel != "*").then_some(channel)));
                Ok(())
            }
            // ANALYZE does nothing on a replica, which uses the writer's statistics.
            StatementKind::Vacuum(spec) if !spec.vacuum && self.db.is_replica() => Ok(()),
            StatementKind::Vacuum(spec) if !spec.vacuum => {
                vacuum(self.db, &self.ctx, Some(self.txn), spec).await.map(drop)
            }
            StatementKind::Reindex(spec)
                if matches!(spec.of, ReindexObjectKind::Index | ReindexObjectKind::Table)
                    && !spec.concurrently =>
            {
                let notices = reindex(self.db, &self.ctx, self.txn, spec).await?;
                notices.into_iter().for_each(|notice| self.ctx.queue_notice(notice));
                Ok(())
            }
            StatementKind::Load => Ok(()),
            StatementKind::Checkpoint => checkpoint(self.db, &self.ctx),
            kind => Err(match kind.non_transactional_command_name() {
                Some(what) => {
                    let message = format!("{what} cannot be executed from a function");
                    SqlError::new(sqlstate::ACTIVE_TRANSACTION, message)
                }
                None => refused(&statement.first_keyword()),
            }),
        }
    }
}

/// Adds the `SQL statement "..."` context to an error and removes its position, because the client did not send that text.
pub(super) fn within_statement(error: SqlError, text: &str) -> SqlError {
    error.without_position().with_context_line(format!("SQL statement \"{}\"", text.trim()))
}
