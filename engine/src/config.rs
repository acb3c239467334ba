//! The configuration of an engine process. A key that is not here is refused.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use serde::Deserialize;
use sextant_meta::promotion::{TIER_DEFAULT, TIER_MAX};
use sextant_redo::{Geometry, Segments};
use sextant_values::password::Verifier;
use sextant_volume::Candidacy;

use crate::audit::classes::Classes;
use crate::door;
use crate::door::rules::Network;
use crate::server::Limits;

/// What `sextant engine` needs to know.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EngineConfig {
    /// Where SQL clients connect. No default: two engines on a machine need two.
    pub listen: SocketAddr,
    /// Where `/metrics` and `/health` answer. No default, for the same reason.
    pub http: SocketAddr,
    /// What a client that is not on this host must know to see running statements at `/activity`. Default: none, and nobody
    /// else sees them.
    #[serde(default)]
    pub http_token: Option<String>,
    /// `host:port` at which clients reach `listen` from elsewhere; the metadata service tells it to whoever looks for
    /// the writer. Default: `listen`, which is right on one machine.
    #[serde(default)]
    pub advertise: Option<String>,
    /// `host:port` at which others reach `http`. Default: `http`, on the host of `advertise` where it is on all addresses.
    #[serde(default)]
    pub advertise_http: Option<String>,
    /// The volume to open. Default `main`, the one that `sextant dev` makes.
    #[serde(default = "default_volume")]
    pub volume: String,
    /// The metadata processes, any or all of them: the leader is found through whichever answers. No default.
    pub meta: Vec<SocketAddr>,
    /// This engine's name as holder of the writer lease. An engine that comes back under the same name does not wait for
    /// its own old lease to lapse. No default: two engines of one name would take the lease from each other for ever.
    pub instance: String,
    /// Promotion tier, 0 to 15: of the engines that wait for the volume, one of the lowest tier gets it next. Default 1, so that
    /// there is room for one that is preferred.
    #[serde(default = "default_tier")]
    pub tier: u8,
    /// Name of the volume's database, for a volume that has another or none. Default: as it is, `postgres` in a new one.
    #[serde(default)]
    pub database: Option<String>,
    /// Page cache, in bytes. Default 256 MiB: enough to show what it does, small enough for a laptop with six storage
    /// nodes beside it.
    #[serde(default = "default_cache_bytes")]
    pub cache_bytes: usize,
    /// The page cache is as large as the load wants it, between this and `cache_bytes`. Default: always `cache_bytes`.
    #[serde(default)]
    pub cache_bytes_min: Option<usize>,
    /// Processors that sessions may use at the most. Default: all of the machine.
    #[serde(default)]
    pub processors_max: Option<f64>,
    /// Sessions may use as many processors as the load wants, between this and `processors_max`. Default: always the most.
    #[serde(default)]
    pub processors_min: Option<f64>,
    /// After so many seconds without a client the engine rests: it gives memory, connections and the volume back, and keeps its port.
    /// Default: never.
    #[serde(default)]
    pub pause_after_s: Option<u64>,
    /// Seconds that statements may go on when the engine is asked to stop, on a replica transactions, too. Default 5.
    #[serde(default = "default_drain_s")]
    pub drain_s: u64,
    /// Where the numbers of the cached pages are kept, from which the cache is warm again after a restart. Default: a file named after
    /// the instance in `temp_dir`. Empty: nowhere, and the cache begins empty.
    #[serde(default)]
    pub cache_list: Option<PathBuf>,
    /// Pages (8 KiB) of a protection group, used only when the volume is made. Default 1,310,720, the 10 GB of the
    /// paper; tests take less to see a volume grow.
    #[serde(default = "default_pages_per_pg")]
    pub pages_per_pg: u64,
    /// What the volume's segments are: `full` (six full ones, the default when it is made) or `full-tail` (three full ones and
    /// three tails). Chosen when the volume is made; another choice for one that exists is refused.
    #[serde(default)]
    pub segments: Option<Segments>,
    /// Refuse to start if there is no volume of that name, instead of creating an empty one.
    #[serde(default)]
    pub must_exist: bool,
    /// The volume's copies lie on storage nodes alone that encrypt their disks. One that exists and is not so is refused.
    #[serde(default)]
    pub encrypted: bool,
    /// The archive of the storage nodes, for sessions that look back (`sextant.as_of`). Default: none, and they cannot.
    #[serde(default)]
    pub archive: Option<String>,
    /// Where sorts and hashes that exceed `work_mem` write. Default: the system's directory for temporary files. Its files
    /// have no names and go with the statement; a local disk, for it need not outlive anything.
    #[serde(default = "std::env::temp_dir")]
    pub temp_dir: PathBuf,
    /// SQL sessions at a time. Default 1000: a session costs some 20 KiB, and a pool in front of more is faster.
    #[serde(default = "default_connections_max")]
    pub connections_max: usize,
    /// Statements that take so many milliseconds are logged, with where their time went: the default of a session's
    /// `log_min_duration_statement`. Default: none are.
    #[serde(default)]
    pub log_min_duration_ms: Option<u64>,
    /// Of these, how many only superusers get. Default 3.
    #[serde(default = "default_reserved")]
    pub superuser_reserved_connections: usize,
    /// Who may come from where, as in PostgreSQL's pg_hba.conf. Default: none, and everybody is let in until a superuser has a
    /// password.
    #[serde(default)]
    pub hba_file: Option<PathBuf>,
    /// The certificate for clients, in PEM, with `ssl_key_file`. Default: none, and no TLS.
    #[serde(default)]
    pub ssl_cert_file: Option<PathBuf>,
    /// Its key.
    #[serde(default)]
    pub ssl_key_file: Option<PathBuf>,
    /// Authorities that clients' certificates may come from. Default: none, and clients need no certificate.
    #[serde(default)]
    pub ssl_ca_file: Option<PathBuf>,
    /// Certificates of theirs that were revoked.
    #[serde(default)]
    pub ssl_crl_file: Option<PathBuf>,
    /// What the first superuser gets when no superuser has a password.
    #[serde(skip)]
    pub superuser_password: Option<Verifier>,
    /// Seconds that a client has to log in. Default 60.
    #[serde(default = "default_login_s")]
    pub authentication_timeout_s: u64,
    /// Networks of proxies that say by the PROXY protocol, version 2, whom they speak for. Default: none, and nobody is believed.
    #[serde(default)]
    pub proxy_protocol_networks: Vec<Network>,
    /// Which statements the audit trail is told of: see [`Classes`]. Default: those about roles, rights and settings.
    #[serde(default)]
    pub audit: Classes,
    /// Longest message of a client, in bytes. Default 64 MiB: above any reasonable statement or COPY chunk; it bounds what
    /// one connection can make the engine hold.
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
    /// A configuration with every default, for what has none.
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
            database: None,
            cache_bytes: default_cache_bytes(),
            cache_bytes_min: None,
            processors_max: None,
            processors_min: None,
            pause_after_s: None,
            drain_s: default_drain_s(),
            cache_list: None,
            pages_per_pg: default_pages_per_pg(),
            segments: None,
            must_exist: false,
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
            audit: Classes::default(),
            message_bytes_max: default_message_bytes_max(),
        }
    }

    /// Where clients reach this engine.
    #[must_use]
    pub fn advertised(&self) -> String {
        self.advertise.clone().unwrap_or_else(|| self.listen.to_string())
    }

    /// Where others reach /metrics and /health.
    #[must_use]
    pub fn advertised_http(&self) -> String {
        let beside = self.advertise.as_ref().filter(|_| self.http.ip().is_unspecified());
        let host = beside.and_then(|advertised| advertised.rsplit_once(':')).map(|(host, _)| host);
        let told =
            || host.map_or_else(|| self.http.to_string(), |host| format!("{host}:{}", self.http.port()));
        self.advertise_http.clone().unwrap_or_else(told)
    }

    /// Where the numbers of the cached pages are kept, if they are.
    #[must_use]
    pub fn cache_list(&self) -> Option<PathBuf> {
        let in_name = |c: char| if c.is_ascii_alphanumeric() || "-_.".contains(c) { c } else { '_' };
        let name = || format!("sextant-{}.pages", self.instance.chars().map(in_name).collect::<String>());
        let file = self.cache_list.clone().unwrap_or_else(|| self.temp_dir.join(name()));
        (!file.as_os_str().is_empty()).then_some(file)
    }

    /// How this engine stands among others that wait for the volume.
    #[must_use]
    pub fn candidacy(&self) -> Candidacy {
        Candidacy::waiting(self.tier, self.cache_bytes as u64)
    }

    /// The shape of a volume that is made by this engine.
    #[must_use]
    pub fn geometry(&self) -> Geometry {
        Geometry { pages_per_pg: self.pages_per_pg }
    }

    /// What clients may take.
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

    /// Where the door's rules and certificates are.
    #[must_use]
    pub fn door_files(&self) -> door::Files {
        let pair = self.ssl_cert_file.clone().zip(self.ssl_key_file.clone());
        let tls = pair.map(|(certificate, key)| door::tls::Files {
            certificate,
            key,
            authorities: self.ssl_ca_file.clone(),
            revoked: self.ssl_crl_file.clone(),
        });
        door::Files { rules: self.hba_file.clone(), tls }
    }

    /// What the types cannot say; the answer names the key.
    ///
    /// # Errors
    /// A sentence for a person.
    pub fn check(&self) -> Result<(), String> {
        if !self.temp_dir.is_dir() {
            return Err(format!("`temp_dir` is no directory: {}", self.temp_dir.display()));
        }
        if self.meta.is_empty() {
            return Err("`meta` names no metadata process; it needs at least one address".to_owned());
        }
        if self.instance.is_empty() {
            return Err("`instance` is empty; the lease needs a holder's name".to_owned());
        }
        if self.tier > TIER_MAX {
            return Err(format!("`tier` is {}; it is 0, which comes first, to {TIER_MAX}", self.tier));
        }
        if self.database.as_ref().is_some_and(|name| name.is_empty() || name.len() > 63) {
            return Err("`database` must have 1 to 63 bytes".to_owned());
        }
        if self.cache_bytes < 4 << 20 {
            return Err(format!(
                "`cache_bytes` is {}; less than 4 MiB cannot hold what one statement touches",
                self.cache_bytes
            ));
        }
        if self.cache_bytes_min.is_some_and(|min| !(4 << 20..=self.cache_bytes).contains(&min)) {
            return Err(format!(
                "`cache_bytes_min` must be 4 MiB at least and `cache_bytes`, {}, at most",
                self.cache_bytes
            ));
        }
        let most = self.processors_max.unwrap_or(f64::INFINITY);
        if [self.processors_max, self.processors_min].iter().flatten().any(|n| !(0.1..=most).contains(n)) {
            return Err("`processors_min` and `processors_max` are 0.1 at least, and the first is not above the second".to_owned());
        }
        if self.pause_after_s == Some(0) {
            return Err("`pause_after_s` is 0: an engine that rests at once serves nobody. Leave it out for one that never does".to_owned());
        }
        if self.pages_per_pg == 0 || self.connections_max == 0 {
            return Err("`pages_per_pg` and `connections_max` must be above 0".to_owned());
        }
        if self.ssl_cert_file.is_some() != self.ssl_key_file.is_some() {
            return Err(
                "`ssl_cert_file` and `ssl_key_file` belong together: one of them is missing".to_owned()
            );
        }
        if self.ssl_ca_file.is_some() && self.ssl_cert_file.is_none() {
            return Err(
                "`ssl_ca_file` is of use with `ssl_cert_file` alone: there is no TLS without it".to_owned()
            );
        }
        if self.ssl_crl_file.is_some() && self.ssl_ca_file.is_none() {
            return Err("`ssl_crl_file` is of use with `ssl_ca_file` alone".to_owned());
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
        assert_eq!(config.advertised(), "127.0.0.1:1");
        assert_eq!(config.advertised_http(), "127.0.0.1:2");
        let behind = EngineConfig {
            http: ([0, 0, 0, 0], 2).into(),
            advertise: Some("db1.internal:5432".to_owned()),
            ..config.clone()
        };
        assert_eq!(behind.advertised_http(), "db1.internal:2");
        assert_eq!(config.volume, "main");
        let list = |config: &EngineConfig| config.cache_list();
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
