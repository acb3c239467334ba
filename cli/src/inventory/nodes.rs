//! Formats the table of `sextant node list`.

use std::collections::BTreeMap;

use serde::Serialize;
use sextant_meta::rebalance::FREE_PERCENT_MIN;
use sextant_node::units::Since;
use sextant_redo::NodeId;

use crate::status::report::{Node, Report};
use crate::table::{Table, bytes, or_dash};

/// A storage node with the number of its copies.
#[derive(Debug, Serialize)]
pub(super) struct Listed {
    #[serde(flatten)]
    pub(super) node: Node,
    /// Number of protection group copies on the node.
    pub(super) copies: usize,
}

/// Returns the number of copies on each node.
pub(super) fn copies(report: &Report) -> BTreeMap<NodeId, usize> {
    let mut copies = BTreeMap::new();
    for segment in report.volumes.iter().flat_map(|volume| &volume.pgs).flat_map(|pg| &pg.segments) {
        *copies.entry(segment.node).or_insert(0) += 1;
    }
    copies
}

/// Explains why the rebalancer may pass over an empty node.
fn why_unused(node: &Node, copies: usize) -> Option<String> {
    let disk = node.disk.filter(|_| copies == 0 && !node.draining)?;
    (disk.free_bytes < disk.total_bytes / 100 * FREE_PERCENT_MIN)
        .then(|| format!("less than {FREE_PERCENT_MIN}% free: no copies move here from emptier disks"))
}

pub(super) fn table(nodes: &[Listed]) -> Table {
    let mut table =
        Table::new(["NODE", "ZONE", "ADDRESS", "STATE", "COPIES", "LOG", "PAGES", "DISK FREE", "PROBLEM"]);
    for Listed { node, copies } in nodes {
        let state = match (node.alive, node.takes_log) {
            (false, _) if node.maintenance_s.is_some() => {
                format!("maintenance, silent{}", Since(node.silent_s))
            }
            (false, _) => format!("silent{}", Since(node.silent_s)),
            (true, Some(false)) => "rejects log writes".to_owned(),
            (true, _) if node.draining => "draining".to_owned(),
            (true, _) if node.maintenance_s.is_some() => "maintenance".to_owned(),
            (true, _) => "up".to_owned(),
        };
        table.row([
            node.id.to_string(),
            node.az.to_string(),
            node.address.to_string(),
            state,
            copies.to_string(),
            or_dash(node.space.map(|space| bytes(space.log_bytes))),
            or_dash(node.space.map(|space| bytes(space.page_bytes.saturating_sub(space.page_free_bytes)))),
            or_dash(
                node.disk.map(|disk| format!("{} of {}", bytes(disk.free_bytes), bytes(disk.total_bytes))),
            ),
            or_dash(
                node.problem.as_ref().or(node.error.as_ref()).cloned().or_else(|| why_unused(node, *copies)),
            ),
        ]);
    }
    table
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::status::report::Disk;
    use crate::status::samples;

    #[test]
    fn an_empty_node_with_a_crowded_disk_says_why_it_gets_no_copies() {
        for (free_bytes, copies, is_explained) in [(140, 0, true), (150, 0, false), (140, 1, false)] {
            let node = Node { disk: Some(Disk { total_bytes: 1000, free_bytes }), ..samples::node() };
            let text = table(&[Listed { node, copies }]).to_string();
            assert_eq!(text.contains("less than 15% free"), is_explained, "{text}");
        }
    }

    #[test]
    fn a_silent_node_is_listed_with_since_when() {
        let node = Node { alive: false, silent_s: Some(40), ..samples::node() };
        let json = serde_json::to_value(Listed { node: node.clone(), copies: 2 }).expect("JSON");
        assert_eq!((json["id"].as_u64(), json["copies"].as_u64()), (Some(5), Some(2)));
        let text = table(&[Listed { node, copies: 2 }]).to_string();
        assert!(text.contains("5     1     127.0.0.1:5460  silent for 40 s  2       64 MiB"), "{text}");
        assert_eq!(copies(&samples::report()).get(&NodeId(1)), Some(&1));
    }
}
