//! The client of a workload, and the servers that it talks to.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;

use libtest_mimic::Failed;
use sextant_redo::FeatureLevel;
use sextant_sql::StatementKind;
use sextant_testkit::DEADLINE;
use sextant_testkit::web::WebSocket;
use sextant_volume::memory::MemoryStore;
use tokio::runtime::Runtime;

use super::conditions::Kind;
use super::processes::Processes;
use crate::file::{self, Answer};
use crate::session::Session;

pub(super) trait Transport: Read + Write {}

impl<T: Read + Write> Transport for T {}

pub(super) type Client = Session<Box<dyn Transport>>;

/// The servers that a run needs.
#[derive(Clone, Copy, Default)]
pub(super) struct Layout {
    /// Whether the engines are real processes on a cluster. Otherwise one engine runs in this process, on a volume in memory.
    pub(super) has_processes: bool,
    pub(super) has_tiny_cache: bool,
    pub(super) has_replica: bool,
    pub(super) has_router: bool,
    pub(super) has_pool: bool,
    /// Whether the client has `sextant.route_reads = auto`.
    pub(super) routes_reads: bool,
    pub(super) uses_websocket: bool,
    /// Whether this is a control run.
    pub(super) is_control: bool,
    /// Whether the engine reports the session's state to the client, as it does to a router.
    pub(super) reports_state: bool,
}

impl Layout {
    pub(super) fn of(kinds: &[&Kind]) -> Layout {
        let mut layout = Layout::default();
        kinds.iter().for_each(|kind| (kind.needs)(&mut layout));
        layout.has_router |= layout.has_pool;
        layout.has_processes |= layout.has_router || layout.has_replica;
        layout
    }
}

/// A way to replace the writer.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Change {
    /// The engines are killed and started again.
    Restart,
    /// The work goes on in a clone of the volume.
    Branch,
    /// The writer and the replica exchange their roles, and the router moves the client's session.
    Switchover,
}

struct LocalEngine {
    store: Arc<MemoryStore>,
    address: SocketAddr,
    runtime: Option<Runtime>,
}

impl LocalEngine {
    fn start(store: Arc<MemoryStore>, layout: Layout) -> Result<LocalEngine, Failed> {
        // The page cache rounds zero up to its smallest number of frames.
        let cache_bytes = if layout.has_tiny_cache { 0 } else { crate::CACHE_BYTES };
        let (runtime, _, address) =
            crate::serve_with_cache(store.clone(), FeatureLevel::CURRENT, cache_bytes)?;
        Ok(LocalEngine { store, address, runtime: Some(runtime) })
    }
}

impl Drop for LocalEngine {
    fn drop(&mut self) {
        // After a panic the engine may be in an endless loop, for which a plain drop would wait.
        if let Some(runtime) = self.runtime.take_if(|_| std::thread::panicking()) {
            runtime.shutdown_background();
        }
    }
}

enum Servers {
    Local(LocalEngine),
    Real(Box<Processes>),
}

pub(super) struct Stage {
    /// The session that runs the workload.
    pub(super) client: Client,
    servers: Servers,
    pub(super) layout: Layout,
    /// The statements that give a new session the settings and the role of the client.
    settings: Vec<String>,
    /// The number of times that the writer was replaced, which ends the sessions of conditions.
    pub(super) generation: usize,
    /// The descriptions of the wrong answers at the current statement.
    pub(super) faults: Vec<String>,
}

pub(super) fn connect(address: SocketAddr, settings: &[(&str, &str)]) -> Result<Client, Failed> {
    let stream = TcpStream::connect(address)?;
    stream.set_nodelay(true)?;
    stream.set_read_timeout(Some(DEADLINE))?;
    Ok(Session::start(Box::new(stream), "postgres", settings))
}

impl Servers {
    fn entrance(&self) -> SocketAddr {
        match self {
            Servers::Local(engine) => engine.address,
            Servers::Real(processes) => processes.entrance(),
        }
    }

