//! Runs one DDL form beside traffic. A statement counts as waiting once `pg_blocking_pids` names another session of
//! the test, so neither a slow host nor background work changes an answer.

use std::pin::{Pin, pin};
use std::sync::Arc;
use std::time::Duration;

use tokio::time::timeout;
use tokio_postgres::error::SqlState;
use tokio_postgres::{Client, Error};

use crate::isolation::player::ScriptTarget;

const POLL_INTERVAL: Duration = Duration::from_millis(5);
const DEADLINE: Duration = Duration::from_secs(60);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Order {
    DdlFirst = 1,
    TrafficFirst = 2,
}

/// What ends the wait of the second statement.
#[derive(Clone, Copy)]
enum Stop {
    Cancel,
    LockTimeout,
}

struct Session {
    client: Arc<Client>,
    pid: i32,
}

impl Session {
    async fn open(server: &impl ScriptTarget) -> Session {
        let client = server.connect().await;
        let pid = client.query_one("select pg_backend_pid()", &[]).await.expect("a pid").get(0);
        Session { client, pid }
    }

    async fn run(&self, sql: &str) {
        self.client.batch_execute(sql).await.unwrap_or_else(|error| panic!("{sql}: {error:?}"));
    }
}

pub(super) struct Stage {
    admin: Session,
    application: Session,
    /// Observes the other two, and holds the lock that stops a form outside a transaction block.
    observer: Session,
    schema: String,
}

/// Returns the lock that stops a form midway, if the form cannot run in a transaction block.
fn obstacle(form: &str) -> Option<&str> {
    form.split_once(" -- behind ").map(|(_, lock)| lock)
}

impl Stage {
    pub(super) async fn open(server: &impl ScriptTarget, schema: String) -> Stage {
        let (admin, application) = (Session::open(server).await, Session::open(server).await);
        admin.run(&schema).await;
        Stage { admin, application, observer: Session::open(server).await, schema }
    }

    /// Makes PostgreSQL take its fewest locks. It takes more for generic plans, and to fill its caches.
    pub(super) async fn warm_up_postgres(&self, traffic: &[&str]) {
        self.application.run("set plan_cache_mode = force_custom_plan").await;
        self.application.run(&format!("begin; {}; rollback", traffic.join("; "))).await;
    }

    pub(super) async fn accepts(&self, form: &str) -> bool {
        self.begin_ddl(form).await;
        let result = self.admin.client.batch_execute(form).await;
        self.undo_ddl(form).await;
        result.is_ok()
    }

    /// Returns the statements of `traffic` that wait for the form, or that it waits for.
    pub(super) async fn conflicts<'t>(&self, form: &str, order: Order, traffic: &[&'t str]) -> Vec<&'t str> {
        let together = traffic.join("; ");
        match self.waiting(form, order, &[together.as_str()], Stop::Cancel).await.is_empty() {
            true => Vec::new(),
            false => self.waiting(form, order, traffic, Stop::Cancel).await,
        }
    }

    /// Returns the forms that may wait for `traffic`, which runs only once for all of them.
    pub(super) async fn without_passing<'f>(&self, forms: &[&'f str], traffic: &[&str]) -> Vec<&'f str> {
        let together = traffic.join("; ");
        let (mut left, in_block): (Vec<&str>, Vec<&str>) =
            forms.iter().copied().partition(|form| obstacle(form).is_some());
        self.application.run(&format!("begin; {together}")).await;
        for form in in_block {
            self.begin_ddl(form).await;
            left.extend(self.waits(&self.admin, (form, &together), Stop::Cancel).await.then_some(form));
            self.undo_ddl(form).await;
        }
        self.application.run("rollback").await;
        left
    }

    /// Whether `lock_timeout` ends the second statement. Panics if that statement does not end at all.
    pub(super) async fn times_out(&self, form: &str, order: Order, sql: &str) -> bool {
        !self.waiting(form, order, &[sql], Stop::LockTimeout).await.is_empty()
    }

    async fn waiting<'t>(&self, form: &str, order: Order, traffic: &[&'t str], stop: Stop) -> Vec<&'t str> {
        let mut found = Vec::new();
        if order == Order::TrafficFirst {
            for sql in traffic {
                self.application.run(&format!("begin; {sql}")).await;
                self.begin_ddl(form).await;
                found.extend(self.waits(&self.admin, (form, sql), stop).await.then_some(*sql));
                self.application.run("rollback").await;
                self.undo_ddl(form).await;
            }
            return found;
        }
        if let Some(lock) = obstacle(form) {
            self.observer.run(&format!("begin; lock table {lock}")).await;
        }
        self.begin_ddl(form).await;
        let mut ddl = pin!(self.admin.client.batch_execute(form));
        let ended = self.until_blocked(&self.admin, form, ddl.as_mut()).await;
        for sql in traffic {
            self.application.run("begin").await;
            found.extend(self.waits(&self.application, (sql, form), stop).await.then_some(*sql));
            self.application.run("rollback").await;
        }
        self.observer.run("rollback").await;
        let result = if let Some(result) = ended { result } else { ddl.await };
        result.unwrap_or_else(|error| panic!("{form}: {error:?}"));
        self.undo_ddl(form).await;
        found
    }

    async fn begin_ddl(&self, form: &str) {
        if obstacle(form).is_none() {
            self.admin.run("begin").await;
        }
    }

    async fn undo_ddl(&self, form: &str) {
        self.admin.run("rollback; reset lock_timeout").await;
        // The other forms outside a transaction block leave the definitions as they were.
        if obstacle(form).is_some() && form.contains("concurrently") {
            self.admin.run(&self.schema).await;
        }
    }

    /// Runs `sql` while the transaction of `first` is open, and returns whether it had to be stopped.
    async fn waits(&self, session: &Session, (sql, first): (&str, &str), stop: Stop) -> bool {
        let mut statement = pin!(session.client.batch_execute(sql));
        let (result, expected) = match stop {
            Stop::LockTimeout => {
                session.run("set lock_timeout = 1").await;
                (timeout(DEADLINE, statement).await, SqlState::LOCK_NOT_AVAILABLE)
            }
            Stop::Cancel => match self.until_blocked(session, sql, statement.as_mut()).await {
                Some(result) => (Ok(result), SqlState::QUERY_CANCELED),
                None => {
                    self.observer.run(&format!("select pg_cancel_backend({})", session.pid)).await;
                    (timeout(DEADLINE, statement).await, SqlState::QUERY_CANCELED)
                }
            },
        };
        match result {
            Ok(Ok(())) => false,
            Ok(Err(error)) if error.code() == Some(&expected) => true,
            other => panic!("{sql}\nafter {first}: {other:?}"),
        }
    }

    /// Returns the result of a statement, or `None` once it waits for another session of the test.
    async fn until_blocked(
        &self,
        session: &Session,
        sql: &str,
        mut statement: Pin<&mut impl Future<Output = Result<(), Error>>>,
    ) -> Option<Result<(), Error>> {
        let pids = [self.admin.pid, self.application.pid, self.observer.pid];
        let is_blocked = format!("select pg_blocking_pids({}) && array{pids:?}", session.pid);
        let watch = async {
            let mut pause = POLL_INTERVAL;
            loop {
                if let Ok(result) = timeout(pause, statement.as_mut()).await {
                    return Some(result);
                }
                if self.observer.client.query_one(is_blocked.as_str(), &[]).await.expect("blockers").get(0) {
                    return None;
                }
                pause += POLL_INTERVAL;
            }
        };
        timeout(DEADLINE, watch).await.unwrap_or_else(|_| panic!("{sql} neither ends nor shows as blocked"))
    }
}
