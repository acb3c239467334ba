//! The cgroups that benchmarks create. Their names start with `sextant-bench-PID-`, by which the guard finds those of an
//! interrupted benchmark. No setting of an existing cgroup is changed.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU32, Ordering};

use crate::BenchError;

/// A cgroup that is removed on drop with all cgroups below it, unless it still has processes.
#[derive(Debug)]
pub(crate) struct Cgroup {
    pub(crate) folder: PathBuf,
}

impl Cgroup {
    /// Creates a cgroup of version 2.
    pub(crate) fn unified() -> io::Result<Cgroup> {
        Cgroup::below(&unified_mount().ok_or_else(|| io::Error::other("no cgroup2 is mounted"))?)
    }

    fn below(parent: &Path) -> io::Result<Cgroup> {
        static NEXT: AtomicU32 = AtomicU32::new(0);
        let folder =
            parent.join(format!("{}{}", prefix(std::process::id()), NEXT.fetch_add(1, Ordering::Relaxed)));
        fs::create_dir(&folder).map(|()| Cgroup { folder })
    }
}

impl Drop for Cgroup {
    fn drop(&mut self) {
        remove(&self.folder);
    }
}

/// A cgroup that limits the memory of its processes, including their use of the kernel's page cache.
#[derive(Debug)]
pub(crate) struct MemoryGroup {
    group: Cgroup,
    names: &'static Names,
}

/// The names that differ between the two versions of the memory controller.
#[derive(Debug)]
struct Names {
    limit: &'static str,
    usage: &'static str,
    swap: &'static str,
    events: &'static str,
}

const V1: Names = Names {
    limit: "memory.limit_in_bytes",
    usage: "memory.usage_in_bytes",
    swap: "memory.swappiness",
    events: "memory.oom_control",
};
const V2: Names =
    Names { limit: "memory.max", usage: "memory.current", swap: "memory.swap.max", events: "memory.events" };

impl MemoryGroup {
    /// Creates a group that has no limit yet and does not swap.
    pub(crate) fn new() -> io::Result<MemoryGroup> {
        let (parent, names) =
            memory_parent().ok_or_else(|| io::Error::other("no memory controller is available"))?;
        let group = Cgroup::below(&parent)?;
        let swap = group.folder.join(names.swap);
        if swap.exists() {
            fs::write(swap, "0")?;
        }
        Ok(MemoryGroup { group, names })
    }

    /// Opens the file to which a process writes `0` to join the group.
    pub(crate) fn members(&self) -> io::Result<File> {
        File::options().write(true).open(self.group.folder.join("cgroup.procs"))
    }

    /// Sets the limit. The kernel evicts cached files until the group fits.
    pub(crate) fn limit(&self, mib: u64) -> Result<(), BenchError> {
        fs::write(self.group.folder.join(self.names.limit), (mib << 20).to_string()).map_err(|error| {
            BenchError::io(format!("cannot limit servers that use {} MiB to {mib} MiB", self.used_mib()))(
                error,
            )
        })
    }

    pub(crate) fn used_mib(&self) -> u64 {
        self.counter(self.names.usage, "") >> 20
    }

    /// Returns the part of the memory in use that is the kernel's page cache.
    pub(crate) fn files_mib(&self) -> u64 {
        (self.counter("memory.stat", "active_file ") + self.counter("memory.stat", "inactive_file ")) >> 20
    }

    /// Whether the kernel has killed a process because of the limit.
    pub(crate) fn has_killed(&self) -> bool {
        self.counter(self.names.events, "oom_kill ") > 0
    }

    fn counter(&self, file: &str, key: &str) -> u64 {
        let text = fs::read_to_string(self.group.folder.join(file)).unwrap_or_default();
        text.lines().find_map(|line| line.strip_prefix(key)?.parse().ok()).unwrap_or(0)
    }
}

/// Removes the cgroups that the child process `pid` created.
pub(crate) fn remove_all_of(pid: u32) {
    let parents = unified_mount().into_iter().chain(memory_parent().map(|(parent, _)| parent));
    for entry in parents.flat_map(fs::read_dir).flatten().flatten() {
        if entry.file_name().to_string_lossy().starts_with(&prefix(pid)) {
            remove(&entry.path());
        }
    }
}

fn prefix(pid: u32) -> String {
    format!("sextant-bench-{pid}-")
}

fn remove(folder: &Path) {
    let inside = fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path());
    inside.filter(|path| path.is_dir()).for_each(|path| remove(&path));
    _ = fs::remove_dir(folder);
}

/// Returns the cgroup in which to create memory groups. In version 1 it is this process's own, whose limit then still applies. In
/// version 2 a cgroup with processes cannot pass on a controller, so it is the nearest ancestor that does.
fn memory_parent() -> Option<(PathBuf, &'static Names)> {
    let groups = fs::read_to_string("/proc/self/cgroup").ok()?;
    let own = |marker: &str| groups.lines().find_map(|line| Some(line.split_once(marker)?.1));
    if let Some(own) = own(":memory:/") {
        return Some((mount("cgroup", "memory")?.join(own), &V1));
    }
    let passes_on = |folder: &&Path| {
        fs::read_to_string(folder.join("cgroup.subtree_control")).is_ok_and(|names| names.contains("memory"))
    };
    Some((unified_mount()?.join(own("0::/")?).ancestors().find(passes_on)?.to_owned(), &V2))
}

fn unified_mount() -> Option<PathBuf> {
    mount("cgroup2", "rw")
}

/// Returns where a file system of the type `kind` is mounted with `option`.
fn mount(kind: &str, option: &str) -> Option<PathBuf> {
    fs::read_to_string("/proc/self/mounts").ok()?.lines().find_map(|line| {
        let [_, place, found, options, ..] = line.split(' ').collect::<Vec<_>>()[..] else { return None };
        (found == kind && options.split(',').any(|given| given == option)).then(|| place.into())
    })
}
