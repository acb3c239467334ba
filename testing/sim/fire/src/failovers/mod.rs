//! Runs the ledger's clients through an unpooled and a pooled router of a `sextant dev` cluster, across
//! switchovers and kills of the writer. No other fault delays the new writer, so the COMMIT of every block
//! must get its true answer.

mod dev_cluster;

use std::fmt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use sextant_node::shutdown;
use sextant_sim::rng::Rng;
use tempfile::TempDir;
use tokio_postgres::Client;

use crate::bank::connect_to_engine;
use crate::burst;
use crate::ledger::{self, LedgerVerdict, LedgerWorkload, Pooling, Router};
use crate::run::{FireError, connect_to_writer, keep_logs};
use crate::storm::START_LIMIT;
use dev_cluster::{DevCluster, wait_until};

/// The pause between a client's scripts. It leaves processor time for the engine that is starting.
const THINK_TIME: Duration = Duration::from_millis(10);
/// The number of scripts that must commit through each router under every writer.
const COMMITS_PER_ROUND: u64 = 5;
/// The longest delay from a client's COMMIT to the fault, in microseconds.
const FAULT_DELAY_MICROS: u64 = 3000;
/// The share of killed writers that restart at once, and so compete with the replica for the lease.
const EARLY_RESTART_PERCENT: u64 = 25;

/// The parameters of a run of failovers.
#[derive(Debug, Clone)]
pub struct FailoverConfig {
    /// The program under test.
    pub sextant: PathBuf,
    /// The number of switchovers.
    pub switchovers: u64,
    /// How many times the writer is killed with SIGKILL.
    pub kills: u64,
    /// The random seed for the scripts and the order of the faults.
    pub seed: u64,
}

/// The counts and findings of a run of failovers.
#[derive(Debug, Default)]
pub struct FailoverReport {
    seed: u64,
    switchovers: u64,
    kills: u64,
    lasted: Duration,
    /// The longest time from a fault until the next writer served.
    longest_failover: Duration,
    verdict: LedgerVerdict,
    interruptions: Vec<String>,
    findings: Vec<String>,
}

impl FailoverReport {
    /// Whether all rounds finished, every reported outcome was true, and no block's COMMIT stayed unknown.
    #[must_use]
    pub fn is_clean(&self) -> bool {
        self.findings.is_empty()
    }
}

impl fmt::Display for FailoverReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let FailoverReport { seed, switchovers, kills, lasted, longest_failover, verdict, .. } = self;
        self.findings.iter().try_for_each(|finding| writeln!(f, "FINDING      {finding}"))?;
        writeln!(f, "seed {seed}, {switchovers} switchovers and {kills} kills in {lasted:.0?}")?;
        writeln!(f, "new writer   after {longest_failover:.1?} at longest\n{verdict}")?;
        self.interruptions.iter().try_for_each(|counts| writeln!(f, "interrupted  {counts}"))?;
        f.write_str(if self.is_clean() { "verdict      clean" } else { "verdict      NOT CLEAN" })
    }
}

/// Runs the failovers on the calling thread. The kernel kills the cluster's processes if that thread exits.
pub fn run_failovers(config: &FailoverConfig) -> Result<FailoverReport, FireError> {
    if !config.sextant.is_file() {
        return Err(FireError::NoSextant { path: config.sextant.clone() });
    }
    let folder = TempDir::with_prefix("sextant-fire-")?;
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build()?;
    let outcome = runtime.block_on(async {
        tokio::select! {
            outcome = run_in(config, folder.path()) => outcome,
            () = shutdown::wait_for_signal() => Err(FireError::Interrupted),
        }
    });
    runtime.shutdown_background();
    if !outcome.as_ref().is_ok_and(FailoverReport::is_clean) {
        keep_logs(folder.path());
    }
    outcome
}

