//! Sessions without a client, in which the workers of subscriptions and the schedulers of jobs run. They are listed, limited and ended like all others.

use std::sync::Arc;

use sextant_node::statement;
use sextant_pages::waits;
use sextant_sql::{DatabaseConnection, LoginInfo};
use sextant_values::SqlResult;

use super::activity::Client;
use super::registry::Ticket;
use super::startup::Parameters;
use super::{Server, connection};
use crate::session::{Interrupt, Session, accounted};

/// The settings of a worker, which override those of its role and database.
const SETTINGS: [(&str, &str); 14] = [
    ("session_replication_role", "replica"),
    ("default_transaction_read_only", "off"),
    ("default_transaction_isolation", "read committed"),
    ("search_path", ""),
    ("row_security", "off"),
    ("datestyle", "ISO, MDY"),
    ("intervalstyle", "postgres"),
    ("extra_float_digits", "1"),
    ("array_nulls", "on"),
    ("xmloption", "content"),
    ("gin_fuzzy_search_limit", "0"),
    ("statement_timeout", "0"),
    ("transaction_timeout", "0"),
    ("lock_timeout", "0"),
];

/// A worker's session, which is closed when this is dropped.
pub(crate) struct WorkerSession {
    pub(crate) session: Session,
    pub(crate) database: DatabaseConnection,
    ticket: Ticket,
}

/// Runs the work of a session within its memory limits, until the session is cancelled or terminated.
pub(crate) struct Supervisor {
    account: Arc<sextant_resources::Account>,
    interrupt: Arc<Interrupt>,
}

impl Server {
    /// Starts a worker for each subscription that needs one. Never returns.
    pub async fn run_subscriptions(self: &Arc<Server>) {
        crate::subscription::launch(self).await;
    }

    pub(crate) fn spawn_worker(&self, work: impl Future<Output = ()> + Send + 'static) {
        self.threads.spawn_task(work);
    }

    /// Whether the server has begun to end its sessions.
    pub(crate) fn is_ending(&self) -> bool {
        self.registry.is_ending()
    }

    /// Opens a subscription's session of the role `user` in the database `database`.
    pub(crate) async fn open_worker_session(
        self: &Arc<Server>,
        user: &str,
        database: &str,
        application: &str,
    ) -> SqlResult<WorkerSession> {
        let login = sextant_sql::lookup_login(&self.database, user, database)?;
        let mut worker = self.open_without_client(login, database, application).await?;
        worker.session.become_subscription_worker();
        Ok(worker)
    }

    /// Opens a session in which a scheduler records the runs of jobs. The role's own connection limit does not apply.
    pub(crate) async fn open_scheduler_session(
        self: &Arc<Server>,
        user: &str,
        database: &str,
    ) -> SqlResult<WorkerSession> {
        let login = LoginInfo {
            connection_limit: None,
            ..sextant_sql::lookup_login(&self.database, user, database)?
        };
        self.open_without_client(login, database, "pg_cron scheduler").await
    }

    async fn open_without_client(
        self: &Arc<Server>,
        mut login: LoginInfo,
        database: &str,
        application: &str,
    ) -> SqlResult<WorkerSession> {
        login.can_login = true;
        let user = login.name.as_str();
        let client = Client {
            user: user.to_owned(),
            database: database.to_owned(),
            application: application.to_owned(),
            addr: None,
            encryption: None,
        };
        let ticket = self.registry.admit(client, &login)?;
        let connection = self.database.connect(database, true).await?;
        let mut session = connection::open(
            self,
            &connection,
            &Parameters::without_client(user, database),
            &login,
            &ticket,
        )?;
        for (name, value) in SETTINGS.into_iter().chain([("application_name", application)]) {
            session.apply_server_default(name, value)?;
        }
        session.refresh();
        Ok(WorkerSession { session, database: connection, ticket })
    }
}

impl WorkerSession {
    pub(crate) fn pid(&self) -> i32 {
        self.ticket.process
    }

    pub(crate) fn supervisor(&self) -> Supervisor {
        Supervisor { account: self.session.account(), interrupt: Arc::clone(&self.ticket.interrupt) }
    }
}

impl Drop for WorkerSession {
    fn drop(&mut self) {
        self.session.close();
    }
}

impl Supervisor {
    pub(crate) async fn run<T>(self, work: impl Future<Output = SqlResult<T>>) -> SqlResult<T> {
        let work =
            accounted(self.account, statement::with_statement_ids(waits::track_wait_times(Box::pin(work))));
        tokio::select! {
            biased;
            end = self.interrupt.wait_for_termination(false) => Err(end.error()),
            error = self.interrupt.wait_for_statement_interrupt() => Err(error),
            done = work => done,
        }
    }
}
