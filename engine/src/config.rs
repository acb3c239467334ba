//! The configuration of an engine process. Unknown keys are rejected.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use serde::Deserialize;
use sextant_meta::promotion::{TIER_DEFAULT, TIER_MAX};
use sextant_redo::{AzId, Geometry, SegmentLayout};
use sextant_values::password::Verifier;
use sextant_volume::Candidacy;

use crate::audit::classes::AuditClasses;
use crate::auth;
use crate::auth::rules::Network;
use crate::local_cache;
use crate::server::Limits;

/// The settings of `sextant engine`.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EngineConfig {
    /// The listen address for SQL clients. No default, because two engines on one machine need different addresses.
    pub listen: SocketAddr,
    /// The listen address for `/metrics` and `/health`. No default, because two engines on one machine need different addresses.
    pub http: SocketAddr,
    /// The bearer token that remote clients need to see running statements at `/activity`. Default: none, so only local clients
    /// see them.
    #[serde(default)]
    pub http_token: Option<String>,
    /// The `host:port` at which remote clients reach `listen`. The metadata service reports it to clients that look up the writer.
    /// Default: `listen`, which is correct on a single machine.
    #[serde(default)]
    pub advertise: Option<String>,
    /// The `host:port` at which other hosts reach `http`. Default: `http`, with the host of `advertise` if `http` listens on all
    /// addresses.
    #[serde(default)]
    pub advertise_http: Option<String>,
    /// The volume to open. Default `main`, which `sextant dev` creates.
    #[serde(default = "default_volume")]
    pub volume: String,
    /// The addresses of some or all metadata processes. The leader is found through any that answers. No default.
    pub meta: Vec<SocketAddr>,
    /// This engine's name as holder of the writer lease. An engine that restarts under the same name does not wait for its old
    /// lease to expire. No default, because two engines with the same name would keep taking the lease from each other.
    pub instance: String,
    /// The promotion tier, 0 to 15. On failover, a waiting engine of the lowest tier becomes the writer. Default 1, which leaves
    /// tier 0 for a preferred engine.
    #[serde(default = "default_tier")]
    pub tier: u8,
    /// The engine's availability zone, whose storage nodes it prefers for page reads. Default: none.
    #[serde(default)]
    pub az: Option<AzId>,
    /// The name of the volume's database. A database with a different name or no name is renamed. Default: unchanged, and
    /// `postgres` in a new volume.
    #[serde(default)]
    pub database: Option<String>,
    /// The page cache size, in bytes. Default 256 MiB, which `sextant engine` replaces with a share of the host's memory.
    #[serde(default = "default_cache_bytes")]
    pub cache_bytes: usize,
    /// The minimum page cache size. The cache scales with the load between this and `cache_bytes`. Default: fixed at
    /// `cache_bytes`.
    #[serde(default)]
    pub cache_bytes_min: Option<usize>,
    /// The size of the second page cache, on the local disk, in bytes. Default 0, which disables it.
    #[serde(default)]
    pub local_cache_bytes: u64,
    /// The directory for the local cache. Default: `temp_dir`.
    #[serde(default)]
    pub local_cache_dir: Option<PathBuf>,
    /// The limit on the memory beside the page cache, in bytes. Statements that would exceed it fail. Default: 60 % of what the page
    /// cache leaves of the host's or the cgroup's memory.
    #[serde(default)]
    pub memory_bytes_max: Option<usize>,
    /// The maximum number of processors that sessions may use. Default: all of the machine's.
    #[serde(default)]
    pub processors_max: Option<f64>,
    /// The minimum processor allowance. The allowance scales with the load between this and `processors_max`. Default: fixed at
    /// the maximum.
    #[serde(default)]
    pub processors_min: Option<f64>,
    /// Seconds without a client after which the engine pauses. It then releases its memory, connections and volume, but keeps
    /// listening on its port. Default: never.
    #[serde(default)]
    pub pause_after_s: Option<u64>,
    /// Seconds that running statements (on a replica, also open transactions) get to finish at shutdown. Default 5.
    #[serde(default = "default_drain_s")]
    pub drain_s: u64,
    /// The most change log that one replication slot can retain before it is lost, in bytes. Default 16 GiB.
    #[serde(default = "default_slot_bytes_max")]
    pub slot_bytes_max: u64,
    /// Seconds for which this engine, as the writer, retains row versions for a snapshot on a replica. 0 means no
    /// limit. Default: one day.
    #[serde(default = "default_replica_snapshot_age_s")]
    pub replica_snapshot_age_s: u64,
    /// The file that lists the cached pages, used to prewarm the cache after a restart. Default: a file in `temp_dir` named after
    /// the instance. An empty path disables prewarming.
    #[serde(default)]
    pub cache_list: Option<PathBuf>,
    /// The number of 8 KiB pages per protection group, used only when the volume is created. Default 1,310,720, which is the
    /// Aurora paper's 10 GB. Tests use less to exercise volume growth.
    #[serde(default = "default_pages_per_pg")]
    pub pages_per_pg: u64,
    /// The volume's segment layout: `full` (six full segments, the default for a new volume) or `full-tail` (three full and three
    /// tail segments). It is fixed when the volume is created, and a different value for an existing volume is rejected.
    #[serde(default)]
    pub segments: Option<SegmentLayout>,
    /// Place the volume's segments only on storage nodes that encrypt their disks. An existing volume without this property is
    /// rejected.
    #[serde(default)]
    pub encrypted: bool,
    /// The storage nodes' archive, needed for time travel queries (`sextant.as_of`). Default: none, which disables them.
    #[serde(default)]
    pub archive: Option<String>,
    /// The directory to which temporary tables, sorts and hashes spill. Default: the system's temporary directory. The
    /// files are anonymous and never outlive the process, so a local disk is enough.
    #[serde(default = "std::env::temp_dir")]
    pub temp_dir: PathBuf,
    /// The maximum number of concurrent SQL sessions. Default 1000. A session costs about 20 KiB, and beyond that number a
    /// connection pool is faster.
    #[serde(default = "default_connections_max")]
    pub connections_max: usize,
    /// Log statements that take at least this many milliseconds, with a breakdown of their time. It is the default for a session's
    /// `log_min_duration_statement`. Default: off.
    #[serde(default)]
    pub log_min_duration_ms: Option<u64>,
    /// The number of connections out of `connections_max` that are reserved for superusers. Default 3.
    #[serde(default = "default_reserved")]
    pub superuser_reserved_connections: usize,
    /// The client authentication rules, in the format of PostgreSQL's pg_hba.conf. Default: none, so every client is accepted
    /// until a superuser has a password.
    #[serde(default)]
    pub hba_file: Option<PathBuf>,
    /// The server's TLS certificate for SQL clients, in PEM. Requires `ssl_key_file`. Default: none, which disables TLS.
    #[serde(default)]
    pub ssl_cert_file: Option<PathBuf>,
    /// The private key for `ssl_cert_file`.
    #[serde(default)]
    pub ssl_key_file: Option<PathBuf>,
    /// The certificate authorities trusted for client certificates. Default: none, and clients need no certificate.
    #[serde(default)]
    pub ssl_ca_file: Option<PathBuf>,
    /// The certificate revocation list for client certificates.
    #[serde(default)]
    pub ssl_crl_file: Option<PathBuf>,
    /// The password verifier to set for the first superuser if no superuser has a password.
    #[serde(skip)]
    pub superuser_password: Option<Verifier>,
    /// Seconds that a client has to log in. Default 60.
    #[serde(default = "default_login_s")]
    pub authentication_timeout_s: u64,
    /// The networks of trusted proxies, which report the client's address with the PROXY protocol, version 2. Default: none, so no
    /// proxy is trusted.
    #[serde(default)]
    pub proxy_protocol_networks: Vec<Network>,
    /// The statement classes to audit: see [`AuditClasses`]. Default: changes to roles, privileges and settings.
    #[serde(default)]
    pub audit: AuditClasses,
    /// The maximum size of a client message, in bytes, which limits the memory that one connection can hold. Default 64 MiB, more
    /// than any reasonable statement or COPY chunk.
    #[serde(default = "default_message_bytes_max")]
    pub message_bytes_max: usize,
}

