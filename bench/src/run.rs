//! The entry point of `sextant bench`: runs the selected benchmarks in order, then writes the requested output files.

use std::path::Path;

use serde::Serialize;

use crate::machine::Machine;
use crate::report::Report;
use crate::table::ResultTable;
use crate::{
    BenchArgs, BenchError, BenchName, branches, capacity, catalog, clones, command, compare, device, drops,
    encryption, failover, groups, growth, html, lag, loads, options, pooling, queries, region, replication,
    restart, scan, tpch,
};
use crate::{gist, routines, storage, vector};

/// The results of one benchmark.
#[derive(Debug, Clone, Serialize)]
#[serde(untagged)]
pub enum BenchResult {
    /// A workload compared across several systems.
    Load(Report),
    /// Any other benchmark's free-form table.
    Table(ResultTable),
}

/// The results of all benchmarks of one invocation.
#[derive(Debug, Clone, Serialize)]
pub struct RunResults {
    /// The machine that the benchmarks ran on.
    pub machine: Machine,
    /// The results in the order in which the benchmarks ran.
    pub sections: Vec<BenchResult>,
}

/// Runs the selected benchmarks, using the binary `sextant` for the cluster. Results measured before an error are still written.
pub fn run(args: &BenchArgs, sextant: &Path) -> Result<(), BenchError> {
    let (loads, others): (Vec<BenchName>, Vec<BenchName>) =
        args.name.selected_benchmarks().into_iter().partition(|name| name.is_standard_workload());
    if !args.kinds.is_empty() && !matches!(args.name, BenchName::Routines | BenchName::Sweep) {
        return Err(BenchError::Usage(
            "--kinds applies only to the benchmarks routines and sweep".to_owned(),
        ));
    }
    if args.procedures && !matches!(args.name, BenchName::Tpcc | BenchName::Soak | BenchName::All) {
        return Err(BenchError::Usage("--procedures applies only to benchmarks that run TPC-C".to_owned()));
    }
    // Report missing programs before starting any server.
    if args.zones.zone_delay.is_none() && others.iter().any(|name| name.is_storage_benchmark()) {
        command::find("fio", "fio")?;
    }
    let machine = Machine::sample();
    println!("{}", machine.summary_line());
    let mut run = RunResults { machine, sections: Vec::new() };
    let outcome = match args.zones.zone_delay {
        Some(round_trip) => crate::zones::run(args, round_trip, sextant, &mut run.sections),
        None => compare::run(args, &loads, sextant, &mut run.sections)
            .and_then(|()| others.iter().try_for_each(|name| other(*name, args, sextant, &mut run.sections))),
    };
    if let Some(file) = &args.json {
        write_json(&run, file)?;
    }
    if let Some(file) = &args.html {
        html::write(&run, file)?;
    }
    outcome
}

fn other(
    name: BenchName,
    args: &BenchArgs,
    sextant: &Path,
    sections: &mut Vec<BenchResult>,
) -> Result<(), BenchError> {
    let section = match name {
        BenchName::Soak => return crate::soak::run(args, sextant, sections),
        BenchName::Tls => BenchResult::Load(options::run(&options::TLS, args, sextant)?),
        BenchName::Backup => BenchResult::Load(options::run(&options::BACKUP, args, sextant)?),
        BenchName::Capacity => BenchResult::Table(capacity::run(args, sextant)?),
        BenchName::Catalog => BenchResult::Table(catalog::run(args, sextant)?),
        BenchName::Clone => BenchResult::Table(clones::run(args, sextant)?),
        BenchName::Branches => BenchResult::Table(branches::run(args, sextant)?),
        BenchName::Pooling => BenchResult::Table(pooling::run(args, sextant)?),
        BenchName::Growth => BenchResult::Load(growth::run(args, sextant)?),
        BenchName::Groups => BenchResult::Load(groups::run(args, sextant)?),
        BenchName::Isolation => BenchResult::Table(crate::isolation::run(args, sextant)?),
        BenchName::Drop => BenchResult::Table(drops::run(args, sextant)?),
        BenchName::Failover => BenchResult::Table(failover::run(args, sextant)?),
        BenchName::Load => BenchResult::Table(loads::run(args, sextant)?),
        BenchName::Replication => BenchResult::Table(replication::run(args, sextant)?),
        BenchName::Lag => BenchResult::Table(lag::run(args, sextant)?),
        BenchName::Region => BenchResult::Table(region::run(args, sextant)?),
        BenchName::Encryption => BenchResult::Table(encryption::run(args)?),
        BenchName::Restart => BenchResult::Table(restart::run(args, sextant)?),
        BenchName::Vector => BenchResult::Table(vector::run(args, sextant)?),
        BenchName::Gist => BenchResult::Table(gist::run(args, sextant)?),
        BenchName::Scan => BenchResult::Table(scan::run(args, sextant)?),
        BenchName::Analytics => BenchResult::Table(crate::analytics::run(args, sextant)?),
        BenchName::Queries => BenchResult::Table(queries::run(args, sextant)?),
        BenchName::Routines => BenchResult::Table(routines::run(args, sextant)?),
        BenchName::Sweep => BenchResult::Table(crate::sweep::run(args, sextant)?),
        BenchName::Aging => BenchResult::Table(crate::aging::run(args, sextant)?),
        BenchName::Contention => BenchResult::Table(crate::contention::run(args, sextant)?),
        BenchName::Footprint => BenchResult::Table(storage::footprint::run(args, sextant)?),
        BenchName::Scale => BenchResult::Table(storage::scale::run(args, sextant)?),
        BenchName::Large => BenchResult::Table(storage::large::run(args, sextant)?),
        BenchName::Tpch => BenchResult::Table(tpch::run(args, sextant)?),
        _ => BenchResult::Table(device::run(name, args, sextant)?),
    };
    match &section {
        BenchResult::Load(report) => report.print(),
        BenchResult::Table(table) => table.print(),
    }
    sections.push(section);
    Ok(())
}

pub(crate) fn write_json(run: &RunResults, file: &Path) -> Result<(), BenchError> {
    let what = format!("cannot write {}", file.display());
    let text = serde_json::to_string_pretty(run).map_err(|e| BenchError::Peer(e.to_string()))?;
    std::fs::write(file, text + "\n").map_err(BenchError::io(what))
}

// Aliases for the names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `BenchResult`")]
pub use self::BenchResult as Section;
#[deprecated(since = "0.3.0", note = "renamed to `RunResults`")]
pub use self::RunResults as Run;
