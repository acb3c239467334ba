//! Authentication and TLS for SQL clients.
//!
//! | module | purpose |
//! | --- | --- |
//! | this one | holds and reloads the current rules and certificates |
//! | [`rules`] | pg_hba.conf rules |
//! | `policy` | reads the rules and the user name maps |
//! | `providers` | the exchanges of `jwt`, `oauth` and `ldap` |
//! | `token`, `bearer`, `key_cache` | validates tokens; OAuth's messages; the keys of issuers |
//! | `ldap`, `outside` | asks a directory; verifies other servers |
//! | `login` | the authentication exchange |
//! | `proof` | what each authentication method asks of a client |
//! | `os_user` | the users behind the clients of the Unix-domain socket |
//! | `grant` | lets a router continue a session without its password |
//! | `job_gate` | admits only the job that fills a new branch |
//! | `key_handoff` | encrypts a grant's key or a SCRAM client key for a router |
//! | [`scram`] | the server side of SCRAM-SHA-256 |
//! | [`tls`] | certificates and channel binding |
//! | `throttle` | throttles password guessing |
//! | `metrics` | failed logins and certificate expiry |
//!
//! Invariants: without rules and passwords, every client is accepted as a superuser. Once a superuser has a password, every client
//! needs one. Reloading invalid files changes nothing. New rules and certificates do not affect open sessions.

mod bearer;
pub(crate) mod grant;
pub(crate) mod job_gate;
mod key_cache;
pub(crate) mod key_handoff;
mod ldap;
mod login;
mod metrics;
mod os_user;
mod outside;
mod policy;
mod proof;
mod providers;
pub mod rules;
pub mod scram;
mod throttle;
pub mod tls;
mod token;

use std::convert::Infallible;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

pub use bearer::parse_bearer_message;
use key_cache::KeyCache;
pub(crate) use login::{Authenticated, LoginRequest};
pub(crate) use metrics::{HANDSHAKES, register as register_metrics};
use policy::Policy;
pub use policy::check_file_of_option;
use rules::Network;
use sextant_node::certificate_expiry::{Purpose, record_loaded};
use sextant_node::conditions::{self, Kind};
use sextant_node::pem;
use sextant_node::pem::FileStamp;
use sextant_node::tick;
use sextant_resources::sync::{Mutex, RwLock};
use sextant_sql::{Database, HostRule, NameMapping};
use sextant_values::password::Key;
use throttle::LoginThrottle;
use tls::Tls;
use tokio::signal::unix::{SignalKind, signal};

use crate::audit::Trail;
use crate::audit::classes::AuditClasses;

/// The interval between checks for changed certificate files.
const CERTIFICATE_POLL_INTERVAL: Duration = Duration::from_secs(2);

/// The paths of the authentication rules and the TLS files.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AuthFilePaths {
    /// The pg_hba.conf file. Without it, passwords are required as soon as a superuser has one.
    pub rules: Option<PathBuf>,
    /// The TLS files. Without them, TLS is disabled.
    pub tls: Option<tls::TlsFilePaths>,
}

/// The authenticator for SQL clients: it holds the current pg_hba.conf rules, the TLS configuration and the login throttle.
pub struct Authenticator {
    files: AuthFilePaths,
    /// The address of the SQL port.
    listen: SocketAddr,
    /// The networks of proxies that are trusted to report their clients' addresses.
    proxies: Vec<Network>,
    /// The file of the user name maps.
    ident_file: PathBuf,
    policy: RwLock<Option<Arc<Policy>>>,
    keys: KeyCache,
    tls: RwLock<Option<Arc<Tls>>>,
    tries: Mutex<LoginThrottle>,
    /// The time origin of the login throttle (`tries`), which is given durations since this instant.
    opened: Instant,
    /// The secret for the mock SCRAM salts of nonexistent users, used while no superuser has a password.
    secret: Key,
    /// The audit trail that records failed logins.
    trail: Arc<Trail>,
    reload_request: tokio::sync::Notify,
}

impl Authenticator {
    /// Loads the rules and TLS files for the SQL port at `listen`.
    ///
    /// # Errors
    /// A message that names the file, the line and the cause.
    pub fn new(files: AuthFilePaths, listen: SocketAddr) -> Result<Arc<Authenticator>, String> {
        Authenticator::with_audit_trail(files, (listen, Vec::new()), Trail::new("", AuditClasses::default()))
    }

