//! Serves the long-poll requests of candidate writers, until one of them is granted the volume ([`crate::promotion`] decides
//! which).

use std::time::Duration;

use sextant_redo::{Feature, FeatureLevel, VolumeEpoch, VolumeId};
use tokio::time::sleep;

use super::Member;
use super::requests::unexpected;
use crate::api::Reply;
use crate::lease::MonotonicTime;
use crate::promotion::{EndedLease, PromotionDecision, SwitchoverRequest, TIER_MAX};
use crate::raft::Group;
use crate::state::{Applied, Command, VolumeAtEpoch};
use crate::{Candidate, CandidateReply, LeaseGrant, MetaError, Result, Standby, Switchover, WriterInfo};

/// The maximum time that a long poll is held open, so that the candidate notices an unresponsive leader.
const HANG: Duration = Duration::from_millis(500);

/// The next action of a candidate's long-poll request.
enum Step<'a> {
    /// Propose granting the volume to the candidate. Contains the previous writer's ended lease, or `None` if the candidate
    /// already holds the lease.
    Take(Option<EndedLease<'a>>),
    Wait(Duration),
    TellAnew,
}

/// A guard for a candidate's open long poll. If it is dropped without a reply, the connection is gone and the candidate is
/// removed.
struct LongPollGuard<'a> {
    member: &'a Member,
    volume: VolumeId,
    instance: &'a str,
    word: u64,
    is_answered: bool,
}

impl LongPollGuard<'_> {
    fn answer(mut self, told: CandidateReply) -> Result<Reply> {
        self.is_answered = true;
        Ok(Reply::Attended(told))
    }
}

impl Drop for LongPollGuard<'_> {
    fn drop(&mut self) {
        let now = self.member.now();
        if self.is_answered {
            self.member.promotions().record_poll_reply(self.volume, self.instance, self.word, now);
        } else if self.member.promotions().on_disconnect(self.volume, self.instance, self.word) {
            // Remove the standby immediately, so that clients are routed elsewhere even while the engine is still shutting down.
            self.member.presence().remove_standby(self.volume, self.instance);
        }
        self.member.attending.notify_waiters();
    }
}

impl Member {
    /// Keeps a candidate's long-poll request open until there is something to report.
    pub(super) async fn long_poll_candidate(
        &self,
        group: &Group,
        candidate: Candidate,
        level: FeatureLevel,
    ) -> Result<Reply> {
        let Candidate { volume: id, instance, advertise, http, epoch: known, standing } = candidate;
        if standing.tier > TIER_MAX {
            return Err(MetaError::refused(format!(
                "a promotion tier is at most {TIER_MAX}, not {}",
                standing.tier
            )));
        }
        let ends = self.now() + HANG;
        let mut term = group.read_barrier().await?;
        self.admit(&format!("engine {instance}"), level)?;
        self.volume_state(id, |_| ())?;
        let writer = WriterInfo { instance, advertise, http, epoch: VolumeEpoch(0) };
        self.note_standby(id, &writer, Some(standing.tier));
        let word = self.promotions().record_poll(id, &writer.instance, standing, self.now());
        self.attending.notify_waiters();
        let here =
            LongPollGuard { member: self, volume: id, instance: &writer.instance, word, is_answered: false };
        // Whether the last read barrier still proves that this member is the leader. A new barrier is needed
        // after the request has waited, or after another candidate won the lease.
        let mut is_confirmed = true;
        loop {
            let changed = self.attending.notified();
            tokio::pin!(changed);
            changed.as_mut().enable();
            if !group.leadership().leads {
                // If this member is no longer the leader, the barrier fails with a redirect to the new leader.
                term = group.read_barrier().await?;
            }
            let (epoch, writes, holds) = self.volume_state(id, |volume| {
                (volume.epoch, volume.writer.clone(), volume.lease_holder().map(ToOwned::to_owned))
            })?;
            let now = self.now();
            let told = |remaining: Duration| CandidateReply::Writer {
                epoch,
                writer: writes.clone(),
                remaining_ms: u64::try_from(remaining.as_millis()).unwrap_or(u64::MAX),
            };
            if known.is_some_and(|known| known < epoch) {
                return here.answer(told(Duration::ZERO));
            }
            match self.step((term, id), &writer.instance, (epoch, holds.as_deref()), now) {
                Step::Take(_) if !is_confirmed => {
                    term = group.read_barrier().await?;
                    is_confirmed = true;
                }
                Step::Take(free) => match self.propose_grant(group, (id, epoch), &writer, free, level).await?
                {
                    Some(grant) => return here.answer(CandidateReply::Granted(grant)),
                    None => is_confirmed = false,
                },
                Step::TellAnew => return here.answer(CandidateReply::TellAnew),
                Step::Wait(left) if now >= ends => return here.answer(told(left)),
                Step::Wait(left) => {
                    is_confirmed = false;
                    tokio::select! {
                        () = changed => {}
                        () = sleep(left.min(ends - now)) => {}
                    }
                }
            }
        }
    }

