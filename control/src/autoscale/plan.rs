//! Decides which replicas to start and stop. A pure state machine: time, loads and command results are arguments.
//!
//! | replica state | lasts until |
//! | --- | --- |
//! | `Away` | more replicas are needed |
//! | `Coming` | it serves reads; if that takes too long, it is stopped and retried with backoff |
//! | `Serving` | it is lost, which returns it to `Coming`, or fewer replicas suffice |
//! | `Leaving` | its stop command has finished and the metadata group no longer lists it |
//! | `Writer` | another engine takes over |
//!
//! Invariants: the writer is never stopped. Replicas started by other means are counted but never stopped. Scaling respects the
//! minimum and maximum. Nothing changes while the engines are unknown or there is no writer.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::time::Duration;

use serde::Serialize;
use sextant_node::units::Since;

use super::demand::Demand;
use super::policy::AutoscalePolicy;

/// Initial and maximum retry delay for an instance that failed to start. The delay doubles each time.
const PAUSES: [Duration; 2] = [Duration::from_secs(10), Duration::from_secs(600)];
/// How long the metadata group may still list an engine that has exited.
const REMEMBERED: Duration = Duration::from_secs(30);

/// An engine's state in one poll.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Engine {
    pub(crate) instance: String,
    /// Whether the engine serves reads.
    pub(crate) serves: bool,
    /// CPU use in percent.
    pub(crate) load: Option<f64>,
    pub(crate) sessions: Option<u64>,
}

/// The state of a volume's engines in one poll.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct EngineSnapshot {
    pub(crate) writer: Option<Engine>,
    /// Replicas and standbys.
    pub(crate) others: Vec<Engine>,
}

/// Whether to start or stop an instance.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Action {
    Start,
    Stop,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Task {
    pub action: Action,
    pub instance: String,
    /// Position in the list of managed instances, from 1.
    pub number: usize,
}

/// A scaling decision, or a status message without tasks.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Step {
    /// A one-line explanation.
    pub why: String,
    pub tasks: Vec<Task>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    /// Not running; may be started at or after `from`.
    Away {
        from: Duration,
    },
    /// Starting, but not serving reads yet.
    Coming {
        since: Duration,
    },
    Serving,
    /// Stopping; the stop is repeated at `again` if the instance is still listed.
    Leaving {
        again: Duration,
    },
    Writer,
}

/// An instance that may be started and stopped.
#[derive(Debug)]
struct ManagedInstance {
    name: String,
    state: State,
    /// Whether a start or stop command is in progress.
    is_busy: bool,
    /// Number of consecutive failed attempts.
    failures: u32,
}

impl ManagedInstance {
    /// Returns the retry delay for the current number of failures.
    fn pause(&self) -> Duration {
        match self.failures.checked_sub(1) {
            None => Duration::ZERO,
            Some(more) => (PAUSES[0] * 2_u32.saturating_pow(more)).min(PAUSES[1]),
        }
    }

    fn counts(&self) -> bool {
        matches!(self.state, State::Coming { .. } | State::Serving)
    }

    fn task(&mut self, action: Action, place: usize) -> Task {
        self.is_busy = true;
        Task { action, instance: self.name.clone(), number: place + 1 }
    }
}

/// The autoscaler's state machine.
#[derive(Debug)]
pub struct Plan {
    set_policy: AutoscalePolicy,
    own: Vec<ManagedInstance>,
    /// Elapsed time, counting only intervals between successful polls.
    clock: Duration,
    /// Time of the last poll, if it succeeded.
    looked: Option<Duration>,
    /// When the load began to require more replicas, and the lowest replica count that it has required since.
    above: Option<(Duration, usize)>,
    /// When the load became low enough to stop a replica.
    below: Option<Duration>,
    /// The last reported reason for not starting more replicas.
    told: &'static str,
}

impl Plan {
    /// Creates a planner for the instances `names`, in order of preference. All are assumed to be stopped.
    pub fn new(autoscale_args: AutoscalePolicy, names: impl IntoIterator<Item = String>) -> Plan {
        let away = State::Away { from: Duration::ZERO };
        let own =
            names.into_iter().map(|name| ManagedInstance { name, state: away, is_busy: false, failures: 0 });
        Plan {
            set_policy: autoscale_args,
            own: own.collect(),
            clock: Duration::ZERO,
            looked: Some(Duration::ZERO),
            above: None,
            below: None,
            told: "",
        }
    }

    /// Marks the instances `names` as just started.
    pub fn mark_starting(&mut self, names: &[String]) {
        for own in self.own.iter_mut().filter(|own| names.contains(&own.name)) {
            own.state = State::Coming { since: self.clock };
        }
    }

    /// Replaces the autoscaling policy.
    pub fn set_policy(&mut self, autoscale_args: AutoscalePolicy) {
        if autoscale_args != self.set_policy {
            (self.set_policy, self.above, self.below, self.told) = (autoscale_args, None, None, "");
        }
    }

