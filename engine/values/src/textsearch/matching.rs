//! Matches a tsquery against a tsvector.
//!
//! Inside a phrase, word positions matter. There, each subquery evaluates to the positions where its matches end or, for a NOT, to
//! the complement of those positions.

use super::query::{Node, QueryOperand, TsQuery};
use super::vector::{LexemePosition, TsVector, WordEntry};

/// The result of looking up a query word in a document.
pub(super) enum WordLookup {
    No,
    /// The word occurs, but its positions are unknown or were not requested.
    Somewhere,
    /// The word occurs at these positions.
    At(Vec<u16>),
}

/// A function that looks up a query word. It returns positions only if the flag is true.
pub(super) type LookUp<'d> = dyn Fn(&QueryOperand, bool) -> WordLookup + 'd;

/// The positions at which a subquery of a phrase matches, like PostgreSQL's `ExecPhraseData`.
struct PhrasePositions {
    /// The end positions of the matches, in ascending order.
    ends: Vec<u16>,
    /// Whether the set is negated: the subquery matches at every position except `ends`.
    negated: bool,
    /// The number of positions that a match spans before its last word.
    width: u16,
}

enum PhraseMatch {
    No,
    Maybe,
    Yes(PhrasePositions),
}

impl TsQuery {
    /// Implements `vector @@ query`.
    #[must_use]
    pub fn matches(&self, vector: &TsVector) -> bool {
        self.root.as_ref().is_some_and(|root| holds(root, &|word, wants| vector.look_up(word, wants)))
    }
}

impl TsVector {
    /// Returns the lexemes that match a query word, either exactly or by prefix.
    pub(super) fn matching_lexemes(&self, word: &QueryOperand) -> &[WordEntry] {
        match word.prefix {
            true => self.entries_with_prefix(&word.text),
            false => self.entry(&word.text).map_or(&[][..], std::slice::from_ref),
        }
    }

    fn look_up(&self, word: &QueryOperand, wants_places: bool) -> WordLookup {
        sextant_resources::checkpoint();
        let meant = self.matching_lexemes(word);
        let counts = |place: &&LexemePosition| word.weights == 0 || word.weights & 1 << place.weight() != 0;
        // A stripped lexeme has no weights, so it satisfies any weight restriction.
        let is_bare = meant.iter().any(|lexeme| lexeme.places.is_empty());
        if !wants_places {
            let has =
                |lexeme: &WordEntry| word.weights == 0 || lexeme.places.iter().any(|place| counts(&place));
            return if is_bare || meant.iter().any(has) { WordLookup::Somewhere } else { WordLookup::No };
        }
        let places = meant.iter().flat_map(|lexeme| lexeme.places.iter().filter(counts));
        let mut ends: Vec<u16> = places.map(|place| place.position()).collect();
        match ends.is_empty() {
            true if is_bare => WordLookup::Somewhere,
            true => WordLookup::No,
            false => {
                ends.sort_unstable();
                ends.dedup();
                WordLookup::At(ends)
            }
        }
    }
}

/// Evaluates a query, using `look_up` to find its words.
pub(super) fn holds(node: &Node, look_up: &LookUp<'_>) -> bool {
    sextant_resources::checkpoint();
    match node {
        Node::Word(word) => !matches!(look_up(word, false), WordLookup::No),
        Node::Not(node) => !holds(node, look_up),
        Node::All(parts) => parts.iter().all(|part| holds(part, look_up)),
        Node::Any(parts) => parts.iter().any(|part| holds(part, look_up)),
        // A phrase cannot be verified without positions, so that counts as no match.
        Node::Phrase(_) => matches!(places(node, look_up), PhraseMatch::Yes(_)),
    }
}

fn places(node: &Node, look_up: &LookUp<'_>) -> PhraseMatch {
    sextant_resources::checkpoint();
    let fold = |parts: &[Node], pair: fn(PhraseMatch, PhraseMatch) -> PhraseMatch| {
        let mut parts = parts.iter().map(|part| places(part, look_up));
        let first = parts.next().unwrap_or(PhraseMatch::No);
        parts.fold(first, pair)
    };
    match node {
        Node::Word(word) => match look_up(word, true) {
            WordLookup::No => PhraseMatch::No,
            WordLookup::Somewhere => PhraseMatch::Maybe,
            WordLookup::At(ends) => PhraseMatch::Yes(PhrasePositions { ends, negated: false, width: 0 }),
        },
        Node::Not(node) => match places(node, look_up) {
            PhraseMatch::No => {
                PhraseMatch::Yes(PhrasePositions { ends: Vec::new(), negated: true, width: 0 })
            }
            PhraseMatch::Maybe => PhraseMatch::Maybe,
            PhraseMatch::Yes(found) => PhrasePositions { negated: !found.negated, ..found }.found(),
        },
        Node::All(parts) => fold(parts, |a, b| both(a, b, None)),
        Node::Any(parts) => fold(parts, either),
        Node::Phrase(parts) => {
            let mut before = PhraseMatch::No;
            for (n, (distance, part)) in parts.iter().enumerate() {
                let here = places(part, look_up);
                before = if n == 0 { here } else { both(before, here, Some(*distance)) };
                if matches!(before, PhraseMatch::No) {
                    break;
                }
            }
            before
        }
    }
}

