//! Tests that `sextant dev` starts, restarts dead processes, stops cleanly, reuses its data and leaves no orphan processes.

use std::process::Command;
use std::time::{Duration, Instant};

use sextant_testkit::cluster::Cluster;
use sextant_testkit::{is_running, output, signal, wait_gone, wait_until};

#[tokio::test(flavor = "multi_thread")]
async fn a_cluster_starts_stops_and_finds_its_data_again() {
    let mut cluster = Cluster::started();
    let file = cluster.file();
    assert_eq!(file.postgres_url, format!("postgresql://postgres@127.0.0.1:{}/postgres", cluster.port()));
    let count = |role: &str| file.children.iter().filter(|child| child.role == role).count();
    assert_eq!((count("meta"), count("segment"), count("engine")), (3, 6, 1));
    for az in 0..3 {
        let nodes = cluster.role("segment").into_iter().filter(|node| node.az == Some(az)).count();
        assert_eq!(nodes, 2, "zone {az}");
    }
    assert!(file.children.iter().all(|child| child.pid.is_some_and(is_running) && child.log.exists()));
    assert!(
        cluster.supervisor_output().contains(&format!("psql -h 127.0.0.1 -p {}", cluster.port())),
        "{}",
        cluster.supervisor_output()
    );

    let client = cluster.connect().await;
    client.batch_execute("CREATE TABLE kept (id int PRIMARY KEY, word text)").await.expect("table");
    client.batch_execute("INSERT INTO kept VALUES (1, 'before')").await.expect("row");
    drop(client);
    cluster.stop();
    assert!(file.children.iter().all(|child| !child.pid.is_some_and(is_running)), "all have stopped");

    cluster.start(&[]);
    let row =
        cluster.connect().await.query_one("SELECT word FROM kept WHERE id = 1", &[]).await.expect("kept");
    assert_eq!(row.get::<_, &str>(0), "before");
    let again = cluster.file();
    for (before, after) in file.children.iter().zip(&again.children) {
        assert_eq!((&before.name, before.address, before.http), (&after.name, after.address, after.http));
    }
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn what_dies_is_started_again_unless_told_otherwise() {
    let mut cluster = Cluster::started();
    for role in ["meta", "segment", "engine"] {
        let victim = cluster.role(role).remove(0);
        signal(victim.pid.expect("runs"), libc::SIGKILL);
        wait_until(&format!("{} runs again", victim.name), || {
            let now = cluster.file().children.into_iter().find(|child| child.name == victim.name);
            now.is_some_and(|now| now.restarts == 1 && now.pid.is_some_and(is_running))
        });
    }
    cluster.wait_ready();
    cluster.connect().await.batch_execute("SELECT 1").await.expect("SQL is back");
    cluster.stop();

    cluster.start(&["--no-restart"]);
    let victim = cluster.role("segment").remove(5);
    signal(victim.pid.expect("runs"), libc::SIGKILL);
    wait_until("the end is noted", || cluster.role("segment").remove(5).pid.is_none());
    std::thread::sleep(Duration::from_millis(500));
    let after = cluster.role("segment").remove(5);
    assert_eq!((after.pid, after.restarts), (None, 0));
    cluster.stop();
}

#[test]
fn a_killed_supervisor_leaves_no_orphans() {
    let mut cluster = Cluster::started();
    let pids = cluster.kill_supervisor();
    assert_eq!(pids.len(), 10);
    pids.into_iter().for_each(wait_gone);
    cluster.start(&[]);
    cluster.stop();
}

#[test]
fn a_second_supervisor_is_refused() {
    let cluster = Cluster::started();
    let (status, printed) = output(&mut cluster.command(&[]));
    assert!(!status.success());
    let pid = cluster.file().supervisor_pid.expect("runs").to_string();
    assert!(printed.contains("in use") && printed.contains(&pid), "{printed}");
    assert!(cluster.file().children.iter().all(|child| child.pid.is_some_and(is_running)));
}

#[test]
fn a_detached_cluster_outlives_the_command_and_stops_on_request() {
    let cluster = Cluster::new();
    let (began, for_engines) = (Instant::now(), ["--pause-after-s", "3600", "--cache-bytes", "8388608"]);
    let (status, printed) = output(&mut cluster.command(&[&["--detach"], &for_engines[..]].concat()));
    assert!(status.success(), "{printed}");
    let file = cluster.file();
    assert!(file.ready && printed.contains(&file.postgres_url), "{printed}");
    let supervisor = file.supervisor_pid.expect("runs");
    assert!(is_running(supervisor), "started in {:?} and gone", began.elapsed());
    let engine = cluster.role("engine").remove(0).pid.expect("runs");
    let arguments = std::fs::read_to_string(format!("/proc/{engine}/cmdline")).expect("it runs");
    assert!(for_engines.chunks(2).all(|option| arguments.contains(&option.join("\0"))), "{arguments}");

    let stop = || cluster.run(&["dev", "stop"]);
    let (status, printed) = stop();
    assert!(status.success() && printed.contains("stopped"), "{printed}");
    assert!(!is_running(supervisor));
    assert!(file.children.iter().all(|child| !child.pid.is_some_and(is_running)));
    let (status, printed) = stop();
    assert!(status.success() && printed.contains("no cluster runs"), "{printed}");
}

#[tokio::test]
async fn the_replicas_of_a_detached_cluster_answer_as_soon_as_the_command_returns() {
    let cluster = Cluster::new();
    let (status, printed) = output(&mut cluster.command(&["--detach", "--replicas", "2"]));
    assert!(status.success(), "{printed}");
    let mut connected = Vec::new();
    for port in [1, 2].map(|replica| cluster.port() + replica) {
        let address = format!("host=127.0.0.1 port={port} user=postgres");
        connected.push(tokio_postgres::connect(&address, tokio_postgres::NoTls).await.map(drop));
    }
    assert!(cluster.run(&["dev", "stop"]).0.success());
    assert!(connected.iter().all(Result::is_ok), "{connected:?}");
}

#[test]
fn another_base_port_for_existing_data_is_refused() {
    let mut cluster = Cluster::started();
    cluster.stop();
    let mut command = Command::new(sextant_testkit::program());
    command.args(["dev", "--base-port", "9000", "--data"]).arg(cluster.data());
    let (status, printed) = output(&mut command);
    assert!(!status.success());
    assert!(printed.contains("9000") && printed.contains(&cluster.port().to_string()), "{printed}");
}

#[test]
fn the_archive_of_existing_data_cannot_change() {
    let mut cluster = Cluster::started();
    cluster.stop();
    let path = cluster.data().join("cluster.json");
    let mut file: serde_json::Value =
        serde_json::from_slice(&std::fs::read(&path).expect("read")).expect("JSON");
    file["archive_url"] = "s3://bucket/sextant".into();
    std::fs::write(&path, file.to_string()).expect("written");
    for (flag, expected) in [
        ("--no-archive", "archives to s3://bucket/sextant"),
        ("--archive=folder", "the URL of an object store"),
    ] {
        let mut command = Command::new(sextant_testkit::program());
        let (status, printed) = output(command.args(["dev", flag, "--data"]).arg(cluster.data()));
        assert!(!status.success() && printed.contains(expected), "{printed}");
    }
}
