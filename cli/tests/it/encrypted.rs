//! Tests that the storage nodes of an encrypted cluster leave no plaintext on disk or in the archive, return the data that was
//! written, and start only with the right key.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use sextant_testkit::cluster::Cluster;
use sextant_testkit::{connect_to, output, scratch_folder};
use tokio_postgres::Client;

use crate::branching::archive_of;

/// Marker text that is stored in every row.
const SECRET: &str = "the marmot sleeps under the third stone";
const ROWS: i64 = 3000;

async fn write_rows(cluster: &Cluster) {
    let client = cluster.connect().await;
    let text = format!(
        "CREATE TABLE burrows (id int PRIMARY KEY, what text);
         INSERT INTO burrows SELECT n, n::text || ' {SECRET}' FROM generate_series(1, {ROWS}) n;"
    );
    client.batch_execute(&text).await.expect("a commit");
}

async fn count_rows(cluster: &Cluster) -> i64 {
    count_at(&cluster.connect().await).await
}

async fn count_at(client: &Client) -> i64 {
    let count = "SELECT count(*) FROM burrows WHERE what = id::text || ' ' || $1::text";
    client.query_one(count, &[&SECRET]).await.expect("rows").get(0)
}

/// Returns the storage node files that contain the marker text, and the total number of files.
fn files_with_text(cluster: &Cluster) -> (Vec<PathBuf>, usize) {
    let (mut found, mut files) = (Vec::new(), 0);
    for node in cluster.role("segment") {
        for entry in std::fs::read_dir(&node.data).expect("a data folder") {
            let path = entry.expect("an entry").path();
            files += 1;
            if holds_text(&path) {
                found.push(path);
            }
        }
    }
    (found, files)
}

fn holds_text(path: &Path) -> bool {
    let (status, printed) = output(Command::new("grep").env("LC_ALL", "C").args(["-qF", SECRET]).arg(path));
    assert!(matches!(status.code(), Some(0 | 1)), "{printed}");
    status.success()
}

