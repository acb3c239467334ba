//! Tests the privileges that the later steps need, and names the statement that grants each. Where that is harmless, the
//! step's own statement is tried, because providers change PostgreSQL's checks.

use sextant_client::ConnectionMode;

use super::CheckReport;
use crate::error::{MigrateError, Result};
use crate::server::{OF_USER, RELATIONS, Server};

/// Excludes the relation `c` if it belongs to pg_cron, whose jobs have their own check.
pub(super) const NOT_OF_CRON: &str =
    "(n.nspname <> 'cron' OR NOT EXISTS (SELECT FROM pg_extension WHERE extname = 'pg_cron'))";

impl Server {
    fn lacks(&self, report: &mut CheckReport, ability: &str, cure: &str) {
        report.add(
            true,
            "privileges",
            format!("the user in {}", self.side()),
            format!("it cannot {ability}. Run: {cure}"),
        );
    }

    /// Reports the rows of a query for what the user cannot do and the cure. Returns whether there are none.
    async fn report_lacking(&mut self, report: &mut CheckReport, sql: &str) -> Result<bool> {
        let rows = self.query(sql).await?;
        rows.iter().for_each(|row| self.lacks(report, row.text(0), row.text(1)));
        Ok(rows.is_empty())
    }

    /// Returns whether the user can open a replication connection. The same privilege governs slots.
    pub(super) async fn check_replication(&mut self, report: &mut CheckReport) -> Result<bool> {
        let refusal = match self.again(ConnectionMode::Replication).await {
            Ok(sender) => {
                sender.close().await;
                return Ok(true);
            }
            Err(MigrateError::Server { error, .. }) => error,
            Err(error) => return Err(error),
        };
        let cure = "SELECT format(CASE WHEN NOT pg_has_role(to_regrole('rds_replication')::oid, 'USAGE') THEN 'GRANT rds_replication TO %I'
                                       ELSE 'ALTER ROLE %I REPLICATION' END, rolname)
                    FROM pg_roles WHERE rolname = current_user AND NOT rolsuper AND NOT rolreplication";
        let ability = format!("open a replication connection: {refusal}");
        match self.column(cure).await?.first() {
            Some(cure) => self.lacks(report, &ability, cure),
            None => report.add(true, "connection", self.side(), format!("this command cannot {ability}")),
        }
        Ok(false)
    }

    /// Tests what it takes to publish the database, to stop its writes and to end its sessions.
    pub(super) async fn check_privileges(&mut self, report: &mut CheckReport) -> Result<()> {
        self.try_statements(report).await?;
        let functions = "SELECT format('call %s', proname), format('GRANT EXECUTE ON FUNCTION %s TO %I', oid::regprocedure, current_user) FROM pg_proc
            WHERE proname IN ('pg_create_logical_replication_slot', 'pg_drop_replication_slot', 'pg_logical_emit_message', 'pg_current_wal_lsn', 'pg_terminate_backend')
            AND pronamespace = 'pg_catalog'::regnamespace AND NOT has_function_privilege(oid, 'EXECUTE') ORDER BY 2";
        let language = "SELECT 'create the function that stops the writes', format('GRANT USAGE ON LANGUAGE plpgsql TO %I', current_user)
            WHERE NOT has_language_privilege('plpgsql', 'USAGE')";
        let sessions = "SELECT format('%s the sessions of other roles at the cutover', verb), format('GRANT %s TO %I', needed, current_user)
            FROM (VALUES ('see', 'pg_read_all_stats'), ('end', 'pg_signal_backend')) r (verb, needed) WHERE NOT pg_has_role(needed::name, 'USAGE')";
        // Nobody should be advised to grant a superuser's role.
        let owners = format!(
            "SELECT format('publish and alter the tables of %I, such as %s', r.rolname, min(c.oid::regclass::text)),
                    CASE WHEN r.rolsuper THEN string_agg(format('ALTER TABLE %s OWNER TO %I', c.oid::regclass, current_user), '; ')
                         ELSE format('GRANT %I TO %I', r.rolname, current_user) END
             FROM {RELATIONS} JOIN pg_roles r ON r.oid = c.relowner
             WHERE {OF_USER} AND c.relkind IN ('r', 'p') AND NOT pg_has_role(c.relowner, 'USAGE')
             AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = c.oid AND deptype = 'e')
             GROUP BY r.rolname, r.rolsuper ORDER BY 1"
        );
        if !self.report_lacking(report, &[functions, language, sessions, &owners].join(";")).await? {
            let inheritance =
                "SELECT 'use the roles that it is granted', format('ALTER ROLE %I INHERIT', rolname)
                               FROM pg_roles WHERE rolname = current_user AND NOT rolinherit";
            self.report_lacking(report, inheritance).await?;
        }
        let superusers = "SELECT DISTINCT r.rolname FROM pg_stat_activity a JOIN pg_roles r ON r.oid = a.usesysid
            WHERE a.datname = current_database() AND a.backend_type = 'client backend' AND r.rolsuper AND current_setting('is_superuser') = 'off'";
        for role in self.column(superusers).await? {
            let problem = "it is connected, and only a superuser can end a superuser's sessions. Close them before the cutover";
            report.add(false, "privileges", format!("ROLE {role}"), problem);
        }
        Ok(())
    }

    async fn try_statements(&mut self, report: &mut CheckReport) -> Result<()> {
        let sql = "SELECT quote_ident(current_user), quote_ident(datname), quote_ident(r.rolname), r.rolsuper, has_database_privilege(d.oid, 'CREATE')
                   FROM pg_database d JOIN pg_roles r ON r.oid = d.datdba WHERE datname = current_database()";
        let row = self.row(sql).await?;
        let (user, database, owner) = (row.text(0), row.text(1), row.text(2));
        let create = "CREATE SCHEMA sextant_migrate_trial; CREATE PUBLICATION sextant_migrate;
                      CREATE FUNCTION sextant_migrate_trial.note() RETURNS int LANGUAGE sql AS 'SELECT 0';
                      DROP PUBLICATION sextant_migrate; DROP SCHEMA sextant_migrate_trial CASCADE";
        if let Some(refusal) = self.try_rolled_back(create).await? {
            let ability = format!("create and drop a schema, a function and a publication: {refusal}");
            match row.flag(4) {
                false => {
                    self.lacks(report, &ability, &format!("GRANT CREATE ON DATABASE {database} TO {user}"))
                }
                true => self.blame_event_triggers(report, &ability).await?,
            }
        }
        let fence = format!("ALTER DATABASE {database} SET default_transaction_read_only = on");
        if let Some(refusal) = self.try_rolled_back(&fence).await? {
            let cure = match row.flag(3) {
                true => format!("ALTER DATABASE {database} OWNER TO {user}"),
                false => format!("GRANT {owner} TO {user}"),
            };
            self.lacks(report, &format!("make the database read-only: {refusal}"), &cure);
        }
        Ok(())
    }

    /// Reports a statement that was refused although the user has its privilege.
    async fn blame_event_triggers(&mut self, report: &mut CheckReport, ability: &str) -> Result<()> {
        let firing = "SELECT format('ALTER EVENT TRIGGER %I DISABLE', evtname) FROM pg_event_trigger WHERE NOT starts_with(evtname, 'sextant_migrate')
            AND evtenabled::text IN ('A', CASE current_setting('session_replication_role') WHEN 'replica' THEN 'R' ELSE 'O' END) ORDER BY 1";
        match self.column(firing).await?.join("; ").as_str() {
            "" => report.add(true, "privileges", self.side(), format!("this command cannot {ability}")),
            cure => self.lacks(report, ability, cure),
        }
        Ok(())
    }

    /// Tests that the user can read all rows of all tables and sequences.
    pub(super) async fn check_reading(&mut self, report: &mut CheckReport) -> Result<()> {
        let relations = format!("{RELATIONS} WHERE {OF_USER} AND {NOT_OF_CRON}");
        let sql = format!(
            "SELECT DISTINCT format('use the schema %I', n.nspname), format('GRANT USAGE ON SCHEMA %I TO %I', n.nspname, current_user)
             FROM {relations} AND c.relkind IN ('r', 'p', 'S') AND NOT has_schema_privilege(n.oid, 'USAGE') ORDER BY 1;
             SELECT format('read %s', min(c.oid::regclass::text)),
                    format('GRANT SELECT ON ALL %s IN SCHEMA %I TO %I', CASE WHEN c.relkind = 'S' THEN 'SEQUENCES' ELSE 'TABLES' END, n.nspname, current_user)
             FROM {relations} AND c.relkind IN ('r', 'p', 'S') AND NOT has_table_privilege(c.oid, 'SELECT') GROUP BY 2 ORDER BY 1;
             SELECT format('bypass the row-level security of %s', string_agg(c.oid::regclass::text, ', ')), format('ALTER ROLE %I BYPASSRLS', current_user)
             FROM {relations} AND c.relrowsecurity AND row_security_active(c.oid) HAVING count(*) > 0"
        );
        self.report_lacking(report, &sql).await.map(drop)
    }

    /// The target needs no privileges on a table, but runs the functions that check, complete and index its rows as its owner. It also
    /// refreshes each materialized view as its owner.
    pub(super) async fn check_owners(&mut self, report: &mut CheckReport) -> Result<()> {
        let sql = format!(
            "WITH RECURSIVE tables AS (
                 SELECT c.oid, c.relowner FROM {RELATIONS} JOIN pg_roles r ON r.oid = c.relowner
                 WHERE {OF_USER} AND {NOT_OF_CRON} AND c.relkind = 'r' AND c.relpersistence = 'p' AND NOT r.rolsuper),
             types (relation, type) AS (
                 SELECT attrelid, atttypid FROM pg_attribute WHERE attrelid IN (SELECT oid FROM tables) AND atttypid >= 16384
                 UNION SELECT relation, coalesce(a.atttypid, greatest(t.typbasetype, t.typelem)) FROM types JOIN pg_type t ON t.oid = type
                       LEFT JOIN pg_attribute a ON a.attrelid = t.typrelid AND a.attnum > 0),
             ancestors (relation, ancestor) AS (
                 SELECT oid, oid FROM tables
                 UNION SELECT relation, inhparent FROM ancestors JOIN pg_inherits ON inhrelid = ancestor),
             expressions (relation, classid, objid) AS (
                 SELECT conrelid, 'pg_constraint'::regclass::oid, oid FROM pg_constraint WHERE contype = 'c'
                 UNION ALL SELECT relation, 'pg_constraint'::regclass::oid, oid FROM types JOIN pg_constraint ON contypid = type AND type <> 0
                 UNION ALL SELECT adrelid, 'pg_attrdef'::regclass::oid, oid FROM pg_attrdef
                           JOIN pg_attribute ON (attrelid, attnum) = (adrelid, adnum) WHERE attgenerated <> ''
                 UNION ALL SELECT indrelid, 'pg_class'::regclass::oid, indexrelid FROM pg_index
                 UNION ALL SELECT relation, 'pg_class'::regclass::oid, ancestor FROM ancestors),
             calls (relation, function) AS (
                 SELECT relation, coalesce(o.oprcode::oid, d.refobjid) FROM expressions JOIN pg_depend d USING (classid, objid)
                 LEFT JOIN pg_operator o ON d.refclassid = 'pg_operator'::regclass AND o.oid = d.refobjid
                 WHERE d.refclassid IN ('pg_proc'::regclass, 'pg_operator'::regclass))
             SELECT t.oid::regclass::text, t.relowner::regrole::text, string_agg(DISTINCT function::regprocedure::text, ', ')
             FROM tables t JOIN calls ON relation = t.oid WHERE NOT has_function_privilege(t.relowner, function, 'EXECUTE')
             GROUP BY 1, 2 ORDER BY 1"
        );
        for row in self.query(&sql).await? {
            let (table, owner, functions) = (row.text(0), row.text(1), row.text(2));
            let problem = format!(
                "the target checks its rows as its owner, who may not call the functions that this needs. \
                 Run: GRANT EXECUTE ON FUNCTION {functions} TO {owner}"
            );
            report.add(true, "owner_privileges", format!("TABLE {table}"), problem);
        }
        let sql = format!(
            "SELECT c.oid::regclass::text, c.relowner::regrole::text, string_agg(DISTINCT d.refobjid::regclass::text, ', ')
             FROM {RELATIONS} JOIN pg_rewrite w ON w.ev_class = c.oid
             JOIN pg_depend d ON d.classid = 'pg_rewrite'::regclass AND d.objid = w.oid AND d.refclassid = 'pg_class'::regclass
             JOIN pg_class used ON used.oid = d.refobjid AND used.oid <> c.oid AND used.relkind IN ('r', 'p', 'v', 'm', 'f')
             WHERE {OF_USER} AND c.relkind = 'm' AND c.relispopulated
             AND NOT CASE WHEN d.refobjsubid > 0 THEN has_column_privilege(c.relowner, d.refobjid, d.refobjsubid::int2, 'SELECT')
                          ELSE has_any_column_privilege(c.relowner, d.refobjid, 'SELECT') END
             GROUP BY 1, 2 ORDER BY 1"
        );
        for row in self.query(&sql).await? {
            let (view, owner, tables) = (row.text(0), row.text(1), row.text(2));
            let problem = format!(
                "the cutover refreshes it as its owner, who may not read what it selects from. Run: GRANT SELECT ON {tables} TO {owner}"
            );
            report.add(true, "owner_privileges", format!("MATERIALIZED VIEW {view}"), problem);
        }
        Ok(())
    }

    pub(super) async fn check_setting_sequences(&mut self, report: &mut CheckReport) -> Result<()> {
        let sql = format!(
            "SELECT format('set the sequence %s when the writes move to it', min(c.oid::regclass::text)),
                    format('GRANT UPDATE ON ALL SEQUENCES IN SCHEMA %I TO %I', n.nspname, current_user)
             FROM {RELATIONS} WHERE {OF_USER} AND {NOT_OF_CRON} AND c.relkind = 'S' AND NOT has_table_privilege(c.oid, 'UPDATE') GROUP BY 2 ORDER BY 1"
        );
        self.report_lacking(report, &sql).await.map(drop)
    }
}
