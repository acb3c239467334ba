//! Group commit: a pure state machine that decides when to send the next round of log.
//!
//! A round costs a request, a flush and a reply on each of six storage nodes regardless of its size. Each round therefore includes
//! as much as possible without delaying a commit needlessly (docs/decisions/0016, 0026, 0028):
//! - Log that no commit waits for accumulates for a short time, or until it is large.
//! - A commit waits for other commits, for at most two round times, while open transactions outnumber waiting
//!   commits. Once the numbers are equal, half of the sessions can run while the other half's log is written;
//!   waiting longer would only leave more sessions idle.
//! - Sessions that the previous round acknowledged are likely to commit again soon, but do not count as open until their next
//!   write. The next round waits for most of them, for at most one round time.
//! - If waiting gained no commits, because the open transactions are idle, the sender skips waiting for some rounds,
//!   and doubles that number each time.
//!
//! PostgreSQL's `commit_delay` and `commit_siblings` do the same with fixed values.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::time::Duration;

use sextant_node::tries::AttemptBackoff;

use crate::host::Moment;

/// How long log accumulates when no commit waits for it. The delay is far below the tolerated replica lag. On
/// a busy engine, another session's commit sends the log much sooner.
const GATHER: Duration = Duration::from_millis(10);
/// The amount of log, in bytes, that is sent even if no commit waits for it.
pub(crate) const GATHERED_BYTES: u64 = 256 * 1024;
/// How long a commit waits for open transactions to commit too, as a multiple of the average round duration.
const FOR_OPEN: u32 = 2;
/// How long to wait for the previous round's sessions to commit again, as a multiple of the average round
/// duration, counted from that round's end. It is short, so that clients with think time hardly delay each
/// other.
const FOR_BACK: u32 = 1;
/// The maximum time that a commit waits for other commits, however slow the rounds are.
const TIMEOUT_MAX: Duration = Duration::from_millis(4);
/// The share of the expected commits, in quarters, after which the next round is sent, so that it does not
/// wait for the slowest session. The expected number is the commits that the last round acknowledged plus
/// those already waiting when it ended.
const MOST: usize = 3;

/// The log and commits that have accumulated for the next round.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct PendingLog {
    /// The number of bytes logged since the previous round.
    pub(crate) bytes: u64,
    /// The number of commits that wait for this log.
    pub(crate) waiting: usize,
    /// The number of open transactions, excluding those that wait for durability.
    pub(crate) open: usize,
}

/// The decision on when to send the next round.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SendDecision {
    /// There is nothing to send.
    Nothing,
    /// Decide again at this time, or when more commits are waiting.
    At(Moment),
    Now(SendReason),
}

/// The reason why a round is sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SendReason {
    /// The accumulated log has reached the size limit.
    SizeLimit,
    /// No commit waits for the log, and it has accumulated long enough.
    Gathered,
    /// At least as many commits are waiting as transactions are open.
    EnoughCommits,
    /// More transactions are open than commits are waiting, but waiting did not help the last time.
    WaitSkipped,
    /// The commits have waited long enough for other commits.
    WaitExpired,
}

impl SendReason {
    /// Returns the reason's label in metrics.
    pub(crate) fn name(self) -> &'static str {
        match self {
            SendReason::SizeLimit => "much",
            SendReason::Gathered => "gathered",
            SendReason::EnoughCommits => "together",
            SendReason::WaitSkipped => "alone",
            SendReason::WaitExpired => "patient",
        }
    }
}

/// A wait for more commits that is in progress.
#[derive(Debug)]
struct Wait {
    since: Moment,
    /// The number of commits that were waiting when the wait began.
    found: usize,
}

/// The sessions that are expected to commit again in the next round.
#[derive(Debug)]
struct Committers {
    /// The number of waiting commits at which the round stops waiting for these sessions; see [`MOST`].
    most: usize,
    /// The time until which the next round waits for these sessions.
    until: Moment,
}

/// The state of the group commit policy.
#[derive(Debug, Default)]
pub(crate) struct GroupCommit {
    /// When the accumulated log is sent even if no commit waits for it.
    gather_until: Option<Moment>,
    wait: Option<Wait>,
    /// The send time of the round in flight, and the number of commits that wait for it.
    sent: Option<(Moment, usize)>,
    committers: Option<Committers>,
    /// The moving average duration of a round.
    usual: Option<Duration>,
    /// The backoff that decides whether this round should wait for more commits.
    tries: AttemptBackoff,
}

