//! Implements `pg_xact_status`, with which a client resolves a commit whose outcome it did not learn.

use sextant_session::OpenDatabase;
use sextant_tables::txn::{Outcome, Transaction};
use sextant_values::{Datum, SqlError, SqlResult, sqlstate};

/// Returns the status of a transaction. A replica returns NULL unless it has seen the commit, because aborts are not logged.
pub(crate) async fn transaction_status(
    id: u64,
    db: &OpenDatabase,
    txn: &mut Transaction,
) -> SqlResult<Datum> {
    Ok(match db.txns.read_status(id).await? {
        Some(Outcome::Committed(lsn)) => {
            // Delay the reply until the commit is durable, so that a crash cannot undo a reported commit.
            txn.record_read_dependency(lsn);
            Datum::text("committed")
        }
        Some(_) if db.is_replica() => Datum::Null,
        Some(Outcome::Aborted) => Datum::text("aborted"),
        Some(Outcome::InProgress) => Datum::text("in progress"),
        None => {
            let message = format!("transaction ID {id} is in the future");
            return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
        }
    })
}
