//! Moves the jobs of pg_cron that run in the migrated database. `store` reads and changes them, and `check` tells beforehand
//! which will not move.
//!
//! Invariant: a job is active on at most one side. The target gets inactive copies, and each side's journal lists the jobs
//! that become active if that side ends up with the writes.

mod check;
mod store;

use std::collections::{BTreeMap, BTreeSet};

use sextant_client::quote_literal;
use store::{Job, JobStore, Task};

use crate::carry::rows::copy_rows;
use crate::error::{Result, refused};
use crate::migration::Migration;
use crate::server::Server;

/// The journal's key for the IDs of the jobs that wait for this side to accept writes.
const WAITING_KEY: &str = "jobs.waiting";
const CREATE_EXTENSION: &str = "CREATE EXTENSION IF NOT EXISTS pg_cron SCHEMA pg_catalog";

/// How the jobs of the target differ from those of the source.
#[derive(Default)]
struct Pairing<'a> {
    pairs: Vec<(&'a Job, &'a Job)>,
    missing: Vec<&'a Job>,
    surplus: Vec<&'a Job>,
}

fn pair<'a>(wanted: &'a [Job], found: &'a [Job]) -> Pairing<'a> {
    let (mut pairing, mut unpaired) = (Pairing::default(), BTreeMap::<&Task, Vec<&Job>>::new());
    for job in found.iter().rev().filter(|job| job.moves) {
        unpaired.entry(&job.task).or_default().push(job);
    }
    for job in wanted.iter().filter(|job| job.moves) {
        match unpaired.get_mut(&job.task).and_then(Vec::pop) {
            Some(copy) => pairing.pairs.push((job, copy)),
            None => pairing.missing.push(job),
        }
    }
    pairing.surplus = unpaired.into_values().flatten().collect();
    pairing
}

impl Server {
    async fn waiting_jobs(&mut self) -> Result<BTreeSet<i64>> {
        let list = self.journal_get(WAITING_KEY).await?.unwrap_or_default();
        Ok(list.split(' ').filter_map(|id| id.parse().ok()).collect())
    }

    async fn set_waiting_jobs(&mut self, ids: &BTreeSet<i64>) -> Result<()> {
        if ids.is_empty() {
            return self.journal_remove(WAITING_KEY).await;
        }
        self.journal_set(WAITING_KEY, &ids.iter().map(i64::to_string).collect::<Vec<_>>().join(" ")).await
    }

    /// Activates the jobs that wait for this side, which must be the one that has the writes.
    pub(crate) async fn resume_jobs(&mut self) -> Result<()> {
        let waiting = self.waiting_jobs().await?;
        if waiting.is_empty() {
            return Ok(());
        }
        if let Some(mut store) = JobStore::open(self).await? {
            let jobs = store.jobs().await?;
            let sql: String = jobs
                .iter()
                .filter(|job| waiting.contains(&job.id))
                .map(|job| store.set_active_sql(job, true))
                .collect();
            store.server.query(&sql).await?;
            store.server.close().await;
        }
        self.journal_remove(WAITING_KEY).await
    }
}

impl Migration<'_> {
    /// Deactivates the source's jobs, after noting them in its journal.
    pub(crate) async fn stop_source_jobs(&mut self) -> Result<()> {
        let Some(mut store) = JobStore::open(&mut self.source).await? else { return Ok(()) };
        let mut jobs = store.jobs().await?;
        jobs.retain(|job| job.moves && job.is_active);
        if !jobs.is_empty() {
            let mut waiting = self.source.waiting_jobs().await?;
            waiting.extend(jobs.iter().map(|job| job.id));
            let sql: String = jobs.iter().map(|job| store.set_active_sql(job, false)).collect();
            // Only this command can commit, so a kill cannot stop jobs after the next command has resumed them.
            let stopped = store.server.query(&format!("BEGIN; {sql}")).await;
            stopped.or_else(|error| refused(format!("cannot stop the scheduled jobs: {error}")))?;
            self.source.set_waiting_jobs(&waiting).await?;
            store.server.query("COMMIT").await?;
        }
        store.server.close().await;
        Ok(())
    }

    /// In the pause, notes in the target which of its jobs become active when it gets the writes.
    pub(crate) async fn hand_over_jobs(&mut self) -> Result<()> {
        // A job may have been scheduled just before the fence.
        self.stop_source_jobs().await?;
        let (copies, waiting) = (self.copy_jobs().await?, self.source.waiting_jobs().await?);
        let running = copies.iter().filter(|(job, _)| job.may_run && waiting.contains(&job.id));
        self.target.set_waiting_jobs(&running.map(|(_, copy)| *copy).collect()).await
    }

    /// Gives the target an inactive copy of each job, and the finished runs. Returns the jobs with the IDs of their copies.
    pub(crate) async fn copy_jobs(&mut self) -> Result<Vec<(Job, i64)>> {
        let Some(mut source) = JobStore::open(&mut self.source).await? else { return Ok(Vec::new()) };
        let mut jobs = source.jobs().await?;
        jobs.retain(|job| job.moves);
        if !jobs.is_empty()
            && self.target.is_sextant().await?
            && self.target.scheduler_database().await?.is_none()
        {
            self.target.query(CREATE_EXTENSION).await?;
        }
        let Some(mut target) = JobStore::open(&mut self.target).await? else {
            source.server.close().await;
            return match jobs.first() {
                Some(job) => refused(format!(
                    "the target has no pg_cron for {job}. Install the extension there, or unschedule the job"
                )),
                None => Ok(Vec::new()),
            };
        };
        let reserve = target.reserve_ids_sql(jobs.last().map_or(0, |job| job.id));
        target.server.query(&reserve).await?;
        // Version 0.3 published the extension's tables.
        let copies = if self.subscribed_tables().await?.iter().any(|(table, _)| table == "cron.job") {
            jobs.iter().map(|job| (job.clone(), job.id)).collect()
        } else {
            let copies = mirror(&jobs, &mut target)
                .await
                .or_else(|error| refused(format!("cannot copy the scheduled jobs: {error}")))?;
            copy_runs(&mut source, &mut target, &copies).await?;
            copies
        };
        source.server.close().await;
        target.server.close().await;
        Ok(copies)
    }
}

