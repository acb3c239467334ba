//! Rebuilds a metadata group that has lost its majority or was restored from an old copy.
//!
//! | module | contents |
//! | --- | --- |
//! | `survey` | collects what the storage nodes know |
//! | `reconcile` | computes the new state: a pure function |
//! | `groups` | derives the members of protection groups from their segments |
//!
//! The result is the data folder of one member, from which members with empty folders get the state. The
//! group has a new generation, and members of different generations refuse each other's messages.

mod groups;
mod reconcile;
mod survey;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Duration;
use std::{fs, io};

use serde::{Deserialize, Serialize};
use sextant_node::BoxFuture;
use sextant_node::identity::DataDir;
use sextant_redo::{ClusterId, FeatureLevel, Geometry, NodeId, VolumeId};

use crate::backup::{LogPosition, MetadataBackup, TERMS_PER_GENERATION};
use crate::raft::Store;
use crate::server::FILE;
use crate::state::{MembershipChanges, MetaState, NodeRecord};
use crate::witness::HeldSegment;
use crate::{MetaClient, MetaConfig, MetaError, Origin, Result};
pub use reconcile::{Rebuilt, reconcile};

/// Everything that one storage node knows about the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeInventory {
    pub cluster: ClusterId,
    pub node: NodeId,
    pub record: NodeRecord,
    pub encrypts: bool,
    pub backup: Option<MetadataBackup>,
    pub segments: Vec<HeldSegment>,
}

/// The properties of a volume that its segments do not show.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VolumeOutline {
    pub name: String,
    pub geometry: Geometry,
    pub origin: Option<Origin>,
    pub is_encrypted: bool,
}

/// The sources of a rebuild.
#[derive(Clone, Debug, Default)]
pub struct Evidence {
    pub nodes: Vec<NodeInventory>,
    /// The state in the member's own data folder.
    pub survivor: Option<MetadataBackup>,
    /// The newest backup in the archive.
    pub archived: Option<MetadataBackup>,
    /// The volumes that have a folder in the archive. Their IDs are not used again.
    pub archived_volumes: BTreeSet<VolumeId>,
    /// Descriptions of the [`Evidence::unknown_volumes`].
    pub outlines: BTreeMap<VolumeId, VolumeOutline>,
}

/// A rebuild in progress. It holds the lock of the member's data folder.
pub struct Rebuild {
    config: MetaConfig,
    dir: DataDir,
    /// The survivor's whole state, for its events and its audit trail.
    own: Option<MetaState>,
    pub evidence: Evidence,
}

impl Rebuild {
    /// Reads the member's data folder, and waits at most `wait` for the storage nodes to report.
    pub fn survey(config: MetaConfig, wait: Duration) -> BoxFuture<'static, Result<Rebuild>> {
        Box::pin(async move {
            config.check()?;
            let dir = DataDir::open(&config.data, "meta").map_err(MetaError::refused)?;
            check_members_stopped(&config).await?;
            let (mut evidence, mut own) = (Evidence::default(), None);
            let path = dir.path().join(FILE);
            if path.exists() {
                let read = Store::open(&path, config.id).await.and_then(Store::into_latest_state);
                let (state, backup) = read.map_err(unreadable)?;
                if state.cluster.is_some() {
                    (own, evidence.survivor) = (Some(state), Some(backup));
                }
            }
            survey::collect(&config, &mut evidence, wait).await?;
            Ok(Rebuild { config, dir, own, evidence })
        })
    }

    /// Atomically replaces the member's state. The previous file stays in the folder under another name.
    pub fn install(self, rebuilt: Rebuilt) -> BoxFuture<'static, Result<()>> {
        Box::pin(async move {
            let Rebuild { config, mut dir, own, .. } = self;
            let mut state = rebuilt.state;
            if let Some(own) = own {
                (state.history, state.audit) = (own.history, own.audit);
            }
            let mut removed = std::mem::take(&mut state.roster.removed);
            removed.extend(state.members.iter().map(|(id, uuid)| (*id, Some(uuid.clone()))));
            removed.retain(|id, _| !config.peers.contains_key(id));
            state.roster = MembershipChanges { removed, ..MembershipChanges::default() };
            state.members = BTreeMap::from([(config.id, dir.identity().uuid.clone())]);
            // Older builds do not compare generations.
            state.members_level = state.members_level.max(FeatureLevel::DISASTER_RECOVERY);

            // Two members that are rebuilt by mistake get different generations, and so never mix states.
            let generation = rebuilt.generation + config.peers.range(..config.id).count() as u64;
            let term = generation.saturating_mul(TERMS_PER_GENERATION);
            dir.bind_to(state.cluster()?, Some(NodeId(config.id))).map_err(MetaError::refused)?;
            let failed = |error: io::Error| {
                MetaError::refused(format!("cannot write to {}: {error}", config.data.display()))
            };
            let new = dir.path().join(format!("{FILE}.new"));
            ignore_missing(fs::remove_file(&new)).map_err(failed)?;
            let store = Store::open(&new, config.id).await?;
            let position = LogPosition { term, index: rebuilt.index };
            store.begin_generation(&state, position, &config).await.map_err(failed)?;
            replace_file(dir.path(), &new, generation).map_err(failed)
        })
    }
}

fn replace_file(dir: &Path, new: &Path, generation: u64) -> io::Result<()> {
    ignore_missing(fs::copy(dir.join(FILE), dir.join(format!("{FILE}.before-{generation}"))).map(drop))?;
    fs::rename(new, dir.join(FILE))?;
    fs::File::open(dir)?.sync_all()
}

fn ignore_missing(done: io::Result<()>) -> io::Result<()> {
    match done {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        done => done,
    }
}

fn unreadable(error: MetaError) -> MetaError {
    let reason = match error {
        MetaError::Fatal { reason } => reason,
        other => other.to_string(),
    };
    MetaError::refused(format!("this member's state cannot be used, so rebuild in an empty folder: {reason}"))
}

/// Fails if another member still runs with a state, because it could go on changing that state.
async fn check_members_stopped(config: &MetaConfig) -> Result<()> {
    let client = MetaClient::new(Vec::new());
    for (id, addr) in &config.peers {
        if client.member_status(*addr).await.is_ok_and(|status| status.cluster.is_some()) {
            return Err(MetaError::refused(format!(
                "metadata member {id} is running at {addr}; nothing was changed. If the group works, use \
                 `sextant meta replace`. Otherwise stop all its members first"
            )));
        }
    }
    Ok(())
}
