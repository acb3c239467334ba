//! `deploy plan --adopt`: plans hosts that join the cluster of a running `sextant serve`, and take its data over.

use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use sextant_node::identity::Identity;

use super::layout::Layout;
use super::names::shell_word;
use super::render;
use super::spec::Spec;
use crate::cluster_file::{self, ClusterFile};
use crate::roles::Role;
use crate::serve::State;
use crate::serve::processes::{MEMBER, MEMBER_PORT, node_dirs};
use crate::serve::web::WebPort;

/// What a plan remembers of the server that it has adopted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Adopted {
    /// The address of the server's router, which the engines trust.
    pub(super) router: IpAddr,
    /// The server's metadata member, until it has left. New members that did not know it would found a cluster of their own.
    pub(super) member: Option<SocketAddr>,
}

/// The server of `--adopt`.
pub(super) struct Server {
    pub(super) dir: PathBuf,
    adopted: Adopted,
    /// The ports for SQL clients, which include its web port.
    ports: Vec<u16>,
    /// The IDs of its storage nodes.
    nodes: Vec<String>,
}

impl Server {
    /// Reads the server's folder, and checks that the hosts of `spec` can join it.
    pub(super) fn read(dir: &Path, spec: &Spec) -> Result<Server, String> {
        let name = shell_word(&dir.display().to_string());
        let state = State::read(dir).map_err(|error| error.to_string())?.filter(|state| state.is_initialised);
        let state = state.ok_or(format!("--adopt: {name} is not the data folder of `sextant serve`"))?;
        let router = state.advertise.ok_or(format!(
            "other hosts cannot reach the server yet. Run `sextant serve --data {name} --advertise IP` first"
        ))?;
        let has_left = !state.other_members.is_empty();
        if !has_left
            && state.archive.as_deref().map(|own| own.trim_end_matches('/'))
                != Some(spec.archive.trim_end_matches('/'))
        {
            return Err(format!(
                "all hosts must share one archive, but the server does not use {}. Restart it with that --archive, or change `archive`",
                spec.archive
            ));
        }
        let children = ClusterFile::read(dir)
            .map_err(|error| error.to_string())?
            .into_iter()
            .flat_map(|file| file.children);
        let ports = children
            .filter(|child| child.role == cluster_file::Role::Router)
            .map(|child| child.address.port())
            .chain(WebPort::read(dir)?.map(|web| web.listen.port()))
            .collect();
        let member = (!has_left).then(|| SocketAddr::new(router, state.base_port + MEMBER_PORT));
        let node_in = |folder: String| {
            let identity = std::fs::read(dir.join(folder).join("identity.json")).ok()?;
            Some(serde_json::from_slice::<Identity>(&identity).ok()?.node?.to_string())
        };
        let nodes = node_dirs().filter_map(node_in).collect();
        Ok(Server { dir: dir.to_owned(), adopted: Adopted { router, member }, ports, nodes })
    }

    /// Enters the server in a layout.
    pub(super) fn add_to(
        &self,
        spec: &Spec,
        layout: &mut Layout,
        before: Option<&Layout>,
    ) -> Result<(), String> {
        match before.map(|before| &before.adopted) {
            Some(Some(earlier)) if earlier.router == self.adopted.router => {}
            None if self.adopted.member.is_some() => {
                layout.last_member += MEMBER;
                layout.hosts.iter_mut().filter_map(|host| host.member.as_mut()).for_each(|id| *id += MEMBER);
            }
            _ => {
                return Err(
                    "--adopt needs a new folder in --dir, and a server that no other plan has adopted"
                        .to_owned(),
                );
            }
        }
        for host in layout.hosts.iter().filter(|host| host.ip == self.adopted.router) {
            if let Some(role) =
                host.roles.iter().find(|role| spec.ports(**role).iter().any(|port| self.ports.contains(port)))
            {
                return Err(format!(
                    "the {role} on {} would need the port on which the server keeps serving its clients. Give that host `roles` without \
                     \"{role}\"",
                    host.name
                ));
            }
        }
        layout.adopted = Some(self.adopted.clone());
        Ok(())
    }

    /// Returns the steps that follow the installation, or none if the server has left.
    pub(super) fn steps(&self, layout: &Layout) -> Vec<String> {
        if self.adopted.member.is_none() {
            return Vec::new();
        }
        let dir = shell_word(&self.dir.display().to_string());
        let run = |commands: Vec<String>| {
            let commands = commands.iter().map(|command| format!("`sextant {command} --data {dir}`"));
            format!("On the server, run {}", Vec::from_iter(commands).join(", then "))
        };
        let add = layout.members().into_iter().map(|(id, host)| {
            format!("meta add {}", shell_word(&format!("{id}={}", SocketAddr::new(host.ip, Role::META_PORT))))
        });
        let nodes = self.nodes.join(" ");
        let for_nodes = |verb: &str| {
            format!(
                "On the server, run `for node in {nodes}; do sextant node {verb} --data {dir} $node; done`"
            )
        };
        let mut steps = vec![
            run(add.collect()),
            for_nodes("drain"),
            run(vec!["instance switchover".to_owned()]),
            for_nodes("remove"),
            run(vec!["serve --router-only".to_owned()]),
            format!("On any host, run `sextant meta remove {MEMBER} {}`", render::admin_flags(layout)),
            "Plan again with --adopt, which takes the server's member out of the hosts' files".to_owned(),
        ];
        if layout.running(Role::Controller).next().is_none() {
            steps.insert(
                0,
                "If you use branches, add \"controller\" to the `roles` of a host and plan again".to_owned(),
            );
        }
        steps
    }
}
