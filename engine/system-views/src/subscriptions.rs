//! The catalogs and views of subscriptions. Unlike in PostgreSQL, they show only those of the current database.

use sextant_catalog::{ObjectAddress, SubscribedTable, Subscription};
use sextant_logical::SubscriptionStatus;
use sextant_redo::Lsn;
use sextant_values::{Array, Datum, SqlError, SqlResult, SqlType};

use super::replication::lsn;
use super::{Definition, SystemRelation, SystemScanContext, char};

pub(super) const ALL: &[Definition] = &[
    (
        6100,
        "pg_subscription",
        "oid oid, subdbid oid, subskiplsn pg_lsn, subname name, subowner oid, subenabled bool, subbinary bool, \
         substream bool ..15, substream char 17.., subtwophasestate char, subdisableonerr bool, \
         subpasswordrequired bool 17.., subrunasowner bool 17.., subfailover bool 17.., subconninfo text, \
         subslotname name, subsynccommit text, subpublications _text, suborigin text 17..",
        definitions,
    ),
    (6102, "pg_subscription_rel", "srsubid oid, srrelid oid, srsubstate char, srsublsn pg_lsn", tables),
    (
        12_244,
        "pg_stat_subscription",
        "subid oid, subname name, worker_type text 17.., pid int4, leader_pid int4 17.., relid oid, received_lsn pg_lsn, \
         last_msg_send_time timestamptz, \
         last_msg_receipt_time timestamptz, latest_end_lsn pg_lsn, latest_end_time timestamptz",
        workers,
    ),
    (
        12_336,
        "pg_stat_subscription_stats",
        "subid oid, subname name, apply_error_count int8, sync_error_count int8, confl_insert_exists int8 18.., \
         confl_update_origin_differs int8 18.., confl_update_exists int8 18.., confl_update_missing int8 18.., \
         confl_delete_origin_differs int8 18.., confl_delete_missing int8 18.., \
         confl_multiple_unique_conflicts int8 18.., stats_reset timestamptz",
        |relation, seen| {
            let row = |(one, status): (Subscription, SubscriptionStatus)| {
                let [apply, copy] =
                    [status.apply_errors, status.copy_errors].map(|count| Datum::Int8(count.cast_signed()));
                super::statistics::null_padded_row(
                    relation,
                    vec![Datum::Oid(one.oid), Datum::text(one.name), apply, copy],
                )
            };
            Ok(with_status(seen)?.into_iter().map(row).collect())
        },
    ),
    (
        12_420,
        "sextant_subscriptions",
        "subname name, state text, tables int8, tables_copied int8, rows_being_copied int8, applied_lsn pg_lsn, \
         last_error text, last_error_time timestamptz",
        summaries,
    ),
];

fn with_status(seen: &SystemScanContext<'_>) -> SqlResult<Vec<(Subscription, SubscriptionStatus)>> {
    let db = seen.cx.db()?;
    let status = |oid| {
        db.changes.log.workers.state(db.subscription_key(oid)).map(|state| state.status.borrow().clone())
    };
    Ok(db
        .subscriptions(&seen.view)
        .map(|one| (status(one.oid).unwrap_or_default(), one))
        .map(|(status, one)| (one, status))
        .collect())
}

fn known_lsn(position: Lsn) -> Datum {
    if position == Lsn::ZERO { Datum::Null } else { lsn(position) }
}

fn definitions(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    // Column privileges keep others from naming `subconninfo`, but `pg_read_all_data` passes them.
    let is_superuser = seen.view.is_superuser(seen.cx.ctx.role());
    let row = |one: Subscription| {
        let publications =
            Array::from_items(SqlType::TEXT, one.publications.into_iter().map(Datum::text).collect());
        relation.row(&[
            ("oid", Datum::Oid(one.oid)),
            ("subdbid", Datum::Oid(seen.view.current_database_oid())),
            ("subskiplsn", lsn(one.skip_lsn)),
            ("subname", Datum::text(one.name)),
            ("subowner", Datum::Oid(seen.view.owner_of(ObjectAddress::Subscription(one.oid)))),
            ("subenabled", Datum::Bool(one.is_enabled)),
            ("subbinary", Datum::Bool(one.is_binary)),
            (
                "substream",
                match relation.version {
                    sextant_values::PostgresVersion::V15 => Datum::Bool(one.is_streaming),
                    _ => char(if one.is_streaming { "t" } else { "f" }),
                },
            ),
            ("subpasswordrequired", Datum::Bool(true)),
            ("subrunasowner", Datum::Bool(true)),
            ("suborigin", Datum::text("any")),
            ("subtwophasestate", char("d")),
            ("subdisableonerr", Datum::Bool(one.disables_on_error)),
            ("subconninfo", if is_superuser { Datum::text(one.connection) } else { Datum::Null }),
            ("subslotname", one.slot.map_or(Datum::Null, Datum::text)),
            ("subsynccommit", Datum::text(one.synchronous_commit)),
            ("subpublications", Datum::array(publications)),
        ])
    };
    Ok(seen.cx.db()?.subscriptions(&seen.view).map(row).collect())
}

