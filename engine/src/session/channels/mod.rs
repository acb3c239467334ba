//! LISTEN and NOTIFY between the sessions of the writer, and from them to those of its replicas.
//!
//! Invariants: a listener receives each notification once, after its transaction's commit is durable, and in commit order. A
//! transaction that rolls back notifies no one.
//!
//! | module | purpose |
//! | --- | --- |
//! | `order` | releases the notifications of concurrent commits in log order |
//! | `queue`, `segment` | keep them until the listeners have received them |
//! | `relay`, `upstream` | carry them to a replica: the writer's side and the replica's |

mod order;
mod queue;
mod relay;
mod segment;
#[cfg(test)]
mod tests;
mod upstream;

use std::collections::{BTreeSet, HashSet};
use std::fmt;
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use bytes::BytesMut;
use sextant_redo::Lsn;
use sextant_resources::sync::Mutex;
use sextant_sql::NotifyChannels;
use sextant_tables::txn::Transaction;
use sextant_values::{SqlError, SqlResult, sqlstate};
use sextant_volume::BoxFuture;

use self::order::{CommitOrder, Outgoing};
use self::queue::{Inbox, Queue};
pub(crate) use self::relay::{RelayMessage, Tap};
use self::segment::{Channel, Notification};
pub(crate) use self::upstream::Upstream;
use crate::wire::backend;

/// The maximum length of a payload in bytes, as in PostgreSQL.
const PAYLOAD_BYTES_MAX: usize = 7999;
/// The maximum length of a channel name in bytes, as in PostgreSQL.
const CHANNEL_BYTES_MAX: usize = 63;
/// How long a stalled earlier commit can delay a session that expects its own notifications. They then arrive later.
const OWN_DELIVERY_WAIT: Duration = Duration::from_secs(1);

/// The LISTEN and NOTIFY state shared by all sessions of an engine.
#[derive(Default)]
pub struct NotificationHub {
    order: CommitOrder,
    queue: Arc<Queue>,
    /// On the writer, the connections of replicas.
    taps: Mutex<Vec<Weak<Tap>>>,
    /// On a replica, the subscription at the writer.
    upstream: OnceLock<Arc<Upstream>>,
}

impl fmt::Debug for NotificationHub {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("NotificationHub").field("usage", &self.queue.usage()).finish_non_exhaustive()
    }
}

/// A LISTEN, UNLISTEN or NOTIFY action that takes effect at commit.
enum PendingAction {
    Listen(Channel),
    /// UNLISTEN of one channel, or of all channels if `None`.
    Unlisten(Option<Channel>),
    Notify(Arc<Notification>),
}

/// What the current transaction has requested.
#[derive(Default)]
struct Pending {
    actions: Vec<PendingAction>,
    /// The notifications among `actions`. A duplicate is delivered only once.
    distinct: HashSet<Arc<Notification>>,
    outgoing: Option<Arc<Mutex<Outgoing>>>,
}

/// A session's LISTEN and NOTIFY state.
pub(super) struct Mailbox {
    hub: Arc<NotificationHub>,
    database: u32,
    process: i32,
    inbox: Arc<Inbox>,
    listens: Mutex<BTreeSet<Channel>>,
    pending: Mutex<Pending>,
    is_on_replica: bool,
    /// On a replica, the generation of the subscription under which the session listens.
    generation: Mutex<u64>,
}

impl fmt::Debug for Mailbox {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Mailbox").field("listens", &self.listens).finish_non_exhaustive()
    }
}

fn refused(message: &str) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

impl Mailbox {
    pub(super) fn new(hub: Arc<NotificationHub>, database: u32, process: i32) -> Mailbox {
        let (inbox, listens, pending, generation) = Default::default();
        Mailbox { hub, database, process, inbox, listens, pending, is_on_replica: false, generation }
    }

    pub(super) fn on_replica(mut self) -> Mailbox {
        self.is_on_replica = true;
        self
    }

