//! Samples the active sessions once a second for the load history. Sessions do no work for it.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use sextant_pages::wait_events::WaitEvent;
use sextant_resources::sync::Mutex;
use sextant_sql::load_history::{Blocker, LoadHistory, SampledActivity, SampledStatement};
use sextant_tables::txn::{LockObject, LockOwner, TransactionSystem};

use super::Server;
use super::activity::{Activity, Client, State};

/// The bytes of a statement that are read, and the bytes that are kept after its constants are replaced.
const QUERY_BYTES_READ: usize = 4096;
const QUERY_BYTES_KEPT: usize = 1024;
/// The longest chain of lock waits that is followed. A deadlock has no end.
const CHAIN_MAX: usize = 32;

/// A session, for reading it without the registry's lock.
pub(super) struct SampledSession {
    pub(super) pid: i32,
    pub(super) role: u32,
    pub(super) client: Client,
    pub(super) activity: Arc<Activity>,
}

/// Returns the time since the Unix epoch.
pub(crate) fn unix_time() -> Duration {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default()
}

impl Server {
    /// Samples the sessions into `history`, which they can read as `sextant_load_history`. Never returns.
    pub async fn run_load_sampler(&self, history: Arc<Mutex<LoadHistory>>) {
        self.registry.show_load_history(Arc::clone(&history));
        loop {
            // A sample in the middle of a second stays in that second if the timer is late.
            let half = Duration::from_millis(500);
            let since_middle = Duration::from_nanos((unix_time() + half).subsec_nanos().into());
            tokio::time::sleep(Duration::from_millis(1001) - since_middle).await;
            let sessions = self.sample_sessions();
            history.lock().record(unix_time().as_secs().cast_signed(), sessions);
        }
    }

    fn sample_sessions(&self) -> Vec<SampledActivity> {
        let active = self.registry.active_sessions();
        let awaited = if active.is_empty() { HashMap::new() } else { self.database.txns.awaited_objects() };
        // The waiters for one object share their blocker, so a long queue is searched only once.
        let mut heads = HashMap::new();
        let mut samples = Vec::new();
        for session in &active {
            let event = session.activity.waits.current();
            if session.activity.state() != State::Active || event == Some(WaitEvent::Changes) {
                continue;
            }
            let lock = session.activity.owner().and_then(|owner| Some((owner, *awaited.get(&owner)?)));
            let head = lock.and_then(|(owner, object)| {
                *heads.entry(object).or_insert_with(|| head_of_chain(&self.database.txns, &awaited, owner))
            });
            let wait = lock.map(|(_, object)| ("Lock", object.type_name())).or(event.map(WaitEvent::names));
            samples.push((wait, statement_of(session), head));
        }
        let blockers = self.blockers(&heads.into_values().flatten().collect());
        let samples = samples.into_iter().map(|(wait, statement, head)| SampledActivity {
            wait,
            statement: Some(statement),
            blocker: head.and_then(|head| blockers.get(&head).cloned()),
        });
        samples.collect()
    }

    /// Describes the owners of locks, with one pass over the sessions.
    fn blockers(&self, owners: &HashSet<LockOwner>) -> HashMap<LockOwner, Blocker> {
        let sessions = if owners.is_empty() { HashMap::new() } else { self.registry.sessions_of(owners) };
        let blocker = |session: Option<&SampledSession>| Blocker {
            pid: session.map_or(0, |session| session.pid),
            state: session.map(|session| session.activity.state().name()),
            statement: session.map(statement_of),
        };
        owners.iter().map(|owner| (*owner, blocker(sessions.get(owner)))).collect()
    }
}

/// Follows the lock waits from `waiter` to an owner that does not wait for a lock.
fn head_of_chain(
    txns: &TransactionSystem,
    awaited: &HashMap<LockOwner, LockObject>,
    mut waiter: LockOwner,
) -> Option<LockOwner> {
    for _ in 0..CHAIN_MAX {
        let blockers = txns.blocking_owners(waiter);
        // A blocker that waits for the same object only stands earlier in the queue.
        let distance =
            |blocker: &LockOwner| awaited.get(blocker).map(|one| Some(one) == awaited.get(&waiter));
        waiter = blockers.into_iter().min_by_key(distance)?;
        if !awaited.contains_key(&waiter) {
            break;
        }
    }
    Some(waiter)
}

fn statement_of(session: &SampledSession) -> SampledStatement {
    let text = session.activity.query().unwrap_or_default();
    let query = sextant_sql::without_constants(&text[..text.floor_char_boundary(QUERY_BYTES_READ)]);
    let (user, database) = session.activity.present_names(&session.client.user, &session.client.database);
    SampledStatement {
        database,
        role: session.role,
        user,
        application: session.activity.application(&session.client),
        query: query[..query.floor_char_boundary(QUERY_BYTES_KEPT)].to_owned(),
    }
}
