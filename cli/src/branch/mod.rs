//! `sextant clone`, `restore` and `rewind`: create a volume from an earlier state of another volume.
//!
//! | module | purpose |
//! | --- | --- |
//! | `moment` | parses times given on the command line |
//! | `pins` | releases restore points that dropped volumes no longer need |
//! | `source` | finds the source volume and LSN in the archive |
//!
//! Invariants: the starting point is pinned in the archive before anything refers to it. A clone or restore changes no existing
//! volume. A rewind exchanges the names of two volumes and deletes neither.

pub(crate) mod moment;
pub(crate) mod pins;
pub(crate) mod source;

use std::fmt::{self, Display, Formatter};
use std::hash::{BuildHasher, Hasher, RandomState};

use clap::Args;
use serde::Serialize;
use sextant_history::archive::ArchiveError;
use sextant_history::list::{DocumentError, VolumeDescription};
use sextant_history::retention::{
    RetentionMark, create_retention_mark, delete_retention_mark, pin_branch_point, pin_text,
};
use sextant_history::volume::VolumeHistoryError;
use sextant_meta::{ClusterView, MetaClient, MetaError, VolumeInfo};
use sextant_redo::{BranchCopyMode, ClusterId, Lsn, Origin, VolumeId};
use sextant_volume::past::{PointError, now_micros};

use crate::archive_key::{ArchiveKeyError, ArchiveKeys};
use crate::events::{time, truncate_to_seconds};
use crate::managed::Manager;
use crate::target::{Change, TargetError};
use moment::Moment;
use source::{ArchiveLocation, now};

/// A rewind renames the replaced volume to its old name, followed by this text and a timestamp.
const LEFT: &str = ".before-rewind-";

/// Clone a volume as it is now or at any retained time. The clone is available immediately, whatever its size
#[derive(Debug, Args)]
pub(crate) struct CloneOf {
    /// Name or ID of the source volume
    #[arg(value_name = "VOLUME")]
    volume: String,
    /// The new volume's name
    #[arg(long, value_name = "NAME")]
    to: String,
    /// Point in time to clone: 2026-12-20 22:15:00 (UTC), or 10m for ten minutes ago. Default: now
    #[arg(long, value_name = "TIME", value_parser = moment::parse)]
    at: Option<Moment>,
    /// Clone the named restore point that `sextant history keep` created, instead of a time
    #[arg(long, value_name = "TEXT", conflicts_with = "at")]
    restore_point: Option<String>,
    /// Copy all pages in the background, so that the clone stops depending on the archive. Otherwise the clone stores only its
    /// changes
    #[arg(long)]
    copy: bool,
    #[command(flatten)]
    endpoint: NewEndpoint,
    #[command(flatten)]
    how: How,
}

/// Restore a volume from an archive, even if its cluster is gone. The volume is usable immediately; pages are copied in the
/// background
#[derive(Debug, Args)]
pub(crate) struct Restore {
    /// The volume's name or ID in the archive. With --at, a name means the volume that had it then
    #[arg(value_name = "VOLUME")]
    volume: String,
    /// The new volume's name
    #[arg(long, value_name = "NAME")]
    to: String,
    /// Point in time to restore: 2026-12-20 22:15:00 (UTC), or 10m for ten minutes ago. Default: the newest archived point
    #[arg(long, value_name = "TIME", value_parser = moment::parse)]
    at: Option<Moment>,
    /// Restore the named restore point that `sextant history keep` created, instead of a time
    #[arg(long, value_name = "TEXT", conflicts_with = "at")]
    restore_point: Option<String>,
    /// ID of the source cluster, if several clusters in the archive have a volume of this name
    #[arg(long, value_name = "CLUSTER", value_parser = cluster_id)]
    cluster: Option<ClusterId>,
    /// Allow restoring an encrypted volume onto unencrypted storage nodes, if the cluster has no others
    #[arg(long)]
    plain: bool,
    #[command(flatten)]
    endpoint: NewEndpoint,
    #[command(flatten)]
    how: How,
}

