//! Measures CPU time per process role by reading `/proc` before and after a run.

use std::collections::BTreeMap;

use crate::process::{self, Stat, TICKS};

/// Role name of the load generators: this process and its reaped children.
pub(crate) const CLIENT: &str = "client";

/// A process and its role.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Process {
    /// The process's role in the system under test.
    pub role: String,
    pub pid: u32,
}

/// CPU seconds by role.
pub type Seconds = BTreeMap<String, f64>;

/// Returns the CPU time used so far by `processes`, by their descendants (PostgreSQL forks one backend per connection), and by
/// this process and its finished children.
#[must_use]
pub fn used(processes: &[Process]) -> Seconds {
    let stats = process::all();
    let mut seconds = Seconds::new();
    for process in processes {
        *seconds.entry(process.role.clone()).or_default() += tree(&stats, process.pid);
    }
    let own = stats.iter().find(|stat| stat.pid == std::process::id());
    seconds.insert(CLIENT.to_owned(), own.map_or(0.0, |stat| (stat.own + stat.children) / TICKS));
    seconds
}

/// Returns `after` minus `before` for each role.
#[must_use]
pub fn between(before: &Seconds, after: &Seconds) -> Seconds {
    let less = |(role, used): (&String, &f64)| {
        (role.clone(), (used - before.get(role).copied().unwrap_or(0.0)).max(0.0))
    };
    after.iter().map(less).collect()
}

fn tree(stats: &[Stat], pid: u32) -> f64 {
    let own = stats.iter().find(|stat| stat.pid == pid);
    let below: f64 = stats.iter().filter(|stat| stat.parent == pid).map(|stat| tree(stats, stat.pid)).sum();
    below + own.map_or(0.0, |stat| (stat.own + stat.children) / TICKS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn work_is_seen() {
        let me = [Process { role: "me".into(), pid: std::process::id() }];
        let before = used(&me);
        let started = std::time::Instant::now();
        let mut x = 1u64;
        while started.elapsed().as_millis() < 120 {
            x = std::hint::black_box(x.wrapping_mul(3));
        }
        let work = between(&before, &used(&me));
        assert!(work["me"] > 0.05 && work["me"] < 5.0, "{work:?}");
    }
}
