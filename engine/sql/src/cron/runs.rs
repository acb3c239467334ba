//! The scheduler's reads and writes. It never waits for a table lock, so it cannot deadlock with DROP EXTENSION.

use std::collections::HashMap;
use std::sync::Arc;

use sextant_catalog::stored;
use sextant_session::{OpenDatabase, SessionContext};
use sextant_tables::table::{RowBatch, TableScan};
use sextant_tables::txn::{Isolation, LockWait, Transaction};
use sextant_tables::yielding;
use sextant_values::{Datum, SqlError, SqlResult, now_micros, sqlstate};

use super::{Installation, JOBS_MAX, Schedule, Tables, not_installed};

/// The database, and the context and transaction of the scheduler's session.
type Work<'a> = (&'a Arc<OpenDatabase>, &'a SessionContext, &'a mut Transaction);

/// An active job.
#[derive(Debug)]
pub struct ListedJob {
    pub id: i64,
    /// An error if the row was written directly, with an invalid schedule.
    pub schedule: SqlResult<Schedule>,
}

/// A run that must start once its claim has committed.
#[derive(Debug)]
pub struct ClaimedRun {
    pub id: i64,
    pub user: String,
    pub database: String,
    /// An error if the job may not run as that user in that database.
    pub command: SqlResult<String>,
}

/// A step in the life of a run.
#[derive(Debug)]
pub enum RunChange {
    /// The run has a session with this process ID.
    Started(i32),
    /// The run ended at this time, with the message of its success or failure.
    Ended(i64, Result<String, String>),
}

/// Returns the jobs that should run. It reads the stored rows directly, so it needs no session and runs no user-defined code.
pub async fn list_jobs(db: &OpenDatabase, installation: Installation) -> SqlResult<Vec<ListedJob>> {
    let mut txn = db.txns.begin(Isolation::ReadCommitted);
    let view = installation.lock(db, &mut txn, LockWait::NoWait).await?;
    let (table, mut jobs) = (view.table(installation.jobs).ok_or_else(not_installed)?, Vec::new());
    if !installation.is_enabled(db, &view) {
        return Ok(jobs);
    }
    let [Some(id), Some(schedule), Some(active)] =
        ["jobid", "schedule", "active"].map(|name| table.column_position(name))
    else {
        return Err(SqlError::new(sqlstate::UNDEFINED_COLUMN, "a column of cron.job is missing"));
    };
    let snapshot = txn.snapshot();
    let (mut scan, mut batch, mut count) = (TableScan::new(snapshot), RowBatch::new(), 0);
    while scan.next_batch(&table.store, &mut batch).await? {
        for (row, bytes) in batch.iter() {
            let values = stored::decode(table, row, bytes, |_| false).await?;
            if let Some(id) = values[id].as_i64().filter(|_| values[active].is_true()) {
                jobs.push(ListedJob {
                    id,
                    schedule: Schedule::parse(values[schedule].as_str().unwrap_or_default()),
                });
            }
            count += 1;
        }
        // Concurrent calls of `cron.schedule` can exceed the limit a little.
        if count > 2 * JOBS_MAX {
            return Err(SqlError::new(
                sqlstate::PROGRAM_LIMIT,
                format!("cron.job has more than {JOBS_MAX} rows"),
            ));
        }
        yielding::yield_if_due().await;
    }
    Ok(jobs)
}

/// Marks the unfinished runs as failed. Returns the time up to which each job is claimed.
pub async fn recover(work: Work<'_>, installation: Installation) -> SqlResult<HashMap<i64, i64>> {
    let mut tables = Tables::open(work, installation, LockWait::NoWait).await?;
    let fail = "UPDATE cron.job_run_details SET status = 'failed', return_message = 'server restarted', end_time = now()
        WHERE runid IN (SELECT runid FROM cron.job_run_details WHERE status IN ('starting', 'connecting', 'sending', 'running')
            FOR UPDATE SKIP LOCKED)";
    tables.query(fail, &[]).await?;
    let claims = tables
        .query("SELECT jobid, claimed_until FROM cron.job_claim JOIN cron.job USING (jobid)", &[])
        .await?;
    let claim = |row: &Vec<Datum>| match row[..] {
        [Datum::Int8(job), Datum::TimestampTz(until)] => Some((job, until)),
        _ => None,
    };
    Ok(claims.iter().filter_map(claim).collect())
}

