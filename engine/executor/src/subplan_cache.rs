//! A running statement's cache of correlated subquery results by argument values, of CTE rows, and of the working tables of
//! recursive CTEs.
//!
//! Subquery results may use up to `work_mem`. Beyond that they are evicted, except those without arguments.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::{Arc, OnceLock};

use foldhash::fast::RandomState;
use sextant_expr::rel::{CorrelatedSubquery, Cte, SubqueryKind, WorkingTable};
use sextant_expr::{HashedInListCache, SubplanResults, encode_values};
use sextant_planner::{Instrumentation, PlannedSubquery, SubqueryPlans};
use sextant_resources::sync::Mutex;
use sextant_tables::spill::Budget;
use sextant_values::{Datum, SqlResult};

use super::recursive::WorkingRows;
use super::spill::budget;
use super::{ExecCx, OpenedTables, subquery};
use crate::cte::CteRows;
use crate::hashed_exists::ExistsSets;
use crate::modify::self_modified::ModifiedRows;
use crate::rescan::RepeatedTree;

/// The memory overhead of a cached result, in bytes.
const OVERHEAD: usize = 120;

/// A cached CTE: the memory address that identifies it, its encoded arguments and its rows.
type CommonRows = (usize, Vec<u8>, Arc<CteRows>);

/// The subquery and CTE results cached during one execution of a statement.
#[derive(Default)]
pub struct SubplanCache {
    answers: Mutex<Answers>,
    /// The plans of the statement's uncorrelated subqueries.
    pub(crate) uncorrelated: OnceLock<Arc<[PlannedSubquery]>>,
    /// The rows of each CTE, for the arguments with which it last ran.
    cte_rows: Mutex<Vec<CommonRows>>,
    /// The addresses of the CTEs of which a scan has started.
    scanned_ctes: Mutex<BTreeSet<usize>>,
    working: Mutex<Vec<(Arc<WorkingTable>, Arc<WorkingRows>)>>,
    /// Cached lookup sets for lists of values.
    value_sets: HashedInListCache,
    exists_sets: ExistsSets,
    /// The trees of the correlated subqueries that are not running, by the IDs of their plans.
    idle_trees: Mutex<BTreeMap<usize, RepeatedTree>>,
    /// The rows that the statement has changed, if it may encounter a row twice.
    pub(crate) modified_rows: ModifiedRows,
    opened_tables: OpenedTables,
    /// The instrumentation, under EXPLAIN ANALYZE.
    pub(super) watch: Option<Instrumentation>,
}

/// Cached subquery results, keyed by the subquery's address and its encoded arguments.
#[derive(Default)]
struct Answers {
    known: HashMap<(usize, Vec<u8>), Answer, RandomState>,
    budget: Option<Budget>,
    /// The latest row of each volatile subquery whose fields are read separately.
    shared_rows: Vec<SharedRow>,
}

struct Answer {
    value: Datum,
    bytes: usize,
}

/// One result of a volatile subquery, as in `SET (a, b) = (SELECT ...)`.
struct SharedRow {
    key: (usize, Vec<u8>),
    value: Datum,
    /// The fields that have been read. A second read of one belongs to the next outer row.
    read: Vec<usize>,
}

fn place(query: &Arc<CorrelatedSubquery>) -> usize {
    Arc::as_ptr(query).addr()
}

impl SubplanCache {
    /// Returns the partitions and child tables that the statement has opened for writing.
    pub fn opened_tables(&self) -> &OpenedTables {
        &self.opened_tables
    }

    /// Creates a cache whose subqueries are instrumented for EXPLAIN ANALYZE.
    pub fn instrumented(watch: &Instrumentation) -> SubplanCache {
        SubplanCache { watch: Some(watch.clone()), ..SubplanCache::default() }
    }

    pub(crate) fn uncorrelated(&self) -> &[PlannedSubquery] {
        self.uncorrelated.get().map_or(&[], |all| &all[..])
    }

    fn remember(
        &self,
        query: &Arc<CorrelatedSubquery>,
        (args, field): (&[Datum], Option<usize>),
        value: Datum,
        cx: &ExecCx<'_>,
    ) {
        let key = (place(query), self.key(args, &query.outer_working_tables));
        let mut answers = self.answers.lock();
        let Answers { known, budget: held, shared_rows } = &mut *answers;
        if query.is_volatile && !args.is_empty() {
            shared_rows.retain(|row| row.key.0 != key.0);
            shared_rows.extend(field.map(|field| SharedRow { key, value, read: vec![field] }));
            return;
        }
        let held = held.get_or_insert_with(|| budget(cx));
        if held.is_full() {
            known.retain(|(_, args), answer| {
                if !args.is_empty() {
                    held.release(answer.bytes);
                }
                args.is_empty()
            });
        }
        let bytes = OVERHEAD + key.1.len() + value.heap_bytes();
        held.charge(bytes);
        if let Some(before) = known.insert(key, Answer { value, bytes }) {
            held.release(before.bytes);
        }
    }

