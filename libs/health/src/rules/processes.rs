//! Finds what can be wrong with a process of any role.

use std::collections::BTreeSet;

use sextant_meta::registry::Role;
use sextant_meta::vitals::ControllerHost;
use sextant_node::conditions::{self, Condition};

use super::conditions::explain;
use crate::facts::Unanswered;
use crate::report::{Observations, Process};
use crate::{Kind, Problem, STALLED_AFTER_S, Severity};

/// The largest tolerated difference between clocks. Synchronised hosts differ by milliseconds.
const SKEW_MAX_MS: i64 = 5000;
/// The most hosts without a controller that a finding names.
const HOSTS_NAMED: usize = 16;

pub(super) fn find(observations: &Observations) -> Vec<Problem> {
    let mut found = Vec::<Problem>::new();
    let usual = median_clock(&observations.processes);
    for Process { who, facts } in &observations.processes {
        match facts {
            Err(error) => found.push(unanswered(who, error)),
            Ok(facts) => {
                found.extend(facts.conditions.iter().map(|condition| explain(who, condition)));
                if facts.conditions.iter().all(|condition| condition.kind != conditions::Kind::ClockSkew) {
                    found.extend(
                        facts.clock_ahead_ms.zip(usual).and_then(|(own, usual)| skew(who, own, usual)),
                    );
                }
            }
        }
    }
    // Every node that uses the archive reports these, so only the first is named.
    let (shared, mut seen) = ([Kind::NEW_TIMELINE, Kind::DIVERGED, Kind::METADATA_BACKUP], BTreeSet::new());
    found.retain(|one| !shared.contains(&one.kind) || seen.insert(one.what.clone()));
    // The registry names the controller that is gone. The rules below also find one that has never run.
    if observations.registered.iter().any(|one| one.is_gone && one.process.role == Role::Controller) {
        return found;
    }
    if observations.controller_silent_s >= STALLED_AFTER_S {
        let texts = [
            "Stopped endpoints do not start, so their clients wait. Expired branches are not deleted",
            "Nothing is lost",
            "Start `sextant controller`",
        ];
        let problem =
            Kind::NO_CONTROLLER.warning("controller", "there are endpoints, but it is silent", texts);
        found.push(problem.lasting(Some(observations.controller_silent_s)));
    } else {
        found.extend(silent_hosts(&observations.controller_hosts));
    }
    found
}

/// Reports the hosts that lack a controller. While hosts are renumbered, one complete numbering is enough.
fn silent_hosts(heard: &BTreeSet<ControllerHost>) -> Option<Problem> {
    let silent_of = |count: u64| {
        let numbers = (1..=count).filter(|&number| !heard.contains(&ControllerHost { count, number }));
        Vec::from_iter(numbers.take(HOSTS_NAMED).map(|number| format!("{number}/{count}")))
    };
    let counts: BTreeSet<u64> = heard.iter().map(|host| host.count).collect();
    let silent = counts.into_iter().map(silent_of).min_by_key(Vec::len).filter(|hosts| !hosts.is_empty())?;
    let texts = [
        "The engines of those hosts do not start, so their clients may wait",
        "Nothing is lost",
        "Start `sextant controller` there, or renumber the remaining hosts",
    ];
    let what = format!("it is silent on these hosts: {}", silent.join(", "));
    Some(Kind::NO_CONTROLLER.warning("controller", what, texts))
}

/// Reports a process that the metadata leader hears from, but that does not answer.
pub(super) fn unanswered(who: &str, error: &Unanswered) -> Problem {
    let texts = [
        "Its progress could not be checked",
        "Nothing is known to be lost",
        "Look at its log and the load of its host, and check that its ports can be reached from here",
    ];
    let severity = if error.is_fault { Severity::Warning } else { Severity::Notice };
    Problem {
        severity,
        ..Kind::NOT_ANSWERING.warning(who, format!("it does not answer: {}", error.why), texts)
    }
}

/// Returns the bounds of the median clock, so that the observer's own clock does not matter.
fn median_clock(processes: &[Process]) -> Option<(i64, i64)> {
    let clocks = processes.iter().filter_map(|process| process.facts.as_ref().ok()?.clock_ahead_ms);
    let (mut lows, mut highs): (Vec<i64>, Vec<i64>) = clocks.unzip();
    lows.sort_unstable();
    highs.sort_unstable();
    Some((*lows.get(lows.len() / 2)?, *highs.get(highs.len() / 2)?))
}

/// Reports only a difference that slow replies cannot explain.
fn skew(who: &str, own: (i64, i64), usual: (i64, i64)) -> Option<Problem> {
    let (ms, side) =
        (own.0.saturating_sub(usual.1), "ahead of").max((usual.0.saturating_sub(own.1), "behind"));
    (ms > SKEW_MAX_MS).then(|| {
        let what = format!("its clock is {:.0} s {side} the other processes' clocks", ms as f64 / 1000.0);
        explain(who, &Condition { kind: conditions::Kind::ClockSkew, what, for_s: 0 }).lasting(None)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_without_a_controller_is_named_until_the_others_are_renumbered() {
        let found = |hosts: &[(u64, u64)]| {
            silent_hosts(&hosts.iter().map(|&(number, count)| ControllerHost { count, number }).collect())
        };
        assert!(found(&[(1, 3), (3, 3)]).is_some_and(|problem| problem.what.ends_with(": 2/3")));
        assert_eq!([found(&[]), found(&[(1, 1)]), found(&[(3, 3), (1, 2), (2, 2)])], [None, None, None]);
    }
}
