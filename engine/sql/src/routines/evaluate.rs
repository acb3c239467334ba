//! Evaluation of PL/pgSQL expressions, and assignment to variables.
//!
//! An expression that references only variables is evaluated directly. Any other expression runs as a single-row query.

use std::sync::Arc;

use sextant_catalog::{CatalogSnapshot, DeclaredType, LookupRecorder, PlanValidity, RowBatch};
use sextant_executor::ExecCx;
use sextant_expr::Expr;
use sextant_parser::ast::{ColumnTarget, IndirectionStep, Statement};
use sextant_parser::plpgsql::{DataType, SqlFragment};
use sextant_query::bind::{Binder, TypedExpr, resolve_assignment_target, unassigned_record_error};
use sextant_session::{SessionContext, SessionInfo, VariableUse, Variables, parse};
use sextant_values::cast::Context;
use sextant_values::functions::Volatility;
use sextant_values::{
    Collation, Datum, RowShape, SqlError, SqlResult, SqlType, cast, coerce_length, decode_text, oids,
    sqlstate, to_text,
};

use super::frame::{Slot, SlotType};
use super::plans::{CachedFragment, FragmentPlan, Plans};
use super::runner::Runner;
use crate::PreparedPlan;
use crate::routines::plain_cx;

/// A callback that converts a bound expression to the required form, for example by adding a cast.
type Finish<'f> = dyn Fn(&mut Binder<'_>, TypedExpr) -> SqlResult<(Expr, SqlType)> + Sync + 'f;

/// Converts a value to type `to` with an assignment cast if there is one, and otherwise through its text form.
pub(super) fn coerce_value(
    value: Datum,
    from: SqlType,
    to: SqlType,
    ctx: &SessionContext,
) -> SqlResult<Datum> {
    let is_same = from.oid == to.oid || matches!(to.oid, oids::UNKNOWN | oids::RECORD | oids::VOID);
    if value.is_null() || is_same && (to.typmod < 0 || to.typmod == from.typmod) {
        return Ok(value);
    }
    let names = ctx.name_resolver();
    let formatting = ctx.formatting(&names);
    let by_assignment = cast::context(from, to).is_some_and(|needed| needed <= Context::Assignment);
    sextant_resources::interruptible(|| match (is_same, by_assignment) {
        (true, _) => coerce_length(value, to, false),
        (false, true) => cast::cast(&value, from, to, false, &formatting),
        (false, false) => {
            coerce_length(decode_text(&to_text(&value, from, &formatting), to, &formatting)?, to, false)
        }
    })?
}

/// Whether two session states are the same. They are compared by value as well as by pointer, because a routine with its own
/// settings or role gets a new state for each call.
fn is_same(one: &Arc<SessionInfo>, other: &Arc<SessionInfo>) -> bool {
    Arc::ptr_eq(one, other) || one == other
}

/// Whether an expression calls a non-volatile function. Such a function uses its caller's snapshot, so the expression must run as
/// a query to see earlier writes.
fn calls_non_volatile_routine(expr: &Expr) -> bool {
    expr.any_subexpr(
        &mut |part| matches!(part, Expr::Routine(call) if call.volatility() != Volatility::Volatile),
    )
}

