//! Distinguishes an overloaded process from a failed one. The state is in memory only, and callers pass in
//! the time.
//!
//! Timeouts are chosen for an idle machine. This module lengthens them only while there is evidence that
//! processes are running late:
//!
//! | evidence | effect |
//! | --- | --- |
//! | this process's own timers fire late ([`SchedulingDelay`]) | elections and failovers wait longer |
//! | a storage node sees the writer's durable point rise ([`WriterRecord::record_commit_report`]) | the writer keeps the volume without a renewal |
//! | a renewal came late, or after the lease had expired ([`WriterRecord::record_renewal`]) | the next failover waits longer |
//!
//! Safety does not depend on these delays, and no delay exceeds [`DELAY_MAX`].

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::VecDeque;
use std::time::Duration;

use sextant_redo::VolumeEpoch;

use crate::lease::MonotonicTime;

/// Interval of the timer whose lateness is measured.
pub(crate) const PROBE: Duration = Duration::from_millis(50);
/// The maximum delay of an election or a failover. A longer silence indicates an outage, not overload.
const DELAY_MAX: Duration = Duration::from_secs(8);
/// A timer that fires this late shows that the process was waiting for CPU time.
const LATE: Duration = Duration::from_millis(40);
/// Late timers are remembered for this long.
const WINDOW: Duration = Duration::from_secs(10);
/// The number of late timers that indicates overload; fewer are treated as isolated pauses.
const LATE_COUNT: usize = 4;
/// Other processes get this multiple of this process's own timer delay as extra time to respond. The factor
/// is large because a busy thread waits for the CPU much longer than a timer thread, and a request passes
/// through several threads.
const LATE_FACTOR: u32 = 25;
/// The time that a process needs after a pause to read the messages that queued up meanwhile.
const CATCH_UP: Duration = Duration::from_millis(150);
/// How long a follower must have run without a message from the leader before it starts an election.
const LEADER_SILENCE: Duration = Duration::from_secs(1);
/// When a live writer's lease expires, later failovers get an extra delay. That delay halves after this much
/// time.
const HALF_LIFE: Duration = Duration::from_secs(60);

/// Tracks this process's scheduling delay, measured by how late its timers fire.
#[derive(Debug, Default)]
pub(crate) struct SchedulingDelay {
    /// When each late timer fired, and how late it was, oldest first.
    late: VecDeque<(MonotonicTime, Duration)>,
    /// How long this process has run without a message from a leader; `None` before the first message.
    leader_silence: Option<Duration>,
}

impl SchedulingDelay {
    /// Records that the [`PROBE`] timer fired `lateness` after its due time.
    pub(crate) fn record_probe(&mut self, lateness: Duration, now: MonotonicTime) {
        while self.late.pop_front_if(|(at, _)| now >= *at + WINDOW).is_some() {}
        if lateness >= LATE {
            self.late.push_back((now, lateness));
        }
        self.leader_silence = self.leader_silence.map(|silence| silence + PROBE);
    }

    /// Returns the extra time to allow other processes because of overload. It is zero on an idle machine.
    pub(crate) fn allowance(&self) -> Duration {
        let mut worst: Vec<Duration> = self.late.iter().map(|(_, lateness)| *lateness).collect();
        worst.sort_unstable_by(|a, b| b.cmp(a));
        worst.get(LATE_COUNT - 1).map_or(Duration::ZERO, |lateness| (*lateness * LATE_FACTOR).min(DELAY_MAX))
    }

    /// Returns when the grace period ends for a lease that expired at `lapsed`. Until then, the expiry may be due to this
    /// process's own scheduling delays rather than to a failed writer.
    pub(crate) fn failover_grace_until(&self, lapsed: MonotonicTime) -> MonotonicTime {
        let paused = self.late.iter().rev().find(|(_, lateness)| *lateness >= CATCH_UP);
        let caught_up = paused.map_or(lapsed, |(at, _)| (*at + CATCH_UP).min(lapsed + DELAY_MAX));
        caught_up.max(lapsed + self.allowance())
    }

    /// Records that log entries or a heartbeat arrived from a leader.
    pub(crate) fn leader_heard(&mut self) {
        self.leader_silence = Some(Duration::ZERO);
    }

