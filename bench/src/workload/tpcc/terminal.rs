//! A TPC-C terminal: a client that repeatedly picks a random transaction, retries it until it succeeds, and counts it.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use tokio::task::JoinSet;
use tokio_postgres::error::SqlState;
use tokio_postgres::{Client, Error};

use super::orders::Order;
use super::rng::TpccRandom;
use super::size::{DISTRICTS, Size};
use super::transactions::{Job, NAMES, Prepared};
use crate::rounds::Series;
use crate::workload::{ConnectionParams, Measurements, TransactionTypeStats, buckets};
use crate::{BenchError, sql};

/// Maximum number of attempts per transaction. A server that aborts it more often is considered stuck.
const TRIES: u32 = 100;
/// The pause before each transaction of a read-only terminal, which leaves the processors to the other terminals.
const READER_PAUSE: Duration = Duration::from_millis(20);
/// The errors other than 40001 that docs/operations/failover.md tells clients to expect from a failover.
const FAILOVER_ERRORS: [&str; 6] = ["08006", "08007", "25006", "57P01", "57P03", "58030"];

/// The ways in which a terminal departs from the standard's.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Behavior {
    /// It picks a warehouse for each transaction and other keys in each run, so that even one terminal uses all the data.
    pub(super) roams: bool,
    /// It runs only Order-Status and Stock-Level.
    pub(super) only_reads: bool,
    /// It gives up a transaction that a failover ended, whose outcome may be unknown, and connects again.
    pub(super) outlasts_failovers: bool,
    /// It runs each transaction as one call of a stored routine.
    pub(super) calls_routines: bool,
}

/// One TPC-C client, with its connection and its home warehouse and district.
pub(super) struct Terminal {
    target: ConnectionParams,
    behavior: Behavior,
    client: Client,
    prepared: Prepared,
    rng: TpccRandom,
    size: Size,
    w_id: i32,
    d_id: i32,
}

/// Runs all `terminals` for `time`, or until one fails.
pub(super) async fn run_all(terminals: &mut Vec<Terminal>, time: Duration) -> Result<Tally, BenchError> {
    let (started, mut sum) = (Instant::now(), Tally::new(time));
    let mut running: JoinSet<_> = terminals.drain(..).map(|terminal| terminal.run(started, time)).collect();
    while let Some(ended) = running.join_next().await {
        let (terminal, tally) = ended.map_err(|e| BenchError::Peer(format!("a terminal stopped: {e}")))??;
        terminals.push(terminal);
        sum.add(tally);
    }
    Ok(sum)
}

impl Terminal {
    /// Connects terminal `number`. Terminals are assigned to warehouses round-robin, and each has a fixed district.
    pub(super) async fn connect(
        target: &ConnectionParams,
        size: Size,
        number: u32,
        behavior: Behavior,
    ) -> Result<Terminal, BenchError> {
        let (client, prepared) = open_session(target, behavior).await?;
        let turn = number as i32;
        let (w_id, d_id) = (turn % size.warehouses + 1, turn / size.warehouses % DISTRICTS + 1);
        let rng = TpccRandom::new(if behavior.roams { fastrand::u64(..) } else { 1000 + u64::from(number) });
        Ok(Terminal { target: target.clone(), behavior, client, prepared, rng, size, w_id, d_id })
    }

    /// Runs transactions until `until` has elapsed since `started`.
    async fn run(mut self, started: Instant, until: Duration) -> Result<(Terminal, Tally), BenchError> {
        let mut tally = Tally::new(until);
        while started.elapsed() < until {
            let w_id =
                if self.behavior.roams { self.rng.between(1, self.size.warehouses) } else { self.w_id };
            let job = Job::draw(&mut self.rng, self.size, w_id, self.d_id);
            if self.behavior.only_reads {
                if !job.is_read_only() {
                    continue;
                }
                tokio::time::sleep(READER_PAUSE).await;
            }
            let began = started.elapsed();
            match self.succeed(&job, &mut tally).await {
                Ok(()) => tally.count(job.kind(), began, started.elapsed()),
                Err(error) if self.behavior.outlasts_failovers && is_of_failover(&error) => {
                    tally.failed += 1;
                    (self.client, self.prepared) = open_session(&self.target, self.behavior).await?;
                }
                Err(error) => return Err(sql::failed(NAMES[job.kind()])(error)),
            }
        }
        Ok((self, tally))
    }

