//! Measures logical replication: what a slot costs the writer, how fast a subscriber applies a backlog compared with PostgreSQL's, and
//! how much memory a large transaction takes on its way in and out.

use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use crate::peer::{Postgres, Replication, SextantCluster, SystemUnderTest};
use crate::rounds::{Series, paired_ratio};
use crate::sql::execute;
use crate::table::ResultTable;
use crate::workload::pgbench::{Pgbench, Script};
use crate::workload::{ConnectionParams, Workload};
use crate::{BenchArgs, BenchError, command, process, sql};

const WAIT_LIMIT: Duration = Duration::from_secs(1800);
const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// The engine's cache during the large transaction, which is much smaller than that.
const SMALL_CACHE_BYTES: u64 = 128 << 20;

pub(crate) fn run(args: &BenchArgs, sextant: &Path) -> Result<ResultTable, BenchError> {
    let mut table = ResultTable::new("Logical replication under pgbench's TPC-B");
    let (load, publisher) = (Pgbench::new(Script::TpcB, args)?, Postgres::start(Replication::Alone)?);
    publisher.restart_with("wal_level = logical")?;
    {
        let cluster = SextantCluster::start(sextant, args.segments)?;
        table.configuration.extend([load.title(), cluster.configuration(), publisher.configuration()]);
        slot_cost(args, &load, &cluster.target(), &mut table)?;
        apply_speed(args, &load, &publisher.target(), &cluster.target(), &mut table)?;
    }
    let cluster = SextantCluster::with_cache(sextant, args.segments, SMALL_CACHE_BYTES)?;
    large_transaction(args, &publisher.target(), &cluster, &mut table)?;
    Ok(table)
}

