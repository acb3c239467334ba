//! Regular expressions: their flags, and the compiled ones that a thread keeps.

mod machine;
mod similar;
mod translate;

use std::cell::RefCell;
use std::sync::Arc;

pub(crate) use machine::{Found, Regex};
pub(crate) use similar::similar_to_regular;

use crate::{SqlError, SqlResult, sqlstate};

/// Compiled patterns that a thread keeps, as many as a session of PostgreSQL.
const KEPT: usize = 32;

/// How a pattern is read and matched.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct Flags {
    /// i
    pub(crate) ignore_case: bool,
    /// q: the pattern is itself.
    literal: bool,
    /// x: blanks and comments in the pattern mean nothing.
    expanded: bool,
    /// p, n: `.` and `[^a]` are no newline.
    stops_at_newline: bool,
    /// w, n: `^` and `$` are the ends of each line.
    lines: bool,
    /// g: all matches.
    pub(crate) global: bool,
}

impl Flags {
    /// These flags and more, by their letters.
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
}

struct Compiled {
    pattern: String,
    flags: Flags,
    /// Shared, so that what it remembers of earlier texts is kept.
    regex: Arc<Regex>,
}

thread_local! {
    /// The one used last is in front.
    static COMPILED: RefCell<Vec<Compiled>> = const { RefCell::new(Vec::new()) };
}

/// A compiled pattern. `^` and `$` are the text's ends alone and `.` is any character, unless flags say otherwise.
pub(crate) fn compile(pattern: &str, flags: Flags) -> SqlResult<Arc<Regex>> {
    let flags = Flags { global: false, ..flags };
    COMPILED.with_borrow_mut(|kept| {
        match kept.iter().position(|one| one.flags == flags && one.pattern == pattern) {
            Some(at) => kept[..=at].rotate_right(1),
            None => {
                kept.truncate(KEPT - 1);
                kept.insert(0, compiled(pattern, flags)?);
            }
        }
        kept.first().map(|one| one.regex.clone()).ok_or_else(|| SqlError::internal("no pattern was kept"))
    })
}

/// Whether a part of `text` matches.
pub fn matches(text: &str, pattern: &str, ignore_case: bool) -> SqlResult<bool> {
    compile(pattern, Flags { ignore_case, ..Flags::default() })?.is_match(text)
}

fn compiled(pattern: &str, flags: Flags) -> SqlResult<Compiled> {
    let regex = Regex::new(&translate::translate(pattern, flags)?)?;
    Ok(Compiled { pattern: pattern.to_owned(), flags, regex: Arc::new(regex) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_match_and_anchors_are_the_ends() {
        let is = |text, pattern| matches(text, pattern, false).unwrap();
        assert!(is("pg_toast_1", "^pg_") && is("a\nb", "a.b") && is("abc", "") && is("table", "^(table)$"));
        assert!(!is("x\npg_", "^pg_") && !is("PG_", "^pg_"));
        assert!(matches("PG_", "^pg_", true).unwrap());
    }

    #[test]
    fn a_bad_pattern_is_refused_and_many_are_kept_apart() {
        let refused = matches("a", "a(", false).unwrap_err();
        assert_eq!(refused.sqlstate, sqlstate::INVALID_REGULAR_EXPRESSION);
        assert_eq!(refused.message, "invalid regular expression: parentheses () not balanced");
        for n in 0..100 {
            assert!(matches(&n.to_string(), &format!("^{n}$"), false).unwrap());
            assert!(!matches("x", &format!("^{n}$"), false).unwrap());
            assert!(matches("a", "^A$", true).unwrap() && !matches("a", "^A$", false).unwrap());
        }
        COMPILED.with_borrow(|kept| assert_eq!(kept.len(), KEPT));
    }

    #[test]
    fn postgresqls_syntax_is_understood() {
        let is = |text, pattern| matches(text, pattern, false).unwrap();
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
        let refused = matches(&text, r"^(a|aa)+\1b", false).unwrap_err();
        assert_eq!(refused.sqlstate, sqlstate::PROGRAM_LIMIT);
        assert!(!matches(&text.repeat(1000), "^(a|aa)+b", false).unwrap());
        assert!(matches(&format!("{}xy", text.repeat(20_000)), "(?<=x)y", false).unwrap());
    }

    #[test]
    fn similar_to_is_anchored_and_divides_in_three() {
        let is = |text, pattern| matches(text, &similar_to_regular(pattern, "\\").unwrap(), false).unwrap();
        assert!(is("abc", "_b%") && !is("abc", "b%") && is("abc", "a(b|x)c") && is("a.c", "a.c"));
        assert!(!is("axc", "a.c") && is("a%", r"a\%") && is("]", "[]]") && is("ab", "[^x]b"));
        let parts = similar_to_regular("a#\"%#\"g", "#").unwrap();
        let regex = compile(&parts, Flags::default()).unwrap();
        assert_eq!(regex.find("abcdefg", 0).unwrap().unwrap().part(1), Some("bcdef"));
        assert!(similar_to_regular("a", "xy").is_err());
    }
}
