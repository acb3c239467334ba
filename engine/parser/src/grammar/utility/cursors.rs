//! Parses the cursor statements DECLARE, FETCH, MOVE and CLOSE.

use crate::ast::{DeclareCursor, Fetch, FetchDirection, Statement};
use crate::error::{SyntaxError, SyntaxErrorCode};
use crate::grammar::cursor::{Keyword as K, Parse, Parser};

impl Parser<'_> {
    /// Parses DECLARE.
    pub(crate) fn declare_cursor(&mut self) -> Parse<Statement> {
        self.expect(K::Declare)?;
        let name = self.identifier()?;
        let (mut binary, mut insensitive, mut scroll) = (false, None, None);
        let (mut both_scroll, mut both_sensitive) = (false, false);
        loop {
            if self.eat(K::Binary) {
                binary = true;
            } else if self.is(K::Insensitive) || self.is(K::Asensitive) {
                let value = self.eat(K::Insensitive) || !self.eat(K::Asensitive);
                both_sensitive |= insensitive.replace(value).is_some_and(|before| before != value);
            } else if self.is(K::Scroll) || self.is(K::No) {
                let value = !self.eat(K::No);
                self.expect(K::Scroll)?;
                both_scroll |= scroll.replace(value).is_some_and(|before| before != value);
            } else {
                break;
            }
        }
        self.expect(K::Cursor)?;
        let hold = self.eat_plain_keyword(K::With);
        if hold || self.eat(K::Without) {
            self.expect(K::Hold)?;
        }
        self.expect(K::For)?;
        let at = self.next_token_position();
        let query = self.query()?;
        let text = self.source_from(at);
        for (both, message) in [
            (both_scroll, "cannot specify both SCROLL and NO SCROLL"),
            (both_sensitive, "cannot specify both ASENSITIVE and INSENSITIVE"),
        ] {
            if both {
                self.defer_error(SyntaxError::new(message, SyntaxErrorCode::Other("42P11")));
            }
        }
        Ok(Statement::DeclareCursor(Box::new(DeclareCursor {
            name,
            binary,
            insensitive,
            scroll,
            hold,
            query,
            text,
        })))
    }

    /// Parses FETCH, MOVE.
    pub(crate) fn fetch(&mut self) -> Parse<Statement> {
        let is_move = self.eat(K::Move);
        if !is_move {
            self.expect(K::Fetch)?;
        }
        let direction = self.fetch_direction()?;
        if !self.eat(K::From) {
            self.eat(K::In);
        }
        Ok(Statement::Fetch(Box::new(Fetch { is_move, cursor: self.identifier()?, direction })))
    }

    /// Parses the direction of FETCH or MOVE. A direction keyword with nothing after it is the cursor's name instead.
    fn fetch_direction(&mut self) -> Parse<FetchDirection> {
        if self.eat(K::All) {
            return Ok(FetchDirection::Forward(None));
        }
        if self.is_signed_number_at(0) {
            return Ok(FetchDirection::Forward(Some(self.signed_integer()?)));
        }
        let cursor_follows = self.is_identifier_at(1) || self.is_at(1, K::From) || self.is_at(1, K::In);
        let number_follows = self.is_signed_number_at(1);
        let Some(word) = self.keyword() else { return Ok(FetchDirection::Forward(Some(1))) };
        match word {
            K::Next | K::Prior | K::First | K::Last if cursor_follows => {
                self.advance();
                Ok(match word {
                    K::Next => FetchDirection::Forward(Some(1)),
                    K::Prior => FetchDirection::Backward(Some(1)),
                    K::First => FetchDirection::Absolute(1),
                    _ => FetchDirection::Absolute(-1),
                })
            }
            K::Absolute if number_follows => {
                self.advance();
                Ok(FetchDirection::Absolute(self.signed_integer()?))
            }
            K::Relative if number_follows => {
                self.advance();
                Ok(FetchDirection::Relative(self.signed_integer()?))
            }
            K::Forward | K::Backward if cursor_follows || number_follows || self.is_at(1, K::All) => {
                self.advance();
                let count = if self.eat(K::All) {
                    None
                } else if number_follows {
                    Some(self.signed_integer()?)
                } else {
                    Some(1)
                };
                Ok(if word == K::Forward {
                    FetchDirection::Forward(count)
                } else {
                    FetchDirection::Backward(count)
                })
            }
            _ => Ok(FetchDirection::Forward(Some(1))),
        }
    }

    /// Parses CLOSE.
    pub(crate) fn close_cursor(&mut self) -> Parse<Statement> {
        self.expect(K::Close)?;
        let all = self.eat(K::All);
        Ok(Statement::CloseCursor(if all { None } else { Some(self.identifier()?) }))
    }
}
