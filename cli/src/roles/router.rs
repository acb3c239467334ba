//! `sextant router`: routes clients to engines.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use serde::Deserialize;
use sextant_node::cluster_transport::Mode;
use sextant_node::logging::Format;
use sextant_node::{open_files, shutdown};
use sextant_router::RouterConfig;

use super::{RoleError, address, from_file, metadata, sessions_within, settings};
use crate::address::Address;
use crate::tls::Tls;

/// Run a stateless router, which provides one stable address for writes and one for reads as engines change
#[derive(Debug, Default, Args, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Options {
    /// TOML configuration file. Its keys are the options below, written with underscores; flags override it
    #[arg(long, value_name = "FILE")]
    #[serde(skip)]
    pub(crate) config: Option<PathBuf>,
    /// Accepts the file keys that [`crate::logs`] reads. The corresponding flags are global.
    #[arg(skip)]
    #[serde(rename = "log")]
    _log: Option<String>,
    #[arg(skip)]
    #[serde(rename = "log_format")]
    _log_format: Option<Format>,
    /// Address for read-write SQL clients, which are routed to the volume's writer. Required
    #[arg(long, value_name = "HOST:PORT")]
    listen: Option<Address>,
    /// Address for read-only SQL clients, which are routed to the replica with the fewest clients, or to the writer if there is no
    /// replica. Required
    #[arg(long, value_name = "HOST:PORT")]
    listen_reader: Option<Address>,
    /// Address of /metrics and /health. Required, because each process on a host needs its own
    #[arg(long, value_name = "HOST:PORT")]
    http: Option<Address>,
    /// Address of a metadata process; repeat for each member (a list in the file). Required
    #[arg(long, value_name = "HOST:PORT")]
    meta: Vec<Address>,
    /// The volume to route clients to. Default "main"
    #[arg(long, value_name = "NAME")]
    volume: Option<String>,
    /// Milliseconds to hold a new connection or statement while no engine is available. Default 10000: a failover takes about one
    /// second, and clients can set shorter timeouts themselves
    #[arg(long, value_name = "MS")]
    hold_ms: Option<u64>,
    /// Maximum replication lag in milliseconds for a replica to receive new clients. Default 100: a healthy replica lags by a few
    /// milliseconds
    #[arg(long, value_name = "MS")]
    lag_max_ms: Option<u64>,
    /// Maximum number of concurrent clients on both ports together. Default 5000; each uses two file descriptors
    #[arg(long, value_name = "CLIENTS")]
    connections_max: Option<usize>,
    /// Pass client addresses to engines by the PROXY protocol, version 2. Engines refuse the router unless its address is in their
    /// proxy_protocol_networks. Default: off, so engines see the router's address
    #[arg(long)]
    proxy_protocol: bool,
    #[command(flatten)]
    #[serde(skip)]
    tls: Tls,
    /// Accepts the configuration file's keys that [`Tls`] reads, so that they are not rejected as unknown.
    #[arg(skip)]
    #[serde(rename = "tls_dir")]
    _tls_dir: Option<PathBuf>,
    #[arg(skip)]
    #[serde(rename = "tls_mode")]
    _tls_mode: Option<Mode>,
}

/// File descriptors reserved for purposes other than client connections.
const FILES_BESIDE_CLIENTS: u64 = 64;

impl Options {
    pub(super) fn resolve(self) -> Result<RouterConfig, RoleError> {
        let file: Options = from_file(self.config.as_deref())?;
        let ms = |flag: Option<u64>, file: Option<u64>, default| {
            flag.or(file).map_or(default, Duration::from_millis)
        };
        let connections =
            self.connections_max.or(file.connections_max).unwrap_or(RouterConfig::DEFAULT_CONNECTIONS_MAX);
        Ok(RouterConfig {
            listen: address(self.listen, file.listen, "listen")?,
            listen_reader: address(self.listen_reader, file.listen_reader, "listen_reader")?,
            http: address(self.http, file.http, "http")?,
            meta: metadata(self.meta, file.meta)?,
            volume: self.volume.or(file.volume).unwrap_or_else(|| "main".to_owned()),
            hold: ms(self.hold_ms, file.hold_ms, RouterConfig::DEFAULT_HOLD),
            lag_max: ms(self.lag_max_ms, file.lag_max_ms, RouterConfig::DEFAULT_LAG_MAX),
            connections_max: sessions_within(connections, open_files::limit(), FILES_BESIDE_CLIENTS, 2),
            proxy_protocol: self.proxy_protocol || file.proxy_protocol,
        })
    }
}

/// Serves until SIGINT or SIGTERM.
pub(crate) async fn run(options: Options) -> Result<(), RoleError> {
    options.tls.start(options.config.as_deref())?;
    let file = options.config.clone();
    let config = options.resolve()?;
    let ms = |of: Duration| u64::try_from(of.as_millis()).unwrap_or(u64::MAX).into();
    let used = [
        ("connections_max", config.connections_max.into()),
        ("hold_ms", ms(config.hold)),
        ("lag_max_ms", ms(config.lag_max)),
        ("volume", config.volume.clone().into()),
    ];
    settings::publish("router", file.as_deref(), used, None);
    Ok(sextant_router::run(config, shutdown::wait_for_server_signal()).await?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_ports_are_asked_for_and_the_rest_has_defaults() {
        let at = |text: &str| Some(text.parse().expect("an address"));
        let options = || Options {
            listen: at("127.0.0.1:1"),
            http: at("127.0.0.1:3"),
            meta: vec!["127.0.0.1:4".parse().expect("an address")],
            ..Options::default()
        };
        let error = options().resolve().expect_err("one port").to_string();
        assert!(error.contains("--listen-reader"), "{error}");
        let config = Options { listen_reader: at("127.0.0.1:2"), hold_ms: Some(50), ..options() }.resolve();
        let config = config.expect("complete");
        assert_eq!((config.hold, config.lag_max), (Duration::from_millis(50), RouterConfig::DEFAULT_LAG_MAX));
        assert_eq!((config.volume.as_str(), config.listen_reader.port()), ("main", 2));
    }
}
