//! Runs the steps that a routine's machine cannot run by itself: new ones, those with a query or an effect on
//! the transaction, and those that wait.

use sextant_expr::{EvalCx, Expr, Interrupt, Suspended};
use sextant_plpgsql::code::{Evaluation, Expression, Source};
use sextant_query::bind::TypedExpr;
use sextant_session::SessionContext;
use sextant_tables::txn::Snapshot;
use sextant_values::cast::Context;
use sextant_values::{
    Datum, SqlError, SqlResult, SqlType, cast, coerce_length, decode_text, oids, sqlstate, to_text,
};

use super::plain_cx;
use super::plans::{Plan, PlannedQuery, Work, within_expression};
use super::runner::Runner;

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

impl Runner<'_> {
    /// Converts a value for assignment: with a user-defined cast if one applies, and otherwise like [`coerce_value`].
    pub(super) async fn coerce(&mut self, value: Datum, from: SqlType, to: SqlType) -> SqlResult<Datum> {
        if from.oid == to.oid
            || !self.ctx.catalog_snapshot().is_some_and(|view| view.has_assignment_cast(from, to))
        {
            return coerce_value(value, from, to, &self.ctx);
        }
        let cast = self.binder()?.coerce_for_variable(TypedExpr::new(Expr::Column(0), from), to)?;
        let snapshot = self.snapshot();
        Box::pin(async { plain_cx(self.db, &self.ctx, self.txn, &snapshot).value(&cast, &[value]).await })
            .await
    }

    pub(super) fn snapshot(&mut self) -> Snapshot {
        self.caller_snapshot.clone().unwrap_or_else(|| self.txn.snapshot())
    }

    pub(super) async fn evaluate(&mut self, evaluation: &Evaluation) -> SqlResult<()> {
        sextant_tables::yielding::yield_if_due_amortized().await;
        self.row_catalogs.convert_source(evaluation, self.code, &mut self.call.machine.frame)?;
        let plan = self.plan().await?;
        if self.row_catalogs.has_altered_rows() {
            self.row_catalogs.refuse_stale(&self.values(&plan.uses))?;
        }
        if let (Work::Query(query), Source::Expression(expression)) = (&plan.work, &evaluation.source) {
            Box::pin(self.run_value_query(query, evaluation, expression, plan.step.is_some())).await?;
        }
        let finished = self.finish_step(&plan, None).await;
        if !plan.sequences.is_empty() {
            self.txn.record_read_dependency(self.ctx.sequence_lsn());
        }
        self.call.machine.frame.slots[self.code.query_value] = Datum::Null;
        finished
    }

    /// Runs the query of an expression and leaves its value in the frame, or runs that of PERFORM.
    async fn run_value_query(
        &mut self,
        query: &PlannedQuery,
        evaluation: &Evaluation,
        expression: &Expression,
        has_value: bool,
    ) -> SqlResult<()> {
        let values = self.values(&query.prepared.used);
        let ran = self.run_query(&query.prepared, values, has_value.then_some(2)).await;
        let ran = ran.map_err(|error| within_expression(error, expression, &evaluation.destination))?;
        if !has_value {
            self.frame().row_count = ran.count;
            self.set_found(ran.count > 0);
        } else if ran.count > 1 {
            let error = SqlError::new(sqlstate::CARDINALITY_VIOLATION, "query returned more than one row");
            return Err(error.with_context_line(format!("query: {}", expression.shown().0)));
        }
        self.call.machine.frame.slots[self.code.query_value] =
            ran.first.and_then(|mut row| row.pop()).unwrap_or_default();
        Ok(())
    }

    /// Finishes the step in which the machine has had to wait.
    pub(super) async fn continue_step(&mut self, suspended: Box<Suspended>) -> SqlResult<()> {
        let plan = self.call.plans[self.address()].clone();
        let plan = plan.ok_or_else(|| SqlError::internal("a waiting expression has lost its plan"))?;
        self.finish_step(&plan, Some(suspended)).await
    }

    async fn finish_step(&mut self, plan: &Plan, mut suspended: Option<Box<Suspended>>) -> SqlResult<()> {
        let Some(step) = &plan.step else {
            self.frame().address += 1;
            return Ok(());
        };
        loop {
            let operand = self.call.machine.next_operand(step);
            let value = self.operand(plan, operand, suspended.take()).await;
            let value = value.map_err(|error| step.with_context(error, self.code, self.address()))?;
            let value = self.row_catalogs.convert_former(&value)?.unwrap_or(value);
            if self.call.machine.deliver(step, value)? {
                return Ok(());
            }
        }
    }

    async fn operand(
        &mut self,
        plan: &Plan,
        expr: &Expr,
        suspended: Option<Box<Suspended>>,
    ) -> SqlResult<Datum> {
        let suspended = match suspended {
            Some(suspended) => suspended,
            None => match expr.start(&self.call.machine.frame.slots, &EvalCx::new(self.db, &self.ctx, &[])) {
                Ok(value) => return Ok(value.into_owned()),
                Err(Interrupt::Failed(error)) => return Err(error),
                Err(Interrupt::Waiting(suspended)) => suspended,
            },
        };
        if plan.needs_new_snapshot && self.caller_snapshot.is_none() && !self.ctx.computes_key() {
            self.db.txns.ensure_current_writer().await?;
            self.txn.begin_statement();
        }
        let snapshot = self.snapshot();
        let mut cx = plain_cx(self.db, &self.ctx, self.txn, &snapshot);
        cx.finish(expr, &self.call.machine.frame.slots, suspended).await
    }
}
