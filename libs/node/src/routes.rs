//! The table of a process's HTTP routes. Each route states who may use it, and one gate checks that before the handler runs.
//!
//! Invariant: a route with any method but GET needs [`Audience::Operators`]. The table has no way to say otherwise.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, LazyLock};
use std::time::Instant;

use axum::Router;
use axum::extract::{ConnectInfo, Request, State};
use axum::handler::Handler;
use axum::http::{Method, StatusCode, header};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse, Response};
use axum::routing::{self, MethodRouter};
use serde_json::{Value, json};

use crate::access::{AccessPolicy, Audience};
use crate::http::Caller;
use crate::{BoxFuture, settings};

/// A request that the gate has refused.
#[derive(Debug)]
#[non_exhaustive]
pub struct RefusedRequest {
    /// The client.
    pub caller: Caller,
    /// The method and the path.
    pub request: String,
    /// The reason that the client was given.
    pub why: &'static str,
    /// The number of refusals since the last report, including this one.
    pub times: u64,
}

type Report = Box<dyn Fn(RefusedRequest) -> BoxFuture<'static, ()> + Send + Sync>;

struct Route {
    method: Method,
    path: String,
    audience: Audience,
    handler: MethodRouter,
}

/// HTTP routes whose handlers share the state `S`.
#[must_use]
pub struct Routes<S> {
    state: S,
    routes: Vec<Route>,
    gate: Gate,
}

impl<S> std::fmt::Debug for Routes<S> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_list().entries(self.routes.iter().map(|route| (&route.method, &route.path))).finish()
    }
}

impl<S: Clone + Send + Sync + 'static> Routes<S> {
    /// Creates an empty table whose requests `policy` authorizes.
    pub fn new(policy: AccessPolicy, state: S) -> Routes<S> {
        Routes { state, routes: Vec::new(), gate: Gate::new(Some(policy)) }
    }

    /// Creates an empty table with the policy that the process publishes with its settings.
    pub(crate) fn with_published_policy(state: S) -> Routes<S> {
        Routes { state, routes: Vec::new(), gate: Gate::new(None) }
    }

    /// Adds a GET route.
    pub fn get<T: 'static>(self, path: &str, audience: Audience, handler: impl Handler<T, S>) -> Routes<S> {
        self.add(Method::GET, path, audience, routing::get(handler))
    }

    /// Adds a POST route for operators.
    pub fn post<T: 'static>(self, path: &str, handler: impl Handler<T, S>) -> Routes<S> {
        self.add(Method::POST, path, Audience::Operators, routing::post(handler))
    }

    /// Adds a PATCH route for operators.
    pub fn patch<T: 'static>(self, path: &str, handler: impl Handler<T, S>) -> Routes<S> {
        self.add(Method::PATCH, path, Audience::Operators, routing::patch(handler))
    }

    /// Adds a DELETE route for operators.
    pub fn delete<T: 'static>(self, path: &str, handler: impl Handler<T, S>) -> Routes<S> {
        self.add(Method::DELETE, path, Audience::Operators, routing::delete(handler))
    }

    fn add(mut self, method: Method, path: &str, audience: Audience, handler: MethodRouter<S>) -> Routes<S> {
        let handler = handler.with_state(self.state.clone());
        self.routes.push(Route { method, path: path.to_owned(), audience, handler });
        self
    }

    /// Adds the routes of `other` below `prefix`. This table's policy authorizes them.
    pub fn nest<T>(mut self, prefix: &str, other: Routes<T>) -> Routes<S> {
        let moved = |route: Route| Route { path: format!("{prefix}{}", route.path), ..route };
        self.routes.extend(other.routes.into_iter().map(moved));
        self
    }

    /// Reports refusals to `report` instead of the log. It is called at most once a second.
    pub fn on_refusal(
        mut self,
        report: impl Fn(RefusedRequest) -> BoxFuture<'static, ()> + Send + Sync + 'static,
    ) -> Routes<S> {
        self.gate.report = Box::new(report);
        self
    }

    /// Describes each route, for `/routes`.
    pub(crate) fn describe(&self) -> impl Iterator<Item = Value> {
        let shown = |route: &Route| json!({ "method": route.method.as_str(), "path": route.path, "audience": route.audience });
        self.routes.iter().map(shown)
    }

    /// Returns a router that serves the routes behind the gate. It needs the [`ConnectInfo`] of a [`Caller`].
    pub fn into_router(self) -> Router {
        let gate = Arc::new(self.gate);
        let add = |router: Router, Route { path, audience, handler, .. }: Route| match audience {
            Audience::Everyone => router.route(&path, handler),
            _ => {
                router.route(&path, handler.route_layer(from_fn_with_state((gate.clone(), audience), admit)))
            }
        };
        self.routes.into_iter().fold(Router::new(), add).method_not_allowed_fallback(async || {
            failure(StatusCode::METHOD_NOT_ALLOWED, "this path has no such method")
        })
    }
}

struct Gate {
    /// `None` stands for the policy that the process publishes with its settings.
    policy: Option<AccessPolicy>,
    report: Report,
    /// The second of the last report, counted from 1.
    reported_s: AtomicU64,
    /// The number of refusals since the last report.
    unreported: AtomicU64,
}

impl Gate {
    fn new(policy: Option<AccessPolicy>) -> Gate {
        let log = |RefusedRequest { caller, request, why, times }| -> BoxFuture<'static, ()> {
            let address = caller.addr.ip().to_canonical();
            tracing::warn!(target: "audit", class = "login", %address, text = request, outcome = why, times, "HTTP request refused");
            Box::pin(async {})
        };
        Gate { policy, report: Box::new(log), reported_s: AtomicU64::new(0), unreported: AtomicU64::new(0) }
    }

    /// Counts a refusal. Returns the number of refusals to report, unless a report was made in this second.
    fn count_refusal(&self) -> Option<u64> {
        static START: LazyLock<Instant> = LazyLock::new(Instant::now);
        let now_s = START.elapsed().as_secs() + 1;
        self.unreported.fetch_add(1, Relaxed);
        (self.reported_s.swap(now_s, Relaxed) != now_s).then(|| self.unreported.swap(0, Relaxed))
    }
}

async fn admit(
    State((gate, audience)): State<(Arc<Gate>, Audience)>,
    ConnectInfo(caller): ConnectInfo<Caller>,
    request: Request,
    next: Next,
) -> Response {
    let policy = gate.policy.clone().unwrap_or_else(settings::published_policy);
    let Err((status, why)) = policy.authorize(audience, caller, request.method(), request.headers()) else {
        return next.run(request).await;
    };
    // A console asks once without a token to find out whether it needs one.
    let is_attempt = audience == Audience::Operators || request.headers().contains_key(header::AUTHORIZATION);
    if is_attempt && let Some(times) = gate.count_refusal() {
        let request = format!("{} {}", request.method(), request.uri().path());
        (gate.report)(RefusedRequest { caller, request, why, times }).await;
    }
    failure(status, why)
}

fn failure(status: StatusCode, why: &str) -> Response {
    let headers = [(header::CONTENT_TYPE, "application/json"), (header::CACHE_CONTROL, "no-store")];
    (status, headers, json!({ "error": why }).to_string()).into_response()
}
