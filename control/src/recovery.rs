//! Point-in-time recovery: clones, restores and rewinds volumes.
//!
//! Invariants: a clone or restore changes no existing volume. A rewind exchanges the names of two volumes and
//! deletes neither.

use serde::Serialize;
use sextant_history::archive::LocalFuture;
use sextant_history::timeline::is_same_cluster;
use sextant_meta::{MetaClient, MetaError, VolumeInfo};
use sextant_redo::{BranchCopyMode, ClusterId, Lsn, VolumeId};

use crate::Consent;
use crate::branch::{ArchiveLocation, BranchError, BranchPoint, replace, source};
use crate::managed::Manager;
use crate::moment::{self, Moment, now, time};

/// A rewind renames the replaced volume to its old name, followed by this text and a timestamp.
const LEFT: &str = ".before-rewind-";

/// The state of a volume that is to be recovered.
#[derive(Debug)]
pub struct SourceState {
    /// The volume's name or ID.
    pub volume: String,
    /// The point in time; by default the newest.
    pub at: Option<Moment>,
    /// A named restore point, which is used instead of a time.
    pub restore_point: Option<String>,
}

/// The volume that a clone or a restore creates.
#[derive(Debug)]
pub struct NewVolume {
    pub name: String,
    /// Whether the volume gets an endpoint, if the cluster has a controller.
    pub has_endpoint: bool,
    /// Whether the volume is only described, and not created.
    pub is_dry_run: bool,
}

/// The result that describes the new volume, also in a dry run.
#[derive(Debug, Serialize)]
pub struct BranchOutput {
    /// Name of the new volume, or of the rewound volume.
    pub volume: String,
    /// ID of the new volume; `None` in a dry run.
    pub id: Option<VolumeId>,
    /// Name of the source volume.
    pub from: String,
    pub from_cluster: ClusterId,
    pub from_id: VolumeId,
    /// LSN in the source volume at which the new volume starts.
    pub lsn: Lsn,
    /// A time (UTC) at which the source had exactly this data. Null for the current state, or if the archive has no timestamps.
    pub at: Option<String>,
    pub archive: String,
    /// For a rewind, the volume that preserves the later writes.
    pub left: Option<String>,
    /// The volume's connection URL, if the cluster has a controller.
    pub url: Option<String>,
    #[serde(skip)]
    pub is_present: bool,
}

/// The result of [`undo_rewind`].
#[derive(Debug, Serialize)]
pub struct Undone {
    pub volume: String,
    pub id: VolumeId,
    /// The volume that preserves the writes made since the rewind.
    pub left: String,
    pub url: Option<String>,
    #[serde(rename = "dry_run")]
    pub is_dry_run: bool,
}

impl BranchPoint {
    fn made(&self, volume: &str, id: Option<VolumeId>) -> BranchOutput {
        let (at, is_present) = (self.time.map(moment::text), self.is_present);
        let ((from_cluster, from_id), from) = (self.source, self.name.clone());
        let (lsn, archive) = (self.point, self.place.address.clone());
        BranchOutput {
            volume: volume.to_owned(),
            id,
            from,
            from_cluster,
            from_id,
            lsn,
            at,
            archive,
            left: None,
            url: None,
            is_present,
        }
    }
}

impl SourceState {
    /// Finds this state in a volume of the client's cluster.
    async fn find(&self, client: &MetaClient, place: &ArchiveLocation) -> Result<BranchPoint, BranchError> {
        let Some(name) = &self.restore_point else {
            return place.point_of(client, &self.volume, self.at).await;
        };
        let view = client.cluster().await?;
        place.of_restore_point((&self.volume, Some(view.cluster)), name, &view).await
    }
}

/// Clones a volume of this cluster.
pub fn clone<'a>(
    manager: &'a Manager,
    place: &'a ArchiveLocation,
    from: SourceState,
    to: NewVolume,
    copying: BranchCopyMode,
) -> LocalFuture<'a, Result<BranchOutput, BranchError>> {
    Box::pin(async move {
        let begin = from.find(&manager.client, place).await?;
        if manager.client.branch_jobs().await?.get(&begin.name).is_some_and(|found| found.job.is_some()) {
            let reason = format!("volume \"{}\" is being created; nothing was changed", begin.name);
            return Err(MetaError::Refused { reason }.into());
        }
        let (mut id, mut url) = (None, None);
        if !to.is_dry_run {
            let (made, view) = begin.make(&manager.client, &to.name, copying).await?;
            place.record_name(&view, &to.name, manager.client.cluster_time().await.now_micros()).await;
            id = Some(made.id);
            if to.has_endpoint {
                let parent = source::find(&view, &from.volume).map_or(&from.volume, |parent| &parent.name);
                url = manager.adopt(&to.name, Some(parent)).await;
            }
        }
        Ok(BranchOutput { url, ..begin.made(&to.name, id) })
    })
}

