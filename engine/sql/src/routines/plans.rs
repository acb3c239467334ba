//! Binds and plans an instruction when it first runs. The plan serves again while the catalog objects that it
//! uses, the session's settings and the columns of its records are unchanged.

use std::collections::HashMap;
use std::sync::{Arc, OnceLock};

use sextant_catalog::{CatalogSnapshot, LookupRecorder, PlanValidity};
use sextant_executor::PlainInsert;
use sextant_expr::{Expr, any_evaluated};
use sextant_parser::ast::Statement;
use sextant_plpgsql::code::{Address, Command, Destination, Evaluation, Expression, Op, Slot, Source};
use sextant_plpgsql::{Action, Guard, Step};
use sextant_query::bind::{
    Binder, TypedExpr, guards, is_record_error, params_to_columns, passes_transition_rows, variables_in_frame,
};
use sextant_resources::sync::Mutex;
use sextant_session::{ParsedStatement, SessionInfo, TransitionTable, VariableUse, Variables, parse};
use sextant_tables::txn::TableLock;
use sextant_values::functions::Volatility;
use sextant_values::{Array, Datum, RowShape, SqlError, SqlResult, SqlType};

use super::cache::{Program, is_same};
use super::cursor::current_of;
use super::queries::{shape_of, within_statement};
use super::results::ResultConversion;
use super::runner::Runner;
use super::utility::{as_query, disallowed_statement_error};
use crate::PreparedPlan;
use crate::prepare::{lock_tables, prepare_again};

/// The number of plans that an instruction keeps for different records or settings.
const VARIANTS_MAX: usize = 8;
/// What turns an expression into a query.
const SELECT: &str = "SELECT ";
/// The volatile functions whose effects no rollback undoes.
const WITHOUT_ROLLBACK: [&str; 8] = [
    "random",
    "clock_timestamp",
    "timeofday",
    "gen_random_uuid",
    "uuid_generate_v4",
    "nextval",
    "currval",
    "lastval",
];

pub(super) type PlanVariants = Mutex<HashMap<Address, Vec<Arc<Plan>>>>;

/// The plans that hold the large transition tables of one statement. Its row triggers share them.
#[derive(Default)]
pub(super) struct StatementPlans(Mutex<Vec<(Arc<Program>, Arc<PlanVariants>)>>);

impl StatementPlans {
    pub(super) fn of(&self, program: &Arc<Program>) -> Arc<PlanVariants> {
        let mut all = self.0.lock();
        let at = all.iter().position(|(known, _)| Arc::ptr_eq(known, program)).unwrap_or(all.len());
        if at == all.len() {
            all.push((program.clone(), Arc::default()));
        }
        all[at].1.clone()
    }
}

pub(super) struct Plan {
    validities: Vec<Arc<PlanValidity>>,
    session: Arc<SessionInfo>,
    guards: Vec<Guard>,
    /// The variables that the plan reads.
    pub(super) uses: Vec<VariableUse>,
    pub(super) work: Work,
    pub(super) step: Option<Arc<Step>>,
    /// Whether the step calls a STABLE routine, which must see what has been written so far.
    pub(super) needs_new_snapshot: bool,
    /// Whether the step may change a setting, a lock or something else that a rollback undoes.
    has_effects: bool,
    /// The sequences that must be locked before a step without a query runs.
    pub(super) sequences: Vec<(u32, TableLock)>,
    pub(super) plain_insert: Option<PlainInsert>,
}

/// The statement that an instruction runs.
pub(super) enum Work {
    None,
    Query(Arc<PlannedQuery>),
    Utility(Box<ParsedStatement>),
}

pub(super) struct PlannedQuery {
    pub(super) prepared: Arc<PreparedPlan>,
    /// The record type of the query's rows.
    pub(super) shape: Arc<RowShape>,
    /// The cursor variable in WHERE CURRENT OF.
    pub(super) cursor_variable: Option<Slot>,
    /// How the rows become the routine's result, if they do.
    pub(super) conversion: OnceLock<ResultConversion>,
}

