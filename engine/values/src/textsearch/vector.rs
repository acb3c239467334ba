//! The `tsvector` type: the sorted lexemes of a document, each with its positions.

use std::cmp::Ordering;

use bytes::{BufMut, BytesMut};
use smallvec::{SmallVec, smallvec};

use super::configuration::{Configuration, NormalizedToken};
use super::lexeme::ExportedLexemes;
use super::lexer::Tokens;
use crate::{SqlError, SqlResult, Text, as_utf8, sqlstate};

/// The maximum word position. All later words get this position.
pub(super) const POSITION_MAX: u16 = (1 << 14) - 1;
/// The maximum number of positions per lexeme. Later positions are dropped.
const POSITIONS_PER_LEXEME_MAX: usize = 256;
/// The maximum size of a lexeme, in bytes.
pub(super) const WORD_MAX: usize = 2046;
/// The maximum total size of the lexemes of a tsvector or a tsquery, in bytes.
pub(super) const WORDS_MAX: usize = (1 << 20) - 1;

/// A lexeme position and its weight, from 0 (`D`) to 3 (`A`), packed like PostgreSQL's `WordEntryPos`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LexemePosition(u16);

impl LexemePosition {
    /// Creates a position from a 1-based word number, capped at the maximum, and a weight.
    #[must_use]
    pub fn new(at: usize, weight: u8) -> LexemePosition {
        let at = u16::try_from(at).unwrap_or(POSITION_MAX).min(POSITION_MAX);
        LexemePosition(u16::from(weight) << 14 | at)
    }

    /// Returns the 1-based word position.
    #[must_use]
    pub fn position(self) -> u16 {
        self.0 & POSITION_MAX
    }

    /// Returns the weight, from 0 (`D`) to 3 (`A`).
    #[must_use]
    pub fn weight(self) -> u8 {
        (self.0 >> 14) as u8
    }
}

/// The positions of a lexeme. Most have few, which need no allocation.
pub(crate) type Positions = SmallVec<[LexemePosition; 8]>;

/// A normalized word of a tsvector, with its positions.
#[derive(Debug, PartialEq, Eq, Default)]
pub(crate) struct WordEntry {
    pub(crate) word: Text,
    /// The positions in ascending order. Empty in a stripped tsvector.
    pub(crate) places: Positions,
}

/// A `tsvector` value. Its lexemes are unique and sorted bytewise.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct TsVector {
    lexemes: Vec<WordEntry>,
    pub(super) exported: ExportedLexemes,
}

impl TsVector {
    /// Creates a tsvector from lexemes in any order, merging duplicates.
    ///
    /// # Errors
    /// 54000 if a lexeme or the whole vector is too long.
    pub(crate) fn from_entries(lexemes: Vec<WordEntry>) -> SqlResult<TsVector> {
        Self::merged(lexemes, POSITIONS_PER_LEXEME_MAX)
    }

    /// Creates the tsvector of a parsed document. PostgreSQL keeps one position fewer for it than for a literal.
    pub(crate) fn of_document(lexemes: Vec<WordEntry>) -> SqlResult<TsVector> {
        Self::merged(lexemes, POSITIONS_PER_LEXEME_MAX - 1)
    }

    fn merged(mut lexemes: Vec<WordEntry>, positions_max: usize) -> SqlResult<TsVector> {
        lexemes.sort_by(|a, b| a.word.as_bytes().cmp(b.word.as_bytes()));
        lexemes.dedup_by(|next, kept| {
            let is_same = kept.word == next.word;
            if is_same {
                kept.places.extend_from_slice(&next.places);
            }
            is_same
        });
        let mut bytes = 0;
        for lexeme in &mut lexemes {
            if !lexeme.places.is_sorted_by(|a, b| a.position() < b.position()) {
                // If a position occurs with several weights, the highest wins.
                lexeme.places.sort_by_key(|place| (place.position(), 3 - place.weight()));
                lexeme.places.dedup_by_key(|place| place.position());
            }
            lexeme.places.truncate(positions_max);
            if lexeme.word.len() > WORD_MAX {
                let (len, most) = (lexeme.word.len(), WORD_MAX);
                return Err(too_long(format!("word is too long ({len} bytes, max {most} bytes)")));
            }
            bytes += lexeme.bytes(bytes);
        }
        if bytes > WORDS_MAX {
            let message = format!("string is too long for tsvector ({bytes} bytes, max {WORDS_MAX} bytes)");
            return Err(too_long(message));
        }
        Ok(TsVector { lexemes, exported: ExportedLexemes::default() })
    }

