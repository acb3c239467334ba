//! Runs the 22 TPC-H queries on Sextant and PostgreSQL with the same rows and indexes. The results must be equal, and the times
//! are compared.
//!
//! The queries and tables are those of the TPC Benchmark H, specification 3.0.1 (<https://www.tpc.org/tpch/>), with its validation
//! parameters. These are not official TPC results: there are no refresh functions and no audit.

#[cfg(feature = "tpch")]
mod data;

use std::path::Path;
use std::time::{Duration, Instant};

use tokio_postgres::{Client, SimpleQueryMessage};

use crate::peer::{Postgres, Replication, SextantCluster, SystemUnderTest};
use crate::rounds::{Series, paired_ratio};
use crate::sql::{self, failed};
use crate::table::ResultTable;
use crate::{BenchArgs, BenchError, cpu};

const SCHEMA: &str = include_str!("schema.sql");
const INDEXES: &str = include_str!("indexes.sql");

/// The query texts. Query n is at index n - 1.
const QUERIES: [&str; 22] = [
    include_str!("queries/01.sql"),
    include_str!("queries/02.sql"),
    include_str!("queries/03.sql"),
    include_str!("queries/04.sql"),
    include_str!("queries/05.sql"),
    include_str!("queries/06.sql"),
    include_str!("queries/07.sql"),
    include_str!("queries/08.sql"),
    include_str!("queries/09.sql"),
    include_str!("queries/10.sql"),
    include_str!("queries/11.sql"),
    include_str!("queries/12.sql"),
    include_str!("queries/13.sql"),
    include_str!("queries/14.sql"),
    include_str!("queries/15.sql"),
    include_str!("queries/16.sql"),
    include_str!("queries/17.sql"),
    include_str!("queries/18.sql"),
    include_str!("queries/19.sql"),
    include_str!("queries/20.sql"),
    include_str!("queries/21.sql"),
    include_str!("queries/22.sql"),
];

/// The statement timeout for each query.
const TIMEOUT: Duration = Duration::from_secs(120);

/// Storage nodes begin to compress the loaded pages once their log has been quiet for 15 seconds.
const COMPRESSION_DELAY: Duration = Duration::from_secs(18);
/// The longest wait for that compression to end.
const COMPRESSION_LIMIT: Duration = Duration::from_secs(120);

/// A query's result rows as text.
type Answer = Vec<Vec<Option<String>>>;

/// Returns the text of query `n` for a scale factor.
fn query(n: usize, scale: f64) -> String {
    // Clause 2.4.11.3: the FRACTION parameter of query 11 depends on the scale factor.
    QUERIES[n - 1].replace("{fraction}", &format!("{:.10}", 0.0001 / scale))
}

pub(crate) fn run(args: &BenchArgs, sextant: &Path) -> Result<ResultTable, BenchError> {
    if !cfg!(feature = "tpch") {
        let message = "this binary was built without TPC-H's data. Rebuild it with: cargo run --release --features tpch -- bench tpch";
        return Err(BenchError::Peer(message.to_owned()));
    }
    let scale = scale_factor(args)?;
    let (rounds, _) = args.rounds();
    let mut table =
        ResultTable::new("TPC-H: median milliseconds per query, compared with standalone PostgreSQL");
    let ours = SextantCluster::start(sextant, args.segments)?;
    let theirs = Postgres::start(Replication::Alone)?;
    table.configuration.push(format!("scale factor {scale}, {rounds} alternating rounds"));
    let sides: [&dyn SystemUnderTest; 2] = [&ours, &theirs];
    for side in sides {
        table.configuration.push(format!("{}: {}", side.name(), side.configuration()));
        eprintln!("{}: loading ...", side.name());
    }
    let processes = ours.processes()?;
    sql::block_on(async {
        let [ours, theirs] = [ours.target(), theirs.target()];
        let connected = |error| failed("cannot connect")(error);
        let ours = sql::connect(&ours).await.map_err(connected)?;
        let theirs = sql::connect(&theirs).await.map_err(connected)?;
        for client in [&ours, &theirs] {
            load(client, scale).await?;
        }
        tokio::time::sleep(COMPRESSION_DELAY).await;
        cpu::wait_until_quiet(&processes, COMPRESSION_LIMIT);
        compare(&ours, &theirs, scale, rounds, &mut table).await
    })?;
    Ok(table)
}

