//! Decides what became of the messages that a lost engine has not answered.
//!
//! Nothing has committed if one of these facts holds:
//!
//! | fact | source |
//! | --- | --- |
//! | the session's receipt is unused | the engine says so as it stops, or the next writer finds it so |
//! | the engine is a replica | the engine says so at login |
//! | the statements are inside a block, and none of them commits | the engine's block report, and the parser |
//!
//! If the receipt was used and the block's own transaction has committed, its COMMIT is answered. In every
//! other case the session ends with 08007.

use sextant_node::router_protocol::ReceiptReport;
use sextant_pgwire::packet;

use super::stand_in::Skipping;
use super::statements::{Action, Kind, Names};
use super::{Conversation, IDLE, ends_request};
use crate::errors::RouterError;

/// The SQLSTATE `transaction_resolution_unknown`.
pub(crate) const OUTCOME_UNKNOWN: &str = "08007";

/// The fate of the withheld messages.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) enum Verdict {
    /// They have committed nothing.
    #[default]
    RolledBack,
    /// The open block has committed. Nothing is known of what follows its COMMIT.
    Committed,
    Unknown,
    /// They got no connection, for this reason.
    Refused(Box<RouterError>),
}

/// The transaction IDs whose outcomes a writer must give.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Question {
    /// The volume in which the IDs have their meaning.
    pub(crate) volume: u64,
    /// The receipt, unless the engine had no ID ready for one.
    pub(crate) receipt: Option<u64>,
    /// The open block's transaction, if it has written.
    pub(crate) transaction: Option<u64>,
}

/// A writer's answer to a [`Question`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Answer {
    /// The receipt is unused.
    NothingCommitted,
    /// The block's transaction has committed at or before this LSN.
    BlockCommitted(u64),
    /// Something else has committed, or no writer could answer.
    Unknown,
}

/// How the loss of an engine has affected the client.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Resolution {
    /// No message was unanswered.
    Unaffected,
    Resent,
    RolledBack,
    Committed,
    Unknown,
}

/// The most that an engine can have done with the withheld messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Reach {
    /// They only prepare statements, or start or roll back a block.
    Nothing,
    /// They run statements inside a block that they do not commit.
    Uncommitted,
    Commit,
}

pub(super) fn outcome_unknown() -> RouterError {
    RouterError {
        code: OUTCOME_UNKNOWN,
        message:
            "terminating connection because its engine is gone, and the outcome of the request is unknown"
                .to_owned(),
        hint: "All or part of the request may have committed. Connect again, and check the data before retrying.",
    }
}

/// Returns the error for a session whose state `what` cannot be recreated on another engine.
pub(crate) fn cannot_move(what: &str) -> RouterError {
    RouterError {
        code: "57P01",
        message: format!(
            "terminating connection because its engine is gone, and {what} cannot be moved to another one"
        ),
        hint: "Connect again. Commits that were acknowledged are safe.",
    }
}

impl Conversation {
    /// Handles the loss of the engine. After an `Err`, the shell must put that question to a writer, and call
    /// [`Conversation::resolve`] before anything else.
    pub(crate) fn lose_engine(&mut self) -> Result<Resolution, Question> {
        let link = self.detach();
        let unanswered = std::mem::take(&mut self.unanswered);
        if unanswered.awaits_sync() {
            self.skipping = Some(Box::new(Skipping::AfterEngineError));
        }
        let mut messages = unanswered.into_messages();
        self.withheld = messages.len();
        messages.append(&mut self.pending);
        (self.pending, self.verdict) = (messages, Verdict::RolledBack);
        self.ending = self.state.unmovable_state().map(|what| Box::new(cannot_move(what)));
        // Without block reports, a finished statement may have committed, or started or ended a block.
        if !link.reports_outcomes() && self.progress.has_results {
            return Ok(self.resolve(Answer::Unknown));
        }
        if self.withheld == 0 {
            return Ok(Resolution::Unaffected);
        }
        if matches!(link.receipt, ReceiptReport::Unused | ReceiptReport::ReadOnly) {
            return Ok(self.release_unstarted());
        }
        match (self.reach(), link.receipt, link.volume) {
            (Reach::Nothing, ..) => Ok(self.release_unstarted()),
            (Reach::Uncommitted, ..) => Ok(Resolution::RolledBack),
            (Reach::Commit, ReceiptReport::Id(receipt), Some(volume)) => {
                Err(Question { volume, receipt: Some(receipt), transaction: self.block.id })
            }
            (Reach::Commit, _, Some(volume)) if self.block.id.is_some() => {
                Err(Question { volume, receipt: None, transaction: self.block.id })
            }
            (Reach::Commit, ..) => Ok(self.resolve(Answer::Unknown)),
        }
    }

