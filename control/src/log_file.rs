//! Opens the log file of a child process.

use std::fs::{File, OpenOptions};
use std::io;
use std::path::Path;

/// Size in bytes above which a log is rotated when its process restarts. One old log is retained.
const LOG_BYTES_MAX: u64 = 64 << 20;

/// Opens a log for appending, after rotating it if it is large.
pub fn open_log(path: &Path) -> io::Result<File> {
    if std::fs::metadata(path).is_ok_and(|meta| meta.len() > LOG_BYTES_MAX) {
        std::fs::rename(path, path.with_extension("log.old"))?;
    }
    OpenOptions::new().create(true).append(true).open(path)
}
