//! Isolates individual processes from the network, including loopback. The kernel silently drops all packets to and from the
//! sockets of a cgroup. This needs a two-instruction BPF program (`bpf(2)`; `BPF_LINK_CREATE` in Linux 5.7 or later), root, and
//! cgroup v2.
//!
//! A socket belongs to the cgroup in which it was created, so each engine must start in its own cgroup. An engine inherits the
//! cgroup of its supervisor.

use std::ffi::CStr;
use std::fs::{self, File};
use std::io;
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd};
use std::time::Duration;

use crate::BenchError;
use crate::cgroup::Cgroup;
use crate::peer::{Engine, SextantCluster, signal};

/// Values of `enum bpf_cmd`, `bpf_prog_type` and `bpf_attach_type` in `linux/bpf.h`.
const PROG_LOAD: libc::c_int = 5;
const LINK_CREATE: libc::c_int = 28;
const CGROUP_SKB: u32 = 8;
const WAYS: [u32; 2] = [0, 1];
/// The BPF program `r0 = 0; exit`, which drops every packet.
const DROP: [u64; 2] = [0xb7, 0x95];
const LICENSE: &CStr = c"Apache-2.0";

/// One cgroup per engine. Empty cgroups are removed on drop.
pub(super) struct Cgroups {
    parent: Cgroup,
    drop: OwnedFd,
}

/// A guard that keeps an engine isolated from the network until it is dropped.
pub(super) struct NetworkIsolation {
    _links: Vec<OwnedFd>,
}

impl Cgroups {
    pub(super) fn new() -> Result<Cgroups, BenchError> {
        let unable = |what: &str| {
            let what = what.to_owned();
            move |error: io::Error| {
                BenchError::Unable(format!("{what}: {error}. This requires root and cgroup v2"))
            }
        };
        let drop = load().map_err(unable("the kernel rejected the BPF program"))?;
        let parent = Cgroup::unified().map_err(unable("no cgroup can be created"))?;
        Ok(Cgroups { parent, drop })
    }

    /// Restarts every engine of the cluster in its own cgroup. Returns the engine that is the writer afterwards.
    pub(super) fn restart_engines_in_cgroups(
        &self,
        cluster: &SextantCluster,
        limit: Duration,
    ) -> Result<Engine, BenchError> {
        for engine in cluster.engines()? {
            let group = self.parent.folder.join(&engine.name);
            fs::create_dir(&group).map_err(BenchError::io(group.display().to_string()))?;
            self.place(cluster, &engine.name)?;
            signal("-KILL", &[engine.pid])?;
            cluster.wait_for_writer(limit)?;
        }
        cluster.wait_for_writer(limit)
    }

    /// Moves the cluster's supervisor into the cgroup of `engine`, so that the processes it starts from now on inherit that
    /// cgroup.
    pub(super) fn place(&self, cluster: &SextantCluster, engine: &str) -> Result<(), BenchError> {
        let file = self.parent.folder.join(engine).join("cgroup.procs");
        fs::write(&file, cluster.supervisor().to_string()).map_err(BenchError::io(file.display().to_string()))
    }

    pub(super) fn cut(&self, engine: &str) -> Result<NetworkIsolation, BenchError> {
        let cut = || -> io::Result<Vec<OwnedFd>> {
            let group = File::open(self.parent.folder.join(engine))?;
            WAYS.iter().map(|way| link(&self.drop, &group, *way)).collect()
        };
        Ok(NetworkIsolation {
            _links: cut().map_err(BenchError::io(format!("cannot isolate {engine} from the network")))?,
        })
    }
}

/// The first fields of `union bpf_attr` for `BPF_PROG_LOAD`; the others are zero.
#[repr(C)]
struct ProgLoad {
    prog_type: u32,
    insn_cnt: u32,
    insns: u64,
    license: u64,
}

/// The first fields of `union bpf_attr` for `BPF_LINK_CREATE`; the others are zero.
#[repr(C)]
struct LinkCreate {
    prog_fd: u32,
    target_fd: u32,
    attach_type: u32,
    flags: u32,
}

fn load() -> io::Result<OwnedFd> {
    let (insns, license) = (DROP.as_ptr() as u64, LICENSE.as_ptr() as u64);
    bpf(PROG_LOAD, &ProgLoad { prog_type: CGROUP_SKB, insn_cnt: DROP.len() as u32, insns, license })
}

fn link(program: &OwnedFd, group: &File, way: u32) -> io::Result<OwnedFd> {
    let (prog_fd, target_fd) = (program.as_raw_fd() as u32, group.as_raw_fd() as u32);
    bpf(LINK_CREATE, &LinkCreate { prog_fd, target_fd, attach_type: way, flags: 0 })
}

fn bpf<T>(command: libc::c_int, attributes: &T) -> io::Result<OwnedFd> {
    // SAFETY: the kernel only reads the attributes and the static data that they point to. Both commands return a new file
    // descriptor that has no other owner.
    unsafe {
        let answer = libc::syscall(libc::SYS_bpf, command, attributes, size_of::<T>());
        if answer < 0 { Err(io::Error::last_os_error()) } else { Ok(OwnedFd::from_raw_fd(answer as i32)) }
    }
}
