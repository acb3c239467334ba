//! Benchmarks log appends on a storage node: batches of 4, 16 and 64 KiB from 1 and 16 senders. The baseline is fio, with the same
//! write size and flush method.
//!
//! The benchmark measures the steady state. Every batch declares the acknowledged log durable and no longer needed by readers, so
//! the node turns old log into pages and recycles its log files. Several times the log budget is written as a warm-up. The node's
//! background work (page images, checkpoints) is included in the result and reported as device bytes written per byte of log.

use std::path::Path;
use std::time::{Duration, Instant};

use super::fio::Fio;
use super::node::{Metrics, Node, Scrub, Settings};
use super::percentile;
use super::relay::Relay;
use super::writer::{Load, Run, Writer};
use crate::rounds::{Series, paired_ratio};
use crate::table::ResultTable;
use crate::{BenchArgs, BenchError};

/// Bytes that the log prepends to a batch. A "4 KiB" batch fills one block including this overhead.
const OVERHEAD: usize = 48;
/// Maximum number of batches in flight per sender.
const WINDOW: usize = 8;
/// Number of pages that each sender modifies. A page gets a new image only every few hundred records, so nearly all device writes
/// are log. The `pages` benchmark measures the cost of pages.
const PAGES: u64 = 128;
/// Maximum number of senders.
const SENDERS: u64 = 16;
/// The default log budget, with enough memory for its records.
const SETTINGS: Settings = Settings {
    log_file_bytes: 64 << 20,
    log_budget_bytes: 1 << 30,
    memory_bytes: 1 << 30,
    scrub: Scrub::Weekly,
};
/// Amount of log written before the first round, in multiples of the log budget. It is enough for log files to be recycled.
const WARM_UP_BUDGETS: u64 = 4;
/// Timeout for the warm-up.
const WARM_UP: Duration = Duration::from_secs(300);

/// The benchmark aborts when the node's log exceeds this multiple of its budget, so that a lagging node cannot fill the device.
const BUDGETS_MAX: u64 = 4;

/// One combination of batch size and sender count, with its results per round.
struct Case {
    kib: usize,
    senders: usize,
    ours: Series,
    device: Series,
    relay: Series,
    p50: Series,
    p99: Series,
    payload: Series,
    group: Series,
    /// CPU time of the node per MiB of log, in microseconds.
    node_us: Series,
    /// CPU time of the senders per MiB of log, in microseconds.
    senders_us: Series,
    /// Bytes written to the device for each byte of log.
    amplification: Series,
}

