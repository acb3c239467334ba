//! Finds the source volume and LSN that a command refers to, and records volume names in the archive.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::time::Duration;

use sextant_history::archive::{Archive, ArchiveError, LocalFuture};
use sextant_history::catalog::{Catalog, Entry, ResolveError, parse_volume_id, read_entry};
use sextant_history::list::{
    DESCRIPTION_FORMAT, DescriptionTimestamp, VolumeDescription, publish_description,
};
use sextant_history::retention::retention_marks;
use sextant_history::timeline::{Timeline, is_same_cluster};
use sextant_history::volume::{VolumeHistory, VolumeHistoryError};
use sextant_meta::{ClusterView, Event, MetaClient, MetaError, VolumeInfo};
use sextant_redo::{BranchCopyMode, ClusterId, Lsn, Origin, VolumeId};
use sextant_volume::past::{
    LiveCluster, PointError, RecoveryTarget, restore_point_at_lsn, restore_point_at_time,
    restore_point_of_live_volume,
};

use super::{ArchiveLocation, BranchError, BranchPoint};
use crate::moment::{self, Moment};
use crate::notices::Notices;

/// Interval between progress messages while waiting for the archive.
const REPORT: Duration = Duration::from_secs(5);
/// The archive retention in hours that is assumed if the archive records none. It equals the storage nodes'
/// default; the nodes later record their configured value.
pub(super) const WINDOW_H: u32 = 168;

/// Finds a volume by name, or else by ID.
pub(crate) fn find<'v>(view: &'v ClusterView, text: &str) -> Result<&'v VolumeInfo, MetaError> {
    let named = view.volumes.iter().find(|volume| volume.name == text);
    let found = named.or_else(|| view.volumes.iter().find(|volume| Some(volume.id) == parse_volume_id(text)));
    found.ok_or_else(|| MetaError::UnknownVolume { name: text.to_owned() })
}

/// Whether `key` names a timeline of a volume of this cluster.
fn is_timeline_of(key: (ClusterId, VolumeId), view: &ClusterView, volume: &VolumeInfo) -> bool {
    key.1 == volume.id && is_same_cluster(key.0, view.cluster)
}

/// Returns the archive from which this cluster last cloned, restored or rewound one of its own volumes.
pub fn archive_of_branches(view: &ClusterView) -> Option<String> {
    let origins = view.volumes.iter().filter_map(|volume| Some((volume.id, volume.origin.as_ref()?)));
    let newest =
        origins.filter(|(_, origin)| is_same_cluster(origin.cluster, view.cluster)).max_by_key(|(id, _)| *id);
    newest.map(|(_, origin)| origin.archive.clone())
}

/// Returns a callback that reports, every few seconds, that the command is waiting for the archive.
fn reporter(notices: &Notices) -> impl Fn(Duration, u64) {
    let reported = Cell::new(Duration::ZERO);
    move |waited, lacking| {
        if waited > reported.get() + REPORT {
            reported.set(waited);
            notices.send(&format!(
                "waiting for the archive, which lacks at most {} MiB of the newest log",
                lacking >> 20
            ));
        }
    }
}

/// Whether LSN `lsn` of volume `of` is part of the history of `entry`, either directly or through a volume
/// that `entry` was branched from.
fn includes(catalog: &Catalog, entry: &Entry, of: (ClusterId, VolumeId), lsn: Lsn) -> bool {
    let origins = std::iter::successors(Some(entry), |entry| {
        let origin = entry.description.origin.as_ref().filter(|origin| lsn <= origin.lsn)?;
        catalog.get((origin.cluster, origin.volume))
    });
    // Limit the number of steps, because the origins in a damaged archive could form a cycle.
    origins.take(catalog.volumes.len()).any(|entry| entry.volume_key == of)
}

