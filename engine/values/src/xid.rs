//! The `xid8` type, a transaction ID that never wraps around, and the `pg_snapshot` type, which records the transactions visible
//! to a statement.
//!
//! An xid8 is unsigned, and is held in an order-preserving signed integer like an LSN in [`crate::lsn_to_datum`]. A snapshot is held in its
//! text form.

use crate::lsn::{lsn_from_stored, lsn_to_datum};
use crate::{Datum, SqlError, SqlResult};

/// Converts a transaction ID to an xid8 datum.
#[must_use]
pub fn xid8_to_datum(number: u64) -> Datum {
    lsn_to_datum(number)
}

/// Recovers the transaction ID from the integer held in an xid8 datum.
#[must_use]
pub fn xid8_from_stored(value: i64) -> u64 {
    lsn_from_stored(value)
}

pub(crate) fn parse(text: &str) -> SqlResult<Datum> {
    text.trim().parse().map(xid8_to_datum).map_err(|_| SqlError::invalid_text("xid8", text))
}

/// A parsed `pg_snapshot`. Transactions below `xmin` are visible, those from `xmax` on are not, and those in between are visible
/// unless listed in `running`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PgSnapshot {
    /// Every transaction below this ID is either visible or rolled back.
    pub xmin: u64,
    /// No transaction at or above this ID is visible.
    pub xmax: u64,
    /// The in-progress transactions between `xmin` and `xmax`, in ascending order.
    pub running: Vec<u64>,
}

impl PgSnapshot {
    /// Parses the text form `xmin:xmax:a,b,c`.
    pub(crate) fn parse(text: &str, ty: &str) -> SqlResult<PgSnapshot> {
        let read = || {
            let mut parts = text.splitn(3, ':');
            let (xmin, xmax) = (parts.next()?.parse().ok()?, parts.next()?.parse().ok()?);
            let list = parts.next()?;
            let running = list.split(',').filter(|_| !list.is_empty()).map(|id| id.parse().ok());
            let mut running: Vec<u64> = running.collect::<Option<_>>()?;
            running.dedup();
            let is_between = |id: &u64| (xmin..xmax).contains(id);
            let is_sound = xmin > 0 && xmin <= xmax && running.iter().all(is_between) && running.is_sorted();
            is_sound.then_some(PgSnapshot { xmin, xmax, running })
        };
        read().ok_or_else(|| SqlError::invalid_text(ty, text))
    }

    /// Parses a snapshot datum, whose text was validated on input.
    #[must_use]
    pub fn from_datum(value: &Datum) -> PgSnapshot {
        let read = PgSnapshot::parse(value.as_str().unwrap_or_default(), "pg_snapshot");
        read.unwrap_or(PgSnapshot { xmin: 1, xmax: 1, running: Vec::new() })
    }

    /// Whether the transaction's changes are visible in this snapshot.
    #[must_use]
    pub fn is_visible(&self, id: u64) -> bool {
        id < self.xmin || id < self.xmax && self.running.binary_search(&id).is_err()
    }

    /// Returns PostgreSQL's binary form of the snapshot.
    pub(crate) fn encode(&self) -> Vec<u8> {
        let numbers = [self.xmin, self.xmax].into_iter().chain(self.running.iter().copied());
        let count = (self.running.len() as u32).to_be_bytes();
        count.into_iter().chain(numbers.flat_map(u64::to_be_bytes)).collect()
    }

    pub(crate) fn decode(bytes: &[u8], ty: &str) -> SqlResult<PgSnapshot> {
        let unsound =
            || SqlError::new(crate::sqlstate::INVALID_BINARY, format!("invalid external {ty} data"));
        let (count, numbers) = bytes.split_first_chunk::<4>().ok_or_else(unsound)?;
        let (numbers, rest) = numbers.as_chunks::<8>();
        if !rest.is_empty() || numbers.len() as u64 != u64::from(u32::from_be_bytes(*count)) + 2 {
            return Err(unsound());
        }
        let numbers: Vec<u64> = numbers.iter().map(|bytes| u64::from_be_bytes(*bytes)).collect();
        let seen = PgSnapshot { xmin: numbers[0], xmax: numbers[1], running: numbers[2..].to_vec() };
        PgSnapshot::parse(&seen.to_string(), ty).map_err(|_| unsound())
    }
}

impl std::fmt::Display for PgSnapshot {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let mut digits = itoa::Buffer::new();
        for id in [self.xmin, self.xmax] {
            f.write_str(digits.format(id))?;
            f.write_str(":")?;
        }
        self.running.iter().enumerate().try_for_each(|(n, id)| {
            f.write_str(if n > 0 { "," } else { "" })?;
            f.write_str(digits.format(*id))
        })
    }
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `PgSnapshot`")]
pub use self::PgSnapshot as SeenIds;
#[deprecated(since = "0.3.0", note = "renamed to `xid8_from_stored`")]
pub use self::xid8_from_stored as number;
#[deprecated(since = "0.3.0", note = "renamed to `xid8_to_datum`")]
pub use self::xid8_to_datum as xid8;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn snapshots_are_read_and_written_as_postgresql_does() {
        for text in ["12:13:", "12:18:14,16", "1:1:"] {
            let seen = PgSnapshot::parse(text, "pg_snapshot").unwrap();
            assert_eq!(seen.to_string(), text);
            assert_eq!(PgSnapshot::decode(&seen.encode(), "pg_snapshot").unwrap(), seen);
        }
        for wrong in ["", "12", "12:13", "31:12:", "0:1:", "12:16:14,13", "12:16:16", "12:16:x", "12:16:14,"]
        {
            assert_eq!(PgSnapshot::parse(wrong, "pg_snapshot").unwrap_err().sqlstate, "22P02", "{wrong}");
        }
        assert!(PgSnapshot::decode(&[0, 0, 0, 9, 1], "pg_snapshot").is_err());
    }

    #[test]
    fn what_runs_is_not_seen() {
        let seen = PgSnapshot::parse("12:18:14,16", "pg_snapshot").unwrap();
        assert_eq!(
            [11, 12, 14, 15, 16, 17, 18].map(|id| seen.is_visible(id)),
            [true, true, false, true, false, true, false]
        );
    }
}
