//! A run-length encoding of a volume's protection groups. Most groups are on the same few sets of nodes, so its size does not grow
//! with their number.

pub use sextant_redo::groups::PackedGroups;

use crate::api::Reply;
use crate::{CandidateReply, VolumeInfo};

impl Reply {
    fn volumes_mut(&mut self) -> &mut [VolumeInfo] {
        match self {
            Reply::Cluster(view) => &mut view.volumes,
            Reply::Volume(volume) => std::slice::from_mut(volume),
            Reply::Grant(grant) | Reply::Attended(CandidateReply::Granted(grant)) => {
                std::slice::from_mut(&mut grant.volume)
            }
            _ => &mut [],
        }
    }

    /// Converts the reply to [`Reply::Packed`] if it contains volumes. The client must support that form.
    pub(crate) fn packed(mut self) -> Reply {
        let pack = |volume: &mut VolumeInfo| PackedGroups::pack(&std::mem::take(&mut volume.pgs));
        let groups: Vec<PackedGroups> = self.volumes_mut().iter_mut().map(pack).collect();
        if groups.is_empty() { self } else { Reply::Packed { reply: Box::new(self), groups } }
    }

    /// Reverses [`Reply::packed`]. Returns `None` if the reply is malformed.
    pub(crate) fn unpacked(self) -> Option<Reply> {
        let Reply::Packed { mut reply, groups } = self else { return Some(self) };
        let volumes = Some(reply.volumes_mut()).filter(|volumes| volumes.len() == groups.len())?;
        for (volume, groups) in volumes.iter_mut().zip(groups) {
            volume.pgs = groups.unpack()?;
        }
        Some(*reply)
    }
}
