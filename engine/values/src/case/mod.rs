//! Letter case: the rules of `upper`, `lower`, `initcap` and ILIKE for each kind of collation.

mod classes;
mod icu;

use std::borrow::Cow;

use crate::Collation;
use crate::collation::{CaseLanguage, known};

/// The case rules of a collation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CaseRules {
    /// Only ASCII letters have a case.
    Ascii,
    /// Each letter maps to one letter, whatever its neighbours, as in the C library.
    Letters,
    /// Like `Letters`, with the Turkic I.
    TurkicLetters,
    /// ICU's rules, by which a letter may map to several, and may depend on its neighbours.
    Icu(Option<CaseLanguage>),
}

/// Implements `casefold`. The C library has no case folding, so its collations use the lower case.
pub(crate) fn fold(text: &str, collation: Collation) -> String {
    let rules = CaseRules::of(collation);
    let is_full = matches!(rules, CaseRules::Icu(_));
    if !is_full && collation.oid != known::PG_C_UTF8 {
        return rules.lower(text);
    }
    let is_turkic = rules == CaseRules::Icu(Some(CaseLanguage::Turkic));
    let mut folded = String::with_capacity(text.len());
    for c in text.chars() {
        sextant_resources::checkpoint();
        let full = c.to_lowercase().flat_map(char::to_uppercase).flat_map(char::to_lowercase);
        match c {
            'I' | 'ı' if is_turkic || c == 'ı' => folded.push('ı'),
            'İ' if is_turkic || !is_full => folded.push(if is_turkic { 'i' } else { c }),
            // Cherokee folds to its capital letters.
            '\u{13A0}'..='\u{13FD}' | '\u{AB70}'..='\u{ABBF}' => folded.extend(c.to_uppercase()),
            _ if is_full || full.clone().count() == 1 => folded.extend(full),
            _ => folded.push(rules.lower_letter(c)),
        }
    }
    folded
}

impl CaseRules {
    #[inline]
    pub(crate) fn of(collation: Collation) -> CaseRules {
        if collation.order.is_byte_order() {
            if collation.oid == known::PG_UNICODE_FAST {
                return CaseRules::Icu(None);
            }
            return if collation.has_ascii_classes() { CaseRules::Ascii } else { CaseRules::Letters };
        }
        match collation.order.case_language() {
            language if !collation.has_libc_name() => CaseRules::Icu(language),
            Some(CaseLanguage::Turkic) => CaseRules::TurkicLetters,
            _ => CaseRules::Letters,
        }
    }

    /// Whether `upper` and `lower` change only the ASCII letters of a text, and into ASCII letters.
    #[inline]
    pub(crate) fn is_ascii_for(self, text: &str) -> bool {
        match self {
            CaseRules::Ascii => true,
            CaseRules::TurkicLetters | CaseRules::Icu(Some(CaseLanguage::Turkic)) => false,
            _ => crate::string::is_ascii(text.as_bytes()),
        }
    }

    pub(crate) fn lower(self, text: &str) -> String {
        match self {
            CaseRules::Icu(language) => icu::lower(text, language),
            _ => mapped(text, |c| self.lower_letter(c)),
        }
    }

    pub(crate) fn upper(self, text: &str) -> String {
        match self {
            CaseRules::Icu(language) => icu::upper(text, language),
            _ => mapped(text, |c| self.upper_letter(c)),
        }
    }

    pub(crate) fn initcap(self, text: &str) -> String {
        if let CaseRules::Icu(language) = self {
            return icu::title(text, language);
        }
        let mut is_in_word = false;
        mapped(text, |c: char| {
            let c = if is_in_word { self.lower_letter(c) } else { self.upper_letter(c) };
            is_in_word = (c.is_ascii() || self != CaseRules::Ascii) && is_letter_or_digit(c);
            c
        })
    }

    #[inline]
    fn lower_letter(self, c: char) -> char {
        match (self, c) {
            (CaseRules::Ascii, _) => c.to_ascii_lowercase(),
            (CaseRules::TurkicLetters, 'I') => 'ı',
            _ => lower_letter(c),
        }
    }

