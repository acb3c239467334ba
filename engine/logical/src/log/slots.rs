//! Replication slots. A slot is a position in the change log, and makes its database record changes.

use std::sync::Arc;
use std::sync::atomic::AtomicU8;
use std::sync::atomic::Ordering::{Relaxed, SeqCst};

use serde::{Deserialize, Serialize};
use sextant_catalog::Catalog;
use sextant_pages::buffer::StorageError;
use sextant_redo::Lsn;
use sextant_tables::txn::Transaction;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::directory::Directory;
use super::restart::{Candidate, Observation};
use super::segment::StoredSegment;
use super::{ChangeLog, State, storage_error};
use crate::Plugin;

/// The most slots that a volume can have, which is shown as `max_replication_slots`.
const SLOTS_MAX: usize = 100;
const NAME_BYTES_MAX: usize = 63;

/// The tables of a database whose changes its slots need.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Scope {
    Nothing = 0,
    PublishedTables = 1,
    AllTables = 2,
}

/// A slot's entry in the directory.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct StoredSlot {
    database: u32,
    plugin: Plugin,
    /// The LSN up to which the consumer has all commits.
    confirmed: u64,
    /// The `restart_lsn`, which is zero if an earlier release wrote the entry.
    #[serde(default)]
    restart: u64,
    /// Whether the slot exceeded the size limit, so that changes are missing.
    pub(super) is_lost: bool,
}

pub(super) struct Slot {
    pub(super) stored: StoredSlot,
    /// The position in the directory, or `None` if the slot is temporary or still being created.
    pub(super) saved: Option<Lsn>,
    /// The session with which a temporary slot ends.
    owner: Option<i32>,
    /// The session that is using the slot.
    user: Option<i32>,
    next_restart: Option<Candidate>,
    sender: Option<SenderProgress>,
    /// The LSN above which no commit is delivered, while a [`super::SlotHold`] exists.
    pub(super) hold: Option<Lsn>,
}

/// The state of a session that streams a slot's changes, for `pg_stat_replication`.
#[derive(Debug, Clone, Copy, Default)]
pub struct SenderProgress {
    pub is_caught_up: bool,
    pub sent: Lsn,
    /// The positions that the consumer has reported as written, flushed and applied.
    pub reported: [Lsn; 3],
    /// The time of that report by the consumer's clock, in microseconds since 2000-01-01 UTC.
    pub reported_at: Option<i64>,
}

/// A slot as `pg_replication_slots` shows it.
#[derive(Debug, Clone)]
pub struct SlotInfo {
    pub name: String,
    pub plugin: Plugin,
    pub database: u32,
    pub is_temporary: bool,
    pub active_pid: Option<i32>,
    pub confirmed: Lsn,
    pub is_lost: bool,
    pub retained_bytes: u64,
    pub limit_bytes: u64,
    pub sender: Option<SenderProgress>,
}

/// The definition of a slot to create.
#[derive(Debug, Clone, Copy)]
pub struct NewSlot<'a> {
    pub name: &'a str,
    pub plugin: Plugin,
    pub is_temporary: bool,
    /// Whether the creating transaction takes a snapshot that sees exactly the commits up to the slot's position.
    pub takes_snapshot: bool,
    /// The creating session.
    pub pid: i32,
}

/// A session's exclusive use of a slot, which ends when this is dropped.
pub struct ActiveSlot {
    pub(crate) log: Arc<ChangeLog>,
    name: String,
    pub(crate) plugin: Plugin,
    pub(crate) database: u32,
    /// Whether the slot ends with this, because it is not in the directory yet or any more.
    is_removed_on_drop: bool,
}

pub(super) fn missing_slot(name: &str) -> SqlError {
    SqlError::new(sqlstate::UNDEFINED_OBJECT, format!("replication slot \"{name}\" does not exist"))
}

fn of_other_database(name: &str) -> SqlError {
    let message = format!("replication slot \"{name}\" was not created in this database");
    SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, message)
}

impl Slot {
    pub(super) fn loaded(stored: StoredSlot) -> Slot {
        Slot {
            saved: Some(Lsn(stored.confirmed)),
            stored,
            owner: None,
            user: None,
            next_restart: None,
            sender: None,
            hold: None,
        }
    }

    /// Fails with 55000 unless the slot belongs to the database with this OID.
    pub(super) fn check_database(&self, name: &str, database: u32) -> SqlResult<()> {
        if self.stored.database == database { Ok(()) } else { Err(of_other_database(name)) }
    }

