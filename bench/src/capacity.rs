//! Benchmarks the memory and CPU use of engines: an autoscaling engine against a fixed-size one, the resume time of a paused
//! engine, and the cost of many paused engines.

use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::{Duration, Instant};

use crate::peer::{ExtraEngine, SextantCluster, SystemUnderTest, free_ports};
use crate::process::{self, TICKS};
use crate::rounds::{Series, paired_ratio};
use crate::table::ResultTable;
use crate::workload::pgbench::{Pgbench, Script};
use crate::workload::{Workload, percentile_ms};
use crate::{BenchArgs, BenchError, sql};

/// Command-line options of the fixed-size engine.
const FIXED: [&str; 2] = ["--cache-bytes", "268435456"];
/// Command-line options of the autoscaling engine.
const FOLLOWS: [&str; 6] =
    ["--cache-bytes", "268435456", "--cache-bytes-min", "16777216", "--processors-min", "0.25"];
/// Seconds that an autoscaling engine is given to adapt to a change in load.
const FOLLOWS_WITHIN: u32 = 3;
/// Options that make an engine pause after one idle second.
const RESTS: [&str; 2] = ["--pause-after-s", "1"];
/// Timeout for an engine to start or to pause.
const TIMEOUT: Duration = Duration::from_secs(60);
/// Interval between samples of an engine's memory use.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// Number of engines started concurrently.
const AT_ONCE: usize = 8;
/// Period over which the CPU time of paused engines is measured.
const IDLE: Duration = Duration::from_secs(20);

pub(crate) fn run(args: &BenchArgs, sextant: &Path) -> Result<ResultTable, BenchError> {
    let mut table = ResultTable::new("Engine autoscaling");
    let cluster = SextantCluster::start(sextant, args.segments)?;
    table.configuration.push(cluster.configuration());
    follow(args, (&cluster, sextant), &mut table)?;
    resume(args, (&cluster, sextant), &mut table)?;
    rest(args, (&cluster, sextant), &mut table)?;
    Ok(table)
}

/// An engine's average memory and CPU use during a measurement.
struct ResourceUsage {
    mib: f64,
    processors: f64,
}

/// Runs `work` and samples the resource use of `engine` meanwhile.
fn watched<T>(engine: &ExtraEngine, work: impl FnOnce() -> T) -> (T, ResourceUsage) {
    let (pid, is_over) = (engine.pid(), AtomicBool::new(false));
    let used = || process::read_stat(pid).map_or(0.0, |stat| stat.own / TICKS);
    let (began, before) = (Instant::now(), used());
    std::thread::scope(|scope| {
        let memory = scope.spawn(|| {
            let mut seen = Vec::new();
            while !is_over.load(Relaxed) {
                seen.extend(process::private_bytes(pid));
                std::thread::sleep(POLL_INTERVAL);
            }
            seen.iter().sum::<u64>() as f64 / seen.len().max(1) as f64 / f64::from(1 << 20)
        });
        let done = work();
        is_over.store(true, Relaxed);
        let processors = (used() - before) / began.elapsed().as_secs_f64();
        (done, ResourceUsage { mib: memory.join().unwrap_or_default(), processors })
    })
}

/// Runs one client, then many, then one again, alternating between the fixed-size and the autoscaling engine.
fn follow(args: &BenchArgs, on: (&SextantCluster, &Path), table: &mut ResultTable) -> Result<(), BenchError> {
    let (rounds, seconds) = args.rounds();
    let ports = free_ports(4)?;
    let start = |at: u16, volume: &str, options: &[&str]| {
        let options = [options, &["--cache-list", ""]].concat();
        on.0.start_engine_on_ports([ports + at, ports + at + 1], on.1, volume, &options)
    };
    let engines = [start(0, "fixed", &FIXED)?, start(2, "follows", &FOLLOWS)?];
    let many = Pgbench::new(Script::TpcB, args)?;
    let one = Pgbench::new(Script::TpcB, &BenchArgs { clients: 1, ..args.clone() })?;
    for engine in &engines {
        engine.wait_for("writer", TIMEOUT)?;
        many.load(&engine.target())?;
    }
    table.configuration.push(format!("{}, after one client; {rounds} rounds of {seconds} s", many.title()));
    let mut tps = [Series::default(), Series::default()];
    let mut took = [Vec::new(), Vec::new()];
    for _ in 0..rounds {
        for (side, engine) in engines.iter().enumerate() {
            let target = engine.target();
            let (measured, used) = watched(engine, || {
                one.run(&target, seconds)?;
                many.run(&target, FOLLOWS_WITHIN)?;
                let measured = many.run(&target, seconds)?;
                one.run(&target, seconds)?;
                Ok::<_, BenchError>(measured)
            });
            tps[side].values.push(measured?.tps);
            took[side].push(used);
        }
    }
    let mean = |side: usize, of: fn(&ResourceUsage) -> f64| {
        took[side].iter().map(of).sum::<f64>() / took[side].len().max(1) as f64
    };
    for (side, name) in ["fixed", "follows"].into_iter().enumerate() {
        let (mib, processors) = (mean(side, |took| took.mib), mean(side, |took| took.processors));
        table.row(format!(
            "{name:<8} {:>7.0} transactions/s with {} clients; average use {mib:>5.0} MiB, {processors:.2} CPUs",
            tps[side].median(),
            args.clients
        ));
        table.figure(format!("capacity_{name}_mib"), mib, "MiB");
        table.figure(format!("capacity_{name}_processors"), processors, "processors");
    }
    table.figure("capacity_tps_ratio", paired_ratio(&tps[1], &tps[0]), "ratio");
    Ok(())
}

