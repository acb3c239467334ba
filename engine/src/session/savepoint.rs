//! SAVEPOINT, RELEASE and ROLLBACK TO: maps savepoint names to the numbered savepoints of the underlying transaction.
//!
//! Invariants: the n-th name here is savepoint n of the transaction. Rolling back to a savepoint undoes every change made after
//! it: rows, locks, catalog, settings and cursors.

use sextant_sql::NotifyChannels;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::block::State;
use super::{Session, codes};

/// A named savepoint and the session state to restore when rolling back to it.
pub(super) struct Savepoint {
    name: Box<str>,
    /// Portals with this serial or a higher one were created after the savepoint.
    serial: u64,
    settings: usize,
    wishes: usize,
    read_only: Option<bool>,
}

impl Session {
    /// Executes SAVEPOINT. A name may be reused, and then refers to the newest savepoint.
    pub(super) fn set_savepoint(&mut self, name: &str) -> SqlResult<()> {
        self.need_block("SAVEPOINT")?;
        let Some(txn) = self.block.txn.as_mut() else {
            return Err(SqlError::internal("the open transaction block has no transaction"));
        };
        let number = txn.set_savepoint();
        debug_assert_eq!(number, self.block.savepoints.len(), "each savepoint must have exactly one name");
        self.block.serial += 1;
        self.block.savepoints.push(Savepoint {
            name: name.into(),
            serial: self.block.serial,
            settings: self.settings.lock().savepoint_mark(),
            wishes: self.mailbox.mark(),
            read_only: self.block.read_only,
        });
        Ok(())
    }

    /// Executes RELEASE SAVEPOINT, which also releases all later savepoints.
    pub(super) fn release_savepoint(&mut self, name: &str) -> SqlResult<()> {
        self.need_block("RELEASE SAVEPOINT")?;
        let number = self.find_savepoint(name)?;
        if let Some(txn) = self.block.txn.as_mut() {
            txn.release_savepoint(number);
        }
        // A READ ONLY mode that was set after the savepoint ends when the savepoint is released.
        self.block.read_only = self.block.savepoints[number].read_only;
        self.block.savepoints.truncate(number);
        self.show_modes();
        Ok(())
    }

    /// Executes ROLLBACK TO SAVEPOINT, which also recovers a failed block.
    pub(super) fn rollback_to_savepoint(&mut self, name: &str) -> SqlResult<()> {
        self.need_block("ROLLBACK TO SAVEPOINT")?;
        let number = self.find_savepoint(name)?;
        self.undo_to_savepoint(number);
        self.block.state = State::Open;
        Ok(())
    }

    /// Undoes everything after savepoint `number`. The savepoint itself remains.
    pub(super) fn undo_to_savepoint(&mut self, number: usize) {
        self.block.savepoints.truncate(number + 1);
        let Some(to) = self.block.savepoints.get(number) else {
            return;
        };
        self.portals.retain(|portal| portal.serial < to.serial || portal.is_held());
        self.settings.lock().rollback_to(to.settings);
        self.mailbox.rollback_to(to.wishes);
        self.block.read_only = to.read_only;
        self.show_modes();
        if let Some(txn) = self.block.txn.as_mut() {
            txn.rollback_to_savepoint(number);
            txn.end_statement();
        }
    }

    fn find_savepoint(&self, name: &str) -> SqlResult<usize> {
        self.block.savepoints.iter().rposition(|savepoint| &*savepoint.name == name).ok_or_else(|| {
            SqlError::new(codes::INVALID_SAVEPOINT, format!("savepoint \"{name}\" does not exist"))
        })
    }

    fn need_block(&self, what: &str) -> SqlResult<()> {
        if self.block.is_explicit() {
            return Ok(());
        }
        let message = format!("{what} can only be used in transaction blocks");
        Err(SqlError::new(sqlstate::NO_ACTIVE_TRANSACTION, message))
    }
}
