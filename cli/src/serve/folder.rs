//! Finds, locks and resets a server's data folder, and keeps its state in `serve.json`.

use std::io::ErrorKind;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use sextant_node::identity::{DataDir, IdentityError, create_private_dir, write_atomically};

use super::environment::Environment;
use super::{Serve, ServeError, file_error, processes, settings};
use crate::cluster_file::DEFAULT_DATA;
use crate::private_file;
use crate::roles::password::verifier_of;

const STATE_FILE: &str = "serve.json";
const ARCHIVE_DIR: &str = "archive";
/// The verifier of the first password, which the superuser of a volume without any gets, as in an empty branch.
pub(super) const PASSWORD_FILE: &str = "superuser-password";
pub(crate) const CERTS_DIR: &str = "certs";
pub(crate) const HBA_FILE: &str = "pg_hba.conf";
pub(crate) const TOKEN_FILE: &str = "http-token";
/// The rules of the first start, which admit only its own connections to the private socket.
pub(super) const PRIVATE_HBA_FILE: &str = "first-start-hba.conf";
const DEFAULT_BASE_PORT: u16 = 5540;
/// The paths at which containers mount their data, each with the data folder inside it.
const MOUNTS: [(&str, &str); 3] = [
    ("/var/lib/postgresql/data", "/var/lib/postgresql/data"),
    ("/var/lib/postgresql", "/var/lib/postgresql/sextant"),
    ("/var/lib/sextant", "/var/lib/sextant/data"),
];

/// What a server remembers from one start to the next. Later versions only add fields.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct State {
    /// Whether the first start has succeeded.
    pub(crate) is_initialised: bool,
    pub(crate) base_port: u16,
    /// The superuser and the database of the first start, for the URLs that are printed.
    pub(crate) user: String,
    pub(crate) database: String,
    /// The URL or the absolute path of the archive, unless it is in the data folder.
    pub(crate) archive: Option<String>,
    /// The address at which other hosts reach the internal ports.
    pub(crate) advertise: Option<IpAddr>,
    /// The metadata members on other hosts. If there are any, the server runs only its router.
    pub(crate) other_members: Vec<SocketAddr>,
}

impl State {
    /// Returns `None` if the folder is not a server's.
    pub(crate) fn read(dir: &Path) -> Result<Option<State>, ServeError> {
        let path = dir.join(STATE_FILE);
        match std::fs::read(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            read => {
                read.and_then(|bytes| Ok(serde_json::from_slice(&bytes)?)).map_err(file_error("read", &path))
            }
        }
    }

    pub(super) fn write(&self, dir: &Path) -> Result<(), ServeError> {
        let path = dir.join(STATE_FILE);
        let json = serde_json::to_vec_pretty(self).map_err(std::io::Error::from);
        json.and_then(|json| write_atomically(&path, &json)).map_err(file_error("write", &path))
    }
}

/// Returns the data folder of a server that is given none.
pub(crate) fn default_dir() -> PathBuf {
    if let Some(dir) = std::env::var_os("PGDATA").filter(|dir| !dir.is_empty()) {
        return dir.into();
    }
    let table = std::fs::read_to_string("/proc/self/mountinfo").unwrap_or_default();
    let is_mounted = |path: &str| table.lines().any(|mount| mount.split(' ').nth(4) == Some(path));
    MOUNTS.iter().find(|(mount, _)| is_mounted(mount)).map_or(DEFAULT_DATA, |(_, dir)| dir).into()
}

/// Refuses to start beside the data of PostgreSQL, whose owner expects to find that data.
pub(super) fn refuse_postgres(dir: &Path) -> Result<(), ServeError> {
    fn find(dir: &Path, depth: u8) -> Option<PathBuf> {
        if dir.join("PG_VERSION").exists() {
            return Some(dir.to_owned());
        }
        let deeper = depth.checked_sub(1)?;
        dir.read_dir().ok()?.flatten().find_map(|entry| find(&entry.path(), deeper))
    }
    // From version 18 on, the image keeps its data in 18/docker under this mount.
    let (mount, inside) = MOUNTS[1];
    let is_new_in_mount = dir == Path::new(inside) && !dir.join(STATE_FILE).exists();
    match if is_new_in_mount { find(Path::new(mount), 2) } else { find(dir, 0) } {
        None => Ok(()),
        Some(found) => Err(ServeError::Usage(format!(
            "{} holds a PostgreSQL database, whose files Sextant cannot read; nothing was changed. Give the server an empty folder, \
             and move the data with `sextant migrate` or pg_dump",
            found.display()
        ))),
    }
}

/// Returns the error for a folder that is not a server's, but has the file `entry`.
pub(super) fn not_empty(dir: &Path, entry: &str) -> ServeError {
    let (name, archive) = (dir.display(), dir.join(ARCHIVE_DIR));
    let restore = if archive.is_dir() {
        format!(". To restore its backups there, add `--restore {}`", archive.display())
    } else {
        String::new()
    };
    ServeError::Usage(format!(
        "{name} is neither empty nor the folder of a server: it holds \"{entry}\"; nothing was changed. Give an empty folder with --data \
         or PGDATA{restore}"
    ))
}

/// A data folder that this process has locked.
pub(super) struct Folder {
    /// The absolute path.
    pub(super) dir: PathBuf,
    pub(super) state: State,
    /// The state in the file.
    stored: Option<State>,
    _lock: DataDir,
}

