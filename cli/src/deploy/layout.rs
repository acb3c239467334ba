//! Gives the listed hosts their zone numbers, roles, member IDs and data folders.
//!
//! Invariants: a host keeps its zone number and member ID from the last layout, and also its roles and
//! folders unless the file names others. A member ID is never given out twice.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use serde::{Deserialize, Serialize};
use sextant_meta::state::{AZ_COUNT, COPIES_PER_AZ};

use super::adoption::Adopted;
use super::names::HostName;
use super::spec::ListedHost;
use crate::roles::Role;

/// The data folders of a host that lists no drives. Only a zone's sole storage host uses the second.
const DEFAULT_DRIVES: [&str; COPIES_PER_AZ] = ["/var/lib/sextant/segment", "/var/lib/sextant/segment-2"];
/// The roles that each zone gets once, in the order in which its hosts receive them.
const ONCE_PER_ZONE: [Role; 3] = [Role::Meta, Role::Engine, Role::Router];
/// A volume has a writer and up to 15 replicas.
const ENGINES_MAX: usize = 16;

/// What runs where. The plan's folder keeps it as JSON, to which later versions only add fields.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Layout {
    /// The hosts, ordered by zone number and name.
    pub(super) hosts: Vec<Host>,
    /// The highest member ID that any layout of this cluster has used.
    pub(super) last_member: u32,
    /// The archive of the plan that this layout belongs to.
    #[serde(default)]
    pub(super) archive: Option<String>,
    /// The server from which the cluster has grown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) adopted: Option<Adopted>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Host {
    pub(super) name: HostName,
    /// An IP address or a DNS name.
    pub(super) address: String,
    pub(super) ip: IpAddr,
    pub(super) zone: String,
    /// The zone's number in the cluster.
    pub(super) az: usize,
    pub(super) roles: BTreeSet<Role>,
    /// The ID of the host's metadata member.
    pub(super) member: Option<u32>,
    /// The data folder of each storage node.
    pub(super) drives: Vec<String>,
}

/// What has become of the hosts that were planned and are no longer listed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Departure {
    /// They may still run, and hand their work over.
    Planned,
    /// They are lost for good, with their disks.
    Lost,
}

impl Host {
    pub(super) fn runs(&self, role: Role) -> bool {
        self.roles.contains(&role)
    }
}

impl Layout {
    pub(super) fn host(&self, name: &HostName) -> Option<&Host> {
        self.hosts.iter().find(|host| host.name == *name)
    }

    pub(super) fn running(&self, role: Role) -> impl Iterator<Item = &Host> {
        self.hosts.iter().filter(move |host| host.runs(role))
    }

    pub(super) fn zones(&self) -> impl Iterator<Item = &[Host]> {
        self.hosts.chunk_by(|a, b| a.az == b.az)
    }

    /// Returns the metadata members by their IDs.
    pub(super) fn members(&self) -> BTreeMap<u32, &Host> {
        self.hosts.iter().filter_map(|host| Some((host.member?, host))).collect()
    }

    /// Returns the hosts that `after` no longer has.
    pub(super) fn departed<'a>(&'a self, after: &'a Layout) -> impl Iterator<Item = &'a Host> {
        self.hosts.iter().filter(|host| after.host(&host.name).is_none())
    }

    /// Whether the metadata members on the hosts that `after` still has are no majority.
    pub(super) fn loses_majority(&self, after: &Layout) -> bool {
        2 * self.departed(after).filter(|host| host.member.is_some()).count() >= self.members().len()
    }
}

