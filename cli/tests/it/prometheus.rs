//! A Prometheus that scrapes a cluster under test with the configuration that `sextant dev` wrote.

use std::io::Write;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use serde_json::Value;
use sextant_node::http_get;
use sextant_testkit::{require_tool, scratch_folder};
use tempfile::TempDir;

/// A Prometheus process, killed on drop.
pub(crate) struct Prometheus {
    process: Child,
    address: String,
    _data: TempDir,
}

impl Prometheus {
    /// Starts Prometheus for the cluster in `dir`. Prints a notice and returns `None` if it is not installed.
    pub(crate) fn start(dir: &Path) -> Option<Prometheus> {
        let (program, data) = (require_tool("prometheus")?, scratch_folder());
        // Make alerts fire after their condition has held for one second.
        for name in ["prometheus.yml", "recording.yml", "alerts.yml"] {
            let text =
                std::fs::read_to_string(dir.join("prometheus").join(name)).expect("written by sextant dev");
            let lines = text.lines().map(|line| match line.trim().starts_with("for: ") {
                true => "        for: 1s",
                false => line,
            });
            let text = lines.collect::<Vec<_>>().join("\n").replace("interval: 15s", "interval: 1s");
            // Shorten the threshold for idle transactions too.
            let text = text.replace("idle_in_transaction_seconds > 300", "idle_in_transaction_seconds > 1");
            std::fs::write(data.path().join(name), text).expect("written");
        }
        let address = sextant_node::testing::reserve_address().to_string();
        let mut command = Command::new(program);
        command.arg(format!("--web.listen-address={address}"));
        command.arg(format!("--config.file={}", data.path().join("prometheus.yml").display()));
        command.arg(format!("--storage.tsdb.path={}", data.path().join("series").display()));
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        Some(Prometheus { process: command.spawn().expect("prometheus starts"), address, _data: data })
    }

    /// Returns the series that a query currently yields; none while Prometheus is starting.
    pub(crate) async fn query(&self, query: &str) -> Vec<Value> {
        let escaped: String = query.bytes().map(|byte| format!("%{byte:02X}")).collect();
        let path = format!("/api/v1/query?query={escaped}");
        let Ok(answer) = http_get::get_json(&self.address, &path, Duration::from_secs(5)).await else {
            return Vec::new();
        };
        assert_ne!(answer["status"], "error", "{query}: {answer}");
        answer["data"]["result"].as_array().cloned().unwrap_or_default()
    }

    /// Returns the values of the series that a query yields.
    pub(crate) async fn values(&self, query: &str) -> Vec<f64> {
        let series = self.query(query).await;
        series.iter().filter_map(|series| series["value"][1].as_str()?.parse().ok()).collect()
    }

    /// Alerts that fire now.
    pub(crate) async fn firing(&self) -> Vec<String> {
        let alerts = self.query("ALERTS{alertstate=\"firing\"}").await;
        alerts.iter().filter_map(|alert| alert["metric"]["alertname"].as_str().map(str::to_owned)).collect()
    }
}

/// Lints the metrics with promtool: names, units and missing help.
pub(crate) fn check_metrics(process: &str, metrics: &str) {
    let Some(mut promtool) = require_tool("promtool").map(Command::new) else { return };
    promtool.args(["check", "metrics"]).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut promtool = promtool.spawn().expect("promtool starts");
    promtool.stdin.take().expect("piped").write_all(metrics.as_bytes()).expect("read");
    let output = promtool.wait_with_output().expect("ends");
    let printed = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success() && printed.is_empty(), "{process}: {printed}");
}

impl Drop for Prometheus {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
