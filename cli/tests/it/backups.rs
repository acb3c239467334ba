//! Tests backups in combination and under faults: exact times, names across rewinds, a lost zone, an unavailable archive.

use std::path::Path;
use std::time::Duration;

use sextant_meta::backup::MetadataBackup;
use sextant_testkit::cluster::{Cluster, ClusterHandle, Volume};
use sextant_testkit::faults::exchange_paths;
use sextant_testkit::{connect_to, signal, wait_until};
use tokio_postgres::Client;

use crate::replicas::{run, text};

const ROWS: &str = "select coalesce(string_agg(a::text, ',' order by a), '') from t";

async fn now(client: &Client) -> String {
    text(client, "select clock_timestamp()::text").await
}

async fn rows_as_of(client: &Client, time: &str) -> String {
    run(client, &format!("set sextant.as_of = '{time}'")).await;
    let rows = text(client, ROWS).await;
    run(client, "reset sextant.as_of").await;
    rows
}

async fn rows_of(cluster: &ClusterHandle, volume: &str) -> String {
    let (engine, port) = cluster.engine_for(volume, volume, 1, &["--must-exist"]);
    let rows = text(&connect_to(port).await, ROWS).await;
    engine.stop();
    rows
}

/// Rewinds `main`, and connects to the volume that has the name afterwards.
async fn rewind(cluster: &Cluster, old: Client, how: &[&str]) -> Client {
    cluster.sextant(&[&["rewind", "main", "--yes"], how].concat()).expect("rewound");
    wait_until("the old writer is gone", || old.is_closed());
    cluster.connect().await
}

