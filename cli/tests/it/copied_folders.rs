//! Starts a process on a copy of a live process's data folder, as happens with restored machines. The original keeps running, the
//! duplicate exits, and both log why.

use std::path::Path;

use sextant_testkit::cluster::{Cluster, Process, StandaloneProcess};
use sextant_testkit::{Ports, wait_for_log, wait_until};

/// Copies a data folder except its lock and `address.json`, which older builds do not write. Starts over if the live process
/// renames a file during the copy.
fn copy(from: &Path, to: &Path) {
    for _ in 0..100 {
        std::fs::create_dir(to).expect("a folder");
        let copied = std::fs::read_dir(from).expect("readable").try_for_each(|entry| {
            let entry = entry?;
            let name = entry.file_name();
            match name == "lock" || name == "address.json" {
                true => Ok(()),
                false => std::fs::copy(entry.path(), to.join(name)).map(drop),
            }
        });
        match copied {
            Ok(()) => return,
            Err(error) => assert_eq!(error.kind(), std::io::ErrorKind::NotFound, "{error}"),
        }
        std::fs::remove_dir_all(to).expect("removed");
    }
    panic!("files of {} were gone at each of a hundred tries", from.display());
}

fn log(path: &Path) -> String {
    std::fs::read_to_string(path).unwrap_or_default()
}

fn segment(
    cluster: &Cluster,
    node: &Process,
    data: &Path,
    ports: (u16, u16),
    log: &Path,
) -> StandaloneProcess {
    let az = node.az.expect("a zone").to_string();
    let [listen, http] = [ports.0, ports.1].map(|port| format!("127.0.0.1:{port}"));
    let own = ["segment", "--az", &az, "--listen", &listen, "--http", &http, "--data"];
    let mut line: Vec<String> = own.map(Into::into).into();
    line.push(data.display().to_string());
    line.extend(cluster.meta_flags());
    StandaloneProcess::start(&line, log)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_copy_of_a_storage_nodes_folder_does_not_take_its_place() {
    let mut cluster = Cluster::new();
    cluster.start(&["--no-restart"]);
    let client = cluster.connect().await;
    client.batch_execute("CREATE TABLE t (id int)").await.expect("a commit");
    let node = cluster.role("segment").remove(5);
    let id = |cluster: &Cluster| {
        let nodes = cluster.status()["nodes"].as_array().expect("nodes").clone();
        nodes.into_iter().find(|known| known["address"] == node.address.to_string())
    };
    let before = id(&cluster).expect("registered")["id"].clone();

    let (ports, twin) = (Ports::reserve(), cluster.data().join("copy"));
    copy(&node.data, &twin);
    let twin_log = cluster.log("copy");
    let mut started = segment(&cluster, &node, &twin, (ports.base, ports.base + 1), &twin_log);
    let code = started.ended();
    assert!(!code.success(), "{code}");
    let printed = log(&twin_log);
    assert!(
        printed.contains("has a copy of its data folder") && printed.contains(&node.address.to_string()),
        "{printed}"
    );
    wait_until("the one that serves says so, too", || {
        log(&node.log).contains("a copy of this storage node's")
    });
    assert_eq!(id(&cluster).expect("where it was")["id"], before);
    client.batch_execute("INSERT INTO t VALUES (1)").await.expect("writes continue");

    // Once the original has exited, the copy may take its place.
    node.kill();
    let moved = segment(&cluster, &node, &node.data, (ports.base, ports.base + 1), &node.log);
    let address = format!("127.0.0.1:{}", ports.base);
    let has_moved = || {
        let nodes = cluster.status()["nodes"].as_array().expect("nodes").clone();
        nodes
            .iter()
            .any(|known| known["id"] == before && known["address"] == *address && known["alive"] == true)
    };
    wait_until("the node is known at its new address", has_moved);
    wait_until("all six copies answer", || cluster.status()["volumes"][0]["pgs"][0]["up"] == 6);
    cluster.stop();
    moved.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_copy_of_a_metadata_members_folder_does_not_vote() {
    let mut cluster = Cluster::new();
    cluster.start(&["--no-restart"]);
    let members = cluster.role("meta");
    let (ports, twin) = (Ports::reserve(), cluster.data().join("copy"));
    copy(&members[0].data, &twin);
    let twin_log = cluster.log("copy");
    let line = |peers: &[String]| {
        let own = [
            "meta".to_owned(),
            "--id".to_owned(),
            "1".to_owned(),
            "--listen".to_owned(),
            format!("127.0.0.1:{}", ports.base),
            "--http".to_owned(),
            format!("127.0.0.1:{}", ports.base + 1),
            "--data".to_owned(),
            twin.display().to_string(),
        ];
        let peers =
            peers.iter().zip(1..).flat_map(|(addr, id)| ["--peer".to_owned(), format!("{id}={addr}")]);
        own.into_iter().chain(peers).collect::<Vec<String>>()
    };
    let known: Vec<String> = members.iter().map(|member| member.address.to_string()).collect();
    let itself = [format!("127.0.0.1:{}", ports.base), known[1].clone(), known[2].clone()];
    // Try both the group's real member list and a list that has the duplicate's address.
    for peers in [&known[..], &itself] {
        let code = StandaloneProcess::start(&line(peers), &twin_log).ended();
        let printed = log(&twin_log);
        assert!(
            !code.success()
                && printed.contains("member 1 is already running at")
                && printed.contains(&known[0]),
            "{printed}"
        );
        std::fs::remove_file(&twin_log).expect("removed");
    }
    wait_for_log(&members[0].log, "another process was started as this member");
    cluster.stop();
}
