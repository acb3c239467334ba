//! Ids of transactions, and which of them a statement sees.

use sextant_tables::txn::Outcome;
use sextant_values::xid::{number, xid8};
use sextant_values::{Datum, SqlError, SqlResult, function, sqlstate};

use super::SessionFunction;
use crate::expr::{EvalCx, drawn};

/// Lower ids have a meaning of their own in PostgreSQL, and the highest age.
const FIRST_ID: u32 = 3;
/// Rows are locked in memory, so no id for several transactions is ever taken.
pub(crate) const FIRST_MULTI_ID: u32 = 1;

/// What `relfrozenxid` shows. Ids have 64 bits and never come round, so nothing waits to be frozen and watchers of its age see 0.
pub(crate) fn frozen_id(cx: &EvalCx<'_>) -> SqlResult<u32> {
    Ok((cx.db()?.txns.next_id() as u32).max(FIRST_ID))
}

/// How many ids lie between `id` and `newest`.
fn age(id: &Datum, first: u32, newest: u32) -> Datum {
    let id = id.as_i64().unwrap_or_default() as u32;
    Datum::Int4(if id < first { i32::MAX } else { newest.wrapping_sub(id).cast_signed() })
}

/// The transaction's id as a `bigint`.
fn as_integer(id: &Datum) -> Datum {
    id.as_i64().map_or(Datum::Null, |id| Datum::Int8(number(id) as i64))
}

fn running(cx: &EvalCx<'_>) -> SqlResult<Datum> {
    if cx.db()?.is_replica() {
        return Err(SqlError::unsupported("a snapshot of transactions on a replica"));
    }
    drawn::running(cx)
}

/// What became of a transaction; NULL for one from before the engine's start, or a million ago.
fn status(cx: &EvalCx<'_>, id: u64) -> SqlResult<Datum> {
    let txns = &cx.db()?.txns;
    if id >= txns.next_id() {
        let message = format!("transaction ID {id} is in the future");
        return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
    }
    Ok(match txns.outcome_of(id) {
        Some(Outcome::Committed(_)) => Datum::text("committed"),
        Some(Outcome::Aborted) => Datum::text("aborted"),
        Some(Outcome::InProgress) => Datum::text("in progress"),
        None => Datum::Null,
    })
}

pub(super) static ALL: &[SessionFunction] = &[
    function!(stable "pg_current_xact_id", [] -> XID8, |cx, _| {
        drawn::transaction_id(cx).map(|id| xid8(id as u64))
    }),
    function!(stable "pg_current_xact_id_if_assigned", [] -> XID8, |cx, _| drawn::known_id(cx)),
    function!(stable "pg_current_snapshot", [] -> PG_SNAPSHOT, |cx, _| running(cx)),
    function!(volatile "pg_xact_status", [XID8] -> TEXT, |cx, a| {
        status(cx, number(a[0].as_i64().unwrap_or_default()))
    }),
    function!(stable "age", [XID] -> INT4, |cx, a| Ok(age(&a[0], FIRST_ID, frozen_id(cx)?))),
    function!(stable "mxid_age", [XID] -> INT4, |_, a| Ok(age(&a[0], FIRST_MULTI_ID, FIRST_MULTI_ID))),
    function!(stable "txid_current", [] -> INT8, |cx, _| drawn::transaction_id(cx).map(Datum::Int8)),
    function!(stable "txid_current_if_assigned", [] -> INT8, |cx, _| Ok(as_integer(&drawn::known_id(cx)?))),
    function!(stable "txid_current_snapshot", [] -> TXID_SNAPSHOT, |cx, _| running(cx)),
    function!(volatile "txid_status", [INT8] -> TEXT, |cx, a| {
        status(cx, a[0].as_i64().unwrap_or_default() as u64)
    }),
];
