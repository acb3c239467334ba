//! Tests checking whether storage nodes can be stopped, taking one out of service, and showing the settings of processes, while
//! clients keep working.

use serde_json::Value;
use sextant_testkit::cluster::Cluster;
use sextant_testkit::{wait_gone, wait_until};

use crate::faults::{create_bank, some, start_load, verify};
use crate::replacing::{group, kill};

/// Runs `sextant`. Returns whether it succeeded, and its JSON output or else its text.
pub(crate) fn sextant(cluster: &Cluster, arguments: &[&str]) -> (bool, Result<Value, String>) {
    let (ended, printed) = cluster.run(&[arguments, &["--output", "json"]].concat());
    // Skip the progress lines before the JSON.
    let value = printed.find(['{', '[']).and_then(|at| {
        serde_json::Deserializer::from_str(&printed[at..]).into_iter().next().and_then(Result::ok)
    });
    (ended.success(), value.ok_or(printed))
}

fn nodes_of(cluster: &Cluster) -> Vec<u64> {
    let group = group(cluster);
    let segments = group["segments"].as_array().expect("segments");
    segments.iter().map(|segment| segment["node"].as_u64().expect("a number")).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_is_taken_out_of_service_under_load() {
    let mut cluster = Cluster::new();
    cluster.start(&["--no-restart", "--nodes-per-az", "3"]);
    create_bank(&cluster).await;
    let load = start_load(cluster.port(), 0);
    some(&load).await;
    let old = nodes_of(&cluster)[5];
    let id = old.to_string();

    let (_, refused) = sextant(&cluster, &["node", "remove", &id]);
    assert!(refused.as_ref().is_err_and(|printed| printed.contains("sextant node drain")), "{refused:?}");
    let (_, planned) = sextant(&cluster, &["node", "drain", &id, "--dry-run"]);
    let planned = planned.expect("a plan");
    assert_eq!((planned["state"].as_str(), nodes_of(&cluster)[5]), (Some("planned"), old), "{planned:#}");

    let (ended, drained) = sextant(&cluster, &["node", "drain", &id]);
    let drained = drained.expect("an end");
    assert!(ended && drained["state"] == "drained", "{drained:#}");
    assert_eq!(drained["copies"][0]["to"], planned["copies"][0]["to"]);
    assert!(!nodes_of(&cluster).contains(&old));
    some(&load).await;
    let status = cluster.status();
    let listed = status["nodes"].as_array().expect("nodes").iter().find(|node| node["id"] == old).cloned();
    assert_eq!(listed.expect("there")["draining"], true);

    // The removed node's process exits, and its folder cannot rejoin.
    let process = crate::replacing::process(&cluster, old);
    let (ended, removed) = sextant(&cluster, &["node", "remove", &id]);
    assert!(ended && removed.as_ref().is_ok_and(|removed| removed["state"] == "removed"), "{removed:?}");
    wait_gone(process.pid.expect("runs"));
    let mut again = cluster.start_node(&process, &[]);
    assert!(!again.ended().success());
    let log = std::fs::read_to_string(&process.log).expect("a log");
    assert!(log.contains("was removed from this cluster"), "{log}");
    let outcome = load.stop().await;
    assert_eq!(outcome.errors, 0, "no client noticed");
    verify(&outcome, cluster.port()).await;
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_can_be_stopped_while_four_copies_stay() {
    let mut cluster = Cluster::new();
    cluster.start(&["--no-restart"]);
    cluster.connect().await.batch_execute("CREATE TABLE t (id int)").await.expect("a commit");
    let nodes = nodes_of(&cluster);
    let can_stop = |of: &[&str]| {
        let (yes, answer) = sextant(&cluster, &[&["node", "can-stop"], of].concat());
        let answer = answer.expect("an answer");
        assert_eq!(answer["can_stop"], yes, "{answer:#}");
        (yes, answer)
    };
    let (zone, answer) = can_stop(&["--az", "0"]);
    assert!(zone && answer["groups"][0]["stay"] == 4, "{answer:#}");
    let three: Vec<String> = nodes[..3].iter().map(u64::to_string).collect();
    let (three, answer) = can_stop(&three.iter().map(String::as_str).collect::<Vec<_>>());
    assert!(
        !three && answer["groups"][0]["reason"].as_str().is_some_and(|why| why.contains("too few")),
        "{answer:#}"
    );

    kill(&cluster, nodes[5]);
    let (one, _) = can_stop(&[&nodes[0].to_string()]);
    let (zone, answer) = can_stop(&["--az", "0"]);
    let reason = answer["groups"][0]["reason"].as_str().expect("a reason");
    assert!(one && !zone && reason.contains(&format!("node {} does not answer", nodes[5])), "{answer:#}");
    let (_, unknown) = sextant(&cluster, &["node", "can-stop", "4711"]);
    assert!(unknown.expect_err("no such node").contains("sextant node list"));
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn processes_tell_their_settings_and_who_may_not_know_them_learns_nothing() {
    let cluster = Cluster::started();
    let engine = cluster.engine();
    let find = |told: &Value, key: &str| {
        let settings = told["settings"].as_array().expect("settings");
        settings.iter().find(|setting| setting["key"] == key).cloned().unwrap_or_else(|| panic!("no {key}"))
    };
    for process in [&engine, &cluster.role("segment")[0], &cluster.role("meta")[0]] {
        let (ended, told) = sextant(&cluster, &["config", "get", &process.http.to_string()]);
        let told = told.expect("settings");
        assert!(ended && told["role"] == process.role, "{told:#}");
        let listen = find(&told, "listen");
        assert_eq!(
            (listen["value"].as_str(), &listen["source"]),
            (Some(&*process.address.to_string()), &"flag".into())
        );
    }
    let status = cluster.status();
    let instance = status["volumes"][0]["writer"]["instance"].as_str().expect("a name");
    let told = sextant(&cluster, &["config", "get", instance]).1.expect("settings");
    let connections = find(&told, "connections_max");
    assert!(connections["value"].as_u64().is_some() && connections["source"] == "default", "{connections}");
    // No setting can differ from a configuration file, because these processes have none.
    wait_until("nothing differs", || sextant(&cluster, &["config", "diff"]).0);
    let (_, unknown) = sextant(&cluster, &["config", "get", "nobody"]);
    assert!(unknown.expect_err("no such process").contains("instance list"));
}
