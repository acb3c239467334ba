//! Tests that a returning node catches up under load, and that a new node receives copies.

use sextant_meta::MetaClient;
use sextant_node::http_get;
use sextant_testkit::cluster::{Cluster, Process};
use sextant_testkit::{DEADLINE, eventually, wait_for_ok};

async fn metric(node: &Process, name: &str) -> Option<u64> {
    let series = format!("sextant_segment_{name}");
    Some(http_get::metric(&node.http.to_string(), &series, DEADLINE).await.ok()?? as u64)
}

pub(crate) async fn log_file(node: &Process, which: &str) -> u64 {
    let health = http_get::health(&node.http.to_string(), DEADLINE).await.expect("an answer");
    health["detail"][which].as_u64().expect("a log file's number")
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn a_returning_node_copies_what_changed_and_finishes_under_load() {
    const COLD_BYTES: u64 = 1440 * 30_000;
    let mut cluster = Cluster::new();
    cluster.start(&["--no-restart", "--no-archive", "--pages-per-pg=512"]);
    let (client, nodes) = (cluster.connect().await, cluster.role("segment"));
    nodes[..5].iter().for_each(Process::kill);
    let short_log = ["--log-budget-bytes=16777216"];
    let _peers: Vec<_> = nodes[..5].iter().map(|node| cluster.start_node(node, &short_log)).collect();
    let create = "CREATE TABLE t (g int PRIMARY KEY, w text);
        INSERT INTO t SELECT g, repeat(md5(g::text), 45) FROM generate_series(1, 30000) g";
    client.batch_execute(create).await.expect("a table");
    cluster.wait_for_equal_copies();
    nodes[5].kill();

    // The load changes a few pages of every group.
    let update = "UPDATE t SET w = repeat(md5(w), 45) WHERE g IN (SELECT generate_series(1, 30000, 300))";
    let missed = log_file(&nodes[0], "log_active_file").await;
    while log_file(&nodes[0], "log_first_file").await < missed + 8 {
        client.batch_execute(update).await.expect("a commit");
    }
    let _returned = cluster.start_node(&nodes[5], &["--copy-bytes-per-s=4194304"]);
    eventually("the node takes log again, and has ended each copy", async || {
        client.batch_execute(update).await.expect("a commit");
        let done = metric(&nodes[5], "copies_done_total").await?;
        if done < 8 || done != metric(&nodes[5], "copies_begun_total").await? {
            return None;
        }
        let status = cluster.volume_status();
        let mut copies =
            status["pgs"].as_array()?.iter().filter_map(|pg| pg["segments"].as_array()).flatten();
        copies.all(|copy| copy["takes_log"] == true).then_some(())
    })
    .await;
    cluster.wait_for_equal_copies();
    let copied = metric(&nodes[5], "copied_bytes_total").await.expect("a counter");
    assert!(copied < COLD_BYTES * 3 / 4, "{copied} bytes were copied");
    wait_for_ok("the copies are equal", || cluster.sextant(&["verify"]));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn a_node_on_another_host_receives_every_group_but_one_that_an_operator_took_from_it() {
    let mut cluster = Cluster::new();
    cluster.start(&["--no-archive", "--pages-per-pg=128"]);
    let create = "CREATE TABLE t AS SELECT g, repeat(md5(g::text), 30) FROM generate_series(1, 2000) g";
    cluster.connect().await.batch_execute(create).await.expect("a table");
    let set = |setting: &str| {
        for member in cluster.role("meta") {
            cluster.sextant(&["config", "set", setting, &member.http.to_string()]).expect("a live setting");
        }
    };
    set("rebalance_after_s=0");
    let data = format!("--data={}", cluster.folder().join("new").display());
    let words = ["segment", "--az=0", "--host=second", "--log-file-bytes=8388608", &data];
    let _new = cluster.start_process("new", &words, &[("--listen", 39), ("--http", 49)]);
    let meta = MetaClient::new(cluster.meta_addresses());
    let placed_from = async |first: usize| {
        let groups = meta.volume("main").await.ok()?.pgs;
        assert!(groups.len() > 2);
        let new = groups.last()?.members.iter().find(|member| member.addr == cluster.address(39))?.node;
        let mut placed =
            groups.iter().map(|group| group.members.iter().any(|member| member.node == new)).enumerate();
        let is_settled = groups.iter().all(|group| group.replacements.is_empty() && group.former.is_empty());
        (is_settled && placed.all(|(pg, is_there)| is_there == (pg >= first))).then(|| new.to_string())
    };
    let new = eventually("every group has a copy on the new host", async || placed_from(0).await).await;
    assert!(cluster.sextant(&["node", "placement"]).expect("a list").contains("second"));

    let replace = ["segment", "replace", "--volume", "main", "--pg", "0", "--node", &new];
    wait_for_ok("the operator moves a copy away", || cluster.sextant(&replace));
    wait_for_ok("the operator drains the node", || cluster.sextant(&["node", "drain", &new]));
    cluster.sextant(&["node", "resume", &new]).expect("resumed");
    eventually("the other groups return", async || placed_from(1).await).await;
    wait_for_ok("the copies are equal", || cluster.sextant(&["verify"]));
}
