//! Texts of format 1: what the catalog kept until format 2 came. They are read for ever, and only read.
//!
//! Their dialect is PostgreSQL's but for this:
//!
//! * Operators bind as [`expr`] says: `-a ^ b` is `-(a ^ b)`, `a ~ b || c` is `a ~ (b || c)`, and `a = b = c` is allowed.
//! * Words that PostgreSQL reserves are names where nothing else can stand: `offset > 0`.
//! * Names are folded to lower case in all alphabets, and as long as they are.
//! * A sub-query in FROM needs no alias, a join no condition.
//!
//! Only what the binder of that time took can have been kept; all else gives `None`.

mod expr;
pub(crate) mod query;
mod tokens;

use sextant_parser::ast::{Expr, Query};
use tokens::{Token, tokens};

/// What reading a part of a text gives.
type Read<T> = Option<T>;

/// An expression.
pub(super) fn expression(text: &str) -> Read<Expr> {
    read(text, |reader| reader.expression(0))
}

/// A view's query.
pub(super) fn query(text: &str) -> Read<Query> {
    read(text, Reader::query)
}

fn read<T>(text: &str, rule: impl FnOnce(&mut Reader) -> Read<T>) -> Read<T> {
    let mut reader = Reader { tokens: tokens(text)?, next: 0, unnamed: 0 };
    let tree = rule(&mut reader)?;
    if reader.tokens.len() == reader.next { Some(tree) } else { None }
}

/// A place in the tokens of a text.
struct Reader {
    tokens: Vec<Token>,
    next: usize,
    /// Sub-queries that were given an alias.
    unnamed: usize,
}

impl Reader {
    fn token(&self, ahead: usize) -> Option<&Token> {
        self.tokens.get(self.next + ahead)
    }

    /// Whether this word comes next; in upper case.
    fn is(&self, word: &str) -> bool {
        self.is_at(0, word)
    }

    fn is_at(&self, ahead: usize, word: &str) -> bool {
        matches!(self.token(ahead), Some(Token::Word(next)) if next.eq_ignore_ascii_case(word))
    }

    fn is_sign(&self, sign: &str) -> bool {
        self.is_sign_at(0, sign)
    }

    fn is_sign_at(&self, ahead: usize, sign: &str) -> bool {
        matches!(self.token(ahead), Some(Token::Sign(next)) if *next == sign)
    }

    /// Moves past these words, between blanks, if they all follow.
    fn eat(&mut self, words: &str) -> bool {
        let all = words.split(' ').enumerate().all(|(ahead, word)| self.is_at(ahead, word));
        self.next += if all { words.split(' ').count() } else { 0 };
        all
    }

    fn expect(&mut self, words: &str) -> Read<()> {
        self.eat(words).then_some(())
    }

    fn eat_sign(&mut self, sign: &str) -> bool {
        let there = self.is_sign(sign);
        self.next += usize::from(there);
        there
    }

    fn expect_sign(&mut self, sign: &str) -> Read<()> {
        self.eat_sign(sign).then_some(())
    }

    /// A name, folded unless it is in quotes.
    fn name(&mut self) -> Read<String> {
        let name = match self.token(0)? {
            Token::Word(word) => word.to_lowercase(),
            Token::Name(name) => name.clone(),
            _ => return None,
        };
        self.next += 1;
        Some(name)
    }

    /// `a.b.c`.
    fn names(&mut self) -> Read<Vec<String>> {
        let mut names = vec![self.name()?];
        while self.is_sign(".") && !self.is_sign_at(1, "*") {
            self.next += 1;
            names.push(self.name()?);
        }
        Some(names)
    }

    /// Items between commas, at least one.
    fn list<T>(&mut self, mut item: impl FnMut(&mut Self) -> Read<T>) -> Read<Vec<T>> {
        let mut items = vec![item(self)?];
        while self.eat_sign(",") {
            items.push(item(self)?);
        }
        Some(items)
    }

    fn parenthesised<T>(&mut self, inner: impl FnOnce(&mut Self) -> Read<T>) -> Read<T> {
        self.expect_sign("(")?;
        let inside = inner(self)?;
        self.expect_sign(")")?;
        Some(inside)
    }
}

#[cfg(test)]
mod tests;
