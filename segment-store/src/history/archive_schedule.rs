//! Pure scheduling logic for archiving: whether this segment is its group's keeper (the copy that archives), when it writes a run,
//! and when it takes over from another keeper.
//!
//! The newest list in the archive names the keeper. Any full segment may publish the next list and so become the keeper, and the
//! archive ensures that only one succeeds ([`sextant_history::list::publish`]). An unnecessary takeover therefore costs one list
//! and never loses log.
//!
//! Invariants:
//! - A segment archives only if it published the newest list, or read that the list names it.
//! - A segment takes over when the keeper is down or has left the group. It takes over from a running keeper only if the archived
//!   LSN has stalled despite pending log while the archive was reachable. During an archive outage no keeper could advance it.
//!   The exception is a keeper that lacks the log ([`super::takeover`]).
//! - A takeover discards the run in progress. Each new keeper therefore gets a whole timeout, and after
//!   repeated takeovers without progress ever more time, until a run fits.
//! - A segment whose log does not reach back to the archived LSN would leave a gap in the archive, so it lets
//!   the others take over first.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::VecDeque;
use std::time::Duration;

use sextant_history::list::{NewestVersion, RunList};
use sextant_redo::{Lsn, NodeId, PageId};

/// A run is written once this many bytes of log have accumulated.
pub(crate) const RUN_BYTES: u64 = 32 << 20;
/// A run is written at the latest when its oldest log is this old. Log should be archived within a minute, and the remaining time
/// is for writing the run, or for another segment to take over.
pub(crate) const RUN_TIME: Duration = Duration::from_secs(45);
/// The pause between the runs of a sweep that can wait.
const SWEEP_PAUSE: Duration = Duration::from_secs(15);
/// How long the archived LSN must stall before another segment takes over from a running keeper.
pub(crate) const STALL_TIMEOUT: Duration = Duration::from_secs(180);
/// The shorter [`STALL_TIMEOUT`] that applies while a client waits for a small amount of log to be archived.
/// A healthy archiving node would do that at once.
const AWAITED: Duration = Duration::from_secs(10);
/// How long a keeper is left alone after 0, 1, 2 and more takeovers that archived nothing, in seconds.
const TENURES_S: [u64; 6] = [0, 0, 20, 80, 320, 1280];
/// A backlog below this size counts as small.
pub(crate) const SMALL_BACKLOG_BYTES: u64 = 256 << 10;
/// The granularity of log arrival times.
const ARRIVAL_STEP: Duration = Duration::from_secs(5);
/// The maximum number of arrival times to remember.
const ARRIVALS_MAX: usize = 64;
/// How often the archive's run list is reread while this node retains a lot of log that may already be
/// archived.
const PRESSED: Duration = Duration::from_secs(10);
/// How often it is reread, or a run is written, while this node needs the space of that log.
const URGENT: Duration = Duration::from_millis(500);
/// A list that was read within this time is assumed to be the newest.
const FRESH: Duration = Duration::from_secs(15);
/// The maximum backoff after failures.
const PAUSE_MAX: Duration = Duration::from_secs(10);
/// The maximum backoff after failures while a client waits for the archive.
const PAUSE_AWAITED: Duration = Duration::from_secs(1);

/// A summary of a group's newest archive list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ListSummary {
    /// The list's number.
    pub(crate) number: u64,
    /// The node that published the list, and so archives the group.
    pub(crate) keeper: NodeId,
    /// The LSN of the last archived record.
    pub(crate) archived: Lsn,
    /// The page at which the next run continues the sweep, a pass that archives an image of every page. `None` while no sweep is
    /// due.
    pub(crate) sweeps_from: Option<PageId>,
    /// Whether nothing can be restored until an image of every page has been archived (a sweep). If so, runs
    /// are written without waiting for log.
    pub(crate) needs_sweep: bool,
}

