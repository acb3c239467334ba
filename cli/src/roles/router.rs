//! `sextant router`: routes clients to engines.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use serde::Deserialize;
use sextant_node::{open_files, shutdown};
use sextant_router::{PoolLimits, RouterConfig, RouterOptions, TlsFiles, WebOptions};

use super::config_file::from_file;
use super::shared_flags::{ConfigFile, HttpAddress, MetaAddresses};
use super::tls::Tls;
use super::{RoleError, address, sessions_within, settings};
use crate::address::Address;

/// Run a stateless router, which provides one stable address for writes and one for reads as engines change
#[derive(Debug, Default, Args, Deserialize)]
#[serde(default)]
pub(crate) struct Options {
    #[command(flatten)]
    #[serde(skip)]
    pub(crate) config: ConfigFile,
    /// Address for read-write SQL clients, which are routed to the volume's writer. Required
    #[arg(long, value_name = "HOST:PORT")]
    listen: Option<Address>,
    /// Address for read-only SQL clients, which are routed to the replica with the fewest clients, or to the writer if there is no
    /// replica. Required
    #[arg(long, value_name = "HOST:PORT")]
    listen_reader: Option<Address>,
    /// Address for SQL over HTTP and WebSocket, as used by @neondatabase/serverless. Needs proxy_protocol, and ssl_cert_file for
    /// clients on other hosts. Default: off
    #[arg(long, value_name = "HOST:PORT")]
    listen_web: Option<Address>,
    /// Origin of the pages that may use listen_web from a browser, such as https://app.example.com, or * for all; repeat for each
    /// origin (a list in the file). Default: none
    #[arg(long, value_name = "ORIGIN", value_delimiter = ',')]
    web_origins: Vec<String>,
    /// Only a proxy can reach listen_web. It terminates TLS, and sets X-Forwarded-For and X-Forwarded-Proto. Default: off, so plain
    /// HTTP is accepted only on loopback
    #[arg(long)]
    web_behind_proxy: bool,
    /// Maximum size in bytes of an HTTP request's body, and of the rows in its response. Default 10485760 (10 MiB)
    #[arg(long, value_name = "BYTES")]
    web_body_bytes_max: Option<usize>,
    /// Memory in bytes for all HTTP requests and responses together. Default 268435456 (256 MiB), or what the largest request needs
    #[arg(long, value_name = "BYTES")]
    web_memory_bytes: Option<usize>,
    #[command(flatten)]
    http: HttpAddress,
    #[command(flatten)]
    meta: MetaAddresses,
    /// The volume for clients that name none. Default "main"
    #[arg(long, value_name = "NAME")]
    volume: Option<String>,
    /// Let clients name any volume of the cluster, in the setting sextant.volume or as a suffix of the database, as in shop--test.
    /// Default: off
    #[arg(long)]
    all_volumes: bool,
    /// The TLS server name NAME.DOMAIN selects the volume NAME. Needs all_volumes and ssl_cert_file. Default: none
    #[arg(long, value_name = "DOMAIN")]
    domain: Option<String>,
    /// Certificate and intermediate certificates with which the router terminates TLS, in PEM. Reloaded when the file changes. Needs
    /// proxy_protocol. Default: none, so encrypted sessions are relayed and end with their engine
    #[arg(long, value_name = "FILE")]
    ssl_cert_file: Option<PathBuf>,
    /// Private key for ssl_cert_file, in PEM. Default: none
    #[arg(long, value_name = "FILE")]
    ssl_key_file: Option<PathBuf>,
    /// The authorities that issued the engines' ssl_cert_file for their advertised hosts, or those certificates themselves, in PEM.
    /// Default: the router's ssl_cert_file
    #[arg(long, value_name = "FILE")]
    ssl_engine_ca_file: Option<PathBuf>,
    /// Milliseconds to hold a new connection or statement while no engine is available. Default 10000: a failover takes about one
    /// second, and clients can set shorter timeouts themselves
    #[arg(long, value_name = "MS")]
    hold_ms: Option<u64>,
    /// Maximum replication lag in milliseconds for a replica to receive new clients. Default 100: a healthy replica lags by a few
    /// milliseconds
    #[arg(long, value_name = "MS")]
    lag_max_ms: Option<u64>,
    /// Maximum number of concurrent clients on all ports together. Default 5000, each with two file descriptors; with pool_size
    /// 20000, each with one
    #[arg(long, value_name = "CLIENTS")]
    connections_max: Option<usize>,
    /// Turn transaction pooling on, with this many engine connections for each volume, port, user and database. The engines must list
    /// the router in proxy_protocol_networks. Default: off, so each client has its own connection
    #[arg(long, value_name = "CONNECTIONS")]
    pool_size: Option<usize>,
    /// Maximum number of clients that wait for a connection of one pool; further statements fail at once. Default 20000
    #[arg(long, value_name = "CLIENTS")]
    pool_queue_max: Option<usize>,
    /// Milliseconds that a statement waits for a pooled connection before it fails. Default 30000
    #[arg(long, value_name = "MS")]
    pool_wait_ms: Option<u64>,
    /// Pass client addresses to engines by the PROXY protocol, version 2. Engines refuse the router unless its address is in their
    /// proxy_protocol_networks. Default: off, so engines see the router's address
    #[arg(long)]
    proxy_protocol: bool,
    #[command(flatten)]
    #[serde(skip)]
    tls: Tls,
}

