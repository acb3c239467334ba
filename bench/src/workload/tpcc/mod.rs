//! TPC-C's five transactions, loader and consistency conditions, following revision 5.11 of the standard but without think and
//! keying times. The results are not official TPC results: they are not audited, and terminals never wait.
//!
//! | module | purpose |
//! | --- | --- |
//! | [`size`] | the data size, which can be smaller than the standard's |
//! | [`rng`] | the standard's random numbers, strings and last names |
//! | [`decimal`] | the wire format of `numeric` with four decimal places |
//! | [`schema`], [`load`] | the tables and their initial contents |
//! | [`transactions`] | the five transactions |
//! | [`terminal`] | one client: chooses, retries and counts transactions |
//! | [`consistency`] | conditions 1 to 4 of clause 3.3.2, checked at the end |
//!
//! Where the standard's sample programs join two tables on keys that the terminal knows, the terminal sends
//! two statements instead, to every system under test.

mod consistency;
mod decimal;
mod load;
mod rng;
mod schema;
mod size;
mod terminal;
mod transactions;

use std::time::{Duration, Instant};

use super::{ConnectionParams, Measurements, Workload};
use crate::{BenchArgs, BenchError, sql};
use size::Size;
use terminal::{Tally, Terminal};

/// The TPC-C workload and its parameters.
#[derive(Debug, Clone)]
pub struct Tpcc {
    size: Size,
    clients: u32,
}

impl Tpcc {
    /// Creates the workload with the data size and client count from `args`.
    #[must_use]
    pub fn new(args: &BenchArgs) -> Tpcc {
        Tpcc { size: Size::of(args), clients: args.clients.max(1) }
    }

    async fn terminals(&self, target: &ConnectionParams, until: Duration) -> Result<Tally, BenchError> {
        let mut terminals = Vec::new();
        for number in 0..self.clients {
            terminals.push(Terminal::connect(target, self.size, number).await?);
        }
        let started = Instant::now();
        let run = |terminal: Terminal| tokio::spawn(terminal.run(started, until));
        let running: Vec<_> = terminals.into_iter().map(run).collect();
        let mut tally = Tally::new(until);
        for terminal in running {
            let ended = terminal.await.map_err(|e| BenchError::Peer(format!("a terminal stopped: {e}")))?;
            tally.add(ended?);
        }
        Ok(tally)
    }
}

impl Workload for Tpcc {
    fn title(&self) -> String {
        format!("TPC-C transactions, {}, {} clients without think time", self.size, self.clients)
    }

    fn load(&self, target: &ConnectionParams) -> Result<(), BenchError> {
        sql::block_on(load::load(target, self.size))
    }

    fn run(&self, target: &ConnectionParams, seconds: u32) -> Result<Measurements, BenchError> {
        let until = Duration::from_secs(u64::from(seconds));
        Ok(sql::block_on(self.terminals(target, until))?.measured())
    }

    fn check(&self, target: &ConnectionParams) -> Result<Option<String>, BenchError> {
        sql::block_on(consistency::check(target)).map(Some)
    }
}
