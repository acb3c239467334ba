//! Makes the storage nodes archive all of a volume's current log, and waits until they have. The volume is not opened, so its
//! writer keeps its lease.

use std::time::Duration;

use sextant_history::archive::{Archive, ArchiveError};
use sextant_history::catalog::{Catalog, Entry};
use sextant_history::list::{DESCRIPTION_FORMAT, DocumentError, VolumeDescription, add_name_swaps};
use sextant_history::marker::ArchiveMarker;
use sextant_history::timeline::{self, Lineage, is_same_cluster, lineage_of};
use sextant_history::volume::{VolumeHistory, VolumeHistoryError};
use sextant_meta::{ClusterView, Event, PgInfo, VolumeInfo, name_swaps_of};
use sextant_redo::wire::{Reply, Request};
use sextant_redo::{ClusterId, Lsn, NodeId, PgId};
use tokio::time::{Instant, sleep};

use super::fork::is_abandoned;
use super::nodes::{Nodes, States, newest_openings};
use super::point::{PointError, VolumeKey, open_history};
use super::settle::{last_lsns, settle};

/// How long to wait while an incomplete archive makes no progress.
const TIMEOUT: Duration = Duration::from_secs(20);
/// The same while the archive lacks more than [`BACKLOG_BYTES`]. Storage nodes are then busy with the pages of that log too, and
/// `sextant health` reports a lag only after this time.
const BACKLOG_TIMEOUT: Duration = Duration::from_secs(120);
const BACKLOG_BYTES: u64 = 64 << 20;
/// How long to wait for the writer to report the VDL to storage before computing the VDL from the copies. A
/// running writer reports it five times a second.
const UNTOLD: Duration = Duration::from_millis(500);
/// After this time without progress, the archive is checked for another history, which storage nodes do not
/// continue.
const STALLED: Duration = Duration::from_secs(3);
/// The bounds of the archive polling interval, which is a quarter of the time waited so far.
const POLL_INTERVAL: (Duration, Duration) = (Duration::from_millis(5), Duration::from_millis(250));
/// The interval between polls of all copies is this value times the number of protection groups. In between,
/// only the copies with unarchived log are polled.
const SURVEY_INTERVAL: Duration = Duration::from_micros(100);

/// A running cluster, which can archive the log that its archive still lacks.
#[derive(Clone, Copy)]
pub struct LiveCluster<'a> {
    /// The cluster's state, read after the requested time.
    pub view: &'a ClusterView,
    /// The cluster's event history. It is needed only to resolve a volume name at a past time.
    pub events: &'a [Event],
    /// A callback that periodically receives the time waited so far and the number of log bytes not yet archived.
    pub on_progress: &'a dyn Fn(Duration, u64),
}

impl LiveCluster<'_> {
    /// Like [`Catalog::read`], but includes the volume renamings (such as by a rewind) that this cluster's
    /// storage nodes have not archived yet.
    ///
    /// # Errors
    /// If the archive cannot be read.
    pub async fn read_catalog(
        &self,
        archive: &dyn Archive,
        cluster: Option<ClusterId>,
        wanted: &str,
    ) -> Result<Catalog, DocumentError> {
        let mut catalog = Catalog::read(archive, cluster, wanted).await?;
        for entry in
            catalog.volumes.iter_mut().filter(|entry| is_same_cluster(entry.volume_key.0, self.view.cluster))
        {
            add_name_swaps(&mut entry.name_history, &name_swaps_of(self.events, entry.volume_key.1));
        }
        Ok(catalog)
    }

    /// Whether a volume has ever gone back to an earlier state than its archive had. The newest archived point
    /// may then be one of the abandoned history, until the storage nodes have archived the present.
    ///
    /// # Errors
    /// If the archive cannot be read.
    pub async fn has_diverged(&self, archive: &dyn Archive, volume: &VolumeInfo) -> Result<bool, PointError> {
        let (first, nodes) = ((self.view.cluster, volume.id), Nodes::of(self.view, volume));
        let states = nodes.states().await;
        let last = last_lsns(volume, &states);
        if last.contains(&None) {
            return Ok(false);
        }
        if timeline_of(archive, first, &states).await? != Some(first) {
            return Ok(true);
        }
        // Without a writer, no other history has begun, and the archive's is still the newest.
        if volume.writer.is_none() {
            return Ok(false);
        }
        let Some(history) = open_history(archive, first, &last).await? else { return Ok(false) };
        Ok(is_abandoned((archive, &history), (&nodes, &states), volume).await?)
    }

    /// Adds the branches that the archive does not describe yet. Right after an interrupted rewind, that includes the volume that
    /// has taken the name.
    pub(super) fn add_undescribed_branches(&self, catalog: &mut Catalog) {
        for volume in self.view.volumes.iter().filter(|volume| volume.origin.is_some()) {
            let volume_key = (self.view.cluster, volume.id);
            let swaps = name_swaps_of(self.events, volume.id);
            let Err(at) = catalog.volumes.binary_search_by_key(&volume_key, |entry| entry.volume_key) else {
                continue;
            };
            if swaps.is_empty() {
                continue;
            }
            let description = VolumeDescription {
                format: DESCRIPTION_FORMAT,
                name: volume.name.clone(),
                geometry: volume.geometry,
                segments: volume.segments,
                // Resolving a name does not depend on the retention window.
                window_h: 0,
                origin: volume.origin.clone(),
            };
            let mut name_history = Vec::new();
            add_name_swaps(&mut name_history, &swaps);
            catalog.volumes.insert(at, Entry { volume_key, description, name_history });
        }
    }
}

