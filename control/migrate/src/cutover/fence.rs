//! Keeps writers out of a database. Clients move by `default_transaction_read_only`, which any session can override, so
//! each table also has a statement trigger. All triggers share one function, and replacing it locks no table.

use sextant_client::{quote_identifier, quote_literal};

use super::state::{Part, Phase};
use crate::error::Result;
use crate::server::{OF_EXTENSION, OF_USER, RELATIONS, Server};

const TRIGGER: &str = "sextant_migrate_fence";
const FUNCTION: &str = "sextant_migrate.fence()";
/// The note with the database's own `default_transaction_read_only`, while the fence replaces it.
const EARLIER_DEFAULT: &str = "cutover.earlier_default";

const DISARMED: &str = "BEGIN RETURN NULL; END";
/// Lets only the command's own sessions and the workers of subscriptions pass.
const ARMED: &str = "BEGIN
    IF pg_catalog.current_setting('application_name') OPERATOR(pg_catalog.<>) 'sextant migrate'
        AND NOT EXISTS (SELECT FROM pg_catalog.pg_stat_subscription WHERE pid OPERATOR(pg_catalog.=) pg_catalog.pg_backend_pid())
    THEN
        RAISE read_only_sql_transaction USING
            MESSAGE = pg_catalog.format('cannot execute %s because a migration has made this database read-only', TG_OP),
            HINT = 'Connect to the database that has the writes now. \"sextant migrate detach\" lifts this fence.';
    END IF;
    RETURN NULL;
END";

impl Server {
    async fn define_fence(&mut self, body: &str) -> Result<()> {
        let body = quote_literal(body);
        let sql = format!("CREATE OR REPLACE FUNCTION {FUNCTION} RETURNS trigger LANGUAGE plpgsql AS {body}");
        self.query(&sql).await.map(drop)
    }

