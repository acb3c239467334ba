//! A connection to one of the two databases, which may be PostgreSQL or Sextant.

use sextant_client::{
    ClientError, Connection, ConnectionMode, ConnectionOptions, Row, quote_identifier, quote_literal,
};
use sextant_redo::Lsn;

use crate::error::{MigrateError, Result, refused};

/// The condition under which the relation `c` in the schema `n` belongs to a user.
pub(crate) const OF_USER: &str = "c.oid >= 16384 AND c.relpersistence <> 't' AND n.nspname NOT IN ('information_schema', 'sextant_migrate')";
pub(crate) const RELATIONS: &str = "pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace";

/// What the client library leaves to the server's, the database's and the role's settings, but could change a result or
/// stall a step. The keepalives end the session of a command whose host has vanished.
const SETTINGS: &str = "SET exit_on_error = off; SET ROLE NONE; SET default_transaction_read_only = off;
    SET default_transaction_isolation = 'read committed'; SET default_transaction_deferrable = off; SET synchronous_commit = on;
    SET lock_timeout = 0; SET timezone = 'UTC'; SET quote_all_identifiers = off; SET array_nulls = on; SET transform_null_equals = off;
    SET backslash_quote = safe_encoding; SET xmloption = content; SET xmlbinary = base64; SET default_tablespace = '';
    SET default_table_access_method = heap; SET client_min_messages = error; SET jit = off;
    SET enable_seqscan = on; SET enable_indexscan = on; SET enable_hashjoin = on; SET enable_nestloop = on;
    SET tcp_keepalives_idle = 20; SET tcp_keepalives_interval = 10; SET tcp_keepalives_count = 3";
/// The timeouts that only some versions have.
const LATER_SETTINGS: &str = "SELECT set_config(name, '0', false) FROM (VALUES ('idle_session_timeout'), ('transaction_timeout')) s (name)
    WHERE current_setting(name, true) IS NOT NULL";
/// The settings that a server may refuse. The first ends the statement of a killed command, and the second keeps the
/// user's triggers and event triggers from firing.
const OPTIONAL_SETTINGS: [&str; 2] =
    ["SET client_connection_check_interval = 250", "SET session_replication_role = replica"];

/// The longest name of a migration, which leaves room for the suffix of its second publication.
const NAME_CHARS_MAX: usize = 57;

/// Selects the partitioned tables whose rows Sextant and PostgreSQL may put into different hash partitions, and whether each has a
/// primary key.
const REHASHED_TABLES: &str = "SELECT DISTINCT root::text, EXISTS (SELECT FROM pg_index WHERE indrelid = root AND indisprimary AND indimmediate)
    FROM (SELECT pg_partition_root(partrelid) AS root, partrelid, unnest(partattrs::int2[]) AS attnum FROM pg_partitioned_table WHERE partstrat = 'h') k
    LEFT JOIN pg_attribute a ON a.attrelid = k.partrelid AND a.attnum = k.attnum LEFT JOIN pg_collation o ON o.oid = a.attcollation
    WHERE a.atttypid IS NULL OR NOT o.collisdeterministic
       OR a.atttypid::regtype <> ALL ('{int2,int4,int8,text,varchar,bytea,date,timestamp,timestamptz}'::regtype[])";

pub(crate) struct Server {
    /// The flag that names this database.
    side: &'static str,
    pub(crate) options: ConnectionOptions,
    connection: Connection,
    process_id: i32,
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
    pub(crate) async fn open(side: &'static str, url: &str) -> Result<Server> {
        Server::connect(side, parse(side, url)?, ConnectionMode::Sql).await
    }

    /// Opens another connection to the same database.
    pub(crate) async fn again(&self, mode: ConnectionMode) -> Result<Server> {
        Server::connect(self.side, self.options.clone(), mode).await
    }

    async fn connect(side: &'static str, options: ConnectionOptions, mode: ConnectionMode) -> Result<Server> {
        let mut named = options.clone();
        named.set("application_name", "sextant migrate");
        let connection =
            Connection::open(&named, mode).await.map_err(|error| MigrateError::Server { side, error })?;
        let mut server = Server { side, options, connection, process_id: 0 };
        server.pin_settings().await?;
        server.process_id = server.row("SELECT pg_backend_pid()").await?.text(0).parse().unwrap_or_default();
        Ok(server)
    }

    async fn pin_settings(&mut self) -> Result<()> {
        self.query(SETTINGS).await?;
        self.query(LATER_SETTINGS).await?;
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
        self.connection.close().await;
    }

    pub(crate) fn failed(&self, error: ClientError) -> MigrateError {
        MigrateError::Server { side: self.side, error }
    }