    /// Processes the result of a poll at `now` and returns the steps to take.
    pub fn on_poll(&mut self, now: Duration, seen: Result<&EngineSnapshot, String>) -> Vec<Step> {
        // Do not scale while the volume has no writer, because a replica cannot start without one.
        let seen = seen.and_then(|seen| match &seen.writer {
            Some(_) => Ok(seen),
            None => Err("the volume has no writer engine".to_owned()),
        });
        let seen = match seen {
            Ok(seen) => seen,
            Err(why) => {
                (self.above, self.below) = (None, None);
                let is_news = self.looked.take().is_some();
                let why = format!("autoscaling is suspended: {why}");
                return is_news.then_some(Step { why, tasks: Vec::new() }).into_iter().collect();
            }
        };
        let mut steps = Vec::new();
        match self.looked.replace(now) {
            Some(last) => self.clock += now.saturating_sub(last),
            None => steps.push(Step { why: "replica autoscaling has resumed".to_owned(), tasks: Vec::new() }),
        }
        for place in 0..self.own.len() {
            steps.extend(self.note(place, seen));
        }
        steps.extend(self.decide(seen));
        steps
    }

    /// Records the result of a start or stop command.
    pub fn on_task_finished(&mut self, task: &Task, outcome: Result<(), String>) -> Option<Step> {
        let clock = self.clock;
        let own = self.own.get_mut(task.number.checked_sub(1)?)?;
        own.is_busy = false;
        let Err(why) = outcome else {
            match task.action {
                Action::Start => own.state = State::Coming { since: clock },
                Action::Stop => own.state = State::Leaving { again: clock + REMEMBERED },
            }
            return None;
        };
        own.failures += 1;
        let pause = own.pause();
        let at = clock + pause;
        let (verb, what) = match task.action {
            Action::Start => ("started", State::Away { from: at }),
            Action::Stop => ("stopped", State::Leaving { again: at }),
        };
        own.state = what;
        let pause = pause.as_secs();
        let why = format!(
            "{} could not be {verb}: {why}. The next attempt is in {pause} s at the earliest",
            task.instance
        );
        Some(Step { why, tasks: Vec::new() })
    }

    /// Updates the state of one instance from a poll.
    fn note(&mut self, place: usize, seen: &EngineSnapshot) -> Option<Step> {
        let (clock, max_wait) = (self.clock, self.set_policy.start_timeout());
        let own = self.own.get_mut(place).filter(|own| !own.is_busy)?;
        let there = seen.others.iter().find(|other| other.instance == own.name);
        let serves = there.is_some_and(|engine| engine.serves);
        if seen.writer.as_ref().is_some_and(|writer| writer.instance == own.name) {
            own.state = State::Writer;
            return None;
        }
        match own.state {
            State::Leaving { again } if there.is_some() => {
                if clock < again {
                    return None;
                }
                own.state = State::Leaving { again: Duration::MAX };
                let why = format!("{} is still running: stopping it again", own.name);
                return Some(Step { why, tasks: vec![own.task(Action::Stop, place)] });
            }
            State::Leaving { .. } => own.state = State::Away { from: clock + own.pause() },
            _ if serves => (own.state, own.failures) = (State::Serving, 0),
            State::Away { .. } if there.is_none() => {}
            State::Coming { since } => {
                if clock.saturating_sub(since) >= max_wait {
                    own.failures += 1;
                    own.state = State::Leaving { again: Duration::MAX };
                    let (since, pause) = (Since(Some(max_wait.as_secs())), own.pause().as_secs());
                    let why = format!(
                        "{} is not serving reads{since}: stopping it, not tried again for {pause} s",
                        own.name
                    );
                    return Some(Step { why, tasks: vec![own.task(Action::Stop, place)] });
                }
            }
            // The instance does not serve reads. It counts as starting, because an operator or service manager may be starting
            // it.
            State::Away { .. } | State::Serving | State::Writer => own.state = State::Coming { since: clock },
        }
        None
    }

