//! Tests `sextant.route_reads`, and LISTEN on a replica.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use sextant_testkit::cluster::{Cluster, ClusterHandle, Volume};
use sextant_testkit::web::{metric, wait_for_replicas};
use sextant_testkit::{by_tier, eventually, signal, try_connect_to_writer};
use tokio_postgres::{AsyncMessage, Client, NoTls};

use crate::branches::connect;
use crate::replicas::{run, text};
use crate::routing::switch_over;

async fn routed_client(cluster: &ClusterHandle) -> Client {
    connect(&format!(
        "host=127.0.0.1 port={} user=postgres options=-csextant.route_reads=auto",
        cluster.port() + 10
    ))
    .await
}

fn placed_on_replicas(cluster: &ClusterHandle) -> f64 {
    metric(cluster.address(30), "sextant_router_placements_total{engine=\"replica\"")
}

#[tokio::test(flavor = "multi_thread")]
async fn the_bound_statement_decides_where_it_runs() {
    let mut volume = Volume::with_replicas(1, &[]);
    volume.start_router(&["--proxy-protocol"]);
    wait_for_replicas(volume.address(30), 1);
    let client = routed_client(&volume).await;
    run(
        &client,
        "create table log (n serial); create table t as select 1 as n;
        create function note() returns int language sql as 'insert into log default values returning n';
        create function stable_note() returns int stable language plpgsql as
            'begin return note(); exception when others then return -1; end';
        create view noting as select note(); create role reader; grant all on t, log, log_n_seq to reader;
        alter table t enable row level security; create policy noting on t using (note() > 0)",
    )
    .await;
    for (query, answer) in [
        ("select 'update t set n = 2'", "update t set n = 2"),
        ("select 'now'::timestamptz = now()", "t"),
        ("begin read only; select pg_is_in_recovery(); commit", "t"),
    ] {
        // A replica that is behind is passed over for a while.
        eventually(query, async || {
            let before = placed_on_replicas(&volume);
            (text(&client, query).await == answer && placed_on_replicas(&volume) > before).then_some(())
        })
        .await;
    }
    let before = placed_on_replicas(&volume);
    for (query, answer) in [
        ("select pg_is_in_recovery()", "f"),
        ("table noting", "1"),
        ("with added as (insert into log default values returning n) table added", "2"),
        ("select stable_note()", "3"),
        ("set role reader", ""),
        ("table t", "1"),
        ("select nextval('log_n_seq')", "5"),
        ("select pg_try_advisory_xact_lock(1)", "t"),
        ("select txid_current() > 0", "t"),
        ("select pg_notify('a', 'b')", ""),
        ("show in_hot_standby", "off"),
    ] {
        assert_eq!(text(&client, query).await, answer, "{query}");
    }
    assert_eq!(placed_on_replicas(&volume), before);
    assert_eq!(text(&client, "select count(*) || current_user from log").await, "4reader");
    let large = "select repeat('x', 100) from generate_series(1, 20000)";
    for (block, request) in [
        ("", format!("{large}; insert into log default values")),
        ("begin read only; select 1 as one", "commit; insert into log default values".to_owned()),
        (
            "begin read only; select 2 as two",
            "rollback; select pg_advisory_unlock_all(); unlisten *".to_owned(),
        ),
    ] {
        run(&client, block).await;
        run(&client, &request).await;
    }
    assert_eq!(
        text(&client, "select count(*) || ' ' || (select last_value from log_n_seq) from log").await,
        "6 7"
    );
    assert_eq!(text(&client, "select (max(age(xmin)) < 1000)::text from log").await, "true");
    run(&client, "begin read only").await;
    assert_eq!(text(&client, "insert into log default values").await, "25006");
}

