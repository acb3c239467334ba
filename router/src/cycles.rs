//! Tracks a client's unanswered requests and decides what happens to them when the engine is lost. This is a pure state machine.
//!
//! A cycle is the set of messages that one ReadyForQuery answers: a simple query, or extended-protocol messages up to Sync.
//! Messages are retained until their cycle is answered, so that requests which an engine never started can be resent to the next
//! engine.
//!
//! Invariants: a request that may have committed is never resent; a client learns that its transaction was rolled back before any
//! further request of it runs.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::VecDeque;

use bytes::Bytes;

use crate::packet;
use crate::packet::{HEADER, RouterError};
use crate::session_state::SessionState;

/// Maximum bytes retained per unanswered cycle. A larger cycle cannot be resent.
const KEPT_MAX: usize = 1 << 20;

/// The ReadyForQuery status outside a transaction block.
pub(crate) const IDLE: u8 = b'I';
/// The ReadyForQuery status inside a transaction block.
pub(crate) const IN_BLOCK: u8 = b'T';
/// The ReadyForQuery status inside a failed transaction block.
pub(crate) const FAILED: u8 = b'E';

/// How an engine was lost.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum EngineLoss {
    /// The engine announced its shutdown, so unanswered requests were rolled back or never started.
    Ended,
    /// The connection broke without notice, so unanswered requests may have committed.
    Broken,
    /// The connection to a replica broke without notice. Nothing can have committed there.
    ReplicaBroken,
}

#[derive(Debug, Default)]
struct Cycle {
    messages: Vec<Bytes>,
    bytes: usize,
    /// Whether the cycle was too large to retain all of its messages, so that it cannot be resent.
    is_cut: bool,
    /// The type of the message that closed the cycle, or `None` while it is open.
    end: Option<u8>,
    /// Whether the engine has sent any response to this cycle.
    is_answered: bool,
    /// Whether the client has received an error for this cycle.
    has_failed: bool,
    /// Whether the router issued this cycle itself. Its responses are hidden from the client.
    is_ours: bool,
}

/// A session's unanswered request cycles and its transaction status.
#[derive(Debug)]
pub(crate) struct Cycles {
    /// The unanswered cycles, oldest first. Only the last can be open.
    waiting: VecDeque<Cycle>,
    /// The transaction status as the client should see it, normally from the last ReadyForQuery.
    status: u8,
    /// Whether the client's transaction was lost and the client has not been told yet.
    owes_error: bool,
    /// Whether the client's messages are being discarded up to the next Sync, after an error in the middle of a cycle.
    is_skipping: bool,
}

/// How the router handles a client message.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Disposition {
    /// Forward the message to the engine.
    Forward,
    /// Do not forward the message, and send these replies to the client.
    Answer(Vec<Bytes>),
}

/// The actions to take after an engine is lost.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct LossOutcome {
    /// Messages to send to the client immediately.
    pub(crate) client_messages: Vec<Bytes>,
    /// The error that ends the session, if its unanswered requests cannot be resent.
    pub(crate) fatal_error: Option<RouterError>,
}

fn rolled_back() -> RouterError {
    RouterError {
        code: "40001",
        message: "the transaction was rolled back because its engine is gone".to_owned(),
        hint: "Retry the transaction. The session continues on another engine.",
    }
}

/// Returns the error for a commit whose outcome is unknown (08007).
pub(crate) fn commit_outcome_unknown() -> RouterError {
    RouterError {
        code: "08007",
        message: "the engine was lost during a commit: its outcome is unknown".to_owned(),
        hint: "The transaction may or may not have committed. Check before retrying it.",
    }
}

/// Returns the first word of a statement, in lower case.
fn verb(text: &str) -> String {
    let word = text.trim_start().split(|c: char| !c.is_ascii_alphabetic()).next().unwrap_or_default();
    word.to_ascii_lowercase()
}

/// Whether `text` is a single ROLLBACK or ABORT, other than to a savepoint.
fn rolls_back(text: &str) -> bool {
    let text = text.trim().trim_end_matches(';');
    matches!(verb(text).as_str(), "rollback" | "abort")
        && !text.split_whitespace().any(|word| word.eq_ignore_ascii_case("to"))
        && !text.contains(';')
}

/// Whether `text` is a single COMMIT or END that starts no new transaction.
fn is_plain_commit(text: &str) -> bool {
    let mut words = text.trim().trim_end_matches(';').split_whitespace().map(str::to_ascii_lowercase);
    matches!(words.next().as_deref(), Some("commit" | "end"))
        && words.all(|word| word == "work" || word == "transaction")
}