/// Sends the VDL to the copies of a volume that has no writer, so that they archive its last commits. Returns false if some may
/// not have received it.
pub async fn send_vdl_without_writer(view: &ClusterView, volume: &VolumeInfo) -> bool {
    let nodes = Nodes::of(view, volume);
    let Some(end) = settle(&nodes, volume, &nodes.states().await).await else { return false };
    nodes.states().await.values().all(|state| state.vdl >= end.min(state.scl))
}

/// Returns the timeline that has the copies' history, or `None` until the storage nodes have started it.
async fn timeline_of(
    archive: &dyn Archive,
    first: VolumeKey,
    states: &States,
) -> Result<Option<VolumeKey>, PointError> {
    let key = timeline::current(archive, first).await?;
    let lineage = lineage_of(archive, key, newest_openings(states)).await?;
    Ok((!matches!(lineage, Lineage::Diverged | Lineage::Earlier | Lineage::Closed)).then_some(key))
}

/// Returns the reason why a volume's archive does not advance beyond `archived`.
async fn why_stalled(
    archive: &dyn Archive,
    (first, name): (VolumeKey, String),
    states: &States,
    archived: Lsn,
) -> Result<PointError, PointError> {
    let key = timeline::current(archive, first).await?;
    Ok(if lineage_of(archive, key, newest_openings(states)).await? == Lineage::Closed {
        PointError::Diverged { name }
    } else {
        PointError::Behind { name, archived }
    })
}