    fn step<'a>(
        &self,
        (term, id): (u64, VolumeId),
        name: &str,
        held: (VolumeEpoch, Option<&'a str>),
        now: MonotonicTime,
    ) -> Step<'a> {
        let mut leases = self.leases();
        leases.become_leader(term, now);
        let mut promotions = self.promotions();
        self.delay_failover_if_overloaded((&leases, &mut promotions), (id, held.0), now);
        match promotions.ended_lease(&leases, id, held, now) {
            Err(_) if held.1 == Some(name) && promotions.can_resume_lease(id, name, now) => Step::Take(None),
            Err(remaining) => Step::Wait(remaining),
            Ok(free) => match promotions.decide_promotion(id, name, free, now) {
                PromotionDecision::Yours => Step::Take(Some(free)),
                PromotionDecision::Later(at) => {
                    Step::Wait(at.saturating_sub(now).max(Duration::from_millis(1)))
                }
                PromotionDecision::TellAnew => Step::TellAnew,
            },
        }
    }

    /// Proposes granting `writer` the epoch after `expected`. Returns `None` if another engine was granted it first.
    pub(super) async fn propose_grant(
        &self,
        group: &Group,
        (id, expected): (VolumeId, VolumeEpoch),
        writer: &WriterInfo,
        free: Option<EndedLease<'_>>,
        level: FeatureLevel,
    ) -> Result<Option<LeaseGrant>> {
        self.set_first_level(group, level).await?;
        let now = self.now();
        self.leases().begin_grant(id, expected, now);
        match group.propose(Command::Acquire { volume: id, expected, writer: writer.clone() }).await {
            Ok(Applied::Volume(volume)) => {
                self.presence().record_writer(id, volume.epoch, level);
                self.presence().remove_standby(id, &writer.instance);
                let grant = self.start_lease(volume);
                self.promotions().record_grant(id, &writer.instance, free, self.now());
                self.attending.notify_waiters();
                Ok(Some(grant))
            }
            Ok(other) => Err(unexpected(&other)),
            Err(MetaError::Fenced { .. }) => Ok(None),
            Err(error) => {
                self.cancel_pending_grant((id, expected), now, &error);
                if !error.is_retryable() {
                    self.promotions().record_grant_failure(id, &writer.instance, self.now());
                }
                Err(error)
            }
        }
    }

    /// Cancels the pending grant recorded at `at` after its proposal failed. If the proposal may still commit, the grant stays
    /// pending and the old lease is not renewed.
    pub(super) fn cancel_pending_grant(
        &self,
        (id, expected): VolumeAtEpoch,
        at: MonotonicTime,
        error: &MetaError,
    ) {
        let may_come = matches!(error, MetaError::Unavailable { .. } | MetaError::NotLeader { .. });
        let goes_on = self.volume_state(id, |volume| volume.epoch == expected).unwrap_or(false);
        if goes_on && !may_come {
            self.leases().cancel_grant(id, expected, at);
        }
    }

    /// Records an engine as a standby of the volume, so that it appears in the cluster view.
    pub(super) fn note_standby(&self, volume: VolumeId, engine: &WriterInfo, tier: Option<u8>) {
        let WriterInfo { instance, advertise, http, .. } = engine.clone();
        self.presence().record_standby(Standby { volume, instance, advertise, http, tier }, self.now());
    }

    /// Plans a switchover. The writer is notified at its next lease renewal.
    pub(super) async fn switch_over(
        &self,
        group: &Group,
        id: VolumeId,
        to: Option<String>,
        (force, dry_run): (bool, bool),
    ) -> Result<Reply> {
        group.read_barrier().await?;
        let (epoch, writer) = self.volume_state(id, |volume| (volume.epoch, volume.writer.clone()))?;
        let from = writer.map(|writer| writer.instance);
        // On a busy host, a standby may be between two polls, so wait briefly for its next one.
        let deadline = self.now() + HANG;
        let (now, waiting) = loop {
            let now = self.now();
            let waiting: Vec<String> =
                self.promotions().candidates(id, now).into_iter().map(ToOwned::to_owned).collect();
            let is_wanted = |name: &String| to.as_ref().is_none_or(|to| to == name);
            if now >= deadline || waiting.iter().any(is_wanted) {
                break (now, waiting);
            }
            sleep(Duration::from_millis(20)).await;
        };
        let nothing = "nothing was changed";
        let to = match to {
            Some(name) if Some(&name) == from.as_ref() => {
                return Err(MetaError::refused(format!("{name} is already the volume's writer; {nothing}")));
            }
            Some(name) if waiting.contains(&name) => name,
            Some(name) => {
                let those = if waiting.is_empty() { "none".to_owned() } else { waiting.join(", ") };
                return Err(MetaError::refused(format!(
                    "engine {name} is not a standby of the volume (standbys: {those}); {nothing}. Start it, then try again"
                )));
            }
            None => waiting.into_iter().find(|name| Some(name) != from.as_ref()).ok_or_else(|| {
                MetaError::refused(format!("the volume has no standby; {nothing}. Start a standby first"))
            })?,
        };
        let knows =
            self.presence().writer_level(id, epoch).is_none_or(|level| level.supports(Feature::Attend));
        if let Some(from) = from.as_ref().filter(|_| !knows && !force) {
            return Err(MetaError::refused(format!(
                "engine {from} runs a build that cannot hand over; {nothing}. Stop it, and a standby takes over at once"
            )));
        }
        if !dry_run {
            self.promotions().request_switchover(id, (epoch, &to), force, now);
            tracing::info!(volume = %id, from, to, force, "switchover requested");
        }
        Ok(Reply::Switchover(Switchover { from, to, epoch }))
    }

    /// Returns the instance to which the holder of `epoch` should hand over, if its build supports that. Fails once a forced
    /// switchover is overdue, so that the lease expires.
    pub(super) fn pending_successor(
        &self,
        id: VolumeId,
        epoch: VolumeEpoch,
        level: FeatureLevel,
    ) -> Result<Option<String>> {
        match self.promotions().pending_switchover(id, epoch, self.now()) {
            SwitchoverRequest::Force(name) => Err(MetaError::refused(format!(
                "an operator forced a switchover to {name}; this writer's lease will not be renewed"
            ))),
            SwitchoverRequest::HandOver(name) if level.supports(Feature::Attend) => Ok(Some(name.to_owned())),
            _ => Ok(None),
        }
    }
}
