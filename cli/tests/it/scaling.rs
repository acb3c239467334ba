//! Tests that replicas scale with load and on request without disturbing the router's clients.

use std::fs::File;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use serde_json::Value;
use sextant_node::http_get;
use sextant_testkit::cluster::Cluster;
use sextant_testkit::{DEADLINE, any_engine, by_tier, eventually_ok, signal, wait, wait_until};
use tokio::task::JoinHandle;
use tokio_postgres::Client;

use crate::replicas::{run, text, until};
use crate::routing::sextant;

fn autoscale(cluster: &Cluster, options: &[&str]) -> String {
    sextant(cluster, &[&["instance", "autoscale"], options].concat())
}

/// Names of the replicas that run, and of those that were stopped.
fn replicas(cluster: &Cluster) -> [Vec<String>; 2] {
    let file = std::fs::read(cluster.data().join("cluster.json")).expect("cluster.json");
    let file: Value = serde_json::from_slice(&file).expect("JSON");
    let engines = file["children"].as_array().expect("a list").iter();
    let engines: Vec<&Value> =
        engines.filter(|child| child["role"] == "engine" && child["id"] != 1).collect();
    let named = |is_it: fn(&Value) -> bool| {
        let found = engines.iter().filter(|child| is_it(child));
        found.map(|child| child["name"].as_str().expect("a name").to_owned()).collect()
    };
    [
        named(|child| child["pid"].is_u64() && child["stopped"] == false),
        named(|child| child["pid"].is_null() && child["stopped"] == true),
    ]
}

/// Sessions at each replica, as the router knows them.
async fn sessions(cluster: &Cluster) -> Vec<u64> {
    let router = format!("127.0.0.1:{}", cluster.port() + 30);
    let health = http_get::health(&router, DEADLINE).await.expect("the router answers");
    let replicas = health["detail"]["replicas"].as_array().expect("a list");
    replicas.iter().map(|replica| replica["sessions"].as_u64().expect("a number")).collect()
}

/// Spawns a client that reads repeatedly, waiting `pause` between reads, and asserts that no read fails.
fn reads(client: Client, pause: Duration, stop: &Arc<AtomicBool>) -> JoinHandle<u64> {
    let stop = Arc::clone(stop);
    tokio::spawn(async move {
        let (plus, mut done) =
            (client.prepare("select $1::int + count(*)::int from t").await.expect("prepared"), 0);
        while !stop.load(Ordering::Relaxed) {
            let row = client.query_one(&plus, &[&1]).await.expect("nothing is noticed");
            assert_eq!(row.get::<_, i32>(0), 1001);
            assert_eq!(text(&client, "show app.tenant").await, "a");
            done += 1;
            tokio::time::sleep(pause).await;
        }
        done
    })
}

