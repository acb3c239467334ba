//! What a copy does for the history of its group: whether it is the keeper, when a run ends, when it takes over. Pure.
//!
//! The newest list in the archive names the keeper. Any full copy may make the next list and be the keeper from then on; that
//! only one of them does is the archive's doing ([`sextant_history::list::publish`]). So a copy that takes over by mistake costs
//! a list, and never log.
//!
//! What must hold:
//! - who archives has made the newest list, or read that it is its own;
//! - a copy takes over when the keeper is down or has left the group. From a keeper that lives it takes over only where the archived
//!   point has stood still although there was log above it, while the archive answered: else nobody could have moved it;
//! - log that no copy has any more leaves a gap. So a copy whose log does not reach back lets the others go first.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::VecDeque;
use std::time::Duration;

use sextant_redo::{Lsn, NodeId, PageId};

/// A run ends when it has so many bytes of log...
pub(crate) const RUN_BYTES: u64 = 32 << 20;
/// ...or its oldest log is so old. The rest of the promised minute is for writing it, or for another copy to take over.
pub(crate) const RUN_TIME: Duration = Duration::from_secs(45);
/// How long the archived point stands still before another copy takes over from a keeper that lives.
pub(crate) const STANDS_STILL: Duration = Duration::from_secs(180);
/// The same while somebody waits for little log, which a keeper that works archives at once.
const AWAITED: Duration = Duration::from_secs(10);
/// Less log than this is little.
pub(crate) const LITTLE_BYTES: u64 = 256 << 10;
/// Log that comes within this time counts as equally old.
const ARRIVAL_STEP: Duration = Duration::from_secs(5);
/// Times of arrival that are remembered.
const ARRIVALS_MAX: usize = 64;
/// Between two looks at the list while much log is held for want of knowing what is archived.
const PRESSED: Duration = Duration::from_secs(10);
/// A list that was read so lately is the newest one, as far as one can know.
const FRESH: Duration = Duration::from_secs(15);
/// Between two attempts, once some have failed.
const PAUSE_MAX: Duration = Duration::from_secs(10);
/// The same while somebody waits.
const PAUSE_AWAITED: Duration = Duration::from_secs(1);

/// What a copy knows of its group's newest list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Known {
    /// The list's number.
    pub(crate) number: u64,
    /// The node that made it.
    pub(crate) keeper: NodeId,
    /// The last record that is in a run.
    pub(crate) archived: Lsn,
    /// From which page on the next run has images of all pages; `None` while no sweep is due.
    pub(crate) sweeps_from: Option<PageId>,
    /// No page of before can be had until a sweep has come round: that is not to wait for log.
    pub(crate) needs_sweep: bool,
}

/// Log that the archive may lack, as a copy has it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Backlog {
    /// Every live record above it is in the log here.
    pub(crate) log_start: Lsn,
    /// Bytes of log above the archived point that nothing can void any more. They are counted up to [`RUN_BYTES`], and by who is
    /// no keeper up to [`LITTLE_BYTES`].
    pub(crate) bytes: u64,
    /// Where that log ends.
    pub(crate) end: Lsn,
    /// The keeper that is known is down, or has left the group.
    pub(crate) is_keeper_gone: bool,
    /// Much log is kept here for the archive alone.
    pub(crate) is_pressed: bool,
    /// Somebody waits for what there is.
    pub(crate) is_wanted: bool,
}

/// What to do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Next {
    /// Nothing now.
    Rest,
    /// Read the newest list.
    Ask,
    /// Make the next list, as the keeper. The next run begins at `from`: behind a gap, where that is above the archived point.
    Claim {
        /// See there.
        from: Lsn,
    },
    /// Archive what there is.
    Run,
}

/// See the module. Times are the host's.
#[derive(Debug, Clone)]
pub(crate) struct Duty {
    me: NodeId,
    /// The newest list, as it was last read or made; `None` where there was none.
    known: Option<Known>,
    /// Nothing has happened since that would have another one be the newest.
    is_sure: bool,
    asked_at: Duration,
    /// Since when there has been log above the archived point.
    behind_since: Option<Duration>,
    /// Since when somebody has waited for that log.
    awaited_since: Option<Duration>,
    /// When log came that is not known to be archived, and up to which LSN. The oldest first.
    arrivals: VecDeque<(Duration, Lsn)>,
    failures: u32,
    failed_at: Duration,
    /// Where the copy's log began and ended when the archive last lacked nothing of it, and nothing else was due.
    settled: Option<(Lsn, Lsn)>,
}

