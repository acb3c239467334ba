//! Trigram extraction and similarity, as in `pg_trgm`. Each word is lowercased and padded with two leading spaces and one trailing
//! space.

use crate::case::lowercase_letters;

/// Returns the trigrams of a text in order of occurrence, including duplicates.
pub(crate) fn trigrams_in_order(text: &str) -> Vec<String> {
    let mut all = Vec::new();
    let lower = lowercase_letters(text);
    for word in lower.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty()) {
        push(&format!("  {word} "), &mut all);
    }
    all
}

fn push(padded: &str, out: &mut Vec<String>) {
    let chars: Vec<char> = padded.chars().collect();
    out.extend(
        chars
            .windows(3)
            .inspect(|_| sextant_resources::checkpoint())
            .map(|three| three.iter().collect::<String>()),
    );
}

/// Returns the distinct trigrams of a text, sorted bytewise.
pub(crate) fn distinct_trigrams(text: &str) -> Vec<String> {
    let mut all = trigrams_in_order(text);
    all.sort_unstable_by(|a, b| {
        sextant_resources::checkpoint();
        a.cmp(b)
    });
    all.dedup();
    all
}

/// Returns the trigram similarity of two texts, from 0 to 1.
#[must_use]
pub fn similarity(a: &str, b: &str) -> f32 {
    let (a, b) = (distinct_trigrams(a), distinct_trigrams(b));
    let common = a.iter().filter(|one| b.binary_search(one).is_ok()).count();
    ratio(common, a.len(), b.len())
}

fn ratio(common: usize, a: usize, b: usize) -> f32 {
    match a + b - common {
        0 => 0.0,
        all => common as f32 / all as f32,
    }
}

/// Returns the greatest similarity between `a` and any extent of `b` (`word_similarity`). With `whole_words`, extents must align
/// with word boundaries (`strict_word_similarity`).
#[must_use]
pub fn word_similarity(a: &str, b: &str, whole_words: bool) -> f32 {
    let wanted = distinct_trigrams(a);
    let all = trigrams_in_order(b);
    // The first trigram of a word starts with two spaces.
    let starts = |n: usize| !whole_words || all[n].starts_with("  ");
    let ends = |n: usize| !whole_words || all.get(n + 1).is_none_or(|next| next.starts_with("  "));
    let is_wanted: Vec<bool> = all.iter().map(|one| wanted.binary_search(one).is_ok()).collect();
    let mut best = 0.0_f32;
    for first in (0..all.len()).filter(|n| starts(*n) && (whole_words || is_wanted[*n])) {
        let mut seen = std::collections::HashSet::new();
        let mut common = 0;
        for last in first..all.len() {
            sextant_resources::checkpoint();
            if seen.insert(&all[last]) {
                common += usize::from(is_wanted[last]);
            }
            if ends(last) && (whole_words || is_wanted[last]) {
                best = best.max(ratio(common, wanted.len(), seen.len()));
            }
            // Stop extending: a longer run of trigrams cannot beat the best similarity so far.
            if wanted.len() as f32 / seen.len() as f32 <= best {
                break;
            }
        }
    }
    best
}

/// Returns the trigrams that every text matching a LIKE pattern must contain.
pub(crate) fn like_pattern_trigrams(pattern: &str) -> Vec<String> {
    let (mut all, mut word) = (Vec::new(), String::new());
    // A word gets its leading padding only if no wildcard directly precedes it.
    let mut is_start = true;
    let mut chars = pattern.chars();
    let mut end = |word: &mut String, is_start: bool, is_end: bool| {
        if !word.is_empty() {
            let (before, behind) = (if is_start { "  " } else { "" }, if is_end { " " } else { "" });
            push(&lowercase_letters(&format!("{before}{word}{behind}")), &mut all);
            word.clear();
        }
    };
    while let Some(c) = chars.next() {
        let literal = match c {
            '%' | '_' => {
                end(&mut word, is_start, false);
                is_start = false;
                continue;
            }
            '\\' => match chars.next() {
                Some(escaped) => escaped,
                None => break,
            },
            c => c,
        };
        // ILIKE and earlier builds lowercase these letters by their neighbours or into two, so they count as wildcards.
        if matches!(literal, 'İ' | '\u{307}' | 'Σ' | 'σ' | 'ς') {
            end(&mut word, is_start, false);
            is_start = false;
        } else if literal.is_alphanumeric() {
            word.push(literal);
        } else {
            end(&mut word, is_start, true);
            is_start = true;
        }
    }
    end(&mut word, is_start, true);
    all.sort_unstable();
    all.dedup();
    all
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `word_similarity`")]
pub use self::word_similarity as similarity_to_part;

#[cfg(test)]
mod tests {
    use super::*;

    /// The expected results come from pg_trgm 1.6.
    #[test]
    fn likeness_is_that_of_pg_trgm() {
        assert_eq!(distinct_trigrams("Cat"), ["  c", " ca", "at ", "cat"]);
        assert!((similarity("word", "two words") - 0.363_636_37).abs() < 1e-6);
        assert!((word_similarity("word", "two words", false) - 0.8).abs() < 1e-6);
        assert!((word_similarity("word", "two words", true) - 0.571_428_6).abs() < 1e-6);
        assert_eq!((similarity("", "a"), similarity("", "")), (0.0, 0.0));
    }

    #[test]
    fn patterns_have_what_their_texts_have() {
        assert_eq!(like_pattern_trigrams("%foo%"), ["foo"]);
        assert_eq!(like_pattern_trigrams("foo%"), ["  f", " fo", "foo"]);
        assert_eq!(like_pattern_trigrams("%a b_c\\%d"), ["  b", "  d", " d "]);
        assert!(like_pattern_trigrams("%fo%").is_empty());
        for (pattern, text) in [("%Foo bar%", "x foo barely"), ("a_c%", "abcd"), ("100\\%", "100%")] {
            assert!(crate::like(text, pattern, Some('\\'), true).unwrap());
            let has = distinct_trigrams(text);
            assert!(like_pattern_trigrams(pattern).iter().all(|one| has.contains(one)), "{pattern}");
        }
    }
}
