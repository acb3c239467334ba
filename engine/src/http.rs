//! The engine's HTTP endpoints: `/metrics`, `/health`, and `/activity`, which shows each session's current statement as JSON.

use std::net::SocketAddr;

use axum::Router;
use axum::extract::{ConnectInfo, State};
use axum::http::{HeaderMap, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use sextant_node::access::AccessPolicy;
use sextant_node::http::{self, Caller};

use crate::front::EngineStatus;

/// Serves the endpoints at `listen`. Remote clients need `token` to see statements.
pub(crate) async fn serve(
    listen: SocketAddr,
    probe: &EngineStatus,
    token: Option<String>,
) -> std::io::Result<()> {
    let access = AccessPolicy::new(token);
    let routes = Router::new().route("/activity", get(activity)).with_state((probe.clone(), access.clone()));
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
    match access.check(caller, &headers) {
        Ok(()) => {
            let shown = serde_json::json!({ "sessions": probe.activity() }).to_string();
            ([(header::CONTENT_TYPE, "application/json")], shown).into_response()
        }
        Err((status, why)) => {
            let refused = serde_json::json!({ "error": why }).to_string();
            (status, [(header::CONTENT_TYPE, "application/json")], refused).into_response()
        }
    }
}
