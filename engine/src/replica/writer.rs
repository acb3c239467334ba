//! A replica's view of its writer. A statement that must see every previously acknowledged commit asks the writer for the latest
//! LSN through the `/newest` HTTP route. Concurrent statements share one request.

use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::extract::State;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use sextant_node::http_get;
use sextant_redo::Lsn;
use sextant_resources::sync::Mutex;
use sextant_sql::{FollowerState, ReceiverState, Replication};
use sextant_values::{SqlError, SqlResult};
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

/// The writer that this replica follows.
#[derive(Debug)]
pub(super) struct Writer {
    /// The writer's HTTP address.
    address: Arc<Mutex<String>>,
    store: Store,
    /// The time of the last request, and its result.
    answer: tokio::sync::Mutex<Option<(Instant, Lsn)>>,
}

struct Store(Arc<ReplicaStore>);

impl std::fmt::Debug for Store {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "applied to {}", self.0.applied_lsn())
    }
}

impl Writer {
    pub(super) fn new(address: Arc<Mutex<String>>, store: Arc<ReplicaStore>) -> Writer {
        Writer { address, store: Store(store), answer: tokio::sync::Mutex::default() }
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
        let Store(store) = &self.store;
        let from = self.address.lock().clone();
        Some(ReceiverState {
            from,
            applied: store.applied_lsn(),
            visible: store.vdl(),
            said_at: store.visible_lsn_time(),
        })
    }

    fn end(&self) -> Lsn {
        self.store.0.vdl()
    }

    fn newest(&self) -> BoxFuture<'_, SqlResult<Lsn>> {
        Box::pin(self.ask())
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
        None => Err("the engine is not the volume's writer".to_owned()),
    };
    let (status, reported) = match told {
        Ok(lsn) => (StatusCode::OK, serde_json::json!({ "newest": lsn.0 })),
        Err(why) => (StatusCode::SERVICE_UNAVAILABLE, serde_json::json!({ "error": why })),
    };
    (status, [(header::CONTENT_TYPE, "application/json")], reported.to_string()).into_response()
}
