//! Checks `dashboards/` without a cluster: the JSON is valid and conforms to Grafana's published schema, promtool accepts and
//! tests the rules, and each alert has a runbook. `observing.rs` checks on a live cluster that every metric exists.

use std::path::{Path, PathBuf};
use std::process::Command;

use sextant_testkit::{installed, skip};

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

/// Returns the path and contents of each dashboard.
fn boards() -> Vec<(PathBuf, String)> {
    let files = std::fs::read_dir(root().join("dashboards/grafana")).expect("a folder");
    let paths = files.map(|entry| entry.expect("an entry").path());
    let boards = paths.filter(|path| path.extension().is_some_and(|extension| extension == "json"));
    boards.map(|path| (path.clone(), std::fs::read_to_string(path).expect("a file"))).collect()
}

#[test]
fn dashboards_are_whole_and_have_a_query_in_each_panel() {
    let mut uids = Vec::new();
    for (path, text) in boards() {
        let board: serde_json::Value =
            serde_json::from_str(&text).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
        uids.push(board["uid"].as_str().expect("a uid").to_owned());
        let panels = board["panels"].as_array().expect("panels");
        assert!(panels.len() >= 4, "{}", path.display());
        for (n, panel) in panels.iter().enumerate() {
            assert_eq!(panel["id"].as_u64(), Some(n as u64 + 1), "{}: ids count from 1", path.display());
            let targets = panel["targets"].as_array().expect("targets");
            let has_query =
                |target: &serde_json::Value| target["expr"].as_str().is_some_and(|expr| !expr.is_empty());
            assert!(!targets.is_empty() && targets.iter().all(has_query), "{}: {panel}", path.display());
            assert!(panel["description"].as_str().is_some_and(|text| text.len() > 10), "{panel}");
        }
    }
    let found = uids.len();
    uids.sort();
    uids.dedup();
    assert!(found >= 8 && uids.len() == found, "{uids:?}");
}

/// Grafana publishes its schema as TypeScript types, so the TypeScript compiler does the check. `.ci/dashboard-tools` installs
/// both.
#[test]
fn dashboards_keep_to_the_schema_of_grafana() {
    let tools = Path::new(env!("CARGO_TARGET_TMPDIR")).with_file_name("grafana");
    let compiler = tools.join("node_modules/.bin/tsc");
    if !compiler.exists() {
        return skip("Grafana's schema is not installed (.ci/dashboard-tools)");
    }
    let mut text = include_str!("../grafana/schema.ts").to_owned();
    for (n, (_, board)) in boards().into_iter().enumerate() {
        text += &format!("export const board{n}: Board = {board};\n");
    }
    // Write the file next to the packages, so that the compiler finds them.
    let check = |name: &str, text: String| {
        let file = tools.join(name);
        std::fs::write(&file, text).expect("written");
        let mut command = Command::new(&compiler);
        command.args(["--ignoreConfig", "--noEmit", "--strict", "--skipLibCheck", "--types", ""]);
        command.args(["--module", "esnext", "--moduleResolution", "bundler", "--target", "es2022"]);
        let output = command.arg(&file).current_dir(&tools).output().expect("runs");
        (output.status.success(), String::from_utf8_lossy(&output.stdout).into_owned())
    };
    let wrong = text.replacen("\"gridPos\"", "\"gridPoz\"", 1);
    let (good, printed) = check("boards.ts", text);
    assert!(good, "{printed}");
    let (good, printed) = check("wrong.ts", wrong);
    assert!(!good && printed.contains("gridPoz"), "a wrong name is found: {printed}");
}

#[test]
fn every_alert_has_a_runbook() {
    let read = |path: &str| std::fs::read_to_string(root().join(path)).expect("a file");
    let headings: Vec<String> = read("docs/operations.md")
        .lines()
        .filter_map(|line| line.strip_prefix("### "))
        .map(|heading| heading.to_lowercase().replace(' ', "-"))
        .collect();
    let rules = read("dashboards/prometheus/alerts.yml");
    let runbooks: Vec<&str> =
        rules.lines().filter_map(|line| line.trim().strip_prefix("runbook: docs/operations.md#")).collect();
    assert_eq!(runbooks.len(), rules.matches("- alert: ").count());
    for runbook in runbooks {
        assert!(headings.iter().any(|heading| heading == runbook), "{runbook} is none of {headings:?}");
    }
}

#[test]
fn promtool_accepts_and_tests_the_rules() {
    if !installed("promtool") {
        return;
    }
    for arguments in [["check", "config", "prometheus.yml"], ["test", "rules", "rules.test.yml"]] {
        let mut promtool = Command::new("promtool");
        promtool.args(arguments).current_dir(root().join("dashboards/prometheus"));
        let output = promtool.output().expect("runs");
        let printed = [output.stdout, output.stderr].concat();
        assert!(output.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&printed));
    }
}
