//! The processes of a server, and their command lines: a router, one metadata member, one process with six storage nodes, an engine.
//!
//! The internal ports have the offsets of [`crate::dev::layout`].

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::{Path, PathBuf};

use serde::de::IgnoredAny;
use sextant_engine::types::PostgresVersion;
use sextant_node::cluster_transport::{CA_FILE, CERTIFICATE_FILE, PRIVATE_KEY_FILE};
use sextant_node::{config, disk_space, host_memory};
use sextant_redo::SegmentLayout;

use super::folder::{self, CERTS_DIR, Folder, HBA_FILE, PRIVATE_HBA_FILE, State, TOKEN_FILE};
use super::settings::{AUTO_FILE, SOCKET_DIR, Settings};
use super::sizes::{LOG_FILE_BYTES, NODES, Sizes, small_host_warning};
use super::web::WebPort;
use super::{Serve, ServeError, file_error, os_user};
use crate::certs;
use crate::cluster_file::Role;
use crate::dev::DevError;
use crate::dev::layout::{ChildSpec, Layout, ServerProfile};

pub(super) const META_DIR: &str = "meta-1";
const TEMP_DIR: &str = "tmp";
/// The configuration files, without their extension.
pub(super) const CONFIG_FILES: [&str; 5] = ["meta", "segment", "engine", "endpoint", "router"];
/// The ID of the server's metadata member.
pub(crate) const MEMBER: u32 = 1;
/// The name of the server's engine.
pub(super) const INSTANCE: &str = "serve";
/// The offset of the member's port from the base port.
pub(crate) const MEMBER_PORT: u16 = 11;
/// The longest path of a Unix-domain socket.
pub(super) const SOCKET_PATH_BYTES_MAX: usize = 107;
const LOOPBACK: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);

/// Returns the names of the folders in which the processes keep their data.
pub(super) fn data_dirs() -> impl Iterator<Item = String> {
    [META_DIR, TEMP_DIR].map(str::to_owned).into_iter().chain(node_dirs())
}

/// Returns the names of the storage nodes' folders.
pub(crate) fn node_dirs() -> impl Iterator<Item = String> {
    (1..=NODES).map(|n| format!("segment-{n}"))
}

/// Which processes run.
pub(super) enum Stage {
    /// No router runs, the engine admits only the clients of a private socket, and nothing is archived.
    FirstStart {
        socket_dir: PathBuf,
    },
    /// Only the metadata member and storage run.
    Restore,
    Serve,
}

/// The settings of a server.
#[derive(Clone)]
pub(super) struct Server {
    pub(super) dir: PathBuf,
    pub(super) state: State,
    pub(super) settings: Settings,
    pub(super) sizes: Sizes,
    pub(super) listen: SocketAddr,
    pub(super) web: Option<WebPort>,
    pub(super) socket_dir: PathBuf,
    pub(super) postgres_version: Option<PostgresVersion>,
}

/// A command line.
struct Line(Vec<OsString>);

impl Line {
    fn flag(&mut self, name: &str) -> &mut Line {
        self.0.push(name.into());
        self
    }

    fn value(&mut self, name: &str, value: impl ToString) -> &mut Line {
        self.flag(&format!("{name}={}", value.to_string()))
    }

    fn path(&mut self, name: &str, path: impl Into<PathBuf>) -> &mut Line {
        self.0.extend([name.into(), path.into().into()]);
        self
    }
}

