//! LISTEN and NOTIFY between the sessions of one engine.
//!
//! Invariants: a listener receives each notification once, after its transaction has committed, and in commit order. A transaction
//! that rolls back notifies no one. To keep the order, notifying transactions commit one at a time. Queued notifications use at
//! most [`ROOM`] bytes; if a slow listener fills the queue, NOTIFY fails and aborts its transaction.

use std::collections::{BTreeMap, BTreeSet, HashSet, VecDeque};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use parking_lot::Mutex;
use sextant_redo::Lsn;
use sextant_sql::NotifyChannels;
use sextant_values::{SqlError, SqlResult, sqlstate};
use sextant_volume::BoxFuture;
use sextant_volume::LogStore;
use tokio::sync::{Notify, OwnedMutexGuard};

/// The maximum total size of the queued notifications of all sessions, in bytes.
const ROOM: usize = 64 << 20;
/// The bytes charged for each notification in addition to its text.
const OVERHEAD: usize = 128;
/// The maximum length of a payload in bytes, as in PostgreSQL.
const PAYLOAD_BYTES_MAX: usize = 7999;
/// The maximum length of a channel name in bytes, as in PostgreSQL.
const CHANNEL_BYTES_MAX: usize = 63;

/// A notification sent by NOTIFY.
#[derive(Debug)]
pub(super) struct Notification {
    /// The process ID of the notifying session.
    pub(super) process: i32,
    pub(super) channel: String,
    pub(super) payload: String,
    /// The notification's queue space, released when the last listener has received it.
    _room: Room,
}

#[derive(Debug)]
struct Room(Arc<NotificationHub>, usize);

impl Drop for Room {
    fn drop(&mut self) {
        self.0.waiting.fetch_sub(self.1, Ordering::Relaxed);
    }
}

/// The LISTEN and NOTIFY state shared by all sessions of an engine.
#[derive(Debug, Default)]
pub struct NotificationHub {
    /// The listeners, by database OID and channel.
    listeners: Mutex<BTreeMap<(u32, String), Listeners>>,
    /// The total bytes of notifications that some listener has not received yet.
    waiting: AtomicUsize,
    /// A lock held from before a commit until its notifications are delivered, so that they arrive in commit
    /// order.
    order: Arc<tokio::sync::Mutex<()>>,
}

/// The inboxes of a channel's listeners, by process ID.
type Listeners = BTreeMap<i32, Arc<Inbox>>;

#[derive(Debug, Default)]
struct Inbox {
    waiting: Mutex<VecDeque<Arc<Notification>>>,
    news: Notify,
}

/// A LISTEN, UNLISTEN or NOTIFY action that takes effect at commit.
#[derive(Debug)]
enum PendingAction {
    Listen(String),
    /// UNLISTEN of one channel, or of all channels if `None`.
    Unlisten(Option<String>),
    Notify(String, String),
}

/// A session's LISTEN and NOTIFY state.
#[derive(Debug)]
pub(super) struct Mailbox {
    hub: Arc<NotificationHub>,
    /// The OID of the session's database. Notifications do not cross databases.
    database: u32,
    process: i32,
    inbox: Arc<Inbox>,
    listens: Mutex<BTreeSet<String>>,
    wishes: Mutex<Vec<PendingAction>>,
}

/// Notifications that are delivered if their transaction commits.
pub(super) struct Outgoing {
    all: Vec<Arc<Notification>>,
    _order: OwnedMutexGuard<()>,
}

fn refused(message: &str) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

impl Mailbox {
    pub(super) fn new(hub: Arc<NotificationHub>, database: u32, process: i32) -> Mailbox {
        let (inbox, listens, wishes) = Default::default();
        Mailbox { hub, database, process, inbox, listens, wishes }
    }

    /// Whether the session listens on any channel.
    pub(super) fn listens(&self) -> bool {
        !self.listens.lock().is_empty()
    }

    /// Whether the transaction has executed LISTEN, UNLISTEN or NOTIFY.
    pub(super) fn has_pending_actions(&self) -> bool {
        !self.wishes.lock().is_empty()
    }

    /// Whether the transaction has executed LISTEN.
    pub(super) fn has_pending_listen(&self) -> bool {
        self.wishes.lock().iter().any(|action| matches!(action, PendingAction::Listen(_)))
    }

