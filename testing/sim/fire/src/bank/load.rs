//! The clients that transfer money. They reconnect until stopped and record which commits were acknowledged.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use tokio::task::JoinHandle;
use tokio_postgres::{Client, Error, Statement};

use super::pace::CommitProgress;
use super::reader::{Reader, SnapshotCheckResults};
use super::{ACCOUNTS, BRANCHES, TELLERS, try_connect_to_writer};

/// The pause after a failed connection attempt.
const RECONNECT_PAUSE: Duration = Duration::from_millis(50);
/// How long a client may take to stop.
const STOP_LIMIT: Duration = Duration::from_secs(60);

/// One client's record of its transfers.
#[derive(Debug, Default)]
pub(super) struct Ledger {
    /// Sequence numbers whose COMMIT was acknowledged.
    pub(super) acked: BTreeSet<i64>,
    /// Sequence numbers that were started but not acknowledged. They may or may not have committed.
    pub(super) open: BTreeSet<i64>,
    /// The number of errors that engines returned, by SQLSTATE.
    refused: BTreeMap<String, u64>,
}

/// The local ports on which an engine may be listening. Only one has a writer at a time.
#[derive(Debug, Clone)]
pub(super) struct Endpoints {
    ports: Arc<[u16]>,
    next: usize,
}

impl Endpoints {
    /// Connects to the current endpoint. On failure, advances to the next endpoint, pauses and returns `None`.
    pub(super) async fn connect(&mut self) -> Option<(u16, Client)> {
        let port = self.ports[self.next % self.ports.len()];
        match try_connect_to_writer(port).await {
            Some(client) => Some((port, client)),
            None => {
                self.next += 1;
                tokio::time::sleep(RECONNECT_PAUSE).await;
                None
            }
        }
    }
}

/// The client counts and timeout of a bank workload.
#[derive(Debug, Clone, Copy)]
pub struct LoadConfig {
    /// The number of the first transferring client. Client numbers must be below 64 and unique among the loads of one bank.
    pub first: i32,
    /// The number of clients that transfer money.
    pub tellers: i32,
    /// The number of read-only clients.
    pub readers: i32,
    /// How long a transfer or snapshot read may take before the client drops its connection and reconnects.
    pub patience: Duration,
}

/// A running bank workload.
pub struct BankWorkload {
    stop: Arc<AtomicBool>,
    commit_progress: Arc<CommitProgress>,
    tellers: Vec<(i32, JoinHandle<Ledger>)>,
    readers: Vec<JoinHandle<SnapshotCheckResults>>,
}

/// The combined records of all clients after they have stopped.
#[derive(Debug)]
pub struct WorkloadResult {
    pub(super) ledgers: BTreeMap<i32, Ledger>,
    /// The results of the read-only clients.
    pub reads: SnapshotCheckResults,
    /// The number of failed statements, lost connections and timeouts.
    pub errors: u64,
}

impl BankWorkload {
    /// Starts the clients against the engines at `ports`.
    #[must_use]
    pub fn start(ports: &[u16], crew: LoadConfig) -> BankWorkload {
        BankWorkload::start_paced(ports, crew, Duration::ZERO)
    }

    /// Like `start`, but each client pauses for `think_time` after each transaction.
    pub fn start_paced(ports: &[u16], crew: LoadConfig, think_time: Duration) -> BankWorkload {
        let (stop, pace) = (Arc::new(AtomicBool::new(false)), Arc::new(CommitProgress::default()));
        let endpoints = Endpoints { ports: ports.into(), next: 0 };
        let teller = |number: i32| {
            let teller = Teller {
                number,
                endpoints: endpoints.clone(),
                random: Random(number as u64 + 1),
                stop: Arc::clone(&stop),
                pace: Arc::clone(&pace),
                think_time,
                patience: crew.patience,
            };
            (number, tokio::spawn(teller.work()))
        };
        let tellers = (crew.first..crew.first + crew.tellers).map(teller).collect();
        let reader = |_| {
            let (stop, pace) = (Arc::clone(&stop), Arc::clone(&pace));
            let reader =
                Reader { endpoints: endpoints.clone(), stop, pace, think_time, patience: crew.patience };
            tokio::spawn(reader.work())
        };
        let readers = (0..crew.readers).map(reader).collect();
        BankWorkload { stop, commit_progress: pace, tellers, readers }
    }

    /// Returns the live commit statistics.
    #[must_use]
    pub fn commit_progress(&self) -> &Arc<CommitProgress> {
        &self.commit_progress
    }

    /// Waits until `more` further transfers are acknowledged. Returns false if that takes longer than `patience`.
    pub async fn wait_for_acks(&self, more: u64, patience: Duration) -> bool {
        let (target, deadline) = (self.commit_progress.ack_count() + more, Instant::now() + patience);
        while self.commit_progress.ack_count() < target && Instant::now() < deadline {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        self.commit_progress.ack_count() >= target
    }

    /// Lets each client finish its current work and collects the clients' records.
    ///
    /// # Panics
    /// If a client hangs or has panicked, because the bank can then not be verified.
    pub async fn stop(self) -> WorkloadResult {
        self.stop.store(true, Ordering::SeqCst);
        let mut ledgers = BTreeMap::new();
        let deadline = tokio::time::Instant::now() + STOP_LIMIT;
        for (number, client) in self.tellers {
            let ledger = tokio::time::timeout_at(deadline, client).await;
            ledgers.insert(number, ledger.expect("a client hangs").expect("a client panicked"));
        }
        let mut reads = SnapshotCheckResults::default();
        for reader in self.readers {
            let seen = tokio::time::timeout_at(deadline, reader).await;
            reads.add(seen.expect("a reader hangs").expect("a reader panicked"));
        }
        WorkloadResult { ledgers, reads, errors: self.commit_progress.error_count() }
    }
}

impl WorkloadResult {
    /// Merges the outcome of another load, whose client numbers must be different.
    #[must_use]
    pub fn merge(mut self, other: WorkloadResult) -> WorkloadResult {
        self.ledgers.extend(other.ledgers);
        self.reads.add(other.reads);
        self.errors += other.errors;
        self
    }

