//! Runs one routine call: sets up its variables, collects its result, and adds context to errors.

use std::sync::Arc;

use sextant_catalog::{
    DeclaredType, NameResolver, ObjectAddress, ReplicationFunction, RoutineInfo, RowBatch, signature,
};
use sextant_executor::modify::bulk_insert;
use sextant_executor::{ExecCx, ReturnedRows, ReturnedRowsBuilder};
use sextant_expr::{Callee, InputCollation};
use sextant_parser::plpgsql::VariableConflict;
use sextant_session::routine_body::{BodyKind, ParsedBody, parsed_body};
use sextant_session::session::changed_settings::{SavedSettings, apply_routine_settings};
use sextant_session::{OpenDatabase, SessionContext};
use sextant_tables::txn::{Snapshot, Transaction};
use sextant_values::functions::Volatility;
use sextant_values::{Datum, RowShape, SqlError, SqlResult, SqlType, TypeCatalog, oids, sqlstate};

use super::altered_rows::RowCatalogs;
use super::evaluate::coerce_value;
use super::frame::{Frame, Slot, SlotType};
use super::statement::Flow;
use crate::routines::plain_cx;
use crate::{check, replication_functions};

/// The result of a routine call.
#[derive(Default)]
pub(super) struct Outcome {
    pub(super) value: Datum,
    pub(super) rows: Option<ReturnedRows>,
}

/// The type and form of the result that a call must return.
pub(super) struct ResultSpec {
    pub(super) ty: SqlType,
    /// The result columns, if the result is a row.
    pub(super) columns: Option<Arc<RowShape>>,
    pub(super) gives_rows: bool,
    /// The slot indexes of the OUT parameters, which form the result.
    pub(super) outputs: Vec<usize>,
    pub(super) is_trigger: bool,
    /// The declared type of each OUT parameter, or else of the single result.
    pub(super) declared: Vec<DeclaredType>,
}

/// The state of one running routine call.
pub(super) struct Runner<'a> {
    pub(super) db: &'a Arc<OpenDatabase>,
    pub(super) ctx: SessionContext,
    pub(super) txn: &'a mut Transaction,
    /// The calling statement's snapshot, if the routine is not volatile.
    pub(super) caller_snapshot: Option<Snapshot>,
    pub(super) code: Arc<ParsedBody>,
    pub(super) frame: Frame,
    pub(super) row_catalogs: RowCatalogs,
    pub(super) result_spec: ResultSpec,
    pub(super) value: Datum,
    pub(super) rows: Option<ReturnedRowsBuilder>,
    /// The number of rows that the last statement processed (ROW_COUNT).
    pub(super) count: u64,
    /// The errors that exception handlers are currently handling, innermost last.
    pub(super) caught: Vec<SqlError>,
    /// Whether the propagating error already has this routine's context line.
    pub(super) has_error_context: bool,
    /// Whether the routine has just started a new transaction and has done nothing in it except, possibly, SET TRANSACTION.
    pub(super) has_just_begun: bool,
    /// The routine's name as shown in error context.
    pub(super) name: String,
    pub(super) input_collation: InputCollation,
}

impl ResultSpec {
    /// Returns the expected result of a call to `callee`.
    fn of(callee: &Callee, declared: Option<&Arc<RowShape>>, names: &NameResolver<'_>) -> ResultSpec {
        let ty = callee.result_type;
        let of_type = || if ty.is_composite() { names.row_shape(ty.oid) } else { None };
        ResultSpec {
            ty,
            columns: callee.result_shape.clone().or_else(|| declared.cloned()).or_else(of_type),
            gives_rows: callee.routine.gives_rows,
            outputs: Vec::new(),
            is_trigger: false,
            declared: match callee.result_shape {
                Some(_) => callee.routine.outputs().map(|output| output.of).collect(),
                None => vec![callee.routine.result],
            },
        }
    }

    /// Returns the expected result of a DO block or a trigger function.
    pub(super) fn untyped(ty: SqlType, is_trigger: bool) -> ResultSpec {
        ResultSpec {
            ty,
            columns: None,
            gives_rows: false,
            outputs: Vec::new(),
            is_trigger,
            declared: Vec::new(),
        }
    }