pub(super) fn run(args: &BenchArgs, sextant: &Path) -> Result<ResultTable, BenchError> {
    let (rounds, seconds) = if args.quick { (3, 2) } else { (5, 5) };
    let mut table = ResultTable::new("Storage node, log appends");
    let mut cases: Vec<Case> =
        [4, 16, 64].iter().flat_map(|kib| [1, 16].map(|n| Case::new(*kib, n))).collect();
    let node = Node::start(sextant, SETTINGS)?;
    let fio = Fio::find(node.scratch_folder())?;
    let flush = node.metrics()?.flush();
    let relay = Relay::start(node.scratch_folder(), SETTINGS.log_budget_bytes, &flush)?;
    table.configuration = vec![
        SETTINGS.shown(),
        format!(
            "node: all waiting batches in one durable write ({flush}), {WINDOW} batches in flight per sender, {PAGES} pages per sender"
        ),
        Fio::log_pattern(&flush, SETTINGS.log_budget_bytes)
            + ", write size = the node's mean group size in the previous round",
        format!(
            "{rounds} rounds of {seconds} s each, alternating between node, relay and fio, after the log size has stabilized"
        ),
        "relay: a minimal stand-in for a node that only receives the same frames, writes them in groups and replies".into(),
    ];
    let connect = |volume| Writer::new(node.client()?, volume, PAGES, true);
    let mut writers: Vec<Writer> = (1..=SENDERS).map(connect).collect::<Result<_, _>>()?;
    let connect = |volume| Writer::new(relay.client()?, volume, PAGES, true);
    let mut to_relay: Vec<Writer> = (1..=SENDERS).map(connect).collect::<Result<_, _>>()?;
    warm_up(&node, &mut writers)?;
    let warm = node.metrics()?;
    for _ in 0..rounds {
        for case in &mut cases {
            let block = case.round(&node, &mut writers, seconds)?;
            case.relay_round(&relay, &mut to_relay, seconds)?;
            let device = fio.log_writes(block, SETTINGS.log_budget_bytes, &flush, seconds)?;
            case.device.values.push(device.bytes_per_s);
            eprintln!("{}", case.shown());
        }
    }
    for case in &cases {
        table.row(case.shown());
    }
    let (after, files) = (node.metrics()?, |metrics: &Metrics, how| metrics.labelled("log_files_total", how));
    let new = |how| files(&after, how) - files(&warm, how);
    table.row(format!(
        "log files in these rounds: {:.0} recycled, {:.0} created",
        new("reused"),
        new("made")
    ));
    for case in &cases {
        let name = format!("append_{}k_{}_vs_fio", case.kib, case.senders);
        table.figure(name, paired_ratio(&case.ours, &case.device), "ratio");
    }
    let of_all = |ratio: fn(&Case) -> f64| Series { values: cases.iter().map(ratio).collect() };
    let all = of_all(|case| paired_ratio(&case.ours, &case.device));
    table.figure("append_vs_fio", all.median(), "ratio");
    let worst = all.values.iter().copied().fold(f64::INFINITY, f64::min);
    table.figure("append_vs_fio_lowest", worst, "ratio");
    let possible = of_all(|case| paired_ratio(&case.relay, &case.device));
    table.figure("append_relay_vs_fio", possible.median(), "ratio");
    let reached = of_all(|case| paired_ratio(&case.ours, &case.relay));
    table.figure("append_vs_relay", reached.median(), "ratio");
    Ok(table)
}

fn check_keeps_up(metrics: &Metrics) -> Result<(), BenchError> {
    let log = metrics.total("log_bytes");
    if log <= (BUDGETS_MAX * SETTINGS.log_budget_bytes) as f64 {
        return Ok(());
    }
    let mib = f64::from(1 << 20);
    let what =
        format!("the node does not keep up: {:.0} MiB of log, {} times its budget", log / mib, BUDGETS_MAX);
    Err(BenchError::Peer(what))
}

/// Writes log until the node recycles log files and its log size is stable.
fn warm_up(node: &Node, writers: &mut [Writer]) -> Result<(), BenchError> {
    eprintln!("filling the log until its files are recycled ...");
    let started = Instant::now();
    loop {
        at_once(writers, Load::Updates(64 * 1024 - OVERHEAD), Duration::from_secs(1))?;
        let metrics = node.metrics()?;
        check_keeps_up(&metrics)?;
        let written = metrics.total("log_written_bytes_total");
        let reused = metrics.labelled("log_files_total", "reused");
        if reused > 0.0 && written >= (WARM_UP_BUDGETS * SETTINGS.log_budget_bytes) as f64 {
            return Ok(());
        }
        if started.elapsed() > WARM_UP {
            let what = format!(
                "the warm-up timed out after {WARM_UP:?}, with {written:.0} bytes of log written and {reused} files recycled"
            );
            return Err(BenchError::Peer(what));
        }
    }
}

impl Case {
    fn new(kib: usize, senders: usize) -> Case {
        let none = Series::default;
        Case {
            kib,
            senders,
            ours: none(),
            device: none(),
            relay: none(),
            p50: none(),
            p99: none(),
            payload: none(),
            group: none(),
            node_us: none(),
            senders_us: none(),
            amplification: none(),
        }
    }

