//! The SQL functions of `pg_cron`. They check the caller's rights, and change the tables as their owner.

use std::sync::Arc;

use sextant_catalog::{Extension, ObjectAddress, PrivilegeSet};
use sextant_session::database::sessions::undefined_database;
use sextant_session::{Notice, OpenDatabase, SessionContext};
use sextant_tables::txn::{LockWait, Transaction};
use sextant_values::{Datum, SqlError, SqlResult, now_micros, sqlstate};

use super::{EXTENSION, Installation, JOBS_MAX, Schedule, Tables, not_installed, set_enabled};

/// The settings of a job. NULL stands for the default in a new job, and for no change in an existing one.
struct Settings<'a> {
    schedule: &'a Datum,
    command: &'a Datum,
    database: &'a Datum,
    user: &'a Datum,
    active: &'a Datum,
}

fn text(value: &Datum) -> &str {
    value.as_str().unwrap_or_default()
}

fn denied(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message.into())
}

fn require(value: &Datum, name: &str) -> SqlResult<()> {
    match value {
        Datum::Null => Err(SqlError::new(sqlstate::NULL_NOT_ALLOWED, format!("{name} can not be NULL"))),
        _ => Ok(()),
    }
}

/// Calls the function whose implementation has this name.
pub(crate) async fn call(
    name: &str,
    args: &[Datum],
    db: &Arc<OpenDatabase>,
    ctx: &SessionContext,
    txn: &mut Transaction,
) -> SqlResult<Datum> {
    let installation = Installation::find(&db.catalog.view(Some(txn))).ok_or_else(not_installed)?;
    let mut tables = Tables::open((db, ctx, txn), installation, LockWait::Block).await?;
    if name == "cron_jobs_enabled" {
        return Ok(Datum::Bool(installation.is_enabled(db, &tables.view)));
    }
    ctx.refuse_if_read_only("a change of scheduled jobs")?;
    tables.refuse_foreign_code()?;
    let (null, void) = (&Datum::Null, |()| Datum::text(""));
    let plain = |schedule, command| Settings { schedule, command, database: null, user: null, active: null };
    match (name, args) {
        ("cron_schedule", [schedule, command]) => tables.schedule(null, plain(schedule, command)).await,
        ("cron_schedule", [job, schedule, command]) => {
            require(job, "job_name")?;
            tables.schedule(job, plain(schedule, command)).await
        }
        ("cron_schedule", [job, schedule, command, database, user, active]) => {
            require(job, "job_name").and(require(database, "database"))?;
            tables.schedule(job, Settings { schedule, command, database, user, active }).await
        }
        ("cron_alter_job", [job, schedule, command, database, user, active]) => {
            tables.alter(job, Settings { schedule, command, database, user, active }).await.map(void)
        }
        ("cron_unschedule", [job]) => tables.unschedule(job).await.map(|()| Datum::Bool(true)),
        ("cron_enable_jobs", [enabled]) => tables.enable(enabled.is_true()).await.map(void),
        _ => Err(SqlError::internal(format!("there is no built-in function named \"{name}\""))),
    }
}

