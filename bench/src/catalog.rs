//! Benchmarks the catalog as the number of tables grows: DDL, the queries with which clients describe one table, `pg_dump`, and the
//! engine's memory and startup time. The baseline is PostgreSQL with the same quorum.

use std::ops::Range;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use tokio_postgres::{Client, Error, SimpleQueryMessage};

use crate::peer::{Crashable, Postgres, Replication, SextantCluster, SystemUnderTest};
use crate::rounds::{Series, ms, paired_ratio};
use crate::table::ResultTable;
use crate::workload::ConnectionParams;
use crate::{BenchArgs, BenchError, command, process, restart, sql};

/// The number of tables in each schema. Every schema uses the same table names, as with one schema for each tenant.
const TABLES_PER_SCHEMA: u32 = 50;
/// How often a statement runs in each round. The round's figure is the median.
const REPEATS: usize = 21;
/// Timeout for the first query after the engine is killed.
const OPEN_LIMIT: Duration = Duration::from_secs(600);

/// A timed statement. It is sent as text each time, as psql and most schema tools send it.
struct Step {
    /// The name in `result` lines.
    name: &'static str,
    title: &'static str,
    statement: &'static str,
    /// The number of rows that the statement must return.
    rows: usize,
    /// The statement that restores the previous state, and is not timed.
    undo: Option<&'static str>,
}

const STEPS: [Step; 6] = [
    Step {
        name: "create_table",
        title: "CREATE TABLE",
        statement: "create table s0.added (id serial primary key, name text not null unique, n int check (n > 0))",
        rows: 0,
        undo: Some("drop table s0.added"),
    },
    Step {
        name: "temporary_table",
        title: "temporary table",
        statement: "begin; create temp table scratch (a int) on commit drop; insert into scratch values (1); commit",
        rows: 0,
        undo: None,
    },
    Step {
        name: "columns",
        title: "columns (pg_attribute)",
        statement: "select a.attname, format_type(a.atttypid, a.atttypmod), a.attnotnull, pg_get_expr(d.adbin, d.adrelid) \
                    from pg_attribute a left join pg_attrdef d on d.adrelid = a.attrelid and d.adnum = a.attnum \
                    where a.attrelid = 's0.t1'::regclass and a.attnum > 0 and not a.attisdropped order by a.attnum",
        rows: 5,
        undo: None,
    },
    Step {
        name: "standard_columns",
        title: "columns (information_schema)",
        statement: "select column_name, data_type, is_nullable, column_default from information_schema.columns \
                    where table_schema = 's0' and table_name = 't1' order by ordinal_position",
        rows: 5,
        undo: None,
    },
    Step {
        name: "indexes",
        title: "indexes",
        statement: "select i.relname, x.indisprimary, x.indisunique, pg_get_indexdef(x.indexrelid) from pg_index x \
                    join pg_class i on i.oid = x.indexrelid join pg_class t on t.oid = x.indrelid \
                    join pg_namespace n on n.oid = t.relnamespace where n.nspname = 's0' and t.relname = 't1' order by 1",
        rows: 2,
        undo: None,
    },
    Step {
        name: "constraints",
        title: "constraints",
        statement: "select c.conname, c.contype, pg_get_constraintdef(c.oid) from pg_constraint c \
                    join pg_class t on t.oid = c.conrelid join pg_namespace n on n.oid = t.relnamespace \
                    where n.nspname = 's0' and t.relname = 't1' order by 1",
        rows: 4,
        undo: None,
    },
];

/// The times of one measurement in milliseconds, for Sextant and for PostgreSQL.
type Times = [Series; 2];

pub(crate) fn run(args: &BenchArgs, sextant: &Path) -> Result<ResultTable, BenchError> {
    let rounds = args.rounds.unwrap_or(if args.quick { 1 } else { 5 }).max(1);
    let sizes = sizes(args);
    let pg_dump = command::find("pg_dump", "postgresql-client-15")?;
    let mut table = ResultTable::new("The catalog with many tables");
    // Version 18 has more rows in its catalogs than the baseline, and an older pg_dump refuses it.
    let cluster = SextantCluster::with_version_15(sextant, args.segments)?;
    let postgres = Postgres::start(Replication::Quorum)?;
    let sides: [&dyn SystemUnderTest; 2] = [&cluster, &postgres];
    table.configuration = sides.iter().map(|side| side.configuration()).collect();
    table.configuration.push(format!(
        "{TABLES_PER_SCHEMA} tables in each schema, each with 5 columns, a sequence, 2 indexes, a check and a foreign key; \
         one client; {rounds} rounds, each the median of {REPEATS} statements or one dump"
    ));
    let (mut created, mut medians) = (0, Vec::new());
    for size in sizes {
        for side in sides {
            eprintln!("{}: {size} tables ...", side.name());
            let target = side.target();
            sql::block_on(async {
                grow(&target, created..size).await.map_err(sql::failed("cannot create the tables"))
            })?;
        }
        created = size;
        // Run ANALYZE, because PostgreSQL plans catalog queries with statistics that autovacuum may not have
        // collected yet.
        postgres.run_sql(
            "analyze pg_class, pg_attribute, pg_attrdef, pg_constraint, pg_index, pg_type, pg_namespace, pg_depend",
        )?;
        let mut of_size = Vec::new();
        for step in &STEPS {
            let times = alternate(sides, rounds, |target| sql::block_on(time_step(target, step)))?;
            of_size.push((step.name, report(&mut table, size, (step.name, step.title), &times)));
        }
        let times = alternate(sides, rounds, |target| time_dump(&pg_dump, target, size))?;
        of_size.push(("dump", report(&mut table, size, ("dump", "pg_dump --schema-only"), &times)));
        medians.push(of_size);
        reopen(&mut table, &cluster, size)?;
    }
    if let [smallest, .., largest] = &medians[..] {
        for ((name, small), (_, large)) in smallest.iter().zip(largest) {
            table.figure(format!("catalog_{name}_largest_vs_smallest"), large / small, "ratio");
        }
    }
    Ok(table)
}

