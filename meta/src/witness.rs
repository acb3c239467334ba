//! The rules by which storage nodes notice that the metadata went backwards.
//!
//! Raft cannot notice that all its members were restored from a backup. Each storage node therefore compares
//! every leader's state with the last one that it saw and with its own segments, and confirms it or objects.
//!
//! Invariants:
//! - One objection stops the group, because it is proof, and because a refusal loses nothing. It lapses only
//!   when its node has stopped and is outvoted, so that an operator can get past a faulty node.
//! - A leader issues an epoch or places a group only after a read quorum of the volume has confirmed its
//!   state. Every epoch under which anything was written is on a write quorum.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use sextant_redo::{
    ClusterId, FeatureLevel, Lsn, MembershipEpoch, NodeId, SegmentId, SegmentKind, VolumeEpoch, VolumeId,
};

use crate::backup::MetadataBackup;
use crate::lease::MonotonicTime;
use crate::state::{Command, MetaState, PgRecord};

pub(crate) const READ_QUORUM: usize = 3;
/// How long a leader waits for half of the storage nodes. A cluster that has lost more than that must still
/// be able to get new nodes and volumes.
const PATIENCE: Duration = Duration::from_secs(10);
/// How long an outvoted objection stands after its node last repeated it. A running node does so constantly.
const OBJECTION_STANDS: Duration = Duration::from_secs(15);
/// A longer gap between verdicts is the leader's own pause, and counts as only this long.
const STEP_MAX: Duration = Duration::from_secs(1);

/// What a storage node knows about one of its segments.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeldSegment {
    pub id: SegmentId,
    pub kind: SegmentKind,
    pub epoch: VolumeEpoch,
    pub membership: MembershipEpoch,
    pub scl: Lsn,
}

/// Identifies one leadership. A term alone does not, because a restored group repeats terms.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeaderId {
    /// The random ID of the leader's process.
    pub process: u64,
    pub term: u64,
}

/// A storage node's judgement of the state that a leader had at log index `index`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Verdict {
    pub leader: LeaderId,
    pub index: u64,
    /// The result of [`contradiction`].
    pub objection: Option<String>,
}

/// A storage node's long poll for the metadata.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WitnessPoll {
    pub cluster: ClusterId,
    pub node: NodeId,
    pub verdict: Option<Verdict>,
    /// Whether the node is ready for another backup from the leader that it has judged.
    pub wants_changes: bool,
}

/// The reply to a [`WitnessPoll`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum WitnessReply {
    Unchanged,
    /// The leader's state, which includes everything that was committed before the poll.
    Backup(LeaderId, Box<MetadataBackup>),
    /// The group is being rebuilt: see [`crate::MetaClient::send_inventory`].
    SendInventory,
}

/// Describes something that `offered` has forgotten. The node must have had `held` and `segments` before it
/// asked for `offered`. The segments are sorted.
#[must_use]
pub fn contradiction(
    offered: &MetadataBackup,
    held: Option<&MetadataBackup>,
    segments: &[HeldSegment],
) -> Option<String> {
    held.and_then(|held| forgotten_since(offered, held)).or_else(|| {
        let mut by_volume = segments.chunk_by(|a, b| a.id.volume == b.id.volume);
        by_volume.find_map(|held| {
            let epoch = held.iter().map(|segment| segment.epoch).max()?;
            let groups = held.iter().map(|segment| (segment.id.pg.0 as usize, segment.membership));
            forgotten_of_volume(offered, (held[0].id.volume, epoch), groups)
        })
    })
}

fn forgotten_since(offered: &MetadataBackup, held: &MetadataBackup) -> Option<String> {
    let (generation, known) = (offered.position.generation(), held.position.generation());
    if generation != known {
        return (generation < known).then(|| "a rebuilt group has replaced this one".to_owned());
    }
    let (now, before) = (&offered.state, &held.state);
    for (id, node) in &before.nodes {
        if now.nodes.get(id).map(|node| &node.uuid).or(now.leaving.removed.get(id)) != Some(&node.uuid) {
            return Some(format!("it lacks storage node {id}"));
        }
    }
    if let Some(id) = before.dropped.difference(&now.dropped).next() {
        return Some(format!("it lacks the drop of volume {id}"));
    }
    for (id, volume) in &before.volumes {
        let groups = held.groups(*id).map(|group| group.membership).enumerate();
        if let Some(forgotten) = forgotten_of_volume(offered, (*id, volume.epoch), groups) {
            return Some(forgotten);
        }
        let is_other = now.volumes.get(id).is_some_and(|now| now.region != volume.region);
        if is_other && offered.changed <= held.changed {
            return Some(format!("it lacks a change to the regions of volume {id}"));
        }
    }
    let mut unencrypted = before.encryption.volumes.difference(&now.encryption.volumes);
    let lacks_settings = now.level < before.level
        || now.managed.version < before.managed.version
        || unencrypted.any(|id| now.volumes.contains_key(id));
    lacks_settings.then(|| "it lacks changes to the settings of the cluster or its volumes".to_owned())
}

