//! The major versions of PostgreSQL that a volume can follow and a session can report.

use std::fmt::{self, Display, Formatter};
use std::str::FromStr;

use crate::{SqlError, sqlstate};

/// A major version of PostgreSQL. What version 16 introduced begins with [`PostgresVersion::V17`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
#[expect(missing_docs, reason = "each variant is its own number")]
pub enum PostgresVersion {
    /// The version of a volume that has none stored.
    #[default]
    V15 = 15,
    V17 = 17,
    V18 = 18,
}

impl PostgresVersion {
    /// All versions, oldest first.
    pub const ALL: &'static [PostgresVersion] = &[Self::V15, Self::V17, Self::V18];
    /// The version of a new volume.
    pub const LATEST: PostgresVersion = Self::V18;

    /// Returns the major version's number.
    #[must_use]
    pub fn number(self) -> u8 {
        self as u8
    }

    /// Whether the version is in a range of the form `17..`, `..15` or `17..17`, which includes both ends. An empty range has all
    /// versions.
    #[must_use]
    pub fn is_in(self, range: &str) -> bool {
        let (first, last) = range.split_once("..").unwrap_or_default();
        (first.parse().unwrap_or(u8::MIN)..=last.parse().unwrap_or(u8::MAX)).contains(&self.number())
    }
}

impl Display for PostgresVersion {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        self.number().fmt(f)
    }
}

impl FromStr for PostgresVersion {
    type Err = SqlError;

    fn from_str(text: &str) -> Result<PostgresVersion, SqlError> {
        Self::ALL.iter().copied().find(|version| text.parse() == Ok(version.number())).ok_or_else(|| {
            let message = format!("PostgreSQL version \"{text}\" is not supported; choose 15, 17 or 18");
            SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_range_includes_both_ends() {
        let members = |range| PostgresVersion::ALL.iter().filter(|one| one.is_in(range)).count();
        assert_eq!(["", "17..", "..15", "17..17", "..17"].map(members), [3, 2, 1, 1, 2]);
    }

    #[test]
    fn other_versions_are_refused() {
        assert_eq!("17".parse().ok(), Some(PostgresVersion::V17));
        assert_eq!("16".parse::<PostgresVersion>().unwrap_err().sqlstate, "22023");
    }
}
