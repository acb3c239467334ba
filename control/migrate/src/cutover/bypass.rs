//! Finds what can write in spite of the fence, and what has.

use sextant_client::quote_literal;

use crate::error::{Result, refused};
use crate::server::{OF_USER, RELATIONS, Server};

/// The note that lists the tables with late writes as an array. It outlives the slot in which they were found.
pub(super) const LATE_WRITES: &str = "cutover.late_writes";

const FIRING_EVENT_TRIGGERS: &str = "SELECT quote_ident(evtname) FROM pg_event_trigger
    WHERE NOT starts_with(evtname, 'sextant_migrate') AND evtevent IN ('ddl_command_start', 'ddl_command_end', 'sql_drop')
    AND evtenabled::text IN ('A', CASE current_setting('session_replication_role') WHEN 'replica' THEN 'R' ELSE 'O' END) ORDER BY 1";

/// The kinds of DDL that a cutover runs.
const TRIAL: &str = "CREATE SCHEMA sextant_migrate_trial;
    CREATE FUNCTION sextant_migrate_trial.f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
    COMMENT ON FUNCTION sextant_migrate_trial.f() IS 'trial';
    DROP FUNCTION sextant_migrate_trial.f();
    CREATE PUBLICATION \"sextant_migrate trial\";
    DROP PUBLICATION \"sextant_migrate trial\"";

impl Server {
    /// Fails if a subscription of the user's writes to this database, which no fence stops.
    pub(super) async fn require_no_foreign_subscription(&mut self, own: &str) -> Result<()> {
        let sql = format!(
            "SELECT quote_ident(subname) FROM pg_subscription s JOIN pg_database d ON d.oid = s.subdbid
             WHERE d.datname = current_database() AND subenabled AND subname <> '{own}' ORDER BY 1"
        );
        match self.column(&sql).await?.first() {
            Some(name) => refused(format!(
                "the subscription {name} would go on writing to the source, and those rows would be lost. Disable it, \
                 and after the cutover create it in the target with the same slot, create_slot = false and copy_data = false"
            )),
            None => Ok(()),
        }
    }

    /// Returns the OIDs of the tables that event triggers write for this session's DDL. The caller rolls back.
    async fn tables_written_by_ddl(&mut self) -> Result<Vec<String>> {
        if self.query(FIRING_EVENT_TRIGGERS).await?.is_empty() {
            return Ok(Vec::new());
        }
        self.column(&format!(
            "{TRIAL}; SELECT c.oid FROM {RELATIONS} JOIN pg_locks l ON l.relation = c.oid
             WHERE {OF_USER} AND c.relkind IN ('r', 'p') AND l.pid = pg_backend_pid() AND l.mode = 'RowExclusiveLock'"
        ))
        .await
    }

    /// Returns the event triggers that this session cannot turn off, if they write rows for its DDL.
    pub(crate) async fn writing_event_triggers(&mut self) -> Result<Vec<String>> {
        if self.query(FIRING_EVENT_TRIGGERS).await?.is_empty() {
            return Ok(Vec::new());
        }
        self.query("BEGIN").await?;
        self.hold_event_triggers().await?;
        let names = match self.tables_written_by_ddl().await?.is_empty() {
            true => Vec::new(),
            false => self.column(FIRING_EVENT_TRIGGERS).await?,
        };
        self.query("ROLLBACK").await.map(|_| names)
    }

    /// Fails if the cutover's DDL would write rows while this database follows the other.
    pub(super) async fn require_quiet_event_triggers(&mut self) -> Result<()> {
        let names = self.writing_event_triggers().await?;
        if names.is_empty() {
            return Ok(());
        }
        refused(format!(
            "{}: the event trigger {} would write rows for the cutover's own statements, and they would collide with \
             replicated rows. Disable it on both sides, or allow this user to set session_replication_role",
            self.side(),
            names.join(" or ")
        ))
    }

    /// Notes the tables with changes that the target has not confirmed. The slot must be idle.
    pub(super) async fn note_late_writes(&mut self) -> Result<()> {
        self.query("BEGIN").await?;
        let own = self.tables_written_by_ddl().await?.join(",");
        self.query("ROLLBACK").await?;
        // Only flushed commits are decoded.
        self.mark_log().await?;
        let (slot, publications) = (self.slot_name().await?.unwrap_or_default(), self.publications());
        // A row change starts with its table's OID, and a TRUNCATE ends with a list of them. Transactions with an
        // origin have come by the way back.
        let sql = format!(
            "WITH messages AS (
                 SELECT DISTINCT xid::text AS xid, kind, CASE kind WHEN 'T' THEN substr(data, 7) ELSE substr(data, 2, 4) END AS oids
                 FROM (SELECT xid, data, chr(get_byte(data, 0)) AS kind
                       FROM pg_logical_slot_peek_binary_changes('{slot}', NULL, NULL, 'proto_version', '1', 'publication_names', '{publications}')) m
                 WHERE kind IN ('I', 'U', 'D', 'T', 'O')),
             written AS (
                 SELECT DISTINCT ('x' || encode(substr(oids, at, 4), 'hex'))::bit(32)::int8::oid AS relation
                 FROM messages m, generate_series(1, length(oids), 4) at
                 WHERE NOT EXISTS (SELECT FROM messages o WHERE o.kind = 'O' AND o.xid = m.xid))
             SELECT coalesce(array_agg(relation::regclass::text), '{{}}') FROM written WHERE relation <> ALL ('{{{own}}}'::oid[])"
        );
        let tables = self.row(&sql).await?;
        self.journal_set(LATE_WRITES, tables.text(0)).await
    }

    /// Returns the tables with writes that are known to have passed the fence, if the writes have left this side.
    pub(crate) async fn late_writes(&mut self) -> Result<Vec<String>> {
        let Some(tables) = self.journal_get(LATE_WRITES).await? else { return Ok(Vec::new()) };
        let mut tables =
            self.column(&format!("SELECT unnest({}::text[]) ORDER BY 1", quote_literal(&tables))).await?;
        if self.has_late_large_objects().await? {
            tables.push("pg_catalog.pg_largeobject".to_owned());
        }
        Ok(tables)
    }
}
