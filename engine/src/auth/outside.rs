//! What the requests to identity providers and directories have in common: their time limit, and the verification of the server.

use std::path::PathBuf;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{ClientConfig, RootCertStore};
use sextant_node::pem;
use sextant_node::sql_certificates::{Presented, ServerPolicy, server_verifier};

/// The time limit for one server.
pub(super) const TIMEOUT: Duration = Duration::from_secs(5);

static SYSTEM_AUTHORITIES: LazyLock<Arc<RootCertStore>> = LazyLock::new(|| {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    Arc::new(roots)
});

/// Accepts the certificates that OpenSSL's clients do, because company directories often have old or self-signed ones.
#[derive(Debug)]
struct Trusted {
    listed: Vec<CertificateDer<'static>>,
    roots: Arc<RootCertStore>,
}

impl ServerPolicy for Trusted {
    fn check(&self, presented: &Presented<'_>, host: &ServerName<'_>) -> Result<(), rustls::Error> {
        if !self.listed.iter().any(|listed| listed[..] == presented.certificate[..]) {
            presented.check_issuer(&self.roots)?;
        }
        presented.check_host(host, &self.roots)
    }
}

/// Returns a configuration that verifies servers against the authorities in a file, or else against the system's.
pub(super) async fn client_tls(authorities: Option<PathBuf>) -> Result<Arc<ClientConfig>, String> {
    let load = move || {
        let trusted = match authorities {
            Some(path) => {
                let listed = pem::load_certificates(&path).map_err(|error| error.to_string())?;
                let mut roots = RootCertStore::empty();
                roots.add_parsable_certificates(listed.iter().cloned());
                Trusted { listed, roots: Arc::new(roots) }
            }
            None => Trusted { listed: Vec::new(), roots: Arc::clone(&SYSTEM_AUTHORITIES) },
        };
        let builder =
            ClientConfig::builder_with_provider(Arc::new(rustls::crypto::aws_lc_rs::default_provider()));
        let builder = builder.with_safe_default_protocol_versions().map_err(|error| error.to_string())?;
        let builder = builder.dangerous().with_custom_certificate_verifier(server_verifier(trusted));
        Ok(Arc::new(builder.with_no_client_auth()))
    };
    tokio::task::spawn_blocking(load).await.map_err(|error| error.to_string())?
}

/// Describes an error together with its causes, which name the refused connection or certificate.
pub(super) fn causes(error: &dyn std::error::Error) -> String {
    let all = std::iter::successors(Some(error), |error| error.source());
    all.map(ToString::to_string).collect::<Vec<_>>().join(": ")
}
