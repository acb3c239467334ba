//! Statement IDs in storage requests. The ID is part of the request ID ([`crate::frame`]), which storage nodes echo unchanged.
//! This lets the logs of the engine, its storage driver and the storage nodes be correlated without adding to the wire format.
//!
//! ```text
//! bit 63       a batch of log: it carries many statements' changes, and the driver defines the other bits
//! bits 32..63  the statement; zero if there is none, as for vacuum, and from older builds
//! bits 0..32   counts the connection's requests
//! ```

use std::fmt::{self, Display, Formatter};
use std::num::NonZeroU32;

/// The bit that marks the request ID of a log batch.
pub const BATCH_REQUEST_FLAG: u64 = 1 << 63;
const BITS: u32 = 31;

/// A statement's ID in all process logs. IDs are reused after two billion statements.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct StatementId(NonZeroU32);

impl StatementId {
    /// Creates an ID from the low 31 bits of `number`. Returns `None` if they are zero.
    #[must_use]
    pub fn new(number: u32) -> Option<StatementId> {
        NonZeroU32::new(number & ((1 << BITS) - 1)).map(StatementId)
    }

    /// Extracts the statement ID from a request ID.
    #[must_use]
    pub fn from_request_id(request: u64) -> Option<StatementId> {
        if request & BATCH_REQUEST_FLAG != 0 { None } else { StatementId::new((request >> 32) as u32) }
    }
}

/// Formats the ID as it appears in logs.
impl Display for StatementId {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{:08x}", self.0)
    }
}

/// Builds the request ID for a connection's request number `count`.
#[must_use]
pub fn request_id(statement: Option<StatementId>, count: u32) -> u64 {
    u64::from(statement.map_or(0, |statement| statement.0.get())) << 32 | u64::from(count)
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `BATCH_REQUEST_FLAG`")]
pub use self::BATCH_REQUEST_FLAG as BATCH_ID;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_tells_for_whom_it_is() {
        let statement = StatementId::new(u32::MAX).expect("not zero");
        assert_eq!(statement.to_string(), "7fffffff");
        assert_eq!(StatementId::from_request_id(request_id(Some(statement), u32::MAX)), Some(statement));
        assert_eq!(request_id(Some(statement), 7) & BATCH_REQUEST_FLAG, 0, "no batch");
        assert_eq!(StatementId::from_request_id(request_id(None, u32::MAX)), None);
        assert_eq!(StatementId::from_request_id(BATCH_REQUEST_FLAG | 5 << 32), None, "many statements'");
    }
}
