//! Opens SQL connections as `postgres` to engines on this host.

use std::time::{Duration, Instant};

use tokio_postgres::{Client, NoTls};

use crate::DEADLINE;

/// The connection timeout. It is needed because a paused engine's port still accepts TCP connections.
const CONNECT_LIMIT: Duration = Duration::from_secs(3);

/// Connects to the writer on a local port. Returns `None` if there is no response or the engine is a replica.
pub async fn try_connect_to_writer(port: u16) -> Option<Client> {
    attempt(port, "read-write").await
}

async fn attempt(port: u16, wanted: &str) -> Option<Client> {
    let url =
        format!("host=127.0.0.1 port={port} user=postgres dbname=postgres target_session_attrs={wanted}");
    let connecting = tokio_postgres::connect(&url, NoTls);
    let (client, connection) = tokio::time::timeout(CONNECT_LIMIT, connecting).await.ok()?.ok()?;
    tokio::spawn(connection);
    Some(client)
}

/// Connects to the first writer that responds on one of `ports`, waiting at most `patience`.
pub async fn connect_to_writer(ports: &[u16], patience: Duration) -> Option<Client> {
    first_within(ports, "read-write", patience).await
}

/// Connects to the engine on `port`, whether writer or replica, waiting at most `patience`.
pub async fn connect_to_engine(port: u16, patience: Duration) -> Option<Client> {
    first_within(&[port], "any", patience).await
}

async fn first_within(ports: &[u16], wanted: &str, patience: Duration) -> Option<Client> {
    let deadline = Instant::now() + patience;
    while Instant::now() < deadline {
        for port in ports {
            if let Some(client) = attempt(*port, wanted).await {
                return Some(client);
            }
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    None
}

/// Waits until the engine on `port` is the writer, and connects to it.
pub async fn connect_to(port: u16) -> Client {
    connect_to_writer(&[port], DEADLINE).await.unwrap_or_else(|| panic!("no writer answers at port {port}"))
}

/// Waits until the engine on `port` answers as the writer or a replica, and connects to it.
pub async fn any_engine(port: u16) -> Client {
    connect_to_engine(port, DEADLINE).await.unwrap_or_else(|| panic!("no engine answers at port {port}"))
}
