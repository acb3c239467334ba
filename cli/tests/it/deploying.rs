//! Tests `sextant deploy plan`, the script that installs a host's files, and `sextant doctor`.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;
use sextant_testkit::cluster::StandaloneProcess;
use sextant_testkit::{Ports, output, wait_for};

/// Runs `sextant` in `dir`. Returns whether it succeeded, and its output.
fn sextant(dir: &Path, arguments: &[&str]) -> (bool, String) {
    let (status, printed) = output(
        Command::new(sextant_testkit::program()).current_dir(dir).env("RUST_LOG", "off").args(arguments),
    );
    (status.success(), printed)
}

fn plan(dir: &Path, hosts: &str, more: &[&str]) -> (bool, String) {
    fs::write(dir.join("cluster.toml"), hosts).expect("written");
    sextant(dir, &[&["deploy", "plan", "cluster.toml"], more].concat())
}

fn planned(dir: &Path, hosts: &str, more: &[&str]) -> String {
    let (is_done, printed) = plan(dir, hosts, more);
    assert!(is_done, "{printed}");
    printed
}

/// Returns the code block of the deployment guide that starts with `start`.
fn in_guide(start: &str) -> String {
    let guide = include_str!("../../../docs/operations/deployment.md");
    let mut blocks =
        guide.split("```").skip(1).step_by(2).filter_map(|block| Some(block.split_once('\n')?.1));
    blocks.find(|block| block.starts_with(start)).expect(start).to_owned()
}

/// Returns the text and the mode of every file under `dir`, by its relative path.
fn files(dir: &Path) -> BTreeMap<PathBuf, (String, u32)> {
    let (mut found, mut left) = (BTreeMap::new(), vec![dir.to_owned()]);
    while let Some(path) = left.pop() {
        let mode = fs::metadata(&path).expect("there").permissions().mode() & 0o777;
        if let Ok(entries) = fs::read_dir(&path) {
            left.extend(entries.map(|entry| entry.expect("an entry").path()));
        }
        let text = fs::read_to_string(&path).unwrap_or_default();
        found.insert(path.strip_prefix(dir).expect("inside").to_owned(), (text, mode));
    }
    found
}

#[test]
fn the_guides_file_gives_the_guides_output() {
    let dir = tempfile::tempdir().expect("a folder");
    let (dir, hosts) = (dir.path(), in_guide("archive = "));
    assert!(planned(dir, &hosts, &["--dry-run"]).contains("Nothing was written"));
    let (is_done, printed) = plan(dir, &hosts.replace("zone = \"b\"", "zon = \"b\""), &[]);
    assert!(!is_done && printed.contains("cluster.toml") && printed.contains("`zon`"), "{printed}");
    assert!(!dir.join("sextant-plan").exists());

    let printed = planned(dir, &format!("\u{feff}{}", hosts.replace('\n', "\r\n")), &[]);
    assert!(printed.starts_with(&in_guide("HOST ")), "{printed}");
    let written = files(&dir.join("sextant-plan"));
    assert!(written.values().all(|(_, mode)| mode & 0o077 == 0), "others can read a file");
    let text = |path: &str| written[Path::new(path)].0.trim();
    assert!(!printed.contains(text("superuser-password")) && !printed.contains(text("http-token")));
    assert_eq!(written.values().filter(|(found, _)| found.contains(text("certs/ca.key"))).count(), 1);
    planned(dir, &format!("{hosts}{}", in_guide("[engine]")), &[]);
}

#[test]
fn a_later_plan_keeps_secrets_and_identities() {
    let dir = tempfile::tempdir().expect("a folder");
    let (dir, hosts) = (dir.path(), in_guide("archive = "));
    let folder = dir.join("sextant-plan");
    planned(dir, &hosts, &[]);
    let first = files(&folder);
    assert!(planned(dir, &hosts, &[]).contains("Nothing has changed"));
    assert!(files(&folder) == first, "the same file gave another plan");

    let grown = hosts.replace("hosts = [", "hosts = [{ name = 'db0', address = '10.0.2.9', zone = 'c' },");
    let printed = planned(dir, &grown, &[]);
    assert!(!printed.contains("restart"), "{printed}");
    let second = files(&folder);
    for (path, file) in &first {
        let lists_hosts = path.ends_with("peers.toml") || path.ends_with("plan.json");
        assert!(lists_hosts || second[path] == *file, "{} has changed", path.display());
    }
    assert!(second.contains_key(Path::new("hosts/db0/etc/tls/node.key")));
    assert!(!second.contains_key(Path::new("hosts/db0/etc/superuser-password")));

    assert!(planned(dir, &hosts, &[]).contains("sextant node drain"));
    assert!(files(&folder) == first, "the removed host has left something behind");

    let named = format!("client_names = ['db.example.com']\n{hosts}");
    assert!(planned(dir, &named, &[]).contains("@db.example.com:6432/"));
    let (now, changed) = (files(&folder), Path::new("hosts/db1/etc/tls/node.crt"));
    assert!(
        now[changed] != first[changed] && now[Path::new("certs/ca.crt")] == first[Path::new("certs/ca.crt")]
    );

    for needed in ["superuser-password", "certs/ca.crt", "plan.json"] {
        fs::rename(folder.join(needed), dir.join("away")).expect("moved");
        let (is_done, printed) = plan(dir, &hosts, &[]);
        assert!(!is_done && printed.contains(&format!("{needed} is missing")), "{printed}");
        fs::rename(dir.join("away"), folder.join(needed)).expect("moved back");
    }
}

