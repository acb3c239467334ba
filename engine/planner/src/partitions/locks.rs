//! Collects the scans of partitioned tables while a statement is bound and planned, to tell which partitions it must lock.
//!
//! Invariant: every plan that the statement may run is built before [`PartitionRecorder::finish`] returns, except those of single
//! partitions and of rechecks, which read no further table.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::marker::PhantomData;
use std::sync::{Arc, Weak};

use sextant_expr::rel::{CorrelatedSubquery, Cte, Rel, SubqueryKind};
use sextant_session::session::debug_switches::RewriteMode;
use sextant_tables::txn::TableLock;
use sextant_values::Datum;

use super::PartitionPruning;
use super::template::table_node;
use crate::{CtePlan, SubqueryPlans};

/// A scan is compared with this many earlier ones, because alternative plans repeat their scans.
const COMPARED_SCANS: usize = 8;

thread_local! {
    static RECORDED: RefCell<Option<Recorded>> = const { RefCell::new(None) };
}

#[derive(Default)]
struct Recorded {
    /// The strongest lock of each scanned table.
    modes: BTreeMap<u32, TableLock>,
    scans: Vec<(Arc<PartitionPruning>, TableLock)>,
    subqueries: Vec<Weak<CorrelatedSubquery>>,
    ctes: Vec<Weak<Cte>>,
}

fn with_recorded<T>(f: impl FnOnce(&mut Recorded) -> T) -> Option<T> {
    RECORDED.with_borrow_mut(|recorded| recorded.as_mut().map(f))
}

pub(super) fn record_scan(pruning: &Arc<PartitionPruning>) {
    with_recorded(|recorded| {
        let mode = match table_node(&pruning.scan.template) {
            Rel::Table { locking: None, with_id: false, .. } => None,
            _ => recorded.modes.get(&pruning.of.parent_table.oid).copied(),
        };
        let mode = mode.unwrap_or(TableLock::AccessShare);
        let is_known = recorded.scans.iter().rev().take(COMPARED_SCANS).any(|(other, lock)| {
            *lock == mode
                && Arc::ptr_eq(&other.of, &pruning.of)
                && other.scan.filters() == pruning.scan.filters()
        });
        if !is_known {
            recorded.scans.push((pruning.clone(), mode));
        }
    });
}

/// Records the scans of the current thread. Like a `LookupRecorder`, it cannot be held across an `await`.
pub struct PartitionRecorder {
    outer: Option<Recorded>,
    thread: PhantomData<*const ()>,
}

impl PartitionRecorder {
    #[must_use]
    pub fn start() -> PartitionRecorder {
        PartitionRecorder { outer: RECORDED.replace(Some(Recorded::default())), thread: PhantomData }
    }

    /// Notes a bound scan of a partitioned table. Returns false if nothing records it, so that all partitions must be locked.
    pub fn note_table(oid: u32, lock: TableLock) -> bool {
        with_recorded(|recorded| {
            let mode = recorded.modes.entry(oid).or_insert(lock);
            if lock > *mode {
                *mode = lock;
            }
        })
        .is_some()
    }

    /// Notes a subquery, which is otherwise planned on first use.
    pub fn note_subquery(query: CorrelatedSubquery) -> Arc<CorrelatedSubquery> {
        let query = Arc::new(query);
        with_recorded(|recorded| recorded.subqueries.push(Arc::downgrade(&query)));
        query
    }

    /// Notes a CTE, which is otherwise planned on first use.
    pub fn note_cte(cte: Cte) -> Arc<Cte> {
        let cte = Arc::new(cte);
        with_recorded(|recorded| recorded.ctes.push(Arc::downgrade(&cte)));
        cte
    }

    pub fn has_partitioned_table(&self) -> bool {
        with_recorded(|recorded| !recorded.modes.is_empty()) == Some(true)
    }

    /// Plans the subqueries and CTEs that the statement's plans still refer to. Returns `None` if it scans no partitioned table.
    #[must_use]
    pub fn finish(self) -> Option<PartitionLocks> {
        if !self.has_partitioned_table() {
            return None;
        }
        let ctes = with_recorded(|recorded| std::mem::take(&mut recorded.ctes))?;
        for cte in ctes.iter().filter_map(Weak::upgrade) {
            if !cte.changes_rows && (cte.inlined().is_none() || !matches!(cte.rewrites, RewriteMode::On(_))) {
                cte.plan();
            }
        }
        while let Some(query) = with_recorded(|recorded| recorded.subqueries.pop())? {
            let Some(query) = query.upgrade() else { continue };
            let plan = query.planned().plan();
            if query.bound_subquery.kind == SubqueryKind::Exists {
                crate::plan_hashed_exists(query.bound_subquery.rel.clone(), plan, query.rewrites);
            }
        }
        with_recorded(|recorded| PartitionLocks(std::mem::take(&mut recorded.scans)))
    }
}

impl Drop for PartitionRecorder {
    fn drop(&mut self) {
        RECORDED.set(self.outer.take());
    }
}

/// The scans of partitioned tables in a statement.
#[derive(Debug)]
pub struct PartitionLocks(Vec<(Arc<PartitionPruning>, TableLock)>);

impl PartitionLocks {
    /// Returns the partitions that an execution with these parameters may read, each after its parent.
    pub fn for_parameters(&self, params: &[Datum]) -> Vec<(u32, TableLock)> {
        let mut locks = Vec::new();
        for (pruning, mode) in &self.0 {
            pruning.for_each_locked(params, &mut |oid| locks.push((oid, *mode)));
        }
        locks
    }
}
