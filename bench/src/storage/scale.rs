//! Makes the same changes to a small and a large volume, and compares what they cost.

use std::path::Path;
use std::time::{Duration, Instant};

use super::MIB;
use super::ledger::Ledger;
use crate::peer::{STORAGE_ROLE, SextantCluster, StorageNodes, SystemUnderTest};
use crate::report::Metric;
use crate::rounds::Series;
use crate::table::ResultTable;
use crate::{BenchArgs, BenchError, cpu, process, sql};

/// Groups are small, so that their number grows with the volume. Caches and the hot log are small, so
/// that both volumes fill them.
const OPTIONS: [&str; 6] = [
    "--pages-per-pg=16384",
    "--replicas=1",
    "--cache-bytes=33554432",
    "--storage-memory-bytes=134217728",
    "--log-budget-bytes=134217728",
    "--log-file-bytes=8388608",
];
const SCATTERED_UPDATES: usize = 4000;
/// The rewrites of a small table that produce more than twice the log that a node retains.
const REWRITES: usize = 300;
const IDLE_TIME: Duration = Duration::from_secs(10);
const LIMIT: Duration = Duration::from_secs(900);

pub(crate) fn run(args: &BenchArgs, sextant: &Path) -> Result<ResultTable, BenchError> {
    let [small, large] = match args.mib[..] {
        [] if args.quick => [128, 1280],
        [] => [512, 5120],
        [small, large] => [small, large],
        _ => return Err(BenchError::Usage("the benchmark scale takes two sizes in --mib".to_owned())),
    };
    let mut table = ResultTable::new("Scale: the cost of the same changes in a small and a large volume");
    table.configuration.push(format!("{} segments; {}", args.segments, OPTIONS.join(" ")));
    let (at_small, at_large) = (measure(args, sextant, small)?, measure(args, sextant, large)?);
    table.row(format!("{:<34} {small:>8} MiB {large:>8} MiB   growth", ""));
    for (small, large) in at_small.iter().zip(at_large) {
        let label = format!("{} ({})", small.name, small.unit);
        let growth = if large.value + small.value > 0.0 { large.value / small.value } else { 1.0 };
        table.row(format!("{label:<34} {:>12.2} {:>12.2} {growth:>8.2}", small.value, large.value));
        table.figure(format!("scale_{}", large.name), large.value, large.unit);
        if growth.is_finite() {
            table.figure(format!("scale_{}_growth", large.name), growth, "ratio");
        }
    }
    Ok(table)
}

fn measure(args: &BenchArgs, sextant: &Path, mib: u32) -> Result<Vec<Metric>, BenchError> {
    eprintln!("loading {mib} MiB ...");
    let cluster = SextantCluster::launch_with(sextant, args.segments, &OPTIONS)?;
    let nodes = StorageNodes { cluster: &cluster, sextant };
    cluster.wait_for_writer(LIMIT)?;
    let mut ledger = Ledger::load(&cluster.router(), mib)?;
    settle(&nodes, "loaded")?;
    let mut costs = Vec::from(scattered_updates(&nodes, &mut ledger)?);
    costs.extend(idle(&cluster)?);
    costs.extend(absence(&nodes, &mut ledger)?);
    costs.extend(restarts(&cluster, args.rounds().0)?);
    ledger.check(&cluster.router())?;
    Ok(costs)
}

/// Waits until the nodes have done all the work that the changes so far cause.
fn settle(nodes: &StorageNodes<'_>, restore_point: &str) -> Result<(), BenchError> {
    nodes.wait_until_repaired(LIMIT)?;
    nodes.archive_now(restore_point, LIMIT)?;
    nodes.wait_until_stored(LIMIT)
}

