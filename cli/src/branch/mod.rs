//! `sextant clone`, `restore` and `rewind`: a volume that begins as another one was at a point of its past.
//!
//! | module | idea |
//! | --- | --- |
//! | `moment` | points of time as people write them |
//! | `source` | which point that is, and whether the archive has it |
//!
//! What must hold: the point is kept in the archive before anything refers to it, and nothing that exists is changed by a clone or a
//! restore. A rewind exchanges the names of two volumes and deletes none.

pub(crate) mod moment;
pub(crate) mod source;

use std::fmt::{self, Display, Formatter};
use std::hash::{BuildHasher, Hasher, RandomState};

use clap::Args;
use serde::Serialize;
use sextant_history::archive::ArchiveError;
use sextant_history::list::{About, DocumentError};
use sextant_history::retention::{Kept, keep, release};
use sextant_history::volume::VolumeHistoryError;
use sextant_meta::{MetaClient, MetaError, VolumeInfo};
use sextant_redo::{ClusterId, Copying, Lsn, Origin, VolumeId};

use crate::archive_key::{ArchiveKeyError, ArchiveKeys};
use crate::events::{second, time};
use crate::target::{Change, TargetError};
use moment::Moment;
use source::{Place, now};

/// Between the name of a volume and the time at which it was rewound: what was left behind is called so.
const LEFT: &str = ".before-rewind-";

/// What the mark of a point says from which a volume begins, before its name.
pub(crate) const BEGINS: &str = "beginning of volume \"";

/// Make a volume that begins as another one is now, or was at any second that is kept. It is there at once, whatever its size
#[derive(Debug, Args)]
pub(crate) struct CloneOf {
    /// The volume to begin from
    #[arg(value_name = "VOLUME")]
    volume: String,
    /// The new volume's name
    #[arg(long, value_name = "NAME")]
    to: String,
    /// As it was then: 2026-12-20 22:15:00 (UTC) or 10m, ten minutes ago. Default: as it is now
    #[arg(long, value_name = "TIME", value_parser = moment::parse)]
    at: Option<Moment>,
    /// Copy all pages in the background, so that the archive is not needed any more. Without it the new volume stores what it changes
    #[arg(long)]
    copy: bool,
    #[command(flatten)]
    how: How,
}

/// Make a volume out of an archive alone: its cluster may be gone. It answers at once, and the pages follow in the background
#[derive(Debug, Args)]
pub(crate) struct Restore {
    /// The volume's name in the archive
    #[arg(value_name = "VOLUME")]
    volume: String,
    /// The new volume's name
    #[arg(long, value_name = "NAME")]
    to: String,
    /// As it was then: 2026-12-20 22:15:00 (UTC) or 10m, ten minutes ago. Default: the newest point that is archived
    #[arg(long, value_name = "TIME", value_parser = moment::parse)]
    at: Option<Moment>,
    /// The cluster that the volume was in, where the archive has several with a volume of that name
    #[arg(long, value_name = "CLUSTER", value_parser = cluster_id)]
    cluster: Option<ClusterId>,
    /// Let an encrypted volume lie on storage nodes that do not encrypt, where the cluster has no others
    #[arg(long)]
    plain: bool,
    #[command(flatten)]
    how: How,
}

/// Put a volume back to how it was. What was written since stays in a volume of its own
#[derive(Debug, Args)]
pub(crate) struct Rewind {
    /// The volume
    #[arg(value_name = "VOLUME")]
    volume: String,
    /// As it was then: 2026-12-20 22:15:00 (UTC) or 10m, ten minutes ago
    #[arg(long, value_name = "TIME", value_parser = moment::parse, required_unless_present = "undo")]
    to: Option<Moment>,
    /// Undo the last rewind: the volume is again what it was before, and what was written since the rewind stays in a volume of its own
    #[arg(long, conflicts_with = "to")]
    undo: bool,
    /// Yes, do it: the engine that writes the volume is stopped, and opens it again as it was
    #[arg(long, conflicts_with = "dry_run")]
    yes: bool,
    #[command(flatten)]
    how: How,
}

