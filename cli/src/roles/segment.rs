//! `sextant segment`: a storage node.

use std::path::PathBuf;

use clap::Args;
use serde::Deserialize;
use sextant_node::{live, shutdown};
use sextant_redo::AzId;
use sextant_segment_store::{Drives, SegmentConfig, health};
use tokio::runtime::Builder;

use super::config_file::from_file;
use super::shared_flags::{AdvertisedHttp, ConfigFile, DataFolder, HttpAddress, MetaAddresses};
use super::tls::Tls;
use super::{RoleError, address, list, look_up, required, settings};
use crate::address::Address;
use crate::archive_key_flags::ArchiveKeyFlags;
use crate::memory_defaults::{STORAGE_MEMORY, STORAGE_PAGE_CACHE};

/// Run one storage node: log and pages of its segments. A cluster has at least six, two in each of three zones
#[derive(Debug, Default, Args, Deserialize)]
#[serde(default)]
pub(crate) struct Options {
    #[command(flatten)]
    #[serde(skip)]
    pub(crate) config: ConfigFile,
    /// Address for engines and other storage nodes. Required
    #[arg(long, value_name = "HOST:PORT")]
    listen: Option<Address>,
    #[command(flatten)]
    http: HttpAddress,
    /// Address at which others reach this node; set it behind NAT. Default: --listen
    #[arg(long, value_name = "HOST:PORT")]
    advertise: Option<Address>,
    #[command(flatten)]
    advertise_http: AdvertisedHttp,
    #[command(flatten)]
    data: DataFolder,
    /// Data folder on a further drive; repeat for each (a list in the file). Each drive is a storage node
    /// of its own, on the next ports after --listen and --http, with an equal share of the memory. With
    /// several drives, all folders must exist. Default: none
    #[arg(long, value_name = "DIR")]
    drive: Vec<PathBuf>,
    /// Availability zone, a number from 0. Nodes that can fail together belong in the same zone, which holds two of the six
    /// copies. Required
    #[arg(long)]
    az: Option<u16>,
    /// Zone of each --drive, in their order, for a cluster on one host. The process then ends with the first drive that fails.
    /// Default: all have the zone of --az
    #[arg(long, value_name = "AZ", value_delimiter = ',')]
    drive_az: Vec<u16>,
    /// Whether the drives of --drive-az flush their logs together, if they are on one ext4 file system. Default true
    #[arg(long, value_name = "BOOL")]
    share_flushes: Option<bool>,
    /// Label of the machine. Nodes with the same label get two copies of a protection group only if their
    /// zone has no other host. Default: the host name; set it in containers and virtual machines
    #[arg(long, value_name = "NAME")]
    host: Option<String>,
    #[command(flatten)]
    meta: MetaAddresses,
    /// Size of each hot log file in bytes, a multiple of 4096. Space is freed one file at a time. Default 67108864 (64 MiB)
    #[arg(long, value_name = "BYTES")]
    log_file_bytes: Option<u64>,
    /// Size of the hot log in bytes above which its records are applied to pages and its oldest files reused.
    /// Default: 1/256 of the disk, from 1 GiB to 32 GiB, so that a node that was down for minutes
    /// can catch up from its peers' logs
    #[arg(long, value_name = "BYTES")]
    log_budget_bytes: Option<u64>,
    /// Memory budget in bytes: a quarter each for recent log and page map blocks, and half for records not yet applied to page
    /// images. Default: 1/32 of the host's or the cgroup's memory, from 128 MiB to 4 GiB, but at most a quarter. Queues and replies
    /// use additional memory
    #[arg(long, value_name = "BYTES")]
    memory_bytes: Option<u64>,
    /// Memory in bytes for pages that engines read repeatedly, in addition to --memory-bytes; 0 disables this cache. Default: 1/16
    /// of the host's or the cgroup's memory
    #[arg(long, value_name = "BYTES")]
    page_cache_bytes: Option<u64>,
    /// Bytes of batches that may queue for the log before senders are throttled. Default 67108864 (64 MiB), far more than queues
    /// on a healthy device
    #[arg(long, value_name = "BYTES")]
    queue_bytes: Option<u64>,
    /// Rate limit in bytes per second for copying missing log or pages from a segment's peers. Default 67108864 (64 MiB), which
    /// rebuilds 10 GiB in three minutes and leaves half of a gigabit link free. Log sent by the writer is not counted
    #[arg(long, value_name = "BYTES")]
    copy_bytes_per_s: Option<u64>,
    /// Rate limit for scrubbing in bytes per second, raised in proportion above 4 TiB of pages.
    /// Default 16777216 (16 MiB), which barely affects other I/O
    #[arg(long, value_name = "BYTES")]
    scrub_bytes_per_s: Option<u64>,
    /// Hours in which scrubbing reads all data once, if --scrub-bytes-per-s allows. Default 168 (a week), so that damage is found
    /// while the other copies are intact
    #[arg(long, value_name = "HOURS")]
    scrub_period_hours: Option<u64>,
    /// File with the key of an encrypted data folder: 32 bytes, as printed by `openssl rand -hex 32`. With a key, a new folder is
    /// encrypted; existing folders are not converted. Default: none
    #[arg(long, value_name = "FILE")]
    encryption_key_file: Option<PathBuf>,
    /// Shell command that prints the encryption key, for use with a key management service. It runs once at startup, for at most
    /// 30 seconds; its output is not logged
    #[arg(long, value_name = "COMMAND")]
    encryption_key_command: Option<String>,
    /// Archive for backups and point-in-time recovery: a folder shared by all storage nodes, or an s3://, gs:// or az:// URL with
    /// bucket and path; credentials come from the environment. Default: none, which disables archiving
    #[arg(long, value_name = "URL")]
    archive: Option<String>,
    /// Maximum bytes of log retained only because it is not archived yet. Default 8589934592 (8 GiB), which covers a one-hour
    /// archive outage at 2 MiB per second. This log is discarded if the archive stalls on a nearly full device
    #[arg(long, value_name = "BYTES")]
    archive_hold_bytes: Option<u64>,
    /// Point-in-time recovery window in hours, 24 to 840 (35 days). Default 168 (a week)
    #[arg(long, value_name = "HOURS")]
    history_hours: Option<u32>,
    #[command(flatten)]
    #[serde(skip)]
    tls: Tls,
    #[command(flatten)]
    #[serde(skip)]
    archive_keys: ArchiveKeyFlags,
}