    /// Opens the session that runs the workload.
    fn connect_client(&self, layout: Layout) -> Result<Client, Failed> {
        let mut settings = Vec::new();
        settings.extend(layout.reports_state.then_some(("sextant.router", "on")));
        settings.extend(layout.routes_reads.then_some(("sextant.route_reads", "auto")));
        match self {
            Servers::Real(processes) if layout.uses_websocket => {
                Ok(Session::start(Box::new(WebSocket::connect(processes.web())), "postgres", &settings))
            }
            _ => connect(self.entrance(), &settings),
        }
    }
}

impl Stage {
    pub(super) fn start(layout: Layout) -> Result<Stage, Failed> {
        let servers = match layout.has_processes {
            true => Servers::Real(Box::new(Processes::start(layout)?)),
            false => Servers::Local(LocalEngine::start(crate::prepared::prepared_store(), layout)?),
        };
        let mut client = servers.connect_client(layout)?;
        client.run_or_panic(file::SETUP);
        Ok(Stage { client, servers, layout, settings: Vec::new(), generation: 0, faults: Vec::new() })
    }

    /// Returns the address to which the client connects: the router's, or else the writer's.
    pub(super) fn entrance(&self) -> SocketAddr {
        self.servers.entrance()
    }

    pub(super) fn writer(&self) -> SocketAddr {
        match &self.servers {
            Servers::Local(engine) => engine.address,
            Servers::Real(processes) => processes.writer(),
        }
    }

    pub(super) fn replica(&self) -> Option<SocketAddr> {
        match &self.servers {
            Servers::Local(_) => None,
            Servers::Real(processes) => processes.replica(),
        }
    }

    pub(super) fn processes(&self) -> Result<&Processes, Failed> {
        match &self.servers {
            Servers::Local(_) => Err("the layout has no processes".into()),
            Servers::Real(processes) => Ok(processes),
        }
    }

    /// Returns the number of pages that the engine has read from storage, if it runs in this process.
    pub(super) fn page_reads(&self) -> Option<u64> {
        match &self.servers {
            Servers::Local(engine) => Some(engine.store.page_read_count()),
            Servers::Real(_) => None,
        }
    }

    /// Runs statements of these kinds in the client's session.
    pub(super) fn run(&mut self, sql: &str, kinds: &[StatementKind]) -> Answer {
        use StatementKind::{Reset, Set};
        let is_setting = !kinds.is_empty() && kinds.iter().all(|kind| matches!(kind, Set { .. } | Reset(_)));
        if is_setting && self.client.is_idle() { self.set(sql) } else { self.client.run(sql) }
    }

    /// Runs a SET or RESET in the client's session, and keeps it for the sessions that continue or imitate that one.
    pub(super) fn set(&mut self, sql: &str) -> Answer {
        let answer = self.client.run(sql);
        if answer.error.is_none() {
            self.settings.push(sql.to_owned());
        }
        answer
    }

    /// Returns the statements of [`Stage::set`] so far. Some may fail when they are repeated, as for a dropped role.
    pub(super) fn settings(&self) -> &[String] {
        &self.settings
    }

    /// Replaces the writer, and continues in a session with the same settings. A control run replaces only the session.
    pub(super) fn replace_writer(&mut self, change: Change) -> Result<(), Failed> {
        if !self.layout.is_control {
            // A new writer may skip values of a sequence, as PostgreSQL does after a crash.
            let restorations = connect(self.writer(), &[])?.run(SEQUENCE_POSITIONS).rows;
            match &mut self.servers {
                Servers::Local(engine) => *engine = LocalEngine::start(engine.store.crash(), self.layout)?,
                Servers::Real(processes) => processes.replace_writer(change)?,
            }
            let mut admin = connect(self.writer(), &[("default_transaction_read_only", "off")])?;
            restorations.iter().for_each(|sql| admin.run_or_panic(sql));
        }
        self.generation += 1;
        if self.layout.is_control || change != Change::Switchover {
            self.client = self.servers.connect_client(self.layout)?;
            for sql in &self.settings {
                self.client.run(sql);
            }
        }
        Ok(())
    }
}

/// Returns statements that put each used sequence back to its present position, unless it has lost that it was used.
const SEQUENCE_POSITIONS: &str = "
    select format('select setval(%s, %s) where pg_sequence_last_value(%1$s) is not null', seqrelid, last_value)
    from pg_sequence, pg_sequence_last_value(seqrelid) last_value where last_value is not null";
