//! Limits the process's CPU usage through its cgroup (v1 or v2). The cgroup must be writable and contain only this process, as in
//! most containers. A systemd service with `Delegate=` cannot change its own cgroup's limit, but can create and limit a child
//! cgroup.

use std::fs;
use std::path::{Path, PathBuf};

/// The mount point of the cgroup file system.
const ROOT: &str = "/sys/fs/cgroup";
/// The name of the child cgroup created under a delegated cgroup.
const CHILD: &str = "engine";
/// The kernel's default CPU accounting period, in microseconds.
const PERIOD_US: u64 = 100_000;

/// A control group that holds this process and nothing else.
#[derive(Debug)]
pub(super) struct Cgroup {
    file: PathBuf,
    /// Whether the cgroup's CPU limit file holds both quota and period, as in cgroup v2.
    has_period: bool,
    /// The CPU limit file's original contents, which are restored on drop.
    before: String,
    /// The child cgroup that this process created and moved into. It is removed after the limit is restored.
    _child: Option<Child>,
}

/// A child of a delegated cgroup. It contains this process until it is dropped.
#[derive(Debug)]
struct Child {
    parent: PathBuf,
    pid: u32,
}

impl Child {
    fn enter(parent: &Path, pid: u32) -> std::io::Result<Child> {
        fs::create_dir_all(parent.join(CHILD))?;
        let child = Child { parent: parent.to_owned(), pid };
        // Move this process to the child first: a cgroup can enable a controller for its children only while
        // it has no processes of its own.
        fs::write(parent.join(CHILD).join("cgroup.procs"), pid.to_string())?;
        fs::write(parent.join("cgroup.subtree_control"), "+cpu")?;
        Ok(child)
    }
}

impl Drop for Child {
    fn drop(&mut self) {
        // Errors are ignored: any leftovers are removed when the service stops.
        let _ = fs::write(self.parent.join("cgroup.subtree_control"), "-cpu");
        let _ = fs::write(self.parent.join("cgroup.procs"), self.pid.to_string());
        let _ = fs::remove_dir(self.parent.join(CHILD));
    }
}

impl Cgroup {
    /// Returns this process's cgroup, or `None` if it contains other processes or is not writable.
    pub(super) fn own() -> Option<Cgroup> {
        let groups = fs::read_to_string("/proc/self/cgroup").ok()?;
        candidates(&groups, Path::new(ROOT))
            .into_iter()
            .find_map(|found| Cgroup::open(found, std::process::id()))
    }

    fn open((folder, has_period): (PathBuf, bool), pid: u32) -> Option<Cgroup> {
        let members = fs::read_to_string(folder.join("cgroup.procs")).ok()?;
        if members.split_whitespace().ne([pid.to_string().as_str()]) {
            return None;
        }
        Cgroup::writable(&folder, has_period, None).or_else(|| {
            let child = has_period.then(|| Child::enter(&folder, pid).ok()).flatten()?;
            Cgroup::writable(&folder.join(CHILD), has_period, Some(child))
        })
    }

    fn writable(folder: &Path, has_period: bool, child: Option<Child>) -> Option<Cgroup> {
        let file = folder.join(if has_period { "cpu.max" } else { "cpu.cfs_quota_us" });
        let before = fs::read_to_string(&file).ok()?.trim().to_owned();
        // Test for write access by writing back the current value.
        fs::write(&file, &before).ok()?;
        Some(Cgroup { file, has_period, before, _child: child })
    }

    /// Limits the process to `processors` CPUs, but never raises the original limit.
    pub(super) fn allow(&self, processors: f64) -> std::io::Result<()> {
        let mut before = self.before.split(' ').map(str::parse::<u64>);
        let (quota, period) = (before.next().and_then(Result::ok), before.next().and_then(Result::ok));
        let period = period.unwrap_or(PERIOD_US);
        let wanted = (processors * period as f64) as u64;
        let wanted = wanted.min(quota.unwrap_or(u64::MAX));
        fs::write(&self.file, if self.has_period { format!("{wanted} {period}") } else { wanted.to_string() })
    }
}