    /// Parses a document and appends its lexemes to `out`. Positions continue from `offset`, which is advanced.
    pub(crate) fn extract_entries(
        configuration: &Configuration,
        document: &str,
        offset: &mut usize,
        out: &mut Vec<WordEntry>,
    ) {
        for token in Tokens::new(document) {
            match configuration.normalize_token(token.kind, token.text) {
                NormalizedToken::Nothing => {}
                NormalizedToken::StopWord => *offset += 1,
                NormalizedToken::Lexeme(word) => {
                    *offset += 1;
                    if !word.is_empty() && word.len() <= WORD_MAX {
                        out.push(WordEntry {
                            word: word.into(),
                            places: smallvec![LexemePosition::new(*offset, 0)],
                        });
                    }
                }
            }
        }
    }

    /// Returns the approximate memory usage in bytes.
    #[must_use]
    pub fn memory_bytes(&self) -> usize {
        let of = |lexeme: &WordEntry| size_of::<WordEntry>() + lexeme.word.len() + 2 * lexeme.places.len();
        self.lexemes.iter().map(of).sum()
    }

    /// Returns the lexemes, sorted bytewise.
    #[must_use]
    pub(crate) fn entries(&self) -> &[WordEntry] {
        &self.lexemes
    }

    /// Looks up a lexeme by its text.
    #[must_use]
    pub(crate) fn entry(&self, word: &str) -> Option<&WordEntry> {
        sextant_resources::checkpoint();
        let at = self.lexemes.binary_search_by(|lexeme| lexeme.word.bytes().cmp(word.bytes())).ok()?;
        self.lexemes.get(at)
    }

    /// Returns the lexemes that have the prefix `start`.
    #[must_use]
    pub(crate) fn entries_with_prefix(&self, start: &str) -> &[WordEntry] {
        &self.lexemes[self.prefix_range(start)]
    }

    pub(super) fn prefix_range(&self, start: &str) -> std::ops::Range<usize> {
        let from = self.lexemes.partition_point(|lexeme| lexeme.word.as_bytes() < start.as_bytes());
        let count = self.lexemes[from..].partition_point(|lexeme| lexeme.word.starts_with(start));
        from..from + count
    }

    /// Parses a tsvector literal.
    ///
    /// # Errors
    /// 42601 for invalid syntax.
    pub fn parse(text: &str) -> SqlResult<TsVector> {
        let mut lexemes = Vec::new();
        let mut rest = text.trim_start();
        while !rest.is_empty() {
            let bad = || SqlError::syntax(format!("syntax error in tsvector: \"{text}\""));
            let (word, behind) = read_word(rest, |_| false).ok_or_else(bad)?;
            let mut places = Positions::new();
            rest = behind;
            if let Some(behind) = rest.strip_prefix(':') {
                rest = read_places(behind, &mut places).map_err(|wrong| match wrong {
                    true => {
                        let message = format!("wrong position info in tsvector: \"{text}\"");
                        SqlError::syntax(message)
                    }
                    false => bad(),
                })?;
            }
            if !rest.is_empty() && !rest.starts_with(char::is_whitespace) {
                return Err(bad());
            }
            lexemes.push(WordEntry { word: word.into(), places });
            rest = rest.trim_start();
        }
        TsVector::from_entries(lexemes)
    }

    /// Appends the text form of the tsvector.
    pub fn write(&self, out: &mut String) {
        for (n, lexeme) in self.lexemes.iter().enumerate() {
            if n > 0 {
                out.push(' ');
            }
            write_word(&lexeme.word, out);
            for (n, place) in lexeme.places.iter().enumerate() {
                out.push(if n == 0 { ':' } else { ',' });
                out.push_str(itoa::Buffer::new().format(place.position()));
                out.push_str(["", "C", "B", "A"][usize::from(place.weight())]);
            }
        }
    }

