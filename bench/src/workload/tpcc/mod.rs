//! TPC-C's five transactions, loader and consistency conditions, following revision 5.11 of the standard but without think and
//! keying times. The results are not official TPC results: they are not audited, and terminals never wait.
//!
//! | module | purpose |
//! | --- | --- |
//! | [`size`] | the data size, which can be smaller than the standard's |
//! | [`rng`] | the standard's random numbers, strings and last names |
//! | [`decimal`] | the wire format of `numeric` with four decimal places |
//! | [`schema`], [`load`] | the tables and their initial contents |
//! | [`transactions`] | the five transactions, as single statements or as calls of the routines in `routines.sql` |
//! | [`terminal`] | one client: chooses, retries and counts transactions |
//! | [`consistency`] | conditions 1 to 4 of clause 3.3.2, checked at the end |
//! | [`lasting`], [`orders`] | terminals that outlast failovers; the check that no acknowledged order is lost |
//!
//! Where the standard's sample programs join two tables on keys that the terminal knows, the terminal sends
//! two statements instead, to every system under test.

mod consistency;
mod decimal;
mod lasting;
mod load;
mod orders;
mod rng;
mod schema;
mod size;
mod terminal;
mod transactions;

use std::time::Duration;

use super::{ConnectionParams, Measurements, Workload};
use crate::{BenchArgs, BenchError, sql};
pub(crate) use lasting::{LastingTerminals, Traffic};
use size::Size;
use terminal::{Behavior, Terminal, run_all};

/// The TPC-C workload and its parameters.
#[derive(Debug, Clone)]
pub struct Tpcc {
    size: Size,
    clients: u32,
    behavior: Behavior,
}

impl Tpcc {
    /// Creates the workload with the data size and client count from `args`.
    #[must_use]
    pub fn new(args: &BenchArgs) -> Tpcc {
        let behavior =
            Behavior { roams: args.is_uniform(), calls_routines: args.procedures, ..Behavior::default() };
        Tpcc { size: Size::of(args), clients: args.clients.max(1), behavior }
    }

    async fn connect(&self, target: &ConnectionParams) -> Result<Vec<Terminal>, BenchError> {
        let mut terminals = Vec::new();
        for number in 0..self.clients {
            terminals.push(Terminal::connect(target, self.size, number, self.behavior).await?);
        }
        Ok(terminals)
    }
}

impl Workload for Tpcc {
    fn title(&self) -> String {
        let home = if self.behavior.roams { " or home warehouse" } else { "" };
        let form = if self.behavior.calls_routines { " as stored procedures" } else { "" };
        format!("TPC-C transactions{form}, {}, {} clients without think time{home}", self.size, self.clients)
    }

    fn load(&self, target: &ConnectionParams) -> Result<(), BenchError> {
        sql::block_on(load::load(target, self.size, self.behavior.calls_routines))
    }

    fn run(&self, target: &ConnectionParams, seconds: u32) -> Result<Measurements, BenchError> {
        let until = Duration::from_secs(u64::from(seconds));
        sql::block_on(async { Ok(run_all(&mut self.connect(target).await?, until).await?.measured()) })
    }

    fn check(&self, target: &ConnectionParams) -> Result<Option<String>, BenchError> {
        sql::block_on(consistency::check(target)).map(Some)
    }
}
