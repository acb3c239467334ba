//! Settings of a storage node. Unknown keys are refused.

use std::net::SocketAddr;
use std::ops::RangeInclusive;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use sextant_node::encryption::KeySource;
use sextant_node::{disk_space, open_files};
use sextant_redo::AzId;

use crate::NodeError;
use crate::node::NodeOptions;

/// The minimum log file size. The largest batch must fit with room to spare.
const LOG_FILE_BYTES_MIN: u64 = 8 << 20;
/// The minimum for `memory_bytes`. With less, the node would spend all its background time materializing pages.
const MEMORY_BYTES_MIN: u64 = 4 << 20;
/// The estimated index memory per record that is not in a page image yet, including its share of the per-page
/// structures. The actual cost ranges from 40 bytes on pages with many records to 190 on pages with one.
const PENDING_RECORD_BYTES: u64 = 96;

/// Append throttling reaches its maximum when the log has grown to this multiple of its budget.
const LOG_BUDGETS_MAX: u64 = 3;
/// File descriptors reserved for everything but clients and log files: a few peers, metadata service, page store, /metrics and
/// the runtime.
const OTHER_FILES: u64 = 64;
/// File descriptors reserved, if the limit allows, for the connections to the peers of a large cluster.
const PEER_FILES: u64 = 256;
/// The same for the archive. Each group that has a turn makes up to 32 requests at once.
const ARCHIVE_FILES: u64 = 32 * crate::history::TURNS_AT_ONCE as u64;
/// The node warns below this many connections: those of 16 engines with eight read lanes each, and of its peers.
const CONNECTIONS_WANTED: u64 = 16 * 9 + CONNECTIONS_MIN;
/// The node refuses to start if it could accept fewer connections than this.
const CONNECTIONS_MIN: u64 = 32;
/// The default log budget is the size of the disk divided by this, up to [`LOG_BUDGET_DEFAULT_MAX`].
const DISK_PER_LOG_BUDGET: u64 = 256;
const LOG_BUDGET_DEFAULT_MAX: u64 = 32 << 30;
/// The allowed archive retention: 1 to 35 days.
const HISTORY_HOURS: RangeInclusive<u32> = 24..=840;

fn log_file_bytes() -> u64 {
    64 << 20
}

fn log_budget_bytes() -> u64 {
    1 << 30
}

fn memory_bytes() -> u64 {
    128 << 20
}

fn queue_bytes() -> u64 {
    64 << 20
}

fn copy_bytes_per_s() -> u64 {
    64 << 20
}

fn scrub_bytes_per_s() -> u64 {
    16 << 20
}

fn scrub_period_hours() -> u64 {
    7 * 24
}

fn archive_hold_bytes() -> u64 {
    8 << 30
}

fn history_hours() -> u32 {
    7 * 24
}

