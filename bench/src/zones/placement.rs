//! Where the processes of one system run, and how much memory they get. Both systems have the same two limits: one for the server
//! that answers SQL, and one for all other processes together. docs/internals/benchmarks.md gives the reasons.

use std::io::Write;
use std::net::Ipv4Addr;
use std::os::unix::process::CommandExt;
use std::process::Command;

use super::ZoneArgs;
use super::network::Zone;
use crate::BenchError;
use crate::cgroup::MemoryGroup;

/// The number of copies of the data. Each zone has two.
pub(crate) const COPIES: u16 = 6;

/// The place of a process.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Host {
    /// The writer or the primary, in the clients' zone.
    Server,
    /// The host of a copy, counted from 0. PostgreSQL has no copy 0, because its primary is that copy.
    Copy(u16),
}

/// The zones and memory groups of one system. It must outlive the system's processes.
#[derive(Debug)]
pub(crate) struct Placement {
    zones: [Zone; 3],
    /// The groups of the server and of the other processes, or the reason why there are none.
    memory: std::io::Result<[MemoryGroup; 2]>,
    /// The cache of the server, and of each standby.
    pub(crate) cache_mib: u64,
    /// The memory that a server or a copy may use beside its cache and its sessions.
    overhead_mib: u64,
}

impl Placement {
    pub(super) fn new(zones: &[Zone; 3], args: &ZoneArgs) -> Placement {
        let memory = MemoryGroup::new().and_then(|server| Ok([server, MemoryGroup::new()?]));
        Placement {
            zones: zones.clone(),
            memory,
            cache_mib: args.cache_mib.into(),
            overhead_mib: args.overhead_mib.into(),
        }
    }

    fn zone(&self, host: Host) -> &Zone {
        match host {
            Host::Server => &self.zones[0],
            Host::Copy(number) => &self.zones[usize::from(number / 2)],
        }
    }

    pub(crate) fn zone_number(&self, host: Host) -> u8 {
        self.zone(host).number
    }

    pub(crate) fn address(&self, host: Host) -> Ipv4Addr {
        self.zone(host).address()
    }

    /// Returns the total cache of the five standbys, which the six storage nodes divide among them.
    pub(crate) fn copies_cache_mib(&self) -> u64 {
        self.cache_mib * u64::from(COPIES - 1)
    }

    /// Makes `command` start in the zone and the memory group of `host`.
    pub(crate) fn place(&self, command: &mut Command, host: Host) -> Result<(), BenchError> {
        let group = self.memory.as_ref().ok().map(|[server, others]| match host {
            Host::Server => server,
            Host::Copy(_) => others,
        });
        let mut members =
            group.map(MemoryGroup::members).transpose().map_err(BenchError::io("cannot open a cgroup"))?;
        let zone = self.zone(host).clone();
        // SAFETY: the closure only makes the system calls write and setns. It neither allocates nor locks.
        unsafe {
            command.pre_exec(move || {
                members.iter_mut().try_for_each(|file| file.write_all(b"0"))?;
                zone.enter()
            });
        }
        Ok(())
    }

    fn limits_mib(&self, sessions_mib: u64) -> [u64; 2] {
        [
            self.cache_mib + self.overhead_mib + sessions_mib,
            self.copies_cache_mib() + self.overhead_mib * u64::from(COPIES),
        ]
    }

    /// Applies the limits, if this machine can, with `sessions_mib` for the server's sessions.
    pub(super) fn limit(&self, sessions_mib: u64) -> Result<(), BenchError> {
        self.memory
            .iter()
            .flatten()
            .zip(self.limits_mib(sessions_mib))
            .try_for_each(|(group, mib)| group.limit(mib))
            .map_err(|error| BenchError::Peer(format!("{error}. Raise --overhead-mib")))
    }

    pub(super) fn is_limited(&self) -> bool {
        self.memory.is_ok()
    }

    /// Whether the kernel has killed a process because of a limit.
    pub(super) fn has_killed(&self) -> bool {
        self.memory.iter().flatten().any(MemoryGroup::has_killed)
    }

    /// Describes the limits and the memory now in use.
    pub(super) fn describe_memory(&self, sessions_mib: u64) -> String {
        let used = |group: &MemoryGroup, limit: u64| {
            format!("{} of {limit} MiB ({} in the kernel's page cache)", group.used_mib(), group.files_mib())
        };
        match (&self.memory, self.limits_mib(sessions_mib)) {
            (Ok([server, others]), [of_server, of_others]) => {
                format!(
                    "memory at the end: server {}, others {}",
                    used(server, of_server),
                    used(others, of_others)
                )
            }
            (Err(why), _) => format!(
                "MEMORY IS NOT LIMITED, so the kernel's page cache can hold all data of PostgreSQL (cannot create a cgroup: {why})"
            ),
        }
    }
}
