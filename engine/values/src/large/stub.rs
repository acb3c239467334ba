//! The stub that stands in a leaf for a row that is too wide even without its large values.
//!
//! The whole row, its *body*, is stored like a large value. The stub is a header followed by the usual tail. Its pointers are those
//! of the body's out-of-line values and, last, that of the body, so purge and table copies treat a stub like any other row.

use sextant_layout::row::{FLAG_LARGE_VALUES, FLAGS_MASK, header};

use super::{LargeRef, LargeValueInliner, put_pointers};

/// The column number of the body's pointer. It is also the stub's column count, so no layout decodes a stub by mistake.
pub const BODY_COLUMN: usize = !FLAGS_MASK as usize;
const HEADER: u16 = FLAG_LARGE_VALUES | !FLAGS_MASK;

#[inline]
#[must_use]
pub fn is_stub(row: &[u8]) -> bool {
    header(row) == Some(HEADER)
}

/// Turns an encoded row into a body, which always has a list of pointers.
pub fn make_body(row: &mut Vec<u8>) {
    if let Some(flags) = header(row).filter(|flags| flags & FLAG_LARGE_VALUES == 0) {
        row[..2].copy_from_slice(&(flags | FLAG_LARGE_VALUES).to_le_bytes());
        put_pointers(&[], row);
    }
}

/// Encodes the stub of a body that is stored at `at`. Returns `None` if the body is corrupt.
#[must_use]
pub fn encode(body: &[u8], at: LargeRef) -> Option<Vec<u8>> {
    let mut pointers = LargeValueInliner::new(body)?.unfetched_columns();
    pointers.retain(|(_, value)| !value.is_inline());
    pointers.push((BODY_COLUMN, at));
    let mut stub = HEADER.to_le_bytes().to_vec();
    put_pointers(&pointers, &mut stub);
    Some(stub)
}

/// Returns the pointer to the body, or `None` if the stub is corrupt.
#[must_use]
pub fn body_pointer(stub: &[u8]) -> Option<LargeRef> {
    let (column, at) = LargeValueInliner::new(stub)?.unfetched_columns().pop()?;
    (column == BODY_COLUMN).then_some(at)
}
