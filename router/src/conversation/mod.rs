//! The logic of a session: which client messages go to an engine, which replies go back, and what the client
//! is told when its engine is lost or its pool is full. This is a pure state machine.
//!
//! | module | purpose |
//! | --- | --- |
//! | this one | forwards messages, and follows the engine's replies and reports |
//! | `unanswered` | the messages that the engine has been sent and has not answered |
//! | `statements` | what a message does to the transaction block, according to the SQL parser |
//! | `loss` | decides what became of the unanswered messages of a lost engine |
//! | `placement` | decides which requests are offered to a replica, and what its replies say |
//! | `stand_in` | answers the messages that must not reach an engine |
//!
//! A request is what one ReadyForQuery answers: a Query, a FunctionCall, or the messages up to a Sync.
//!
//! Invariants:
//! - A request is sent again only if it is known to have had no effect, and the client has seen no reply.
//! - 40001 means that nothing of the request has committed.
//! - No statement that the client sent for a transaction block runs outside of one.
//! - A session ends if the outcome of a request, or the state of its transaction, cannot be known.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod loss;
pub(crate) mod placement;
mod stand_in;
mod statements;
#[cfg(test)]
mod tests;
mod unanswered;

use std::collections::VecDeque;

use bytes::Bytes;
pub(crate) use loss::{Answer, OUTCOME_UNKNOWN, Question, Resolution, cannot_move};
use sextant_node::router_protocol::{BlockReport, ReceiptReport};
use sextant_pgwire::packet;

use self::loss::Verdict;
use self::stand_in::Skipping;
use self::unanswered::Unanswered;
use crate::errors::{RouterError, is_engine_end};
use crate::session_state::{ParameterKind, SessionState, run_quietly};

/// The ReadyForQuery status outside a transaction block.
pub(crate) const IDLE: u8 = b'I';
/// The ReadyForQuery status inside a transaction block.
const IN_BLOCK: u8 = b'T';
/// The ReadyForQuery status inside a failed transaction block.
const FAILED: u8 = b'E';

/// The statement that gives a new connection a failed block. Its second half fails on purpose.
const ENTER_FAILED_BLOCK: &str = "begin; rollback to savepoint lost_with_its_engine";

/// What an engine has stated about one connection.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Link {
    /// The engine's volume. An engine of release 0.3.0 names none, and reports neither receipts nor blocks.
    pub(crate) volume: Option<u64>,
    pub(crate) receipt: ReceiptReport,
    /// Whether the engine knows the extensions of release 0.5.0.
    pub(crate) has_extensions: bool,
    pub(crate) takes_offers: bool,
}

impl Link {
    /// Whether the engine speaks [`sextant_node::router_protocol`] on this connection.
    pub(crate) fn reports_outcomes(&self) -> bool {
        self.volume.is_some()
    }

    /// Records a report that arrives while no client request is in flight.
    pub(crate) fn record(&mut self, report: &ParameterKind) {
        match *report {
            ParameterKind::Volume(volume) => self.volume = Some(volume),
            ParameterKind::Extensions => self.has_extensions = true,
            ParameterKind::TakesOffers => self.takes_offers = true,
            ParameterKind::Receipt(receipt) if receipt != ReceiptReport::Unused => self.receipt = receipt,
            _ => {}
        }
    }
}

/// What the client has been told of its oldest unfinished request.
#[derive(Debug, Default)]
struct Progress {
    has_replies: bool,
    /// Whether a statement has ended, with success or not.
    has_results: bool,
    has_failed: bool,
    /// Whether a statement that has been answered committed something.
    has_committed: bool,
    /// Whether answered messages belong to an implicit transaction, which the end of the request commits.
    is_implicit: bool,
    /// Whether the running statement has ended a transaction block.
    ends_block: bool,
    /// The number of parts of the oldest unanswered message that have their reply: statements of a Query, or
    /// the parameters of a Describe.
    parts: usize,
}

/// The next thing that the session's shell must do.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// Send this to the engine.
    Forward(Bytes),
    /// Send this to the client.
    Reply(Bytes),
    /// Find a connection for a request that starts with this message, and call [`Conversation::attach`] or
    /// [`Conversation::refuse`].
    NeedEngine(Bytes),
    /// End the session, with an error unless the client has asked for it.
    End(Option<RouterError>),
}

