//! Takes one large volume through a load, traffic, the loss of a zone, repair, a branch, and a restore into
//! a new cluster. Its table must have the predicted checksum in the volume, the branch and the restore.

use std::path::Path;
use std::time::{Duration, Instant};

use super::MIB;
use super::ledger::Ledger;
use crate::peer::{STORAGE_ROLE, SextantCluster, StorageNodes, SystemUnderTest};
use crate::table::ResultTable;
use crate::{BenchArgs, BenchError, sql};

/// The default limit would decide the time of the repair.
const COPY_RATE: &str = "copy_bytes_per_s=1073741824";
/// Six nodes share one disk, so their logs must leave room for the pages.
const LOG_BUDGET: &str = "--log-budget-bytes=268435456";
const UPDATES: usize = 20_000;
/// The time that each wait may take, for each GiB of the volume.
const LIMIT_PER_GIB: Duration = Duration::from_secs(300);
const ENGINE_START_LIMIT: Duration = Duration::from_secs(120);

pub(crate) fn run(args: &BenchArgs, sextant: &Path) -> Result<ResultTable, BenchError> {
    let mib = match args.mib[..] {
        [] if args.quick => 1 << 10,
        [] => 40 << 10,
        [mib] => mib,
        _ => return Err(BenchError::Usage("the benchmark large takes one size in --mib".to_owned())),
    };
    let limit = LIMIT_PER_GIB * (1 + (mib >> 10));
    let mut table = ResultTable::new("A large volume: load, a lost zone, repair, a branch and a restore");
    let cluster = SextantCluster::launch_with(sextant, args.segments, &[LOG_BUDGET])?;
    table.configuration.push(format!("{}; {LOG_BUDGET}; {COPY_RATE}", cluster.configuration()));
    let (nodes, target) = (StorageNodes { cluster: &cluster, sextant }, cluster.target());

    let mut ledger = timed(&mut table, "load", || Ledger::load(&target, mib))?;
    timed(&mut table, "traffic", || ledger.update(&target, UPDATES))?;
    nodes.lose_zone(0)?;
    nodes.configure(STORAGE_ROLE, COPY_RATE)?;
    timed(&mut table, "traffic_without_zone", || ledger.update(&target, UPDATES))?;
    timed(&mut table, "repair", || nodes.wait_until_repaired(limit))?;
    nodes.admin(&["verify"])?;
    timed(&mut table, "checksum", || ledger.check(&target))?;
    nodes.archive_now("final", limit)?;
    let sizes = [
        ("database", sql::database_mib(&target)?),
        ("page_stores", nodes.page_store_bytes()? / MIB),
        ("archive", nodes.archive_bytes() / MIB),
    ];
    for (name, mib) in sizes {
        table.row(format!("{name:<22} {mib:>8.0} MiB"));
        table.figure(format!("large_{name}_mib"), mib, "MiB");
    }
    let archive = cluster.data_dir().join("archive");
    check_copy("clone", &nodes, &archive, &ledger, &mut table)?;

    // Only the archive outlives the cluster.
    let folder = tempfile::tempdir().map_err(BenchError::io("cannot make a temporary folder"))?;
    let saved = folder.path().join("archive");
    std::fs::rename(&archive, &saved).map_err(BenchError::io("cannot move the archive"))?;
    drop(cluster);
    let cluster = SextantCluster::start(sextant, args.segments)?;
    check_copy("restore", &StorageNodes { cluster: &cluster, sextant }, &saved, &ledger, &mut table)?;
    Ok(table)
}

/// Creates a volume from the archive with the command `verb`, and checks its table.
fn check_copy(
    verb: &str,
    nodes: &StorageNodes<'_>,
    archive: &Path,
    ledger: &Ledger,
    table: &mut ResultTable,
) -> Result<(), BenchError> {
    let engine = timed(table, verb, || {
        nodes.admin(&[
            verb,
            "main",
            "--to",
            verb,
            "--no-endpoint",
            "--archive",
            &archive.to_string_lossy(),
        ])?;
        let engine = nodes.cluster.start_extra_engine(nodes.sextant, verb)?;
        engine.wait_for("writer", ENGINE_START_LIMIT).map(|()| engine)
    })?;
    timed(table, &format!("{verb}_checksum"), || ledger.check(&engine.target()))
}

fn timed<T>(
    table: &mut ResultTable,
    name: &str,
    step: impl FnOnce() -> Result<T, BenchError>,
) -> Result<T, BenchError> {
    let began = Instant::now();
    let outcome = step()?;
    let seconds = began.elapsed().as_secs_f64();
    table.row(format!("{name:<22} {seconds:>8.1} s"));
    table.figure(format!("large_{name}_s"), seconds, "s");
    Ok(outcome)
}
