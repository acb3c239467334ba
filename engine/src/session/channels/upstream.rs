//! A replica's subscription to the writer's notifications.
//!
//! Invariants: a notification is delivered once its commit is visible on the replica. A session listens under one generation of the
//! subscription, and ends if that does, because notifications may have been lost.

use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use sextant_redo::Lsn;
use sextant_resources::sync::Mutex;
use sextant_tables::spill::Spill;
use sextant_values::{SqlError, SqlResult, sqlstate};
use sextant_volume::LogStore;
use tokio::sync::{Notify, watch};

use super::NotificationHub;
use super::relay::{Backlog, RelayMessage};
use crate::metrics::REPLICA_NOTIFICATIONS;
use crate::session::codes;

/// How long LISTEN waits for the writer. It outlasts a failover.
const SUBSCRIBE_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Stage {
    Disconnected,
    /// The writer sends no notifications.
    Unsupported,
    Available,
    Subscribed(Lsn),
}

#[derive(Clone, Copy)]
struct State {
    stage: Stage,
    generation: u64,
}

pub(crate) struct Upstream {
    state: watch::Sender<State>,
    /// Whether a session waits for a subscription.
    is_wanted: AtomicBool,
    received: Mutex<Backlog>,
    news: Notify,
    store: Arc<dyn LogStore>,
}

pub(super) fn unsupported() -> SqlError {
    SqlError::new(
        sqlstate::FEATURE_NOT_SUPPORTED,
        "LISTEN on this replica cannot receive the writer's notifications",
    )
    .detail("The writer is in another region, or runs a version before 0.5.0.")
    .hint("Connect to the writer to receive them.")
}

pub(super) fn lost() -> SqlError {
    SqlError::new(
        codes::ADMIN_SHUTDOWN,
        "terminating connection because notifications from the writer may have been lost",
    )
    .hint("Connect again, run LISTEN, and then read the data that the notifications are about.")
}

impl Upstream {
    pub(crate) fn new(store: Arc<dyn LogStore>) -> Arc<Upstream> {
        let state = watch::Sender::new(State { stage: Stage::Disconnected, generation: 0 });
        Arc::new(Upstream {
            state,
            is_wanted: AtomicBool::new(false),
            received: Mutex::default(),
            news: Notify::new(),
            store,
        })
    }

    /// Records a new connection to a writer, which may have said that it `sends_notifications`.
    pub(crate) fn connected(&self, sends_notifications: bool) {
        self.start_generation(if sends_notifications { Stage::Available } else { Stage::Unsupported });
    }

    pub(crate) fn disconnected(&self) {
        self.start_generation(Stage::Disconnected);
    }

    fn start_generation(&self, stage: Stage) {
        *self.received.lock() = Backlog::default();
        self.state.send_modify(|state| *state = State { stage, generation: state.generation + 1 });
    }

    /// Ends the listeners, but not the subscription, after this replica has dropped notifications of commits up to `position`.
    fn end_listeners(&self, position: Lsn) {
        self.state.send_modify(|state| {
            state.generation += 1;
            if let Stage::Subscribed(lsn) = &mut state.stage {
                *lsn = position.max(*lsn);
            }
        });
    }

    /// Appends the request for a subscription, if a session waits for one.
    pub(crate) fn write_request(&self, out: &mut Vec<u8>) {
        if self.is_wanted.swap(false, Relaxed) {
            RelayMessage::Subscribe.encode(out);
        }
    }

    pub(crate) fn has_request(&self) -> bool {
        self.is_wanted.load(Relaxed)
    }

    pub(crate) fn receive(&self, message: RelayMessage) {
        match message {
            RelayMessage::Subscribed(lsn) => {
                self.state.send_modify(|state| state.stage = Stage::Subscribed(lsn))
            }
            RelayMessage::Notification(lsn, one) => {
                let fits = self.received.lock().push(lsn, one);
                if fits { self.news.notify_one() } else { self.end_listeners(lsn) }
            }
            RelayMessage::Overflow => self.start_generation(Stage::Available),
            RelayMessage::Available | RelayMessage::Subscribe => {}
        }
    }

    /// Waits until every commit is either visible, or will have its notifications delivered. Returns the generation.
    pub(super) async fn subscribe(&self) -> SqlResult<u64> {
        let unreachable = || {
            SqlError::new(
                sqlstate::CANNOT_CONNECT_NOW,
                "LISTEN could not subscribe, because this replica cannot reach the writer",
            )
            .hint("Try again, or connect to the writer.")
        };
        let subscribed = async {
            let mut changes = self.state.subscribe();
            loop {
                let State { stage, generation } = *changes.borrow_and_update();
                match stage {
                    Stage::Subscribed(lsn) => {
                        return self.store.durable(lsn).await.map(|()| generation).map_err(|_| unreachable());
                    }
                    Stage::Unsupported => return Err(unsupported()),
                    Stage::Available => self.is_wanted.store(true, Relaxed),
                    Stage::Disconnected => {}
                }
                // Waiting cannot fail, because `self` owns the sender.
                let _ = changes.changed().await;
            }
        };
        tokio::time::timeout(SUBSCRIBE_TIMEOUT, subscribed).await.unwrap_or_else(|_| Err(unreachable()))
    }

    pub(super) fn generation(&self) -> u64 {
        self.state.borrow().generation
    }

    /// Waits until `is_lost` holds. It is asked whenever the generation may have changed.
    pub(super) async fn wait_for_loss(&self, is_lost: impl Fn() -> bool) {
        let mut changes = self.state.subscribe();
        while !is_lost() {
            let _ = changes.changed().await;
        }
    }
}

impl NotificationHub {
    /// Makes the listeners of this replica hear the writer. Call it before the first session.
    pub(crate) fn follow(&self, upstream: &Arc<Upstream>) {
        self.upstream.get_or_init(|| Arc::clone(upstream));
    }

    /// Delivers the writer's notifications as their commits become visible. Never returns.
    pub(crate) async fn deliver_from(&self, upstream: &Upstream, spill: &Arc<Spill>) -> Infallible {
        loop {
            let first = upstream.received.lock().first_position();
            let Some(first) = first else {
                upstream.news.notified().await;
                continue;
            };
            if upstream.store.durable(first).await.is_err() {
                // The replica is ending its sessions.
                return std::future::pending().await;
            }
            let has_room = self.queue.admit(0, spill).await.is_ok();
            let visible = upstream.store.vdl();
            let due: Vec<_> =
                std::iter::from_fn(|| upstream.received.lock().pop(visible)).map(|(_, one)| one).collect();
            REPLICA_NOTIFICATIONS.inc_by(due.len() as u64);
            if has_room { self.queue.append(due) } else { upstream.end_listeners(visible) }
        }
    }
}
