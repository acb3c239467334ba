//! Describes the benchmark machine and its background load when the benchmark began.

use std::fs;
use std::time::Duration;

use serde::Serialize;

/// How long the background load is sampled.
const SAMPLE_DURATION: Duration = Duration::from_secs(1);
/// Results are marked as noisy when other processes use more than this fraction of the CPUs.
const NOISY_CPU_FRACTION: f64 = 0.10;

/// The benchmark machine and its background load.
#[derive(Debug, Clone, Serialize)]
pub struct Machine {
    /// Number of CPUs available.
    pub cores: usize,
    /// The kernel's release.
    pub kernel: String,
    /// Fraction of CPU time that was in use, or stolen by the hypervisor, before the benchmark started.
    pub busy_before: f64,
}

impl Machine {
    /// Samples the machine's load for one second. Call this before starting any server.
    #[must_use]
    pub fn sample() -> Machine {
        let before = read_cpu_ticks();
        std::thread::sleep(SAMPLE_DURATION);
        let busy_before =
            before.zip(read_cpu_ticks()).map_or(0.0, |(before, after)| busy_fraction(before, after));
        let kernel = fs::read_to_string("/proc/sys/kernel/osrelease").unwrap_or_default();
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        Machine { cores, kernel: kernel.trim().to_owned(), busy_before }
    }

    /// Returns a one-line description, with a warning if the machine is noisy.
    #[must_use]
    pub fn summary_line(&self) -> String {
        let Machine { cores, kernel, busy_before } = self;
        let busy = busy_before * 100.0;
        let noisy =
            if *busy_before > NOISY_CPU_FRACTION { "; NOISY: the results are unreliable" } else { "" };
        format!(
            "{cores} processors, Linux {kernel}, {busy:.0} % in use by other processes before the start{noisy}"
        )
    }
}

/// Returns the idle and total clock ticks of all CPUs since boot.
fn read_cpu_ticks() -> Option<(f64, f64)> {
    parse(&fs::read_to_string("/proc/stat").ok()?)
}

/// Parses the line `cpu user nice system idle iowait irq softirq steal ...`. Later fields are already included in `user` and
/// `nice`.
fn parse(stat: &str) -> Option<(f64, f64)> {
    let fields = stat.lines().next()?.strip_prefix("cpu ")?.split_whitespace();
    let ticks: Vec<f64> = fields.take(8).filter_map(|field| field.parse().ok()).collect();
    Some((ticks.get(3)? + ticks.get(4)?, ticks.iter().sum()))
}

fn busy_fraction(before: (f64, f64), after: (f64, f64)) -> f64 {
    let (idle, all) = (after.0 - before.0, after.1 - before.1);
    if all > 0.0 { (1.0 - idle / all).clamp(0.0, 1.0) } else { 0.0 }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn use_by_others_is_seen() {
        let before = parse("cpu  100 0 50 800 50 0 0 0 0 0\ncpu0 1 2\n").expect("complete");
        let after = parse("cpu  130 0 60 840 50 0 0 20 7 0\n").expect("complete");
        assert_eq!(busy_fraction(before, after), 0.6);
        assert_eq!((parse("intr 1 2"), busy_fraction(before, before)), (None, 0.0));
    }

    #[test]
    fn a_noisy_machine_is_called_so() {
        let machine = |busy_before| Machine { cores: 2, kernel: "6".into(), busy_before };
        assert!(
            machine(0.5).summary_line().contains("NOISY") && !machine(0.05).summary_line().contains("NOISY")
        );
    }
}
