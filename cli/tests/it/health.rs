//! Tests that health reports a lack of progress while every process runs, and that all its users agree.

use serde_json::Value;
use sextant_node::http_get;
use sextant_testkit::cluster::{Cluster, StandaloneProcess};
use sextant_testkit::faults::WrongClock;
use sextant_testkit::{DEADLINE, connect_to, eventually, signal, wait_for_ok, wait_until};

use crate::processes::until_registered;
use crate::replicas::run;

/// Returns the report of `sextant health`, which does not depend on the free space of the host.
pub(crate) fn health(cluster: &Cluster) -> Value {
    cluster.json(&["health", "--disk-free", "0"])
}

pub(crate) fn of_kind(findings: &Value, kind: &str) -> Option<Value> {
    findings.as_array()?.iter().find(|finding| finding["kind"] == kind).cloned()
}

/// Waits until `sextant health` reports a problem of this kind, and returns it.
pub(crate) fn until_problem(cluster: &Cluster, kind: &str) -> Value {
    wait_for_ok(kind, || {
        let health = health(cluster);
        of_kind(&health["problems"], kind).ok_or(health)
    })
}

/// Waits until `sextant health` reports exactly `count` problems of this kind.
pub(crate) fn until_problem_count(cluster: &Cluster, kind: &str, count: usize) {
    wait_for_ok(&format!("{count} times {kind}"), || {
        let health = health(cluster);
        let problems = health["problems"].as_array().into_iter().flatten();
        let found = problems.filter(|problem| problem["kind"] == kind).count();
        if found == count { Ok(()) } else { Err(health) }
    });
}

