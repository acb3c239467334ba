//! Salvages the surviving copies and the archive of a volume that has lost its read quorum.
//!
//! Invariants: the damaged volume's data is never changed. The new volume gets its name only when it is
//! complete, so that no engine serves an interrupted copy.

use std::cell::Cell;
use std::time::{Duration, Instant};

use serde::Serialize;
use sextant_history::archive::{self, Archive, LocalFuture};
use sextant_history::timeline;
use sextant_history::volume::VolumeHistory;
use sextant_meta::{ClusterView, MetaError, VolumeInfo};
use sextant_redo::{BranchCopyMode, Lsn, Origin, VolumeId};
use sextant_volume::past::salvage::{self, GroupRemains, Salvage};
use sextant_volume::{IfMissing, OpenOptions, Volume};

use crate::Consent;
use crate::branch::{ArchiveLocation, BranchError, exchange, pins, replace_damaged, source};
use crate::managed::Manager;
use crate::moment::{self, time};

/// A volume that its salvaged copy replaces is renamed to its old name, this text and a timestamp.
const LEFT: &str = ".before-salvage-";
/// The end of a new volume's name while it is being written.
const INCOMPLETE: &str = ".incomplete-salvage";
const REPORT: Duration = Duration::from_secs(5);

/// A failed salvage. The damaged volume is unchanged.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum SalvageError {
    #[error(transparent)]
    Meta(#[from] MetaError),
    #[error(transparent)]
    Branch(#[from] BranchError),
    #[error("nothing was salvaged: {0}")]
    Remains(#[from] salvage::SalvageError),
    #[error("volume \"{name}\" already exists; it was not changed. Choose another name")]
    Exists { name: String },
    #[error("nothing was changed: pass --yes to salvage volume \"{name}\" with that loss")]
    NotConfirmed { name: String },
}

/// The volume to salvage, by name or ID, and the volume to create.
#[derive(Debug)]
pub struct SalvageRequest {
    pub volume: String,
    /// If this is the damaged volume's own name, the new volume takes its place.
    pub to: String,
    /// Whether the new volume gets an endpoint, if the cluster has a controller.
    pub has_endpoint: bool,
    pub consent: Consent,
}

/// What a salvage saves, and what may be lost.
#[derive(Debug, Serialize)]
pub struct SalvagePlan {
    pub from: String,
    /// The consistency point up to which the data is saved.
    pub lsn: Lsn,
    /// When that point was written (UTC), if that is known.
    pub at: Option<String>,
    /// The highest LSN that is known to have been durable. If it is above `lsn`, log is certainly lost.
    pub durable_lsn: Lsn,
    pub archive: Option<String>,
    pub groups_without_quorum: Vec<GroupRemains>,
}

/// The result of [`salvage()`].
#[derive(Debug, Serialize)]
pub struct Salvaged {
    #[serde(flatten)]
    pub plan: SalvagePlan,
    pub volume: String,
    /// The new volume's ID; `None` in a dry run.
    pub id: Option<VolumeId>,
    pub pages: u64,
    /// The damaged volume's new name, if the new volume has taken its place.
    pub left: Option<String>,
    pub url: Option<String>,
}

/// Salvages a volume. `announce` receives the plan before anything is changed.
pub fn salvage<'a>(
    manager: &'a Manager,
    place: Option<&'a ArchiveLocation>,
    request: SalvageRequest,
    announce: &'a dyn Fn(&SalvagePlan),
) -> LocalFuture<'a, Result<Salvaged, SalvageError>> {
    Box::pin(async move {
        let (SalvageRequest { volume, to, has_endpoint, consent }, client) = (request, &manager.client);
        let view = client.cluster().await?;
        let damaged = source::find(&view, &volume)?;
        if view.volumes.iter().any(|other| other.name == to && other.id != damaged.id) {
            return Err(SalvageError::Exists { name: to });
        }
        let found = Salvage::find(&view, damaged, place.map(|place| &place.archive as &dyn Archive)).await?;
        let plan = SalvagePlan {
            from: damaged.name.clone(),
            lsn: found.lsn(),
            at: found.unix_micros().map(moment::text),
            durable_lsn: found.durable_lsn(),
            archive: place.map(|place| place.address.clone()),
            groups_without_quorum: found.groups_without_quorum(),
        };
        announce(&plan);
        match consent {
            Consent::DryRun => {
                return Ok(Salvaged { plan, volume: to, id: None, pages: 0, left: None, url: None });
            }
            Consent::Missing => return Err(SalvageError::NotConfirmed { name: plan.from }),
            Consent::Given => {}
        }
        let draft = create_draft(manager, &view, (damaged, &found), &to).await?;
        let pages = match fill(manager, &draft.name, &found).await {
            Ok(pages) => pages,
            Err(error) => {
                // If this fails too, the next attempt drops the volume.
                let _ = discard(manager, &view, &draft).await;
                return Err(error.into());
            }
        };
        let stamp = time(u64::from(moment::now()) * 1000).replace(".000", "");
        let left = (to == damaged.name).then(|| format!("{to}{LEFT}{stamp}"));
        rename(manager, &draft, left.as_ref().unwrap_or(&to)).await?;
        let mut url = None;
        if let Some(left) = &left {
            let has_quorum = plan.groups_without_quorum.is_empty();
            replace_damaged(client, place, (&to, left), has_quorum, &manager.notices).await?;
        } else if has_endpoint {
            url = manager.adopt(&to, None).await;
        }
        Ok(Salvaged { plan, volume: to, id: Some(draft.id), pages, left, url })
    })
}

