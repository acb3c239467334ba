//! Tests auto-pause: idle engines release their memory and volume, and resume for the next client.

use std::net::TcpStream;
use std::time::{Duration, Instant};

use sextant_node::http_get;
use sextant_testkit::cluster::Volume;
use sextant_testkit::{DEADLINE, any_engine, connect_to, eventually};
use tokio_postgres::Client;

use crate::replicas::{run, text};

const RESTS: [&str; 6] = ["--pause-after-s", "1", "--cache-bytes-min", "8388608", "--cache-list", ""];
const SUM: &str = "select sum(a) from t";

/// Returns the role that the volume's `nth` engine reports.
async fn role(volume: &Volume, nth: u16) -> String {
    let http = format!("127.0.0.1:{}", volume.port() + 50 + nth);
    match http_get::health(&http, DEADLINE).await {
        Ok(health) => health["detail"]["role"].as_str().unwrap_or_default().to_owned(),
        Err(_) => String::new(),
    }
}

async fn until_role(volume: &Volume, nth: u16, wanted: &str) {
    eventually(&format!("engine {nth} is {wanted}"), async || {
        (role(volume, nth).await == wanted).then_some(())
    })
    .await;
}

async fn fill(client: &Client) {
    run(client, "create table t as select n as a, repeat('x', 300) as v from generate_series(1, 20000) n")
        .await;
    assert_eq!(text(client, SUM).await, "200010000");
}

/// Memory of an engine in MiB.
async fn memory(volume: &Volume, nth: u16) -> f64 {
    let http = format!("127.0.0.1:{}", volume.port() + 50 + nth);
    let bytes = http_get::metric(&http, "process_resident_memory_bytes", DEADLINE).await.expect("metrics");
    bytes.expect("on Linux") / f64::from(1 << 20)
}

#[tokio::test(flavor = "multi_thread")]
async fn an_engine_that_nobody_uses_rests_until_a_client_comes() {
    let mut volume = Volume::without_engine();
    let (_engine, port) = volume.engine_for(volume.name(), "small", 1, &RESTS);
    let client = connect_to(port).await;
    fill(&client).await;
    let busy = memory(&volume, 1).await;
    tokio::time::sleep(Duration::from_millis(1500)).await;
    assert_eq!(role(&volume, 1).await, "writer", "a session that does nothing is one all the same");
    drop(client);
    until_role(&volume, 1, "paused").await;
    let resting = memory(&volume, 1).await;
    assert!(resting < busy, "{resting} MiB, and {busy} MiB before");
    let small = volume.volume_status();
    assert_eq!(small["paused"]["instance"], "small");
    assert!(small["writer"].is_null(), "{small}");

    // A bare TCP probe must not wake the engine.
    drop(TcpStream::connect(("127.0.0.1", port)).expect("open"));
    tokio::time::sleep(Duration::from_millis(500)).await;
    assert_eq!(role(&volume, 1).await, "paused");

    let began = Instant::now();
    let client = connect_to(port).await;
    let sum = text(&client, SUM).await;
    println!(
        "result resume: {:.0} ms, {busy:.0} MiB busy, {resting:.0} MiB at rest",
        began.elapsed().as_secs_f64() * 1e3
    );
    assert_eq!(sum, "200010000");
    run(&client, "insert into t values (1, '')").await;
    assert_eq!(text(&client, SUM).await, "200010001");
    drop(client);
    until_role(&volume, 1, "paused").await;

    volume.start_router(&[]);
    let client = connect_to(volume.port() + 10).await;
    assert_eq!(text(&client, SUM).await, "200010001");
    assert_eq!(role(&volume, 1).await, "writer");
    volume.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_replica_rests_with_its_writer_and_wakes_it() {
    let mut volume = Volume::without_engine();
    let (_writer, port) =
        volume.engine_for(volume.name(), "first", 1, &[&RESTS[..], &["--tier", "0"]].concat());
    let client = connect_to(port).await;
    fill(&client).await;
    let (_replica, reader) = volume.engine_for(volume.name(), "second", 2, &RESTS);
    until_role(&volume, 2, "replica").await;
    tokio::time::sleep(Duration::from_millis(2500)).await;
    assert_eq!(role(&volume, 2).await, "replica", "it is to take the writer's place, which is in use");
    drop(client);
    until_role(&volume, 2, "paused").await;
    until_role(&volume, 1, "paused").await;
    for (nth, is_writer) in [(1, true), (2, false)] {
        let http = format!("127.0.0.1:{}", volume.port() + 50 + nth);
        let health = http_get::health(&http, DEADLINE).await.expect("an answer");
        assert_eq!(health["ok"], is_writer, "a load balancer must find only the writer: {health}");
    }

    // A writer in use needs its failover target again.
    let client = connect_to(port).await;
    until_role(&volume, 2, "replica").await;
    drop(client);
    until_role(&volume, 2, "paused").await;
    until_role(&volume, 1, "paused").await;

    let client = any_engine(reader).await;
    assert_eq!(text(&client, "select pg_is_in_recovery()").await, "t");
    assert_eq!(text(&client, SUM).await, "200010000");
    assert_eq!(role(&volume, 1).await, "writer");
    volume.stop();
}
