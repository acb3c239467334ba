//! Derives the outcome of each transfer of a script from the responses alone, and checks their command tags
//! and transaction statuses against the router's contract:
//!
//! - An error other than 08007 means that nothing unanswered in the request has committed.
//! - After an error in or at the start of a block, the status is E until the client ends the block. A failed
//!   COMMIT leaves I. If the rest of the request would have ended the block, both are allowed.
//! - After 08007 or a lost connection, each unanswered statement may or may not have run.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use super::statement::Statement::{self, *};
use super::statement::TransferId;

const OUTCOME_UNKNOWN: &str = "08007";
const SERIALIZATION_FAILURE: &str = "40001";
/// The SQLSTATE for a prepared transaction that does not exist.
const UNDEFINED_OBJECT: &str = "42704";
/// The SQLSTATE prefixes that no fault explains: a protocol violation, a missing statement or portal, an
/// invalid statement, and an internal error.
const NEVER_EXPECTED: [&str; 5] = ["08P01", "26", "34", "42", "XX"];

/// The transaction status of a ReadyForQuery message: I, T or E.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Status {
    #[default]
    Idle,
    InBlock,
    Aborted,
}

/// What a client received for one request.
#[derive(Debug, Default)]
pub(super) struct Response {
    pub(super) tags: Vec<String>,
    /// The SQLSTATEs of the errors. A FATAL error can follow an ordinary one.
    pub(super) errors: Vec<String>,
    /// `None` if the connection ended before ReadyForQuery.
    pub(super) status: Option<Status>,
}

impl Response {
    fn has_error(&self, sqlstate: &str) -> bool {
        self.errors.iter().any(|error| error == sqlstate)
    }
}

/// What a client was told about a transfer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Outcome {
    Committed,
    /// The client asked for the rollback.
    RolledBack,
    /// An error or the end of the session prevented the commit.
    Failed,
    Prepared,
    /// The transfer may be prepared, but it cannot have committed.
    MaybePrepared,
    Unknown,
}

/// A client's knowledge during one script.
#[derive(Debug, Default)]
pub(super) struct Observer {
    pub(super) outcomes: BTreeMap<TransferId, Outcome>,
    /// The first response that broke the contract.
    pub(super) violation: Option<String>,
    /// Whether the COMMIT of a block stayed unknown, although it was not pipelined after another commit.
    pub(super) has_unknown_block_commit: bool,
    /// Whether one stayed unknown that was pipelined after another commit, which the contract allows.
    pub(super) has_unknown_pipelined_commit: bool,
    /// Whether a prepared transaction may remain, which the client still has to finish.
    pub(super) may_be_prepared: bool,
    /// The status that the contract requires.
    status: Status,
    /// The transfers that the open transaction has written, and their number at the savepoint.
    pending: Vec<TransferId>,
    savepoint: Option<usize>,
    /// Whether the client sent the current statement together with an earlier commit that the engine may not
    /// have answered. An answer to a COMMIT does not exclude that, because the router can supply it.
    follows_commit: bool,
}

impl Observer {
    /// Takes requests that were sent together, and their responses up to the end of the connection.
    pub(super) fn observe(&mut self, requests: &[Vec<Statement>], responses: &[Response]) {
        self.follows_commit = false;
        for id in requests.iter().flatten().flat_map(Statement::transfers) {
            self.outcomes.entry(*id).or_insert(Outcome::Failed);
        }
        for (request, response) in requests.iter().zip(responses) {
            self.observe_request(request, response);
            self.follows_commit |= request.iter().any(Statement::is_commit);
        }
        if let Some(last) = responses.last().filter(|last| last.status.is_none()) {
            if last.errors.is_empty() || last.has_error(OUTCOME_UNKNOWN) {
                requests[responses.len()..].iter().for_each(|request| self.unanswered(request));
            }
            self.end_transaction(Outcome::Failed);
        }
    }

    fn observe_request(&mut self, request: &[Statement], response: &Response) {
        request.iter().zip(&response.tags).for_each(|(statement, tag)| self.answered(*statement, tag));
        self.check_shape(request, response);
        let rest = request.get(response.tags.len()..).unwrap_or_default();
        let is_unknown = response.has_error(OUTCOME_UNKNOWN);
        let Some(status) = response.status else {
            // A session can end between the commit of an implicit transaction and ReadyForQuery.
            let may_be_complete = rest.is_empty() && !response.has_error(SERIALIZATION_FAILURE);
            if is_unknown || response.errors.is_empty() || may_be_complete {
                self.unanswered(rest);
            }
            return;
        };
        if is_unknown {
            self.unanswered(rest);
            self.status = status;
        } else if !response.errors.is_empty() {
            self.failed(request, rest, response);
        } else if self.status == Status::Idle {
            self.end_transaction(Outcome::Committed);
        }
        if status != self.status {
            self.violate(format!("the status after {request:?} is {status:?} instead of {:?}", self.status));
        }
    }

