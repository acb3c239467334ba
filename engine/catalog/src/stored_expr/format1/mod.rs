//! Parses SQL text in format 1, which the catalog stored before format 2. This format must stay readable forever, but is never
//! written.
//!
//! Its dialect differs from PostgreSQL's as follows:
//!
//! * Operator precedence is as described in [`expr`]: `-a ^ b` is `-(a ^ b)`, `a ~ b || c` is `a ~ (b || c)`, and `a = b = c` is
//!   allowed.
//! * PostgreSQL's reserved words are identifiers wherever that is unambiguous: `offset > 0`.
//! * Identifiers are folded to lower case in all alphabets, and are not truncated.
//! * A subquery in FROM needs no alias, and a join needs no condition.
//!
//! Only what the binder of that version accepted can have been stored. Anything else yields `None`.

mod expr;
pub(crate) mod query;
mod tokens;

use sextant_parser::ast::{Expr, Query};
use tokens::{Token, tokens};

/// The result of a parse rule, which is `None` on a syntax error.
type Read<T> = Option<T>;

/// Parses an expression in format 1.
pub(super) fn expression(text: &str) -> Read<Expr> {
    read(text, |reader| reader.expression(0))
}

/// Parses a view's query in format 1.
pub(super) fn query(text: &str) -> Read<Query> {
    read(text, Reader::query)
}

fn read<T>(text: &str, rule: impl FnOnce(&mut Reader) -> Read<T>) -> Read<T> {
    let mut reader = Reader { tokens: tokens(text)?, next: 0, unnamed: 0 };
    let tree = rule(&mut reader)?;
    if reader.tokens.len() == reader.next { Some(tree) } else { None }
}

/// A recursive-descent parser over the tokens of one text.
struct Reader {
    tokens: Vec<Token>,
    next: usize,
    /// The number of aliases generated so far for subqueries that had none.
    unnamed: usize,
}

impl Reader {
    fn token(&self, ahead: usize) -> Option<&Token> {
        self.tokens.get(self.next + ahead)
    }

    /// Whether the next token is this keyword, given in upper case.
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

    /// Consumes these space-separated keywords if they all come next.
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

    /// Parses an identifier, folding it to lower case unless it is quoted.
    fn name(&mut self) -> Read<String> {
        let name = match self.token(0)? {
            Token::Word(word) => word.to_lowercase(),
            Token::Name(name) => name.clone(),
            _ => return None,
        };
        self.next += 1;
        Some(name)
    }

    /// Parses a dotted name such as `a.b.c`.
    fn names(&mut self) -> Read<Vec<String>> {
        let mut names = vec![self.name()?];
        while self.is_sign(".") && !self.is_sign_at(1, "*") {
            self.next += 1;
            names.push(self.name()?);
        }
        Some(names)
    }

    /// Parses one or more comma-separated items.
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
