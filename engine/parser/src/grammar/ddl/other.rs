//! Recognizes statements that are not parsed in detail. Only their leading keywords are read, and the rest is skipped.

use crate::ast::{Statement, UnparsedStatement};
use crate::grammar::cursor::{Keyword as K, Parse, Parser, Sign, TokenKind};

/// The CREATE statements that are not parsed in detail: the keywords after CREATE, and the command tag.
const CREATIONS: &[(&[K], &str)] = &[
    (&[K::Access, K::Method], "CREATE ACCESS METHOD"),
    (&[K::Conversion], "CREATE CONVERSION"),
    (&[K::Default, K::Conversion], "CREATE CONVERSION"),
    (&[K::Language], "CREATE LANGUAGE"),
    (&[K::Procedural, K::Language], "CREATE LANGUAGE"),
    (&[K::Trusted, K::Language], "CREATE LANGUAGE"),
    (&[K::Trusted, K::Procedural, K::Language], "CREATE LANGUAGE"),
    (&[K::Operator, K::Class], "CREATE OPERATOR CLASS"),
    (&[K::Operator, K::Family], "CREATE OPERATOR FAMILY"),
    (&[K::Tablespace], "CREATE TABLESPACE"),
    (&[K::Text, K::Search, K::Parser], "CREATE TEXT SEARCH PARSER"),
    (&[K::Text, K::Search, K::Template], "CREATE TEXT SEARCH TEMPLATE"),
    (&[K::Transform], "CREATE TRANSFORM"),
];

impl Parser<'_> {
    /// Recognizes a statement listed in [`CREATIONS`], if its first keyword is next. An error points at the first word that
    /// matches no entry.
    pub(crate) fn skip_unparsed_create(&mut self) -> Parse<Option<Statement>> {
        let is_own = match self.keyword() {
            Some(K::Operator) => {
                !matches!(self.keyword_at(1), Some(K::Class | K::Family)) || self.is_sign_at(2, Sign::Dot)
            }
            _ => false,
        };
        if is_own {
            return Ok(None);
        }
        let mut fitting = 0;
        for (words, tag) in CREATIONS {
            let fit = words.iter().enumerate().take_while(|&(ahead, &word)| self.is_at(ahead, word)).count();
            if fit == words.len() {
                return self.skip_statement(tag).map(Some);
            }
            fitting = fitting.max(fit);
        }
        if fitting == 0 {
            return Ok(None);
        }
        (0..fitting).for_each(|_| self.advance());
        Err(self.unexpected())
    }

    /// Whether `USER MAPPING` follows, rather than a user named `mapping`.
    pub(crate) fn is_user_mapping(&self) -> bool {
        self.is_all(&[K::User, K::Mapping]) && (self.is_at(2, K::For) || self.is_at(2, K::If))
    }

    /// Skips to the end of the statement (a semicolon outside parentheses) and returns a `Statement::Other` with `tag`.
    pub(crate) fn skip_statement(&mut self, tag: &'static str) -> Parse<Statement> {
        let mut depth = 0_u32;
        loop {
            match self.kind() {
                TokenKind::Sign(Sign::Semicolon) | TokenKind::End if depth == 0 => {
                    return Ok(Statement::Other(Box::new(UnparsedStatement { tag, text: String::new() })));
                }
                TokenKind::Sign(Sign::LeftParen) => depth += 1,
                TokenKind::Sign(Sign::RightParen) if depth > 0 => depth -= 1,
                TokenKind::Sign(Sign::RightParen | Sign::Semicolon)
                | TokenKind::End
                | TokenKind::Invalid
                | TokenKind::Other => return Err(self.unexpected()),
                _ => {}
            }
            self.advance();
        }
    }
}