/// Settings of one storage node.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SegmentConfig {
    /// The data folder. It is created if missing, and belongs permanently to one node of one cluster.
    pub data: PathBuf,
    /// Where engines and peers connect.
    pub listen: SocketAddr,
    /// Where /metrics and /health are served.
    pub http: SocketAddr,
    /// The address advertised to engines and peers. Default: `listen`.
    #[serde(default)]
    pub advertise: Option<SocketAddr>,
    /// The advertised address of /metrics and /health. Default: `http`, with the host of `advertise` if `http` is a wildcard
    /// address.
    #[serde(default)]
    pub advertise_http: Option<SocketAddr>,
    /// The node's availability zone. Each protection group has two copies in each of three zones.
    pub az: AzId,
    /// The label of the node's machine. A group's copies go to different hosts if possible. Default: the
    /// machine's host name.
    #[serde(default)]
    pub host: Option<String>,
    /// The addresses of all members of the metadata service.
    pub meta: Vec<SocketAddr>,
    /// Size of one hot log file in bytes, a multiple of 4096. Default 64 MiB: log space is freed in units of this size, and a new
    /// file is zero-filled in a fraction of a second.
    #[serde(default = "log_file_bytes")]
    pub log_file_bytes: u64,
    /// Hot log size in bytes above which records are materialized into pages, so that the oldest log files can be recycled.
    /// Default 1 GiB: a node that was down for minutes can still fetch the log it missed from its peers.
    #[serde(default = "log_budget_bytes")]
    pub log_budget_bytes: u64,
    /// Memory in bytes for the structures that grow with the data: a quarter caches the newest log (most requested pages were
    /// modified recently), a quarter caches page map blocks, and half indexes records that are not yet in a page image. Default
    /// 128 MiB: six nodes and an engine fit on a laptop. Queued requests and replies use additional memory.
    #[serde(default = "memory_bytes")]
    pub memory_bytes: u64,
    /// Memory in bytes for the pages that statements read. Default: none. `sextant segment` derives both memory settings from the
    /// host instead.
    #[serde(default)]
    pub page_cache_bytes: u64,
    /// Bytes of batches that may wait for the log before appends are rejected with `Overloaded`. Default 64
    /// MiB: a healthy disk never lets the queue grow that long.
    #[serde(default = "queue_bytes")]
    pub queue_bytes: u64,
    /// Bytes per second that a segment may fetch from its peers when it is missing log or pages. Default 64 MiB: 10 GiB are
    /// rebuilt in three minutes, and half of a gigabit link stays free.
    #[serde(default = "copy_bytes_per_s")]
    pub copy_bytes_per_s: u64,
    /// Maximum read rate of scrubbing, in bytes per second. Default 16 MiB, which has little effect on foreground I/O.
    #[serde(default = "scrub_bytes_per_s")]
    pub scrub_bytes_per_s: u64,
    /// Target duration in hours of one scrub pass over all data, if `scrub_bytes_per_s` allows. Default 168, a week: corruption is
    /// found while the other copies are still intact. 0 scrubs continuously at the maximum rate.
    #[serde(default = "scrub_period_hours")]
    pub scrub_period_hours: u64,
    /// File with the key that protects an encrypted data folder. Default: none, and a new folder is not encrypted.
    #[serde(default)]
    pub encryption_key_file: Option<PathBuf>,
    /// Command that prints the encryption key, as an alternative to `encryption_key_file` for use with a key management service.
    #[serde(default)]
    pub encryption_key_command: Option<String>,
    /// Location of the archive for point-in-time recovery: a folder shared by all storage nodes, or an `s3://`, `gs://` or `az://`
    /// URL with bucket and path, with credentials in the environment. Default: none, which disables archiving.
    #[serde(default)]
    pub archive: Option<String>,
    /// Maximum bytes of log to retain only because they are not archived yet. Default 8 GiB: at 2 MiB/s, an archive outage of one
    /// hour leaves no gap. This log is discarded when the disk runs short of space.
    #[serde(default = "archive_hold_bytes")]
    pub archive_hold_bytes: u64,
    /// The point-in-time recovery window in hours, 24 to 840 (35 days). Default 168, a week.
    #[serde(default = "history_hours")]
    pub history_hours: u32,
}

impl SegmentConfig {
    /// Returns the advertised address of /metrics and /health.
    #[must_use]
    pub fn advertised_http(&self) -> SocketAddr {
        let host =
            self.advertise.filter(|_| self.http.ip().is_unspecified()).map_or(self.http.ip(), |at| at.ip());
        self.advertise_http.unwrap_or_else(|| SocketAddr::new(host, self.http.port()))
    }

    /// Returns the configured host label, or else the machine's host name if it has one.
    #[must_use]
    pub fn host_label(&self) -> Option<String> {
        let name = || Some(std::fs::read_to_string("/proc/sys/kernel/hostname").ok()?.trim().to_owned());
        self.host.clone().or_else(name).filter(|label| !label.is_empty())
    }

    /// Settings with all defaults.
    #[must_use]
    pub fn new(data: PathBuf, listen: SocketAddr, http: SocketAddr, az: AzId, meta: Vec<SocketAddr>) -> Self {
        SegmentConfig {
            data,
            listen,
            http,
            advertise: None,
            advertise_http: None,
            az,
            host: None,
            meta,
            log_file_bytes: log_file_bytes(),
            log_budget_bytes: log_budget_bytes(),
            memory_bytes: memory_bytes(),
            page_cache_bytes: 0,
            queue_bytes: queue_bytes(),
            copy_bytes_per_s: copy_bytes_per_s(),
            scrub_bytes_per_s: scrub_bytes_per_s(),
            scrub_period_hours: scrub_period_hours(),
            encryption_key_file: None,
            encryption_key_command: None,
            archive: None,
            archive_hold_bytes: archive_hold_bytes(),
            history_hours: history_hours(),
        }
    }

