//! Opens and validates a member's storage file before anything else starts, so that a damaged file or another member's file is
//! rejected early.

use std::io;
use std::path::Path;

use sextant_redo::FeatureLevel;
use tokio::sync::watch;

use super::disk::{Disk, FORMAT, FORMAT_WITH_LEVEL, Write, encode_with_checksum, fact};
use super::log_store::LogStore;
use super::machine::Machine;
use crate::api::StateSnapshot;
use crate::backup::MetadataBackup;
use crate::state::MetaState;
use crate::{MetaError, Result};

/// The Raft log, vote and state machine of one member. Clones share state.
#[derive(Clone)]
pub(crate) struct Store {
    pub(super) disk: Disk,
    pub(super) log: LogStore,
    pub(super) machine: Machine,
}

impl Store {
    /// Opens the file at `path` for member `id`. Rejects a damaged file, an unknown format, and another member's file.
    pub(crate) async fn open(path: &Path, id: u64) -> Result<Store> {
        Store::over(Disk::open(path).map_err(MetaError::fatal)?, id).await
    }

    pub(super) async fn over(disk: Disk, id: u64) -> Result<Store> {
        match disk.fact::<u32>(fact::FORMAT).map_err(MetaError::fatal)? {
            None => {
                put(&disk, fact::MEMBER, &id).await.map_err(MetaError::fatal)?;
                put(&disk, fact::FORMAT, &FORMAT).await.map_err(MetaError::fatal)?;
            }
            Some(FORMAT | FORMAT_WITH_LEVEL) if disk.level() <= FeatureLevel::CURRENT => {}
            Some(FORMAT | FORMAT_WITH_LEVEL) => {
                return Err(MetaError::fatal(format!(
                    "the metadata file was written by a build of feature level {}, but this build supports only level {}; use a newer one",
                    disk.level(),
                    FeatureLevel::CURRENT
                )));
            }
            Some(other) => {
                return Err(MetaError::fatal(format!(
                    "the metadata file has format version {other}, but this program supports version {FORMAT_WITH_LEVEL}; use the program that \
                     wrote it"
                )));
            }
        }
        let owner = disk.fact::<u64>(fact::MEMBER).map_err(MetaError::fatal)?;
        if owner != Some(id) {
            return Err(MetaError::fatal(format!(
                "the data folder belongs to metadata member {}, not {id}; start it under its own id, or give member {id} \
                 its own folder",
                owner.map_or("unknown".to_owned(), |owner| owner.to_string())
            )));
        }
        let log = LogStore::open(disk.clone()).map_err(MetaError::fatal)?;
        let machine = Machine::open(disk.clone()).map_err(MetaError::fatal)?;
        Ok(Store { disk, log, machine })
    }

    /// Whether the disk has stopped completing writes. The member then neither sends nor answers messages, so that
    /// the others elect a leader without it and report it as down.
    pub(crate) fn is_disk_hung(&self) -> bool {
        self.disk.health.is_hung()
    }

    /// Whether this member has ever participated in a Raft group.
    pub(crate) fn has_history(&self) -> bool {
        self.log.has_history()
    }

    /// Detects missing log entries between the newest snapshot and the start of the log, and returns the
    /// index of the last missing entry. Such a gap prevents startup. An early build could cause it by storing
    /// an older snapshot over a newer one.
    pub(crate) fn gap(&self) -> Option<u64> {
        let purged = self.log.purged();
        (*self.machine.progress().borrow() < purged).then_some(purged)
    }

    /// Returns a copy of this member's state, for another member that has lost its own.
    pub(crate) fn copy_state(&self) -> Result<StateSnapshot> {
        self.machine.copy().map_err(MetaError::unavailable)
    }

    pub(crate) fn backup(&self) -> MetadataBackup {
        self.machine.backup()
    }

    /// Returns the log index after which only bookkeeping was applied.
    pub(crate) fn last_change(&self) -> u64 {
        self.machine.last_change()
    }

    /// Whether `copy` belongs to the same cluster as this member's state.
    pub(crate) fn is_of_this_cluster(&self, copy: &StateSnapshot) -> bool {
        self.read(|state| state.cluster.is_none() || state.cluster == copy.state.cluster)
    }

    /// Repairs a gap by installing another member's state, which must reach at least the end of the gap. This member's vote and
    /// acknowledged entries are preserved.
    pub(crate) async fn take_state(&self, copy: StateSnapshot) -> Result<()> {
        self.machine.clone().install_state_copy(copy).await.map_err(MetaError::fatal)
    }

    /// Runs `read` on this member's local state, which may lag behind the group's. `read` must be quick.
    pub(crate) fn read<T>(&self, read: impl FnOnce(&MetaState) -> T) -> T {
        self.machine.read(read)
    }

    /// Returns a watch channel that is notified of every applied entry.
    pub(crate) fn progress(&self) -> watch::Receiver<u64> {
        self.machine.progress()
    }
}

async fn put(disk: &Disk, key: &'static str, value: &impl serde::Serialize) -> io::Result<()> {
    disk.write(Write::Put(key, encode_with_checksum(key.as_bytes(), value)?)).await
}
