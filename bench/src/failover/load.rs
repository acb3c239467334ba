//! The failover workload: clients that connect through the router and commit one row per transaction.

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio_postgres::{Client, Error};

use crate::workload::ConnectionParams;
use crate::{BenchError, sql};

pub(super) const TABLE: &str = "create table failovers (client int not null, n int8 not null)";
/// Delay before retrying after an error, because errors may be returned immediately.
const PAUSE: Duration = Duration::from_millis(5);

/// A handle to the running clients.
pub(super) struct Load {
    seen: Arc<Seen>,
    running: JoinHandle<Result<Vec<Attempts>, BenchError>>,
}

#[derive(Default)]
struct Seen {
    stop: AtomicBool,
    /// The times at which commits were acknowledged.
    answered: Mutex<Vec<Instant>>,
}

/// The record of one client, which tried to insert the numbers from 1 to `last`.
struct Attempts {
    client: i32,
    last: i64,
    /// Numbers whose INSERT returned an error. They may or may not have been committed.
    failed: HashSet<i64>,
    /// Number of sessions that were lost.
    lost: usize,
}

impl Load {
    pub(super) fn start(router: ConnectionParams, clients: u32) -> Load {
        let seen = Arc::new(Seen::default());
        let of_clients = Arc::clone(&seen);
        let running = std::thread::spawn(move || {
            sql::block_on(async {
                let one = |number| tokio::spawn(commit(router.clone(), number, Arc::clone(&of_clients)));
                let running: Vec<_> = (0..clients as i32).map(one).collect();
                let mut done = Vec::new();
                for client in running {
                    done.push(
                        client
                            .await
                            .map_err(|error| BenchError::Peer(format!("a client stopped: {error}")))?,
                    );
                }
                Ok(done)
            })
        });
        Load { seen, running }
    }

    pub(super) fn last_answer(&self) -> Option<Instant> {
        self.seen.answered.lock().last().copied()
    }

    /// Returns the longest interval between acknowledged commits that ended after `began`.
    pub(super) fn longest_gap(&self, began: Instant) -> Duration {
        let answered = self.seen.answered.lock();
        let pairs = answered.windows(2).rev().take_while(|pair| pair[1] >= began);
        pairs.map(|pair| pair[1] - pair[0]).max().unwrap_or_default()
    }

    /// Stops the clients and returns the numbers of failed statements and lost sessions. Fails if an acknowledged row is missing
    /// or any row is duplicated.
    pub(super) fn stop(self, writer: &ConnectionParams) -> Result<(usize, usize), BenchError> {
        self.seen.stop.store(true, Ordering::Relaxed);
        let attempts = self.running.join();
        let attempts = attempts.map_err(|_| BenchError::Peer("the workload thread panicked".into()))??;
        sql::block_on(async {
            let client = sql::connect(writer).await.map_err(sql::failed("cannot read the committed rows"))?;
            check(&client, &attempts).await.map_err(sql::failed("cannot read the committed rows"))?
        })?;
        Ok(attempts.iter().fold((0, 0), |(failed, lost), of| (failed + of.failed.len(), lost + of.lost)))
    }
}

async fn check(client: &Client, attempts: &[Attempts]) -> Result<Result<(), BenchError>, Error> {
    let (mut missing, mut twice) = (0, 0);
    for Attempts { client: number, last, failed, .. } in attempts {
        let all = "select count(*), count(distinct n) from failovers where client = $1";
        let all = client.query_one(all, &[number]).await?;
        let (rows, different): (i64, i64) = (all.get(0), all.get(1));
        let unknown: Vec<i64> = failed.iter().copied().collect();
        let of_unknown = "select count(distinct n) from failovers where client = $1 and n = any($2)";
        let committed: i64 = client.query_one(of_unknown, &[number, &unknown]).await?.get(0);
        missing += (last - failed.len() as i64) - (different - committed);
        twice += rows - different;
    }
    Ok(match (missing, twice) {
        (0, 0) => Ok(()),
        (missing, twice) => Err(BenchError::Peer(format!(
            "{missing} acknowledged rows were lost and {twice} are duplicated: this is a bug in Sextant, please report it"
        ))),
    })
}

/// Runs one client, reconnecting only if the router loses its session.
async fn commit(target: ConnectionParams, number: i32, seen: Arc<Seen>) -> Attempts {
    let mut attempts = Attempts { client: number, last: 0, failed: HashSet::new(), lost: 0 };
    while !seen.stop.load(Ordering::Relaxed) {
        if session(&target, &mut attempts, &seen).await.is_err() {
            attempts.lost += 1;
            tokio::time::sleep(PAUSE).await;
        }
    }
    attempts
}

/// Commits until the stop flag is set or the session is lost.
async fn session(target: &ConnectionParams, attempts: &mut Attempts, seen: &Seen) -> Result<(), Error> {
    let client = sql::connect(target).await?;
    let insert = client.prepare("insert into failovers values ($1, $2)").await?;
    while !seen.stop.load(Ordering::Relaxed) {
        attempts.last += 1;
        match client.execute(&insert, &[&attempts.client, &attempts.last]).await {
            Ok(_) => seen.answered.lock().push(Instant::now()),
            Err(error) => {
                attempts.failed.insert(attempts.last);
                if client.is_closed() {
                    return Err(error);
                }
                tokio::time::sleep(PAUSE).await;
            }
        }
    }
    Ok(())
}