impl ListSummary {
    pub(crate) fn of(NewestVersion { number, document: list }: &NewestVersion<RunList>) -> ListSummary {
        let needs_sweep = list.restorable_from_lsn().is_none();
        let sweeps_from = list.sweeping.map(|sweep| sweep.next).or(needs_sweep.then_some(PageId(0)));
        ListSummary {
            number: *number,
            keeper: list.keeper,
            archived: list.archived,
            sweeps_from,
            needs_sweep,
        }
    }
}

/// A segment's view of the log that may not be archived yet.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Backlog {
    /// The LSN after which this node still has all of the segment's log.
    pub(crate) log_start: Lsn,
    /// The bytes of durable log that are not archived yet. Counting stops at [`RUN_BYTES`] on the archiving
    /// node (keeper) and at [`SMALL_BACKLOG_BYTES`] on other nodes.
    pub(crate) bytes: u64,
    /// The LSN up to which log may be archived.
    pub(crate) end: Lsn,
    /// Whether the node that archives this group is down, has left the group, or was found to lack the log.
    pub(crate) is_keeper_gone: bool,
    /// Whether this node retains much log only for the archive.
    pub(crate) holds_much_log: bool,
    /// Whether the backlog begins in a log file that is retained only for the archive.
    pub(crate) is_released: bool,
    /// Whether appends may soon have to wait for a log file that is retained only for the archive.
    pub(crate) needs_space: bool,
    /// Whether a client is waiting for the backlog to be archived.
    pub(crate) is_wanted: bool,
    /// Whether the node has capacity for a sweep that can wait.
    pub(crate) can_sweep: bool,
}

impl Backlog {
    /// Whether the node may soon free this log although it is not archived, which would leave a gap.
    pub(crate) fn is_pressed(&self) -> bool {
        self.needs_space || self.holds_much_log && self.is_released
    }
}

/// The next archiving step for a segment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ArchiveStep {
    /// Do nothing for now.
    Idle,
    /// Read the newest list.
    ReadList,
    /// Take over archiving for the group by publishing the next run list.
    Claim {
        /// The LSN after which the next run starts. If it is above the archived LSN, the archive gets a gap.
        from: Lsn,
    },
    /// Archive the backlog as a run.
    Run,
}

/// The archiving schedule of one segment. Times are by the host's clock.
#[derive(Debug, Clone)]
pub(crate) struct ArchiveSchedule {
    me: NodeId,
    /// The newest list as last read or published, or `None` if there was none.
    known: Option<ListSummary>,
    /// Whether this group should already have a run list in the archive. If so, a missing list means that
    /// archive data was lost.
    expects_list: bool,
    /// Whether `known` can be trusted: since it was read, no step has failed and no other node was found to
    /// have published first.
    is_sure: bool,
    asked_at: Duration,
    /// When `known` became the newest list.
    listed_at: Duration,
    /// The number of takeovers since the archived LSN last advanced, and when the last one was seen.
    takeovers: (usize, Duration),
    /// The time since which log has been waiting without the archived LSN advancing.
    behind_since: Option<Duration>,
    /// Since when a client has been waiting for the backlog.
    awaited_since: Option<Duration>,
    /// The arrival time and end LSN of log that is not known to be archived, oldest first.
    arrivals: VecDeque<(Duration, Lsn)>,
    failures: u32,
    failed_at: Duration,
    /// The segment's log start and end LSNs when it last had no archiving work. It stays idle while they are
    /// unchanged.
    settled: Option<(Lsn, Lsn)>,
}

impl ArchiveSchedule {
    /// Creates the schedule for node `me`, which has not read any list yet.
    pub(crate) fn new(me: NodeId) -> ArchiveSchedule {
        let (known, behind_since, awaited_since, arrivals) = (None, None, None, VecDeque::new());
        let (asked_at, failed_at) = (Duration::ZERO, Duration::ZERO);
        ArchiveSchedule {
            me,
            known,
            expects_list: false,
            is_sure: false,
            asked_at,
            listed_at: Duration::ZERO,
            takeovers: (0, Duration::ZERO),
            behind_since,
            awaited_since,
            arrivals,
            failures: 0,
            failed_at,
            settled: None,
        }
    }

