//! Parses utility statements: session and transaction control, privileges, COPY and maintenance commands.

mod copy;
mod cursors;
mod database;
mod explain;
mod grant;
mod maintenance;
mod notify;
mod prepared;
mod role;
mod setting;
mod transaction;

use crate::ast::{DiscardTarget, Statement};
use crate::grammar::cursor::{Keyword as K, Parse, Parser};

impl Parser<'_> {
    /// Parses a utility statement, which is any statement other than a query, INSERT, UPDATE, DELETE or MERGE.
    pub(crate) fn utility(&mut self) -> Parse<Statement> {
        let start = self.next_token_position();
        let mut statement = self.utility_statement()?;
        if let Statement::Other(other) = &mut statement {
            self.text_from(start).clone_into(&mut other.text);
        }
        Ok(statement)
    }

    /// Dispatches on a utility statement's first keyword. The caller fills in the source text of a `Statement::Other`.
    fn utility_statement(&mut self) -> Parse<Statement> {
        let Some(word) = self.keyword() else { return Err(self.unexpected()) };
        match word {
            K::Create => self.create(),
            K::Alter => self.alter(),
            K::Drop => self.drop_statement(),
            K::Comment => self.comment(),
            K::Security => self.security_label(),
            K::Truncate => self.truncate(),
            K::Refresh => self.refresh(),
            K::Import => self.import_foreign_schema(),

            K::Grant => self.grant(),
            K::Revoke => self.revoke(),
            K::Reassign => self.reassign_owned(),

            K::Abort | K::Commit | K::Release | K::Rollback | K::Savepoint | K::Start => self.transaction(),

            K::Set => self.set(),
            K::Reset => {
                self.advance();
                Ok(Statement::Reset(self.reset_variable()?.map(|variable| variable.name)))
            }
            K::Show => self.show(),
            K::Discard => self.discard(),

            K::Prepare => self.prepare(),
            K::Execute => Ok(Statement::Execute(Box::new(self.execute()?))),
            K::Deallocate => self.deallocate(),
            K::Declare => self.declare_cursor(),
            K::Fetch | K::Move => self.fetch(),
            K::Close => self.close_cursor(),

            K::Listen | K::Unlisten => self.listen(),
            K::Notify => self.notify(),

            K::Copy => self.copy(),
            K::Explain => self.explain(),
            K::Vacuum => self.vacuum(),
            K::Analyze | K::Analyse => self.analyze(),
            K::Cluster => self.cluster(),
            K::Reindex => self.reindex(),
            K::Lock => self.lock_table(),
            K::Checkpoint => {
                self.advance();
                Ok(Statement::Checkpoint)
            }
            K::Load => {
                self.advance();
                Ok(Statement::Load(self.string()?))
            }
            K::Do => self.do_block(),
            K::Call => {
                self.advance();
                Ok(Statement::Call(self.function_call()?))
            }
            _ => Err(self.unexpected()),
        }
    }

    /// Parses DISCARD.
    fn discard(&mut self) -> Parse<Statement> {
        self.expect(K::Discard)?;
        for (word, target) in [
            (K::All, DiscardTarget::All),
            (K::Plans, DiscardTarget::Plans),
            (K::Sequences, DiscardTarget::Sequences),
            (K::Temp, DiscardTarget::Temporary),
            (K::Temporary, DiscardTarget::Temporary),
        ] {
            if self.eat(word) {
                return Ok(Statement::Discard(target));
            }
        }
        Err(self.unexpected())
    }
}