impl Server {
    pub(super) fn new(folder: &Folder, serve: &Serve) -> Result<Server, ServeError> {
        let (dir, state) = (folder.dir.clone(), folder.state.clone());
        let mut settings = Settings::read(&dir, &serve.set).map_err(ServeError::Usage)?;
        let available = host_memory::available_bytes().map_or(1 << 30, |bytes| bytes as u64);
        let disk = disk_space::measure(&dir).map_or(0, |disk| disk.total_bytes);
        let sizes =
            Sizes::new(serve.memory, available, settings.page_cache, disk).map_err(ServeError::Usage)?;
        settings.warnings.extend(small_host_warning(available));
        let from_environment =
            std::env::var("PGPORT").ok().filter(|port| !port.is_empty()).map(|port| port.parse());
        let port = match serve
            .listen
            .map(|at| at.port())
            .or(serve.port)
            .or(settings.port)
            .map(Ok)
            .or(from_environment)
        {
            None => 5432,
            Some(Ok(port)) if port != 0 => port,
            Some(_) => {
                return Err(ServeError::Usage(
                    "the port, from a flag or PGPORT, must be 1 to 65535".to_owned(),
                ));
            }
        };
        if (state.base_port..state.base_port.saturating_add(crate::dev::layout::PORTS)).contains(&port) {
            return Err(ServeError::Usage(format!(
                "port {port} is one of the 60 internal ports from --base-port; choose another"
            )));
        }
        let listen =
            serve.listen.unwrap_or_else(|| (settings.listen.unwrap_or_else(all_addresses), port).into());
        let socket_dir = serve.socket_dir.clone().or(settings.socket_dir.clone()).unwrap_or_else(|| {
            if os_user::can_write(Path::new(SOCKET_DIR)) { SOCKET_DIR } else { "/tmp" }.into()
        });
        let socket_dir = std::path::absolute(&socket_dir).map_err(file_error("use", &socket_dir))?;
        let web = WebPort::read(&dir).map_err(ServeError::Usage)?;
        if let Some(web) = web {
            web.check(port, state.base_port, settings.is_tls_off).map_err(ServeError::Usage)?;
        }
        let server = Server {
            dir,
            state,
            settings,
            sizes,
            listen,
            web,
            socket_dir,
            postgres_version: serve.postgres_version,
        };
        server.check_files().map(|()| server)
    }

    fn check_files(&self) -> Result<(), ServeError> {
        let socket = self.socket_in(&self.socket_dir);
        if !os_user::can_write(&self.socket_dir) || socket.as_os_str().len() > SOCKET_PATH_BYTES_MAX {
            return Err(ServeError::Usage(format!(
                "cannot create the socket {}: its folder must exist and be writable, and its path have at most \
                 {SOCKET_PATH_BYTES_MAX} bytes. Give another with --socket-dir",
                socket.display()
            )));
        }
        // The nodes would refuse their folders, and advise emptying them.
        let path = self.dir.join("segment.toml");
        let keys: BTreeMap<String, IgnoredAny> = config::load(&path).unwrap_or_default();
        if let Some(key) =
            ["encryption_key_file", "encryption_key_command"].iter().find(|key| keys.contains_key(**key))
        {
            return Err(ServeError::Usage(format!(
                "a server cannot encrypt its data folder. Remove {key} from {}, and put the folder on an encrypted disk",
                path.display()
            )));
        }
        // An init script may create these files.
        let given = self.settings.certificate.iter().flatten().chain(&self.settings.hba_file);
        given.filter(|_| self.state.is_initialised).try_for_each(|path| match std::fs::File::open(path) {
            Ok(_) => Ok(()),
            Err(error) => Err(ServeError::Usage(format!("cannot read {}: {error}", path.display()))),
        })
    }

    pub(super) fn socket_in(&self, dir: &Path) -> PathBuf {
        dir.join(format!(".s.PGSQL.{}", self.listen.port()))
    }

    pub(super) fn hba_file(&self) -> PathBuf {
        self.settings.hba_file.clone().unwrap_or_else(|| self.dir.join(HBA_FILE))
    }

    fn ident_file(&self) -> PathBuf {
        self.settings.ident_file.clone().unwrap_or_else(|| self.dir.join("pg_ident.conf"))
    }

    pub(super) fn archive(&self) -> String {
        folder::archive_of(&self.dir, &self.state)
    }

