//! The `pg_lsn` type. An LSN is unsigned, and is held in a [`Datum::Int8`] with its top bit flipped so that it sorts like a
//! `bigint`.

pub use sextant_pgwire::lsn::{format_lsn, parse_lsn};

use crate::{Datum, SqlError, SqlResult};

const SIGN: u64 = 1 << 63;

/// Converts an LSN to a datum.
#[must_use]
pub fn lsn_to_datum(place: u64) -> Datum {
    Datum::Int8((place ^ SIGN).cast_signed())
}

/// Recovers the LSN from the integer held in its datum.
#[must_use]
pub fn lsn_from_stored(value: i64) -> u64 {
    value.cast_unsigned() ^ SIGN
}

pub(crate) fn text(value: i64) -> String {
    format_lsn(lsn_from_stored(value))
}

pub(crate) fn parse(text: &str) -> SqlResult<Datum> {
    parse_lsn(text).map(lsn_to_datum).ok_or_else(|| SqlError::invalid_text("pg_lsn", text))
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `lsn_from_stored`")]
pub use self::lsn_from_stored as place;
#[deprecated(since = "0.3.0", note = "renamed to `lsn_to_datum`")]
pub use self::lsn_to_datum as lsn;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn places_are_written_and_read_as_postgresql_does() {
        for shown in ["0/0", "1/9A5B3C0", "FFFFFFFF/FFFFFFFF"] {
            let Datum::Int8(value) = parse(shown).unwrap() else { panic!("another value") };
            assert_eq!(text(value), shown);
        }
        for wrong in ["", "1", "1/", "/1", "1/123456789", "x/1", "-1/0", " 1/0", "+1/0"] {
            assert_eq!(parse(wrong).unwrap_err().sqlstate, "22P02", "{wrong}");
        }
    }

    #[test]
    fn their_order_is_that_of_their_integers() {
        let value = |place| lsn_to_datum(place).as_i64();
        assert!(
            value(0) < value(1) && value(u64::MAX >> 1) < value(1 << 63) && value(1 << 63) < value(u64::MAX)
        );
    }
}
