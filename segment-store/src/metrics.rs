//! The metrics of a storage node.

use std::ops::Deref;
use std::sync::LazyLock;
use std::time::Duration;

use prometheus::{
    Histogram, HistogramOpts, IntCounter, IntCounterVec, IntGauge, IntGaugeVec, Opts, exponential_buckets,
};
use sextant_node::drive_scope;
use sextant_redo::{Lsn, SegmentId};

/// The Prometheus metrics of a storage node.
pub(crate) struct Metrics {
    pub(crate) batches: IntCounter,
    pub(crate) records: IntCounter,
    pub(crate) append_bytes: IntCounter,
    pub(crate) duplicates: IntCounter,
    pub(crate) groups: IntCounter,
    pub(crate) written_bytes: IntCounter,
    pub(crate) log_files: IntCounterVec,
    pub(crate) group_entries: Histogram,
    pub(crate) group_bytes: Histogram,
    pub(crate) write_seconds: Histogram,
    pub(crate) queued_bytes: IntGauge,
    pub(crate) append_waiting_bytes: IntGauge,
    pub(crate) append_wait_seconds: Histogram,
    pub(crate) appends_passed: IntCounter,
    pub(crate) throttle_seconds: Histogram,
    pub(crate) append_held_seconds: IntGauge,
    pub(crate) device_full: IntGauge,
    pub(crate) device_full_seconds: IntGauge,
    pub(crate) log_bytes: IntGauge,
    pub(crate) log_cache_bytes: IntGauge,
    pub(crate) pending_records: IntGauge,
    pub(crate) log_batches: IntGauge,
    pub(crate) map_blocks: IntGauge,
    pub(crate) page_reads: IntCounterVec,
    pub(crate) page_read_seconds: Histogram,
    pub(crate) materialized: IntCounter,
    pub(crate) page_store_bytes: IntGauge,
    pub(crate) page_store_free: IntGauge,
    pub(crate) page_store_backlog: IntGauge,
    pub(crate) page_store_events: IntCounterVec,
    pub(crate) page_store_written: IntCounter,
    pub(crate) checkpoints: IntCounter,
    pub(crate) checkpoint_written: IntCounter,
    pub(crate) connections: IntGauge,
    pub(crate) requests: IntCounterVec,
    /// The series of `requests` that every commit counts in.
    pub(crate) append_requests: IntCounter,
    pub(crate) errors: IntCounterVec,
    pub(crate) backend: IntGaugeVec,
    pub(crate) gossip_bytes: IntCounter,
    pub(crate) copies_begun: IntCounter,
    pub(crate) copies_done: IntCounter,
    pub(crate) copies_waiting: IntGauge,
    pub(crate) tails_begun: IntCounter,
    pub(crate) tail_bytes: IntGauge,
    pub(crate) segments_dropped: IntCounter,
    pub(crate) copied_bytes: IntCounter,
    pub(crate) scrub_passes: IntCounter,
    pub(crate) scrub_pages: IntCounter,
    pub(crate) scrub_log_bytes: IntCounter,
    pub(crate) damaged_files: IntGauge,
    pub(crate) scrub_bad: IntCounterVec,
    pub(crate) scrub_repaired: IntCounterVec,
    pub(crate) scrub_unrepairable: IntCounter,
    pub(crate) archive_written: IntCounter,
    pub(crate) archive_uploaded: IntCounter,
    pub(crate) archive_requests: IntCounter,
    pub(crate) archive_audit_requests: IntCounter,
    pub(crate) archive_sweeps: IntCounter,
    pub(crate) archive_backlog_seconds: IntGauge,
    pub(crate) archive_held: IntGauge,
    pub(crate) archive_away_seconds: IntGauge,
    pub(crate) archive_damaged_groups: IntGauge,
    pub(crate) archive_lost_runs: IntCounter,
    archived: IntGaugeVec,
    archive_lag: IntGaugeVec,
    scl: IntGaugeVec,
    vdl: IntGaugeVec,
    holes: IntGaugeVec,
}

