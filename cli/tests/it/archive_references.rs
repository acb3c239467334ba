//! Tests that an archive stays while a volume copies from it, and no longer.

use std::path::Path;
use std::process::Command;

use serde_json::Value;
use sextant_control::moment;
use sextant_history::archive;
use sextant_history::list::{RunList, publish, read_newest};
use sextant_history::name::{Group, ObjectName, volume_folder};
use sextant_meta::MetaClient;
use sextant_redo::{Origin, PAGE_BODY_SIZE, PAGE_HEADER_SIZE, Page, PageId, PgId, SegmentId};
use sextant_testkit::cluster::{Cluster, ClusterHandle};
use sextant_testkit::{connect_to, program, wait_for_log, wait_for_ok, wait_until};
use sextant_volume::past::{PointInTimeReader, now_micros};

use crate::health::until_problem;
use crate::replicas::{run, text};

const COPIED: &str = "all pages are copied";

async fn with_restore_point() -> Cluster {
    let cluster = Cluster::started();
    run(&cluster.connect().await, "create table t as select generate_series(1, 1000) a").await;
    cluster.sextant(&["history", "keep", "main", "--name", "filled"]).expect("kept");
    cluster
}

/// Returns the kinds of the references to a volume, except those that end by themselves.
fn kinds(cluster: &ClusterHandle, volume: &str) -> Vec<String> {
    let listed = cluster.sextant(&["history", "references", volume, "--output", "json"]).expect("a list");
    let listed: Vec<Value> = serde_json::from_str(&listed).expect("JSON");
    listed
        .iter()
        .filter_map(|it| it["kind"].as_str())
        .filter(|kind| *kind != "window")
        .map(str::to_owned)
        .collect()
}

