//! The metrics of replication slots.

use std::sync::LazyLock;

use prometheus::{IntGauge, IntGaugeVec, register_int_gauge, register_int_gauge_vec};

use crate::SlotInfo;

static SLOTS: LazyLock<IntGaugeVec> = LazyLock::new(|| {
    register_int_gauge_vec!(
        "sextant_engine_replication_slots",
        "Logical replication slots, by state: active, inactive or lost",
        &["state"]
    )
    .expect("registered once")
});

static RETAINED: LazyLock<IntGauge> = LazyLock::new(|| {
    register_int_gauge!(
        "sextant_engine_slot_retained_bytes",
        "Change log that is retained for the replication slot that is furthest behind"
    )
    .expect("registered once")
});

static LIMIT: LazyLock<IntGauge> = LazyLock::new(|| {
    register_int_gauge!(
        "sextant_engine_slot_limit_bytes",
        "Retained change log above which a replication slot is lost; 0 without slots"
    )
    .expect("registered once")
});

/// Registers the metrics, so that they are exported from startup.
pub fn register_metrics() {
    publish(&[]);
}

pub(crate) fn publish(slots: &[SlotInfo]) {
    let state = |slot: &SlotInfo| match (slot.is_lost, slot.active_pid) {
        (true, _) => "lost",
        (false, Some(_)) => "active",
        (false, None) => "inactive",
    };
    for name in ["active", "inactive", "lost"] {
        SLOTS.with_label_values(&[name]).set(slots.iter().filter(|slot| state(slot) == name).count() as i64);
    }
    RETAINED.set(slots.iter().map(|slot| slot.retained_bytes).max().unwrap_or(0).cast_signed());
    LIMIT.set(slots.first().map_or(0, |slot| slot.limit_bytes.cast_signed()));
}
