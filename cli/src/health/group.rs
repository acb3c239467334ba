//! Diagnoses an unavailable metadata group by probing its members.

use std::net::SocketAddr;
use std::time::Duration;

use sextant_meta::{MetaClient, MetaError};
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::status::report::{Problem, Severity};

/// How long a member may take to answer.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Probes each member directly. Returns a summary of what was checked and a single problem.
pub(crate) async fn explain(members: &[SocketAddr], error: &MetaError) -> (String, Vec<Problem>) {
    let client = MetaClient::new(members.to_vec());
    let mut asking = JoinSet::new();
    for addr in members.iter().copied() {
        let client = client.clone();
        asking.spawn(async move {
            (addr, matches!(timeout(TIMEOUT, client.member_status(addr)).await, Ok(Ok(_))))
        });
    }
    let answers = asking.join_all().await;
    let mut silent: Vec<SocketAddr> =
        answers.into_iter().filter(|(_, answers)| !answers).map(|(addr, _)| addr).collect();
    silent.sort_unstable();
    (format!("{} metadata members", members.len()), vec![judge(members.len(), &silent, error)])
}

fn judge(asked: usize, silent: &[SocketAddr], error: &MetaError) -> Problem {
    let names: Vec<String> = silent.iter().map(ToString::to_string).collect();
    let todo = match names.as_slice() {
        [] => {
            "Wait a second or two for a leader to be elected. If none is, check the members' logs".to_owned()
        }
        names => format!("Start these members again, with their data folders: {}", names.join(", ")),
    };
    Problem {
        severity: Severity::Critical,
        who: "metadata group".to_owned(),
        what: format!(
            "{} of the {asked} members that were contacted respond, and none of them is the leader: {error}",
            asked - silent.len()
        ),
        for_s: None,
        writes: "Engines that have a volume open keep running. No engine can open a volume, so failover is impossible"
            .to_owned(),
        data: "Nothing is lost. Storage nodes and engines cannot be found, so they were not checked"
            .to_owned(),
        todo,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn who_is_to_be_started_is_named() {
        let silent = ["10.0.0.2:5451", "10.0.0.3:5451"].map(|addr| addr.parse().expect("address"));
        let problem = judge(3, &silent, &MetaError::Unavailable { reason: "no answer".to_owned() });
        assert!(problem.what.starts_with("1 of the 3 members"), "{}", problem.what);
        assert!(problem.todo.ends_with("10.0.0.2:5451, 10.0.0.3:5451"), "{}", problem.todo);
    }
}