impl Folder {
    /// Locks the folder, and applies the flags to its state in memory.
    pub(super) fn open(dir: &Path, serve: &Serve) -> Result<Folder, ServeError> {
        let lock = DataDir::open(dir, "serve").map_err(|error| match error {
            IdentityError::OtherRole { found, .. } if found == "dev" => ServeError::Usage(format!(
                "{0} belongs to `sextant dev`. Give the server another folder with --data, and add `--restore {0}/archive` to copy the data",
                dir.display()
            )),
            IdentityError::Io { ref source, .. } if source.kind() == ErrorKind::PermissionDenied => {
                ServeError::Usage(format!("{error}. Give the folder to the server's user, or start the server as root with --user"))
            }
            IdentityError::NotOurs { entry, .. } => not_empty(dir, &entry),
            IdentityError::Io { .. } => ServeError::Failed(error.to_string()),
            other => ServeError::Usage(other.to_string()),
        })?;
        let dir = dir.canonicalize().map_err(file_error("use", dir))?;
        let stored = State::read(&dir)?;
        let has_data = || {
            processes::node_dirs().chain([processes::META_DIR.to_owned()]).any(|name| dir.join(name).exists())
        };
        if stored.is_none() && has_data() {
            return Err(ServeError::Usage(format!(
                "{} has data but no {STATE_FILE}; nothing was changed. Restore that file, or restore the archive into an empty folder",
                dir.display()
            )));
        }
        let mut state = stored.clone().filter(|state| state.is_initialised).unwrap_or_else(|| State {
            is_initialised: false,
            base_port: serve.base_port.unwrap_or(DEFAULT_BASE_PORT),
            user: String::new(),
            database: String::new(),
            archive: None,
            advertise: None,
            other_members: Vec::new(),
        });
        if let Some(wanted) = serve.base_port.filter(|wanted| *wanted != state.base_port) {
            return Err(crate::dev::DevError::OtherBasePort { dir, kept: state.base_port, wanted }.into());
        }
        state.advertise = serve.advertise.or(state.advertise);
        if let Some(ip) = state.advertise.filter(|_| state.other_members.is_empty()) {
            super::growth::check_address(ip)?;
        }
        match &serve.archive {
            Some(archive) => state.archive = Some(super::backup::prepare_archive(archive)?),
            None if !state.is_initialised => {
                let path = dir.join(ARCHIVE_DIR);
                create_private_dir(&path).map_err(file_error("create", &path))?;
            }
            None => {}
        }
        Ok(Folder { dir, state, stored, _lock: lock })
    }

    /// Returns the URL or the path of the archive.
    pub(super) fn archive(&self) -> String {
        archive_of(&self.dir, &self.state)
    }

    /// Stores the state. An unchanged one is not written, so that a server starts on a full disk.
    pub(super) fn save(&mut self) -> Result<(), ServeError> {
        if self.stored.as_ref() != Some(&self.state) {
            self.state.write(&self.dir)?;
            self.stored = Some(self.state.clone());
        }
        Ok(())
    }

    /// Removes what an unfinished first start has left, and creates the files of a new server. The archive is never removed.
    pub(super) fn reset(&mut self, environment: &Environment) -> Result<(), ServeError> {
        (self.state.user, self.state.database) = (environment.user.clone(), environment.database.clone());
        self.save()?;
        for name in processes::data_dirs() {
            let path = self.dir.join(name);
            match std::fs::remove_dir_all(&path) {
                Err(error) if error.kind() != ErrorKind::NotFound => {
                    return Err(file_error("remove", &path)(error));
                }
                _ => create_private_dir(&path).map_err(file_error("create", &path))?,
            }
        }
        let token = private_file::random_secret()
            .map_err(|error| ServeError::Failed(format!("cannot generate a token: {error}")))?;
        let mut conf =
            "# Settings of PostgreSQL, such as work_mem = '64MB'. They are read when the server starts.\n"
                .to_owned();
        for entry in &environment.settings {
            let (name, value) = settings::split_entry(entry).map_err(ServeError::Usage)?;
            conf += &sextant_engine::conf_line(&name, &value);
        }
        let mut files = vec![
            (TOKEN_FILE.to_owned(), format!("{token}\n")),
            (HBA_FILE.to_owned(), rules(environment)),
            (PRIVATE_HBA_FILE.to_owned(), "localowner all all trust\n".to_owned()),
            (settings::FILE.to_owned(), conf),
            (
                settings::AUTO_FILE.to_owned(),
                "# ALTER SYSTEM stores the settings of the server here.\n".to_owned(),
            ),
        ];
        let verifier =
            environment.password.as_deref().map(verifier_of).transpose().map_err(ServeError::Failed)?;
        files.push((
            PASSWORD_FILE.to_owned(),
            verifier.map(|verifier| format!("{verifier}\n")).unwrap_or_default(),
        ));
        for name in processes::CONFIG_FILES {
            let keys = match name {
                "segment" | "router" => String::new(),
                "meta" => format!(
                    "http_token = \"{token}\"\n# No replica waits to take over, so the engine may renew its lease less often.\nlease_ms = 1500\n"
                ),
                _ => format!("http_token = \"{token}\"\n"),
            };
            let text = format!(
                "# Further configuration keys. Those that `sextant serve` passes as flags cannot be changed here.\n{keys}"
            );
            files.push((format!("{name}.toml"), text));
        }
        files.iter().try_for_each(|(name, text)| {
            let path = self.dir.join(name);
            private_file::write(&path, text).map_err(file_error("write", &path))
        })
    }
}

pub(super) fn archive_of(dir: &Path, state: &State) -> String {
    state.archive.clone().unwrap_or_else(|| dir.join(ARCHIVE_DIR).display().to_string())
}

fn rules(Environment { host_method, local_method, .. }: &Environment) -> String {
    format!(
        "# The rules for SQL clients. The first line that matches applies. SIGHUP reloads them.\n\
         # `localowner` matches the clients of the socket that run as root or as the server's user.\n\
         localowner all all trust\n\
         local all all {local_method}\n\
         host all all all {host_method}\n"
    )
}
