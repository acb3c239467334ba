//! Transaction pooling: the engine connections that clients of one volume, port, user and database share.
//!
//! Each client first logs in at an engine itself. It then borrows a connection for each transaction, in the order of arrival. A
//! connection serves only clients whose logins had the same startup packet and the same defaults, and it is opened with the grant of
//! one of them. So RESET gives each client its own initial values.
//!
//! Invariant: the borrowed and the idle connections of a pool never exceed its size. A pinned connection no longer counts.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::{Duration, Instant};

use bytes::Bytes;
use parking_lot::Mutex;
use sextant_pgwire::password::Key;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::backend::Backend;
use crate::choice::parameter;
use crate::engines::Engine;
use crate::errors::RouterError;
use crate::metrics::{self, GaugeGuard};
use crate::opening::Opening;
use crate::session_state::{Digests, SessionState};

/// The time after which an unused connection is closed.
const IDLE_MAX: Duration = Duration::from_secs(60);
/// The number of clients of one volume that log in at the same time.
const LOGINS_MAX: usize = 32;

/// The limits of each pool.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PoolLimits {
    /// The number of engine connections.
    pub size: usize,
    /// The number of clients that may wait for a connection.
    pub queue_max: usize,
    /// How long a client waits for a connection.
    pub wait_max: Duration,
}

impl PoolLimits {
    /// The limits for HTTP requests, and for reads on replicas, on a router that pools no other clients.
    pub(crate) const IMPLIED: PoolLimits =
        PoolLimits { size: 100, queue_max: 20_000, wait_max: Duration::from_secs(30) };
}

/// The clients of a pool whose logins were alike.
#[derive(Default)]
pub(crate) struct Group {
    /// The SCRAM client key of the newest login, for an engine that does not accept a client's grant.
    pub(crate) key: Mutex<Option<Key>>,
}

/// What the router knows of a pooled connection beside its [`Backend`].
pub(crate) struct Shared {
    pub(crate) group: Arc<Group>,
    /// The state in which the connection began.
    pub(crate) initial: SessionState,
    /// The state in which its last client left it.
    pub(crate) held: Digests,
    /// The commit position that it has.
    pub(crate) commit: u64,
    /// The cancel key of that client's session, which is not reused while the connection is idle.
    pub(crate) last_client: Option<(i32, i32)>,
    /// The identity that it has.
    pub(crate) identity: Option<String>,
    _counted: GaugeGuard,
}

impl Shared {
    /// Describes a connection that has just been opened, with the state `initial`.
    pub(crate) fn new(group: Arc<Group>, mut initial: SessionState) -> Box<Shared> {
        let (held, identity, _counted) =
            (initial.digests(), initial.identity.clone(), GaugeGuard::new(&metrics::POOL_CONNECTIONS));
        Box::new(Shared { group, initial, held, commit: 0, last_client: None, identity, _counted })
    }
}

type GroupKey = (Bytes, bool, Key, Option<String>);

struct Idle {
    backend: Box<Backend>,
    shared: Box<Shared>,
    since: Instant,
}

pub(crate) struct Pool {
    pub(crate) limits: PoolLimits,
    places: Arc<Semaphore>,
    waiting: AtomicUsize,
    /// The most recently used connection is last.
    idle: Mutex<VecDeque<Idle>>,
    /// By startup packet, by whether the client uses TLS, by the initial settings and roles, and by the first line of
    /// the grant, which also has the defaults that only superusers can set.
    groups: Mutex<BTreeMap<GroupKey, Arc<Group>>>,
}

/// The right to use one of a pool's connections.
pub(crate) type Place = OwnedSemaphorePermit;

/// A client that is counted as waiting until this is dropped.
pub(crate) struct Waiter<'a>(&'a AtomicUsize);

impl Waiter<'_> {
    /// Also returns the number of clients that were waiting already.
    fn join(count: &AtomicUsize) -> (usize, Waiter<'_>) {
        metrics::POOL_WAITING.inc();
        (count.fetch_add(1, Relaxed), Waiter(count))
    }
}

impl Drop for Waiter<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Relaxed);
        metrics::POOL_WAITING.dec();
    }
}

pub(crate) fn exhausted(reason: &str, message: String) -> RouterError {
    metrics::POOL_REFUSED.with_label_values(&[reason]).inc();
    RouterError {
        code: "53300",
        message,
        hint: "The statement was not run. If it was to start a transaction, roll that back. Retry, shorten the transactions, or raise the router's pool_size.",
    }
}

impl Pool {
    pub(crate) fn free_place(&self) -> Option<Place> {
        Arc::clone(&self.places).try_acquire_owned().ok()
    }

    /// Waits in the queue for a place.
    pub(crate) async fn wait_for_place(&self) -> Result<Place, RouterError> {
        let PoolLimits { size, queue_max, wait_max } = self.limits;
        let (before, _waiter) = Waiter::join(&self.waiting);
        if before >= queue_max {
            let message =
                format!("all {size} pooled connections are in use, and {queue_max} clients are waiting");
            return Err(exhausted("queue_full", message));
        }
        let began = Instant::now();
        let place = tokio::time::timeout(wait_max, Arc::clone(&self.places).acquire_owned()).await;
        metrics::POOL_WAIT.observe(began.elapsed().as_secs_f64());
        place.ok().and_then(Result::ok).ok_or_else(|| {
            let seconds = wait_max.as_secs_f32();
            exhausted(
                "timeout",
                format!("none of the {size} pooled connections became free within {seconds} s"),
            )
        })
    }

