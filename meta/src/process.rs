//! A random ID for this process. Two processes started from copies of one data folder have the same node id, cluster and folder
//! UUID; this ID distinguishes them. It also distinguishes a process from its restarted successor.

use std::fs::File;
use std::io::Read;
use std::sync::LazyLock;
use std::time::{SystemTime, UNIX_EPOCH};

static PROCESS: LazyLock<u64> = LazyLock::new(random_process_id);

/// Returns this process's random ID, generated on first use.
pub(crate) fn process_id() -> u64 {
    *PROCESS
}

/// Generates a random process ID.
pub(crate) fn random_process_id() -> u64 {
    let mut bytes = [0; 8];
    match File::open("/dev/urandom").and_then(|mut random| random.read_exact(&mut bytes)) {
        Ok(()) => u64::from_le_bytes(bytes),
        // Without `/dev/urandom`, fall back to the time and the PID, which also differ between processes.
        Err(_) => {
            let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
            now.as_nanos() as u64 ^ u64::from(std::process::id()).rotate_left(32)
        }
    }
}
