//! Tests cross-region replication between two clusters: following, switchover and forced promotion.

use std::path::Path;
use std::time::Duration;

use serde_json::Value;
use sextant_testkit::cluster::Cluster;
use sextant_testkit::{any_engine, connect_to, eventually_ok, signal, wait_until};
use tokio_postgres::Client;

use crate::health::{until_healthy, until_problem};
use crate::replicas::{run, text, until};

/// Runs `sextant region` on the cluster and returns its output.
fn region(cluster: &Cluster, words: &[&str]) -> Result<String, String> {
    cluster.sextant(&[&["region"], words].concat())
}

/// Returns the `region status` entry of volume "main".
fn standing(cluster: &Cluster) -> Value {
    let printed = region(cluster, &["status", "--output", "json"]).expect("a status");
    serde_json::from_str::<Value>(&printed).expect("JSON")["volumes"][0].clone()
}

/// A cluster whose volume follows that of `first`.
fn following(first: &Cluster) -> Cluster {
    let mut second = Cluster::new();
    second.start(&["--follow", first.data().to_str().expect("UTF-8")]);
    second
}

/// Waits until the cluster's `region status` entry contains `what`.
fn until_says(cluster: &Cluster, what: &str) {
    wait_until(what, || standing(cluster).to_string().contains(what));
}

async fn count(client: &Client) -> String {
    text(client, "select count(*) || ' ' || coalesce(sum(id), 0) from t").await
}

