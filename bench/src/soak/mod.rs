//! The soak test: six periods of TPC-C through the router, with replicas, continuous backup and a failover in each. Memory, disk
//! and latency must not grow from the second period to the last by more than the added data explains, and no order may be lost.

mod period;

use std::path::Path;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

use sextant_redo::SegmentLayout;

use self::period::{Allowance, Period, Usage};
use crate::disk_usage::allocated_bytes;
use crate::peer::{SextantCluster, SystemUnderTest};
use crate::run::BenchResult;
use crate::table::ResultTable;
use crate::workload::Workload;
use crate::workload::tpcc::{LastingTerminals, Tpcc, Traffic};
use crate::{BenchArgs, BenchError, process, sql};

const PERIODS: usize = 6;
/// The default length of a period. Growth is not judged with shorter ones, because logs and caches are still filling.
const FULL_PERIOD_S: u32 = 600;
const GROWTH_MAX: f64 = 1.2;
const REPLICAS: u16 = 2;
const CACHE_MIB: u64 = 256;
/// The budgets of a storage node are small enough to fill in the first period, so that later growth is a leak.
const STORAGE_MEMORY_MIB: u64 = 48;
const LOG_BUDGET_MIB: u64 = 128;
/// Samples of memory and disk in each period. The writer is killed after a quarter of them.
const SAMPLES: u32 = 20;
/// Timeout for a new writer to take over, and for the old one to rejoin.
const LIMIT: Duration = Duration::from_secs(60);
const MIB: f64 = (1 << 20) as f64;

/// Runs the test. The periods that ended are reported even if it fails.
pub(crate) fn run(
    args: &BenchArgs,
    sextant: &Path,
    sections: &mut Vec<BenchResult>,
) -> Result<(), BenchError> {
    let mut table = ResultTable::new("Soak test");
    let outcome = soak(args, sextant, &mut table);
    table.print();
    sections.push(BenchResult::Table(table));
    outcome
}

fn soak(args: &BenchArgs, sextant: &Path, table: &mut ResultTable) -> Result<(), BenchError> {
    let seconds = args.period_seconds.unwrap_or(if args.quick { 10 } else { FULL_PERIOD_S });
    let load = Tpcc::new(args);
    table.configuration = vec![
        format!(
            "{}; {PERIODS} periods of {seconds} s, in each of which a replica replaces the killed writer",
            load.title()
        ),
        format!(
            "1 router, {REPLICAS} replicas with read-only clients, continuous backup, {} segments, page caches of {CACHE_MIB} MiB",
            args.segments
        ),
        format!("storage nodes with {STORAGE_MEMORY_MIB} MiB of memory and {LOG_BUDGET_MIB} MiB of hot log"),
    ];
    let options = [
        format!("--replicas={REPLICAS}"),
        format!("--cache-bytes={}", CACHE_MIB << 20),
        format!("--storage-memory-bytes={}", STORAGE_MEMORY_MIB << 20),
        format!("--log-budget-bytes={}", LOG_BUDGET_MIB << 20),
    ];
    let cluster =
        SextantCluster::launch_with(sextant, args.segments, &options.each_ref().map(String::as_str))?;
    let writer = || cluster.wait_for_writer(LIMIT).map(|engine| engine.target);
    eprintln!("loading ...");
    load.load(&writer()?)?;
    let mut terminals =
        LastingTerminals::connect(&load, &cluster.router(), &cluster.reader(), REPLICAS.into())?;
    let (mut periods, mut at_start) = (Vec::new(), sql::database_mib(&writer()?)?);
    for number in 1..=PERIODS {
        let (traffic, usage) = run_period(&cluster, &mut terminals, Duration::from_secs(seconds.into()))?;
        let at_end = sql::database_mib(&writer()?)?;
        let period = Period { traffic, usage, data_mib: at_start.midpoint(at_end) };
        table.row(format!("period {number}: {period}"));
        if period.traffic.tps == 0.0 {
            return Err(BenchError::Peer(format!("no transaction was committed in period {number}")));
        }
        periods.push(period);
        at_start = at_end;
    }
    load.check(&writer()?)?.into_iter().for_each(|summary| table.row(summary));
    let orders = terminals.check_orders(&writer()?)?;
    table.row(format!("all {orders} acknowledged orders are present"));
    table.figure("soak_acknowledged_orders", orders as f64, "orders");
    let copies = if args.segments == SegmentLayout::Full { 6.0 } else { 3.0 };
    let allowance = Allowance { engines: f64::from(REPLICAS + 1), cache_mib: CACHE_MIB as f64, copies };
    judge(&periods[PERIODS - 1].growth_since(&periods[1], allowance), seconds, table)
}

