//! A TPC-B workload over real connections. It records every acknowledged transaction, and its readers check each snapshot.
//!
//! | module | purpose |
//! | --- | --- |
//! | [`load`] | the clients that transfer money, and their records |
//! | [`reader`] | the read-only clients |
//! | [`pace`] | the number of acknowledged commits and the longest gap between them |
//! | [`verdict`] | comparison of the tables with the clients' records |
//!
//! Each transfer adds one amount to an account, a teller and a branch, inserts a history row with the client's number and a
//! sequence number, and stores that sequence number as the client's latest. Under any fault:
//! - the sums of accounts, tellers and branches agree in every snapshot, and at the end also with the history's sum,
//! - each acknowledged transfer is in the history exactly once,
//! - a transfer whose response was lost is in the history at most once,
//! - the history contains only transfers that a client sent,
//! - a snapshot includes every commit acknowledged before it was taken, and is not older than the reader's previous snapshot.

use tokio_postgres::{Client, Error};

mod load;
mod pace;
mod reader;
mod verdict;

pub use load::{BankWorkload, LoadConfig, WorkloadResult};
pub use pace::CommitProgress;
pub use reader::SnapshotCheckResults;
pub use sextant_testkit::{connect_to_engine, connect_to_writer, try_connect_to_writer};
pub use verdict::Verdict;

const BRANCHES: i32 = 4;
const TELLERS: i32 = 40;
const ACCOUNTS: i32 = 4000;
/// The exclusive upper bound of client numbers.
const CLIENTS_MAX: i32 = 64;

/// Creates and fills the tables.
pub async fn create_tables(client: &Client) -> Result<(), Error> {
    client
        .batch_execute(
            "CREATE TABLE bank_branches (bid int NOT NULL, bbalance int, filler char(88));
             CREATE TABLE bank_tellers (tid int NOT NULL, bid int, tbalance int, filler char(84));
             CREATE TABLE bank_accounts (aid int NOT NULL, bid int, abalance int, filler char(84));
             CREATE TABLE bank_clients (client int NOT NULL, seq bigint NOT NULL);
             CREATE TABLE bank_history (client int, seq bigint, tid int, bid int, aid int, delta int, mtime timestamp)",
        )
        .await?;
    fill(client, "bank_branches", 1..BRANCHES + 1, |id| format!("({id}, 0, '')")).await?;
    fill(client, "bank_tellers", 1..TELLERS + 1, |id| format!("({id}, {}, 0, '')", id % BRANCHES + 1))
        .await?;
    fill(client, "bank_accounts", 1..ACCOUNTS + 1, |id| format!("({id}, {}, 0, '')", id % BRANCHES + 1))
        .await?;
    fill(client, "bank_clients", 0..CLIENTS_MAX, |id| format!("({id}, 0)")).await?;
    let keys = [
        ("bank_branches", "bid"),
        ("bank_tellers", "tid"),
        ("bank_accounts", "aid"),
        ("bank_clients", "client"),
    ];
    for (table, key) in keys {
        client.batch_execute(&format!("ALTER TABLE {table} ADD PRIMARY KEY ({key})")).await?;
    }
    Ok(())
}

async fn fill(
    client: &Client,
    table: &str,
    ids: std::ops::Range<i32>,
    row: impl Fn(i32) -> String,
) -> Result<(), Error> {
    let ids: Vec<i32> = ids.collect();
    for part in ids.chunks(500) {
        let values: Vec<String> = part.iter().map(|id| row(*id)).collect();
        client.batch_execute(&format!("INSERT INTO {table} VALUES {}", values.join(", "))).await?;
    }
    Ok(())
}

/// Returns the balance totals of accounts, tellers and branches.
async fn balances(client: &Client) -> Result<[i64; 3], Error> {
    Ok([
        sum(client, "bank_accounts", "abalance").await?,
        sum(client, "bank_tellers", "tbalance").await?,
        sum(client, "bank_branches", "bbalance").await?,
    ])
}

async fn sum(client: &Client, table: &str, column: &str) -> Result<i64, Error> {
    let row = client.query_one(&format!("SELECT sum({column}) FROM {table}"), &[]).await?;
    Ok(row.get::<_, Option<i64>>(0).unwrap_or(0))
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `BankWorkload`")]
pub use self::BankWorkload as Load;
#[deprecated(since = "0.3.0", note = "renamed to `CommitProgress`")]
pub use self::CommitProgress as Pace;
#[deprecated(since = "0.3.0", note = "renamed to `LoadConfig`")]
pub use self::LoadConfig as Crew;
#[deprecated(since = "0.3.0", note = "renamed to `SnapshotCheckResults`")]
pub use self::SnapshotCheckResults as Reads;
#[deprecated(since = "0.3.0", note = "renamed to `WorkloadResult`")]
pub use self::WorkloadResult as Outcome;
#[deprecated(since = "0.3.0", note = "renamed to `connect_to_engine`")]
pub use self::connect_to_engine as connect_to_any;
#[deprecated(since = "0.3.0", note = "renamed to `connect_to_writer`")]
pub use self::connect_to_writer as connect_within;
#[deprecated(since = "0.3.0", note = "renamed to `create_tables`")]
pub use self::create_tables as create;
#[deprecated(since = "0.3.0", note = "renamed to `try_connect_to_writer`")]
pub use self::try_connect_to_writer as try_connect_to;
