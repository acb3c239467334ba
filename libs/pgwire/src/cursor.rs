//! A bounds-checked reader for message bodies.

use super::frontend::MessageError;

/// A reader over the unread part of a message body.
#[derive(Debug, Clone, Copy)]
pub struct Cursor<'a> {
    rest: &'a [u8],
}

impl<'a> Cursor<'a> {
    /// Creates a cursor at the start of `body`.
    #[must_use]
    pub fn new(body: &'a [u8]) -> Cursor<'a> {
        Cursor { rest: body }
    }

    /// Reads the next `len` bytes.
    ///
    /// # Errors
    /// [`MessageError::Malformed`] if fewer bytes remain.
    pub fn take(&mut self, len: usize) -> Result<&'a [u8], MessageError> {
        let (head, rest) = self
            .rest
            .split_at_checked(len)
            .ok_or(MessageError::Malformed("insufficient data left in message"))?;
        self.rest = rest;
        Ok(head)
    }

    /// Reads one byte.
    ///
    /// # Errors
    /// As [`Cursor::take`].
    pub fn u8(&mut self) -> Result<u8, MessageError> {
        Ok(self.take(1)?[0])
    }

    /// Reads a big-endian 16-bit number.
    ///
    /// # Errors
    /// As [`Cursor::take`].
    pub fn u16(&mut self) -> Result<u16, MessageError> {
        let bytes = self.take(2)?;
        Ok(u16::from_be_bytes([bytes[0], bytes[1]]))
    }

    /// Reads a big-endian 32-bit number.
    ///
    /// # Errors
    /// As [`Cursor::take`].
    pub fn i32(&mut self) -> Result<i32, MessageError> {
        let bytes = self.take(4)?;
        Ok(i32::from_be_bytes([bytes[0], bytes[1], bytes[2], bytes[3]]))
    }

    /// Reads a zero-terminated string.
    ///
    /// # Errors
    /// [`MessageError::Malformed`] if the terminator is missing, [`MessageError::Encoding`] if the string is not UTF-8.
    pub fn string(&mut self) -> Result<&'a str, MessageError> {
        // Most names of portals are empty.
        if let [0, rest @ ..] = self.rest {
            self.rest = rest;
            return Ok("");
        }
        let end = memchr(self.rest).ok_or(MessageError::Malformed("invalid string in message"))?;
        let bytes = self.take(end)?;
        self.take(1)?;
        std::str::from_utf8(bytes)
            .map_err(|error| MessageError::Encoding(invalid_utf8_byte(bytes, error.valid_up_to())))
    }

    /// Consumes and returns all remaining bytes.
    pub fn remainder(&mut self) -> &'a [u8] {
        std::mem::take(&mut self.rest)
    }

    /// Checks that the whole body has been read.
    ///
    /// # Errors
    /// [`MessageError::Malformed`] if bytes remain.
    pub fn expect_end(self) -> Result<(), MessageError> {
        if self.rest.is_empty() { Ok(()) } else { Err(MessageError::Malformed("invalid message format")) }
    }
}

fn memchr(bytes: &[u8]) -> Option<usize> {
    bytes.iter().position(|b| *b == 0)
}

/// Returns the first invalid UTF-8 byte, at index `at`, for the error message.
#[must_use]
pub fn invalid_utf8_byte(bytes: &[u8], at: usize) -> u8 {
    bytes.get(at).copied().unwrap_or(0)
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `invalid_utf8_byte`")]
pub use self::invalid_utf8_byte as bad_byte;
