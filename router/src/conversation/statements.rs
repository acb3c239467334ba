//! Finds out what client messages do to the transaction block, with the engines' own SQL parser. Only messages
//! that no engine will answer are parsed, and those with several statements that a replica might run.

use std::collections::BTreeMap;

use bytes::Bytes;
use sextant_parser::ast::Statement;
use sextant_pgwire::packet::{self, HEADER};

use crate::session_state::SessionState;

/// The effect of a statement on the transaction block.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Begin,
    Commit {
        chain: bool,
    },
    Rollback {
        chain: bool,
    },
    PrepareTransaction,
    RollbackToSavepoint,
    /// The statement neither starts nor ends a block, and cannot commit inside one.
    Other,
    /// The router does not have the whole text or cannot parse it, so it may be any number of any statements.
    Unknown,
}

impl Kind {
    /// Whether the statement ends the current transaction, even if it fails.
    pub(super) fn ends_transaction(self) -> bool {
        matches!(self, Kind::Commit { .. } | Kind::Rollback { .. } | Kind::PrepareTransaction)
    }

    /// Whether a block is open after the statement has succeeded.
    pub(super) fn leaves_block_open(self, was_open: bool) -> bool {
        match self {
            Kind::Begin => true,
            Kind::Commit { chain } | Kind::Rollback { chain } => was_open && chain,
            Kind::PrepareTransaction => false,
            Kind::RollbackToSavepoint | Kind::Other | Kind::Unknown => was_open,
        }
    }
}

/// What a client message asks for.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Action {
    /// A Query, Execute or FunctionCall runs these statements.
    Runs(Vec<Kind>),
    /// A Parse, Bind or Describe refers to this statement.
    Prepares(Kind),
    /// The message concerns no statement's execution.
    Nothing,
}

impl Action {
    /// Returns the first statement that the message concerns.
    pub(super) fn first(&self) -> Option<Kind> {
        match self {
            Action::Runs(kinds) => kinds.first().copied(),
            Action::Prepares(kind) => Some(*kind),
            Action::Nothing => None,
        }
    }
}

/// Resolves the names of statements and portals in a sequence of messages.
#[derive(Debug, Default)]
pub(super) struct Names {
    /// The statements that the messages have defined or used so far.
    statements: BTreeMap<Vec<u8>, Kind>,
    portals: BTreeMap<Vec<u8>, Kind>,
}

/// The most statements and portals that [`Names`] remembers. Beyond that, a client that never sends Sync would
/// use up memory.
const NAMES_MAX: usize = 10_000;

impl Names {
    /// Starts after the answered messages, of which `last_bind` is the last Bind.
    pub(super) fn after(last_bind: Option<&Bytes>, state: &SessionState) -> Names {
        let mut names = Names::default();
        if let Some(bind) = last_bind {
            names.follow(bind, state);
        }
        names
    }

    /// Returns what the next message of the sequence asks for.
    pub(super) fn follow(&mut self, message: &[u8], state: &SessionState) -> Action {
        let body = &message[HEADER..];
        let first = packet::c_string(body).filter(|_| self.statements.len() + self.portals.len() < NAMES_MAX);
        let second = first.and_then(|(_, rest)| packet::c_string(rest)).map(|(text, _)| text);
        match (message[0], first.map(|(text, _)| text)) {
            (b'Q', Some(text)) => Action::Runs(self.kinds(text, Some(state))),
            (b'E', Some(portal)) => Action::Runs(vec![self.portal(portal)]),
            (b'Q' | b'E', None) => Action::Runs(vec![Kind::Unknown]),
            (b'F', _) => Action::Runs(vec![Kind::Other]),
            (b'P', Some(name)) => {
                let kind = self.kind(second, Some(state));
                self.statements.insert(name.to_vec(), kind);
                Action::Prepares(kind)
            }
            (b'B', Some(portal)) => {
                let kind = second.map_or(Kind::Unknown, |name| self.statement(name, state));
                self.portals.insert(portal.to_vec(), kind);
                Action::Prepares(kind)
            }
            (b'D', Some([b'S', name @ ..])) => Action::Prepares(self.statement(name, state)),
            (b'D', Some([b'P', name @ ..])) => Action::Prepares(self.portal(name)),
            (b'C' | b'S' | b'H' | b'X' | b'd' | b'c' | b'f', _) => Action::Nothing,
            _ => Action::Prepares(Kind::Unknown),
        }
    }

