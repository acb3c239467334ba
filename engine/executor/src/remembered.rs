//! What a running statement remembers: what sub-queries came to for the values of their arguments, the rows of WITH queries, and the
//! working tables of recursive ones.
//!
//! Answers may take `work_mem`. When they take more all go but those of the row that is being evaluated, which is begun again after
//! each sub-query that it needs.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use sextant_query::bind::{CommonQuery, WorkingTable};
use sextant_query::expr::{SubplanResults, ValueSets, bytes_of};
use sextant_query::plan::Watch;
use sextant_query::subquery::OuterSubquery;
use sextant_tables::spill::Budget;
use sextant_values::{Datum, SqlResult};

use super::common::SharedRows;
use super::recursive::WorkingRows;
use super::spill::budget;
use super::{Cx, subquery};

/// Bytes of an answer beside its own and those of the arguments.
const OVERHEAD: usize = 120;

/// The rows of a WITH query: where it lies, and the bytes of its arguments.
type CommonRows = (usize, Vec<u8>, Arc<SharedRows>);

/// See the module. One an execution.
#[derive(Default)]
pub struct Remembered {
    answers: Mutex<Answers>,
    /// Counts the rows that expressions were evaluated for.
    row: AtomicU64,
    /// The rows of WITH queries for the last values that each was run for.
    common: Mutex<Vec<CommonRows>>,
    working: Mutex<Vec<(Arc<WorkingTable>, Arc<WorkingRows>)>>,
    /// Lists that values are looked up in.
    value_sets: ValueSets,
    /// Under EXPLAIN ANALYZE.
    pub(super) watch: Option<Watch>,
}

/// By sub-query and the bytes of its arguments.
#[derive(Default)]
struct Answers {
    known: HashMap<(usize, Vec<u8>), Answer>,
    budget: Option<Budget>,
}

struct Answer {
    value: Datum,
    /// The row that it was wanted for.
    row: u64,
    bytes: usize,
}

fn place(query: &Arc<OuterSubquery>) -> usize {
    Arc::as_ptr(query).addr()
}

impl Remembered {
    /// Under EXPLAIN ANALYZE.
    pub(crate) fn watched(watch: &Watch) -> Remembered {
        Remembered { watch: Some(watch.clone()), ..Remembered::default() }
    }

    fn remember(&self, query: &Arc<OuterSubquery>, args: &[Datum], value: Datum, cx: &Cx<'_>) {
        let key = (place(query), self.key(args, &query.working));
        let mut answers = self.answers.lock();
        let Answers { known, budget: held } = &mut *answers;
        let held = held.get_or_insert_with(|| budget(cx));
        let row = self.row.load(Ordering::Relaxed);
        if held.is_full() {
            known.retain(|(_, args), answer| {
                let is_needed = answer.row == row || args.is_empty();
                if !is_needed {
                    held.give(answer.bytes);
                }
                is_needed
            });
        }
        let bytes = OVERHEAD + key.1.len() + value.string_bytes();
        held.take(bytes);
        if let Some(before) = known.insert(key, Answer { value, row, bytes }) {
            held.give(before.bytes);
        }
    }

    /// What an answer is for: values, and the working tables that there are.
    fn key(&self, args: &[Datum], working: &[Arc<WorkingTable>]) -> Vec<u8> {
        let mut key = bytes_of(args);
        for table in working {
            let number = self.working(table).map_or(0, |rows| rows.number);
            key.extend(number.to_le_bytes());
        }
        key
    }

    /// Whether a WITH query has begun to give rows.
    pub(crate) fn has_common_rows(&self) -> bool {
        !self.common.lock().is_empty()
    }

    /// The rows of a WITH query for these values; `new` makes them if it did not run for them last.
    pub(super) fn common(
        &self,
        query: &Arc<CommonQuery>,
        args: &[Datum],
        new: impl FnOnce() -> SharedRows,
    ) -> Arc<SharedRows> {
        let place = Arc::as_ptr(query).addr();
        let key = self.key(args, &query.working);
        let mut common = self.common.lock();
        match common.iter_mut().find(|(other, ..)| *other == place) {
            Some((_, of, rows)) if *of == key => rows.clone(),
            Some((_, of, rows)) => {
                (*of, *rows) = (key, Arc::new(new()));
                rows.clone()
            }
            None => {
                let rows = Arc::new(new());
                common.push((place, key, rows.clone()));
                rows
            }
        }
    }

    /// Rows of a change, for the queries that read them.
    pub(super) fn put_common(&self, query: &Arc<CommonQuery>, rows: SharedRows) {
        self.common.lock().push((Arc::as_ptr(query).addr(), Vec::new(), Arc::new(rows)));
    }

    /// What the recursive part of a query reads now.
    pub(super) fn working(&self, table: &Arc<WorkingTable>) -> Option<Arc<WorkingRows>> {
        self.working.lock().iter().find(|(other, _)| Arc::ptr_eq(other, table)).map(|(_, rows)| rows.clone())
    }

    pub(super) fn set_working(&self, table: &Arc<WorkingTable>, rows: Arc<WorkingRows>) {
        let mut working = self.working.lock();
        match working.iter_mut().find(|(other, _)| Arc::ptr_eq(other, table)) {
            Some((_, before)) => *before = rows,
            None => working.push((table.clone(), rows)),
        }
    }
}

impl SubplanResults for Remembered {
    fn row_done(&self) {
        self.row.fetch_add(1, Ordering::Relaxed);
    }

    fn answer(&self, query: &Arc<OuterSubquery>, args: &[Datum]) -> Option<Datum> {
        let key = (place(query), self.key(args, &query.working));
        let answers = self.answers.lock();
        let answer = answers.known.get(&key)?;
        let is_fresh =
            !query.is_volatile || args.is_empty() || answer.row == self.row.load(Ordering::Relaxed);
        is_fresh.then(|| answer.value.clone())
    }

    fn value_sets(&self) -> &ValueSets {
        &self.value_sets
    }
}

/// Runs a sub-query for these values, and remembers what it came to.
pub(crate) async fn run(query: Arc<OuterSubquery>, args: Vec<Datum>, cx: &mut Cx<'_>) -> SqlResult<()> {
    let remembered = cx.remembered()?;
    let mut inner = Cx { outer: &args, instead: &[], ..cx.part() };
    let value = subquery::value(query.planned(), &mut inner, remembered.watch.as_ref()).await?;
    remembered.remember(&query, &args, value, cx);
    Ok(())
}
