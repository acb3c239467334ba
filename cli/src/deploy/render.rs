//! Produces the text of a host's configuration files and units. The units are those of `deploy/systemd`,
//! which take the host's address, zone and member ID from `host.env`. The configuration files have these
//! values too, so that each works without its unit.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use serde_json::{Value, json};
use sextant_node::cluster_transport::{CA_FILE, CERTIFICATE_FILE, PRIVATE_KEY_FILE};

use super::layout::{Host, Layout};
use super::login_files::LoginFiles;
use super::names;
use super::spec::{FOLDER_KEYS, Spec};
use crate::roles::{self, Role};

/// Where a host's configuration is installed.
pub(crate) const CONFIG_DIR: &str = "/etc/sextant";
/// The folders in which systemd creates those of the services.
pub(crate) const STATE_DIR: &str = "/var/lib/sextant";
pub(crate) const CACHE_DIR: &str = "/var/cache/sextant";
/// The file that lists the cluster's processes for `sextant doctor`.
pub(crate) const PEERS_FILE: &str = "peers.toml";
/// The file with the variables that the units pass as flags.
pub(crate) const HOST_ENV_FILE: &str = "host.env";
pub(super) const PASSWORD_FILE: &str = "superuser-password";
pub(super) const HBA_FILE: &str = "pg_hba.conf";
pub(super) const ARCHIVE_ENV_FILE: &str = "archive.env";
/// The name of the configuration file and the unit of the engines that a controller starts.
const ENDPOINT: &str = "endpoint";
const HEADER: &str =
    "# Written by `sextant deploy plan`. Change the list of hosts instead, and plan again.\n";

/// A host's files, by their path in the host's folder.
pub(super) type Files = BTreeMap<String, String>;
type Keys = Vec<(&'static str, Value)>;

/// The contents of the files that the plan's folder keeps for all hosts.
#[derive(Debug, Default)]
pub(super) struct Shared {
    /// Tells this plan from those of other clusters.
    pub(super) id: String,
    pub(super) password: String,
    pub(super) http_token: String,
    pub(super) hba: String,
    pub(super) login_files: LoginFiles,
    pub(super) archive_env: String,
}

/// Everything from which the files are made.
pub(super) struct Cluster<'a> {
    pub(super) spec: &'a Spec,
    pub(super) layout: &'a Layout,
    pub(super) shared: &'a Shared,
}

