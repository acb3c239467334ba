//! Benchmarks transaction pooling: many clients run point selects over few engine connections, through the router and through PgBouncer
//! in front of the same engine. Both get the simple query protocol, because PgBouncer before 1.21 cannot pool prepared statements.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use tokio::task::JoinSet;
use tokio_postgres::{Client, Error, SimpleQueryMessage};

use crate::peer::{SextantCluster, SystemUnderTest, free_ports};
use crate::rounds::{Series, paired_ratio};
use crate::table::ResultTable;
use crate::workload::ConnectionParams;
use crate::{BenchArgs, BenchError, command, process, sql};

const POOL_SIZE: u16 = 50;
const ROWS: i64 = 100_000;
/// The number of clients that connect at the same time.
const CONNECTING: usize = 50;
/// The time that the clients run before their transactions are counted.
const WARM_UP: Duration = Duration::from_secs(2);

/// A PgBouncer process, which is killed on drop.
struct PgBouncer {
    process: Child,
    target: ConnectionParams,
    _folder: tempfile::TempDir,
}

impl PgBouncer {
    fn start(program: &Path, engine: &ConnectionParams, clients: usize) -> Result<PgBouncer, BenchError> {
        let folder = tempfile::tempdir().map_err(BenchError::io("cannot make a temporary folder"))?;
        let (file, port) = (folder.path().join("pgbouncer.ini"), free_ports(1)?);
        let ConnectionParams { user, database, .. } = engine;
        let settings = format!(
            "[databases]\n{database} = host=127.0.0.1 port={} user={user}\n[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = {port}\n\
             listen_backlog = 1024\nunix_socket_dir =\nauth_type = any\npool_mode = transaction\ndefault_pool_size = {POOL_SIZE}\n\
             max_client_conn = {}\nlog_connections = 0\nlog_disconnections = 0\n",
            engine.port,
            clients + CONNECTING
        );
        std::fs::write(&file, settings).map_err(BenchError::io("cannot write PgBouncer's configuration"))?;
        let mut command = Command::new(program);
        // PgBouncer refuses to run as root.
        if file.metadata().is_ok_and(|meta| meta.uid() == 0) {
            command.args(["-u", "nobody"]);
        }
        let process = command
            .arg("-q")
            .arg(file)
            .stdin(Stdio::null())
            .spawn()
            .map_err(BenchError::io("cannot start PgBouncer"))?;
        Ok(PgBouncer { process, target: ConnectionParams { port, ..engine.clone() }, _folder: folder })
    }
}

impl Drop for PgBouncer {
    fn drop(&mut self) {
        // An error means that the process has ended already.
        let _ = self.process.kill().and_then(|()| self.process.wait());
    }
}