    /// Returns the number of result columns.
    pub(super) fn width(&self) -> usize {
        self.columns.as_ref().map_or(1, |shape| shape.fields.len())
    }
}

/// Calls a routine. If `rows` is `Some`, the result is returned as rows, and the inner option holds the calling statement's column
/// definition list, if any.
pub(super) async fn run(
    callee: &Arc<Callee>,
    args: Vec<Datum>,
    rows: Option<Option<&Arc<RowShape>>>,
    cx: &mut ExecCx<'_>,
) -> SqlResult<Outcome> {
    let routine = &callee.routine;
    // Finish any pending bulk load, because the routine may read rows that the statement has inserted.
    bulk_insert::flush_pending_keys(cx.txn).await?;
    if check::implements(routine) {
        let rows = Box::pin(check::run(routine, &args, cx)).await?;
        return Ok(Outcome { value: Datum::Null, rows: Some(rows) });
    }
    if let Some(function) = ReplicationFunction::of(routine) {
        let result = Box::pin(replication_functions::run(function, &args, cx)).await?;
        return Box::pin(result.into_outcome(callee.result_shape.as_ref(), rows.is_some(), cx))
            .await
            .map(|(value, rows)| Outcome { value, rows });
    }
    let code = parsed_body(routine)?;
    let mut ctx = cx.ctx.for_nested_call()?;
    if !routine.is_procedure || routine.definer || !routine.settings.is_empty() {
        ctx.set_may_end_transaction(false);
    }
    let before = apply_role_and_settings(&mut ctx, routine, cx)?;
    let seen = (routine.volatility != Volatility::Volatile).then(|| cx.snapshot.clone());
    let suspended = cx.txn.suspend();
    let wanted = ResultSpec::of(callee, rows.flatten(), &cx.ctx.name_resolver());
    let width = wanted.width();
    let outcome = {
        let mut runner = Runner::new(cx.db, ctx, cx.txn, code.clone(), wanted);
        runner.caller_snapshot = seen;
        runner.name = signature(&cx.ctx.name_resolver(), routine);
        if callee.routine.gives_rows || rows.is_some() {
            runner.rows = Some(ReturnedRowsBuilder::new(width));
        }
        let result = match &code.kind {
            _ if let Some(name) = super::internal::implementation(routine) => {
                Box::pin(runner.run_internal(name, &args)).await
            }
            BodyKind::Sql(statements) => Box::pin(runner.run_statements(statements, callee, args)).await,
            BodyKind::Block(function) => {
                runner.frame.conflict = function.conflict;
                match runner.enter(callee, args) {
                    Ok(()) => Box::pin(runner.run_function(function)).await,
                    Err(error) => Err(error),
                }
            }
        };
        match result {
            Ok(()) => runner.finish(rows.is_some()).await,
            Err(error) => Err(error),
        }
    };
    cx.txn.resume(suspended);
    before.restore(cx.ctx);
    outcome.map_err(SqlError::without_position)
}

/// Runs a DO block.
pub(super) async fn run_block(
    db: &Arc<OpenDatabase>,
    ctx: &SessionContext,
    txn: &mut Transaction,
    code: &Arc<ParsedBody>,
) -> SqlResult<()> {
    let wanted = ResultSpec::untyped(SqlType::VOID, false);
    let mut runner = Runner::new(db, ctx.for_nested_call()?, txn, code.clone(), wanted);
    runner.name = "inline_code_block".to_owned();
    let BodyKind::Block(function) = &code.kind else {
        return Err(SqlError::internal("DO has no code block"));
    };
    runner.frame.conflict = function.conflict;
    runner.frame.open(None);
    runner.declare_found();
    Box::pin(runner.run_function(function)).await.map_err(SqlError::without_position)
}

