//! Chooses a volume's next writer in a failover or switchover. This module does no I/O, and its state is in
//! the leader's memory only.
//!
//! Engines that want to write a volume are candidates. Each keeps a long-poll request open at the metadata leader and reports its
//! status ([`CandidateStatus`]). Once the writer's lease has expired or was released, each request checks whether its candidate is
//! next ([`PromotionCoordinator::decide_promotion`]).
//!
//! | priority | reason |
//! | --- | --- |
//! | the successor named by the writer or an operator, for [`SUCCESSOR_PRIORITY_PERIOD`] | a switchover |
//! | candidates that did not recently lose the lease | an engine that crashes after each start must not keep the volume from the others |
//! | the lowest tier | the operator's choice |
//! | the most log received, then the largest capacity, then the first name | the least to catch up on; a deterministic tie-break |
//!
//! Invariants:
//! - A volume is not granted while its lease is running. (Safety does not depend on this: a grant compares the epoch.)
//! - An expired lease counts as running while there is evidence that its writer is merely slow (`overload`).
//! - A status reported before the lease ended is ignored: the candidate must report again, and is dropped if it does not do so
//!   promptly.
//! - A candidate waits for a better one only while that one is present, and a candidate that fails is ranked last.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use sextant_redo::{Lsn, VolumeEpoch, VolumeId};

use crate::lease::{Leases, MonotonicTime};
use crate::overload::WriterRecord;

/// The highest promotion tier, which has the lowest priority.
pub const TIER_MAX: u8 = 15;
/// The promotion tier of an engine that does not specify one.
pub const TIER_DEFAULT: u8 = 1;

/// How long a candidate counts as present after its request arrives. The request is answered well within this time.
const POLL_PRESENCE_TIMEOUT: Duration = Duration::from_secs(1);
/// How long a candidate has to send its next request after a reply.
const NEXT_POLL_TIMEOUT: Duration = Duration::from_millis(100);
/// How long an engine of an older build, which polls instead of long-polling, has to send its next request.
const LEGACY_POLL_TIMEOUT: Duration = Duration::from_millis(300);
/// The minimum time between a candidate's last contact with a writer that can commit and that candidate's
/// promotion.
const WRITER_SILENCE_MIN: Duration = Duration::from_millis(150);
/// How long the target of a switchover has priority over the other candidates.
const SUCCESSOR_PRIORITY_PERIOD: Duration = Duration::from_secs(1);
/// The timeouts of a normal and of a forced switchover. A forced one takes longer, because it must wait for
/// the lease to expire.
const SWITCHOVER_TIMEOUTS: [Duration; 2] = [Duration::from_secs(10), Duration::from_secs(60)];
/// In a forced switchover, how long the writer has to release its lease before its renewals are rejected.
const FORCED_SWITCHOVER_GRACE: Duration = Duration::from_secs(4);
/// A restarted writer regains its lease immediately. While other candidates are waiting, it may do so only
/// once in this interval.
const RESUME_INTERVAL_MIN: Duration = Duration::from_secs(10);
/// How long an engine whose lease expired is ranked after the other candidates.
const LEASE_LOSS_PENALTY_PERIOD: Duration = Duration::from_secs(60);

/// The self-reported state of a candidate writer, by which it is ranked for promotion.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CandidateStatus {
    /// The promotion tier, 0 to [`TIER_MAX`]. The lowest tier is promoted first.
    pub tier: u8,
    /// The engine's capacity, measured as the size of its page cache in bytes.
    pub capacity: u64,
    /// The last LSN that the candidate received from the writer; 0 if it does not follow a writer.
    pub received: Lsn,
    /// The time in milliseconds since the candidate last heard from a writer that can commit; `None` if it does not follow a
    /// writer.
    pub unheard_ms: Option<u64>,
}

impl CandidateStatus {
    /// Returns the status of an engine that does not follow a writer.
    #[must_use]
    pub fn not_following(tier: u8, capacity: u64) -> CandidateStatus {
        CandidateStatus { tier, capacity, received: Lsn(0), unheard_ms: None }
    }
}

/// A writer lease that has expired or was released, so that the volume can be granted again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EndedLease<'a> {
    /// The volume's current epoch.
    pub epoch: VolumeEpoch,
    /// When the lease ended.
    pub since: MonotonicTime,
    /// The instance whose lease expired; `None` if the lease was released or never existed.
    pub lapsed: Option<&'a str>,
}

