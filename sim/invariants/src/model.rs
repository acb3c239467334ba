//! What the volume must hold, kept naively: every record that any writer logged, every commit that was acknowledged,
//! every opening that came through. What a writer must see follows by definition, not by the cores' code.

use std::collections::{BTreeMap, BTreeSet};

use sextant_redo::{Lsn, Page, PageId, PgId, VolumeEpoch, page};

/// A reader that knows of every opening.
pub const NEWEST: VolumeEpoch = VolumeEpoch(u64::MAX);

/// An LSN, and the epoch that logged it. A volume that follows another one logs an LSN again once an opening has made it void.
pub type Place = (Lsn, VolumeEpoch);

/// A mini-transaction, by its consistency point.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Commit {
    /// The writer's epoch.
    pub epoch: VolumeEpoch,
    /// A client was told that it is durable.
    pub acked: bool,
}

/// A volume opening that came through.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Opening {
    /// Its epoch.
    pub epoch: VolumeEpoch,
    /// What it found durable: the rest of older epochs is void.
    pub vdl: Lsn,
    /// End of its truncation range.
    pub base: Lsn,
}

/// See the module.
#[derive(Debug, Default)]
pub struct Model {
    /// Checksums of each page's bytes.
    versions: BTreeMap<PageId, BTreeMap<Place, u32>>,
    records: BTreeMap<PgId, BTreeSet<Place>>,
    /// By consistency point.
    pub commits: BTreeMap<Place, Commit>,
    /// In the order in which they came through.
    pub openings: Vec<Opening>,
}

impl Model {
    /// A writer of `epoch` has logged a mini-transaction that ends at `cpl`: pages, LSNs, checksums.
    pub fn logged(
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

    /// The volume begins as another one was at `point`, which is a consistency point of its own from then on.
    pub fn begins(&mut self, point: Lsn) {
        self.commits.insert((point, VolumeEpoch(0)), Commit { epoch: VolumeEpoch(0), acked: true });
    }

    /// True when a reader of epoch `reader` must see what `epoch` wrote at `lsn`, if its read point reaches there.
    #[must_use]
    pub fn is_live(&self, epoch: VolumeEpoch, lsn: Lsn, reader: VolumeEpoch) -> bool {
        let voids = |o: &Opening| o.epoch > epoch && o.epoch <= reader && lsn > o.vdl;
        epoch <= reader && !self.openings.iter().any(voids)
    }

    /// LSN and checksum of `page` as a reader of epoch `reader` must see it at `read_point`.
    #[must_use]
    pub fn page(&self, page: PageId, read_point: Lsn, reader: VolumeEpoch) -> (Lsn, u32) {
        let versions = self.versions.get(&page);
        let newest = versions.and_then(|versions| {
            let seen = |((lsn, epoch), _): &(&Place, &u32)| self.is_live(*epoch, *lsn, reader);
            versions.range(..=(read_point, reader)).rev().find(seen)
        });
        newest.map_or_else(|| (Lsn::ZERO, page::checksum(&Page::zero().0)), |((lsn, _), sum)| (*lsn, *sum))
    }

    /// The last record of a group at or below `at`, for a reader of epoch `reader`.
    #[must_use]
    pub fn last_record(&self, pg: PgId, at: Lsn, reader: VolumeEpoch) -> Lsn {
        let records = self.records.get(&pg);
        let newest = records.and_then(|records| {
            let seen = |(lsn, epoch): &&Place| self.is_live(*epoch, *lsn, reader);
            records.range(..=(at, reader)).rev().find(seen)
        });
        newest.map_or(Lsn::ZERO, |(lsn, _)| *lsn)
    }

    /// True when `lsn` ends a mini-transaction that is live for `reader`, or is the beginning of the log.
    #[must_use]
    pub fn is_consistency_point(&self, lsn: Lsn, reader: VolumeEpoch) -> bool {
        let mut logged = self.commits.range((lsn, VolumeEpoch(0))..=(lsn, reader));
        lsn == Lsn::ZERO || logged.any(|(_, commit)| self.is_live(commit.epoch, lsn, reader))
    }

    /// The consistency points that no opening has made void, in order.
    #[must_use]
    pub fn points(&self) -> Vec<Lsn> {
        let live = self.commits.keys().filter(|(lsn, epoch)| self.is_live(*epoch, *lsn, NEWEST));
        live.map(|(lsn, _)| *lsn).collect()
    }

    /// Highest consistency point logged.
    #[must_use]
    pub fn end(&self) -> Lsn {
        self.commits.last_key_value().map_or(Lsn::ZERO, |((lsn, _), _)| *lsn)
    }
}