    /// Like [`Authenticator::new`], but with an audit trail and the networks of trusted proxies.
    ///
    /// # Errors
    /// A message that names the file, the line and the cause.
    pub fn with_audit_trail(
        files: AuthFilePaths,
        addresses: (SocketAddr, Vec<Network>),
        trail: Arc<Trail>,
    ) -> Result<Arc<Authenticator>, String> {
        Authenticator::with_ident_file(files, None, addresses, trail)
    }

    /// Like [`Authenticator::with_audit_trail`], with user name maps that are not in `pg_ident.conf` beside the rules.
    pub(crate) fn with_ident_file(
        files: AuthFilePaths,
        ident_file: Option<PathBuf>,
        (listen, proxies): (SocketAddr, Vec<Network>),
        trail: Arc<Trail>,
    ) -> Result<Arc<Authenticator>, String> {
        let ident_file =
            ident_file.or_else(|| files.rules.as_deref().map(policy::default_ident_file)).unwrap_or_default();
        let policy =
            files.rules.as_deref().map(|path| Policy::read(path, &ident_file, &files)).transpose()?;
        let tls =
            files.tls.as_ref().map(tls::TlsFilePaths::load).transpose().map_err(|error| error.to_string())?;
        let mut secret = Key::default();
        getrandom::fill(&mut secret)
            .map_err(|error| format!("could not get random numbers from the operating system: {error}"))?;
        let authenticator = Authenticator {
            files,
            listen,
            proxies,
            ident_file,
            policy: RwLock::new(policy.map(Arc::new)),
            keys: KeyCache::default(),
            tls: RwLock::default(),
            tries: Mutex::default(),
            opened: Instant::now(),
            secret,
            trail,
            reload_request: tokio::sync::Notify::new(),
        };
        authenticator.set_tls(tls);
        Ok(Arc::new(authenticator))
    }

