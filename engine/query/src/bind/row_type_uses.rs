//! Tracks the tables whose row types a statement uses without locking them. A routine that the statement calls may wait behind
//! ALTER TABLE, and then pass it rows with other columns than those that it was bound with.
//!
//! Such a table is locked only for a routine that is not volatile. A volatile one may take a stronger lock on it, and two calls would
//! then deadlock.

use std::cell::RefCell;

use sextant_catalog::RoutineInfo;
use sextant_tables::txn::TableLock;
use sextant_values::SqlType;
use sextant_values::functions::Volatility;

use super::Binder;

/// The row types that a statement uses.
#[derive(Debug, Default)]
pub(super) struct RowTypeUses {
    tables: RefCell<Vec<u32>>,
    /// Whether the statement calls a routine that runs statements.
    may_wait: bool,
}

impl Binder<'_> {
    /// Records that the statement depends on the columns of the tables whose rows a type contains.
    pub(super) fn use_row_types(&self, ty: SqlType) {
        self.row_type_uses.tables.borrow_mut().extend(self.catalog_snapshot.tables_in_type(ty));
    }

    /// Adds the row types that an inlined body uses.
    pub(super) fn use_row_types_of(&mut self, body: &Binder<'_>) {
        self.row_type_uses.tables.get_mut().extend(body.row_types_to_watch());
    }

    /// Records a call of a routine that runs statements, with the types that it is passed and returns.
    pub(super) fn use_signature(&mut self, routine: &RoutineInfo, types: impl Iterator<Item = SqlType>) {
        // The catalog of a key never changes, and its caller may hold any lock.
        if self.ctx.computes_key() {
            return;
        }
        self.row_type_uses.may_wait = true;
        let tables: Vec<u32> = types.flat_map(|ty| self.catalog_snapshot.tables_in_type(ty)).collect();
        if routine.volatility != Volatility::Volatile {
            self.function_table_locks.extend(tables.iter().map(|oid| (*oid, TableLock::AccessShare)));
        }
        self.row_type_uses.tables.get_mut().extend(tables);
    }

    /// Returns the tables whose columns could change under the running statement, and must not.
    pub fn row_types_to_watch(&self) -> Vec<u32> {
        let mut tables =
            if self.row_type_uses.may_wait { self.row_type_uses.tables.borrow().clone() } else { Vec::new() };
        tables.sort_unstable();
        tables.dedup();
        tables
    }
}
