//! `--zone-delay`: compares Sextant and PostgreSQL with the same quorum in three zones, with equal memory. Each data set gets new
//! servers and is loaded once. docs/internals/benchmarks.md describes the method.
//!
//! | module | purpose |
//! | --- | --- |
//! | this one | the rounds and their reports |
//! | `plan` | the options, and the data sets that they select |
//! | `network`, `delay_line` | the zones, the delay between them, and its measurement |
//! | `placement` | the zone and the memory limit of each process |

mod delay_line;
mod network;
mod placement;
mod plan;

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::time::{Duration, Instant};

use self::network::Network;
pub(crate) use self::network::SUBNET;
pub(crate) use self::placement::{COPIES, Host, Placement};
use self::plan::DataSet;
pub use self::plan::{DataSize, ZoneArgs};
use crate::cpu;
use crate::peer::{Postgres, SystemUnderTest, ZonedCluster};
use crate::report::{Metric, Report, SystemResults};
use crate::rounds::{Series, ms, paired_ratio};
use crate::run::BenchResult;
use crate::workload;
use crate::{BenchArgs, BenchError, BenchName, command, compare, sql};

/// The number of clients that warm the caches.
const WARM_UP_CLIENTS: u32 = 16;
/// The longest waits for background work, after the load and after a round.
const AFTER_LOAD: Duration = Duration::from_secs(30);
const AFTER_ROUND: Duration = Duration::from_secs(3);

/// Runs the selected workloads in zones that are `round_trip` apart, and prints each report as it completes.
pub(crate) fn run(
    args: &BenchArgs,
    round_trip: Duration,
    sextant: &Path,
    sections: &mut Vec<BenchResult>,
) -> Result<(), BenchError> {
    let sets = plan::data_sets(args)?;
    // Report missing programs before starting any server.
    for name in sets.iter().flat_map(|set| &set.workloads) {
        workload::from_name(*name, args)?;
    }
    let network = Network::new(round_trip)?;
    // Discard the measurements with which the delay line settles.
    std::thread::sleep(Duration::from_secs(2));
    network.take_round_trips();
    std::thread::sleep(Duration::from_secs(1));
    println!("3 zones, {} ms apart by {}", ms(round_trip), network.emulator);
    println!("without load: {}", describe_round_trips(&network.take_round_trips()));
    network.zones[0].run(|| sets.iter().try_for_each(|set| run_set(set, &network, sextant, sections)))
}

fn run_set(
    set: &DataSet,
    network: &Network,
    sextant: &Path,
    sections: &mut Vec<BenchResult>,
) -> Result<(), BenchError> {
    let cluster = |program, name| {
        Side::load(set, network, |at| {
            ZonedCluster::start(program, name, at, set.args.segments, set.local_cache_mib())
        })
    };
    let ours = cluster(sextant, "Sextant")?;
    let theirs = match &set.args.before {
        Some(before) => cluster(before, compare::BEFORE)?,
        None => Side::load(set, network, Postgres::in_zones)?,
    };
    let sides = [ours, theirs];
    let warm_up_seconds = set.args.zones.warm_up_seconds.unwrap_or(set.args.rounds().1);
    for &name in &set.workloads {
        let warm_up = workload::from_name(name, &BenchArgs { clients: WARM_UP_CLIENTS, ..set.args.clone() })?;
        for side in &sides {
            side.limited(set.sessions_mib(WARM_UP_CLIENTS), |system| {
                warm_up.run(&system.target(), warm_up_seconds)
            })?;
        }
    }
    // The memory limit must rise from run to run, because a server may keep the memory of sessions that have ended.
    for &clients in BTreeSet::from_iter(&set.args.zones.client_counts) {
        for &name in &set.workloads {
            let report = compare_sides(set, name, clients, &sides, network)?;
            report.print();
            sections.push(BenchResult::Load(report));
        }
    }
    Ok(())
}

/// A system with its data.
struct Side {
    system: Box<dyn SystemUnderTest>,
    placement: Arc<Placement>,
    data_mib: f64,
}

