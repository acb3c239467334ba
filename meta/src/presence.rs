//! Tracks which processes are alive, and the feature level of each: storage nodes by their heartbeats,
//! engines by their requests. This module does no I/O. Its state is in the leader's memory only, so a new
//! leader starts from scratch.
//!
//! Raising the cluster's feature level ([`Presence::approve_level`]) is irreversible. Invariants:
//! - An unresponsive process is assumed to support no new features, unless the cluster has never had data.
//! - A joining process is recorded before it is admitted, so a concurrent level change either takes it into account or excludes
//!   it.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use sextant_redo::{FeatureLevel, NodeId, VolumeEpoch, VolumeId};

use crate::duplicate_node::DuplicateNodes;
use crate::lease::MonotonicTime;
use crate::replacement::NodeLiveness;
use crate::room::DiskUsage;
use crate::state::{MetaState, NodeRecord};
use crate::{MetaError, Result, Standby};

/// A storage node counts as alive for this long after a heartbeat.
const ALIVE: Duration = Duration::from_secs(3);
/// How long a join request is remembered. This exceeds the time needed to process any request.
const JOINING: Duration = Duration::from_secs(60);

/// How long a standby engine is remembered after its last request for the volume.
const STANDBY: Duration = Duration::from_secs(10);

/// The leader's record of live storage nodes and engines, and of their feature levels.
#[derive(Debug, Default)]
pub(crate) struct Presence {
    nodes: BTreeMap<NodeId, LastContact>,
    duplicates: DuplicateNodes,
    /// Processes that recently asked to join: storage nodes by data folder UUID, engines by name.
    joining: BTreeMap<String, LastContact>,
    /// The last disk usage that each storage node reported.
    disk_usage: BTreeMap<NodeId, DiskUsage>,
    /// Standby engines by volume and instance name, with the time of their last request.
    standbys: BTreeMap<(VolumeId, String), (Standby, MonotonicTime)>,
    /// The epoch and feature level of the newest writer seen for each volume.
    writers: BTreeMap<VolumeId, (VolumeEpoch, FeatureLevel)>,
    /// The highest feature level that this leader has approved. The group may not have committed it yet.
    decided: FeatureLevel,
}

/// The time, feature level and process ID of the last message from a process.
#[derive(Clone, Copy, Debug)]
struct LastContact {
    at: MonotonicTime,
    level: FeatureLevel,
    /// The sender's process ID, if it sent one.
    process: Option<u64>,
}

impl Presence {
    /// Checks whether a process may register as the known node `node`. Fails while another process serves as that node at another
    /// address. `led` is when this member became the leader.
    pub(crate) fn check_registration(
        &mut self,
        (node, record): (NodeId, &NodeRecord),
        (process, addr): (Option<u64>, SocketAddr),
        led: MonotonicTime,
        now: MonotonicTime,
    ) -> Result<()> {
        let said = self.nodes.get(&node);
        // Two processes cannot listen on one address, so a process at the recorded address is not a
        // duplicate.
        if addr == record.addr || (process.is_some() && said.is_some_and(|said| said.process == process)) {
            return Ok(());
        }
        let heard = said.map_or(led, |said| said.at.max(led));
        self.duplicates.claim(node, (process, addr), (record.addr, heard), now)
    }

    /// Records a node's registration, which also counts as a heartbeat.
    pub(crate) fn registered(
        &mut self,
        node: NodeId,
        process: Option<u64>,
        level: FeatureLevel,
        now: MonotonicTime,
    ) {
        self.nodes.insert(node, LastContact { at: now, level, process });
    }

