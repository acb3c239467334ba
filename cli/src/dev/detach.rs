//! `sextant dev --detach` and `sextant dev stop`: a supervisor without a terminal.

use std::fs::{File, OpenOptions};
use std::io::{Read, Seek, SeekFrom};
use std::path::Path;
use std::process::Stdio;
use std::time::{Duration, Instant};

use sextant_node::identity::{DataDir, IdentityError};
use sextant_node::{http_get, sql_port};
use tokio::process::Command;
use tokio::time::{sleep, timeout};

use super::DevError;
use super::exit_watch::ExitWatch;
use super::layout::Layout;
use super::supervisor::{postgres_url, print_line};
use crate::cluster_file::{ClusterFile, Role};

/// Timeout for the cluster to accept SQL connections. Startup normally takes one or two seconds.
const READY_TIMEOUT: Duration = Duration::from_secs(60);
/// How long the replicas and the router are awaited once the writer is ready. The cluster is usable without them.
const OTHERS_TIMEOUT: Duration = Duration::from_secs(30);
/// How long the router may take to find the replicas. It never does in a region that has no writer.
const ROUTING_TIMEOUT: Duration = Duration::from_secs(3);
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);
/// Timeout for a cluster to stop. The three roles stop in sequence, and each is killed after ten seconds.
const STOP_TIMEOUT: Duration = Duration::from_secs(40);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Starts a supervisor in a new process session and returns once the cluster accepts SQL connections.
pub(crate) async fn start(dir: &Path, layout: &Layout) -> Result<(), DevError> {
    let logs = dir.join("logs");
    let path = logs.join("supervisor.log");
    let io = |what, source| DevError::Io { what, path: path.clone(), source };
    sextant_node::identity::create_private_dir(&logs).map_err(|source| io("create", source))?;
    let mut log = OpenOptions::new()
        .create(true)
        .append(true)
        .read(true)
        .open(&path)
        .map_err(|source| io("write", source))?;
    let from = log.seek(SeekFrom::End(0)).map_err(|source| io("write", source))?;
    let mut process = command(&log)
        .and_then(|mut command| command.spawn())
        .map_err(|source| DevError::Spawn { name: "the supervisor".to_owned(), source })?;
    let pid = process.id();
    let deadline = Instant::now() + READY_TIMEOUT;
    while Instant::now() < deadline {
        if let Ok(Some(_)) = process.try_wait() {
            return Err(DevError::NotStarted { reason: said_since(&mut log, from) });
        }
        if let Some(file) = ClusterFile::read(dir)?.filter(|file| file.ready && file.supervisor_pid == pid) {
            wait_for_all_sql_ports(&file).await;
            wait_until_router_has_replicas(&file).await;
            let dir = dir.display();
            let router = layout.router().map_or_else(String::new, |[writer, reader]| {
                format!("router: {writer} for read-write clients, {reader} for read-only clients\n")
            });
            let url = postgres_url(layout);
            let http = file.web_url.map_or_else(String::new, |url| format!("http:  {url}\n"));
            print_line(&format!("ready: {url}\n{router}{http}stop:  sextant dev stop --data {dir}"));
            return Ok(());
        }
        sleep(POLL_INTERVAL).await;
    }
    Err(DevError::NotReady { dir: dir.to_owned(), seconds: READY_TIMEOUT.as_secs() })
}

/// Waits until the replicas and the router accept connections too. Replicas start only once the writer is ready.
async fn wait_for_all_sql_ports(file: &ClusterFile) {
    let deadline = Instant::now() + OTHERS_TIMEOUT;
    let servers = file.children.iter().filter(|child| matches!(child.role, Role::Engine | Role::Router));
    for child in servers.filter(|child| !child.stopped) {
        while sql_port::probe(child.address, PROBE_TIMEOUT).await.is_err() {
            if Instant::now() >= deadline {
                print_line(&format!(
                    "{} accepts no connections yet; see {}",
                    child.name,
                    child.log.display()
                ));
                break;
            }
            sleep(POLL_INTERVAL).await;
        }
    }
}

/// Waits until the router has measured the lag of every replica. Before that, it sends readers to the writer.
async fn wait_until_router_has_replicas(file: &ClusterFile) {
    let running = |role| file.children.iter().filter(move |child| child.role == role && !child.stopped);
    let replicas = running(Role::Engine).count().saturating_sub(1);
    let Some(router) = running(Role::Router).next().filter(|_| replicas > 0) else { return };
    let deadline = Instant::now() + ROUTING_TIMEOUT;
    while Instant::now() < deadline {
        let health = http_get::health(&router.http.to_string(), PROBE_TIMEOUT).await.unwrap_or_default();
        let listed = health["detail"]["replicas"].as_array().into_iter().flatten();
        if listed.filter(|replica| replica["lag_ms"].is_number()).count() >= replicas {
            return;
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// Builds the current command line without `--detach`.
fn command(log: &File) -> std::io::Result<Command> {
    let mut command = Command::new(std::env::current_exe()?);
    command
        .args(std::env::args_os().skip(1).filter(|argument| argument != "--detach"))
        .stdin(Stdio::null())
        .stdout(log.try_clone()?)
        .stderr(log.try_clone()?);
    // SAFETY: setsid is async-signal-safe and allocates nothing. It detaches from the terminal, so closing
    // the terminal does not stop the cluster.
    unsafe {
        command.pre_exec(|| match libc::setsid() {
            -1 => Err(std::io::Error::last_os_error()),
            _ => Ok(()),
        });
    }
    Ok(command)
}

fn said_since(log: &mut File, from: u64) -> String {
    let mut reported = String::new();
    match log.seek(SeekFrom::Start(from)).and_then(|_| log.read_to_string(&mut reported)) {
        Ok(_) => reported.trim().to_owned(),
        Err(error) => format!("and its log cannot be read: {error}"),
    }
}

/// Stops the supervisor of `dir`, if one is running, and waits for it to exit.
pub(crate) async fn stop(dir: &Path) -> Result<(), DevError> {
    let file = ClusterFile::read(dir)?;
    let pid = file.and_then(|file| file.supervisor_pid).filter(|pid| *pid > 1 && is_running(dir));
    let Some((pid, target)) = pid.and_then(|pid| Some((pid, libc::pid_t::try_from(pid).ok()?))) else {
        print_line(&format!("no cluster runs in {}", dir.display()));
        return Ok(());
    };
    let watch = ExitWatch::open(target);
    // SAFETY: kill touches no memory. The folder's lock is held, so the process recorded in the folder is the
    // supervisor.
    unsafe { libc::kill(target, libc::SIGTERM) };
    let stopped = async {
        match watch {
            Some(watch) => watch.exited().await,
            // The supervisor releases the folder shortly before it exits.
            None => {
                while is_running(dir) {
                    sleep(POLL_INTERVAL).await;
                }
            }
        }
    };
    let not_stopped = |_| DevError::NotStopped { pid, seconds: STOP_TIMEOUT.as_secs() };
    timeout(STOP_TIMEOUT, stopped).await.map_err(not_stopped)?;
    print_line("stopped");
    Ok(())
}

/// Whether a supervisor runs the cluster in `dir`.
pub(crate) fn is_running(dir: &Path) -> bool {
    matches!(DataDir::open(dir, "dev"), Err(IdentityError::InUse { .. }))
}
