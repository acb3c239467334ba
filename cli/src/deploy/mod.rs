//! `sextant deploy plan`: turns a list of hosts into each host's configuration, certificates and units.
//!
//! | module | purpose |
//! | --- | --- |
//! | [`spec`], [`names`] | read and check the operator's file |
//! | [`layout`] | gives hosts their zone numbers, roles, member IDs and data folders |
//! | [`survival`] | computes which failures a layout survives |
//! | [`steps`] | lists what a running cluster needs to reach a changed layout |
//! | [`recovery`] | lists what a cluster needs after the loss of hosts |
//! | [`adoption`] | lets the hosts join the cluster of `sextant serve` |
//! | [`login_files`] | finds the files that belong with `pg_hba.conf` |
//! | [`render`] | produces the text of a host's files |
//! | [`folder`] | keeps the plan's folder: the secrets, the last layout and the hosts' files |
//! | [`report`] | the command's output |
//!
//! Only this module, `adoption`, `login_files` and `folder` do I/O.
//!
//! Invariants: a later plan keeps the certificate authority, the secrets, and the identity of every host that
//! is still listed. A file that is refused changes nothing.

use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use sextant_node::pem::TlsError;

use self::folder::PlanFolder;
use self::layout::Departure;
use self::report::Report;
use self::spec::Spec;
pub(crate) use self::spec::decode;
use crate::certs::CertsError;
use crate::target::Output;

mod adoption;
mod folder;
mod layout;
mod login_files;
mod names;
pub(crate) mod peers;
mod recovery;
pub(crate) mod render;
mod report;
mod spec;
mod steps;
mod survival;
#[cfg(test)]
mod tests;

/// The largest file of hosts.
const FILE_BYTES_MAX: u64 = 1 << 20;

/// Subcommands of `sextant deploy`.
#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    /// Write each host's configuration, certificates and systemd units from a list of hosts, and show which
    /// failures the cluster survives. Run it again after changing the list; secrets and identities are kept
    Plan(Plan),
}

/// Options of `plan`.
#[derive(Debug, Args)]
pub(crate) struct Plan {
    /// TOML file with the keys `archive` and `hosts`. Each host has a `name`, an `address` and a `zone`
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// Folder of the plan; created if missing. It holds the cluster's secrets, and later plans need it
    #[arg(long, value_name = "DIR", default_value = "./sextant-plan")]
    dir: PathBuf,
    /// Confirm that the hosts which are no longer listed are lost for good, with their disks. The steps then
    /// recover the cluster without them
    #[arg(long)]
    lost: bool,
    /// Data folder of a running `sextant serve`, whose cluster the hosts join. The steps then move its data to them
    #[arg(long, value_name = "DIR", conflicts_with = "lost")]
    adopt: Option<PathBuf>,
    /// Show the layout and the failures that it survives, and write nothing
    #[arg(long)]
    dry_run: bool,
    /// Output format
    #[arg(long, value_enum, default_value_t = Output::Text)]
    output: Output,
}

/// A failure to plan.
#[derive(Debug, thiserror::Error)]
pub(crate) enum DeployError {
    #[error("{path}: {reason}\nNothing was written")]
    Refused { path: PathBuf, reason: String },
    #[error("cannot read {path}: {source}")]
    Read { path: PathBuf, source: io::Error },
    #[error("cannot write {path}: {source}. Run the command again when that is corrected")]
    Write { path: PathBuf, source: io::Error },
    #[error(
        "{path} is missing, but a cluster was planned with it, and its hosts would not accept a new one. \
         Restore it. For a new cluster, give an empty folder with --dir"
    )]
    Lost { path: PathBuf },
    #[error("another `sextant deploy plan` is writing to {path}. Wait until it has finished")]
    Busy { path: PathBuf },
    #[error("cannot generate a secret: {0}")]
    Random(getrandom::Error),
    #[error(transparent)]
    Certs(#[from] CertsError),
    #[error(transparent)]
    Tls(#[from] TlsError),
}

/// Runs `sextant deploy`.
pub(crate) fn run(Verb::Plan(plan): Verb) -> Result<(), Box<dyn std::error::Error>> {
    Ok(plan.output.print(&make(&plan)?)?)
}

fn make(Plan { file, dir, lost, adopt, dry_run, .. }: &Plan) -> Result<Report, DeployError> {
    let refused = |reason| DeployError::Refused { path: file.clone(), reason };
    let look_up = |name: &str| sextant_node::names::resolve(&format!("{name}:0")).map(|found| found.ip());
    let spec = Spec::parse(&read(file)?, &look_up).map_err(refused)?;
    let mut folder = PlanFolder::open(dir)?;
    let before = folder.last_layout()?;
    let departure = if *lost { Departure::Lost } else { Departure::Planned };
    let mut layout = layout::assign(&spec.hosts, before.as_ref(), departure).map_err(refused)?;
    let server =
        adopt.as_deref().map(|dir| adoption::Server::read(dir, &spec)).transpose().map_err(refused)?;
    server
        .iter()
        .try_for_each(|server| server.add_to(&spec, &mut layout, before.as_ref()))
        .map_err(refused)?;
    render::check_settings(&spec, &layout).map_err(refused)?;
    layout.archive = Some(spec.archive.clone());
    let newly_adopted = server.as_ref().filter(|_| before.is_none());
    let login_files = login_files::read(newly_adopted.map_or(dir, |server| &server.dir), &spec)?;
    if let Some(server) = newly_adopted.filter(|_| !dry_run) {
        folder.take_secrets_of(&server.dir, &login_files)?;
    }
    let changes =
        if *dry_run { None } else { Some(folder.write(&spec, &layout, before.as_ref(), login_files)?) };
    let mut report = Report::new(dir, &spec, (before.as_ref(), &layout), departure, changes.as_deref());
    report.steps.extend(server.iter().flat_map(|server| server.steps(&layout)));
    if *lost && !dry_run {
        folder.add_recovery_steps(&report.steps)?;
    }
    Ok(report)
}

fn read(path: &Path) -> Result<Vec<u8>, DeployError> {
    let mut bytes = Vec::new();
    File::open(path)
        .and_then(|file| file.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes))
        .map_err(|source| DeployError::Read { path: path.to_owned(), source })?;
    if bytes.len() as u64 > FILE_BYTES_MAX {
        let reason = "it is larger than 1 MiB, so it is not a list of hosts".to_owned();
        return Err(DeployError::Refused { path: path.to_owned(), reason });
    }
    Ok(bytes)
}
