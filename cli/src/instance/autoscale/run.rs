//! The autoscaler's main loop: polls, plans, and runs commands concurrently.

use std::fmt;
use std::fmt::{Display, Formatter};
use std::io::Write;
use std::time::{Duration, Instant};

use serde::Serialize;
use sextant_meta::MetaClient;
use sextant_node::shutdown;
use tokio::sync::mpsc;
use tokio::time::{MissedTickBehavior, interval};

use super::POLL_INTERVAL;
use super::command::Command;
use super::plan::{Action, Plan, Step, Task};
use super::policy::AutoscalePolicy;
use super::poll::Watcher;
use crate::instance::InstanceError;
use crate::target::Output;

/// The autoscaler for a cluster without a supervisor.
pub(super) struct Scaler {
    pub(super) meta: MetaClient,
    pub(super) volume: String,
    pub(super) autoscale_args: AutoscalePolicy,
    /// Instances that may be started and stopped.
    pub(super) names: Vec<String>,
    /// The start command and the stop command.
    pub(super) commands: [Command; 2],
    /// The addresses of the metadata processes, as given on the command line.
    pub(super) cluster: String,
}

/// The JSON output of a dry run.
#[derive(Debug, Serialize)]
struct Rehearsed {
    steps: Vec<Step>,
}

impl Display for Rehearsed {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        for step in &self.steps {
            writeln!(f, "{}", step.why)?;
        }
        if self.steps.is_empty() {
            writeln!(f, "the number of replicas already matches the load")?;
        }
        write!(f, "nothing was changed: --dry-run")
    }
}

impl Scaler {
    /// Prints the steps that the current load would cause if it persisted.
    pub(super) async fn dry_run(self, output: Output) -> Result<(), InstanceError> {
        let seen = Watcher::new(&self.meta, &self.volume).poll().await?;
        let at_once = AutoscalePolicy { up_after_s: 0, down_after_s: 0, ..self.autoscale_args };
        let steps = Plan::new(at_once, self.names).on_poll(Duration::ZERO, Ok(&seen));
        Ok(output.print(&Rehearsed { steps })?)
    }

    /// Runs until SIGINT or SIGTERM. Replicas and commands in progress keep running afterwards.
    pub(super) async fn run(self, output: Output) -> Result<(), InstanceError> {
        let watcher = Watcher::new(&self.meta, &self.volume);
        let mut plan = Plan::new(self.autoscale_args.clone(), self.names.clone());
        let (told, mut ended) = mpsc::channel(self.names.len().max(1));
        let (began, mut look) = (Instant::now(), interval(POLL_INTERVAL));
        look.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut stop = std::pin::pin!(shutdown::wait_for_signal());
        print(
            output,
            &Step { why: format!("volume \"{}\": {}", self.volume, self.autoscale_args), tasks: Vec::new() },
        )?;
        loop {
            tokio::select! {
                () = &mut stop => return Ok(()),
                Some((task, outcome)) = ended.recv() => {
                    if let Some(step) = plan.on_task_finished(&task, outcome) {
                        print(output, &step)?;
                    }
                }
                _ = look.tick() => {
                    let seen = watcher.poll().await;
                    let seen = seen.as_ref().map_err(ToString::to_string);
                    for step in plan.on_poll(began.elapsed(), seen) {
                        print(output, &step)?;
                        step.tasks.into_iter().for_each(|task| self.does(task, told.clone()));
                    }
                }
            }
        }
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

/// Prints a step as one line of text or JSON.
fn print(output: Output, step: &Step) -> std::io::Result<()> {
    let line = match output {
        Output::Text => step.why.clone(),
        Output::Json => serde_json::to_string(step)?,
    };
    writeln!(std::io::stdout(), "{line}")
}
