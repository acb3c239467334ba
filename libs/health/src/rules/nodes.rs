//! Finds the problems of storage nodes.

use std::collections::{BTreeMap, BTreeSet};

use sextant_node::units::Since;
use sextant_redo::NodeId;
use sextant_volume::quorum::MemberSet;

use super::{Limits, processes};
use crate::facts::Unanswered;
use crate::report::{Node, PgStatus, Report, Segment};
use crate::{Kind, Problem, Severity};

/// A copy on a node, with its protection group.
type Held<'a> = (&'a PgStatus, &'a Segment);

pub(super) fn find(report: &Report, limits: Limits) -> Vec<Problem> {
    if report.nodes.is_empty() {
        let texts = [
            "No engine can open a volume",
            "If this cluster had data, the metadata is lost, but the storage nodes still have everything",
            "Start the storage nodes. If the members have lost their folders, run `sextant meta rebuild`",
        ];
        return vec![Kind::NO_STORAGE.critical("metadata group", "it knows no storage node", texts)];
    }
    let mut held = BTreeMap::<NodeId, Vec<Held<'_>>>::new();
    for pg in report.volumes.iter().flat_map(|volume| &volume.pgs) {
        pg.segments.iter().for_each(|copy| held.entry(copy.node).or_default().push((pg, copy)));
    }
    let of_node = |node: &Node| {
        let copies = held.get(&node.id).map_or(&[][..], Vec::as_slice);
        [out_of_service(node, copies), low_space(node, limits, report.has_one_disk()), damage(node)]
    };
    report
        .nodes
        .iter()
        .flat_map(of_node)
        .flatten()
        .chain(without_room(report))
        .chain(unlisted_drives(&report.nodes))
        .collect()
}

/// Reports the drives that are out of service, unless a listed node already says so itself.
fn unlisted_drives(nodes: &[Node]) -> Vec<Problem> {
    let mut down: BTreeMap<String, String> = nodes.iter().flat_map(|node| node.drives_down.clone()).collect();
    for node in nodes.iter().filter(|node| node.is_hung) {
        down.remove(&node.http.to_string());
    }
    let texts = [
        "The other drives of its process continue",
        "Nothing is lost",
        "Mount, repair or replace the drive, or remove it from the configuration",
    ];
    down.into_iter()
        .map(|(http, what)| Kind::DISK_HUNG.warning(format!("drive at {http}"), what, texts))
        .collect()
}

/// Reports the volumes that still commit, but lack a write quorum of disks with room for new pages.
fn without_room(report: &Report) -> Vec<Problem> {
    let full: BTreeSet<NodeId> =
        report.nodes.iter().filter(|node| node.is_full).map(|node| node.id).collect();
    let lacks_room = |pg: &PgStatus| {
        let with_room = pg.segments.iter().enumerate().filter(|(_, copy)| !full.contains(&copy.node));
        pg.writable && !pg.quorums.write.is_met_by(with_room.map(|(at, _)| at).collect::<MemberSet>())
    };
    let what = "it cannot grow, because the disks of too many copies are full";
    let texts = [
        "Statements that need new pages fail. Reads, DROP and TRUNCATE work",
        "Nothing is lost",
        "Drop data that you no longer need, or enlarge the disks",
    ];
    let volumes = report.volumes.iter().filter(|volume| volume.pgs.iter().any(lacks_room));
    volumes
        .map(|volume| Kind::DISK_FULL.critical(format!("volume \"{}\"", volume.name), what, texts))
        .collect()
}