pub(crate) fn scale_factor(args: &BenchArgs) -> Result<f64, BenchError> {
    let scale = args.tpch_scale.unwrap_or(if args.quick { 0.01 } else { 0.1 });
    if !(0.001..=10.0).contains(&scale) {
        let message =
            format!("--tpch-scale is {scale}; it must lie between 0.001 and 10 (scale 1 is about 1 GB)");
        return Err(BenchError::Peer(message));
    }
    Ok(scale)
}

pub(crate) async fn load(client: &Client, scale: f64) -> Result<(), BenchError> {
    client.batch_execute(SCHEMA).await.map_err(failed("cannot create the TPC-H tables"))?;
    #[cfg(feature = "tpch")]
    data::copy(client, scale).await?;
    #[cfg(not(feature = "tpch"))]
    let _ = scale;
    client.batch_execute(INDEXES).await.map_err(failed("cannot create the TPC-H indexes"))?;
    client.batch_execute("ANALYZE").await.map_err(failed("cannot analyze TPC-H's tables"))?;
    let limit = format!("SET statement_timeout = '{}s'", TIMEOUT.as_secs());
    client.batch_execute(&limit).await.map_err(failed("cannot set statement_timeout"))
}

async fn compare(
    ours: &Client,
    theirs: &Client,
    scale: f64,
    rounds: u32,
    table: &mut ResultTable,
) -> Result<(), BenchError> {
    let (mut ratios, mut equal, mut total) = (Vec::new(), 0, (0.0, 0.0));
    for n in 1..=QUERIES.len() {
        let text = query(n, scale);
        let mut times = [Series::default(), Series::default()];
        let mut verdict = "equal";
        for _ in 0..rounds {
            let wanted = answer(theirs, &text, &mut times[1]).await.map_err(failed(format!("query {n}")))?;
            match answer(ours, &text, &mut times[0]).await {
                Ok(found) if found == wanted => {}
                Ok(_) => verdict = "DIFFERENT ANSWER",
                Err(error) => {
                    verdict = "FAILED";
                    eprintln!("{}", failed(format!("query {n}"))(error));
                }
            }
            if verdict != "equal" {
                break;
            }
        }
        let [own, other] = &times;
        let ratio = paired_ratio(own, other);
        let (own, other) = (own.median(), other.median());
        table.row(format!("query {n:>2} {own:>9.1} {other:>9.1}   {ratio:>6.2} x   {verdict}"));
        table.figure(format!("tpch_q{n:02}_vs_pg"), ratio, "ratio");
        if verdict == "equal" {
            equal += 1;
            ratios.push(ratio);
            total = (total.0 + own, total.1 + other);
        }
    }
    if equal > 0 {
        let (own, other) = total;
        table.row(format!("in all   {own:>9.1} {other:>9.1}   {:>6.2} x", own / other));
        table.figure("tpch_total_vs_pg", own / other, "ratio");
    }
    ratios.sort_by(f64::total_cmp);
    table.figure("tpch_equal_answers", f64::from(equal), "queries");
    table.figure("tpch_slowest_vs_pg", ratios.last().copied().unwrap_or_default(), "ratio");
    table.figure("tpch_median_vs_pg", Series { values: ratios }.median(), "ratio");
    Ok(())
}

/// Runs a query, appends its duration in milliseconds to `times`, and returns its rows.
async fn answer(client: &Client, text: &str, times: &mut Series) -> Result<Answer, tokio_postgres::Error> {
    let began = Instant::now();
    let messages = client.simple_query(text).await;
    times.values.push(began.elapsed().as_secs_f64() * 1e3);
    let rows = messages?.into_iter().filter_map(|message| match message {
        SimpleQueryMessage::Row(row) => Some((0..row.len()).map(|n| row.get(n).map(str::to_owned)).collect()),
        _ => None,
    });
    Ok(rows.collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_query_is_one_statement_with_its_parameters() {
        for n in 1..=QUERIES.len() {
            let text = query(n, 0.1);
            assert!(
                text.starts_with("-- ") && !text.contains('{') && !text.contains(';'),
                "query {n}: {text}"
            );
        }
        assert!(query(11, 0.1).contains("* 0.0010000000\n"));
    }
}
