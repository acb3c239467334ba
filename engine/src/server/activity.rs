//! Tracks each session's current activity for `/activity`, `/health` and `/metrics`. Names and states follow PostgreSQL's
//! pg_stat_activity.

use std::net::SocketAddr;
use std::sync::{Arc, OnceLock, Weak};
use std::time::{Duration, Instant};

use serde::Serialize;
use sextant_pages::wait_events::WaitSlot;
use sextant_resources::sync::Mutex;
use sextant_sql::{Database, LoginInfo, SessionTimes, TlsInfo};
use sextant_tables::stats::progress::ProgressSlot;
use sextant_tables::stats::{DatabaseCounter, DatabaseStats};
use sextant_tables::txn::LockOwner;

use super::wall_clock::WallClock;

/// The maximum number of characters shown of a statement.
const QUERY_CHARS_MAX: usize = 1024;

/// A session's current activity. The session updates it and the registry reads it.
#[derive(Debug)]
pub struct Activity {
    now: Mutex<Now>,
    /// The session's identity in the lock table.
    owner: Mutex<Option<LockOwner>>,
    /// The statistics of the session's database, which count the time in each state.
    stats: OnceLock<Arc<DatabaseStats>>,
    /// The session's database, and the OID of its login role unless the client's user name is no role.
    login: OnceLock<(Weak<Database>, Option<u32>)>,
    /// The current client's SYSTEM_USER, if an identity provider or a directory has given it.
    provided_identity: Mutex<Option<String>>,
    pub(crate) progress: ProgressSlot,
    pub(super) waits: WaitSlot,
}

#[derive(Debug)]
struct Now {
    /// When the session began.
    began: Instant,
    state: State,
    /// When the current state was entered.
    since: Instant,
    /// When the most recent statement began, once it has ended.
    last_query_start: Option<Instant>,
    /// When the current transaction began, unless that is `since` or none is open.
    block_since: Option<Instant>,
    /// Whether the transaction block had failed when the session last became idle.
    is_aborted: bool,
    /// The number of locks held while idle in a transaction.
    locks: usize,
    /// The running statement, or the most recent one.
    query: Option<Arc<str>>,
    /// The current `application_name`, once the session has published it.
    application: Option<String>,
    /// The client to which a router has handed the session.
    pooled_client: Option<SocketAddr>,
    /// The value of `sextant.as_of`, and since when it has been set.
    as_of: Option<(Arc<str>, Instant)>,
}

/// PostgreSQL's states of a session.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub enum State {
    /// A statement is running.
    #[serde(rename = "active")]
    Active,
    /// The session is waiting for its client.
    #[serde(rename = "idle")]
    Idle,
    /// The session is waiting for its client inside a transaction block.
    #[serde(rename = "idle in transaction")]
    IdleInTransaction,
}

impl State {
    /// Returns the state's name in pg_stat_activity.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            State::Active => "active",
            State::Idle => "idle",
            State::IdleInTransaction => "idle in transaction",
        }
    }
}

/// A snapshot of one session, like a row of pg_stat_activity.
#[derive(Debug, Clone, Serialize)]
pub struct SessionActivity {
    /// The process ID sent in BackendKeyData.
    pub pid: i32,
    /// The user name.
    pub user: String,
    /// The database name.
    pub database: String,
    /// The session's `application_name`.
    pub application: String,
    /// The client's address.
    pub client: Option<SocketAddr>,
    /// The age of the connection, in seconds.
    pub connected_s: f64,
    /// The session's current state.
    pub state: State,
    /// The time spent in the current state, in seconds.
    pub state_s: f64,
    /// The age in seconds of the transaction block, or of the statement outside a block. Null if neither is open.
    pub transaction_s: Option<f64>,
    /// The number of locks held while idle in a transaction.
    pub locks: usize,
    /// The running statement, or the most recent one.
    pub query: Option<String>,
}

/// The client details of a session, as of its login.
#[derive(Debug, Clone, Default)]
pub(super) struct Client {
    pub(super) user: String,
    pub(super) database: String,
    pub(super) application: String,
    pub(super) addr: Option<SocketAddr>,
    pub(super) encryption: Option<Arc<TlsInfo>>,
}

impl Default for Activity {
    fn default() -> Activity {
        let began = Instant::now();
        let now = Now {
            began,
            state: State::Idle,
            since: began,
            last_query_start: None,
            block_since: None,
            is_aborted: false,
            locks: 0,
            query: None,
            application: None,
            pooled_client: None,
            as_of: None,
        };
        Activity {
            now: Mutex::new(now),
            owner: Mutex::default(),
            stats: OnceLock::new(),
            login: OnceLock::new(),
            provided_identity: Mutex::default(),
            progress: ProgressSlot::default(),
            waits: WaitSlot::default(),
        }
    }
}