/// Waits until the archive has every commit that was acknowledged before the call. Returns the volume's present
/// timeline, and its history if it has one.
pub(super) async fn catch_up<'a>(
    archive: &'a dyn Archive,
    live: LiveCluster<'_>,
    volume: &VolumeInfo,
) -> Result<(VolumeKey, Option<VolumeHistory<'a>>), PointError> {
    let (nodes, began) = (Nodes::of(live.view, volume), Instant::now());
    let begins = volume.origin.as_ref().map_or(Lsn::ZERO, |origin| origin.lsn);
    let (mut goal, mut key, mut moved, mut compared) = (None, None, (began, 0), began);
    let mut history: Option<VolumeHistory<'a>> = None;
    let (mut states, mut last, mut survey_due) = (States::new(), Vec::new(), began);
    // The copies that may have unarchived log.
    let mut behind: Vec<(PgId, NodeId)> = Vec::new();
    loop {
        let is_surveyed = Instant::now() >= survey_due;
        let may_settle = is_surveyed && (began.elapsed() > UNTOLD || volume.writer.is_none());
        if is_surveyed {
            states = nodes.states().await;
            (last, behind) = (last_lsns(volume, &states), states.keys().copied().collect());
            survey_due = Instant::now() + SURVEY_INTERVAL * volume.pgs.len() as u32;
        }
        if goal.is_none() && last.iter().all(Option::is_some) {
            goal = Some(states.values().map(|state| state.scl).max().unwrap_or(Lsn::ZERO));
        }
        if key.is_none() && goal.is_some() && is_surveyed {
            key = timeline_of(archive, (live.view.cluster, volume.id), &states).await?;
        }
        let told = states.values().map(|state| state.vdl).max().unwrap_or(Lsn::ZERO);
        match (&mut history, key) {
            // Refresh the lists of archive runs only for groups that are not fully archived.
            (Some(history), _) => {
                behind.retain(|copy| states[copy].scl > history.archived_lsn(copy.0));
                history.refresh(behind.iter().map(|(pg, _)| *pg)).await?;
            }
            (None, Some(key)) => history = open_history(archive, key, &last).await?,
            (None, None) => {}
        }
        let archived_of = |pg| history.as_ref().map_or(Lsn::ZERO, |history| history.archived_lsn(pg));
        behind.retain(|copy| states[copy].scl > archived_of(copy.0));
        let unarchived = || behind.iter().map(|copy| &states[copy]);
        let is_untold = goal.is_some_and(|goal| unarchived().any(|state| state.vdl < goal.min(state.scl)));
        if is_untold && may_settle {
            let end = settle(&nodes, volume, &states).await;
            goal = goal.map(|goal| end.map_or(goal, |end| end.min(goal)));
        }
        // Following the record chain reads archive runs, so skip it while no group has reached the goal, or while
        // the segments' SCLs show that some group is not fully archived.
        let lacks = |goal: Lsn| {
            volume.pgs.iter().all(|pg| archived_of(pg.pg) < goal)
                || unarchived().any(|state| state.scl <= goal.min(told))
        };
        let archived = match &history {
            Some(history) if goal.is_some_and(|goal| !lacks(goal)) => history.newest_point().await?,
            _ => begins,
        };
        let is_reached = goal.is_some_and(|goal| archived >= goal);
        if let Some(history) = &history
            && (is_reached || compared.max(moved.0).elapsed() > STALLED)
        {
            if Box::pin(is_abandoned((archive, history), (&nodes, &states), volume)).await? {
                return Err(PointError::Diverged { name: volume.name.clone() });
            }
            compared = Instant::now();
        }
        if let Some(key) = key.filter(|_| is_reached) {
            // After a gap, the present can be restored only once images of all pages are archived.
            let restorable = history.as_ref().map(|history| history.check_restorable(archived));
            if !matches!(restorable, Some(Err(VolumeHistoryError::Past(_)))) || moved.0.elapsed() > TIMEOUT {
                return Ok((key, history));
            }
            history = None;
            sleep(POLL_INTERVAL.1).await;
            continue;
        }
        let requests = behind.iter().map(|copy| (copy.1, Request::Archive { segment: states[copy].segment }));
        for (node, reply) in nodes.call_all(requests.collect::<Vec<_>>()).await {
            if let Reply::State(state) = reply {
                states.insert((state.segment.pg, node), state);
            }
        }
        // Only log below the goal counts as progress, because another group may keep archiving new log indefinitely.
        let reached = |pg: &PgInfo| archived_of(pg.pg).min(goal.unwrap_or(Lsn::ZERO));
        let progress = volume.pgs.iter().map(|pg| u128::from(reached(pg).0)).sum::<u128>();
        if progress > moved.1 {
            moved = (Instant::now(), progress);
        }
        let highest = volume.pgs.iter().map(reached).max().unwrap_or(Lsn::ZERO).max(begins);
        let lacking = goal.map_or(0, |goal| goal.0.saturating_sub(highest.0));
        (live.on_progress)(began.elapsed(), lacking);
        let has_backlog = history.is_some() && lacking > BACKLOG_BYTES;
        if moved.0.elapsed() > if has_backlog { BACKLOG_TIMEOUT } else { TIMEOUT } {
            let name = volume.name.clone();
            let first = (live.view.cluster, volume.id);
            return Err(match goal {
                None => PointError::NoQuorum { name },
                Some(_) if key.is_none() => PointError::Diverged { name },
                Some(_) if history.is_none() && ArchiveMarker::read(archive, first.0).await?.is_none() => {
                    ArchiveError::Unidentified { why: "its marker is missing" }.into()
                }
                Some(_) => why_stalled(archive, (first, name), &states, highest).await?,
            });
        }
        sleep((began.elapsed() / 4).clamp(POLL_INTERVAL.0, POLL_INTERVAL.1)).await;
    }
}
