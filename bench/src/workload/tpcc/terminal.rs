//! A TPC-C terminal: a client that repeatedly picks a random transaction, retries it until it succeeds, and counts it.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use tokio_postgres::error::SqlState;
use tokio_postgres::{Client, Error};

use super::rng::TpccRandom;
use super::size::{DISTRICTS, Size};
use super::transactions::{Job, NAMES, Prepared};
use crate::workload::{ConnectionParams, Measurements, TransactionTypeStats, buckets};
use crate::{BenchError, sql};

/// Maximum number of attempts per transaction. A server that aborts it more often is considered stuck.
const TRIES: u32 = 100;

/// One TPC-C client, with its connection and its home warehouse and district.
pub(super) struct Terminal {
    client: Client,
    prepared: Prepared,
    rng: TpccRandom,
    size: Size,
    w_id: i32,
    d_id: i32,
}

impl Terminal {
    /// Connects terminal `number`. Terminals are assigned to warehouses round-robin, and each has a fixed district.
    pub(super) async fn connect(
        target: &ConnectionParams,
        size: Size,
        number: u32,
    ) -> Result<Terminal, BenchError> {
        let connected = async {
            let client = sql::connect(target).await?;
            let prepared = Prepared::on(&client).await?;
            Ok((client, prepared))
        };
        let (client, prepared) = connected.await.map_err(sql::failed("cannot prepare TPC-C's statements"))?;
        let turn = number as i32;
        let (w_id, d_id) = (turn % size.warehouses + 1, turn / size.warehouses % DISTRICTS + 1);
        Ok(Terminal { client, prepared, rng: TpccRandom::new(1000 + u64::from(number)), size, w_id, d_id })
    }

    /// Runs transactions until `until` has elapsed since `started`.
    pub(super) async fn run(mut self, started: Instant, until: Duration) -> Result<Tally, BenchError> {
        let mut tally = Tally::new(until);
        while started.elapsed() < until {
            let job = Job::draw(&mut self.rng, self.size, self.w_id, self.d_id);
            let began = started.elapsed();
            self.succeed(&job, &mut tally).await?;
            tally.count(job.kind(), began, started.elapsed());
        }
        Ok(tally)
    }

    /// Runs `job`, retrying after serialization failures and deadlocks.
    async fn succeed(&mut self, job: &Job, tally: &mut Tally) -> Result<(), BenchError> {
        for _ in 0..TRIES {
            match self.prepared.run(&mut self.client, job).await {
                Ok(()) => return Ok(()),
                Err(error) => {
                    let Some(code) = retryable(&error) else {
                        return Err(sql::failed(NAMES[job.kind()])(error));
                    };
                    *tally.aborts.entry(code).or_default() += 1;
                }
            }
        }
        Err(BenchError::Peer(format!("{} was aborted {TRIES} times in a row", NAMES[job.kind()])))
    }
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
}

impl Tally {
    pub(super) fn new(time: Duration) -> Tally {
        let by_second = vec![0.0; time.as_secs() as usize];
        Tally { time, latencies_ms: Default::default(), by_second, aborts: BTreeMap::new() }
    }

    /// Records a transaction, unless it ended after the measurement period.
    fn count(&mut self, kind: usize, began: Duration, ended: Duration) {
        if ended < self.time {
            self.latencies_ms[kind].push((ended - began).as_secs_f64() * 1e3);
            self.by_second[ended.as_secs() as usize] += 1.0;
        }
    }

    pub(super) fn add(&mut self, other: Tally) {
        for (mine, theirs) in self.latencies_ms.iter_mut().zip(other.latencies_ms) {
            mine.extend(theirs);
        }
        self.by_second.iter_mut().zip(other.by_second).for_each(|(mine, theirs)| *mine += theirs);
        for (code, count) in other.aborts {
            *self.aborts.entry(code).or_default() += count;
        }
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
            failed: 0,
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
