//! What is counted, in the process's default registry.

use std::collections::BTreeSet;
use std::sync::{LazyLock, Mutex, PoisonError};

use prometheus::{
    Histogram, IntCounter, IntCounterVec, IntGauge, IntGaugeVec, register_histogram, register_int_counter,
    register_int_counter_vec, register_int_gauge, register_int_gauge_vec,
};

/// Metrics of a metadata member.
pub(crate) struct Metrics {
    /// 1 while this member leads and a quorum answers it.
    pub(crate) leader: IntGauge,
    /// Raft term.
    pub(crate) term: IntGauge,
    /// Log index applied to the state.
    pub(crate) applied: IntGauge,
    /// Commands proposed here, by outcome: applied, refused (a business error), failed (unknown).
    pub(crate) proposals: IntCounterVec,
    /// From a command's proposal to its application.
    pub(crate) proposal_seconds: Histogram,
    /// What a linearizable read waits for the group's confirmation.
    pub(crate) read_index_seconds: Histogram,
    /// Epochs granted.
    pub(crate) grants: IntCounter,
    /// Leases renewed.
    pub(crate) renewals: IntCounter,
    /// Time from a renewal of a lease to the next.
    pub(crate) renewal_gap_seconds: Histogram,
    /// Renewals refused because the epoch is over.
    pub(crate) fenced: IntCounter,
    /// Storage nodes whose heartbeat is fresh, at the leader.
    pub(crate) nodes_alive: IntGauge,
    /// Whether each storage node lives, at the leader.
    pub(crate) node_up: Series,
    /// Segments on each storage node, at the leader.
    pub(crate) node_segments: Series,
    /// Whether each metadata member lives, at the leader.
    pub(crate) member_up: Series,
    /// Whether each volume's writer renews its lease, at the leader.
    pub(crate) writer_up: Series,
    /// How long ago it did, at the leader.
    pub(crate) lease_age: Series,
    /// The newest epoch of each volume, at the leader.
    pub(crate) volume_epoch: Series,
    /// Failovers of each volume in the last ten minutes, at the leader.
    pub(crate) recent_failovers: Series,
    /// Copies on living nodes of the protection group that has the fewest, by volume, at the leader.
    pub(crate) copies_up_min: Series,
    /// Steps of replacements that this member decided on by itself.
    pub(crate) replacements: IntCounterVec,
    /// Connections closed because their bytes were no frames.
    pub(crate) garbage: IntCounter,
}

/// The one set of them.
pub(crate) static METRICS: LazyLock<Metrics> = LazyLock::new(|| {
    Metrics::register().expect("the names below are well-formed and registered nowhere else")
});

/// Gauges for things that come and go, such as storage nodes.
pub(crate) struct Series {
    gauges: IntGaugeVec,
    shown: Mutex<BTreeSet<Vec<String>>>,
}

impl Series {
    fn new(name: &str, help: &str, labels: &[&str]) -> prometheus::Result<Series> {
        Ok(Series { gauges: register_int_gauge_vec!(name, help, labels)?, shown: Mutex::default() })
    }

    /// Shows these values, by their labels, and no others.
    pub(crate) fn show(&self, values: impl IntoIterator<Item = (Vec<String>, i64)>) {
        let mut now = BTreeSet::new();
        for (labels, value) in values {
            self.gauges.with_label_values(&labels).set(value);
            now.insert(labels);
        }
        let mut shown = self.shown.lock().unwrap_or_else(PoisonError::into_inner);
        for gone in shown.difference(&now) {
            // It was there.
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
            applied: register_int_gauge!("sextant_meta_applied_index", "Log index applied to the state")?,
            proposals: register_int_counter_vec!(
                "sextant_meta_proposals_total",
                "Commands proposed here, by outcome",
                &["outcome"]
            )?,
            proposal_seconds: register_histogram!(
                "sextant_meta_proposal_seconds",
                "From a command's proposal to its application",
                seconds()?
            )?,
            read_index_seconds: register_histogram!(
                "sextant_meta_read_index_seconds",
                "What a linearizable read waits for the group's confirmation",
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
                "Renewals refused because the epoch is over"
            )?,
            nodes_alive: register_int_gauge!(
                "sextant_meta_nodes_alive",
                "Storage nodes whose heartbeat is fresh, at the leader"
            )?,
            node_up: Series::new(
                "sextant_meta_node_up",
                "1 for a storage node whose heartbeat is fresh, else 0, at the leader",
                &["node", "az"],
            )?,
            node_segments: Series::new(
                "sextant_meta_node_segments",
                "Segments that are placed on a storage node, at the leader",
                &["node", "az"],
            )?,
            member_up: Series::new(
                "sextant_meta_member_up",
                "1 for a metadata member that answers the leader, else 0, at the leader",
                &["member"],
            )?,
            writer_up: Series::new(
                "sextant_meta_writer_up",
                "1 for a volume whose engine renews its lease, else 0, at the leader. Missing: no engine has it open",
                &["volume", "engine"],
            )?,
            lease_age: Series::new(
                "sextant_meta_lease_age_seconds",
                "How long ago a volume's engine renewed its lease, at the leader",
                &["volume"],
            )?,
            volume_epoch: Series::new(
                "sextant_meta_volume_epoch",
                "Newest epoch granted for a volume, at the leader",
                &["volume"],
            )?,
            recent_failovers: Series::new(
                "sextant_meta_recent_failovers",
                "Times in the last ten minutes that the volume went to another engine because a lease lapsed",
                &["volume"],
            )?,
            copies_up_min: Series::new(
                "sextant_meta_copies_up_min",
                "Copies on living storage nodes of the protection group that has the fewest, by volume, at the leader",
                &["volume"],
            )?,
            replacements: register_int_counter_vec!(
                "sextant_meta_replacement_steps_total",
                "Steps of replacements that this member decided on by itself, by step",
                &["step"]
            )?,
            garbage: register_int_counter!(
                "sextant_meta_garbage_connections_total",
                "Connections closed because their bytes were no frames"
            )?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_gone_is_not_shown() {
        let series = Series::new("sextant_meta_test_up", "Of this test", &["node"]).expect("new");
        let shown = || {
            let families = prometheus::core::Collector::collect(&series.gauges);
            let metrics = families.iter().flat_map(|family| family.get_metric());
            metrics.map(|metric| metric.get_gauge().get_value()).sum::<f64>()
        };
        series.show([(vec!["1".to_owned()], 1), (vec!["2".to_owned()], 1)]);
        assert_eq!(shown(), 2.0);
        series.show([(vec!["2".to_owned()], 1)]);
        assert_eq!(shown(), 1.0);
        series.show([]);
        assert_eq!(shown(), 0.0);
    }
}