    fn check_shape(&mut self, request: &[Statement], response: &Response) {
        let is_success = response.errors.is_empty() && response.status.is_some();
        if response.tags.len() > request.len() || (is_success && response.tags.len() < request.len()) {
            self.violate(format!("{request:?} got {} command tags", response.tags.len()));
        }
        for error in response.errors.iter().filter(|error| *error != UNDEFINED_OBJECT) {
            if NEVER_EXPECTED.iter().any(|prefix| error.starts_with(prefix)) {
                self.violate(format!("{request:?} failed with {error}"));
            }
        }
    }

    fn answered(&mut self, statement: Statement, tag: &str) {
        let is_rollback = statement.ends_block() && tag == "ROLLBACK";
        let can_succeed = match statement {
            RollbackTo => self.savepoint.is_some(),
            CommitPrepared(_) | RollbackPrepared(_) => self.may_be_prepared,
            _ => self.status != Status::Aborted,
        };
        if !(is_rollback || (can_succeed && tag == statement.tag())) {
            self.violate(format!("{statement:?} got the tag {tag} in the status {:?}", self.status));
        }
        match statement {
            Commit | CommitAndChain | Prepare(_) if is_rollback => self.end_transaction(Outcome::Failed),
            Commit | CommitAndChain => self.end_transaction(Outcome::Committed),
            Prepare(_) => {
                self.end_transaction(Outcome::Prepared);
                self.may_be_prepared = true;
            }
            CommitPrepared(id) => self.finish_prepared(id, Outcome::Committed),
            RollbackPrepared(id) => self.finish_prepared(id, Outcome::RolledBack),
            _ => {}
        }
        self.apply(statement);
    }

    /// Follows the rest of a request, which may or may not have run.
    fn unanswered(&mut self, statements: &[Statement]) {
        for statement in statements {
            let is_aborted = self.status == Status::Aborted;
            match *statement {
                Commit | CommitAndChain => {
                    if self.status != Status::Idle {
                        self.has_unknown_block_commit |= !self.follows_commit;
                        self.has_unknown_pipelined_commit |= self.follows_commit;
                    }
                    self.end_transaction(if is_aborted { Outcome::Failed } else { Outcome::Unknown });
                }
                Prepare(_) if !is_aborted => {
                    self.end_transaction(Outcome::MaybePrepared);
                    self.may_be_prepared = true;
                }
                CommitPrepared(id) if self.may_be_prepared => _ = self.outcomes.insert(id, Outcome::Unknown),
                RollbackPrepared(id) if self.may_be_prepared => {
                    self.outcomes.insert(id, Outcome::MaybePrepared);
                }
                _ => {}
            }
            self.apply(*statement);
        }
        if self.status == Status::Idle && !self.pending.is_empty() {
            self.end_transaction(Outcome::Unknown);
        }
    }

    /// Applies the effects of a statement other than a commit.
    fn apply(&mut self, statement: Statement) {
        self.follows_commit |= statement.is_commit();
        self.pending.extend(statement.transfers());
        match (statement, self.status) {
            (Begin | CommitAndChain, Status::Idle) => self.status = Status::InBlock,
            (Rollback, Status::Aborted) => self.end_transaction(Outcome::Failed),
            (Rollback, _) => self.end_transaction(Outcome::RolledBack),
            (Savepoint, Status::InBlock) => self.savepoint = Some(self.pending.len()),
            (RollbackTo, _) => {
                if let Some(kept) = self.savepoint {
                    self.outcomes.extend(self.pending.drain(kept..).map(|id| (id, Outcome::RolledBack)));
                    self.status = Status::InBlock;
                }
            }
            _ => {}
        }
    }

    /// Follows an error that answers the statements `rest` of `request`.
    fn failed(&mut self, request: &[Statement], rest: &[Statement], response: &Response) {
        if let [CommitPrepared(id) | RollbackPrepared(id)] = rest
            && response.has_error(UNDEFINED_OBJECT)
        {
            self.may_be_prepared = false;
            if self.outcomes.get(id) == Some(&Outcome::Prepared) {
                self.violate(format!("the prepared transaction {id} no longer exists"));
            }
        }
        let is_in_block = self.status != Status::Idle || rest.first() == Some(&Begin);
        let may_have_ended = rest.iter().any(Statement::ends_block) && response.status == Some(Status::Idle);
        if !is_in_block || request == [Commit] || may_have_ended {
            self.end_transaction(Outcome::Failed);
        } else {
            self.status = Status::Aborted;
        }
    }

    fn end_transaction(&mut self, outcome: Outcome) {
        self.outcomes.extend(self.pending.drain(..).map(|id| (id, outcome)));
        self.follows_commit |= outcome == Outcome::Unknown;
        (self.status, self.savepoint) = (Status::Idle, None);
    }

    fn finish_prepared(&mut self, id: TransferId, outcome: Outcome) {
        self.outcomes.insert(id, outcome);
        self.may_be_prepared = false;
    }

    fn violate(&mut self, what: String) {
        self.violation.get_or_insert(what);
    }
}
