//! Benchmarks clones and restores. Measures the time from the command to the first row, which should not depend on the volume's
//! size, and read throughput relative to the source volume while the pages are still in the archive.

use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use crate::peer::{ExtraEngine, SextantCluster, SystemUnderTest};
use crate::rounds::{Series, paired_ratio};
use crate::table::ResultTable;
use crate::workload::Workload;
use crate::workload::pgbench::{Pgbench, Script};
use crate::{BenchArgs, BenchError, sql};

/// Timeout for the first row.
const TIMEOUT: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(5);

pub(crate) fn run(args: &BenchArgs, sextant: &Path) -> Result<ResultTable, BenchError> {
    let mut table = ResultTable::new("Clones and restores: time from the command to the first row");
    let (rounds, seconds) = args.rounds();
    let load = Pgbench::new(Script::TpcB, args)?;
    let reads = Pgbench::new(Script::SelectOnly, args)?;
    let cluster = SextantCluster::with_archive(sextant, args.segments)?;
    table.configuration.push(format!("{}; {}", cluster.configuration(), load.title()));
    load.load(&cluster.target())?;
    load.run(&cluster.target(), seconds)?;
    let (archive, data) = (cluster.data_dir().join("archive"), cluster.data_dir());
    for verb in ["clone", "restore"] {
        let [mut answered, mut rows, mut selects, mut of_source] = <[Series; 4]>::default();
        for round in 1..=rounds {
            let name = format!("{verb}{round}");
            let mut command = Command::new(sextant);
            command.args([verb, "main", "--to", &name, "--data"]).arg(&data).arg("--archive").arg(&archive);
            let began = Instant::now();
            let ended =
                command.stdout(Stdio::null()).status().map_err(BenchError::io("cannot create a volume"))?;
            if !ended.success() {
                return Err(BenchError::Peer(format!("sextant {verb} ended with {ended}")));
            }
            answered.values.push(began.elapsed().as_secs_f64() * 1e3);
            let engine = cluster.start_extra_engine(sextant, &name)?;
            first_row(&engine)?;
            rows.values.push(began.elapsed().as_secs_f64() * 1e3);
            selects.values.push(reads.run(&engine.target(), seconds)?.tps);
            of_source.values.push(reads.run(&cluster.target(), seconds)?.tps);
        }
        let (answered, rows) = (answered.median(), rows.median());
        table.row(format!(
            "{verb:<8} returned after {answered:>6.0} ms, first row after {rows:>6.0} ms; {:.0} selects/s in the first {seconds} s, \
             against {:.0} on the source volume",
            selects.median(),
            of_source.median()
        ));
        table.figure(format!("{verb}_reads_vs_source"), paired_ratio(&selects, &of_source), "ratio");
        table.figure(format!("{verb}_answer_ms"), answered, "ms");
        table.figure(format!("{verb}_first_row_ms"), rows, "ms");
    }
    Ok(table)
}

/// Waits until the new volume's engine returns a row by primary key.
fn first_row(engine: &ExtraEngine) -> Result<(), BenchError> {
    let began = Instant::now();
    let target = engine.target();
    sql::block_on(async {
        loop {
            let asked = async {
                let client = sql::connect(&target).await?;
                client.query_one("SELECT abalance FROM pgbench_accounts WHERE aid = 4711", &[]).await
            };
            match asked.await {
                Ok(_) => return Ok(()),
                Err(error) if began.elapsed() > TIMEOUT => {
                    return Err(sql::failed("the new volume does not answer")(error));
                }
                Err(_) => tokio::time::sleep(POLL_INTERVAL).await,
            }
        }
    })
}