fn tables(_: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let copying: Vec<(u32, u32)> = with_status(seen)?
        .iter()
        .flat_map(|(one, status)| status.copying.values().map(|(table, _)| (one.oid, *table)))
        .collect();
    let row = |one: SubscribedTable| {
        let state = match one.copied_at {
            Some(_) => "r",
            None if copying.contains(&(one.subscription, one.table)) => "d",
            None => "i",
        };
        vec![
            Datum::Oid(one.subscription),
            Datum::Oid(one.table),
            char(state),
            known_lsn(one.copied_at.unwrap_or(Lsn::ZERO)),
        ]
    };
    Ok(seen.view.subscribed_tables(None).map(row).collect())
}

fn workers(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let mut rows = Vec::new();
    for (one, status) in with_status(seen)? {
        let row = |pid: Option<i32>, table: Datum, more: &[(&str, Datum)]| {
            let name = Datum::text(one.name.as_str());
            let own = [
                ("subid", Datum::Oid(one.oid)),
                ("subname", name),
                ("pid", pid.map_or(Datum::Null, Datum::Int4)),
                ("leader_pid", Datum::Null),
                (
                    "worker_type",
                    pid.map_or(Datum::Null, |_| {
                        Datum::text(if table.is_null() { "apply" } else { "table synchronization" })
                    }),
                ),
                ("relid", table),
            ];
            relation.row(&[&own, more].concat())
        };
        let stream = status.last_message.filter(|_| status.is_streaming).map(|(sent, received)| {
            vec![
                ("received_lsn", known_lsn(status.received)),
                ("last_msg_send_time", Datum::TimestampTz(sent)),
                ("last_msg_receipt_time", Datum::TimestampTz(received)),
                ("latest_end_lsn", known_lsn(status.applied)),
                ("latest_end_time", Datum::TimestampTz(sent)),
            ]
        });
        rows.push(row(status.pid, Datum::Null, &stream.unwrap_or_default()));
        rows.extend(status.copying.iter().map(|(pid, (table, _))| row(Some(*pid), Datum::Oid(*table), &[])));
    }
    Ok(rows)
}

fn error_text(error: &SqlError) -> String {
    let more = [&error.detail, &error.context, &error.hint].into_iter().flatten();
    std::iter::once(&error.message).chain(more).map(String::as_str).collect::<Vec<_>>().join("\n")
}

fn summaries(_: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let row = |(one, status): (Subscription, SubscriptionStatus)| {
        let state = match () {
            () if !one.is_enabled => "disabled",
            () if status.last_error.is_some() => "failing",
            () if status.is_streaming => "streaming",
            () if !status.copying.is_empty() => "copying",
            () => "starting",
        };
        let tables: Vec<SubscribedTable> = seen.view.subscribed_tables(Some(one.oid)).collect();
        let copied = tables.iter().filter(|table| table.copied_at.is_some()).count();
        let rows: u64 = status.copying.values().map(|(_, rows)| rows).sum();
        // An error may quote the values of a row.
        let is_owner = seen.view.inherits_privileges(
            seen.cx.ctx.role(),
            seen.view.owner_of(ObjectAddress::Subscription(one.oid)),
        );
        let error = status
            .last_error
            .filter(|_| is_owner)
            .map(|(time, error)| (Datum::text(error_text(&error)), Datum::TimestampTz(time)));
        let (error, time) = error.unwrap_or_default();
        let [tables, copied, rows] =
            [tables.len() as i64, copied as i64, rows.cast_signed()].map(Datum::Int8);
        vec![
            Datum::text(one.name),
            Datum::text(state),
            tables,
            copied,
            rows,
            known_lsn(status.applied),
            error,
            time,
        ]
    };
    Ok(with_status(seen)?.into_iter().map(row).collect())
}
