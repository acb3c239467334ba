//! Parses the lines of pg_hba.conf into rules, with PostgreSQL's error messages.

use std::fmt;
use std::fmt::{Display, Formatter};

use super::ldap::LdapRule;
use super::options::{Options, Provider};
use super::words::{Field, Word, lines};
use super::{AddressPattern, ConnectionType, LocalClients, Method, Network, Rule, Rules};

/// An invalid line of pg_hba.conf.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HbaParseError {
    /// The line number.
    pub line: usize,
    /// The error message.
    pub cause: String,
}

impl Display for HbaParseError {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "line {}: {}", self.line, self.cause)
    }
}

/// Parses the whole file.
///
/// # Errors
/// One entry for each invalid line. A file without rules is also an error, because it would reject every client.
pub fn parse(text: &str) -> Result<Rules, Vec<HbaParseError>> {
    let (mut rules, mut mistakes) = (Vec::new(), Vec::new());
    for (line, fields) in lines(text) {
        match rule(line, &fields) {
            Ok(rule) => rules.push(rule),
            Err(cause) => mistakes.push(HbaParseError { line, cause }),
        }
    }
    if rules.is_empty() && mistakes.is_empty() {
        mistakes.push(HbaParseError { line: 1, cause: "contains no entries".to_owned() });
    }
    if mistakes.is_empty() { Ok(Rules(rules)) } else { Err(mistakes) }
}

/// Parses the fields of one line into a rule.
pub(super) fn rule(line: usize, fields: &[Field]) -> Result<Rule, String> {
    if let Some(file) = fields.iter().flatten().find_map(|word| word.strip_unquoted_prefix('@')) {
        return Err(format!(
            "names in another file (\"@{file}\") are not supported: list the names in the rule itself"
        ));
    }
    let mut fields = fields.iter();
    let mut field = |missing: &str| fields.next().ok_or_else(|| format!("end-of-line before {missing}"));
    let kind = one(field("connection type")?, "connection type")?.text.as_str();
    let connections = match kind {
        "local" | "localowner" | "hostgssenc" => ConnectionType::None,
        "host" | "hostnogssenc" => ConnectionType::All,
        "hostssl" => ConnectionType::Encrypted,
        "hostnossl" => ConnectionType::Plain,
        other => return Err(format!("invalid connection type \"{other}\"")),
    };
    let local_clients = match kind {
        "local" => LocalClients::All,
        "localowner" => LocalClients::Owners,
        _ => LocalClients::None,
    };
    let (databases, users) = (field("database specification")?, field("role specification")?);
    let addresses = match kind {
        "local" | "localowner" => AddressPattern::All,
        _ => {
            let word = one(field("IP address specification")?, "host address")?;
            match &*word.text {
                _ if word.is("all") => AddressPattern::All,
                _ if word.is("samehost") => AddressPattern::SameHost,
                _ if word.is("samenet") => AddressPattern::SameNet,
                text if text.contains('/') => AddressPattern::Network(Network::parse(text)?),
                text if text.parse::<std::net::IpAddr>().is_ok() => {
                    let mask = one(field("netmask specification")?, "netmask")?;
                    AddressPattern::Network(Network::parse_with_mask(text, &mask.text)?)
                }
                name => {
                    return Err(format!("host names are not supported, and \"{name}\" is not an IP address"));
                }
            }
        }
    };
    let name = one(field("authentication method")?, "authentication type")?.text.as_str();
    let method = method(name, kind)?;
    let mut options = Options::parse(fields.flatten())?;
    let shown_options = options.shown();
    let certificate = options.take_certificate(method == Method::Certificate, kind)?;
    let provider = match name {
        "jwt" => Some(Provider::Jwt(options.take_token_rule(name)?)),
        "oauth" => Some(Provider::Oauth(options.take_token_rule(name)?)),
        "ldap" => Some(Provider::Ldap(LdapRule::take_from(&mut options)?)),
        _ => None,
    };
    let map = matches!(name, "cert" | "peer" | "jwt" | "oauth").then(|| options.take("map")).flatten();
    options.finish()?;
    Ok(Rule {
        line,
        connections,
        local_clients,
        databases: databases.clone(),
        users: users.clone(),
        addresses,
        method,
        provider,
        map: map.map(str::to_owned),
        shown_options,
        certificate,
    })
}

fn one<'a>(field: &'a Field, what: &str) -> Result<&'a Word, String> {
    match field.as_slice() {
        [word] => Ok(word),
        _ => Err(format!("multiple values specified for {what}")),
    }
}

