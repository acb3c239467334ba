//! Autoscaling: adjusts an engine's page cache size and CPU allowance to its load.
//!
//! | file | purpose |
//! | --- | --- |
//! | `plan` | decides the sizes (pure) |
//! | `cgroup` | enforces the CPU limit through a writable cgroup |
//!
//! A shrinking page cache returns its memory to the operating system, and sessions are not moved. Without a usable cgroup, the
//! engine limits how many session threads run at a time.

mod cgroup;
pub(crate) mod memory;
mod plan;

use std::sync::{Arc, LazyLock};
use std::time::{Duration, Instant};

use prometheus::{Gauge, IntCounterVec, register_gauge, register_int_counter_vec};
use serde::Serialize;
use sextant_node::tick;
use sextant_node::usage;
use sextant_pages::buffer::BufferPool;
use sextant_redo::PAGE_SIZE;
use sextant_resources::sync::Mutex;
use sextant_volume::follow::WriterState;
use tokio::task::spawn_blocking;

use crate::config::EngineConfig;
use crate::replica::ReplicationSource;
use crate::server::Server;
use cgroup::Cgroup;
use plan::{Bounds, Plan, ResourceUsage, ScaledResource, Size};

/// The interval between load samples.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The number of samples over which the reported load is averaged.
const MEAN: usize = 3;

static ALLOWED: LazyLock<Gauge> = LazyLock::new(|| {
    register_gauge!(
        "sextant_engine_processors_allowed",
        "Number of processors that sessions are currently allowed to use"
    )
    .expect("registered once")
});

static USED: LazyLock<Gauge> = LazyLock::new(|| {
    register_gauge!("sextant_engine_processors_used", "Processors that the engine used in the last second")
        .expect("registered once")
});

static STEPS: LazyLock<IntCounterVec> = LazyLock::new(|| {
    let help = "Autoscaling steps, by resource and direction";
    let steps = register_int_counter_vec!("sextant_engine_capacity_steps_total", help, &["what", "to"])
        .expect("registered once");
    for what in [ScaledResource::Cache, ScaledResource::Processors] {
        ["more", "less"].into_iter().for_each(|to| steps.with_label_values(&[what.name(), to]).inc_by(0));
    }
    steps
});

/// Registers the metrics, so that they are exported from startup.
pub(crate) fn register_metrics() {
    ALLOWED.set(0.0);
    USED.set(0.0);
    LazyLock::force(&STEPS);
}

impl ScaledResource {
    fn name(self) -> &'static str {
        match self {
            ScaledResource::Cache => "cache",
            ScaledResource::Processors => "processors",
        }
    }
}

/// The engine's load as reported by `/health`, for load balancing and for deciding when to start more engines.
#[derive(Debug, Clone, Copy, Serialize)]
pub(crate) struct Load {
    /// The maximum number of CPUs that the engine may use.
    processors: f64,
    /// The fraction of `processors` used over the last few seconds.
    used: f64,
    /// The number of connections.
    sessions: usize,
}

/// The autoscaling state. There is one per process, so that the current size survives a change between replica and writer.
#[derive(Debug)]
pub(crate) struct Capacity {
    began: Instant,
    /// The maximum number of CPUs.
    processors: f64,
    is_fixed: bool,
    cgroup: Mutex<Option<Cgroup>>,
    plan: Mutex<Plan>,
    /// The CPU usage in each of the last few seconds.
    used: Mutex<[f64; MEAN]>,
}

impl Capacity {
    /// Creates the autoscaler with the configured bounds.
    pub(crate) fn new(config: &EngineConfig) -> Arc<Capacity> {
        let there = std::thread::available_parallelism().map_or(1, usize::from) as f64;
        let most = config.processors_max.unwrap_or(there).min(there);
        let least = config.processors_min.unwrap_or(most).min(most);
        let cache = config.cache_bytes_min.unwrap_or(config.cache_bytes)..=config.cache_bytes;
        let bounds = Bounds { cache_bytes: cache, processors: least..=most };
        // Leave the cgroup alone unless the configuration asks for a CPU limit.
        let cgroup = if least < there { Cgroup::own() } else { None };
        Capacity::within(bounds, cgroup)
    }

    fn within(bounds: Bounds, cgroup: Option<Cgroup>) -> Arc<Capacity> {
        Arc::new(Capacity {
            began: Instant::now(),
            processors: *bounds.processors.end(),
            is_fixed: bounds.is_fixed(),
            cgroup: Mutex::new(cgroup),
            plan: Mutex::new(Plan::new(bounds)),
            used: Mutex::default(),
        })
    }

    /// Creates the state for an engine that uses all CPUs and does not resize its cache.
    pub(crate) fn unbounded() -> Arc<Capacity> {
        let there = std::thread::available_parallelism().map_or(1, usize::from) as f64;
        let bounds = Bounds { cache_bytes: usize::MAX..=usize::MAX, processors: there..=there };
        Capacity::within(bounds, None)
    }

    /// Restores the cgroup's original CPU limit. Relying on `Drop` would not work, because tasks that outlive
    /// the engine still hold references to this `Capacity`.
    pub(crate) fn leave_cgroup(&self) {
        self.cgroup.lock().take();
    }

