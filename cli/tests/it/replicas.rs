//! Tests that read replicas show the writer's commits, refuse changes, and survive the writer's failure.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::Instant;

use bytes::BytesMut;
use postgres_protocol::IsNull;
use postgres_protocol::message::frontend;
use sextant_fire::burst;
use sextant_testkit::cluster::Volume;
use sextant_testkit::{DEADLINE, any_engine, by_tier, eventually, eventually_ok, signal};
use tokio_postgres::Client;

/// Repeats `query` until it returns `expected`.
pub(crate) async fn until(client: &Client, query: &str, expected: &str) {
    eventually_ok(&format!("{query} returns {expected}"), async || {
        let answer = text(client, query).await;
        if answer == expected { Ok(()) } else { Err(answer) }
    })
    .await;
}

/// The first value of the first row, or the SQLSTATE.
pub(crate) async fn text(client: &Client, query: &str) -> String {
    let messages = match client.simple_query(query).await {
        Ok(messages) => messages,
        Err(error) => return error.code().map_or(error.to_string(), |code| code.code().to_owned()),
    };
    let value = messages.iter().find_map(|message| match message {
        tokio_postgres::SimpleQueryMessage::Row(row) => row.get(0).map(str::to_owned),
        _ => None,
    });
    value.unwrap_or_default()
}

pub(crate) async fn run(client: &Client, statements: &str) {
    client.batch_execute(statements).await.unwrap_or_else(|error| panic!("{statements}: {error}"));
}

