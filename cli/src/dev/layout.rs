//! Which processes a development cluster has, and where each listens and keeps its data.
//!
//! All ports lie in one block of [`PORTS`] above the base port `N`:
//!
//! | port | use |
//! | --- | --- |
//! | `N` | SQL (PostgreSQL protocol) |
//! | `N+1` to `N+9` | SQL of the replicas |
//! | `N+10`, `N+20` | SQL of the router, for clients that write and for those that read; `N+30` is its `/metrics` and `/health` |
//! | `N+11` to `N+13` | metadata processes 1 to 3 |
//! | `N+14` to `N+19` | SQL of the replicas from the tenth on; `N+24` to `N+29` are their `/metrics` and `/health` |
//! | `N+29` | SQL over HTTP and WebSocket, which moves to a free port if there is a 15th replica |
//! | `N+21` to `N+23` | the metadata processes' `/metrics` and `/health` |
//! | `N+31` to `N+39` | storage nodes 1 to 6, and spare nodes 7 to 9 |
//! | `N+40` | the controller: the console and the HTTP API |
//! | `N+41` to `N+49` | the storage nodes' `/metrics` and `/health` |
//! | `N+50` | the writer's `/metrics` and `/health` |
//! | `N+51` to `N+59` | the replicas' `/metrics` and `/health` |
//!
//! The unused ports in between are reserved for more instances of each role. The engines of endpoints use any free ports.

use std::ffi::OsString;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};

use sextant_engine::types::PostgresVersion;
use sextant_node::cluster_transport;
use sextant_redo::SegmentLayout;

use super::DevError;
use crate::cluster_file::Role;
use crate::memory_defaults::{ENGINE_CACHE, MemoryDefault, STORAGE_MEMORY, STORAGE_PAGE_CACHE};

/// The default base port, close to PostgreSQL's 5432.
pub(crate) const DEFAULT_BASE_PORT: u16 = 5440;
/// Number of consecutive ports, starting at the base port, that belong to the cluster.
pub(crate) const PORTS: u16 = 60;

const META_MEMBERS: u16 = 3;
const ZONES: u16 = 3;
/// Minimum storage nodes per zone, which hold the zone's two copies.
pub(crate) const NODES_PER_AZ: u16 = 2;
/// Maximum storage nodes per zone, limited by the port range.
pub(crate) const NODES_PER_AZ_MAX: u16 = 3;
/// Maximum number of replicas: a volume has at most sixteen engines.
pub(crate) const REPLICAS_MAX: u16 = 15;
/// Number of engines that get consecutive ports starting at the base port.
const ENGINES_IN_A_ROW: u16 = 10;
const META_RPC: u16 = 10;
const META_HTTP: u16 = 20;
const STORAGE_RPC: u16 = 30;
const STORAGE_HTTP: u16 = 40;
const ENGINE_HTTP: u16 = 50;
const ROUTER: u16 = 10;
const ROUTER_READER: u16 = 20;
const WEB: u16 = 29;
const ROUTER_HTTP: u16 = 30;
const CONTROLLER_HTTP: u16 = 40;

impl Role {
    /// Returns the subcommand that runs this role.
    pub(crate) fn verb(self) -> &'static str {
        match self {
            Role::Meta => "meta",
            Role::Segment => "segment",
            Role::Engine => "engine",
            Role::Router => "router",
        }
    }

    fn port_name(self) -> &'static str {
        match self {
            Role::Meta => "metadata",
            Role::Segment => "storage",
            Role::Engine => "SQL",
            Role::Router => "SQL, writers",
        }
    }
}

/// One process of the cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ChildSpec {
    /// Unique name, also used for the data folder and log file.
    pub(crate) name: String,
    pub(crate) role: Role,
    /// Number among the processes of the same role, from 1.
    pub(crate) id: u64,
    /// Availability zone; `None` for engines and routers.
    pub(crate) az: Option<u16>,
    /// Address of the role's main service.
    pub(crate) address: SocketAddr,
    /// Address of `/metrics` and `/health`.
    pub(crate) http: SocketAddr,
    pub(crate) data: PathBuf,
    /// File that receives the process's output.
    pub(crate) log: PathBuf,
}

impl ChildSpec {
    /// Whether this engine starts as a replica.
    pub(crate) fn is_replica(&self) -> bool {
        self.role == Role::Engine && self.id > 1
    }
}

