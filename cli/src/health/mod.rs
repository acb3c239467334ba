//! `sextant health`: lists problems, their effect on data, and what to do about them.
//!
//! | module | checks |
//! | --- | --- |
//! | [`rules`] | problems beyond those of `sextant status`: full disks, damage, old transactions |
//! | [`archive`] | an unreachable, damaged or lagging archive |
//! | [`failovers`] | repeated failovers |
//! | [`certificates`] | certificates that expire soon |
//! | [`group`] | an unavailable metadata group |
//!
//! Invariants: the command is read-only, finishes within seconds even if processes hang, and never reports an unresponsive process
//! as healthy.

use std::fmt::{self, Display, Formatter};

use clap::Args;
use serde::Serialize;
use sextant_meta::MetaClient;
use sextant_node::units::Since;
use sextant_volume::past::now_micros;

use crate::status::problems::summarise;
use crate::status::report::{Problem, Severity};
use crate::status::{StatusError, collect};
use crate::target::Ask;

mod archive;
mod certificates;
mod failovers;
mod group;
mod rules;

/// List a cluster's problems, their effect on data, and what to do. Exit code 0: healthy; 1: problems found
#[derive(Debug, Args)]
pub(crate) struct Health {
    #[command(flatten)]
    ask: Ask,
    /// Report a transaction open for this many seconds: it holds locks or prevents cleanup of old row versions
    #[arg(long, value_name = "S", default_value_t = 300)]
    transaction_s: u64,
    /// Report a disk with less than this percentage free
    #[arg(long, value_name = "PERCENT", default_value_t = 10, value_parser = clap::value_parser!(u8).range(0..=100))]
    disk_free: u8,
}

/// Thresholds for reporting a problem.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Limits {
    pub(crate) transaction_s: u64,
    pub(crate) disk_free_percent: u8,
}

/// The JSON output of `sextant health`.
#[derive(Debug, Serialize)]
pub(crate) struct Verdict {
    healthy: bool,
    /// Summary of what was checked.
    looked_at: String,
    /// Problems, most severe first.
    problems: Vec<Problem>,
}

/// Runs `sextant health`. Returns whether the cluster is healthy.
pub(crate) async fn run(health: Health) -> Result<bool, StatusError> {
    let limits = Limits { transaction_s: health.transaction_s, disk_free_percent: health.disk_free };
    let meta = health.ask.target.meta()?;
    let (looked_at, mut problems) = match collect::collect(meta.clone()).await {
        Ok(report) => {
            let mut problems = report.problems.clone();
            problems.extend(rules::find(&report, limits));
            problems.extend(archive::find(&report));
            // Treat an error as an empty history: a metadata leader of an older build stores no events.
            let events = MetaClient::new(meta).events().await.unwrap_or_default();
            problems.extend(failovers::find(&events, now_micros() / 1000));
            problems.extend(certificates::find(&report).await);
            (report.summary(), problems)
        }
        Err(StatusError::Meta(error)) => group::explain(&meta, &error).await,
        Err(other) => return Err(other),
    };
    problems.sort_by_key(|problem| problem.severity);
    let verdict = Verdict { healthy: problems.is_empty(), looked_at, problems };
    health.ask.output.print(&verdict)?;
    Ok(verdict.healthy)
}

impl Display for Verdict {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        if self.healthy {
            return writeln!(f, "healthy: {}", self.looked_at);
        }
        for (n, problem) in summarise(&self.problems).iter().enumerate() {
            let Problem { severity, who, what, for_s, writes, data, todo } = problem;
            let severity = match severity {
                Severity::Critical => "CRITICAL",
                Severity::Warning => "WARNING",
            };
            let gap = if n > 0 { "\n" } else { "" };
            writeln!(f, "{gap}{severity}  {who}{}", Since(*for_s))?;
            writeln!(f, "  what    {what}\n  writes  {writes}\n  data    {data}\n  do      {todo}")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_problem_says_what_it_means_and_what_to_do() {
        let problem = Problem {
            severity: Severity::Warning,
            who: "storage node 5".to_owned(),
            what: "silent".to_owned(),
            for_s: Some(12),
            writes: "Writes continue".to_owned(),
            data: "Nothing is lost".to_owned(),
            todo: "Start it again".to_owned(),
        };
        let verdict = |problems: Vec<Problem>| {
            Verdict { healthy: problems.is_empty(), looked_at: "6 storage nodes".to_owned(), problems }
                .to_string()
        };
        assert_eq!(verdict(Vec::new()), "healthy: 6 storage nodes\n");
        assert_eq!(
            verdict(vec![problem]),
            "WARNING  storage node 5 for 12 s\n  what    silent\n  writes  Writes continue\n  data    Nothing is lost\n  do      \
             Start it again\n"
        );
    }
}
