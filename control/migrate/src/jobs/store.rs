//! Reads and changes the jobs of pg_cron. A user that cannot write `cron.job` acts as each job's role in turn.

use sextant_client::{quote_identifier, quote_literal};

use crate::error::{MigrateError, Result};
use crate::server::Server;

const HAS_EXTENSION: &str = "EXISTS (SELECT FROM pg_extension WHERE extname = 'pg_cron')";
const INVALID_PARAMETER_VALUE: &str = "22023";
const HOST: &str = "coalesce((SELECT setting FROM pg_settings WHERE name = 'cron.host'), 'localhost')";

/// What a job does. Jobs on the two sides correspond if this is equal.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Task {
    pub(super) role: String,
    pub(super) name: Option<String>,
    pub(super) schedule: String,
    pub(super) command: String,
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Job {
    pub(super) id: i64,
    pub(super) task: Task,
    pub(super) is_active: bool,
    /// Whether it runs in the migrated database, and not in another one or on another server.
    pub(super) moves: bool,
    /// Whether the scheduler would run it if it were active.
    pub(super) may_run: bool,
}

impl std::fmt::Display for Job {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "JOB {}", self.id)?;
        self.task.name.iter().try_for_each(|name| write!(f, " ({name})"))
    }
}

/// A connection to the database that keeps the jobs of a migrated database.
pub(super) struct JobStore {
    pub(super) server: Server,
    /// The name of the migrated database, as a literal.
    pub(super) database: String,
    is_sextant: bool,
    pub(super) reads_all: bool,
    pub(super) writes_all: bool,
}

impl Server {
    /// Returns the database from which the scheduler reads, and whether this user may connect to it. PostgreSQL has one
    /// such database, whose name only some users can see in the settings.
    pub(super) async fn scheduler_database(&mut self) -> Result<Option<(String, bool)>> {
        let sql = format!(
            "SELECT datname, has_database_privilege(oid, 'CONNECT') FROM pg_database WHERE datname = coalesce(
                 CASE WHEN {HAS_EXTENSION} THEN current_database()::text END,
                 (SELECT setting FROM pg_settings WHERE name = 'cron.database_name'),
                 (SELECT min(datname::text) FROM pg_stat_activity
                  WHERE application_name = 'pg_cron scheduler' AND backend_type IS DISTINCT FROM 'client backend'))"
        );
        Ok(self.query(&sql).await?.first().map(|row| (row.text(0).to_owned(), row.flag(1))))
    }

    /// Returns whether this server's pg_cron accepts a schedule. `cron.alter_job` parses it before it looks for the job.
    pub(super) async fn accepts_schedule(&mut self, setup: &str, schedule: &str) -> Result<bool> {
        self.query(&format!("BEGIN; {setup}")).await?;
        let tried = self.query(&format!("SELECT cron.alter_job(-1, {})", quote_literal(schedule))).await;
        self.query("ROLLBACK").await?;
        Ok(
            !matches!(tried, Err(MigrateError::Server { error, .. }) if error.has_code(INVALID_PARAMETER_VALUE)),
        )
    }
}

impl JobStore {
    /// Returns `None` if the server has no pg_cron that this user can reach.
    pub(super) async fn open(migrated: &mut Server) -> Result<Option<JobStore>> {
        let Some((home, true)) = migrated.scheduler_database().await? else { return Ok(None) };
        JobStore::open_in(migrated, &home).await
    }

    pub(super) async fn open_in(migrated: &mut Server, home: &str) -> Result<Option<JobStore>> {
        let database = quote_literal(migrated.row("SELECT current_database()").await?.text(0));
        let mut server = migrated.other_database(home).await?;
        let rights = format!(
            "SELECT has_schema_privilege(n.oid, 'USAGE') AND NOT row_security_active(c.oid),
                    has_table_privilege(c.oid, 'INSERT') AND has_table_privilege(c.oid, 'UPDATE') AND has_table_privilege(c.oid, 'DELETE')
             FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE n.nspname = 'cron' AND c.relname = 'job' AND {HAS_EXTENSION}"
        );
        let Some(rights) = server.query(&rights).await?.pop() else {
            server.close().await;
            return Ok(None);
        };
        let (is_sextant, reads_all) = (server.is_sextant().await?, rights.flag(0));
        // PostgreSQL's scheduler learns of a change through an ordinary trigger.
        if !is_sextant && server.is_true("current_setting('session_replication_role') = 'replica'").await? {
            server.query("SET session_replication_role = origin").await?;
        }
        server.query("SET row_security = on").await?;
        Ok(Some(JobStore {
            server,
            database,
            is_sextant,
            reads_all,
            writes_all: reads_all && rights.flag(1),
        }))
    }

