//! The Raft state machine: [`MetaState`] in memory, with snapshots on [`Disk`].
//!
//! `apply` changes only memory. A restart loads the newest snapshot and replays the log up to the committed id, which yields the
//! same state because `apply` is pure. Every entry gets a response, including blank and membership entries.
//!
//! Invariant: the stored snapshot is never replaced by an older one. openraft builds a snapshot in a separate task and may install
//! a newer one meanwhile. The log is purged up to the newest snapshot, so storing an older one would leave a hole that prevents
//! startup.

use std::io;
use std::sync::{Arc, Mutex, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

use futures_util::{Stream, TryStreamExt};
use openraft::storage::{EntryResponder, RaftSnapshotBuilder, RaftStateMachine};
use openraft::{EntryPayload, OptionalSend};
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use super::disk::{Disk, Write, encode_with_checksum, fact};
use super::generation::position_of;
use super::{Entry, LogId, Membership, Proposal, SnapshotMeta, Types};
use crate::api::StateSnapshot;
use crate::backup::MetadataBackup;
use crate::state::{Applied, CommandResult, MetaState};

/// A snapshot as sent between members: the state in JSON.
pub(super) type SnapshotBytes = Vec<u8>;
type Snapshot = openraft::type_config::alias::SnapshotOf<Types, SnapshotBytes>;

/// The on-disk form of a snapshot.
#[derive(Serialize, Deserialize)]
struct Stored {
    meta: SnapshotMeta,
    state: MetaState,
}

/// The current state, with the last applied log id and membership.
#[derive(Clone, Default)]
struct Current {
    state: MetaState,
    applied: Option<LogId>,
    membership: Membership,
    /// The log index after which only bookkeeping was applied.
    changed: u64,
}

/// Raft's state machine. Clones share state.
#[derive(Clone)]
pub(super) struct Machine {
    disk: Disk,
    current: Arc<RwLock<Current>>,
    /// The last log id of the newest snapshot that was queued for writing.
    stored: Arc<Mutex<Option<LogId>>>,
    /// Publishes the index of the last applied entry.
    progress: watch::Sender<u64>,
}

impl Machine {
    /// Loads the newest snapshot, if any.
    pub(super) fn open(disk: Disk) -> io::Result<Machine> {
        let current = match disk.fact::<Stored>(fact::SNAPSHOT)? {
            None => Current::default(),
            Some(stored) => Current::from(stored),
        };
        let progress = watch::Sender::new(current.applied.map_or(0, |id| id.index));
        let stored = Arc::new(Mutex::new(current.applied));
        Ok(Machine { disk, current: Arc::new(RwLock::new(current)), stored, progress })
    }

    /// Runs `read` on the state. `read` must be quick, because it blocks `apply`.
    pub(super) fn read<T>(&self, read: impl FnOnce(&MetaState) -> T) -> T {
        read(&self.current().state)
    }

    pub(super) fn applied(&self) -> Option<LogId> {
        self.current().applied
    }

    pub(super) fn last_change(&self) -> u64 {
        self.current().changed
    }

    pub(super) fn backup(&self) -> MetadataBackup {
        let current = self.current();
        MetadataBackup::of(&current.state, position_of(current.applied), current.changed)
    }

    /// Applies the entries that follow the state. Raft must not be running.
    pub(super) fn replay(&self, entries: &[Entry]) {
        let mut current = self.change();
        for entry in entries {
            if Some(entry.log_id) > current.applied {
                current.apply(entry.log_id, &entry.payload);
            }
        }
    }

    /// Returns a copy of the current state.
    pub(super) fn copy(&self) -> io::Result<StateSnapshot> {
        let current = self.current().clone();
        let end = current.applied.map_or(0, |id| id.index);
        Ok(StateSnapshot { end, meta: serde_json::to_value(current.meta())?, state: current.state })
    }

    /// Replaces this member's older state with a copy of another member's.
    pub(super) async fn install_state_copy(&mut self, copy: StateSnapshot) -> io::Result<()> {
        let meta = serde_json::from_value(copy.meta)?;
        self.install_snapshot(&meta, serde_json::to_vec(&copy.state)?).await
    }

    /// Returns a watch channel that is notified of every applied entry.
    pub(super) fn progress(&self) -> watch::Receiver<u64> {
        self.progress.subscribe()
    }

    fn current(&self) -> RwLockReadGuard<'_, Current> {
        self.current.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn change(&self) -> RwLockWriteGuard<'_, Current> {
        self.current.write().unwrap_or_else(PoisonError::into_inner)
    }

    /// Writes a snapshot durably, unless a newer one is already stored or queued.
    async fn store(&self, snapshot: &Stored) -> io::Result<()> {
        self.store_sealed(snapshot, encode_with_checksum(fact::SNAPSHOT.as_bytes(), snapshot)?).await
    }

    async fn store_sealed(&self, snapshot: &Stored, sealed: Vec<u8>) -> io::Result<()> {
        let written = {
            let mut stored = self.stored.lock().unwrap_or_else(PoisonError::into_inner);
            if snapshot.meta.last_log_id < *stored {
                tracing::debug!(end = ?snapshot.meta.last_log_id, newest = ?*stored, "skipping a snapshot that is older than the stored one");
                return Ok(());
            }
            *stored = snapshot.meta.last_log_id;
            self.disk.require_level(snapshot.state.required_member_feature_level())?;
            // Queue the write under the lock, so that snapshots reach the disk in the order in which they were compared.
            self.disk.write(Write::Put(fact::SNAPSHOT, sealed))
        };
        written.await
    }
}

