//! The web console: pages that show the cluster's state and its engines' load, served by every metadata member at `/`.
//!
//! | path | contents |
//! | --- | --- |
//! | `/`, `/load` | the pages, with their scripts and `console.css`; these contain no cluster data |
//! | `/console/runbooks/SECTION` | one runbook of this build, as text |
//! | `/console/state` | the cluster's state as JSON. This and the following are for callers that [`AccessPolicy`] admits |
//! | `/console/engines` | the running engines |
//! | `/console/load/VOLUME/INSTANCE/FROM/TO` | a period of an engine's load history |
//!
//! Invariants: user-supplied text reaches the page as JSON and is inserted as text; the page loads no external resources and runs
//! only its own script, which the browser enforces; the cluster's state is collected at most once a second, however many viewers
//! there are.

mod gather;
mod load;

use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use axum::Router;
use axum::extract::{ConnectInfo, Path, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use serde_json::Value;
use sextant_node::access::AccessPolicy;
use sextant_node::http::Caller;
use tokio::sync::Mutex;

use crate::{ClusterView, MetaClient, MetaError};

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
        .route("/site.js", file("text/javascript; charset=utf-8", include_str!("site.js")))
        .route("/load", file("text/html; charset=utf-8", include_str!("load.html")))
        .route("/load.js", file("text/javascript; charset=utf-8", include_str!("load.js")))
        .route("/console/engines", get(engines))
        .route("/console/load/{volume}/{instance}/{from}/{to}", get(engine_load))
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

/// A response's status, and the reason for it.
type Failure = (StatusCode, String);

fn respond(answer: Result<impl ToString, Failure>) -> Response {
    let (status, text) = match answer {
        Ok(json) => (StatusCode::OK, json.to_string()),
        Err((status, error)) => (status, serde_json::json!({ "error": error }).to_string()),
    };
    let headers = [(header::CONTENT_TYPE, "application/json"), (header::CACHE_CONTROL, "no-store")];
    (status, headers, text).into_response()
}

fn group_is_silent(error: MetaError) -> Failure {
    let why =
        "The metadata group does not answer. Open volumes keep working, but no other volume can be opened";
    (StatusCode::SERVICE_UNAVAILABLE, format!("{why}: {error}"))
}

impl Console {
    fn admit(&self, caller: Caller, headers: &HeaderMap) -> Result<(), Failure> {
        self.access.check(caller, headers).map_err(|(status, why)| (status, why.to_owned()))
    }

    async fn view_for(&self, caller: Caller, headers: &HeaderMap) -> Result<ClusterView, Failure> {
        self.admit(caller, headers)?;
        self.client.with_call_timeout(gather::GROUP_TIMEOUT).cluster().await.map_err(group_is_silent)
    }

    async fn state_for(&self, caller: Caller, headers: &HeaderMap) -> Result<Arc<str>, Failure> {
        self.admit(caller, headers)?;
        let mut last = self.last.lock().await;
        if let Some((_, text)) = last.as_ref().filter(|(at, _)| at.elapsed() < FRESH) {
            return Ok(Arc::clone(text));
        }
        let state: Value =
            gather::gather(&self.client, self.access.token()).await.map_err(group_is_silent)?;
        let text: Arc<str> = state.to_string().into();
        *last = Some((Instant::now(), Arc::clone(&text)));
        Ok(text)
    }
}

async fn state(
    State(console): State<Arc<Console>>,
    ConnectInfo(caller): ConnectInfo<Caller>,
    headers: HeaderMap,
) -> Response {
    respond(console.state_for(caller, &headers).await)
}

async fn engines(
    State(console): State<Arc<Console>>,
    ConnectInfo(caller): ConnectInfo<Caller>,
    headers: HeaderMap,
) -> Response {
    respond(console.view_for(caller, &headers).await.map(|view| load::list_engines(&view)))
}

async fn engine_load(
    State(console): State<Arc<Console>>,
    ConnectInfo(caller): ConnectInfo<Caller>,
    Path(asked): Path<(u64, String, i64, i64)>,
    headers: HeaderMap,
) -> Response {
    respond(match console.view_for(caller, &headers).await {
        Ok(view) => load::ask_engine(&view, asked, console.access.token()).await,
        Err(failure) => Err(failure),
    })
}
