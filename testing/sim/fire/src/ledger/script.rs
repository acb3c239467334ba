//! Generates client scripts from a seed.
//!
//! Invariant: on a correct server no script commits part of a transfer, whichever requests fail and even if
//! the client ignores the errors. A request therefore never ends one block and writes half of the next.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use sextant_sim::rng::Rng;

use super::statement::Statement::{self, *};
use super::statement::{TransferId, Wording};

/// The number of transfer IDs that each client owns.
const IDS_PER_CLIENT: i64 = 1_000_000_000;

/// The simple protocol, or the extended protocol with unnamed or named statements.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Protocol {
    Simple,
    Unnamed,
    Named,
}

/// A Query message, or the messages up to a Sync.
pub(super) type Request = Vec<Statement>;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum ScriptKind {
    /// A block with one request for each statement.
    Block,
    /// One or two whole blocks in a Query message.
    OneMessage,
    /// One or two whole blocks before a single Sync.
    OneSync,
    /// Several requests that are sent before any response is read.
    Pipeline,
    Savepoint,
    Rollback,
    Chain,
    Autocommit,
    Procedure,
    Copy,
    Prepared,
}

impl ScriptKind {
    const ALL: [ScriptKind; 11] = [
        Self::Block,
        Self::OneMessage,
        Self::OneSync,
        Self::Pipeline,
        Self::Savepoint,
        Self::Rollback,
        Self::Chain,
        Self::Autocommit,
        Self::Procedure,
        Self::Copy,
        Self::Prepared,
    ];
}

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Script {
    pub(super) kind: ScriptKind,
    pub(super) protocol: Protocol,
    /// Whether the client sends the remaining requests after an error.
    pub(super) ignores_errors: bool,
    pub(super) requests: Vec<Request>,
}

impl Script {
    /// Returns the groups of requests that the client sends without waiting for a response.
    pub(super) fn batches(&self) -> impl Iterator<Item = &[Request]> {
        self.requests.chunks(if self.kind == ScriptKind::Pipeline { self.requests.len() } else { 1 })
    }
}

/// The source of one client's scripts.
pub(super) struct ScriptGenerator {
    rng: Rng,
    last_id: TransferId,
    /// The longest sleep inside a transaction, in seconds.
    sleep_seconds: i64,
}

impl ScriptGenerator {
    pub(super) fn new(rng: Rng, client: i64, sleep_seconds: i64) -> ScriptGenerator {
        ScriptGenerator { rng, last_id: client * IDS_PER_CLIENT, sleep_seconds }
    }

    pub(super) fn next_script(&mut self) -> Script {
        let kind = self.pick(&ScriptKind::ALL);
        let protocol = match kind {
            ScriptKind::OneMessage => Protocol::Simple,
            ScriptKind::OneSync => self.pick(&[Protocol::Unnamed, Protocol::Named]),
            _ => self.pick(&[Protocol::Simple, Protocol::Unnamed, Protocol::Named]),
        };
        let requests = self.requests(kind, protocol);
        Script { kind, protocol, ignores_errors: self.rng.chance_percent(50), requests }
    }

