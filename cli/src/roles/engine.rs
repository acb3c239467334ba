//! `sextant engine`: SQL over a volume.

use std::path::PathBuf;
use std::sync::Arc;

use clap::Args;
use clap::builder::{OsStringValueParser, TypedValueParser};
use serde::Deserialize;
use sextant_engine::audit::classes::AuditClasses;
use sextant_engine::auth::rules::Network;
use sextant_engine::{EngineConfig, EngineOptions, JobGate};
use sextant_meta::MetaClient;
use sextant_node::{open_files, shutdown};
use sextant_redo::{AzId, SegmentLayout};

use super::config_file::from_file;
use super::shared_flags::{AdvertisedHttp, ConfigFile, HttpAddress, MetaAddresses};
use super::tls::Tls;
use super::{
    RoleError, address, endpoint, list, password, present, required, sessions_within, settings, token,
};
use crate::address::Address;
use crate::archive_key_flags::ArchiveKeyFlags;
use crate::memory_defaults::{ENDPOINT_CACHE, ENGINE_CACHE};

/// Run one SQL engine over a volume. It keeps no data of its own
#[derive(Debug, Default, Args, Deserialize)]
#[serde(default)]
pub(crate) struct Options {
    #[command(flatten)]
    #[serde(skip)]
    pub(crate) config: ConfigFile,
    /// Address for SQL clients. Required, because each engine on a host needs its own
    #[arg(long, value_name = "HOST:PORT")]
    listen: Option<Address>,
    /// Unix-domain socket for SQL clients, such as /var/run/postgresql/.s.PGSQL.5432. Default: none
    #[arg(long, value_name = "FILE")]
    unix_socket: Option<PathBuf>,
    #[command(flatten)]
    http: HttpAddress,
    /// Token that clients on other hosts must present to see running statements at /activity. Default: none, so only local clients
    /// see them
    #[arg(long, value_name = "TOKEN")]
    http_token: Option<String>,
    /// Address at which clients reach this engine; set it behind NAT. Default: --listen
    #[arg(long, value_name = "HOST:PORT")]
    advertise: Option<String>,
    #[command(flatten)]
    advertise_http: AdvertisedHttp,
    #[command(flatten)]
    meta: MetaAddresses,
    /// Unique name under which this engine holds the writer lease. Required: two engines with the same name would keep taking the
    /// lease from each other
    #[arg(long, value_name = "NAME")]
    instance: Option<String>,
    /// Run as this engine of an endpoint; a controller passes the name. The metadata group gives the volume, the size and the idle
    /// time, and a port of 0 stands for any free port. Default: none
    #[arg(long, value_name = "NAME", conflicts_with_all = ["instance", "volume"])]
    endpoint: Option<String>,
    /// Promotion tier, 0 to 15: in a failover, a standby in the lowest tier takes over. Default 1, which leaves 0 for a preferred
    /// engine
    #[arg(long, value_name = "TIER")]
    tier: Option<u8>,
    /// Availability zone, numbered as for storage nodes. Pages are read from this zone unless its copies are slow or behind.
    /// Default: none, so pages are read from the copy that has answered fastest
    #[arg(long)]
    az: Option<u16>,
    /// The volume to open; created if it does not exist. Default "main"
    #[arg(long, value_name = "NAME")]
    volume: Option<String>,
    /// Refuse to start if the volume does not exist; use it for clones and restored volumes. Default: create an empty volume
    #[arg(long)]
    must_exist: bool,
    /// Version of PostgreSQL for a new volume: 15, 17 or 18. Default: the environment variable SEXTANT_POSTGRES_VERSION, or else 18
    #[arg(long, value_name = "VERSION")]
    postgres_version: Option<u32>,
    /// Name to give the volume's database; clients that request another name are refused. Default: its current name, "postgres" in
    /// a new volume. Volumes created by early builds accept any name until one is set here or by ALTER DATABASE
    #[arg(long, value_name = "NAME")]
    database: Option<String>,
    /// Page cache size in bytes. Default: a quarter of the host's or the cgroup's memory, and at most 256 MiB with --endpoint
    #[arg(long, value_name = "BYTES")]
    cache_bytes: Option<usize>,
    /// Minimum page cache size in bytes. The cache grows and shrinks with the load between this and --cache-bytes, releasing
    /// unused memory. Default: fixed at --cache-bytes
    #[arg(long, value_name = "BYTES")]
    cache_bytes_min: Option<usize>,
    /// Size in bytes of a second page cache on the local disk, at least 16 MiB. Losing it loses no data. Default 0, which disables it
    #[arg(long, value_name = "BYTES")]
    local_cache_bytes: Option<u64>,
    /// Directory for the local cache, on a fast local disk. Default: --temp-dir
    #[arg(long, value_name = "DIR")]
    local_cache_dir: Option<PathBuf>,
    /// Limit on the memory beside the page cache, in bytes; statements that would exceed it fail. Default: 60 % of what the page
    /// cache leaves of the host's or the cgroup's memory
    #[arg(long, value_name = "BYTES")]
    memory_bytes_max: Option<usize>,
    /// Maximum number of processors that sessions may use, such as 1.5. Default: all
    #[arg(long, value_name = "N")]
    processors_max: Option<f64>,
    /// Minimum number of processors. The limit scales with the load between this and --processors-max. Default: fixed at the
    /// maximum
    #[arg(long, value_name = "N")]
    processors_min: Option<f64>,
    /// Seconds without clients after which the engine pauses: it releases the volume, memory and connections, and resumes for the
    /// next client. Default: never
    #[arg(long, value_name = "S")]
    pause_after_s: Option<u64>,
    /// Grace period in seconds at shutdown for running statements and, on a replica, open transactions. Default 5
    #[arg(long, value_name = "S")]
    drain_s: Option<u64>,
    /// Most change log that one logical replication slot can retain. A slot that exceeds it is lost. Default 16 GiB
    #[arg(long, value_name = "BYTES")]
    slot_bytes_max: Option<u64>,
    /// Seconds for which the writer retains row versions for a snapshot on a replica. An older snapshot fails
    /// with 40001; 0 means no limit. Default 86400
    #[arg(long, value_name = "S")]
    replica_snapshot_age_s: Option<u64>,
    /// File that lists the cached pages, written every few seconds and used to prewarm the cache after a restart. Default: a file
    /// in --temp-dir named after the instance. An empty value disables prewarming
    #[arg(long, value_name = "FILE", value_parser = OsStringValueParser::new().map(PathBuf::from))]
    cache_list: Option<PathBuf>,
    /// Pages of 8 KiB per protection group, used only when the volume is created. Default 1310720 (10 GiB), as in the Aurora
    /// paper; tests use less to exercise volume growth
    #[arg(long, value_name = "PAGES")]
    pages_per_pg: Option<u64>,
    /// Segment layout, fixed when the volume is created: "full" (the default), six segments with log and pages; or "full-tail",
    /// three full and three log-only segments. A value that differs from an existing volume's is refused
    #[arg(long, value_name = "KIND")]
    segments: Option<SegmentLayout>,
    /// Create the volume on encrypted storage nodes and keep all its copies there; refuse to open an unencrypted volume. Default:
    /// use any nodes
    #[arg(long)]
    encrypted: bool,
    /// The storage nodes' archive, for time-travel queries (sextant.as_of): a folder, or an s3://, gs:// or az:// URL with bucket
    /// and path; credentials come from the environment. Default: none, which disables time travel
    #[arg(long, value_name = "URL")]
    archive: Option<String>,
    /// Directory for temporary tables, and for sorts and hashes that exceed work_mem. A local disk is suitable, because the files last
    /// only as long as the process. Default: TMPDIR, else /tmp
    #[arg(long, value_name = "DIR")]
    temp_dir: Option<PathBuf>,
    /// Log statements that take at least this many milliseconds, with a breakdown of their time; 0 logs all. Default: off. A
    /// session can override it with SET log_min_duration_statement
    #[arg(long, value_name = "MS")]
    log_min_duration_ms: Option<u64>,
    /// Default of a setting for all sessions, such as work_mem=64MB; repeat for each (a list in the file). ALTER SYSTEM overrides it.
    /// Default: none
    #[arg(long, value_name = "NAME=VALUE")]
    set: Vec<String>,
    /// Value that SHOW reports for a setting of the server, such as the port=5432 of a router; repeat for each (a list in the file).
    /// It has no other effect. Default: none
    #[arg(long, value_name = "NAME=VALUE")]
    report: Vec<String>,
    /// File in which ALTER SYSTEM stores the settings of the server, for `sextant serve`. Default: none, so they are refused
    #[arg(long, value_name = "FILE")]
    auto_conf_file: Option<PathBuf>,
    /// Maximum number of concurrent SQL sessions. Default 1000; beyond that, a connection pooler is faster
    #[arg(long, value_name = "SESSIONS")]
    connections_max: Option<usize>,
    /// Sessions out of --connections-max that are reserved for superusers, so that a full server can still be inspected. Default 3
    #[arg(long, value_name = "SESSIONS")]
    superuser_reserved_connections: Option<usize>,
    /// Client authentication rules in the format of PostgreSQL's pg_hba.conf; reloaded on SIGHUP. Default: none, so every client
    /// connects as a superuser until a superuser has a password; after that, all clients need a password
    #[arg(long, value_name = "FILE")]
    hba_file: Option<PathBuf>,
    /// User name maps for the rules with the option "map", in the format of PostgreSQL's pg_ident.conf; reloaded with the rules.
    /// Default: pg_ident.conf in the folder of --hba-file
    #[arg(long, value_name = "FILE")]
    ident_file: Option<PathBuf>,
    /// File whose first line is the initial password of the superuser "postgres". Used only while no superuser has a password.
    /// Default: the environment variable SEXTANT_SUPERUSER_PASSWORD, if set
    #[arg(long, value_name = "FILE")]
    superuser_password_file: Option<PathBuf>,
    /// Seconds allowed for a client to authenticate. Default 60
    #[arg(long, value_name = "S")]
    authentication_timeout_s: Option<u64>,
    /// Network of routers or proxies trusted to report client addresses by the PROXY protocol, version 2, such as "10.0.3.0/24";
    /// repeat for each network (a list in the file). Default: none
    #[arg(long, value_name = "NETWORK", value_delimiter = ',')]
    proxy_protocol_networks: Vec<Network>,
    /// Statements recorded in the audit log: "role" (roles, privileges, ownership, policies, role settings), "ddl" (all other
    /// catalog changes), "role,ddl" or "none". Default "role". Failed logins are always recorded
    #[arg(long, value_name = "CLASSES")]
    audit: Option<AuditClasses>,
    /// Server certificate and intermediate certificates for client TLS, in PEM. Reloaded when the file changes and on SIGHUP.
    /// Default: none, which disables TLS
    #[arg(long, value_name = "FILE")]
    ssl_cert_file: Option<PathBuf>,
    /// Private key of the server certificate, in PEM without a passphrase
    #[arg(long, value_name = "FILE")]
    ssl_key_file: Option<PathBuf>,
    /// Certificate authorities trusted for client certificates, in PEM; used by the `cert` and `clientcert` rules. Default: none
    #[arg(long, value_name = "FILE")]
    ssl_ca_file: Option<PathBuf>,
    /// Certificate revocation lists for client certificates, in PEM. Default: none
    #[arg(long, value_name = "FILE")]
    ssl_crl_file: Option<PathBuf>,
    /// Maximum size of a client message in bytes, which limits the memory that one connection can claim. Default 67108864 (64 MiB)
    #[arg(long, value_name = "BYTES")]
    message_bytes_max: Option<usize>,
    #[command(flatten)]
    #[serde(skip)]
    tls: Tls,
    #[command(flatten)]
    #[serde(skip)]
    archive_keys: ArchiveKeyFlags,
}