    /// Takes an idle connection of the group to an engine that `is_wanted`, for a client that has a place. Without one, this makes room
    /// for a new connection.
    pub(crate) fn take(
        &self,
        group: &Arc<Group>,
        is_wanted: impl Fn(&Engine) -> bool,
    ) -> Option<(Box<Backend>, Box<Shared>)> {
        let mut idle = self.idle.lock();
        match idle
            .iter()
            .rposition(|one| Arc::ptr_eq(&one.shared.group, group) && is_wanted(&one.backend.engine))
        {
            Some(at) => idle.remove(at).map(|one| (one.backend, one.shared)),
            None => {
                // The closed connection is replaced by one of this group.
                if idle.len() + self.places_in_use() > self.limits.size {
                    idle.pop_front();
                }
                None
            }
        }
    }

    /// Closes an idle connection of another group, to make room under an engine's limit on connections.
    pub(crate) fn close_one_outside(&self, group: &Arc<Group>) {
        let mut idle = self.idle.lock();
        if let Some(at) = idle.iter().position(|one| !Arc::ptr_eq(&one.shared.group, group)) {
            idle.remove(at);
        }
    }

    /// Returns a connection together with its place.
    pub(crate) fn put(&self, backend: Box<Backend>, shared: Box<Shared>, place: Place) {
        let mut idle = self.idle.lock();
        idle.push_back(Idle { backend, shared, since: Instant::now() });
        if idle.len() > self.limits.size {
            idle.pop_front();
        }
        drop((idle, place));
    }

    fn places_in_use(&self) -> usize {
        self.limits.size - self.places.available_permits()
    }
}

/// The pools of one volume.
pub(crate) struct Pools {
    /// By port, user and database.
    all: Mutex<BTreeMap<[String; 3], Arc<Pool>>>,
    /// Keeps a burst of logins from using up the engine's sessions.
    pub(crate) logins: Semaphore,
    /// The logins that wait until a pooled connection is closed for them.
    waiting_logins: AtomicUsize,
}

impl Default for Pools {
    fn default() -> Pools {
        Pools {
            all: Mutex::default(),
            logins: Semaphore::new(LOGINS_MAX),
            waiting_logins: AtomicUsize::new(0),
        }
    }
}

impl Pools {
    /// Returns the pool and the group of a client that has logged in. `purpose` names the port, and `settings` is the digest of the
    /// client's initial settings.
    pub(crate) fn join(
        &self,
        purpose: &str,
        (opening, state, settings): (&Opening, &SessionState, Key),
        limits: PoolLimits,
    ) -> (Arc<Pool>, Arc<Group>) {
        let named = |name| parameter(&opening.packet, name).filter(|value| !value.is_empty());
        let key = [Some(purpose), named("user"), named("database").or(named("user"))];
        let new = || {
            let places = Arc::new(Semaphore::new(limits.size));
            Arc::new(Pool {
                limits,
                places,
                waiting: AtomicUsize::new(0),
                idle: Mutex::default(),
                groups: Mutex::default(),
            })
        };
        let pool = Arc::clone(
            self.all.lock().entry(key.map(|part| part.unwrap_or_default().to_owned())).or_insert_with(new),
        );
        let group = Arc::clone(
            pool.groups
                .lock()
                .entry((
                    opening.packet.clone(),
                    opening.tls.is_some(),
                    settings,
                    state.shared_grant().map(str::to_owned),
                ))
                .or_default(),
        );
        (pool, group)
    }

    /// Makes the clients that wait under an engine's limit on connections yield to a login.
    pub(crate) fn wait_as_login(&self) -> Waiter<'_> {
        Waiter::join(&self.waiting_logins).1
    }

    pub(crate) fn has_waiting_login(&self) -> bool {
        self.waiting_logins.load(Relaxed) > 0
    }

    /// Closes an idle connection on the port `purpose`, to make room for a login of `user`. Only that user's own pools are searched if
    /// they have connections, because the limit may be the role's. Returns whether one was idle, or `None` if no pool has any.
    pub(crate) fn close_one_for(&self, purpose: &str, user: &str) -> Option<bool> {
        let all = self.all.lock();
        let has_connections = |pool: &Pool| pool.places_in_use() > 0 || !pool.idle.lock().is_empty();
        let pools = all.iter().filter(|([port, ..], pool)| port == purpose && has_connections(pool));
        let (own, others): (Vec<_>, Vec<_>) = pools.partition(|([_, name, _], _)| name == user);
        let pools = [own, others].into_iter().find(|pools| !pools.is_empty())?;
        Some(pools.iter().any(|(_, pool)| pool.idle.lock().pop_front().is_some()))
    }

    /// Closes the connections that have been idle for long, and those of pools without clients. They would keep engines from pausing,
    /// and databases from being dropped.
    pub(crate) fn sweep(&self) {
        self.all.lock().retain(|_, pool| {
            pool.idle.lock().retain(|one| one.since.elapsed() < IDLE_MAX);
            pool.groups.lock().retain(|_, group| Arc::strong_count(group) > 1);
            Arc::strong_count(pool) > 1
        });
    }
}
