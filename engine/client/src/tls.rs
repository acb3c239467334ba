//! TLS with libpq's modes of certificate verification.

use std::sync::Arc;

use rustls::crypto::aws_lc_rs;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::{ClientConfig, RootCertStore};
use sextant_node::sql_certificates::{Presented, ServerPolicy, identity, server_verifier};
use sha2::{Digest, Sha256, Sha384, Sha512};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use x509_cert::Certificate;
use x509_cert::der::Decode;

use crate::files::{self, unusable};
use crate::{ClientError, ClientResult, ConnectionOptions};

/// Returns the `sslmode` that applies.
pub(crate) fn mode(options: &ConnectionOptions) -> &str {
    let default = if options.get("sslrootcert") == Some("system") { "verify-full" } else { "prefer" };
    options.get("sslmode").unwrap_or(default)
}

/// Encrypts a connection whose server has agreed to that.
pub(crate) async fn handshake(
    stream: TcpStream,
    host: &str,
    options: &ConnectionOptions,
) -> ClientResult<TlsStream<TcpStream>> {
    let name = ServerName::try_from(host.to_owned())
        .map_err(|_| ClientError::Options(format!("\"{host}\" is not a host name")))?;
    // A slow file system must not stall the other sessions of this thread.
    let options = options.clone();
    let configuration = tokio::task::spawn_blocking(move || configuration(&options));
    let configuration = configuration.await.map_err(std::io::Error::other)??;
    Ok(TlsConnector::from(Arc::new(configuration)).connect(name, stream).await?)
}

fn read_certificates(path: &str) -> ClientResult<Vec<CertificateDer<'static>>> {
    // The parser's errors quote the file, which the role that named it may not read.
    let found = CertificateDer::pem_slice_iter(&files::read(path)?).collect::<Result<Vec<_>, _>>();
    let found = found.ok().filter(|found| !found.is_empty());
    found.ok_or_else(|| unusable(path, "it has no certificate in PEM format"))
}

fn configuration(options: &ConnectionOptions) -> ClientResult<ClientConfig> {
    let trusted = match options.get("sslrootcert") {
        Some("system") => Some(rustls_native_certs::load_native_certs().certs),
        Some(path) => Some(read_certificates(path)?),
        None if mode(options).starts_with("verify") => {
            return Err(ClientError::Options(format!(
                "sslmode={} needs sslrootcert, which is a file or \"system\"",
                mode(options)
            )));
        }
        None => None,
    };
    let provider = Arc::new(aws_lc_rs::default_provider());
    let verifier = Verifier { trusted, checks_name: mode(options) == "verify-full" };
    let builder = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .map_err(std::io::Error::other)?;
    let builder = builder.dangerous().with_custom_certificate_verifier(server_verifier(verifier));
    let Some(certificate) = options.get("sslcert") else { return Ok(builder.with_no_client_auth()) };
    let path = options.get("sslkey").unwrap_or(certificate);
    let key = PrivateKeyDer::from_pem_slice(&files::read(path)?)
        .map_err(|_| unusable(path, "it has no private key in PEM format that needs no passphrase"))?;
    let own = identity(read_certificates(certificate)?, key).map_err(|error| unusable(certificate, error))?;
    Ok(builder.with_client_cert_resolver(own))
}

/// Verifies as much of a server's certificate as the options ask for.
#[derive(Debug)]
struct Verifier {
    /// The certificates of `sslrootcert`. Without them, any certificate is accepted.
    trusted: Option<Vec<CertificateDer<'static>>>,
    checks_name: bool,
}

impl ServerPolicy for Verifier {
    fn check(&self, presented: &Presented<'_>, host: &ServerName<'_>) -> Result<(), rustls::Error> {
        let Some(trusted) = &self.trusted else { return Ok(()) };
        let mut roots = RootCertStore::empty();
        // A self-signed certificate is commonly listed as its own authority.
        if !trusted.iter().any(|root| root[..] == presented.certificate[..]) {
            roots.add_parsable_certificates(trusted.iter().cloned());
            presented.check_issuer(&roots)?;
        }
        if self.checks_name { presented.check_host(host, &roots) } else { Ok(()) }
    }
}

/// Computes the `tls-server-end-point` binding (RFC 5929): the certificate's hash, using its signature's hash algorithm, or
/// SHA-256 if that is too weak.
pub fn server_end_point(der: &[u8]) -> Option<Vec<u8>> {
    match Certificate::from_der(der).ok()?.signature_algorithm().oid.to_string().as_str() {
        // RSA with MD5, SHA-1 and SHA-256; ECDSA with SHA-1 and SHA-256.
        "1.2.840.113549.1.1.4"
        | "1.2.840.113549.1.1.5"
        | "1.2.840.113549.1.1.11"
        | "1.2.840.10045.4.1"
        | "1.2.840.10045.4.3.2" => Some(Sha256::digest(der).to_vec()),
        "1.2.840.113549.1.1.12" | "1.2.840.10045.4.3.3" => Some(Sha384::digest(der).to_vec()),
        "1.2.840.113549.1.1.13" | "1.2.840.10045.4.3.4" => Some(Sha512::digest(der).to_vec()),
        _ => None,
    }
}