    /// Runs one round against the node. Returns the mean size of a group write in bytes, rounded to whole blocks.
    fn round(&mut self, node: &Node, writers: &mut [Writer], seconds: u32) -> Result<u64, BenchError> {
        // Wait for the node to become idle, so that its background writes do not overlap other measurements.
        let before = (node.metrics()?, node.settled_bytes()?, node.processor_seconds());
        let load = Load::Repeated(self.kib * 1024 - OVERHEAD);
        let started = Instant::now();
        let runs = at_once(&mut writers[..self.senders], load, Duration::from_secs(u64::from(seconds)))?;
        let elapsed = started.elapsed().as_secs_f64();
        let after = (node.metrics()?, node.settled_bytes()?, node.processor_seconds());
        check_keeps_up(&after.0)?;
        let new = |name| after.0.total(name) - before.0.total(name);
        let written = new("log_written_bytes_total");
        let group = written / new("log_groups_total").max(1.0);
        let block = ((group / 4096.0).round() as u64).max(1) * 4096;
        let mut latencies: Vec<u64> = runs.iter().flat_map(|run| run.latencies_us.iter().copied()).collect();
        latencies.sort_unstable();
        let payload: u64 = runs.iter().map(|run| run.bytes).sum();
        self.ours.values.push(written / elapsed);
        self.payload.values.push(payload as f64 / elapsed);
        self.group.values.push(group);
        self.amplification.values.push((after.1 - before.1) as f64 / written.max(1.0));
        let us_a_mib = |seconds: f64| seconds * 1e6 / (written / f64::from(1 << 20)).max(1.0);
        self.node_us.values.push(us_a_mib(after.2.0 - before.2.0));
        self.senders_us.values.push(us_a_mib(after.2.1 - before.2.1));
        self.p50.values.push(percentile(&latencies, 0.5));
        self.p99.values.push(percentile(&latencies, 0.99));
        Ok(block)
    }

    /// Runs one round of this case against the relay instead of the node.
    fn relay_round(&mut self, relay: &Relay, writers: &mut [Writer], seconds: u32) -> Result<(), BenchError> {
        let load = Load::Repeated(self.kib * 1024 - OVERHEAD);
        let (before, started) = (relay.written_bytes(), Instant::now());
        at_once(&mut writers[..self.senders], load, Duration::from_secs(u64::from(seconds)))?;
        let written = relay.written_bytes() - before;
        self.relay.values.push(written as f64 / started.elapsed().as_secs_f64());
        Ok(())
    }

    fn shown(&self) -> String {
        let mib = |series: &Series| series.median() / f64::from(1 << 20);
        format!(
            "{:>2} KiB x {:>2} senders: {:>7.1} MiB/s written ({:.1} of batches), fio {:>7.1} MiB/s, ratio {:.2} (relay {:.2}); mean group {:.1} KiB, {:.2} device bytes per log byte, CPU us per MiB: node {:.0}, senders {:.0}, p50 {:.0} us, p99 {:.0} us",
            self.kib,
            self.senders,
            mib(&self.ours),
            mib(&self.payload),
            mib(&self.device),
            paired_ratio(&self.ours, &self.device),
            paired_ratio(&self.relay, &self.device),
            self.group.median() / 1024.0,
            self.amplification.median(),
            self.node_us.median(),
            self.senders_us.median(),
            self.p50.median(),
            self.p99.median()
        )
    }
}

/// Runs all writers concurrently, one thread each.
pub(super) fn at_once(writers: &mut [Writer], load: Load, time: Duration) -> Result<Vec<Run>, BenchError> {
    std::thread::scope(|scope| {
        let run = |writer| scope.spawn(move || Writer::run(writer, load, WINDOW, u64::MAX, time));
        let running: Vec<_> = writers.iter_mut().map(run).collect();
        let gone = || BenchError::Peer("a sender's thread panicked".into());
        running.into_iter().map(|thread| thread.join().map_err(|_| gone())?).collect()
    })
}
