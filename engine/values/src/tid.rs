//! The `tid` type, which names a version of a row ([decision 82](../../../docs/decisions/0082-ctid-names-a-row-version.md)). As in
//! PostgreSQL, it is written as a block and an offset. A block is 128 consecutive row numbers, and the offset is
//! `128 * stamp + position in the block + 1`. The stamp is 0 for a row's first version.
//!
//! The datum of a first version is the row's number. Any other value, such as the range bound `(5,0)`, is a negative number that
//! holds its block and offset.

use std::cmp::Ordering;

use crate::{SqlError, SqlResult};

const ROWS_PER_BLOCK: i64 = 128;
/// The highest stamp. All offsets stay below 32767, with which some clients end the range of a block.
pub const STAMP_MAX: u16 = 254;

/// Returns the `tid` of the version of a row that has this stamp.
#[must_use]
pub fn of_version(row: u64, stamp: u16) -> i64 {
    debug_assert!(stamp <= STAMP_MAX);
    if stamp == 0 {
        return row.cast_signed();
    }
    let (block, offset) = to_block_and_offset(row.cast_signed());
    from_block_and_offset(block, offset + stamp * ROWS_PER_BLOCK as u16)
}

/// Returns the number of the row whose version a `tid` names, or `None` if its offset is 0.
#[must_use]
#[inline]
pub fn row_number(tid: i64) -> Option<u64> {
    if tid >= 0 {
        return Some(tid.cast_unsigned());
    }
    let (block, offset) = to_block_and_offset(tid);
    let position = i64::from(offset.checked_sub(1)?) % ROWS_PER_BLOCK;
    Some((i64::from(block) * ROWS_PER_BLOCK + position).cast_unsigned())
}

/// Returns the number of the first row in the block of a `tid`.
#[must_use]
pub fn first_row_of_block(tid: i64) -> u64 {
    u64::from(to_block_and_offset(tid).0) * ROWS_PER_BLOCK.unsigned_abs()
}

/// Returns a number that sorts like the `tid`.
#[must_use]
pub fn sort_position(tid: i64) -> i64 {
    let (block, offset) = to_block_and_offset(tid);
    i64::from(block) << 16 | i64::from(offset)
}

/// Returns a SQL condition on `ctid` that every version of a row meets, and no other row.
#[must_use]
pub fn condition_for_any_version(row: u64) -> String {
    let (block, offset) = to_block_and_offset(row.cast_signed());
    format!(
        "ctid BETWEEN '({block},1)' AND '({block},{})' AND (ctid::text::point)[1]::int % {ROWS_PER_BLOCK} = {}",
        u16::MAX,
        i64::from(offset) % ROWS_PER_BLOCK
    )
}

/// Splits a `tid` into its block number and offset.
pub(crate) fn to_block_and_offset(row: i64) -> (u32, u16) {
    if row < 0 {
        return ((!row >> 16) as u32, !row as u16);
    }
    ((row / ROWS_PER_BLOCK) as u32, (row % ROWS_PER_BLOCK) as u16 + 1)
}

pub(crate) fn compare(a: i64, b: i64) -> Ordering {
    to_block_and_offset(a).cmp(&to_block_and_offset(b))
}

/// Returns the number of blocks that hold the rows with numbers up to `last_row`.
#[must_use]
pub fn block_count(last_row: u64) -> u64 {
    last_row / ROWS_PER_BLOCK.unsigned_abs() + 1
}

/// Returns the first row number all of whose versions have a `tid` greater than `bound`, or equal to it if `is_included`.
#[must_use]
pub fn first_row_from(bound: i64, is_included: bool) -> u64 {
    let (block, offset) = to_block_and_offset(bound);
    let rows_before = (i64::from(offset) - i64::from(is_included)).clamp(0, ROWS_PER_BLOCK);
    (i64::from(block) * ROWS_PER_BLOCK + rows_before).unsigned_abs()
}

/// Converts a block number and an offset to a `tid`.
pub(crate) fn from_block_and_offset(block: u32, offset: u16) -> i64 {
    match i64::from(offset) {
        offset @ 1..=ROWS_PER_BLOCK => i64::from(block) * ROWS_PER_BLOCK + offset - 1,
        offset => !(i64::from(block) << 16 | offset),
    }
}

/// Parses a tid literal such as `(0,1)`. As in PostgreSQL, text around the parentheses is ignored.
pub(crate) fn parse(text: &str) -> SqlResult<i64> {
    let parts = || text.split_once(')')?.0.split_once('(')?.1.split_once(',');
    let read = || {
        let (block, offset) = parts()?;
        // As in PostgreSQL's C code, a negative block number wraps around, so -1 is the last block.
        let block: i64 = block.trim().parse().ok()?;
        let block = u32::try_from(block).ok().or_else(|| i32::try_from(block).ok().map(|n| n as u32))?;
        Some(from_block_and_offset(block, offset.trim().parse().ok()?))
    };
    read().ok_or_else(|| SqlError::invalid_text("tid", text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_differ_and_stay_in_the_block_of_their_row() {
        let rows = [0, 1, 127, 128, 255, 1 << 38];
        let versions =
            rows.iter().flat_map(|row| (0..=STAMP_MAX).map(|stamp| (*row, of_version(*row, stamp))));
        let mut positions = std::collections::BTreeSet::new();
        for (row, tid) in versions {
            assert_eq!((row_number(tid), first_row_of_block(tid)), (Some(row), row / 128 * 128));
            assert!(positions.insert(sort_position(tid)));
        }
        assert_eq!(row_number(parse("(3,0)").unwrap()), None);
    }

    #[test]
    fn places_come_back() {
        for row in [0, 1, 127, 128, 1 << 38] {
            let (block, offset) = to_block_and_offset(row);
            assert_eq!(
                (from_block_and_offset(block, offset), parse(&format!("({block},{offset})")).unwrap()),
                (row, row)
            );
        }
        assert_eq!((parse(" ( 0 , 1 ) ").unwrap(), parse("(0,0)").unwrap()), (0, -1));
        assert!(parse("(0)").is_err() && parse("0,1").is_err());
    }
}
