//! Tests the choice of the next writer by tier, in failovers and switchovers under load. A writer that replicas still reach keeps
//! its volume even if the metadata leader cannot reach it.

use std::time::{Duration, Instant};

use sextant_fire::bank::{BankWorkload, LoadConfig};
use sextant_fire::proxy::{BlockedDirection, Fault};
use sextant_testkit::cluster::{Cluster, Volume};
use sextant_testkit::{DEADLINE, any_engine, connect_to, signal, wait_until};

use crate::cluster::engine_behind_proxy;
use crate::faults::{create_bank, some, think_time, verify};
use crate::replicas::{run, text, until};

fn sextant(cluster: &Cluster, arguments: &[&str]) -> (bool, String) {
    let (status, printed) = cluster.run(arguments);
    (status.success(), printed)
}

/// Returns the names of the engines that have the given role.
fn engines(cluster: &Cluster, role: &str) -> Vec<String> {
    let all = cluster.json(&["instance", "list"]);
    let all = all.as_array().expect("a list").iter().filter(|engine| engine["role"] == role);
    all.map(|engine| engine["instance"].as_str().expect("a name").to_owned()).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn the_lowest_tier_follows_a_dead_writer_and_hands_over_when_asked() {
    let mut cluster = Cluster::new();
    cluster.start(&["--no-restart"]);
    create_bank(&cluster).await;
    // The preferred engine starts last and sorts last, so only its tier can favour it.
    let (reserve, _) = cluster.engine_for("main", "a-reserve", 1, &["--tier", "1"]);
    wait_until("one waits", || engines(&cluster, "replica") == ["a-reserve"]);
    let (successor, _) = cluster.engine_for("main", "successor", 2, &["--tier", "0"]);
    wait_until("two wait", || engines(&cluster, "replica") == ["a-reserve", "successor"]);

    let ports = [0, 1, 2].map(|above| cluster.port() + above);
    let load = BankWorkload::start_paced(
        &ports,
        LoadConfig { first: 0, tellers: 4, readers: 1, patience: DEADLINE },
        think_time(),
    );
    some(&load).await;
    signal(cluster.engine().pid.expect("runs"), libc::SIGKILL);
    some(&load).await;
    assert_eq!(engines(&cluster, "writer"), ["successor"]);
    let outcome = load.commit_progress().longest_gaps().0;
    println!("result failover: longest time without a commit {} ms", outcome.as_millis());
    let killed = load.stop().await;

    let (planned, printed) = sextant(&cluster, &["instance", "switchover", "--dry-run"]);
    assert!(
        planned
            && printed.contains("a-reserve would replace successor")
            && printed.contains("nothing was changed"),
        "{printed}"
    );
    let (wrong, printed) = sextant(&cluster, &["instance", "switchover", "--to", "nobody"]);
    assert!(
        !wrong && printed.contains("engine nobody is not a standby") && printed.contains("a-reserve"),
        "{printed}"
    );
    assert_eq!(engines(&cluster, "writer"), ["successor"]);

    let load = BankWorkload::start_paced(
        &ports,
        LoadConfig { first: 4, tellers: 4, readers: 1, patience: DEADLINE },
        think_time(),
    );
    some(&load).await;
    let done = cluster.json(&["instance", "switchover", "--to", "a-reserve"]);
    assert_eq!((done["state"].as_str(), done["from"].as_str()), (Some("done"), Some("successor")), "{done}");
    some(&load).await;
    println!(
        "result switchover: longest time without a commit {} ms, {} ms for the command",
        load.commit_progress().longest_gaps().0.as_millis(),
        done["took_ms"]
    );
    let outcome = load.stop().await.merge(killed);
    verify(&outcome, cluster.port() + 1).await;

    // The old writer is a standby again, and is promoted while the current writer does not respond.
    wait_until("the old writer waits", || engines(&cluster, "replica") == ["successor"]);
    let history = || cluster.json(&["events"]).to_string();
    wait_until("the history tells why", || {
        let history = history();
        history.contains("successor replaced engine-1") && history.contains(": switchover")
    });
    assert!(history().contains(": lease lapsed"));
    let began = Instant::now();
    let done = cluster.json(&["instance", "promote", "successor"]);
    assert_eq!(done["to"], "successor", "{done}");
    println!("result promote: {} ms", began.elapsed().as_millis());
    verify(&outcome, cluster.port() + 2).await;
    reserve.stop();
    successor.stop();
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_writer_that_a_replica_hears_outlives_its_lease() {
    let mut volume = Volume::without_engine();
    let (first, port, link) = engine_behind_proxy(&volume).await;
    let log = volume.log("first");
    let writer = connect_to(port).await;
    run(&writer, "create table t (n int); insert into t values (1)").await;
    let (second, port) = volume.engine_for(volume.name(), "second", 2, &[]);
    let replica = any_engine(port).await;
    until(&replica, "select sum(n) from t", "1").await;

    // Cut the writer off from the metadata leader for several lease periods. The leader then hears only from the replica.
    link.set_fault(Fault::HalfOpen(BlockedDirection::Both));
    wait_until("the lease is not renewed", || {
        std::fs::read_to_string(&log).expect("a log").contains("the lease could not be renewed")
    });
    tokio::time::sleep(Duration::from_secs(2)).await;
    run(&writer, "insert into t values (2)").await;
    until(&replica, "select sum(n) from t", "3").await;
    assert_eq!(text(&replica, "select pg_is_in_recovery()").await, "t");

    drop(first);
    run(&connect_to(port).await, "insert into t values (4)").await;
    second.stop();
    volume.stop();
}