/// Restores an archived volume, which `cluster` and `timeline` may narrow down. With `allows_plain`, an
/// encrypted volume may be placed on unencrypted storage nodes.
pub fn restore<'a>(
    manager: &'a Manager,
    place: &'a ArchiveLocation,
    from: SourceState,
    (cluster, timeline): (Option<ClusterId>, Option<u32>),
    to: NewVolume,
    allows_plain: bool,
) -> LocalFuture<'a, Result<BranchOutput, BranchError>> {
    Box::pin(async move {
        let (SourceState { volume, at, restore_point }, client) = (from, &manager.client);
        let at = moment::resolve(client, at).await?;
        let view = client.cluster().await?;
        let mut begin = match &restore_point {
            Some(name) => place.of_restore_point((&volume, cluster), name, &view).await?,
            None => {
                place
                    .of_archived((&volume, cluster, timeline), at, &view, &client.events_if_recorded().await?)
                    .await?
            }
        };
        begin.is_encrypted &= !allows_plain;
        let (mut id, mut url) = (None, None);
        if !to.is_dry_run {
            let (made, view) = begin.make(client, &to.name, BranchCopyMode::All).await?;
            // Record the new volume's name only in this cluster's own archive. Another cluster's archive will
            // never hold the volume.
            if is_same_cluster(begin.source.0, view.cluster) {
                place.record_name(&view, &to.name, manager.client.cluster_time().await.now_micros()).await;
            }
            id = Some(made.id);
            if to.has_endpoint {
                url = manager.adopt(&to.name, None).await;
            }
        }
        Ok(BranchOutput { url, ..begin.made(&to.name, id) })
    })
}

/// Returns a volume to an earlier state. Its later writes are preserved in a separate volume.
pub fn rewind(
    manager: &Manager,
    to: SourceState,
    consent: Consent,
) -> LocalFuture<'_, Result<BranchOutput, BranchError>> {
    Box::pin(async move {
        let client = &manager.client;
        let view = client.cluster().await?;
        let name = source::find(&view, &to.volume)?.name.clone();
        let place = manager.open_archive(None).await?;
        let begin = SourceState { volume: name.clone(), ..to }.find(client, &place).await?;
        let mut second = u64::from(now());
        let left = loop {
            let left = format!("{name}{LEFT}{}", time(second * 1000).replace(".000", ""));
            // Find an unused name: the previous rewind may have happened in the same second.
            if view.volumes.iter().all(|volume| volume.name != left) {
                break left;
            }
            second += 1;
        };
        let (id, url) = match consent {
            Consent::DryRun => (None, None),
            Consent::Missing => return Err(BranchError::NotConfirmed { name }),
            Consent::Given => {
                let (branch, _) = begin.make(client, &left, BranchCopyMode::All).await?;
                replace(client, Some(&place), &name, &left, &manager.notices).await?;
                (Some(branch.id), url_after_rewind(manager, source::find(&view, &name)?, &left).await)
            }
        };
        Ok(BranchOutput { left: Some(left), url, ..begin.made(&name, id) })
    })
}

/// Undoes the last rewind by swapping names with the volume that the rewind replaced.
pub fn undo_rewind<'a>(
    manager: &'a Manager,
    volume: &'a str,
    consent: Consent,
) -> LocalFuture<'a, Result<Undone, BranchError>> {
    Box::pin(async move {
        let client = &manager.client;
        let view = &client.cluster().await?;
        let name = source::find(view, volume)?.name.as_str();
        // Do not find the replaced volume by its name: volumes left by earlier or interrupted rewinds have the
        // same name prefix.
        let not_rewound = || BranchError::NotRewound { name: name.to_owned() };
        let id = client.last_name_swap_partner(source::find(view, name)?).await?.ok_or_else(not_rewound)?;
        let left = view.volumes.iter().find(|volume| volume.id == id);
        let left = left.ok_or_else(|| BranchError::PreviousVolumeDropped { name: name.to_owned(), id })?;
        if !left.name.starts_with(&format!("{name}{LEFT}")) {
            return Err(not_rewound());
        }
        let mut url = None;
        if consent != Consent::DryRun {
            if consent == Consent::Missing {
                return Err(BranchError::NotConfirmed { name: name.to_owned() });
            }
            // An undo needs no archive, so it goes on if the archive cannot be opened.
            let place = manager.open_archive_or(source::archive_of_branches(view).as_deref()).await;
            if let Err(error) = &place {
                manager.notices.send(&format!(
                    "this command cannot record the new volume names in the archive, so storage nodes will \
                     do it: {error}"
                ));
            }
            replace(client, place.ok().as_ref(), name, &left.name, &manager.notices).await?;
            url = url_after_rewind(manager, source::find(view, name)?, &left.name).await;
        }
        Ok(Undone {
            volume: name.to_owned(),
            id: left.id,
            left: left.name.clone(),
            url,
            is_dry_run: consent == Consent::DryRun,
        })
    })
}

/// Returns the URL of a volume that has exchanged its name with `left`, and gives `left` an endpoint.
async fn url_after_rewind(manager: &Manager, before: &VolumeInfo, left: &str) -> Option<String> {
    match manager.adopt(left, None).await {
        None => None,
        Some(_) if before.writer.is_none() && before.paused.is_none() => {
            manager.adopt(&before.name, None).await
        }
        // The supervisor of the volume's engines starts them again.
        Some(_) => manager.url(&before.name).await.ok(),
    }
}
