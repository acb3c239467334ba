//! The load history: what the active sessions were doing in each second of the last day. It has no clock and no lock.
//!
//! Its size is bounded in three ways. Older seconds are merged into longer periods. A period keeps only its most frequent kinds of
//! activity, and counts the others under their wait. If the texts exceed their budget, the oldest periods lose theirs. None of
//! this changes the number of samples for any wait.

mod summary;

use std::collections::{HashMap, HashSet, VecDeque};
use std::sync::Arc;

pub use summary::{LoadBar, LoadShare, LoadSummary};

/// For each tier, the length of its periods and the age up to which it keeps them, in seconds.
const TIERS: [(i64, i64); 3] = [(1, 900), (10, 3 * 3600), (60, 25 * 3600)];
/// The number of activities with a statement that a period keeps.
const ACTIVITIES_MAX: usize = 32;
/// The budget of all distinct activities, in bytes.
const ACTIVITY_BYTES_MAX: usize = 16 << 20;

/// PostgreSQL's `wait_event_type` and `wait_event`. `None` means that the session runs, or waits for a processor.
pub type Wait = Option<(&'static str, &'static str)>;

/// What a session was doing when it was sampled.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct SampledActivity {
    pub wait: Wait,
    /// `None` for samples whose details were given up.
    pub statement: Option<SampledStatement>,
    pub blocker: Option<Blocker>,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct SampledStatement {
    pub database: String,
    /// The OID of the role, whose name another role may have later.
    pub role: u32,
    pub user: String,
    pub application: String,
    /// The text, with parameters in the place of constants.
    pub query: String,
}

/// The session at the head of a chain of lock waits.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Blocker {
    /// 0 for a prepared transaction or background work, which have no state and no statement.
    pub pid: i32,
    pub state: Option<&'static str>,
    /// The running statement, or the most recent one.
    pub statement: Option<SampledStatement>,
}

impl SampledActivity {
    fn bytes(&self) -> usize {
        let statements = self.statement.iter().chain(self.blocker.iter().flat_map(|one| &one.statement));
        let texts = statements.flat_map(|one| [&one.database, &one.user, &one.application, &one.query]);
        size_of::<SampledActivity>() + texts.map(String::capacity).sum::<usize>()
    }
}

/// The samples of some seconds, of which at least one had an active session.
#[derive(Debug, Clone)]
pub struct LoadPeriod {
    /// The Unix time of the first second.
    pub start: i64,
    pub seconds: i64,
    /// Each activity with its number of samples. A sample stands for one second of one session.
    pub samples: Vec<(Arc<SampledActivity>, u32)>,
}

/// The distinct activities, which the periods share.
#[derive(Debug, Default)]
struct Activities {
    all: HashSet<Arc<SampledActivity>>,
    bytes: usize,
}

impl Activities {
    fn share(&mut self, activity: SampledActivity) -> Arc<SampledActivity> {
        if let Some(known) = self.all.get(&activity) {
            return Arc::clone(known);
        }
        self.bytes += activity.bytes();
        let shared = Arc::new(activity);
        self.all.insert(Arc::clone(&shared));
        shared
    }

    fn drop_unused(&mut self) {
        self.all.retain(|activity| Arc::strong_count(activity) > 1);
        self.bytes = self.all.iter().map(|activity| activity.bytes()).sum();
    }

    /// Adds up the samples of equal activities, and gives up the details of all but the `kept` most frequent.
    fn condense(&mut self, samples: &mut Vec<(Arc<SampledActivity>, u32)>, kept: usize) {
        samples.sort_unstable_by_key(|(activity, _)| Arc::as_ptr(activity));
        samples.dedup_by(|next, first| {
            let is_same = Arc::ptr_eq(&next.0, &first.0);
            first.1 += if is_same { next.1 } else { 0 };
            is_same
        });
        samples.sort_unstable_by_key(|(activity, count)| (activity.statement.is_none(), u32::MAX - count));
        let mut by_wait = HashMap::<Wait, u32>::new();
        let kept = samples.iter().take(kept).take_while(|(activity, _)| activity.statement.is_some()).count();
        for (activity, count) in samples.drain(kept..) {
            *by_wait.entry(activity.wait).or_default() += count;
        }
        for (wait, count) in by_wait {
            samples.push((self.share(SampledActivity { wait, statement: None, blocker: None }), count));
        }
        samples.shrink_to_fit();
    }
}

#[derive(Debug, Default)]
pub struct LoadHistory {
    /// The periods of each of [`TIERS`], oldest first.
    tiers: [VecDeque<LoadPeriod>; 3],
    activities: Activities,
}

