//! Runs 40 analytical queries over one wide, cached table without indexes, in the manner of ClickBench. Sextant's answers must equal
//! those of standalone PostgreSQL. The times are compared with PostgreSQL's and, if it is installed, DuckDB's.

mod data;
mod duckdb;

use std::path::Path;
use std::time::Instant;

use tokio_postgres::types::Type;
use tokio_postgres::{Client, SimpleQueryMessage};

use crate::peer::{Postgres, Replication, SextantCluster, SystemUnderTest};
use crate::rounds::{Series, ms, paired_ratio};
use crate::sql::{self, failed};
use crate::table::ResultTable;
use crate::{BenchArgs, BenchError, command};

const ROWS: u32 = 2_000_000;
const ROWS_QUICK: u32 = 500_000;
/// The cache for each row, in bytes, which is about twice the size of a row.
const CACHE_PER_ROW: u64 = 640;
const CACHE_MIN: u64 = 64 << 20;
/// The relative difference allowed between floats. Parallel workers add them in no fixed order, in both systems.
const TOLERANCE: f64 = 1e-9;

/// Returns the name and text of each query.
fn queries() -> Vec<(&'static str, &'static str)> {
    include_str!("queries.sql").split("-- ").filter_map(|query| query.trim_end().split_once('\n')).collect()
}

pub(crate) fn run(args: &BenchArgs, sextant: &Path) -> Result<ResultTable, BenchError> {
    let rows = args.rows.unwrap_or(if args.quick { ROWS_QUICK } else { ROWS });
    let (queries, (rounds, _)) = (queries(), args.rounds());
    let mut table =
        ResultTable::new("Analytics: median milliseconds for Sextant; standalone PostgreSQL; DuckDB");
    let cache = CACHE_MIN + u64::from(rows) * CACHE_PER_ROW;
    table
        .configuration
        .push(format!("{rows} rows, caches of {} MiB, {rounds} alternating rounds", cache >> 20));
    let limits = if let Ok(program) = command::find("duckdb", "duckdb-cli") {
        eprintln!("DuckDB: {rows} rows ...");
        duckdb::times(&program, &queries, rows, rounds)?
    } else {
        table.configuration.push("DuckDB is skipped, because the program `duckdb` is not on PATH".to_owned());
        Vec::new()
    };
    let postgres = Postgres::start(Replication::Alone)?;
    postgres.set_cache(cache)?;
    table.configuration.push(postgres.configuration());
    let cluster = SextantCluster::with_cache(sextant, args.segments, cache)?;
    let times = sql::block_on(async {
        let (clients, mut times) = ([load(&cluster, rows).await?, load(&postgres, rows).await?], Vec::new());
        for (name, text) in &queries {
            times.push((*name, time(&clients, text, rounds).await?));
        }
        Ok(times)
    })?;
    report(&times, &limits, &mut table);
    Ok(table)
}

async fn load(side: &dyn SystemUnderTest, rows: u32) -> Result<Client, BenchError> {
    eprintln!("{}: {rows} rows ...", side.name());
    let loaded = async {
        let client = sql::connect(&side.target()).await?;
        client.batch_execute(&data::create_table()).await?;
        sql::fill(&client, rows.into(), data::insert).await?;
        client.batch_execute("vacuum analyze").await.map(|()| client)
    };
    loaded.await.map_err(failed(format!("{} cannot load {rows} rows", side.name())))
}

/// Returns a query's times in milliseconds for Sextant and PostgreSQL, and checks their answers.
async fn time(clients: &[Client; 2], text: &str, rounds: u32) -> Result<[Series; 2], BenchError> {
    let statement = clients[1].prepare(text).await.map_err(failed(text))?;
    let floats: Vec<bool> =
        statement.columns().iter().map(|column| *column.type_() == Type::FLOAT8).collect();
    let mut times = [Series::default(), Series::default()];
    // Round 0 only warms the caches and is not timed.
    for round in 0..=rounds {
        let mut answers = [Vec::new(), Vec::new()];
        for ((client, times), answer) in clients.iter().zip(&mut times).zip(&mut answers) {
            let began = Instant::now();
            let messages = client.simple_query(text).await.map_err(failed(text))?;
            times.values.extend((round > 0).then(|| ms(began.elapsed())));
            for message in messages {
                if let SimpleQueryMessage::Row(row) = message {
                    answer.extend((0..row.len()).map(|n| row.get(n).map(str::to_owned)));
                }
            }
        }
        let [ours, theirs] = answers;
        if !are_equal(&ours, &theirs, &floats) {
            return Err(BenchError::Peer(format!(
                "for {text} Sextant returned {ours:?}, but PostgreSQL {theirs:?}"
            )));
        }
    }
    Ok(times)
}

/// Compares the values of two answers, row after row. `floats` marks the columns of type double precision.
fn are_equal(ours: &[Option<String>], theirs: &[Option<String>], floats: &[bool]) -> bool {
    let number = |value: &Option<String>| value.as_ref()?.parse::<f64>().ok();
    let is_close = |a, b| number(a).zip(number(b)).is_some_and(|(a, b)| (a / b - 1.0).abs() <= TOLERANCE);
    let mut values = ours.iter().zip(theirs).zip(floats.iter().cycle());
    ours.len() == theirs.len() && values.all(|((a, b), is_float)| a == b || *is_float && is_close(a, b))
}

/// Adds the results to `table`. `limits` has DuckDB's times, or is empty.
fn report(times: &[(&str, [Series; 2])], limits: &[f64], table: &mut ResultTable) {
    let (mut ratios, mut shares) = (Vec::new(), Vec::new());
    for (n, (name, [ours, theirs])) in times.iter().enumerate() {
        let (ratio, ours) = (paired_ratio(theirs, ours), ours.median());
        let mut row = format!("{name:<20} {ours:>9.1} {:>9.1} {ratio:>6.2} x", theirs.median());
        if let Some(limit) = limits.get(n) {
            row += &format!(" {limit:>9.1} {:>6.2} x", limit / ours);
            shares.push(limit / ours);
        }
        table.row(row);
        table.figure(format!("analytics_{name}_vs_pg_alone"), ratio, "ratio");
        ratios.push(ratio);
    }
    table.figure("analytics_vs_pg_alone", geometric_mean(&ratios), "ratio");
    table.figure("analytics_worst_vs_pg_alone", ratios.into_iter().fold(f64::INFINITY, f64::min), "ratio");
    if !shares.is_empty() {
        table.figure("analytics_vs_duckdb", geometric_mean(&shares), "ratio");
    }
}

fn geometric_mean(ratios: &[f64]) -> f64 {
    (ratios.iter().map(|ratio| ratio.ln()).sum::<f64>() / ratios.len() as f64).exp()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn there_are_forty_queries_with_different_names() {
        let names: BTreeSet<&str> = queries().into_iter().map(|(name, _)| name).collect();
        assert_eq!((names.len(), queries().len()), (40, 40));
    }

    #[test]
    fn only_floats_may_differ_and_only_by_rounding() {
        let answer = |value: &str| [Some(value.to_owned())];
        assert!(are_equal(&answer("0.3"), &answer("0.30000000000000004"), &[true]));
        assert!(!are_equal(&answer("0.3"), &answer("0.30000000000000004"), &[false]));
        assert!(!are_equal(&answer("0.3"), &answer("0.3001"), &[true]));
        assert!(!are_equal(&answer("0"), &[None], &[true]) && !are_equal(&answer("0"), &[], &[true]));
    }
}
