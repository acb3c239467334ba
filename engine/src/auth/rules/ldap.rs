//! The options of the method `ldap`.

use std::path::PathBuf;

use ldap3::Scope;
use percent_encoding::percent_decode_str;
use reqwest::Url;

use super::options::Options;

pub(super) const OPTIONS: [&str; 13] = [
    "ldapserver",
    "ldapport",
    "ldapscheme",
    "ldaptls",
    "ldapurl",
    "ldapcafile",
    "ldapprefix",
    "ldapsuffix",
    "ldapbasedn",
    "ldapbinddn",
    "ldapbindpasswd",
    "ldapsearchattribute",
    "ldapsearchfilter",
];
/// The placeholder for the user's name in a filter.
pub(in crate::auth) const USER_NAME: &str = "$username";

#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::auth) struct LdapRule {
    /// The servers, which are tried in this order.
    pub(in crate::auth) servers: Vec<Url>,
    pub(in crate::auth) starts_tls: bool,
    pub(in crate::auth) authorities: Option<PathBuf>,
    pub(in crate::auth) lookup: Lookup,
}

/// How the distinguished name of a user is found.
#[derive(Debug, Clone, PartialEq)]
pub(in crate::auth) enum Lookup {
    Fixed { prefix: String, suffix: String },
    Search { base: String, scope: Scope, filter: String, account: Option<Account> },
}

// `Scope` is a plain enumeration that only lacks the marker.
impl Eq for Lookup {}

/// The account that searches the directory.
#[derive(Clone, PartialEq, Eq)]
pub(in crate::auth) struct Account {
    pub(in crate::auth) name: String,
    pub(in crate::auth) password: String,
}

impl std::fmt::Debug for Account {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Account").field("name", &self.name).finish_non_exhaustive()
    }
}

/// The parts of `scheme://host:port/base?attribute?scope?filter` (RFC 4516). An empty part is `None`.
#[derive(Default)]
struct LdapUrl {
    scheme: Option<String>,
    server: Option<String>,
    base: Option<String>,
    attribute: Option<String>,
    scope: Option<String>,
    filter: Option<String>,
}

impl LdapUrl {
    fn parse(text: &str) -> Result<LdapUrl, String> {
        let (scheme, rest) =
            text.split_once("://").ok_or_else(|| format!("could not parse LDAP URL \"{text}\""))?;
        let (server, rest) = rest.split_once('/').unwrap_or((rest, ""));
        let decode = |part: &str| {
            (!part.is_empty()).then(|| percent_decode_str(part).decode_utf8_lossy().into_owned())
        };
        let mut parts = rest.split('?').map(decode);
        let [base, attributes, scope, filter] = [(); 4].map(|()| parts.next().flatten());
        let attribute = attributes.and_then(|list| list.split(',').next().map(str::to_owned));
        Ok(LdapUrl {
            scheme: Some(scheme.to_owned()),
            server: decode(server),
            base,
            attribute,
            scope,
            filter,
        })
    }
}