impl Side {
    /// Starts a system and loads the data. No memory limit applies yet, because index builds need memory that the rounds do not.
    fn load<S: SystemUnderTest + 'static>(
        set: &DataSet,
        network: &Network,
        start: impl FnOnce(Arc<Placement>) -> Result<S, BenchError>,
    ) -> Result<Side, BenchError> {
        let (began, placement) = (Instant::now(), Arc::new(Placement::new(&network.zones, &set.args.zones)));
        let system = Box::new(start(Arc::clone(&placement))?);
        eprintln!("{}: loading ...", system.name());
        workload::from_name(set.workloads[0], &set.args)?.load(&system.target())?;
        let side = Side { data_mib: sql::database_mib(&system.target())?, system, placement };
        cpu::wait_until_quiet(&side.system.processes()?, AFTER_LOAD);
        command::output(Command::new("sync").arg("--file-system").arg(std::env::temp_dir()))?;
        eprintln!(
            "{}: {:.0} MiB are ready after {} s",
            side.system.name(),
            side.data_mib,
            began.elapsed().as_secs()
        );
        Ok(side)
    }

    /// Runs `work` under the memory limits. Then waits for background work, which would slow down the other system's round.
    fn limited<T>(
        &self,
        sessions_mib: u64,
        work: impl FnOnce(&dyn SystemUnderTest) -> Result<T, BenchError>,
    ) -> Result<T, BenchError> {
        let outcome = self.placement.limit(sessions_mib).and_then(|()| work(self.system.as_ref()));
        let name = self.system.name();
        if self.placement.has_killed() {
            let memory = self.placement.describe_memory(sessions_mib);
            return Err(BenchError::Peer(format!(
                "{name} exceeded its memory limit and lost a process, so the round is void; {memory}. Raise --overhead-mib"
            )));
        }
        let outcome = outcome.map_err(|error| BenchError::Peer(format!("{name}: {error}")))?;
        cpu::wait_until_quiet(&self.system.processes()?, AFTER_ROUND);
        Ok(outcome)
    }
}

fn compare_sides(
    set: &DataSet,
    name: BenchName,
    clients: u32,
    sides: &[Side; 2],
    network: &Network,
) -> Result<Report, BenchError> {
    let load = workload::from_name(name, &BenchArgs { clients, ..set.args.clone() })?;
    let ((rounds, seconds), sessions_mib) = (set.args.rounds(), set.sessions_mib(clients));
    let mut results = sides.each_ref().map(|side| SystemResults::for_system(side.system.as_ref()));
    let mut round_trips = [Series::default(), Series::default()];
    for round in 1..=rounds {
        for ((side, results), round_trips) in sides.iter().zip(&mut results).zip(&mut round_trips) {
            side.limited(sessions_mib, |system| {
                network.take_round_trips();
                compare::add_round(load.as_ref(), system, results, (round, rounds), seconds)?;
                round_trips.values.extend(network.take_round_trips().values);
                Ok(())
            })?;
        }
    }
    let mut checks = Vec::new();
    for (side, round_trips) in sides.iter().zip(&round_trips) {
        let times = side.data_mib / side.placement.cache_mib as f64;
        let data = format!(
            "{:.0} MiB loaded, {times:.1} times the cache; {}",
            side.data_mib,
            describe_round_trips(round_trips)
        );
        let memory = side.placement.describe_memory(sessions_mib);
        let checked = side.limited(sessions_mib, |system| load.check(&system.target()))?;
        checks.extend(
            [data, memory].into_iter().chain(checked).map(|line| format!("{}: {line}", side.system.name())),
        );
    }
    let prefix = format!("zones_{}_{}_{clients}_clients", name.result_prefix(), set.size.name());
    let figure = |name: &str, value, unit| Metric::new(format!("{prefix}_{name}"), value, unit);
    let ([ours, theirs], other) =
        (&results, if set.args.before.is_some() { "vs_before" } else { "vs_pg_quorum" });
    let figures = vec![
        figure(other, paired_ratio(&ours.comparison_tps(), &theirs.comparison_tps()), "ratio"),
        figure("tps", ours.tps().median(), "tps"),
        figure("p99_ms", ours.percentile_ms(0.99), "ms"),
        figure("round_trip_ms", round_trips[0].median(), "ms"),
    ];
    let memory = if sides.iter().all(|side| side.placement.is_limited()) {
        "equal memory"
    } else {
        "MEMORY NOT LIMITED"
    };
    let title =
        format!("{}, {}, 3 zones, {memory}, {rounds} rounds of {seconds} s", load.title(), set.size.name());
    Ok(Report { name: name.result_prefix(), title, sides: results.into(), checks, figures })
}

fn describe_round_trips(times: &Series) -> String {
    format!("round trip between zones p50 {:.2} ms, p99 {:.2} ms", times.median(), times.percentile(0.99))
}