fn scattered_updates(nodes: &StorageNodes<'_>, ledger: &mut Ledger) -> Result<[Metric; 4], BenchError> {
    let counters = || -> Result<[f64; 5], BenchError> {
        Ok([
            nodes.sum("append_bytes_total")?,
            nodes.sum("log_written_bytes_total")?,
            nodes.sum("page_store_written_bytes_total")? + nodes.sum("checkpoint_written_bytes_total")?,
            nodes.sum("archive_uploaded_bytes_total")?,
            // Audits are paced by time, not by changes.
            nodes.sum("archive_requests_total")? - nodes.sum("archive_audit_requests_total")?,
        ])
    };
    let before = counters()?;
    ledger.update(&nodes.cluster.router(), SCATTERED_UPDATES)?;
    settle(nodes, "updated")?;
    let after = counters()?;
    let [log, hot_log, pages, archived, requests] = std::array::from_fn(|n| after[n] - before[n]);
    Ok([
        Metric::new("archive_bytes", archived / 1024.0, "KiB"),
        Metric::new("archive_requests", requests, "requests"),
        Metric::new("device_bytes_per_log_byte", (hot_log + pages) / log, "ratio"),
        Metric::new("page_bytes_per_log_byte", pages / log, "ratio"),
    ])
}

fn idle(cluster: &SextantCluster) -> Result<[Metric; 2], BenchError> {
    let processes = cluster.processes()?;
    let before = cpu::cpu_time_used(&processes);
    std::thread::sleep(IDLE_TIME);
    let mut used = cpu::cpu_time_delta(&before, &cpu::cpu_time_used(&processes));
    used.remove(cpu::CLIENT_ROLE);
    let memory: u64 = processes.iter().filter_map(|server| process::private_bytes(server.pid)).sum();
    Ok([
        Metric::new("idle_memory", memory as f64 / MIB, "MiB"),
        Metric::new("idle_cpu", used.values().sum::<f64>() * 1e3 / IDLE_TIME.as_secs_f64(), "ms/s"),
    ])
}

/// Keeps a node away until its peers have discarded log that it lacks, and returns the bytes of pages and
/// log that it then copies.
fn absence(nodes: &StorageNodes<'_>, ledger: &mut Ledger) -> Result<[Metric; 3], BenchError> {
    let target = nodes.cluster.router();
    sql::execute(&target, "CREATE TABLE hot AS SELECT g, '' AS body FROM generate_series(1, 500) g")?;
    nodes.pause_first()?;
    let changed = ledger.update(&target, SCATTERED_UPDATES).and_then(|()| {
        let rewrite = |n| {
            sql::execute(&target, &format!("UPDATE hot SET body = repeat(md5(g || '{n}'), 45)")).map(drop)
        };
        (0..REWRITES).try_for_each(rewrite)?;
        nodes.archive_now("absent", LIMIT)?;
        nodes.wait_until_others_free_log(LIMIT)
    });
    let killed = nodes.cluster.kill(STORAGE_ROLE)?;
    changed?;
    nodes.cluster.wait_until_healthy(&killed, LIMIT)?;
    nodes.wait_until_repaired(LIMIT)?;
    if nodes.each("copies_begun_total")?[0] == 0.0 {
        return Err(BenchError::Peer("the absence did not outlast the peers' log".to_owned()));
    }
    let (pages, log) = (nodes.each("copied_bytes_total")?[0], nodes.each("gossip_fetched_bytes_total")?[0]);
    Ok([
        Metric::new("copied_after_absence", (pages + log) / MIB, "MiB"),
        Metric::new("pages_after_absence", pages / MIB, "MiB"),
        Metric::new("log_after_absence", log / MIB, "MiB"),
    ])
}

/// Returns the median times from the start of a node until it serves, and from the kill of the writer to
/// the next commit.
fn restarts(cluster: &SextantCluster, rounds: u32) -> Result<[Metric; 2], BenchError> {
    let [mut starts, mut failovers] = <[Series; 2]>::default();
    for _ in 0..rounds {
        cluster.wait_until_healthy(&cluster.kill(STORAGE_ROLE)?, LIMIT)?;
        // The age of the process leaves out the supervisor's delay between restarts.
        let node = cluster.processes()?.into_iter().find(|server| server.role == STORAGE_ROLE);
        starts.values.extend(node.and_then(|node| process::age(node.pid)).map(|age| age.as_secs_f64() * 1e3));
        cluster.wait_for_writer(LIMIT)?;
        let began = Instant::now();
        cluster.fail_over(LIMIT)?;
        sql::execute(&cluster.router(), "UPDATE hot SET body = '' WHERE g = 1")?;
        failovers.values.push(began.elapsed().as_secs_f64() * 1e3);
    }
    Ok([Metric::new("node_start", starts.median(), "ms"), Metric::new("failover", failovers.median(), "ms")])
}