/// Measures the time from connecting to a paused engine until the first row arrives.
fn resume(args: &BenchArgs, on: (&SextantCluster, &Path), table: &mut ResultTable) -> Result<(), BenchError> {
    let rounds = args.rounds.unwrap_or(if args.quick { 5 } else { 100 }).max(1);
    let ports = free_ports(2)?;
    let engine = on.0.start_engine_on_ports(
        [ports, ports + 1],
        on.1,
        "resumed",
        &[&RESTS[..], &["--cache-list", ""]].concat(),
    )?;
    engine.wait_for("writer", TIMEOUT)?;
    let mut times = Vec::new();
    for _ in 0..rounds {
        engine.wait_for("paused", TIMEOUT)?;
        let began = Instant::now();
        select(&engine)?;
        times.push((began.elapsed().as_secs_f64() * 1e3, 1));
    }
    times.sort_by(|a, b| a.0.total_cmp(&b.0));
    let [half, most] = [0.5, 0.99].map(|share| percentile_ms(&times, share));
    table.row(format!("resumed  first row after {half:>5.0} ms (p50), {most:>5.0} ms (p99 of {rounds})"));
    table.figure("resume_p50_ms", half, "ms");
    table.figure("resume_p99_ms", most, "ms");
    Ok(())
}

/// Measures the memory and CPU use of many paused engines.
fn rest(args: &BenchArgs, on: (&SextantCluster, &Path), table: &mut ResultTable) -> Result<(), BenchError> {
    let count = args.databases.unwrap_or(if args.quick { 10 } else { 200 }).clamp(1, 2000);
    let ports = free_ports(2 * count)?;
    let mut engines = Vec::new();
    for at in 0..count {
        let [port, http] = [ports + 2 * at, ports + 2 * at + 1];
        let options = [&RESTS[..], &["--cache-list", ""]].concat();
        engines.push(on.0.start_engine_on_ports([port, http], on.1, &format!("resting{at}"), &options)?);
        if let Some(engine) = engines.len().checked_sub(AT_ONCE).and_then(|at| engines.get(at)) {
            engine.wait_for("paused", TIMEOUT)?;
        }
    }
    engines.iter().try_for_each(|engine| engine.wait_for("paused", TIMEOUT))?;
    let used = || {
        engines
            .iter()
            .filter_map(|engine| process::read_stat(engine.pid()))
            .map(|stat| stat.own / TICKS)
            .sum::<f64>()
    };
    let before = used();
    std::thread::sleep(IDLE);
    let percent = 100.0 * (used() - before) / IDLE.as_secs_f64();
    let bytes: u64 = engines.iter().filter_map(|engine| process::private_bytes(engine.pid())).sum();
    let mib = bytes as f64 / f64::from(1 << 20);
    table.row(format!(
        "paused   {count} databases use {mib:.0} MiB and {percent:.1} % of a CPU, {:.1} MiB each",
        mib / f64::from(count)
    ));
    table.figure("paused_mib_each", mib / f64::from(count), "MiB");
    table.figure("paused_processor_percent", percent, "%");
    // Check that a paused engine still answers queries.
    let first = engines.first().map(select).transpose();
    first.map(drop)
}

fn select(engine: &ExtraEngine) -> Result<(), BenchError> {
    sql::block_on(async {
        let what = "a paused engine did not answer after resuming";
        let client = sql::connect(&engine.target()).await.map_err(sql::failed(what))?;
        client.query_one("SELECT 1", &[]).await.map(drop).map_err(sql::failed(what))
    })
}
