//! `sextant doctor`: checks whether this host is fit for the roles that its configuration gives it.
//!
//! `setup` reads the configuration, `probe` and `network` measure, and `rules` turns the measurements into
//! findings.
//!
//! Invariants: the command connects only to addresses that the configuration names, leaves no file behind,
//! and ends within a minute or so even if a disk or a peer hangs. It works before and while the services run.

use std::fmt::{self, Display, Formatter};
use std::path::PathBuf;
use std::time::SystemTime;

use clap::Args;
use serde::Serialize;
use sextant_health::Severity;
use sextant_node::{cluster_transport, host_memory, open_files};
use tokio::task::LocalSet;

use self::setup::Setup;
use crate::deploy::render::CONFIG_DIR;
use crate::roles::Role;
use crate::table::{counted, printable};
use crate::target::Output;

mod network;
mod peer_rules;
mod probe;
mod rules;
mod setup;

/// Check this host's disks, clock, limits and certificate, and whether it reaches its peers. Run it as the
/// user of the services. Exit code 0: they can run; 1: a critical problem was found
#[derive(Debug, Args)]
pub(crate) struct Doctor {
    /// Folder with the host's configuration files, such as segment.toml
    #[arg(long, value_name = "DIR", default_value = CONFIG_DIR)]
    dir: PathBuf,
    /// Output format
    #[arg(long, value_enum, default_value_t = Output::Text)]
    output: Output,
}

/// The result of one check.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
struct Finding {
    check: &'static str,
    /// `None` if the check has passed.
    severity: Option<Severity>,
    what: String,
    /// The recommended action.
    todo: Option<String>,
}

impl Finding {
    fn passed(check: &'static str, what: impl Into<String>) -> Finding {
        Finding { check, severity: None, what: what.into(), todo: None }
    }

    fn new(
        severity: Severity,
        check: &'static str,
        what: impl Into<String>,
        todo: impl Into<String>,
    ) -> Finding {
        Finding { check, severity: Some(severity), what: what.into(), todo: Some(todo.into()) }
    }
}

#[derive(Debug, Serialize)]
struct Diagnosis {
    /// Whether no finding is critical.
    can_run: bool,
    findings: Vec<Finding>,
}

/// Runs `sextant doctor`. Returns whether the services can run.
pub(crate) async fn run(doctor: Doctor) -> Result<bool, Box<dyn std::error::Error>> {
    let setup = Setup::read(&doctor.dir)?;
    // The storage node's io_uring backend needs a local task.
    let findings = LocalSet::new().run_until(examine(&setup)).await;
    let can_run = findings.iter().all(|finding| finding.severity != Some(Severity::Critical));
    doctor.output.print(&Diagnosis { can_run, findings })?;
    Ok(can_run)
}

async fn examine(setup: &Setup) -> Vec<Finding> {
    let mut found = rules::configuration(setup);
    for path in &setup.secrets {
        found.extend(rules::secret(path, probe::mode(path)));
    }
    let certificate = setup.tls.as_ref().map(|(dir, mode)| {
        let enabled = cluster_transport::enable_tls(dir, *mode);
        enabled.and_then(|()| cluster_transport::check_certificates(dir)).map_err(|error| error.to_string())
    });
    found.push(rules::certificate(certificate, SystemTime::now()));
    let mut data_devices = Vec::new();
    for folder in &setup.folders {
        let disk = probe::disk(&folder.path, folder.is_created).await;
        data_devices.extend(disk.as_ref().ok().map(|disk| disk.device));
        found.extend(rules::disk(folder, disk));
    }
    match &setup.archive {
        Some(url) if url.contains("://") => found.extend(rules::object_store(url, cfg!(feature = "clouds"))),
        Some(path) => {
            found.push(rules::archive(path, probe::disk(path.as_ref(), false).await, &data_devices))
        }
        None => {}
    }
    if setup.roles.contains(&Role::Segment) {
        found.push(rules::io_uring(probe::io_uring()));
    }
    let own_limit = open_files::raise_limit();
    found.push(rules::open_files(
        setup.address.and_then(|_| probe::open_files_of_units()).unwrap_or(own_limit),
    ));
    found.extend(host_memory::available_bytes().map(|bytes| rules::memory(bytes as u64, setup.memory_bytes)));
    found.push(rules::clock(probe::is_clock_synchronised()));
    found.extend(setup.address.map(|address| peer_rules::address(address, network::can_listen(address))));
    found.extend(peer_rules::find(setup.host.as_deref(), &network::probe(&setup.processes).await));
    found
}

impl Display for Diagnosis {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        for Finding { check, severity, what, todo } in &self.findings {
            let verdict = severity.map_or_else(|| "ok".to_owned(), |severity| severity.name().to_uppercase());
            let lines: Vec<String> = what.lines().map(printable).collect();
            writeln!(f, "{verdict:9} {check:13} {}", lines.join(&format!("\n{:24}", "")))?;
            if let Some(todo) = todo {
                writeln!(f, "{:9} {:13} {}", "", "do", printable(todo))?;
            }
        }
        let count =
            |severity| self.findings.iter().filter(|finding| finding.severity == Some(severity)).count();
        let critical = counted(count(Severity::Critical), "critical problem");
        writeln!(f, "\n{critical}, {}", counted(count(Severity::Warning), "warning"))
    }
}
