//! Connects to the ports of the cluster's processes, and reads the clocks of those that run.

use std::io::{self, ErrorKind};
use std::net::{IpAddr, TcpListener};
use std::rc::Rc;
use std::time::Duration;

use sextant_control::moment::now_ms;
use sextant_node::{cluster_transport, http_get};
use tokio::net::TcpStream;
use tokio::sync::Semaphore;
use tokio::task::spawn_local;
use tokio::time::timeout;

use crate::address::Address;
use crate::deploy::peers::Process;
use crate::roles::Role;

const TIMEOUT: Duration = Duration::from_secs(4);
/// The number of processes that are probed at once.
const AT_ONCE: usize = 256;

/// The outcome of connecting to a port.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Reach {
    Open,
    /// The host answers that nothing listens there.
    Closed,
    /// The process has no certificate of this host's authority.
    Foreign(String),
    Failed(String),
}

/// What was found out about a process.
#[derive(Debug, Clone)]
pub(super) struct Probed {
    pub(super) process: Process,
    /// The outcome for each port. The HTTP port is last.
    pub(super) ports: Vec<(Address, Reach)>,
    /// The least and the most milliseconds by which its clock can be ahead of this host's.
    pub(super) clock_ahead_ms: Option<(i64, i64)>,
}

/// Checks that `address` belongs to this host.
pub(super) fn can_listen(address: IpAddr) -> io::Result<()> {
    TcpListener::bind((address, 0)).map(drop)
}

/// Probes the processes concurrently. Must run inside a `LocalSet`.
pub(super) async fn probe(processes: &[Process]) -> Vec<Probed> {
    let (turns, mut tasks) = (Rc::new(Semaphore::new(AT_ONCE)), Vec::new());
    for process in processes {
        let (turns, process) = (Rc::clone(&turns), process.clone());
        tasks.push(spawn_local(async move {
            let _turn = turns.acquire().await;
            probe_one(process).await
        }));
    }
    let mut all = Vec::new();
    for task in tasks {
        all.push(task.await.unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic())));
    }
    all
}

async fn probe_one(process: Process) -> Probed {
    let (mut ports, mut clock_ahead_ms) = (Vec::new(), None);
    for port in &process.ports {
        let reach = match process.role {
            Role::Meta | Role::Segment => reach(cluster_transport::connect(port.to_string())).await,
            _ => reach(TcpStream::connect(port.to_string())).await,
        };
        ports.push((port.clone(), reach));
    }
    if let Some(http) = &process.http {
        let reach = reach(TcpStream::connect(http.to_string())).await;
        if reach == Reach::Open {
            clock_ahead_ms = read_clock(http).await;
        }
        ports.push((http.clone(), reach));
    }
    Probed { process, ports, clock_ahead_ms }
}

async fn reach<S>(connecting: impl Future<Output = io::Result<S>>) -> Reach {
    match timeout(TIMEOUT, connecting).await {
        Ok(Ok(_)) => Reach::Open,
        Ok(Err(error)) => match error.kind() {
            ErrorKind::ConnectionRefused => Reach::Closed,
            ErrorKind::InvalidData => Reach::Foreign(error.to_string()),
            _ => Reach::Failed(error.to_string()),
        },
        Err(_) => Reach::Failed(format!("no answer within {TIMEOUT:?}")),
    }
}

async fn read_clock(http: &Address) -> Option<(i64, i64)> {
    let asked_ms = now_ms();
    let health = http_get::health(&http.to_string(), TIMEOUT).await.ok()?;
    let clock_ms = health["process"]["clock_ms"].as_u64()?;
    Some((clock_ms.wrapping_sub(now_ms()) as i64, clock_ms.wrapping_sub(asked_ms) as i64))
}
