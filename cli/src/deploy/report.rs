//! The output of `sextant deploy plan`: the layout, the failures that it survives, and what to do next.

use std::fmt::{self, Display, Formatter};
use std::path::Path;

use serde::Serialize;
use sextant_node::cluster_transport::CA_FILE;

use super::folder::{CERTS_DIR, HOSTS_DIR, RECOVERY_FILE};
use super::layout::{Departure, Host, Layout};
use super::recovery::Recovery;
use super::render::{self, ARCHIVE_ENV_FILE, PASSWORD_FILE};
use super::spec::Spec;
use super::steps;
use super::survival::{self, Survival};
use crate::table::{Table, or_dash, printable};

#[derive(Debug, Serialize)]
pub(super) struct Report {
    dir: String,
    /// False after `--dry-run`.
    is_written: bool,
    hosts: Vec<Host>,
    survival: Vec<Survival>,
    zones_without_spare: Vec<String>,
    /// The value of `--meta` for the administration commands.
    meta: String,
    #[serde(skip)]
    admin_flags: String,
    url: String,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    web_urls: Vec<String>,
    #[serde(skip)]
    departure: Departure,
    pub(super) steps: Vec<String>,
}

impl Report {
    /// Describes a plan. `changes` has the changed files of each host, if the plan was written.
    pub(super) fn new(
        dir: &Path,
        spec: &Spec,
        (before, layout): (Option<&Layout>, &Layout),
        departure: Departure,
        changes: Option<&[Vec<String>]>,
    ) -> Report {
        let dir = dir.display().to_string();
        let changed: Vec<(&Host, &Vec<String>)> = layout
            .hosts
            .iter()
            .zip(changes.unwrap_or_default())
            .filter(|(_, files)| !files.is_empty())
            .collect();
        let mut steps = match (before, spec.archive_folder()) {
            (Some(before), _) => steps::before_installing(before, layout),
            (None, Some(folder)) => vec![format!(
                "Mount one shared file system at {folder} on all hosts, writable by the user sextant"
            )],
            (None, None) => vec![format!(
                "Unless the hosts have credentials for the archive, put them in {dir}/{ARCHIVE_ENV_FILE} \
                 and plan again"
            )],
        };
        if let Some(old) =
            before.and_then(|before| before.archive.as_ref()).filter(|old| **old != spec.archive)
        {
            steps.push(format!(
                "Stop the storage nodes and engines, and copy all of the archive {old} to {}. Without \
                 its contents, earlier times cannot be restored, and branches cannot read their pages",
                spec.archive
            ));
        }
        let install = |script: &str| {
            let names = Vec::from_iter(changed.iter().map(|(host, _)| host.name.as_str())).join(", ");
            let step =
                format!("Copy {dir}/{HOSTS_DIR}/NAME to its host, and run its `{script}` as root: {names}");
            (!changed.is_empty()).then_some(step)
        };
        match (before, departure) {
            (None, _) => steps.extend(install("install")),
            (Some(before), Departure::Planned) => {
                steps.extend(install("install"));
                steps.extend(steps::change_members(before, layout));
                steps.extend(steps::retire(before.hosts.iter(), layout));
            }
            (Some(before), Departure::Lost) => {
                // Services that start too early would form another cluster, or create an empty volume.
                steps.extend(install("install --no-start"));
                steps.extend(Recovery { before, after: layout, archive: &spec.archive }.steps());
            }
        }
        steps.extend(
            changed
                .iter()
                .filter_map(|&(host, files)| steps::restart(before?.host(&host.name)?, host, files)),
        );
        steps.extend(
            changed.iter().filter_map(|&(host, files)| steps::reload(before?.host(&host.name)?, host, files)),
        );
        Report {
            is_written: changes.is_some(),
            hosts: layout.hosts.clone(),
            survival: survival::compute(layout),
            zones_without_spare: survival::zones_without_spare(layout),
            meta: render::meta_addresses(layout),
            admin_flags: render::admin_flags(layout),
            url: render::client_url(spec, layout),
            web_urls: render::web_urls(spec, layout),
            departure,
            steps,
            dir,
        }
    }

    fn write_survival(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let mut table = Table::new(["LOSS OF", "COPIES LEFT", "COMMITS", "METADATA", "SERVICE, AT WORST"]);
        for one in &self.survival {
            let example = match one.example.len() {
                1..=4 => format!(" (without {})", one.example.join(", ")),
                _ => String::new(),
            };
            table.row([
                one.failure.to_owned(),
                format!("{} of 6", one.copies),
                if one.keeps_commits { "all kept" } else { "may be lost" }.to_owned(),
                if one.keeps_metadata_majority { "majority" } else { "no majority" }.to_owned(),
                format!("{}{example}", one.service),
            ]);
        }
        writeln!(f, "{table}")?;
        writeln!(f, "If commits may be lost, the archive has all but those of the last minute.")?;
        match self.zones_without_spare.as_slice() {
            [] => writeln!(f, "The copies of a lost host are rebuilt on the other hosts of its zone."),
            zones => writeln!(
                f,
                "In these zones, a lost host's copies are rebuilt only when a host is added: {}.",
                zones.join(", ")
            ),
        }
    }
}

impl Display for Report {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let mut table = Table::new(["HOST", "ADDRESS", "ZONE", "AZ", "MEMBER", "STORAGE NODES", "ROLES"]);
        for host in &self.hosts {
            table.row([
                host.name.to_string(),
                host.ip.to_string(),
                host.zone.clone(),
                host.az.to_string(),
                or_dash(host.member),
                host.drives.len().to_string(),
                Vec::from_iter(host.roles.iter().map(|role| role.name())).join(", "),
            ]);
        }
        writeln!(f, "{table}")?;
        self.write_survival(f)?;
        let dir = printable(&self.dir);
        match (self.is_written, self.steps.is_empty()) {
            (false, _) => writeln!(f, "\nNothing was written.")?,
            (true, true) => writeln!(f, "\nNothing has changed in {dir}.")?,
            (true, false) => {
                writeln!(f, "\nWrote {dir}. Keep it secret and keep a copy, because later plans need it.")?
            }
        }
        for (number, step) in (1..).zip(&self.steps) {
            writeln!(f, "  {number}. {}", printable(step))?;
        }
        if self.is_written && self.departure == Departure::Lost {
            writeln!(
                f,
                "A later plan does not print these steps again. They are kept in {dir}/{RECOVERY_FILE}."
            )?;
        }
        if self.is_written {
            writeln!(f, "\nhealth    sextant health {}", self.admin_flags)?;
            writeln!(f, "clients   {}?sslmode=verify-full", self.url)?;
            if !self.web_urls.is_empty() {
                writeln!(f, "http      {}", self.web_urls.join(" "))?;
            }
            writeln!(
                f,
                "CA        {dir}/{CERTS_DIR}/{CA_FILE}, for sslrootcert\npassword  {dir}/{PASSWORD_FILE}"
            )?;
        }
        Ok(())
    }
}
