//! Reads what a host's configuration files say about its folders, secrets and peers.
//!
//! A planned host has a list of the cluster's processes, which also names its own roles. On another host, the
//! roles are those that have a file, and the only known peers are the metadata members.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::path::{Path, PathBuf};

use serde::Deserialize;
use sextant_node::cluster_transport::{Mode, PRIVATE_KEY_FILE};
use sextant_node::config::{self, ConfigError};

use crate::address::Address;
use crate::deploy::peers::{PeersFile, Process};
use crate::deploy::render::{CACHE_DIR, PEERS_FILE, STATE_DIR};
use crate::roles::meta::Peer;
use crate::roles::{self, Role};

/// The keys of any role that say something about the host.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Keys {
    data: Option<PathBuf>,
    drive: Vec<PathBuf>,
    temp_dir: Option<PathBuf>,
    local_cache_dir: Option<PathBuf>,
    archive: Option<String>,
    tls_dir: Option<PathBuf>,
    tls_mode: Mode,
    http_token: Option<String>,
    superuser_password_file: Option<PathBuf>,
    ssl_key_file: Option<PathBuf>,
    encryption_key_file: Option<PathBuf>,
    archive_key_file: Option<PathBuf>,
    meta: Vec<Address>,
    peer: Vec<Peer>,
    cache_bytes: u64,
    memory_bytes: u64,
    page_cache_bytes: u64,
}

/// A folder to which a service writes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Folder {
    pub(super) path: PathBuf,
    /// Whether commits depend on its files.
    pub(super) is_durable: bool,
    /// Whether systemd or the process creates it if it is missing.
    pub(super) is_created: bool,
}

#[derive(Debug, Default)]
pub(super) struct Setup {
    /// The name and the address of a planned host.
    pub(super) host: Option<String>,
    pub(super) address: Option<IpAddr>,
    pub(super) roles: BTreeSet<Role>,
    /// The errors of the files that a role would refuse.
    pub(super) invalid: Vec<String>,
    pub(super) folders: Vec<Folder>,
    pub(super) secrets: BTreeSet<PathBuf>,
    pub(super) tls: Option<(PathBuf, Mode)>,
    /// The archive, if this host writes to it.
    pub(super) archive: Option<String>,
    /// The sum of the configured caches.
    pub(super) memory_bytes: u64,
    pub(super) processes: Vec<Process>,
}

/// A failure to find out what this host runs.
#[derive(Debug, thiserror::Error)]
pub(super) enum SetupError {
    #[error(
        "cannot read {dir}: {source}. Give the folder of the configuration files with --dir, and run the \
         command as the user of the services"
    )]
    Folder { dir: PathBuf, source: std::io::Error },
    #[error(
        "{dir} configures no role. Install the host's files from `sextant deploy plan`, or give their \
         folder with --dir"
    )]
    Empty { dir: PathBuf },
    #[error(transparent)]
    Peers(#[from] ConfigError),
}

impl Setup {
    pub(super) fn read(dir: &Path) -> Result<Setup, SetupError> {
        std::fs::read_dir(dir).map_err(|source| SetupError::Folder { dir: dir.to_owned(), source })?;
        let (mut setup, peers) = (Setup::default(), dir.join(PEERS_FILE));
        let file = |role: Role| dir.join(format!("{role}.toml"));
        if peers.exists() {
            let PeersFile { host, address, process } = config::load(&peers)?;
            setup.roles = process.iter().filter(|one| one.host == host).map(|one| one.role).collect();
            (setup.host, setup.address, setup.processes) = (Some(host), Some(address), process);
        } else {
            setup.roles = Role::ALL.into_iter().filter(|role| file(*role).exists()).collect();
        }
        if setup.roles.is_empty() {
            return Err(SetupError::Empty { dir: dir.to_owned() });
        }
        for role in setup.roles.clone() {
            let path = file(role);
            match roles::check_file(role, &path).and_then(|()| config::load(&path)) {
                Ok(keys) => setup.add(role, path, keys),
                Err(error) => setup.invalid.push(error.to_string()),
            }
        }
        Ok(setup)
    }

    fn add(&mut self, role: Role, file: PathBuf, keys: Keys) {
        // The units can write only to folders that exist, and a process with several drives creates none.
        let creates_folders = self.host.is_none() && keys.drive.is_empty();
        let durable = keys.data.into_iter().chain(keys.drive).map(|path| (path, true));
        let temporary = keys.temp_dir.into_iter().chain(keys.local_cache_dir).map(|path| (path, false));
        for (path, is_durable) in durable.chain(temporary) {
            let is_created = creates_folders || path.starts_with(STATE_DIR) || path == Path::new(CACHE_DIR);
            self.folders.push(Folder { path, is_durable, is_created });
        }
        let secrets = [
            keys.http_token.map(|_| file),
            keys.tls_dir.as_ref().map(|dir| dir.join(PRIVATE_KEY_FILE)),
            keys.superuser_password_file,
            keys.ssl_key_file,
            keys.encryption_key_file,
            keys.archive_key_file,
        ];
        self.secrets.extend(secrets.into_iter().flatten());
        self.tls = self.tls.take().or(keys.tls_dir.map(|dir| (dir, keys.tls_mode)));
        if role == Role::Segment {
            self.archive = keys.archive;
        }
        let caches = [keys.cache_bytes, keys.memory_bytes, keys.page_cache_bytes];
        self.memory_bytes = caches.into_iter().fold(self.memory_bytes, u64::saturating_add);
        for member in keys.meta.into_iter().chain(keys.peer.into_iter().map(|peer| peer.address)) {
            if !self.processes.iter().any(|known| known.ports.contains(&member)) {
                let host = format!("the metadata member at {member}");
                self.processes.push(Process { host, role: Role::Meta, ports: vec![member], http: None });
            }
        }
    }
}