/// Whether `text` might commit the current transaction block.
fn may_commit(text: &str) -> bool {
    let mut words = text.split(|c: char| !c.is_ascii_alphabetic());
    words.any(|word| ["commit", "end", "prepare", "call"].iter().any(|verb| word.eq_ignore_ascii_case(verb)))
}

impl Cycle {
    fn keep(&mut self, message: &Bytes) {
        self.bytes += message.len();
        self.is_cut |= self.bytes > KEPT_MAX;
        if self.is_cut {
            self.messages.clear();
        } else {
            self.messages.push(message.clone());
        }
    }

    /// Whether the cycle rolls back the transaction block.
    fn rolls_back(&self, session_state: &SessionState) -> bool {
        let text =
            |message: &Bytes| session_state.text_of(message[0], &message[HEADER..]).is_some_and(rolls_back);
        !self.is_cut && self.messages.iter().any(text)
    }

    /// Whether the cycle might have committed the transaction block.
    fn may_commit(&self, session_state: &SessionState) -> bool {
        let commits = |message: &Bytes| {
            session_state.text_of(message[0], &message[HEADER..]).map_or(message[0] == b'B', may_commit)
        };
        self.is_cut || self.messages.iter().any(commits)
    }
}

impl Default for Cycles {
    fn default() -> Cycles {
        Cycles { waiting: VecDeque::new(), status: IDLE, owes_error: false, is_skipping: false }
    }
}

impl Cycles {
    /// Whether no request is in flight and no transaction is open.
    pub(crate) fn is_idle(&self) -> bool {
        self.has_nothing_in_flight() && self.status == IDLE && !self.owes_error
    }

    /// Whether no request is in flight.
    pub(crate) fn has_nothing_in_flight(&self) -> bool {
        self.waiting.is_empty() && !self.is_skipping
    }

    /// Whether the session must be put into a failed transaction block on the next engine.
    pub(crate) fn in_failed_block(&self) -> bool {
        self.status != IDLE
    }

    /// Returns the messages to resend to the next engine.
    pub(crate) fn unanswered(&self) -> impl Iterator<Item = Bytes> {
        self.waiting.iter().flat_map(|cycle| cycle.messages.iter().cloned())
    }

    /// Registers a request issued by the router, whose responses are hidden from the client.
    pub(crate) fn push_internal_request(&mut self) {
        self.waiting.push_back(Cycle { end: Some(b'S'), is_ours: true, ..Cycle::default() });
    }

    /// Like [`Cycles::push_internal_request`], for a request that is sent before the unanswered ones.
    pub(crate) fn push_internal_request_first(&mut self) {
        self.waiting.push_front(Cycle { end: Some(b'S'), is_ours: true, ..Cycle::default() });
    }

    /// Whether a client message would start a request cycle on an engine.
    pub(crate) fn needs_engine(&self, tag: u8) -> bool {
        !self.is_skipping && !self.owes_error && !matches!(tag, b'd' | b'c' | b'f' | b'H' | b'X')
    }

    /// Fails the request that starts with a message of type `tag`, without an engine. Returns the replies.
    pub(crate) fn refuse(&mut self, tag: u8, error: &RouterError) -> Vec<Bytes> {
        self.is_skipping = !matches!(tag, b'Q' | b'S' | b'F');
        [error.response("ERROR")]
            .into_iter()
            .chain((!self.is_skipping).then(|| packet::ready(self.status)))
            .collect()
    }

    /// Records a client message and decides how to handle it. `message` may be only the first part of a long message.
    pub(crate) fn on_client_message(
        &mut self,
        message: &Bytes,
        is_whole: bool,
        session_state: &SessionState,
    ) -> Disposition {
        let tag = message[0];
        if self.is_skipping {
            if tag != b'S' {
                return Disposition::Answer(Vec::new());
            }
            self.is_skipping = false;
            return Disposition::Answer(vec![packet::ready(self.status)]);
        }
        if self.owes_error && matches!(tag, b'Q' | b'P' | b'B' | b'D' | b'E' | b'F') {
            self.owes_error = false;
            let text = session_state.text_of(tag, &message[HEADER..]);
            if !text.is_some_and(rolls_back) {
                // A COMMIT ends the transaction even if it fails. A Parse alone does not run it.
                self.status = if tag != b'P' && text.is_some_and(is_plain_commit) { IDLE } else { FAILED };
                let error = rolled_back().response("ERROR");
                if tag == b'Q' {
                    return Disposition::Answer(vec![error, packet::ready(self.status)]);
                }
                self.is_skipping = true;
                return Disposition::Answer(vec![error]);
            }
        }
        let is_open = self.waiting.back().is_some_and(|cycle| cycle.end.is_none());
        // These messages start no request cycle: COPY data belongs to the cycle that started the COPY, and
        // Flush and Terminate get no response.
        if !is_open && matches!(tag, b'd' | b'c' | b'f' | b'H' | b'X') {
            return match self.waiting.back_mut() {
                Some(last) => {
                    last.keep(message);
                    Disposition::Forward
                }
                None if tag == b'X' => Disposition::Forward,
                // Discard leftover data of a failed COPY.
                None => Disposition::Answer(Vec::new()),
            };
        }
        if !is_open {
            self.waiting.push_back(Cycle::default());
        }
        if let Some(cycle) = self.waiting.back_mut() {
            cycle.keep(message);
            cycle.is_cut |= !is_whole;
            cycle.end = matches!(tag, b'Q' | b'S' | b'F').then_some(tag);
        }
        Disposition::Forward
    }

