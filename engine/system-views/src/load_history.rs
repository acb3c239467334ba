//! The view `sextant_load_history`, which hides of other roles' sessions what `pg_stat_activity` hides.

use std::collections::HashMap;

use sextant_catalog::rows::BOOTSTRAP_OWNER;
use sextant_session::load_history::{SampledActivity, SampledStatement};
use sextant_values::{Datum, EPOCH_UNIX_SECONDS, SqlResult};

use super::cluster::INSUFFICIENT_PRIVILEGE_TEXT;
use super::{Definition, SystemRelation, SystemScanContext};

pub(super) const ALL: &[Definition] = &[(
    12_470,
    "sextant_load_history",
    "sample_time timestamptz, seconds int4, samples int4, datname name, usename name, application_name text, \
     wait_event_type text, wait_event text, query text, blocking_pid int4, blocking_usename name, \
     blocking_state text, blocking_query text",
    rows,
)];

fn rows(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let periods = seen.cx.ctx.sessions().map(|sessions| sessions.load_history()).unwrap_or_default();
    // The rows of one activity share their texts.
    let mut columns = HashMap::new();
    let mut rows = Vec::new();
    for period in &periods {
        for (activity, samples) in &period.samples {
            let known = columns.entry(std::sync::Arc::as_ptr(activity));
            let mut row = known.or_insert_with(|| relation.row(&describe(seen, activity))).clone();
            row[0] = Datum::TimestampTz((period.start - EPOCH_UNIX_SECONDS) * 1_000_000);
            row[1] = Datum::Int4(period.seconds as i32);
            row[2] = Datum::Int4(samples.cast_signed());
            rows.push(row);
        }
    }
    Ok(rows)
}

/// Returns the columns that follow `samples`.
fn describe(seen: &SystemScanContext<'_>, activity: &SampledActivity) -> Vec<(&'static str, Datum)> {
    let may_see = |statement: Option<&SampledStatement>| {
        seen.may_see_activity_of(statement.map_or(BOOTSTRAP_OWNER, |one| one.role))
    };
    let text = |text: Option<&str>| text.map_or(Datum::Null, Datum::text);
    let query = |statement: Option<&SampledStatement>| match may_see(statement) {
        true => text(statement.map(|one| &*one.query)),
        false => Datum::text(INSUFFICIENT_PRIVILEGE_TEXT),
    };
    // The history outlives a dropped role, and then keeps the name that it had.
    let user = |statement: Option<&SampledStatement>| {
        let present =
            statement.map(|one| seen.login_name(one.role, &one.user)).filter(|name| !name.is_null());
        present.unwrap_or_else(|| text(statement.map(|one| &*one.user)))
    };
    let statement = activity.statement.as_ref();
    let wait = activity.wait.filter(|_| may_see(statement));
    let blocker = activity.blocker.as_ref().filter(|_| may_see(statement));
    let blocking = blocker.and_then(|one| one.statement.as_ref());
    vec![
        ("datname", text(statement.map(|one| &*one.database))),
        ("usename", user(statement)),
        ("application_name", text(statement.map(|one| &*one.application))),
        ("wait_event_type", text(wait.map(|(kind, _)| kind))),
        ("wait_event", text(wait.map(|(_, name)| name))),
        ("query", query(statement)),
        ("blocking_pid", blocker.map_or(Datum::Null, |one| Datum::Int4(one.pid))),
        ("blocking_usename", user(blocking)),
        ("blocking_state", text(blocker.filter(|_| may_see(blocking)).and_then(|one| one.state))),
        ("blocking_query", blocking.map_or(Datum::Null, |one| query(Some(one)))),
    ]
}
