//! Pattern matching for LIKE and ILIKE.

use std::str::Chars;

use crate::{SqlError, SqlResult, sqlstate};

/// One element of a LIKE pattern.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Part {
    Any,
    One,
    Char(char),
    /// An escape character at the end of the pattern. It raises an error only when matching reaches it.
    Dangling,
}

/// Whether `text` matches `pattern`, where `%` matches any string, `_` matches any character, and `escape` makes the next
/// character literal. The matcher backtracks only to the last `%`, so its time is bounded by the product of the two lengths.
pub fn like(text: &str, pattern: &str, escape: Option<char>, ignore_case: bool) -> SqlResult<bool> {
    if !ignore_case {
        return matches(text, pattern, escape, |a, b| a == b);
    }
    if text.is_ascii() && pattern.is_ascii() && !escape.is_some_and(char::is_alphabetic) {
        return matches(text, pattern, escape, |a, b| a.eq_ignore_ascii_case(&b));
    }
    sextant_resources::reserve(2 * (text.len() + pattern.len()));
    matches(&text.to_lowercase(), &pattern.to_lowercase(), escape, |a, b| a == b)
}

fn matches(
    text: &str,
    pattern: &str,
    escape: Option<char>,
    is_same: impl Fn(char, char) -> bool,
) -> SqlResult<bool> {
    let (mut text, mut pattern) = (text.chars(), pattern.chars());
    // The rest of the text and of the pattern at the last `%`.
    let mut retry: Option<(Chars<'_>, Chars<'_>)> = None;
    let mut steps = 0u8;
    while !text.as_str().is_empty() {
        steps = steps.wrapping_add(1);
        if steps == 0 {
            sextant_resources::checkpoint_after(256 * size_of::<char>());
        }
        let is_match = match next_part(&mut pattern, escape) {
            Some(Part::Any) if pattern.as_str().is_empty() => return Ok(true),
            Some(Part::Any) => {
                retry = Some((text.clone(), pattern.clone()));
                true
            }
            Some(Part::Dangling) => {
                let message = "LIKE pattern must not end with escape character";
                return Err(SqlError::new(sqlstate::INVALID_ESCAPE, message));
            }
            Some(Part::One) => text.next().is_some(),
            Some(Part::Char(wanted)) => text.next().is_some_and(|found| is_same(found, wanted)),
            None => false,
        };
        if !is_match {
            let Some((from, after)) = &mut retry else { return Ok(false) };
            from.next();
            // Only a position with the next literal character can match.
            if let Some(Part::Char(wanted)) = next_part(&mut after.clone(), escape) {
                let rest = from.as_str();
                let skipped = rest.find(|found: char| is_same(found, wanted)).unwrap_or(rest.len());
                sextant_resources::checkpoint_after(skipped);
                *from = rest[skipped..].chars();
            }
            (text, pattern) = (from.clone(), after.clone());
        }
    }
    Ok(std::iter::from_fn(|| next_part(&mut pattern, escape)).all(|part| part == Part::Any))
}

#[inline]
fn next_part(pattern: &mut Chars<'_>, escape: Option<char>) -> Option<Part> {
    Some(match pattern.next()? {
        c if Some(c) == escape => pattern.next().map_or(Part::Dangling, Part::Char),
        '%' => Part::Any,
        '_' => Part::One,
        c => Part::Char(c),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns() {
        let is = |t: &str, p: &str| like(t, p, Some('\\'), false).unwrap();
        assert!(is("hello", "h%o"));
        assert!(is("hello", "%ell%"));
        assert!(is("hello", "h_llo"));
        assert!(!is("hello", "h_lo"));
        assert!(is("", "%"));
        assert!(!is("", "_"));
        assert!(is("50%", "50\\%"));
        assert!(!is("500", "50\\%"));
        assert!(is("aXbXc", "a%X%c"));
        assert!(like("HELLO", "hel%", Some('\\'), true).unwrap());
        assert!(like("xy", "x\\", Some('\\'), false).is_err());
        assert!(!is("x", "x\\"));
        assert!(!is(&"a".repeat(5000), &format!("{}b", "%a".repeat(50))));
    }
}