    /// Like [`ArchiveSchedule::new`], but after a restart, for a group that should already have a run list in
    /// the archive.
    pub(crate) fn resumed(me: NodeId) -> ArchiveSchedule {
        ArchiveSchedule { expects_list: true, ..ArchiveSchedule::new(me) }
    }

    /// Whether the group should have a run list in the archive, but none was found.
    pub(crate) fn is_folder_lost(&self) -> bool {
        self.expects_list && self.is_sure && self.known.is_none()
    }

    /// Whether a step has failed and none has succeeded since.
    pub(crate) fn is_failing(&self) -> bool {
        self.failures > 0
    }

    /// Returns the newest list that this segment knows of.
    pub(crate) fn known(&self) -> Option<ListSummary> {
        self.known
    }

    /// Whether this node published the newest known list.
    pub(crate) fn is_keeper(&self) -> bool {
        self.known.is_some_and(|known| known.keeper == self.me)
    }

    /// Returns the arrival time of the oldest log that is not known to be archived.
    pub(crate) fn unarchived_since(&self) -> Option<Duration> {
        self.arrivals.front().map(|(at, _)| *at)
    }

    /// Returns the age of the oldest log that is not known to be archived.
    pub(crate) fn lag(&self, now: Duration) -> Duration {
        elapsed(self.unarchived_since(), now)
    }

    /// Whether the keeper has had its time, so that it may be replaced for any reason.
    fn may_take_over(&self, now: Duration) -> bool {
        let (count, at) = self.takeovers;
        now >= at + Duration::from_secs(TENURES_S[count.min(TENURES_S.len() - 1)])
    }

    fn note_backlog(&mut self, now: Duration, copy: &Backlog) {
        if copy.bytes == 0 {
            (self.behind_since, self.awaited_since) = (None, None);
            return self.arrivals.clear();
        }
        self.behind_since.get_or_insert(now);
        self.awaited_since = copy.is_wanted.then(|| self.awaited_since.unwrap_or(now));
        let is_full = self.arrivals.len() >= ARRIVALS_MAX;
        match self.arrivals.back_mut() {
            Some((at, end)) if is_full || now < *at + ARRIVAL_STEP || *end >= copy.end => *end = copy.end,
            _ => self.arrivals.push_back((now, copy.end)),
        }
    }

    /// Decides the next archiving step.
    pub(crate) fn next(&mut self, now: Duration, copy: &Backlog) -> ArchiveStep {
        let next = self.decide(now, copy);
        let has_work = |known: ListSummary| {
            known.needs_sweep
                || (known.keeper == self.me
                    && (copy.log_start > known.archived || known.sweeps_from.is_some()))
        };
        let is_done = copy.bytes == 0 && self.failures == 0 && !self.known.is_some_and(has_work);
        self.settled = (next == ArchiveStep::Idle && is_done).then_some((copy.log_start, copy.end));
        next
    }

    /// Whether a segment with these log start and end LSNs has no archiving work, now or on a timer.
    pub(crate) fn is_settled(&self, log_start: Lsn, end: Lsn) -> bool {
        self.settled == Some((log_start, end))
    }