    /// Takes the commit order lock and reserves queue space for the transaction's notifications. Returns `None` if there are none.
    pub(super) async fn prepare(&self) -> SqlResult<Option<Outgoing>> {
        if !self.wishes.lock().iter().any(|request| matches!(request, PendingAction::Notify(..))) {
            return Ok(None);
        }
        let order = self.hub.order.clone().lock_owned().await;
        let wishes = self.wishes.lock();
        let (mut seen, mut all) = (HashSet::new(), Vec::new());
        for request in wishes.iter() {
            // Duplicate notifications are delivered only once.
            if let PendingAction::Notify(channel, payload) = request
                && seen.insert((channel, payload))
            {
                all.push(Arc::new(Notification {
                    process: self.process,
                    channel: channel.clone(),
                    payload: payload.clone(),
                    _room: self.hub.room(channel.len() + payload.len() + OVERHEAD)?,
                }));
            }
        }
        Ok(Some(Outgoing { all, _order: order }))
    }

    /// Applies the transaction's pending actions after it has committed.
    pub(super) fn committed(&self, outgoing: Option<Outgoing>) {
        let wishes = std::mem::take(&mut *self.wishes.lock());
        if wishes.is_empty() {
            return;
        }
        let mut listens = self.listens.lock();
        for request in wishes {
            match request {
                PendingAction::Listen(channel) => {
                    self.hub.enter((self.database, &channel), self.process, &self.inbox);
                    listens.insert(channel);
                }
                PendingAction::Unlisten(None) => {
                    let all = std::mem::take(&mut *listens);
                    all.into_iter().for_each(|one| self.hub.leave((self.database, one), self.process));
                }
                PendingAction::Unlisten(Some(channel)) => {
                    listens.remove(&channel);
                    self.hub.leave((self.database, channel), self.process);
                }
                PendingAction::Notify(..) => {}
            }
        }
        drop(listens);
        if let Some(outgoing) = outgoing {
            self.hub.deliver(self.database, &outgoing.all);
        }
    }

    /// Delivers the notifications of a transaction whose commit is no longer awaited, if that commit becomes durable.
    pub(super) fn deliver_when_durable(
        &self,
        outgoing: Option<Outgoing>,
        store: Arc<dyn LogStore>,
        commit: Lsn,
    ) {
        let (Some(outgoing), hub, database) = (outgoing, self.hub.clone(), self.database) else { return };
        tokio::spawn(async move {
            if store.durable(commit).await.is_ok() {
                hub.deliver(database, &outgoing.all);
            }
            // This releases the lock that orders notifying commits.
            drop(outgoing);
        });
    }

    /// Removes and returns the notifications received so far, in order.
    pub(super) fn take(&self) -> VecDeque<Arc<Notification>> {
        std::mem::take(&mut *self.inbox.waiting.lock())
    }

    /// Waits until the inbox has a notification.
    pub(super) async fn wait_for_notification(&self) {
        loop {
            let notified = self.inbox.news.notified();
            tokio::pin!(notified);
            notified.as_mut().enable();
            if !self.inbox.waiting.lock().is_empty() {
                return;
            }
            notified.await;
        }
    }
}

impl Drop for Mailbox {
    fn drop(&mut self) {
        let all = std::mem::take(self.listens.get_mut());
        all.into_iter().for_each(|one| self.hub.leave((self.database, one), self.process));
    }
}

impl NotifyChannels for Mailbox {
    fn listening(&self) -> Vec<String> {
        self.listens.lock().iter().cloned().collect()
    }

    fn usage(&self) -> f64 {
        self.hub.waiting.load(Ordering::Relaxed) as f64 / ROOM as f64
    }

    fn notify(&self, channel: &str, payload: &str) -> SqlResult<()> {
        match () {
            () if channel.is_empty() => return Err(refused("channel name cannot be empty")),
            () if channel.len() > CHANNEL_BYTES_MAX => return Err(refused("channel name too long")),
            () if payload.len() > PAYLOAD_BYTES_MAX => return Err(refused("payload string too long")),
            () => {}
        }
        let mut wishes = self.wishes.lock();
        if wishes.len() >= ROOM / OVERHEAD {
            return Err(full());
        }
        wishes.push(PendingAction::Notify(channel.to_owned(), payload.to_owned()));
        Ok(())
    }

    fn listen(&self, channel: &str) {
        self.wishes.lock().push(PendingAction::Listen(channel.to_owned()));
    }

    fn unlisten(&self, channel: Option<&str>) {
        self.wishes.lock().push(PendingAction::Unlisten(channel.map(str::to_owned)));
    }

    fn mark(&self) -> usize {
        self.wishes.lock().len()
    }

    fn rollback_to(&self, mark: usize) {
        self.wishes.lock().truncate(mark);
    }