fn default_volume() -> String {
    "main".to_owned()
}

fn default_tier() -> u8 {
    TIER_DEFAULT
}

fn default_cache_bytes() -> usize {
    256 << 20
}

fn default_replica_snapshot_age_s() -> u64 {
    24 * 60 * 60
}

fn default_slot_bytes_max() -> u64 {
    sextant_logical::DEFAULT_SLOT_BYTES_MAX
}

fn default_drain_s() -> u64 {
    5
}

fn default_pages_per_pg() -> u64 {
    Geometry::DEFAULT.pages_per_pg
}

fn default_connections_max() -> usize {
    Limits::default().connections_max
}

fn default_reserved() -> usize {
    Limits::default().reserved
}

fn default_login_s() -> u64 {
    Limits::default().login.as_secs()
}

fn default_message_bytes_max() -> usize {
    Limits::default().message_bytes_max
}

impl EngineConfig {
    /// Creates a configuration from the required settings, with defaults for all others.
    #[must_use]
    pub fn new(
        listen: SocketAddr,
        http: SocketAddr,
        meta: Vec<SocketAddr>,
        instance: String,
    ) -> EngineConfig {
        EngineConfig {
            listen,
            http,
            http_token: None,
            log_min_duration_ms: None,
            advertise: None,
            advertise_http: None,
            volume: default_volume(),
            meta,
            instance,
            tier: default_tier(),
            az: None,
            database: None,
            cache_bytes: default_cache_bytes(),
            cache_bytes_min: None,
            local_cache_bytes: 0,
            local_cache_dir: None,
            memory_bytes_max: None,
            processors_max: None,
            processors_min: None,
            pause_after_s: None,
            drain_s: default_drain_s(),
            slot_bytes_max: default_slot_bytes_max(),
            replica_snapshot_age_s: default_replica_snapshot_age_s(),
            cache_list: None,
            pages_per_pg: default_pages_per_pg(),
            segments: None,
            encrypted: false,
            archive: None,
            temp_dir: std::env::temp_dir(),
            connections_max: default_connections_max(),
            superuser_reserved_connections: default_reserved(),
            hba_file: None,
            ssl_cert_file: None,
            ssl_key_file: None,
            ssl_ca_file: None,
            ssl_crl_file: None,
            superuser_password: None,
            authentication_timeout_s: default_login_s(),
            proxy_protocol_networks: Vec::new(),
            audit: AuditClasses::default(),
            message_bytes_max: default_message_bytes_max(),
        }
    }