    fn decide(&mut self, seen: &EngineSnapshot) -> Option<Step> {
        let is_own = |engine: &Engine| self.own.iter().find(|own| own.name == engine.instance);
        let serving = seen.others.iter().filter(|engine| engine.serves);
        let serving = serving.filter(|engine| is_own(engine).is_none_or(ManagedInstance::counts));
        let serving: Vec<&Engine> = serving.collect();
        let strangers = serving.iter().filter(|engine| is_own(engine).is_none()).count();
        let count = strangers + self.own.iter().filter(|own| own.counts()).count();
        let loads: Vec<f64> = serving.iter().filter_map(|engine| engine.load).collect();
        let demand = Demand {
            serving: serving.len(),
            mean: (!loads.is_empty()).then(|| loads.iter().sum::<f64>() / loads.len() as f64),
            writer: seen.writer.as_ref().and_then(|writer| writer.load),
        };
        let (min, max) = (usize::from(self.set_policy.min), usize::from(self.set_policy.max));
        let target = f64::from(self.set_policy.load_percent);
        let needed = demand.needed(target);
        if count > max {
            return self.shrink(
                seen,
                count - max,
                &format!("{}, above the maximum of {max}", replicas(count)),
            );
        }
        let wanted = needed.clamp(min, max.max(min));
        if wanted > count {
            self.below = None;
            let (since, least) = self.above.unwrap_or((self.clock, wanted));
            let least = least.min(wanted).max(count + 1);
            self.above = Some((since, least));
            if self.clock.saturating_sub(since) < seconds(self.set_policy.up_after_s) {
                return None;
            }
            let why = match needed > count {
                true => format!("{demand}, above the target of {target} %"),
                false => format!("{}, below the minimum of {min}", replicas(count)),
            };
            return self.grow(count, least - count, &why);
        }
        self.above = None;
        if needed > max {
            return self
                .tell("no more replicas are allowed", &format!("{demand}, above the target of {target} %"));
        }
        self.told = "";
        if count == min || count > serving.len() || !demand.can_spare_one(target) {
            self.below = None;
            return None;
        }
        let since = *self.below.get_or_insert(self.clock);
        if self.clock.saturating_sub(since) < seconds(self.set_policy.down_after_s) {
            return None;
        }
        self.below = None;
        let quiet = Since(Some(self.set_policy.down_after_s.into()).filter(|s| *s > 0));
        self.shrink(seen, 1, &format!("{demand}, and one fewer is enough{quiet}"))
    }

    /// Starts `more` instances in addition to the current `count`.
    fn grow(&mut self, count: usize, more: usize, why: &str) -> Option<Step> {
        let clock = self.clock;
        let is_free = |own: &ManagedInstance| {
            matches!(own.state, State::Away { from } if from <= clock) && !own.is_busy
        };
        let mut free: Vec<usize> = (0..self.own.len()).filter(|place| is_free(&self.own[*place])).collect();
        // Prefer instances with fewer failures.
        free.sort_by_key(|place| self.own[*place].failures);
        free.truncate(more);
        if free.is_empty() {
            return self.tell("no spare instance is available to start", why);
        }
        (self.above, self.told) = (None, "");
        let mut tasks = Vec::new();
        for place in free {
            let own = &mut self.own[place];
            own.state = State::Coming { since: clock };
            tasks.push(own.task(Action::Start, place));
        }
        let which = match (count, tasks.len()) {
            (0, 1) => "one".to_owned(),
            (_, 1) => format!("a {}", ordinal(count + 1)),
            (_, n) => format!("{n} more"),
        };
        Some(Step { why: format!("{why}: starting {which}, {}", names(&tasks)), tasks })
    }

    /// Stops `fewer` managed instances: first those not serving yet, then those with the fewest sessions.
    fn shrink(&mut self, seen: &EngineSnapshot, fewer: usize, why: &str) -> Option<Step> {
        let sessions = |own: &ManagedInstance| {
            let engine = seen.others.iter().find(|engine| engine.instance == own.name);
            engine.map_or(0, |engine| engine.sessions.unwrap_or(u64::MAX))
        };
        let there = |place: &usize| self.own[*place].counts() && !self.own[*place].is_busy;
        let mut there: Vec<usize> = (0..self.own.len()).rev().filter(there).collect();
        there.sort_by_key(|place| (self.own[*place].state == State::Serving, sessions(&self.own[*place])));
        there.truncate(fewer);
        let mut tasks = Vec::new();
        for place in there {
            let own = &mut self.own[place];
            own.state = State::Leaving { again: Duration::MAX };
            tasks.push(own.task(Action::Stop, place));
        }
        let why = format!("{why}: stopping {}", names(&tasks));
        (!tasks.is_empty()).then_some(Step { why, tasks })
    }

    /// Reports a reason for not scaling up, unless it was the last one reported.
    fn tell(&mut self, what: &'static str, why: &str) -> Option<Step> {
        let is_news = std::mem::replace(&mut self.told, what) != what;
        is_news.then(|| Step { why: format!("{why}, but {what}"), tasks: Vec::new() })
    }
}

fn seconds(s: u32) -> Duration {
    Duration::from_secs(s.into())
}

fn replicas(count: usize) -> String {
    match count {
        0 => "no replica".to_owned(),
        1 => "1 replica".to_owned(),
        n => format!("{n} replicas"),
    }
}

fn names(tasks: &[Task]) -> String {
    tasks.iter().map(|task| task.instance.as_str()).collect::<Vec<_>>().join(", ")
}

fn ordinal(n: usize) -> String {
    const WORDS: [&str; 9] =
        ["first", "second", "third", "fourth", "fifth", "sixth", "seventh", "eighth", "ninth"];
    n.checked_sub(1).and_then(|n| WORDS.get(n)).map_or_else(|| format!("{n}th"), |word| (*word).to_owned())
}

#[cfg(test)]
mod tests;
