//! Injects one failure after another under load, as in "Recovering from failures" in docs/operations/cluster.md: `sextant health` reports
//! each within ten seconds, its alert fires, and a panel shows it.

use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use sextant_node::http_get;
use sextant_testkit::cluster::{Cluster, Process};
use sextant_testkit::faults::{FileSystem, SmallDisk};
use sextant_testkit::{DEADLINE, Tier, connect_to, eventually_ok, wait_for_ok, wait_until};
use tokio_postgres::Client;

use crate::prometheus::Prometheus;
use crate::{browser, panels};

/// How soon `sextant health` must report a fault. Only the long tier, on an idle machine, checks this.
const NAMED_WITHIN: Duration = Duration::from_secs(10);
/// Likewise, how soon a fault's alert must fire and a panel must show it.
const SHOWN_WITHIN: Duration = Duration::from_secs(30);
/// Size of the disk to fill: more than the node otherwise uses in this test.
const DISK_BYTES: u64 = 2 << 30;

/// A cluster with its monitoring.
struct Watched {
    cluster: Cluster,
    prometheus: Option<Prometheus>,
}

impl Watched {
    /// Waits for the output of `sextant health` to contain `part`.
    fn health_names(&self, arguments: &[&str], part: &str) {
        let began = Instant::now();
        let (status, printed) = wait_for_ok(part, || {
            let (status, printed) = self.cluster.run(&[&["health"], arguments].concat());
            if printed.contains(part) {
                return Ok((status, printed));
            }
            assert!(Tier::current() < Tier::Long || began.elapsed() < NAMED_WITHIN, "{part}: {printed}");
            Err(printed)
        });
        assert_eq!(status.code(), Some(1), "a problem: {printed}");
    }

    /// Waits until `alert` fires and one of the panel's series has a value that satisfies `has`.
    async fn is_shown(&self, alert: &str, panel: &str, has: impl Fn(f64) -> bool) {
        let Some(prometheus) = &self.prometheus else { return };
        let began = Instant::now();
        eventually_ok(alert, async || {
            let firing = prometheus.firing().await;
            if firing.iter().any(|name| name == alert) {
                Ok(())
            } else {
                Err(format!("only {firing:?} fire"))
            }
        })
        .await;
        let panel = panels::all().into_iter().find(|found| found.title == panel);
        let queries = panel.unwrap_or_else(|| panic!("the panel for {alert} is gone")).queries;
        eventually_ok(&format!("a panel shows {alert}"), async || {
            let mut values = Vec::new();
            for query in &queries {
                values.extend(prometheus.values(query).await);
            }
            if values.iter().any(|value| has(*value)) { Ok(()) } else { Err(format!("{values:?}")) }
        })
        .await;
        assert!(Tier::current() < Tier::Long || began.elapsed() < SHOWN_WITHIN, "{alert} is shown late");
        println!("{alert} fires and is shown after {:.1} s", began.elapsed().as_secs_f64());
    }

    /// Asserts that `alert` does not fire for live processes merely because their heartbeats are no longer received.
    async fn is_not_accused(&self, alert: &str, whom: &str) {
        let Some(prometheus) = &self.prometheus else { return };
        // Wait longer than the heartbeat timeout.
        tokio::time::sleep(Duration::from_secs(5)).await;
        let query = format!("ALERTS{{alertname=\"{alert}\", {whom}}}");
        assert_eq!(prometheus.query(&query).await, Vec::<serde_json::Value>::new());
    }
}

/// Moves a stopped node's folder to another file system.
fn move_folder(from: &Path, to: &Path) {
    let moved = Command::new("mv").arg(from).arg(to).status().expect("mv runs");
    assert!(moved.success(), "mv: {moved}");
    std::os::unix::fs::symlink(to, from).expect("a link");
}

