//! `sextant status` against a healthy cluster and one that lost a zone.

use std::process::Command;

use sextant_node::http_get;
use sextant_testkit::cluster::Cluster;
use sextant_testkit::{DEADLINE, output, wait_until};

fn status(cluster: &Cluster, options: &[&str]) -> String {
    let (code, printed) = status_and_code(cluster, options);
    assert_eq!(code, Some(0), "{printed}");
    printed
}

fn status_and_code(cluster: &Cluster, options: &[&str]) -> (Option<i32>, String) {
    let mut command = Command::new(sextant_testkit::program());
    command.arg("status").args(options);
    if !options.contains(&"--meta") {
        command.arg("--data").arg(cluster.data());
    }
    let (status, printed) = output(&mut command);
    (status.code(), printed)
}

#[tokio::test(flavor = "multi_thread")]
async fn one_screen_shows_members_zones_epochs_vdl_and_quorums() {
    let mut cluster = Cluster::new();
    cluster.start(&["--no-restart"]);
    cluster.connect().await.batch_execute("CREATE TABLE t (id int)").await.expect("a commit");
    // Wait for all six copies: a commit needs only four, so the other two may not exist yet.
    let up = || cluster.status()["volumes"][0]["pgs"][0]["up"].as_u64();
    wait_until("all six copies are there", || up() == Some(6));
    let healthy = cluster.status();
    assert_eq!(healthy["members"].as_array().map(Vec::len), Some(3));
    assert_eq!(healthy["nodes"].as_array().map(Vec::len), Some(6));
    assert!(healthy["leader"].is_u64(), "{healthy:#}");
    let volume = &healthy["volumes"][0];
    assert!(volume["epoch"].as_u64() >= Some(1), "{volume:#}");
    assert!(volume["writer"]["vdl"].as_u64() > Some(0), "{volume:#}");
    let pg = &volume["pgs"][0];
    assert_eq!((pg["up"].as_u64(), pg["writable"].as_bool()), (Some(6), Some(true)), "{pg:#}");
    let screen = status(&cluster, &[]);
    for part in ["leader", "6 of 6 nodes alive", "az 2", "6/6 copies, healthy", "VDL", "SCL"] {
        assert!(screen.contains(part), "{part} in\n{screen}");
    }
    let member = cluster.role("meta").remove(1).address.to_string();
    assert!(status(&cluster, &["--meta", &member]).contains("6/6 copies"), "by the address of one member");

    for node in cluster.role("segment").into_iter().filter(|node| node.az == Some(1)) {
        node.kill();
    }
    let pg = &cluster.status()["volumes"][0]["pgs"][0];
    assert_eq!((pg["up"].as_u64(), pg["writable"].as_bool()), (Some(4), Some(true)), "{pg:#}");
    assert!(status(&cluster, &[]).contains("4/6 copies, writable, degraded"));

    // Kill a metadata member, and then one more storage node than the write quorum can tolerate.
    let leader = cluster.status()["leader"].as_u64();
    let member = cluster.role("meta").into_iter().zip(1..).find(|(_, id)| Some(*id) != leader);
    let (member, id) = member.expect("two do not lead");
    member.kill();
    let silent = format!("  {id:<4} {}  SILENT for", member.address);
    wait_until("the member is silent", || status(&cluster, &[]).contains(&silent));
    let screen = status(&cluster, &[]);
    assert!(screen.contains(&format!("metadata member {id} at {} (for", member.address)), "{screen}");
    assert!(screen.contains("Writes continue; if one more of the 3 members fails"), "{screen}");
    let node = cluster.role("segment").remove(0);
    node.kill();
    let (code, screen) = status_and_code(&cluster, &[]);
    assert_eq!(code, Some(1), "{screen}");
    for part in ["3/6 copies, NOT WRITABLE", "problems", "3 of 6 copies accept log writes, too few to write"]
    {
        assert!(screen.contains(part), "{part} in\n{screen}");
    }

    // The engine reports the same problem and names the missing nodes.
    let engine = cluster.engine();
    let log = || std::fs::read_to_string(&engine.log).expect("its log");
    wait_until("the engine logs it", || log().contains("group 0 has not been writable"));
    let missing = format!("at {} in az 0", node.address);
    let health = http_get::health(&engine.http.to_string(), DEADLINE).await.expect("an answer");
    let problem = health["detail"]["problem"].as_str().expect("a problem");
    assert!(problem.contains("3 of 6 copies accept log writes") && problem.contains(&missing), "{problem}");
    cluster.stop();
}

#[test]
fn a_cluster_that_does_not_answer_is_told_so() {
    let dir = tempfile::tempdir().expect("tempdir");
    let mut command = Command::new(sextant_testkit::program());
    let (status, printed) = output(command.arg("status").arg("--data").arg(dir.path()));
    assert!(!status.success() && printed.contains("cluster.json"), "{printed}");
    let mut command = Command::new(sextant_testkit::program());
    let (status, printed) = output(command.args(["status", "--meta", "127.0.0.1:1"]));
    assert!(!status.success() && printed.contains("unavailable"), "{printed}");
}
