//! The in-memory form of strings.

use std::borrow::{Borrow, Cow};
use std::fmt::{self, Write};
use std::ops::Deref;
use std::sync::Arc;

use ecow::EcoString;

use crate::growth::check_growth;
use crate::{SqlError, SqlResult, sqlstate};

/// The string of a [`Datum`](crate::Datum). Up to 15 bytes are held inline. A longer string is shared
/// between its clones, and is copied only if it changes while it is shared.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Text(EcoString);

/// Like `<[u8]>::is_ascii`, which tests a short string byte by byte. This reads it as two words that may overlap.
#[inline(always)]
pub(crate) fn is_ascii(bytes: &[u8]) -> bool {
    let bits = if let (Some(first), Some(last)) = (bytes.first_chunk::<8>(), bytes.last_chunk::<8>()) {
        let front = if bytes.len() > 16 { bits_of_words(bytes) } else { u64::from_ne_bytes(*first) };
        front | u64::from_ne_bytes(*last)
    } else if let (Some(first), Some(last)) = (bytes.first_chunk::<4>(), bytes.last_chunk::<4>()) {
        u64::from(u32::from_ne_bytes(*first) | u32::from_ne_bytes(*last))
    } else if let (Some(first), Some(last)) = (bytes.first(), bytes.last()) {
        u64::from(*first | bytes[bytes.len() / 2] | *last)
    } else {
        0
    };
    bits & 0x8080_8080_8080_8080 == 0
}

/// Returns the bitwise OR of all whole words.
#[inline(never)]
fn bits_of_words(bytes: &[u8]) -> u64 {
    bytes.as_chunks::<8>().0.iter().fold(0, |all, word| all | u64::from_ne_bytes(*word))
}

/// Checks that bytes are UTF-8. Most strings are short and ASCII, for which the full check costs several times as much.
#[inline(always)]
#[must_use]
pub fn as_utf8(bytes: &[u8]) -> Option<&str> {
    if is_ascii(bytes) {
        // SAFETY: ASCII is UTF-8.
        return Some(unsafe { std::str::from_utf8_unchecked(bytes) });
    }
    std::str::from_utf8(bytes).ok()
}

/// Returns the byte of a `"char"` value or string: the decoded octal escape, such as `\101`, or else the first byte.
pub(crate) fn char_byte(text: &str) -> u8 {
    match text.as_bytes() {
        [b'\\', high @ b'0'..=b'3', middle @ b'0'..=b'7', low @ b'0'..=b'7'] => {
            (high - b'0') << 6 | (middle - b'0') << 3 | (low - b'0')
        }
        [first, ..] => *first,
        [] => 0,
    }
}

impl Text {
    /// The maximum size of a string in bytes, which is PostgreSQL's limit for a value.
    pub(crate) const BYTES_MAX: usize = 1 << 30;

    /// Concatenates strings with at most one allocation.
    #[inline]
    #[must_use]
    pub fn concat(parts: &[&str]) -> Text {
        let mut text = Text::with_capacity(parts.iter().map(|part| part.len()).sum());
        for part in parts {
            text.push_str(part);
        }
        text
    }

    /// Formats a value without an intermediate `String`.
    pub(crate) fn from_display(value: &impl fmt::Display) -> Text {
        let mut text = Text::default();
        // Writing to a string cannot fail.
        let _ = write!(text, "{value}");
        text
    }

    #[inline]
    pub(crate) fn with_capacity(bytes: usize) -> Text {
        Text(EcoString::with_capacity(bytes))
    }

    #[inline]
    #[must_use]
    pub fn as_str(&self) -> &str {
        self.0.as_str()
    }

    pub(crate) fn make_mut(&mut self) -> &mut str {
        self.0.make_mut()
    }

    /// Whether the string owns no memory, and need not be dropped.
    #[inline]
    pub(crate) fn is_inline(&self) -> bool {
        self.0.is_inline()
    }

    /// Replaces the contents, and reuses the memory unless it is shared. The bytes go straight to their place, because
    /// moving a string that has just been written stalls the processor.
    #[inline(always)]
    pub fn assign(&mut self, text: &str) {
        self.clear_for(text.len());
        self.push_str(text);
    }

