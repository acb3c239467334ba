//! Relevance ranking (`ts_rank`, `ts_rank_cd`). Applications compare ranks with stored thresholds, so the values equal PostgreSQL's.
//! That fixes the constants, the order of the sums, and where a value is rounded to `f32`.

use std::sync::LazyLock;

use smallvec::SmallVec;

use super::matching::{WordLookup, holds};
use super::query::{Node, QueryOperand, TsQuery};
use super::vector::{LexemePosition, POSITION_MAX, TsVector, WordEntry};

/// The default values of the weights D, C, B and A.
pub const DEFAULT_WEIGHTS: [f32; 4] = [0.1, 0.2, 0.4, 1.0];

/// The tiny positive rank used when no pair of query words contributes a score.
const MIN_RANK: f32 = 1e-20;

/// The bits of the normalization argument, which select what the rank is divided by.
mod norm {
    pub(super) const LOG_LENGTH: i32 = 1;
    pub(super) const LENGTH: i32 = 2;
    pub(super) const DISTANCE: i32 = 4;
    pub(super) const UNIQUE: i32 = 8;
    pub(super) const LOG_UNIQUE: i32 = 16;
    pub(super) const ITSELF: i32 = 32;
}

/// Returns the positions of a lexeme. A stripped lexeme gets the single placeholder position `nowhere`.
fn places<'p>(lexeme: &'p WordEntry, nowhere: &'p LexemePosition) -> &'p [LexemePosition] {
    sextant_resources::checkpoint();
    if lexeme.places.is_empty() { std::slice::from_ref(nowhere) } else { &lexeme.places }
}

/// Returns the distinct words of a query, sorted bytewise.
fn words(root: &Node) -> SmallVec<[&QueryOperand; 8]> {
    let mut words = SmallVec::<[&QueryOperand; 8]>::new();
    root.for_each_operand(&mut |word| words.push(word));
    words.sort_by(|a, b| a.text.bytes().cmp(b.text.bytes()));
    words.dedup_by(|a, b| a.text == b.text);
    words
}

/// Scores the occurrences of one lexeme. The nth counts 1/n² of its weight, but the heaviest counts in full.
fn frequency_score(weights: &[f32; 4], lexeme: &WordEntry) -> f64 {
    /// The sum of 1/n² over all n.
    const SERIES_LIMIT: f64 = 1.644_934_066_85;
    let nowhere = LexemePosition::new(0, 0);
    let terms = places(lexeme, &nowhere).iter().zip(1_usize..).map(|(place, n)| {
        let weight = weights[usize::from(place.weight())];
        (weight, weight / (n * n) as f32)
    });
    let sum: f32 = terms.clone().map(|(_, damped)| damped).sum();
    let (full, damped) = terms.reduce(|a, b| if b.0 > a.0 { b } else { a }).unwrap_or_default();
    f64::from(full + sum - damped) / SERIES_LIMIT
}

/// Ranks by how often the query words occur: the mean of their scores.
fn by_places(weights: &[f32; 4], vector: &TsVector, words: &[&QueryOperand]) -> f32 {
    let lexemes = words.iter().flat_map(|word| vector.matching_lexemes(word));
    let total = lexemes.fold(0.0, |sum, lexeme| (f64::from(sum) + frequency_score(weights, lexeme)) as f32);
    total / words.len().max(1) as f32
}

/// Scores each pair of an occurrence of `a` and one of `b`, by their weights and their distance.
fn pair_scores(weights: &[f32; 4], a: &WordEntry, b: &WordEntry, mut visit: impl FnMut(f32)) {
    let nowhere = LexemePosition::new(usize::from(POSITION_MAX), 0);
    let weight = |place: &LexemePosition| weights[usize::from(place.weight())];
    // Two lexemes at one position are forms of one word, and no pair. Stripped lexemes count as far apart.
    let if_equal = (a.places.is_empty() || b.places.is_empty()).then_some(POSITION_MAX + 1);
    let others = places(b, &nowhere);
    for (x, y) in places(a, &nowhere).iter().flat_map(|x| others.iter().map(move |y| (x, y))) {
        if let Some(distance) = Some(x.position().abs_diff(y.position())).filter(|n| *n > 0).or(if_equal) {
            visit(f64::from(weight(x) * weight(y) * nearness(distance)).sqrt() as f32);
        }
    }
}

