//! Turns the outcomes of connecting to the cluster's processes into findings.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::IpAddr;

use sextant_health::Severity::{Critical, Notice, Warning};

use super::Finding;
use super::network::{Probed, Reach};
use crate::table::counted;

/// The largest tolerated difference between clocks. Synchronised hosts differ by milliseconds.
const SKEW_MAX_MS: i64 = 1000;

pub(super) fn address(address: IpAddr, listening: io::Result<()>) -> Finding {
    match listening {
        Ok(()) => Finding::passed("address", format!("{address} belongs to this host")),
        Err(error) => Finding::new(
            Critical,
            "address",
            format!("this host cannot listen on {address}: {error}"),
            "Check that these are this host's files. Otherwise correct its `address` and plan again",
        ),
    }
}

/// Judges the probed processes. `own` is the name of this host, if it is known.
pub(super) fn find(own: Option<&str>, probed: &[Probed]) -> Vec<Finding> {
    let mut found = Vec::new();
    let mut hosts: BTreeMap<&str, Vec<&Probed>> = BTreeMap::new();
    for one in probed {
        match own == Some(one.process.host.as_str()) {
            true => found.extend(port_in_use(one)),
            false => hosts.entry(&one.process.host).or_default().push(one),
        }
    }
    let verdicts: Vec<Finding> = hosts.iter().filter_map(|(host, processes)| peer(host, processes)).collect();
    if verdicts.len() < hosts.len() {
        let count = counted(hosts.len() - verdicts.len(), "peer");
        found.push(Finding::passed("peers", format!("all ports of {count} answer")));
    }
    found.extend(verdicts);
    found.extend(clocks(hosts.values().flatten().copied()));
    found
}

/// Reports a port of this host that is open although its process does not run, as its HTTP port shows.
fn port_in_use(own: &Probed) -> Option<Finding> {
    let (port, _) = own.ports.iter().find(|(_, reach)| matches!(reach, Reach::Open | Reach::Foreign(_)))?;
    own.clock_ahead_ms.is_none().then(|| {
        let what = format!("{port} is in use, but sextant-{} does not answer", own.process.role);
        Finding::new(
            Warning,
            "ports",
            what,
            "Find the program with `ss -ltnp`. If it is another one, such as PostgreSQL, stop it",
        )
    })
}

/// Reports the gravest problem of one host.
fn peer(host: &str, processes: &[&Probed]) -> Option<Finding> {
    let (mut closed, mut failed, mut cause) = (Vec::new(), Vec::new(), None);
    for (port, reach) in processes.iter().flat_map(|process| &process.ports) {
        match reach {
            Reach::Open => {}
            Reach::Closed => closed.push(port.to_string()),
            Reach::Failed(why) => {
                failed.push(port.to_string());
                cause.get_or_insert(why);
            }
            Reach::Foreign(why) => {
                let what = format!("{host} is not accepted as a member of this cluster: {why}");
                let todo = "Install the files of the same plan on both hosts, and check the clocks and that \
                    no certificate has expired";
                return Some(Finding::new(Critical, "peers", what, todo));
            }
        }
    }
    if let Some(why) = cause {
        let what = format!("{host} cannot be reached at {}: {why}", failed.join(", "));
        let todo = "Check that the host runs and has this address, and open these ports in the firewalls";
        return Some(Finding::new(Warning, "peers", what, todo));
    }
    (!closed.is_empty()).then(|| {
        let what = format!("{host} refuses connections at {}", closed.join(", "));
        Finding::new(
            Notice,
            "peers",
            what,
            "Start its services. If they run, open these ports in its firewall",
        )
    })
}

/// Reports only differences that slow replies cannot explain.
fn clocks<'a>(peers: impl Iterator<Item = &'a Probed>) -> Option<Finding> {
    let (mut compared, mut skewed) = (BTreeSet::new(), BTreeMap::new());
    for peer in peers {
        let Some((least, most)) = peer.clock_ahead_ms else { continue };
        let (host, (ms, side)) =
            (&peer.process.host, (least, "ahead").max((most.saturating_neg(), "behind")));
        compared.insert(host);
        if ms > SKEW_MAX_MS {
            skewed.insert(host, format!("{host} is {:.1} s {side}", ms as f64 / 1000.0));
        }
    }
    if skewed.is_empty() {
        let what = format!("it agrees with the clocks of {}", counted(compared.len(), "peer"));
        return (!compared.is_empty()).then(|| Finding::passed("clock", what));
    }
    let what = format!("compared with this host, {}", Vec::from_iter(skewed.into_values()).join(", "));
    let todo =
        "Synchronise all hosts with the same NTP servers. Commit times and backups depend on the clocks";
    Some(Finding::new(Warning, "clock", what, todo))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::deploy::peers::Process;
    use crate::roles::Role;

    fn probed(host: &str, reach: Reach, clock_ahead_ms: Option<(i64, i64)>) -> Probed {
        let process = Process { host: host.to_owned(), role: Role::Engine, ports: Vec::new(), http: None };
        Probed {
            process,
            ports: vec![("192.0.2.1:5432".parse().expect("an address"), reach)],
            clock_ahead_ms,
        }
    }

    #[test]
    fn a_host_is_reported_once_with_its_gravest_problem() {
        let all = [
            probed("a", Reach::Closed, None),
            probed("a", Reach::Failed("no route".to_owned()), None),
            probed("b", Reach::Closed, None),
            probed("c", Reach::Foreign("unknown issuer".to_owned()), None),
            probed("d", Reach::Open, None),
            probed("own", Reach::Closed, None),
        ];
        let found = find(Some("own"), &all);
        let severities = Vec::from_iter(found.iter().map(|finding| finding.severity));
        assert_eq!(severities, [None, Some(Warning), Some(Notice), Some(Critical)]);
        assert_eq!(found[1].what, "a cannot be reached at 192.0.2.1:5432: no route");
    }

    #[test]
    fn an_own_port_is_taken_unless_its_process_answers() {
        let found = |clock| find(Some("own"), &[probed("own", Reach::Open, clock)]);
        assert_eq!((found(None)[0].check, found(Some((0, 1))).len()), ("ports", 0));
    }

    #[test]
    fn a_slow_reply_is_no_skew() {
        let clock = |bounds| clocks([probed("a", Reach::Open, Some(bounds))].iter()).expect("compared");
        assert_eq!(clock((-3000, 2000)).severity, None);
        assert!(clock((-9000, -8000)).what.ends_with("a is 8.0 s behind"));
        assert!(clock((1500, 1600)).what.ends_with("a is 1.5 s ahead"));
    }
}
