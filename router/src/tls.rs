//! TLS termination: the certificate that clients see, and the verification of engines.
//!
//! Invariant: the session of a client that uses TLS reaches its engine only over TLS, and only after the engine's certificate has been
//! verified.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::RwLock;
use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::aws_lc_rs;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{
    ClientConfig, ClientConnection, DigitallySignedStruct, ServerConfig, ServerConnection, SignatureScheme,
};
use sextant_node::pem::{self, FileStamp, TlsError};
use sextant_node::sql_startup::server_config;

/// The interval between checks for changed files.
const POLL_INTERVAL: Duration = Duration::from_secs(2);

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
    for_clients: Arc<ServerConfig>,
    for_engines: Arc<ClientConfig>,
}

impl TlsFiles {
    fn load(&self) -> Result<Tls, TlsError> {
        let provider = Arc::new(aws_lc_rs::default_provider());
        let invalid = |error: rustls::Error| TlsError::invalid_content(&self.certificate, error);
        let builder = ServerConfig::builder_with_provider(Arc::clone(&provider))
            .with_safe_default_protocol_versions()
            .map_err(invalid)?;
        let (for_clients, certificate) =
            server_config(builder.with_no_client_auth(), &self.certificate, &self.key)?;
        let authorities = self.engine_authorities.as_ref().unwrap_or(&self.certificate);
        let roots = Arc::new(pem::load_root_store(authorities)?);
        let verifier = EngineVerifier {
            listed: [vec![certificate.clone()], pem::load_certificates(authorities)?].concat(),
            by_authority: WebPkiServerVerifier::builder_with_provider(roots, Arc::clone(&provider))
                .build()
                .map_err(|error| TlsError::invalid_content(authorities, error))?,
        };
        let for_engines = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .map_err(invalid)?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(verifier))
            .with_no_client_auth();
        Ok(Tls { certificate, for_clients, for_engines: Arc::new(for_engines) })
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
        Ok(WatchedTls { loaded: RwLock::new((Arc::new(files.load()?), stamps)), files })
    }

    pub(crate) fn current(&self) -> Arc<Tls> {
        Arc::clone(&self.loaded.read().0)
    }

    /// Reloads the files whenever they change. Never returns.
    pub(crate) async fn watch(self: Arc<WatchedTls>) {
        loop {
            tokio::time::sleep(POLL_INTERVAL).await;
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
        let tls = match self.files.load() {
            Ok(tls) => {
                tracing::info!(file = %self.files.certificate.display(), "certificate reloaded; it applies to new connections");
                Arc::new(tls)
            }
            Err(error) => {
                tracing::error!("could not reload the certificate; keeping the previous one: {error}");
                self.current()
            }
        };
        *self.loaded.write() = (tls, stamps);
    }
}

/// Accepts a certificate that is listed itself, or that a listed authority has issued for the engine's host.
#[derive(Debug)]
struct EngineVerifier {
    listed: Vec<CertificateDer<'static>>,
    by_authority: Arc<WebPkiServerVerifier>,
}

impl ServerCertVerifier for EngineVerifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        match self.listed.iter().any(|listed| listed == certificate) {
            true => Ok(ServerCertVerified::assertion()),
            false => self.by_authority.verify_server_cert(certificate, intermediates, name, ocsp, now),
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.by_authority.verify_tls12_signature(message, certificate, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.by_authority.verify_tls13_signature(message, certificate, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.by_authority.supported_verify_schemes()
    }
}
