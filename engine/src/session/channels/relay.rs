//! The writer's side of LISTEN on replicas: the messages on the log stream, and the notifications that wait for it.
//!
//! | kind | message | payload |
//! | --- | --- | --- |
//! | 81 | [`RelayMessage::Available`] | none |
//! | 82 | [`RelayMessage::Subscribe`] | none |
//! | 83 | [`RelayMessage::Subscribed`] | LSN |
//! | 84 | [`RelayMessage::Notification`] | LSN, and the notification as in a segment's file |
//! | 85 | [`RelayMessage::Overflow`] | none |
//!
//! Builds that do not know these kinds skip them.

use std::collections::VecDeque;
use std::sync::Arc;

use sextant_redo::Lsn;
use sextant_redo::frame::{self, Frame};
use sextant_resources::sync::Mutex;
use tokio::sync::Notify;

use super::NotificationHub;
use super::segment::Notification;

/// The notifications that may wait for one replica, on either side of its stream.
const BACKLOG_BYTES_MAX: usize = 64 << 20;
/// How much of them is written between two rounds of log.
const ROUND_BYTES: usize = 256 << 10;

const AVAILABLE: u8 = 81;
const SUBSCRIBE: u8 = 82;
const SUBSCRIBED: u8 = 83;
const NOTIFICATION: u8 = 84;
const OVERFLOW: u8 = 85;

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum RelayMessage {
    /// The writer can send notifications. It says so before its handshake.
    Available,
    /// The replica asks for all further notifications.
    Subscribe,
    /// The writer agrees. The notifications that it will not send are of commits up to this LSN.
    Subscribed(Lsn),
    /// A notification, with the position of its commit.
    Notification(Lsn, Arc<Notification>),
    /// The replica was too slow, so notifications are lost and its subscription has ended.
    Overflow,
}

impl RelayMessage {
    pub(crate) fn encode(&self, out: &mut Vec<u8>) {
        match self {
            RelayMessage::Available => frame::encode(out, AVAILABLE, 0, &[]),
            RelayMessage::Subscribe => frame::encode(out, SUBSCRIBE, 0, &[]),
            RelayMessage::Subscribed(lsn) => frame::encode(out, SUBSCRIBED, 0, &lsn.0.to_le_bytes()),
            RelayMessage::Notification(lsn, one) => {
                let mut payload = lsn.0.to_le_bytes().to_vec();
                one.encode(&mut payload);
                frame::encode(out, NOTIFICATION, 0, &payload);
            }
            RelayMessage::Overflow => frame::encode(out, OVERFLOW, 0, &[]),
        }
    }

    /// Decodes a frame, if it is such a message. A notification that cannot be read counts as lost.
    pub(crate) fn decode(frame: &Frame) -> Option<RelayMessage> {
        let positioned =
            frame.payload.split_first_chunk().map(|(lsn, rest)| (Lsn(u64::from_le_bytes(*lsn)), rest));
        let notification =
            |(lsn, rest)| Some(RelayMessage::Notification(lsn, Arc::new(Notification::decode(rest)?)));
        match frame.kind {
            AVAILABLE => Some(RelayMessage::Available),
            SUBSCRIBE => Some(RelayMessage::Subscribe),
            SUBSCRIBED => positioned.map(|(lsn, _)| RelayMessage::Subscribed(lsn)),
            NOTIFICATION => positioned.and_then(notification).or(Some(RelayMessage::Overflow)),
            OVERFLOW => Some(RelayMessage::Overflow),
            _ => None,
        }
    }
}

/// Notifications in commit order, within a limit on their size.
#[derive(Default)]
pub(super) struct Backlog {
    waiting: VecDeque<(Lsn, Arc<Notification>)>,
    bytes: usize,
}

impl Backlog {
    /// Returns false, and discards all, if the limit is passed.
    pub(super) fn push(&mut self, lsn: Lsn, one: Arc<Notification>) -> bool {
        self.bytes += one.memory_bytes();
        self.waiting.push_back((lsn, one));
        let fits = self.bytes <= BACKLOG_BYTES_MAX;
        if !fits {
            *self = Backlog::default();
        }
        fits
    }

    pub(super) fn first_position(&self) -> Option<Lsn> {
        self.waiting.front().map(|(lsn, _)| *lsn)
    }

