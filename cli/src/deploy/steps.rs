//! Lists what an operator must do, beyond installing files, to bring a running cluster to a changed layout.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::net::SocketAddr;

use super::layout::{Host, Layout};
use crate::roles::Role;

/// Returns the steps that must precede the installation of the new files.
pub(super) fn before_installing(before: &Layout, after: &Layout) -> Vec<String> {
    let mut steps = Vec::new();
    for was in &before.hosts {
        let Some(host) = after.host(&was.name).filter(|host| host.runs(Role::Segment)) else { continue };
        for drive in was.drives.iter().filter(|drive| !host.drives.contains(drive)) {
            steps.push(format!(
                "{} no longer uses {drive}. Stop its sextant-segment and move the folder to its new place, \
                 or empty that node with `sextant node drain`",
                was.name
            ));
        }
    }
    steps
}

/// Returns the steps that follow the installation, in order.
pub(super) fn after_installing(before: &Layout, after: &Layout) -> Vec<String> {
    let mut steps = change_members(before, after);
    for was in &before.hosts {
        let host = after.host(&was.name);
        let dropped = was.roles.iter().filter(|role| !host.is_some_and(|host| host.runs(**role)));
        let dropped: Vec<Role> = dropped.copied().collect();
        if dropped.contains(&Role::Segment) {
            steps.push(format!(
                "Run `sextant node drain` and `sextant node remove` for each storage node that {} ran at {}",
                was.name, was.ip
            ));
        }
        if !dropped.is_empty() {
            let units: Vec<String> = dropped.iter().map(|role| format!("sextant-{role}")).collect();
            steps.push(format!("On {}, run `systemctl disable --now {}`", was.name, units.join(" ")));
        }
    }
    steps
}

fn change_members(before: &Layout, after: &Layout) -> Vec<String> {
    let (had, has) = (before.members(), after.members());
    let mut gone = had.keys().filter(|id| !has.contains_key(*id));
    let mut steps = Vec::new();
    for (id, Host { ip, .. }) in has.iter().filter(|(id, _)| !had.contains_key(*id)) {
        let new = format!("{id}={}", SocketAddr::new(*ip, Role::META_PORT));
        steps.push(match gone.next() {
            Some(old) => format!("Run `sextant meta replace {old} {new}`"),
            None => format!("Run `sextant meta add {new}`"),
        });
    }
    steps.extend(gone.map(|old| format!("Run `sextant meta remove {old}`")));
    steps
}