impl Runner<'_> {
    /// Converts a value for assignment: with a user-defined cast if one applies, and otherwise like [`coerce_value`].
    pub(super) async fn coerce(&mut self, value: Datum, from: SqlType, to: SqlType) -> SqlResult<Datum> {
        if !self.ctx.catalog_snapshot().is_some_and(|view| view.has_assignment_cast(from, to)) {
            return coerce_value(value, from, to, &self.ctx);
        }
        let cast =
            self.binder(Arc::default())?.coerce_for_variable(TypedExpr::new(Expr::Column(0), from), to)?;
        Box::pin(self.evaluate(&cast, &[value], &[])).await
    }

    /// Evaluates a bound expression over `row` and the variables in `used`.
    pub(super) async fn evaluate(
        &mut self,
        expr: &Expr,
        row: &[Datum],
        used: &[VariableUse],
    ) -> SqlResult<Datum> {
        let params = self.frame.values(used);
        self.row_catalogs.refuse_stale(&params)?;
        let snapshot = match &self.caller_snapshot {
            Some(seen) => seen.clone(),
            None => self.txn.snapshot(),
        };
        let mut cx = ExecCx { params: &params, ..plain_cx(self.db, &self.ctx, self.txn, &snapshot) };
        cx.value(expr, row).await
    }

    /// Returns the cached plan of a routine's statement, expression or declaration, if it is still valid.
    pub(super) fn cached_plan(&mut self, id: u32) -> Option<Arc<CachedFragment>> {
        self.adopt_row_types();
        // Transition tables are embedded in the plan, so such plans are not cached.
        let has_tables = !self.frame.tables.is_empty();
        let planned =
            if has_tables { None } else { Plans::of(&self.ctx).get((self.code.plan_cache_id, id)) }?;
        let is_current = planned.validity.is_current(&self.db.catalog, Some(&*self.txn))
            && is_same(&planned.session, self.ctx.session_info_arc())
            && self.frame.has_types(&planned.used, &planned.types);
        // Update the catalog snapshot, so that functions called by the cached plan see objects that were
        // created after planning.
        if is_current
            && self
                .ctx
                .catalog_snapshot()
                .is_none_or(|view| view.version != planned.validity.catalog_version())
        {
            self.ctx.set_catalog_snapshot(planned.validity.catalog_snapshot());
        }
        is_current.then_some(planned)
    }

    /// Returns the catalog snapshot with which a fragment was first planned, if it has been.
    pub(super) fn first_catalog(&self, id: u32) -> Option<Arc<CatalogSnapshot>> {
        Plans::of(&self.ctx).get((self.code.plan_cache_id, id)).map(|plan| plan.first_catalog.clone())
    }

    /// Returns a cached plan if it is still valid after its tables have been locked.
    pub(super) async fn locked_cached_plan(&mut self, id: u32) -> SqlResult<Option<Arc<CachedFragment>>> {
        let Some(planned) = self.cached_plan(id) else { return Ok(None) };
        let is_current = match &planned.what {
            FragmentPlan::Query(prepared) => {
                // Under another replication role other rules fire, and the statement may read other variables.
                !prepared.has_other_replication_role(&self.ctx)
                    && prepared.lock(self.db, self.txn).await?
                    && !self.adopt_row_types()
            }
            FragmentPlan::Value(..) | FragmentPlan::Declared(_) => true,
        };
        Ok(is_current.then_some(planned))
    }

    /// Caches the plan of a routine's statement or expression that runs as a prepared statement.
    pub(super) fn cache_query(&mut self, id: u32, prepared: Arc<PreparedPlan>) -> Arc<CachedFragment> {
        let (validity, used) = (prepared.validity.clone(), prepared.used.clone());
        self.cache_plan(id, validity, used, FragmentPlan::Query(prepared))
    }

    pub(super) fn cache_plan(
        &mut self,
        id: u32,
        validity: Arc<PlanValidity>,
        used: Vec<VariableUse>,
        what: FragmentPlan,
    ) -> Arc<CachedFragment> {
        let types = self.frame.types_of(&used);
        let session = self.ctx.session_info_arc().clone();
        let first_catalog = self.first_catalog(id).unwrap_or_else(|| validity.catalog_snapshot());
        let planned = Arc::new(CachedFragment { validity, first_catalog, session, used, types, what });
        if self.frame.tables.is_empty() {
            Plans::of(&self.ctx).put((self.code.plan_cache_id, id), planned.clone());
        }
        planned
    }

    pub(super) fn binder(&mut self, variables: Arc<Variables>) -> SqlResult<Binder<'_>> {
        let view = self.db.catalog.view(Some(self.txn));
        self.ctx.set_catalog_snapshot(view.clone());
        let mut binder = Binder::new(self.db, &self.ctx, view, &[])?;
        binder.variables = Some(variables);
        Ok(binder)
    }

    /// Returns the plan of an expression, from the cache if possible. `finish` converts the bound expression to the required form.
    async fn planned(
        &mut self,
        fragment: &SqlFragment,
        finish: &Finish<'_>,
    ) -> SqlResult<Arc<CachedFragment>> {
        if let Some(kept) = self.locked_cached_plan(fragment.id).await? {
            return Ok(kept);
        }
        let text = format!("SELECT {}", fragment.text);
        let planned = self.plan_expression(fragment.id, &text, finish).await;
        planned.map_err(|error| {
            error.without_position().with_context_line(format!("SQL expression \"{}\"", fragment.text.trim()))
        })
    }

    async fn plan_expression(
        &mut self,
        id: u32,
        text: &str,
        finish: &Finish<'_>,
    ) -> SqlResult<Arc<CachedFragment>> {
        let statement = parse(text)?.remove(0);
        let variables = Arc::new(self.frame.variables());
        let first = self.first_catalog(id);
        if let Some(Statement::Query(query)) = statement.tree.as_deref() {
            let mut binder = self.binder(variables.clone())?;
            binder.first_catalog.clone_from(&first);
            let (recorder, view) = (LookupRecorder::start(), binder.catalog_snapshot.clone());
            if let Some(typed) = binder.query_as_expression(query)? {
                let (expr, ty) = finish(&mut binder, typed)?;
                let is_alone = binder.subqueries.is_empty()
                    && binder.table_locks.is_empty()
                    && binder.row_types_to_watch().is_empty();
                if is_alone && !expr.has_subquery() && !calls_non_volatile_routine(&expr) {
                    binder.check_privileges()?;
                    let used = std::mem::take(&mut binder.used_variables);
                    drop(binder);
                    let validity = Arc::new(recorder.finish(view));
                    return Ok(self.cache_plan(id, validity, used, FragmentPlan::Value(expr, ty)));
                }
            }
        }
        let prepared = self.prepare_with_variables(statement, Arc::unwrap_or_clone(variables), first).await?;
        if prepared.columns.len() != 1 {
            let message = format!("query \"{text}\" returned {} columns", prepared.columns.len());
            return Err(SqlError::syntax(message));
        }
        Ok(self.cache_query(id, prepared))
    }

    /// Evaluates an expression and returns its value and type.
    pub(super) async fn value(&mut self, fragment: &SqlFragment) -> SqlResult<(Datum, SqlType)> {
        let planned = self.planned(fragment, &|_, typed| Ok((typed.expr, typed.ty))).await?;
        self.value_of(&planned).await
    }

    async fn value_of(&mut self, planned: &CachedFragment) -> SqlResult<(Datum, SqlType)> {
        match &planned.what {
            FragmentPlan::Value(expr, ty) => Ok((self.evaluate(expr, &[], &planned.used).await?, *ty)),
            FragmentPlan::Query(prepared) => self.one_value(prepared, &planned.used).await,
            FragmentPlan::Declared(_) => {
                Err(SqlError::internal("expected an expression, but found a declaration"))
            }
        }
    }

    /// Runs a single-column query and returns its one value, or NULL if it returns no row.
    pub(super) async fn one_value(
        &mut self,
        prepared: &Arc<PreparedPlan>,
        used: &[VariableUse],
    ) -> SqlResult<(Datum, SqlType)> {
        let ty = prepared.columns[0].ty;
        let params = self.frame.values(used);
        let mut execution = self.execution(prepared, params)?;
        let mut value: Option<Datum> = None;
        while let Some(batch) = execution.next_batch(self.txn).await? {
            if value.is_some() || batch.len() > 1 {
                let message = "query returned more than one row";
                return Err(SqlError::new(sqlstate::CARDINALITY_VIOLATION, message));
            }
            value = batch.into_rows().next().and_then(|row| row.into_iter().next());
        }
        Ok((value.unwrap_or_default(), ty))
    }

    /// Evaluates an expression and converts the result to `ty`.
    pub(super) async fn value_as(&mut self, fragment: &SqlFragment, ty: SqlType) -> SqlResult<Datum> {
        let finish = |binder: &mut Binder<'_>, typed| Ok((binder.coerce_for_variable(typed, ty)?, ty));
        let planned = self.planned(fragment, &finish).await?;
        let (value, from) = self.value_of(&planned).await?;
        self.coerce(value, from, ty).await
    }

    /// Evaluates a condition. NULL counts as false.
    pub(super) async fn condition(&mut self, fragment: &SqlFragment) -> SqlResult<bool> {
        Ok(self.value_as(fragment, SqlType::BOOL).await?.is_true())
    }

    /// Evaluates an expression as text, or `None` for NULL.
    pub(super) async fn text(&mut self, fragment: &SqlFragment) -> SqlResult<Option<String>> {
        let (value, ty) = self.value(fragment).await?;
        Ok((!value.is_null()).then(|| self.shown(&value, ty)))
    }

    pub(super) fn shown(&self, value: &Datum, ty: SqlType) -> String {
        let names = self.ctx.name_resolver();
        to_text(value, ty, &self.ctx.formatting(&names))
    }

    /// Executes `target := value`.
    pub(super) async fn assign(&mut self, target: &ColumnTarget, value: &SqlFragment) -> SqlResult<()> {
        let (place, names, path) = resolve_assignment_target(&self.frame.scopes, target)?;
        let scalar = match &self.frame.slots[place].holds {
            SlotType::Value(ty, _) => Some(*ty),
            _ => None,
        };
        match (scalar, path) {
            (Some(ty), []) => {
                let value = self.value_as(value, ty).await?;
                self.set(place, value).await
            }
            (None, [] | [IndirectionStep::Field(_)]) => {
                let (value, ty) = self.value(value).await?;
                self.put(target, value, ty).await
            }
            _ => {
                let path = path.to_vec();
                let finish = |binder: &mut Binder<'_>, typed: TypedExpr| {
                    let ty = typed.ty;
                    Ok((binder.assign_variable_path(&names, &path, typed)?, ty))
                };
                let planned = self.planned(value, &finish).await?;
                match &planned.what {
                    FragmentPlan::Value(expr, _) => {
                        let whole = self.evaluate(expr, &[], &planned.used).await?;
                        self.set(place, whole).await
                    }
                    _ => {
                        let (value, ty) = self.value_of(&planned).await?;
                        self.put(target, value, ty).await
                    }
                }
            }
        }
    }

    /// Assigns a value of type `from` to a variable, or to one of its fields or elements.
    pub(super) async fn put(&mut self, target: &ColumnTarget, value: Datum, from: SqlType) -> SqlResult<()> {
        let (place, names, path) = resolve_assignment_target(&self.frame.scopes, target)?;
        match path {
            [] => self.assign_slot(place, value, from).await,
            [IndirectionStep::Field(field)] if self.frame.slots[place].fields().is_some() => {
                self.adopt_row_types();
                let slot = &self.frame.slots[place];
                let Some(shape) = slot.fields().cloned() else {
                    return Err(unassigned_record_error(&slot.name));
                };
                let Some(n) = shape.fields.iter().position(|known| known.name == *field) else {
                    let message = format!("record \"{}\" has no field \"{field}\"", slot.name);
                    return Err(SqlError::new(sqlstate::UNDEFINED_COLUMN, message));
                };
                let value = self.coerce(value, from, shape.fields[n].ty).await?;
                if let Some((_, rules)) = self.field_rules(shape.ty)?.iter().find(|(field, _)| *field == n) {
                    self.check_value(rules, &value).await?;
                }
                let slot = &mut self.frame.slots[place];
                slot.check(&Datum::Bool(true))?;
                let mut values = match &slot.value {
                    Datum::Record(record) => record.values.clone(),
                    _ => vec![Datum::Null; shape.fields.len()],
                };
                values[n] = value;
                slot.value = Datum::record(shape, values).checked_size()?;
                Ok(())
            }
            [IndirectionStep::Field(_)] if matches!(self.frame.slots[place].holds, SlotType::Record) => {
                Err(unassigned_record_error(&self.frame.slots[place].name))
            }
            path => {
                let path = path.to_vec();
                let whole = self.with_part(&names, &path, value, from).await?;
                self.set(place, whole).await
            }
        }
    }

    pub(super) async fn assign_slot(&mut self, place: usize, value: Datum, from: SqlType) -> SqlResult<()> {
        self.adopt_row_types();
        let to = match self.frame.slots[place].holds.clone() {
            SlotType::Value(ty, _) => {
                let value = self.coerce(value, from, ty).await?;
                return self.set(place, value).await;
            }
            SlotType::Row(shape) => Some(shape),
            SlotType::Record => None,
        };
        match value {
            Datum::Record(row) => self.put_row(place, &row.shape, row.values.clone(), to.as_ref()).await,
            Datum::Null => self.set(place, Datum::Null).await,
            Datum::Text(_) if let Some(to) = to => {
                let Datum::Record(row) = self.coerce(value, SqlType::TEXT, to.ty).await? else {
                    return Err(SqlError::internal("the input function of a row type returned no row"));
                };
                let rules = self.field_rules(to.ty)?;
                self.check_fields(&rules, &row.values).await?;
                self.put_row(place, &row.shape, row.values.clone(), Some(&to)).await
            }
            _ => {
                let message = "cannot assign non-composite value to a record variable";
                Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message))
            }
        }
    }

    /// Assigns a row to a row or record variable by position. Extra values are ignored, and missing ones become NULL.
    pub(super) async fn put_row(
        &mut self,
        place: usize,
        from: &Arc<RowShape>,
        values: Vec<Datum>,
        to: Option<&Arc<RowShape>>,
    ) -> SqlResult<()> {
        let Some(to) = to else {
            return self.set(place, Datum::record(from.clone(), values).checked_size()?).await;
        };
        let to = &self.row_catalogs.columns_for_assignment(to);
        if let Some(row) = self.row_catalogs.convert_former_columns(from, &values, to)? {
            return self.set(place, row).await;
        }
        let mut given = values.into_iter().zip(&from.fields);
        let mut row = Vec::with_capacity(to.fields.len());
        for field in &to.fields {
            row.push(match given.next() {
                Some((value, own)) => self.coerce(value, own.ty, field.ty).await?,
                None => Datum::Null,
            });
        }
        if from.ty.oid != to.ty.oid {
            let rules = self.field_rules(to.ty)?;
            self.check_fields(&rules, &row).await?;
        }
        self.set(place, Datum::record(to.clone(), row).checked_size()?).await
    }

    /// Assigns a value that already has the variable's type, checking CONSTANT, NOT NULL and domain constraints.
    pub(super) async fn set(&mut self, place: usize, value: Datum) -> SqlResult<()> {
        let slot: &Slot = &self.frame.slots[place];
        slot.check(&value)?;
        if let SlotType::Value(ty, Some(declared)) = slot.holds.clone() {
            // The domain may have been altered since the variable was declared.
            let current = self.type_rules(DeclaredType { ty, oid: declared.oid })?;
            self.check_value(&current.unwrap_or(declared), &value).await?;
        }
        let slot = &mut self.frame.slots[place];
        slot.value = self.row_catalogs.convert_former(&value)?.unwrap_or(value);
        match (&mut slot.holds, &slot.value) {
            (SlotType::Row(shape), Datum::Record(row)) if shape.ty == row.shape.ty => {
                shape.clone_from(&row.shape)
            }
            (SlotType::Record, Datum::Record(row)) => slot.shape = Some(row.shape.clone()),
            _ => {}
        }
        Ok(())
    }

    /// Assigns the columns of a row to `targets`. A single row or record variable receives the whole row.
    pub(super) async fn assign_targets(
        &mut self,
        targets: &[ColumnTarget],
        shape: &Arc<RowShape>,
        row: Option<Vec<Datum>>,
    ) -> SqlResult<()> {
        self.adopt_row_types();
        if let [one] = targets {
            let (place, _, path) = resolve_assignment_target(&self.frame.scopes, one)?;
            let to = match self.frame.slots[place].holds.clone() {
                SlotType::Row(to) => Some(Some(to)),
                SlotType::Record => Some(None),
                SlotType::Value(..) => None,
            };
            if let (Some(to), []) = (to, path) {
                let shape = shape.clone();
                let Some(row) = row else {
                    let to = to.map(|declared| self.row_catalogs.columns_for_assignment(&declared));
                    let nulls = vec![Datum::Null; to.as_ref().unwrap_or(&shape).fields.len()];
                    return self.set(place, Datum::record(to.unwrap_or(shape), nulls)).await;
                };
                // A single composite column is the row itself if the variable's first field cannot hold it. PostgreSQL raises an error.
                if let ([Datum::Record(record)], Some(first)) =
                    (&row[..], to.as_ref().and_then(|to| to.fields.first()))
                    && !first.ty.is_row()
                    && !first.ty.is_string()
                {
                    return self
                        .put_row(place, &record.shape.clone(), record.values.clone(), to.as_ref())
                        .await;
                }
                return self.put_row(place, &shape, row, to.as_ref()).await;
            }
        }
        let mut values = row.unwrap_or_default().into_iter();
        for (n, target) in targets.iter().enumerate() {
            let ty = shape.fields.get(n).map_or(SqlType::TEXT, |field| field.ty);
            self.put(target, values.next().unwrap_or_default(), ty).await?;
        }
        Ok(())
    }

    /// Returns the type of a variable in this call. COLLATE and `%TYPE` fix the collation; any other variable takes that of the call.
    pub(super) fn variable_type(&mut self, id: u32, ty: &DataType) -> SqlResult<SlotType> {
        let holds = self.declared(id, ty)?;
        Ok(if matches!(ty, DataType::Named(_)) { self.with_input_collation(holds) } else { holds })
    }

    /// Returns the type of the variable that holds the operand of CASE. As in PostgreSQL, it has the collation of the call or else
    /// of the operand's domain, and never that of the operand itself.
    pub(super) fn case_operand_type(&mut self, operand: &SqlFragment, ty: SqlType) -> SqlResult<SqlType> {
        if self.input_collation.0.is_some() || ty.collation.is_default() {
            return Ok(self.input_collation.apply_to(ty));
        }
        let query = sextant_parser::parse_query(&format!("SELECT {}", operand.text))
            .map_err(|_| SqlError::internal("the operand of CASE was evaluated, but cannot be parsed"))?;
        let mut binder = self.binder(Arc::new(self.frame.variables()))?;
        let domain = binder.bind_query(&query)?.domains.first().copied().unwrap_or_default();
        let domain = domain.for_column(ty, &binder.catalog_snapshot);
        Ok(ty.with_collation(domain.map_or(Collation::NONE, |domain| domain.value_type().collation)))
    }

    /// Resolves the declared type of a variable.
    pub(super) fn declared(&mut self, id: u32, ty: &DataType) -> SqlResult<SlotType> {
        if let Some(kept) = self.cached_plan(id)
            && let FragmentPlan::Declared(holds) = &kept.what
        {
            return Ok(holds.clone());
        }
        // The binder does not know the types of other variables, so resolve `%TYPE` here.
        if let DataType::Collated(of, collation) = ty
            && let DataType::Of(names) = &**of
            && self.frame.variables().find(names).is_some()
            && let SlotType::Value(ty, rules) = self.declared(id, of)?
        {
            let binder = self.binder(Arc::new(self.frame.variables()))?;
            return Ok(SlotType::Value(binder.apply_variable_collation(ty, collation)?, rules));
        }
        let variables = self.frame.variables();
        if let DataType::Of(names) = ty
            && let Some((place, rest)) = variables.find(names)
        {
            let slot = &self.frame.slots[place];
            return match (rest, slot.fields()) {
                ([], _) => Ok(slot.holds.clone()),
                ([field], Some(shape)) => {
                    let found = shape.fields.iter().find(|known| known.name == *field);
                    found
                        .map(|field| SlotType::Value(field.ty, None))
                        .ok_or_else(|| unassigned_record_error(&slot.name))
                }
                _ => Err(unassigned_record_error(&slot.name)),
            };
        }
        let first = self.first_catalog(id);
        let mut binder = self.binder(Arc::new(variables))?;
        binder.first_catalog = first;
        let (recorder, view) = (LookupRecorder::start(), binder.catalog_snapshot.clone());
        let (ty, rules) = binder.variable_type(ty)?;
        drop(binder);
        let holds = match (self.slot_type_for(ty), rules) {
            (SlotType::Value(ty, _), rules) => SlotType::Value(ty, rules),
            (other, _) => other,
        };
        self.cache_plan(
            id,
            Arc::new(recorder.finish(view)),
            Vec::new(),
            FragmentPlan::Declared(holds.clone()),
        );
        Ok(holds)
    }

    /// Appends rows to the result of a set-returning function.
    pub(super) async fn append_result_rows(&mut self, rows: RowBatch) -> SqlResult<()> {
        let Some(returned) = &mut self.rows else { return Ok(()) };
        let snapshot = self.txn.snapshot();
        returned.push_batch(rows, &plain_cx(self.db, &self.ctx, self.txn, &snapshot)).await
    }
}
