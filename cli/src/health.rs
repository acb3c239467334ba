//! `sextant health`: lists problems, their effect on data, and what to do about them.
//!
//! Invariants: the command is read-only, finishes within seconds even if processes hang, and never reports an unresponsive process
//! as healthy.

use std::fmt::{self, Display, Formatter};

use clap::Args;
use serde::Serialize;
use sextant_control::health::{Inspector, Verdict};
use sextant_health::{Limits, Problem, summarise};
use sextant_node::units::Since;

use crate::status::StatusError;
use crate::table::printable;
use crate::target::Ask;

/// The most volumes whose restorable times the text output lists.
const VOLUMES_SHOWN: usize = 8;

/// List a cluster's problems, their effect on data, and what to do. Exit code 0: healthy; 1: problems found
#[derive(Debug, Args)]
pub(crate) struct Health {
    #[command(flatten)]
    ask: Ask,
    /// Report a transaction or snapshot open for this many seconds: it holds locks or prevents cleanup of old row versions
    #[arg(long, value_name = "S", default_value_t = Limits::default().transaction_s)]
    transaction_s: u64,
    /// Report a disk with less than this percentage free
    #[arg(long, value_name = "PERCENT", default_value_t = Limits::default().disk_free_percent)]
    #[arg(value_parser = clap::value_parser!(u8).range(0..=100))]
    disk_free: u8,
}

#[derive(Debug, Serialize)]
#[serde(transparent)]
struct Output(Verdict);

/// Runs `sextant health`. Returns whether the cluster is healthy.
pub(crate) async fn run(health: Health) -> Result<bool, StatusError> {
    let limits = Limits { transaction_s: health.transaction_s, disk_free_percent: health.disk_free };
    let output = Output(Inspector::new(health.ask.target.meta()?, limits).check().await);
    health.ask.output.print(&output)?;
    Ok(output.0.healthy)
}

impl Display for Output {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Verdict { healthy, looked_at, problems, notices, restorable, .. } = &self.0;
        if *healthy {
            writeln!(f, "healthy: {looked_at}")?;
        }
        for (n, problem) in summarise(problems).iter().chain(notices).enumerate() {
            let Problem { kind, severity, who, what, for_s, writes, data, todo } = problem;
            let gap = if n > 0 || *healthy { "\n" } else { "" };
            writeln!(f, "{gap}{}  {who}{}", severity.name().to_uppercase(), Since(*for_s))?;
            writeln!(f, "  what    {what}\n  writes  {writes}\n  data    {data}\n  do      {todo}")?;
            writeln!(f, "  runbook {}", kind.runbook)?;
        }
        if !restorable.is_empty() {
            writeln!(f, "\nrestorable times (UTC)")?;
        }
        for (volume, span) in restorable.iter().take(VOLUMES_SHOWN) {
            writeln!(f, "  {} to {}  {}", span.from, span.to, printable(volume))?;
        }
        if restorable.len() > VOLUMES_SHOWN {
            writeln!(f, "  and {} more; --output json lists every volume", restorable.len() - VOLUMES_SHOWN)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use sextant_health::{Kind, Severity};

    use super::*;

    #[test]
    fn a_problem_says_what_it_means_and_what_to_do() {
        let problem = Problem {
            kind: Kind::NODE_SILENT,
            severity: Severity::Warning,
            who: "storage node 5".to_owned(),
            what: "silent".to_owned(),
            for_s: Some(12),
            writes: "Writes continue".to_owned(),
            data: "Nothing is lost".to_owned(),
            todo: "Start it again".to_owned(),
        };
        let verdict = |problems: Vec<Problem>| {
            Output(Verdict {
                healthy: problems.is_empty(),
                looked_at: "6 storage nodes".to_owned(),
                problems,
                ..Verdict::default()
            })
            .to_string()
        };
        assert_eq!(verdict(Vec::new()), "healthy: 6 storage nodes\n");
        assert_eq!(
            verdict(vec![problem]),
            "WARNING  storage node 5 for 12 s\n  what    silent\n  writes  Writes continue\n  data    Nothing is lost\n  do      \
             Start it again\n  runbook docs/operations.md#a-storage-node-or-a-zone-is-silent\n"
        );
    }
}
