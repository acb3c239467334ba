//! Parses PREPARE, EXECUTE, DEALLOCATE and DO.

use crate::ast::{Do, Execute, Prepare, Statement};
use crate::error::{SyntaxError, SyntaxErrorCode};
use crate::grammar::cursor::{Keyword as K, Parse, Parser, Sign, TokenKind};

impl Parser<'_> {
    /// Parses PREPARE name AS, PREPARE TRANSACTION.
    pub(crate) fn prepare(&mut self) -> Parse<Statement> {
        self.expect(K::Prepare)?;
        if self.is(K::Transaction) && self.kind_at(1) == TokenKind::String {
            self.advance();
            return Ok(Statement::PrepareTransaction(self.string()?));
        }
        let name = self.identifier()?;
        let types = if self.is_sign(Sign::LeftParen) {
            self.parenthesised_list(Self::type_name)?
        } else {
            Vec::new()
        };
        self.expect(K::As)?;
        let at = self.next_token_position();
        let statement = self.preparable()?;
        let text = self.source_from(at);
        Ok(Statement::Prepare(Box::new(Prepare { name, types, statement, text })))
    }

    /// Parses EXECUTE name (values).
    pub(crate) fn execute(&mut self) -> Parse<Execute> {
        self.expect(K::Execute)?;
        let name = self.identifier()?;
        let args = if self.is_sign(Sign::LeftParen) {
            self.parenthesised_list(Self::expression)?
        } else {
            Vec::new()
        };
        Ok(Execute { name, args })
    }

    /// Parses `DEALLOCATE [PREPARE] name`. `prepare` may itself be the name.
    pub(crate) fn deallocate(&mut self) -> Parse<Statement> {
        self.expect(K::Deallocate)?;
        if self.is(K::Prepare) && (self.is_identifier_at(1) || self.is_at(1, K::All)) {
            self.advance();
        }
        let all = self.eat(K::All);
        Ok(Statement::Deallocate(if all { None } else { Some(self.identifier()?) }))
    }

    /// Parses DO. The code block and the LANGUAGE clause may be in either order.
    pub(crate) fn do_block(&mut self) -> Parse<Statement> {
        self.expect(K::Do)?;
        let (mut body, mut language) = (None, None);
        loop {
            let at = self.next_token_position();
            let twice = if self.eat(K::Language) {
                language.replace(self.word_or_string()?).is_some()
            } else if self.kind() == TokenKind::String || body.is_none() && language.is_none() {
                body.replace(self.string()?).is_some()
            } else {
                break;
            };
            if twice {
                self.defer_error(self.error_at("conflicting or redundant options", at));
            }
        }
        if body.is_none() {
            self.defer_error(SyntaxError::new("no inline code specified", SyntaxErrorCode::Syntax));
        }
        Ok(Statement::Do(Box::new(Do { language, body: body.unwrap_or_default() })))
    }
}
