//! Reads process statistics from `/proc`.

use std::fs;
use std::time::Duration;

/// Clock ticks per second in `/proc`. The kernel ABI fixes this value on all supported architectures.
pub(crate) const TICKS: f64 = 100.0;

/// A snapshot of `/proc/PID/stat`. Times are in clock ticks.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Stat {
    pub(crate) pid: u32,
    pub(crate) parent: u32,
    /// False for a process that has exited but has not been reaped (a zombie).
    pub(crate) alive: bool,
    /// The process's own CPU time.
    pub(crate) own: f64,
    /// CPU time of its reaped children.
    pub(crate) children: f64,
    /// Start time, measured from boot.
    started: f64,
}

/// Returns the statistics of all processes.
pub(crate) fn all() -> Vec<Stat> {
    let Ok(folder) = fs::read_dir("/proc") else { return Vec::new() };
    let pids = folder.filter_map(|entry| entry.ok()?.file_name().to_str()?.parse::<u32>().ok());
    pids.filter_map(read_stat).collect()
}

/// Returns the statistics of `pid`, or `None` if the process does not exist.
pub(crate) fn read_stat(pid: u32) -> Option<Stat> {
    parse(pid, &fs::read_to_string(format!("/proc/{pid}/stat")).ok()?)
}

/// Returns the statistics of this process's threads that have the name `name`.
pub(crate) fn threads_named(name: &str) -> Vec<Stat> {
    let threads = fs::read_dir("/proc/self/task").into_iter().flatten().flatten();
    let stats = threads.filter_map(|thread| fs::read_to_string(thread.path().join("stat")).ok());
    stats
        .filter(|stat| stat.contains(&format!("({name})")))
        .filter_map(|stat| parse(std::process::id(), &stat))
        .collect()
}

/// Converts the return value of a system call to a result.
pub(crate) fn checked(returned: libc::c_int) -> std::io::Result<()> {
    if returned < 0 { Err(std::io::Error::last_os_error()) } else { Ok(()) }
}

/// Returns the process's private (unshared) memory in bytes.
pub(crate) fn private_bytes(pid: u32) -> Option<u64> {
    let text = fs::read_to_string(format!("/proc/{pid}/smaps_rollup")).ok()?;
    let kib = |line: &str| line.split_whitespace().nth(1)?.parse::<u64>().ok();
    let private = text.lines().filter(|line| line.starts_with("Private_")).filter_map(kib);
    Some(private.sum::<u64>() << 10)
}

/// Returns the time since the process started, with a resolution of 10 ms.
pub(crate) fn age(pid: u32) -> Option<Duration> {
    let stat = read_stat(pid).filter(|stat| stat.alive)?;
    let uptime: f64 = fs::read_to_string("/proc/uptime").ok()?.split_whitespace().next()?.parse().ok()?;
    Some(Duration::from_secs_f64((uptime - stat.started / TICKS).max(0.0)))
}

/// Returns `pid` and the PIDs of all its descendants.
pub(crate) fn tree(pid: u32) -> Vec<u32> {
    let stats = all();
    let mut found = vec![pid];
    let mut at = 0;
    while let Some(parent) = found.get(at).copied() {
        found.extend(stats.iter().filter(|stat| stat.parent == parent).map(|stat| stat.pid));
        at += 1;
    }
    found
}

/// Parses the fields after the parenthesized command name, which may contain any character. Field 0 is the state, 1 the parent,
/// and 11 to 14 the CPU times.
fn parse(pid: u32, stat: &str) -> Option<Stat> {
    let fields: Vec<&str> = stat.rsplit_once(')')?.1.split_whitespace().collect();
    let ticks = |at: usize| fields.get(at)?.parse::<f64>().ok();
    Some(Stat {
        pid,
        parent: fields.get(1)?.parse().ok()?,
        alive: !matches!(*fields.first()?, "Z" | "X"),
        own: ticks(11)? + ticks(12)?,
        children: ticks(13)? + ticks(14)?,
        started: ticks(19)?,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stat_line_is_read_whatever_the_name() {
        let line = "42 (a) b (c) S 7 42 42 0 -1 4194560 100 0 0 0 150 50 30 20 20 0 1 0 12345";
        let stat = parse(42, line).expect("complete");
        let read = Stat { pid: 42, parent: 7, alive: true, own: 200.0, children: 50.0, started: 12345.0 };
        assert_eq!(stat, read);
        assert!(!parse(42, &line.replace(" S ", " Z ")).expect("complete").alive);
    }

    #[test]
    fn a_child_is_below_its_parent_and_young() {
        let mut child = std::process::Command::new("sleep").arg("60").spawn().expect("sleep");
        let (tree, age) = (tree(std::process::id()), age(child.id()));
        child.kill().and_then(|()| child.wait()).expect("killed");
        assert!(tree.contains(&child.id()) && tree.first() == Some(&std::process::id()), "{tree:?}");
        assert!(age.is_some_and(|age| age < Duration::from_secs(30)), "{age:?}");
    }
}
