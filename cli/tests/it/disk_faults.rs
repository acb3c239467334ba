//! Tests a cluster whose disks fill up, hang or lose data, with the commands of the manual.

use std::fs::File;
use std::os::unix::fs::{FileExt, symlink};

use sextant_testkit::cluster::Cluster;
use sextant_testkit::faults::{FileSystem, SmallDisk, copy_folder};
use sextant_testkit::manual::Procedure;
use sextant_testkit::{DEADLINE, eventually, eventually_ok, installed, wait_for_ok, wait_until};
use tokio_postgres::Client;
use tokio_postgres::error::SqlState;

use crate::health::{health, until_healthy, until_problem, until_problem_count};

/// Adds about 2 MiB, which cannot be compressed, to the table `big`.
const LOAD: &str = "INSERT INTO big SELECT substr(noise, n % 16 * 992 + 1, 992)
    FROM (SELECT string_agg(sha256(i::text::bytea), '') AS noise FROM generate_series(1, 496) i) once,
        generate_series(1, 2000) n";

/// Starts a new cluster, in which each list of processes shares a disk of `mib` MiB.
fn start_on_disks(
    cluster: &mut Cluster,
    disks: &[&[&str]],
    (kind, mib): (FileSystem, u64),
    options: &[&str],
) -> Option<Vec<SmallDisk>> {
    let paths: Vec<_> = (0..disks.len()).map(|n| cluster.folder().join(format!("disk-{n}"))).collect();
    let mounted = paths
        .iter()
        .map(|path| SmallDisk::mount_or_skip(kind, path, mib << 20))
        .collect::<Option<Vec<_>>>()?;
    cluster.start(&[]);
    cluster.stop();
    for (path, names) in paths.iter().zip(disks) {
        for name in *names {
            let folder = cluster.data().join(name);
            copy_folder(&folder, &path.join(name));
            std::fs::remove_dir_all(&folder)
                .and_then(|()| symlink(path.join(name), &folder))
                .expect("a link");
        }
    }
    cluster.start(options);
    Some(mounted)
}

const NODES: [&str; 6] = ["segment-1", "segment-2", "segment-3", "segment-4", "segment-5", "segment-6"];

async fn count(client: &Client) -> i64 {
    client.query_one("SELECT count(*) FROM big", &[]).await.expect("read").get(0)
}

async fn load_when_there_is_room(client: &Client) {
    let load = async || client.batch_execute(LOAD).await.map_err(|error| format!("{error:?}"));
    eventually_ok("room for more rows", load).await;
}

