//! Newtypes for every number that crosses a crate boundary, so that they cannot be confused.

use std::fmt;

use serde::{Deserialize, Serialize};

macro_rules! newtype {
    ($(#[$doc:meta])* $name:ident($inner:ty), $prefix:literal) => {
        $(#[$doc])*
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize)]
        #[serde(transparent)]
        pub struct $name(pub $inner);

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, concat!($prefix, "{}"), self.0)
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, "{}", self.0)
            }
        }
    };
}

newtype!(
    /// Log sequence number: a record's byte position in its volume's log. LSNs increase monotonically within
    /// a volume, and only its writer allocates them. `Lsn(0)` means "no record".
    Lsn(u64), "lsn:"
);
newtype!(
    /// A page's number in its volume, counted in 8 KiB pages from 0.
    PageId(u64), "page:"
);
newtype!(
    /// A protection group's number in its volume, from 0.
    PgId(u32), "pg:"
);
newtype!(
    /// A volume's ID. The metadata service allocates it and never reuses it.
    VolumeId(u64), "vol:"
);
newtype!(
    /// A storage node's ID. The metadata service allocates it and never reuses it, even for the same machine.
    NodeId(u64), "node:"
);
newtype!(
    /// An availability zone, 0 to 2 in a three-AZ cluster.
    AzId(u16), "az:"
);
newtype!(
    /// A volume's fencing epoch, incremented whenever the volume is opened for writing. Every read and write carries it, and
    /// storage rejects a lower one.
    VolumeEpoch(u64), "epoch:"
);
newtype!(
    /// A protection group's membership epoch, incremented by each step of a membership change.
    MembershipEpoch(u64), "membership:"
);
newtype!(
    /// A volume's geometry epoch, incremented whenever a protection group is added.
    GeometryEpoch(u64), "geometry:"
);
/// A cluster's random ID, generated when its metadata group first starts. It is written as 32 hex digits.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct ClusterId(pub u128);

impl fmt::Display for ClusterId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:032x}", self.0)
    }
}

impl fmt::Debug for ClusterId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "cluster:{self}")
    }
}

impl Serialize for ClusterId {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for ClusterId {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = <std::borrow::Cow<'de, str>>::deserialize(deserializer)?;
        u128::from_str_radix(&text, 16).map(ClusterId).map_err(serde::de::Error::custom)
    }
}

impl Lsn {
    /// The LSN that means "no record". The first record of a chain links to it, and a page that was never
    /// written has it as its page LSN.
    pub const ZERO: Lsn = Lsn(0);
    /// An LSN higher than that of any record.
    pub const MAX: Lsn = Lsn(u64::MAX);

    /// Returns this LSN advanced by `bytes`.
    #[must_use]
    pub fn advance(self, bytes: u64) -> Lsn {
        Lsn(self.0.saturating_add(bytes))
    }

    /// Returns the bytes of log from `earlier` to this LSN, or zero if `earlier` is not lower.
    #[must_use]
    pub fn bytes_since(self, earlier: Lsn) -> u64 {
        self.0.saturating_sub(earlier.0)
    }
}

/// The ID of one copy of a protection group. It does not include the node, because a node holds at most one of the six copies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct SegmentId {
    pub volume: VolumeId,
    /// The protection group within the volume.
    pub pg: PgId,
}

/// How a volume's pages are spread over its protection groups.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Geometry {
    /// The number of pages in one protection group: 1,310,720 (10 GiB), except in tests that use smaller
    /// groups.
    pub pages_per_pg: u64,
}

impl Geometry {
    /// 10 GiB of 8 KiB pages.
    pub const DEFAULT: Geometry =
        Geometry { pages_per_pg: 10 * 1024 * 1024 * 1024 / crate::PAGE_SIZE as u64 };

    /// Returns the protection group that holds `page`.
    #[must_use]
    pub fn pg_for_page(&self, page: PageId) -> PgId {
        PgId(u32::try_from(page.0 / self.pages_per_pg.max(1)).unwrap_or(u32::MAX))
    }

    /// Returns the first page of `pg`.
    #[must_use]
    pub fn first_page(&self, pg: PgId) -> PageId {
        PageId(self.pages_per_pg.saturating_mul(u64::from(pg.0)))
    }
}

impl Default for Geometry {
    fn default() -> Self {
        Geometry::DEFAULT
    }
}

/// How a branch (a cloned or restored volume) copies pages from its origin.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum BranchCopyMode {
    /// Only the pages that the branch modifies are copied.
    #[default]
    OnWrite,
    /// All pages are copied in the background.
    All,
    /// All pages have been copied. The origin is needed only for earlier points in time.
    Done,
}

/// The starting point of a branch. Pages that the branch has not written are read from another volume as of an LSN.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Origin {
    /// The archive of the origin volume, in the syntax of the storage nodes' `archive` setting.
    pub archive: String,
    /// The origin volume's cluster.
    pub cluster: ClusterId,
    /// The origin volume.
    pub volume: VolumeId,
    /// The branch point, which is a consistency point in the origin's log.
    pub lsn: Lsn,
    /// How the branch copies the origin's pages.
    #[serde(default)]
    pub copying: BranchCopyMode,
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `BranchCopyMode`")]
pub use self::BranchCopyMode as Copying;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pages_map_to_their_groups() {
        let geometry = Geometry { pages_per_pg: 100 };
        assert_eq!(geometry.pg_for_page(PageId(99)), PgId(0));
        assert_eq!(geometry.pg_for_page(PageId(100)), PgId(1));
        assert_eq!(geometry.first_page(PgId(3)), PageId(300));
        assert_eq!(Geometry::DEFAULT.pages_per_pg, 1_310_720);
    }
}
