//! EXECUTE, and the dynamic queries of cursors, loops and RETURN QUERY.

use std::sync::Arc;

use sextant_executor::FirstRow;
use sextant_expr::EvalCx;
use sextant_plpgsql::code::{Address, DynamicQuery, IntoRow};
use sextant_session::session::fast_paths::FastPath;
use sextant_session::{ParsedStatement, StatementKind, Variables, parse};
use sextant_values::{Datum, SqlError, SqlResult, sqlstate};

use super::plans::PlannedQuery;
use super::queries::{into_without_rows, too_many_rows, within_statement};
use super::runner::Runner;
use super::utility::{as_query, disallowed_statement_error};
use crate::prepare::{GeneralStatement, SharedPlan, Template, prepare};

/// The number of dynamic statements whose plans a call keeps, and the longest text of one.
const PLANS_MAX: usize = 32;
const PLANNED_BYTES_MAX: usize = 4096;

/// A plan with its parameters, or else the first keyword of a statement that has no plan.
pub(super) type Planned = Result<(Arc<PlannedQuery>, Vec<Datum>), String>;

/// The recent plans of a call's dynamic statements, oldest first.
#[derive(Default)]
pub(super) struct DynamicPlans {
    by_text: Vec<DynamicPlan>,
    by_template: Vec<TemplatePlan>,
}

impl DynamicPlans {
    pub(super) fn clear(&mut self) {
        self.by_text.clear();
        self.by_template.clear();
    }

    /// Returns the entry of a template, and adds it if necessary.
    fn shared_plan(
        &mut self,
        template: &Template<'_>,
        transaction_start: i64,
    ) -> &mut SharedPlan<Arc<PlannedQuery>> {
        let all = &mut self.by_template;
        let known = all
            .iter()
            .rposition(|plan| plan.transaction_start == transaction_start && plan.key == template.key());
        let at = known.unwrap_or_else(|| {
            all.drain(..all.len().saturating_sub(PLANS_MAX - 1));
            all.push(TemplatePlan {
                key: template.key().to_owned(),
                transaction_start,
                shared: SharedPlan::new(template),
            });
            all.len() - 1
        });
        &mut all[at].shared
    }
}

/// What one transaction knows about the commands with one [`Template`].
struct TemplatePlan {
    key: String,
    transaction_start: i64,
    shared: SharedPlan<Arc<PlannedQuery>>,
}

/// A recent plan of a dynamic statement.
struct DynamicPlan {
    address: Address,
    types: Vec<u32>,
    /// A literal such as `'now'` has another value in a later transaction.
    transaction_start: i64,
    query: Arc<PlannedQuery>,
}

/// A command string with the values and type OIDs of USING.
struct Dynamic {
    text: String,
    values: Vec<Datum>,
    types: Vec<u32>,
}