impl LdapRule {
    pub(super) fn take_from(options: &mut Options<'_>) -> Result<LdapRule, String> {
        let url = options.take("ldapurl").map(LdapUrl::parse).transpose()?.unwrap_or_default();
        let mut take = |name, in_url: Option<String>| options.take(name).map(str::to_owned).or(in_url);
        let scheme = take("ldapscheme", url.scheme).unwrap_or_else(|| "ldap".to_owned());
        let hosts = take("ldapserver", url.server).unwrap_or_default();
        let servers = servers(&scheme, &hosts, take("ldapport", None))?;
        let starts_tls = match take("ldaptls", None).as_deref() {
            None | Some("0") => false,
            Some("1") if scheme == "ldap" => true,
            Some("1") => return Err("cannot use ldaptls together with the scheme ldaps".to_owned()),
            Some(other) => return Err(format!("invalid value for ldaptls: \"{other}\"; give 0 or 1")),
        };
        let authorities = take("ldapcafile", None).map(PathBuf::from);
        if authorities.is_some() && scheme == "ldap" && !starts_tls {
            return Err("ldapcafile requires ldaptls=1 or the scheme ldaps".to_owned());
        }
        let fixed = [take("ldapprefix", None), take("ldapsuffix", None)];
        let search = [
            take("ldapbasedn", url.base),
            take("ldapbinddn", None),
            take("ldapbindpasswd", None),
            take("ldapsearchattribute", url.attribute),
            take("ldapsearchfilter", url.filter),
        ];
        let lookup = match (fixed, search) {
            ([None, None], [Some(base), name, password, attribute, filter]) => Lookup::Search {
                base,
                scope: scope(url.scope.as_deref())?,
                filter: search_filter(attribute, filter)?,
                account: name.map(|name| Account { name, password: password.unwrap_or_default() }),
            },
            ([None, None], _) => {
                return Err("authentication method \"ldap\" requires argument \"ldapbasedn\", \"ldapprefix\", or \"ldapsuffix\" to be set".to_owned());
            }
            ([prefix, suffix], [None, None, None, None, None]) => {
                Lookup::Fixed { prefix: prefix.unwrap_or_default(), suffix: suffix.unwrap_or_default() }
            }
            _ => return Err("cannot mix options for simple bind and search+bind modes".to_owned()),
        };
        Ok(LdapRule { servers, starts_tls, authorities, lookup })
    }
}

fn servers(scheme: &str, hosts: &str, port: Option<String>) -> Result<Vec<Url>, String> {
    if !matches!(scheme, "ldap" | "ldaps") {
        return Err(format!("unsupported LDAP URL scheme: {scheme}"));
    }
    let number = |text: String| {
        text.parse::<u16>()
            .ok()
            .filter(|port| *port > 0)
            .ok_or(format!("invalid LDAP port number: \"{text}\""))
    };
    let port = port.map(number).transpose()?;
    let server = |host: &str| {
        let mut url = Url::parse(&format!("{scheme}://{host}"))
            .ok()
            .filter(|url| url.has_host() && url.path().is_empty())?;
        url.set_port(url.port().or(port)).ok().map(|()| url)
    };
    let all = hosts
        .split_whitespace()
        .map(|host| server(host).ok_or_else(|| format!("invalid LDAP server \"{host}\"")));
    match all.collect::<Result<Vec<Url>, String>>()? {
        none if none.is_empty() => {
            Err("authentication method \"ldap\" requires argument \"ldapserver\" to be set".to_owned())
        }
        servers => Ok(servers),
    }
}

fn scope(name: Option<&str>) -> Result<Scope, String> {
    match name.map(str::to_ascii_lowercase).as_deref() {
        // RFC 4516 has `base` as the default, with which no user is ever found below the base.
        None | Some("sub") => Ok(Scope::Subtree),
        Some("one") => Ok(Scope::OneLevel),
        Some("base") => Ok(Scope::Base),
        Some(other) => Err(format!("invalid LDAP search scope \"{other}\"; give base, one or sub")),
    }
}

fn search_filter(attribute: Option<String>, filter: Option<String>) -> Result<String, String> {
    let filter = match (attribute, filter) {
        (Some(_), Some(_)) => {
            return Err("cannot use ldapsearchattribute together with ldapsearchfilter".to_owned());
        }
        (None, Some(filter)) => filter,
        (attribute, None) => format!("({}={USER_NAME})", attribute.as_deref().unwrap_or("uid")),
    };
    if !filter.contains(USER_NAME) {
        return Err(format!(
            "ldapsearchfilter must contain {USER_NAME}, because one password would otherwise admit every role"
        ));
    }
    match ldap3::parse_filter(filter.replace(USER_NAME, "name")) {
        Ok(_) => Ok(filter),
        Err(()) => Err(format!("invalid LDAP search filter \"{filter}\"")),
    }
}
