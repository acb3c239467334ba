//! Tests cloning, rewinding and its undo, and restoring after the cluster is gone.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use sextant_fire::proxy::{BlockedDirection, Fault};
use sextant_testkit::cluster::{Cluster, Volume};
use sextant_testkit::{connect_to, eventually, output, scratch_folder, wait_until};
use tokio_postgres::Client;

use crate::cluster::engine_behind_proxy;

const ROWS: &str = "SELECT count(*) || ' ' || coalesce(sum(a), 0) || ' ' || coalesce(min(b), '-') FROM t";

async fn rows(client: &Client) -> String {
    client.query_one(ROWS, &[]).await.expect("rows").get(0)
}

async fn run(client: &Client, statement: &str) {
    client.batch_execute(statement).await.unwrap_or_else(|error| panic!("{statement}: {error}"));
}

async fn filled(cluster: &Cluster) -> Client {
    let client = cluster.connect().await;
    run(&client, "CREATE TABLE t AS SELECT n AS a, 'main' AS b FROM generate_series(1, 5000) n").await;
    run(&client, "CREATE INDEX ON t (a)").await;
    client
}

#[tokio::test(flavor = "multi_thread")]
async fn a_clone_goes_its_own_way_and_can_be_cloned() {
    let mut cluster = Cluster::started();
    let main = filled(&cluster).await;
    let unknown = cluster.sextant(&["clone", "nosuch", "--to", "test"]).expect_err("there is none");
    assert!(unknown.contains("nosuch"), "{unknown}");
    let planned = cluster.sextant(&["clone", "main", "--to", "test", "--dry-run"]).expect("a plan");
    assert!(planned.contains("would have the data"), "{planned}");
    cluster.sextant(&["clone", "main", "--to", "test"]).expect("cloned");
    // `health` may fail because of unrelated warnings about the host.
    let health = cluster.sextant(&["health"]).unwrap_or_else(|printed| printed);
    assert!(!health.contains("volume \"test\""), "a volume that nobody has opened is no fault: {health}");
    let (test_engine, port) = cluster.engine_for("test", "test", 1, &[]);
    let test = connect_to(port).await;
    assert_eq!(rows(&test).await, "5000 12502500 main");
    run(&test, "UPDATE t SET b = 'a test' WHERE a <= 100").await;
    run(&main, "DELETE FROM t WHERE a > 10").await;
    assert_eq!((rows(&test).await, rows(&main).await), ("5000 12502500 a test".into(), "10 55 main".into()));
    drop(test_engine);
    cluster.sextant(&["clone", "test", "--to", "second", "--copy"]).expect("a clone of a clone");
    let (second_engine, port) = cluster.engine_for("second", "second", 2, &[]);
    let second = connect_to(port).await;
    assert_eq!(rows(&second).await, "5000 12502500 a test");
    let log = cluster.log("second");
    wait_until("all pages are copied", || {
        std::fs::read_to_string(&log).is_ok_and(|log| log.contains("no longer depends on the archive"))
    });
    // The volume no longer needs the volumes that it was created from, or their archive.
    drop(second_engine);
    std::fs::rename(cluster.data().join("archive"), cluster.data().join("elsewhere")).expect("moved");
    let (_second_engine, port) = cluster.engine_for("second", "second", 2, &[]);
    assert_eq!(rows(&connect_to(port).await).await, "5000 12502500 a test");
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_volume_is_rewound_and_comes_back() {
    let mut cluster = Cluster::started();
    let main = filled(&cluster).await;
    let before = rows(&main).await;
    let time: String = main.query_one("SELECT clock_timestamp()::text", &[]).await.expect("now").get(0);
    run(&main, "DROP TABLE t").await;
    let refused = cluster.sextant(&["rewind", "main", "--to", &time]).expect_err("it was not confirmed");
    assert!(refused.contains("--yes"), "{refused}");
    cluster.sextant(&["rewind", "main", "--to", &time, "--yes"]).expect("rewound");
    wait_until("the old writer is gone", || main.is_closed());
    assert_eq!(rows(&cluster.connect().await).await, before);
    cluster.sextant(&["rewind", "main", "--undo", "--yes"]).expect("forward again");
    let has_table = "SELECT to_regclass('t') IS NOT NULL";
    // The engine of the replaced volume may still answer briefly.
    eventually("the table is dropped, as it was before the rewind", async || {
        cluster.connect().await.query_one(has_table, &[]).await.ok().filter(|row| !row.get::<_, bool>(0))
    })
    .await;
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rewind_fences_a_writer_that_the_metadata_group_cannot_reach() {
    let mut volume = Volume::without_engine();
    let (_engine, port, link) = engine_behind_proxy(&volume).await;
    let writer = connect_to(port).await;
    run(&writer, "CREATE TABLE t (n int)").await;
    std::thread::sleep(Duration::from_millis(2100));
    volume.sextant(&["history", "keep", volume.name(), "--name", "archived"]).expect("archived");
    link.set_fault(Fault::HalfOpen(BlockedDirection::Both));
    run(&writer, "INSERT INTO t VALUES (1)").await;
    volume.sextant(&["rewind", volume.name(), "--to", "1s", "--yes"]).expect("rewound");
    writer.batch_execute("INSERT INTO t VALUES (2)").await.expect_err("storage refuses it");
    volume.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_session_sees_the_database_as_it_was() {
    let mut volume = Volume::started();
    let client = volume.connect().await;
    run(&client, "CREATE TABLE t AS SELECT 0 AS a, 'main' AS b").await;
    let mut times = Vec::new();
    for n in 1..=5 {
        run(&client, &format!("INSERT INTO t VALUES ({n}, 'main')")).await;
        times.push((
            client.query_one("SELECT clock_timestamp()::text", &[]).await.expect("now").get::<_, String>(0),
            format!("{} {} main", n + 1, n * (n + 1) / 2),
        ));
    }
    run(&client, "DROP TABLE t").await;
    volume.sextant(&["history", "keep", volume.name(), "--name", "all of it"]).expect("archived");
    for (time, seen) in &times {
        run(&client, &format!("SET sextant.as_of = '{time}'")).await;
        assert_eq!(&rows(&client).await, seen, "{time}");
    }
    let refused = client.batch_execute("DELETE FROM t").await.expect_err("the past stands still");
    assert_eq!(refused.code().map(tokio_postgres::error::SqlState::code), Some("25006"));
    let missing =
        client.batch_execute("SET sextant.as_of = '2020-01-01'").await.expect_err("there was nothing");
    let detail = missing.as_db_error().and_then(|error| error.detail()).unwrap_or_default().to_owned();
    assert!(detail.contains("The archive has 20"), "{missing}: {detail}");
    assert_eq!(&rows(&client).await, &times[4].1, "it stays where it was");
    run(&client, "RESET sextant.as_of").await;
    assert!(client.batch_execute("SELECT FROM t").await.is_err(), "it was dropped");
    volume.stop();
}

/// Moves the archive out of a cluster that is gone.
pub(crate) fn archive_of(cluster: &Cluster, folder: &Path) -> PathBuf {
    let kept = folder.join("archive");
    std::fs::rename(cluster.data().join("archive"), &kept).expect("moved");
    kept
}

#[tokio::test(flavor = "multi_thread")]
async fn an_archive_is_enough_once_the_cluster_is_gone() {
    let folder = scratch_folder();
    let archive = {
        let mut cluster = Cluster::started();
        let main = filled(&cluster).await;
        let archive = cluster.data().join("archive");
        let at = ["--archive", archive.to_str().expect("UTF-8")];
        cluster
            .sextant(&[&["history", "keep", "main", "--name", "it's \"5000\""][..], &at].concat())
            .expect("kept");
        run(&main, "TRUNCATE t").await;
        cluster.sextant(&[&["history", "keep", "main", "--name", "empty"][..], &at].concat()).expect("kept");
        cluster.kill_all();
        archive_of(&cluster, folder.path())
    };
    let mut cluster = Cluster::started();
    let at = archive.to_str().expect("UTF-8");
    let unknown =
        cluster.sextant(&["restore", "nosuch", "--to", "old", "--archive", at]).expect_err("no volume");
    assert!(unknown.contains("It has: main"), "{unknown}");
    cluster.sextant(&["restore", "main", "--to", "old", "--archive", at]).expect("restored");
    let (_engine, port) = cluster.engine_for("old", "old", 1, &[]);
    assert_eq!(rows(&connect_to(port).await).await, "0 0 -");
    let mut verify = Command::new(sextant_testkit::program());
    let (ended, printed) = output(verify.args(["history", "verify", "--archive", at]));
    assert!(ended.success() && printed.contains("everything can be read"), "{printed}");
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn a_copied_volume_looks_back_without_the_archive_that_it_came_from() {
    let folder = scratch_folder();
    let archive = {
        let mut cluster = Cluster::started();
        filled(&cluster).await;
        cluster.sextant(&["history", "keep", "main", "--name", "all"]).expect("kept");
        cluster.kill_all();
        archive_of(&cluster, folder.path())
    };
    let mut cluster = Cluster::started();
    let at = archive.to_str().expect("UTF-8");
    cluster.sextant(&["restore", "main", "--to", "old", "--archive", at]).expect("restored");
    let own = cluster.data().join("archive").display().to_string();
    let (_engine, port) = cluster.engine_for("old", "old", 1, &["--archive", &own]);
    let client = connect_to(port).await;
    // Record a time while pages may still be being copied from the archive.
    let early = next_second(&client).await;
    std::thread::sleep(Duration::from_millis(1100));
    run(&client, "UPDATE t SET b = 'old'").await;
    let log = cluster.log("old");
    wait_until("all pages are copied", || {
        std::fs::read_to_string(&log).is_ok_and(|log| log.contains("no longer depends on the archive"))
    });
    let late = next_second(&client).await;
    std::thread::sleep(Duration::from_millis(1100));
    run(&client, "TRUNCATE t").await;
    std::fs::remove_dir_all(&archive).expect("the first archive is gone");
    cluster.sextant(&["history", "keep", "old", "--name", "later"]).expect("kept");
    for (time, seen) in [(late, "5000 12502500 old"), (early, "5000 12502500 main")] {
        run(&client, &format!("SET sextant.as_of = '{time}'")).await;
        assert_eq!(rows(&client).await, seen, "{time}");
    }
    cluster.stop();
}

/// The time at which the next second begins, by the engine's clock.
async fn next_second(client: &Client) -> String {
    let next = "SELECT date_trunc('second', now() + interval '1 second')::text";
    client.query_one(next, &[]).await.expect("now").get(0)
}
