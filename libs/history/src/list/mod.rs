//! Run lists: the manifests that name the archived runs of a protection group. Only the newest list defines what the archive
//! holds; objects that it does not name are garbage, or are retained for readers of an older list.
//!
//! | module | contents |
//! | --- | --- |
//! | `document` | JSON with a checksum |
//! | `about` | the description of a volume |
//! | `extents` | which groups of a volume are archived, and how far |
//! | `names` | the past and present names of a volume |
//! | `wrapped_key` | the key of an encrypted volume |
//! | `publish` | finding the newest document, and publishing a new one |

mod about;
mod document;
mod extents;
mod names;
mod publish;
mod wrapped_key;

use serde::{Deserialize, Serialize};
use sextant_redo::{Lsn, NodeId, PageId};

pub use about::{DESCRIPTION_FORMAT, VolumeDescription};
pub use document::DocumentFault;
pub(crate) use extents::{GroupExtent, GroupExtents};
pub(crate) use names::StoredNames;
pub use names::{
    DescriptionTimestamp, NameSwap, VolumeNameHistory, VolumeNameRecord, add_name_swaps, publish_description,
};
pub(crate) use publish::read;
pub use publish::{DocumentError, NewestVersion, VersionedDocument, publish, read_newest, read_newest_in};
pub use wrapped_key::WrappedKey;

use crate::name::ObjectName;

/// The format version of [`RunList`] that this build writes, and the only one that it reads.
pub const LIST_FORMAT: u32 = 1;

/// The entry for one run in a run list.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RunInfo {
    /// The last component of the run's object name.
    pub object: String,
    /// The exclusive lower bound of the run's LSN range.
    pub from: Lsn,
    /// The inclusive upper bound of the run's LSN range.
    pub to: Lsn,
    /// The first and last second in the run's time index. Older builds recorded them for group 0 only.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seconds: Option<[u32; 2]>,
    /// The run's size in bytes, excluding the batch timestamps (seal times) appended to its object.
    pub bytes: u64,
    /// How many times the run's records have been merged (folded) into a larger run.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub folds: u8,
}

fn is_zero(folds: &u8) -> bool {
    *folds == 0
}

impl RunInfo {
    /// Whether the run contains log records. False for a run with only page images, and for an empty run of an idle group.
    #[must_use]
    pub fn has_records(&self) -> bool {
        self.from < self.to && self.bytes > crate::run::EMPTY_RUN
    }

    /// Whether restoring to `point` may need this run, for its log records or for the page images of a
    /// [`Sweep`].
    #[must_use]
    pub fn is_needed_at(&self, point: Lsn) -> bool {
        // A run that starts exactly at `point` has only later records. It is needed only if it is an
        // image-only run, or if an image-only run may have been merged into it.
        self.from < point || self.to <= point || (self.from == point && self.folds > 0)
    }
}

/// A completed pass over a protection group that archived an image of every page ever written. The images are spread over the runs
/// written during the pass. In a branch, a sweep covers only the pages that the branch itself has written.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Sweep {
    /// The start LSN of the sweep's first run.
    pub from: Lsn,
    /// The end LSN of the sweep's last run.
    pub to: Lsn,
    /// The highest page LSN among the sweep's images, which may be above `to`.
    pub highest: Lsn,
}

impl Sweep {
    /// Whether every page as of `point` can be reconstructed from this sweep's images and later records.
    #[must_use]
    pub fn is_complete_at(&self, point: Lsn) -> bool {
        self.to.max(self.highest) <= point
    }

    /// Whether the run may contain images of this sweep, or records logged since the sweep started.
    #[must_use]
    pub fn overlaps_run(&self, run: &RunInfo) -> bool {
        // A run that ends exactly at the sweep's start counts only if it may hold sweep images: it is an
        // image-only run or a merged run.
        run.to > self.from || (run.to == self.from && (run.from == run.to || run.folds > 0))
    }
}

/// The progress of an unfinished [`Sweep`], stored so that the next archiving node can resume it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SweepProgress {
    /// The start LSN of the sweep's first run.
    pub from: Lsn,
    /// The first page that the sweep has not reached yet.
    pub next: PageId,
    /// The highest page LSN among the sweep's images so far.
    pub highest: Lsn,
}

/// The manifest of one protection group's archive: its runs, its sweeps, and the LSN up to which it is archived.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RunList {
    /// The format version, [`LIST_FORMAT`].
    pub format: u32,
    /// The archiving node (keeper) that wrote this list.
    pub keeper: NodeId,
    /// The LSN of the last archived record.
    pub archived: Lsn,
    /// The CPL up to which all groups of the volume are archived. Set only in group 0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub whole: Option<Lsn>,
    /// The lowest LSN that readers may request. Set only in group 0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub floor: Option<Lsn>,
    /// The runs in LSN order. If a run does not start where the previous run ends, the archived log has a gap.
    pub runs: Vec<RunInfo>,
    /// The completed sweeps (passes that archived an image of every page), in LSN order.
    #[serde(default)]
    pub sweeps: Vec<Sweep>,
    /// The sweep in progress, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sweeping: Option<SweepProgress>,
}