    fn decide(&mut self, now: Duration, copy: &Backlog) -> ArchiveStep {
        self.note_backlog(now, copy);
        let longest = if copy.is_wanted { PAUSE_AWAITED } else { PAUSE_MAX };
        if self.failures > 0
            && now < self.failed_at + Duration::from_secs(1 << (self.failures - 1).min(6)).min(longest)
        {
            return ArchiveStep::Idle;
        }
        if !self.is_sure {
            return ArchiveStep::ReadList;
        }
        let Some(known) = self.known else {
            let is_empty = copy.bytes == 0 && copy.log_start == Lsn::ZERO;
            return if is_empty { ArchiveStep::Idle } else { ArchiveStep::Claim { from: copy.log_start } };
        };
        let reaches_back = copy.log_start <= known.archived;
        if known.keeper == self.me && reaches_back {
            let is_awaited = copy.is_wanted && copy.bytes > 0;
            let ends =
                copy.bytes >= RUN_BYTES || self.lag(now) >= RUN_TIME || known.needs_sweep || is_awaited;
            let sweeps = known.sweeps_from.is_some() && copy.can_sweep && now >= self.listed_at + SWEEP_PAUSE;
            let is_at_risk = copy.is_pressed() && copy.bytes > 0 && now >= self.listed_at + URGENT;
            return if ends || sweeps || is_at_risk { ArchiveStep::Run } else { ArchiveStep::Idle };
        }
        let is_awaited = copy.bytes < SMALL_BACKLOG_BYTES && elapsed(self.awaited_since, now) >= AWAITED;
        // There is no need to reread the run list before taking over: publishing the next list fails if ours
        // is outdated.
        let is_needed = (copy.bytes > 0 || known.needs_sweep) && (copy.is_keeper_gone || is_awaited);
        let (lag, since_asked) = (elapsed(self.behind_since, now), now.saturating_sub(self.asked_at));
        let stands_still = if reaches_back { STALL_TIMEOUT } else { 2 * STALL_TIMEOUT };
        let is_stalled = lag >= stands_still && since_asked < FRESH;
        if (reaches_back && is_needed || is_stalled) && self.may_take_over(now) {
            return ArchiveStep::Claim { from: known.archived.max(copy.log_start) };
        }
        let usual = if copy.holds_much_log { PRESSED } else { STALL_TIMEOUT };
        let ask_again = if copy.is_pressed() { URGENT } else { usual };
        if lag >= ask_again && since_asked >= ask_again { ArchiveStep::ReadList } else { ArchiveStep::Idle }
    }

    /// Records the newest list, which was just read or published.
    pub(crate) fn on_newest(&mut self, now: Duration, newest: Option<ListSummary>) {
        let archived = |known: Option<ListSummary>| known.map(|known| known.archived);
        // Restart the stall timer after progress, and after failures: no node can archive while the archive
        // is unreachable.
        if archived(newest) != archived(self.known) || self.failures > 0 {
            self.behind_since = None;
        }
        if archived(newest) != archived(self.known) {
            self.takeovers.0 = 0;
        } else if newest.map(|list| list.keeper) != self.known.map(|list| list.keeper) {
            (self.behind_since, self.takeovers) = (None, (self.takeovers.0 + 1, now));
        }
        if newest.map(|list| list.number) != self.known.map(|list| list.number) || self.failures > 0 {
            (self.awaited_since, self.listed_at) = (None, now);
        }
        self.arrivals.retain(|(_, end)| Some(*end) > archived(newest));
        (self.known, self.is_sure, self.asked_at, self.failures) = (newest, true, now, 0);
        self.expects_list |= newest.is_some();
        self.settled = None;
    }

    /// Records that another node published the next list first.
    pub(crate) fn on_lost_race(&mut self) {
        (self.is_sure, self.settled) = (false, None);
    }

    /// Records that a step failed with an unknown outcome.
    pub(crate) fn on_failure(&mut self, now: Duration) {
        (self.is_sure, self.settled) = (false, None);
        self.failed_at = now;
        self.failures += 1;
    }
}

fn elapsed(since: Option<Duration>, now: Duration) -> Duration {
    since.map_or(Duration::ZERO, |since| now.saturating_sub(since))
}

#[cfg(test)]
mod tests {
    use super::*;

    const ME: NodeId = NodeId(1);
    const OTHER: NodeId = NodeId(2);

    fn at(seconds: u64) -> Duration {
        Duration::from_secs(seconds)
    }

    fn list(keeper: NodeId, archived: u64) -> Option<ListSummary> {
        let (sweeps_from, needs_sweep) = (None, false);
        Some(ListSummary { number: 1, keeper, archived: Lsn(archived), sweeps_from, needs_sweep })
    }

