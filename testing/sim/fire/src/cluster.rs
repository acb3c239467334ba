//! A cluster with one real process per role, and a proxy for every metadata member and storage node. A second engine slot takes
//! over from a paused engine.
//!
//! | port offset | use |
//! | --- | --- |
//! | 0, 1 | SQL of the two engines |
//! | 11 to 13, 21 to 23 | metadata members, their HTTP |
//! | 14 to 16 | the metadata members' proxies |
//! | 31 to 36, 41 to 46 | storage nodes, their HTTP |
//! | 2 to 7 | the storage nodes' proxies |
//! | 50, 51 | the engines' HTTP |
//! | 54 to 59 | the two routers of the ledger's clients |
//! | 8, 9, 52, 53 | with backups: SQL and HTTP of the operator's engines |
//! | 37, 38, 47, 48 | with backups: a spare storage process with two drives, which no fault targets alone |
//! | 17, 18 | SQL and HTTP of the engine that floods the nodes |
//!
//! Processes know only the proxies' addresses: members use them for their peers, and each node advertises its own proxy.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::time::Duration;

use sextant_meta::MetaClient;
use sextant_sim::rng::Rng;
use sextant_testkit::faults::WrongClock;

use crate::backups::Tools;
use crate::ledger::{Pooling, Router};
use crate::ports::Ports;
use crate::process::RoleProcess;
use crate::proxy::{Fault, Proxy};
use crate::truth::Admin;

/// The number of metadata members.
pub const META_MEMBER_COUNT: usize = 3;
/// The number of storage nodes. Each zone has two: nodes 0 and 1 are in the first, and so on.
pub const STORAGE_NODE_COUNT: usize = 6;
/// The storage node whose data directory may be on a small file system.
pub const SMALL_DISK_NODE: usize = STORAGE_NODE_COUNT - 1;
/// The size of the small file system: several times what the node stores in a one-hour run.
pub const SMALL_DISK_BYTES: u64 = 512 << 20;

/// How long a process may take to stop before it is killed.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);

/// The log file size. This and the following limits are small, so that a short run fills log files, materializes pages, overflows
/// the page cache and grows the volume.
pub(crate) const LOG_FILE_BYTES: u64 = 8 << 20;
/// The log budget of a storage node. It is large, so that the node with the small disk still has to allocate
/// log files after that disk is filled. All nodes use the same budget, so that a lagging node can catch up
/// from its peers' log.
pub(crate) const LOG_BUDGET_BYTES: u64 = 160 << 20;
const CACHE_BYTES: u64 = 4 << 20;
const PAGES_PER_PG: u64 = 1024;
/// The silence after which a storage node is replaced. Ordinary faults are shorter.
const REPLACE_AFTER_S: u64 = 15;

/// The processes and proxies of a test cluster.
#[derive(Debug)]
pub struct Cluster {
    /// Metadata members.
    pub meta: Vec<RoleProcess>,
    /// Storage nodes.
    pub nodes: Vec<RoleProcess>,
    /// Two engine slots, of which one should be running.
    pub engines: [RoleProcess; 2],
    /// The index in `engines` of the writer.
    pub writer: usize,
    /// The proxies for the metadata members.
    pub meta_links: Vec<Proxy>,
    /// The proxies for the storage nodes.
    pub node_links: Vec<Proxy>,
    /// The binary, flags and ports with which the test runs `sextant` commands, or `None` if the cluster has no archive.
    pub(crate) tools: Option<Tools>,
    /// The flag that specifies the certificate, if TLS is used.
    tls: Vec<String>,
    ports: Ports,
    sextant: PathBuf,
    dir: PathBuf,
    /// The data folders of the storage nodes, except the spare one.
    pub(crate) node_folders: Vec<PathBuf>,
    /// The name and the clock of each of [`Cluster::processes_mut`], if they have their own clocks.
    pub(crate) clocks: Vec<(String, WrongClock)>,
}