/// How the processes of `sextant serve` differ from those of a development cluster. They log to the supervisor's output.
#[derive(Debug, Clone, Default)]
pub(crate) struct ServerProfile {
    /// The command line of each role's only process.
    pub(crate) arguments: Vec<(Role, Vec<OsString>)>,
    pub(crate) endpoint_arguments: Vec<OsString>,
    /// The ports that the processes have beside those of their [`ChildSpec`].
    pub(crate) further_ports: Vec<(SocketAddr, String)>,
    /// The URL at which clients reach the router.
    pub(crate) url: String,
    pub(crate) socket_dir: PathBuf,
    pub(crate) http_token: String,
    /// The metadata members, if none is a child.
    pub(crate) other_members: Vec<SocketAddr>,
}

/// The processes, ports and folders of a cluster on this machine.
#[derive(Debug, Clone)]
pub(crate) struct Layout {
    /// The cluster's data folder.
    pub(crate) dir: PathBuf,
    /// First port of the block.
    pub(crate) base_port: u16,
    /// The volume's segment layout.
    pub(crate) segments: SegmentLayout,
    /// File with the key of an encrypted cluster.
    pub(crate) encryption_key: Option<PathBuf>,
    /// The archive folder, if the archive is one.
    pub(crate) archive: Option<PathBuf>,
    /// The URL of the archive, if it is in an object store.
    pub(crate) archive_url: Option<String>,
    /// File with the archive key, if the cluster is encrypted.
    pub(crate) archive_key: Option<PathBuf>,
    /// Folder of the certificate shared by all processes, if TLS is on.
    pub(crate) tls_dir: Option<PathBuf>,
    /// Seconds without clients after which engines pause.
    pub(crate) pause_after_s: Option<u64>,
    /// Page cache size of each engine, if not the default.
    pub(crate) cache_bytes: Option<u64>,
    /// Size of each engine's cache on the local disk, if it has one.
    pub(crate) local_cache_bytes: Option<u64>,
    /// The sum of each storage node's `memory_bytes` and `page_cache_bytes`, if not the default.
    pub(crate) storage_memory_bytes: Option<u64>,
    /// Each storage node's `log_budget_bytes`, if not the default.
    pub(crate) log_budget_bytes: Option<u64>,
    /// Each storage node's `log_file_bytes`, if not the default.
    pub(crate) log_file_bytes: Option<u64>,
    /// Pages per protection group of a new volume, if not the default.
    pub(crate) pages_per_pg: Option<u64>,
    /// The version of PostgreSQL for a new volume, if not the default.
    pub(crate) postgres_version: Option<PostgresVersion>,
    /// The router's `pool_size`.
    pub(crate) pool_size: Option<u16>,
    /// The router's `hold_ms`, if not the default.
    pub(crate) hold_ms: Option<u64>,
    /// Processes in start order: metadata, storage nodes, writer, replicas, router. Processes added later are appended.
    pub(crate) children: Vec<ChildSpec>,
    /// Set for `sextant serve`.
    pub(crate) server: Option<ServerProfile>,
}

impl Layout {
    /// Returns the URL or the folder of the archive.
    pub(crate) fn archive_address(&self) -> Option<OsString> {
        self.archive_url.clone().map(OsString::from).or_else(|| self.archive.clone().map(OsString::from))
    }

    /// Lays out a cluster with six full segments, its data under `dir` and its ports starting at `base_port`.
    pub(crate) fn new(
        dir: &Path,
        base_port: u16,
        nodes_per_az: u16,
        replicas: u16,
    ) -> Result<Layout, DevError> {
        if base_port == 0 || base_port.checked_add(PORTS).is_none() {
            return Err(DevError::BasePort { base_port });
        }
        let child = |role, id, az, port, http| spec((dir, base_port), (role, id), az, [port, http]);
        let meta =
            (1..=META_MEMBERS).map(|id| child(Role::Meta, id, Some(id - 1), META_RPC + id, META_HTTP + id));
        let storage = (1..=ZONES * nodes_per_az).map(|id| {
            // Number the first two nodes of every zone before any spare node, so that spare nodes can be added later without
            // renumbering.
            let (pair, spare) = ((id - 1) / NODES_PER_AZ, (id - 1) % ZONES);
            let az = if pair < ZONES { pair } else { spare };
            child(Role::Segment, id, Some(az), STORAGE_RPC + id, STORAGE_HTTP + id)
        });
        let children = meta.chain(storage).collect();
        let mut layout = Layout {
            dir: dir.to_owned(),
            base_port,
            segments: SegmentLayout::default(),
            encryption_key: None,
            archive: None,
            archive_url: None,
            archive_key: None,
            tls_dir: None,
            pause_after_s: None,
            postgres_version: None,
            cache_bytes: None,
            local_cache_bytes: None,
            storage_memory_bytes: None,
            log_budget_bytes: None,
            log_file_bytes: None,
            pages_per_pg: None,
            pool_size: None,
            hold_ms: None,
            children,
            server: None,
        };
        (1..=replicas + 1).for_each(|id| _ = layout.add_engine(id));
        if replicas > 0 {
            layout.add_router();
        }
        Ok(layout)
    }