impl PlannedQuery {
    pub(super) fn new(prepared: Arc<PreparedPlan>) -> Arc<PlannedQuery> {
        let find = |name: &str| {
            prepared.statement().variables.as_ref()?.find(&[name.to_owned()]).map(|(slot, _)| slot)
        };
        let cursor_variable = current_of(&prepared).and_then(find);
        Arc::new(PlannedQuery {
            shape: shape_of(&prepared),
            prepared,
            cursor_variable,
            conversion: OnceLock::new(),
        })
    }
}

/// Adds an expression to an error whose position refers to the equivalent query.
pub(super) fn within_expression(
    error: SqlError,
    expression: &Expression,
    destination: &Destination,
) -> SqlError {
    if let Destination::Discard = destination {
        return within_statement(error, &format!("{SELECT}{}", expression.text));
    }
    let (text, kind) = expression.shown();
    match error.position.filter(|_| !is_record_error(&error)) {
        Some(position) => {
            let before = text.chars().count().saturating_sub(expression.text.chars().count());
            error.position((before + position).saturating_sub(SELECT.len()).max(1)).in_internal_query(text)
        }
        None => error.without_position().with_context_line(format!("{kind} \"{text}\"")),
    }
}

fn parse_one(text: &str) -> SqlResult<ParsedStatement> {
    parse(text)?.pop().ok_or_else(|| SqlError::syntax("missing SQL statement"))
}

fn calls_stable_routine(expr: &Expr) -> bool {
    any_evaluated(expr, &mut |part| match part {
        Expr::Routine(call) => call.callee.inlined_body.is_none() && call.volatility() == Volatility::Stable,
        _ => false,
    })
}

fn has_effects(expr: &Expr) -> bool {
    any_evaluated(expr, &mut |part| match part {
        Expr::Call(call) => {
            call.function.volatility == Volatility::Volatile
                && !WITHOUT_ROLLBACK.contains(&call.function.name)
        }
        _ => false,
    })
}

/// Returns the step with which the machine runs `SELECT expressions INTO` by itself, if that only computes.
fn select_list_step(prepared: &PreparedPlan, into: Slot) -> Option<Arc<Step>> {
    let list = prepared.as_select_list()?.to_vec();
    let mut row = Expr::Row(shape_of(prepared), list);
    if row.can_wait() || has_effects(&row) {
        return None;
    }
    params_to_columns(&mut row, &prepared.used);
    Some(Arc::new(Step::new(row, Action::SetQueryRow(into))))
}