fn judge(growth: &[(&str, f64)], seconds: u32, table: &mut ResultTable) -> Result<(), BenchError> {
    growth.iter().for_each(|(name, ratio)| table.figure(format!("soak_{name}_ratio"), *ratio, "ratio"));
    if seconds < FULL_PERIOD_S {
        table.row(format!("growth is not judged, because the periods are shorter than {FULL_PERIOD_S} s"));
    } else if let Some((name, ratio)) = growth.iter().find(|(_, ratio)| *ratio > GROWTH_MAX) {
        return Err(BenchError::Peer(format!(
            "{name} in the last period is {ratio:.2} times that in the second, and the limit is {GROWTH_MAX}; no data was lost"
        )));
    } else {
        table.row(format!(
            "memory, disk and p99 are within {GROWTH_MAX} of the second period, allowing for the data added"
        ));
    }
    Ok(())
}

fn run_period(
    cluster: &SextantCluster,
    terminals: &mut LastingTerminals,
    time: Duration,
) -> Result<(Traffic, Usage), BenchError> {
    let before = cluster.processes()?;
    let (traffic, (usage, killed)) = std::thread::scope(|scope| {
        // If the terminals fail, the sender is dropped, which ends the watch.
        let (_running, ended) = mpsc::channel();
        let watcher = scope.spawn(move || watch(cluster, time, &ended));
        let traffic = terminals.run(time)?;
        Ok((traffic, watcher.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))?))
    })?;
    // The supervisor restarts a process that crashed, which would hide both the crash and the memory that it had.
    let after = cluster.processes()?;
    match before.iter().find(|process| Some(process.pid) != killed && !after.contains(process)) {
        Some(gone) => {
            Err(BenchError::Peer(format!("sextant {} exited, although the test did not kill it", gone.role)))
        }
        None => Ok((traffic, usage)),
    }
}

/// Samples memory and disk for `time`, and kills the writer once. Returns the means and the writer's PID.
fn watch(
    cluster: &SextantCluster,
    time: Duration,
    ended: &Receiver<()>,
) -> Result<(Usage, Option<u32>), BenchError> {
    let (began, mut usage, mut killed) = (Instant::now(), Usage::default(), None);
    let share = |bytes: u64| bytes as f64 / MIB / f64::from(SAMPLES);
    let (data, archive) = (cluster.data_dir(), cluster.data_dir().join("archive"));
    for sample in 1..=SAMPLES {
        let pause = (time * sample / SAMPLES).saturating_sub(began.elapsed());
        if ended.recv_timeout(pause) != Err(RecvTimeoutError::Timeout) {
            break;
        }
        for member in cluster.processes()? {
            *usage.memory.entry(member.role).or_default() +=
                share(process::private_bytes(member.pid).unwrap_or(0));
        }
        usage.disk += share(allocated_bytes(&data, &|name| name != "archive"));
        usage.archive += share(allocated_bytes(&archive, &|_| true));
        if sample == SAMPLES / 4 {
            killed = Some(cluster.fail_over(LIMIT)?);
        }
    }
    Ok((usage, killed))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn growth_fails_a_test_of_full_length() {
        let passes = |ratio, seconds| {
            judge(&[("disk", 1.0), ("p99", ratio)], seconds, &mut ResultTable::new("")).is_ok()
        };
        assert_eq!([passes(1.2, 600), passes(1.21, 600), passes(1.21, 599)], [true, false, true]);
    }
}