    /// On a replica, waits until the writer has agreed to send its notifications.
    pub(super) async fn subscribe(&self) -> SqlResult<()> {
        if self.is_on_replica && !self.listens() {
            let generation = self.hub.upstream.get().ok_or_else(upstream::unsupported)?.subscribe().await?;
            *self.generation.lock() = generation;
        }
        Ok(())
    }

    /// Whether the session listens on a replica that may have missed notifications.
    fn has_missed_some(&self) -> bool {
        self.hub
            .upstream
            .get()
            .is_some_and(|upstream| self.listens() && upstream.generation() != *self.generation.lock())
    }

    fn channel(&self, name: &str) -> Channel {
        (self.database, name.to_owned())
    }

    /// Whether the session listens on any channel.
    pub(super) fn listens(&self) -> bool {
        !self.listens.lock().is_empty()
    }

    /// Whether the transaction has executed LISTEN, UNLISTEN or NOTIFY.
    pub(super) fn has_pending_actions(&self) -> bool {
        self.mark() > 0
    }

    /// Whether the transaction has executed LISTEN.
    pub(super) fn has_pending_listen(&self) -> bool {
        self.pending.lock().actions.iter().any(|action| matches!(action, PendingAction::Listen(_)))
    }

    fn pending_notifications(&self) -> Vec<Arc<Notification>> {
        let pending = self.pending.lock();
        let notifications = pending.actions.iter().filter_map(|action| match action {
            PendingAction::Notify(one) => Some(one.clone()),
            _ => None,
        });
        notifications.collect()
    }

    /// Ties the pending notifications to the commit of `txn`, which must follow at once.
    pub(super) async fn prepare(&self, txn: &mut Transaction) -> SqlResult<()> {
        if self.has_pending_listen() {
            self.subscribe().await?;
        }
        let all = self.pending_notifications();
        if !all.is_empty() {
            let bytes = all.iter().map(|one| one.memory_bytes()).sum();
            self.hub.queue.admit(bytes, txn.system().spill()).await?;
            let changes_channels = all.len() < self.mark();
            let outgoing = Outgoing::attach(self.hub.clone(), txn, all, changes_channels);
            self.pending.lock().outgoing = Some(outgoing);
        }
        Ok(())
    }

    /// Applies the transaction's pending actions after it has committed.
    pub(super) async fn committed(&self) {
        if !self.has_pending_actions() {
            return;
        }
        let Pending { actions, outgoing, .. } = std::mem::take(&mut *self.pending.lock());
        actions.into_iter().for_each(|action| self.change_channels(action));
        if !self.listens() {
            self.inbox.clear();
        }
        let place = outgoing.and_then(|outgoing| outgoing.lock().confirm());
        if let Some(place) = place.filter(|_| self.listens()) {
            Box::pin(tokio::time::timeout(OWN_DELIVERY_WAIT, self.hub.order.released(place))).await.ok();
        }
    }

    fn change_channels(&self, action: PendingAction) {
        match action {
            PendingAction::Listen(channel) => {
                self.hub.queue.listen(channel.clone(), self.process, &self.inbox);
                self.listens.lock().insert(channel);
            }
            PendingAction::Unlisten(None) => {
                let all = std::mem::take(&mut *self.listens.lock());
                all.iter().for_each(|channel| self.hub.queue.unlisten(channel, self.process));
            }
            PendingAction::Unlisten(Some(channel)) => {
                self.listens.lock().remove(&channel);
                self.hub.queue.unlisten(&channel, self.process);
            }
            PendingAction::Notify(_) => {}
        }
    }

    /// Returns the number of calls of [`Mailbox::write_part`] that the notifications received so far need.
    pub(super) fn part_count(&self) -> usize {
        self.inbox.part_count() + usize::from(self.has_missed_some())
    }

