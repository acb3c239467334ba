//! Lists: which runs a protection group has. The newest list alone says what the archive holds; objects that it does not
//! name are left-overs, or belong to readers of an older list.
//!
//! | module | idea |
//! | --- | --- |
//! | `document` | JSON with a checksum |
//! | `about` | what a volume is |
//! | `names` | the names that a volume has had |
//! | `wrapped_key` | the key of an encrypted volume |
//! | `publish` | finding the newest one, and the rule by which a new one counts |

mod about;
mod document;
mod names;
mod publish;
mod wrapped_key;

use serde::{Deserialize, Serialize};
use sextant_redo::{Lsn, NodeId, PageId};

pub use about::{ABOUT_FORMAT, About};
pub use document::DocumentFault;
pub use names::{Names, Naming, Sighting, describe};
pub(crate) use publish::read;
pub use publish::{DocumentError, Newest, Numbered, newest, newest_in, publish};
pub use wrapped_key::WrappedKey;

use crate::name::ObjectName;

/// The format of [`List`] that this build writes, and the only one that it reads.
pub const LIST_FORMAT: u32 = 1;

/// A run, as a list names it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RunInfo {
    /// The last part of the object's name.
    pub object: String,
    /// It has all records above this LSN...
    pub from: Lsn,
    /// ...up to this one.
    pub to: Lsn,
    /// The first and the last of its seconds, by their number. Older builds gave them for group 0 only.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seconds: Option<[u32; 2]>,
    /// Its length, without its seal times.
    pub bytes: u64,
    /// How often its records were folded.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub folds: u8,
}

fn is_zero(folds: &u8) -> bool {
    *folds == 0
}

impl RunInfo {
    /// False for a run of images alone, and for one that only says that the group was idle.
    #[must_use]
    pub fn has_records(&self) -> bool {
        self.from < self.to && self.bytes > crate::run::EMPTY_RUN
    }

    /// True when the run may have records up to `point`, or images of a sweep that had come round by then.
    #[must_use]
    pub fn serves(&self, point: Lsn) -> bool {
        // A run that begins at the point has nothing for it, unless one of images alone was folded into it.
        self.from < point || self.to <= point || (self.from == point && self.folds > 0)
    }
}

/// A round through all pages of the group: the runs that it took part in have an image of each page that was ever written. In a
/// branch these are the pages that the branch has written itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Sweep {
    /// Where its first run began.
    pub from: Lsn,
    /// Where its last run ended.
    pub to: Lsn,
    /// The highest page LSN of its images, which may be above `to`.
    pub highest: Lsn,
}

impl Sweep {
    /// True when every page as of `point` can be made of this sweep's images and what came behind them.
    #[must_use]
    pub fn complete_at(&self, point: Lsn) -> bool {
        self.to.max(self.highest) <= point
    }

    /// True when the run may have images of this sweep, or what was logged since it began.
    #[must_use]
    pub fn reaches(&self, run: &RunInfo) -> bool {
        // A run that ends where the sweep began has nothing of it, unless it is one of images alone, or has one folded in.
        run.to > self.from || (run.to == self.from && (run.from == run.to || run.folds > 0))
    }
}

/// A sweep that has not come round yet, for the next keeper to go on with.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Sweeping {
    /// Where its first run began.
    pub from: Lsn,
    /// The first page that it has not reached.
    pub next: PageId,
    /// The highest page LSN of its images so far.
    pub highest: Lsn,
}

/// A list.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct List {
    /// [`LIST_FORMAT`].
    pub format: u32,
    /// The node that made it.
    pub keeper: NodeId,
    /// The last record that is in a run.
    pub archived: Lsn,
    /// The CPL up to which all groups of the volume are archived; group 0 alone has it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub whole: Option<Lsn>,
    /// The lowest point that may be asked for; group 0 alone has it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub floor: Option<Lsn>,
    /// The runs, by LSN. Where one does not begin where that before it ended there is a gap.
    pub runs: Vec<RunInfo>,
    /// The sweeps that came round, by LSN.
    #[serde(default)]
    pub sweeps: Vec<Sweep>,
    /// The one under way.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sweeping: Option<Sweeping>,
}

impl List {
    /// The list of a group that has no run yet, and whose first one will begin at `from`.
    #[must_use]
    pub fn empty(keeper: NodeId, from: Lsn) -> List {
        let (runs, sweeps) = (Vec::new(), Vec::new());
        let (whole, floor, sweeping) = (None, None, None);
        List { format: LIST_FORMAT, keeper, archived: from, whole, floor, runs, sweeps, sweeping }
    }

    /// The bytes of the object. A list that would not be read is not written either.
    pub fn encode(&self) -> Result<Vec<u8>, DocumentFault> {
        self.check()?;
        document::encode(self)
    }

