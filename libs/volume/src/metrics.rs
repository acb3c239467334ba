//! The driver's metrics, exported on `/metrics`.

use std::sync::LazyLock;

use prometheus::{
    Counter, Gauge, Histogram, HistogramVec, IntCounter, IntCounterVec, IntGauge, IntGaugeVec,
    exponential_buckets, histogram_opts, register_counter, register_gauge, register_histogram,
    register_histogram_vec, register_int_counter, register_int_counter_vec, register_int_gauge,
    register_int_gauge_vec,
};

pub(crate) struct Metrics {
    /// Bytes of log appended, measured in LSNs.
    pub(crate) log_bytes: IntCounter,
    /// Mini-transactions appended.
    pub(crate) mtrs: IntCounter,
    /// Rounds sent, by the reason for sending.
    pub(crate) rounds: IntCounterVec,
    /// Batches completed for sending.
    pub(crate) batches: IntCounter,
    /// Batches put on a connection, by node.
    pub(crate) sends: IntCounterVec,
    /// Frames with batches put on a connection, by node.
    pub(crate) frames: IntCounterVec,
    /// Bytes that compression kept off the connections to storage.
    pub(crate) saved_bytes: IntCounter,
    /// The size of the pages in use, while the volume has a size limit.
    pub(crate) size: IntGauge,
    pub(crate) size_limit: IntGauge,
    pub(crate) write_rate_limit: IntGauge,
    /// The time that writers have waited for the rate limit.
    pub(crate) throttled_seconds: Counter,
    /// Bytes written to a connection, by node.
    pub(crate) sent_bytes: IntCounterVec,
    /// Vectored writes, by node.
    pub(crate) writes: IntCounterVec,
    /// Append acknowledgements, by node.
    pub(crate) acks: IntCounterVec,
    /// Batches resent, by node.
    pub(crate) resends: IntCounterVec,
    /// Reconnections, by node.
    pub(crate) reconnects: IntCounterVec,
    /// The next LSN minus the VDL.
    pub(crate) vdl_distance: IntGauge,
    /// Epoch under which this engine writes.
    pub(crate) epoch: IntGauge,
    /// The time since the writer sent its last successful lease request.
    pub(crate) lease_age: Gauge,
    /// Commits waiting for their LSN to become durable.
    pub(crate) commits_waiting: IntGauge,
    /// How long the oldest waiting commit has waited.
    pub(crate) oldest_commit_wait: Gauge,
    /// Copies that accept log, by protection group.
    pub(crate) live_copies: IntGaugeVec,
    /// Whether a write quorum accepts log, by protection group.
    pub(crate) writable: IntGaugeVec,
    /// How long commits waited for durability.
    pub(crate) commit_wait: Histogram,
    /// Page reads, by node and result.
    pub(crate) page_reads: IntCounterVec,
    /// Page read latency, by responding node.
    pub(crate) page_read_seconds: HistogramVec,
    /// Page reads that were also sent to another copy, because the first request was slow.
    pub(crate) hedges: IntCounter,
}

pub(crate) static METRICS: LazyLock<Metrics> = LazyLock::new(|| {
    let buckets = exponential_buckets(0.000_05, 2.0, 18).expect("positive start and factor");
    let read_buckets = buckets.clone();
    let by_node = |name: &str, help: &str| {
        register_int_counter_vec!(name, help, &["node"]).expect("the name is registered once")
    };
    let counter =
        |name: &str, help: &str| register_int_counter!(name, help).expect("the name is registered once");
    let gauge =
        |name: &str, help: &str| register_int_gauge!(name, help).expect("the name is registered once");
    let by_group = |name: &str, help: &str| {
        register_int_gauge_vec!(name, help, &["pg"]).expect("the name is registered once")
    };
    Metrics {
        log_bytes: counter("sextant_volume_log_bytes_total", "Bytes of log appended"),
        mtrs: counter("sextant_volume_mtrs_total", "Mini-transactions appended"),
        rounds: register_int_counter_vec!(
            "sextant_volume_rounds_total",
            "Group commit rounds sent, by reason: much (size limit), gathered (no commit waiting), together (enough commits), alone (wait skipped), patient (wait expired)",
            &["why"]
        )
        .expect("the name is registered once"),
        batches: counter("sextant_volume_batches_total", "Batches sealed"),
        sends: by_node("sextant_volume_sends_total", "Batches sent, by node"),
        frames: by_node("sextant_volume_log_frames_total", "Frames with batches sent, by node"),
        saved_bytes: counter("sextant_volume_compression_saved_bytes_total", "Bytes of log that compression saved on the way to storage"),
        size: gauge("sextant_volume_size_bytes", "Size of the pages in use; 0 without a size limit"),
        size_limit: gauge("sextant_volume_size_limit_bytes", "The volume's size limit, or 0"),
        write_rate_limit: gauge("sextant_volume_write_rate_limit_bytes", "Bytes of log allowed per second, or 0"),
        throttled_seconds: register_counter!(
            "sextant_volume_throttled_seconds_total",
            "Time that writers have waited for the volume's write rate limit"
        )
        .expect("the name is registered once"),
        sent_bytes: by_node("sextant_volume_sent_bytes_total", "Bytes sent, by node"),
        writes: by_node("sextant_volume_writes_total", "Vectored socket writes, by node"),
        acks: by_node("sextant_volume_acks_total", "Append acknowledgements, by node"),
        resends: by_node("sextant_volume_resends_total", "Batches sent again, by node"),
        reconnects: by_node("sextant_volume_reconnects_total", "Reconnections, by node"),
        vdl_distance: gauge("sextant_volume_vdl_distance_bytes", "Next LSN minus volume durable LSN"),
        epoch: gauge("sextant_volume_epoch", "Volume epoch under which this engine writes"),
        lease_age: register_gauge!(
            "sextant_volume_lease_age_seconds",
            "Time since the writer's last successful lease request, as measured by the writer"
        )
        .expect("the name is registered once"),
        commits_waiting: gauge(
            "sextant_volume_commits_waiting",
            "Commits waiting to become durable, at the last sample",
        ),
        oldest_commit_wait: register_gauge!(
            "sextant_volume_oldest_commit_wait_seconds",
            "How long the oldest commit has waited to become durable; 0 when none waits"
        )
        .expect("the name is registered once"),
        live_copies: by_group(
            "sextant_volume_group_live_copies",
            "Copies that accept log writes, by protection group",
        ),
        writable: by_group(
            "sextant_volume_group_writable",
            "1 while enough copies of a protection group accept log writes for commits to be acknowledged, else 0",
        ),
        commit_wait: register_histogram!(histogram_opts!(
            "sextant_volume_commit_wait_seconds",
            "Time spent waiting for an LSN to become durable",
            buckets
        ))
        .expect("the name is registered once"),
        page_reads: register_int_counter_vec!(
            "sextant_volume_page_reads_total",
            "Page reads requested from storage, by node and result",
            &["node", "result"]
        )
        .expect("the name is registered once"),
        page_read_seconds: register_histogram_vec!(
            histogram_opts!(
                "sextant_volume_page_read_seconds",
                "Time of a page read, by node that answered",
                read_buckets
            ),
            &["node"]
        )
        .expect("the name is registered once"),
        hedges: counter(
            "sextant_volume_hedged_reads_total",
            "Page reads also sent to another copy because the first request was slow",
        ),
    }
});
