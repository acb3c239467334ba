//! Many clients increment one row, each with BEGIN, UPDATE and COMMIT as separate requests.

use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::task::JoinSet;
use tokio_postgres::{Client, Error, Statement};

use super::{Results, Rounds, Systems};
use crate::BenchError;
use crate::sql::{self, failed};
use crate::workload::ConnectionParams;

struct Updater {
    client: Client,
    update: Statement,
}

impl Updater {
    async fn connect(target: &ConnectionParams, creates_table: bool) -> Result<Arc<Updater>, Error> {
        let client = sql::connect(target).await?;
        if creates_table {
            client
                .batch_execute(
                    "create table counter (id int primary key, n int8); insert into counter values (1, 0)",
                )
                .await?;
        }
        let update = client.prepare("update counter set n = n + 1 where id = 1").await?;
        // The first execution plans the statement, which no round should pay for.
        client.batch_execute("begin").await?;
        client.execute(&update, &[]).await?;
        client.batch_execute("rollback").await?;
        Ok(Arc::new(Updater { client, update }))
    }

    /// Returns the number of commits.
    async fn run_until(self: Arc<Updater>, end: Instant) -> Result<i64, Error> {
        let mut commits = 0;
        while Instant::now() < end {
            self.client.batch_execute("begin").await?;
            self.client.execute(&self.update, &[]).await?;
            self.client.batch_execute("commit").await?;
            commits += 1;
        }
        Ok(commits)
    }

    async fn counter(&self) -> Result<i64, BenchError> {
        let row = self.client.query_one("select n from counter", &[]).await;
        row.and_then(|row| row.try_get(0)).map_err(failed("cannot read the hot row"))
    }
}

/// Returns the commits per second. A round lasts until the last client has finished its transaction.
async fn round(updaters: &[Arc<Updater>], length: Duration) -> Result<f64, BenchError> {
    let before = updaters[0].counter().await?;
    let started = Instant::now();
    let tasks: JoinSet<_> =
        updaters.iter().map(|updater| updater.clone().run_until(started + length)).collect();
    let commits: Result<i64, Error> = tasks.join_all().await.into_iter().sum();
    let (commits, elapsed) = (commits.map_err(failed("cannot update the hot row"))?, started.elapsed());
    let added = updaters[0].counter().await? - before;
    if added != commits {
        return Err(BenchError::Peer(format!("{commits} commits have added {added} to the hot row")));
    }
    Ok(commits as f64 / elapsed.as_secs_f64())
}

pub(super) async fn measure(
    systems: Systems<'_>,
    clients: [usize; 2],
    rounds: Rounds,
) -> Result<Results, BenchError> {
    let mut connected = [Vec::new(), Vec::new()];
    for (system, updaters) in systems.iter().zip(&mut connected) {
        let target = system.target();
        for n in 1..=clients[1] {
            let updater = Updater::connect(&target, n == 1).await;
            updaters
                .push(updater.map_err(failed(format!("cannot connect client {n} to {}", system.name())))?);
        }
    }
    let mut results = Results::default();
    for _ in 0..rounds.count {
        for (updaters, by_size) in connected.iter().zip(&mut results) {
            for (count, series) in clients.into_iter().zip(by_size) {
                series.values.push(round(&updaters[..count], rounds.length).await?);
            }
        }
    }
    Ok(results)
}
