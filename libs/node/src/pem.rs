//! Reads certificates and keys from PEM files, with errors that name the file, and detects changed files.

use std::net::IpAddr;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use rustls::RootCertStore;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use x509_cert::Certificate;
use x509_cert::der::Decode;
use x509_cert::ext::pkix::SubjectAltName;
use x509_cert::ext::pkix::name::GeneralName;

/// An error in loading TLS files. The message names the file.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    /// A file cannot be read.
    #[error("cannot read {path}: {source}")]
    Read { path: PathBuf, source: std::io::Error },
    /// A file has invalid content.
    #[error("{path}: {cause}")]
    Content {
        path: PathBuf,
        /// A description of the problem.
        cause: String,
    },
}

impl TlsError {
    /// Creates an error for invalid content in `path`.
    pub fn invalid_content(path: &Path, cause: impl ToString) -> TlsError {
        TlsError::Content { path: path.to_owned(), cause: cause.to_string() }
    }
}

/// Reads a file.
///
/// # Errors
/// The file cannot be read.
pub fn read(path: &Path) -> Result<Vec<u8>, TlsError> {
    std::fs::read(path).map_err(|source| TlsError::Read { path: path.to_owned(), source })
}

/// Loads the certificate authorities in a file as trust roots.
///
/// # Errors
/// The file cannot be read or has invalid content.
pub fn load_root_store(path: &Path) -> Result<RootCertStore, TlsError> {
    let mut roots = RootCertStore::empty();
    for certificate in load_certificates(path)? {
        roots.add(certificate).map_err(|error| TlsError::invalid_content(path, error))?;
    }
    Ok(roots)
}

/// Loads the certificates in a file.
///
/// # Errors
/// The file cannot be read or contains no certificate.
pub fn load_certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    let found: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(&read(path)?).collect();
    match found {
        Ok(found) if found.is_empty() => {
            Err(TlsError::invalid_content(path, "holds no certificate in PEM format"))
        }
        found => found.map_err(|error| TlsError::invalid_content(path, error)),
    }
}

/// Loads the private key in a file.
///
/// # Errors
/// The file cannot be read or contains no key.
pub fn load_private_key(path: &Path) -> Result<PrivateKeyDer<'static>, TlsError> {
    PrivateKeyDer::from_pem_slice(&read(path)?).map_err(|error| {
        TlsError::invalid_content(
            path,
            format!("no private key in PEM format that can be read without a passphrase: {error}"),
        )
    })
}

/// Returns a certificate's expiry time, or `None` if it cannot be parsed.
#[must_use]
pub fn certificate_expiry(certificate: &CertificateDer<'_>) -> Option<SystemTime> {
    let certificate = Certificate::from_der(certificate).ok()?;
    Some(certificate.tbs_certificate().validity().not_after.to_system_time())
}

/// Returns the host names and IP addresses in a certificate's subjectAltName.
#[must_use]
pub fn subject_alt_names(certificate: &CertificateDer<'_>) -> Vec<String> {
    let Ok(certificate) = Certificate::from_der(certificate) else { return Vec::new() };
    let names = certificate.tbs_certificate().get_extension::<SubjectAltName>().ok().flatten();
    let host = |name: GeneralName| match name {
        GeneralName::DnsName(name) => Some(name.to_string()),
        GeneralName::IpAddress(bytes) => {
            let bytes = bytes.as_bytes();
            let v4 = <[u8; 4]>::try_from(bytes).map(IpAddr::from);
            Some(v4.or_else(|_| <[u8; 16]>::try_from(bytes).map(IpAddr::from)).ok()?.to_string())
        }
        _ => None,
    };
    names.into_iter().flat_map(|(_, names)| names.0).filter_map(host).collect()
}

/// A file's modification time, size and inode, for change detection.
pub type FileStamp = Option<(SystemTime, u64, u64)>;

/// Returns file metadata for change detection.
pub fn file_stamps<'a>(paths: impl IntoIterator<Item = &'a Path>) -> Vec<FileStamp> {
    let stamp = |path: &Path| {
        let found = std::fs::metadata(path).ok()?;
        Some((found.modified().ok()?, found.len(), found.ino()))
    };
    paths.into_iter().map(stamp).collect()
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `FileStamp`")]
pub use self::FileStamp as Stamp;
#[deprecated(since = "0.3.0", note = "renamed to `certificate_expiry`")]
pub use self::certificate_expiry as ends;
#[deprecated(since = "0.3.0", note = "renamed to `file_stamps`")]
pub use self::file_stamps as stamps;
#[deprecated(since = "0.3.0", note = "renamed to `load_certificates`")]
pub use self::load_certificates as certificates;
#[deprecated(since = "0.3.0", note = "renamed to `load_private_key`")]
pub use self::load_private_key as key;
#[deprecated(since = "0.3.0", note = "renamed to `load_root_store`")]
pub use self::load_root_store as authorities;
#[deprecated(since = "0.3.0", note = "renamed to `subject_alt_names`")]
pub use self::subject_alt_names as hosts;
