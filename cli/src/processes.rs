//! `sextant process list` and `forget`: the registry of the routers, engines and controllers that should run.

use std::fmt::{self, Display, Formatter};

use clap::Subcommand;
use serde::Serialize;
use sextant_meta::registry::ProcessStatus;
use sextant_meta::{MetaClient, MetaError};
use sextant_node::units::Since;

use crate::table::{Table, or_dash, printable};
use crate::target::{Ask, Change, TargetError};

#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    /// List the routers, engines and controllers that should run, and whether they do
    List(Ask),
    /// Remove processes that are gone for good, so that `sextant health` no longer misses them. One that returns is listed again
    Forget {
        /// The processes: their numbers in `sextant process list`
        #[arg(value_name = "ID", required_unless_present = "gone", conflicts_with = "gone")]
        ids: Vec<u64>,
        /// Forget every process that is gone or stopped, as after the loss of a host
        #[arg(long)]
        gone: bool,
        #[command(flatten)]
        change: Change,
    },
}

/// A failure of `sextant process`.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub(crate) enum ProcessError {
    #[error(transparent)]
    Target(#[from] TargetError),
    #[error(transparent)]
    Meta(#[from] MetaError),
    #[error("there is no process {0}; nothing was changed. `sextant process list` shows them")]
    Unknown(u64),
    #[error(
        "{0} is running, or has been silent for only a few seconds; nothing was changed. Stop it, and wait until \
         `sextant process list` shows that"
    )]
    Running(String),
    #[error("cannot print: {0}")]
    Print(#[from] std::io::Error),
}

/// The JSON output of `list`.
#[derive(Debug, Serialize)]
#[serde(transparent)]
struct Listed(Vec<ProcessStatus>);

impl Display for Listed {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let mut table = Table::new(["ID", "ROLE", "NAME", "VOLUME", "STATE"]);
        for ProcessStatus { id, process, has_stopped, is_gone, silent_s, .. } in &self.0 {
            let state = match (has_stopped, is_gone) {
                (true, _) => format!("stopped{}", Since(*silent_s)),
                (false, true) => format!("gone{}", Since(*silent_s)),
                (false, false) if silent_s.is_none() => "awaited".to_owned(),
                (false, false) => "up".to_owned(),
            };
            let volume = or_dash(process.volume.as_ref());
            table.row([or_dash(*id), process.role.to_string(), process.name.clone(), volume, state]);
        }
        table.fmt(f)
    }
}

/// The JSON output of `forget`.
#[derive(Debug, Serialize)]
struct Forgotten {
    processes: Vec<ProcessStatus>,
    changed: bool,
}

impl Display for Forgotten {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let verb = if self.changed { "forgot" } else { "would forget" };
        for one in &self.processes {
            writeln!(f, "{verb} {}", printable(&one.process.to_string()))?;
        }
        match (self.processes.is_empty(), self.changed) {
            (true, _) => f.write_str("no process is gone; nothing was changed"),
            (false, false) => f.write_str("nothing was changed: --dry-run"),
            (false, true) => Ok(()),
        }
    }
}

/// Runs the `sextant process` subcommand.
pub(crate) async fn run(verb: Verb) -> Result<(), ProcessError> {
    match verb {
        Verb::List(ask) => {
            let processes = MetaClient::new(ask.target.addresses()?).processes().await?;
            Ok(ask.output.print(&Listed(processes))?)
        }
        Verb::Forget { ids, gone, change } => {
            let client = change.client()?;
            let mut processes = client.processes().await?;
            let is_absent = |one: &ProcessStatus| one.is_gone || one.has_stopped;
            for id in &ids {
                let one =
                    processes.iter().find(|one| one.id == Some(*id)).ok_or(ProcessError::Unknown(*id))?;
                if !is_absent(one) {
                    return Err(ProcessError::Running(printable(&one.process.to_string())));
                }
            }
            processes.retain(|one| is_absent(one) && one.id.is_some_and(|id| gone || ids.contains(&id)));
            let changed = !change.dry_run && !processes.is_empty();
            for id in processes.iter().filter_map(|one| one.id).filter(|_| changed) {
                client.forget_process(id).await?;
            }
            Ok(change.ask.output.print(&Forgotten { processes, changed })?)
        }
    }
}