#[tokio::test(flavor = "multi_thread")]
async fn replicas_come_and_go_and_clients_go_on() {
    let mut cluster = Cluster::new();
    cluster.start(&["--replicas", "0..3", "--replica-load", "100"]);
    wait_until("it is said", || {
        cluster.supervisor_output().contains("autoscaled by load: 0 to 3 replicas, each at 100 %")
    });
    run(&cluster.connect().await, "create table t (i int); insert into t select generate_series(1, 1000)")
        .await;
    let readers = cluster.port() + 20;
    let mut idle = Vec::new();
    for _ in 0..10 {
        let client = any_engine(readers).await;
        run(&client, "set app.tenant = 'a'").await;
        idle.push(client);
    }
    assert_eq!(text(&idle[0], "select pg_is_in_recovery()").await, "f", "there is no replica yet");
    let (stop, busy) = (Arc::new(AtomicBool::new(false)), any_engine(readers).await);
    run(&busy, "set app.tenant = 'a'").await;
    let busy = reads(busy, Duration::from_millis(by_tier(10, 10, 0)), &stop);

    // Sessions move from the writer to the first new replica; the second replica then gets its share.
    autoscale(&cluster, &["--min", "1", "--up-after", "0s"]);
    for client in &idle {
        until(client, "select pg_is_in_recovery()", "t").await;
    }
    assert_eq!(replicas(&cluster)[0], ["engine-2"]);
    autoscale(&cluster, &["--min", "2"]);
    eventually_ok("both replicas have their share", async || {
        let counts = sessions(&cluster).await;
        let is_shared = counts.len() >= 2 && counts.iter().all(|count| *count >= 4);
        if is_shared { Ok(()) } else { Err(format!("{counts:?}")) }
    })
    .await;

    stop.store(true, Ordering::Relaxed);
    println!("a busy client read {} times without an error", busy.await.expect("no error"));

    // Lowering the maximum stops one replica. The supervisor must not treat that exit as a crash and restart
    // it.
    autoscale(&cluster, &["--min", "0", "--max", "1"]);
    wait_until("one has stopped", || replicas(&cluster).map(|names| names.len()) == [1, 1]);
    for client in &idle {
        assert_eq!(text(client, "show app.tenant").await, "a");
        assert_eq!(text(client, "select count(*) from t").await, "1000");
    }
    assert!(cluster.role("engine").iter().all(|engine| engine.restarts == 0));

    // The policy survives a restart, until it is turned off or a fixed number is given.
    autoscale(&cluster, &["--min", "1"]);
    cluster.stop();
    let printed = autoscale(&cluster, &[]);
    assert!(printed.contains("1 to 1 replicas") && printed.contains("next start"), "{printed}");
    cluster.start(&[]);
    wait_until("the replica is there again", || replicas(&cluster)[0] == ["engine-2"]);
    assert!(autoscale(&cluster, &["--off"]).contains("autoscaling is off"));
    wait_until("it has ended", || cluster.supervisor_output().contains("replica autoscaling is now off"));
    assert_eq!(replicas(&cluster)[0], ["engine-2"]);
    cluster.stop();
}

/// Needs an idle machine, on which a replica can get more than a quarter of the processor time.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "long tier"]
async fn load_brings_replicas_and_quiet_lets_them_go() {
    let mut cluster = Cluster::new();
    cluster.start(&["--replicas", "1..2", "--replica-load", "25"]);
    run(&cluster.connect().await, "create table t (i int); insert into t select generate_series(1, 1000)")
        .await;
    autoscale(&cluster, &["--up-after", "1s", "--down-after", "5s"]);
    wait_until("the first is there", || replicas(&cluster)[0].len() == 1);
    let stop = Arc::new(AtomicBool::new(false));
    let mut load = Vec::new();
    for _ in 0..4 {
        let client = any_engine(cluster.port() + 20).await;
        run(&client, "set app.tenant = 'a'").await;
        load.push(reads(client, Duration::ZERO, &stop));
    }
    wait_until("another one comes", || replicas(&cluster)[0].len() == 2);
    sextant_testkit::wait_for_log(
        &cluster.log("supervisor"),
        "above the target of 25 %: starting a second, engine-3",
    );
    // A transaction in progress on a replica that is being stopped can finish, and so can every statement.
    let end = Arc::new(AtomicBool::new(false));
    let calm = any_engine(cluster.port() + 20).await;
    run(&calm, "set app.tenant = 'a'").await;
    let calm = reads(calm, Duration::from_millis(50), &end);
    let open = any_engine(cluster.port() + 20).await;
    run(&open, "begin").await;
    stop.store(true, Ordering::Relaxed);
    for reads in load {
        assert!(reads.await.expect("no error") > 0);
    }
    wait_until("one is stopped", || {
        cluster.supervisor_output().contains("one fewer is enough for 5 s: stopping engine-")
    });
    run(&open, "select count(*) from t; commit").await;
    wait_until("one has gone", || replicas(&cluster).map(|names| names.len()) == [1, 1]);
    assert_eq!(text(&open, "select count(*) from t").await, "1000");
    end.store(true, Ordering::Relaxed);
    assert!(calm.await.expect("no error") > 0);
    cluster.stop();
}

