//! An engine takes as much of its machine as its load asks for.
//!
//! | file | idea |
//! | --- | --- |
//! | `plan` | how much that is: pure |
//! | `cgroup` | processors by the kernel's control groups, where these may be changed |
//!
//! The page cache gives memory really back; sessions stay where they are. Where no control group can be had, fewer threads of sessions
//! work at a time.

mod cgroup;
mod plan;

use std::sync::{Arc, LazyLock};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use prometheus::{Gauge, IntCounterVec, register_gauge, register_int_counter_vec};
use serde::Serialize;
use sextant_node::usage;
use sextant_pages::buffer::BufferPool;
use sextant_redo::PAGE_SIZE;
use sextant_volume::follow::WriterState;
use tokio::task::spawn_blocking;
use tokio::time::sleep;

use crate::config::EngineConfig;
use crate::replica::Source;
use crate::server::Server;
use cgroup::Cgroup;
use plan::{Bounds, Plan, Size, Used, What};

/// Between two looks at the load.
const LOOK: Duration = Duration::from_secs(1);
/// Over so many looks the load is told to others.
const MEAN: usize = 3;

static ALLOWED: LazyLock<Gauge> = LazyLock::new(|| {
    register_gauge!("sextant_engine_processors_allowed", "Processors that sessions may use now")
        .expect("registered once")
});

static USED: LazyLock<Gauge> = LazyLock::new(|| {
    register_gauge!("sextant_engine_processors_used", "Processors that the engine used in the last second")
        .expect("registered once")
});

static STEPS: LazyLock<IntCounterVec> = LazyLock::new(|| {
    let help =
        "Times that the engine's capacity followed its load, by what changed and whether it went up or down";
    let steps = register_int_counter_vec!("sextant_engine_capacity_steps_total", help, &["what", "to"])
        .expect("registered once");
    for what in [What::Cache, What::Processors] {
        ["more", "less"].into_iter().for_each(|to| steps.with_label_values(&[what.name(), to]).inc_by(0));
    }
    steps
});

/// Shows the metrics from the engine's start on.
pub(crate) fn register_metrics() {
    ALLOWED.set(0.0);
    USED.set(0.0);
    LazyLock::force(&STEPS);
}

impl What {
    fn name(self) -> &'static str {
        match self {
            What::Cache => "cache",
            What::Processors => "processors",
        }
    }
}

/// How busy an engine is, for `/health`: whoever spreads sessions over engines, or starts more of them, goes by it.
#[derive(Debug, Clone, Copy, Serialize)]
pub(crate) struct Load {
    /// Processors that it may have.
    processors: f64,
    /// Share of these that it used over the last seconds.
    used: f64,
    /// Connections.
    sessions: usize,
}

/// See the module. One for each process: what an engine has outlives its role.
#[derive(Debug)]
pub(crate) struct Capacity {
    began: Instant,
    /// The most that there may be.
    processors: f64,
    is_fixed: bool,
    cgroup: Mutex<Option<Cgroup>>,
    plan: Mutex<Plan>,
    /// Processors that were used in each of the last seconds.
    used: Mutex<[f64; MEAN]>,
}

