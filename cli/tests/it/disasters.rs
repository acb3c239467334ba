//! Runs the procedures of `docs/operations/disasters.md` that no other module runs, and checks that each has a test.

use std::fs::{read_dir, read_to_string};

use sextant_testkit::cluster::Cluster;
use sextant_testkit::connect_to;
use sextant_testkit::manual::{Procedure, command_blocks};

use crate::health::{of_kind, until_healthy, until_problem};
use crate::replicas::{run, text};

/// A `Procedure` fails its test unless all blocks of its section have run.
#[test]
fn every_command_block_has_a_test() {
    let files = read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it")).expect("the tests").flatten();
    let sources: String = files.filter_map(|file| read_to_string(file.path()).ok()).collect();
    let blocks = command_blocks();
    assert!(!blocks.is_empty());
    for (heading, block) in blocks {
        assert!(sources.contains(&format!("Procedure::of(\"{heading}\")")), "no test runs:\n{block}");
    }
}

/// The script plays the pages on planned hosts, which needs root. Listing its scenarios does not.
#[test]
fn every_block_on_disasters_and_backups_has_a_scenario_on_planned_hosts() {
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/../deploy/runbooks");
    let (status, printed) = sextant_testkit::output(std::process::Command::new(script).arg("--list"));
    assert!(status.success(), "{printed}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_volume_without_an_engine_is_reported_and_served_again() {
    let mut cluster = Cluster::new();
    cluster.start(&["--no-restart", "--no-archive"]);
    run(&cluster.connect().await, "create table t as select 7 a").await;
    assert!(of_kind(&until_healthy(&cluster)["notices"], "no_backups").is_some());
    sextant_testkit::signal(cluster.engine().pid.expect("it runs"), libc::SIGTERM);
    assert_eq!(until_problem(&cluster, "no_sql")["runbook"], "docs/operations.md#no-sql");
    let config = cluster.folder().join("engine.toml");
    let members = Vec::from_iter(cluster.meta_addresses().iter().map(ToString::to_string));
    std::fs::write(&config, format!("meta = {members:?}")).expect("written");
    let _engine = Procedure::of("All engines are lost")
        .set("CONFIG", config)
        .set("LISTEN", cluster.address(1).to_string())
        .set("HTTP", cluster.address(51).to_string())
        .start_next(&cluster.log("spare"));
    assert_eq!(text(&connect_to(cluster.port() + 1).await, "table t").await, "7");
    until_healthy(&cluster);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn a_mistake_is_undone_and_a_lost_cluster_is_restored() {
    let mut cluster = Cluster::started();
    let client = cluster.connect().await;
    run(&client, "create table t as select 7 a").await;
    let before = text(&client, "select clock_timestamp()").await;
    run(&client, "drop table t").await;
    Procedure::of("Data is deleted by mistake").on(&cluster).set("TIME", before).run_next();
    sextant_testkit::eventually("the table is back", async || {
        cluster.connect().await.batch_execute("update t set a = 8").await.ok()
    })
    .await;
    until_healthy(&cluster);
    // This archives the newest log at once.
    cluster.sextant(&["history", "keep", "main", "--name", "last"]).expect("archived");
    cluster.kill_all();

    let new = Cluster::started();
    Procedure::of("The whole cluster is lost")
        .on(&new)
        .set("ARCHIVE", cluster.data().join("archive"))
        .set("NAME", "restored")
        .run_next();
    let (_engine, port) = new.engine_for("restored", "restored", 1, &["--must-exist"]);
    assert_eq!(text(&connect_to(port).await, "table t").await, "8");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn a_rewind_keeps_the_settings_of_the_volume() {
    let mut cluster = Cluster::new();
    cluster.start(&["--no-restart", "--segments", "full-tail", "--pages-per-pg", "256"]);
    let client = cluster.connect().await;
    run(&client, "create table t as select 7 a").await;
    let time = text(&client, "select clock_timestamp()").await;
    run(&client, "drop table t").await;
    cluster.sextant(&["region", "bound", "main", "1h"]).expect("bound");
    let meta = sextant_meta::MetaClient::new(cluster.meta_addresses());
    let old = meta.volume("main").await.expect("the volume");
    cluster.sextant(&["rewind", "main", "--to", &time, "--yes"]).expect("rewound");
    let new = meta.volume("main").await.expect("the volume");
    assert_ne!(new.id, old.id);
    assert_eq!(
        (new.region.rpo_ms, new.segments, new.geometry),
        (Some(3_600_000), old.segments, old.geometry)
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn a_lost_archive_is_begun_again() {
    let cluster = Cluster::started();
    run(&cluster.connect().await, "create table t as select 7 a").await;
    cluster.sextant(&["history", "keep", "main", "--name", "first"]).expect("archived");
    let empty = cluster.folder().join("empty");
    std::fs::create_dir(&empty).expect("an empty archive");
    sextant_testkit::faults::exchange_paths(&cluster.data().join("archive"), &empty);
    until_problem(&cluster, "archive_away");
    Procedure::of("The archive is lost").on(&cluster).run_next();
    sextant_testkit::wait_for_ok("backups work again", || {
        cluster.sextant(&["clone", "main", "--to", "copy"])
    });
    let (_engine, port) = cluster.engine_for("copy", "copy", 1, &[]);
    assert_eq!(text(&connect_to(port).await, "table t").await, "7");
}
