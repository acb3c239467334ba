//! The `name=value` options of a rule, and the settings of the methods that ask an identity provider.

use std::collections::BTreeMap;
use std::path::PathBuf;

use reqwest::Url;

use super::ClientCertificate;
use super::ldap::LdapRule;
use super::words::Word;

const DISCOVERY_PATH: &str = "/.well-known/openid-configuration";
const TOKEN_OPTIONS: [&str; 8] =
    ["issuer", "audience", "scope", "identity_claim", "claims", "jwks_file", "jwks_url", "jwks_ca_file"];

/// A method that asks an identity provider or a directory.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::auth) enum Provider {
    /// `jwt`: the password is a token.
    Jwt(TokenRule),
    /// `oauth`: the token comes in a SASL exchange.
    Oauth(TokenRule),
    Ldap(LdapRule),
}

impl Provider {
    pub(in crate::auth) fn method_name(&self) -> &'static str {
        match self {
            Provider::Jwt(_) => "jwt",
            Provider::Oauth(_) => "oauth",
            Provider::Ldap(_) => "ldap",
        }
    }
}

/// What a token must say.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::auth) struct TokenRule {
    pub(in crate::auth) issuer: String,
    /// The address of the issuer's discovery document, as clients are told it. It keeps a final slash of the issuer, which libpq checks.
    pub(in crate::auth) discovery: String,
    /// `$volume` in it stands for the volume's name.
    pub(in crate::auth) audience: String,
    /// The required scopes, separated by spaces.
    pub(in crate::auth) scope: String,
    pub(in crate::auth) identity_claim: String,
    /// The claims that the session keeps.
    pub(in crate::auth) claims: Vec<String>,
    pub(in crate::auth) keys: KeySource,
}

/// Where an issuer's keys are. Relative paths start at the folder of the rules.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::auth) enum KeySource {
    File(PathBuf),
    Url { url: Url, authorities: Option<PathBuf> },
    Discovery { url: Url, issuer: String, authorities: Option<PathBuf> },
}

/// The options that have not been interpreted yet. The last value of a name counts.
pub(super) struct Options<'a>(BTreeMap<&'a str, &'a str>);

impl<'a> Options<'a> {
    pub(super) fn parse(words: impl Iterator<Item = &'a Word>) -> Result<Options<'a>, String> {
        let (mut options, mut last) = (BTreeMap::new(), "");
        for word in words {
            let (name, value) = word.text.split_once('=').ok_or_else(|| match last {
                // The word may be a part of the password.
                "ldapbindpasswd" => "a value with a space or a comma must be in double quotes".to_owned(),
                _ => format!("authentication option not in name=value format: {}", word.text),
            })?;
            options.insert(name, value);
            last = name;
        }
        Ok(Options(options))
    }

    pub(super) fn take(&mut self, name: &str) -> Option<&'a str> {
        self.0.remove(name)
    }

    /// Returns the options for `pg_hba_file_rules`, except for those about client certificates.
    pub(super) fn shown(&self) -> Vec<String> {
        let listed = self.0.iter().filter(|(name, _)| !name.starts_with("client"));
        let show = |(name, value): (&&str, &&str)| match *name {
            "ldapbindpasswd" => format!("{name}=********"),
            _ => format!("{name}={value}"),
        };
        listed.map(show).collect()
    }

    /// Fails if an option is left.
    pub(super) fn finish(self) -> Result<(), String> {
        let Some(name) = self.0.into_keys().next() else { return Ok(()) };
        let methods = match name {
            "map" => "cert, peer, jwt and oauth",
            _ if TOKEN_OPTIONS.contains(&name) => "jwt and oauth",
            _ if super::ldap::OPTIONS.contains(&name) => "ldap",
            "validator" | "delegate_ident_mapping" => {
                return Err(format!(
                    "authentication option \"{name}\" is not supported, because the validator is built in: give audience and map instead"
                ));
            }
            _ => return Err(format!("unrecognized authentication option name: \"{name}\"")),
        };
        Err(format!("authentication option \"{name}\" is only valid for authentication methods {methods}"))
    }

    /// Returns the client certificate that the rule requires. The method `cert` implies `clientcert=verify-full`.
    pub(super) fn take_certificate(
        &mut self,
        is_cert: bool,
        kind: &str,
    ) -> Result<ClientCertificate, String> {
        if let Some(other) = self.take("clientname").filter(|name| *name != "CN") {
            return Err(format!(
                "clientname \"{other}\" is not supported; only the common name (CN) is checked"
            ));
        }
        match self.take("clientcert") {
            None if is_cert => Ok(ClientCertificate::Named),
            None => Ok(ClientCertificate::Any),
            Some(_) if kind != "hostssl" => {
                Err("clientcert can only be configured for \"hostssl\" rows".to_owned())
            }
            Some("verify-full") => Ok(ClientCertificate::Named),
            Some("verify-ca") if is_cert => {
                Err("clientcert only accepts \"verify-full\" when using \"cert\" authentication".to_owned())
            }
            Some("verify-ca") => Ok(ClientCertificate::Signed),
            Some(other) => Err(format!("invalid value for clientcert: \"{other}\"")),
        }
    }

