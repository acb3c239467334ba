//! `sextant az`: lists availability zones and checks whether a whole zone can be stopped.

use std::collections::BTreeSet;
use std::fmt::{self, Display, Formatter};
use std::net::{IpAddr, SocketAddr};

use clap::Subcommand;
use serde::Serialize;
use sextant_redo::{AzId, NodeId};

use crate::node::{NodeError, can_stop, maintenance};
use crate::status::collect;
use crate::status::report::{Disk, Report};
use crate::table::{Table, bytes, or_dash};
use crate::target::{Ask, Change};

#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    /// List zones with their storage nodes, copies, free space, metadata members and engines
    List(Ask),
    /// Check whether a whole zone can be stopped now. Exit code 0: yes; 1: no
    CanStop {
        /// The zone's number
        #[arg(value_name = "ZONE")]
        az: u16,
        #[command(flatten)]
        ask: Ask,
    },
    /// Suspend the replacement of a zone's copies while its storage nodes are temporarily stopped
    Maintenance {
        /// The zone's number
        #[arg(value_name = "ZONE")]
        az: u16,
        #[command(flatten)]
        pause: maintenance::Pause,
    },
    /// Set the minimum number of zones for new protection groups. Three zones are still used if each has two nodes. Existing
    /// protection groups do not move
    Require {
        /// Minimum number of zones, 1 to 3
        #[arg(value_name = "ZONES", value_parser = clap::value_parser!(u8).range(1..=3))]
        zones: u8,
        /// Confirm fewer than three zones: losing one zone then stops writes and may lose data
        #[arg(long)]
        yes: bool,
        #[command(flatten)]
        change: Change,
    },
    /// End maintenance, and let all storage nodes of the zone receive copies again
    Resume {
        /// The zone's number
        #[arg(value_name = "ZONE")]
        az: u16,
        #[command(flatten)]
        change: Change,
    },
}

/// Runs the subcommand. Returns false if `can-stop` answers no.
pub(crate) async fn run(verb: Verb) -> Result<bool, NodeError> {
    match verb {
        Verb::List(ask) => {
            let report = collect::collect(ask.target.addresses()?).await?;
            ask.output.print(&Zones::of(&report))?;
        }
        Verb::CanStop { az, ask } => return can_stop::answer(&ask, &[], Some(AzId(az))).await,
        Verb::Maintenance { az, pause } => return maintenance::begin(&[], Some(AzId(az)), pause).await,
        Verb::Require { zones, yes, change } => require(zones, yes, &change).await?,
        Verb::Resume { az, change } => maintenance::end(AzId(az), change).await?,
    }
    Ok(true)
}

async fn require(zones: u8, yes: bool, change: &Change) -> Result<(), NodeError> {
    if zones < 3 && !yes && !change.dry_run {
        return Err(NodeError::FewZones);
    }
    if !change.dry_run {
        change.client()?.set_min_zones(zones).await?;
    }
    Ok(change.ask.output.print(&Required { zones, changed: !change.dry_run })?)
}

/// The JSON output of `require`.
#[derive(Debug, Serialize)]
struct Required {
    zones: u8,
    changed: bool,
}

impl Display for Required {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let end = if self.changed { "" } else { "; nothing was changed: --dry-run" };
        write!(f, "new protection groups span at least {} zones{end}", self.zones)
    }
}

/// The JSON output of `sextant az list`.
#[derive(Debug, Serialize)]
#[serde(transparent)]
struct Zones(Vec<Zone>);

/// Summary of one availability zone.
#[derive(Debug, PartialEq, Eq, Serialize)]
struct Zone {
    az: AzId,
    nodes: Vec<NodeId>,
    /// Number of nodes whose heartbeats reach the metadata leader.
    alive: usize,
    /// Number of protection group copies in the zone.
    copies: usize,
    /// Number of copies that accept log writes.
    take_log: usize,
    /// Total over all nodes that report their disk space.
    disk: Option<Disk>,
    /// Metadata members on the zone's hosts.
    members: Vec<u64>,
    /// Engines on the zone's hosts, writers first.
    engines: Vec<String>,
}

