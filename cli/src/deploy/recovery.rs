//! Lists the steps that bring a cluster to a new layout after hosts were lost with their disks. They follow
//! `docs/operations/disasters.md`, and begin with the new files installed and no new service started.
//!
//! Invariants: no member starts with an empty folder before the group that it must join exists, and no engine
//! starts before its volume does.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::BTreeMap;

use sextant_meta::state::COPIES_PER_AZ;
use sextant_volume::quorum::READ_QUORUM;

use super::layout::{Host, Layout};
use super::names::shell_word;
use super::render::{self, CONFIG_DIR, STATE_DIR};
use super::steps;
use crate::roles::Role;

/// The roles that keep data, and those that serve a volume.
const STORING: [Role; 2] = [Role::Meta, Role::Segment];
const SERVING: [Role; 3] = [Role::Engine, Role::Router, Role::Controller];

/// A change of layout in which the hosts that only `before` has are lost.
pub(super) struct Recovery<'a> {
    pub(super) before: &'a Layout,
    pub(super) after: &'a Layout,
    pub(super) archive: &'a str,
}

impl Recovery<'_> {
    /// Returns the steps in order.
    pub(super) fn steps(&self) -> Vec<String> {
        let (archive, flags) = (shell_word(self.archive), render::admin_flags(self.after));
        let is_all_lost = !self.survivors().any(|host| STORING.iter().any(|role| host.runs(*role)));
        let needs_salvage = !is_all_lost && self.copies_left() < READ_QUORUM;
        // A process finds the new members only through one that it was started with.
        let is_cut_off = self.before.loses_majority(self.after) && !self.keeps_first_address();
        let interrupted: &[Role] = if is_all_lost || needs_salvage || is_cut_off { &SERVING } else { &[] };
        let mut steps = systemctl("stop", self.survivors(), interrupted, |_, _| true);
        if is_all_lost {
            steps.extend(self.start_new(&STORING));
            steps.push(format!(
                "On any host, as the user sextant, run `sextant restore main --to main --no-endpoint \
                 --archive {archive} {flags}`, and the same for every other volume. The commits that were \
                 not archived are lost"
            ));
        } else if self.before.loses_majority(self.after) {
            steps.extend(self.rebuild(&archive));
        } else {
            steps.extend(self.start_new(&STORING));
            steps.extend(steps::change_members(self.before, self.after));
        }
        if needs_salvage {
            steps.push(format!(
                "On any host, as the user sextant, run `sextant salvage main --to main --archive {archive} \
                 --yes {flags}` if `sextant health` finds too few copies of that volume, and the same for \
                 every other volume. With --dry-run in place of --yes, it only shows what may be lost"
            ));
        }
        let is_down = |host: &Host, role| interrupted.contains(&role) || !self.had(host, role);
        steps.extend(systemctl("enable --now", self.after.hosts.iter(), &SERVING, is_down));
        steps.extend(steps::retire(self.survivors(), self.after));
        // A new process takes the place of a lost one in the registry.
        let has_fewer = |role: &Role| self.after.running(*role).count() < self.before.running(*role).count();
        if !is_all_lost && SERVING.iter().any(has_fewer) {
            steps.push(format!(
                "On any host, run `sextant process forget --gone {flags}` once `sextant health` reports the \
                 processes that have no replacement"
            ));
        }
        let lost = Vec::from_iter(self.lost_storage().map(|host| host.name.as_str())).join(", ");
        if !is_all_lost && !lost.is_empty() {
            let first = match needs_salvage {
                true => "Check the data, and drop each volume NAME.before-salvage-TIME",
                false => "Wait until `sextant status` shows six copies of every group",
            };
            steps.push(format!("{first}. Then run `sextant node remove` for each storage node of {lost}"));
        }
        steps
    }

    /// Returns the steps that rebuild the metadata group, and start its members and the new storage nodes.
    fn rebuild(&self, archive: &str) -> Vec<String> {
        let members = self.after.members();
        // The IDs of surviving members are lower than those of new ones.
        let Some(&first) = members.values().next() else { return Vec::new() };
        let mut steps = systemctl("stop", self.survivors(), &[Role::Meta], |_, _| true);
        // Storage nodes report to the addresses that they were started with.
        if !self.keeps_first_address() {
            steps.extend(systemctl("restart", self.survivors(), &[Role::Segment], |_, _| true));
        }
        let silent = if self.lost_storage().next().is_some() { " --without-silent-nodes" } else { "" };
        steps.push(format!(
            "On {}, as the user sextant, run `sextant meta rebuild --config {CONFIG_DIR}/meta.toml --archive \
             {archive}{silent} --yes`",
            first.name
        ));
        for host in members.values().skip(1).filter(|host| self.had(host, Role::Meta)) {
            let folder = format!("{STATE_DIR}/meta");
            steps.push(format!(
                "On {}, run `mv -T {folder} {folder}.before-{}`",
                host.name, self.after.last_member
            ));
        }
        steps.extend(systemctl("enable --now", [first].into_iter(), &[Role::Meta], |_, _| true));
        let is_down =
            |host: &Host, role| if role == Role::Meta { host != first } else { !self.had(host, role) };
        steps.extend(systemctl("enable --now", self.after.hosts.iter(), &STORING, is_down));
        steps
    }

    /// Whether the member that rebuilds the group has the address of an earlier member.
    fn keeps_first_address(&self) -> bool {
        let first = self.after.members().into_values().next();
        first.is_some_and(|first| self.before.running(Role::Meta).any(|was| was.ip == first.ip))
    }

    fn start_new(&self, roles: &[Role]) -> Vec<String> {
        systemctl("enable --now", self.after.hosts.iter(), roles, |host, role| !self.had(host, role))
    }

    fn had(&self, host: &Host, role: Role) -> bool {
        self.before.host(&host.name).is_some_and(|was| was.runs(role))
    }

    /// Returns the hosts that are not lost, with the roles that they had.
    fn survivors(&self) -> impl Iterator<Item = &Host> {
        self.before.hosts.iter().filter(|was| self.after.host(&was.name).is_some())
    }

    fn lost_storage(&self) -> impl Iterator<Item = &Host> {
        self.before.departed(self.after).filter(|host| host.runs(Role::Segment))
    }

    /// Returns the fewest copies that a protection group can have left. A zone's two copies can share a host
    /// if its other hosts were down or full.
    fn copies_left(&self) -> usize {
        let left = |zone: &[Host]| {
            let lost = zone.iter().filter(|host| self.after.host(&host.name).is_none());
            COPIES_PER_AZ.saturating_sub(lost.map(|host| host.drives.len()).sum())
        };
        self.before.zones().map(left).sum()
    }
}

/// Returns the steps that apply `verb` to the chosen ones of `roles` on `hosts`. Hosts with the same units
/// share a step.
fn systemctl<'a>(
    verb: &str,
    hosts: impl Iterator<Item = &'a Host>,
    roles: &[Role],
    is_chosen: impl Fn(&Host, Role) -> bool,
) -> Vec<String> {
    let mut all: BTreeMap<Vec<Role>, Vec<&str>> = BTreeMap::new();
    for host in hosts {
        let chosen =
            Vec::from_iter(roles.iter().copied().filter(|role| host.runs(*role) && is_chosen(host, *role)));
        if !chosen.is_empty() {
            all.entry(chosen).or_default().push(host.name.as_str());
        }
    }
    let step = |(roles, names): (Vec<Role>, Vec<&str>)| {
        format!("On {}, run `systemctl {verb} {}`", names.join(", "), steps::units(&roles))
    };
    all.into_iter().map(step).collect()
}
