//! The autoscaler's main loop: polls, plans, and runs commands concurrently.

use std::io;
use std::time::{Duration, Instant};

use sextant_history::archive::LocalFuture;
use sextant_meta::{MetaClient, MetaError};
use tokio::sync::mpsc;
use tokio::time::{MissedTickBehavior, interval};

use super::POLL_INTERVAL;
use super::command::Command;
use super::plan::{Action, Plan, Step, Task};
use super::policy::AutoscalePolicy;
use super::poll::Watcher;

/// The autoscaler for a cluster without a supervisor.
pub struct Scaler {
    pub meta: MetaClient,
    pub volume: String,
    pub autoscale_args: AutoscalePolicy,
    /// Instances that may be started and stopped.
    pub names: Vec<String>,
    /// The start command and the stop command.
    pub commands: [Command; 2],
    /// The addresses of the metadata processes, as given on the command line.
    pub cluster: String,
}

impl Scaler {
    /// Returns the steps that the current load would cause if it persisted.
    pub fn dry_run(self) -> LocalFuture<'static, Result<Vec<Step>, MetaError>> {
        Box::pin(async move {
            let seen = Watcher::new(&self.meta, &self.volume).poll().await?;
            let at_once = AutoscalePolicy { up_after_s: 0, down_after_s: 0, ..self.autoscale_args };
            Ok(Plan::new(at_once, self.names).on_poll(Duration::ZERO, Ok(&seen)))
        })
    }

    /// Passes each step to `on_step` and then takes it, until `stop` resolves or `on_step` fails.
    /// Replicas and commands in progress keep running afterwards.
    pub fn run<'a>(
        self,
        on_step: &'a dyn Fn(&Step) -> io::Result<()>,
        mut stop: LocalFuture<'a, ()>,
    ) -> LocalFuture<'a, io::Result<()>> {
        Box::pin(async move {
            let watcher = Watcher::new(&self.meta, &self.volume);
            let mut plan = Plan::new(self.autoscale_args.clone(), self.names.clone());
            let (told, mut ended) = mpsc::channel(self.names.len().max(1));
            let (began, mut look) = (Instant::now(), interval(POLL_INTERVAL));
            look.set_missed_tick_behavior(MissedTickBehavior::Delay);
            on_step(&Step {
                why: format!("volume \"{}\": {}", self.volume, self.autoscale_args),
                tasks: Vec::new(),
            })?;
            loop {
                tokio::select! {
                    () = &mut stop => return Ok(()),
                    Some((task, outcome)) = ended.recv() => {
                        if let Some(step) = plan.on_task_finished(&task, outcome) {
                            on_step(&step)?;
                        }
                    }
                    _ = look.tick() => {
                        let seen = watcher.poll().await;
                        let seen = seen.as_ref().map_err(ToString::to_string);
                        for step in plan.on_poll(began.elapsed(), seen) {
                            on_step(&step)?;
                            step.tasks.into_iter().for_each(|task| self.does(task, told.clone()));
                        }
                    }
                }
            }
        })
    }

    /// Spawns a task's command and sends its result to `told`.
    fn does(&self, task: Task, told: mpsc::Sender<(Task, Result<(), String>)>) {
        let [start, stop] = self.commands.clone();
        let command = if task.action == Action::Start { start } else { stop };
        let cluster = [("SEXTANT_VOLUME", self.volume.clone()), ("SEXTANT_META", self.cluster.clone())];
        let max_wait = self.autoscale_args.start_timeout();
        tokio::spawn(async move {
            let outcome = command.run(&task, &cluster, max_wait).await;
            // Ignore a send error, which only means that the program is exiting.
            let _ = told.send((task, outcome)).await;
        });
    }
}