#[tokio::test(flavor = "multi_thread")]
async fn a_time_is_exact_across_groups_and_before_it_is_archived() {
    let mut volume = Volume::with_replicas(0, &["--pages-per-pg", "64"]);
    let client = volume.connect().await;
    run(&client, "create table filler as select g, repeat(md5(g::text), 10) from generate_series(1, 5000) g")
        .await;
    run(&client, "create table t (a int)").await;
    let mut seen = Vec::new();
    for n in 0..12 {
        seen.push((now(&client).await, text(&client, ROWS).await));
        tokio::time::sleep(Duration::from_millis(if n % 6 == 5 { 1200 } else { 0 })).await;
        run(&client, &format!("insert into t values ({n})")).await;
    }
    seen.push((now(&client).await, text(&client, ROWS).await));
    for (time, rows) in seen.iter().rev() {
        assert_eq!(&rows_as_of(&client, time).await, rows, "{time}");
    }
    client.batch_execute("set sextant.as_of = '2099-01-01'").await.expect_err("that is the future");
    let output_text =
        volume.sextant(&["restore", volume.name(), "--to", "back", "--output", "json"]).expect("restored");
    let made: serde_json::Value = serde_json::from_str(&output_text).expect("JSON");
    let printed = format!("{}+00", made["at"].as_str().expect("a time"));
    assert_eq!(
        rows_as_of(&client, &printed).await,
        rows_of(&volume, "back").await,
        "the printed time is true"
    );
    volume.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_name_leads_to_its_history_through_rewinds() {
    let mut cluster = Cluster::started();
    let client = cluster.connect().await;
    run(&client, "create table t as select 1 as a").await;
    let first = now(&client).await;
    run(&client, "insert into t values (2)").await;
    let second = now(&client).await;
    let client = rewind(&cluster, client, &["--to", &first]).await;
    run(&client, "insert into t values (3)").await;
    let third = now(&client).await;
    assert_eq!(rows_as_of(&client, &second).await, "1,2", "a time from before the rewind");
    let client = rewind(&cluster, client, &["--undo"]).await;
    assert_eq!(rows_as_of(&client, &third).await, "1,3", "a time of the line that was given up");
    cluster.sextant(&["restore", "main", "--to", "newest"]).expect("restored");
    assert_eq!(rows_of(&cluster, "newest").await, "1,2");
    cluster.sextant(&["clone", "newest", "--to", "early", "--at", &first]).expect("a time of its origin");
    assert_eq!(rows_of(&cluster, "early").await, "1");
    let status = cluster.sextant(&["history", "status", "--output", "json"]).expect("a status");
    let status: Vec<serde_json::Value> = serde_json::from_str(&status).expect("JSON");
    let left =
        status.iter().find(|group| group["name"].as_str().is_some_and(|name| name.contains("before-rewind")));
    let left = left.filter(|group| group["restorable_to"].is_string()).expect("it is listed with its times");
    cluster.sextant(&["restore", &left["volume"].to_string(), "--to", "by-id"]).expect("restored by its ID");
    assert_eq!(rows_of(&cluster, "by-id").await, "1,3");
    let pins = || cluster.sextant(&["history", "kept"]).expect("a list");
    assert!(pins().contains("\"early\""), "{}", pins());
    cluster.sextant(&["volume", "drop", "early", "--yes", "--no-wait"]).expect("dropped");
    assert!(!pins().contains("\"early\"") && pins().contains("\"newest\""), "{}", pins());
    let (mut engine, _) = cluster.engine_for("early", "early", 1, &["--must-exist"]);
    assert_eq!(engine.ended().code(), Some(2), "no empty volume is made");
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_clone_has_the_last_commit_of_a_stalled_writer_and_leaves_it_the_lease() {
    let mut cluster = Cluster::started();
    let client = cluster.connect().await;
    run(&client, "create table t as select 1 as a").await;
    let (epoch, engine) =
        (cluster.status()["volumes"][0]["epoch"].clone(), cluster.engine().pid.expect("it runs"));
    run(&client, "insert into t values (2)").await;
    signal(engine, libc::SIGSTOP);
    // Wait longer than the writer's lease lasts.
    tokio::time::sleep(Duration::from_millis(1500)).await;
    let cloned = cluster.sextant(&["clone", "main", "--to", "test"]);
    signal(engine, libc::SIGCONT);
    cloned.expect("cloned");
    run(&client, "insert into t values (3)").await;
    assert_eq!(cluster.status()["volumes"][0]["epoch"], epoch);
    assert_eq!(rows_of(&cluster, "test").await, "1,2");
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn the_first_clone_works_with_the_zone_down_that_archives() {
    let mut cluster = Cluster::new();
    cluster.start(&["--no-restart"]);
    let client = cluster.connect().await;
    run(&client, "create table t as select 1 as a").await;
    cluster.sextant(&["history", "keep", "main", "--name", "begun"]).expect("archived");
    wait_until("the cluster uses branches", || {
        cluster.sextant(&["events"]).is_ok_and(|events| events.contains("uses level"))
    });
    let groups = cluster.sextant(&["history", "status", "--output", "json"]).expect("a status");
    let keeper = serde_json::from_str::<serde_json::Value>(&groups).expect("JSON")[0]["keeper"].clone();
    let status = cluster.status();
    let zone =
        status["nodes"].as_array().expect("nodes").iter().find(|node| node["id"] == keeper).expect("a node")
            ["az"]
            .as_u64();
    let nodes = cluster.role("segment").into_iter().filter(|node| node.az.map(u64::from) == zone);
    let nodes: Vec<_> = nodes.collect();
    for process in nodes.iter().chain(cluster.role("meta").iter().take(1)) {
        signal(process.pid.expect("it runs"), libc::SIGKILL);
    }
    run(&client, "insert into t values (2)").await;
    cluster.sextant(&["clone", "main", "--to", "test"]).expect("cloned");
    assert_eq!(rows_of(&cluster, "test").await, "1,2");
    let _restarted: Vec<_> = nodes.iter().map(|node| cluster.start_node(node, &[])).collect();
    wait_until("the clone has six copies, although it has no engine", || {
        cluster.status()["volumes"][1]["pgs"][0]["up"] == 6
    });
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn volumes_without_an_engine_are_drained() {
    let mut cluster = Cluster::new();
    cluster.start(&["--nodes-per-az", "3"]);
    run(&cluster.connect().await, "create table t as select 1 as a").await;
    for name in ["closed", "unopened"] {
        cluster.sextant(&["clone", "main", "--to", name]).expect("cloned");
    }
    assert_eq!(rows_of(&cluster, "closed").await, "1");
    let nodes = |volume: &str| {
        let plan =
            cluster.sextant(&["volume", "drop", volume, "--dry-run", "--output", "json"]).expect("a plan");
        serde_json::from_str::<serde_json::Value>(&plan).expect("JSON")["nodes"]
            .as_array()
            .expect("nodes")
            .clone()
    };
    let unopened = nodes("unopened");
    let node =
        nodes("closed").into_iter().find(|node| unopened.contains(node)).expect("a node has copies of both");
    cluster.sextant(&["node", "drain", &node.to_string()]).expect("drained");
    assert!(!nodes("closed").contains(&node) && !nodes("unopened").contains(&node));
    assert_eq!(
        (rows_of(&cluster, "closed").await, rows_of(&cluster, "unopened").await),
        ("1".into(), "1".into())
    );
    cluster.stop();
}

/// Whether the archive has a backup of the metadata with this many protection groups.
fn has_metadata_backup(archive: &Path, groups: usize) -> bool {
    let list = |folder: &Path| std::fs::read_dir(folder).into_iter().flatten().flatten();
    let files = list(archive).flat_map(|cluster| list(&cluster.path()));
    let mut backups = files.filter_map(|file| MetadataBackup::decode(&std::fs::read(file.path()).ok()?).ok());
    backups.any(|backup| backup.group_count() == groups)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn an_archive_that_is_unmounted_is_named_and_a_lost_one_is_begun_anew() {
    let mut cluster = Cluster::started();
    let client = cluster.connect().await;
    run(&client, "create table t as select 1 as a").await;
    cluster.sextant(&["history", "keep", "main", "--name", "begun"]).expect("archived");
    for name in ["old", "older"] {
        cluster.sextant(&["clone", "main", "--to", name]).expect("cloned");
    }
    let (archive, empty) = (cluster.data().join("archive"), cluster.data().join("empty"));
    std::fs::create_dir(&empty).expect("an empty mount point");
    // Let writes in progress finish, because a busy file system cannot be unmounted.
    wait_until("the clones are in the backup of the metadata", || has_metadata_backup(&archive, 3));
    tokio::time::sleep(Duration::from_secs(3)).await;
    exchange_paths(&archive, &empty);
    run(&client, "insert into t values (2)").await;
    let is_named =
        || cluster.sextant(&["health"]).is_err_and(|output_text| output_text.contains("marker is missing"));
    wait_until("health names the archive", is_named);
    assert_eq!(std::fs::read_dir(&archive).expect("a folder").count(), 0, "nothing is written there");
    for verb in ["verify", "kept"] {
        let refusal = cluster.sextant(&["history", verb]).expect_err("an empty folder is no archive");
        assert!(refusal.contains("contains no archive"), "{refusal}");
    }
    cluster.sextant(&["history", "init", "--yes"]).expect("begun anew");
    cluster.sextant(&["history", "keep", "main", "--name", "again"]).expect("archived");
    wait_until("the starting points of the clones are retained again", || {
        cluster
            .sextant(&["history", "kept"])
            .is_ok_and(|pins| pins.contains("\"old\"") && pins.contains("\"older\""))
    });
    assert_eq!(rows_of(&cluster, "old").await, "1");
    cluster.sextant(&["clone", "main", "--to", "test"]).expect("cloned");
    assert_eq!(rows_of(&cluster, "test").await, "1,2");
    wait_until("health is content", || !is_named());
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn an_undo_while_the_archive_is_away_is_recorded_with_its_time() {
    let mut cluster = Cluster::started();
    let client = cluster.connect().await;
    run(&client, "create table t as select 1 as a").await;
    let first = now(&client).await;
    run(&client, "insert into t values (2)").await;
    let client = rewind(&cluster, client, &["--to", &first]).await;
    cluster.sextant(&["history", "keep", "main", "--name", "rewound"]).expect("archived");
    let (archive, away) = (cluster.data().join("archive"), cluster.data().join("away"));
    std::fs::write(&away, "").expect("a file, below which no upload can land");
    let take_away = || exchange_paths(&archive, &away);
    let bring_back = take_away;
    take_away();
    let client = rewind(&cluster, client, &["--undo"]).await;
    tokio::time::sleep(Duration::from_secs(1)).await;
    run(&client, "insert into t values (3)").await;
    let time = now(&client).await;
    tokio::time::sleep(Duration::from_secs(2)).await;
    bring_back();
    cluster.sextant(&["history", "keep", "main", "--name", "undone"]).expect("archived");
    cluster.sextant(&["restore", "main", "--to", "back", "--at", &time]).expect("restored");
    assert_eq!(rows_of(&cluster, "back").await, "1,2,3");

    // Swap the volume names twice while the archive is unavailable, so that they end up as the archive last
    // recorded them.
    take_away();
    let client = rewind(&cluster, client, &["--undo"]).await;
    tokio::time::sleep(Duration::from_secs(1)).await;
    run(&client, "insert into t values (4)").await;
    let time = now(&client).await;
    let client = rewind(&cluster, client, &["--undo"]).await;
    bring_back();
    assert_eq!(rows_as_of(&client, &time).await, "1,4");
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restore_point_is_found_by_its_name() {
    let mut cluster = Cluster::started();
    let client = cluster.connect().await;
    run(&client, "create table t as select 1 as a").await;
    cluster.sextant(&["history", "keep", "main", "--name", "first"]).expect("kept");
    run(&client, "insert into t values (2)").await;
    cluster.sextant(&["clone", "main", "--to", "early", "--restore-point", "first"]).expect("cloned");
    assert_eq!(rows_of(&cluster, "early").await, "1");
    cluster.sextant(&["history", "keep", "main", "--name", "second"]).expect("kept");
    run(&client, "insert into t values (3)").await;

    let listed = cluster.sextant(&["history", "kept", "--output", "json"]).expect("a list");
    let listed: Vec<serde_json::Value> = serde_json::from_str(&listed).expect("JSON");
    let time = |name: &str| {
        listed.iter().find(|point| point["name"] == name).and_then(|point| point["time"].as_str())
    };
    assert!(time("first").is_some() && time("first") < time("second"), "{listed:?}");

    // A clone's history includes its source's restore points only up to its own start.
    cluster.sextant(&["clone", "early", "--to", "again", "--restore-point", "first"]).expect("cloned");
    assert_eq!(rows_of(&cluster, "again").await, "1");
    for (name, cause) in [("second", "belongs to volume \"main\""), ("third", "there is no restore point")] {
        let refusal = cluster.sextant(&["clone", "early", "--to", "never", "--restore-point", name]);
        assert!(refusal.as_ref().is_err_and(|text| text.contains(cause)), "{refusal:?}");
    }

    // After a rewind, the name still leads to the restore points of the previous volume.
    let client = rewind(&cluster, client, &["--restore-point", "first"]).await;
    assert_eq!(text(&client, ROWS).await, "1");
    let planned = cluster.sextant(&["rewind", "main", "--undo", "--dry-run"]).expect("planned");
    assert!(planned.contains("would return") && planned.contains("nothing was changed"), "{planned}");
    cluster.sextant(&["restore", "main", "--to", "late", "--restore-point", "second"]).expect("restored");
    assert_eq!(rows_of(&cluster, "late").await, "1,2");
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn dropping_what_a_rewind_left_keeps_its_history_and_prevents_the_undo() {
    let mut cluster = Cluster::started();
    let mut client = cluster.connect().await;
    run(&client, "create table t as select 1 as a").await;
    let first = now(&client).await;
    let mut last = String::new();
    for n in 2..5 {
        run(&client, &format!("insert into t values ({n})")).await;
        last = now(&client).await;
        client = rewind(&cluster, client, &["--to", &first]).await;
    }
    let plan =
        cluster.sextant(&["rewind", "main", "--undo", "--dry-run", "--output", "json"]).expect("a plan");
    let plan: serde_json::Value = serde_json::from_str(&plan).expect("JSON");
    cluster.sextant(&["volume", "drop", plan["left"].as_str().expect("a name"), "--yes"]).expect("dropped");
    assert_eq!(rows_as_of(&client, &last).await, "1,4");
    let refusal = cluster
        .sextant(&["rewind", "main", "--undo", "--yes"])
        .expect_err("an older volume must not be used");
    assert!(refusal.contains(&format!("restore id:{}", plan["id"])), "{refusal}");
    let events = cluster.sextant(&["events"]).expect("events");
    assert!(!events.contains("lease lapsed"), "a rewind is not a failover:\n{events}");
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn a_reused_name_and_a_lost_origin_are_reported() {
    let mut cluster = Cluster::started();
    let client = cluster.connect().await;
    run(&client, "create table t as select 1 as a").await;
    let made = cluster.sextant(&["clone", "main", "--to", "x", "--output", "json"]).expect("cloned");
    let made: serde_json::Value = serde_json::from_str(&made).expect("JSON");
    let (engine, port) = cluster.engine_for("x", "x", 2, &["--must-exist"]);
    let clone = connect_to(port).await;
    run(&clone, "insert into t values (2)").await;
    let then = now(&clone).await;
    cluster.sextant(&["clone", "x", "--to", "kept"]).expect("cloned");
    assert_eq!(rows_of(&cluster, "kept").await, "1,2");
    cluster.sextant(&["clone", "x", "--to", "unopened"]).expect("cloned");
    engine.stop();
    cluster.sextant(&["volume", "drop", "x", "--yes"]).expect("dropped");
    run(&client, "insert into t values (3)").await;
    cluster.sextant(&["clone", "main", "--to", "x"]).expect("cloned");
    let refusal =
        cluster.sextant(&["clone", "x", "--to", "y", "--at", &then]).expect_err("the name is ambiguous");
    assert!(refusal.contains(&format!("restore id:{}", made["id"])), "{refusal}");

    let (archive, id) = (made["archive"].as_str().expect("a path"), made["id"].as_u64().expect("an ID"));
    let clusters = std::fs::read_dir(archive).expect("the archive").flatten();
    let folder = clusters.map(|entry| entry.path().join(format!("{id:016x}"))).find(|path| path.is_dir());
    std::fs::remove_dir_all(folder.expect("the dropped volume's folder")).expect("removed");
    // Health names one clone at a time.
    let mut clones = vec!["kept", "unopened"];
    while !clones.is_empty() {
        let mut named = None;
        wait_until(&format!("health reports the lost origin of one of {clones:?}"), || {
            let (Ok(said) | Err(said)) = cluster.sextant(&["health"]);
            named = clones.iter().position(|clone| said.contains(&format!("incomplete: volume \"{clone}\"")));
            named.is_some()
        });
        let clone = clones.remove(named.expect("it is named"));
        cluster.sextant(&["volume", "drop", clone, "--yes"]).expect("dropped");
    }
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn the_archive_of_a_dropped_volume_is_deleted_once_nothing_needs_it() {
    let mut cluster = Cluster::started();
    run(&cluster.connect().await, "create table t as select 1 as a").await;
    let done = |words: &[&str]| cluster.sextant(words).expect("done");
    let refused = |volume: &str, why: &str| {
        wait_until(why, || {
            cluster.sextant(&["history", "delete", volume, "--yes"]).expect_err("needed").contains(why)
        });
    };
    for (source, name) in [("main", "parent"), ("parent", "child")] {
        done(&["clone", source, "--to", name, "--no-endpoint"]);
        let (engine, port) = cluster.engine_for(name, name, 1, &["--must-exist"]);
        run(&connect_to(port).await, "insert into t select max(a) + 1 from t").await;
        done(&["history", "keep", name, "--name", name]);
        engine.stop();
    }
    done(&["history", "release", "parent"]);
    refused("parent", "exists");
    refused("nobody", "has no volume");
    done(&["volume", "drop", "parent", "--yes", "--no-wait"]);
    refused("parent", "reads pages");
    assert_eq!(rows_of(&cluster, "child").await, "1,2,3");
    done(&["volume", "drop", "child", "--yes", "--no-wait"]);
    refused("child", "restore point");
    refused("parent", "beginning of volume");
    done(&["history", "release", "child"]);
    for name in ["child", "parent"] {
        assert!(done(&["history", "delete", name, "--dry-run"]).contains("would be deleted"));
        assert!(cluster.sextant(&["history", "delete", name]).expect_err("unconfirmed").contains("--yes"));
        assert!(done(&["history", "status"]).contains(name));
        done(&["history", "delete", name, "--yes"]);
        assert!(!done(&["history", "status"]).contains(name));
    }
    assert!(done(&["history", "kept"]).contains("no restore point"));
    done(&["history", "compact", "main"]);
    done(&["history", "verify"]);
    cluster.stop();
}
