//! Tests that reads go on while commits wait for their quorum, and that everything does while the log output is stuck.

use std::process::Stdio;

use sextant_node::http_get;
use sextant_testkit::cluster::{Cluster, Volume};
use sextant_testkit::{DEADLINE, eventually, signal, tool_command, wait};
use tokio::time::timeout;
use tokio_postgres::{Client, SimpleQueryMessage};

/// Returns the first column of all rows, or the SQLSTATE.
async fn answer(client: &Client, sql: &str) -> String {
    let value = |message: &SimpleQueryMessage| match message {
        SimpleQueryMessage::Row(row) => row.get(0).map(str::to_owned),
        _ => None,
    };
    match timeout(DEADLINE, client.simple_query(sql)).await.expect(sql) {
        Ok(messages) => messages.iter().filter_map(value).collect::<Vec<_>>().join(" "),
        Err(error) => error.code().expect("an SQLSTATE").code().to_owned(),
    }
}

async fn wait_for_metric(http: &str, name: &str, least: f64) {
    eventually(name, async || http_get::metric(http, name, DEADLINE).await.ok()?.filter(|now| *now >= least))
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn reads_see_the_durable_state_while_changes_wait_for_their_quorum() {
    let mut cluster = Cluster::new();
    cluster.start(&["--cache-bytes", "4194304"]);
    let (client, http) = (cluster.connect().await, cluster.engine().http.to_string());
    let setup = "CREATE TABLE a AS SELECT 1 x; CREATE TABLE b AS SELECT 1 x; CREATE TABLE big (t text);
        CREATE FUNCTION f() RETURNS int LANGUAGE sql AS 'SELECT 1'";
    client.batch_execute(setup).await.expect("tables");
    let mut writers = Vec::new();
    for change in [
        "GRANT SELECT ON a TO PUBLIC",
        "CREATE TABLE c (x int)",
        "CREATE OR REPLACE FUNCTION f() RETURNS int LANGUAGE sql AS 'SELECT 2'",
        "TRUNCATE b; INSERT INTO b VALUES (2)",
    ] {
        let writer = cluster.connect().await;
        writer.batch_execute(&format!("BEGIN; {change}")).await.expect(change);
        writers.push(writer);
    }
    let send = |number| {
        cluster.role("segment")[..3].iter().for_each(|node| signal(node.pid.expect("running"), number))
    };
    send(libc::SIGSTOP);
    let commits: Vec<_> = writers
        .into_iter()
        .map(|writer| tokio::spawn(async move { answer(&writer, "COMMIT").await }))
        .collect();
    wait_for_metric(&http, "sextant_volume_commits_waiting", 4.0).await;
    let reads = "TABLE a; SELECT f(); SELECT count(*) FROM pg_class WHERE relname = 'c'";
    for level in ["READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"] {
        let sql = format!("BEGIN ISOLATION LEVEL {level}; {reads}; COMMIT");
        assert_eq!(answer(&cluster.connect().await, &sql).await, "1 1 0", "{level}");
    }
    let truncated = "SET statement_timeout = 300; TABLE b";
    assert_eq!(answer(&cluster.connect().await, truncated).await, "57014", "it must wait, as for a lock");
    send(libc::SIGCONT);
    for commit in commits {
        assert_eq!(commit.await.expect("no panic"), "");
    }
    assert_eq!(answer(&client, &format!("{reads}; TABLE b")).await, "1 2 1 2");

    wait_for_no_commits(&http).await;
    send(libc::SIGSTOP);
    let larger_than_cache = "INSERT INTO big SELECT repeat('x', 1000) FROM generate_series(1, 6000)";
    let load = tokio::spawn(async move { answer(&client, larger_than_cache).await });
    wait_for_metric(&http, "sextant_volume_commits_waiting", 1.0).await;
    assert_eq!(answer(&cluster.connect().await, "TABLE a; SELECT count(*) FROM big").await, "1 0");
    send(libc::SIGCONT);
    assert_eq!(load.await.expect("no panic"), "");
}

async fn wait_for_no_commits(http: &str) {
    let name = "sextant_volume_commits_waiting";
    eventually(name, async || (http_get::metric(http, name, DEADLINE).await == Ok(Some(0.0))).then_some(()))
        .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn an_engine_outlives_a_stuck_and_a_closed_log_pipe() {
    let volume = Volume::without_engine();
    let http = volume.address(50).to_string();
    let mut engine = tool_command(sextant_testkit::program());
    engine.args(["--supervisor", &std::process::id().to_string(), "engine", "--instance=piped"]);
    engine.args(["--volume", volume.name(), "--listen", &volume.address(0).to_string(), "--http", &http]);
    engine.arg("--cache-bytes=16777216").args(volume.meta_flags()).env("TMPDIR", volume.folder());
    let mut engine = engine.stderr(Stdio::piped()).spawn().expect("an engine");
    let client = volume.connect().await;
    client.batch_execute("SET log_min_duration_statement = 0").await.expect("a setting");
    let logged = format!("SELECT 1{}", format!(", 1 AS {}", "x".repeat(60)).repeat(30));
    let dropped = async || http_get::metric(&http, "sextant_log_lines_dropped_total", DEADLINE).await;
    eventually("a dropped line", async || {
        for _ in 0..200 {
            client.batch_execute(&logged).await.expect("a logged statement");
        }
        dropped().await.ok()?.filter(|lines| *lines > 0.0)
    })
    .await;
    drop(engine.stderr.take());
    assert_eq!(answer(&client, "CREATE ROLE ann; SELECT 1").await, "1");
    drop(client);
    signal(engine.id(), libc::SIGTERM);
    assert!(wait(&mut engine).success());
}
