//! Generates certificates and keys with rcgen.

use std::path::Path;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use jiff::Timestamp;
use jiff::civil::Date;
use jiff::tz::Offset;
use rcgen::{
    BasicConstraints, Certificate, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose,
    IsCa, Issuer, KeyPair, KeyUsagePurpose,
};
use sextant_node::pem::TlsError;
use sextant_node::{cluster_transport, pem};

use super::{AUTHORITY_KEY, CertsError};

const DAY: Duration = Duration::from_secs(86_400);

/// Reads a private key from a PEM file.
pub(super) fn key(path: &Path) -> Result<KeyPair, CertsError> {
    Ok(KeyPair::from_pem(&String::from_utf8_lossy(&pem::read(path)?))?)
}

/// Creates a self-signed CA certificate.
pub(super) fn authority(key: &KeyPair, days: u16, now: SystemTime) -> Result<Certificate, CertsError> {
    Ok(authority_params(days, now)?.self_signed(key)?)
}

fn authority_params(days: u16, now: SystemTime) -> Result<CertificateParams, CertsError> {
    let mut params = params("Sextant cluster", Vec::new(), now, now + DAY * u32::from(days))?;
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    Ok(params)
}

/// Creates a key and a certificate for a process, signed by the CA in `dir`.
pub(super) fn process(
    dir: &Path,
    name: &str,
    hosts: Vec<String>,
    days: u16,
    now: SystemTime,
) -> Result<(Certificate, KeyPair), CertsError> {
    let signing = key(&dir.join(AUTHORITY_KEY))?;
    // Only the issuer's name and key identifier matter here, so the validity period is arbitrary.
    let issuer = Issuer::new(authority_params(1, now)?, signing);
    let authority = pem::load_certificates(&dir.join(cluster_transport::CA_FILE))?;
    let wanted = now + DAY * u32::from(days);
    let ends = authority.first().and_then(pem::certificate_expiry).map_or(wanted, |ends| ends.min(wanted));
    let names = std::iter::once(cluster_transport::CERTIFICATE_DNS_NAME.to_owned()).chain(hosts).collect();
    let mut params = params(name, names, now, ends)?;
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    params.extended_key_usages =
        vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
    params.use_authority_key_identifier_extension = true;
    let key = KeyPair::generate()?;
    Ok((params.signed_by(&key, &issuer)?, key))
}

/// Builds certificate parameters. Validity starts yesterday, to allow for clock skew, and ends at 00:00 on
/// the date of `ends`.
fn params(
    name: &str,
    hosts: Vec<String>,
    now: SystemTime,
    ends: SystemTime,
) -> Result<CertificateParams, CertsError> {
    let mut params = CertificateParams::new(hosts)?;
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, name);
    let midnight = |time: SystemTime| {
        let day = date(time);
        rcgen::date_time_ymd(day.year().into(), day.month() as u8, day.day() as u8)
    };
    (params.not_before, params.not_after) = (midnight(now - DAY), midnight(ends));
    Ok(params)
}

fn date(time: SystemTime) -> Date {
    let seconds = time.duration_since(UNIX_EPOCH).map_or(0, |time| time.as_secs());
    Offset::UTC.to_datetime(Timestamp::from_second(seconds as i64).unwrap_or(Timestamp::MAX)).date()
}

/// Returns the certificate's expiry date. The certificate expires at 00:00 on that date.
pub(super) fn last_day(path: &Path) -> Result<String, TlsError> {
    let ends = pem::load_certificates(path)?.first().and_then(pem::certificate_expiry);
    Ok(day(ends.unwrap_or(UNIX_EPOCH)))
}

/// Formats a time as a UTC date.
pub(crate) fn day(time: SystemTime) -> String {
    date(time).to_string()
}
