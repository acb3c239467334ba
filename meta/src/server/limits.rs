//! The leader's handlers for the [limits of volumes](crate::limits).

use std::hash::{DefaultHasher, Hasher};

use super::Member;
use crate::api::Reply;
use crate::limits::{LimitChange, VolumeSummary};
use crate::raft::Group;
use crate::state::Command;
use crate::{MetaError, Result};

impl Member {
    pub(super) async fn volume_summary(&self, group: &Group, name: &str) -> Result<Reply> {
        group.read_barrier().await?;
        let (id, limits, info) = self.store.read(|state| {
            let (id, limits) = state.limits_after(name, &[])?;
            state.packed_volume_info(id).map(|info| (id, limits, info))
        })?;
        let mut hasher = DefaultHasher::new();
        hasher.write(&serde_json::to_vec(&info).map_err(MetaError::refused)?);
        Ok(Reply::VolumeSummary(VolumeSummary { id, limits, digest: hasher.finish() }))
    }

    /// Raises the cluster's feature level for a valid change, because an older writer would ignore the limits.
    pub(super) async fn limit_volume(
        &self,
        group: &Group,
        name: String,
        changes: Vec<LimitChange>,
    ) -> Result<Reply> {
        group.read_barrier().await?;
        let after = |changes: &[LimitChange]| self.store.read(|state| state.limits_after(&name, changes));
        if after(&changes)? != after(&[])? {
            let command = Command::LimitVolume { name: name.clone(), changes };
            self.adopt(group, command.required_level()).await?;
            group.propose(command).await?;
        }
        self.volume_summary(group, &name).await
    }
}
