//! TLS for SQL clients: loads the certificate, key and authorities from PEM files, and reports the results of a handshake.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::SystemTime;

use rustls::crypto::{CryptoProvider, aws_lc_rs};
use rustls::pki_types::CertificateRevocationListDer;
use rustls::pki_types::pem::PemObject;
use rustls::{CipherSuite, ServerConfig, SupportedCipherSuite};
use sextant_node::pem;
pub use sextant_node::pem::TlsError;
use sextant_node::pem::read;
pub use sextant_node::sql_certificates::common_name;
use sextant_node::sql_certificates::optional_client_verifier;
use sextant_sql::TlsInfo;
use tokio_rustls::TlsAcceptor;
use x509_cert::Certificate;
use x509_cert::der::Decode;

use crate::wire::Wire;

/// The paths of the TLS files.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TlsFilePaths {
    /// The server's certificate, followed by any intermediate certificates.
    pub certificate: PathBuf,
    /// The server's private key.
    pub key: PathBuf,
    /// The certificate authorities trusted for client certificates.
    pub authorities: Option<PathBuf>,
    /// The certificate revocation list for client certificates.
    pub revoked: Option<PathBuf>,
}

/// The TLS configuration for new connections.
pub struct Tls {
    /// The acceptor that performs handshakes.
    pub acceptor: TlsAcceptor,
    /// The SCRAM channel binding data. It is `None` if the certificate's signature algorithm has no separate hash (Ed25519).
    pub binding: Option<Vec<u8>>,
    /// The certificate's expiry time.
    pub ends: Option<SystemTime>,
}

impl std::fmt::Debug for Tls {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Tls").field("ends", &self.ends).finish_non_exhaustive()
    }
}

impl TlsFilePaths {
    /// Returns all configured paths.
    pub fn paths(&self) -> impl Iterator<Item = &Path> {
        let further = self.authorities.iter().chain(&self.revoked);
        [&self.certificate, &self.key].into_iter().chain(further).map(PathBuf::as_path)
    }

    /// Loads the files into a TLS configuration.
    ///
    /// # Errors
    /// A file cannot be read, lacks the expected PEM content, or does not match the other files.
    pub fn load(&self) -> Result<Tls, TlsError> {
        let builder = ServerConfig::builder_with_provider(Arc::new(provider()))
            .with_safe_default_protocol_versions()
            .map_err(|error| TlsError::invalid_content(&self.certificate, error))?;
        let builder = match &self.authorities {
            None => builder.with_no_client_auth(),
            Some(path) => {
                // The pg_hba.conf rules decide which clients need a certificate.
                let verifier = optional_client_verifier(pem::load_root_store(path)?, self.revoked()?);
                builder.with_client_cert_verifier(
                    verifier.map_err(|error| TlsError::invalid_content(path, error))?,
                )
            }
        };
        let (config, first) =
            sextant_node::sql_startup::server_config(builder, &self.certificate, &self.key)?;
        let own = Certificate::from_der(&first).ok();
        Ok(Tls {
            binding: sextant_client::server_end_point(&first),
            ends: own.map(|own| own.tbs_certificate().validity().not_after.to_system_time()),
            acceptor: TlsAcceptor::from(config),
        })
    }

    fn revoked(&self) -> Result<Vec<CertificateRevocationListDer<'static>>, TlsError> {
        let Some(path) = &self.revoked else { return Ok(Vec::new()) };
        let lists: Result<Vec<_>, _> = CertificateRevocationListDer::pem_slice_iter(&read(path)?).collect();
        match lists {
            Ok(lists) if lists.is_empty() => {
                Err(TlsError::invalid_content(path, "holds no revocation list in PEM"))
            }
            lists => lists.map_err(|error| TlsError::invalid_content(path, error)),
        }
    }
}

/// Returns the crypto provider, with the fastest ciphers (AES-128) first.
fn provider() -> CryptoProvider {
    let mut provider = aws_lc_rs::default_provider();
    let is_cheap = |suite: &SupportedCipherSuite| {
        use CipherSuite::{
            TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
            TLS13_AES_128_GCM_SHA256,
        };
        matches!(
            suite.suite(),
            TLS13_AES_128_GCM_SHA256
                | TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256
                | TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256
        )
    };
    provider.cipher_suites.sort_by_key(|suite| !is_cheap(suite));
    provider
}

