//! What a client must show under each authentication method.
//!
//! Invariant: no method admits a client by default. A new one does not compile until it has an arm here.

use super::rules::{ClientCertificate, Method};

/// The exchange in which a client proves that it knows the password.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Exchange {
    Scram,
    /// MD5 if the role has an MD5 hash, and otherwise SCRAM.
    Md5OrScram,
    Cleartext,
}

/// What a client must show to be admitted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Proof {
    pub(super) password: Option<Exchange>,
    pub(super) certificate: ClientCertificate,
}

impl Proof {
    /// Returns what a rule asks for, or `None` if it admits no client.
    #[deny(clippy::wildcard_enum_match_arm, clippy::match_wildcard_for_single_variants)]
    pub(super) fn required_by(method: Method, certificate: ClientCertificate) -> Option<Proof> {
        let password = |exchange| Some(Proof { password: Some(exchange), certificate });
        match method {
            Method::Trust => Some(Proof { password: None, certificate }),
            Method::Scram => password(Exchange::Scram),
            Method::Md5 => password(Exchange::Md5OrScram),
            Method::Password => password(Exchange::Cleartext),
            Method::Certificate => Some(Proof { password: None, certificate: ClientCertificate::Named }),
            // The exchange cannot prove which user of the operating system has connected.
            Method::Reject | Method::Peer => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_trust_admits_a_client_that_shows_nothing() {
        let nothing = Proof { password: None, certificate: ClientCertificate::Any };
        let required = |method| Proof::required_by(method, ClientCertificate::Any);
        assert_eq!(required(Method::Trust), Some(nothing));
        assert_eq!((required(Method::Reject), required(Method::Peer)), (None, None));
        for method in [Method::Scram, Method::Md5, Method::Password, Method::Certificate] {
            assert!(required(method).is_some_and(|proof| proof != nothing), "{method:?}");
        }
    }
}
