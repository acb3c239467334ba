//! `sextant meta list`.

use std::fmt::{self, Display, Formatter};
use std::net::SocketAddr;

use serde::Serialize;
use sextant_meta::{ClusterView, MetaClient, MetaMember};

use super::MembersError;
use crate::table::{Table, or_dash};
use crate::target::Ask;

/// The JSON output of `sextant meta list`.
#[derive(Debug, Serialize)]
struct Group {
    leader: Option<u64>,
    term: u64,
    /// How many more members can fail without losing the majority; null if it is already lost.
    may_fail: Option<usize>,
    members: Vec<Listed>,
}

#[derive(Debug, PartialEq, Eq, Serialize)]
struct Listed {
    id: u64,
    address: SocketAddr,
    role: Role,
    alive: bool,
    /// Seconds since the member last acknowledged the log.
    silent_s: Option<u64>,
    /// Number of Raft log entries that the member is missing.
    lacks: Option<u64>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum Role {
    Leader,
    Voter,
    /// Receives the Raft log but does not vote yet.
    Joining,
    /// The member is being removed. It votes until its replacement becomes a voter or the removal is
    /// committed.
    Leaving,
}

impl Display for Role {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Role::Leader => "leader",
            Role::Voter => "voter",
            Role::Joining => "joining",
            Role::Leaving => "leaving",
        })
    }
}

impl Group {
    fn of(view: &ClusterView) -> Group {
        let listed = |member: &MetaMember| {
            // Treat the member as alive if `silent_ms` is missing: a leader of an older build does not report
            // it.
            let alive = member.acknowledges_log().unwrap_or(true);
            let role = match member {
                MetaMember { joining: true, .. } => Role::Joining,
                MetaMember { leaving: true, .. } => Role::Leaving,
                member if Some(member.id) == view.leader => Role::Leader,
                _ => Role::Voter,
            };
            let silent_s = member.silent_ms.map(|ms| ms / 1000);
            Listed { id: member.id, address: member.addr, role, alive, silent_s, lacks: member.lacks }
        };
        let members: Vec<Listed> = view.members.iter().map(listed).collect();
        let voters = || members.iter().filter(|member| member.role != Role::Joining);
        let may_fail = voters().filter(|member| member.alive).count().checked_sub(voters().count() / 2 + 1);
        Group { leader: view.leader, term: view.term, may_fail, members }
    }
}

impl Display for Group {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let mut table = Table::new(["MEMBER", "ADDRESS", "ROLE", "STATE", "LOG LAG"]);
        for Listed { id, address, role, alive, silent_s, lacks } in &self.members {
            let state = match (alive, silent_s) {
                (true, _) => "up".to_owned(),
                (false, Some(s)) => format!("silent for {s} s"),
                (false, None) => "silent".to_owned(),
            };
            table.row([id.to_string(), address.to_string(), role.to_string(), state, or_dash(*lacks)]);
        }
        writeln!(f, "{table}")?;
        match self.may_fail {
            Some(0) => write!(f, "none may fail: if one more member is lost, no engine can open a volume"),
            Some(more) => write!(f, "{more} more may fail"),
            None => write!(f, "too few members are alive for a quorum"),
        }
    }
}

pub(super) async fn run(ask: Ask) -> Result<(), MembersError> {
    let view = MetaClient::new(ask.target.addresses()?).cluster().await?;
    Ok(ask.output.print(&Group::of(&view))?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn who_may_fail_is_counted_over_those_that_vote() {
        let member = |id: u64, silent_ms: u64| MetaMember {
            id,
            addr: ([10, 0, 0, id as u8], 5451).into(),
            uuid: None,
            silent_ms: Some(silent_ms),
            joining: id == 4,
            leaving: id == 3,
            lacks: Some(0),
        };
        let view = ClusterView {
            cluster: sextant_redo::ClusterId(7),
            leader: Some(1),
            term: 2,
            level: sextant_redo::FeatureLevel::CURRENT,
            members: vec![member(1, 0), member(2, 10), member(3, 90_000), member(4, 0)],
            nodes: Vec::new(),
            volumes: Vec::new(),
            writers_silent_ms: std::collections::BTreeMap::new(),
            standbys: Vec::new(),
            encryption: sextant_meta::EncryptionState::default(),
        };
        let group = Group::of(&view);
        assert_eq!(group.may_fail, Some(0));
        let text = group.to_string();
        for line in ["1       10.0.0.1:5451  leader", "leaving  silent for 90 s", "joining  up"] {
            assert!(text.contains(line), "{line} in {text}");
        }
    }
}
