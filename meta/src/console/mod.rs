//! The web console: a single page that shows the cluster's state, served by every metadata member at `/`.
//!
//! | path | contents |
//! | --- | --- |
//! | `/` | the page, with `console.js` and `console.css`; these contain no cluster data |
//! | `/console/runbooks/SECTION` | one runbook of this build, as text |
//! | `/console/state` | the data as JSON, for callers that [`AccessPolicy`] admits |
//!
//! Invariants: user-supplied text reaches the page as JSON and is inserted as text; the page loads no external resources and runs
//! only its own script, which the browser enforces; the cluster's processes are polled at most once a second, however many viewers
//! there are.

mod gather;

use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use axum::Router;
use axum::extract::{ConnectInfo, Path, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use sextant_node::access::AccessPolicy;
use sextant_node::http::Caller;
use tokio::sync::Mutex;

use crate::MetaClient;

/// How long the collected state is cached.
const FRESH: Duration = Duration::from_secs(1);

const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; \
                      base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

static RUNBOOKS: OnceLock<&'static str> = OnceLock::new();

/// Gives this process's consoles the manual's page of runbooks. The binary supplies it, so that an edit of the
/// page does not rebuild this crate.
pub fn set_runbooks(page: &'static str) {
    RUNBOOKS.get_or_init(|| page);
}

struct Console {
    client: MetaClient,
    access: AccessPolicy,
    last: Mutex<Option<(Instant, Arc<str>)>>,
}

/// Returns the console's HTTP routes. `client` connects to the metadata group.
pub fn routes(client: MetaClient, token: Option<String>) -> Router {
    let console = Console { client, access: AccessPolicy::new(token), last: Mutex::default() };
    let file = |kind: &'static str, text: &'static str| {
        get(move || async move {
            let headers = [
                (header::CONTENT_TYPE, kind),
                (header::CONTENT_SECURITY_POLICY, POLICY),
                (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
                (header::REFERRER_POLICY, "no-referrer"),
                (header::CACHE_CONTROL, "no-cache"),
            ];
            (headers, text)
        })
    };
    Router::new()
        .route("/", file("text/html; charset=utf-8", include_str!("console.html")))
        .route("/console.js", file("text/javascript; charset=utf-8", include_str!("console.js")))
        .route("/console.css", file("text/css; charset=utf-8", include_str!("console.css")))
        .route("/console/state", get(state))
        .route("/console/runbooks/{section}", get(runbook))
        .with_state(Arc::new(console))
}

async fn runbook(Path(wanted): Path<String>) -> Result<&'static str, StatusCode> {
    let sections = RUNBOOKS.get().ok_or(StatusCode::NOT_FOUND)?.split("\n##");
    let anchor = |section: &str| section.lines().next().unwrap_or_default().to_lowercase().replace(' ', "-");
    let mut runbooks = sections.filter_map(|section| section.strip_prefix("# "));
    runbooks.find(|section| anchor(section) == wanted).ok_or(StatusCode::NOT_FOUND)
}

async fn state(
    State(console): State<Arc<Console>>,
    ConnectInfo(caller): ConnectInfo<Caller>,
    headers: HeaderMap,
) -> Response {
    let json = |status: StatusCode, text: String| {
        let headers = [(header::CONTENT_TYPE, "application/json"), (header::CACHE_CONTROL, "no-store")];
        (status, headers, text).into_response()
    };
    let failed = |status, error: String| json(status, serde_json::json!({ "error": error }).to_string());
    if let Err((status, why)) = console.access.check(caller, &headers) {
        return failed(status, why.to_owned());
    }
    let mut last = console.last.lock().await;
    if let Some((at, text)) = last.as_ref().filter(|(at, _)| at.elapsed() < FRESH) {
        tracing::trace!(age = ?at.elapsed(), "serving the console's cached response");
        return json(StatusCode::OK, text.to_string());
    }
    match gather::gather(&console.client, console.access.token()).await {
        Ok(state) => {
            let text: Arc<str> = state.to_string().into();
            *last = Some((Instant::now(), Arc::clone(&text)));
            json(StatusCode::OK, text.to_string())
        }
        Err(error) => failed(
            StatusCode::SERVICE_UNAVAILABLE,
            format!(
                "The metadata group does not answer. Open volumes keep working, but no other volume can be opened: {error}"
            ),
        ),
    }
}
