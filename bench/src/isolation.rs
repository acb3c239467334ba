//! Benchmarks one volume's commit latency while another volume on the same storage nodes loads in bulk. The
//! baseline is the same volume on quiet nodes.

use std::cell::Cell;
use std::path::Path;
use std::time::{Duration, Instant};

use tokio_postgres::{Client, Error};

use crate::peer::{SextantCluster, SystemUnderTest};
use crate::rounds::{Series, ms, paired_ratio};
use crate::table::ResultTable;
use crate::workload::{ConnectionParams, buckets, percentile_ms};
use crate::{BenchArgs, BenchError, sql};

const START_LIMIT: Duration = Duration::from_secs(60);
/// The time for warming up, and for the nodes to finish the work of a load.
const SETTLE: Duration = Duration::from_secs(3);
/// The size of the rows that one statement of the load inserts.
const STATEMENT_MIB: i64 = 16;

/// The commits of each round.
#[derive(Default)]
struct Commits {
    per_s: Series,
    p50: Series,
    p99: Series,
}

impl Commits {
    fn add(&mut self, latencies_ms: &[f64], time: Duration) {
        let counts = buckets(latencies_ms.iter().copied());
        self.per_s.values.push(latencies_ms.len() as f64 / time.as_secs_f64());
        self.p50.values.push(percentile_ms(&counts, 0.5));
        self.p99.values.push(percentile_ms(&counts, 0.99));
    }

    fn row(&self, name: &str) -> String {
        let [per_s, p50, p99] = [&self.per_s, &self.p50, &self.p99].map(|series| series.median());
        format!("{name:<16} {per_s:>7.0} commits/s, p50 {p50:>6.2} ms, p99 {p99:>6.2} ms")
    }
}

pub(crate) fn run(args: &BenchArgs, sextant: &Path) -> Result<ResultTable, BenchError> {
    let (rounds, seconds) = args.rounds();
    let time = Duration::from_secs(seconds.into());
    let cluster = SextantCluster::start(sextant, args.segments)?;
    let neighbour = cluster.start_extra_engine(sextant, "neighbour")?;
    neighbour.wait_for("writer", START_LIMIT)?;
    let mut table = ResultTable::new("Commit latency beside another volume's bulk load");
    table.configuration.push(cluster.configuration());
    table.configuration.push(format!(
        "{} clients that insert a row and commit; a second engine on this host loads rows of 1 KB into its \
         own volume; {rounds} rounds of {seconds} s",
        args.clients
    ));
    let (target, mut quiet, mut beside) = (cluster.target(), Commits::default(), Commits::default());
    let mut load_beside = Series::default();
    let load_alone = sql::block_on(async {
        let loader =
            prepare(&target, &neighbour.target()).await.map_err(sql::failed("cannot create tables"))?;
        for _ in 0..rounds {
            commit_for(&target, args.clients, SETTLE).await?;
            quiet.add(&commit_for(&target, args.clients, time).await?, time);
            let (latencies, rate) = load_during(&loader, commit_for(&target, args.clients, time)).await?;
            beside.add(&latencies?, time);
            load_beside.values.push(rate);
        }
        Ok(load_during(&loader, tokio::time::sleep(time)).await?.1)
    })?;
    table.row(quiet.row("quiet"));
    table.row(beside.row("beside the load"));
    table
        .row(format!("the load: {:.0} MiB/s beside them, {load_alone:.0} MiB/s alone", load_beside.median()));
    table.figure("isolation_quiet_p99_ms", quiet.p99.median(), "ms");
    table.figure("isolation_loaded_p99_ms", beside.p99.median(), "ms");
    table.figure("isolation_p99_ratio", paired_ratio(&beside.p99, &quiet.p99), "ratio");
    table.figure("isolation_load_beside_mib_per_s", load_beside.median(), "MiB/s");
    table.figure("isolation_load_alone_mib_per_s", load_alone, "MiB/s");
    Ok(table)
}

/// Creates a table in each volume, and returns the connection to the neighbour.
async fn prepare(own: &ConnectionParams, neighbour: &ConnectionParams) -> Result<Client, Error> {
    let commits = "create table commits (id bigserial primary key, filler text)";
    sql::connect(own).await?.batch_execute(commits).await?;
    let loader = sql::connect(neighbour).await?;
    loader.batch_execute("create table loaded (n int8, filler text)").await?;
    Ok(loader)
}

/// Loads rows until `work` ends. Returns its result, and the MiB of rows loaded per second.
async fn load_during<T>(loader: &Client, work: impl Future<Output = T>) -> Result<(T, f64), BenchError> {
    let rows = STATEMENT_MIB * sql::ROWS_PER_MIB;
    let insert =
        format!("insert into loaded select g, repeat(md5(g::text), 31) from generate_series(1, {rows}) g");
    let (is_over, begun) = (Cell::new(false), Instant::now());
    let load = async {
        let mut mib = 0;
        while !is_over.get() {
            loader.batch_execute(&insert).await?;
            mib += STATEMENT_MIB;
        }
        let rate = mib as f64 / begun.elapsed().as_secs_f64();
        Ok::<_, Error>(rate)
    };
    let work = async {
        let result = work.await;
        is_over.set(true);
        result
    };
    let (rate, result) = tokio::join!(load, work);
    Ok((result, rate.map_err(sql::failed("the load failed"))?))
}

/// Runs the clients for `time`, and returns the latency of each commit in milliseconds.
async fn commit_for(target: &ConnectionParams, clients: u32, time: Duration) -> Result<Vec<f64>, BenchError> {
    let running: Vec<_> = (0..clients).map(|_| tokio::spawn(client(target.clone(), time))).collect();
    let mut all = Vec::new();
    for client in running {
        let ended = client.await.map_err(|error| BenchError::Peer(format!("a client stopped: {error}")))?;
        all.extend(ended.map_err(sql::failed("a workload client failed"))?);
    }
    Ok(all)
}

async fn client(target: ConnectionParams, time: Duration) -> Result<Vec<f64>, Error> {
    let client = sql::connect(&target).await?;
    let insert = client.prepare("insert into commits (filler) values (repeat('x', 100))").await?;
    let (mut latencies, until) = (Vec::new(), Instant::now() + time);
    while Instant::now() < until {
        let begun = Instant::now();
        client.execute(&insert, &[]).await?;
        latencies.push(ms(begun.elapsed()));
    }
    Ok(latencies)
}