impl Cluster {
    /// Starts the proxies but no process yet. Data goes in `dir` and logs in `dir/logs`; [`SMALL_DISK_NODE`] stores its data in
    /// `small_disk`, if given. Must be called on a Tokio runtime.
    pub async fn new(
        sextant: &Path,
        dir: &Path,
        small_disk: Option<&Path>,
        ports: Ports,
        rng: &mut Rng,
    ) -> io::Result<Cluster> {
        std::fs::create_dir_all(dir.join("logs"))?;
        let at = Addresses { base: ports.base };
        let role = |name: String, arguments: Vec<String>| {
            let log = dir.join("logs").join(format!("{name}.log"));
            RoleProcess::new(name, sextant, arguments, log)
        };
        let with_data = |name: String, mut arguments: Vec<String>, place: &Path| {
            arguments.extend(["--data".to_owned(), place.join(&name).display().to_string()]);
            role(name, arguments)
        };
        let meta = (0..META_MEMBER_COUNT)
            .map(|n| with_data(format!("meta-{}", n + 1), at.meta_arguments(n), dir))
            .collect();
        let mut node_folders = Vec::new();
        let node = |n| {
            let place = small_disk.filter(|_| n == SMALL_DISK_NODE).unwrap_or(dir);
            let name = format!("segment-{}", n + 1);
            node_folders.push(place.join(&name));
            with_data(name, at.node_arguments(n), place)
        };
        let nodes = (0..STORAGE_NODE_COUNT).map(node).collect();
        let engines = [0, 1].map(|n| role(format!("engine-{}", n + 1), at.engine_arguments(n)));
        let (mut meta_links, mut node_links) = (Vec::new(), Vec::new());
        for n in 0..META_MEMBER_COUNT {
            meta_links.push(Proxy::start(at.meta_proxy(n), at.meta(n), rng.next_u64()).await?);
        }
        for n in 0..STORAGE_NODE_COUNT {
            node_links.push(Proxy::start(at.node_proxy(n), at.node(n), rng.next_u64()).await?);
        }
        Ok(Cluster {
            meta,
            nodes,
            engines,
            writer: 0,
            meta_links,
            node_links,
            tools: None,
            tls: Vec::new(),
            ports,
            sextant: sextant.to_owned(),
            dir: dir.to_owned(),
            node_folders,
            clocks: Vec::new(),
        })
    }

    /// Gives each process a wall clock of its own, if there is a C compiler.
    pub(crate) fn use_own_clocks(&mut self) {
        let give = |role: &mut RoleProcess| {
            let clock = WrongClock::new()?;
            role.env = clock.env();
            Some((role.name.clone(), clock))
        };
        let clocks = self.processes_mut().map_while(give).collect();
        self.clocks = clocks;
    }

    pub(crate) fn snapshot_folder(&self, node: usize) -> PathBuf {
        self.dir.join(format!("snapshot-{}", node + 1))
    }

    pub(crate) fn admin(&self) -> Admin {
        Admin { sextant: self.sextant.clone(), flags: self.flags() }
    }

    /// Configures all processes to use the certificate in `folder`.
    pub(crate) fn use_tls(&mut self, folder: &Path) {
        let tls = vec!["--tls-dir".to_owned(), folder.display().to_string()];
        self.processes_mut().for_each(|role| role.add_arguments(&tls));
        self.tls = tls;
    }

    /// Adds an archive in `dir`, and a third storage node in the first zone, so that a node there can be drained.
    pub(crate) fn use_archive(&mut self, sextant: &Path, dir: &Path) -> io::Result<()> {
        let (at, archive, logs) = (self.addresses(), dir.join("archive"), dir.join("logs"));
        std::fs::create_dir(&archive)?;
        let mut spare = line("segment", at.node(STORAGE_NODE_COUNT), at.node_http(STORAGE_NODE_COUNT));
        let (data, log_file) = (dir.join("spare").display().to_string(), LOG_FILE_BYTES.to_string());
        spare.extend(["--az", "0", "--data", &data, "--log-file-bytes", &log_file].map(str::to_owned));
        let drive = dir.join("spare-drive").display().to_string();
        [&data, &drive].into_iter().try_for_each(std::fs::create_dir)?;
        spare.extend(["--drive".to_owned(), drive]);
        spare.extend(self.flags());
        self.nodes.push(RoleProcess::new(
            "segment-spare".to_owned(),
            sextant,
            spare,
            logs.join("segment-spare.log"),
        ));
        let flag = ["--archive".to_owned(), archive.display().to_string()];
        self.nodes.iter_mut().for_each(|node| node.add_arguments(&flag));
        let ports = [0, 1].map(|place| (at.port(8, place).port(), at.port(52, place).port()));
        let meta = MetaClient::new(self.meta_addresses());
        self.tools =
            Some(Tools { sextant: sextant.to_owned(), flags: self.flags(), meta, archive, logs, ports });
        Ok(())
    }

    /// Starts an engine for another volume, and returns it with its SQL port.
    pub(crate) fn start_neighbour(&self, volume: &str) -> io::Result<(RoleProcess, u16)> {
        let at = self.addresses();
        let mut arguments = line("engine", at.port(17, 0), at.port(18, 0));
        let cache = CACHE_BYTES.to_string();
        arguments
            .extend(["--volume", volume, "--instance", volume, "--cache-bytes", &cache].map(str::to_owned));
        arguments.extend(self.flags());
        let log = self.dir.join("logs").join("neighbour.log");
        let mut engine = RoleProcess::new(volume.to_owned(), &self.sextant, arguments, log);
        engine.start()?;
        Ok((engine, at.port(17, 0).port()))
    }