    /// Returns the address at which a client on this host reaches the router.
    pub(super) fn local_address(&self) -> SocketAddr {
        if self.listen.ip().is_unspecified() { (LOOPBACK, self.listen.port()).into() } else { self.listen }
    }

    pub(super) fn url(&self) -> String {
        let encode = |name: &str| -> String {
            let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-._~".contains(&byte);
            name.bytes()
                .map(|byte| if is_plain(byte) { char::from(byte).into() } else { format!("%{byte:02X}") })
                .collect()
        };
        format!(
            "postgresql://{}@{}/{}",
            encode(&self.state.user),
            self.local_address(),
            encode(&self.state.database)
        )
    }

    /// Returns the metadata members at which this host's processes find the group.
    pub(super) fn members(&self) -> Vec<SocketAddr> {
        match self.state.other_members.as_slice() {
            [] => vec![self.internal(MEMBER_PORT)],
            others => others.to_vec(),
        }
    }

    /// Returns the folder of the processes' certificate, which it creates or renews if necessary.
    pub(super) fn certificate(&self) -> Result<PathBuf, DevError> {
        let mut names = ["localhost", "127.0.0.1", "::1"].map(str::to_owned).to_vec();
        names.extend(self.state.advertise.map(|ip| ip.to_string()));
        Ok(certs::ensure_certificate(&self.dir.join(CERTS_DIR), "all", names)?)
    }

    fn internal(&self, offset: u16) -> SocketAddr {
        (LOOPBACK, self.state.base_port + offset).into()
    }

    /// Returns the address at which the process with this port offset listens. Loopback stays open, because the router knows only that.
    fn bound(&self, offset: u16) -> SocketAddr {
        let ip = match self.state.advertise {
            None => LOOPBACK,
            Some(IpAddr::V4(_)) => Ipv4Addr::UNSPECIFIED.into(),
            Some(IpAddr::V6(_)) => Ipv6Addr::UNSPECIFIED.into(),
        };
        (ip, self.state.base_port + offset).into()
    }

    fn advertised(&self, offset: u16) -> SocketAddr {
        (self.state.advertise.unwrap_or(LOOPBACK), self.state.base_port + offset).into()
    }

    pub(super) fn layout(&self, stage: &Stage) -> Result<Layout, ServeError> {
        let empty = Layout::new(&self.dir, self.state.base_port, 0, 0)?;
        let tls_dir = self.certificate()?;
        let roles: &[Role] = match stage {
            Stage::FirstStart { .. } => &[Role::Meta, Role::Segment, Role::Engine],
            Stage::Restore => &[Role::Meta, Role::Segment],
            Stage::Serve if self.state.other_members.is_empty() => {
                &[Role::Router, Role::Meta, Role::Segment, Role::Engine]
            }
            Stage::Serve => &[Role::Router],
        };
        let token = self.dir.join(TOKEN_FILE);
        let further_node = |n| [31, 41].map(|first| (self.bound(first + n), "a storage node".to_owned()));
        let web = self.web.filter(|_| roles.contains(&Role::Router));
        let web = web.map(|web| (web.listen, "the router (listen_web)".to_owned()));
        let server = ServerProfile {
            arguments: roles
                .iter()
                .map(|role| (*role, self.command_line(*role, stage, &tls_dir).0))
                .collect(),
            endpoint_arguments: self.endpoint_line(&tls_dir).0,
            further_ports: (1..NODES).flat_map(further_node).chain(web).collect(),
            url: self.url(),
            socket_dir: self.socket_dir.clone(),
            http_token: std::fs::read_to_string(&token)
                .map_err(file_error("read", &token))?
                .trim()
                .to_owned(),
            other_members: self.state.other_members.clone(),
        };
        let is_archived = !matches!(stage, Stage::FirstStart { .. });
        Ok(Layout {
            segments: SegmentLayout::FullTail,
            archive: (is_archived && self.state.archive.is_none()).then(|| self.archive().into()),
            archive_url: self.state.archive.clone().filter(|_| is_archived),
            tls_dir: Some(tls_dir),
            children: roles.iter().map(|role| self.child(*role)).collect(),
            server: Some(server),
            ..empty
        })
    }