/// What the shell must do with an engine's message.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Relay {
    Pass,
    Hide,
    /// Hide the message, which reports a commit at this LSN.
    Commit(u64),
    /// Hide the message, which reports an LSN that later reads must not be behind.
    Position(u64),
    /// Hide the message, and call [`Conversation::lose_engine`].
    EngineEnds,
    /// Pass the message on, and end the session.
    Fatal,
}

/// The state of a session between its client and its engine.
#[derive(Debug, Default)]
pub(crate) struct Conversation {
    pub(crate) state: SessionState,
    link: Option<Link>,
    /// A receipt that takes effect with the next CommandComplete or ReadyForQuery.
    next_receipt: Option<ReceiptReport>,
    /// The transaction block as the client knows it. Without a link, it has been rolled back.
    block: BlockReport,
    /// Whether a new connection has yet to be given the block that the client is in. It is a failed one, unless it is moving.
    owes_block: bool,
    /// The statement that begins the client's block again, while that moves from a replica to the writer.
    moving_block: Option<String>,
    /// Whether the failed block consists of nothing but its failed BEGIN, which the client may then repeat.
    may_repeat_begin: bool,
    progress: Progress,
    /// The last answered Bind, unless its statement may have changed since.
    last_bind: Option<Bytes>,
    /// The client's messages that have been neither forwarded nor answered.
    pending: VecDeque<Bytes>,
    unanswered: Unanswered,
    /// The number of pending messages that must not reach an engine. `verdict` says why.
    withheld: usize,
    verdict: Verdict,
    skipping: Option<Box<Skipping>>,
    /// The error that ends the session once the withheld messages are answered.
    ending: Option<Box<RouterError>>,
}

/// Whether a client message of this type is answered with ReadyForQuery.
fn ends_request(tag: u8) -> bool {
    matches!(tag, b'Q' | b'S' | b'F')
}

/// Whether a client message of this type has no reply of its own: COPY data, Flush and Terminate.
fn has_no_reply(tag: u8) -> bool {
    matches!(tag, b'd' | b'c' | b'f' | b'H' | b'X')
}

impl Conversation {
    /// Whether no request is in flight and no transaction is open.
    pub(crate) fn is_idle(&self) -> bool {
        self.has_nothing_in_flight() && self.block.status == IDLE
    }

    pub(crate) fn has_nothing_in_flight(&self) -> bool {
        self.pending.is_empty() && self.unanswered.is_empty() && !self.progress.has_replies
    }

    /// Whether the next step forwards the first message of a transaction.
    pub(crate) fn starts_transaction(&self) -> bool {
        self.pending.front().is_some_and(|next| !has_no_reply(next[0]))
            && self.link.is_some()
            && self.block.status == IDLE
            && !self.progress.has_replies
            && !self.unanswered.has_client_messages()
    }

    /// Continues on a connection that has the session's state and no open transaction.
    pub(crate) fn attach(&mut self, link: Link) {
        (self.link, self.next_receipt) = (Some(link), None);
        self.owes_block = self.block.status != IDLE;
    }

    /// Gives up the connection of an idle session.
    pub(crate) fn detach(&mut self) -> Link {
        self.link.take().unwrap_or_default()
    }

    /// Fails the request for which no connection was found.
    pub(crate) fn refuse(&mut self, error: RouterError) {
        self.moving_block = None;
        (self.withheld, self.verdict) = (1, Verdict::Refused(Box::new(error)));
    }

    /// Records that the router sends a request of its own, whose replies are hidden from the client.
    pub(crate) fn push_internal_request(&mut self) {
        self.unanswered.push_internal();
    }

    /// Accepts a client message, or the first part of a long one.
    pub(crate) fn on_client_message(&mut self, message: Bytes) {
        self.pending.push_back(message);
    }

