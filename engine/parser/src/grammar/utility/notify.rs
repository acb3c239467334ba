//! Parses LISTEN, UNLISTEN and NOTIFY.

use crate::ast::{Notify, Statement};
use crate::grammar::cursor::{Keyword as K, Parse, Parser, Sign};

impl Parser<'_> {
    /// Parses LISTEN, UNLISTEN.
    pub(crate) fn listen(&mut self) -> Parse<Statement> {
        if self.eat(K::Listen) {
            return Ok(Statement::Listen(self.identifier()?));
        }
        self.expect(K::Unlisten)?;
        let all = self.eat_sign(Sign::Star);
        Ok(Statement::Unlisten(if all { None } else { Some(self.identifier()?) }))
    }

    /// Parses NOTIFY.
    pub(crate) fn notify(&mut self) -> Parse<Statement> {
        self.expect(K::Notify)?;
        let channel = self.identifier()?;
        let payload = if self.eat_sign(Sign::Comma) { Some(self.string()?) } else { None };
        Ok(Statement::Notify(Box::new(Notify { channel, payload })))
    }
}
