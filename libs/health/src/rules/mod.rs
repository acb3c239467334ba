//! Derives the findings from a report.
//!
//! | module | finds |
//! | --- | --- |
//! | `volumes` | groups without a quorum, commits that wait, volumes without SQL, regions that lag |
//! | `engines` | lagging replicas, broken definitions, missing authentication |
//! | `purge` | old transactions and whatever else holds purge back, slots, purge without progress |
//! | `nodes` | silent storage nodes, full disks, damage, copies that do not advance |
//! | `one_disk` | copies that share one disk |
//! | `metadata` | silent and lagging members, and a group without a leader |
//! | `processes` | processes that do not answer, wrong clocks, a missing controller |
//! | `registry` | routers, replicas and controllers that should run and do not |
//! | `absences` | the same, as a metadata leader of an older build reports it |
//! | `conditions` | what processes have found in themselves |
//! | `archive` | a missing, unreachable, damaged or lagging archive |
//! | `failovers`, `certificates` | repeated failovers, and the expiry of certificates that the caller lists |

mod absences;
mod archive;
mod certificates;
mod conditions;
mod engines;
mod failovers;
mod metadata;
mod nodes;
mod one_disk;
mod processes;
mod purge;
mod registry;
mod volumes;

pub use metadata::without_metadata;
use sextant_node::units::bytes;

use crate::report::{Disk, Report};
use crate::{Problem, Severity};

/// The thresholds that an operator can choose.
#[derive(Debug, Clone, Copy)]
pub struct Limits {
    pub transaction_s: u64,
    pub disk_free_percent: u8,
}

impl Default for Limits {
    fn default() -> Limits {
        Limits { transaction_s: 300, disk_free_percent: 10 }
    }
}

impl Limits {
    /// Describes a disk's free space if it is below the limit.
    fn low_space(self, disk: Option<Disk>) -> Option<String> {
        let Disk { total_bytes, free_bytes } = disk?;
        (free_bytes < total_bytes / 100 * u64::from(self.disk_free_percent))
            .then(|| format!("{} of {} are free on its disk", bytes(free_bytes), bytes(total_bytes)))
    }
}

impl Report {
    /// Fills in `problems` and `notices` from the rest of the report, with the default limits.
    #[must_use]
    pub fn with_problems(self) -> Report {
        self.with_findings(Limits::default())
    }

    pub(crate) fn with_findings(self, limits: Limits) -> Report {
        let stale = &self.observations.stale_nodes;
        let mut found: Vec<Problem> =
            self.volumes.iter().flat_map(|volume| volumes::of_volume(volume, stale)).collect();
        found.extend(nodes::find(&self, limits));
        found.extend(one_disk::find(&self));
        found.extend(metadata::find(&self, limits));
        found.extend(processes::find(&self.observations));
        found.extend(registry::find(&self));
        found.extend(absences::find(&self.observations.absences));
        found.extend(engines::find(&self));
        found.extend(purge::find(&self, limits));
        found.extend(archive::find(&self));
        found.extend(failovers::find(&self.observations.failovers));
        found.extend(certificates::find(&self.observations));
        found.sort_by_key(|problem| problem.severity);
        let (notices, problems) = found.into_iter().partition(|one| one.severity == Severity::Notice);
        Report { problems, notices, ..self }
    }
}
