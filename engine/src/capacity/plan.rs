//! The autoscaling policy, which does no I/O. It receives the resource usage once a second and returns the
//! changes to make, with reasons.
//!
//! | | grows immediately when | shrinks by an eighth per minute when |
//! | --- | --- | --- |
//! | page cache | recently evicted pages are read again | fewer pages were used in the last minute |
//! | processors | most of the allowance is used | less was used in every second of the last minute |
//!
//! Invariants: sizes stay within their bounds and never shrink below the usage of the last minute.

use std::ops::RangeInclusive;
use std::time::Duration;

/// The cache grows when this many recently evicted pages are read again per second. Below that rate, the reads cost less than the
/// extra memory would.
const CAME_BACK: u64 = 32;
/// The CPU allowance grows when the engine uses this fraction of it.
const BUSY: f64 = 0.8;
/// The CPU allowance also grows when, on average, this many session threads are waiting to run. On a shared
/// host, an engine can be throttled even though it uses little CPU.
const WAITING: f64 = 0.1;
/// The minimum interval between two scale-down steps.
const CALM: Duration = Duration::from_secs(60);
/// A scale-down step removes `1 / PART` of the current size.
const PART: usize = 8;

/// An engine's cache size and CPU allowance.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Size {
    pub(crate) cache_bytes: usize,
    pub(crate) processors: f64,
}

/// The configured limits of the cache size and the CPU allowance.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Bounds {
    pub(crate) cache_bytes: RangeInclusive<usize>,
    pub(crate) processors: RangeInclusive<f64>,
}

/// The resource usage since the last sample.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct ResourceUsage {
    /// The average number of CPUs in use.
    pub(crate) processors: f64,
    /// The average number of session threads waiting for their turn to run.
    pub(crate) waiting: f64,
    /// The bytes of pages that were read again shortly after their eviction.
    pub(crate) reread_bytes: u64,
}

/// One scaling decision.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Step {
    pub(crate) what: ScaledResource,
    pub(crate) to: Size,
    /// The reason, for the log.
    pub(crate) why: String,
}

/// The resource that a [`Step`] changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ScaledResource {
    Cache,
    Processors,
}

/// The state of the autoscaling policy.
#[derive(Debug)]
pub(crate) struct Plan {
    bounds: Bounds,
    current_size: Size,
    /// The minimum cache size and CPU allowance, taken from the writer because this engine may replace it.
    least: Size,
    /// When the cache size and the CPU allowance last changed, in that order.
    changed: [Duration; 2],
    /// The peak one-second CPU usage since the allowance last changed.
    busiest: f64,
}

const PAGE: u64 = sextant_redo::PAGE_SIZE as u64;

impl Bounds {
    fn clamp(&self, size: Size) -> Size {
        Size {
            cache_bytes: size.cache_bytes.clamp(*self.cache_bytes.start(), *self.cache_bytes.end()),
            processors: size.processors.clamp(*self.processors.start(), *self.processors.end()),
        }
    }

    /// Whether the bounds leave no room for scaling.
    pub(crate) fn is_fixed(&self) -> bool {
        self.cache_bytes.start() == self.cache_bytes.end() && self.processors.start() == self.processors.end()
    }
}

impl Plan {
    /// Creates a plan that starts at the minimum size.
    pub(crate) fn new(bounds: Bounds) -> Plan {
        let now = Size { cache_bytes: *bounds.cache_bytes.start(), processors: *bounds.processors.start() };
        Plan { bounds, current_size: now, least: now, changed: [Duration::ZERO; 2], busiest: 0.0 }
    }

    /// Returns the current size.
    pub(crate) fn current_size(&self) -> Size {
        self.current_size
    }

    /// Sets the minimum cache size and CPU allowance to the writer's, because this engine may replace it.
    pub(crate) fn follow(&mut self, other: Size) {
        self.least = self.bounds.clamp(other);
    }

    /// Grows the planned cache size to hold `bytes` of prewarmed pages.
    pub(crate) fn make_room(&mut self, bytes: usize) {
        let wanted = Size { cache_bytes: bytes.max(self.current_size.cache_bytes), ..self.current_size };
        self.current_size = self.bounds.clamp(wanted);
    }

