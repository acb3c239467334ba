//! Opens the log file of a child process.

use std::fs::{File, OpenOptions};
use std::io;
use std::path::Path;

use tokio::process::Command;

/// Size in bytes above which a log is rotated when its process restarts. One old log is retained.
const LOG_BYTES_MAX: u64 = 64 << 20;

/// Sends a child's output to a log. If that cannot be opened, the child shares the output of this process,
/// because a full disk under the logs must not keep it from starting.
pub fn redirect_output(command: &mut Command, path: &Path) {
    match open_log(path).and_then(|log| Ok((log.try_clone()?, log))) {
        Ok((stdout, stderr)) => _ = command.stdout(stdout).stderr(stderr),
        Err(error) => {
            let file = path.display();
            tracing::warn!(%file, %error, "cannot open the log of a process, so it writes to this log");
        }
    }
}

/// Opens a log for appending, after rotating it if it is large.
fn open_log(path: &Path) -> io::Result<File> {
    if std::fs::metadata(path).is_ok_and(|meta| meta.len() > LOG_BYTES_MAX) {
        std::fs::rename(path, path.with_extension("log.old"))?;
    }
    OpenOptions::new().create(true).append(true).open(path)
}
