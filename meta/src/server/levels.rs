//! The leader's handling of the cluster's feature level (`sextant_redo::level`): it raises the level on request once every process
//! supports it, and rejects older builds afterwards.

use sextant_redo::FeatureLevel;

use super::Member;
use crate::api::Reply;
use crate::raft::Group;
use crate::state::Command;
use crate::{MetaError, Result};

impl Member {
    /// Raises the cluster's feature level to `level`, unless some process does not support it.
    pub(super) async fn adopt(&self, group: &Group, level: FeatureLevel) -> Result<Reply> {
        group.read_barrier().await?;
        let used = self.store.read(|state| state.level);
        if level <= used {
            return Ok(Reply::Level(used));
        }
        let now = self.now();
        let decided = match group.check_members_support(level) {
            Ok(()) => self.store.read(|state| self.presence().approve_level(level, state, now)),
            behind => behind,
        };
        if let Err(who) = decided {
            return Err(MetaError::NotKnownYet { level, who });
        }
        group.propose(Command::RaiseLevel { to: level }).await?;
        tracing::info!(%level, "raised the feature level, which every process supports; the cluster refuses older builds from now on");
        Ok(Reply::Level(level))
    }

    /// Gives a new cluster the current level before its first epoch is granted to a writer of level `writer`,
    /// so that no data exists without that level's protections. A silent process does not prevent this: it
    /// has no data, and is refused if it returns with an older build.
    pub(super) async fn set_first_level(&self, group: &Group, writer: FeatureLevel) -> Result<()> {
        let level = FeatureLevel::CURRENT;
        let is_due = writer >= level
            && self.store.read(|state| state.level < level)
            && group.may_start_at(level)
            && self.presence().approve_first_level(level);
        if is_due {
            group.propose(Command::RaiseLevel { to: level }).await?;
            tracing::info!(%level, "this new cluster starts at the current feature level");
        }
        Ok(())
    }

    /// Rejects a storage node or writer whose build is below the cluster's feature level. Read-only clients, such as an older
    /// `sextant status`, are not checked. Call this after a read barrier, because only then is the local level current.
    pub(super) fn admit(&self, who: &str, level: FeatureLevel) -> Result<()> {
        let used = self.store.read(|state| state.level);
        self.presence().admit(who, level, used, self.now())
    }
}