/// Rewind a volume to an earlier time. Later writes are preserved in a separate volume
#[derive(Debug, Args)]
pub(crate) struct Rewind {
    /// The volume: its name or ID
    #[arg(value_name = "VOLUME")]
    volume: String,
    /// Point in time to rewind to: 2026-12-20 22:15:00 (UTC), or 10m for ten minutes ago
    #[arg(long, value_name = "TIME", value_parser = moment::parse, required_unless_present_any = ["undo", "restore_point"])]
    to: Option<Moment>,
    /// Rewind to the named restore point that `sextant history keep` created, instead of a time
    #[arg(long, value_name = "TEXT", conflicts_with = "to")]
    restore_point: Option<String>,
    /// Undo the last rewind. Writes made since the rewind are preserved in a separate volume
    #[arg(long, conflicts_with_all = ["to", "restore_point"])]
    undo: bool,
    /// Confirm the rewind. The volume's writer exits; when it is started again, it opens the volume in its earlier state
    #[arg(long, conflicts_with = "dry_run")]
    yes: bool,
    #[command(flatten)]
    how: How,
}

#[derive(Debug, Args)]
struct NewEndpoint {
    /// Give the new volume no endpoint, because you start its engines yourself
    #[arg(long)]
    no_endpoint: bool,
}

#[derive(Debug, Args)]
pub(crate) struct How {
    /// The storage nodes' archive: a folder, or an s3://, gs:// or az:// URL with bucket and path. Credentials come from the
    /// environment; engines that open the new volume need them too. Default: the archive of `sextant dev`
    #[arg(long, value_name = "URL")]
    archive: Option<String>,
    #[command(flatten)]
    keys: ArchiveKeys,
    #[command(flatten)]
    pub(crate) change: Change,
}

fn cluster_id(text: &str) -> Result<ClusterId, String> {
    let id = u128::from_str_radix(text, 16).map(ClusterId);
    id.map_err(|_| "a cluster's id has 32 hexadecimal digits: see `sextant history status`".to_owned())
}

/// A failed clone, restore or rewind. Existing volumes are unchanged.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub(crate) enum BranchError {
    #[error(transparent)]
    Target(#[from] TargetError),
    #[error(transparent)]
    Meta(#[from] MetaError),
    #[error(transparent)]
    Key(#[from] ArchiveKeyError),
    #[error(transparent)]
    Archive(#[from] ArchiveError),
    #[error(transparent)]
    Document(#[from] DocumentError),
    #[error(transparent)]
    Point(PointError),
    #[error("specify the archive with --archive; only a `sextant dev` cluster has a default location")]
    NoArchive,
    #[error(
        "the archive does not cover that time: it covers {first} to {last} (UTC) in the nearest volume. `sextant history status` lists the times of all volumes"
    )]
    NoSuchTime { first: String, last: String },
    #[error("the archive has no volume \"{name}\". It has: {names}")]
    NotArchived { name: String, names: String },
    #[error(
        "that point reads pages from volume {volume}, whose archive no longer has them; nothing was changed: {source}"
    )]
    OriginGone { volume: VolumeId, source: VolumeHistoryError },
    #[error("there is no restore point named \"{name}\": see `sextant history kept`")]
    NoRestorePoint { name: String },
    #[error(
        "restore point \"{name}\" belongs to volume \"{owner}\", and is not in the history of \"{volume}\"; nothing was changed"
    )]
    ForeignRestorePoint { name: String, owner: String, volume: String },
    #[error(
        "at that time, \"{name}\" was the name of volume {dropped}, which has been dropped; nothing was changed. Use `sextant restore \
         id:{dropped}` for its data, or `sextant restore id:{origin}` for that of the volume from which the present \"{name}\" was made"
    )]
    ReusedName { name: String, dropped: VolumeId, origin: VolumeId },
    #[error("volume \"{name}\" was not rewound, so there is nothing to undo")]
    NotRewound { name: String },
    #[error(
        "the volume that was called \"{name}\" before the last rewind has been dropped; nothing was changed. \
         `sextant restore id:{id} --to NAME` restores it from the archive"
    )]
    PreviousVolumeDropped { name: String, id: VolumeId },
    #[error("nothing was changed: pass --yes to rewind volume \"{name}\"")]
    NotConfirmed { name: String },
    #[error("cannot print: {0}")]
    Output(#[from] std::io::Error),
}

impl From<PointError> for BranchError {
    fn from(error: PointError) -> BranchError {
        let text = |at: u32| truncate_to_seconds(&time(u64::from(at) * 1000));
        match error {
            PointError::History(VolumeHistoryError::NoSuchTime { first, last }) => {
                BranchError::NoSuchTime { first: text(first), last: text(last) }
            }
            error => BranchError::Point(error),
        }
    }
}

