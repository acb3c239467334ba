//! What a client must show under each authentication method.
//!
//! Invariant: no method admits a client by default. A new one does not compile until it has an arm here.

use super::rules::options::Provider;
use super::rules::{ClientCertificate, Method, Rule};

/// The exchange in which a client proves that it knows the password.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Exchange {
    Scram,
    /// MD5 if the role has an MD5 hash, and otherwise SCRAM.
    Md5OrScram,
    Cleartext,
}

/// The secret that a client must have.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Secret<'a> {
    None,
    Password(Exchange),
    Provider(&'a Provider),
}

/// What a client must show to be admitted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Proof<'a> {
    pub(super) secret: Secret<'a>,
    pub(super) certificate: ClientCertificate,
}

impl<'a> Proof<'a> {
    pub(super) const NOTHING: Proof<'a> = Proof { secret: Secret::None, certificate: ClientCertificate::Any };

    /// Returns what a rule asks for, or `None` if it admits no client.
    #[deny(clippy::wildcard_enum_match_arm, clippy::match_wildcard_for_single_variants)]
    pub(super) fn required_by(rule: &'a Rule) -> Option<Proof<'a>> {
        let with = |secret| Some(Proof { secret, certificate: rule.certificate });
        if let Some(provider) = &rule.provider {
            return with(Secret::Provider(provider));
        }
        match rule.method {
            Method::Trust => with(Secret::None),
            Method::Scram => with(Secret::Password(Exchange::Scram)),
            Method::Md5 => with(Secret::Password(Exchange::Md5OrScram)),
            Method::Password => with(Secret::Password(Exchange::Cleartext)),
            Method::Certificate => {
                Some(Proof { secret: Secret::None, certificate: ClientCertificate::Named })
            }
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
        let shows_nothing = |line: &str| {
            let rules = crate::auth::rules::parse(line).expect("a valid rule");
            rules.iter().next().and_then(Proof::required_by).map(|proof| proof == Proof::NOTHING)
        };
        assert_eq!(shows_nothing("host all all all trust"), Some(true));
        assert_eq!(
            (shows_nothing("host all all all reject"), shows_nothing("local all all peer")),
            (None, None)
        );
        let token = "issuer=https://id.example audience=db scope=a";
        let others = ["scram-sha-256", "md5", "password", "cert", "ldap ldapserver=a ldapprefix=cn="]
            .map(str::to_owned);
        for method in others.into_iter().chain([format!("jwt {token}"), format!("oauth {token}")]) {
            assert_eq!(shows_nothing(&format!("hostssl all all all {method}")), Some(false), "{method}");
        }
    }
}