    /// Reads an object.
    pub fn decode(bytes: &[u8]) -> Result<List, DocumentFault> {
        let list: List = document::decode(bytes, LIST_FORMAT)?;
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
                return wrong(format!("{} does not name the run {} to {}", run.object, run.from, run.to));
            }
            if run.from < before {
                return wrong(format!("{} begins below the end of the run before it", run.object));
            }
            before = run.to;
        }
        if self.archived < before {
            return wrong(format!("its runs reach {before}, above the archived point {}", self.archived));
        }
        let ordered = self.sweeps.windows(2).all(|pair| pair[0].to <= pair[1].from);
        if !ordered || self.sweeps.iter().any(|sweep| sweep.from > sweep.to) {
            return wrong("its sweeps overlap".to_owned());
        }
        Ok(())
    }

    /// The newest sweep that is complete at the point.
    #[must_use]
    pub fn sweep_at(&self, point: Lsn) -> Option<&Sweep> {
        self.sweeps.iter().rev().find(|sweep| sweep.complete_at(point))
    }

    /// Where the log begins that reaches the archived point without a gap.
    #[must_use]
    pub fn joined_from(&self) -> Lsn {
        let mut begin = self.archived;
        for run in self.runs.iter().rev() {
            if run.to < begin {
                break;
            }
            begin = run.from;
        }
        begin
    }

    /// The lowest point behind the last gap as of which all pages can be had; `None` while there is none.
    #[must_use]
    pub fn complete_from(&self) -> Option<Lsn> {
        let begin = self.joined_from();
        if begin == Lsn::ZERO {
            return Some(begin);
        }
        let round = self.sweeps.iter().find(|sweep| sweep.from >= begin);
        round.map(|sweep| sweep.to.max(sweep.highest))
    }

    /// The log that no run has: above the first LSN, up to the second. What lies before the first run counts, too.
    pub fn gaps(&self) -> impl Iterator<Item = [Lsn; 2]> {
        let ends = std::iter::once(Lsn::ZERO).chain(self.runs.iter().map(|run| run.to));
        let begins = self.runs.iter().map(|run| run.from).chain([self.archived]);
        ends.zip(begins).filter(|(end, begin)| end < begin).map(|(end, begin)| [end, begin])
    }

    /// Puts runs that were made of the log again in the place of a lost one; without any there is a gap. Sweeps that had images in
    /// the lost run are forgotten.
    pub fn replace_lost(&mut self, lost: &RunInfo, rebuilt: Vec<RunInfo>) {
        let Some(at) = self.runs.iter().position(|run| run == lost) else { return };
        self.runs.splice(at..=at, rebuilt);
        self.sweeps.retain(|sweep| !(sweep.reaches(lost) && lost.serves(sweep.to)));
        self.sweeping = self.sweeping.filter(|sweeping| sweeping.from > lost.to);
    }

    /// Adds a run behind the others.
    pub fn push(&mut self, run: RunInfo) {
        self.archived = self.archived.max(run.to);
        self.runs.push(run);
    }

    /// Puts a folded run in the place of the runs that it was made of. False, and nothing changes, if the list does not
    /// have them all any more.
    #[must_use]
    pub fn replace(&mut self, old: &[RunInfo], folded: RunInfo) -> bool {
        let at = self.runs.windows(old.len().max(1)).position(|runs| runs == old);
        if let Some(at) = at {
            self.runs.splice(at..at + old.len(), [folded]);
        }
        at.is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn run(from: u64, to: u64) -> RunInfo {
        let (from, to) = (Lsn(from), Lsn(to));
        let object = ObjectName::Run { number: 1, from, to, random: from.0 }.to_string();
        RunInfo { object, from, to, seconds: None, bytes: 100, folds: 0 }
    }

    fn list(runs: &[(u64, u64)]) -> List {
        let mut list = List::empty(NodeId(3), Lsn::ZERO);
        runs.iter().for_each(|(from, to)| list.push(run(*from, *to)));
        list
    }

    #[test]
    fn a_list_is_read_as_written_and_no_flipped_bit_passes() {
        let mut list = list(&[(0, 10), (10, 10), (10, 30), (40, 50)]);
        list.sweeps.push(Sweep { from: Lsn(10), to: Lsn(30), highest: Lsn(29) });
        list.sweeping = Some(Sweeping { from: Lsn(40), next: PageId(7), highest: Lsn(45) });
        let bytes = list.encode().expect("it is in order");
        assert_eq!(List::decode(&bytes).as_ref(), Ok(&list));
        for at in 0..bytes.len() {
            let mut bad = bytes.clone();
            bad[at] ^= 1;
            assert!(List::decode(&bad).is_err(), "byte {at}");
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
            assert!(matches!(List::decode(&bytes), Err(DocumentFault::Wrong { .. })));
        }
    }

    #[test]
    fn behind_a_gap_nothing_can_be_had_before_a_sweep_has_come_round() {
        let whole = list(&[(0, 10), (10, 10), (10, 30)]);
        assert_eq!((whole.joined_from(), whole.complete_from()), (Lsn(0), Some(Lsn(0))));
        let mut gap = list(&[(0, 10), (20, 20), (20, 30), (30, 50)]);
        gap.sweeps.push(Sweep { from: Lsn(0), to: Lsn(10), highest: Lsn(25) });
        assert_eq!((gap.joined_from(), gap.complete_from()), (Lsn(20), None));
        gap.sweeps.push(Sweep { from: Lsn(20), to: Lsn(30), highest: Lsn(34) });
        assert_eq!(gap.complete_from(), Some(Lsn(34)));
        // The log behind the last run was lost, and no run followed yet.
        gap.archived = Lsn(60);
        assert_eq!((gap.joined_from(), gap.complete_from()), (Lsn(60), None));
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
