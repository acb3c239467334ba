//! `sextant segment`: a storage node.

use std::path::PathBuf;

use clap::Args;
use serde::Deserialize;
use sextant_node::inside::Mode;
use sextant_node::logging::Format;
use sextant_node::{live, shutdown};
use sextant_redo::AzId;
use sextant_segment_store::{SegmentConfig, health};
use tokio::runtime::Builder;

use super::{RoleError, address, from_file, look_up, metadata, required, settings};
use crate::address::Address;
use crate::archive_key::ArchiveKeys;
use crate::tls::Tls;

/// Run one storage node: log and pages of its segments. A cluster has at least six, two in each of three zones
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
    /// Address for engines and other storage nodes. Required
    #[arg(long, value_name = "HOST:PORT")]
    listen: Option<Address>,
    /// Address of /metrics and /health. Required: two processes on a machine need two
    #[arg(long, value_name = "HOST:PORT")]
    http: Option<Address>,
    /// Address that others reach this node at. Default: --listen; another one behind address translation
    #[arg(long, value_name = "HOST:PORT")]
    advertise: Option<Address>,
    /// Address that others reach /metrics and /health at. Default: --http, on the host of --advertise where it listens on 0.0.0.0
    #[arg(long, value_name = "HOST:PORT")]
    advertise_http: Option<Address>,
    /// Data folder; made when missing, refused when another process, role or cluster owns it. Required
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,
    /// Availability zone, a number from 0: the two copies in a zone are the ones lost together. Required
    #[arg(long)]
    az: Option<u16>,
    /// Address of a metadata process; once per member (in the file: a list). Required
    #[arg(long, value_name = "HOST:PORT")]
    meta: Vec<Address>,
    /// Bytes of one file of the hot log, a multiple of 4096. Default 67108864 (64 MiB): space is given back in such steps
    #[arg(long, value_name = "BYTES")]
    log_file_bytes: Option<u64>,
    /// Bytes of hot log above which pages are made from it and its oldest files reused. Default 1073741824 (1 GiB): a node
    /// that was away for minutes finds the log it missed at its peers
    #[arg(long, value_name = "BYTES")]
    log_budget_bytes: Option<u64>,
    /// Bytes of memory for what grows with the data: a quarter each for the newest log and for blocks of the page map, half
    /// for records that are in no page image yet. Default 134217728 (128 MiB); queues and replies come on top
    #[arg(long, value_name = "BYTES")]
    memory_bytes: Option<u64>,
    /// Bytes of batches that may wait for the log before senders are told to slow down. Default 67108864 (64 MiB): far
    /// above what a healthy device lets wait
    #[arg(long, value_name = "BYTES")]
    queue_bytes: Option<u64>,
    /// Bytes a second that a segment takes from its peers when it lacks log or pages. Default 67108864 (64 MiB): 10 GiB are
    /// rebuilt in three minutes, and half of a gigabit link stays free. Log that the writer brings is not counted
    #[arg(long, value_name = "BYTES")]
    copy_bytes_per_s: Option<u64>,
    /// Most bytes a second that scrubbing reads. Default 16777216 (16 MiB): hardly felt by a device that serves
    #[arg(long, value_name = "BYTES")]
    scrub_bytes_per_s: Option<u64>,
    /// Hours in which everything is read again once by scrubbing, if the rate above allows. Default 168 (a week): damage is
    /// found while the other copies are still good
    #[arg(long, value_name = "HOURS")]
    scrub_period_hours: Option<u64>,
    /// File with the key that protects an encrypted data folder: 32 bytes, as `openssl rand -hex 32` prints them. A new folder is
    /// encrypted when there is one; others stay as they are. Default: none
    #[arg(long, value_name = "FILE")]
    encryption_key_file: Option<PathBuf>,
    /// Command that prints this key instead, for a key management service. A shell runs it once at the start, for 30 seconds at
    /// most; what it prints is not logged
    #[arg(long, value_name = "COMMAND")]
    encryption_key_command: Option<String>,
    /// Where the history of the volumes is kept: a folder that all storage nodes see, or s3://, gs:// or az:// with bucket and
    /// path, and credentials in the environment. Default: none, and there is no history
    #[arg(long, value_name = "URL")]
    archive: Option<String>,
    /// Bytes of log that may be kept only because the archive lacks them. Default 8589934592 (8 GiB): an archive that was away
    /// for an hour leaves no gap at 2 MiB a second. They go when the device is short of space
    #[arg(long, value_name = "BYTES")]
    archive_hold_bytes: Option<u64>,
    /// Hours for which every second of the past is kept in the archive, 24 to 840 (35 days). Default 168 (a week)
    #[arg(long, value_name = "HOURS")]
    history_hours: Option<u32>,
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
    pub(super) fn resolve(self) -> Result<SegmentConfig, RoleError> {
        let file: Options = from_file(self.config.as_deref())?;
        let advertise = self.advertise.or(file.advertise);
        let advertise_http = self.advertise_http.or(file.advertise_http);
        let defaults = SegmentConfig::new(
            required(self.data.or(file.data), "data")?,
            address(self.listen, file.listen, "listen")?,
            address(self.http, file.http, "http")?,
            AzId(required(self.az.or(file.az), "az")?),
            metadata(self.meta, file.meta)?,
        );
        Ok(SegmentConfig {
            advertise: advertise.map(|address| look_up(&address, "advertise")).transpose()?,
            advertise_http: advertise_http.map(|address| look_up(&address, "advertise_http")).transpose()?,
            log_file_bytes: self.log_file_bytes.or(file.log_file_bytes).unwrap_or(defaults.log_file_bytes),
            log_budget_bytes: self
                .log_budget_bytes
                .or(file.log_budget_bytes)
                .unwrap_or(defaults.log_budget_bytes),
            memory_bytes: self.memory_bytes.or(file.memory_bytes).unwrap_or(defaults.memory_bytes),
            copy_bytes_per_s: self
                .copy_bytes_per_s
                .or(file.copy_bytes_per_s)
                .unwrap_or(defaults.copy_bytes_per_s),
            scrub_bytes_per_s: self
                .scrub_bytes_per_s
                .or(file.scrub_bytes_per_s)
                .unwrap_or(defaults.scrub_bytes_per_s),
            scrub_period_hours: self
                .scrub_period_hours
                .or(file.scrub_period_hours)
                .unwrap_or(defaults.scrub_period_hours),
            queue_bytes: self.queue_bytes.or(file.queue_bytes).unwrap_or(defaults.queue_bytes),
            encryption_key_file: self.encryption_key_file.or(file.encryption_key_file),
            encryption_key_command: self.encryption_key_command.or(file.encryption_key_command),
            archive: self.archive.or(file.archive),
            archive_hold_bytes: self
                .archive_hold_bytes
                .or(file.archive_hold_bytes)
                .unwrap_or(defaults.archive_hold_bytes),
            history_hours: self.history_hours.or(file.history_hours).unwrap_or(defaults.history_hours),
            ..defaults
        })
    }
}

/// Serves until SIGINT or SIGTERM, on a runtime of its own: a storage node is one thread.
pub(crate) fn run(options: Options) -> Result<(), RoleError> {
    options.tls.start(options.config.as_deref())?;
    let runtime = Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(options.archive_keys.start(options.config.as_deref()))?;
    drop(runtime);
    let file = options.config.clone();
    let config = options.resolve()?;
    // Its structure has the keys of the file.
    let used = serde_json::to_value(&config).and_then(serde_json::from_value).unwrap_or_default();
    settings::publish_all("segment", file.as_deref(), &used, None);
    live::offer_number("copy_bytes_per_s", 1, health::set_copy_rate);
    live::offer_number("scrub_bytes_per_s", 1, health::set_scrub_rate);
    Ok(sextant_segment_store::run(config, shutdown::server_signal())?)
}