impl RunList {
    /// Returns the list of a group that has no runs yet, and whose first run will start at `from`.
    #[must_use]
    pub fn empty(keeper: NodeId, from: Lsn) -> RunList {
        let (runs, sweeps) = (Vec::new(), Vec::new());
        let (whole, floor, sweeping) = (None, None, None);
        RunList { format: LIST_FORMAT, keeper, archived: from, whole, floor, runs, sweeps, sweeping }
    }

    /// Validates and serializes the list, so that a list that `decode` would reject is never written.
    pub fn encode(&self) -> Result<Vec<u8>, DocumentFault> {
        self.check()?;
        document::encode(self)
    }

    /// Parses and validates a stored list.
    pub fn decode(bytes: &[u8]) -> Result<RunList, DocumentFault> {
        let list: RunList = document::decode(bytes, LIST_FORMAT)?;
        list.check().map(|()| list)
    }

    fn check(&self) -> Result<(), DocumentFault> {
        let wrong = |why: String| Err(DocumentFault::Wrong { why });
        let mut before = Lsn::ZERO;
        for run in &self.runs {
            let named = matches!(
                ObjectName::parse(&run.object),
                Some(ObjectName::Run { from, to, .. }) if from == run.from && to == run.to
            );
            if !named || run.from > run.to {
                return wrong(format!(
                    "object name {} does not match the run {} to {}",
                    run.object, run.from, run.to
                ));
            }
            if run.from < before {
                return wrong(format!("{} begins before the end of the previous run", run.object));
            }
            before = run.to;
        }
        if self.archived < before {
            return wrong(format!("its runs end at {before}, after the archived LSN {}", self.archived));
        }
        let ordered = self.sweeps.windows(2).all(|pair| pair[0].to <= pair[1].from);
        if !ordered || self.sweeps.iter().any(|sweep| sweep.from > sweep.to) {
            return wrong("its sweeps overlap".to_owned());
        }
        Ok(())
    }

    /// Returns the newest [`Sweep`] from whose images and later records every page can be reconstructed as of
    /// `point`.
    #[must_use]
    pub fn sweep_at(&self, point: Lsn) -> Option<&Sweep> {
        self.sweeps.iter().rev().find(|sweep| sweep.is_complete_at(point))
    }

    /// Returns the LSN from which the archived log is contiguous up to the last archived record.
    #[must_use]
    pub fn contiguous_from(&self) -> Lsn {
        let mut begin = self.archived;
        for run in self.runs.iter().rev() {
            if run.to < begin {
                break;
            }
            begin = run.from;
        }
        begin
    }

    /// Returns the lowest LSN after the last gap at which all pages can be reconstructed, or `None` if there is no such LSN yet.
    #[must_use]
    pub fn restorable_from_lsn(&self) -> Option<Lsn> {
        let begin = self.contiguous_from();
        if begin == Lsn::ZERO {
            return Some(begin);
        }
        let round = self.sweeps.iter().find(|sweep| sweep.from >= begin);
        round.map(|sweep| sweep.to.max(sweep.highest))
    }

    /// Returns the LSN ranges that no run covers, each as an exclusive start and an inclusive end. Includes the range before the
    /// first run.
    pub fn gaps(&self) -> impl Iterator<Item = [Lsn; 2]> {
        let ends = std::iter::once(Lsn::ZERO).chain(self.runs.iter().map(|run| run.to));
        let begins = self.runs.iter().map(|run| run.from).chain([self.archived]);
        ends.zip(begins).filter(|(end, begin)| end < begin).map(|(end, begin)| [end, begin])
    }

    /// Replaces a lost run with runs rebuilt from the log; if `rebuilt` is empty, a gap remains. Removes each
    /// [`Sweep`] that had images in the lost run, because it no longer covers every page.
    pub fn replace_lost(&mut self, lost: &RunInfo, rebuilt: Vec<RunInfo>) {
        let Some(at) = self.runs.iter().position(|run| run == lost) else { return };
        self.runs.splice(at..=at, rebuilt);
        self.sweeps.retain(|sweep| !(sweep.overlaps_run(lost) && lost.is_needed_at(sweep.to)));
        self.sweeping = self.sweeping.filter(|sweeping| sweeping.from > lost.to);
    }

    /// Appends a run and advances the archived LSN.
    pub fn push(&mut self, run: RunInfo) {
        self.archived = self.archived.max(run.to);
        self.runs.push(run);
    }