    /// Returns the settings of `method`, which is `jwt` or `oauth`.
    pub(super) fn take_token_rule(&mut self, method: &str) -> Result<TokenRule, String> {
        let missing =
            |name| format!("authentication method \"{method}\" requires argument \"{name}\" to be set");
        let mut required =
            |name| self.take(name).filter(|value| !value.is_empty()).ok_or_else(|| missing(name));
        let (given, audience) = (required("issuer")?, required("audience")?);
        let (issuer, discovery) = split_issuer(given);
        let scope = match self.take("scope") {
            None if method == "oauth" => return Err(missing("scope")),
            scope => scope.unwrap_or_default(),
        };
        let authorities = self.take("jwks_ca_file").map(PathBuf::from);
        let keys = match (self.take("jwks_file"), self.take("jwks_url")) {
            (Some(path), None) if authorities.is_none() => KeySource::File(path.into()),
            (Some(_), _) => {
                return Err("cannot use jwks_file together with jwks_url or jwks_ca_file".to_owned());
            }
            (None, Some(url)) => KeySource::Url { url: key_url(url)?, authorities },
            (None, None) => {
                let url = key_url(&discovery.replace("//.well-known/", "/.well-known/"))
                    .map_err(|why| format!("{why}; correct issuer, or set jwks_file or jwks_url"))?;
                KeySource::Discovery { url, issuer: issuer.clone(), authorities }
            }
        };
        let claims =
            self.take("claims").unwrap_or_default().split([',', ' ']).filter(|name| !name.is_empty());
        Ok(TokenRule {
            issuer,
            discovery,
            audience: audience.to_owned(),
            scope: scope.to_owned(),
            identity_claim: self.take("identity_claim").unwrap_or("sub").to_owned(),
            claims: claims.map(str::to_owned).collect(),
            keys,
        })
    }
}

/// Returns the issuer and the address of its discovery document. As in PostgreSQL, the option may give either.
fn split_issuer(given: &str) -> (String, String) {
    match given.split_once("/.well-known/") {
        // RFC 8414 puts the well-known name before the issuer's path, and OpenID Connect after it.
        Some((before, rest)) => {
            (format!("{before}{}", rest.find('/').map_or("", |at| &rest[at..])), given.to_owned())
        }
        None => (given.to_owned(), format!("{given}{DISCOVERY_PATH}")),
    }
}

pub(in crate::auth) fn is_loopback(url: &Url) -> bool {
    let host = url.host_str().unwrap_or_default().trim_matches(['[', ']']);
    host == "localhost" || host.parse::<std::net::IpAddr>().is_ok_and(|address| address.is_loopback())
}

/// Parses an address from which keys may be fetched.
pub(in crate::auth) fn key_url(text: &str) -> Result<Url, String> {
    let url = Url::parse(text).ok();
    url.filter(|url| url.scheme() == "https" || url.scheme() == "http" && is_loopback(url))
        .ok_or_else(|| format!("keys are fetched only over HTTPS, and {text:?} is not such an address"))
}

#[cfg(test)]
mod tests {
    use super::super::parse;
    use super::super::shown::hba_file_rules;
    use super::*;

    #[test]
    fn the_issuer_may_be_its_discovery_document() {
        let issuer = |given| split_issuer(given).0;
        assert_eq!(
            split_issuer("https://a.example/").1,
            "https://a.example//.well-known/openid-configuration"
        );
        assert_eq!(issuer("https://a.example/"), "https://a.example/");
        assert_eq!(issuer("https://a.example/t/.well-known/openid-configuration"), "https://a.example/t");
        assert_eq!(
            issuer("https://a.example/.well-known/oauth-authorization-server/t"),
            "https://a.example/t"
        );
    }

    #[test]
    fn incomplete_and_unsafe_rules_are_refused() {
        for (rule, cause) in [
            ("jwt issuer=https://a.example", "requires argument \"audience\""),
            ("jwt issuer=https://a.example audience=\"\"", "requires argument \"audience\""),
            ("oauth issuer=https://a.example audience=db", "requires argument \"scope\""),
            ("jwt issuer=http://a.example audience=db", "only over HTTPS"),
            ("jwt issuer=a audience=db jwks_url=http://localhost.a.example/", "only over HTTPS"),
            ("oauth issuer=https://a.example audience=db scope=a validator=v", "the validator is built in"),
            ("md5 issuer=a", "only valid for authentication methods jwt and oauth"),
            ("ldap ldapserver=a ldapprefix=cn= map=m", "only valid for authentication methods cert"),
            ("ldap ldapbasedn=dc=a", "requires argument \"ldapserver\""),
            ("ldap ldapserver=a", "requires argument \"ldapbasedn\", \"ldapprefix\", or \"ldapsuffix\""),
            ("ldap ldapserver=a ldapprefix=cn= ldapbasedn=dc=a", "cannot mix options"),
            ("ldap ldapserver=a ldapbasedn=dc=a ldapsearchfilter=(uid=x)", "must contain $username"),
            ("ldap ldapurl=http://a/", "unsupported LDAP URL scheme"),
            ("ldap ldapserver=a ldapbindpasswd=open sesame", "must be in double quotes"),
        ] {
            let found = parse(&format!("host all all all {rule}")).expect_err(rule).remove(0).cause;
            assert!(found.contains(cause), "{rule}: {found}");
        }
    }

    #[test]
    fn a_bind_password_is_not_shown() {
        let rule = "host all all all ldap ldapserver=a ldapbasedn=dc=a ldapbinddn=cn=b ldapbindpasswd=secret";
        let shown = hba_file_rules(rule).remove(0).rule.expect("a valid rule");
        assert_eq!(shown.method, "ldap");
        assert_eq!(
            shown.options,
            ["ldapbasedn=dc=a", "ldapbinddn=cn=b", "ldapbindpasswd=********", "ldapserver=a"]
        );
    }
}
