//! Tracks a transaction's pending checks of deferrable constraints and its SET CONSTRAINTS modes.
//!
//! Immediate checks are taken at the end of each statement. The others wait for COMMIT or SET CONSTRAINTS IMMEDIATE. The checks of
//! one constraint and table always become due together, so they share a list (`list`), which can spill to disk. Every change of
//! the queue has a position, which orders the checks and tells what a rollback to a savepoint undoes.

mod list;

use std::any::Any;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use list::CheckList;
pub use list::{SpilledCheckReader, SpilledChecks};
use sextant_redo::Lsn;
use sextant_tables::spill::{Budget, SpillFile};
use sextant_tables::table::RowId;
use sextant_tables::txn::{Transaction, TransactionAttachment};
use sextant_values::{SqlError, SqlResult};

use crate::ConstraintTiming;

/// The size above which queued unique checks spill to disk.
pub(crate) const UNIQUE_CHECK_BYTES_MAX: usize = 2 << 20;
/// The block size of the temporary file. A reader may hold one block for each list.
const BLOCK_BYTES: usize = 32 << 10;

/// A constraint check that waits for the end of the statement or for COMMIT. The executor downcasts it to run it.
pub trait PendingCheck: Any + Send + Sync {
    /// The OID of the constraint, which SET CONSTRAINTS refers to.
    fn constraint(&self) -> u32;

    /// The table whose change is to be checked.
    fn table(&self) -> u32;

    /// Whether the check is one for an exclusion constraint. PostgreSQL queues those only for rows that conflict when written.
    fn is_exclusion_check(&self) -> bool {
        false
    }

    /// Returns the approximate size in memory, or 0 for a check that cannot spill.
    fn memory_bytes(&self) -> usize {
        0
    }

    /// Appends what distinguishes the check from `template`, an earlier one of the same constraint and table. Returns false, and
    /// appends nothing, if `template` could not restore the check.
    fn encode_against(&self, _template: &dyn PendingCheck, _out: &mut Vec<u8>) -> bool {
        false
    }

    /// Restores a check that was encoded against this one.
    fn decode_similar(&self, _bytes: &[u8]) -> SqlResult<Arc<dyn PendingCheck>> {
        Err(unreadable())
    }
}

/// Checks that no other row has the key of `row_id` in a deferrable unique index.
pub struct UniqueCheck {
    pub table_oid: u32,
    pub index_oid: u32,
    pub row_id: RowId,
}

impl PendingCheck for UniqueCheck {
    /// A unique constraint has the same OID as its index.
    fn constraint(&self) -> u32 {
        self.index_oid
    }

    fn table(&self) -> u32 {
        self.table_oid
    }

    fn memory_bytes(&self) -> usize {
        // Most of it is the overhead of the allocation and of the list.
        64
    }

    fn encode_against(&self, template: &dyn PendingCheck, out: &mut Vec<u8>) -> bool {
        let is_similar = (template as &dyn Any).is::<UniqueCheck>();
        if is_similar {
            out.extend_from_slice(&self.row_id.0.to_le_bytes());
        }
        is_similar
    }

    fn decode_similar(&self, bytes: &[u8]) -> SqlResult<Arc<dyn PendingCheck>> {
        let row_id = RowId(u64::from_le_bytes(*bytes.first_chunk().ok_or_else(unreadable)?));
        Ok(Arc::new(UniqueCheck { row_id, ..*self }))
    }
}

fn unreadable() -> SqlError {
    SqlError::internal("could not read a deferred check from its temporary file")
}

/// The properties that decide when a check is due.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct CheckKind {
    constraint: u32,
    table: u32,
    is_exclusion: bool,
    is_deferrable: bool,
    is_initially_deferred: bool,
}

/// A SET CONSTRAINTS for one constraint, or for all if `None`.
struct Setting {
    position: usize,
    constraint: Option<u32>,
    is_deferred: bool,
}

/// A transaction's queue of pending constraint checks and SET CONSTRAINTS modes.
#[derive(Default)]
pub struct DeferredChecks {
    /// No list is empty.
    pending: BTreeMap<CheckKind, CheckList>,
    /// The lists that a rollback may make pending again, each with the position at which it was taken.
    taken: Vec<(usize, CheckKind, CheckList)>,
    settings: Vec<Setting>,
    next_position: usize,
    /// The position of the latest savepoint.
    last_mark: AtomicUsize,
    /// Whether a pending check may be due at the end of the statement.
    may_have_immediate: bool,
    /// The size of the checks that a spill would write.
    memory_bytes: usize,
    file: Option<SpillFile>,
    /// The command of the last statement outside a routine that changed rows.
    pub last_client_change: Option<u32>,
    /// Whether the commit is a part of the client's last statement, and not a command of its own.
    pub commits_within_statement: bool,
}

impl TransactionAttachment for DeferredChecks {
    fn committed(&mut self, _: Lsn) {}

    fn mark(&self) -> usize {
        self.last_mark.store(self.next_position, Ordering::Relaxed);
        self.next_position
    }