/// Combines two operands of AND, which must match at the same position, or of a phrase operator, which must be `distance` apart.
fn both(left: PhraseMatch, right: PhraseMatch, distance: Option<u16>) -> PhraseMatch {
    let (left, right) = match (left, right) {
        (PhraseMatch::No, _) | (_, PhraseMatch::No) => return PhraseMatch::No,
        (PhraseMatch::Maybe, _) | (_, PhraseMatch::Maybe) => return PhraseMatch::Maybe,
        (PhraseMatch::Yes(left), PhraseMatch::Yes(right)) => (left, right),
    };
    let (shifts, width) = match distance {
        Some(distance) => {
            let shift = distance.saturating_add(right.width);
            ((shift, 0), shift.saturating_add(left.width))
        }
        None => aligned(&left, &right),
    };
    match (left.negated, right.negated) {
        (true, true) => merged(&left, &right, shifts, width, |a, b| a || b).complement(),
        (true, false) => merged(&left, &right, shifts, width, |a, b| !a && b).found(),
        (false, true) => merged(&left, &right, shifts, width, |a, b| a && !b).found(),
        (false, false) => merged(&left, &right, shifts, width, |a, b| a && b).found(),
    }
}

/// Combines two operands of OR inside a phrase.
fn either(left: PhraseMatch, right: PhraseMatch) -> PhraseMatch {
    let (left, right) = match (left, right) {
        (PhraseMatch::Maybe, _) | (_, PhraseMatch::Maybe) => return PhraseMatch::Maybe,
        (PhraseMatch::No, other) | (other, PhraseMatch::No) => return other,
        (PhraseMatch::Yes(left), PhraseMatch::Yes(right)) => (left, right),
    };
    let (shifts, width) = aligned(&left, &right);
    match (left.negated, right.negated) {
        (true, true) => merged(&left, &right, shifts, width, |a, b| a && b).complement(),
        (true, false) => merged(&left, &right, shifts, width, |a, b| a && !b).complement(),
        (false, true) => merged(&left, &right, shifts, width, |a, b| !a && b).complement(),
        (false, false) => merged(&left, &right, shifts, width, |a, b| a || b).found(),
    }
}

/// Returns the shifts that align the starts of two operands, and the width of the wider one.
fn aligned(left: &PhrasePositions, right: &PhrasePositions) -> ((u16, u16), u16) {
    let width = left.width.max(right.width);
    ((width - left.width, width - right.width), width)
}

/// Merges two shifted position lists. `keeps` decides on each position from whether it is in the left and in the right list.
fn merged(
    left: &PhrasePositions,
    right: &PhrasePositions,
    (by, other_by): (u16, u16),
    width: u16,
    keeps: fn(bool, bool) -> bool,
) -> PhrasePositions {
    let mut ends = Vec::new();
    let mut left = left.ends.iter().map(|at| at.saturating_add(by)).peekable();
    let mut right = right.ends.iter().map(|at| at.saturating_add(other_by)).peekable();
    while let Some(at) = left.peek().into_iter().chain(right.peek()).min().copied() {
        let (is_left, is_right) = (left.next_if_eq(&at).is_some(), right.next_if_eq(&at).is_some());
        if keeps(is_left, is_right) {
            ends.push(at);
        }
    }
    PhrasePositions { ends, negated: false, width }
}

impl PhrasePositions {
    fn found(self) -> PhraseMatch {
        if self.ends.is_empty() && !self.negated { PhraseMatch::No } else { PhraseMatch::Yes(self) }
    }

    /// Returns the complement: a match at every position except these.
    fn complement(self) -> PhraseMatch {
        PhraseMatch::Yes(PhrasePositions { negated: true, ..self })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The expected results come from PostgreSQL 15.
    #[test]
    fn phrases_look_at_places() {
        for (vector, query, expected) in [
            ("a:1 b:2 c:3 a:4", "a & !d | e", true),
            ("a:1 b:2", "a <-> b", true),
            ("a:1 b:3", "a <-> b", false),
            ("a:1 b:3", "a <2> b", true),
            ("a:1 b:2 c:3", "a <-> b <-> c", true),
            ("a:1 b:2 c:3", "a <-> (b <-> c)", true),
            ("a:1 b:2 c:3", "a <2> (b <-> c)", false),
            ("a:1 b:2", "!a <-> b", false),
            ("a:1 b:3", "!a <-> b", true),
            ("a:1 b:2", "a <-> !c", true),
            ("a:1 b:2", "(a | c) <-> b", true),
            ("a:1 b:2", "(a & c) <-> b", false),
            ("a b", "a <-> b", false),
            ("a b", "a:A & b", true),
            ("a:1B b:2", "a:A", false),
            ("a:1B b:2", "a:AB & b", true),
            ("abc:1", "ab:*", true),
            ("abc:1", "ab", false),
            ("a:1", "", false),
        ] {
            let matches = TsQuery::parse(query).unwrap().matches(&TsVector::parse(vector).unwrap());
            assert_eq!(matches, expected, "{vector} @@ {query}");
        }
    }
}
