//! `sextant certs`: creates the certificates with which the processes of a cluster authenticate each other.
//!
//! This module manages the files; `make` generates the certificates. A folder holds the certificate authority (CA), `ca.crt` and
//! `ca.key`, and one subfolder for each named process or host, for use as `tls_dir`.
//!
//! Invariants: keys are readable only by their owner. Nothing is overwritten without `--renew`, and never by a certificate that
//! peers would reject.

use std::collections::BTreeSet;
use std::fmt::{Display, Formatter};
use std::fs::DirBuilder;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};
use std::{fmt, io};

use clap::{Args, Subcommand};

use serde::Serialize;
use sextant_node::pem::TlsError;
use sextant_node::{cluster_transport, pem};

use crate::private_file;
use crate::target::Output;

mod make;

/// Default folder for certificates.
const DEFAULT_DIR: &str = "./sextant-certs";
/// File name of the CA's private key.
pub(crate) const AUTHORITY_KEY: &str = "ca.key";
/// `sextant dev` and `sextant deploy plan` renew a certificate if it expires within this time.
const RENEW_BEFORE: Duration = Duration::from_secs(30 * 86_400);
const AUTHORITY_DAYS: u16 = 3650;
const DAYS: u16 = 365;

/// Subcommands of `sextant certs`.
#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    /// Create the cluster's certificate authority (CA): ca.crt, which every process needs, and the signing key ca.key, which is
    /// not distributed
    Init(Init),
    /// Issue a certificate for a process or host: a folder NAME with ca.crt, node.crt and node.key, for use as tls_dir
    Issue(Issue),
}

/// Options of `init`.
#[derive(Debug, Args)]
pub(crate) struct Init {
    /// Folder of the CA; created if missing
    #[arg(long, value_name = "DIR", default_value = DEFAULT_DIR)]
    dir: PathBuf,
    /// Days until the CA expires
    #[arg(long, value_name = "DAYS", default_value_t = AUTHORITY_DAYS, value_parser = clap::value_parser!(u16).range(1..))]
    days: u16,
    /// Extend the existing CA. Its key is unchanged, so certificates that it has issued stay valid
    #[arg(long)]
    renew: bool,
    /// Output format
    #[arg(long, value_enum, default_value_t = Output::Text)]
    output: Output,
}

/// Options of `issue`.
#[derive(Debug, Args)]
pub(crate) struct Issue {
    /// Folder of the CA
    #[arg(long, value_name = "DIR", default_value = DEFAULT_DIR)]
    dir: PathBuf,
    /// Name of the process or host, and of the folder created for it
    #[arg(long, value_name = "NAME")]
    name: String,
    /// Host name or address for browsers and other HTTPS clients; repeatable. Processes of the cluster do not check it
    #[arg(long, value_name = "HOST")]
    host: Vec<String>,
    /// Days until the certificate expires; never later than the CA
    #[arg(long, value_name = "DAYS", default_value_t = DAYS, value_parser = clap::value_parser!(u16).range(1..))]
    days: u16,
    /// Replace the existing certificate of this name. Running processes load the new one within seconds
    #[arg(long)]
    renew: bool,
    /// Output format
    #[arg(long, value_enum, default_value_t = Output::Text)]
    output: Output,
}

/// Output that lists the created files.
#[derive(Debug, Serialize)]
struct Made {
    /// Folder of the files.
    dir: PathBuf,
    files: Vec<&'static str>,
    /// The expiry date, in UTC.
    ends: String,
    #[serde(skip)]
    next: String,
}

impl Display for Made {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Made { dir, files, ends, next } = self;
        write!(f, "{}: {}, valid until {ends}\n{next}", dir.display(), files.join(", "))
    }
}

