//! Retention: decides which parts of a group's archive are needed and which may be deleted. The decision does no I/O;
//! [`delete_garbage`] accesses the archive.
//!
//! A sweep is a pass that archives an image of every page. Restoring an LSN needs the runs from the start of the newest sweep that
//! was complete at that LSN, up to the LSN. Retention preserves the runs needed for the retention floor and every later LSN, and
//! for individual older LSNs: named restore points, branch points, and retention marks. First, a list without the other runs is
//! published. Unlisted objects are deleted later, when no reader can still be using an old list.

mod abandoned;
mod clean;
mod deletion;
mod keep;
mod pins;
mod sweeps;
mod window;

use sextant_redo::Lsn;

pub use abandoned::expire_timelines;
pub use clean::{LIST_RETENTION_SECS, collect_garbage, delete_garbage, find_garbage, retained_lists};
pub use deletion::{ArchivedVolume, Dependent};
pub use keep::{RetentionMark, create_retention_mark, delete_retention_mark, retention_marks};
pub(crate) use pins::pin_tag;
pub use pins::{
    PIN_TEXT_PREFIX, delete_expired_marks, is_pin_lost, pin_branch_point, pin_text, unpin_branch_point,
};
pub use sweeps::{PageSample, request_sweep, requested_sweep};
pub use window::{declare_window, longest_window};

use crate::archive::ObjectInfo;
use crate::list::{RunInfo, RunList, Sweep};
use crate::name::ObjectName;

/// The LSNs of a volume that must remain restorable. `floor` and `points` must come from a single reply of the metadata service,
/// which raises the floor before anything below it is deleted.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RetentionPolicy {
    /// This LSN and all later ones must remain restorable.
    pub floor: Lsn,
    /// Individual LSNs below the floor: named restore points, branch points, and retention marks.
    pub points: Vec<Lsn>,
}

/// Returns the LSNs that the retention marks in a volume's folder protect.
#[must_use]
pub fn marked_lsns(volume_folder: &[ObjectInfo]) -> Vec<Lsn> {
    let point = |object: &ObjectInfo| match ObjectName::parse(&object.name) {
        Some(ObjectName::Keep { point, .. } | ObjectName::Hold { point, .. }) => Some(point),
        _ => None,
    };
    volume_folder.iter().filter_map(point).collect()
}