    /// Applies a writer's answer. A request is not sent again after a crash, because it may have caused that.
    pub(crate) fn resolve(&mut self, answer: Answer) -> Resolution {
        match answer {
            Answer::NothingCommitted => Resolution::RolledBack,
            Answer::BlockCommitted(lsn) => {
                (self.verdict, self.state.commit) = (Verdict::Committed, lsn);
                Resolution::Committed
            }
            Answer::Unknown => {
                self.end_now(outcome_unknown());
                Resolution::Unknown
            }
        }
    }

    /// Lets messages that had no effect go to the next engine, except for a request that cannot start afresh.
    fn release_unstarted(&mut self) -> Resolution {
        let mut withheld = self.pending.iter().take(self.withheld);
        if !withheld.clone().all(|message| packet::is_whole(message)) {
            return Resolution::RolledBack;
        }
        if self.block.status == IDLE && !self.progress.has_replies {
            self.withheld = 0;
            return Resolution::Resent;
        }
        if let Some(last) = withheld.position(|message| ends_request(message[0])) {
            self.withheld = last + 1;
        }
        Resolution::RolledBack
    }

    pub(super) fn end_now(&mut self, error: RouterError) {
        (self.withheld, self.ending) = (0, Some(Box::new(error)));
    }

    pub(super) fn names(&self) -> Names {
        Names::after(self.last_bind.as_ref(), &self.state)
    }

    /// Works out the most that the withheld messages can have done. An error ends its request, so that is exact
    /// within one request. What a later request does depends on where the earlier ones have failed.
    pub(super) fn reach(&self) -> Reach {
        let (mut names, mut reach) = (self.names(), Reach::Nothing);
        let (mut is_open, mut is_implicit) = (self.block.status != IDLE, self.progress.is_implicit);
        let (mut may_fail, mut may_have_failed) = (false, false);
        for (at, message) in self.pending.iter().take(self.withheld).enumerate() {
            let action = names.follow(message, &self.state);
            may_fail |= action != Action::Nothing;
            let kinds = match action {
                Action::Runs(kinds) if at == 0 => self.unanswered_part(kinds),
                Action::Runs(kinds) => kinds,
                // A Bind can evaluate functions, such as those in the check of a domain.
                Action::Prepares(Kind::Other | Kind::Unknown) if message[0] == b'B' => vec![Kind::Other],
                Action::Prepares(_) | Action::Nothing => Vec::new(),
            };
            for kind in kinds {
                match kind {
                    _ if may_have_failed => return Reach::Commit,
                    Kind::Begin | Kind::Rollback { .. } => is_implicit = false,
                    Kind::Other | Kind::RollbackToSavepoint if is_open => reach = Reach::Uncommitted,
                    _ => return Reach::Commit,
                }
                is_open = kind.leaves_block_open(is_open);
            }
            if ends_request(message[0]) && is_implicit {
                return Reach::Commit;
            }
            may_have_failed |= ends_request(message[0]) && may_fail;
        }
        reach
    }

    /// Returns those statements of the oldest unanswered message that have no result yet, and can still run.
    pub(super) fn unanswered_part(&self, mut kinds: Vec<Kind>) -> Vec<Kind> {
        if self.progress.has_failed {
            kinds.clear();
        } else if kinds != [Kind::Unknown] {
            kinds.drain(..self.progress.parts.min(kinds.len()));
        }
        kinds
    }
}
