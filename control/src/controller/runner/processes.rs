//! Runs engines as child processes. The kernel kills them if the thread that started them ends.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::io;
use std::path::PathBuf;
use std::process::Stdio;
use std::time::{Duration, Instant};

use sextant_meta::managed::WantedEngine;
use tokio::process::{Child, Command};

use super::Runner;
use crate::log_file::redirect_output;
use crate::managed::{HIDDEN_CLONE, RESET_SUFFIX};

/// How long an engine may take to stop before it is killed.
const STOP_TIMEOUT: Duration = Duration::from_secs(15);

pub struct Processes {
    /// The command line of an engine, without `--endpoint`.
    arguments: Vec<OsString>,
    log_dir: Option<PathBuf>,
    /// By name, each with the time at which it was asked to stop.
    children: BTreeMap<String, (Child, Option<Instant>)>,
}

impl Processes {
    pub fn new(arguments: Vec<OsString>, log_dir: Option<PathBuf>) -> Processes {
        Processes { arguments, log_dir, children: BTreeMap::new() }
    }

    fn spawn(&self, engine: &WantedEngine) -> io::Result<Child> {
        // After an upgrade has replaced the program's file, the kernel appends this to its path.
        let program = std::env::current_exe()?;
        let mut command = Command::new(program.to_string_lossy().trim_end_matches(" (deleted)"));
        command
            .arg("--supervisor")
            .arg(std::process::id().to_string())
            .args(&self.arguments)
            .args(["--endpoint", &engine.name]);
        if let Some(dir) = &self.log_dir {
            let volume = without_job_id(&engine.volume)
                .replace(|c: char| !c.is_ascii_alphanumeric() && !"-_.".contains(c), "_");
            redirect_output(&mut command, &dir.join(format!("endpoint-{volume}-{}.log", engine.number)));
        }
        // A separate process group keeps Ctrl-C from reaching the engine before its turn.
        command.stdin(Stdio::null()).process_group(0).kill_on_drop(true).spawn()
    }
}

/// Removes the random end from the name of a volume that a job uses, so that each job does not leave another log.
fn without_job_id(volume: &str) -> &str {
    let is_temporary = |start: &&str| *start == HIDDEN_CLONE || start.ends_with(RESET_SUFFIX);
    volume.rsplit_once('-').map(|(start, _)| start).filter(is_temporary).unwrap_or(volume)
}

fn ask_to_stop((child, asked): &mut (Child, Option<Instant>)) {
    let Some(pid) = child.id().and_then(|pid| libc::pid_t::try_from(pid).ok()) else { return };
    let signal = match asked {
        None => libc::SIGTERM,
        Some(asked) if asked.elapsed() >= STOP_TIMEOUT => libc::SIGKILL,
        Some(_) => return,
    };
    asked.get_or_insert_with(Instant::now);
    // SAFETY: kill touches no memory. The child has not been reaped, so its process ID cannot have been reused.
    unsafe { libc::kill(pid, signal) };
}

impl Runner for Processes {
    const CHECK_INTERVAL: Duration = Duration::from_millis(500);

    async fn running(&mut self) -> Result<BTreeSet<String>, String> {
        self.children.retain(|name, (child, asked)| match child.try_wait() {
            Ok(Some(status)) if asked.is_none() && !status.success() => {
                tracing::warn!(target: "sextant::controller::runner::processes", engine = name, "an endpoint's engine ended with {status}; see its log");
                false
            }
            Ok(status) => status.is_none(),
            Err(_) => false,
        });
        Ok(self.children.keys().cloned().collect())
    }

    async fn start(&mut self, engine: &WantedEngine) -> Result<(), String> {
        let child = self
            .spawn(engine)
            .map_err(|error| format!("cannot start the engine of \"{}\": {error}", engine.volume))?;
        self.children.insert(engine.name.clone(), (child, None));
        Ok(())
    }

    async fn stop(&mut self, name: &str) -> Result<(), String> {
        self.children.get_mut(name).into_iter().for_each(ask_to_stop);
        Ok(())
    }

    async fn close(&mut self) {
        while self.running().await.is_ok_and(|running| !running.is_empty()) {
            self.children.values_mut().for_each(ask_to_stop);
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }
}