    /// Records a heartbeat, which may include the sender's process ID and registered address. Returns the address of any other
    /// process that claims to be the same node. A node whose build is too old is rejected and does not count as alive, so that it
    /// is not chosen for new segments.
    pub(crate) fn record_heartbeat(
        &mut self,
        (node, record): (NodeId, &NodeRecord),
        process: Option<(u64, SocketAddr)>,
        (level, used): (FeatureLevel, FeatureLevel),
        now: MonotonicTime,
    ) -> Result<Option<SocketAddr>> {
        self.check_build(level, used)?;
        if let Some((_, addr)) = process.filter(|(_, addr)| *addr != record.addr) {
            return Err(MetaError::refused(format!(
                "storage node {node} is now registered at {}: another process with this data folder took over while this one, at \
                 {addr}, was silent. This process must stop; its copies are brought up to date by the other process",
                record.addr
            )));
        }
        self.nodes.insert(node, LastContact { at: now, level, process: process.map(|(process, _)| process) });
        Ok(self.duplicates.record_heartbeat(node, now))
    }

    /// Records the disk usage that a node reported.
    pub(crate) fn record_disk_usage(&mut self, node: NodeId, room: DiskUsage) {
        self.disk_usage.insert(node, room);
    }

    /// Returns the disk usage of the nodes that have reported it.
    pub(crate) fn disk_usage(&self) -> BTreeMap<NodeId, DiskUsage> {
        self.disk_usage.clone()
    }

    /// Returns the nodes with a recent heartbeat.
    pub(crate) fn alive(&self, now: MonotonicTime) -> BTreeSet<NodeId> {
        self.nodes.iter().filter(|(_, said)| said.is_fresh(now)).map(|(node, _)| *node).collect()
    }

    /// Returns the time since the last message from `node`, counting from no earlier than `led`, when this member became the
    /// leader.
    pub(crate) fn silence(&self, node: NodeId, led: MonotonicTime, now: MonotonicTime) -> Duration {
        now.saturating_sub(self.nodes.get(&node).map_or(led, |said| said.at.max(led)))
    }

    /// Classifies every registered node as alive or silent. `led` is when this member became the leader.
    pub(crate) fn node_liveness(
        &self,
        state: &MetaState,
        led: MonotonicTime,
        now: MonotonicTime,
    ) -> NodeLiveness {
        let last = |node: &NodeId| (*node, self.nodes.get(node).map(|said| said.at));
        NodeLiveness::from_heartbeats(state.nodes.keys().map(last), led, now, ALIVE)
    }

    /// Admits a storage node or writer, unless its build's `level` is below the level `used` by the cluster.
    pub(crate) fn admit(
        &mut self,
        who: &str,
        level: FeatureLevel,
        used: FeatureLevel,
        now: MonotonicTime,
    ) -> Result<()> {
        self.check_build(level, used)?;
        self.joining.retain(|_, said| now.saturating_sub(said.at) < JOINING);
        self.joining.insert(who.to_owned(), LastContact { at: now, level, process: None });
        Ok(())
    }

    fn check_build(&self, level: FeatureLevel, used: FeatureLevel) -> Result<()> {
        let used = used.max(self.decided);
        if level >= used {
            return Ok(());
        }
        Err(MetaError::refused(format!(
            "this cluster uses level {used} of the protocol and data format, but this process's build only knows level \
             {level}; nothing was changed. Upgrade it to the build that the other processes run"
        )))
    }

    /// Records a standby: an engine that was denied a volume because another engine is its writer.
    pub(crate) fn record_standby(&mut self, standby: Standby, now: MonotonicTime) {
        self.standbys.retain(|_, (_, at)| now.saturating_sub(*at) < STANDBY);
        self.standbys.insert((standby.volume, standby.instance.clone()), (standby, now));
    }

    /// Removes a standby, because it has acquired the volume or disconnected.
    pub(crate) fn remove_standby(&mut self, volume: VolumeId, instance: &str) {
        self.standbys.remove(&(volume, instance.to_owned()));
    }

    /// Returns the standby engines that recently requested a volume.
    pub(crate) fn standbys(&self, now: MonotonicTime) -> Vec<Standby> {
        let fresh = self.standbys.values().filter(|(_, at)| now.saturating_sub(*at) < STANDBY);
        fresh.map(|(standby, _)| standby.clone()).collect()
    }

