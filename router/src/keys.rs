//! Cancel keys. Each engine numbers its sessions from 1, so the router gives clients its own keys, which stay valid when a session
//! moves.

use std::collections::BTreeMap;
use std::collections::hash_map::RandomState;
use std::hash::BuildHasher;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use sextant_pgwire::packet;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::Notify;
use tokio::time::timeout;

/// Timeout for an engine to process a cancel request.
const TIMEOUT: Duration = Duration::from_secs(3);

/// The lowest process ID in the router's cancel keys. It is far above the engines' process IDs, so a client
/// that passes it to `pg_terminate_backend` cannot end another session by accident.
pub(crate) const FIRST_PROCESS_ID: i32 = 1 << 30;

/// The destination of a session's cancel requests.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct CancelTarget {
    /// The `host:port` of the engine.
    pub(crate) address: Arc<str>,
    /// The engine's own cancel key for the session: process ID and secret.
    pub(crate) key: (i32, i32),
}

impl CancelTarget {
    /// Sends a CancelRequest for the session to its engine.
    pub(crate) async fn cancel(&self) {
        let ask = async {
            let mut stream = TcpStream::connect(&*self.address).await?;
            stream.write_all(&packet::cancel(self.key.0, self.key.1)).await?;
            // Wait until the engine closes the connection, which shows that it has processed the request.
            stream.read_u8().await
        };
        let _ = timeout(TIMEOUT, ask).await;
    }
}

#[derive(Debug)]
struct Entry {
    secret: i32,
    /// The destination, and whether a request has been sent there.
    target: Mutex<(Option<CancelTarget>, bool)>,
    cancelled: Notify,
}

#[derive(Debug, Default)]
struct Given {
    sessions: BTreeMap<i32, Arc<Entry>>,
    last: u64,
}

/// The registry that maps the router's cancel keys to sessions.
#[derive(Debug, Default)]
pub(crate) struct CancelKeys {
    given: Mutex<Given>,
    secrets: RandomState,
}

/// A session's cancel key, which is unregistered on drop.
#[derive(Debug)]
pub(crate) struct Key {
    keys: Arc<CancelKeys>,
    entry: Arc<Entry>,
    pub(crate) process: i32,
    pub(crate) secret: i32,
}

impl CancelKeys {
    pub(crate) fn allocate(self: &Arc<CancelKeys>) -> Key {
        let mut given = self.given.lock();
        let process = loop {
            given.last += 1;
            let process = FIRST_PROCESS_ID | (given.last & 0x7fff_ffff) as i32;
            if !given.sessions.contains_key(&process) {
                break process;
            }
        };
        // The hasher is keyed with randomness from the operating system, so outsiders cannot predict the secret.
        let secret = self.secrets.hash_one(given.last) as i32;
        let entry = Arc::new(Entry { secret, target: Mutex::default(), cancelled: Notify::new() });
        given.sessions.insert(process, Arc::clone(&entry));
        Key { keys: Arc::clone(self), entry, process, secret }
    }

    /// Records a cancel request for the session with this key, if the secret matches. Returns where the request must be sent.
    pub(crate) fn claim(&self, process: i32, secret: i32) -> Option<CancelTarget> {
        let given = self.given.lock();
        let entry = given.sessions.get(&process).filter(|entry| entry.secret == secret)?;
        entry.cancelled.notify_waiters();
        let mut target = entry.target.lock();
        target.1 = true;
        target.0.clone()
    }
}

impl Key {
    /// Records the engine that the session is now connected to, if any. Returns whether a cancel request has been sent to the previous
    /// connection, where it may not have arrived yet.
    pub(crate) fn set_target(&self, target: Option<CancelTarget>) -> bool {
        std::mem::replace(&mut *self.entry.target.lock(), (target, false)).1
    }

    /// Resolves at the next cancel request.
    pub(crate) fn cancelled(&self) -> impl Future<Output = ()> + use<> {
        let entry = Arc::clone(&self.entry);
        async move { entry.cancelled.notified().await }
    }
}

impl Drop for Key {
    fn drop(&mut self) {
        self.keys.given.lock().sessions.remove(&self.process);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_right_secret_leads_to_a_session() {
        let keys = Arc::<CancelKeys>::default();
        let (key, other) = (keys.allocate(), keys.allocate());
        assert!(key.process >= FIRST_PROCESS_ID);
        assert_eq!(keys.claim(key.process, key.secret), None, "it is nowhere yet");
        let target = CancelTarget { address: "a:1".into(), key: (1, 2) };
        key.set_target(Some(target.clone()));
        assert_eq!(keys.claim(key.process, key.secret), Some(target));
        assert_eq!(keys.claim(key.process, key.secret ^ 1), None);
        assert_eq!(keys.claim(other.process, other.secret), None);
        assert!(
            key.set_target(None) && !key.set_target(None),
            "only the first connection was sent a request"
        );
        let (process, secret) = (key.process, key.secret);
        drop(key);
        assert_eq!(keys.claim(process, secret), None);
    }
}