    pub(super) fn confirmed(&self) -> Lsn {
        Lsn(self.stored.confirmed)
    }

    /// Returns the slot's current entry, if it has one in the directory.
    pub(super) fn to_store(&self) -> Option<StoredSlot> {
        self.saved.map(|_| self.stored.clone())
    }
}

impl State {
    fn scope(&self, database: u32) -> Scope {
        let slots =
            self.slots.values().filter(|slot| slot.stored.database == database && !slot.stored.is_lost);
        let scope = |slot: &Slot| {
            if slot.stored.plugin == Plugin::Pgoutput { Scope::PublishedTables } else { Scope::AllTables }
        };
        slots.map(scope).max().unwrap_or(Scope::Nothing)
    }

    fn publish_scopes(&self) {
        self.scopes.iter().for_each(|(database, scope)| scope.store(self.scope(*database) as u8, SeqCst));
    }

    pub(super) fn change_slot(&mut self, name: &str, change: impl FnOnce(&mut Slot)) {
        self.slots.get_mut(name).map(change);
        self.publish_scopes();
    }

    fn remove_slots(&mut self, is_removed: impl Fn(&str, &Slot) -> bool) {
        self.slots.retain(|name, slot| !is_removed(name, slot));
        self.publish_scopes();
    }
}

/// Checks that `name` can be the name of a slot, here and in PostgreSQL.
pub fn check_slot_name(name: &str) -> SqlResult<()> {
    let refused = |code, why: &str| SqlError::new(code, format!("replication slot name \"{name}\" {why}"));
    match name.len() {
        0 => Err(refused(sqlstate::INVALID_NAME, "is too short")),
        length if length > NAME_BYTES_MAX => Err(refused("42622", "is too long")),
        _ if name.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_')) => Ok(()),
        _ => Err(refused(sqlstate::INVALID_NAME, "contains invalid character")
            .hint("Replication slot names may only contain lower case letters, numbers, and the underscore character.")),
    }
}

impl ChangeLog {
    /// Returns the cell in which the [`Scope`] of a database is kept up to date.
    pub(crate) fn scope_of(&self, database: u32) -> Arc<AtomicU8> {
        let mut state = self.state.lock();
        let scope = Arc::clone(state.scopes.entry(database).or_default());
        state.publish_scopes();
        scope
    }

    pub(crate) fn refuse_replica(&self) -> SqlResult<()> {
        match self.is_replica {
            true => Err(SqlError::new(
                sqlstate::FEATURE_NOT_SUPPORTED,
                "logical decoding cannot be used while in recovery",
            )
            .hint("Connect to the writer.")),
            false => Ok(()),
        }
    }

    pub fn slots(&self) -> Vec<SlotInfo> {
        let state = self.state.lock();
        let info = |(name, slot): (&String, &Slot)| SlotInfo {
            name: name.clone(),
            plugin: slot.stored.plugin,
            database: slot.stored.database,
            is_temporary: slot.owner.is_some(),
            active_pid: slot.user.or(slot.owner),
            confirmed: slot.confirmed(),
            is_lost: slot.stored.is_lost,
            retained_bytes: if slot.stored.is_lost { 0 } else { state.retained_bytes(slot.confirmed()) },
            limit_bytes: self.slot_bytes_max.load(Relaxed),
            sender: slot.sender,
        };
        state.slots.iter().map(info).collect()
    }

    /// Returns a position below the slot's own, and below every change that it has yet to deliver. A lost slot has none.
    pub fn restart_lsn(&self, slot: &SlotInfo) -> Option<Lsn> {
        let restart = self.state.lock().slots.get(&slot.name)?.stored.restart;
        // The slot may have advanced since it was listed, and consumers take zero for an invalid position.
        (!slot.is_lost).then_some(Lsn(restart.min(slot.confirmed.0.saturating_sub(1)).max(1)))
    }

    /// Advances the restart positions in memory. Each is saved together with its slot's position.
    pub(super) fn advance_restart_positions(&self) {
        let seen = Observation {
            log_end_before: self.pool().store().last(),
            writers: self.txns.running_writers(),
            log_end_after: self.pool().store().last(),
            last_commit: Lsn(self.last_commit.load(Relaxed)),
        };
        for slot in self.state.lock().slots.values_mut() {
            if let Some(position) = seen.advance(&mut slot.next_restart, Lsn(slot.stored.confirmed)) {
                slot.stored.restart = slot.stored.restart.max(position.0);
            }
        }
    }

