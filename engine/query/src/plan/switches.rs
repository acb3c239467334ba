//! The `enable_*` settings, with which a session steers the planner. As in PostgreSQL, a disabled method is still used where there
//! is no other.

use std::cell::Cell;
use std::collections::BTreeMap;

/// A planning method that a setting can disable.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Method {
    BitmapScan,
    HashJoin,
    IncrementalSort,
    IndexScan,
    NestedLoop,
    PartitionPruning,
    SeqScan,
    Sort,
    TidScan,
}

const SETTINGS: [(Method, &str); 9] = [
    (Method::BitmapScan, "enable_bitmapscan"),
    (Method::HashJoin, "enable_hashjoin"),
    (Method::IncrementalSort, "enable_incremental_sort"),
    (Method::IndexScan, "enable_indexscan"),
    (Method::NestedLoop, "enable_nestloop"),
    (Method::PartitionPruning, "enable_partition_pruning"),
    (Method::SeqScan, "enable_seqscan"),
    (Method::Sort, "enable_sort"),
    (Method::TidScan, "enable_tidscan"),
];

/// The set of disabled methods.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct PlannerSwitches(u16);

thread_local! {
    /// The switches of the plan that this thread is building. Planning never yields.
    static CURRENT: Cell<PlannerSwitches> = const { Cell::new(PlannerSwitches(0)) };
}

impl PlannerSwitches {
    pub(crate) fn from_settings(settings: &BTreeMap<String, String>) -> PlannerSwitches {
        let disabled =
            SETTINGS.iter().filter(|(_, name)| settings.get(*name).is_some_and(|value| value == "off"));
        PlannerSwitches(disabled.map(|(method, _)| 1 << *method as u16).sum())
    }

    /// Runs `plan` with these switches.
    pub(super) fn apply<T>(self, plan: impl FnOnce() -> T) -> T {
        /// Restores the switches of an enclosing plan, also if planning is interrupted.
        struct Restore(PlannerSwitches);
        impl Drop for Restore {
            fn drop(&mut self) {
                CURRENT.set(self.0);
            }
        }
        let _restore = Restore(CURRENT.replace(self));
        plan()
    }
}

impl Method {
    pub(super) fn is_enabled(self) -> bool {
        CURRENT.get().0 & 1 << self as u16 == 0
    }
}
