//! The HTTP API, which `openapi.json` describes, and the console's page of branches. The cluster's page is served at `/cluster/`.
//!
//! Invariant: an operation that has begun is finished even if its client disconnects.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Bytes;
use axum::extract::{ConnectInfo, FromRequestParts, Path, State};
use axum::http::request::Parts;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Map, Value, json};
use sextant_history::archive::LocalFuture;
use sextant_meta::MetaError;
use sextant_meta::limits::{LimitChange, VolumeLimits};
use sextant_meta::managed::{EndpointSettings, VolumeChange};
use sextant_node::access::AccessPolicy;
use sextant_node::access::Audience::{Everyone, TokenHolders};
use sextant_node::http::Caller;
use sextant_node::http_get;
use sextant_node::routes::Routes;
use sextant_volume::past::PointError;
use tokio::sync::{Semaphore, mpsc, oneshot};

use super::access;
use super::recovery_requests::{Restore, Rewind};
use crate::branch::BranchError;
use crate::managed::{CopyOptions, DEFAULT_ENDPOINT, DiffOptions, ManageError, Manager, NewBranch, Source};
use crate::moment::{self, parse_duration_or_never};

/// The number of operations that run at the same time. Further requests are refused.
const OPERATIONS_MAX: usize = 256;
const ENGINE_TIMEOUT: Duration = Duration::from_secs(2);
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; \
                      base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

/// An operation for the controller's thread.
type Job = Box<dyn FnOnce() -> LocalFuture<'static, ()> + Send>;

struct Api {
    manager: Manager,
    access: AccessPolicy,
    jobs: mpsc::UnboundedSender<Job>,
    operations: Arc<Semaphore>,
}

