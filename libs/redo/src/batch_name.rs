//! Names for log batches in process logs, so that a slow commit can be traced from the engine to the storage nodes. Every process
//! derives the name from the batch, so nothing is added to the wire format.

use std::fmt::{self, Display, Formatter};

use crate::{BatchHeader, Lsn, PgId};

/// The maximum number of names in one log line. Further batches are only counted.
const LISTED_MAX: usize = 32;

/// A batch's name: its protection group and last LSN, such as `0:8812345`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BatchName {
    /// The batch's protection group.
    pub pg: PgId,
    /// The LSN of the batch's last record.
    pub last: Lsn,
}

impl BatchName {
    /// Formats several names as one word, such as `0:8812345,1:8812401`.
    #[must_use]
    pub fn format_list(names: impl IntoIterator<Item = BatchName>) -> String {
        let mut names = names.into_iter();
        let listed: Vec<String> = names.by_ref().take(LISTED_MAX).map(|name| name.to_string()).collect();
        match names.count() {
            0 => listed.join(","),
            more => format!("{},+{more}", listed.join(",")),
        }
    }
}

impl From<&BatchHeader> for BatchName {
    fn from(header: &BatchHeader) -> BatchName {
        BatchName { pg: header.segment.pg, last: header.last }
    }
}

impl Display for BatchName {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.pg, self.last)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_list_ends_with_how_many_more_there_are() {
        let names =
            |count| BatchName::format_list((0..count).map(|n| BatchName { pg: PgId(n), last: Lsn(900) }));
        assert_eq!(names(0), "");
        assert_eq!(names(2), "0:900,1:900");
        assert!(names(40).ends_with(",31:900,+8"), "{}", names(40));
    }
}
