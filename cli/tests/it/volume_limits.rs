//! Tests the limits on a volume's size and write rate, as operators and SQL clients see them.

use sextant_node::http_get;
use sextant_testkit::cluster::{Cluster, Process, Volume};
use sextant_testkit::{DEADLINE, eventually, signal, wait_gone};

use crate::replicas::{run, text, until};

/// Adds about a megabyte.
const INSERT: &str = "insert into t select n, repeat('x', 1000) from generate_series(1, 1000) n";

async fn wait_for_metric(engine: &Process, name: &str, is_reached: impl Fn(f64) -> bool) {
    let (http, name) = (engine.http.to_string(), format!("sextant_volume_{name}"));
    eventually(&name, async || {
        http_get::metric(&http, &name, DEADLINE).await.ok()?.filter(|n| is_reached(*n))
    })
    .await;
}

/// This test has its own cluster, because its finding would make the shared one unhealthy.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn a_volume_at_its_size_limit_fails_over_and_can_be_emptied() {
    let cluster = Cluster::started();
    let limit = |size: &str| cluster.sextant(&["volume", "limit", "main", "--size", size]);
    assert!(limit("1MiB").is_err_and(|why| why.contains("at least 16 MiB")));
    limit("16MiB").expect("set");
    wait_for_metric(&cluster.engine(), "size_limit_bytes", |bytes| bytes > 0.0).await;
    let (client, open) = (cluster.connect().await, cluster.connect().await);
    run(&client, "create table t (n int, v text); create table small as select 1 n").await;
    run(&open, "begin; insert into small values (2)").await;
    let mut megabytes = 0;
    while text(&client, INSERT).await != "53100" {
        megabytes += 1;
        assert!(megabytes <= 16, "the limit does not hold");
    }
    run(&open, "commit").await;
    // The rows of the failed statement may be purged, so the volume must be well above its limit.
    limit("none").expect("removed");
    until(&client, &[INSERT; 4].join(";"), "").await;
    limit("16MiB").expect("set");
    eventually("health warns", async || {
        cluster.json(&["health"]).to_string().contains("size_limit").then_some(())
    })
    .await;

    let pid = cluster.engine().pid.expect("it runs");
    signal(pid, libc::SIGKILL);
    wait_gone(pid);
    let client = cluster.connect().await;
    wait_for_metric(&cluster.engine(), "size_limit_bytes", |bytes| bytes > 0.0).await;
    for refused in ["insert into small values (3)", "update t set n = 0", "create index on t (n)"] {
        assert_eq!(text(&client, refused).await, "53100", "{refused}");
    }
    assert_eq!(text(&client, "select count(*) from small").await, "2");
    for allowed in [
        "begin; delete from small; rollback",
        "vacuum full analyze small",
        "truncate small",
        "drop table small",
        "delete from t",
        "vacuum t",
    ] {
        run(&client, allowed).await;
    }
    until(&client, INSERT, "").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_slowed_writer_can_be_cancelled_and_its_limit_removed() {
    let volume = Volume::started();
    let limit = |options: &[&str]| volume.json(&[&["volume", "limit", volume.name()], options].concat());
    let (client, reader) = (volume.connect().await, volume.connect().await);
    run(&client, "create table t (n int, v text)").await;
    limit(&["--write-rate", "64KiB/s"]);
    limit(&["--write-rate", "none", "--dry-run"]);
    assert_eq!(limit(&[])["write_bytes_per_s"], 65_536);
    wait_for_metric(&volume.engine(), "write_rate_limit_bytes", |bytes| bytes > 0.0).await;
    let cancel = async {
        wait_for_metric(&volume.engine(), "throttled_seconds_total", |seconds| seconds > 0.5).await;
        assert_eq!(text(&reader, "select count(*) from t").await, "0");
        client.cancel_token().cancel_query(tokio_postgres::NoTls).await.expect("sent");
    };
    let flood = "insert into t select n, repeat('x', 1000) from generate_series(1, 100000) n";
    assert_eq!(tokio::join!(text(&client, flood), cancel).0, "57014");
    assert!(limit(&["--write-rate", "none"])["write_bytes_per_s"].is_null());
    wait_for_metric(&volume.engine(), "write_rate_limit_bytes", |bytes| bytes < 1.0).await;
    run(&client, INSERT).await;
}
