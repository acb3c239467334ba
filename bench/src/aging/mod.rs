//! Measures how tables age without a manual VACUUM, beside PostgreSQL with autovacuum.

mod bulk;
mod workload;

use std::ops::RangeInclusive;
use std::path::Path;
use std::time::Duration;

use self::workload::{TABLES, Workload};
use crate::cpu::{self, CLIENT_ROLE};
use crate::peer::{Postgres, Replication, SextantCluster, SystemUnderTest};
use crate::rounds::Series;
use crate::sql::{self, failed};
use crate::table::ResultTable;
use crate::workload::ConnectionParams;
use crate::{BenchArgs, BenchError};

const TURNS: u32 = 20;
/// One snapshot stays open during these turns.
const SNAPSHOT_TURNS: RangeInclusive<u32> = 6..=8;
/// The writer is killed after these turns. The first kill comes while the snapshot holds back all garbage.
const FAILOVER_TURNS: [u32; 2] = [8, 13];
/// The processor time of this many turns at the start is compared with that of as many at the end.
const COMPARED_TURNS: usize = 5;
const WAIT_LIMIT: Duration = Duration::from_secs(60);
/// Both systems get this time for cleanup before their sizes are read.
const REST: Duration = Duration::from_secs(5);

/// The state of one system after all turns.
struct Aged {
    /// The sizes of [`TABLES`] with their indexes.
    table_mib: Vec<f64>,
    /// The same for a fresh load of the same rows.
    fresh_mib: Vec<f64>,
    /// The growth of the whole database. In Sextant, that includes undo, the commit table and visibility maps.
    database_mib: f64,
    /// Microseconds of processor time for a transaction, in the first and in the last turns.
    cpu_us: [f64; 2],
    checksum: String,
}

pub(crate) fn run(args: &BenchArgs, sextant: &Path) -> Result<ResultTable, BenchError> {
    let workload = Workload::new(args.rows.unwrap_or(if args.quick { 2_500 } else { 25_000 }))?;
    let mut table = ResultTable::new("Aging: a queue, sessions and a ledger, without a manual VACUUM");
    let postgres = Postgres::start(Replication::Alone)?;
    // A turn takes seconds instead of days, so autovacuum must look more often than once a minute.
    postgres.restart_with("autovacuum_naptime = 1")?;
    table.configuration.push(format!("{} rows in each table, turned over {TURNS} times", workload.rows));
    table.configuration.push(format!("{}, autovacuum_naptime 1 s", postgres.configuration()));
    let theirs = age(&postgres, workload, || Ok(postgres.target()))?;

    let cluster = SextantCluster::with_replicas(sextant, args.segments, 1)?;
    table.configuration.push(cluster.configuration());
    let ours = age(&cluster, workload, || {
        cluster.fail_over(WAIT_LIMIT)?;
        Ok(cluster.wait_for_writer(WAIT_LIMIT)?.target)
    })?;
    drop(cluster);
    if ours.checksum != theirs.checksum {
        let (ours, theirs) = (ours.checksum, theirs.checksum);
        return Err(BenchError::Peer(format!("the tables differ: Sextant has {ours}, PostgreSQL {theirs}")));
    }
    report(&ours, &theirs, &mut table);

    let cluster = SextantCluster::start(sextant, args.segments)?;
    bulk::compare_deletes([&cluster, &postgres], 20 * workload.rows, &mut table)?;
    drop(postgres);
    bulk::update_and_roll_back(&cluster.target(), 400 * workload.rows, &mut table)?;
    Ok(table)
}

/// Runs all turns. `fail_over` returns the address of the next writer.
fn age(
    system: &dyn SystemUnderTest,
    workload: Workload,
    fail_over: impl Fn() -> Result<ConnectionParams, BenchError>,
) -> Result<Aged, BenchError> {
    let (runtime, mut target) = (sql::runtime()?, system.target());
    let empty_mib = sql::database_mib(&target)?;
    sql::execute(&target, &workload.create())?;
    let (mut snapshot, mut cpu_us) = (None, Vec::new());
    for turn in 1..=TURNS {
        if turn == *SNAPSHOT_TURNS.start() {
            let open = async {
                let client = sql::connect(&target).await?;
                let begin = "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM ledger";
                client.batch_execute(begin).await.map(|()| client)
            };
            snapshot = Some(runtime.block_on(open).map_err(failed("cannot take the long snapshot"))?);
        }
        let processes = system.processes()?;
        let before = cpu::cpu_time_used(&processes);
        let transactions =
            runtime.block_on(workload.turn(&target, turn)).map_err(failed("cannot turn the tables over"))?;
        let mut used = cpu::cpu_time_delta(&before, &cpu::cpu_time_used(&processes));
        used.remove(CLIENT_ROLE);
        let us = used.values().sum::<f64>() * 1e6 / f64::from(transactions);
        let mib: f64 = sizes_mib(&target, "public")?.iter().sum();
        eprintln!("{}: turn {turn}: {mib:.1} MiB, {us:.0} us for a transaction", system.name());
        cpu_us.push(us);
        if FAILOVER_TURNS.contains(&turn) {
            target = fail_over()?;
        }
        if turn == *SNAPSHOT_TURNS.end() {
            drop(snapshot.take());
        }
    }
    std::thread::sleep(REST);
    let table_mib = sizes_mib(&target, "public")?;
    let database_mib = sql::database_mib(&target)? - empty_mib;
    sql::execute(&target, &workload::copy_to_schema("fresh"))?;
    let median = |turns: &[f64]| Series { values: turns.to_vec() }.median();
    Ok(Aged {
        table_mib,
        database_mib,
        fresh_mib: sizes_mib(&target, "fresh")?,
        cpu_us: [median(&cpu_us[..COMPARED_TURNS]), median(&cpu_us[cpu_us.len() - COMPARED_TURNS..])],
        checksum: sql::execute(&target, &workload::checksum())?,
    })
}

fn sizes_mib(target: &ConnectionParams, schema: &str) -> Result<Vec<f64>, BenchError> {
    sql::with_client(target, "cannot read the sizes of the tables", async |client| {
        let mut sizes = Vec::new();
        for name in TABLES {
            let query = format!("SELECT pg_total_relation_size('{schema}.{name}') / 1048576::float8");
            sizes.push(client.query_one(&query, &[]).await?.try_get(0)?);
        }
        Ok(sizes)
    })
}

fn report(ours: &Aged, theirs: &Aged, table: &mut ResultTable) {
    for (at, name) in TABLES.iter().enumerate() {
        table.row(format!(
            "{name}: {:.2} MiB, freshly loaded {:.2}; PostgreSQL {:.2} MiB, freshly loaded {:.2}",
            ours.table_mib[at], ours.fresh_mib[at], theirs.table_mib[at], theirs.fresh_mib[at]
        ));
    }
    table.row(format!(
        "all pages in use: {:.2} MiB; PostgreSQL {:.2} MiB",
        ours.database_mib, theirs.database_mib
    ));
    let ([first, last], [their_first, their_last]) = (ours.cpu_us, theirs.cpu_us);
    table.row(format!(
        "processor time for a transaction: from {first:.0} to {last:.0} us; \
         PostgreSQL from {their_first:.0} to {their_last:.0} us"
    ));
    table.figure("aging_pages_vs_fresh", ours.database_mib / ours.fresh_mib.iter().sum::<f64>(), "ratio");
    table.figure("aging_pages_vs_pg", ours.database_mib / theirs.database_mib, "ratio");
    table.figure("aging_cpu_vs_start", last / first, "ratio");
}