    /// Builds a cache key from the argument values and the ids of the current working tables.
    fn key(&self, args: &[Datum], working: &[Arc<WorkingTable>]) -> Vec<u8> {
        let mut key = encode_values(args);
        for table in working {
            let number = self.working(table).map_or(0, |rows| rows.number);
            key.extend(number.to_le_bytes());
        }
        key
    }

    /// Exchanges `tree` with the idle tree of a correlated subquery.
    pub(crate) fn swap_tree(&self, subquery: &PlannedSubquery, tree: &mut RepeatedTree) {
        std::mem::swap(self.idle_trees.lock().entry(subquery.node_id()).or_default(), tree);
    }

    /// Whether any CTE has started to run.
    pub(crate) fn has_cte_rows(&self) -> bool {
        !self.cte_rows.lock().is_empty()
    }

    /// Records the start of a scan of a CTE, and returns whether it is the first.
    pub(super) fn is_first_scan_of(&self, query: &Arc<Cte>) -> bool {
        self.scanned_ctes.lock().insert(Arc::as_ptr(query).addr())
    }

    /// Returns the cached rows of a CTE for these arguments. Calls `new` if the CTE has not run, or with the rows of its last
    /// run if that had other arguments.
    pub(super) fn cte_rows(
        &self,
        query: &Arc<Cte>,
        args: &[Datum],
        new: impl FnOnce(Option<&CteRows>) -> CteRows,
    ) -> Arc<CteRows> {
        let place = Arc::as_ptr(query).addr();
        let key = self.key(args, &query.outer_working_tables);
        let mut common = self.cte_rows.lock();
        match common.iter_mut().find(|(other, ..)| *other == place) {
            Some((_, of, rows)) if *of == key => rows.clone(),
            Some((_, of, rows)) => {
                (*of, *rows) = (key, Arc::new(new(Some(&**rows))));
                rows.clone()
            }
            None => {
                let rows = Arc::new(new(None));
                common.push((place, key, rows.clone()));
                rows
            }
        }
    }

    /// Stores the RETURNING rows of a data-modifying CTE for its readers.
    pub(super) fn put_cte_rows(&self, query: &Arc<Cte>, rows: CteRows) {
        self.cte_rows.lock().push((Arc::as_ptr(query).addr(), Vec::new(), Arc::new(rows)));
    }

    /// Returns the current working table of a recursive CTE.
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

impl SubplanResults for SubplanCache {
    fn answer(&self, query: &Arc<CorrelatedSubquery>, args: &[Datum], field: Option<usize>) -> Option<Datum> {
        let key = (place(query), self.key(args, &query.outer_working_tables));
        let mut answers = self.answers.lock();
        if !query.is_volatile || args.is_empty() {
            return answers.known.get(&key).map(|answer| answer.value.clone());
        }
        let field = field?;
        let row = answers.shared_rows.iter_mut().find(|row| row.key == key && !row.read.contains(&field))?;
        row.read.push(field);
        Some(row.value.clone())
    }

    fn value_sets(&self) -> &HashedInListCache {
        &self.value_sets
    }
}

/// Runs a correlated subquery with these arguments and caches its result.
pub(crate) async fn run(
    query: Arc<CorrelatedSubquery>,
    args: Vec<Datum>,
    field: Option<usize>,
    cx: &mut ExecCx<'_>,
) -> SqlResult<Datum> {
    let (remembered, planned) = (cx.subplan_cache()?, sextant_resources::interruptible(|| query.planned())?);
    let mut inner = ExecCx { outer_values: &args, epq_rows: &[], ..cx.reborrow() };
    let watch = remembered.watch.as_ref();
    let hashed = match planned.kind {
        SubqueryKind::Exists => remembered.exists_sets.answer(&query, &mut inner, watch).await.transpose(),
        _ => None,
    };
    let is_separate_test = planned.kind == SubqueryKind::Exists && hashed.is_none();
    let value = match hashed {
        Some(exists) => exists.map(Datum::Bool),
        None => subquery::value(planned, &mut inner, watch, Some(remembered)).await,
    }?;
    if is_separate_test && !value.is_true() {
        remembered.exists_sets.count_miss(&query);
    }
    remembered.remember(&query, (&args, field), value.clone(), cx);
    Ok(value)
}
