//! `sextant node can-stop`: checks whether storage nodes, or a zone, can be stopped now.
//!
//! Invariants: the answer is yes only if every protection group keeps a write quorum of copies that accept log and have everything
//! that was durable when the command began. That makes it a safe check between the steps of a rolling restart.

use std::collections::BTreeSet;
use std::fmt::{self, Display, Formatter};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use clap::Args;
use serde::Serialize;
use sextant_redo::{AzId, Lsn, NodeId, PgId, VolumeId};
use sextant_volume::quorum::MemberSet;

use super::NodeError;
use crate::status::collect;
use crate::status::report::{PgStatus, Report, Segment, Volume};
use crate::table::Table;
use crate::target::Ask;

/// Delay between the two status samples. It lets a healthy copy catch up to the durable LSN of the first
/// sample.
const APART: Duration = Duration::from_millis(300);

#[derive(Debug, Args)]
pub(crate) struct CanStop {
    /// Storage nodes that would be stopped together: their numbers in `sextant node list`
    #[arg(value_name = "ID", required_unless_present = "az", conflicts_with = "az")]
    nodes: Vec<u64>,
    /// Check a whole zone instead, including the metadata processes and engines on its hosts
    #[arg(long)]
    az: Option<u16>,
    #[command(flatten)]
    ask: Ask,
}

/// The JSON output of `can-stop`.
#[derive(Debug, Serialize)]
pub(super) struct Answer {
    pub(super) can_stop: bool,
    pub(super) nodes: Vec<NodeId>,
    groups: Vec<Group>,
    /// The metadata members and engines on hosts where all storage nodes would be stopped.
    others: Vec<Other>,
}

/// The effect of the stop on one protection group.
#[derive(Debug, PartialEq, Eq, Serialize)]
struct Group {
    volume: String,
    pg: PgId,
    can_stop: bool,
    /// Number of up-to-date copies that would remain.
    stay: usize,
    copies: usize,
    reason: String,
}

/// The effect of the stop on the metadata group or a volume's engine.
#[derive(Debug, PartialEq, Eq, Serialize)]
struct Other {
    who: String,
    can_stop: bool,
    reason: String,
}

impl Display for Answer {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let mut table = Table::new(["WHAT", "STOP", "WHY"]);
        let word = |can_stop: bool| if can_stop { "yes" } else { "NO" }.to_owned();
        for Group { volume, pg, can_stop, reason, .. } in &self.groups {
            table.row([format!("volume {volume}, group {pg}"), word(*can_stop), reason.clone()]);
        }
        for Other { who, can_stop, reason } in &self.others {
            table.row([who.clone(), word(*can_stop), reason.clone()]);
        }
        let nodes: Vec<String> = self.nodes.iter().map(NodeId::to_string).collect();
        let nodes = nodes.join(", ");
        writeln!(f, "{table}")?;
        match self.can_stop {
            true => {
                write!(f, "yes: storage nodes {nodes} can be stopped now. Ask again before you stop others")
            }
            false => write!(
                f,
                "NO: do not stop storage nodes {nodes} now. Fix the problems listed above, or wait, then ask again"
            ),
        }
    }
}

/// Runs `sextant node can-stop`. Returns whether the nodes can be stopped.
pub(super) async fn run(ask: CanStop) -> Result<bool, NodeError> {
    answer(&ask.ask, &ask.nodes, ask.az.map(AzId)).await
}

/// Prints and returns whether the given nodes, or the zone, can be stopped.
pub(crate) async fn answer(ask: &Ask, nodes: &[u64], az: Option<AzId>) -> Result<bool, NodeError> {
    let answer = self::evaluate_stop(ask, nodes, az).await?;
    ask.output.print(&answer)?;
    Ok(answer.can_stop)
}

/// Samples the cluster twice and evaluates the effect of the stop.
pub(super) async fn evaluate_stop(ask: &Ask, nodes: &[u64], az: Option<AzId>) -> Result<Answer, NodeError> {
    evaluate_at(ask.target.addresses()?, nodes, az).await
}

/// Whether the storage nodes can be stopped together, in the cluster with these metadata members.
pub(crate) async fn can_stop_nodes(meta: Vec<SocketAddr>, nodes: &[NodeId]) -> Result<bool, NodeError> {
    Ok(evaluate_at(meta, &Vec::from_iter(nodes.iter().map(|node| node.0)), None).await?.can_stop)
}

async fn evaluate_at(meta: Vec<SocketAddr>, nodes: &[u64], az: Option<AzId>) -> Result<Answer, NodeError> {
    let before = collect::collect(meta.clone()).await?;
    tokio::time::sleep(APART).await;
    let now = collect::collect(meta).await?;
    let gone = chosen(&now, nodes, az)?;
    Ok(judge(&before, &now, gone, az.is_some()))
}

