//! Finds volumes without backups, and merges the archive problems of storage nodes into one per kind.

use std::collections::BTreeSet;

use crate::report::{PgStatus, Report};
use crate::{Kind, Problem};

/// Each kind of archive problem, with its effect on the data and the recommended action.
const KINDS: [(Kind, &str, &str, &str); 4] = [
    (
        Kind::ARCHIVE_AWAY,
        "away",
        "Nothing is lost: storage nodes keep the unarchived log, up to archive_hold_bytes. Until the archive is back, recent commits have no backup",
        "Make the archive reachable and writable for these nodes: check mount, network, credentials and space. Archiving resumes automatically",
    ),
    (
        Kind::ARCHIVE_DAMAGED,
        "damaged",
        "The volume itself is intact. Points in time that depend on the damaged object cannot be restored",
        "Storage nodes repair the damage where they still have the necessary log. Find out what changed the archive; `sextant history status` shows what can be restored",
    ),
    (
        Kind::ARCHIVE_DAMAGED,
        "incomplete",
        "That volume cannot read the pages that it has not changed, and its engine may be unable to start",
        "Copy the missing objects back from another copy of the archive. `sextant history verify` lists them",
    ),
    (
        Kind::ARCHIVE_BEHIND,
        "behind",
        "The volume itself is intact. If the cluster were lost now, the commits that are not yet archived would be lost",
        "Look at the log of these nodes, and at the speed of the archive",
    ),
];

pub(super) fn find(report: &Report) -> Vec<Problem> {
    let of_kind = |(finding, kind, data, todo): (Kind, &str, &str, &str)| {
        let all = report
            .nodes
            .iter()
            .flat_map(|node| node.archive_problems.iter().map(move |problem| (node.id, problem)));
        let told: Vec<_> = all.filter(|(_, problem)| problem.kind == kind).collect();
        let (_, oldest) = told.iter().max_by_key(|(_, problem)| problem.for_s)?;
        let nodes: Vec<String> = told.iter().map(|(node, _)| node.to_string()).collect();
        let who = format!("the archive, as reported by storage nodes {}", nodes.join(", "));
        let state = if kind == "away" { "unavailable" } else { kind };
        let problem = finding.warning(
            who,
            format!("the archive is {state}: {}", oldest.what),
            ["Writes continue", data, todo],
        );
        Some(Problem { for_s: Some(oldest.for_s), ..problem })
    };
    KINDS.into_iter().filter_map(of_kind).chain(without_backups(report)).collect()
}

/// Running without an archive is a choice, but an archive that misses part of a volume is a fault.
fn without_backups(report: &Report) -> Vec<Problem> {
    let texts = [
        "Writes continue",
        "No earlier state can be restored, and the loss of the cluster would lose all data",
        "Set `archive` in the configuration of every storage node",
    ];
    let without = report.nodes.iter().filter(|node| node.has_archive == Some(false));
    let without: BTreeSet<_> = without.map(|node| node.id).collect();
    if !without.is_empty() && report.nodes.iter().all(|node| node.has_archive != Some(true)) {
        return vec![Kind::NO_BACKUPS.notice("cluster", "it has no archive, so there are no backups", texts)];
    }
    let is_left_out =
        |pg: &&PgStatus| pg.segments.iter().all(|copy| !copy.kind.is_full() || without.contains(&copy.node));
    let mut found = Vec::new();
    for volume in &report.volumes {
        let Some(pg) = volume.pgs.iter().find(is_left_out) else { continue };
        let what = format!("it has no backups: no node with the pages of group {} has an archive", pg.pg);
        found.push(Kind::NO_BACKUPS.warning(format!("volume \"{}\"", volume.name), what, texts));
    }
    found
}
