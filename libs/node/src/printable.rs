//! Escapes users' text for logs and terminals, so that it cannot forge lines or send commands to a terminal.

use std::fmt::{self, Write};

/// Returns `text` with its control characters escaped, such as `\n` for a line break.
#[must_use]
pub fn printable(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    // Writing to a string cannot fail.
    let _ = Escaping(&mut escaped).write_str(text);
    escaped
}

/// A writer that escapes control characters like [`printable`].
pub(crate) struct Escaping<W>(pub(crate) W);

impl<W: Write> Write for Escaping<W> {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        text.chars().try_for_each(|c| match c {
            // Line and paragraph separators, and the characters that reorder a line.
            '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}' => write!(self.0, "{}", c.escape_default()),
            c if c.is_control() => write!(self.0, "{}", c.escape_default()),
            c => self.0.write_char(c),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn control_characters_are_escaped_and_other_text_is_kept() {
        assert_eq!(printable("a\nb\r\x1b[2J\u{202e}é \"'"), "a\\nb\\r\\u{1b}[2J\\u{202e}é \"'");
    }
}