    pub(crate) fn major_version(&self) -> u32 {
        self.connection.major_version()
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

    pub(crate) async fn has_slot(&mut self) -> Result<bool> {
        self.is_true(&format!(
            "EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = '{}')",
            self.replication_name()
        ))
        .await
    }

    pub(crate) async fn ensure_slot(&mut self) -> Result<()> {
        if !self.has_slot().await? {
            self.query(&format!(
                "SELECT pg_create_logical_replication_slot('{}', 'pgoutput')",
                self.replication_name()
            ))
            .await?;
        }
        Ok(())
    }

    pub(crate) async fn rehashed_tables(&mut self) -> Result<Vec<(String, bool)>> {
        Ok(self
            .query(REHASHED_TABLES)
            .await?
            .iter()
            .map(|row| (row.text(0).to_owned(), row.flag(1)))
            .collect())
    }

    /// Returns the names of the two publications, separated by a comma. The first has all tables. The second publishes the rehashed
    /// tables through their roots, so that the subscriber chooses their partitions.
    pub(crate) fn publications(&self) -> String {
        format!("{0}, {0}_roots", self.replication_name())
    }

    pub(crate) async fn has_publication(&mut self) -> Result<bool> {
        self.is_true(&format!(
            "EXISTS (SELECT FROM pg_publication WHERE pubname = '{}')",
            self.replication_name()
        ))
        .await
    }

    pub(crate) async fn ensure_publications(&mut self) -> Result<()> {
        let name = self.replication_name();
        if self.has_publication().await? {
            return Ok(());
        }
        let roots: Vec<String> = self.rehashed_tables().await?.into_iter().map(|(table, _)| table).collect();
        let roots = if roots.is_empty() { String::new() } else { format!("FOR TABLE {}", roots.join(", ")) };
        let second =
            format!("CREATE PUBLICATION {name}_roots {roots} WITH (publish_via_partition_root = true)");
        self.query(&format!("CREATE PUBLICATION {name} FOR ALL TABLES; {second}")).await.map(drop)
    }

    /// Returns the tables whose updates and deletions cannot be replicated.
    pub(crate) async fn tables_without_identity(&mut self) -> Result<Vec<String>> {
        self.column(&format!(
            "SELECT format('%I.%I', n.nspname, c.relname) FROM {RELATIONS}
             WHERE {OF_USER} AND c.relkind = 'r' AND c.relpersistence = 'p' AND c.relreplident <> 'f' AND NOT EXISTS (
                 SELECT FROM pg_index i WHERE i.indrelid = c.oid AND i.indimmediate AND i.indisvalid
                 AND ((c.relreplident = 'd' AND i.indisprimary) OR (c.relreplident = 'i' AND i.indisreplident)))
             ORDER BY 1"
        ))
        .await
    }

    /// Returns a table that has neither a key nor equality for all its columns, with the server's message. PostgreSQL cannot apply
    /// updates and deletions to such a table.
    pub(crate) async fn table_with_incomparable_rows(&mut self) -> Result<Option<(String, String)>> {
        if self.is_sextant().await? {
            return Ok(None);
        }
        let keyless = format!(
            "SELECT format('%I.%I', n.nspname, c.relname) FROM {RELATIONS} WHERE {OF_USER} AND c.relkind = 'r' AND c.relreplident = 'f' AND c.relnatts > 0
             AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indisprimary AND indimmediate) ORDER BY 1"
        );
        let mut found = None;
        self.query("BEGIN").await?;
        for table in self.column(&keyless).await? {
            let compared = self.attempt(&format!("SELECT DISTINCT * FROM ONLY {table} LIMIT 0")).await?;
            found = found.or(compared.err().map(|problem| (table, problem)));
        }
        self.query("ROLLBACK").await.map(|_| found)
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

    /// Commits a marker, and returns a position of the log that is behind all earlier commits.
    pub(crate) async fn mark_log(&mut self) -> Result<String> {
        self.query("SELECT pg_logical_emit_message(true, 'sextant_migrate', 'marker'::text)").await?;
        Ok(self.row("SELECT pg_current_wal_lsn()").await?.text(0).to_owned())
    }

    /// Returns how many bytes of log before `position` the subscriber has not confirmed.
    pub(crate) async fn unconfirmed_bytes(&mut self, position: &str) -> Result<u64> {
        let (name, position) = (self.replication_name(), quote_literal(position));
        let sql = format!(
            "SELECT greatest({position}::pg_lsn - confirmed_flush_lsn, 0)::int8 FROM pg_replication_slots WHERE slot_name = '{name}'"
        );
        match self.column(&sql).await?.first().and_then(|bytes| bytes.parse().ok()) {
            Some(bytes) => Ok(bytes),
            None => refused(format!(
                "the source no longer has the slot {name}, so changes are missing. Run `sextant migrate cancel`, and start again with an empty target"
            )),
        }
    }
}