fn method(name: &str, kind: &str) -> Result<Method, String> {
    let method = match name {
        "trust" => Method::Trust,
        "reject" | "jwt" | "oauth" | "ldap" => Method::Reject,
        "scram-sha-256" => Method::Scram,
        "md5" => Method::Md5,
        "password" => Method::Password,
        "cert" => Method::Certificate,
        "peer" => Method::Peer,
        "ident" | "gss" | "sspi" | "radius" | "pam" | "bsd" => {
            return Err(format!(
                "authentication method \"{name}\" is not supported; the supported methods are trust, reject, scram-sha-256, md5, password, cert, peer, jwt, oauth and ldap"
            ));
        }
        other => return Err(format!("invalid authentication method \"{other}\"")),
    };
    match (method, kind) {
        (Method::Peer, kind) if !matches!(kind, "local" | "localowner") => {
            Err("peer authentication is only supported on local sockets".to_owned())
        }
        (Method::Certificate, kind) if kind != "hostssl" => {
            Err("cert authentication is only supported on hostssl connections".to_owned())
        }
        _ => Ok(method),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::super::ClientCertificate;
    use super::*;

    #[test]
    fn the_file_that_postgres_comes_with_is_good() {
        let text = "\
# TYPE  DATABASE        USER            ADDRESS                 METHOD
# \"local\" is for Unix domain socket connections only
local   all             postgres                                peer
local   all             all                                     peer
# IPv4 local connections:
host    all             all             127.0.0.1/32            scram-sha-256
# IPv6 local connections:
host    all             all             ::1/128                 scram-sha-256
local   replication     all                                     peer
host    replication     all             127.0.0.1/32            scram-sha-256
host    replication     all             ::1/128                 scram-sha-256
";
        let rules = parse(text).expect("good");
        let lines: Vec<(usize, Method)> = rules.iter().map(|rule| (rule.line, rule.method)).collect();
        assert_eq!(lines[..3], [(3, Method::Peer), (4, Method::Peer), (6, Method::Scram)]);
        assert_eq!(lines.len(), 7);
    }

    #[test]
    fn options_say_what_a_certificate_must_be() {
        let of = |line: &str| parse(line).map(|rules| rules.0[0].certificate);
        assert_eq!(of("hostssl all all all cert"), Ok(ClientCertificate::Named));
        assert_eq!(of("hostssl all all all md5 clientcert=verify-ca"), Ok(ClientCertificate::Signed));
        assert_eq!(of("hostssl all all all trust clientcert=verify-full"), Ok(ClientCertificate::Named));
    }

    #[test]
    fn every_mistake_is_named_with_its_line() {
        let text = "host all all all trust\nhots all all all trust\n\nhost all\nhost all all 10.0.0.1 trust\n\
            host all all db.example.com trust\nhost all all all krb5\nhost all all all cert\nhost all all all pam x=1\n\
            host all all 1.1.1.1/8,2.2.2.2/8 trust\nhost all all all trust clientcert=verify-ca\n\
            hostssl all all all md5 map=m\nhost all all all trust what\nhost all @admins all md5";
        let mistakes = parse(text).expect_err("wrong");
        let told: Vec<String> = mistakes.iter().map(ToString::to_string).collect();
        let expected = [
            "line 2: invalid connection type \"hots\"",
            "line 4: end-of-line before role specification",
            "line 5: invalid IP mask \"trust\"",
            "line 6: host names are not supported, and \"db.example.com\" is not an IP address",
            "line 7: invalid authentication method \"krb5\"",
            "line 8: cert authentication is only supported on hostssl connections",
            "line 9: authentication method \"pam\" is not supported; the supported methods are trust, reject, scram-sha-256, md5, password, \
             cert, peer, jwt, oauth and ldap",
            "line 10: multiple values specified for host address",
            "line 11: clientcert can only be configured for \"hostssl\" rows",
            "line 12: authentication option \"map\" is only valid for authentication methods cert, peer, jwt and oauth",
            "line 13: authentication option not in name=value format: what",
            "line 14: names in another file (\"@admins\") are not supported: list the names in the rule itself",
        ];
        assert_eq!(told, expected);
        assert_eq!(parse("# nothing\n").expect_err("empty")[0].cause, "contains no entries");
    }

    proptest! {
        #[test]
        fn no_text_panics(text in "((host|local|hostssl|all|trust|md5|::1/9|1.2.3.4|,|\"|#|\\\\|\r|\n|=|\\+a) ?){0,30}") {
            if let Ok(rules) = parse(&text) {
                prop_assert!(rules.iter().count() > 0);
            }
        }
    }
}
