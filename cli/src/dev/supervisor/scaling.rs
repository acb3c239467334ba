//! Autoscales the replicas of a development cluster according to `DIR/autoscale.json`. [`Plan`] makes
//! the decisions.
//!
//! Invariants: a surplus replica gets time to shut down gracefully, and its exit is not treated as a crash.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use sextant_control::autoscale::{
    Action, AutoscalePolicy, EngineSnapshot, POLL_INTERVAL, Plan, Task, Watcher,
};
use sextant_meta::MetaClient;
use tokio::time::sleep;

use super::{Child, Event, Role, Supervisor, print_line, scrape};
use crate::dev::layout::REPLICAS_MAX;

/// The name of the volume in a development cluster.
pub(super) const VOLUME: &str = "main";
/// Timeout for a replica to shut down. It lets running statements and transactions finish first.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(30);

/// The result of polling the policy file and the engines.
pub(super) enum PollResult {
    /// Autoscaling is off.
    Off,
    /// The policy file cannot be read. Contains the error message.
    Unreadable(String),
    On(AutoscalePolicy, Result<EngineSnapshot, String>),
}

/// The supervisor's autoscaling state.
#[derive(Default)]
pub(super) struct Scaling {
    /// The planner and its start time, while autoscaling is on.
    plan: Option<(Plan, Instant)>,
    /// Replicas that are shutting down, by child index.
    leaving: BTreeMap<usize, Task>,
    /// The last reported error about the policy file.
    said: String,
}

impl Supervisor<'_> {
    /// Spawns a task that polls the policy file and the engines.
    pub(super) fn watch_load(&self) {
        let (events, dir) = (self.events.clone(), self.dir.to_owned());
        let meta = self.children.iter().filter(|child| child.spec.role == Role::Meta);
        let watcher = Watcher::new(&MetaClient::new(meta.map(|child| child.spec.address).collect()), VOLUME);
        tokio::spawn(async move {
            loop {
                let looked = match AutoscalePolicy::read(&dir) {
                    Ok(None) => PollResult::Off,
                    Ok(Some(wish)) => {
                        PollResult::On(wish, watcher.poll().await.map_err(|error| error.to_string()))
                    }
                    Err(error) => PollResult::Unreadable(error.to_string()),
                };
                if events.send(Event::Looked(looked)).await.is_err() {
                    // The supervisor is stopping.
                    return;
                }
                sleep(POLL_INTERVAL).await;
            }
        });
    }

    /// Starts and stops replicas as needed. Returns whether anything changed.
    pub(super) fn scale(&mut self, looked: PollResult) -> bool {
        let (wish, seen) = match looked {
            PollResult::On(wish, seen) => (wish, seen),
            PollResult::Off => {
                if self.scaling.plan.take().is_some() {
                    print_line("replica autoscaling is now off");
                }
                return false;
            }
            // Retain the last policy, but start and stop nothing.
            PollResult::Unreadable(why) => {
                if self.scaling.said != why {
                    print_line(&format!("autoscaling leaves the replicas unchanged: {why}"));
                    self.scaling.said = why;
                }
                return false;
            }
        };
        self.scaling.said.clear();
        let mut has_changed = false;
        if self.scaling.plan.is_none() {
            print_line(&format!("replicas are autoscaled by load: {wish}"));
            let names = (2..=REPLICAS_MAX + 1).map(|id| format!("{}-{id}", Role::Engine.verb()));
            let mut plan = Plan::new(wish.clone(), names);
            let running = self.children.iter().filter(|child| child.spec.is_replica() && !child.is_stopped);
            plan.mark_starting(&running.map(|child| child.spec.name.clone()).collect::<Vec<_>>());
            self.scaling.plan = Some((plan, Instant::now()));
            has_changed = self.start_router();
        }
        let Some((plan, began)) = &mut self.scaling.plan else { return has_changed };
        plan.set_policy(wish);
        for step in plan.on_poll(began.elapsed(), seen.as_ref().map_err(Clone::clone)) {
            print_line(&step.why);
            has_changed |= !step.tasks.is_empty();
            step.tasks.into_iter().for_each(|task| self.does(task));
        }
        has_changed
    }

    /// Starts a router if there is none, so that clients need not track replicas. Returns whether it did.
    pub(super) fn start_router(&mut self) -> bool {
        let Some(spec) = self.layout.add_router() else { return false };
        self.children.push(Child::new(spec));
        self.start_or_later(self.children.len() - 1);
        if let Some([writer, reader]) = self.layout.router() {
            print_line(&format!(
                "router {} for read-write clients, {} for read-only clients",
                writer.port(),
                reader.port()
            ));
        }
        true
    }

    fn does(&mut self, task: Task) {
        // Engine 1 is the initial writer, so replica N is engine N + 1.
        let id = u16::try_from(task.number + 1).unwrap_or(u16::MAX);
        let is_it = |child: &Child| child.spec.role == Role::Engine && child.spec.id == u64::from(id);
        let index = self.children.iter().position(is_it).unwrap_or_else(|| {
            let spec = self.layout.add_engine(id);
            self.children.push(Child::new(spec));
            self.children.len() - 1
        });
        let child = &mut self.children[index];
        child.is_stopped = task.action == Action::Stop;
        match (task.action, child.pid) {
            (Action::Start, None) => {
                let outcome = self.start(index).map_err(|error| error.to_string());
                self.children[index].is_stopped = outcome.is_err();
                self.has_done(&task, outcome);
            }
            (Action::Start, Some(_)) => {
                // The process is still running, so cancel its shutdown. If it exits anyway, it is restarted as after a crash.
                self.scaling.leaving.remove(&index);
                self.has_done(&task, Ok(()));
            }
            (Action::Stop, None) => self.has_done(&task, Ok(())),
            (Action::Stop, Some(pid)) => {
                child.signal(libc::SIGTERM);
                // Send SIGCONT too, because a process stopped by SIGSTOP cannot handle the termination
                // signal.
                child.signal(libc::SIGCONT);
                self.scaling.leaving.insert(index, task);
                let events = self.events.clone();
                tokio::spawn(async move {
                    sleep(DRAIN_TIMEOUT).await;
                    // Ignore a send error, which only means that the supervisor is stopping.
                    let _ = events.send(Event::Kill(index, pid)).await;
                });
            }
        }
        let running = self.children.iter().filter(|child| child.spec.is_replica() && !child.is_stopped);
        if let Err(error) = scrape::write_replicas(self.dir, running.map(|child| &child.spec)) {
            print_line(&error.to_string());
        }
    }

    /// Handles the exit of a deliberately stopped process.
    pub(super) fn has_left(&mut self, index: usize) {
        print_line(&format!("{} has stopped", self.children[index].spec.name));
        if let Some(task) = self.scaling.leaving.remove(&index) {
            self.has_done(&task, Ok(()));
        }
    }

    pub(super) fn kill(&mut self, index: usize, pid: u32) {
        let child = &self.children[index];
        if child.is_stopped && child.pid == Some(pid) {
            print_line(&format!("{} did not stop in time; killing it", child.spec.name));
            child.signal(libc::SIGKILL);
        }
    }

    fn has_done(&mut self, task: &Task, outcome: Result<(), String>) {
        let Some((plan, _)) = &mut self.scaling.plan else { return };
        if let Some(step) = plan.on_task_finished(task, outcome) {
            print_line(&step.why);
        }
    }
}
