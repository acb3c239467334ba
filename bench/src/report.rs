//! The results of one workload on several systems: a text table, `result NAME VALUE UNIT` lines for scripts, and JSON.

use serde::Serialize;

use crate::cpu::{CLIENT_ROLE, CpuSecondsByRole};
use crate::peer::SystemUnderTest;
use crate::rounds::{Series, paired_ratio};
use crate::workload::{Measurements, percentile_ms};

/// Results are marked as noisy when the spread between rounds exceeds this.
const NOISY_SPREAD: f64 = 0.25;

/// The measurements of one round on one system.
#[derive(Debug, Clone, Serialize)]
pub struct RoundResult {
    /// The load generator's own measurements.
    pub measured: Measurements,
    /// CPU microseconds per transaction, by process role.
    pub cpu_us: CpuSecondsByRole,
    /// Bytes of log per transaction.
    pub log_bytes: f64,
    /// Log write requests to each copy per transaction, if the system counts them.
    pub requests: Option<f64>,
}

/// One system in a comparison, with its results.
#[derive(Debug, Clone, Serialize)]
pub struct SystemResults {
    pub name: String,
    /// A description of the system's configuration.
    pub configuration: String,
    /// The rounds in the order of measurement.
    pub rounds: Vec<RoundResult>,
}

impl SystemResults {
    /// Creates an entry for `peer` with no rounds yet.
    #[must_use]
    pub fn for_system(peer: &dyn SystemUnderTest) -> SystemResults {
        SystemResults {
            name: peer.name().to_owned(),
            configuration: peer.configuration(),
            rounds: Vec::new(),
        }
    }

    /// Returns the servers' CPU time per transaction, in microseconds.
    pub(crate) fn cluster_cpu_us(&self) -> f64 {
        self.cpu_us_per_transaction()
            .into_iter()
            .filter(|(role, _)| role != CLIENT_ROLE)
            .map(|(_, us)| us)
            .sum()
    }

    /// Returns three ratios of this cluster to `other`: total CPU per transaction, engine CPU per
    /// transaction, and throughput.
    pub(crate) fn ratios_to(&self, other: &SystemResults, name: &str) -> Vec<Metric> {
        let engine = |side: &SystemResults| {
            side.cpu_us_per_transaction()
                .into_iter()
                .filter(|(role, _)| role == "engine")
                .map(|(_, us)| us)
                .sum()
        };
        let ratio = |of: fn(&SystemResults) -> f64| of(self) / of(other).max(0.001);
        vec![
            Metric::new(format!("{name}_cpu_ratio"), ratio(SystemResults::cluster_cpu_us), "ratio"),
            Metric::new(format!("{name}_engine_cpu_ratio"), ratio(engine), "ratio"),
            Metric::new(format!("{name}_tps_ratio"), paired_ratio(&self.tps(), &other.tps()), "ratio"),
        ]
    }

    fn series(&self, of: impl Fn(&RoundResult) -> f64) -> Series {
        Series { values: self.rounds.iter().map(of).collect() }
    }

    /// Returns the transactions per second of each round.
    #[must_use]
    pub fn tps(&self) -> Series {
        self.series(|round| round.measured.tps)
    }

    /// Returns the rate used for comparison in each round; see [`Measurements::comparison_tps`].
    #[must_use]
    pub fn comparison_tps(&self) -> Series {
        self.series(|round| round.measured.comparison_tps())
    }

    /// Returns one report line per transaction type, if the workload has several, and one for aborted transactions.
    fn details(&self) -> Vec<String> {
        let first = self.rounds.first().map_or(&[][..], |round| &round.measured.parts);
        let line = |(n, name): (usize, &'static str)| {
            let of = |figure: &dyn Fn(&crate::workload::TransactionTypeStats) -> f64| {
                self.series(|round| round.measured.parts.get(n).map_or(0.0, figure)).median()
            };
            let [p50, p90, p99] =
                [0.5, 0.9, 0.99].map(|share| of(&|part| percentile_ms(&part.latencies, share)));
            let per_min = of(&|part| part.per_s * 60.0);
            format!("{}, {name}: {per_min:.0} a minute, p50 {p50:.1} p90 {p90:.1} p99 {p99:.1} ms", self.name)
        };
        let mut lines: Vec<String> = first.iter().map(|part| part.name).enumerate().map(line).collect();
        let mut aborts = std::collections::BTreeMap::new();
        for (code, count) in self.rounds.iter().flat_map(|round| &round.measured.aborts) {
            *aborts.entry(code).or_insert(0) += count;
        }
        if !aborts.is_empty() {
            let counts: Vec<String> = aborts.iter().map(|(code, count)| format!("{code} {count}")).collect();
            lines.push(format!("{}, aborted and tried again, by SQLSTATE: {}", self.name, counts.join(", ")));
        }
        lines
    }