#[tokio::test(flavor = "multi_thread")]
async fn an_encrypted_cluster_keeps_rows_and_no_plain_text() {
    let mut cluster = Cluster::new();
    cluster.start(&["--encrypt"]);
    write_rows(&cluster).await;
    assert_eq!(count_rows(&cluster).await, ROWS);
    cluster.stop();
    let (found, files) = files_with_text(&cluster);
    assert!(found.is_empty() && files >= 6 * 4, "{found:?} of {files}");

    // Without its key a node does not start, and says why.
    let node = cluster.role("segment").remove(0);
    let mut line = Command::new(sextant_testkit::program());
    line.args([
        "segment",
        "--az",
        "0",
        "--listen",
        &node.address.to_string(),
        "--http",
        &node.http.to_string(),
    ]);
    line.args(["--data", &node.data.display().to_string()]).args(cluster.meta_flags());
    let (status, printed) = output(&mut line);
    assert!(
        !status.success() && printed.contains("encrypted") && printed.contains("encryption_key_file"),
        "{printed}"
    );

    // Rotate the key of every node, and check that all rows are still readable.
    let (key, new) = (cluster.data().join("encryption.key"), cluster.data().join("new.key"));
    std::fs::write(&new, "c0".repeat(32)).expect("written");
    for node in cluster.role("segment") {
        let mut line = Command::new(sextant_testkit::program());
        line.args(["segment", "change-key", "--data"]).arg(&node.data);
        line.arg("--key-file").arg(&key).arg("--new-key-file").arg(&new);
        let (status, printed) = output(&mut line);
        assert!(status.success(), "{printed}");
        let (status, printed) = output(&mut line);
        assert!(!status.success() && printed.contains("not the one that protects"), "{printed}");
    }
    std::fs::rename(&new, &key).expect("exchanged");
    // The cluster stays encrypted when it is restarted without `--encrypt`.
    cluster.start(&[]);
    assert_eq!(count_rows(&cluster).await, ROWS);
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_plain_cluster_has_the_text_on_every_disk_and_stays_plain() {
    let mut cluster = Cluster::started();
    write_rows(&cluster).await;
    cluster.stop();
    let (found, _) = files_with_text(&cluster);
    for node in cluster.role("segment") {
        assert!(found.iter().any(|path| path.starts_with(&node.data)), "{}: {found:?}", node.name);
    }
    let (status, printed) = output(&mut cluster.command(&["--encrypt"]));
    assert_eq!(status.code(), Some(2), "{printed}");
    assert!(printed.contains("without encryption"), "{printed}");
}

/// Returns the unencrypted archive objects and the total number of objects. Wrapped volume keys, empty objects and the marker are exempt.
fn plain_objects(folder: &Path) -> (Vec<PathBuf>, usize) {
    let (mut plain, mut objects) = (Vec::new(), 0);
    for entry in std::fs::read_dir(folder).expect("a folder") {
        let path = entry.expect("an entry").path();
        if path.is_dir() {
            let (inner, count) = plain_objects(&path);
            plain.extend(inner);
            objects += count;
            continue;
        }
        objects += 1;
        let is_key = path.file_name().is_some_and(|name| name.to_string_lossy().starts_with("key-"));
        let is_marker = path.file_name().is_some_and(|name| name == "marker");
        let bytes = std::fs::read(&path).expect("readable");
        if !is_key && !is_marker && !bytes.is_empty() && !bytes.starts_with(b"SXA1") {
            plain.push(path);
        }
    }
    (plain, objects)
}

#[tokio::test(flavor = "multi_thread")]
async fn the_archive_of_an_encrypted_cluster_takes_its_key() {
    let folder = scratch_folder();
    let (old, new) = (folder.path().join("old.key"), folder.path().join("new.key"));
    let archive = {
        let mut cluster = Cluster::new();
        cluster.start(&["--encrypt"]);
        write_rows(&cluster).await;
        let client = cluster.connect().await;
        let next = "SELECT date_trunc('second', now() + interval '1 second')::text";
        let time: String = client.query_one(next, &[]).await.expect("now").get(0);
        std::thread::sleep(Duration::from_millis(1100));
        client.batch_execute("DELETE FROM burrows WHERE id > 10").await.expect("deleted");
        cluster.sextant(&["history", "keep", "main", "--name", SECRET]).expect("kept");
        client.batch_execute(&format!("SET sextant.as_of = '{time}'")).await.expect("it looks back");
        assert_eq!(count_at(&client).await, ROWS);
        // A clone of an encrypted volume is encrypted too.
        cluster.sextant(&["clone", "main", "--to", "test"]).expect("cloned");
        let key = cluster.data().join("archive.key");
        let more = ["--encrypted", "--archive-key-file", key.to_str().expect("UTF-8")];
        let (_engine, port) = cluster.engine_for("test", "test", 1, &more);
        assert_eq!(count_at(&connect_to(port).await).await, 10);
        std::fs::copy(&key, &old).expect("copied");
        cluster.kill_all();
        archive_of(&cluster, folder.path())
    };
    let (plain, objects) = plain_objects(&archive);
    assert!(plain.is_empty() && objects > 5, "{plain:?} of {objects}");

    let at = archive.to_str().expect("UTF-8");
    std::fs::write(&new, "c0".repeat(32)).expect("written");
    let history = |verb: &str, more: &[&str]| {
        output(Command::new(sextant_testkit::program()).args(["history", verb, "--archive", at]).args(more))
    };
    let [old_key, new_key] = [&old, &new].map(|key| ["--archive-key-file", key.to_str().expect("UTF-8")]);
    for (more, printed) in [(&[][..], "--archive-key-file"), (&new_key[..], "another key")] {
        let (status, text) = history("verify", more);
        assert!(!status.success() && text.contains(printed), "{text}");
    }
    let (status, text) = history("verify", &old_key);
    assert!(status.success() && text.contains("everything can be read"), "{text}");
    let (status, text) = history("kept", &old_key);
    assert!(status.success() && text.contains(SECRET), "{text}");
    let (status, text) = history("change-key", &["--key-file", old_key[1], "--new-key-file", new_key[1]]);
    assert!(status.success() && text.contains("protected by the new key"), "{text}");
    assert!(!history("status", &old_key).0.success());

    // Restore the volume into another cluster, using only the archive.
    let mut cluster = Cluster::new();
    cluster.start(&["--encrypt"]);
    let restore = ["restore", "main", "--to", "old", "--archive", at];
    let refused = cluster.sextant(&restore).expect_err("without the key");
    assert!(refused.contains("--archive-key-file"), "{refused}");
    cluster.sextant(&[&restore[..], &new_key].concat()).expect("restored");
    let (_engine, port) = cluster.engine_for("old", "old", 1, &[&["--encrypted"][..], &new_key].concat());
    assert_eq!(count_at(&connect_to(port).await).await, 10);
    cluster.stop();
}

#[test]
fn a_volume_that_no_node_has_a_key_for_is_named() {
    let folder = scratch_folder();
    let volume = folder.path().join("000000000000000000000000000000ab/0000000000000007");
    std::fs::create_dir_all(&volume).expect("made");
    std::fs::write(volume.join("refused-0000000000000003"), "").expect("written");
    let mut status = Command::new(sextant_testkit::program());
    status.args(["history", "status", "--archive"]).arg(folder.path());
    let (status, printed) = output(&mut status);
    assert!(
        status.success() && printed.contains("NOT ARCHIVED") && printed.contains("archive_key_file"),
        "{printed}"
    );
}