/// Lays out the listed hosts, as a change of `before` if the cluster was planned already.
pub(super) fn assign(
    listed: &[ListedHost],
    before: Option<&Layout>,
    departure: Departure,
) -> Result<Layout, String> {
    // After a loss, new members may have to found a group, and must not wait for the server's.
    let keep_member = |adopted: Adopted| Adopted {
        member: adopted.member.filter(|_| departure == Departure::Planned),
        ..adopted
    };
    let mut layout = Layout {
        archive: None,
        adopted: before.and_then(|before| before.adopted.clone()).map(keep_member),
        hosts: Vec::new(),
        last_member: before.map_or(0, |before| before.last_member),
    };
    for (az, zone) in number_zones(listed, before)?.into_iter().enumerate() {
        let in_zone: Vec<&ListedHost> = listed.iter().filter(|host| host.zone == zone).collect();
        let mut hosts: Vec<Host> = in_zone.iter().map(|host| keep(host, az, before)).collect();
        complete_roles(&mut hosts, &in_zone, before);
        complete_storage(&mut hosts, &in_zone).map_err(|why| format!("zone {zone} {why}"))?;
        hosts.sort_by(|a, b| a.name.cmp(&b.name));
        layout.hosts.append(&mut hosts);
    }
    for host in layout.hosts.iter_mut().filter(|host| host.runs(Role::Meta) && host.member.is_none()) {
        layout.last_member = layout.last_member.checked_add(1).ok_or("no member ID is left")?;
        host.member = Some(layout.last_member);
    }
    check(&layout, before, departure)?;
    Ok(layout)
}

fn earlier<'a>(host: &ListedHost, before: Option<&'a Layout>) -> Option<&'a Host> {
    before?.host(&host.name)
}

/// Returns the zones' names in the order of their numbers. A zone has the number of the hosts that it keeps,
/// so it can be renamed.
fn number_zones<'a>(listed: &'a [ListedHost], before: Option<&Layout>) -> Result<Vec<&'a str>, String> {
    let mut zones: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for host in listed {
        zones.entry(&host.zone).or_default().push(host.name.as_str());
    }
    if zones.len() != AZ_COUNT {
        let found = zones.iter().map(|(zone, hosts)| format!("{zone} ({})", hosts.join(", ")));
        return Err(format!(
            "a cluster needs exactly {AZ_COUNT} zones, but the file has {}: {}. Check their spelling. Within \
             one data center, use racks or single hosts as zones",
            zones.len(),
            found.collect::<Vec<_>>().join(", ")
        ));
    }
    let mut kept: BTreeMap<usize, (&ListedHost, &Host)> = BTreeMap::new();
    for (host, was) in listed.iter().filter_map(|host| Some((host, earlier(host, before)?))) {
        let differs = |(other, other_was): &&(&ListedHost, &Host)| {
            (other.zone == host.zone) != (other_was.az == was.az)
        };
        if let Some((other, other_was)) = kept.values().find(differs) {
            return Err(format!(
                "{} and {} were planned in the zones {} and {}, and are now in {} and {}. A host's data \
                 cannot change its zone: remove the host, and add it under a new name with empty disks",
                other.name, host.name, other_was.zone, was.zone, other.zone, host.zone
            ));
        }
        kept.insert(was.az, (host, was));
    }
    let mut new = zones.into_keys().filter(|zone| kept.values().all(|(host, _)| host.zone != *zone));
    let name = |az: usize| kept.get(&az).map(|&(host, _)| host.zone.as_str()).or_else(|| new.next());
    let names: Option<Vec<&str>> = (0..AZ_COUNT).map(name).collect();
    names.ok_or_else(|| "the last plan has invalid zone numbers. Restore its plan.json".to_owned())
}

/// Combines what the file says about a host with what the host had.
fn keep(host: &ListedHost, az: usize, before: Option<&Layout>) -> Host {
    let was = earlier(host, before);
    let given = host.roles.as_ref().or(was.map(|was| &was.roles));
    let mut roles = given.cloned().unwrap_or_else(|| BTreeSet::from([Role::Segment]));
    roles.extend(host.drives.as_ref().map(|_| Role::Segment));
    let drives = match host.drives.as_ref().or(was.map(|was| &was.drives)) {
        _ if !roles.contains(&Role::Segment) => Vec::new(),
        Some(drives) if !drives.is_empty() => drives.clone(),
        _ => vec![DEFAULT_DRIVES[0].to_owned()],
    };
    Host {
        name: host.name.clone(),
        address: host.address.clone(),
        ip: host.ip,
        zone: host.zone.clone(),
        az,
        member: was.and_then(|was| was.member).filter(|_| roles.contains(&Role::Meta)),
        roles,
        drives,
    }
}

