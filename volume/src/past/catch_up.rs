//! Makes the storage nodes archive all of a volume's current log, and waits until they have. The volume is not opened, so its
//! writer keeps its lease.

use std::time::Duration;

use sextant_history::archive::Archive;
use sextant_history::volume::VolumeHistory;
use sextant_meta::{ClusterView, PgInfo, VolumeInfo};
use sextant_redo::Lsn;
use sextant_redo::wire::Request;
use tokio::time::{Instant, sleep};

use super::nodes::Nodes;
use super::point::{PointError, open_history};
use super::settle::{Copies, settle};

/// How long to wait while an incomplete archive makes no progress.
const TIMEOUT: Duration = Duration::from_secs(20);
/// How long to wait for the writer to report the VDL to storage, which it does five times a second, before determining it without
/// the writer.
const UNTOLD: Duration = Duration::from_millis(500);
/// The bounds of the archive polling interval, which is a quarter of the time waited so far.
const POLL_INTERVAL: (Duration, Duration) = (Duration::from_millis(5), Duration::from_millis(250));

/// A running cluster, which can archive the log that its archive still lacks.
#[derive(Clone, Copy)]
pub struct LiveCluster<'a> {
    /// The cluster's state, read after the requested time.
    pub view: &'a ClusterView,
    /// A callback that periodically receives the time waited so far and the number of log bytes not yet archived.
    pub progress: &'a dyn Fn(Duration, u64),
}

/// Sends the VDL to the copies of a volume that has no writer, so that they archive its last commits. Returns false if some may
/// not have received it.
pub async fn send_vdl_without_writer(view: &ClusterView, volume: &VolumeInfo) -> bool {
    let nodes = Nodes::of(view, volume);
    let Some(end) = settle(&nodes, volume, &nodes.states().await).await else { return false };
    nodes.states().await.values().all(|state| state.vdl >= end.min(state.scl))
}

/// Waits until the archive has every commit that was acknowledged before the call. Returns the volume's history at that time, if
/// it has one.
pub(super) async fn catch_up<'a>(
    archive: &'a dyn Archive,
    live: LiveCluster<'_>,
    volume: &VolumeInfo,
) -> Result<Option<VolumeHistory<'a>>, PointError> {
    let (nodes, began) = (Nodes::of(live.view, volume), Instant::now());
    let begins = volume.origin.as_ref().map_or(Lsn::ZERO, |origin| origin.lsn);
    let (mut goal, mut moved) = (None, (began, 0));
    let mut history: Option<VolumeHistory<'a>> = None;
    loop {
        let states = nodes.states().await;
        let is_known = |pg: &PgInfo| {
            pg.members.iter().all(|member| !member.created) || Copies::of(pg, &states, None).are_read_quorum()
        };
        if goal.is_none() && volume.pgs.iter().all(is_known) {
            goal = Some(states.values().map(|state| state.scl).max().unwrap_or(Lsn::ZERO));
        }
        let told = states.values().map(|state| state.vdl).max().unwrap_or(Lsn::ZERO);
        let is_untold = goal.is_some_and(|goal| states.values().any(|state| state.vdl < goal.min(state.scl)));
        if is_untold && (began.elapsed() > UNTOLD || volume.writer.is_none()) {
            let end = settle(&nodes, volume, &states).await;
            goal = goal.map(|goal| end.map_or(goal, |end| end.min(goal)));
        }
        match &mut history {
            // Refresh the lists of archive runs only for groups that are not fully archived.
            Some(history) => {
                let behind = states.iter().filter(|((pg, _), state)| state.scl > history.archived_lsn(*pg));
                let behind: Vec<_> = behind.map(|((pg, _), _)| *pg).collect();
                history.refresh(behind).await?;
            }
            None => history = open_history(archive, (live.view.cluster, volume.id)).await?,
        }
        let archived_of = |pg| history.as_ref().map_or(Lsn::ZERO, |history| history.archived_lsn(pg));
        let behind = states.iter().filter(|((pg, _), state)| state.scl > archived_of(*pg));
        let requests = behind.map(|((_, node), state)| (*node, Request::Archive { segment: state.segment }));
        let requests: Vec<_> = requests.collect();
        // Following the record chain reads archive runs, so skip it while the segments' SCLs show that some
        // group is not fully archived.
        let lacks = |goal: Lsn| {
            states.iter().any(|((pg, _), state)| archived_of(*pg) < state.scl && state.scl <= goal.min(told))
        };
        let archived = match &history {
            Some(history) if goal.is_some_and(|goal| !lacks(goal)) => history.newest_point().await?,
            _ => begins,
        };
        if goal.is_some_and(|goal| archived >= goal) {
            return Ok(history);
        }
        nodes.call_all(requests).await;
        // Only log below the goal counts as progress, because another group may keep archiving new log indefinitely.
        let reached = |pg: &PgInfo| archived_of(pg.pg).min(goal.unwrap_or(Lsn::ZERO));
        let progress = volume.pgs.iter().map(|pg| u128::from(reached(pg).0)).sum::<u128>();
        if progress > moved.1 {
            moved = (Instant::now(), progress);
        }
        let highest = volume.pgs.iter().map(reached).max().unwrap_or(Lsn::ZERO).max(begins);
        (live.progress)(began.elapsed(), goal.map_or(0, |goal| goal.0.saturating_sub(highest.0)));
        if moved.0.elapsed() > TIMEOUT {
            let name = volume.name.clone();
            return Err(match goal {
                None => PointError::NoQuorum { name },
                Some(_) => PointError::Behind { name, archived: highest },
            });
        }
        sleep((began.elapsed() / 4).clamp(POLL_INTERVAL.0, POLL_INTERVAL.1)).await;
    }
}