    /// Creates an authenticator for a loopback port, without rules or TLS.
    #[must_use]
    pub fn without_rules_or_tls() -> Arc<Authenticator> {
        Arc::new(Authenticator {
            files: AuthFilePaths::default(),
            listen: SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 0),
            proxies: Vec::new(),
            ident_file: PathBuf::new(),
            policy: RwLock::default(),
            keys: KeyCache::default(),
            tls: RwLock::default(),
            tries: Mutex::default(),
            opened: Instant::now(),
            secret: Key::default(),
            trail: Trail::new("", AuditClasses::default()),
            reload_request: tokio::sync::Notify::new(),
        })
    }

    /// Whether `address` belongs to a trusted proxy, which may report its client's address.
    pub(crate) fn is_trusted_proxy(&self, address: IpAddr) -> bool {
        self.proxies.iter().any(|network| network.contains(address.to_canonical()))
    }

    pub(crate) fn has_trusted_proxies(&self) -> bool {
        !self.proxies.is_empty()
    }

    /// Returns the audit trail for failed logins and for changes made by sessions.
    pub(crate) fn trail(&self) -> &Arc<Trail> {
        &self.trail
    }

    /// Returns the current TLS configuration, if TLS is enabled.
    pub(crate) fn tls(&self) -> Option<Arc<Tls>> {
        self.tls.read().clone()
    }

    fn set_tls(&self, tls: Option<Tls>) {
        metrics::certificate_ends(tls.as_ref().and_then(|tls| tls.ends));
        *self.tls.write() = tls.map(Arc::new);
        if let Some(files) = &self.files.tls {
            record_loaded(Purpose::Clients, &files.certificate);
            files.authorities.iter().for_each(|path| record_loaded(Purpose::ClientAuthority, path));
            conditions::clear(Kind::Certificate, "clients");
        }
    }

    /// Returns the folder at which the relative paths in the rules start.
    fn rules_folder(&self) -> &Path {
        self.files.rules.as_deref().map_or(Path::new(""), policy::folder_of)
    }

    /// Makes [`Authenticator::watch_files`] reload all files, if there are any.
    pub(crate) fn request_reload(&self) {
        if self.files != AuthFilePaths::default() {
            self.reload_request.notify_one();
        }
    }

    /// Reloads all files on SIGHUP or on request, and the certificates and the keys of tokens whenever they change. Never returns.
    pub async fn watch_files(self: Arc<Authenticator>) -> Infallible {
        let mut hangups = signal(SignalKind::hangup()).ok();
        let (mut seen, mut asked) = (self.files.stamps(), false);
        loop {
            if let Some(policy) = self.policy.read().clone() {
                self.keys.maintain(&policy.key_sources(), self.rules_folder(), asked);
            }
            let hangup = async {
                match &mut hangups {
                    Some(hangups) => hangups.recv().await,
                    None => std::future::pending().await,
                }
            };
            asked = tokio::select! {
                _ = hangup => true,
                () = self.reload_request.notified() => true,
                () = tick::next(CERTIFICATE_POLL_INTERVAL) => false,
            };
            let authenticator = Arc::clone(&self);
            let before = seen.clone();
            // Read on a blocking thread, so that a hung file system does not stall other tasks.
            if let Ok(now) = tokio::task::spawn_blocking(move || authenticator.reload(asked, &before)).await {
                seen = now;
            }
        }
    }

    /// Reloads all files if a reload was requested (`asked`), and otherwise only the TLS files, if they changed. Returns the TLS
    /// files' metadata for change detection.
    fn reload(&self, asked: bool, before: &[FileStamp]) -> Vec<FileStamp> {
        let now = self.files.stamps();
        if asked && let Some(path) = &self.files.rules {
            match Policy::read(path, &self.ident_file, &self.files) {
                Ok(policy) => {
                    *self.policy.write() = Some(Arc::new(policy));
                    tracing::info!(file = %path.display(), "authentication rules reloaded; they apply to new connections");
                    self.trail.record_reload("rules read again", Ok(path.display().to_string()));
                }
                Err(error) => {
                    tracing::error!(
                        "could not reload the authentication rules; keeping the previous rules: {error}"
                    );
                    self.trail.record_reload("rules read again", Err(&error));
                }
            }
        }
        if (asked || now != before)
            && let Some(files) = &self.files.tls
        {
            match files.load() {
                Ok(tls) => {
                    self.set_tls(Some(tls));
                    tracing::info!(file = %files.certificate.display(), "certificate reloaded; it applies to new connections");
                    let file = files.certificate.display().to_string();
                    self.trail.record_reload("certificate read again", Ok(file));
                }
                Err(error) => {
                    tracing::error!("could not reload the certificate; keeping the previous one: {error}");
                    let what = format!("its new certificate files for SQL clients cannot be loaded: {error}");
                    conditions::raise(Kind::Certificate, "clients", what);
                    self.trail.record_reload("certificate read again", Err(&error.to_string()));
                }
            }
        }
        if asked && self.files == AuthFilePaths::default() {
            tracing::warn!("nothing to reload: neither hba_file nor a certificate is configured");
        }
        now
    }

    /// Returns a warning with the reason if remote clients can connect without authentication.
    #[must_use]
    pub fn open_access_warning(&self, database: &Database) -> Option<String> {
        if self.listen.ip().is_loopback() {
            return None;
        }
        let policy = self.policy.read().clone();
        let why = match (policy, &self.files.rules) {
            (Some(policy), Some(path)) => {
                format!(
                    "line {} of {} requires no password",
                    policy.rules.first_open_access_line()?,
                    path.display()
                )
            }
            _ if needs_passwords(database) => return None,
            _ => "no superuser has a password, and hba_file is not set".to_owned(),
        };
        Some(format!("anyone who can reach {} can connect without authentication: {why}", self.listen))
    }
}

impl Authenticator {
    /// Returns the rows of `pg_ident_file_mappings`, from the file on disk. A missing file has none.
    pub(crate) fn name_mappings(&self) -> Vec<NameMapping> {
        std::fs::read_to_string(&self.ident_file)
            .map(|text| rules::name_maps::shown(&text))
            .unwrap_or_default()
    }