/// The metrics of the drive that the calling thread serves.
pub(crate) static METRICS: DriveMetrics = DriveMetrics;

pub(crate) struct DriveMetrics;

impl Deref for DriveMetrics {
    type Target = Metrics;

    fn deref(&self) -> &Metrics {
        fn register() -> Metrics {
            Metrics::register().expect("metric names are valid and registered once")
        }
        static OF_PROCESS: LazyLock<Metrics> = LazyLock::new(register);
        match drive_scope::current().and_then(|drive| drive.metrics(register)) {
            Some(metrics) => metrics,
            None => LazyLock::force(&OF_PROCESS),
        }
    }
}

fn counter(name: &str, help: &str) -> prometheus::Result<IntCounter> {
    let metric = IntCounter::new(format!("sextant_segment_{name}"), help)?;
    drive_scope::registry().register(Box::new(metric.clone()))?;
    Ok(metric)
}

fn gauge(name: &str, help: &str) -> prometheus::Result<IntGauge> {
    let metric = IntGauge::new(format!("sextant_segment_{name}"), help)?;
    drive_scope::registry().register(Box::new(metric.clone()))?;
    Ok(metric)
}

fn counters(name: &str, help: &str, label: &str) -> prometheus::Result<IntCounterVec> {
    let metric = IntCounterVec::new(Opts::new(format!("sextant_segment_{name}"), help), &[label])?;
    drive_scope::registry().register(Box::new(metric.clone()))?;
    Ok(metric)
}

fn gauges(name: &str, help: &str, labels: &[&str]) -> prometheus::Result<IntGaugeVec> {
    let metric = IntGaugeVec::new(Opts::new(format!("sextant_segment_{name}"), help), labels)?;
    drive_scope::registry().register(Box::new(metric.clone()))?;
    Ok(metric)
}

fn histogram(name: &str, help: &str, buckets: Vec<f64>) -> prometheus::Result<Histogram> {
    let options = HistogramOpts::new(format!("sextant_segment_{name}"), help).buckets(buckets);
    let metric = Histogram::with_opts(options)?;
    drive_scope::registry().register(Box::new(metric.clone()))?;
    Ok(metric)
}

