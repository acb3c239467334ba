//! Measures replica lag (from a commit's acknowledgement until it is visible on a replica) under pgbench's TPC-B, and the CPU cost
//! of a replica to the writer. The lag of PostgreSQL's standbys is measured in the same way.

use std::path::Path;
use std::time::{Duration, Instant};

use tokio_postgres::Error;

use crate::cpu::{self, Process};
use crate::peer::{Postgres, Replication, SextantCluster, SystemUnderTest};
use crate::rounds::{Series, paired_ratio};
use crate::table::ResultTable;
use crate::workload::pgbench::{Pgbench, Script};
use crate::workload::{ConnectionParams, Workload, buckets, percentile_ms};
use crate::{BenchArgs, BenchError, sql};

/// Pause between two probe commits.
const PAUSE: Duration = Duration::from_millis(5);
/// Interval between polls of the replica.
const POLL_INTERVAL: Duration = Duration::from_millis(1);
/// The "usual" load as a fraction of the maximum rate. It leaves the machine some headroom.
const USUAL: f64 = 0.7;
/// Timeout for the writer and its replicas to start.
const START_LIMIT: Duration = Duration::from_secs(60);

pub(crate) fn run(args: &BenchArgs, sextant: &Path) -> Result<ResultTable, BenchError> {
    let mut table = ResultTable::new("Replica lag (commit to visibility) under pgbench's TPC-B");
    let load = Pgbench::new(Script::TpcB, args)?;
    table.configuration.push(load.title());
    for replicas in if args.quick { &[1][..] } else { &[1, 4, 15] } {
        let cluster = SextantCluster::with_replicas(sextant, args.segments, *replicas)?;
        let name = format!("{replicas} replicas");
        table.configuration.push(format!("{}; {name}", cluster.configuration()));
        lags(args, &load, pair(&cluster)?, &name, &format!("{replicas}_replicas"), &mut table)?;
    }
    {
        let postgres = Postgres::start(Replication::Quorum)?;
        let name = "PostgreSQL, 5 standbys";
        table.configuration.push(format!("{}; {name}", postgres.configuration()));
        let writer = postgres.target();
        // The standbys listen on the ports that follow the primary's.
        let standby = ConnectionParams { port: writer.port + 1, ..writer.clone() };
        lags(args, &load, [writer, standby], name, "pg", &mut table)?;
    }
    cost(args, &load, sextant, &mut table)?;
    Ok(table)
}

/// Returns the current writer and one replica. The writer need not be the first engine, which can lose its lease when many engines
/// start on few CPUs.
fn pair(cluster: &SextantCluster) -> Result<[ConnectionParams; 2], BenchError> {
    let writer = cluster.wait_for_writer(START_LIMIT)?;
    let replica = cluster.engines()?.into_iter().find(|engine| engine.pid != writer.pid);
    let replica = replica.ok_or_else(|| BenchError::Peer("the cluster has no replica".into()))?;
    Ok([writer.target, replica.target])
}

/// Measures the lag at idle, usual and full load, and adds a report row for each.
fn lags(
    args: &BenchArgs,
    load: &Pgbench,
    [writer, replica]: [ConnectionParams; 2],
    name: &str,
    short: &str,
    table: &mut ResultTable,
) -> Result<(), BenchError> {
    let (_, seconds) = args.rounds();
    load.load(&writer)?;
    let highest = load.run(&writer, seconds)?.tps;
    for (share, word) in [(0.0, "idle"), (USUAL, "usual"), (1.0, "full")] {
        let rate = highest * share;
        eprintln!("{name}, {word} load, {rate:.0} transactions a second ...");
        let time = Duration::from_secs(u64::from(seconds));
        let (lags, tps) = std::thread::scope(|scope| {
            let running =
                (share > 0.0).then(|| scope.spawn(|| at_rate(load, &writer, seconds + 1, share, rate)));
            let lags = sql::block_on(async {
                measure(&writer, &replica, time).await.map_err(sql::failed("cannot measure the lag"))
            });
            let tps = match running.map(std::thread::ScopedJoinHandle::join) {
                None => Ok(0.0),
                Some(ended) => ended.map_err(|_| BenchError::Peer("the workload thread panicked".into()))?,
            };
            Ok::<_, BenchError>((lags?, tps?))
        })?;
        let buckets = buckets(lags.iter().map(|lag| lag.as_secs_f64() * 1e3));
        let (p50, p99) = (percentile_ms(&buckets, 0.5), percentile_ms(&buckets, 0.99));
        table.row(format!(
            "{name:<24} under a load of {tps:>6.0} tps: {:>5} commits visible after p50 {p50:>6.2} ms, p99 {p99:>6.2} ms",
            lags.len()
        ));
        table.figure(format!("lag_{short}_{word}_p50_ms"), p50, "ms");
        table.figure(format!("lag_{short}_{word}_p99_ms"), p99, "ms");
    }
    Ok(())
}