impl Options {
    fn further(&self) -> Result<EngineOptions, RoleError> {
        let file: Options = from_file(self.config.path())?;
        let mut options = EngineOptions::default();
        options.must_exist = self.must_exist || file.must_exist;
        let version = self.postgres_version.or(file.postgres_version).map(|number| number.to_string());
        let version = version
            .or_else(|| std::env::var(crate::volume::VERSION_VARIABLE).ok().filter(|text| !text.is_empty()));
        options.postgres_version = version
            .map(|text| {
                crate::volume::parse_version(&text)
                    .map_err(|why| RoleError::Wrong(format!("postgres_version: {why}")))
            })
            .transpose()?;
        options.unix_socket = self.unix_socket.clone().or(file.unix_socket);
        options.ident_file = self.ident_file.clone().or(file.ident_file);
        options.auto_conf_file = self.auto_conf_file.clone().or(file.auto_conf_file);
        let split = |key: &str, entries: [&Vec<String>; 2]| {
            let pair = |entry: &String| match entry.split_once('=') {
                Some((name, value)) => Ok((name.to_owned(), value.to_owned())),
                None => Err(RoleError::Wrong(format!("{key}: \"{entry}\" is not of the form NAME=VALUE"))),
            };
            entries.into_iter().flatten().map(pair).collect::<Result<_, _>>()
        };
        options.session_defaults = split("set", [&file.set, &self.set])?;
        options.reported_settings = split("report", [&file.report, &self.report])?;
        Ok(options)
    }

