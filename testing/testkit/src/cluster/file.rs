//! Reads `cluster.json`, in which `sextant dev` lists its processes.

use std::path::{Path, PathBuf};

use serde::Deserialize;

use crate::{signal, wait_gone};

/// The fields of `cluster.json` that tests read.
#[derive(Debug, Clone, Deserialize)]
pub struct ClusterFile {
    pub postgres_url: String,
    pub supervisor_pid: Option<u32>,
    pub ready: bool,
    pub children: Vec<Process>,
}

/// A process in `cluster.json`.
#[derive(Debug, Clone, Deserialize)]
pub struct Process {
    pub name: String,
    pub role: String,
    pub az: Option<u16>,
    pub pid: Option<u32>,
    pub restarts: u32,
    pub address: std::net::SocketAddr,
    pub http: std::net::SocketAddr,
    pub data: PathBuf,
    pub log: PathBuf,
}

impl ClusterFile {
    pub(super) fn read(data: &Path) -> Option<ClusterFile> {
        let bytes = std::fs::read(data.join("cluster.json")).ok()?;
        Some(serde_json::from_slice(&bytes).expect("cluster.json is never torn"))
    }

    pub(super) fn role(self, role: &str) -> Vec<Process> {
        self.children.into_iter().filter(|child| child.role == role).collect()
    }

    pub(super) fn pids(self) -> Vec<u32> {
        self.children.iter().filter_map(|child| child.pid).collect()
    }
}

impl Process {
    /// Sends SIGKILL and waits until the process is gone.
    pub fn kill(&self) {
        let pid = self.pid.expect("the process runs");
        signal(pid, libc::SIGKILL);
        wait_gone(pid);
    }
}