impl LoadHistory {
    /// Records the active sessions of the second `now`. If the clock went back, the periods after `now` are dropped.
    pub fn record(&mut self, now: i64, sessions: Vec<SampledActivity>) {
        for tier in &mut self.tiers {
            while tier.pop_back_if(|period| period.start + period.seconds > now).is_some() {}
        }
        if !sessions.is_empty() {
            let mut samples = sessions.into_iter().map(|one| (self.activities.share(one), 1)).collect();
            self.activities.condense(&mut samples, ACTIVITIES_MAX);
            self.tiers[0].push_back(LoadPeriod { start: now, seconds: 1, samples });
        }
        self.merge_older_periods(now);
        self.keep_to_budget();
    }

    /// Returns the periods, oldest first. They do not overlap.
    pub fn periods(&self) -> impl Iterator<Item = &LoadPeriod> {
        self.tiers.iter().rev().flatten()
    }

    fn merge_older_periods(&mut self, now: i64) {
        for (tier, (_, age)) in TIERS.into_iter().enumerate() {
            let Some(&(seconds, _)) = TIERS.get(tier + 1) else {
                while self.tiers[tier].pop_front_if(|period| period.start < now - age).is_some() {}
                return;
            };
            let start_of = |period: &LoadPeriod| period.start - period.start.rem_euclid(seconds);
            while let Some(start) = self.tiers[tier].front().map(start_of)
                && start + seconds <= now - age
            {
                let mut samples = Vec::new();
                while let Some(period) = self.tiers[tier].pop_front_if(|period| start_of(period) == start) {
                    samples.extend(period.samples);
                }
                self.activities.condense(&mut samples, ACTIVITIES_MAX);
                self.tiers[tier + 1].push_back(LoadPeriod { start, seconds, samples });
            }
        }
    }

    /// Frees a quarter of the budget once it is used up, so that this work is rare.
    fn keep_to_budget(&mut self) {
        if self.activities.bytes <= ACTIVITY_BYTES_MAX {
            return;
        }
        self.activities.drop_unused();
        let mut periods = self.tiers.iter_mut().rev().flatten().peekable();
        while self.activities.bytes > ACTIVITY_BYTES_MAX / 4 * 3 && periods.peek().is_some() {
            for period in periods.by_ref().take(50) {
                self.activities.condense(&mut period.samples, 0);
            }
            self.activities.drop_unused();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY: i64 = 86_400;
    const LOCK: Wait = Some(("Lock", "relation"));

    pub(super) fn activity(wait: Wait, query: &str) -> SampledActivity {
        let [database, user, application, query] = ["shop", "ann", "", query].map(str::to_owned);
        SampledActivity {
            wait,
            statement: Some(SampledStatement { database, role: 10, user, application, query }),
            blocker: None,
        }
    }

    fn count(history: &LoadHistory, wait: Wait) -> u32 {
        let samples = history.periods().flat_map(|period| &period.samples);
        samples.filter(|(activity, _)| activity.wait == wait).map(|(_, count)| count).sum()
    }

    #[test]
    fn a_day_of_distinct_statements_keeps_every_sample_in_bounded_space() {
        let mut history = LoadHistory::default();
        for now in 0..DAY {
            history.record(now, vec![activity(None, &format!("{now:1000}")), activity(LOCK, "lock t")]);
        }
        assert_eq!((count(&history, None), count(&history, LOCK)), (DAY as u32, DAY as u32));
        assert!(history.activities.bytes <= ACTIVITY_BYTES_MAX && history.periods().count() < 3300);
        let periods: Vec<_> = history.periods().collect();
        assert!(periods.windows(2).all(|pair| pair[0].start + pair[0].seconds == pair[1].start));
        let has_details =
            |period: &&LoadPeriod| period.samples.iter().all(|(one, _)| one.statement.is_some());
        assert!(periods.iter().rev().take(1000).all(has_details) && !has_details(&periods[0]));
        history.record(3 * DAY, Vec::new());
        assert_eq!(history.periods().count(), 0);
    }

    #[test]
    fn a_second_keeps_its_most_frequent_statements() {
        let mut history = LoadHistory::default();
        let rare = (0..100).map(|n| activity(None, &n.to_string()));
        history.record(5, rare.chain([activity(LOCK, "often"), activity(LOCK, "often")]).collect());
        let samples = &history.periods().next().expect("a period").samples;
        assert_eq!((&*samples[0].0, samples[0].1), (&activity(LOCK, "often"), 2));
        assert_eq!((samples.len(), count(&history, None)), (ACTIVITIES_MAX + 1, 100));
    }

    #[test]
    fn a_clock_that_goes_back_leaves_no_period_in_the_future() {
        let mut history = LoadHistory::default();
        for now in [10, 11, 12, 11] {
            history.record(now, vec![activity(None, "select")]);
        }
        assert_eq!(history.periods().map(|period| period.start).collect::<Vec<_>>(), [10, 11]);
    }
}
