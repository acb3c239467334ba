//! Grows the volume by protection groups, one at a time.

use std::rc::Rc;
use std::time::Duration;

use sextant_node::statement;
use sextant_redo::{Lsn, PgId, SegmentId};

use super::Driver;
use crate::VolumeError;
use crate::directory::from_meta;
use crate::host::{Moment, timeout};
use crate::recovery::Place;

/// The pause before retrying a metadata request.
const PAUSE: Duration = Duration::from_millis(200);

impl Driver {
    /// Adds protection groups until `pg` exists.
    pub(crate) async fn grow(self: Rc<Self>, pg: PgId) -> Result<(), VolumeError> {
        let Some(shared) = self.shared.get().cloned() else { return Err(VolumeError::Closed) };
        let _one_at_a_time = self.growing.lock().await;
        while shared.log.groups() <= pg.0 as usize {
            let index = shared.log.groups();
            self.add_group(index).await?;
            let segment = self.core.borrow().groups[index].segment;
            shared.log.add_group(segment, Lsn::ZERO);
        }
        Ok(())
    }

    /// Places a new group, creates its segments, and waits until it is writable.
    async fn add_group(self: &Rc<Self>, index: usize) -> Result<(), VolumeError> {
        let started = self.host.now();
        let deadline = started + self.setup.tuning.grow_deadline;
        if self.core.borrow().groups.len() == index {
            self.place_group(index, deadline).await?;
            self.connect_members();
        }
        let members = self.core.borrow().groups[index].members.len();
        for member in 0..members {
            let at = Place { group: index, member };
            let connected = self.core.borrow().nodes[self.core.borrow().node_of(at)].is_ready();
            if connected {
                self.spawn_join(at);
            }
        }
        self.until_writable(index, deadline).await?;
        let ms = (self.host.now() - started).as_millis() as u64;
        let statement = statement::current().map(tracing::field::display);
        tracing::info!(statement, pg = index, ms, "added a protection group to the volume");
        Ok(())
    }

    /// Asks the metadata service to choose six nodes for the group.
    async fn place_group(&self, index: usize, deadline: Moment) -> Result<(), VolumeError> {
        let (pg, volume, epoch) = (PgId(index as u32), self.setup.volume, self.epoch.get());
        let placed = loop {
            match self.directory.add_group(volume, epoch, pg).await {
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
        self.core.borrow_mut().add_group(SegmentId { volume, pg }, &placed);
        if let Some(shared) = self.shared.get() {
            shared.feed.add_group(placed);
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