    /// Returns the rows of `pg_hba_file_rules`. They come from the file on disk, not from the loaded rules,
    /// so that errors are visible before a reload.
    pub(crate) fn host_rules(&self) -> Vec<HostRule> {
        let Some(path) = &self.files.rules else { return Vec::new() };
        match std::fs::read_to_string(path) {
            Ok(text) => rules::shown::hba_file_rules(&text),
            Err(error) => {
                let error = format!("could not open file \"{}\": {error}", path.display());
                vec![HostRule { error: Some(error), ..HostRule::default() }]
            }
        }
    }
}

/// Whether passwords are required in the absence of rules. Superusers without LOGIN count too, so that revoking LOGIN from the
/// only one with a password does not disable authentication.
fn needs_passwords(database: &Database) -> bool {
    let view = database.catalog.view(None);
    view.roles().any(|role| role.superuser && role.password.is_some())
}

impl AuthFilePaths {
    /// Returns the metadata of the TLS files, for change detection.
    fn stamps(&self) -> Vec<FileStamp> {
        pem::file_stamps(self.tls.iter().flat_map(tls::TlsFilePaths::paths))
    }
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `AuthFilePaths`")]
pub use self::AuthFilePaths as Files;
#[deprecated(since = "0.3.0", note = "renamed to `Authenticator`")]
pub use self::Authenticator as Door;

#[cfg(test)]
mod tests {
    use super::*;

    fn everywhere() -> SocketAddr {
        "0.0.0.0:5432".parse().expect("an address")
    }

    #[test]
    fn invalid_rules_prevent_a_start_and_are_ignored_on_reload() {
        let dir = tempfile::tempdir().expect("a folder");
        let path = dir.path().join("pg_hba.conf");
        let write = |text: &str| std::fs::write(&path, text).expect("written");
        let files = AuthFilePaths { rules: Some(path.clone()), tls: None };
        write("host all all all trust\nhost all all all magic");
        let error = Authenticator::new(files.clone(), everywhere()).err().expect("refused");
        assert!(error.contains("pg_hba.conf, line 2: invalid authentication method \"magic\""), "{error}");
        write("hostssl all all all cert");
        let error = Authenticator::new(files.clone(), everywhere()).err().expect("refused");
        assert!(error.contains("line 1") && error.contains("ssl_ca_file"), "{error}");

        write("host all all all reject");
        let authenticator = Authenticator::new(files, everywhere()).expect("good rules");
        let now = || authenticator.policy.read().as_ref().expect("rules").rules.clone();
        let first = now();
        write("host all all all");
        authenticator.reload(true, &[]);
        assert_eq!(now(), first);
        write("host all all all md5");
        authenticator.reload(false, &[]);
        assert_eq!(now(), first, "only who asks gets new rules");
        authenticator.reload(true, &[]);
        assert_eq!(now().iter().next().map(|rule| rule.method), Some(rules::Method::Md5));
    }

    #[test]
    fn a_new_certificate_is_taken_when_it_is_whole() {
        let dir = tempfile::tempdir().expect("a folder");
        let path = |name: &str| dir.path().join(name);
        let tls = tls::TlsFilePaths {
            certificate: path("crt"),
            key: path("key"),
            authorities: None,
            revoked: None,
        };
        let make = || rcgen::generate_simple_self_signed(["localhost".to_owned()]).expect("a certificate");
        let write = |name: &str, text: String| {
            // Replace the file by renaming, as certificate renewal tools do.
            std::fs::write(path("new"), text).expect("written");
            std::fs::rename(path("new"), path(name)).expect("renamed");
        };
        let (first, second) = (make(), make());
        write("crt", first.cert.pem());
        write("key", first.signing_key.serialize_pem());
        let authenticator = Authenticator::new(AuthFilePaths { rules: None, tls: Some(tls) }, everywhere())
            .expect("good files");
        let binding = || authenticator.tls().and_then(|tls| tls.binding.clone());
        let (before, seen) = (binding(), authenticator.files.stamps());
        assert_eq!(authenticator.reload(false, &seen), seen);
        write("crt", second.cert.pem());
        let seen = authenticator.reload(false, &seen);
        assert_eq!(binding(), before, "its key is still the old one's");
        write("key", second.signing_key.serialize_pem());
        authenticator.reload(false, &seen);
        assert_ne!(binding(), before);
    }
}