    /// Returns a statement for each table that lacks a working trigger. Extensions go on writing their own tables.
    async fn missing_fence_triggers(&mut self, will_follow: bool) -> Result<Vec<String>> {
        // Unlike PostgreSQL's, a worker of Sextant would fire an ALWAYS trigger for each row.
        let (mode, code) = if will_follow && self.is_sextant().await? { ("", 'O') } else { ("ALWAYS", 'A') };
        self.column(&format!(
            "SELECT format(CASE WHEN t.oid IS NULL
                 THEN 'CREATE TRIGGER {TRIGGER} BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON %I.%I EXECUTE FUNCTION {FUNCTION}; '
                 ELSE '' END || 'ALTER TABLE ONLY %1$I.%2$I ENABLE {mode} TRIGGER {TRIGGER}', n.nspname, c.relname)
             FROM {RELATIONS} LEFT JOIN pg_trigger t ON t.tgrelid = c.oid AND t.tgname = '{TRIGGER}'
             WHERE {OF_USER} AND c.relkind IN ('r', 'p') AND t.tgenabled IS DISTINCT FROM '{code}'
             AND NOT {OF_EXTENSION}"
        ))
        .await
    }

    /// Runs each statement in a transaction of its own, and skips those whose table is busy or gone.
    async fn run_where_unlocked(&mut self, statements: &[String]) -> Result<()> {
        if statements.is_empty() {
            return Ok(());
        }
        let statements = statements.iter().map(|sql| quote_literal(sql)).collect::<Vec<_>>().join(", ");
        let block = format!(
            "DECLARE statement text; patience text;
             BEGIN
                 SELECT least(50, setting::int / 3 + 1) INTO patience FROM pg_settings WHERE name = 'deadlock_timeout';
                 FOREACH statement IN ARRAY ARRAY[{statements}] LOOP
                     PERFORM set_config('lock_timeout', patience, true), set_config('synchronous_commit', 'off', true);
                     BEGIN
                         EXECUTE statement;
                     EXCEPTION WHEN lock_not_available OR deadlock_detected OR undefined_table THEN NULL;
                     END;
                     COMMIT;
                 END LOOP;
             END"
        );
        self.query(&format!("DO {}", quote_literal(&block))).await.map(drop)
    }

    /// Creates triggers that do nothing yet. Busy tables are left to [`Server::complete_fence`].
    pub(super) async fn install_fence(&mut self, will_follow: bool) -> Result<()> {
        self.define_fence(DISARMED).await?;
        let missing = self.missing_fence_triggers(will_follow).await?;
        self.run_where_unlocked(&missing).await
    }

    /// Creates the remaining triggers, however long their locks take.
    pub(super) async fn complete_fence(&mut self, will_follow: bool) -> Result<()> {
        let missing = self.missing_fence_triggers(will_follow).await?;
        self.query(&missing.join("; ")).await.map(drop)
    }

    /// Extends the fence of a database that the writes have left, and that follows the other.
    pub(crate) async fn fence_new_tables(&mut self) -> Result<()> {
        match self.state(Part::Source).await? {
            Some(state) if state.phase == Phase::Moved => self.complete_fence(true).await,
            _ => Ok(()),
        }
    }

    /// Stops the writes when the open transaction commits.
    pub(super) async fn arm_fence(&mut self) -> Result<()> {
        match self.read_only_default().await? {
            Some(value) => self.journal_set(EARLIER_DEFAULT, &value).await?,
            None => self.journal_remove(EARLIER_DEFAULT).await?,
        }
        self.set_read_only(true).await?;
        self.define_fence(ARMED).await
    }

    /// Allows writes when the open transaction commits, and gives the database this `default_transaction_read_only`.
    /// [`Server::end_read_only_sessions`] must follow.
    pub(super) async fn lift_fence(&mut self, default: Option<&str>) -> Result<()> {
        self.ensure_own_schema().await?;
        self.define_fence(DISARMED).await?;
        match default {
            Some(value) => {
                let (database, value) = (quote_identifier(self.options.database()), quote_literal(value));
                self.query(&format!("ALTER DATABASE {database} SET default_transaction_read_only = {value}"))
                    .await?;
            }
            None => self.set_read_only(false).await?,
        }
        self.journal_remove(EARLIER_DEFAULT).await?;
        self.note_read_only_sessions().await?;
        self.release_event_triggers().await
    }

    /// Drops the triggers.
    pub(super) async fn remove_fence(&mut self) -> Result<()> {
        let fenced = format!("SELECT tgrelid::regclass FROM pg_trigger WHERE tgname = '{TRIGGER}'");
        let drops = self.column(&fenced).await?.into_iter().map(|table| {
            let sql = format!("DROP TRIGGER IF EXISTS {TRIGGER} ON {table}");
            (table, sql)
        });
        self.alter_tables(&drops.collect::<Vec<_>>(), "").await
    }

    /// Returns the `default_transaction_read_only` that the database had before it was fenced.
    pub(super) async fn earlier_default(&mut self) -> Result<Option<String>> {
        self.journal_get(EARLIER_DEFAULT).await
    }

    async fn read_only_default(&mut self) -> Result<Option<String>> {
        let sql = "SELECT split_part(setting, '=', 2)
            FROM pg_db_role_setting s JOIN pg_database d ON d.oid = s.setdatabase, unnest(s.setconfig) setting
            WHERE d.datname = current_database() AND s.setrole = 0 AND split_part(setting, '=', 1) = 'default_transaction_read_only'";
        Ok(self.column(sql).await?.pop())
    }

    /// Returns whether the value of a boolean setting means "on".
    pub(super) async fn is_on(&mut self, value: Option<&str>) -> Result<bool> {
        let Some(value) = value else { return Ok(false) };
        self.is_true(&format!("{}::bool", quote_literal(value))).await
    }

    pub(crate) async fn is_read_only_by_default(&mut self) -> Result<bool> {
        let value = self.read_only_default().await?;
        self.is_on(value.as_deref()).await
    }
}