/// Waits until `sextant health` reports no problem, and returns its report.
pub(crate) fn until_healthy(cluster: &Cluster) -> Value {
    wait_for_ok("the cluster is healthy", || {
        let health = health(cluster);
        if health["healthy"] == true { Ok(health) } else { Err(health) }
    })
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn commands_metrics_and_console_show_the_same_finding() {
    let Some(clock) = WrongClock::new() else { return };
    let mut cluster = Cluster::new();
    cluster.start(&["--no-restart"]);
    let node = cluster.role("segment").remove(0);
    node.kill();
    clock.set(-600);
    let _node = cluster.start_node_with_env(&node, &[], &clock.env());
    let who = until_problem(&cluster, "clock_skew")["who"].clone();
    assert!(who.to_string().contains(&node.address.to_string()), "{who}");
    let names_it = |findings: &Value| of_kind(findings, "clock_skew").filter(|found| found["who"] == who);
    eventually("status shows it", async || names_it(&cluster.status()["problems"])).await;
    let members: Vec<String> = cluster.role("meta").iter().map(|member| member.http.to_string()).collect();
    for member in &members {
        eventually("the console shows it", async || {
            names_it(
                &http_get::get_json(member, "/console/state", DEADLINE).await.ok()?["health"]["findings"],
            )
        })
        .await;
    }
    let mut page = std::net::TcpStream::connect(&members[0]).expect("the console");
    std::io::Write::write_all(&mut page, b"GET /console/runbooks/a-clock-is-wrong HTTP/1.0\r\n\r\n")
        .expect("sent");
    let page = std::io::read_to_string(page).expect("the runbook");
    assert!(page.contains("\r\n\r\nA clock is wrong\n"), "{page}");
    let series = "sextant_health_findings{kind=\"clock_skew\",runbook=\"docs/operations.md#a-clock-is-wrong\",\
                  severity=\"warning\"}";
    eventually("the leader exports it", async || {
        let leader = &members[cluster.status()["leader"].as_u64()? as usize - 1];
        http_get::metric(leader, series, DEADLINE).await.ok()?.filter(|count| *count == 1.0)
    })
    .await;
    clock.set(0);
    until_healthy(&cluster);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn commits_that_wait_for_another_region_are_critical() {
    let cluster = Cluster::started();
    let client = cluster.connect().await;
    run(&client, "create table t (a int)").await;
    cluster.sextant(&["region", "bound", "main", "0s"]).expect("bound");
    let load =
        tokio::spawn(async move { while client.batch_execute("insert into t values (1)").await.is_ok() {} });
    wait_until("commits wait", || until_problem(&cluster, "region_bound")["severity"] == "critical");
    wait_until("status fails too", || cluster.run(&["status"]).0.code() == Some(1));
    load.abort();
    sextant_testkit::manual::Procedure::of("The following region is lost").on(&cluster).run_next();
    run(&cluster.connect().await, "insert into t values (2)").await;
    until_healthy(&cluster);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn an_idle_volume_that_cannot_be_read_is_reported_and_a_resting_clone_is_not() {
    let mut cluster = Cluster::new();
    cluster.start(&["--no-restart"]);
    run(&cluster.connect().await, "create table t (a int)").await;
    cluster.sextant(&["clone", "main", "--to", "test", "--copy", "--no-endpoint"]).expect("cloned");
    let (engine, port) = cluster.engine_for("test", "test", 1, &[]);
    run(&connect_to(port).await, "insert into t values (1)").await;
    sextant_testkit::wait_for_log(&cluster.log("test"), "no longer depends on the archive");
    engine.stop();
    assert!(of_kind(&until_healthy(&cluster)["notices"], "resting").is_some());
    wait_until("times can be restored", || until_healthy(&cluster)["restorable"]["main"].is_object());
    cluster.role("segment").iter().for_each(|node| node.kill());
    assert_eq!(until_problem(&cluster, "reads_fail")["severity"], "critical");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn a_failing_runner_and_a_host_without_a_controller_are_reported() {
    let cluster = Cluster::started();
    cluster.sextant(&["branch", "create", "test"]).expect("a branch");
    until_healthy(&cluster);
    let (supervisor, url) = (cluster.file().supervisor_pid.expect("it runs"), cluster.file().postgres_url);
    // This silences the built-in controller. The other one fails, because it finds no `systemctl`.
    signal(supervisor, libc::SIGSTOP);
    let mut arguments = ["controller", "--runner=systemd", "--host=1/2"].map(str::to_owned).to_vec();
    arguments.extend([format!("--http={}", cluster.address(7)), format!("--url={url}")]);
    arguments.extend(cluster.meta_flags());
    let env = [("PATH".to_owned(), cluster.folder().display().to_string())];
    let controller = StandaloneProcess::start_with_env(&arguments, &cluster.log("controller"), &env);
    sextant_meta::MetaClient::new(cluster.meta_addresses()).wake_endpoint("test").await.expect("asked for");
    until_problem(&cluster, "runner_failing");
    wait_until("health names the branch", || until_problem(&cluster, "no_sql")["who"] == "volume \"test\"");
    wait_until("health names the host", || {
        until_problem(&cluster, "no_controller").to_string().contains("2/2")
    });
    controller.stop();
    // An engine starts even if its log file cannot be opened.
    std::fs::create_dir(cluster.data().join("logs/endpoint-test-1.log")).expect("a folder");
    signal(supervisor, libc::SIGCONT);
    until_healthy(&cluster);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn a_writer_without_a_free_connection_slot_is_reported() {
    let cluster = Cluster::started();
    let (_engine, port) = cluster.engine_for("small", "small", 1, &["--connections-max", "1"]);
    let client = connect_to(port).await;
    until_problem(&cluster, "slots_full");
    drop(client);
    until_healthy(&cluster);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn a_frozen_router_is_critical_and_a_frozen_replica_is_a_warning() {
    let mut cluster = Cluster::new();
    cluster.start(&["--replicas", "1"]);
    let meta = sextant_meta::MetaClient::new(cluster.meta_addresses());
    let standby = eventually("a replica", async || meta.cluster().await.ok()?.standbys.pop()).await;
    let replica = cluster.role("engine").into_iter().find(|engine| engine.http.to_string() == standby.http);
    let pids = [replica.expect("its process").pid, cluster.role("router")[0].pid];
    until_registered(&cluster, "engine", 2);
    until_registered(&cluster, "router", 1);
    pids.into_iter().flatten().for_each(|pid| signal(pid, libc::SIGSTOP));
    assert_eq!(until_problem(&cluster, "no_router")["severity"], "critical");
    assert_eq!(until_problem(&cluster, "no_replica")["severity"], "warning");
    pids.into_iter().flatten().for_each(|pid| signal(pid, libc::SIGCONT));
    until_healthy(&cluster);
}
