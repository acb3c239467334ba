//! Helpers that render identifiers, string literals, lists and optional clauses.

use std::borrow::Cow;
use std::fmt::{Display, Formatter, Result, Write};

use crate::ast::ObjectName;
use crate::lexer::keywords::{Category, Keyword};

/// Quotes an identifier if necessary, like PostgreSQL's `quote_ident`.
#[must_use]
pub fn quote_identifier(name: &str) -> Cow<'_, str> {
    let plain = name.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_'))
        && !name.is_empty()
        && !name.as_bytes()[0].is_ascii_digit();
    if plain && Keyword::find(name).is_none_or(|word| word.category() == Category::Unreserved) {
        return Cow::Borrowed(name);
    }
    Cow::Owned(format!("\"{}\"", name.replace('"', "\"\"")))
}

/// Renders an identifier, quoted if necessary.
pub(crate) struct Name<'a>(pub(crate) &'a str);

impl Display for Name<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        f.write_str(&quote_identifier(self.0))
    }
}

/// Renders a comma-separated list of identifiers.
pub(crate) struct Names<'a>(pub(crate) &'a [String]);

impl Display for Names<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        for (place, name) in self.0.iter().enumerate() {
            let comma = if place == 0 { "" } else { ", " };
            write!(f, "{comma}{}", Name(name))?;
        }
        Ok(())
    }
}

/// Returns a string literal in standard syntax, in which a backslash is an ordinary character.
#[must_use]
pub fn quote_literal(text: &str) -> String {
    Text(text).to_string()
}

/// Renders a string literal.
pub(crate) struct Text<'a>(pub(crate) &'a str);

impl Display for Text<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        f.write_char('\'')?;
        f.write_str(&self.0.replace('\'', "''"))?;
        f.write_char('\'')
    }
}

/// Renders a function or DO body, dollar-quoted if it contains single quotes.
pub(crate) struct Body<'a>(pub(crate) &'a str);

impl Display for Body<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let fits = self.0.contains('\'') && !self.0.contains("$$") && !self.0.ends_with('$');
        if fits { write!(f, "$${}$$", self.0) } else { Text(self.0).fmt(f) }
    }
}

/// Renders a list of items with a separator.
pub(crate) struct Joined<'a, T>(pub(crate) &'a [T], pub(crate) &'static str);

impl<T: Display> Display for Joined<'_, T> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        for (place, item) in self.0.iter().enumerate() {
            if place > 0 {
                f.write_str(self.1)?;
            }
            item.fmt(f)?;
        }
        Ok(())
    }
}

/// Renders a prefix and a value, or nothing if the value is `None`.
pub(crate) struct Clause<'a, T>(pub(crate) &'static str, pub(crate) &'a Option<T>);

impl<T: Display> Display for Clause<'_, T> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        self.1.as_ref().map_or(Ok(()), |value| write!(f, "{}{value}", self.0))
    }
}

/// Renders a prefix and an identifier, or nothing if the identifier is `None`.
pub(crate) struct NameClause<'a>(pub(crate) &'static str, pub(crate) &'a Option<String>);

impl Display for NameClause<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        self.1.as_ref().map_or(Ok(()), |name| write!(f, "{}{}", self.0, Name(name)))
    }
}

/// Renders a prefix and a parenthesized list, or nothing if the list is empty.
pub(crate) struct ListClause<'a, T>(pub(crate) &'static str, pub(crate) &'a [T]);

impl<T: Display> Display for ListClause<'_, T> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        if self.1.is_empty() { Ok(()) } else { write!(f, "{}({})", self.0, Joined(self.1, ", ")) }
    }
}

/// Renders a prefix and a parenthesized list of identifiers, or nothing if the list is empty.
pub(crate) struct NamesClause<'a>(pub(crate) &'static str, pub(crate) &'a [String]);

impl Display for NamesClause<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        if self.1.is_empty() { Ok(()) } else { write!(f, "{}({})", self.0, Names(self.1)) }
    }
}

/// Returns `words` if `flag` is set, and otherwise an empty string.
pub(crate) fn when(flag: bool, words: &'static str) -> &'static str {
    if flag { words } else { "" }
}

impl Display for ObjectName {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        for (place, part) in self.parts.iter().enumerate() {
            let dot = if place == 0 { "" } else { "." };
            write!(f, "{dot}{}", Name(part))?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_quoted_as_postgresql_does() {
        for (name, quoted) in [
            ("a_1", "a_1"),
            ("begin", "begin"),
            ("", "\"\""),
            ("1a", "\"1a\""),
            ("A", "\"A\""),
            ("a$", "\"a$\""),
            ("a\"b", "\"a\"\"b\""),
            ("é", "\"é\""),
            ("select", "\"select\""),
            ("int", "\"int\""),
            ("left", "\"left\""),
        ] {
            assert_eq!(quote_identifier(name), quoted);
        }
    }
}
