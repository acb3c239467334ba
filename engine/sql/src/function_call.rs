//! Functions that clients call by their OIDs, with the protocol's message for that: what libpq does with large objects.

use std::sync::Arc;

use sextant_catalog::quoted;
use sextant_query::OpenDatabase;
use sextant_query::system::procedures;
use sextant_tables::txn::Transaction;
use sextant_values::{SqlError, SqlResult, sqlstate};

/// A statement that calls a function, whose arguments are its parameters; and their types.
///
/// # Errors
/// 42883 where there is no function of that OID.
pub fn call_of(
    db: &Arc<OpenDatabase>,
    txn: Option<&mut Transaction>,
    oid: u32,
) -> SqlResult<(String, Vec<u32>)> {
    let view = db.catalog.view(txn);
    let (schema, name, types) = if let Some(known) = procedures::by_oid(oid).filter(|known| known.kind == "f")
    {
        ("pg_catalog", known.name.clone(), known.args().iter().map(|ty| ty.oid).collect())
    } else if let Some(routine) = view.routine(oid) {
        let types: Vec<u32> = routine.inputs().map(|input| input.of.oid).collect();
        (view.namespace_name(routine.namespace).unwrap_or_default(), routine.name.clone(), types)
    } else {
        let message = format!("function with OID {oid} does not exist");
        return Err(SqlError::new(sqlstate::UNDEFINED_FUNCTION, message));
    };
    let args: Vec<String> = (1..=types.len()).map(|n| format!("${n}")).collect();
    Ok((format!("SELECT {}.{}({})", quoted(schema), quoted(&name), args.join(", ")), types))
}