/// A running `sextant instance autoscale` process with start and stop commands. It is stopped on drop.
struct Scaler(std::process::Child);

impl Scaler {
    fn start(cluster: &Cluster, options: &[&str]) -> Scaler {
        let folder = cluster.data().join("elsewhere");
        std::fs::create_dir_all(&folder).expect("a folder");
        let printed = File::options().create(true).append(true).open(folder.join("said")).expect("a file");
        let mut command = Command::new(sextant_testkit::program());
        // This command stands in for a systemd unit on another host.
        let start = "sh -c 'cd \"$FOLDER\"; \"$SEXTANT\" engine --instance \"$SEXTANT_INSTANCE\" --meta \"${SEXTANT_META%%,*}\" \
            --listen 127.0.0.1:$((BASE + SEXTANT_NUMBER)) --http 127.0.0.1:$((BASE + 50 + SEXTANT_NUMBER)) \
            --temp-dir \"$FOLDER\" 2>> \"$SEXTANT_INSTANCE.log\" & echo $! > \"$SEXTANT_INSTANCE.pid\"'";
        let stop = "sh -c 'kill $(cat \"$FOLDER/$SEXTANT_INSTANCE.pid\")'";
        command.args(["instance", "autoscale", "--start-command", start, "--stop-command", stop]);
        command.args(cluster.meta_flags()).args(options);
        command
            .env("FOLDER", &folder)
            .env("SEXTANT", sextant_testkit::program())
            .env("BASE", cluster.port().to_string());
        command.stdin(Stdio::null()).stdout(printed.try_clone().expect("a handle")).stderr(printed);
        Scaler(command.spawn().expect("starts"))
    }

    fn stop(mut self) {
        signal(self.0.id(), libc::SIGTERM);
        assert!(wait(&mut self.0).success());
    }
}

impl Drop for Scaler {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// A guard that stops the engines started by the autoscaler's commands when the test ends.
struct Engines(std::path::PathBuf);

impl Drop for Engines {
    fn drop(&mut self) {
        for file in std::fs::read_dir(&self.0).into_iter().flatten().flatten().map(|file| file.path()) {
            let pid = std::fs::read_to_string(&file).ok().and_then(|text| text.trim().parse().ok());
            if let Some(pid) = pid.filter(|_| file.extension().is_some_and(|end| end == "pid")) {
                signal(pid, libc::SIGKILL);
            }
        }
    }
}

#[test]
fn commands_start_and_stop_replicas_elsewhere() {
    let cluster = Cluster::started();
    let _engines = Engines(cluster.data().join("elsewhere"));
    let printed = || std::fs::read_to_string(cluster.data().join("elsewhere/said")).unwrap_or_default();
    let names = || -> Vec<String> {
        let list = sextant(&cluster, &["instance", "list", "--output", "json"]);
        let list: Value = serde_json::from_str(&list).expect("JSON");
        let replicas = list.as_array().expect("a list").iter().filter(|engine| engine["role"] == "replica");
        replicas.map(|engine| engine["instance"].as_str().expect("a name").to_owned()).collect()
    };
    let scaler =
        Scaler::start(&cluster, &["--min", "2", "--max", "3", "--instances", "a b,c,d", "--up-after", "0s"]);
    wait_until("both are there", || names() == ["a b", "c"]);
    assert!(
        printed().contains("no replica, below the minimum of 2: starting 2 more, a b, c"),
        "{}",
        printed()
    );
    scaler.stop();
    assert_eq!(names(), ["a b", "c"], "they stay without it");

    // A new autoscaler recognizes the running replicas by name.
    let scaler = Scaler::start(&cluster, &["--max", "1", "--instances", "a b,c,d", "--output", "json"]);
    wait_until("one is left", || names().len() == 1);
    let step: Value = serde_json::from_str(printed().lines().last().expect("a line")).expect("JSON");
    assert_eq!(step["why"], "2 replicas, above the maximum of 1: stopping c");
    assert_eq!(step["tasks"][0]["action"], "stop");
    scaler.stop();
}
