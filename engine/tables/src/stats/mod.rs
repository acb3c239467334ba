//! The cumulative statistics that `pg_stat_*` shows, and the progress of long statements.
//!
//! Counters live in the memory of one engine, and start at zero with it. A relation's counters are found by its OID, so they outlast
//! TRUNCATE. When the last handle of a table is dropped, they remain in the totals of its database.

mod index_cache;
pub mod progress;
pub mod rewrite;

use std::sync::atomic::AtomicI64;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Weak};

use foldhash::HashMap;
use sextant_resources::sync::{Mutex, RwLock};
use sextant_values::now_micros;

use crate::stripes::Counters;

const RELATION_COUNTERS: usize = RelationCounter::LastAutoVacuum as usize + 1;
const DATABASE_COUNTERS: usize = DatabaseCounter::IdleInTransactionMicros as usize + 1;

/// A statistic of a table or index.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RelationCounter {
    Scans,
    /// The rows that sequential scans have returned, or the entries that index scans have.
    RowsRead,
    /// The visible rows that were looked up through the index, or through the row ids from several indexes of the table.
    RowsFetched,
    Inserted,
    Updated,
    Deleted,
    InsertedSinceVacuum,
    /// The accesses to leaf pages that were in the cache.
    BlocksHit,
    /// The accesses to leaf pages that came from storage.
    BlocksRead,
    Vacuums,
    AutoVacuums,
    Analyzes,
    AutoAnalyzes,
    /// The time of the last ANALYZE of a partitioned table.
    LastPartitionedAnalyze,
    /// The time of the last VACUUM in microseconds since 2000-01-01 UTC, or 0.
    LastVacuum,
    /// The time of the last purge.
    LastAutoVacuum,
}

/// A statistic of a database that belongs to no relation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DatabaseCounter {
    Commits,
    Rollbacks,
    Deadlocks,
    /// The statements on a replica that were cancelled by a conflict with recovery.
    Conflicts,
    TempFiles,
    TempBytes,
    Sessions,
    ActiveMicros,
    IdleMicros,
    IdleInTransactionMicros,
}

/// The counters of one table or index.
#[derive(Debug, Default)]
pub struct RelationStats(Counters<RELATION_COUNTERS>, LastScan);

/// The time of the last scan, in microseconds since 2000-01-01 UTC. The coarse clock is cheap enough for every index lookup, and its few
/// ticks let concurrent scans share the cache line.
#[derive(Debug, Default)]
struct LastScan(AtomicI64);

impl LastScan {
    fn set_to_now(&self) {
        const SECONDS_BEFORE_2000: i64 = 946_684_800;
        let now = rustix::time::clock_gettime(rustix::time::ClockId::RealtimeCoarse);
        let now = (now.tv_sec - SECONDS_BEFORE_2000) * 1_000_000 + now.tv_nsec / 1000;
        if self.0.load(Relaxed) != now {
            self.0.store(now, Relaxed);
        }
    }
}

impl RelationStats {
    #[inline]
    pub fn add(&self, counter: RelationCounter, count: u64) {
        self.0.add(counter as usize, count);
        if counter == RelationCounter::Scans {
            self.1.set_to_now();
        }
    }

    /// Returns the time of the last scan in microseconds since 2000-01-01 UTC, or 0.
    #[must_use]
    pub fn last_scan(&self) -> i64 {
        self.1.0.load(Relaxed)
    }

    #[must_use]
    pub fn get(&self, counter: RelationCounter) -> u64 {
        self.0.get(counter as usize)
    }

    pub(crate) fn set(&self, counter: RelationCounter, value: u64) {
        self.0.set(counter as usize, value);
    }

    #[inline]
    pub(crate) fn count_block(&self, was_cached: bool) {
        self.add(if was_cached { RelationCounter::BlocksHit } else { RelationCounter::BlocksRead }, 1);
    }

    fn add_all(&self, other: &RelationStats) {
        (0..RELATION_COUNTERS).for_each(|counter| self.0.add(counter, other.0.get(counter)));
    }

    pub fn reset(&self) {
        self.0.reset();
        self.1.0.store(0, Relaxed);
    }
}

/// The counters of a table and of its indexes.
#[derive(Debug)]
pub struct TableStats {
    pub table: RelationStats,
    indexes: RwLock<Vec<(u32, Arc<RelationStats>)>>,
    index_list: index_cache::ListVersion,
    /// The totals of the database's dropped tables.
    dropped: Arc<RelationStats>,
    rewrite: Mutex<Option<rewrite::RewriteProgress>>,
}

impl TableStats {
    /// Returns the counters of an index of the table.
    #[must_use]
    pub fn index(&self, oid: u32) -> Arc<RelationStats> {
        let find = |all: &[(u32, Arc<RelationStats>)]| {
            all.iter().rfind(|(own, _)| *own == oid).map(|(_, stats)| stats.clone())
        };
        if let Some(stats) = find(&self.indexes.read()) {
            return stats;
        }
        let mut all = self.indexes.write();
        find(&all).unwrap_or_else(|| {
            let stats = Arc::<RelationStats>::default();
            all.push((oid, stats.clone()));
            stats
        })
    }