    /// Creates a slot in the database of `catalog`, and returns its position. This waits for its transactions that have written,
    /// because their earlier changes may not have been recorded.
    pub async fn create_slot(
        self: &Arc<Self>,
        catalog: &Catalog,
        txn: &mut Transaction,
        new: NewSlot<'_>,
    ) -> SqlResult<Lsn> {
        self.refuse_replica()?;
        check_slot_name(new.name)?;
        if txn.id().is_some() {
            let message = "cannot create logical replication slot in transaction that has performed writes";
            return Err(SqlError::new(sqlstate::ACTIVE_TRANSACTION, message));
        }
        catalog.enable_logical_replication().await?;
        let directory = self.ensure_storage().await.map_err(storage_error)?;
        let mut slot = self.add_slot(new, catalog.view(None).current_database_oid())?;
        txn.wait_for_writers_of_database().await?;
        let position = if new.takes_snapshot { txn.snapshot_lsn() } else { self.vdl() };
        slot.confirm(position);
        let _ordered = self.directory.lock().await;
        let stored = self
            .state
            .lock()
            .slots
            .get(new.name)
            .map(|slot| slot.stored.clone())
            .filter(|_| !new.is_temporary);
        let mut written = position;
        if let Some(stored) = stored {
            written =
                directory.set_slot(self.pool(), new.name, Some(&stored)).await.map_err(storage_error)?;
            self.state.lock().change_slot(new.name, |slot| slot.saved = Some(position));
        }
        slot.is_removed_on_drop = false;
        self.wait_until_durable(written).await.map(|()| position)
    }

    /// Creates the directory and the first segment, unless they exist.
    async fn ensure_storage(&self) -> Result<Directory, StorageError> {
        let mut known = self.directory.lock().await;
        let directory = match *known {
            Some(directory) => directory,
            None => *known.insert(Directory::ensure(self.pool(), &self.identity).await?),
        };
        if self.state.lock().segments.is_empty() {
            let first = directory.add_segment(self.pool(), Lsn::ZERO, StoredSegment::default()).await?;
            self.state.lock().segments.push(Arc::new(first));
        }
        Ok(directory)
    }

    /// Adds a slot in memory, which starts the recording of changes.
    fn add_slot(self: &Arc<Self>, new: NewSlot<'_>, database: u32) -> SqlResult<ActiveSlot> {
        let (mut state, name) = (self.state.lock(), new.name.to_owned());
        if state.slots.contains_key(&name) {
            return Err(SqlError::new(
                sqlstate::DUPLICATE_OBJECT,
                format!("replication slot \"{name}\" already exists"),
            ));
        }
        if state.slots.len() >= SLOTS_MAX {
            return Err(SqlError::new(
                sqlstate::CONFIGURATION_LIMIT_EXCEEDED,
                "all replication slots are in use",
            )
            .hint(format!("A volume can have {SLOTS_MAX} slots. Drop one that is no longer needed.")));
        }
        let confirmed = self.vdl().0;
        let stored = StoredSlot {
            database,
            plugin: new.plugin,
            confirmed,
            restart: confirmed.saturating_sub(1),
            is_lost: false,
        };
        let slot = Slot {
            stored,
            saved: None,
            owner: new.is_temporary.then_some(new.pid),
            user: Some(new.pid),
            next_restart: None,
            sender: None,
            hold: None,
        };
        state.slots.insert(name.clone(), slot);
        state.publish_scopes();
        Ok(ActiveSlot { log: Arc::clone(self), name, plugin: new.plugin, database, is_removed_on_drop: true })
    }

    /// Reserves a slot for the session `pid`. Fails with 55006 if another session has it.
    pub fn acquire_slot(self: &Arc<Self>, name: &str, pid: i32) -> SqlResult<ActiveSlot> {
        self.refuse_replica()?;
        let mut state = self.state.lock();
        let slot = state.slots.get_mut(name).ok_or_else(|| missing_slot(name))?;
        if let Some(other) = slot.user.or(slot.owner.filter(|owner| *owner != pid)) {
            return Err(SqlError::new(
                sqlstate::OBJECT_IN_USE,
                format!("replication slot \"{name}\" is active for PID {other}"),
            ));
        }
        slot.user = Some(pid);
        let StoredSlot { plugin, database, .. } = slot.stored;
        Ok(ActiveSlot {
            log: Arc::clone(self),
            name: name.to_owned(),
            plugin,
            database,
            is_removed_on_drop: false,
        })
    }

