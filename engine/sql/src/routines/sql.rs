//! SQL-language functions. The statements run in order, and the rows of the last one are the result.

use std::sync::Arc;

use sextant_catalog::{NameResolver, RoutineInfo, RowBatch};
use sextant_expr::Callee;
use sextant_session::{Column, ParsedStatement, StatementKind, Variables};
use sextant_values::{Datum, RowShape, SqlError, SqlResult, SqlType, TypeCatalog, oids, sqlstate};

use super::domains::FieldRules;
use super::frame::Slot;
use super::plans::FragmentPlan;
use super::queries::{disallowed_statement_error, shape_of};
use super::runner::Runner;

impl Runner<'_> {
    pub(super) async fn run_statements(
        &mut self,
        statements: &[ParsedStatement],
        callee: &Callee,
        args: Vec<Datum>,
    ) -> SqlResult<()> {
        self.frame.open(Some(&callee.routine.name));
        for ((value, ty), input) in args.into_iter().zip(&callee.arg_types).zip(callee.routine.inputs()) {
            let (holds, name) = (self.slot_type_for(*ty), input.name.clone().unwrap_or_default());
            let place = self.frame.declare(Slot::new(&name, holds, value));
            self.frame.arguments.push(place);
        }
        let names = self.ctx.name_resolver();
        let variables = Arc::new(Variables::from_arguments(&callee.routine, &callee.arg_types, &names));
        for (n, statement) in statements.iter().enumerate() {
            let is_last = n + 1 == statements.len();
            let run =
                self.run_statement(n as u32, statement, &variables, is_last.then_some(&callee.routine)).await;
            run.map_err(|error| {
                error.without_position().with_context_line(format!(
                    "SQL function \"{}\" statement {}",
                    callee.routine.name,
                    n + 1
                ))
            })?;
        }
        Ok(())
    }

    /// Runs one statement of the function body. `last_of` is the function if this is the last statement,
    /// which supplies the result.
    async fn run_statement(
        &mut self,
        n: u32,
        statement: &ParsedStatement,
        variables: &Arc<Variables>,
        last_of: Option<&Arc<RoutineInfo>>,
    ) -> SqlResult<()> {
        self.follow_settings()?;
        let refused = |place: &str| {
            let word = statement.first_keyword();
            Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, format!("{word} is not allowed in {place}")))
        };
        match &statement.kind {
            kind if disallowed_statement_error(kind).is_some() => return refused("an SQL function"),
            kind if kind.needs_executor() => {}
            _ if self.caller_snapshot.is_some() => return refused("a non-volatile function"),
            StatementKind::Declare { name, options, query } => {
                let (query, variables) = (ParsedStatement::clone(query), Variables::clone(variables));
                let plan = self.prepare_with_variables(query, variables, None).await?;
                let values = self.frame.values(&plan.used);
                return Box::pin(self.declare_cursor(
                    (name, *options),
                    statement.text.clone(),
                    (plan, values),
                ))
                .await;
            }
            _ => {
                return match self.plan_session_query(statement).await? {
                    Some((plan, values)) => self.run_with(&plan, values, None, true).await,
                    None => self.run_utility(statement).await,
                };
            }
        }
        let planned = match self.locked_cached_plan(n).await? {
            Some(kept) => kept,
            None => {
                let prepared =
                    self.prepare_with_variables(statement.clone(), Variables::clone(variables), None).await?;
                // Check the result type again, because the tables may have changed since the function was
                // created.
                if let Some(routine) = last_of {
                    check_result(routine, Some(&prepared.columns[..]), &self.ctx.name_resolver())?;
                }
                self.cache_query(n, prepared)
            }
        };
        let FragmentPlan::Query(prepared) = &planned.what else {
            return Err(SqlError::internal("expected a statement, but found an expression"));
        };
        let params = self.frame.values(&planned.used);
        let mut execution = self.execution(prepared, params)?;
        let gives = last_of.is_some() && self.result_spec.ty.oid != oids::VOID;
        let from = shape_of(&prepared.columns);
        let rules = if gives { self.query_result_rules(&prepared.columns)? } else { Vec::new() };
        while let Some(batch) = execution.next_batch(self.txn).await? {
            if !gives {
                continue;
            }
            if self.result_spec.gives_rows {
                let rows = self.result_rows(batch, &from, &rules).await?;
                self.append_result_rows(rows).await?;
                continue;
            }
            let first = batch.into_rows().next().unwrap_or_default();
            let value = self.one_result(first, &from).await?;
            match &value {
                Datum::Record(record) if self.result_spec.columns.is_some() => {
                    self.check_fields(&rules, &record.values).await?
                }
                value => self.check_fields(&rules, std::slice::from_ref(value)).await?,
            }
            self.value = value;
            // The first row is the result, so the rest of a query is not evaluated.
            if matches!(prepared.kind, StatementKind::Query) {
                break;
            }
        }
        execution.forward_notices();
        Ok(())
    }

    /// Converts the rows of a query to the function's result type, and checks them against `rules`.
    pub(super) async fn result_rows(
        &mut self,
        batch: RowBatch,
        from: &Arc<RowShape>,
        rules: &FieldRules,
    ) -> SqlResult<RowBatch> {
        let mut rows = RowBatch::new(self.result_spec.width());
        for row in batch.into_rows() {
            let row = self.coerce_result_row(row, from).await?;
            self.check_fields(rules, &row).await?;
            rows.push(row);
        }
        Ok(rows)
    }

    /// Converts one row to the function's result type.
    async fn coerce_result_row(&mut self, row: Vec<Datum>, from: &Arc<RowShape>) -> SqlResult<Vec<Datum>> {
        let Some(to) = self.result_spec.columns.clone() else {
            let ty = from.fields.first().map_or(self.result_spec.ty, |field| field.ty);
            let value = row.into_iter().next().unwrap_or_default();
            return Ok(vec![self.coerce(value, ty, self.result_spec.ty).await?]);
        };
        // A single composite column is expanded into its fields.
        if let ([value], [field]) = (&row[..], &from.fields[..])
            && field.ty.is_row()
            && (to.fields.len() != 1 || !to.fields[0].ty.is_row())
        {
            return match value {
                Datum::Record(record) => {
                    Box::pin(self.coerce_result_row(record.values.clone(), &record.shape)).await
                }
                _ => Ok(vec![Datum::Null; to.fields.len()]),
            };
        }
        // A table may have gained or lost columns since the function was created.
        if row.len() != to.fields.len() {
            let result =
                self.ctx.name_resolver().object_name(SqlType::REGTYPE, to.ty.oid).unwrap_or_default();
            let amount = if row.len() < to.fields.len() { "few" } else { "many" };
            let message = format!("return type mismatch in function declared to return {result}");
            return Err(SqlError::new(sqlstate::INVALID_FUNCTION_DEFINITION, message)
                .detail(format!("Final statement returns too {amount} columns.")));
        }
        let mut result = Vec::with_capacity(row.len());
        for (value, (own, to)) in row.into_iter().zip(from.fields.iter().zip(&to.fields)) {
            result.push(self.coerce(value, own.ty, to.ty).await?);
        }
        Ok(result)
    }

    async fn one_result(&mut self, row: Vec<Datum>, from: &Arc<RowShape>) -> SqlResult<Datum> {
        if let (Some(shape), true) = (self.result_spec.columns.clone(), self.result_spec.ty.is_row()) {
            return Datum::record(shape, self.coerce_result_row(row, from).await?).checked_size();
        }
        if self.result_spec.ty.oid == oids::RECORD {
            return Ok(match &row[..] {
                [one @ Datum::Record(_)] => one.clone(),
                _ => Datum::record(from.clone(), row).checked_size()?,
            });
        }
        Ok(self.coerce_result_row(row, from).await?.into_iter().next().unwrap_or_default())
    }
}