    /// Like [`Text::assign`], and appends `blanks` spaces.
    pub(crate) fn assign_padded(&mut self, text: &str, blanks: usize) {
        const BLANKS: &str = "                                                                ";
        self.clear_for(text.len() + blanks);
        self.push_str(text);
        let mut missing = blanks;
        while missing > 0 {
            let count = missing.min(BLANKS.len());
            self.push_str(&BLANKS[..count]);
            missing -= count;
        }
    }

    /// Empties the string, and makes room for `bytes`.
    #[inline(always)]
    fn clear_for(&mut self, bytes: usize) {
        if self.0.is_inline() && bytes <= EcoString::INLINE_LIMIT {
            self.0.clear();
        } else {
            self.clear_for_long(bytes);
        }
    }

    #[inline(never)]
    fn clear_for_long(&mut self, bytes: usize) {
        // A shared string loses its capacity here.
        self.0.clear();
        if bytes > self.0.capacity() {
            self.0 = EcoString::with_capacity(bytes);
        }
    }

    /// Appends without consulting the limits.
    #[inline]
    pub(crate) fn push_str(&mut self, tail: &str) {
        self.0.push_str(tail);
    }

    /// Appends `tail`. Unless the string is shared, the amortised time is that of copying `tail`.
    ///
    /// # Errors
    /// 54000 or 53200 if the result would be too large. The string is then unchanged.
    pub fn append(&mut self, tail: &str) -> SqlResult<()> {
        let bytes = self.len() + tail.len();
        if bytes > Text::BYTES_MAX {
            return Err(SqlError::new(sqlstate::PROGRAM_LIMIT, "requested length too large"));
        }
        check_growth(self.0.capacity(), bytes)?;
        self.push_str(tail);
        Ok(())
    }
}

impl Deref for Text {
    type Target = str;

    #[inline]
    fn deref(&self) -> &str {
        self.as_str()
    }
}

impl AsRef<str> for Text {
    fn as_ref(&self) -> &str {
        self
    }
}

impl Borrow<str> for Text {
    fn borrow(&self) -> &str {
        self
    }
}

impl From<&str> for Text {
    #[inline]
    fn from(text: &str) -> Text {
        // `EcoString::from` copies a long string byte by byte.
        EcoString::try_inline(text).map_or_else(|| Text::concat(&[text]), Text)
    }
}

macro_rules! from_string_types {
    ($($string:ty),*) => {$(
        impl From<$string> for Text {
            fn from(text: $string) -> Text {
                Text::from(&*text)
            }
        }
    )*};
}

from_string_types!(String, &mut str, Box<str>, Arc<str>, Cow<'_, str>);

impl From<Text> for Arc<str> {
    fn from(text: Text) -> Arc<str> {
        text.as_str().into()
    }
}

impl Write for Text {
    fn write_str(&mut self, tail: &str) -> fmt::Result {
        self.push_str(tail);
        Ok(())
    }
}

impl fmt::Debug for Text {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self.as_str(), f)
    }
}

impl fmt::Display for Text {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self.as_str(), f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_byte_outside_ascii_is_found_at_every_position() {
        for len in 0..40 {
            let mut bytes = vec![0x7f_u8; len];
            assert!(is_ascii(&bytes));
            for at in 0..len {
                bytes[at] = 0x80;
                assert!(!is_ascii(&bytes) && as_utf8(&bytes).is_none(), "{at} of {len}");
                bytes[at] = 0x7f;
            }
        }
    }

    #[test]
    fn padding_replaces_any_string_and_leaves_its_clones_alone() {
        for before in ["", "short", "longer than the inline limit"] {
            for blanks in [0, 12, 13, 64, 65, 200] {
                let mut text = Text::from(before);
                let clone = text.clone();
                text.assign_padded("äb", blanks);
                assert_eq!(text.as_str(), format!("äb{}", " ".repeat(blanks)));
                assert_eq!(clone.as_str(), before);
            }
        }
    }
}
