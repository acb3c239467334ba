//! Tests TLS within the cluster: clients are unaffected, peers without a certificate are rejected, and certificates rotate online.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use sextant_redo::ClusterId;
use sextant_segment_store::admin::AdminClient;
use sextant_testkit::cluster::{Cluster, Process, StandaloneProcess};
use sextant_testkit::{DEADLINE, Ports, any_engine, installed, output, tool_command, wait_until};

use crate::bad_input::{garbage, send};
use crate::replicas::until;

/// Runs `sextant`. Returns whether it succeeded, and its output.
fn sextant(arguments: &[&str]) -> (bool, String) {
    let (status, printed) = output(Command::new(sextant_testkit::program()).args(arguments));
    (status.success(), printed)
}

/// A certificate that another cluster's authority has signed.
fn stranger(dir: &Path) -> PathBuf {
    let name = dir.display().to_string();
    for arguments in
        [&["certs", "init", "--dir", &name][..], &["certs", "issue", "--dir", &name, "--name", "x"]]
    {
        let (made, printed) = sextant(arguments);
        assert!(made, "{printed}");
    }
    dir.join("x")
}

#[tokio::test(flavor = "multi_thread")]
async fn strangers_neither_join_nor_read() {
    let mut cluster = Cluster::new();
    cluster.start(&["--tls", "--replicas", "1"]);
    let client = cluster.connect().await;
    client
        .batch_execute("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)")
        .await
        .expect("a commit");
    let replica = any_engine(cluster.port() + 1).await;
    until(&replica, "SELECT count(*) FROM t", "1").await;

    // SQL clients can also use TLS and verify the server.
    if installed("psql") {
        let ca = cluster.data().join("certs/ca.crt");
        let at = format!("host=127.0.0.1 port={} user=postgres dbname=postgres", cluster.port());
        let at = format!("{at} sslmode=verify-ca sslrootcert={}", ca.display());
        let shown = output(tool_command("psql").args(["-XAtc", "show ssl", &at]));
        assert_eq!((shown.0.success(), shown.1.trim()), (true, "on"));
    }

    let folder = tempfile::tempdir().expect("a folder");
    let other = stranger(&folder.path().join("other")).display().to_string();
    let meta = cluster.role("meta")[0].address.to_string();
    let ask = ["status", "--output", "json", "--meta", &meta];
    for tls in [&[][..], &["--tls-dir", &other]] {
        let (_, printed) = sextant(&[&ask[..], tls].concat());
        assert!(serde_json::from_str::<serde_json::Value>(&printed).is_err(), "{tls:?}: {printed}");
    }
    let status = cluster.status();
    let id: ClusterId = serde_json::from_value(status["cluster"].clone()).expect("its id");
    let nodes = status["nodes"].as_array().expect("nodes").clone();
    let address = nodes[0]["address"].as_str().expect("an address").parse().expect("valid");
    let node = serde_json::from_value(nodes[0]["id"].clone()).expect("a number");
    let refused = AdminClient::connect(address, id, node, Duration::from_secs(5)).await;
    assert!(refused.is_err(), "a storage node answers who has no certificate");
    let mut writer = TcpStream::connect(cluster.engine().http).expect("HTTP is for everybody");
    writer.write_all(b"GET /follow HTTP/1.0\r\nHost: localhost\r\n\r\n").expect("sent");
    let mut answer = String::new();
    writer.read_to_string(&mut answer).expect("an answer");
    assert!(
        answer.contains(" 403 ") && answer.contains("certificate of the cluster"),
        "its log is not: {answer}"
    );

    let mut joining = Vec::new();
    for (name, tls) in [("plain", &[][..]), ("other", &["--tls-dir", &other][..])] {
        let ports = Ports::reserve();
        let [listen, http] = [0, 1].map(|n| format!("127.0.0.1:{}", ports.base + n));
        let data = folder.path().join(format!("{name}-data")).display().to_string();
        let own = ["segment", "--az", "0", "--listen", &listen, "--http", &http, "--data", &data];
        let mut line: Vec<String> = own.iter().chain(tls).map(|part| (*part).to_owned()).collect();
        line.extend(cluster.meta_flags());
        let log = folder.path().join(format!("{name}.log"));
        joining.push((StandaloneProcess::start(&line, &log), log, ports));
    }
    for (_, log, _) in &joining {
        wait_until("it was refused", || {
            std::fs::read_to_string(log).unwrap_or_default().contains("cannot register")
        });
    }
    assert_eq!(cluster.status()["nodes"].as_array().expect("nodes").len(), nodes.len(), "nobody joined");
    drop(joining);
    cluster.stop();
}

/// Number of half-open connections held to each port at a time.
const HELD: usize = 30;
/// Memory that a process may use per held connection, in KiB.
const EACH_KIB: u64 = 64;
/// The allowance for memory growth that is unrelated to the held connections, in KiB.
const SLACK_KIB: u64 = 8 << 10;