impl Zones {
    fn of(report: &Report) -> Zones {
        let zones: BTreeSet<AzId> = report.nodes.iter().map(|node| node.az).collect();
        Zones(zones.into_iter().map(|az| Zone::of(az, report)).collect())
    }
}

impl Zone {
    fn of(az: AzId, report: &Report) -> Zone {
        let nodes = || report.nodes.iter().filter(|node| node.az == az);
        let elsewhere: BTreeSet<IpAddr> =
            report.nodes.iter().filter(|node| node.az != az).map(|node| node.address.ip()).collect();
        // Ignore hosts that have nodes in several zones, as when a whole cluster runs on one machine.
        let hosts: BTreeSet<IpAddr> =
            nodes().map(|node| node.address.ip()).filter(|host| !elsewhere.contains(host)).collect();
        let is_here = |address: &str| address.parse::<SocketAddr>().is_ok_and(|at| hosts.contains(&at.ip()));
        let copies = || {
            let groups = report.volumes.iter().flat_map(|volume| &volume.pgs);
            groups.flat_map(|pg| &pg.segments).filter(|copy| copy.az == az)
        };
        let writers = report.volumes.iter().filter_map(|volume| volume.writer.as_ref());
        let writers = writers.filter(|writer| is_here(&writer.http)).map(|writer| writer.instance.clone());
        let standbys =
            report.standbys.iter().filter(|one| is_here(&one.http)).map(|one| one.instance.clone());
        let disks = nodes().filter_map(|node| node.disk).reduce(|a, b| Disk {
            total_bytes: a.total_bytes + b.total_bytes,
            free_bytes: a.free_bytes + b.free_bytes,
        });
        let members = report.members.iter().filter(|member| hosts.contains(&member.address.ip()));
        Zone {
            az,
            nodes: nodes().map(|node| node.id).collect(),
            alive: nodes().filter(|node| node.alive).count(),
            copies: copies().count(),
            take_log: copies().filter(|copy| copy.takes_log).count(),
            disk: disks,
            members: members.map(|member| member.id).collect(),
            engines: writers.chain(standbys).collect(),
        }
    }
}

impl Display for Zones {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let mut table =
            Table::new(["ZONE", "NODES", "UP", "COPIES", "WRITABLE", "DISK FREE", "METADATA", "ENGINES"]);
        let listed = |items: Vec<String>| or_dash((!items.is_empty()).then(|| items.join(", ")));
        for Zone { az, nodes, alive, copies, take_log, disk, members, engines } in &self.0 {
            table.row([
                az.to_string(),
                listed(nodes.iter().map(NodeId::to_string).collect()),
                format!("{alive} of {}", nodes.len()),
                copies.to_string(),
                take_log.to_string(),
                or_dash(
                    disk.map(|disk| format!("{} of {}", bytes(disk.free_bytes), bytes(disk.total_bytes))),
                ),
                listed(members.iter().map(u64::to_string).collect()),
                listed(engines.clone()),
            ]);
        }
        table.fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::status::report::Node;
    use crate::status::samples;

    #[test]
    fn a_zone_has_what_is_on_its_hosts() {
        let node = |id: u64, az: u16, host: u8| Node {
            id: NodeId(id),
            az: AzId(az),
            address: ([10, 0, 0, host], 5471).into(),
            alive: id != 2,
            disk: Some(Disk { total_bytes: 100 << 30, free_bytes: 40 << 30 }),
            ..samples::node()
        };
        let mut report = samples::report();
        report.nodes = vec![node(1, 0, 1), node(2, 0, 2), node(3, 1, 3)];
        report.members[0].address = ([10, 0, 0, 2], 5451).into();
        let zones = Zones::of(&report);
        let first = &zones.0[0];
        assert_eq!((first.alive, first.copies, &first.members[..]), (1, 2, &[report.members[0].id][..]));
        assert_eq!(first.disk, Some(Disk { total_bytes: 200 << 30, free_bytes: 80 << 30 }));
        assert!(zones.to_string().contains("0     1, 2   1 of 2"), "{zones}");
    }
}