    /// Adds engine number `id`. Engine 1 listens on the base port.
    pub(crate) fn add_engine(&mut self, id: u16) -> ChildSpec {
        self.add((Role::Engine, id), engine_ports(id - 1))
    }

    /// Adds a router. Returns `None` if the cluster already has one.
    pub(crate) fn add_router(&mut self) -> Option<ChildSpec> {
        self.router().is_none().then(|| self.add((Role::Router, 1), [ROUTER, ROUTER_HTTP]))
    }

    fn add(&mut self, who: (Role, u16), ports: [u16; 2]) -> ChildSpec {
        let spec = spec((&self.dir, self.base_port), who, None, ports);
        self.children.push(spec.clone());
        spec
    }

    /// Returns the number of storage nodes in each zone.
    pub(crate) fn nodes_per_az(&self) -> u16 {
        self.of(Role::Segment).count() as u16 / ZONES
    }

    /// Returns the replicas' SQL ports, ordered by engine number.
    pub(crate) fn replica_ports(&self) -> Vec<u16> {
        let replicas = self.of(Role::Engine).filter(|engine| engine.is_replica());
        replicas.map(|engine| engine.address.port()).collect()
    }

    /// Returns the first engine's SQL address.
    pub(crate) fn sql(&self) -> SocketAddr {
        loopback(self.base_port)
    }

    /// Returns the usual address for SQL over HTTP and WebSocket.
    pub(crate) fn web(&self) -> SocketAddr {
        loopback(self.base_port + WEB)
    }

    /// Returns the router's writer and reader addresses, if there is a router.
    pub(crate) fn router(&self) -> Option<[SocketAddr; 2]> {
        self.of(Role::Router)
            .next()
            .map(|_| [ROUTER, ROUTER_READER].map(|port| loopback(self.base_port + port)))
    }

    /// Returns the router's URL, whether or not it has been started.
    pub(crate) fn router_url(&self) -> String {
        match &self.server {
            Some(server) => server.url.clone(),
            None => format!("postgresql://postgres@{}/postgres", loopback(self.base_port + ROUTER)),
        }
    }

    pub(crate) fn controller(&self) -> SocketAddr {
        loopback(self.base_port + CONTROLLER_HTTP)
    }

    /// Returns the command-line arguments of an endpoint's engine, without the program name and `--endpoint`.
    pub(crate) fn endpoint_arguments(&self) -> Vec<OsString> {
        if let Some(server) = &self.server {
            return server.endpoint_arguments.clone();
        }
        let engine = spec((&self.dir, 0), (Role::Engine, 0), None, [0, 0]);
        self.arguments(&engine)
    }

    /// Returns every address with a description of the process and service that use it.
    pub(crate) fn ports(&self) -> impl Iterator<Item = (SocketAddr, String)> {
        let of_children = self.children.iter().flat_map(|child| {
            let service = format!("{} ({})", child.name, child.role.port_name());
            [(child.address, service), (child.http, format!("{} (HTTP)", child.name))]
        });
        of_children
            .chain([(self.controller(), "the controller (HTTP)".to_owned())])
            .chain(self.router().map(|[_, reader]| (reader, "router-1 (SQL, readers)".to_owned())))
            .chain(self.server.iter().flat_map(|server| server.further_ports.clone()))
    }

