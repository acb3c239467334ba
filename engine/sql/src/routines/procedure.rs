//! CALL in PL/pgSQL, which passes a procedure's results to the variables of its OUT and INOUT parameters.

use sextant_plpgsql::code::{Slot, WritableArgument};
use sextant_values::{Datum, SqlError, SqlResult, SqlType};

use super::plans::Work;
use super::queries::within_statement;
use super::runner::Runner;
use crate::PreparedPlan;

impl Runner<'_> {
    pub(super) async fn call_procedure(
        &mut self,
        text: &str,
        arguments: &[Option<WritableArgument>],
    ) -> SqlResult<()> {
        let plan = self.plan().await?;
        let Work::Query(query) = &plan.work else { return Err(SqlError::internal("CALL has no plan")) };
        let (results, values) =
            (self.result_slots(&query.prepared, arguments)?, self.values(&query.prepared.used));
        let ran = self
            .run_query(&query.prepared, values, None)
            .await
            .map_err(|error| within_statement(error, text))?;
        let frame = self.frame();
        arguments
            .iter()
            .flatten()
            .for_each(|argument| frame.set_temporary(argument.result, Datum::Null, SqlType::VOID));
        for ((slot, value), column) in
            results.into_iter().zip(ran.first.unwrap_or_default()).zip(&query.prepared.columns)
        {
            frame.set_temporary(slot, value, column.ty);
        }
        Ok(())
    }

    /// Returns the temporary for each output parameter.
    fn result_slots(
        &self,
        prepared: &PreparedPlan,
        arguments: &[Option<WritableArgument>],
    ) -> SqlResult<Vec<Slot>> {
        let Some((procedure, call)) = prepared.procedure() else { return Ok(Vec::new()) };
        let mut slots = Vec::new();
        for (n, parameter) in procedure.parameters.iter().enumerate().filter(|(_, one)| one.way.is_output()) {
            let by_name =
                || call.args.iter().position(|arg| arg.name.is_some() && arg.name == parameter.name);
            let position = call.args.get(n).filter(|arg| arg.name.is_none()).map(|_| n).or_else(by_name);
            let argument = position.and_then(|position| *arguments.get(position)?).ok_or_else(|| {
                let name =
                    parameter.name.as_ref().map_or_else(|| (n + 1).to_string(), |name| format!("\"{name}\""));
                SqlError::syntax(format!(
                    "procedure parameter {name} is an output parameter \
                     but corresponding argument is not writable"
                ))
            })?;
            self.code.variables[argument.variable].require_assignable()?;
            slots.push(argument.result);
        }
        Ok(slots)
    }
}
