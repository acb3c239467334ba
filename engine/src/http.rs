//! The engine's HTTP endpoints: `/metrics` and `/health`; `/activity`, which shows each session's current statement as JSON;
//! `/statements`, which shows the statements that took the most time, and what sessions waited for; `/purge-holders`, which
//! names what holds purge back; and `/load/FROM/TO`, which shows a period of the load history.

use std::net::SocketAddr;

use axum::extract::{Path, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde_json::{Value, json};
use sextant_node::access::{AccessPolicy, Audience, Refusal};
use sextant_node::http;
use sextant_node::routes::Routes;
use sextant_pages::waits;

use crate::front::EngineStatus;
use crate::server::Names;

/// The number of statements that `/statements` shows.
const TOP_STATEMENTS: usize = 20;

/// Serves the endpoints at `listen`. Remote clients need `token` to see statements.
pub(crate) async fn serve(
    listen: SocketAddr,
    probe: &EngineStatus,
    token: Option<String>,
) -> std::io::Result<()> {
    let routes = Routes::new(AccessPolicy::new(token), probe.clone())
        .get("/activity", Audience::Readers, activity)
        .get("/statements", Audience::Readers, statements)
        .get("/purge-holders", Audience::Readers, purge_holders)
        .get("/load/{from}/{to}", Audience::Readers, load)
        .get("/follow", Audience::Peers, crate::replica::serve_follower)
        .get("/running/{lsn}", Audience::Peers, crate::replica::serve_running)
        .get("/newest", Audience::Everyone, crate::replica::serve_newest);
    let health = probe.clone();
    http::serve_routes(listen, move || health.health(), routes).await
}

async fn activity(State(probe): State<EngineStatus>) -> Response {
    respond(Ok(json!({ "sessions": probe.activity() })))
}

async fn purge_holders(State(probe): State<EngineStatus>) -> Response {
    let report = probe.open_server().map(|server| server.purge_report(Names::Shown));
    respond(Ok(report.unwrap_or_else(|| json!({ "holders": [] }))))
}

async fn statements(State(probe): State<EngineStatus>) -> Response {
    let mut all = Vec::new();
    if let Some(server) = probe.open_server() {
        for database in server.database().open_databases().await {
            let name = database.name();
            all.extend(
                database.statements.all().into_iter().map(|entry| (entry.counters(), entry, name.clone())),
            );
        }
    }
    all.sort_by(|a, b| b.0.total.total_cmp(&a.0.total));
    let top = all.iter().take(TOP_STATEMENTS).map(|(counters, entry, database)| {
        json!({
            "database": database.as_deref(),
            "query": entry.text,
            "calls": counters.calls,
            "rows": counters.rows,
            "total_ms": counters.total,
        })
    });
    let waited = waits::total_wait_times();
    let waits = json!({ "storage_reads": waited.pages.as_secs_f64(), "locks": waited.locks.as_secs_f64() });
    respond(Ok(json!({ "statements": top.collect::<Vec<_>>(), "waits_s": waits })))
}

async fn load(State(probe): State<EngineStatus>, Path(span): Path<(i64, i64)>) -> Response {
    let periods: Vec<_> = probe.load_history().lock().periods().cloned().collect();
    let now = crate::server::unix_time().as_secs().cast_signed();
    respond(crate::load_report::report(&periods, now, span).map_err(|why| (StatusCode::BAD_REQUEST, why)))
}

fn respond(answer: Result<Value, Refusal>) -> Response {
    let (status, body) = match answer {
        Ok(body) => (StatusCode::OK, body),
        Err((status, why)) => (status, json!({ "error": why })),
    };
    (status, [(header::CONTENT_TYPE, "application/json")], body.to_string()).into_response()
}
