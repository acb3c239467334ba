//! The status of cross-region replication.

use std::collections::VecDeque;
use std::sync::Arc;

use serde::Serialize;
use sextant_meta::region::Upstream;
use sextant_redo::Lsn;
use sextant_resources::sync::Mutex;
use sextant_volume::follow::DurablePoint;

use crate::metrics::REGION_LAG;
use crate::replica::now_micros;

/// The replication status as shown in `/health`.
#[derive(Debug, Clone, Serialize)]
pub(crate) struct RegionReport {
    /// The name of the upstream volume.
    pub(crate) follows: String,
    /// The cluster of the upstream volume.
    pub(crate) cluster: String,
    /// The current replication phase.
    pub(crate) state: &'static str,
    /// The number of pages copied, during the initial copy.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) pages: Option<u64>,
    /// The LSN up to which the log is durable in this region.
    pub(crate) vdl: u64,
    /// The replication lag: the milliseconds since the other region's log reached `vdl`.
    pub(crate) lag_ms: Option<i64>,
    /// The bytes of log that this region lacks, according to the other region's last report.
    pub(crate) lag_bytes: u64,
    /// Why replication is stalled, and how to fix it.
    pub(crate) problem: Option<String>,
}

#[derive(Debug)]
struct Inner {
    standing: RegionReport,
    /// The durable points reported by the other region's writer that are not yet durable here.
    said: VecDeque<DurablePoint>,
    /// The other region's timestamp for its newest durable point that is also durable in this region.
    reached: i64,
    /// The other region's last reported VDL.
    end: Lsn,
}

/// The replication status, shared between the replication task and `/health`.
#[derive(Debug, Clone)]
pub(crate) struct RegionStatus(Arc<Mutex<Inner>>);

impl RegionStatus {
    pub(super) fn new(upstream: &Upstream) -> RegionStatus {
        let standing = RegionReport {
            follows: upstream.name.clone(),
            cluster: upstream.cluster.to_string(),
            state: "begins",
            pages: None,
            vdl: 0,
            lag_ms: None,
            lag_bytes: 0,
            problem: None,
        };
        RegionStatus(Arc::new(Mutex::new(Inner {
            standing,
            said: VecDeque::new(),
            reached: 0,
            end: Lsn::ZERO,
        })))
    }

    pub(super) fn state(&self, state: &'static str) {
        self.0.lock().standing.state = state;
    }

    pub(super) fn pages(&self, pages: Option<u64>) {
        self.0.lock().standing.pages = pages;
    }

    /// Sets or clears the current problem. Logs only when it changes.
    pub(super) fn problem(&self, problem: Option<String>) {
        let mut inner = self.0.lock();
        if inner.standing.problem != problem {
            match &problem {
                Some(why) => tracing::warn!(why, "cross-region replication stalled"),
                None => tracing::info!("cross-region replication resumed"),
            }
            inner.standing.problem = problem;
        }
    }

    /// Records a durable point reported by the other region's writer.
    pub(super) fn record_upstream_vdl(&self, said: DurablePoint) {
        let mut inner = self.0.lock();
        inner.end = inner.end.max(said.vdl);
        inner.said.pop_back_if(|last| last.vdl == said.vdl);
        inner.said.push_back(said);
    }

    /// Records that this region is durable up to `vdl`. Returns when the other region reached that point, in microseconds on its
    /// clock.
    pub(super) fn reached(&self, vdl: Lsn) -> i64 {
        let mut inner = self.0.lock();
        while let Some(said) = inner.said.pop_front_if(|said| said.vdl <= vdl) {
            inner.reached = said.at;
        }
        let lag_ms = (inner.reached > 0).then(|| (now_micros() - inner.reached).max(0) / 1000);
        REGION_LAG.set(lag_ms.unwrap_or(0) as f64 / 1000.0);
        inner.standing.vdl = vdl.0;
        inner.standing.lag_ms = lag_ms;
        inner.standing.lag_bytes = inner.end.bytes_since(vdl);
        inner.reached
    }

    /// Returns the current status.
    pub(crate) fn now(&self) -> RegionReport {
        self.0.lock().standing.clone()
    }
}
