//! A replica's view of its writer. A statement that must see every previously acknowledged commit asks the writer for the latest
//! LSN through the `/newest` HTTP route. Concurrent statements share one request. `/running/LSN` gives it the running transactions of
//! a snapshot.

use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::extract::{Path, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde_json::{Value, json};
use sextant_node::http_get;
use sextant_redo::Lsn;
use sextant_resources::sync::Mutex;
use sextant_sql::{FollowerState, ReceiverState, Replication};
use sextant_tables::txn::RunningTransactions;
use sextant_values::{SqlError, SqlResult, sqlstate};
use sextant_volume::follow::ReplicaStore;
use sextant_volume::{BoxFuture, LogStore};

use crate::front::EngineStatus;
use crate::session::codes;

/// The timeout for the writer's response.
const TIMEOUT: Duration = Duration::from_secs(2);
/// The delay before a failed request is retried.
const PAUSE: Duration = Duration::from_millis(20);
/// The number of attempts before the statement fails. Retrying leaves time for a failover.
const TRIES: u32 = 50;
const NOT_WRITER: &str = "the engine is not the volume's writer";

/// The writer that this replica follows.
pub(super) struct Writer {
    /// The writer's HTTP address.
    address: Arc<Mutex<String>>,
    token: Option<String>,
    store: Arc<ReplicaStore>,
    /// The time of the last request, and its result.
    answer: tokio::sync::Mutex<Option<(Instant, Lsn)>>,
}

impl std::fmt::Debug for Writer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "the writer at {}, applied to {}", *self.address.lock(), self.store.applied_lsn())
    }
}

impl Writer {
    pub(super) fn new(
        address: Arc<Mutex<String>>,
        token: Option<String>,
        store: Arc<ReplicaStore>,
    ) -> Writer {
        Writer { address, token, store, answer: tokio::sync::Mutex::default() }
    }

    async fn ask(&self) -> SqlResult<Lsn> {
        let came = Instant::now();
        let mut answer = self.answer.lock().await;
        if let Some((_, lsn)) = answer.filter(|(asked, _)| *asked >= came) {
            return Ok(lsn);
        }
        let mut why = String::new();
        for _ in 0..TRIES {
            let (asked, address) = (Instant::now(), self.address.lock().clone());
            match fetch_commit_lsn(&address).await {
                Ok(lsn) => {
                    *answer = Some((asked, lsn));
                    return Ok(lsn);
                }
                Err(error) => why = error,
            }
            tokio::time::sleep(PAUSE).await;
        }
        let message = format!("could not get the latest commit position from the writer: {why}");
        Err(SqlError::new(codes::CONNECTION_FAILURE, message)
            .hint("Try again, or use a different sextant.read_consistency setting."))
    }

    async fn ask_for_running(&self, snapshot: Lsn) -> SqlResult<RunningTransactions> {
        let (path, mut why) = (format!("/running/{}", snapshot.0), String::new());
        for _ in 0..TRIES {
            let address = self.address.lock().clone();
            match http_get::get_json_authenticated(&address, &path, self.token.as_deref(), TIMEOUT).await {
                Ok(reported) => {
                    match (serde_json::from_value(reported["running"].clone()), &reported["error"]) {
                        (Ok(Some((xmin, xmax, others))), _) => {
                            return Ok(RunningTransactions { xmin, xmax, others });
                        }
                        (_, Value::String(error)) => why.clone_from(error),
                        _ => {
                            let message =
                                "the writer no longer knows the running transactions of this snapshot";
                            return Err(SqlError::new(sqlstate::SERIALIZATION_FAILURE, message)
                                .hint("Retry the transaction."));
                        }
                    }
                }
                Err(error) => why = error,
            }
            tokio::time::sleep(PAUSE).await;
        }
        let message = format!("could not get the running transactions from the writer: {why}");
        Err(SqlError::new(codes::CONNECTION_FAILURE, message).hint(
            "Run the statement on the writer, or try again. The writer must run version 0.5.0 or later.",
        ))
    }
}

/// Asks the engine at the HTTP `address` for the LSN that covers all acknowledged commits.
pub(super) async fn fetch_commit_lsn(address: &str) -> Result<Lsn, String> {
    let reported = http_get::get_json(address, "/newest", TIMEOUT).await?;
    reported["newest"].as_u64().map(Lsn).ok_or_else(|| {
        reported["error"].as_str().unwrap_or("the writer's Sextant version is too old").to_owned()
    })
}

impl Replication for Writer {
    fn followers(&self) -> Vec<FollowerState> {
        Vec::new()
    }

    fn receiver(&self) -> Option<ReceiverState> {
        let store = &self.store;
        let from = self.address.lock().clone();
        Some(ReceiverState {
            from,
            applied: store.applied_lsn(),
            visible: store.vdl(),
            said_at: store.visible_lsn_time(),
        })
    }

    fn end(&self) -> Lsn {
        self.store.vdl()
    }

    fn newest(&self) -> BoxFuture<'_, SqlResult<Lsn>> {
        Box::pin(self.ask())
    }

    fn running_transactions(&self, snapshot: Lsn) -> BoxFuture<'_, SqlResult<RunningTransactions>> {
        Box::pin(self.ask_for_running(snapshot))
    }

    fn adopt_databases(&self) -> BoxFuture<'_, SqlResult<()>> {
        // A replica writes nothing, so there is no feature to enable.
        Box::pin(async { Ok(()) })
    }

    fn adopt_collations(&self) -> BoxFuture<'_, SqlResult<()>> {
        Box::pin(async { Ok(()) })
    }

    fn adopt_large_objects(&self) -> BoxFuture<'_, SqlResult<()>> {
        Box::pin(async { Ok(()) })
    }
}

/// Handles `/newest`, which the writer serves.
pub(crate) async fn serve_newest(State(probe): State<EngineStatus>) -> Response {
    let told = match probe.source() {
        Some(source) => source.newest().await.map_err(|error| error.to_string()),
        None => Err(NOT_WRITER.to_owned()),
    };
    respond(told.map(|lsn| json!({ "newest": lsn.0 })))
}

/// Handles `/running/LSN`, which the writer serves. The answer is null for a snapshot that is too old.
pub(crate) async fn serve_running(State(probe): State<EngineStatus>, Path(lsn): Path<u64>) -> Response {
    let told = match probe.open_server().filter(|server| !server.database().is_replica()) {
        Some(server) => {
            server.database().txns.running_on_replica(Lsn(lsn)).await.map_err(|error| error.to_string())
        }
        None => Err(NOT_WRITER.to_owned()),
    };
    respond(told.map(|running| json!({ "running": running.map(|of| (of.xmin, of.xmax, of.others)) })))
}

fn respond(told: Result<Value, String>) -> Response {
    let (status, reported) = match told {
        Ok(reported) => (StatusCode::OK, reported),
        Err(why) => (StatusCode::SERVICE_UNAVAILABLE, json!({ "error": why })),
    };
    (status, [(header::CONTENT_TYPE, "application/json")], reported.to_string()).into_response()
}