impl Tables<'_> {
    fn caller_name(&self) -> Datum {
        Datum::text(self.caller.role_display_name(&self.view, self.caller.role()))
    }

    fn is_called_by_owner(&self) -> bool {
        self.view.has_ownership(self.caller.role(), ObjectAddress::Relation(self.installation.jobs, 0))
    }

    /// Fails if changing the tables could run code that a role with the TRIGGER or REFERENCES privilege has attached to them.
    fn refuse_foreign_code(&self) -> SqlResult<()> {
        for name in ["job", "job_claim"] {
            let table = Extension::by_name(EXTENSION)
                .and_then(|extension| self.view.script_relation(extension, name));
            let oid = table.ok_or_else(not_installed)?.oid();
            if !self.view.triggers_on(oid).is_empty() || !self.view.referencing_foreign_keys(oid).is_empty() {
                let message = format!(
                    "cannot change jobs while cron.{name} has a trigger or a foreign key refers to it"
                );
                return Err(SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, message)
                    .detail("Their code would run with the privileges of the table's owner.")
                    .hint("Drop the trigger or the foreign key."));
            }
        }
        Ok(())
    }

    fn check_schedule(&self, schedule: &str) -> SqlResult<()> {
        Schedule::parse(schedule)?;
        if Schedule::has_ignored_text(schedule) {
            self.caller.queue_notice(Notice::warning(
                "the end of the schedule is ignored: a schedule is one macro, or five fields that start with the minute",
            ));
        }
        Ok(())
    }

    /// Fails unless the caller may give a job to `user`.
    fn check_new_user(&self, user: &Datum) -> SqlResult<()> {
        if user.is_null() || *user == self.caller_name() || self.view.is_superuser(self.caller.role()) {
            return Ok(());
        }
        Err(denied("must be superuser to create a job for another role"))
    }

    /// Fails unless a job could run now as `user` in `database`.
    fn check_can_run(&self, user: &str, database: &str) -> SqlResult<()> {
        let view = &self.view;
        self.installation.check_authority(self.db, view, user, database)?;
        let Some(role) = view.role_named(user).filter(|role| role.can_login) else {
            return Err(denied(format!("role \"{user}\" can not log in"))
                .detail("Jobs may only be run by roles that have the LOGIN attribute."));
        };
        let address = match view.database_named(database) {
            Some(listed) => ObjectAddress::Database(listed.oid),
            None if self.db.name().is_none_or(|own| *own == *database) => view.current_database_address(),
            None => return Err(undefined_database(database)),
        };
        if !view.privileges_on(role.oid, address).contains(PrivilegeSet::CONNECT) {
            return Err(denied(format!("User {user} does not have CONNECT privilege on {database}")));
        }
        Ok(())
    }

    /// Creates a job, or replaces the role's job of the same name. Returns its ID.
    async fn schedule(&mut self, name: &Datum, new: Settings<'_>) -> SqlResult<Datum> {
        require(new.schedule, "schedule").and(require(new.command, "command"))?;
        self.check_schedule(text(new.schedule))?;
        self.check_new_user(new.user)?;
        let user = if new.user.is_null() { self.caller_name() } else { new.user.clone() };
        let database = match new.database {
            Datum::Null => Datum::text(self.db.name().unwrap_or_else(|| "postgres".into())),
            named => named.clone(),
        };
        self.check_can_run(text(&user), text(&database))?;
        let upsert = "INSERT INTO cron.job AS job (jobname, schedule, command, database, username, active)
            VALUES ($1, $2, $3, $4, $5, coalesce($6, true))
            ON CONFLICT (jobname, username) DO UPDATE SET schedule = $2, command = $3, database = $4, active = coalesce($6, job.active)
            RETURNING jobid";
        let values =
            [name.clone(), new.schedule.clone(), new.command.clone(), database, user, new.active.clone()];
        let job = self.query(upsert, &values).await?.concat().pop().unwrap_or_default();
        if !self.query(&format!("SELECT 1 FROM cron.job OFFSET {JOBS_MAX} LIMIT 1"), &[]).await?.is_empty() {
            let message = format!("a database can have at most {JOBS_MAX} jobs");
            return Err(
                SqlError::new(sqlstate::PROGRAM_LIMIT, message).hint("Remove jobs with cron.unschedule.")
            );
        }
        self.confirm(&job).await?;
        if !self.installation.is_enabled(self.db, &self.view) {
            self.caller.queue_notice(Notice::warning(
                "jobs do not run in this database until cron.enable_jobs() is called",
            ));
        }
        Ok(job)
    }

    async fn alter(&mut self, job: &Datum, new: Settings<'_>) -> SqlResult<()> {
        require(job, "job_id")?;
        let changes = [new.schedule, new.command, new.database, new.user, new.active];
        if changes.iter().all(|value| value.is_null()) {
            return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, "no updates specified")
                .hint("You must specify at least one job attribute to change when calling alter_job"));
        }
        new.schedule.as_str().map(|schedule| self.check_schedule(schedule)).transpose()?;
        self.check_new_user(new.user)?;
        let update = "UPDATE cron.job SET schedule = coalesce($1, schedule), command = coalesce($2, command),
                database = coalesce($3, database), username = coalesce($4, username), active = coalesce($5, active)
            WHERE jobid = $6 AND (username = $7 OR $8) RETURNING username, database";
        let mut values = Vec::from(changes.map(Datum::clone));
        values.extend([job.clone(), self.caller_name(), Datum::Bool(self.is_called_by_owner())]);
        let changed = self.query(update, &values).await?.concat();
        let [user, database] = &changed[..] else {
            let message =
                format!("Job {} does not exist or you don't own it", job.as_i64().unwrap_or_default());
            return Err(SqlError::new(sqlstate::UNDEFINED_OBJECT, message));
        };
        if !new.user.is_null() || !new.database.is_null() {
            self.check_can_run(text(user), text(database))?;
        }
        self.confirm(job).await
    }

    /// Removes the job with this ID, or the caller's job with this name.
    async fn unschedule(&mut self, job: &Datum) -> SqlResult<()> {
        let (column, shown, may_be_others) = match job.as_i64() {
            Some(id) => ("jobid", id.to_string(), self.is_called_by_owner()),
            None => ("jobname", format!("'{}'", text(job)), false),
        };
        let delete =
            format!("DELETE FROM cron.job WHERE {column} = $1 AND (username = $2 OR $3) RETURNING jobid");
        let removed =
            self.query(&delete, &[job.clone(), self.caller_name(), Datum::Bool(may_be_others)]).await?;
        let Some(id) = removed.first() else {
            let message = format!("could not find valid entry for job {shown}");
            return Err(SqlError::new(sqlstate::UNDEFINED_OBJECT, message));
        };
        self.query("DELETE FROM cron.job_claim WHERE jobid = $1", id).await.map(drop)
    }

    async fn enable(&mut self, is_enabled: bool) -> SqlResult<()> {
        if !self.is_called_by_owner() {
            return Err(denied("must be owner of table cron.job to enable or disable jobs"));
        }
        if is_enabled {
            self.confirm(&Datum::Null).await?;
        }
        set_enabled(self.db, self.txn, is_enabled).await
    }

    /// Confirms one job or, with NULL, all. The next writer then does not make up for times before now.
    async fn confirm(&mut self, job: &Datum) -> SqlResult<()> {
        let claim = "INSERT INTO cron.job_claim AS claim SELECT jobid, $2, true FROM cron.job WHERE jobid = coalesce($1, jobid)
            ON CONFLICT (jobid) DO UPDATE SET claimed_until = greatest(claim.claimed_until, $2), is_confirmed = true";
        self.query(claim, &[job.clone(), Datum::TimestampTz(now_micros())]).await.map(drop)
    }
}
