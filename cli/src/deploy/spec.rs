//! Reads the operator's file of hosts, in whatever encoding an editor has saved it.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::IpAddr;

use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::Value;
use toml::Spanned;

use super::names::{self, HostName};
use super::render::{CACHE_DIR, STATE_DIR};
use crate::roles::{self, Role};

const HOSTS_MAX: usize = 256;
/// With more drives, the storage nodes' ports would reach those of other roles.
const DRIVES_MAX: usize = 8;
/// The roles' keys that follow from the list of hosts or from the plan's folder.
const PLANNED_KEYS: &str = "advertise advertise_http archive az data drive endpoint host http http_token id \
    instance listen listen_reader meta peer proxy_protocol superuser_password_file tls_dir tls_mode";
/// The settings that name a folder to which an engine writes.
pub(super) const FOLDER_KEYS: [&str; 2] = ["temp_dir", "local_cache_dir"];

/// Keys of a role's configuration file.
pub(super) type Settings = BTreeMap<String, Value>;
/// Finds the IP address of a host name.
pub(super) type LookUp<'a> = &'a dyn Fn(&str) -> io::Result<IpAddr>;

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct RawFile {
    archive: Option<String>,
    hosts: Vec<RawHost>,
    client_names: Vec<String>,
    web_port: Option<u16>,
    meta: Settings,
    segment: Settings,
    engine: Settings,
    router: Settings,
    controller: Settings,
    endpoint: Settings,
}

#[derive(Deserialize)]
#[serde(
    deny_unknown_fields,
    expecting = "a host, such as { name = \"db1\", address = \"10.0.0.1\", zone = \"a\" }"
)]
struct RawHost {
    name: Spanned<String>,
    address: Option<String>,
    zone: toml::Value,
    roles: Option<BTreeSet<Role>>,
    drives: Option<Vec<String>>,
    /// TOML gives this key to the last host if it follows `[[hosts]]`.
    archive: Option<IgnoredAny>,
}

/// A host as the file lists it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct ListedHost {
    pub(super) name: HostName,
    /// An IP address or a DNS name.
    pub(super) address: String,
    pub(super) ip: IpAddr,
    pub(super) zone: String,
    pub(super) roles: Option<BTreeSet<Role>>,
    pub(super) drives: Option<Vec<String>>,
}

/// The checked contents of the file.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Spec {
    pub(super) archive: String,
    pub(super) hosts: Vec<ListedHost>,
    /// Further names under which clients reach the routers.
    pub(super) client_names: Vec<String>,
    /// The port on which the routers serve SQL over HTTP and WebSocket.
    pub(super) web_port: Option<u16>,
    /// The operator's settings, by the name of the configuration file without its extension.
    pub(super) settings: BTreeMap<&'static str, Settings>,
}

impl Spec {
    /// Parses and checks the file. The error names the cause.
    pub(super) fn parse(bytes: &[u8], look_up: LookUp<'_>) -> Result<Spec, String> {
        let text = decode(bytes)?;
        let raw: RawFile = toml::from_str(&text).map_err(|error| explain(&error, &text))?;
        roles::check_sections(&text).map_err(|error| explain(&error, &text))?;
        let hosts = hosts(raw.hosts, &text, look_up)?;
        let archive = raw.archive.ok_or(
            "`archive` is missing. Backups need a bucket or a folder that all hosts mount, such as \
             archive = \"s3://bucket/sextant\"",
        )?;
        let archive = names::archive(&archive).map_err(|why| format!("`archive`: {why}"))?;
        let client_names = raw.client_names.iter().map(|name| names::address(name));
        let client_names: Result<_, String> = client_names.collect();
        let mut settings = BTreeMap::from([
            ("meta", raw.meta),
            ("segment", raw.segment),
            ("engine", raw.engine),
            ("router", raw.router),
            ("controller", raw.controller),
            ("endpoint", raw.endpoint),
        ]);
        for (section, keys) in &mut settings {
            for (key, value) in keys {
                check_setting(key, value).map_err(|why| format!("`{key}` in [{section}]: {why}"))?;
            }
        }
        let client_names = client_names.map_err(|why| format!("`client_names`: {why}"))?;
        let spec = Spec { archive, hosts, client_names, web_port: raw.web_port, settings };
        spec.check_web().map(|()| spec)
    }