/// A failure to create a certificate. Existing files are unchanged.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CertsError {
    #[error("{path} already exists. To replace it, pass --renew")]
    Exists { path: PathBuf },
    #[error("there is no {path} to renew. Omit --renew to create it")]
    Nothing { path: PathBuf },
    #[error("there is no certificate authority in {dir}. Create one: `sextant certs init --dir {dir}`", dir = .dir.display())]
    NoAuthority { dir: PathBuf },
    #[error(
        "the authority {path} expired on {on}, so certificates issued by it would be rejected. \
         Renew it with `sextant certs init --renew`, then give every \
         process the new ca.crt", path = .path.display()
    )]
    Ended { path: PathBuf, on: String },
    #[error("\"{name}\" is not a valid folder name: use letters, digits, \"-\", \"_\" and \".\"")]
    Name { name: String },
    #[error(transparent)]
    Tls(#[from] TlsError),
    #[error("cannot write {path}: {source}")]
    Write { path: PathBuf, source: io::Error },
    #[error("cannot make the certificate: {0}")]
    Make(#[from] rcgen::Error),
}

/// Runs `sextant certs`.
pub(crate) fn run(verb: Verb) -> Result<(), Box<dyn std::error::Error>> {
    let now = SystemTime::now();
    match verb {
        Verb::Init(Init { dir, days, renew, output }) => {
            let ends = init(&dir, days, renew, now)?;
            let next = format!(
                "Keep {AUTHORITY_KEY} secret. Next: `sextant certs issue --dir {} --name HOST`",
                dir.display()
            );
            Ok(output.print(&Made {
                dir,
                files: vec![cluster_transport::CA_FILE, AUTHORITY_KEY],
                ends,
                next,
            })?)
        }
        Verb::Issue(Issue { dir, name, host, days, renew, output }) => {
            let (dir, ends) = issue(&dir, &name, host, days, renew, now)?;
            let next = "Copy the folder to the host of the process, and set tls_dir to its path".to_owned();
            let files = vec![
                cluster_transport::CA_FILE,
                cluster_transport::CERTIFICATE_FILE,
                cluster_transport::PRIVATE_KEY_FILE,
            ];
            Ok(output.print(&Made { dir, files, ends, next })?)
        }
    }
}

/// Returns the folder of one certificate shared by all local processes, creating or renewing it under `dir` if needed.
pub(crate) fn ensure_local_certificate(dir: &Path) -> Result<PathBuf, CertsError> {
    ensure_certificate(dir, "all", vec!["localhost".to_owned(), "127.0.0.1".to_owned()])
}

/// Returns the folder of the certificate `name` for `hosts`. The CA in `dir` and the certificate are created
/// if they are missing, and renewed if they expire soon. The CA keeps its key.
pub(crate) fn ensure_certificate(dir: &Path, name: &str, hosts: Vec<String>) -> Result<PathBuf, CertsError> {
    let now = SystemTime::now();
    let first = |path: &Path| pem::load_certificates(path).ok()?.into_iter().next();
    let lasts = |path: &Path| {
        first(path)
            .and_then(|found| pem::certificate_expiry(&found))
            .is_some_and(|ends| ends > now + RENEW_BEFORE)
    };
    let authority = dir.join(cluster_transport::CA_FILE);
    if !lasts(&authority) {
        init(dir, AUTHORITY_DAYS, authority.exists(), now)?;
    }
    let made = dir.join(name);
    let certificate = made.join(cluster_transport::CERTIFICATE_FILE);
    let wanted = hosts.iter().cloned().chain([cluster_transport::CERTIFICATE_DNS_NAME.to_owned()]);
    let names = first(&certificate).map(|found| pem::subject_alt_names(&found)).unwrap_or_default();
    let is_current = lasts(&certificate)
        && BTreeSet::from_iter(names) == BTreeSet::from_iter(wanted)
        && pem::read(&made.join(cluster_transport::CA_FILE)).ok() == pem::read(&authority).ok()
        && cluster_transport::check_certificates(&made).is_ok();
    if !is_current {
        issue(dir, name, hosts, DAYS, certificate.exists(), now)?;
    }
    Ok(made)
}

/// Creates or renews the CA and returns its expiry date.
fn init(dir: &Path, days: u16, renew: bool, now: SystemTime) -> Result<String, CertsError> {
    let (certificate, key) = (dir.join(cluster_transport::CA_FILE), dir.join(AUTHORITY_KEY));
    may_write(&certificate, renew)?;
    may_write(&key, renew)?;
    let pair = match renew {
        true => make::key(&key)?,
        false => rcgen::KeyPair::generate()?,
    };
    let made = make::authority(&pair, days, now)?;
    make_dir(dir)?;
    if !renew {
        write(&key, &pair.serialize_pem())?;
    }
    write(&certificate, &made.pem())?;
    Ok(make::last_day(&certificate)?)
}

/// Issues a certificate into the folder `name`. Returns the folder and the expiry date.
fn issue(
    dir: &Path,
    name: &str,
    mut hosts: Vec<String>,
    days: u16,
    renew: bool,
    now: SystemTime,
) -> Result<(PathBuf, String), CertsError> {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.');
    if name.is_empty() || name.starts_with('.') || !name.chars().all(is_plain) {
        return Err(CertsError::Name { name: name.to_owned() });
    }
    let authority = dir.join(cluster_transport::CA_FILE);
    if !authority.exists() {
        return Err(CertsError::NoAuthority { dir: dir.to_owned() });
    }
    if pem::load_certificates(&authority)?
        .first()
        .and_then(pem::certificate_expiry)
        .is_some_and(|ends| ends <= now)
    {
        return Err(CertsError::Ended { on: make::last_day(&authority)?, path: authority });
    }
    let made = dir.join(name);
    let certificate = made.join(cluster_transport::CERTIFICATE_FILE);
    may_write(&certificate, renew)?;
    if renew && hosts.is_empty() {
        let before = pem::load_certificates(&certificate)?;
        hosts = before.first().map(pem::subject_alt_names).unwrap_or_default();
    }
    hosts.retain(|host| host != cluster_transport::CERTIFICATE_DNS_NAME);
    let (issued, key) = make::process(dir, name, hosts, days, now)?;
    // Validate the new files first, then rename them into place, so that no process reads a partial file.
    let new = dir.join(format!(".{name}.new"));
    make_dir(&new)?;
    write(&new.join(cluster_transport::CA_FILE), &String::from_utf8_lossy(&pem::read(&authority)?))?;
    write(&new.join(cluster_transport::PRIVATE_KEY_FILE), &key.serialize_pem())?;
    write(&new.join(cluster_transport::CERTIFICATE_FILE), &issued.pem())?;
    cluster_transport::check_certificates(&new)?;
    make_dir(&made)?;
    for file in
        [cluster_transport::CA_FILE, cluster_transport::PRIVATE_KEY_FILE, cluster_transport::CERTIFICATE_FILE]
    {
        let path = made.join(file);
        std::fs::rename(new.join(file), &path).map_err(|source| CertsError::Write { path, source })?;
    }
    std::fs::remove_dir(&new).map_err(|source| CertsError::Write { path: new, source })?;
    Ok((made, make::last_day(&certificate)?))
}

/// Checks that the file exists if `renew` is set, and that it does not exist otherwise.
fn may_write(path: &Path, renew: bool) -> Result<(), CertsError> {
    match (path.exists(), renew) {
        (true, false) => Err(CertsError::Exists { path: path.to_owned() }),
        (false, true) => Err(CertsError::Nothing { path: path.to_owned() }),
        _ => Ok(()),
    }
}

fn make_dir(path: &Path) -> Result<(), CertsError> {
    let made = DirBuilder::new().recursive(true).mode(0o700).create(path);
    made.map_err(|source| CertsError::Write { path: path.to_owned(), source })
}

fn write(path: &Path, text: &str) -> Result<(), CertsError> {
    private_file::write(path, text).map_err(|source| CertsError::Write { path: path.to_owned(), source })
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn nothing_is_replaced_without_being_told() {
        let dir = tempfile::tempdir().expect("a folder");
        let (dir, now) = (dir.path(), SystemTime::now());
        let error = issue(dir, "a", Vec::new(), 1, false, now).expect_err("nobody signs").to_string();
        assert!(error.contains("sextant certs init"), "{error}");
        init(dir, 10, false, now).expect("made");
        let (made, _) =
            issue(dir, "a", vec!["db1".to_owned(), "10.0.0.1".to_owned()], 5, false, now).expect("issued");
        let read = |name: &str| std::fs::read(made.join(name)).expect("there");
        let before = [read(cluster_transport::CERTIFICATE_FILE), read(cluster_transport::PRIVATE_KEY_FILE)];
        assert!(matches!(init(dir, 10, false, now), Err(CertsError::Exists { .. })));
        assert!(matches!(issue(dir, "a", Vec::new(), 5, false, now), Err(CertsError::Exists { .. })));
        assert!(matches!(issue(dir, "b", Vec::new(), 5, true, now), Err(CertsError::Nothing { .. })));
        assert!(matches!(issue(dir, "../a", Vec::new(), 5, false, now), Err(CertsError::Name { .. })));
        assert_eq!(
            [read(cluster_transport::CERTIFICATE_FILE), read(cluster_transport::PRIVATE_KEY_FILE)],
            before
        );
        for path in [dir.join(AUTHORITY_KEY), made.join(cluster_transport::PRIVATE_KEY_FILE)] {
            let mode = std::fs::metadata(path).expect("there").permissions().mode();
            assert_eq!(mode & 0o777, 0o600);
        }

        issue(dir, "a", Vec::new(), 8, true, now).expect("renewed");
        assert_ne!(read(cluster_transport::CERTIFICATE_FILE), before[0]);
        let certificate =
            pem::load_certificates(&made.join(cluster_transport::CERTIFICATE_FILE)).expect("one").remove(0);
        assert_eq!(
            pem::subject_alt_names(&certificate),
            [cluster_transport::CERTIFICATE_DNS_NAME, "db1", "10.0.0.1"],
            "its hosts stay"
        );
    }

    #[test]
    fn an_authority_that_has_ended_is_named_and_can_be_renewed() {
        let dir = tempfile::tempdir().expect("a folder");
        let (dir, now) = (dir.path(), SystemTime::now());
        let long_ago = now - Duration::from_secs(100 * 86_400);
        init(dir, 10, false, long_ago).expect("made");
        let error = issue(dir, "a", Vec::new(), 5, false, now).expect_err("too late").to_string();
        assert!(error.contains("ca.crt expired on 2") && error.contains("--renew"), "{error}");
        init(dir, 50, true, now).expect("renewed");
        let (made, _) = issue(dir, "a", Vec::new(), 5, false, now).expect("issued");
        init(dir, 100, true, now).expect("renewed again");
        std::fs::copy(dir.join(cluster_transport::CA_FILE), made.join(cluster_transport::CA_FILE))
            .expect("copied");
        cluster_transport::check_certificates(&made).expect("what was issued before stays good");
    }

    #[test]
    fn a_certificate_never_outlives_its_authority() {
        let dir = tempfile::tempdir().expect("a folder");
        let now = SystemTime::now();
        let authority = init(dir.path(), 10, false, now).expect("made");
        let (_, ends) = issue(dir.path(), "a", Vec::new(), 300, false, now).expect("issued");
        assert_eq!(ends, authority);
    }

    #[test]
    fn a_machine_gets_its_certificate_once() {
        let dir = tempfile::tempdir().expect("a folder");
        let made = ensure_local_certificate(dir.path()).expect("made");
        let read = || std::fs::read(made.join(cluster_transport::CERTIFICATE_FILE)).expect("there");
        let before = read();
        assert_eq!((ensure_local_certificate(dir.path()).expect("found"), read()), (made.clone(), before));
    }
}
