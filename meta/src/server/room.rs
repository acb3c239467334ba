//! Which nodes new copies go to, at the leader.

use std::collections::BTreeSet;

use sextant_redo::{NodeId, PgId, VolumeId};

use super::Member;
use crate::room::{self, Place, Room};
use crate::state::Command;

impl Member {
    /// A storage node has said how full it is.
    pub(super) fn note_room(&self, node: NodeId, room: Room) {
        self.presence().has_room(node, room);
    }

    /// All nodes, the best of each zone first.
    pub(super) fn places(&self) -> Vec<Place> {
        let (alive, rooms) = (self.alive(), self.presence().rooms());
        self.store.read(|state| room::rank(state, &alive, &rooms))
    }

    /// The living nodes among which a new group of `volume` is placed.
    pub(super) fn best_nodes(&self, volume: VolumeId) -> BTreeSet<NodeId> {
        let places = self.places();
        self.store.read(|state| room::best(&places, |node| state.may_hold(volume, node)))
    }

    /// The same for a new volume, which may be kept on nodes that encrypt.
    pub(super) fn best_nodes_for_new(&self, encrypted: bool) -> BTreeSet<NodeId> {
        let places = self.places();
        self.store
            .read(|state| room::best(&places, |node| !encrypted || state.encryption.nodes.contains(&node)))
    }

    /// The same for a branch, which may also be made while a zone is down.
    pub(super) fn best_nodes_for_branch(&self, encrypted: bool) -> BTreeSet<NodeId> {
        let places = self.places();
        self.store.read(|state| {
            room::best_for_branch(&places, |node| !encrypted || state.encryption.nodes.contains(&node))
        })
    }

    /// The living nodes among which the successor of `old` is chosen.
    pub(super) fn best_successor(&self, at: (VolumeId, PgId), old: NodeId) -> BTreeSet<NodeId> {
        let places = self.places();
        self.store.read(|state| room::best_successor(state, &places, at, old))
    }

    /// A step of the leader's own, with the best successor.
    pub(super) fn with_best_successor(&self, step: Command) -> Command {
        match step {
            Command::BeginReplacement { volume, pg, membership, old, automatic, .. } => {
                let alive = self.best_successor((volume, pg), old);
                Command::BeginReplacement { volume, pg, membership, old, automatic, alive }
            }
            step => step,
        }
    }
}
