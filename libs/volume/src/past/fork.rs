//! Compares the end of a volume's archive with its copies. After a return to a snapshot of running hosts, the
//! archive has the same LSNs with other contents, and the storage nodes need some time to notice that.

use std::cmp::Reverse;

use futures_util::future::try_join_all;
use sextant_history::archive::Archive;
use sextant_history::fork::{archived_ends, differs_at, record_at};
use sextant_history::list::DocumentError;
use sextant_history::name::Group;
use sextant_history::volume::VolumeHistory;
use sextant_meta::VolumeInfo;
use sextant_redo::wire::{Reply, Request};
use sextant_redo::{Batch, Lsn, NodeId, PgId};

use super::nodes::{Nodes, States, newest_openings};
use super::settle::last_lsns;

/// The number of groups whose last archived records are compared. Abandoned log is the newest in the archive,
/// and group 0 has a record for each of its seconds.
const COMPARED_GROUPS: usize = 8;

/// Whether the archive has log of another history than the copies: log that a read quorum lacks, or that
/// differs from theirs.
pub(super) async fn is_abandoned(
    (archive, history): (&dyn Archive, &VolumeHistory<'_>),
    (nodes, states): (&Nodes, &States),
    volume: &VolumeInfo,
) -> Result<bool, DocumentError> {
    let ends = archived_ends(history).await?;
    let is_lacking = |last: &[Option<Lsn>], (group, end): &(Group, Lsn)| {
        last.get(group.segment.pg.0 as usize).copied().flatten().is_some_and(|last| last < *end)
    };
    let last = last_lsns(volume, states);
    if !ends.iter().any(|end| is_lacking(&last, end)) {
        return has_other_records(archive, ends, (nodes, states)).await;
    }
    // The log may have been written and archived since the copies answered.
    let states = nodes.states().await;
    let (last, newest) = (last_lsns(volume, &states), ends.iter().map(|(_, end)| *end).max());
    if last.iter().all(|last| last.is_some() && *last < newest) {
        return Ok(true);
    }
    for (group, end) in ends.iter().filter(|end| is_lacking(&last, end)) {
        if differs_at(archive, *group, *end, None).await? {
            return Ok(true);
        }
    }
    has_other_records(archive, ends, (nodes, &states)).await
}

/// Whether a copy's log differs from the archive at one of the archived `ends`.
pub(super) async fn has_other_records(
    archive: &dyn Archive,
    mut ends: Vec<(Group, Lsn)>,
    copies: (&Nodes, &States),
) -> Result<bool, DocumentError> {
    ends.sort_by_key(|(group, end)| (group.segment.pg != PgId(0), Reverse(*end)));
    let differs = |(group, end): (Group, Lsn)| async move {
        match batch_reaching(copies, group.segment.pg, end).await {
            Some(batch) => differs_at(archive, group, end, record_at(&batch, end)).await,
            // A full copy frees log only after it has made this comparison itself, unless it lacks space.
            None => Ok(false),
        }
    };
    Ok(try_join_all(ends.into_iter().take(COMPARED_GROUPS).map(differs)).await?.contains(&true))
}

/// Reads the batch with which a group's log reaches `lsn`, from any copy that still has it.
async fn batch_reaching((nodes, states): (&Nodes, &States), pg: PgId, lsn: Lsn) -> Option<Batch> {
    let (opening, after) = (newest_openings(states).last(), Lsn(lsn.0.checked_sub(1)?));
    for (&(_, node), state) in states.range((pg, NodeId(0))..=(pg, NodeId(u64::MAX))) {
        if state.truncations.last() != opening || lsn <= state.log_start || state.scl < lsn {
            continue;
        }
        let (segment, epochs) = (state.segment, state.epochs);
        let request = Request::ReadLog { segment, epochs, after, up_to: state.scl, max_bytes: 1 };
        if let Some((_, Reply::Log { batches, .. })) = nodes.call_all([(node, request)]).await.pop()
            && let Ok(batch) = Batch::decode(&batches)
            && batch.header().last >= lsn
            && batch.records().flatten().next().is_some_and(|(_, first)| first.links.prev_pg < lsn)
        {
            return Some(batch);
        }
    }
    None
}
