//! Decides which jobs are due. It reads no clock; times are in seconds since 2000-01-01 UTC.

use std::collections::{BTreeMap, HashMap};

use sextant_sql::cron::{ListedJob, Schedule};
use sextant_values::TimeZone;

/// How long after its time a run is still made up for, when no scheduler was there to see that time.
const CATCH_UP_SECONDS: i64 = 300;

struct Entry {
    /// `None` if the schedule is invalid.
    schedule: Option<Schedule>,
    /// The time up to which the schedule has been evaluated or, for an interval, at which the previous run was due.
    since: i64,
    /// The last time that has come and is not claimed yet. Several such times lead to one run.
    due: Option<i64>,
    /// The number of the job's last claim by this scheduler, or 0.
    turn: u64,
}

/// The active jobs of one database.
pub(super) struct Agenda {
    entries: BTreeMap<i64, Entry>,
    /// The time up to which each job was claimed when the scheduler started. Only the first update uses it.
    inherited: HashMap<i64, i64>,
    /// When the writer started.
    started: i64,
    /// The time of the previous update.
    updated: i64,
    claims: u64,
}

impl Agenda {
    pub(super) fn new(inherited: HashMap<i64, i64>, started: i64, now: i64) -> Agenda {
        Agenda { entries: BTreeMap::new(), inherited, started, updated: now, claims: 0 }
    }

    /// Replaces the jobs, and finds the times that have come up to `now`. Schedules are read in `zone`.
    pub(super) fn update(&mut self, jobs: Vec<ListedJob>, now: i64, zone: &TimeZone) {
        let (mut known, inherited) = (std::mem::take(&mut self.entries), std::mem::take(&mut self.inherited));
        for ListedJob { id, schedule } in jobs {
            let unchanged =
                known.remove(&id).filter(|entry| entry.schedule.as_ref() == schedule.as_ref().ok());
            let mut entry = unchanged.unwrap_or_else(|| {
                if let Err(error) = &schedule {
                    tracing::warn!(job = id, error = error.message, "a job does not run");
                }
                let (schedule, claimed) = (schedule.ok(), inherited.get(&id).copied());
                let due =
                    claimed.filter(|claimed| schedule == Some(Schedule::AtStart) && *claimed <= self.started);
                Entry {
                    schedule,
                    since: claimed.unwrap_or(self.updated),
                    due: due.map(|claimed| now.max(claimed + 1)),
                    turn: 0,
                }
            });
            match entry.schedule {
                Some(Schedule::Calendar(calendar)) => {
                    entry.due = calendar
                        .last_match_in(zone, entry.since.max(now - CATCH_UP_SECONDS), now)
                        .or(entry.due);
                    entry.since = entry.since.max(now);
                }
                Some(Schedule::Interval(seconds)) if now >= entry.since + seconds => {
                    (entry.since, entry.due) = (now, Some(now));
                }
                _ => {}
            }
            self.entries.insert(id, entry);
        }
        self.updated = now;
    }

    /// Returns the time and ID of each job that is due. Those that started least recently come first, so that none starves.
    pub(super) fn due(&self) -> Vec<(i64, i64)> {
        let mut due: Vec<_> = self.entries.iter().filter_map(|(id, entry)| Some((entry.due?, *id))).collect();
        due.sort_by_key(|(_, id)| self.entries[id].turn);
        due
    }

    pub(super) fn mark_claimed(&mut self, job: i64) {
        self.claims += 1;
        self.entries.entry(job).and_modify(|entry| (entry.due, entry.turn) = (None, self.claims));
    }

    /// Whether a job is due or can become due.
    pub(super) fn has_work(&self) -> bool {
        let recurs =
            |entry: &Entry| matches!(entry.schedule, Some(Schedule::Calendar(_) | Schedule::Interval(_)));
        self.entries.values().any(|entry| entry.due.is_some() || recurs(entry))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn update(agenda: &mut Agenda, schedules: &[&str], now: i64) -> Vec<(i64, i64)> {
        let jobs =
            schedules.iter().zip(1..).map(|(text, id)| ListedJob { id, schedule: Schedule::parse(text) });
        agenda.update(jobs.collect(), now, &TimeZone::default());
        agenda.due()
    }

    #[test]
    fn a_new_writer_makes_up_for_a_recent_time_that_is_not_claimed() {
        let claims = HashMap::from([(1, 0), (2, 3600), (3, 0), (5, 0)]);
        let schedules = ["0 1 * * *", "0 1 * * *", "50 0 * * *", "0 1 * * *", "@reboot"];
        assert_eq!(update(&mut Agenda::new(claims, 3609, 3610), &schedules, 3610), [(3600, 1), (3610, 5)]);
    }

    #[test]
    fn a_job_that_had_to_wait_comes_first() {
        let (mut agenda, schedules) = (Agenda::new(HashMap::new(), 0, 0), ["1 second"; 2]);
        assert_eq!(update(&mut agenda, &schedules, 1), [(1, 1), (1, 2)]);
        agenda.mark_claimed(1);
        assert_eq!(update(&mut agenda, &schedules, 2), [(2, 2), (2, 1)]);
    }

    #[test]
    fn times_that_pass_during_a_run_lead_to_one_run_and_a_clock_set_back_to_none() {
        let (mut agenda, schedules) = (Agenda::new(HashMap::new(), 0, 30), ["* * * * *"]);
        assert_eq!(update(&mut agenda, &schedules, 59), []);
        assert_eq!(update(&mut agenda, &schedules, 60), [(60, 1)]);
        assert_eq!(update(&mut agenda, &schedules, 130), [(120, 1)]);
        agenda.mark_claimed(1);
        for now in [100, 125, 179] {
            assert_eq!(update(&mut agenda, &schedules, now), []);
        }
        assert_eq!(update(&mut agenda, &["5 seconds", "nonsense"], 183), []);
        assert_eq!(update(&mut agenda, &["5 seconds", "nonsense"], 184), [(184, 1)]);
    }
}
