//! Reads the panels in `dashboards/grafana`, so that tests can run their Prometheus queries.

use std::path::Path;

use serde_json::Value;

/// A Grafana panel's title and queries.
pub(crate) struct Panel {
    /// The dashboard's title followed by the panel's.
    pub(crate) title: String,
    /// Prometheus queries, with all zones and nodes selected.
    pub(crate) queries: Vec<String>,
}

/// Returns the path and contents of every file under `dashboards/` that refers to metrics.
pub(crate) fn files() -> Vec<(String, String)> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../dashboards");
    let files = ["grafana", "prometheus"]
        .into_iter()
        .flat_map(|dir| std::fs::read_dir(root.join(dir)).expect("a folder"));
    let files = files.map(|entry| entry.expect("an entry").path()).filter(|path| path.is_file());
    files.map(|path| (path.display().to_string(), std::fs::read_to_string(&path).expect("a file"))).collect()
}

/// Returns the panels of all dashboards.
pub(crate) fn all() -> Vec<Panel> {
    let mut found = Vec::new();
    for (_, text) in files().into_iter().filter(|(file, _)| file.ends_with(".json")) {
        let board: Value = serde_json::from_str(&text).expect("JSON");
        for panel in board["panels"].as_array().expect("panels") {
            let query = |target: &Value| {
                let query = target["expr"].as_str().expect("a query");
                query.replace("$zone", ".*").replace("$node", ".*").replace("$__rate_interval", "30s")
            };
            let queries = panel["targets"].as_array().expect("targets").iter().map(query).collect();
            let name = |of: &Value| of["title"].as_str().expect("a title").to_owned();
            found.push(Panel { title: format!("{}: {}", name(&board), name(panel)), queries });
        }
    }
    found
}
