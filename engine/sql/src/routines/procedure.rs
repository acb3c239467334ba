//! CALL in PL/pgSQL: assigns a procedure's results to the variables passed for its OUT and INOUT parameters.

use sextant_catalog::RoutineInfo;
use sextant_parser::ast::{ColumnTarget, ExprKind, FunctionCall, IndirectionStep};
use sextant_parser::plpgsql::Into;
use sextant_values::{SqlError, SqlResult};

/// Returns the target variables in parameter order, or `None` if the procedure has no output parameters.
pub(super) fn outputs(procedure: &RoutineInfo, call: &FunctionCall) -> SqlResult<Option<Into>> {
    let mut targets = Vec::new();
    for (n, parameter) in procedure.parameters.iter().enumerate().filter(|(_, one)| one.way.is_output()) {
        let by_name = || call.args.iter().find(|arg| arg.name.is_some() && arg.name == parameter.name);
        let given = call.args.get(n).filter(|arg| arg.name.is_none()).or_else(by_name);
        let variable = given.and_then(|arg| {
            let (name, fields) = match &arg.value.kind {
                ExprKind::Column(names) => (names.first()?.clone(), &names[1..]),
                ExprKind::Parameter(number) => (format!("${number}"), &[][..]),
                _ => return None,
            };
            Some(ColumnTarget {
                name,
                path: fields.iter().cloned().map(IndirectionStep::Field).collect(),
                at: arg.at,
            })
        });
        targets.push(variable.ok_or_else(|| {
            let name =
                parameter.name.as_ref().map_or_else(|| (n + 1).to_string(), |name| format!("\"{name}\""));
            SqlError::syntax(format!(
                "procedure parameter {name} is an output parameter but corresponding argument is not writable"
            ))
        })?);
    }
    Ok((!targets.is_empty()).then_some(Into { strict: false, targets }))
}
