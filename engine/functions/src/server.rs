//! Server and connection information functions: addresses, start time and the current query.

use std::net::SocketAddr;

use sextant_expr::{EvalCx, Statement, Step, wait};
use sextant_session::SessionState;
use sextant_values::functions::Function;
use sextant_values::{Datum, FormatContext, SqlResult, SqlType, decode_text, function};

use super::{SessionFunction, WaitingFunction};

/// Returns this session's entry in the list of all sessions.
fn own(cx: &EvalCx<'_>) -> Option<SessionState> {
    let pid = cx.ctx.session().backend_pid;
    cx.ctx.sessions()?.all().into_iter().find(|session| session.pid == pid)
}

fn address(of: Option<SocketAddr>) -> SqlResult<Datum> {
    let Some(of) = of else { return Ok(Datum::Null) };
    decode_text(&of.ip().to_canonical().to_string(), SqlType::INET, &FormatContext::default())
}

fn port(of: Option<SocketAddr>) -> SqlResult<Datum> {
    Ok(of.map_or(Datum::Null, |of| Datum::Int4(i32::from(of.port()))))
}

fn reload(cx: &EvalCx<'_>) -> Step<Datum> {
    super::privileges::require_execute(cx, "pg_reload_conf")?;
    wait(move |host| {
        let Statement { db, ctx, .. } = host.statement();
        Box::pin(async move {
            // This engine comes first, so that it reloads even while the volume refuses writes.
            let has_server = ctx.sessions().inspect(|sessions| sessions.request_reload()).is_some();
            db.announce_settings_reload(ctx).await?;
            Ok(Datum::Bool(has_server))
        })
    })
}

pub(super) static WAITING: &[WaitingFunction] =
    &[function!(volatile "pg_reload_conf", [] -> BOOL, |cx, _| reload(cx))];

pub(super) static ALL: &[SessionFunction] = &[
    function!(stable "inet_client_addr", [] -> INET, |cx, _| address(own(cx).and_then(|own| own.client))),
    function!(stable "inet_client_port", [] -> INT4, |cx, _| port(own(cx).and_then(|own| own.client))),
    function!(stable "inet_server_addr", [] -> INET, |cx, _| address(cx.ctx.session().server)),
    function!(stable "inet_server_port", [] -> INT4, |cx, _| port(cx.ctx.session().server)),
    function!(stable "pg_postmaster_start_time", [] -> TIMESTAMPTZ, |cx, _| Ok(Datum::TimestampTz(cx.db()?.started))),
    function!(stable "pg_conf_load_time", [] -> TIMESTAMPTZ, |cx, _| {
        let reloaded = cx.ctx.sessions().and_then(|sessions| sessions.last_reload());
        Ok(Datum::TimestampTz(reloaded.unwrap_or(cx.db()?.started)))
    }),
    function!(volatile "current_query", [] -> TEXT, |cx, _| {
        let query = cx.ctx.sessions().and_then(|all| all.query(cx.ctx.session().backend_pid));
        Ok(query.map_or(Datum::Null, |query| Datum::text(&*query)))
    }),
    function!(stable "pg_trigger_depth", [] -> INT4, |cx, _| Ok(Datum::Int4(cx.ctx.trigger_depth() as i32))),
    function!(volatile "pg_jit_available", [] -> BOOL, |_, _| Ok(Datum::Bool(false))),
    // Marks a value that the binder has read from the catalog, so that it does not count as immutable.
    function!(stable "_from_catalog", [ANYELEMENT] -> ANYELEMENT, |_, a| Ok(a[0].clone())),
    // The server logs to standard error, so there is no log file.
    function!(volatile "pg_current_logfile", [] -> TEXT, |_, _| Ok(Datum::Null)),
    // The binder normally replaces this call with the argument's collation. This fallback reports the default collation.
    Function {
        strict: false,
        ..function!(stable "pg_collation_for", [ANY] -> TEXT, |_, _| Ok(Datum::text("\"default\"")))
    },
];
