//! Holds a slot at a position, so that its consumer can be compared with a snapshot of that position.

use std::sync::Arc;

use sextant_redo::Lsn;
use sextant_tables::txn::TransactionAttachment;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::ChangeLog;
use super::slots::missing_slot;

/// Keeps a slot from delivering the commits above a position, until this is dropped. A transaction whose delivery has begun was
/// durable before the hold, so every later snapshot sees it.
pub struct SlotHold {
    log: Arc<ChangeLog>,
    pub name: String,
}

impl SlotHold {
    /// Stops the slot before its next transaction. Fails with 55006 if another transaction holds it.
    pub fn new(log: Arc<ChangeLog>, name: &str, database: u32) -> SqlResult<SlotHold> {
        log.refuse_replica()?;
        let mut state = log.state.lock();
        let slot = state.slots.get_mut(name).ok_or_else(|| missing_slot(name))?;
        slot.check_database(name, database)?;
        if slot.hold.is_some() {
            return Err(SqlError::new(sqlstate::OBJECT_IN_USE, "the slot is held by another transaction"));
        }
        slot.hold = Some(Lsn::ZERO);
        drop(state);
        Ok(SlotHold { log, name: name.to_owned() })
    }

    /// Lets the slot deliver the commits at or below `upto`.
    pub fn move_to(&self, upto: Lsn) {
        self.set(Some(upto));
    }

    fn set(&self, hold: Option<Lsn>) {
        if let Some(slot) = self.log.state.lock().slots.get_mut(&self.name) {
            slot.hold = hold;
        }
    }
}

impl TransactionAttachment for SlotHold {
    fn committed(&mut self, _: Lsn) {}

    fn mark(&self) -> usize {
        0
    }

    fn rollback_to(&mut self, _: usize) {}
}

impl Drop for SlotHold {
    fn drop(&mut self) {
        self.set(None);
    }
}
