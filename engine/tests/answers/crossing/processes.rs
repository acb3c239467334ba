//! The engines and the router of one run, as real processes on the test kit's shared cluster.

use std::net::{SocketAddr, TcpStream};

use libtest_mimic::Failed;
use sextant_testkit::cluster::{StandaloneProcess, Volume};
use sextant_testkit::{any_engine, connect_to, wait_for_ok, wait_until, web};

use super::stage::{Change, Layout};

/// The smallest cache that an engine accepts, and an ordinary one.
const TINY_CACHE: [&str; 2] = ["--cache-bytes", "4194304"];
const ORDINARY_CACHE: [&str; 2] = ["--cache-bytes", "33554432"];
/// The offsets of the router's ports.
const ROUTER_PORTS: [(&str, u16); 4] =
    [("--listen", 10), ("--listen-reader", 20), ("--http", 30), ("--listen-web", 29)];

pub(super) struct Processes {
    router: Option<StandaloneProcess>,
    /// The engines by the offsets of their ports.
    engines: [Option<StandaloneProcess>; 2],
    writer: u16,
    /// The name of the volume or branch that the engines serve.
    name: String,
    layout: Layout,
    volume: Volume,
}

impl Processes {
    pub(super) fn start(layout: Layout) -> Result<Processes, Failed> {
        let volume = Volume::without_engine();
        let name = volume.name().to_owned();
        let mut processes =
            Processes { router: None, engines: [None, None], writer: 0, name, layout, volume };
        processes.start_all()?;
        Ok(processes)
    }

    pub(super) fn entrance(&self) -> SocketAddr {
        if self.layout.has_router { self.volume.address(ROUTER_PORTS[0].1) } else { self.writer() }
    }

    pub(super) fn writer(&self) -> SocketAddr {
        self.volume.address(self.writer)
    }

    pub(super) fn replica(&self) -> Option<SocketAddr> {
        self.layout.has_replica.then(|| self.volume.address(1 - self.writer))
    }

    pub(super) fn web(&self) -> SocketAddr {
        self.volume.address(ROUTER_PORTS[3].1)
    }

    /// Returns the sum of the router's series that start with `series`.
    pub(super) fn router_metric(&self, series: &str) -> f64 {
        web::metric(self.volume.address(ROUTER_PORTS[2].1), series)
    }

    fn instance(&self, nth: u16) -> String {
        format!("engine-{}-of-{}", nth + 1, self.name)
    }

    /// Starts an engine, and waits until it serves in its role.
    fn start_engine(&mut self, nth: u16) -> Result<(), Failed> {
        let archive = self.volume.data().join("archive").display().to_string();
        let cache = if self.layout.has_tiny_cache { TINY_CACHE } else { ORDINARY_CACHE };
        let options =
            [&["--archive", &archive, "--proxy-protocol-networks", "127.0.0.1"][..], &cache].concat();
        let (engine, _) = self.volume.engine_for(&self.name, &self.instance(nth), nth, &options);
        self.engines[usize::from(nth)] = Some(engine);
        self.wait_for_engine(nth)
    }

    fn wait_for_engine(&self, nth: u16) -> Result<(), Failed> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let port = self.volume.address(nth).port();
        runtime.block_on(async {
            drop(if nth == self.writer { connect_to(port).await } else { any_engine(port).await });
        });
        Ok(())
    }

    fn start_all(&mut self) -> Result<(), Failed> {
        self.start_engine(self.writer)?;
        if self.layout.has_replica {
            self.start_engine(1 - self.writer)?;
        }
        if self.layout.has_router {
            let mut words = vec!["router", "--volume", &self.name, "--hold-ms=60000", "--proxy-protocol"];
            words.extend(self.layout.has_pool.then_some("--pool-size=1"));
            self.router = Some(self.volume.start_process("router", &words, &ROUTER_PORTS));
            let address = self.volume.address(ROUTER_PORTS[2].1);
            wait_until("the router listens", || TcpStream::connect(address).is_ok());
            if self.layout.routes_reads {
                web::wait_for_replicas(address, 1);
            }
        }
        Ok(())
    }

    pub(super) fn replace_writer(&mut self, change: Change) -> Result<(), Failed> {
        let other = 1 - self.writer;
        if change == Change::Switchover {
            let words = ["instance", "switchover", "--volume", &self.name, "--to", &self.instance(other)];
            // The command refuses a replica that the metadata group does not know yet.
            wait_for_ok("the switchover", || self.volume.sextant(&words));
            self.writer = other;
            self.wait_for_engine(other)?;
            return self.wait_for_engine(1 - other);
        }
        if change == Change::Branch {
            let branch = format!("{}-b", self.name);
            self.volume.sextant(&["clone", &self.name, "--to", &branch, "--no-endpoint"])?;
            self.name = branch;
        }
        // The replica is killed first, so that it does not take over.
        self.router = None;
        self.engines[usize::from(other)] = None;
        self.engines[usize::from(self.writer)] = None;
        self.start_all()
    }
}
