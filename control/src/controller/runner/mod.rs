//! The interface to whatever runs engines. Each engine is started as `sextant engine --endpoint NAME`, and finds the rest itself.

mod kubernetes;
mod pod_resources;
mod processes;
mod systemd;

use std::collections::BTreeSet;
use std::str::FromStr;
use std::time::Duration;

pub use kubernetes::Kubernetes;
pub use processes::Processes;
use serde::Deserialize;
use sextant_meta::managed::{VolumeChange, WantedEngine};
use sextant_meta::vitals::ControllerHost;
use sextant_meta::{MetaClient, MetaError};
pub(crate) use systemd::Systemd;

/// An engine that has been ending for this long is taken for lost. That is twice a pod's default grace period.
const LOST_AFTER: Duration = Duration::from_secs(60);

pub(crate) trait Runner {
    /// How often the engines are listed while the metadata does not change.
    const CHECK_INTERVAL: Duration;

    /// Returns the names of the engines that have been started and have not ended.
    async fn running(&mut self) -> Result<BTreeSet<String>, String>;

    async fn start(&mut self, engine: &WantedEngine) -> Result<(), String>;

    /// Returns how long an engine has been ending, as of the last listing. Its name cannot be used meanwhile, and
    /// a pod on a dead node stays in that state.
    fn ending_for(&self, _name: &str) -> Option<Duration> {
        None
    }

    /// Begins to stop an engine. This is repeated until the engine has ended.
    async fn stop(&mut self, name: &str) -> Result<(), String>;

    /// Stops the engines that cannot outlive the controller.
    async fn close(&mut self) {}
}

/// Starts and stops engines so that the wanted ones run. A failure does not keep the other engines waiting.
pub(super) async fn reconcile(runner: &mut impl Runner, wanted: &[WantedEngine]) -> Result<(), String> {
    let (mut surplus, mut outcome) = (runner.running().await?, Ok(()));
    for engine in wanted {
        if !surplus.remove(&engine.name) {
            tracing::debug!(target: "sextant::controller::runner", engine = engine.name, volume = engine.volume, "starting an engine");
            outcome = outcome.and(runner.start(engine).await);
        }
    }
    for name in surplus {
        outcome = outcome.and(runner.stop(&name).await);
    }
    outcome
}

/// Begins a new run of each endpoint whose engines are all ending, or that has lost one. The new engines have new
/// names, and the volume's epoch fences an old one that is still alive.
pub(super) async fn restart_lost(
    runner: &impl Runner,
    wanted: &[WantedEngine],
    meta: &MetaClient,
) -> Result<(), MetaError> {
    for engines in wanted.chunk_by(|a, b| a.record == b.record) {
        let ending: Vec<Duration> =
            engines.iter().filter_map(|engine| runner.ending_for(&engine.name)).collect();
        if ending.len() < engines.len() && ending.iter().all(|time| *time < LOST_AFTER) {
            continue;
        }
        // The endpoint may have been stopped, or another controller may have restarted it.
        let current = meta.poll_managed_volumes(None, None).await?.volumes.unwrap_or_default();
        if current.wanted_engines().contains(&engines[0]) {
            let volume = engines[0].volume.as_str();
            tracing::warn!(target: "sextant::controller::runner", volume, "an engine was lost; restarting its endpoint");
            meta.manage_volume(volume, VolumeChange::Stop).await?;
            // If this fails, the next client starts the endpoint.
            meta.manage_volume(volume, VolumeChange::Start).await?;
        }
    }
    Ok(())
}

/// One of several hosts that run engines. Each engine has a fixed host, and those of one endpoint have different ones if there are enough.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub struct Host {
    /// From 1 to `count`.
    number: u64,
    count: u64,
}

impl Host {
    pub(super) fn runs(self, engine: &WantedEngine) -> bool {
        (engine.record % self.count + u64::from(engine.number)) % self.count + 1 == self.number
    }
}

impl From<Host> for ControllerHost {
    fn from(Host { number, count }: Host) -> ControllerHost {
        ControllerHost { count, number }
    }
}

impl Default for Host {
    fn default() -> Host {
        Host { number: 1, count: 1 }
    }
}

impl std::fmt::Display for Host {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}/{}", self.number, self.count)
    }
}

impl FromStr for Host {
    type Err = String;

    fn from_str(text: &str) -> Result<Host, String> {
        let parsed = text
            .split_once('/')
            .and_then(|(number, count)| number.parse::<u16>().ok().zip(count.parse::<u16>().ok()));
        let (number, count) =
            parsed.filter(|(number, count)| (1..=*count).contains(number)).ok_or_else(|| {
                format!("\"{text}\" is not a host's number and the number of hosts, such as 2/3")
            })?;
        Ok(Host { number: number.into(), count: count.into() })
    }
}

impl TryFrom<String> for Host {
    type Error = String;

    fn try_from(text: String) -> Result<Host, String> {
        text.parse()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn engine(record: u64, number: u8) -> WantedEngine {
        WantedEngine {
            name: format!("{record}-{number}"),
            volume: String::new(),
            record,
            number,
            settings: Default::default(),
        }
    }

    /// Runs every engine but `1-1`.
    struct Fake(BTreeSet<String>);

    impl Runner for Fake {
        const CHECK_INTERVAL: Duration = Duration::ZERO;

        async fn running(&mut self) -> Result<BTreeSet<String>, String> {
            Ok(self.0.clone())
        }

        async fn start(&mut self, engine: &WantedEngine) -> Result<(), String> {
            (engine.name != "1-1")
                .then(|| assert!(self.0.insert(engine.name.clone())))
                .ok_or("broken".to_owned())
        }

        async fn stop(&mut self, name: &str) -> Result<(), String> {
            self.0.remove(name).then_some(()).ok_or("unknown".to_owned())
        }
    }

    #[tokio::test]
    async fn one_failure_does_not_hold_up_the_others() {
        let mut runner = Fake(["2-1", "9-1"].map(str::to_owned).into());
        let outcome = reconcile(&mut runner, &[engine(1, 1), engine(2, 1), engine(3, 1)]).await;
        assert_eq!((outcome, runner.0), (Err("broken".to_owned()), ["2-1", "3-1"].map(str::to_owned).into()));
    }

    #[test]
    fn the_engines_of_an_endpoint_have_one_host_each() {
        let hosts = ["1/3", "2/3", "3/3"].map(|text| text.parse::<Host>().expect("a host"));
        for record in [0, 7, u64::MAX] {
            let count = |host: &Host| (1..=3).filter(|number| host.runs(&engine(record, *number))).count();
            assert_eq!(hosts.each_ref().map(count), [1, 1, 1]);
        }
        assert!(["0/3", "4/3", "1", "1/0"].iter().all(|text| text.parse::<Host>().is_err()));
    }
}