impl Metrics {
    fn register() -> prometheus::Result<Metrics> {
        let latency = exponential_buckets(25e-6, 1.6, 24)?;
        let requests = counters("requests_total", "Requests received, by kind", "kind")?;
        Ok(Metrics {
            batches: counter("append_batches_total", "Batches made durable")?,
            records: counter("append_records_total", "Records in batches made durable")?,
            append_bytes: counter("append_bytes_total", "Bytes of batches made durable")?,
            duplicates: counter("append_known_total", "Duplicate batches, acknowledged without a write")?,
            groups: counter(
                "log_groups_total",
                "Groups of log entries written to the hot log, each with one durable write",
            )?,
            written_bytes: counter(
                "log_written_bytes_total",
                "Bytes written to the hot log, padding included",
            )?,
            log_files: counters(
                "log_files_total",
                "Log files put into use, either newly created and zero-filled or recycled",
                "how",
            )?,
            group_entries: histogram(
                "log_group_entries",
                "Log entries per write",
                exponential_buckets(1.0, 2.0, 12)?,
            )?,
            group_bytes: histogram(
                "log_group_bytes",
                "Size of one hot log write in bytes, padding included",
                exponential_buckets(4096.0, 2.0, 12)?,
            )?,
            write_seconds: histogram(
                "log_write_seconds",
                "Time to write and flush one group of log entries",
                latency.clone(),
            )?,
            queued_bytes: gauge("log_queued_bytes", "Bytes queued for writing to the log")?,
            append_waiting_bytes: gauge(
                "append_waiting_bytes",
                "Bytes of appends delayed until earlier records are materialized into pages",
            )?,
            append_wait_seconds: histogram(
                "append_wait_seconds",
                "Time that appends were delayed by page materialization; appends without delay are not counted",
                exponential_buckets(1e-3, 2.0, 16)?,
            )?,
            appends_passed: counter(
                "append_passed_total",
                "Appends that were admitted although another volume had filled the record index",
            )?,
            throttle_seconds: histogram(
                "throttle_seconds",
                "Pauses of the volumes that write most, for materialization or for other volumes' commits",
                exponential_buckets(1e-3, 2.0, 9)?,
            )?,
            append_held_seconds: gauge(
                "append_held_seconds",
                "Age of the oldest append delayed by page materialization; 0 if there is none",
            )?,
            device_full: gauge("device_full", "1 while the device has no space for log or page images")?,
            device_full_seconds: gauge(
                "device_full_seconds",
                "How long the device has been full; 0 if it is not",
            )?,
            log_bytes: gauge("log_bytes", "Bytes of hot log in use on disk")?,
            log_cache_bytes: gauge("log_cache_bytes", "Bytes of the newest log in memory")?,
            pending_records: gauge("pending_records", "Records not yet materialized into a page image")?,
            log_batches: gauge(
                "log_batches",
                "Batches in the hot log, each of which has an entry in memory",
            )?,
            map_blocks: gauge("page_map_blocks", "Blocks of the page map in memory, 8 KiB each")?,
            page_reads: counters(
                "page_reads_total",
                "Pages served, by the slowest source that was needed",
                "source",
            )?,
            page_read_seconds: histogram(
                "page_read_seconds",
                "Latency of a page read, from request to reply",
                latency,
            )?,
            materialized: counter(
                "pages_materialised_total",
                "Page images materialized and written in the background",
            )?,
            page_store_bytes: gauge("page_store_bytes", "Bytes of the page store on disk")?,
            page_store_free: gauge(
                "page_store_free_bytes",
                "Bytes of the page store that hold nothing needed",
            )?,
            page_store_backlog: gauge(
                "page_store_backlog",
                "Records to materialize plus MiB being compacted; 0 only when the page store is at rest",
            )?,
            page_store_events: counters(
                "page_store_events_total",
                "Pages and page map blocks stored, by method",
                "kind",
            )?,
            page_store_written: counter(
                "page_store_written_bytes_total",
                "Bytes written to the page store: page images and page map blocks",
            )?,
            checkpoints: counter("checkpoints_total", "Checkpoints written")?,
            checkpoint_written: counter("checkpoint_written_bytes_total", "Bytes of checkpoints written")?,
            connections: gauge("connections", "Open connections")?,
            append_requests: requests.with_label_values(&["append"]),
            requests,
            errors: counters("errors_total", "Errors returned or encountered, by kind", "kind")?,
            backend: gauges(
                "disk_backend",
                "1 for the disk I/O backend and flush method in use",
                &["backend", "flush"],
            )?,
            gossip_bytes: counter("gossip_fetched_bytes_total", "Bytes of log fetched from peers")?,
            copies_begun: counter("copies_begun_total", "Page copies from peers started or resumed")?,
            copies_done: counter("copies_done_total", "Page copies from peers that have ended")?,
            copies_waiting: gauge("copies_waiting", "Segments that wait for their turn to copy pages")?,
            tails_begun: counter(
                "tails_begun_total",
                "Times that a log-only (tail) segment skipped ahead because no peer retained the missing log",
            )?,
            tail_bytes: gauge(
                "tail_log_bytes",
                "Bytes of log that log-only (tail) segments retain until every full segment is known to have it",
            )?,
            segments_dropped: counter(
                "segments_dropped_total",
                "Segments deleted because this node was replaced in their protection group",
            )?,
            copied_bytes: counter("copied_bytes_total", "Bytes of page images copied from peers")?,
            scrub_passes: counter("scrub_passes_total", "Completed scrub passes")?,
            scrub_pages: counter("scrub_pages_total", "Page images verified by scrubbing")?,
            scrub_log_bytes: counter("scrub_log_bytes_total", "Bytes of log read by scrubbing")?,
            damaged_files: gauge(
                "damaged_log_files",
                "Log files in which scrubbing found damage and that are still kept",
            )?,
            scrub_bad: counters("damage_found_total", "Damage found, by location", "what")?,
            scrub_repaired: counters("damage_repaired_total", "Corruptions repaired from peers", "what")?,
            scrub_unrepairable: counter(
                "repairs_failed_total",
                "Repair attempts for which no peer had the required data; they are retried",
            )?,
            archive_written: counter("archive_written_bytes_total", "Bytes of runs written to the archive")?,
            archive_uploaded: counter(
                "archive_uploaded_bytes_total",
                "Bytes sent to the archive, including merged runs and lists",
            )?,
            archive_requests: counter("archive_requests_total", "Requests to the archive")?,
            archive_audit_requests: counter(
                "archive_audit_requests_total",
                "Requests to the archive that verify the objects of a group",
            )?,
            archive_sweeps: counter("archive_sweeps_total", "Sweeps begun so that older runs can expire")?,
            archive_backlog_seconds: gauge(
                "archive_backlog_seconds",
                "Age of the oldest unarchived log of the groups that this node archives",
            )?,
            archive_held: gauge(
                "archive_held_bytes",
                "Bytes of log retained only because they are not archived yet",
            )?,
            archive_away_seconds: gauge(
                "archive_away_seconds",
                "How long the archive has been unusable from this node; 0 if it is usable",
            )?,
            archive_damaged_groups: gauge(
                "archive_damaged_groups",
                "Protection groups with missing or damaged objects that are not repaired yet",
            )?,
            archive_lost_runs: counter(
                "archive_lost_runs_total",
                "Runs that were found missing or damaged in the archive",
            )?,
            archived: gauges(
                "archived_lsn",
                "LSN of the last archived record, as far as this node knows",
                &["volume", "pg"],
            )?,
            archive_lag: gauges(
                "archive_lag_seconds",
                "Age of the oldest unarchived log; 0 if everything is archived",
                &["volume", "pg"],
            )?,
            scl: gauges("scl_lsn", "Segment complete LSN", &["volume", "pg"])?,
            vdl: gauges("vdl_lsn", "Highest VDL reported by a writer", &["volume", "pg"])?,
            holes: gauges("chain_holes", "Gaps in the segment's log", &["volume", "pg"])?,
        })
    }