/// Ranks by how close the query words are to each other. The scores of pairs combine like independent probabilities.
fn by_nearness(weights: &[f32; 4], vector: &TsVector, words: &[&QueryOperand]) -> f32 {
    let mut rank: Option<f32> = None;
    let mut combine = |score: f32| {
        let either = |rank: f32| (1.0 - (1.0 - f64::from(rank)) * (1.0 - f64::from(score))) as f32;
        rank = Some(rank.map_or(score, either));
    };
    // Towards later words, a prefix is represented by the last lexeme that it matches.
    let mut earlier: SmallVec<[&WordEntry; 8]> = SmallVec::new();
    for lexemes in words.iter().map(|word| vector.matching_lexemes(word)) {
        for lexeme in lexemes {
            earlier.iter().for_each(|other| pair_scores(weights, lexeme, other, &mut combine));
        }
        earlier.extend(lexemes.last());
    }
    rank.unwrap_or(MIN_RANK)
}

fn nearness(distance: u16) -> f32 {
    static BY_DISTANCE: LazyLock<[f32; 101]> = LazyLock::new(|| {
        std::array::from_fn(|n| (1.0 / (1.005 + 0.05 * f64::from(n as f32 / 1.5 - 2.0).exp())) as f32)
    });
    BY_DISTANCE.get(usize::from(distance)).copied().unwrap_or(1e-30)
}

/// Returns the document length in words, estimated from the stored positions.
fn length(vector: &TsVector) -> f64 {
    vector.entries().iter().map(|lexeme| lexeme.places.len().max(1)).sum::<usize>() as f64
}

/// Implements `ts_rank`. `by` is the normalization bitmask.
#[must_use]
pub fn rank(weights: &[f32; 4], vector: &TsVector, query: &TsQuery, by: i32) -> f32 {
    let Some(root) = query.root.as_ref().filter(|_| !vector.entries().is_empty()) else { return 0.0 };
    let words = words(root);
    let mut rank = match root {
        Node::All(_) | Node::Phrase(_) if words.len() > 1 => by_nearness(weights, vector, &words),
        _ => by_places(weights, vector, &words),
    };
    if by == 0 {
        return rank;
    }
    let unique = vector.entries().len() as f64;
    let mut divide = |is_wanted: i32, by_what: f64| {
        if by & is_wanted != 0 {
            rank = (f64::from(rank) / by_what) as f32;
        }
    };
    divide(norm::LOG_LENGTH, (length(vector) + 1.0).log2());
    divide(norm::LENGTH, length(vector));
    divide(norm::UNIQUE, unique);
    divide(norm::LOG_UNIQUE, (unique + 1.0).log2());
    if by & norm::ITSELF != 0 { rank / (rank + 1.0) } else { rank }
}

/// An occurrence in the document of a lexeme that matches the query.
pub(super) struct Occurrence {
    pub(super) place: LexemePosition,
    /// An identifier of the lexeme, used to merge duplicate occurrences.
    pub(super) lexeme: usize,
    /// The indexes of the query words that the occurrence matches.
    pub(super) words: Vec<usize>,
}

/// Returns the covers in document order. A cover is a minimal range of occurrences that satisfies the query.
fn covers<'s>(root: &Node, words: &[&QueryOperand], spots: &'s [Occurrence]) -> Vec<Cover<'s>> {
    let from = |start: usize| {
        let last = extend_until_match(root, words, spots, start..spots.len())?;
        let first = extend_until_match(root, words, spots, (start..last + 1).rev()).unwrap_or(start);
        Some((first, last))
    };
    let ranges = std::iter::successors(from(0), |(first, _)| from(first + 1));
    ranges.map(|(first, last)| Cover(&spots[first..=last])).collect()
}

/// The occurrences in a cover, of which there is at least one.
struct Cover<'s>(&'s [Occurrence]);

impl Cover<'_> {
    fn ends(&self) -> (u16, u16) {
        (self.0[0].place.position(), self.0[self.0.len() - 1].place.position())
    }

    fn middle(&self) -> f64 {
        let (start, end) = self.ends();
        f64::midpoint(start.into(), end.into())
    }

    /// Returns the harmonic mean of the weights, divided by one more than the number of other words in the cover.
    fn density(&self, weights: &[f32; 4]) -> f64 {
        let inverse = |spot: &Occurrence| 1.0 / f64::from(weights[usize::from(spot.place.weight())]);
        let mean = self.0.len() as f64 / self.0.iter().map(inverse).sum::<f64>();
        let ((start, end), gaps) = (self.ends(), self.0.len() - 1);
        // Positions saturate in long documents, and then the number must be estimated.
        let others = usize::from(end - start).checked_sub(gaps).unwrap_or(gaps / 2);
        mean / (1 + others) as f64
    }
}

