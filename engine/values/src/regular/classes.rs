//! Character classes and word boundaries, in the syntax of the regex crates. In the collations `C`, `POSIX` and `ucs_basic` they
//! cover only ASCII. In all others they follow Unicode, as in PostgreSQL with the locale `C.UTF-8`.

use sextant_resources::Lazy;

/// The spaces, except those that prevent a line break.
const SPACES: &str = r"\t-\r \u{1680}\u{2000}-\u{2006}\u{2008}-\u{200a}\u{2028}\u{2029}\u{205f}\u{3000}";

static LETTERS: Lazy<String> = Lazy::new(|| ranges(char::is_alphabetic));
static LOWER_CASE: Lazy<String> = Lazy::new(|| ranges(char::is_lowercase));
static UPPER_CASE: Lazy<String> = Lazy::new(|| ranges(char::is_uppercase));

/// Lists the ranges of the characters that pass `test`, none of which may be special in a bracket expression.
fn ranges(test: fn(char) -> bool) -> String {
    let (mut out, mut open) = (String::new(), None);
    for c in '\0'..=char::MAX {
        open = match (test(c), open) {
            (true, None) => Some((c, c)),
            (true, Some((first, _))) => Some((first, c)),
            (false, range) => {
                out.extend(range.into_iter().flat_map(|(first, last)| [first, '-', last]));
                None
            }
        };
    }
    out
}

/// Returns the bracket expression for a class such as `alpha`, or `None` if there is no such class.
pub(super) fn named(name: &str, is_ascii: bool) -> Option<String> {
    let letters = || LETTERS.as_str();
    Some(match name {
        "ascii" | "blank" | "digit" | "xdigit" => format!("[[:{name}:]]"),
        "cntrl" => r"[\x00-\x1f\x7f-\x9f]".to_owned(),
        "alnum" | "alpha" | "graph" | "lower" | "print" | "punct" | "space" | "upper" | "word"
            if is_ascii =>
        {
            format!("[[:{name}:]]")
        }
        "alnum" => format!(r"[{}\d]", letters()),
        "alpha" => format!("[{}]", letters()),
        "graph" => format!(r"[^\x00-\x1f\x7f-\x9f{SPACES}]"),
        "lower" => format!("[{}]", *LOWER_CASE),
        "print" => r"[^\x00-\x1f\x7f-\x9f\u{2028}\u{2029}]".to_owned(),
        "punct" => format!(r"[^\x00-\x1f\x7f-\x9f{SPACES}{}\d]", letters()),
        "space" => format!("[{SPACES}]"),
        "upper" => format!("[{}]", *UPPER_CASE),
        "word" => r"[\w]".to_owned(),
        _ => return None,
    })
}

/// Returns the bracket expression for the escape `\d`, `\s` or `\w`, or for its complement if `letter` is in upper case.
pub(super) fn escaped(letter: char, is_ascii: bool) -> String {
    let name = match letter.to_ascii_lowercase() {
        'd' => "digit",
        's' => "space",
        _ => "word",
    };
    let class = named(name, is_ascii).unwrap_or_default();
    if letter.is_ascii_uppercase() { format!("[^{class}]") } else { class }
}

/// Each word boundary: its escape letter, its Unicode and ASCII forms, and its ASCII form for the backtracking engine, which cannot
/// switch Unicode off.
const BOUNDARIES: [(char, &str, &str, &str); 4] = [
    ('m', r"\b{start}", r"(?-u:\b{start})", "(?<![[:word:]])(?=[[:word:]])"),
    ('M', r"\b{end}", r"(?-u:\b{end})", "(?<=[[:word:]])(?![[:word:]])"),
    ('y', r"\b", r"(?-u:\b)", "(?:(?<![[:word:]])(?=[[:word:]])|(?<=[[:word:]])(?![[:word:]]))"),
    ('Y', r"\B", r"(?-u:\B)", "(?:(?<![[:word:]])(?![[:word:]])|(?<=[[:word:]])(?=[[:word:]]))"),
];

/// Returns the word boundary that an escape letter denotes.
pub(super) fn boundary(letter: char, is_ascii: bool) -> Option<&'static str> {
    let (_, unicode, ascii, _) = BOUNDARIES.iter().find(|(own, ..)| *own == letter)?;
    Some(if is_ascii { ascii } else { unicode })
}

/// Rewrites the ASCII word boundaries of a translated pattern for the backtracking engine.
pub(super) fn with_lookaround_boundaries(pattern: String) -> String {
    BOUNDARIES.iter().fold(pattern, |pattern, (_, _, ascii, lookaround)| pattern.replace(ascii, lookaround))
}
