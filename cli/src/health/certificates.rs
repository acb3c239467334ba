//! Finds processes whose cluster certificate expires soon.

use std::time::{Duration, SystemTime};

use sextant_node::cluster_transport;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::rules::warning;
use crate::certs;
use crate::status::report::{Problem, Report};

/// Timeout for the TLS handshake with a process.
const TIMEOUT: Duration = Duration::from_secs(2);
/// A certificate is reported if it expires within this time.
const SOON: Duration = Duration::from_secs(14 * 86_400);

/// Checks every process's certificate, if this command uses TLS itself. Unreachable processes are reported elsewhere.
pub(super) async fn find(report: &Report) -> Vec<Problem> {
    if !cluster_transport::is_tls_enabled() {
        return Vec::new();
    }
    let members = report
        .members
        .iter()
        .map(|member| (format!("metadata member {}", member.id), member.address.to_string()));
    let nodes =
        report.nodes.iter().map(|node| (format!("storage node {}", node.id), node.address.to_string()));
    let writers = report.volumes.iter().filter_map(|volume| volume.writer.as_ref());
    let writers = writers.map(|writer| (format!("engine {}", writer.instance), writer.http.clone()));
    let standbys = report.standbys.iter().map(|one| (format!("engine {}", one.instance), one.http.clone()));
    let mut asking = JoinSet::new();
    for (who, address) in members.chain(nodes).chain(writers).chain(standbys) {
        asking.spawn(async move {
            let stream = timeout(TIMEOUT, cluster_transport::connect(&address)).await.ok()?.ok()?;
            ends_soon(format!("{who} at {address}"), stream.peer_certificate_expiry()?, SystemTime::now())
        });
    }
    let mut found: Vec<Problem> = asking.join_all().await.into_iter().flatten().collect();
    found.sort_by(|a, b| a.who.cmp(&b.who));
    found
}

fn ends_soon(who: String, ends: SystemTime, now: SystemTime) -> Option<Problem> {
    let left = ends.duration_since(now).unwrap_or_default();
    (left < SOON).then(|| {
        warning(
            who,
            format!("its certificate expires on {}, in {} days", certs::day(ends), left.as_secs() / 86_400),
            [
                "Writes continue. After it expires, other processes reject new connections from this one",
                "Nothing is lost",
                "Make a new one with `sextant certs issue --renew` and put it into the process's tls_dir: it is loaded without a restart",
            ],
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_certificate_is_named_two_weeks_before_it_ends() {
        let now = SystemTime::UNIX_EPOCH + Duration::from_secs(1_800_000_000);
        let after =
            |days: u64| ends_soon("storage node 1".to_owned(), now + Duration::from_secs(days * 86_400), now);
        assert_eq!(after(15), None);
        let problem = after(13).expect("soon");
        assert!(problem.what.ends_with("on 2027-01-28, in 13 days"), "{}", problem.what);
        assert!(problem.todo.contains("sextant certs issue --renew"), "{}", problem.todo);
    }
}
