//! Benchmarks branches: the time from `sextant branch create` to the first row through the router, the same for an endpoint without a
//! process, and the memory and disk of many idle branches.

use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use crate::disk_usage::allocated_bytes;
use crate::peer::{SextantCluster, SystemUnderTest};
use crate::rounds::{Series, ms};
use crate::table::ResultTable;
use crate::workload::ConnectionParams;
use crate::{BenchArgs, BenchError, command, process, sql};

/// How long idle engines may take to stop.
const STOP_LIMIT: Duration = Duration::from_secs(60);
/// The time for storage nodes to write the pages of the last changes, and to free what those needed.
const SETTLE: Duration = Duration::from_secs(20);
/// The size of the parent of the idle branches. Storage nodes free the log of a large load minutes later, which would hide their cost.
const IDLE_PARENT_MIB: u32 = 16;

struct Branches<'a> {
    sextant: &'a Path,
    cluster: SextantCluster,
    rows: i64,
}

pub(crate) fn run(args: &BenchArgs, sextant: &Path) -> Result<ResultTable, BenchError> {
    let mut table =
        ResultTable::new("Branches: time to the first row through the router, and the cost of idle ones");
    let (mib, timed, idle, settle) =
        if args.quick { (64, 10, 20, SETTLE / 4) } else { (4096, 100, 500, SETTLE) };
    let (mib, idle) =
        (args.mib.first().copied().unwrap_or(mib), args.databases.map_or(idle, usize::from).max(1));
    let timed = args.rounds.map_or(timed, |rounds| rounds as usize).max(1);
    let branches = Branches::start(args, sextant, mib)?;
    let (configuration, idle_mib) = (branches.cluster.configuration(), mib.min(IDLE_PARENT_MIB));
    table
        .configuration
        .push(format!("{configuration}; a parent of {mib} MiB, and of {idle_mib} MiB for the idle branches"));
    measure_times(&branches, timed, &mut table)?;
    drop(branches);
    measure_idle_cost(&Branches::start(args, sextant, idle_mib)?, idle, settle, &mut table)?;
    Ok(table)
}

fn measure_times(branches: &Branches<'_>, count: usize, table: &mut ResultTable) -> Result<(), BenchError> {
    let mut report = |name: &str, what: &str, times: Series| {
        let mut sorted = times.values.clone();
        sorted.sort_by(f64::total_cmp);
        let p99 = sorted[(sorted.len() * 99).div_ceil(100) - 1];
        table.row(format!("{what}: p50 {:.0} ms, p99 {p99:.0} ms of {}", times.median(), sorted.len()));
        table.figure(format!("branches_{name}_p99_ms"), p99, "ms");
    };
    let created = (1..=count).map(|n| branches.create(n)).collect::<Result<_, _>>()?;
    report("create", "from `branch create` to the first row", Series { values: created });
    branches.wait_until_idle()?;
    let woken = (1..=count).map(|n| branches.read(n, Instant::now())).collect::<Result<_, _>>()?;
    report("wake", "from a connection to an idle branch to the first row", Series { values: woken });
    Ok(())
}

fn measure_idle_cost(
    branches: &Branches<'_>,
    count: usize,
    settle: Duration,
    table: &mut ResultTable,
) -> Result<(), BenchError> {
    let settled_footprint = || {
        branches.wait_until_idle()?;
        std::thread::sleep(settle);
        Ok::<_, BenchError>(branches.footprint())
    };
    let before = settled_footprint()?;
    (1..=count).try_for_each(|n| branches.create(n).map(drop))?;
    let after = settled_footprint()?;
    let [memory, disk] = [0, 1].map(|n| (after[n] as f64 - before[n] as f64) / count as f64 / 1024.0);
    let engines = branches.endpoint_processes();
    table.row(format!("{count} idle branches that were each read: {engines} processes; {memory:.0} KiB of memory and {disk:.0} KiB of disk each"));
    table.figure("branches_idle_processes", engines as f64, "processes");
    table.figure("branches_idle_memory_kib", memory, "KiB");
    table.figure("branches_idle_disk_kib", disk, "KiB");
    Ok(())
}

impl<'a> Branches<'a> {
    /// Starts a cluster with a parent of `mib` MiB.
    fn start(args: &BenchArgs, sextant: &'a Path, mib: u32) -> Result<Branches<'a>, BenchError> {
        let cluster = SextantCluster::with_archive(sextant, args.segments)?;
        let branches = Branches { sextant, cluster, rows: i64::from(mib) * sql::ROWS_PER_MIB };
        branches.load()?;
        // The first branch waits until the load is archived, and starts the router.
        branches.create(0).map(|_| branches)
    }

    fn load(&self) -> Result<(), BenchError> {
        sql::block_on(async {
            let load = async {
                let client = sql::connect(&self.cluster.target()).await?;
                client.batch_execute("CREATE TABLE items (id int8 PRIMARY KEY, body text)").await?;
                sql::fill(&client, self.rows, |rows| {
                    format!("INSERT INTO items SELECT g, repeat(md5(g::text), 31) FROM {rows}")
                })
                .await?;
                client.batch_execute("ANALYZE items").await
            };
            load.await.map_err(sql::failed("cannot load the parent"))
        })
    }

    /// Creates branch number `n` and reads a row. Returns the milliseconds that both took.
    fn create(&self, n: usize) -> Result<f64, BenchError> {
        let (mut create, began) = (Command::new(self.sextant), Instant::now());
        create
            .args(["branch", "create", &format!("b{n}"), "--idle", "1s", "--data"])
            .arg(self.cluster.data_dir());
        command::output(&mut create)?;
        self.read(n, began)
    }

    /// Reads a row of branch number `n`, another one for each branch. Returns the milliseconds since `began`.
    fn read(&self, n: usize, began: Instant) -> Result<f64, BenchError> {
        let router = self.cluster.router();
        let target = ConnectionParams { database: format!("{}--b{n}", router.database), ..router };
        let id = n as i64 * 1_000_003 % self.rows;
        sql::block_on(async {
            let read = async {
                sql::connect(&target).await?.query_one("SELECT body FROM items WHERE id = $1", &[&id]).await
            };
            read.await.map(|_| ms(began.elapsed())).map_err(sql::failed(format!("cannot read branch b{n}")))
        })
    }

    fn endpoint_processes(&self) -> usize {
        let is_endpoint = |pid: &u32| {
            let line = std::fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default();
            line.split(|byte| *byte == 0).any(|word| word == b"--endpoint")
        };
        process::tree(self.cluster.supervisor()).into_iter().filter(is_endpoint).count()
    }

    fn wait_until_idle(&self) -> Result<(), BenchError> {
        let began = Instant::now();
        while self.endpoint_processes() > 0 {
            if began.elapsed() > STOP_LIMIT {
                return Err(BenchError::Peer("the engines of idle branches did not stop".to_owned()));
            }
            std::thread::sleep(Duration::from_millis(100));
        }
        Ok(())
    }

    /// Returns the private memory of all processes, and the disk space of the cluster's folder with its archive.
    fn footprint(&self) -> [u64; 2] {
        let memory =
            process::tree(self.cluster.supervisor()).into_iter().filter_map(process::private_bytes).sum();
        [memory, allocated_bytes(&self.cluster.data_dir(), &|_| true)]
    }
}
