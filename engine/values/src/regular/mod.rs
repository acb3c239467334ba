//! Regular expressions with PostgreSQL's rules for matches and capture groups (its manual, 9.7.3.5).
//!
//! The regex crates cannot serve here: their groups take the first alternative that matches, and their automata have no lookaround.
//!
//! | module | purpose |
//! | --- | --- |
//! | `parse`, `tree`, `classes` | the syntax of patterns |
//! | `similar` | the translation of SIMILAR TO patterns |
//! | `nfa`, `dfa` | automata that find where a part of a pattern can start or end, in linear time |
//! | `search` | finds the whole match |
//! | `plan`, `capture` | divide a match among the groups, and check back references |
//!
//! This file has the flags, and a per-thread cache of compiled patterns.

mod capture;
mod classes;
mod dfa;
mod nfa;
mod parse;
mod plan;
mod positions;
mod search;
mod similar;
mod tree;

use std::cell::RefCell;
use std::sync::Arc;

pub(crate) use search::{Regex, RegexMatch};
pub(crate) use similar::similar_to_regex;

use crate::case::{lower_letter, upper_letter};
use crate::{Collation, SqlError, SqlResult, sqlstate};

/// The number of compiled patterns cached per thread, the same as in a PostgreSQL session.
const CACHE_CAPACITY: usize = 32;

/// The flags that control how a regular expression is parsed and matched.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct Flags {
    /// Flag `i`: case-insensitive matching.
    pub(crate) ignore_case: bool,
    /// Flag `q`: the pattern is a literal string.
    literal: bool,
    /// Flag `x`: whitespace and comments in the pattern are ignored.
    expanded: bool,
    /// Flags `p` and `n`: `.` and `[^a]` do not match a newline.
    stops_at_newline: bool,
    /// Flags `w` and `n`: `^` and `$` match at every line boundary.
    lines: bool,
    /// Flag `g`: find all matches.
    pub(crate) global: bool,
    /// Whether character classes, word boundaries and letter case know only ASCII.
    is_ascii: bool,
}

impl Flags {
    /// Returns the default flags for text of a collation.
    pub(crate) fn for_collation(collation: Collation) -> Flags {
        Flags { is_ascii: collation.has_ascii_classes(), ..Flags::default() }
    }

    /// Returns these flags with the given flag letters applied.
    pub(crate) fn with(mut self, letters: &str) -> SqlResult<Flags> {
        for letter in letters.chars() {
            match letter {
                'g' => self.global = true,
                'i' => self.ignore_case = true,
                'c' => self.ignore_case = false,
                'q' => self.literal = true,
                'x' => self.expanded = true,
                't' => self.expanded = false,
                'n' | 'm' => (self.stops_at_newline, self.lines) = (true, true),
                'p' => (self.stops_at_newline, self.lines) = (true, false),
                'w' => (self.stops_at_newline, self.lines) = (false, true),
                's' => (self.stops_at_newline, self.lines) = (false, false),
                'e' => {}
                'b' => return Err(SqlError::unsupported("a basic regular expression")),
                other => {
                    let message = format!("invalid regular expression option: \"{other}\"");
                    return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
                }
            }
        }
        Ok(self)
    }

    /// Returns a character in lower case and in upper case.
    fn cases(self, c: char) -> [char; 2] {
        if self.is_ascii && !c.is_ascii() { [c, c] } else { [lower_letter(c), upper_letter(c)] }
    }
}

fn invalid(why: &str) -> SqlError {
    SqlError::new(sqlstate::INVALID_REGULAR_EXPRESSION, format!("invalid regular expression: {why}"))
}

fn too_complex() -> SqlError {
    invalid("regular expression is too complex")
}

/// Whether all releases give a pattern the same result: the same text for the match and its groups if `needs_text`, and otherwise
/// the same decision whether it matches.
pub(crate) fn is_matched_alike_by_all_releases(pattern: &str, flags: Flags, needs_text: bool) -> bool {
    parse::parse(pattern, flags).is_ok_and(|pattern| pattern.is_matched_alike_by_all_releases(needs_text))
}

/// An estimate of the memory that compiling a pattern takes, for each of its bytes.
const COMPILED_BYTES_PER_BYTE: usize = 512;

struct Compiled {
    pattern: String,
    flags: Flags,
    /// The compiled pattern. It is shared rather than cloned, to preserve the engine's internal caches.
    regex: Arc<Regex>,
}

thread_local! {
    /// The thread's cache of compiled patterns, most recently used first.
    static COMPILED: RefCell<Vec<Compiled>> = const { RefCell::new(Vec::new()) };
}

/// Compiles a pattern, or returns it from the cache. By default, `^` and `$` match only at the ends of the text, and `.` matches
/// any character.
pub(crate) fn compile(pattern: &str, flags: Flags) -> SqlResult<Arc<Regex>> {
    let flags = Flags { global: false, ..flags };
    COMPILED.with_borrow_mut(|kept| {
        match kept.iter().position(|one| one.flags == flags && one.pattern == pattern) {
            Some(at) => kept[..=at].rotate_right(1),
            None => {
                kept.truncate(CACHE_CAPACITY - 1);
                kept.insert(0, compiled(pattern, flags)?);
            }
        }
        kept.first()
            .map(|one| one.regex.clone())
            .ok_or_else(|| SqlError::internal("regular expression cache is unexpectedly empty"))
    })
}

