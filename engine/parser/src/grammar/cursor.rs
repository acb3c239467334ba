//! The parser's state: a cursor over the token list, with helpers for lookahead, errors and the nesting limit.

use crate::ast::{ObjectName, SourcePosition};
use crate::error::{BoxedSyntaxError, SyntaxError, SyntaxErrorCode};
pub(crate) use crate::lexer::{Sign, TokenKind, keywords::Keyword};
use crate::lexer::{Token, Tokens};

/// The result of parsing part of a statement.
pub(crate) type Parse<T> = Result<T, BoxedSyntaxError>;

/// The maximum nesting depth of a statement. Each recursive construct counts as one level per KiB of stack that it uses: an
/// operator's right operand or a function argument counts as two levels, and a query as more. `tests/parser/depth.rs` checks the
/// resulting stack bound.
const MAX_DEPTH: u32 = 1000;

/// A recursive-descent parser over one SQL text.
pub(crate) struct Parser<'a> {
    /// The complete source text.
    pub(crate) text: &'a str,
    pub(super) tokens: Tokens,
    /// The index of the next token.
    next: usize,
    /// The nesting depth of the next node.
    depth: u32,
    /// The depth of the deepest node parsed on the current nesting level. [`Parser::deepen_subtree`] increments it when that
    /// subtree gets a new parent.
    lowest: u32,
    /// The first deferred error; see [`Parser::defer_error`].
    pub(crate) deferred_error: Option<BoxedSyntaxError>,
    /// The names of the form `database.schema.object` so far; see [`crate::names_with_database`].
    pub(crate) names_with_database: Vec<ObjectName>,
}

/// The state saved by [`Parser::enter`] and restored by [`Parser::leave`].
#[must_use]
pub(crate) struct SavedDepth {
    /// The depth of the deepest node parsed so far on the enclosing level.
    lowest: u32,
    /// The number of levels that were entered.
    levels: u32,
}

impl<'a> Parser<'a> {
    /// Tokenizes `text` and positions the parser at its first token.
    pub(crate) fn new(text: &'a str, backslashes: bool) -> Parser<'a> {
        Parser {
            text,
            tokens: Tokens::tokenize(text, backslashes),
            next: 0,
            depth: 0,
            lowest: 0,
            deferred_error: None,
            names_with_database: Vec::new(),
        }
    }

    /// Returns the next token without consuming it.
    pub(crate) fn token(&self) -> Token {
        self.tokens.list[self.next]
    }

    /// Returns the kind of the next token.
    pub(crate) fn kind(&self) -> TokenKind {
        self.token().kind
    }

    /// Returns the kind of the token at lookahead `ahead`, where 0 is the next token.
    pub(crate) fn kind_at(&self, ahead: usize) -> TokenKind {
        self.tokens.list.get(self.next + ahead).map_or(TokenKind::End, |token| token.kind)
    }

    /// Returns the text of the token at lookahead `ahead`, where 0 is the next token.
    pub(crate) fn text_at(&self, ahead: usize) -> &'a str {
        let token = self.tokens.list.get(self.next + ahead);
        token.map_or("", |token| &self.text[token.start as usize..token.end as usize])
    }

    /// Consumes one token, unless it is the final one.
    pub(crate) fn advance(&mut self) {
        sextant_resources::checkpoint();
        if self.next + 1 < self.tokens.list.len() {
            self.next += 1;
        }
    }

    /// Whether the next token is this keyword, unquoted.
    pub(crate) fn is(&self, word: Keyword) -> bool {
        self.kind() == TokenKind::Keyword(word)
    }

    /// Whether the token at lookahead `ahead` is the keyword `word`.
    pub(crate) fn is_at(&self, ahead: usize, word: Keyword) -> bool {
        self.kind_at(ahead) == TokenKind::Keyword(word)
    }

    /// Whether the next tokens are the keywords `words`.
    pub(crate) fn is_all(&self, words: &[Keyword]) -> bool {
        words.iter().enumerate().all(|(ahead, &word)| self.is_at(ahead, word))
    }

    /// Returns the next token's keyword, if it is one.
    pub(crate) fn keyword(&self) -> Option<Keyword> {
        self.keyword_at(0)
    }

