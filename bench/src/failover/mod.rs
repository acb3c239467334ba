//! Measures how long the router's clients wait during a failover. Under a commit load, the writer is killed, paused, isolated from
//! the network, or switched over. The outage is the longest gap between two acknowledged commits, across all clients.
//!
//! | module | purpose |
//! | --- | --- |
//! | this one | the rounds: the writer is lost, a replica is promoted, and the old writer rejoins as a replica |
//! | `load` | clients of the router; checks that every acknowledged row exists exactly once |
//! | `witness` | one direct client per engine; checks for two concurrent writers and for stale reads on a writer |
//! | `cut` | network isolation of one process |

mod cut;
mod load;
mod witness;

use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use clap::ValueEnum;

use self::cut::{Cgroups, NetworkIsolation};
use self::load::Load;
use self::witness::Witnesses;
use crate::peer::{Engine, SextantCluster, cache_hit_ratio, signal};
use crate::table::ResultTable;
use crate::{BenchArgs, BenchError, command, sql};

const REPLICAS: u16 = 2;
/// How long commits run with all engines up before each failover.
const STEADY: Duration = Duration::from_millis(500);
/// Minimum time after the fault before the old writer may return.
const GONE: Duration = Duration::from_secs(1);
/// Service counts as restored once the last acknowledged commit is more recent than this.
const SERVED: Duration = Duration::from_millis(50);
/// Interval between checks for restored service.
const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// Timeout for a new writer to take over, and for the old one to rejoin.
const LIMIT: Duration = Duration::from_secs(60);

/// The event that causes a change of writer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
#[value(rename_all = "snake_case")]
pub enum FailoverCause {
    /// The writer is killed, and its supervisor restarts it.
    Killed,
    /// The writer is paused by SIGSTOP, and resumed after another engine has taken over.
    Paused,
    /// The writer is isolated from the network until another engine has taken over. Requires root and cgroup v2.
    Cut,
    /// The writer hands over in a planned switchover.
    Switchover,
}

impl FailoverCause {
    fn name(self) -> &'static str {
        match self {
            FailoverCause::Killed => "killed",
            FailoverCause::Paused => "paused",
            FailoverCause::Cut => "cut",
            FailoverCause::Switchover => "switchover",
        }
    }

    fn words(self) -> &'static str {
        match self {
            FailoverCause::Killed => "writer killed (SIGKILL), started again by its supervisor",
            FailoverCause::Paused => "writer paused (SIGSTOP)",
            FailoverCause::Cut => "writer cut off from the network",
            FailoverCause::Switchover => "switchover",
        }
    }
}

pub(crate) fn run(args: &BenchArgs, sextant: &Path) -> Result<ResultTable, BenchError> {
    let rounds = args.rounds.unwrap_or(if args.quick { 2 } else { 20 }).max(1);
    let mut table = ResultTable::new("Failover time under load");
    table.configuration.push(format!(
        "{REPLICAS} replicas, 1 router; {} clients connected through the router, each committing one row at a time; {rounds} rounds",
        args.clients
    ));
    let all = args.changes.is_empty();
    let changes = if all { FailoverCause::value_variants() } else { &args.changes };
    for change in changes {
        match series(args, sextant, *change, rounds) {
            Ok(series) => series.put(*change, &mut table),
            // When no scenario was named, skip those that this machine cannot run.
            Err(BenchError::Unable(why)) if all => {
                table.row(format!("{}: not measured, because {why}", change.words()))
            }
            Err(error) => return Err(error),
        }
    }
    Ok(table)
}

/// The results of all rounds of one failover scenario.
#[derive(Default)]
struct Series {
    /// The longest gap between acknowledged commits in each round, in milliseconds.
    gaps: Vec<f64>,
    /// Number of rounds that ended with a different engine as the writer.
    others: usize,
    /// Number of failed statements.
    failed: usize,
    /// Number of sessions that the router lost.
    lost: usize,
    /// Cache hit ratios before and after the failover, summed over the rounds.
    found: [f64; 2],
}

impl Series {
    fn put(self, change: FailoverCause, table: &mut ResultTable) {
        let gaps = crate::rounds::Series { values: self.gaps.clone() };
        let [p50, p99, longest] = [0.5, 0.99, 1.0].map(|share| gaps.percentile(share));
        let [before, after] = self.found.map(|sum| sum * 100.0 / self.gaps.len().max(1) as f64);
        table.row(format!(
            "{:<57} longest gap between acknowledged commits: p50 {p50:>5.0} ms, p99 {p99:>5.0}, longest {longest:>5.0}",
            change.words()
        ));
        table.row(format!(
            "{:57} another engine took over in {} of {} rounds; {} statements failed, {} sessions lost",
            "",
            self.others,
            self.gaps.len(),
            self.failed,
            self.lost
        ));
        table.row(format!("{:57} cache hit ratio: {before:.2} % before, {after:.2} % after", ""));
        let figures = [("p50_ms", p50, "ms"), ("p99_ms", p99, "ms"), ("cache_hits", after, "%")];
        for (name, value, unit) in figures {
            table.figure(format!("failover_{}_{name}", change.name()), value, unit);
        }
    }
}

