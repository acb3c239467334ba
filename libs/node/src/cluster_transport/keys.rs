//! Loads the certificates for mutual TLS between the processes of a cluster.

use std::path::Path;
use std::sync::{Arc, OnceLock};
use std::time::{SystemTime, UNIX_EPOCH};

use prometheus::IntGauge;
use rustls::client::danger::ServerCertVerifier;
use rustls::client::{Resumption, WebPkiServerVerifier};
use rustls::crypto::{CryptoProvider, aws_lc_rs};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::{NoServerSessionStorage, WebPkiClientVerifier};
use rustls::version::TLS13;
use rustls::{CertificateError, ClientConfig, ServerConfig};
use tokio_rustls::{TlsAcceptor, TlsConnector};

use crate::pem;
use crate::pem::TlsError;

/// The DNS name in every process certificate.
pub const CERTIFICATE_DNS_NAME: &str = "node.sextant.internal";
/// The file with the cluster's CA certificates. It holds more than one during a CA rotation.
pub const CA_FILE: &str = "ca.crt";
/// The file with the process's certificate and any intermediate certificates.
pub const CERTIFICATE_FILE: &str = "node.crt";
/// The file with the process's private key.
pub const PRIVATE_KEY_FILE: &str = "node.key";
/// The names of all certificate and key files.
pub(super) const FILES: [&str; 3] = [CA_FILE, CERTIFICATE_FILE, PRIVATE_KEY_FILE];

/// The client and server TLS configurations built from the cluster certificates.
pub(super) struct Keys {
    pub(super) connector: TlsConnector,
    /// The acceptor for cluster-only ports, which requires a client certificate.
    pub(super) members: TlsAcceptor,
    /// The acceptor for public ports, where a client certificate is optional.
    pub(super) anybody: TlsAcceptor,
    pub(super) name: ServerName<'static>,
    ends: Option<SystemTime>,
}

impl Keys {
    /// Loads the files in `dir` and validates them together, so that a certificate that peers would reject is detected here.
    pub(super) fn load(dir: &Path) -> Result<Keys, TlsError> {
        let [authority, certificate, key] = FILES.map(|name| dir.join(name));
        let wrong = |error: &dyn ToString| TlsError::invalid_content(&certificate, error.to_string());
        let (roots, provider) = (Arc::new(pem::load_root_store(&authority)?), Arc::new(provider()));
        let chain = pem::load_certificates(&certificate)?;
        let name = ServerName::try_from(CERTIFICATE_DNS_NAME).map_err(|error| wrong(&error))?;
        let servers = WebPkiServerVerifier::builder_with_provider(Arc::clone(&roots), Arc::clone(&provider));
        let servers = servers.build().map_err(|error| TlsError::invalid_content(&authority, error))?;
        check(&*servers, &chain, &name).map_err(|why| wrong(&why))?;
        let mismatch = |error: rustls::Error| {
            TlsError::invalid_content(
                &certificate,
                format!("cannot be used with the key in {}: {error}", key.display()),
            )
        };
        let private = pem::load_private_key(&key)?;
        let mut client = ClientConfig::builder_with_provider(Arc::clone(&provider))
            .with_protocol_versions(&[&TLS13])
            .map_err(|error| wrong(&error))?
            .with_webpki_verifier(servers)
            .with_client_auth_cert(chain.clone(), private.clone_key())
            .map_err(mismatch)?;
        // Disable session resumption: connections are long-lived, resuming would bypass a changed
        // certificate, and sessions are cached by server name, which is the same for all processes.
        client.resumption = Resumption::disabled();
        let server = |asks_all: bool| -> Result<TlsAcceptor, TlsError> {
            let verifier =
                WebPkiClientVerifier::builder_with_provider(Arc::clone(&roots), Arc::clone(&provider));
            let verifier = if asks_all { verifier } else { verifier.allow_unauthenticated() };
            let verifier = verifier.build().map_err(|error| TlsError::invalid_content(&authority, error))?;
            let mut config = ServerConfig::builder_with_provider(Arc::clone(&provider))
                .with_protocol_versions(&[&TLS13])
                .map_err(|error| wrong(&error))?
                .with_client_cert_verifier(verifier)
                .with_single_cert(chain.clone(), private.clone_key())
                .map_err(mismatch)?;
            config.session_storage = Arc::new(NoServerSessionStorage {});
            config.send_tls13_tickets = 0;
            Ok(TlsAcceptor::from(Arc::new(config)))
        };
        Ok(Keys {
            connector: TlsConnector::from(Arc::new(client)),
            members: server(true)?,
            anybody: server(false)?,
            name,
            ends: chain.first().and_then(pem::certificate_expiry),
        })
    }

    /// Returns the certificate's expiry time.
    pub(super) fn ends(&self) -> Option<SystemTime> {
        self.ends
    }

    /// Exports the certificate's expiry time on `/metrics`.
    pub(super) fn show_end(&self) {
        let since_epoch = self.ends.and_then(|ends| ends.duration_since(UNIX_EPOCH).ok());
        if let Some(gauge) = gauge() {
            gauge.set(since_epoch.map_or(0, |time| time.as_secs() as i64));
        }
    }
}

/// Returns the certificate expiry gauge, which is zero without a certificate.
pub(super) fn gauge() -> Option<&'static IntGauge> {
    static GAUGE: OnceLock<Option<IntGauge>> = OnceLock::new();
    let register = || {
        let help = "Unix time at which this process's cluster certificate expires; 0 without one";
        let gauge = IntGauge::new("sextant_cluster_certificate_end_seconds", help).ok()?;
        prometheus::register(Box::new(gauge.clone())).ok()?;
        Some(gauge)
    };
    GAUGE.get_or_init(register).as_ref()
}

/// Returns the crypto provider, preferring the cipher that is fastest on CPUs with AES instructions.
fn provider() -> CryptoProvider {
    use aws_lc_rs::cipher_suite::{
        TLS13_AES_128_GCM_SHA256, TLS13_AES_256_GCM_SHA384, TLS13_CHACHA20_POLY1305_SHA256,
    };
    let cipher_suites =
        vec![TLS13_AES_128_GCM_SHA256, TLS13_AES_256_GCM_SHA384, TLS13_CHACHA20_POLY1305_SHA256];
    CryptoProvider { cipher_suites, ..aws_lc_rs::default_provider() }
}

/// Checks that peers will accept the certificate.
fn check(
    servers: &dyn ServerCertVerifier,
    chain: &[CertificateDer<'static>],
    name: &ServerName<'_>,
) -> Result<(), String> {
    let Some((own, between)) = chain.split_first() else { return Err("holds no certificate".to_owned()) };
    match servers.verify_server_cert(own, between, name, &[], UnixTime::now()) {
        Ok(_) => Ok(()),
        Err(rustls::Error::InvalidCertificate(error)) => Err(match error {
            CertificateError::Expired | CertificateError::ExpiredContext { .. } => {
                "has expired, or its certificate authority has. Renew it: `sextant certs issue --renew`"
                    .to_owned()
            }
            // The CAs of different clusters have the same name but different keys, so a certificate from
            // another cluster is reported as having a bad signature.
            CertificateError::UnknownIssuer | CertificateError::BadSignature => {
                format!("was not issued by the authority in {CA_FILE} in the same folder")
            }
            CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. } => {
                format!(
                    "is not valid for the name {CERTIFICATE_DNS_NAME}, which every cluster certificate must have"
                )
            }
            other => other.to_string(),
        }),
        Err(error) => Err(error.to_string()),
    }
}