    fn take_part(&self) -> SqlResult<Vec<Arc<Notification>>> {
        if self.has_missed_some() {
            return Err(upstream::lost());
        }
        let (mut part, listens) = (self.inbox.take_part()?, self.listens.lock());
        part.retain(|one| listens.contains(&one.channel));
        Ok(part)
    }

    /// Writes the oldest notifications to `out`, at most one segment of them. If there are any, `before` writes first.
    pub(super) fn write_part(&self, out: &mut BytesMut, before: impl FnOnce(&mut BytesMut)) -> SqlResult<()> {
        let part = self.take_part()?;
        if !part.is_empty() {
            before(out);
        }
        for one in part {
            backend::notification(out, one.process, &one.channel.1, &one.payload);
        }
        Ok(())
    }

    pub(super) async fn wait_for_notification(&self) {
        let Some(upstream) = self.hub.upstream.get() else { return self.inbox.wait().await };
        tokio::select! {
            () = self.inbox.wait() => {}
            () = upstream.wait_for_loss(|| self.has_missed_some()) => {}
        }
    }
}

impl Drop for Mailbox {
    fn drop(&mut self) {
        self.change_channels(PendingAction::Unlisten(None));
    }
}

impl NotifyChannels for Mailbox {
    fn listening(&self) -> Vec<String> {
        self.listens.lock().iter().map(|(_, name)| name.clone()).collect()
    }

    fn usage(&self) -> f64 {
        self.hub.queue.usage()
    }

    fn notify(&self, channel: &str, payload: &str) -> SqlResult<()> {
        match () {
            () if channel.is_empty() => return Err(refused("channel name cannot be empty")),
            () if channel.len() > CHANNEL_BYTES_MAX => return Err(refused("channel name too long")),
            () if payload.len() > PAYLOAD_BYTES_MAX => return Err(refused("payload string too long")),
            () if self.is_on_replica => {
                let error =
                    SqlError::new(sqlstate::READ_ONLY_TRANSACTION, "cannot execute NOTIFY during recovery");
                return Err(
                    error.hint("Send notifications on the writer. Listeners on replicas receive them.")
                );
            }
            () => {}
        }
        sextant_resources::check_memory(payload.len())?;
        let one = Arc::new(Notification {
            process: self.process,
            channel: self.channel(channel),
            payload: payload.to_owned(),
        });
        let mut pending = self.pending.lock();
        if pending.distinct.insert(one.clone()) {
            pending.actions.push(PendingAction::Notify(one));
        }
        Ok(())
    }

    fn listen(&self, channel: &str) {
        self.pending.lock().actions.push(PendingAction::Listen(self.channel(channel)));
    }

    fn unlisten(&self, channel: Option<&str>) {
        self.pending.lock().actions.push(PendingAction::Unlisten(channel.map(|name| self.channel(name))));
    }

    fn mark(&self) -> usize {
        self.pending.lock().actions.len()
    }

    fn rollback_to(&self, mark: usize) {
        let mut pending = self.pending.lock();
        if mark == 0 && pending.actions.capacity() > 0 {
            *pending = Pending::default();
        }
        while pending.actions.len() > mark {
            if let Some(PendingAction::Notify(one)) = pending.actions.pop() {
                pending.distinct.remove(&one);
            }
        }
    }

    fn before_commit<'a>(&'a self, txn: &'a mut Transaction) -> BoxFuture<'a, SqlResult<()>> {
        Box::pin(self.prepare(txn))
    }

    fn with_commit<'a>(&'a self, commit: BoxFuture<'a, SqlResult<Lsn>>) -> BoxFuture<'a, SqlResult<Lsn>> {
        Box::pin(async move {
            let lsn = commit.await?;
            // A caller that omits `before_commit` gets the order in which the commits return.
            if self.pending.lock().outgoing.is_none() {
                self.hub.release(lsn, self.pending_notifications());
            }
            self.committed().await;
            Ok(lsn)
        })
    }
}
