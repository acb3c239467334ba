//! One client runs prepared statements on random partitions of a table that has a foreign key, and is referenced by another.

use std::time::{Duration, Instant};

use tokio_postgres::{Client, Error, Statement};

use super::{Results, Rounds, Systems};
use crate::BenchError;
use crate::sql::{self, failed};
use crate::workload::ConnectionParams;

/// The statements. Each affects one row, and its parameter is the id of the one order in some partition.
const STATEMENTS: [(&str, &str); 3] = [
    ("insert", "insert into orders values ($1::int + 1, 1)"),
    ("reference", "insert into payments values ($1::int)"),
    ("lookup", "select customer from orders where id = $1::int"),
];
const IDS_PER_PARTITION: i32 = 10;
/// The number of partitions that one transaction creates.
const BATCH: i32 = 100;

/// Creates the tables in a schema of their own, and returns a client that uses it.
async fn create(target: &ConnectionParams, partitions: i32) -> Result<Client, Error> {
    let client = sql::connect(target).await?;
    let tables = format!(
        "create schema of_{partitions}; set search_path = of_{partitions};
         create table customers (id int primary key); insert into customers values (1);
         create table orders (id int primary key, customer int references customers) partition by range (id)"
    );
    client.batch_execute(&tables).await?;
    let partition = |n: i32| {
        let (from, to) = (n * IDS_PER_PARTITION, (n + 1) * IDS_PER_PARTITION);
        format!("create table orders_{n} partition of orders for values from ({from}) to ({to})")
    };
    for first in (0..partitions).step_by(BATCH as usize) {
        let batch: Vec<String> = (first..partitions.min(first + BATCH)).map(partition).collect();
        client.batch_execute(&batch.join(";")).await?;
    }
    client.batch_execute("create table payments (paid int references orders)").await?;
    let rows = format!(
        "insert into orders select n * {IDS_PER_PARTITION}, 1 from generate_series(0, {partitions} - 1) n"
    );
    client.batch_execute(&rows).await?;
    Ok(client)
}

/// Runs the statement in a transaction of its own, so that it takes all its locks. The transaction is rolled back, because the wait
/// for a commit would hide the statement's cost.
async fn time(client: &Client, statement: &Statement, partition: i32) -> Result<Duration, BenchError> {
    client.batch_execute("begin").await.map_err(failed("cannot begin a transaction"))?;
    let started = Instant::now();
    let rows = client.execute(statement, &[&(partition * IDS_PER_PARTITION)]).await;
    let elapsed = started.elapsed();
    client.batch_execute("rollback").await.map_err(failed("cannot roll back"))?;
    match rows.map_err(failed("cannot run a statement on the partitions"))? {
        1 => Ok(elapsed),
        rows => Err(BenchError::Peer(format!(
            "a statement on partition {partition} affected {rows} rows instead of one"
        ))),
    }
}

/// Returns the mean microseconds of the statement on these partitions, or on as many as fit in `length`.
async fn round(
    client: &Client,
    statement: &Statement,
    partitions: impl Iterator<Item = i32>,
    length: Duration,
) -> Result<f64, BenchError> {
    let (started, mut total, mut count) = (Instant::now(), Duration::ZERO, 0u32);
    for partition in partitions {
        total += time(client, statement, partition).await?;
        count += 1;
        if started.elapsed() >= length {
            break;
        }
    }
    Ok(total.as_secs_f64() * 1e6 / f64::from(count))
}

pub(super) async fn measure(
    systems: Systems<'_>,
    sizes: [i32; 2],
    rounds: Rounds,
) -> Result<Vec<(&'static str, Results)>, BenchError> {
    let mut clients = Vec::new();
    for system in systems {
        for size in sizes {
            eprintln!("{}: creating {size} partitions ...", system.name());
            clients.push((
                create(&system.target(), size).await.map_err(failed("cannot create the partitions"))?,
                size,
            ));
        }
    }
    let (mut all, mut random) = (Vec::new(), fastrand::Rng::with_seed(1));
    // The statements and sizes share a system's round.
    let length = rounds.length / (STATEMENTS.len() * sizes.len()) as u32;
    for (name, text) in STATEMENTS {
        let mut prepared = Vec::new();
        for (client, size) in &clients {
            let statement = client.prepare(text).await.map_err(failed(text))?;
            // A first pass warms the session's caches.
            round(client, &statement, 0..*size, rounds.length).await?;
            prepared.push((client, statement, *size));
        }
        let mut results = Results::default();
        for _ in 0..rounds.count {
            for ((client, statement, size), series) in prepared.iter().zip(results.as_flattened_mut()) {
                series.values.push(
                    round(client, statement, std::iter::repeat_with(|| random.i32(0..*size)), length).await?,
                );
            }
        }
        all.push((name, results));
    }
    Ok(all)
}
