//! Collects the rows that a routine returns, and converts those of queries to its result type.

use std::sync::Arc;

use sextant_catalog::{DeclaredType, FIRST_USER_OID, RowBatch};
use sextant_executor::{ReturnedRows, ReturnedRowsBuilder};
use sextant_expr::DomainConstraints;
use sextant_plpgsql::code::Query;
use sextant_plpgsql::{CallTypes, checked_row};
use sextant_query::bind::needs_no_conversion;
use sextant_session::{Column, StatementKind};
use sextant_values::{Datum, RowShape, SqlError, SqlResult, SqlType, TypeCatalog, sqlstate};

use super::plain_cx;
use super::plans::PlannedQuery;
use super::queries::within_statement;
use super::runner::Runner;
use super::sql::check_result;
use crate::prepare::RowUse;

/// Domain constraints, each with the position of the result column that must satisfy them.
type ColumnRules = Vec<(usize, Arc<DomainConstraints>)>;

/// What the rows of a query need to become a routine's result.
pub(super) struct ResultConversion {
    rules: ColumnRules,
    /// Whether the columns already have the result's types.
    has_result_types: bool,
}

fn new_result(width: usize, used_columns: Option<&Arc<[usize]>>) -> Box<ReturnedRowsBuilder> {
    Box::new(match used_columns {
        Some(columns) => ReturnedRowsBuilder::for_columns(columns.clone()),
        None => ReturnedRowsBuilder::new(width),
    })
}