    fn requests(&mut self, kind: ScriptKind, protocol: Protocol) -> Vec<Request> {
        self.last_id += 2;
        let (id, other) = (self.last_id - 1, self.last_id);
        match kind {
            ScriptKind::Block => one_by_one(&self.block(id, &[], &[Commit])),
            ScriptKind::OneMessage | ScriptKind::OneSync => {
                let mut request = self.block(id, &[], &[Commit]);
                if self.rng.chance_percent(30) {
                    let end = self.pick(&[Commit, Rollback]);
                    request.extend(self.block(other, &[], &[end]));
                }
                vec![request]
            }
            ScriptKind::Pipeline => {
                let parts =
                    [ScriptKind::Block, ScriptKind::OneSync, ScriptKind::Rollback, ScriptKind::Autocommit];
                let parts = [self.pick(&parts), self.pick(&parts)];
                parts.into_iter().flat_map(|part| self.requests(part, protocol)).collect()
            }
            ScriptKind::Savepoint => {
                let last = self.pick(&[DivideByZero, Credit(other, Wording::Plain)]);
                self.split_block(id, &[Savepoint, Debit(other, Wording::Plain), last, RollbackTo], &[Commit])
            }
            ScriptKind::Rollback => self.split_block(id, &[], &[Rollback]),
            ScriptKind::Chain => {
                let end = self.pick(&[Commit, Rollback]);
                self.split_block(id, &[], &[CommitAndChain, Transfer(other), end])
            }
            ScriptKind::Autocommit if self.rng.chance_percent(50) => vec![vec![Transfer(id)]],
            ScriptKind::Autocommit => vec![self.body(id, &[])],
            ScriptKind::Procedure => vec![vec![Call([id, other], self.sleep_seconds)]],
            ScriptKind::Copy => {
                let block = [Begin, CopyIn(id), self.pick(&[Commit, Commit, Rollback])];
                match self.rng.below(3) {
                    0 => vec![vec![CopyIn(id)]],
                    // The extended protocol allows no statement between a COPY and its data.
                    1 if protocol == Protocol::Simple => vec![block.to_vec()],
                    _ => one_by_one(&block),
                }
            }
            ScriptKind::Prepared => {
                let mut requests = self.split_block(id, &[], &[Prepare(id)]);
                requests.push(vec![self.pick(&[
                    CommitPrepared(id),
                    CommitPrepared(id),
                    RollbackPrepared(id),
                ])]);
                requests
            }
        }
    }

    /// Returns a transfer's debit and credit, with `middle` between them.
    fn body(&mut self, id: TransferId, middle: &[Statement]) -> Vec<Statement> {
        let wording = self.pick(&[Wording::Plain, Wording::CaseEnd, Wording::EndDate]);
        let mut body = [&[Debit(id, wording)], middle, &[Credit(id, wording)]].concat();
        if self.sleep_seconds > 0 || self.rng.chance_percent(20) {
            body.insert(self.rng.index(body.len()), Sleep(self.sleep_seconds, wording));
        }
        body
    }

    fn block(&mut self, id: TransferId, middle: &[Statement], end: &[Statement]) -> Vec<Statement> {
        [&[Begin], self.body(id, middle).as_slice(), end].concat()
    }

    /// Returns a block that is divided into requests at random places.
    fn split_block(&mut self, id: TransferId, middle: &[Statement], end: &[Statement]) -> Vec<Request> {
        let joined_percent = self.pick(&[0, 50]);
        let block = self.block(id, middle, end);
        block.chunk_by(|_, _| self.rng.chance_percent(joined_percent)).map(<[_]>::to_vec).collect()
    }

    fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.rng.index(choices.len())]
    }
}

fn one_by_one(statements: &[Statement]) -> Vec<Request> {
    statements.iter().map(|statement| vec![*statement]).collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn scripts(seed: u64, client: i64) -> Vec<Script> {
        let mut generator = ScriptGenerator::new(Rng::new(seed), client, 0);
        (0..500).map(|_| generator.next_script()).collect()
    }

    #[test]
    fn a_seed_determines_the_scripts() {
        assert_eq!(scripts(1, 0), scripts(1, 0));
        assert_ne!(scripts(1, 0), scripts(2, 0));
    }

    #[test]
    fn no_two_scripts_share_a_transfer() {
        let mut used = BTreeSet::new();
        for script in scripts(1, 0).iter().chain(&scripts(1, 1)) {
            let own: BTreeSet<_> = script.requests.iter().flatten().flat_map(Statement::transfers).collect();
            assert!(!own.is_empty() && own.into_iter().all(|id| used.insert(*id)), "{script:?}");
        }
    }
}
