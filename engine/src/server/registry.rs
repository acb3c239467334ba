//! The registry of connected sessions, used for cancel requests, shutdown and the connection limit.

use std::collections::hash_map::RandomState;
use std::collections::{BTreeMap, HashMap, HashSet};
use std::hash::BuildHasher;
use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use sextant_pages::wait_events::WaitEvent;
use sextant_resources::sync::Mutex;
use sextant_sql::load_history::{LoadHistory, LoadPeriod, Wait};
use sextant_sql::{HostRule, LoginInfo, SessionState, SessionTimes, Sessions, StoredSetting};
use sextant_tables::txn::{LockOwner, PurgeHolder};
use sextant_values::SqlError;
use tokio::sync::Notify;

use super::activity::{Activity, Client, SessionActivity, State};
use super::holders::Holders;
use super::load_sampler::SampledSession;
use super::metrics;
use super::wall_clock::WallClock;
use crate::auth::Authenticator;
use crate::session::{Interrupt, SettingsLoader, TerminationReason, codes};

struct Entry {
    secret: i32,
    /// The OID of the role that logged in.
    role: u32,
    interrupt: Arc<Interrupt>,
    activity: Arc<Activity>,
    client: Client,
}

impl Entry {
    fn sampled(&self, pid: i32) -> SampledSession {
        SampledSession {
            pid,
            role: self.role,
            client: self.client.clone(),
            activity: Arc::clone(&self.activity),
        }
    }
}

#[derive(Default)]
struct Inner {
    sessions: BTreeMap<i32, Entry>,
    last: i32,
    /// Set at shutdown. Sessions that connect afterwards are ended immediately.
    end: Option<TerminationReason>,
}

/// The connected sessions, by process ID.
pub(super) struct Registry {
    inner: Mutex<Inner>,
    secrets: RandomState,
    limit: usize,
    /// The number of slots out of `limit` that are reserved for superusers.
    reserved: usize,
    emptied: Notify,
    /// The authenticator, which provides the rows of `pg_hba_file_rules`.
    authenticator: Arc<Authenticator>,
    settings: Arc<SettingsLoader>,
    load_history: OnceLock<Arc<Mutex<LoadHistory>>>,
    pub(super) holders: OnceLock<Holders>,
}

impl std::fmt::Debug for Registry {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Registry").field("limit", &self.limit).finish_non_exhaustive()
    }
}

impl Sessions for Registry {
    fn all(&self) -> Vec<SessionState> {
        self.all_with_times().into_iter().map(|(session, _)| session).collect()
    }

    fn all_with_times(&self) -> Vec<(SessionState, SessionTimes)> {
        let (now, clock) = (Instant::now(), WallClock::current());
        let state = |(pid, entry): (&i32, &Entry)| {
            let (shown, state, times) = entry.activity.show_in_sql(*pid, &entry.client, now, clock);
            let session = SessionState {
                owner: entry.activity.owner(),
                progress: entry.activity.progress.get(),
                pid: shown.pid,
                user: shown.user,
                database: shown.database,
                application: shown.application,
                client: shown.client,
                encryption: entry.client.encryption.clone(),
                connected_s: shown.connected_s,
                transaction_s: shown.transaction_s,
                state,
                state_s: shown.state_s,
                query: shown.query,
            };
            (session, times)
        };
        self.inner.lock().sessions.iter().map(state).collect()
    }

    fn lock_owners(&self) -> Vec<(LockOwner, i32)> {
        self.inner
            .lock()
            .sessions
            .iter()
            .filter_map(|(pid, entry)| Some((entry.activity.owner()?, *pid)))
            .collect()
    }

    fn query(&self, pid: i32) -> Option<Arc<str>> {
        self.inner.lock().sessions.get(&pid)?.activity.query()
    }

    fn login_role(&self, pid: i32) -> Option<u32> {
        self.inner.lock().sessions.get(&pid).map(|entry| entry.role)
    }