/// Spreads the roles that a zone lacks over its hosts without `roles`. New hosts are preferred, so that a
/// replacement takes over the roles of the host that has left.
fn complete_roles(hosts: &mut [Host], listed: &[&ListedHost], before: Option<&Layout>) {
    let mut open: Vec<usize> = (0..listed.len()).filter(|n| listed[*n].roles.is_none()).collect();
    let is_new = |n: &usize| earlier(listed[*n], before).is_none();
    if open.iter().any(is_new) {
        open.retain(is_new);
    }
    for (role, n) in ONCE_PER_ZONE.into_iter().zip(open.into_iter().cycle()) {
        if !hosts.iter().any(|host| host.runs(role)) {
            hosts[n].roles.insert(role);
        }
    }
}

/// Ensures that a zone has a storage node for each of its copies.
fn complete_storage(hosts: &mut [Host], listed: &[&ListedHost]) -> Result<(), String> {
    if hosts.iter().map(|host| host.drives.len()).sum::<usize>() >= COPIES_PER_AZ {
        return Ok(());
    }
    match hosts.iter_mut().zip(listed).find(|(host, _)| host.runs(Role::Segment)) {
        None => Err("has no host with the role \"segment\", but it must hold two copies".to_owned()),
        Some((host, listed)) if listed.drives.is_some() => Err(format!(
            "must hold two copies, but has one storage node. List a second folder in the `drives` of {}",
            host.name
        )),
        Some((host, _)) => {
            let unused =
                DEFAULT_DRIVES.into_iter().find(|drive| host.drives.iter().all(|used| used != drive));
            host.drives.extend(unused.map(str::to_owned));
            Ok(())
        }
    }
}

fn check(layout: &Layout, before: Option<&Layout>, departure: Departure) -> Result<(), String> {
    if let Some(role) = ONCE_PER_ZONE.into_iter().find(|role| layout.running(*role).next().is_none()) {
        return Err(format!("no host has the role \"{role}\". Add it to the `roles` of a host in each zone"));
    }
    if layout.running(Role::Engine).count() > ENGINES_MAX {
        return Err(format!("at most {ENGINES_MAX} hosts can have the role \"engine\""));
    }
    let loses_majority = before.is_some_and(|before| before.loses_majority(layout));
    if departure == Departure::Lost {
        if before.is_none_or(|before| before.departed(layout).next().is_none()) {
            return Err("--lost is for hosts that were planned in the folder of --dir and are no longer \
                        listed, but there are none. Remove the lost hosts from the file, and list their \
                        replacements under new names. If that was planned already, its steps are in recovery.txt there"
                .to_owned());
        }
        // The group is rebuilt, with any members.
        if loses_majority {
            return Ok(());
        }
    }
    let (had, has) = (before.map(Layout::members).unwrap_or_default(), layout.members());
    let gone = had.iter().filter(|(id, _)| !has.contains_key(*id));
    let gone: Vec<&str> = gone.map(|(_, host)| host.name.as_str()).collect();
    let added = has.keys().filter(|id| !had.contains_key(*id)).count();
    // New members that are a majority of their own `peer` list could found a second group.
    if !had.is_empty() && (2 * gone.len() >= had.len() || 2 * added > has.len()) {
        let if_lost = if loses_majority { " If those hosts are lost for good, pass --lost." } else { "" };
        return Err(format!(
            "it removes {} of the {} metadata members [{}] and adds {added}, but the members that stay must \
             be a majority. Change one at a time.{if_lost} If the cluster has never run, give an empty \
             folder with --dir",
            gone.len(),
            had.len(),
            gone.join(", ")
        ));
    }
    Ok(())
}
