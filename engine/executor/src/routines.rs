//! The interface through which the executor calls functions and triggers, which run statements of their own.

use std::any::Any;
use std::sync::Arc;

use sextant_catalog::{CacheSlot, RoutineInfo, TriggerEventSet, TriggerInfo};
use sextant_expr::Callee;
use sextant_expr::foreign::{ForeignRelation, ForeignScan};
use sextant_session::{CursorInfo, TransitionTable};
use sextant_tables::table::RowId;
use sextant_tables::txn::Transaction;
use sextant_values::{Datum, RowShape, SqlError, SqlResult};
use sextant_volume_interface::BoxFuture;

use super::{ExecCx, ReturnedRows};

/// Runs SQL and PL/pgSQL routines inside a statement, like PostgreSQL's SPI. The sql crate implements this trait.
pub trait Routines: Sync {
    /// Whether the rows of a large transition table may be passed as a placeholder for [`sextant_expr::SpilledRows`]. Otherwise
    /// they stay in memory.
    fn reads_spilled_transition_tables(&self) -> bool {
        false
    }

    /// Calls a function that returns one value.
    fn call<'a>(
        &self,
        callee: &'a Arc<Callee>,
        args: &'a [Datum],
        cx: &'a mut ExecCx<'_>,
    ) -> BoxFuture<'a, SqlResult<Datum>>;

    /// Continues a call that returned [`CallOutcome::Paused`](sextant_expr::CallOutcome::Paused).
    fn resume<'a>(
        &self,
        paused: Box<dyn Any + Send + Sync>,
        cx: &'a mut ExecCx<'_>,
    ) -> BoxFuture<'a, SqlResult<Datum>>;

    /// Calls a set-returning function. `declared` is the statement's column definition list, if it has one.
    fn rows<'a>(
        &self,
        callee: &'a Arc<Callee>,
        args: Vec<Datum>,
        declared: Option<&'a Arc<RowShape>>,
        cx: &'a mut ExecCx<'_>,
    ) -> BoxFuture<'a, SqlResult<ReturnedRows>>;

    /// Like [`Routines::rows`], for a caller that reads only `columns`. The rows have either just those
    /// columns, or all.
    fn rows_for_columns<'a>(
        &self,
        (callee, _columns): (&'a Arc<Callee>, &'a Arc<[usize]>),
        args: Vec<Datum>,
        declared: Option<&'a Arc<RowShape>>,
        cx: &'a mut ExecCx<'_>,
    ) -> BoxFuture<'a, SqlResult<ReturnedRows>> {
        self.rows(callee, args, declared, cx)
    }

    /// Like [`Routines::rows`], for a caller that may stop early. An SQL function then computes its rows as
    /// they are requested.
    fn first_rows<'a>(
        &self,
        callee: &'a Arc<Callee>,
        args: Vec<Datum>,
        declared: Option<&'a Arc<RowShape>>,
        cx: &'a mut ExecCx<'_>,
    ) -> BoxFuture<'a, SqlResult<PartialSet>> {
        let rows = self.rows(callee, args, declared, cx);
        Box::pin(async move { Ok(PartialSet { rows: rows.await?, rest: None }) })
    }

    /// Starts a scan of a foreign table. `args` has the values of the scan's arguments.
    fn foreign_rows<'a>(
        &self,
        _scan: &'a ForeignScan,
        _args: Vec<Datum>,
        _cx: &'a mut ExecCx<'_>,
    ) -> BoxFuture<'a, SqlResult<PartialSet>> {
        Box::pin(std::future::ready(Err(SqlError::unsupported("a foreign table in this context"))))
    }

    /// Runs statements that change a foreign table on its server. Each of them returns the given columns, or no rows.
    fn change_foreign_rows<'a>(
        &self,
        _relation: &'a ForeignRelation,
        (_sql, _columns): (&'a str, &'a [usize]),
        _cx: &'a mut ExecCx<'_>,
    ) -> BoxFuture<'a, SqlResult<Vec<ChangedForeignRows>>> {
        Box::pin(std::future::ready(Err(SqlError::unsupported("a foreign table in this context"))))
    }

    /// Lists the cursors that a running routine can use, or returns `None` if it leaves them to the session.
    fn open_cursors(&self, _txn: &Transaction) -> Option<Vec<CursorInfo>> {
        None
    }

    /// Finds a cursor that a routine has opened, for WHERE CURRENT OF.
    fn cursor(&self, txn: &Transaction, name: &str) -> Option<CursorInfo>;

    /// Calls a trigger function and returns its row, or `None` for NULL.
    fn fire<'a>(
        &self,
        fired: TriggerCall<'a>,
        cx: &'a mut ExecCx<'_>,
    ) -> BoxFuture<'a, SqlResult<Option<Vec<Datum>>>>;
}

/// The number of rows that a statement has changed on a foreign server, and those that it has returned. They have
/// all columns of the foreign table.
pub type ChangedForeignRows = (u64, Vec<Vec<Datum>>);

/// Some rows of a set-returning function.
pub struct PartialSet {
    pub rows: ReturnedRows,
    /// The call, unless it has ended.
    pub rest: Option<Box<dyn OpenSet>>,
}

/// A call of a set-returning function that may have more rows.
pub trait OpenSet: Send + Sync {
    /// Computes the next rows.
    fn resume<'a>(self: Box<Self>, cx: &'a mut ExecCx<'_>) -> BoxFuture<'a, SqlResult<PartialSet>>;
}

/// The arguments of one trigger function call.
pub struct TriggerCall<'a> {
    pub trigger: &'a TriggerInfo,
    pub routine: &'a Arc<RoutineInfo>,
    pub event: TriggerEventSet,
    /// The schema, name and OID of the relation.
    pub relation_identity: &'a (String, String, u32),
    /// The transition tables, under the names from the REFERENCING clause.
    pub transition_tables: Vec<TransitionTable>,
    /// A place for state that lasts as long as the transition tables.
    pub statement_cache: Option<&'a CacheSlot>,
    /// The row type of the relation.
    pub row_shape: &'a Arc<RowShape>,
    pub old_row: Option<&'a [Datum]>,
    pub new_row: Option<&'a [Datum]>,
    /// The id of the row, if it is stored.
    pub row_id: Option<RowId>,
}
