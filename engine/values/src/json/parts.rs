//! Splits the text of a json value into its top-level parts. The text was validated when the value was made, so this only has to
//! match quotes and brackets. Any other text gives arbitrary parts, but no panic.

use std::borrow::Cow;

use super::Scanner;
use crate::SqlResult;

/// The texts of an array's elements, or of an object's keys and values in turn.
pub(super) struct Parts<'t> {
    text: &'t str,
    at: usize,
    pub(super) is_object: bool,
}

fn is_between_parts(byte: u8) -> bool {
    matches!(byte, b' ' | b'\t' | b'\n' | b'\r' | b',' | b':')
}

/// Returns the offset after the string that starts at `start`.
fn string_end(bytes: &[u8], start: usize) -> Option<usize> {
    let mut at = start + 1;
    loop {
        match bytes.get(at)? {
            b'"' => return Some(at + 1),
            b'\\' => at += 2,
            _ => at += 1,
        }
    }
}

/// Returns the offset after the array or object that starts at `at`.
fn container_end(bytes: &[u8], mut at: usize) -> Option<usize> {
    let mut depth = 0usize;
    loop {
        match bytes.get(at)? {
            b'"' => {
                sextant_resources::checkpoint();
                at = string_end(bytes, at)?;
                continue;
            }
            b'[' | b'{' => depth += 1,
            b']' | b'}' if depth <= 1 => return Some(at + 1),
            b']' | b'}' => depth -= 1,
            _ => {}
        }
        at += 1;
    }
}

impl<'t> Parts<'t> {
    /// Returns `None` for a scalar.
    pub(super) fn of(text: &'t str) -> Option<Parts<'t>> {
        let rest = text.trim_ascii_start();
        let is_object = rest.starts_with('{');
        (is_object || rest.starts_with('[')).then(|| Parts {
            text,
            at: text.len() - rest.len() + 1,
            is_object,
        })
    }

    /// Returns the next key of an object, with the text of its value. Fails if the key has an escape that SQL cannot represent.
    pub(super) fn next_member(&mut self) -> SqlResult<Option<(Cow<'t, str>, &'t str)>> {
        let key = self.next().and_then(|quoted| quoted.strip_prefix('"')?.strip_suffix('"'));
        let Some((key, value)) = key.zip(self.next()) else { return Ok(None) };
        Ok(Some((Scanner::new(self.text).unescaped(key)?, value)))
    }
}

impl<'t> Iterator for Parts<'t> {
    type Item = &'t str;

    fn next(&mut self) -> Option<&'t str> {
        let bytes = self.text.as_bytes();
        let start = self.at + bytes.get(self.at..)?.iter().position(|byte| !is_between_parts(*byte))?;
        let ends_word = |byte: &u8| is_between_parts(*byte) || matches!(byte, b']' | b'}');
        self.at = match bytes[start] {
            b']' | b'}' => return None,
            b'"' => string_end(bytes, start)?,
            b'[' | b'{' => container_end(bytes, start)?,
            _ => start + bytes[start..].iter().position(ends_word)?,
        };
        sextant_resources::checkpoint_after(self.at - start);
        self.text.get(start..self.at)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn brackets_and_quotes_inside_strings_end_nothing() {
        let all = [r#""a\"]""#, r#"{"b\\": ["}", 1]}"#, "-1.5e3", "[]", "null", r#""é""#];
        let text = format!(" [ {}]\n", all.join(" ,"));
        assert_eq!(Parts::of(&text).unwrap().collect::<Vec<_>>(), all);
        assert!(Parts::of(" 1").is_none() && Parts::of("{ }").unwrap().next_member().unwrap().is_none());
    }
}
