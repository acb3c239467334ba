//! Tracks how long copies have been unavailable and the effect on writes, for `/health` and the writer's log. This is a pure state
//! machine.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::BTreeMap;
use std::time::Duration;

use sextant_redo::{NodeId, PgId};

use crate::host::Moment;
use crate::status::{GroupStatus, MemberStatus, NodeStatus};

/// Shorter outages are not logged, because broken connections are usually re-established quickly.
const LOGGED_AFTER: Duration = Duration::from_secs(1);
/// The maximum number of per-group outage messages logged at once. Further groups are summarized in one line.
const GROUP_LINES_MAX: usize = 8;

/// The current outages of copies, nodes and protection groups.
#[derive(Debug, Default)]
pub(crate) struct Outages {
    /// The copies that are not accepting log, and since when.
    copies: BTreeMap<(PgId, NodeId), Moment>,
    /// The storage nodes that have an unavailable copy.
    nodes: BTreeMap<NodeId, Outage>,
    /// Protection groups without a write quorum.
    groups: BTreeMap<PgId, Outage>,
}

#[derive(Debug)]
struct Outage {
    since: Moment,
    logged: bool,
}

/// A log message about an outage, with its severity.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum OutageMessage {
    /// A group has no write quorum, so commits wait.
    Error(String),
    /// A node's copies are unavailable.
    Warning(String),
    /// An outage has ended.
    Info(String),
}

impl Outages {
    /// Adds outage durations to `groups`, and returns messages for the outages that have begun or ended. A group may be omitted if
    /// all its copies are live and were live at the last call.
    pub(crate) fn note(
        &mut self,
        groups: &mut [GroupStatus],
        nodes: &[NodeStatus],
        now: Moment,
    ) -> Vec<OutageMessage> {
        self.note_copies(groups, now);
        let mut lines = self.note_groups(groups, nodes, now);
        if lines.len() > GROUP_LINES_MAX {
            let more = lines.drain(GROUP_LINES_MAX..).count();
            lines.push(OutageMessage::Warning(format!(
                "{more} more protection groups lost or regained their write quorum: see `sextant status`"
            )));
        }
        lines.extend(self.note_nodes(groups, nodes, now));
        lines
    }

    fn note_copies(&mut self, groups: &mut [GroupStatus], now: Moment) {
        let mut copies = BTreeMap::new();
        for group in groups {
            for member in group.members.iter_mut().filter(|member| !member.live) {
                let copy = (group.pg, member.node);
                let since = self.copies.get(&copy).copied().unwrap_or(now);
                member.away_s = Some(now.saturating_sub(since).as_secs());
                copies.insert(copy, since);
            }
        }
        self.copies = copies;
    }

    fn note_groups(
        &mut self,
        groups: &mut [GroupStatus],
        nodes: &[NodeStatus],
        now: Moment,
    ) -> Vec<OutageMessage> {
        let mut lines = Vec::new();
        for group in groups {
            let pg = group.pg;
            if group.writable {
                if let Some(Outage { since, logged: true }) = self.groups.remove(&pg) {
                    let lasted = now.saturating_sub(since).as_secs();
                    lines.push(OutageMessage::Info(format!(
                        "protection group {pg} can be written again after {lasted} s; commits are acknowledged again"
                    )));
                }
                continue;
            }
            let outage = self.groups.entry(pg).or_insert(Outage { since: now, logged: false });
            let lasts = now.saturating_sub(outage.since);
            let problem = describe(group, nodes, lasts);
            if lasts >= LOGGED_AFTER && !std::mem::replace(&mut outage.logged, true) {
                lines.push(OutageMessage::Error(problem.clone()));
            }
            group.problem = Some(problem);
        }
        lines
    }

    fn note_nodes(
        &mut self,
        groups: &[GroupStatus],
        nodes: &[NodeStatus],
        now: Moment,
    ) -> Vec<OutageMessage> {
        let mut lines = Vec::new();
        for node in nodes {
            let is_missing = |m: &MemberStatus| m.node == node.node && !m.live && !m.catching_up;
            let holds = |group: &&GroupStatus| group.members.iter().any(is_missing);
            let (missing, blocked) = groups.iter().filter(holds).fold((0, 0), |(missing, blocked), group| {
                (missing + 1, blocked + usize::from(!group.writable))
            });
            if missing == 0 {
                if let Some(Outage { since, logged: true }) = self.nodes.remove(&node.node) {
                    let lasted = now.saturating_sub(since).as_secs();
                    lines.push(OutageMessage::Info(format!(
                        "{} accepts log writes again after {lasted} s",
                        name(node)
                    )));
                }
                continue;
            }
            let outage = self.nodes.entry(node.node).or_insert(Outage { since: now, logged: false });
            if now.saturating_sub(outage.since) >= LOGGED_AFTER
                && !std::mem::replace(&mut outage.logged, true)
            {
                let writes = match blocked {
                    0 => "writes continue with the other copies".to_owned(),
                    _ => format!(
                        "commits to {blocked} of {missing} protection groups on that node are blocked"
                    ),
                };
                lines.push(OutageMessage::Warning(format!(
                    "{} rejects log writes{}: {writes}",
                    name(node),
                    reason(node)
                )));
            }
        }
        lines
    }
}

