//! Tracks a transaction's pending checks of deferrable constraints and its SET CONSTRAINTS modes.
//!
//! Both are stored in one list attached to the transaction, which a rollback to a savepoint truncates. Immediate checks are
//! removed at the end of each statement. The others wait for COMMIT or SET CONSTRAINTS IMMEDIATE.

use std::any::Any;
use std::collections::BTreeSet;
use std::sync::Arc;

use sextant_redo::Lsn;
use sextant_tables::table::RowId;
use sextant_tables::txn::{Transaction, TransactionAttachment};

use crate::ConstraintTiming;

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
}

enum Entry {
    Pending(Arc<dyn PendingCheck>, ConstraintTiming),
    /// Marks the check at this position in the list as done.
    Completed(usize),
    /// A SET CONSTRAINTS for one constraint, or for all if `None`. True means deferred from here on.
    Set(Option<u32>, bool),
}

/// A transaction's queue of pending constraint checks and SET CONSTRAINTS modes.
#[derive(Default)]
pub struct DeferredChecks {
    entries: Vec<Entry>,
    /// The positions of the `Entry::Set` entries.
    settings: Vec<usize>,
    /// The entries before this position belong to finished statements.
    ended: usize,
    /// The command of the last statement outside a routine that changed rows.
    pub last_client_change: Option<u32>,
    /// Whether the commit is a part of the client's last statement, and not a command of its own.
    pub commits_within_statement: bool,
}

impl TransactionAttachment for DeferredChecks {
    fn committed(&mut self, _: Lsn) {}

    fn mark(&self) -> usize {
        self.entries.len()
    }

    fn rollback_to(&mut self, mark: usize) {
        self.entries.truncate(mark);
        self.settings.retain(|at| *at < mark);
        self.ended = self.ended.min(mark);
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

    pub fn enqueue(&mut self, check: impl PendingCheck, timing: ConstraintTiming) {
        self.entries.push(Entry::Pending(Arc::new(check), timing));
    }

    /// Records a SET CONSTRAINTS for one constraint, or for all if `constraint` is `None`.
    pub fn set_constraint_mode(&mut self, constraint: Option<u32>, deferred: bool) {
        self.settings.push(self.entries.len());
        self.entries.push(Entry::Set(constraint, deferred));
    }

    /// Whether a constraint is currently deferred until COMMIT.
    pub fn is_deferred(&self, constraint: u32, timing: ConstraintTiming) -> bool {
        let reported = self.settings.iter().rev().find_map(|at| match self.entries[*at] {
            Entry::Set(of, deferred) if of.is_none_or(|of| of == constraint) => Some(deferred),
            _ => None,
        });
        timing.is_deferrable() && reported.unwrap_or(timing.is_deferred())
    }

    /// Removes and returns the checks that must run at the end of the current statement.
    pub fn take_statement_checks(&mut self) -> Vec<Arc<dyn PendingCheck>> {
        let mut now = Vec::new();
        for entry in self.entries.split_off(self.ended) {
            match entry {
                Entry::Pending(check, timing) if !self.is_deferred(check.constraint(), timing) => {
                    now.push(check)
                }
                other => self.entries.push(other),
            }
        }
        self.ended = self.entries.len();
        now
    }

    /// Returns the queued checks that are no longer deferred, or all of them at commit, and marks them as done.
    pub fn take_due_checks(&mut self, at_commit: bool) -> Vec<Arc<dyn PendingCheck>> {
        self.take_checks(|queue, check, timing| at_commit || !queue.is_deferred(check.constraint(), timing))
    }

    /// Returns the queued exclusion checks of a table, and marks them as done.
    pub fn take_exclusion_checks(&mut self, table: u32) -> Vec<Arc<dyn PendingCheck>> {
        self.take_checks(|_, check, _| check.table() == table && check.is_exclusion_check())
    }

    fn take_checks(
        &mut self,
        is_wanted: impl Fn(&Self, &dyn PendingCheck, ConstraintTiming) -> bool,
    ) -> Vec<Arc<dyn PendingCheck>> {
        let asked = self.completed_positions();
        let mut due = Vec::new();
        let mut places = Vec::new();
        for (at, entry) in self.entries.iter().enumerate() {
            if let Entry::Pending(check, timing) = entry
                && !asked.contains(&at)
                && is_wanted(self, check.as_ref(), *timing)
            {
                due.push(check.clone());
                places.push(at);
            }
        }
        self.entries.extend(places.into_iter().map(Entry::Completed));
        self.ended = self.entries.len();
        due
    }

    /// Whether the table has pending checks.
    pub fn has_pending_checks(&self, table: u32) -> bool {
        let asked = self.completed_positions();
        let mut entries = self.entries.iter().enumerate();
        entries.any(|(at, entry)| {
            matches!(entry, Entry::Pending(check, _) if check.table() == table) && !asked.contains(&at)
        })
    }

    /// The positions of the checks that have run.
    fn completed_positions(&self) -> BTreeSet<usize> {
        let position = |entry: &Entry| match entry {
            Entry::Completed(at) => Some(*at),
            _ => None,
        };
        self.entries.iter().filter_map(position).collect()
    }
}
