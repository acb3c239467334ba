//! Stalls a replica during a burst of log, and then empties the table that the burst filled.
//!
//! The replica must fetch the missed log from storage and keep its open transaction. The writer must deallocate
//! the table's pages, and be able to reuse them.

use std::error::Error;
use std::time::{Duration, Instant};

use sextant_node::http_get;
use tokio_postgres::Client;

use crate::process::signal;

/// The engines' `cache_bytes`, with which the burst exceeds both the cache and the log kept for replicas.
pub const CACHE_BYTES: &str = "33554432";
/// The table's rows take 60 MB.
const ROWS: i64 = 40_000;
/// Four fifths of the table's pages.
const PAGES_RETURNED_MIN: f64 = 6400.0;
const WAIT_LIMIT: Duration = Duration::from_secs(120);

/// The words repeat at too great a distance for the log to be compressed.
const CREATE: &str = "CREATE TABLE burst_words (id int PRIMARY KEY, word text);
    INSERT INTO burst_words
        SELECT n % 100, string_agg(md5(n::text), '') FROM generate_series(1, 4700) n GROUP BY 1;
    CREATE TABLE burst (n int, word text);
    CREATE TABLE burst_step AS SELECT 1::bigint AS step";
const COUNT_RIGHT_ROWS: &str =
    "SELECT count(*) FROM burst b JOIN burst_words w ON w.id = b.n % 100 WHERE b.word = w.word";

/// The error describes what went wrong.
pub type Checked = Result<(), Box<dyn Error + Send + Sync>>;

/// Runs the burst while the replica's process `pid`, whose HTTP address is `http`, is stopped.
pub async fn stall_replica(writer: &Client, replica: &Client, pid: u32, http: &str) -> Checked {
    writer.batch_execute(CREATE).await?;
    replica.batch_execute("SET sextant.read_consistency = global").await?;
    replica.batch_execute("BEGIN ISOLATION LEVEL REPEATABLE READ").await?;
    expect(replica, "TABLE burst_step", 1).await?;
    signal(pid, libc::SIGSTOP);
    let filled = fill(writer, ROWS).await;
    let changed = writer.batch_execute("TRUNCATE burst_step; INSERT INTO burst_step VALUES (2)").await;
    signal(pid, libc::SIGCONT);
    filled.and(changed)?;
    wait_for_counter(http, "sextant_engine_replica_fetched_bytes_total", 32e6).await?;
    expect(replica, "TABLE burst_step", 1).await?;
    replica.batch_execute("COMMIT").await?;
    expect(replica, "TABLE burst_step", 2).await?;
    expect(replica, COUNT_RIGHT_ROWS, ROWS).await
}

/// Frees the table's pages.
pub async fn empty_table(writer: &Client) -> Checked {
    Ok(writer.batch_execute("TRUNCATE burst").await?)
}

/// Waits until the writer at the HTTP address `http` has deallocated most of those pages.
pub async fn wait_for_deallocation(http: &str) -> Checked {
    wait_for_counter(http, "sextant_engine_deallocated_pages_total", PAGES_RETURNED_MIN).await
}

/// Fills some of the freed pages again, and reads them on a replica.
pub async fn reuse_pages(writer: &Client, replica: &Client) -> Checked {
    fill(writer, ROWS / 4).await?;
    replica.batch_execute("SET sextant.read_consistency = global").await?;
    expect(replica, COUNT_RIGHT_ROWS, ROWS / 4).await
}

async fn fill(writer: &Client, rows: i64) -> Result<(), tokio_postgres::Error> {
    let word = "(SELECT word FROM burst_words WHERE id = n % 100)";
    writer
        .batch_execute(&format!("INSERT INTO burst SELECT n, {word} FROM generate_series(1, {rows}) n"))
        .await
}

async fn expect(client: &Client, query: &str, expected: i64) -> Checked {
    let row = tokio::time::timeout(WAIT_LIMIT, client.query_one(query, &[])).await??;
    let found: i64 = row.try_get(0)?;
    if found == expected { Ok(()) } else { Err(format!("{query} returned {found}, not {expected}").into()) }
}

async fn wait_for_counter(http: &str, name: &str, least: f64) -> Checked {
    let deadline = Instant::now() + WAIT_LIMIT;
    loop {
        let value = http_get::metric(http, name, WAIT_LIMIT).await?.unwrap_or(0.0);
        if value >= least {
            return Ok(());
        }
        if Instant::now() > deadline {
            return Err(format!("{name} is {value} after {WAIT_LIMIT:?}, but should reach {least}").into());
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}