    /// Records an engine message. Returns whether to forward it to the client.
    pub(crate) fn on_engine_message(&mut self, tag: u8, body: &[u8]) -> bool {
        if matches!(tag, b'A' | b'N' | b'S') {
            return true;
        }
        let Some(cycle) = self.waiting.front_mut() else { return true };
        cycle.is_answered = true;
        let is_ours = cycle.is_ours;
        match tag {
            b'Z' => {
                self.waiting.pop_front();
                self.status = body.first().copied().unwrap_or(IDLE);
            }
            b'E' => cycle.has_failed = true,
            // After CopyInResponse, the engine ignores a Sync that was already sent, so the request cycle
            // stays open until the client's next Sync.
            b'G' if cycle.end == Some(b'S') => {
                cycle.end = None;
                self.waiting.truncate(1);
            }
            _ => {}
        }
        !is_ours
    }

    /// Handles the loss of the engine. Returns what to send to the client and whether the session can continue. Afterwards,
    /// [`Cycles::unanswered`] returns the messages to resend.
    pub(crate) fn on_engine_lost(&mut self, loss: EngineLoss, session_state: &SessionState) -> LossOutcome {
        self.waiting.retain(|cycle| !cycle.is_ours);
        let mut told = Vec::new();
        while let Some(cycle) = self.waiting.front() {
            if self.status != IDLE && !cycle.is_answered && cycle.rolls_back(session_state) {
                self.status = FAILED;
                break;
            }
            let never_ran = !cycle.is_answered && loss != EngineLoss::Broken;
            if never_ran && self.status != IN_BLOCK {
                break;
            }
            let may_hold =
                loss == EngineLoss::Broken && (self.status == IDLE || cycle.may_commit(session_state));
            let ends_block = cycle.may_commit(session_state);
            if !cycle.has_failed {
                let error = if may_hold { commit_outcome_unknown() } else { rolled_back() };
                told.push(error.response("ERROR"));
            }
            if self.status != IDLE {
                self.status = if ends_block { IDLE } else { FAILED };
            }
            if cycle.end.is_some() {
                told.push(packet::ready(self.status));
            } else {
                self.is_skipping = true;
            }
            self.waiting.pop_front();
        }
        self.owes_error |= self.status == IN_BLOCK;
        let ends = self.waiting.iter().any(|cycle| cycle.is_cut).then(rolled_back);
        LossOutcome { client_messages: told, fatal_error: ends }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn query(text: &str) -> Bytes {
        packet::message(b'Q', |out| packet::put_text(out, text))
    }

    fn plain(tag: u8) -> Bytes {
        packet::message(tag, |out| packet::put_text(out, ""))
    }

    /// Builds a session with the given transaction status and unanswered client messages.
    fn session(status: u8, said: &[Bytes]) -> Cycles {
        let mut cycles = Cycles { status, ..Cycles::default() };
        for message in said {
            assert_eq!(
                cycles.on_client_message(message, true, &SessionState::default()),
                Disposition::Forward
            );
        }
        cycles
    }

    /// Summarizes the messages for the client as SQLSTATEs and transaction statuses.
    fn told(after: LossOutcome) -> String {
        if after.fatal_error.is_some() {
            return "ends".to_owned();
        }
        let word = |message: &Bytes| match message[0] {
            b'E' => packet::field(&message[HEADER..], b'C').to_owned(),
            _ => char::from(message[HEADER]).to_string(),
        };
        after.client_messages.iter().map(word).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn what_becomes_of_a_statement_when_its_engine_is_lost() {
        use EngineLoss::{Broken, Ended, ReplicaBroken};
        for (status, text, loss, expected, again) in [
            (IDLE, "insert", Broken, "08007 I", 0),
            (IDLE, "insert", Ended, "", 1),
            (IDLE, "select", ReplicaBroken, "", 1),
            (IN_BLOCK, "insert", Broken, "40001 E", 0),
            (IN_BLOCK, "commit", Broken, "08007 I", 0),
            (IN_BLOCK, "commit", Ended, "40001 I", 0),
            (IN_BLOCK, "insert", Ended, "40001 E", 0),
            (IN_BLOCK, "rollback", Broken, "", 1),
            (FAILED, "rollback", Ended, "", 1),
        ] {
            let mut cycles = session(status, &[query(text)]);
            let got = told(cycles.on_engine_lost(loss, &SessionState::default()));
            assert_eq!((got.as_str(), cycles.unanswered().count()), (expected, again), "{text} {loss:?}");
        }
    }

    #[test]
    fn an_idle_transaction_is_answered_with_its_loss_at_the_next_statement() {
        let session_state = SessionState::default();
        let lost = || {
            let mut cycles = session(IN_BLOCK, &[]);
            assert_eq!(told(cycles.on_engine_lost(EngineLoss::Broken, &session_state)), "");
            assert!(cycles.in_failed_block() && !cycles.is_idle());
            cycles
        };
        let Disposition::Answer(answer) = lost().on_client_message(&query("commit"), true, &session_state)
        else {
            panic!("an error")
        };
        assert_eq!(told(LossOutcome { client_messages: answer, fatal_error: None }), "40001 I");
        assert_eq!(lost().on_client_message(&query("ROLLBACK;"), true, &session_state), Disposition::Forward);
        let mut cycles = lost();
        let parse =
            packet::message(b'P', |out| ["", "select 1"].iter().for_each(|text| packet::put_text(out, text)));
        let Disposition::Answer(answer) = cycles.on_client_message(&parse, true, &session_state) else {
            panic!("an error")
        };
        assert_eq!(told(LossOutcome { client_messages: answer, fatal_error: None }), "40001");
        assert_eq!(
            cycles.on_client_message(&plain(b'E'), true, &session_state),
            Disposition::Answer(Vec::new())
        );
        assert_eq!(
            cycles.on_client_message(&plain(b'S'), true, &session_state),
            Disposition::Answer(vec![packet::ready(FAILED)])
        );
        assert_eq!(
            cycles.on_client_message(&query("select 1"), true, &session_state),
            Disposition::Forward,
            "the engine refuses it"
        );
    }

    #[test]
    fn the_rest_of_a_cycle_is_skipped_and_what_was_begun_is_not_said_again() {
        let session_state = SessionState::default();
        let mut cycles = session(IDLE, &[query("select 1"), query("select 2"), plain(b'E')]);
        cycles.on_engine_message(b'D', b"");
        assert_eq!(told(cycles.on_engine_lost(EngineLoss::Ended, &session_state)), "40001 I");
        assert_eq!(cycles.unanswered().count(), 2, "the second query and what follows it");
        assert_eq!(told(cycles.on_engine_lost(EngineLoss::Broken, &session_state)), "08007 I 08007");
        assert!(!cycles.has_nothing_in_flight());
        assert_eq!(
            cycles.on_client_message(&plain(b'S'), true, &session_state),
            Disposition::Answer(vec![packet::ready(IDLE)])
        );
        assert!(cycles.is_idle());
    }

    #[test]
    fn a_copy_of_the_extended_protocol_is_answered_once() {
        let mut cycles = session(IDLE, &[plain(b'E'), plain(b'S')]);
        cycles.on_engine_message(b'G', b"");
        for tag in [b'd', b'c', b'S'] {
            assert_eq!(
                cycles.on_client_message(&plain(tag), true, &SessionState::default()),
                Disposition::Forward
            );
        }
        cycles.on_engine_message(b'Z', b"I");
        assert!(cycles.is_idle());
    }

    #[test]
    fn what_is_too_long_to_keep_ends_the_session_that_would_need_it() {
        let long = query(&"x".repeat(KEPT_MAX));
        let mut cycles = session(IDLE, &[long]);
        assert_eq!(told(cycles.on_engine_lost(EngineLoss::Ended, &SessionState::default())), "ends");
    }

    #[test]
    fn nobody_hears_of_the_routers_own_questions() {
        let mut cycles = Cycles::default();
        cycles.push_internal_request();
        assert!(!cycles.on_engine_message(b'1', b"") && !cycles.on_engine_message(b'Z', b"I"));
        assert!(cycles.is_idle() && cycles.on_engine_message(b'C', b""));
    }
}
