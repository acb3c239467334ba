//! The archive status that a storage node reports on /health and /metrics.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::{Value, json};
use sextant_redo::{SegmentId, VolumeId};

use super::gaps::RestorableSpan;
use super::timed_archive::RequestTimer;
use crate::metrics::METRICS;

/// A failure is reported once it has lasted this long.
const AWAY: Duration = Duration::from_secs(5);
/// The archive counts as hung once it has answered no request for this long.
const HUNG: Duration = Duration::from_secs(20);
/// The archive is reported as lagging when log stays unarchived for this long. Log is normally archived
/// within one minute.
const BEHIND: Duration = Duration::from_secs(120);

/// How long a permanent loss of restore points stays in the report.
const LOSS_REPORTED: Duration = Duration::from_secs(3600);

/// The state of the archive as this node sees it. Times are by the host's clock.
#[derive(Debug, Default)]
pub(crate) struct Report {
    /// The start time and the error of each group's ongoing archiving failure. The key `None` is for a failed check of the
    /// archive's marker.
    failing: BTreeMap<Option<SegmentId>, (Duration, String)>,
    /// Since when a group has had damaged or missing objects, and a description.
    damaged: BTreeMap<SegmentId, (Duration, String)>,
    /// Since when a clone has lacked the archive of its dropped origin, and a description, by the clone's first group.
    lost_origins: BTreeMap<SegmentId, (Duration, String)>,
    /// The time and description of the last lost run that could not be rebuilt.
    lost: Option<(Duration, String)>,
    /// Since when groups await an audit after a loss, and a description.
    suspects: Option<(Duration, String)>,
    /// The arrival time of the oldest unarchived log of each group that this node archives.
    unarchived: BTreeMap<SegmentId, Duration>,
    /// The restorable times of each group that this node archives, or that no node does.
    restorable: BTreeMap<SegmentId, RestorableSpan>,
    /// When the last archiving step ended. `None` without an archive.
    active: Option<Duration>,
    pub(super) requests: RequestTimer,
}

fn note<K: Ord>(all: &mut BTreeMap<K, (Duration, String)>, key: K, now: Duration, what: Option<String>) {
    match what {
        Some(what) => all.entry(key).or_insert((now, String::new())).1 = what,
        None => _ = all.remove(&key),
    }
}

impl Report {
    pub(super) fn set_active(&mut self, now: Duration) {
        self.active = Some(now);
    }

    pub(super) fn is_failing(&self) -> bool {
        !self.failing.is_empty()
    }

    /// Returns since when a group, or the archive as a whole, has been failing.
    pub(super) fn failing_since(&self, segment: SegmentId) -> Option<Duration> {
        [None, Some(segment)].iter().filter_map(|key| self.failing.get(key)).map(|(since, _)| *since).min()
    }

    pub(super) fn set_failing(&mut self, segment: Option<SegmentId>, now: Duration, why: Option<String>) {
        note(&mut self.failing, segment, now, why);
    }

    pub(super) fn set_damaged(&mut self, segment: SegmentId, now: Duration, what: Option<String>) {
        note(&mut self.damaged, segment, now, what);
    }

    pub(super) fn set_lost_origin(&mut self, segment: SegmentId, now: Duration, what: Option<String>) {
        note(&mut self.lost_origins, segment, now, what);
    }

    pub(super) fn set_lost(&mut self, now: Duration, what: String) {
        self.lost = Some((now, what));
    }

    pub(super) fn set_suspects(&mut self, now: Duration, groups: usize) {
        let since = self.suspects.take().map_or(now, |(since, _)| since);
        let what =
            || format!("the archive has lost objects, and {groups} protection groups are still unchecked");
        self.suspects = (groups > 0).then(|| (since, what()));
    }

    pub(super) fn set_unarchived(&mut self, segment: SegmentId, since: Option<Duration>) {
        match since {
            Some(since) => _ = self.unarchived.insert(segment, since),
            None => _ = self.unarchived.remove(&segment),
        }
    }

    pub(super) fn set_restorable(&mut self, segment: SegmentId, span: Option<RestorableSpan>) {
        match span {
            Some(span) => _ = self.restorable.insert(segment, span),
            None => _ = self.restorable.remove(&segment),
        }
    }

    pub(super) fn has_restorable(&self, segment: SegmentId) -> bool {
        self.restorable.contains_key(&segment)
    }

