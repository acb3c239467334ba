//! Compares the registry with the reports that one leader has had, and decides how the registry changes.
//!
//! A new process is entered once the leader knows whether it replaces one that has died: each process for
//! which it can stand in must have reported after it, or be gone. So a pod that returns under a new name never
//! shows as missing, and the decision needs nothing that an earlier leader knew.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use sextant_node::conditions::Condition;

use super::entries::{ENTRIES_MAX, Entry, full};
use super::{Process, ProcessStatus, Registry, RegistryChange, Report, Role};
use crate::lease::MonotonicTime;
use crate::managed::is_endpoint_engine;
use crate::{MetaError, Result};

/// The silence after which a process is gone. A restart or an election takes less.
pub(super) const GONE_AFTER: Duration = Duration::from_secs(15);
/// The silence after which an engine that was stopped cleanly leaves, although it could not be spared.
pub(super) const STOPPED_ENGINE_KEPT: Duration = Duration::from_secs(3600);
/// The time for which a process that has died must run again before it counts. One that exits at every start stays gone.
const PROVEN_AFTER: Duration = Duration::from_secs(3);
/// The most changes of one plan. The next plan has the rest.
const CHANGES_MAX: usize = 16;
/// The most conditions that are kept of one report, and the most characters of each.
const CONDITIONS_MAX: (usize, usize) = (8, 500);

/// What one leadership has heard.
#[derive(Debug, Default)]
pub(crate) struct Watch {
    /// When the leader began to listen.
    since: MonotonicTime,
    contacts: BTreeMap<Process, Contact>,
    /// The engines that endpoints ask for, each with the time since which they do.
    wanted: BTreeMap<Process, (MonotonicTime, Option<Contact>)>,
}

/// The reports of one process.
#[derive(Debug)]
struct Contact {
    run: u64,
    first: MonotonicTime,
    last: MonotonicTime,
    has_stopped: bool,
    /// Whether the registry has had the process. If it no longer does, the process has left and is not new.
    was_entered: bool,
    conditions: Vec<Condition>,
    /// A later run that does not count yet, with the time of its first report.
    restart: Option<(u64, MonotonicTime)>,
}

impl Contact {
    /// Takes the later report of the same process. A run that follows a crash is ignored until it has lasted.
    fn advance(&mut self, next: Contact) {
        let since = self.restart.filter(|(run, _)| *run == next.run).map_or(next.last, |(_, since)| since);
        let is_unproven = next.run != self.run
            && !self.has_stopped
            && !next.has_stopped
            && next.last.saturating_sub(since) < PROVEN_AFTER;
        if is_unproven {
            self.restart = Some((next.run, since));
        } else {
            *self = Contact { first: self.first, ..next };
        }
    }

    fn is_recent(&self, now: MonotonicTime) -> bool {
        now.saturating_sub(self.last) < GONE_AFTER
    }

    fn is_running(&self, now: MonotonicTime) -> bool {
        !self.has_stopped && self.is_recent(now)
    }
}

/// Shortens the conditions of a report to what the leader keeps.
pub(super) fn bounded(mut conditions: Vec<Condition>) -> Vec<Condition> {
    conditions.truncate(CONDITIONS_MAX.0);
    conditions.iter_mut().for_each(|one| one.what = one.what.chars().take(CONDITIONS_MAX.1).collect());
    conditions
}

impl Watch {
    pub(crate) fn new(since: MonotonicTime) -> Watch {
        Watch { since, ..Watch::default() }
    }

    /// Records a report. Fails if the process is new and the registry is full.
    pub(crate) fn hear(&mut self, report: Report, registry: &Registry, now: MonotonicTime) -> Result<()> {
        let Report { process, run, is_stopping, conditions } = report;
        let conditions = bounded(conditions);
        let (first, last, has_stopped) = (now, now, is_stopping);
        let contact =
            Contact { run, first, last, has_stopped, was_entered: false, conditions, restart: None };
        if process.role == Role::Engine && is_endpoint_engine(&process.name) {
            match self.wanted.get_mut(&process) {
                Some((_, Some(known))) => known.advance(contact),
                Some((_, unheard)) => *unheard = Some(contact),
                None => {}
            }
            return Ok(());
        }
        if let Some(known) = self.contacts.get_mut(&process) {
            // A report that was under way can arrive after the last one.
            if known.run != run || !known.has_stopped {
                known.advance(contact);
            }
            return Ok(());
        }
        if registry.id_of(&process).is_none() {
            if self.contacts.len() >= 2 * ENTRIES_MAX {
                return Err(full());
            }
            registry.check_room()?;
        }
        self.contacts.insert(process, contact);
        Ok(())
    }

    /// Notes which engines the endpoints ask for.
    pub(crate) fn expect(&mut self, engines: impl IntoIterator<Item = Process>, now: MonotonicTime) {
        let mut before = std::mem::take(&mut self.wanted);
        for engine in engines {
            let known = before.remove(&engine).unwrap_or((now, None));
            self.wanted.insert(engine, known);
        }
    }

    fn is_running(&self, process: &Process, now: MonotonicTime) -> bool {
        self.contacts.get(process).is_some_and(|contact| contact.is_running(now))
    }

    fn silence(&self, process: &Process, now: MonotonicTime) -> Duration {
        now.saturating_sub(self.contacts.get(process).map_or(self.since, |contact| contact.last))
    }

