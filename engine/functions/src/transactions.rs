//! Transaction ID and snapshot functions.

use sextant_expr::{EvalCx, volatile_memo};
use sextant_values::xid::{xid8_from_stored, xid8_to_datum};
use sextant_values::{Datum, SqlError, SqlResult, function};

use super::SessionFunction;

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

/// Converts an `xid8` transaction ID to `bigint`.
fn as_integer(id: &Datum) -> Datum {
    id.as_i64().map_or(Datum::Null, |id| Datum::Int8(xid8_from_stored(id) as i64))
}

fn running(cx: &EvalCx<'_>) -> SqlResult<Datum> {
    if cx.db()?.is_replica() {
        return Err(SqlError::unsupported("pg_current_snapshot() or txid_current_snapshot() on a replica"));
    }
    volatile_memo::current_snapshot(cx)
}

pub(super) static ALL: &[SessionFunction] = &[
    function!(stable "pg_current_xact_id", [] -> XID8, |cx, _| {
        volatile_memo::transaction_id(cx).map(|id| xid8_to_datum(id as u64))
    }),
    function!(stable "pg_current_xact_id_if_assigned", [] -> XID8, |cx, _| volatile_memo::transaction_id_if_assigned(cx)),
    function!(stable "pg_current_snapshot", [] -> PG_SNAPSHOT, |cx, _| running(cx)),
    function!(volatile "pg_xact_status", [XID8] -> TEXT, |cx, a| {
        volatile_memo::transaction_status(cx, xid8_from_stored(a[0].as_i64().unwrap_or_default()))
    }),
    function!(stable "age", [XID] -> INT4, |cx, a| Ok(age(&a[0], FIRST_ID, frozen_id(cx)?))),
    function!(stable "mxid_age", [XID] -> INT4, |_, a| Ok(age(&a[0], FIRST_MULTIXACT_ID, FIRST_MULTIXACT_ID))),
    function!(stable "txid_current", [] -> INT8, |cx, _| volatile_memo::transaction_id(cx).map(Datum::Int8)),
    function!(stable "txid_current_if_assigned", [] -> INT8, |cx, _| Ok(as_integer(&volatile_memo::transaction_id_if_assigned(cx)?))),
    function!(stable "txid_current_snapshot", [] -> TXID_SNAPSHOT, |cx, _| running(cx)),
    function!(volatile "txid_status", [INT8] -> TEXT, |cx, a| {
        volatile_memo::transaction_status(cx, a[0].as_i64().unwrap_or_default() as u64)
    }),
];
