//! `sextant clone`, `restore` and `rewind`: the flags and the output of [`sextant_control::recovery`].

use std::fmt::{self, Formatter};

use clap::Args;
use sextant_control::branch::{ArchiveLocation, BranchError};
use sextant_control::managed::Manager;
use sextant_control::moment::{self, Moment};
use sextant_control::recovery::{self, BranchOutput, NewVolume, SourceState, Undone};
use sextant_redo::{BranchCopyMode, ClusterId};

use crate::archive_key_flags::ArchiveKeyFlags;
use crate::progress::notices;
use crate::target::{Change, Render, TargetError};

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
    /// The timeline, if the volume's disks once went back to a snapshot. Default: the one that it was on at the time
    #[arg(long, value_name = "NUMBER", conflicts_with = "restore_point")]
    timeline: Option<u32>,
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
    keys: ArchiveKeyFlags,
    #[command(flatten)]
    pub(crate) change: Change,
}

pub(crate) fn cluster_id(text: &str) -> Result<ClusterId, String> {
    let id = u128::from_str_radix(text, 16).map(ClusterId);
    id.map_err(|_| "a cluster's id has 32 hexadecimal digits: see `sextant history status`".to_owned())
}

/// A failure of `sextant clone`, `restore`, `rewind` or `salvage`.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CommandError {
    #[error(transparent)]
    Target(#[from] TargetError),
    #[error(transparent)]
    Branch(#[from] BranchError),
    #[error(transparent)]
    Salvage(#[from] sextant_control::salvage::SalvageError),
    #[error("cannot print: {0}")]
    Output(#[from] std::io::Error),
}

impl How {
    fn archive(&self) -> Option<String> {
        self.archive.clone().or_else(|| self.change.ask.target.archive())
    }

    pub(crate) async fn place(&self) -> Result<ArchiveLocation, BranchError> {
        let address = self.archive().ok_or(BranchError::NoArchive)?;
        ArchiveLocation::open_with_keys(&address, &self.keys.to_keys(), &notices()).await
    }

    pub(crate) fn manager(&self) -> Result<Manager, TargetError> {
        let client = self.change.client()?;
        Ok(Manager { client, archive: self.archive(), keys: self.keys.to_keys(), notices: notices() })
    }

    fn new_volume(&self, name: String, endpoint: &NewEndpoint) -> NewVolume {
        NewVolume { name, has_endpoint: !endpoint.no_endpoint, is_dry_run: self.change.dry_run }
    }
}

/// Runs `sextant clone`.
pub(crate) async fn clone(clone: CloneOf) -> Result<(), CommandError> {
    let CloneOf { volume, to, at, restore_point, copy, endpoint, how } = clone;
    let (place, manager) = (how.place().await?, how.manager()?);
    let (from, to) = (SourceState { volume, at, restore_point }, how.new_volume(to, &endpoint));
    let copying = if copy { BranchCopyMode::All } else { BranchCopyMode::OnWrite };
    let cloned = recovery::clone(&manager, &place, from, to, copying).await?;
    Ok(how.change.ask.output.render(&cloned)?)
}

/// Runs `sextant restore`.
pub(crate) async fn restore(restore: Restore) -> Result<(), CommandError> {
    let Restore { volume, to, at, restore_point, cluster, timeline, plain, endpoint, how } = restore;
    let (place, manager) = (how.place().await?, how.manager()?);
    let (from, to) = (SourceState { volume, at, restore_point }, how.new_volume(to, &endpoint));
    let restored = recovery::restore(&manager, &place, from, (cluster, timeline), to, plain).await?;
    Ok(how.change.ask.output.render(&restored)?)
}

/// Runs `sextant rewind`.
pub(crate) async fn rewind(rewind: Rewind) -> Result<(), CommandError> {
    let Rewind { volume, to: at, restore_point, undo, yes, how } = rewind;
    let (manager, consent, output) = (how.manager()?, how.change.consent(yes), how.change.ask.output);
    if undo {
        return Ok(output.render(&recovery::undo_rewind(&manager, &volume, consent).await?)?);
    }
    let to = SourceState { volume, at, restore_point };
    Ok(output.render(&recovery::rewind(&manager, to, consent).await?)?)
}

impl Render for Undone {
    fn render(&self, f: &mut Formatter<'_>) -> fmt::Result {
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

impl Render for BranchOutput {
    fn render(&self, f: &mut Formatter<'_>) -> fmt::Result {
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
