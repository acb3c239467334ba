//! The benchmark workloads and their measurements.
//!
//! | module | purpose |
//! | --- | --- |
//! | [`pgbench`] | the TPC-B and select-only scripts of PostgreSQL's pgbench, unmodified |
//! | [`sysbench`] | the `oltp_*` and `select_random_*` scripts of sysbench, unmodified |
//! | [`tpcc`] | a built-in implementation of the five TPC-C transactions |

pub mod pgbench;
pub mod sysbench;
pub mod tpcc;

use std::collections::BTreeMap;

use serde::Serialize;

use crate::{BenchArgs, BenchError, BenchName};

/// The connection parameters of a server.
#[derive(Debug, Clone, Serialize)]
pub struct ConnectionParams {
    /// TCP port on 127.0.0.1.
    pub port: u16,
    /// Role to log in as.
    pub user: String,
    pub database: String,
}

/// The measurements of one run of a workload.
#[derive(Debug, Clone, Default, PartialEq, Serialize)]
pub struct Measurements {
    /// Transactions per second over the whole run.
    pub tps: f64,
    /// Mean latency in milliseconds.
    pub latency_ms: f64,
    /// Number of transactions that failed and were not retried.
    pub failed: u64,
    /// Throughput in each second of the run.
    pub by_second: Vec<f64>,
    /// A latency histogram, as pairs of a bucket's upper bound in milliseconds and its count. It may cover only a sample of the
    /// transactions.
    pub latencies: Vec<(f64, u64)>,
    /// Measurements per transaction type, if the workload has several. Systems are compared by the first type.
    pub parts: Vec<TransactionTypeStats>,
    /// Counts of aborted and retried transactions by SQLSTATE, if the workload counts them.
    pub aborts: BTreeMap<String, u64>,
}

/// The measurements of one transaction type in a mixed workload.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct TransactionTypeStats {
    pub name: &'static str,
    /// Transactions of this type per second.
    pub per_s: f64,
    /// A latency histogram in the format of [`Measurements::latencies`].
    pub latencies: Vec<(f64, u64)>,
}

impl Measurements {
    /// Returns the latency percentile `share` (0 to 1) in milliseconds.
    #[must_use]
    pub fn percentile_ms(&self, share: f64) -> f64 {
        percentile_ms(&self.latencies, share)
    }

    /// Returns the rate used to compare systems: that of the first transaction type, or the total if there is only one type.
    #[must_use]
    pub fn comparison_tps(&self) -> f64 {
        self.parts.first().map_or(self.tps, |part| part.per_s)
    }
}

/// Returns the percentile `share` (0 to 1) of a latency histogram.
pub(crate) fn percentile_ms(latencies: &[(f64, u64)], share: f64) -> f64 {
    let total: u64 = latencies.iter().map(|(_, count)| count).sum();
    let wanted = (total as f64 * share).ceil() as u64;
    let mut seen = 0;
    let reached = latencies.iter().find(|(_, count)| {
        seen += count;
        seen >= wanted
    });
    reached.map_or(0.0, |(bound, _)| *bound)
}

/// A workload that can run against any server that speaks PostgreSQL's protocol.
pub trait Workload {
    /// Returns a one-line description for the report.
    fn title(&self) -> String;
    /// Creates and fills the workload's tables, which may already exist from an earlier run.
    fn load(&self, target: &ConnectionParams) -> Result<(), BenchError>;
    /// Runs the workload for `seconds`.
    fn run(&self, target: &ConnectionParams, seconds: u32) -> Result<Measurements, BenchError>;
    /// Checks the database's consistency after the last round. Returns a summary, or `None` if the workload has no check.
    fn check(&self, _: &ConnectionParams) -> Result<Option<String>, BenchError> {
        Ok(None)
    }
}

/// Returns the workload that `name` selects.
pub fn from_name(name: BenchName, args: &BenchArgs) -> Result<Box<dyn Workload>, BenchError> {
    use pgbench::Script;
    Ok(match name {
        BenchName::Tpcb => Box::new(pgbench::Pgbench::new(Script::TpcB, args)?),
        BenchName::Select => Box::new(pgbench::Pgbench::new(Script::SelectOnly, args)?),
        BenchName::Tpcc => Box::new(tpcc::Tpcc::new(args)),
        script => Box::new(sysbench::Sysbench::new(script, args)?),
    })
}

/// Builds a histogram of latencies in milliseconds. Each bucket's bound is 10% above the previous one.
pub(crate) fn buckets(latencies_ms: impl IntoIterator<Item = f64>) -> Vec<(f64, u64)> {
    let mut counts = std::collections::BTreeMap::new();
    for latency in latencies_ms {
        let bucket = (latency.max(0.001).ln() / 1.1f64.ln()).ceil() as i32;
        *counts.entry(bucket).or_insert(0u64) += 1;
    }
    counts.into_iter().map(|(bucket, count)| (1.1f64.powi(bucket), count)).collect()
}

// Aliases for the names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `ConnectionParams`")]
pub use self::ConnectionParams as Target;
#[deprecated(since = "0.3.0", note = "renamed to `Measurements`")]
pub use self::Measurements as Measured;
#[deprecated(since = "0.3.0", note = "renamed to `TransactionTypeStats`")]
pub use self::TransactionTypeStats as Part;
#[deprecated(since = "0.3.0", note = "renamed to `from_name`")]
pub use self::from_name as of;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentiles_come_from_buckets() {
        let latencies = buckets((1..=100).map(f64::from));
        let measured = Measurements { latencies, ..Measurements::default() };
        let (median, high) = (measured.percentile_ms(0.5), measured.percentile_ms(0.99));
        assert!((50.0..56.0).contains(&median), "{median}");
        assert!((99.0..110.0).contains(&high), "{high}");
        assert_eq!(Measurements::default().percentile_ms(0.5), 0.0);
    }
}