/// Whether the regular expression matches anywhere in `text`.
pub fn regex_matches(text: &str, pattern: &str, ignore_case: bool) -> SqlResult<bool> {
    regex_matches_in(Collation::NONE, text, pattern, ignore_case)
}

/// Like [`regex_matches`], with the character classes of a collation.
pub fn regex_matches_in(
    collation: Collation,
    text: &str,
    pattern: &str,
    ignore_case: bool,
) -> SqlResult<bool> {
    compile(pattern, Flags { ignore_case, ..Flags::for_collation(collation) })?.is_match(text)
}

/// Returns `None` if the regular expression does not match `text`, and otherwise the text of its first group, if that has matched.
pub fn regex_first_group<'t>(text: &'t str, pattern: &str) -> SqlResult<Option<Option<&'t str>>> {
    let found = compile(pattern, Flags::default())?.find(text, 0)?;
    Ok(found.map(|found| (found.group_count() > 0).then(|| found.group_text(1)).flatten()))
}

fn compiled(pattern: &str, flags: Flags) -> SqlResult<Compiled> {
    sextant_resources::reserve(pattern.len().saturating_mul(COMPILED_BYTES_PER_BYTE));
    let regex = Regex::new(parse::parse(pattern, flags)?)?;
    Ok(Compiled { pattern: pattern.to_owned(), flags, regex: Arc::new(regex) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_match_and_anchors_are_the_ends() {
        let is = |text, pattern| regex_matches(text, pattern, false).unwrap();
        assert!(is("pg_toast_1", "^pg_") && is("a\nb", "a.b") && is("abc", "") && is("table", "^(table)$"));
        assert!(!is("x\npg_", "^pg_") && !is("PG_", "^pg_"));
        assert!(regex_matches("PG_", "^pg_", true).unwrap());
    }

    #[test]
    fn a_bad_pattern_is_refused_and_many_are_kept_apart() {
        let refused = regex_matches("a", "a(", false).unwrap_err();
        assert_eq!(refused.sqlstate, sqlstate::INVALID_REGULAR_EXPRESSION);
        assert_eq!(refused.message, "invalid regular expression: parentheses () not balanced");
        assert_eq!(regex_matches("a", "(?b)a", false).unwrap_err().sqlstate, sqlstate::FEATURE_NOT_SUPPORTED);
        for n in 0..100 {
            assert!(regex_matches(&n.to_string(), &format!("^{n}$"), false).unwrap());
            assert!(!regex_matches("x", &format!("^{n}$"), false).unwrap());
            assert!(regex_matches("a", "^A$", true).unwrap() && !regex_matches("a", "^A$", false).unwrap());
        }
        COMPILED.with_borrow(|kept| assert_eq!(kept.len(), CACHE_CAPACITY));
    }

    #[test]
    fn postgresqls_syntax_is_understood() {
        let is = |text, pattern| regex_matches(text, pattern, false).unwrap();
        assert!(is("a word", r"\mword\M") && !is("swords", r"\mword") && is("a word", "[[:<:]]word"));
        assert!(is("x{y", "x{y") && is("aa", "^a{2}$") && is("a.b", "***=a.b") && !is("axb", "***=a.b"));
        assert!(is("ABC", "(?i)abc") && is("a\tb", r"a\tb") && is("]", "[]]") && is("a-b", "a[x-]b"));
        assert!(is("a&&b", "[&]&b") && is("5", r"[\d]") && is("ab", "(?x) a b # both") && is("é", r"\u00e9"));
        let lines = compile("^b.", Flags::default().with("n").unwrap()).unwrap();
        assert!(lines.is_match("a\nbc").unwrap() && !lines.is_match("b\n").unwrap());
    }

    #[test]
    fn going_back_is_bounded_and_other_patterns_never_do() {
        let text = "a".repeat(60);
        let refused = regex_matches(&format!("{text}bc"), &format!(r"^{}(.)\9$", "(a*)".repeat(8)), false);
        assert_eq!(refused.unwrap_err().sqlstate, sqlstate::PROGRAM_LIMIT);
        assert!(!regex_matches(&text, r"^(a|aa)+\1b", false).unwrap());
        assert!(!regex_matches(&text.repeat(1000), "^(a|aa)+b", false).unwrap());
        assert!(regex_matches(&format!("{}xy", text.repeat(20_000)), "(?<=x)y", false).unwrap());
    }

    #[test]
    fn similar_to_is_anchored_and_divides_in_three() {
        let is =
            |text, pattern| regex_matches(text, &similar_to_regex(pattern, "\\").unwrap(), false).unwrap();
        assert!(is("abc", "_b%") && !is("abc", "b%") && is("abc", "a(b|x)c") && is("a.c", "a.c"));
        assert!(!is("axc", "a.c") && is("a%", r"a\%") && is("]", "[]]") && is("ab", "[^x]b"));
        assert!(is("123", r"\d+") && !is("d", r"\d") && is("a1", r"[\w]+") && is("é", r"\é"));
        let parts = similar_to_regex("a#\"%#\"g", "#").unwrap();
        let regex = compile(&parts, Flags::default()).unwrap();
        assert_eq!(regex.find("abcdefg", 0).unwrap().unwrap().group_text(1), Some("bcdef"));
        assert!(similar_to_regex("a", "xy").is_err());
    }
}