    fn wait_event(&self, pid: i32) -> Wait {
        self.inner.lock().sessions.get(&pid)?.activity.waits.current().map(WaitEvent::names)
    }

    fn load_history(&self) -> Vec<LoadPeriod> {
        self.load_history.get().map_or_else(Vec::new, |history| history.lock().periods().cloned().collect())
    }

    fn purge_holders(&self) -> Vec<PurgeHolder> {
        self.holders.get().map(|holders| holders.list(self)).unwrap_or_default()
    }

    fn cancel(&self, pid: i32) -> bool {
        self.stop(pid, Interrupt::cancel)
    }

    fn terminate(&self, pid: i32) -> bool {
        self.stop(pid, |interrupt| interrupt.terminate(TerminationReason::Terminate))
    }

    fn name_mappings(&self) -> Vec<sextant_sql::NameMapping> {
        self.authenticator.name_mappings()
    }

    fn host_rules(&self) -> Vec<HostRule> {
        self.authenticator.host_rules()
    }

    fn request_reload(&self) {
        self.settings.reload();
        self.authenticator.request_reload();
    }

    fn last_reload(&self) -> Option<i64> {
        self.settings.last_reload()
    }

    fn stored_settings(&self) -> Vec<StoredSetting> {
        self.settings.describe_stored()
    }
}

/// A session's slot in the registry, released on drop.
pub(super) struct Ticket {
    pub(super) registry: Arc<Registry>,
    /// The process ID sent in BackendKeyData.
    pub(super) process: i32,
    /// The secret key that a CancelRequest must present.
    pub(super) secret: i32,
    /// The handle for cancelling or terminating this session.
    pub(super) interrupt: Arc<Interrupt>,
    /// The activity record that the session updates.
    pub(super) activity: Arc<Activity>,
    /// The client's address, or `None` for a session without a client.
    pub(super) address: Option<SocketAddr>,
}

impl Registry {
    /// Creates a registry for `limit` sessions, of which `reserved` are for superusers.
    pub(super) fn new(
        limit: usize,
        reserved: usize,
        authenticator: Arc<Authenticator>,
        settings: Arc<SettingsLoader>,
    ) -> Arc<Registry> {
        Arc::new(Registry {
            inner: Mutex::default(),
            secrets: RandomState::new(),
            limit,
            reserved,
            emptied: Notify::new(),
            authenticator,
            settings,
            load_history: OnceLock::new(),
            holders: OnceLock::new(),
        })
    }

    /// Whether only the slots for superusers are left, if any.
    pub(super) fn is_full(&self) -> bool {
        self.limit.saturating_sub(self.inner.lock().sessions.len()) <= self.reserved_slots()
    }

    /// Always leaves at least one slot that is not reserved.
    fn reserved_slots(&self) -> usize {
        self.reserved.min(self.limit.saturating_sub(1))
    }

    /// Registers a new session.
    ///
    /// # Errors
    /// 53300 if the server's or the role's connection limit is reached.
    pub(super) fn admit(self: &Arc<Registry>, client: Client, login: &LoginInfo) -> Result<Ticket, SqlError> {
        let refused = |message: String| Err(SqlError::new(codes::TOO_MANY_CONNECTIONS, message));
        let mut inner = self.inner.lock();
        let free = self.limit.saturating_sub(inner.sessions.len());
        if free == 0 {
            return refused("sorry, too many clients already".to_owned());
        }
        if !login.superuser {
            if free <= self.reserved_slots() {
                return refused(
                    "remaining connection slots are reserved for non-replication superuser connections"
                        .to_owned(),
                );
            }
            let those = || inner.sessions.values().filter(|entry| entry.role == login.role).count();
            if login.connection_limit.is_some_and(|limit| those() >= limit as usize) {
                return refused(format!("too many connections for role \"{}\"", login.name));
            }
        }
        let process = inner.free_number();
        // The hash (SipHash) has a random key from the operating system, so clients cannot predict the secret.
        let secret = self.secrets.hash_one(process) as i32;
        let interrupt = Arc::new(Interrupt::default());
        if let Some(end) = inner.end {
            interrupt.terminate(end);
        }
        let (activity, address) = (Arc::<Activity>::default(), client.addr);
        let entry = Entry {
            secret,
            role: login.role,
            interrupt: Arc::clone(&interrupt),
            activity: Arc::clone(&activity),
            client,
        };
        inner.sessions.insert(process, entry);
        metrics::CONNECTIONS.set(inner.sessions.len() as i64);
        Ok(Ticket { registry: Arc::clone(self), process, secret, interrupt, activity, address })
    }

