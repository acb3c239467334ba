//! Cursors that routines open. They belong to the transaction, not to the call: who is given one's name reads on where the routine
//! stopped, by FETCH or in a routine of its own.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use sextant_executor::{Keeping, KeptRows};
use sextant_parser::ast::FetchDirection as To;
use sextant_query::{CursorInfo, CursorOptions, OpenDatabase, RowPlace, SessionContext};
use sextant_redo::Lsn;
use sextant_tables::txn::{Attached, Transaction};
use sextant_values::{Datum, SqlError, SqlResult, now_micros, sqlstate};

use crate::Prepared;
use crate::prepare::Execution;

/// One of them.
pub struct RoutineCursor {
    /// What runs its query; `None` when all rows have come.
    pub execution: Option<Execution>,
    /// Its query.
    pub prepared: Arc<Prepared>,
    /// Only whether it scrolls is ever said.
    pub options: CursorOptions,
    /// When it was opened, microseconds since 2000-01-01 UTC.
    pub created: i64,
    /// The rows that have come.
    pub rows: KeptRows,
    /// The row that it is on, from 1; 0 before the first.
    pub at: u64,
    /// Where that row comes from.
    pub places: Option<Vec<RowPlace>>,
    /// The variable that it was opened by, which WHERE CURRENT OF may name.
    variable: Box<str>,
    /// How many had been opened before.
    serial: usize,
}

/// Those of a transaction, by their names.
#[derive(Default)]
struct Open {
    // Its lock is for what it holds to be shared at all: whoever changes it has the transaction.
    all: Mutex<BTreeMap<Box<str>, RoutineCursor>>,
    opened: usize,
}

impl Attached for Open {
    fn committed(&mut self, _: Lsn) {}

    fn mark(&self) -> usize {
        self.opened
    }

    fn rollback_to(&mut self, mark: usize) {
        self.all.get_mut().retain(|_, cursor| cursor.serial < mark);
    }
}

/// The error of a cursor that goes back and may not.
#[must_use]
pub fn only_forward() -> SqlError {
    SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, "cursor can only scan forward")
        .hint("Declare it with SCROLL option to enable backward scan.")
}

impl RoutineCursor {
    /// Before its first row.
    pub(crate) fn new(
        (db, ctx): (&Arc<OpenDatabase>, &SessionContext),
        (prepared, execution): (Arc<Prepared>, Execution),
        scroll: Option<bool>,
        variable: &str,
    ) -> RoutineCursor {
        let keeping = match scroll {
            Some(true) => Keeping::All,
            Some(false) => Keeping::Last,
            None => Keeping::InMemory,
        };
        RoutineCursor {
            execution: Some(execution),
            prepared,
            options: CursorOptions { scroll, ..CursorOptions::default() },
            created: now_micros(),
            rows: KeptRows::new(db, ctx, keeping),
            at: 0,
            places: None,
            variable: variable.into(),
            serial: 0,
        }
    }

    /// Lets rows come until there are so many; false when there are fewer.
    async fn reach(&mut self, count: u64, txn: &mut Transaction) -> SqlResult<bool> {
        while self.rows.count() < count {
            let Some(execution) = &mut self.execution else { return Ok(false) };
            match execution.next_batch(txn).await? {
                Some(batch) => self.rows.push(batch).await?,
                None => self.execution = None,
            }
        }
        Ok(true)
    }

