//! Checks the names, addresses and paths of a plan. They become file names and words of systemd units, so
//! only characters that need no quoting are accepted.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::fmt::{self, Display, Formatter};
use std::net::{IpAddr, SocketAddr};

use serde::{Deserialize, Serialize};

use crate::address::Address;

/// The longest name of a host: a certificate's common name has at most 64 characters.
const NAME_MAX: usize = 63;
const DOMAIN_NAME_MAX: usize = 253;
/// The folders that the units hide from the processes, or that do not survive a restart.
const UNUSABLE_FOLDERS: [&str; 4] = ["/home", "/root", "/run", "/dev"];

pub(super) fn is_plain(name: &str) -> bool {
    name.starts_with(|c: char| c.is_ascii_alphanumeric())
        && name.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.'))
}

/// The name of a host, in lower case. It identifies the host from one plan to the next.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub(super) struct HostName(String);

impl HostName {
    pub(super) fn as_str(&self) -> &str {
        &self.0
    }
}

impl TryFrom<String> for HostName {
    type Error = String;

    fn try_from(text: String) -> Result<HostName, String> {
        let name = text.trim().to_ascii_lowercase();
        if !is_plain(&name) || name.len() > NAME_MAX {
            return Err(format!(
                "{text:?} is not a valid name: use up to {NAME_MAX} letters, digits, \"-\", \"_\" and \".\", \
                 starting with a letter or digit. An IP address belongs in `address`"
            ));
        }
        if ["ca.crt", "ca.key", "ca.new"].contains(&name.as_str()) {
            return Err(format!("the name {name} is reserved for the certificate authority"));
        }
        Ok(HostName(name))
    }
}

impl Display for HostName {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// Returns the canonical form of an IP address or a DNS name.
pub(super) fn address(text: &str) -> Result<String, String> {
    let given = text.trim();
    let bare = given.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).unwrap_or(given);
    if let Ok(ip) = bare.parse::<IpAddr>() {
        return Ok(ip.to_canonical().to_string());
    }
    let name = given.strip_suffix('.').unwrap_or(given).to_ascii_lowercase();
    let is_number = |label: &str| label.bytes().all(|byte| byte.is_ascii_digit());
    let problem = if given.parse::<Address>().is_ok() {
        "has a port. Give only the host, because every role has fixed ports"
    } else if given.contains('/') {
        "is a network or a URL. Give only the host's IP address or name"
    } else if given.contains(':') {
        "is not a valid IPv6 address"
    } else if !is_plain(&name) || name.len() > DOMAIN_NAME_MAX || name.split('.').any(str::is_empty) {
        "is neither an IP address nor a host name"
    } else if name.rsplit('.').next().is_some_and(is_number) {
        // The resolver would read 10.0.1 as 10.0.0.1, and 010 as an octal number.
        "is not a valid IPv4 address, which has four numbers from 0 to 255 without leading zeros"
    } else {
        return Ok(name);
    };
    Err(format!("{text:?} {problem}"))
}

/// Checks that other hosts can connect to `ip`.
pub(super) fn check_unicast(ip: IpAddr) -> Result<(), String> {
    let is_special = match ip {
        IpAddr::V4(ip) => ip.is_broadcast(),
        IpAddr::V6(ip) => ip.is_unicast_link_local(),
    };
    if is_special || ip.is_unspecified() || ip.is_multicast() {
        return Err(format!("{ip} is not an address at which other hosts can reach one host"));
    }
    Ok(())
}

/// Joins the result of [`address`] and a port.
pub(super) fn with_port(address: &str, port: u16) -> String {
    match address.parse() {
        Ok(ip) => SocketAddr::new(ip, port).to_string(),
        Err(_) => format!("{address}:{port}"),
    }
}

/// Quotes `text` if a shell would not take it as one literal word.
pub(super) fn shell_word(text: &str) -> String {
    match text.chars().all(|c| c.is_alphanumeric() || "/-_.+@:,=".contains(c)) {
        true => text.to_owned(),
        false => format!("'{}'", text.replace('\'', "'\\''")),
    }
}

/// Returns the canonical form of a folder that a service uses.
pub(super) fn folder(text: &str) -> Result<String, String> {
    let parts: Vec<&str> = text.trim().split('/').filter(|part| !["", "."].contains(part)).collect();
    let path = format!("/{}", parts.join("/"));
    let is_allowed = |c: char| c.is_alphanumeric() || "/-_.+@".contains(c);
    if !text.trim().starts_with('/') || parts.is_empty() || parts.contains(&"..") {
        return Err(format!("{text:?} is not the absolute path of a folder, such as /srv/sextant"));
    }
    if let Some(wrong) = path.chars().find(|c| !is_allowed(*c)) {
        return Err(format!("the path {text:?} contains {wrong:?}. Use letters, digits and \"/-_.+@\""));
    }
    if let Some(root) = UNUSABLE_FOLDERS.iter().find(|root| is_inside(&path, root)) {
        return Err(format!("the services cannot keep data in {root}. Choose another place for {path}"));
    }
    Ok(path)
}

/// Whether `path` is `folder` or lies in it.
pub(super) fn is_inside(path: &str, folder: &str) -> bool {
    std::path::Path::new(path).starts_with(folder)
}

/// Returns the canonical form of the archive's location.
pub(super) fn archive(text: &str) -> Result<String, String> {
    let Some((scheme, rest)) = text.trim().split_once("://") else {
        return folder(text).map_err(|why| format!("{why}. It can also be an s3://, gs:// or az:// URL"));
    };
    let scheme = scheme.to_ascii_lowercase();
    if !["s3", "gs", "az"].contains(&scheme.as_str()) {
        return Err("it must be an s3://, gs:// or az:// URL, or a folder that all hosts mount".to_owned());
    }
    // The message omits the URL, which may contain a secret.
    if rest.split_once('@').is_some_and(|(user, _)| user.contains(':')) || rest.contains('?') {
        return Err("the URL must not contain credentials or options; they belong in archive.env".to_owned());
    }
    if rest.is_empty()
        || rest.starts_with('/')
        || rest.contains(|c: char| c.is_whitespace() || c.is_control())
    {
        return Err(format!("{text:?} is not of the form {scheme}://BUCKET/PATH"));
    }
    Ok(format!("{scheme}://{rest}"))
}
