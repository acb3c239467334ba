//! Remembers when the certificates that this process has loaded expire, and turns that into
//! [conditions](crate::conditions). A certificate counts from its loading on, so a renewed file that the
//! process has not loaded ends no warning.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Mutex, OnceLock, PoisonError};
use std::time::{Duration, SystemTime};

use x509_cert::Certificate;
use x509_cert::der::{DateTime, Decode};

use crate::conditions::{Condition, Kind};
use crate::pem;

const DAY_S: u64 = 86_400;
const HOUR_S: u64 = 3600;
/// A certificate is reported once it expires within this time, unless [`set_warning_hours`] has chosen another.
const SOON: Duration = Duration::from_secs(14 * DAY_S);

static WARNING_TIME: OnceLock<Duration> = OnceLock::new();

/// Sets how long before its expiry a certificate is reported. Only the first call has an effect.
pub fn set_warning_hours(hours: u16) {
    let _ = WARNING_TIME.set(Duration::from_secs(u64::from(hours) * HOUR_S));
}

/// What a process uses a file of certificates for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Purpose {
    /// The chain that it shows to other processes, and on its HTTP port.
    Cluster,
    /// The authorities of the other processes' certificates.
    ClusterAuthority,
    /// The chain that it shows to SQL clients.
    Clients,
    /// The authorities of SQL clients' certificates.
    ClientAuthority,
    /// The authorities with which a router verifies engines.
    EngineAuthority,
    /// The authorities with which a controller verifies the API server of Kubernetes.
    KubernetesAuthority,
}

impl Purpose {
    /// Names the certificate at `position` of its file.
    fn subject(self, position: usize) -> &'static str {
        match (self, position) {
            (Purpose::Cluster, 0) => "its certificate",
            (Purpose::Cluster, _) => "an issuer of its certificate",
            (Purpose::ClusterAuthority, _) => "the cluster's certificate authority",
            (Purpose::Clients, 0) => "its certificate for SQL clients",
            (Purpose::Clients, _) => "an issuer of its certificate for SQL clients",
            (Purpose::ClientAuthority, _) => "an authority for the certificates of SQL clients",
            (Purpose::EngineAuthority, _) => "an authority for the certificates of engines",
            (Purpose::KubernetesAuthority, _) => "an authority for the certificate of Kubernetes",
        }
    }
}

/// One loaded file.
#[derive(Debug)]
struct Loaded {
    path: String,
    at: SystemTime,
    /// The expiry, position and subject of each certificate, the first to expire first.
    ends: Vec<(SystemTime, usize, String)>,
}

static IN_USE: Mutex<BTreeMap<Purpose, Loaded>> = Mutex::new(BTreeMap::new());

/// Records that the process has just loaded the file at `path`, in place of any earlier one for `purpose`.
pub fn record_loaded(purpose: Purpose, path: &Path) {
    match Loaded::read(path) {
        Ok(loaded) => _ = IN_USE.lock().unwrap_or_else(PoisonError::into_inner).insert(purpose, loaded),
        // The file is being replaced, so the caller loads it again.
        Err(error) => tracing::warn!(%error, "cannot tell when the certificates expire"),
    }
}

/// Returns a condition for each loaded file with a certificate that has expired at `now`, or soon will.
pub(crate) fn conditions(now: SystemTime) -> Vec<Condition> {
    let in_use = IN_USE.lock().unwrap_or_else(PoisonError::into_inner);
    let warning = WARNING_TIME.get().copied().unwrap_or(SOON);
    in_use.iter().filter_map(|(purpose, loaded)| loaded.condition(*purpose, now, warning)).collect()
}

impl Loaded {
    fn read(path: &Path) -> Result<Loaded, pem::TlsError> {
        let mut parsed = Vec::new();
        for (position, der) in pem::load_certificates(path)?.iter().enumerate() {
            match Certificate::from_der(der) {
                Ok(certificate) => parsed.push((position, certificate)),
                Err(error) => {
                    tracing::warn!(file = %path.display(), position, %error, "cannot tell when a certificate expires");
                }
            }
        }
        let end = |of: &Certificate| of.tbs_certificate().validity().not_after.to_system_time();
        // An authority that was extended has the same name and key, and its earlier certificate may remain.
        let is_extended = |old: &Certificate| {
            parsed.iter().any(|(_, new)| {
                let (a, b) = (old.tbs_certificate(), new.tbs_certificate());
                end(new) > end(old)
                    && a.subject() == b.subject()
                    && a.subject_public_key_info() == b.subject_public_key_info()
            })
        };
        let mut ends: Vec<_> = parsed
            .iter()
            .filter(|(_, certificate)| !is_extended(certificate))
            .map(|(position, of)| (end(of), *position, of.tbs_certificate().subject().to_string()))
            .collect();
        ends.sort();
        Ok(Loaded { path: path.display().to_string(), at: SystemTime::now(), ends })
    }

