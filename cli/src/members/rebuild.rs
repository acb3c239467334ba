//! `sextant meta rebuild`: makes one member's data folder the start of a new metadata group for the cluster.

use std::fmt::{self, Display, Formatter};
use std::time::Duration;

use clap::Args;
use serde::Serialize;
use sextant_control::branch::{ArchiveLocation, BranchError};
use sextant_control::rebuild::consult_archive;
use sextant_meta::MetaError;
use sextant_meta::rebuild::{Rebuild, Rebuilt, VolumeOutline, reconcile};
use sextant_redo::{Geometry, VolumeId};

use super::ids;
use crate::archive_key_flags::ArchiveKeyFlags;
use crate::folder_owner::KeepOwner;
use crate::roles::{RoleError, meta};
use crate::target::Output;

#[derive(Debug, Args)]
pub(crate) struct RebuildFlags {
    #[command(flatten)]
    member: meta::Options,
    /// The cluster's archive, if it has one: a folder, or an s3://, gs:// or az:// URL
    #[arg(long, value_name = "URL")]
    archive: Option<String>,
    #[command(flatten)]
    keys: ArchiveKeyFlags,
    /// Seconds to wait for the storage nodes to report
    #[arg(long, value_name = "S", default_value_t = 30)]
    wait_s: u32,
    /// Proceed although some storage nodes have not reported
    #[arg(long)]
    without_silent_nodes: bool,
    /// Name and group size of a volume that neither a backup nor the archive describes; repeat for each.
    /// The volume must not be a clone
    #[arg(long, value_name = "ID=NAME:PAGES_PER_PG", value_parser = parse_volume)]
    volume: Vec<(VolumeId, VolumeOutline)>,
    /// Confirm that the old group is given up
    #[arg(long, conflicts_with = "dry_run")]
    yes: bool,
    /// Show what would be done, and do nothing
    #[arg(long)]
    dry_run: bool,
    /// Output format
    #[arg(long, value_enum, default_value_t = Output::Text)]
    output: Output,
}

fn parse_volume(text: &str) -> Result<(VolumeId, VolumeOutline), &'static str> {
    let parse = || {
        let (id, rest) = text.split_once('=')?;
        let (name, pages) = rest.rsplit_once(':')?;
        let geometry = Geometry { pages_per_pg: pages.parse().ok()? };
        let outline = VolumeOutline { name: name.to_owned(), geometry, origin: None, is_encrypted: false };
        (!name.is_empty() && geometry.pages_per_pg > 0).then_some((VolumeId(id.parse().ok()?), outline))
    };
    parse().ok_or("expected ID=NAME:PAGES_PER_PG, such as 12=main:1310720")
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum RebuildError {
    #[error(transparent)]
    Role(#[from] RoleError),
    #[error(transparent)]
    Meta(#[from] MetaError),
    #[error(transparent)]
    Archive(#[from] BranchError),
    #[error(
        "volume {0} needs no description, or no storage node has it; nothing was changed. Omit its --volume"
    )]
    NeedlessVolume(VolumeId),
    #[error(
        "nothing was changed: some storage nodes have not reported, and may know newer metadata. Start them, \
         or pass --without-silent-nodes if they are lost"
    )]
    SilentNodes,
    #[error("nothing was changed: pass --yes to rebuild the metadata group")]
    NotConfirmed,
    #[error("cannot print: {0}")]
    Print(#[from] std::io::Error),
}

#[derive(Debug, Serialize)]
struct Report {
    /// Where the newest state was found.
    source: Option<String>,
    members: Vec<u64>,
    nodes: usize,
    silent_nodes: Vec<u64>,
    volumes: Vec<VolumeLine>,
    corrections: Vec<String>,
    keeps_audit_trail: bool,
    rebuilt: bool,
}

#[derive(Debug, Serialize)]
struct VolumeLine {
    id: VolumeId,
    name: String,
    groups: usize,
}

impl Report {
    fn new(rebuilt: &Rebuilt, members: Vec<u64>, keeps_audit_trail: bool) -> Report {
        let volumes = rebuilt.state.volumes.iter();
        Report {
            source: rebuilt.source.clone(),
            members,
            nodes: rebuilt.state.nodes.len(),
            silent_nodes: rebuilt.silent.iter().map(|node| node.0).collect(),
            volumes: volumes
                .map(|(id, volume)| VolumeLine {
                    id: *id,
                    name: volume.name.clone(),
                    groups: volume.pgs.len(),
                })
                .collect(),
            corrections: rebuilt.corrections.clone(),
            keeps_audit_trail,
            rebuilt: false,
        }
    }
}

impl Display for Report {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        writeln!(f, "newest state: {}", self.source.as_deref().unwrap_or("no backup was found"))?;
        writeln!(f, "members: {}", ids(&self.members))?;
        writeln!(f, "storage nodes: {} of {} reported", self.nodes - self.silent_nodes.len(), self.nodes)?;
        if !self.silent_nodes.is_empty() {
            writeln!(f, "silent: {}", ids(&self.silent_nodes))?;
        }
        for VolumeLine { id, name, groups } in &self.volumes {
            writeln!(f, "volume {id}, {name:?}: {groups} protection groups")?;
        }
        self.corrections.iter().try_for_each(|correction| writeln!(f, "corrected: {correction}"))?;
        let trail = if self.keeps_audit_trail { "" } else { "the events, the audit trail, and " };
        writeln!(f, "lost: {trail}any change of names or settings after that state")?;
        f.write_str(match self.rebuilt {
            true => "the group is rebuilt. Start this member, and the others with empty data folders",
            false => "this is only the plan",
        })
    }
}

pub(super) async fn run(flags: RebuildFlags) -> Result<(), RebuildError> {
    let config = flags.member.with_flags_of_unit()?.prepare()?;
    let _owner = KeepOwner::of(&config.data);
    let (keys, notices) = (flags.keys.to_keys(), crate::progress::notices());
    let place = match &flags.archive {
        Some(address) => Some(ArchiveLocation::open_with_keys(address, &keys, &notices).await?),
        None => None,
    };
    if flags.output == Output::Text {
        eprintln!(
            "waiting up to {} s for the storage nodes to report to {} ...",
            flags.wait_s, config.listen
        );
    }
    let members = config.peers.keys().copied().collect();
    let mut rebuild = Rebuild::survey(config, Duration::from_secs(flags.wait_s.into())).await?;
    let evidence = &mut rebuild.evidence;
    if let Some(place) = &place {
        consult_archive(place, evidence, &notices).await?;
    }
    let unknown = evidence.unknown_volumes();
    for (id, outline) in flags.volume {
        if !unknown.contains(&id) || evidence.outlines.insert(id, outline).is_some() {
            return Err(RebuildError::NeedlessVolume(id));
        }
    }
    let rebuilt = reconcile(evidence)?;
    let mut report = Report::new(&rebuilt, members, evidence.survivor.is_some());
    let outcome = if flags.dry_run {
        Ok(())
    } else if !rebuilt.silent.is_empty() && !flags.without_silent_nodes {
        Err(RebuildError::SilentNodes)
    } else if !flags.yes {
        Err(RebuildError::NotConfirmed)
    } else {
        rebuild.install(rebuilt).await?;
        report.rebuilt = true;
        Ok(())
    };
    flags.output.print(&report)?;
    outcome
}