impl Now {
    fn transaction_start(&self) -> Option<Instant> {
        self.block_since.or((self.state == State::Active).then_some(self.since))
    }

    fn show(
        &self,
        pid: i32,
        client: &Client,
        (user, database): (String, String),
        at: Instant,
    ) -> SessionActivity {
        let age = |since: Instant| at.saturating_duration_since(since).as_secs_f64();
        SessionActivity {
            pid,
            user,
            database,
            application: self.application.as_ref().unwrap_or(&client.application).clone(),
            client: self.pooled_client.or(client.addr),
            connected_s: age(self.began),
            state: self.state,
            state_s: age(self.since),
            transaction_s: self.transaction_start().map(age),
            locks: self.locks,
            query: self.query.as_ref().map(|query| query.chars().take(QUERY_CHARS_MAX).collect()),
        }
    }
}

impl Activity {
    /// Sets the session's identity in the lock table.
    pub fn set_lock_owner(&self, owner: LockOwner) {
        *self.owner.lock() = Some(owner);
    }

    /// Counts the session, and from now on its time, in the statistics of its database.
    pub(crate) fn count_in(&self, stats: Arc<DatabaseStats>) {
        stats.add(DatabaseCounter::Sessions, 1);
        let _ = self.stats.set(stats);
    }

    /// Records the session's database and role, whose names may change.
    pub(super) fn identify(&self, database: &Arc<Database>, login: &LoginInfo) {
        self.login.get_or_init(|| (Arc::downgrade(database), login.is_role.then_some(login.role)));
    }

    /// Returns the present names of the session's login role and database, or else the given ones, which it logged in with.
    pub(crate) fn present_names(&self, user: &str, database: &str) -> (String, String) {
        let known = self.login.get().and_then(|(open, role)| Some((open.upgrade()?, *role)));
        let Some((open, role)) = known else { return (user.to_owned(), database.to_owned()) };
        let view = open.catalog.view(None);
        let user = role.and_then(|role| view.role(role)).map_or(user, |role| &role.name);
        (user.to_owned(), open.name().as_deref().unwrap_or(database).to_owned())
    }

    fn change_state(&self, now: &mut Now, state: State) {
        let (before, since) = (now.state, now.since);
        (now.state, now.since) = (state, Instant::now());
        let counter = match before {
            State::Active => DatabaseCounter::ActiveMicros,
            State::IdleInTransaction => DatabaseCounter::IdleInTransactionMicros,
            _ => DatabaseCounter::IdleMicros,
        };
        if let Some(stats) = self.stats.get() {
            stats.add(counter, now.since.saturating_duration_since(since).as_micros() as u64);
        }
    }

    /// Returns the session's identity in the lock table.
    pub(super) fn owner(&self) -> Option<LockOwner> {
        *self.owner.lock()
    }

    pub(super) fn state(&self) -> State {
        self.now.lock().state
    }

    /// Returns the session's current `application_name`.
    pub(super) fn application(&self, client: &Client) -> String {
        self.now.lock().application.as_ref().unwrap_or(&client.application).clone()
    }

    /// Publishes the session's current `application_name`.
    pub(crate) fn set_application(&self, name: &str) {
        name.clone_into(self.now.lock().application.get_or_insert_default());
    }

    /// Records that the session now belongs to another client.
    pub(crate) fn switch_client(&self, address: Option<SocketAddr>) {
        let mut now = self.now.lock();
        (now.pooled_client, now.query, now.last_query_start) = (address, None, None);
    }

    pub(crate) fn set_provided_identity(&self, system_user: String) {
        *self.provided_identity.lock() = Some(system_user);
    }

    pub(crate) fn provided_identity(&self) -> Option<String> {
        self.provided_identity.lock().clone()
    }

    pub(crate) fn pooled_client(&self) -> Option<SocketAddr> {
        self.now.lock().pooled_client
    }

    /// Records the past time that the session views, if any.
    pub(crate) fn set_as_of(&self, time: Option<&str>) {
        self.now.lock().as_of = time.map(|time| (time.into(), Instant::now()));
    }

    pub(super) fn as_of(&self) -> Option<(Arc<str>, Instant)> {
        self.now.lock().as_of.clone()
    }

    /// Returns the OID of the session's database.
    pub(super) fn database_oid(&self) -> Option<u32> {
        Some(self.login.get()?.0.upgrade()?.txns.database_oid())
    }