    fn condition(&self, purpose: Purpose, now: SystemTime, warning: Duration) -> Option<Condition> {
        // A bundle of authorities often has some that expired long ago. They would hide one that is about to.
        let is_bundle = !matches!(purpose, Purpose::Cluster | Purpose::Clients)
            && self.ends.last().is_some_and(|(last, ..)| *last >= self.at);
        let is_unused = |ends: SystemTime| is_bundle && ends + SOON < self.at;
        let mut soon = self.ends.iter().filter(|(ends, ..)| *ends < now + warning && !is_unused(*ends));
        let (ends, position, name) = soon.next()?;
        let day = DateTime::from_system_time(*ends).ok()?;
        let day = format!("{}-{:02}-{:02}", day.year(), day.month(), day.day());
        let when = match ends.duration_since(now).map(|left| left.as_secs()) {
            Ok(left_s) if left_s < 2 * HOUR_S => format!("expires on {day}, within 2 hours"),
            Ok(left_s) if left_s < 2 * DAY_S => format!("expires on {day}, in {} hours", left_s / HOUR_S),
            Ok(left_s) => format!("expires on {day}, in {} days", left_s / DAY_S),
            Err(_) => format!("expired on {day}"),
        };
        let more = match soon.count() {
            0 => String::new(),
            count => format!(", and {count} more in that file"),
        };
        let what = format!("{} {when}: \"{name}\" in {}{more}", purpose.subject(*position), self.path);
        let since = ends.checked_sub(warning).map_or(self.at, |since| since.max(self.at));
        let for_s = now.duration_since(since).unwrap_or_default().as_secs();
        Some(Condition { kind: Kind::Certificate, what, for_s })
    }
}

#[cfg(test)]
mod tests {
    use rcgen::{CertificateParams, DnType, KeyPair, date_time_ymd};

    use super::*;

    /// Returns a certificate that expires on that day of January 2040.
    fn certificate(name: &str, key: &KeyPair, day: u8) -> String {
        let mut params = CertificateParams::default();
        params.distinguished_name.push(DnType::CommonName, name);
        params.not_after = date_time_ymd(2040, 1, day);
        params.self_signed(key).expect("a certificate").pem()
    }

    fn told(certificates: &[String], purpose: Purpose, day: u8) -> Option<String> {
        let file = tempfile::NamedTempFile::new().expect("a file");
        std::fs::write(&file, certificates.concat()).expect("written");
        let now =
            SystemTime::UNIX_EPOCH + Duration::from_secs(date_time_ymd(2040, 1, day).unix_timestamp() as u64);
        let condition = Loaded::read(file.path()).expect("read").condition(purpose, now, SOON);
        Some(condition?.what.replace(&file.path().display().to_string(), "FILE"))
    }

    #[test]
    fn the_first_certificate_of_a_chain_to_expire_is_named_two_weeks_before() {
        let key = KeyPair::generate().expect("a key");
        let chain = [certificate("own", &key, 30), certificate("issuer", &key, 20)];
        let on = |day| told(&chain, Purpose::Clients, day);
        let issuer = "an issuer of its certificate for SQL clients";
        assert_eq!(on(5), None);
        assert_eq!(on(7), Some(format!("{issuer} expires on 2040-01-20, in 13 days: \"CN=issuer\" in FILE")));
        let late = format!("{issuer} expired on 2040-01-20: \"CN=issuer\" in FILE, and 1 more in that file");
        assert_eq!(on(21), Some(late));
    }

    #[test]
    fn an_authority_that_expired_long_ago_counts_only_if_it_is_the_last() {
        let (key, mut params) = (KeyPair::generate().expect("a key"), CertificateParams::default());
        params.not_after = date_time_ymd(2020, 1, 1);
        let bundle = [params.self_signed(&key).expect("a certificate").pem(), certificate("next", &key, 20)];
        let on = |day| told(&bundle, Purpose::ClientAuthority, day);
        assert_eq!(on(1), None);
        assert!(on(10).is_some_and(|what| what.ends_with("\"CN=next\" in FILE")));
        assert!(told(&bundle[..1], Purpose::ClientAuthority, 1).is_some());
        assert!(told(&bundle, Purpose::Clients, 1).is_some());
    }

    #[test]
    fn an_authority_counts_until_one_with_its_name_and_key_lasts_longer() {
        let [key, other] = [(); 2].map(|()| KeyPair::generate().expect("a key"));
        let beside = |new| {
            told(&[certificate("ca", &key, 2), certificate("ca", new, 30)], Purpose::ClusterAuthority, 1)
        };
        assert_eq!(beside(&key), None);
        assert!(beside(&other).is_some());
    }
}