impl ArchiveLocation {
    /// Finds the point in a volume of the client's cluster, given by name or ID, at time `at`, by default now.
    pub fn point_of<'a>(
        &'a self,
        client: &'a MetaClient,
        volume: &'a str,
        at: Option<Moment>,
    ) -> LocalFuture<'a, Result<BranchPoint, BranchError>> {
        Box::pin(async move {
            let at = moment::resolve(client, at).await?;
            let (view, events) = (client.cluster().await?, client.events_if_recorded().await?);
            self.of_live(&view, &events, find(&view, volume)?, at).await
        })
    }

    /// Finds the current point of a running cluster's volume, and waits until it is archived.
    pub fn of_present<'a>(
        &'a self,
        view: &'a ClusterView,
        volume: &'a VolumeInfo,
    ) -> LocalFuture<'a, Result<BranchPoint, BranchError>> {
        Box::pin(async move { self.of_live(view, &[], volume, None).await })
    }

    /// Finds the point in a running cluster's volume at time `at`, by default now.
    pub(crate) async fn of_live(
        &self,
        view: &ClusterView,
        events: &[Event],
        volume: &VolumeInfo,
        at: Option<u64>,
    ) -> Result<BranchPoint, BranchError> {
        let found = restore_point_of_live_volume(
            &self.address,
            LiveCluster { view, events, on_progress: &reporter(&self.notices) },
            volume,
            at,
        )
        .await?;
        let mut begin = self.begin(found, &volume.name, at).await?;
        begin.is_encrypted |= view.encryption.volumes.contains(&volume.id);
        if at.is_some() && !is_timeline_of(begin.source, view, volume) {
            self.reject_reused_name(view, volume, &begin, at).await?;
        }
        Ok(begin)
    }

    /// Rejects a time before a volume's creation at which a dropped volume had its name. The name could mean that volume, or the
    /// source of the present one.
    async fn reject_reused_name(
        &self,
        view: &ClusterView,
        volume: &VolumeInfo,
        found: &BranchPoint,
        at: Option<u64>,
    ) -> Result<(), BranchError> {
        let catalog = Catalog::read(&self.archive, Some(view.cluster), &volume.name).await?;
        let Ok(holder) = catalog.resolve(&volume.name, at) else { return Ok(()) };
        let is_dropped = view.volumes.iter().all(|live| live.id != holder.volume_key.1);
        let existed = holder.name_history.first().is_some_and(|first| Some(first.named_at_micros) <= at);
        if is_dropped && existed && holder.name() == volume.name && holder.volume_key != found.source {
            let (name, dropped, origin) = (volume.name.clone(), holder.volume_key.1, found.source.1);
            return Err(BranchError::ReusedName { name, dropped, origin });
        }
        Ok(())
    }

    /// Finds the point in an archived volume, given by name or ID, at time `at`; by default the newest archived point. `view` is
    /// the destination cluster, which may be the volume's own.
    pub(crate) async fn of_archived(
        &self,
        (text, cluster, timeline): (&str, Option<ClusterId>, Option<u32>),
        at: Option<u64>,
        view: &ClusterView,
        events: &[Event],
    ) -> Result<BranchPoint, BranchError> {
        let destination = LiveCluster { view, events, on_progress: &reporter(&self.notices) };
        let mut catalog = destination.read_catalog(&self.archive, cluster, text).await?;
        if let Some(number) = timeline {
            return self.of_timeline(catalog, (text, number), at).await;
        }
        catalog.keep_timelines_at(&self.archive, at).await?;
        let entry_of = |live: &VolumeInfo| {
            let all = catalog.volumes.iter().filter(|entry| is_timeline_of(entry.volume_key, view, live));
            all.max_by_key(|entry| entry.name() == live.name)
        };
        // The archive may not have recorded yet that a rewind swapped two volumes' names. Avoid choosing the volume that the
        // rewind replaced.
        let live = view.volumes.iter().find(|volume| volume.name == text);
        let unrecorded = live.and_then(entry_of).filter(|live| live.name() != text);
        let entry = match catalog.resolve(text, at) {
            Ok(entry) if is_same_cluster(entry.volume_key.0, view.cluster) => unrecorded.unwrap_or(entry),
            Ok(entry) => entry,
            Err(ResolveError::Ambiguous(candidates)) => {
                // Several archived volumes have had this name. If no time is given and all belong to this cluster, choose the one
                // that has the name now.
                let is_here = at.is_none()
                    && candidates.iter().all(|entry| is_same_cluster(entry.volume_key.0, view.cluster));
                let live = find(view, text).ok().filter(|_| is_here);
                live.and_then(entry_of).ok_or_else(|| PointError::ambiguous(text, &candidates))?
            }
            Err(ResolveError::Unknown) => {
                let names: Vec<_> = catalog
                    .volumes
                    .iter()
                    .map(|entry| format!("{} (ID {})", entry.name(), entry.volume_key.1))
                    .collect();
                let unknown = BranchError::NotArchived { name: text.to_owned(), names: names.join(", ") };
                return Err(catalog.key_error.clone().map_or(unknown, Into::into));
            }
        };
        // The ID of a volume of an abandoned history may have been issued again.
        let running = view.volumes.iter().find(|live| entry_of(live) == Some(entry));
        let is_live_needed = match running {
            Some(live) => at.is_some() || destination.has_diverged(&self.archive, live).await?,
            None => false,
        };
        let found = match restore_point_at_time(
            &self.address,
            entry.volume_key,
            at,
            is_live_needed.then_some(destination),
        )
        .await
        {
            // A restore must work when storage is down, so fall back to what the archive already has. The printed time shows
            // how far the archive reaches.
            Err(PointError::Behind { .. } | PointError::NoQuorum { .. }) => {
                restore_point_at_time(&self.address, entry.volume_key, at, None).await
            }
            found => found,
        };
        let had_name = entry.name_history.iter().any(|naming| naming.name == text);
        let begin = self.begin(found?, if had_name { text } else { entry.name() }, at).await?;
        Ok(BranchPoint { is_present: begin.is_present && is_live_needed && begin.time.is_none(), ..begin })
    }

    /// Finds the point at time `at`, by default the newest, on one timeline of an archived volume.
    async fn of_timeline(
        &self,
        mut catalog: Catalog,
        (text, number): (&str, u32),
        at: Option<u64>,
    ) -> Result<BranchPoint, BranchError> {
        for entry in std::mem::take(&mut catalog.volumes) {
            if Timeline::read(&self.archive, entry.volume_key).await?.number == number {
                catalog.volumes.push(entry);
            }
        }
        let entry = catalog.resolve(text, at).map_err(|error| match error {
            ResolveError::Ambiguous(candidates) => {
                BranchError::from(PointError::ambiguous(text, &candidates))
            }
            ResolveError::Unknown => catalog
                .key_error
                .clone()
                .map_or_else(|| BranchError::NoTimeline { name: text.to_owned(), number }, Into::into),
        })?;
        let found = restore_point_at_time(&self.address, entry.volume_key, at, None).await?;
        Ok(BranchPoint { is_present: false, ..self.begin(found, text, at).await? })
    }

    /// Finds the restore point `name`, which must be in the history of a volume that has or had the name or ID `text`. `view` is
    /// the destination cluster.
    pub(crate) async fn of_restore_point(
        &self,
        (text, cluster): (&str, Option<ClusterId>),
        name: &str,
        view: &ClusterView,
    ) -> Result<BranchPoint, BranchError> {
        let catalog = Catalog::read(&self.archive, cluster, text).await?;
        let is_named = |entry: &&Entry| {
            entry.name_history.iter().any(|naming| naming.name == text)
                || parse_volume_id(text) == Some(entry.volume_key.1)
        };
        for owner in &catalog.volumes {
            let marks = retention_marks(&self.archive, owner.volume_key).await?;
            let Some(mark) = marks.iter().find(|mark| mark.why == name) else { continue };
            let mut named = catalog.volumes.iter().filter(is_named);
            if !named.any(|entry| includes(&catalog, entry, owner.volume_key, mark.point)) {
                let (name, owner, volume) = (name.to_owned(), owner.name().to_owned(), text.to_owned());
                return Err(BranchError::ForeignRestorePoint { name, owner, volume });
            }
            let found = restore_point_at_lsn(&self.address, owner.volume_key, mark.point).await?;
            let mut begin = self.begin(found, text, None).await?;
            begin.is_encrypted |= is_same_cluster(owner.volume_key.0, view.cluster)
                && view.encryption.volumes.contains(&owner.volume_key.1);
            return Ok(BranchPoint { is_present: false, ..begin });
        }
        Err(catalog
            .key_error
            .map_or_else(|| BranchError::NoRestorePoint { name: name.to_owned() }, Into::into))
    }

    async fn begin(
        &self,
        found: RecoveryTarget,
        name: &str,
        asked: Option<u64>,
    ) -> Result<BranchPoint, BranchError> {
        let place = ArchiveLocation::open(&found.archive_location, &self.notices)?;
        place.check_origins(found.description.origin.clone()).await?;
        let is_encrypted = place.archive.is_encrypted(found.volume_key).await?;
        let RecoveryTarget { volume_key: of, description: about, lsn: point, unix_micros: time, .. } = found;
        if let Some(next) = Timeline::all_from(&place.archive, of).await?.get(1) {
            self.notices.send(&format!(
                "this point is on a timeline that volume {} abandoned at {} UTC, when it went back to an earlier state",
of.1, moment::text(next.since_micros)));
        }
        if asked.is_some() && asked != time {
            self.notices.send(&format!(
                "the archive's log of \"{name}\" ends before the requested time, the volume did not exist yet, \
                 or the next commit is dated in the future. Commits after the printed time, if any, are not included"
            ));
        }
        Ok(BranchPoint {
            place,
            source: of,
            name: name.to_owned(),
            about,
            point,
            time,
            is_present: asked.is_none(),
            is_encrypted,
        })
    }

    /// Checks that the starting points from which a copy-on-write clone reads pages have not expired in this archive.
    async fn check_origins(&self, mut next: Option<Origin>) -> Result<(), BranchError> {
        let mut seen = BTreeSet::new();
        while let Some(Origin { cluster, volume, lsn, copying: BranchCopyMode::OnWrite, .. }) = next
            && seen.insert((cluster, volume))
        {
            let history = match VolumeHistory::open_for_pages(&self.archive, (cluster, volume)).await {
                // The origin may be in another archive.
                Err(VolumeHistoryError::Unknown { .. }) => break,
                history => history.map_err(PointError::from)?,
            };
            history.check_restorable(lsn).map_err(|source| BranchError::OriginGone { volume, source })?;
            next = history.description().origin.clone();
        }
        Ok(())
    }

    /// Returns the key under which a volume is described. After a return to a snapshot, a new volume may have the
    /// ID of an archived one, and then starts a timeline so that it does not overwrite that one's description.
    async fn timeline_for(
        &self,
        view: &ClusterView,
        volume: &VolumeInfo,
        micros: u64,
    ) -> Result<(ClusterId, VolumeId), BranchError> {
        let newest = Timeline::at(&self.archive, (view.cluster, volume.id), None).await?;
        let start = |origin: &Option<Origin>| origin.as_ref().map(|it| (it.cluster, it.volume, it.lsn));
        let is_other = read_entry(&self.archive, newest.key).await?.is_some_and(|entry| {
            start(&entry.description.origin) != start(&volume.origin)
                || (volume.epoch.0 == 0 && entry.name() != volume.name)
        });
        Ok(if is_other { newest.start_next(&self.archive, micros).await?.key } else { newest.key })
    }

    /// Records in the archive that a volume received `name` at `micros` (Unix time). A failure is only a warning.
    pub(crate) async fn record_name(&self, view: &ClusterView, name: &str, micros: u64) {
        let record = async {
            let volume = find(view, name)?;
            if self.archive.list(&view.cluster.to_string()).await?.folders.is_empty() {
                return Err(
                    ArchiveError::Unidentified { why: "it contains no volume of this cluster" }.into()
                );
            }
            let of = self.timeline_for(view, volume, micros).await?;
            if view.encryption.volumes.contains(&volume.id) {
                self.archive.protect(of).await?;
            }
            let window_h =
                read_entry(&self.archive, of).await?.map_or(WINDOW_H, |entry| entry.description.window_h);
            let VolumeInfo { name, geometry, segments, origin, epoch, .. } = volume.clone();
            let about =
                VolumeDescription { format: DESCRIPTION_FORMAT, name, geometry, segments, window_h, origin };
            Ok::<_, BranchError>(
                publish_description(
                    &self.archive,
                    of,
                    &about,
                    DescriptionTimestamp { unix_micros: micros, epoch, is_new_name: true },
                    &[],
                )
                .await?,
            )
        };
        if let Err(error) = record.await {
            self.notices.send(&format!(
                "cannot record in the archive which volume is called \"{name}\" now; storage nodes will record it: {error}"
            ));
        }
    }
}