/// Claims a scheduled time of a job, and adds its run to `cron.job_run_details`. Returns `None` if that time is already claimed, or
/// if the job should no longer run.
pub async fn claim_run(
    work: Work<'_>,
    installation: Installation,
    job: i64,
    time: i64,
) -> SqlResult<Option<ClaimedRun>> {
    let mut tables = Tables::open(work, installation, LockWait::NoWait).await?;
    let claim =
        "INSERT INTO cron.job_claim AS claim SELECT jobid, $2, false FROM cron.job WHERE jobid = $1 AND active
        ON CONFLICT (jobid) DO UPDATE SET claimed_until = $2 WHERE claim.claimed_until < $2 RETURNING is_confirmed";
    if !installation.is_enabled(tables.db, &tables.view) {
        return Ok(None);
    }
    let claimed = tables.query(claim, &[Datum::Int8(job), Datum::TimestampTz(time)]).await?.concat();
    let [Datum::Bool(is_confirmed)] = claimed[..] else { return Ok(None) };
    // While a dump is being restored, the sequence is behind the table.
    let insert =
        "INSERT INTO cron.job_run_details (jobid, runid, database, username, command, status, start_time)
        SELECT jobid, greatest(nextval('cron.runid_seq'), (SELECT max(runid) + 1 FROM cron.job_run_details)),
            database, username, command, 'starting', $2
        FROM cron.job WHERE jobid = $1 AND active RETURNING runid, username, database, command";
    let run = tables.query(insert, &[Datum::Int8(job), Datum::TimestampTz(now_micros())]).await?.concat();
    let [Datum::Int8(id), Datum::Text(user), Datum::Text(database), Datum::Text(command)] = &run[..] else {
        return Ok(None);
    };
    let command = installation.check_authority(tables.db, &tables.view, user, database).and_then(|()| {
        if is_confirmed || tables.db.name().is_none_or(|own| *own == **database) {
            return Ok(command.to_string());
        }
        // Otherwise, a dump that is restored beside its original would run each job twice there.
        let message =
            format!("the job was restored or inserted directly, and names another database, \"{database}\"");
        Err(SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, message)
            .detail("It runs after cron.alter_job has changed it, or after a call of cron.enable_jobs()."))
    });
    Ok(Some(ClaimedRun { id: *id, user: user.to_string(), database: database.to_string(), command }))
}

/// Updates the row of a run in `cron.job_run_details`.
pub async fn record_run(
    work: Work<'_>,
    installation: Installation,
    run: i64,
    change: &RunChange,
) -> SqlResult<()> {
    let mut tables = Tables::open(work, installation, LockWait::NoWait).await?;
    let (assignments, mut values) = match change {
        RunChange::Started(pid) => ("status = 'running', job_pid = $2", vec![Datum::Int8((*pid).into())]),
        RunChange::Ended(time, outcome) => {
            let (Ok(message) | Err(message)) = outcome;
            let status = Datum::text(if outcome.is_ok() { "succeeded" } else { "failed" });
            let values = vec![status, Datum::text(message.as_str()), Datum::TimestampTz(*time)];
            ("status = $2, return_message = $3, end_time = $4", values)
        }
    };
    values.insert(0, Datum::Int8(run));
    tables
        .query(&format!("UPDATE cron.job_run_details SET {assignments} WHERE runid = $1"), &values)
        .await
        .map(drop)
}
