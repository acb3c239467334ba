//! Page cache statistics, available as [`PoolStats`] and as Prometheus metrics. Hits are counted per thread and misses per shard,
//! and both are summed on demand, which keeps lookups cheap.

use std::sync::{Arc, LazyLock, Weak};

use prometheus::core::{Collector, Desc};
use prometheus::proto::MetricFamily;
use prometheus::{IntCounter, IntGauge};
use sextant_resources::sync::Mutex;

use super::BufferPool;

/// The cumulative counters and current size of one page cache.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct PoolStats {
    /// The number of lookups that found their page in the cache.
    pub hits: u64,
    /// The number of lookups that did not find their page in the cache.
    pub misses: u64,
    /// The number of pages evicted to make room.
    pub evictions: u64,
    /// The number of times that a page could not be evicted because it had changes above the VDL.
    pub undurable_skips: u64,
    /// The number of times that a fetch had to wait for a frame.
    pub full_waits: u64,
    /// The number of times that a mini-transaction released its latches because another latch was not available in time.
    pub contended: u64,
    /// The number of misses on recently evicted pages, which a larger cache would have avoided.
    pub came_back: u64,
    /// The number of frames in the cache.
    pub frames: u64,
    /// The number of frames that hold a page.
    pub frames_used: u64,
}

/// Sums the statistics of all pools in this process for each Prometheus scrape.
struct PoolCollector {
    pools: Arc<Mutex<Vec<Weak<BufferPool>>>>,
    descs: Vec<Desc>,
}

static POOLS: LazyLock<Arc<Mutex<Vec<Weak<BufferPool>>>>> = LazyLock::new(|| {
    let pools = Arc::new(Mutex::new(Vec::new()));
    let descs = families(&PoolStats::default())
        .iter()
        .map(|m| match m {
            Figure::Counter(c, _) => c.desc().into_iter().cloned().collect::<Vec<_>>(),
            Figure::Gauge(g, _) => g.desc().into_iter().cloned().collect(),
        })
        .collect::<Vec<_>>()
        .concat();
    let collector = PoolCollector { pools: Arc::clone(&pools), descs };
    if let Err(error) = prometheus::register(Box::new(collector)) {
        tracing::warn!(%error, "page cache metrics are not exported");
    }
    pools
});

enum Figure {
    Counter(IntCounter, u64),
    Gauge(IntGauge, u64),
}

fn families(stats: &PoolStats) -> Vec<Figure> {
    let counters = [
        ("hits_total", "Page look-ups that found the page cached", stats.hits),
        ("misses_total", "Page look-ups that did not find the page cached", stats.misses),
        ("evictions_total", "Pages dropped from the cache to make room", stats.evictions),
        (
            "undurable_skips_total",
            "Times a page stayed in the cache only because its changes were not durable yet",
            stats.undurable_skips,
        ),
        (
            "full_waits_total",
            "Times a page read waited for a frame of the cache to become free",
            stats.full_waits,
        ),
        (
            "latch_retries_total",
            "Times a mini-transaction restarted because it could not acquire a latch in time",
            stats.contended,
        ),
        (
            "came_back_total",
            "Pages read again soon after eviction; a larger cache would have kept them",
            stats.came_back,
        ),
    ];
    let gauges = [
        ("frames", "Frames of the page cache, 8 KiB each", stats.frames),
        ("frames_used", "Frames that hold a page", stats.frames_used),
    ];
    let name = |part: &str| format!("sextant_cache_{part}");
    let counters = counters
        .into_iter()
        .filter_map(|(n, help, v)| IntCounter::new(name(n), help).ok().map(|c| Figure::Counter(c, v)));
    let gauges = gauges
        .into_iter()
        .filter_map(|(n, help, v)| IntGauge::new(name(n), help).ok().map(|g| Figure::Gauge(g, v)));
    counters.chain(gauges).collect()
}

impl Collector for PoolCollector {
    fn desc(&self) -> Vec<&Desc> {
        self.descs.iter().collect()
    }

    fn collect(&self) -> Vec<MetricFamily> {
        let mut total = PoolStats::default();
        for pool in self.pools.lock().iter().filter_map(Weak::upgrade) {
            total.add(&pool.stats());
        }
        let collect = |figure: Figure| match figure {
            Figure::Counter(counter, value) => {
                counter.inc_by(value);
                counter.collect()
            }
            Figure::Gauge(gauge, value) => {
                gauge.set(i64::try_from(value).unwrap_or(i64::MAX));
                gauge.collect()
            }
        };
        families(&total).into_iter().flat_map(collect).collect()
    }
}

impl PoolStats {
    fn add(&mut self, other: &PoolStats) {
        self.hits += other.hits;
        self.misses += other.misses;
        self.evictions += other.evictions;
        self.undurable_skips += other.undurable_skips;
        self.full_waits += other.full_waits;
        self.contended += other.contended;
        self.came_back += other.came_back;
        self.frames += other.frames;
        self.frames_used += other.frames_used;
    }
}

/// Exports the metrics of `pool` for as long as the pool exists.
pub(super) fn watch(pool: &Arc<BufferPool>) {
    let mut pools = POOLS.lock();
    pools.retain(|p| p.strong_count() > 0);
    pools.push(Arc::downgrade(pool));
}
