//! Keeps the log that this node must soon free from being lost to the archive while another node is the keeper.
//!
//! The keeper may have more space and so no reason to hurry, or may itself lack the log. Its own state decides
//! on a takeover, because a short timeout would make nodes interrupt each other's slow uploads.

use sextant_redo::wire::{Reply, Request, SegmentState};
use sextant_redo::{Lsn, SegmentId};

use super::archive_schedule::{ArchiveStep, Backlog};
use super::{Archiver, archivable};
use crate::peers::Peers;

/// Whether a copy can archive the log from `archived` to `next`.
fn can_continue(copy: &SegmentState, archived: Lsn, next: Lsn) -> bool {
    copy.log_start <= archived && next <= copy.scl.min(copy.vdl)
}

impl Archiver {
    /// Asks the keeper to archive now, if this node needs to free the log. If the keeper cannot, returns
    /// this node's next step without it.
    pub(super) async fn urge_keeper(&self, id: SegmentId, backlog: Backlog) -> Option<ArchiveStep> {
        let peers = self.peers.as_ref()?;
        let known =
            self.schedules.borrow().get(&id).filter(|it| !it.is_keeper() && !it.is_failing())?.known()?;
        if !backlog.is_released || !backlog.is_pressed() || backlog.log_start > known.archived {
            return None;
        }
        let next = archivable(&self.node.store().segments().get(&id)?.segment, known.archived).next()?.last;
        match peers.call(known.keeper, Request::Archive { segment: id }).await {
            Ok(Reply::State(keeper)) if can_continue(&keeper, known.archived, next) => None,
            // If the keeper has archived that log meanwhile, the claim fails and the list is read again.
            _ => {
                let backlog = Backlog { is_keeper_gone: true, ..backlog };
                self.schedules.borrow_mut().get_mut(&id).map(|schedule| schedule.next(self.now(), &backlog))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{SEGMENT, epochs};

    #[test]
    fn a_keeper_that_has_freed_or_not_received_the_log_cannot_continue() {
        for (points, can) in
            [([50, 60, 60], true), ([51, 90, 90], false), ([0, 50, 90], false), ([0, 90, 55], false)]
        {
            let ([log_start, scl, vdl], truncations) = (points.map(Lsn), Vec::new());
            let (segment, epochs) = (SEGMENT, epochs(1));
            let copy = SegmentState { segment, epochs, scl, highest: scl, vdl, log_start, truncations };
            assert_eq!(can_continue(&copy, Lsn(50), Lsn(60)), can, "{points:?}");
        }
    }
}
