//! Runs fio on the file system under test, as the baseline for a storage node.

use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;

use crate::command::{self, BenchError};

const PACKAGE: &str = "fio";

/// The fio program and the file that it works on.
#[derive(Debug)]
pub(super) struct Fio {
    program: PathBuf,
    file: PathBuf,
}

/// The throughput measured by one fio run.
#[derive(Debug, Clone, Copy)]
pub(super) struct Device {
    pub(super) bytes_per_s: f64,
    pub(super) operations_per_s: f64,
}

impl Fio {
    /// Locates fio and places its test file in `folder`, which must be on the same file system as the node's data.
    pub(super) fn find(folder: &Path) -> Result<Fio, BenchError> {
        Ok(Fio { program: command::find("fio", PACKAGE)?, file: folder.join("fio.dat") })
    }

    /// Describes the I/O pattern of [`Fio::log_writes`] for the report.
    pub(super) fn log_pattern(flush: &str, bytes: u64) -> String {
        format!(
            "fio: O_DIRECT, io_uring at depth 1, one job, sequential over a written file of {} MiB, {}",
            bytes >> 20,
            sync_of(flush)
        )
    }

    /// Measures durable sequential writes of `block` bytes, one at a time, over a file of `bytes`. This imitates the node's log.
    pub(super) fn log_writes(
        &self,
        block: u64,
        bytes: u64,
        flush: &str,
        seconds: u32,
    ) -> Result<Device, BenchError> {
        let (block, size) = (format!("--bs={block}"), format!("--size={bytes}"));
        let sync = sync_of(flush);
        let options = ["--rw=write", "--overwrite=1", "--ioengine=io_uring", &size, &block, sync];
        self.run("write", &options, seconds)
    }

    /// Measures random 8 KiB reads from a file of `bytes` at queue depth `depth`.
    pub(super) fn random_reads(&self, bytes: u64, depth: u32, seconds: u32) -> Result<Device, BenchError> {
        let (size, depth) = (format!("--size={bytes}"), format!("--iodepth={depth}"));
        let options = ["--rw=randread", "--bs=8k", "--ioengine=io_uring", &size, &depth];
        self.run("read", &options, seconds)
    }

    fn run(&self, side: &str, options: &[&str], seconds: u32) -> Result<Device, BenchError> {
        let mut fio = Command::new(&self.program);
        fio.args(["--name=bench", "--direct=1", "--time_based", "--output-format=json"]);
        fio.arg(format!("--filename={}", self.file.display())).arg(format!("--runtime={seconds}"));
        let output = command::output(fio.args(options))?;
        // fio may print a note before the JSON.
        let json = output.stdout.find('{').map_or("", |at| &output.stdout[at..]);
        let parsed: Option<Value> = serde_json::from_str(json).ok();
        let of = |name: &str| parsed.as_ref()?.pointer(&format!("/jobs/0/{side}/{name}"))?.as_f64();
        match (of("bw_bytes"), of("iops")) {
            (Some(bytes_per_s), Some(operations_per_s)) => Ok(Device { bytes_per_s, operations_per_s }),
            _ => Err(output.lacks("bw_bytes and iops", "fio")),
        }
    }

    /// Deletes the test file, so that the next run recreates it.
    pub(super) fn forget_file(&self) {
        // Ignore the error: the file may not exist.
        let _ = std::fs::remove_file(&self.file);
    }
}

/// Returns the fio option that matches the node's flush method.
fn sync_of(flush: &str) -> &'static str {
    if flush == "dsync" { "--sync=dsync" } else { "--fdatasync=1" }
}
