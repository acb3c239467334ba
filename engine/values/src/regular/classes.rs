//! Sets and classes of characters. In the collations `C`, `POSIX` and `ucs_basic` the classes cover only ASCII. In all others they
//! follow Unicode, as in PostgreSQL with the locale `C.UTF-8`.

use super::Flags;
use crate::case::is_letter_or_digit;

/// No later character has a case.
const LAST_CASED: char = '\u{1efff}';

/// A class such as `[:alpha:]`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Class {
    Alnum,
    Alpha,
    Ascii,
    Blank,
    Cntrl,
    Digit,
    Graph,
    Lower,
    Print,
    Punct,
    Space,
    Upper,
    Word,
    Xdigit,
}

impl Class {
    pub(super) fn from_name(name: &str, flags: Flags) -> Option<Class> {
        Some(match name {
            "lower" | "upper" if flags.ignore_case => Class::Alpha,
            "alnum" => Class::Alnum,
            "alpha" => Class::Alpha,
            "ascii" => Class::Ascii,
            "blank" => Class::Blank,
            "cntrl" => Class::Cntrl,
            "digit" => Class::Digit,
            "graph" => Class::Graph,
            "lower" => Class::Lower,
            "print" => Class::Print,
            "punct" => Class::Punct,
            "space" => Class::Space,
            "upper" => Class::Upper,
            "word" => Class::Word,
            "xdigit" => Class::Xdigit,
            _ => return None,
        })
    }

    pub(super) fn contains(self, c: char, flags: Flags) -> bool {
        match self {
            Class::Cntrl => c.is_control(),
            _ if flags.is_ascii && !c.is_ascii() => false,
            Class::Alnum => is_letter_or_digit(c),
            Class::Alpha => is_letter_or_digit(c) && !c.is_ascii_digit(),
            Class::Ascii => c.is_ascii(),
            Class::Blank => matches!(c, ' ' | '\t'),
            Class::Digit => c.is_ascii_digit(),
            Class::Graph => !c.is_control() && !is_space(c),
            Class::Lower => c.is_lowercase(),
            Class::Print => !c.is_control() && !matches!(c, '\u{2028}' | '\u{2029}'),
            Class::Punct => !c.is_control() && !is_space(c) && !is_letter_or_digit(c),
            Class::Space => is_space(c),
            Class::Upper => c.is_uppercase(),
            Class::Word => c == '_' || is_letter_or_digit(c),
            Class::Xdigit => c.is_ascii_hexdigit(),
        }
    }
}

/// Whether a character is a space, other than one that prevents a line break.
fn is_space(c: char) -> bool {
    c.is_whitespace() && !matches!(c, '\u{85}' | '\u{a0}' | '\u{2007}' | '\u{202f}')
}

/// The characters that a bracket expression, a class escape or `.` matches.
#[derive(Debug, Default)]
pub(super) struct CharSet {
    is_negated: bool,
    ranges: Vec<(char, char)>,
    /// The classes, each with `false` if the set has its complement.
    classes: Vec<(Class, bool)>,
}

impl CharSet {
    /// Returns the set of `.`, from which further items are excluded.
    pub(super) fn negated(flags: Flags) -> CharSet {
        let ranges = if flags.stops_at_newline { vec![('\n', '\n')] } else { Vec::new() };
        CharSet { is_negated: true, ranges, classes: Vec::new() }
    }

    /// Adds a range, and the other cases of its letters if the pattern ignores case.
    pub(super) fn add_range(&mut self, first: char, last: char, flags: Flags) {
        sextant_resources::checkpoint();
        self.ranges.push((first, last));
        if !flags.ignore_case {
            return;
        }
        for c in first..=last.min(LAST_CASED) {
            sextant_resources::checkpoint();
            let others = flags.cases(c).into_iter().filter(|other| !(first..=last).contains(other));
            self.ranges.extend(others.map(|other| (other, other)));
        }
    }

    pub(super) fn add_class(&mut self, class: Class) {
        self.classes.push((class, true));
    }

    /// Adds the class of the escape `\d`, `\s` or `\w`, or its complement if `letter` is in upper case.
    pub(super) fn add_escape(&mut self, letter: char) {
        let class = match letter.to_ascii_lowercase() {
            'd' => Class::Digit,
            's' => Class::Space,
            _ => Class::Word,
        };
        self.classes.push((class, letter.is_ascii_lowercase()));
    }

    pub(super) fn has_class(&self, class: Class) -> bool {
        self.classes.iter().any(|(own, _)| *own == class)
    }

    pub(super) fn contains(&self, c: char, flags: Flags) -> bool {
        sextant_resources::checkpoint_after(self.ranges.len() + self.classes.len());
        let is_listed = self.ranges.iter().any(|(first, last)| (*first..=*last).contains(&c))
            || self.classes.iter().any(|(class, is_itself)| class.contains(c, flags) == *is_itself);
        is_listed != self.is_negated
    }
}
