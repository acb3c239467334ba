//! Drives a whole run. It starts a cluster and the bank workload, injects faults, and waits for recovery. It then checks the bank
//! against the clients' records and the cluster against its invariants, kills all processes, and checks again.

use std::cell::Cell;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::time::{Duration, Instant};

use sextant_node::{cluster_transport, shutdown};
use sextant_sim::rng::Rng;
use sextant_testkit::faults::FileSystem;
use tempfile::TempDir;

use crate::backups::Operator;
use crate::bank::{BankWorkload, LoadConfig};
use crate::churn::{self, Churn};
use crate::cluster::{Cluster, SMALL_DISK_BYTES};
use crate::disasters::{Disasters, list_disasters, six_copies};
use crate::disk::SmallDisk;
use crate::ledger::{self, LedgerWorkload};
use crate::plan::{FaultGenerator, PlannedFault, initial_faults};
use crate::ports::Ports;
use crate::report::Report;
use crate::storm::{FaultInjector, START_LIMIT};
use crate::verify::verify;
use crate::{bank, limits, subscriber, truth};

/// The clients of the bank workload.
const CREW: LoadConfig = LoadConfig { first: 0, tellers: 8, readers: 2, patience: Duration::from_secs(3) };
/// The clients of a short run. They wait longer, because reconnecting adds load to a host that is busy.
const SHORT_CREW: LoadConfig =
    LoadConfig { first: 0, tellers: 4, readers: 1, patience: Duration::from_secs(8) };
/// Each client has at most one commit under way.
pub(crate) const COMMITS_IN_FLIGHT_MAX: u64 = CREW.tellers as u64;
/// The pause between the transactions of a client in a short run.
const THINK_TIME: Duration = Duration::from_millis(200);
/// The pause between the scripts of a router's client, in an ordinary and in a short run. It leaves most of
/// the processor time to the bank.
const SCRIPT_THINK_TIMES: (Duration, Duration) = (Duration::from_millis(400), Duration::from_secs(2));
/// The number of scripts that must commit through each router after the cluster has recovered.
const SCRIPTS_AFTER: u64 = 3;
/// The number of commits that a recovered cluster must acknowledge, and the time limit for them.
const COMMITS_AFTER: (u64, Duration) = (30, Duration::from_secs(60));
/// The time allowed per requested kill, which bounds the length of the run.
const TIME_A_KILL: Duration = Duration::from_secs(20);

/// When to stop injecting faults.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StopCondition {
    /// After this much time.
    Time(Duration),
    /// After this many processes were killed, allowing at most 20 s per kill. Killing all at once counts as one.
    Kills(u64),
}

/// The parameters of a run.
#[derive(Debug, Clone)]
pub struct FireConfig {
    /// The program under test.
    pub sextant: PathBuf,
    /// When to stop injecting faults.
    pub limit: StopCondition,
    /// The random seed for the fault plan.
    pub seed: u64,
}

/// Optional features of a run.
#[derive(Debug, Clone, Copy, Default)]
pub struct ExtraOptions {
    /// Adds an archive, a spare storage node, and a simulated operator that uses both.
    pub uses_backups: bool,
    /// Enables TLS between the processes. The calling process keeps using that certificate, so it can do only one such run.
    pub uses_tls: bool,
    /// Makes the run cheap enough to run many in parallel: skips the fixed initial faults, adds client think
    /// time, and compares fewer pages.
    pub is_short_run: bool,
}

/// The reason why a run ended without a result. Cleanup has been done.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum FireError {
    /// The `sextant` binary was not found.
    #[error(
        "there is no sextant at {}: build it with \"cargo build{} -p sextant\", or name another one with --sextant",
        .path.display(),
        if cfg!(debug_assertions) { "" } else { " --release" }
    )]
    NoSextant {
        /// The path that was tried.
        path: PathBuf,
    },
    /// An operating system call failed.
    #[error("cannot run a cluster here: {0}")]
    Io(#[from] std::io::Error),
    /// The bank could not be queried although no fault was active.
    #[error("the cluster does not respond although no fault is active: {0}")]
    Bank(String),
    /// A signal interrupted the run.
    #[error("the run was interrupted before verification finished")]
    Interrupted,
}