    /// Appends PostgreSQL's binary form, which is also the storage format.
    pub fn encode(&self, out: &mut BytesMut) {
        out.put_u32(self.lexemes.len() as u32);
        for lexeme in &self.lexemes {
            out.put_slice(lexeme.word.as_bytes());
            out.put_u8(0);
            out.put_u16(lexeme.places.len() as u16);
            lexeme.places.iter().for_each(|place| out.put_u16(place.0));
        }
    }

    /// Decodes the binary form. Returns `None` for invalid input.
    #[must_use]
    pub fn decode(bytes: &[u8]) -> Option<TsVector> {
        let mut vector = TsVector::default();
        let is_sorted = vector.read(bytes)?;
        if is_sorted { Some(vector) } else { TsVector::from_entries(vector.lexemes).ok() }
    }

    /// Replaces the value by a binary form. Returns `None` if that is invalid or its lexemes are not sorted.
    pub(crate) fn read_sorted(&mut self, bytes: &[u8]) -> Option<()> {
        self.read(bytes)?.then_some(())
    }

    /// Replaces the value by a binary form, and returns whether the lexemes are sorted.
    fn read(&mut self, bytes: &[u8]) -> Option<bool> {
        let (count, mut rest) = bytes.split_first_chunk()?;
        // A lexeme takes at least three bytes.
        let count = Some(u32::from_be_bytes(*count) as usize).filter(|count| *count <= rest.len() / 3)?;
        self.exported = ExportedLexemes::default();
        self.lexemes.resize_with(count, WordEntry::default);
        let (mut previous, mut is_sorted): (Option<&[u8]>, bool) = (None, true);
        for lexeme in &mut self.lexemes {
            let (word, behind) = rest.split_at(rest.iter().position(|byte| *byte == 0)?);
            lexeme.word.assign(as_utf8(word)?);
            is_sorted &= previous.replace(word).is_none_or(|previous| previous.iter().lt(word));
            let ([_, high, low], behind) = behind.split_first_chunk::<3>()?;
            let (places, behind) =
                behind.split_at_checked(2 * usize::from(u16::from_be_bytes([*high, *low])))?;
            let places = places.as_chunks::<2>().0;
            if lexeme.places.len() != places.len() {
                lexeme.places.resize(places.len(), LexemePosition(0));
            }
            for (place, raw) in lexeme.places.iter_mut().zip(places) {
                *place = LexemePosition(u16::from_be_bytes(*raw));
            }
            rest = behind;
        }
        rest.is_empty().then_some(is_sorted)
    }

    /// Returns a sort key. As in PostgreSQL, vectors are compared by size first.
    #[must_use]
    pub fn sort_key(&self) -> Vec<u8> {
        let words = self.lexemes.iter().fold(0, |sum, lexeme| sum + lexeme.bytes(sum));
        let mut out = Vec::with_capacity(words + 8);
        out.extend_from_slice(&((words + 4 * self.lexemes.len()) as u32).to_be_bytes());
        out.extend_from_slice(&(self.lexemes.len() as u32).to_be_bytes());
        for lexeme in &self.lexemes {
            out.push(u8::from(lexeme.places.is_empty()));
            out.extend_from_slice(lexeme.word.as_bytes());
            out.push(0);
            out.extend_from_slice(&(!(lexeme.places.len() as u16)).to_be_bytes());
            for place in &lexeme.places {
                out.extend_from_slice(&(!place.position()).to_be_bytes());
                out.push(!place.weight());
            }
        }
        out
    }

    /// Compares two vectors in the order of their sort keys.
    #[must_use]
    pub fn compare(&self, other: &TsVector) -> Ordering {
        let size = |of: &TsVector| {
            let words = of.lexemes.iter().fold(0, |sum, lexeme| sum + lexeme.bytes(sum));
            (words + 4 * of.lexemes.len(), of.lexemes.len())
        };
        let key = |place: &LexemePosition| (place.position(), place.weight());
        let order = |(a, b): (&WordEntry, &WordEntry)| {
            (a.places.is_empty(), a.word.as_bytes())
                .cmp(&(b.places.is_empty(), b.word.as_bytes()))
                .then_with(|| b.places.len().cmp(&a.places.len()))
                .then_with(|| b.places.iter().map(key).cmp(a.places.iter().map(key)))
        };
        size(self).cmp(&size(other)).then_with(|| {
            self.lexemes
                .iter()
                .zip(&other.lexemes)
                .map(order)
                .find(|order| order.is_ne())
                .unwrap_or(Ordering::Equal)
        })
    }