    /// Returns a backlog with log from `log_start`, of which `bytes` are not archived.
    fn copy(log_start: u64, bytes: u64) -> Backlog {
        Backlog { log_start: Lsn(log_start), bytes, end: Lsn(90), ..Backlog::default() }
    }

    /// Returns a schedule that read this list at second 0.
    fn new_schedule(newest: Option<ListSummary>) -> ArchiveSchedule {
        let mut schedule = ArchiveSchedule::new(ME);
        assert_eq!(schedule.next(at(0), &copy(0, 0)), ArchiveStep::ReadList);
        schedule.on_newest(at(0), newest);
        schedule
    }

    /// Polls once per second starting at `from`, and returns the first step other than `Idle`, with its time.
    fn first_step(schedule: &mut ArchiveSchedule, from: u64, copy: &Backlog) -> (u64, ArchiveStep) {
        let step = |second| (second, schedule.next(at(second), copy));
        (from..from + 10_000)
            .map(step)
            .find(|(_, next)| *next != ArchiveStep::Idle)
            .expect("it does something")
    }

    #[test]
    fn where_there_is_no_list_whoever_has_log_makes_the_first() {
        let mut schedule = new_schedule(None);
        assert_eq!(schedule.next(at(1), &copy(0, 0)), ArchiveStep::Idle, "an empty group has no history");
        assert_eq!(schedule.next(at(2), &copy(0, 1)), ArchiveStep::Claim { from: Lsn(0) });
        // The volume was written before archiving was enabled, and is idle now.
        assert_eq!(schedule.next(at(3), &copy(70, 0)), ArchiveStep::Claim { from: Lsn(70) });
        schedule.on_lost_race();
        assert_eq!(schedule.next(at(3), &copy(70, 0)), ArchiveStep::ReadList);
    }

    #[test]
    fn a_missing_list_is_a_loss_only_if_there_was_one() {
        assert!(!new_schedule(None).is_folder_lost());
        for mut schedule in [new_schedule(list(OTHER, 50)), ArchiveSchedule::resumed(ME)] {
            assert!(!schedule.is_folder_lost());
            schedule.on_newest(at(1), None);
            assert!(schedule.is_folder_lost());
            schedule.on_newest(at(2), list(ME, 0));
            assert!(!schedule.is_folder_lost());
        }
    }

    #[test]
    fn a_copy_is_settled_only_while_the_archive_lacks_nothing() {
        let mut keeper = new_schedule(list(ME, 90));
        assert_eq!(keeper.next(at(1), &copy(40, 0)), ArchiveStep::Idle);
        assert!(keeper.is_settled(Lsn(40), Lsn(90)) && !keeper.is_settled(Lsn(40), Lsn(91)));
        assert_eq!(keeper.next(at(2), &copy(40, 1)), ArchiveStep::Idle);
        assert!(!keeper.is_settled(Lsn(40), Lsn(90)), "a run is due later");
        keeper.next(at(3), &copy(40, 0));
        keeper.on_failure(at(4));
        assert!(!keeper.is_settled(Lsn(40), Lsn(90)));
    }

    #[test]
    fn a_run_ends_by_size_or_time_or_at_once_for_the_first_sweep() {
        let mut keeper = new_schedule(list(ME, 50));
        assert_eq!(first_step(&mut keeper, 5, &copy(40, 9)), (50, ArchiveStep::Run));
        keeper.on_newest(at(66), list(ME, 90));
        assert_eq!(keeper.next(at(67), &copy(40, RUN_BYTES - 1)), ArchiveStep::Idle);
        assert_eq!(keeper.next(at(68), &copy(40, RUN_BYTES)), ArchiveStep::Run);
        keeper.on_newest(at(69), list(ME, 110));
        assert_eq!(
            keeper.next(at(70), &Backlog { is_wanted: true, ..copy(40, 0) }),
            ArchiveStep::Idle,
            "there is nothing"
        );
        assert_eq!(keeper.next(at(70), &Backlog { is_wanted: true, ..copy(40, 1) }), ArchiveStep::Run);
        keeper.on_newest(at(70), list(ME, 120).map(|known| ListSummary { needs_sweep: true, ..known }));
        assert_eq!(keeper.next(at(70), &copy(40, 0)), ArchiveStep::Run);
    }

