//! A session's connection for one user mapping, and the commands that run on it.
//!
//! Invariant: a command runs only after the server has undone what the local transaction has rolled back, and only
//! in the remote transaction that has all earlier work of the local one.

use std::sync::Arc;
use std::time::Duration;

use sextant_client::{
    ClientError, ClientResult, Connection, ConnectionMode, ConnectionOptions, StatementResult,
};
use sextant_resources::sync::Mutex;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::options::password_required;
use super::remote_transaction::RemoteTransaction;

/// How long a server may take to cancel a statement and to roll back, before its connection is closed instead.
const UNDO_TIMEOUT: Duration = Duration::from_secs(30);
/// The length up to which an error quotes the remote command.
const QUOTED_BYTES_MAX: usize = 300;
const UNABLE_TO_CONNECT: &str = "08001";
const TRANSACTION_RESOLUTION_UNKNOWN: &str = "08007";

pub(super) struct Link {
    pub(super) mapping: u32,
    pub(super) server: u32,
    pub(super) server_name: String,
    pub(super) options: ConnectionOptions,
    /// Whether the connection stays open after the transaction (`keep_connections`).
    pub(super) is_kept: bool,
    pub(super) transaction: Mutex<RemoteTransaction>,
    connection: tokio::sync::Mutex<Option<Connection>>,
}

/// What a command needs to know of the local transaction, and of the role that it runs for.
pub(super) struct LocalState {
    pub(super) savepoints: Vec<usize>,
    pub(super) is_serializable: bool,
    pub(super) needs_password: bool,
}

/// A link whose remote transaction has caught up with the local one.
pub(super) struct ReadyLink<'a> {
    link: &'a Link,
    connection: tokio::sync::MutexGuard<'a, Option<Connection>>,
}

impl Link {
    pub(super) fn new(
        (mapping, server): (u32, u32),
        server_name: String,
        options: ConnectionOptions,
        is_kept: bool,
    ) -> Link {
        let (transaction, connection) = (Mutex::default(), tokio::sync::Mutex::default());
        Link { mapping, server, server_name, options, is_kept, transaction, connection }
    }

    pub(super) fn is_connected(&self) -> bool {
        self.connection.try_lock().map_or(true, |connection| connection.is_some())
    }