    #[inline]
    fn upper_letter(self, c: char) -> char {
        match (self, c) {
            (CaseRules::Ascii, _) => c.to_ascii_uppercase(),
            (CaseRules::TurkicLetters, 'i') => 'İ',
            _ => upper_letter(c),
        }
    }
}

/// Maps each character. Unlike `collect`, it allocates only once for most texts.
fn mapped(text: &str, map: impl FnMut(char) -> char) -> String {
    let mut out = String::with_capacity(text.len());
    out.extend(text.chars().map(map));
    out
}

/// Returns the form in which `citext` compares a text.
pub(crate) fn citext_form(text: &str) -> Cow<'_, str> {
    if !text.is_ascii() {
        Cow::Owned(CaseRules::Letters.lower(text))
    } else if text.bytes().any(|byte| byte.is_ascii_uppercase()) {
        Cow::Owned(text.to_ascii_lowercase())
    } else {
        Cow::Borrowed(text)
    }
}

/// Returns the lower case of a character by itself.
#[inline]
pub(crate) fn lower_letter(c: char) -> char {
    if c.is_ascii() { c.to_ascii_lowercase() } else { c.to_lowercase().next().unwrap_or(c) }
}

/// Converts each character to lower case by itself, as the C library does for PostgreSQL's text search and extensions.
pub(crate) fn lowercase_letters(text: &str) -> String {
    if text.is_ascii() {
        return text.to_ascii_lowercase();
    }
    text.chars().map(lower_letter).collect()
}

/// Returns the upper case of a character by itself. A letter such as ß, whose upper case is several letters, stays as it is.
#[inline]
pub(crate) fn upper_letter(c: char) -> char {
    if c.is_ascii() {
        return c.to_ascii_uppercase();
    }
    let (mut upper, shifted) = (c.to_uppercase(), |by: u32| char::from_u32(u32::from(c) + by).unwrap_or(c));
    match c {
        _ if upper.len() == 1 => upper.next().unwrap_or(c),
        // Greek letters with an iota subscript have capitals with one.
        '\u{1f80}'..='\u{1faf}' if u32::from(c) % 16 < 8 => shifted(8),
        '\u{1fb3}' | '\u{1fc3}' | '\u{1ff3}' => shifted(9),
        _ => c,
    }
}

/// The zeros of the decimal digits of all scripts. The other nine digits follow each.
const ZEROS: &[u32] = &[
    0x30, 0x660, 0x6f0, 0x7c0, 0x966, 0x9e6, 0xa66, 0xae6, 0xb66, 0xbe6, 0xc66, 0xce6, 0xd66, 0xde6, 0xe50,
    0xed0, 0xf20, 0x1040, 0x1090, 0x17e0, 0x1810, 0x1946, 0x19d0, 0x1a80, 0x1a90, 0x1b50, 0x1bb0, 0x1c40,
    0x1c50, 0xa620, 0xa8d0, 0xa900, 0xa9d0, 0xa9f0, 0xaa50, 0xabf0, 0xff10, 0x104a0, 0x10d30, 0x11066,
    0x110f0, 0x11136, 0x111d0, 0x112f0, 0x11450, 0x114d0, 0x11650, 0x116c0, 0x11730, 0x118e0, 0x11950,
    0x11c50, 0x11d50, 0x11da0, 0x16a60, 0x16ac0, 0x16b50, 0x1d7ce, 0x1d7d8, 0x1d7e2, 0x1d7ec, 0x1d7f6,
    0x1e140, 0x1e2f0, 0x1e950, 0x1fbf0,
];

/// Whether a character is a decimal digit of any script.
pub(crate) fn is_digit(c: char) -> bool {
    let after = ZEROS.partition_point(|zero| *zero <= u32::from(c));
    ZEROS[..after].last().is_some_and(|zero| u32::from(c) - zero < 10)
}

/// Whether a character is alphanumeric for the C library, to which fractions and superscripts are not.
#[inline]
pub(crate) fn is_letter_or_digit(c: char) -> bool {
    if c.is_ascii() { c.is_ascii_alphanumeric() } else { c.is_alphabetic() || is_digit(c) }
}
