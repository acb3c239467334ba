//! Execution of individual PL/pgSQL statements.

use std::sync::Arc;

use sextant_parser::plpgsql::{SqlFragment, Statement, StatementKind as K};
use sextant_tables::yielding;
use sextant_values::{Datum, Record, RowShape, SqlError, SqlResult, SqlType, oids, sqlstate};
use sextant_volume_interface::BoxFuture;

use super::queries::{shape_of, within_statement};
use super::runner::Runner;

/// Where control goes after a statement.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Flow {
    /// Continue with the next statement.
    Next,
    /// Leave the innermost loop, or the loop or block with this label.
    Exit(Option<String>),
    /// Start the next iteration of the innermost loop, or of the loop with this label.
    Continue(Option<String>),
    Return,
}

impl Runner<'_> {
    pub(super) async fn statement(&mut self, statement: &Statement) -> SqlResult<Flow> {
        yielding::yield_if_due_amortized().await;
        self.follow_settings()?;
        self.has_just_begun &= matches!(statement.kind, K::Sql { .. });
        match &statement.kind {
            K::Assign { target, value } => self.assign(target, value).await?,
            K::Sql { text, into } => Box::pin(self.sql(text, into.as_ref())).await?,
            K::Null => {}
            K::If { branches, otherwise } => {
                for (condition, body) in branches {
                    if self.condition(condition).await? {
                        return self.inner(body).await;
                    }
                }
                return self.inner(otherwise).await;
            }
            K::Block(block) => return self.block(block).await,
            K::Exit { label, condition } | K::Continue { label, condition } => {
                let leaves = match condition {
                    Some(condition) => self.condition(condition).await?,
                    None => true,
                };
                return Ok(match (&statement.kind, leaves) {
                    (_, false) => Flow::Next,
                    (K::Exit { .. }, true) => Flow::Exit(label.clone()),
                    _ => Flow::Continue(label.clone()),
                });
            }
            K::Loop { .. }
            | K::While { .. }
            | K::ForRange { .. }
            | K::ForQuery { .. }
            | K::ForDynamic { .. }
            | K::ForCursor { .. }
            | K::ForEach { .. } => return Box::pin(self.looping(&statement.kind)).await,
            K::Return(value) => {
                self.returned(value.as_ref()).await?;
                return Ok(Flow::Return);
            }
            _ => return Box::pin(self.uncommon_statement(statement)).await,
        }
        Ok(Flow::Next)
    }

    /// Runs a nested list of statements.
    pub(super) fn inner<'s>(&'s mut self, body: &'s [Statement]) -> BoxFuture<'s, SqlResult<Flow>> {
        Box::pin(self.statements(body))
    }

    async fn uncommon_statement(&mut self, statement: &Statement) -> SqlResult<Flow> {
        let kind = &statement.kind;
        match kind {
            K::Case { operand, whens, otherwise } => {
                return self.case(operand.as_ref(), whens, otherwise).await;
            }
            K::ReturnNext(value) => self.return_next(value.as_ref()).await?,
            K::ReturnQuery(query) => self.return_query(query).await?,
            K::ReturnDynamic { query, using } => {
                let text = self.dynamic_text(query).await?;
                let (values, types) = self.arguments(using).await?;
                let run = self.return_text(&text, values, &types).await;
                run.map_err(|error| within_statement(error, &text))?;
            }
            K::Raise(raise) => self.raise(raise, statement.line).await?,
            K::Assert { condition, message } => {
                let is_off =
                    |value: String| ["off", "false", "no", "0"].contains(&value.to_lowercase().as_str());
                if !self.ctx.setting("plpgsql.check_asserts").is_some_and(is_off)
                    && !self.condition(condition).await?
                {
                    let message = match message {
                        Some(message) => self.text(message).await?,
                        None => None,
                    };
                    let message = message.unwrap_or_else(|| "assertion failed".to_owned());
                    return Err(SqlError::new(sqlstate::ASSERT_FAILURE, message));
                }
            }
            K::Perform(query) => self.perform(query).await?,
            K::Execute { query, into, using } => self.dynamic(query, into.as_ref(), using).await?,
            K::Diagnostics { items, .. } => self.diagnostics(items).await?,
            K::Open { cursor, scroll, query } => self.open_cursor(cursor, *scroll, query).await?,
            K::Fetch { cursor, direction, is_move, targets } => {
                self.fetch(cursor, direction, *is_move, targets).await?;
            }
            K::Close(cursor) => self.close_cursor(cursor)?,
            K::Commit { chain } => self.end_transaction(true, *chain).await?,
            K::Rollback { chain } => self.end_transaction(false, *chain).await?,
            _ => return Err(SqlError::internal("unexpected kind of PL/pgSQL statement")),
        }
        Ok(Flow::Next)
    }

    async fn case(
        &mut self,
        operand: Option<&SqlFragment>,
        whens: &[(SqlFragment, Vec<Statement>)],
        otherwise: &Option<Vec<Statement>>,
    ) -> SqlResult<Flow> {
        let before = self.frame.open(None);
        if let Some(operand) = operand {
            let (value, ty) = self.value(operand).await?;
            let ty = if ty.oid == oids::UNKNOWN { SqlType::TEXT } else { ty };
            let ty = self.case_operand_type(operand, ty)?;
            let holds = self.slot_type_for(ty);
            self.frame.declare(super::frame::Slot::new(OPERAND, holds, value));
        }
        let mut chosen = None;
        for (condition, body) in whens {
            let holds = match operand {
                None => self.condition(condition).await?,
                Some(_) => {
                    let text = format!("\"{OPERAND}\" IN {}", condition.text);
                    self.condition(&SqlFragment { text, id: condition.id }).await?
                }
            };
            if holds {
                chosen = Some(body);
                break;
            }
        }
        self.frame.close(before);
        match (chosen, otherwise) {
            (Some(body), _) => self.inner(body).await,
            (None, Some(body)) => self.inner(body).await,
            (None, None) => Err(SqlError::new(sqlstate::CASE_NOT_FOUND, "case not found")
                .hint("CASE statement is missing ELSE part.")),
        }
    }

    async fn returned(&mut self, value: Option<&SqlFragment>) -> SqlResult<()> {
        let Some(value) = value else { return Ok(()) };
        if self.result_spec.gives_rows {
            let message = "RETURN cannot have a parameter in function returning set";
            return Err(
                SqlError::new(sqlstate::DATATYPE_MISMATCH, message).hint("Use RETURN NEXT or RETURN QUERY.")
            );
        }
        if !self.result_spec.outputs.is_empty() {
            let message = "RETURN cannot have a parameter in function with OUT parameters";
            return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message));
        }
        let ty = self.result_spec.ty;
        if ty.oid == oids::VOID {
            if self.name == "inline_code_block" {
                let message = "RETURN cannot have a parameter in function returning void";
                return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message));
            }
            self.value(value).await?;
            return Ok(());
        }
        self.value = match (&self.result_spec.columns, ty.is_row() || self.result_spec.is_trigger) {
            (_, false) => {
                let value = self.value_as(value, ty).await?;
                self.check_result_row(std::slice::from_ref(&value)).await?;
                value
            }
            (columns, true) => {
                let columns = columns.clone();
                let (value, _) = self.value(value).await?;
                match (value, columns) {
                    (Datum::Record(record), Some(shape)) if !Arc::ptr_eq(&record.shape, &shape) => {
                        let row = self.result_row(&record, &shape).await?;
                        Datum::record(shape, row)
                    }
                    (value @ (Datum::Record(_) | Datum::Null), _) => value,
                    _ => {
                        let message =
                            "cannot return non-composite value from function returning composite type";
                        return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message));
                    }
                }
            }
        };
        Ok(())
    }

    /// Converts a returned row to the result type.
    async fn result_row(&mut self, record: &Record, to: &RowShape) -> SqlResult<Vec<Datum>> {
        let row = self.as_row(&record.shape, &record.values, to)?;
        if !(to.ty.is_composite() && record.shape.ty.oid == to.ty.oid) {
            self.check_result_row(&row).await?;
        }
        Ok(row)
    }

    fn must_give_rows(&self, what: &str) -> SqlResult<()> {
        if self.result_spec.gives_rows {
            return Ok(());
        }
        let message = format!("cannot use {what} in a non-SETOF function");
        Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message))
    }

    async fn return_next(&mut self, value: Option<&SqlFragment>) -> SqlResult<()> {
        self.must_give_rows("RETURN NEXT")?;
        let Some(value) = value else {
            let row = self.output_row();
            return self.append_result_row(row).await;
        };
        let columns = self.result_spec.columns.clone();
        let row = match columns {
            None => {
                let row = vec![self.value_as(value, self.result_spec.ty).await?];
                self.check_result_row(&row).await?;
                row
            }
            Some(shape) => match self.value(value).await?.0 {
                Datum::Record(record) => self.result_row(&record, &shape).await?,
                Datum::Null => vec![Datum::Null; shape.fields.len()],
                _ => {
                    let message = "cannot return non-composite value from function returning composite type";
                    return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message));
                }
            },
        };
        self.append_result_row(row).await
    }

    async fn return_query(&mut self, query: &SqlFragment) -> SqlResult<()> {
        let run = self.run_query(query).await;
        run.map_err(|error| within_statement(error, &query.text))
    }

    async fn run_query(&mut self, query: &SqlFragment) -> SqlResult<()> {
        self.must_give_rows("RETURN QUERY")?;
        let planned = self.query_planned(query).await?;
        let (prepared, params) = planned.ok_or_else(|| SqlError::syntax("RETURN QUERY without a query"))?;
        self.append_query_rows(&prepared, params).await
    }

    async fn return_text(&mut self, text: &str, values: Vec<Datum>, types: &[u32]) -> SqlResult<()> {
        self.must_give_rows("RETURN QUERY")?;
        let (prepared, values) = self.prepared_text(text, (&values, types)).await?;
        self.append_query_rows(&prepared, values).await
    }

    async fn append_query_rows(
        &mut self,
        prepared: &Arc<crate::PreparedPlan>,
        params: Vec<Datum>,
    ) -> SqlResult<()> {
        let from = shape_of(&prepared.columns);
        self.check_columns(&from)?;
        let rules = self.query_result_rules(&prepared.columns)?;
        let mut execution = self.execution(prepared, params)?;
        let mut count = 0_u64;
        while let Some(batch) = execution.next_batch(self.txn).await? {
            count += batch.len() as u64;
            let rows = self.result_rows(batch, &from, &rules).await?;
            self.append_result_rows(rows).await?;
        }
        execution.forward_notices();
        self.count = count;
        self.set_found(count > 0);
        Ok(())
    }

    /// Checks that the columns of RETURN QUERY match the function's result type.
    fn check_columns(&self, from: &RowShape) -> SqlResult<()> {
        let wanted: Vec<SqlType> = match &self.result_spec.columns {
            Some(shape) => shape.fields.iter().map(|field| field.ty).collect(),
            None => vec![self.result_spec.ty],
        };
        let wrong = |detail: String| {
            let message = "structure of query does not match function result type";
            SqlError::new(sqlstate::DATATYPE_MISMATCH, message).detail(detail)
        };
        if from.fields.len() != wanted.len() {
            return Err(wrong(format!(
                "Number of returned columns ({}) does not match expected column count ({}).",
                from.fields.len(),
                wanted.len()
            )));
        }
        for (n, (field, ty)) in from.fields.iter().zip(&wanted).enumerate() {
            if field.ty.oid != ty.oid && ty.oid != oids::RECORD {
                return Err(wrong(format!(
                    "Returned type {} does not match expected type {} in column {}.",
                    field.ty.name(),
                    ty.name(),
                    n + 1
                )));
            }
        }
        Ok(())
    }
}

/// The name of the hidden variable that holds the CASE operand while the WHEN clauses are evaluated.
const OPERAND: &str = "__case__variable__";