    /// Returns the `host:port` at which clients reach this engine.
    #[must_use]
    pub fn advertised_address(&self) -> String {
        self.advertise.clone().unwrap_or_else(|| self.listen.to_string())
    }

    /// Returns the `host:port` at which other hosts reach `/metrics` and `/health`.
    #[must_use]
    pub fn advertised_http_address(&self) -> String {
        let beside = self.advertise.as_ref().filter(|_| self.http.ip().is_unspecified());
        let host = beside.and_then(|advertised| advertised.rsplit_once(':')).map(|(host, _)| host);
        let told =
            || host.map_or_else(|| self.http.to_string(), |host| format!("{host}:{}", self.http.port()));
        self.advertise_http.clone().unwrap_or_else(told)
    }

    /// Returns the path of the prewarm file, or `None` if prewarming is disabled.
    #[must_use]
    pub fn prewarm_file_path(&self) -> Option<PathBuf> {
        let in_name = |c: char| if c.is_ascii_alphanumeric() || "-_.".contains(c) { c } else { '_' };
        let name = || format!("sextant-{}.pages", self.instance.chars().map(in_name).collect::<String>());
        let file = self.cache_list.clone().unwrap_or_else(|| self.temp_dir.join(name()));
        (!file.as_os_str().is_empty()).then_some(file)
    }

