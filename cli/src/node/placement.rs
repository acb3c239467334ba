//! `sextant node placement`: where new copies go, and why.

use std::fmt::{self, Display, Formatter};

use serde::Serialize;
use sextant_meta::MetaClient;
use sextant_meta::room::{DiskUsage, PlacementCandidate, PlacementFitness};

use super::NodeError;
use crate::table::{Table, bytes, or_dash};
use crate::target::Ask;

/// The JSON output of `sextant node placement`.
#[derive(Debug, Serialize)]
#[serde(transparent)]
struct Places(Vec<Place>);

#[derive(Debug, Serialize)]
struct Place {
    #[serde(flatten)]
    place: PlacementCandidate,
    host: Option<String>,
}

fn why(place: &PlacementCandidate) -> &'static str {
    match (place.fitness, place.is_next) {
        (PlacementFitness::Able, true) => "the fewest copies for the size of its disk",
        (PlacementFitness::Able, false) => {
            "other nodes in the zone have fewer copies for their size, or are on another host"
        }
        (PlacementFitness::NearlyFull, false) => "less than a tenth of its disk is free",
        (PlacementFitness::NearlyFull, true) => {
            "less than a tenth of its disk is free, and the zone has no better node"
        }
        (PlacementFitness::Maintenance, _) => "under maintenance: used only if the zone has no other node",
        (PlacementFitness::Draining, _) => "being drained: used only if the zone has no other node",
        (PlacementFitness::Silent, _) => "silent",
    }
}

impl Display for Places {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let mut table = Table::new(["ZONE", "NODE", "NEXT", "COPIES", "DISK FREE", "HOST", "WHY"]);
        for Place { place, host } in &self.0 {
            let free = |room: DiskUsage| format!("{} of {}", bytes(room.free_bytes), bytes(room.total_bytes));
            let next = if place.is_next { "yes" } else { "no" };
            let (az, node, copies) = (place.az.to_string(), place.node.to_string(), place.copies.to_string());
            table.row([
                az,
                node,
                next.to_owned(),
                copies,
                or_dash(place.room.map(free)),
                or_dash(host.clone()),
                why(place).to_owned(),
            ]);
        }
        write!(f, "{table}")?;
        write!(
            f,
            "a new protection group gets a copy on each node marked as next; a replaced copy goes to the best node in its zone that has no copy of that group"
        )
    }
}

pub(super) async fn run(ask: Ask) -> Result<(), NodeError> {
    let client = MetaClient::new(ask.target.addresses()?);
    let (ranked, nodes) = (client.placement_candidates().await?, client.topology(None).await?.nodes);
    let host = |place: &PlacementCandidate| nodes.iter().find(|node| node.id == place.node)?.host.clone();
    let places = ranked.into_iter().map(|place| Place { host: host(&place), place }).collect();
    Ok(ask.output.print(&Places(places))?)
}

#[cfg(test)]
mod tests {
    use sextant_redo::{AzId, NodeId};

    use super::*;

    #[test]
    fn each_place_has_a_reason() {
        let place = |node: u64, fitness, is_next| PlacementCandidate {
            node: NodeId(node),
            az: AzId(0),
            fitness,
            copies: 3,
            room: Some(DiskUsage { total_bytes: 100 << 30, free_bytes: 5 << 30 }),
            is_next,
        };
        let text = Places(vec![
            Place { place: place(4, PlacementFitness::Able, true), host: Some("db-1".to_owned()) },
            Place { place: place(5, PlacementFitness::NearlyFull, false), host: None },
        ])
        .to_string();
        assert!(
            text.contains("0     4     yes   3       5120 MiB of 100 GiB  db-1  the fewest copies"),
            "{text}"
        );
        assert!(text.contains("5     no    3") && text.contains("less than a tenth"), "{text}");
    }
}