/// Returns the origin from which the salvaged state still reads the pages that it has not written.
async fn needed_origin(
    manager: &Manager,
    view: &ClusterView,
    (damaged, found): (&VolumeInfo, &Salvage<'_>),
) -> Option<Origin> {
    let origin = damaged.origin.clone()?;
    if origin.copying != BranchCopyMode::Done {
        return Some(origin);
    }
    let copy_end = async {
        let own = manager.open_archive(None).await.ok()?;
        let key = timeline::current(&own.archive, (view.cluster, damaged.id)).await.ok()?;
        own.registry(&manager.client).await.recorded_copy_end(key).await.ok()?
    };
    if copy_end.await.is_some_and(|end| end <= found.lsn()) {
        return None;
    }
    // The salvaged point may precede the end of the copying. An origin that is gone was released long before.
    let archive = archive::open(&origin.archive).ok()?;
    let history = VolumeHistory::open(&archive, (origin.cluster, origin.volume)).await.ok()?;
    let is_needed = !found.groups_without_quorum().is_empty() && history.check_restorable(origin.lsn).is_ok();
    is_needed.then_some(Origin { copying: BranchCopyMode::All, ..origin })
}

/// Creates the empty volume, in place of any that an interrupted salvage has left.
async fn create_draft(
    manager: &Manager,
    view: &ClusterView,
    (damaged, found): (&VolumeInfo, &Salvage<'_>),
    to: &str,
) -> Result<VolumeInfo, BranchError> {
    let (client, name) = (&manager.client, format!("{to}{INCOMPLETE}"));
    if let Some(earlier) = view.volumes.iter().find(|other| other.name == name && other.id != damaged.id) {
        discard(manager, view, earlier).await?;
    }
    let (geometry, segments) = (damaged.geometry, damaged.segments);
    let is_encrypted = view.encryption.volumes.contains(&damaged.id);
    let draft = match needed_origin(manager, view, (damaged, found)).await {
        Some(origin) => {
            let place =
                ArchiveLocation::open_with_keys(&origin.archive, &manager.keys, &manager.notices).await?;
            let create = client.create_branch(&name, (geometry, segments, is_encrypted), origin.clone());
            // The damaged volume's own reference protects the point, or `needed_origin` has just checked it.
            place.make_branch(client, (to, &origin), true, create).await?
        }
        None if is_encrypted => client.create_encrypted_volume(&name, geometry, segments).await?,
        None => client.create_volume(&name, geometry, segments).await?,
    };
    Ok(unopened(draft)?)
}

/// Rejects a volume that is in use, because creating a volume returns any that already has the name.
fn unopened(volume: VolumeInfo) -> Result<VolumeInfo, MetaError> {
    if volume.epoch.0 == 0 {
        return Ok(volume);
    }
    let reason =
        format!("volume \"{}\" already exists; it was not changed. Choose another name", volume.name);
    Err(MetaError::Refused { reason })
}

async fn discard(manager: &Manager, view: &ClusterView, draft: &VolumeInfo) -> Result<(), BranchError> {
    manager.client.drop_volume(draft.id).await?;
    // A draft has no restore points, so its origin's archive is enough.
    let archive = manager.archive.as_deref().or(draft.origin.as_ref().map(|origin| &origin.archive[..]));
    pins::update_for_drop((view, draft), (archive, &manager.keys), true).await
}

async fn fill(manager: &Manager, name: &str, found: &Salvage<'_>) -> Result<u64, salvage::SalvageError> {
    let options = OpenOptions {
        advertise: "-".to_owned(),
        http: "-".to_owned(),
        // Pages hold the LSNs of commits, which snapshots of the new volume must see as past.
        reach: found.lsn().max(found.durable_lsn()),
        ..OpenOptions::new(manager.client.with_own_connections(), name, "sextant salvage")
    };
    let (volume, _) = Volume::open_writer_with_create_policy(options, IfMissing::Fail).await?;
    let reported = Cell::new(Instant::now());
    let report = |pages: u64| {
        if reported.get().elapsed() >= REPORT {
            reported.set(Instant::now());
            manager.notices.send(&format!("{pages} pages are copied"));
        }
    };
    let pages = found.copy_to(&volume, &report).await;
    volume.close().await;
    pages
}

/// Renames a volume by exchanging names with an empty one.
async fn rename(manager: &Manager, volume: &VolumeInfo, name: &str) -> Result<(), BranchError> {
    let client = &manager.client;
    let empty = unopened(client.create_volume(name, volume.geometry, volume.segments).await?)?;
    exchange(client, name, &volume.name).await?;
    Ok(client.drop_volume(empty.id).await?)
}