/// Output that describes the new volume, also in a dry run.
#[derive(Debug, Serialize)]
struct BranchOutput {
    /// Name of the new volume, or of the rewound volume.
    volume: String,
    /// ID of the new volume; `None` in a dry run.
    id: Option<VolumeId>,
    /// Name of the source volume.
    from: String,
    from_cluster: ClusterId,
    from_id: VolumeId,
    /// LSN in the source volume at which the new volume starts.
    lsn: Lsn,
    /// A time (UTC) at which the source had exactly this data. Null for the current state, or if the archive has no timestamps.
    at: Option<String>,
    archive: String,
    /// For a rewind, the volume that preserves the later writes.
    left: Option<String>,
    /// The volume's connection URL, if the cluster has a controller.
    url: Option<String>,
    #[serde(skip)]
    is_present: bool,
}

impl How {
    pub(crate) async fn place(&self) -> Result<ArchiveLocation, BranchError> {
        self.place_or(None).await
    }

    async fn place_or(&self, fallback: Option<String>) -> Result<ArchiveLocation, BranchError> {
        let named = self.archive.clone().or_else(|| self.change.ask.target.archive());
        let address = named.or(fallback).ok_or(BranchError::NoArchive)?;
        self.keys.start_for(&address).await?;
        Ok(ArchiveLocation::open(&address)?)
    }

    pub(crate) fn client(&self) -> Result<MetaClient, BranchError> {
        Ok(self.change.client()?)
    }

    fn manager(&self) -> Result<Manager, BranchError> {
        Ok(Manager { client: self.client()?, archive: None, keys: self.keys.clone() })
    }

    /// Returns the URL of a volume that has exchanged its name with `left`, and gives `left` an endpoint.
    async fn url_after_rewind(&self, before: &VolumeInfo, left: &str) -> Result<Option<String>, BranchError> {
        let manager = self.manager()?;
        Ok(match manager.adopt(left, None).await {
            None => None,
            Some(_) if before.writer.is_none() && before.paused.is_none() => {
                manager.adopt(&before.name, None).await
            }
            // The supervisor of the volume's engines starts them again.
            Some(_) => manager.url(&before.name).await.ok(),
        })
    }

    /// Finds the starting point in a volume of this cluster at time `at`, by default now.
    pub(crate) async fn point_of(
        &self,
        place: &ArchiveLocation,
        volume: &str,
        at: Option<Moment>,
    ) -> Result<BranchPoint, BranchError> {
        let at = moment::resolve(at).await?;
        let client = self.client()?;
        let (view, events) = (client.cluster().await?, client.events().await.unwrap_or_default());
        place.of_live(&view, &events, source::find(&view, volume)?, at).await
    }

    /// Like `point_of`, but uses the named restore point if one is given.
    async fn target_of(
        &self,
        place: &ArchiveLocation,
        volume: &str,
        at: Option<Moment>,
        restore_point: Option<&str>,
    ) -> Result<BranchPoint, BranchError> {
        let Some(name) = restore_point else { return self.point_of(place, volume, at).await };
        let view = self.client()?.cluster().await?;
        place.of_restore_point((volume, Some(view.cluster)), name, &view).await
    }
}

/// The point in a source volume's history at which a new volume starts.
pub(crate) struct BranchPoint {
    /// The archive that contains the point.
    pub(crate) place: ArchiveLocation,
    /// The volume whose log contains the point.
    pub(crate) source: (ClusterId, VolumeId),
    /// The name under which the source volume was found.
    pub(crate) name: String,
    pub(crate) about: VolumeDescription,
    pub(crate) point: Lsn,
    /// A timestamp that corresponds to this point's LSN, if one is known.
    pub(crate) time: Option<u64>,
    /// Whether the point is the current state of a running volume.
    pub(crate) is_present: bool,
    /// Whether the new volume must be placed on encrypted storage nodes, like its source.
    pub(crate) is_encrypted: bool,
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

    /// Protects the point from expiry in the archive, recording `why` as the reason.
    pub(crate) async fn keep(&self, why: &str) -> Result<RetentionMark, ArchiveError> {
        create_retention_mark(
            &self.place.archive,
            self.source,
            self.point,
            RandomState::new().build_hasher().finish(),
            why,
        )
        .await
    }

