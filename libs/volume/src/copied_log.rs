//! Operations for a follower volume, whose log is copied from another volume. Records keep their original LSNs, and nothing else
//! is ever appended.
//!
//! Invariants: only log that the source volume can no longer truncate is appended, and no record ends above
//! [`Volume::lsn_limit`]. When the volume is next opened, recovery truncates everything between the VDL and
//! that limit, and new LSNs begin above the limit.

use std::sync::atomic::Ordering::SeqCst;

use sextant_redo::{Lsn, Mtr};

use crate::follow::DurablePoint;
use crate::{Volume, VolumeError};

impl Volume {
    /// Appends a copied mini-transaction whose changes already have LSNs, all above [`crate::LogStore::last`]. The protection
    /// groups of its pages must exist.
    pub fn append_preserving_lsns(&self, mtr: &mut Mtr) -> Lsn {
        self.shared.log.append_with_lsns(mtr)
    }

    /// Returns the LSN above which no record may end. It advances with the VDL. If the source's LSNs jump beyond it, the volume
    /// must be reopened ([`crate::OpenOptions::reach`]).
    #[must_use]
    pub fn lsn_limit(&self) -> Lsn {
        self.shared.log.quota.limit()
    }

    /// Passes a VDL report from the source region's writer on to this volume's replicas, which take snapshots
    /// only at reported LSNs. Must be called before the log up to that LSN is appended.
    pub fn relay_durable_point(&self, said: DurablePoint) {
        self.shared.feed.relay(said);
    }

    /// Resolves when `lsn` is durable, ignoring any cross-region lag bound on commits.
    ///
    /// # Errors
    /// As [`crate::LogStore::durable`].
    pub async fn wait_locally_durable(&self, lsn: Lsn) -> Result<(), VolumeError> {
        self.shared.commits.durable(lsn).await
    }

    /// Sets whether appended batches carry a timestamp. Disable it while the volume is not yet a consistent database, so that no
    /// point in time resolves to that state.
    pub fn set_batch_timestamps(&self, tells: bool) {
        self.shared.untimed.store(!tells, SeqCst);
    }
}
