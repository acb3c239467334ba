//! The `/metrics` and `/health` endpoints of every process.
//!
//! `/metrics` serves the default registry of the `prometheus` crate in text format. `/health` returns 200 if the process can do
//! its work and 503 otherwise, with the same JSON in both cases. [`crate::settings`] implements `/config`. A role may add its own
//! [`Routes`], and `/routes` lists them all.

use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};

use axum::Router;
use axum::extract::State;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use prometheus::TextEncoder;
use serde_json::Value;

use crate::access::Audience;
pub use crate::http_port::Caller;
use crate::http_port::HttpPort;
use crate::routes::Routes;
use crate::{cluster_transport, drive_scope, net, settings};

/// The response of `/health`.
#[derive(Debug, Clone)]
pub struct Health {
    /// Whether the process can do its work now.
    pub ok: bool,
    /// Role-specific facts, shown under `detail`.
    pub detail: serde_json::Value,
}

type Probe = Arc<dyn Fn() -> Health + Send + Sync>;

/// Binds `listen`, serves `/metrics` and `/health` in a separate task, and returns once the port is open. A
/// bind error names the address. `health` is called once per request and must not block.
pub async fn serve(
    listen: SocketAddr,
    health: impl Fn() -> Health + Send + Sync + 'static,
) -> std::io::Result<()> {
    start(listen, Arc::new(health), Router::new(), Vec::new()).await
}

/// Like [`serve`], but with additional routes. Their handlers can identify the client through the
/// [`ConnectInfo`](axum::extract::ConnectInfo) of a [`Caller`].
pub async fn serve_routes<S: Clone + Send + Sync + 'static>(
    listen: SocketAddr,
    health: impl Fn() -> Health + Send + Sync + 'static,
    routes: Routes<S>,
) -> std::io::Result<()> {
    let listed = routes.describe().collect();
    start(listen, Arc::new(health), routes.into_router(), listed).await
}

/// Like [`serve_routes`], but the handlers must authorize their requests themselves, and `/routes` omits them.
#[deprecated(since = "0.4.0", note = "use `serve_routes`, which authorizes every request")]
pub async fn serve_with_routes(
    listen: SocketAddr,
    health: impl Fn() -> Health + Send + Sync + 'static,
    routes: Router,
) -> std::io::Result<()> {
    start(listen, Arc::new(health), routes, Vec::new()).await
}

async fn start(listen: SocketAddr, probe: Probe, routes: Router, listed: Vec<Value>) -> std::io::Result<()> {
    let listener = net::bind(listen, "HTTP (/metrics, /health)").await.map_err(std::io::Error::from)?;
    cluster_transport::register_metric();
    let list = Arc::new(OnceLock::<String>::new());
    let shown = Arc::clone(&list);
    let show_list = move || {
        std::future::ready((
            [(header::CONTENT_TYPE, "application/json")],
            shown.get().cloned().unwrap_or_default(),
        ))
    };
    let common = Routes::with_published_policy(probe)
        .get("/metrics", Audience::Everyone, metrics)
        .get("/health", Audience::Everyone, report)
        .get("/routes", Audience::Readers, show_list)
        .get("/config", Audience::Readers, settings::answer)
        .post("/config", settings::set);
    list.get_or_init(|| common.describe().chain(listed).collect::<Value>().to_string());
    let router = common.into_router().merge(routes);
    tokio::spawn(async move {
        let service = router.into_make_service_with_connect_info::<Caller>();
        if let Err(error) = axum::serve(HttpPort::open(listener, listen), service).await {
            tracing::error!(%listen, %error, "the HTTP server stopped: /metrics and /health are unavailable");
        }
    });
    Ok(())
}

/// Gathers the metrics on a blocking thread, so that a storage node's single thread keeps serving and a hung file system stalls
/// only the scrape.
async fn metrics() -> Response {
    let encode = || TextEncoder::new().encode_to_string(&drive_scope::gather());
    let failed = |error: String| (StatusCode::INTERNAL_SERVER_ERROR, error).into_response();
    match tokio::task::spawn_blocking(encode).await {
        Ok(Ok(text)) => ([(header::CONTENT_TYPE, prometheus::TEXT_FORMAT)], text).into_response(),
        Ok(Err(error)) => failed(error.to_string()),
        Err(error) => failed(error.to_string()),
    }
}

async fn report(State(probe): State<Probe>) -> Response {
    let health = probe();
    let status = if health.ok { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
    let process = crate::conditions::SelfReport::now();
    let body =
        serde_json::json!({ "ok": health.ok, "detail": health.detail, "process": process }).to_string();
    (status, [(header::CONTENT_TYPE, "application/json")], body).into_response()
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `serve_with_routes`")]
#[allow(deprecated)]
pub use self::serve_with_routes as serve_with;

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicBool, Ordering};

    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    async fn get(addr: SocketAddr, path: &str) -> String {
        let mut stream = tokio::net::TcpStream::connect(addr).await.expect("connect");
        let request = format!("GET {path} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
        stream.write_all(request.as_bytes()).await.expect("send");
        let mut answer = String::new();
        stream.read_to_string(&mut answer).await.expect("answer");
        answer
    }

    #[tokio::test]
    async fn health_and_metrics_answer() {
        let ok = Arc::new(AtomicBool::new(true));
        let seen = ok.clone();
        let addr = crate::testing::reserve_address();
        serve(addr, move || Health {
            ok: seen.load(Ordering::SeqCst),
            detail: serde_json::json!({ "role": "test" }),
        })
        .await
        .expect("serves");
        let counter = prometheus::IntCounter::new("sextant_node_test_total", "test").expect("valid name");
        prometheus::register(Box::new(counter.clone())).expect("registers");
        counter.inc();

        let healthy = get(addr, "/health").await;
        assert!(healthy.starts_with("HTTP/1.1 200"), "{healthy}");
        assert!(healthy.contains(r#"{"detail":{"role":"test"},"ok":true,"process":{"#), "{healthy}");
        ok.store(false, Ordering::SeqCst);
        assert!(get(addr, "/health").await.starts_with("HTTP/1.1 503"));
        let metrics = get(addr, "/metrics").await;
        for series in ["sextant_node_test_total 1", "process_open_fds ", "process_resident_memory_bytes "] {
            assert!(metrics.contains(series), "{series} in {metrics}");
        }
        assert!(get(addr, "/other").await.starts_with("HTTP/1.1 404"));
    }

    #[tokio::test]
    async fn a_taken_port_is_named() {
        let taken = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let addr = taken.local_addr().expect("address");
        let error = serve(addr, || Health { ok: true, detail: serde_json::Value::Null }).await;
        let error = error.expect_err("taken").to_string();
        assert!(error.contains(&addr.to_string()) && error.contains("HTTP"), "{error}");
    }
}
