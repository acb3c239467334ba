//! Benchmarks bulk loading against PostgreSQL, both with the same quorum and standalone: COPY with and without keys, INSERT ...
//! SELECT, and adding a primary key to a loaded table as a restore does.

use std::path::Path;
use std::pin::pin;
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures_util::SinkExt;
use tokio_postgres::Client;

use crate::cpu::{self, CLIENT_ROLE, CpuSecondsByRole};
use crate::peer::{Postgres, Replication, SextantCluster, SystemUnderTest};
use crate::rounds::{Series, paired_ratio};
use crate::sql::{self, failed};
use crate::table::ResultTable;
use crate::{BenchArgs, BenchError};

/// Size of a CopyData message in bytes, the same as psql sends.
const MESSAGE: usize = 8 << 10;
/// Length of the text column in `Rows::Text` rows.
const TEXT: usize = 84;
/// The longest wait for standbys or storage nodes to apply a load.
const CATCH_UP_LIMIT: Duration = Duration::from_secs(60);

const ACCOUNTS: &str = "(aid int not null, bid int, abalance int, filler char(84))";
const KEYED: &str = "(aid int primary key, bid int, abalance int, filler char(84))";

/// The contents of a row's non-key columns.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Rows {
    /// Zero and an empty string, as in pgbench's accounts table.
    Accounts,
    /// A random number and text that fills the column.
    Text,
}

/// The command that a step times: COPY of generated rows, or an SQL statement.
#[derive(Clone, Copy)]
enum LoadMethod {
    Copy(Rows),
    Statement(&'static str),
}

/// One bulk-load measurement.
struct Step {
    /// The prefix of the step's result names.
    name: &'static str,
    title: &'static str,
    /// Setup statements, which are not timed.
    before: &'static [&'static str],
    columns: &'static str,
    /// A column that gets a secondary index.
    indexed: Option<&'static str>,
    way: LoadMethod,
}

/// The order matters: some steps use the table that the previous step filled.
const STEPS: [Step; 6] = [
    Step {
        name: "load_no_key",
        title: "COPY, no key",
        before: &[],
        columns: ACCOUNTS,
        indexed: None,
        way: LoadMethod::Copy(Rows::Accounts),
    },
    Step {
        name: "load_add_key",
        title: "ADD PRIMARY KEY",
        before: &[],
        columns: "",
        indexed: None,
        way: LoadMethod::Statement("alter table loaded add primary key (aid)"),
    },
    Step {
        name: "load",
        title: "COPY, primary key",
        before: &[],
        columns: KEYED,
        indexed: None,
        way: LoadMethod::Copy(Rows::Accounts),
    },
    Step {
        name: "load_select",
        title: "INSERT ... SELECT",
        before: &["drop table if exists source", "alter table loaded rename to source"],
        columns: KEYED,
        indexed: None,
        way: LoadMethod::Statement("insert into loaded select * from source"),
    },
    Step {
        name: "load_text",
        title: "COPY of text, key",
        before: &["drop table source"],
        columns: KEYED,
        indexed: None,
        way: LoadMethod::Copy(Rows::Text),
    },
    Step {
        name: "load_random",
        title: "COPY of text, 2 indexes",
        before: &[],
        columns: KEYED,
        indexed: Some("abalance"),
        way: LoadMethod::Copy(Rows::Text),
    },
];

/// The duration of a step on one system under test, in seconds per round.
#[derive(Default)]
struct Times {
    wall: Series,
    /// CPU time of the server processes.
    cpu: Series,
}

pub(crate) fn run(args: &BenchArgs, sextant: &Path) -> Result<ResultTable, BenchError> {
    let rounds = args.rounds.unwrap_or(if args.quick { 1 } else { 3 }).max(1);
    let rows = i64::from(args.rows.unwrap_or(if args.quick { 500_000 } else { 5_000_000 }));
    let mut table = ResultTable::new("Bulk loading: median seconds, compared with PostgreSQL");
    let ours = SextantCluster::start(sextant, args.segments)?;
    let quorum = Postgres::start(Replication::Quorum)?;
    let alone = Postgres::start(Replication::Alone)?;
    let sides: [&dyn SystemUnderTest; 3] = [&ours, &quorum, &alone];
    table.configuration = sides.iter().map(|side| side.configuration()).collect();
    table
        .configuration
        .push(format!("{rows} rows like those of pgbench_accounts, {rounds} alternating rounds"));
    let mut times: Vec<[Times; 3]> = STEPS.iter().map(|_| Default::default()).collect();
    for _ in 0..rounds {
        for (step, times) in STEPS.iter().zip(&mut times) {
            let data = match step.way {
                LoadMethod::Copy(kind) => copy_data(kind, rows),
                LoadMethod::Statement(_) => Bytes::new(),
            };
            for (side, times) in sides.iter().zip(times) {
                measure(step, *side, (rows, &data), times)?;
                cpu::wait_until_quiet(&side.processes()?, CATCH_UP_LIMIT);
                eprintln!("{}: {} is done", side.name(), step.title);
            }
        }
    }
    for (step, times) in STEPS.iter().zip(&times) {
        report(step, times, &mut table);
    }
    Ok(table)
}

