//! Reads `/metrics` and `/health` of the benchmarked processes from synchronous code.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use sextant_node::http_get;

const TIMEOUT: Duration = Duration::from_secs(10);

/// Runs a request on a thread of its own, because the caller may already be inside a runtime.
fn block_on<T: Send>(request: impl Future<Output = Result<T, String>> + Send) -> io::Result<T> {
    let run = || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        runtime.block_on(request).map_err(io::Error::other)
    };
    std::thread::scope(|scope| {
        let thread = std::thread::Builder::new().spawn_scoped(scope, run)?;
        thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    })
}

pub(crate) fn metrics(address: SocketAddr) -> io::Result<String> {
    block_on(http_get::metrics(&address.to_string(), TIMEOUT))
}

/// What a process reports about itself.
pub(crate) struct Health(serde_json::Value);

impl Health {
    /// Asks a process. One that does not answer is not healthy, and has no role.
    pub(crate) fn of(address: SocketAddr) -> Health {
        Health(block_on(http_get::health(&address.to_string(), TIMEOUT)).unwrap_or_default())
    }

    pub(crate) fn is_ok(&self) -> bool {
        self.0["ok"] == true
    }

    pub(crate) fn has_role(&self, role: &str) -> bool {
        self.0["detail"]["role"] == role
    }
}