/// Loads rows until the volume is full, and returns their number.
async fn load_until_full(client: &Client) -> i64 {
    for _ in 0..200 {
        if let Err(error) = client.batch_execute(LOAD).await {
            assert_eq!(error.code(), Some(&SqlState::DISK_FULL), "{error:?}");
            return count(client).await;
        }
    }
    panic!("the volume has outgrown its disks");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn a_full_volume_is_opened_and_read_and_takes_writes_after_a_drop_on_ext4() {
    fill_volume_and_drop(FileSystem::Ext4).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn a_full_volume_is_opened_and_read_and_takes_writes_after_a_drop_on_xfs() {
    fill_volume_and_drop(FileSystem::Xfs).await;
}

async fn fill_volume_and_drop(kind: FileSystem) {
    if !installed("psql") {
        return;
    }
    let mut cluster = Cluster::new();
    let each: Vec<&[&str]> = NODES.chunks(1).collect();
    let Some(_disks) = start_on_disks(&mut cluster, &each, (kind, 56), &[]) else { return };
    let client = cluster.connect().await;
    client.batch_execute("CREATE TABLE big (t bytea)").await.expect("a table");
    let rows = load_until_full(&client).await;
    assert!(rows >= 10_000, "{rows}");
    cluster.kill_all();
    cluster.start(&[]);
    let client = cluster.connect().await;
    assert_eq!(count(&client).await, rows);
    Procedure::of("Disks are full").set("URL", cluster.file().postgres_url).set("TABLE", "big").run_next();
    eventually_ok("a new table", async || client.batch_execute("CREATE TABLE big (t bytea)").await).await;
    while count(&client).await < rows * 3 / 4 {
        load_when_there_is_room(&client).await;
    }
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long tier"]
async fn a_page_store_outgrows_the_free_space_of_its_disk_on_xfs() {
    let mut cluster = Cluster::new();
    let each: Vec<&[&str]> = NODES.chunks(1).collect();
    let Some(_disks) = start_on_disks(&mut cluster, &each, (FileSystem::Xfs, 160), &[]) else { return };
    let client = cluster.connect().await;
    client.batch_execute("CREATE TABLE big (t bytea)").await.expect("a table");
    let rows = tokio::time::timeout(3 * DEADLINE, load_until_full(&client)).await.expect("no commit waits");
    assert!(rows >= 90_000, "{rows}");
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn nearly_full_nodes_wait_for_a_slow_archive_on_ext4() {
    fill_volume_beside_a_slow_archive(FileSystem::Ext4).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long tier"]
async fn nearly_full_nodes_wait_for_a_slow_archive_on_xfs() {
    fill_volume_beside_a_slow_archive(FileSystem::Xfs).await;
}

async fn fill_volume_beside_a_slow_archive(kind: FileSystem) {
    let mut cluster = Cluster::new();
    let names = [&["archive"][..], &NODES[..]].concat();
    let each: Vec<&[&str]> = names.chunks(1).collect();
    let Some(disks) = start_on_disks(&mut cluster, &each, (kind, 64), &[]) else { return };
    let client = cluster.connect().await;
    client.batch_execute("CREATE TABLE big (t bytea)").await.expect("a table");
    cluster.sextant(&["history", "keep", "main", "--name", "first"]).expect("archived");
    disks[0].hang().expect("frozen");
    // The pause is longer than a node waits for its own materializer to free a log file.
    let pause = async {
        tokio::time::sleep(std::time::Duration::from_secs(20)).await;
        disks[0].resume().expect("thawed");
    };
    tokio::join!(load_until_full(&client), pause);
    wait_for_ok("the log is archived", || cluster.sextant(&["history", "keep", "main", "--name", "last"]));
    let status = cluster.sextant(&["history", "status"]).expect("a status");
    assert!(!status.contains("also restorable"), "{status}");
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn a_cluster_outlives_another_program_that_fills_its_disk_on_ext4() {
    fill_shared_disk(FileSystem::Ext4).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn a_cluster_outlives_another_program_that_fills_its_disk_on_xfs() {
    fill_shared_disk(FileSystem::Xfs).await;
}

async fn fill_shared_disk(kind: FileSystem) {
    let mut cluster = Cluster::new();
    let all = [&NODES[..], &["meta-1", "meta-2", "meta-3"]].concat();
    let Some(disks) = start_on_disks(&mut cluster, &[&all], (kind, 560), &["--no-restart"]) else { return };
    let client = cluster.connect().await;
    client.batch_execute(&format!("CREATE TABLE big (t bytea); {LOAD}; {LOAD}")).await.expect("a table");
    disks[0].fill().expect("full");
    let rows = load_until_full(&client).await;
    client.batch_execute("TRUNCATE big").await.expect("the reserve");
    load_when_there_is_room(&client).await;
    disks[0].remove_ballast().expect("space");
    while count(&client).await <= rows + 2000 {
        load_when_there_is_room(&client).await;
    }
    until_healthy(&cluster);
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn nodes_that_start_with_a_full_archive_say_which_times_it_has_on_ext4() {
    fill_archive(FileSystem::Ext4).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long tier"]
async fn nodes_that_start_with_a_full_archive_say_which_times_it_has_on_xfs() {
    fill_archive(FileSystem::Xfs).await;
}

async fn fill_archive(kind: FileSystem) {
    let mut cluster = Cluster::new();
    let Some(disks) = start_on_disks(&mut cluster, &[&["archive"]], (kind, 56), &[]) else { return };
    cluster.connect().await.batch_execute("CREATE TABLE big (t bytea)").await.expect("a table");
    cluster.sextant(&["history", "keep", "main", "--name", "last"]).expect("archived");
    disks[0].fill().expect("full");
    cluster.connect().await.batch_execute(LOAD).await.expect("commits go on");
    cluster.role("segment").iter().for_each(|node| node.kill());
    until_problem(&cluster, "archive_away");
    wait_until("times can be restored", || health(&cluster)["restorable"]["main"].is_object());
    disks[0].remove_ballast().expect("space");
    until_healthy(&cluster);
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn processes_whose_open_files_are_deleted_count_as_failed() {
    let cluster = Cluster::started();
    let client = cluster.connect().await;
    until_healthy(&cluster);
    for file in ["segment-1/log-000001.sxl", "meta-1/meta.redb"] {
        std::fs::remove_file(cluster.data().join(file)).expect(file);
    }
    until_problem_count(&cluster, "disk_hung", 2);
    client.batch_execute("CREATE TABLE big (t bytea)").await.expect("a commit");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long tier"]
async fn idle_processes_whose_disk_hangs_count_as_failed_until_it_returns_on_ext4() {
    hang_idle_disks(FileSystem::Ext4).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long tier"]
async fn idle_processes_whose_disk_hangs_count_as_failed_until_it_returns_on_xfs() {
    hang_idle_disks(FileSystem::Xfs).await;
}

async fn hang_idle_disks(kind: FileSystem) {
    let mut cluster = Cluster::new();
    let hung: [&[&str]; 4] = [&["segment-1"], &["meta-1"], &["meta-2"], &["meta-3"]];
    let Some(disks) = start_on_disks(&mut cluster, &hung, (kind, 200), &["--nodes-per-az", "3"]) else {
        return;
    };
    let client = cluster.connect().await;
    let meta = sextant_meta::MetaClient::new(cluster.meta_addresses());
    let (address, leader) =
        (cluster.role("segment")[0].address, cluster.status()["leader"].as_u64().expect("a leader"));
    let view = meta.cluster().await.expect("the cluster");
    let node = view.nodes.iter().find(|node| node.addr == address).expect("the node").id;
    for member in cluster.role("meta") {
        cluster.sextant(&["config", "set", "replace_after_s=10", &member.http.to_string()]).expect("set");
    }
    for disk in [&disks[0], &disks[leader as usize]] {
        disk.hang().expect("frozen");
    }
    wait_until("another leader", || cluster.status()["leader"].as_u64().is_some_and(|now| now != leader));
    until_problem_count(&cluster, "disk_hung", 2);
    // A node cannot be removed while a metadata member is silent.
    disks[leader as usize].resume().expect("thawed");
    let mut procedure = Procedure::of("A disk hangs").on(&cluster).set("NODE", node.0.to_string());
    wait_for_ok("the node's copies are replaced", || procedure.try_next());
    client.batch_execute("CREATE TABLE big (t bytea)").await.expect("a commit");
    disks.iter().for_each(|disk| disk.resume().expect("thawed"));
    until_healthy(&cluster);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn damage_that_a_read_finds_in_the_active_log_file_is_repaired() {
    let mut cluster = Cluster::new();
    cluster.start(&["--no-restart", "--no-archive"]);
    let client = cluster.connect().await;
    let node = cluster.role("segment").remove(0);
    node.kill();
    let small = ["--memory-bytes=4194304", "--page-cache-bytes=0"];
    let process = cluster.start_node(&node, &small);
    client.batch_execute("CREATE TABLE big (t bytea)").await.expect("a table");
    let detail = async |field: &str| {
        let health = sextant_node::http_get::health(&node.http.to_string(), DEADLINE).await.ok()?;
        health["detail"][field].as_u64()
    };
    // No read finds the damage once the node has materialized the records, as it does when the log has been
    // quiet for 15 s. Each attempt therefore damages new log.
    eventually("the damaged file is freed", async || {
        client.batch_execute(LOAD).await.expect("rows");
        cluster.wait_for_equal_copies();
        let active = detail("log_active_file").await?;
        let path = node.data.join(format!("log-{active:06}.sxl"));
        let end = std::fs::read(&path).ok()?.iter().rposition(|byte| *byte != 0)? as u64;
        // The newest MiB is in the node's log cache.
        let (at, file) = (end.checked_sub(1_700_000)?, File::options().write(true).open(&path).ok()?);
        file.write_all_at(&[0x5a; 20_000], at).and_then(|()| file.sync_all()).expect("damaged");
        // A comparison skips a node that answers late.
        for _ in 0..20 {
            if cluster.sextant(&["verify"]).is_ok() && detail("log_first_file").await > Some(active) {
                return Some(());
            }
        }
        None
    })
    .await;
    let mut procedure = Procedure::of("Stored data is damaged").on(&cluster);
    wait_for_ok("the copies are equal", || procedure.try_next());
    drop(process);
    let _process = cluster.start_node(&node, &small);
    until_healthy(&cluster);
}
