//! Tests that the page cache is prewarmed after an engine crash or a change of writer, using the hit ratio from `/metrics`.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::{Duration, SystemTime};

use sextant_node::http_get;
use sextant_testkit::cluster::{Cluster, Process, Volume};
use sextant_testkit::{DEADLINE, any_engine, connect_to, eventually, signal, wait_until};
use tokio_postgres::Client;

use crate::replicas::{run, text, until};
use crate::routing::switch_over;

/// Creates a table of about 20 MB, a tenth of the cache.
const ROWS: &str = "create table t (id int primary key, a int, v text); \
                    insert into t select n, n % 7, repeat('x', 700) from generate_series(1, 25000) n";
/// Touches every page of the table.
const READ: &str = "select sum(a), sum(length(v)) from t";
const SUM: &str = "74997";

async fn metric(http: SocketAddr, name: &str) -> f64 {
    let value = http_get::metric(&http.to_string(), name, DEADLINE).await.expect("metrics");
    value.unwrap_or_else(|| panic!("no {name}"))
}

/// Reads the table and returns the cache hit ratio of that read.
async fn ratio(client: &Client, http: SocketAddr) -> f64 {
    let look = async || {
        (metric(http, "sextant_cache_hits_total").await, metric(http, "sextant_cache_misses_total").await)
    };
    let before = look().await;
    assert_eq!(text(client, READ).await, SUM);
    let after = look().await;
    let (hits, misses) = (after.0 - before.0, after.1 - before.1);
    assert!(hits > 2000.0, "{hits} hits");
    hits / (hits + misses)
}

fn list(cluster: &Cluster) -> PathBuf {
    cluster.data().join("engine-1.pages")
}

/// Waits until prewarming is complete, and returns how long it took.
async fn warm(http: SocketAddr) -> f64 {
    eventually("the cache is warm", async || {
        Some(metric(http, "sextant_cache_warm_seconds").await).filter(|seconds| *seconds > 0.0)
    })
    .await
}

/// Kills the engine and waits for its successor to prewarm. Returns a client, the new process and the prewarm time.
async fn again(cluster: &Cluster) -> (Client, Process, f64) {
    let pid = cluster.engine().pid.expect("it runs");
    signal(pid, libc::SIGKILL);
    wait_until("another one runs", || cluster.engine().pid.is_some_and(|new| new != pid));
    let (client, engine) = (cluster.connect().await, cluster.engine());
    let seconds = warm(engine.http).await;
    (client, engine, seconds)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_killed_engine_has_its_pages_again_and_starts_cold_without_a_good_list() {
    let mut cluster = Cluster::started();
    let client = cluster.connect().await;
    run(&client, ROWS).await;
    let (engine, loaded) = (cluster.engine(), SystemTime::now());
    ratio(&client, engine.http).await;
    let before = ratio(&client, engine.http).await;
    let noted = || std::fs::metadata(list(&cluster)).and_then(|list| list.modified());
    wait_until("its pages are noted", || noted().is_ok_and(|at| at > loaded));

    let (client, engine, seconds) = again(&cluster).await;
    let pages = metric(engine.http, "sextant_cache_warmed_pages_total").await;
    let after = ratio(&client, engine.http).await;
    println!(
        "result warm restart: {pages} pages in {seconds:.3} s; hits {before:.4} before, {after:.4} after"
    );
    assert!(after >= 0.95 * before && pages > 2000.0);

    // An invalid page list is logged and ignored, so pages are read on demand.
    let good = std::fs::read(list(&cluster)).expect("a list");
    let changed = |at: usize| {
        let mut list = good.clone();
        list[at] ^= 1;
        list
    };
    let bad = [
        (changed(good.len() - 9), "the file is damaged"),
        (good[..good.len() / 2].to_vec(), "its end is missing"),
        (changed(7), "another version"),
    ];
    for (bytes, why) in bad {
        let noted = || std::fs::read(&engine.log).expect("a log").len();
        let printed = noted();
        // A running engine could replace the list before it is killed.
        signal(cluster.engine().pid.expect("it runs"), libc::SIGSTOP);
        std::fs::write(list(&cluster), bytes).expect("written");
        let (client, engine, _) = again(&cluster).await;
        let warmed = metric(engine.http, "sextant_cache_warmed_pages_total").await;
        let cold = ratio(&client, engine.http).await;
        // The scan prefetches, so it has few cache misses, but at least one.
        assert!(warmed == 0.0 && cold < 1.0, "{warmed}, {cold} with a list that is of no use: {why}");
        let log = std::fs::read_to_string(&engine.log).expect("a log");
        let lines = log[printed..].lines().filter(|line| line.contains("the list of cached pages"));
        let lines: Vec<&str> = lines.collect();
        assert!(matches!(lines[..], [line] if line.contains(why)), "{why}: {lines:?}");
    }
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_promoted_replica_keeps_its_pages() {
    let mut volume = Volume::with_replicas(1, &[]);
    let writer = volume.connect().await;
    run(&writer, ROWS).await;
    let engines = volume.engines();
    let replica = any_engine(volume.port() + 1).await;
    until(&replica, READ, SUM).await;
    let before = ratio(&replica, engines[1].http).await;

    switch_over(&volume).await;
    let client = connect_to(volume.port() + 1).await;
    let after = ratio(&client, engines[1].http).await;
    println!("result switchover: hits {before:.4} before, {after:.4} after");
    let kept = |engine: &Process| {
        let log = std::fs::read_to_string(&engine.log).expect("a log");
        log.contains("the replica's page cache is kept")
    };
    assert!(after >= 0.95 * before && kept(&engines[1]));

    // The old writer is now a replica with a warm cache. It takes over when the new writer is killed under load.
    let follower = any_engine(volume.port()).await;
    until(&follower, READ, SUM).await;
    let before = ratio(&follower, engines[0].http).await;
    let changes = tokio::spawn(async move {
        while client.batch_execute("update t set a = a where id % 100 = 5").await.is_ok() {}
    });
    tokio::time::sleep(Duration::from_secs(1)).await;
    signal(engines[1].pid.expect("it runs"), libc::SIGKILL);
    changes.await.expect("ends with its engine");
    let client = volume.connect().await;
    // The writer may die after sending its last log to storage but before sending it to the replica. The
    // replica then reloads its pages, so wait for prewarming.
    warm(engines[0].http).await;
    let after = ratio(&client, engines[0].http).await;
    println!("result killed writer: hits {before:.4} before, {after:.4} after; kept: {}", kept(&engines[0]));
    assert!(after >= 0.95 * before);
    volume.stop();
}