    #[test]
    fn another_copy_takes_over_when_the_archived_point_stands_still() {
        let (mut follower, log) = (new_schedule(list(OTHER, 50)), copy(40, 1));
        // An hour without new log does not count as a stall.
        assert_eq!(follower.next(at(3600), &copy(40, 0)), ArchiveStep::Idle);
        assert_eq!(first_step(&mut follower, 3601, &log), (3781, ArchiveStep::ReadList));
        follower.on_newest(at(3781), list(OTHER, 60));
        assert_eq!(first_step(&mut follower, 3782, &log), (3962, ArchiveStep::ReadList), "the keeper lives");
        follower.on_newest(at(3962), list(OTHER, 60));
        assert_eq!(follower.next(at(3963), &log), ArchiveStep::Claim { from: Lsn(60) });
        follower.on_newest(at(3963), list(ME, 60));
        assert_eq!(follower.next(at(3964), &log), ArchiveStep::Run, "there is much to catch up with");
    }

    #[test]
    fn another_copy_takes_over_from_a_dead_keeper_within_the_minute() {
        let (mut follower, log) = (new_schedule(list(OTHER, 50)), copy(40, 1));
        assert_eq!(follower.next(at(1), &log), ArchiveStep::Idle);
        let gone = Backlog { is_keeper_gone: true, ..log };
        assert_eq!(
            follower.next(at(40), &Backlog { log_start: Lsn(70), ..gone }),
            ArchiveStep::Idle,
            "that would leave a gap"
        );
        assert_eq!(follower.next(at(40), &gone), ArchiveStep::Claim { from: Lsn(50) });
        follower.on_newest(at(40), list(ME, 50));
        assert_eq!(
            first_step(&mut follower, 40, &log),
            (46, ArchiveStep::Run),
            "the log is as old as it was"
        );
    }

    #[test]
    fn a_keeper_that_lets_somebody_wait_for_little_log_is_replaced() {
        let wanted = |bytes| Backlog { is_wanted: true, ..copy(40, bytes) };
        assert_eq!(
            first_step(&mut new_schedule(list(OTHER, 50)), 1, &wanted(1)),
            (11, ArchiveStep::Claim { from: Lsn(50) })
        );
        assert_eq!(
            first_step(&mut new_schedule(list(OTHER, 50)), 1, &wanted(SMALL_BACKLOG_BYTES)),
            (181, ArchiveStep::ReadList)
        );
    }

    /// Lets four copies compete after their keeper has stopped. Returns the takeovers until a run is listed.
    fn takeovers_until_a_run(log: &Backlog, run_s: u64) -> u64 {
        let mut newest = list(NodeId(9), 50).expect("a list");
        // Each copy has the second at which its run ends, if it is writing one.
        let mut copies = [1, 2, 3, 4].map(|node| (ArchiveSchedule::new(NodeId(node)), None::<u64>));
        for second in 0..10_000 {
            for (schedule, run_ends) in &mut copies {
                let is_current = schedule.known() == Some(newest);
                if run_ends.take_if(|end| *end <= second).is_some() {
                    if is_current {
                        return newest.number - 1;
                    }
                    schedule.on_lost_race();
                }
                match run_ends.map_or_else(|| schedule.next(at(second), log), |_| ArchiveStep::Idle) {
                    ArchiveStep::Idle => {}
                    ArchiveStep::Run => *run_ends = Some(second + run_s),
                    ArchiveStep::ReadList => schedule.on_newest(at(second), Some(newest)),
                    ArchiveStep::Claim { .. } if is_current => {
                        newest = ListSummary { number: newest.number + 1, keeper: schedule.me, ..newest };
                        schedule.on_newest(at(second), Some(newest));
                    }
                    ArchiveStep::Claim { .. } => schedule.on_lost_race(),
                }
            }
        }
        panic!("no run after {} takeovers", newest.number);
    }

