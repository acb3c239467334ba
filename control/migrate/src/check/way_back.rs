//! Checks that the source could follow the target after the cutover. The probe of the cutover proves the connection, but
//! not that the application's tables accept every change.

use std::collections::BTreeMap;

use super::CheckReport;
use super::privileges::NOT_OF_CRON;
use crate::error::{MigrateError, Result};
use crate::schema::Effects;
use crate::server::{OF_USER, RELATIONS, Server};

/// Selects the expressions that a subscriber computes for a row, with their tables. Parsing a value checks its domains.
const EXPRESSIONS: &str = "SELECT indrelid, pg_get_expr(indexprs, indrelid) FROM pg_index
    UNION ALL SELECT indrelid, pg_get_expr(indpred, indrelid) FROM pg_index
    UNION ALL SELECT conrelid, pg_get_expr(conbin, conrelid) FROM pg_constraint WHERE conrelid <> 0
    UNION ALL SELECT partrelid, pg_get_expr(partexprs, partrelid) FROM pg_partitioned_table
    UNION ALL SELECT adrelid, pg_get_expr(adbin, adrelid) FROM pg_attrdef JOIN pg_attribute ON (attrelid, attnum) = (adrelid, adnum) WHERE attgenerated <> ''
    UNION ALL SELECT attrelid, format('%I::text::%s', attname, atttypid::regtype) FROM pg_attribute WHERE atttypid >= 16384";
/// The number of each table's rows for which they are tried.
const SAMPLE_ROWS: usize = 100;
/// The SQLSTATEs for a function, type or relation that is not found.
const NOT_FOUND: [&str; 3] = ["42883", "42704", "42P01"];

fn add(report: &mut CheckReport, problem: impl Into<String>) {
    report.add(true, "way_back", "--way-back", problem);
}

