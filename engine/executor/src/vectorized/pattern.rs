//! LIKE with a constant pattern. The literal pieces between `%` signs are searched for in order.

use sextant_values::like;

/// A compiled LIKE pattern. Only patterns without `_` and escapes are split into pieces.
#[derive(Debug)]
pub(super) enum Pattern {
    Pieces {
        /// The required prefix.
        start: Vec<u8>,
        /// The substrings that must follow the prefix, in this order.
        between: Vec<Vec<u8>>,
        /// The required suffix. `None` if the pattern has no `%`, so that the text must equal `start`.
        end: Option<Vec<u8>>,
    },
    /// A pattern with `_` or an escape, which uses the general matcher.
    Other(String),
}

impl Pattern {
    pub(super) fn new(pattern: &str) -> Pattern {
        if pattern.contains(['_', '\\']) {
            return Pattern::Other(pattern.to_owned());
        }
        let mut pieces: Vec<Vec<u8>> = pattern.split('%').map(|piece| piece.as_bytes().to_vec()).collect();
        let end = if pieces.len() > 1 { pieces.pop() } else { None };
        let mut pieces = pieces.into_iter();
        let start = pieces.next().unwrap_or_default();
        Pattern::Pieces { start, between: pieces.filter(|piece| !piece.is_empty()).collect(), end }
    }

    /// Whether `text` matches. Returns `None` if matching fails with an error or the bytes are not UTF-8.
    pub(super) fn matches(&self, text: &[u8]) -> Option<bool> {
        match self {
            Pattern::Pieces { start, end: None, .. } => Some(text == start),
            Pattern::Pieces { start, between, end: Some(end) } => Some(has_pieces(text, start, between, end)),
            Pattern::Other(pattern) => like(std::str::from_utf8(text).ok()?, pattern, Some('\\'), false).ok(),
        }
    }
}

fn has_pieces(text: &[u8], start: &[u8], between: &[Vec<u8>], end: &[u8]) -> bool {
    // Comparing with an empty slice would still call `memcmp`.
    let rest = if start.is_empty() { Some(text) } else { text.strip_prefix(start) };
    let rest = if end.is_empty() { rest } else { rest.and_then(|rest| rest.strip_suffix(end)) };
    let Some(mut rest) = rest else { return false };
    for piece in between {
        match find(rest, piece) {
            Some(at) => rest = &rest[at + piece.len()..],
            None => return false,
        }
    }
    true
}

/// Returns the offset of the first occurrence of `piece`, which must not be empty.
fn find(text: &[u8], piece: &[u8]) -> Option<usize> {
    const ONES: u64 = u64::MAX / 255;
    let (first, last) = (*piece.first()?, *piece.last()?);
    let ends = text.get(piece.len() - 1..)?;
    let mut from = 0;
    // Test eight offsets at a time for the piece's first and last byte.
    for (a, b) in text.as_chunks().0.iter().zip(ends.as_chunks().0) {
        let differences = (u64::from_le_bytes(*a) ^ (ONES * u64::from(first)))
            | (u64::from_le_bytes(*b) ^ (ONES * u64::from(last)));
        let mut candidates = differences.wrapping_sub(ONES) & !differences & (ONES << 7);
        while candidates != 0 {
            let at = from + candidates.trailing_zeros() as usize / 8;
            if text[at..].starts_with(piece) {
                return Some(at);
            }
            candidates &= candidates - 1;
        }
        from += 8;
    }
    (from..ends.len()).find(|at| text[*at] == first && ends[*at] == last && text[*at..].starts_with(piece))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn a_piece_is_found_where_it_first_occurs(text in "[`abé]{0,40}", piece in "[`abé]{1,4}") {
            prop_assert_eq!(find(text.as_bytes(), piece.as_bytes()), text.find(&piece));
        }

        #[test]
        fn it_matches_as_like_does(text in "[abé%_]{0,8}", pattern in "[abé%_\\\\]{0,6}") {
            let ours = Pattern::new(&pattern).matches(text.as_bytes());
            prop_assert_eq!(ours, like(&text, &pattern, Some('\\'), false).ok());
        }
    }
}
