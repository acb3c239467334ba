//! A second database of the volume subscribes to the bank, so that every fault hits both a publisher and a subscriber. A lost or
//! repeated change shows as a difference between their tables.

use std::time::{Duration, Instant};

use tokio_postgres::{Client, Error, NoTls};

use crate::bank;

const TABLES: [&str; 5] = ["bank_branches", "bank_tellers", "bank_accounts", "bank_clients", "bank_history"];
/// The time in which the subscriber must catch up after the last write.
const CATCH_UP_LIMIT: Duration = Duration::from_secs(60);

async fn connect(bank: &Client) -> Result<Client, Error> {
    let port: i32 = bank.query_one("SELECT inet_server_port()", &[]).await?.try_get(0)?;
    let (client, connection) =
        tokio_postgres::connect(&format!("host=127.0.0.1 port={port} user=postgres dbname=mirror"), NoTls)
            .await?;
    tokio::spawn(connection);
    Ok(client)
}

/// Creates the subscriber, which finds the writer among the engines on `ports`.
pub(crate) async fn create(bank: &Client, ports: &[u16]) -> Result<(), Error> {
    bank.batch_execute("CREATE DATABASE mirror").await?;
    bank.batch_execute(&format!("CREATE PUBLICATION bank FOR TABLE {}", TABLES.join(", "))).await?;
    let mirror = connect(bank).await?;
    bank::create_tables(&mirror).await?;
    mirror.batch_execute(&format!("TRUNCATE {}", TABLES.join(", "))).await?;
    let (hosts, ports) = (
        vec!["127.0.0.1"; ports.len()].join(","),
        ports.iter().map(u16::to_string).collect::<Vec<_>>().join(","),
    );
    let connection =
        format!("host={hosts} port={ports} dbname=postgres target_session_attrs=primary connect_timeout=2");
    mirror
        .batch_execute(&format!("CREATE SUBSCRIPTION mirror CONNECTION '{connection}' PUBLICATION bank"))
        .await
}

async fn checksums(client: &Client) -> Result<Vec<String>, Error> {
    let mut sums = Vec::new();
    for table in TABLES {
        let sql = format!(
            "SELECT '{table} ' || count(*) || ' ' || coalesce(sum(hashtext(t::text)), 0) FROM {table} t"
        );
        sums.push(client.query_one(&sql, &[]).await?.try_get(0)?);
    }
    Ok(sums)
}

/// Waits until the subscriber's tables equal the bank's, which no client writes any more. Returns the difference if they never do.
pub(crate) async fn difference(bank: &Client) -> Result<Option<String>, Error> {
    let (mirror, expected, started) = (connect(bank).await?, checksums(bank).await?, Instant::now());
    loop {
        let found = checksums(&mirror).await?;
        if found == expected {
            return Ok(None);
        }
        if started.elapsed() > CATCH_UP_LIMIT {
            let state: String =
                mirror.query_one("SELECT s::text FROM sextant_subscriptions s", &[]).await?.try_get(0)?;
            return Ok(Some(format!(
                "the subscriber has {found:?} instead of {expected:?}; its state is {state}"
            )));
        }
        tokio::time::sleep(Duration::from_millis(250)).await;
    }
}
