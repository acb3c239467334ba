//! TLS termination: the certificate that clients see, and the verification of engines.
//!
//! Invariant: the session of a client that uses TLS reaches its engine only over TLS, and only after the engine's certificate has been
//! verified.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::RwLock;
use rustls::crypto::aws_lc_rs;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{ClientConfig, ClientConnection, RootCertStore, ServerConfig, ServerConnection};
use sextant_node::certificate_expiry::{Purpose, record_loaded};
use sextant_node::conditions::{self, Kind};
use sextant_node::pem::{self, FileStamp, TlsError};
use sextant_node::sql_certificates::{Presented, ServerPolicy, common_name, server_verifier};
use sextant_node::sql_startup::server_config;
use sextant_node::tick;

/// The interval between checks for changed files.
const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// How long engines may still present a certificate that the router has replaced. Their copies of the files
/// are renewed at other times.
const RENEWAL_OVERLAP: Duration = Duration::from_secs(600);

/// The router's earlier certificates, each with the time until which engines may present it.
type Replaced = Vec<(CertificateDer<'static>, Instant)>;

/// The PEM files with which a router terminates TLS.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TlsFiles {
    /// The router's certificate, followed by any intermediate certificates.
    pub certificate: PathBuf,
    /// The router's private key.
    pub key: PathBuf,
    /// The authorities of the engines' certificates, or those certificates themselves.
    pub engine_authorities: Option<PathBuf>,
}

/// The contents of the files at one time.
pub(crate) struct Tls {
    /// The certificate that clients see.
    pub(crate) certificate: CertificateDer<'static>,
    replaced: Replaced,
    for_clients: Arc<ServerConfig>,
    pub(crate) for_web: Arc<ServerConfig>,
    for_engines: Arc<ClientConfig>,
}

impl TlsFiles {
    fn load(&self, replaced: Replaced) -> Result<Tls, TlsError> {
        let provider = Arc::new(aws_lc_rs::default_provider());
        let invalid = |error: rustls::Error| TlsError::invalid_content(&self.certificate, error);
        let builder = ServerConfig::builder_with_provider(Arc::clone(&provider))
            .with_safe_default_protocol_versions()
            .map_err(invalid)?;
        let (for_clients, certificate) =
            server_config(builder.with_no_client_auth(), &self.certificate, &self.key)?;
        let authorities = self.engine_authorities.as_ref().unwrap_or(&self.certificate);
        let verifier = EngineVerifier {
            own: certificate.clone(),
            replaced: replaced.clone(),
            listed: pem::load_certificates(authorities)?,
            roots: pem::load_root_store(authorities)?,
        };
        let for_engines = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .map_err(invalid)?
            .dangerous()
            .with_custom_certificate_verifier(server_verifier(verifier))
            .with_no_client_auth();
        record_loaded(Purpose::Clients, &self.certificate);
        self.engine_authorities.iter().for_each(|path| record_loaded(Purpose::EngineAuthority, path));
        let mut for_web = ServerConfig::clone(&for_clients);
        for_web.alpn_protocols = vec![b"http/1.1".to_vec()];
        Ok(Tls {
            certificate,
            replaced,
            for_clients,
            for_web: Arc::new(for_web),
            for_engines: Arc::new(for_engines),
        })
    }

    fn stamps(&self) -> Vec<FileStamp> {
        let paths = [&self.certificate, &self.key].into_iter().chain(&self.engine_authorities);
        pem::file_stamps(paths.map(Path::new))
    }
}

impl Tls {
    pub(crate) fn accept_client(&self) -> io::Result<rustls::Connection> {
        ServerConnection::new(Arc::clone(&self.for_clients)).map(Into::into).map_err(io::Error::other)
    }

    /// Starts the handshake with the engine at `host:port`.
    pub(crate) fn connect_to_engine(&self, address: &str) -> io::Result<rustls::Connection> {
        let host = address.rsplit_once(':').map_or(address, |(host, _)| host).trim_matches(['[', ']']);
        let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
        ClientConnection::new(Arc::clone(&self.for_engines), name).map(Into::into).map_err(io::Error::other)
    }
}

/// The TLS configuration for new connections, which follows changes of its files.
pub(crate) struct WatchedTls {
    files: TlsFiles,
    loaded: RwLock<(Arc<Tls>, Vec<FileStamp>)>,
}

impl WatchedTls {
    pub(crate) fn load(files: TlsFiles) -> Result<WatchedTls, TlsError> {
        let stamps = files.stamps();
        Ok(WatchedTls { loaded: RwLock::new((Arc::new(files.load(Replaced::new())?), stamps)), files })
    }

    pub(crate) fn current(&self) -> Arc<Tls> {
        Arc::clone(&self.loaded.read().0)
    }

    /// Reloads the files whenever they change. Never returns.
    pub(crate) async fn watch(self: Arc<WatchedTls>) {
        loop {
            tick::next(POLL_INTERVAL).await;
            let watched = Arc::clone(&self);
            // A hung file system must not stall sessions. The task fails only while the process shuts down.
            let _ = tokio::task::spawn_blocking(move || watched.reload_if_changed()).await;
        }
    }

    fn reload_if_changed(&self) {
        let stamps = self.files.stamps();
        if stamps == self.loaded.read().1 {
            return;
        }
        let (before, now) = (self.current(), Instant::now());
        let mut replaced = before.replaced.clone();
        replaced.retain(|(_, until)| now < *until);
        replaced.push((before.certificate.clone(), now + RENEWAL_OVERLAP));
        match self.files.load(replaced) {
            Ok(tls) => {
                *self.loaded.write() = (Arc::new(tls), stamps);
                tracing::info!(file = %self.files.certificate.display(), "certificate reloaded; it applies to new connections");
                conditions::clear(Kind::Certificate, "clients");
            }
            Err(error) => {
                tracing::error!("could not reload the certificate; keeping the previous one: {error}");
                let what = format!("its new certificate files for SQL clients cannot be loaded: {error}");
                conditions::raise(Kind::Certificate, "clients", what);
                *self.loaded.write() = (before, stamps);
            }
        }
    }
}

/// Accepts a certificate that is listed itself or shared with the router, or that a listed authority has issued
/// for the engine's host or for the router's name.
#[derive(Debug)]
struct EngineVerifier {
    own: CertificateDer<'static>,
    replaced: Replaced,
    listed: Vec<CertificateDer<'static>>,
    roots: RootCertStore,
}

impl EngineVerifier {
    /// Whether a certificate has the first name of the router's own. Its holder could pose as the router anyway.
    fn has_own_name(&self, presented: &Presented<'_>) -> bool {
        let own = pem::subject_alt_names(&self.own).into_iter().next().or_else(|| common_name(&self.own));
        own.is_some_and(|own| match ServerName::try_from(own.clone()) {
            Ok(host) => presented.check_host(&host, &self.roots).is_ok(),
            // A wildcard is not a host name, and must be present as it is.
            Err(_) => pem::subject_alt_names(presented.certificate).contains(&own),
        })
    }
}

impl ServerPolicy for EngineVerifier {
    fn check(&self, presented: &Presented<'_>, host: &ServerName<'_>) -> Result<(), rustls::Error> {
        let recent = self.replaced.iter().filter(|(_, until)| Instant::now() < *until).map(|(old, _)| old);
        let mut known = self.listed.iter().chain(recent);
        if known.any(|known| known[..] == presented.certificate[..]) || presented.has_key_of(&self.own) {
            return Ok(());
        }
        presented.check_issuer(&self.roots)?;
        if self.has_own_name(presented) { Ok(()) } else { presented.check_host(host, &self.roots) }
    }
}
