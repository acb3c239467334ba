//! Reads the fields of a message body, which are in network byte order.

use sextant_redo::Lsn;

use crate::{ClientError, ClientResult};

/// The unread part of a message.
pub(crate) struct Cursor<'a>(pub(crate) &'a [u8]);

fn truncated() -> ClientError {
    ClientError::protocol("a message is shorter than its fields")
}

pub(crate) fn utf8(bytes: &[u8]) -> ClientResult<&str> {
    std::str::from_utf8(bytes).map_err(|_| ClientError::protocol("a string is not valid UTF-8"))
}

impl<'a> Cursor<'a> {
    pub(crate) fn bytes(&mut self, count: usize) -> ClientResult<&'a [u8]> {
        self.0.split_off(..count).ok_or_else(truncated)
    }

    fn array<const N: usize>(&mut self) -> ClientResult<[u8; N]> {
        self.bytes(N)?.try_into().map_err(|_| truncated())
    }

    pub(crate) fn u8(&mut self) -> ClientResult<u8> {
        self.array().map(u8::from_be_bytes)
    }

    pub(crate) fn u16(&mut self) -> ClientResult<u16> {
        self.array().map(u16::from_be_bytes)
    }

    pub(crate) fn u32(&mut self) -> ClientResult<u32> {
        self.array().map(u32::from_be_bytes)
    }

    pub(crate) fn i64(&mut self) -> ClientResult<i64> {
        self.array().map(i64::from_be_bytes)
    }

    pub(crate) fn lsn(&mut self) -> ClientResult<Lsn> {
        self.array().map(u64::from_be_bytes).map(Lsn)
    }

    /// Reads the bytes before the next zero byte, and skips that.
    pub(crate) fn terminated(&mut self) -> ClientResult<&'a [u8]> {
        let text = self.bytes(self.0.iter().position(|byte| *byte == 0).ok_or_else(truncated)?)?;
        self.bytes(1).map(|_| text)
    }

    pub(crate) fn string(&mut self) -> ClientResult<&'a str> {
        utf8(self.terminated()?)
    }
}