impl Options {
    fn drives(&self) -> Result<Drives, RoleError> {
        let file: Options = from_file(self.config.path())?;
        Ok(Drives {
            folders: if self.drive.is_empty() { file.drive } else { self.drive.clone() },
            sizes_logs: self.log_budget_bytes.or(file.log_budget_bytes).is_none(),
        })
    }

    /// Makes the checks of a start, with ample values for the defaults that depend on the host.
    pub(super) fn check_values(mut self) -> Result<(), RoleError> {
        let drives = self.drives()?;
        for bytes in [&mut self.log_budget_bytes, &mut self.memory_bytes, &mut self.page_cache_bytes] {
            bytes.get_or_insert(u64::MAX);
        }
        Ok(drives.check(&self.resolve()?)?)
    }

    pub(super) fn resolve(self) -> Result<SegmentConfig, RoleError> {
        let file: Options = from_file(self.config.path())?;
        let advertise = self.advertise.or(file.advertise);
        let advertise_http = self.advertise_http.or(file.advertise_http);
        let defaults = SegmentConfig::new(
            self.data.resolve(file.data)?,
            address(self.listen, file.listen, "listen")?,
            self.http.resolve(&file.http)?,
            AzId(required(self.az.or(file.az), "az")?),
            self.meta.resolve(&file.meta)?,
        );
        Ok(SegmentConfig {
            advertise: advertise.map(|address| look_up(&address, "advertise")).transpose()?,
            advertise_http: advertise_http.map(|address| look_up(&address, "advertise_http")).transpose()?,
            log_file_bytes: self.log_file_bytes.or(file.log_file_bytes).unwrap_or(defaults.log_file_bytes),
            log_budget_bytes: self
                .log_budget_bytes
                .or(file.log_budget_bytes)
                .unwrap_or(defaults.log_budget_bytes),
            memory_bytes: self
                .memory_bytes
                .or(file.memory_bytes)
                .unwrap_or_else(|| STORAGE_MEMORY.choose() as u64),
            page_cache_bytes: self
                .page_cache_bytes
                .or(file.page_cache_bytes)
                .unwrap_or_else(|| STORAGE_PAGE_CACHE.choose() as u64),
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
            host: self.host.or(file.host).or_else(|| defaults.host_label()),
            archive_hold_bytes: self
                .archive_hold_bytes
                .or(file.archive_hold_bytes)
                .unwrap_or(defaults.archive_hold_bytes),
            history_hours: self.history_hours.or(file.history_hours).unwrap_or(defaults.history_hours),
            ..defaults
        })
    }
}

/// Serves until SIGINT or SIGTERM. Each drive has its own single-threaded runtime.
pub(crate) fn run(options: Options) -> Result<(), RoleError> {
    options.tls.start(options.config.path())?;
    let runtime = Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(options.archive_keys.to_keys().start(options.config.path()))?;
    drop(runtime);
    let file = options.config.clone();
    let drives = options.drives()?;
    let in_file: Options = from_file(file.path())?;
    let shares_flushes = options.share_flushes.or(in_file.share_flushes).unwrap_or(true);
    let zones = list(options.drive_az.clone(), in_file.drive_az);
    let zones: Vec<AzId> = zones.into_iter().map(AzId).collect();
    if !zones.is_empty() {
        // Each node's heap is small, and would be mostly empty in huge pages. A failure costs only memory.
        let _ = super::huge_pages::disable();
    }
    let mut config = options.resolve()?;
    if drives.sizes_logs {
        config.log_budget_bytes = config.log_budget_for_disk(1 + drives.folders.len());
    }
    // The fields of `SegmentConfig` have the same names as the configuration keys, so serializing it yields
    // the effective settings.
    let used = serde_json::to_value(&config).and_then(serde_json::from_value).unwrap_or_default();
    settings::publish_all("segment", file.path(), &used, None);
    live::register_numeric_setting("copy_bytes_per_s", 1, health::set_copy_rate);
    live::register_numeric_setting("scrub_bytes_per_s", 1, health::set_scrub_rate);
    let stop = shutdown::wait_for_server_signal();
    Ok(match zones.is_empty() {
        true => sextant_segment_store::run_drives(&config, &drives, stop),
        false => sextant_segment_store::run_drives_in_zones(&config, &drives, &zones, shares_flushes, stop),
    }?)
}