impl Capacity {
    /// As configured.
    pub(crate) fn new(config: &EngineConfig) -> Arc<Capacity> {
        let there = std::thread::available_parallelism().map_or(1, usize::from) as f64;
        let most = config.processors_max.unwrap_or(there).min(there);
        let least = config.processors_min.unwrap_or(most).min(most);
        let cache = config.cache_bytes_min.unwrap_or(config.cache_bytes)..=config.cache_bytes;
        let bounds = Bounds { cache_bytes: cache, processors: least..=most };
        // Nobody's group is touched who did not ask for it.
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

    /// Of an engine that takes what there is, and has a cache of its own size.
    pub(crate) fn unbounded() -> Arc<Capacity> {
        let there = std::thread::available_parallelism().map_or(1, usize::from) as f64;
        let bounds = Bounds { cache_bytes: usize::MAX..=usize::MAX, processors: there..=there };
        Capacity::within(bounds, None)
    }

    /// Puts the control group back as it was. Tasks that hold this outlive the engine, so the end of the process drops nothing.
    pub(crate) fn leave_cgroup(&self) {
        self.cgroup.lock().take();
    }

    /// What to tell of the load.
    pub(crate) fn load(&self, sessions: usize) -> Load {
        let used = self.used.lock().iter().sum::<f64>() / MEAN as f64;
        Load { processors: self.processors, used: (used / self.processors).min(1.0), sessions }
    }

    /// The cache is about to get so many pages that it had before.
    pub(crate) fn make_room(&self, pages: usize, pool: &BufferPool) {
        let mut plan = self.plan.lock();
        plan.make_room(pages.saturating_mul(PAGE_SIZE));
        pool.resize(plan.now().cache_bytes);
    }

    /// Another engine writes, whose place this one may take.
    pub(crate) fn follow(&self, writer: WriterState) {
        let cache_bytes = usize::try_from(writer.cache_bytes).unwrap_or(usize::MAX);
        let processors = f64::from(writer.processors_m) / 1000.0;
        self.plan.lock().follow(Size { cache_bytes, processors });
    }

    /// Looks at the load for ever, and has cache and sessions take what it asks for. Replicas that may take this engine's place are told.
    pub(crate) async fn tend(&self, pool: &Arc<BufferPool>, server: &Server, source: Option<&Source>) {
        let mut before = Measured::now(pool, server);
        let mut applied = None;
        self.apply(&mut applied, pool, server).await;
        loop {
            sleep(LOOK).await;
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
                let Size { cache_bytes, processors } = self.plan.lock().now();
                source.say(WriterState {
                    cache_bytes: cache_bytes as u64,
                    processors_m: (processors * 1000.0) as u32,
                    quiet_s: server.quiet_for().as_secs(),
                    ..WriterState::default()
                });
            }
        }
    }

    fn step(&self, used: Used, pool: &BufferPool) {
        let mut plan = self.plan.lock();
        let before = plan.now();
        for step in plan.look(self.began.elapsed(), used, || pool.take_references() * PAGE_SIZE) {
            let (from, to, is_more) = match step.what {
                What::Cache => {
                    let mib = |bytes: usize| format!("{} MiB", bytes >> 20);
                    let (from, to) = (before.cache_bytes, step.to.cache_bytes);
                    (mib(from), mib(to), to > from)
                }
                What::Processors => {
                    let (from, to) = (before.processors, step.to.processors);
                    (format!("{from:.2}"), format!("{to:.2}"), to > from)
                }
            };
            STEPS.with_label_values(&[step.what.name(), if is_more { "more" } else { "less" }]).inc();
            tracing::info!(
                from,
                to,
                why = step.why,
                "the engine's {} follows the load",
                match step.what {
                    What::Cache => "page cache",
                    What::Processors => "share of processors",
                }
            );
        }
    }

    /// Has cache and sessions be as large as planned. `applied` is the size that they have; none while a part could not go yet, which
    /// goes the next time.
    async fn apply(&self, applied: &mut Option<Size>, pool: &Arc<BufferPool>, server: &Server) {
        let planned = self.plan.lock().now();
        if *applied == Some(planned) {
            return;
        }
        let Size { cache_bytes, processors } = planned;
        ALLOWED.set(processors);
        let pool = Arc::clone(pool);
        // An error is the runtime's end.
        let frames_left = spawn_blocking(move || pool.resize(cache_bytes)).await.unwrap_or(0);
        server.allow_processors(processors.ceil() as usize);
        if let Some(cgroup) = &*self.cgroup.lock()
            && let Err(error) = cgroup.allow(processors)
        {
            tracing::debug!(%error, "the control group cannot be changed");
        }
        *applied = (frames_left == 0).then_some(planned);
    }
}

/// What was used up to a moment.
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
            processors: usage::processor_time(),
            waited: server.waited(),
            came_back: pool.stats().came_back,
        }
    }

    fn since(&self, before: &Measured) -> Used {
        let elapsed = (self.at - before.at).as_secs_f64().max(0.001);
        let a_second = |now: Duration, before| now.saturating_sub(before).as_secs_f64() / elapsed;
        let came_back = self.came_back.saturating_sub(before.came_back) * PAGE_SIZE as u64;
        Used {
            processors: a_second(self.processors, before.processors),
            waiting: a_second(self.waited, before.waited),
            came_back,
        }
    }
}
