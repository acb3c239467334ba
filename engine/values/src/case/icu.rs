//! The case rules of ICU collations: Unicode's full mappings (SpecialCasing.txt), and those of five languages.

use unicode_normalization::UnicodeNormalization;
use unicode_normalization::char::{canonical_combining_class, is_combining_mark};

use super::CaseLanguage::{self, Armenian, Dutch, Greek, Lithuanian, Turkic};
use super::classes::{
    CONNECTORS, FORMATS, MODIFIER_LETTERS, NEWER_LETTERS, UNSPACED_LETTERS, WORD_PUNCTUATION, WORD_SYMBOLS,
};
use super::{is_digit, is_letter_or_digit, lower_letter, upper_letter};

const DOT_ABOVE: char = '\u{307}';
const DIAERESIS: char = '\u{308}';
const IOTA_SUBSCRIPT: char = '\u{345}';
/// The combining class of the marks above a letter.
const ABOVE: u8 = 230;

/// Returns the nearest character that is a letter or a mark above one, skipping other marks.
fn nearest(mut chars: impl Iterator<Item = char>) -> Option<char> {
    chars.find(|c| matches!(canonical_combining_class(*c), 0 | ABOVE))
}

/// Whether a character is a form of i or j that loses its dot under an accent.
fn is_soft_dotted(c: char) -> bool {
    "ijįɉɨʝʲϳіјᵢᶖᶤᶨḭịⁱⅈⅉⱼ".contains(c)
}

pub(super) fn lower(text: &str, language: Option<CaseLanguage>) -> String {
    if !matches!(language, Some(Turkic | Lithuanian)) {
        return text.to_lowercase();
    }
    let (mut out, is_turkic) = (String::with_capacity(text.len()), language == Some(Turkic));
    for (at, c) in text.char_indices() {
        let next = || nearest(text[at + c.len_utf8()..].chars());
        match c {
            'İ' if is_turkic => out.push('i'),
            'I' if is_turkic => out.push(if next() == Some(DOT_ABOVE) { 'i' } else { 'ı' }),
            DOT_ABOVE if is_turkic && nearest(text[..at].chars().rev()) == Some('I') => {}
            // Lithuanian keeps the dot of an i under an accent.
            'I' | 'J' | 'Į'
                if !is_turkic && next().is_some_and(|c| canonical_combining_class(c) == ABOVE) =>
            {
                out.extend([c, DOT_ABOVE]);
            }
            'Ì' | 'Í' | 'Ĩ' if !is_turkic => {
                out.extend(['i', DOT_ABOVE].into_iter().chain(std::iter::once(c).nfd().skip(1)));
            }
            c => out.push(c),
        }
    }
    out.to_lowercase()
}

pub(super) fn upper(text: &str, language: Option<CaseLanguage>) -> String {
    match language {
        Some(Turkic) => text.replace('i', "İ").to_uppercase(),
        Some(Armenian) => text.replace('և', "ԵՎ").to_uppercase(),
        Some(Greek) => greek_upper(text),
        Some(Lithuanian) => {
            let is_kept = |(at, c): &(usize, char)| {
                *c != DOT_ABOVE || !nearest(text[..*at].chars().rev()).is_some_and(is_soft_dotted)
            };
            text.char_indices().filter(is_kept).flat_map(|(_, c)| c.to_uppercase()).collect()
        }
        Some(Dutch) | None => text.to_uppercase(),
    }
}

fn is_cased(c: char) -> bool {
    c.is_lowercase() || c.is_uppercase() || lower_letter(c) != c
}

/// Whether the first character that is neither a mark, a modifier nor punctuation inside a word has a case.
fn starts_cased(mut chars: impl Iterator<Item = char>) -> bool {
    chars
        .find(|c| !is_ignored(*c) && !joins_letters(*c) && !MODIFIER_LETTERS.contains(*c))
        .is_some_and(is_cased)
}

/// Greek capitals have no accents. Where an accent kept two vowels apart, the second one gets a diaeresis.
fn greek_upper(text: &str) -> String {
    let is_accent = |c: &char| matches!(c, '\u{300}'..='\u{303}' | '\u{311}' | '\u{342}' | '\u{344}');
    let is_silent = |c: &char| matches!(c, '\u{304}' | '\u{306}' | '\u{313}' | '\u{314}' | '\u{343}');
    let is_mark = |c: &char| is_accent(c) || is_silent(c) || matches!(*c, DIAERESIS | IOTA_SUBSCRIPT);
    let (mut out, mut rest, mut is_after_accent) = (String::with_capacity(text.len()), text.chars(), false);
    while let Some(c) = rest.next() {
        let before = &text[..text.len() - rest.as_str().len() - c.len_utf8()];
        let was_after_accent = std::mem::take(&mut is_after_accent);
        if !matches!(c, '\u{370}'..='\u{3e1}' | '\u{3f0}'..='\u{3ff}' | '\u{1f00}'..='\u{1fff}')
            || !is_cased(c)
        {
            out.extend(c.to_uppercase());
            continue;
        }
        let mut marks: Vec<char> = std::iter::once(c).nfd().collect();
        let letter = upper_letter(marks.remove(0));
        let is_composed = marks.contains(&DIAERESIS) || was_after_accent && matches!(letter, 'Ι' | 'Υ');
        while let Some(mark) = rest.clone().next().filter(is_mark) {
            marks.push(mark);
            rest.next();
        }
        let has_accent = marks.iter().any(is_accent);
        let has_diaeresis = marks.contains(&DIAERESIS) || marks.contains(&'\u{344}');
        let iotas = marks.iter().filter(|mark| **mark == IOTA_SUBSCRIPT).count();
        is_after_accent = has_accent && !is_composed && "ΑΕΗΙΟΥΩ".contains(letter);
        let is_alone = || !starts_cased(before.chars().rev()) && !starts_cased(rest.clone());
        match letter {
            // The word "or" keeps its accent.
            'Η' if has_accent && iotas == 0 && is_alone() => {
                out.extend(
                    std::iter::once(letter).chain(has_diaeresis.then_some(DIAERESIS)).chain(['\u{301}']),
                );
            }
            'Ι' if is_composed => out.push('Ϊ'),
            'Υ' if is_composed => out.push('Ϋ'),
            _ => out.extend(std::iter::once(letter).chain(has_diaeresis.then_some(DIAERESIS))),
        }
        out.extend(std::iter::repeat_n('Ι', iotas));
    }
    out
}