/// File descriptors reserved for purposes other than client connections.
const FILES_BESIDE_CLIENTS: u64 = 64;
/// With pooling: the default number of clients, and the number of pools for which file descriptors are reserved.
const POOLED_CLIENTS: usize = 20_000;
const POOLS: u64 = 8;
/// The largest `pool_size`.
const POOL_SIZE_MAX: usize = 10_000;

/// The largest `web_body_bytes_max`.
const WEB_BODY_BYTES_MAX: usize = 256 << 20;

/// Checks an entry of `web_origins`, and returns it as browsers send it.
pub(crate) fn web_origin(text: &str) -> Result<String, String> {
    let origin = text.trim_end_matches('/').to_ascii_lowercase();
    match origin.split_once("://") {
        _ if origin == "*" => Ok(origin),
        Some((scheme, host)) if !host.is_empty() && !host.contains(['/', '*']) => {
            let default_port = if scheme == "https" { ":443" } else { ":80" };
            Ok(origin.strip_suffix(default_port).unwrap_or(&origin).to_owned())
        }
        _ => Err(format!(
            "\"{text}\" is not an origin: write it like https://app.example.com, without a path, or give * alone"
        )),
    }
}

impl Options {
    fn web(&self, file: &Options) -> Result<Option<WebOptions>, RoleError> {
        let wrong = |why: String| Err(RoleError::Wrong(why));
        let origins = if self.web_origins.is_empty() { &file.web_origins } else { &self.web_origins };
        let (body, memory) = (
            self.web_body_bytes_max.or(file.web_body_bytes_max),
            self.web_memory_bytes.or(file.web_memory_bytes),
        );
        let is_behind_proxy = self.web_behind_proxy || file.web_behind_proxy;
        if self.listen_web.is_none() && file.listen_web.is_none() {
            return match origins.is_empty() && !is_behind_proxy && body.or(memory).is_none() {
                true => Ok(None),
                false => wrong("a setting named web_... is set, so listen_web must be set too".to_owned()),
            };
        }
        let mut web =
            WebOptions::new(address(self.listen_web.clone(), file.listen_web.clone(), "listen_web")?);
        web.origins = origins
            .iter()
            .map(|one| web_origin(one).map_err(|why| RoleError::Wrong(format!("web_origins: {why}"))))
            .collect::<Result<_, _>>()?;
        (web.is_behind_proxy, web.body_bytes_max) = (is_behind_proxy, body.unwrap_or(web.body_bytes_max));
        web.memory_bytes = memory.unwrap_or(web.memory_bytes.max(web.memory_bytes_min()));
        let has_certificate = self.ssl_cert_file.is_some() || file.ssl_cert_file.is_some();
        match () {
            () if !(self.proxy_protocol || file.proxy_protocol) => {
                wrong("listen_web is set, so proxy_protocol must be set too".to_owned())
            }
            () if !(has_certificate || is_behind_proxy || web.listen.ip().is_loopback()) => wrong(
                "listen_web is not on loopback, so ssl_cert_file or web_behind_proxy must be set too"
                    .to_owned(),
            ),
            () if !(1024..=WEB_BODY_BYTES_MAX).contains(&web.body_bytes_max) => {
                wrong(format!("web_body_bytes_max must be 1024 to {WEB_BODY_BYTES_MAX}"))
            }
            () if web.memory_bytes < web.memory_bytes_min() => wrong(format!(
                "web_memory_bytes must be at least {} for this web_body_bytes_max",
                web.memory_bytes_min()
            )),
            () => Ok(Some(web)),
        }
    }