impl Runner<'_> {
    pub(super) fn result_width(&self) -> usize {
        self.code.types.columns.as_ref().map_or(1, |shape| shape.fields.len())
    }

    async fn append_result_rows(&mut self, rows: RowBatch) -> SqlResult<()> {
        if rows.is_empty() {
            return Ok(());
        }
        let width = self.result_width();
        let returned = self.rows.get_or_insert_with(|| new_result(width, self.used_columns));
        let snapshot = self.txn.snapshot();
        returned.push_batch(rows, &plain_cx(self.db, &self.ctx, self.txn, &snapshot)).await
    }

    pub(super) async fn append_result_row(&mut self, row: Vec<Datum>) -> SqlResult<()> {
        self.append_result_rows(RowBatch::from_row(row)).await
    }

    /// Takes over the rows of RETURN NEXT.
    pub(super) async fn flush_output(&mut self) -> SqlResult<()> {
        let rows = self.frame().take_output();
        self.append_result_rows(rows).await
    }

    /// Returns all rows of the call. The single result of a routine without SETOF becomes one row.
    pub(super) async fn finish_rows(&mut self) -> SqlResult<ReturnedRows> {
        if !self.instance.routine.as_ref().is_some_and(|routine| routine.gives_rows) {
            self.call.machine.frame.return_next(self.code)?;
        }
        if self.rows.is_some() {
            Box::pin(self.flush_output()).await?;
        }
        if let Some(rows) = self.rows.take() {
            return Box::pin(rows.finish()).await;
        }
        Ok(ReturnedRows::from_batches(vec![self.frame().take_output()]))
    }

    pub(super) async fn return_query(&mut self, query: &Query) -> SqlResult<()> {
        self.flush_output().await?;
        let (query, values) = self.rows_query(query, false).await?;
        let count = self.return_rows(&query, values).await;
        let count = count.map_err(|error| within_statement(error, query.prepared.text()))?;
        self.frame().row_count = count;
        self.set_found(count > 0);
        Ok(())
    }

    /// Adds the rows of a query to the result, and returns their number.
    pub(super) async fn return_rows(
        &mut self,
        query: &PlannedQuery,
        mut values: Vec<Datum>,
    ) -> SqlResult<u64> {
        let (conversion, prepared) = (self.conversion(query)?, &query.prepared);
        let is_direct = conversion.has_result_types
            && !self.may_survive_error()
            && conversion.rules.is_empty()
            && matches!(prepared.kind, StatementKind::Query)
            && prepared.can_run_nested(self.db, &self.ctx, self.txn);
        if !is_direct {
            return Box::pin(self.return_rows_of_execution(query, values)).await;
        }
        self.check_statement(prepared, &mut values)?;
        let width = self.result_width();
        let rows = self.rows.get_or_insert_with(|| new_result(width, self.used_columns));
        let rows = RowUse::All(rows);
        let context = (self.db, &self.ctx, &mut *self.txn);
        Ok(prepared.run_nested(context, self.caller_snapshot.as_ref(), &values, rows).await?.count)
    }

    /// Whether a handler may catch an error of a query, whose earlier rows then stay in the result.
    fn may_survive_error(&self) -> bool {
        self.call.machine.frame.block_count() > 0
    }

    async fn return_rows_of_execution(&mut self, query: &PlannedQuery, values: Vec<Datum>) -> SqlResult<u64> {
        let (mut execution, mut count) = (self.execution(&query.prepared, values)?, 0);
        if self.may_survive_error() {
            execution.expect_rows(1);
        }
        while !execution.is_exhausted()
            && let Some(batch) = execution.next_batch(self.txn).await?
        {
            count += batch.len() as u64;
            self.return_batch(query, batch).await?;
        }
        execution.forward_notices();
        Ok(count)
    }

    /// Converts rows of a query, and adds them to the result.
    pub(super) async fn return_batch(&mut self, query: &PlannedQuery, mut batch: RowBatch) -> SqlResult<()> {
        let conversion = self.conversion(query)?;
        if !conversion.has_result_types || !conversion.rules.is_empty() {
            for row in std::mem::replace(&mut batch, RowBatch::new(self.result_width())).into_rows() {
                match self.result_row(row, &query.shape, conversion).await {
                    Ok(row) => batch.push(row),
                    Err(error) => return self.append_result_rows(batch).await.and(Err(error)),
                }
            }
        }
        self.append_result_rows(batch).await
    }

    /// Checks, once for each plan, that a query fits the result type.
    pub(super) fn conversion<'q>(&self, query: &'q PlannedQuery) -> SqlResult<&'q ResultConversion> {
        if let Some(known) = query.conversion.get() {
            return Ok(known);
        }
        let (columns, types) = (&query.prepared.columns, &self.code.types);
        let wanted: Vec<SqlType> = match &types.columns {
            Some(shape) => shape.fields.iter().map(|field| field.ty).collect(),
            None => vec![types.result],
        };
        match self.sql_function() {
            // The tables may have changed since the function was created.
            Some((routine, _)) => check_result(routine, Some(&columns[..]), &self.ctx.name_resolver())?,
            None => {
                let message = "structure of query does not match function result type";
                self.binder()?.require_column_types(&query.shape, &wanted, message)?;
            }
        }
        let has_result_types = columns.len() == wanted.len()
            && columns.iter().zip(wanted).all(|(column, ty)| needs_no_conversion(column.ty, ty));
        let rules = self.rules_to_check(columns)?;
        Ok(query.conversion.get_or_init(|| ResultConversion { rules, has_result_types }))
    }

    /// Returns the constraints of a type, including those of its fields.
    fn type_rules(&self, of: DeclaredType) -> SqlResult<Option<Arc<DomainConstraints>>> {
        if of.oid < FIRST_USER_OID {
            return Ok(None);
        }
        let declared = self.catalog().type_info(of.defining_oid()).cloned();
        self.binder()?.input_domain_constraints(of.ty, declared.as_deref())
    }

    fn result_rules(&self) -> SqlResult<ColumnRules> {
        let ty = self.code.types.result;
        let Some(routine) = self.instance.routine.as_ref().filter(|_| !ty.is_composite()) else {
            let rules = self.type_rules(DeclaredType { ty, oid: ty.oid })?;
            return Ok(rules.map(|rules| rules.field_constraints.clone()).unwrap_or_default());
        };
        let declared = match routine.result_columns() {
            Some(_) => routine.outputs().map(|output| output.of).collect(),
            None => vec![routine.result],
        };
        let mut all = Vec::new();
        for (n, of) in declared.into_iter().enumerate() {
            let types = &self.code.types;
            let rules = match CallTypes::family_of(of.ty).and_then(|family| types.domains[family]) {
                Some((oid, _)) => {
                    let field = types.columns.as_ref().and_then(|shape| shape.fields.get(n));
                    let domain = self.catalog().type_info(oid).cloned();
                    self.binder()?
                        .input_domain_constraints(field.map_or(ty, |field| field.ty), domain.as_deref())?
                }
                None => self.type_rules(of)?,
            };
            all.extend(rules.map(|rules| (n, rules)));
        }
        Ok(all)
    }

    /// Returns the constraints to check on a query's rows. A value that is read from a column of the same
    /// domain is not checked again, because it may be NULL after an outer join. Nor is a whole row of the
    /// result type.
    fn rules_to_check(&self, columns: &[Column]) -> SqlResult<ColumnRules> {
        if matches!(columns, [only] if only.ty.is_composite() && only.ty.oid == self.code.types.result.oid) {
            return Ok(Vec::new());
        }
        let (mut all, view) = (self.result_rules()?, self.catalog());
        let source_type = |column: &Column| {
            let source =
                view.relation(column.table_oid)?.columns().get(usize::try_from(column.attnum - 1).ok()?)?;
            source.declared.as_ref().map(|declared| declared.oid)
        };
        all.retain(|(n, rules)| columns.get(*n).and_then(source_type) != Some(rules.oid));
        Ok(all)
    }

    /// Converts a query's row to the result columns, and checks their domains.
    pub(super) async fn result_row(
        &mut self,
        mut row: Vec<Datum>,
        from: &Arc<RowShape>,
        conversion: &ResultConversion,
    ) -> SqlResult<Vec<Datum>> {
        if !conversion.has_result_types {
            row = Box::pin(self.coerce_result_row(row, from)).await?;
        }
        for (n, rules) in &conversion.rules {
            if let Some(value) = row.get(*n) {
                let snapshot = self.snapshot();
                Box::pin(async {
                    plain_cx(self.db, &self.ctx, self.txn, &snapshot).check_domain(rules, value).await
                })
                .await?;
            }
        }
        Ok(row)
    }

    /// Converts one row to the function's result type.
    async fn coerce_result_row(&mut self, row: Vec<Datum>, from: &Arc<RowShape>) -> SqlResult<Vec<Datum>> {
        let Some(to) = self.code.types.columns.clone() else {
            let is_one_row = matches!(&from.fields[..], [only] if only.ty.is_row());
            if self.code.types.result.oid == SqlType::RECORD.oid && !is_one_row {
                return Ok(vec![checked_row(from.clone(), row)?]);
            }
            let ty = from.fields.first().map_or(self.code.types.result, |field| field.ty);
            let value = row.into_iter().next().unwrap_or_default();
            return Ok(vec![self.coerce(value, ty, self.code.types.result).await?]);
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
}