/// Writes until the engine is gone.
async fn work(port: u16) {
    let client = connect_to(port).await;
    client.batch_execute("CREATE TABLE load (a int); INSERT INTO load VALUES (0)").await.expect("made");
    while client.batch_execute("UPDATE load SET a = a + 1").await.is_ok() {
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

/// Writes log until the node needs a file for which its disk has no space.
async fn write_until_full(client: &Client, node: &Process) {
    client.batch_execute("CREATE TABLE fat (text text)").await.expect("made");
    let http = node.http.to_string();
    let began = Instant::now();
    while http_get::metric(&http, "sextant_segment_device_full", DEADLINE).await != Ok(Some(1.0)) {
        assert!(began.elapsed() < DEADLINE, "the disk is full, and the node does not say so");
        let write = "INSERT INTO fat SELECT repeat(md5(n::text), 16000) FROM generate_series(1, 10) n";
        client.batch_execute(write).await.expect("five copies take it");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn health_alerts_and_panels_name_what_is_lost() {
    lose_one_part_after_another(FileSystem::Ext4).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long tier"]
async fn health_alerts_and_panels_name_what_is_lost_on_xfs() {
    lose_one_part_after_another(FileSystem::Xfs).await;
}

async fn lose_one_part_after_another(kind: FileSystem) {
    let mut cluster = Cluster::new();
    let small = cluster.data().with_file_name("small");
    // Mount the disk before starting any process that must see it.
    let disk = SmallDisk::mount_or_skip(kind, &small, DISK_BYTES);
    if disk.is_some() {
        cluster.start(&[]);
        cluster.stop();
        move_folder(&cluster.data().join("segment-6"), &small.join("node"));
    }
    cluster.start(&["--no-restart"]);
    let prometheus = Prometheus::start(&cluster.data());
    let watched = Watched { cluster, prometheus };
    let cluster = &watched.cluster;
    let client = cluster.connect().await;
    client.batch_execute("CREATE TABLE t (a int); INSERT INTO t VALUES (1)").await.expect("filled");
    let up = || cluster.status()["volumes"][0]["pgs"][0]["up"].as_u64();
    wait_until("all six copies are there", || up() == Some(6));
    let load = tokio::spawn(work(cluster.port()));

    client.batch_execute("BEGIN; UPDATE t SET a = 2").await.expect("open");
    watched.health_names(&["--transaction-s", "2"], "holds");
    watched.is_shown("SextantIdleTransaction", "Sextant: SQL: Oldest transaction", |s| s > 1.0).await;
    client.batch_execute("COMMIT").await.expect("over");

    let nodes = cluster.role("segment");
    if let Some(disk) = &disk {
        disk.fill().expect("full");
        write_until_full(&client, &nodes[5]).await;
        watched.health_names(&[], &format!("at {}, az 2", nodes[5].address));
        watched.health_names(&[], "Free disk space");
        watched.is_shown("SextantDiskFull", "Sextant: storage nodes: Full disks", |full| full == 1.0).await;
        disk.remove_ballast().expect("space");
        wait_for_ok("the problems end once there is space", || {
            let problems = cluster.status()["problems"].clone();
            // The other processes share the host's disk, which may be nearly full.
            let is_of_host = |problem: &serde_json::Value| {
                problem["kind"] == "disk_low"
                    && !problem["who"].to_string().contains(&nodes[5].address.to_string())
            };
            let is_over = problems.as_array().is_some_and(|all| all.iter().all(is_of_host));
            if is_over { Ok(()) } else { Err(problems) }
        });
    }

    let leader = cluster.status()["leader"].as_u64();
    let member = cluster.role("meta").into_iter().zip(1..).find(|(_, id)| Some(*id) != leader);
    let (member, id) = member.expect("two do not lead");
    member.kill();
    watched.health_names(&[], &format!("metadata member {id} at {}", member.address));
    watched.is_shown("SextantMetadataMemberDown", "Sextant: metadata: Members", |up| up == 0.0).await;

    let zone: Vec<&Process> = nodes.iter().filter(|node| node.az == Some(1)).collect();
    zone[0].kill();
    watched.health_names(&[], &format!("at {}, az 1 for", zone[0].address));
    watched.is_shown("SextantStorageNodeDown", "Sextant: overview: Storage nodes", |up| up == 0.0).await;
    let listener = cluster.role("meta").into_iter().find(|other| other.address != member.address);
    let console = format!("http://{}/", listener.expect("two are left").http);
    let parts = ["5 of 6", "2 of 3", "silent for", "engine-1", "UPDATE load SET a = a + 1", "can be written"];
    browser::reads_the_console(&console, &parts).await;
    zone[1].kill();
    watched.health_names(&[], &format!("at {}, az 1 for", zone[1].address));
    let fewest = "Sextant: overview: Fewest copies of a group that live";
    watched.is_shown("SextantZoneDown", fewest, |copies| copies == 4.0).await;

    nodes[0].kill();
    watched.health_names(&[], "CRITICAL  volume \"main\", protection group 0");
    let blocked = "Sextant: overview: Protection groups that cannot be written";
    watched.is_shown("SextantCommitsWait", blocked, |groups| groups == 1.0).await;

    // Kill the engine, the last source of the volume's status.
    cluster.engine().kill();
    watched.health_names(&[], "it does not renew its lease");
    watched.is_shown("SextantNoSql", "Sextant: overview: Engines that write", |up| up == 0.0).await;
    load.await.expect("ended with the engine");
    let events = cluster.run(&["events"]).1;
    for part in [format!("silent at {}", member.address), format!("silent at {}, az 1", zone[0].address)] {
        assert!(events.contains(&part), "{part} in\n{events}");
    }

    // Without a majority the metadata group cannot answer, which `health` must report. Only the leader survives.
    let leader = cluster.status()["leader"].as_u64();
    let other =
        cluster.role("meta").into_iter().zip(1..).find(|(_, other)| *other != id && Some(*other) != leader);
    other.expect("one follows").0.kill();
    watched.health_names(&[], "CRITICAL  metadata group");
    watched
        .is_shown("SextantNoMetadataLeader", "Sextant: overview: Metadata leader", |leaders| leaders == 0.0)
        .await;
    watched.is_not_accused("SextantZoneDown", "az=\"2\"").await;
    let Watched { mut cluster, prometheus } = watched;
    drop(prometheus);
    cluster.stop();
    // Unmount the disk before its folder is deleted.
    drop(disk);
}
