//! Tests the registry with a leader whose plans are applied once a second.

use std::time::Duration;

use super::entries::ENTRIES_MAX;
use super::watch::{GONE_AFTER, STOPPED_ENGINE_KEPT};
use super::*;

const GONE_S: u64 = GONE_AFTER.as_secs() + 1;

#[derive(Default)]
struct Leader {
    registry: Registry,
    watch: Watch,
    now: Duration,
    /// The number of log entries.
    index: u64,
    is_dropped: bool,
}

fn router(host: u8) -> Process {
    Process::router(([10, 0, 0, host], 6432).into(), Some("main"))
}

fn engine(name: &str) -> Process {
    Process::engine(name, "main")
}

impl Leader {
    fn with(processes: &[&Process]) -> Leader {
        let mut leader = Leader::default();
        leader.pass(3, processes);
        assert_eq!(leader.states(), vec!["up"; processes.len()]);
        leader
    }

    fn hear(&mut self, process: &Process, run: u64, is_stopping: bool) -> crate::Result<()> {
        let report = Report { process: process.clone(), run, is_stopping, conditions: Vec::new() };
        self.watch.hear(report, &self.registry, self.now)
    }

    fn stop(&mut self, process: &Process) {
        self.hear(process, 1, true).unwrap();
    }

    fn apply(&mut self, change: &RegistryChange) {
        self.index += 1;
        self.registry.apply(self.index, change).unwrap();
    }

    fn pass(&mut self, seconds: u64, running: &[&Process]) {
        for _ in 0..seconds {
            self.now += Duration::from_secs(1);
            running.iter().for_each(|process| self.hear(process, 1, false).unwrap());
            let changes = self.watch.plan(&self.registry, |_| !self.is_dropped, self.now);
            changes.iter().for_each(|change| self.apply(change));
        }
    }

    /// Elects another leader, which has only what a snapshot has.
    fn change(&mut self) {
        self.registry = serde_json::from_str(&serde_json::to_string(&self.registry).unwrap()).unwrap();
        self.watch = Watch::new(self.now);
    }

    fn list(&self) -> Vec<ProcessStatus> {
        self.watch.list(&self.registry, self.now)
    }

    fn states(&self) -> Vec<&'static str> {
        let state = |one: &ProcessStatus| match (one.has_stopped, one.is_gone) {
            (false, false) => "up",
            (false, true) => "gone",
            (true, false) => "stopping",
            (true, true) => "stopped",
        };
        self.list().iter().map(state).collect()
    }
}

#[test]
fn only_coming_going_and_returning_are_logged() {
    let (a, b) = (router(1), router(2));
    let mut leader = Leader::with(&[&a, &b]);
    leader.pass(100, &[&a, &b]);
    leader.change();
    leader.pass(100, &[&a, &b]);
    assert_eq!(leader.index, 2);
    leader.pass(100, &[&a]);
    assert_eq!((leader.states(), leader.index), (vec!["up", "gone"], 3));
    leader.pass(100, &[&a, &b]);
    assert_eq!((leader.states(), leader.index), (vec!["up", "up"], 4));
}

#[test]
fn a_process_that_exits_at_every_start_is_gone_until_a_run_lasts() {
    let a = router(1);
    let mut leader = Leader::with(&[&a]);
    for run in 2..10 {
        leader.hear(&a, run, false).unwrap();
        leader.pass(4, &[]);
    }
    assert_eq!(leader.states(), ["gone"]);
    leader.pass(4, &[&a]);
    assert_eq!(leader.states(), ["up"]);
}

#[test]
fn a_new_leader_misses_what_died_before_it_and_with_its_predecessor() {
    let (a, b) = (router(1), router(2));
    let mut leader = Leader::with(&[&a, &b]);
    leader.pass(GONE_S, &[&a]);
    leader.change();
    assert_eq!(leader.states(), ["up", "gone"]);
    leader.pass(GONE_S, &[]);
    assert_eq!(leader.states(), ["gone", "gone"]);
}

#[test]
fn a_pod_under_a_new_name_takes_the_place_of_one_dead_pod() {
    for changes_leader in [false, true] {
        let (a, b, c, new) = (router(1), router(2), router(3), router(4));
        let mut leader = Leader::with(&[&a, &b]);
        for second in 0..2 * GONE_S {
            if changes_leader && second == 5 {
                leader.change();
            }
            leader.pass(1, &[&b, &new]);
            assert_eq!(leader.states(), ["up", "up"]);
        }
        assert_eq!(leader.list()[1].process, new);
        leader.pass(2 * GONE_S, &[&c]);
        assert_eq!(leader.states(), ["gone", "up"], "one cannot replace two");
    }
}