impl From<tokio_postgres::Error> for FireError {
    fn from(error: tokio_postgres::Error) -> FireError {
        FireError::Bank(error.to_string())
    }
}

/// Runs the test on the calling thread, which must live until this returns: the kernel kills the cluster's processes when that
/// thread exits.
pub fn run(config: &FireConfig) -> Result<Report, FireError> {
    run_with_options(config, ExtraOptions::default())
}

/// Like `run`, with the optional features in `extras`.
pub fn run_with_options(config: &FireConfig, extras: ExtraOptions) -> Result<Report, FireError> {
    if !config.sextant.is_file() {
        return Err(FireError::NoSextant { path: config.sextant.clone() });
    }
    let folder = TempDir::with_prefix("sextant-fire-")?;
    let mut report = Report { seed: config.seed, ..Report::default() };
    list_disasters(&mut report);
    truth::list_checks(&mut report);
    // Mount the disk before starting any thread that must see it.
    let small = folder.path().join("small");
    let disk = mount_small_disk(&small, config.seed, &mut report);
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build()?;
    let outcome = runtime.block_on(async {
        let place = disk.as_ref().map(|_| small.as_path());
        let mut rng = Rng::new(config.seed).fork();
        let mut cluster =
            Cluster::new(&config.sextant, folder.path(), place, Ports::reserve(), &mut rng).await?;
        if extras.uses_tls {
            cluster.use_tls(&certificate(&config.sextant, folder.path())?);
        }
        if extras.uses_backups {
            cluster.use_archive(&config.sextant, folder.path())?;
        }
        cluster.use_own_clocks();
        let run =
            under_fire(config, extras.is_short_run, folder.path(), &mut cluster, disk.as_ref(), &mut report);
        tokio::select! {
            outcome = run => outcome,
            () = shutdown::wait_for_signal() => Err(FireError::Interrupted),
        }
        // Dropping the cluster kills its remaining processes.
    });
    runtime.shutdown_background();
    drop(disk);
    if !matches!(outcome, Ok(()) if report.is_clean()) {
        keep_logs(folder.path());
    }
    outcome.map(|()| report)
}

/// Mounts the disk that fills up and hangs. Odd seeds use XFS where the machine can, and the others ext4.
fn mount_small_disk(path: &Path, seed: u64, report: &mut Report) -> Option<SmallDisk> {
    let kinds: &[FileSystem] =
        if seed.is_multiple_of(2) { &[FileSystem::Ext4] } else { &[FileSystem::Xfs, FileSystem::Ext4] };
    kinds.iter().find_map(|kind| match SmallDisk::mount_as(*kind, path, SMALL_DISK_BYTES) {
        Ok(disk) => {
            println!("the small disk has {}", kind.name());
            Some(disk)
        }
        Err(why) => {
            let what = format!("skipping full and hung disks on {}: {why}", kind.name());
            println!("SKIPPED: {what}");
            report.note(what);
            None
        }
    })
}

/// Creates the certificate that all processes share, including this one, and returns its directory.
fn certificate(sextant: &Path, folder: &Path) -> std::io::Result<PathBuf> {
    let authority = folder.join("certs");
    for words in [&["init"][..], &["issue", "--name", "all"]] {
        let made = Command::new(sextant).arg("certs").args(words).arg("--dir").arg(&authority).output()?;
        if !made.status.success() {
            return Err(std::io::Error::other(String::from_utf8_lossy(&made.stderr).into_owned()));
        }
    }
    cluster_transport::enable_tls(&authority.join("all"), cluster_transport::Mode::Require)
        .map_err(std::io::Error::other)?;
    Ok(authority.join("all"))
}

