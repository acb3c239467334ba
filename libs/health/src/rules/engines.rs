//! Finds the problems of an engine's databases and sessions.

use crate::report::{Admission, Report, Volume};
use crate::{Kind, Problem, STALLED_AFTER_S};

/// A replica that lags by this many seconds is reported.
const REPLICA_LAG_MAX_S: u64 = 30;

pub(super) fn find(report: &Report) -> Vec<Problem> {
    let open = report.volumes.iter().filter_map(open_to_all);
    let definitions = report.volumes.iter().flat_map(broken_definitions);
    let admissions = report.volumes.iter().filter_map(admission);
    let replicas = report.observations.replica_lags_s.iter().filter_map(|(who, lag_s)| replica(who, *lag_s));
    open.chain(definitions).chain(admissions).chain(replicas).collect()
}

fn replica(who: &str, lag_s: u64) -> Option<Problem> {
    let texts = [
        "Writes continue. The clients of this replica read old data",
        "Nothing is lost",
        "Check its CPU and its network path to the writer, or restart it",
    ];
    (lag_s >= REPLICA_LAG_MAX_S)
        .then(|| Kind::REPLICA_LAGS.warning(who, format!("it lags by {lag_s} s"), texts))
}

fn admission(volume: &Volume) -> Option<Problem> {
    let writer = volume.writer.as_ref()?;
    let (who, Admission { slots_full_s, thread_wait_s }) = (volume.name_of(writer), writer.admission);
    if thread_wait_s >= STALLED_AFTER_S {
        let texts = ["The sessions on that thread wait", "Nothing is lost", "Restart the engine"];
        let problem = Kind::SESSIONS_STUCK.critical(who, "a session thread is stuck", texts);
        return Some(problem.lasting(Some(thread_wait_s)));
    }
    let texts = [
        "New clients are refused. Open sessions continue",
        "Nothing is lost",
        "End the sessions that are not needed, which `sextant top` shows, or raise the engine's limit",
    ];
    let problem = || Kind::SLOTS_FULL.critical(who, "all its connection slots are taken", texts);
    (slots_full_s >= STALLED_AFTER_S).then(|| problem().lasting(Some(slots_full_s)))
}

fn open_to_all(volume: &Volume) -> Option<Problem> {
    let writer = volume.writer.as_ref()?;
    let texts = [
        "Writes continue",
        "Anyone who can connect can read, change and delete everything",
        "Give the superuser a password (ALTER ROLE postgres PASSWORD '...'), set authentication rules \
         (hba_file), or listen on 127.0.0.1",
    ];
    Some(Kind::OPEN_TO_ALL.warning(volume.name_of(writer), writer.open_to_all.as_ref()?, texts))
}

fn broken_definitions(volume: &Volume) -> impl Iterator<Item = Problem> {
    volume.writer.iter().flat_map(|writer| &writer.broken_definitions).map(|broken| {
        Kind::BROKEN_DEFINITION.warning(
            format!("volume \"{}\", database {}, {}", volume.name, broken.database, broken.object),
            "its stored definition cannot be loaded",
            [
                &broken.effect,
                "No rows are lost, and other objects are not affected",
                "Run `sextant check`: it prints the cause and the statement that repairs it",
            ],
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Severity, samples};

    #[test]
    fn missing_authentication_is_reported_with_a_remedy() {
        let with = |open: Option<&str>| {
            let mut volume = samples::volume(samples::pg(6));
            volume.writer.as_mut().expect("a writer").open_to_all = open.map(str::to_owned);
            Vec::from_iter(open_to_all(&volume))
        };
        assert_eq!(with(None), []);
        let [problem] =
            &with(Some("anyone who can reach 0.0.0.0:5432 can connect without authentication"))[..]
        else {
            panic!("one problem")
        };
        assert_eq!(problem.severity, Severity::Warning);
        assert!(problem.todo.contains("ALTER ROLE postgres PASSWORD"), "{problem:?}");
    }
}
