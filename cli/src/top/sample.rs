//! Samples a cluster's status, counters and sessions for `sextant top`.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};
use sextant_node::http_get;

use crate::status::report::Report;
use crate::status::{StatusError, collect};

/// How long an engine may take to answer.
const TIMEOUT: Duration = Duration::from_secs(1);

/// The metadata addresses and HTTP token to sample with.
#[derive(Debug, Clone)]
pub(super) struct SampleTarget {
    pub(super) meta: Vec<SocketAddr>,
    pub(super) token: Option<String>,
}

/// The cluster's status, counters and sessions at one time.
#[derive(Debug)]
pub(super) struct Sample {
    pub(super) at: Instant,
    pub(super) report: Report,
    pub(super) counts: Counts,
    pub(super) sessions: Vec<Session>,
    /// Why sessions are not shown.
    pub(super) refused: Option<String>,
}

/// The engines' cumulative counters and current gauges.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub(super) struct Counts {
    pub(super) statements: f64,
    pub(super) errors: f64,
    /// The number of commits.
    pub(super) commits: f64,
    /// The total duration of all commits, in seconds.
    pub(super) commit_seconds: f64,
    pub(super) log_bytes: f64,
    pub(super) oldest_wait_s: f64,
}

/// Rates between two samples.
#[derive(Debug, Clone, Copy, Serialize)]
pub(super) struct Rates {
    pub(super) statements_per_s: f64,
    pub(super) errors_per_s: f64,
    pub(super) commits_per_s: f64,
    /// Mean commit latency in milliseconds.
    pub(super) commit_ms: f64,
    pub(super) log_bytes_per_s: f64,
    pub(super) oldest_commit_wait_s: f64,
}

/// A session, as an engine's `/activity` shows it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct Session {
    pub(super) pid: i64,
    pub(super) user: String,
    pub(super) client: Option<String>,
    pub(super) state: String,
    pub(super) state_s: f64,
    pub(super) transaction_s: Option<f64>,
    pub(super) locks: u64,
    pub(super) query: Option<String>,
}

impl Sample {
    /// Collects the cluster status and each writer's metrics and sessions.
    pub(super) async fn take(asked: &SampleTarget) -> Result<Sample, StatusError> {
        let report = collect::collect(asked.meta.clone()).await?;
        let (mut counts, mut sessions, mut refused) = (Counts::default(), Vec::new(), None);
        for writer in report.volumes.iter().filter_map(|volume| volume.writer.as_ref()) {
            let (metrics, activity) = tokio::join!(
                http_get::metrics(&writer.http, TIMEOUT),
                http_get::get_json_authenticated(&writer.http, "/activity", asked.token.as_deref(), TIMEOUT)
            );
            counts.add(&metrics.unwrap_or_default());
            match activity {
                Ok(answer) => {
                    refused = refused.or_else(|| answer["error"].as_str().map(str::to_owned));
                    sessions.extend(Vec::<Session>::deserialize(&answer["sessions"]).unwrap_or_default());
                }
                Err(error) => refused = Some(error),
            }
        }
        // Sort active sessions first, longest running first.
        sessions.sort_by(|a, b| {
            let rank = |session: &Session| match session.state.as_str() {
                "active" => 0,
                "idle in transaction" => 1,
                _ => 2,
            };
            rank(a).cmp(&rank(b)).then(b.state_s.total_cmp(&a.state_s))
        });
        Ok(Sample { at: Instant::now(), report, counts, sessions, refused })
    }

    pub(super) fn rates(&self, before: &Sample) -> Rates {
        let seconds = (self.at - before.at).as_secs_f64().max(0.1);
        let grown = self.counts.since(&before.counts);
        Rates {
            statements_per_s: grown.statements / seconds,
            errors_per_s: grown.errors / seconds,
            commits_per_s: grown.commits / seconds,
            commit_ms: grown.commit_seconds / grown.commits.max(1.0) * 1000.0,
            log_bytes_per_s: grown.log_bytes / seconds,
            oldest_commit_wait_s: grown.oldest_wait_s,
        }
    }
}

impl Counts {
    /// Adds the values from one engine's `/metrics`.
    fn add(&mut self, metrics: &str) {
        for line in metrics.lines().filter(|line| !line.starts_with('#')) {
            let Some((series, value)) = line.rsplit_once(' ') else { continue };
            let Ok(value) = value.parse::<f64>() else { continue };
            match series.split('{').next().unwrap_or_default() {
                "sextant_sql_statements_total" => self.statements += value,
                "sextant_sql_errors_total" => self.errors += value,
                "sextant_sql_commit_seconds_count" => self.commits += value,
                "sextant_sql_commit_seconds_sum" => self.commit_seconds += value,
                "sextant_volume_log_bytes_total" => self.log_bytes += value,
                "sextant_volume_oldest_commit_wait_seconds" => {
                    self.oldest_wait_s = self.oldest_wait_s.max(value);
                }
                _ => {}
            }
        }
    }

    /// Returns the increase since `before`, clamped to zero because counters reset when an engine restarts.
    pub(super) fn since(&self, before: &Counts) -> Counts {
        let grown = |of: fn(&Counts) -> f64| (of(self) - of(before)).max(0.0);
        Counts {
            statements: grown(|counts| counts.statements),
            errors: grown(|counts| counts.errors),
            commits: grown(|counts| counts.commits),
            commit_seconds: grown(|counts| counts.commit_seconds),
            log_bytes: grown(|counts| counts.log_bytes),
            oldest_wait_s: self.oldest_wait_s,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn series_of_a_metric_are_added_up() {
        let mut counts = Counts::default();
        counts.add(
            "# HELP sextant_sql_statements_total x\nsextant_sql_statements_total{kind=\"insert\"} 4\n\
             sextant_sql_statements_total{kind=\"select\"} 6\nsextant_sql_commit_seconds_sum 0.5\nother 9\n",
        );
        assert_eq!((counts.statements, counts.commit_seconds), (10.0, 0.5));
        let restarted = Counts { statements: 3.0, ..Counts::default() };
        assert_eq!(restarted.since(&counts).statements, 0.0);
    }
}
