//! Tests the repair of volumes whose storage folders are lost for good or restored from old copies.

use sextant_meta::MetaClient;
use sextant_testkit::cluster::{Cluster, Process, StandaloneProcess};
use sextant_testkit::faults::copy_folder;
use sextant_testkit::manual::Procedure;
use sextant_testkit::{connect_to, eventually, try_connect_to_writer, wait_for_ok, wait_until};
use tokio_postgres::Client;

use crate::health::until_problem_count;

const ROWS: i64 = 2000;

/// Starts a cluster with a table that spans several protection groups, and returns its nodes in zone order.
async fn cluster_with_rows(options: &[&str]) -> (Cluster, Vec<Process>) {
    let mut cluster = Cluster::new();
    cluster.start(&[&["--no-restart", "--pages-per-pg", "64"], options].concat());
    let create =
        format!("CREATE TABLE t AS SELECT g, repeat(md5(g::text), 30) FROM generate_series(1, {ROWS}) g");
    cluster.connect().await.batch_execute(&create).await.expect("a table");
    cluster.wait_for_equal_copies();
    let mut nodes = cluster.role("segment");
    nodes.sort_by_key(|node| node.az);
    (cluster, nodes)
}

/// Commits one more row, and returns the number of rows that were added in this way.
async fn add_row(client: &Client) -> i64 {
    client.batch_execute("INSERT INTO t VALUES (0, '')").await.expect("a commit");
    client.query_one("SELECT count(*) FROM t", &[]).await.expect("a count").get::<_, i64>(0) - ROWS
}

fn id_of(node: &Process) -> String {
    let identity = std::fs::read(node.data.join("identity.json")).expect("an identity");
    serde_json::from_slice::<serde_json::Value>(&identity).expect("JSON")["node"].to_string()
}

fn start(cluster: &Cluster, nodes: &[Process]) -> Vec<StandaloneProcess> {
    nodes.iter().map(|node| cluster.start_node(node, &[])).collect()
}

fn restart_empty(cluster: &Cluster, nodes: &[Process]) -> Vec<StandaloneProcess> {
    for node in nodes {
        node.kill();
        std::fs::remove_dir_all(&node.data).expect("the folder is removed");
    }
    start(cluster, nodes)
}

/// Returns the HTTP addresses of the metadata members.
fn members(cluster: &Cluster) -> Vec<String> {
    cluster.role("meta").iter().map(|member| member.http.to_string()).collect()
}

/// Waits until every group has six members, none of which is one of the `lost` nodes.
async fn wait_for_six_copies(cluster: &Cluster, lost: &[String]) {
    let meta = MetaClient::new(cluster.meta_addresses());
    eventually("six copies of every group", async || {
        let groups = meta.volume("main").await.ok()?.pgs;
        assert!(groups.len() > 3);
        let mut members = groups.iter().flat_map(|group| &group.members);
        members.all(|member| !lost.contains(&member.node.0.to_string())).then_some(())
    })
    .await;
}

/// Copies the folders of `nodes` while they are down, and starts them again.
fn restart_with_backup(cluster: &Cluster, nodes: &[Process]) -> Vec<StandaloneProcess> {
    for node in nodes {
        node.kill();
        copy_folder(&node.data, &cluster.folder().join(&node.name));
    }
    let restarted = start(cluster, nodes);
    cluster.wait_for_equal_copies();
    restarted
}

fn start_from_backup(cluster: &Cluster, nodes: &[Process]) -> Vec<StandaloneProcess> {
    nodes.iter().for_each(|node| copy_folder(&cluster.folder().join(&node.name), &node.data));
    start(cluster, nodes)
}