    /// Returns the scaling steps to take at `now`. `used_lately` returns the bytes of pages accessed since its previous call, and
    /// is called at most once a minute.
    pub(crate) fn look(
        &mut self,
        now: Duration,
        used: ResourceUsage,
        used_lately: impl FnOnce() -> usize,
    ) -> Vec<Step> {
        let mut steps = Vec::new();
        self.busiest = self.busiest.max(used.processors);
        let cache = self.cache(now, used, used_lately);
        steps.extend(cache.and_then(|(bytes, why)| {
            self.go(ScaledResource::Cache, now, Size { cache_bytes: bytes, ..self.current_size }, why)
        }));
        let processors = self.processors(now, used);
        steps.extend(processors.and_then(|(processors, why)| {
            self.busiest = 0.0;
            self.go(ScaledResource::Processors, now, Size { processors, ..self.current_size }, why)
        }));
        steps
    }

    fn go(&mut self, what: ScaledResource, now: Duration, to: Size, why: String) -> Option<Step> {
        self.changed[what as usize] = now;
        let to = self.bounds.clamp(to);
        (std::mem::replace(&mut self.current_size, to) != to).then_some(Step { what, to, why })
    }

    fn is_calm(&self, what: ScaledResource, now: Duration) -> bool {
        now.saturating_sub(self.changed[what as usize]) >= CALM
    }

    fn cache(
        &self,
        now: Duration,
        used: ResourceUsage,
        used_lately: impl FnOnce() -> usize,
    ) -> Option<(usize, String)> {
        let bytes = self.current_size.cache_bytes;
        if used.reread_bytes >= CAME_BACK * PAGE && bytes < *self.bounds.cache_bytes.end() {
            let wanted = bytes + bytes.max(2 * used.reread_bytes as usize);
            return Some((
                wanted,
                format!("{} recently evicted pages were read again", used.reread_bytes / PAGE),
            ));
        }
        if bytes < self.least.cache_bytes {
            return Some((self.least.cache_bytes, "matching the writer's cache size".to_owned()));
        }
        let least = self.least.cache_bytes.max(*self.bounds.cache_bytes.start());
        if bytes == least || !self.is_calm(ScaledResource::Cache, now) {
            return None;
        }
        let used = used_lately();
        let less = (bytes - bytes / PART).max(least);
        Some(match used <= less {
            true => (less, format!("{} MiB of pages were used in the last minute", used >> 20)),
            // Keep the size and check again in a minute.
            false => (bytes, String::new()),
        })
    }

