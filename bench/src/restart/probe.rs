//! Times the first successful commit and read after a crash, by retrying on a new connection every few milliseconds.

use std::time::{Duration, Instant};

use tokio::time::{sleep, timeout};
use tokio_postgres::{Client, Error};

use super::writers::{READ, WRITE};
use crate::workload::ConnectionParams;
use crate::{BenchError, sql};

const AGAIN_AFTER: Duration = Duration::from_millis(2);
/// Timeout for a single attempt.
const ATTEMPT: Duration = Duration::from_secs(5);

/// Returns the time at which a commit on a new connection first succeeds.
pub(super) fn commit(target: &ConnectionParams, limit: Duration) -> Result<Instant, BenchError> {
    sql::block_on(first(target, limit, async |client| client.execute(WRITE, &[]).await.map(|_| ())))
}

/// Returns the times at which a commit and a read, each on its own new connection, first succeed.
pub(super) fn commit_and_read(
    target: &ConnectionParams,
    limit: Duration,
) -> Result<(Instant, Instant), BenchError> {
    sql::block_on(async {
        let read = first(target, limit, async |client| client.query_one(READ, &[]).await.map(|_| ()));
        let write = first(target, limit, async |client| client.execute(WRITE, &[]).await.map(|_| ()));
        let (write, read) = tokio::join!(write, read);
        Ok((write?, read?))
    })
}

/// Returns the time at which `work` first succeeds on a new connection.
pub(crate) async fn first(
    target: &ConnectionParams,
    limit: Duration,
    work: impl AsyncFn(Client) -> Result<(), Error>,
) -> Result<Instant, BenchError> {
    let started = Instant::now();
    let mut last = "the server did not respond".to_owned();
    while started.elapsed() < limit {
        match timeout(ATTEMPT, async { work(sql::connect(target).await?).await }).await {
            Ok(Ok(())) => return Ok(Instant::now()),
            Ok(Err(error)) => last = error.to_string(),
            Err(_) => last = format!("no answer within {ATTEMPT:?}"),
        }
        sleep(AGAIN_AFTER).await;
    }
    Err(BenchError::Peer(format!(
        "no statement succeeded within {limit:?} after the kill; last error: {last}"
    )))
}
