//! Random access to the stored form of a value.

use std::ops::Range;

use crate::SqlResult;

/// A compression method for large values.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Compression {
    /// Zstandard. SQL knows it by the name of PostgreSQL's default method, `pglz`.
    #[default]
    Zstd,
    Lz4,
}

impl Compression {
    #[must_use]
    pub fn sql_name(self) -> &'static str {
        match self {
            Compression::Zstd => "pglz",
            Compression::Lz4 => "lz4",
        }
    }
}

/// The uncompressed bytes of a value.
pub trait ByteSource: Send {
    fn byte_count(&self) -> usize;

    /// Fails with XX001 if the range is not within the value.
    fn bytes(&mut self, range: Range<usize>) -> impl Future<Output = SqlResult<&[u8]>> + Send;
}

/// A large value. The methods that count characters apply only to text.
pub trait LargeSource: ByteSource {
    fn char_count(&mut self) -> impl Future<Output = SqlResult<usize>> + Send;

    /// Returns the byte offset of character `n` (0-based), or the value's length if there is no such character.
    fn char_offset(&mut self, n: usize) -> impl Future<Output = SqlResult<usize>> + Send;

    /// Returns the method and the stored size in bytes, if the value is compressed.
    fn compression(&mut self) -> impl Future<Output = SqlResult<Option<(Compression, usize)>>> + Send;
}