/// Returns the connection's TLS details for `pg_stat_ssl`.
#[must_use]
pub fn encryption_details(wire: &Wire) -> Option<TlsInfo> {
    let (version, suite) = wire.tls_version_and_cipher()?;
    let cipher = suite.as_str()?.replacen("TLS13_", "TLS_", 1);
    let names =
        wire.client_certificate().and_then(|der| Certificate::from_der(der).ok()).map(|certificate| {
            let signed = certificate.tbs_certificate();
            [signed.subject(), signed.issuer()]
                .map(|name| name.as_ref().iter().map(|part| format!("/{part}")).collect())
        });
    let bits = if cipher.contains("AES_128") { 128 } else { 256 };
    Some(TlsInfo { version: version.as_str()?.replace('_', "."), cipher, bits, names })
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `TlsFilePaths`")]
pub use self::TlsFilePaths as Files;
#[deprecated(since = "0.3.0", note = "renamed to `encryption_details`")]
pub use self::encryption_details as encryption;

#[cfg(test)]
mod tests {
    use rcgen::{
        CertificateParams, DnType, KeyPair, PKCS_ECDSA_P256_SHA256, PKCS_ECDSA_P384_SHA384, PKCS_ED25519,
    };
    use rustls::pki_types::CertificateDer;
    use sha2::{Digest, Sha256, Sha384};

    use super::*;

    /// Creates a directory with a certificate for `localhost` and its key.
    fn made(algorithm: &'static rcgen::SignatureAlgorithm) -> (tempfile::TempDir, TlsFilePaths, Vec<u8>) {
        let dir = tempfile::tempdir().expect("a folder");
        let key = KeyPair::generate_for(algorithm).expect("a key");
        let mut params = CertificateParams::new(["localhost".to_owned()]).expect("a name");
        params.distinguished_name.push(DnType::CommonName, "Änne");
        let certificate = params.self_signed(&key).expect("a certificate");
        let files = TlsFilePaths {
            certificate: dir.path().join("server.crt"),
            key: dir.path().join("server.key"),
            authorities: None,
            revoked: None,
        };
        std::fs::write(&files.certificate, certificate.pem()).expect("written");
        std::fs::write(&files.key, key.serialize_pem()).expect("written");
        (dir, files, certificate.der().to_vec())
    }

    #[test]
    fn passwords_are_bound_to_the_hash_of_the_certificate() {
        let (_dir, files, der) = made(&PKCS_ECDSA_P256_SHA256);
        let tls = files.load().expect("good files");
        assert_eq!(tls.binding, Some(Sha256::digest(&der).to_vec()));
        assert!(tls.ends.expect("an end") > SystemTime::now());
        assert_eq!(common_name(&CertificateDer::from(der)).as_deref(), Some("Änne"));
        let (_dir, files, der) = made(&PKCS_ECDSA_P384_SHA384);
        assert_eq!(files.load().expect("good files").binding, Some(Sha384::digest(&der).to_vec()));
        let (_dir, files, _) = made(&PKCS_ED25519);
        assert_eq!(files.load().expect("good files").binding, None);
    }

    /// The client offers the ciphers with longer keys first, as OpenSSL clients do, but the server's order
    /// must win.
    #[tokio::test]
    async fn the_cheapest_cipher_is_taken() {
        use rustls::crypto::aws_lc_rs::cipher_suite::{TLS13_AES_128_GCM_SHA256, TLS13_AES_256_GCM_SHA384};

        let (_dir, files, der) = made(&PKCS_ECDSA_P256_SHA256);
        let acceptor = files.load().expect("good files").acceptor;
        let mut roots = rustls::RootCertStore::empty();
        roots.add(CertificateDer::from(der)).expect("a certificate");
        let cipher_suites = vec![TLS13_AES_256_GCM_SHA384, TLS13_AES_128_GCM_SHA256];
        let provider = CryptoProvider { cipher_suites, ..aws_lc_rs::default_provider() };
        let client = rustls::ClientConfig::builder_with_provider(Arc::new(provider))
            .with_safe_default_protocol_versions()
            .expect("TLS 1.3")
            .with_root_certificates(roots)
            .with_no_client_auth();
        let (near, far) = tokio::io::duplex(1 << 16);
        let connector = tokio_rustls::TlsConnector::from(Arc::new(client));
        let name = "localhost".try_into().expect("a name");
        let (near, far) = tokio::join!(connector.connect(name, near), acceptor.accept(far));
        far.expect("accepted");
        let near = near.expect("connected");
        let taken = near.get_ref().1.negotiated_cipher_suite().expect("one");
        assert_eq!(taken.suite(), CipherSuite::TLS13_AES_128_GCM_SHA256);
    }

    #[test]
    fn what_is_wrong_with_a_file_is_said_with_its_name() {
        let (_dir, files, _) = made(&PKCS_ECDSA_P256_SHA256);
        let (_other, others, _) = made(&PKCS_ECDSA_P256_SHA256);
        let told = |files: TlsFilePaths| files.load().expect_err("refused").to_string();
        let missing = told(TlsFilePaths { key: "/nowhere/server.key".into(), ..files.clone() });
        assert!(missing.starts_with("cannot read /nowhere/server.key"), "{missing}");
        let mixed = told(TlsFilePaths { key: others.key, ..files.clone() });
        assert!(mixed.contains("server.crt") && mixed.contains("server.key"), "{mixed}");
        let swapped = told(TlsFilePaths { certificate: files.key.clone(), ..files.clone() });
        assert!(swapped.contains("server.key: holds no certificate"), "{swapped}");
        let no_list = told(TlsFilePaths {
            authorities: Some(files.certificate.clone()),
            revoked: Some(files.certificate.clone()),
            ..files
        });
        assert!(no_list.contains("revocation"), "{no_list}");
    }
}
