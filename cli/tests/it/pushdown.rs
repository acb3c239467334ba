//! Tests filter pushdown to storage nodes for a table larger than the cache, on the writer and on a replica.

use std::net::SocketAddr;

use sextant_testkit::any_engine;
use sextant_testkit::cluster::Volume;

use crate::cache_misses::metric_sum;
use crate::replicas::{run, text, until};

/// Creates a table of about 2,000 leaf pages, four times the size of the cache.
const ROWS: &str = "create table t (id int primary key, k int, n int, pad text); \
                    insert into t select i, i % 10, 100, repeat('x', 450) from generate_series(1, 30000) i";
const REPORT: &str = "select count(*) || ' ' || sum(n) from t where k = 3";
const ANSWER: &str = "3000 300000";

/// Returns the number of filtered leaf pages that an engine has received.
async fn excerpts(http: SocketAddr) -> f64 {
    metric_sum(http, "sextant_volume_page_reads_total", "excerpt").await
}

#[tokio::test(flavor = "multi_thread")]
async fn storage_filters_rows_while_they_change() {
    let mut volume = Volume::with_replicas(1, &["--cache-bytes", "4194304"]);
    let (writer, changer) = (volume.connect().await, volume.connect().await);
    run(&writer, ROWS).await;
    let replica = any_engine(volume.port() + 1).await;
    until(&replica, REPORT, ANSWER).await;
    // Each round swaps one row out of the query's result for another and transfers an amount between rows, so the result stays the
    // same.
    let changes = async {
        for round in 0..200 {
            let (out, other) = (140 * round + 3, 29_993 - 140 * round);
            let update = |set: &str, id: u32| format!("update t set {set} where id = {id};");
            let all = [update("k = 4", out), update("k = 3, n = n + 1", out + 1), update("n = n - 1", other)];
            run(&changer, &all.concat()).await;
        }
    };
    let reports = async {
        for _ in 0..8 {
            assert_eq!(text(&writer, REPORT).await, ANSWER);
            assert_eq!(text(&replica, REPORT).await, ANSWER);
        }
    };
    tokio::join!(changes, reports);
    for engine in volume.engines() {
        assert!(excerpts(engine.http).await > 2000.0);
    }

    run(&writer, "set sextant.storage_filters = off").await;
    let before = excerpts(volume.engine().http).await;
    assert_eq!(text(&writer, REPORT).await, ANSWER);
    assert_eq!(excerpts(volume.engine().http).await, before);
    volume.stop();
}