#[derive(Debug, Args)]
pub(crate) struct How {
    /// The archive of the storage nodes: a folder, or s3://, gs:// or az:// with bucket and path, and credentials in the environment.
    /// Engines that open the new volume need them, too. Default: that of `sextant dev`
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

/// Why there is no such volume. Whatever there was is as it was.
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
    History(VolumeHistoryError),
    #[error(
        "--archive says where the history is; only a cluster of `sextant dev` has it in a place of its own"
    )]
    NoArchive,
    #[error("the archive has nothing of that time: it has {first} to {last} (UTC)")]
    NoSuchTime { first: String, last: String },
    #[error("no engine has opened volume \"{name}\" yet: clone the one that it began from")]
    Unopened { name: String },
    #[error("the archive has no volume \"{name}\". It has: {names}")]
    NotArchived { name: String, names: String },
    #[error("the archive has volumes \"{name}\" of several clusters: say --cluster with one of {clusters}")]
    Several { name: String, clusters: String },
    #[error(
        "the storage nodes do not archive the newest log of volume \"{name}\": {archive} stands at LSN {archived}. Is it the \
         `archive` of their configuration? An earlier time can be had with --at"
    )]
    Behind { name: String, archive: String, archived: Lsn },
    #[error("volume \"{name}\" was not rewound: there is no volume \"{name}{LEFT}...\" to go back to")]
    NotRewound { name: String },
    #[error("nothing was changed: say --yes to rewind volume \"{name}\"")]
    NotConfirmed { name: String },
    #[error("cannot print: {0}")]
    Output(#[from] std::io::Error),
}

impl From<VolumeHistoryError> for BranchError {
    fn from(error: VolumeHistoryError) -> BranchError {
        let text = |at: u32| second(&time(u64::from(at) * 1000));
        match error {
            VolumeHistoryError::NoSuchTime { first, last } => {
                BranchError::NoSuchTime { first: text(first), last: text(last) }
            }
            error => BranchError::History(error),
        }
    }
}

/// What was made, or would be.
#[derive(Debug, Serialize)]
struct Made {
    /// The new volume's name; that of the volume, for a rewind.
    volume: String,
    /// Its id; none in a dry run.
    id: Option<VolumeId>,
    /// The volume that it began from.
    from: String,
    from_cluster: ClusterId,
    from_id: VolumeId,
    /// The point.
    lsn: Lsn,
    /// The time that was asked for, UTC.
    at: Option<String>,
    archive: String,
    /// For a rewind: where what was written since is.
    left: Option<String>,
}

impl How {
    pub(crate) async fn place(&self) -> Result<Place, BranchError> {
        let address = match &self.archive {
            Some(address) => address.clone(),
            None => self.change.ask.target.archive().ok_or(BranchError::NoArchive)?,
        };
        self.keys.start_for(&address).await?;
        Ok(Place::open(&address)?)
    }

    fn client(&self) -> Result<MetaClient, BranchError> {
        Ok(self.change.client()?)
    }

    /// The point of a volume of the cluster at that time; without one, what it has now.
    pub(crate) async fn point_of<'p>(
        &self,
        place: &'p Place,
        volume: &str,
        at: Option<Moment>,
    ) -> Result<Begin<'p>, BranchError> {
        let client = self.client()?;
        let view = client.cluster().await?;
        let unknown = || MetaError::UnknownVolume { name: volume.to_owned() };
        let source = view.volumes.iter().find(|known| known.name == volume).ok_or_else(unknown)?;
        place.catch_up(&client, &view, source).await?;
        let begin = place.point((view.cluster, source.id), at).await?;
        let is_encrypted = begin.is_encrypted || view.encryption.volumes.contains(&source.id);
        Ok(Begin { is_encrypted, ..begin })
    }
}

/// A point of a volume's past.
pub(crate) struct Begin<'p> {
    pub(crate) place: &'p Place,
    pub(crate) of: (ClusterId, VolumeId),
    pub(crate) about: About,
    pub(crate) point: Lsn,
    /// The time that was asked for.
    pub(crate) at: Option<u32>,
    /// What begins there is to lie on storage nodes that encrypt, as the volume does.
    pub(crate) is_encrypted: bool,
}

impl Begin<'_> {
    fn made(&self, volume: &str, id: Option<VolumeId>) -> Made {
        let at = self.at.map(|at| second(&time(u64::from(at) * 1000)));
        let ((from_cluster, from_id), from) = (self.of, self.about.name.clone());
        let (lsn, archive) = (self.point, self.place.address.clone());
        Made { volume: volume.to_owned(), id, from, from_cluster, from_id, lsn, at, archive, left: None }
    }

    /// Keeps the point in the archive, for what `why` says.
    pub(crate) async fn keep(&self, why: &str) -> Result<Kept, ArchiveError> {
        keep(&self.place.archive, self.of, self.point, RandomState::new().build_hasher().finish(), why).await
    }

    /// Makes the volume.
    async fn make(
        &self,
        client: &MetaClient,
        name: &str,
        copying: Copying,
    ) -> Result<VolumeInfo, BranchError> {
        let kept = self.keep(&format!("{BEGINS}{name}\"")).await?;
        let (cluster, volume) = self.of;
        let origin =
            Origin { archive: self.place.address.clone(), cluster, volume, lsn: self.point, copying };
        let shape = (self.about.geometry, self.about.segments, self.is_encrypted);
        let made = client.create_branch(name, shape, origin).await;
        if made.as_ref().is_err_and(|error| !error.is_retryable()) {
            release(&self.place.archive, &kept).await?;
        }
        Ok(made?)
    }
}

