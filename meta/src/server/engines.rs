//! Serves the long poll with which routers learn a volume's engines. The request is held until the writer changes.

use std::time::Duration;

use sextant_node::tick;
use sextant_redo::VolumeEpoch;
use tokio::time::sleep;

use super::Member;
use crate::api::Reply;
use crate::raft::Group;
use crate::{MetaError, Result, VolumeEngines};

/// A long poll ends at the next tick of this interval, so that the caller notices an unresponsive leader and learns of new replicas.
const HANG: Duration = Duration::from_millis(500);

impl Member {
    /// Returns the engines of volume `name`, as soon as its epoch is above `known` or the long poll times out.
    pub(super) async fn engines(
        &self,
        group: &Group,
        name: &str,
        known: Option<VolumeEpoch>,
    ) -> Result<Reply> {
        group.read_barrier().await?;
        let ends = self.now() + tick::until_next(HANG);
        loop {
            let granted = self.attending.notified();
            tokio::pin!(granted);
            granted.as_mut().enable();
            let (id, epoch, writer, paused) = self.store.read(|state| {
                let id = state.volume_id_by_name(name);
                let id = id.ok_or_else(|| MetaError::UnknownVolume { name: name.to_owned() })?;
                state
                    .volume(id)
                    .map(|volume| (id, volume.epoch, volume.writer.clone(), volume.paused.clone()))
            })?;
            let now = self.now();
            if known.is_none_or(|known| known < epoch) || now >= ends {
                let mut standbys = self.presence().standbys(now);
                standbys.retain(|standby| standby.volume == id);
                return Ok(Reply::Engines(VolumeEngines { epoch, writer, paused, standbys }));
            }
            tokio::select! {
                () = granted => {}
                () = sleep(ends - now) => {}
            }
        }
    }
}