/// Checks that the last statement of an SQL function matches the declared result type.
pub(crate) fn check_result(
    routine: &RoutineInfo,
    last: Option<&[Column]>,
    names: &NameResolver<'_>,
) -> SqlResult<()> {
    if routine.result.oid == oids::VOID || routine.is_procedure && routine.outputs().next().is_none() {
        return Ok(());
    }
    let shown =
        |ty: SqlType| names.object_name(SqlType::REGTYPE, ty.oid).unwrap_or_else(|| ty.name().to_owned());
    let mismatch = |detail: String| {
        let result = names.object_name(SqlType::REGTYPE, routine.result.oid);
        let result = result.unwrap_or_else(|| routine.result.ty.name().to_owned());
        let message = format!("return type mismatch in function declared to return {result}");
        SqlError::new(sqlstate::INVALID_FUNCTION_DEFINITION, message).detail(detail)
    };
    let Some(columns) = last.filter(|columns| !columns.is_empty()) else {
        let detail = "Function's final statement must be SELECT or INSERT/UPDATE/DELETE RETURNING.";
        return Err(mismatch(detail.to_owned()));
    };
    let polymorphic = |ty: SqlType| ty.category() == sextant_values::TypeCategory::Pseudo;
    let of_type =
        || if routine.result.ty.is_composite() { names.row_shape(routine.result.ty.oid) } else { None };
    let wanted: Vec<SqlType> = match routine.result_columns().or_else(of_type) {
        Some(shape) => shape.fields.iter().map(|field| field.ty).collect(),
        None if polymorphic(routine.result.ty) => return Ok(()),
        None => vec![routine.result.ty],
    };
    if let [one] = columns
        && one.ty.is_row()
    {
        return Ok(());
    }
    if columns.len() != wanted.len() {
        return Err(mismatch(match routine.result.ty.is_row() {
            true if columns.len() > wanted.len() => "Final statement returns too many columns.".to_owned(),
            true => "Final statement returns too few columns.".to_owned(),
            false => "Final statement must return exactly one column.".to_owned(),
        }));
    }
    for (n, (column, ty)) in columns.iter().zip(&wanted).enumerate() {
        let fits = sextant_values::cast::context(column.ty, *ty)
            .is_some_and(|needed| needed <= sextant_values::cast::Context::Assignment)
            || names.catalog_snapshot().is_some_and(|view| view.has_assignment_cast(column.ty, *ty));
        if !fits && !polymorphic(*ty) && !polymorphic(column.ty) {
            return Err(mismatch(match routine.result.ty.is_row() {
                true => format!(
                    "Final statement returns {} instead of {} at column {}.",
                    shown(column.ty),
                    shown(*ty),
                    n + 1
                ),
                false => format!("Actual return type is {}.", shown(column.ty)),
            }));
        }
    }
    Ok(())
}
