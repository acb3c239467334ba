//! The views that show replicas, replication slots and their lag.

use sextant_catalog::replication::{FollowerState, ReceiverState};
use sextant_catalog::rows::BOOTSTRAP_OWNER;
use sextant_logical::SlotInfo;
use sextant_redo::Lsn;
use sextant_values::{Datum, FormatContext, SqlResult, SqlType, decode_text, now_micros, unix_to_pg_micros};

use super::{Definition, SystemRelation, SystemScanContext};

pub(super) const ALL: &[Definition] = &[
    (
        12_227,
        "pg_stat_replication",
        "pid int4, usesysid oid, usename name, application_name text, client_addr inet, client_hostname text, \
         client_port int4, backend_start timestamptz, backend_xmin xid, state text, sent_lsn pg_lsn, write_lsn pg_lsn, \
         flush_lsn pg_lsn, replay_lsn pg_lsn, write_lag interval, flush_lag interval, replay_lag interval, \
         sync_priority int4, sync_state text, reply_time timestamptz",
        |relation, seen| Ok([followers(relation, seen)?, senders(relation, seen)?].concat()),
    ),
    (
        12_257,
        "pg_replication_slots",
        "slot_name name, plugin name, slot_type text, datoid oid, database name, temporary bool, active bool, active_pid int4, \
         xmin xid, catalog_xmin xid, restart_lsn pg_lsn, confirmed_flush_lsn pg_lsn, wal_status text, safe_wal_size int8, \
         two_phase bool, two_phase_at pg_lsn 18.., inactive_since timestamptz 17.., conflicting bool 17.., \
         invalidation_reason text 17.., failover bool 17.., synced bool 17..",
        slots,
    ),
    (
        12_236,
        "pg_stat_wal_receiver",
        "pid int4, status text, receive_start_lsn pg_lsn, receive_start_tli int4, written_lsn pg_lsn, flushed_lsn pg_lsn, \
         received_tli int4, last_msg_send_time timestamptz, last_msg_receipt_time timestamptz, latest_end_lsn pg_lsn, \
         latest_end_time timestamptz, slot_name text, sender_host text, sender_port int4, conninfo text",
        receiver,
    ),
];

pub(super) fn lsn(lsn: Lsn) -> Datum {
    sextant_values::lsn::lsn_to_datum(lsn.0)
}

/// Keeps only the first `public` columns of a row, unless the role may see the activity of others.
fn restricted(mut row: Vec<Datum>, public: usize, seen: &SystemScanContext<'_>) -> Vec<Datum> {
    if !seen.may_see_activity_of(BOOTSTRAP_OWNER) {
        row[public..].fill(Datum::Null);
    }
    row
}

/// Computes the replicas' rows of `pg_stat_replication`. They are always asynchronous, because the storage nodes make the log durable.
fn followers(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let Some(others) = seen.cx.db()?.replication() else { return Ok(Vec::new()) };
    let (now, end) = (now_micros(), others.end());
    let row = |(number, follower): (i32, FollowerState)| {
        let lag = decode_text(
            &format!("{} seconds", follower.lag_ms / 1000.0),
            SqlType::INTERVAL,
            &FormatContext::default(),
        )?;
        let address = follower.peer.ip().to_canonical().to_string();
        let row = relation.row(&[
            ("pid", Datum::Int4(number)),
            ("usesysid", Datum::Oid(BOOTSTRAP_OWNER)),
            ("usename", Datum::text(seen.cx.ctx.role_display_name(&seen.view, BOOTSTRAP_OWNER))),
            ("application_name", Datum::text(follower.instance)),
            ("client_addr", decode_text(&address, SqlType::INET, &FormatContext::default())?),
            ("client_hostname", Datum::Null),
            ("client_port", Datum::Int4(i32::from(follower.peer.port()))),
            ("backend_start", Datum::TimestampTz(now - (follower.since_s * 1e6) as i64)),
            ("backend_xmin", Datum::Null),
            ("state", Datum::text("streaming")),
            ("sent_lsn", lsn(end)),
            ("write_lsn", lsn(follower.applied)),
            ("flush_lsn", lsn(follower.applied)),
            ("replay_lsn", lsn(follower.visible)),
            ("write_lag", lag.clone()),
            ("flush_lag", lag.clone()),
            ("replay_lag", lag),
            ("sync_state", Datum::text("async")),
            ("reply_time", Datum::TimestampTz(now)),
        ]);
        Ok(restricted(row, 4, seen))
    };
    (1..).zip(others.followers()).map(row).collect()
}

