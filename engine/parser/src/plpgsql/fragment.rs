//! Token helpers for PL/pgSQL, and extraction of embedded SQL fragments.

use super::SqlFragment;
use crate::ast::ColumnTarget;
use crate::error::{BoxedSyntaxError, SyntaxError};
use crate::grammar::cursor::{Parse, Parser, Sign, TokenKind};

/// The parser for a PL/pgSQL function body.
pub(super) struct Reader<'a> {
    pub(super) p: Parser<'a>,
    pub(super) fragments: u32,
    /// The cursors that are in scope, innermost last, each with the names of its parameters.
    pub(super) cursors: Vec<(String, Vec<String>)>,
}

impl<'a> Reader<'a> {
    pub(super) fn new(text: &'a str) -> Reader<'a> {
        Reader { p: Parser::new(text, false), fragments: 0, cursors: Vec::new() }
    }

    /// Returns the next token in lower case if it is an unquoted word, and otherwise an empty string.
    pub(super) fn word(&self) -> String {
        self.word_at(0)
    }

    /// Like [`Self::word`], for the token at lookahead `ahead`.
    pub(super) fn word_at(&self, ahead: usize) -> String {
        match self.p.kind_at(ahead) {
            TokenKind::Identifier | TokenKind::Keyword(_) => self.p.text_at(ahead).to_ascii_lowercase(),
            _ => String::new(),
        }
    }

    /// Whether the next token is the unquoted word `word`.
    pub(super) fn is(&self, word: &str) -> bool {
        self.is_at(0, word)
    }

    pub(super) fn is_at(&self, ahead: usize, word: &str) -> bool {
        matches!(self.p.kind_at(ahead), TokenKind::Identifier | TokenKind::Keyword(_))
            && self.p.text_at(ahead).eq_ignore_ascii_case(word)
    }

    /// Consumes `word` if it is next. Returns whether it did.
    pub(super) fn eat(&mut self, word: &str) -> bool {
        let found = self.is(word);
        if found {
            self.p.advance();
        }
        found
    }

    pub(super) fn expect(&mut self, word: &str) -> Parse<()> {
        if self.eat(word) { Ok(()) } else { Err(self.p.unexpected()) }
    }

    pub(super) fn semicolon(&mut self) -> Parse<()> {
        self.p.expect_sign(Sign::Semicolon)
    }

    /// Parses a variable name or label, which can be any word.
    pub(super) fn name(&mut self) -> Parse<String> {
        self.p.column_label()
    }

    /// Parses the name of a variable, which may be that of a parameter such as `$1`.
    pub(super) fn variable_name(&mut self) -> Parse<String> {
        if self.p.kind() != TokenKind::Parameter {
            return self.name();
        }
        let number = self.p.text_at(0).to_owned();
        self.p.advance();
        Ok(number)
    }

    /// Returns the byte offset of the next token.
    pub(super) fn offset(&self) -> usize {
        self.p.next_token_position().0 as usize
    }

    /// Returns the 1-based line number of the next token.
    pub(super) fn line(&self) -> u32 {
        let before = &self.p.text.as_bytes()[..self.p.next_token_position().0 as usize];
        before.iter().filter(|byte| **byte == b'\n').count() as u32 + 1
    }

    /// Whether the source text of the token at lookahead `ahead` equals `text`. This is used for operators such as `<<`.
    pub(super) fn is_text(&self, ahead: usize, text: &str) -> bool {
        !matches!(self.p.kind_at(ahead), TokenKind::End | TokenKind::Invalid) && self.p.text_at(ahead) == text
    }

    /// Creates a fragment for `text` with the next unused ID.
    pub(super) fn numbered(&mut self, text: String) -> SqlFragment {
        self.fragments += 1;
        SqlFragment { text, id: self.fragments - 1 }
    }

    /// Advances to the first token outside parentheses that `ends` accepts, and returns the text skipped.
    pub(super) fn text_until(&mut self, mut ends: impl FnMut(&Self) -> bool) -> Parse<&'a str> {
        let (start, mut depth) = (self.p.next_token_position(), 0_usize);
        loop {
            if depth == 0 && ends(self) {
                return Ok(self.p.text_from(start));
            }
            match self.p.kind() {
                TokenKind::End | TokenKind::Invalid => return Err(self.p.unexpected()),
                TokenKind::Sign(Sign::LeftParen | Sign::LeftBracket) => depth += 1,
                TokenKind::Sign(Sign::RightParen | Sign::RightBracket) => {
                    depth = depth.checked_sub(1).ok_or_else(|| {
                        self.p.error_at("mismatched parentheses", self.p.next_token_position())
                    })?;
                }
                TokenKind::Sign(Sign::Semicolon) => return Err(self.p.unexpected()),
                _ => {}
            }
            self.p.advance();
        }
    }

