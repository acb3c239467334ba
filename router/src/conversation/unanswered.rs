//! Matches an engine's replies with the messages that it has been sent, and retains those without an answer.

use std::collections::VecDeque;

use bytes::Bytes;

use super::{ends_request, has_no_reply};

/// The size of the retained messages from which only the start of a further one is kept. Such a message cannot
/// be sent again.
const RETAINED_BYTES_MAX: usize = 4 << 20;
const START_BYTES: usize = 512;

/// The messages that the engine discards without a reply at present.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum Discarding {
    #[default]
    Nothing,
    /// After an error in the extended protocol, all up to the next Sync.
    UntilSync,
    /// During COPY FROM STDIN, all up to the end of the data. Clients send a Sync before their data.
    UntilCopyEnds,
}

/// A queue of messages, oldest first. The first one always awaits a reply.
#[derive(Debug, Default)]
pub(super) struct Unanswered {
    /// `None` stands for a whole request of the router's own.
    messages: VecDeque<Option<Bytes>>,
    bytes: usize,
    discarding: Discarding,
}

impl Unanswered {
    pub(super) fn is_empty(&self) -> bool {
        self.messages.is_empty()
    }

    pub(super) fn has_client_messages(&self) -> bool {
        self.messages.iter().any(Option::is_some)
    }

    /// Whether the last message of a request awaits its reply.
    pub(super) fn has_whole_request(&self) -> bool {
        self.messages.back().and_then(Option::as_ref).is_some_and(|last| ends_request(last[0]))
    }

    /// Whether the next reply belongs to a request of the router's own.
    pub(super) fn is_internal(&self) -> bool {
        matches!(self.messages.front(), Some(None))
    }

    /// Whether the engine is skipping the rest of a failed request, whose Sync has not been sent.
    pub(super) fn awaits_sync(&self) -> bool {
        self.discarding == Discarding::UntilSync
    }

    pub(super) fn front(&self) -> Option<&Bytes> {
        self.messages.front()?.as_ref()
    }

    pub(super) fn push_internal(&mut self) {
        self.messages.push_back(None);
    }

    pub(super) fn push(&mut self, message: &Bytes) {
        if self.discards(message[0]) || self.is_empty() && has_no_reply(message[0]) {
            return;
        }
        // A copy also releases the read buffer that the message is a part of.
        let kept = match self.bytes < RETAINED_BYTES_MAX {
            true => message.clone(),
            false => Bytes::copy_from_slice(&message[..message.len().min(START_BYTES)]),
        };
        self.bytes += kept.len();
        self.messages.push_back(Some(kept));
    }

    /// Whether the engine discards the next message, which has this type.
    fn discards(&mut self, tag: u8) -> bool {
        let (is_discarded, is_last) = match self.discarding {
            Discarding::Nothing => return false,
            Discarding::UntilSync => (tag != b'S', tag == b'S'),
            Discarding::UntilCopyEnds => {
                (matches!(tag, b'd' | b'c' | b'f' | b'S' | b'H'), !matches!(tag, b'd' | b'S' | b'H'))
            }
        };
        if is_last {
            self.discarding = Discarding::Nothing;
        }
        is_discarded
    }

    /// Removes the messages from position `first` on that the engine will discard.
    fn start_discarding(&mut self, discarding: Discarding, first: usize) {
        self.discarding = discarding;
        while let Some(tag) = self.messages.get(first).and_then(|message| Some(message.as_ref()?[0]))
            && self.discards(tag)
        {
            self.remove(first);
        }
    }

    fn remove(&mut self, at: usize) -> Option<Bytes> {
        self.messages.remove(at)?.inspect(|message| self.bytes -= message.len())
    }

    /// Follows a reply of type `reply`. Returns the client message that it completes, unless that has failed in
    /// the extended protocol.
    pub(super) fn on_reply(&mut self, reply: u8) -> Option<Bytes> {
        // A Flush is not in the queue, but fails if the portal that it opens does.
        let request =
            self.messages.front().map_or(b'H', |first| first.as_ref().map_or(b'S', |message| message[0]));
        match (request, reply) {
            (b'P', b'1')
            | (b'B', b'2')
            | (b'C', b'3')
            | (b'D', b'T' | b'n')
            | (b'E', b'C' | b'I' | b's')
            | (b'Q' | b'S' | b'F', b'Z') => {
                let answered = self.remove(0);
                while self.front().is_some_and(|next| has_no_reply(next[0])) {
                    self.remove(0);
                }
                return answered;
            }
            (_, b'G') => self.start_discarding(Discarding::UntilCopyEnds, 1),
            (_, b'E') if ends_request(request) => self.discarding = Discarding::Nothing,
            (_, b'E') => self.start_discarding(Discarding::UntilSync, 0),
            _ => {}
        }
        None
    }

    /// Returns the client's messages, oldest first.
    pub(super) fn into_messages(self) -> VecDeque<Bytes> {
        self.messages.into_iter().flatten().collect()
    }
}