    /// Returns a copy in which `places` supplies the positions of each lexeme.
    pub(crate) fn map_positions(&self, places: impl Fn(&WordEntry) -> Positions) -> TsVector {
        let change = |lexeme: &WordEntry| WordEntry { word: lexeme.word.clone(), places: places(lexeme) };
        TsVector { lexemes: self.lexemes.iter().map(change).collect(), exported: ExportedLexemes::default() }
    }

    /// Returns a copy with only the lexemes for which `keeps` is true.
    pub(crate) fn filter_entries(&self, keeps: impl Fn(&WordEntry) -> bool) -> TsVector {
        let mut lexemes = Vec::with_capacity(self.lexemes.len());
        lexemes.extend(self.lexemes.iter().filter(|lexeme| keeps(lexeme)).cloned());
        TsVector { lexemes, exported: ExportedLexemes::default() }
    }

    /// Implements `tsvector || tsvector`, shifting the positions of `next` to follow this vector's.
    ///
    /// # Errors
    /// 54000 if the result is too long.
    pub fn concat(&self, next: &TsVector) -> SqlResult<TsVector> {
        let last =
            self.lexemes.iter().flat_map(|lexeme| lexeme.places.last()).map(|place| place.position()).max();
        let offset = usize::from(last.unwrap_or_default());
        let moved = |place: &LexemePosition| {
            LexemePosition::new(usize::from(place.position()) + offset, place.weight())
        };
        // Lexemes that are in order already are quick to sort.
        let mut lexemes = Vec::with_capacity(self.lexemes.len() + next.lexemes.len());
        let mut own = self.lexemes.iter().peekable();
        for lexeme in &next.lexemes {
            while let Some(before) = own.next_if(|before| before.word.bytes().le(lexeme.word.bytes())) {
                lexemes.push(before.clone());
            }
            lexemes.push(WordEntry {
                word: lexeme.word.clone(),
                places: lexeme.places.iter().map(moved).collect(),
            });
        }
        lexemes.extend(own.cloned());
        TsVector::from_entries(lexemes)
    }
}

impl Clone for WordEntry {
    /// Copies the positions at once. `SmallVec::clone` pushes each.
    #[inline]
    fn clone(&self) -> WordEntry {
        WordEntry { word: self.word.clone(), places: Positions::from_slice(&self.places) }
    }
}

impl WordEntry {
    /// Returns the lexeme's size in PostgreSQL's layout, including alignment padding, when `before` bytes precede it.
    fn bytes(&self, before: usize) -> usize {
        let end = before + self.word.len();
        match self.places.len() {
            0 => self.word.len(),
            places => end.next_multiple_of(2) - before + 2 + 2 * places,
        }
    }
}

fn too_long(message: String) -> SqlError {
    SqlError::new(sqlstate::PROGRAM_LIMIT, message)
}

/// Parses a lexeme that is quoted, or that ends at whitespace, a colon or a character accepted by `ends`. A backslash escapes the
/// next character. Returns `None` for an empty or unterminated lexeme.
pub(super) fn read_word(text: &str, ends: impl Fn(char) -> bool) -> Option<(String, &str)> {
    sextant_resources::checkpoint();
    let quoted = text.strip_prefix('\'');
    let mut chars = quoted.unwrap_or(text).char_indices().peekable();
    let (from, mut word) = (quoted.unwrap_or(text), String::new());
    while let Some((at, c)) = chars.next() {
        match c {
            '\\' => word.push(chars.next()?.1),
            '\'' if quoted.is_some() => match chars.next_if(|(_, next)| *next == '\'') {
                Some(_) => word.push('\''),
                None => return (!word.is_empty()).then_some((word, &from[at + 1..])),
            },
            c if quoted.is_none() && (c.is_whitespace() || ends(c) || (c == ':' && at > 0)) => {
                return (!word.is_empty()).then_some((word, &from[at..]));
            }
            c => word.push(c),
        }
    }
    (quoted.is_none() && !word.is_empty()).then_some((word, ""))
}