    /// Runs `job`, retrying after serialization failures and deadlocks.
    async fn succeed(&mut self, job: &Job, tally: &mut Tally) -> Result<(), Error> {
        let mut outcome = self.prepared.run(&mut self.client, job).await;
        for _ in 1..TRIES {
            let Some(code) = outcome.as_ref().err().and_then(retryable) else { break };
            *tally.aborts.entry(code).or_default() += 1;
            outcome = self.prepared.run(&mut self.client, job).await;
        }
        tally.orders.extend(outcome?);
        Ok(())
    }
}

async fn open_session(
    target: &ConnectionParams,
    behavior: Behavior,
) -> Result<(Client, Prepared), BenchError> {
    let client = sql::connect(target).await.map_err(sql::failed("cannot connect a TPC-C terminal"))?;
    let prepared = Prepared::on(&client, behavior.calls_routines)
        .await
        .map_err(sql::failed("cannot prepare TPC-C's statements"))?;
    Ok((client, prepared))
}

fn is_of_failover(error: &Error) -> bool {
    error.is_closed() || error.code().is_some_and(|code| FAILOVER_ERRORS.contains(&code.code()))
}

/// Returns the error's SQLSTATE if retrying the transaction may succeed.
fn retryable(error: &Error) -> Option<String> {
    let code = error.code()?;
    let again = [SqlState::T_R_SERIALIZATION_FAILURE, SqlState::T_R_DEADLOCK_DETECTED];
    again.contains(code).then(|| code.code().to_owned())
}

/// The latencies, throughput and aborts recorded by terminals.
#[derive(Debug)]
pub(super) struct Tally {
    time: Duration,
    /// The latency of each transaction in milliseconds, including retries, by transaction type.
    latencies_ms: [Vec<f64>; 5],
    by_second: Vec<f64>,
    aborts: BTreeMap<String, u64>,
    /// The number of transactions that were given up.
    pub(super) failed: u64,
    /// The orders whose commit was acknowledged.
    pub(super) orders: Vec<Order>,
}

impl Tally {
    pub(super) fn new(time: Duration) -> Tally {
        let by_second = vec![0.0; time.as_secs() as usize];
        Tally {
            time,
            latencies_ms: Default::default(),
            by_second,
            aborts: BTreeMap::new(),
            failed: 0,
            orders: Vec::new(),
        }
    }

    /// Records a transaction, unless it ended after the measurement period.
    fn count(&mut self, kind: usize, began: Duration, ended: Duration) {
        if ended < self.time {
            self.latencies_ms[kind].push((ended - began).as_secs_f64() * 1e3);
            self.by_second[ended.as_secs() as usize] += 1.0;
        }
    }

    pub(super) fn add(&mut self, other: Tally) {
        self.failed += other.failed;
        self.orders.extend(other.orders);
        for (mine, theirs) in self.latencies_ms.iter_mut().zip(other.latencies_ms) {
            mine.extend(theirs);
        }
        self.by_second.iter_mut().zip(other.by_second).for_each(|(mine, theirs)| *mine += theirs);
        for (code, count) in other.aborts {
            *self.aborts.entry(code).or_default() += count;
        }
    }

    /// Returns the latencies of all transactions.
    pub(super) fn latencies_ms(&self) -> Series {
        Series { values: self.latencies_ms.concat() }
    }

    pub(super) fn measured(self) -> Measurements {
        let seconds = self.time.as_secs_f64();
        let all = || self.latencies_ms.iter().flatten().copied();
        let count = all().count() as f64;
        let part = |(name, latencies): (&'static str, &Vec<f64>)| TransactionTypeStats {
            name,
            per_s: latencies.len() as f64 / seconds,
            latencies: buckets(latencies.iter().copied()),
        };
        Measurements {
            tps: count / seconds,
            latency_ms: if count > 0.0 { all().sum::<f64>() / count } else { 0.0 },
            failed: self.failed,
            latencies: buckets(all()),
            parts: NAMES.into_iter().zip(&self.latencies_ms).map(part).collect(),
            aborts: self.aborts,
            by_second: self.by_second,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tallies_add_up() {
        let ms = Duration::from_millis;
        let (mut sum, mut one) = (Tally::new(ms(2000)), Tally::new(ms(2000)));
        one.count(0, ms(0), ms(10));
        one.count(1, ms(100), ms(1200));
        one.count(0, ms(1990), ms(2001));
        one.aborts.insert("40P01".into(), 2);
        sum.count(0, ms(0), ms(30));
        sum.add(one);
        let measured = sum.measured();
        assert_eq!((measured.tps, measured.parts[0].per_s, measured.parts[1].per_s), (1.5, 1.0, 0.5));
        assert_eq!((measured.by_second, measured.aborts["40P01"]), (vec![2.0, 1.0], 2));
        assert_eq!(measured.latency_ms, 380.0);
    }
}