#[test]
fn a_process_replaces_none_that_runs_or_does_other_work() {
    let (a, b) = (router(1), router(2));
    let mut leader = Leader::with(&[&a]);
    leader.change();
    leader.pass(5, &[&b]);
    leader.pass(1, &[&a, &b]);
    assert_eq!(leader.states(), ["up", "up"]);
    let other = Process::router(([10, 0, 0, 3], 6432).into(), Some("other"));
    leader.pass(2 * GONE_S, &[&a, &other, &engine("e")]);
    assert_eq!(leader.states(), ["up", "gone", "up", "up"]);
}

#[test]
fn a_clean_stop_is_a_scale_down_except_for_the_last_router() {
    let (a, b) = (router(1), router(2));
    let mut leader = Leader::with(&[&a, &b]);
    leader.stop(&a);
    leader.pass(2, &[&a, &b]);
    assert_eq!(leader.states(), ["up"], "a late report does not bring it back");
    leader.stop(&b);
    leader.pass(2 * STOPPED_ENGINE_KEPT.as_secs(), &[]);
    assert_eq!(leader.states(), ["stopped"]);
    leader.hear(&b, 2, false).unwrap();
    assert_eq!(leader.states(), ["up"]);
}

#[test]
fn the_last_standby_is_remembered_for_a_while_after_a_clean_stop() {
    let (a, b, c) = (engine("a"), engine("b"), engine("c"));
    let mut leader = Leader::with(&[&a, &b, &c]);
    leader.stop(&c);
    leader.pass(1, &[&a, &b]);
    leader.stop(&b);
    leader.pass(GONE_S, &[&a]);
    assert_eq!(leader.states(), ["up", "stopped"]);
    leader.pass(STOPPED_ENGINE_KEPT.as_secs(), &[&a]);
    assert_eq!(leader.states(), ["up"]);
}

#[test]
fn a_dropped_volume_takes_its_silent_processes_along() {
    let (a, b) = (engine("a"), router(1));
    let mut leader = Leader::with(&[&a, &b]);
    leader.is_dropped = true;
    leader.pass(2 * GONE_S, &[&b]);
    assert_eq!(Vec::from_iter(leader.list().into_iter().map(|one| one.process)), [b]);
}

#[test]
fn only_a_silent_process_is_forgotten_and_it_enters_again_if_it_returns() {
    let a = router(1);
    let mut leader = Leader::with(&[&a]);
    assert!(leader.watch.check_forget(1, &leader.registry, leader.now).is_err());
    leader.pass(GONE_S, &[]);
    assert_eq!(leader.watch.check_forget(1, &leader.registry, leader.now), Ok(Some(a.clone())));
    leader.apply(&RegistryChange::Remove { id: 1 });
    leader.pass(GONE_S, &[]);
    assert!(leader.list().is_empty());
    leader.pass(1, &[&a]);
    assert_eq!(leader.states(), ["up"]);
}

#[test]
fn the_engines_of_an_endpoint_are_expected_only_while_it_runs() {
    let (writer, replica) = (engine("endpoint-7-1"), engine("endpoint-7-2"));
    let mut leader = Leader::default();
    leader.watch.expect([writer.clone(), replica], leader.now);
    leader.pass(GONE_S, &[&writer]);
    assert_eq!(leader.states(), ["up", "gone"]);
    leader.watch.expect([], leader.now);
    leader.pass(GONE_S, &[&writer]);
    assert_eq!((leader.list(), leader.index), (Vec::new(), 0));
}

#[test]
fn a_full_registry_refuses_new_processes_and_hears_the_others() {
    let mut leader = Leader::default();
    let entry =
        |n: usize| entries::Entry { process: engine(&n.to_string()), has_stopped: false, is_gone: false };
    leader.registry.0.extend((0..ENTRIES_MAX).map(|n| (n as u64, entry(n))));
    assert!(leader.hear(&engine("7"), 1, false).is_ok());
    assert!(leader.hear(&router(1), 1, false).is_err());
    let enter = RegistryChange::Enter { process: router(1), replaces: None };
    assert!(leader.registry.apply(u64::MAX, &enter).is_err());
}
