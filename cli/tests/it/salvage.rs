//! Tests `sextant salvage` after more than three storage nodes are lost for good.

use sextant_testkit::cluster::{Cluster, Process, StandaloneProcess};
use sextant_testkit::manual::Procedure;
use sextant_testkit::{connect_to, wait_for_ok, wait_until};
use tokio_postgres::Client;

use crate::replicas::{run, text};

const SUMMARY: &str = "select count(*) || ' ' || md5(string_agg(b, '' order by a)) from t";
const CHANGE: &str = "update t set b = 'changed' || b where a % 7 = 0";

async fn filled(options: &[&str]) -> (Cluster, Client) {
    let mut cluster = Cluster::new();
    cluster.start(&[&["--no-restart", "--pages-per-pg", "128"], options].concat());
    let client = cluster.connect().await;
    run(&client, "create table t (a int primary key, b text)").await;
    run(&client, "insert into t select g, repeat(md5(g::text), 20) from generate_series(1, 2000) g").await;
    (cluster, client)
}

/// Stops the engine, and waits until all copies agree. A commit needs only four, which may be the lost ones.
fn stop_writing(cluster: &Cluster) {
    cluster.engine().kill();
    cluster.wait_for_equal_copies();
}

/// Destroys nodes with their data, and starts empty ones in their places.
fn lose(cluster: &Cluster, nodes: &[Process]) -> Vec<StandaloneProcess> {
    nodes.iter().for_each(Process::kill);
    let replace = |node: &Process| {
        std::fs::remove_dir_all(&node.data).expect("removed");
        cluster.start_node(node, &[])
    };
    let new = nodes.iter().map(replace).collect();
    wait_until("only the new nodes and the survivors are alive", || {
        let status = cluster.status();
        let all = status["nodes"].as_array().expect("nodes");
        all.len() == 6 + nodes.len() && all.iter().filter(|node| node["alive"] == true).count() == 6
    });
    new
}

async fn assert_salvaged(cluster: &Cluster, volume: &str, summary: &str) {
    let (_engine, port) = cluster.engine_for(volume, "salvaged", 2, &["--must-exist"]);
    let client = connect_to(port).await;
    assert_eq!(text(&client, SUMMARY).await, summary);
    assert_eq!(text(&client, "insert into t values (1, '')").await, "23505", "the index is there");
    run(&client, CHANGE).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn one_copy_is_enough_without_an_archive() {
    let (cluster, client) = filled(&["--no-archive"]).await;
    let summary = text(&client, SUMMARY).await;
    run(&client, "begin; delete from t").await;
    stop_writing(&cluster);
    let _new = lose(&cluster, &cluster.role("segment")[1..]);
    let epoch = cluster.volume_status()["epoch"].as_u64();
    // This engine keeps raising the survivor's epoch, and never completes an opening.
    let _stuck = cluster.engine_for("main", "stuck", 1, &[]);
    wait_until("an opening is stuck", || cluster.volume_status()["epoch"].as_u64() > epoch);
    wait_for_ok("it says what may be lost", || {
        let said = cluster.sextant(&["salvage", "main", "--to", "saved"]).expect_err("it asks first");
        if said.contains("MAY BE LOST") && said.contains("--yes") { Ok(()) } else { Err(said) }
    });
    assert_eq!(cluster.status()["volumes"].as_array().map(Vec::len), Some(1));
    let salvage = || cluster.sextant(&["salvage", "main", "--to", "saved", "--yes", "--no-endpoint"]);
    wait_for_ok("it is salvaged", salvage);
    assert!(salvage().is_err_and(|said| said.contains("already exists")));
    assert_salvaged(&cluster, "saved", &summary).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn one_zone_has_more_than_the_archive_and_its_salvage_takes_the_name() {
    let (cluster, client) = filled(&["--segments", "full-tail"]).await;
    cluster.sextant(&["history", "keep", "main", "--name", "archived"]).expect("archived");
    let nodes = cluster.role("segment");
    run(&client, CHANGE).await;
    let summary = text(&client, SUMMARY).await;
    stop_writing(&cluster);
    let _new = lose(&cluster, &nodes[2..]);
    let mut procedure = Procedure::of("Fewer than three copies survive").on(&cluster);
    assert!(wait_for_ok("a plan", || procedure.try_next()).contains("MAY BE LOST"));
    assert!(wait_for_ok("it is salvaged", || procedure.try_next()).contains("main.before-salvage-"));
    assert_salvaged(&cluster, "main", &summary).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn a_clone_without_any_copy_is_salvaged_from_the_archive() {
    let (cluster, _client) = filled(&[]).await;
    cluster.sextant(&["clone", "main", "--to", "copy", "--no-endpoint"]).expect("cloned");
    let (engine, port) = cluster.engine_for("copy", "copy", 1, &["--must-exist"]);
    let client = connect_to(port).await;
    run(&client, "delete from t where a > 1990").await;
    let summary = text(&client, SUMMARY).await;
    cluster.sextant(&["history", "keep", "copy", "--name", "archived"]).expect("archived");
    drop(engine);
    let _new = lose(&cluster, &cluster.role("segment"));
    let said = cluster.sextant(&["salvage", "main", "--to", "saved", "--no-archive", "--yes"]);
    assert!(said.as_ref().is_err_and(|said| said.contains("nothing was salvaged")), "{said:?}");
    wait_for_ok("it is salvaged", || {
        cluster.sextant(&["salvage", "copy", "--to", "saved", "--yes", "--no-endpoint"])
    });
    assert_salvaged(&cluster, "saved", &summary).await;
}
