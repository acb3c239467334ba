//! The clients that run scripts through the routers. They reconnect until stopped, and record each response.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use sextant_sim::rng::Rng;
use tokio::sync::Notify;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use super::observer::{Outcome, Status};
use super::routers::{Pooling, Router};
use super::script::{Protocol, Request, Script, ScriptGenerator};
use super::statement::Statement;
use super::verdict::ScriptRecord;
use super::wire::Connection;

/// The longest sleep inside a transaction, in seconds, for each client of a router. A switchover interrupts
/// only transactions that last longer than a second.
const CLIENT_SLEEPS: [i64; 7] = [0, 0, 0, 0, 0, 3, 3];
/// The pause after a failed login or script, which keeps refused clients from spinning.
const RETRY_PAUSE: Duration = Duration::from_millis(200);
const POLL_INTERVAL: Duration = Duration::from_millis(10);

#[derive(Default)]
struct Shared {
    is_stopping: AtomicBool,
    /// The number of scripts that have committed a transfer, indexed by [`Pooling`].
    commits: [AtomicU64; 2],
    commit_sent: Notify,
}

/// A running ledger workload. Dropping it aborts the clients.
pub(crate) struct LedgerWorkload {
    shared: Arc<Shared>,
    clients: JoinSet<Vec<ScriptRecord>>,
}

impl LedgerWorkload {
    /// Starts the clients of an unpooled and a pooled router. Each pauses for `think_time` after a script.
    pub(crate) fn start(routers: &[Router; 2], seed: u64, think_time: Duration) -> LedgerWorkload {
        let (shared, mut clients, mut rng) = (Arc::<Shared>::default(), JoinSet::new(), Rng::new(seed));
        for router in routers {
            for sleep_seconds in CLIENT_SLEEPS {
                let scripts = ScriptGenerator::new(rng.fork(), clients.len() as i64, sleep_seconds);
                let client = ScriptClient {
                    port: router.port,
                    pooling: router.pooling,
                    shared: Arc::clone(&shared),
                    connection: None,
                    status: Status::Idle,
                };
                clients.spawn(client.work(scripts, think_time));
            }
        }
        LedgerWorkload { shared, clients }
    }

    /// Waits until `more` further scripts have committed through each router.
    pub(crate) async fn wait_for_commits(&self, more: u64, limit: Duration) -> Result<(), String> {
        let count = |pooling: Pooling| self.shared.commits[pooling as usize].load(Ordering::SeqCst);
        let deadline = Instant::now() + limit;
        for (pooling, target) in [Pooling::Unpooled, Pooling::Pooled].map(|one| (one, count(one) + more)) {
            while count(pooling) < target {
                if Instant::now() > deadline {
                    return Err(format!("the {pooling:?} router had fewer than {more} commits in {limit:?}"));
                }
                sleep(POLL_INTERVAL).await;
            }
        }
        Ok(())
    }

    /// Waits until a client has just sent the COMMIT of a block.
    pub(crate) async fn wait_for_commit_in_flight(&self, limit: Duration) -> Result<(), String> {
        let sent = timeout(limit, self.shared.commit_sent.notified()).await;
        sent.map_err(|_| format!("no client sent a COMMIT in {limit:?}"))
    }

    /// Lets each client finish its script, and collects the records.
    pub(crate) async fn stop(self) -> Vec<ScriptRecord> {
        self.shared.is_stopping.store(true, Ordering::SeqCst);
        self.clients.join_all().await.into_iter().flatten().collect()
    }
}

struct ScriptClient {
    port: u16,
    pooling: Pooling,
    shared: Arc<Shared>,
    connection: Option<Connection>,
    /// The status that the router reported last.
    status: Status,
}

impl ScriptClient {
    async fn work(mut self, mut scripts: ScriptGenerator, think_time: Duration) -> Vec<ScriptRecord> {
        let mut records = Vec::new();
        while self.connect().await {
            let record = self.run(&scripts.next_script()).await;
            if record.observer.outcomes.values().any(|outcome| *outcome == Outcome::Committed) {
                self.shared.commits[self.pooling as usize].fetch_add(1, Ordering::SeqCst);
            }
            sleep(if record.errors.is_empty() { think_time } else { think_time.max(RETRY_PAUSE) }).await;
            records.push(record);
        }
        records
    }

    /// Ensures that the client has a connection outside a block. Returns false if the workload is stopping.
    async fn connect(&mut self) -> bool {
        while !self.shared.is_stopping.load(Ordering::SeqCst) {
            if self.connection.is_some() && self.status == Status::Idle {
                return true;
            }
            (self.connection, self.status) = (Connection::open(self.port).await, Status::Idle);
            if self.connection.is_none() {
                sleep(RETRY_PAUSE).await;
            }
        }
        false
    }

    async fn run(&mut self, script: &Script) -> ScriptRecord {
        let mut record = ScriptRecord::new(script.kind, self.pooling);
        for batch in script.batches() {
            if record.errors.is_empty() || script.ignores_errors {
                self.exchange(batch, script.protocol, &mut record).await;
            }
        }
        if self.status != Status::Idle {
            self.exchange(&[vec![Statement::Rollback]], script.protocol, &mut record).await;
        }
        // The client repeats its decision about a prepared transaction, as a transaction manager does.
        let decision = &script.requests[script.requests.len() - 1..];
        while record.observer.may_be_prepared && self.connect().await {
            sleep(RETRY_PAUSE).await;
            self.exchange(decision, script.protocol, &mut record).await;
        }
        record
    }

    /// Sends requests together and records their responses, unless the connection has ended.
    async fn exchange(&mut self, requests: &[Request], protocol: Protocol, record: &mut ScriptRecord) {
        let Some(connection) = &mut self.connection else { return };
        connection.send(requests, protocol).await;
        if requests.iter().flatten().any(Statement::is_commit) {
            self.shared.commit_sent.notify_waiters();
        }
        record.transcript += &format!("\n    > {protocol:?} {requests:?}");
        let mut responses = Vec::new();
        for request in requests {
            let (response, ended) = connection.receive(request, protocol).await;
            let end = ended.map(|why| why.to_string());
            self.status = response.status.unwrap_or_default();
            let last = end.clone().unwrap_or_else(|| format!("{:?}", self.status));
            let received = [response.tags.as_slice(), &response.errors, &[last]].concat();
            record.transcript += &format!("\n    < {}", received.join(", "));
            record.errors.extend_from_slice(&response.errors);
            record.errors.extend(end.filter(|_| response.errors.is_empty()));
            responses.push(response);
            if ended.is_some() {
                self.connection = None;
                break;
            }
        }
        record.observer.observe(requests, &responses);
    }
}