    fn portal(&self, name: &[u8]) -> Kind {
        self.portals.get(name).copied().unwrap_or(Kind::Unknown)
    }

    fn statement(&mut self, name: &[u8], state: &SessionState) -> Kind {
        let known = self.statements.get(name).copied();
        let kind = known.unwrap_or_else(|| self.kind(state.statement_text(name), Some(state)));
        self.statements.insert(name.to_vec(), kind);
        kind
    }

    /// Returns the kind of a prepared statement's text.
    fn kind(&self, text: Option<&[u8]>, state: Option<&SessionState>) -> Kind {
        match text.map(|text| self.kinds(text, state)).as_deref() {
            Some([]) => Kind::Other,
            Some([kind]) => *kind,
            _ => Kind::Unknown,
        }
    }

    /// Parses a query string. Without `state`, EXECUTE is not followed.
    fn kinds(&self, text: &[u8], state: Option<&SessionState>) -> Vec<Kind> {
        let (has_backslash, decoded) = (text.contains(&b'\\'), String::from_utf8_lossy(text));
        // In encodings such as SJIS, a backslash byte can be the second half of a character.
        if has_backslash && decoded.as_bytes() != text {
            return vec![Kind::Unknown];
        }
        // An earlier statement in flight may have changed `standard_conforming_strings`, so both readings must
        // agree. If the engine's reading has a syntax error, it runs nothing.
        let readings = [sextant_parser::parse, sextant_parser::parse_with_backslashes];
        let mut readings = readings.iter().take(1 + usize::from(has_backslash)).filter_map(|parse| {
            Some(
                parse(&decoded)
                    .ok()?
                    .iter()
                    .map(|one| self.kind_of(&one.statement, state))
                    .collect::<Vec<_>>(),
            )
        });
        let first = readings.next();
        first.filter(|first| readings.all(|other| other == *first)).unwrap_or_else(|| vec![Kind::Unknown])
    }

    fn kind_of(&self, statement: &Statement, state: Option<&SessionState>) -> Kind {
        match (statement, state) {
            (Statement::Begin(_) | Statement::StartTransaction(_), _) => Kind::Begin,
            (Statement::Commit(end), _) => Kind::Commit { chain: end.chain },
            (Statement::Rollback(end), _) => Kind::Rollback { chain: end.chain },
            (Statement::PrepareTransaction(_), _) => Kind::PrepareTransaction,
            (Statement::RollbackToSavepoint(_), _) => Kind::RollbackToSavepoint,
            (Statement::Execute(_), None) => Kind::Unknown,
            // Unlike PREPARE, a Parse message can give a name to COMMIT.
            (Statement::Execute(execute), Some(state)) => {
                let name = execute.name.as_bytes();
                let stored = || state.statement_text(name).map(|text| self.kind(Some(text), None));
                self.statements.get(name).copied().or_else(stored).unwrap_or(Kind::Other)
            }
            _ => Kind::Other,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Kind::*;
    use super::*;

    #[test]
    fn the_grammar_decides_what_a_statement_is() {
        let mut state = SessionState::default();
        state.record_parameter_status(b"sextant.prepared.done\0;commit\0");
        let commit = Commit { chain: false };
        for (text, expected) in [
            (&b"select case when true then 1 end as end_date, 'commit'"[..], &[Other][..]),
            (b"/* begin; */ END -- rollback", &[commit]),
            (b"start transaction;; abort and chain", &[Begin, Rollback { chain: true }]),
            (b"rollback work to a; commit prepared 'a'", &[RollbackToSavepoint, Other]),
            (b"prepare transaction as select 1; prepare transaction 'a'", &[Other, PrepareTransaction]),
            (b"create procedure p() begin atomic select 1; end; do $$ begin commit; end $$", &[Other, Other]),
            (b"execute done; execute another", &[commit, Other]),
            (b"select '\xe9'; commit", &[Other, commit]),
            (b"select 'a\\'", &[Other]),
            (b"select 'a\\'; commit; --'", &[Unknown]),
            (b"select E'\x95\\'; commit; --'", &[Unknown]),
            (b"newer syntax", &[Unknown]),
            (b" ", &[]),
        ] {
            assert_eq!(Names::default().kinds(text, Some(&state)), expected, "{}", text.escape_ascii());
        }
        let cut = &packet::query("select 1; commit")[..HEADER + 8];
        assert_eq!(Names::default().follow(cut, &state), Action::Runs(vec![Unknown]));
    }
}
