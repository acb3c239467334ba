//! `DIR/cluster.json`, which lists the processes of a development cluster for scripts, tests and `sextant status`.
//!
//! The file is replaced atomically by a rename on every change. Fields are only ever added, and readers ignore unknown ones.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use sextant_redo::SegmentLayout;

const FILE: &str = "cluster.json";

/// Data folder when none is given.
pub(crate) const DEFAULT_DATA: &str = "./sextant-data";

/// A failure to read or write `cluster.json`.
#[derive(Debug, thiserror::Error)]
#[error("cannot {what} {path}: {source}")]
pub(crate) struct ClusterFileError {
    what: &'static str,
    path: PathBuf,
    source: std::io::Error,
}

/// The role of a process in the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Role {
    /// Member of the metadata group.
    Meta,
    /// Storage node.
    Segment,
    /// SQL engine.
    Engine,
    /// Router.
    Router,
}

/// The contents of `cluster.json`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ClusterFile {
    /// Where clients connect: a libpq connection URL.
    pub(crate) postgres_url: String,
    /// Where a development cluster serves SQL over HTTP.
    #[serde(default)]
    pub(crate) web_url: Option<String>,
    /// The first port of the cluster's port range. It never changes for a data folder.
    pub(crate) base_port: u16,
    /// The volume's segment layout; fixed at the first start.
    #[serde(default)]
    pub(crate) segments: SegmentLayout,
    /// Whether the storage nodes encrypt their data; fixed at the first start.
    #[serde(default)]
    pub(crate) encrypted: bool,
    /// The URL or the path of the archive, unless it is the folder `archive`.
    #[serde(default)]
    pub(crate) archive_url: Option<String>,
    /// Folder of the certificate shared by all processes, if TLS is on.
    #[serde(default)]
    pub(crate) tls_dir: Option<PathBuf>,
    /// Process id of the supervisor; null once it has stopped.
    pub(crate) supervisor_pid: Option<u32>,
    /// Whether the cluster accepts SQL connections.
    pub(crate) ready: bool,
    pub(crate) children: Vec<Child>,
    /// Whether `sextant serve` runs the cluster.
    #[serde(default)]
    pub(crate) is_server: bool,
    /// The folder of a server's Unix-domain socket, which has the number of the router's port.
    #[serde(default)]
    pub(crate) socket_dir: Option<PathBuf>,
    /// The metadata members on other hosts, once the server runs only its router.
    #[serde(default)]
    pub(crate) other_members: Vec<SocketAddr>,
}

/// One process in `cluster.json`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Child {
    /// A name that is unique in the cluster.
    pub(crate) name: String,
    pub(crate) role: Role,
    /// Number among the processes of the same role, from 1.
    pub(crate) id: u64,
    /// Availability zone; null for the engine.
    pub(crate) az: Option<u16>,
    /// Process id; null while it does not run.
    pub(crate) pid: Option<u32>,
    /// Whether the process was stopped deliberately. It is restarted only when needed again.
    #[serde(default)]
    pub(crate) stopped: bool,
    /// Number of restarts since the supervisor started.
    pub(crate) restarts: u32,
    /// Address of the role's main service.
    pub(crate) address: SocketAddr,
    /// Address of `/metrics` and `/health`.
    pub(crate) http: SocketAddr,
    pub(crate) data: PathBuf,
    pub(crate) log: PathBuf,
}

/// Returns the URL or the folder of the archive of the development cluster in `dir`, if it has one.
pub(crate) fn archive_of(dir: &Path) -> Option<String> {
    let folder = || Some(dir.join("archive")).filter(|folder| folder.is_dir());
    let url = ClusterFile::read(dir).ok().flatten().and_then(|file| file.archive_url);
    url.or_else(|| folder().map(|folder| folder.display().to_string()))
}

impl ClusterFile {
    /// Reads the file under `dir`; `None` when there is none yet.
    pub(crate) fn read(dir: &Path) -> Result<Option<ClusterFile>, ClusterFileError> {
        let path = dir.join(FILE);
        let bytes = match std::fs::read(&path) {
            Ok(bytes) => bytes,
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(None),
            Err(source) => return Err(ClusterFileError { what: "read", path, source }),
        };
        serde_json::from_slice(&bytes).map(Some).map_err(|source| ClusterFileError {
            what: "parse",
            path,
            source: source.into(),
        })
    }

    /// Replaces the file under `dir`.
    pub(crate) fn write(&self, dir: &Path) -> Result<(), ClusterFileError> {
        let path = dir.join(FILE);
        serde_json::to_vec_pretty(self)
            .map_err(std::io::Error::from)
            .and_then(|bytes| sextant_node::identity::write_atomically(&path, &bytes))
            .map_err(|source| ClusterFileError { what: "write", path, source })
    }

    /// Returns the addresses of the metadata processes.
    pub(crate) fn meta(&self) -> Vec<SocketAddr> {
        let own = self.children.iter().filter(|child| child.role == Role::Meta).map(|child| child.address);
        own.chain(self.other_members.iter().copied()).collect()
    }
}