    /// Removes the oldest notification, if it is of a commit up to `last`.
    pub(super) fn pop(&mut self, last: Lsn) -> Option<(Lsn, Arc<Notification>)> {
        self.waiting
            .pop_front_if(|(lsn, _)| *lsn <= last)
            .inspect(|(_, one)| self.bytes -= one.memory_bytes())
    }
}

#[derive(Default)]
struct TapState {
    is_subscribed: bool,
    /// The messages about the subscription that precede the backlog.
    control: Vec<RelayMessage>,
    backlog: Backlog,
}

/// What the writer has yet to send to one replica.
#[derive(Default)]
pub(crate) struct Tap {
    state: Mutex<TapState>,
    news: Notify,
}

impl Tap {
    /// Starts to collect notifications. `durable` returns an LSN that covers the commits of all released ones.
    pub(crate) fn subscribe(&self, durable: impl FnOnce() -> Lsn) {
        let mut state = self.state.lock();
        if !std::mem::replace(&mut state.is_subscribed, true) {
            state.control.push(RelayMessage::Subscribed(durable()));
            self.news.notify_one();
        }
    }

    fn push(&self, lsn: Lsn, notifications: &[Arc<Notification>]) {
        let mut state = self.state.lock();
        if state.is_subscribed {
            if !notifications.iter().all(|one| state.backlog.push(lsn, Arc::clone(one))) {
                state.is_subscribed = false;
                state.control.push(RelayMessage::Overflow);
            }
            self.news.notify_one();
        }
    }

    /// Encodes one round of the waiting messages.
    pub(crate) fn write(&self, out: &mut Vec<u8>) {
        let (mut state, end) = (self.state.lock(), out.len() + ROUND_BYTES);
        state.control.drain(..).for_each(|message| message.encode(out));
        while let Some((lsn, one)) = state.backlog.pop(Lsn(u64::MAX)) {
            RelayMessage::Notification(lsn, one).encode(out);
            if out.len() >= end {
                return self.news.notify_one();
            }
        }
    }

    /// Waits until [`Tap::write`] may have something to write.
    pub(crate) async fn wait(&self) {
        self.news.notified().await;
    }
}

impl NotificationHub {
    /// Returns a tap for a replica's connection, which lasts until it is dropped.
    pub(crate) fn new_tap(&self) -> Arc<Tap> {
        let (tap, mut taps) = (Arc::<Tap>::default(), self.taps.lock());
        taps.retain(|tap| tap.strong_count() > 0);
        taps.push(Arc::downgrade(&tap));
        tap
    }

    /// Hands the notifications of a durable commit to the listeners of this engine and of its replicas.
    pub(super) fn release(&self, lsn: Lsn, notifications: Vec<Arc<Notification>>) {
        self.taps
            .lock()
            .iter()
            .filter_map(std::sync::Weak::upgrade)
            .for_each(|tap| tap.push(lsn, &notifications));
        self.queue.append(notifications);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn written(tap: &Tap) -> Vec<RelayMessage> {
        let mut out = Vec::new();
        tap.write(&mut out);
        let mut out = bytes::BytesMut::from(&out[..]);
        std::iter::from_fn(|| frame::decode(&mut out).expect("a frame"))
            .filter_map(|frame| RelayMessage::decode(&frame))
            .collect()
    }

    #[test]
    fn a_replica_is_sent_everything_after_it_subscribes_or_is_told_of_the_loss() {
        let (hub, payload) = (NotificationHub::default(), "x".repeat(7999));
        let (tap, one) =
            (hub.new_tap(), Arc::new(Notification { process: 7, channel: (5, "jobs".to_owned()), payload }));
        hub.release(Lsn(1), vec![Arc::clone(&one)]);
        tap.subscribe(|| Lsn(2));
        hub.release(Lsn(3), vec![Arc::clone(&one)]);
        assert_eq!(
            written(&tap),
            [RelayMessage::Subscribed(Lsn(2)), RelayMessage::Notification(Lsn(3), Arc::clone(&one))]
        );
        hub.release(Lsn(4), vec![Arc::clone(&one); BACKLOG_BYTES_MAX / 7999]);
        hub.release(Lsn(5), vec![one]);
        assert_eq!(written(&tap), [RelayMessage::Overflow]);
    }
}
