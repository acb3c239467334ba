//! The entry point of `sextant bench`: runs the selected benchmarks in order, then writes the requested output files.

use std::path::Path;

use serde::Serialize;

use crate::machine::Machine;
use crate::report::Report;
use crate::table::Table;
use crate::{
    BenchArgs, BenchError, BenchName, branches, capacity, command, compare, device, drops, encryption,
    failover, groups, growth, html, lag, loads, options, region, restart, scan, tpch,
};

/// The results of one benchmark.
#[derive(Debug, Clone, Serialize)]
#[serde(untagged)]
pub enum Section {
    /// A workload compared across several systems.
    Load(Report),
    /// Any other benchmark's free-form table.
    Table(Table),
}

/// The results of all benchmarks of one invocation.
#[derive(Debug, Clone, Serialize)]
pub struct Run {
    /// The machine that the benchmarks ran on.
    pub machine: Machine,
    /// The results in the order in which the benchmarks ran.
    pub sections: Vec<Section>,
}

/// Runs the selected benchmarks, using the binary `sextant` for the cluster. Results measured before an error are still written.
pub fn run(args: &BenchArgs, sextant: &Path) -> Result<(), BenchError> {
    let (loads, others): (Vec<BenchName>, Vec<BenchName>) =
        args.name.parts().into_iter().partition(|name| name.is_load());
    // Report missing programs before starting any server.
    if others.iter().any(|name| name.is_of_device()) {
        command::find("fio", "fio")?;
    }
    let machine = Machine::look();
    println!("{}", machine.line());
    let mut run = Run { machine, sections: Vec::new() };
    let outcome = compare::run(args, &loads, sextant, &mut run.sections)
        .and_then(|()| others.iter().try_for_each(|name| other(*name, args, sextant, &mut run.sections)));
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
    sections: &mut Vec<Section>,
) -> Result<(), BenchError> {
    let section = match name {
        BenchName::Tls => Section::Load(options::run(&options::TLS, args, sextant)?),
        BenchName::Backup => Section::Load(options::run(&options::BACKUP, args, sextant)?),
        BenchName::Capacity => Section::Table(capacity::run(args, sextant)?),
        BenchName::Clone => Section::Table(branches::run(args, sextant)?),
        BenchName::Growth => Section::Load(growth::run(args, sextant)?),
        BenchName::Groups => Section::Load(groups::run(args, sextant)?),
        BenchName::Drop => Section::Table(drops::run(args, sextant)?),
        BenchName::Failover => Section::Table(failover::run(args, sextant)?),
        BenchName::Load => Section::Table(loads::run(args, sextant)?),
        BenchName::Lag => Section::Table(lag::run(args, sextant)?),
        BenchName::Region => Section::Table(region::run(args, sextant)?),
        BenchName::Encryption => Section::Table(encryption::run(args)?),
        BenchName::Restart => Section::Table(restart::run(args, sextant)?),
        BenchName::Scan => Section::Table(scan::run(args, sextant)?),
        BenchName::Tpch => Section::Table(tpch::run(args, sextant)?),
        _ => Section::Table(device::run(name, args, sextant)?),
    };
    match &section {
        Section::Load(report) => report.print(),
        Section::Table(table) => table.print(),
    }
    sections.push(section);
    Ok(())
}

fn write_json(run: &Run, file: &Path) -> Result<(), BenchError> {
    let what = format!("cannot write {}", file.display());
    let text = serde_json::to_string_pretty(run).map_err(|e| BenchError::Peer(e.to_string()))?;
    std::fs::write(file, text + "\n").map_err(BenchError::io(what))
}
