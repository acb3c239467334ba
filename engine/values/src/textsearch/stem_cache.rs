//! Each thread remembers the stems of recent short words. A few words make up most of any text, and a stemmer takes longer for a
//! word than all other steps together.

use std::cell::Cell;
use std::hash::BuildHasher;

use foldhash::fast::FixedState;

use crate::as_utf8;

const SLOTS: usize = 512;

/// A word of at most 15 bytes. The last byte holds its length.
type Short = [u8; 16];

thread_local! {
    /// The language, the word and its stem. The hash of a word chooses its slot, and an unused slot has language 0.
    static STEMS: [Cell<(u32, Short, Short)>; SLOTS] = const { [const { Cell::new((0, [0; 16], [0; 16])) }; SLOTS] };
}

fn short(word: &str) -> Option<Short> {
    let mut bytes = [0; 16];
    bytes[..15].get_mut(..word.len())?.copy_from_slice(word.as_bytes());
    bytes[15] = word.len() as u8;
    Some(bytes)
}

/// Returns the stem of a word in a language, which is not 0. `compute` is called unless it is known.
pub(super) fn stem(language: u32, mut word: String, compute: impl FnOnce(String) -> String) -> String {
    let Some(key) = short(&word) else { return compute(word) };
    let slot = FixedState::with_seed(0).hash_one(u128::from_ne_bytes(key)) as usize % SLOTS;
    let (known_language, known_word, stem) = STEMS.with(|all| all[slot].get());
    if (known_language, known_word) == (language, key)
        && let Some(stem) = as_utf8(&stem[..usize::from(stem[15])])
    {
        word.clear();
        word.push_str(stem);
        return word;
    }
    let stem = compute(word);
    if let Some(short_stem) = short(&stem) {
        STEMS.with(|all| all[slot].set((language, key, short_stem)));
    }
    stem
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stem_is_computed_once_for_each_language() {
        let of = |language, computed: &str| stem(language, "größer".to_owned(), |_| computed.to_owned());
        assert_eq!([of(1, "größ"), of(1, "other"), of(2, "gross")], ["größ", "größ", "gross"]);
    }
}
