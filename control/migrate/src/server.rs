//! A connection to one of the two databases, which may be PostgreSQL or Sextant.

use std::collections::BTreeSet;
use std::time::Duration;

use sextant_client::{
    ClientError, Connection, ConnectionMode, ConnectionOptions, Row, quote_identifier, quote_literal,
};
use sextant_redo::Lsn;

use crate::error::{MigrateError, Result};

/// The condition under which the relation `c` in the schema `n` belongs to a user.
pub(crate) const OF_USER: &str = "c.oid >= 16384 AND c.relpersistence <> 't' AND n.nspname NOT IN ('information_schema', 'sextant_migrate')";
/// The condition under which the relation `c` belongs to an extension.
pub(crate) const OF_EXTENSION: &str =
    "c.oid IN (SELECT objid FROM pg_depend WHERE classid = 'pg_class'::regclass AND deptype = 'e')";
pub(crate) const RELATIONS: &str = "pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace";
/// The qualified name of that relation, spelled alike by all versions. Versions 16 and 17 added keywords.
pub(crate) const NAME: &str = r#"(regexp_replace(quote_ident(n.nspname), '^(json[a-z_]*|merge_action|system_user)$', '"\1"') || '.' ||
    regexp_replace(quote_ident(c.relname), '^(json[a-z_]*|merge_action|system_user)$', '"\1"'))"#;

/// What the client library leaves to the server's, the database's and the role's settings, but could change a result or
/// stall a step. The keepalives end the session of a command whose host has vanished.
const SETTINGS: &str = "SET ROLE NONE; SET default_transaction_read_only = off;
    SET default_transaction_deferrable = off; SET synchronous_commit = on; SET timezone = 'UTC';
    SET backslash_quote = safe_encoding; SET xmlbinary = base64; SET default_tablespace = '';
    SET default_table_access_method = heap; SET client_min_messages = error; SET jit = off;
    SET enable_seqscan = on; SET enable_indexscan = on; SET enable_hashjoin = on; SET enable_nestloop = on;
    SET tcp_keepalives_idle = 20; SET tcp_keepalives_interval = 10; SET tcp_keepalives_count = 3";
/// The settings that a server may refuse. The first ends the statement of a killed command, and the second keeps the
/// user's triggers and event triggers from firing.
const OPTIONAL_SETTINGS: [&str; 2] =
    ["SET client_connection_check_interval = 250", "SET session_replication_role = replica"];

/// The longest name of a migration, which leaves room for the suffix of its second publication.
const NAME_CHARS_MAX: usize = 57;
/// How long a job waits for an engine. A pod may first have to pull its image.
const ENGINE_START_MAX: Duration = Duration::from_secs(120);

pub(crate) struct Server {
    /// The flag that names this database.
    side: &'static str,
    pub(crate) options: ConnectionOptions,
    connection: Connection,
    process_id: i32,
    /// The partitioned tables that are published through their roots.
    pub(crate) rehashed: BTreeSet<String>,
}

/// Parses a connection string, and completes it from libpq's environment variables and password file.
pub(crate) fn parse(side: &'static str, url: &str) -> Result<ConnectionOptions> {
    let parsed = ConnectionOptions::parse(url).and_then(ConnectionOptions::with_environment);
    let mut options = parsed.map_err(|error| MigrateError::Server { side, error })?;
    // One of the databases is always read-only by default, but its server is still the primary.
    if options.get("target_session_attrs") == Some("read-write") {
        options.set("target_session_attrs", "primary");
    }
    Ok(options)
}

impl Server {
    /// Opens a job's first connection to a volume. That starts its engine, which can take longer than a router holds a client.
    pub(crate) async fn open_volume(side: &'static str, url: &str) -> Result<Server> {
        Server::connect_within(side, parse(side, url)?, ConnectionMode::Sql, ENGINE_START_MAX).await
    }