    /// Returns the roles that can have jobs, and as which this user can or cannot act.
    async fn roles(&mut self, can_act: bool) -> Result<Vec<String>> {
        let right = if self.server.major_version() >= 16 && !self.is_sextant { "SET" } else { "MEMBER" };
        let sql = format!(
            "SELECT rolname FROM pg_roles WHERE rolcanlogin AND has_schema_privilege(oid, 'cron', 'USAGE') AND pg_has_role(oid, '{right}') = {can_act} ORDER BY 1"
        );
        self.server.column(&sql).await
    }

    /// Returns the roles whose jobs this user cannot see.
    pub(super) async fn hidden_roles(&mut self) -> Result<Vec<String>> {
        if self.reads_all { Ok(Vec::new()) } else { self.roles(false).await }
    }

    /// Returns all visible jobs, in the order of their IDs.
    pub(super) async fn jobs(&mut self) -> Result<Vec<Job>> {
        // In Sextant, a job has no more rights than the table's owner, and it must not gain any by moving.
        let may_run = if self.is_sextant {
            "cron.jobs_enabled() AND EXISTS (SELECT FROM pg_class c JOIN pg_roles o ON o.oid = c.relowner, pg_roles r
                 WHERE c.oid = 'cron.job'::regclass AND r.rolname = username AND (o.rolsuper OR NOT r.rolsuper AND pg_has_role(o.oid, r.oid, 'MEMBER')))"
        } else {
            "NOT EXISTS (SELECT FROM pg_settings WHERE name = 'cron.launch_active_jobs' AND setting = 'off')"
        };
        let mut sql = format!(
            "SELECT jobid, username, jobname, schedule, command, active,
                    database = {} AND (nodename IN ('', 'localhost', '127.0.0.1', '::1', {HOST}) OR nodename LIKE '/%'), {may_run}
             FROM cron.job",
            self.database
        );
        if !self.reads_all {
            let own = format!("{sql} WHERE username = current_user");
            sql = self.roles(true).await?.iter().map(|role| as_role(role, &own)).collect();
        }
        let mut jobs = Vec::new();
        for row in self.server.query(&sql).await? {
            let text = |n| row.text(n).to_owned();
            let task = Task {
                role: text(1),
                name: row.get(2).map(str::to_owned),
                schedule: text(3),
                command: text(4),
            };
            jobs.push(Job {
                id: self.server.number(&row, 0)?,
                task,
                is_active: row.flag(5),
                moves: row.flag(6),
                may_run: row.flag(7),
            });
        }
        jobs.sort_by_key(|job| job.id);
        Ok(jobs)
    }

    pub(super) fn set_active_sql(&self, Job { id, task, .. }: &Job, is_active: bool) -> String {
        let call = format!("SELECT cron.alter_job({id}, active := {is_active})");
        match (self.writes_all, self.is_sextant) {
            // Unlike an UPDATE, this keeps Sextant from making up for a time at which the other side ran the job.
            (true, true) => format!("{call};"),
            (true, false) => format!("UPDATE cron.job SET active = {is_active} WHERE jobid = {id};"),
            (false, _) => as_role(&task.role, &call),
        }
    }

    pub(super) fn remove_sql(&self, Job { id, task, .. }: &Job) -> String {
        let call = format!("SELECT cron.unschedule({id}::int8)");
        if self.writes_all { format!("{call};") } else { as_role(&task.role, &call) }
    }

    /// Returns the statement that keeps new jobs from getting IDs up to `id`.
    pub(super) fn reserve_ids_sql(&self, id: i64) -> String {
        if !self.writes_all {
            return String::new();
        }
        format!("SELECT setval('cron.jobid_seq', {id}) FROM cron.jobid_seq WHERE last_value <= {id};")
    }

    /// Returns the statements that add an inactive copy of a job, with the same ID if that is possible.
    pub(super) fn add_sql(&self, Job { id, task, .. }: &Job) -> String {
        let [role, schedule, command] =
            [&task.role, &task.schedule, &task.command].map(|text| quote_literal(text));
        let (name, database) = (task.name.as_deref().map(quote_literal), &self.database);
        if self.writes_all {
            return format!(
                "INSERT INTO cron.job (jobid, jobname, schedule, command, nodename, nodeport, database, username, active)
                 VALUES (CASE WHEN EXISTS (SELECT FROM cron.job WHERE jobid = {id}) THEN nextval('cron.jobid_seq') ELSE {id} END,
                         {}, {schedule}, {command}, {HOST}, current_setting('port')::int, {database}, {role}, false);",
                name.as_deref().unwrap_or("NULL")
            );
        }
        let name = name.map(|name| format!("{name}, ")).unwrap_or_default();
        as_role(
            &task.role,
            &format!(
                "SELECT cron.alter_job(cron.schedule({name}{schedule}, {command}), database := {database}, active := false)"
            ),
        )
    }
}

fn as_role(role: &str, sql: &str) -> String {
    format!("SET LOCAL ROLE {}; {sql}; SET LOCAL ROLE NONE;", quote_identifier(role))
}