    /// Cancels the current statement of `process` if `secret` matches.
    pub(super) fn cancel(&self, process: i32, secret: i32) -> bool {
        match self.inner.lock().sessions.get(&process) {
            Some(entry) if entry.secret == secret => {
                entry.interrupt.cancel();
                true
            }
            _ => false,
        }
    }

    /// Ends all current and future sessions.
    pub(super) fn end(&self, end: TerminationReason) {
        let mut inner = self.inner.lock();
        inner.end = Some(end);
        for entry in inner.sessions.values() {
            entry.interrupt.terminate(end);
        }
    }

    /// Whether [`Registry::end`] has been called.
    pub(super) fn is_ending(&self) -> bool {
        self.inner.lock().end.is_some()
    }

    /// Returns the current activity of each session.
    pub(super) fn activity(&self) -> Vec<SessionActivity> {
        let now = Instant::now();
        let inner = self.inner.lock();
        inner.sessions.iter().map(|(pid, entry)| entry.activity.show(*pid, &entry.client, now)).collect()
    }

    /// Lets the sessions read `history`.
    pub(super) fn show_load_history(&self, history: Arc<Mutex<LoadHistory>>) {
        self.load_history.get_or_init(|| history);
    }

    pub(super) fn active_sessions(&self) -> Vec<SampledSession> {
        let inner = self.inner.lock();
        let active = inner.sessions.iter().filter(|(_, entry)| entry.activity.state() == State::Active);
        active.map(|(pid, entry)| entry.sampled(*pid)).collect()
    }

    /// Returns the sessions that have set `sextant.as_of`.
    pub(super) fn sessions_in_the_past(&self) -> Vec<SampledSession> {
        let inner = self.inner.lock();
        let past = inner.sessions.iter().filter(|(_, entry)| entry.activity.as_of().is_some());
        past.map(|(pid, entry)| entry.sampled(*pid)).collect()
    }

    /// Returns the sessions with these identities in the lock table.
    pub(super) fn sessions_of(&self, owners: &HashSet<LockOwner>) -> HashMap<LockOwner, SampledSession> {
        let inner = self.inner.lock();
        let found = inner.sessions.iter().filter_map(|(pid, entry)| {
            Some((entry.activity.owner().filter(|owner| owners.contains(owner))?, entry.sampled(*pid)))
        });
        found.collect()
    }

    fn stop(&self, process: i32, stop: impl FnOnce(&Interrupt)) -> bool {
        let inner = self.inner.lock();
        let entry = inner.sessions.get(&process);
        entry.inspect(|entry| stop(&entry.interrupt)).is_some()
    }

