//! Tests data that is larger than the page cache: the local cache, the storage nodes' page cache and prefetching.

use std::net::SocketAddr;
use std::time::Duration;

use sextant_node::http_get;
use sextant_testkit::cluster::{Cluster, Volume};
use sextant_testkit::{any_engine, connect_to, signal};

use crate::replicas::{run, text, until};

const SMALL_CACHE: [&str; 2] = ["--cache-bytes", "4194304"];
/// Creates a table of four times the cache, in which `k` is a scattered permutation of `id`.
const ROWS: &str = "create table t (id int primary key, k int unique, n int, pad text); \
                    insert into t select i, i * 7919 % 30000, 0, repeat('x', 450) from generate_series(0, 29999) i; analyze t";
/// Looks up 2,000 rows all over the table.
const LOOKUPS: &str = "select sum((select n from t where k = i)) from generate_series(1, 2000) i";
const UPDATE: &str = "update t set n = n + 1 where k between 1 and 2000";

/// Sums the samples of a process's metrics that start with `name` and contain `label`.
pub(crate) async fn metric_sum(http: SocketAddr, name: &str, label: &str) -> f64 {
    let all = http_get::metrics(&http.to_string(), Duration::from_secs(30)).await.expect("metrics");
    let lines = all.lines().filter(|line| line.starts_with(name) && line.contains(label));
    lines.filter_map(|line| line.rsplit(' ').next()?.parse::<f64>().ok()).sum()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn the_local_cache_stays_current_on_a_replica_and_through_a_failover() {
    let mut volume = Volume::with_replicas(1, &[SMALL_CACHE, ["--local-cache-bytes", "67108864"]].concat());
    let (writer, replica) = (volume.connect().await, any_engine(volume.port() + 1).await);
    run(&writer, ROWS).await;
    until(&replica, LOOKUPS, "0").await;
    for sum in [2000, 4000] {
        let ((), during) = tokio::join!(run(&writer, UPDATE), text(&replica, LOOKUPS));
        assert!([sum - 2000, sum].map(|sum| sum.to_string()).contains(&during), "{during}");
        assert_eq!(text(&writer, LOOKUPS).await, sum.to_string());
        until(&replica, LOOKUPS, &sum.to_string()).await;
        assert_eq!(text(&replica, LOOKUPS).await, sum.to_string());
    }
    for engine in volume.engines() {
        assert!(metric_sum(engine.http, "sextant_local_cache_hits_total", "").await > 0.0);
    }
    run(&writer, UPDATE).await;
    signal(volume.engine().pid.expect("runs"), libc::SIGKILL);
    let promoted = connect_to(volume.port() + 1).await;
    run(&promoted, UPDATE).await;
    assert_eq!(text(&promoted, LOOKUPS).await, "8000");
    volume.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn lookups_share_requests_and_storage_keeps_hot_pages() {
    let mut cluster = Cluster::new();
    cluster.start(&SMALL_CACHE);
    let (client, engine) = (cluster.connect().await, cluster.engine().http);
    run(&client, ROWS).await;
    run(&client, "create table child (k int references t (k) deferrable); set enable_seqscan = off").await;
    let reads = |result| metric_sum(engine, "sextant_volume_page_reads_total", result);
    // The validation of a foreign key scans the table, whose pages storage filters.
    let pages = || async { reads("\"ok\"").await + reads("\"excerpt\"").await };
    let requests = || metric_sum(engine, "sextant_volume_page_read_seconds_count", "");
    for (statement, answer) in [
        ("select count(n) from t where k between 1 and 1000", "1000"),
        ("select count(n) from t where k = any (array(select generate_series(2001, 3000)))", "1000"),
        ("select count(n) from generate_series(4001, 5000) i join t on k = i", "1000"),
        ("insert into child select generate_series(6001, 7000)", ""),
        (
            "begin; set constraints all deferred; insert into child select generate_series(8001, 9000); \
             analyze child; commit",
            "",
        ),
        ("alter table child add foreign key (k) references t (k)", ""),
        ("create index on t (n)", ""),
    ] {
        let before = (pages().await, requests().await);
        assert_eq!(text(&client, statement).await, answer, "{statement}");
        let (pages, requests) = (pages().await - before.0, requests().await - before.1);
        assert!(pages > 3.0 * requests, "{statement}: {pages} pages in {requests} requests");
    }

    for sum in ["2000", "4000", "6000"] {
        run(&client, UPDATE).await;
        assert_eq!(text(&client, LOOKUPS).await, sum);
    }
    let mut hits = 0.0;
    for node in cluster.role("segment") {
        hits += metric_sum(node.http, "sextant_segment_page_reads_total", "page_cache").await;
    }
    assert!(hits > 0.0);
}