fn chosen(report: &Report, nodes: &[u64], az: Option<AzId>) -> Result<BTreeSet<NodeId>, NodeError> {
    let Some(az) = az else {
        let is_known = |id: NodeId| report.nodes.iter().any(|node| node.id == id);
        let nodes = nodes.iter().map(|id| NodeId(*id));
        return nodes.map(|id| if is_known(id) { Ok(id) } else { Err(NodeError::Unknown(id)) }).collect();
    };
    let zone: BTreeSet<NodeId> =
        report.nodes.iter().filter(|node| node.az == az).map(|node| node.id).collect();
    if zone.is_empty() { Err(NodeError::EmptyZone(az)) } else { Ok(zone) }
}

fn judge(before: &Report, now: &Report, gone: BTreeSet<NodeId>, whole_hosts: bool) -> Answer {
    let mut groups = Vec::new();
    for volume in &now.volumes {
        for pg in &volume.pgs {
            let durable = durable(before, volume.id, pg.pg);
            groups.push(of_group(&volume.name, pg, durable, &gone));
        }
    }
    let mut others = Vec::new();
    if whole_hosts {
        let hosts = hosts(now, &gone);
        others.extend(metadata(now, &hosts));
        others.extend(now.volumes.iter().filter_map(|volume| engine(now, volume, &hosts)));
    }
    let can_stop = groups.iter().all(|group| group.can_stop) && others.iter().all(|other| other.can_stop);
    Answer { can_stop, nodes: gone.into_iter().collect(), groups, others }
}

/// Returns the LSN that a write quorum of the protection group had reached in `report`.
fn durable(report: &Report, volume: VolumeId, pg: PgId) -> Lsn {
    let volume = report.volumes.iter().find(|known| known.id == volume);
    let group = volume.and_then(|volume| volume.pgs.iter().find(|known| known.pg == pg));
    group.map_or(Lsn::ZERO, |group| {
        let scls: Vec<Lsn> = group.segments.iter().map(|copy| copy.scl.unwrap_or(Lsn::ZERO)).collect();
        group.quorums.write.quorum_lsn(&scls)
    })
}

fn of_group(volume: &str, pg: &PgStatus, durable: Lsn, gone: &BTreeSet<NodeId>) -> Group {
    let is_ready = |copy: &Segment| copy.takes_log && copy.scl.is_some_and(|scl| scl >= durable);
    let stays = |copy: &Segment| is_ready(copy) && !gone.contains(&copy.node);
    let those = pg.segments.iter().enumerate().filter(|(_, copy)| stays(copy));
    let stay: MemberSet = those.map(|(at, _)| at).collect();
    let without = |one: usize| stay.iter().filter(|at| *at != one).collect::<MemberSet>();
    let write = &pg.quorums.write;
    let (left, copies) = (stay.len(), pg.segments.len());
    let is_there = pg.segments.iter().any(|copy| gone.contains(&copy.node));
    let (can_stop, reason) = if !is_there {
        (true, "it has no copy on these nodes".to_owned())
    } else if let Some(problem) = &pg.problem {
        (false, format!("the engine already cannot write to this group: {problem}"))
    } else if !write.is_met_by(stay) {
        let missing = pg.segments.iter().filter(|copy| !gone.contains(&copy.node) && !is_ready(copy));
        let missing: Vec<String> = missing.map(|copy| why_not(copy, durable)).collect();
        let missing = if missing.is_empty() { String::new() } else { format!(" ({})", missing.join("; ")) };
        (
            false,
            format!("{left} of {copies} copies would remain, too few to write: commits would wait{missing}"),
        )
    } else if stay.iter().all(|one| write.is_met_by(without(one))) {
        (true, format!("{left} of {copies} copies remain, and one more may fail"))
    } else {
        (true, format!("{left} of {copies} copies remain; if one more fails meanwhile, commits will wait"))
    };
    Group { volume: volume.to_owned(), pg: pg.pg, can_stop, stay: left, copies, reason }
}

fn why_not(copy: &Segment, durable: Lsn) -> String {
    let node = copy.node;
    match copy.scl {
        None => format!("node {node} does not answer"),
        Some(_) if !copy.takes_log => format!("node {node} is not accepting log"),
        Some(scl) => format!("node {node} lacks the last {} bytes of log", durable.0.saturating_sub(scl.0)),
    }
}

/// Returns the hosts on which all storage nodes would stop.
fn hosts(report: &Report, gone: &BTreeSet<NodeId>) -> BTreeSet<IpAddr> {
    let those = |goes: bool| {
        let nodes = report.nodes.iter().filter(move |node| gone.contains(&node.id) == goes);
        nodes.map(|node| node.address.ip()).collect::<BTreeSet<IpAddr>>()
    };
    those(true).difference(&those(false)).copied().collect()
}