    /// Makes the checks of a start, except for those that depend on the host's files and resources.
    pub(super) fn check_values(mut self) -> Result<(), RoleError> {
        (self.superuser_password_file, self.local_cache_dir) = (None, None);
        self.temp_dir = Some(PathBuf::from("/"));
        self.cache_bytes = self.cache_bytes.or(Some(self.cache_bytes_min.unwrap_or(0).max(1 << 30)));
        self.connections_max = Some(self.connections_max.unwrap_or(1).min(1));
        self.further()?.check(&self.resolve()?).map_err(RoleError::Wrong)
    }

    pub(super) fn resolve(self) -> Result<EngineConfig, RoleError> {
        let file: Options = from_file(self.config.path())?;
        let cache_default =
            if self.endpoint.is_some() || file.endpoint.is_some() { ENDPOINT_CACHE } else { ENGINE_CACHE };
        let cache_bytes_min = self.cache_bytes_min.or(file.cache_bytes_min);
        let defaults = EngineConfig::new(
            address(self.listen, file.listen, "listen")?,
            self.http.resolve(&file.http)?,
            self.meta.resolve(&file.meta)?,
            required(self.endpoint.or(file.endpoint).or(self.instance).or(file.instance), "instance")?,
        );
        Ok(EngineConfig {
            http_token: token(self.http_token, file.http_token)?,
            advertise: self.advertise.or(file.advertise),
            advertise_http: self.advertise_http.or(file.advertise_http).map(|address| address.to_string()),
            tier: self.tier.or(file.tier).unwrap_or(defaults.tier),
            volume: self.volume.or(file.volume).unwrap_or(defaults.volume),
            database: self.database.or(file.database),
            cache_bytes: self
                .cache_bytes
                .or(file.cache_bytes)
                .unwrap_or_else(|| cache_default.choose().max(cache_bytes_min.unwrap_or(0))),
            cache_bytes_min,
            local_cache_bytes: self
                .local_cache_bytes
                .or(file.local_cache_bytes)
                .unwrap_or(defaults.local_cache_bytes),
            local_cache_dir: self.local_cache_dir.or(file.local_cache_dir),
            az: self.az.or(file.az).map(AzId),
            memory_bytes_max: self.memory_bytes_max.or(file.memory_bytes_max),
            processors_max: self.processors_max.or(file.processors_max),
            processors_min: self.processors_min.or(file.processors_min),
            pause_after_s: self.pause_after_s.or(file.pause_after_s),
            drain_s: self.drain_s.or(file.drain_s).unwrap_or(defaults.drain_s),
            slot_bytes_max: self.slot_bytes_max.or(file.slot_bytes_max).unwrap_or(defaults.slot_bytes_max),
            replica_snapshot_age_s: self
                .replica_snapshot_age_s
                .or(file.replica_snapshot_age_s)
                .unwrap_or(defaults.replica_snapshot_age_s),
            cache_list: self.cache_list.or(file.cache_list),
            pages_per_pg: self.pages_per_pg.or(file.pages_per_pg).unwrap_or(defaults.pages_per_pg),
            segments: self.segments.or(file.segments),
            encrypted: self.encrypted || file.encrypted,
            archive: self.archive.or(file.archive),
            log_min_duration_ms: self.log_min_duration_ms.or(file.log_min_duration_ms),
            temp_dir: self.temp_dir.or(file.temp_dir).unwrap_or(defaults.temp_dir),
            connections_max: sessions_within(
                self.connections_max.or(file.connections_max).unwrap_or(defaults.connections_max),
                open_files::limit(),
                FILES_BESIDE_SESSIONS + FILES_PER_PROCESSOR * processors() as u64,
                1,
            ),
            superuser_reserved_connections: self
                .superuser_reserved_connections
                .or(file.superuser_reserved_connections)
                .unwrap_or(defaults.superuser_reserved_connections),
            hba_file: self.hba_file.or(file.hba_file),
            superuser_password: password::initial_verifier(
                self.superuser_password_file.or(file.superuser_password_file).as_deref(),
            )?,
            authentication_timeout_s: self
                .authentication_timeout_s
                .or(file.authentication_timeout_s)
                .unwrap_or(defaults.authentication_timeout_s),
            proxy_protocol_networks: list(self.proxy_protocol_networks, file.proxy_protocol_networks),
            audit: self.audit.or(file.audit).unwrap_or(defaults.audit),
            ssl_cert_file: self.ssl_cert_file.or(file.ssl_cert_file),
            ssl_key_file: self.ssl_key_file.or(file.ssl_key_file),
            ssl_ca_file: self.ssl_ca_file.or(file.ssl_ca_file),
            ssl_crl_file: self.ssl_crl_file.or(file.ssl_crl_file),
            message_bytes_max: self
                .message_bytes_max
                .or(file.message_bytes_max)
                .unwrap_or(defaults.message_bytes_max),
            ..defaults
        })
    }
}

