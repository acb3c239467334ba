//! Runs the bank workload while killing processes: the sums must agree and every acknowledged transaction must survive.

use std::time::Duration;

use sextant_fire::bank::{self, BankWorkload, LoadConfig, WorkloadResult, try_connect_to_writer};
use sextant_testkit::cluster::{Cluster, Process, StandaloneProcess};
use sextant_testkit::{DEADLINE, by_tier, connect_to, is_running, signal, wait_gone, wait_until};

const CLIENTS: i32 = 8;

/// Returns the number of commits that each phase waits for.
fn commits_per_phase() -> u64 {
    by_tier(40, 40, 200)
}

/// Returns the pause of each bank client between transactions, which leaves processor time to other tests.
pub(crate) fn think_time() -> Duration {
    Duration::from_millis(by_tier(150, 150, 0))
}

async fn bank() -> Cluster {
    let cluster = Cluster::started();
    create_bank(&cluster).await;
    cluster
}

pub(crate) async fn create_bank(cluster: &Cluster) {
    bank::create_tables(&cluster.connect().await).await.expect("tables and rows");
}

/// Starts the bank workload: writing clients numbered from `first`, and one reader.
pub(crate) fn start_load(port: u16, first: i32) -> BankWorkload {
    BankWorkload::start_paced(
        &[port],
        LoadConfig { first, tellers: CLIENTS, readers: 1, patience: DEADLINE },
        think_time(),
    )
}

/// Like `start_load`, but without pauses, so that a kill interrupts commits.
fn start_full_load(port: u16, first: i32) -> BankWorkload {
    BankWorkload::start(&[port], LoadConfig { first, tellers: CLIENTS, readers: 1, patience: DEADLINE })
}

/// Asserts that commits continue.
pub(crate) async fn some(load: &BankWorkload) {
    assert!(load.wait_for_acks(commits_per_phase(), DEADLINE).await, "commits have stopped");
}

/// Asserts that the bank at `port` matches what its clients recorded, and that no reader saw an inconsistency.
pub(crate) async fn verify(outcome: &WorkloadResult, port: u16) {
    let verdict = outcome.verify(&connect_to(port).await).await.expect("the bank can be read");
    assert!(verdict.is_clean(), "{verdict}");
    let reads = &outcome.reads;
    assert_eq!((reads.wrong_sums, reads.stale), (0, 0), "{:?}", reads.examples);
}

/// Kills every storage node of a zone, including spares.
pub(crate) fn kill_zone(cluster: &Cluster, az: u16) -> Vec<Process> {
    let zone: Vec<_> = cluster.role("segment").into_iter().filter(|node| node.az == Some(az)).collect();
    assert!(zone.len() >= 2, "{zone:?}");
    zone.iter().for_each(|node| signal(node.pid.expect("runs"), libc::SIGKILL));
    zone.iter().for_each(|node| wait_gone(node.pid.expect("ran")));
    zone
}

/// Lowest SCL of the six copies of the first protection group; none while one does not answer.
pub(crate) fn lowest_scl(status: &serde_json::Value) -> Option<u64> {
    let segments = status["volumes"][0]["pgs"][0]["segments"].as_array().expect("segments");
    segments.iter().map(|segment| segment["scl"].as_u64()).min().flatten()
}

#[tokio::test(flavor = "multi_thread")]
async fn commits_go_on_without_a_zone_and_after_its_return() {
    let mut cluster = Cluster::new();
    cluster.start(&["--no-restart"]);
    create_bank(&cluster).await;
    let load = start_load(cluster.port(), 0);
    some(&load).await;
    let lost = kill_zone(&cluster, 1);
    some(&load).await;

    // Restart the nodes manually, because the supervisor's restarts are disabled.
    let vdl = cluster.status()["volumes"][0]["writer"]["vdl"].as_u64().expect("VDL");
    let returned: Vec<_> = lost.iter().map(|node| cluster.start_node(node, &[])).collect();
    some(&load).await;
    wait_until("the returned copies have what they missed", || lowest_scl(&cluster.status()) >= Some(vdl));

    // Kill another zone. The write quorum now depends on the restarted copies.
    kill_zone(&cluster, 2);
    some(&load).await;
    let outcome = load.stop().await;
    assert_eq!(outcome.errors, 0, "no client noticed");
    verify(&outcome, cluster.port()).await;
    cluster.stop();
    returned.into_iter().for_each(StandaloneProcess::stop);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_killed_engine_comes_back_with_every_acknowledged_commit() {
    let mut cluster = bank().await;
    let load = start_full_load(cluster.port(), 0);
    for round in 1..=3 {
        some(&load).await;
        let engine = cluster.engine().pid.expect("runs");
        signal(engine, libc::SIGKILL);
        wait_gone(engine);
        wait_until("the engine is back", || cluster.engine().restarts == round);
    }
    some(&load).await;
    let outcome = load.stop().await;
    assert!(outcome.errors > 0, "the kills were noticed");
    verify(&outcome, cluster.port()).await;
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn everything_killed_at_once_comes_back_with_every_acknowledged_commit() {
    let mut cluster = bank().await;
    let mut outcome = None;
    for round in 0..2 {
        let load = start_full_load(cluster.port(), round * CLIENTS);
        some(&load).await;
        cluster.kill_all();
        let now = load.stop().await;
        assert!(now.ack_count() >= commits_per_phase() as usize);
        let all = match outcome.take() {
            None => now,
            Some(before) => now.merge(before),
        };
        cluster.start(&[]);
        verify(&all, cluster.port()).await;
        outcome = Some(all);
    }
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_paused_and_replaced_engine_is_fenced() {
    let mut cluster = Cluster::new();
    cluster.start(&["--no-restart"]);
    create_bank(&cluster).await;
    let load = start_load(cluster.port(), 0);
    some(&load).await;
    let before = load.stop().await;
    let old_client = cluster.connect().await;
    old_client.batch_execute("BEGIN; UPDATE bank_branches SET bbalance = bbalance + 1").await.expect("open");
    let old = cluster.engine().pid.expect("runs");
    signal(old, libc::SIGSTOP);

    let (replacement, port) = cluster.engine_for("main", "engine-2", 1, &[]);
    drop(connect_to(port).await);
    let load = start_load(port, CLIENTS);
    some(&load).await;

    signal(old, libc::SIGCONT);
    let commit = tokio::time::timeout(DEADLINE, old_client.batch_execute("COMMIT")).await;
    assert!(commit.expect("an answer or a closed connection").is_err(), "the old engine committed");
    wait_until("the old engine has ended", || !is_running(old));
    wait_until("the supervisor says why", || cluster.supervisor_output().contains("engine-1 was fenced"));
    assert!(try_connect_to_writer(cluster.port()).await.is_none(), "the old engine still serves");

    some(&load).await;
    let outcome = load.stop().await.merge(before);
    verify(&outcome, port).await;
    replacement.stop();
    cluster.stop();
}
