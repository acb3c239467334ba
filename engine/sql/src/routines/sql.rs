//! SQL-language functions. The statements run in order, and the rows of the last one are the result.

use std::sync::Arc;

use sextant_catalog::{NameResolver, RoutineInfo};
use sextant_plpgsql::checked_row;
use sextant_session::routine_body::BodyKind;
use sextant_session::{Column, ParsedStatement, StatementKind};
use sextant_values::{Datum, SqlError, SqlResult, SqlType, TypeCatalog, oids, sqlstate};

use super::plans::Work;
use super::runner::Runner;
use super::utility::disallowed_statement_error;
use crate::prepare::prepare;

impl<'a> Runner<'a> {
    /// Returns the running routine and its statements, if it is written in SQL.
    pub(super) fn sql_function(&self) -> Option<(&'a RoutineInfo, &'a [ParsedStatement])> {
        let instance = self.instance;
        let BodyKind::Sql(statements) = &instance.body.kind else { return None };
        Some((instance.routine.as_deref()?, statements))
    }

    pub(super) async fn sql_function_statement(&mut self, number: usize) -> SqlResult<()> {
        let Some((routine, statements)) = self.sql_function() else { return Ok(()) };
        if self.has_open_query() {
            // The earlier statements ran when the call began.
            let is_last = number + 1 == statements.len();
            return if is_last { Box::pin(self.continue_last_query()).await } else { Ok(()) };
        }
        let (statement, code) = (&statements[number], self.code);
        if disallowed_statement_error(&statement.kind, "").is_some() {
            return Err(not_allowed(statement, "an SQL function"));
        }
        if !statement.kind.needs_executor() {
            return Box::pin(self.sql_function_utility(statement)).await;
        }
        let plan = self.plan().await?;
        let Work::Query(query) = &plan.work else {
            return Err(SqlError::internal("a statement has no plan"));
        };
        let values = self.values(&query.prepared.used);
        if number + 1 < statements.len() || code.types.result.oid == oids::VOID {
            return self.run_query(&query.prepared, values, None).await.map(drop);
        }
        if routine.gives_rows {
            let only_reads =
                matches!(statement.kind, StatementKind::Query) && !query.prepared.has_modifying_cte();
            if only_reads && self.open_query.is_some() {
                return Box::pin(self.open_last_query(query, values)).await;
            }
            return Box::pin(self.return_rows(query, values)).await.map(drop);
        }
        let conversion = self.conversion(query)?;
        let Some(mut row) = self.run_query(&query.prepared, values, Some(1)).await?.first else {
            return Ok(());
        };
        let value = match (&code.types.columns, &row[..]) {
            (Some(_), [Datum::Null]) if query.shape.fields[0].ty.oid == code.types.result.oid => Datum::Null,
            (Some(shape), _) => {
                checked_row(shape.clone(), self.result_row(row, &query.shape, conversion).await?)?
            }
            (None, _) if code.types.result.oid != oids::RECORD => {
                self.result_row(row, &query.shape, conversion).await?.pop().unwrap_or_default()
            }
            (None, [Datum::Record(_)]) => row.pop().unwrap_or_default(),
            (None, _) => checked_row(query.shape.clone(), row)?,
        };
        self.frame().slots[code.result] = value;
        Ok(())
    }

    async fn sql_function_utility(&mut self, statement: &ParsedStatement) -> SqlResult<()> {
        if self.caller_snapshot.is_some() {
            return Err(not_allowed(statement, "a non-volatile function"));
        }
        if let StatementKind::Declare { name, options, query } = &statement.kind {
            let query = ParsedStatement {
                variables: Some(Arc::new(self.variables())),
                ..ParsedStatement::clone(query)
            };
            let plan = prepare(self.db, &self.ctx, Some(self.txn), &query, &[]).await?;
            let values = self.values(&plan.used);
            return self.declare_cursor((name, *options), statement.text.clone(), (plan, values)).await;
        }
        match self.plan_session_query(statement).await? {
            Some((plan, values)) => self.run_query(&plan, values, None).await.map(drop),
            None => self.run_utility(statement).await,
        }
    }
}

fn not_allowed(statement: &ParsedStatement, place: &str) -> SqlError {
    SqlError::new(
        sqlstate::FEATURE_NOT_SUPPORTED,
        format!("{} is not allowed in {place}", statement.first_keyword()),
    )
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