    fn with_commit<'a>(&'a self, commit: BoxFuture<'a, SqlResult<Lsn>>) -> BoxFuture<'a, SqlResult<Lsn>> {
        Box::pin(async move {
            let outgoing = self.prepare().await?;
            commit.await.inspect(|_| self.committed(outgoing))
        })
    }
}

fn full() -> SqlError {
    SqlError::new(sqlstate::PROGRAM_LIMIT, "too many notifications in the NOTIFY queue").hint(
        "A listening session is not reading its notifications or is in a long transaction. Find it in pg_stat_activity and end it with pg_terminate_backend().",
    )
}

impl NotificationHub {
    fn room(self: &Arc<NotificationHub>, bytes: usize) -> SqlResult<Room> {
        let before = self.waiting.fetch_add(bytes, Ordering::Relaxed);
        let room = Room(self.clone(), bytes);
        if before + bytes > ROOM { Err(full()) } else { Ok(room) }
    }

    fn enter(&self, (database, channel): (u32, &str), process: i32, inbox: &Arc<Inbox>) {
        let mut listeners = self.listeners.lock();
        listeners.entry((database, channel.to_owned())).or_default().insert(process, inbox.clone());
    }

    fn leave(&self, channel: (u32, String), process: i32) {
        let mut listeners = self.listeners.lock();
        if let Some(of_channel) = listeners.get_mut(&channel) {
            of_channel.remove(&process);
            if of_channel.is_empty() {
                listeners.remove(&channel);
            }
        }
    }

    fn deliver(&self, database: u32, all: &[Arc<Notification>]) {
        let listeners = self.listeners.lock();
        for one in all {
            let of_channel = listeners.get(&(database, one.channel.clone()));
            for inbox in of_channel.into_iter().flat_map(BTreeMap::values) {
                inbox.waiting.lock().push_back(one.clone());
                inbox.news.notify_waiters();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn heard(mailbox: &Mailbox) -> Vec<String> {
        mailbox.take().iter().map(|one| format!("{} {}", one.channel, one.payload)).collect()
    }

    async fn commit(mailbox: &Mailbox) {
        let outgoing = mailbox.prepare().await.expect("room");
        mailbox.committed(outgoing);
    }

    #[tokio::test]
    async fn what_is_committed_is_heard_once_and_in_order() {
        let hub = Arc::<NotificationHub>::default();
        let (one, two) = (Mailbox::new(hub.clone(), 5, 1), Mailbox::new(hub.clone(), 5, 2));
        let elsewhere = Mailbox::new(hub.clone(), 6, 3);
        elsewhere.listen("a");
        commit(&elsewhere).await;
        one.listen("a");
        two.listen("a");
        two.listen("b");
        commit(&one).await;
        commit(&two).await;
        for (channel, payload) in [("a", "1"), ("b", "2"), ("a", "1"), ("a", "3")] {
            one.notify(channel, payload).unwrap();
        }
        assert!(heard(&two).is_empty(), "it is not committed");
        commit(&one).await;
        assert_eq!(heard(&one), ["a 1", "a 3"]);
        assert_eq!(heard(&two), ["a 1", "b 2", "a 3"]);
        one.notify("a", "never").unwrap();
        one.rollback_to(0);
        commit(&one).await;
        two.unlisten(None);
        commit(&two).await;
        one.notify("a", "4").unwrap();
        commit(&one).await;
        assert_eq!((heard(&one), heard(&two)), (vec!["a 4".to_owned()], vec![]));
        assert_eq!(one.usage(), 0.0, "nothing is kept that was heard");
        assert!(heard(&elsewhere).is_empty(), "it is in another database");
        drop((one, two, elsewhere));
        assert!(hub.listeners.lock().is_empty());
    }

    #[tokio::test]
    async fn a_listener_that_never_hears_takes_no_more_than_its_room() {
        let hub = Arc::<NotificationHub>::default();
        let (deaf, loud) = (Mailbox::new(hub.clone(), 5, 1), Mailbox::new(hub, 5, 2));
        deaf.listen("a");
        commit(&deaf).await;
        let payload = "x".repeat(PAYLOAD_BYTES_MAX);
        let mut sent = 0;
        let refused = loop {
            loud.notify("a", &payload).unwrap();
            match loud.prepare().await {
                Ok(outgoing) => loud.committed(outgoing),
                Err(error) => break error,
            }
            sent += 1;
        };
        assert_eq!(refused.sqlstate, sqlstate::PROGRAM_LIMIT);
        assert_eq!(sent, ROOM / (PAYLOAD_BYTES_MAX + 1 + OVERHEAD));
        deaf.take();
        assert!(loud.prepare().await.is_ok());
    }
}