impl Cluster<'_> {
    /// Returns a host's files, except for its certificate. A host gets only the secrets that its roles use.
    pub(super) fn files(&self, host: &Host) -> Files {
        let mut files =
            Files::from([("install".to_owned(), include_str!("../../../deploy/install").to_owned())]);
        let mut etc = vec![(HOST_ENV_FILE, host_env(host)), (PEERS_FILE, self.peers(host))];
        if host.runs(Role::Engine) || host.runs(Role::Controller) {
            etc.push((PASSWORD_FILE, format!("{}\n", self.shared.password)));
            etc.push((HBA_FILE, self.shared.hba.clone()));
            etc.extend(self.shared.login_files.iter().map(|(name, text)| (name.as_str(), text.clone())));
        }
        let uses_archive =
            [Role::Segment, Role::Engine, Role::Controller].iter().any(|role| host.runs(*role));
        if uses_archive && self.spec.archive_folder().is_none() {
            etc.push((ARCHIVE_ENV_FILE, self.shared.archive_env.clone()));
        }
        files.extend(etc.into_iter().map(|(name, text)| (format!("etc/{name}"), text)));
        for &role in &host.roles {
            files.insert(format!("etc/{role}.toml"), self.config(role.name(), self.keys(role, host)));
            let unit = self.unit(role.name(), template(role), host);
            files.insert(format!("systemd/sextant-{role}.service"), unit);
        }
        if host.runs(Role::Controller) {
            files.insert(format!("etc/{ENDPOINT}.toml"), self.config(ENDPOINT, self.endpoint_keys(host)));
            let template = include_str!("../../../deploy/systemd/sextant-endpoint@.service");
            files.insert(format!("systemd/sextant-{ENDPOINT}@.service"), self.unit(ENDPOINT, template, host));
        }
        files
    }

    /// Returns the names and addresses for which a host's certificate is issued.
    pub(super) fn certificate_names(&self, host: &Host) -> Vec<String> {
        let mut all = vec![host.name.to_string(), host.address.clone(), host.ip.to_string()];
        if host.runs(Role::Router) {
            all.extend(self.spec.client_names.iter().cloned());
        }
        all.sort_unstable();
        all.dedup();
        all
    }

    /// Returns all planned keys of a role's file.
    fn keys(&self, role: Role, host: &Host) -> Keys {
        let mut keys = [self.common_keys(role, host), identity(role, host)].concat();
        if let (Role::Router, Some(port)) = (role, self.spec.web_port) {
            keys.push(("listen_web", json!(SocketAddr::new(host.ip, port).to_string())));
        }
        keys
    }

    /// Returns the keys that would hold for any process of the role on this host.
    fn common_keys(&self, role: Role, host: &Host) -> Keys {
        let in_etc = |name: &str| json!(format!("{CONFIG_DIR}/{name}"));
        let in_tls = |name: &str| in_etc(&format!("tls/{name}"));
        let planned = self.layout.members().into_iter();
        let adopted = self.layout.adopted.as_ref();
        let members = planned
            .map(|(id, member)| (id, SocketAddr::new(member.ip, Role::META_PORT)))
            .chain(adopted.and_then(|server| Some((crate::serve::processes::MEMBER, server.member?))));
        let group: (_, Value) = match role {
            Role::Meta => ("peer", members.map(|(id, at)| format!("{id}={at}")).collect()),
            _ => ("meta", members.map(|(_, at)| at.to_string()).collect()),
        };
        let mut keys = vec![group, ("tls_dir", in_etc("tls"))];
        let (archive, token) =
            (("archive", json!(self.spec.archive)), ("http_token", json!(self.shared.http_token)));
        let ssl = [("ssl_cert_file", in_tls(CERTIFICATE_FILE)), ("ssl_key_file", in_tls(PRIVATE_KEY_FILE))];
        match role {
            Role::Meta => keys.extend([("data", json!(format!("{STATE_DIR}/meta"))), token]),
            Role::Segment => {
                keys.extend([("host", json!(host.name)), ("data", json!(host.drives.first())), archive]);
                keys.extend((host.drives.len() > 1).then(|| ("drive", json!(host.drives[1..]))));
            }
            Role::Engine => {
                let routers = self.layout.running(Role::Router).map(|router| router.ip);
                let routers = routers.chain(adopted.map(|server| server.router)).map(network);
                keys.extend([archive, token, ("temp_dir", json!(CACHE_DIR))]);
                keys.extend([
                    ("superuser_password_file", in_etc(PASSWORD_FILE)),
                    ("hba_file", in_etc(HBA_FILE)),
                ]);
                keys.push(("proxy_protocol_networks", routers.collect()));
                keys.extend(ssl);
            }
            Role::Router => {
                keys.extend([("proxy_protocol", json!(true)), ("ssl_engine_ca_file", in_tls(CA_FILE))]);
                keys.extend(ssl);
                keys.extend(
                    self.layout.running(Role::Controller).next().map(|_| ("all_volumes", json!(true))),
                );
            }
            Role::Controller => {
                let all = || self.layout.running(Role::Controller);
                let share =
                    format!("{}/{}", 1 + all().take_while(|other| *other != host).count(), all().count());
                keys.extend([archive, token, ("runner", json!("systemd")), ("host", json!(share))]);
                keys.push(("url", json!(client_url(self.spec, self.layout))));
            }
        }
        keys
    }

    fn endpoint_keys(&self, host: &Host) -> Keys {
        let mut keys = self.common_keys(Role::Engine, host);
        keys.extend([("cache_bytes", json!(1 << 30)), ("cache_bytes_min", json!(64 << 20))]);
        keys
    }

    /// Formats a configuration file, in which the operator's settings override the planned ones.
    fn config(&self, section: &str, planned: Keys) -> String {
        let mut keys: BTreeMap<&str, &Value> = planned.iter().map(|(key, value)| (*key, value)).collect();
        let given = self.spec.settings.get(section).into_iter().flatten();
        keys.extend(given.map(|(key, value)| (key.as_str(), value)));
        HEADER.to_owned() + &toml_lines(keys)
    }

    /// Adapts a unit to the host. systemd looks for a program without a path in /usr/local/bin and /usr/bin.
    fn unit(&self, section: &str, template: &str, host: &Host) -> String {
        let drives = if section == Role::Segment.name() { host.drives.as_slice() } else { &[] };
        let is_created = |drive: &&str| names::is_inside(drive, STATE_DIR);
        let (created, mut writable): (Vec<&str>, Vec<&str>) =
            drives.iter().map(String::as_str).partition(is_created);
        let given = self.spec.settings.get(section);
        writable.extend(FOLDER_KEYS.iter().filter_map(|key| given?.get(*key)?.as_str()));
        // A process with several drives waits for each of them itself, and must start even if one is broken.
        // No process needs the archive to start.
        let required = if drives.len() > 1 { &[] } else { writable.as_slice() };
        let mounts: String = required.iter().map(|path| format!("RequiresMountsFor={path}\n")).collect();
        let binds_privileged_port =
            section == Role::Router.name() && self.spec.web_port.is_some_and(|port| port < 1024);
        let mut unit = HEADER.to_owned();
        for line in template.lines().filter(|line| !line.starts_with('#')) {
            match line.split_once('=') {
                Some(("ExecStart", _)) => {
                    unit += &line.replace("/usr/local/bin/", "").replace("%H", host.name.as_str())
                }
                // Only the roles that write to the archive have this line.
                Some(("ReadWritePaths", _)) => {
                    writable.extend(self.spec.archive_folder());
                    continue;
                }
                Some(("StateDirectory", _)) if !drives.is_empty() => {
                    let folders = created.iter().filter_map(|drive| drive.strip_prefix("/var/lib/"));
                    unit += &format!("StateDirectory={}", Vec::from_iter(folders).join(" "));
                }
                Some(("NoNewPrivileges", _)) if binds_privileged_port => {
                    unit += &format!("AmbientCapabilities=CAP_NET_BIND_SERVICE\n{line}");
                }
                _ => unit += line,
            }
            unit.push('\n');
        }
        // With the hyphen, a missing folder does not keep the service from starting.
        let paths: String = writable.iter().map(|path| format!("ReadWritePaths=-{path}\n")).collect();
        unit.replace("ProtectSystem=strict\n", &format!("ProtectSystem=strict\n{paths}"))
            .replace("\n[Service]\n", &format!("{mounts}\n[Service]\n"))
    }

    fn peers(&self, own: &Host) -> String {
        let mut text = HEADER.to_owned();
        // The script `install` compares the first two keys with the installed ones.
        let (id, name, address) = (json!(self.shared.id), json!(own.name), json!(own.ip));
        text += &toml_lines([("plan", &id), ("host", &name), ("address", &address)]);
        for host in &self.layout.hosts {
            for &role in &host.roles {
                let count = if role == Role::Segment { host.drives.len() } else { 1 };
                // Only clients need the web port, so a firewall may close it to the other hosts.
                let ports = if host == own { self.spec.ports(role) } else { role.ports().to_vec() };
                for shift in (0..u16::MAX).take(count) {
                    let at = |port: u16| SocketAddr::new(host.ip, port + shift).to_string();
                    let ports: Value = ports.iter().copied().map(at).collect();
                    let (name, role, http) = (json!(host.name), json!(role), json!(at(role.http_port())));
                    text += "\n[[process]]\n";
                    text +=
                        &toml_lines([("host", &name), ("role", &role), ("ports", &ports), ("http", &http)]);
                }
            }
        }
        text
    }
}