    /// Replaces the runs `old` with the run that they were merged into. Returns false and changes nothing if the list no longer
    /// has all of them.
    #[must_use]
    pub fn replace(&mut self, old: &[RunInfo], folded: RunInfo) -> bool {
        let at = self.runs.windows(old.len().max(1)).position(|runs| runs == old);
        if let Some(at) = at {
            self.runs.splice(at..at + old.len(), [folded]);
        }
        at.is_some()
    }
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `DESCRIPTION_FORMAT`")]
pub use self::DESCRIPTION_FORMAT as ABOUT_FORMAT;
#[deprecated(since = "0.3.0", note = "renamed to `NewestVersion`")]
pub use self::NewestVersion as Newest;
#[deprecated(since = "0.3.0", note = "renamed to `RunList`")]
pub use self::RunList as List;
#[deprecated(since = "0.3.0", note = "renamed to `SweepProgress`")]
pub use self::SweepProgress as Sweeping;
#[deprecated(since = "0.3.0", note = "renamed to `VersionedDocument`")]
pub use self::VersionedDocument as Numbered;
#[deprecated(since = "0.3.0", note = "renamed to `VolumeDescription`")]
pub use self::VolumeDescription as About;
#[deprecated(since = "0.3.0", note = "renamed to `read_newest`")]
pub use self::read_newest as newest;

#[cfg(test)]
mod tests {
    use super::*;

    fn run(from: u64, to: u64) -> RunInfo {
        let (from, to) = (Lsn(from), Lsn(to));
        let object = ObjectName::Run { number: 1, from, to, random: from.0 }.to_string();
        RunInfo { object, from, to, seconds: None, bytes: 100, folds: 0 }
    }

    fn list(runs: &[(u64, u64)]) -> RunList {
        let mut list = RunList::empty(NodeId(3), Lsn::ZERO);
        runs.iter().for_each(|(from, to)| list.push(run(*from, *to)));
        list
    }

    #[test]
    fn a_list_is_read_as_written_and_no_flipped_bit_passes() {
        let mut list = list(&[(0, 10), (10, 10), (10, 30), (40, 50)]);
        list.sweeps.push(Sweep { from: Lsn(10), to: Lsn(30), highest: Lsn(29) });
        list.sweeping = Some(SweepProgress { from: Lsn(40), next: PageId(7), highest: Lsn(45) });
        let bytes = list.encode().expect("it is in order");
        assert_eq!(RunList::decode(&bytes).as_ref(), Ok(&list));
        for at in 0..bytes.len() {
            let mut bad = bytes.clone();
            bad[at] ^= 1;
            assert!(RunList::decode(&bad).is_err(), "byte {at}");
        }
    }

    #[test]
    fn a_list_that_contradicts_itself_is_neither_written_nor_read() {
        let twice = list(&[(0, 10), (5, 20)]);
        let mut behind = list(&[(0, 10)]);
        behind.archived = Lsn(9);
        let mut misnamed = list(&[(0, 10)]);
        misnamed.runs[0].from = Lsn(1);
        for list in [twice, behind, misnamed] {
            assert!(matches!(list.encode(), Err(DocumentFault::Wrong { .. })));
            let bytes = document::encode(&list).expect("it has fields");
            assert!(matches!(RunList::decode(&bytes), Err(DocumentFault::Wrong { .. })));
        }
    }

    #[test]
    fn behind_a_gap_nothing_can_be_had_before_a_sweep_has_come_round() {
        let whole = list(&[(0, 10), (10, 10), (10, 30)]);
        assert_eq!((whole.contiguous_from(), whole.restorable_from_lsn()), (Lsn(0), Some(Lsn(0))));
        let mut gap = list(&[(0, 10), (20, 20), (20, 30), (30, 50)]);
        gap.sweeps.push(Sweep { from: Lsn(0), to: Lsn(10), highest: Lsn(25) });
        assert_eq!((gap.contiguous_from(), gap.restorable_from_lsn()), (Lsn(20), None));
        gap.sweeps.push(Sweep { from: Lsn(20), to: Lsn(30), highest: Lsn(34) });
        assert_eq!(gap.restorable_from_lsn(), Some(Lsn(34)));
        assert_eq!(gap.restorable_lsns(Lsn::ZERO), [Lsn(0)..Lsn(10), Lsn(34)..Lsn::MAX]);
        // The log after the last run was lost, and no later run has been archived yet.
        gap.archived = Lsn(60);
        assert_eq!((gap.contiguous_from(), gap.restorable_from_lsn()), (Lsn(60), None));
        assert_eq!(gap.restorable_lsns(Lsn::ZERO), [Lsn(0)..Lsn(10), Lsn(34)..Lsn(50)]);
    }

    #[test]
    fn a_folded_run_takes_the_place_of_its_parts_or_none() {
        let mut list = list(&[(0, 10), (10, 20), (20, 30)]);
        let old = list.runs[0..2].to_vec();
        assert!(list.replace(&old, run(0, 20)));
        assert_eq!(list.runs, [run(0, 20), run(20, 30)]);
        assert!(!list.replace(&old, run(0, 20)));
        assert_eq!(list.runs.len(), 2);
    }
}