    /// Records the feature level of the writer that was granted or has renewed `epoch`.
    pub(crate) fn record_writer(&mut self, volume: VolumeId, epoch: VolumeEpoch, level: FeatureLevel) {
        let entry = self.writers.entry(volume).or_insert((epoch, level));
        if epoch >= entry.0 {
            *entry = (epoch, level);
        }
    }

    /// Returns the feature level of the writer of `epoch`, if this leader has heard from it.
    pub(crate) fn writer_level(&self, volume: VolumeId, epoch: VolumeEpoch) -> Option<FeatureLevel> {
        self.writers.get(&volume).filter(|(known, _)| *known == epoch).map(|(_, level)| *level)
    }

    /// Approves `level` as the cluster's feature level, or describes a process that prevents it.
    pub(crate) fn approve_level(
        &mut self,
        level: FeatureLevel,
        state: &MetaState,
        now: MonotonicTime,
    ) -> Result<(), String> {
        match self.find_level_blocker(level, state, now) {
            Some(who) => Err(who),
            None => {
                self.decided = self.decided.max(level);
                Ok(())
            }
        }
    }

    /// Approves `level` for a cluster without data, unless a process has shown an older build.
    pub(crate) fn approve_first_level(&mut self, level: FeatureLevel) -> bool {
        let is_approved = self.nodes.values().chain(self.joining.values()).all(|said| said.level >= level);
        if is_approved {
            self.decided = self.decided.max(level);
        }
        is_approved
    }

    /// Describes a storage node or engine that is not known to support `level`, if there is one. Silent nodes without segments and
    /// engines that released their volume are ignored: if they return with an old build, they are rejected.
    fn find_level_blocker(
        &self,
        level: FeatureLevel,
        state: &MetaState,
        now: MonotonicTime,
    ) -> Option<String> {
        let old = |known: FeatureLevel| format!("runs a build that supports only feature level {known}");
        let holds_copies = state.segments_per_node();
        for (id, node) in &state.nodes {
            let said = self.nodes.get(id).filter(|said| said.is_fresh(now));
            let why = match said {
                Some(said) if said.level >= level => continue,
                Some(said) => old(said.level),
                None if holds_copies.contains_key(id) => "is silent".to_owned(),
                None => continue,
            };
            return Some(format!("storage node {id} at {} {why}", node.addr));
        }
        for (id, volume) in &state.volumes {
            let Some(writer) = &volume.writer else { continue };
            let said = self.writers.get(id).filter(|(epoch, _)| *epoch == volume.epoch);
            let why = match said {
                Some((_, known)) if *known >= level => continue,
                Some((_, known)) => old(*known),
                None => "is silent".to_owned(),
            };
            let (name, instance, at) = (&volume.name, &writer.instance, &writer.advertise);
            return Some(format!("engine {instance} at {at}, the last to open volume \"{name}\", {why}"));
        }
        let joins = |said: &&LastContact| said.level < level && now.saturating_sub(said.at) < JOINING;
        let (who, said) = self.joining.iter().find(|(_, said)| joins(said))?;
        Some(format!("{who}, which asked to join a moment ago, {}", old(said.level)))
    }
}

impl LastContact {
    fn is_fresh(&self, now: MonotonicTime) -> bool {
        now.saturating_sub(self.at) < ALIVE
    }
}

#[cfg(test)]
mod tests {
    use sextant_redo::{AzId, ClusterId, Feature, Geometry, SegmentLayout};

    use super::*;
    use crate::WriterInfo;
    use crate::state::Command;

    const NEW: FeatureLevel = Feature::ClusterLevel.level();
    const OLD: FeatureLevel = FeatureLevel(0);

    fn at(seconds: u64) -> MonotonicTime {
        Duration::from_secs(seconds)
    }