    /// Returns the log budget that suits the disk of the data folder, in a process with `drives` drives.
    #[must_use]
    pub fn log_budget_for_disk(&self, drives: usize) -> u64 {
        // The folder may not exist yet.
        let data = std::path::absolute(&self.data).unwrap_or_default();
        let disk = data.ancestors().find_map(|dir| disk_space::measure(dir).ok());
        self.log_budget_for(
            disk.map_or(0, |disk| disk.total_bytes),
            open_files::limit() / drives.max(1) as u64,
        )
    }

    fn log_budget_for(&self, disk_bytes: u64, open_files: u64) -> u64 {
        // The log leaves three quarters of the file descriptors to others.
        let by_files = (open_files / 4 / LOG_BUDGETS_MAX).saturating_mul(self.log_file_bytes);
        let budget = (disk_bytes / DISK_PER_LOG_BUDGET).min(by_files);
        budget.clamp(log_budget_bytes(), LOG_BUDGET_DEFAULT_MAX).max(self.log_file_bytes.saturating_mul(2))
    }

    /// Validates the settings.
    pub fn check(&self) -> Result<(), NodeError> {
        let wrong = |what: String| Err(NodeError::Config { what });
        if self.meta.is_empty() {
            return wrong("`meta` is empty: specify the addresses of the metadata service".into());
        }
        if self.copy_bytes_per_s == 0 || self.scrub_bytes_per_s == 0 {
            return wrong("`copy_bytes_per_s` and `scrub_bytes_per_s` must not be 0".into());
        }
        let is_invalid = |host: &str| !(1..=200).contains(&host.len()) || host.contains(char::is_control);
        if self.host.as_deref().is_some_and(is_invalid) {
            return wrong("`host` must have 1 to 200 bytes, and no control characters".into());
        }
        let bytes = self.log_file_bytes;
        if bytes < LOG_FILE_BYTES_MIN || bytes > u64::from(u32::MAX) || !bytes.is_multiple_of(4096) {
            return wrong(format!(
                "`log_file_bytes` is {bytes}; it must be a multiple of 4096 from {LOG_FILE_BYTES_MIN} to 4 GiB"
            ));
        }
        if self.log_budget_bytes < 2 * bytes {
            return wrong(format!(
                "`log_budget_bytes` is {}; it must hold at least two log files of {bytes} bytes",
                self.log_budget_bytes
            ));
        }
        if self.archive.is_some() && self.archive_hold_bytes < bytes {
            return wrong(format!(
                "`archive_hold_bytes` is {}; it must hold at least one log file of {bytes} bytes",
                self.archive_hold_bytes
            ));
        }
        if !HISTORY_HOURS.contains(&self.history_hours) {
            return wrong(format!("`history_hours` is {}; it must be 24 to 840", self.history_hours));
        }
        if self.memory_bytes < MEMORY_BYTES_MIN {
            return wrong(format!(
                "`memory_bytes` is {}; it must be at least {MEMORY_BYTES_MIN}",
                self.memory_bytes
            ));
        }
        self.encryption_key().map(drop)
    }

    /// Returns the source of the data folder's encryption key, or `None` if no key is configured.
    pub(crate) fn encryption_key(&self) -> Result<Option<KeySource>, NodeError> {
        match (&self.encryption_key_file, &self.encryption_key_command) {
            (None, None) => Ok(None),
            (Some(path), None) => Ok(Some(KeySource::File(path.clone()))),
            (None, Some(command)) => Ok(Some(KeySource::Command(command.clone()))),
            (Some(_), Some(_)) => {
                let what =
                    "`encryption_key_file` and `encryption_key_command` are both set; specify only one of them"
                        .into();
                Err(NodeError::Config { what })
            }
        }
    }