    /// Moves the counters of dropped indexes to the totals of the database.
    pub(crate) fn forget_indexes(&self, is_dropped: impl Fn(u32) -> bool) {
        for (_, stats) in self.indexes.write().extract_if(.., |(oid, _)| is_dropped(*oid)) {
            self.index_list.renew();
            self.dropped.add_all(&stats);
        }
    }

    fn add_to(&self, totals: &RelationStats) {
        totals.add_all(&self.table);
        self.indexes.read().iter().for_each(|(_, index)| totals.add_all(index));
    }

    /// Records an ANALYZE of a partitioned table.
    pub fn record_partitioned_analyze(&self) {
        self.table.add(RelationCounter::Analyzes, 1);
        self.table.set(RelationCounter::LastPartitionedAnalyze, now_micros().cast_unsigned());
    }

    /// Takes back the count of insertions that only copied existing rows.
    pub fn discount_copied_rows(&self, count: u64) {
        for counter in [RelationCounter::Inserted, RelationCounter::InsertedSinceVacuum] {
            // The counter may have been reset in between.
            let before = self.table.0.take(counter as usize);
            self.table.add(counter, before.saturating_sub(count));
        }
    }

    /// Records a finished VACUUM, or a finished batch of purge.
    pub fn record_vacuum(&self, is_automatic: bool) {
        use RelationCounter as C;
        let (count, last) =
            if is_automatic { (C::AutoVacuums, C::LastAutoVacuum) } else { (C::Vacuums, C::LastVacuum) };
        self.table.add(count, 1);
        self.table.set(last, now_micros().cast_unsigned());
        self.table.set(C::InsertedSinceVacuum, 0);
    }
}

impl Drop for TableStats {
    fn drop(&mut self) {
        self.add_to(&self.dropped);
    }
}

/// The counters of one database and its relations.
#[derive(Debug, Default)]
pub struct DatabaseStats {
    counters: Counters<DATABASE_COUNTERS>,
    tables: Mutex<HashMap<u32, Weak<TableStats>>>,
    dropped: Arc<RelationStats>,
    reset_at: AtomicI64,
}

impl DatabaseStats {
    pub(crate) fn new() -> Arc<DatabaseStats> {
        Arc::new(DatabaseStats { reset_at: now_micros().into(), ..DatabaseStats::default() })
    }

    #[inline]
    pub fn add(&self, counter: DatabaseCounter, count: u64) {
        self.counters.add(counter as usize, count);
    }

    #[must_use]
    pub fn get(&self, counter: DatabaseCounter) -> u64 {
        self.counters.get(counter as usize)
    }

    /// Returns the time since which the counters count, in microseconds since 2000-01-01 UTC.
    #[must_use]
    pub fn reset_at(&self) -> i64 {
        self.reset_at.load(Relaxed)
    }

    pub(crate) fn table(&self, oid: u32) -> Arc<TableStats> {
        let mut tables = self.tables.lock();
        if let Some(stats) = tables.get(&oid).and_then(Weak::upgrade) {
            return stats;
        }
        // The entries of dropped tables are removed whenever the map would have to grow.
        if tables.len() == tables.capacity() {
            tables.retain(|_, stats| stats.strong_count() > 0);
            let live = tables.len();
            tables.reserve(live);
        }
        let (table, indexes, rewrite) = Default::default();
        let (index_list, dropped) = (index_cache::ListVersion::unused(), self.dropped.clone());
        let stats = Arc::new(TableStats { table, indexes, index_list, dropped, rewrite });
        tables.insert(oid, Arc::downgrade(&stats));
        stats
    }

    fn live_tables(&self) -> Vec<Arc<TableStats>> {
        self.tables.lock().values().filter_map(Weak::upgrade).collect()
    }

    /// Returns the sums over all tables and indexes, including dropped ones.
    #[must_use]
    pub fn relation_totals(&self) -> RelationStats {
        let (totals, tables) = (RelationStats::default(), self.live_tables());
        totals.add_all(&self.dropped);
        tables.iter().for_each(|table| table.add_to(&totals));
        totals
    }

    /// Sets the counters of a table or index to zero. The totals of the database keep what they had counted.
    pub fn reset_relation(&self, stats: &RelationStats) {
        self.dropped.add_all(stats);
        stats.reset();
    }

    /// Sets all counters to zero.
    pub fn reset(&self) {
        self.counters.reset();
        self.dropped.reset();
        for stats in self.live_tables() {
            stats.table.reset();
            stats.indexes.read().iter().for_each(|(_, index)| index.reset());
        }
        self.reset_at.store(now_micros(), Relaxed);
    }
}