    /// Opens the connection of a command, which keeps other commands out of the database.
    pub(crate) async fn open_locked(side: &'static str, url: &str) -> Result<Server> {
        let mut server = Server::connect(side, parse(side, url)?, ConnectionMode::Sql).await?;
        server.lock_out_other_commands().await?;
        // This refuses a journal that another user could have written.
        server.has_own_schema().await.map(|_| server)
    }

    /// Opens a connection to a database of the same server, with further settings for the session.
    pub(crate) async fn with_settings(&self, database: &str, settings: &[(&str, &str)]) -> Result<Server> {
        let mut options = self.options.clone();
        options.set("dbname", database);
        for (name, value) in settings {
            let value = value.replace('\\', "\\\\").replace(' ', "\\ ");
            options
                .set("options", &format!("{} -c{name}={value}", options.get("options").unwrap_or_default()));
        }
        Server::connect(self.side, options, ConnectionMode::Sql).await
    }

    /// Opens another connection to the same database.
    pub(crate) async fn again(&self, mode: ConnectionMode) -> Result<Server> {
        let server = Server::connect(self.side, self.options.clone(), mode).await?;
        Ok(Server { rehashed: self.rehashed.clone(), ..server })
    }

    /// Opens a connection to another database of the same server.
    pub(crate) async fn other_database(&self, name: &str) -> Result<Server> {
        self.with_settings(name, &[]).await
    }

    async fn connect(side: &'static str, options: ConnectionOptions, mode: ConnectionMode) -> Result<Server> {
        Server::connect_within(side, options, mode, Duration::ZERO).await
    }

    async fn connect_within(
        side: &'static str,
        options: ConnectionOptions,
        mode: ConnectionMode,
        max_wait: Duration,
    ) -> Result<Server> {
        let mut named = options.clone();
        named.set("application_name", "sextant migrate");
        let connection = Connection::open_when_ready(&named, mode, max_wait)
            .await
            .map_err(|error| MigrateError::Server { side, error })?;
        let mut server = Server { side, options, connection, process_id: 0, rehashed: BTreeSet::new() };
        server.pin_settings().await?;
        server.process_id = server.row("SELECT pg_backend_pid()").await?.text(0).parse().unwrap_or_default();
        Ok(server)
    }

    async fn pin_settings(&mut self) -> Result<()> {
        self.query(SETTINGS).await?;
        for sql in OPTIONAL_SETTINGS {
            match self.connection.query(sql).await {
                Ok(_) | Err(ClientError::Server(_)) => {}
                Err(error) => return Err(self.failed(error)),
            }
        }
        Ok(())
    }

