//! TPC-C terminals that keep their sessions over many periods, outlast failovers, and remember the orders that were acknowledged.

use std::time::Duration;

use tokio::runtime::Runtime;

use super::orders::{self, Order};
use super::terminal::{Behavior, Terminal, run_all};
use super::{ConnectionParams, Tpcc};
use crate::{BenchError, sql};

/// What the terminals saw in one period.
#[derive(Debug, Clone, Default)]
pub(crate) struct Traffic {
    pub(crate) tps: f64,
    pub(crate) p99_ms: f64,
    pub(crate) longest_ms: f64,
    /// Transactions per second of the read-only terminals.
    pub(crate) reads_per_s: f64,
    /// Transactions that ended in an error of a failover.
    pub(crate) failed: u64,
}

/// Connected terminals.
pub(crate) struct LastingTerminals {
    writers: Vec<Terminal>,
    readers: Vec<Terminal>,
    acknowledged: Vec<Order>,
    runtime: Runtime,
}

impl LastingTerminals {
    /// Connects the clients of `load` to `writer`, and `readers` read-only terminals to `reader`.
    pub(crate) fn connect(
        load: &Tpcc,
        writer: &ConnectionParams,
        reader: &ConnectionParams,
        readers: u32,
    ) -> Result<LastingTerminals, BenchError> {
        let runtime = sql::runtime()?;
        let behavior = Behavior { outlasts_failovers: true, ..load.behavior };
        let writing = Tpcc { behavior, ..*load };
        let reading = Tpcc { behavior: Behavior { only_reads: true, ..behavior }, clients: readers, ..*load };
        let (writers, readers) =
            (runtime.block_on(writing.connect(writer))?, runtime.block_on(reading.connect(reader))?);
        Ok(LastingTerminals { writers, readers, acknowledged: Vec::new(), runtime })
    }

    /// Runs transactions for `time`.
    pub(crate) fn run(&mut self, time: Duration) -> Result<Traffic, BenchError> {
        let both =
            async { tokio::try_join!(run_all(&mut self.writers, time), run_all(&mut self.readers, time)) };
        let (mut written, read) = self.runtime.block_on(both)?;
        self.acknowledged.append(&mut written.orders);
        let latencies = written.latencies_ms();
        Ok(Traffic {
            tps: latencies.values.len() as f64 / time.as_secs_f64(),
            p99_ms: latencies.percentile(0.99),
            longest_ms: latencies.percentile(1.0),
            reads_per_s: read.latencies_ms().values.len() as f64 / time.as_secs_f64(),
            failed: written.failed + read.failed,
        })
    }

    /// Checks that `target` has every acknowledged order, and returns their number.
    pub(crate) fn check_orders(&mut self, target: &ConnectionParams) -> Result<usize, BenchError> {
        self.runtime.block_on(orders::check(target, &mut self.acknowledged))?;
        Ok(self.acknowledged.len())
    }
}
