//! Decides when a protection group is swept: when new images of all its pages let enough old runs expire.
//!
//! A sweep costs the size of the group, so changes pay for it and time never does. It follows twice its size
//! in log, the deallocation of a ninth of the pages, or an operator's request. Smaller deallocations get
//! at most one sweep in 30 days. The decision uses only the run list and the pages, so it survives restarts
//! and takeovers.

use std::ops::RangeInclusive;

use bytes::Bytes;
use sextant_redo::{ClusterId, Lsn, Page, PageId, VolumeId};

use crate::archive::{Archive, ArchiveError, create_uniquely_named};
use crate::list::{RunInfo, RunList, SweepProgress};
use crate::name::volume_folder;
use crate::timeline::numbers_in;

/// A sweep is due once the runs that the present needs are this many times as large as the sweep.
const GROWTH_MAX: u64 = 3;
/// A sweep is due once a page was deallocated for every this many pages in use.
const USED_PER_FREED: usize = 8;
/// The images in one chunk of a run, and the bytes that the run's tables and entry headers add to it.
const CHUNK: (usize, usize) = (7, 64);
/// The longest time for which a deallocated page waits for a sweep.
const FREED_WAIT_S: u64 = 30 * 24 * 3600;
const REQUEST: &str = "sweep-";

/// Evenly spaced pages of a protection group, as they are now.
#[derive(Debug, Clone, Default)]
pub struct PageSample {
    /// The number of pages that the sample stands for, including deallocated ones.
    pub total_pages: u64,
    pub pages: Vec<Page>,
}

impl PageSample {
    /// Estimates the bytes that a sweep would write.
    fn sweep_bytes(&self) -> u64 {
        let compressed = |pages: &[Page]| {
            let plain = pages.iter().map(|page| &page.0[..]).collect::<Vec<_>>().concat();
            zstd::bulk::compress(&plain, 1).map_or(plain.len(), |packed| packed.len()) + CHUNK.1
        };
        let bytes: usize = self.pages.chunks(CHUNK.0).map(compressed).sum();
        (bytes as u64).saturating_mul(self.total_pages) / self.pages.len().max(1) as u64
    }
}

impl RunList {
    /// Returns the value of [`RunList::sweeping`] that starts a sweep, or `None` if one is in progress or no
    /// log has followed the last one.
    ///
    /// The sweep starts just inside the last run of log. Retention then drops all earlier runs but not that
    /// one, whose commit times are needed to restore a volume that stays idle.
    #[must_use]
    pub fn next_sweep(&self) -> Option<SweepProgress> {
        let from = Lsn(self.runs.iter().rfind(|run| run.has_records())?.to.0 - 1);
        let lowest = self.sweeps.last().map_or(Lsn::ZERO, |last| last.to).max(self.contiguous_from());
        let start = SweepProgress { from, next: PageId(0), highest: Lsn::ZERO };
        (self.sweeping.is_none() && from >= lowest).then_some(start)
    }

    /// Returns the LSN up to which every image of the last sweep has its page's changes.
    fn swept_lsn(&self) -> Lsn {
        self.sweeps.last().map_or(Lsn::ZERO, |last| last.from.advance(1))
    }

    /// Whether the log or the deallocations since the last sweep justify another.
    #[must_use]
    pub fn is_sweep_worthwhile(&self, sample: &PageSample) -> bool {
        let deallocated = || sample.pages.iter().filter(|page| page.is_deallocated());
        let freed =
            deallocated().filter(|it| self.swept_lsn() < it.lsn() && it.lsn() <= self.archived).count();
        if freed > 0 && freed * USED_PER_FREED >= sample.pages.len() - deallocated().count() {
            return true;
        }
        let (last, cost) = (self.sweeps.last(), sample.sweep_bytes());
        let needed = || self.runs.iter().filter(|run| last.is_none_or(|last| last.overlaps_run(run)));
        // The second condition keeps an estimate that is too low from causing one sweep after another.
        let later = needed().filter(|run| last.is_none_or(|last| run.to > last.to));
        needed().map(|run| run.bytes).sum::<u64>() / GROWTH_MAX >= cost
            && later.map(|run| run.bytes).sum::<u64>() >= cost
    }

    /// Returns the LSNs at which a single deallocated page justifies a sweep, if the oldest of them has
    /// waited long enough at Unix time `now`.
    #[must_use]
    pub fn overdue_lsns(&self, now: u64) -> Option<RangeInclusive<Lsn>> {
        let is_overdue =
            self.next_sweep().is_some() && self.has_unswept_log_by(now.checked_sub(FREED_WAIT_S)?);
        is_overdue.then(|| self.swept_lsn().advance(1)..=self.archived)
    }

    /// Whether the group has changes from Unix time `second` or earlier that no sweep has followed.
    #[must_use]
    pub fn has_unswept_log_by(&self, second: u64) -> bool {
        let is_early = |run: &RunInfo| run.seconds.is_none_or(|[first, _]| u64::from(first) <= second);
        self.runs.iter().any(|run| run.has_records() && run.to > self.swept_lsn() && is_early(run))
    }
}

/// Asks for a sweep of each group that has changed between its last sweep and Unix time `second`.
pub async fn request_sweep(
    archive: &dyn Archive,
    of: (ClusterId, VolumeId),
    second: u64,
) -> Result<(), ArchiveError> {
    let object = |second: u64| format!("{}/{REQUEST}{second:016x}", volume_folder(of.0, of.1));
    let replaced = requested_sweep(archive, of).await?.filter(|other| *other != second);
    create_uniquely_named(archive, &object(second), Bytes::new()).await?;
    match replaced {
        Some(other) => archive.delete(&object(other)).await,
        None => Ok(()),
    }
}

/// Returns the time of the last [`request_sweep`], if any.
pub async fn requested_sweep(
    archive: &dyn Archive,
    (cluster, volume): (ClusterId, VolumeId),
) -> Result<Option<u64>, ArchiveError> {
    let objects = archive.list(&volume_folder(cluster, volume)).await?.objects;
    Ok(objects.iter().filter_map(|object| numbers_in::<1>(object, REQUEST)).map(|[second]| second).max())
}
