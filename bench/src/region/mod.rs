//! Benchmarks cross-region replication. Measures the second region's lag under pgbench's TPC-B, and the commits lost in a
//! switchover and in a promotion after the first cluster was killed.
//!
//! | module | purpose |
//! | --- | --- |
//! | this one | the measurements |
//! | `cluster` | starts, kills and restarts the two clusters |
//! | `load` | clients that commit rows and record when each was acknowledged |

mod cluster;
mod load;

use std::path::Path;
use std::time::{Duration, Instant};

use self::cluster::Region;
use self::load::Load;
use crate::lag;
use crate::table::ResultTable;
use crate::workload::pgbench::{Pgbench, Script};
use crate::workload::{Workload, buckets, percentile_ms};
use crate::{BenchArgs, BenchError, sql};

/// The replication lag bound: commits wait while the second region lags by more than this.
const BOUND: Duration = Duration::from_secs(1);
/// How long commits run before each switchover or promotion.
const STEADY: Duration = Duration::from_secs(2);
/// Tolerance added to the lag bound for clock error and reply latency.
const GRACE: Duration = Duration::from_millis(100);

pub(crate) fn run(args: &BenchArgs, sextant: &Path) -> Result<ResultTable, BenchError> {
    let mut table = ResultTable::new("Another region");
    let load = Pgbench::new(Script::TpcB, args)?;
    table.configuration.push(format!(
        "two clusters of 3 metadata processes, 6 storage nodes and 1 engine on one machine; {}; bound {} s",
        load.title(),
        BOUND.as_secs()
    ));
    let mut regions = [Region::new(sextant)?, Region::new(sextant)?];
    regions[0].start(None)?;
    load.load(&regions[0].target())?;
    let began = Instant::now();
    let other = regions[0].data();
    regions[1].start(Some(&other))?;
    regions[1].until_follows()?;
    let took = began.elapsed().as_secs_f64();
    table.row(format!(
        "starting the second cluster and copying the data (scale {}) took {took:.1} s",
        args.scale
    ));
    measure_lag(args, &load, &regions, &mut table)?;
    changes(args, &mut regions, &mut table)?;
    Ok(table)
}

/// Measures the time from a commit's acknowledgement until it is visible in the second region.
fn measure_lag(
    args: &BenchArgs,
    load: &Pgbench,
    regions: &[Region; 2],
    table: &mut ResultTable,
) -> Result<(), BenchError> {
    let (_, seconds) = args.rounds();
    let (writer, reader) = (regions[0].target(), regions[1].target());
    let time = Duration::from_secs(u64::from(seconds));
    let (lags, tps) = std::thread::scope(|scope| {
        let running = scope.spawn(|| load.run(&writer, seconds + 2));
        let lags = sql::block_on(async {
            lag::measure(&writer, &reader, time).await.map_err(sql::failed("cannot measure the lag"))
        });
        let ended = running.join().map_err(|_| BenchError::Peer("the workload thread panicked".into()))?;
        Ok::<_, BenchError>((lags?, ended?.tps))
    })?;
    let buckets = buckets(lags.iter().map(|lag| lag.as_secs_f64() * 1e3));
    let (p50, p99) = (percentile_ms(&buckets, 0.5), percentile_ms(&buckets, 0.99));
    table.row(format!(
        "full load, {tps:.0} tps: {} commits seen in the other region after p50 {p50:.1} ms, p99 {p99:.1} ms",
        lags.len()
    ));
    table.figure("region_lag_p50_ms", p50, "ms");
    table.figure("region_lag_p99_ms", p99, "ms");
    table.figure("region_tps", tps, "tps");
    Ok(())
}

/// Alternates between a switchover and a promotion after killing the writing region. Fails if more commits are lost than the lag
/// bound allows.
fn changes(args: &BenchArgs, regions: &mut [Region; 2], table: &mut ResultTable) -> Result<(), BenchError> {
    let rounds = args.rounds.unwrap_or(if args.quick { 2 } else { 10 }).max(1);
    let (mut switched, mut promoted) = (Vec::new(), Vec::new());
    let (mut lost, mut longest) = (0, Duration::ZERO);
    load::prepare(&regions[0].target())?;
    regions[0].bound(BOUND)?;
    for round in 1..=rounds {
        let load = Load::start(regions[0].target(), args.clients);
        std::thread::sleep(STEADY);
        let is_switchover = round % 2 == 1;
        let began = if is_switchover {
            let began = Instant::now();
            regions[1].verb(&["switchover", "main"])?;
            began
        } else {
            regions[0].kill()?;
            let began = Instant::now();
            regions[1].verb(&["promote", "main", "--yes"])?;
            began
        };
        let gap = load::until_written(&regions[1].target(), began)?;
        let missing = load.stop(&regions[1].target())?;
        let allowed = if is_switchover { Duration::ZERO } else { BOUND + GRACE };
        eprintln!(
            "{}: {round} of {rounds}: {:.1} s; {} acknowledged rows lost, over {:.0} ms",
            if is_switchover { "switchover" } else { "promotion" },
            gap.as_secs_f64(),
            missing.rows,
            missing.span.as_secs_f64() * 1e3
        );
        if missing.rows > 0 && missing.span > allowed {
            return Err(BenchError::Peer(format!(
                "{} acknowledged rows were lost, spanning {:.0} ms of commits, but the lag bound allows only {:.0} ms: \
                 this is a bug in Sextant, please report it",
                missing.rows,
                missing.span.as_secs_f64() * 1e3,
                allowed.as_secs_f64() * 1e3
            )));
        }
        if is_switchover {
            switched.push(gap);
        } else {
            promoted.push(gap);
            (lost, longest) = (lost + missing.rows, longest.max(missing.span));
            // Restart the killed region and reinitialize it as a replica of the promoted one.
            regions[0].start(None)?;
            regions[0].until_whole()?;
            let other = regions[1].data();
            let from = other.display().to_string();
            regions[0].verb(&["follow", "main", "--from-data", &from, "--anew"])?;
            regions[1].bound(BOUND)?;
        }
        regions.swap(0, 1);
        regions[1].until_follows()?;
    }
    let longest_of = |gaps: &[Duration]| gaps.iter().max().map_or(0.0, Duration::as_secs_f64);
    table.row(format!(
        "{} switchovers: nothing lost; writes resumed within {:.1} s",
        switched.len(),
        longest_of(&switched)
    ));
    table.row(format!(
        "{} promotions after the other cluster was killed: {lost} acknowledged rows lost, all within {:.0} ms; writes resumed within {:.1} s",
        promoted.len(),
        longest.as_secs_f64() * 1e3,
        longest_of(&promoted)
    ));
    table.figure("region_switchover_s", longest_of(&switched), "s");
    table.figure("region_promotion_s", longest_of(&promoted), "s");
    table.figure("region_lost_ms", longest.as_secs_f64() * 1e3, "ms");
    Ok(())
}
