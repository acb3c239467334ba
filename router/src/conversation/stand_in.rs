//! Answers, in an engine's place, the messages that must not reach one: those that were interrupted or refused,
//! and those for a transaction block that no longer exists.
//!
//! The stand-in can end a block, and fails every other statement. After a failure, the client is in a failed
//! block whenever it could believe itself to be in a block, so that its next statements cannot commit one by
//! one.

use bytes::{BufMut, Bytes, BytesMut};
use sextant_node::router_protocol::BlockReport;
use sextant_pgwire::packet::{self, HEADER};

use super::loss::{Reach, Verdict, cannot_move, outcome_unknown};
use super::statements::{Action, Kind, Names};
use super::{Conversation, FAILED, IDLE, IN_BLOCK, Step, ends_request, has_no_reply};
use crate::errors::RouterError;

/// The state while the rest of a failed request is skipped.
#[derive(Debug)]
pub(super) enum Skipping {
    /// The engine has reported the error, and the status that follows from it.
    AfterEngineError,
    AfterOwnError(Intent),
}

/// The transaction state that the client meant the skipped statements to leave.
#[derive(Debug)]
pub(super) struct Intent {
    names: Names,
    /// The error that the client has been given.
    error: RouterError,
    /// Whether a block would be open.
    is_open: bool,
    /// Whether the failed statement was inside a block and did not end it. `None` before that statement.
    stays_failed: Option<bool>,
    has_unknown: bool,
    /// Whether the request began outside a block, and has run no statement but BEGIN.
    is_only_begin: bool,
}

impl Intent {
    fn follow(&mut self, action: Action) {
        match action {
            Action::Runs(kinds) => {
                for kind in kinds {
                    self.stays_failed.get_or_insert(self.is_open && !kind.ends_transaction());
                    self.is_only_begin &= kind == Kind::Begin;
                    self.has_unknown |= kind == Kind::Unknown;
                    self.is_open = kind.leaves_block_open(self.is_open);
                }
            }
            // A client that prepares BEGIN in a request of its own may go on as if it could run it.
            Action::Prepares(Kind::Begin) => {
                self.stays_failed.get_or_insert(self.is_open);
                self.is_open = true;
            }
            Action::Prepares(_) | Action::Nothing => {}
        }
    }

    /// Returns the status after the request, or `None` if it depends on statements that are not known.
    fn status(&self) -> Option<u8> {
        match self.is_open || self.stays_failed == Some(true) {
            true => Some(FAILED),
            false => (!self.has_unknown).then_some(IDLE),
        }
    }
}

fn rolled_back() -> RouterError {
    RouterError {
        code: "40001",
        message: "the transaction was rolled back because its engine is gone".to_owned(),
        hint: "Nothing of it has committed. Retry the transaction.",
    }
}

fn in_failed_block() -> RouterError {
    let message = "current transaction is aborted, commands ignored until end of transaction block";
    RouterError { code: "25P02", message: message.to_owned(), hint: "" }
}

fn partly_committed() -> RouterError {
    RouterError {
        code: "57P01",
        message: "terminating connection because its engine is gone after part of the request has committed"
            .to_owned(),
        hint: "Commits that were acknowledged are safe, and the rest was rolled back. Connect again, and repeat only the rest.",
    }
}

fn put_empty(out: &mut BytesMut, tag: u8) {
    out.put(packet::message(tag, |_| {}));
}

impl Conversation {
    pub(super) fn step_without_engine(&mut self) -> Option<Step> {
        let message = self.pending.front()?.clone();
        if message[0] == b'X' {
            return Some(Step::End(None));
        }
        if self.may_repeat_begin {
            // Some drivers do not roll back after a failed BEGIN, because in PostgreSQL it opens no block.
            let first = self.names().follow(&message, &self.state).first();
            self.may_repeat_begin = first.is_none();
            if first == Some(Kind::Begin) {
                self.block = BlockReport::default();
            }
        }
        if self.needs_engine(&message) {
            return Some(Step::NeedEngine(message));
        }
        let mut out = BytesMut::new();
        match self.skipping.as_deref_mut() {
            Some(_) if message[0] == b'S' => self.write_ready(&mut out),
            Some(Skipping::AfterOwnError(intent)) => {
                let action = intent.names.follow(&message, &self.state);
                intent.follow(action);
            }
            Some(Skipping::AfterEngineError) => {}
            None if has_no_reply(message[0]) => {}
            None => self.answer(message, &mut out),
        }
        self.pending.pop_front();
        self.withheld = self.withheld.saturating_sub(1);
        if self.withheld == 0 {
            self.verdict = Verdict::RolledBack;
        }
        Some(Step::Reply(out.freeze()))
    }

    fn needs_engine(&self, message: &Bytes) -> bool {
        if self.moving_block.is_some() {
            return true;
        }
        if self.withheld > 0 || self.skipping.is_some() || self.progress.is_implicit {
            return false;
        }
        if self.block.status == IDLE {
            return !has_no_reply(message[0]) && !matches!(message[0], b'S' | b'C');
        }
        // Only an engine can run what follows a ROLLBACK in the same Query.
        matches!(self.names().follow(message, &self.state), Action::Runs(kinds) if kinds.len() > 1 && self.rolls_back(kinds[0]))
    }

