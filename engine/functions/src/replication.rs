//! Functions that report WAL positions and replica progress.

use sextant_expr::EvalCx;
use sextant_redo::Lsn;
use sextant_values::lsn::lsn_to_datum;
use sextant_values::{Datum, SqlError, SqlResult, function, sqlstate, unix_to_pg_micros};

use super::SessionFunction;

/// Returns the end LSN of the log. `of_replica` selects the replica functions, which return NULL on a writer. The writer functions
/// fail on a replica.
fn end(cx: &EvalCx<'_>, of_replica: bool) -> SqlResult<Datum> {
    let is_replica = cx.ctx.session().in_recovery;
    if is_replica && !of_replica {
        return Err(SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, "recovery is in progress")
            .hint("WAL control functions cannot be executed during recovery."));
    }
    let end = cx.db()?.replication().filter(|_| is_replica == of_replica).map(|others| others.end());
    Ok(end.map_or(Datum::Null, |end| lsn_to_datum(end.0)))
}

/// Implements `pg_is_wal_replay_paused`. Replay on a replica cannot be paused.
fn is_paused(cx: &EvalCx<'_>) -> SqlResult<Datum> {
    if cx.ctx.session().in_recovery {
        return Ok(Datum::Bool(false));
    }
    Err(SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, "recovery is not in progress")
        .hint("Recovery control functions can only be executed during recovery."))
}

/// Implements `pg_last_xact_replay_timestamp`: an upper bound on the commit time of the data that the replica shows.
fn shown_at(cx: &EvalCx<'_>) -> SqlResult<Datum> {
    let state = cx.db()?.replication().and_then(|others| others.receiver());
    Ok(state.map_or(Datum::Null, |state| Datum::TimestampTz(unix_to_pg_micros(state.said_at))))
}

pub(super) static ALL: &[SessionFunction] = &[
    function!(volatile "sextant_commit_lsn", [] -> INT8, |cx, _| {
        let lsn = cx.ctx.last_commit_lsn();
        Ok(if lsn == Lsn::ZERO { Datum::Null } else { Datum::Int8(lsn.0.cast_signed()) })
    }),
    function!(volatile "pg_current_wal_lsn", [] -> PG_LSN, |cx, _| end(cx, false)),
    function!(volatile "pg_current_wal_insert_lsn", [] -> PG_LSN, |cx, _| end(cx, false)),
    function!(volatile "pg_current_wal_flush_lsn", [] -> PG_LSN, |cx, _| end(cx, false)),
    function!(volatile "pg_is_wal_replay_paused", [] -> BOOL, |cx, _| is_paused(cx)),
    function!(volatile "pg_last_wal_receive_lsn", [] -> PG_LSN, |cx, _| end(cx, true)),
    function!(volatile "pg_last_wal_replay_lsn", [] -> PG_LSN, |cx, _| end(cx, true)),
    function!(volatile "pg_last_xact_replay_timestamp", [] -> TIMESTAMPTZ, |cx, _| shown_at(cx)),
];