/// Runs `sextant clone`.
pub(crate) async fn clone(clone: CloneOf) -> Result<(), BranchError> {
    let CloneOf { volume, to, at, copy, how } = clone;
    let place = how.place().await?;
    let begin = how.point_of(&place, &volume, at).await?;
    let copying = if copy { Copying::All } else { Copying::OnWrite };
    let id = if how.change.dry_run { None } else { Some(begin.make(&how.client()?, &to, copying).await?.id) };
    Ok(how.change.ask.output.print(&begin.made(&to, id))?)
}

/// Runs `sextant restore`.
pub(crate) async fn restore(restore: Restore) -> Result<(), BranchError> {
    let Restore { volume, to, at, cluster, plain, how } = restore;
    let (place, client) = (how.place().await?, how.client()?);
    let of = place.named(&volume, cluster).await?;
    let mut begin = place.point(of, at).await?;
    begin.is_encrypted &= !plain;
    if at.is_none() {
        begin.at = place.newest_second(of).await?;
    }
    let id = if how.change.dry_run { None } else { Some(begin.make(&client, &to, Copying::All).await?.id) };
    Ok(how.change.ask.output.print(&begin.made(&to, id))?)
}

/// Runs `sextant rewind`.
pub(crate) async fn rewind(rewind: Rewind) -> Result<(), BranchError> {
    let Rewind { volume: name, to, yes, how, .. } = rewind;
    let client = how.client()?;
    if to.is_none() {
        return undo(&client, &name, yes, &how).await;
    }
    let place = how.place().await?;
    let begin = how.point_of(&place, &name, to).await?;
    let left = format!("{name}{LEFT}{}", time(u64::from(now()) * 1000).replace(".000", ""));
    let id = match how.change.dry_run {
        true => None,
        false if !yes => return Err(BranchError::NotConfirmed { name }),
        false => {
            let branch = begin.make(&client, &left, Copying::All).await?;
            exchange(&client, &name, &left).await?;
            source::fence(&client, &left).await;
            Some(branch.id)
        }
    };
    Ok(how.change.ask.output.print(&Made { left: Some(left), ..begin.made(&name, id) })?)
}

/// Puts the volume that the last rewind left behind in the place of this one.
async fn undo(client: &MetaClient, name: &str, yes: bool, how: &How) -> Result<(), BranchError> {
    let (view, prefix) = (client.cluster().await?, format!("{name}{LEFT}"));
    // They sort by time.
    let left = view
        .volumes
        .iter()
        .filter(|volume| volume.name.starts_with(&prefix))
        .max_by_key(|volume| &volume.name);
    let Some(left) = left else { return Err(BranchError::NotRewound { name: name.to_owned() }) };
    if !how.change.dry_run {
        if !yes {
            return Err(BranchError::NotConfirmed { name: name.to_owned() });
        }
        exchange(client, name, &left.name).await?;
        source::fence(client, &left.name).await;
    }
    Ok(how.change.ask.output.print(&Undone {
        volume: name.to_owned(),
        id: left.id,
        left: left.name.clone(),
    })?)
}

/// Exchanges two volumes' names, whoever opens them meanwhile.
pub(crate) async fn exchange(client: &MetaClient, one: &str, other: &str) -> Result<(), BranchError> {
    loop {
        let (one, other) = (client.volume(one).await?, client.volume(other).await?);
        match client.exchange_names((one.id, one.epoch), (other.id, other.epoch)).await {
            Err(MetaError::Fenced { .. }) => {}
            answer => return Ok(answer?),
        }
    }
}

/// What an undone rewind gives.
#[derive(Debug, Serialize)]
struct Undone {
    volume: String,
    id: VolumeId,
    /// Where what was written since the rewind is.
    left: String,
}

impl Display for Undone {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "volume \"{}\" is what it was before its last rewind. What was written since that is in \"{}\"",
            self.volume, self.left
        )
    }
}

impl Display for Made {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Made { volume, id, from, lsn, at, left, .. } = self;
        let would = if id.is_none() { "would begin" } else { "begins" };
        let when = at.as_ref().map_or_else(|| "is now".to_owned(), |at| format!("was at {at} UTC"));
        writeln!(f, "volume \"{volume}\" {would} as \"{from}\" {when} (LSN {lsn})")?;
        match (left, id) {
            (Some(left), _) => write!(
                f,
                "what was written since is in volume \"{left}\"; `sextant rewind {volume} --undo` goes back to it"
            ),
            (None, Some(_)) => write!(f, "open it with `sextant engine --volume {volume} ...`"),
            (None, None) => Ok(()),
        }
    }
}
