//! Builds the leader's view of the whole cluster, and a single member's local view.

use std::net::SocketAddr;
use std::sync::PoisonError;
use std::time::Duration;

use sextant_redo::{NodeId, VolumeId};

use super::Member;
use crate::api::{MemberStatus, Reply};
use crate::raft::Group;
use crate::state::{NodeRecord, VolumeRecord};
use crate::topology::{Topology, TopologyNode, TopologyVersion};
use crate::{ClusterView, MetaMember, NodeInfo, Result};

impl Member {
    /// Returns this member's local view, which is not linearizable.
    pub(super) fn hello(&self, from: u64) -> MemberStatus {
        let now = self.group.get().map(Group::leadership);
        // Call these methods before locking the state, because both take the same lock.
        let (peers, problem) = (self.peers(), now.as_ref().and_then(|now| self.isolation_reason(now.leads)));
        let problem = problem.or_else(|| self.group.get()?.objection());
        self.store.read(|state| MemberStatus {
            id: self.config.id,
            cluster: state.cluster,
            has_history: self.store.has_history(),
            your_uuid: state.members.get(&from).cloned(),
            process: Some(self.process),
            your_addr: peers.get(&from).copied(),
            leader: now.as_ref().and_then(|now| now.leader),
            problem,
            uuid: Some(self.folder.clone()),
            you_left: state.roster.removed.contains_key(&from),
            members: peers.values().copied().collect(),
        })
    }

    /// Returns the storage nodes, and the groups that have changed since `known`.
    pub(super) async fn topology(&self, group: &Group, known: Option<TopologyVersion>) -> Result<Reply> {
        let term = group.read_barrier().await?;
        let now = self.now();
        let led = self.leases().become_leader(term, now);
        let mut versions = self.group_versions.lock().unwrap_or_else(PoisonError::into_inner);
        // The index is read before the state, so a change in between is only compared twice.
        let changed = self.store.last_change();
        self.store.read(|state| {
            versions.update(state, changed);
            let node = |(id, node): (&NodeId, &NodeRecord)| TopologyNode {
                id: *id,
                addr: node.addr,
                silent_ms: u64::try_from(self.presence().silence(*id, led, now).as_millis()).ok(),
                host: state.spread.host_of_folder(&node.uuid).map(str::to_owned),
            };
            Ok(Reply::Topology(Topology {
                cluster: state.cluster()?,
                level: state.level,
                nodes: state.nodes.iter().map(node).collect(),
                groups: versions.changes_since(known, self.process),
            }))
        })
    }

    /// Returns a packed [`Reply::Cluster`]. It is polled, so the protection groups are never expanded here.
    pub(super) async fn cluster_view(&self, group: &Group) -> Result<Reply> {
        let term = group.read_barrier().await?;
        let (now, alive) = (self.now(), self.alive());
        let led = self.leases().become_leader(term, now);
        let (mut peers, members) = (self.peers(), group.members());
        let ms = |silence: Duration| u64::try_from(silence.as_millis()).unwrap_or(u64::MAX);
        self.store.read(|state| {
            // Include joining members even before Raft has added them.
            for id in state.roster.joining.keys() {
                let told = state.roster.addresses.get(id).copied();
                peers.extend(told.filter(|_| !peers.contains_key(id)).map(|addr| (*id, addr)));
            }
            let silent = |id: &NodeId| ms(self.presence().silence(*id, led, now));
            let node = |(id, node): (&NodeId, &NodeRecord)| NodeInfo {
                id: *id,
                uuid: node.uuid.clone(),
                az: node.az,
                addr: node.addr,
                http: node.http,
                alive: alive.contains(id),
                silent_ms: Some(silent(id)),
                draining: state.leaving.draining.contains(id),
                maintenance_s: state.maintenance.get(id).and_then(|until| Member::maintenance_left(*until)),
            };
            let member = |(id, addr): (u64, SocketAddr)| MetaMember {
                id,
                addr,
                uuid: state.members.get(&id).cloned(),
                // A new leader gives no member credit for the time before its election.
                silent_ms: Some(ms(group
                    .silence(id)
                    .min(now.saturating_sub(led).max(MetaMember::COUNTED_FOR)))),
                // A member counts as joining until the change is recorded as complete, since no other change is accepted before
                // that.
                joining: state.roster.joining.contains_key(&id)
                    || members.get(&id).is_none_or(|member| !member.is_voter),
                leaving: state.roster.leaving.contains(&id)
                    || state.roster.joining.values().any(|old| *old == Some(id)),
                lacks: members.get(&id).and_then(|member| member.lag_entries),
            };
            let opened = state.volumes.iter().filter(|(_, volume)| volume.writer.is_some());
            let writer = |(id, volume): (&VolumeId, &VolumeRecord)| {
                (*id, ms(self.leases().time_since_renewal(*id, volume.epoch, now)))
            };
            let (volumes, groups) =
                state.volumes.keys().map(|id| state.packed_volume_info(*id)).collect::<Result<_>>()?;
            let view = ClusterView {
                cluster: state.cluster()?,
                leader: Some(self.config.id),
                term,
                level: state.level,
                members: peers.into_iter().map(member).collect(),
                nodes: state.nodes.iter().map(node).collect(),
                volumes,
                writers_silent_ms: opened.map(writer).collect(),
                standbys: self.presence().standbys(now),
                encryption: state.encryption.clone(),
            };
            Ok(Reply::Packed { reply: Box::new(Reply::Cluster(view)), groups })
        })
    }
}
