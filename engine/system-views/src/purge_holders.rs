//! The view `sextant_purge_holders`. It hides what `pg_stat_activity` and `pg_stat_replication` hide from the same role.

use std::collections::HashMap;

use sextant_catalog::rows::BOOTSTRAP_OWNER;
use sextant_tables::txn::{HolderKind, PurgeHolder};
use sextant_values::{Datum, FormatContext, SqlResult, SqlType, decode_text};

use super::replication::lsn;
use super::{Definition, SystemRelation, SystemScanContext};

pub(super) const ALL: &[Definition] = &[(
    12_473,
    "sextant_purge_holders",
    "kind text, name text, pid int4, datname name, usename name, transaction xid, age interval, state text, \
     snapshot_lsn pg_lsn, retained_bytes int8, command text",
    rows,
)];

fn rows(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let Some(sessions) = seen.cx.ctx.sessions() else { return Ok(Vec::new()) };
    let users: HashMap<_, _> = sessions.all().into_iter().map(|one| (one.pid, one.user)).collect();
    let text = |text: Option<&str>| text.map_or(Datum::Null, Datum::text);
    let row = |one: PurgeHolder| {
        let user = |role| match one.pid.and_then(|pid| users.get(&pid)) {
            Some(known) => seen.login_name(role, known),
            None => Datum::text(seen.cx.ctx.role_display_name(&seen.view, role)),
        };
        let mut known = vec![
            ("kind", Datum::text(one.kind.name())),
            ("pid", one.pid.map_or(Datum::Null, Datum::Int4)),
            ("datname", text(one.database.map(|oid| seen.cx.ctx.database_name(&seen.view, oid)))),
            ("usename", one.role.map_or(Datum::Null, user)),
            ("transaction", one.transaction.map_or(Datum::Null, |id| Datum::Oid(id.0 as u32))),
            (
                "retained_bytes",
                one.slot_bytes.map_or(Datum::Null, |(bytes, _)| Datum::Int8(bytes.cast_signed())),
            ),
        ];
        // `pg_prepared_xacts` and `pg_replication_slots` hide nothing.
        let may_see = matches!(one.kind, HolderKind::PreparedTransaction | HolderKind::Slot)
            || seen.may_see_activity_of(one.role.unwrap_or(BOOTSTRAP_OWNER));
        if may_see || one.pid.is_none() {
            known.push(("name", text(one.name.as_deref())));
        }
        if may_see {
            let age = format!("{:.3} seconds", one.age.as_secs_f64());
            known.extend([
                ("age", decode_text(&age, SqlType::INTERVAL, &FormatContext::default())?),
                ("state", text(one.state)),
                ("snapshot_lsn", one.snapshot.map_or(Datum::Null, lsn)),
                ("command", text(one.command.as_deref())),
            ]);
        }
        Ok(relation.row(&known))
    };
    sessions.purge_holders().into_iter().map(row).collect()
}
