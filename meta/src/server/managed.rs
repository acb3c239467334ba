//! The leader's handlers for [managed volumes](crate::managed).

use std::sync::PoisonError;
use std::time::Duration;

use sextant_node::tick;
use tokio::time::sleep;

use super::Member;
use super::audit::AdminAction;
use crate::api::Reply;
use crate::branch_jobs::JobChange;
use crate::managed::{ControllerInfo, ManagedReply, Phase, VolumeChange, is_endpoint_engine};
use crate::raft::{Group, Proposal};
use crate::state::Command;
use crate::{MetaError, Result};

/// A long poll ends at the next tick of this interval.
const HANG: Duration = Duration::from_secs(1);
/// The silence after which a controller counts as gone.
const CONTROLLER_SILENCE: Duration = Duration::from_secs(10);

impl Member {
    /// Returns the managed volumes as soon as their version differs from `known`, or when the long poll times out.
    pub(super) async fn managed_volumes(
        &self,
        group: &Group,
        known: Option<u64>,
        caller: Option<ControllerInfo>,
    ) -> Result<Reply> {
        group.read_barrier().await?;
        let (ends, controller) = (self.now() + tick::until_next(HANG), {
            let mut last = self.controller.lock().unwrap_or_else(PoisonError::into_inner);
            if let Some(caller) = caller {
                *last = Some((caller, self.now()));
            }
            last.clone().filter(|(_, heard)| self.now() < *heard + CONTROLLER_SILENCE).map(|(info, _)| info)
        });
        loop {
            let changed = self.managed_changed.notified();
            let volumes = self
                .store
                .read(|state| (known != Some(state.managed.version)).then(|| state.managed.clone()));
            let left = ends.saturating_sub(self.now());
            if volumes.is_some() || left.is_zero() {
                return Ok(Reply::Managed(ManagedReply { volumes, controller }));
            }
            tokio::select! {
                () = changed => {}
                () = sleep(left) => {}
            }
        }
    }

    /// Applies a change to [the jobs of branches](crate::branch_jobs), or without one, returns their records.
    pub(super) async fn branch_jobs(&self, change: Option<JobChange>) -> Result<Reply> {
        let group = self.group()?;
        self.require_leader(&group.leadership())?;
        if let Some(objection) = group.objection() {
            return Err(MetaError::unavailable(objection));
        }
        let Some(change) = change else {
            group.read_barrier().await?;
            return Ok(Reply::BranchJobs(self.store.read(|state| state.job_records().clone())));
        };
        group.propose(Proposal::BranchJob(change)).await?;
        self.managed_changed.notify_waiters();
        Ok(Reply::Done)
    }

    /// Starts a stopped endpoint. Routers repeat this request while a client waits, so it is logged only if it changes something.
    pub(super) async fn wake_endpoint(&self, group: &Group, name: String) -> Result<Reply> {
        let term = group.read_barrier().await?;
        let stopped = self.store.read(|state| {
            state.managed.by_name.get(&name)?.endpoint.filter(|endpoint| endpoint.run.is_none())?;
            let id = state.volume_id_by_name(&name)?;
            let volume = state.volume(id).ok().filter(|volume| volume.paused.is_none())?;
            // A caretaker serves no SQL, so it advertises no port. It leaves when an engine arrives.
            let by_hand = volume
                .writer
                .as_ref()
                .filter(|writer| writer.advertise.contains(':') && !is_endpoint_engine(&writer.instance));
            Some((id, volume.epoch, by_hand.map(|writer| writer.instance.clone())))
        });
        if let Some((id, epoch, holder)) = stopped
            && self.check_lease(term, id, epoch, holder).is_ok()
        {
            group.propose(Command::ManageVolume { name, change: VolumeChange::Start }).await?;
        }
        Ok(Reply::Done)
    }
}

/// Describes a change for the audit trail, unless it only completes an earlier one.
pub(super) fn audited_change(name: &str, change: &VolumeChange) -> Option<AdminAction> {
    let (what, detail) = match change {
        VolumeChange::Add(new) if new.phase == Phase::Creating => (
            "create volume",
            new.parent.as_ref().map(|parent| format!(" from volume {parent}")).unwrap_or_default(),
        ),
        VolumeChange::SetEndpoint(Some(settings)) => {
            ("set endpoint", format!(": {}", serde_json::to_string(settings).unwrap_or_default()))
        }
        VolumeChange::SetEndpoint(None) => ("remove endpoint", String::new()),
        VolumeChange::SetExpiry { at_ms: Some(at) } => ("set expiry", format!(" at Unix time {}", at / 1000)),
        VolumeChange::SetExpiry { at_ms: None } => ("remove expiry", String::new()),
        VolumeChange::Protect(true) => ("protect volume", String::new()),
        VolumeChange::Protect(false) => ("unprotect volume", String::new()),
        VolumeChange::Stop => ("stop endpoint", String::new()),
        VolumeChange::Delete { expired_by_ms: None, .. } => ("delete branch", String::new()),
        VolumeChange::Delete { .. } => ("expire branch", String::new()),
        VolumeChange::Add(_)
        | VolumeChange::Finish { .. }
        | VolumeChange::Start
        | VolumeChange::Forget(_) => {
            return None;
        }
    };
    Some((what, format!("volume {name}{detail}")))
}
