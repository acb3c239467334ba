//! The workers of subscriptions. Each enabled subscription has one, which first has its new tables copied and then applies changes.
//!
//! | file | purpose |
//! | --- | --- |
//! | here | starts workers, and restarts them after errors |
//! | `copy` | the initial copy of tables, several at a time |
//! | `apply` | receives transactions, commits them in batches and reports progress |
//! | `schedule` | decides which changes are left out or share a statement |
//! | `targets` | maps the publisher's tables to local ones |
//! | `target` | turns changed rows into a statement on the local table |
//! | `identity` | decides how the row of an UPDATE or DELETE is found |
//! | `owner` | decides as which role a table's code runs |
//!
//! Invariants: the publisher's position is stored by the transaction that applies the changes, and a table's position by the one
//! that copies it. A position is reported to the publisher only when it is durable. So no crash loses or repeats a change.

mod apply;
mod copy;
mod identity;
mod metrics;
mod owner;
mod schedule;
mod target;
mod targets;

use std::sync::Arc;
use std::time::Duration;

pub(crate) use metrics::register as register_metrics;
use sextant_logical::WorkerPermit;
use sextant_redo::Lsn;
use sextant_sql::catalog::{ObjectAddress, Subscription};
use sextant_tables::txn::{Isolation, RowLock};
use sextant_values::{SqlError, SqlResult, now_micros};

use crate::server::{Server, WorkerSession};

/// The first and the longest pause after an error.
const RETRY_MIN: Duration = Duration::from_millis(100);
const RETRY_MAX: Duration = Duration::from_secs(5);

/// What a worker and its copying helpers share during one attempt.
struct Job {
    server: Arc<Server>,
    permit: Arc<WorkerPermit>,
    subscription: Subscription,
    owner: String,
    database: String,
}

/// Starts the workers that are requested, and keeps the metrics up to date. Never returns.
pub(crate) async fn launch(server: &Arc<Server>) {
    let workers = &server.database().changes.log.workers;
    loop {
        if let Ok(permit) = tokio::time::timeout(Duration::from_secs(1), workers.next_permit()).await {
            server.spawn_worker(run(Arc::clone(server), Arc::new(permit)));
        }
        metrics::publish(&workers.running());
    }
}

async fn run(server: Arc<Server>, permit: Arc<WorkerPermit>) {
    tokio::select! {
        biased;
        () = permit.stopped() => {}
        () = Box::pin(run_attempts(&server, &permit)) => {}
    }
}

async fn run_attempts(server: &Arc<Server>, permit: &Arc<WorkerPermit>) {
    let (mut pause, mut commits_singly_until, status) = (RETRY_MIN, Lsn::ZERO, &permit.state.status);
    while !server.is_ending() {
        let job = match Job::read(server, permit).await {
            Ok(Some(job)) => Arc::new(job),
            Ok(None) => return,
            Err(error) => {
                tracing::warn!(%error, "cannot read a subscription; its worker tries again");
                tokio::time::sleep(RETRY_MAX).await;
                continue;
            }
        };
        let applied = status.borrow().applied;
        let outcome = job.attempt(&mut commits_singly_until).await;
        status.send_modify(|status| (status.pid, status.is_streaming) = (None, false));
        let Some(error) = outcome.err().filter(|_| !server.is_ending()) else { continue };
        job.report(&error);
        if job.subscription.disables_on_error && !is_transient(&error) && job.disable().await.is_ok() {
            tracing::warn!(
                subscription = job.subscription.name,
                "the subscription is disabled because of an error"
            );
            return;
        }
        pause = if status.borrow().applied > applied { RETRY_MIN } else { RETRY_MAX.min(pause * 2) };
        tokio::time::sleep(pause).await;
    }
}

/// Whether an error comes from a connection, a deadlock, a lack of resources or an interruption, rather than from the data.
fn is_transient(error: &SqlError) -> bool {
    ["08", "40", "53", "57"].iter().any(|class| error.sqlstate.starts_with(class))
}

impl Job {
    /// Reads the subscription once no statement is changing it. Returns `None` if it is dropped or disabled.
    async fn read(server: &Arc<Server>, permit: &Arc<WorkerPermit>) -> SqlResult<Option<Job>> {
        let (first, oid) = (server.database(), permit.key.subscription);
        let view = first.catalog.view(None);
        let db = match view.database(permit.key.database) {
            Some(listed) => first.open_sibling(listed).await?,
            None if view.has_database_list() => return Ok(None),
            None => Arc::clone(first),
        };
        db.catalog
            .lock_subscription(&mut db.txns.begin(Isolation::ReadCommitted), oid, RowLock::KeyShare)
            .await?;
        let view = db.catalog.view(None);
        db.catalog.wait_until_durable().await?;
        let owner = view
            .role(view.owner_of(ObjectAddress::Subscription(oid)))
            .map_or("postgres", |role| &role.name)
            .to_owned();
        let database = db.name().as_deref().unwrap_or("postgres").to_owned();
        let subscription = db.subscriptions(&view).find(|one| one.oid == oid && one.is_enabled);
        Ok(subscription.map(|subscription| Job {
            server: Arc::clone(server),
            permit: Arc::clone(permit),
            subscription,
            owner,
            database,
        }))
    }

    async fn open_session(&self) -> SqlResult<WorkerSession> {
        self.server
            .open_worker_session(
                &self.owner,
                &self.database,
                &format!("subscription {}", self.subscription.name),
            )
            .await
    }

    /// Copies and applies until an error occurs. Returns `Ok` to be started again at once.
    async fn attempt(self: &Arc<Job>, commits_singly_until: &mut Lsn) -> SqlResult<()> {
        let mut worker = self.open_session().await?;
        self.permit.state.status.send_modify(|status| status.pid = Some(worker.pid()));
        let supervisor = worker.supervisor();
        let work = async {
            let copied = copy::copy_new_tables(self, &worker.session.catalog_snapshot()).await;
            copied.inspect_err(|_| self.permit.state.status.send_modify(|status| status.copy_errors += 1))?;
            let applied = apply::apply_changes(self, &mut worker, commits_singly_until).await;
            applied.inspect_err(|_| self.permit.state.status.send_modify(|status| status.apply_errors += 1))
        };
        supervisor.run(work).await
    }

    /// Shows an error in `sextant_subscriptions`, and logs it unless it repeats the last one.
    fn report(&self, error: &SqlError) {
        metrics::ERRORS.inc();
        let mut is_new = true;
        self.permit.state.status.send_modify(|status| {
            let before = status.last_error.replace((now_micros(), error.clone()));
            is_new = before.is_none_or(|(_, before)| {
                (&before.message, &before.context) != (&error.message, &error.context)
            });
        });
        if is_new {
            tracing::warn!(
                subscription = self.subscription.name,
                database = self.database,
                sqlstate = error.sqlstate,
                error = error.message,
                detail = error.detail,
                context = error.context,
                hint = error.hint,
                "a subscription is interrupted; the publisher keeps its changes, and the worker tries again"
            );
        }
    }

    async fn disable(&self) -> SqlResult<()> {
        let mut worker = self.open_session().await?;
        let Some(stored) = worker.session.catalog_snapshot().subscription(self.subscription.oid) else {
            return Ok(());
        };
        let disabled = Subscription { is_enabled: false, ..stored };
        worker.database.catalog.put_object(worker.session.transaction()?, disabled.to_catalog_row()).await?;
        worker.session.commit_work().await
    }
}