    /// Returns the keyword at lookahead `ahead`, if that token is one.
    pub(crate) fn keyword_at(&self, ahead: usize) -> Option<Keyword> {
        match self.kind_at(ahead) {
            TokenKind::Keyword(word) => Some(word),
            _ => None,
        }
    }

    /// Consumes the keyword `word` if it is next. Returns whether it did.
    pub(crate) fn eat(&mut self, word: Keyword) -> bool {
        let found = self.is(word);
        if found {
            self.advance();
        }
        found
    }

    /// Consumes the keywords `words` only if all of them are next. Returns whether it did.
    pub(crate) fn eat_all(&mut self, words: &[Keyword]) -> bool {
        let found = self.is_all(words);
        if found {
            words.iter().for_each(|_| self.advance());
        }
        found
    }

    /// Consumes the keyword `word`, or fails with a syntax error.
    pub(crate) fn expect(&mut self, word: Keyword) -> Parse<()> {
        if self.eat(word) { Ok(()) } else { Err(self.unexpected()) }
    }

    /// Consumes the keywords `words`, or fails with a syntax error at the first mismatch.
    pub(crate) fn expect_all(&mut self, words: &[Keyword]) -> Parse<()> {
        words.iter().try_for_each(|&word| self.expect(word))
    }

    /// Whether the token `ahead` is the unquoted `word`. It need not be a keyword, as the words of later PostgreSQL versions are not.
    pub(crate) fn is_word_at(&self, ahead: usize, word: &str) -> bool {
        matches!(self.kind_at(ahead), TokenKind::Identifier | TokenKind::Keyword(_))
            && self.text_at(ahead).eq_ignore_ascii_case(word)
    }

    /// Consumes the unquoted `word` if it is next.
    pub(crate) fn eat_word(&mut self, word: &str) -> bool {
        let found = self.is_word_at(0, word);
        if found {
            self.advance();
        }
        found
    }

    pub(crate) fn expect_word(&mut self, word: &str) -> Parse<()> {
        if self.eat_word(word) { Ok(()) } else { Err(self.unexpected()) }
    }

    /// Whether the next token is the punctuation `sign`.
    pub(crate) fn is_sign(&self, sign: Sign) -> bool {
        self.kind() == TokenKind::Sign(sign)
    }

    /// Whether the token at lookahead `ahead` is the punctuation `sign`.
    pub(crate) fn is_sign_at(&self, ahead: usize, sign: Sign) -> bool {
        self.kind_at(ahead) == TokenKind::Sign(sign)
    }

    /// Consumes the punctuation `sign` if it is next. Returns whether it did.
    pub(crate) fn eat_sign(&mut self, sign: Sign) -> bool {
        let found = self.is_sign(sign);
        if found {
            self.advance();
        }
        found
    }

    /// Consumes the punctuation `sign`, or fails with a syntax error.
    pub(crate) fn expect_sign(&mut self, sign: Sign) -> Parse<()> {
        if self.eat_sign(sign) { Ok(()) } else { Err(self.unexpected()) }
    }

    /// Whether the end of the input has been reached.
    pub(crate) fn is_end(&self) -> bool {
        self.kind() == TokenKind::End
    }

    /// Returns the source position of the next token.
    pub(crate) fn next_token_position(&self) -> SourcePosition {
        SourcePosition(self.token().start)
    }

    /// Returns the number of tokens consumed so far.
    pub(crate) fn tokens_read(&self) -> usize {
        self.next
    }

    /// Returns the source position of the already consumed token with index `token`.
    pub(super) fn token_position(&self, token: usize) -> SourcePosition {
        SourcePosition(self.tokens.list[token].start)
    }