    fn child(&self, role: Role) -> ChildSpec {
        let (port, http) = port_offsets(role);
        let name = format!("{}-1", role.verb());
        let address = if role == Role::Router { self.listen } else { self.internal(port) };
        let (data, log) = (self.dir.join(&name), PathBuf::from("/dev/stderr"));
        ChildSpec { name, role, id: 1, az: None, address, http: self.internal(http), data, log }
    }

    fn start_line(&self, role: Role, config: &str, tls_dir: &Path) -> Line {
        let mut line = Line(vec![role.verb().into()]);
        line.path("--config", self.dir.join(format!("{config}.toml"))).path("--tls-dir", tls_dir);
        if role != Role::Meta {
            self.members().iter().for_each(|member| _ = line.value("--meta", member));
        }
        line
    }

    fn command_line(&self, role: Role, stage: &Stage, tls_dir: &Path) -> Line {
        let (mut line, (port, http)) = (self.start_line(role, role.verb(), tls_dir), port_offsets(role));
        if role != Role::Router {
            line.value("--listen", self.bound(port)).value("--http", self.bound(http));
        }
        if matches!(role, Role::Segment | Role::Engine) {
            line.value("--advertise", self.advertised(port)).value("--advertise-http", self.advertised(http));
        }
        match (role, stage) {
            (Role::Meta, _) => {
                line.path("--data", self.dir.join(META_DIR)).value("--id", MEMBER);
                line.value("--peer", format!("{MEMBER}={}", self.advertised(port)));
            }
            (Role::Segment, _) => self.add_storage_flags(&mut line, stage),
            (Role::Engine, Stage::FirstStart { socket_dir }) => {
                self.add_writer_flags(&mut line, socket_dir);
                line.path("--hba-file", self.dir.join(PRIVATE_HBA_FILE))
                    .value("--segments", SegmentLayout::FullTail);
            }
            (Role::Engine, _) => {
                self.add_writer_flags(&mut line, &self.socket_dir);
                self.add_client_flags(line.flag("--must-exist"), tls_dir);
            }
            (Role::Router, _) => {
                line.value("--listen", self.listen).value("--listen-reader", self.internal(20));
                line.value("--http", self.internal(http)).flag("--proxy-protocol").flag("--all-volumes");
                if self.add_certificate(&mut line, tls_dir) {
                    line.path("--ssl-engine-ca-file", tls_dir.join(CA_FILE));
                }
            }
        }
        line
    }

    fn add_storage_flags(&self, line: &mut Line, stage: &Stage) {
        let sizes = &self.sizes;
        for (n, name) in node_dirs().enumerate() {
            let (folder, zone) = if n == 0 { ("--data", "--az") } else { ("--drive", "--drive-az") };
            line.path(folder, self.dir.join(name)).value(zone, n / 2);
        }
        line.value("--host", INSTANCE);
        // The engine's cache is on the same host, so a second one would only hold the same pages.
        line.value("--memory-bytes", sizes.storage_memory).value("--page-cache-bytes", 0);
        line.value("--log-file-bytes", LOG_FILE_BYTES).value("--log-budget-bytes", sizes.log_budget);
        line.value("--queue-bytes", sizes.queue).value("--archive-hold-bytes", sizes.archive_hold);
        if !matches!(stage, Stage::FirstStart { .. }) {
            line.value("--archive", self.archive());
        }
    }

