//! The SQL client for built-in workloads. It runs tokio-postgres on a single thread, which confines the client's CPU cost to that
//! thread.

use std::future::Future;

use tokio::runtime::{Builder, Runtime};
use tokio_postgres::{Client, Config, Error, NoTls, SimpleQueryMessage};

use crate::BenchError;
use crate::workload::ConnectionParams;

/// Runs `work` on a new single-threaded runtime, so that the clients of one workload never compete with each other for CPUs.
pub(crate) fn block_on<T>(work: impl Future<Output = Result<T, BenchError>>) -> Result<T, BenchError> {
    runtime()?.block_on(work)
}

/// Returns a single-threaded runtime, for connections that outlast one piece of work.
pub(crate) fn runtime() -> Result<Runtime, BenchError> {
    Builder::new_current_thread().enable_all().build().map_err(BenchError::io("cannot start a runtime"))
}

/// Runs `work` on a new connection. `what` describes a failure.
pub(crate) fn with_client<T>(
    target: &ConnectionParams,
    what: &str,
    work: impl AsyncFnOnce(&Client) -> Result<T, Error>,
) -> Result<T, BenchError> {
    block_on(async {
        let client = connect(target).await.map_err(failed(what))?;
        work(&client).await.map_err(failed(what))
    })
}

/// Runs `statements` on a new connection, and returns the first value that they produce.
pub(crate) fn execute(target: &ConnectionParams, statements: &str) -> Result<String, BenchError> {
    let what = format!("cannot run `{statements}`");
    let messages = with_client(target, &what, async |client| client.simple_query(statements).await)?;
    let first = |message: &SimpleQueryMessage| {
        if let SimpleQueryMessage::Row(row) = message { row.get(0).map(str::to_owned) } else { None }
    };
    Ok(messages.iter().find_map(first).unwrap_or_default())
}

/// Returns the size of the database in MiB.
pub(crate) fn database_mib(target: &ConnectionParams) -> Result<f64, BenchError> {
    let read = async {
        connect(target).await?.query_one("select pg_database_size(current_database())", &[]).await?.try_get(0)
    };
    let bytes: i64 = block_on(async { read.await.map_err(failed("cannot read the size of the database")) })?;
    Ok(bytes as f64 / f64::from(1 << 20))
}

/// Connects to `target`. The connection's I/O task ends when the client is dropped.
pub(crate) async fn connect(target: &ConnectionParams) -> Result<Client, Error> {
    let mut config = Config::new();
    config.host("127.0.0.1").port(target.port).user(&target.user).dbname(&target.database);
    config.application_name("sextant bench");
    let (client, connection) = config.connect(NoTls).await?;
    // Connection errors surface through the client, so the task's result is not needed.
    tokio::spawn(connection);
    Ok(client)
}

/// Returns a closure that wraps a client error with the failed operation and the server's SQLSTATE and message.
pub(crate) fn failed(what: impl Into<String>) -> impl FnOnce(Error) -> BenchError {
    let what = what.into();
    move |error| match error.as_db_error() {
        Some(printed) => BenchError::Peer(format!("{what}: {} {}", printed.code().code(), printed.message())),
        None => BenchError::Peer(format!("{what}: {error}")),
    }
}

/// Number of rows of about 1 KB in one MiB.
pub(crate) const ROWS_PER_MIB: i64 = 1024;
/// Rows inserted by one statement.
const CHUNK: i64 = 8192;

/// Inserts rows `0..rows` in chunks. `insert` builds each statement from a `generate_series` clause with the alias `g`. The server
/// generates the rows, so a large table costs the client no time.
pub(crate) async fn fill(client: &Client, rows: i64, insert: impl Fn(&str) -> String) -> Result<(), Error> {
    for first in (0..rows).step_by(CHUNK as usize) {
        let last = rows.min(first + CHUNK) - 1;
        client.batch_execute(&insert(&format!("generate_series({first}, {last}) g"))).await?;
    }
    Ok(())
}