/// Returns the keys that tell a role's process from all others. Its unit passes the same values as flags.
fn identity(role: Role, host: &Host) -> Keys {
    let at = |port: u16| json!(SocketAddr::new(host.ip, port).to_string());
    let mut keys: Keys = vec![("http", at(role.http_port()))];
    keys.extend(["listen", "listen_reader"].into_iter().zip(role.ports().iter().copied().map(at)));
    match role {
        Role::Meta => keys.push(("id", json!(host.member))),
        Role::Segment => keys.push(("az", json!(host.az))),
        Role::Engine => keys.extend([("az", json!(host.az)), ("instance", json!(host.name))]),
        Role::Router | Role::Controller => {}
    }
    keys
}

/// Checks that each planned process would start with the operator's settings.
pub(super) fn check_settings(spec: &Spec, layout: &Layout) -> Result<(), String> {
    let shared = Shared { http_token: "not-yet-generated".to_owned(), ..Shared::default() };
    let cluster = Cluster { spec, layout, shared: &shared };
    for host in &layout.hosts {
        let check = |section: &str, role: Role, keys: Keys| {
            roles::check_values(role, &cluster.config(section, keys)).map_err(|error| {
                format!("with [{section}], the {role} on {} would not start: {error}", host.name)
            })
        };
        for &role in &host.roles {
            check(role.name(), role, cluster.keys(role, host))?;
        }
        if host.runs(Role::Controller) {
            check(
                ENDPOINT,
                Role::Engine,
                [cluster.endpoint_keys(host), identity(Role::Engine, host)].concat(),
            )?;
        }
    }
    Ok(())
}