    /// Drops a slot durably. If it is in use, this fails or, with `waits`, waits.
    pub async fn drop_slot(self: &Arc<Self>, name: &str, pid: i32, waits: bool) -> SqlResult<()> {
        let mut slot = loop {
            let released = self.slot_released.notified();
            match self.acquire_slot(name, pid) {
                Err(error) if waits && error.sqlstate == sqlstate::OBJECT_IN_USE => released.await,
                acquired => break acquired?,
            }
        };
        let directory = self.directory.lock().await;
        // The removal is logged before any change goes unrecorded, so a crash cannot leave the slot with a gap.
        if let Some(directory) = *directory {
            directory.set_slot(self.pool(), name, None).await.map_err(storage_error)?;
        }
        slot.is_removed_on_drop = true;
        drop((slot, directory));
        self.wait_until_durable(self.pool().store().last()).await
    }

    /// Drops the temporary slots of a session that has ended.
    pub fn drop_temporary_slots(&self, pid: i32) {
        self.state.lock().remove_slots(|_, slot| slot.owner == Some(pid));
        self.slot_released.notify_waiters();
    }

    /// Whether the session `pid` owns a temporary slot.
    pub fn has_temporary_slots(&self, pid: i32) -> bool {
        self.state.lock().slots.values().any(|slot| slot.owner == Some(pid))
    }

    /// Writes a permanent slot's position to the directory, whose lock the caller holds.
    pub(super) async fn save_slot(&self, directory: Directory, name: &str) -> Result<(), StorageError> {
        let Some(stored) = self.state.lock().slots.get(name).and_then(Slot::to_store) else { return Ok(()) };
        directory.set_slot(self.pool(), name, Some(&stored)).await?;
        self.state.lock().change_slot(name, |slot| slot.saved = Some(Lsn(stored.confirmed)));
        Ok(())
    }
}

impl ActiveSlot {
    fn with<T: Default>(&self, act: impl FnOnce(&mut Slot) -> T) -> T {
        self.log.state.lock().slots.get_mut(&self.name).map(act).unwrap_or_default()
    }

    pub fn confirmed(&self) -> Lsn {
        self.with(|slot| slot.confirmed())
    }

    /// Records that the consumer has all commits up to `position`. The position never moves back, and is saved within a second.
    pub fn confirm(&self, position: Lsn) {
        self.with(|slot| slot.stored.confirmed = slot.stored.confirmed.max(position.0));
    }

    /// Saves the position and waits until that is durable, unless no transaction could be delivered again without it.
    pub async fn save(&self) -> SqlResult<()> {
        let (log, last_commit) = (&self.log, self.log.last_commit.load(Relaxed));
        if !self.with(|slot| slot.saved.is_some_and(|saved| saved.0 < slot.stored.confirmed.min(last_commit)))
        {
            return Ok(());
        }
        {
            let directory = log.directory.lock().await;
            if let Some(directory) = *directory {
                log.save_slot(directory, &self.name).await.map_err(storage_error)?;
            }
        }
        log.wait_until_durable(log.pool().store().last()).await
    }

    pub fn set_sender_progress(&self, progress: SenderProgress) {
        self.with(|slot| slot.sender = Some(progress));
    }

    /// Fails with 55000 unless the slot belongs to the database with this OID.
    pub fn check_database(&self, database: u32) -> SqlResult<()> {
        if self.database == database { Ok(()) } else { Err(of_other_database(&self.name)) }
    }

    /// Whether a hold keeps the slot from delivering the commit at this LSN.
    pub(crate) fn holds_back(&self, commit: Lsn) -> bool {
        self.with(|slot| slot.hold.is_some_and(|upto| commit > upto))
    }

    /// Fails with 55000 if the slot no longer has all its changes.
    pub fn check_not_lost(&self) -> SqlResult<()> {
        if self.with(|slot| slot.stored.is_lost) {
            return Err(SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, format!("can no longer get changes from replication slot \"{}\"", self.name))
                .detail("This slot has been invalidated because it exceeded the maximum reserved size.")
                .hint("Drop the slot, and let its consumer start again from a new copy. The limit is the engine's slot_bytes_max."));
        }
        Ok(())
    }
}

impl Drop for ActiveSlot {
    fn drop(&mut self) {
        match self.is_removed_on_drop {
            true => self.log.state.lock().remove_slots(|name, _| name == self.name),
            false => self.with(|slot| (slot.user, slot.sender) = (None, None)),
        }
        self.log.slot_released.notify_waiters();
    }
}
