//! Support for the protocol's FunctionCall (fast-path) message, which calls a function by OID. libpq uses it for large objects.

use std::sync::Arc;

use sextant_catalog::quote_if_needed;
use sextant_functions::procedures;
use sextant_session::OpenDatabase;
use sextant_tables::txn::Transaction;
use sextant_values::{SqlError, SqlResult, sqlstate};

/// Returns a SELECT statement that calls the function with parameters as its arguments, and the OIDs of their types.
///
/// # Errors
/// 42883 if no function has this OID.
pub fn function_call_query(
    db: &Arc<OpenDatabase>,
    txn: Option<&mut Transaction>,
    oid: u32,
) -> SqlResult<(String, Vec<u32>)> {
    let view = db.catalog.view(txn);
    let (schema, name, types) =
        if let Some(known) = procedures::by_oid(oid).filter(|known| known.prokind == "f") {
            ("pg_catalog", known.name.clone(), known.arg_types().iter().map(|ty| ty.oid).collect())
        } else if let Some(routine) = view.routine(oid) {
            let types: Vec<u32> = routine.inputs().map(|input| input.of.oid).collect();
            (view.namespace_name(routine.namespace).unwrap_or_default(), routine.name.clone(), types)
        } else {
            let message = format!("function with OID {oid} does not exist");
            return Err(SqlError::new(sqlstate::UNDEFINED_FUNCTION, message));
        };
    let args: Vec<String> = (1..=types.len()).map(|n| format!("${n}")).collect();
    Ok((format!("SELECT {}.{}({})", quote_if_needed(schema), quote_if_needed(&name), args.join(", ")), types))
}