    /// Marks the session as running `query`.
    pub fn mark_running(&self, query: &Arc<str>) {
        let mut now = self.now.lock();
        if !now.query.as_ref().is_some_and(|known| Arc::ptr_eq(known, query)) {
            now.query = Some(Arc::clone(query));
        }
        if now.state == State::Active && now.block_since.is_none() {
            now.block_since = Some(now.since);
        }
        self.change_state(&mut now, State::Active);
    }

    /// Records the end of a transaction block, so that one that begins in the same request has its own age.
    pub(crate) fn end_block(&self) {
        self.now.lock().block_since = None;
    }

    /// Returns the running statement.
    pub(crate) fn running_query(&self) -> Option<Arc<str>> {
        let now = self.now.lock();
        now.query.clone().filter(|_| now.state == State::Active)
    }

    /// Returns the running statement, or the most recent one.
    #[must_use]
    pub fn query(&self) -> Option<Arc<str>> {
        self.now.lock().query.clone()
    }

    /// Marks the session as idle. `locks_in_block` is the number of locks that its transaction block holds, or `None` outside a
    /// block.
    pub fn mark_idle(&self, locks_in_block: Option<usize>) {
        self.mark_waiting(locks_in_block, false);
    }

    /// Like [`Activity::mark_idle`], and records whether the transaction block has failed.
    pub(crate) fn mark_waiting(&self, locks_in_block: Option<usize>, is_aborted: bool) {
        let mut now = self.now.lock();
        if now.state == State::Active {
            now.last_query_start = Some(now.since);
        }
        let Some(locks) = locks_in_block else {
            (now.locks, now.block_since) = (0, None);
            return self.change_state(&mut now, State::Idle);
        };
        let began = now.transaction_start();
        self.change_state(&mut now, State::IdleInTransaction);
        (now.locks, now.block_since, now.is_aborted) = (locks, began.or(Some(now.since)), is_aborted);
    }

    /// Returns a snapshot of the session, with ages measured at `at`.
    pub(super) fn show(&self, pid: i32, client: &Client, at: Instant) -> SessionActivity {
        let names = self.present_names(&client.user, &client.database);
        self.now.lock().show(pid, client, names, at)
    }

    /// Like [`Activity::show`], with the state and the times of `pg_stat_activity`.
    pub(super) fn show_in_sql(
        &self,
        pid: i32,
        client: &Client,
        at: Instant,
        clock: WallClock,
    ) -> (SessionActivity, &'static str, SessionTimes) {
        let names = self.present_names(&client.user, &client.database);
        let now = self.now.lock();
        let query_start = if now.state == State::Active { Some(now.since) } else { now.last_query_start };
        let times = SessionTimes {
            backend_start: clock.time_of(now.began),
            xact_start: now.transaction_start().map(|start| clock.time_of(start)),
            query_start: query_start.map(|start| clock.time_of(start)),
            state_change: clock.time_of(now.since),
        };
        let state = match now.state {
            State::IdleInTransaction if now.is_aborted => "idle in transaction (aborted)",
            state => state.name(),
        };
        (now.show(pid, client, names, at), state, times)
    }

    /// Returns how long the session has been idle in a transaction that holds locks, and the age of its transaction.
    pub(super) fn ages(&self, at: Instant) -> (Option<Duration>, Option<Duration>) {
        let now = self.now.lock();
        let age = |since: Instant| at.saturating_duration_since(since);
        let holds = now.state == State::IdleInTransaction && now.locks > 0;
        (holds.then(|| age(now.since)), now.transaction_start().map(age))
    }
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `SessionActivity`")]
pub use self::SessionActivity as Shown;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_transaction_is_as_old_as_its_block() {
        let activity = Activity::default();
        let later = |s| Instant::now() + Duration::from_secs(s);
        assert_eq!(activity.ages(later(5)), (None, None));
        activity.mark_running(&"BEGIN".into());
        activity.mark_idle(Some(0));
        let (idle, open) = activity.ages(later(5));
        assert!(idle.is_none() && open >= Some(Duration::from_secs(5)), "it holds nothing up");
        activity.mark_running(&"UPDATE t SET a = 1".into());
        activity.mark_idle(Some(2));
        let shown = activity.show(7, &Client::default(), later(9));
        assert_eq!((shown.state, shown.locks), (State::IdleInTransaction, 2));
        assert_eq!(shown.query.as_deref(), Some("UPDATE t SET a = 1"));
        assert!(activity.ages(later(9)).0 >= Some(Duration::from_secs(9)));
        activity.mark_running(&"COMMIT".into());
        activity.mark_idle(None);
        assert_eq!(activity.ages(later(9)), (None, None));
    }
}
