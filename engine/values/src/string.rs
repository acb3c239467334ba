//! The in-memory form of strings.

use std::borrow::{Borrow, Cow};
use std::fmt::{self, Write};
use std::ops::Deref;
use std::sync::Arc;

use ecow::EcoString;

use crate::datum::check_growth;
use crate::{SqlError, SqlResult, sqlstate};

/// The string of a [`Datum`](crate::Datum). Up to 15 bytes are held inline. A longer string is shared
/// between its clones, and is copied only if it changes while it is shared.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Text(EcoString);

/// Like `<[u8]>::is_ascii`, which tests the end of a string, and thus all of a short one, byte by byte.
#[inline]
pub(crate) fn is_ascii(bytes: &[u8]) -> bool {
    let Some(last) = bytes.last_chunk::<8>() else {
        return bytes.iter().fold(0, |all, byte| all | byte) < 0x80;
    };
    let words = bytes.as_chunks::<8>().0.iter();
    words.fold(u64::from_ne_bytes(*last), |all, word| all | u64::from_ne_bytes(*word)) & 0x8080_8080_8080_8080
        == 0
}

/// Checks that bytes are UTF-8. Most strings are short and ASCII, for which the full check costs several times as much.
#[inline]
#[must_use]
pub fn as_utf8(bytes: &[u8]) -> Option<&str> {
    if is_ascii(bytes) {
        // SAFETY: ASCII is UTF-8.
        return Some(unsafe { std::str::from_utf8_unchecked(bytes) });
    }
    std::str::from_utf8(bytes).ok()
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

    /// Replaces the contents, and reuses the memory unless it is shared.
    #[inline]
    pub fn assign(&mut self, text: &str) {
        if text.len() > self.0.capacity() {
            *self = Text::from(text);
            return;
        }
        if self.0.capacity() <= EcoString::INLINE_LIMIT {
            self.0 = EcoString::inline(text);
            return;
        }
        self.0.clear();
        self.0.push_str(text);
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
        Text::concat(&[text])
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