#[tokio::test(flavor = "multi_thread")]
async fn replicas_follow_the_writer_and_outlive_it() {
    let mut volume = Volume::with_replicas(2, &[]);
    let writer = volume.connect().await;
    run(&writer, "create table t (id int primary key, v text); insert into t select n, 'a' from generate_series(1, 5000) n").await;
    let (one, two) = (any_engine(volume.port() + 1).await, any_engine(volume.port() + 2).await);
    for replica in [&one, &two] {
        until(replica, "select count(*) from t", "5000").await;
        for (query, answer) in [
            ("select pg_is_in_recovery()", "t"),
            ("show transaction_read_only", "on"),
            ("show in_hot_standby", "on"),
            ("insert into t values (0, 'x')", "25006"),
            ("create table u (i int)", "25006"),
            ("select * from t for update", "25006"),
            ("begin read write", "0A000"),
            ("rollback; begin isolation level serializable; select 1", "0A000"),
            ("rollback; select count(*) from t where v = 'a'", "5000"),
        ] {
            assert_eq!(text(replica, query).await, answer, "{query}");
        }
    }

    // A transaction keeps its snapshot while the writer changes rows, vacuums them and recreates the table.
    run(&one, "begin isolation level repeatable read").await;
    assert_eq!(text(&one, "select sum(id) from t").await, "12502500");
    for statement in [
        "update t set id = id + 10000, v = 'b'",
        "vacuum t",
        "alter table t alter v type varchar(9)",
        "delete from t where id < 10500",
    ] {
        run(&writer, statement).await;
    }
    run(&writer, "create table later (i int); insert into later values (7)").await;
    until(&two, "select sum(i) from later", "7").await;
    until(&two, "select count(*) from t where v = 'b'", "4501").await;
    assert_eq!(text(&one, "select sum(id) from t where v = 'a'").await, "12502500");
    assert_eq!(text(&one, "select sum(i) from later").await, "42P01");
    run(&one, "rollback").await;
    until(&one, "select count(*) from t", "4501").await;

    // Kill the writer. One replica takes over, and the other follows the new writer without losing its session.
    let engine = volume.engine();
    signal(engine.pid.expect("it runs"), libc::SIGKILL);
    let killed = Instant::now();
    let ports = [volume.port() + 1, volume.port() + 2];
    let (port, next) = eventually("a replica takes over", async || {
        for port in ports {
            let client = any_engine(port).await;
            if client.batch_execute("insert into later values (8)").await.is_ok() {
                return Some((port, client));
            }
        }
        None
    })
    .await;
    println!("a replica was the writer {} ms after the kill", killed.elapsed().as_millis());
    let other = if port == ports[0] { &two } else { &one };
    until(other, "select sum(i) from later", "15").await;
    run(&next, "update later set i = 20 where i = 8").await;
    until(other, "select sum(i) from later", "27").await;
    volume.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_parallel_scan_on_a_replica_sees_rows_added_after_the_first_one() {
    let mut volume = Volume::with_replicas(1, &[]);
    let writer = volume.connect().await;
    run(&writer, "create table t as select n from generate_series(1, 600) n").await;
    let replica = any_engine(volume.port() + 1).await;
    run(&replica, "set sextant.debug_parallel = force; set sextant.read_consistency = global").await;
    assert_eq!(text(&replica, "select count(*) from t").await, "600");
    run(&writer, "insert into t select generate_series(1, 2000)").await;
    assert_eq!(text(&replica, "select count(*) from t").await, "2600");
    volume.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_table_that_is_rewritten_after_a_snapshot_never_looks_empty() {
    let mut volume = Volume::with_replicas(1, &[]);
    let writer = volume.connect().await;
    run(&writer, "create table t as select generate_series(1, 2) a").await;
    run(&writer, "create function counted() returns bigint language plpgsql stable as 'begin return (select count(*) from t); end'").await;
    let port = volume.port() + 1;
    let (leader, worker, cursor, observer) =
        (any_engine(port).await, any_engine(port).await, any_engine(port).await, any_engine(port).await);
    until(&observer, "select counted()", "2").await;
    run(&leader, "begin isolation level repeatable read").await;
    let snapshot = text(&leader, "select pg_export_snapshot()").await;
    run(&cursor, "begin; declare c cursor for select counted()").await;
    run(&writer, "alter table t alter a type bigint").await;
    until(&observer, "select pg_typeof(a) from t", "bigint").await;
    // This is what the workers of a parallel pg_dump do.
    run(&worker, &format!("begin isolation level repeatable read; set transaction snapshot '{snapshot}'"))
        .await;
    assert_eq!(text(&worker, "select count(*) || ' ' || pg_typeof(min(a)) from t").await, "2 integer");
    assert_eq!(text(&cursor, "fetch c").await, "40001");
    assert_eq!(text(&leader, "select count(*) from t").await, "2");
    assert_eq!(text(&observer, "select counted()").await, "2");
    volume.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_function_with_an_older_snapshot_refuses_a_restructured_table() {
    let mut volume = Volume::with_replicas(1, &[]);
    let writer = volume.connect().await;
    let (reader, observer) = (any_engine(volume.port() + 1).await, any_engine(volume.port() + 1).await);
    let function = "create table step as select 0 n;
        create function total() returns bigint language plpgsql stable as 'begin return (select sum(v) from t where v > 10); end'";
    run(&writer, function).await;
    let changes = [
        ("alter table t add z int; create index on t (v); analyze t", "11"),
        ("create table n as table t; drop table t; alter table n rename to t", "40001"),
        (
            "delete from rest; create table high partition of t for values from (10) to (20); insert into t values (1, 11)",
            "40001",
        ),
        (
            "alter table t add z int; update t set z = k; alter table t drop k; alter table t rename z to k",
            "40001",
        ),
        ("alter table t detach partition rest", "40001"),
        ("alter table t alter s type text collate \"en-x-icu\"", "40001"),
    ];
    for (n, (change, expected)) in changes.into_iter().enumerate() {
        let fresh =
            "drop table if exists t, rest; create table t (k int, v int, s text) partition by range (v);
            create table rest partition of t default; insert into t values (1, 11)";
        run(&writer, &format!("{fresh}; update step set n = {}", 2 * n + 1)).await;
        until(&observer, "table step", &(2 * n + 1).to_string()).await;
        run(&reader, "begin; declare c cursor for select total()").await;
        run(&writer, &format!("{change}; update step set n = n + 1")).await;
        until(&observer, "table step", &(2 * n + 2).to_string()).await;
        assert_eq!(text(&reader, "fetch c").await, expected, "{change}");
        run(&reader, "rollback").await;
    }
    volume.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unprepared_query_on_a_replica_survives_a_migration() {
    let mut volume = Volume::with_replicas(1, &[]);
    let writer = volume.connect().await;
    run(&writer, "create table t as select 1 as id").await;
    let replica = any_engine(volume.port() + 1).await;
    until(&replica, "select count(*) from t", "1").await;
    let migration = tokio::spawn(async move {
        for statement in ["alter table t add z int", "alter table t drop z"].repeat(by_tier(30, 60, 60)) {
            run(&writer, statement).await;
        }
    });
    while !migration.is_finished() {
        for query in ["select * from t", "begin; declare c cursor for select * from t; fetch c; rollback"] {
            replica.simple_query(query).await.expect(query);
        }
    }
    migration.await.expect("migrated");
    volume.stop();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn a_stalled_replica_fetches_missed_log_and_reads_deallocated_pages() {
    let mut volume = Volume::with_replicas(1, &["--cache-bytes", burst::CACHE_BYTES]);
    let (writer, replica) = (volume.connect().await, any_engine(volume.port() + 1).await);
    let stalled = volume.engines().remove(1);
    let (pid, http) = (stalled.pid.expect("it runs"), stalled.http.to_string());
    burst::stall_replica(&writer, &replica, pid, &http).await.unwrap();
    burst::empty_table(&writer).await.unwrap();
    burst::wait_for_deallocation(&volume.engine().http.to_string()).await.unwrap();
    burst::reuse_pages(&writer, &replica).await.unwrap();
    volume.stop();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn a_snapshot_on_a_replica_expires_at_the_configured_age() {
    let mut volume = Volume::with_replicas(1, &["--replica-snapshot-age-s", "1"]);
    let (writer, replica) = (volume.connect().await, any_engine(volume.port() + 1).await);
    run(&writer, "create table t as select 1 n").await;
    until(&replica, "rollback; begin isolation level repeatable read; table t", "1").await;
    run(&writer, "update t set n = 2").await;
    until(&replica, "table t", "40001").await;
    until(&replica, "rollback; table t", "2").await;
    volume.stop();
}

/// Binds a statement without parameters to the unnamed portal and executes it.
fn bind_and_execute(statement: &str, out: &mut BytesMut) {
    let no_values = |(): (), _: &mut BytesMut| Ok(IsNull::No);
    assert!(frontend::bind("", statement, None, None, no_values, None, out).is_ok());
    frontend::execute("", 0, out).expect("encoded");
    frontend::sync(out);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unnamed_statement_on_a_replica_uses_the_search_path_of_its_bind() {
    let mut volume = Volume::with_replicas(1, &[]);
    let tables = "create schema a; create table a.t as select 'former path' as x; \
                  create schema b; create table b.t as select 'current path' as x";
    run(&volume.connect().await, tables).await;
    until(&any_engine(volume.port() + 1).await, "table b.t", "current path").await;

    let mut messages = BytesMut::new();
    frontend::startup_message([("user", "postgres"), ("search_path", "a")], &mut messages).expect("encoded");
    for (name, statement) in [("change", "set search_path = b"), ("", "table t")] {
        frontend::parse(name, statement, None, &mut messages).expect("encoded");
        frontend::sync(&mut messages);
    }
    bind_and_execute("change", &mut messages);
    bind_and_execute("", &mut messages);
    frontend::terminate(&mut messages);

    let mut stream = TcpStream::connect(("127.0.0.1", volume.port() + 1)).expect("the port is open");
    stream.set_read_timeout(Some(DEADLINE)).expect("option");
    stream.write_all(&messages).expect("sent");
    let mut answer = Vec::new();
    stream.read_to_end(&mut answer).expect("the replica answers and closes");
    let answer = String::from_utf8_lossy(&answer);
    assert!(answer.contains("current path"), "{answer:?}");
    volume.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn the_scans_of_a_replica_get_it_a_visibility_map() {
    let volume = Volume::with_replicas(1, &[]);
    let (writer, replica) = (volume.connect().await, any_engine(volume.port() + 1).await);
    run(&writer, "create table t (id int primary key); insert into t select generate_series(1, 2000)").await;
    let query = "select count(*) from t where id between 1 and 100";
    eventually_ok("the replica fetches no rows", async || {
        let plan = text(&replica, &format!("explain (analyze, format json) {query}")).await;
        if plan.contains("\"Heap Fetches\": 0") { Ok(()) } else { Err(plan) }
    })
    .await;
    run(&writer, "delete from t where id = 7").await;
    until(&replica, query, "99").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_replica_tells_which_transactions_its_snapshot_sees_as_running() {
    let mut volume = Volume::with_replicas(1, &[]);
    let (writer, slow, replica) =
        (volume.connect().await, volume.connect().await, any_engine(volume.port() + 1).await);
    run(&writer, "create table t (id int)").await;
    run(&writer, "begin; insert into t values (1); rollback").await;
    let open = text(&slow, "begin; insert into t values (2); select pg_current_xact_id()").await;
    let later = text(&writer, "insert into t values (3) returning pg_current_xact_id()").await;
    until(&replica, "select sum(id) from t", "3").await;
    let seen = format!(
        "select (pg_snapshot_xmin(s) = '{open}', pg_visible_in_snapshot('{open}', s), pg_visible_in_snapshot('{later}', s))
         from pg_current_snapshot() s"
    );
    run(&replica, "begin isolation level repeatable read; select from t").await;
    run(&slow, "commit").await;
    assert_eq!(text(&replica, &seen).await, "(t,f,t)");
    run(&replica, "commit").await;
    until(&replica, &seen, "(f,t,t)").await;
    volume.stop();
}
