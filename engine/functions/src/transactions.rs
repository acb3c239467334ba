//! Transaction ID and snapshot functions.

use sextant_catalog::row_versions;
use sextant_expr::{EvalCx, Statement, Step, wait};
use sextant_session::OpenDatabase;
use sextant_tables::txn::{Outcome, RunningTransactions, Transaction};
use sextant_values::xid::{PgSnapshot, xid8_from_stored, xid8_to_datum};
use sextant_values::{Datum, SqlError, SqlResult, function, sqlstate};

use super::{SessionFunction, WaitingFunction};

/// The first normal transaction ID. PostgreSQL reserves the lower IDs and gives them the maximum age.
const FIRST_ID: u32 = 3;
/// The only multixact ID that is ever reported. Row locks are held in memory, so no multixacts are allocated.
pub const FIRST_MULTIXACT_ID: u32 = 1;

/// Returns the value shown as `relfrozenxid`. Transaction IDs have 64 bits and never wrap around, so nothing needs freezing and
/// monitoring tools see an age of 0.
pub fn frozen_id(cx: &EvalCx<'_>) -> SqlResult<u32> {
    Ok((cx.db()?.txns.next_id() as u32).max(FIRST_ID))
}

/// Returns the number of transaction IDs between `id` and `newest`.
fn age(id: &Datum, first: u32, newest: u32) -> Datum {
    let id = id.as_i64().unwrap_or_default() as u32;
    Datum::Int4(if id < first { i32::MAX } else { newest.wrapping_sub(id).cast_signed() })
}

fn as_integer(id: u64) -> Datum {
    Datum::Int8(id.cast_signed())
}

/// Returns the transaction's ID, assigning one if necessary.
fn current_id(show: fn(u64) -> Datum) -> Step<Datum> {
    wait(move |host| {
        let txn = host.statement().txn;
        Box::pin(async move { Ok(show(txn.assign_id().await?.0)) })
    })
}

fn id_if_assigned(show: fn(u64) -> Datum) -> Step<Datum> {
    wait(move |host| {
        let id = host.statement().txn.id().map_or(Datum::Null, |id| show(id.0));
        Box::pin(async move { Ok(id) })
    })
}

fn running() -> Step<Datum> {
    wait(|host| {
        let Statement { db, snapshot, .. } = host.statement();
        Box::pin(async move {
            let RunningTransactions { xmin, xmax, others } = match (db.is_replica(), db.replication()) {
                (false, _) => db.txns.running_transactions(snapshot).await?,
                (true, Some(writer)) => writer.running_transactions(snapshot.lsn).await?,
                (true, None) => return Err(SqlError::unsupported("pg_current_snapshot() for a past time")),
            };
            Ok(Datum::text(PgSnapshot { xmin, xmax, running: others }.to_string()))
        })
    })
}

/// Implements `pg_xact_status`, with which a client resolves a commit whose outcome it did not learn.
fn status(id: u64) -> Step<Datum> {
    wait(move |host| {
        let Statement { db, txn, .. } = host.statement();
        Box::pin(transaction_status(id, db, txn))
    })
}

/// Returns the status of a transaction. A replica returns NULL unless it has seen the commit, because aborts are not logged.
async fn transaction_status(id: u64, db: &OpenDatabase, txn: &mut Transaction) -> SqlResult<Datum> {
    Ok(match db.txns.read_status(id).await? {
        Some(Outcome::Committed(lsn)) => {
            // Delay the reply until the commit is durable, so that a crash cannot undo a reported commit.
            txn.record_read_dependency(lsn);
            Datum::text("committed")
        }
        Some(_) if db.is_replica() => Datum::Null,
        Some(Outcome::Aborted) => Datum::text("aborted"),
        Some(Outcome::InProgress) => Datum::text("in progress"),
        None if db.txns.is_outcome_forgotten(id) => Datum::Null,
        None => {
            let message = format!("transaction ID {id} is in the future");
            return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
        }
    })
}

/// Returns the `xmin` or `cmin` of a row of the system catalog `a[0]`, given the row's key.
fn catalog_row_writer(cx: &EvalCx<'_>, a: &[Datum], pick: fn(u32, u32) -> u32) -> Step<Datum> {
    // The key is NULL in the null-extended row of an outer join.
    if a.iter().any(Datum::is_null) {
        return Ok(Datum::Null);
    }
    let (view, catalog, key) =
        (cx.catalog_snapshot()?, a[0].as_i64().unwrap_or_default() as u32, a[1..].to_vec());
    wait(move |host| {
        let Statement { txn, snapshot, .. } = host.statement();
        Box::pin(async move {
            let (id, command) = row_versions::writer(&view, (&*txn, snapshot), catalog, key).await?;
            Ok(Datum::Oid(pick(id, command)))
        })
    })
}

pub(super) static ALL: &[SessionFunction] = &[
    function!(stable "age", [XID] -> INT4, |cx, a| Ok(age(&a[0], FIRST_ID, frozen_id(cx)?))),
    function!(stable "mxid_age", [XID] -> INT4, |_, a| Ok(age(&a[0], FIRST_MULTIXACT_ID, FIRST_MULTIXACT_ID))),
];

pub(super) static WAITING: &[WaitingFunction] = &[
    function!(stable "_xmin_of_catalog_row", variadic [OID, ANY] -> XID, |cx, a| catalog_row_writer(cx, a, |id, _| id)),
    function!(stable "_cmin_of_catalog_row", variadic [OID, ANY] -> CID, |cx, a| {
        catalog_row_writer(cx, a, |_, command| command)
    }),
    function!(stable "pg_current_xact_id", [] -> XID8, |_, _| current_id(xid8_to_datum)),
    function!(stable "pg_current_xact_id_if_assigned", [] -> XID8, |_, _| id_if_assigned(xid8_to_datum)),
    function!(stable "pg_current_snapshot", [] -> PG_SNAPSHOT, |_, _| running()),
    function!(volatile "pg_xact_status", [XID8] -> TEXT, |_, a| {
        status(xid8_from_stored(a[0].as_i64().unwrap_or_default()))
    }),
    function!(stable "txid_current", [] -> INT8, |_, _| current_id(as_integer)),
    function!(stable "txid_current_if_assigned", [] -> INT8, |_, _| id_if_assigned(as_integer)),
    function!(stable "txid_current_snapshot", [] -> TXID_SNAPSHOT, |_, _| running()),
    function!(volatile "txid_status", [INT8] -> TEXT, |_, a| status(a[0].as_i64().unwrap_or(0) as u64)),
];