/// Moves the process logs out of the temporary directory, so that a failed run can be debugged.
pub(crate) fn keep_logs(folder: &Path) {
    let kept = folder.with_extension("logs");
    match std::fs::rename(folder.join("logs"), &kept) {
        Ok(()) => println!("logs of all processes: {}", kept.display()),
        Err(error) => println!("cannot save the process logs: {error}"),
    }
}

async fn under_fire(
    config: &FireConfig,
    is_short: bool,
    dir: &Path,
    cluster: &mut Cluster,
    disk: Option<&SmallDisk>,
    report: &mut Report,
) -> Result<(), FireError> {
    println!("starting three metadata processes, six storage nodes, an engine and two routers");
    cluster.start_all()?;
    let ports = cluster.sql_ports();
    let client = connect_to_writer(&ports).await?;
    let routers = cluster.start_routers(&config.sextant, dir)?;
    bank::create_tables(&client).await?;
    ledger::create(&client).await?;
    churn::create(&client).await?;
    limits::set(cluster, report).await;
    // A rewind drops the slots and disables the subscriptions.
    if cluster.tools.is_none() {
        subscriber::create(&client, &ports).await?;
    }
    drop(client);
    let mut operator = match cluster.tools.clone() {
        Some(tools) => Some(Operator::start(tools, Rng::new(!config.seed)).await.map_err(FireError::Bank)?),
        None => None,
    };
    let (crew, pause) = if is_short { (SHORT_CREW, THINK_TIME) } else { (CREW, Duration::ZERO) };
    let load = BankWorkload::start_paced(&ports, crew, pause);
    let think_time = if is_short { SCRIPT_THINK_TIMES.1 } else { SCRIPT_THINK_TIMES.0 };
    let scripts = LedgerWorkload::start(&routers, config.seed, think_time);
    let churn = Churn::start(&ports, config.seed);
    let mut storm = FaultInjector::new(cluster, disk, report, load.commit_progress().clone());
    let (admin, mut outages) = (storm.cluster.admin(), Report::default());
    let (is_over, checks) = (Cell::new(false), Arc::clone(&storm.outage_checks));
    let faults = async {
        strike(config, first_faults(config.seed, is_short), disk.is_some(), &mut storm).await?;
        is_over.set(true);
        let lasted = storm.elapsed();
        storm.print_progress("fault injection finished; waiting for the cluster to recover");
        storm.heal_all().await?;
        Ok::<_, FireError>(lasted)
    };
    let operate = async {
        if let Some(operator) = &mut operator {
            operator.work(&is_over, 5 * pause).await;
        }
        Ok(())
    };
    let (lasted, ()) = tokio::select! {
        outcome = async { tokio::try_join!(faults, operate) } => outcome?,
        never = truth::watch_outages(&admin, load.commit_progress(), &checks, &mut outages) => match never {},
    };
    storm.report.absorb(outages);
    storm.report.lasted = lasted;
    six_copies(&mut storm).await?;
    if storm.is_stuck() {
        // The report has the reason, and each further check would only wait for its time limit.
        return Ok(());
    }
    truth::expect_healthy(&mut storm).await?;
    if !load.wait_for_acks(COMMITS_AFTER.0, COMMITS_AFTER.1).await {
        let what =
            format!("fewer than {} commits in {:?} after all faults ended", COMMITS_AFTER.0, COMMITS_AFTER.1);
        storm.report.finding(what);
    }
    (storm.report.longest_stall, storm.report.longest_due_stall) = load.commit_progress().longest_gaps();
    let mut outcome = load.stop().await;
    let churn = churn.stop(storm.report).await;
    if let Err(what) = scripts.wait_for_commits(SCRIPTS_AFTER, START_LIMIT).await {
        storm.report.finding(format!("{what} after all faults ended"));
    }
    let scripts = scripts.stop().await;
    for router in routers {
        storm.print_progress(&format!("interrupted requests of the {}", router.interruptions().await));
    }
    storm.report.refused = outcome.error_counts_by_sqlstate();
    storm.report.reads = std::mem::take(&mut outcome.reads);
    if let Some(operator) = operator {
        operator.finish(storm.report, is_short).await;
    }
    truth::check_restorable(&mut storm).await;
    let pages = if is_short { "100" } else { "1000" };
    verify(config, pages, &mut storm, &outcome, &scripts, &churn).await?;
    storm.print_progress("killing all processes once more");
    storm.kill_and_restart_all(Duration::ZERO).await?;
    storm.heal_all().await?;
    verify(config, pages, &mut storm, &outcome, &scripts, &churn).await?;
    limits::check(cluster, report).await;
    report.flips = cluster.proxies().map(|link| link.flipped_bit_count()).sum();
    for link in cluster.proxies() {
        let (connections, resets) = link.accepted_and_reset_counts();
        report.connections = (report.connections.0 + connections, report.connections.1 + resets);
    }
    cluster.stop_all();
    Ok(())
}