/// Appends a lexeme in single quotes, with escaping.
pub(super) fn write_word(word: &str, out: &mut String) {
    out.push('\'');
    for c in word.chars() {
        if matches!(c, '\'' | '\\') {
            out.push(c);
        }
        out.push(c);
    }
    out.push('\'');
}

/// Parses a position list such as `1A,2`, and returns the remaining input. Fails with `Err(true)` for position 0, and with
/// `Err(false)` for a syntax error.
fn read_places<'t>(text: &'t str, places: &mut Positions) -> Result<&'t str, bool> {
    let mut rest = text;
    loop {
        let len = rest.find(|c: char| !c.is_ascii_digit()).unwrap_or(rest.len());
        if len == 0 {
            return Err(false);
        }
        let at = rest[..len].parse::<usize>().unwrap_or(usize::MAX);
        if at == 0 {
            return Err(true);
        }
        rest = &rest[len..];
        let weight = match rest.chars().next().map(|c| c.to_ascii_uppercase()) {
            Some('A' | '*') => 3,
            Some('B') => 2,
            Some('C') => 1,
            Some('D') => 0,
            _ => 4,
        };
        rest = if weight == 4 { rest } else { &rest[1..] };
        places.push(LexemePosition::new(at, weight % 4));
        match rest.strip_prefix(',') {
            Some(next) => rest = next,
            None => return Ok(rest),
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn shown(vector: &TsVector) -> String {
        let mut out = String::new();
        vector.write(&mut out);
        out
    }

    #[test]
    fn vectors_read_and_write_as_in_postgresql() {
        for (text, expected) in [
            ("a fat  cat a", "'a' 'cat' 'fat'"),
            ("a:1B,1A,5,3 'it''s':20000 b\\:c", "'a':1A,3,5 'b:c' 'it''s':16383"),
            (":1", "':1'"),
            ("", ""),
        ] {
            assert_eq!(shown(&TsVector::parse(text).unwrap()), expected, "{text}");
        }
        for bad in ["'a", "a:", "a:b", "a:0", "a:1x", "''"] {
            assert_eq!(TsVector::parse(bad).unwrap_err().sqlstate, sqlstate::SYNTAX_ERROR, "{bad}");
        }
    }

    #[test]
    fn documents_become_their_lexemes() {
        let english = Configuration::from_name("english").unwrap();
        let mut words = Vec::new();
        TsVector::extract_entries(english, "The Fat Rats, and a well-known cat", &mut 0, &mut words);
        let vector = TsVector::from_entries(words).unwrap();
        assert_eq!(shown(&vector), "'cat':9 'fat':2 'known':8 'rat':3 'well':7 'well-known':6");
        let twice = vector.concat(&vector).unwrap();
        assert!(shown(&twice).starts_with("'cat':9,18 'fat':2,11"));
    }

    proptest! {
        #[test]
        fn vectors_come_back(words in prop::collection::vec(("[a-c'\\\\ ü:]{1,3}", prop::collection::vec((1..99usize, 0..4u8), 0..4)), 0..6)) {
            let places = |places: &[(usize, u8)]| places.iter().map(|(at, weight)| LexemePosition::new(*at, *weight)).collect();
            let lexemes = words.iter().map(|(word, at)| WordEntry { word: word.as_str().into(), places: places(at) });
            let vector = TsVector::from_entries(lexemes.collect()).unwrap();
            prop_assert_eq!(TsVector::parse(&shown(&vector)).unwrap(), vector.clone());
            let mut bytes = BytesMut::new();
            vector.encode(&mut bytes);
            let other = TsVector::parse("a:2B b:1,5").unwrap();
            prop_assert_eq!(vector.compare(&other), vector.sort_key().cmp(&other.sort_key()));
            prop_assert_eq!(TsVector::decode(&bytes), Some(vector));
        }

        #[test]
        fn any_bytes_decode_without_panic(bytes: Vec<u8>) {
            let _ = TsVector::decode(&bytes);
        }
    }
}
