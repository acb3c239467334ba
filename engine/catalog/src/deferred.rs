//! What a transaction still has to ask of its deferrable constraints, and what SET CONSTRAINTS said.
//!
//! It is kept with the transaction as a list that a savepoint cuts. What is asked at the end of each statement is taken out
//! then; the rest waits for COMMIT or for SET CONSTRAINTS IMMEDIATE.

use std::any::Any;
use std::collections::BTreeSet;
use std::sync::Arc;

use sextant_redo::Lsn;
use sextant_tables::table::RowId;
use sextant_tables::txn::{Attached, Transaction};

use crate::ConstraintTiming;

/// A constraint check that waits for the end of the statement or for COMMIT. The executor downcasts it to run it.
pub trait PendingCheck: Any + Send + Sync {
    /// The OID of the constraint, which SET CONSTRAINTS refers to.
    fn constraint(&self) -> u32;

    /// The table whose change is to be checked.
    fn table(&self) -> u32;
}

/// Checks that no other row has the key of `row` in a deferrable unique index.
pub struct UniqueCheck {
    pub table: u32,
    pub index: u32,
    pub row: RowId,
}

impl PendingCheck for UniqueCheck {
    /// A key's constraint has the OID of its index.
    fn constraint(&self) -> u32 {
        self.index
    }

    fn table(&self) -> u32 {
        self.table
    }
}

enum Entry {
    Ask(Arc<dyn PendingCheck>, ConstraintTiming),
    /// The entry there was asked.
    Asked(usize),
    /// Of a constraint, or of all: deferred or immediate from here on.
    Set(Option<u32>, bool),
}

/// See the module.
#[derive(Default)]
pub struct Deferred {
    entries: Vec<Entry>,
    /// Where there is an `Entry::Set`.
    settings: Vec<usize>,
    /// Entries before this one are of statements that have ended.
    ended: usize,
}

impl Attached for Deferred {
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

impl Deferred {
    /// The transaction's.
    pub fn of(txn: &mut Transaction) -> &mut Deferred {
        if txn.attached::<Deferred>().is_none() {
            txn.attach(Box::<Deferred>::default());
        }
        txn.attached_mut().expect("it was just attached")
    }

    pub fn ask(&mut self, check: impl PendingCheck, timing: ConstraintTiming) {
        self.entries.push(Entry::Ask(Arc::new(check), timing));
    }

    /// SET CONSTRAINTS.
    pub fn set(&mut self, constraint: Option<u32>, deferred: bool) {
        self.settings.push(self.entries.len());
        self.entries.push(Entry::Set(constraint, deferred));
    }

    /// Whether a constraint waits for COMMIT now.
    pub fn waits(&self, constraint: u32, timing: ConstraintTiming) -> bool {
        let said = self.settings.iter().rev().find_map(|at| match self.entries[*at] {
            Entry::Set(of, deferred) if of.is_none_or(|of| of == constraint) => Some(deferred),
            _ => None,
        });
        timing.is_deferrable() && said.unwrap_or(timing.is_deferred())
    }

    /// A statement ends: takes out what it has to ask now.
    pub fn end_statement(&mut self) -> Vec<Arc<dyn PendingCheck>> {
        let mut now = Vec::new();
        for entry in self.entries.split_off(self.ended) {
            match entry {
                Entry::Ask(check, timing) if !self.waits(check.constraint(), timing) => now.push(check),
                other => self.entries.push(other),
            }
        }
        self.ended = self.entries.len();
        now
    }

    /// What waits and is not to wait any longer, by the settings of now; of COMMIT, all. It counts as asked.
    pub fn due(&mut self, at_commit: bool) -> Vec<Arc<dyn PendingCheck>> {
        let asked = self.asked();
        let mut due = Vec::new();
        let mut places = Vec::new();
        for (at, entry) in self.entries.iter().enumerate() {
            if let Entry::Ask(check, timing) = entry
                && !asked.contains(&at)
                && (at_commit || !self.waits(check.constraint(), *timing))
            {
                due.push(check.clone());
                places.push(at);
            }
        }
        self.entries.extend(places.into_iter().map(Entry::Asked));
        self.ended = self.entries.len();
        due
    }

    /// Whether a change of the table is still to be asked about.
    pub fn concerns(&self, table: u32) -> bool {
        let asked = self.asked();
        let mut entries = self.entries.iter().enumerate();
        entries.any(|(at, entry)| {
            matches!(entry, Entry::Ask(check, _) if check.table() == table) && !asked.contains(&at)
        })
    }

    /// The positions of the checks that have run.
    fn asked(&self) -> BTreeSet<usize> {
        let position = |entry: &Entry| match entry {
            Entry::Asked(at) => Some(*at),
            _ => None,
        };
        self.entries.iter().filter_map(position).collect()
    }
}
