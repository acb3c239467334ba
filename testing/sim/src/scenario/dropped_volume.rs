//! Three nodes start while the metadata service is unreachable. They know of no volume but must keep their copies. Then the lease
//! expires and the volume is dropped, while one node is down and the writer, partitioned from the metadata service, keeps
//! appending. In the end no node has any data and the writer has exited. Detects the mutant `drop-unnamed`.

use super::{Scenario, Step};
use crate::mutant::Mutant;
use crate::schedule::SECOND;

pub(super) const SCENARIO: Scenario = Scenario {
    name: "dropped-volume",
    shows: "storage deletes all data of a dropped volume, and of no other volume",
    catches: &[Mutant::DropUnnamed],
    profile: |profile| {
        profile.pending_records_max = 100;
        profile.fault_time = 60 * SECOND;
    },
    steps: || {
        vec![
            Step::new(
                "three nodes lose power, and no process reaches the metadata service",
                |w| w.acked_count() > 200,
                |w| {
                    w.cut_meta_off();
                    w.power_off(&[0, 1, 2]);
                    w.power_on();
                    w.remember_now();
                },
            ),
            Step::new(
                "the volume is dropped while the writer appends and node 5 is down",
                |w| w.since_remembered() > 4 * SECOND && w.is_serving(),
                |w| {
                    w.power_off(&[5]);
                    w.remember_acked();
                    w.drop_volume();
                },
            ),
            Step::new(
                "the nodes learn that the volume was dropped",
                |w| w.is_dropped() && w.acked_since() > 20,
                |w| w.end_meta_cut(),
            ),
            Step::new(
                "node 5 is back",
                |w| (0..5).all(|node| w.has_freed(node)) && !w.has_writer(),
                |w| w.power_on(),
            ),
            Step::new("node 5 also learns that the volume was dropped", |w| w.has_freed(5), |_| ()),
        ]
    },
};
