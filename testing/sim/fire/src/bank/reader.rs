//! A read-only client. It checks that each snapshot is consistent, includes all commits acknowledged before it was taken, and is
//! not older than the previous snapshot.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio_postgres::{Client, Error};

use super::load::Endpoints;
use super::pace::CommitProgress;
use super::{CLIENTS_MAX, balances, sum};

/// The pause between two snapshots, so that readers add little load.
const PAUSE: Duration = Duration::from_millis(20);
/// Only every Nth snapshot also sums the history table, because that table keeps growing.
const HISTORY_EVERY: u64 = 25;
/// The number of example failures that each reader records.
const EXAMPLES_MAX: usize = 5;

/// The results of the readers' snapshot checks.
#[derive(Debug, Default)]
pub struct SnapshotCheckResults {
    /// The number of snapshots read completely.
    pub snapshots: u64,
    /// Snapshots whose sums did not agree.
    pub wrong_sums: u64,
    /// The number of snapshots that lacked a commit which was already acknowledged, or which the same reader had already seen.
    pub stale: u64,
    /// Descriptions of some of the failed checks.
    pub examples: Vec<String>,
}

impl SnapshotCheckResults {
    pub(super) fn add(&mut self, other: SnapshotCheckResults) {
        self.snapshots += other.snapshots;
        self.wrong_sums += other.wrong_sums;
        self.stale += other.stale;
        self.examples.extend(other.examples);
        self.examples.truncate(2 * EXAMPLES_MAX);
    }

    fn example(&mut self, what: String) {
        if self.examples.len() < EXAMPLES_MAX {
            self.examples.push(what);
        }
    }
}

/// A read-only client.
pub(super) struct Reader {
    pub(super) endpoints: Endpoints,
    pub(super) stop: Arc<AtomicBool>,
    pub(super) pace: Arc<CommitProgress>,
    pub(super) think_time: Duration,
    pub(super) patience: Duration,
}

impl Reader {
    pub(super) async fn work(mut self) -> SnapshotCheckResults {
        let mut reads = SnapshotCheckResults::default();
        let mut seen = vec![0; CLIENTS_MAX as usize];
        while !self.stop.load(Ordering::SeqCst) {
            let Some((port, client)) = self.endpoints.connect().await else { continue };
            while !self.stop.load(Ordering::SeqCst) {
                let looking = self.look(port, &client, &mut seen, &mut reads);
                match tokio::time::timeout(self.patience, looking).await {
                    Ok(Ok(())) => tokio::time::sleep(PAUSE + self.think_time).await,
                    Ok(Err(_)) | Err(_) => {
                        self.pace.failed();
                        break;
                    }
                }
            }
        }
        reads
    }

    async fn look(
        &self,
        port: u16,
        client: &Client,
        seen: &mut [i64],
        reads: &mut SnapshotCheckResults,
    ) -> Result<(), Error> {
        let acknowledged = self.pace.latest();
        client.batch_execute("BEGIN ISOLATION LEVEL REPEATABLE READ").await?;
        let mut sums = balances(client).await?.to_vec();
        let rows = client.query("SELECT client, seq FROM bank_clients", &[]).await?;
        if reads.snapshots.is_multiple_of(HISTORY_EVERY) {
            sums.push(sum(client, "bank_history", "delta").await?);
        }
        client.batch_execute("COMMIT").await?;
        reads.snapshots += 1;
        if sums.iter().any(|sum| *sum != sums[0]) {
            reads.wrong_sums += 1;
            reads.example(format!("port {port}: accounts, tellers, branches, history sum up to {sums:?}"));
        }
        let mut stale = None;
        for row in rows {
            let (number, seq) = (row.get::<_, i32>(0) as usize, row.get::<_, i64>(1));
            let due = acknowledged[number].max(seen[number]);
            if seq < due {
                stale = Some(format!(
                    "port {port}: client {number} is at transfer {seq}, but transfer {due} was already acknowledged or seen"
                ));
            }
            seen[number] = seen[number].max(seq);
        }
        if let Some(what) = stale {
            reads.stale += 1;
            reads.example(what);
        }
        Ok(())
    }
}
