//! Tests the kept data folder of format 29. See `kept_data` for how such folders are made.

use sextant_meta::backup::MetadataBackup;
use sextant_testkit::connect_to;

use crate::health::{health, of_kind, until_problem};
use crate::kept_data::{check, unpacked};

#[tokio::test(flavor = "multi_thread")]
async fn a_data_folder_of_format_29_misses_its_replica_and_has_a_finished_copy() {
    let mut cluster = unpacked("format-29.tar.gz", 24400);
    let backup = std::fs::read(cluster.data().join("segment-1/metadata-backup")).expect("readable");
    let backup = serde_json::to_value(MetadataBackup::decode(&backup).expect("a backup")).expect("JSON");
    let entries = backup["state"]["spread"]["processes"].as_object().expect("the registry");
    let (id, lost) = entries.iter().find(|(_, entry)| entry["process"]["name"] == "lost").expect("an entry");
    assert_eq!(lost["is_gone"], true);

    cluster.start(&[]);
    let rows = [("select string_agg(body, ',' order by id) from notes", "one,two")];
    check(&cluster.connect().await, &rows).await;
    assert_eq!(until_problem(&cluster, "no_replica")["who"], "engine lost for volume \"main\"");
    cluster.sextant(&["process", "forget", id]).expect("forgotten");
    assert_eq!(of_kind(&health(&cluster)["problems"], "no_replica"), None);

    let references = cluster.sextant(&["history", "references", "main"]).expect("the references");
    assert!(!references.contains("\"copied\""), "the copy no longer needs its source: {references}");
    let (_engine, port) = cluster.engine_for("copied", "copier", 1, &[]);
    check(&connect_to(port).await, &rows).await;
}
