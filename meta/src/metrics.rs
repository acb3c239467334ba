//! The Prometheus metrics of a metadata member, registered in the process's default registry.

use std::collections::BTreeSet;
use std::sync::{LazyLock, Mutex, PoisonError};

use prometheus::{
    Histogram, IntCounter, IntCounterVec, IntGauge, IntGaugeVec, register_histogram, register_int_counter,
    register_int_counter_vec, register_int_gauge, register_int_gauge_vec,
};

/// The Prometheus metrics of a metadata member.
pub(crate) struct Metrics {
    /// 1 while this member is the leader and a quorum responds to it.
    pub(crate) leader: IntGauge,
    /// The current Raft term.
    pub(crate) term: IntGauge,
    /// The index of the last log entry applied to the state machine.
    pub(crate) applied: IntGauge,
    /// Commands proposed by this member, by outcome: applied, refused (by the state machine), or failed (outcome unknown).
    pub(crate) proposals: IntCounterVec,
    /// The time from proposing a command to applying it.
    pub(crate) proposal_seconds: Histogram,
    /// The time that a linearizable read waits for a quorum to confirm the leader.
    pub(crate) read_index_seconds: Histogram,
    /// The number of volume epochs granted.
    pub(crate) grants: IntCounter,
    /// The number of lease renewals.
    pub(crate) renewals: IntCounter,
    /// The time between consecutive renewals of a lease.
    pub(crate) renewal_gap_seconds: Histogram,
    /// The number of renewals rejected because their epoch was superseded.
    pub(crate) fenced: IntCounter,
    /// The number of storage nodes with a recent heartbeat (leader only).
    pub(crate) nodes_alive: IntGauge,
    /// Whether each storage node is alive (leader only).
    pub(crate) node_up: GaugeFamily,
    /// The number of segments on each storage node (leader only).
    pub(crate) node_segments: GaugeFamily,
    /// Whether each metadata member is alive (leader only).
    pub(crate) member_up: GaugeFamily,
    /// Whether each volume's writer is renewing its lease (leader only).
    pub(crate) writer_up: GaugeFamily,
    /// The time since each volume's writer last renewed its lease (leader only).
    pub(crate) lease_age: GaugeFamily,
    /// The current epoch of each volume (leader only).
    pub(crate) volume_epoch: GaugeFamily,
    /// The number of failovers of each volume in the last ten minutes (leader only).
    pub(crate) recent_failovers: GaugeFamily,
    /// For each volume, the lowest number of live segments in any of its protection groups (leader only).
    pub(crate) copies_up_min: GaugeFamily,
    /// The number of segment replacement steps that this member started automatically.
    pub(crate) replacements: IntCounterVec,
    /// The number of connections closed because they sent invalid frames.
    pub(crate) invalid_frame_connections: IntCounter,
}

/// The process-wide instance of the metrics.
pub(crate) static METRICS: LazyLock<Metrics> =
    LazyLock::new(|| Metrics::register().expect("metric names are valid and registered only once"));

/// A family of labeled gauges whose label sets can appear and disappear, such as one gauge per storage node.
pub(crate) struct GaugeFamily {
    gauges: IntGaugeVec,
    shown: Mutex<BTreeSet<Vec<String>>>,
}

impl GaugeFamily {
    fn new(name: &str, help: &str, labels: &[&str]) -> prometheus::Result<GaugeFamily> {
        Ok(GaugeFamily { gauges: register_int_gauge_vec!(name, help, labels)?, shown: Mutex::default() })
    }

    /// Sets the gauges with these labels, and removes all others.
    pub(crate) fn set_all(&self, values: impl IntoIterator<Item = (Vec<String>, i64)>) {
        let mut now = BTreeSet::new();
        for (labels, value) in values {
            self.gauges.with_label_values(&labels).set(value);
            now.insert(labels);
        }
        let mut shown = self.shown.lock().unwrap_or_else(PoisonError::into_inner);
        for gone in shown.difference(&now) {
            // Removal cannot fail, because an earlier call set this gauge.
            let _ = self.gauges.remove_label_values(gone);
        }
        *shown = now;
    }
}

