//! Says what a cluster survives whose copies share one disk, as those of `sextant serve` do.

use crate::report::{PgStatus, Report};
use crate::{Kind, Problem};

pub(super) fn find(report: &Report) -> Option<Problem> {
    let shared = &report.observations.on_one_disk;
    let is_on_it = |pg: &PgStatus| pg.segments.iter().all(|copy| shared.contains_key(&copy.node));
    report.volumes.iter().flat_map(|volume| &volume.pgs).any(is_on_it).then_some(())?;
    Some(match shared.values().any(|with_archive| *with_archive) {
        true => Kind::ONE_DISK.warning(
            "cluster",
            "all copies are on one disk, and there are no backups elsewhere",
            [
                "Writes continue",
                "Commits survive a crash or a power loss. The loss of the disk would lose all data",
                "Start `sextant serve` with --archive, which names a bucket or a folder on another disk than the data's",
            ],
        ),
        false => Kind::ONE_DISK.notice(
            "cluster",
            "all copies are on one disk",
            [
                "Writes continue",
                "Commits survive a crash or a power loss. The loss of the disk would lose up to a minute of them",
                "To survive the loss of a host, grow to three hosts",
            ],
        ),
    })
}