async fn mirror(jobs: &[Job], target: &mut JobStore) -> Result<Vec<(Job, i64)>> {
    let found = target.jobs().await?;
    let Pairing { pairs, missing, surplus } = pair(jobs, &found);
    let mut sql: String = surplus.iter().map(|job| target.remove_sql(job)).collect();
    sql.extend(
        pairs.iter().filter(|(_, copy)| copy.is_active).map(|(_, copy)| target.set_active_sql(copy, false)),
    );
    for job in missing {
        let Task { role, name, schedule, .. } = &job.task;
        if name.is_some()
            && found.iter().any(|other| !other.moves && (&other.task.role, &other.task.name) == (role, name))
        {
            return refused(format!(
                "the target uses the name of {job} for another database. Rename one of the two"
            ));
        }
        if job.is_active && !target.server.accepts_schedule("", schedule).await? {
            return refused(format!(
                "the target does not accept the schedule \"{schedule}\" of {job}. Change it"
            ));
        }
        sql += &target.add_sql(job);
    }
    target.server.query(&format!("BEGIN; {sql}")).await?;
    target.server.query("COMMIT").await?;
    let found = target.jobs().await?;
    let Pairing { pairs, missing, .. } = pair(jobs, &found);
    match missing.first() {
        Some(job) => refused(format!("the target has stored {job} differently. Shorten its name")),
        None => Ok(pairs.into_iter().map(|(job, copy)| (job.clone(), copy.id)).collect()),
    }
}

/// Copies the runs that ended after the last one that the target knows. They get new IDs, since other jobs share the table.
async fn copy_runs(source: &mut JobStore, target: &mut JobStore, copies: &[(Job, i64)]) -> Result<()> {
    const RUNS: &str = "cron.job_run_details";
    const COLUMNS: &str = "job_pid, username, command, status, return_message, start_time, end_time";
    let may_insert = format!(
        "has_table_privilege('{RUNS}', 'INSERT') AND has_sequence_privilege('cron.runid_seq', 'USAGE')"
    );
    if copies.is_empty()
        || !source.reads_all
        || !target.writes_all
        || !target.server.is_true(&may_insert).await?
    {
        return Ok(());
    }
    let known = format!(
        "BEGIN; SELECT coalesce(max(end_time), '-infinity') FROM {RUNS} WHERE database = {}",
        target.database
    );
    let known = quote_literal(target.server.row(&known).await?.text(0));
    let ids: Vec<String> = copies.iter().map(|(job, copy)| format!("({}, {copy})", job.id)).collect();
    let query = format!(
        "SELECT copy_id, {}, {COLUMNS} FROM {RUNS} JOIN (VALUES {}) ids (jobid, copy_id) USING (jobid) WHERE end_time > {known} ORDER BY runid",
        target.database,
        ids.join(", ")
    );
    copy_rows((&mut source.server, &query), &mut target.server, RUNS, &format!("jobid, database, {COLUMNS}"))
        .await?;
    target.server.query("COMMIT").await.map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_jobs_are_paired_once_and_those_of_other_databases_never() {
        let job = |id, command: &str, moves| Job {
            id,
            task: Task { command: command.to_owned(), ..Task::default() },
            moves,
            ..Job::default()
        };
        let wanted = [job(1, "a", true), job(2, "a", true), job(3, "b", false)];
        let found = [job(7, "a", false), job(8, "a", true), job(9, "b", true)];
        let Pairing { pairs, missing, surplus } = pair(&wanted, &found);
        let ids = |jobs: Vec<&Job>| jobs.iter().map(|job| job.id).collect::<Vec<_>>();
        assert_eq!(pairs.iter().map(|(job, copy)| (job.id, copy.id)).collect::<Vec<_>>(), [(1, 8)]);
        assert_eq!((ids(missing), ids(surplus)), (vec![2], vec![9]));
    }
}
