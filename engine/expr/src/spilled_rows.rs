//! The rows of a transition table that has spilled to a temporary file, and the function scan that reads them.
//!
//! The rows travel as one opaque value, like PostgreSQL's `internal`, which keeps the file alive for every plan that scans it.

use std::sync::Arc;

use bytes::BytesMut;
use sextant_session::TransitionTable;
use sextant_tables::spill::{Run, SpillFile};
use sextant_values::functions::{CallContext, Function, Rows, SetReturningFunction, Volatility};
use sextant_values::{DataType, Datum, FormatContext, SqlError, SqlResult, SqlType};

use crate::row_codec::decode_row;
use crate::{ColumnMapping, Expr, FunctionScanItem, RowsSource, SetReturningCall};

static SCAN: SetReturningFunction = SetReturningFunction {
    function: Function {
        name: "transition_table",
        args: &[SqlType::UNKNOWN],
        variadic: false,
        result: SqlType::RECORD,
        strict: true,
        volatility: Volatility::Stable,
        run: scan,
    },
    columns: &[],
};

/// Runs of encoded rows in a temporary file, followed by rows in memory.
#[derive(Debug, Clone)]
pub struct SpilledRows {
    file: SpillFile,
    runs: Arc<Vec<Run>>,
    recent: Arc<Vec<Vec<Datum>>>,
}

impl SpilledRows {
    #[must_use]
    pub fn new(file: SpillFile, runs: Arc<Vec<Run>>, recent: Arc<Vec<Vec<Datum>>>) -> SpilledRows {
        SpilledRows { file, runs, recent }
    }

    /// Returns what stands for these rows in [`TransitionTable::rows`].
    #[must_use]
    pub fn into_placeholder(self) -> Arc<Vec<Vec<Datum>>> {
        Arc::new(vec![vec![self.into_datum()]])
    }

    /// Returns the rows of a transition table that holds a placeholder.
    #[must_use]
    pub fn of_table(table: &TransitionTable) -> Option<&SpilledRows> {
        table.rows.first()?.first()?.downcast()
    }

    /// Returns the rows that a result of [`SpilledRows::to_scan`] reads.
    #[must_use]
    pub fn of_scan(item: &FunctionScanItem) -> Option<&SpilledRows> {
        let [Expr::Const(value)] = item.source.exprs() else { return None };
        value.downcast()
    }

    /// Returns a scan of the rows, which have `width` columns.
    #[must_use]
    pub fn to_scan(&self, width: usize) -> FunctionScanItem {
        let call = SetReturningCall {
            function: &SCAN,
            args: vec![Expr::Const(self.clone().into_datum())],
            arg_types: vec![SqlType::UNKNOWN],
            result_type: SqlType::RECORD,
            column_definitions: None,
        };
        FunctionScanItem { source: RowsSource::Call(call), form: ColumnMapping::Values(width) }
    }

    #[must_use]
    pub fn row_count(&self) -> u64 {
        self.runs.iter().map(Run::record_count).sum::<u64>() + self.recent.len() as u64
    }
}

fn scan(_: &CallContext<'_>, args: &[Datum]) -> SqlResult<Rows> {
    let SpilledRows { file, runs, recent } =
        args.first().and_then(Datum::downcast::<SpilledRows>).ok_or_else(not_a_value)?.clone();
    let spilled = (0..runs.len()).flat_map(move |n| {
        let mut reader = file.reader(runs[n].clone());
        std::iter::from_fn(move || Some(reader.next_now().transpose()?.and_then(decode_row)))
    });
    Ok(Box::new(spilled.chain((0..recent.len()).map(move |n| Ok(recent[n].clone())))))
}

fn not_a_value() -> SqlError {
    SqlError::internal("a transition table cannot be made from a value")
}

impl PartialEq for SpilledRows {
    fn eq(&self, other: &SpilledRows) -> bool {
        Arc::ptr_eq(&self.runs, &other.runs)
    }
}

/// SQL cannot name the value, so its formats only identify it.
impl DataType for SpilledRows {
    fn input(_: &str, _: SqlType) -> SqlResult<SpilledRows> {
        Err(not_a_value())
    }

    fn output(&self, _: &FormatContext<'_>, out: &mut String) {
        out.push_str(SCAN.function.name);
    }

    fn receive(_: &[u8], _: SqlType) -> SqlResult<SpilledRows> {
        Err(not_a_value())
    }

    fn send(&self, out: &mut BytesMut) {
        out.extend_from_slice(&Arc::as_ptr(&self.runs).addr().to_be_bytes());
    }

    fn encode_key(&self, out: &mut Vec<u8>) {
        self.store(out);
    }

    fn sql_type(&self) -> SqlType {
        SqlType::UNKNOWN
    }

    fn heap_bytes(&self) -> usize {
        size_of::<SpilledRows>()
    }
}