pub(crate) fn run(args: &BenchArgs, sextant: &Path) -> Result<ResultTable, BenchError> {
    let debian = Some(PathBuf::from("/usr/sbin/pgbouncer")).filter(|program| program.is_file());
    let program = debian.map_or_else(|| command::find("pgbouncer", "pgbouncer"), Ok)?;
    let version = command::output(Command::new(&program).arg("--version"))?.stdout;
    let ((rounds, seconds), clients) = (args.rounds(), if args.quick { 500 } else { 10_000 });
    if sextant_node::open_files::raise_limit() < clients as u64 + 1000 {
        return Err(BenchError::Peer(format!(
            "{clients} clients need a higher limit on open files (ulimit -Hn)"
        )));
    }
    let mut table = ResultTable::new("Transaction pooling: point selects of many clients");
    let cluster = SextantCluster::with_pool(sextant, args.segments, POOL_SIZE)?;
    let version = version.lines().next().unwrap_or_default();
    table.configuration.push(format!(
        "{clients} clients over {POOL_SIZE} connections; {version}; {rounds} rounds of {seconds} s"
    ));
    let bouncer = PgBouncer::start(&program, &cluster.target(), clients)?;
    sql::block_on(async {
        let load = async {
            let client = sql::connect(&cluster.target()).await?;
            client.batch_execute("CREATE TABLE items (id int8 PRIMARY KEY, body text)").await?;
            sql::fill(&client, ROWS, |rows| format!("INSERT INTO items SELECT g, g::text FROM {rows}"))
                .await?;
            client.batch_execute("ANALYZE items").await
        };
        load.await.map_err(sql::failed("cannot load the table"))
    })?;
    let sides = [
        ("router", cluster.router(), cluster.router_pid()?, false),
        ("PgBouncer", bouncer.target.clone(), bouncer.process.id(), false),
        ("router, prepared", cluster.router(), cluster.router_pid()?, true),
    ];
    let [mut tps, mut cpu_us] = <[[Series; 3]; 2]>::default();
    for _ in 0..rounds {
        for (n, (name, target, pid, is_prepared)) in sides.iter().enumerate() {
            let round = measure((target, *pid), clients, *is_prepared, Duration::from_secs(seconds.into()));
            let (rate, cost) = sql::block_on(async { round.await.map_err(sql::failed(*name))? })?;
            tps[n].values.push(rate);
            cpu_us[n].values.push(cost);
        }
    }
    for (n, (name, ..)) in sides.iter().enumerate() {
        let (rate, spread, cost) = (tps[n].median(), tps[n].spread() * 100.0, cpu_us[n].median());
        table.row(format!("{name:<17} {rate:>7.0} selects/s (spread {spread:.0} %), {cost:.1} us of the pooler's CPU time each"));
    }
    table.figure("pooling_tps", tps[0].median(), "tps");
    table.figure("pooling_vs_pgbouncer", paired_ratio(&tps[0], &tps[1]), "ratio");
    table.figure("pooling_prepared_tps", tps[2].median(), "tps");
    Ok(table)
}

/// Returns the selects per second, and the pooler's CPU microseconds for each. The inner error is a wrong answer.
async fn measure(
    (target, pid): (&ConnectionParams, u32),
    count: usize,
    is_prepared: bool,
    duration: Duration,
) -> Result<Result<(f64, f64), BenchError>, Error> {
    let mut clients = Vec::with_capacity(count);
    while clients.len() < count {
        let connecting = (clients.len()..count).take(CONNECTING).map(|_| sql::connect(target));
        clients.extend(futures_util::future::try_join_all(connecting).await?);
    }
    let (start, mut running) = (Instant::now() + WARM_UP, JoinSet::new());
    for (n, client) in clients.into_iter().enumerate() {
        running.spawn(select_until(client, n as u64, is_prepared, start..start + duration));
    }
    let cpu_s = || process::read_stat(pid).map_or(0.0, |stat| stat.own / process::TICKS);
    tokio::time::sleep_until(start.into()).await;
    let before = cpu_s();
    tokio::time::sleep_until((start + duration).into()).await;
    let (used, mut selects) = (cpu_s() - before, 0.0);
    for counted in running.join_all().await {
        match counted? {
            Some(count) => selects += f64::from(count),
            None => {
                return Ok(Err(BenchError::Peer(
                    "a client received a row that it did not ask for".to_owned(),
                )));
            }
        }
    }
    Ok(Ok((selects / duration.as_secs_f64(), used * 1e6 / selects.max(1.0))))
}

/// Returns the number of selects that ended in `counted`, or `None` after a wrong answer.
async fn select_until(
    client: Client,
    seed: u64,
    is_prepared: bool,
    counted: std::ops::Range<Instant>,
) -> Result<Option<u32>, Error> {
    let (mut random, mut count) = (fastrand::Rng::with_seed(seed), 0);
    let prepared =
        if is_prepared { Some(client.prepare("SELECT body FROM items WHERE id = $1").await?) } else { None };
    while Instant::now() < counted.end {
        let id = random.i64(0..ROWS);
        let body = match &prepared {
            Some(statement) => client.query_one(statement, &[&id]).await?.get::<_, &str>(0).parse().ok(),
            None => client
                .simple_query(&format!("SELECT body FROM items WHERE id = {id}"))
                .await?
                .iter()
                .find_map(|message| match message {
                    SimpleQueryMessage::Row(row) => row.get(0)?.parse().ok(),
                    _ => None,
                }),
        };
        if body != Some(id) {
            return Ok(None);
        }
        count += u32::from(counted.contains(&Instant::now()));
    }
    Ok(Some(count))
}
