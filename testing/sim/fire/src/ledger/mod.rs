//! Runs seeded random client scripts through routers, and checks that every reported outcome is true.
//!
//! | module | purpose |
//! | --- | --- |
//! | `statement` | the ledger's schema and the statements of scripts (pure) |
//! | `script` | the seeded generator of scripts (pure) |
//! | `observer` | what the responses tell a client about its transfers (pure) |
//! | `verdict` | comparison of those outcomes with the data (pure) |
//! | `wire` | a raw protocol client, which sees command tags and transaction statuses |
//! | `clients` | the tasks that run scripts |
//! | `routers` | the router processes and their metrics |
//!
//! A transfer is two rows with the same unique ID: a debit and a credit. The table has no unique constraint,
//! so a statement that runs twice leaves a visible duplicate.

mod clients;
mod observer;
mod routers;
mod script;
mod statement;
mod verdict;
mod wire;

use tokio_postgres::{Client, Error};

pub(crate) use clients::LedgerWorkload;
pub(crate) use routers::{Pooling, Router};
pub(crate) use verdict::{LedgerVerdict, ScriptRecord};

/// Creates the ledger's table and procedure.
pub(crate) async fn create(writer: &Client) -> Result<(), Error> {
    writer.batch_execute(statement::SCHEMA).await
}

/// Reads the ledger and compares it with the records of the clients, which must have stopped.
pub(crate) async fn verify(writer: &Client, records: &[ScriptRecord]) -> Result<LedgerVerdict, Error> {
    let mut data = verdict::LedgerData::default();
    for row in writer.query("SELECT transfer, amount FROM ledger_entries", &[]).await? {
        data.amounts.entry(row.try_get(0)?).or_default().push(row.try_get(1)?);
    }
    for row in writer.query("SELECT gid::bigint FROM pg_prepared_xacts", &[]).await? {
        data.prepared.insert(row.try_get(0)?);
    }
    Ok(LedgerVerdict::new(records, data))
}
