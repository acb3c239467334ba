//! Collects the archive problems reported by storage nodes, merged into one problem per kind.

use super::rules::warning;
use crate::status::report::{Problem, Report};

/// Each kind of archive problem, with its effect on the data and the recommended action.
const KINDS: [(&str, &str, &str); 4] = [
    (
        "away",
        "Nothing is lost: storage nodes keep the unarchived log, up to archive_hold_bytes. Until the archive is back, recent commits have no backup",
        "Make the archive reachable and writable for these nodes: check mount, network, credentials and space. Archiving resumes automatically",
    ),
    (
        "damaged",
        "The volume itself is intact. Points in time that depend on the damaged object cannot be restored",
        "Storage nodes repair the damage where they still have the necessary log. Find out what changed the archive; `sextant history status` shows what can be restored",
    ),
    (
        "incomplete",
        "That volume cannot read the pages that it has not changed, and its engine may be unable to start",
        "Copy the missing objects back from another copy of the archive. `sextant history verify` lists them",
    ),
    (
        "behind",
        "The volume itself is intact. If the cluster were lost now, the commits that are not yet archived would be lost",
        "Look at the log of these nodes, and at the speed of the archive",
    ),
];

pub(super) fn find(report: &Report) -> Vec<Problem> {
    let of_kind = |(kind, data, todo): (&str, &str, &str)| {
        let all = report
            .nodes
            .iter()
            .flat_map(|node| node.archive_problems.iter().map(move |problem| (node.id, problem)));
        let told: Vec<_> = all.filter(|(_, problem)| problem.kind == kind).collect();
        let (_, oldest) = told.iter().max_by_key(|(_, problem)| problem.for_s)?;
        let nodes: Vec<String> = told.iter().map(|(node, _)| node.to_string()).collect();
        let who = format!("the archive, as reported by storage nodes {}", nodes.join(", "));
        let state = if kind == "away" { "unavailable" } else { kind };
        let problem =
            warning(who, format!("the archive is {state}: {}", oldest.what), ["Writes continue", data, todo]);
        Some(Problem { for_s: Some(oldest.for_s), ..problem })
    };
    KINDS.into_iter().filter_map(of_kind).collect()
}