/// Returns the routes, and a future that runs their operations. It must be polled in a `LocalSet`.
pub(super) fn routes(manager: Manager, token: Option<String>) -> (Routes<()>, impl Future<Output = ()>) {
    let file = |kind: &'static str, text: &'static str| {
        let headers = [
            (header::CONTENT_TYPE, kind),
            (header::CONTENT_SECURITY_POLICY, POLICY),
            (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
            (header::REFERRER_POLICY, "same-origin"),
            (header::CACHE_CONTROL, "no-cache"),
        ];
        move || async move { (headers, text) }
    };
    let (jobs, mut queue) = mpsc::unbounded_channel::<Job>();
    let (client, access) = (manager.client.clone(), AccessPolicy::new(token.clone()));
    let api =
        Api { manager, access: access.clone(), jobs, operations: Arc::new(Semaphore::new(OPERATIONS_MAX)) };
    let api = Routes::new(access.clone(), Arc::new(api))
        .get("/openapi.json", Everyone, file("application/json", include_str!("openapi.json")))
        .get("/branches", TokenHolders, list)
        .post("/branches", create)
        .get("/branches/{name}", TokenHolders, describe)
        .patch("/branches/{name}", update)
        .delete("/branches/{name}", delete)
        .get("/branches/{name}/limits", TokenHolders, limits)
        .patch("/branches/{name}/limits", change_limits)
        .post("/branches/{name}/diff", diff)
        .post("/branches/{name}/reset", reset)
        .post("/branches/{name}/restore", restore)
        .post("/branches/{name}/rewind", rewind)
        .post("/branches/{name}/stop", stop)
        .get("/branches/{name}/statements", TokenHolders, statements);
    let routes = Routes::new(access, ())
        .get("/", Everyone, file("text/html; charset=utf-8", include_str!("branches.html")))
        .get("/branches.js", Everyone, file("text/javascript; charset=utf-8", include_str!("branches.js")))
        .get("/branches.css", Everyone, file("text/css; charset=utf-8", include_str!("branches.css")))
        .nest("/api/v1", api)
        .nest("/cluster", sextant_meta::console_route_table(client.clone(), token))
        .on_refusal(move |refused| Box::pin(access::record_refusal(client.clone(), refused)));
    (routes, async move {
        while let Some(job) = queue.recv().await {
            tokio::task::spawn_local(job());
        }
    })
}

fn respond(status: StatusCode, body: &impl Serialize) -> Response {
    let headers = [(header::CONTENT_TYPE, "application/json"), (header::CACHE_CONTROL, "no-store")];
    (status, headers, serde_json::to_string(body).unwrap_or_default()).into_response()
}

fn failure(status: StatusCode, error: impl ToString) -> Response {
    respond(status, &json!({ "error": error.to_string() }))
}

fn status_of(error: &ManageError) -> StatusCode {
    match error {
        ManageError::Meta(error) | ManageError::Branch(BranchError::Meta(error)) => match error {
            MetaError::UnknownVolume { .. } | MetaError::VolumeDropped { .. } => StatusCode::NOT_FOUND,
            MetaError::Refused { .. } => StatusCode::CONFLICT,
            _ => StatusCode::SERVICE_UNAVAILABLE,
        },
        ManageError::Branch(BranchError::NotArchived { .. } | BranchError::NoRestorePoint { .. }) => {
            StatusCode::NOT_FOUND
        }
        ManageError::Invalid(_)
        | ManageError::Branch(
            BranchError::NoSuchTime { .. }
            | BranchError::Point(PointError::Future { .. } | PointError::Undated { .. }),
        ) => StatusCode::BAD_REQUEST,
        ManageError::Conflict(_)
        | ManageError::Branch(
            BranchError::ReusedName { .. }
            | BranchError::NotRewound { .. }
            | BranchError::PreviousVolumeDropped { .. }
            | BranchError::ForeignRestorePoint { .. }
            | BranchError::Point(PointError::Unwritten { .. }),
        ) => StatusCode::CONFLICT,
        _ => StatusCode::SERVICE_UNAVAILABLE,
    }
}

/// A client that the table of routes has admitted.
struct Admitted {
    api: Arc<Api>,
    caller: Caller,
    /// The method and the path of a request that asks for a change.
    change: Option<String>,
}

impl FromRequestParts<Arc<Api>> for Admitted {
    type Rejection = Response;

    async fn from_request_parts(parts: &mut Parts, api: &Arc<Api>) -> Result<Admitted, Response> {
        let ConnectInfo(caller) = ConnectInfo::<Caller>::from_request_parts(parts, api)
            .await
            .map_err(IntoResponse::into_response)?;
        let change = (!parts.method.is_safe()).then(|| format!("{} {}", parts.method, parts.uri.path()));
        Ok(Admitted { api: Arc::clone(api), caller, change })
    }
}

impl Admitted {
    /// Runs an operation on the controller's thread. The audit trail names the client as its operator.
    async fn run<T: Serialize>(
        self,
        success: StatusCode,
        operation: impl AsyncFnOnce(&Manager) -> Result<T, ManageError> + Send + 'static,
    ) -> Response {
        let Ok(turn) = Arc::clone(&self.api.operations).try_acquire_owned() else {
            return failure(
                StatusCode::SERVICE_UNAVAILABLE,
                "too many requests are running; nothing was changed. Try again",
            );
        };
        let mut manager = self.api.manager.clone();
        manager.client = manager.client.with_operator(&access::operator(self.caller));
        let (sender, answer) = oneshot::channel();
        let job: Job = Box::new(move || {
            Box::pin(async move {
                let outcome = operation(&manager).await;
                let failed = self.change.zip(outcome.as_ref().err().map(ToString::to_string));
                // The client may be gone.
                let _ =
                    sender.send(outcome.map_or_else(
                        |error| failure(status_of(&error), error),
                        |body| respond(success, &body),
                    ));
                if let Some((request, why)) = failed {
                    access::record_failure(&manager.client, self.caller, request, &why).await;
                }
                drop(turn);
            })
        });
        // If the controller is stopping, the job is dropped, and so is its sender.
        let _ = self.api.jobs.send(job);
        answer
            .await
            .unwrap_or_else(|_| failure(StatusCode::SERVICE_UNAVAILABLE, "the controller is stopping"))
    }
}

fn parse<T: DeserializeOwned>(body: &[u8]) -> Result<T, ManageError> {
    let body = if body.is_empty() { b"{}" } else { body };
    serde_json::from_slice(body)
        .map_err(|error| ManageError::Invalid(format!("the request's body is not valid: {error}")))
}

/// Tells a field that is null from one that is absent.
fn present<'de, D: Deserializer<'de>, T: Deserialize<'de>>(field: D) -> Result<Option<T>, D::Error> {
    T::deserialize(field).map(Some)
}

fn seconds(duration: Option<&str>) -> Result<Option<u64>, ManageError> {
    duration.map_or(Ok(None), parse_duration_or_never).map_err(ManageError::Invalid)
}

fn time(text: Option<&str>) -> Result<Option<moment::Moment>, ManageError> {
    text.map(moment::parse).transpose().map_err(ManageError::Invalid)
}