/// File descriptors reserved for storage nodes, metadata, connecting clients and temporary files.
const FILES_BESIDE_SESSIONS: u64 = 176;
/// Each processor has two threads for sessions, and the runtime of each thread holds four file descriptors.
const FILES_PER_PROCESSOR: u64 = 8;

fn processors() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

/// Fails if a file or folder that the engine needs is missing.
fn check_paths(config: &EngineConfig) -> Result<(), RoleError> {
    let paths = [
        ("temp_dir", Some(&config.temp_dir)),
        ("local_cache_dir", config.local_cache_dir.as_ref()),
        ("hba_file", config.hba_file.as_ref()),
        ("ssl_cert_file", config.ssl_cert_file.as_ref()),
        ("ssl_key_file", config.ssl_key_file.as_ref()),
        ("ssl_ca_file", config.ssl_ca_file.as_ref()),
        ("ssl_crl_file", config.ssl_crl_file.as_ref()),
    ];
    paths.into_iter().try_for_each(|(key, path)| path.map_or(Ok(()), |path| present(path, key)))
}

/// Serves until SIGINT or SIGTERM, or until another writer has taken the volume.
pub(crate) async fn run(options: Options) -> Result<(), RoleError> {
    options.tls.start(options.config.path())?;
    options.archive_keys.to_keys().start(options.config.path()).await?;
    let file = options.config.clone();
    let mut further = options.further()?;
    let is_endpoint = options.endpoint.is_some() || from_file::<Options>(file.path())?.endpoint.is_some();
    let mut config = options.resolve()?;
    check_paths(&config)?;
    if is_endpoint {
        if !endpoint::configure(&mut config).await? {
            tracing::info!(instance = config.instance, "no endpoint needs this engine any more");
            return Ok(());
        }
        further.must_exist = true;
        further.job_gate =
            JobGate::of_volume(MetaClient::new(config.meta.clone()), &config.volume).await?.map(Arc::new);
        // The configured password may be that of the parent, which the job keeps out of the branch.
        config.superuser_password.take_if(|_| further.job_gate.is_some());
    }
    super::huge_pages::disable_if_wasteful(processors(), config.cache_bytes as u64);
    let used = [
        ("advertise", config.advertised_address().into()),
        ("advertise_http", config.advertised_http_address().into()),
        ("audit", (config.audit == AuditClasses::default()).then_some("role").into()),
        ("authentication_timeout_s", config.authentication_timeout_s.into()),
        ("cache_bytes", config.cache_bytes.into()),
        ("connections_max", config.connections_max.into()),
        ("drain_s", config.drain_s.into()),
        ("local_cache_bytes", config.local_cache_bytes.into()),
        ("message_bytes_max", config.message_bytes_max.into()),
        ("pages_per_pg", config.pages_per_pg.into()),
        ("replica_snapshot_age_s", config.replica_snapshot_age_s.into()),
        ("slot_bytes_max", config.slot_bytes_max.into()),
        ("superuser_reserved_connections", config.superuser_reserved_connections.into()),
        ("temp_dir", config.temp_dir.to_string_lossy().into()),
        ("tier", config.tier.into()),
        ("volume", config.volume.clone().into()),
    ];
    settings::publish("engine", file.path(), used, config.http_token.clone());
    // SIGHUP does not stop the engine: it reloads the authentication and TLS files.
    Ok(sextant_engine::run_with_options(config, further, shutdown::wait_for_signal()).await?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn flags_over_file_over_defaults() {
        let dir = tempfile::tempdir().expect("tempdir");
        let path = dir.path().join("engine.toml");
        let text = "listen = \"127.0.0.1:1\"\nhttp = \"127.0.0.1:2\"\nmeta = [\"127.0.0.1:3\"]\ncache_bytes = 8388608\n\
            temp_dir = \"/file\"\n";
        std::fs::write(&path, text).expect("write");
        let options = || Options { config: ConfigFile { config: Some(path.clone()) }, ..Options::default() };
        let error = options().resolve().expect_err("no name").to_string();
        assert!(error.contains("--instance"), "{error}");
        let named = Options {
            instance: Some("a".into()),
            temp_dir: Some("/flag".into()),
            meta: MetaAddresses { meta: vec!["127.0.0.1:9".parse().expect("address")] },
            ..options()
        };
        let config = named.resolve().expect("complete");
        assert_eq!((config.cache_bytes, config.volume.as_str()), (8 << 20, "main"));
        assert_eq!(config.meta[0].port(), 9);
        assert_eq!(config.temp_dir, PathBuf::from("/flag"));
        let named = Options { instance: Some("a".into()), ..options() };
        assert_eq!(named.resolve().expect("complete").temp_dir, PathBuf::from("/file"));
    }
}