impl GroupCommit {
    /// Decides whether to send the accumulated log. Call it only while no round is in flight.
    pub(crate) fn next(&mut self, now: Moment, log: PendingLog) -> SendDecision {
        if log.bytes >= GATHERED_BYTES {
            return SendDecision::Now(SendReason::SizeLimit);
        }
        if log.waiting == 0 {
            return self.gather(now, log.bytes);
        }
        let since = self.wait.as_ref().map_or(now, |wait| wait.since);
        let for_open = (log.waiting < log.open).then(|| since + self.max_wait(FOR_OPEN));
        if self.wait.is_none() {
            self.committers.take_if(|committers| committers.until <= now);
        }
        let for_back = self.committers.as_ref().filter(|of| log.waiting < of.most).map(|of| of.until);
        let Some(until) = for_open.max(for_back) else { return SendDecision::Now(SendReason::EnoughCommits) };
        if !self.tries.is_due() {
            return SendDecision::Now(SendReason::WaitSkipped);
        }
        self.wait.get_or_insert(Wait { since, found: log.waiting });
        if until <= now { SendDecision::Now(SendReason::WaitExpired) } else { SendDecision::At(until) }
    }

    /// Returns how many waiting commits to expect from the sessions that the last round acknowledged.
    pub(crate) fn expected(&self, now: Moment) -> usize {
        self.committers.as_ref().filter(|of| of.until > now).map_or(0, |of| of.most)
    }

    fn max_wait(&self, rounds: u32) -> Duration {
        self.usual.map_or(Duration::ZERO, |usual| (rounds * usual).min(TIMEOUT_MAX))
    }

    fn gather(&mut self, now: Moment, bytes: u64) -> SendDecision {
        if bytes == 0 {
            self.gather_until = None;
            return SendDecision::Nothing;
        }
        let until = *self.gather_until.get_or_insert(now + GATHER);
        if until <= now { SendDecision::Now(SendReason::Gathered) } else { SendDecision::At(until) }
    }

    /// Records that a round with `waiting` commits is being sent.
    pub(crate) fn send(&mut self, now: Moment, waiting: usize) {
        self.gather_until = None;
        self.sent = Some((now, waiting));
        self.committers = None;
        self.tries.record_opportunity();
        if let Some(wait) = self.wait.take() {
            self.tries.record_attempt(waiting > wait.found);
        }
    }

