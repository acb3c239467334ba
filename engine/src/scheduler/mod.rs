//! Runs the jobs of the extension `pg_cron` on the writer. Each database with the extension has a scheduler.
//!
//! | file | purpose |
//! | --- | --- |
//! | here | starts schedulers; claims, starts and records runs |
//! | `agenda` | decides which jobs are due |
//! | `client` | sends a job's command to its session, as a client would |
//!
//! Invariant: a run starts only after the claim of its scheduled time is durable, so no time runs twice. A scheduler holds no
//! session between its transactions, so it does not keep a database from being dropped or copied.

mod agenda;
mod client;

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;

use sextant_sql::OpenDatabase;
use sextant_sql::cron::{self, ClaimedRun, Installation, RunChange};
use sextant_values::{SqlError, SqlResult, now_micros, sqlstate};
use tokio::sync::{mpsc, oneshot};

use self::agenda::Agenda;
use crate::server::{Server, WorkerSession};

/// The most jobs of one database that run at once.
const RUNNING_JOBS_MAX: usize = 32;
/// How long a scheduler waits for a row that a user has locked, before it turns to other jobs.
const LOCK_TIMEOUT: Duration = Duration::from_millis(50);
const MICROS_PER_SECOND: i64 = 1_000_000;

/// The launcher's handle on a scheduler, which stops when this is dropped.
struct Handle {
    is_needed: Arc<AtomicBool>,
    _stop: oneshot::Sender<()>,
}

/// Schedules the jobs of one database.
struct Scheduler {
    server: Arc<Server>,
    db: Arc<OpenDatabase>,
    installation: Installation,
    /// When the writer started, in seconds.
    started: i64,
    /// `None` until the runs of the previous writer are recovered.
    agenda: Option<Agenda>,
    /// The run of each job that has started and whose end is not recorded yet.
    running: HashMap<i64, i64>,
    /// The changes of runs that remain to be recorded, each with its job.
    unrecorded: Vec<(i64, RunChange)>,
    reports: mpsc::UnboundedSender<(i64, RunChange)>,
    /// The message of the last error that was logged.
    logged: String,
}

fn now_seconds() -> i64 {
    now_micros().div_euclid(MICROS_PER_SECOND)
}

async fn next_second() {
    let micros = MICROS_PER_SECOND - now_micros().rem_euclid(MICROS_PER_SECOND);
    tokio::time::sleep(Duration::from_micros(micros.unsigned_abs())).await;
}

/// Keeps a scheduler running for each database that has the extension, and sets `is_needed` while a job is active. Never returns.
pub(crate) async fn launch(server: &Arc<Server>, is_needed: &AtomicBool) {
    let (mut schedulers, started) = (HashMap::<u32, (Installation, Handle)>::new(), now_seconds());
    loop {
        let mut previous = std::mem::take(&mut schedulers);
        for db in server.database().open_databases().await {
            let Some(installation) = Installation::find(&db.catalog.view(None)) else { continue };
            let oid = db.changes.database_oid();
            let kept = previous.remove(&oid).filter(|(known, _)| *known == installation);
            schedulers.insert(
                oid,
                kept.unwrap_or_else(|| (installation, Scheduler::start(server, db, installation, started))),
            );
        }
        drop(previous);
        is_needed.store(schedulers.values().any(|(_, handle)| handle.is_needed.load(Relaxed)), Relaxed);
        next_second().await;
    }
}

impl Scheduler {
    fn start(
        server: &Arc<Server>,
        db: Arc<OpenDatabase>,
        installation: Installation,
        started: i64,
    ) -> Handle {
        let ((stop, stopped), (reports, received)) = (oneshot::channel(), mpsc::unbounded_channel());
        let handle = Handle { is_needed: Arc::new(AtomicBool::new(true)), _stop: stop };
        let scheduler = Scheduler {
            server: Arc::clone(server),
            db,
            installation,
            started,
            agenda: None,
            running: HashMap::new(),
            unrecorded: Vec::new(),
            reports,
            logged: String::new(),
        };
        server.spawn_worker(scheduler.run(received, stopped, Arc::clone(&handle.is_needed)));
        handle
    }

    async fn run(
        mut self,
        mut reports: mpsc::UnboundedReceiver<(i64, RunChange)>,
        mut stopped: oneshot::Receiver<()>,
        is_needed: Arc<AtomicBool>,
    ) {
        let mut listed_at = None;
        while !self.is_over() {
            self.unrecorded.extend(std::iter::from_fn(|| reports.try_recv().ok()));
            Box::pin(self.record_changes()).await;
            let now = now_seconds();
            if listed_at.replace(now) != Some(now) {
                let updated = Box::pin(self.update_agenda(now)).await;
                self.log_error(updated);
            }
            Box::pin(self.start_due_jobs()).await;
            is_needed.store(
                !self.running.is_empty() || self.agenda.as_ref().is_some_and(Agenda::has_work),
                Relaxed,
            );
            tokio::select! {
                biased;
                _ = &mut stopped => return,
                report = reports.recv() => self.unrecorded.extend(report),
                () = next_second() => {}
            }
        }
    }