/// Polls until `condition` holds, and calls `sample` meanwhile. Returns the time that this took.
fn wait_for(
    target: &ConnectionParams,
    condition: &str,
    mut sample: impl FnMut(),
) -> Result<Duration, BenchError> {
    let (started, failed) = (Instant::now(), || sql::failed(format!("cannot wait for `{condition}`")));
    sql::block_on(async {
        let client = sql::connect(target).await.map_err(failed())?;
        let statement =
            client.prepare(&format!("select coalesce(({condition}), false)")).await.map_err(failed())?;
        while !client.query_one(&statement, &[]).await.map_err(failed())?.get::<_, bool>(0) {
            if started.elapsed() > WAIT_LIMIT {
                return Err(BenchError::Peer(format!(
                    "`{condition}` did not become true within {WAIT_LIMIT:?}"
                )));
            }
            sample();
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        Ok(started.elapsed())
    })
}

fn subscribe(
    subscriber: &ConnectionParams,
    name: &str,
    publisher: &ConnectionParams,
    publication: &str,
) -> Result<(), BenchError> {
    let connection = format!(
        "host=127.0.0.1 port={} user={} dbname={}",
        publisher.port, publisher.user, publisher.database
    );
    execute(
        subscriber,
        &format!("create subscription {name} connection '{connection}' publication {publication}"),
    )?;
    wait_for(subscriber, "select bool_and(srsubstate = 'r') from pg_subscription_rel", || ()).map(drop)
}

/// A `pg_recvlogical` that reads the slot `bench` and discards its changes.
struct Consumer(Child);

impl Consumer {
    fn start(target: &ConnectionParams) -> Result<Consumer, BenchError> {
        let mut reader = Command::new(command::find("pg_recvlogical", "postgresql-client")?);
        reader.args([
            "-h",
            "127.0.0.1",
            "-p",
            &target.port.to_string(),
            "-U",
            &target.user,
            "-d",
            &target.database,
            "--slot=bench",
            "--start",
        ]);
        reader.args([
            "-o",
            "proto_version=1",
            "-o",
            "publication_names=everything",
            "--fsync-interval=1",
            "--status-interval=1",
            "--file=-",
        ]);
        reader
            .stdout(Stdio::null())
            .spawn()
            .map(Consumer)
            .map_err(BenchError::io("cannot start pg_recvlogical"))
    }
}

impl Drop for Consumer {
    fn drop(&mut self) {
        // The process may have ended already.
        let _ = self.0.kill().and_then(|()| self.0.wait());
    }
}

const CREATE_SLOT: &str = "select pg_create_logical_replication_slot('bench', 'pgoutput')";

fn drop_slot(target: &ConnectionParams) -> Result<(), BenchError> {
    wait_for(target, "select not bool_or(active) from pg_replication_slots", || ())?;
    execute(target, "select pg_drop_replication_slot('bench')").map(drop)
}

fn slot_cost(
    args: &BenchArgs,
    load: &Pgbench,
    target: &ConnectionParams,
    table: &mut ResultTable,
) -> Result<(), BenchError> {
    let ((rounds, seconds), mut tps) = (args.rounds(), [Vec::new(), Vec::new(), Vec::new()]);
    load.load(target)?;
    load.run(target, seconds)?;
    for round in 1..=rounds {
        tps[0].push(load.run(target, seconds)?.tps);
        execute(target, "create publication everything for all tables")?;
        for (n, is_read) in [(1, false), (2, true)] {
            execute(target, CREATE_SLOT)?;
            let consumer = is_read.then(|| Consumer::start(target)).transpose()?;
            tps[n].push(load.run(target, seconds)?.tps);
            drop(consumer);
            drop_slot(target)?;
        }
        execute(target, "drop publication everything")?;
        eprintln!(
            "round {round}/{rounds}: {:.0?} tps without a slot, with one, and with a consumer",
            tps.each_ref().map(|all| all[all.len() - 1])
        );
    }
    let [without, unread, read] = tps.map(|values| Series { values });
    for (name, what, with) in
        [("slot", "a slot", &unread), ("consumer", "a slot that pg_recvlogical reads", &read)]
    {
        let ratio = paired_ratio(with, &without);
        table.row(format!(
            "TPC-B with {what}: {:.0} tps, {ratio:.2} of the {:.0} tps without a slot",
            with.median(),
            without.median()
        ));
        table.figure(format!("replication_tpcb_with_{name}"), ratio, "ratio");
    }
    Ok(())
}

/// Lets Sextant and PostgreSQL apply the same backlog from one PostgreSQL, one after the other.
fn apply_speed(
    args: &BenchArgs,
    load: &Pgbench,
    publisher: &ConnectionParams,
    sextant: &ConnectionParams,
    table: &mut ResultTable,
) -> Result<(), BenchError> {
    let peer = Postgres::start(Replication::Alone)?;
    // PostgreSQL otherwise waits up to 5 s before it starts the worker of an enabled subscription.
    peer.restart_with("wal_retrieve_retry_interval = 10")?;
    let (subscribers, (rounds, seconds)) =
        ([("sextant", sextant.clone()), ("postgres", peer.target())], args.rounds());
    load.load(publisher)?;
    load.load(&peer.target())?;
    execute(publisher, "create table rounds (n int primary key); create publication tpcb for all tables")?;
    for (name, subscriber) in &subscribers {
        execute(
            subscriber,
            "truncate pgbench_accounts, pgbench_branches, pgbench_tellers, pgbench_history; create table rounds (n int primary key)",
        )?;
        subscribe(subscriber, name, publisher, "tpcb")?;
        execute(subscriber, &format!("alter subscription {name} disable"))?;
    }
    let mut rates = [Vec::new(), Vec::new()];
    for round in 1..=rounds {
        let transactions = load.run(publisher, seconds)?.tps * f64::from(seconds);
        execute(publisher, &format!("insert into rounds values ({round})"))?;
        for ((name, subscriber), rates) in subscribers.iter().zip(&mut rates) {
            execute(subscriber, &format!("alter subscription {name} enable"))?;
            let rate = transactions
                / wait_for(subscriber, &format!("exists (select from rounds where n = {round})"), || ())?
                    .as_secs_f64();
            wait_for(
                publisher,
                &format!(
                    "select confirmed_flush_lsn >= sent_lsn from pg_replication_slots join pg_stat_replication on pid = active_pid where slot_name = '{name}'"
                ),
                || (),
            )?;
            execute(subscriber, &format!("alter subscription {name} disable"))?;
            eprintln!("round {round}/{rounds}: {name} applies {rate:.0} transactions a second");
            rates.push(rate);
        }
    }
    for (name, subscriber) in &subscribers {
        execute(subscriber, &format!("drop subscription {name}"))?;
    }
    let [ours, theirs] = rates.map(|values| Series { values });
    let ratio = paired_ratio(&ours, &theirs);
    table.row(format!(
        "applying a backlog: {:.0} transactions a second, {ratio:.2} of PostgreSQL's {:.0}",
        ours.median(),
        theirs.median()
    ));
    table.figure("replication_apply_vs_pg", ratio, "ratio");
    Ok(())
}

/// Sends one transaction from PostgreSQL through a subscription into Sextant, and from there through a slot to a consumer.
fn large_transaction(
    args: &BenchArgs,
    publisher: &ConnectionParams,
    cluster: &SextantCluster,
    table: &mut ResultTable,
) -> Result<(), BenchError> {
    const CREATE: &str = "create table large (id int primary key, body text)";
    let mib = args.gib.map_or(if args.quick { 16 } else { 2048 }, |gib| gib << 10);
    let (engine, target) = (cluster.wait_for_writer(WAIT_LIMIT)?.pid, cluster.target());
    execute(publisher, &format!("{CREATE}; create publication large for table large"))?;
    execute(&target, &format!("{CREATE}; create publication everything for all tables"))?;
    subscribe(&target, "large", publisher, "large")?;
    execute(&target, CREATE_SLOT)?;
    eprintln!("a transaction of {mib} MiB ...");
    execute(
        publisher,
        &format!(
            "insert into large select n, repeat(md5(n::text), 32) from generate_series(1, {mib} * 1024) n"
        ),
    )?;
    let mut peak = 0;
    let mut sample = || peak = peak.max(process::private_bytes(engine).unwrap_or(0));
    let applied = wait_for(&target, "exists (select from large where id = 1)", &mut sample)?;
    let (end, consumer) = (execute(&target, "select pg_current_wal_lsn()")?, Consumer::start(&target)?);
    let sent = wait_for(
        &target,
        &format!("select confirmed_flush_lsn >= '{end}' from pg_replication_slots"),
        &mut sample,
    )?;
    drop(consumer);
    table.row(format!(
        "one transaction of {mib} MiB: applied in {:.1} s, sent on in {:.1} s; the engine used at most {} MiB with a cache of {} MiB",
        applied.as_secs_f64(),
        sent.as_secs_f64(),
        peak >> 20,
        SMALL_CACHE_BYTES >> 20
    ));
    table.figure("replication_large_transaction_memory", (peak >> 20) as f64, "MiB");
    Ok(())
}
