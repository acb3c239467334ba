//! Runs one workload on all systems under test in round-robin order, so that changes in the machine's speed affect all of them
//! equally. Log volume and per-process CPU time are sampled before and after each round.

use std::path::Path;

use crate::cpu::{self, CpuSecondsByRole};
use crate::peer::{LogWriteCounters, Postgres, Replication, SextantCluster, SystemUnderTest};
use crate::report::{Metric, Report, RoundResult, SystemResults};
use crate::rounds::paired_ratio;
use crate::run::BenchResult;
use crate::workload::{self, Workload};
use crate::{BenchArgs, BenchError, BenchName};

/// Display name of the baseline cluster started by `--before`.
pub(crate) const BEFORE: &str = "Sextant before";

/// Runs the named workloads on all systems under test and prints each report as it completes.
pub fn run(
    args: &BenchArgs,
    names: &[BenchName],
    sextant: &Path,
    sections: &mut Vec<BenchResult>,
) -> Result<(), BenchError> {
    // Report missing programs before starting any server.
    let load = |name: &BenchName| Ok((*name, workload::from_name(*name, args)?));
    let loads: Vec<(BenchName, Box<dyn Workload>)> =
        names.iter().map(load).collect::<Result<_, BenchError>>()?;
    if loads.is_empty() {
        return Ok(());
    }
    eprintln!("starting Sextant and the systems it is compared with ...");
    let mut peers: Vec<Box<dyn SystemUnderTest>> =
        vec![Box::new(SextantCluster::start(sextant, args.segments)?)];
    match &args.before {
        Some(before) => peers.push(Box::new(SextantCluster::start(before, args.segments)?.with_name(BEFORE))),
        None => {
            peers.push(Box::new(Postgres::start(Replication::Quorum)?));
            peers.push(Box::new(Postgres::start(Replication::Alone)?));
        }
    }
    for (name, load) in &loads {
        let report = compare(args, *name, load.as_ref(), &peers)?;
        report.print();
        sections.push(BenchResult::Load(report));
    }
    Ok(())
}

fn compare(
    args: &BenchArgs,
    name: BenchName,
    load: &dyn Workload,
    peers: &[Box<dyn SystemUnderTest>],
) -> Result<Report, BenchError> {
    let (rounds, seconds) = args.rounds();
    eprintln!("{}: loading ...", load.title());
    for peer in peers {
        load.load(&peer.target())?;
    }
    let mut sides: Vec<(&dyn SystemUnderTest, SystemResults)> =
        peers.iter().map(|peer| (peer.as_ref(), SystemResults::for_system(peer.as_ref()))).collect();
    alternate(load, &mut sides, rounds, seconds)?;
    let mut checks = Vec::new();
    for peer in peers {
        let checked =
            load.check(&peer.target()).map_err(|e| BenchError::Peer(format!("{}: {e}", peer.name())))?;
        checks.extend(checked.map(|what| format!("{}: {what}", peer.name())));
    }
    let sides: Vec<SystemResults> = sides.into_iter().map(|(_, side)| side).collect();
    let figures = figures(name, args.clients, &sides);
    let title = format!("{}, {rounds} rounds of {seconds} s", load.title());
    Ok(Report { name: name.result_prefix(), title, sides, checks, figures })
}

/// Runs `rounds` rounds of `load`, alternating between the systems under test.
pub(crate) fn alternate(
    load: &dyn Workload,
    sides: &mut [(&dyn SystemUnderTest, SystemResults)],
    rounds: u32,
    seconds: u32,
) -> Result<(), BenchError> {
    for round in 1..=rounds {
        for (peer, side) in &mut *sides {
            add_round(load, *peer, side, (round, rounds), seconds)?;
        }
    }
    Ok(())
}

/// Runs one round of `load` on `peer`, and adds it to `side`.
pub(crate) fn add_round(
    load: &dyn Workload,
    peer: &dyn SystemUnderTest,
    side: &mut SystemResults,
    (round, rounds): (u32, u32),
    seconds: u32,
) -> Result<(), BenchError> {
    let measured = measure(load, peer, seconds)?;
    eprintln!("round {round}/{rounds} {:<24} {:>8.0} tps", side.name, measured.measured.tps);
    side.rounds.push(measured);
    Ok(())
}

fn measure(load: &dyn Workload, peer: &dyn SystemUnderTest, seconds: u32) -> Result<RoundResult, BenchError> {
    let processes = peer.processes()?;
    let (cpu, written): (CpuSecondsByRole, LogWriteCounters) =
        (cpu::cpu_time_used(&processes), peer.written()?);
    let measured = load.run(&peer.target(), seconds)?;
    if measured.failed > 0 {
        let failed = measured.failed;
        return Err(BenchError::Peer(format!("{}: {failed} transactions failed", peer.name())));
    }
    let transactions = (measured.tps * f64::from(seconds)).max(1.0);
    let cpu = cpu::cpu_time_delta(&cpu, &cpu::cpu_time_used(&processes));
    let cpu_us = cpu.into_iter().map(|(role, seconds)| (role, seconds * 1e6 / transactions)).collect();
    let written = peer.written()?.since(&written);
    Ok(RoundResult {
        measured,
        cpu_us,
        log_bytes: written.log_bytes / transactions,
        requests: written.requests.map(|requests| requests / transactions),
    })
}

fn figures(name: BenchName, clients: u32, sides: &[SystemResults]) -> Vec<Metric> {
    let short = name.result_prefix();
    let (ours, quorum, alone) = match sides {
        [ours, before] => return ours.ratios_to(before, &format!("{short}_vs_before")),
        [ours, quorum, alone] => (ours, quorum, alone),
        _ => return Vec::new(),
    };
    let ratio = |other: &SystemResults| paired_ratio(&ours.comparison_tps(), &other.comparison_tps());
    let one = if clients == 1 { "_one_client" } else { "" };
    let mut figures = vec![
        Metric::new(format!("{short}{one}_vs_pg_quorum"), ratio(quorum), "ratio"),
        Metric::new(format!("{short}{one}_vs_pg_alone"), ratio(alone), "ratio"),
        Metric::new(format!("{short}_tps"), ours.tps().median(), "tps"),
        Metric::new(format!("{short}_p99_ms"), ours.percentile_ms(0.99), "ms"),
        Metric::new(format!("{short}_cpu_us_per_txn"), ours.cpu_us_per_transaction().values().sum(), "us"),
    ];
    if name == BenchName::Tpcc {
        let per_min = |side: &SystemResults| side.comparison_tps().median() * 60.0;
        figures.push(Metric::new("tpcc_new_orders_per_min", per_min(ours), "1/min"));
        figures.push(Metric::new("tpcc_pg_quorum_new_orders_per_min", per_min(quorum), "1/min"));
    }
    if ours.log_bytes_per_transaction() > 1.0 {
        figures.push(Metric::new(
            format!("{short}_redo_bytes_per_txn"),
            ours.log_bytes_per_transaction(),
            "bytes",
        ));
        figures.push(Metric::new(
            format!("{short}_pg_wal_bytes_per_txn"),
            alone.log_bytes_per_transaction(),
            "bytes",
        ));
    }
    if let Some(requests) = ours.log_writes_per_transaction().filter(|requests| *requests > 0.001) {
        figures.push(Metric::new(format!("{short}_requests_per_txn"), requests, "requests"));
    }
    figures
}
