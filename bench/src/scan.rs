//! Benchmarks analytical queries over a whole table against standalone PostgreSQL, with a page cache that holds the table and with
//! one that holds a quarter of it. The results must be equal, and the times are compared.
//!
//! Sextant's cache misses go to the device, whereas PostgreSQL's may hit the kernel's page cache. PostgreSQL is therefore timed
//! with and without the table in the kernel's cache. Sextant is timed with and without filter pushdown to the storage nodes.

use std::path::Path;
use std::time::Instant;

use tokio_postgres::{Client, Error, SimpleQueryMessage};

use crate::peer::{Postgres, Replication, SextantCluster, SystemUnderTest};
use crate::rounds::{Series, paired_ratio};
use crate::sql::{self, failed};
use crate::table::ResultTable;
use crate::{BenchArgs, BenchError};

const ROWS: u32 = 10_000_000;
const ROWS_QUICK: u32 = 1_000_000;
/// Approximate size of a row in a page, in both systems.
const ROW_BYTES: u64 = 110;
/// Minimum cache size in bytes.
const CACHE_MIN: u64 = 8 << 20;

/// The queries, each with the name of its result.
const QUERIES: [(&str, &str); 12] = [
    ("count", "select count(*) from scanned"),
    ("sum", "select sum(a), avg(b), min(d), max(d) from scanned"),
    ("numeric", "select sum(n * (1 - n / 100000)), avg(n) from scanned"),
    ("product", "select sum(n * (1 - m)) from scanned"),
    ("group", "select b, count(*), sum(a) from scanned group by b order by b limit 5"),
    ("group_text", "select c, d, avg(n) from scanned where a % 10 < 3 group by c, d order by c, d limit 5"),
    ("filter", "select count(*) from scanned where a % 7 = 3 and b < 500"),
    ("dates", "select count(*) from scanned where d between '2003-01-01' and '2005-01-01' and n < 500"),
    ("like", "select count(*) from scanned where t like '%99%'"),
    (
        "join",
        "select k.name, sum(x.a) from scanned x join scan_keys k on k.id = x.b group by k.name order by 1 limit 5",
    ),
    ("join_large", "select count(*), sum(o.v) from scanned x join scan_others o on o.id = x.a"),
    ("sort", "select t from scanned order by n desc, a limit 5"),
];

/// One timed configuration: a connection and its cache handling.
struct Side<'a> {
    client: &'a Client,
    /// The configuration's name in results; empty for Sextant's default.
    name: &'static str,
    /// If set, this server's table is evicted from the kernel's page cache before each query.
    evicts: Option<&'a Postgres>,
}

pub(crate) fn run(args: &BenchArgs, sextant: &Path) -> Result<ResultTable, BenchError> {
    let rows = args.rows.unwrap_or(if args.quick { ROWS_QUICK } else { ROWS });
    let (rounds, _) = args.rounds();
    let postgres = Postgres::start(Replication::Alone)?;
    let mut table = ResultTable::new(
        "Scans: median milliseconds for Sextant; standalone PostgreSQL; PostgreSQL reading from disk; Sextant without filter pushdown",
    );
    table.configuration.push(format!("{rows} rows, {rounds} alternating rounds"));
    load(&postgres, rows)?;
    let bytes = u64::from(rows) * ROW_BYTES;
    for (name, cache, is_held) in
        [("cached", 2 * bytes + CACHE_MIN, true), ("uncached", CACHE_MIN.max(bytes / 4), false)]
    {
        let cluster = SextantCluster::with_cache(sextant, args.segments, cache)?;
        load(&cluster, rows)?;
        postgres.set_cache(cache)?;
        let (ours, theirs) = (cluster.configuration(), postgres.configuration());
        table.configuration.push(format!("{name}: {ours}, but a cache of {} MiB; {theirs}", cache >> 20));
        sql::block_on(async {
            let ours = sql::connect(&cluster.target()).await.map_err(failed("cannot connect to Sextant"))?;
            let theirs =
                sql::connect(&postgres.target()).await.map_err(failed("cannot connect to PostgreSQL"))?;
            let unfiltered =
                sql::connect(&cluster.target()).await.map_err(failed("cannot connect to Sextant"))?;
            let mut sides = vec![
                Side { client: &ours, name: "", evicts: None },
                Side { client: &theirs, name: "pg_alone", evicts: None },
            ];
            if !is_held {
                let off = "set sextant.storage_filters = off";
                unfiltered.batch_execute(off).await.map_err(failed(off))?;
                sides.push(Side { client: &theirs, name: "pg_device", evicts: Some(&postgres) });
                sides.push(Side { client: &unfiltered, name: "whole_pages", evicts: None });
            }
            compare(&sides, name, rounds, &mut table).await
        })?;
    }
    Ok(table)
}

