//! State changes for the [limits of volumes](crate::limits).

use sextant_redo::VolumeId;

use super::{Applied, MetaState};
use crate::limits::{LimitChange, VolumeLimits};
use crate::{MetaError, Origin, Result};

impl MetaState {
    /// Returns the volume that has `name`, and the limits that it would have after `changes`.
    pub(crate) fn limits_after(
        &self,
        name: &str,
        changes: &[LimitChange],
    ) -> Result<(VolumeId, VolumeLimits)> {
        let unknown = || MetaError::UnknownVolume { name: name.to_owned() };
        let id = self.volume_id_by_name(name).ok_or_else(unknown)?;
        let limits = self.limits.get(name).copied().unwrap_or_default();
        Ok((id, limits.changed(changes).map_err(MetaError::refused)?))
    }

    pub(super) fn limit_volume(&mut self, name: &str, changes: &[LimitChange]) -> Result<Applied> {
        let (_, limits) = self.limits_after(name, changes)?;
        if limits == VolumeLimits::default() {
            self.limits.remove(name);
        } else {
            self.limits.insert(name.to_owned(), limits);
        }
        Ok(Applied::Done)
    }

    /// Gives a new branch the limits of its origin, if that is a volume of this cluster.
    pub(super) fn inherit_limits(&mut self, name: &str, origin: &Origin) {
        let parent = self.volumes.get(&origin.volume).filter(|_| self.cluster == Some(origin.cluster));
        if let Some(limits) = parent.and_then(|parent| self.limits.get(&parent.name)).copied() {
            self.limits.insert(name.to_owned(), limits);
        }
    }
}