impl Server {
    pub(super) async fn check_way_back(&mut self, report: &mut CheckReport) -> Result<()> {
        let sql = "SELECT quote_ident(current_user), current_setting('server_encoding'), current_setting('is_superuser') = 'on',
                          current_setting('max_logical_replication_workers') = '0'";
        let row = self.row(sql).await?;
        let (user, encoding) = (row.text(0), row.text(1));
        if !matches!(encoding, "UTF8" | "SQL_ASCII") {
            add(
                report,
                format!(
                    "it is not available, because the source's encoding {encoding} lacks characters that the target accepts"
                ),
            );
        }
        if row.flag(3) {
            add(report, "it needs a worker in the source. Raise max_logical_replication_workers");
        }
        let is_16_or_later = self.major_version() >= 16 && !self.is_sextant().await?;
        let subscribe =
            "CREATE SUBSCRIPTION sextant_migrate CONNECTION 'password=unused' PUBLICATION sextant_migrate
                         WITH (connect = false, slot_name = NONE)";
        if let Some(refusal) = self.try_rolled_back(subscribe).await? {
            let cure = match is_16_or_later {
                true => format!("Run: GRANT pg_create_subscription TO {user}"),
                false => {
                    "Before PostgreSQL 16, that takes a superuser or the provider's administrator".to_owned()
                }
            };
            add(report, format!("it needs a subscription in the source: {refusal}. {cure}"));
        }
        if is_16_or_later {
            self.check_applying_as_owners(report).await?;
            if !row.flag(2) {
                let problem = "the source subscribes without a superuser only if the target asks for a password, and its URL has one";
                report.add(false, "way_back", "--way-back", problem);
            }
        }
        self.check_applying_privileges(report).await?;
        self.check_worker_settings(report).await?;
        self.check_setting_sequences(report).await?;
        if let Some(note) = self.ambiguous_rows().await? {
            report.add(false, "way_back", "--way-back", note);
        }
        let views = format!(
            "SELECT format('a move back must refresh the materialized view %s. Run on both sides: %s', c.oid::regclass,
                 CASE WHEN r.rolsuper THEN format('ALTER MATERIALIZED VIEW %s OWNER TO %I', c.oid::regclass, current_user)
                      ELSE format('GRANT %I TO %I', r.rolname, current_user) END)
             FROM {RELATIONS} JOIN pg_roles r ON r.oid = c.relowner
             WHERE {OF_USER} AND c.relkind = 'm' AND NOT pg_has_role(r.oid, 'USAGE') ORDER BY 1"
        );
        self.column(&views).await?.into_iter().for_each(|problem| add(report, problem));
        if self.is_sextant().await? {
            return Ok(());
        }
        self.query("BEGIN READ ONLY; SET LOCAL search_path = ''; SET LOCAL lock_timeout = '10s'").await?;
        let tried = self.try_expressions(report).await;
        self.query("ROLLBACK").await?;
        match tried {
            Err(MigrateError::Server { error, .. }) if error.has_code("55P03") => {
                self.refuse_locked_schema().await
            }
            tried => tried,
        }
    }

    /// Finds the functions that fail with the empty search path of PostgreSQL's apply worker. An empty table is tried with nulls.
    async fn try_expressions(&mut self, report: &mut CheckReport) -> Result<()> {
        let sql = format!(
            "SELECT DISTINCT c.oid::regclass, format('SELECT count(ROW(%s)::text) FROM (SELECT) sextant_migrate
                 LEFT JOIN (SELECT * FROM %s LIMIT {SAMPLE_ROWS}) %I ON true', e.expression, c.oid::regclass, c.relname)
             FROM {RELATIONS} JOIN ({EXPRESSIONS}) e (relation, expression) ON e.relation = c.oid
             WHERE {OF_USER} AND c.relkind IN ('r', 'p') AND c.relpersistence = 'p' AND e.expression IS NOT NULL"
        );
        let rows = self.query(&sql).await?;
        let trials: Vec<&str> = rows.iter().map(|row| row.text(1)).collect();
        let outcomes = self.attempt_each(&trials, Effects::Undone).await?;
        let errors =
            rows.iter().zip(outcomes).filter_map(|(row, outcome)| Some((row.text(0), outcome.err()?)));
        let by_table: BTreeMap<_, _> =
            errors.filter(|(_, error)| NOT_FOUND.contains(&error.sqlstate.as_str())).collect();
        for (table, error) in by_table {
            let problem = format!(
                "the source would apply changes with an empty search_path, with which an index, constraint or column of {table} fails: {}. \
                 On both sides, give the function that uses this name a path with ALTER FUNCTION ... SET search_path",
                error.message
            );
            add(report, problem);
        }
        Ok(())
    }

    /// Returns a note on the tables without a key in which rows can be equal but not identical.
    pub(crate) async fn ambiguous_rows(&mut self) -> Result<Option<String>> {
        if self.is_sextant().await? {
            return Ok(None);
        }
        let sql = format!(
            "SELECT DISTINCT c.oid::regclass::text FROM {RELATIONS} JOIN pg_attribute a ON a.attrelid = c.oid JOIN pg_type t ON t.oid = a.atttypid
             LEFT JOIN pg_type e ON e.oid = greatest(t.typbasetype, t.typelem) LEFT JOIN pg_collation o ON o.oid = a.attcollation
             WHERE {OF_USER} AND c.relkind = 'r' AND c.relpersistence = 'p'
             AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND (indisprimary OR indisreplident))
             AND (NOT o.collisdeterministic OR coalesce(e.typname, t.typname) IN ('float4', 'float8', 'interval', 'jsonb', 'citext')
                  OR coalesce(e.typname, t.typname) = 'numeric' AND greatest(a.atttypmod, t.typtypmod) < 0) ORDER BY 1"
        );
        let tables = self.column(&sql).await?.join(", ");
        let problem = "PostgreSQL may apply a change to either of two rows that differ only as 1.0 and 1.00 do, in these tables without a key";
        Ok((!tables.is_empty()).then(|| format!("{problem}: {tables}")))
    }

    /// PostgreSQL's worker reads the names and values of a change with the settings of its database and role.
    async fn check_worker_settings(&mut self, report: &mut CheckReport) -> Result<()> {
        if self.is_sextant().await? {
            return Ok(());
        }
        let sql = format!(
            "WITH settings AS (
                 SELECT DISTINCT ON (1) split_part(item, '=', 1) AS name, lower(split_part(item, '=', 2)) AS value
                 FROM pg_db_role_setting, unnest(setconfig) item
                 WHERE setdatabase IN (0, (SELECT oid FROM pg_database WHERE datname = current_database()))
                   AND setrole IN (0, (SELECT oid FROM pg_roles WHERE rolname = current_user))
                 ORDER BY 1, setrole DESC, setdatabase DESC),
             columns AS (
                 SELECT concat(n.nspname, c.relname, a.attname) AS names, t.typcategory, ARRAY[t.oid, t.typelem, t.typbasetype] AS types
                 FROM {RELATIONS} JOIN pg_attribute a ON a.attrelid = c.oid JOIN pg_type t ON t.oid = a.atttypid
                 WHERE {OF_USER} AND c.relkind IN ('r', 'p', 'c'))
             SELECT name, value FROM settings WHERE EXISTS (SELECT FROM columns WHERE CASE name
                 WHEN 'client_encoding' THEN octet_length(names) > length(names)
                     AND pg_encoding_to_char(pg_char_to_encoding(value::name)) NOT IN ('UTF8', 'SQL_ASCII')
                 WHEN 'xmloption' THEN value = 'document' AND 'xml'::regtype = ANY (types)
                 WHEN 'array_nulls' THEN NOT value::bool AND typcategory = 'A' END)"
        );
        for row in self.query(&sql).await? {
            let (name, value) = (row.text(0), row.text(1));
            let cure =
                "On both sides, reset it, or override it for this user with ALTER ROLE ... IN DATABASE";
            add(
                report,
                format!("the source would misread changes with its setting {name} = {value}. {cure}"),
            );
        }
        Ok(())
    }

    /// PostgreSQL 16 applies a change as the table's owner, and stops if row-level security applies to that role.
    async fn check_applying_as_owners(&mut self, report: &mut CheckReport) -> Result<()> {
        let tables = format!(
            "{RELATIONS} JOIN pg_roles r ON r.oid = c.relowner WHERE {OF_USER} AND {NOT_OF_CRON} AND c.relkind IN ('r', 'p') AND NOT r.rolsuper"
        );
        let sql = format!(
            "SELECT DISTINCT format('it applies changes as the owners of the tables. Run: GRANT %I TO %I WITH SET TRUE', r.rolname, current_user)
             FROM {tables} AND NOT pg_has_role(r.oid, 'SET');
             SELECT format('it cannot apply changes under row-level security. Run on both sides: ALTER TABLE %s NO FORCE ROW LEVEL SECURITY', c.oid::regclass)
             FROM {tables} AND c.relrowsecurity AND c.relforcerowsecurity AND NOT r.rolbypassrls"
        );
        self.column(&sql).await?.into_iter().for_each(|problem| add(report, problem));
        Ok(())
    }

    /// PostgreSQL 15 checks a change against the privileges of the subscription's owner. Later versions check those of the
    /// table's owner instead, except for TRUNCATE. Privileges on columns do not count.
    async fn check_applying_privileges(&mut self, report: &mut CheckReport) -> Result<()> {
        let version = self.major_version();
        if version < 15 || self.is_sextant().await? {
            return Ok(());
        }
        let sql = format!(
            "SELECT format('the source would stop at a change of %1$s that %2$I may not make. Run on both sides: GRANT %3$s ON %1$s TO %2$I',
                           c.oid::regclass, r.rolname, string_agg(p, ', ' ORDER BY p))
             FROM {RELATIONS}, unnest(ARRAY['SELECT', 'INSERT', 'UPDATE', 'DELETE', 'TRUNCATE']) p, pg_roles r
             WHERE {OF_USER} AND {NOT_OF_CRON} AND c.relkind IN ('r', 'p') AND c.relpersistence = 'p'
             AND r.rolname = CASE WHEN {version} >= 16 AND p <> 'TRUNCATE' THEN pg_get_userbyid(c.relowner) ELSE current_user END
             AND NOT has_table_privilege(r.oid, c.oid, p) GROUP BY c.oid, r.rolname ORDER BY 1"
        );
        self.column(&sql).await?.into_iter().for_each(|problem| add(report, problem));
        Ok(())
    }

    /// Finds the event triggers that this session cannot keep from writing rows.
    pub(super) async fn check_event_triggers(&mut self, report: &mut CheckReport) -> Result<()> {
        for trigger in self.writing_event_triggers().await? {
            let problem = "it writes rows for the migration's own statements, which rules out --way-back. Disable it, or enable it \
                           without ALWAYS or REPLICA and GRANT SET ON PARAMETER session_replication_role to this user";
            report.add(false, "event_trigger", format!("EVENT TRIGGER {trigger}"), problem);
        }
        Ok(())
    }
}
