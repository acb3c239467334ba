//! Relevance ranking (`ts_rank`, `ts_rank_cd`), using PostgreSQL's formulas.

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

/// Ranks by how often the query words occur, counting the highest-weighted position first (`calc_rank_or`).
fn by_places(weights: &[f32; 4], vector: &TsVector, words: &[&QueryOperand]) -> f32 {
    let mut rank = 0.0_f32;
    for lexeme in words.iter().flat_map(|word| vector.matching_lexemes(word)) {
        let (mut sum, mut best, mut best_at) = (0.0_f32, -1.0_f32, 0);
        for (n, place) in places(lexeme, &LexemePosition::new(0, 0)).iter().enumerate() {
            let weight = weights[usize::from(place.weight())];
            sum += weight / ((n + 1) * (n + 1)) as f32;
            if weight > best {
                (best, best_at) = (weight, n);
            }
        }
        let rest = f64::from(best + sum - best / ((best_at + 1) * (best_at + 1)) as f32);
        // The divisor is the sum of 1/n² over all n.
        rank = (f64::from(rank) + rest / 1.644_934_066_85) as f32;
    }
    if words.is_empty() { rank } else { rank / words.len() as f32 }
}

/// Ranks by how close the query words are to each other (`calc_rank_and`).
fn by_nearness(weights: &[f32; 4], vector: &TsVector, words: &[&QueryOperand]) -> f32 {
    if words.len() < 2 {
        return by_places(weights, vector, words);
    }
    let nowhere = LexemePosition::new(usize::from(POSITION_MAX), 0);
    let weight = |place: &LexemePosition| weights[usize::from(place.weight())];
    let mut rank = -1.0_f32;
    let mut before: SmallVec<[(&[LexemePosition], bool); 8]> = SmallVec::new();
    for word in words {
        let mut own = None;
        for lexeme in vector.matching_lexemes(word) {
            let (here, is_bare) = (places(lexeme, &nowhere), lexeme.places.is_empty());
            for (there, other_is_bare) in &before {
                for (a, b) in here.iter().flat_map(|a| there.iter().map(move |b| (a, b))) {
                    let distance = match a.position().abs_diff(b.position()) {
                        0 if is_bare || *other_is_bare => POSITION_MAX + 1,
                        0 => continue,
                        distance => distance,
                    };
                    let near = f64::from(weight(a) * weight(b) * nearness(distance)).sqrt() as f32;
                    rank = match rank < 0.0 {
                        true => near,
                        false => (1.0 - (1.0 - f64::from(rank)) * (1.0 - f64::from(near))) as f32,
                    };
                }
            }
            own = Some((here, is_bare));
        }
        before.extend(own);
    }
    rank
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
        Node::All(_) | Node::Phrase(_) => by_nearness(weights, vector, &words),
        _ => by_places(weights, vector, &words),
    };
    if rank < 0.0 {
        rank = MIN_RANK;
    }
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

/// Finds the next cover, a minimal range of occurrences that satisfies the query. Returns its first and last index, and where to
/// resume the search.
fn cover(
    root: &Node,
    words: &[&QueryOperand],
    spots: &[Occurrence],
    from: usize,
) -> Option<(usize, usize, usize)> {
    let mut from = from;
    loop {
        let last = extend_until_match(root, words, spots, from..spots.len())?;
        let first = extend_until_match(root, words, spots, (from..last + 1).rev()).unwrap_or(from);
        if spots[first].place.position() <= spots[last].place.position() {
            return Some((first, last, first + 1));
        }
        from += 1;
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
    let (mut rank, mut from) = (0.0_f64, 0);
    let (mut covers, mut nearness, mut middle_before) = (0.0_f64, 0.0_f64, 0.0_f64);
    while let Some((first, last, next)) = cover(root, &words, &spots, from) {
        let worth = |spot: &Occurrence| 1.0 / f64::from(weights[usize::from(spot.place.weight())]);
        let count = last - first;
        let sum: f64 = spots[first..=last].iter().map(worth).sum();
        let (start, end) = (spots[first].place.position(), spots[last].place.position());
        // Count the non-query words in the cover. Positions saturate in long documents, and then the count
        // must be estimated.
        let between = usize::from(end - start).checked_sub(count).unwrap_or(count / 2);
        rank += (count + 1) as f64 / sum / (1 + between) as f64;
        let middle = f64::from(u32::from(start) + u32::from(end)) / 2.0;
        if covers > 0.0 && middle > middle_before {
            nearness += 1.0 / (middle - middle_before);
        }
        (middle_before, covers, from) = (middle, covers + 1.0, next);
    }
    let (unique, length) = (vector.entries().len() as f64, length(vector));
    let mut divide = |is_wanted: i32, by_what: f64| {
        if by & is_wanted != 0 && by_what > 0.0 {
            rank /= by_what;
        }
    };
    divide(norm::LOG_LENGTH, (length + 1.0).ln());
    divide(norm::LENGTH, length);
    if nearness > 0.0 {
        divide(norm::DISTANCE, covers / nearness);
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
