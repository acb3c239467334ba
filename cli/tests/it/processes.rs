//! Tests the registry of the processes that should run, and the expiry of the certificates that they have loaded.

use std::path::Path;
use std::time::{Duration, UNIX_EPOCH};

use serde_json::Value;
use sextant_testkit::cluster::{Cluster, StandaloneProcess};
use sextant_testkit::{wait_for_ok, wait_until};

use crate::health::{health, of_kind, until_healthy, until_problem, until_problem_count};

/// Returns the registered processes of one role.
pub(crate) fn registered(cluster: &Cluster, role: &str) -> Vec<Value> {
    let all = cluster.json(&["process", "list"]);
    all.as_array().into_iter().flatten().filter(|one| one["role"] == role).cloned().collect()
}

/// Waits until the registry has exactly `count` processes of a role, and has heard from all of them.
pub(crate) fn until_registered(cluster: &Cluster, role: &str, count: usize) {
    wait_for_ok(&format!("{count} times {role}"), || {
        let all = registered(cluster, role);
        let is_up =
            |one: &Value| one["silent_s"].is_u64() && one["has_stopped"] == false && one["is_gone"] == false;
        if all.len() == count && all.iter().all(is_up) { Ok(()) } else { Err(Value::from(all)) }
    });
}

pub(crate) fn start_router(cluster: &Cluster, nth: u16, options: &[&str]) -> StandaloneProcess {
    let ports = [("--listen", 14 + nth), ("--listen-reader", 24 + nth), ("--http", 54 + nth)];
    cluster.start_process(&format!("router-{nth}"), &[&["router"], options].concat(), &ports)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn a_dead_router_and_replica_are_missed_by_the_next_leader_until_they_are_forgotten() {
    let mut cluster = Cluster::new();
    cluster.start(&["--no-restart", "--replicas", "1"]);
    until_registered(&cluster, "engine", 2);
    until_registered(&cluster, "router", 1);
    let id = registered(&cluster, "router")[0]["id"].to_string();
    let refused = cluster.sextant(&["process", "forget", &id]).expect_err("it runs");
    assert!(refused.contains("is running"), "{refused}");
    cluster.role("router")[0].kill();
    cluster.role("engine")[1].kill();
    assert_eq!(until_problem(&cluster, "no_router")["severity"], "critical");
    assert_eq!(until_problem(&cluster, "no_replica")["who"], "engine engine-2 for volume \"main\"");

    let leader = cluster.status()["leader"].as_u64().expect("a leader");
    cluster.role("meta")[leader as usize - 1].kill();
    let problems = wait_for_ok("the next leader answers", || {
        let problems = health(&cluster)["problems"].take();
        if of_kind(&problems, "no_metadata_leader").is_none() { Ok(problems) } else { Err(problems) }
    });
    assert!(of_kind(&problems, "no_replica").is_some(), "{problems}");
    let todo = of_kind(&problems, "no_router").expect("it is still missed")["todo"].to_string();
    assert!(todo.contains(&format!("`sextant process forget {id}`")), "{todo}");

    cluster.sextant(&["process", "forget", &id, "--dry-run"]).expect("planned");
    assert_eq!(registered(&cluster, "router").len(), 1);
    cluster.sextant(&["process", "forget", &id]).expect("forgotten");
    assert!(of_kind(&health(&cluster)["problems"], "no_router").is_none());
    assert!(cluster.sextant(&["audit"]).expect("the trail").contains("forget process"));
    cluster.sextant(&["process", "forget", "--gone"]).expect("forgotten");
    assert!(of_kind(&health(&cluster)["problems"], "no_replica").is_none());
    until_registered(&cluster, "engine", 1);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn routers_leave_by_a_clean_stop_or_a_successor_but_the_last_one_is_missed() {
    let cluster = Cluster::started();
    let [first, second, third] = [1, 2, 3].map(|nth| start_router(&cluster, nth, &[]));
    until_registered(&cluster, "router", 3);
    first.stop();
    assert_eq!(registered(&cluster, "router").len(), 2);
    drop(second);
    assert_eq!(until_problem(&cluster, "process_gone")["severity"], "warning");
    let successor = start_router(&cluster, 4, &[]);
    until_registered(&cluster, "router", 2);
    until_healthy(&cluster);
    third.stop();
    successor.stop();
    assert_eq!(until_problem(&cluster, "no_router")["what"], "it was stopped, and has not returned");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn a_restart_whose_start_fails_is_not_a_scale_down() {
    let cluster = Cluster::started();
    let [restarted, _other] = [1, 2].map(|nth| start_router(&cluster, nth, &[]));
    let [(replica, _), _other] =
        [1, 2].map(|nth| cluster.engine_for("main", &format!("replica-{nth}"), nth, &[]));
    until_registered(&cluster, "router", 2);
    until_registered(&cluster, "engine", 3);
    [restarted, replica].into_iter().for_each(|process| process.stop_with(libc::SIGINT));
    until_problem_count(&cluster, "process_gone", 2);
    let _returned = start_router(&cluster, 1, &[]);
    until_problem_count(&cluster, "process_gone", 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_development_cluster_does_not_miss_what_an_earlier_start_ran() {
    let mut cluster = Cluster::new();
    cluster.start(&["--replicas", "1"]);
    until_registered(&cluster, "engine", 2);
    until_registered(&cluster, "router", 1);
    cluster.stop();
    cluster.start(&["--replicas", "0"]);
    until_registered(&cluster, "engine", 1);
    until_registered(&cluster, "router", 0);
}

/// Replaces a self-signed certificate and its key by ones that expire at the start of `year`.
fn write_certificate(stem: &Path, year: i32) {
    let mut params = rcgen::CertificateParams::new(["localhost".to_owned()]).expect("a name");
    params.not_after = rcgen::date_time_ymd(year, 1, 1);
    write_self_signed(stem, &params);
}

fn write_self_signed(stem: &Path, params: &rcgen::CertificateParams) {
    let key = rcgen::KeyPair::generate().expect("a key");
    std::fs::write(stem.with_extension("key"), key.serialize_pem()).expect("written");
    std::fs::write(stem.with_extension("crt"), params.self_signed(&key).expect("signed").pem())
        .expect("written");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_certificates_of_engines_and_routers_are_checked_as_they_are_loaded() {
    let cluster = Cluster::started();
    let [own, authority] = ["own", "authority"].map(|name| cluster.folder().join(name));
    [&own, &authority].into_iter().for_each(|stem| write_certificate(stem, 2020));
    let file = |stem: &Path, extension| stem.with_extension(extension).display().to_string();
    let (certificate, key, trusted) = (file(&own, "crt"), file(&own, "key"), file(&authority, "crt"));
    let tls = ["--ssl-cert-file", &certificate, "--ssl-key-file", &key];
    let _engine =
        cluster.engine_for("main", "replica", 1, &[&tls[..], &["--ssl-ca-file", &trusted]].concat());
    let options = ["--proxy-protocol", "--ssl-engine-ca-file", &trusted];
    let _router = start_router(&cluster, 1, &[&tls[..], &options].concat());
    let told = |text: &str| health(&cluster)["problems"].to_string().matches(text).count();
    until_problem_count(&cluster, "certificate", 4);
    assert_eq!(told("its certificate for SQL clients expired on 2020-01-01"), 2);

    write_certificate(&authority, 2200);
    until_problem_count(&cluster, "certificate", 2);
    // A new certificate without its key is not loaded, so the old one stays in use.
    std::fs::copy(&trusted, &certificate).expect("copied");
    wait_until("both say so", || told("cannot be loaded") == 2 && told("expired on") == 2);
    write_certificate(&own, 2200);
    until_healthy(&cluster);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_short_lived_certificate_is_reported_only_within_the_chosen_time() {
    let cluster = Cluster::started();
    let mut params = rcgen::CertificateParams::new(["localhost".to_owned()]).expect("a name");
    let now = rcgen::date_time_ymd(1970, 1, 1) + UNIX_EPOCH.elapsed().expect("a clock");
    params.not_after = now + Duration::from_secs(10 * 3600);
    let stem = cluster.folder().join("own");
    write_self_signed(&stem, &params);
    let start = |nth: u16, hours: &str| {
        let file = |extension| stem.with_extension(extension).display().to_string();
        let ports = [("listen", 14), ("listen-reader", 24), ("http", 54)];
        let mut words = vec!["router".to_owned(), "--proxy-protocol".to_owned()];
        words.extend([format!("--ssl-cert-file={}", file("crt")), format!("--ssl-key-file={}", file("key"))]);
        words.extend(ports.map(|(flag, offset)| format!("--{flag}={}", cluster.address(offset + nth))));
        words.extend(cluster.meta_flags());
        let env = [("SEXTANT_CERTIFICATE_WARNING_HOURS".to_owned(), hours.to_owned())];
        StandaloneProcess::start_with_env(&words, &cluster.log(&format!("router-{nth}")), &env)
    };
    assert_eq!(start(1, "2 days").ended().code(), Some(2));
    let _quiet = start(1, "6");
    until_registered(&cluster, "router", 1);
    assert!(of_kind(&health(&cluster)["problems"], "certificate").is_none());
    let _warning = start(2, "12");
    assert!(until_problem(&cluster, "certificate")["what"].to_string().contains("in 9 hours"));
}
