//! Walks the HTTP routes of every process, as `/routes` lists them, with clients that lack credentials.

use std::collections::BTreeSet;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};

use serde_json::Value;
use sextant_testkit::cluster::Cluster;
use sextant_testkit::{DEADLINE, wait_until};

/// The port of the controller of `sextant dev`, relative to the SQL port.
const CONTROLLER: u16 = 40;

/// The paths that every client may read. The controller also has the console's below `/cluster`.
const PUBLIC: [&str; 13] = [
    "/metrics",
    "/health",
    "/newest",
    "/",
    "/console.js",
    "/console.css",
    "/site.js",
    "/load",
    "/load.js",
    "/console/runbooks/{section}",
    "/branches.js",
    "/branches.css",
    "/api/v1/openapi.json",
];

/// With this header, a client does not count as local.
const FROM_ELSEWHERE: &str = "X-Forwarded-For: 192.0.2.1\r\n";

/// Sends a request without a certificate or a token. Returns the status and the body.
fn ask(address: SocketAddr, method: &str, path: &str, headers: &str) -> (u16, String) {
    let body = if method == "GET" { "" } else { r#"{"key": "log", "value": "off"}"# };
    let request = format!(
        "{method} {path} HTTP/1.0\r\nHost: localhost\r\n{headers}Content-Type: application/json\r\nContent-Length: {}\r\n\r\n{body}",
        body.len()
    );
    let (mut stream, mut answer) = (TcpStream::connect(address).expect("it listens"), String::new());
    stream.set_read_timeout(Some(DEADLINE)).expect("a timeout");
    stream.write_all(request.as_bytes()).expect("sent");
    stream.read_to_string(&mut answer).expect("an answer");
    let (head, body) = answer.split_once("\r\n\r\n").expect("a response");
    (head.split(' ').nth(1).and_then(|status| status.parse().ok()).expect("a status"), body.to_owned())
}

/// Checks each route of a process, and returns those that change something.
fn walk(address: SocketAddr) -> Vec<String> {
    let routes: Vec<Value> = serde_json::from_str(&ask(address, "GET", "/routes", "").1).expect("a list");
    let mut changing = Vec::new();
    for route in &routes {
        let [method, pattern] = ["method", "path"].map(|field| route[field].as_str().expect("text"));
        let filled = pattern.split('/').map(|part| if part.starts_with('{') { "0" } else { part });
        let path = filled.collect::<Vec<_>>().join("/");
        let is_public = method == "GET" && PUBLIC.contains(&pattern.trim_start_matches("/cluster"));
        assert_eq!(ask(address, method, &path, FROM_ELSEWHERE).0 != 403, is_public, "{address}: {route}");
        if method != "GET" || pattern == "/follow" {
            let (status, why) = ask(address, method, &path, "");
            assert!(status == 403 && why.contains("certificate"), "{address}: {route}: {status} {why}");
            changing.push(format!("{method} {pattern}"));
        }
        for other in ["POST", "PUT", "PATCH", "DELETE"] {
            let is_listed = routes.iter().any(|one| one["path"] == pattern && one["method"] == other);
            assert!(is_listed || ask(address, other, &path, "").0 == 405, "{address}: {other} {pattern}");
        }
    }
    changing
}

#[tokio::test(flavor = "multi_thread")]
async fn no_route_changes_a_process_without_credentials() {
    let mut cluster = Cluster::new();
    cluster.start(&["--tls", "--replicas", "1"]);
    let processes = cluster.file().children;
    let roles: BTreeSet<&str> = processes.iter().map(|process| process.role.as_str()).collect();
    assert_eq!(Vec::from_iter(roles), ["engine", "meta", "router", "segment"]);
    for process in &processes {
        assert!(walk(process.http).contains(&"POST /config".to_owned()), "{}", process.name);
    }
    assert!(walk(cluster.address(CONTROLLER)).contains(&"DELETE /api/v1/branches/{name}".to_owned()));

    // An operator can silence everything but the audit lines.
    let engine = cluster.engine();
    cluster.sextant(&["config", "set", "log=off", &engine.http.to_string()]).expect("it has a certificate");
    cluster.connect().await.batch_execute("CREATE ROLE afterwards").await.expect("created");
    for line in ["HTTP request refused", "a setting was changed at run time", "CREATE ROLE afterwards"] {
        wait_until(line, || std::fs::read_to_string(&engine.log).unwrap_or_default().contains(line));
    }
    cluster.stop();
}
