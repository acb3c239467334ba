//! The supervisor of `sextant dev` and `sextant serve`. It starts all processes, restarts those that exit, and stops them in order.

use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::pin::{Pin, pin};
use std::time::{Duration, Instant};

use scaling::{PollResult, Scaling};
use sextant_meta::MetaClient;
use sextant_node::cluster_transport::Mode;
pub(crate) use sextant_node::logging::print_line;
use sextant_node::{cluster_transport, exit, net, shutdown};
use tokio::runtime::Builder;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinHandle;
use tokio::time::sleep;

use super::child::{Child, Exited, last_line};
use super::layout::Layout;
use super::{DevError, SupervisorOptions, scrape};
use crate::cluster_file::{self, ClusterFile, Role};
use crate::region;

mod controller;
mod registry;
mod scaling;
mod stop;
mod web;

/// How long to wait for a port to become free: the processes of a killed cluster take a moment to exit.
const PORT_TIMEOUT: Duration = Duration::from_secs(3);
/// Interval between probes of the SQL port.
const PROBE_EVERY: Duration = Duration::from_millis(20);
/// Interval between attempts to start following another region.
const FOLLOW_EVERY: Duration = Duration::from_secs(1);

/// An event for the supervisor's loop, other than a signal.
enum Event {
    Exited(Exited),
    Restart(usize),
    /// The follower volume has been created, so its engine can start.
    Follows,
    Ready,
    /// The cluster has managed volumes, so it needs a router.
    Branches,
    /// The result of an autoscaling poll.
    Looked(PollResult),
    /// The grace period of a stopping process (index, pid) has expired.
    Kill(usize, u32),
}

struct Supervisor<'a> {
    dir: &'a Path,
    layout: Layout,
    children: Vec<Child>,
    wishes: SupervisorOptions,
    /// Whether the first engine accepts SQL connections.
    ready: watch::Sender<bool>,
    /// Why the supervisor must give up.
    failure: Option<DevError>,
    controller: Option<controller::ControllerThread>,
    /// Whether the replicas have been started.
    has_replicas: bool,
    web: Option<web::WebPort>,
    scaling: Scaling,
    began: Instant,
    sql_watch: Option<JoinHandle<()>>,
    exits: mpsc::Sender<Exited>,
    events: mpsc::Sender<Event>,
}

/// What the caller's work can do with the running cluster.
pub(crate) struct Handle {
    ready: watch::Receiver<bool>,
    layouts: mpsc::Sender<Layout>,
}

impl Handle {
    /// Waits until the first engine accepts SQL connections.
    pub(crate) async fn ready(&mut self) {
        // The sender outlives the work.
        let _ = self.ready.wait_for(|ready| *ready).await;
    }

    /// Replaces all processes except the first, which is the router in both layouts.
    pub(crate) async fn replace_processes(&self, layout: Layout) {
        let _ = self.layouts.send(layout).await;
    }
}

/// Runs the cluster until `work` ends, or until `signal` does, in which case it returns `None`. The caller holds the folder's lock.
/// `after_engines` runs when the engines have stopped, and storage still runs.
pub(crate) async fn run<T>(
    layout: Layout,
    wishes: SupervisorOptions,
    mut signal: Pin<&mut impl Future<Output = ()>>,
    work: impl AsyncFnOnce(Handle) -> T,
    after_engines: impl Future<Output = ()>,
) -> Result<Option<T>, DevError> {
    check_ports(&layout).await?;
    if let Some(tls_dir) = &layout.tls_dir {
        // The supervisor's own requests to the cluster need a certificate too.
        cluster_transport::enable_tls(tls_dir, Mode::Require)?;
    }
    let (exits, mut exited) = mpsc::channel(64);
    let (events, mut happened) = mpsc::channel(64);
    let (layouts, mut next_layouts) = mpsc::channel(1);
    let dir = layout.dir.clone();
    let mut supervisor = Supervisor {
        dir: &dir,
        children: layout.children.iter().cloned().map(Child::new).collect(),
        layout,
        wishes,
        ready: watch::Sender::new(false),
        failure: None,
        controller: None,
        has_replicas: false,
        web: None,
        scaling: Scaling::default(),
        began: Instant::now(),
        sql_watch: None,
        exits,
        events,
    };
    if !supervisor.is_server() {
        supervisor
            .start_web(supervisor.layout.children.iter().any(|child| child.http == supervisor.layout.web()));
        supervisor.announce();
    }
    let handle = Handle { ready: supervisor.ready.subscribe(), layouts };
    let outcome = async {
        let mut work = pin!(work(handle));
        supervisor.start_all()?;
        loop {
            let event = tokio::select! {
                biased;
                () = &mut signal => return Ok(None),
                Some(exit) = exited.recv() => Event::Exited(exit),
                Some(event) = happened.recv() => event,
                Some(layout) = next_layouts.recv() => {
                    supervisor.replace_processes(layout, &mut exited).await?;
                    continue;
                }
                done = &mut work => return Ok(Some(done)),
            };
            supervisor.on_event(event);
            supervisor.failure.take().map_or(Ok(()), Err)?;
        }
    };
    let outcome = outcome.await;
    let is_signalled = matches!(outcome, Ok(None));
    if is_signalled {
        print_line("stopping: engine, then storage, then metadata");
    }
    tokio::select! {
        () = supervisor.stop_all(&mut exited, after_engines) => {}
        // A second signal kills all processes immediately. Acknowledged commits survive without a clean shutdown.
        () = shutdown::wait_for_signal(), if is_signalled => supervisor.kill_all(&mut exited).await,
    }
    let written =
        supervisor.write_file(None).or_else(|error| if supervisor.is_server() { Ok(()) } else { Err(error) });
    outcome.and_then(|outcome| written.map(|()| outcome))
}

