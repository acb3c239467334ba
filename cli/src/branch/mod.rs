//! `sextant clone`, `restore` and `rewind`: a volume that begins as another one was at a point of its past.
//!
//! | module | idea |
//! | --- | --- |
//! | `moment` | points of time as people write them |
//! | `pins` | the points that dropped volumes no longer need |
//! | `source` | which point that is, and whether the archive has it |
//!
//! What must hold: the point is kept in the archive before anything refers to it, and nothing that exists is changed by a clone or a
//! restore. A rewind exchanges the names of two volumes and deletes none.

pub(crate) mod moment;
pub(crate) mod pins;
pub(crate) mod source;

use std::fmt::{self, Display, Formatter};
use std::hash::{BuildHasher, Hasher, RandomState};

use clap::Args;
use serde::Serialize;
use sextant_history::archive::ArchiveError;
use sextant_history::list::{About, DocumentError};
use sextant_history::retention::{Kept, PIN_TEXT, keep, pin, release};
use sextant_history::volume::VolumeHistoryError;
use sextant_meta::{ClusterView, MetaClient, MetaError, VolumeInfo};
use sextant_redo::{ClusterId, Copying, Lsn, Origin, VolumeId};
use sextant_volume::past::{PointError, now_micros};

use crate::archive_key::{ArchiveKeyError, ArchiveKeys};
use crate::events::{second, time};
use crate::target::{Change, TargetError};
use moment::Moment;
use source::{Place, now};

/// Between the name of a volume and the time at which it was rewound: what was left behind is called so.
const LEFT: &str = ".before-rewind-";

/// Make a volume that begins as another one is now, or was at any time that is kept. It is there at once, whatever its size
#[derive(Debug, Args)]
pub(crate) struct CloneOf {
    /// The volume to begin from: its name or ID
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
    /// The volume's name or ID in the archive. With --at, a name means the volume that had it then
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
    /// The volume: its name or ID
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
    Point(PointError),
    #[error(
        "--archive says where the history is; only a cluster of `sextant dev` has it in a place of its own"
    )]
    NoArchive,
    #[error("the archive has nothing of that time: it has {first} to {last} (UTC)")]
    NoSuchTime { first: String, last: String },
    #[error("the archive has no volume \"{name}\". It has: {names}")]
    NotArchived { name: String, names: String },
    #[error("volume \"{name}\" was not rewound: there is no volume \"{name}{LEFT}...\" to go back to")]
    NotRewound { name: String },
    #[error("nothing was changed: say --yes to rewind volume \"{name}\"")]
    NotConfirmed { name: String },
    #[error("cannot print: {0}")]
    Output(#[from] std::io::Error),
}

