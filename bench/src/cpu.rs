//! Measures CPU time per process role by reading `/proc` before and after a run.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use crate::process::{self, Stat, TICKS};

/// Role name of the load generators: this process and its reaped children.
pub(crate) const CLIENT_ROLE: &str = "client";
/// Role name, and thread name, of the threads of this process that emulate the network between zones.
pub(crate) const NETWORK_ROLE: &str = "network";
/// A system is quiet when it uses less than this share of a processor during [`QUIET_INTERVAL`].
const QUIET: f64 = 0.15;
const QUIET_INTERVAL: Duration = Duration::from_millis(200);

/// A process and its role.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Process {
    /// The process's role in the system under test.
    pub role: String,
    pub pid: u32,
}

/// CPU seconds by role.
pub type CpuSecondsByRole = BTreeMap<String, f64>;

/// Returns the CPU time used so far by `processes`, by their descendants (PostgreSQL forks one backend per connection), and by
/// this process and its finished children.
#[must_use]
pub fn cpu_time_used(processes: &[Process]) -> CpuSecondsByRole {
    let stats = process::all();
    let mut seconds = CpuSecondsByRole::new();
    for process in processes {
        *seconds.entry(process.role.clone()).or_default() += process_tree_cpu_time(&stats, process.pid);
    }
    let own = stats.iter().find(|stat| stat.pid == std::process::id());
    let network =
        process::threads_named(NETWORK_ROLE).iter().map(|stat| stat.own / TICKS).reduce(|a, b| a + b);
    let own = own.map_or(0.0, |stat| (stat.own + stat.children) / TICKS);
    seconds.insert(CLIENT_ROLE.to_owned(), own - network.unwrap_or(0.0));
    seconds.extend(network.map(|used| (NETWORK_ROLE.to_owned(), used)));
    seconds
}

/// Returns `after` minus `before` for each role.
#[must_use]
pub fn cpu_time_delta(before: &CpuSecondsByRole, after: &CpuSecondsByRole) -> CpuSecondsByRole {
    let less = |(role, used): (&String, &f64)| {
        (role.clone(), (used - before.get(role).copied().unwrap_or(0.0)).max(0.0))
    };
    after.iter().map(less).collect()
}

/// Waits, at most for `limit`, until a system has finished the background work that would slow the next one measured.
pub(crate) fn wait_until_quiet(processes: &[Process], limit: Duration) {
    let began = Instant::now();
    let used = || -> f64 {
        let roles = cpu_time_used(processes).into_iter();
        roles
            .filter(|(role, _)| role != CLIENT_ROLE && role != NETWORK_ROLE)
            .map(|(_, seconds)| seconds)
            .sum()
    };
    loop {
        let before = used();
        std::thread::sleep(QUIET_INTERVAL);
        if used() - before < QUIET * QUIET_INTERVAL.as_secs_f64() || began.elapsed() >= limit {
            return;
        }
    }
}

fn process_tree_cpu_time(stats: &[Stat], pid: u32) -> f64 {
    let own = stats.iter().find(|stat| stat.pid == pid);
    let below: f64 = stats
        .iter()
        .filter(|stat| stat.parent == pid)
        .map(|stat| process_tree_cpu_time(stats, stat.pid))
        .sum();
    below + own.map_or(0.0, |stat| (stat.own + stat.children) / TICKS)
}

// Aliases for the names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `CpuSecondsByRole`")]
pub use self::CpuSecondsByRole as Seconds;
#[deprecated(since = "0.3.0", note = "renamed to `cpu_time_delta`")]
pub use self::cpu_time_delta as between;
#[deprecated(since = "0.3.0", note = "renamed to `cpu_time_used`")]
pub use self::cpu_time_used as used;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn work_is_seen() {
        let me = [Process { role: "me".into(), pid: std::process::id() }];
        let before = cpu_time_used(&me);
        let started = std::time::Instant::now();
        let mut x = 1u64;
        while cpu_time_delta(&before, &cpu_time_used(&me))["me"] <= 0.05 && started.elapsed().as_secs() < 60 {
            x = std::hint::black_box(x.wrapping_mul(3));
        }
        let work = cpu_time_delta(&before, &cpu_time_used(&me));
        assert!(work["me"] > 0.05 && work["me"] < 5.0, "{work:?}");
    }
}
