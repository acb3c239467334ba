//! Checked reads of stored bytes, for rows and for the values in them.

use crate::{SqlError, SqlResult};

#[cold]
pub(crate) fn corrupt_row_error() -> SqlError {
    SqlError::corrupt("row contents do not match its column layout")
}

#[inline(always)]
pub(crate) fn head<const N: usize>(bytes: &[u8]) -> SqlResult<[u8; N]> {
    bytes.first_chunk::<N>().copied().ok_or_else(corrupt_row_error)
}