    /// Creates the volume and returns it with an updated view of the cluster.
    pub(crate) async fn make(
        &self,
        client: &MetaClient,
        name: &str,
        copying: BranchCopyMode,
    ) -> Result<(VolumeInfo, ClusterView), BranchError> {
        // Keep the branch point from expiring with a temporary retention mark. The permanent mark (the pin)
        // needs the new volume's ID, which is not known yet.
        let kept = self.keep(&pin_text(name)).await?;
        let ((cluster, volume), archive) = (self.source, &self.place.archive);
        let origin =
            Origin { archive: self.place.address.clone(), cluster, volume, lsn: self.point, copying };
        let shape = (self.about.geometry, self.about.segments, self.is_encrypted);
        let made = client.create_branch(name, shape, origin.clone()).await;
        if made.as_ref().is_err_and(|error| !error.is_retryable()) {
            delete_retention_mark(archive, &kept).await?;
        }
        let (made, view) = (made?, client.cluster().await?);
        // If either step fails, the temporary mark remains and still protects the point.
        if pin_branch_point(archive, &origin, (view.cluster, made.id), name).await.is_ok() {
            let _ = delete_retention_mark(archive, &kept).await;
        }
        Ok((made, view))
    }
}

/// Runs `sextant clone`.
pub(crate) async fn clone(clone: CloneOf) -> Result<(), BranchError> {
    let CloneOf { volume, to, at, restore_point, copy, endpoint, how } = clone;
    let place = how.place().await?;
    let begin = how.target_of(&place, &volume, at, restore_point.as_deref()).await?;
    let (mut id, mut url) = (None, None);
    if !how.change.dry_run {
        let (made, view) = begin
            .make(&how.client()?, &to, if copy { BranchCopyMode::All } else { BranchCopyMode::OnWrite })
            .await?;
        place.record_name(&view, &to, now_micros()).await;
        id = Some(made.id);
        if !endpoint.no_endpoint {
            let parent = source::find(&view, &volume).map_or(&volume, |parent| &parent.name);
            url = how.manager()?.adopt(&to, Some(parent)).await;
        }
    }
    Ok(how.change.ask.output.print(&BranchOutput { url, ..begin.made(&to, id) })?)
}

/// Runs `sextant restore`.
pub(crate) async fn restore(restore: Restore) -> Result<(), BranchError> {
    let Restore { volume, to, at, restore_point, cluster, plain, endpoint, how } = restore;
    let (place, client) = (how.place().await?, how.client()?);
    let at = moment::resolve(at).await?;
    let view = client.cluster().await?;
    let mut begin = match &restore_point {
        Some(name) => place.of_restore_point((&volume, cluster), name, &view).await?,
        None => {
            place
                .of_archived((&volume, cluster), at, &view, &client.events().await.unwrap_or_default())
                .await?
        }
    };
    begin.is_encrypted &= !plain;
    let (mut id, mut url) = (None, None);
    if !how.change.dry_run {
        let (made, view) = begin.make(&client, &to, BranchCopyMode::All).await?;
        // Record the new volume's name only in this cluster's own archive. Another cluster's archive will
        // never hold the volume.
        if begin.source.0 == view.cluster {
            place.record_name(&view, &to, now_micros()).await;
        }
        id = Some(made.id);
        if !endpoint.no_endpoint {
            url = how.manager()?.adopt(&to, None).await;
        }
    }
    Ok(how.change.ask.output.print(&BranchOutput { url, ..begin.made(&to, id) })?)
}

/// Runs `sextant rewind`.
pub(crate) async fn rewind(rewind: Rewind) -> Result<(), BranchError> {
    let Rewind { volume, to, restore_point, undo: is_undo, yes, how } = rewind;
    let client = how.client()?;
    let view = client.cluster().await?;
    let name = source::find(&view, &volume)?.name.clone();
    if is_undo {
        return undo(&client, &view, &name, yes, &how).await;
    }
    let place = how.place().await?;
    let begin = how.target_of(&place, &name, to, restore_point.as_deref()).await?;
    let mut second = u64::from(now());
    let left = loop {
        let left = format!("{name}{LEFT}{}", time(second * 1000).replace(".000", ""));
        // Find an unused name: the previous rewind may have happened in the same second.
        if view.volumes.iter().all(|volume| volume.name != left) {
            break left;
        }
        second += 1;
    };
    let (id, url) = match how.change.dry_run {
        true => (None, None),
        false if !yes => return Err(BranchError::NotConfirmed { name }),
        false => {
            let (branch, _) = begin.make(&client, &left, BranchCopyMode::All).await?;
            replace(&client, Some(&place), &name, &left).await?;
            (Some(branch.id), how.url_after_rewind(source::find(&view, &name)?, &left).await?)
        }
    };
    Ok(how.change.ask.output.print(&BranchOutput { left: Some(left), url, ..begin.made(&name, id) })?)
}

