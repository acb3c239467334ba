//! The FunctionCall (fast path) message, which calls a function by OID. It runs as the equivalent SELECT.

use std::sync::Arc;

use sextant_sql::Column;
use sextant_sql::StatementKind;
use sextant_sql::catalog::NameResolver;
use sextant_values::{Datum, FormatContext, SqlError, SqlType};

use super::encoding::{put_value, try_message};
use super::{Attempt, Failure, Session, codes};
use crate::wire::Wire;
use crate::wire::frontend::{Bind, FunctionCall};

impl Session {
    pub(super) async fn function_call(
        &mut self,
        call: &FunctionCall<'_>,
        wire: &mut Wire,
    ) -> Result<(), Failure> {
        self.begin_request();
        match self.call_function(call, wire).await {
            Err(Failure::Sql(error)) => self.send_error(&error, Attempt::Running, wire)?,
            other => other?,
        }
        self.finish(wire).await
    }

    async fn call_function(&mut self, call: &FunctionCall<'_>, wire: &mut Wire) -> Result<(), Failure> {
        self.check_allowed(&StatementKind::Query)?;
        let (text, types) =
            sextant_sql::function_call_query(&self.db, self.block.txn.as_mut(), call.function)?;
        if call.arguments.len() != types.len() {
            let (given, needed) = (call.arguments.len(), types.len());
            let message =
                format!("function call message contains {given} arguments but function requires {needed}");
            return Err(SqlError::new(codes::PROTOCOL_VIOLATION, message).into());
        }
        self.await_commits(&StatementKind::Query, wire).await?;
        let statement = match self.known_plan(&text, &types) {
            Some(statement) => statement,
            None => {
                let parsed = sextant_sql::parse(&text)?.pop();
                let parsed =
                    parsed.ok_or_else(|| SqlError::internal("the function call has no parsed statement"))?;
                let statement = self.statement_of(parsed, types.into()).await?;
                self.plans.put(&text, &statement);
                statement
            }
        };
        self.announce(&statement);
        let bind = Bind {
            portal: "",
            statement: "",
            parameter_formats: call.formats,
            parameters: call.arguments,
            result_formats: call.formats,
        };
        let values = self.decode_parameters(&bind, &statement)?;
        let plan = statement.plan.as_ref().map(Arc::clone);
        let plan = plan.ok_or_else(|| SqlError::internal("the function call has no plan"))?;
        let mut running = self.start(&plan, &StatementKind::Query, values)?;
        let mut result = Datum::Null;
        while self.pull(&mut running, wire).await? {
            if let Some([value, ..]) = running.batch.rows().next() {
                result = value.clone();
            }
        }
        self.notices(&mut running, wire);
        self.end_statement();
        self.finish_implicit(wire).await?;
        let void = Column::new("", SqlType::VOID);
        let column = plan.columns.first().unwrap_or(&void);
        let view = plan.catalog_snapshot();
        let names = NameResolver::new(Some(&view), &self.context.session().search_path);
        let formatting = FormatContext { styles: &self.derived.styles, catalog: &names, began: self.began() };
        let how = (&formatting, self.derived.encoding);
        Ok(try_message(&mut wire.out, b'V', |out| {
            put_value(out, (&result, column), call.result_format != 0, how)
        })?)
    }
}
