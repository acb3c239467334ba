//! Parses transaction control statements.

use crate::ast::{
    IsolationLevel, SetConstraints, SetTransaction, Statement, TransactionEnd, TransactionModes,
};
use crate::grammar::cursor::{Keyword as K, Parse, Parser, Sign};

impl Parser<'_> {
    /// Parses BEGIN and END, which are statements of their own only outside of BEGIN ATOMIC (TransactionStmtLegacy).
    pub(crate) fn begin_or_end(&mut self) -> Parse<Statement> {
        if self.eat(K::End) {
            return Ok(Statement::Commit(self.transaction_end()?));
        }
        self.expect(K::Begin)?;
        self.eat_work();
        Ok(Statement::Begin(self.transaction_modes()?.unwrap_or_default()))
    }

    /// Parses START, COMMIT, ROLLBACK, ABORT, SAVEPOINT, RELEASE.
    pub(crate) fn transaction(&mut self) -> Parse<Statement> {
        let Some(word) = self.keyword() else { return Err(self.unexpected()) };
        self.advance();
        match word {
            K::Start => {
                self.expect(K::Transaction)?;
                Ok(Statement::StartTransaction(self.transaction_modes()?.unwrap_or_default()))
            }
            K::Commit if self.eat(K::Prepared) => Ok(Statement::CommitPrepared(self.string()?)),
            K::Commit => Ok(Statement::Commit(self.transaction_end()?)),
            K::Savepoint => Ok(Statement::Savepoint(self.identifier()?)),
            K::Release => Ok(Statement::ReleaseSavepoint(self.savepoint_name()?)),
            K::Rollback if self.eat(K::Prepared) => Ok(Statement::RollbackPrepared(self.string()?)),
            K::Rollback => {
                self.eat_work();
                if self.eat(K::To) {
                    return Ok(Statement::RollbackToSavepoint(self.savepoint_name()?));
                }
                Ok(Statement::Rollback(self.chain()?))
            }
            _ => Ok(Statement::Rollback(self.transaction_end()?)),
        }
    }

    /// Parses `[SAVEPOINT] name`. `savepoint` may itself be the name.
    fn savepoint_name(&mut self) -> Parse<String> {
        if self.is(K::Savepoint) && self.is_identifier_at(1) {
            self.advance();
        }
        self.identifier()
    }

    /// Consumes the optional noise word WORK or TRANSACTION.
    fn eat_work(&mut self) {
        if !self.eat(K::Work) {
            self.eat(K::Transaction);
        }
    }

    /// Parses the rest of COMMIT, END or ABORT.
    fn transaction_end(&mut self) -> Parse<TransactionEnd> {
        self.eat_work();
        self.chain()
    }

    /// Parses AND [NO] CHAIN, if present.
    fn chain(&mut self) -> Parse<TransactionEnd> {
        if !self.eat(K::And) {
            return Ok(TransactionEnd { chain: false });
        }
        let no = self.eat(K::No);
        self.expect(K::Chain)?;
        Ok(TransactionEnd { chain: !no })
    }

    /// Parses transaction modes, if present. Commas are optional, and the last mode of each kind wins.
    pub(crate) fn transaction_modes(&mut self) -> Parse<Option<TransactionModes>> {
        let mut modes = TransactionModes::default();
        if !self.transaction_mode(&mut modes)? {
            return Ok(None);
        }
        loop {
            let comma = self.eat_sign(Sign::Comma);
            if !self.transaction_mode(&mut modes)? {
                return if comma { Err(self.unexpected()) } else { Ok(Some(modes)) };
            }
        }
    }

    /// Parses one transaction mode into `modes`, if present (transaction_mode_item).
    fn transaction_mode(&mut self, modes: &mut TransactionModes) -> Parse<bool> {
        if self.eat(K::Isolation) {
            self.expect(K::Level)?;
            modes.isolation = Some(self.isolation_level()?);
        } else if self.eat(K::Read) {
            let only = self.eat(K::Only);
            if !only {
                self.expect(K::Write)?;
            }
            modes.read_only = Some(only);
        } else if self.eat(K::Deferrable) {
            modes.deferrable = Some(true);
        } else if self.eat_plain_keyword(K::Not) {
            self.expect(K::Deferrable)?;
            modes.deferrable = Some(false);
        } else {
            return Ok(false);
        }
        Ok(true)
    }

    /// Parses the level after ISOLATION LEVEL.
    fn isolation_level(&mut self) -> Parse<IsolationLevel> {
        if self.eat(K::Serializable) {
            return Ok(IsolationLevel::Serializable);
        }
        if self.eat(K::Repeatable) {
            self.expect(K::Read)?;
            return Ok(IsolationLevel::RepeatableRead);
        }
        self.expect(K::Read)?;
        if self.eat(K::Committed) {
            return Ok(IsolationLevel::ReadCommitted);
        }
        self.expect(K::Uncommitted)?;
        Ok(IsolationLevel::ReadUncommitted)
    }

    /// Parses the mandatory transaction modes after SET TRANSACTION.
    pub(crate) fn set_transaction(&mut self, session: bool) -> Parse<Statement> {
        let modes = self.transaction_modes()?.ok_or_else(|| self.unexpected())?;
        Ok(Statement::SetTransaction(Box::new(SetTransaction { session, modes, snapshot: None })))
    }

    /// Parses the rest of the statement after SET CONSTRAINTS.
    pub(crate) fn set_constraints(&mut self) -> Parse<Statement> {
        let names = if self.eat(K::All) { Vec::new() } else { self.comma_list(Self::relation_path)? };
        let deferred = self.eat(K::Deferred);
        if !deferred {
            self.expect(K::Immediate)?;
        }
        Ok(Statement::SetConstraints(SetConstraints { names, deferred }))
    }
}