    /// Returns the source text from `start` to the end of the last consumed token.
    pub(crate) fn text_from(&self, start: SourcePosition) -> &'a str {
        let end = self.next.checked_sub(1).map_or(0, |last| self.tokens.list[last].end);
        &self.text[start.0 as usize..end.max(start.0) as usize]
    }

    /// Returns a syntax error for the next token: `syntax error at or near "x"` or `syntax error at end of input`.
    pub(crate) fn unexpected(&self) -> BoxedSyntaxError {
        self.error_at_next_token("syntax error")
    }

    /// Returns the error `message`, followed by "at or near" the next token.
    pub(crate) fn error_at_next_token(&self, message: &str) -> BoxedSyntaxError {
        let token = self.token();
        // PostgreSQL looks one token ahead after NOT, NULLS and WITH, so a lexer error in that token is reported first.
        let peeks = self.is(Keyword::Not) || self.is(Keyword::Nulls) || self.is(Keyword::With);
        let stopped = token.kind == TokenKind::Invalid || peeks && self.kind_at(1) == TokenKind::Invalid;
        match &self.tokens.error {
            Some(error) if stopped => error.clone(),
            _ => SyntaxError::near(message, self.text, token.start as usize, token.end as usize),
        }
    }

    /// Returns a syntax error with a custom message at an earlier position. A lexer error in the next token takes precedence,
    /// because PostgreSQL has already scanned that token.
    pub(crate) fn error_at(&self, message: impl Into<String>, at: SourcePosition) -> BoxedSyntaxError {
        match &self.tokens.error {
            Some(error) if self.kind() == TokenKind::Invalid => error.clone(),
            _ => SyntaxError::at(message, at.0 as usize),
        }
    }

    /// Records an error that PostgreSQL raises after parsing. It is reported only if the text has no other error.
    pub(crate) fn defer_error(&mut self, error: BoxedSyntaxError) {
        self.deferred_error.get_or_insert(error);
    }

    /// Returns a 0A000 error for syntax that PostgreSQL 15 parses but does not implement.
    pub(crate) fn unsupported(&self, message: &str, at: SourcePosition) -> BoxedSyntaxError {
        let mut error = self.error_at(message, at);
        error.code = SyntaxErrorCode::Unsupported;
        error
    }

    /// Parses one or more comma-separated items.
    pub(crate) fn comma_list<T>(&mut self, mut item: impl FnMut(&mut Self) -> Parse<T>) -> Parse<Vec<T>> {
        let mut items = vec![item(self)?];
        while self.eat_sign(Sign::Comma) {
            items.push(item(self)?);
        }
        Ok(items)
    }

    /// Parses `inner` enclosed in parentheses.
    pub(crate) fn parenthesised<T>(&mut self, inner: impl FnOnce(&mut Self) -> Parse<T>) -> Parse<T> {
        self.expect_sign(Sign::LeftParen)?;
        let inside = inner(self)?;
        self.expect_sign(Sign::RightParen)?;
        Ok(inside)
    }

    /// Parses a comma-separated list in parentheses.
    pub(crate) fn parenthesised_list<T>(&mut self, item: impl FnMut(&mut Self) -> Parse<T>) -> Parse<Vec<T>> {
        self.parenthesised(|p| p.comma_list(item))
    }

    /// Runs `inner` one nesting level deeper.
    pub(crate) fn nested<T>(&mut self, inner: impl FnOnce(&mut Self) -> Parse<T>) -> Parse<T> {
        let beside = self.enter(1)?;
        let inside = inner(self)?;
        self.leave(beside);
        Ok(inside)
    }

    /// Increases the nesting depth by `levels`, until the result is passed to [`Parser::leave`]. Unlike [`Parser::nested`], this
    /// adds no stack frame.
    pub(crate) fn enter(&mut self, levels: u32) -> Parse<SavedDepth> {
        self.depth += levels;
        self.check_depth(self.depth)?;
        Ok(SavedDepth { lowest: std::mem::replace(&mut self.lowest, self.depth), levels })
    }

    /// Restores the nesting depth saved by [`Parser::enter`].
    pub(crate) fn leave(&mut self, beside: SavedDepth) {
        self.lowest = self.lowest.max(beside.lowest);
        self.depth -= beside.levels;
    }

    /// Records that the subtree parsed on this level becomes the child of a new node, and checks the depth limit.
    pub(crate) fn deepen_subtree(&mut self) -> Parse<()> {
        self.lowest += 1;
        self.check_depth(self.lowest)
    }

    /// Fails with 54001 if `depth` exceeds the nesting limit.
    fn check_depth(&self, depth: u32) -> Parse<()> {
        if depth <= MAX_DEPTH { Ok(()) } else { Err(Self::too_deep()) }
    }

    #[cold]
    fn too_deep() -> BoxedSyntaxError {
        let mut error = SyntaxError::new("stack depth limit exceeded", SyntaxErrorCode::TooComplex);
        error.hint = Some("Reduce the nesting of expressions and subqueries in the statement.".to_owned());
        error
    }
}
