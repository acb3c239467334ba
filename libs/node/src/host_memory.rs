//! Finds how much memory this process may use: the host's, or less if a cgroup limits the process.

use std::fs;
use std::path::{Path, PathBuf};

/// Returns the memory that this process may use, or `None` if the system does not report it.
#[must_use]
pub fn available_bytes() -> Option<usize> {
    let read = |path| fs::read_to_string(path).unwrap_or_default();
    available(&read("/proc/meminfo"), &read("/proc/self/cgroup"), Path::new("/sys/fs/cgroup"))
}

/// Returns the smallest of the host's memory and the limits of the process's cgroups and their ancestors.
fn available(meminfo: &str, groups: &str, root: &Path) -> Option<usize> {
    let total = meminfo.lines().find_map(|line| line.strip_prefix("MemTotal:"));
    let host = total
        .and_then(|total| total.split_whitespace().next()?.parse::<usize>().ok())
        .map(|kilobytes| kilobytes << 10);
    let files = groups.lines().flat_map(|line| limit_files(line, root));
    files.filter_map(|file| fs::read_to_string(file).ok()?.trim().parse().ok()).chain(host).min()
}

/// Returns the files that may hold a memory limit for a line of `/proc/self/cgroup`.
fn limit_files(line: &str, root: &Path) -> Vec<PathBuf> {
    let mut parts = line.splitn(3, ':').skip(1);
    let (mount, file) = match parts.next() {
        Some("") => (root.to_owned(), "memory.max"),
        Some(all) if all.split(',').any(|one| one == "memory") => (root.join(all), "memory.limit_in_bytes"),
        _ => return Vec::new(),
    };
    let group = Path::new(parts.next().unwrap_or_default().trim_start_matches('/'));
    group.ancestors().map(|group| mount.join(group).join(file)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_smallest_limit_of_the_host_and_the_cgroups_applies() {
        let root = tempfile::tempdir().unwrap();
        let write = |file: &str, limit: &str| {
            let file = root.path().join(file);
            fs::create_dir_all(file.parent().unwrap()).unwrap();
            fs::write(file, limit).unwrap();
        };
        write("slice/service/memory.max", "max\n");
        write("slice/memory.max", "3000\n");
        write("memory/memory.limit_in_bytes", "2000\n");
        let of = |groups| available("MemTotal:   4 kB\n", groups, root.path());
        assert_eq!(of("0::/other\n"), Some(4096));
        assert_eq!(of("0::/slice/service\n"), Some(3000));
        // A container sees its own group at the root of the mount, but under the host's path.
        assert_eq!(of("4:memory:/docker/1\n1:cpu:/\n"), Some(2000));
    }
}
