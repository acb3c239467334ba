//! Operations on SQL text that need its tokens, but not its syntax tree.

use std::borrow::Cow;

use super::stream::tokens;
use super::{TokenKind, Tokens, fold_identifier};

/// Rewrites `text` so that it keeps its meaning with `standard_conforming_strings = off`.
pub fn double_backslashes(text: &str) -> Cow<'_, str> {
    if !text.contains('\\') {
        return Cow::Borrowed(text);
    }
    let (mut doubled, mut copied) = (String::with_capacity(text.len() + 8), 0);
    for token in Tokens::tokenize(text, false).list {
        let (start, end) = (token.start as usize, token.end as usize);
        if token.kind == TokenKind::String && text[start..].starts_with('\'') {
            doubled.push_str(&text[copied..start]);
            doubled.push_str(&text[start..end].replace('\\', "\\\\"));
            copied = end;
        }
    }
    Cow::Owned(doubled + &text[copied..])
}

/// Rewrites `text` so that it always has the meaning that it has with `standard_conforming_strings = off`.
pub fn mark_escape_strings(text: &str) -> String {
    let (mut marked, mut copied) = (String::with_capacity(text.len() + 8), 0);
    for range in tokens(text, true).map(|token| token.range) {
        let (before, written) = (&text[copied..range.start], &text[range.start..range.end]);
        // An invalid string is marked too, so that it stays invalid.
        if written.starts_with('\'') && written.contains('\\') {
            marked.extend([before, if before.ends_with([' ', '(']) { "E" } else { " E" }]);
            copied = range.start;
        }
    }
    marked + &text[copied..]
}

/// Returns the identifiers and keywords of `text`, folded as names are, up to its first lexical error.
pub fn identifiers(text: &str) -> Vec<String> {
    identifiers_in(text, false)
}

/// Like [`identifiers`]. If `backslashes` is set, plain strings have backslash escapes.
pub fn identifiers_in(text: &str, backslashes: bool) -> Vec<String> {
    let tokens = Tokens::tokenize(text, backslashes);
    let names = tokens.list.iter().filter_map(|token| match token.kind {
        TokenKind::Identifier | TokenKind::Keyword(_) => {
            Some(fold_identifier(&text[token.start as usize..token.end as usize]))
        }
        TokenKind::QuotedIdentifier => {
            Some(super::truncate_identifier(tokens.value(*token, text)).to_owned())
        }
        _ => None,
    });
    names.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_plain_strings_get_doubled_backslashes() {
        let text = r#"f('a\b''\', E'\n', $x$'\'$x$, "it's\", '\')"#;
        assert_eq!(double_backslashes(text), r#"f('a\\b''\\', E'\n', $x$'\'$x$, "it's\", '\\')"#);
    }

    #[test]
    fn only_plain_strings_with_backslashes_become_escape_strings() {
        let text = r"f('it\'s', 'a', text'\n', E'\n', $$'\'$$, 'open\')";
        assert_eq!(mark_escape_strings(text), r"f(E'it\'s', 'a', text E'\n', E'\n', $$'\'$$, E'open\')");
    }

    #[test]
    fn identifiers_are_folded_and_unquoted() {
        assert_eq!(identifiers(r#"SELECT 'x'::App."My ""T""" -- y"#), ["select", "app", r#"My "T""#]);
    }
}
