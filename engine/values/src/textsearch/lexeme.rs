//! The lexemes of a tsvector as other crates see them. The fields of [`Lexeme`] are released and need two
//! allocations, so this crate works on [`WordEntry`] and converts only on request.

use std::sync::OnceLock;

use super::{Configuration, LexemePosition, TsVector, WordEntry};
use crate::SqlResult;

/// A normalized word of a tsvector, with its positions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Lexeme {
    pub word: Box<str>,
    /// The positions in ascending order. Empty in a stripped tsvector.
    pub places: Vec<LexemePosition>,
}

impl Lexeme {
    fn of(entry: &WordEntry) -> Lexeme {
        Lexeme { word: entry.word.as_str().into(), places: entry.places.to_vec() }
    }
}

/// The cached result of [`TsVector::lexemes`]. It does not affect the equality of vectors.
#[derive(Debug, Clone, Default, Eq)]
pub(super) struct ExportedLexemes(OnceLock<Box<[Lexeme]>>);

impl PartialEq for ExportedLexemes {
    fn eq(&self, _: &ExportedLexemes) -> bool {
        true
    }
}

impl TsVector {
    /// Creates a tsvector from lexemes in any order, merging duplicates.
    ///
    /// # Errors
    /// 54000 if a lexeme or the whole vector is too long.
    pub fn new(lexemes: Vec<Lexeme>) -> SqlResult<TsVector> {
        let entry = |of: Lexeme| WordEntry { word: (&*of.word).into(), places: of.places.into() };
        TsVector::from_entries(lexemes.into_iter().map(entry).collect())
    }

    /// Parses a document and appends its lexemes to `out`. Positions continue from `offset`, which advances.
    pub fn extract_lexemes(
        configuration: &Configuration,
        document: &str,
        offset: &mut usize,
        out: &mut Vec<Lexeme>,
    ) {
        let mut entries = Vec::new();
        TsVector::extract_entries(configuration, document, offset, &mut entries);
        out.extend(entries.iter().map(Lexeme::of));
    }

    /// Returns the lexemes, sorted bytewise.
    #[must_use]
    pub fn lexemes(&self) -> &[Lexeme] {
        self.exported.0.get_or_init(|| self.entries().iter().map(Lexeme::of).collect())
    }

    /// Looks up a lexeme by its text.
    #[must_use]
    pub fn find(&self, word: &str) -> Option<&Lexeme> {
        self.lexemes_with_prefix(word).first().filter(|lexeme| *lexeme.word == *word)
    }

    /// Returns the lexemes that have the prefix `start`.
    #[must_use]
    pub fn lexemes_with_prefix(&self, start: &str) -> &[Lexeme] {
        &self.lexemes()[self.prefix_range(start)]
    }

    /// Returns a copy in which `places` supplies the positions of each lexeme.
    pub fn with_positions(&self, places: impl Fn(&Lexeme) -> Vec<LexemePosition>) -> TsVector {
        self.map_positions(|entry| places(&Lexeme::of(entry)).into())
    }

    /// Returns a copy with only the lexemes for which `keeps` is true.
    pub fn filter_lexemes(&self, keeps: impl Fn(&Lexeme) -> bool) -> TsVector {
        self.filter_entries(|entry| keeps(&Lexeme::of(entry)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lexemes_have_their_released_types() {
        let lexeme =
            |word: &str, at| Lexeme { word: Box::from(word), places: vec![LexemePosition::new(at, 0)] };
        let mut vector = TsVector::new(vec![lexeme("rat", 1), lexeme("cat", 2)]).unwrap();
        assert_eq!(vector.lexemes(), [lexeme("cat", 2), lexeme("rat", 1)]);
        assert_eq!((vector.find("ra"), vector.find("rat")), (None, Some(&lexeme("rat", 1))));
        assert_eq!(vector, TsVector::parse("cat:2 rat:1").unwrap());
        let stripped = vector.filter_lexemes(|one| &*one.word == "cat").with_positions(|_| Vec::new());
        assert_eq!(stripped, TsVector::parse("cat").unwrap());
        vector.read_sorted(&[0; 4]).unwrap();
        assert!(vector.lexemes().is_empty());
    }
}