    fn features(&self, file: &Options) -> Result<RouterOptions, RoleError> {
        let path = |of: fn(&Options) -> &Option<PathBuf>| of(self).clone().or_else(|| of(file).clone());
        let needs = |key: &str, other: &str| {
            Err(RoleError::Wrong(format!("{key} is set, so {other} must be set too")))
        };
        let mut features = RouterOptions::default();
        features.web = self.web(file)?;
        features.serves_all_volumes = self.all_volumes || file.all_volumes;
        features.domain = self
            .domain
            .as_ref()
            .or(file.domain.as_ref())
            .map(|domain| domain.trim_matches('.').to_ascii_lowercase());
        let (queue_max, wait_ms) =
            (self.pool_queue_max.or(file.pool_queue_max), self.pool_wait_ms.or(file.pool_wait_ms));
        features.pool = match self.pool_size.or(file.pool_size) {
            Some(size @ 1..=POOL_SIZE_MAX) => Some(PoolLimits {
                size,
                queue_max: queue_max.unwrap_or(POOLED_CLIENTS),
                wait_max: Duration::from_millis(wait_ms.unwrap_or(30_000)),
            }),
            Some(_) => return Err(RoleError::Wrong(format!("pool_size must be 1 to {POOL_SIZE_MAX}"))),
            None if queue_max.is_some() => return needs("pool_queue_max", "pool_size"),
            None if wait_ms.is_some() => return needs("pool_wait_ms", "pool_size"),
            None => None,
        };
        features.tls = match (
            path(|of| &of.ssl_cert_file),
            path(|of| &of.ssl_key_file),
            path(|of| &of.ssl_engine_ca_file),
        ) {
            (Some(_), Some(_), _) if !(self.proxy_protocol || file.proxy_protocol) => {
                return needs("ssl_cert_file", "proxy_protocol");
            }
            (Some(certificate), Some(key), engine_authorities) => {
                Some(TlsFiles { certificate, key, engine_authorities })
            }
            (Some(_), None, _) => return needs("ssl_cert_file", "ssl_key_file"),
            (None, Some(_), _) => return needs("ssl_key_file", "ssl_cert_file"),
            (None, None, Some(_)) => return needs("ssl_engine_ca_file", "ssl_cert_file"),
            (None, None, None) => None,
        };
        match &features.domain {
            Some(domain)
                if domain.is_empty()
                    || !domain.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c)) =>
            {
                Err(RoleError::Wrong(format!(
                    "domain \"{domain}\" is not a domain name: write it like db.example.com, without a wildcard"
                )))
            }
            Some(_) if !features.serves_all_volumes => needs("domain", "all_volumes"),
            Some(_) if features.tls.is_none() => needs("domain", "ssl_cert_file"),
            _ => Ok(features),
        }
    }

    /// Makes the checks of a start, without a warning about this host's limit on open files.
    pub(super) fn check_values(self) -> Result<(), RoleError> {
        Options { connections_max: Some(1), ..self }.resolve().map(drop)
    }

    pub(super) fn resolve(self) -> Result<(RouterConfig, RouterOptions), RoleError> {
        let file: Options = from_file(self.config.path())?;
        let features = self.features(&file)?;
        let ms = |flag: Option<u64>, file: Option<u64>, default| {
            flag.or(file).map_or(default, Duration::from_millis)
        };
        let (connections, reserved, files_each) = match features.pool {
            Some(pool) => (
                POOLED_CLIENTS,
                FILES_BESIDE_CLIENTS + (POOLS * pool.size as u64).min(open_files::limit() / 2),
                1,
            ),
            None => (RouterConfig::DEFAULT_CONNECTIONS_MAX, FILES_BESIDE_CLIENTS, 2),
        };
        let connections = self.connections_max.or(file.connections_max).unwrap_or(connections);
        let config = RouterConfig {
            listen: address(self.listen, file.listen, "listen")?,
            listen_reader: address(self.listen_reader, file.listen_reader, "listen_reader")?,
            http: self.http.resolve(&file.http)?,
            meta: self.meta.resolve(&file.meta)?,
            volume: self.volume.or(file.volume).unwrap_or_else(|| "main".to_owned()),
            hold: ms(self.hold_ms, file.hold_ms, RouterConfig::DEFAULT_HOLD),
            lag_max: ms(self.lag_max_ms, file.lag_max_ms, RouterConfig::DEFAULT_LAG_MAX),
            connections_max: sessions_within(connections, open_files::limit(), reserved, files_each),
            proxy_protocol: self.proxy_protocol || file.proxy_protocol,
        };
        Ok((config, features))
    }
}

/// Serves until SIGINT or SIGTERM.
pub(crate) async fn run(options: Options) -> Result<(), RoleError> {
    options.tls.start(options.config.path())?;
    let file = options.config.clone();
    let (config, features) = options.resolve()?;
    let ms = |of: Duration| u64::try_from(of.as_millis()).unwrap_or(u64::MAX).into();
    let used = [
        ("connections_max", config.connections_max.into()),
        ("hold_ms", ms(config.hold)),
        ("lag_max_ms", ms(config.lag_max)),
        ("volume", config.volume.clone().into()),
    ];
    settings::publish("router", file.path(), used, None);
    Ok(sextant_router::run_with_options(config, features, shutdown::wait_for_server_signal()).await?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_ports_are_asked_for_and_the_rest_has_defaults() {
        let at = |text: &str| Some(text.parse().expect("an address"));
        let options = || Options {
            listen: at("127.0.0.1:1"),
            http: HttpAddress { http: at("127.0.0.1:3") },
            meta: MetaAddresses { meta: vec!["127.0.0.1:4".parse().expect("an address")] },
            ..Options::default()
        };
        let error = options().resolve().expect_err("one port").to_string();
        assert!(error.contains("--listen-reader"), "{error}");
        let config = Options { listen_reader: at("127.0.0.1:2"), hold_ms: Some(50), ..options() }.resolve();
        let (config, _) = config.expect("complete");
        assert_eq!((config.hold, config.lag_max), (Duration::from_millis(50), RouterConfig::DEFAULT_LAG_MAX));
        assert_eq!((config.volume.as_str(), config.listen_reader.port()), ("main", 2));
    }
}