    fn check_web(&self) -> Result<(), String> {
        let Some(port) = self.web_port else {
            let mut keys = self.settings.get("router").into_iter().flat_map(BTreeMap::keys);
            return keys.find(|key| key.starts_with("web_")).map_or(Ok(()), |key| {
                Err(format!(
                    "`{key}` in [router] needs `web_port` at the top of the file. Add that, or remove the key"
                ))
            });
        };
        // The ports of all roles are reserved, because a later plan may give a router's host any of them.
        let uses_port = |role: &Role| {
            let count = if *role == Role::Segment { DRIVES_MAX } else { 1 };
            let mut firsts = role.ports().iter().copied().chain([role.http_port()]);
            firsts.any(|first| port.checked_sub(first).is_some_and(|shift| usize::from(shift) < count))
        };
        match Role::ALL.into_iter().find(uses_port) {
            Some(role) => {
                Err(format!("`web_port`: the role \"{role}\" uses port {port}. Choose another, such as 443"))
            }
            None if port == 0 => {
                Err("`web_port` must be 1 to 65535. Omit it to turn the port off".to_owned())
            }
            None => Ok(()),
        }
    }

    /// Whether the operator has set `key` in the table `section`.
    pub(super) fn sets(&self, section: &str, key: &str) -> bool {
        self.settings.get(section).is_some_and(|keys| keys.contains_key(key))
    }

    /// Returns the ports of [`Role::ports`], and the web port of a router.
    pub(super) fn ports(&self, role: Role) -> Vec<u16> {
        role.ports().iter().copied().chain(self.web_port.filter(|_| role == Role::Router)).collect()
    }

    /// Returns the archive's folder, unless it is in an object store.
    pub(super) fn archive_folder(&self) -> Option<&str> {
        self.archive.starts_with('/').then_some(self.archive.as_str())
    }
}

/// Decodes UTF-8, or UTF-16 with a byte order mark, and ends all lines with a line feed.
pub(crate) fn decode(bytes: &[u8]) -> Result<String, String> {
    let wide = |rest: &[u8], unit: fn([u8; 2]) -> u16| {
        let (pairs, odd) = rest.as_chunks::<2>();
        let units: Vec<u16> = pairs.iter().copied().map(unit).collect();
        let text = String::from_utf16(&units).ok().filter(|_| odd.is_empty());
        text.ok_or_else(|| "it is not valid UTF-16. Save it as UTF-8".to_owned())
    };
    let text = match bytes {
        [0xff, 0xfe, rest @ ..] => wide(rest, u16::from_le_bytes)?,
        [0xfe, 0xff, rest @ ..] => wide(rest, u16::from_be_bytes)?,
        _ => String::from_utf8(bytes.to_vec()).map_err(|error| {
            let line = line_at(bytes, error.utf8_error().valid_up_to());
            format!("line {line} is not valid UTF-8. Save the file as UTF-8")
        })?,
    };
    if text.contains('\0') {
        return Err("it contains zero bytes, so it is not UTF-8 text. Save it as UTF-8".to_owned());
    }
    Ok(text.trim_start_matches('\u{feff}').replace("\r\n", "\n").replace('\r', "\n"))
}

fn line_at(bytes: &[u8], offset: usize) -> usize {
    1 + bytes.iter().take(offset).filter(|byte| **byte == b'\n').count()
}

/// Formats a parser's error, and names a character of its line that only looks like TOML.
fn explain(error: &toml::de::Error, text: &str) -> String {
    let line = error.span().and_then(|span| text.lines().nth(line_at(text.as_bytes(), span.start) - 1));
    let lookalike = |c: char| match c {
        '\u{2018}'..='\u{201f}' => Some("a typographic quotation mark. Replace it with \""),
        '\u{a0}' | '\u{2000}'..='\u{200f}' | '\u{feff}' => {
            Some("an invisible character or a special space. Retype it")
        }
        _ => None,
    };
    let lines: Vec<String> = error.to_string().lines().map(crate::table::printable).collect();
    match line.and_then(|line| line.chars().find_map(lookalike)) {
        Some(found) => format!("{}\nThis line has {found}", lines.join("\n")),
        None => lines.join("\n"),
    }
}

fn hosts(raw: Vec<RawHost>, text: &str, look_up: LookUp<'_>) -> Result<Vec<ListedHost>, String> {
    if !(3..=HOSTS_MAX).contains(&raw.len()) {
        return Err(format!(
            "`hosts` must list 3 to {HOSTS_MAX} hosts, but lists {}. Write each like \
             {{ name = \"db1\", address = \"10.0.0.1\", zone = \"a\" }}. For one machine, use `sextant dev`",
            raw.len()
        ));
    }
    let mut found: Vec<(usize, ListedHost)> = Vec::new();
    for raw in raw {
        let line = line_at(text.as_bytes(), raw.name.span().start);
        let host = host(raw, look_up).map_err(|why| format!("the host in line {line}: {why}"))?;
        for (other_line, other) in &found {
            if let Some(why) = conflict(other, &host) {
                return Err(format!("the hosts in lines {other_line} and {line}: {why}"));
            }
        }
        found.push((line, host));
    }
    Ok(found.into_iter().map(|(_, host)| host).collect())
}