fn forgotten_of_volume(
    offered: &MetadataBackup,
    (id, epoch): (VolumeId, VolumeEpoch),
    mut memberships: impl Iterator<Item = (usize, MembershipEpoch)>,
) -> Option<String> {
    let Some(volume) = offered.state.volumes.get(&id) else {
        return (!offered.state.dropped.contains(&id)).then(|| format!("it lacks volume {id}"));
    };
    if volume.epoch < epoch {
        return Some(format!("it has epoch {} for volume {id}, which has reached {epoch}", volume.epoch));
    }
    let groups: Vec<&PgRecord> = offered.groups(id).collect();
    memberships.find_map(|(pg, membership)| match groups.get(pg) {
        None => Some(format!("it lacks protection group {pg} of volume {id}")),
        Some(group) if group.membership < membership => {
            Some(format!("it lacks a change to the members of protection group {pg} of volume {id}"))
        }
        Some(_) => None,
    })
}

/// The verdicts that one leader has received.
#[derive(Debug, Default)]
pub struct Witnesses {
    since: MonotonicTime,
    confirmed: BTreeSet<NodeId>,
    /// Each objection, with the time for which its node has not repeated it.
    objections: BTreeMap<NodeId, (String, Duration)>,
    /// The arguments of the last call of [`Witnesses::pass_time`].
    registered: usize,
    now: MonotonicTime,
}

impl Witnesses {
    #[must_use]
    pub fn new(now: MonotonicTime) -> Witnesses {
        Witnesses { since: now, ..Witnesses::default() }
    }

    /// Records a node's verdict. A confirmation does not withdraw an earlier objection.
    pub fn record(&mut self, node: NodeId, objection: Option<String>) {
        match objection {
            Some(objection) => {
                self.confirmed.remove(&node);
                self.objections.insert(node, (objection, Duration::ZERO));
            }
            None => _ = self.confirmed.insert(node),
        }
    }

    /// Drops the objections of stopped nodes, if enough of the `registered` nodes have confirmed the state.
    pub fn pass_time(&mut self, registered: usize, now: MonotonicTime) {
        let step = now.saturating_sub(self.now).min(STEP_MAX);
        (self.registered, self.now) = (registered, now.max(self.now));
        let are_outvoted = self.are_objections_outvoted();
        self.objections.retain(|_, (_, silence)| {
            *silence += step;
            !are_outvoted || *silence < OBJECTION_STANDS
        });
    }

    fn are_objections_outvoted(&self) -> bool {
        self.confirmed.len() * 2 >= self.registered && self.confirmed.len() > self.objections.len()
    }

    /// Returns the message for the operator if any node objects.
    #[must_use]
    pub fn objection(&self) -> Option<String> {
        let (node, (why, _)) = self.objections.first_key_value()?;
        let message = format!(
            "the metadata is older than what {} of the storage nodes know (node {node} reports that {why}). \
             The group refuses all requests, so that no data is lost. Stop its members and run `sextant meta \
             rebuild`, unless that was already done",
            self.objections.len()
        );
        if !self.are_objections_outvoted() {
            return Some(message);
        }
        let nodes: Vec<String> = self.objections.keys().map(ToString::to_string).collect();
        Some(format!(
            "{message}. However, {} nodes confirm the metadata. If it is the state that you want, stop \
             storage node {} instead, and the group resumes",
            self.confirmed.len(),
            nodes.join(" and ")
        ))
    }

    /// Fails with the reason if the leader must not propose `command` yet.
    pub fn permit(&self, state: &MetaState, command: &Command, now: MonotonicTime) -> Result<(), String> {
        if state.is_bookkeeping(command) {
            return Ok(());
        }
        if let Some(objection) = self.objection() {
            return Err(objection);
        }
        let copies = |group: &PgRecord| group.members.iter().filter(|member| member.created).count();
        let has_data =
            state.volumes.values().filter_map(|volume| volume.pgs.first()).any(|pg| copies(pg) > 0);
        // Below this level, the storage nodes may run a build that gives no verdict.
        if state.level < FeatureLevel::DISASTER_RECOVERY || !has_data {
            return Ok(());
        }
        let has_half = self.confirmed.len() * 2 >= state.nodes.len();
        let has_waited = now.saturating_sub(self.since) >= PATIENCE;
        let has_enough = has_half || (has_waited && !self.confirmed.is_empty());
        let is_permitted = match command {
            Command::RegisterNode { .. } => has_half || has_waited,
            Command::Acquire { volume, .. }
            | Command::AddPg { volume, .. }
            | Command::AddGroups { volume, .. } => {
                let group = state.volumes.get(volume).and_then(|volume| volume.pgs.first());
                group.map_or(has_enough, |group| {
                    let members = group.members.iter().filter(|member| self.confirmed.contains(&member.node));
                    members.count() >= READ_QUORUM
                })
            }
            _ => has_enough,
        };
        is_permitted.then_some(()).ok_or_else(|| {
            format!(
                "only {} of {} storage nodes have confirmed that the metadata is current; start the others",
                self.confirmed.len(),
                state.nodes.len()
            )
        })
    }
}

impl MetaState {
    /// Whether a command changes nothing that storage nodes witness or that calls for a new backup.
    pub(crate) fn is_bookkeeping(&self, command: &Command) -> bool {
        match command {
            Command::RegisterNode { node, .. } => self.nodes.values().any(|known| known == node),
            Command::InitCluster { .. }
            | Command::JoinMember { .. }
            | Command::AddMember { .. }
            | Command::RemoveMember { .. }
            | Command::MemberMoved { .. }
            | Command::MembersSettled { .. }
            | Command::Release { .. }
            | Command::Folder { .. }
            | Command::NodeHost { .. }
            | Command::Record { .. }
            | Command::Audit { .. } => true,
            _ => false,
        }
    }
}