    /// Returns how many connections the node can accept under a limit of `open_files` descriptors, after reserving those for its
    /// own files. Fails if too few remain.
    pub(crate) fn connections_max(&self, open_files: u64) -> Result<usize, NodeError> {
        let held = self.archive.as_ref().map_or(0, |_| self.archive_hold_bytes / self.log_file_bytes);
        let log_files = LOG_BUDGETS_MAX * (self.log_budget_bytes / self.log_file_bytes) + held;
        let left = open_files.saturating_sub(log_files + OTHER_FILES);
        if left < CONNECTIONS_MIN {
            let what = format!(
                "`log_budget_bytes` and `log_file_bytes` allow up to {log_files} log files, but the process may open only \
                 {open_files} files and connections: raise its limit (ulimit -Hn, LimitNOFILE), or make log files larger"
            );
            return Err(NodeError::Config { what });
        }
        let outgoing = PEER_FILES + self.archive.as_ref().map_or(0, |_| ARCHIVE_FILES);
        let connections = left - outgoing.min(left.saturating_sub(CONNECTIONS_WANTED) / 2);
        if connections < CONNECTIONS_WANTED {
            tracing::warn!(
                open_files,
                connections,
                "the limit on open files leaves few connections, of which each engine needs up to nine, and \
                 none for bursts of archive requests: raise it (ulimit -Hn, LimitNOFILE)"
            );
        }
        Ok(usize::try_from(connections).unwrap_or(usize::MAX))
    }

    /// Derives the node's runtime options from these settings.
    #[must_use]
    pub fn options(&self) -> NodeOptions {
        NodeOptions {
            log_file_bytes: self.log_file_bytes,
            log_budget_bytes: self.log_budget_bytes,
            log_cache_bytes: self.memory_bytes / 4,
            queue_bytes: self.queue_bytes,
            map_blocks_max: (self.memory_bytes / 4 / crate::core::CACHED_BLOCK_BYTES) as usize,
            pending_records_max: (self.memory_bytes / 2 / PENDING_RECORD_BYTES) as usize,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn config() -> SegmentConfig {
        let addr: SocketAddr = "127.0.0.1:1".parse().expect("address");
        SegmentConfig::new("data".into(), addr, addr, AzId(0), vec![addr])
    }

    #[test]
    fn connections_leave_files_for_the_log() {
        assert_eq!(config().connections_max(1024).expect("enough"), 1024 - 3 * 16 - 64 - 256);
        let archived = SegmentConfig { archive: Some("/archive".into()), ..config() };
        let connections = [272, 1024, 65_536].map(|limit| archived.connections_max(limit).expect("enough"));
        assert_eq!(connections, [32, 480, 65_536 - 3 * 16 - 128 - 64 - 256 - 1024]);
        let large = SegmentConfig { log_budget_bytes: 1 << 40, ..config() };
        let error = large.connections_max(4096).expect_err("49,152 log files").to_string();
        assert!(error.contains("ulimit") && error.contains("log_file_bytes"), "{error}");
        assert!(large.connections_max(1 << 20).is_ok());
    }

    #[test]
    fn the_default_log_budget_follows_the_disk() {
        let gib = [10, 256, 2048, 30_000].map(|disk: u64| config().log_budget_for(disk << 30, 1 << 20) >> 30);
        assert_eq!(gib, [1, 1, 8, 32]);
        let limited = SegmentConfig { log_budget_bytes: config().log_budget_for(1 << 44, 1024), ..config() };
        assert!(limited.connections_max(1024).is_ok_and(|left| left > 400));
    }

    #[test]
    fn nonsense_is_refused_by_name() {
        assert!(config().check().is_ok());
        type Spoil = fn(&mut SegmentConfig);
        let cases: [(&str, Spoil); 9] = [
            ("host", |c| c.host = Some(String::new())),
            ("history_hours", |c| c.history_hours = 12),
            ("archive_hold_bytes", |c| {
                (c.archive, c.archive_hold_bytes) = (Some("/archive".into()), 1 << 20);
            }),
            ("copy_bytes_per_s", |c| c.copy_bytes_per_s = 0),
            ("meta", |c| c.meta.clear()),
            ("log_file_bytes", |c| c.log_file_bytes = 5 << 20),
            ("log_budget_bytes", |c| c.log_budget_bytes = 100 << 20),
            ("memory_bytes", |c| c.memory_bytes = 1 << 20),
            ("encryption_key_command", |c| {
                (c.encryption_key_file, c.encryption_key_command) =
                    (Some("key".into()), Some("cat key".into()));
            }),
        ];
        for (key, spoil) in cases {
            let mut config = config();
            spoil(&mut config);
            let error = config.check().expect_err("nonsense").to_string();
            assert!(error.contains(key), "{error}");
        }
    }
}