impl<'a> Runner<'a> {
    pub(super) fn new(
        db: &'a Arc<OpenDatabase>,
        ctx: SessionContext,
        txn: &'a mut Transaction,
        code: Arc<ParsedBody>,
        wanted: ResultSpec,
    ) -> Runner<'a> {
        Runner {
            db,
            row_catalogs: RowCatalogs::new(ctx.catalog_snapshot().cloned()),
            ctx,
            txn,
            caller_snapshot: None,
            code,
            frame: Frame { conflict: VariableConflict::Error, ..Frame::default() },
            result_spec: wanted,
            value: Datum::Null,
            rows: None,
            count: 0,
            caught: Vec::new(),
            has_error_context: false,
            has_just_begun: false,
            name: String::new(),
            input_collation: InputCollation::default(),
        }
    }

    /// Declares the parameters as variables, initialized with the arguments.
    fn enter(&mut self, callee: &Callee, args: Vec<Datum>) -> SqlResult<()> {
        let routine = &callee.routine;
        self.frame.open(Some(&routine.name));
        self.input_collation = callee.input_collation;
        let mut given = args.into_iter().zip(&callee.arg_types);
        let mut columns = callee.result_shape.iter().flat_map(|shape| shape.fields.iter());
        for (n, parameter) in routine.parameters.iter().enumerate() {
            let column = if parameter.way.is_output() { columns.next() } else { None };
            let (value, ty) = match parameter.way.is_input() {
                true => given.next().map_or((Datum::Null, parameter.of.ty), |(value, ty)| (value, *ty)),
                false => {
                    let alone = if routine.outputs().count() == 1 { Some(callee.result_type) } else { None };
                    (Datum::Null, column.map(|column| column.ty).or(alone).unwrap_or(parameter.of.ty))
                }
            };
            let holds = match self.slot_type_for(ty) {
                SlotType::Value(ty, _) => SlotType::Value(ty, self.type_rules(parameter.of)?),
                row => row,
            };
            let name = parameter.name.clone().unwrap_or_else(|| format!("${}", n + 1));
            let place = self.frame.declare(Slot::new(&name, self.with_input_collation(holds), value));
            if parameter.name.is_some() {
                self.frame.name(&format!("${}", n + 1), place);
            }
            self.frame.arguments.push(place);
            if parameter.way.is_output() {
                self.result_spec.outputs.push(place);
            }
        }
        if sextant_session::is_polymorphic(routine.result.ty) && routine.outputs().count() == 0 {
            let holds = self.with_input_collation(self.slot_type_for(callee.result_type));
            self.frame.declare(Slot::new("$0", holds, Datum::Null));
        }
        self.declare_found();
        Ok(())
    }

    /// Gives a variable that is declared without a collation that of the call.
    pub(super) fn with_input_collation(&self, holds: SlotType) -> SlotType {
        match holds {
            SlotType::Value(ty, rules) => SlotType::Value(self.input_collation.apply_to(ty), rules),
            holds => holds,
        }
    }

    pub(super) fn declare_found(&mut self) {
        let holds = SlotType::Value(SqlType::BOOL, None);
        self.frame.declare(Slot::new("found", holds, Datum::Bool(false)));
    }

    /// Returns the kind of variable that holds values of type `ty`.
    pub(super) fn slot_type_for(&self, ty: SqlType) -> SlotType {
        match ty.oid {
            oids::RECORD => SlotType::Record,
            _ if ty.is_composite() => {
                let view = self.db.catalog.view(None);
                let shape = self.ctx.name_resolver().row_shape(ty.oid);
                let shape = shape.or_else(|| NameResolver::new(Some(&view), &[]).row_shape(ty.oid));
                shape.map_or(SlotType::Value(ty, None), SlotType::Row)
            }
            _ => SlotType::Value(ty, None),
        }
    }

    pub(super) async fn run_function(
        &mut self,
        function: &sextant_parser::plpgsql::Function,
    ) -> SqlResult<()> {
        let flow = match self.block(&function.block).await {
            Ok(flow) => flow,
            Err(error) => return Err(self.with_error_context(error, "")),
        };
        let is_done = !matches!(flow, Flow::Next)
            || self.result_spec.ty.oid == oids::VOID
            || self.rows.is_some() && self.result_spec.gives_rows
            || !self.result_spec.outputs.is_empty();
        if is_done {
            return Ok(());
        }
        let what = if self.result_spec.is_trigger { "trigger procedure" } else { "function" };
        let message = format!("control reached end of {what} without RETURN");
        Err(self.with_error_context(SqlError::new(sqlstate::NO_RETURN_STATEMENT, message), ""))
    }

    /// Adds a location such as ` line 3 at RAISE` to an error's context, unless it already has one for this call.
    pub(super) fn with_error_context(&mut self, error: SqlError, place: &str) -> SqlError {
        if std::mem::replace(&mut self.has_error_context, true) {
            return error;
        }
        error.with_context_line(format!("PL/pgSQL function {}{place}", self.name))
    }

    /// Returns the current values of the OUT parameters as a result row.
    pub(super) fn output_row(&self) -> Vec<Datum> {
        self.result_spec.outputs.iter().map(|place| self.frame.slots[*place].value.clone()).collect()
    }

    /// Appends one row to the result.
    pub(super) async fn append_result_row(&mut self, row: Vec<Datum>) -> SqlResult<()> {
        let Some(rows) = &mut self.rows else { return Ok(()) };
        let mut one = RowBatch::new(row.len());
        one.push(row);
        let snapshot = self.txn.snapshot();
        rows.push_batch(one, &plain_cx(self.db, &self.ctx, self.txn, &snapshot)).await
    }

    /// Builds the result of the call.
    async fn finish(mut self, as_rows: bool) -> SqlResult<Outcome> {
        if self.result_spec.ty.oid == oids::VOID && matches!(self.code.kind, BodyKind::Block(_)) {
            // A void result is an empty string, not NULL.
            self.value = Datum::text("");
        }
        if !self.result_spec.outputs.is_empty() && !self.result_spec.gives_rows {
            let row = self.output_row();
            self.value = match &self.result_spec.columns {
                Some(shape) if self.result_spec.ty.oid == oids::RECORD => {
                    Datum::record(shape.clone(), row).checked_size()?
                }
                _ => row.into_iter().next().unwrap_or_default(),
            };
        }
        if as_rows && !self.result_spec.gives_rows {
            let row = match (&self.value, &self.result_spec.columns) {
                (Datum::Record(record), Some(shape)) => {
                    self.as_row(&record.shape.clone(), &record.values.clone(), &shape.clone())?
                }
                (Datum::Null, Some(shape)) => vec![Datum::Null; shape.fields.len()],
                (value, _) => vec![value.clone()],
            };
            self.append_result_row(row).await?;
        }
        let rows = match self.rows {
            Some(rows) => Some(rows.finish().await?),
            None => None,
        };
        Ok(Outcome { value: self.value, rows })
    }

    /// Converts a row from one row type to another. Fails with 42804 if the columns do not match.
    pub(super) fn as_row(&self, from: &RowShape, values: &[Datum], to: &RowShape) -> SqlResult<Vec<Datum>> {
        let wrong = |detail: String| {
            let message = "returned record type does not match expected record type";
            SqlError::new(sqlstate::DATATYPE_MISMATCH, message).detail(detail)
        };
        if from.fields.len() != to.fields.len() {
            return Err(wrong(format!(
                "Number of returned columns ({}) does not match expected column count ({}).",
                from.fields.len(),
                to.fields.len()
            )));
        }
        let mut row = Vec::with_capacity(values.len());
        for (n, (value, (own, wanted))) in values.iter().zip(from.fields.iter().zip(&to.fields)).enumerate() {
            if own.ty.oid != wanted.ty.oid && own.ty.oid != oids::UNKNOWN {
                return Err(wrong(format!(
                    "Returned type {} does not match expected type {} in column {}.",
                    own.ty.name(),
                    wanted.ty.name(),
                    n + 1
                )));
            }
            row.push(coerce_value(value.clone(), own.ty, wanted.ty, &self.ctx)?);
        }
        Ok(row)
    }
}

/// Applies a routine's SECURITY DEFINER role and SET clauses. Returns the state to restore afterwards.
pub(super) fn apply_role_and_settings(
    ctx: &mut SessionContext,
    routine: &RoutineInfo,
    cx: &mut ExecCx<'_>,
) -> SqlResult<SavedSettings> {
    if routine.definer {
        ctx.become_owner_of(&cx.db.catalog.view(Some(cx.txn)), ObjectAddress::Routine(routine.oid))?;
    }
    if routine.settings.is_empty() {
        return Ok(SavedSettings::default());
    }
    apply_routine_settings(ctx, routine, &cx.db.catalog.view(Some(cx.txn)))
}