    /// Prepares an empty storage node on another host of the second zone, and returns it with its address.
    pub(crate) fn new_node(&self) -> io::Result<(RoleProcess, SocketAddr)> {
        let (at, n, data) = (self.addresses(), STORAGE_NODE_COUNT + 2, self.dir.join("newcomer"));
        if data.exists() {
            std::fs::remove_dir_all(&data)?;
        }
        let mut arguments = line("segment", at.node(n), at.node_http(n));
        arguments.extend(["--az=1", "--host=newcomer"].map(str::to_owned));
        arguments
            .extend([format!("--data={}", data.display()), format!("--log-file-bytes={LOG_FILE_BYTES}")]);
        arguments.extend(self.tools.iter().map(|tools| format!("--archive={}", tools.archive.display())));
        arguments.extend(self.flags());
        let log = self.dir.join("logs").join("newcomer.log");
        Ok((RoleProcess::new("newcomer".to_owned(), &self.sextant, arguments, log), at.node(n)))
    }

    /// Returns the flags that a command needs to reach the cluster.
    pub(crate) fn flags(&self) -> Vec<String> {
        self.addresses().meta_flags().chain(self.tls.iter().cloned()).collect()
    }

    /// Starts the metadata members, storage nodes and writer that are not running.
    pub fn start_all(&mut self) -> io::Result<()> {
        let writer = self.writer;
        self.meta.iter_mut().chain(&mut self.nodes).try_for_each(RoleProcess::start)?;
        self.engines[writer].start()
    }

    /// Starts an unpooled and a pooled router, with logs in `dir/logs`. No fault targets them.
    pub(crate) fn start_routers(&self, sextant: &Path, dir: &Path) -> io::Result<[Router; 2]> {
        let start = |pooling| Router::start(sextant, dir, self.ports.base, &self.flags(), pooling);
        Ok([start(Pooling::Unpooled)?, start(Pooling::Pooled)?])
    }

    /// Kills all processes at once and returns how many were running.
    pub fn kill_all(&mut self) -> u64 {
        self.processes_mut().for_each(|role| role.send_sigkill());
        self.processes_mut().map(|role| u64::from(role.reap())).sum()
    }

    /// Stops all processes gracefully.
    pub fn stop_all(&mut self) {
        self.engines
            .iter_mut()
            .chain(&mut self.nodes)
            .chain(&mut self.meta)
            .for_each(|r| r.stop(STOP_TIMEOUT));
    }

    /// Clears the faults on all proxies.
    #[deprecated(since = "0.5.0", note = "Sextant no longer uses it")]
    pub fn heal_links(&self) {
        self.proxies().for_each(|link| link.set_fault(Fault::None));
    }

    /// Returns all proxies.
    pub fn proxies(&self) -> impl Iterator<Item = &Proxy> {
        self.meta_links.iter().chain(&self.node_links)
    }

    /// Returns the processes of all metadata members, storage nodes and engines.
    pub fn processes_mut(&mut self) -> impl Iterator<Item = &mut RoleProcess> {
        self.meta.iter_mut().chain(&mut self.nodes).chain(&mut self.engines)
    }

    /// Returns the engines' SQL ports, the current writer's first.
    #[must_use]
    pub fn sql_ports(&self) -> [u16; 2] {
        let port = |place: usize| self.addresses().sql(place).port();
        [port(self.writer), port(1 - self.writer)]
    }

    pub(crate) fn writer_http_address(&self) -> String {
        self.addresses().port(50, self.writer).to_string()
    }

    /// `host:port` of a storage node's `/health` and `/metrics`.
    #[must_use]
    pub fn node_http_address(&self, node: usize) -> String {
        self.addresses().node_http(node).to_string()
    }

    /// Returns the `host:port` of a metadata member's HTTP server.
    #[must_use]
    pub fn meta_http_address(&self, member: usize) -> String {
        self.addresses().meta_http(member).to_string()
    }

    /// Returns a storage node's direct address, which bypasses its proxy.
    #[must_use]
    pub fn node_address(&self, node: usize) -> SocketAddr {
        self.addresses().node(node)
    }

    /// Returns the addresses of the metadata members' proxies.
    #[must_use]
    pub fn meta_addresses(&self) -> Vec<SocketAddr> {
        (0..META_MEMBER_COUNT).map(|n| self.addresses().meta_proxy(n)).collect()
    }

    fn addresses(&self) -> Addresses {
        Addresses { base: self.ports.base }
    }
}

/// Computes each process's addresses and command-line arguments from the base port.
struct Addresses {
    base: u16,
}

impl Addresses {
    fn port(&self, above: u16, n: usize) -> SocketAddr {
        SocketAddr::from((Ipv4Addr::LOCALHOST, self.base + above + n as u16))
    }

    fn sql(&self, place: usize) -> SocketAddr {
        self.port(0, place)
    }

