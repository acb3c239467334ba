//! Pattern matching for LIKE and ILIKE.

use std::str::Chars;

use crate::case::CaseRules;
use crate::{Collation, SqlError, SqlResult, sqlstate};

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
    if ignore_case {
        return ilike(Collation::NONE, text, pattern, escape);
    }
    match plain_shape(pattern, escape) {
        Some((literal, false, false)) => Ok(text == literal),
        Some((literal, false, true)) => Ok(text.starts_with(literal)),
        Some((literal, true, false)) => Ok(text.ends_with(literal)),
        Some((literal, true, true)) => Ok(text.contains(literal)),
        None => matches(text, pattern, escape, |a, b| a == b),
    }
}

/// Like [`like`], but ignores case by the rules of a collation.
pub fn ilike(collation: Collation, text: &str, pattern: &str, escape: Option<char>) -> SqlResult<bool> {
    let rules = CaseRules::of(collation);
    if rules.is_ascii_for(text) && rules.is_ascii_for(pattern) {
        return match plain_shape(pattern, escape) {
            Some((literal, true, true)) => Ok(contains_ignoring_case(text.as_bytes(), literal.as_bytes())),
            _ => matches(text, pattern, escape, |a, b| a.eq_ignore_ascii_case(&b)),
        };
    }
    sextant_resources::reserve(2 * (text.len() + pattern.len()));
    if !escape.is_some_and(char::is_alphabetic) {
        return like(&rules.lower(text), &rules.lower(pattern), escape, false);
    }
    // An escape character that is a letter must not be confused with its other case.
    let (mut rest, mut standard) = (pattern.chars(), String::with_capacity(pattern.len()));
    while let Some(part) = next_part(&mut rest, escape) {
        match part {
            Part::Any => standard.push('%'),
            Part::One => standard.push('_'),
            Part::Char(c @ ('%' | '_' | '\\')) => standard.extend(['\\', c]),
            Part::Char(c) => standard.push(c),
            Part::Dangling => standard.push('\\'),
        }
    }
    like(&rules.lower(text), &rules.lower(&standard), Some('\\'), false)
}

/// If a pattern is literal text with at most a `%` at each end, returns that text and whether each `%` is there.
#[inline]
fn plain_shape(pattern: &str, escape: Option<char>) -> Option<(&str, bool, bool)> {
    if escape.is_some_and(|escape| escape != '\\') {
        return None;
    }
    let rest = pattern.strip_prefix('%').unwrap_or(pattern);
    let literal = rest.strip_suffix('%').unwrap_or(rest);
    let is_plain = !literal.bytes().any(|byte| matches!(byte, b'%' | b'_' | b'\\'));
    is_plain.then_some((literal, rest.len() < pattern.len(), literal.len() < rest.len()))
}

fn contains_ignoring_case(text: &[u8], literal: &[u8]) -> bool {
    let Some(first) = literal.first() else { return true };
    memchr::memchr2_iter(first.to_ascii_lowercase(), first.to_ascii_uppercase(), text).any(|at| {
        sextant_resources::checkpoint_after(literal.len());
        text.get(at..at + literal.len()).is_some_and(|part| part.eq_ignore_ascii_case(literal))
    })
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
