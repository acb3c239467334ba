//! The `tid` type, which holds a row's number within its table. As in PostgreSQL, it is written as a block and an offset, but here
//! a block is simply 128 consecutive row numbers. A value that names no row, such as the range bound `(5,0)`, is a negative
//! number that holds its block and offset.

use std::cmp::Ordering;

use crate::{SqlError, SqlResult};

const ROWS_PER_BLOCK: i64 = 128;

/// Splits a row number into a block number and a 1-based offset.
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

/// Returns the first row number whose `tid` is greater than `bound`, or equal to it if `is_included`.
#[must_use]
pub fn first_row_from(bound: i64, is_included: bool) -> u64 {
    let (block, offset) = to_block_and_offset(bound);
    let rows_before = (i64::from(offset) - i64::from(is_included)).clamp(0, ROWS_PER_BLOCK);
    (i64::from(block) * ROWS_PER_BLOCK + rows_before).unsigned_abs()
}

/// Converts a block number and an offset to a row number, or to a negative number if the offset is out of range.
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