impl Duty {
    /// That of node `me`, which has not read any list.
    pub(crate) fn new(me: NodeId) -> Duty {
        let (known, behind_since, awaited_since, arrivals) = (None, None, None, VecDeque::new());
        let (asked_at, failed_at) = (Duration::ZERO, Duration::ZERO);
        Duty {
            me,
            known,
            is_sure: false,
            asked_at,
            behind_since,
            awaited_since,
            arrivals,
            failures: 0,
            failed_at,
            settled: None,
        }
    }

    /// True from a failure until the next step that succeeds.
    pub(crate) fn is_failing(&self) -> bool {
        self.failures > 0
    }

    /// The newest list, as far as it is known.
    pub(crate) fn known(&self) -> Option<Known> {
        self.known
    }

    /// True when the newest list that is known was made here.
    pub(crate) fn is_keeper(&self) -> bool {
        self.known.is_some_and(|known| known.keeper == self.me)
    }

    /// When the oldest log came that the archive lacks, as far as is known here.
    pub(crate) fn unarchived_since(&self) -> Option<Duration> {
        self.arrivals.front().map(|(at, _)| *at)
    }

    /// How old that log is.
    pub(crate) fn lag(&self, now: Duration) -> Duration {
        elapsed(self.unarchived_since(), now)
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

    /// What to do now.
    pub(crate) fn next(&mut self, now: Duration, copy: &Backlog) -> Next {
        let next = self.decide(now, copy);
        let is_done =
            copy.bytes == 0 && self.failures == 0 && self.known.is_none_or(|known| !known.needs_sweep);
        self.settled = (next == Next::Rest && is_done).then_some((copy.log_start, copy.end));
        next
    }

    /// True when [`Duty::next`] would rest, at any time, for a copy whose log begins and ends there.
    pub(crate) fn is_settled(&self, log_start: Lsn, end: Lsn) -> bool {
        self.settled == Some((log_start, end))
    }

    fn decide(&mut self, now: Duration, copy: &Backlog) -> Next {
        self.note_backlog(now, copy);
        let longest = if copy.is_wanted { PAUSE_AWAITED } else { PAUSE_MAX };
        if self.failures > 0
            && now < self.failed_at + Duration::from_secs(1 << (self.failures - 1).min(6)).min(longest)
        {
            return Next::Rest;
        }
        if !self.is_sure {
            return Next::Ask;
        }
        let Some(known) = self.known else {
            let is_empty = copy.bytes == 0 && copy.log_start == Lsn::ZERO;
            return if is_empty { Next::Rest } else { Next::Claim { from: copy.log_start } };
        };
        let reaches_back = copy.log_start <= known.archived;
        if known.keeper == self.me && reaches_back {
            let is_awaited = copy.is_wanted && copy.bytes > 0;
            let ends =
                copy.bytes >= RUN_BYTES || self.lag(now) >= RUN_TIME || known.needs_sweep || is_awaited;
            return if ends { Next::Run } else { Next::Rest };
        }
        let is_awaited = copy.bytes < LITTLE_BYTES && elapsed(self.awaited_since, now) >= AWAITED;
        // A claim fails if the list that is known is not the newest one, so nothing has to be read first.
        if reaches_back && (copy.bytes > 0 || known.needs_sweep) && (copy.is_keeper_gone || is_awaited) {
            return Next::Claim { from: known.archived };
        }
        let (lag, since_asked) = (elapsed(self.behind_since, now), now.saturating_sub(self.asked_at));
        let stands_still = if reaches_back { STANDS_STILL } else { 2 * STANDS_STILL };
        if lag >= stands_still && since_asked < FRESH {
            return Next::Claim { from: known.archived.max(copy.log_start) };
        }
        let ask_again = if copy.is_pressed { PRESSED } else { STANDS_STILL };
        if lag >= ask_again && since_asked >= ask_again { Next::Ask } else { Next::Rest }
    }

    /// The newest list was read, or made here.
    pub(crate) fn on_newest(&mut self, now: Duration, newest: Option<Known>) {
        let archived = |known: Option<Known>| known.map(|known| known.archived);
        // While the archive did not answer nobody could move the point.
        if archived(newest) != archived(self.known) || self.failures > 0 {
            self.behind_since = None;
        }
        if newest.map(|list| list.number) != self.known.map(|list| list.number) || self.failures > 0 {
            self.awaited_since = None;
        }
        self.arrivals.retain(|(_, end)| Some(*end) > archived(newest));
        (self.known, self.is_sure, self.asked_at, self.failures) = (newest, true, now, 0);
        self.settled = None;
    }

    /// Another node has made the list that was to be made here.
    pub(crate) fn on_beaten(&mut self) {
        (self.is_sure, self.settled) = (false, None);
    }

    /// Something went wrong, and it is not known how far it came.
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

    fn list(keeper: NodeId, archived: u64) -> Option<Known> {
        let (sweeps_from, needs_sweep) = (None, false);
        Some(Known { number: 1, keeper, archived: Lsn(archived), sweeps_from, needs_sweep })
    }

    /// A copy with log from `log_start` on, of which so many bytes are not archived.
    fn copy(log_start: u64, bytes: u64) -> Backlog {
        Backlog { log_start: Lsn(log_start), bytes, end: Lsn(90), ..Backlog::default() }
    }

    /// A duty that has read this list at second 0.
    fn duty(newest: Option<Known>) -> Duty {
        let mut duty = Duty::new(ME);
        assert_eq!(duty.next(at(0), &copy(0, 0)), Next::Ask);
        duty.on_newest(at(0), newest);
        duty
    }

    /// What is done in each second from `from` on, up to the first that is not rest.
    fn first_step(duty: &mut Duty, from: u64, copy: &Backlog) -> (u64, Next) {
        let step = |second| (second, duty.next(at(second), copy));
        (from..from + 10_000).map(step).find(|(_, next)| *next != Next::Rest).expect("it does something")
    }

    #[test]
    fn where_there_is_no_list_whoever_has_log_makes_the_first() {
        let mut duty = duty(None);
        assert_eq!(duty.next(at(1), &copy(0, 0)), Next::Rest, "an empty group has no history");
        assert_eq!(duty.next(at(2), &copy(0, 1)), Next::Claim { from: Lsn(0) });
        // The volume is older than its history, and idle.
        assert_eq!(duty.next(at(3), &copy(70, 0)), Next::Claim { from: Lsn(70) });
        duty.on_beaten();
        assert_eq!(duty.next(at(3), &copy(70, 0)), Next::Ask);
    }

    #[test]
    fn a_copy_is_settled_only_while_the_archive_lacks_nothing() {
        let mut keeper = duty(list(ME, 90));
        assert_eq!(keeper.next(at(1), &copy(40, 0)), Next::Rest);
        assert!(keeper.is_settled(Lsn(40), Lsn(90)) && !keeper.is_settled(Lsn(40), Lsn(91)));
        assert_eq!(keeper.next(at(2), &copy(40, 1)), Next::Rest);
        assert!(!keeper.is_settled(Lsn(40), Lsn(90)), "a run is due later");
        keeper.next(at(3), &copy(40, 0));
        keeper.on_failure(at(4));
        assert!(!keeper.is_settled(Lsn(40), Lsn(90)));
    }

    #[test]
    fn a_run_ends_by_size_or_time_or_at_once_for_the_first_sweep() {
        let mut keeper = duty(list(ME, 50));
        assert_eq!(first_step(&mut keeper, 5, &copy(40, 9)), (50, Next::Run));
        keeper.on_newest(at(66), list(ME, 90));
        assert_eq!(keeper.next(at(67), &copy(40, RUN_BYTES - 1)), Next::Rest);
        assert_eq!(keeper.next(at(68), &copy(40, RUN_BYTES)), Next::Run);
        keeper.on_newest(at(69), list(ME, 110));
        assert_eq!(
            keeper.next(at(70), &Backlog { is_wanted: true, ..copy(40, 0) }),
            Next::Rest,
            "there is nothing"
        );
        assert_eq!(keeper.next(at(70), &Backlog { is_wanted: true, ..copy(40, 1) }), Next::Run);
        keeper.on_newest(at(70), list(ME, 120).map(|known| Known { needs_sweep: true, ..known }));
        assert_eq!(keeper.next(at(70), &copy(40, 0)), Next::Run);
    }

    #[test]
    fn another_copy_takes_over_when_the_archived_point_stands_still() {
        let (mut follower, log) = (duty(list(OTHER, 50)), copy(40, 1));
        // An hour without log is no standing still.
        assert_eq!(follower.next(at(3600), &copy(40, 0)), Next::Rest);
        assert_eq!(first_step(&mut follower, 3601, &log), (3781, Next::Ask));
        follower.on_newest(at(3781), list(OTHER, 60));
        assert_eq!(first_step(&mut follower, 3782, &log), (3962, Next::Ask), "the keeper lives");
        follower.on_newest(at(3962), list(OTHER, 60));
        assert_eq!(follower.next(at(3963), &log), Next::Claim { from: Lsn(60) });
        follower.on_newest(at(3963), list(ME, 60));
        assert_eq!(follower.next(at(3964), &log), Next::Run, "there is much to catch up with");
    }

    #[test]
    fn another_copy_takes_over_from_a_dead_keeper_within_the_minute() {
        let (mut follower, log) = (duty(list(OTHER, 50)), copy(40, 1));
        assert_eq!(follower.next(at(1), &log), Next::Rest);
        let gone = Backlog { is_keeper_gone: true, ..log };
        assert_eq!(
            follower.next(at(40), &Backlog { log_start: Lsn(70), ..gone }),
            Next::Rest,
            "that would leave a gap"
        );
        assert_eq!(follower.next(at(40), &gone), Next::Claim { from: Lsn(50) });
        follower.on_newest(at(40), list(ME, 50));
        assert_eq!(first_step(&mut follower, 40, &log), (46, Next::Run), "the log is as old as it was");
    }

    #[test]
    fn a_keeper_that_lets_somebody_wait_for_little_log_is_replaced() {
        let wanted = |bytes| Backlog { is_wanted: true, ..copy(40, bytes) };
        assert_eq!(
            first_step(&mut duty(list(OTHER, 50)), 1, &wanted(1)),
            (11, Next::Claim { from: Lsn(50) })
        );
        assert_eq!(first_step(&mut duty(list(OTHER, 50)), 1, &wanted(LITTLE_BYTES)), (181, Next::Ask));
    }

    #[test]
    fn who_lacks_log_lets_the_others_go_first_and_leaves_a_gap() {
        for keeper in [ME, OTHER] {
            let (mut duty, log) = (duty(list(keeper, 50)), copy(70, 1));
            assert_eq!(first_step(&mut duty, 1, &log), (181, Next::Ask));
            duty.on_newest(at(181), list(keeper, 50));
            assert_eq!(first_step(&mut duty, 182, &log), (361, Next::Ask));
            duty.on_newest(at(361), list(keeper, 50));
            assert_eq!(duty.next(at(362), &log), Next::Claim { from: Lsn(70) });
        }
    }

    #[test]
    fn nobody_takes_over_because_the_archive_was_away() {
        let (mut follower, log) = (duty(list(OTHER, 50)), copy(40, 1));
        assert_eq!(first_step(&mut follower, 1, &log), (181, Next::Ask));
        let (mut now, mut pauses) = (181, Vec::new());
        for _ in 0..9 {
            follower.on_failure(at(now));
            let (next, step) = first_step(&mut follower, now, &log);
            assert_eq!(step, Next::Ask);
            pauses.push(next - now);
            now = next;
        }
        assert_eq!(pauses, [1, 2, 4, 8, 10, 10, 10, 10, 10]);
        follower.on_newest(at(now), list(OTHER, 50));
        assert_eq!(first_step(&mut follower, now + 1, &log), (now + 181, Next::Ask));
    }

    #[test]
    fn who_holds_much_log_asks_often_and_takes_over_no_sooner() {
        let mut follower = duty(list(OTHER, 50));
        let log = Backlog { is_pressed: true, ..copy(40, 1) };
        let (mut now, mut pauses) = (1, Vec::new());
        let taken_over = loop {
            match first_step(&mut follower, now, &log) {
                (second, Next::Ask) => {
                    pauses.push(second - now);
                    follower.on_newest(at(second), list(OTHER, 50));
                    now = second;
                }
                other => break other,
            }
        };
        assert!(pauses.len() > 10 && pauses.iter().all(|pause| *pause <= PRESSED.as_secs()), "{pauses:?}");
        assert_eq!(taken_over, (181, Next::Claim { from: Lsn(50) }));
    }
}
