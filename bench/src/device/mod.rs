//! Benchmarks one storage node against the raw speed of its device. The node runs as a real process over TCP and fio runs on the
//! same file system, in alternating rounds. The ratio shows the node's overhead.
//!
//! | module | purpose |
//! | --- | --- |
//! | [`node`] | the process under test, its metrics and its disk usage |
//! | [`client`] | a blocking connection to the node |
//! | [`writer`] | a minimal volume writer: batches of records that the node must chain and index |
//! | [`cycle`] | batches that are encoded once and resent |
//! | [`fio`] | the device's baseline figures |
//! | [`relay`] | a minimal stand-in for a node, giving the upper bound for any node on this machine |
//! | [`append`], [`pages`], [`restart`] | the benchmarks |
//! | [`updates`] | the long-running part of `pages` |

mod append;
mod client;
mod cycle;
mod fio;
mod node;
mod pages;
mod relay;
mod restart;
mod updates;
mod writer;

use std::path::Path;

use crate::table::ResultTable;
use crate::{BenchArgs, BenchError, BenchName};

/// Runs the storage node benchmark `name`.
pub(crate) fn run(name: BenchName, args: &BenchArgs, sextant: &Path) -> Result<ResultTable, BenchError> {
    match name {
        BenchName::Append => append::run(args, sextant),
        BenchName::Pages => pages::run(args, sextant),
        _ => restart::run(args, sextant),
    }
}

/// Returns the percentile `share` (0 to 1) of a sorted list.
fn percentile(sorted: &[u64], share: f64) -> f64 {
    let at = ((sorted.len() as f64 * share).ceil() as usize).clamp(1, sorted.len().max(1)) - 1;
    sorted.get(at).map_or(0.0, |value| *value as f64)
}