    /// Waits for the connection, cancels a statement that was abandoned on it, and runs the rollback that is due.
    async fn settled(&self) -> ReadyLink<'_> {
        let mut slot = self.connection.lock().await;
        loop {
            let undo = self.transaction.lock().undo();
            let Some(connection) = slot.as_mut().filter(|connection| connection.is_busy() || undo.is_some())
            else {
                self.transaction.lock().undone(undo.as_deref());
                return ReadyLink { link: self, connection: slot };
            };
            if !matches!(
                tokio::time::timeout(UNDO_TIMEOUT, run_undo(connection, undo.as_deref())).await,
                Ok(Ok(()))
            ) {
                *slot = None;
            }
            self.transaction.lock().undone(undo.as_deref());
        }
    }

    /// Starts the rollback that is due, so that the server releases its locks although the session is idle.
    pub(super) fn undo_in_background(self: &Arc<Link>) {
        if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            let link = self.clone();
            runtime.spawn(async move { _ = link.settled().await });
        }
    }

    /// Connects, begins the remote transaction and sets its savepoints, as far as that has not happened yet.
    pub(super) async fn ready(&self, local: &LocalState) -> SqlResult<ReadyLink<'_>> {
        let mut ready = self.settled().await;
        let is_first_use = !self.transaction.lock().is_open();
        // The server may have closed a connection that was idle.
        let mut may_reconnect = is_first_use && ready.connection.is_some();
        loop {
            if is_first_use && ready.connection.is_none() {
                *ready.connection = Some(self.connect().await?);
            }
            if local.needs_password
                && ready.connection.as_ref().is_some_and(|connection| !connection.used_password())
            {
                return Err(password_required("Non-superuser cannot connect if the server does not request a password.")
                    .hint("Target server's authentication method must be changed or password_required=false set in the user mapping attributes."));
            }
            let commands =
                self.transaction.lock().catch_up(&local.savepoints, local.is_serializable).join("; ");
            let result = if commands.is_empty() { Ok(Vec::new()) } else { ready.run(&commands).await };
            let Err(error) = result else { return Ok(ready) };
            if !is_first_use {
                return Err(error);
            }
            *ready.connection = None;
            self.transaction.lock().ended();
            if !std::mem::take(&mut may_reconnect) {
                return Err(error);
            }
        }
    }

    async fn connect(&self) -> SqlResult<Connection> {
        Box::pin(Connection::open(&self.options, ConnectionMode::ForeignData)).await.map_err(|error| {
            let message = format!("could not connect to server \"{}\"", self.server_name);
            SqlError::new(UNABLE_TO_CONNECT, message).detail(error.to_string())
        })
    }

    /// Fails if the remote transaction cannot commit, because it has failed or its connection is gone.
    pub(super) async fn check_can_commit(&self) -> SqlResult<()> {
        let ready = self.settled().await;
        let is_usable =
            ready.connection.as_ref().is_some_and(|connection| !connection.is_in_failed_transaction());
        let is_open = self.transaction.lock().is_open();
        if is_usable || !is_open { Ok(()) } else { Err(self.lost()) }
    }

    pub(super) async fn commit(&self) -> SqlResult<()> {
        let mut ready = self.settled().await;
        if !self.transaction.lock().is_open() {
            return Ok(());
        }
        let result = ready.run("COMMIT").await;
        self.transaction.lock().ended();
        match result {
            Err(error) if ready.connection.is_none() => {
                let message =
                    format!("the outcome of the transaction on server \"{}\" is unknown", self.server_name);
                Err(SqlError::new(TRANSACTION_RESOLUTION_UNKNOWN, message)
                    .detail(error.detail.clone().unwrap_or_default())
                    .hint("The local transaction was rolled back. Check the data on the server before you retry."))
            }
            result => result.map(drop),
        }
    }

    fn lost(&self) -> SqlError {
        SqlError::new(
            sqlstate::CONNECTION_FAILURE,
            format!("connection to server \"{}\" was lost", self.server_name),
        )
        .hint("The server rolls back this transaction's changes. Roll the transaction back, and retry it.")
    }
}

async fn run_undo(connection: &mut Connection, undo: Option<&str>) -> ClientResult<()> {
    connection.cancel_abandoned().await?;
    match undo {
        Some(command) => connection.execute(command).await.map(drop),
        None => Ok(()),
    }
}

impl ReadyLink<'_> {
    /// Runs statements, and returns the result of each.
    pub(super) async fn execute(&mut self, sql: &str) -> SqlResult<Vec<StatementResult>> {
        let unused = self.link.transaction.lock().take_unused_cursors();
        let closes: String = unused.iter().map(|cursor| format!("CLOSE c{cursor}; ")).collect();
        let quoted = || format!("remote SQL command: {}", &sql[..sql.floor_char_boundary(QUOTED_BYTES_MAX)]);
        let results = self.run(&(closes + sql)).await.map_err(|error| error.with_context_line(quoted()))?;
        Ok(results.into_iter().skip(unused.len()).collect())
    }

    async fn run(&mut self, sql: &str) -> SqlResult<Vec<StatementResult>> {
        let Some(connection) = self.connection.as_mut() else { return Err(self.link.lost()) };
        match connection.execute(sql).await {
            Ok(results) => Ok(results),
            Err(ClientError::Server(remote)) if !connection.is_busy() => {
                let is_code = remote.sqlstate.len() == 5
                    && remote.sqlstate.bytes().all(|byte| byte.is_ascii_alphanumeric());
                let code = if is_code {
                    sextant_plpgsql::known_code(&remote.sqlstate)
                } else {
                    sqlstate::CONNECTION_FAILURE
                };
                let error =
                    remote.detail.into_iter().fold(SqlError::new(code, remote.message), SqlError::detail);
                Err(remote.hint.into_iter().fold(error, SqlError::hint))
            }
            Err(error) => {
                *self.connection = None;
                Err(self.link.lost().detail(error.to_string()))
            }
        }
    }
}