    /// Returns the command-line arguments of `child`, without the program name.
    pub(crate) fn arguments(&self, child: &ChildSpec) -> Vec<OsString> {
        if let Some(server) = &self.server {
            let of_role = server.arguments.iter().filter(|(role, _)| *role == child.role);
            return of_role.flat_map(|(_, arguments)| arguments.clone()).collect();
        }
        let mut out: Vec<OsString> = vec![child.role.verb().into()];
        let mut option = |name: &str, value: OsString| out.extend([name.into(), value]);
        option("--listen", child.address.to_string().into());
        option("--http", child.http.to_string().into());
        if let Some(dir) = &self.tls_dir {
            option("--tls-dir", dir.clone().into());
        }
        if matches!(child.role, Role::Segment | Role::Engine) {
            self.archive_address().iter().for_each(|archive| option("--archive", archive.into()));
            self.archive_key.iter().for_each(|key| option("--archive-key-file", key.into()));
        }
        match child.role {
            Role::Meta => {
                option("--data", child.data.clone().into());
                option("--id", child.id.to_string().into());
                for member in self.of(Role::Meta) {
                    option("--peer", format!("{}={}", member.id, member.address).into());
                }
            }
            Role::Segment => {
                option("--data", child.data.clone().into());
                option("--az", child.az.unwrap_or(0).to_string().into());
                for (name, rule, thirds) in
                    [("--memory-bytes", &STORAGE_MEMORY, 2), ("--page-cache-bytes", &STORAGE_PAGE_CACHE, 1)]
                {
                    let given = self.storage_memory_bytes.map(|bytes| bytes / 3 * thirds);
                    option(
                        name,
                        given.unwrap_or_else(|| self.memory_share(rule, child.role)).to_string().into(),
                    );
                }
                // The nodes share one disk, so their logs must not grow with it.
                option("--log-budget-bytes", self.log_budget_bytes.unwrap_or(1 << 30).to_string().into());
                if let Some(bytes) = self.log_file_bytes {
                    option("--log-file-bytes", bytes.to_string().into());
                }
                self.encryption_key.iter().for_each(|key| option("--encryption-key-file", key.into()));
                self.of(Role::Meta).for_each(|member| option("--meta", member.address.to_string().into()));
            }
            Role::Engine => {
                // The router runs on this host too.
                option("--proxy-protocol-networks", "127.0.0.1".into());
                // Offer TLS to SQL clients too, using the cluster's certificate.
                if let Some(dir) = &self.tls_dir {
                    option("--ssl-cert-file", dir.join(cluster_transport::CERTIFICATE_FILE).into());
                    option("--ssl-key-file", dir.join(cluster_transport::PRIVATE_KEY_FILE).into());
                }
                let share = || (child.id > 0).then(|| self.memory_share(&ENGINE_CACHE, child.role));
                if let Some(bytes) = self.cache_bytes.or_else(share) {
                    option("--cache-bytes", bytes.to_string().into());
                }
                if let Some(bytes) = self.local_cache_bytes {
                    option("--local-cache-bytes", bytes.to_string().into());
                    option("--local-cache-dir", self.dir.clone().into());
                }
                self.pages_per_pg.iter().for_each(|pages| option("--pages-per-pg", pages.to_string().into()));
                self.of(Role::Meta).for_each(|member| option("--meta", member.address.to_string().into()));
                // Engine 0 stands for those of endpoints, which get the rest from the metadata group.
                if child.id > 0 {
                    option("--instance", child.name.clone().into());
                    // Prefer the first engine as writer, because it listens on the base port.
                    option("--tier", if child.is_replica() { "1" } else { "0" }.into());
                    option("--segments", self.segments.to_string().into());
                    self.pause_after_s
                        .iter()
                        .for_each(|after| option("--pause-after-s", after.to_string().into()));
                    self.postgres_version
                        .iter()
                        .for_each(|version| option("--postgres-version", version.to_string().into()));
                    option("--cache-list", child.data.with_extension("pages").into());
                    out.extend(self.encryption_key.as_ref().map(|_| "--encrypted".into()));
                }
            }
            Role::Router => {
                if let Some([_, reader]) = self.router() {
                    option("--listen-reader", reader.to_string().into());
                }
                self.of(Role::Meta).for_each(|member| option("--meta", member.address.to_string().into()));
                if let Some(dir) = &self.tls_dir {
                    option("--ssl-cert-file", dir.join(cluster_transport::CERTIFICATE_FILE).into());
                    option("--ssl-key-file", dir.join(cluster_transport::PRIVATE_KEY_FILE).into());
                    option("--ssl-engine-ca-file", dir.join(cluster_transport::CA_FILE).into());
                }
                self.hold_ms.iter().for_each(|ms| option("--hold-ms", ms.to_string().into()));
                self.pool_size.iter().for_each(|size| option("--pool-size", size.to_string().into()));
                out.extend(["--proxy-protocol", "--all-volumes"].map(OsString::from));
            }
        }
        out
    }

    /// Returns a memory setting for a process of `role`. The engines share one half of the host, and the storage nodes the other.
    fn memory_share(&self, default: &MemoryDefault, role: Role) -> u64 {
        default.for_part_of_host(2 * self.of(role).count()) as u64
    }