/// Reports the most basic reason for which a node's copies do not take part in commits.
fn out_of_service(node: &Node, copies: &[Held<'_>]) -> Option<Problem> {
    // A hung disk is reported as the node's condition, and explains all these symptoms.
    if node.is_hung {
        return None;
    }
    if !node.alive {
        let todo = restart_advice(node, copies);
        return Some(with_effects(Kind::NODE_SILENT, node, copies, ["silent", &todo]).lasting(node.silent_s));
    }
    if let Some(what) = &node.problem {
        let kind = if node.is_full { Kind::DISK_FULL } else { Kind::LOG_HELD_BACK };
        // The node's own text contains the specific advice.
        let problem = with_effects(kind, node, copies, [what, "Look at this node's device and log"]);
        return Some(problem.lasting(node.problem_s));
    }
    if let Some(why) = &node.error {
        return Some(processes::unanswered(&node.name(), &Unanswered { why: why.clone(), is_fault: true }));
    }
    let stalled = copies.iter().filter(|(_, copy)| copy.is_missing || copy.stalled_s.is_some()).count();
    if stalled > 0 {
        let what = format!("{stalled} of its {} copies are missing or do not advance", copies.len());
        let todo = "Look at this node's disk and log, and at its network path to the engines";
        let longest = copies.iter().filter_map(|(_, copy)| copy.stalled_s).max();
        return Some(with_effects(Kind::COPY_STALLED, node, copies, [&what, todo]).lasting(longest));
    }
    // The new copy of a replacement counts as taking log, and is no fault.
    let copying = copies.iter().filter(|(_, copy)| copy.is_copying && !copy.takes_log).count();
    (copying > 0).then(|| {
        let what = format!("it is copying pages from its peers for {copying} of its {} copies", copies.len());
        let todo = "Keep the other storage nodes running. To finish sooner, raise its copy_bytes_per_s";
        with_effects(Kind::COPYING_PAGES, node, copies, [&what, todo])
    })
}

fn with_effects(kind: Kind, node: &Node, copies: &[Held<'_>], [what, todo]: [&str; 2]) -> Problem {
    let blocked = copies.iter().filter(|(pg, _)| !pg.writable).count();
    let writes = match (copies.len(), blocked) {
        (0, _) => "It holds no copy: writes continue".to_owned(),
        (_, 0) => "Writes continue with the other copies".to_owned(),
        (all, blocked) => format!("Commits to {blocked} of its {all} protection groups wait"),
    };
    let data = match copies.iter().map(|(pg, _)| (pg.recoverable, pg.up, pg.segments.len())).min() {
        None => "It holds no data".to_owned(),
        Some((false, ..)) => {
            "Keep its data folder: it may have commits that no responding copy has".to_owned()
        }
        Some((true, up, all)) => {
            format!(
                "Nothing is lost: each of its protection groups has at least {up} of {all} copies responding"
            )
        }
    };
    let severity = if blocked > 0 { Severity::Critical } else { Severity::Warning };
    Problem { severity, ..kind.warning(node.name(), what, [&writes, &data, todo]) }
}

fn restart_advice(node: &Node, copies: &[Held<'_>]) -> String {
    let Node { id, az, maintenance_s, .. } = node;
    if copies.is_empty() {
        format!("Start it again if it is still wanted. Otherwise run `sextant node remove {id}`")
    } else if maintenance_s.is_some() {
        format!(
            "It is under maintenance{}: start it again by then, or its copies move to a spare node in az {az}",
            Since(*maintenance_s)
        )
    } else {
        format!(
            "Start it again with its data folder. If the folder is lost, the node's copies move to a spare \
             node in az {az} automatically"
        )
    }
}

/// Reports low disk space, unless the node already reports a problem itself.
fn low_space(node: &Node, limits: Limits, is_only_disk: bool) -> Option<Problem> {
    let what = limits.low_space(node.disk).filter(|_| node.problem.is_none())?;
    let [writes, action] = match is_only_disk {
        true => [
            "Writes continue. Once the disk is full, statements that need new pages fail",
            "Free disk space, or move the server to a larger disk: stop it, copy its data folder and start it there",
        ],
        false => [
            "Writes continue. Once the disk is full, the growth of volumes relies on the other copies",
            "Free disk space, or move the node to another disk: stop it, copy its data folder and start it there",
        ],
    };
    let texts = [writes, "Nothing is lost: a full node keeps and serves what it has", action];
    Some(Kind::DISK_LOW.warning(node.name(), what, texts))
}

fn damage(node: &Node) -> Option<Problem> {
    let files = node.damaged_log_files.filter(|files| *files > 0)?;
    let texts = [
        "Writes continue",
        "The damaged log is fetched from peers. Until then there is one fewer good copy",
        "Look at this node's log. If the damage recurs, replace the disk: `sextant segment replace`",
    ];
    Some(Kind::DAMAGE.warning(
        node.name(),
        format!("{files} log files are damaged and cannot be freed yet"),
        texts,
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::Disk;
    use crate::samples;

    #[test]
    fn a_disk_is_named_before_it_is_full() {
        let node =
            |free_bytes| Node { disk: Some(Disk { total_bytes: 100 << 30, free_bytes }), ..samples::node() };
        let found = |node| find(&Report { nodes: vec![node], ..samples::report() }, Limits::default());
        assert_eq!(found(node(11 << 30)), []);
        let problems = found(node(9 << 30));
        assert!(problems[0].what.contains("9216 MiB of 100 GiB are free"), "{problems:?}");
        let full = Node { problem: Some("the device is full".to_owned()), is_full: true, ..node(0) };
        let kinds: Vec<Kind> = found(full).iter().map(|problem| problem.kind).collect();
        assert_eq!(kinds, [Kind::DISK_FULL], "it says so itself");
        let damaged = Node { damaged_log_files: Some(2), ..samples::node() };
        assert!(found(damaged)[0].what.starts_with("2 log files are damaged"));
    }
}