    /// Returns this engine's promotion priority among the engines that wait for the volume.
    #[must_use]
    pub fn candidacy(&self) -> Candidacy {
        Candidacy::without_writer(self.tier, self.cache_bytes as u64)
    }

    /// Returns the geometry for a volume that this engine creates.
    #[must_use]
    pub fn geometry(&self) -> Geometry {
        Geometry { pages_per_pg: self.pages_per_pg }
    }

    /// Returns the limits on client connections.
    #[must_use]
    pub fn limits(&self) -> Limits {
        Limits {
            connections_max: self.connections_max,
            message_bytes_max: self.message_bytes_max,
            reserved: self.superuser_reserved_connections,
            startup: Duration::from_secs(10),
            login: Duration::from_secs(self.authentication_timeout_s),
            log_min_duration: self.log_min_duration_ms.map(Duration::from_millis),
        }
    }

    /// Returns the paths of the authentication rules and the TLS files.
    #[must_use]
    pub fn auth_file_paths(&self) -> auth::AuthFilePaths {
        let pair = self.ssl_cert_file.clone().zip(self.ssl_key_file.clone());
        let tls = pair.map(|(certificate, key)| auth::tls::TlsFilePaths {
            certificate,
            key,
            authorities: self.ssl_ca_file.clone(),
            revoked: self.ssl_crl_file.clone(),
        });
        auth::AuthFilePaths { rules: self.hba_file.clone(), tls }
    }