#[test]
fn a_host_takes_only_its_own_files() {
    let dir = tempfile::tempdir().expect("a folder");
    let (dir, hosts) = (dir.path(), in_guide("archive = "));
    planned(dir, &hosts, &[]);
    planned(dir, &hosts, &["--dir", "other"]);
    let install = |from: &str| {
        let (status, printed) = output(
            Command::new("sh").arg(dir.join(from).join("install")).arg("--root").arg(dir.join("root")),
        );
        (status.success(), printed)
    };
    for _ in 0..2 {
        assert_eq!(install("sextant-plan/hosts/db1"), (true, String::new()));
    }
    let installed = files(&dir.join("root/etc"));
    for (path, mode) in [
        ("sextant/tls/node.key", 0o600),
        ("sextant/superuser-password", 0o600),
        ("sextant/archive.env", 0o600),
        ("sextant/meta.toml", 0o640),
        ("systemd/system/sextant-meta.service", 0o644),
    ] {
        assert_eq!(installed[Path::new(path)].1, mode, "{path}");
    }
    for (from, cause) in [("sextant-plan/hosts/db2", "db2"), ("other/hosts/db1", "another plan")] {
        let (is_done, printed) = install(from);
        assert!(!is_done && printed.contains(cause), "{printed}");
    }
    assert!(files(&dir.join("root/etc")) == installed, "a refused installation has changed files");
}

/// Runs `sextant doctor` on the folder `etc`. Returns its findings as "severity check: what".
fn doctor(dir: &Path) -> Vec<String> {
    let (can_run, printed) = sextant(dir, &["doctor", "--dir", "etc", "--output", "json"]);
    let report: Value = serde_json::from_str(&printed).unwrap_or_else(|_| panic!("{printed}"));
    let line = |finding: &Value| {
        assert_eq!(finding["severity"].is_null(), finding["todo"].is_null(), "{finding}");
        let text = |key: &str| finding[key].as_str().unwrap_or("ok").to_owned();
        format!("{} {}: {}", text("severity"), text("check"), text("what"))
    };
    let lines: Vec<String> = report["findings"].as_array().expect("findings").iter().map(line).collect();
    assert_eq!(can_run, !lines.iter().any(|line| line.starts_with("critical")), "{lines:#?}");
    lines
}

#[track_caller]
fn assert_finds(found: &[String], wanted: &[&str]) {
    for part in wanted {
        assert!(found.iter().any(|line| line.contains(part)), "{part}: {found:#?}");
    }
}

#[test]
fn the_doctor_examines_a_host_and_its_peers() {
    let (dir, ports) = (tempfile::tempdir().expect("a folder"), Ports::reserve());
    let (dir, at) = (dir.path(), |above: u16| format!("127.0.0.1:{}", ports.base + above));
    let write = |path: &str, text: String| fs::write(dir.join(path), text).expect("written");
    for folder in ["etc", "data"] {
        fs::create_dir(dir.join(folder)).expect("made");
    }
    let (is_done, printed) = sextant(dir, &["doctor", "--dir", "etc"]);
    assert!(!is_done && printed.contains("configures no role"), "{printed}");

    planned(dir, &in_guide("archive = "), &["--dir", "ours"]);
    planned(dir, &in_guide("archive = "), &["--dir", "other"]);
    let segment = |plan: &str, more: &str| {
        format!("data = 'data'\nmeta = ['{}']\ntls_dir = '{plan}/certs/db1'\n{more}", at(0))
    };
    write("etc/segment.toml", segment("ours", ""));
    let checks = ["ok configuration", "ok certificate", "disk space: data", "disk flush: data", "io_uring:"];
    let found = doctor(dir);
    assert_finds(&found, &checks);
    assert_finds(&found, &["open files:", "memory:", "clock:", &format!("refuses connections at {}", at(0))]);
    assert_eq!(fs::read_dir(dir.join("data")).expect("there").count(), 0);

    let (data, tls) = (dir.join("meta"), dir.join("ours/certs/db2"));
    let (listen, http) = (at(0), at(1));
    write(
        "member.toml",
        format!(
            "id = 1\nlisten = '{listen}'\nhttp = '{http}'\npeer = ['1={listen}']\ndata = {data:?}\ntls_dir \
             = {tls:?}\n"
        ),
    );
    let config = dir.join("member.toml").display().to_string();
    let member = StandaloneProcess::start(&["meta", "--config", &config], &dir.join("log"));
    let process = |host: &str, role: &str, first: u16| {
        format!(
            "[[process]]\nhost = '{host}'\nrole = '{role}'\nports = ['{}']\nhttp = '{}'\n",
            at(first),
            at(first + 1)
        )
    };
    let processes = [process("db1", "segment", 2), process("db2", "meta", 0)].concat();
    write("etc/peers.toml", format!("host = 'db1'\naddress = '127.0.0.1'\n{processes}"));
    let has_clock =
        |found: &Vec<String>| found.iter().any(|line| line.contains("agrees with the clocks of 1 peer"));
    let answers =
        |found: &Vec<String>| found.iter().any(|line| line == "ok peers: all ports of 1 peer answer");
    let found = wait_for("the member answers", || Some(doctor(dir)).filter(has_clock).filter(answers));
    assert_finds(&found, &["ok address"]);

    write("etc/segment.toml", segment("other", "drive = ['unmounted']\n"));
    fs::set_permissions(dir.join("other/certs/db1/node.key"), fs::Permissions::from_mode(0o644))
        .expect("set");
    let faults = [
        "critical peers: db2 is not accepted",
        "critical disk: cannot write to unmounted",
        "warning secrets",
    ];
    assert_finds(&doctor(dir), &faults);
    member.stop();

    write("etc/segment.toml", segment("ours", "memory_byte = 1\n"));
    assert_finds(&doctor(dir), &["critical configuration", "memory_byte"]);
}
