//! `sextant health`: what is wrong, what it means for data, and what to do about it.
//!
//! | module | idea |
//! | --- | --- |
//! | [`rules`] | what is wrong beyond what `sextant status` names: full disks, damage, old transactions, no standby |
//! | [`archive`] | an archive that is away, damaged or behind |
//! | [`failovers`] | failovers that repeat |
//! | [`certificates`] | which processes show a certificate that ends soon |
//! | [`group`] | what can be said when the metadata group does not answer |
//!
//! What must hold: it only asks; it ends within seconds whatever is silent; nothing is called healthy that was not heard.

use std::fmt::{self, Display, Formatter};

use clap::Args;
use serde::Serialize;
use sextant_meta::MetaClient;
use sextant_volume::past::now_micros;

use crate::status::problems::{Problem, Severity, Since};
use crate::status::{StatusError, collect};
use crate::target::Ask;

mod archive;
mod certificates;
mod failovers;
mod group;
mod rules;

/// Say what is wrong in a cluster, what it means for data, and what to do. Exit code 0: nothing is wrong; 1: something is
#[derive(Debug, Args)]
pub(crate) struct Health {
    #[command(flatten)]
    ask: Ask,
    /// Name a transaction that has been open for so many seconds: it keeps locks, or old versions of rows, from others
    #[arg(long, value_name = "S", default_value_t = 300)]
    transaction_s: u64,
    /// Name a disk of which less than so many percent are free
    #[arg(long, value_name = "PERCENT", default_value_t = 10, value_parser = clap::value_parser!(u8).range(0..=100))]
    disk_free: u8,
}

/// When a value is a problem.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Limits {
    pub(crate) transaction_s: u64,
    pub(crate) disk_free_percent: u8,
}

/// What is wrong; the JSON output.
#[derive(Debug, Serialize)]
pub(crate) struct Verdict {
    healthy: bool,
    /// What was looked at.
    looked_at: String,
    /// The worst first.
    problems: Vec<Problem>,
}

/// Asks and prints; whether all is well.
pub(crate) async fn run(health: Health) -> Result<bool, StatusError> {
    let limits = Limits { transaction_s: health.transaction_s, disk_free_percent: health.disk_free };
    let meta = health.ask.target.meta()?;
    let (looked_at, mut problems) = match collect::collect(meta.clone()).await {
        Ok(report) => {
            let mut problems = report.problems.clone();
            problems.extend(rules::find(&report, limits));
            problems.extend(archive::find(&report));
            // An older leader keeps no events.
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
        for (n, problem) in self.problems.iter().enumerate() {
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
            writes: "Writes go on".to_owned(),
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
            "WARNING  storage node 5 for 12 s\n  what    silent\n  writes  Writes go on\n  data    Nothing is lost\n  do      \
             Start it again\n"
        );
    }
}
