//! The engine's HTTP endpoints: `/metrics` and `/health`; `/activity`, which shows each session's current statement as JSON;
//! `/statements`, which shows the statements that took the most time, and what sessions waited for; and `/load/FROM/TO`, which
//! shows a period of the load history.

use std::net::SocketAddr;

use axum::Router;
use axum::extract::{ConnectInfo, Path, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use serde_json::{Value, json};
use sextant_node::access::{AccessPolicy, Refusal};
use sextant_node::http::{self, Caller};
use sextant_pages::waits;

use crate::front::EngineStatus;

/// The number of statements that `/statements` shows.
const TOP_STATEMENTS: usize = 20;

/// Serves the endpoints at `listen`. Remote clients need `token` to see statements.
pub(crate) async fn serve(
    listen: SocketAddr,
    probe: &EngineStatus,
    token: Option<String>,
) -> std::io::Result<()> {
    let access = AccessPolicy::new(token);
    let routes = Router::new().route("/activity", get(activity)).route("/statements", get(statements));
    let routes = routes.route("/load/{from}/{to}", get(load)).with_state((probe.clone(), access.clone()));
    let routes = routes.merge(crate::replica::route(probe.clone(), access));
    let routes = routes.merge(crate::replica::newest_route(probe.clone()));
    let health = probe.clone();
    http::serve_with_routes(listen, move || health.health(), routes).await
}

async fn activity(
    State((probe, access)): State<(EngineStatus, AccessPolicy)>,
    ConnectInfo(caller): ConnectInfo<Caller>,
    headers: HeaderMap,
) -> Response {
    respond(access.check(caller, &headers).map(|()| json!({ "sessions": probe.activity() })))
}

async fn statements(
    State((probe, access)): State<(EngineStatus, AccessPolicy)>,
    ConnectInfo(caller): ConnectInfo<Caller>,
    headers: HeaderMap,
) -> Response {
    if let Err(refusal) = access.check(caller, &headers) {
        return respond(Err(refusal));
    }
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

async fn load(
    State((probe, access)): State<(EngineStatus, AccessPolicy)>,
    ConnectInfo(caller): ConnectInfo<Caller>,
    Path(span): Path<(i64, i64)>,
    headers: HeaderMap,
) -> Response {
    respond(access.check(caller, &headers).and_then(|()| {
        let periods: Vec<_> = probe.load_history().lock().periods().cloned().collect();
        let now = crate::server::unix_time().as_secs().cast_signed();
        crate::load_report::report(&periods, now, span).map_err(|why| (StatusCode::BAD_REQUEST, why))
    }))
}

fn respond(answer: Result<Value, Refusal>) -> Response {
    let (status, body) = match answer {
        Ok(body) => (StatusCode::OK, body),
        Err((status, why)) => (status, json!({ "error": why })),
    };
    (status, [(header::CONTENT_TYPE, "application/json")], body.to_string()).into_response()
}
