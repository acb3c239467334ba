//! `sextant engine`: SQL over a volume.

use std::path::PathBuf;

use clap::Args;
use clap::builder::{OsStringValueParser, TypedValueParser};
use serde::Deserialize;
use sextant_engine::EngineConfig;
use sextant_engine::audit::classes::Classes;
use sextant_engine::door::rules::Network;
use sextant_node::inside::Mode;
use sextant_node::logging::Format;
use sextant_node::{open_files, shutdown};
use sextant_redo::Segments;

use super::{
    RoleError, address, from_file, list, metadata, password, required, sessions_within, settings, token,
};
use crate::address::Address;
use crate::archive_key::ArchiveKeys;
use crate::tls::Tls;

/// Run one SQL engine over a volume. It keeps no data of its own
#[derive(Debug, Default, Args, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Options {
    /// TOML file with any of the keys below, written with underscores; flags override it
    #[arg(long, value_name = "FILE")]
    #[serde(skip)]
    pub(crate) config: Option<PathBuf>,
    /// Keys of the file that [`crate::logs`] reads. Their flags are every command's.
    #[arg(skip)]
    #[serde(rename = "log")]
    _log: Option<String>,
    #[arg(skip)]
    #[serde(rename = "log_format")]
    _log_format: Option<Format>,
    /// Address for SQL clients. Required: two engines on a machine need two
    #[arg(long, value_name = "HOST:PORT")]
    listen: Option<Address>,
    /// Address of /metrics and /health. Required, for the same reason
    #[arg(long, value_name = "HOST:PORT")]
    http: Option<Address>,
    /// What a client that is not on this host must know to see running statements at /activity. Default: none, and they are
    /// shown on this host alone
    #[arg(long, value_name = "TOKEN")]
    http_token: Option<String>,
    /// Address that clients reach this engine at. Default: --listen; another one behind address translation
    #[arg(long, value_name = "HOST:PORT")]
    advertise: Option<String>,
    /// Address that others reach /metrics and /health at. Default: --http, on the host of --advertise where it listens on 0.0.0.0
    #[arg(long, value_name = "HOST:PORT")]
    advertise_http: Option<Address>,
    /// Address of a metadata process; once per member (in the file: a list). Required
    #[arg(long, value_name = "HOST:PORT")]
    meta: Vec<Address>,
    /// This engine's name as holder of the writer lease. Required: two engines of one name would take the lease from each
    /// other for ever
    #[arg(long, value_name = "NAME")]
    instance: Option<String>,
    /// Promotion tier, 0 to 15: of the engines that wait for the volume, one of the lowest tier gets it next. Default 1, which
    /// leaves room for one that is preferred
    #[arg(long, value_name = "TIER")]
    tier: Option<u8>,
    /// The volume to open; made when there is none of that name. Default "main"
    #[arg(long, value_name = "NAME")]
    volume: Option<String>,
    /// Refuse to start if the volume does not exist: for a clone or a restored volume. Default: an empty one is made
    #[arg(long)]
    must_exist: bool,
    /// Name that the volume's database gets; clients that ask for another one are refused. Default: the name it has, "postgres"
    /// in a new volume. Volumes made by early builds have none and take any until one is given here or by ALTER DATABASE
    #[arg(long, value_name = "NAME")]
    database: Option<String>,
    /// Page cache in bytes. Default 268435456 (256 MiB), small enough for a laptop with six storage nodes beside it
    #[arg(long, value_name = "BYTES")]
    cache_bytes: Option<usize>,
    /// Smallest page cache in bytes: between this and --cache-bytes it is as large as the load wants it, and gives memory back. Default:
    /// always --cache-bytes
    #[arg(long, value_name = "BYTES")]
    cache_bytes_min: Option<usize>,
    /// Processors that sessions may use, such as 1.5. Default: all of the machine
    #[arg(long, value_name = "N")]
    processors_max: Option<f64>,
    /// Fewest processors: between this and --processors-max sessions may use as many as the load wants. Default: always the most
    #[arg(long, value_name = "N")]
    processors_min: Option<f64>,
    /// Seconds without a client after which the engine rests: it gives the volume, memory and connections back, and the next client has
    /// it go on. Default: it never rests
    #[arg(long, value_name = "S")]
    pause_after_s: Option<u64>,
    /// Seconds that statements, and transactions on a replica, may go on when the engine is asked to stop. Default 5
    #[arg(long, value_name = "S")]
    drain_s: Option<u64>,
    /// File with the numbers of the cached pages, written every few seconds: after a restart the engine reads these pages before
    /// clients ask for them. Default: one in --temp-dir that is named after the instance; empty: none, and the
    /// cache begins empty
    #[arg(long, value_name = "FILE", value_parser = OsStringValueParser::new().map(PathBuf::from))]
    cache_list: Option<PathBuf>,
    /// Pages of 8 KiB in a protection group, used only when the volume is made. Default 1310720 (10 GiB), the paper's;
    /// tests take less to see a volume grow
    #[arg(long, value_name = "PAGES")]
    pages_per_pg: Option<u64>,
    /// What the volume's segments are, chosen when it is made: "full", six with log and pages, the default; or "full-tail",
    /// three of them and three with log alone. Another choice for one that exists is refused
    #[arg(long, value_name = "KIND")]
    segments: Option<Segments>,
    /// Make the volume on storage nodes that encrypt their disks, where all its copies stay, and refuse one that is not so. Default:
    /// any nodes
    #[arg(long)]
    encrypted: bool,
    /// The archive of the storage nodes, for sessions that see the database as it was (sextant.as_of): a folder, or s3://, gs:// or
    /// az:// with bucket and path, and credentials in the environment. Default: none, and they cannot
    #[arg(long, value_name = "URL")]
    archive: Option<String>,
    /// Directory of the files in which sorts and hashes that exceed work_mem go on. Default: the system's for temporary files
    /// (TMPDIR, else /tmp); a local disk, for its files end with their statement
    #[arg(long, value_name = "DIR")]
    temp_dir: Option<PathBuf>,
    /// Log statements that take so many milliseconds, with where their time went; 0 logs all. Default: none. A session changes
    /// it for itself: SET log_min_duration_statement
    #[arg(long, value_name = "MS")]
    log_min_duration_ms: Option<u64>,
    /// SQL sessions at a time. Default 1000: for more, a pool in front is faster
    #[arg(long, value_name = "SESSIONS")]
    connections_max: Option<usize>,
    /// Sessions among these that only superusers get, so that one can still look at a full server. Default 3
    #[arg(long, value_name = "SESSIONS")]
    superuser_reserved_connections: Option<usize>,
    /// Who may come from where, and what it has to show: a file like PostgreSQL's pg_hba.conf, read again at SIGHUP. Default:
    /// none; everybody is let in as a superuser until a superuser has a password, and then nobody without one
    #[arg(long, value_name = "FILE")]
    hba_file: Option<PathBuf>,
    /// File with the password that the superuser "postgres" gets at the first start, in its first line. Used only while no
    /// superuser has one. Default: the environment's SEXTANT_SUPERUSER_PASSWORD, if it is set
    #[arg(long, value_name = "FILE")]
    superuser_password_file: Option<PathBuf>,
    /// Seconds that a client has to log in. Default 60
    #[arg(long, value_name = "S")]
    authentication_timeout_s: Option<u64>,
    /// Network of proxies that are believed when they say by the PROXY protocol, version 2, who their clients are: that of the routers,
    /// such as "10.0.3.0/24"; once per network (in the file: a list). Default: none
    #[arg(long, value_name = "NETWORK", value_delimiter = ',')]
    proxy_protocol_networks: Vec<Network>,
    /// Statements that the audit trail is told of: "role" (roles, rights, ownership, policies, settings of roles), "ddl" (all others
    /// that change the catalog), "role,ddl" or "none". Default "role". Failed logins are always told
    #[arg(long, value_name = "CLASSES")]
    audit: Option<Classes>,
    /// Certificate for TLS with clients, in PEM, with those between it and its authority. Read again when it has changed, and at
    /// SIGHUP. Default: none, and no TLS
    #[arg(long, value_name = "FILE")]
    ssl_cert_file: Option<PathBuf>,
    /// Its private key, in PEM without a passphrase
    #[arg(long, value_name = "FILE")]
    ssl_key_file: Option<PathBuf>,
    /// Authorities whose certificates clients may show, in PEM: for the rules `cert` and `clientcert`. Default: none
    #[arg(long, value_name = "FILE")]
    ssl_ca_file: Option<PathBuf>,
    /// Lists of the certificates that these authorities have revoked, in PEM. Default: none
    #[arg(long, value_name = "FILE")]
    ssl_crl_file: Option<PathBuf>,
    /// Longest message of a client in bytes. Default 67108864 (64 MiB): bounds what one connection can make the engine
    /// hold
    #[arg(long, value_name = "BYTES")]
    message_bytes_max: Option<usize>,
    #[command(flatten)]
    #[serde(skip)]
    tls: Tls,
    /// Keys of the file that [`Tls`] reads.
    #[arg(skip)]
    #[serde(rename = "tls_dir")]
    _tls_dir: Option<PathBuf>,
    #[arg(skip)]
    #[serde(rename = "tls_mode")]
    _tls_mode: Option<Mode>,
    #[command(flatten)]
    #[serde(skip)]
    archive_keys: ArchiveKeys,
    /// Keys of the file that [`ArchiveKeys`] reads.
    #[arg(skip)]
    #[serde(rename = "archive_key_file")]
    _archive_key_file: Option<PathBuf>,
    #[arg(skip)]
    #[serde(rename = "archive_key_command")]
    _archive_key_command: Option<String>,
}

