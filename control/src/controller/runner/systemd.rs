//! Runs engines as instances of the template unit `sextant-endpoint@.service`.

use std::collections::BTreeSet;
use std::time::Duration;

use sextant_meta::managed::{WantedEngine, is_endpoint_engine};
use tokio::process::Command;

use super::Runner;

const UNIT_PREFIX: &str = "sextant-endpoint@";
const UNIT_SUFFIX: &str = ".service";
const TIMEOUT: Duration = Duration::from_secs(20);

pub(crate) struct Systemd;

async fn systemctl(arguments: &[&str]) -> Result<String, String> {
    let output =
        Command::new("systemctl").arg("--no-ask-password").args(arguments).kill_on_drop(true).output();
    match tokio::time::timeout(TIMEOUT, output).await {
        Ok(Ok(output)) if output.status.success() => Ok(String::from_utf8_lossy(&output.stdout).into_owned()),
        Ok(Ok(output)) => {
            Err(format!("systemctl failed: {}", String::from_utf8_lossy(&output.stderr).trim()))
        }
        Ok(Err(error)) => Err(format!("cannot run systemctl: {error}")),
        Err(_) => Err("systemctl timed out".to_owned()),
    }
}

fn unit(name: &str) -> String {
    format!("{UNIT_PREFIX}{name}{UNIT_SUFFIX}")
}

impl Runner for Systemd {
    const CHECK_INTERVAL: Duration = Duration::from_secs(5);

    async fn running(&mut self) -> Result<BTreeSet<String>, String> {
        let states = "--state=active,activating,deactivating";
        let listed =
            systemctl(&["list-units", "--plain", "--no-legend", "--full", states, &unit("*")]).await?;
        let units = listed.lines().filter_map(|line| line.split_whitespace().next());
        let names = units.filter_map(|unit| unit.strip_prefix(UNIT_PREFIX)?.strip_suffix(UNIT_SUFFIX));
        Ok(names.filter(|name| is_endpoint_engine(name)).map(str::to_owned).collect())
    }

    async fn start(&mut self, engine: &WantedEngine) -> Result<(), String> {
        systemctl(&["start", "--no-block", &unit(&engine.name)]).await.map(drop)
    }

    async fn stop(&mut self, name: &str) -> Result<(), String> {
        systemctl(&["stop", "--no-block", &unit(name)]).await.map(drop)
    }
}
