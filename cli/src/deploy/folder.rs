//! Keeps the plan's folder: the secrets, the last layout, and a folder of files for each host.
//!
//! Invariants: only the owner can read what this module creates. The secrets are written before the layout,
//! and the layout before the hosts' files, so an interrupted plan is completed by running it again.

use std::fs::{self, DirBuilder, File, Permissions, TryLockError};
use std::io::{self, ErrorKind};
use std::os::unix::fs::{DirBuilderExt, PermissionsExt};
use std::path::{Path, PathBuf};

use sextant_control::moment;
use sextant_node::cluster_transport::{CA_FILE, CERTIFICATE_FILE, PRIVATE_KEY_FILE};
use sextant_node::file_lock::FileLock;
use sextant_node::pem;
use sextant_node::printable::printable;

use super::DeployError;
use super::layout::Layout;
use super::login_files::LoginFiles;
use super::render::{ARCHIVE_ENV_FILE, Cluster, Files, HBA_FILE, PASSWORD_FILE, Shared};
use super::spec::{self, Spec};
use crate::{certs, private_file};

pub(super) const CERTS_DIR: &str = "certs";
pub(super) const HOSTS_DIR: &str = "hosts";
pub(super) const RECOVERY_FILE: &str = "recovery.txt";
pub(super) const LAYOUT_FILE: &str = "plan.json";
const TOKEN_FILE: &str = "http-token";
const ID_FILE: &str = "plan-id";

/// The folder of a plan. It is locked from the time that it exists until this value is dropped.
pub(super) struct PlanFolder {
    dir: PathBuf,
    lock: Option<FileLock>,
}

impl PlanFolder {
    /// Opens the folder without creating it.
    pub(super) fn open(dir: &Path) -> Result<PlanFolder, DeployError> {
        let lock = if dir.exists() { Some(lock(dir)?) } else { None };
        Ok(PlanFolder { dir: dir.to_owned(), lock })
    }

    /// Returns the last layout, and checks that what was made for it is still there.
    pub(super) fn last_layout(&self) -> Result<Option<Layout>, DeployError> {
        let path = self.dir.join(LAYOUT_FILE);
        let Some(text) = read_text(&path)? else {
            return if self.dir.join(HOSTS_DIR).exists() {
                Err(DeployError::Lost { path })
            } else {
                Ok(None)
            };
        };
        let kept =
            [Path::new(CERTS_DIR).join(CA_FILE), PASSWORD_FILE.into(), TOKEN_FILE.into(), ID_FILE.into()];
        if let Some(path) = kept.iter().map(|name| self.dir.join(name)).find(|path| !path.exists()) {
            return Err(DeployError::Lost { path });
        }
        serde_json::from_str(&text).map(Some).map_err(|error| DeployError::Refused {
            path,
            reason: format!(
                "it is damaged: {error}. It holds the hosts' identities, so restore it from a copy"
            ),
        })
    }

    /// Appends the steps of a plan for lost hosts to those of earlier ones, because the next plan cannot print them again.
    pub(super) fn add_recovery_steps(&self, steps: &[String]) -> Result<(), DeployError> {
        let path = self.dir.join(RECOVERY_FILE);
        let numbered = (1..).zip(steps).map(|(number, step)| format!("  {number}. {}\n", printable(step)));
        let (earlier, time) =
            (read_text(&path)?.unwrap_or_default(), moment::time(u64::from(moment::now()) * 1000));
        put(&path, &format!("{earlier}The plan of {time}:\n{}\n", String::from_iter(numbered)), 0o600)
            .map(drop)
    }

    fn create(&mut self) -> Result<(), DeployError> {
        if self.lock.is_none() {
            make_dir(&self.dir)?;
            self.lock = Some(lock(&self.dir)?);
            if self.last_layout()?.is_some() {
                return Err(DeployError::Busy { path: self.dir.clone() });
            }
        }
        Ok(())
    }

    /// Copies the certificate authority, the token and the rules for clients from the data folder of a server, and
    /// stores the files that belong with those rules.
    pub(super) fn take_secrets_of(
        &mut self,
        server: &Path,
        login_files: &LoginFiles,
    ) -> Result<(), DeployError> {
        use crate::serve::folder as theirs;
        self.create()?;
        make_dir(&self.dir.join(CERTS_DIR))?;
        let authority = [CA_FILE, certs::AUTHORITY_KEY]
            .map(|name| [theirs::CERTS_DIR, CERTS_DIR].map(|dir| Path::new(dir).join(name)));
        let others = [[theirs::TOKEN_FILE, TOKEN_FILE], [theirs::HBA_FILE, HBA_FILE]]
            .map(|names| names.map(PathBuf::from));
        for [from, to] in authority.into_iter().chain(others) {
            let path = server.join(from);
            let text = fs::read_to_string(&path).map_err(|source| DeployError::Read { path, source })?;
            put(&self.dir.join(to), &text, 0o600)?;
        }
        login_files.iter().try_for_each(|(name, text)| put(&self.dir.join(name), text, 0o600).map(drop))
    }

