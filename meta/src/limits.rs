//! Optional limits on a volume's size and write rate. The metadata group stores them, and the writer enforces
//! them.
//!
//! Limits belong to the volume's name, so they stay in place after a rewind or a reset. A new branch starts
//! with the limits of its origin.

use std::fmt::{self, Display, Formatter};

use serde::{Deserialize, Serialize};
use sextant_node::units;
use sextant_redo::VolumeId;

/// The lowest size limit, which leaves room beside the catalog and the undo log.
pub const SIZE_BYTES_MIN: u64 = 16 << 20;
/// The lowest write rate, at which the largest mini-transactions still take only seconds.
pub const WRITE_BYTES_PER_S_MIN: u64 = 64 << 10;

/// The limits of one volume. `None` means no limit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct VolumeLimits {
    /// The size of the pages in use, before compression and replication.
    pub size_bytes: Option<u64>,
    /// The bytes of log per second, before compression and replication.
    pub write_bytes_per_s: Option<u64>,
}

/// Sets or removes one limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LimitChange {
    Size(Option<u64>),
    WriteRate(Option<u64>),
}

/// What a writer polls. Its size does not depend on the number of protection groups.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct VolumeSummary {
    pub id: VolumeId,
    pub limits: VolumeLimits,
    /// A hash of the volume's [`crate::VolumeInfo`].
    pub digest: u64,
}

impl VolumeLimits {
    /// Returns the limits after `changes`, or the reason why a volume could not work with them.
    pub fn changed(mut self, changes: &[LimitChange]) -> Result<VolumeLimits, &'static str> {
        for change in changes {
            match *change {
                LimitChange::Size(Some(bytes)) if bytes < SIZE_BYTES_MIN => {
                    return Err("the size limit must be at least 16 MiB; nothing was changed");
                }
                LimitChange::WriteRate(Some(bytes)) if bytes < WRITE_BYTES_PER_S_MIN => {
                    return Err("the write rate must be at least 64 KiB per second; nothing was changed");
                }
                LimitChange::Size(bytes) => self.size_bytes = bytes,
                LimitChange::WriteRate(bytes) => self.write_bytes_per_s = bytes,
            }
        }
        Ok(self)
    }

    /// Returns the changes that give any volume these limits.
    #[must_use]
    pub fn to_changes(self) -> Vec<LimitChange> {
        vec![LimitChange::Size(self.size_bytes), LimitChange::WriteRate(self.write_bytes_per_s)]
    }
}

impl Display for LimitChange {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match *self {
            LimitChange::Size(None) => f.write_str("no size limit"),
            LimitChange::Size(Some(bytes)) => write!(f, "a size limit of {}", units::bytes(bytes)),
            LimitChange::WriteRate(None) => f.write_str("no write rate limit"),
            LimitChange::WriteRate(Some(bytes)) => {
                write!(f, "a write rate limit of {}/s", units::bytes(bytes))
            }
        }
    }
}

impl Display for VolumeLimits {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} and {}",
            LimitChange::Size(self.size_bytes),
            LimitChange::WriteRate(self.write_bytes_per_s)
        )
    }
}