impl Drop for Cgroup {
    fn drop(&mut self) {
        // Restore the original limit, if the cgroup still exists.
        let _ = fs::write(&self.file, &self.before);
    }
}

/// Returns this process's possible cgroup directories according to `/proc/self/cgroup`, each with a flag that is true for cgroup
/// v2.
fn candidates(groups: &str, root: &Path) -> Vec<(PathBuf, bool)> {
    let folder = |line: &str| {
        let mut parts = line.splitn(3, ':').skip(1);
        let (controllers, path) = (parts.next()?, parts.next()?.trim_start_matches('/'));
        if controllers.is_empty() {
            return Some((root.join(path), true));
        }
        let is_for_processors = controllers.split(',').any(|controller| controller == "cpu");
        is_for_processors.then(|| (root.join(controllers).join(path), false))
    };
    groups.lines().filter_map(folder).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_delegated_group_is_limited_by_a_child() {
        let service = tempfile::tempdir().unwrap();
        let (own, child) = (service.path(), service.path().join(CHILD));
        fs::write(own.join("cgroup.procs"), "7\n").unwrap();
        // Make the service's own limit unwritable, and create the child's files as the kernel would.
        fs::create_dir(own.join("cpu.max")).unwrap();
        fs::create_dir(&child).unwrap();
        fs::write(child.join("cpu.max"), "max 100000\n").unwrap();
        let read = |path: PathBuf| fs::read_to_string(path).unwrap();
        let group = Cgroup::open((own.to_owned(), true), 7).unwrap();
        group.allow(1.5).unwrap();
        let state = || {
            [child.join("cgroup.procs"), own.join("cgroup.subtree_control"), child.join("cpu.max")].map(read)
        };
        assert_eq!(state(), ["7", "+cpu", "150000 100000"]);
        drop(group);
        assert_eq!(state(), ["7", "-cpu", "max 100000"]);
    }

    #[test]
    fn groups_of_both_versions_are_found() {
        let root = Path::new("/cg");
        let second = "0::/system.slice/sextant.service\n";
        assert_eq!(candidates(second, root), [("/cg/system.slice/sextant.service".into(), true)]);
        let first = "12:memory:/a\n4:cpu,cpuacct:/b:c\n3:cpuset:/d\nnonsense\n";
        assert_eq!(candidates(first, root), [("/cg/cpu,cpuacct/b:c".into(), false)]);
    }

    #[test]
    fn a_group_of_its_own_is_bounded_and_put_back_and_others_are_left_alone() {
        let folder = tempfile::tempdir().expect("a folder");
        let write = |name: &str, text: &str| fs::write(folder.path().join(name), text).expect("written");
        let read = || fs::read_to_string(folder.path().join("cpu.max")).expect("there");
        let open = |has_period| Cgroup::open((folder.path().to_owned(), has_period), 7);
        assert!(open(true).is_none());
        write("cpu.max", "max 100000\n");
        write("cgroup.procs", "7\n8\n");
        assert!(open(true).is_none(), "somebody else is in it");
        write("cgroup.procs", "7\n");
        let group = open(true).expect("its own");
        group.allow(1.5).expect("written");
        assert_eq!(read(), "150000 100000");
        drop(group);
        assert_eq!(read(), "max 100000");
        write("cpu.max", "50000 100000\n");
        let group = open(true).expect("its own");
        group.allow(4.0).expect("written");
        assert_eq!(read(), "50000 100000", "not more than somebody gave it");
        write("cpu.cfs_quota_us", "-1\n");
        let group = open(false).expect("its own");
        group.allow(0.5).expect("written");
        assert_eq!(fs::read_to_string(folder.path().join("cpu.cfs_quota_us")).expect("there"), "50000");
    }
}