/// Runs a volume's engine until it has copied its pages, and counts the rows.
async fn copy(cluster: &ClusterHandle, volume: &str, flags: &[&str]) -> String {
    let (engine, port) = cluster.engine_for(volume, volume, 1, flags);
    wait_for_log(&cluster.log(volume), COPIED);
    let rows = text(&connect_to(port).await, "select count(*)::text from t").await;
    engine.stop();
    rows
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn the_backups_that_a_rewound_volume_copies_from_stay_until_it_has_its_pages() {
    let mut cluster = with_restore_point().await;
    let done = |words: &[&str]| cluster.sextant(words).expect("done");
    done(&["clone", "main", "--to", "shop", "--copy", "--no-endpoint"]);
    assert_eq!(copy(&cluster, "shop", &[]).await, "1000");
    assert_eq!(kinds(&cluster, "main"), ["restore_point"]);

    done(&["history", "keep", "shop", "--name", "before"]);
    let rewound = done(&["rewind", "shop", "--restore-point", "before", "--yes", "--output", "json"]);
    // The output also has the command's log.
    let rewound: Value =
        serde_json::from_str(&rewound[rewound.find("{\n").expect("an object")..]).expect("JSON");
    let old = rewound["left"].as_str().expect("a name");
    let before_opening = moment::text(now_micros());
    done(&["history", "release", "before"]);
    wait_for_ok("the drop", || cluster.sextant(&["volume", "drop", old, "--yes"]));
    assert_eq!(kinds(&cluster, old), ["unfinished_copy"]);
    let pin = format!("beginning of volume \"{old}\"");
    for command in [&["history", "delete", old, "--yes"], &["history", "release", &pin, "--yes"]] {
        // Until the storage nodes have freed the volume, they are the reason.
        wait_until("the copy is the reason", || {
            cluster
                .sextant(command)
                .expect_err("needed")
                .contains("volume \"shop\" has not copied all its pages")
        });
    }

    std::fs::remove_file(cluster.log("shop")).expect("the first engine's log");
    assert_eq!(copy(&cluster, "shop", &[]).await, "1000");
    wait_for_ok("the deletion", || cluster.sextant(&["history", "delete", old, "--yes"]));
    let early = ["restore", "shop", "--at", &before_opening, "--to", "early", "--no-endpoint"];
    let refused = cluster.sextant(&early).expect_err("that time ended with the old backups");
    assert!(refused.contains("the archive does not cover that time"), "{refused}");
    done(&["restore", "shop", "--to", "again", "--no-endpoint"]);
    assert_eq!(copy(&cluster, "again", &[]).await, "1000");
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn a_reader_of_an_early_point_finds_the_log_that_the_copy_has_archived_since() {
    let mut cluster = with_restore_point().await;
    cluster.sextant(&["clone", "main", "--to", "new", "--copy", "--no-endpoint"]).expect("cloned");
    copy(&cluster, "new", &[]).await;
    let new = MetaClient::new(cluster.meta_addresses()).volume("new").await.expect("the copy");
    cluster.stop();
    let (origin, page) = (new.origin.expect("an origin"), PageId(1));
    let expected = PointInTimeReader::new(origin.clone(), new.geometry).read_page(page).await.expect("read");

    // The origin is deleted, and the reader starts with a list from before the copy.
    let archive = archive::open(&origin.archive).expect("the archive");
    let folder = |id| Path::new(&origin.archive).join(volume_folder(origin.cluster, id));
    std::fs::remove_dir_all(folder(origin.volume)).expect("removed");
    for object in std::fs::read_dir(folder(new.id)).expect("listed").flatten() {
        if matches!(ObjectName::parse(&object.file_name().to_string_lossy()), Some(ObjectName::Groups { .. }))
        {
            std::fs::remove_file(object.path()).expect("removed");
        }
    }
    let group = Group { cluster: origin.cluster, segment: SegmentId { volume: new.id, pg: PgId(0) } };
    let newest = read_newest::<RunList>(&archive, &group).await.expect("readable").expect("a list");
    let early = RunList::empty(newest.document.keeper, origin.lsn);
    assert_eq!(publish(&archive, &group, newest.number + 1, &early).await, Ok(true));
    let reader = PointInTimeReader::new(Origin { volume: new.id, ..origin.clone() }, new.geometry);
    reader.read_page(page).await.expect_err("the page is nowhere");

    assert_eq!(publish(&archive, &group, newest.number + 2, &newest.document).await, Ok(true));
    let body = |page: Page| page.0[PAGE_HEADER_SIZE..][..PAGE_BODY_SIZE].to_vec();
    assert!(body(reader.read_page(page).await.expect("the copy's log has it")) == body(expected));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn a_finished_drill_leaves_no_reference_whether_or_not_it_has_backups() {
    let production = with_restore_point().await;
    let source = production.data().join("archive").display().to_string();
    for has_backups in [true, false] {
        let mut drill = Cluster::new();
        drill.start(if has_backups { &[] } else { &["--no-archive"] });
        drill
            .sextant(&["restore", "main", "--to", "drill", "--no-endpoint", "--archive", &source])
            .expect("restored");
        assert!(kinds(&production, "main").contains(&"other_cluster".to_owned()));
        let own = drill.data().join("archive").display().to_string();
        let flags = ["--archive", &own];
        assert_eq!(copy(&drill, "drill", if has_backups { &flags } else { &[] }).await, "1000");
        assert_eq!(kinds(&production, "main"), ["restore_point"]);
        drill.stop();
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn health_reports_a_restore_whose_source_is_deleted_before_it_has_its_pages() {
    let (mut lost, cluster) = (with_restore_point().await, Cluster::started());
    lost.stop();
    let source = lost.data().join("archive").display().to_string();
    cluster
        .sextant(&["restore", "main", "--to", "old", "--no-endpoint", "--archive", &source])
        .expect("restored");
    std::fs::remove_dir_all(&source).expect("removed");
    assert!(cluster.json(&["history", "references", "old"])[0]["doubt"].is_string());
    let (mut engine, _) = cluster.engine_for("old", "old", 1, &[]);
    assert!(!engine.ended().success());
    wait_for_log(&cluster.log("old"), "is only in the archive");
    assert_eq!(until_problem(&cluster, "no_sql")["who"], "volume \"old\"");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn one_of_two_drills_of_the_same_name_is_released() {
    let production = with_restore_point().await;
    let source = production.data().join("archive").display().to_string();
    let mut marks = Vec::new();
    for _ in 0..2 {
        let mut drill = Cluster::started();
        drill
            .sextant(&["restore", "main", "--to", "drill", "--no-endpoint", "--archive", &source])
            .expect("restored");
        let own = drill.json(&["history", "references", "drill"]);
        assert!(
            own[0]["kind"] == "unfinished_copy" && own[0]["archive"].is_string() && own[0]["doubt"].is_null(),
            "{own}"
        );
        marks.push(own[0]["mark"].as_str().expect("a mark").to_owned());
        drill.stop();
    }
    let release = ["history", "release", "beginning of volume \"drill\"", "--yes"];
    assert!(production.sextant(&release).expect_err("ambiguous").contains("--mark"));
    production.sextant(&[&release[..], &["--mark", &marks[0]]].concat()).expect("released");
    let left = production.sextant(&["history", "references"]).expect("a list");
    assert!(!left.contains(&marks[0]) && left.contains(&marks[1]), "{left}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn a_read_only_archive_is_restored_with_a_notice() {
    let (mut lost, mut cluster) = (with_restore_point().await, Cluster::started());
    lost.stop();
    let source = lost.data().join("archive").display().to_string();
    let chmod =
        |mode| assert!(Command::new("chmod").args(["-R", mode, &source]).status().expect("chmod").success());
    // Root ignores permissions unless it gives up that capability.
    let is_root = std::os::unix::fs::MetadataExt::uid(&std::fs::metadata(&source).expect("the archive")) == 0;
    let mut restore = Command::new(if is_root { "setpriv" } else { "env" });
    restore.args(if is_root {
        &["--bounding-set=-dac_override", "--inh-caps=-dac_override"][..]
    } else {
        &[]
    });
    restore.arg(program()).args(["restore", "main", "--to", "old", "--no-endpoint", "--archive", &source]);
    chmod("a-w");
    let output = restore.arg("--data").arg(cluster.data()).output();
    chmod("u+w");
    let output = output.expect("it runs");
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success() && said.contains("Keep the archive unchanged"), "{said}");
    assert_eq!(copy(&cluster, "old", &[]).await, "1000");
    cluster.stop();
}
