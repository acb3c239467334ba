//! Lists a cluster's processes, and asks each for its build.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use sextant_meta::ClusterView;
use sextant_node::{config, http_get};
use tokio::task::JoinSet;

use super::steps::{Build, Duty, Process};
use crate::address::Address;
use crate::cluster_file::{self, ClusterFile};
use crate::deploy::peers::{self, PeersFile};
use crate::roles::Role;

const TIMEOUT: Duration = Duration::from_secs(2);

/// A process with its addresses. A storage process has one of each for every drive.
#[derive(Debug, Clone)]
pub(super) struct Listed {
    pub(super) role: Role,
    pub(super) host: String,
    pub(super) ports: Vec<SocketAddr>,
    pub(super) http: Vec<SocketAddr>,
    /// Whether it is a pod whose StatefulSet has changed since its start.
    pub(super) has_old_template: bool,
}

/// Reads the `peers.toml` of a plan.
pub(super) fn of_peers(path: &Path) -> Result<Vec<Listed>, String> {
    let file: PeersFile = config::load(path).map_err(|error| error.to_string())?;
    let mut all = BTreeMap::new();
    for peers::Process { host, role, ports, http } in file.process {
        let listed = all.entry((host.clone(), role)).or_insert(Listed {
            role,
            host,
            ports: Vec::new(),
            http: Vec::new(),
            has_old_template: false,
        });
        listed.ports.extend(ports.iter().map(Address::look_up_or_wait));
        listed.http.extend(http.as_ref().map(Address::look_up_or_wait));
    }
    Ok(all.into_values().collect())
}

/// Lists the processes of a development cluster, each as a host with its name.
pub(super) fn of_folder(file: ClusterFile) -> Vec<Listed> {
    let listed = |child: cluster_file::Child| {
        let role = match child.role {
            cluster_file::Role::Meta => Role::Meta,
            cluster_file::Role::Segment => Role::Segment,
            cluster_file::Role::Engine => Role::Engine,
            cluster_file::Role::Router => Role::Router,
        };
        Listed {
            role,
            host: child.name,
            ports: vec![child.address],
            http: vec![child.http],
            has_old_template: false,
        }
    };
    file.children.into_iter().map(listed).collect()
}

/// Returns a member or a storage node that the list lacks, and that the upgrade would therefore leave behind.
pub(super) fn find_unlisted(listed: &[Listed], view: &ClusterView) -> Option<SocketAddr> {
    let mut all =
        view.members.iter().map(|member| member.addr).chain(view.nodes.iter().map(|node| node.addr));
    all.find(|address| listed.iter().all(|one| !one.ports.contains(address)))
}

/// Returns the oldest build that answers at the HTTP addresses, or `None` if one of them is silent.
pub(super) async fn build_at(addresses: Vec<String>) -> Option<Build> {
    let mut builds = Vec::new();
    for address in addresses {
        builds.push(Build::of_metrics(&http_get::metrics(&address, TIMEOUT).await.ok()?)?);
    }
    builds.into_iter().min()
}

impl Listed {
    pub(super) fn build(&self) -> impl Future<Output = Option<Build>> + use<> {
        build_at(self.http.iter().map(SocketAddr::to_string).collect())
    }

    fn duty(&self, view: &ClusterView) -> Duty {
        let is_own = |http: &str| self.http.iter().any(|own| own.to_string() == http);
        let nodes: Vec<_> = view.nodes.iter().filter(|node| self.ports.contains(&node.addr)).collect();
        if let Some(first) = nodes.first() {
            return Duty::Storage { az: first.az, nodes: nodes.iter().map(|node| node.id).collect() };
        }
        if view
            .members
            .iter()
            .any(|member| Some(member.id) == view.leader && self.ports.contains(&member.addr))
        {
            return Duty::Leader;
        }
        for volume in &view.volumes {
            let writer = volume.writer.iter().map(|writer| (&writer.http, &writer.instance, true));
            let standbys = view.standbys.iter().filter(|standby| standby.volume == volume.id);
            let mut engines = writer.chain(standbys.map(|standby| (&standby.http, &standby.instance, false)));
            if let Some((_, instance, is_writer)) = engines.find(|(http, ..)| is_own(http)) {
                return Duty::Engine { volume: volume.name.clone(), instance: instance.clone(), is_writer };
            }
        }
        Duty::None
    }
}

/// Returns the state of each listed process, in the same order.
pub(super) async fn survey(listed: &[Listed], view: &ClusterView) -> Vec<Process> {
    let mut asking = JoinSet::new();
    for (index, one) in listed.iter().enumerate() {
        let build = one.build();
        asking.spawn(async move { (index, build.await) });
    }
    let builds: BTreeMap<usize, Option<Build>> = asking.join_all().await.into_iter().collect();
    let process = |(one, build): (&Listed, _)| Process {
        role: one.role,
        host: one.host.clone(),
        duty: one.duty(view),
        build,
        has_old_template: one.has_old_template,
    };
    listed.iter().zip(builds.into_values()).map(process).collect()
}