/// Returns the addresses at which clients reach this port of the routers.
fn client_addresses(spec: &Spec, layout: &Layout, port: u16) -> Vec<String> {
    let hosts = match spec.client_names.first() {
        Some(name) => vec![name],
        None => layout.running(Role::Router).map(|router| &router.address).collect(),
    };
    hosts.iter().map(|host| names::with_port(host, port)).collect()
}

/// Returns the URL at which clients reach the routers.
pub(super) fn client_url(spec: &Spec, layout: &Layout) -> String {
    format!("postgresql://postgres@{}/postgres", client_addresses(spec, layout, Role::ROUTER_PORT).join(","))
}

/// Returns the URLs for SQL over HTTP, or none if it is off.
pub(super) fn web_urls(spec: &Spec, layout: &Layout) -> Vec<String> {
    let addresses = spec.web_port.into_iter().flat_map(|port| client_addresses(spec, layout, port));
    addresses.map(|address| format!("https://{address}/sql")).collect()
}

/// Returns the value of `--meta` for the administration commands.
pub(super) fn meta_addresses(layout: &Layout) -> String {
    let at = |host: &Host| SocketAddr::new(host.ip, Role::META_PORT).to_string();
    Vec::from_iter(layout.members().into_values().map(at)).join(",")
}

/// Returns the flags with which an administration command on one of the hosts reaches the cluster.
pub(super) fn admin_flags(layout: &Layout) -> String {
    format!("--meta {} --tls-dir {CONFIG_DIR}/tls", names::shell_word(&meta_addresses(layout)))
}

/// Returns the roles of a host that read any of the `changed` files only when they start.
pub(super) fn roles_to_restart(host: &Host, changed: &[String]) -> Vec<Role> {
    let has = |path: &str| changed.iter().any(|changed| changed == path);
    let reads = |role: &Role| {
        has(&format!("etc/{role}.toml"))
            || has(&format!("systemd/sextant-{role}.service"))
            || has(&format!("etc/{ARCHIVE_ENV_FILE}")) && !matches!(role, Role::Meta | Role::Router)
    };
    host.roles.iter().copied().filter(reads).collect()
}

fn template(role: Role) -> &'static str {
    match role {
        Role::Meta => include_str!("../../../deploy/systemd/sextant-meta.service"),
        Role::Segment => include_str!("../../../deploy/systemd/sextant-segment.service"),
        Role::Engine => include_str!("../../../deploy/systemd/sextant-engine.service"),
        Role::Router => include_str!("../../../deploy/systemd/sextant-router.service"),
        Role::Controller => include_str!("../../../deploy/systemd/sextant-controller.service"),
    }
}

fn host_env(host: &Host) -> String {
    // The units append a port.
    let address = if host.ip.is_ipv6() { format!("[{}]", host.ip) } else { host.ip.to_string() };
    let member = host.member.map(|id| format!("MEMBER={id}\n")).unwrap_or_default();
    format!("{HEADER}ADDRESS={address}\nZONE={}\n{member}", host.az)
}

fn network(ip: IpAddr) -> String {
    format!("{ip}/{}", if ip.is_ipv4() { 32 } else { 128 })
}

/// Formats keys whose values are scalars or lists. JSON writes those as TOML does, except for one character.
fn toml_lines<'a>(keys: impl IntoIterator<Item = (&'a str, &'a Value)>) -> String {
    keys.into_iter().map(|(key, value)| format!("{key} = {value}\n").replace('\u{7f}', "\\u007f")).collect()
}