impl Metrics {
    fn register() -> prometheus::Result<Metrics> {
        let seconds = || prometheus::exponential_buckets(0.000_1, 2.0, 16);
        Ok(Metrics {
            leader: register_int_gauge!(
                "sextant_meta_leader",
                "1 while this member leads and a quorum answers it"
            )?,
            term: register_int_gauge!("sextant_meta_term", "Raft term")?,
            applied: register_int_gauge!(
                "sextant_meta_applied_index",
                "Index of the last Raft log entry applied to the state machine"
            )?,
            proposals: register_int_counter_vec!(
                "sextant_meta_proposals_total",
                "Commands proposed by this member, by outcome",
                &["outcome"]
            )?,
            proposal_seconds: register_histogram!(
                "sextant_meta_proposal_seconds",
                "Time from proposing a command to applying it",
                seconds()?
            )?,
            read_index_seconds: register_histogram!(
                "sextant_meta_read_index_seconds",
                "Time that a linearizable read waits for a quorum to confirm the leader",
                seconds()?
            )?,
            grants: register_int_counter!("sextant_meta_lease_grants_total", "Volume epochs granted")?,
            renewals: register_int_counter!("sextant_meta_lease_renewals_total", "Leases renewed")?,
            renewal_gap_seconds: register_histogram!(
                "sextant_meta_lease_renewal_gap_seconds",
                "Time from a renewal of a writer's lease to the next",
                vec![0.05, 0.1, 0.15, 0.2, 0.25, 0.3, 0.35, 0.4, 0.5, 0.6, 0.8, 1.0, 1.5, 2.0, 3.0, 5.0]
            )?,
            fenced: register_int_counter!(
                "sextant_meta_fenced_total",
                "Lease renewals rejected because the epoch was superseded"
            )?,
            nodes_alive: register_int_gauge!(
                "sextant_meta_nodes_alive",
                "Storage nodes with a recent heartbeat (leader only)"
            )?,
            node_up: GaugeFamily::new(
                "sextant_meta_node_up",
                "1 for a storage node with a recent heartbeat, else 0 (leader only)",
                &["node", "az"],
            )?,
            node_segments: GaugeFamily::new(
                "sextant_meta_node_segments",
                "Segments placed on a storage node (leader only)",
                &["node", "az"],
            )?,
            member_up: GaugeFamily::new(
                "sextant_meta_member_up",
                "1 for a metadata member that answers the leader, else 0 (leader only)",
                &["member"],
            )?,
            writer_up: GaugeFamily::new(
                "sextant_meta_writer_up",
                "1 for a volume whose engine renews its lease, else 0 (leader only). Absent if no engine has the volume open",
                &["volume", "engine"],
            )?,
            lease_age: GaugeFamily::new(
                "sextant_meta_lease_age_seconds",
                "How long ago a volume's engine renewed its lease (leader only)",
                &["volume"],
            )?,
            volume_epoch: GaugeFamily::new(
                "sextant_meta_volume_epoch",
                "Newest epoch granted for a volume (leader only)",
                &["volume"],
            )?,
            recent_failovers: GaugeFamily::new(
                "sextant_meta_recent_failovers",
                "Failovers of the volume in the last ten minutes that were caused by an expired lease",
                &["volume"],
            )?,
            copies_up_min: GaugeFamily::new(
                "sextant_meta_copies_up_min",
                "Lowest number of copies on live storage nodes in any protection group, by volume (leader only)",
                &["volume"],
            )?,
            replacements: register_int_counter_vec!(
                "sextant_meta_replacement_steps_total",
                "Segment replacement steps that this member started automatically, by step",
                &["step"]
            )?,
            invalid_frame_connections: register_int_counter!(
                "sextant_meta_garbage_connections_total",
                "Connections closed because they sent invalid frames"
            )?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_gone_is_not_shown() {
        let series = GaugeFamily::new("sextant_meta_test_up", "Of this test", &["node"]).expect("new");
        let shown = || {
            let families = prometheus::core::Collector::collect(&series.gauges);
            let metrics = families.iter().flat_map(|family| family.get_metric());
            metrics.map(|metric| metric.get_gauge().get_value()).sum::<f64>()
        };
        series.set_all([(vec!["1".to_owned()], 1), (vec!["2".to_owned()], 1)]);
        assert_eq!(shown(), 2.0);
        series.set_all([(vec!["2".to_owned()], 1)]);
        assert_eq!(shown(), 1.0);
        series.set_all([]);
        assert_eq!(shown(), 0.0);
    }
}