/// Whether a character between two letters is part of their word.
fn joins_letters(c: char) -> bool {
    matches!(c, '\'' | '.' | '·' | '‘' | '’' | '\u{387}' | '\u{5f4}' | '\u{2024}' | '\u{2027}')
        || matches!(c, '\u{55f}' | '\u{fe13}' | '\u{fe52}' | '\u{ff07}' | '\u{ff0e}')
}

/// Whether a character belongs to the one before it.
fn is_ignored(c: char) -> bool {
    is_combining_mark(c) || FORMATS.contains(c)
}

/// Whether a character takes the title case of its word. The characters before it stay as they are.
fn is_initial(c: char) -> bool {
    let is_letter = is_letter_or_digit(c) && !is_combining_mark(c) && !NEWER_LETTERS.contains(c);
    is_letter && (is_cased(c) || !MODIFIER_LETTERS.contains(c)) || WORD_SYMBOLS.contains(c)
}

/// Whether a character is a letter of a script that separates its words with spaces.
fn is_word_letter(c: char) -> bool {
    if c.is_ascii() {
        // ICU 72 keeps an email address together.
        return c.is_ascii_alphabetic() || c == '@';
    }
    c.is_alphabetic() && !is_combining_mark(c) && !UNSPACED_LETTERS.contains(c) && !NEWER_LETTERS.contains(c)
        || WORD_SYMBOLS.contains(c)
        || WORD_PUNCTUATION.contains(c)
}

/// Returns the length of the word or the single other character at the start of a text (Unicode's annex 29).
fn word_length(text: &str) -> usize {
    let is_inside = |c: char| is_word_letter(c) || is_digit(c) || CONNECTORS.contains(c);
    let is_skipped = |c: char| match c {
        // Skin tones extend a word, and the two marks of the Han script end it.
        '\u{1f3fb}'..='\u{1f3ff}' => true,
        '\u{16ff0}' | '\u{16ff1}' => false,
        _ => is_ignored(c),
    };
    let mut chars = text.char_indices().filter(|(at, c)| *at == 0 || !is_skipped(*c)).peekable();
    let Some((_, mut last)) = chars.next() else { return 0 };
    while let Some((at, c)) = chars.next() {
        let next = chars.peek().map(|(_, c)| *c);
        if is_inside(last) && is_inside(c) {
            last = c;
        } else if !(joins_letters(c) && is_word_letter(last) && next.is_some_and(is_word_letter)
            || matches!(c, '\'' | '.' | ',' | ';' | '’') && is_digit(last) && next.is_some_and(is_digit))
        {
            return at;
        }
    }
    text.len()
}

/// Appends the title case of a letter, which differs from its upper case for ligatures and digraphs.
fn push_title(c: char, language: Option<CaseLanguage>, out: &mut String) {
    let upper: Vec<char> = c.to_uppercase().collect();
    match c {
        'i' if language == Some(Turkic) => out.push('İ'),
        'և' if language == Some(Armenian) => out.push_str("Եվ"),
        'Ǆ'..='ǆ' => out.push('ǅ'),
        'Ǉ'..='ǉ' => out.push('ǈ'),
        'Ǌ'..='ǌ' => out.push('ǋ'),
        'Ǳ'..='ǳ' => out.push('ǲ'),
        // Georgian has capitals only for text that is all in upper case.
        '\u{10d0}'..='\u{10ff}' => out.push(c),
        _ if NEWER_LETTERS.contains(upper[0]) => out.push(c),
        'ŉ' => out.extend(upper),
        _ if upper.len() == 1 || upper_letter(c) != c || lower_letter(c) != c => out.push(upper_letter(c)),
        _ => {
            out.push(upper[0]);
            out.extend(upper[1..].iter().map(|c| if *c == 'Ι' { IOTA_SUBSCRIPT } else { lower_letter(*c) }));
        }
    }
}

pub(super) fn title(text: &str, language: Option<CaseLanguage>) -> String {
    let (mut out, mut rest) = (String::with_capacity(text.len()), text);
    while !rest.is_empty() {
        sextant_resources::checkpoint();
        let (word, after) = rest.split_at(word_length(rest));
        rest = after;
        let (lead, word) = word.split_at(word.find(is_initial).unwrap_or(word.len()));
        out.push_str(lead);
        let mut chars = word.chars();
        let Some(first) = chars.next() else { continue };
        push_title(first, language, &mut out);
        if language == Some(Dutch)
            && matches!(first, 'i' | 'I' | 'ı')
            && chars.as_str().starts_with(['j', 'J'])
        {
            out.push('J');
            chars.next();
        }
        if language == Some(Turkic) && first == 'I' && chars.as_str().starts_with(DOT_ABOVE) {
            chars.next();
        }
        // A letter stands in for the first one, so that a sigma after it counts as final.
        let lowered =
            lower(&format!("{}{}", if is_cased(first) { 'a' } else { '0' }, chars.as_str()), language);
        out.push_str(&lowered[1..]);
    }
    out
}