    fn rollback_to(&mut self, mark: usize) {
        if mark >= self.next_position {
            return;
        }
        let mut freed = 0;
        while let Some((_, kind, list)) = self.taken.pop_if(|(position, ..)| *position >= mark) {
            freed += self.pending.insert(kind, list).map_or(0, |later| later.memory_bytes());
        }
        self.pending.retain(|_, list| {
            freed += list.truncate(mark);
            list.first_position().is_some()
        });
        while self.settings.pop_if(|setting| setting.position >= mark).is_some() {}
        (self.next_position, self.may_have_immediate) = (mark, true);
        *self.last_mark.get_mut() = mark;
        self.release(freed);
    }
}

impl DeferredChecks {
    /// Returns the transaction's queue, creating it on first use.
    pub fn for_transaction(txn: &mut Transaction) -> &mut DeferredChecks {
        if txn.attached::<DeferredChecks>().is_none() {
            txn.attach(Box::<DeferredChecks>::default());
        }
        txn.attached_mut().expect("the queue of deferred checks was just attached")
    }

    fn advance(&mut self) -> usize {
        self.next_position += 1;
        self.next_position - 1
    }

    fn release(&mut self, bytes: usize) {
        self.memory_bytes -= bytes;
        if self.pending.is_empty() && self.taken.is_empty() {
            self.file = None;
        }
    }

    pub fn enqueue(&mut self, check: impl PendingCheck, timing: ConstraintTiming) {
        let kind = CheckKind {
            constraint: check.constraint(),
            table: check.table(),
            is_exclusion: check.is_exclusion_check(),
            is_deferrable: timing.is_deferrable(),
            is_initially_deferred: timing.is_deferred(),
        };
        self.may_have_immediate |= self.is_immediate(&kind);
        self.memory_bytes += check.memory_bytes();
        let position = self.advance();
        self.pending.entry(kind).or_default().push(position, Arc::new(check));
    }

    /// Returns the size of the checks that [`DeferredChecks::spill`] would remove from memory.
    #[must_use]
    pub fn memory_bytes(&self) -> usize {
        self.memory_bytes
    }

    /// Moves the transaction's queued checks to a temporary file. An error loses none of them.
    pub async fn spill(txn: &mut Transaction) -> SqlResult<()> {
        let budget = Budget::new(txn.system().spill(), BLOCK_BYTES);
        let queue = DeferredChecks::for_transaction(txn);
        let file = match &queue.file {
            Some(file) => file.clone(),
            None => queue.file.insert(budget.create_file_with_block_size(BLOCK_BYTES)?).clone(),
        };
        for list in queue.pending.values_mut() {
            queue.memory_bytes -= list.spill(&file).await?;
        }
        for (.., list) in &mut queue.taken {
            queue.memory_bytes -= list.spill(&file).await?;
        }
        Ok(())
    }

    /// Records a SET CONSTRAINTS for one constraint, or for all if `constraint` is `None`.
    pub fn set_constraint_mode(&mut self, constraint: Option<u32>, deferred: bool) {
        let position = self.advance();
        self.settings.push(Setting { position, constraint, is_deferred: deferred });
        self.may_have_immediate |= !deferred;
    }

    /// Whether a constraint is currently deferred until COMMIT.
    pub fn is_deferred(&self, constraint: u32, timing: ConstraintTiming) -> bool {
        let latest = self.settings.iter().rfind(|set| set.constraint.is_none_or(|of| of == constraint));
        timing.is_deferrable() && latest.map_or(timing.is_deferred(), |set| set.is_deferred)
    }

    fn is_immediate(&self, kind: &CheckKind) -> bool {
        !self.is_deferred(
            kind.constraint,
            ConstraintTiming::from_flags(kind.is_deferrable, kind.is_initially_deferred),
        )
    }

    /// Removes and returns the checks that must run at the end of the current statement. Here and below, checks that have spilled
    /// are returned as one [`SpilledChecks`].
    pub fn take_statement_checks(&mut self) -> Vec<Arc<dyn PendingCheck>> {
        if self.may_have_immediate { self.take_due_checks(false) } else { Vec::new() }
    }

    /// Returns the queued checks that are no longer deferred, or all of them at commit, and marks them as done.
    pub fn take_due_checks(&mut self, at_commit: bool) -> Vec<Arc<dyn PendingCheck>> {
        self.may_have_immediate = false;
        self.take_checks(|queue, kind| at_commit || queue.is_immediate(kind))
    }

    /// Returns the queued exclusion checks of a table, and marks them as done.
    pub fn take_exclusion_checks(&mut self, table: u32) -> Vec<Arc<dyn PendingCheck>> {
        self.take_checks(|_, kind| kind.table == table && kind.is_exclusion)
    }

    fn take_checks(&mut self, is_wanted: impl Fn(&Self, &CheckKind) -> bool) -> Vec<Arc<dyn PendingCheck>> {
        let kinds: Vec<CheckKind> =
            self.pending.keys().copied().filter(|kind| is_wanted(self, kind)).collect();
        let (position, last_mark, mut lists) = (self.advance(), *self.last_mark.get_mut(), Vec::new());
        for kind in kinds {
            let Some(list) = self.pending.remove(&kind) else { continue };
            match list.first_position().is_some_and(|first| first < last_mark) {
                true => self.taken.push((position, kind, list.clone())),
                false => self.release(list.memory_bytes()),
            }
            lists.push(list);
        }
        list::merge(lists)
    }

    /// Whether the table has pending checks.
    pub fn has_pending_checks(&self, table: u32) -> bool {
        self.pending.keys().any(|kind| kind.table == table)
    }
}