/// Runs pgbench at `rate` transactions per second, or unthrottled if `share` is 1. Returns the rate achieved.
fn at_rate(
    load: &Pgbench,
    target: &ConnectionParams,
    seconds: u32,
    share: f64,
    rate: f64,
) -> Result<f64, BenchError> {
    let rate = format!("--rate={:.0}", rate.max(1.0));
    let options = [rate.as_ref()];
    load.run_script(target, seconds, if share < 1.0 { &options } else { &[] }).map(|measured| measured.tps)
}

/// Measures the writer's CPU time per transaction with and without a replica, at the same rate and in alternating rounds.
fn cost(args: &BenchArgs, load: &Pgbench, sextant: &Path, table: &mut ResultTable) -> Result<(), BenchError> {
    let (rounds, seconds) = args.rounds();
    let alone = SextantCluster::start(sextant, args.segments)?;
    let followed = SextantCluster::with_replicas(sextant, args.segments, 1)?;
    let sides = [alone.wait_for_writer(START_LIMIT)?, followed.wait_for_writer(START_LIMIT)?];
    let mut highest = f64::MAX;
    for engine in &sides {
        load.load(&engine.target)?;
        highest = highest.min(load.run(&engine.target, seconds)?.tps);
    }
    let mut us = [Vec::new(), Vec::new()];
    for round in 1..=rounds {
        for (engine, us) in sides.iter().zip(&mut us) {
            let writer = [Process { role: "writer".into(), pid: engine.pid }];
            let before = cpu::cpu_time_used(&writer);
            let tps = at_rate(load, &engine.target, seconds, USUAL, highest * USUAL)?;
            let used = cpu::cpu_time_delta(&before, &cpu::cpu_time_used(&writer))["writer"];
            us.push(used * 1e6 / (tps * f64::from(seconds)).max(1.0));
            eprintln!(
                "round {round}/{rounds} {:>8.0} tps, writer {:>6.0} us per transaction",
                tps,
                us[us.len() - 1]
            );
        }
    }
    let [alone, followed] = us.map(|values| Series { values });
    let ratio = paired_ratio(&followed, &alone);
    table.row(format!(
        "the writer's CPU time per transaction: {:.0} us alone, {:.0} us with a replica: {ratio:.3} times",
        alone.median(),
        followed.median()
    ));
    table.figure("lag_writer_cpu_with_a_replica", ratio, "ratio");
    Ok(())
}

/// Commits increasing numbers and polls the replica until each is visible. The returned lags include the latency of the replica's
/// query.
pub(crate) async fn measure(
    writer: &ConnectionParams,
    replica: &ConnectionParams,
    time: Duration,
) -> Result<Vec<Duration>, Error> {
    let writes = sql::connect(writer).await?;
    for statement in ["drop table if exists lag", "create table lag (n int8)", "insert into lag values (0)"] {
        writes.batch_execute(statement).await?;
    }
    let reads = until_there(replica).await?;
    let (write, read) =
        (writes.prepare("update lag set n = $1").await?, reads.prepare("select n from lag").await?);
    let (began, mut lags) = (Instant::now(), Vec::new());
    while began.elapsed() < time {
        let n = lags.len() as i64 + 1;
        writes.execute(&write, &[&n]).await?;
        let acknowledged = Instant::now();
        // Poll once per millisecond, because a busy loop would take CPU time from the workload.
        while reads.query_one(&read, &[]).await?.get::<_, i64>(0) < n {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        lags.push(acknowledged.elapsed());
        tokio::time::sleep(PAUSE).await;
    }
    Ok(lags)
}

/// Returns a connection to the replica once the new table is visible there.
async fn until_there(replica: &ConnectionParams) -> Result<tokio_postgres::Client, Error> {
    let began = Instant::now();
    loop {
        let asked = async {
            let client = sql::connect(replica).await?;
            client.query_one("select n from lag where n = 0", &[]).await.map(|_| client)
        };
        match asked.await {
            Ok(client) => return Ok(client),
            Err(error) if began.elapsed() > START_LIMIT => return Err(error),
            Err(_) => tokio::time::sleep(Duration::from_millis(20)).await,
        }
    }
}