#[tokio::test(flavor = "multi_thread")]
async fn regions_change_places_and_lose_nothing() {
    let mut first = Cluster::started();
    let writer = first.connect().await;
    run(&writer, "create table t (id int primary key, v text); insert into t select n, 'a' from generate_series(1, 5000) n").await;
    let mut second = following(&first);
    let reader = any_engine(second.port()).await;
    until(&reader, "select count(*) from t", "5000").await;
    for (query, answer) in [
        ("select pg_is_in_recovery()", "t"),
        ("insert into t values (0, 'x')", "25006"),
        ("select count(*) from t where v = 'a'", "5000"),
    ] {
        assert_eq!(text(&reader, query).await, answer, "{query}");
    }
    run(
        &writer,
        "alter table t add w int default 7; create table later (i int); insert into later values (1)",
    )
    .await;
    until(&reader, "select sum(w) from t", "35000").await;
    until(&reader, "select sum(i) from later", "1").await;

    // Kill the primary's writer, so that its successor's LSNs jump. Do it twice, so that the jumps accumulate.
    for n in [2, 3] {
        first.engine().kill();
        let writer = first.connect().await;
        run(&writer, &format!("insert into later values ({n}); update t set v = 'b' where id <= {n}")).await;
    }
    until(&reader, "select sum(i) from later", "6").await;
    until(&reader, "select count(*) from t where v = 'b'", "3").await;

    // Kill the follower's engine too.
    second.engine().kill();
    run(&first.connect().await, "insert into later values (4)").await;
    let reader = any_engine(second.port()).await;
    until(&reader, "select sum(i) from later", "10").await;

    until_says(&second, "\"follows\"");
    let planned = region(&second, &["switchover", "main", "--dry-run"]).expect("a plan");
    assert!(planned.contains("nothing was changed"), "{planned}");
    run(&first.connect().await, "insert into t select n, 'c' from generate_series(5001, 6000) n").await;
    println!("{}", region(&second, &["switchover", "main"]).expect("changed places"));
    let writer = connect_to(second.port()).await;
    assert_eq!(count(&writer).await, "6000 18003000");
    run(&writer, "insert into t values (6001, 'd')").await;
    let reader = any_engine(first.port()).await;
    until(&reader, "select count(*) from t", "6001").await;
    assert_eq!(text(&reader, "delete from t").await, "25006");

    println!("{}", region(&first, &["switchover", "main"]).expect("and back"));
    let writer = connect_to(first.port()).await;
    run(&writer, "insert into t values (6002, 'e')").await;
    let reader = any_engine(second.port()).await;
    until(&reader, "select count(*) from t", "6002").await;
    second.stop();
    first.stop();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn a_region_is_lost_and_comes_back_as_a_follower() {
    let mut first = Cluster::started();
    let writer = first.connect().await;
    run(
        &writer,
        "create table t (id int primary key); insert into t select n from generate_series(1, 1000) n",
    )
    .await;
    let mut second = following(&first);
    let reader = any_engine(second.port()).await;
    until(&reader, "select count(*) from t", "1000").await;

    // With a lag bound, commits wait for the follower. After the bound is removed, they complete without a
    // follower.
    region(&first, &["bound", "main", "0s"]).expect("bound");
    until_says(&first, "\"bound_ms\":0");
    tokio::time::sleep(Duration::from_millis(2500)).await;
    run(&writer, "insert into t values (1001)").await;
    until(&reader, "select max(id) from t", "1001").await;
    let engine = second.engine().pid.expect("it runs");
    signal(engine, libc::SIGSTOP);
    let waits =
        tokio::time::timeout(Duration::from_secs(2), writer.batch_execute("insert into t values (1002)"));
    assert!(waits.await.is_err(), "nobody has it");
    signal(engine, libc::SIGCONT);
    let reader = any_engine(second.port()).await;
    until(&reader, "select max(id) from t", "1002").await;
    region(&first, &["bound", "main", "none"]).expect("no bound");

    let refused = region(&second, &["promote", "main"]).expect_err("it was not confirmed");
    assert!(refused.contains("--yes") && refused.contains("Promotion loses the commits"), "{refused}");
    first.kill_all();
    until_problem(&second, "region_lags");
    sextant_testkit::manual::Procedure::of("The writing region is lost").on(&second).run_next();
    let writer = connect_to(second.port()).await;
    assert_eq!(count(&writer).await, "1002 502503");
    run(&writer, "insert into t values (2000)").await;

    // The old primary is unaware of the promotion and accepts diverging writes.
    first.start(&[]);
    run(&first.connect().await, "insert into t values (3000)").await;
    let from = second.data();
    let follow = ["follow", "main", "--from-data", from.to_str().expect("UTF-8")];
    region(&first, &follow).expect("it may try");
    until_says(&first, "has gone another way");
    region(&first, &[&follow[..], &["--anew"]].concat()).expect("a new copy");
    // The engine of the replaced volume may still answer briefly.
    eventually_ok("the new copy has the other region's rows", async || {
        let seen = count(&any_engine(first.port()).await).await;
        if seen == "1003 504503" { Ok(()) } else { Err(seen) }
    })
    .await;
    let volumes = first.status()["volumes"].to_string();
    assert!(volumes.contains("main.before-follow-"), "what was written there is kept: {volumes}");
    second.stop();
    first.stop();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long tier"]
async fn a_follower_that_was_away_catches_up_from_the_archive() {
    let mut first = Cluster::started();
    let writer = first.connect().await;
    run(&writer, "create table t (id int primary key, v text)").await;
    let mut second = following(&first);
    let fill = |from: u32, to: u32| {
        format!("insert into t select n, repeat(md5(n::text), 60) from generate_series({from}, {to}) n")
    };
    second.stop();
    // Write more log than the writer retains.
    for n in 0..8 {
        run(&writer, &fill(n * 4000 + 1, n * 4000 + 4000)).await;
    }
    second.start(&[]);
    let reader = any_engine(second.port()).await;
    until(&reader, "select count(*) || ' ' || count(distinct v) from t", "32000 32000").await;
    second.stop();
    first.stop();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn a_lost_follower_is_reported_across_restarts_until_it_is_forgotten() {
    let mut first = Cluster::started();
    run(&first.connect().await, "create table t (id int)").await;
    let mut second = following(&first);
    let meta = sextant_meta::MetaClient::new(first.meta_addresses());
    sextant_testkit::eventually("the follower is on record", async || {
        meta.vitals(sextant_meta::vitals::VitalsRequest::Leader).await.ok()?.followed.pop_first()
    })
    .await;
    wait_until("a connected follower cannot be forgotten", || {
        region(&first, &["forget", "main", "--dry-run"]).is_err_and(|said| said.contains("still follows"))
    });
    second.kill_all();
    first.kill_all();
    first.start(&[]);
    region(&first, &["forget", "main", "--dry-run"]).expect("a plan");
    until_problem(&first, "region_lags");
    until_says(&first, "no longer connected");
    sextant_testkit::manual::Procedure::of("The following region is lost").on(&first).run_next();
    until_healthy(&first);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn the_archive_of_a_dropped_volume_is_kept_for_its_follower() {
    let mut cluster = Cluster::new();
    cluster.start(&["--no-restart"]);
    run(&cluster.connect().await, "create table t (id int)").await;
    let meta = sextant_meta::MetaClient::new(cluster.meta_addresses());
    let id = meta.volume("main").await.expect("the volume").id;
    meta.record_follower(id).await.expect("recorded");
    let name = format!("follower of main ({id})");
    cluster.sextant(&["volume", "drop", "main", "--yes"]).expect_err("it is open");
    assert!(!cluster.sextant(&["history", "kept"]).expect("a list").contains(&name));
    cluster.role("engine").iter().for_each(|engine| engine.kill());
    sextant_testkit::wait_for_ok("the drop", || cluster.sextant(&["volume", "drop", "main", "--yes"]));
    let delete = || cluster.sextant(&["history", "delete", "main", "--yes"]);
    wait_until("the follower is the reason", || delete().expect_err("needed").contains(&name));
    cluster.sextant(&["history", "release", &name]).expect("released");
    sextant_testkit::wait_for_ok("the deletion", delete);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn the_archive_of_a_rewound_volume_is_kept_for_a_follower_that_has_not_connected() {
    let (first, second) = (Cluster::started(), Cluster::started());
    run(&first.connect().await, "create table t (id int)").await;
    first.sextant(&["history", "keep", "main", "--name", "early"]).expect("a restore point");
    let from = first.data();
    region(&second, &["follow", "copy", "--of", "main", "--from-data", from.to_str().expect("UTF-8")])
        .expect("a follower without an engine");
    first.sextant(&["rewind", "main", "--restore-point", "early", "--yes"]).expect("rewound");
    let kept = first.sextant(&["history", "kept"]).expect("a list");
    assert!(kept.contains("follower of main."), "{kept}");
}

/// Copies one cluster's CA and certificate to another cluster.
fn share_certificates(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).expect("a folder");
    for entry in std::fs::read_dir(from).expect("certificates") {
        let path = entry.expect("an entry").path();
        let copy = to.join(path.file_name().expect("a name"));
        if path.is_dir() {
            share_certificates(&path, &copy);
        } else {
            std::fs::copy(&path, &copy).expect("copied");
        }
    }
}

/// The engines of both regions use certificates from the same CA and the same token. The test uses a separate volume, because
/// `sextant dev` gives its own engines no token.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn regions_with_certificates_and_a_token_change_places() {
    let mut first = Cluster::new();
    first.start(&["--tls"]);
    let mut second = Cluster::new();
    // Initialize the folder as a cluster before copying in the other cluster's certificates.
    second.start(&["--tls"]);
    second.stop();
    share_certificates(&first.data().join("certs"), &second.data().join("certs"));
    second.start(&["--tls"]);
    let options = |cluster: &Cluster| {
        let (certificate, archive) = (cluster.data().join("certs/all"), cluster.data().join("archive"));
        let [certificate, archive] = [certificate, archive].map(|path| path.display().to_string());
        ["--tls-dir", &certificate, "--http-token", "known-to-both", "--archive", &archive].map(str::to_owned)
    };
    let engine = |cluster: &Cluster, name: &str| {
        let options = options(cluster);
        cluster.engine_for("shop", name, 1, &options.each_ref().map(String::as_str))
    };
    let (engine_1, port_1) = engine(&first, "shop-1");
    let writer = connect_to(port_1).await;
    run(
        &writer,
        "create table t (id int primary key); insert into t select n from generate_series(1, 1000) n",
    )
    .await;
    let members: Vec<String> = first.role("meta").iter().map(|member| member.address.to_string()).collect();
    let (members, archive) = (members.join(","), first.data().join("archive").display().to_string());
    let follow = ["follow", "shop", "--from", &members, "--archive", &archive];
    region(&second, &follow).expect("it follows");
    let (engine_2, port_2) = engine(&second, "shop-2");
    let reader = any_engine(port_2).await;
    until(&reader, "select count(*) from t", "1000").await;
    run(&writer, "insert into t values (1001)").await;
    until(&reader, "select max(id) from t", "1001").await;

    wait_until("it is close behind", || {
        region(&second, &["status"]).is_ok_and(|printed| printed.contains("follows"))
    });
    println!("{}", region(&second, &["switchover", "shop"]).expect("changed places"));
    let writer = connect_to(port_2).await;
    run(&writer, "insert into t values (1002)").await;
    until(&any_engine(port_1).await, "select max(id) from t", "1002").await;

    // Promote the first region again while the current primary is down.
    drop(engine_2);
    second.kill_all();
    println!("{}", region(&first, &["promote", "shop", "--yes"]).expect("promoted"));
    let writer = connect_to(port_1).await;
    run(&writer, "insert into t values (1003)").await;
    assert_eq!(count(&writer).await, "1003 503506");
    drop(engine_1);
    first.stop();
}