impl From<PointError> for BranchError {
    fn from(error: PointError) -> BranchError {
        let text = |at: u32| second(&time(u64::from(at) * 1000));
        match error {
            PointError::History(VolumeHistoryError::NoSuchTime { first, last }) => {
                BranchError::NoSuchTime { first: text(first), last: text(last) }
            }
            error => BranchError::Point(error),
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
    /// A time at which the volume had just this data, UTC. Null for the present, and where the archive has no times.
    at: Option<String>,
    archive: String,
    /// For a rewind: where what was written since is.
    left: Option<String>,
    #[serde(skip)]
    is_present: bool,
}

impl How {
    pub(crate) async fn place(&self) -> Result<Place, BranchError> {
        self.place_or(None).await
    }

    async fn place_or(&self, fallback: Option<String>) -> Result<Place, BranchError> {
        let named = self.archive.clone().or_else(|| self.change.ask.target.archive());
        let address = named.or(fallback).ok_or(BranchError::NoArchive)?;
        self.keys.start_for(&address).await?;
        Ok(Place::open(&address)?)
    }

    pub(crate) fn client(&self) -> Result<MetaClient, BranchError> {
        Ok(self.change.client()?)
    }

    /// The point of a volume of the cluster at that time; without one, what it has now.
    pub(crate) async fn point_of(
        &self,
        place: &Place,
        volume: &str,
        at: Option<Moment>,
    ) -> Result<Begin, BranchError> {
        let at = moment::resolve(at).await?;
        let view = self.client()?.cluster().await?;
        place.of_live(&view, source::find(&view, volume)?, at).await
    }
}

/// A point of a volume's past.
pub(crate) struct Begin {
    /// The archive that has it.
    pub(crate) place: Place,
    /// The volume in whose log it is.
    pub(crate) of: (ClusterId, VolumeId),
    /// The name by which it was found.
    pub(crate) name: String,
    pub(crate) about: About,
    pub(crate) point: Lsn,
    /// The time that was asked for, as Unix time in microseconds.
    pub(crate) asked: Option<u64>,
    /// A time at which the volume had just the data of this point.
    pub(crate) time: Option<u64>,
    /// It is all that a running volume has.
    pub(crate) is_present: bool,
    /// What begins there is to lie on storage nodes that encrypt, as the volume does.
    pub(crate) is_encrypted: bool,
}

impl Begin {
    fn made(&self, volume: &str, id: Option<VolumeId>) -> Made {
        let (at, is_present) = (self.time.map(moment::text), self.is_present);
        if self.asked.is_some() && self.asked != self.time {
            eprintln!(
                "sextant: the archive's log of \"{}\" ends before the time that was asked for, or the volume did not exist yet. Commits \
                 after the time that is printed, if there were any, are not in the new volume",
                self.name
            );
        }
        let ((from_cluster, from_id), from) = (self.of, self.name.clone());
        let (lsn, archive) = (self.point, self.place.address.clone());
        Made {
            volume: volume.to_owned(),
            id,
            from,
            from_cluster,
            from_id,
            lsn,
            at,
            archive,
            left: None,
            is_present,
        }
    }

    /// Keeps the point in the archive, for what `why` says.
    pub(crate) async fn keep(&self, why: &str) -> Result<Kept, ArchiveError> {
        keep(&self.place.archive, self.of, self.point, RandomState::new().build_hasher().finish(), why).await
    }

    /// Makes the volume, and gives the cluster as it is then.
    async fn make(
        &self,
        client: &MetaClient,
        name: &str,
        copying: Copying,
    ) -> Result<(VolumeInfo, ClusterView), BranchError> {
        // The pin is named after the volume's ID, which is not known yet. A mark keeps the point until then.
        let kept = self.keep(&format!("{PIN_TEXT}{name}\"")).await?;
        let ((cluster, volume), archive) = (self.of, &self.place.archive);
        let origin =
            Origin { archive: self.place.address.clone(), cluster, volume, lsn: self.point, copying };
        let shape = (self.about.geometry, self.about.segments, self.is_encrypted);
        let made = client.create_branch(name, shape, origin.clone()).await;
        if made.as_ref().is_err_and(|error| !error.is_retryable()) {
            release(archive, &kept).await?;
        }
        let (made, view) = (made?, client.cluster().await?);
        // If either step fails the first mark stays, which keeps the point as well.
        if pin(archive, &origin, (view.cluster, made.id), name).await.is_ok() {
            let _ = release(archive, &kept).await;
        }
        Ok((made, view))
    }
}

/// Runs `sextant clone`.
pub(crate) async fn clone(clone: CloneOf) -> Result<(), BranchError> {
    let CloneOf { volume, to, at, copy, how } = clone;
    let place = how.place().await?;
    let begin = how.point_of(&place, &volume, at).await?;
    let mut id = None;
    if !how.change.dry_run {
        let (made, view) =
            begin.make(&how.client()?, &to, if copy { Copying::All } else { Copying::OnWrite }).await?;
        place.record_name(&view, &to, now_micros()).await;
        id = Some(made.id);
    }
    Ok(how.change.ask.output.print(&begin.made(&to, id))?)
}

/// Runs `sextant restore`.
pub(crate) async fn restore(restore: Restore) -> Result<(), BranchError> {
    let Restore { volume, to, at, cluster, plain, how } = restore;
    let (place, client) = (how.place().await?, how.client()?);
    let at = moment::resolve(at).await?;
    let mut begin = place.of_archived((&volume, cluster), at, &client.cluster().await?).await?;
    begin.is_encrypted &= !plain;
    let mut id = None;
    if !how.change.dry_run {
        let (made, view) = begin.make(&client, &to, Copying::All).await?;
        // Another cluster's archive is not where the new volume's history goes.
        if begin.of.0 == view.cluster {
            place.record_name(&view, &to, now_micros()).await;
        }
        id = Some(made.id);
    }
    Ok(how.change.ask.output.print(&begin.made(&to, id))?)
}

/// Runs `sextant rewind`.
pub(crate) async fn rewind(rewind: Rewind) -> Result<(), BranchError> {
    let Rewind { volume, to, yes, how, .. } = rewind;
    let client = how.client()?;
    let view = client.cluster().await?;
    let name = source::find(&view, &volume)?.name.clone();
    if to.is_none() {
        return undo(&client, &view, &name, yes, &how).await;
    }
    let place = how.place().await?;
    let begin = how.point_of(&place, &name, to).await?;
    let mut second = u64::from(now());
    let left = loop {
        let left = format!("{name}{LEFT}{}", time(second * 1000).replace(".000", ""));
        // The last rewind may have been in this very second.
        if view.volumes.iter().all(|volume| volume.name != left) {
            break left;
        }
        second += 1;
    };
    let id = match how.change.dry_run {
        true => None,
        false if !yes => return Err(BranchError::NotConfirmed { name }),
        false => {
            let (branch, _) = begin.make(&client, &left, Copying::All).await?;
            replace(&client, Some(&place), &name, &left).await?;
            Some(branch.id)
        }
    };
    Ok(how.change.ask.output.print(&Made { left: Some(left), ..begin.made(&name, id) })?)
}

/// Puts the volume that the last rewind left behind in the place of this one.
async fn undo(
    client: &MetaClient,
    view: &ClusterView,
    name: &str,
    yes: bool,
    how: &How,
) -> Result<(), BranchError> {
    let prefix = format!("{name}{LEFT}");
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
        // An undo needs no archive. If none is named, the rewound volume says which one the rewind used.
        let origins =
            [source::find(view, name)?, left].into_iter().filter_map(|volume| volume.origin.as_ref());
        let used = origins
            .filter(|origin| origin.cluster == view.cluster)
            .map(|origin| origin.archive.clone())
            .next();
        let place = how.place_or(used).await.inspect_err(|error| {
            eprintln!("sextant: storage nodes will record the new names in the archive, which this command cannot: {error}");
        });
        replace(client, place.ok().as_ref(), name, &left.name).await?;
    }
    Ok(how.change.ask.output.print(&Undone {
        volume: name.to_owned(),
        id: left.id,
        left: left.name.clone(),
    })?)
}

/// Gives `name` to the volume `other`, fences the writer of the one that had it, and records both names in the archive.
async fn replace(
    client: &MetaClient,
    place: Option<&Place>,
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
        let Made { volume, id, from, lsn, at, left, is_present, .. } = self;
        let would = if id.is_none() { "would begin" } else { "begins" };
        let when = match at {
            Some(at) => format!("was at {at} UTC"),
            None if *is_present => "is now".to_owned(),
            None => "was at a time that the archive does not know".to_owned(),
        };
        writeln!(f, "volume \"{volume}\" {would} as \"{from}\" {when} (LSN {lsn})")?;
        match (left, id) {
            (Some(left), _) => write!(
                f,
                "what was written since is in volume \"{left}\"; `sextant rewind {volume} --undo` goes back to it"
            ),
            (None, Some(_)) => write!(f, "open it with `sextant engine --volume {volume} --must-exist ...`"),
            (None, None) => Ok(()),
        }
    }
}
