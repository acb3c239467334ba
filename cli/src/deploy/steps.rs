//! Lists what an operator must do, beyond installing files, to bring a running cluster to a changed layout.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::net::SocketAddr;

use super::layout::{Host, Layout};
use super::names::shell_word;
use super::{login_files, render};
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

/// Returns the steps that take from `hosts`, which still run, the roles that they no longer have.
pub(super) fn retire<'a>(hosts: impl Iterator<Item = &'a Host>, after: &Layout) -> Vec<String> {
    let mut steps = Vec::new();
    for was in hosts {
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
            steps.push(format!("On {}, run `systemctl disable --now {}`", was.name, units(&dropped)));
        }
    }
    steps
}

/// Returns the steps that change the members of a working metadata group.
pub(super) fn change_members(before: &Layout, after: &Layout) -> Vec<String> {
    let (had, has) = (before.members(), after.members());
    let mut gone = had.keys().filter(|id| !has.contains_key(*id));
    let mut changes = Vec::new();
    for (id, Host { ip, .. }) in has.iter().filter(|(id, _)| !had.contains_key(*id)) {
        let new = shell_word(&format!("{id}={}", SocketAddr::new(*ip, Role::META_PORT)));
        changes.push(match gone.next() {
            Some(old) => format!("replace {old} {new}"),
            None => format!("add {new}"),
        });
    }
    changes.extend(gone.map(|old| format!("remove {old}")));
    let flags = render::admin_flags(after);
    changes.iter().map(|change| format!("On any host, run `sextant meta {change} {flags}`")).collect()
}

/// Returns the roles of a host that run, and must restart to use its changed files.
fn restarted_roles(was: &Host, host: &Host, changed: &[String]) -> Vec<Role> {
    let mut roles = match was.ip == host.ip {
        true => render::roles_to_restart(host, changed),
        false => host.roles.iter().copied().collect(),
    };
    roles.retain(|role| was.runs(*role));
    roles
}

/// Returns the step that makes a host's engines read changed rules, unless they restart anyway.
pub(super) fn reload(was: &Host, host: &Host, changed: &[String]) -> Option<String> {
    let mut files = changed.iter().filter_map(|path| path.strip_prefix("etc/"));
    let keeps = |role: Role| was.runs(role) && host.runs(role);
    let mut engines = Vec::new();
    if keeps(Role::Engine) && !restarted_roles(was, host, changed).contains(&Role::Engine) {
        engines.push("sextant-engine");
    }
    if keeps(Role::Controller) {
        engines.push("'sextant-endpoint@*'");
    }
    (!engines.is_empty() && files.any(login_files::is_read_with_rules))
        .then(|| format!("On {}, run `systemctl reload {}`", host.name, engines.join(" ")))
}

/// Returns the step that restarts the services whose files have changed.
pub(super) fn restart(was: &Host, host: &Host, changed: &[String]) -> Option<String> {
    let roles = restarted_roles(was, host, changed);
    if roles.is_empty() {
        return None;
    }
    Some(format!(
        "On {}, run `systemctl restart {}`, check that each service stays active, and wait until `sextant health` finds no problem",
        host.name,
        units(&roles)
    ))
}

pub(super) fn units(roles: &[Role]) -> String {
    Vec::from_iter(roles.iter().map(|role| format!("sextant-{role}"))).join(" ")
}