    /// Returns the changes that bring the registry up to date. `has_volume` says whether a volume exists.
    pub(crate) fn plan(
        &mut self,
        registry: &Registry,
        has_volume: impl Fn(&str) -> bool,
        now: MonotonicTime,
    ) -> Vec<RegistryChange> {
        let entered: BTreeSet<&Process> = registry.0.values().map(|entry| &entry.process).collect();
        self.contacts.retain(|process, contact| {
            let is_entered = entered.contains(process);
            contact.was_entered |= is_entered;
            is_entered || contact.is_recent(now) || !(contact.was_entered || contact.has_stopped)
        });
        let (mut changes, mut replaced) = (Vec::new(), BTreeSet::<u64>::new());
        let mut room = ENTRIES_MAX.saturating_sub(entered.len());
        for (process, contact) in self.contacts.iter().filter(|(_, it)| !it.was_entered && !it.has_stopped) {
            let is_peer = |(id, entry): &(&u64, &Entry)| {
                process.can_stand_in_for(&entry.process) && !replaced.contains(*id)
            };
            let peers: Vec<(&u64, &Entry)> = registry.0.iter().filter(is_peer).collect();
            let replaces = peers.iter().find(|(_, peer)| self.is_vacant(peer, now)).map(|(id, _)| **id);
            let has_outlived = |(_, peer): &(&u64, &Entry)| {
                self.contacts.get(&peer.process).is_some_and(|heard| heard.last > contact.first)
            };
            match replaces {
                Some(id) => _ = replaced.insert(id),
                None if room > 0 && peers.iter().all(has_outlived) => room -= 1,
                None => continue,
            }
            changes.push(RegistryChange::Enter { process: process.clone(), replaces });
            if changes.len() == CHANGES_MAX {
                return changes;
            }
        }
        let kept = registry.0.iter().filter(|(id, _)| !replaced.contains(*id));
        let updates = kept.filter_map(|(id, entry)| self.update((*id, entry), registry, &has_volume, now));
        changes.into_iter().chain(updates).take(CHANGES_MAX).collect()
    }

    /// Whether a new process may take the place of this entry.
    fn is_vacant(&self, entry: &Entry, now: MonotonicTime) -> bool {
        !self.is_running(&entry.process, now)
            && (!entry.is_running() || self.silence(&entry.process, now) >= GONE_AFTER)
    }

    fn update(
        &self,
        (id, entry): (u64, &Entry),
        registry: &Registry,
        has_volume: impl Fn(&str) -> bool,
        now: MonotonicTime,
    ) -> Option<RegistryChange> {
        let process = &entry.process;
        if self.is_running(process, now) {
            let is_back = !entry.is_running();
            return is_back.then(|| RegistryChange::Enter { process: process.clone(), replaces: None });
        }
        if !entry.has_stopped && self.contacts.get(process).is_some_and(|contact| contact.has_stopped) {
            return Some(RegistryChange::Stop { id });
        }
        let silence = self.silence(process, now);
        let has_expired = process.role == Role::Engine && silence >= STOPPED_ENGINE_KEPT;
        if (entry.has_stopped && (has_expired || registry.can_spare(process)))
            || (self.is_vacant(entry, now) && process.volume.as_deref().is_some_and(|name| !has_volume(name)))
        {
            return Some(RegistryChange::Remove { id });
        }
        (!entry.is_gone && silence >= GONE_AFTER).then_some(RegistryChange::Miss { id })
    }

    /// Returns the process of entry `id`, if there is one. Fails if it runs, because it would enter again.
    pub(crate) fn check_forget(
        &self,
        id: u64,
        registry: &Registry,
        now: MonotonicTime,
    ) -> Result<Option<Process>> {
        match registry.0.get(&id).map(|entry| &entry.process) {
            Some(process) if self.is_running(process, now) => Err(MetaError::refused(format!(
                "{process} has reported within the last {} s; nothing was changed. Stop it first, or wait",
                GONE_AFTER.as_secs()
            ))),
            process => Ok(process.cloned()),
        }
    }

    /// Describes the entries of the registry, and then the engines of endpoints.
    pub(crate) fn list(&self, registry: &Registry, now: MonotonicTime) -> Vec<ProcessStatus> {
        let status =
            |id, process: &Process, contact: Option<&Contact>, (has_stopped, is_gone): (bool, bool)| {
                let running = contact.filter(|contact| contact.is_running(now));
                ProcessStatus {
                    id,
                    process: process.clone(),
                    has_stopped: has_stopped && running.is_none(),
                    is_gone: is_gone && running.is_none(),
                    silent_s: contact.map(|contact| now.saturating_sub(contact.last).as_secs()),
                    conditions: running.map(|contact| contact.conditions.clone()).unwrap_or_default(),
                }
            };
        let entries = registry.0.iter().map(|(id, Entry { process, has_stopped, is_gone })| {
            status(Some(*id), process, self.contacts.get(process), (*has_stopped, *is_gone))
        });
        let wanted = self.wanted.iter().map(|(process, (since, contact))| {
            let silence = now.saturating_sub(contact.as_ref().map_or(*since, |contact| contact.last));
            status(None, process, contact.as_ref(), (false, silence >= GONE_AFTER))
        });
        entries.chain(wanted).collect()
    }
}