#[tokio::test(flavor = "multi_thread")]
async fn reads_follow_a_name_to_its_new_database() {
    let mut volume = Volume::with_replicas(1, &[]);
    volume.start_router(&["--proxy-protocol"]);
    wait_for_replicas(volume.address(30), 1);
    let admin = volume.connect().await;
    for age in ["old", "new"] {
        run(&admin, "create database shop").await;
        let port = volume.port() + 10;
        let client = connect(&format!(
            "host=127.0.0.1 port={port} user=postgres dbname=shop options=-csextant.route_reads=auto"
        ))
        .await;
        run(&client, &format!("create table t as select '{age}' as age")).await;
        let before = placed_on_replicas(&volume);
        eventually("a replica serves the read", async || {
            assert_eq!(text(&client, "table t").await, age);
            (placed_on_replicas(&volume) > before).then_some(())
        })
        .await;
        drop(client);
        run(&admin, &format!("alter database shop rename to shop_{age}")).await;
    }
}

/// Inserts numbered rows, and reads after each. Counts the rounds in `rounds`.
async fn write_and_read(cluster: Arc<Cluster>, id: usize, rounds: Arc<AtomicU64>, stops: Arc<AtomicBool>) {
    let (mut client, mut seen) = (routed_client(&cluster).await, 0);
    for n in (1..).take_while(|_| !stops.load(Ordering::Relaxed)) {
        let inserted = text(&client, &format!("insert into t values ({id}, {n}) returning 'done'")).await;
        let read = text(
            &client,
            &format!("select count(*) filter (where id = {id} and n = {n}) || ' ' || count(*) from t"),
        )
        .await;
        let Some((own, all)) = read.split_once(' ').and_then(|(own, all)| Some((own, all.parse().ok()?)))
        else {
            client = routed_client(&cluster).await;
            continue;
        };
        assert_eq!(own, if inserted == "done" { "1" } else { "0" }, "row {n} of {id} after {inserted}");
        assert!(all >= seen, "a read went back from {seen} to {all} rows");
        seen = all;
        rounds.fetch_add(1, Ordering::Relaxed);
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn no_read_is_stale_and_no_write_doubled_while_engines_pause_and_die() {
    for pool in [&[][..], &["--pool-size", "2"]] {
        let mut cluster = Cluster::new();
        cluster.start(&[&["--replicas", "2"], pool].concat());
        run(&cluster.connect().await, "create table t (id int, n int)").await;
        let (cluster, rounds, stops) =
            (Arc::new(cluster), Arc::<AtomicU64>::default(), Arc::<AtomicBool>::default());
        let clients: Vec<_> = (0..3)
            .map(|id| tokio::spawn(write_and_read(cluster.clone(), id, rounds.clone(), stops.clone())))
            .collect();
        let progress = async |count| {
            let wanted = rounds.load(Ordering::Relaxed) + count;
            let is_over =
                || rounds.load(Ordering::Relaxed) >= wanted || clients.iter().any(|one| one.is_finished());
            eventually("the clients go on", async || is_over().then_some(())).await;
        };
        for _ in 0..by_tier(1, 2, 25) {
            wait_for_replicas(cluster.address(30), 2);
            let before = placed_on_replicas(&cluster);
            eventually("a replica serves reads", async || {
                (placed_on_replicas(&cluster) > before).then_some(())
            })
            .await;
            let (writer, replica) = eventually("all engines run", async || {
                let mut roles = (None, None);
                for engine in cluster.role("engine") {
                    let is_writer = try_connect_to_writer(engine.address.port()).await.is_some();
                    *if is_writer { &mut roles.0 } else { &mut roles.1 } = engine.pid;
                }
                roles.0.zip(roles.1)
            })
            .await;
            signal(replica, libc::SIGSTOP);
            progress(20).await;
            signal(replica, libc::SIGCONT);
            progress(20).await;
            signal(writer, libc::SIGKILL);
            progress(20).await;
        }
        stops.store(true, Ordering::Relaxed);
        for client in clients {
            client.await.expect("the client's reads were right");
        }
        let doubled = "select count(*) - count(distinct (id, n)) from t";
        assert_eq!(text(&routed_client(&cluster).await, doubled).await, "0");
    }
}

/// Returns a session, and the receiver of its payloads and of the SQLSTATE that ends it.
async fn listen_at(port: u16) -> (Client, tokio::sync::mpsc::UnboundedReceiver<String>) {
    let (sender, heard) = tokio::sync::mpsc::unbounded_channel();
    let settings = format!("host=127.0.0.1 port={port} user=postgres");
    let (listener, mut connection) = tokio_postgres::connect(&settings, NoTls).await.expect("a session");
    tokio::spawn(async move {
        while let Some(message) = std::future::poll_fn(|cx| connection.poll_message(cx)).await {
            let _ = match message {
                Ok(AsyncMessage::Notification(one)) => sender.send(one.payload().to_owned()),
                Ok(_) => continue,
                Err(error) => sender.send(error.code().map_or("closed", |code| code.code()).to_owned()),
            };
        }
    });
    (listener, heard)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_listener_on_a_replica_finds_each_row_or_is_ended() {
    let volume = Volume::with_replicas(2, &[]);
    let writer = volume.connect().await;
    run(&writer, "create table jobs (n int)").await;
    let (listener, mut heard) = listen_at(volume.port() + 2).await;
    let mut next = async || tokio::time::timeout(Duration::from_secs(60), heard.recv()).await.ok().flatten();
    run(&listener, "listen jobs").await;
    assert_eq!(text(&listener, "notify jobs").await, "25006");
    for n in 1..=100 {
        run(
            &writer,
            &format!(
                "begin; notify jobs, 'undone'; rollback; insert into jobs values ({n}); notify jobs, '{n}'"
            ),
        )
        .await;
        assert_eq!(next().await, Some(n.to_string()));
        assert_eq!(text(&listener, "select count(*) from jobs").await, n.to_string());
    }
    switch_over(&volume).await;
    assert_eq!(next().await.as_deref(), Some("57P01"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lockout_on_the_writer_ends_the_routed_reads_of_a_pooled_client() {
    let mut volume = Volume::with_replicas(1, &[]);
    volume.start_router(&["--proxy-protocol", "--pool-size=2"]);
    wait_for_replicas(volume.address(30), 1);
    let admin = routed_client(&volume).await;
    run(&admin, "create role leaver login; alter role leaver set sextant.route_reads = auto").await;
    let client =
        connect(&format!("host=127.0.0.1 port={} user=leaver dbname=postgres", volume.port() + 10)).await;
    eventually("a replica serves the read", async || {
        let before = placed_on_replicas(&volume);
        (text(&client, "select 1").await == "1" && placed_on_replicas(&volume) > before).then_some(())
    })
    .await;
    run(&admin, "alter role leaver nologin").await;
    run(&admin, "select pg_terminate_backend(pid) from pg_stat_activity where usename = 'leaver'").await;
    eventually("the session ends", async || client.batch_execute("select 1").await.err()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_routed_read_sees_the_commit_of_a_notification() {
    let mut volume = Volume::with_replicas(1, &[]);
    volume.start_router(&["--proxy-protocol"]);
    wait_for_replicas(volume.address(30), 1);
    let (producer, worker) = (volume.connect().await, routed_client(&volume).await);
    let (listener, mut heard) = listen_at(volume.port() + 10).await;
    run(&producer, "create table jobs (n int)").await;
    run(&listener, "listen jobs").await;
    for n in 1..=by_tier(100, 300, 3000) {
        let work = async {
            assert_eq!(heard.recv().await, Some(n.to_string()));
            assert_eq!(text(&worker, "select count(*) from jobs").await, n.to_string());
        };
        let job = format!("insert into jobs values ({n}); notify jobs, '{n}'");
        tokio::join!(run(&producer, &job), work);
    }
}
