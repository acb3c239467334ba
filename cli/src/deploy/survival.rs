//! Computes which failures a layout survives, by trying every failure of each kind against the quorums.
//!
//! It assumes the placement of the metadata group: two copies in each zone, on different hosts if the zone
//! has two. Any pair of a zone's hosts may share a protection group, so the worst pair counts.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::fmt::{self, Display, Formatter};

use serde::Serialize;
use sextant_meta::state::{AZ_COUNT, COPIES_PER_AZ};
use sextant_volume::quorum::{READ_QUORUM, WRITE_QUORUM};

use super::layout::{Host, Layout};
use crate::roles::Role;

/// What clients notice, from best to worst.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Service {
    Continues,
    NoMetadataMajority,
    NoWriteQuorum,
    NoReadQuorum,
    NoRouter,
    NoEngine,
}

impl Display for Service {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Service::Continues => "continues",
            Service::NoMetadataMajority => "stops if the writer fails too: no metadata majority",
            Service::NoWriteQuorum => "commits wait for a fourth copy",
            Service::NoReadQuorum => "stops: too few copies",
            Service::NoRouter => "stops: no router",
            Service::NoEngine => "stops: no engine",
        })
    }
}

/// The worst effects of one kind of failure.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(super) struct Survival {
    pub(super) failure: &'static str,
    /// The fewest copies of a protection group that remain.
    pub(super) copies: usize,
    /// Whether every acknowledged commit is on a remaining copy.
    pub(super) keeps_commits: bool,
    pub(super) service: Service,
    /// Whether a majority of the metadata members remains in every case.
    pub(super) keeps_metadata_majority: bool,
    /// The hosts of a failure with the worst effect on service, if it is one of whole hosts.
    pub(super) example: Vec<String>,
}

/// The processes on some hosts.
#[derive(Debug, Clone, Copy, Default)]
struct Census {
    storage_hosts: [usize; AZ_COUNT],
    members: usize,
    engines: usize,
    routers: usize,
}

impl Census {
    fn of<'a>(hosts: impl IntoIterator<Item = &'a Host>) -> Census {
        let mut census = Census::default();
        for host in hosts {
            census.storage_hosts[host.az] += usize::from(host.runs(Role::Segment));
            census.members += usize::from(host.runs(Role::Meta));
            census.engines += usize::from(host.runs(Role::Engine));
            census.routers += usize::from(host.runs(Role::Router));
        }
        census
    }

    /// Returns how many copies of the most affected group are not on the `failed` hosts.
    fn copies_without(&self, failed: &Census) -> usize {
        let left =
            |(all, lost): (usize, usize)| if lost == all { 0 } else { COPIES_PER_AZ.saturating_sub(lost) };
        self.storage_hosts.into_iter().zip(failed.storage_hosts).map(left).sum()
    }

    fn has_majority_without(&self, failed: &Census) -> bool {
        2 * failed.members < self.members
    }

    fn service_without(&self, failed: &Census, copies: usize) -> Service {
        let faults = [
            (failed.engines == self.engines, Service::NoEngine),
            (failed.routers == self.routers, Service::NoRouter),
            (copies < READ_QUORUM, Service::NoReadQuorum),
            (copies < WRITE_QUORUM, Service::NoWriteQuorum),
            (!self.has_majority_without(failed), Service::NoMetadataMajority),
        ];
        faults.into_iter().find(|(applies, _)| *applies).map_or(Service::Continues, |(_, service)| service)
    }
}

/// Returns the effects of each kind of failure, from the mildest kind to the gravest.
pub(super) fn compute(layout: &Layout) -> Vec<Survival> {
    let (all, hosts) = (Census::of(&layout.hosts), &layout.hosts);
    let zones = || layout.zones().map(Vec::from_iter);
    let pairs = hosts.iter().enumerate().flat_map(|(n, a)| hosts[n + 1..].iter().map(move |b| vec![a, b]));
    let zone_and_host = layout.zones().flat_map(|zone| {
        let others = hosts.iter().filter(move |host| !zone.contains(host));
        others.map(move |host| Vec::from_iter(zone.iter().chain([host])))
    });
    let two_zones = (0..AZ_COUNT).map(|az| Vec::from_iter(hosts.iter().filter(|host| host.az != az)));
    vec![
        worst("one storage node", &all, [Vec::new()], 1),
        worst("one host", &all, hosts.iter().map(|host| vec![host]), 0),
        worst("one zone", &all, zones(), 0),
        worst("two hosts", &all, pairs, 0),
        worst("a zone and a storage node", &all, zones(), 1),
        worst("a zone and a host", &all, zone_and_host, 0),
        worst("two zones", &all, two_zones, 0),
    ]
}

/// Combines the effects of `cases`. In each, the listed hosts fail, and `nodes` storage nodes elsewhere.
fn worst<'a>(
    failure: &'static str,
    all: &Census,
    cases: impl IntoIterator<Item = Vec<&'a Host>>,
    nodes: usize,
) -> Survival {
    let (mut copies, mut service) = (AZ_COUNT * COPIES_PER_AZ, Service::Continues);
    let (mut keeps_metadata_majority, mut example) = (true, Vec::new());
    for hosts in cases {
        let failed = Census::of(hosts.iter().copied());
        let left = all.copies_without(&failed).saturating_sub(nodes);
        copies = copies.min(left);
        keeps_metadata_majority &= all.has_majority_without(&failed);
        let effect = all.service_without(&failed, left);
        if effect > service {
            service = effect;
            example = hosts.iter().filter(|_| nodes == 0).map(|host| host.name.to_string()).collect();
        }
    }
    Survival {
        failure,
        copies,
        keeps_commits: copies >= READ_QUORUM,
        service,
        keeps_metadata_majority,
        example,
    }
}

/// Returns the zones that cannot rebuild the copies of some lost host until a host is added.
pub(super) fn zones_without_spare(layout: &Layout) -> Vec<String> {
    let lacks_spare = |zone: &&[Host]| {
        let nodes: usize = zone.iter().map(|host| host.drives.len()).sum();
        zone.iter().any(|host| nodes - host.drives.len() < COPIES_PER_AZ)
    };
    layout.zones().filter(lacks_spare).filter_map(|zone| Some(zone.first()?.zone.clone())).collect()
}
