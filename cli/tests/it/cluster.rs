//! Extends the test kit's clusters with what needs other crates of the workspace.

use sextant_fire::proxy::Proxy;
use sextant_testkit::cluster::{StandaloneProcess, Volume};

/// Starts an engine named "first" that reaches the metadata leader only through a proxy.
pub(crate) async fn engine_behind_proxy(volume: &Volume) -> (StandaloneProcess, u16, Proxy) {
    let leader = volume.status()["leader"].as_u64().expect("a leader");
    let (at, leader) = (volume.address(9), volume.meta_addresses()[leader as usize - 1]);
    let proxy = Proxy::start(at, leader, 1).await.expect("a proxy");
    let (engine, port) = volume.engine_for(volume.name(), "first", 1, &["--meta", &at.to_string()]);
    (engine, port, proxy)
}
