//! A naive model of the volume's expected contents: every logged record, acknowledged commit and completed recovery. Expected
//! results are derived from the definitions, independently of the code under test.

use std::collections::{BTreeMap, BTreeSet};

use sextant_redo::{Lsn, Page, PageId, PgId, VolumeEpoch, page};

/// The epoch of a reader that sees the effect of every recovery.
pub const NEWEST_EPOCH: VolumeEpoch = VolumeEpoch(u64::MAX);

/// An LSN and the epoch that logged it. A follower volume logs an LSN again after a recovery has truncated it.
pub type LogPosition = (Lsn, VolumeEpoch);

/// The state of a mini-transaction. The model indexes it by the LSN of its last record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Commit {
    /// The writer's epoch.
    pub epoch: VolumeEpoch,
    /// Whether the commit was acknowledged to a client.
    pub acked: bool,
}

/// A completed opening (recovery) of the volume.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CompletedRecovery {
    /// The volume epoch of the opening.
    pub epoch: VolumeEpoch,
    /// The recovered VDL. Records of older epochs above it are truncated.
    pub vdl: Lsn,
    /// The end of the opening's truncation range.
    pub base: Lsn,
}

/// The expected contents of a volume.
#[derive(Debug, Default)]
pub struct Model {
    /// The checksum of each version of each page.
    versions: BTreeMap<PageId, BTreeMap<LogPosition, u32>>,
    records: BTreeMap<PgId, BTreeSet<LogPosition>>,
    /// The logged mini-transactions, keyed by consistency point.
    pub commits: BTreeMap<LogPosition, Commit>,
    /// The openings, in order of completion.
    pub openings: Vec<CompletedRecovery>,
}

impl Model {
    /// Records a mini-transaction that the writer of `epoch` logged and that ends at `cpl`. `changes` has each record's page, LSN
    /// and resulting page checksum.
    pub fn record_mtr(
        &mut self,
        epoch: VolumeEpoch,
        cpl: Lsn,
        pages_per_pg: u64,
        changes: &[(PageId, Lsn, u32)],
    ) {
        for (page, lsn, sum) in changes {
            self.versions.entry(*page).or_default().insert((*lsn, epoch), *sum);
            let pg = PgId((page.0 / pages_per_pg) as u32);
            self.records.entry(pg).or_default().insert((*lsn, epoch));
        }
        self.commits.insert((cpl, epoch), Commit { epoch, acked: false });
    }

    /// Records that the volume is a branch of another volume at `point`, which becomes one of its consistency points.
    pub fn record_branch_point(&mut self, point: Lsn) {
        self.commits.insert((point, VolumeEpoch(0)), Commit { epoch: VolumeEpoch(0), acked: true });
    }

    /// Whether the record that `epoch` wrote at `lsn` is visible to a reader of epoch `reader` with a high enough read point.
    #[must_use]
    pub fn is_visible(&self, epoch: VolumeEpoch, lsn: Lsn, reader: VolumeEpoch) -> bool {
        let voids = |o: &CompletedRecovery| o.epoch > epoch && o.epoch <= reader && lsn > o.vdl;
        epoch <= reader && !self.openings.iter().any(voids)
    }

    /// Returns the LSN and checksum of `page` that a reader of epoch `reader` must see at `read_point`.
    #[must_use]
    pub fn expected_page_version(&self, page: PageId, read_point: Lsn, reader: VolumeEpoch) -> (Lsn, u32) {
        let versions = self.versions.get(&page);
        let newest = versions.and_then(|versions| {
            let seen = |((lsn, epoch), _): &(&LogPosition, &u32)| self.is_visible(*epoch, *lsn, reader);
            versions.range(..=(read_point, reader)).rev().find(seen)
        });
        newest.map_or_else(|| (Lsn::ZERO, page::checksum(&Page::zero().0)), |((lsn, _), sum)| (*lsn, *sum))
    }

    /// Returns the LSN of the group's last record at or below `at` that is visible to a reader of epoch `reader`.
    #[must_use]
    pub fn last_record_lsn(&self, pg: PgId, at: Lsn, reader: VolumeEpoch) -> Lsn {
        let records = self.records.get(&pg);
        let newest = records.and_then(|records| {
            let seen = |(lsn, epoch): &&LogPosition| self.is_visible(*epoch, *lsn, reader);
            records.range(..=(at, reader)).rev().find(seen)
        });
        newest.map_or(Lsn::ZERO, |(lsn, _)| *lsn)
    }

    /// Whether `lsn` is the start of the log or ends a mini-transaction that is visible to `reader`.
    #[must_use]
    pub fn is_consistency_point(&self, lsn: Lsn, reader: VolumeEpoch) -> bool {
        let mut logged = self.commits.range((lsn, VolumeEpoch(0))..=(lsn, reader));
        lsn == Lsn::ZERO || logged.any(|(_, commit)| self.is_visible(commit.epoch, lsn, reader))
    }

    /// Returns the consistency points that no recovery has truncated, in order.
    #[must_use]
    pub fn consistency_points(&self) -> Vec<Lsn> {
        let live = self.commits.keys().filter(|(lsn, epoch)| self.is_visible(*epoch, *lsn, NEWEST_EPOCH));
        live.map(|(lsn, _)| *lsn).collect()
    }

    /// Returns the highest consistency point logged.
    #[must_use]
    pub fn highest_consistency_point(&self) -> Lsn {
        self.commits.last_key_value().map_or(Lsn::ZERO, |((lsn, _), _)| *lsn)
    }
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `CompletedRecovery`")]
pub use self::CompletedRecovery as Opening;
#[deprecated(since = "0.3.0", note = "renamed to `LogPosition`")]
pub use self::LogPosition as Place;
#[deprecated(since = "0.3.0", note = "renamed to `NEWEST_EPOCH`")]
pub use self::NEWEST_EPOCH as NEWEST;