impl Options {
    pub(super) fn resolve(self) -> Result<EngineConfig, RoleError> {
        let file: Options = from_file(self.config.as_deref())?;
        let defaults = EngineConfig::new(
            address(self.listen, file.listen, "listen")?,
            address(self.http, file.http, "http")?,
            metadata(self.meta, file.meta)?,
            required(self.instance.or(file.instance), "instance")?,
        );
        Ok(EngineConfig {
            http_token: token(self.http_token, file.http_token)?,
            advertise: self.advertise.or(file.advertise),
            advertise_http: self.advertise_http.or(file.advertise_http).map(|address| address.to_string()),
            tier: self.tier.or(file.tier).unwrap_or(defaults.tier),
            volume: self.volume.or(file.volume).unwrap_or(defaults.volume),
            database: self.database.or(file.database),
            cache_bytes: self.cache_bytes.or(file.cache_bytes).unwrap_or(defaults.cache_bytes),
            cache_bytes_min: self.cache_bytes_min.or(file.cache_bytes_min),
            processors_max: self.processors_max.or(file.processors_max),
            processors_min: self.processors_min.or(file.processors_min),
            pause_after_s: self.pause_after_s.or(file.pause_after_s),
            drain_s: self.drain_s.or(file.drain_s).unwrap_or(defaults.drain_s),
            cache_list: self.cache_list.or(file.cache_list),
            pages_per_pg: self.pages_per_pg.or(file.pages_per_pg).unwrap_or(defaults.pages_per_pg),
            segments: self.segments.or(file.segments),
            must_exist: self.must_exist || file.must_exist,
            encrypted: self.encrypted || file.encrypted,
            archive: self.archive.or(file.archive),
            log_min_duration_ms: self.log_min_duration_ms.or(file.log_min_duration_ms),
            temp_dir: self.temp_dir.or(file.temp_dir).unwrap_or(defaults.temp_dir),
            connections_max: sessions_within(
                self.connections_max.or(file.connections_max).unwrap_or(defaults.connections_max),
                open_files::limit(),
                FILES_BESIDE_SESSIONS,
                1,
            ),
            superuser_reserved_connections: self
                .superuser_reserved_connections
                .or(file.superuser_reserved_connections)
                .unwrap_or(defaults.superuser_reserved_connections),
            hba_file: self.hba_file.or(file.hba_file),
            superuser_password: password::first(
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

/// Files and connections of an engine besides its sessions: storage nodes, metadata, clients that connect, temporary files.
const FILES_BESIDE_SESSIONS: u64 = 192;

/// Serves until SIGINT or SIGTERM, or until another writer has taken the volume.
pub(crate) async fn run(options: Options) -> Result<(), RoleError> {
    options.tls.start(options.config.as_deref())?;
    options.archive_keys.start(options.config.as_deref()).await?;
    let file = options.config.clone();
    let config = options.resolve()?;
    let used = [
        ("advertise", config.advertised().into()),
        ("advertise_http", config.advertised_http().into()),
        ("audit", (config.audit == Classes::default()).then_some("role").into()),
        ("authentication_timeout_s", config.authentication_timeout_s.into()),
        ("cache_bytes", config.cache_bytes.into()),
        ("connections_max", config.connections_max.into()),
        ("drain_s", config.drain_s.into()),
        ("message_bytes_max", config.message_bytes_max.into()),
        ("pages_per_pg", config.pages_per_pg.into()),
        ("superuser_reserved_connections", config.superuser_reserved_connections.into()),
        ("temp_dir", config.temp_dir.to_string_lossy().into()),
        ("tier", config.tier.into()),
        ("volume", config.volume.clone().into()),
    ];
    settings::publish("engine", file.as_deref(), used, config.http_token.clone());
    // SIGHUP is for the door, which reads its files again.
    Ok(sextant_engine::run(config, shutdown::signal()).await?)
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
        let options = || Options { config: Some(path.clone()), ..Options::default() };
        let error = options().resolve().expect_err("no name").to_string();
        assert!(error.contains("--instance"), "{error}");
        let named = Options {
            instance: Some("a".into()),
            temp_dir: Some("/flag".into()),
            meta: vec!["127.0.0.1:9".parse().expect("address")],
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
