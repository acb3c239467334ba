//! The replicated part of the registry. Every change is idempotent.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{Process, Role};
use crate::{MetaError, Result};

/// The maximum number of entries.
pub(super) const ENTRIES_MAX: usize = 4096;

/// The processes that should run, by the log index at which each was entered.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub(crate) struct Registry(pub(super) BTreeMap<u64, Entry>);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Entry {
    pub(super) process: Process,
    /// Whether the process has shut down cleanly, but could not be spared.
    pub(super) has_stopped: bool,
    /// Whether a leader has missed the process. The next leader then reports it at once.
    pub(super) is_gone: bool,
}

/// A change to the registry, as stored in the Raft log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) enum RegistryChange {
    /// Records that a process runs. If it is new, it takes the place of the entry `replaces`.
    Enter {
        process: Process,
        replaces: Option<u64>,
    },
    /// Records a clean shutdown, which removes the entry if the process can be spared.
    Stop {
        id: u64,
    },
    /// Records that the process is gone.
    Miss {
        id: u64,
    },
    Remove {
        id: u64,
    },
}

impl Entry {
    pub(super) fn is_running(&self) -> bool {
        !self.has_stopped && !self.is_gone
    }
}

impl Registry {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn id_of(&self, process: &Process) -> Option<u64> {
        self.0.iter().find(|(_, entry)| entry.process == *process).map(|(id, _)| *id)
    }

    /// Fails if there is no room for another entry.
    pub(super) fn check_room(&self) -> Result<()> {
        match self.0.len() < ENTRIES_MAX {
            true => Ok(()),
            false => Err(full()),
        }
    }

    /// Whether clients keep a router, and a writer keeps a standby, without `process`. The last controller
    /// can be spared here, because the endpoints say whether one is needed.
    pub(super) fn can_spare(&self, process: &Process) -> bool {
        let needed = match process.role {
            Role::Controller => 0,
            Role::Router => 1,
            Role::Engine => 2,
        };
        let others = self.0.values().filter(|one| one.is_running() && one.process.can_stand_in_for(process));
        others.take(needed).count() == needed
    }

    /// Applies the change at log `index`.
    pub(crate) fn apply(&mut self, index: u64, change: &RegistryChange) -> Result<()> {
        match change {
            RegistryChange::Enter { process, replaces } => {
                let known = self.id_of(process);
                if known.is_none() && replaces.and_then(|old| self.0.remove(&old)).is_none() {
                    self.check_room()?;
                }
                let entry = Entry { process: process.clone(), has_stopped: false, is_gone: false };
                self.0.insert(known.unwrap_or(index), entry);
            }
            RegistryChange::Stop { id } if self.0.get(id).is_some_and(|it| self.can_spare(&it.process)) => {
                self.0.remove(id);
            }
            RegistryChange::Stop { id } => _ = self.0.entry(*id).and_modify(|it| it.has_stopped = true),
            RegistryChange::Miss { id } => _ = self.0.entry(*id).and_modify(|it| it.is_gone = true),
            RegistryChange::Remove { id } => _ = self.0.remove(id),
        }
        Ok(())
    }
}

pub(super) fn full() -> MetaError {
    MetaError::refused(format!(
        "the registry has {ENTRIES_MAX} processes, which is the limit. `sextant process forget --gone` makes room"
    ))
}
