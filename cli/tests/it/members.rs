//! Tests replacing a permanently lost metadata member with the documented commands while clients keep working. Also tests other
//! changes to a running cluster: maintenance, placement, zones and settings.

use serde_json::Value;
use sextant_testkit::cluster::{Cluster, StandaloneProcess};
use sextant_testkit::{Ports, wait_until};

use crate::faults::{create_bank, some, start_load, verify};
use crate::operating::sextant;

fn numbers(list: &Value, key: &str) -> Vec<u64> {
    list.as_array().into_iter().flatten().filter_map(|one| one[key].as_u64()).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_metadata_member_that_is_lost_for_good_is_replaced_under_load() {
    let mut cluster = Cluster::new();
    cluster.start(&["--no-restart"]);
    create_bank(&cluster).await;
    let load = start_load(cluster.port(), 0);
    some(&load).await;
    let told = |arguments: &[&str]| {
        let (ended, value) = sextant(&cluster, arguments);
        (ended, value.unwrap_or_else(|printed| panic!("{arguments:?}: {printed}")))
    };
    let (_, before) = told(&["meta", "list"]);
    assert_eq!((numbers(&before["members"], "id"), before["may_fail"].as_u64()), (vec![1, 2, 3], Some(1)));
    let members = cluster.role("meta");
    let lost = &members[2];
    lost.kill();

    let ports = Ports::reserve();
    let address = format!("localhost:{}", ports.base);
    let data = cluster.data().join("meta-new");
    let peer = |id: usize| format!("{id}={}", members[id - 1].address);
    let line = [
        ["meta", "--id", "4"].map(str::to_owned).to_vec(),
        vec![
            "--listen".to_owned(),
            address.clone(),
            "--http".to_owned(),
            format!("localhost:{}", ports.base + 1),
        ],
        vec!["--data".to_owned(), data.display().to_string()],
        vec![
            "--peer".to_owned(),
            peer(1),
            "--peer".to_owned(),
            peer(2),
            "--peer".to_owned(),
            format!("4={address}"),
        ],
    ]
    .concat();
    let joins = StandaloneProcess::start(&line, &data.with_extension("log"));
    let new = format!("4={address}");
    wait_until("the new member answers", || {
        sextant(&cluster, &["meta", "replace", "3", &new, "--dry-run"]).0
    });
    let (ended, replaced) = told(&["meta", "replace", "3", &new]);
    assert!(ended && replaced["state"] == "done", "{replaced:#}");
    let (_, now) = told(&["meta", "list"]);
    assert_eq!(
        (numbers(&now["members"], "id"), now["may_fail"].as_u64()),
        (vec![1, 2, 4], Some(1)),
        "{now:#}"
    );

    let (ended, refused) = sextant(&cluster, &["meta", "remove", "4"]);
    assert!(!ended && refused.as_ref().is_err_and(|printed| printed.contains("--yes")), "{refused:?}");
    let (_, trail) = told(&["audit", "--class", "admin"]);
    assert!(trail.to_string().contains("member 3 by member 4"), "{trail:#}");
    some(&load).await;
    let outcome = load.stop().await;
    assert_eq!(outcome.errors, 0, "no client noticed");
    verify(&outcome, cluster.port()).await;
    cluster.stop();
    joins.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn what_can_change_while_a_cluster_runs() {
    let mut cluster = Cluster::new();
    cluster.start(&["--no-restart"]);
    cluster.connect().await.batch_execute("CREATE TABLE t (id int)").await.expect("a commit");
    let told = |arguments: &[&str]| {
        let (ended, value) = sextant(&cluster, arguments);
        (ended, value.unwrap_or_else(|printed| panic!("{arguments:?}: {printed}")))
    };
    let (_, places) = told(&["node", "placement"]);
    let places = places.as_array().expect("places").clone();
    assert!(places.len() == 6 && places.iter().all(|place| place["is_next"] == true), "{places:?}");
    wait_until("disks are known", || {
        told(&["node", "placement"])
            .1
            .as_array()
            .is_some_and(|all| all.iter().all(|one| one["room"].is_object()))
    });

    let node = places[0]["node"].as_u64().expect("a number");
    let id = node.to_string();
    let paused = || {
        let status = cluster.status();
        let nodes = status["nodes"].as_array().expect("nodes").clone();
        nodes.iter().find(|one| one["id"] == node).expect("listed")["maintenance_s"].as_u64()
    };
    let (ended, begun) = told(&["node", "maintenance", &id, "--for", "2h"]);
    assert!(ended && begun["state"] == "begun", "{begun:#}");
    assert!(paused().is_some_and(|left| (7100..=7200).contains(&left)), "{:?}", paused());
    let others: Vec<String> = places[1..4].iter().map(|place| place["node"].to_string()).collect();
    let wanted =
        [&["node", "maintenance"], &others.iter().map(String::as_str).collect::<Vec<_>>()[..]].concat();
    let (_, refused) = sextant(&cluster, &wanted);
    assert!(refused.as_ref().is_err_and(|printed| printed.contains("--yes")), "three of six: {refused:?}");
    told(&["node", "resume", &id]);
    assert_eq!(paused(), None);

    let (_, zones) = told(&["az", "list"]);
    assert_eq!(zones.as_array().map(Vec::len), Some(3), "{zones:#}");
    assert!(told(&["az", "can-stop", "1"]).0);
    let (_, refused) = sextant(&cluster, &["az", "require", "1"]);
    assert!(refused.is_err_and(|printed| printed.contains("fewer than three zones")));
    assert!(told(&["volume", "verify", "main", "--pages", "20"]).0);
    assert!(!sextant(&cluster, &["volume", "verify", "none"]).0);

    let (ended, set) = told(&["config", "set", "copy_bytes_per_s=1000000", "segments"]);
    assert!(ended && set.as_array().is_some_and(|all| all.len() == 6), "{set:#}");
    let (_, settings) = told(&["config", "get", &id]);
    let settings = settings["settings"].as_array().expect("settings").clone();
    let rate = settings.iter().find(|one| one["key"] == "copy_bytes_per_s").expect("a key");
    assert_eq!((rate["value"].as_u64(), rate["live"].as_bool()), (Some(1_000_000), Some(true)), "{rate:#}");
    let meta = cluster.role("meta")[0].http.to_string();
    assert!(told(&["config", "set", "log=debug", &meta]).0);
    let (ended, refused) = told(&["config", "set", "replace_after_s=3", &meta]);
    assert!(!ended && refused.to_string().contains("below 10 s"), "{refused:#}");
    let (ended, refused) = told(&["config", "set", "data=/tmp", &id]);
    assert!(!ended && refused.to_string().contains("start the process again"), "{refused:#}");
    cluster.stop();
}