    fn is_over(&self) -> bool {
        self.server.is_ending()
            || self.db.is_dropped()
            || Installation::find(&self.db.catalog.view(None)) != Some(self.installation)
    }

    async fn update_agenda(&mut self, now: i64) -> SqlResult<()> {
        if self.agenda.is_none() {
            let mut worker = self.open_session().await?;
            let claims = worker.supervisor().run(async {
                let claims = cron::recover(worker.session.work(LOCK_TIMEOUT)?, self.installation).await?;
                worker.session.commit_work().await.map(|()| claims)
            });
            let claims =
                claims.await?.into_iter().map(|(job, until)| (job, until.div_euclid(MICROS_PER_SECOND)));
            self.agenda = Some(Agenda::new(claims.collect(), self.started, now));
        }
        let jobs = cron::list_jobs(&self.db, self.installation).await?;
        if let Some(agenda) = &mut self.agenda {
            agenda.update(jobs, now, &self.server.cron_time_zone());
        }
        Ok(())
    }

    async fn start_due_jobs(&mut self) {
        for (time, job) in self.agenda.as_ref().map(Agenda::due).unwrap_or_default() {
            if self.running.len() < RUNNING_JOBS_MAX && !self.running.contains_key(&job) {
                let started = self.start_job(job, time).await;
                self.log_error(started);
            }
        }
    }

    async fn start_job(&mut self, job: i64, time: i64) -> SqlResult<()> {
        let mut worker = self.open_session().await?;
        let claimed = worker.supervisor().run(async {
            cron::claim_run(
                worker.session.work(LOCK_TIMEOUT)?,
                self.installation,
                job,
                time * MICROS_PER_SECOND,
            )
            .await
        });
        let claimed = claimed.await?;
        let committed = worker.supervisor().run(worker.session.commit_work()).await;
        // The job's own session may need the role's last connection.
        drop(worker);
        if let Some(agenda) = &mut self.agenda {
            agenda.mark_claimed(job);
        }
        let Some(run) = claimed else { return committed };
        self.running.insert(job, run.id);
        // If the commit was interrupted, the time may be claimed all the same, so its run is recorded as failed.
        let run = ClaimedRun { command: committed.clone().and(run.command), ..run };
        let (server, reports) = (Arc::clone(&self.server), self.reports.clone());
        self.server.spawn_worker(async move {
            // The scheduler closes the channel when the extension is dropped.
            let report = |change| drop(reports.send((job, change)));
            let outcome = Box::pin(client::run(&server, run, |pid| report(RunChange::Started(pid)))).await;
            report(RunChange::Ended(now_micros(), outcome));
        });
        committed
    }

    /// Records the changes of runs. Those that cannot be recorded now are kept for the next attempt.
    async fn record_changes(&mut self) {
        for (job, change) in std::mem::take(&mut self.unrecorded) {
            let Some(run) = self.running.get(&job).copied() else { continue };
            // The changes of a run are recorded in order.
            if self.unrecorded.iter().any(|(blocked, _)| *blocked == job) {
                self.unrecorded.push((job, change));
                continue;
            }
            let recorded = self.record(run, &change).await;
            if recorded.is_err() {
                self.unrecorded.push((job, change));
            } else if matches!(change, RunChange::Ended(..)) {
                self.running.remove(&job);
            }
            self.log_error(recorded);
        }
    }

    async fn record(&self, run: i64, change: &RunChange) -> SqlResult<()> {
        let mut worker = self.open_session().await?;
        let recorded = worker.supervisor().run(async {
            cron::record_run(worker.session.work(LOCK_TIMEOUT)?, self.installation, run, change).await?;
            worker.session.commit_work().await
        });
        recorded.await
    }

    /// Opens a session of the role that owns the extension's tables.
    async fn open_session(&self) -> SqlResult<WorkerSession> {
        let view = self.db.catalog.view(None);
        let owner = view.role(self.installation.owner(&view)).map_or("postgres", |role| &role.name);
        let database = self.db.name().unwrap_or_else(|| "postgres".into());
        let worker = self.server.open_scheduler_session(owner, &database).await?;
        if worker.database.changes.database_oid() != self.db.changes.database_oid() {
            return Err(SqlError::new(
                sqlstate::OBJECT_NOT_IN_STATE,
                "the database has been renamed or dropped",
            ));
        }
        Ok(worker)
    }

    /// Logs an error unless it repeats the previous one or only means that the work must wait.
    fn log_error(&mut self, outcome: SqlResult<()>) {
        let Err(error) = outcome else { return };
        if error.sqlstate != sqlstate::LOCK_NOT_AVAILABLE && error.message != self.logged && !self.is_over() {
            let database = self.db.name().unwrap_or_default();
            tracing::warn!(database = &*database, %error, "the scheduler of pg_cron is interrupted, and tries again");
            self.logged.clone_from(&error.message);
        }
    }
}
