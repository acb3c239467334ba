//! What the two journals say about a cutover, and what a command must do about it. [`decide`] is pure.

use sextant_client::ConnectionMode;

use crate::error::{Result, refused};
use crate::migration::Migration;
use crate::server::Server;

/// The note by which the source recognizes the target, which keeps no note of a finished cutover.
const TARGET_IDENTITY: &str = "cutover.target";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Phase {
    /// The source has the writes. Either side may have parts of the fence or the way back.
    Preparing,
    /// The source is fenced, and the target has not been told to open.
    Paused,
    /// The source is fenced, and only the target knows whether it has opened.
    HandingOver,
    /// The writes have moved. The target notes this as it opens, and the source when the rest is done.
    Moved,
}

impl Phase {
    const ALL: [Phase; 4] = [Phase::Preparing, Phase::Paused, Phase::HandingOver, Phase::Moved];

    fn name(self) -> &'static str {
        match self {
            Phase::Preparing => "preparing",
            Phase::Paused => "paused",
            Phase::HandingOver => "handing-over",
            Phase::Moved => "moved",
        }
    }
}

/// The part that a database plays in a cutover.
#[derive(Clone, Copy)]
pub(super) enum Part {
    Source,
    Target,
}

impl Part {
    pub(super) fn key(self) -> &'static str {
        match self {
            Part::Source => "cutover.outgoing",
            Part::Target => "cutover.incoming",
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct State {
    pub(super) phase: Phase,
    /// A random name that both sides note, so that no other database can answer for the target.
    pub(super) attempt: String,
}

/// The states of a cutover in one direction.
#[derive(Debug, Default)]
pub(super) struct States {
    pub(super) source: Option<State>,
    pub(super) target: Option<State>,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Decision {
    /// No cutover has left anything.
    Begin,
    /// The target has not opened, so the source may have the writes again.
    Undo,
    /// The target has opened in this attempt.
    Finish(String),
    Finished,
    /// The two databases have not taken part in the same attempt, so a third may have the writes.
    Unrelated,
}

pub(super) fn decide(states: &States) -> Decision {
    use Phase::{HandingOver, Moved, Paused, Preparing};
    let phase = |state: &Option<State>| state.as_ref().map(|state| state.phase);
    let both = states.source.as_ref().zip(states.target.as_ref());
    let shared = both.filter(|(one, other)| one.attempt == other.attempt).map(|(one, _)| &one.attempt);
    match (phase(&states.source), phase(&states.target), shared) {
        (None, None, _) => Decision::Begin,
        (None | Some(Preparing | Paused), None | Some(Preparing), _)
        | (Some(HandingOver), Some(Preparing), Some(_)) => Decision::Undo,
        (Some(HandingOver | Moved), Some(Moved), Some(attempt)) => Decision::Finish(attempt.clone()),
        (Some(Moved), None, _) => Decision::Finished,
        _ => Decision::Unrelated,
    }
}

impl Server {
    /// Returns the database's OID and, since new volumes all have the same OIDs, the identifier of its volume.
    async fn identity(&mut self) -> Result<String> {
        let mut parts = self.column("SELECT oid FROM pg_database WHERE datname = current_database()").await?;
        if self.is_sextant().await? {
            let mut sender = self.again(ConnectionMode::Replication).await?;
            parts.extend(sender.column("IDENTIFY_SYSTEM").await?);
            sender.close().await;
        }
        Ok(parts.join(" "))
    }

    pub(super) async fn state(&mut self, part: Part) -> Result<Option<State>> {
        let Some(note) = self.journal_get(part.key()).await? else { return Ok(None) };
        let (name, attempt) = note.split_once(' ').unwrap_or_default();
        match Phase::ALL.into_iter().find(|phase| phase.name() == name) {
            Some(phase) => Ok(Some(State { phase, attempt: attempt.to_owned() })),
            None => refused(format!(
                "{}: the cutover is in the unknown state \"{note}\". Use the version of sextant that began it",
                self.side()
            )),
        }
    }

    pub(super) async fn enter(&mut self, part: Part, phase: Phase, attempt: &str) -> Result<()> {
        self.journal_set(part.key(), &format!("{} {attempt}", phase.name())).await
    }
}

impl Migration<'_> {
    /// Decides from both journals. Fails if a cutover in the other direction is unfinished.
    pub(super) async fn decision(&mut self) -> Result<Decision> {
        let (source, target) = (&mut self.source, &mut self.target);
        let back =
            States { source: target.state(Part::Source).await?, target: source.state(Part::Target).await? };
        if !matches!(decide(&back), Decision::Begin | Decision::Finished) {
            return refused(
                "a cutover in the other direction was interrupted. First run `sextant migrate cutover` or `cancel` with --from and --to exchanged",
            );
        }
        let decision = decide(&States {
            source: source.state(Part::Source).await?,
            target: target.state(Part::Target).await?,
        });
        if decision == Decision::Finished
            && source.journal_get(TARGET_IDENTITY).await? != Some(target.identity().await?)
        {
            return Ok(Decision::Unrelated);
        }
        Ok(decision)
    }

    pub(super) async fn note_target(&mut self) -> Result<()> {
        let identity = self.target.identity().await?;
        self.source.journal_set(TARGET_IDENTITY, &identity).await
    }

    /// Fails unless the source has the writes.
    pub(crate) async fn require_no_cutover(&mut self) -> Result<()> {
        self.decision().await?;
        match self.source.state(Part::Source).await?.map(|state| state.phase) {
            None | Some(Phase::Preparing) => Ok(()),
            Some(Phase::Paused | Phase::HandingOver) => refused(
                "a cutover was interrupted, and the source is read-only. Run `sextant migrate cutover` or `cancel`",
            ),
            Some(Phase::Moved) => refused(
                "a cutover has moved the writes away from the source. Exchange --from and --to, or lift its fence with `sextant migrate detach`",
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Phase::{HandingOver, Moved, Paused, Preparing};
    use super::*;

    fn decided(source: Option<Phase>, target: Option<Phase>, attempt_of_target: &str) -> Decision {
        let state = |phase, attempt: &str| State { phase, attempt: attempt.to_owned() };
        decide(&States {
            source: source.map(|phase| state(phase, "a")),
            target: target.map(|phase| state(phase, attempt_of_target)),
        })
    }

    #[test]
    fn a_cutover_is_undone_before_the_target_opens_and_finished_after() {
        let finish = || Decision::Finish("a".to_owned());
        let course = [
            (None, None, Decision::Begin),
            (None, Some(Preparing), Decision::Undo),
            (Some(Preparing), Some(Preparing), Decision::Undo),
            (Some(Paused), Some(Preparing), Decision::Undo),
            (Some(HandingOver), Some(Preparing), Decision::Undo),
            (Some(HandingOver), Some(Moved), finish()),
            (Some(Moved), Some(Moved), finish()),
            (Some(Moved), None, Decision::Finished),
        ];
        for (source, target, expected) in course {
            assert_eq!(decided(source, target, "a"), expected, "{source:?} {target:?}");
        }
    }

    #[test]
    fn no_state_lets_both_sides_accept_writes() {
        for any in Phase::ALL.map(Some).into_iter().chain([None]) {
            for attempt in ["a", "b"] {
                for decision in [decided(any, Some(Moved), attempt), decided(Some(Moved), any, attempt)] {
                    assert!(!matches!(decision, Decision::Begin | Decision::Undo), "{any:?} {attempt}");
                }
            }
        }
    }

    #[test]
    fn only_its_own_target_settles_a_handover() {
        for target in [None, Some(Preparing), Some(Moved)] {
            assert_eq!(decided(Some(HandingOver), target, "b"), Decision::Unrelated);
        }
    }
}