/// Adds occurrences in the given order until they satisfy the query, and returns the index of the last one added.
pub(super) fn extend_until_match(
    root: &Node,
    words: &[&QueryOperand],
    spots: &[Occurrence],
    order: impl Iterator<Item = usize>,
) -> Option<usize> {
    sextant_resources::checkpoint();
    let mut seen: Vec<Vec<u16>> = vec![Vec::new(); words.len()];
    for n in order {
        for word in &spots[n].words {
            seen[*word].push(spots[n].place.position());
        }
        let look_up = |word: &QueryOperand, wants_places: bool| {
            let own = words.iter().position(|other| std::ptr::eq(*other, word)).unwrap_or_default();
            match seen[own].is_empty() {
                true => WordLookup::No,
                false if wants_places => {
                    let mut ends = seen[own].clone();
                    ends.sort_unstable();
                    ends.dedup();
                    WordLookup::At(ends)
                }
                false => WordLookup::Somewhere,
            }
        };
        if holds(root, &look_up) {
            return Some(n);
        }
    }
    None
}

/// Returns the occurrences of the query words, sorted by position.
fn spots(vector: &TsVector, words: &[&QueryOperand]) -> Vec<Occurrence> {
    let mut spots: Vec<Occurrence> = Vec::new();
    for (n, word) in words.iter().enumerate() {
        for lexeme in vector.matching_lexemes(word) {
            let own = std::ptr::from_ref(lexeme).addr();
            let counts =
                |place: &&LexemePosition| word.weights == 0 || word.weights & 1 << place.weight() != 0;
            let places = lexeme.places.iter().filter(counts);
            spots.extend(places.map(|place| Occurrence { place: *place, lexeme: own, words: vec![n] }));
        }
    }
    spots.sort_by_key(|spot| (spot.place.position(), spot.place.weight(), spot.lexeme));
    spots.dedup_by(|spot, before| {
        let is_same = (spot.place, spot.lexeme) == (before.place, before.lexeme);
        if is_same {
            before.words.append(&mut spot.words);
        }
        is_same
    });
    spots
}

/// Implements `ts_rank_cd`, the cover density ranking, in which shorter covers score higher.
#[must_use]
pub fn rank_cover_density(weights: &[f32; 4], vector: &TsVector, query: &TsQuery, by: i32) -> f32 {
    let Some(root) = &query.root else { return 0.0 };
    let mut words = Vec::new();
    root.for_each_operand(&mut |word| words.push(word));
    let spots = spots(vector, &words);
    let covers = covers(root, &words, &spots);
    let mut rank = covers.iter().fold(0.0, |sum, cover| sum + cover.density(weights));
    let distances = covers.windows(2).map(|pair| pair[1].middle() - pair[0].middle());
    let nearness: f64 = distances.filter(|distance| *distance > 0.0).map(f64::recip).sum();
    let (unique, length) = (vector.entries().len() as f64, length(vector));
    let mut divide = |is_wanted: i32, by_what: f64| {
        if by & is_wanted != 0 && by_what > 0.0 {
            rank /= by_what;
        }
    };
    divide(norm::LOG_LENGTH, (length + 1.0).ln());
    divide(norm::LENGTH, length);
    if nearness > 0.0 {
        divide(norm::DISTANCE, covers.len() as f64 / nearness);
    }
    divide(norm::UNIQUE, unique);
    divide(norm::LOG_UNIQUE, (unique + 1.0).log2());
    (if by & norm::ITSELF != 0 { rank / (rank + 1.0) } else { rank }) as f32
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The expected results come from PostgreSQL 15.
    #[test]
    fn ranks_are_those_of_postgresql() {
        let vector = "a:1,5 b:2B c:9A d:3";
        for (vector, query, plain, covers) in [
            (vector, "a & b", 0.354_329_26, 0.213_333_34),
            (vector, "a | b", 0.159_580_87, 0.6),
            (vector, "a <-> b", 0.354_329_26, 0.16),
            (vector, "a", 0.075_990_885, 0.2),
            ("a b c", "a & b", 1e-16, 0.0),
            (vector, "a & !z", 1e-20, 0.2),
            ("a:1,5 ab:2B c:9A d:3", "a:* & c", 0.481_599_84, 0.045_454_547),
            (vector, "z", 0.0, 0.0),
            ("a:1,5,7,30 b:2B,8,40 c:9A,35 d:3", "a & (b | c) & d", 0.983_335_9, 0.233_333_33),
        ] {
            let (vector, query) = (TsVector::parse(vector).unwrap(), TsQuery::parse(query).unwrap());
            let close = |a: f32, b: f32| (a - b).abs() <= b.abs() * 1e-6;
            let got = (
                rank(&DEFAULT_WEIGHTS, &vector, &query, 0),
                rank_cover_density(&DEFAULT_WEIGHTS, &vector, &query, 0),
            );
            assert!(close(got.0, plain) && close(got.1, covers), "{query:?}: {got:?}");
        }
    }
}