impl Runner<'_> {
    fn take_operands(&mut self, query: &DynamicQuery) -> SqlResult<Dynamic> {
        let frame = &mut self.call.machine.frame;
        let null = || SqlError::new(sqlstate::NULL_NOT_ALLOWED, "query string argument of EXECUTE is null");
        let text = frame.take_text(query.text, &EvalCx::new(self.db, &self.ctx, &[])).ok_or_else(null)?;
        Ok(Dynamic {
            text: self.ctx.with_conforming_strings(text),
            values: query.using.iter().map(|slot| std::mem::take(&mut frame.slots[*slot])).collect(),
            types: query.using.iter().map(|slot| frame.types[*slot].oid).collect(),
        })
    }

    /// Returns the plan that a new planning of the command would give, if the call still has it.
    async fn recent_plan(&mut self, command: &Dynamic) -> SqlResult<Option<Arc<PlannedQuery>>> {
        let now = (self.address(), self.ctx.transaction_start);
        let known = self.call.dynamic_plans.by_text.iter().rfind(|plan| {
            (plan.address, plan.transaction_start) == now
                && *plan.query.prepared.statement().source == *command.text
                && plan.types.iter().eq(&command.types)
        });
        let Some(query) = known.map(|plan| plan.query.clone()) else { return Ok(None) };
        self.if_current(query).await
    }

    /// Locks the tables of a kept plan, and returns it unless it has become stale.
    async fn if_current(&mut self, query: Arc<PlannedQuery>) -> SqlResult<Option<Arc<PlannedQuery>>> {
        let is_current = (query.prepared.is_locked(self.txn)
            || Box::pin(query.prepared.lock(self.db, self.txn)).await?)
            && !query.prepared.is_stale(self.db, Some(self.txn));
        Ok(is_current.then_some(query))
    }

    pub(super) async fn plan_utility_query(&mut self, statement: &ParsedStatement) -> SqlResult<Planned> {
        let planned = self.plan_session_query(statement).await?;
        Ok(planned
            .map(|(plan, values)| (PlannedQuery::new(plan), values))
            .ok_or_else(|| statement.first_keyword()))
    }

    /// Plans one statement of a command string, and keeps the plan if that statement `is_whole` of it.
    async fn plan_dynamic(
        &mut self,
        statement: &mut ParsedStatement,
        command: &Dynamic,
        is_whole: bool,
    ) -> SqlResult<Planned> {
        use StatementKind as K;
        self.check_command_in_key(statement, &command.types)?;
        if !statement.kind.needs_executor() {
            return self.plan_utility_query(statement).await;
        }
        if !self.transition_tables.is_empty() {
            let transition_tables = self.transition_tables.clone();
            statement.variables = Some(Arc::new(Variables { transition_tables, ..Variables::default() }));
        }
        let query =
            PlannedQuery::new(prepare(self.db, &self.ctx, Some(self.txn), statement, &command.types).await?);
        if is_whole
            && command.text.len() <= PLANNED_BYTES_MAX
            && matches!(statement.kind, K::Query | K::Insert | K::Update | K::Delete)
        {
            let (address, transaction_start) = (self.address(), self.ctx.transaction_start);
            let plans = &mut self.call.dynamic_plans.by_text;
            plans.drain(..plans.len().saturating_sub(PLANS_MAX - 1));
            plans.push(DynamicPlan {
                address,
                types: command.types.clone(),
                transaction_start,
                query: query.clone(),
            });
        }
        Ok(Ok((query, command.values.clone())))
    }

    pub(super) async fn dynamic_rows_query(
        &mut self,
        query: &DynamicQuery,
        for_cursor: bool,
    ) -> SqlResult<Planned> {
        let command = self.take_operands(query)?;
        if let Some(query) = self.recent_plan(&command).await? {
            return Ok(Ok((query, command.values)));
        }
        let within = |error| within_statement(error, &command.text);
        let Ok([statement]) = <[ParsedStatement; 1]>::try_from(parse(&command.text).map_err(within)?) else {
            return Err(SqlError::new("42P11", "cannot open multi-query plan as cursor"));
        };
        let mut statement = ParsedStatement { returns_row_ids: for_cursor, ..as_query(statement)? };
        self.plan_dynamic(&mut statement, &command, true).await.map_err(within)
    }

    /// Runs EXECUTE. Its statements run to their end, and INTO takes the first row of the last one.
    pub(super) async fn execute_dynamic(
        &mut self,
        query: &DynamicQuery,
        into: Option<IntoRow>,
    ) -> SqlResult<()> {
        let command = self.take_operands(query)?;
        let last = match self.recent_plan(&command).await? {
            Some(query) => {
                let ran = self.run_query(&query.prepared, command.values.clone(), None).await;
                Some((query, ran.map_err(|error| within_statement(error, &command.text))?))
            }
            None => match self.template_of(&command) {
                Some(template) => Box::pin(self.run_template(&command, &template)).await?,
                None => Box::pin(self.run_command(&command)).await?,
            },
        };
        self.frame().row_count = last.as_ref().map_or(0, |(_, ran)| ran.count);
        let Some(into) = into else { return Ok(()) };
        let (query, ran) = last.ok_or_else(into_without_rows)?;
        if into.is_strict && ran.count > 1 && ran.first.is_some() {
            return Err(self.with_parameters(too_many_rows(), &query.prepared, Some(&command.values)));
        }
        self.store_row(&query, ran.first, into, Some(&command.values))
    }

    fn template_of<'t>(&self, command: &'t Dynamic) -> Option<Template<'t>> {
        let may_share = command.types.is_empty()
            && command.text.len() <= PLANNED_BYTES_MAX
            && !self.ctx.computes_key()
            && self.ctx.allows_fast_path(FastPath::SharedPlan);
        if may_share { Template::of(&command.text) } else { None }
    }

    /// Runs a command with the plan of its template, if that has one and the literals are valid.
    async fn run_template(
        &mut self,
        command: &Dynamic,
        template: &Template<'_>,
    ) -> SqlResult<Option<(Arc<PlannedQuery>, FirstRow)>> {
        let (within, now) = (|error| within_statement(error, &command.text), self.ctx.transaction_start);
        let known = self.call.dynamic_plans.shared_plan(template, now).plan_for(template).cloned();
        if let Some(query) = known
            && let Some(query) = self.if_current(query).await.map_err(within)?
            && let Some(values) = self.call.dynamic_plans.shared_plan(template, now).values(
                template,
                &query.prepared,
                &self.ctx,
            )
        {
            let ran = self.run_query(&query.prepared, values, None).await.map_err(within)?;
            return Ok(Some((query, ran)));
        }
        let last = Box::pin(self.run_command(command)).await?;
        if let Some((own, _)) = &last
            && let Some(general) =
                self.call.dynamic_plans.shared_plan(template, now).note_planned(template, &own.prepared)
        {
            Box::pin(self.plan_template(template, general, own)).await.map_err(within)?;
        }
        Ok(last)
    }

    /// Gives a template its plan, if that is as good as the plan `own` of a command with literals.
    async fn plan_template(
        &mut self,
        template: &Template<'_>,
        general: GeneralStatement,
        own: &PlannedQuery,
    ) -> SqlResult<()> {
        let command = Dynamic { text: String::new(), values: Vec::new(), types: general.types.clone() };
        match self.plan_dynamic(&mut as_query(general.parsed.clone())?, &command, false).await {
            Ok(Ok((query, _))) => {
                let shared = self.call.dynamic_plans.shared_plan(template, self.ctx.transaction_start);
                shared.offer(&general, (&query.prepared, query.clone()), &own.prepared)
            }
            Err(error) if !error.is_about_data() => Err(error),
            // Any other error means that the statement needs its literals.
            _ => Ok(()),
        }
    }

    async fn run_command(&mut self, command: &Dynamic) -> SqlResult<Option<(Arc<PlannedQuery>, FirstRow)>> {
        let within = |error| within_statement(error, &command.text);
        let statements = parse(&command.text).map_err(within)?;
        let (is_single, mut last) = (statements.len() == 1, None);
        for statement in statements {
            self.follow_settings()?;
            if let Some(error) = disallowed_statement_error(
                &statement.kind,
                "EXECUTE of transaction commands is not implemented",
            ) {
                return Err(error);
            }
            last = self.run_dynamic(as_query(statement)?, command, is_single).await.map_err(within)?;
        }
        Ok(last)
    }

    async fn run_dynamic(
        &mut self,
        mut statement: ParsedStatement,
        command: &Dynamic,
        is_whole: bool,
    ) -> SqlResult<Option<(Arc<PlannedQuery>, FirstRow)>> {
        if let StatementKind::Declare { name, options, query } = &statement.kind {
            if let Ok((query, values)) =
                self.plan_dynamic(&mut ParsedStatement::clone(query), command, false).await?
            {
                let query = (query.prepared.clone(), values);
                Box::pin(self.declare_cursor((name, *options), statement.text.clone(), query)).await?;
            }
            return Ok(None);
        }
        let Ok((query, values)) = self.plan_dynamic(&mut statement, command, is_whole).await? else {
            return Box::pin(self.run_utility(&statement)).await.map(|()| None);
        };
        let mut ran = self.run_query(&query.prepared, values, None).await?;
        // As in PostgreSQL, EXECUTE and MOVE have a row count only if they return rows.
        let is_utility = matches!(
            statement.kind,
            StatementKind::Execute { within: None, .. } | StatementKind::Fetch { .. }
        );
        if is_utility && query.prepared.columns.is_empty() {
            ran.count = 0;
        }
        Ok(Some((query, ran)))
    }
}
