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
use axum::extract::{Path, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde_json::Value;
use sextant_node::access::AccessPolicy;
use sextant_node::access::Audience::{Everyone, Readers};
use sextant_node::routes::Routes;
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

/// Returns a router for [`route_table`].
pub fn routes(client: MetaClient, token: Option<String>) -> Router {
    route_table(client, token).into_router()
}

/// Returns the console's HTTP routes. `client` connects to the metadata group.
pub fn route_table(client: MetaClient, token: Option<String>) -> Routes<()> {
    let access = AccessPolicy::new(token);
    let console = Console { client, access: access.clone(), last: Mutex::default() };
    let file = |kind: &'static str, text: &'static str| {
        move || async move {
            let headers = [
                (header::CONTENT_TYPE, kind),
                (header::CONTENT_SECURITY_POLICY, POLICY),
                (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
                (header::REFERRER_POLICY, "no-referrer"),
                (header::CACHE_CONTROL, "no-cache"),
            ];
            (headers, text)
        }
    };
    let data = Routes::new(access.clone(), Arc::new(console))
        .get("/engines", Readers, engines)
        .get("/load/{volume}/{instance}/{from}/{to}", Readers, engine_load)
        .get("/state", Readers, state)
        .get("/runbooks/{section}", Everyone, runbook);
    Routes::new(access, ())
        .get("/", Everyone, file("text/html; charset=utf-8", include_str!("console.html")))
        .get("/console.js", Everyone, file("text/javascript; charset=utf-8", include_str!("console.js")))
        .get("/console.css", Everyone, file("text/css; charset=utf-8", include_str!("console.css")))
        .get("/site.js", Everyone, file("text/javascript; charset=utf-8", include_str!("site.js")))
        .get("/load", Everyone, file("text/html; charset=utf-8", include_str!("load.html")))
        .get("/load.js", Everyone, file("text/javascript; charset=utf-8", include_str!("load.js")))
        .nest("/console", data)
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
    async fn view(&self) -> Result<ClusterView, Failure> {
        self.client.with_call_timeout(gather::GROUP_TIMEOUT).cluster().await.map_err(group_is_silent)
    }

    async fn state(&self) -> Result<Arc<str>, Failure> {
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

async fn state(State(console): State<Arc<Console>>) -> Response {
    respond(console.state().await)
}

async fn engines(State(console): State<Arc<Console>>) -> Response {
    respond(console.view().await.map(|view| load::list_engines(&view)))
}

async fn engine_load(
    State(console): State<Arc<Console>>,
    Path(asked): Path<(u64, String, i64, i64)>,
) -> Response {
    respond(match console.view().await {
        Ok(view) => load::ask_engine(&view, asked, console.access.token()).await,
        Err(failure) => Err(failure),
    })
}
