//! `sextant volume`: `verify`, `encrypt`, `limit`, `set-version` and `drop`. `list` and `show` are in [`crate::inventory`], and `create` and `protect` in
//! [`crate::managed`].
//!
//! Invariants of `drop`: the plan is printed first, nothing changes without `--yes`, and a volume with a live
//! writer is never dropped. The metadata group decides and storage nodes free their copies on their own, so
//! interrupting this command does not cancel the drop.

use std::collections::BTreeSet;
use std::io::Write;
use std::time::Duration;

use clap::{Args, Subcommand};
use sextant_control::archive_key::ArchiveKeys;
use sextant_control::branch::{ArchiveLocation, BranchError, archive_of_branches, pins};
use sextant_control::region::drop_keeping_archive;
use sextant_control::segment_states::fetch_segment_states;
use sextant_meta::{ClusterView, MetaClient, MetaError, VolumeInfo};
use sextant_redo::{NodeId, VolumeId};
use sextant_volume::past::PointError;

use crate::archive_key_flags::ArchiveKeyFlags;
use crate::inventory;
use crate::managed;
use crate::progress::notices;
use crate::status::StatusError;
use crate::target::{Ask, Change, Output, Target, TargetError};
use crate::verify::{self, Verify};
use plan::{Plan, State};

mod limit;
mod plan;
mod version;

pub(crate) use version::{VERSION_VARIABLE, parse_version};

/// Polling interval while waiting for storage nodes to free their copies.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    /// List volumes: engine, copies, and whether they can be written
    List(Ask),
    /// Show one volume with each copy of its protection groups
    Show {
        /// The volume's name
        #[arg(value_name = "NAME")]
        name: String,
        #[command(flatten)]
        ask: Ask,
    },
    /// Run `sextant verify` on one volume: check that its copies agree and no durable data is missing. Exit code 1: an invariant
    /// is violated
    Verify {
        /// The volume's name
        #[arg(value_name = "NAME")]
        name: String,
        #[command(flatten)]
        verify: Verify,
    },
    /// Restrict a volume to encrypted storage nodes from now on. Refused while any copy is on an unencrypted node
    Encrypt {
        /// The volume's name
        #[arg(value_name = "NAME")]
        name: String,
        #[command(flatten)]
        target: Target,
    },
    /// Show or change the limits on a volume's size and write rate. A change needs no restart
    Limit(limit::Options),
    /// Raise a volume's version of PostgreSQL, in one transaction. This cannot be undone
    SetVersion(version::Options),
    /// Permanently delete a volume that no engine has open, and free its space
    Drop(Drop),
    #[command(flatten)]
    Managed(managed::VolumeVerb),
}

#[derive(Debug, Args)]
pub(crate) struct Drop {
    /// The volume's name
    #[arg(value_name = "NAME")]
    name: String,
    /// Confirm the deletion
    #[arg(long, conflicts_with = "dry_run")]
    yes: bool,
    /// Return once the volume is dropped, without waiting for storage nodes to free their copies
    #[arg(long)]
    no_wait: bool,
    /// Drop the volume only once this archive has its last commits. Without this option, the command tries the archive of
    /// `sextant dev` or of the cluster's clones, and only warns if that fails
    #[arg(long, value_name = "URL")]
    archive: Option<String>,
    #[command(flatten)]
    keys: ArchiveKeyFlags,
    #[command(flatten)]
    change: Change,
}

/// A failure of `sextant volume`.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub(crate) enum DropError {
    #[error(transparent)]
    Target(#[from] TargetError),
    #[error(transparent)]
    Look(#[from] StatusError),
    #[error(transparent)]
    Meta(MetaError),
    #[error(transparent)]
    Managed(#[from] managed::CommandError),
    #[error(transparent)]
    Version(#[from] version::VersionError),
    #[error(
        "volume \"{name}\" is open at {holder}; nothing was changed. Stop that engine first, with `sextant endpoint stop` if it belongs to an endpoint; if it is dead, its lease expires \
         within {remaining_ms} ms: try again then"
    )]
    Open { name: String, holder: String, remaining_ms: u64 },
    #[error("nothing was changed: pass --yes to drop volume \"{name}\" and all its data permanently")]
    NotConfirmed { name: String },
    #[error(
        "the volume was not dropped, because its last commits are not archived: {0}. Omit --archive to drop it anyway"
    )]
    NotArchived(Box<BranchError>),
    #[error("cannot print: {0}")]
    Print(#[from] std::io::Error),
}

/// Runs the subcommand. Returns false if `verify` finds a violation.
pub(crate) async fn run(verb: Verb) -> Result<bool, DropError> {
    match verb {
        Verb::List(ask) => inventory::volumes(ask).await?,
        Verb::Show { name, ask } => inventory::volume(name, ask).await?,
        Verb::Verify { name, verify } => return Ok(verify::run(verify, Some(name)).await?),
        Verb::Encrypt { name, target } => encrypt(&name, target).await?,
        Verb::Limit(options) => limit::run(options).await?,
        Verb::SetVersion(options) => version::run(options).await?,
        Verb::Drop(drop) => drop_volume(drop).await?,
        Verb::Managed(verb) => managed::volume(verb).await?,
    }
    Ok(true)
}