    pub(crate) fn of(&self, role: Role) -> impl Iterator<Item = &ChildSpec> {
        self.children.iter().filter(move |child| child.role == role)
    }
}

/// Builds the spec of a process from the offsets of its service port and HTTP port.
fn spec(
    (dir, base_port): (&Path, u16),
    (role, id): (Role, u16),
    az: Option<u16>,
    [port, http]: [u16; 2],
) -> ChildSpec {
    let name = format!("{}-{id}", role.verb());
    ChildSpec {
        role,
        id: u64::from(id),
        az,
        address: loopback(base_port + port),
        http: loopback(base_port + http),
        data: dir.join(&name),
        log: dir.join("logs").join(format!("{name}.log")),
        name,
    }
}

/// Returns the SQL and HTTP port offsets of engine `n`, counted from 0.
fn engine_ports(n: u16) -> [u16; 2] {
    match n.checked_sub(ENGINES_IN_A_ROW) {
        None => [n, ENGINE_HTTP + n],
        // Further engines use the ports after those of the metadata processes.
        Some(more) => [META_RPC, META_HTTP].map(|first| first + META_MEMBERS + 1 + more),
    }
}

fn loopback(port: u16) -> SocketAddr {
    SocketAddr::from((Ipv4Addr::LOCALHOST, port))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn two_storage_nodes_in_each_of_three_zones() {
        let layout = Layout::new(Path::new("d"), 5440, 2, 0).expect("fits");
        let zones: Vec<_> = layout.of(Role::Segment).map(|child| child.az).collect();
        assert_eq!(zones, [0, 0, 1, 1, 2, 2].map(Some));
        let layout = Layout::new(Path::new("d"), 5440, 3, 2).expect("fits");
        let zones: Vec<_> = layout.of(Role::Segment).map(|child| child.az).collect();
        assert_eq!(zones, [0, 0, 1, 1, 2, 2, 0, 1, 2].map(Some), "spare nodes come behind");
        assert_eq!(layout.of(Role::Meta).count(), 3);
        assert_eq!((layout.of(Role::Engine).count(), layout.replica_ports().len()), (3, 2));
        assert_eq!((layout.sql().port(), layout.replica_ports()), (5440, vec![5441, 5442]));
    }

    #[test]
    fn every_port_is_in_the_block_and_given_once() {
        let layout = Layout::new(Path::new("d"), 6000, NODES_PER_AZ_MAX, REPLICAS_MAX).expect("fits");
        let ports: Vec<u16> = layout.ports().map(|(addr, _)| addr.port()).collect();
        assert_eq!(ports.iter().collect::<BTreeSet<_>>().len(), ports.len());
        assert!(ports.iter().all(|port| (6000..6000 + PORTS).contains(port)), "{ports:?}");
    }

    #[test]
    fn replicas_that_come_later_have_the_ports_that_they_would_have_had() {
        let all = Layout::new(Path::new("d"), 6000, 2, REPLICAS_MAX).expect("fits");
        let mut layout = Layout::new(Path::new("d"), 6000, 2, 0).expect("fits");
        for id in [7, 16] {
            let engine = layout.add_engine(id);
            assert!(engine.is_replica() && all.children.contains(&engine), "{engine:?}");
        }
        assert!(layout.add_router().is_some_and(|router| all.children.contains(&router)));
        assert!(layout.add_router().is_none());
        assert_eq!(layout.replica_ports(), [6006, 6019]);
    }

    #[test]
    fn a_base_port_without_room_above_is_refused() {
        for bad in [0, u16::MAX - PORTS + 1, u16::MAX] {
            assert!(
                matches!(Layout::new(Path::new("d"), bad, 2, 0), Err(DevError::BasePort { .. })),
                "{bad}"
            );
        }
        assert!(Layout::new(Path::new("d"), u16::MAX - PORTS, 2, 0).is_ok());
    }

    #[test]
    fn each_metadata_process_knows_all() {
        let layout = Layout::new(Path::new("d"), 5440, 2, 0).expect("fits");
        for child in layout.of(Role::Meta) {
            let line: Vec<String> =
                layout.arguments(child).iter().map(|part| part.to_string_lossy().into_owned()).collect();
            for peer in ["1=127.0.0.1:5451", "2=127.0.0.1:5452", "3=127.0.0.1:5453"] {
                assert!(line.contains(&peer.to_owned()), "{line:?}");
            }
        }
    }
}
