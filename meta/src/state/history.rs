//! The cluster's event history: bounded, and replicated by the metadata group.
//!
//! The leader compares the current facts ([`crate::facts`]) with the last recorded ones, and records the differences. A new leader
//! therefore continues where the previous one stopped: no event is recorded twice, and no lasting change is missed.

use std::collections::{BTreeMap, VecDeque};

use serde::{Deserialize, Serialize};
use sextant_redo::Feature;

use super::{Applied, MetaState};
use crate::{MetaError, Result};

/// The number of events retained. The oldest are discarded first.
pub(crate) const EVENTS_MAX: usize = 1000;
/// The maximum number of changes per log entry, so that the entry fits in a frame.
pub(crate) const CHANGES_MAX: usize = 64;

/// The cluster's recent events, and the last recorded state of each subject.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EventHistory {
    /// The total number of events, including discarded ones.
    pub count: u64,
    /// The most recent events, oldest first.
    pub events: VecDeque<Event>,
    /// The last recorded state of each subject.
    pub facts: BTreeMap<String, String>,
}

/// A recorded change in the state of a node, a volume or another part of the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Event {
    /// The event's sequence number, starting at 1.
    pub number: u64,
    /// When the leader observed the change, as Unix time in milliseconds by its clock.
    pub at_ms: u64,
    /// What changed, such as `storage node 5`.
    pub subject: String,
    /// The subject's previous state; `None` if it was unknown.
    pub was: Option<String>,
    /// The subject's new state; `None` if it no longer exists.
    pub now: Option<String>,
}

/// A change in the state of a node, volume or other part of the cluster, which is to be recorded as an
/// [`Event`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ClusterStateChange {
    /// What changed, as in [`Event::subject`].
    pub subject: String,
    /// The subject's new state; `None` if it no longer exists.
    pub now: Option<String>,
}

impl EventHistory {
    /// Whether no event has ever been recorded.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// Returns the differences between `facts` and the recorded state, at most [`CHANGES_MAX`] of them. A later call returns the
    /// rest.
    #[must_use]
    pub fn unrecorded_changes(&self, facts: &BTreeMap<String, String>) -> Vec<ClusterStateChange> {
        let gone = self.facts.keys().filter(|subject| !facts.contains_key(*subject));
        let gone = gone.map(|subject| ClusterStateChange { subject: subject.clone(), now: None });
        let new = facts.iter().filter(|(subject, now)| self.facts.get(*subject) != Some(now));
        let new =
            new.map(|(subject, now)| ClusterStateChange { subject: subject.clone(), now: Some(now.clone()) });
        gone.chain(new).take(CHANGES_MAX).collect()
    }
}

impl MetaState {
    /// Records changes as events. Fails unless the event count still equals `after`.
    pub(super) fn record(
        &mut self,
        after: u64,
        at_ms: u64,
        changes: &[ClusterStateChange],
    ) -> Result<Applied> {
        let history = &mut self.history;
        if history.count != after {
            return Err(MetaError::refused("the event history was changed concurrently"));
        }
        for ClusterStateChange { subject, now } in changes {
            let was = match now {
                Some(now) => history.facts.insert(subject.clone(), now.clone()),
                None => history.facts.remove(subject),
            };
            history.count += 1;
            let event =
                Event { number: history.count, at_ms, subject: subject.clone(), was, now: now.clone() };
            history.events.push_back(event);
        }
        while history.events.len() > EVENTS_MAX {
            history.events.pop_front();
        }
        self.members_level = self.members_level.max(Feature::History.level());
        Ok(Applied::Done)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::Command;

    fn facts(of: &[(&str, &str)]) -> BTreeMap<String, String> {
        of.iter().map(|(subject, now)| ((*subject).to_owned(), (*now).to_owned())).collect()
    }

    /// Records the facts as the leader would, and returns the number of changes.
    fn record(state: &mut MetaState, at_ms: u64, now: &[(&str, &str)]) -> usize {
        let changes = state.history.unrecorded_changes(&facts(now));
        let found = changes.len();
        let command = Command::Record { after: state.history.count, at_ms, changes };
        state.apply(at_ms, &command).0.expect("recorded");
        found
    }

    #[test]
    fn what_changed_is_recorded_once_with_what_was_so_before() {
        let mut state = MetaState::default();
        assert_eq!(record(&mut state, 1, &[("node 5", "up"), ("node 6", "up")]), 2);
        assert_eq!(record(&mut state, 2, &[("node 5", "up"), ("node 6", "up")]), 0);
        assert_eq!(record(&mut state, 3, &[("node 5", "silent"), ("node 7", "up")]), 3);
        let last: Vec<_> = state
            .history
            .events
            .iter()
            .skip(2)
            .map(|e| (&*e.subject, e.was.as_deref(), e.now.as_deref()))
            .collect();
        assert_eq!(
            last,
            [
                ("node 6", Some("up"), None),
                ("node 5", Some("up"), Some("silent")),
                ("node 7", None, Some("up")),
            ]
        );
        assert_eq!(state.history.events.back().map(|event| (event.number, event.at_ms)), Some((5, 3)));
    }

    #[test]
    fn a_leader_that_was_overtaken_records_nothing() {
        let mut state = MetaState::default();
        let changes = state.history.unrecorded_changes(&facts(&[("node 5", "up")]));
        let command = Command::Record { after: 0, at_ms: 1, changes };
        state.apply(1, &command).0.expect("the first");
        let before = state.clone();
        assert!(matches!(state.apply(2, &command).0, Err(MetaError::Refused { .. })));
        assert_eq!(state, before);
    }

    #[test]
    fn the_history_is_bounded_and_one_entry_too() {
        let mut state = MetaState::default();
        let many: Vec<String> = (0..1500).map(|n| format!("node {n}")).collect();
        let many: Vec<(&str, &str)> = many.iter().map(|name| (name.as_str(), "up")).collect();
        let mut rounds = 0;
        while record(&mut state, rounds, &many) > 0 {
            rounds += 1;
        }
        assert_eq!(rounds, 1500_u64.div_ceil(CHANGES_MAX as u64));
        assert_eq!((state.history.count, state.history.events.len()), (1500, EVENTS_MAX));
        assert_eq!(state.history.events.front().map(|event| event.number), Some(501));
    }
}
