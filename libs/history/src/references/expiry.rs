//! Decides which runs of a protection group stay: those that the retention window or a reference needs.

use sextant_redo::{Lsn, PgId, SegmentId};

use super::copy::copy_end;
use super::objects_of;
use crate::archive::Archive;
use crate::list::{DocumentError, RunList, VolumeDescription, read_newest, read_newest_in};
use crate::name::Group;
use crate::retention::{RetentionPolicy, apply_retention_policy, marked_lsns};
use crate::run::{Run, RunId};

/// A point expires this many seconds after leaving the window, so that a client that has just selected it can enter its reference.
pub const GRACE_S: u64 = 3600;

pub(super) struct Retention {
    pub(super) policy: RetentionPolicy,
    /// A point below this LSN also needs the later log up to it, which has the pages that the volume had not copied yet.
    pub(super) copy_end: Lsn,
}

impl Retention {
    pub(super) async fn read(
        archive: &dyn Archive,
        group: Group,
        list: &RunList,
        now: u64,
    ) -> Result<Option<Retention>, DocumentError> {
        let Group { cluster, segment: SegmentId { volume, pg } } = group;
        let objects = objects_of(archive, (cluster, volume)).await?;
        let Some(about) = read_newest_in::<VolumeDescription>(archive, &(cluster, volume), &objects).await?
        else {
            return Ok(None);
        };
        let oldest = now.saturating_sub(u64::from(about.document.window_h) * 3600 + GRACE_S);
        let first = Group { cluster, segment: SegmentId { volume, pg: PgId(0) } };
        let stored;
        let first_list = if pg == PgId(0) {
            list
        } else {
            let Some(newest) = read_newest::<RunList>(archive, &first).await? else { return Ok(None) };
            stored = newest.document;
            &stored
        };
        let floor = exact_floor(archive, first, first_list, oldest).await;
        // The last log before an idle period may be in this group, above all records of group 0.
        let timed = list.runs.iter().filter_map(|run| Some((u64::from(run.seconds?[1]), run.to)));
        let own = timed.take_while(|(last, _)| *last < oldest).last().map_or(Lsn::ZERO, |(_, to)| to);
        // The newest point at which all groups are archived never expires.
        let floor = first_list.whole.map_or(floor, |whole| floor.max(own).min(whole));
        let copy_end = copy_end(archive, (first, first_list), &about, &objects).await;
        Ok(Some(Retention { policy: RetentionPolicy { floor, points: marked_lsns(&objects) }, copy_end }))
    }

    fn apply(&self, list: &RunList) -> RunList {
        let mut kept = apply_retention_policy(list, &self.policy);
        let mut has_copies = vec![false; list.runs.len()];
        for &point in self.policy.points.iter().filter(|point| **point < self.copy_end) {
            let mut reached = point;
            for (at, run) in list.runs.iter().enumerate().skip_while(|(_, run)| run.to <= point) {
                // After a gap, a page's first record may be missing, so the point needs its origin in any case.
                if run.from > reached || run.from >= self.copy_end {
                    break;
                }
                (has_copies[at], reached) = (true, run.to);
            }
        }
        let mut needed = std::mem::take(&mut kept.runs).into_iter().peekable();
        let stay =
            list.runs.iter().zip(has_copies).filter(|(run, has)| needed.next_if_eq(run).is_some() || *has);
        RunList { runs: stay.map(|(run, _)| run.clone()).collect(), ..kept }
    }
}

/// Returns the points that must stay restorable in the volume that `group` belongs to, or `None` while the archive does not specify a
/// retention window. `list` is the group's newest list, and `now` is Unix time in seconds.
pub async fn retention_policy(
    archive: &dyn Archive,
    group: Group,
    list: &RunList,
    now: u64,
) -> Result<Option<RetentionPolicy>, DocumentError> {
    Ok(Retention::read(archive, group, list, now).await?.map(|retention| retention.policy))
}

/// Publishes a group's `list` without the runs that nothing needs, if there are any. `restore_pins` enters the references that
/// the metadata knows. `publish` stores the next version of the list, and returns false if another node has taken over.
pub async fn expire_runs<E: From<DocumentError>>(
    archive: &dyn Archive,
    (group, list): (Group, &RunList),
    now: u64,
    restore_pins: impl AsyncFn() -> Result<(), E>,
    mut publish: impl AsyncFnMut(RunList) -> Result<bool, E>,
) -> Result<(), E> {
    let needed = async || {
        let retention = Retention::read(archive, group, list, now).await?;
        Ok::<_, E>(retention.map_or_else(|| list.clone(), |retention| retention.apply(list)))
    };
    if needed().await? == *list {
        return Ok(());
    }
    restore_pins().await?;
    let kept = needed().await?;
    if kept == *list || !publish(kept.clone()).await? {
        return Ok(());
    }
    // A reference may have been entered meanwhile. The objects of the runs stay for another hour.
    let again = needed().await?;
    if again != kept {
        publish(again).await?;
    }
    Ok(())
}

/// Returns the lowest LSN that a restore to Unix time `oldest` or later can need. If nothing was written since, this is the
/// archived LSN.
fn floor(first_group: &RunList, oldest: u64) -> Lsn {
    let is_of_window = |seconds: [u32; 2]| u64::from(seconds[1]) >= oldest;
    let run = first_group.runs.iter().find(|run| run.seconds.is_some_and(is_of_window));
    run.map_or(first_group.archived, |run| run.from)
}

/// Like [`floor`], but looks into the run in which the window begins. A merged run may span weeks.
async fn exact_floor(archive: &dyn Archive, group: Group, list: &RunList, oldest: u64) -> Lsn {
    let from = floor(list, oldest);
    let Some(info) = list.runs.iter().find(|run| run.to > from).filter(|run| run.folds > 0) else {
        return from;
    };
    let id = RunId { group, from: info.from, to: info.to };
    // The audit reports a run that cannot be read.
    let Ok(run) = Run::open(archive, &group.object(&info.object), id, info.bytes).await else { return from };
    run.time_table().iter().take_while(|at| u64::from(at.second) < oldest).last().map_or(from, |at| at.cpl)
}

#[cfg(test)]
mod tests {
    use sextant_redo::NodeId;

    use super::*;
    use crate::list::RunInfo;

    #[test]
    fn the_floor_is_where_the_window_begins() {
        let mut list = RunList::empty(NodeId(1), Lsn::ZERO);
        for (from, seconds) in [(0, [100, 160]), (10, [160, 220]), (20, [230, 290])] {
            let (from, to) = (Lsn(from), Lsn(from + 10));
            list.push(RunInfo {
                object: String::new(),
                from,
                to,
                seconds: Some(seconds),
                bytes: 1,
                folds: 0,
            });
        }
        let floors = [50, 160, 161, 221, 290, 291].map(|oldest| floor(&list, oldest).0);
        assert_eq!(floors, [0, 0, 10, 20, 20, 30]);
    }
}
