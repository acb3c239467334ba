//! The `enable_*` settings, with which a session steers the planner. As in PostgreSQL, a disabled method is still used where there
//! is no other. `sextant.debug_skip_rewrites` turns off single rewrites, for tests.

use std::collections::BTreeMap;

/// A planning method that a setting can disable.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Method {
    BitmapScan,
    HashJoin,
    IncrementalSort,
    IndexOnlyScan,
    IndexScan,
    NestedLoop,
    PartitionPruning,
    SeqScan,
    Sort,
    TidScan,
}

const SETTINGS: [(Method, &str); 10] = [
    (Method::BitmapScan, "enable_bitmapscan"),
    (Method::HashJoin, "enable_hashjoin"),
    (Method::IncrementalSort, "enable_incremental_sort"),
    (Method::IndexOnlyScan, "enable_indexonlyscan"),
    (Method::IndexScan, "enable_indexscan"),
    (Method::NestedLoop, "enable_nestloop"),
    (Method::PartitionPruning, "enable_partition_pruning"),
    (Method::SeqScan, "enable_seqscan"),
    (Method::Sort, "enable_sort"),
    (Method::TidScan, "enable_tidscan"),
];

/// A rewrite that can be turned off.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Rewrite {
    DecorrelateAggregate,
    DriveSemiJoin,
    HashExists,
    HoistInnerJoins,
    JoinSubquery,
    LimitLookups,
    LimitWindow,
    MinMax,
    ReduceOuterJoins,
    RemoveLeftJoin,
}

/// The disabled methods and rewrites, one bit each.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct PlannerSwitches(u32);

impl PlannerSwitches {
    pub const ALL_ENABLED: PlannerSwitches = PlannerSwitches(0);

    #[must_use]
    pub fn without(self, method: Method) -> PlannerSwitches {
        PlannerSwitches(self.0 | 1 << method as u32)
    }

    #[inline]
    pub fn allows_method(self, method: Method) -> bool {
        self.0 & 1 << method as u32 == 0
    }

    #[inline]
    pub fn allows_rewrite(self, rewrite: Rewrite) -> bool {
        self.0 & rewrite.bit() == 0
    }

    pub(crate) fn from_settings(settings: &BTreeMap<String, String>) -> PlannerSwitches {
        let disabled =
            SETTINGS.iter().filter(|(_, name)| settings.get(*name).is_some_and(|value| value == "off"));
        let skipped = settings.get("sextant.debug_skip_rewrites").and_then(|list| Rewrite::parse_list(list));
        let skipped = skipped.into_iter().flatten().map(Rewrite::bit);
        PlannerSwitches(
            disabled.map(|(method, _)| 1 << *method as u32).chain(skipped).fold(0, |all, bit| all | bit),
        )
    }
}

impl Rewrite {
    /// Every rewrite with its name.
    pub const ALL: [(Rewrite, &str); 10] = [
        (Rewrite::DecorrelateAggregate, "decorrelate_aggregate"),
        (Rewrite::DriveSemiJoin, "drive_semi_join"),
        (Rewrite::HashExists, "hash_exists"),
        (Rewrite::HoistInnerJoins, "hoist_inner_joins"),
        (Rewrite::JoinSubquery, "join_subquery"),
        (Rewrite::LimitLookups, "limit_lookups"),
        (Rewrite::LimitWindow, "limit_window"),
        (Rewrite::MinMax, "min_max"),
        (Rewrite::ReduceOuterJoins, "reduce_outer_joins"),
        (Rewrite::RemoveLeftJoin, "remove_left_join"),
    ];

    /// Parses names that are separated by commas. Returns `None` if one is unknown.
    pub fn parse_list(list: &str) -> Option<Vec<Rewrite>> {
        let names = list.split(',').map(str::trim).filter(|name| !name.is_empty());
        names
            .map(|name| Rewrite::ALL.iter().find(|(_, own)| *own == name).map(|(rewrite, _)| *rewrite))
            .collect()
    }

    #[inline]
    fn bit(self) -> u32 {
        1 << (SETTINGS.len() as u32 + self as u32)
    }
}