    /// Returns the latency percentile `share` (0 to 1), as the median over the rounds.
    #[must_use]
    pub fn percentile_ms(&self, share: f64) -> f64 {
        self.series(|round| round.measured.percentile_ms(share)).median()
    }

    /// Returns the median CPU microseconds per transaction, by role.
    #[must_use]
    pub fn cpu_us_per_transaction(&self) -> CpuSecondsByRole {
        let roles = self.rounds.iter().flat_map(|round| round.cpu_us.keys());
        let median =
            |role: &String| self.series(|round| round.cpu_us.get(role).copied().unwrap_or(0.0)).median();
        roles.map(|role| (role.clone(), median(role))).collect()
    }

    /// Returns the median bytes of log per transaction.
    #[must_use]
    pub fn log_bytes_per_transaction(&self) -> f64 {
        self.series(|round| round.log_bytes).median()
    }

    /// Returns the median number of log write requests to each copy per transaction, if they are counted.
    #[must_use]
    pub fn log_writes_per_transaction(&self) -> Option<f64> {
        let counted: Vec<f64> = self.rounds.iter().filter_map(|round| round.requests).collect();
        (!counted.is_empty()).then(|| Series { values: counted }.median())
    }
}

/// A named result, printed as a `result NAME VALUE UNIT` line.
#[derive(Debug, Clone, Serialize)]
pub struct Metric {
    /// A stable name that scripts can rely on.
    pub name: String,
    pub value: f64,
    pub unit: &'static str,
}

impl Metric {
    #[must_use]
    pub fn new(name: impl Into<String>, value: f64, unit: &'static str) -> Metric {
        Metric { name: name.into(), value, unit }
    }
}

/// The results of one workload on all systems under test.
#[derive(Debug, Clone, Serialize)]
pub struct Report {
    /// The workload's short name.
    pub name: &'static str,
    /// A description of the workload and its parameters.
    pub title: String,
    /// The systems compared, with Sextant first.
    pub sides: Vec<SystemResults>,
    /// The results of the consistency checks run on each system after the workload.
    pub checks: Vec<String>,
    /// The summary results.
    pub figures: Vec<Metric>,
}

impl Report {
    /// Returns the lines printed below the table: transaction types, aborts, consistency checks and noise warnings.
    #[must_use]
    pub fn footnotes(&self) -> Vec<String> {
        let details = self.sides.iter().flat_map(SystemResults::details);
        let noisy = self.sides.iter().filter(|side| side.tps().spread() > NOISY_SPREAD).map(|side| {
            format!("noisy: rounds of {} differ by more than {:.0} %", side.name, NOISY_SPREAD * 100.0)
        });
        details.chain(self.checks.iter().cloned()).chain(noisy).collect()
    }

    /// Prints the table, warnings, and the result lines.
    pub fn print(&self) {
        println!("\n{}", self.title);
        for side in &self.sides {
            println!("  {}", side.configuration);
        }
        println!(
            "\n  {:<24} {:>10} {:>8} {:>8} {:>8} {:>10} {:>10}",
            "", "median tps", "p50 ms", "p99 ms", "spread", "cpu us/txn", "log B/txn"
        );
        for side in &self.sides {
            let (tps, cpu): (Series, f64) = (side.tps(), side.cpu_us_per_transaction().values().sum());
            println!(
                "  {:<24} {:>10.0} {:>8.2} {:>8.2} {:>7.0}% {:>10.0} {:>10.0}",
                side.name,
                tps.median(),
                side.percentile_ms(0.5),
                side.percentile_ms(0.99),
                tps.spread() * 100.0,
                cpu,
                side.log_bytes_per_transaction()
            );
        }
        for side in &self.sides {
            let parts: Vec<String> =
                side.cpu_us_per_transaction().iter().map(|(role, us)| format!("{role} {us:.0}")).collect();
            println!("  CPU us per transaction, {}: {}", side.name, parts.join(", "));
        }
        self.footnotes().iter().for_each(|line| println!("  {line}"));
        println!();
        for figure in &self.figures {
            println!("result {} {:.3} {}", figure.name, figure.value, figure.unit);
        }
    }
}

// Aliases for the names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `Metric`")]
pub use self::Metric as Figure;
#[deprecated(since = "0.3.0", note = "renamed to `RoundResult`")]
pub use self::RoundResult as Round;
#[deprecated(since = "0.3.0", note = "renamed to `SystemResults`")]
pub use self::SystemResults as Side;