fn wait_for_stale_folders(cluster: &Cluster, count: usize) {
    until_problem_count(cluster, "stale_folder", count);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn a_session_commits_again_after_a_zone_and_a_node_are_lost() {
    let (cluster, nodes) = cluster_with_rows(&[]).await;
    let (client, lost) = (cluster.connect().await, nodes[..3].iter().map(id_of).collect::<Vec<_>>());
    let _empty = restart_empty(&cluster, &nodes[..3]);
    let mut procedure = Procedure::of("A zone and one more node are lost")
        .on(&cluster)
        .set("MEMBERS", members(&cluster).join(" "))
        .set("LOST", lost.join(" "));
    procedure.run_next();
    assert_eq!(add_row(&client).await, 1);
    wait_for_six_copies(&cluster, &lost).await;
    wait_for_ok("the lost nodes are removed", || procedure.try_next());
    wait_for_ok("the copies are equal", || cluster.sextant(&["verify"]));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn a_volume_with_tails_is_repaired_without_an_engine_or_an_archive() {
    let (cluster, nodes) = cluster_with_rows(&["--segments", "full-tail", "--no-archive"]).await;
    for member in members(&cluster) {
        cluster.sextant(&["config", "set", "replace_after_s=10", &member]).expect("a live setting");
    }
    cluster.engine().kill();
    let lost: Vec<String> = nodes[..3].iter().map(id_of).collect();
    let _empty = restart_empty(&cluster, &nodes[..3]);
    wait_for_six_copies(&cluster, &lost).await;
    nodes[4..].iter().for_each(Process::kill);
    let (_engine, port) = cluster.engine_for("main", "second", 1, &[]);
    assert_eq!(add_row(&connect_to(port).await).await, 1);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn two_old_folders_do_not_outvote_a_commit() {
    let (cluster, nodes) = cluster_with_rows(&["--no-archive"]).await;
    let (client, restarted) = (cluster.connect().await, restart_with_backup(&cluster, &nodes[..2]));
    nodes[4..].iter().for_each(Process::kill);
    assert_eq!(add_row(&client).await, 1);
    cluster.engine().kill();
    drop(restarted);
    nodes[2..4].iter().for_each(Process::kill);

    let _without_commit = (start_from_backup(&cluster, &nodes[..2]), start(&cluster, &nodes[4..]));
    let (_engine, port) = cluster.engine_for("main", "second", 1, &[]);
    wait_for_stale_folders(&cluster, 2);
    wait_until("an opening has failed", || {
        std::fs::read_to_string(cluster.log("second"))
            .is_ok_and(|log| log.contains("cannot open the volume yet"))
    });
    assert!(try_connect_to_writer(port).await.is_none());

    let _with_commit = start(&cluster, &nodes[2..3]);
    assert_eq!(add_row(&connect_to(port).await).await, 2);
    wait_for_stale_folders(&cluster, 0);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn an_operator_accepts_one_of_four_old_folders() {
    let (cluster, nodes) = cluster_with_rows(&["--no-archive"]).await;
    let (client, restarted) = (cluster.connect().await, restart_with_backup(&cluster, &nodes[..4]));
    assert_eq!(add_row(&client).await, 1);
    cluster.wait_for_equal_copies();
    wait_for_ok("all copies have the commit", || cluster.sextant(&["verify"]));
    cluster.engine().kill();
    drop(restarted);
    let _old = start_from_backup(&cluster, &nodes[..4]);
    wait_for_stale_folders(&cluster, 4);

    let accept = |node| cluster.sextant(&["segment", "accept-rollback", "--node", &id_of(node)]);
    assert!(accept(&nodes[5]).is_err_and(|printed| printed.contains("no stale copies")));
    wait_until("a confirmation is required", || {
        accept(&nodes[0]).is_err_and(|printed| printed.contains("--yes"))
    });
    Procedure::of("A storage node starts from an old folder")
        .on(&cluster)
        .set("NODE", id_of(&nodes[0]))
        .run_next();
    let (_engine, port) = cluster.engine_for("main", "second", 1, &[]);
    assert_eq!(add_row(&connect_to(port).await).await, 2);
    wait_for_stale_folders(&cluster, 0);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn folders_with_the_current_generation_and_an_old_log_are_stale() {
    let (cluster, nodes) = cluster_with_rows(&["--no-archive"]).await;
    let (client, restarted) = (cluster.connect().await, restart_with_backup(&cluster, &nodes[..4]));
    nodes[4..].iter().for_each(Process::kill);
    assert_eq!(add_row(&client).await, 1);
    drop(restarted);
    // Each node stores a generation before it accepts the second row.
    let restarted = start(&cluster, &nodes[..4]);
    assert_eq!(add_row(&client).await, 2);
    drop(restarted);
    for node in &nodes[..4] {
        let in_backup = cluster.folder().join(&node.name).join("generation.json");
        std::fs::copy(node.data.join("generation.json"), in_backup).expect("the generation is copied");
    }
    let _old = start_from_backup(&cluster, &nodes[..4]);
    wait_for_stale_folders(&cluster, 4);
}
