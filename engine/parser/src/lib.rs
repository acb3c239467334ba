//! Parses SQL text into syntax trees, following PostgreSQL 15's grammar.
//!
//! ```
//! let parsed = sextant_parser::parse("SELECT 1; DELETE FROM t WHERE a = 'it''s'")?;
//! assert!(matches!(parsed[1].statement, sextant_parser::ast::Statement::Delete(_)));
//! # Ok::<(), sextant_parser::SyntaxError>(())
//! ```
//!
//! Nesting is limited to about 500 expressions or 250 queries; deeper statements fail with 54001. Parsing, rendering, cloning,
//! comparing or dropping the deepest trees takes up to 1.25 MiB of stack in lightly optimized builds. Operator chains (`a || b ||
//! c ...`), lists and set operations do not count as nesting, so their length is not limited.

pub mod ast;
pub mod build;
mod deprecated;
mod error;
mod grammar;
mod lexer;
mod masking_rule;
pub mod plpgsql;
mod render;
mod walk;

use std::ops::Range;

pub use error::{SyntaxError, SyntaxErrorCode};
use grammar::cursor::{Parse, Parser, Sign};
pub use lexer::keywords::Category as KeywordCategory;
use lexer::keywords::Keyword;
pub use lexer::stream::{SqlToken, TokenClass, has_token, tokens};
pub use lexer::text::{double_backslashes, identifiers, identifiers_in, mark_escape_strings};
pub use lexer::truncate_identifier;
pub use masking_rule::MaskingRule;
pub use render::{Piece, Pieces, quote_identifier, quote_literal};
pub use walk::{Clause, Node, Walk, walk_expression, walk_query, walk_statement};

/// A parsed statement and its byte range in the source.
#[derive(Debug, Clone, PartialEq)]
pub struct SpannedStatement {
    pub statement: ast::Statement,
    /// The statement's byte range in the source, from its first token to its last, without the semicolon.
    pub text: Range<usize>,
}

/// Parses all statements in `text`. Empty statements, as in `;;`, are skipped.
pub fn parse(text: &str) -> Result<Vec<SpannedStatement>, SyntaxError> {
    statements(text, false)
}

/// Like [`parse`], but plain strings have backslash escapes (`'it\'s'`), as with `standard_conforming_strings = off`.
pub fn parse_with_backslashes(text: &str) -> Result<Vec<SpannedStatement>, SyntaxError> {
    statements(text, true)
}

fn statements(text: &str, backslashes: bool) -> Result<Vec<SpannedStatement>, SyntaxError> {
    read_with(text, backslashes, |p| {
        let mut statements = Vec::new();
        loop {
            while p.eat_sign(Sign::Semicolon) {}
            if p.is_end() {
                return Ok(statements);
            }
            let start = p.next_token_position();
            let statement = p.toplevel_statement()?;
            let start_byte = start.0 as usize;
            statements.push(SpannedStatement {
                statement,
                text: start_byte..start_byte + p.text_from(start).len(),
            });
            if !p.is_end() && !p.is_sign(Sign::Semicolon) {
                return Err(p.unexpected());
            }
        }
    })
}

/// Returns the names in one statement that have the form `database.schema.object` or more parts, wherever the grammar accepts the name
/// of an object. A column reference in an expression is not among them, because its parts may also be fields. If
/// `backslashes` is set, plain strings have backslash escapes.
pub fn names_with_database(statement: &str, backslashes: bool) -> Result<Vec<ast::ObjectName>, SyntaxError> {
    read_with(statement, backslashes, |p| {
        p.toplevel_statement()?;
        Ok(std::mem::take(&mut p.names_with_database))
    })
}

/// Parses a single expression, such as that of a DEFAULT or CHECK clause.
pub fn parse_expression(text: &str) -> Result<ast::Expr, SyntaxError> {
    read(text, Parser::expression)
}

/// Parses a single query without a trailing semicolon.
pub fn parse_query(text: &str) -> Result<ast::Query, SyntaxError> {
    read(text, Parser::query).map(|query| *query)
}

/// Parses a comma-separated list of type names, such as `int, numeric(10, 2)[]`.
pub fn parse_types(text: &str) -> Result<Vec<ast::TypeName>, SyntaxError> {
    read(text, |p| p.comma_list(Parser::type_name))
}

/// Returns all keywords as `pg_get_keywords()` lists them: the word, its category, and whether it can be a column label without
/// AS.
pub fn keywords() -> impl Iterator<Item = (&'static str, KeywordCategory, bool)> {
    Keyword::all().map(|word| (word.word(), word.category(), word.is_bare_label()))
}

/// Parses the whole of `text` with `rule`.
fn read<'a, T>(text: &'a str, rule: impl FnOnce(&mut Parser<'a>) -> Parse<T>) -> Result<T, SyntaxError> {
    read_with(text, false, rule)
}

fn read_with<'a, T>(
    text: &'a str,
    backslashes: bool,
    rule: impl FnOnce(&mut Parser<'a>) -> Parse<T>,
) -> Result<T, SyntaxError> {
    let mut parser = Parser::new(text, backslashes);
    let tree = rule(&mut parser).map_err(|error| *error)?;
    if !parser.is_end() {
        return Err(*parser.unexpected());
    }
    parser.deferred_error.map_or(Ok(tree), |error| Err(*error))
}

// Aliases for the names that release 0.2.0 exported, kept for compatibility.
#[deprecated(since = "0.3.0", note = "renamed to `SpannedStatement`")]
pub use self::SpannedStatement as Parsed;