    /// Whether this member may start an election once Raft's own timeout has passed.
    pub(crate) fn may_start_election(&self) -> bool {
        self.leader_silence.is_none_or(|silence| silence >= LEADER_SILENCE.max(self.allowance()))
    }
}

/// The leader's observations of a volume's writers, used to tell a slow writer from a dead one.
#[derive(Debug, Default)]
pub(crate) struct WriterRecord {
    /// The epoch and arrival time of the last renewal.
    renewed: Option<(VolumeEpoch, MonotonicTime)>,
    /// The epoch of the last writer that a storage node saw committing, and the time until which that writer
    /// is protected from failover.
    protected: Option<(VolumeEpoch, MonotonicTime)>,
    /// The extra failover delay, and when it was set.
    back_off: (Duration, MonotonicTime),
}

impl WriterRecord {
    fn back_off(&self, now: MonotonicTime) -> Duration {
        let (length, since) = self.back_off;
        match now.saturating_sub(since).as_secs() / HALF_LIFE.as_secs() {
            halvings @ 0..4 => length / (1 << halvings),
            _ => Duration::ZERO,
        }
    }

    /// Returns the time since the last renewal of `epoch`, or `None` if there was none or the gap was long enough to be an outage.
    fn gap(&self, epoch: VolumeEpoch, now: MonotonicTime) -> Option<Duration> {
        let (_, at) = self.renewed.filter(|(known, _)| *known == epoch)?;
        Some(now.saturating_sub(at)).filter(|gap| *gap <= DELAY_MAX * 2)
    }

    fn raise(&mut self, length: Duration, now: MonotonicTime) {
        self.back_off = (length.max(self.back_off(now)).min(DELAY_MAX), now);
    }

    /// Records a renewal by the current writer. Returns true for a false alarm: the lease had expired although the writer is
    /// alive.
    pub(crate) fn record_renewal(&mut self, epoch: VolumeEpoch, lease: Duration, now: MonotonicTime) -> bool {
        let gap = self.gap(epoch, now).unwrap_or_default();
        self.renewed = Some((epoch, now));
        if gap >= lease * 4 / 5 {
            self.raise(gap * 3, now);
        }
        gap >= lease
    }

    /// Records a renewal attempt by a writer that was already replaced. Returns true if the failover was
    /// unnecessary because the writer was only slow. On an idle machine it returns false: the writer must
    /// have been paused or partitioned.
    pub(crate) fn record_fenced_renewal(
        &mut self,
        epoch: VolumeEpoch,
        is_overloaded: bool,
        now: MonotonicTime,
    ) -> bool {
        let gap = self.gap(epoch, now).filter(|_| is_overloaded || !self.back_off(now).is_zero());
        gap.inspect(|gap| self.raise((*gap * 3).max(self.back_off(now) * 2), now)).is_some()
    }

    /// Records that a storage node saw the writer of `epoch` advance its VDL at time `at`. This postpones
    /// failover for 3/5 of a lease, which is short enough not to delay the replacement of a dead writer.
    pub(crate) fn record_commit_report(&mut self, epoch: VolumeEpoch, lease: Duration, at: MonotonicTime) {
        self.protected = self.protected.max(Some((epoch, at + lease * 3 / 5)));
    }

