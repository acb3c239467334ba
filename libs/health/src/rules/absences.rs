//! Explains the routers and replicas that a metadata leader without the registry of processes misses.

use crate::facts::Absences;
use crate::{Kind, Problem, STALLED_AFTER_S};

pub(super) fn find(absences: &Absences) -> Vec<Problem> {
    let has_lasted = |(_, seconds): &&(String, u64)| *seconds >= STALLED_AFTER_S;
    let routers = absences.router_s.iter().filter(has_lasted).map(|(address, seconds)| {
        let texts = [
            "Clients that use this address cannot connect",
            "Nothing is lost",
            "Start or restart `sextant router`, and check the network path to it",
        ];
        let who = format!("router at {address}");
        Kind::NO_ROUTER.critical(who, "it no longer answers", texts).lasting(Some(*seconds))
    });
    let replicas = absences.replicas_s.iter().filter(has_lasted).map(|(name, seconds)| {
        let texts = [
            "Writes continue, but no engine would take over from the writer",
            "Nothing is lost",
            "Start or restart the replica, unless it was stopped on purpose",
        ];
        let who = format!("volume \"{name}\"");
        Kind::NO_REPLICA.notice(who, "its last replica is gone", texts).lasting(Some(*seconds))
    });
    routers.chain(replicas).collect()
}