/// Returns a process's number of open files and sockets, and its memory use in KiB without the pages of its executable.
fn held(process: &Process) -> (usize, u64) {
    let folder = format!("/proc/{}", process.pid.expect("it runs"));
    let files = std::fs::read_dir(format!("{folder}/fd")).expect("readable").count();
    let status = std::fs::read_to_string(format!("{folder}/status")).expect("readable");
    let memory = status.lines().find_map(|line| line.strip_prefix("RssAnon:")?.trim().strip_suffix(" kB"));
    (files, memory.and_then(|kib| kib.parse().ok()).expect("a number"))
}

/// Sends waves of invalid, slow and half-open connections to every port. Clients must be served throughout, and each wave's
/// resources must be released.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "long tier"]
async fn garbage_slow_and_half_open_connections_disturb_nobody() {
    let mut cluster = Cluster::new();
    cluster.start(&["--tls"]);
    let client = cluster.connect().await;
    client.batch_execute("CREATE TABLE t (id int PRIMARY KEY)").await.expect("a commit");
    let children = cluster.file().children;
    let ports: Vec<_> = children.iter().flat_map(|child| [child.address, child.http]).collect();
    // Four kinds of peer: silent, stalled in its first message, speaking another protocol, and trickling bytes forever.
    let beginnings: [&[u8]; 4] =
        [b"", b"\x16\x03\x01\x02\x00\x01\x00", b"SX", b"\x16\x03\x01\x40\x00\x01\x00\x3f\xfc\x03\x03"];
    let mut after_first: Option<Vec<(usize, u64)>> = None;
    let mut id = 0;
    for wave in 0..4 {
        let mut half_open = Vec::new();
        for addr in &ports {
            for n in 0..HELD {
                let mut stream = TcpStream::connect(addr).expect("the port is open");
                stream.write_all(beginnings[n % beginnings.len()]).expect("sent");
                half_open.push(stream);
            }
            garbage().iter().take(40).for_each(|bytes| send(*addr, bytes));
        }
        for _ in 0..50 {
            id += 1;
            let insert = async { client.execute("INSERT INTO t VALUES ($1)", &[&id]).await };
            tokio::time::timeout(DEADLINE, insert).await.expect("in time").expect("clients are served");
            let slow = half_open.iter_mut().skip(3).step_by(beginnings.len());
            // Writes fail on connections that the server has already closed.
            slow.for_each(|stream| _ = stream.write_all(&[0]));
        }
        let nodes = cluster.status()["nodes"].clone();
        assert!(nodes.as_array().expect("nodes").iter().all(|node| node["alive"] == true), "{nodes}");
        let busy: Vec<_> = children.iter().map(held).collect();
        if wave == 0 {
            // The server closes all stalled connections, except that HTTP waits for the end of a request and SQL for a login.
            let inner = |addr| children.iter().any(|child| child.role != "engine" && child.address == addr);
            for mut stream in half_open {
                if inner(stream.peer_addr().unwrap_or(ports[0])) {
                    stream.set_read_timeout(Some(DEADLINE)).expect("option");
                    let mut rest = Vec::new();
                    if let Err(error) = stream.read_to_end(&mut rest) {
                        assert_ne!(error.kind(), std::io::ErrorKind::WouldBlock, "it is held for ever");
                    }
                }
            }
        } else {
            drop(half_open);
        }
        let first = after_first.get_or_insert_with(|| children.iter().map(held).collect());
        for ((child, busy), (files, memory)) in children.iter().zip(busy).zip(first) {
            wait_until(&format!("{} has closed what was left open", child.name), || {
                held(child).0 <= *files + HELD / 3
            });
            let most = *memory + SLACK_KIB;
            assert!(
                busy.1 <= most + 2 * HELD as u64 * EACH_KIB,
                "{}, wave {wave}: {busy:?}, {memory} KiB at first",
                child.name
            );
            let now = held(child).1;
            assert!(
                now <= most,
                "{} keeps memory: {now} KiB after wave {wave}, {memory} after the first",
                child.name
            );
        }
    }
    for (before, after) in children.iter().zip(cluster.file().children) {
        assert_eq!((before.pid, before.restarts), (after.pid, after.restarts), "{}", before.name);
    }
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn certificates_are_replaced_while_it_runs() {
    let mut cluster = Cluster::new();
    cluster.start(&["--tls"]);
    let client = cluster.connect().await;
    let (data, certs) =
        (cluster.data().display().to_string(), cluster.data().join("certs").display().to_string());
    let renew = |days: &str| {
        let (made, printed) =
            sextant(&["certs", "issue", "--dir", &certs, "--name", "all", "--renew", "--days", days]);
        assert!(made, "{printed}");
    };
    // Count the expiry warnings for the certificates that the processes have loaded.
    let warned = || sextant(&["health", "--data", &data]).1.matches("its certificate expires on").count();
    assert_eq!(warned(), 0);
    renew("10");
    wait_until("all ten processes and the controller have the new one", || warned() == 11);
    client.batch_execute("CREATE TABLE t (id int)").await.expect("open connections go on");
    renew("300");
    wait_until("and the next", || warned() == 0);
    cluster.stop();
}
