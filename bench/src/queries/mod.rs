//! Runs the queries of a web application, with parameters, on Sextant and PostgreSQL with the same rows and indexes. The results
//! must be equal, and the times are compared.

use std::error::Error;
use std::path::Path;
use std::time::{Duration, Instant};

use bytes::BytesMut;
use tokio_postgres::types::{Format, FromSql, IsNull, ToSql, Type, to_sql_checked};
use tokio_postgres::{Client, Statement};

use crate::peer::{Postgres, Replication, SextantCluster, SystemUnderTest};
use crate::rounds::{Series, ms, paired_ratio};
use crate::sql::{self, failed};
use crate::table::ResultTable;
use crate::{BenchArgs, BenchError};

const SCHEMA: &str = include_str!("schema.sql");
/// The queries, separated by blank lines. Each starts with a line `-- NAME: VALUE | VALUE` that has its parameter values.
const QUERIES: &str = include_str!("queries.sql");
/// How long a query is repeated in each round.
const ROUND: Duration = Duration::from_millis(40);

type BoxedError = Box<dyn Error + Sync + Send>;

struct Query {
    name: &'static str,
    text: &'static str,
    parameters: Vec<TextParameter>,
}

/// A parameter value in text format, as most drivers send it. `null` stands for NULL.
#[derive(Debug)]
struct TextParameter(&'static str);

impl ToSql for TextParameter {
    fn to_sql(&self, _: &Type, out: &mut BytesMut) -> Result<IsNull, BoxedError> {
        if self.0 == "null" {
            return Ok(IsNull::Yes);
        }
        out.extend_from_slice(self.0.as_bytes());
        Ok(IsNull::No)
    }

    fn accepts(_: &Type) -> bool {
        true
    }

    fn encode_format(&self, _: &Type) -> Format {
        Format::Text
    }

    to_sql_checked!();
}

/// A result value of any type, in binary format.
#[derive(PartialEq)]
struct RawValue(Vec<u8>);

impl FromSql<'_> for RawValue {
    fn from_sql(_: &Type, raw: &[u8]) -> Result<RawValue, BoxedError> {
        Ok(RawValue(raw.to_vec()))
    }

    fn accepts(_: &Type) -> bool {
        true
    }
}

fn queries() -> Vec<Query> {
    let parse = |block: &'static str| {
        let (header, text) = block.strip_prefix("-- ")?.split_once('\n')?;
        let (name, values) = header.split_once(": ")?;
        Some(Query { name, text, parameters: values.split(" | ").map(TextParameter).collect() })
    };
    QUERIES.split("\n\n").filter_map(parse).collect()
}

pub(crate) fn run(args: &BenchArgs, sextant: &Path) -> Result<ResultTable, BenchError> {
    let ((rounds, _), thousands) = (args.rounds(), if args.quick { 100 } else { 1000 });
    let mut table =
        ResultTable::new("Application queries: median milliseconds on Sextant and on standalone PostgreSQL");
    let ours = SextantCluster::start(sextant, args.segments)?;
    let theirs = Postgres::start(Replication::Alone)?;
    table
        .configuration
        .push(format!("{thousands},000 rows, prepared statements, one client, {rounds} alternating rounds"));
    sql::block_on(async {
        let mut clients = Vec::new();
        for side in [&ours as &dyn SystemUnderTest, &theirs] {
            table.configuration.push(format!("{}: {}", side.name(), side.configuration()));
            eprintln!("{}: loading ...", side.name());
            clients.push(load(side, thousands).await.map_err(failed("cannot load the tables"))?);
        }
        compare([&clients[0], &clients[1]], rounds, &mut table).await
    })?;
    Ok(table)
}

async fn load(side: &dyn SystemUnderTest, thousands: u32) -> Result<Client, tokio_postgres::Error> {
    let client = sql::connect(&side.target()).await?;
    for statement in SCHEMA.replace("{thousands}", &thousands.to_string()).split_terminator(";\n") {
        client.batch_execute(statement).await?;
    }
    client.batch_execute("vacuum analyze").await?;
    Ok(client)
}

async fn compare(clients: [&Client; 2], rounds: u32, table: &mut ResultTable) -> Result<(), BenchError> {
    let (mut ratios, mut equal) = (Vec::new(), 0);
    for query in queries() {
        let ([ours, theirs], is_equal) =
            measure(clients, &query, rounds).await.map_err(failed(query.name))?;
        let (ratio, verdict) =
            (paired_ratio(&ours, &theirs), if is_equal { "equal" } else { "DIFFERENT ANSWER" });
        let (name, ours, theirs) = (query.name, ours.median(), theirs.median());
        table.row(format!("{name:<30} {ours:>8.3} {theirs:>8.3}   {ratio:>6.2} x   {verdict}"));
        table.figure(format!("queries_{name}_vs_pg"), ratio, "ratio");
        ratios.push(ratio);
        equal += u32::from(is_equal);
    }
    let mean = ratios.iter().map(|ratio| ratio.ln()).sum::<f64>() / ratios.len() as f64;
    table.figure("queries_count", ratios.len() as f64, "queries");
    table.figure("queries_equal_answers", f64::from(equal), "queries");
    table.figure("queries_slowest_vs_pg", ratios.iter().copied().fold(0.0, f64::max), "ratio");
    table.figure("queries_geometric_mean_vs_pg", mean.exp(), "ratio");
    Ok(())
}

/// Returns each system's mean time in each round, and whether the systems' answers are equal.
async fn measure(
    clients: [&Client; 2],
    query: &Query,
    rounds: u32,
) -> Result<([Series; 2], bool), tokio_postgres::Error> {
    let statements = [clients[0].prepare(query.text).await?, clients[1].prepare(query.text).await?];
    let (mut times, mut is_equal) = (<[Series; 2]>::default(), true);
    for _ in 0..rounds {
        let mut answers = Vec::new();
        for ((client, statement), times) in clients.iter().zip(&statements).zip(&mut times) {
            answers.push(answer(client, statement, query).await?);
            let (began, mut runs) = (Instant::now(), 0);
            while began.elapsed() < ROUND {
                answer(client, statement, query).await?;
                runs += 1;
            }
            times.values.push(ms(began.elapsed()) / f64::from(runs.max(1)));
        }
        is_equal &= answers[0] == answers[1];
    }
    Ok((times, is_equal))
}

async fn answer(
    client: &Client,
    statement: &Statement,
    query: &Query,
) -> Result<Vec<Option<RawValue>>, tokio_postgres::Error> {
    let parameters: Vec<&(dyn ToSql + Sync)> = query.parameters.iter().map(|value| value as _).collect();
    let rows = client.query(statement, &parameters).await?;
    rows.iter().flat_map(|row| (0..row.len()).map(|n| row.try_get(n))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_query_has_a_value_for_each_parameter() {
        let all = queries();
        assert_eq!(all.len(), QUERIES.split("\n\n").count());
        assert!(all.len() >= 60);
        for Query { name, text, parameters } in all {
            let is_used = |n: usize| text.contains(&format!("${n}"));
            assert!((1..=parameters.len()).all(is_used) && !is_used(parameters.len() + 1), "{name}");
        }
    }
}
