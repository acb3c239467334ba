//! Passes evidence that a writer is alive to the state machines that decide on a failover ([`crate::overload`]).

use std::time::Duration;

use sextant_redo::{VolumeEpoch, VolumeId};

use super::Member;
use crate::Result;
use crate::api::Reply;
use crate::lease::{Leases, MonotonicTime};
use crate::metrics::METRICS;
use crate::promotion::{PromotionCoordinator, SwitchoverRequest};
use crate::raft::Group;

impl Member {
    /// Records a lease renewal when it arrives, before the read barrier, so that a slow quorum does not make the lease expire.
    /// This is safe, because a lease may always last longer than its holder was told.
    pub(super) fn renewal_arrives(&self, group: &Group, id: VolumeId, instance: &str, epoch: VolumeEpoch) {
        let (leadership, now) = (group.leadership(), self.now());
        let known = self.volume_state(id, |volume| {
            (volume.epoch, volume.writer.as_ref().is_some_and(|writer| writer.instance == instance))
        });
        let Some((current, is_writer)) = known.ok().filter(|_| leadership.leads) else { return };
        let mut leases = self.leases();
        leases.become_leader(leadership.term, now);
        let mut promotions = self.promotions();
        let is_false_alarm = if epoch < current || leases.has_pending_grant(id, epoch) {
            let is_overloaded = !group.scheduling().allowance().is_zero();
            promotions.writers(id).record_fenced_renewal(epoch, is_overloaded, now)
        } else if epoch == current
            && is_writer
            && !matches!(promotions.pending_switchover(id, epoch, now), SwitchoverRequest::Force(_))
        {
            METRICS.renewal_gap_seconds.observe(leases.time_since_renewal(id, epoch, now).as_secs_f64());
            leases.record_renewal(id, epoch, now);
            promotions.writers(id).record_renewal(epoch, leases.lease_duration(), now)
        } else {
            false
        };
        if is_false_alarm {
            tracing::warn!(volume = %id, instance, "the lease of a writer that is still running expired; failovers will wait longer for the next few minutes");
        }
    }

    /// Handles a storage node's report that the writer of `epoch` committed `age_ms` ago. The reply tells the node when to report
    /// again.
    pub(super) fn writer_commits(
        &self,
        group: &Group,
        (id, epoch): (VolumeId, VolumeEpoch),
        age_ms: u64,
    ) -> Result<Reply> {
        self.require_leader(&group.leadership())?;
        let now = self.now();
        let is_current = self.volume_state(id, |volume| volume.epoch == epoch)?;
        let leases = self.leases();
        if is_current {
            let at = now.saturating_sub(Duration::from_millis(age_ms));
            self.promotions().writers(id).record_commit_report(epoch, leases.lease_duration(), at);
        }
        let margin = leases.lease_duration() / 5;
        let again = leases.remaining(id, epoch, now).saturating_sub(margin).max(margin);
        Ok(Reply::ReportAgain { after_ms: u64::try_from(again.as_millis()).unwrap_or(u64::MAX) })
    }

    /// Delays a failover from the writer of `epoch` while this member itself is overloaded. Call this before deciding on a
    /// failover.
    pub(super) fn delay_failover_if_overloaded(
        &self,
        (leases, promotions): (&Leases, &mut PromotionCoordinator),
        (id, epoch): (VolumeId, VolumeEpoch),
        now: MonotonicTime,
    ) {
        if let (Ok(group), Ok(lapsed)) = (self.group(), leases.expired_at(id, epoch, now)) {
            promotions.delay_failover_until(id, group.scheduling().failover_grace_until(lapsed));
        }
    }
}