fn metadata(report: &Report, hosts: &BTreeSet<IpAddr>) -> Option<Other> {
    let members: Vec<_> = report.members.iter().filter(|member| !member.joining).collect();
    members.iter().find(|member| hosts.contains(&member.address.ip()))?;
    let stay = members.iter().filter(|member| member.alive && !hosts.contains(&member.address.ip())).count();
    let (all, can_stop) = (members.len(), stay > members.len() / 2);
    let reason = match can_stop {
        true => format!("{stay} of {all} members remain"),
        false => format!("{stay} of {all} members would remain, too few: no engine could open a volume"),
    };
    Some(Other { who: "metadata group".to_owned(), can_stop, reason })
}

fn engine(report: &Report, volume: &Volume, hosts: &BTreeSet<IpAddr>) -> Option<Other> {
    let is_gone = |address: &str| address.parse::<SocketAddr>().is_ok_and(|at| hosts.contains(&at.ip()));
    let writer = volume.writer.as_ref().filter(|writer| writer.alive && is_gone(&writer.http))?;
    let next = report.standbys.iter().find(|one| one.volume == volume.id && !is_gone(&one.http));
    let reason = match next {
        Some(next) => {
            format!("{} is on standby elsewhere: SQL pauses until it has taken over", next.instance)
        }
        None => "no other engine waits on standby elsewhere: there would be no SQL until one is started"
            .to_owned(),
    };
    let who = format!("engine {} of volume {}", writer.instance, volume.name);
    Some(Other { who, can_stop: next.is_some(), reason })
}

#[cfg(test)]
mod tests {
    use sextant_meta::Standby;

    use super::*;
    use crate::status::report::{Node, Writer};
    use crate::status::samples;

    fn group(up: usize, durable: u64, gone: &[u64]) -> Group {
        of_group("main", &samples::pg(up), Lsn(durable), &gone.iter().map(|id| NodeId(*id)).collect())
    }

    #[test]
    fn four_copies_that_are_up_to_date_must_stay() {
        let one = group(6, 700, &[1]);
        assert!(
            one.can_stop && one.reason.contains("5 of 6") && one.reason.contains("one more may"),
            "{one:?}"
        );
        let zone = group(6, 700, &[1, 2]);
        assert!(zone.can_stop && zone.reason.contains("if one more fails"), "{zone:?}");
        assert_eq!(group(6, 700, &[77]).reason, "it has no copy on these nodes");
        let degraded = group(5, 700, &[1, 2]);
        assert!(!degraded.can_stop && degraded.reason.contains("node 6 does not answer"), "{degraded:?}");
        let behind = group(6, 750, &[1]);
        assert!(!behind.can_stop && behind.reason.contains("lacks the last 50 bytes"), "{behind:?}");
    }

    #[test]
    fn a_zone_takes_what_else_is_on_its_hosts() {
        let node = |id: u64, host: u8, az: u16| Node {
            id: NodeId(id),
            az: AzId(az),
            address: ([10, 0, 0, host], 5471).into(),
            ..samples::node()
        };
        let member = |id: u64| {
            let address = ([10, 0, 0, id as u8], 5451).into();
            crate::status::report::Member { address, ..samples::member(id, true) }
        };
        let mut report = Report {
            nodes: (1..=6).map(|id| node(id, (id as u8).div_ceil(2), (id as u16 - 1) / 2)).collect(),
            members: (1..=3).map(member).collect(),
            volumes: vec![samples::volume(samples::pg(6))],
            ..samples::report()
        };
        let writer = report.volumes[0].writer.take().expect("a writer");
        report.volumes[0].writer = Some(Writer { http: "10.0.0.1:5491".to_owned(), ..writer });
        let zone = |report: &Report, az| {
            let gone = chosen(report, &[], Some(AzId(az))).expect("nodes there");
            judge(report, report, gone, true)
        };
        let other = zone(&report, 1);
        assert!(other.can_stop && other.others.len() == 1, "{other}");
        let first = zone(&report, 0);
        assert!(!first.can_stop && first.to_string().contains("no SQL until one is started"), "{first}");
        report.standbys.push(Standby {
            volume: report.volumes[0].id,
            instance: "engine-2".to_owned(),
            advertise: "10.0.0.2:5432".to_owned(),
            http: "10.0.0.2:5491".to_owned(),
            tier: None,
        });
        assert!(zone(&report, 0).can_stop);
        report.members[2].alive = false;
        let last = zone(&report, 0);
        assert!(!last.can_stop && last.to_string().contains("1 of 3 members"), "{last}");
        assert!(matches!(chosen(&report, &[], Some(AzId(7))), Err(NodeError::EmptyZone(_))));
        assert!(matches!(chosen(&report, &[77], None), Err(NodeError::Unknown(NodeId(77)))));
    }
}