    /// Returns the number of errors that engines returned to transfers, by SQLSTATE. Lost connections and timeouts are not
    /// included.
    #[must_use]
    pub fn error_counts_by_sqlstate(&self) -> BTreeMap<String, u64> {
        let mut all = BTreeMap::new();
        for (code, times) in self.ledgers.values().flat_map(|ledger| &ledger.refused) {
            *all.entry(code.clone()).or_default() += times;
        }
        all
    }

    /// Returns the number of acknowledged transfers.
    #[must_use]
    pub fn ack_count(&self) -> usize {
        self.ledgers.values().map(|ledger| ledger.acked.len()).sum()
    }
}

/// A client that transfers money.
struct Teller {
    number: i32,
    endpoints: Endpoints,
    random: Random,
    stop: Arc<AtomicBool>,
    pace: Arc<CommitProgress>,
    think_time: Duration,
    patience: Duration,
}

impl Teller {
    async fn work(mut self) -> Ledger {
        let mut ledger = Ledger::default();
        let mut seq = 0;
        while !self.stop.load(Ordering::SeqCst) {
            let Some((_, client)) = self.endpoints.connect().await else { continue };
            if let Err(error) = self.serve(&client, &mut seq, &mut ledger).await {
                self.pace.failed();
                if let Some(code) = error.as_ref().and_then(Error::code) {
                    *ledger.refused.entry(code.code().to_owned()).or_default() += 1;
                }
            }
        }
        ledger
    }

    /// Runs transfers until stopped. `Err(None)` means a timeout.
    async fn serve(
        &mut self,
        client: &Client,
        seq: &mut i64,
        ledger: &mut Ledger,
    ) -> Result<(), Option<Error>> {
        let statements = self.in_time(Statements::prepare(client)).await?;
        while !self.stop.load(Ordering::SeqCst) {
            *seq += 1;
            ledger.open.insert(*seq);
            let draw = TransferParams::new(&mut self.random);
            self.in_time(statements.transfer(client, self.number, *seq, draw)).await?;
            ledger.open.remove(seq);
            ledger.acked.insert(*seq);
            self.pace.acknowledged(self.number, *seq);
            if !self.think_time.is_zero() {
                tokio::time::sleep(self.think_time).await;
            }
        }
        Ok(())
    }

    async fn in_time<T>(&self, work: impl Future<Output = Result<T, Error>>) -> Result<T, Option<Error>> {
        tokio::time::timeout(self.patience, work).await.map_err(|_| None)?.map_err(Some)
    }
}

/// The randomly chosen teller, branch, account and amount of one transfer.
struct TransferParams {
    tid: i32,
    bid: i32,
    aid: i32,
    delta: i32,
}

impl TransferParams {
    fn new(random: &mut Random) -> TransferParams {
        let (tid, bid, aid) = (random.up_to(TELLERS), random.up_to(BRANCHES), random.up_to(ACCOUNTS));
        TransferParams { tid, bid, aid, delta: random.up_to(10_000) - 5000 }
    }
}

struct Statements {
    account: Statement,
    read: Statement,
    teller: Statement,
    branch: Statement,
    client: Statement,
    history: Statement,
}

impl Statements {
    async fn prepare(client: &Client) -> Result<Statements, Error> {
        let prepare = |text: &'static str| client.prepare(text);
        Ok(Statements {
            account: prepare("UPDATE bank_accounts SET abalance = abalance + $1 WHERE aid = $2").await?,
            read: prepare("SELECT abalance FROM bank_accounts WHERE aid = $1").await?,
            teller: prepare("UPDATE bank_tellers SET tbalance = tbalance + $1 WHERE tid = $2").await?,
            branch: prepare("UPDATE bank_branches SET bbalance = bbalance + $1 WHERE bid = $2").await?,
            client: prepare("UPDATE bank_clients SET seq = $1 WHERE client = $2").await?,
            history: prepare(
                "INSERT INTO bank_history (client, seq, tid, bid, aid, delta, mtime) \
                 VALUES ($1, $2, $3, $4, $5, $6, CURRENT_TIMESTAMP)",
            )
            .await?,
        })
    }

    async fn transfer(
        &self,
        client: &Client,
        number: i32,
        seq: i64,
        draw: TransferParams,
    ) -> Result<(), Error> {
        let TransferParams { tid, bid, aid, delta } = draw;
        client.batch_execute("BEGIN").await?;
        client.execute(&self.account, &[&delta, &aid]).await?;
        client.query_one(&self.read, &[&aid]).await?;
        client.execute(&self.teller, &[&delta, &tid]).await?;
        client.execute(&self.branch, &[&delta, &bid]).await?;
        client.execute(&self.client, &[&seq, &number]).await?;
        client.execute(&self.history, &[&number, &seq, &tid, &bid, &aid, &delta]).await?;
        client.batch_execute("COMMIT").await
    }
}

/// A small SplitMix64 generator with fixed seeds, so that runs differ only in timing.
struct Random(u64);

impl Random {
    fn up_to(&mut self, max: i32) -> i32 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((z ^ (z >> 31)) % max as u64) as i32 + 1
    }
}