    /// Returns the limits that this node's groups put on the restorable times of each volume.
    fn restorable_volumes(&self) -> Vec<Value> {
        let mut volumes = BTreeMap::<VolumeId, RestorableSpan>::new();
        for (segment, span) in &self.restorable {
            let all = volumes.entry(segment.volume).or_default();
            (all.from_s, all.to_s) = (all.from_s.max(span.from_s), all.to_s.max(span.to_s));
        }
        volumes
            .iter()
            .map(|(id, span)| json!({ "volume": id, "from_s": span.from_s, "to_s": span.to_s }))
            .collect()
    }

    /// Removes the entries of segments that no longer exist.
    pub(super) fn retain(&mut self, exists: impl Fn(&SegmentId) -> bool) {
        self.failing.retain(|segment, _| segment.as_ref().is_none_or(&exists));
        self.damaged.retain(|segment, _| exists(segment));
        self.lost_origins.retain(|segment, _| exists(segment));
        self.unarchived.retain(|segment, _| exists(segment));
        self.restorable.retain(|segment, _| exists(segment));
    }

    /// Returns the age of the oldest unarchived log of the groups that this node archives.
    pub(super) fn lag(&self, now: Duration) -> Duration {
        self.unarchived.values().min().map_or(Duration::ZERO, |since| now.saturating_sub(*since))
    }

    /// Updates the gauges and returns the problems for /health, at most one of each kind. Returns null without an archive.
    pub(crate) fn publish(&self, now: Duration) -> Value {
        let Some(active) = self.active else { return Value::Null };
        let hung = self.requests.unanswered_for().filter(|time| *time >= HUNG);
        let silent = hung.map(|time| now.saturating_sub(time)).or((now >= active + BEHIND).then_some(active));
        let silent = silent.map(|since| (since, "a request to the archive has not been answered".to_owned()));
        let failing = self.failing.values().filter(|(since, _)| now >= *since + AWAY);
        let away = failing.min_by_key(|(since, _)| *since).cloned().or(silent);
        let lost = self.lost.as_ref().filter(|(at, _)| now < *at + LOSS_REPORTED);
        let damaged = self.damaged.values().min().or(lost).or(self.suspects.as_ref()).cloned();
        let oldest = self.unarchived.iter().min_by_key(|(_, since)| **since);
        let behind = oldest.filter(|(_, since)| now >= **since + BEHIND).map(|(segment, since)| {
            (
                *since,
                format!(
                    "the archive is missing log of protection group {} of volume {}",
                    segment.pg, segment.volume
                ),
            )
        });
        let seconds = |since: Duration| now.saturating_sub(since).as_secs();
        METRICS.archive_away_seconds.set(away.as_ref().map_or(0, |(since, _)| seconds(*since)) as i64);
        METRICS.archive_damaged_groups.set((self.damaged.len() + self.lost_origins.len()) as i64);
        METRICS.archive_backlog_seconds.set(self.lag(now).as_secs() as i64);
        let incomplete = self.lost_origins.values().min().cloned();
        let problems = [("away", away), ("damaged", damaged), ("incomplete", incomplete), ("behind", behind)]
            .into_iter()
            .filter_map(|(kind, problem)| {
                problem.map(|(since, what)| json!({ "kind": kind, "what": what, "for_s": seconds(since) }))
            });
        json!({ "problems": problems.collect::<Vec<_>>(), "restorable": self.restorable_volumes() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::SEGMENT;

    #[test]
    fn a_problem_is_reported_once_it_lasts_and_until_it_ends() {
        let (mut report, at) = (Report::default(), Duration::from_secs);
        let kinds = |report: &Report, now| {
            let published = report.publish(at(now));
            let problems = published["problems"].as_array().cloned().unwrap_or_default();
            problems
                .iter()
                .filter_map(|problem| problem["kind"].as_str().map(str::to_owned))
                .collect::<Vec<_>>()
        };
        assert!(report.publish(at(500)).is_null(), "there is no archive");
        report.set_active(at(100));
        report.set_unarchived(SEGMENT, Some(at(0)));
        report.set_failing(None, at(100), Some("unmounted".into()));
        assert!(kinds(&report, 101).is_empty());
        report.set_damaged(SEGMENT, at(110), Some("a run is missing".into()));
        assert_eq!(kinds(&report, 120), ["away", "damaged", "behind"]);
        report.set_failing(None, at(121), None);
        report.retain(|_| false);
        assert!(kinds(&report, 121).is_empty());
        assert_eq!(kinds(&report, 220), ["away"], "a request hangs");
    }
}
