//! Detects split brain and stale reads during failovers. One client per engine, bypassing the router, increments a counter row
//! whenever its engine is the writer. Two concurrent writers would return the same number. A replaced writer that answered from
//! its cache would return a value older than one acknowledged before the query began.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::runtime::Runtime;
use tokio_postgres::Error;

use crate::peer::Engine;
use crate::workload::ConnectionParams;
use crate::{BenchError, sql};

pub(super) const TABLE: &str = "create table witnessed (n int8 not null); insert into witnessed values (0)";
const PAUSE: Duration = Duration::from_millis(10);

/// A handle to the running clients that watch for split brain, one per engine.
pub(super) struct Witnesses {
    runtime: Runtime,
    seen: Arc<Mutex<Seen>>,
}

#[derive(Default)]
struct Seen {
    /// All counter values that were acknowledged.
    counted: HashSet<i64>,
    /// The highest counter value that was acknowledged.
    highest: i64,
    faults: Vec<String>,
}

impl Witnesses {
    pub(super) fn start(engines: Vec<Engine>) -> Result<Witnesses, BenchError> {
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build();
        let runtime = runtime.map_err(BenchError::io("cannot start a runtime"))?;
        let seen = Arc::<Mutex<Seen>>::default();
        for Engine { target: engine, .. } in engines {
            let seen = Arc::clone(&seen);
            runtime.spawn(async move {
                loop {
                    // Connection errors are expected, because engines are being killed and restarted.
                    let _ = watch(&engine, &seen).await;
                    tokio::time::sleep(PAUSE).await;
                }
            });
        }
        Ok(Witnesses { runtime, seen })
    }

    /// Stops the witnesses and fails if they observed any violation.
    pub(super) fn stop(self, writer: &ConnectionParams) -> Result<(), BenchError> {
        self.runtime.shutdown_background();
        let mut seen = self.seen.lock();
        let there = sql::block_on(async {
            let failed = || sql::failed("cannot read the counter of the split-brain check");
            let client = sql::connect(writer).await.map_err(failed())?;
            let row = client.query_one("select n from witnessed", &[]).await.map_err(failed())?;
            Ok(row.get::<_, i64>(0))
        })?;
        if there < seen.highest {
            let highest = seen.highest;
            seen.faults.push(format!("{highest} was acknowledged, but the counter row holds {there}"));
        }
        if seen.counted.is_empty() {
            return Err(BenchError::Peer(
                "the split-brain check never managed to increment its counter".into(),
            ));
        }
        match seen.faults.first() {
            None => Ok(()),
            Some(first) => Err(BenchError::Peer(format!(
                "{first} ({} violations): this is a bug in Sextant, please report it",
                seen.faults.len()
            ))),
        }
    }
}

async fn watch(engine: &ConnectionParams, seen: &Mutex<Seen>) -> Result<(), Error> {
    let client = sql::connect(engine).await?;
    let look = client.prepare("select n, pg_is_in_recovery() from witnessed").await?;
    loop {
        let known = seen.lock().highest;
        let row = client.query_one(&look, &[]).await?;
        let (n, follows): (i64, bool) = (row.get(0), row.get(1));
        if !follows {
            if n < known {
                let port = engine.port;
                let fault = format!(
                    "the engine at {port} claims to be the writer, but returned {n} after {known} was acknowledged"
                );
                seen.lock().faults.push(fault);
            }
            let next = client.query_one("update witnessed set n = n + 1 returning n", &[]).await?;
            let next: i64 = next.get(0);
            let mut seen = seen.lock();
            if !seen.counted.insert(next) {
                seen.faults.push(format!("two engines incremented the counter to {next}"));
            }
            seen.highest = seen.highest.max(next);
        }
        tokio::time::sleep(PAUSE).await;
    }
}
