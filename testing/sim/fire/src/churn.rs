//! Turns over a queue, a session table and a ledger during the faults, with rollbacks, large values and long
//! snapshots. Afterwards their rows must follow from the number of committed steps, and their garbage must go
//! away without a VACUUM.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use sextant_sim::rng::Rng;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tokio_postgres::{Client, Error};

use crate::bank;
use crate::report::Report;

const SCHEMA: &str = include_str!("churn.sql");
/// A client reconnects if a request takes longer than this.
const PATIENCE: Duration = Duration::from_secs(10);
const THINK_TIME: Duration = Duration::from_millis(400);
/// The reader holds each snapshot for this long, and then rests as long.
const SNAPSHOT_TIME: Duration = Duration::from_secs(4);
const PURGE_LIMIT: Duration = Duration::from_secs(120);
const DIFFERENCES: &str = "SELECT count(*) FROM churn.differences";

/// What the clients were told.
#[derive(Default, Clone)]
pub(crate) struct ChurnRecord {
    last_acknowledged_step: i32,
    findings: Vec<String>,
}

#[derive(Default, Clone)]
struct SharedRecord(Arc<Mutex<ChurnRecord>>);

impl SharedRecord {
    fn with<T>(&self, access: impl FnOnce(&mut ChurnRecord) -> T) -> T {
        access(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

/// The running clients.
pub(crate) struct Churn {
    clients: JoinSet<()>,
    record: SharedRecord,
}

#[derive(Clone, Copy)]
enum Role {
    Writer,
    Reader,
}

pub(crate) async fn create(client: &Client) -> Result<(), Error> {
    client.batch_execute(SCHEMA).await
}

impl Churn {
    pub(crate) fn start(ports: &[u16], seed: u64) -> Churn {
        let (mut clients, record) = (JoinSet::new(), SharedRecord::default());
        for role in [Role::Writer, Role::Reader] {
            clients.spawn(run_client(role, ports.to_vec(), Rng::new(seed), record.clone()));
        }
        Churn { clients, record }
    }

    pub(crate) async fn stop(mut self, report: &mut Report) -> ChurnRecord {
        self.clients.shutdown().await;
        let mut record = self.record.with(std::mem::take);
        record.findings.dedup();
        record.findings.drain(..).for_each(|what| report.finding(what));
        report.events("steps of churn", record.last_acknowledged_step.unsigned_abs().into());
        record
    }
}

async fn run_client(role: Role, ports: Vec<u16>, mut rng: Rng, record: SharedRecord) {
    loop {
        let Some(client) = bank::connect_to_writer(&ports, PATIENCE).await else { continue };
        loop {
            sleep(THINK_TIME).await;
            let outcome = match role {
                Role::Writer => timeout(PATIENCE, write(&client, &mut rng, &record)).await,
                Role::Reader => timeout(PATIENCE + 2 * SNAPSHOT_TIME, read(&client, &record)).await,
            };
            match outcome {
                Ok(Ok(())) => {}
                Ok(Err(error)) => break note_error(&error, &record),
                Err(_) => break,
            }
        }
    }
}

/// Records an error that no fault excuses: bad data, a violated constraint, bad SQL or an internal error.
fn note_error(error: &Error, record: &SharedRecord) {
    if let Some(error) = error.as_db_error()
        && ["22", "23", "42", "XX"].iter().any(|class| error.code().code().starts_with(class))
    {
        record.with(|record| record.findings.push(format!("a client of the churn got {error}")));
    }
}

async fn write(client: &Client, rng: &mut Rng, record: &SharedRecord) -> Result<(), Error> {
    client.batch_execute("BEGIN").await?;
    if rng.chance_percent(15) {
        client.batch_execute("SAVEPOINT s; SELECT churn.advance(); ROLLBACK TO s").await?;
    }
    let step: i32 = client.query_one("SELECT churn.advance()", &[]).await?.try_get(0)?;
    // The pause lets kills find durable changes that are not committed.
    sleep(THINK_TIME / 2).await;
    if rng.chance_percent(20) {
        return client.batch_execute("ROLLBACK").await;
    }
    client.batch_execute("COMMIT").await?;
    record.with(|record| {
        if step <= std::mem::replace(&mut record.last_acknowledged_step, step) {
            record.findings.push(format!("step {step} of the churn was acknowledged twice"));
        }
    });
    Ok(())
}

async fn read(client: &Client, record: &SharedRecord) -> Result<(), Error> {
    client.batch_execute("BEGIN ISOLATION LEVEL REPEATABLE READ; TABLE churn.progress").await?;
    sleep(SNAPSHOT_TIME).await;
    let wrong: i64 = client.query_one(DIFFERENCES, &[]).await?.try_get(0)?;
    if wrong > 0 {
        record.with(|record| record.findings.push(format!("a long snapshot saw {wrong} wrong rows")));
    }
    client.batch_execute("COMMIT").await?;
    sleep(SNAPSHOT_TIME).await;
    Ok(())
}

impl ChurnRecord {
    /// Checks the rows, and waits until the tables are small. Returns a summary, and adds findings to `report`.
    pub(crate) async fn verify(&self, client: &Client, report: &mut Report) -> Result<String, Error> {
        let state =
            client.query_one(&format!("SELECT step, ({DIFFERENCES}) FROM churn.progress"), &[]).await?;
        let (step, wrong): (i32, i64) = (state.try_get(0)?, state.try_get(1)?);
        let acknowledged = self.last_acknowledged_step;
        if step < acknowledged || wrong > 0 {
            report.finding(format!("the churn has {step} of {acknowledged} steps, and {wrong} wrong rows"));
        }
        let deadline = Instant::now() + PURGE_LIMIT;
        loop {
            let size = client.query_one("SELECT used_kib, allowed_kib FROM churn.size", &[]).await?;
            let (used, allowed): (i64, i64) = (size.try_get(0)?, size.try_get(1)?);
            let summary = format!("{step} steps, {used} KiB of at most {allowed}");
            if used <= allowed {
                return Ok(summary);
            }
            if Instant::now() > deadline {
                report.finding(format!("the churn's garbage remains after {PURGE_LIMIT:?}: {summary}"));
                return Ok(summary);
            }
            sleep(THINK_TIME).await;
        }
    }
}