/// The decision on whether a candidate is promoted now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PromotionDecision {
    /// The candidate is granted the volume.
    Yours,
    /// Another candidate may be better. Check again at this time, or when something changes.
    Later(MonotonicTime),
    /// The candidate must report its status again.
    TellAnew,
}

/// The pending switchover, if any, to report to the writer when it renews its lease.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SwitchoverRequest<'a> {
    /// No switchover is pending.
    None,
    /// The writer should hand the volume over to this instance.
    HandOver(&'a str),
    /// The writer has ignored a forced switchover to this instance for too long, so its lease is no longer renewed.
    Force(&'a str),
}

/// The leader's state for choosing the next writer of each volume.
#[derive(Debug, Default)]
pub struct PromotionCoordinator {
    volumes: BTreeMap<VolumeId, WriterElection>,
    words: u64,
}

#[derive(Debug, Default)]
struct WriterElection {
    candidates: BTreeMap<String, Candidate>,
    next: Option<NamedSuccessor>,
    given_back: Option<ReleasedLease>,
    /// The instances that recently lost a lease, and when it expired.
    lost: BTreeMap<String, MonotonicTime>,
    resumed: Option<MonotonicTime>,
    /// A description of the last change of writer.
    takeover: Option<String>,
    /// The volume epoch of the writer that was replaced most recently.
    takeover_ended: Option<VolumeEpoch>,
    writers: WriterRecord,
    /// No failover starts before this time, because the leader itself was overloaded and may have missed a
    /// renewal.
    excused: MonotonicTime,
}

#[derive(Debug)]
struct Candidate {
    standing: CandidateStatus,
    /// The sequence number of the long-poll request that reported `standing`.
    word: u64,
    said: MonotonicTime,
    /// The candidate is considered disconnected after this time, unless it polls again.
    until: MonotonicTime,
}

/// The successor named for a switchover.
#[derive(Debug)]
struct NamedSuccessor {
    name: String,
    epoch: VolumeEpoch,
    asked: MonotonicTime,
    forced: bool,
}

#[derive(Debug)]
struct ReleasedLease {
    epoch: VolumeEpoch,
    by: String,
    at: MonotonicTime,
}

/// A candidate's sort key; the lowest is promoted first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Rank<'a> {
    lost: Option<MonotonicTime>,
    tier: u8,
    received: Reverse<Lsn>,
    capacity: Reverse<u64>,
    name: &'a str,
}

impl Candidate {
    fn is_present(&self, now: MonotonicTime) -> bool {
        now < self.until
    }

    /// Returns the earliest time at which this candidate may take over, if it must wait because it recently
    /// heard from the writer.
    fn writer_contact_until(&self) -> Option<MonotonicTime> {
        let unheard = Duration::from_millis(self.standing.unheard_ms?);
        (unheard < WRITER_SILENCE_MIN).then(|| self.said + (WRITER_SILENCE_MIN - unheard))
    }
}

impl NamedSuccessor {
    fn is_valid(&self, epoch: VolumeEpoch, now: MonotonicTime) -> bool {
        self.epoch == epoch && now < self.asked + SWITCHOVER_TIMEOUTS[usize::from(self.forced)]
    }
}

impl WriterElection {
    fn rank<'a>(
        &self,
        name: &'a str,
        standing: &CandidateStatus,
        lapsed: Option<(&str, MonotonicTime)>,
    ) -> Rank<'a> {
        let just_now = lapsed.filter(|(holder, _)| *holder == name).map(|(_, since)| since);
        Rank {
            lost: just_now.or_else(|| self.lost.get(name).copied()),
            tier: standing.tier,
            received: Reverse(standing.received),
            capacity: Reverse(standing.capacity),
            name,
        }
    }

    /// Returns when the writer whose lease expired at `lapsed` is considered dead. A forced switchover gets no grace period.
    fn lost_at(&self, epoch: VolumeEpoch, lapsed: MonotonicTime, now: MonotonicTime) -> MonotonicTime {
        if self.next.as_ref().is_some_and(|next| next.forced && next.is_valid(epoch, now)) {
            return lapsed;
        }
        self.writers.lost_at(epoch, lapsed).max(self.excused)
    }

    fn present_candidates(&self, now: MonotonicTime) -> impl Iterator<Item = (&String, &Candidate)> {
        self.candidates.iter().filter(move |(_, candidate)| candidate.is_present(now))
    }
}

