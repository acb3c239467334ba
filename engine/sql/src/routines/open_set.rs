//! Runs the last query of a set-returning SQL function only as far as its caller reads, as PostgreSQL does.
//!
//! The call returns after each batch, and is entered again at its last statement for the next. The function's
//! role and settings thus apply only while its query runs.

use std::sync::Arc;

use sextant_catalog::Language;
use sextant_executor::routines::{OpenSet, PartialSet};
use sextant_executor::{ExecCx, ReturnedRows};
use sextant_expr::Callee;
use sextant_values::{Datum, RowShape, SqlResult};
use sextant_volume_interface::BoxFuture;

use super::cache::Instance;
use super::call::{self, Request, Start};
use super::plans::PlannedQuery;
use super::runner::Runner;
use crate::prepare::Execution;

/// The last query of a call, while it may have more rows.
pub(super) struct OpenQuery {
    query: Arc<PlannedQuery>,
    execution: Execution,
}

struct OpenCall {
    instance: Arc<Instance>,
    query: Option<Box<OpenQuery>>,
}

pub(super) async fn first_rows(
    callee: &Arc<Callee>,
    args: Vec<Datum>,
    declared: Option<&Arc<RowShape>>,
    cx: &mut ExecCx<'_>,
) -> SqlResult<PartialSet> {
    if callee.routine.language != Language::Sql || callee.routine.is_builtin() {
        return Ok(PartialSet { rows: cx.routines.rows(callee, args, declared, cx).await?, rest: None });
    }
    let (instance, start) = call::start_at_call_site(callee, args, declared, cx)?;
    Box::new(OpenCall { instance, query: None }).run(start, cx).await
}

impl OpenCall {
    fn run<'a>(
        mut self: Box<Self>,
        start: Start,
        cx: &'a mut ExecCx<'_>,
    ) -> BoxFuture<'a, SqlResult<PartialSet>> {
        Box::pin(async move {
            let request = Request::new(start, cx.ctx.for_nested_call()?);
            let request = Request { wants_rows: true, open_query: Some(&mut self.query), ..request };
            let rows = call::run(&self.instance, request, cx).await?.rows.unwrap_or_else(ReturnedRows::empty);
            let is_open = self.query.is_some();
            Ok(PartialSet { rows, rest: is_open.then_some(self as Box<dyn OpenSet>) })
        })
    }
}

impl OpenSet for OpenCall {
    fn resume<'a>(self: Box<Self>, cx: &'a mut ExecCx<'_>) -> BoxFuture<'a, SqlResult<PartialSet>> {
        // The open query holds the arguments.
        self.run(Start::Inputs(Vec::new()), cx)
    }
}

impl Runner<'_> {
    pub(super) fn has_open_query(&self) -> bool {
        matches!(self.open_query, Some(Some(_)))
    }

    /// Starts the function's last query, and adds its first batch to the result.
    pub(super) async fn open_last_query(
        &mut self,
        query: &Arc<PlannedQuery>,
        values: Vec<Datum>,
    ) -> SqlResult<()> {
        self.conversion(query)?;
        let mut execution = self.execution(&query.prepared, values)?;
        execution.open_nested(self.txn).await?;
        self.read_batch(Box::new(OpenQuery { query: query.clone(), execution })).await
    }

    pub(super) async fn continue_last_query(&mut self) -> SqlResult<()> {
        let Some(mut open) = self.open_query.as_deref_mut().and_then(Option::take) else { return Ok(()) };
        open.execution.continue_in(&self.ctx);
        self.read_batch(open).await
    }

    async fn read_batch(&mut self, mut open: Box<OpenQuery>) -> SqlResult<()> {
        let batch = open.execution.next_batch(self.txn).await?;
        open.execution.forward_notices();
        let Some(batch) = batch else { return Ok(()) };
        self.return_batch(&open.query, batch).await?;
        if let Some(place) = self.open_query.as_deref_mut() {
            *place = Some(open).filter(|open| !open.execution.is_exhausted());
        }
        Ok(())
    }
}