fn name(node: &NodeStatus) -> String {
    format!("storage node {} at {} in az {}", node.node, node.addr, node.az)
}

fn reason(node: &NodeStatus) -> String {
    node.last_error.as_ref().map(|error| format!(" ({error})")).unwrap_or_default()
}

/// Describes why the group is not writable, for how long, and the consequences.
fn describe(group: &GroupStatus, nodes: &[NodeStatus], lasts: Duration) -> String {
    let missing = group.members.iter().filter(|member| !member.live);
    let missing: Vec<String> = missing
        .map(|member| {
            let node = nodes.iter().find(|node| node.node == member.node);
            let who = node.map_or(format!("storage node {}", member.node), name);
            let why = match member.catching_up {
                true => " (being brought up to date)".to_owned(),
                false => node.map(reason).unwrap_or_default(),
            };
            format!("{who}{why} for {} s", member.away_s.unwrap_or_default())
        })
        .collect();
    let (all, live) = (group.members.len(), group.members.iter().filter(|member| member.live).count());
    format!(
        "protection group {} has not been writable for {} s: {live} of {all} copies accept log writes. Commits wait and nothing is lost. \
         Missing: {}",
        group.pg,
        lasts.as_secs(),
        missing.join("; ")
    )
}

#[cfg(test)]
mod tests {
    use sextant_redo::{AzId, Lsn, MembershipEpoch};

    use super::*;

    /// Returns a group whose first `live` copies accept log.
    fn group(live: u64) -> GroupStatus {
        let member = |node| MemberStatus {
            node: NodeId(node),
            scl: Lsn(9),
            live: node <= live,
            catching_up: false,
            away_s: None,
        };
        GroupStatus {
            pg: PgId(0),
            pgcl: Lsn(9),
            membership: MembershipEpoch(1),
            settled: true,
            replacements: Vec::new(),
            writable: live >= 4,
            problem: None,
            retained_batches: 0,
            members: (1..=6).map(member).collect(),
        }
    }

    fn nodes() -> Vec<NodeStatus> {
        let node = |id: u64| NodeStatus {
            node: NodeId(id),
            az: AzId((id as u16 - 1) / 2),
            addr: ([10, 0, 0, id as u8], 5461).into(),
            connected: id < 4,
            read_latency_us: 0,
            last_error: (id >= 4).then(|| "device full".to_owned()),
        };
        (1..=6).map(node).collect()
    }

    fn at(outages: &mut Outages, live: u64, s: u64) -> (GroupStatus, Vec<OutageMessage>) {
        let mut groups = [group(live)];
        let lines = outages.note(&mut groups, &nodes(), Duration::from_secs(s));
        let [group] = groups;
        (group, lines)
    }

    #[test]
    fn a_missing_copy_is_named_once_with_what_it_means() {
        let mut outages = Outages::default();
        assert_eq!(at(&mut outages, 6, 1).1, []);
        let (group, lines) = at(&mut outages, 5, 10);
        assert_eq!(
            (group.members[5].away_s, group.problem, lines),
            (Some(0), None, vec![]),
            "it may be back at once"
        );
        let (group, lines) = at(&mut outages, 5, 12);
        assert_eq!(group.members[5].away_s, Some(2));
        let told = "storage node 6 at 10.0.0.6:5461 in az 2 rejects log writes (device full): writes continue with the other copies";
        assert_eq!(lines, [OutageMessage::Warning(told.to_owned())]);
        assert_eq!(at(&mut outages, 5, 13).1, []);
        let back = "storage node 6 at 10.0.0.6:5461 in az 2 accepts log writes again after 32 s";
        assert_eq!(at(&mut outages, 6, 42).1, [OutageMessage::Info(back.to_owned())]);
    }

    #[test]
    fn a_group_that_cannot_be_written_says_since_when_and_who_is_missing() {
        let mut outages = Outages::default();
        at(&mut outages, 3, 10);
        let (group, lines) = at(&mut outages, 3, 70);
        let problem = group.problem.expect("commits wait");
        for part in [
            "protection group 0 has not been writable for 60 s: 3 of 6 copies accept log writes. Commits wait and nothing is lost",
            "storage node 4 at 10.0.0.4:5461 in az 1 (device full) for 60 s; storage node 5",
        ] {
            assert!(problem.contains(part), "{part} in {problem}");
        }
        assert_eq!(lines[0], OutageMessage::Error(problem));
        assert_eq!(lines.len(), 4, "and each node");
        let (group, lines) = at(&mut outages, 6, 80);
        assert_eq!((group.problem, lines.len()), (None, 4));
        assert!(
            matches!(&lines[0], OutageMessage::Info(text) if text.contains("can be written again after 70 s")),
            "{lines:?}"
        );
    }
}