impl PromotionCoordinator {
    /// Records the arrival of a candidate's long-poll request, and returns the request's number.
    pub fn record_poll(
        &mut self,
        volume: VolumeId,
        name: &str,
        standing: CandidateStatus,
        now: MonotonicTime,
    ) -> u64 {
        self.record_candidate(volume, name, standing, now, now + POLL_PRESENCE_TIMEOUT)
    }

    /// Handles an acquire request from an engine of an older build, which reports no candidate status.
    /// Returns the previous writer's ended lease if the engine may take over, `None` if it already holds the
    /// lease, and otherwise `Err` with the time to wait.
    pub fn on_acquire_request<'a>(
        &mut self,
        leases: &Leases,
        (volume, name): (VolumeId, &str),
        held: (VolumeEpoch, Option<&'a str>),
        now: MonotonicTime,
    ) -> Result<Option<EndedLease<'a>>, Duration> {
        if held.1 == Some(name) {
            return Ok(None);
        }
        let standing = CandidateStatus::not_following(TIER_DEFAULT, 0);
        self.record_candidate(volume, name, standing, now, now + LEGACY_POLL_TIMEOUT);
        let free = self.ended_lease(leases, volume, held, now)?;
        match self.decide_promotion(volume, name, free, now) {
            PromotionDecision::Yours => Ok(Some(free)),
            PromotionDecision::Later(at) => Err(at.saturating_sub(now)),
            PromotionDecision::TellAnew => Err(Duration::ZERO),
        }
    }

    fn record_candidate(
        &mut self,
        volume: VolumeId,
        name: &str,
        standing: CandidateStatus,
        now: MonotonicTime,
        until: MonotonicTime,
    ) -> u64 {
        self.words += 1;
        let candidate = Candidate { standing, word: self.words, said: now, until };
        let race = self.volumes.entry(volume).or_default();
        race.candidates.retain(|_, candidate| candidate.is_present(now));
        race.candidates.insert(name.to_owned(), candidate);
        self.words
    }

    /// Records that the candidate's long poll was answered, so it must poll again soon. `word` is the number
    /// that `record_poll` returned.
    pub fn record_poll_reply(&mut self, volume: VolumeId, name: &str, word: u64, now: MonotonicTime) {
        if let Some(candidate) = self.candidate(volume, name).filter(|candidate| candidate.word == word) {
            candidate.until = now + NEXT_POLL_TIMEOUT;
        }
    }

    /// Records that the connection of a long poll has closed. `word` is the number that `record_poll`
    /// returned. Returns whether the candidate was removed; it stays if it has sent a newer request.
    pub fn on_disconnect(&mut self, volume: VolumeId, name: &str, word: u64) -> bool {
        let is_gone = self.candidate(volume, name).is_some_and(|candidate| candidate.word == word);
        if is_gone {
            self.election_mut(volume).candidates.remove(name);
        }
        is_gone
    }

    fn candidate(&mut self, volume: VolumeId, name: &str) -> Option<&mut Candidate> {
        self.volumes.get_mut(&volume)?.candidates.get_mut(name)
    }

    fn election_mut(&mut self, volume: VolumeId) -> &mut WriterElection {
        self.volumes.entry(volume).or_default()
    }

    /// Returns the leader's observations of a volume's writers.
    pub(crate) fn writers(&mut self, volume: VolumeId) -> &mut WriterRecord {
        &mut self.election_mut(volume).writers
    }

    /// Records that the leader itself is running late, so the volume's writer is not considered dead before `until`.
    pub(crate) fn delay_failover_until(&mut self, volume: VolumeId, until: MonotonicTime) {
        self.election_mut(volume).excused = until;
    }

    /// Returns the ended lease of `epoch`, or `Err` with its remaining time if it is still running. `holder` is the instance that
    /// was granted the lease, unless it has released it.
    pub fn ended_lease<'a>(
        &self,
        leases: &Leases,
        volume: VolumeId,
        (epoch, holder): (VolumeEpoch, Option<&'a str>),
        now: MonotonicTime,
    ) -> Result<EndedLease<'a>, Duration> {
        if holder.is_some() {
            let lapsed = leases.expired_at(volume, epoch, now)?;
            let since = self.volumes.get(&volume).map_or(lapsed, |race| race.lost_at(epoch, lapsed, now));
            return if now < since {
                Err(since - now)
            } else {
                Ok(EndedLease { epoch, since, lapsed: holder })
            };
        }
        let given_back = self.volumes.get(&volume).and_then(|race| race.given_back.as_ref());
        let at = given_back.filter(|back| back.epoch == epoch).map(|back| back.at);
        let since = at.or_else(|| leases.renewed_at(volume, epoch)).unwrap_or(now);
        Ok(EndedLease { epoch, since, lapsed: None })
    }

    /// Decides whether candidate `name` becomes the writer now.
    #[must_use]
    pub fn decide_promotion(
        &self,
        volume: VolumeId,
        name: &str,
        free: EndedLease<'_>,
        now: MonotonicTime,
    ) -> PromotionDecision {
        let Some(race) = self.volumes.get(&volume) else { return PromotionDecision::TellAnew };
        let Some(ours) = race.candidates.get(name) else { return PromotionDecision::TellAnew };
        if let Some(next) = race.next.as_ref().filter(|next| next.is_valid(free.epoch, now)) {
            let until = free.since + SUCCESSOR_PRIORITY_PERIOD;
            if next.name == name {
                return PromotionDecision::Yours;
            }
            if now < until {
                return PromotionDecision::Later(until);
            }
        }
        if ours.said < free.since {
            return PromotionDecision::TellAnew;
        }
        if let Some(until) = ours.writer_contact_until() {
            return if now < until { PromotionDecision::Later(until) } else { PromotionDecision::TellAnew };
        }
        let lapsed = free.lapsed.map(|holder| (holder, free.since));
        let our_rank = race.rank(name, &ours.standing, lapsed);
        let may_be_better = |(other, candidate): &(&String, &Candidate)| {
            let rank = race.rank(other, &candidate.standing, lapsed);
            if candidate.said >= free.since {
                return candidate.writer_contact_until().is_none() && rank < our_rank;
            }
            // The other candidate last reported before the lease ended. If it is a replica, its reported LSN
            // may be stale, so rank it only by its tier and by whether it recently lost the lease.
            match candidate.standing.unheard_ms {
                Some(_) => (rank.lost, rank.tier) <= (our_rank.lost, our_rank.tier),
                None => rank < our_rank,
            }
        };
        let better = race.present_candidates(now).filter(|(other, _)| *other != name).filter(may_be_better);
        match better.map(|(_, candidate)| candidate.until).min() {
            None => PromotionDecision::Yours,
            Some(until) => PromotionDecision::Later(until),
        }
    }

    /// Whether a restarted lease holder may regain its running lease immediately.
    #[must_use]
    pub fn can_resume_lease(&self, volume: VolumeId, name: &str, now: MonotonicTime) -> bool {
        let Some(race) = self.volumes.get(&volume) else { return true };
        let is_first = race.resumed.is_none_or(|at| now.saturating_sub(at) >= RESUME_INTERVAL_MIN);
        is_first || race.present_candidates(now).all(|(other, _)| other == name)
    }

    /// Records that `name` was granted the volume. `free` is the ended lease, or `None` if `name` already held the lease.
    pub fn record_grant(
        &mut self,
        volume: VolumeId,
        name: &str,
        free: Option<EndedLease<'_>>,
        now: MonotonicTime,
    ) {
        let race = self.election_mut(volume);
        race.candidates.remove(name);
        let Some(free) = free else {
            race.resumed = Some(now);
            return;
        };
        let named = race.next.take().filter(|next| next.name == name && next.is_valid(free.epoch, now));
        race.resumed = None;
        race.lost.retain(|_, at| now.saturating_sub(*at) < LEASE_LOSS_PENALTY_PERIOD);
        if let Some(holder) = free.lapsed {
            race.lost.insert(holder.to_owned(), free.since);
        }
        let given_back = race.given_back.take().filter(|back| back.epoch == free.epoch);
        let before = free.lapsed.map(ToOwned::to_owned).or(given_back.map(|back| back.by));
        let Some(before) = before.filter(|before| before != name) else { return };
        let why = match (named, free.lapsed) {
            (Some(next), Some(_)) if next.forced => "promoted by force",
            (Some(_), None) => "switchover",
            (_, Some(_)) => "lease lapsed",
            (None, None) => "given back",
        };
        race.takeover_ended = Some(free.epoch);
        race.takeover = Some(format!("{name} replaced {before} after epoch {}: {why}", free.epoch));
    }

    /// Records that `name` could not be granted the volume, which ranks it after the other candidates.
    pub fn record_grant_failure(&mut self, volume: VolumeId, name: &str, now: MonotonicTime) {
        let lost = &mut self.election_mut(volume).lost;
        lost.retain(|_, at| now.saturating_sub(*at) < LEASE_LOSS_PENALTY_PERIOD);
        lost.insert(name.to_owned(), now);
    }

    /// Records that `by` released the lease of `epoch`, optionally naming a `successor`.
    pub fn record_release(
        &mut self,
        volume: VolumeId,
        (epoch, by): (VolumeEpoch, &str),
        successor: Option<&str>,
        now: MonotonicTime,
    ) {
        let race = self.election_mut(volume);
        race.given_back = Some(ReleasedLease { epoch, by: by.to_owned(), at: now });
        if let Some(name) = successor {
            race.next = Some(NamedSuccessor { name: name.to_owned(), epoch, asked: now, forced: false });
        }
    }

    /// Records an operator's request to switch over from the holder of `epoch` to `name`. With `force`, it proceeds even if the
    /// holder does not respond.
    pub fn request_switchover(
        &mut self,
        volume: VolumeId,
        (epoch, name): (VolumeEpoch, &str),
        force: bool,
        now: MonotonicTime,
    ) {
        self.election_mut(volume).next =
            Some(NamedSuccessor { name: name.to_owned(), epoch, asked: now, forced: force });
    }

    /// Returns the pending switchover to report to the holder of `epoch`.
    #[must_use]
    pub fn pending_switchover(
        &self,
        volume: VolumeId,
        epoch: VolumeEpoch,
        now: MonotonicTime,
    ) -> SwitchoverRequest<'_> {
        let next = self.volumes.get(&volume).and_then(|race| race.next.as_ref());
        match next.filter(|next| next.is_valid(epoch, now)) {
            None => SwitchoverRequest::None,
            Some(next) if next.forced && now >= next.asked + FORCED_SWITCHOVER_GRACE => {
                SwitchoverRequest::Force(&next.name)
            }
            Some(next) => SwitchoverRequest::HandOver(&next.name),
        }
    }

    /// Returns the names of the connected candidates, in promotion order.
    #[must_use]
    pub fn candidates(&self, volume: VolumeId, now: MonotonicTime) -> Vec<&str> {
        let Some(race) = self.volumes.get(&volume) else { return Vec::new() };
        let mut ranks: Vec<Rank<'_>> = race
            .present_candidates(now)
            .map(|(name, candidate)| race.rank(name, &candidate.standing, None))
            .collect();
        ranks.sort_unstable();
        ranks.into_iter().map(|rank| rank.name).collect()
    }

    /// Returns a description of the last change of writer, if this leader decided it.
    #[must_use]
    pub fn last_takeover_description(&self, volume: VolumeId) -> Option<&str> {
        self.volumes.get(&volume)?.takeover.as_deref()
    }

    /// Returns the volume epoch of the writer that was replaced most recently.
    pub(crate) fn last_takeover_epoch(&self, volume: VolumeId) -> Option<VolumeEpoch> {
        self.volumes.get(&volume)?.takeover_ended
    }

    /// Discards all state, because this member is no longer the leader.
    pub fn step_down(&mut self) {
        self.volumes.clear();
    }
}

#[cfg(test)]
mod tests;

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `CandidateStatus`")]
pub use self::CandidateStatus as Standing;
#[deprecated(since = "0.3.0", note = "renamed to `EndedLease`")]
pub use self::EndedLease as Free;
#[deprecated(since = "0.3.0", note = "renamed to `PromotionCoordinator`")]
pub use self::PromotionCoordinator as Promotions;
#[deprecated(since = "0.3.0", note = "renamed to `PromotionDecision`")]
pub use self::PromotionDecision as Turn;
#[deprecated(since = "0.3.0", note = "renamed to `SwitchoverRequest`")]
pub use self::SwitchoverRequest as Wish;