    /// Updates a segment's SCL, VDL and hole count gauges.
    pub(crate) fn segment(&self, id: SegmentId, scl: Lsn, vdl: Lsn, holes: usize) {
        let (volume, pg) = (id.volume.to_string(), id.pg.to_string());
        let labels = [volume.as_str(), pg.as_str()];
        self.scl.with_label_values(&labels).set(scl.0 as i64);
        self.vdl.with_label_values(&labels).set(vdl.0 as i64);
        self.holes.with_label_values(&labels).set(holes as i64);
    }

    /// Removes the gauges of a segment that the node no longer has.
    pub(crate) fn forget_segment(&self, id: SegmentId) {
        let (volume, pg) = (id.volume.to_string(), id.pg.to_string());
        for gauges in [&self.scl, &self.vdl, &self.holes, &self.archived, &self.archive_lag] {
            // A gauge that was never set does not exist.
            let _ = gauges.remove_label_values(&[volume.as_str(), pg.as_str()]);
        }
    }

    /// Updates a group's archived LSN and archive lag gauges.
    pub(crate) fn archived(&self, id: SegmentId, point: Lsn, lag: Duration) {
        let (volume, pg) = (id.volume.to_string(), id.pg.to_string());
        let labels = [volume.as_str(), pg.as_str()];
        self.archived.with_label_values(&labels).set(point.0 as i64);
        self.archive_lag.with_label_values(&labels).set(lag.as_secs() as i64);
    }

    /// Increments the error counter for `kind`.
    pub(crate) fn error(&self, kind: &str) {
        self.errors.with_label_values(&[kind]).inc();
    }
}