    /// Writes the plan. Returns the paths of the changed files of each of the layout's hosts.
    pub(super) fn write(
        &mut self,
        spec: &Spec,
        layout: &Layout,
        before: Option<&Layout>,
        login_files: LoginFiles,
    ) -> Result<Vec<Vec<String>>, DeployError> {
        self.create()?;
        let shared = self.shared(spec, login_files)?;
        let (cluster, authority) = (Cluster { spec, layout, shared: &shared }, self.dir.join(CERTS_DIR));
        let mut all = Vec::new();
        for host in &layout.hosts {
            let issued =
                certs::ensure_certificate(&authority, host.name.as_str(), cluster.certificate_names(host))?;
            let mut files = cluster.files(host);
            for name in [CA_FILE, CERTIFICATE_FILE, PRIVATE_KEY_FILE] {
                let text = String::from_utf8_lossy(&pem::read(&issued.join(name))?).into_owned();
                files.insert(format!("etc/tls/{name}"), text);
            }
            all.push((self.dir.join(HOSTS_DIR).join(host.name.as_str()), files));
        }
        for gone in
            before.iter().flat_map(|before| &before.hosts).filter(|was| layout.host(&was.name).is_none())
        {
            for parent in [HOSTS_DIR, CERTS_DIR] {
                let path = self.dir.join(parent).join(gone.name.as_str());
                unless_missing(fs::remove_dir_all(&path)).map_err(write_error(&path))?;
            }
        }
        let path = self.dir.join(LAYOUT_FILE);
        let json =
            serde_json::to_string_pretty(layout).map_err(io::Error::other).map_err(write_error(&path))?;
        put(&path, &format!("{json}\n"), 0o600)?;
        all.iter().map(|(dir, files)| update_host(dir, files)).collect()
    }

    fn shared(&self, spec: &Spec, login_files: LoginFiles) -> Result<Shared, DeployError> {
        let archive_env = match spec.archive_folder() {
            Some(_) => String::new(),
            None => self.keep(ARCHIVE_ENV_FILE, include_str!("../../../deploy/etc/archive.env"))?,
        };
        Ok(Shared {
            id: self.secret(ID_FILE, "the ID of the plan", |id| !id.is_empty())?,
            password: self.secret(PASSWORD_FILE, "a password", |password| !password.is_empty())?,
            http_token: self.secret(TOKEN_FILE, "8 or more ASCII characters without spaces", |token| {
                token.len() >= 8 && token.bytes().all(|byte| byte.is_ascii_graphic())
            })?,
            hba: self.keep(HBA_FILE, include_str!("../../../deploy/pg_hba.conf"))?,
            login_files,
            archive_env,
        })
    }

    /// Returns the text of a file that the operator may edit, after creating it if it is missing.
    fn keep(&self, name: &str, initial: &str) -> Result<String, DeployError> {
        let path = self.dir.join(name);
        let Some(text) = read_text(&path)? else {
            return put(&path, initial, 0o600).map(|_| initial.to_owned());
        };
        restrict(&path, 0o600)?;
        Ok(text)
    }

    /// Returns the first line of a file that starts as a random secret.
    fn secret(&self, name: &str, wanted: &str, is_valid: fn(&str) -> bool) -> Result<String, DeployError> {
        let random = private_file::random_secret().map_err(DeployError::Random)?;
        let text = self.keep(name, &format!("{random}\n"))?;
        text.lines().next().filter(|line| is_valid(line)).map(str::to_owned).ok_or_else(|| {
            DeployError::Refused {
                path: self.dir.join(name),
                reason: format!("its first line must hold {wanted}"),
            }
        })
    }
}

/// Makes a host's folder hold exactly `files`. Returns the paths of those that have changed.
fn update_host(dir: &Path, files: &Files) -> Result<Vec<String>, DeployError> {
    let mut changed = Vec::new();
    for folder in ["etc/tls", "etc", "systemd"] {
        let path = dir.join(folder);
        make_dir(&path)?;
        for entry in fs::read_dir(&path).map_err(write_error(&path))? {
            let entry = entry.map_err(write_error(&path))?;
            let (name, stale) = (format!("{folder}/{}", entry.file_name().display()), entry.path());
            if stale.is_file() && !files.contains_key(&name) {
                fs::remove_file(&stale).map_err(write_error(&stale))?;
                changed.push(name);
            }
        }
    }
    for (name, text) in files {
        if put(&dir.join(name), text, if name == "install" { 0o700 } else { 0o600 })? {
            changed.push(name.clone());
        }
    }
    Ok(changed)
}

/// Gives a file this text and mode. Returns whether its text has changed.
fn put(path: &Path, text: &str, mode: u32) -> Result<bool, DeployError> {
    let differs = !fs::read(path).is_ok_and(|found| found == text.as_bytes());
    if differs {
        private_file::write(path, text).map_err(write_error(path))?;
    }
    restrict(path, mode)?;
    Ok(differs)
}

fn restrict(path: &Path, mode: u32) -> Result<(), DeployError> {
    fs::set_permissions(path, Permissions::from_mode(mode)).map_err(write_error(path))
}

pub(super) fn read_text(path: &Path) -> Result<Option<String>, DeployError> {
    let bytes = unless_missing(fs::read(path))
        .map_err(|source| DeployError::Read { path: path.to_owned(), source })?;
    let text = bytes.as_deref().map(spec::decode).transpose();
    text.map_err(|reason| DeployError::Refused { path: path.to_owned(), reason })
}

fn unless_missing<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        other => other.map(Some),
    }
}

fn lock(dir: &Path) -> Result<FileLock, DeployError> {
    let file = File::open(dir).map_err(|source| DeployError::Read { path: dir.to_owned(), source })?;
    match file.try_lock() {
        Err(TryLockError::WouldBlock) => Err(DeployError::Busy { path: dir.to_owned() }),
        // Some network file systems cannot lock a folder.
        Ok(()) | Err(TryLockError::Error(_)) => Ok(FileLock::holding(file)),
    }
}

fn make_dir(path: &Path) -> Result<(), DeployError> {
    DirBuilder::new().recursive(true).mode(0o700).create(path).map_err(write_error(path))
}

fn write_error(path: &Path) -> impl FnOnce(io::Error) -> DeployError {
    move |source| DeployError::Write { path: path.to_owned(), source }
}
