//! Finds the problems of the metadata group.

use std::net::SocketAddr;

use sextant_meta::MetaError;
use sextant_node::conditions::Kind as Raised;

use super::{Limits, conditions};
use crate::facts::{Answer, MemberFacts};
use crate::report::{Member, Report};
use crate::{Kind, Problem, Severity};

/// A member that lacks this many log entries is behind. A working one lacks those of a few milliseconds.
const LAG_ENTRIES_MAX: u64 = 1000;
const INTACT: &str = "Nothing is lost: a majority of the members has the metadata";

pub(super) fn find(report: &Report, limits: Limits) -> Vec<Problem> {
    let low_space = |member: &Member| {
        let texts = ["Writes continue. Once the disk is full, this member fails", INTACT, "Free disk space"];
        Some(Kind::DISK_LOW.warning(member.name(), limits.low_space(member.disk)?, texts))
    };
    report
        .members
        .iter()
        .flat_map(|member| [of_member(member, report), low_space(member)])
        .flatten()
        .chain(report.observations.is_upgrade_unfinished.then(unfinished_upgrade))
        .collect()
}

fn unfinished_upgrade() -> Problem {
    let texts = [
        "Writes continue",
        "Nothing is lost, but the features and safeguards of the later levels are off",
        "Run `sextant finish-upgrade` once all processes run this version",
    ];
    Kind::UPGRADE_UNFINISHED.notice("cluster", "it still uses the feature level of an earlier version", texts)
}

fn of_member(member: &Member, report: &Report) -> Option<Problem> {
    let restart = "Start it again, with its data folder. If that is lost, run `sextant meta replace`";
    let look = "Look at its log, its disk and its network";
    let lag = member.lag_entries.filter(|lag| *lag >= LAG_ENTRIES_MAX && !member.joining);
    let (kind, what, todo) = match (member.alive, &member.problem) {
        (false, _) if member.error.is_none() => {
            (Kind::MEMBER_SILENT, "silent: it answers, but does not acknowledge the log".to_owned(), restart)
        }
        (false, _) => (Kind::MEMBER_SILENT, "silent".to_owned(), restart),
        (true, Some(problem)) => (Kind::MEMBER_BEHIND, problem.clone(), look),
        (true, None) => (Kind::MEMBER_BEHIND, format!("it lacks {} entries of the metadata log", lag?), look),
    };
    let voters = || report.members.iter().filter(|member| !member.joining);
    let (all, alive) = (voters().count(), voters().filter(|member| member.alive).count());
    let writes = match alive.saturating_sub(all / 2 + 1) {
        0 => format!("Writes continue; if one more of the {all} members fails, no engine can open a volume"),
        spare => format!("Writes continue; {spare} more of the {all} members may fail"),
    };
    let for_s = member.silent_s.filter(|_| !member.alive);
    Some(kind.warning(member.name(), what, [&writes, INTACT, todo]).lasting(for_s))
}

/// Explains why the metadata group does not describe the cluster, from the answers of single members.
#[must_use]
pub fn without_metadata(members: &[(SocketAddr, Answer<MemberFacts>)], error: &MetaError) -> Vec<Problem> {
    let (mut found, mut silent) = (Vec::new(), Vec::new());
    for (address, answer) in members {
        let Ok(facts) = answer else {
            silent.push(address.to_string());
            continue;
        };
        let who = format!("metadata member at {address}");
        found.extend(facts.process.conditions.iter().map(|condition| conditions::explain(&who, condition)));
        let is_unexplained = facts.process.conditions.iter().all(|one| one.kind == Raised::Certificate);
        if let Some(what) = facts.problem.as_ref().filter(|_| is_unexplained) {
            let texts = ["No engine can open a volume", "Nothing is lost", "Look at this member's log"];
            found.push(Kind::MEMBER_BEHIND.warning(who, what, texts));
        }
    }
    let todo = match silent.as_slice() {
        _ if found.iter().any(|problem| problem.kind == Kind::OLD_METADATA) => {
            "Start the members on their newest folders, or run `sextant meta rebuild`".to_owned()
        }
        [] => {
            "Wait a second or two for a leader to be elected. If none is, check the members' logs".to_owned()
        }
        names => format!(
            "Start these members again, with their data folders: {}. If they are lost for good, run \
             `sextant meta rebuild`",
            names.join(", ")
        ),
    };
    let what = format!(
        "{} of the {} members that were contacted respond, and none of them serves as the leader: {error}",
        members.len() - silent.len(),
        members.len()
    );
    let texts = [
        "Engines that have a volume open keep running. No engine can open a volume, so failover is impossible",
        "Nothing is lost. Storage nodes and engines cannot be found, so they were not checked",
        &todo,
    ];
    found.push(Kind::NO_METADATA_LEADER.critical("metadata group", what, texts));
    found.retain(|problem| problem.severity != Severity::Notice);
    found.sort_by_key(|problem| problem.severity);
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::facts::Unanswered;

    #[test]
    fn a_members_disk_is_named_before_it_is_full() {
        let kinds = |free_bytes| {
            let mut report = crate::samples::report();
            report.members[0].disk = Some(crate::report::Disk { total_bytes: 1000, free_bytes });
            Vec::from_iter(find(&report, Limits::default()).iter().map(|problem| problem.kind))
        };
        assert_eq!((kinds(110), kinds(90)), (vec![], vec![Kind::DISK_LOW]));
    }

    #[test]
    fn who_is_to_be_started_is_named() {
        let silent = Err(Unanswered { why: "refused".to_owned(), is_fault: false });
        let members = [(1, Ok(MemberFacts::default())), (2, silent.clone()), (3, silent)]
            .map(|(host, answer)| (SocketAddr::from(([10, 0, 0, host], 5451)), answer));
        let error = MetaError::Unavailable { reason: "no answer".to_owned() };
        let problem = without_metadata(&members, &error).remove(0);
        assert!(problem.what.starts_with("1 of the 3 members"), "{}", problem.what);
        assert!(problem.todo.contains(": 10.0.0.2:5451, 10.0.0.3:5451. "), "{}", problem.todo);
    }
}