/// Undoes the last rewind by swapping names with the volume that the rewind replaced.
async fn undo(
    client: &MetaClient,
    view: &ClusterView,
    name: &str,
    yes: bool,
    how: &How,
) -> Result<(), BranchError> {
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
    if !how.change.dry_run {
        if !yes {
            return Err(BranchError::NotConfirmed { name: name.to_owned() });
        }
        // An undo needs no archive, so it goes on if the archive cannot be opened.
        let place = how.place_or(source::archive_of_branches(view)).await.inspect_err(|error| {
            eprintln!("sextant: this command cannot record the new volume names in the archive, so storage nodes will do it: {error}");
        });
        replace(client, place.ok().as_ref(), name, &left.name).await?;
        url = how.url_after_rewind(source::find(view, name)?, &left.name).await?;
    }
    Ok(how.change.ask.output.print(&Undone {
        volume: name.to_owned(),
        id: left.id,
        left: left.name.clone(),
        url,
        is_dry_run: how.change.dry_run,
    })?)
}

/// Gives `name` to the volume `other`, fences the writer of the previous volume, and records both names in the archive.
pub(crate) async fn replace(
    client: &MetaClient,
    place: Option<&ArchiveLocation>,
    name: &str,
    other: &str,
) -> Result<(), BranchError> {
    exchange(client, name, other).await?;
    let exchanged = now_micros();
    let record = async {
        if let (Some(place), Ok(view)) = (place, client.cluster().await) {
            place.record_name(&view, name, exchanged).await;
            place.record_name(&view, other, exchanged).await;
        }
    };
    tokio::join!(record, source::fence(client, other));
    Ok(())
}

/// Exchanges the names of two volumes, retrying if either is opened concurrently.
pub(crate) async fn exchange(client: &MetaClient, one: &str, other: &str) -> Result<(), BranchError> {
    loop {
        let (one, other) = (client.volume(one).await?, client.volume(other).await?);
        match client.swap_volume_names((one.id, one.epoch), (other.id, other.epoch)).await {
            Err(MetaError::Fenced { .. }) => {}
            answer => return Ok(answer?),
        }
    }
}

/// The output of `rewind --undo`.
#[derive(Debug, Serialize)]
struct Undone {
    volume: String,
    id: VolumeId,
    /// The volume that preserves the writes made since the rewind.
    left: String,
    url: Option<String>,
    #[serde(rename = "dry_run")]
    is_dry_run: bool,
}

impl Display for Undone {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        if self.is_dry_run {
            let volume = &self.volume;
            return write!(
                f,
                "volume \"{volume}\" would return to its state before the last rewind\nnothing was changed: --dry-run"
            );
        }
        write!(
            f,
            "volume \"{}\" is back in its state before the last rewind. Changes made since that rewind are in \"{}\"",
            self.volume, self.left
        )?;
        self.url.iter().try_for_each(|url| write!(f, "\n{url}"))
    }
}

impl Display for BranchOutput {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let BranchOutput { volume, id, from, lsn, at, left, url, is_present, .. } = self;
        let verb = if id.is_none() { "would have" } else { "has" };
        let when = match at {
            Some(at) => format!("had at {at} UTC"),
            None if *is_present => "has now".to_owned(),
            None => "had at a time that the archive does not record".to_owned(),
        };
        writeln!(f, "volume \"{volume}\" {verb} the data that \"{from}\" {when} (LSN {lsn})")?;
        if left.is_some() {
            writeln!(
                f,
                "a rewind includes roles, passwords and privileges. If no superuser had a password at that time, only an hba_file \
                 keeps authentication on"
            )?;
        }
        match (left, id) {
            (_, None) => write!(f, "nothing was changed: --dry-run"),
            (Some(left), Some(_)) => write!(
                f,
                "later changes are preserved in volume \"{left}\"; `sextant rewind {volume} --undo` returns to it"
            ),
            (None, Some(_)) if url.is_some() => write!(f, "its engine starts when a client connects to"),
            (None, Some(_)) => write!(f, "open it with `sextant engine --volume {volume} --must-exist ...`"),
        }?;
        url.iter().try_for_each(|url| write!(f, "\n{url}"))
    }
}