    /// Records that the round in flight is durable, while `waiting` commits wait for the next one. Returns the round's duration.
    pub(crate) fn end(&mut self, now: Moment, waiting: usize) -> Duration {
        let Some((sent, answered)) = self.sent.take() else { return Duration::ZERO };
        let took = now.saturating_sub(sent);
        self.usual = Some(self.usual.map_or(took, |usual| (usual * 7 + took) / 8));
        let most = ((answered + waiting) * MOST).div_ceil(4);
        self.committers = Some(Committers { most, until: now + self.max_wait(FOR_BACK) });
        took
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Duration = Duration::from_millis(1);
    const START: Moment = Duration::from_secs(100);

    fn gathered(waiting: usize, open: usize) -> PendingLog {
        PendingLog { bytes: 100, waiting, open }
    }

    /// Returns a state with an average round duration of `round`, which expects no commits from earlier
    /// sessions.
    fn used_to(round: Duration, now: Moment) -> GroupCommit {
        let mut commits = GroupCommit::default();
        let sent = now - 100 * round;
        commits.send(sent, 1);
        commits.end(sent + round, 0);
        commits
    }

    #[test]
    fn log_without_a_waiting_commit_gathers_until_it_is_old_or_much() {
        let (mut commits, now) = (GroupCommit::default(), START);
        assert_eq!(commits.next(now, PendingLog { bytes: 0, ..gathered(0, 5) }), SendDecision::Nothing);
        assert_eq!(commits.next(now, gathered(0, 5)), SendDecision::At(now + GATHER));
        assert_eq!(commits.next(now + 9 * MS, gathered(0, 5)), SendDecision::At(now + GATHER));
        assert_eq!(commits.next(now + GATHER, gathered(0, 5)), SendDecision::Now(SendReason::Gathered));
        let much = PendingLog { bytes: GATHERED_BYTES, ..gathered(0, 5) };
        assert_eq!(commits.next(now, much), SendDecision::Now(SendReason::SizeLimit));
    }

    #[test]
    fn a_lone_commit_does_not_wait_for_company() {
        let now = START;
        let mut commits = used_to(MS, now);
        assert_eq!(commits.next(now, gathered(1, 0)), SendDecision::Now(SendReason::EnoughCommits));
        assert_eq!(
            commits.next(now, gathered(1, 1)),
            SendDecision::Now(SendReason::EnoughCommits),
            "two take turns"
        );
    }

    #[test]
    fn a_commit_waits_until_half_are_there_or_two_rounds_time_is_over() {
        let now = START;
        let mut commits = used_to(MS, now);
        assert_eq!(commits.next(now, gathered(1, 15)), SendDecision::At(now + 2 * MS));
        assert_eq!(commits.next(now + MS, gathered(7, 9)), SendDecision::At(now + 2 * MS));
        assert_eq!(commits.next(now + MS, gathered(8, 8)), SendDecision::Now(SendReason::EnoughCommits));
        assert_eq!(commits.next(now + 2 * MS, gathered(3, 9)), SendDecision::Now(SendReason::WaitExpired));
        let mut slow = used_to(50 * MS, now);
        assert_eq!(slow.next(now, gathered(1, 15)), SendDecision::At(now + TIMEOUT_MAX));
        let mut first = GroupCommit::default();
        assert_eq!(
            first.next(now, gathered(1, 15)),
            SendDecision::Now(SendReason::WaitExpired),
            "how long a round takes is not known yet"
        );
    }

    /// Runs `rounds` rounds and returns how many of them waited.
    fn waits(commits: &mut GroupCommit, now: Moment, rounds: usize, came: usize) -> usize {
        let mut waits = 0;
        for _ in 0..rounds {
            waits += usize::from(matches!(commits.next(now, gathered(1, 9)), SendDecision::At(_)));
            commits.send(now, 1 + came);
            commits.end(now + MS, 0);
        }
        waits
    }

    #[test]
    fn a_round_waits_until_most_answered_sessions_are_back() {
        let now = START;
        let mut commits = used_to(MS, now);
        commits.send(now, 10);
        commits.end(now + MS, 6);
        assert_eq!(commits.expected(now + MS), 12, "of 16");
        assert_eq!(commits.next(now + MS, gathered(6, 0)), SendDecision::At(now + 2 * MS));
        let soon = now + MS + MS / 2;
        assert_eq!(commits.next(soon, gathered(11, 0)), SendDecision::At(now + 2 * MS));
        assert_eq!(commits.next(soon, gathered(12, 0)), SendDecision::Now(SendReason::EnoughCommits));
        assert_eq!(commits.next(soon, gathered(12, 13)), SendDecision::At(now + 3 * MS), "more are at work");
        assert_eq!(commits.next(now + 2 * MS, gathered(11, 0)), SendDecision::Now(SendReason::WaitExpired));
    }

    #[test]
    fn a_commit_long_after_a_round_does_not_wait() {
        let now = START;
        let mut commits = used_to(MS, now);
        commits.send(now, 10);
        commits.end(now + MS, 0);
        assert_eq!(commits.expected(now + 4 * MS), 0);
        assert_eq!(commits.next(now + 4 * MS, gathered(1, 0)), SendDecision::Now(SendReason::EnoughCommits));
        commits.send(now + 4 * MS, 1);
        commits.end(now + 5 * MS, 0);
        assert_eq!(
            commits.next(now + 5 * MS, gathered(1, 0)),
            SendDecision::Now(SendReason::EnoughCommits),
            "back, and alone"
        );
    }

    #[test]
    fn two_go_together() {
        let now = START;
        let mut commits = used_to(MS, now);
        commits.send(now, 1);
        commits.end(now + MS, 1);
        assert_eq!(commits.next(now + MS, gathered(1, 0)), SendDecision::At(now + 2 * MS));
        assert_eq!(commits.next(now + MS, gathered(2, 0)), SendDecision::Now(SendReason::EnoughCommits));
    }

    #[test]
    fn waiting_in_vain_is_tried_ever_more_rarely() {
        let now = START;
        let mut commits = used_to(MS, now);
        assert_eq!(waits(&mut commits, now, 100, 1), 100);
        assert!((5..=7).contains(&waits(&mut commits, now, 120, 0)), "1 + 2 + 4 + ... rounds between two");
        assert!(waits(&mut commits, now, 1280, 0) <= 12, "and so it stays");
        let until = waits(&mut commits, now, 128, 1);
        assert!(until >= 1, "but it is tried");
        assert_eq!(waits(&mut commits, now, 10, 1), 10);
    }
}