/// Returns the two table counts, of which the first is a tenth of the second.
fn sizes(args: &BenchArgs) -> Vec<u32> {
    let small = args.scale.clamp(1, 1000) * if args.quick { 10 } else { 100 };
    vec![small, small * 10]
}

/// Creates the tables with these numbers. Each has a foreign key to the first table of its schema.
async fn grow(target: &ConnectionParams, numbers: Range<u32>) -> Result<(), Error> {
    let client = sql::connect(target).await?;
    for number in numbers {
        let (schema, n) = (number / TABLES_PER_SCHEMA, number % TABLES_PER_SCHEMA);
        if n == 0 {
            client.batch_execute(&format!("create schema s{schema}")).await?;
        }
        let statement = format!(
            "create table s{schema}.t{n} (id serial primary key, name text not null unique, at timestamptz default now(), \
             n int check (n > 0), parent int references s{schema}.t0)"
        );
        client.batch_execute(&statement).await?;
    }
    Ok(())
}

/// Measures both systems in turn, once for each round.
fn alternate(
    sides: [&dyn SystemUnderTest; 2],
    rounds: u32,
    measure: impl Fn(&ConnectionParams) -> Result<f64, BenchError>,
) -> Result<Times, BenchError> {
    let mut times = Times::default();
    for _ in 0..rounds {
        for (side, times) in sides.iter().zip(&mut times) {
            times.values.push(measure(&side.target())?);
        }
    }
    Ok(times)
}

/// Returns the median time of a statement in one session, in milliseconds.
async fn time_step(target: &ConnectionParams, step: &Step) -> Result<f64, BenchError> {
    let failed = || sql::failed(format!("cannot time {}", step.title));
    let client = sql::connect(target).await.map_err(failed())?;
    let mut times = Series::default();
    for _ in 0..REPEATS {
        let began = Instant::now();
        let rows = row_count(&client, step.statement).await.map_err(failed())?;
        times.values.push(ms(began.elapsed()));
        if rows != step.rows {
            return Err(BenchError::Peer(format!("{}: {rows} rows instead of {}", step.title, step.rows)));
        }
        if let Some(undo) = step.undo {
            client.batch_execute(undo).await.map_err(failed())?;
        }
    }
    Ok(times.median())
}

async fn row_count(client: &Client, statement: &str) -> Result<usize, Error> {
    let messages = client.simple_query(statement).await?;
    Ok(messages.iter().filter(|message| matches!(message, SimpleQueryMessage::Row(_))).count())
}

/// Returns the time of a schema dump in milliseconds, after checking that the dump has all tables.
fn time_dump(pg_dump: &Path, target: &ConnectionParams, tables: u32) -> Result<f64, BenchError> {
    let mut dump = Command::new(pg_dump);
    dump.args(["--schema-only", "-h", "127.0.0.1", "-p", &target.port.to_string()]);
    dump.args(["-U", &target.user, &target.database]);
    let began = Instant::now();
    let output = command::output(&mut dump)?;
    let took = ms(began.elapsed());
    match output.stdout.lines().filter(|line| line.starts_with("CREATE TABLE ")).count() {
        dumped if dumped == tables as usize => Ok(took),
        dumped => Err(BenchError::Peer(format!("the dump has {dumped} tables instead of {tables}"))),
    }
}

/// Adds one measurement to the report, as a table row and as `result` lines, and returns Sextant's median.
fn report(table: &mut ResultTable, size: u32, (name, title): (&str, &str), [ours, theirs]: &Times) -> f64 {
    let (median, ratio) = (ours.median(), paired_ratio(ours, theirs));
    table.row(format!(
        "{size:>6} tables  {title:<29} Sextant {median:>9.2} ms, PostgreSQL {:>9.2} ms: {ratio:.2} times",
        theirs.median()
    ));
    table.figure(format!("catalog_{name}_{size}_tables_ms"), median, "ms");
    table.figure(format!("catalog_{name}_{size}_tables_vs_pg"), ratio, "ratio");
    median
}

/// Kills the engine, and reports the time from the start of its successor to the first query, and the successor's memory.
fn reopen(table: &mut ResultTable, cluster: &SextantCluster, size: u32) -> Result<(), BenchError> {
    let gone = || BenchError::Peer("the engine has exited".into());
    let mib = |pid: u32| {
        process::private_bytes(pid).map(|bytes| bytes as f64 / f64::from(1 << 20)).ok_or_else(gone)
    };
    let before = cluster.server()?;
    restart::wait_until_steady(before)?;
    let used = mib(before)?;
    cluster.crash()?;
    let read = async |client: Client| row_count(&client, "select count(*) from s0.t1").await.map(|_| ());
    let first = sql::block_on(restart::probe::first(&cluster.target(), OPEN_LIMIT, read))?;
    let engine = cluster.server()?;
    let open = ms(process::age(engine).ok_or_else(gone)?.saturating_sub(first.elapsed()));
    let opened = mib(engine)?;
    table.row(format!(
        "{size:>6} tables  first query {open:.0} ms after the engine starts; its memory is then {opened:.0} MiB, \
         and was {used:.0} MiB after the measurements"
    ));
    table.figure(format!("catalog_open_{size}_tables_ms"), open, "ms");
    table.figure(format!("catalog_memory_{size}_tables_mib"), opened, "MiB");
    table.figure(format!("catalog_memory_used_{size}_tables_mib"), used, "MiB");
    Ok(())
}