    /// Validates the settings beyond what their types enforce.
    ///
    /// # Errors
    /// A message that names the invalid key.
    pub fn check(&self) -> Result<(), String> {
        if !self.temp_dir.is_dir() {
            return Err(format!("`temp_dir` is not a directory: {}", self.temp_dir.display()));
        }
        if self.meta.is_empty() {
            return Err("`meta` is empty; it needs the address of at least one metadata process".to_owned());
        }
        if self.instance.is_empty() {
            return Err("`instance` is empty; the engine needs a name under which to hold the writer lease"
                .to_owned());
        }
        if self.tier > TIER_MAX {
            return Err(format!(
                "`tier` is {}; it must be between 0 (highest priority) and {TIER_MAX}",
                self.tier
            ));
        }
        if self.database.as_ref().is_some_and(|name| name.is_empty() || name.len() > 63) {
            return Err("`database` must be 1 to 63 bytes long".to_owned());
        }
        if self.slot_bytes_max < 1 << 20 {
            return Err(format!("`slot_bytes_max` is {}; it must be at least 1 MiB", self.slot_bytes_max));
        }
        if self.cache_bytes < 4 << 20 {
            return Err(format!(
                "`cache_bytes` is {}; it must be at least 4 MiB to hold the pages that one statement uses",
                self.cache_bytes
            ));
        }
        if self.cache_bytes_min.is_some_and(|min| !(4 << 20..=self.cache_bytes).contains(&min)) {
            return Err(format!(
                "`cache_bytes_min` must be between 4 MiB and `cache_bytes` ({})",
                self.cache_bytes
            ));
        }
        if self.local_cache_bytes != 0 && !local_cache::BYTES.contains(&self.local_cache_bytes) {
            return Err(format!(
                "`local_cache_bytes` is {}; it must be from 16 MiB to 16 TiB, or 0 for no local cache",
                self.local_cache_bytes
            ));
        }
        if let Some(dir) = self.local_cache_dir.as_ref().filter(|dir| !dir.is_dir()) {
            return Err(format!("`local_cache_dir` is not a directory: {}", dir.display()));
        }
        let most = self.processors_max.unwrap_or(f64::INFINITY);
        if [self.processors_max, self.processors_min].iter().flatten().any(|n| !(0.1..=most).contains(n)) {
            return Err("`processors_min` and `processors_max` must be at least 0.1, and the minimum must not exceed the maximum".to_owned());
        }
        if self.pause_after_s == Some(0) {
            return Err(
                "`pause_after_s` is 0: the engine would pause immediately. Omit the key to disable pausing"
                    .to_owned(),
            );
        }
        if self.pages_per_pg == 0 || self.connections_max == 0 {
            return Err("`pages_per_pg` and `connections_max` must be above 0".to_owned());
        }
        if self.ssl_cert_file.is_some() != self.ssl_key_file.is_some() {
            return Err(
                "`ssl_cert_file` and `ssl_key_file` must be set together: one of them is missing".to_owned()
            );
        }
        if self.ssl_ca_file.is_some() && self.ssl_cert_file.is_none() {
            return Err("`ssl_ca_file` requires `ssl_cert_file`, without which TLS is disabled".to_owned());
        }
        if self.ssl_crl_file.is_some() && self.ssl_ca_file.is_none() {
            return Err("`ssl_crl_file` requires `ssl_ca_file`".to_owned());
        }
        if !(1..=600).contains(&self.authentication_timeout_s) {
            return Err("`authentication_timeout_s` must be 1 to 600".to_owned());
        }
        if self.message_bytes_max < 64 << 10 {
            return Err("`message_bytes_max` must be at least 65536".to_owned());
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> Result<EngineConfig, serde_json::Error> {
        serde_json::from_str(text)
    }

    const LEAST: &str =
        r#""listen":"127.0.0.1:1","http":"127.0.0.1:2","meta":["127.0.0.1:3"],"instance":"a""#;

    #[test]
    fn defaults_fill_in_and_unknown_keys_are_refused() {
        let config = parse(&format!("{{{LEAST}}}")).unwrap();
        assert_eq!(config.advertised_address(), "127.0.0.1:1");
        assert_eq!(config.advertised_http_address(), "127.0.0.1:2");
        let behind = EngineConfig {
            http: ([0, 0, 0, 0], 2).into(),
            advertise: Some("db1.internal:5432".to_owned()),
            ..config.clone()
        };
        assert_eq!(behind.advertised_http_address(), "db1.internal:2");
        assert_eq!(config.volume, "main");
        let list = |config: &EngineConfig| config.prewarm_file_path();
        assert_eq!(list(&config), Some(std::env::temp_dir().join("sextant-a.pages")));
        let named = |key: &str| parse(&format!("{{{LEAST},{key}}}")).unwrap();
        let elsewhere = EngineConfig { instance: "../../b c".to_owned(), ..named(r#""temp_dir":"/t""#) };
        assert_eq!(list(&elsewhere), Some("/t/sextant-.._.._b_c.pages".into()));
        assert_eq!(list(&named(r#""cache_list":"/d/list""#)), Some("/d/list".into()));
        assert_eq!(list(&named(r#""cache_list":"""#)), None);
        assert!(config.check().is_ok());
        assert!(parse(&format!("{{{LEAST},\"cachebytes\":1}}")).is_err());
        assert!(parse("{}").is_err());
    }

    #[test]
    fn nonsense_is_named() {
        let mut config = parse(&format!("{{{LEAST}}}")).unwrap();
        config.cache_bytes = 1;
        assert!(config.check().unwrap_err().contains("cache_bytes"));
        config.cache_bytes = 8 << 20;
        config.ssl_cert_file = Some("server.crt".into());
        assert!(config.check().unwrap_err().contains("ssl_key_file"));
        config.ssl_cert_file = None;
        config.tier = 16;
        assert!(config.check().unwrap_err().contains("tier"));
        config.tier = 1;
        config.processors_min = Some(2.0);
        assert!(config.check().is_ok());
        for most in [1.0, f64::NAN] {
            config.processors_max = Some(most);
            assert!(config.check().unwrap_err().contains("processors_min"), "{most}");
        }
        config.processors_max = None;
        config.cache_bytes_min = Some(9 << 20);
        assert!(config.check().unwrap_err().contains("cache_bytes_min"));
    }
}
