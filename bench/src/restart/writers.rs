//! The crash workload. Each client inserts and updates its own wide rows and counts its acknowledged transactions; that count
//! alone determines which rows must survive. Most writes are updates, so that gigabytes of log and six copies of the pages fit on
//! a laptop's disk.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use tokio_postgres::Error;

use crate::workload::ConnectionParams;
use crate::{BenchError, sql};

/// Rows that a transaction inserts.
const INSERTS: i64 = 10;
/// Rows that a transaction updates, chosen among the client's newest.
const UPDATES: i64 = 50;
/// Number of newest rows from which updates are chosen.
const RECENT: i64 = 1000;
/// Size of a row's text column in bytes.
const WIDTH: usize = 1000;
/// A description of the transaction, for the report.
pub(super) const TRANSACTION: &str = "10 inserts of rows of 1 KB and 50 updates of recent ones";
/// The statement that the probe commits.
pub(super) const WRITE: &str = "update restart_probe set n = n + 1";
/// The query that the probe runs.
pub(super) const READ: &str = "select n from restart_probe";

/// Interval at which the commit counters are polled to detect stalls.
const POLL_INTERVAL: Duration = Duration::from_millis(1);

/// A handle to the running clients.
pub(super) struct Writers {
    shared: Arc<Shared>,
    thread: JoinHandle<Result<(), BenchError>>,
}

#[derive(Default)]
struct Shared {
    stop: AtomicBool,
    /// Number of acknowledged transactions per client.
    answered: Vec<AtomicU64>,
}

impl Shared {
    fn answered(&self) -> AcknowledgedCounts {
        AcknowledgedCounts(self.answered.iter().map(|count| count.load(Ordering::Relaxed)).collect())
    }

    fn sum(&self) -> u64 {
        self.answered().0.iter().sum()
    }
}

/// The number of acknowledged transactions per client when the workload ended.
pub(super) struct AcknowledgedCounts(Vec<u64>);

impl Writers {
    /// Recreates the tables and starts the clients.
    pub(super) fn start(target: &ConnectionParams, clients: u32) -> Result<Writers, BenchError> {
        sql::block_on(async { tables(target).await.map_err(sql::failed("cannot create the tables")) })?;
        let answered = (0..clients).map(|_| AtomicU64::new(0)).collect();
        let shared = Arc::new(Shared { answered, ..Shared::default() });
        let (target, of_thread) = (target.clone(), Arc::clone(&shared));
        let thread = std::thread::spawn(move || sql::block_on(all(target, of_thread)));
        Ok(Writers { shared, thread })
    }

    /// Whether the clients are still running.
    pub(super) fn is_running(&self) -> bool {
        !self.thread.is_finished()
    }

    /// Observes the clients for `time` and returns the longest interval without an acknowledged commit.
    pub(super) fn longest_stall(&self, time: Duration) -> Duration {
        let started = Instant::now();
        let (mut sum, mut since, mut longest) = (self.shared.sum(), started, Duration::ZERO);
        while started.elapsed() < time {
            std::thread::sleep(POLL_INTERVAL);
            longest = longest.max(since.elapsed());
            if self.shared.sum() != sum {
                (sum, since) = (self.shared.sum(), Instant::now());
            }
        }
        longest
    }

    /// Waits for the clients to exit after their server was killed, and returns their commit counts.
    pub(super) fn crashed(self) -> AcknowledgedCounts {
        self.shared.stop.store(true, Ordering::Relaxed);
        // Ignore the clients' errors, which the kill caused.
        let _ = self.thread.join();
        self.shared.answered()
    }

    /// Stops the clients and returns their commit counts. Fails if any client had an error.
    pub(super) fn stopped(self) -> Result<AcknowledgedCounts, BenchError> {
        self.shared.stop.store(true, Ordering::Relaxed);
        self.thread.join().map_err(|_| BenchError::Peer("the workload thread panicked".into()))??;
        Ok(self.shared.answered())
    }
}

async fn tables(target: &ConnectionParams) -> Result<(), Error> {
    let client = sql::connect(target).await?;
    let statements = [
        "drop table if exists restart, restart_probe",
        "create table restart (client int not null, n int8 not null, filler text not null, primary key (client, n))",
        "create table restart_probe (n int8 not null)",
        "insert into restart_probe values (0)",
    ];
    for statement in statements {
        client.batch_execute(statement).await?;
    }
    Ok(())
}

