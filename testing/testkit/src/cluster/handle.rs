//! Provides what a test may do with any cluster, whether or not other tests share it.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::ExitStatus;

use serde_json::Value;
use tempfile::TempDir;
use tokio_postgres::Client;

use super::standalone::sextant_command;
use super::{ClusterFile, StandaloneProcess};
use crate::{Ports, connect_to, output, scratch_folder, wait_for_ok};

/// One test's access to a cluster, with its own folder and ports. The ports have the layout of `sextant dev`.
pub struct ClusterHandle {
    data: PathBuf,
    volume: String,
    folder: TempDir,
    ports: Ports,
}

impl ClusterHandle {
    /// Creates a handle for the cluster in `data`, which is absolute or relative to the test's new folder.
    pub(super) fn new(data: &Path, volume: String, ports: Ports) -> ClusterHandle {
        let folder = scratch_folder();
        ClusterHandle { data: folder.path().join(data), volume, folder, ports }
    }

    /// Returns the cluster's data folder.
    pub fn data(&self) -> PathBuf {
        self.data.clone()
    }

    /// Returns a folder for the test's own files.
    pub fn folder(&self) -> &Path {
        self.folder.path()
    }

    /// Returns the log file of a process that the test has started.
    pub fn log(&self, name: &str) -> PathBuf {
        self.folder().join(format!("{name}.log"))
    }

    /// Returns the name of the test's volume.
    pub fn name(&self) -> &str {
        &self.volume
    }

    /// Returns the SQL port of the first engine.
    pub fn port(&self) -> u16 {
        self.ports.base
    }

    /// Returns the address whose port is `offset` above the first engine's.
    pub fn address(&self, offset: u16) -> SocketAddr {
        ([127, 0, 0, 1], self.port() + offset).into()
    }

    /// Waits until the first engine is the writer, and connects to it.
    pub async fn connect(&self) -> Client {
        connect_to(self.port()).await
    }

    /// Returns the addresses of the metadata processes, in order of their IDs.
    pub fn meta_addresses(&self) -> Vec<SocketAddr> {
        let members = ClusterFile::read(&self.data).expect("cluster.json").role("meta");
        members.iter().map(|member| member.address).collect()
    }

    /// Returns the flags that name the metadata processes.
    pub fn meta_flags(&self) -> Vec<String> {
        self.meta_addresses().iter().flat_map(|address| ["--meta".into(), address.to_string()]).collect()
    }

    /// Starts an extra engine on the `nth` engine port. Returns it and its SQL port.
    pub fn engine_for(
        &self,
        volume: &str,
        instance: &str,
        nth: u16,
        options: &[&str],
    ) -> (StandaloneProcess, u16) {
        let words = [&["engine", "--volume", volume, "--instance", instance], options, small_cache(options)];
        let engine =
            self.start_process(instance, &words.concat(), &[("--listen", nth), ("--http", 50 + nth)]);
        (engine, self.port() + nth)
    }

    /// Starts a server with a flag for each port offset. It uses all metadata processes unless `words` names one.
    pub fn start_process(&self, name: &str, words: &[&str], ports: &[(&str, u16)]) -> StandaloneProcess {
        let mut arguments: Vec<String> = words.iter().map(|word| (*word).to_owned()).collect();
        for (flag, offset) in ports {
            arguments.extend([(*flag).to_owned(), self.address(*offset).to_string()]);
        }
        if !words.contains(&"--meta") {
            arguments.extend(self.meta_flags());
        }
        StandaloneProcess::start(&arguments, &self.log(name))
    }

    /// Runs an administration command on the cluster, and returns its exit status and output.
    pub fn run(&self, words: &[&str]) -> (ExitStatus, String) {
        output(sextant_command().args(words).arg("--data").arg(&self.data))
    }

    /// Runs an administration command, and returns its output as an error if it fails.
    pub fn sextant(&self, words: &[&str]) -> Result<String, String> {
        let (status, printed) = self.run(words);
        if status.success() { Ok(printed) } else { Err(printed) }
    }

    /// Runs an administration command, and returns its JSON report.
    pub fn json(&self, words: &[&str]) -> Value {
        let (status, printed) = self.run(&[words, &["--output", "json"]].concat());
        // Exit code 1 means that the report names a problem.
        assert!(matches!(status.code(), Some(0 | 1)), "{words:?}: {status}: {printed}");
        serde_json::from_str(&printed).unwrap_or_else(|error| panic!("{words:?}: {error}: {printed}"))
    }

    /// Returns the report of `sextant status`. It asks again if a busy host has kept the metadata group or a
    /// live storage node from answering in time.
    pub fn status(&self) -> Value {
        let is_late = |node: &Value| {
            node["alive"] == true
                && node["error"].as_str().is_some_and(|why| why.contains("no answer within"))
        };
        wait_for_ok("a complete status", || {
            let printed = self.run(&["status", "--output", "json"]).1;
            let status = serde_json::from_str::<Value>(&printed).ok();
            status.filter(|status| !elements(&status["nodes"]).any(is_late)).ok_or(printed)
        })
    }

    /// Waits until all copies of the test's volume answer and have the same log. A commit needs only four.
    pub fn wait_for_equal_copies(&self) {
        let is_even = |pg: &Value| {
            let first = &pg["segments"][0]["scl"];
            !first.is_null() && elements(&pg["segments"]).all(|copy| copy["scl"] == *first)
        };
        wait_for_ok("all copies are equal", || {
            let status = self.volume_status();
            let are_equal = elements(&status["pgs"]).all(is_even);
            if are_equal { Ok(()) } else { Err(status) }
        });
    }

    /// Returns the part of that report about the test's volume.
    pub fn volume_status(&self) -> Value {
        let status = self.status();
        let mut volumes = status["volumes"].as_array().into_iter().flatten();
        volumes.find(|volume| volume["name"] == self.name()).expect("the volume is listed").clone()
    }
}

fn elements(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

/// Returns the flag for a page cache of 256 MiB, unless `options` sets a size. The default depends on the host.
pub(super) fn small_cache(options: &[&str]) -> &'static [&'static str] {
    if options.contains(&"--cache-bytes") { &[] } else { &["--cache-bytes", "268435456"] }
}

impl Drop for ClusterHandle {
    /// Prints the end of every log if the test has failed.
    fn drop(&mut self) {
        if !std::thread::panicking() {
            return;
        }
        let folders = [self.folder().to_owned(), self.data.join("logs")];
        let files = folders.iter().flat_map(std::fs::read_dir).flatten().flatten().map(|entry| entry.path());
        for path in files.filter(|path| path.extension().is_some_and(|extension| extension == "log")) {
            let log = std::fs::read_to_string(&path).unwrap_or_default();
            let lines: Vec<&str> = log.lines().collect();
            let name = path.file_stem().unwrap_or_default().display();
            eprintln!("--- {name} ---\n{}", lines[lines.len().saturating_sub(15)..].join("\n"));
        }
    }
}
