//! Tests the monitoring of a healthy cluster: metrics, dashboards, lists, history and the console. Also checks that a statement
//! has the same ID in the logs of all processes.

use std::collections::BTreeSet;

use sextant_node::http_get;
use sextant_testkit::cluster::Cluster;
use sextant_testkit::{DEADLINE, eventually, eventually_ok, wait_for_log, wait_for_ok, wait_until};

use crate::panels;
use crate::prometheus::{self, Prometheus};
use crate::replicas::text;

fn sextant(cluster: &Cluster, arguments: &[&str]) -> (bool, String) {
    let (status, printed) = cluster.run(arguments);
    assert!(matches!(status.code(), Some(0 | 1)), "{arguments:?}: {status}: {printed}");
    (status.success(), printed)
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_')
}

#[tokio::test(flavor = "multi_thread")]
async fn a_healthy_cluster_has_every_metric_panel_and_list() {
    let mut cluster = Cluster::new();
    // The pool makes the cluster start a router, whose metrics some panels show.
    cluster.start(&["--pool-size", "4"]);
    let prometheus = Prometheus::start(&cluster.data());
    let client = cluster.connect().await;
    client.batch_execute("CREATE TABLE t (id int PRIMARY KEY, a int); INSERT INTO t SELECT n, n FROM generate_series(1, 2000) n").await.expect("filled");
    let up = || cluster.status()["volumes"][0]["pgs"][0]["up"].as_u64();
    wait_until("all six copies are there", || up() == Some(6));

    let printed = wait_for_ok("health", || cluster.sextant(&["health", "--disk-free", "0"]));
    assert!(printed.starts_with("healthy: 3 metadata members, 6 storage nodes, 1 volume"), "{printed}");
    assert_eq!(cluster.json(&["node", "list"]).as_array().map(Vec::len), Some(6));
    assert_eq!(cluster.json(&["instance", "list"])[0]["role"], "writer");
    assert_eq!(cluster.json(&["volume", "list"])[0]["name"], "main");
    assert!(sextant(&cluster, &["volume", "show", "main"]).1.contains("6/6 copies, healthy"));
    assert!(sextant(&cluster, &["top"]).1.contains("main by engine-1"));
    let events = || cluster.json(&["events"]).to_string();
    wait_until("the engine is in the history", || events().contains("engine-1 at 127.0.0.1"));

    // A copy reports its archive position only after it has first checked the archive.
    let segment = cluster.role("segment").remove(0).http.to_string();
    eventually("the history has begun", async || {
        http_get::metrics(&segment, DEADLINE).await.ok().filter(|all| all.contains("archive_lag_seconds{"))
    })
    .await;

    let mut shown = BTreeSet::new();
    for process in cluster.file().children {
        let metrics = http_get::metrics(&process.http.to_string(), DEADLINE).await.expect("metrics");
        prometheus::check_metrics(&process.name, &metrics);
        shown.extend(
            metrics
                .lines()
                .filter(|line| !line.starts_with('#'))
                .filter_map(|line| words(line).next())
                .map(str::to_owned),
        );
    }
    for (file, text) in panels::files() {
        let named =
            words(&text).filter(|word| ["sextant_", "process_"].iter().any(|start| word.starts_with(start)));
        for metric in named {
            assert!(shown.contains(metric), "{file} names {metric}, which no process shows");
        }
    }

    // Check the console's page and its data.
    let member = cluster.role("meta").remove(0).http.to_string();
    let state = http_get::get_json(&member, "/console/state", DEADLINE).await.expect("state");
    let writer = state["writers"].as_object().and_then(|writers| writers.values().next()).expect("a writer");
    assert!(writer["sessions"].to_string().contains("generate_series(1, 2000)"), "{state:#}");
    assert_eq!(state["nodes"].as_object().map(serde_json::Map::len), Some(6), "{state:#}");

    if let Some(prometheus) = prometheus {
        panels_show_something(&prometheus, &client).await;
    }
    cluster.stop();
}

/// Checks that every query of every panel returns series while clients are working.
async fn panels_show_something(prometheus: &Prometheus, client: &tokio_postgres::Client) {
    let panels = panels::all().into_iter();
    let mut queries: Vec<(String, String)> = panels
        .flat_map(|panel| panel.queries.into_iter().map(move |query| (panel.title.clone(), query)))
        .collect();
    assert!(queries.len() > 50, "{} queries", queries.len());
    eventually_ok("every panel shows something", async || {
        client.batch_execute("UPDATE t SET a = a + 1 WHERE id < 100").await.expect("changed");
        let mut empty = Vec::new();
        for (panel, query) in std::mem::take(&mut queries) {
            if prometheus.query(&query).await.is_empty() {
                empty.push((panel, query));
            }
        }
        queries = empty;
        if queries.is_empty() { Ok(()) } else { Err(format!("nothing is shown by {queries:#?}")) }
    })
    .await;
}