    /// Returns the load to report in `/health`.
    pub(crate) fn load(&self, sessions: usize) -> Load {
        let used = self.used.lock().iter().sum::<f64>() / MEAN as f64;
        Load { processors: self.processors, used: (used / self.processors).min(1.0), sessions }
    }

    /// Grows the cache so that it can hold `pages` prewarmed pages.
    pub(crate) fn make_room(&self, pages: usize, pool: &BufferPool) {
        let mut plan = self.plan.lock();
        plan.make_room(pages.saturating_mul(PAGE_SIZE));
        pool.resize(plan.current_size().cache_bytes);
    }

    /// Sets this replica's minimum cache size and CPU allowance to the writer's current ones, because the replica may be
    /// promoted.
    pub(crate) fn follow(&self, writer: WriterState) {
        let cache_bytes = usize::try_from(writer.cache_bytes).unwrap_or(usize::MAX);
        let processors = f64::from(writer.processors_m) / 1000.0;
        self.plan.lock().follow(Size { cache_bytes, processors });
    }

    /// Samples the load, resizes the cache and the CPU allowance, and reports the size to replicas that may be promoted. Never
    /// returns.
    pub(crate) async fn run_autoscaler(
        &self,
        pool: &Arc<BufferPool>,
        server: &Server,
        source: Option<&ReplicationSource>,
    ) {
        let mut before = Measured::now(pool, server);
        let mut applied = None;
        self.apply(&mut applied, pool, server).await;
        loop {
            tick::next(POLL_INTERVAL).await;
            let now = Measured::now(pool, server);
            let used = now.since(&before);
            before = now;
            USED.set(used.processors);
            {
                let mut last = self.used.lock();
                last.rotate_left(1);
                last[MEAN - 1] = used.processors;
            }
            if !self.is_fixed {
                self.step(used, pool);
                self.apply(&mut applied, pool, server).await;
            }
            if let Some(source) = source {
                let Size { cache_bytes, processors } = self.plan.lock().current_size();
                source.set_writer_state(WriterState {
                    cache_bytes: cache_bytes as u64,
                    processors_m: (processors * 1000.0) as u32,
                    quiet_s: server.idle_time().as_secs(),
                    ..WriterState::default()
                });
            }
        }
    }

    fn step(&self, used: ResourceUsage, pool: &BufferPool) {
        let mut plan = self.plan.lock();
        let before = plan.current_size();
        for step in plan.look(self.began.elapsed(), used, || pool.take_referenced_page_count() * PAGE_SIZE) {
            let (from, to, is_more) = match step.what {
                ScaledResource::Cache => {
                    let mib = |bytes: usize| format!("{} MiB", bytes >> 20);
                    let (from, to) = (before.cache_bytes, step.to.cache_bytes);
                    (mib(from), mib(to), to > from)
                }
                ScaledResource::Processors => {
                    let (from, to) = (before.processors, step.to.processors);
                    (format!("{from:.2}"), format!("{to:.2}"), to > from)
                }
            };
            STEPS.with_label_values(&[step.what.name(), if is_more { "more" } else { "less" }]).inc();
            tracing::info!(
                from,
                to,
                why = step.why,
                "autoscaling changed the engine's {}",
                match step.what {
                    ScaledResource::Cache => "page cache",
                    ScaledResource::Processors => "processor allowance",
                }
            );
        }
    }

    /// Applies the planned cache size and CPU allowance. `applied` holds the size in effect. It is set to `None` if some cache
    /// frames could not be released yet, so that the next call retries.
    async fn apply(&self, applied: &mut Option<Size>, pool: &Arc<BufferPool>, server: &Server) {
        let planned = self.plan.lock().current_size();
        if *applied == Some(planned) {
            return;
        }
        let Size { cache_bytes, processors } = planned;
        ALLOWED.set(processors);
        let pool = Arc::clone(pool);
        // The blocking task fails only when the runtime is shutting down.
        let frames_left = spawn_blocking(move || pool.resize(cache_bytes)).await.unwrap_or(0);
        server.allow_processors(processors.ceil() as usize);
        if let Some(cgroup) = &*self.cgroup.lock()
            && let Err(error) = cgroup.allow(processors)
        {
            tracing::debug!(%error, "could not update the cgroup's CPU limit");
        }
        *applied = (frames_left == 0).then_some(planned);
    }
}

/// Cumulative resource usage at a point in time.
struct Measured {
    at: Instant,
    processors: Duration,
    waited: Duration,
    came_back: u64,
}

impl Measured {
    fn now(pool: &BufferPool, server: &Server) -> Measured {
        Measured {
            at: Instant::now(),
            processors: usage::cpu_time(),
            waited: server.waited(),
            came_back: pool.stats().came_back,
        }
    }

    fn since(&self, before: &Measured) -> ResourceUsage {
        let elapsed = (self.at - before.at).as_secs_f64().max(0.001);
        let a_second = |now: Duration, before| now.saturating_sub(before).as_secs_f64() / elapsed;
        let came_back = self.came_back.saturating_sub(before.came_back) * PAGE_SIZE as u64;
        ResourceUsage {
            processors: a_second(self.processors, before.processors),
            waiting: a_second(self.waited, before.waited),
            reread_bytes: came_back,
        }
    }
}