/// Runs all rounds of one scenario in a fresh cluster.
fn series(
    args: &BenchArgs,
    sextant: &Path,
    change: FailoverCause,
    rounds: u32,
) -> Result<Series, BenchError> {
    let groups = if change == FailoverCause::Cut { Some(Cgroups::new()?) } else { None };
    let cluster = SextantCluster::with_replicas(sextant, args.segments, REPLICAS)?;
    let mut writer = cluster.wait_for_writer(LIMIT)?;
    if let Some(groups) = &groups {
        writer = groups.restart_engines_in_cgroups(&cluster, LIMIT)?;
    }
    let mut series = Series::default();
    sql::block_on(async {
        let client = sql::connect(&writer.target).await.map_err(sql::failed("no engine answers"))?;
        let made = client.batch_execute(load::TABLE).await;
        made.map_err(sql::failed("cannot create the workload's table"))?;
        client
            .batch_execute(witness::TABLE)
            .await
            .map_err(sql::failed("cannot create the table of the split-brain check"))
    })?;
    let load = Load::start(cluster.router(), args.clients);
    let witnesses = Witnesses::start(cluster.engines()?)?;
    for round in 1..=rounds {
        let at_first = cluster.cache_lookups()?;
        std::thread::sleep(STEADY);
        let at_change = cluster.cache_lookups()?;
        let began = Instant::now();
        let lost = lose(&cluster, groups.as_ref(), change, &writer, sextant)?;
        std::thread::sleep(GONE);
        while load.last_answer().is_none_or(|last| last < began || last.elapsed() > SERVED) {
            if began.elapsed() > LIMIT {
                let why = format!("nothing was committed within {LIMIT:?} after: {}", change.words());
                return Err(BenchError::Peer(why));
            }
            std::thread::sleep(POLL_INTERVAL);
        }
        drop(lost);
        let next = cluster.wait_for_writer(LIMIT)?;
        let gap = load.longest_gap(began).as_secs_f64() * 1e3;
        series.found[0] += cache_hit_ratio(&at_first, &at_change);
        series.found[1] += cache_hit_ratio(&at_change, &cluster.cache_lookups()?);
        series.others += usize::from(next.name != writer.name);
        series.gaps.push(gap);
        eprintln!(
            "{}: {round} of {rounds}: {gap:.0} ms; {} took over from {}, the round took {:.1} s",
            change.name(),
            next.name,
            writer.name,
            (began.elapsed() + STEADY).as_secs_f64()
        );
        writer = next;
    }
    witnesses.stop(&writer.target)?;
    (series.failed, series.lost) = load.stop(&writer.target)?;
    Ok(series)
}

/// Injects the fault `change` into the writer. The engine can return once the returned guard is dropped.
fn lose(
    cluster: &SextantCluster,
    groups: Option<&Cgroups>,
    change: FailoverCause,
    writer: &Engine,
    sextant: &Path,
) -> Result<Option<Lost>, BenchError> {
    match (change, groups) {
        (FailoverCause::Killed, _) => signal("-KILL", &[writer.pid]).map(|_| None),
        (FailoverCause::Paused, _) => signal("-STOP", &[writer.pid]).map(|_| Some(Lost::Paused(writer.pid))),
        (FailoverCause::Cut, Some(groups)) => {
            groups.place(cluster, &writer.name)?;
            Ok(Some(Lost::Cut { _silence: groups.cut(&writer.name)? }))
        }
        (FailoverCause::Cut, None) => Err(BenchError::Peer("no engine is in a control group".into())),
        (FailoverCause::Switchover, _) => {
            let mut switch = Command::new(sextant);
            command::output(switch.args(["instance", "switchover", "--data"]).arg(cluster.data_dir()))
                .map(|_| None)
        }
    }
}

/// A guard that keeps a running engine unresponsive until it is dropped.
enum Lost {
    Paused(u32),
    /// The engine is isolated from the network while this value lives.
    Cut {
        _silence: NetworkIsolation,
    },
}

impl Drop for Lost {
    fn drop(&mut self) {
        if let Lost::Paused(pid) = self {
            // The resumed engine finds that it was fenced, exits, and restarts as a replica. It is harmless if the process has
            // already gone.
            let _ = signal("-CONT", &[*pid]);
        }
    }
}