fn load(side: &dyn SystemUnderTest, rows: u32) -> Result<(), BenchError> {
    eprintln!("{}: {rows} rows ...", side.name());
    let loaded = async {
        let client = sql::connect(&side.target()).await?;
        for statement in [
            "create table scan_keys (id int primary key, name text)",
            "insert into scan_keys select i, 'name ' || i from generate_series(0, 999) i",
            "create table scan_others (id int, v int)",
            "insert into scan_others select i * 4, i from generate_series(1, 200000) i",
            "create table scanned (a int, b bigint, c char(1), d date, n numeric(12,2), m numeric(4,2), t text)",
        ] {
            client.batch_execute(statement).await?;
        }
        let values = "g, g % 1000, chr(65 + (g % 5)::int), date '2000-01-01' + (g % 3000)::int, (g % 100000) / 100.0, \
                      (g % 11) / 100.0, 'row number ' || g";
        sql::fill(&client, rows.into(), |series| {
            format!("insert into scanned select {values} from {series}")
        })
        .await?;
        client.batch_execute("vacuum analyze").await
    };
    sql::block_on(async { loaded.await.map_err(failed(format!("{} cannot load {rows} rows", side.name()))) })
}

/// Times each query on all `sides`, the first of which is Sextant.
async fn compare(
    sides: &[Side<'_>],
    name: &str,
    rounds: u32,
    table: &mut ResultTable,
) -> Result<(), BenchError> {
    let zeros = |_| Series { values: vec![0.0; rounds as usize] };
    let mut total: Vec<Series> = sides.iter().map(zeros).collect();
    for (query, text) in QUERIES {
        let times = time(sides, text, rounds).await?;
        for (sums, times) in total.iter_mut().zip(&times) {
            sums.values.iter_mut().zip(&times.values).for_each(|(sum, time)| *sum += time);
        }
        let mut row = format!("{name:<8} {query:<10} {:>9.1}", times[0].median());
        for (side, theirs) in sides.iter().zip(&times).skip(1) {
            let ratio = paired_ratio(theirs, &times[0]);
            row += &format!(" {:>9.1} {ratio:>6.2} x", theirs.median());
            table.figure(format!("scan_{name}_{query}_vs_{}", side.name), ratio, "ratio");
        }
        table.row(row);
    }
    let name = if name == "cached" { "scan" } else { "scan_uncached" };
    for (side, theirs) in sides.iter().zip(&total).skip(1) {
        table.figure(format!("{name}_vs_{}", side.name), paired_ratio(theirs, &total[0]), "ratio");
    }
    Ok(())
}

/// Returns a query's time in milliseconds for each side and round.
async fn time(sides: &[Side<'_>], text: &str, rounds: u32) -> Result<Vec<Series>, BenchError> {
    let mut times: Vec<Series> = sides.iter().map(|_| Series::default()).collect();
    // Round 0 only warms the caches and is not timed.
    for round in 0..=rounds {
        let mut answers = Vec::new();
        for (side, times) in sides.iter().zip(&mut times) {
            side.evicts.map_or(Ok(()), |postgres| postgres.evict("scanned"))?;
            let began = Instant::now();
            answers.push(answer(side.client, text).await.map_err(failed(text.to_owned()))?);
            times.values.extend((round > 0).then(|| began.elapsed().as_secs_f64() * 1e3));
        }
        if answers.iter().any(|answer| *answer != answers[0]) {
            return Err(BenchError::Peer(format!(
                "the systems returned different results for {text}: {answers:?}"
            )));
        }
    }
    Ok(times)
}

async fn answer(client: &Client, text: &str) -> Result<Vec<Vec<Option<String>>>, Error> {
    let messages = client.simple_query(text).await?.into_iter();
    let rows = messages.filter_map(|message| match message {
        SimpleQueryMessage::Row(row) => Some((0..row.len()).map(|n| row.get(n).map(str::to_owned)).collect()),
        _ => None,
    });
    Ok(rows.collect())
}