/// Computes the rows of `pg_stat_replication` for the sessions that stream a slot.
fn senders(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let (sessions, mut rows) =
        (seen.cx.ctx.sessions().map(|sessions| sessions.all()).unwrap_or_default(), Vec::new());
    for slot in seen.cx.db()?.changes.log.slots() {
        let Some((progress, session)) =
            slot.sender.zip(sessions.iter().find(|one| Some(one.pid) == slot.active_pid))
        else {
            continue;
        };
        let role = seen.cx.ctx.role_of_session(&seen.view, session);
        let address = session.client.map(|client| {
            decode_text(&client.ip().to_canonical().to_string(), SqlType::INET, &FormatContext::default())
        });
        let [written, flushed, applied] =
            progress.reported.map(|position| if position == Lsn::ZERO { Datum::Null } else { lsn(position) });
        let mut row = relation.row(&[
            ("pid", Datum::Int4(session.pid)),
            ("usesysid", Datum::Oid(role)),
            ("usename", seen.login_name(role, &session.user)),
            ("application_name", Datum::text(session.application.as_str())),
            ("client_addr", address.transpose()?.unwrap_or_default()),
            ("client_port", session.client.map_or(Datum::Null, |client| Datum::Int4(client.port().into()))),
            ("backend_start", Datum::TimestampTz(now_micros() - (session.connected_s * 1e6) as i64)),
            ("state", Datum::text(if progress.is_caught_up { "streaming" } else { "catchup" })),
            ("sent_lsn", lsn(progress.sent)),
            ("write_lsn", written),
            ("flush_lsn", flushed),
            ("replay_lsn", applied),
            ("sync_state", Datum::text("async")),
            ("reply_time", progress.reported_at.map_or(Datum::Null, Datum::TimestampTz)),
        ]);
        if !seen.may_see_activity_of(role) {
            row[4..].fill(Datum::Null);
        }
        rows.push(row);
    }
    Ok(rows)
}

/// Computes `pg_replication_slots`. A slot holds back neither vacuum nor redo, so it has no `xmin`.
fn slots(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let log = &seen.cx.db()?.changes.log;
    let row = |slot: SlotInfo| {
        let restart = log.restart_lsn(&slot);
        let room = i64::try_from(slot.limit_bytes.saturating_sub(slot.retained_bytes))
            .ok()
            .filter(|_| !slot.is_lost);
        relation.row(&[
            ("slot_name", Datum::text(slot.name)),
            ("plugin", Datum::text(slot.plugin.name())),
            ("slot_type", Datum::text("logical")),
            ("datoid", Datum::Oid(slot.database)),
            ("database", Datum::text(seen.cx.ctx.database_name(&seen.view, slot.database))),
            ("temporary", Datum::Bool(slot.is_temporary)),
            ("active", Datum::Bool(slot.active_pid.is_some())),
            ("active_pid", slot.active_pid.map_or(Datum::Null, Datum::Int4)),
            ("restart_lsn", restart.map_or(Datum::Null, lsn)),
            ("confirmed_flush_lsn", lsn(slot.confirmed)),
            ("wal_status", Datum::text(if slot.is_lost { "lost" } else { "reserved" })),
            ("invalidation_reason", if slot.is_lost { Datum::text("wal_removed") } else { Datum::Null }),
            ("safe_wal_size", room.map_or(Datum::Null, Datum::Int8)),
        ])
    };
    Ok(log.slots().into_iter().map(row).collect())
}

fn receiver(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let state = seen.cx.db()?.replication().and_then(|others| others.receiver());
    let row = |ReceiverState { from, applied, visible, said_at }: ReceiverState| {
        let (host, port) = from.rsplit_once(':').unwrap_or((from.as_str(), ""));
        let reported = Datum::TimestampTz(unix_to_pg_micros(said_at));
        relation.row(&[
            ("pid", Datum::Int4(1)),
            ("status", Datum::text("streaming")),
            ("receive_start_lsn", Datum::Null),
            ("receive_start_tli", Datum::Int4(1)),
            ("written_lsn", lsn(applied)),
            ("flushed_lsn", lsn(applied)),
            ("received_tli", Datum::Int4(1)),
            ("last_msg_send_time", reported.clone()),
            ("last_msg_receipt_time", reported.clone()),
            ("latest_end_lsn", lsn(visible)),
            ("latest_end_time", reported),
            ("slot_name", Datum::Null),
            ("sender_host", Datum::text(host)),
            ("sender_port", port.parse().map_or(Datum::Null, Datum::Int4)),
            ("conninfo", Datum::Null),
        ])
    };
    Ok(state.map(|state| restricted(row(state), 1, seen)).into_iter().collect())
}