async fn drop_volume(drop: Drop) -> Result<(), DropError> {
    let Drop { name, yes, no_wait, archive, keys, change } = drop;
    let (client, output, keys) = (change.client()?, change.ask.output, keys.to_keys());
    let view = client.cluster().await.map_err(DropError::Meta)?;
    let Some(volume) = view.volumes.iter().find(|volume| volume.name == name) else {
        return Err(DropError::Meta(MetaError::UnknownVolume { name }));
    };
    let mut plan = Plan::of(volume);
    // Print the plan only in text mode, because JSON mode prints a single value at the end.
    if output == Output::Text {
        writeln!(std::io::stdout(), "{plan}")?;
    }
    let must_archive = archive.is_some();
    let archive = archive.or_else(|| change.ask.target.archive()).or_else(|| archive_of_branches(&view));
    if archive.is_none() {
        eprintln!(
            "sextant: without --archive, a backup of this volume may lack the commits of the last minute"
        );
    }
    if change.dry_run {
        return show_end(&plan, output);
    }
    if !yes {
        return Err(DropError::NotConfirmed { name });
    }
    if let Some(address) = &archive
        && let Err(error) = archive_last_commits(address, &keys, &view, volume).await
    {
        if must_archive {
            return Err(DropError::NotArchived(Box::new(error)));
        }
        eprintln!("sextant: the backup of this volume may lack its last commits: {error}");
    }
    let update_pin =
        |is_dropped| pins::update_for_drop((&view, volume), (archive.as_deref(), &keys), is_dropped);
    // This enters a pin that is lost. A failure recurs below, and is reported there.
    let _ = update_pin(false).await;
    drop_it(&client, volume, archive.as_deref(), &keys).await?;
    plan.state = State::Dropped;
    if let Err(error) = update_pin(true).await {
        eprintln!(
            "sextant: the archive of this volume's origin may still keep its starting point: {error}. \
             `sextant history references` on that archive shows how to release it"
        );
    }
    if !no_wait {
        wait(&view, &mut plan).await;
    }
    show_end(&plan, output)
}

/// Waits until the archive has all of a volume's commits, so that its last minute stays restorable after the drop.
async fn archive_last_commits(
    address: &str,
    keys: &ArchiveKeys,
    view: &ClusterView,
    volume: &VolumeInfo,
) -> Result<(), BranchError> {
    match ArchiveLocation::open_with_keys(address, keys, &notices()).await?.of_present(view, volume).await {
        Ok(_) | Err(BranchError::Point(PointError::Unwritten { .. })) => Ok(()),
        Err(error) => Err(error),
    }
}

async fn encrypt(name: &str, target: Target) -> Result<(), DropError> {
    let client = MetaClient::new(target.meta()?).with_operator(&crate::target::operator());
    let volume = client.volume(name).await.map_err(DropError::Meta)?;
    client.require_volume_encryption(volume.id).await.map_err(DropError::Meta)?;
    Ok(writeln!(
        std::io::stdout(),
        "volume \"{name}\" is encrypted: its copies stay on storage nodes that encrypt their disks"
    )?)
}

async fn drop_it(
    client: &MetaClient,
    volume: &VolumeInfo,
    archive: Option<&str>,
    keys: &ArchiveKeys,
) -> Result<(), DropError> {
    let notices = notices();
    let open = Box::pin(async {
        ArchiveLocation::open_with_keys(archive.ok_or(BranchError::NoArchive)?, keys, &notices).await
    });
    drop_keeping_archive(client, volume, open, &notices).await.map_err(|error| match error {
        MetaError::LeaseHeld { holder, remaining_ms } => {
            DropError::Open { name: volume.name.clone(), holder, remaining_ms }
        }
        other => DropError::Meta(other),
    })
}

fn show_end(plan: &Plan, output: Output) -> Result<(), DropError> {
    let text = match output {
        Output::Text => plan.end(),
        Output::Json => crate::target::json_text(plan).map_err(std::io::Error::from)?,
    };
    Ok(writeln!(std::io::stdout(), "{text}")?)
}

/// Waits until no reachable node has a copy. Progress goes to stderr.
async fn wait(view: &ClusterView, plan: &mut Plan) {
    let mut told = None;
    loop {
        let (holding, away) = look(view, plan.id).await;
        if holding.is_empty() {
            (plan.state, plan.away) = (State::Freed, away.into_iter().collect());
            return;
        }
        if told.replace(holding.len()) != Some(holding.len()) {
            eprintln!("{} storage nodes still have copies ...", holding.len());
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Returns the nodes that still hold copies of the volume, and its member nodes that do not respond.
async fn look(view: &ClusterView, volume: VolumeId) -> (BTreeSet<NodeId>, BTreeSet<NodeId>) {
    let members = view.volumes.iter().filter(|known| known.id == volume).flat_map(|known| &known.pgs);
    let members: BTreeSet<NodeId> = members.flat_map(|pg| &pg.members).map(|member| member.node).collect();
    let (mut holding, mut away) = (BTreeSet::new(), BTreeSet::new());
    for (node, states) in fetch_segment_states(view).await {
        match states {
            Ok(states) if states.iter().any(|state| state.segment.volume == volume) => {
                holding.insert(node);
            }
            Err(_) if members.contains(&node) => {
                away.insert(node);
            }
            _ => {}
        }
    }
    (holding, away)
}