    fn add_writer_flags(&self, line: &mut Line, socket_dir: &Path) {
        line.value("--instance", INSTANCE).path("--unix-socket", self.socket_in(socket_dir));
        line.value("--cache-bytes", self.sizes.page_cache).path("--auto-conf-file", self.dir.join(AUTO_FILE));
        if let Some(version) = self.postgres_version {
            line.value("--postgres-version", version);
        }
        let text = |path: &Path| path.display().to_string();
        let addresses =
            if self.listen.ip().is_unspecified() { "*".to_owned() } else { self.listen.ip().to_string() };
        let reported = [
            ("config_file", text(&self.settings.config_file)),
            ("data_directory", text(&self.dir)),
            ("hba_file", text(&self.hba_file())),
            ("ident_file", text(&self.ident_file())),
            ("listen_addresses", addresses),
            ("port", self.listen.port().to_string()),
            ("shared_buffers", (self.sizes.page_cache >> 13).min(1 << 29).to_string()),
            ("unix_socket_directories", text(socket_dir)),
        ];
        reported.iter().for_each(|(name, value)| _ = line.value("--report", format!("{name}={value}")));
        self.add_engine_flags(line);
    }

    fn add_engine_flags(&self, line: &mut Line) {
        line.path("--temp-dir", self.dir.join(TEMP_DIR))
            .value("--memory-bytes-max", self.sizes.engine_limit());
        line.value("--drain-s", 1);
        self.settings.engine_flags.iter().for_each(|(name, value)| _ = line.value(name, value));
    }

    /// Adds the flags of an engine that the router's clients reach.
    fn add_client_flags(&self, line: &mut Line, tls_dir: &Path) {
        line.path("--hba-file", self.hba_file()).path("--ident-file", self.ident_file());
        line.value("--archive", self.archive());
        let password = self.dir.join(folder::PASSWORD_FILE);
        if password.metadata().is_ok_and(|file| file.len() > 0) {
            line.path("--superuser-password-file", password);
        }
        for router in [Some(LOOPBACK), self.state.advertise].into_iter().flatten() {
            line.value("--proxy-protocol-networks", router);
        }
        self.add_certificate(line, tls_dir);
    }

    /// Adds the certificate for SQL clients. Returns false if TLS is off.
    fn add_certificate(&self, line: &mut Line, tls_dir: &Path) -> bool {
        let generated = || [CERTIFICATE_FILE, PRIVATE_KEY_FILE].map(|name| tls_dir.join(name));
        let [certificate, key] = self.settings.certificate.clone().unwrap_or_else(generated);
        if !self.settings.is_tls_off {
            line.path("--ssl-cert-file", certificate).path("--ssl-key-file", key);
        }
        !self.settings.is_tls_off
    }

    fn endpoint_line(&self, tls_dir: &Path) -> Line {
        let mut line = self.start_line(Role::Engine, "endpoint", tls_dir);
        let any_port = SocketAddr::new(self.state.advertise.unwrap_or(LOOPBACK), 0);
        line.value("--listen", any_port)
            .value("--http", any_port)
            .value("--cache-bytes", self.sizes.branch_cache);
        self.add_engine_flags(&mut line);
        self.add_client_flags(&mut line, tls_dir);
        line
    }
}

/// Returns the offsets of a process's main port and of its HTTP port. The router's main port is the public one.
fn port_offsets(role: Role) -> (u16, u16) {
    match role {
        Role::Meta => (MEMBER_PORT, 21),
        Role::Segment => (31, 41),
        Role::Engine => (0, 50),
        Role::Router => (0, 30),
    }
}

/// Returns the address that stands for all of the host's, with IPv6 if one socket can serve both versions.
fn all_addresses() -> IpAddr {
    let is_dual =
        std::fs::read_to_string("/proc/sys/net/ipv6/bindv6only").is_ok_and(|text| text.trim() == "0");
    match is_dual && std::net::TcpListener::bind((Ipv6Addr::UNSPECIFIED, 0)).is_ok() {
        true => Ipv6Addr::UNSPECIFIED.into(),
        false => Ipv4Addr::UNSPECIFIED.into(),
    }
}