    /// Goes somewhere: how many rows it passed, and the one that it is on.
    pub(crate) async fn go(&mut self, to: To, txn: &mut Transaction) -> SqlResult<(u64, Option<Vec<Datum>>)> {
        let (before, steps) = (self.at, |count: Option<i64>| count.unwrap_or(i64::MAX));
        let target = match to {
            To::Forward(count) => before.saturating_add_signed(steps(count)),
            To::Backward(count) => before.saturating_add_signed(steps(count).saturating_neg()),
            To::Relative(count) => before.saturating_add_signed(count),
            To::Absolute(row) if row >= 0 => row.unsigned_abs(),
            To::Absolute(row) => {
                self.reach(u64::MAX, txn).await?;
                (self.rows.count() + 1).saturating_sub(row.unsigned_abs())
            }
        };
        if target < before && self.options.scroll == Some(false) {
            return Err(only_forward());
        }
        let is_there = self.reach(target, txn).await? && target > 0;
        let (first, last) = (self.rows.forgotten(), self.rows.count());
        self.at = target.min(last + 1);
        let passed = match to {
            To::Forward(_) | To::Backward(_) if target >= before => target.min(last).saturating_sub(before),
            To::Forward(_) | To::Backward(_) => before - target.max(1),
            _ => u64::from(is_there),
        };
        self.places = None;
        if !is_there {
            return Ok((passed, None));
        }
        if target <= first {
            return Err(only_forward());
        }
        let Some(row) = self.rows.get(target - 1).await? else { return Ok((passed, None)) };
        self.places = Some(self.prepared.places(row));
        Ok((passed, Some(row[..self.prepared.columns.len()].to_vec())))
    }

    /// As `pg_cursors` shows it.
    fn info(&self, name: &str) -> CursorInfo {
        CursorInfo {
            name: name.to_owned(),
            statement: self.prepared.text().clone(),
            options: self.options,
            tables: self.prepared.tables_told().to_vec(),
            created: self.created,
            at: self.places.clone(),
            of_routine: true,
        }
    }
}

/// Gives the transaction a new one.
pub(crate) fn open(txn: &mut Transaction, name: &str, cursor: RoutineCursor) {
    if txn.attached::<Open>().is_none() {
        txn.attach(Box::new(Open::default()));
    }
    if let Some(open) = txn.attached_mut::<Open>() {
        let serial = open.opened;
        open.opened += 1;
        open.all.get_mut().insert(name.into(), RoutineCursor { serial, ..cursor });
    }
}

/// Brings back one that was taken.
pub(crate) fn put_back(txn: &mut Transaction, name: &str, cursor: RoutineCursor) {
    if let Some(open) = txn.attached_mut::<Open>() {
        open.all.get_mut().insert(name.into(), cursor);
    }
}

/// Whether there is one of this name.
#[must_use]
pub fn has_cursor(txn: &Transaction, name: &str) -> bool {
    txn.attached::<Open>().is_some_and(|open| open.all.lock().contains_key(name))
}

/// What a cursor of a routine gives, if there is one of this name.
#[must_use]
pub fn cursor_query(txn: &Transaction, name: &str) -> Option<Arc<Prepared>> {
    txn.attached::<Open>()?.all.lock().get(name).map(|cursor| cursor.prepared.clone())
}

/// Takes a cursor of a routine out of the transaction.
pub fn take_cursor(txn: &mut Transaction, name: &str) -> Option<RoutineCursor> {
    txn.attached_mut::<Open>()?.all.get_mut().remove(name)
}

/// Closes all that routines have opened.
pub fn close_cursors(txn: &mut Transaction) {
    if let Some(open) = txn.attached_mut::<Open>() {
        open.all.get_mut().clear();
    }
}

/// All of them, as `pg_cursors` shows them.
#[must_use]
pub fn routine_cursors(txn: &Transaction) -> Vec<CursorInfo> {
    let Some(open) = txn.attached::<Open>() else { return Vec::new() };
    open.all.lock().iter().map(|(name, cursor)| cursor.info(name)).collect()
}

/// The one that WHERE CURRENT OF means by a name: a cursor's, or that of the variable by which a routine opened its newest.
pub(crate) fn named(txn: &Transaction, name: &str) -> Option<CursorInfo> {
    let all = txn.attached::<Open>()?.all.lock();
    let of_variable = || {
        let own = all.iter().filter(|(_, cursor)| &*cursor.variable == name);
        own.max_by_key(|(_, cursor)| cursor.serial).map(|(_, cursor)| cursor)
    };
    all.get(name).or_else(of_variable).map(|cursor| cursor.info(name))
}
