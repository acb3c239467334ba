//! Starts the routers of the ledger's clients, and reads their metrics.

use std::io;
use std::path::Path;
use std::time::Duration;

use sextant_node::http_get;

use crate::process::RoleProcess;

/// The pool is smaller than the number of clients and its wait is short, so it refuses some statements.
const POOL_FLAGS: [&str; 4] = ["--pool-size", "5", "--pool-wait-ms", "50"];
const INTERRUPTED_OUTCOMES: [&str; 4] = ["committed", "rolled_back", "resent", "unknown"];
const METRICS_LIMIT: Duration = Duration::from_secs(10);

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Pooling {
    Unpooled,
    Pooled,
}

/// A running router on loopback.
pub(crate) struct Router {
    pub(super) pooling: Pooling,
    /// The port for read-write clients.
    pub(super) port: u16,
    http: String,
    /// `None` if another supervisor owns the process.
    _process: Option<RoleProcess>,
}

impl Router {
    /// Starts a router for the cluster that `flags` name. The unpooled one uses the offsets 54 to 56 from
    /// `base_port`, and the pooled one 57 to 59.
    pub(crate) fn start(
        sextant: &Path,
        dir: &Path,
        base_port: u16,
        flags: &[String],
        pooling: Pooling,
    ) -> io::Result<Router> {
        let (name, port, pool_flags) = match pooling {
            Pooling::Unpooled => ("router-unpooled", base_port + 54, &[][..]),
            Pooling::Pooled => ("router-pooled", base_port + 57, &POOL_FLAGS[..]),
        };
        let [writer, reader, http] = [0, 1, 2].map(|n| format!("127.0.0.1:{}", port + n));
        let words =
            ["router", "--proxy-protocol", "--listen", &writer, "--listen-reader", &reader, "--http", &http];
        let arguments = words.iter().chain(pool_flags).map(ToString::to_string).collect();
        let log = dir.join("logs").join(format!("{name}.log"));
        let mut process = RoleProcess::new(name.to_owned(), sextant, arguments, log);
        process.add_arguments(flags);
        process.start()?;
        Ok(Router { pooling, port, http, _process: Some(process) })
    }

    /// Returns the router that `sextant dev` runs for a cluster with replicas.
    pub(crate) fn of_dev_cluster(base_port: u16) -> Router {
        let http = format!("127.0.0.1:{}", base_port + 30);
        Router { pooling: Pooling::Unpooled, port: base_port + 10, http, _process: None }
    }

    /// Describes the router's counts of interrupted requests. A dash stands for a series that it lacks.
    pub(crate) async fn interruptions(&self) -> String {
        let mut counts = Vec::new();
        for outcome in INTERRUPTED_OUTCOMES {
            let series = format!("sextant_router_interrupted_total{{outcome=\"{outcome}\"}}");
            counts.push(match http_get::metric(&self.http, &series, METRICS_LIMIT).await {
                Ok(Some(count)) => format!("{outcome} {count}"),
                Ok(None) => format!("{outcome} -"),
                Err(error) => format!("{outcome} unreadable ({error})"),
            });
        }
        format!("{:?} router: {}", self.pooling, counts.join(", "))
    }
}