async fn all(target: ConnectionParams, shared: Arc<Shared>) -> Result<(), BenchError> {
    let one = |number| tokio::spawn(client(target.clone(), Arc::clone(&shared), number));
    let running: Vec<_> = (0..shared.answered.len()).map(one).collect();
    let mut outcome = Ok(());
    for client in running {
        let ended = client.await.map_err(|e| BenchError::Peer(format!("a client stopped: {e}")))?;
        outcome = outcome.and(ended.map_err(sql::failed("a workload client failed")));
    }
    outcome
}

async fn client(target: ConnectionParams, shared: Arc<Shared>, number: usize) -> Result<(), Error> {
    let mut client = sql::connect(&target).await?;
    let insert = client
        .prepare(&format!(
            "insert into restart select $1::int4, g, $3::text from generate_series($2::int8, $2::int8 + {}) g",
            INSERTS - 1
        ))
        .await?;
    let update = client.prepare("update restart set filler = $3 where client = $1 and n = $2").await?;
    let mut rng = fastrand::Rng::with_seed(number as u64);
    let me = number as i32;
    for transaction in 0.. {
        if shared.stop.load(Ordering::Relaxed) {
            break;
        }
        let filler: String = (0..WIDTH).map(|_| rng.alphanumeric()).collect();
        let first = transaction * INSERTS;
        let txn = client.transaction().await?;
        txn.execute(&insert, &[&me, &first, &filler]).await?;
        let rows = first + INSERTS;
        for _ in 0..UPDATES {
            txn.execute(&update, &[&me, &rng.i64((rows - RECENT).max(0)..rows), &filler]).await?;
        }
        txn.commit().await?;
        shared.answered[number].store(transaction as u64 + 1, Ordering::Relaxed);
    }
    Ok(())
}

impl AcknowledgedCounts {
    /// Checks each client's row count against its acknowledged commits.
    pub(super) fn verify(&self, target: &ConnectionParams) -> Result<(), BenchError> {
        let counted = async {
            let client = sql::connect(target).await?;
            client.query("select client, count(*) from restart group by client", &[]).await
        };
        let rows = sql::block_on(async { counted.await.map_err(sql::failed("cannot count the rows")) })?;
        let mut found = vec![0i64; self.0.len()];
        for row in rows {
            let get = |error| sql::failed("cannot read the row counts")(error);
            let (client, count): (i32, i64) = (row.try_get(0).map_err(get)?, row.try_get(1).map_err(get)?);
            if let Some(found) = found.get_mut(client as usize) {
                *found = count;
            }
        }
        match self.wrong(&found) {
            Some(what) => Err(BenchError::Peer(format!("after the kill {what}"))),
            None => Ok(()),
        }
    }

    /// Describes the first mismatch between the row counts `found` and the acknowledged commits. One unacknowledged transaction
    /// per client may have committed, but only as a whole.
    fn wrong(&self, found: &[i64]) -> Option<String> {
        self.0.iter().zip(found).enumerate().find_map(|(client, (answered, found))| {
            let least = *answered as i64 * INSERTS;
            if *found < least {
                return Some(format!(
                    "client {client} had {least} rows acknowledged, but {found} exist: LOST COMMITS"
                ));
            }
            let whole = *found == least || *found == least + INSERTS;
            (!whole).then(|| {
                format!("client {client} has {found} rows, which is not a whole number of transactions")
            })
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lost_commits_and_halves_of_transactions_are_found() {
        let answered = AcknowledgedCounts(vec![0, 3]);
        assert_eq!(answered.wrong(&[0, 3 * INSERTS]), None);
        assert_eq!(answered.wrong(&[INSERTS, 4 * INSERTS]), None);
        assert!(answered.wrong(&[0, 2 * INSERTS]).is_some_and(|what| what.contains("LOST")));
        assert!(
            answered.wrong(&[INSERTS / 2, 3 * INSERTS]).is_some_and(|what| what.contains("whole number"))
        );
        assert!(answered.wrong(&[0, 5 * INSERTS]).is_some());
    }
}