/// Reports each system's times for `step`, and Sextant's throughput relative to PostgreSQL's.
fn report(step: &Step, [ours, quorum, alone]: &[Times; 3], table: &mut ResultTable) {
    let ratio = |theirs: &Times| paired_ratio(&theirs.wall, &ours.wall);
    let seconds = |of: &Times| format!("{:>6.1} s (cpu {:>6.1})", of.wall.median(), of.cpu.median());
    table.row(format!(
        "{:<23} Sextant {}   quorum {}   alone {}   {:>5.2} x, {:>5.2} x",
        step.title,
        seconds(ours),
        seconds(quorum),
        seconds(alone),
        ratio(quorum),
        ratio(alone)
    ));
    table.figure(format!("{}_vs_pg_quorum", step.name), ratio(quorum), "ratio");
    table.figure(format!("{}_vs_pg_alone", step.name), ratio(alone), "ratio");
    table.figure(format!("{}_cpu_vs_pg_alone", step.name), paired_ratio(&ours.cpu, &alone.cpu), "ratio");
}

fn measure(
    step: &Step,
    side: &dyn SystemUnderTest,
    (rows, data): (i64, &Bytes),
    times: &mut Times,
) -> Result<(), BenchError> {
    let (target, processes) = (side.target(), side.processes()?);
    sql::block_on(async {
        let what = || failed(format!("{}: {}", side.name(), step.title));
        let client = sql::connect(&target).await.map_err(what())?;
        prepare(&client, step).await.map_err(what())?;
        let (before, began): (CpuSecondsByRole, Instant) = (cpu::cpu_time_used(&processes), Instant::now());
        match step.way {
            LoadMethod::Copy(_) => copy(&client, data).await.map_err(what())?,
            LoadMethod::Statement(text) => client.batch_execute(text).await.map_err(what())?,
        }
        times.wall.values.push(began.elapsed().as_secs_f64());
        let used = cpu::cpu_time_delta(&before, &cpu::cpu_time_used(&processes));
        times.cpu.values.push(used.iter().filter(|(role, _)| *role != CLIENT_ROLE).map(|(_, s)| s).sum());
        let found = client.query_one("select count(*), max(aid) from loaded", &[]).await.map_err(what())?;
        match (found.get::<_, i64>(0), found.get::<_, i32>(1)) {
            (count, last) if count == rows && i64::from(last) == rows => Ok(()),
            found => {
                Err(BenchError::Peer(format!("{}: {} rows, not {rows}: {found:?}", side.name(), step.title)))
            }
        }
    })
}

async fn prepare(client: &Client, step: &Step) -> Result<(), tokio_postgres::Error> {
    for statement in step.before {
        client.batch_execute(statement).await?;
    }
    if step.columns.is_empty() {
        return Ok(());
    }
    client.batch_execute("drop table if exists loaded").await?;
    client.batch_execute(&format!("create table loaded {}", step.columns)).await?;
    if let Some(column) = step.indexed {
        client.batch_execute(&format!("create index on loaded ({column})")).await?;
    }
    Ok(())
}

/// Generates the rows before the measurement, so that the client does not limit the load.
fn copy_data(kind: Rows, rows: i64) -> Bytes {
    let mut random = fastrand::Rng::with_seed(7);
    let letters: String = (0..1 << 20).map(|_| random.lowercase()).collect();
    let line = |aid: i64| {
        let bid = (aid - 1) / 100_000 + 1;
        match kind {
            Rows::Accounts => format!("{aid}\t{bid}\t0\t\n"),
            Rows::Text => {
                let text = &letters[random.usize(..letters.len() - TEXT)..][..TEXT];
                format!("{aid}\t{bid}\t{}\t{text}\n", random.i32(0..1 << 30))
            }
        }
    };
    (1..=rows).map(line).collect::<String>().into()
}

async fn copy(client: &Client, data: &Bytes) -> Result<(), tokio_postgres::Error> {
    let mut sink = pin!(client.copy_in::<_, Bytes>("copy loaded from stdin").await?);
    for message in data.chunks(MESSAGE) {
        sink.send(data.slice_ref(message)).await?;
    }
    sink.finish().await.map(|_| ())
}
