//! Grows the volume by protection groups. A new branch needs all groups of its origin at once, so groups are added in batches.

use std::rc::Rc;
use std::time::Duration;

use sextant_node::statement;
use sextant_redo::{Lsn, PgId, SegmentId};

use super::Driver;
use crate::VolumeError;
use crate::directory::from_meta;
use crate::host::{Moment, timeout};
use crate::recovery::SegmentIndex;

/// The pause before retrying a metadata request.
const PAUSE: Duration = Duration::from_millis(200);

impl Driver {
    /// Adds protection groups until `pg` exists.
    pub(crate) async fn grow(self: Rc<Self>, pg: PgId) -> Result<(), VolumeError> {
        let Some(shared) = self.shared.get().cloned() else { return Err(VolumeError::Closed) };
        let _one_at_a_time = self.growing.lock().await;
        while shared.log.groups() <= pg.0 as usize {
            let (first, started) = (shared.log.groups(), self.host.now());
            let deadline = started + self.setup.tuning.grow_deadline;
            // Skip placement if an earlier attempt already placed these groups but timed out before they
            // became writable.
            if self.core.borrow().groups.len() == first {
                self.place_groups(PgId(first as u32), pg, deadline).await?;
                self.connect_members();
            }
            let added = first..self.core.borrow().groups.len();
            let members = |group: usize| self.core.borrow().groups[group].members.len();
            let places = |group| (0..members(group)).map(move |member| SegmentIndex { group, member });
            self.spawn_joins(added.clone().flat_map(places).collect());
            for index in added.clone() {
                self.until_writable(index, deadline).await?;
                shared.log.add_group(self.core.borrow().groups[index].segment, Lsn::ZERO);
            }
            let ms = (self.host.now() - started).as_millis() as u64;
            let statement = statement::current_id().map(tracing::field::display);
            match added.len() {
                1 => tracing::info!(statement, pg = first, ms, "added a protection group to the volume"),
                count => tracing::info!(statement, first, count, ms, "added protection groups to the volume"),
            }
        }
        Ok(())
    }

    /// Asks the metadata service to choose six nodes for the group `first`, and for as many of the groups up to `last` as it can.
    async fn place_groups(&self, first: PgId, last: PgId, deadline: Moment) -> Result<(), VolumeError> {
        let (volume, epoch) = (self.setup.volume, self.epoch.get());
        let placed = loop {
            match self.directory.add_groups(volume, epoch, first, (last.0 - first.0).saturating_add(1)).await
            {
                Ok(placed) => break placed,
                Err(error) if error.is_retryable() && self.host.now() < deadline => {
                    self.host.sleep(PAUSE).await;
                }
                Err(error) => {
                    let error = from_meta(&error, epoch);
                    if error.is_fatal() {
                        self.lose(error.clone());
                    }
                    return Err(error);
                }
            }
        };
        for group in placed {
            self.core.borrow_mut().add_group(SegmentId { volume, pg: group.pg }, &group);
            if let Some(shared) = self.shared.get() {
                shared.feed.add_group(group);
            }
        }
        Ok(())
    }

    async fn until_writable(&self, index: usize, deadline: Moment) -> Result<(), VolumeError> {
        loop {
            let changed = self.changed.notified();
            let (live, quorum, pg) = {
                let core = self.core.borrow();
                let group = &core.groups[index];
                (group.live(), group.membership.quorums().write.clone(), group.segment.pg)
            };
            if quorum.is_met_by(live) {
                return Ok(());
            }
            if let Some(error) = self.lost.reason() {
                return Err(error.clone());
            }
            let left = deadline.saturating_sub(self.host.now());
            if timeout(&*self.host, left, changed).await.is_none() {
                let (answered, needed) = (live.len(), quorum.min_member_count());
                return Err(VolumeError::NoQuorum { pg, what: "create it", answered, needed });
            }
        }
    }
}