    /// Parses an expression terminated by the word `end`, such as `THEN` or `LOOP`, and consumes that word.
    pub(super) fn expression_before(&mut self, end: &str) -> Parse<SqlFragment> {
        let at = self.p.next_token_position();
        let mut closed = true;
        let text = self.text_until(|r| {
            closed = !r.p.is_sign(Sign::Semicolon);
            r.is(end) || !closed
        })?;
        if !closed {
            let message = format!("missing \"{}\" at end of SQL expression", end.to_ascii_uppercase());
            return Err(SyntaxError::at(message, at.0 as usize));
        }
        let expression = self.expression(text)?;
        self.p.advance();
        Ok(expression)
    }

    /// Parses an expression up to, but not including, a semicolon.
    pub(super) fn expression_to_end(&mut self) -> Parse<SqlFragment> {
        let text = self.text_until(|r| r.p.is_sign(Sign::Semicolon))?;
        self.expression(text)
    }

    /// Parses comma-separated expressions up to a token that `ends` accepts.
    pub(super) fn expressions(&mut self, ends: impl Fn(&Self) -> bool) -> Parse<Vec<SqlFragment>> {
        let mut all = Vec::new();
        loop {
            let text = self.text_until(|r| r.p.is_sign(Sign::Comma) || ends(r))?;
            all.push(self.expression(text)?);
            if !self.p.eat_sign(Sign::Comma) {
                return Ok(all);
            }
        }
    }

    /// Checks the syntax of an extracted expression and returns it as a fragment. It may have query clauses, as in `x FROM t`.
    pub(super) fn expression(&mut self, text: &str) -> Parse<SqlFragment> {
        if text.trim().is_empty() {
            return Err(self.p.unexpected());
        }
        crate::parse_query(&format!("SELECT {text}"))
            .map_err(|error| self.placed(error, text, "SELECT ".len()))?;
        Ok(self.numbered(text.to_owned()))
    }

    /// Checks the syntax of an extracted SQL statement and returns it as a fragment.
    pub(super) fn statement_text(&mut self, text: String) -> Parse<SqlFragment> {
        crate::parse(&text).map_err(|error| self.placed(error, &text, 0))?;
        Ok(self.numbered(text))
    }

    /// Parses a comma-separated list of target variables.
    pub(super) fn targets(&mut self) -> Parse<Vec<ColumnTarget>> {
        let mut all = vec![self.target()?];
        while self.p.eat_sign(Sign::Comma) {
            all.push(self.target()?);
        }
        Ok(all)
    }

    pub(super) fn target(&mut self) -> Parse<ColumnTarget> {
        self.p.variable_target()
    }

    /// Moves the position of an error in the last fragment, which was parsed after `prefix` bytes, to the body.
    fn placed(&self, error: SyntaxError, fragment: &str, prefix: usize) -> BoxedSyntaxError {
        let start = self.p.text[..self.offset()].rfind(fragment);
        let at = start.zip(error.at).map(|(start, at)| start + at.saturating_sub(prefix));
        Box::new(SyntaxError { at, ..error })
    }
}
