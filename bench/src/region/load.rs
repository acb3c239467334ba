//! Clients that commit one row per transaction and record when each was acknowledged.

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use tokio_postgres::Error;

use crate::workload::ConnectionParams;
use crate::{BenchError, sql};

/// Timeout for the second region to accept writes.
const LIMIT: Duration = Duration::from_secs(60);
const PAUSE: Duration = Duration::from_millis(20);

/// A handle to the running clients.
pub(super) struct Load {
    stop: Arc<AtomicBool>,
    running: JoinHandle<Result<Vec<Acknowledged>, BenchError>>,
}

/// A row that was acknowledged.
struct Acknowledged {
    client: i32,
    n: i64,
    at: Instant,
}

/// Acknowledged rows that were lost.
#[derive(Debug, Default)]
pub(super) struct Missing {
    pub(super) rows: usize,
    /// The time from the acknowledgement of the first lost row to the last acknowledgement of any row.
    pub(super) span: Duration,
}

pub(super) fn prepare(writer: &ConnectionParams) -> Result<(), BenchError> {
    sql::block_on(async {
        let made = async {
            let client = sql::connect(writer).await?;
            client.batch_execute("create table regions (client int not null, n int8 not null)").await
        };
        made.await.map_err(sql::failed("cannot create the workload's table"))
    })
}

/// Retries an INSERT on `writer` until it commits, and returns the time elapsed since `began`.
pub(super) fn until_written(writer: &ConnectionParams, began: Instant) -> Result<Duration, BenchError> {
    sql::block_on(async {
        loop {
            let written = async {
                let client = sql::connect(writer).await?;
                client.execute("insert into regions values (-1, 0)", &[]).await
            };
            match written.await {
                Ok(_) => return Ok(began.elapsed()),
                Err(error) if began.elapsed() > LIMIT => {
                    return Err(sql::failed("the other region does not accept writes")(error));
                }
                Err(_) => tokio::time::sleep(PAUSE).await,
            }
        }
    })
}

impl Load {
    pub(super) fn start(writer: ConnectionParams, clients: u32) -> Load {
        let stop = Arc::<AtomicBool>::default();
        let seen = Arc::clone(&stop);
        let running = std::thread::spawn(move || {
            sql::block_on(async {
                let one = |client| tokio::spawn(commit(writer.clone(), client, Arc::clone(&seen)));
                let running: Vec<_> = (0..clients as i32).map(one).collect();
                let mut all = Vec::new();
                for client in running {
                    let rows = client.await;
                    all.extend(rows.map_err(|error| BenchError::Peer(format!("a client stopped: {error}")))?);
                }
                Ok(all)
            })
        });
        Load { stop, running }
    }

    /// Stops the clients, checks which acknowledged rows are missing on `writer`, and truncates the table.
    pub(super) fn stop(self, writer: &ConnectionParams) -> Result<Missing, BenchError> {
        self.stop.store(true, Ordering::Relaxed);
        let acknowledged = self.running.join();
        let acknowledged =
            acknowledged.map_err(|_| BenchError::Peer("the workload thread panicked".into()))??;
        let there = sql::block_on(async {
            let read = async {
                let client = sql::connect(writer).await?;
                let rows = client.query("select client, n from regions", &[]).await?;
                client.batch_execute("truncate regions").await?;
                Ok(rows.iter().map(|row| (row.get(0), row.get(1))).collect::<HashSet<(i32, i64)>>())
            };
            read.await.map_err(sql::failed("cannot read the committed rows"))
        })?;
        if acknowledged.is_empty() {
            return Err(BenchError::Peer("no row was acknowledged".into()));
        }
        let lost = acknowledged.iter().filter(|row| !there.contains(&(row.client, row.n)));
        let lost: Vec<Instant> = lost.map(|row| row.at).collect();
        let last = acknowledged.iter().map(|row| row.at).max();
        let span = lost.iter().min().zip(last).map_or(Duration::ZERO, |(first, last)| last - *first);
        Ok(Missing { rows: lost.len(), span })
    }
}

/// Commits until `stop` is set or the session is lost. The client does not reconnect, because its region is no longer the writer.
async fn commit(writer: ConnectionParams, client: i32, stop: Arc<AtomicBool>) -> Vec<Acknowledged> {
    let mut rows = Vec::new();
    let session = async {
        let connection = sql::connect(&writer).await?;
        let insert = connection.prepare("insert into regions values ($1, $2)").await?;
        for n in 0.. {
            if stop.load(Ordering::Relaxed) {
                break;
            }
            connection.execute(&insert, &[&client, &n]).await?;
            rows.push(Acknowledged { client, n, at: Instant::now() });
        }
        Ok::<(), Error>(())
    };
    // The session is expected to end with an error when its region goes away.
    let _ = session.await;
    rows
}
