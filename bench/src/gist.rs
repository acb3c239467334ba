//! Benchmarks lookups through GiST indexes against standalone PostgreSQL, with one client and cached data. The results must be equal.

use std::path::Path;
use std::time::Instant;

use tokio_postgres::{Client, Error};

use crate::peer::{Postgres, Replication, SextantCluster, SystemUnderTest};
use crate::rounds::{Series, paired_ratio};
use crate::sql::{self, failed};
use crate::table::ResultTable;
use crate::{BenchArgs, BenchError};

const ROWS: u32 = 1_000_000;
const ROWS_QUICK: u32 = 100_000;
const LOOKUPS: i64 = 2000;
const CACHE_BYTES: u64 = 1 << 30;

/// The queries. The parameter is a number below ten times the number of rows.
const QUERIES: [(&str, &str); 4] = [
    ("range_contains", "select id from placed where span @> $1::int8"),
    ("range_overlaps", "select id from placed where span && int8range($1::int8, $1 + 500)"),
    (
        "point_in_box",
        "select id from placed where at <@ box(point($1::int8 % 9973, $1 % 9967), point($1 % 9973 + 50, $1 % 9967 + 50))",
    ),
    (
        "nearest_points",
        "select id from placed order by at <-> point($1::int8 % 9973 + 0.137, $1 % 9967 + 0.291) limit 10",
    ),
];

/// Loads the rows, and returns the seconds that building both indexes takes.
async fn load(client: &Client, rows: u32) -> Result<f64, Error> {
    client.batch_execute("create table placed (id int8, span int8range, at point)").await?;
    let start = format!("g::int8 * 7919 % {rows} * 10");
    let values = format!(
        "g, int8range({start}, {start} + 1 + g % 40), point(g::int8 * g % 999983 / 100.0::float8, g::int8 * 104729 % 1000003 / 100.0::float8)"
    );
    sql::fill(client, rows.into(), |series| format!("insert into placed select {values} from {series}"))
        .await?;
    let started = Instant::now();
    client
        .batch_execute("create index on placed using gist (span); create index on placed using gist (at)")
        .await?;
    let seconds = started.elapsed().as_secs_f64();
    client.batch_execute("vacuum analyze placed").await.map(|()| seconds)
}

/// Returns the mean microseconds of a lookup, and the sum of the ids found.
async fn time(client: &Client, query: &str, rows: u32) -> Result<(f64, i64), Error> {
    let (statement, mut random) = (client.prepare(query).await?, fastrand::Rng::with_seed(1));
    let (started, mut sum) = (Instant::now(), 0);
    for _ in 0..LOOKUPS {
        let found = client.query(&statement, &[&random.i64(0..10 * i64::from(rows))]).await?;
        sum += found.iter().map(|row| row.get::<_, i64>(0)).sum::<i64>();
    }
    Ok((started.elapsed().as_secs_f64() * 1e6 / LOOKUPS as f64, sum))
}

pub(crate) fn run(args: &BenchArgs, sextant: &Path) -> Result<ResultTable, BenchError> {
    let (rows, (rounds, _)) =
        (args.rows.unwrap_or(if args.quick { ROWS_QUICK } else { ROWS }), args.rounds());
    let (postgres, cluster) = (
        Postgres::start(Replication::Alone)?,
        SextantCluster::with_cache(sextant, args.segments, CACHE_BYTES)?,
    );
    let mut table = ResultTable::new(
        "GiST: median microseconds for Sextant and standalone PostgreSQL, and the speed ratio",
    );
    table.configuration.push(format!(
        "{rows} rows, {rounds} alternating rounds of {LOOKUPS} lookups, 1 GiB of cache on both sides"
    ));
    sql::block_on(async {
        let ours = sql::connect(&cluster.target()).await.map_err(failed("cannot connect to Sextant"))?;
        let theirs =
            sql::connect(&postgres.target()).await.map_err(failed("cannot connect to PostgreSQL"))?;
        let built = load(&ours, rows).await.map_err(failed("Sextant cannot load the rows"))?;
        let built_there = load(&theirs, rows).await.map_err(failed("PostgreSQL cannot load the rows"))?;
        table.row(format!(
            "{:<16} {built:>9.1} {built_there:>9.1} {:>6.2} x",
            "build (s)",
            built_there / built
        ));
        table.figure("gist_build_vs_pg_alone", built_there / built, "ratio");
        for (name, query) in QUERIES {
            let (mut own, mut other) = (Series::default(), Series::default());
            // Round 0 only warms the caches.
            for round in 0..=rounds {
                let here = time(&ours, query, rows).await.map_err(failed(query))?;
                let there = time(&theirs, query, rows).await.map_err(failed(query))?;
                if here.1 != there.1 {
                    return Err(BenchError::Peer(format!(
                        "Sextant and PostgreSQL return different rows for: {query}"
                    )));
                }
                own.values.extend((round > 0).then_some(here.0));
                other.values.extend((round > 0).then_some(there.0));
            }
            let ratio = paired_ratio(&other, &own);
            table.row(format!("{name:<16} {:>9.1} {:>9.1} {ratio:>6.2} x", own.median(), other.median()));
            table.figure(format!("gist_{name}_vs_pg_alone"), ratio, "ratio");
        }
        Ok(())
    })?;
    Ok(table)
}