/// Returns the fixed faults of a run. Every seventh short run fills the disk, which is a rare random fault.
fn first_faults(seed: u64, is_short: bool) -> Vec<PlannedFault> {
    let is_kept =
        |fault: &PlannedFault| !is_short || (seed.is_multiple_of(7) && fault.strike.needs_small_disk());
    initial_faults().into_iter().filter(is_kept).collect()
}

/// Injects the faults `first`, and then random ones and disasters, until the run's limit is reached.
async fn strike(
    config: &FireConfig,
    first: Vec<PlannedFault>,
    full_disk: bool,
    storm: &mut FaultInjector<'_>,
) -> Result<(), FireError> {
    let mut plan = FaultGenerator::new(config.seed, full_disk);
    let mut first =
        first.into_iter().filter(|drawn| full_disk || !drawn.strike.needs_small_disk()).peekable();
    let limit = match config.limit {
        StopCondition::Time(limit) => limit,
        StopCondition::Kills(kills) => TIME_A_KILL * u32::try_from(kills).unwrap_or(u32::MAX),
    };
    let enough = |kills: u64| matches!(config.limit, StopCondition::Kills(wanted) if kills >= wanted);
    let (mut next, mut disasters) = (Instant::now(), Disasters::new(config.seed));
    while storm.elapsed() < limit && !enough(storm.kill_count()) && !storm.is_stuck() {
        storm.tick().await?;
        if Instant::now() < next {
            continue;
        }
        // The fixed initial faults are injected one at a time, each into a healthy cluster.
        let drawn = match first.peek() {
            Some(_) => {
                if storm.impaired_processes().is_healthy() {
                    first.next()
                } else {
                    None
                }
            }
            None if disasters.is_due() => {
                disasters.strike(storm).await?;
                None
            }
            None => plan.next_fault(storm.impaired_processes()),
        };
        if let Some(drawn) = drawn {
            storm.inject(drawn).await?;
        }
        next = Instant::now() + plan.next_delay();
    }
    // On a slow machine, the fixed faults can take all the time.
    if disasters.count == 0 && !storm.is_stuck() {
        disasters.strike(storm).await?;
    }
    Ok(())
}

/// Connects to the writer of a cluster in which no fault is active.
pub(crate) async fn connect_to_writer(ports: &[u16]) -> Result<tokio_postgres::Client, FireError> {
    let client = bank::connect_to_writer(ports, START_LIMIT).await;
    client.ok_or_else(|| FireError::Bank(format!("no engine accepted connections within {START_LIMIT:?}")))
}

pub(crate) fn read_from_start(mut file: std::fs::File) -> std::io::Result<String> {
    use std::io::{Read, Seek};
    let mut text = String::new();
    file.rewind()?;
    file.read_to_string(&mut text)?;
    Ok(text)
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `FireConfig`")]
pub use self::FireConfig as Wish;
#[deprecated(since = "0.3.0", note = "renamed to `StopCondition`")]
pub use self::StopCondition as Limit;
