//! What a session does now, for `/activity`, `/health` and `/metrics`. Words and states are those of PostgreSQL's
//! pg_stat_activity.

use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use serde::Serialize;
use sextant_sql::Encryption;
use sextant_tables::txn::Owner;

/// Characters of a statement that are shown.
const QUERY_CHARS_MAX: usize = 1024;

/// Shared between the session, which says what it does, and its place in the registry.
#[derive(Debug)]
pub struct Activity {
    now: Mutex<Now>,
    /// What the session is in the lock table.
    owner: OnceLock<Owner>,
}

#[derive(Debug)]
struct Now {
    /// When the session began.
    began: Instant,
    state: State,
    /// Since when.
    since: Instant,
    /// When its transaction block began.
    block_since: Option<Instant>,
    /// Locks that an idle transaction holds.
    locks: usize,
    /// The statement that runs, or the last one.
    query: Option<Arc<str>>,
}

/// PostgreSQL's states of a session.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub enum State {
    /// A statement runs.
    #[serde(rename = "active")]
    Active,
    /// It waits for its client.
    #[serde(rename = "idle")]
    Idle,
    /// The same, with an open transaction.
    #[serde(rename = "idle in transaction")]
    IdleInTransaction,
}

impl State {
    /// PostgreSQL's word.
    #[must_use]
    pub fn word(self) -> &'static str {
        match self {
            State::Active => "active",
            State::Idle => "idle",
            State::IdleInTransaction => "idle in transaction",
        }
    }
}

/// A session, as it is shown.
#[derive(Debug, Clone, Serialize)]
pub struct Shown {
    /// What BackendKeyData calls the process.
    pub pid: i32,
    /// Who.
    pub user: String,
    /// In which database.
    pub database: String,
    /// `application_name` as the client gave it at the start.
    pub application: String,
    /// Where the client is.
    pub client: Option<SocketAddr>,
    /// For how long it has been connected, in seconds.
    pub connected_s: f64,
    /// What it does.
    pub state: State,
    /// For how long, in seconds.
    pub state_s: f64,
    /// How long its transaction block or its statement outside of one has been open, in seconds; null when neither is.
    pub transaction_s: Option<f64>,
    /// Locks that an idle transaction holds.
    pub locks: usize,
    /// The statement that runs, or the last one.
    pub query: Option<String>,
}

/// Who a session belongs to.
#[derive(Debug, Clone, Default)]
pub(super) struct Client {
    pub(super) user: String,
    pub(super) database: String,
    pub(super) application: String,
    pub(super) addr: Option<SocketAddr>,
    pub(super) encryption: Option<Arc<Encryption>>,
}

impl Default for Activity {
    fn default() -> Activity {
        let began = Instant::now();
        let now = Now { began, state: State::Idle, since: began, block_since: None, locks: 0, query: None };
        Activity { now: Mutex::new(now), owner: OnceLock::new() }
    }
}

impl Activity {
    /// Says what the session is in the lock table.
    pub fn belongs_to(&self, owner: Owner) {
        // There is one session for each.
        let _ = self.owner.set(owner);
    }

    /// What it is there.
    pub(super) fn owner(&self) -> Option<Owner> {
        self.owner.get().copied()
    }

    /// A statement runs.
    pub fn runs(&self, query: &Arc<str>) {
        let mut now = self.now.lock();
        now.query = Some(Arc::clone(query));
        (now.state, now.since) = (State::Active, Instant::now());
    }

    /// The statement that runs, or the last one.
    #[must_use]
    pub fn query(&self) -> Option<Arc<str>> {
        self.now.lock().query.clone()
    }

    /// The session waits for its client, outside of a transaction block or in one that holds so many locks.
    pub fn waits(&self, locks_in_block: Option<usize>) {
        let mut now = self.now.lock();
        (now.state, now.since) = match locks_in_block {
            None => (State::Idle, Instant::now()),
            Some(_) => (State::IdleInTransaction, Instant::now()),
        };
        now.locks = locks_in_block.unwrap_or(0);
        now.block_since = locks_in_block.and(now.block_since).or(locks_in_block.map(|_| now.since));
    }

    /// As it is at `at`.
    pub(super) fn show(&self, pid: i32, client: &Client, at: Instant) -> Shown {
        let now = self.now.lock();
        let age = |since: Instant| at.saturating_duration_since(since).as_secs_f64();
        let statement = (now.state == State::Active).then_some(now.since);
        Shown {
            pid,
            user: client.user.clone(),
            database: client.database.clone(),
            application: client.application.clone(),
            client: client.addr,
            connected_s: age(now.began),
            state: now.state,
            state_s: age(now.since),
            transaction_s: now.block_since.or(statement).map(age),
            locks: now.locks,
            query: now.query.as_ref().map(|query| query.chars().take(QUERY_CHARS_MAX).collect()),
        }
    }

    /// How long it has been idle in a transaction that holds locks, and how long its transaction has been open.
    pub(super) fn ages(&self, at: Instant) -> (Option<Duration>, Option<Duration>) {
        let now = self.now.lock();
        let age = |since: Instant| at.saturating_duration_since(since);
        let holds = now.state == State::IdleInTransaction && now.locks > 0;
        let statement = (now.state == State::Active).then_some(now.since);
        (holds.then(|| age(now.since)), now.block_since.or(statement).map(age))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_transaction_is_as_old_as_its_block() {
        let activity = Activity::default();
        let later = |s| Instant::now() + Duration::from_secs(s);
        assert_eq!(activity.ages(later(5)), (None, None));
        activity.runs(&"BEGIN".into());
        activity.waits(Some(0));
        let (idle, open) = activity.ages(later(5));
        assert!(idle.is_none() && open >= Some(Duration::from_secs(5)), "it holds nothing up");
        activity.runs(&"UPDATE t SET a = 1".into());
        activity.waits(Some(2));
        let shown = activity.show(7, &Client::default(), later(9));
        assert_eq!((shown.state, shown.locks), (State::IdleInTransaction, 2));
        assert_eq!(shown.query.as_deref(), Some("UPDATE t SET a = 1"));
        assert!(activity.ages(later(9)).0 >= Some(Duration::from_secs(9)));
        activity.runs(&"COMMIT".into());
        activity.waits(None);
        assert_eq!(activity.ages(later(9)), (None, None));
    }
}