/// Returns `settings` with the given fields replaced.
fn patched(settings: EndpointSettings, fields: Map<String, Value>) -> Result<EndpointSettings, ManageError> {
    let mut merged = json!(settings);
    fields.into_iter().for_each(|(name, value)| merged[name] = value);
    let settings: EndpointSettings = parse(merged.to_string().as_bytes())?;
    settings.check().map(|()| settings).map_err(|why| ManageError::Invalid(why.to_owned()))
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Creation {
    name: String,
    /// Null asks for an empty volume.
    #[serde(default, deserialize_with = "present")]
    from: Option<Option<String>>,
    at: Option<String>,
    expires: Option<String>,
    #[serde(default)]
    schema_only: bool,
    #[serde(default)]
    keep_passwords: bool,
    #[serde(default)]
    keep_user_mappings: bool,
    #[serde(default)]
    masked: bool,
    #[serde(default)]
    keep_unlabelled: bool,
    key: Option<String>,
    jobs: Option<u16>,
    #[serde(default)]
    dry_run: bool,
    #[serde(default)]
    endpoint: Map<String, Value>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Update {
    protected: Option<bool>,
    #[serde(default, deserialize_with = "present")]
    expires: Option<Option<String>>,
    /// Null removes the endpoint.
    #[serde(default, deserialize_with = "present")]
    endpoint: Option<Option<Map<String, Value>>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Reset {
    at: Option<String>,
    key: Option<String>,
    jobs: Option<u16>,
    #[serde(default)]
    new_password: bool,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Diff {
    base: Option<String>,
    at: Option<String>,
    database: Option<String>,
}

/// Null removes a limit.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct LimitsUpdate {
    #[serde(default, deserialize_with = "present")]
    size_bytes: Option<Option<u64>>,
    #[serde(default, deserialize_with = "present")]
    write_bytes_per_s: Option<Option<u64>>,
}

async fn list(client: Admitted) -> Response {
    client.run(StatusCode::OK, async |manager: &Manager| manager.list_with_details().await).await
}

async fn describe(client: Admitted, Path(name): Path<String>) -> Response {
    client
        .run(StatusCode::OK, async move |manager: &Manager| manager.describe_with_details(&name).await)
        .await
}

async fn create(client: Admitted, body: Bytes) -> Response {
    let asked = parse::<Creation>(&body);
    let status =
        if asked.as_ref().is_ok_and(|asked| asked.dry_run) { StatusCode::OK } else { StatusCode::CREATED };
    let operation = async move |manager: &Manager| {
        let asked = asked?;
        let at = time(asked.at.as_deref())?;
        let options = CopyOptions {
            is_masked: asked.masked,
            keeps_unlabelled: asked.keep_unlabelled,
            key: asked.key,
            jobs: asked.jobs,
            keeps_passwords: asked.keep_passwords,
            keeps_user_mappings: asked.keep_user_mappings,
            ..CopyOptions::default()
        };
        let invalid = |why: &str| Err(ManageError::Invalid(why.to_owned()));
        let source = match asked.from.unwrap_or_else(|| Some("main".to_owned())) {
            _ if asked.masked && asked.schema_only => {
                return invalid("a branch cannot be both masked and schema_only");
            }
            Some(parent) if asked.dry_run => return manager.plan_masking(&parent, at, &options).await,
            Some(parent) if asked.schema_only || asked.masked => Source::Schema { parent, at },
            Some(parent) => Source::Data { parent, at },
            None if at.is_none() && !asked.schema_only && !asked.dry_run => Source::Empty,
            None => return invalid("at, schema_only and dry_run need a parent in from"),
        };
        let (expires_s, endpoint) =
            (seconds(asked.expires.as_deref())?, patched(DEFAULT_ENDPOINT, asked.endpoint)?);
        let new = NewBranch { name: asked.name, source, expires_s, endpoint };
        manager.describe_created(&new.name, manager.create_with_options(&new, &options).await?).await
    };
    client.run(status, operation).await
}

async fn diff(client: Admitted, Path(name): Path<String>, body: Bytes) -> Response {
    let operation = async move |manager: &Manager| {
        let Diff { base, at, database } = parse(&body)?;
        manager
            .diff(&name, &DiffOptions { base, at: time(at.as_deref())?, database, ..DiffOptions::default() })
            .await
    };
    client.run(StatusCode::OK, operation).await
}

async fn update(client: Admitted, Path(name): Path<String>, body: Bytes) -> Response {
    let operation = async move |manager: &Manager| {
        let asked: Update = parse(&body)?;
        let settings = manager.endpoint_settings(&name).await?;
        let endpoint = asked
            .endpoint
            .map(|fields| fields.map(|fields| patched(settings, fields)).transpose())
            .transpose()?;
        // The expiry time is changed first, because only it can be refused.
        if let Some(expires) = asked.expires {
            manager.expire_after(&name, seconds(expires.as_deref())?).await?;
        }
        for change in endpoint
            .map(VolumeChange::SetEndpoint)
            .into_iter()
            .chain(asked.protected.map(VolumeChange::Protect))
        {
            manager.change(&name, change).await?;
        }
        manager.describe_with_details(&name).await
    };
    client.run(StatusCode::OK, operation).await
}

async fn limits(client: Admitted, Path(name): Path<String>) -> Response {
    let operation = async move |manager: &Manager| {
        manager.client.volume_summary(&name).await.map(|summary| summary.limits).map_err(ManageError::Meta)
    };
    client.run(StatusCode::OK, operation).await
}

async fn change_limits(client: Admitted, Path(name): Path<String>, body: Bytes) -> Response {
    let operation = async move |manager: &Manager| {
        let asked: LimitsUpdate = parse(&body)?;
        let changes =
            [asked.size_bytes.map(LimitChange::Size), asked.write_bytes_per_s.map(LimitChange::WriteRate)];
        let changes: Vec<LimitChange> = changes.into_iter().flatten().collect();
        VolumeLimits::default().changed(&changes).map_err(|why| ManageError::Invalid(why.to_owned()))?;
        manager.client.limit_volume(&name, changes).await.map_err(ManageError::Meta)
    };
    client.run(StatusCode::OK, operation).await
}

async fn delete(client: Admitted, Path(name): Path<String>) -> Response {
    let operation = async move |manager: &Manager| {
        manager.delete(&name).await.map(|()| json!({ "name": name, "state": "deleted" }))
    };
    client.run(StatusCode::OK, operation).await
}

async fn reset(client: Admitted, Path(name): Path<String>, body: Bytes) -> Response {
    let operation = async move |manager: &Manager| {
        let Reset { at, key, jobs, new_password } = parse(&body)?;
        let options = CopyOptions { key, jobs, has_new_password: new_password, ..CopyOptions::default() };
        manager
            .describe_created(&name, manager.reset_with_options(&name, time(at.as_deref())?, &options).await?)
            .await
    };
    client.run(StatusCode::OK, operation).await
}

async fn restore(client: Admitted, Path(name): Path<String>, body: Bytes) -> Response {
    let operation = async move |manager: &Manager| parse::<Restore>(&body)?.run(manager, name).await;
    client.run(StatusCode::OK, operation).await
}

async fn rewind(client: Admitted, Path(name): Path<String>, body: Bytes) -> Response {
    let operation = async move |manager: &Manager| parse::<Rewind>(&body)?.run(manager, name).await;
    client.run(StatusCode::OK, operation).await
}

async fn stop(client: Admitted, Path(name): Path<String>) -> Response {
    let operation = async move |manager: &Manager| {
        manager.stop(&name).await?;
        manager.describe_with_details(&name).await
    };
    client.run(StatusCode::OK, operation).await
}

/// Returns what the volume's writer has spent its time on. An idle endpoint is not started for this.
async fn statements(client: Admitted, State(api): State<Arc<Api>>, Path(name): Path<String>) -> Response {
    let operation = async move |manager: &Manager| {
        let Some(writer) = manager.client.volume(&name).await?.writer else {
            return Ok(json!({ "statements": [], "waits_s": {} }));
        };
        let (answer, commits) = tokio::join!(
            http_get::get_json_authenticated(&writer.http, "/statements", api.access.token(), ENGINE_TIMEOUT),
            http_get::metric(&writer.http, "sextant_volume_commit_wait_seconds_sum", ENGINE_TIMEOUT),
        );
        let checked = |answer: Value| {
            if answer["waits_s"].is_object() { Ok(answer) } else { Err(answer["error"].to_string()) }
        };
        let mut answer =
            answer.and_then(checked).map_err(|why| ManageError::Engine { instance: writer.instance, why })?;
        answer["waits_s"]["commits"] = commits.ok().flatten().unwrap_or_default().into();
        Ok(answer)
    };
    client.run(StatusCode::OK, operation).await
}