    #[test]
    fn copies_stop_taking_over_from_each_other() {
        let log = Backlog { holds_much_log: true, ..copy(40, 1) };
        assert_eq!(takeovers_until_a_run(&log, 100), 1);
        for log in [log, Backlog { is_wanted: true, ..log }, Backlog { is_keeper_gone: true, ..log }] {
            for run_s in [5, 30, 400] {
                assert!(takeovers_until_a_run(&log, run_s) <= 20, "{log:?}, runs of {run_s} s");
            }
        }
    }

    #[test]
    fn who_lacks_log_lets_the_others_go_first_and_leaves_a_gap() {
        for keeper in [ME, OTHER] {
            let (mut schedule, log) = (new_schedule(list(keeper, 50)), copy(70, 1));
            assert_eq!(first_step(&mut schedule, 1, &log), (181, ArchiveStep::ReadList));
            schedule.on_newest(at(181), list(keeper, 50));
            assert_eq!(first_step(&mut schedule, 182, &log), (361, ArchiveStep::ReadList));
            schedule.on_newest(at(361), list(keeper, 50));
            assert_eq!(schedule.next(at(362), &log), ArchiveStep::Claim { from: Lsn(70) });
        }
    }

    #[test]
    fn nobody_takes_over_because_the_archive_was_away() {
        let (mut follower, log) = (new_schedule(list(OTHER, 50)), copy(40, 1));
        assert_eq!(first_step(&mut follower, 1, &log), (181, ArchiveStep::ReadList));
        let (mut now, mut pauses) = (181, Vec::new());
        for _ in 0..9 {
            follower.on_failure(at(now));
            let (next, step) = first_step(&mut follower, now, &log);
            assert_eq!(step, ArchiveStep::ReadList);
            pauses.push(next - now);
            now = next;
        }
        assert_eq!(pauses, [1, 2, 4, 8, 10, 10, 10, 10, 10]);
        follower.on_newest(at(now), list(OTHER, 50));
        assert_eq!(first_step(&mut follower, now + 1, &log), (now + 181, ArchiveStep::ReadList));
    }

    #[test]
    fn a_node_that_needs_the_space_rereads_the_list_within_a_second() {
        let log = Backlog { needs_space: true, ..copy(40, 1) };
        assert_eq!(first_step(&mut new_schedule(list(OTHER, 50)), 1, &log), (2, ArchiveStep::ReadList));
    }

    #[test]
    fn a_keeper_that_needs_the_space_archives_within_a_second() {
        let log = Backlog { needs_space: true, ..copy(40, 1) };
        assert_eq!(first_step(&mut new_schedule(list(ME, 50)), 0, &log), (1, ArchiveStep::Run));
        for (is_released, second) in [(true, 1), (false, 45)] {
            let log = Backlog { holds_much_log: true, is_released, ..copy(40, 1) };
            assert_eq!(first_step(&mut new_schedule(list(ME, 50)), 0, &log), (second, ArchiveStep::Run));
        }
    }

    #[test]
    fn who_holds_much_log_asks_often_and_takes_over_no_sooner() {
        let mut follower = new_schedule(list(OTHER, 50));
        let log = Backlog { holds_much_log: true, ..copy(40, 1) };
        let (mut now, mut pauses) = (1, Vec::new());
        let taken_over = loop {
            match first_step(&mut follower, now, &log) {
                (second, ArchiveStep::ReadList) => {
                    pauses.push(second - now);
                    follower.on_newest(at(second), list(OTHER, 50));
                    now = second;
                }
                other => break other,
            }
        };
        assert!(pauses.len() > 10 && pauses.iter().all(|pause| *pause <= PRESSED.as_secs()), "{pauses:?}");
        assert_eq!(taken_over, (181, ArchiveStep::Claim { from: Lsn(50) }));
    }
}
