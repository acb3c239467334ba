//! Advances the LSN up to which a whole volume is archived. The node that archives group 0 (its keeper) does
//! this after each of its runs, and again while other groups catch up, so that a clone finds little log left
//! to check.
//!
//! The keeper reads only the run lists of groups that have changed. It learns which these are from its own segments, and for the
//! other groups from one request per storage node. An outdated answer only delays the advance.

use std::collections::{BTreeMap, BTreeSet};

use sextant_redo::wire::{Reply, Request};
use sextant_redo::{Lsn, PgId, SegmentId, VolumeId};

use super::{Archiver, HistoryError};
use crate::disk::join_all;
use crate::peers::Peers;

/// The LSN of each group's last record in storage.
pub(super) type LastLsns = BTreeMap<PgId, Lsn>;

/// If at most this many groups are stored only on other nodes, reading their run lists is faster than
/// querying those nodes.
const REMOTE_GROUPS_FEW: usize = 64;

impl Archiver {
    /// Advances the LSN up to which a whole volume is archived. `first` is the volume's group 0.
    pub(super) async fn follow_volume_chain(&self, first: SegmentId) -> Result<(), HistoryError> {
        let mut last = self.local_last_lsns(first.volume);
        self.add_remote_last_lsns(first.volume, &mut last).await;
        self.worker
            .run_job(move |writer| Box::pin(async move { writer.follow_volume_chain(first, &last).await }))
            .await
    }

    /// Advances the volume-wide archived LSN of each volume whose group 0 is archived by this node and has no
    /// unarchived log.
    pub(super) async fn follow_idle_volumes(&self) {
        let idle: Vec<SegmentId> = self
            .schedules
            .borrow()
            .iter()
            .filter(|(id, schedule)| {
                id.pg == PgId(0) && schedule.is_keeper() && schedule.unarchived_since().is_none()
            })
            .map(|(id, _)| *id)
            .collect();
        for id in idle {
            let last = self.local_last_lsns(id.volume);
            let is_due = self
                .worker
                .run_job(move |writer| Box::pin(async move { Ok(writer.has_chain_to_follow(id, &last)) }));
            if matches!(is_due.await, Ok(true)) {
                let _turn = self.wait_for_turn(id).await;
                let followed = async {
                    self.follow_volume_chain(id).await?;
                    self.audit(id, &mut 0).await
                };
                self.conclude_audit(id, followed.await);
            }
        }
    }

    fn local_last_lsns(&self, volume: VolumeId) -> LastLsns {
        let (store, id) = (self.node.store(), |pg| SegmentId { volume, pg: PgId(pg) });
        let segments = store.segments().range(id(0)..=id(u32::MAX)).map(|(id, slot)| (id.pg, &slot.segment));
        segments
            .filter(|(_, segment)| segment.has_current_truncations() && segment.copy_in_progress().is_none())
            .map(|(pg, segment)| (pg, segment.scl()))
            .collect()
    }

    /// Adds to `last` the last LSNs of groups stored on other nodes, if there are more than
    /// [`REMOTE_GROUPS_FEW`] such groups.
    async fn add_remote_last_lsns(&self, volume: VolumeId, last: &mut LastLsns) {
        let Some(peers) = &self.peers else { return };
        let unknown = (0..).map(PgId).filter(|pg| !last.contains_key(pg)).map(|pg| SegmentId { volume, pg });
        let holder = |id| Some(peers.members(id)?.full.into_iter().find(|node| !peers.is_gone(id, *node)));
        let holders: Vec<_> = unknown.map_while(holder).flatten().collect();
        if holders.len() <= REMOTE_GROUPS_FEW {
            return;
        }
        let calls = BTreeSet::from_iter(holders).into_iter().map(|node| peers.call(node, Request::Status));
        for reply in join_all(calls.collect()).await {
            let Ok(Reply::Status(states)) = reply else { continue };
            for state in states.iter().filter(|state| state.segment.volume == volume) {
                let known = last.entry(state.segment.pg).or_default();
                *known = state.scl.max(*known);
            }
        }
    }
}