fn host(raw: RawHost, look_up: LookUp<'_>) -> Result<ListedHost, String> {
    if raw.archive.is_some() {
        return Err("`archive` belongs to the whole cluster. Move it to the top of the file".to_owned());
    }
    let name = HostName::try_from(raw.name.into_inner())?;
    let zone = match raw.zone {
        toml::Value::String(zone) if !zone.trim().is_empty() && !zone.contains(char::is_control) => {
            zone.trim().to_lowercase()
        }
        toml::Value::Integer(zone) => zone.to_string(),
        _ => return Err("`zone` must be a name or a number".to_owned()),
    };
    if raw.roles.as_ref().is_some_and(BTreeSet::is_empty) {
        return Err("`roles` is empty. Omit it to have roles assigned".to_owned());
    }
    if raw.drives.is_some() && raw.roles.as_ref().is_some_and(|roles| !roles.contains(&Role::Segment)) {
        return Err("it has `drives`, so its `roles` must include \"segment\"".to_owned());
    }
    let drives = raw.drives.as_deref().map(drives).transpose()?;
    let address = names::address(raw.address.as_deref().unwrap_or(name.as_str()))?;
    let ip = match address.parse::<IpAddr>() {
        Ok(ip) => ip,
        Err(_) => look_up(&address).map_err(|error| {
            format!("{address} cannot be looked up: {error}. Correct it, or give the IP address as `address`")
        })?,
    };
    names::check_unicast(ip)?;
    Ok(ListedHost { name, address, ip, zone, roles: raw.roles, drives })
}

fn drives(given: &[String]) -> Result<Vec<String>, String> {
    if !(1..=DRIVES_MAX).contains(&given.len()) {
        return Err(format!("`drives` must list 1 to {DRIVES_MAX} folders"));
    }
    let mut found: Vec<String> = Vec::new();
    for drive in given {
        let drive = names::folder(drive)?;
        let overlaps = |other: &&String| names::is_inside(&drive, other) || names::is_inside(other, &drive);
        let others = [format!("{STATE_DIR}/meta"), CACHE_DIR.to_owned()];
        if let Some(other) = others.iter().find(overlaps) {
            return Err(format!("the drive {drive} overlaps {other}, which another role uses"));
        }
        if let Some(other) = found.iter().find(overlaps) {
            return Err(format!("`drives` lists {other} and {drive}, but each needs a folder of its own"));
        }
        found.push(drive);
    }
    Ok(found)
}

/// Explains why two hosts cannot be in one cluster.
fn conflict(a: &ListedHost, b: &ListedHost) -> Option<String> {
    let both = || format!("{} is at {} and {} at {}", a.name, a.ip, b.name, b.ip);
    if a.name == b.name {
        Some(format!("both are named {}. List each host once", a.name))
    } else if a.ip == b.ip {
        Some(format!("{} and {} both have the address {}. List each host once", a.name, b.name, a.ip))
    } else if a.ip.is_ipv4() != b.ip.is_ipv4() {
        Some(format!("{}. Use IPv4 for all hosts, or IPv6 for all", both()))
    } else if a.ip.is_loopback() != b.ip.is_loopback() {
        Some(format!(
            "{}, but other hosts cannot reach a loopback address. /etc/hosts may map a name to it; give \
             the host's network address as `address`",
            both()
        ))
    } else {
        None
    }
}

/// Checks what the role's own options do not, and makes a folder's path canonical.
fn check_setting(key: &str, value: &mut Value) -> Result<(), String> {
    if key == "listen_web" {
        return Err(
            "each router needs its own address. Set `web_port` at the top of the file instead".to_owned()
        );
    }
    if PLANNED_KEYS.split(' ').any(|planned| planned == key) {
        return Err("the plan sets this key for each role and host. Remove it".to_owned());
    }
    match value {
        Value::Null => return Err("it must be a finite number".to_owned()),
        Value::String(path) if FOLDER_KEYS.contains(&key) => *path = names::folder(path)?,
        _ => {}
    }
    Ok(())
}
