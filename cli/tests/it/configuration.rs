//! Tests that invalid configuration exits with code 2 before anything is opened, and that host names work as addresses.

use std::process::Command;

use sextant_testkit::cluster::StandaloneProcess;
use sextant_testkit::{Ports, output, wait_for};

/// Runs `sextant` and returns its exit code and output.
fn start(arguments: &[&str]) -> (Option<i32>, String) {
    let (status, printed) = output(Command::new(sextant_testkit::program()).args(arguments));
    (status.code(), printed)
}

#[test]
fn wrong_configurations_end_every_role_with_code_2() {
    let dir = tempfile::tempdir().expect("tempdir");
    let data = dir.path().join("data").display().to_string();
    let file = |name: &str, text: &str| {
        let path = dir.path().join(name);
        std::fs::write(&path, text).expect("written");
        path.display().to_string()
    };
    let dev = dir.path().join("dev").display().to_string();
    let unknown = file("unknown.toml", "lisen = \"127.0.0.1:1\"\n");
    let local = ["--listen", "localhost:1", "--http", "localhost:2"];
    let meta = ["--meta", "localhost:3"];
    let member = |more: &[&'static str]| [&["meta", "--data", &data, "--id", "1"], &local[..], more].concat();
    let node = |more: &[&'static str]| {
        [&["segment", "--data", &data, "--az", "0"], &local[..], &meta, more].concat()
    };
    let engine = |more: &[&'static str]| [&["engine", "--instance", "a"], &local[..], &meta, more].concat();
    let wrong = [
        (vec!["meta"], "--id"),
        (vec!["segment"], "--"),
        (vec!["engine"], "--"),
        (vec!["meta", "--config", &unknown], "lisen"),
        (vec!["segment", "--config", &unknown], "lisen"),
        (vec!["engine", "--config", &unknown], "lisen"),
        (vec!["meta", "--config", "/no/such/file"], "/no/such/file"),
        (member(&["--peer", "1=localhost:1", "--peer", "1=localhost:4"]), "member 1 more than once"),
        (member(&["--peer", "1=localhost:1", "--peer", "2=127.0.0.1:1"]), "both reached at 127.0.0.1:1"),
        (member(&["--peer", "2=localhost:1"]), "peers"),
        (member(&["--peer", "1=localhost:1", "--lease-ms", "1"]), "lease_ms"),
        (member(&["--peer", "1=no-such-host.invalid:1"]), "no-such-host.invalid:1"),
        (member(&["--peer", "1=nonsense"]), "ID=HOST:PORT"),
        (node(&["--memory-bytes", "1"]), "memory_bytes"),
        (node(&["--advertise", "no-such-host.invalid:1"]), "advertise"),
        (engine(&["--cache-bytes", "1"]), "cache_bytes"),
        (vec!["dev", "--data", &dev, "--base-port", "65535"], "base port"),
    ];
    for (arguments, part) in wrong {
        let (code, printed) = start(&arguments);
        assert_eq!(code, Some(2), "{arguments:?}: {printed}");
        assert!(printed.contains(part), "{part} in {arguments:?}: {printed}");
    }
    assert!(!dir.path().join("data/identity.json").exists(), "no folder was taken");
}

/// The units do not restart a process that exits with 2.
#[test]
fn a_path_on_a_disk_that_is_not_mounted_yet_ends_a_role_with_code_1() {
    let dir = tempfile::tempdir().expect("tempdir");
    let absent = dir.path().join("unmounted/name").display().to_string();
    let engine = "engine --instance a --listen localhost:1";
    let router = "router --listen localhost:1 --listen-reader localhost:4";
    let controller = "controller --url postgresql://postgres@localhost:1/postgres --runner";
    let cases = [
        (engine, "--temp-dir"),
        (engine, "--local-cache-dir"),
        (engine, "--hba-file"),
        (engine, "--superuser-password-file"),
        (engine, "--archive-key-file"),
        (engine, "--tls-dir"),
        (&format!("{engine} --ssl-key-file /dev/null"), "--ssl-cert-file"),
        (router, "--tls-dir"),
        (&format!("{router} --proxy-protocol --ssl-key-file /dev/null"), "--ssl-cert-file"),
        (&format!("{controller} processes"), "--engine-config"),
        (&format!("{controller} kubernetes"), "--pod-template"),
    ];
    for (role, flag) in cases {
        let rest = ["--http", "localhost:2", "--meta", "localhost:3,localhost:5", flag, &absent];
        let (code, printed) = start(&Vec::from_iter(role.split(' ').chain(rest)));
        assert!(code == Some(1) && printed.contains(&absent), "{role} {flag}: {code:?} {printed}");
    }
}

#[test]
fn localhost_is_an_address() {
    let dir = tempfile::tempdir().expect("tempdir");
    let ports = Ports::reserve();
    let at = |above: u16| format!("localhost:{}", ports.base + above);
    let text = format!(
        "id = 1\nlisten = \"{}\"\nhttp = \"{}\"\ndata = \"{}\"\npeer = [\"1={}\"]\n",
        at(0),
        at(1),
        dir.path().join("data").display(),
        at(0)
    );
    let path = dir.path().join("meta.toml");
    std::fs::write(&path, text).expect("written");
    let line = ["meta".to_owned(), "--config".to_owned(), path.display().to_string()];
    let member = StandaloneProcess::start(&line, &dir.path().join("log"));
    let printed = wait_for("the member's first answer", || {
        let (code, printed) = start(&["status", "--meta", &at(0)]);
        (code == Some(0)).then_some(printed)
    });
    assert!(
        printed.contains("leader 1") && printed.contains(&format!("127.0.0.1:{}", ports.base)),
        "{printed}"
    );
    member.stop();
}
