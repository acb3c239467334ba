//! Gives a test a volume with its own engines, on a cluster that concurrent tests share.

use std::net::TcpStream;
use std::ops::Deref;
use std::os::unix::process::ExitStatusExt;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, PoisonError, Weak, mpsc};
use std::thread::JoinHandle;

use super::{Cluster, ClusterHandle, Process, StandaloneProcess};
use crate::{Ports, any_engine, signal, wait_until};

/// A cluster that runs as long as a test uses it, so it neither idles nor collects the volumes of a whole run.
struct SharedCluster {
    data: PathBuf,
    /// The thread that owns the processes, and the channel whose closing ends it.
    owner: Option<(JoinHandle<()>, mpsc::Sender<()>)>,
}

impl SharedCluster {
    fn join_or_start() -> Arc<SharedCluster> {
        static RUNNING: Mutex<Weak<SharedCluster>> = Mutex::new(Weak::new());
        let mut running = RUNNING.lock().unwrap_or_else(PoisonError::into_inner);
        let shared = running.upgrade().unwrap_or_else(|| Arc::new(SharedCluster::start()));
        *running = Arc::downgrade(&shared);
        shared
    }

    fn start() -> SharedCluster {
        let ((started, data), (in_use, released)) = (mpsc::channel(), mpsc::channel());
        let thread = std::thread::spawn(move || {
            let cluster = Cluster::started();
            started.send(cluster.data()).expect("the test waits");
            let _ = released.recv();
        });
        SharedCluster { data: data.recv().expect("the shared cluster starts"), owner: Some((thread, in_use)) }
    }
}

impl Drop for SharedCluster {
    fn drop(&mut self) {
        if let Some((thread, in_use)) = self.owner.take() {
            drop(in_use);
            let _ = thread.join();
        }
    }
}

/// A new volume on the shared cluster. Its processes are never restarted, and are killed on drop.
pub struct Volume {
    router: Option<StandaloneProcess>,
    engines: Vec<(Process, StandaloneProcess)>,
    handle: ClusterHandle,
    _cluster: Arc<SharedCluster>,
}

impl Volume {
    /// Reserves a name, a folder and ports. The first engine creates the volume.
    pub fn without_engine() -> Volume {
        static NUMBER: AtomicU32 = AtomicU32::new(1);
        let cluster = SharedCluster::join_or_start();
        let name = format!("test-{}", NUMBER.fetch_add(1, Ordering::Relaxed));
        let handle = ClusterHandle::new(&cluster.data, name, Ports::reserve());
        Volume { router: None, engines: Vec::new(), handle, _cluster: cluster }
    }

    /// Starts a writer and waits until it accepts SQL connections.
    pub fn started() -> Volume {
        Volume::with_replicas(0, &[])
    }

    /// Starts a writer and replicas, all with these options of `sextant engine`, and waits for them.
    pub fn with_replicas(replicas: u16, options: &[&str]) -> Volume {
        let mut volume = Volume::without_engine();
        (0..=replicas).for_each(|_| volume.add_engine(options));
        volume
    }

    /// Starts an engine on the next port, and waits until it accepts SQL connections.
    pub fn add_engine(&mut self, options: &[&str]) {
        let nth = self.engines.len() as u16;
        let name = format!("engine-{}-of-{}", nth + 1, self.name());
        let archive = self.data().join("archive").display().to_string();
        let tier = if nth == 0 { "0" } else { "1" };
        let own = ["--archive", &archive, "--tier", tier, "--proxy-protocol-networks", "127.0.0.1"];
        let (engine, port) = self.engine_for(self.name(), &name, nth, &[&own[..], options].concat());
        let process = Process {
            role: "engine".to_owned(),
            az: None,
            pid: Some(engine.pid()),
            restarts: 0,
            address: self.address(nth),
            http: self.address(50 + nth),
            data: self.folder().to_owned(),
            log: self.log(&name),
            name,
        };
        self.engines.push((process, engine));
        // The caller may be inside a runtime, where it cannot start another.
        let probe = std::thread::spawn(move || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
            runtime.expect("a runtime").block_on(any_engine(port));
        });
        probe.join().expect("the engine starts");
    }

    /// Starts a router, 10 ports above the first engine for writers and 20 above it for readers.
    pub fn start_router(&mut self, options: &[&str]) {
        let words = [&["router", "--volume", self.name(), super::supervised::ROUTER_HOLD], options].concat();
        let ports = [("--listen", 10), ("--listen-reader", 20), ("--http", 30)];
        self.router = Some(self.start_process("router", &words, &ports));
        wait_until("the router listens", || TcpStream::connect(self.address(30)).is_ok());
    }

    /// Returns the engines in the order of their ports.
    pub fn engines(&self) -> Vec<Process> {
        self.engines.iter().map(|(process, _)| process.clone()).collect()
    }

    /// Returns the first engine.
    pub fn engine(&self) -> Process {
        self.engines().remove(0)
    }

    /// Stops the router and the engines, and asserts a clean exit of each that the test has not killed.
    pub fn stop(&mut self) {
        self.router.take().into_iter().for_each(StandaloneProcess::stop);
        // Replicas stop first, so that none takes over.
        while let Some((process, mut engine)) = self.engines.pop() {
            signal(engine.pid(), libc::SIGTERM);
            let status = engine.ended();
            assert!(status.success() || status.signal() == Some(libc::SIGKILL), "{}: {status}", process.name);
        }
    }
}

impl Deref for Volume {
    type Target = ClusterHandle;

    fn deref(&self) -> &ClusterHandle {
        &self.handle
    }
}