    fn processors(&self, now: Duration, used: ResourceUsage) -> Option<(f64, String)> {
        let allowed = self.current_size.processors;
        let is_wanted = used.processors >= BUSY * allowed || used.waiting >= WAITING;
        if is_wanted && allowed < *self.bounds.processors.end() {
            let why = format!(
                "{:.2} processors were used, and {:.2} threads were waiting to run",
                used.processors, used.waiting
            );
            return Some((2.0 * allowed, why));
        }
        if allowed < self.least.processors {
            return Some((self.least.processors, "matching the writer's processor allowance".to_owned()));
        }
        let least = self.least.processors.max(*self.bounds.processors.start());
        if allowed <= least || !self.is_calm(ScaledResource::Processors, now) {
            return None;
        }
        let less = (allowed - allowed / PART as f64).max(least);
        Some(match self.busiest < BUSY * less {
            true => (less, format!("at most {:.2} processors were used in the last minute", self.busiest)),
            false => (allowed, String::new()),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: usize = 1 << 20;

    fn plan() -> Plan {
        Plan::new(Bounds { cache_bytes: 64 * MIB..=1024 * MIB, processors: 0.5..=4.0 })
    }

    fn second(plan: &mut Plan, at: u64, used: ResourceUsage, lately: usize) -> Vec<Step> {
        plan.look(Duration::from_secs(at), used, || lately)
    }

    #[test]
    fn a_load_that_comes_gets_what_it_wants_within_seconds() {
        let mut plan = plan();
        let used = |plan: &Plan| ResourceUsage {
            processors: plan.current_size().processors,
            waiting: 0.0,
            reread_bytes: 3000 * PAGE,
        };
        for at in 1..=4 {
            let used = used(&plan);
            assert!(!second(&mut plan, at, used, 0).is_empty());
        }
        assert_eq!(plan.current_size(), Size { cache_bytes: 1024 * MIB, processors: 4.0 });
        let used = used(&plan);
        assert_eq!(second(&mut plan, 5, used, 0), [], "there is no more");
    }

    #[test]
    fn a_load_that_goes_gives_back_slowly_and_never_what_is_used() {
        let mut plan = plan();
        plan.make_room(1024 * MIB);
        let idle = ResourceUsage::default();
        let mut sizes = vec![plan.current_size().cache_bytes / MIB];
        for at in 1..3600 {
            for step in second(&mut plan, at, idle, 300 * MIB) {
                assert_eq!(step.what, ScaledResource::Cache);
                assert!(step.why.contains("300 MiB"), "{}", step.why);
                sizes.push(step.to.cache_bytes / MIB);
            }
        }
        assert_eq!(sizes[..3], [1024, 896, 784]);
        assert_eq!(sizes.len(), 10, "an hour has sixty minutes, and the last steps are not taken: {sizes:?}");
        assert!((300..350).contains(&sizes[9]), "{sizes:?}");
    }

    #[test]
    fn a_busy_second_keeps_processors_for_a_minute() {
        let mut plan = plan();
        let busy = |processors| ResourceUsage { processors, ..ResourceUsage::default() };
        for at in 1..=3 {
            second(&mut plan, at, busy(4.0), 0);
        }
        assert_eq!(plan.current_size().processors, 4.0);
        for at in 4..3600 {
            let steps = second(&mut plan, at, busy(if at % 30 == 0 { 3.0 } else { 0.0 }), 0);
            assert_eq!(steps, [], "at {at} s");
        }
        assert_eq!(plan.current_size().processors, 4.0);
        for at in 3600..7200 {
            second(&mut plan, at, busy(0.0), 0);
        }
        assert_eq!(plan.current_size().processors, 0.5);
    }

    #[test]
    fn sessions_that_are_held_back_get_more_although_little_is_used() {
        let mut plan = plan();
        for at in 1..=3 {
            second(&mut plan, at, ResourceUsage { processors: 0.1, waiting: 0.5, reread_bytes: 0 }, 0);
        }
        assert_eq!(plan.current_size().processors, 4.0);
    }

    #[test]
    fn an_engine_that_may_take_anothers_place_is_as_large() {
        let mut plan = plan();
        plan.follow(Size { cache_bytes: 512 * MIB, processors: 64.0 });
        let steps = second(&mut plan, 1, ResourceUsage::default(), 0);
        assert_eq!(steps.len(), 2);
        assert_eq!(plan.current_size(), Size { cache_bytes: 512 * MIB, processors: 4.0 });
        for at in 2..600 {
            assert_eq!(second(&mut plan, at, ResourceUsage::default(), 0), [], "it stays so");
        }
        plan.follow(Size { cache_bytes: 0, processors: 0.0 });
        for at in 600..7200 {
            second(&mut plan, at, ResourceUsage::default(), 0);
        }
        assert_eq!(plan.current_size(), Size { cache_bytes: 64 * MIB, processors: 0.5 });
    }

    #[test]
    fn what_is_fixed_stays() {
        let bounds = Bounds { cache_bytes: 64 * MIB..=64 * MIB, processors: 2.0..=2.0 };
        assert!(bounds.is_fixed());
        let mut plan = Plan::new(bounds);
        for at in 0..300 {
            let used = ResourceUsage {
                processors: if at < 100 { 2.0 } else { 0.0 },
                waiting: 1.0,
                reread_bytes: 5000 * PAGE,
            };
            assert_eq!(second(&mut plan, at, used, 0), []);
        }
    }
}
