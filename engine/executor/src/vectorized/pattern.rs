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
    let Some(rest) = text.strip_prefix(start) else { return false };
    let Some(mut rest) = rest.strip_suffix(end) else { return false };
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
    let first = *piece.first()?;
    let last = text.len().checked_sub(piece.len())?;
    let mut from = 0;
    while from <= last {
        from += text[from..=last].iter().position(|byte| *byte == first)?;
        if text[from..].starts_with(piece) {
            return Some(from);
        }
        from += 1;
    }
    None
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn it_matches_as_like_does(text in "[abé%_]{0,8}", pattern in "[abé%_\\\\]{0,6}") {
            let ours = Pattern::new(&pattern).matches(text.as_bytes());
            prop_assert_eq!(ours, like(&text, &pattern, Some('\\'), false).ok());
        }
    }
}