    /// Builds a cluster of seven nodes, the last without segments, and a volume that an engine has opened.
    fn cluster() -> (MetaState, VolumeId) {
        let mut state = MetaState::default();
        let mut apply = |index: u64, command: Command| state.apply(index, &command).0.unwrap();
        apply(1, Command::InitCluster { cluster: ClusterId(7) });
        for n in 0..7u16 {
            let addr = ([10, 0, 0, 1], 1000 + n).into();
            let node = NodeRecord { uuid: format!("n{n}"), az: AzId(n % 3), addr, http: addr };
            apply(2 + u64::from(n), Command::RegisterNode { node, cluster: None });
        }
        let (name, geometry, segments) = ("v".to_owned(), Geometry { pages_per_pg: 16 }, SegmentLayout::Full);
        apply(20, Command::CreateVolume { name, geometry, segments, alive: (2..9).map(NodeId).collect() });
        let (instance, advertise, http) = ("e".to_owned(), "db:1".to_owned(), "db:2".to_owned());
        let writer = WriterInfo { instance, advertise, http, epoch: VolumeEpoch(0) };
        apply(21, Command::Acquire { volume: VolumeId(20), expected: VolumeEpoch(0), writer });
        (state, VolumeId(20))
    }

    /// Returns a `Presence` that heard from the engine and from all nodes with segments at second 10.
    fn heard(state: &MetaState, volume: VolumeId) -> Presence {
        let mut presence = Presence::default();
        for (id, record) in state.nodes.iter().take(6) {
            presence.record_heartbeat((*id, record), None, (NEW, OLD), at(10)).unwrap();
        }
        presence.record_writer(volume, VolumeEpoch(1), NEW);
        presence
    }

    #[test]
    fn silence_means_old_where_it_matters() {
        let (state, volume) = cluster();
        assert_eq!(
            heard(&state, volume).approve_level(NEW, &state, at(11)),
            Ok(()),
            "a node without copies may be gone"
        );
        let late = heard(&state, volume).approve_level(NEW, &state, at(60)).unwrap_err();
        assert!(late.contains("storage node 2") && late.contains("silent"), "{late}");
        let mut presence = heard(&state, volume);
        presence.record_writer(volume, VolumeEpoch(1), OLD);
        assert!(presence.approve_level(NEW, &state, at(11)).unwrap_err().contains("engine e at db:1"));
        let mut unheard = Presence { writers: BTreeMap::new(), ..heard(&state, volume) };
        assert!(unheard.approve_level(NEW, &state, at(11)).unwrap_err().contains("silent"));
    }

    #[test]
    fn a_standby_is_known_while_it_asks() {
        let standby = |name: &str| Standby {
            volume: VolumeId(20),
            instance: name.to_owned(),
            advertise: "db:1".to_owned(),
            http: "db:2".to_owned(),
            tier: Some(1),
        };
        let mut presence = Presence::default();
        presence.record_standby(standby("b"), at(1));
        presence.record_standby(standby("c"), at(5));
        let names = |presence: &Presence, s| {
            presence.standbys(at(s)).into_iter().map(|standby| standby.instance).collect::<Vec<_>>()
        };
        assert_eq!(names(&presence, 6), ["b", "c"]);
        assert_eq!(names(&presence, 12), ["c"]);
        presence.remove_standby(VolumeId(20), "c");
        assert!(names(&presence, 6) == ["b"]);
    }

    #[test]
    fn a_process_that_joins_meanwhile_is_counted_or_kept_out() {
        let (state, volume) = cluster();
        let mut first = heard(&state, volume);
        first.admit("engine late", OLD, OLD, at(10)).unwrap();
        assert!(first.approve_level(NEW, &state, at(11)).unwrap_err().contains("engine late"));
        let mut second = heard(&state, volume);
        second.approve_level(NEW, &state, at(11)).unwrap();
        // The old build is rejected even though the group may not have committed the new level yet.
        assert!(matches!(second.admit("engine late", OLD, OLD, at(11)), Err(MetaError::Refused { .. })));
        assert!(second.admit("engine new", NEW, OLD, at(11)).is_ok());
        let (id, record) = state.nodes.last_key_value().unwrap();
        assert!(
            second.record_heartbeat((*id, record), None, (OLD, OLD), at(11)).is_err(),
            "it would be chosen for copies"
        );
        assert!(!second.alive(at(11)).contains(id));
    }
}