    /// Returns when the writer of `epoch`, whose lease expired at `lapsed`, is considered dead.
    pub(crate) fn lost_at(&self, epoch: VolumeEpoch, lapsed: MonotonicTime) -> MonotonicTime {
        let protected = self.protected.filter(|(known, _)| *known == epoch);
        let silent = protected.map_or(lapsed, |(_, until)| until.max(lapsed));
        silent + self.back_off(silent)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const E: VolumeEpoch = VolumeEpoch(4);
    const LEASE: Duration = Duration::from_millis(500);

    fn ms(ms: u64) -> Duration {
        Duration::from_millis(ms)
    }

    /// Runs the probe `count` times with the given lateness, and returns the resulting time.
    fn probe(
        scheduling: &mut SchedulingDelay,
        mut now: MonotonicTime,
        count: u32,
        lateness: Duration,
    ) -> MonotonicTime {
        for _ in 0..count {
            now += PROBE + lateness;
            scheduling.record_probe(lateness, now);
        }
        now
    }

    #[test]
    fn overload_lengthens_timeouts_until_it_ends() {
        let mut scheduling = SchedulingDelay::default();
        let now = probe(&mut scheduling, ms(0), 100, ms(10));
        assert_eq!(scheduling.failover_grace_until(now), now);
        let now = probe(&mut scheduling, now, 4, ms(80));
        assert_eq!(scheduling.failover_grace_until(now), now + ms(2000));
        let now = probe(&mut scheduling, now, 4, ms(2000));
        assert_eq!(scheduling.allowance(), DELAY_MAX);
        probe(&mut scheduling, now, 200, ms(0));
        assert_eq!(scheduling.allowance(), ms(0));
    }

    #[test]
    fn a_pause_of_this_process_is_not_blamed_on_others() {
        let mut scheduling = SchedulingDelay::default();
        assert!(scheduling.may_start_election(), "a new group needs an election");
        scheduling.leader_heard();
        let now = probe(&mut scheduling, ms(0), 1, ms(5000));
        assert!(!scheduling.may_start_election());
        assert_eq!(scheduling.failover_grace_until(ms(500)), now + CATCH_UP);
        assert_eq!(scheduling.failover_grace_until(now + ms(400)), now + ms(400), "one pause is no overload");
        probe(&mut scheduling, now, 19, ms(0));
        assert!(scheduling.may_start_election());
    }

    #[test]
    fn an_overloaded_follower_waits_longer_for_its_leader_but_not_for_ever() {
        let mut scheduling = SchedulingDelay::default();
        scheduling.leader_heard();
        let now = probe(&mut scheduling, ms(0), 60, ms(200));
        assert!(!scheduling.may_start_election());
        probe(&mut scheduling, now, 40, ms(200));
        assert!(scheduling.may_start_election());
    }

    #[test]
    fn a_false_alarm_causes_a_back_off_that_fades() {
        let mut record = WriterRecord::default();
        assert!(!record.record_renewal(E, LEASE, ms(1000)) && !record.record_renewal(E, LEASE, ms(1250)));
        assert_eq!(record.lost_at(E, ms(1750)), ms(1750));
        assert!(!record.record_renewal(E, LEASE, ms(1700)), "it was late, but in time");
        assert_eq!(record.lost_at(E, ms(2200)), ms(2200 + 1350));
        assert!(record.record_renewal(E, LEASE, ms(2700)));
        assert_eq!(record.lost_at(E, ms(3200)), ms(3200 + 3000));
        assert_eq!(record.lost_at(VolumeEpoch(5), ms(70_000)), ms(70_000 + 1500));
        assert!(!record.record_renewal(E, LEASE, ms(300_000)), "an outage is no overload");
        assert_eq!(record.lost_at(E, ms(300_500)), ms(300_500));
    }

    #[test]
    fn a_replaced_writer_that_returns_is_a_false_alarm_only_under_overload() {
        let mut record = WriterRecord::default();
        record.record_renewal(E, LEASE, ms(1000));
        assert!(!record.record_fenced_renewal(E, false, ms(2000)));
        assert_eq!(record.lost_at(VolumeEpoch(5), ms(3000)), ms(3000));
        assert!(record.record_fenced_renewal(E, true, ms(2000)));
        assert_eq!(record.lost_at(VolumeEpoch(5), ms(3000)), ms(6000));
    }

    #[test]
    fn a_writer_that_commits_is_kept_and_a_dead_one_no_longer_than_its_lease() {
        let mut record = WriterRecord::default();
        // The writer dies just before its next renewal is due.
        record.record_commit_report(E, LEASE, LEASE / 3);
        assert_eq!(record.lost_at(E, LEASE), LEASE);
        record.record_commit_report(E, LEASE, ms(9000));
        record.record_commit_report(VolumeEpoch(3), LEASE, ms(9900));
        assert_eq!(record.lost_at(E, LEASE), ms(9300));
        assert_eq!(record.lost_at(VolumeEpoch(5), LEASE), LEASE);
    }
}