/// A statement's log lines have the same ID in the engine, its storage driver and the storage nodes. The lines of its commit all
/// name the same batch.
#[tokio::test(flavor = "multi_thread")]
async fn a_statement_has_one_id_in_all_logs() {
    let mut cluster = Cluster::new();
    let filter = "info,sextant_volume=debug,sextant_segment_store=debug";
    let options = ["--log", filter];
    cluster.start(&options);
    let client = cluster.connect().await;
    let rows = "CREATE TABLE t (id int PRIMARY KEY, a text); INSERT INTO t SELECT n, repeat('x', 500) FROM generate_series(1, 2000) n";
    client.batch_execute(rows).await.expect("filled");
    drop(client);
    cluster.stop();
    // Start with an empty cache.
    std::fs::remove_file(cluster.data().join("engine-1.pages")).expect("a list of what it had");
    cluster.start(&options);
    let client = cluster.connect().await;
    a_long_lock_wait_is_logged(&cluster).await;
    client.batch_execute("SET log_min_duration_statement = 0").await.expect("set");
    client.batch_execute("SELECT count(a) FROM t").await.expect("counted");
    client.batch_execute("UPDATE t SET a = 'y' WHERE id = 7").await.expect("changed");
    // The lines of a session are in order, so the earlier ones are written by then.
    client.batch_execute("SELECT 1 AS last_statement").await.expect("answered");
    wait_for_log(&cluster.engine().log, "last_statement");

    let logs = |role: &str| -> Vec<String> {
        let logs = cluster.role(role).into_iter().map(|process| std::fs::read_to_string(process.log));
        logs.flat_map(|log| log.expect("a log").lines().map(str::to_owned).collect::<Vec<_>>()).collect()
    };
    let word = |query: &str, name: &str| {
        let engine = logs("engine");
        let slow = engine.iter().find(|line| line.contains("slow statement") && line.contains(query));
        let slow = slow.unwrap_or_else(|| panic!("{query}: {engine:#?}"));
        slow.split(' ').find(|word| word.starts_with(name)).unwrap_or_else(|| panic!("{slow}")).to_owned()
    };
    let having = |role: &str, word: &str, text: &str| {
        logs(role).iter().filter(|line| line.contains(word) && line.contains(text)).count()
    };
    let batch = word("WHERE id = 7", "batches=");
    // On a busy machine, a warning about a slow operation replaces the debug line.
    wait_until("the batch is in the logs of a quorum and of the engine", || {
        having("segment", &batch, "log write") >= 4
            && having("engine", &batch, "log is durable") + having("engine", &batch, "slow log write") == 1
    });
    let id = word("count(a)", "statement=");
    // Sum the `pages=` fields instead of counting log lines, because a scan requests many pages at once.
    let pages = |role: &str, text: &str| -> usize {
        let lines = logs(role).into_iter().filter(|line| line.contains(&id) && line.contains(text));
        lines.filter_map(|line| line.split_once("pages=")?.1.split(' ').next()?.parse::<usize>().ok()).sum()
    };
    // Storage nodes may serve more pages than the engine read, because some pages are requested from two
    // nodes.
    wait_until("the pages are in the logs of both sides", || {
        let asked = pages("engine", "read from storage");
        asked > 20 && pages("segment", "read of multiple pages") >= asked
    });
    cluster.stop();
}

async fn a_long_lock_wait_is_logged(cluster: &Cluster) {
    let (holder, waiter, log) = (cluster.connect().await, cluster.connect().await, cluster.engine().log);
    let (blocker, pid) =
        (text(&holder, "SELECT pg_backend_pid()").await, text(&waiter, "SELECT pg_backend_pid()").await);
    let lock = "SELECT pg_advisory_lock(7)";
    holder.batch_execute(lock).await.expect("locked");
    waiter.batch_execute("SET log_lock_waits = on; SET deadlock_timeout = 1").await.expect("set");
    let waiting = tokio::spawn(async move { waiter.batch_execute(lock).await });
    let logged =
        wait_for_log(&log, &format!("process {pid} still waiting for ExclusiveLock on advisory lock ["));
    assert!(logged.contains(&format!("blocked_by=[{blocker}]")) && logged.contains(lock), "{logged}");
    drop(holder);
    waiting.await.expect("ended").expect("locked");
    wait_for_log(&log, &format!("process {pid} acquired ExclusiveLock on advisory lock ["));
}