/// Returns a copy of `list` without the runs and sweeps that `needs` does not require.
#[must_use]
pub fn apply_retention_policy(list: &RunList, needs: &RetentionPolicy) -> RunList {
    let floor = list.sweep_at(needs.floor);
    let points: Vec<_> = needs.points.iter().map(|point| (*point, list.sweep_at(*point))).collect();
    let needed = |run: &RunInfo| {
        let since = |sweep: Option<&Sweep>| sweep.is_none_or(|sweep| sweep.overlaps_run(run));
        let by = |(point, sweep): &(Lsn, _)| since(*sweep) && run.is_needed_at(*point);
        since(floor) || points.iter().any(by)
    };
    let used = |sweep: &Sweep| {
        floor.is_none_or(|floor| sweep.from >= floor.from) || points.iter().any(|(_, by)| *by == Some(sweep))
    };
    let mut kept = list.clone();
    kept.runs.retain(needed);
    kept.sweeps.retain(used);
    kept
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `LIST_RETENTION_SECS`")]
pub use self::LIST_RETENTION_SECS as LIST_STAYS_S;
#[deprecated(since = "0.3.0", note = "renamed to `RetentionMark`")]
pub use self::RetentionMark as Kept;
#[deprecated(since = "0.3.0", note = "renamed to `RetentionPolicy`")]
pub use self::RetentionPolicy as Needs;
#[deprecated(since = "0.3.0", note = "renamed to `apply_retention_policy`")]
pub use self::apply_retention_policy as retain;
#[deprecated(since = "0.3.0", note = "renamed to `create_retention_mark`")]
pub use self::create_retention_mark as keep;
#[deprecated(since = "0.3.0", note = "renamed to `delete_garbage`")]
pub use self::delete_garbage as clean;
#[deprecated(since = "0.3.0", note = "renamed to `delete_retention_mark`")]
pub use self::delete_retention_mark as release;
#[deprecated(since = "0.3.0", note = "renamed to `find_garbage`")]
pub use self::find_garbage as garbage;
#[deprecated(since = "0.3.0", note = "renamed to `marked_lsns`")]
pub use self::marked_lsns as marks;
#[deprecated(since = "0.3.0", note = "renamed to `retained_lists`")]
pub use self::retained_lists as lists_that_stay;
#[deprecated(since = "0.3.0", note = "renamed to `retention_marks`")]
pub use self::retention_marks as kept;

#[cfg(test)]
mod tests {
    use sextant_redo::NodeId;

    use super::*;

    fn run(from: u64, to: u64) -> RunInfo {
        let (from, to) = (Lsn(from), Lsn(to));
        let object = ObjectName::Run { number: 1, from, to, random: 0 }.to_string();
        RunInfo { object, from, to, seconds: None, bytes: 1, folds: 0 }
    }

    /// Returns a list with runs of ten LSNs each, and sweeps over 0..=20, 40..=60 and 80..=90.
    fn list() -> RunList {
        let mut list = RunList::empty(NodeId(1), Lsn::ZERO);
        (0..12).for_each(|at| list.push(run(at * 10, at * 10 + 10)));
        let sweep = |from, to, highest| Sweep { from: Lsn(from), to: Lsn(to), highest: Lsn(highest) };
        list.sweeps = vec![sweep(0, 20, 18), sweep(40, 60, 64), sweep(80, 90, 90)];
        list
    }

    fn kept(floor: u64, points: &[u64]) -> Vec<u64> {
        let needs =
            RetentionPolicy { floor: Lsn(floor), points: points.iter().map(|point| Lsn(*point)).collect() };
        apply_retention_policy(&list(), &needs).runs.iter().map(|run| run.from.0).collect()
    }

    #[test]
    fn a_floor_keeps_the_sweep_that_was_complete_at_it() {
        let from = |start: u64| (start..120).step_by(10).collect::<Vec<_>>();
        assert_eq!(kept(0, &[]), from(0));
        assert_eq!(kept(59, &[]), from(0));
        // The sweep has finished, but one of its images is newer than the floor.
        assert_eq!(kept(63, &[]), from(0));
        assert_eq!(kept(64, &[]), from(40));
        assert_eq!(kept(90, &[]), from(80));
    }

    #[test]
    fn points_below_the_floor_keep_what_they_need_alone() {
        assert_eq!(kept(95, &[25, 70]), [0, 10, 20, 40, 50, 60, 80, 90, 100, 110]);
        let needs = RetentionPolicy { floor: Lsn(95), points: vec![Lsn(70)] };
        assert_eq!(apply_retention_policy(&list(), &needs).sweeps.len(), 2);
    }

    #[test]
    fn a_folded_run_in_which_a_sweep_began_stays() {
        let mut list = list();
        let old = list.runs[2..6].to_vec();
        assert!(list.replace(&old, run(20, 60)));
        let kept = apply_retention_policy(&list, &RetentionPolicy { floor: Lsn(64), points: Vec::new() });
        assert_eq!(kept.runs[0], run(20, 60));
    }

    #[test]
    fn images_alone_stay_with_the_run_that_they_were_folded_into() {
        let mut list = list();
        // The sweep began with an image-only run at the end of the previous run.
        list.runs.insert(4, run(40, 40));
        let needs = RetentionPolicy { floor: Lsn(64), points: Vec::new() };
        assert_eq!(apply_retention_policy(&list, &needs).runs[0], run(40, 40));
        let old = list.runs[3..5].to_vec();
        assert!(list.replace(&old, RunInfo { folds: 1, ..run(30, 40) }));
        assert_eq!(apply_retention_policy(&list, &needs).runs[0].from, Lsn(30));
    }

    #[test]
    fn marks_are_points() {
        let object = |name: String| ObjectInfo { name, bytes: 0, modified: 0 };
        let mark = ObjectName::Keep { point: Lsn(77), random: 1 }.to_string();
        assert_eq!(marked_lsns(&[object("about-x".to_owned()), object(mark)]), [Lsn(77)]);
    }
}