    /// Updates the metrics for idle and long-running transactions.
    pub(super) fn measure(&self) {
        let now = Instant::now();
        let inner = self.inner.lock();
        let (mut idle, mut idle_longest, mut open_longest) = (0, Duration::ZERO, Duration::ZERO);
        for (holds, open) in inner.sessions.values().map(|entry| entry.activity.ages(now)) {
            idle += i64::from(holds.is_some());
            idle_longest = idle_longest.max(holds.unwrap_or_default());
            open_longest = open_longest.max(open.unwrap_or_default());
        }
        metrics::IDLE_WITH_LOCKS.set(idle);
        metrics::IDLE_WITH_LOCKS_SECONDS.set(idle_longest.as_secs_f64());
        metrics::TRANSACTION_SECONDS.set(open_longest.as_secs_f64());
        metrics::MEMORY.set(sextant_resources::heap_bytes() as f64);
        metrics::MEMORY_LIMIT.set(sextant_resources::engine_limit() as f64);
        metrics::ABANDONED_CALLS.set(sextant_resources::abandoned_calls() as f64);
    }

    /// Returns the number of open sessions.
    pub(super) fn len(&self) -> usize {
        self.inner.lock().sessions.len()
    }

    /// Waits until no session is connected.
    pub(super) async fn emptied(&self) {
        loop {
            let notified = self.emptied.notified();
            tokio::pin!(notified);
            notified.as_mut().enable();
            if self.len() == 0 {
                return;
            }
            notified.await;
        }
    }
}

impl Inner {
    fn free_number(&mut self) -> i32 {
        loop {
            self.last = if self.last == i32::MAX { 1 } else { self.last + 1 };
            if !self.sessions.contains_key(&self.last) {
                return self.last;
            }
        }
    }
}

impl Drop for Ticket {
    fn drop(&mut self) {
        let mut inner = self.registry.inner.lock();
        inner.sessions.remove(&self.process);
        metrics::CONNECTIONS.set(inner.sessions.len() as i64);
        if inner.sessions.is_empty() {
            self.registry.emptied.notify_waiters();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn login(name: &str, superuser: bool, connection_limit: Option<u32>) -> LoginInfo {
        LoginInfo {
            role: name.bytes().map(u32::from).sum(),
            name: name.to_owned(),
            is_role: true,
            superuser,
            can_login: true,
            connection_limit,
            password: None,
            valid_until: None,
            settings: Vec::new(),
        }
    }

    fn client(user: &str) -> Client {
        Client { user: user.to_owned(), ..Client::default() }
    }

    #[test]
    fn the_limit_holds_and_places_come_back() {
        let registry = Registry::new(2, 3, Authenticator::without_rules_or_tls(), Arc::default());
        let admit = || registry.admit(Client::default(), &login("", true, None));
        let one = admit().unwrap();
        let two = admit().unwrap();
        assert!(admit().is_err());
        assert_ne!(one.process, two.process);
        drop(one);
        assert!(admit().is_ok());
    }

    #[test]
    fn the_last_places_are_for_superusers_and_a_role_has_its_own_limit() {
        let registry = Registry::new(5, 2, Authenticator::without_rules_or_tls(), Arc::default());
        let admit = |user: &str, limit| {
            let admitted = registry.admit(client(user), &login(user, user == "root", limit));
            admitted.map_err(|error| error.message.clone())
        };
        let _one = admit("ann", Some(1)).unwrap();
        assert_eq!(admit("ann", Some(1)).err().unwrap(), "too many connections for role \"ann\"");
        let _others = (admit("bob", None).unwrap(), admit("bob", None).unwrap());
        assert!(admit("bob", None).err().unwrap().contains("reserved"));
        let _root = (admit("root", Some(1)).unwrap(), admit("root", Some(1)).unwrap());
        assert!(admit("root", None).err().unwrap().contains("too many clients"));
    }

    #[test]
    fn only_the_right_secret_cancels() {
        let registry = Registry::new(1, 0, Authenticator::without_rules_or_tls(), Arc::default());
        let ticket = registry.admit(Client::default(), &login("", true, None)).unwrap();
        assert!(!registry.cancel(ticket.process, ticket.secret ^ 1));
        assert!(ticket.interrupt.pending_error().is_none());
        assert!(registry.cancel(ticket.process, ticket.secret));
        assert!(ticket.interrupt.pending_error().is_some());
    }
}