impl Supervisor<'_> {
    fn is_server(&self) -> bool {
        self.layout.server.is_some()
    }

    fn start_all(&mut self) -> Result<(), DevError> {
        if self.layout.of(Role::Engine).next().is_some() {
            self.controller = Some(self.start_controller()?);
        }
        for index in 0..self.children.len() {
            let Child { spec, pid, .. } = &self.children[index];
            // Replicas start later, once the first engine has opened the volume.
            if pid.is_none()
                && !spec.is_replica()
                && (spec.role != Role::Engine || self.wishes.follow.is_none())
            {
                self.start(index)?;
            }
        }
        if let Some(other) = self.wishes.follow.clone() {
            self.follow(other);
        }
        // A server must start on a full disk, where its processes release their reserves. The next event writes the file again.
        self.changed().or_else(|error| if self.is_server() { Ok(()) } else { Err(error) })
    }

    async fn replace_processes(
        &mut self,
        layout: Layout,
        exited: &mut mpsc::Receiver<Exited>,
    ) -> Result<(), DevError> {
        self.stop_behind_router(exited, async {}).await;
        self.children.truncate(1);
        self.children.extend(layout.children.iter().skip(1).cloned().map(Child::new));
        self.layout = layout;
        self.start_all()
    }

    /// Creates the volume as a follower of the cluster in `other`, unless it exists. This must precede the engine, which would
    /// create an empty volume.
    fn follow(&self, other: PathBuf) {
        let events = self.events.clone();
        let meta = self.children.iter().filter(|child| child.spec.role == Role::Meta);
        let client = MetaClient::new(meta.map(|child| child.spec.address).collect());
        let encrypted = self.layout.encryption_key.is_some();
        let follow = async move || {
            let mut reported = String::new();
            while let Err(error) = region::begin(&client, &other, encrypted).await {
                let why = error.to_string();
                if why != reported {
                    print_line(&format!("the volume does not follow {} yet: {why}", other.display()));
                    reported = why;
                }
                sleep(FOLLOW_EVERY).await;
            }
            // Ignore a send error, which only means that the supervisor is stopping.
            let _ = events.send(Event::Follows).await;
        };
        // An archive must be read on the thread that opened it, so use a dedicated thread with a single-threaded runtime.
        let runtime = Builder::new_current_thread().enable_all().build();
        let began = runtime.and_then(|runtime| {
            std::thread::Builder::new().name("follow".to_owned()).spawn(move || runtime.block_on(follow()))
        });
        if let Err(error) = began {
            print_line(&format!(
                "cannot start the thread that makes the volume follow the other region: {error}"
            ));
        }
    }

    fn start(&mut self, index: usize) -> Result<(), DevError> {
        if self.web.as_ref().is_some_and(|web| web.address == self.children[index].spec.http) {
            self.start_web(true);
            self.web_url().iter().for_each(|url| {
                print_line(&format!("the last replica needs the web port, so SQL over HTTP moves to {url}"))
            });
        }
        let child = &mut self.children[index];
        child
            .start(index, &self.layout, &self.wishes, self.exits.clone())
            .map_err(|source| DevError::Spawn { name: child.spec.name.clone(), source })?;
        if child.spec.role == Role::Engine && !child.spec.is_replica() {
            self.watch_sql();
        }
        Ok(())
    }

    fn on_event(&mut self, event: Event) {
        match event {
            Event::Exited(exit) => self.on_exit(exit),
            Event::Restart(index) => {
                // The child may have been stopped or restarted during the delay.
                if let Some(child) =
                    self.children.get_mut(index).filter(|child| !child.is_stopped && child.pid.is_none())
                {
                    child.restarts += 1;
                    self.start_or_later(index);
                }
            }
            Event::Looked(looked) => {
                if !self.scale(looked) {
                    return;
                }
            }
            Event::Branches => {
                if self.is_server() || !self.start_router() {
                    return;
                }
            }
            Event::Kill(index, pid) => self.kill(index, pid),
            Event::Follows => {
                let first = self
                    .children
                    .iter()
                    .position(|child| child.spec.role == Role::Engine && !child.spec.is_replica());
                first.into_iter().for_each(|index| self.start_or_later(index));
            }
            Event::Ready => {
                let is_ready = self.children.iter().any(|c| c.spec.role == Role::Engine && c.pid.is_some());
                self.ready.send_replace(is_ready);
                if is_ready && !self.is_server() {
                    self.start_replicas();
                    print_line(&format!("ready after {:.1} s", self.began.elapsed().as_secs_f64()));
                }
            }
        }
        // A failure to write `cluster.json`, such as a full disk, must not stop the cluster.
        if let Err(error) = self.changed() {
            print_line(&error.to_string());
        }
    }

    fn on_exit(&mut self, Exited { index, status }: Exited) {
        let child = &mut self.children[index];
        let pause = child.ended();
        if child.is_stopped {
            return self.has_left(index);
        }
        if child.spec.role == Role::Engine && !child.spec.is_replica() {
            self.ready.send_replace(false);
            self.began = Instant::now();
        }
        let how = match &status {
            Ok(status) if status.code() == Some(i32::from(exit::FENCED)) => "was fenced".to_owned(),
            Ok(status) => match status.signal() {
                Some(signal) => format!("was ended by signal {signal}"),
                None => format!("ended with {status}"),
            },
            Err(error) => format!("is lost: {error}"),
        };
        let is_misconfigured = status.as_ref().is_ok_and(|status| status.code() == Some(exit::USAGE.into()));
        // A server fails for a wrong setting only at its start. Later, its other processes go on while the file is corrected.
        if self.layout.server.is_some() && (!self.wishes.restart || is_misconfigured && child.restarts == 0) {
            self.failure =
                Some(DevError::ChildFailed { name: child.spec.name.clone(), how, is_misconfigured });
            return;
        }
        let next = match self.wishes.restart {
            true => format!("starting it again in {} ms", pause.as_millis()),
            false => "not restarting it".to_owned(),
        };
        print_line(&format!("{} {how}; {next}", child.spec.name));
        if self.layout.server.is_none()
            && status.is_ok_and(|status| status.signal().is_none())
            && let Some(line) = last_line(&child.spec.log)
        {
            print_line(&format!("  last log line: {line}"));
        }
        if self.wishes.restart {
            self.restart_after(index, pause);
        }
    }

    fn start_or_later(&mut self, index: usize) {
        if let Err(error) = self.start(index) {
            print_line(&error.to_string());
            let pause = self.children[index].ended();
            self.restart_after(index, pause);
        }
    }

    /// Starts the replicas the first time that the writer is ready.
    fn start_replicas(&mut self) {
        if !std::mem::replace(&mut self.has_replicas, true) {
            let replicas = |index: &usize| self.children[*index].spec.is_replica();
            let replicas: Vec<usize> = (0..self.children.len()).filter(replicas).collect();
            replicas.into_iter().for_each(|index| self.start_or_later(index));
            self.forget_unused_processes();
            self.watch_load();
        }
    }

    fn restart_after(&self, index: usize, pause: Duration) {
        let events = self.events.clone();
        tokio::spawn(async move {
            sleep(pause).await;
            // Ignore a send error, which only means that the supervisor is stopping.
            let _ = events.send(Event::Restart(index)).await;
        });
    }

    /// Sends `Event::Ready` when the started engine accepts SQL connections.
    fn watch_sql(&mut self) {
        let (events, sql) = (self.events.clone(), self.layout.sql());
        let watch = tokio::spawn(async move {
            wait_for_sql(sql).await;
            // Ignore a send error, which only means that the supervisor is stopping.
            let _ = events.send(Event::Ready).await;
        });
        if let Some(former) = self.sql_watch.replace(watch) {
            former.abort();
        }
    }

    fn changed(&self) -> Result<(), DevError> {
        self.write_file(Some(std::process::id()))
    }

    fn write_file(&self, supervisor_pid: Option<u32>) -> Result<(), DevError> {
        let children = self.children.iter().map(|child| cluster_file::Child {
            name: child.spec.name.clone(),
            role: child.spec.role,
            id: child.spec.id,
            az: child.spec.az,
            pid: child.pid,
            stopped: child.is_stopped,
            restarts: child.restarts,
            address: child.spec.address,
            http: child.spec.http,
            data: child.spec.data.clone(),
            log: child.spec.log.clone(),
        });
        let file = ClusterFile {
            postgres_url: postgres_url(&self.layout),
            web_url: self.web_url(),
            base_port: self.layout.base_port,
            segments: self.layout.segments,
            encrypted: self.layout.encryption_key.is_some(),
            archive_url: self.layout.archive_url.clone(),
            tls_dir: self.layout.tls_dir.clone(),
            supervisor_pid,
            ready: *self.ready.borrow(),
            is_server: self.is_server(),
            socket_dir: self.layout.server.as_ref().map(|server| server.socket_dir.clone()),
            other_members: self
                .layout
                .server
                .iter()
                .flat_map(|server| server.other_members.clone())
                .collect(),
            children: children.collect(),
        };
        Ok(file.write(self.dir)?)
    }

    fn announce(&self) {
        let port = self.layout.base_port;
        let dir = self.dir.display();
        let storage = 3 * self.layout.nodes_per_az();
        let replica_ports = self.layout.replica_ports();
        let ports = replica_ports.chunk_by(|port, next| port + 1 == *next).map(|row| match row {
            [port] => port.to_string(),
            row => format!("{}-{}", row[0], row[row.len() - 1]),
        });
        let ports = ports.collect::<Vec<_>>().join(", ");
        let replicas = match replica_ports.len() {
            0 => String::new(),
            1 => format!(", 1 replica at port {ports}"),
            n => format!(", {n} replicas at ports {ports}"),
        };
        let router = self.layout.router().map_or_else(String::new, |[writer, reader]| {
            format!(
                "router {} for read-write clients, {} for read-only clients: it forwards each to a suitable engine\n  ",
                writer.port(),
                reader.port()
            )
        });
        let http = self
            .web_url()
            .map_or_else(String::new, |url| format!("http   {url} for SQL, and /v2 for WebSocket\n  "));
        print_line(&format!(
            "Sextant: 3 metadata processes, {} storage nodes in 3 zones, 1 writer{}\n  \
             psql   psql -h 127.0.0.1 -p {port} -U postgres postgres\n  \
             url    {}\n  \
             {http}{router}\
             web    http://127.0.0.1:{}/ for the cluster, http://{}/ for branches\n  \
             ports  {port} SQL, {} its HTTP; {}-{} metadata, {}-{} HTTP; {}-{} storage, {}-{} HTTP\n  \
             data   {dir} (cluster.json lists every process)\n  \
             logs   {dir}/logs/NAME.log",
            storage,
            replicas,
            postgres_url(&self.layout),
            port + 21,
            self.layout.controller(),
            port + 50,
            port + 11,
            port + 13,
            port + 21,
            port + 23,
            port + 31,
            port + 30 + storage,
            port + 41,
            port + 40 + storage,
        ));
    }
}

/// Waits until a server answers at an SQL port.
pub(crate) async fn wait_for_sql(address: std::net::SocketAddr) {
    while sextant_node::sql_port::probe(address, Duration::from_secs(1)).await.is_err() {
        sleep(PROBE_EVERY).await;
    }
}

/// Returns the libpq connection URL of the cluster.
pub(crate) fn postgres_url(layout: &Layout) -> String {
    match layout.server {
        Some(_) => layout.router_url(),
        None => format!("postgresql://postgres@{}/postgres", layout.sql()),
    }
}

/// Checks that all ports are free before starting anything. The error names the process that needs the port.
async fn check_ports(layout: &Layout) -> Result<(), DevError> {
    let deadline = Instant::now() + PORT_TIMEOUT;
    for (addr, what) in layout.ports() {
        while let Err(error) = net::bind(addr, &what).await {
            if Instant::now() >= deadline || error.source.kind() != std::io::ErrorKind::AddrInUse {
                return Err(error.into());
            }
            sleep(PROBE_EVERY).await;
        }
    }
    Ok(())
}