    pub(crate) fn side(&self) -> &'static str {
        self.side
    }

    pub(crate) fn process_id(&self) -> i32 {
        self.process_id
    }

    pub(crate) fn connection(&mut self) -> &mut Connection {
        &mut self.connection
    }

    pub(crate) async fn close(self) {
        // A server that has stopped reading must not keep the command from ending.
        let _ = tokio::time::timeout(Duration::from_secs(1), self.connection.close()).await;
    }

    pub(crate) fn failed(&self, error: ClientError) -> MigrateError {
        MigrateError::Server { side: self.side, error }
    }

    pub(crate) fn major_version(&self) -> u32 {
        self.connection.major_version()
    }

    /// Returns the major version whose behaviour the server has. A session of Sextant may report another than its volume's.
    pub(crate) async fn behaviour_version(&mut self, is_sextant: bool) -> Result<u32> {
        if !is_sextant {
            return Ok(self.major_version());
        }
        if !self.is_true("to_regproc('pg_catalog.sextant_postgres_version') IS NOT NULL").await? {
            return Ok(15);
        }
        Ok(self.row("SELECT pg_catalog.sextant_postgres_version()").await?.text(0).parse().unwrap_or(15))
    }

    pub(crate) async fn query(&mut self, sql: &str) -> Result<Vec<Row>> {
        self.connection.query(sql).await.map_err(|error| self.failed(error))
    }

    /// Returns the first column of each row.
    pub(crate) async fn column(&mut self, sql: &str) -> Result<Vec<String>> {
        Ok(self.query(sql).await?.iter().map(|row| row.text(0).to_owned()).collect())
    }

    pub(crate) async fn row(&mut self, sql: &str) -> Result<Row> {
        self.connection.query_row(sql).await.map_err(|error| self.failed(error))
    }

    /// Parses a column of one of this server's rows.
    pub(crate) fn number<T: std::str::FromStr>(&self, row: &Row, column: usize) -> Result<T> {
        let text = row.text(column);
        text.parse().map_err(|_| self.failed(ClientError::Protocol(format!("\"{text}\" is not a number"))))
    }

    pub(crate) async fn is_true(&mut self, condition: &str) -> Result<bool> {
        Ok(self.row(&format!("SELECT {condition}")).await?.flag(0))
    }

    /// Runs statements in the open transaction. If the server refuses them, they are undone and its message is returned.
    pub(crate) async fn attempt(&mut self, sql: &str) -> Result<std::result::Result<Vec<Row>, String>> {
        self.query("SAVEPOINT attempt").await?;
        match self.connection.query(sql).await {
            Ok(rows) => self.query("RELEASE attempt").await.map(|_| Ok(rows)),
            Err(ClientError::Server(error)) => {
                self.query("ROLLBACK TO attempt; RELEASE attempt").await.map(|_| Err(error.to_string()))
            }
            Err(error) => Err(self.failed(error)),
        }
    }

    /// On a replication connection, starts a transaction that sees exactly the commits before the returned position.
    pub(crate) async fn begin_at_known_position(&mut self) -> Result<Lsn> {
        self.connection.begin_at_known_position().await.map_err(|error| self.failed(error))
    }

    /// Returns the name of the publication and the slot with which this database is replicated. Slots are shared by all databases.
    pub(crate) fn replication_name(&self) -> String {
        let spelled = |c: char| {
            if matches!(c, 'a'..='z' | '0'..='9' | '_') {
                c.to_string()
            } else {
                format!("_{:x}", u32::from(c))
            }
        };
        format!("sextant_migrate_{}", self.options.database().chars().map(spelled).collect::<String>())
            .chars()
            .take(NAME_CHARS_MAX)
            .collect()
    }

    /// Returns the names of the databases that accept connections.
    pub(crate) async fn databases(&mut self) -> Result<Vec<String>> {
        self.column(
            "SELECT datname FROM pg_database WHERE datallowconn AND datname <> 'template0' ORDER BY 1",
        )
        .await
    }

    /// Rolls back the prepared transactions of a database in a hidden clone. Nobody would ever release their locks.
    pub(crate) async fn roll_back_prepared(&mut self) -> Result<()> {
        for id in self.column("SELECT gid FROM pg_prepared_xacts WHERE database = current_database()").await?
        {
            self.query(&format!("ROLLBACK PREPARED {}", quote_literal(&id))).await?;
        }
        Ok(())
    }

    pub(crate) async fn is_sextant(&mut self) -> Result<bool> {
        self.is_true("to_regclass('pg_catalog.sextant_subscriptions') IS NOT NULL").await
    }

    /// Returns whether a subscription is enabled, or `None` if this database does not have it.
    pub(crate) async fn subscription(&mut self, name: &str) -> Result<Option<bool>> {
        let sql = format!(
            "SELECT subenabled FROM pg_subscription s JOIN pg_database d ON d.oid = s.subdbid WHERE d.datname = current_database() AND subname = {}",
            quote_literal(name)
        );
        Ok(self.query(&sql).await?.first().map(|row| row.flag(0)))
    }

    /// Sets whether new sessions of this database are read-only by default.
    pub(crate) async fn set_read_only(&mut self, is_read_only: bool) -> Result<()> {
        let change = if is_read_only {
            "SET default_transaction_read_only = on"
        } else {
            "RESET default_transaction_read_only"
        };
        self.query(&format!("ALTER DATABASE {} {change}", quote_identifier(self.options.database())))
            .await
            .map(drop)
    }
}