async fn run_in(config: &FailoverConfig, dir: &Path) -> Result<FailoverReport, FireError> {
    println!("starting sextant dev with a replica, and a second router with a pool");
    let mut cluster = DevCluster::start(&config.sextant, dir).await?;
    let base = cluster.ports.base;
    let pooled = Router::start(&config.sextant, dir, base, &cluster.flags(), Pooling::Pooled)?;
    let (routers, sql_ports) = ([Router::of_dev_cluster(base), pooled], [base, base + 1]);
    ledger::create(&connect_to_writer(&sql_ports).await?).await?;
    let mut report = FailoverReport { seed: config.seed, ..FailoverReport::default() };
    if let Err(error) = run_burst(&mut cluster).await {
        report.findings.push(format!("a burst of log: {error:?}"));
    }
    let load = LedgerWorkload::start(&routers, config.seed, THINK_TIME);
    if let Err(finding) = run_rounds(config, &mut cluster, &load, &mut report).await {
        println!("FINDING: {finding}");
        report.findings.push(finding);
    }
    let records = load.stop().await;
    report.verdict = ledger::verify(&connect_to_writer(&sql_ports).await?, &records).await?;
    report.findings.extend(report.verdict.violations().chain(report.verdict.unknown_block_commits()));
    if let Err(error) = reuse_freed_pages(&mut cluster).await {
        report.findings.push(format!("reusing freed pages: {error:?}"));
    }
    for router in &routers {
        report.interruptions.push(router.interruptions().await);
    }
    Ok(report)
}

/// Returns the writer's index, and connections to the writer and to its replica.
async fn connect_to_both(cluster: &mut DevCluster) -> Result<(usize, Client, Client), String> {
    let (writer, _) = cluster.wait_for_replica().await?;
    let connect = |index: usize| connect_to_engine(cluster.ports.base + index as u16, START_LIMIT);
    let clients =
        connect(writer).await.zip(connect(1 - writer).await).ok_or("an engine accepts no client")?;
    Ok((writer, clients.0, clients.1))
}

/// Stalls the replica, and frees many pages.
async fn run_burst(cluster: &mut DevCluster) -> burst::Checked {
    println!("stalling the replica during a burst of log");
    let (index, writer, replica) = connect_to_both(cluster).await?;
    let stalled = &cluster.engines[1 - index];
    let pid = stalled.first_pid.ok_or("the replica has exited")?;
    burst::stall_replica(&writer, &replica, pid, &stalled.http).await?;
    burst::empty_table(&writer).await?;
    burst::wait_for_deallocation(&cluster.engines[index].http).await
}

async fn reuse_freed_pages(cluster: &mut DevCluster) -> burst::Checked {
    let (_, writer, replica) = connect_to_both(cluster).await?;
    burst::reuse_pages(&writer, &replica).await
}

/// Changes the writer once in each round. The error describes what did not recover.
async fn run_rounds(
    config: &FailoverConfig,
    cluster: &mut DevCluster,
    load: &LedgerWorkload,
    report: &mut FailoverReport,
) -> Result<(), String> {
    let (mut rng, started) = (Rng::new(!config.seed), Instant::now());
    for remaining in (1..=config.switchovers.saturating_add(config.kills)).rev() {
        let commits = load.wait_for_commits(COMMITS_PER_ROUND, START_LIMIT);
        tokio::try_join!(cluster.wait_for_replica(), commits)?;
        let (writer, epoch) = cluster.wait_for_replica().await?;
        load.wait_for_commit_in_flight(START_LIMIT).await?;
        // The runtime's timers are too coarse for this delay. The clients run on another thread.
        std::thread::sleep(Duration::from_micros(rng.below(FAULT_DELAY_MICROS)));
        let struck = Instant::now();
        let fault = if rng.below(remaining) < config.kills - report.kills {
            if report.kills.is_multiple_of(2) {
                cluster.kill_with_waiting_commits(writer).await?;
            } else {
                cluster.engines[writer].kill().await?;
            }
            if rng.chance_percent(EARLY_RESTART_PERCENT) {
                cluster.engines[writer].restart()?;
            }
            report.kills += 1;
            format!("kill {}", report.kills)
        } else {
            cluster.switch_over(1 - writer).await?;
            report.switchovers += 1;
            format!("switchover {}", report.switchovers)
        };
        wait_until("a new writer serves", async || cluster.writer().await.filter(|new| new.1 > epoch))
            .await?;
        let took = struck.elapsed();
        (report.lasted, report.longest_failover) = (started.elapsed(), report.longest_failover.max(took));
        println!("{:>7.1} s  {fault}: a new writer serves after {took:.1?}", report.lasted.as_secs_f64());
    }
    load.wait_for_commits(COMMITS_PER_ROUND, START_LIMIT).await
}
