//! Certificates of SQL connections. Unlike those of the web, and as in PostgreSQL, they may have X.509
//! version 1, and may name their host only in the common name.

#[cfg(test)]
mod tests;
mod verifiers;
mod version1;

use std::net::IpAddr;
use std::sync::Arc;

use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::crypto::aws_lc_rs;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{Error, RootCertStore};
pub use verifiers::{ServerPolicy, optional_client_verifier, server_verifier};
use version1::{algorithms, as_version_3};
use x509_cert::Certificate;
use x509_cert::der::Decode;

use crate::pem;

/// Pairs a certificate and its intermediates with the private key, for a server or a client to present.
///
/// # Errors
/// The key is invalid, or does not belong to the certificate.
pub fn identity(
    chain: Vec<CertificateDer<'static>>,
    key: PrivateKeyDer<'static>,
) -> Result<Arc<SingleCertAndKey>, Error> {
    let own = as_version_3(chain.first().ok_or(Error::NoCertificatesPresented)?).into_owned();
    let checked = CertifiedKey::from_der(vec![own], key, &aws_lc_rs::default_provider())?;
    Ok(Arc::new(CertifiedKey::new(chain, checked.key).into()))
}

/// Returns a certificate's common name, unless it has a NUL byte, at which other software would truncate it.
#[must_use]
pub fn common_name(certificate: &CertificateDer<'_>) -> Option<String> {
    let certificate = Certificate::from_der(certificate).ok()?;
    let name = certificate.tbs_certificate().subject().common_name().ok()??;
    Some(name.value().into_owned()).filter(|name| !name.contains('\0'))
}

/// The certificates that a server has presented.
#[derive(Debug)]
pub struct Presented<'a> {
    pub certificate: &'a CertificateDer<'a>,
    pub intermediates: &'a [CertificateDer<'a>],
    pub now: UnixTime,
}

impl Presented<'_> {
    /// Whether the certificate is for the same key as `other`.
    #[must_use]
    pub fn has_key_of(&self, other: &CertificateDer<'_>) -> bool {
        let key = |certificate: &CertificateDer<'_>| {
            ParsedCertificate::try_from(&as_version_3(certificate))
                .ok()
                .map(|parsed| parsed.subject_public_key_info())
        };
        key(self.certificate).is_some_and(|own| Some(own) == key(other))
    }

    /// Checks that the certificate is valid now, and that one of `roots` has issued it.
    ///
    /// # Errors
    /// Either is not the case.
    pub fn check_issuer(&self, roots: &RootCertStore) -> Result<(), Error> {
        let certificate = as_version_3(self.certificate);
        let parsed = ParsedCertificate::try_from(&certificate)?;
        verify_server_cert_signed_by_trust_anchor(
            &parsed,
            roots,
            self.intermediates,
            self.now,
            algorithms().all,
        )
    }

    /// Checks that the certificate is for `host`. As in libpq, the common name counts if there is no alternative
    /// name of the host's kind.
    ///
    /// # Errors
    /// The certificate is for other hosts.
    pub fn check_host(&self, host: &ServerName<'_>, roots: &RootCertStore) -> Result<(), Error> {
        let certificate = as_version_3(self.certificate);
        let Err(mismatch) = verify_server_name(&ParsedCertificate::try_from(&certificate)?, host) else {
            return Ok(());
        };
        let (host, is_address) = (host.to_str(), matches!(host, ServerName::IpAddress(_)));
        let is_same_kind = |name: &String| name.parse::<IpAddr>().is_ok() == is_address;
        let matches = |name: String| match name.strip_prefix("*.").zip(host.split_once('.')) {
            Some((domain, (_, of_host))) => !is_address && domain.eq_ignore_ascii_case(of_host),
            None => name.eq_ignore_ascii_case(&host),
        };
        let is_named = !pem::subject_alt_names(self.certificate).iter().any(is_same_kind)
            && common_name(self.certificate).is_some_and(matches);
        if is_named && !self.has_name_constraints(roots) { Ok(()) } else { Err(mismatch) }
    }

    /// Whether an authority may be limited to certain names. Such limits are checked only for alternative names.
    fn has_name_constraints(&self, roots: &RootCertStore) -> bool {
        let mut between = RootCertStore::empty();
        between.add_parsable_certificates(self.intermediates.iter().cloned());
        roots.roots.iter().chain(&between.roots).any(|authority| authority.name_constraints.is_some())
    }
}