impl From<Stored> for Current {
    fn from(Stored { meta, state }: Stored) -> Current {
        let changed = position_of(meta.last_log_id).index;
        Current { state, applied: meta.last_log_id, membership: meta.last_membership, changed }
    }
}

impl Current {
    fn meta(&self) -> SnapshotMeta {
        SnapshotMeta { last_log_id: self.applied, last_membership: self.membership.clone() }
    }

    fn apply(
        &mut self,
        id: LogId,
        payload: &EntryPayload<Proposal, u64, openraft::BasicNode>,
    ) -> CommandResult {
        self.applied = Some(id);
        match payload {
            // This is bookkeeping: storage nodes do not witness it, and it calls for no new backup.
            EntryPayload::Normal(Proposal::Registry(change)) => {
                CommandResult(self.state.change_registry(id.index, change))
            }
            // So is this, because a command that finishes or drops the volume follows.
            EntryPayload::Normal(Proposal::BranchJob(change)) => {
                CommandResult(self.state.change_job(id.index, change))
            }
            EntryPayload::Normal(Proposal::Command(command)) => {
                let is_bookkeeping = self.state.is_bookkeeping(command);
                let result = self.state.apply_without_volume_info(id.index, command);
                if result.0.is_ok() && !is_bookkeeping {
                    self.changed = id.index;
                }
                result
            }
            EntryPayload::Membership(membership) => {
                self.membership = Membership::new(Some(id), membership.clone());
                CommandResult(Ok(Applied::Done))
            }
            EntryPayload::Blank => CommandResult(Ok(Applied::Done)),
        }
    }
}

impl RaftStateMachine<Types> for Machine {
    type SnapshotData = SnapshotBytes;
    type SnapshotBuilder = Builder;

    async fn applied_state(&mut self) -> io::Result<(Option<LogId>, Membership)> {
        let current = self.current();
        Ok((current.applied, current.membership.clone()))
    }

    async fn apply<S>(&mut self, mut entries: S) -> io::Result<()>
    where
        S: Stream<Item = Result<EntryResponder<Types>, io::Error>> + Unpin + OptionalSend,
    {
        while let Some((entry, responder)) = entries.try_next().await? {
            let outcome = self.change().apply(entry.log_id, &entry.payload);
            self.progress.send_replace(entry.log_id.index);
            if let Some(responder) = responder {
                responder.send(outcome);
            }
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> Builder {
        Builder { machine: self.clone(), copy: self.current().clone() }
    }

    async fn install_snapshot(&mut self, meta: &SnapshotMeta, snapshot: SnapshotBytes) -> io::Result<()> {
        let state = serde_json::from_slice(&snapshot)?;
        let stored = Stored { meta: meta.clone(), state };
        self.store(&stored).await?;
        let index = meta.last_log_id.map_or(0, |id| id.index);
        *self.change() = Current::from(stored);
        self.progress.send_replace(index);
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<Snapshot>> {
        let Some(Stored { meta, state }) = self.disk.fact(fact::SNAPSHOT)? else { return Ok(None) };
        Ok(Some(Snapshot { meta, snapshot: serde_json::to_vec(&state)? }))
    }
}

/// Builds and stores a snapshot from a copy of the state, while `apply` continues.
pub(super) struct Builder {
    machine: Machine,
    copy: Current,
}

impl RaftSnapshotBuilder<Types> for Builder {
    type SnapshotData = SnapshotBytes;

    async fn build_snapshot(&mut self) -> io::Result<Snapshot> {
        let stored = Stored { meta: self.copy.meta(), state: std::mem::take(&mut self.copy.state) };
        // Encode on another thread, because encoding a large state is slow and would delay heartbeats.
        let encode = move || -> io::Result<_> {
            Ok((
                serde_json::to_vec(&stored.state)?,
                encode_with_checksum(fact::SNAPSHOT.as_bytes(), &stored)?,
                stored,
            ))
        };
        let (snapshot, sealed, stored) =
            tokio::task::spawn_blocking(encode).await.map_err(io::Error::other)??;
        self.machine.store_sealed(&stored, sealed).await?;
        Ok(Snapshot { meta: stored.meta, snapshot })
    }
}
