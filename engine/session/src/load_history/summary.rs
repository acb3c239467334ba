//! Summarizes a span of the load history for a chart. Every figure is an average number of active sessions.

use std::collections::{BTreeMap, HashMap};
use std::hash::Hash;

use super::{Blocker, LoadPeriod, SampledStatement, Wait};

/// The largest number of bars.
const BARS_MAX: i64 = 120;
/// The number of statements, and of blockers, that a summary lists.
const SHARES_MAX: usize = 25;

/// The load of the seconds from `start` on, by wait.
#[derive(Debug, PartialEq)]
pub struct LoadBar {
    pub start: i64,
    pub waits: BTreeMap<Wait, f64>,
}

/// The load that one statement or blocker accounts for.
#[derive(Debug, PartialEq)]
pub struct LoadShare<T> {
    pub of: T,
    pub sessions: f64,
    pub waits: BTreeMap<Wait, f64>,
}

#[derive(Debug)]
pub struct LoadSummary<'a> {
    pub bar_seconds: i64,
    /// The bars that are not empty, oldest first.
    pub bars: Vec<LoadBar>,
    /// The largest shares first. `None` stands for the statements whose details were given up.
    pub statements: Vec<LoadShare<Option<&'a SampledStatement>>>,
    pub blockers: Vec<LoadShare<&'a Blocker>>,
}

impl<'a> LoadSummary<'a> {
    /// Summarizes the seconds `from..to`, which must not be empty. The samples of a period count as evenly spread over it.
    #[must_use]
    pub fn of(periods: &'a [LoadPeriod], from: i64, to: i64) -> LoadSummary<'a> {
        let bar_seconds = (to - from + BARS_MAX - 1) / BARS_MAX;
        let mut bars = BTreeMap::<i64, BTreeMap<Wait, f64>>::new();
        let (mut statements, mut blockers) = (Shares::new(), Shares::new());
        for period in periods {
            let (first, end) = (period.start.max(from), (period.start + period.seconds).min(to));
            if first >= end {
                continue;
            }
            for (activity, count) in &period.samples {
                let sessions = f64::from(*count) / period.seconds as f64;
                let share = sessions * (end - first) as f64 / (to - from) as f64;
                add(&mut statements, activity.statement.as_ref(), activity.wait, share);
                activity.blocker.iter().for_each(|blocker| add(&mut blockers, blocker, activity.wait, share));
                for start in (first - (first - from) % bar_seconds..end).step_by(bar_seconds as usize) {
                    let bar_end = to.min(start + bar_seconds);
                    let covered = (end.min(bar_end) - first.max(start)) as f64 / (bar_end - start) as f64;
                    *bars.entry(start).or_default().entry(activity.wait).or_default() += sessions * covered;
                }
            }
        }
        LoadSummary {
            bar_seconds,
            bars: bars.into_iter().map(|(start, waits)| LoadBar { start, waits }).collect(),
            statements: largest(statements),
            blockers: largest(blockers),
        }
    }
}

type Shares<T> = HashMap<T, BTreeMap<Wait, f64>>;

fn add<T: Eq + Hash>(shares: &mut Shares<T>, of: T, wait: Wait, sessions: f64) {
    *shares.entry(of).or_default().entry(wait).or_default() += sessions;
}

fn largest<T>(shares: Shares<T>) -> Vec<LoadShare<T>> {
    let share =
        |(of, waits): (T, BTreeMap<Wait, f64>)| LoadShare { of, sessions: waits.values().sum(), waits };
    let mut all: Vec<_> = shares.into_iter().map(share).collect();
    all.sort_by(|a, b| b.sessions.total_cmp(&a.sessions));
    all.truncate(SHARES_MAX);
    all
}

#[cfg(test)]
mod tests {
    use super::super::tests::activity;
    use super::*;

    #[test]
    fn a_period_counts_as_far_as_it_lies_in_the_span() {
        let period = |start, seconds, query, count| LoadPeriod {
            start,
            seconds,
            samples: vec![(activity(None, query).into(), count)],
        };
        let periods = [period(0, 60, "old", 240), period(61, 1, "new", 128), period(999, 1, "later", 1)];
        let summary = LoadSummary::of(&periods, 56, 56 + 128);
        let bars: Vec<_> = summary.bars.iter().map(|bar| (bar.start, bar.waits[&None])).collect();
        assert_eq!((summary.bar_seconds, bars), (2, vec![(56, 4.0), (58, 4.0), (60, 64.0)]));
        let shares = summary.statements.iter().map(|share| (&*share.of.expect("kept").query, share.sessions));
        assert_eq!(shares.collect::<Vec<_>>(), [("new", 1.0), ("old", 0.125)]);
    }
}