    /// Returns the next thing to do, or `None` until another message or event arrives.
    pub(crate) fn step(&mut self) -> Option<Step> {
        if self.withheld == 0 && self.ending.is_some() {
            return Some(Step::End(self.ending.take().map(|error| *error)));
        }
        if self.link.is_none() {
            return self.step_without_engine();
        }
        if std::mem::take(&mut self.owes_block) {
            self.push_internal_request();
            let begin = self.moving_block.take().map(|statement| run_quietly(&statement));
            return Some(Step::Forward(begin.unwrap_or_else(|| packet::query(ENTER_FAILED_BLOCK))));
        }
        let message = self.pending.pop_front()?;
        self.unanswered.push(&message);
        Some(Step::Forward(message))
    }

    /// Follows an engine's message. The body of a long row may be left out.
    pub(crate) fn on_engine_message(&mut self, tag: u8, body: &[u8]) -> Relay {
        match tag {
            b'A' => return Relay::Pass,
            b'S' => return self.on_parameter_status(body),
            b'E' if is_engine_end(body) => return self.on_engine_end(packet::is_fatal(body)),
            b'E' if packet::is_fatal(body) => return Relay::Fatal,
            _ => {}
        }
        let is_internal = self.unanswered.is_internal();
        if matches!(tag, b'C' | b'Z')
            && let Some((receipt, link)) = self.next_receipt.take().zip(self.link.as_mut())
        {
            link.receipt = receipt;
            self.progress.has_committed |= !is_internal;
        }
        if !is_internal && (!self.unanswered.is_empty() || tag == b'E') {
            self.follow_reply(tag, body);
        }
        if let Some(answered) = self.unanswered.on_reply(tag) {
            self.record_answered(answered);
        }
        if is_internal { Relay::Hide } else { Relay::Pass }
    }

    fn on_parameter_status(&mut self, body: &[u8]) -> Relay {
        match self.state.record_parameter_status(body) {
            ParameterKind::ForClient => return Relay::Pass,
            ParameterKind::Commit(lsn) => return Relay::Commit(lsn),
            ParameterKind::Position(lsn) => return Relay::Position(lsn),
            ParameterKind::Receipt(ReceiptReport::Unused) => self.record_no_effect(),
            ParameterKind::Receipt(receipt) => self.next_receipt = Some(receipt),
            ParameterKind::Block(block) if !self.unanswered.is_internal() => {
                self.progress.has_replies = true;
                self.progress.ends_block = block.status == IDLE;
                self.block = block;
            }
            _ => {}
        }
        Relay::Hide
    }

    fn on_engine_end(&mut self, is_fatal: bool) -> Relay {
        // An engine of release 0.3.0 ends a statement that it has started with an ERROR, which says nothing
        // about its commits. A FATAL in its place says that the engine never started the request.
        if is_fatal && !self.progress.has_replies && self.link.is_some_and(|link| !link.reports_outcomes()) {
            self.record_no_effect();
        }
        Relay::EngineEnds
    }

    fn record_no_effect(&mut self) {
        self.link.iter_mut().for_each(|link| link.receipt = ReceiptReport::Unused);
    }

    fn follow_reply(&mut self, tag: u8, body: &[u8]) {
        let (progress, is_outside_block) = (&mut self.progress, self.block.status == IDLE);
        progress.has_replies = true;
        match tag {
            b'2' => progress.is_implicit = is_outside_block,
            b't' => progress.parts += 1,
            b'C' | b'I' | b'V' => {
                progress.is_implicit = is_outside_block && !std::mem::take(&mut progress.ends_block);
                progress.has_results = true;
                progress.parts += 1;
            }
            b'E' => {
                (progress.has_results, progress.has_failed, progress.is_implicit) = (true, true, false);
                self.unanswered.front().into_iter().for_each(|failed| self.state.record_failure(failed));
            }
            b'Z' => self.finish_request(body.first().copied().unwrap_or(IDLE)),
            _ => {}
        }
    }

    /// Applies a message whose last reply the client has been given.
    fn record_answered(&mut self, message: Bytes) {
        self.progress.parts = 0;
        self.state.record_success(&message);
        match message[0] {
            b'B' => self.last_bind = Some(message),
            b'D' | b'S' => {}
            _ => self.last_bind = None,
        }
    }

    fn finish_request(&mut self, status: u8) {
        self.progress = Progress::default();
        self.block.status = status;
        if status == IDLE {
            self.last_bind = None;
            self.state.end_transaction();
        }
    }
}