    /// Whether a statement ends the lost block with the tag ROLLBACK. A chain cannot continue, because the modes
    /// of its transaction are lost too.
    fn rolls_back(&self, kind: Kind) -> bool {
        match kind {
            Kind::Rollback { chain: false } => self.block.status != IDLE,
            Kind::Commit { chain: false } | Kind::PrepareTransaction => self.block.status == FAILED,
            _ => false,
        }
    }

    fn answer(&mut self, message: Bytes, out: &mut BytesMut) {
        let (tag, mut names) = (message[0], self.names());
        self.progress.has_replies = true;
        let failed = match names.follow(&message, &self.state) {
            Action::Runs(kinds) => self.run(kinds, out),
            Action::Prepares(kind) if kind.ends_transaction() && self.block.status != IDLE => {
                self.write_prepared(&message, out);
                None
            }
            Action::Nothing if tag == b'C' => {
                put_empty(out, b'3');
                None
            }
            // The Sync has nothing to commit.
            Action::Nothing if !self.progress.is_implicit => None,
            action => Some(action),
        };
        if let Some(action) = failed {
            self.state.record_failure(&message);
            let error = match self.error_for(&action) {
                Ok(error) => error,
                Err(fatal) => return self.end_now(fatal),
            };
            out.put(error.response("ERROR"));
            let is_open = self.block.status != IDLE;
            let is_only_begin = !is_open && !self.progress.has_results;
            let mut intent =
                Intent { names, error, is_open, stays_failed: None, has_unknown: false, is_only_begin };
            intent.follow(action);
            self.skipping = Some(Box::new(Skipping::AfterOwnError(intent)));
        } else {
            self.record_answered(message);
        }
        if ends_request(tag) {
            self.write_ready(out);
        }
    }

    /// Answers the Parse, Bind or Describe of a statement that has neither parameters nor rows.
    fn write_prepared(&self, message: &[u8], out: &mut BytesMut) {
        match message[0] {
            b'P' => put_empty(out, b'1'),
            b'B' => put_empty(out, b'2'),
            _ => {
                if message.get(HEADER) == Some(&b'S') && self.progress.parts == 0 {
                    out.put(packet::message(b't', |out| out.put_u16(0)));
                }
                put_empty(out, b'n');
            }
        }
    }

    /// Answers a statement that ends the block. Returns the statements that must fail instead, if any.
    fn run(&mut self, kinds: Vec<Kind>, out: &mut BytesMut) -> Option<Action> {
        let mut kinds = self.unanswered_part(kinds);
        let (tag, status) = match (kinds.first().copied(), &self.verdict) {
            (None, _) if self.progress.has_failed => return None,
            (None, _) if self.progress.parts > 0 => {
                // The engine was lost between the last result and its report of the session's state.
                self.ending = Some(Box::new(cannot_move("the state that its last request has left")));
                return None;
            }
            (None, _) if !self.progress.is_implicit && !matches!(self.verdict, Verdict::Refused(_)) => {
                put_empty(out, b'I');
                return None;
            }
            (Some(Kind::Commit { chain }), Verdict::Committed) if self.block.status == IN_BLOCK => {
                ("COMMIT", if chain { IN_BLOCK } else { IDLE })
            }
            (Some(kind), Verdict::RolledBack | Verdict::Refused(_)) if self.rolls_back(kind) => {
                ("ROLLBACK", IDLE)
            }
            _ => return Some(Action::Runs(kinds)),
        };
        out.put(packet::message(b'C', |out| packet::put_text(out, tag)));
        let ended = std::mem::replace(&mut self.block, BlockReport::of_status(status));
        self.progress.parts += 1;
        if self.verdict == Verdict::Committed {
            self.progress.has_committed = true;
            self.verdict = if self.reach() == Reach::Commit { Verdict::Unknown } else { Verdict::RolledBack };
            if ended.changes_session {
                self.ending = Some(Box::new(cannot_move("the state that its last commit has left")));
            }
        }
        kinds.remove(0);
        (!kinds.is_empty()).then_some(Action::Runs(kinds))
    }

    /// Returns the error for a message that cannot run. An `Err` ends the session.
    fn error_for(&self, action: &Action) -> Result<RouterError, RouterError> {
        // An engine would accept these in a failed block, so the client must learn that the block is gone.
        let is_exit =
            action.first().is_some_and(|kind| kind == Kind::RollbackToSavepoint || kind.ends_transaction());
        match &self.verdict {
            Verdict::Committed | Verdict::Unknown => Err(outcome_unknown()),
            _ if self.progress.has_committed => Err(partly_committed()),
            Verdict::Refused(error) => Ok(RouterError::clone(error)),
            Verdict::RolledBack if self.block.status == FAILED && !is_exit => Ok(in_failed_block()),
            Verdict::RolledBack => Ok(rolled_back()),
        }
    }

    fn write_ready(&mut self, out: &mut BytesMut) {
        if let Some(Skipping::AfterOwnError(intent)) = self.skipping.take().as_deref() {
            let Some(status) = intent.status() else {
                let message = format!(
                    "terminating connection because the failed request may have been meant to start a transaction: {}",
                    intent.error.message
                );
                let hint = "Nothing of the request has committed. Connect again, and retry it.";
                return self.end_now(RouterError { code: intent.error.code, message, hint });
            };
            self.block = BlockReport::of_status(status);
            self.may_repeat_begin = intent.is_only_begin && status == FAILED;
        }
        if self.block.status == IDLE {
            self.state.roll_back_parameters().into_iter().for_each(|news| out.put(news));
        }
        out.put(packet::ready(self.block.status));
        self.finish_request(self.block.status);
    }
}
