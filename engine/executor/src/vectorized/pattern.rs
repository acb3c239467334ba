//! LIKE with patterns that are known before: pieces of text between `%`, looked for one after the other.

use sextant_values::like;

/// A pattern without `_` and without an escape.
#[derive(Debug)]
pub(super) enum Pattern {
    Pieces {
        /// What the text starts with.
        start: Vec<u8>,
        /// What comes behind it, in this order.
        between: Vec<Vec<u8>>,
        /// What it ends with; `None` without any `%`: the start is all.
        end: Option<Vec<u8>>,
    },
    /// Anything else.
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

    /// Whether a text matches; `None` where that is an error, or it is no text.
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

/// Where a piece, which is not empty, begins.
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