    fn meta(&self, n: usize) -> SocketAddr {
        self.port(11, n)
    }

    fn meta_proxy(&self, n: usize) -> SocketAddr {
        self.port(14, n)
    }

    fn meta_http(&self, n: usize) -> SocketAddr {
        self.port(21, n)
    }

    fn node(&self, n: usize) -> SocketAddr {
        self.port(31, n)
    }

    fn node_http(&self, n: usize) -> SocketAddr {
        self.port(41, n)
    }

    fn node_proxy(&self, n: usize) -> SocketAddr {
        self.port(2, n)
    }

    fn meta_arguments(&self, n: usize) -> Vec<String> {
        let mut out = line("meta", self.meta(n), self.meta_http(n));
        out.extend(["--id".to_owned(), (n + 1).to_string()]);
        out.extend(["--replace-after-s".to_owned(), REPLACE_AFTER_S.to_string()]);
        out.extend(["--rebalance-after-s", "3"].map(str::to_owned));
        for peer in 0..META_MEMBER_COUNT {
            out.extend(["--peer".to_owned(), format!("{}={}", peer + 1, self.meta_proxy(peer))]);
        }
        out
    }

    fn node_arguments(&self, n: usize) -> Vec<String> {
        let mut out = line("segment", self.node(n), self.node_http(n));
        let options = [
            ("--advertise", self.node_proxy(n).to_string()),
            ("--az", (n / 2).to_string()),
            ("--log-file-bytes", LOG_FILE_BYTES.to_string()),
            ("--log-budget-bytes", LOG_BUDGET_BYTES.to_string()),
        ];
        out.extend(options.into_iter().flat_map(|(name, value)| [name.to_owned(), value]));
        out.extend(self.meta_flags());
        out
    }

    fn engine_arguments(&self, place: usize) -> Vec<String> {
        let mut out = line("engine", self.sql(place), self.port(50, place));
        let options = [
            ("--instance", format!("engine-{}", place + 1)),
            ("--proxy-protocol-networks", Ipv4Addr::LOCALHOST.to_string()),
            ("--cache-bytes", CACHE_BYTES.to_string()),
            ("--pages-per-pg", PAGES_PER_PG.to_string()),
        ];
        out.extend(options.into_iter().flat_map(|(name, value)| [name.to_owned(), value]));
        out.extend(self.meta_flags());
        out
    }

    fn meta_flags(&self) -> impl Iterator<Item = String> {
        (0..META_MEMBER_COUNT).flat_map(|n| ["--meta".to_owned(), self.meta_proxy(n).to_string()])
    }
}

fn line(verb: &str, listen: SocketAddr, http: SocketAddr) -> Vec<String> {
    vec![verb.to_owned(), "--listen".to_owned(), listen.to_string(), "--http".to_owned(), http.to_string()]
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `META_MEMBER_COUNT`")]
pub use self::META_MEMBER_COUNT as META;
#[deprecated(since = "0.3.0", note = "renamed to `SMALL_DISK_NODE`")]
pub use self::SMALL_DISK_NODE as SMALL_NODE;
#[deprecated(since = "0.3.0", note = "renamed to `STORAGE_NODE_COUNT`")]
pub use self::STORAGE_NODE_COUNT as NODES;

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn every_port_is_in_the_block_and_given_once() {
        let at = Addresses { base: 0 };
        let mut all: Vec<u16> = (0..2).flat_map(|n| [at.sql(n).port(), at.port(50, n).port()]).collect();
        all.extend(
            (0..META_MEMBER_COUNT)
                .flat_map(|n| [at.meta(n), at.meta_proxy(n), at.meta_http(n)])
                .map(|a| a.port()),
        );
        all.extend(
            (0..STORAGE_NODE_COUNT)
                .flat_map(|n| [at.node(n), at.node_proxy(n), at.node_http(n)])
                .map(|a| a.port()),
        );
        assert_eq!(all.iter().collect::<BTreeSet<_>>().len(), all.len(), "{all:?}");
        assert!(all.iter().all(|port| *port < 60), "{all:?}");
    }

    #[test]
    fn everybody_is_told_the_proxies_addresses_alone() {
        let at = Addresses { base: 1000 };
        let real: Vec<String> = (0..META_MEMBER_COUNT).map(|n| at.meta(n).to_string()).collect();
        let node = at.node_arguments(2);
        let engine = at.engine_arguments(1);
        let knows = |line: &[String], address: &str| line.iter().any(|part| part.contains(address));
        assert!(real.iter().all(|address| !knows(&node, address) && !knows(&engine, address)));
        assert!(knows(&node, &at.node_proxy(2).to_string()));
        let member = at.meta_arguments(0);
        assert!(!knows(&member, &real[1]) && knows(&member, &at.meta_proxy(0).to_string()));
    }
}