impl Runner<'_> {
    /// Returns the plan of the current instruction, with the tables of its query locked.
    pub(super) async fn plan(&mut self) -> SqlResult<Arc<Plan>> {
        match self.locked_plan() {
            Some(plan) => Ok(plan),
            None => Box::pin(self.lock_plan()).await,
        }
    }

    /// Returns the installed plan if it is valid and needs no further lock.
    pub(super) fn locked_plan(&mut self) -> Option<Arc<Plan>> {
        let plan = self.call.plans[self.address()].clone().filter(|_| self.call.machine.passes_guards())?;
        let Work::Query(query) = &plan.work else {
            let is_ready = plan.sequences.is_empty()
                || self.txn.has_recently_locked(&plan.sequences) && !self.follow_catalog();
            return is_ready.then_some(plan);
        };
        let is_ready = query.prepared.is_locked(self.txn)
            && !query.prepared.has_other_replication_role(&self.ctx)
            && !self.follow_catalog()
            && query.prepared.validity.catalog_version() == self.call.catalog_version;
        is_ready.then_some(plan)
    }

    async fn lock_plan(&mut self) -> SqlResult<Arc<Plan>> {
        let address = self.address();
        loop {
            let plan = match self.call.plans[address].clone().filter(|_| self.call.machine.passes_guards()) {
                Some(plan) => plan,
                None => Box::pin(self.install_plan()).await?,
            };
            let Work::Query(query) = &plan.work else {
                lock_tables(self.txn, &plan.sequences).await?;
                if plan.sequences.is_empty() || !self.follow_catalog() {
                    return Ok(plan);
                }
                continue;
            };
            // Under another replication role other rules fire, and the statement may read other variables.
            let is_current = !query.prepared.has_other_replication_role(&self.ctx)
                && query.prepared.lock(self.db, self.txn).await?;
            if !self.follow_catalog() && is_current {
                return Ok(plan);
            }
            self.call.plans[address] = None;
        }
    }

    async fn install_plan(&mut self) -> SqlResult<Arc<Plan>> {
        let plan = loop {
            self.follow_catalog();
            if let Some(shared) = self.shared_plan() {
                break shared;
            }
            if let Some(new) = self.new_plan().await? {
                break new;
            }
        };
        // The step of a command replaces its query, while that of an expression only delivers the result.
        let is_whole = matches!(plan.work, Work::None)
            || matches!(self.code.instructions[self.address()].op, Op::Command(_));
        let runs_alone = is_whole && !plan.has_effects && !self.row_catalogs.has_altered_rows();
        self.call.machine.install(plan.guards.clone(), plan.step.clone().filter(|_| runs_alone));
        let address = self.address();
        self.call.plans[address] = Some(plan.clone());
        Ok(plan)
    }

    fn variants(&self) -> &PlanVariants {
        self.statement_plans.as_deref().unwrap_or(&self.call.program.plans)
    }

    /// Whether the call's queries also suit the other calls that use [`Runner::variants`].
    fn shares_queries(&self) -> bool {
        self.statement_plans.is_some() || passes_transition_rows(&self.transition_tables)
    }

    fn shared_plan(&self) -> Option<Arc<Plan>> {
        let mut all = self.variants().lock();
        let variants = all.get_mut(&self.address())?;
        variants.retain(|plan| {
            plan.validities.iter().all(|one| one.is_current(&self.db.catalog, Some(&*self.txn)))
        });
        let fits = |plan: &&Arc<Plan>| {
            !matches!(&plan.work, Work::Query(query) if !self.can_share(&query.prepared))
                && is_same(&plan.session, self.ctx.session_info_arc())
                && self.call.machine.frame.passes(&mut plan.guards.clone())
        };
        variants.iter().rfind(fits).cloned()
    }

    /// Whether a query was planned for this call's transition tables and replication role.
    fn can_share(&self, prepared: &PreparedPlan) -> bool {
        let planned = prepared.statement().variables.iter().flat_map(|all| &all.transition_tables);
        self.shares_queries()
            && planned.map(|table| &table.name).eq(self.transition_tables.iter().map(|table| &table.name))
            && !prepared.has_other_replication_role(&self.ctx)
    }

    /// Makes a trigger's transition tables visible to its statements.
    pub(super) fn set_transition_tables(&mut self, tables: Vec<TransitionTable>) {
        if tables.is_empty() {
            return;
        }
        if passes_transition_rows(&tables) {
            for (table, slot) in tables.iter().zip(&self.code.transition_rows) {
                let rows = table.rows.iter().map(|row| Datum::record(table.shape.clone(), row.clone()));
                self.call.machine.frame.slots[*slot] =
                    Datum::array(Array::from_items(SqlType::RECORD, rows.collect()));
            }
        } else {
            // The queries of earlier calls take the rows as parameters.
            for plan in &mut self.call.plans {
                plan.take_if(|plan| matches!(plan.work, Work::Query(_)));
            }
        }
        self.transition_tables = tables;
    }

    pub(super) fn catalog(&self) -> Arc<CatalogSnapshot> {
        self.ctx.catalog_snapshot().cloned().unwrap_or_else(|| self.db.catalog.snapshot_for(Some(&*self.txn)))
    }

    pub(super) fn binder(&self) -> SqlResult<Binder<'_>> {
        let mut binder = Binder::new(self.db, &self.ctx, self.catalog(), &[])?;
        binder.first_catalog = self.instance.first_catalog(Some(self.address()));
        Ok(binder)
    }

    /// Returns the variables that the current instruction sees.
    pub(super) fn variables(&self) -> Variables {
        let own = variables_in_frame(self.code, &self.call.machine.frame, &self.catalog());
        match self.sql_function() {
            Some((routine, _)) => {
                let mut arguments =
                    Variables::from_arguments(routine, &self.code.types.arguments, &self.ctx.name_resolver());
                let domains = self.code.types.domains.map(|domain| domain.map(|(oid, _)| oid));
                sextant_query::bind::set_polymorphic_domains(&mut arguments, routine, domains);
                Variables { types: own.types, ..arguments }
            }
            None => Variables { transition_tables: self.transition_tables.clone(), ..own },
        }
    }

    /// Returns the values of a statement's parameters.
    pub(super) fn values(&self, uses: &[VariableUse]) -> Vec<Datum> {
        let slots = &self.call.machine.frame.slots;
        let value = |used: &VariableUse| match (&slots[used.variable_index], used.field_index) {
            (value, None) => value.clone(),
            (row, Some(n)) => row.as_record().and_then(|row| row.values.get(n)).cloned().unwrap_or_default(),
        };
        uses.iter().map(value).collect()
    }

    /// Plans the current instruction. Returns `None` if a variable got other columns during a wait for a
    /// lock.
    async fn new_plan(&mut self) -> SqlResult<Option<Arc<Plan>>> {
        let (code, address, view) = (self.code, self.address(), self.catalog());
        let (variables, validity) = {
            let recorder = LookupRecorder::start();
            (Arc::new(self.variables()), Arc::new(recorder.finish(view.clone())))
        };
        let mut plan = Plan {
            validities: vec![validity],
            session: self.ctx.session_info_arc().clone(),
            guards: Vec::new(),
            uses: Vec::new(),
            work: Work::None,
            step: None,
            needs_new_snapshot: false,
            has_effects: false,
            sequences: Vec::new(),
            plain_insert: None,
        };
        let planned = match &code.instructions[address].op {
            Op::Evaluate(evaluation) => self.plan_evaluation(evaluation, &variables, &mut plan).await,
            Op::Command(command) => self.plan_command(command, &variables, &mut plan).await,
            _ => Err(SqlError::internal("an instruction without SQL was planned")),
        };
        if self.follow_catalog() && self.variables().types != variables.types {
            return Ok(None);
        }
        planned?;
        self.instance.record_binding(Some(address), &view);
        plan.guards = guards(code, &self.call.machine.frame, &variables, &plan.uses);
        let plan = Arc::new(plan);
        if self.shares_queries() || !matches!(plan.work, Work::Query(_)) {
            let mut all = self.variants().lock();
            let variants = all.entry(address).or_default();
            variants.drain(..variants.len().saturating_sub(VARIANTS_MAX - 1));
            variants.push(plan.clone());
        }
        Ok(Some(plan))
    }

    async fn plan_query(
        &mut self,
        mut statement: ParsedStatement,
        variables: &Arc<Variables>,
        plan: &mut Plan,
    ) -> SqlResult<Arc<PreparedPlan>> {
        statement.variables = Some(variables.clone());
        let first =
            self.instance.first_catalog(Some(self.address())).filter(|_| self.sql_function().is_none());
        let prepared = prepare_again(self.db, &self.ctx, Some(self.txn), &statement, &[], first).await?;
        plan.validities.push(prepared.validity.clone());
        plan.uses.extend(&prepared.used);
        plan.work = Work::Query(PlannedQuery::new(prepared.clone()));
        Ok(prepared)
    }

    async fn plan_command(
        &mut self,
        command: &Command,
        variables: &Arc<Variables>,
        plan: &mut Plan,
    ) -> SqlResult<()> {
        if let (Command::SqlFunction(number), Some((_, statements))) = (command, self.sql_function()) {
            return self.plan_query(statements[*number].clone(), variables, plan).await.map(drop);
        }
        let text = command.static_text().unwrap_or_default();
        let within = |error| within_statement(error, text);
        let mut statement = parse_one(text).and_then(as_query).map_err(within)?;
        if let Some(error) =
            disallowed_statement_error(&statement.kind, "unsupported transaction command in PL/pgSQL")
        {
            return Err(error);
        }
        if !statement.kind.needs_executor() {
            plan.work = Work::Utility(Box::new(statement));
            return Ok(());
        }
        statement.returns_row_ids = matches!(command, Command::Open { .. });
        let prepared = self.plan_query(statement, variables, plan).await.map_err(within)?;
        match command {
            Command::Sql { into: None, .. } => plan.plain_insert = prepared.as_plain_insert(),
            Command::Sql { into: Some(into), .. } => plan.step = select_list_step(&prepared, into.slot),
            _ => {}
        }
        Ok(())
    }

    async fn plan_evaluation(
        &mut self,
        evaluation: &Evaluation,
        variables: &Arc<Variables>,
        plan: &mut Plan,
    ) -> SqlResult<()> {
        let Source::Expression(expression) = &evaluation.source else {
            return self.bind_step(evaluation, variables, Value::Given(None), plan);
        };
        let within = |error| within_expression(error, expression, &evaluation.destination);
        let statement = parse_one(&format!("{SELECT}{}", expression.text)).map_err(within)?;
        self.bind_step(evaluation, variables, Value::Simple(expression, &statement), plan)?;
        if plan.step.is_some() {
            return Ok(());
        }
        let prepared = self.plan_query(statement, variables, plan).await.map_err(within)?;
        match (&prepared.columns[..], &evaluation.destination) {
            (_, Destination::Discard) => Ok(()),
            ([only], _) => {
                let value = TypedExpr::new(Expr::Column(self.code.query_value), only.ty);
                self.bind_step(evaluation, variables, Value::Given(Some(Box::new(value))), plan)
            }
            (columns, _) if expression.assignment.is_some() => {
                Err(within(SqlError::syntax(format!("assignment source returned {} columns", columns.len()))))
            }
            (columns, _) => Err(SqlError::syntax(format!("query returned {} columns", columns.len()))
                .with_context_line(format!("query: {}", expression.text))),
        }
    }

    /// Gives `plan` its step, unless the value turns out to need a query.
    fn bind_step(
        &self,
        evaluation: &Evaluation,
        variables: &Arc<Variables>,
        value: Value<'_>,
        plan: &mut Plan,
    ) -> SqlResult<()> {
        let (recorder, mut binder) = (LookupRecorder::start(), self.binder()?);
        binder.variables = Some(variables.clone());
        if let (Destination::Result, Some(routine)) = (&evaluation.destination, &self.instance.routine) {
            binder.converts_returned_fields =
                self.ctx.computes_key() || binder.catalog_snapshot.is_called_by_key(routine.oid);
        }
        let value = match value {
            Value::Given(value) => value.map(|value| *value),
            Value::Simple(expression, statement) => {
                let Some(Statement::Query(query)) = statement.tree.as_deref() else { return Ok(()) };
                binder = binder.with_statement(statement);
                binder.inlines_functions = true;
                let (bound, need) = binder.ctx.with_writer_need(|| {
                    sextant_resources::interruptible(|| match self.db.is_replica() {
                        true => binder.bind_simple_value(query),
                        false => binder.bind_value_with_sequences(query),
                    })
                });
                match bound?.map_err(|error| within_expression(error, expression, &evaluation.destination))? {
                    // Only a statement checks whether it needs the writer.
                    Some(_) if need != sextant_session::WriterNeed::None => return Ok(()),
                    // On a replica, only a statement can take a snapshot.
                    Some(value) if !(self.db.is_replica() && calls_stable_routine(&value.expr)) => {
                        plan.sequences.clone_from(&binder.table_locks);
                        Some(value)
                    }
                    _ => return Ok(()),
                }
            }
        };
        let step =
            binder.bind_step(self.code, evaluation, value).map_err(|error| match &evaluation.source {
                Source::Expression(expression) if is_record_error(&error) => {
                    within_expression(error, expression, &evaluation.destination)
                }
                Source::Expression(expression) => error.in_internal_query(expression.shown().0),
                _ => error,
            })?;
        binder.check_privileges()?;
        plan.uses.extend(&binder.used_variables);
        plan.validities.push(Arc::new(recorder.finish(binder.catalog_snapshot.clone())));
        plan.needs_new_snapshot = !self.db.is_replica() && step.operands().any(calls_stable_routine);
        plan.has_effects = !plan.sequences.is_empty() || step.operands().any(has_effects);
        plan.step = Some(Arc::new(step.returning_in_place(self.code, self.address()).unwrap_or(step)));
        Ok(())
    }
}

/// Where the value of a step comes from.
enum Value<'v> {
    /// An expression, with its parsed query.
    Simple(&'v Expression, &'v ParsedStatement),
    /// The result of a query, or `None` for a source in the frame.
    Given(Option<Box<TypedExpr>>),
}
